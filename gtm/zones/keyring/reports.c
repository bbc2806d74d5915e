/* SPDX-License-Identifier: Apache-2.0
 *
 * What name servers serve. These keys have no lease: a node that is cut off may answer on, so they
 * are also the list of who must be waited for. See keyring_int.h.
 *
 *   signed/<node>         {"v":1,"sealed_by":ID,"public_only":bool}
 *   signed/<node>/<page>  {"v":1,"zones":{NAME:[step,whole,longest TTL,first
 * end,keyless,cached],…}}
 */
#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <stdio.h>
#include <string.h>

#define KEY_BYTES    96
#define KEYS         (KEYRING__PAGES + 1) /* the last is the node's own */
#define ENDS_MS      3600000 /* signatures are renewed all the time; so often that is worth a word */
#define PAUSE_MAX_MS 10000
#define COMMIT_MAX   (512u << 10)

static unsigned page_of(const char *zone)
{
    unsigned hash = 0;
    for (const unsigned char *c = (const unsigned char *)zone; *c; c++)
        hash = (hash * 131 + *c) % 65521;
    return hash % KEYRING__PAGES;
}

static struct gtm_store_entry stored(const struct gtm_keyring *k, const char *node, unsigned page,
                                     char key[KEY_BYTES])
{
    struct gtm_store_entry entry;
    if (page < KEYRING__PAGES)
        snprintf(key, KEY_BYTES, KEYRING__SIGNED_PREFIX "%.63s/%x", node, page);
    else
        snprintf(key, KEY_BYTES, KEYRING__SIGNED_PREFIX "%.63s", node);
    return gtm_store_get(k->parts.store, key, &entry) == GTM_OK ? entry
                                                                : (struct gtm_store_entry){0};
}

/* --- this node's --- */

static struct keyring__word own_word(const struct gtm_keyring *k, const struct keyring__zone *z)
{
    struct gtm_signer_serves serves = {0};
    if (!k->opts.serves(k->opts.ctx, z->name, &serves))
        return (struct keyring__word){0};
    /* The steps of other keys say nothing of the store's. */
    return (struct keyring__word){true,
                                  serves.whole && z->stored != KEYRING__FOREIGN && !z->apart,
                                  serves.step,
                                  serves.longest_ttl_s,
                                  serves.first_end_s,
                                  z->unusable || k->opts.public_only,
                                  serves.cached_s};
}

static void print_pages(struct gtm_keyring *k, bool ends, struct gtm_buf texts[KEYS])
{
    for (size_t i = 0; i < k->zones_count; i++) {
        struct keyring__zone *z = k->zones[i];
        struct keyring__word word = keyring__signs(z) ? own_word(k, z) : (struct keyring__word){0};
        if (ends || word.answers != z->told.answers || word.step != z->told.step ||
            word.whole != z->told.whole || word.longest_ttl_s != z->told.longest_ttl_s)
            z->told = word;
        if (!word.answers)
            continue;
        struct gtm_buf *text = &texts[page_of(z->name)];
        gtm_buf_adds(text, text->len ? "," : "{\"v\":1,\"zones\":{");
        gtm_json_quote(text, z->name, strlen(z->name));
        gtm_buf_addf(text, ":[%llu,%d,%u,%lld,%d,%u]", (unsigned long long)word.step, word.whole,
                     word.longest_ttl_s, (long long)z->told.first_end_s, word.keyless,
                     z->told.cached_s);
    }
    for (size_t page = 0; page < KEYRING__PAGES; page++)
        if (texts[page].len)
            gtm_buf_adds(&texts[page], "}}");
    gtm_buf_addf(&texts[KEYRING__PAGES], "{\"v\":1,\"sealed_by\":\"%s\",\"public_only\":%s}",
                 k->secret_key.id, k->opts.public_only ? "true" : "false");
}

