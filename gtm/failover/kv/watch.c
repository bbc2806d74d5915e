/* SPDX-License-Identifier: Apache-2.0
 *
 * Watches: a request waits for the changes after a revision, and its answer says where to go on.
 * All share the group's tail; one that starts further back has its own. See kv_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/kv/kv_int.h"

#include <inttypes.h>
#include <stdio.h>

#define WATCHES_MAX   128u /* each holds a connection of the API */
#define OWN_TAILS_MAX 4u
#define UNWATCHED_MS  60000u
#define RECHECK_MS    250u

static void on_changed(void *arg)
{
    struct kv_group *g = arg;
    for (struct kv_call *c = g->calls; c; c = c->next)
        if (c->req.verb == GTM_KVS_WATCH)
            gtm_timer_soon(c->timer, 0);
}

static void answer_changes(struct kv_call *c, struct gtm_json *changes, int64_t revision)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "revision", revision);
    gtm_json_add(item, "changes", changes);
    kv_answer(c, GTM_KVS_DONE, item, "%s", "");
}

/* Whole transactions, until they are many. Raises the call's `after` to where they end. */
static struct gtm_json *gather_changes(struct kv_call *c, const struct kv_tail *t)
{
    struct gtm_json *changes = NULL;
    size_t bytes = 0;
    int64_t last = 0, until = t->seen;
    for (size_t i = kv_tail_index_after(t, c->req.after); i < t->count; i++) {
        const struct kv_change *change = t->changes[i];
        if (bytes >= KV_ANSWER_BYTES && change->revision > last)
            until = last;
        if (change->revision > until)
            break;
        if (!kv_has_prefix(change->key, etcdc_str(c->req.key)))
            continue;
        if (!changes && (changes = gtm_json_array()) == NULL)
            return NULL;
        struct gtm_json *one = gtm_json_append_object(changes);
        gtm_json_add_str(one, "type", change->deleted ? "delete" : "put");
        gtm_json_add_i64(one, "revision", change->revision);
        kv_add_bytes(one, "key", change->key);
        if (!change->deleted)
            kv_add_bytes(one, "value", change->value);
        bytes += change->key.n + change->value.n + 100;
        last = change->revision;
    }
    c->req.after = until > c->req.after ? until : c->req.after;
    return changes;
}

/* It runs through history faster than timers fire: what is for the call is taken at once. */
static void on_own_changed(void *arg)
{
    struct kv_call *c = arg;
    if (!c->changes && c->req.after >= c->tail->from)
        c->changes = gather_changes(c, c->tail);
    gtm_timer_soon(c->timer, 0);
}

/* Returns the tail that serves the call, or NULL if none is available yet. */
static struct kv_tail *tail_for(struct kv_call *c)
{
    struct kv_group *g = c->group;
    const struct kv_member *m = kv_pick_member(g, 0);
    unsigned own = 0;
    if (c->tail)
        return c->tail;
    if (!g->tail.from && m && m->revision > 0) {
        g->tail = (struct kv_tail){.group = g, .changed = on_changed, .arg = g};
        kv_tail_start(&g->tail, m->revision);
    }
    if (!g->tail.from || c->req.after >= g->tail.from)
        return g->tail.from ? &g->tail : NULL;
    for (const struct kv_call *other = g->calls; other; other = other->next)
        own += other->tail != NULL;
    c->tail = own < OWN_TAILS_MAX ? gtm_malloc(sizeof(*c->tail)) : NULL;
    if (c->tail) {
        *c->tail = (struct kv_tail){.group = g, .changed = on_own_changed, .arg = c};
        kv_tail_start(c->tail, c->req.after);
    }
    return c->tail;
}

