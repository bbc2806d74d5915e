/* SPDX-License-Identifier: Apache-2.0
 *
 * The memory of a standalone node: what it knows is kept in the store, orders at once, healths at
 * most once a second, in shards so that a change costs what it touches.
 *
 *     override/KEY    one order
 *     health/NNNN     {"pool/endpoint/monitor/4": ["down", since_ms, "content", "held"], …} of
 *                     known healths; "content" only when a failure of content took it down, "held"
 *                     only when that is not believed
 *     verdict/NNNN    the same as the first release had it; goes when health/NNNN is written
 *     lastgood/NNNN   ["pool/endpoint/4", …] of those that are not last good
 *     recovery/NNNN   [["pool/endpoint/4", "hold", since_ms, penalty, penalty_ms, falls], …]
 *     balance/NNNN    see kept.c
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"
#include "gtm/traffic/state/state_int.h"

#include <stdio.h>
#include <string.h>

#define SAVE_EVERY_MS    1000
#define SAVE_RETRY_MS    5000
#define LASTGOOD_ENTRIES 1000
#define RECOVERY_ENTRIES 500
#define KEY_BYTES        (GTM_ORDER_KEY_BYTES + 16)

/* --- writing --- */

static void on_save(void *arg);

struct gtm_memory *gtm_memory_new(struct gtm_state *state)
{
    struct gtm_memory *m = gtm_calloc(1, sizeof(*m));
    if (m)
        m->timer = gtm_timer_new(state->opts.loop, on_save, state);
    if (m && m->timer)
        return m;
    gtm_free(m);
    return NULL;
}

void gtm_memory_free(struct gtm_memory *m)
{
    if (m)
        gtm_timer_free(m->timer);
    gtm_free(m);
}

static void schedule(struct gtm_memory *m, uint64_t wait_ms)
{
    if (m->scheduled)
        return;
    m->scheduled = true;
    gtm_timer_start(m->timer, wait_ms);
}

void gtm_state__save_soon(struct gtm_state *state)
{
    struct gtm_memory *m = state->memory;
    if (!m)
        return;
    if (m->saving)
        m->again = true; /* when the one under way is done */
    else
        schedule(m, SAVE_EVERY_MS);
}

void gtm_state__save_all(struct gtm_state *state)
{
    if (state->memory)
        state->memory->all_dirty = state->memory->balance_due = true;
    gtm_state__save_soon(state);
}

void gtm_state__mark(struct gtm_state *state, size_t slot)
{
    size_t shard = slot / GTM_STATE_SHARD_SLOTS;
    if (state->memory && shard < GTM_STATE_SHARDS_MAX)
        state->memory->dirty[shard] = true;
}

void gtm_state__saved(struct gtm_state *state, int code, const struct gtm_error *err)
{
    struct gtm_memory *m = state->memory;
    if (!code) {
        if (m->code)
            gtm_log0(GTM_LOG_INFO, "state", "the state can be saved again");
        m->code = 0;
        m->unsaved_since_ms = 0;
        return;
    }
    const struct gtm_error bare = {.code = code};
    gtm_error_format(err ? err : &bare, m->error, sizeof(m->error));
    if (!m->code) { /* once per trouble, not every five seconds */
        m->unsaved_since_ms = gtm_wall_ms(state->clock);
        gtm_log(GTM_LOG_ERROR, "state", "the state cannot be saved; it stays in force",
                gtm_kv_str("error", m->error));
    }
    m->code = code;
    schedule(m, SAVE_RETRY_MS);
}

const char *gtm_state_unsaved(const struct gtm_state *state, int64_t *ret_since_ms)
{
    const struct gtm_memory *m = state->memory;
    *ret_since_ms = m ? m->unsaved_since_ms : 0;
    return m && m->code ? m->error : NULL;
}

