/* SPDX-License-Identifier: Apache-2.0
 *
 * Pushed numbers: signal/<name> and signal/<name>/<region> hold {"value", "at_ms"}.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/signals/signals_int.h"

#include <stdio.h>
#include <string.h>

#define PREFIX    "signal/"
#define KEY_BYTES (sizeof(PREFIX) + (size_t)2 * GTM_NAME_MAX + 1)
#define KEPT_MS   INT64_C(172800000) /* twice the longest max_age */
#define SWEPT_MAX 64
#define AGAIN_MS  10000u

static const char *key_of(const struct gtm_intent *intent, const struct gtm_signal *signal,
                          int region, char out[KEY_BYTES])
{
    snprintf(out, KEY_BYTES, PREFIX "%s%s%s", signal->name, region < 0 ? "" : "/",
             region < 0 ? "" : intent->regions[region].name);
    return out;
}

static struct signals__number read_entry(const struct gtm_store_entry *entry)
{
    struct gtm_json *doc = gtm_json_parse(entry->value, entry->value_len, NULL);
    struct signals__number n = {.value = gtm_json_num(doc, "value", -1),
                                .at_ms = gtm_json_i64(doc, "at_ms", 0),
                                .revision = entry->revision,
                                .why = "what was pushed cannot be read: push it again"};
    gtm_json_free(doc);
    if (n.at_ms <= 0 || n.at_ms > INT64_MAX / 2) {
        n.value = -1;
        n.at_ms = 0;
    }
    return n;
}

/* A number on its way. It is written only over what this node has seen, so that one which arrives
 * late replaces no newer one. */
struct push {
    struct gtm_store *store;
    char key[KEY_BYTES], text[96];
    int64_t at_ms, expect;
    uint64_t until_ms; /* monotonic: so long it is tried again */
    gtm_store_done_fn *done;
    void *arg;
};

static void on_pushed(void *arg, const struct gtm_store_result *result);

static int send_push(struct push *p)
{
    const struct gtm_store_change put = {
        .key = p->key, .value = p->text, .value_len = strlen(p->text), .expect = p->expect};
    return gtm_store_commit(p->store, &put, 1, on_pushed, p);
}

static void on_pushed(void *arg, const struct gtm_store_result *result)
{
    struct push *p = arg;
    struct gtm_store_result outcome = *result;
    struct gtm_store_entry entry = {.revision = GTM_STORE_ABSENT};
    bool there = gtm_store_get(p->store, p->key, &entry) == GTM_OK;
    if (result->code == GTM_ECONFLICT && there && entry.revision != p->expect &&
        read_entry(&entry).at_ms > p->at_ms) {
        outcome.code = GTM_OK; /* as if this one had come first */
    } else if (result->code == GTM_ECONFLICT && gtm_mono_ms(gtm_clock_system()) < p->until_ms) {
        /* lint: late — what the copy does not show is no JSON, and is written over. */
        p->expect = entry.revision == p->expect ? GTM_STORE_ANY : entry.revision;
        if (send_push(p) == GTM_OK)
            return;
    }
    p->done(p->arg, &outcome);
    gtm_free(p);
}

int gtm_signals_push(struct gtm_signals *signals, size_t signal, int region, double value,
                     gtm_store_done_fn *done, void *arg)
{
    const struct gtm_intent *intent = signals->host->now->intent;
    struct gtm_store_entry entry;
    struct push *p = gtm_malloc(sizeof(*p));
    if (!p)
        return GTM_ENOMEM;
    *p = (struct push){.store = signals->host->store,
                       .at_ms = gtm_wall_ms(signals->host->common),
                       .until_ms = gtm_mono_ms(gtm_clock_system()) + AGAIN_MS,
                       .done = done,
                       .arg = arg};
    key_of(intent, &intent->signals[signal], region, p->key);
    snprintf(p->text, sizeof(p->text), "{\"value\":%.17g,\"at_ms\":%lld}", value,
             (long long)p->at_ms);
    p->expect = gtm_store_get(p->store, p->key, &entry) ? GTM_STORE_ABSENT : entry.revision;
    int rc = send_push(p);
    if (rc)
        gtm_free(p);
    return rc;
}

void signals__pushed(struct signals__one *one, int region)
{
    struct signals__number *n = &one->numbers[region + 1];
    struct gtm_store_entry entry;
    char key[KEY_BYTES];
    if (gtm_store_get(one->room->host->store, key_of(one->room->intent, one->conf, region, key),
                      &entry) != GTM_OK)
        *n = (struct signals__number){
            .value = -1, .why = "nothing was pushed yet (gtmctl signal push NAME VALUE)"};
    else if (entry.revision != n->revision)
        *n = read_entry(&entry);
}

struct sweep {
    int64_t before_ms;
    size_t count;
    struct gtm_store_change changes[SWEPT_MAX];
};

static int visit(void *arg, const struct gtm_store_entry *entry)
{
    struct sweep *sweep = arg;
    if (read_entry(entry).at_ms < sweep->before_ms)
        sweep->changes[sweep->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
    return sweep->count == SWEPT_MAX;
}

/* Any node may: each key goes only as it was seen. What fails is tried again in an hour. */
void signals__sweep(struct gtm_signals *room)
{
    struct sweep sweep = {.before_ms = gtm_wall_ms(room->host->common) - KEPT_MS};
    int rc = gtm_store_list(room->host->store, PREFIX, visit, &sweep);
    if (rc >= 0 && sweep.count > 0)
        rc = gtm_store_commit(room->host->store, sweep.changes, sweep.count, NULL, NULL);
    if (rc < 0)
        gtm_log(GTM_LOG_DEBUG, "signals", "old numbers stay for now",
                gtm_kv_str("error", gtm_err_text(rc)));
}
