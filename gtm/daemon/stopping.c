/* SPDX-License-Identifier: Apache-2.0
 *
 * Being told to stop. A load balancer sends queries for some time after that, so with stop_delay
 * the node first says that it is not ready, and goes on with all but leading. See daemon.h.
 */
#include "gtm/base/log.h"
#include "gtm/daemon/daemon.h"
#include "gtm/daemon/sdnotify.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#define ENDING_MS 10000u /* asked of the service manager beyond the delay */

static void on_delay_over(void *d)
{
    gtm_log0(GTM_LOG_INFO, "daemon", "stopping");
    gtmd_stop(d, GTMD_OK);
}

static bool delay(struct gtmd *d, unsigned delay_ms)
{
    char text[128];
    d->stop_delay = gtm_timer_new(d->loop, on_delay_over, d);
    if (!d->stop_delay)
        return false;
    gtm_timer_start(d->stop_delay, delay_ms);
    gtm_log(GTM_LOG_INFO, "daemon",
            "not ready any more; answering until stop_delay is over, or a second signal comes",
            gtm_kv_int("stop_delay_ms", delay_ms));
    snprintf(text, sizeof(text), "STOPPING=1\nEXTEND_TIMEOUT_USEC=%u000\nSTATUS=stopping",
             delay_ms + ENDING_MS);
    gtm_sdnotify(text);
    gtm_cluster_leave(d->cluster);
    return true;
}

void gtmd__on_stop_signal(void *arg, int signum)
{
    struct gtmd *d = arg;
    unsigned delay_ms = signum == SIGTERM && d->served ? d->now.node->stop_delay_ms : 0;
    if (delay_ms && !d->stop_delay && delay(d, delay_ms))
        return;
    gtm_log(GTM_LOG_INFO, "daemon", "stopping", gtm_kv_str("signal", strsignal(signum)));
    gtmd_stop(d, GTMD_OK);
}
