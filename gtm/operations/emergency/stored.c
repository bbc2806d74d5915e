/* SPDX-License-Identifier: Apache-2.0
 *
 * What the store says of a word's region, and what it lacks. See emergency.h.
 *
 *     emergency/REGION/ID    {"v":1,"carried_ms":…}    policy_stored.carried_ms
 *
 * Any node writes it. The receipt must be absent and "head/orders" as it was, so of those that try
 * one succeeds, and no order comes between its look and its commit.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/operations/emergency/emergency_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEY_BYTES (GTM_ORDER_KEY_BYTES + 16)
#define RECEIPTS_MAX                                                            \
    ((size_t)2 * POLICY_WORDS_MAX) /* of a region: more than any node has words \
                                    */
#define TURN_MS 1000               /* nodes wait up to this long, so that not all try at once */

/* --- looking --- */

static void receipt_key(const char *region, const char *id, char out[KEY_BYTES])
{
    snprintf(out, KEY_BYTES, GTM_EMERGENCY_RECEIPTS "%.63s/%.28s", region, id);
}

struct receipts {
    size_t count;
    char oldest[POLICY_WORD_ID_BYTES], newest[POLICY_WORD_ID_BYTES];
};

static int note_receipt(void *arg, const struct gtm_store_entry *entry)
{
    struct receipts *all = arg;
    const char *id = strrchr(entry->key, '/') + 1;
    if (!policy_word_id_ok(id))
        return 0;
    if (all->count++ == 0)
        memcpy(all->oldest, id, sizeof(all->oldest));
    memcpy(all->newest, id, sizeof(all->newest));
    return 0;
}

static void list_receipts(const struct gtm_emergency *e, const char *region, struct receipts *ret)
{
    char prefix[KEY_BYTES];
    receipt_key(region, "", prefix);
    *ret = (struct receipts){0};
    if (gtm_store_list(e->host->store, prefix, note_receipt, ret))
        gtm_log0(GTM_LOG_ERROR, "emergency", "out of memory: confirmations were not read");
}

bool gtm_emergency__audited(const struct gtm_emergency *e, const struct policy_urgency *word)
{
    char key[KEY_BYTES];
    struct gtm_store_entry entry;
    receipt_key(word->region, word->id, key);
    return gtm_store_get(e->host->store, key, &entry) == GTM_OK;
}

static bool read_order(const struct gtm_emergency *e, const char *region, struct gtm_order *ret)
{
    char key[KEY_BYTES];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), GTM_EMERGENCY_ORDERS "%.63s", region);
    return !gtm_store_get(e->host->store, key, &entry) &&
           !gtm_order_parse(entry.value, entry.value_len, ret);
}

bool gtm_emergency__overdue(const struct gtm_emergency *e, const char *region,
                            char ret_id[POLICY_WORD_ID_BYTES])
{
    const struct policy_urgency *newest = policy_words_newest(e->words, region);
    struct gtm_order order;
    if (!read_order(e, region, &order) || !policy_word_id_ok(order.emergency) ||
        (newest && strcmp(newest->id, order.emergency) >= 0))
        return false;
    memcpy(ret_id, order.emergency, POLICY_WORD_ID_BYTES);
    return order.until_ms && order.until_ms <= gtm_wall_ms(e->host->common);
}

void gtm_emergency__stored(const struct gtm_emergency *e, const struct policy_urgency *word,
                           struct policy_stored *ret)
{
    char key[KEY_BYTES];
    struct gtm_store_entry entry;
    struct gtm_order order;
    struct receipts receipts;
    *ret = (struct policy_stored){.fresh = gtm_store_etcd_linked_ms(e->host->store) != 0};
    if (read_order(e, word->region, &order)) {
        ret->has_order = true;
        ret->down = order.admin == GTM_ADMIN_DOWN;
        ret->gradual = order.admin == GTM_ADMIN_DRAIN && order.over_ms;
        ret->out = ret->down || (order.admin == GTM_ADMIN_DRAIN && !order.over_ms);
        ret->since_ms = order.since_ms;
        ret->until_ms = order.until_ms;
        if (policy_word_id_ok(order.emergency))
            memcpy(ret->order_of, order.emergency, sizeof(ret->order_of));
    }
    snprintf(key, sizeof(key), GTM_ORDERS_ORDERED "%.63s", word->region);
    ret->ordered_ms = gtm_operations_stamped_ms(e->host->store, key);
    policy_words_note_withdrawn(e->words, word->region, ret, gtm_emergency__now(e));
    list_receipts(e, word->region, &receipts);
    memcpy(ret->newest, receipts.newest, sizeof(ret->newest));
    receipt_key(word->region, word->id, key);
    ret->audited = gtm_store_get(e->host->store, key, &entry) == GTM_OK;
    struct gtm_json *receipt =
        ret->audited ? gtm_json_parse(entry.value, entry.value_len, NULL) : NULL;
    ret->carried_ms = gtm_json_i64(receipt, "carried_ms", 0);
    gtm_json_free(receipt);
}

