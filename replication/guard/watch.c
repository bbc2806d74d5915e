/* SPDX-License-Identifier: Apache-2.0
 *
 * Stands in for a silent agent where no failover relies on the watchdog. A primary that has lost
 * its standbys is being replaced, and would serve stale reads. One that still reaches them is
 * healthy, so neither a hung agent nor the loss of etcd costs it anything.
 */
#include "replication/guard/guard_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SILENT_MS 1500u /* the agent calls every second */
#define PAUSE_MS  1000u /* a longer time between two polls was a pause of this host */

static unsigned next_number(char **rest)
{
    const char *word = strsep(rest, " ");
    unsigned long number = word ? strtoul(word, NULL, 10) : 0;
    return number <= UINT16_MAX ? (unsigned)number : 0;
}

bool guard_set_watch(struct guard *g, const char *standbys, uint64_t for_ms)
{
    struct guard_watch *w = &g->watch;
    char words[sizeof(w->text)], *rest = words;
    if (w->count && w->for_ms == for_ms && strcmp(w->text, standbys) == 0)
        return true;
    for (unsigned i = 0; i < w->count; i++)
        gtm_reach_close(&w->standbys[i].reach);
    *w = (struct guard_watch){.for_ms = for_ms};
    snprintf(w->text, sizeof(w->text), "%s", standbys);
    snprintf(words, sizeof(words), "%s", standbys);
    w->needed = next_number(&rest);
    bool logs_in = next_number(&rest), valid = for_ms > SILENT_MS;
    while (valid && rest && w->count < GUARD_STANDBYS_MAX) {
        struct guard_standby *s = &w->standbys[w->count++];
        snprintf(s->address, sizeof(s->address), "%s", strsep(&rest, " "));
        s->target = (struct gtm_reach_target){s->address, (uint16_t)next_number(&rest), logs_in};
        valid = s->target.port != 0;
    }
    valid = valid && !rest && w->needed && w->needed <= w->count;
    w->count = valid ? w->count : 0;
    return valid || !*standbys;
}

bool guard_poll_watch(struct guard *g)
{
    struct guard_watch *w = &g->watch;
    uint64_t now_ms = guard_now_ns() / 1000000u;
    bool silent = now_ms - g->request_ns / 1000000u >= SILENT_MS;
    unsigned left = 0;
    if (!silent || !w->tries_ms || now_ms - w->polled_ms > PAUSE_MS)
        w->tries_ms = silent ? now_ms : 0;
    w->polled_ms = now_ms;
    for (struct guard_standby *s = w->standbys; s < w->standbys + w->count; s++) {
        gtm_reach_poll(&s->reach, &s->target, silent, now_ms);
        left += !gtm_reach_is_lost(&s->reach, w->for_ms, now_ms);
    }
    if (!silent || left >= w->needed || now_ms - w->tries_ms < w->for_ms - SILENT_MS)
        return w->count > 0;
    guard_set_watch(g, "", 0);
    guard_kill_each(g);
    guard_set_deadline(g, now_ms); /* which keeps it down until the agent is back */
    fputs("gtm-guard: the agent is silent, and the primary is cut off from its standbys\n", stderr);
    return true;
}
