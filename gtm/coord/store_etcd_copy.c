/* SPDX-License-Identifier: Apache-2.0
 *
 * The copy as others get it, the look at an etcd, and what a recovery has left behind. See copy.h;
 * the writing is store_etcd_restore.c's.
 */
#include "gtm/coord/copy.h"

#include "gtm/base/mem.h"
#include "gtm/coord/snapshot.h"
#include "gtm/coord/store_etcd_job.h"
#include "gtm/model/revision/manifest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NEXT_KEY "!next" /* no key of a copy */
/* The last value of a page may be six times as long when it is quoted. */
#define PAGE_BYTES (GTM_STORE_PAGE_BYTES_MAX / 2)
#define CHUNKS_MAX 1000000u

int64_t etcd__heard_ms(const struct etcd__store *store)
{
    uint64_t age_ms = etcd__feeds_age_ms(store);
    if (store->link != GTM_STORE_FRESH || store->doubt.since_ms || age_ms == UINT64_MAX)
        return store->known.heard_ms;
    return gtm_wall_ms(store->clock) - (int64_t)age_ms;
}

/* By the copy's own keys: `known` is the next store's a moment before its listing has come. */
void gtm_store_etcd_card(const struct gtm_store *base, struct gtm_store_card *ret)
{
    const struct etcd__store *store = etcd__cof(base);
    struct gtm_store_entry entry;
    *ret =
        (struct gtm_store_card){.cluster_id = store->known.cluster_id,
                                .revision = store->mirror.revision,
                                .follows = store->link == GTM_STORE_FRESH && !store->doubt.since_ms,
                                .refuses = store->link == GTM_STORE_REFUSED,
                                .was_ahead = store->known.refused,
                                .changed_ms = store->known.changed_ms,
                                .heard_ms = etcd__heard_ms(store)};
    for (size_t i = 0; i < GTM_STORE_CARD_KEYS; i++)
        if (coord__mirror_get(&store->mirror, gtm_store_card_keys[i], &entry) == GTM_OK)
            gtm_store_card_take(ret, &entry);
}

/* --- pages --- */

char *gtm_store_etcd_page(const struct gtm_store *base, size_t from,
                          bool (*wanted)(const char *key), size_t *ret_len)
{
    const struct coord__mirror *mirror = &etcd__cof(base)->mirror;
    struct gtm_buf body = {0};
    size_t keys = 0, at = from;
    char next[24];
    for (; at < mirror->count && body.len < PAGE_BYTES; at++) {
        struct gtm_store_entry e = coord__item_entry(mirror->items[at]);
        if (!wanted(e.key))
            continue;
        coord__snapshot_add(&body,
                            &(struct coord__record){e.key, e.value, e.value_len, e.revision});
        keys++;
    }
    if (at < mirror->count) {
        int n = snprintf(next, sizeof(next), "%zu", at);
        coord__snapshot_add(&body, &(struct coord__record){NEXT_KEY, next, (size_t)n, 1});
        keys++;
    }
    return coord__snapshot_finish(&body, mirror->revision, keys, ret_len);
}

struct reading {
    gtm_store_visit_fn *visit;
    void *arg;
    struct gtm_store_page *page;
};

static int read_record(void *ctx, const struct coord__record *record)
{
    const struct reading *r = ctx;
    char *end;
    if (r->page->next)
        return GTM_ECORRUPT;
    if (strcmp(record->key, NEXT_KEY) != 0)
        return r->visit(r->arg, &(struct gtm_store_entry){record->key, record->value,
                                                          record->value_len, record->revision});
    unsigned long long next = strtoull(record->value, &end, 10);
    if (*end || next == 0 || next > COORD__MIRROR_KEYS_MAX)
        return GTM_ECORRUPT;
    r->page->next = (size_t)next;
    return GTM_OK;
}

