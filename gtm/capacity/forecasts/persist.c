/* SPDX-License-Identifier: Apache-2.0
 *
 * The histories in etcd. Every node reads all of them, page by page: at its start, hourly, when it
 * begins to lead, and when the leader announces a backfill. The leader writes only what it has read
 * before, so that nothing is lost that only etcd had.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/forecasts/forecasts_int.h"

#include <stdio.h>
#include <string.h>

#define PREFIX_END   "ahead0"
#define ANNOUNCE_KEY "forecasts/filled"
#define PAGE         8 /* 200 kB */
#define HOUR_MS      3600000u
#define RETRY_MS     10000u
#define BYTES_MAX    32768

static bool is_leader(const struct gtm_forecasts *forecasts)
{
    return forecasts->host->lead.valid(forecasts->host->lead.ctx, 0);
}

static void note_result(struct gtm_forecasts *forecasts, int code, const struct gtm_error *err,
                        const char *doing)
{
    struct forecasts__persist *persist = &forecasts->persist;
    if (code == GTM_OK) {
        persist->failing_ms = 0;
        return;
    }
    persist->failing_ms =
        persist->failing_ms ? persist->failing_ms : gtm_mono_ms(forecasts->host->common) + 1;
    snprintf(persist->error, sizeof(persist->error), "it cannot be %s: %.120s", doing,
             err && err->text[0] ? err->text : gtm_err_text(code));
}

/* --- reading --- */

/* Merges a stored history. Returns true if it can be deleted: it has no series, and all its slots
 * have expired. */
static bool load_entry(struct gtm_forecasts *forecasts, const struct gtm_store_entry *entry,
                       struct policy_history *scratch)
{
    struct forecasts__series *s = gtm_map_get(forecasts->by_key, entry->key);
    /* No node's copy has these keys, so the store cannot refuse a write over a later one. */
    bool later = gtm_doc_is_later(entry->value, entry->value_len);
    if (s)
        s->later = later;
    if (later)
        return false;
    struct gtm_json *doc =
        entry->value_len <= BYTES_MAX ? gtm_json_parse(entry->value, entry->value_len, NULL) : NULL;
    bool good = policy_history_read(doc, scratch);
    if (s && good)
        forecasts__merge(forecasts, s, scratch, gtm_json_bool(doc, "alike", false),
                         gtm_json_i64(doc, "since_ms", 0));
    else if (s)
        gtm_log(GTM_LOG_WARN, "forecasts", "a stored history cannot be read; a new one is started",
                gtm_kv_str("key", entry->key));
    gtm_json_free(doc);
    return !s && good && scratch->end < forecasts__slot_now(forecasts) - POLICY_HISTORY_SLOTS;
}

static void fetch_page(struct gtm_forecasts *forecasts);

static void end_reading(struct gtm_forecasts *forecasts, int code, const struct gtm_error *err)
{
    struct forecasts__persist *persist = &forecasts->persist;
    persist->reading = false;
    persist->due_ms = gtm_mono_ms(forecasts->host->common) + (code == GTM_OK ? HOUR_MS : RETRY_MS);
    if (code != GTM_OK || persist->reading_fails)
        note_result(forecasts, code, err, "read");
    persist->reading_fails = code != GTM_OK;
    for (size_t i = 0; code == GTM_OK && !persist->reread && i < forecasts->count; i++)
        forecasts->all[i]->loaded = true;
}

static void on_page(void *arg, const struct gtm_store_fetched *page)
{
    struct gtm_forecasts *forecasts = arg;
    struct gtm_store_change old[PAGE];
    size_t old_count = 0;
    struct policy_history *scratch = page->code == GTM_OK ? gtm_malloc(sizeof(*scratch)) : NULL;
    int rc = page->code != GTM_OK ? page->code : scratch ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; scratch && i < page->count && i < PAGE; i++) {
        const struct gtm_store_entry *entry = &page->entries[i];
        if (load_entry(forecasts, entry, scratch))
            old[old_count++] = (struct gtm_store_change){
                .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
        /* No key has a control character, so none lies between it and this. */
        snprintf(forecasts->persist.from, sizeof(forecasts->persist.from), "%s ", entry->key);
    }
    gtm_free(scratch);
    if (old_count > 0 && is_leader(forecasts))
        rc = gtm_docs_write(&forecasts->persist.docs,
                            &(struct gtm_doc_write){.key = old[0].key,
                                                    .remove = true,
                                                    .expect = old[0].expect,
                                                    .more = old + 1,
                                                    .more_count = old_count - 1},
                            NULL, NULL);
    if (rc == GTM_OK && page->more && page->count > 0)
        fetch_page(forecasts);
    else
        end_reading(forecasts, rc, page->err);
}

