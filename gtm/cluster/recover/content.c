/* SPDX-License-Identifier: Apache-2.0
 *
 * Gathering a copy and its chunks. See content.h.
 */
#include "gtm/cluster/recover/content_int.h"

#include "gtm/base/buf.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/config/config.h"
#include "gtm/coord/keys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct gtm_content *gtm_content_new(const struct gtm_map *in_etcd)
{
    struct gtm_content *content = gtm_calloc(1, sizeof(*content));
    if (!content)
        return NULL;
    content->in_etcd = in_etcd;
    content->chunks = gtm_map_new();
    content->of_lists = gtm_map_new();
    if (content->chunks && content->of_lists)
        return content;
    gtm_content_free(content);
    return NULL;
}

void gtm_content_free(struct gtm_content *content)
{
    if (!content)
        return;
    for (size_t i = 0; i < content->count; i++) {
        gtm_free((void *)(uintptr_t)content->entries[i].key);
        gtm_free((void *)(uintptr_t)content->entries[i].value);
    }
    gtm_free(content->entries);
    gtm_map_free(content->chunks, gtm_free);
    for (size_t i = 0; i < content->revisions_count; i++)
        gtm_manifest_free(content->revisions[i]);
    gtm_map_free(content->of_lists, NULL);
    gtm_free(content->wanted);
    gtm_free(content);
}

static int by_key(const void *key, const void *entry)
{
    return strcmp(key, ((const struct gtm_store_entry *)entry)->key);
}

struct gtm_store_entry *content__find(const struct gtm_content *content, const char *key)
{
    return content->sorted
               ? bsearch(key, content->entries, content->sorted, sizeof(*content->entries), by_key)
               : NULL;
}

int content__add(struct gtm_content *content, const char *key, char *value)
{
    char *own = value ? gtm_strdup(key) : NULL;
    int rc = own ? GTM_GROW(content->entries, content->cap, content->count + 1) : GTM_ENOMEM;
    if (rc) {
        gtm_free(own);
        gtm_free(value);
        return rc;
    }
    content->entries[content->count++] = (struct gtm_store_entry){own, value, strlen(value), 0};
    return GTM_OK;
}

/* --- pages --- */

static int take_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_content *content = arg;
    if (!gtm_key_is_kept(entry->key))
        return GTM_OK;
    if (content->count && strcmp(content->entries[content->count - 1].key, entry->key) >= 0)
        return GTM_ECORRUPT;
    content->bytes += strlen(entry->key) + entry->value_len;
    if (content->bytes > GTM_CONTENT_BYTES_MAX || content->count == GTM_CONTENT_KEYS_MAX)
        return GTM_ELIMIT;
    gtm_store_card_take(&content->card, entry);
    int rc = content__add(content, entry->key, gtm_strndup(entry->value, entry->value_len));
    content->sorted = content->count;
    return rc;
}

int gtm_content_page(struct gtm_content *content, const char *text, size_t len, size_t *ret_next,
                     struct gtm_error *err)
{
    struct gtm_store_page page;
    int rc = gtm_store_page_parse(text, len, take_entry, content, &page, err);
    /* Keys out of order are no damage where the copy has moved between two pages. */
    if (content->place && page.revision && page.revision != content->card.revision)
        return gtm_error_set(err, GTM_ECONFLICT, "it changed while it was read");
    if (rc)
        return rc;
    if (page.next && page.next <= content->place)
        return gtm_error_set(err, GTM_ECORRUPT, "its pages do not end");
    content->card.revision = page.revision;
    content->place = *ret_next = page.next;
    return GTM_OK;
}

const struct gtm_store_card *gtm_content_card(const struct gtm_content *content)
{
    return &content->card;
}

/* --- chunks --- */

static int add_revision(struct gtm_content *content, const struct gtm_store_entry *entry,
                        struct gtm_error *err)
{
    struct gtm_manifest *manifest = NULL;
    int rc = gtm_manifest_parse(entry->value, entry->value_len, &manifest, err);
    if (rc)
        return rc;
    content->revisions[content->revisions_count++] = manifest;
    return manifest->files_count ? GTM_OK : gtm_manifest_note_blobs(manifest, content->of_lists);
}

static int want_chunks(struct gtm_content *content)
{
    const struct gtm_blob_ref *blob;
    content->wanted_count = 0;
    for (size_t i = 0; i < content->revisions_count; i++) {
        struct gtm_blob_cursor at = {0};
        while ((blob = gtm_manifest_next_blob(content->revisions[i], &at))) {
            if (GTM_GROW(content->wanted, content->wanted_cap, content->wanted_count + 1))
                return GTM_ENOMEM;
            content->wanted[content->wanted_count++] = *blob;
        }
        if (i == 0)
            content->wanted_in_force = content->wanted_count;
    }
    return GTM_OK;
}

int content__read_list(const struct gtm_content *content, struct gtm_manifest *manifest)
{
    struct gtm_buf text = {0};
    if (manifest->files_count)
        return GTM_OK;
    for (size_t i = 0; i < manifest->list.blobs_count; i++) {
        const char *chunk = gtm_map_get(content->chunks, manifest->list.blobs[i].sha256);
        gtm_buf_addf(&text, "%s", chunk ? chunk : "");
    }
    int rc = text.failed                        ? GTM_ENOMEM
             : text.len != manifest->list.bytes ? GTM_ENOTFOUND
                                                : gtm_manifest_read_list(manifest, text.data, NULL);
    gtm_buf_fini(&text);
    return rc;
}