static void on_reported(void *arg, const struct gtm_store_result *result)
{
    struct gtm_keyring *k = arg;
    k->reporting = false;
    k->report_stale = true;
    /* Also after success: a second process with this node's name would write back for good. */
    k->report_after_ms = keyring__now_ms(k) + k->zones_count / 2 +
                         gtm_backoff_ms(20, PAUSE_MAX_MS, k->reports_in_a_row++, gtm_chance());
    if ((result->code == GTM_EINVAL || result->code == GTM_ELIMIT) && k->reports_in_a_row == 1)
        gtm_log(GTM_LOG_ERROR, "keyring", "what this node serves is not reported; keys wait for it",
                gtm_kv_str("error", gtm_err_text(result->code)));
    keyring__soon(k);
}

void keyring__report(struct gtm_keyring *k)
{
    struct gtm_buf texts[KEYS] = {0};
    struct gtm_store_change changes[KEYS];
    char keys[KEYS][KEY_BYTES];
    size_t count = 0, bytes = 0;
    uint64_t now_ms = keyring__now_ms(k);
    if (!k->parts.in_cluster || k->reporting ||
        (!k->report_stale && now_ms < k->ends_told_ms + ENDS_MS))
        return;
    if (now_ms < k->report_after_ms) {
        gtm_timer_soon(k->soon, k->report_after_ms - now_ms);
        return;
    }
    k->report_stale = false;
    bool ends = now_ms >= k->ends_told_ms + ENDS_MS;
    if (ends)
        k->ends_told_ms = now_ms;
    if (keyring__is_name_server(k))
        print_pages(k, ends, texts);
    for (unsigned page = KEYS; page-- > 0 && bytes < COMMIT_MAX;) {
        const struct gtm_buf *text = &texts[page];
        struct gtm_store_entry entry = stored(k, k->opts.now->node->name, page, keys[page]);
        k->report_stale |= text->failed;
        if (text->failed ||
            strcmp(entry.value ? entry.value : "", text->len ? text->data : "") == 0)
            continue;
        changes[count++] = (struct gtm_store_change){text->len ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                                     keys[page],
                                                     text->data,
                                                     text->len,
                                                     entry.revision,
                                                     false};
        bytes += text->len;
    }
    k->reporting = count > 0;
    if (count == 0)
        k->reports_in_a_row = 0;
    int rc = count ? gtm_store_commit(k->parts.store, changes, count, on_reported, k) : GTM_OK;
    if (rc)
        on_reported(k, &(struct gtm_store_result){.code = rc});
    for (size_t page = 0; page < KEYS; page++)
        gtm_buf_fini(&texts[page]);
}

/* --- the others' --- */

static void free_server(void *arg)
{
    struct keyring__server *server = arg;
    for (size_t page = 0; page < KEYRING__PAGES; page++)
        gtm_map_free(server->pages[page].words, gtm_free);
    gtm_free(server);
}

void keyring__free_roster(struct gtm_keyring *k)
{
    gtm_map_free(k->roster, free_server);
}

/* Without memory the roster stays stale, and nothing is decided by it. */
static struct keyring__server *enter(struct gtm_keyring *k, const char *node)
{
    struct keyring__server *server = gtm_map_get(k->roster, node);
    if (server)
        return server;
    server = gtm_map_put_new(k->roster, node, sizeof(*server));
    if (server) {
        snprintf(server->name, sizeof(server->name), "%s", node);
        return server;
    }
    k->roster_stale = true;
    return NULL;
}

static int on_report(void *arg, const struct gtm_store_entry *entry)
{
    const char *node = entry->key + strlen(KEYRING__SIGNED_PREFIX);
    if (!node[0] || strchr(node, '/') || strlen(node) >= POLICY_KEYROLL_NAME_BYTES)
        return 0;
    struct keyring__server *server = enter(arg, node);
    struct gtm_json *root = gtm_json_parse(entry->value, entry->value_len, &(struct gtm_error){0});
    if (server) {
        server->reports = true;
        server->public_only = gtm_json_bool(root, "public_only", false);
        snprintf(server->secret_key, sizeof(server->secret_key), "%s",
                 gtm_json_str(root, "sealed_by", ""));
    }
    gtm_json_free(root);
    return 0;
}

static void on_node(void *arg, const struct gtm_node_entry *node)
{
    struct keyring__server *server = node->dns ? enter(arg, node->name) : NULL;
    if (server)
        server->here = true;
}