static void fetch_page(struct gtm_forecasts *forecasts)
{
    int rc = gtm_docs_fetch(&forecasts->persist.docs, forecasts->persist.from, PREFIX_END, PAGE,
                            on_page, forecasts);
    if (rc != GTM_OK)
        end_reading(forecasts, rc, NULL);
}

/* --- writing --- */

static void on_saved(void *arg, const struct gtm_store_result *result)
{
    struct gtm_forecasts *forecasts = arg;
    note_result(forecasts, result->code, result->err, "stored");
    if (result->code == GTM_OK)
        return;
    forecasts->persist.save_ms = gtm_mono_ms(forecasts->host->common) + (uint64_t)6 * RETRY_MS;
    for (size_t i = 0; i < forecasts->count; i++) {
        if (forecasts->all[i]->past)
            forecasts->all[i]->past->unsaved = true;
    }
}

static char *print_history(const struct forecasts__past *past)
{
    struct gtm_json *doc = gtm_json_object();
    gtm_json_add_bool(doc, "alike", past->in_replicas);
    gtm_json_add_i64(doc, "since_ms", past->since_ms);
    policy_history_write(&past->history, doc);
    return gtm_json_take(doc);
}

/* Returns false when nothing was left to write, or it cannot be written. */
/* lint: late — the commit has the leader's guard. */
static bool save_page(struct gtm_forecasts *forecasts, bool announce)
{
    struct gtm_store_change changes[PAGE + 1];
    char *texts[PAGE];
    size_t count = 0;
    if (forecasts->host->lead.fence(forecasts->host->lead.ctx) != forecasts->persist.fence)
        return false;
    for (size_t i = 0; i < forecasts->count && count < PAGE; i++) {
        struct forecasts__series *s = forecasts->all[i];
        if (!s->loaded || s->later || !s->past || !s->past->unsaved ||
            !(texts[count] = print_history(s->past)))
            continue;
        s->past->unsaved = false;
        changes[count] = (struct gtm_store_change){
            GTM_STORE_PUT, s->key, texts[count], strlen(texts[count]), GTM_STORE_ANY, false};
        count++;
    }
    if (count == 0)
        return false;
    changes[count] =
        (struct gtm_store_change){GTM_STORE_PUT, ANNOUNCE_KEY, "{}", 2, GTM_STORE_ANY, false};
    const struct gtm_doc_write write = {.key = changes[0].key,
                                        .text = texts[0],
                                        .expect = GTM_STORE_ANY,
                                        .lead = &forecasts->host->lead,
                                        .more = changes + 1,
                                        .more_count = count - 1 + announce};
    int rc = gtm_docs_write(&forecasts->persist.docs, &write, on_saved, forecasts);
    if (rc != GTM_OK)
        on_saved(forecasts, &(struct gtm_store_result){.code = rc});
    for (size_t i = 0; i < count; i++)
        gtm_free(texts[i]);
    return rc == GTM_OK;
}

void forecasts__save_all(struct gtm_forecasts *forecasts, bool announce)
{
    while (is_leader(forecasts) && save_page(forecasts, announce))
        continue;
}

void forecasts__persist_tick(struct gtm_forecasts *forecasts)
{
    struct forecasts__persist *persist = &forecasts->persist;
    struct gtm_store_entry entry;
    uint64_t now_ms = gtm_mono_ms(forecasts->host->common);
    int64_t fence =
        is_leader(forecasts) ? forecasts->host->lead.fence(forecasts->host->lead.ctx) : 0;
    for (size_t i = 0; fence && fence != persist->fence && i < forecasts->count; i++) {
        forecasts->all[i]->loaded = false;
        persist->reread = true;
    }
    persist->fence = fence;
    if (gtm_store_get(forecasts->host->store, ANNOUNCE_KEY, &entry) == GTM_OK &&
        entry.revision != persist->announced) {
        persist->announced = entry.revision;
        persist->reread |= !fence;
    }
    if (!fence && !persist->reading_fails)
        persist->failing_ms = 0;
    if (gtm_docs_busy(&persist->docs, NULL) || persist->reading)
        return;
    if ((persist->reread && !persist->reading_fails) || now_ms >= persist->due_ms) {
        persist->reading = true;
        persist->reread = false;
        for (size_t i = 0; i < forecasts->count; i++) /* a later version's history may be gone */
            if (forecasts->all[i]->later)
                forecasts->all[i]->later = forecasts->all[i]->loaded = false;
        snprintf(persist->from, sizeof(persist->from), FORECASTS_PREFIX);
        fetch_page(forecasts);
    } else if (persist->save_ms == 0) {
        persist->save_ms = now_ms + HOUR_MS / 6;
    } else if (fence && now_ms >= persist->save_ms && !save_page(forecasts, false) &&
               now_ms >= persist->save_ms) {
        persist->save_ms = now_ms + HOUR_MS;
    }
}
