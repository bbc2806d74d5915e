/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader's transactions: verdicts and the view's number, guarded. See conductor.h.
 */
#include "gtm/base/assert.h"
#include "gtm/base/json.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/revision/manifest.h"
#include "gtm/traffic/verdicts/conductor_int.h"

#include "gtm/base/backoff.h"

#include <stdio.h>
#include <string.h>

#define POOLS_MAX    100u
#define BYTES_MAX    (1u << 20) /* of one transaction; etcd takes 1.5 MiB */
#define NEED_MS      500u       /* what one takes at the worst */
#define RETRY_MS     100u
#define RETRY_MAX_MS 1600u /* while etcd takes nothing: the same again may be a megabyte */
#define SHARES_MS    1000u /* between two verdicts on a pool that differ in shares only */
#define KEY_BYTES    (GTM_NAME_MAX + 16)
#define CHANGES_MAX  (POOLS_MAX + 2)

void conductor__mark(struct gtm_conductor *c, size_t pool)
{
    c->dirty += !c->pools[pool].dirty;
    c->pools[pool].dirty = true;
    c->marked = true;
}

void conductor__mark_all(struct gtm_conductor *c)
{
    for (size_t p = 0; p < c->intent->pools_count; p++)
        conductor__mark(c, p); /* those that are as in the store cost a look */
    c->write_at = 0;
}

/* A transaction under way: outlives a conductor that is freed meanwhile. */
struct conductor__flight {
    struct gtm_conductor *c; /* NULL: gone */
    uint64_t generation;
    int64_t rev, fence;
    size_t count, bytes, gone;
    bool more; /* than there was room or time for */
    uint32_t pools[POOLS_MAX];
    struct conductor__print prints[POOLS_MAX];
};

struct batch {
    struct gtm_store_change changes[CHANGES_MAX];
    char keys[CHANGES_MAX][KEY_BYTES];
    struct gtm_buf texts[CHANGES_MAX];
    size_t count;
    uint64_t wait_ms; /* until shares may be written; 0 = none wait */
};

static void batch_add(struct batch *batch, const char *key, struct gtm_buf *text, int64_t expect)
{
    size_t i = batch->count++;
    snprintf(batch->keys[i], KEY_BYTES, "%s", key);
    batch->texts[i] = *text;
    batch->changes[i] =
        (struct gtm_store_change){.kind = text->data ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                  .key = batch->keys[i],
                                  .value = text->data,
                                  .value_len = text->len,
                                  .expect = expect};
}

/* Moves of shares wait for the next second; what else differs does not. True: not now. */
static bool shares_wait(const struct gtm_conductor *c, size_t pool,
                        const struct conductor__print *print, struct batch *batch)
{
    const struct conductor__pool *p = &c->pools[pool];
    uint64_t now = gtm_mono_ms(c->clock), at = p->written_ms + SHARES_MS;
    if (print->core != p->stored.print.core || !p->written_ms || now >= at)
        return false;
    if (!batch->wait_ms || at - now < batch->wait_ms)
        batch->wait_ms = at - now;
    return true;
}

/* lint: late — the commit has the leader's guard. */
static int add_pool(struct gtm_conductor *c, struct conductor__flight *flight, struct batch *batch,
                    size_t pool)
{
    struct gtm_verdict_doc doc = {.rev = flight->rev,
                                  .intent = c->intent_rev,
                                  .at_ms = gtm_wall_ms(c->clock),
                                  .fence = flight->fence};
    snprintf(doc.by, sizeof(doc.by), "%s", c->node);
    int rc = gtm_state_verdict(c->pipe, pool, &doc);
    if (rc)
        return rc;
    struct conductor__print print = conductor__print_of(&doc);
    bool same = print.full == conductor__stored_print(c, pool)->full;
    if (!same && shares_wait(c, pool, &print, batch)) {
        gtm_state_verdict_free(&doc);
        return 0;
    }
    struct gtm_buf text = {0};
    if (!same)
        rc = gtm_verdict_doc_print(&doc, &text);
    gtm_state_verdict_free(&doc);
    if (rc) {
        gtm_buf_fini(&text);
        return rc;
    }
    gtm_invariant(c->dirty > 0, "pools to be written are counted");
    c->pools[pool].dirty = false;
    c->dirty--;
    if (same)
        return 0;
    char key[KEY_BYTES];
    snprintf(key, sizeof(key), "verdict/%s", c->intent->pools[pool].name);
    flight->pools[flight->count] = (uint32_t)pool;
    flight->prints[flight->count++] = print;
    flight->bytes += text.len;
    batch_add(batch, key, &text, GTM_STORE_ANY);
    return 0;
}

