/* SPDX-License-Identifier: Apache-2.0
 *
 * See losses.h.
 */
#include "gtm/cluster/losses.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/config/config.h"
#include "gtm/model/audit.h"

#include <stdio.h>
#include <string.h>

#define ORDERS  "override/"
#define HOSTS   "host/"
#define PEOPLE  "person/"
#define FLEETS  "capacity/word/"
#define RECORDS "records/"

const char *const gtm_losses_prefixes[] = {FLEETS, GTM_AUDIT_HEAD, HOSTS,   "intent/",
                                           ORDERS, PEOPLE,         RECORDS, NULL};

struct losses__pair {
    char *key, *here, *there;
    size_t here_len, there_len;
};

/* --- memory --- */

static char *copy(const char *text, size_t len, bool *failed)
{
    char *new = text ? gtm_strndup(text, len) : NULL;
    *failed = *failed || (text && !new);
    return new;
}

struct gtm_losses *gtm_losses_new(const struct gtm_store_pair *pairs, size_t count)
{
    struct gtm_losses *l = gtm_calloc(1, sizeof(*l));
    bool failed = false;
    if (!l)
        return NULL;
    l->pairs = gtm_calloc(count + 1, sizeof(*l->pairs));
    for (size_t i = 0; l->pairs && i < count; i++)
        l->pairs[l->pairs_count++] =
            (struct losses__pair){.key = copy(pairs[i].key, strlen(pairs[i].key), &failed),
                                  .here = copy(pairs[i].here, pairs[i].here_len, &failed),
                                  .there = copy(pairs[i].there, pairs[i].there_len, &failed),
                                  .here_len = pairs[i].here_len,
                                  .there_len = pairs[i].there_len};
    if (l->pairs && !failed)
        return l;
    gtm_losses_free(l);
    return NULL;
}

void gtm_losses_free(struct gtm_losses *l)
{
    if (!l)
        return;
    for (size_t i = 0; l->pairs && i < l->pairs_count; i++) {
        gtm_free(l->pairs[i].key);
        gtm_free(l->pairs[i].here);
        gtm_free(l->pairs[i].there);
    }
    for (size_t i = 0; i < l->texts_count; i++)
        gtm_free(l->texts[i]);
    gtm_free(l->pairs);
    gtm_free(l->texts);
    gtm_free(l->items);
    gtm_free(l->keep);
    gtm_free(l);
}

/* A new one to fill in; NULL: there are too many, or there is no memory. */
static struct gtm_loss *add(struct gtm_losses *l, const char *kind)
{
    if (l->count >= GTM_LOSSES_MAX) {
        l->more++;
        return NULL;
    }
    int rc = GTM_GROW(l->items, l->cap, l->count + 1);
    if (rc) {
        l->code = rc;
        return NULL;
    }
    struct gtm_loss *loss = &l->items[l->count++];
    *loss = (struct gtm_loss){.kind = kind};
    return loss;
}

/* text NULL: deletes. Borrows both. */
/* lint: late — written by an adoption, which raises the store's epoch. */
static int keep(struct gtm_losses *l, const char *key, const char *text, size_t len)
{
    int rc = GTM_GROW(l->keep, l->keep_cap, l->keep_count + 1);
    if (rc)
        return rc;
    l->keep[l->keep_count++] =
        (struct gtm_store_change){.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                  .key = key,
                                  .value = text,
                                  .value_len = len,
                                  .expect = GTM_STORE_ANY};
    return GTM_OK;
}

/* Takes text, also on failure. */
static int own(struct gtm_losses *l, char *text)
{
    int rc = text ? GTM_GROW(l->texts, l->texts_cap, l->texts_count + 1) : GTM_ENOMEM;
    if (rc)
        gtm_free(text);
    else
        l->texts[l->texts_count++] = text;
    return rc;
}

static bool same(const struct losses__pair *p)
{
    return p->here && p->there && p->here_len == p->there_len &&
           memcmp(p->here, p->there, p->here_len) == 0;
}

/* --- orders --- */