static char *print_shard(const struct gtm_state_next *now, size_t shard)
{
    struct gtm_buf buf = {0};
    size_t end = (shard + 1) * GTM_STATE_SHARD_SLOTS;
    gtm_buf_addc(&buf, '{');
    for (size_t i = shard * GTM_STATE_SHARD_SLOTS; i < now->slots_count && i < end; i++) {
        const struct gtm_slot *slot = &now->slots[i];
        if (slot->health == GTM_HEALTH_UNKNOWN)
            continue;
        size_t at = (now->facts->base[slot->pool] + slot->endpoint) * 2 + slot->family;
        if (buf.len > 1)
            gtm_buf_addc(&buf, ',');
        gtm_json_quote(&buf, slot->key, strlen(slot->key));
        gtm_buf_addf(&buf, ":[\"%s\",%lld%s%s]", gtm_health_word(slot->health),
                     (long long)slot->since_ms, slot->content ? ",\"content\"" : "",
                     slot->content && now->addresses[at].held ? ",\"held\"" : "");
    }
    gtm_buf_addc(&buf, '}');
    return gtm_buf_take(&buf);
}

void gtm_state__marks_close(struct gtm_marks *marks)
{
    if (!marks->in_buf || marks->count == GTM_STATE_SHARDS_MAX)
        return;
    gtm_buf_addc(&marks->buf, ']');
    marks->texts[marks->count] = gtm_buf_take(&marks->buf);
    marks->count += marks->texts[marks->count] != NULL;
    gtm_buf_clear(&marks->buf);
    marks->in_buf = 0;
}

static void add_address(struct gtm_buf *buf, const char *pool, const char *endpoint,
                        unsigned family)
{
    char key[GTM_ORDER_KEY_BYTES];
    snprintf(key, sizeof(key), "%s/%s/%d", pool, endpoint, family == GTM_FAMILY_V4 ? 4 : 6);
    gtm_json_quote(buf, key, strlen(key));
}

static void marks_add(struct gtm_marks *marks, const char *pool, const char *endpoint,
                      unsigned family)
{
    gtm_buf_addc(&marks->buf, marks->in_buf ? ',' : '[');
    add_address(&marks->buf, pool, endpoint, family);
    if (++marks->in_buf == LASTGOOD_ENTRIES)
        gtm_state__marks_close(marks);
}

static void collect_marks(const struct gtm_state *state, struct gtm_marks *marks)
{
    const struct gtm_facts *facts = state->now->facts;
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t e = 0; e < pool->endpoints_count; e++)
            for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
                if (gtm_endpoint_has(&pool->endpoints[e], f) &&
                    !gtm_states_last_good(facts->states, p, e, f))
                    marks_add(marks, pool->name, pool->endpoints[e].name, f);
    }
    gtm_state__marks_close(marks);
}

/* Times are kept as Unix time: the monotonic clock begins anew with the machine. */
static void recovery_add(struct gtm_marks *marks, const struct gtm_pool *pool, size_t endpoint,
                         unsigned family, const struct policy_recovery *r, int64_t offset_ms)
{
    gtm_buf_addc(&marks->buf, marks->in_buf ? ',' : '[');
    gtm_buf_addc(&marks->buf, '[');
    add_address(&marks->buf, pool->name, pool->endpoints[endpoint].name, family);
    gtm_buf_addf(&marks->buf, ",\"%s\",%lld,%.3f,%lld,%u]", policy_recovery_word(r->state),
                 (long long)r->since_ms + offset_ms, r->penalty,
                 (long long)r->penalty_ms + offset_ms, r->falls);
    if (++marks->in_buf == RECOVERY_ENTRIES)
        gtm_state__marks_close(marks);
}

static void collect_recovery(const struct gtm_state *state, struct gtm_marks *marks)
{
    const struct gtm_facts *facts = state->now->facts;
    int64_t offset_ms = gtm_wall_ms(state->clock) - (int64_t)gtm_mono_ms(state->clock);
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t i = 0; i < pool->endpoints_count * 2; i++) {
            const struct policy_recovery *r = &facts->recovery[facts->base[p] * 2 + i];
            bool back = r->state != POLICY_RECOVERY_SERVING && r->state != POLICY_RECOVERY_DOWN;
            if (gtm_endpoint_has(&pool->endpoints[i / 2], (enum gtm_family)(i % 2)) &&
                (back || r->penalty > 1))
                recovery_add(marks, pool, i / 2, i % 2, r, offset_ms);
        }
    }
    gtm_state__marks_close(marks);
}

struct commit {
    struct gtm_store_change changes[GTM_STORE_CHANGES_MAX];
    char keys[GTM_STORE_CHANGES_MAX][KEY_BYTES];
    char *texts[GTM_STORE_CHANGES_MAX];
    size_t count;
    bool full; /* and something had no room */
};