void keyring__read_roster(struct gtm_keyring *k)
{
    const char *name;
    void *value;
    if (!k->roster_stale || !k->parts.store)
        return;
    k->roster_stale = false;
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);) {
        struct keyring__server *server = value;
        server->here = server->reports = false;
    }
    if (k->parts.in_cluster) {
        k->roster_stale |=
            gtm_store_list(k->parts.store, KEYRING__SIGNED_PREFIX, on_report, k) != 0;
        gtm_nodes_each(k->parts.store, on_node, k);
    }
    struct keyring__server *own =
        keyring__is_name_server(k) ? enter(k, k->opts.now->node->name) : NULL;
    if (own)
        own->here = true;
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);) {
        struct keyring__server *server = value;
        if (!server->here && !server->reports)
            free_server(gtm_map_remove(k->roster, server->name));
    }
}

/* What cannot be read says nothing, and so holds steps back. */
static struct gtm_map *parse_page(const struct gtm_store_entry *entry)
{
    struct gtm_map *words = gtm_map_new();
    struct gtm_json *root = gtm_json_parse(entry->value, entry->value_len, &(struct gtm_error){0});
    const struct gtm_json *zone = gtm_json_first(gtm_json_get(root, "zones"));
    for (; words && zone && gtm_json_key(zone); zone = gtm_json_next(zone)) {
        int64_t n[6] = {0};
        const struct gtm_json *item = gtm_json_first(zone);
        for (size_t i = 0; i < 6 && item; i++, item = gtm_json_next(item))
            n[i] = gtm_json_as_i64(item, 0) > 0 ? gtm_json_as_i64(item, 0) : 0;
        struct keyring__word word = {true,
                                     n[1] != 0,
                                     (uint64_t)n[0],
                                     n[2] < UINT32_MAX ? (uint32_t)n[2] : UINT32_MAX,
                                     n[3] < INT64_MAX / 1000 ? n[3] : 0,
                                     n[4] != 0,
                                     n[5] < UINT32_MAX ? (uint32_t)n[5] : UINT32_MAX};
        void *copy = gtm_memdup(&word, sizeof(word));
        if (copy && gtm_map_put(words, gtm_json_key(zone), copy, NULL) != GTM_OK)
            gtm_free(copy);
    }
    gtm_json_free(root);
    return words;
}

struct keyring__word keyring__word_of(struct gtm_keyring *k, struct keyring__server *server,
                                      const struct keyring__zone *z)
{
    char key[KEY_BYTES];
    if (strcmp(server->name, k->opts.now->node->name) == 0)
        return own_word(k, z);
    struct keyring__page *page = &server->pages[page_of(z->name)];
    struct gtm_store_entry entry = stored(k, server->name, page_of(z->name), key);
    if (entry.revision != page->revision || !page->words) {
        gtm_map_free(page->words, gtm_free);
        page->words = entry.value ? parse_page(&entry) : NULL;
        page->revision = entry.revision;
    }
    const struct keyring__word *word = page->words ? gtm_map_get(page->words, z->name) : NULL;
    return word ? *word : (struct keyring__word){0};
}

/* --- forgetting --- */

int keyring__forget(struct gtm_keyring *k, const char *node, const struct gtm_audit_entry *entry,
                    gtm_store_done_fn *done, void *arg)
{
    struct gtm_store_change changes[KEYS + 2];
    char keys[KEYS + 2][KEY_BYTES];
    for (unsigned page = 0; page < KEYS; page++)
        changes[page] =
            (struct gtm_store_change){.kind = GTM_STORE_DELETE,
                                      .key = keys[page],
                                      .expect = stored(k, node, page, keys[page]).revision};
    snprintf(keys[KEYS], KEY_BYTES, GTM_NODE_KEY_PREFIX "%.63s", node);
    changes[KEYS] = (struct gtm_store_change){
        .kind = GTM_STORE_CHECK, .key = keys[KEYS], .expect = GTM_STORE_ABSENT};
    changes[KEYS + 1] = gtm_roster_forget(k->parts.store, node, keys[KEYS + 1]);
    return gtm_audit_commit(k->parts.store, entry, changes, KEYS + 2, done, arg);
}