/* One whose time is over is none. */
static bool order_of(const char *text, size_t len, int64_t now_ms, struct gtm_order *ret)
{
    return text && gtm_order_parse(text, len, ret) == GTM_OK &&
           (!ret->until_ms || ret->until_ms > now_ms);
}

static void look_at_order(struct gtm_losses *l, const struct losses__pair *p, int64_t now_ms)
{
    struct gtm_order here, there;
    char word[GTM_ORDER_WORD_BYTES];
    const char *key = p->key + strlen(ORDERS);
    bool is_here = order_of(p->here, p->here_len, now_ms, &here);
    bool is_there = order_of(p->there, p->there_len, now_ms, &there);
    if (same(p) || (!is_here && !is_there) || strlen(key) >= GTM_ORDER_KEY_BYTES)
        return;
    struct gtm_loss *loss = add(l, "order");
    if (!loss)
        return;
    const struct gtm_order *told = is_here ? &here : &there; /* else: who gave what comes back */
    snprintf(loss->subject, sizeof(loss->subject), "%s", key);
    snprintf(loss->was, sizeof(loss->was), "%s", is_here ? gtm_order_word(&here, word) : "auto");
    snprintf(loss->now, sizeof(loss->now), "%s", is_there ? gtm_order_word(&there, word) : "auto");
    snprintf(loss->owner, sizeof(loss->owner), "%s", told->owner);
    snprintf(loss->reason, sizeof(loss->reason), "%s", told->reason);
    loss->time_ms = told->since_ms;
    loss->here = is_here ? p->here : NULL;
    loss->there = is_there ? p->there : NULL;
    loss->can_keep = keep(l, p->key, loss->here, is_here ? p->here_len : 0) == GTM_OK;
}

/* --- the intent --- */

struct intent {
    int64_t here, there; /* revisions in force; 0 = none */
    struct gtm_manifest *current;
    const struct losses__pair *cur, *manifest; /* intent/cur, and of the revision in force here */
    bool grown;                                /* etcd's is one that this node knows, and older */
    struct gtm_map *chunks;                    /* that etcd has, for its manifests name them */
};

static int64_t rev_of(const char *text, size_t len)
{
    char sha256[GTM_SHA256_HEX_BYTES];
    int64_t rev = 0;
    return text && gtm_intent_cur_parse(text, len, &rev, sha256, NULL) == GTM_OK ? rev : 0;
}

static const struct losses__pair *find(const struct gtm_losses *l, const char *key)
{
    for (size_t i = 0; i < l->pairs_count; i++)
        if (strcmp(l->pairs[i].key, key) == 0)
            return &l->pairs[i];
    return NULL;
}

static const struct losses__pair *manifest_of(const struct gtm_losses *l, int64_t rev)
{
    char key[GTM_MANIFEST_KEY_BYTES];
    return find(l, gtm_manifest_key(rev, key));
}

/* A list is read only if data_dir is given and has it. Otherwise more chunks are written back. */
static int note_chunks(struct gtm_map *chunks, const struct losses__pair *p, const char *data_dir)
{
    struct gtm_manifest *manifest = NULL;
    if (!p->there || gtm_manifest_parse(p->there, p->there_len, &manifest, NULL))
        return GTM_OK; /* what it names is not known to be there */
    if (data_dir)
        (void)!gtm_intent_disk_list(data_dir, manifest, NULL);
    int rc = gtm_manifest_note_blobs(manifest, chunks);
    gtm_manifest_free(manifest);
    return rc;
}

static int keep_chunk(struct gtm_losses *l, const struct gtm_blob_ref *blob, const char *data_dir)
{
    char *text = NULL, *key = NULL;
    if (l->keep_bytes + blob->bytes > GTM_LOSSES_KEEP_MAX)
        return GTM_ELIMIT;
    int rc = gtm_intent_disk_read(data_dir, blob, &text, NULL);
    if (rc == GTM_OK)
        rc = own(l, text);
    if (rc == GTM_OK)
        rc = own(l, key = gtm_asprintf(GTM_BLOB_PREFIX "%s", blob->sha256));
    if (rc == GTM_OK)
        rc = keep(l, key, text, blob->bytes);
    l->keep_bytes += blob->bytes;
    return rc;
}

