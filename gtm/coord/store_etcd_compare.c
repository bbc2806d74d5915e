/* SPDX-License-Identifier: Apache-2.0
 *
 * What the copy has beside what etcd has now: before an operator's word makes etcd's the truth. See
 * store_etcd.h and store_etcd_job.h.
 */
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd_job.h"

#include <string.h>

#define PAIRS_BYTES_MAX (256u << 20) /* of etcd's side */

struct pairs {
    struct gtm_store_pair *items;
    size_t count, cap;
    struct coord__item *const *there; /* in order of keys */
    size_t there_count;
};

static int add(struct pairs *pairs, const struct gtm_store_pair *pair)
{
    int rc = GTM_GROW(pairs->items, pairs->cap, pairs->count + 1);
    if (rc == GTM_OK)
        pairs->items[pairs->count++] = *pair;
    return rc;
}

/* Those that only etcd has, up to key (NULL: all). */
static int add_theirs(struct pairs *pairs, const char *key)
{
    int rc = GTM_OK;
    while (rc == GTM_OK && pairs->there_count > 0 &&
           (!key || strcmp(pairs->there[0]->text, key) < 0)) {
        struct gtm_store_entry e = coord__item_entry(pairs->there[0]);
        rc =
            add(pairs,
                &(struct gtm_store_pair){.key = e.key, .there = e.value, .there_len = e.value_len});
        pairs->there++;
        pairs->there_count--;
    }
    return rc;
}

static int add_ours(void *arg, const struct gtm_store_entry *entry)
{
    struct pairs *pairs = arg;
    struct gtm_store_pair pair = {
        .key = entry->key, .here = entry->value, .here_len = entry->value_len};
    int rc = add_theirs(pairs, entry->key);
    if (rc == GTM_OK && pairs->there_count > 0 && strcmp(pairs->there[0]->text, entry->key) == 0) {
        struct gtm_store_entry e = coord__item_entry(pairs->there[0]);
        pair.there = e.value;
        pair.there_len = e.value_len;
        pairs->there++;
        pairs->there_count--;
    }
    return rc == GTM_OK ? add(pairs, &pair) : rc;
}

/* Also when the store is closed in the middle. */
static void on_end(void *arg, const struct gtm_store_result *result)
{
    struct etcd__snapshot *job = arg;
    struct pairs pairs = {.there = job->records, .there_count = job->records_count};
    struct gtm_error err = *result->err;
    int rc = result->code;
    for (const char *const *p = job->prefixes_all; rc == GTM_OK && *p; p++)
        rc = coord__mirror_list(&job->store->mirror, *p, add_ours, &pairs);
    if (rc == GTM_OK)
        rc = add_theirs(&pairs, NULL);
    if (rc != GTM_OK && rc != result->code)
        gtm_error_set(&err, rc, "%s", gtm_err_text(rc));
    err.code = rc;
    job->compared(job->compared_arg, &err, pairs.items, rc == GTM_OK ? pairs.count : 0);
    gtm_free(pairs.items);
}

static int list_next(struct etcd__snapshot *job);

static void on_page(void *arg, const struct etcdc_kv *kvs, size_t count, bool restart)
{
    struct etcd__snapshot *job = arg;
    while (restart && job->records_count > job->at)
        coord__item_unref(job->records[--job->records_count]);
    for (size_t i = 0; i < count && job->err.code == GTM_OK; i++) {
        char key[GTM_STORE_KEY_MAX + 1];
        const char *value = kvs[i].value.n ? kvs[i].value.p : "";
        if (!etcd__rel_key(kvs[i].key, key) || !gtm_store_value_ok(value, kvs[i].value.n))
            continue; /* not ours */
        int rc = GTM_GROW(job->records, job->records_cap, job->records_count + 1);
        struct coord__item *item =
            rc == GTM_OK
                ? coord__item_new(COORD__ITEM_PUT, key, value, kvs[i].value.n, kvs[i].mod_revision)
                : NULL;
        job->keys += kvs[i].value.n;
        if (item)
            job->records[job->records_count++] = item;
        if (!item || job->keys > PAIRS_BYTES_MAX)
            gtm_error_set(&job->err, item ? GTM_ELIMIT : GTM_ENOMEM,
                          item ? "what etcd has is too large to be compared" : "out of memory");
    }
}

static void on_listed(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    int rc;
    if (answer->code != ETCDC_OK)
        etcd__job_fail(job, answer->code, answer->text);
    else if (job->err.code != GTM_OK || !*++job->prefixes)
        etcd__job_end(job);
    else if ((rc = list_next(job)) != ETCDC_OK)
        etcd__job_fail(job, rc, "");
}

static int list_next(struct etcd__snapshot *job)
{
    char key[COORD__KEY_BYTES];
    uint8_t end[COORD__KEY_BYTES];
    struct etcdc_buf prefix = etcd__key(*job->prefixes, key);
    job->at = job->records_count;
    return etcdc_list(job->store->client, prefix, etcdc_prefix_end(prefix, end), 0, on_page,
                      on_listed, job);
}

/* path: of a snapshot, or NULL. */
static int job_new(struct etcd__store *store, const char *path, const char *const *prefixes,
                   gtm_store_pairs_fn *done, void *arg, struct etcd__snapshot **ret_job)
{
    if (store->closing)
        return GTM_ESTATE;
    struct etcd__snapshot *job = etcd__job_new(store, path, NULL, NULL, on_end, NULL);
    if (!job)
        return GTM_ENOMEM;
    job->arg = job;
    job->prefixes = job->prefixes_all = prefixes;
    job->compared = done;
    job->compared_arg = arg;
    *ret_job = job;
    return GTM_OK;
}

int gtm_store_etcd_compare(struct gtm_store *base, const char *const *prefixes,
                           gtm_store_pairs_fn *done, void *arg)
{
    struct etcd__store *store = etcd__of(base);
    struct etcd__snapshot *job;
    int rc = job_new(store, NULL, prefixes, done, arg, &job);
    if (rc != GTM_OK)
        return rc;
    etcd__meant_cluster(store);
    rc = list_next(job);
    if (rc == ETCDC_OK)
        return GTM_OK;
    etcd__job_free(job);
    return rc == ETCDC_E_NOMEM ? GTM_ENOMEM : GTM_ELIMIT;
}

static void file_read(void *arg)
{
    struct etcd__snapshot *job = arg;
    job->at_work = false;
    etcd__job_end(job);
}

int gtm_store_etcd_compare_file(struct gtm_store *base, const char *path,
                                const char *const *prefixes, gtm_store_pairs_fn *done, void *arg)
{
    struct etcd__store *store = etcd__of(base);
    struct etcd__snapshot *job;
    int rc = job_new(store, path, prefixes, done, arg, &job);
    if (rc != GTM_OK)
        return rc;
    rc = gtm_loop_work(store->loop, etcd__read_snapshot, file_read, job);
    job->at_work = rc == GTM_OK;
    if (rc != GTM_OK)
        etcd__job_free(job);
    return rc;
}