static void advance_watch(struct kv_call *c)
{
    struct kv_group *g = c->group;
    struct kv_tail *t = tail_for(c);
    uint64_t waited_ms = kv_now_ms(g) - c->began_ms;
    if (t != &g->tail && c->req.wait_ms < KV_CALL_MS) /* or it would never get further */
        c->req.wait_ms = KV_CALL_MS;
    g->watched_ms = kv_now_ms(g);
    if (c->tail)
        kv_tail_tick(c->tail);
    if (t && !c->changes && c->req.after >= t->from)
        c->changes = gather_changes(c, t);
    struct gtm_json *changes = c->changes;
    c->changes = NULL;
    if (changes) {
        answer_changes(c, changes, c->req.after);
    } else if (t && c->req.after < t->from) {
        kv_answer(c, GTM_KVS_COMPACTED, NULL,
                  "what came after revision %" PRId64 " has been compacted, or is too much at "
                  "once: list the keys, and watch after the listing's revision",
                  c->req.after);
    } else if (c->tail && c->req.after >= g->tail.from && g->tail.from) {
        kv_tail_stop(c->tail); /* it has caught up with the others */
        gtm_free(c->tail);
        c->tail = NULL;
        gtm_timer_start(c->timer, 0);
    } else if (waited_ms < c->req.wait_ms) {
        uint64_t left_ms = c->req.wait_ms - waited_ms;
        gtm_timer_start(c->timer, left_ms < RECHECK_MS ? left_ms : RECHECK_MS);
    } else if (!g->leader || (t && !t->history && t->error[0])) { /* silence is no news then */
        snprintf(c->error, sizeof(c->error), "%s", t ? t->error : "");
        kv_answer_unavailable(c);
    } else {
        answer_changes(c, gtm_json_array(), c->req.after);
    }
}

static void on_head(void *arg, const struct etcdc_answer *answer)
{
    struct kv_call *c = ((struct kv_try *)arg)->call;
    kv_try_end(arg, answer->code, answer->text);
    if (answer->code != ETCDC_OK)
        return;
    kv_tries_cancel(c);
    if (!c->req.after) {
        answer_changes(c, gtm_json_array(), answer->header.revision);
    } else if (answer->header.revision < c->req.after) {
        kv_answer(c, GTM_KVS_COMPACTED, NULL,
                  "the group is only at revision %" PRId64 ": was it restored from a backup? List "
                  "the keys, and watch after the listing's revision",
                  answer->header.revision);
    } else {
        c->resume = advance_watch;
        advance_watch(c);
    }
}

static void request_head(struct kv_call *c)
{
    bool over, due = kv_try_due(c, &over);
    struct kv_member *m = due ? kv_try_member(c) : NULL;
    struct kv_try *t = m ? kv_try_begin(c, m) : NULL;
    int code = t ? etcdc_range(m->client, etcdc_str(KV_CURSOR_KEY), etcdc_bytes(NULL, 0), 1, 0,
                               ETCDC_COUNT_ONLY, on_head, t)
                 : ETCDC_OK;
    if (code != ETCDC_OK)
        kv_try_end(t, code, NULL);
    if (over)
        kv_answer_unavailable(c);
}

void kv_watch_begin(struct kv_call *c)
{
    struct kv_group *g = c->group;
    const struct kv_member *m = kv_pick_member(g, 0);
    /* A revision that has not happened would wait for ever. */
    bool has_been =
        c->req.after && m && (c->req.after <= m->revision || c->req.after <= g->tail.seen);
    c->resume = has_been ? advance_watch : request_head;
    if (g->watches > WATCHES_MAX)
        kv_answer(c, GTM_KVS_UNAVAILABLE, NULL,
                  "this node has %u watches of the group already: watch at its etcd", WATCHES_MAX);
    else
        c->resume(c);
}

void kv_watches_tick(struct kv_group *g)
{
    const struct kv_member *m = kv_leader(g);
    /* The leader is at a revision before anybody: else this is not the etcd that it was. */
    bool void_now =
        m && m->heard_ms > g->tail.came_ms + 2 * KV_CALL_MS && m->revision < g->tail.seen;
    if (g->tail.from && (void_now || (!g->watches && kv_now_ms(g) - g->watched_ms >= UNWATCHED_MS)))
        kv_tail_stop(&g->tail);
    if (g->tail.from)
        kv_tail_tick(&g->tail);
}