/* Is it the store's? A leader that has yet to load that one does not know all pools. */
static bool intent_is_current(const struct gtm_conductor *c)
{
    struct gtm_store_entry entry;
    char sha256[GTM_SHA256_HEX_BYTES];
    int64_t rev = 0;
    if (gtm_store_get(c->opts.store, GTM_INTENT_CUR_KEY, &entry))
        return true;
    return !gtm_intent_cur_parse(entry.value, entry.value_len, &rev, sha256, NULL) &&
           rev == c->intent_rev;
}

/* Goes on where the last transaction ended: pools that change all the time keep no others waiting.
 */
/* lint: late — the commit has the leader's guard. */
static void collect(struct gtm_conductor *c, struct conductor__flight *flight, struct batch *batch)
{
    struct gtm_turn turn = gtm_turn_begin(c->clock);
    size_t from = c->write_at;
    c->marked = c->marked && from > 0;
    c->write_at = 0;
    for (size_t p = from; c->dirty > 0 && p < c->intent->pools_count; p++) {
        if (!c->pools[p].dirty)
            continue;
        if (flight->count == POOLS_MAX || flight->bytes >= BYTES_MAX || !gtm_turn_step(&turn)) {
            c->write_at = p;
            flight->more = true;
            break;
        }
        int rc = add_pool(c, flight, batch, p);
        if (rc)
            gtm_log(GTM_LOG_ERROR, "conductor", "a health status cannot be written",
                    gtm_kv_str("pool", c->intent->pools[p].name),
                    gtm_kv_str("error", gtm_err_text(rc)));
    }
    size_t gone = c->gone_count && intent_is_current(c) ? c->gone_count : 0;
    while (flight->count + flight->gone < POOLS_MAX && flight->gone < gone) {
        char key[KEY_BYTES];
        snprintf(key, sizeof(key), "verdict/%s", c->gone[flight->gone++]);
        batch_add(batch, key, &(struct gtm_buf){0}, GTM_STORE_ANY);
    }
}

static void add_view(struct gtm_conductor *c, const struct conductor__flight *flight,
                     struct batch *batch, int64_t view_revision)
{
    struct gtm_buf text = {0};
    gtm_buf_addf(&text, "{\"v\":1,\"rev\":%lld,\"by\":", (long long)flight->rev);
    gtm_json_quote(&text, c->node, strlen(c->node));
    gtm_buf_addf(&text, ",\"fence\":%lld,\"at\":%lld%s}", (long long)flight->fence,
                 (long long)gtm_wall_ms(c->clock), flight->more ? ",\"more\":true" : "");
    batch_add(batch, CONDUCTOR__VIEW_KEY, &text, view_revision);
}

static void again(struct gtm_conductor *c, uint64_t wait_ms)
{
    gtm_timer_start(c->timer, wait_ms);
}

static void put_back(struct gtm_conductor *c, const struct conductor__flight *flight)
{
    if (flight->generation != c->generation)
        return; /* another intent: all are due anyway */
    for (size_t i = 0; i < flight->count; i++)
        conductor__mark(c, flight->pools[i]);
    c->write_at = 0;
}

