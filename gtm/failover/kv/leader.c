/* SPDX-License-Identifier: Apache-2.0
 *
 * Moves etcd's leader out of a region that is drained, or soon will be; no drain waits for that.
 * etcd silently drops the writes that reach a leader while it hands over. So every node that sees
 * the drain holds its new writes, lets those under way end, and only then asks for the move. All
 * choose the same successor, and a second request does nothing, so no node needs to coordinate. See
 * kv_int.h.
 */
#include "gtm/base/log.h"
#include "gtm/failover/kv/kv_int.h"

#include "gtm/base/backoff.h"

#include <stdio.h>

#define QUIET_MS       300u  /* for writes under way to end */
#define HOLD_MS        1000u /* in all */
#define AGAIN_MS       2000u
#define AGAIN_MAX_MS   64000u
#define READ_DRAINS_MS 100u

void kv_move_read_drains(struct kv_group *g)
{
    const struct gtm_kvs_opts *opts = &g->kvs->opts;
    if (!opts->announced || kv_now_ms(g) - g->move.asked_ms < READ_DRAINS_MS)
        return;
    g->move.asked_ms = kv_now_ms(g);
    for (struct kv_member *m = g->members; m < g->members + g->members_count; m++)
        m->announced = !m->is_copy && opts->announced(opts->ctx, m->region);
}

static bool is_drained(const struct kv_member *m)
{
    const struct gtm_kvs_opts *opts = &m->group->kvs->opts;
    return m->announced || opts->drained(opts->ctx, m->region);
}

struct kv_member *kv_successor(const struct kv_group *g)
{
    for (size_t i = 0; i < g->members_count; i++)
        if (kv_is_up(&g->members[i]) && !is_drained(&g->members[i]))
            return &g->members[i];
    return NULL;
}

static bool has_pending_writes(const struct kv_group *g)
{
    for (const struct kv_call *c = g->calls; c; c = c->next)
        if (c->under_way && (c->req.verb == GTM_KVS_PUT || c->req.verb == GTM_KVS_DELETE))
            return true;
    return false;
}

static void end_move(struct kv_group *g, bool made)
{
    struct kv_move *move = &g->move;
    gtm_log(made ? GTM_LOG_INFO : GTM_LOG_WARN, "kv",
            made ? "the leader has left a drained region" : "the leader does not move",
            gtm_kv_str("group", g->name), gtm_kv_str("from", move->from->name),
            gtm_kv_str("to", move->to->name), gtm_kv_str("error", made ? "" : move->error),
            gtm_kv_int("held_ms", kv_now_ms(g) - move->began_ms));
    move->state = KV_MOVE_IDLE;
    move->made += made;
    if (made)
        snprintf(move->error, sizeof(move->error), "%s",
                 move->returned ? "other nodes move it back: do all nodes have the same overrides?"
                                : "");
    if (made && !move->returned) {
        move->failures = 0;
        move->again_ms = kv_now_ms(g);
    } else {
        move->again_ms =
            kv_now_ms(g) + gtm_backoff_ms(AGAIN_MS, AGAIN_MAX_MS, move->failures++, gtm_chance());
    }
    for (struct kv_call *c = g->calls; c; c = c->next)
        gtm_timer_soon(c->timer, 0);
}

/* Unless rights are lacking, only a status check tells the outcome: another node may have been
 * faster. */
static void on_move_answer(void *arg, const struct etcdc_answer *answer)
{
    struct kv_group *g = arg;
    if (answer->code == ETCDC_OK || g->move.state != KV_MOVE_REQUESTED)
        return;
    snprintf(g->move.error, sizeof(g->move.error), "%s", answer->text);
    if (answer->code == ETCDC_E_DENIED || answer->code == ETCDC_E_AUTH)
        end_move(g, false);
}

static void begin_move(struct kv_group *g)
{
    struct kv_move *move = &g->move;
    struct kv_member *leader = kv_leader(g);
    bool misplaced = leader && is_drained(leader);
    g->misplaced_ms = !misplaced ? 0 : g->misplaced_ms ? g->misplaced_ms : kv_now_ms(g);
    if (!misplaced || !kv_may_act(g) || kv_now_ms(g) < move->again_ms || !kv_successor(g))
        return;
    move->state = KV_MOVE_HOLDING;
    move->returned = move->from == leader && kv_now_ms(g) < move->again_ms + AGAIN_MS;
    move->from = leader;
    move->to = kv_successor(g);
    move->began_ms = kv_now_ms(g);
    snprintf(move->error, sizeof(move->error), "etcd has not handed over within a second");
    gtm_timer_soon(g->timer, 0);
}

bool kv_move_advance(struct kv_group *g)
{
    struct kv_move *move = &g->move;
    if (move->state == KV_MOVE_IDLE)
        begin_move(g);
    if (move->state == KV_MOVE_IDLE)
        return false;
    uint64_t held_ms = kv_now_ms(g) - move->began_ms, trip_ms = kv_longest_trip_ms(g);
    /* What other nodes have sent is with the leader after one round trip. */
    bool quiet = !has_pending_writes(g) && (!g->kvs->host->in_cluster || held_ms >= trip_ms);
    if (g->leader && g->leader != move->from->id) {
        end_move(g, true);
    } else if (held_ms >= HOLD_MS + 4 * trip_ms) {
        end_move(g, false);
    } else if (move->state == KV_MOVE_HOLDING && (quiet || held_ms >= QUIET_MS + 2 * trip_ms)) {
        move->state = KV_MOVE_REQUESTED;
        int code = etcdc_move_leader(move->from->client, 0, move->to->id, on_move_answer, g);
        if (code != ETCDC_OK)
            snprintf(move->error, sizeof(move->error), "%s", etcdc_text(code));
    }
    return move->state != KV_MOVE_IDLE;
}