int gtm_store_page_parse(const char *text, size_t len, gtm_store_visit_fn *visit, void *arg,
                         struct gtm_store_page *ret, struct gtm_error *err)
{
    *ret = (struct gtm_store_page){0};
    return coord__snapshot_parse(text, len, read_record, &(struct reading){visit, arg, ret},
                                 &ret->revision, err);
}

/* --- the look --- */

/* Also when the store is closed in the middle. */
static void on_looked(void *arg, const struct gtm_store_result *result)
{
    struct etcd__snapshot *job = arg;
    struct gtm_map *chunks = result->code ? NULL : job->chunks;
    if (chunks)
        job->chunks = NULL;
    job->looked(job->compared_arg, result->err, &job->card, chunks);
}

static void on_chunks(void *arg, const struct etcdc_kv *kvs, size_t count, bool restart)
{
    struct etcd__snapshot *job = arg;
    const char *sha256;
    char key[GTM_STORE_KEY_MAX + 1];
    for (size_t it = 0; restart && gtm_map_next(job->chunks, &it, &sha256, NULL);)
        gtm_map_remove(job->chunks, sha256);
    for (size_t i = 0; i < count && gtm_map_count(job->chunks) < CHUNKS_MAX; i++)
        if (etcd__rel_key(kvs[i].key, key) &&
            gtm_map_put(job->chunks, key + strlen(GTM_BLOB_PREFIX), job->chunks, NULL) != GTM_OK)
            gtm_error_nomem(&job->err);
}

/* "You may not ask that" is an answer. */
static void on_member(void *arg, const struct etcdc_status *status)
{
    struct etcd__snapshot *job = arg;
    bool denied = status->code == ETCDC_E_AUTH || status->code == ETCDC_E_DENIED;
    job->away += status->code == ETCDC_OK ? !status->leader : !denied;
    if (--job->asking > 0)
        return;
    job->card.alone = 2 * job->away > job->members;
    etcd__job_end(job);
}

static void ask_members(struct etcd__snapshot *job)
{
    struct etcdc_endpoint_info first;
    job->members = etcdc_endpoints(job->store->client, &first, 1);
    for (size_t i = 0; i < job->members; i++)
        job->asking += etcdc_status(job->store->client, i, on_member, job) == ETCDC_OK;
    if (!job->asking)
        etcd__job_fail(job, ETCDC_E_NOMEM, "");
}

static void on_chunks_listed(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    if (answer->code != ETCDC_OK)
        etcd__job_fail(job, answer->code, answer->text);
    else if (answer->header.cluster_id != job->card.cluster_id)
        etcd__job_fail(job, ETCDC_E_CLUSTER_CHANGED, "");
    else
        ask_members(job);
}

static void on_card(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    char key[COORD__KEY_BYTES];
    uint8_t end[COORD__KEY_BYTES];
    int rc = answer->code;
    if (rc == ETCDC_OK && answer->parts_count != GTM_STORE_CARD_KEYS)
        rc = ETCDC_E_PROTOCOL;
    job->card.cluster_id = answer->header.cluster_id;
    job->card.revision = answer->header.revision;
    for (size_t i = 0; rc == ETCDC_OK && i < GTM_STORE_CARD_KEYS; i++) {
        const struct etcdc_kv *kv = answer->parts[i].kvs;
        if (answer->parts[i].kvs_count)
            gtm_store_card_take(&job->card,
                                &(struct gtm_store_entry){gtm_store_card_keys[i],
                                                          kv->value.n ? kv->value.p : "",
                                                          kv->value.n, kv->mod_revision});
    }
    struct etcdc_buf prefix = etcd__key(GTM_BLOB_PREFIX, key);
    if (rc == ETCDC_OK)
        rc = etcdc_list(job->store->client, prefix, etcdc_prefix_end(prefix, end), ETCDC_KEYS_ONLY,
                        on_chunks, on_chunks_listed, job);
    if (rc != ETCDC_OK)
        etcd__job_fail(job, rc, answer->text);
}