static void settle(struct gtm_conductor *c, const struct conductor__flight *flight,
                   int64_t revision)
{
    c->info.writes++;
    c->info.objects += flight->count;
    c->info.bytes += flight->bytes;
    c->info.rev = flight->rev;
    c->view_due =
        flight->more || (c->view_due && flight->fence != c->opts.lead.fence(c->opts.lead.ctx));
    if (flight->generation != c->generation)
        return;
    for (size_t i = 0; i < flight->count; i++) {
        struct conductor__pool *pool = &c->pools[flight->pools[i]];
        pool->stored = (struct conductor__stored){.print = flight->prints[i], .revision = revision};
        pool->written_ms = gtm_mono_ms(c->clock) + 1;
    }
    gtm_invariant(flight->gone <= c->gone_count, "a list that was read anew is another generation");
    for (size_t i = 0; i < flight->gone; i++)
        gtm_free(c->gone[i]);
    c->gone_count -= flight->gone;
    if (flight->gone > 0)
        memmove(c->gone, c->gone + flight->gone, c->gone_count * sizeof(*c->gone));
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct conductor__flight *flight = arg;
    struct gtm_conductor *c = flight->c;
    if (!c) {
        gtm_free(flight);
        return;
    }
    gtm_invariant(c->flight == flight, "a leader has one transaction under way");
    c->flight = NULL;
    if (result->code) {
        bool refused = result->code != GTM_ECONFLICT;
        c->info.conflicts += !refused;
        c->info.failures += refused;
        put_back(c, flight);
        /* Whether this is still the leader's is asked before the next one; the copy has until then
         * to catch up. */
        again(c, gtm_backoff_ms(RETRY_MS, RETRY_MAX_MS, c->refused, gtm_chance()));
        c->refused += refused;
    } else {
        c->refused = 0;
        settle(c, flight, result->revision);
        conductor__write(c);
    }
    gtm_free(flight);
}

/* Commits what was collected; takes flight. */
static void commit(struct gtm_conductor *c, struct conductor__flight *flight, struct batch *batch,
                   int64_t view_revision)
{
    struct gtm_store_change guard;
    char key[GTM_STORE_KEY_MAX + 1];
    int rc = c->opts.lead.guard(c->opts.lead.ctx, &guard);
    add_view(c, flight, batch, view_revision);
    if (!rc) {
        gtm_invariant(guard.expect == flight->fence,
                      "verdicts bear the fence of the leadership that guards them");
        snprintf(key, sizeof(key), "%s", guard.key);
        guard.key = key;
        batch->changes[batch->count] = guard;
        rc = gtm_store_commit(c->opts.store, batch->changes, batch->count + 1, on_written, flight);
    }
    if (!rc) {
        c->flight = flight;
        return;
    }
    c->info.failures++;
    put_back(c, flight);
    gtm_free(flight);
    again(c, RETRY_MS);
}

void conductor__write(void *arg)
{
    struct gtm_conductor *c = arg;
    if (c->flight || c->mode != POLICY_ROLE_LEAD || !c->pipe ||
        (c->dirty == 0 && !c->view_due && c->gone_count == 0))
        return;
    if (!c->opts.lead.valid(c->opts.lead.ctx, NEED_MS)) {
        again(c, RETRY_MS);
        return;
    }
    struct conductor__flight *flight = gtm_calloc(1, sizeof(*flight));
    struct batch *batch = gtm_calloc(1, sizeof(*batch));
    int64_t view_revision = 0;
    if (flight && batch) {
        *flight = (struct conductor__flight){
            .c = c, .generation = c->generation, .fence = c->opts.lead.fence(c->opts.lead.ctx)};
        flight->rev = conductor__stored_view(c, &view_revision) + 1;
        collect(c, flight, batch);
    }
    if (!flight || !batch)
        again(c, RETRY_MS);
    else if (batch->count > 0 || (c->view_due && !flight->more)) {
        commit(c, flight, batch, view_revision);
        flight = NULL;
    } else if (flight->more || c->marked) {
        again(c, 0);
    } else if (batch->wait_ms) {
        again(c, batch->wait_ms);
    }
    gtm_free(flight);
    for (size_t i = 0; batch && i < batch->count; i++)
        gtm_buf_fini(&batch->texts[i]);
    gtm_free(batch);
}

void conductor__let_go(struct gtm_conductor *c)
{
    if (c->flight)
        c->flight->c = NULL;
    c->flight = NULL;
}
