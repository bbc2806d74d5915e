/* SPDX-License-Identifier: Apache-2.0
 *
 * The histories in the store. Every node reads all of them, page by page: at its start, hourly,
 * when it begins to lead, and when the leader announces a past that it got from Prometheus. The
 * leader writes only what it has read before, so that nothing is lost that only the store knew.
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

static bool leads(const struct gtm_forecasts *room)
{
    return room->host->lead.valid(room->host->lead.ctx, 0);
}

static void note_result(struct gtm_forecasts *room, int code, const struct gtm_error *err,
                        const char *doing)
{
    struct forecasts__keep *keep = &room->keep;
    if (code == GTM_OK) {
        keep->failing_ms = 0;
        return;
    }
    keep->failing_ms = keep->failing_ms ? keep->failing_ms : gtm_mono_ms(room->host->common) + 1;
    snprintf(keep->trouble, sizeof(keep->trouble), "it cannot be %s: %.120s", doing,
             err && err->text[0] ? err->text : gtm_err_text(code));
}

/* --- reading --- */

/* Returns whether the entry is of no more use: nobody has written it for as long as it lasts. */
static bool take(struct gtm_forecasts *room, const struct gtm_store_entry *entry,
                 struct policy_history *scratch)
{
    struct forecasts__series *s = gtm_map_get(room->by_key, entry->key);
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
        forecasts__merge(room, s, scratch, gtm_json_bool(doc, "alike", false),
                         gtm_json_i64(doc, "since_ms", 0));
    else if (s)
        gtm_log(GTM_LOG_WARN, "forecasts", "a stored history cannot be read; it begins anew",
                gtm_kv_str("key", entry->key));
    gtm_json_free(doc);
    return !s && good && scratch->end < forecasts__slot(room) - POLICY_HISTORY_SLOTS;
}

static void fetch_page(struct gtm_forecasts *room);

static void end_sweep(struct gtm_forecasts *room, int code, const struct gtm_error *err)
{
    struct forecasts__keep *keep = &room->keep;
    keep->sweeping = false;
    keep->due_ms = gtm_mono_ms(room->host->common) + (code == GTM_OK ? HOUR_MS : RETRY_MS);
    if (code != GTM_OK || keep->reading_fails)
        note_result(room, code, err, "read");
    keep->reading_fails = code != GTM_OK;
    for (size_t i = 0; code == GTM_OK && !keep->again && i < room->count; i++)
        room->all[i]->loaded = true;
}

static void on_page(void *arg, const struct gtm_store_fetched *page)
{
    struct gtm_forecasts *room = arg;
    struct gtm_store_change old[PAGE];
    size_t old_count = 0;
    struct policy_history *scratch = page->code == GTM_OK ? gtm_malloc(sizeof(*scratch)) : NULL;
    int rc = page->code != GTM_OK ? page->code : scratch ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; scratch && i < page->count && i < PAGE; i++) {
        const struct gtm_store_entry *entry = &page->entries[i];
        if (take(room, entry, scratch))
            old[old_count++] = (struct gtm_store_change){
                .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
        /* No key has a control character, so none lies between it and this. */
        snprintf(room->keep.from, sizeof(room->keep.from), "%s ", entry->key);
    }
    gtm_free(scratch);
    if (old_count > 0 && leads(room))
        rc = gtm_docs_write(&room->keep.docs,
                            &(struct gtm_doc_write){.key = old[0].key,
                                                    .remove = true,
                                                    .expect = old[0].expect,
                                                    .more = old + 1,
                                                    .more_count = old_count - 1},
                            NULL, NULL);
    if (rc == GTM_OK && page->more && page->count > 0)
        fetch_page(room);
    else
        end_sweep(room, rc, page->err);
}

static void fetch_page(struct gtm_forecasts *room)
{
    int rc = gtm_docs_fetch(&room->keep.docs, room->keep.from, PREFIX_END, PAGE, on_page, room);
    if (rc != GTM_OK)
        end_sweep(room, rc, NULL);
}