/* Takes text; NULL = delete. */
/* lint: late — a standalone node's store has one writer, in order. */
static void commit_add(struct commit *commit, const char *dir, size_t number, char *text)
{
    if (commit->count == GTM_STORE_CHANGES_MAX) {
        commit->full = true; /* the next one has what this one has not */
        gtm_free(text);
        return;
    }
    size_t i = commit->count++;
    snprintf(commit->keys[i], KEY_BYTES, "%s/%04zu", dir, number);
    commit->texts[i] = text;
    commit->changes[i] = (struct gtm_store_change){.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                                   .key = commit->keys[i],
                                                   .value = text,
                                                   .value_len = text ? strlen(text) : 0,
                                                   .expect = GTM_STORE_ANY};
}

static void commit_free(struct commit *commit)
{
    for (size_t i = 0; commit && i < commit->count; i++)
        gtm_free(commit->texts[i]);
    gtm_free(commit);
}

static void on_saved(void *arg, const struct gtm_store_result *result)
{
    struct gtm_state *state = arg;
    struct gtm_memory *m = state->memory;
    m->saving = false;
    gtm_state__saved(state, result->code, result->err);
    if (result->code) {
        m->all_dirty = m->balance_due = true;
        return;
    }
    bool again = m->all_dirty || m->again; /* changed while the disk worked */
    m->again = false;
    for (size_t i = 0; i < GTM_STATE_SHARDS_MAX; i++)
        again = again || m->dirty[i];
    if (again)
        gtm_state__save_soon(state);
}

static bool same_as_stored(const struct gtm_state *state, const char *key, const char *text)
{
    struct gtm_store_entry entry;
    int rc = gtm_store_get(state->opts.store, key, &entry);
    if (!text)
        return rc == GTM_ENOTFOUND;
    size_t len = strlen(text);
    return !rc && entry.value_len == len && !memcmp(entry.value, text, len);
}

/* Adds the change unless the store has it already. Takes text. */
static void commit_differing(const struct gtm_state *state, struct commit *commit, const char *dir,
                             size_t number, char *text)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof(key), "%s/%04zu", dir, number);
    if (same_as_stored(state, key, text))
        gtm_free(text);
    else
        commit_add(commit, dir, number, text);
}

static void save_list(struct gtm_state *state, struct commit *commit, const char *dir,
                      void (*collect)(const struct gtm_state *state, struct gtm_marks *marks))
{
    struct gtm_marks *marks = gtm_calloc(1, sizeof(*marks));
    if (!marks)
        return;
    collect(state, marks);
    for (size_t i = 0; i < marks->count; i++)
        commit_differing(state, commit, dir, i, marks->texts[i]);
    for (size_t i = marks->count; i < GTM_STATE_SHARDS_MAX; i++) {
        char key[KEY_BYTES];
        snprintf(key, sizeof(key), "%s/%04zu", dir, i);
        if (same_as_stored(state, key, NULL))
            break; /* they are numbered without gaps */
        commit_add(commit, dir, i, NULL);
    }
    gtm_buf_fini(&marks->buf);
    gtm_free(marks);
}

static void save_shards(struct gtm_state *state, struct commit *commit)
{
    struct gtm_memory *m = state->memory;
    size_t shards = (state->now->slots_count + GTM_STATE_SHARD_SLOTS - 1) / GTM_STATE_SHARD_SLOTS;
    size_t last = shards > m->shards_stored ? shards : m->shards_stored;
    for (size_t i = 0; i < last && i < GTM_STATE_SHARDS_MAX; i++) {
        if (!m->dirty[i] && !m->all_dirty)
            continue;
        /* What has no room in this commit goes into the next one. */
        char *text = i < shards ? print_shard(state->now, i) : NULL;
        if (i < shards && !text)
            continue; /* out of memory: stays dirty */
        commit_differing(state, commit, "health", i, text);
        commit_differing(state, commit, "verdict", i, NULL);
        m->dirty[i] = false;
    }
    m->shards_stored = commit->full ? last : shards;
    m->all_dirty = false;
}

/* --- orders that could not be saved when they were given --- */

struct keeping {
    struct gtm_state *state;
    char key[GTM_ORDER_KEY_BYTES];
};

void gtm_state_order_saved(struct gtm_state *state, const char *key, int code,
                           const struct gtm_error *err)
{
    gtm_invariant(state->memory, "who has no memory saves no orders");
    struct gtm_order *order = state->now ? gtm_map_get(state->now->facts->orders.map, key) : NULL;
    if (order)
        order->saved = code == 0;
    gtm_state__saved(state, code, err);
}