/* The revision in force, whole, or nothing of it: chunks first. */
static bool keep_intent(struct gtm_losses *l, const struct intent *intent, const char *data_dir)
{
    size_t before = l->keep_count;
    int rc = data_dir && intent->current && intent->grown ? GTM_OK : GTM_ENOTFOUND;
    const struct gtm_blob_ref *blob;
    struct gtm_blob_cursor at = {0};
    if (rc == GTM_OK)
        rc = gtm_intent_disk_list(data_dir, intent->current, NULL);
    while (rc == GTM_OK && (blob = gtm_manifest_next_blob(intent->current, &at)))
        if (!gtm_map_get(intent->chunks, blob->sha256)) {
            rc = keep_chunk(l, blob, data_dir);
            if (rc == GTM_OK)
                rc = gtm_map_put(intent->chunks, blob->sha256, l, NULL);
        }
    if (rc == GTM_OK)
        rc = keep(l, intent->manifest->key, intent->manifest->here, intent->manifest->here_len);
    if (rc == GTM_OK)
        rc = keep(l, intent->cur->key, intent->cur->here, intent->cur->here_len);
    if (rc != GTM_OK)
        l->keep_count = before;
    return rc == GTM_OK;
}

static void look_at_revision(struct gtm_losses *l, const struct intent *intent,
                             const struct losses__pair *p, const char *data_dir)
{
    struct gtm_manifest *manifest = NULL;
    if (!p->here || same(p) || gtm_manifest_parse(p->here, p->here_len, &manifest, NULL))
        return;
    struct gtm_loss *loss = add(l, "intent");
    if (loss) {
        bool current = manifest->rev == intent->here;
        snprintf(loss->subject, sizeof(loss->subject), "intent/%lld", (long long)manifest->rev);
        snprintf(loss->was, sizeof(loss->was), "%s", current ? "active" : "in the history");
        if (!current || !intent->there)
            snprintf(loss->now, sizeof(loss->now), "%s", p->there ? "another" : "none");
        else
            snprintf(loss->now, sizeof(loss->now), "%lld is active", (long long)intent->there);
        snprintf(loss->owner, sizeof(loss->owner), "%s", manifest->who ? manifest->who : "");
        snprintf(loss->reason, sizeof(loss->reason), "%s", manifest->why ? manifest->why : "");
        loss->time_ms = manifest->time_ms;
        loss->can_keep = current && keep_intent(l, intent, data_dir);
    }
    gtm_manifest_free(manifest);
}

static bool is_manifest(const struct losses__pair *p)
{
    return strncmp(p->key, GTM_INTENT_REV_PREFIX, strlen(GTM_INTENT_REV_PREFIX)) == 0;
}

static void look_at_intent(struct gtm_losses *l, const char *data_dir)
{
    struct intent intent = {.cur = find(l, GTM_INTENT_CUR_KEY), .chunks = gtm_map_new()};
    if (!intent.cur || same(intent.cur) || !intent.chunks) {
        l->code = intent.chunks ? l->code : GTM_ENOMEM;
        gtm_map_free(intent.chunks, NULL);
        return;
    }
    intent.here = rev_of(intent.cur->here, intent.cur->here_len);
    intent.there = rev_of(intent.cur->there, intent.cur->there_len);
    intent.manifest = manifest_of(l, intent.here);
    const struct losses__pair *theirs = manifest_of(l, intent.there);
    intent.grown = !intent.cur->there ||
                   (intent.there > 0 && intent.there < intent.here && theirs && same(theirs));
    if (intent.manifest && intent.manifest->here &&
        gtm_manifest_parse(intent.manifest->here, intent.manifest->here_len, &intent.current, NULL))
        intent.current = NULL;
    for (size_t i = 0; i < l->pairs_count && !l->code; i++)
        if (is_manifest(&l->pairs[i]))
            l->code =
                note_chunks(intent.chunks, &l->pairs[i], &l->pairs[i] == theirs ? data_dir : NULL);
    for (size_t i = 0; i < l->pairs_count && !l->code; i++)
        if (is_manifest(&l->pairs[i]))
            look_at_revision(l, &intent, &l->pairs[i], data_dir);
    gtm_manifest_free(intent.current);
    gtm_map_free(intent.chunks, NULL);
}

