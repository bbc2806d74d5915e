/* SPDX-License-Identifier: Apache-2.0
 *
 * Pushed numbers: signal/<name> and signal/<name>/<region> hold {"value", "at_ms"}.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/signals/signals_int.h"

#include <stdio.h>

#define PREFIX    "signal/"
#define KEY_BYTES (sizeof(PREFIX) + (size_t)2 * GTM_NAME_MAX + 1)
#define KEPT_MS   INT64_C(172800000) /* twice the longest max_age */
#define RETRY_MS  10000u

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
    struct gtm_doc_conflicts conflicts;
    gtm_store_done_fn *done;
    void *arg;
};

static void on_pushed(void *arg, const struct gtm_store_result *result);

static int send_push(struct push *p)
{
    const struct gtm_doc_write write = {.key = p->key, .text = p->text, .expect = p->expect};
    return gtm_doc_commit(p->store, &write, on_pushed, p);
}

static void on_pushed(void *arg, const struct gtm_store_result *result)
{
    struct push *p = arg;
    struct gtm_store_result outcome = *result;
    struct gtm_store_entry entry = {.revision = GTM_STORE_ABSENT};
    bool there = gtm_store_get(p->store, p->key, &entry) == GTM_OK;
    if (result->code == GTM_ECONFLICT && there && entry.revision != p->expect &&
        read_entry(&entry).at_ms > p->at_ms) {
        outcome.code = GTM_OK; /* as if this push had come first */
    } else if (result->code == GTM_ECONFLICT && gtm_mono_ms(gtm_clock_system()) < p->until_ms &&
               !gtm_doc_is_stuck(&p->conflicts, p->store, p->key)) {
        p->expect = entry.revision;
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
                       .until_ms = gtm_mono_ms(gtm_clock_system()) + RETRY_MS,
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

void signals__load_pushed(struct signals__signal *sig, int region)
{
    struct signals__number *n = &sig->numbers[region + 1];
    struct gtm_store_entry entry;
    char key[KEY_BYTES];
    if (gtm_store_get(sig->signals->host->store,
                      key_of(sig->signals->intent, sig->conf, region, key), &entry) != GTM_OK)
        *n = (struct signals__number){
            .value = -1, .why = "nothing was pushed yet (gtmctl signal push NAME VALUE)"};
    else if (entry.revision != n->revision)
        *n = read_entry(&entry);
}

static int stop_at_first(void *arg, const struct gtm_store_entry *entry)
{
    (void)arg;
    (void)entry;
    return 1;
}

bool signals__is_pushed_by_region(const struct signals__signal *sig)
{
    char prefix[KEY_BYTES];
    snprintf(prefix, sizeof(prefix), PREFIX "%s/", sig->conf->name);
    return gtm_store_list(sig->signals->host->store, prefix, stop_at_first, NULL) != 0;
}

static bool is_recent(void *before_ms, const struct gtm_store_entry *entry)
{
    return read_entry(entry).at_ms >= *(const int64_t *)before_ms;
}

/* Any node may sweep, since each key goes only as it was seen. */
void signals__sweep_pushed(struct gtm_signals *signals)
{
    int64_t before_ms = gtm_wall_ms(signals->host->common) - KEPT_MS;
    gtm_docs_sweep(&signals->docs, &(struct gtm_docs_sweep){
                                       .prefix = PREFIX, .stays = is_recent, .ctx = &before_ms});
}