/* --- writing --- */

static void on_saved(void *arg, const struct gtm_store_result *result)
{
    struct gtm_forecasts *room = arg;
    note_result(room, result->code, result->err, "stored");
    if (result->code == GTM_OK)
        return;
    room->keep.save_ms = gtm_mono_ms(room->host->common) + (uint64_t)6 * RETRY_MS;
    for (size_t i = 0; i < room->count; i++) {
        if (room->all[i]->past)
            room->all[i]->past->unsaved = true;
    }
}

static char *print(const struct forecasts__past *past)
{
    struct gtm_json *doc = gtm_json_object();
    gtm_json_add_bool(doc, "alike", past->alike);
    gtm_json_add_i64(doc, "since_ms", past->since_ms);
    policy_history_write(&past->history, doc);
    char *text = gtm_json_print(doc, false);
    gtm_json_free(doc);
    return text;
}

/* Returns false when nothing was left to write, or it cannot be written. */
/* lint: late — the commit has the leader's guard. */
static bool save_page(struct gtm_forecasts *room, bool announce)
{
    struct gtm_store_change changes[PAGE + 1];
    char *texts[PAGE];
    size_t count = 0;
    if (room->host->lead.fence(room->host->lead.ctx) != room->keep.fence)
        return false;
    for (size_t i = 0; i < room->count && count < PAGE; i++) {
        struct forecasts__series *s = room->all[i];
        if (!s->loaded || s->later || !s->past || !s->past->unsaved ||
            !(texts[count] = print(s->past)))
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
                                        .lead = &room->host->lead,
                                        .more = changes + 1,
                                        .more_count = count - 1 + announce};
    int rc = gtm_docs_write(&room->keep.docs, &write, on_saved, room);
    if (rc != GTM_OK)
        on_saved(room, &(struct gtm_store_result){.code = rc});
    for (size_t i = 0; i < count; i++)
        gtm_free(texts[i]);
    return rc == GTM_OK;
}

void forecasts__keep_all(struct gtm_forecasts *room, bool announce)
{
    while (leads(room) && save_page(room, announce))
        continue;
}

void forecasts__keep_second(struct gtm_forecasts *room)
{
    struct forecasts__keep *keep = &room->keep;
    struct gtm_store_entry entry;
    uint64_t now_ms = gtm_mono_ms(room->host->common);
    int64_t fence = leads(room) ? room->host->lead.fence(room->host->lead.ctx) : 0;
    for (size_t i = 0; fence && fence != keep->fence && i < room->count; i++) {
        room->all[i]->loaded = false;
        keep->again = true;
    }
    keep->fence = fence;
    if (gtm_store_get(room->host->store, ANNOUNCE_KEY, &entry) == GTM_OK &&
        entry.revision != keep->announced) {
        keep->announced = entry.revision;
        keep->again |= !fence;
    }
    if (!fence && !keep->reading_fails)
        keep->failing_ms = 0;
    if (gtm_docs_busy(&keep->docs, NULL) || keep->sweeping)
        return;
    if ((keep->again && !keep->reading_fails) || now_ms >= keep->due_ms) {
        keep->sweeping = true;
        keep->again = false;
        for (size_t i = 0; i < room->count; i++) /* a later version's history may be gone */
            if (room->all[i]->later)
                room->all[i]->later = room->all[i]->loaded = false;
        snprintf(keep->from, sizeof(keep->from), FORECASTS_PREFIX);
        fetch_page(room);
    } else if (keep->save_ms == 0) {
        keep->save_ms = now_ms + HOUR_MS / 6;
    } else if (fence && now_ms >= keep->save_ms && !save_page(room, false) &&
               now_ms >= keep->save_ms) {
        keep->save_ms = now_ms + HOUR_MS;
    }
}