static void on_order_kept(void *arg, const struct gtm_store_result *result)
{
    struct keeping *k = arg;
    gtm_state_order_saved(k->state, k->key, result->code, result->err);
    gtm_free(k);
}

/* Writes it as it is in force; NULL: none any more. */
/* lint: late — a standalone node's store has one writer, in order. */
static int keep_order(struct gtm_state *state, const char *key, const struct gtm_order *order)
{
    struct keeping *k = gtm_calloc(1, sizeof(*k));
    if (!k)
        return GTM_ENOMEM;
    char *text = order ? gtm_order_print(order) : NULL;
    k->state = state;
    snprintf(k->key, sizeof(k->key), "%s", key);
    char store_key[KEY_BYTES];
    snprintf(store_key, sizeof(store_key), "override/%s", key);
    struct gtm_store_entry old;
    bool had = gtm_store_get(state->opts.store, store_key, &old) == GTM_OK;
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(state->clock),
                                          .who = order ? order->owner : "gtmd",
                                          .verb = order ? "order" : "order ended",
                                          .subject = key,
                                          .why = order ? order->reason : NULL,
                                          .before = had ? old.value : NULL,
                                          .after = text};
    const struct gtm_doc_write write = {
        .key = store_key, .text = text, .remove = !order, .expect = GTM_STORE_ANY, .audit = &entry};
    int rc = gtm_doc_commit(state->opts.store, &write, on_order_kept, k);
    gtm_free(text);
    if (rc)
        gtm_free(k);
    return rc;
}

/* An order that the store has but that was withdrawn. */
static int visit_withdrawn(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_state *state = arg;
    const char *key = entry->key + strlen("override/");
    if (strlen(key) < GTM_ORDER_KEY_BYTES && !gtm_orders_get(&state->now->facts->orders, key))
        return keep_order(state, key, NULL);
    return 0;
}

/* After trouble: orders that the store does not have yet, and those it should not have any more. */
static void save_orders(struct gtm_state *state)
{
    size_t it = 0;
    const char *key;
    void *value;
    int rc = 0;
    while (!rc && gtm_map_next(state->now->facts->orders.map, &it, &key, &value)) {
        const struct gtm_order *order = value;
        if (!order->saved)
            rc = keep_order(state, key, order);
    }
    if (!rc)
        rc = gtm_store_list(state->opts.store, "override/", visit_withdrawn, state);
    if (rc)
        gtm_state__saved(state, rc, NULL);
}

/* --- all that is due --- */

/* lint: late — a standalone node's store has one writer, in order. */
static void save(struct gtm_state *state)
{
    struct gtm_memory *m = state->memory;
    if (m->code)
        save_orders(state);
    struct commit *commit = gtm_calloc(1, sizeof(*commit));
    if (!commit)
        return;
    save_shards(state, commit);
    save_list(state, commit, "lastgood", collect_marks);
    save_list(state, commit, "recovery", collect_recovery);
    if (m->balance_due) {
        save_list(state, commit, "balance", gtm_state__collect_balances);
        m->balance_due = false;
        m->balance_saved_ms = gtm_mono_ms(state->clock);
    }
    if (commit->full)
        m->all_dirty = m->balance_due = true;
    /* One that changes nothing is written all the same: it tells whether the disk takes it. */
    if (commit->count == 0 && (m->code || !m->tried))
        commit->changes[commit->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_CHECK, .key = "override", .expect = GTM_STORE_ANY};
    m->tried = true;
    if (commit->count > 0) {
        int rc =
            gtm_store_commit(state->opts.store, commit->changes, commit->count, on_saved, state);
        m->saving = rc == 0;
        if (rc) {
            m->all_dirty = m->balance_due = true;
            gtm_state__saved(state, rc, NULL);
        }
    }
    commit_free(commit);
}

static void on_save(void *arg)
{
    struct gtm_state *state = arg;
    state->memory->scheduled = false;
    if (state->now && !state->memory->saving)
        save(state);
}

void gtm_state_flush(struct gtm_state *state)
{
    if (!state->memory || !state->now)
        return;
    state->memory->balance_due = true;
    save(state); /* also behind one that is under way: the store keeps the order */
}