bool gtm_content_read_lists(struct gtm_content *content)
{
    bool has_read = false;
    for (size_t i = 0; i < content->revisions_count; i++)
        if (!content->revisions[i]->files_count)
            has_read |= content__read_list(content, content->revisions[i]) == GTM_OK;
    return has_read && want_chunks(content) == GTM_OK; /* otherwise they count as missing */
}

/* NULL: it is not there, or not the one that intent/cur means. */
static const struct gtm_store_entry *manifest_in_force(const struct gtm_content *content)
{
    char key[GTM_MANIFEST_KEY_BYTES], meant[GTM_SHA256_HEX_BYTES], has[GTM_SHA256_HEX_BYTES];
    const struct gtm_store_entry *cur = content__find(content, GTM_INTENT_CUR_KEY);
    int64_t rev;
    if (!cur || gtm_intent_cur_parse(cur->value, cur->value_len, &rev, meant, NULL))
        return NULL;
    const struct gtm_store_entry *manifest = content__find(content, gtm_manifest_key(rev, key));
    return manifest && gtm_sha256_hex(manifest->value, manifest->value_len, has) &&
                   strcmp(has, meant) == 0
               ? manifest
               : NULL;
}

int gtm_content_check(struct gtm_content *content, const struct gtm_store_card *card,
                      struct gtm_error *err)
{
    const struct gtm_store_entry *in_force = manifest_in_force(content);
    if (strcmp(content->card.id, card->id) != 0 || content->card.epoch != card->epoch ||
        content->card.revision < card->revision)
        return gtm_error_set(err, GTM_ECONFLICT, "it changed while it was read");
    if (!in_force)
        return gtm_error_set(err, GTM_ECORRUPT,
                             "it lacks the manifest of revision %" PRId64 " of the configuration",
                             content->card.intent);
    int rc = add_revision(content, in_force, err);
    const struct gtm_store_entry *older = in_force;
    for (unsigned n = 1; !rc && n < GTM_CONTENT_HISTORY && older > content->entries; n++) {
        older--;
        if (strncmp(older->key, GTM_INTENT_REV_PREFIX, strlen(GTM_INTENT_REV_PREFIX)) != 0)
            break;
        if (add_revision(content, older, NULL) == GTM_ENOMEM) /* else it is only left out */
            rc = GTM_ENOMEM;
    }
    return rc ? rc : want_chunks(content);
}

bool content__has_chunk(const struct gtm_content *content, const char *sha256)
{
    return gtm_map_get(content->chunks, sha256) ||
           (content->in_etcd && gtm_map_get(content->in_etcd, sha256));
}

static bool lacks(const struct gtm_content *content, const char *sha256)
{
    return gtm_map_get(content->of_lists, sha256) ? !gtm_map_get(content->chunks, sha256)
                                                  : !content__has_chunk(content, sha256);
}

const struct gtm_blob_ref *gtm_content_wants(const struct gtm_content *content, size_t *at,
                                             bool *ret_in_force)
{
    while (*at < content->wanted_count && !lacks(content, content->wanted[*at].sha256))
        ++*at;
    *ret_in_force = *at < content->wanted_in_force;
    return *at < content->wanted_count ? &content->wanted[*at] : NULL;
}

/* Takes text. */
static int put_chunk(struct gtm_content *content, const struct gtm_blob_ref *blob, char *text)
{
    content->bytes += blob->bytes;
    int rc = !text ? GTM_ENOMEM : content->bytes > GTM_CONTENT_BYTES_MAX ? GTM_ELIMIT : GTM_OK;
    rc = rc ? rc : gtm_map_put(content->chunks, blob->sha256, text, NULL);
    if (rc)
        gtm_free(text);
    return rc;
}

int gtm_content_chunk(struct gtm_content *content, const struct gtm_blob_ref *blob,
                      const char *text, size_t len)
{
    char sha256[GTM_SHA256_HEX_BYTES];
    if (!gtm_sha256_hex(text, len, sha256))
        return GTM_ENOMEM;
    if (len != blob->bytes || strcmp(sha256, blob->sha256) != 0 || !gtm_store_value_ok(text, len))
        return GTM_ECORRUPT;
    return lacks(content, sha256) ? put_chunk(content, blob, gtm_strndup(text, len)) : GTM_OK;
}

static int read_wanted(struct gtm_content *content, const char *data_dir)
{
    const struct gtm_blob_ref *blob;
    bool in_force;
    int rc = GTM_OK;
    for (size_t at = 0; !rc && (blob = gtm_content_wants(content, &at, &in_force)); at++) {
        char *text = NULL;
        if (gtm_intent_disk_read(data_dir, blob, &text, NULL) == GTM_OK) /* else others are asked */
            rc = put_chunk(content, blob, text);
    }
    return rc;
}

int gtm_content_read_disk(struct gtm_content *content, const char *data_dir)
{
    int rc = read_wanted(content, data_dir);
    return !rc && gtm_content_read_lists(content) ? read_wanted(content, data_dir) : rc;
}

const struct gtm_store_entry *gtm_content_entries(const struct gtm_content *content,
                                                  size_t *ret_count)
{
    *ret_count = content->count;
    return content->entries;
}