bool gtm_emergency__store_takes(const struct gtm_emergency *e)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(e->host->store, &info);
    return info.link == GTM_STORE_FRESH && !info.doubted && !info.unwritable[0];
}

/* --- writing --- */

/* One commit, and the texts that it borrows. */
struct writing {
    struct gtm_store_change changes[5];
    size_t count;
    char order_key[KEY_BYTES], receipt_key[KEY_BYTES], oldest_key[KEY_BYTES], cool_key[KEY_BYTES];
    char receipt[64], head[GTM_ORDERS_STAMP_BYTES], cool[GTM_ORDERS_STAMP_BYTES];
    char why[GTM_ORDER_REASON_BYTES + GTM_ORDER_RULES_BYTES + 256];
};

static void add(struct writing *w, const char *key, const char *text, int64_t expect)
{
    w->changes[w->count++] =
        (struct gtm_store_change){.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                  .key = key,
                                  .value = text,
                                  .value_len = text ? strlen(text) : 0,
                                  .expect = expect};
}

/* lint: late — goes with the head of orders, over its revision. */
static void add_receipt(const struct gtm_emergency *e, struct writing *w,
                        const struct policy_urgency *word, int64_t carried_ms)
{
    struct receipts receipts;
    receipt_key(word->region, word->id, w->receipt_key);
    snprintf(w->receipt, sizeof(w->receipt), "{\"v\":1,\"carried_ms\":%" PRId64 "}", carried_ms);
    add(w, w->receipt_key, w->receipt, GTM_STORE_ABSENT);
    list_receipts(e, word->region, &receipts);
    receipt_key(word->region, receipts.oldest, w->oldest_key);
    if (receipts.count >= RECEIPTS_MAX)
        add(w, w->oldest_key, NULL, GTM_STORE_ANY);
}

/* lint: late — goes with the head of orders, over its revision. */
static void add_stamps(const struct gtm_emergency *e, struct writing *w, const char *region,
                       int64_t moved_ms)
{
    struct gtm_store_entry head;
    int64_t revision = gtm_store_get(e->host->store, GTM_ORDERS_HEAD, &head) ? 0 : head.revision;
    w->changes[w->count++] =
        gtm_operations_stamp(GTM_ORDERS_HEAD, w->head, gtm_wall_ms(e->host->common), revision);
    snprintf(w->cool_key, sizeof(w->cool_key), GTM_ORDERS_COOL "%.63s", region);
    if (moved_ms > gtm_operations_stamped_ms(e->host->store, w->cool_key))
        w->changes[w->count++] =
            gtm_operations_stamp(w->cool_key, w->cool, moved_ms, GTM_STORE_ANY);
}

static void say_why(const struct gtm_emergency *e, const struct policy_urgency *word,
                    struct writing *w)
{
    char now[GTM_TIME_TEXT_BYTES], lasts[40] = "";
    const char *state = gtm_emergency__state(e, word);
    if (word->drain)
        snprintf(lasts, sizeof(lasts), " for %" PRId64 " s", word->lasts_ms / 1000);
    snprintf(w->why, sizeof(w->why), "%.511s%s%s%.255s%s[emergency %.28s%s; entered %s by %s, %s]",
             word->reason, word->reason[0] ? " " : "", word->rules[0] ? "[rules overridden: " : "",
             word->rules, word->rules[0] ? "] " : "", word->id, lasts,
             gtm_time_format(gtm_wall_ms(e->host->common), now), e->host->now->node->name,
             strcmp(state, "in_force") == 0 ? "in force" : state);
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct gtm_emergency__job *job = arg;
    struct gtm_emergency *e = job->emergency;
    gtm_free(job);
    if (!e)
        return;
    e->commit = NULL;
    e->commit_from_ms = result->code ? 0 : gtm_emergency__mono_ms(e);
    if (result->code && result->code != GTM_ECONFLICT)
        gtm_log(GTM_LOG_WARN, "emergency", "an emergency override is not in etcd; trying again",
                gtm_kv_str("error", result->err && result->err->text[0]
                                        ? result->err->text
                                        : gtm_err_text(result->code)));
    gtm_emergency__soon(e);
}

