/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmd as an agent (replication/agent): its signals and its service manager. See daemon.h.
 */
#include "gtm/daemon/daemon.h"

#include "gtm/base/log.h"
#include "gtm/daemon/agent_checks.h"
#include "gtm/daemon/agent_client.h"
#include "gtm/daemon/sdnotify.h"
#include "replication/agent/agent.h"

#include <signal.h>
#include <unistd.h>

#define STATUS_MS        1000u
#define STATUS_BYTES_MAX 2000u /* the manager drops a long message whole */

struct service {
    struct repl_agent_opts opts;
    struct repl_agent *agent;
    struct gtmd_checks *checks;
    struct gtm_error unheard; /* why there are none */
    struct gtm_timer *timer;
    uint64_t watchdog_ms;
    bool removed;
};

/* A port that is taken must not leave a database without its agent. */
static void open_checks(struct service *s)
{
    struct gtm_error err = {0};
    if (s->checks || !s->opts.node->has_agent_listen)
        return;
    s->checks = gtmd_checks_new(&s->opts, s->agent, &err);
    if (!s->checks && !s->unheard.code)
        gtm_log(GTM_LOG_ERROR, "agent", "proxies get no answer; free the port, it is tried again",
                gtm_kv_str("why", err.text));
    s->unheard = err;
}

static void on_beat(void *arg)
{
    struct service *s = arg;
    struct gtm_buf status = {0};
    s->removed = repl_agent_is_removed(s->agent);
    if (s->removed)
        gtm_loop_stop(s->opts.loop);
    open_checks(s);
    if (s->watchdog_ms)
        gtm_sdnotify("WATCHDOG=1");
    gtm_buf_adds(&status, "STATUS=");
    if (s->unheard.code)
        gtm_buf_addf(&status, "%s; ", s->unheard.text);
    repl_agent_status(s->agent, &status);
    gtm_sdnotify(status.failed || status.len > STATUS_BYTES_MAX ? "STATUS=see the log"
                                                                : status.data);
    gtm_buf_fini(&status);
    gtm_timer_start(s->timer,
                    s->watchdog_ms && s->watchdog_ms < STATUS_MS ? s->watchdog_ms : STATUS_MS);
}

static void on_signal(void *loop, int signum)
{
    if (signum == SIGTERM || signum == SIGINT)
        gtm_loop_stop(loop);
    else
        gtm_log(GTM_LOG_INFO, "agent",
                "an agent neither reloads nor hands over: restart it, the databases run on",
                gtm_kv_int("signal", signum));
}

static int serve(struct gtmd *d, struct service *s)
{
    static const int signals[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
    struct gtm_error err = {0};
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        if (gtm_loop_signal(d->loop, signals[i], on_signal, d->loop) != GTM_OK)
            return gtmd__say(GTMD_FAILED, "cannot handle signals");
    gtm_log_survive_disk(); /* it must go on reporting when the database's disk hangs */
    gtm_log_show_traces(d->now.node->traces.url != NULL);
    s->opts = (struct repl_agent_opts){.loop = d->loop,
                                       .clock = d->clock,
                                       .node = d->now.node,
                                       .open_driver = repl_driver_open,
                                       .copies = &repl_postgresql_copies,
                                       .client = &gtmd_agent_client,
                                       .open_pooler = repl_pooler_open};
    s->agent = repl_agent_new(&s->opts, &err);
    if (!s->agent)
        return gtmd__say_error(GTMD_FAILED, &err);
    d->served = true;
    gtm_log(GTM_LOG_INFO, "agent", "started", gtm_kv_str("version", GTM_VERSION),
            gtm_kv_int("members", d->now.node->members_count));
    gtm_sdnotify("READY=1");
    gtm_timer_start(s->timer, 0);
    if (gtm_loop_run(d->loop) != GTM_OK)
        return gtmd__say(GTMD_FAILED, "the event loop failed");
    gtm_sdnotify("STOPPING=1");
    if (s->removed)
        return gtmd__say(GTMD_USAGE,
                         "this host has been removed from the cluster, so its agent ends; "
                         "the databases and proxies run on until you stop them");
    gtm_log0(GTM_LOG_INFO, "agent", "stopping; the databases run on");
    return GTMD_OK;
}

int gtmd__run_agent(struct gtmd *d, bool replace)
{
    if (replace)
        return gtmd__say(GTMD_USAGE, "an agent is not replaced: restart it, the databases run on");
    struct service s = {.watchdog_ms = gtm_sdnotify_watchdog_ms()};
    s.timer = gtm_timer_new(d->loop, on_beat, &s);
    int rc = s.timer ? serve(d, &s) : gtmd__say(GTMD_FAILED, "out of memory");
    gtm_timer_free(s.timer);
    gtmd_checks_free(s.checks);
    if (!repl_agent_free(s.agent)) {
        gtm_log0(GTM_LOG_WARN, "agent",
                 "a database or its disk hangs: ending without waiting for it");
        _exit(rc);
    }
    return rc;
}