/* --- all --- */

static void look_at_audit(struct gtm_losses *l)
{
    const struct losses__pair *p = find(l, GTM_AUDIT_HEAD);
    struct gtm_audit_head here = {0}, there = {0};
    if (!p || !p->here || same(p) || gtm_audit_head_parse(p->here, p->here_len, &here, NULL) ||
        (p->there && gtm_audit_head_parse(p->there, p->there_len, &there, NULL)) ||
        here.seq < there.seq)
        return; /* what was lost of a chain that has grown since cannot be told from here */
    struct gtm_loss *loss = add(l, "audit");
    if (!loss)
        return;
    snprintf(loss->subject, sizeof(loss->subject), "audit");
    snprintf(loss->was, sizeof(loss->was), "up to entry %lld", (long long)here.seq);
    snprintf(loss->now, sizeof(loss->now), "up to entry %lld", (long long)there.seq);
}

/* Written records, by the head of each zone, and what operators told fleets. Neither can be kept.
 */
static void look_at_other(struct gtm_losses *l, const struct losses__pair *p)
{
    const char *last = strrchr(p->key, '/');
    bool fleet = strncmp(p->key, FLEETS, strlen(FLEETS)) == 0;
    bool zone =
        strncmp(p->key, RECORDS, strlen(RECORDS)) == 0 && last && strcmp(last, "/head") == 0;
    struct gtm_loss *loss =
        (fleet || zone) && !same(p) ? add(l, fleet ? "fleet" : "records") : NULL;
    if (!loss)
        return;
    if (fleet)
        snprintf(loss->subject, sizeof(loss->subject), "fleet/%s", p->key + strlen(FLEETS));
    else
        snprintf(loss->subject, sizeof(loss->subject), "%.*s", (int)(last - p->key), p->key);
    snprintf(loss->was, sizeof(loss->was), "%s",
             !p->here ? "none"
             : fleet  ? "the latest commands"
                      : "the latest records");
    snprintf(loss->now, sizeof(loss->now), "%s", p->there ? "those of the backup" : "none");
}

/* Returns how the record has ended somebody's access, or NULL if it has not. */
static const char *end_of_access(const char *record)
{
    if (record && strstr(record, "\"revoked_ms\""))
        return "revoked";
    return record && strstr(record, "\"removed_ms\"") ? "removed" : NULL;
}

/* This node may have missed a revocation that the backup has. */
static void look_at_access(struct gtm_losses *l, const struct losses__pair *p)
{
    bool concerns =
        strncmp(p->key, HOSTS, strlen(HOSTS)) == 0 || strncmp(p->key, PEOPLE, strlen(PEOPLE)) == 0;
    struct gtm_loss *loss = concerns && p->here && !same(p) ? add(l, "access") : NULL;
    if (!loss)
        return;
    snprintf(loss->subject, sizeof(loss->subject), "%s", p->key);
    const char *end = end_of_access(p->here);
    snprintf(loss->was, sizeof(loss->was), "%s", end ? end : "the latest record");
    snprintf(loss->now, sizeof(loss->now), "%s", p->there ? "that of the backup" : "none");
    if (end_of_access(p->there) && !end)
        return;
    l->code = keep(l, p->key, p->here, p->here_len);
    loss->can_keep = l->code == GTM_OK;
    l->access_count += loss->can_keep;
}

void gtm_losses_work(struct gtm_losses *l, const char *data_dir, int64_t now_ms)
{
    for (size_t i = 0; i < l->pairs_count && !l->code; i++)
        if (strncmp(l->pairs[i].key, ORDERS, strlen(ORDERS)) == 0)
            look_at_order(l, &l->pairs[i], now_ms);
    if (!l->code)
        look_at_intent(l, data_dir);
    if (!l->code)
        look_at_audit(l);
    for (size_t i = 0; i < l->pairs_count && !l->code; i++) {
        look_at_other(l, &l->pairs[i]);
        look_at_access(l, &l->pairs[i]);
    }
}