int gtm_store_etcd_look(struct gtm_store *base, gtm_store_look_fn *done, void *arg)
{
    struct etcd__store *store = etcd__of(base);
    char key[COORD__KEY_BYTES];
    if (store->closing)
        return GTM_ESTATE;
    struct etcd__snapshot *job = etcd__job_new(store, NULL, NULL, NULL, on_looked, NULL);
    if (!job)
        return GTM_ELIMIT;
    job->arg = job;
    job->looked = done;
    job->compared_arg = arg;
    job->chunks = gtm_map_new();
    struct etcdc_txn *txn = job->chunks ? etcdc_txn_new() : NULL;
    for (size_t i = 0; txn && i < GTM_STORE_CARD_KEYS; i++)
        etcdc_txn_range(txn, false, etcd__key(gtm_store_card_keys[i], key), etcdc_bytes("", 0), 1);
    etcd__meant_cluster(store);
    if (txn && etcdc_commit(store->client, txn, ETCDC_IDEMPOTENT, on_card, job) == ETCDC_OK)
        return GTM_OK;
    etcd__job_free(job);
    return GTM_ENOMEM;
}

/* --- what was left behind --- */

void etcd__forget_left(struct etcd__store *store)
{
    for (size_t i = 0; i < store->left.count; i++)
        coord__item_unref(store->left.items[i]);
    gtm_free(store->left.items);
    store->left = (struct etcd__left){0};
}

void etcd__note_left(struct etcd__store *store, const struct gtm_store_forebears *before)
{
    struct gtm_store_card own;
    gtm_store_etcd_card(&store->base, &own);
    const struct gtm_store_forebear *taken = gtm_store_forebear(before, own.id);
    if (store->narrow || !taken || !taken->revision || taken->revision >= own.revision)
        return;
    etcd__forget_left(store);
    store->left.items = coord__mirror_share(&store->mirror);
    store->left.count = store->left.items ? store->mirror.count : 0;
    store->left.taken = taken->revision;
    store->left.epoch = own.epoch;
}

bool etcd__is_under(const char *key, const char *const *prefixes)
{
    for (; *prefixes; prefixes++)
        if (strncmp(key, *prefixes, strlen(*prefixes)) == 0)
            return true;
    return false;
}

/* What the recovery wrote is older than store/id; what came later is nobody's loss. */
static size_t pair_up(const struct etcd__store *store, const char *const *prefixes,
                      int64_t id_revision, struct gtm_store_pair *pairs)
{
    const struct etcd__left *left = &store->left;
    const struct coord__mirror *now = &store->mirror;
    size_t count = 0;
    for (size_t a = 0, b = 0; a < left->count || b < now->count;) {
        int order = a == left->count  ? 1
                    : b == now->count ? -1
                                      : strcmp(left->items[a]->text, now->items[b]->text);
        struct gtm_store_entry here = {0}, there = {0};
        if (order <= 0)
            here = coord__item_entry(left->items[a++]);
        if (order >= 0)
            there = coord__item_entry(now->items[b++]);
        const char *key = order <= 0 ? here.key : there.key;
        bool alone = order <= 0 ? here.revision > left->taken : there.revision < id_revision;
        if (alone && etcd__is_under(key, prefixes))
            pairs[count++] = (struct gtm_store_pair){key, here.value, there.value, here.value_len,
                                                     there.value_len};
    }
    return count;
}

bool gtm_store_etcd_left_behind(struct gtm_store *base, const char *const *prefixes,
                                gtm_store_pairs_fn *done, void *arg)
{
    struct etcd__store *store = etcd__of(base);
    struct gtm_store_card now;
    if (!store->left.items)
        return false;
    gtm_store_etcd_card(base, &now);
    struct gtm_store_pair *pairs =
        now.follows && now.epoch > store->left.epoch
            ? gtm_calloc(store->left.count + store->mirror.count, sizeof(*pairs))
            : NULL;
    if (!pairs)
        return false; /* later */
    done(arg, &(struct gtm_error){0}, pairs, pair_up(store, prefixes, now.id_revision, pairs));
    gtm_free(pairs);
    etcd__forget_left(store);
    return true;
}
