/* SPDX-License-Identifier: Apache-2.0
 *
 * Sends the end of a member's write lease (replication/core/member/lease.h) to its watchdog. That
 * has a thread of its own, so that a watchdog that hangs does not stop the loop, and a database
 * that hangs does not stop the renewals.
 *
 * Where no failover relies on the watchdog, it gets the primary's synchronous standbys instead of a
 * deadline. It then stops a primary that is cut off while its agent hangs, and spares any other.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/guard_link.h"
#include "gtm/base/str.h"
#include "replication/core/clients/proxy.h"

#include <stdio.h>
#include <string.h>

#define TICK_MS    250u
#define TIMEOUT_MS 2000u

static void send_deadline(void *arg)
{
    struct agent__member *m = arg;
    struct agent__guard *g = &m->guard;
    const struct gtm_guard guard = {m->guard_path, m->data_path, m->config->service, g->needed,
                                    g->request.mode == REPL_KEEP ? g->standbys : NULL};
    g->err = (struct gtm_error){0};
    const struct repl_traits *traits = &repl_kind_traits[m->kind];
    g->code = traits->guardable ? gtm_guard_hold(&guard, g->request.until_ms, TIMEOUT_MS, &g->err)
                                : gtm_error_set(&g->err, GTM_EUNSUPPORTED,
                                                "gtm-guard cannot hold %s", traits->product);
}

static void on_replied(void *arg)
{
    struct agent__member *m = arg;
    struct agent__guard *g = &m->guard;
    struct repl_lease *lease = &m->runtime.lease;
    bool awaited = g->request.until_ms && !lease->held.until_ms;
    g->busy = false;
    repl_lease_guard_replied(lease, g->request, g->code == GTM_OK);
    if (g->code == GTM_ENOTFOUND)
        agent__fmt(g->error, "no watchdog runs for it: systemctl enable --now gtm-guard@%s",
                   m->config->member);
    else
        agent__fmt(g->error, "%s", g->code == GTM_OK ? "" : g->err.text);
    gtm_timer_soon(m->reporter.timer, 0);
    gtm_timer_soon(g->timer, 0);
    if (awaited && !m->busy)
        gtm_timer_soon(m->timer, 0);
}

static void list_standbys(struct agent__member *m, char *out, size_t bytes)
{
    struct repl_group group;
    const struct repl_view *view = &group.view;
    int me = agent__admit(m, &group, NULL);
    out[0] = '\0';
    if (me < 0 || view->own->member != me || !m->runtime.lease.writes ||
        (view->own->resting & repl_bit(me)) || view->spec->on_store_loss == REPL_KEEP ||
        view->sync->untouched || !view->sync->database.acks)
        return;
    snprintf(out, bytes, "%u %d", view->sync->database.acks, repl_traits(view->spec)->wants_login);
    for (uint32_t set = view->sync->database.voters; set; set &= set - 1) {
        const struct repl_member *voter = &view->spec->members[__builtin_ctz(set)];
        gtm_str_append(out, bytes, " %.63s %u", repl_client_address(voter), voter->port);
    }
}

static void on_timer(void *arg)
{
    struct agent__member *m = arg;
    struct agent__guard *g = &m->guard;
    struct repl_guard_request request = {0};
    uint64_t now_ms = agent__now_ms(m);
    gtm_timer_start(g->timer, TICK_MS);
    if (m->busy) /* a lease that expires causes no change in etcd */
        agent__round_changed(m);
    if (g->busy || !m->driver ||
        (!m->released && !repl_lease_guard_request(&m->runtime.lease, gtm_boot_ms(), &request)))
        return;
    char standbys[sizeof(g->standbys)];
    list_standbys(m, standbys, sizeof(standbys));
    bool same = strcmp(standbys, g->standbys) == 0 && request.mode == g->request.mode &&
                !request.until_ms == !g->request.until_ms &&
                request.until_ms - g->request.until_ms < TICK_MS;
    if (same && now_ms - g->sent_ms < AGENT__RETRY_MS)
        return;
    g->request = request;
    snprintf(g->standbys, sizeof(g->standbys), "%s", standbys);
    /* Without `holds` no report says that it is guarded, until the answer has come. */
    g->needed = m->runtime.lease.holds || m->runtime.lease.owed != REPL_KEEP;
    g->sent_ms = now_ms;
    g->busy = true;
    agent__worker_run(g->worker);
}

bool agent__guard_end(struct agent__member *m, unsigned wait_ms)
{
    struct agent__guard *g = &m->guard;
    const struct repl_lease *lease = &m->runtime.lease;
    uint64_t now_ms = gtm_boot_ms();
    if (lease->holds && lease->held.until_ms > now_ms)
        agent__log(m, GTM_LOG_WARN,
                   "its watchdog kills this primary unless an agent is back in time",
                   gtm_kv_int("ms", lease->held.until_ms - now_ms));
    if (!agent__worker_free(g->worker, wait_ms))
        return false;
    if (g->request.mode == REPL_KEEP && g->standbys[0]) {
        g->standbys[0] = '\0';
        send_deadline(m);
    }
    return true;
}

bool agent__guard_start(struct agent__member *m)
{
    m->guard.timer = agent__timer_start(m->agent, on_timer, m, TICK_MS);
    m->guard.worker = agent__worker_new(m->agent->opts.loop, send_deadline, on_replied, m);
    return m->guard.timer && m->guard.worker;
}