/* lint: late — goes with the head of orders, over its revision. */
static int commit(struct gtm_emergency *e, const struct policy_urgency *word,
                  enum policy_word_step step, const struct policy_stored *stored)
{
    struct writing w = {0};
    struct gtm_order order;
    struct gtm_store_entry before;
    bool ends = step == POLICY_WORD_END;
    bool hastens = step == POLICY_WORD_COVERED && stored->gradual;
    bool writes = hastens || step == POLICY_WORD_ORDER;
    bool changes = ends || writes || step == POLICY_WORD_WITHDRAW;
    gtm_emergency__order_of(word, gtm_emergency__now(e), &order);
    int64_t moved_ms = !changes ? 0 : ends ? order.until_ms : order.since_ms;
    if (hastens && !read_order(e, word->region, &order))
        return GTM_ENOMEM;
    order.over_ms = 0;
    char *text = writes ? gtm_order_print(&order) : NULL;
    if (writes && !text)
        return GTM_ENOMEM;
    snprintf(w.order_key, sizeof(w.order_key), GTM_EMERGENCY_ORDERS "%.63s", word->region);
    if (changes)
        add(&w, w.order_key, text, GTM_STORE_ANY);
    if (!ends)
        add_receipt(e, &w, word,
                    text                          ? order.since_ms
                    : step == POLICY_WORD_COVERED ? stored->since_ms
                                                  : 0);
    add_stamps(e, &w, word->region, moved_ms);
    say_why(e, word, &w);
    const char *was = gtm_store_get(e->host->store, w.order_key, &before) ? NULL : before.value;
    const char *verb = word->drain ? "region drain --emergency" : "region auto --emergency";
    const struct gtm_audit_entry entry = {.time_ms =
                                              ends ? gtm_wall_ms(e->host->common) : word->given_ms,
                                          .who = word->who,
                                          .role = ends ? "gtmd" : word->role,
                                          .node = ends ? e->host->now->node->name : word->node,
                                          .verb = ends ? "order ended" : verb,
                                          .subject = w.order_key + strlen("override/"),
                                          .why = ends ? "it has expired" : w.why,
                                          .before = was,
                                          .after = changes ? text : was};
    int rc = gtm_audit_commit(e->host->store, &entry, w.changes, w.count, on_committed, e->commit);
    gtm_free(text);
    return rc;
}

/* The oldest word that the store lacks something of. */
static const struct policy_urgency *due(const struct gtm_emergency *e,
                                        enum policy_word_step *ret_step,
                                        struct policy_stored *ret_stored)
{
    const struct policy_words *words = e->words;
    for (const struct policy_urgency *w = words->all; w < words->all + words->count; w++) {
        bool counts = policy_words_newest(words, w->region) == w;
        if (!counts && gtm_emergency__audited(e, w))
            continue;
        gtm_emergency__stored(e, w, ret_stored);
        *ret_step = policy_word_step(w, counts, gtm_state_held(e->opts.state, w->region) != NULL,
                                     ret_stored, gtm_emergency__now(e));
        if (*ret_step != POLICY_WORD_REST)
            return w;
    }
    return NULL;
}

void gtm_emergency__enter(struct gtm_emergency *e)
{
    enum policy_word_step step = POLICY_WORD_REST;
    struct policy_stored stored;
    uint64_t now_ms = gtm_emergency__mono_ms(e);
    if (e->commit || !e->words->count)
        return;
    const struct policy_urgency *word =
        gtm_emergency__store_takes(e) ? due(e, &step, &stored) : NULL;
    if (!word) {
        e->commit_from_ms = 0;
        return;
    }
    if (!e->commit_from_ms)
        e->commit_from_ms = now_ms + TURN_MS / 4 + gtm_rand_below(&e->rand, TURN_MS);
    if (now_ms < e->commit_from_ms || !e->host->knows_the_time(e->host->ctx))
        return;
    e->commit = gtm_calloc(1, sizeof(*e->commit));
    if (!e->commit)
        return;
    e->commit->emergency = e;
    int rc = commit(e, word, step, &stored);
    if (rc)
        on_committed(e->commit, &(struct gtm_store_result){.code = rc});
}
