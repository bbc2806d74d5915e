/* SPDX-License-Identifier: Apache-2.0
 *
 * Restoring a snapshot or a node's copy, and an operator's word whose store this is. See
 * store_etcd.h, copy.h and store_etcd_job.h.
 *
 * Restore: the file is read and checked as a whole → what etcd has is listed → store/id gets the
 * new epoch and "restoring", guarded by its own revision → deletions and writes, a hundred at a
 * time, each guarded by store/id → store/id without "restoring". All steps may be sent twice. If it
 * ends in the middle, "restoring" stays and every node keeps its last view, until somebody restores
 * again.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/coord/snapshot.h"
#include "gtm/coord/store_etcd_job.h"

#include <stdlib.h>
#include <string.h>

#define STEP_OPS   100u
#define STEP_BYTES (1u << 20)
#define TRIES_MAX  20
#define AGAIN_MS   500
#define SEE_MS     50
#define SEE_TRIES  100
#define PASS_BY    64
#define PASS_MAX   1024

static const struct etcdc_buf none = {"", 0};

/* --- writing store/id --- */

static void put_id(void *arg);

static void again(struct etcd__snapshot *job, int code, const char *text)
{
    if (etcdc_class(code) == ETCDC_PERMANENT || ++job->tries > TRIES_MAX)
        etcd__job_fail(job, code, text);
    else
        gtm_timer_start(job->timer, AGAIN_MS);
}

static void on_put_id(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    if (answer->code != ETCDC_OK) {
        again(job, answer->code, answer->text);
        return;
    }
    const struct etcdc_kv *kv = etcd__kv(answer);
    bool ours = !answer->succeeded && kv && kv->value.n == strlen(job->id_text) &&
                memcmp(kv->value.p, job->id_text, kv->value.n) == 0;
    if (!answer->succeeded && !ours) {
        gtm_error_set(&job->err, GTM_ECONFLICT,
                      "somebody else has changed store/id meanwhile; look, and try again");
        etcd__job_end(job);
        return;
    }
    job->id_revision = ours ? kv->mod_revision : answer->header.revision;
    job->revision = job->id_revision;
    job->tries = 0;
    job->after_id(job);
}

static void put_id(void *arg)
{
    struct etcd__snapshot *job = arg;
    char key[COORD__KEY_BYTES];
    struct etcdc_buf id = etcd__key(GTM_STORE_ID_KEY, key);
    struct etcdc_txn *txn = etcdc_txn_new();
    int rc = ETCDC_E_NOMEM;
    if (txn) {
        etcdc_txn_if(txn, id, ETCDC_MOD_REVISION, ETCDC_EQUAL, job->id_revision);
        etcdc_txn_put(txn, false, id, etcdc_str(job->id_text), 0, 0);
        etcdc_txn_range(txn, true, id, none, 1);
        rc = etcdc_commit(job->store->client, txn, ETCDC_IDEMPOTENT, on_put_id, job);
    }
    if (rc != ETCDC_OK)
        etcd__job_fail(job, rc, "");
}

/* Begins to write store/id; `after` comes when it is there. */
static void write_id(struct etcd__snapshot *job, bool restoring,
                     void (*after)(struct etcd__snapshot *job))
{
    struct etcd__store *store = job->store;
    gtm_free(job->id_text);
    job->id_text = coord__identity_print(job->epoch, restoring, gtm_wall_ms(store->clock),
                                         store->node, job->owner, job->reason, &job->before);
    gtm_timer_free(job->timer);
    job->timer = gtm_timer_new(store->loop, put_id, job);
    job->after_id = after;
    job->tries = 0;
    if (job->id_text && job->timer)
        put_id(job);
    else
        etcd__job_fail(job, ETCDC_E_NOMEM, "");
}

/* Whoever has a copy of either, etcd's or this node's, is of the same cluster from now on. */
static void inherit(struct etcd__snapshot *job, const struct etcdc_kv *kv)
{
    struct gtm_store_card own, there = {0};
    gtm_store_etcd_card(&job->store->base, &own);
    gtm_store_forebears_add(&job->before, &own, 0);
    if (kv && kv->value.n)
        gtm_store_card_take(&there, &(struct gtm_store_entry){GTM_STORE_ID_KEY, kv->value.p,
                                                              kv->value.n, kv->mod_revision});
    gtm_store_forebears_add(&job->before, &there, 0);
}

/* store/id as it is in etcd now, before it is written: the epoch goes above all that is known. */
static int read_id(struct etcd__snapshot *job, const struct etcdc_answer *answer)
{
    const struct etcdc_kv *kv = etcd__kv(answer);
    struct coord__identity id = {0};
    struct gtm_error err = {0};
    if (answer->code != ETCDC_OK)
        return answer->code;
    /* One that cannot be read is what the operator replaces. */
    int rc = coord__identity_parse(kv ? kv->value.p : NULL, kv ? kv->value.n : 0, &id, &err);
    int64_t epoch = rc == GTM_OK ? id.epoch : 0;
    epoch = epoch > job->store->known.epoch ? epoch : job->store->known.epoch;
    job->epoch = (epoch > job->file_epoch ? epoch : job->file_epoch) + 1;
    job->id_revision = kv ? kv->mod_revision : 0;
    if (!job->renews) {
        job->card.cluster_id = answer->header.cluster_id;
        inherit(job, kv);
        return ETCDC_OK;
    }
    /* What was decided rests on the look. */
    job->id_revision = job->card.id_revision;
    return answer->header.cluster_id == job->card.cluster_id ? ETCDC_OK : ETCDC_E_CLUSTER_CHANGED;
}

/* As with commits: it is done when this node's copy shows it, or after a while. */
static void wait_for_copy(void *arg)
{
    struct etcd__snapshot *job = arg;
    const struct etcd__store *store = job->store;
    struct gtm_store_entry id;
    /* Not by revisions: a copy that has not noticed a restore of etcd yet is at a higher one. */
    bool shown = store->open && store->link == GTM_STORE_FRESH &&
                 gtm_store_get(&store->base, GTM_STORE_ID_KEY, &id) == GTM_OK &&
                 strcmp(id.value, job->id_text) == 0;
    if (shown || ++job->tries > SEE_TRIES)
        etcd__job_end(job);
    else
        gtm_timer_start(job->timer, SEE_MS);
}

static void finished(struct etcd__snapshot *job)
{
    struct etcd__store *store = job->store;
    etcd__ask_soon(store, 0); /* also one that is open may follow what is there no more */
    gtm_timer_free(job->timer);
    job->timer = gtm_timer_new(store->loop, wait_for_copy, job);
    if (job->timer)
        wait_for_copy(job);
    else
        etcd__job_end(job);
}

/* --- an operator's word --- */

static void begin_steps(struct etcd__snapshot *job);

static void on_adopt_id(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    int rc = read_id(job, answer);
    if (rc == ETCDC_OK)
        begin_steps(job);
    else
        etcd__job_fail(job, rc, answer->text);
}

const struct etcd__snapshot *etcd__writing_job(const struct etcd__store *store)
{
    const struct etcd__snapshot *writing = NULL;
    for (const struct etcd__snapshot *job = store->snapshots; job; job = job->next)
        if (job->owner && (!writing || job->card.cluster_id))
            writing = job;
    return writing;
}

void etcd__meant_cluster(struct etcd__store *store)
{
    const struct etcd__snapshot *job = etcd__writing_job(store);
    uint64_t other = job && job->card.cluster_id ? job->card.cluster_id : store->stranger;
    etcdc_expect_cluster(store->client, store->open ? store->known.cluster_id : other);
}

/* What is kept, as if it were a file's. */
static int take_keep(struct etcd__snapshot *job, const struct gtm_store_change *keep, size_t count)
{
    job->leased = gtm_map_new();
    job->records = gtm_calloc(count + 1, sizeof(*job->records));
    job->doomed = gtm_calloc(count + 1, sizeof(*job->doomed));
    if (!job->leased || !job->records || !job->doomed)
        return GTM_ENOMEM;
    for (size_t i = 0; i < count; i++) {
        char key[COORD__KEY_BYTES];
        struct etcdc_buf full = etcd__key(keep[i].key, key);
        bool put = keep[i].kind == GTM_STORE_PUT;
        struct coord__item *item =
            put ? coord__item_new(COORD__ITEM_PUT, keep[i].key, keep[i].value, keep[i].value_len, 0)
                : NULL;
        char *gone = put ? NULL : gtm_strndup(full.p, full.n);
        if (item)
            job->records[job->records_count++] = item;
        else if (gone)
            job->doomed[job->doomed_count++] = gone;
        else
            return GTM_ENOMEM;
    }
    return GTM_OK;
}

int gtm_store_etcd_adopt(struct gtm_store *base, const char *owner, const char *reason,
                         const struct gtm_store_change *keep, size_t count, gtm_store_done_fn *done,
                         void *arg)
{
    struct etcd__store *store = etcd__of(base);
    char key[COORD__KEY_BYTES];
    if (store->closing)
        return GTM_ESTATE;
    struct etcd__snapshot *job = etcd__job_new(store, NULL, owner, reason, done, arg);
    if (!job)
        return GTM_ENOMEM;
    if (take_keep(job, keep, count) != GTM_OK) {
        etcd__job_free(job);
        return GTM_ENOMEM;
    }
    etcd__meant_cluster(store);
    int rc = etcdc_range(store->client, etcd__key(GTM_STORE_ID_KEY, key), none, 1, 0, 0,
                         on_adopt_id, job);
    if (rc == ETCDC_OK)
        return GTM_OK;
    etcd__job_free(job);
    return rc == ETCDC_E_NOMEM ? GTM_ENOMEM : GTM_ELIMIT;
}

/* --- transactions, of a file or of what is kept --- */

static void step(void *arg);

static void on_step(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    if (answer->code != ETCDC_OK) {
        again(job, answer->code, answer->text);
        return;
    }
    if (!answer->succeeded) {
        gtm_error_set(
            &job->err, GTM_ECONFLICT, "somebody else has changed store/id in the middle; %s",
            job->path ? "every node keeps its last view: restore again" : "look, and try again");
        etcd__job_end(job);
        return;
    }
    job->revision = answer->header.revision;
    job->doomed_at += job->step_doomed;
    job->at += job->step_records;
    job->tries = 0;
    step(job);
}

/* Adds what fits; sets job->step_*. */
static void fill_step(struct etcd__snapshot *job, struct etcdc_txn *txn)
{
    size_t bytes = 0;
    char key[COORD__KEY_BYTES];
    job->step_doomed = job->step_records = 0;
    if (job->revision < job->pass) {
        etcdc_txn_put(txn, false, etcd__key(COORD__ACTS "-", key), etcdc_str("{}"), 0, 0);
        return;
    }
    while (job->doomed_at + job->step_doomed < job->doomed_count && job->step_doomed < STEP_OPS)
        etcdc_txn_delete(txn, false, etcdc_str(job->doomed[job->doomed_at + job->step_doomed++]),
                         none);
    unsigned puts = 0;
    while (job->step_doomed == 0 && job->at + job->step_records < job->records_count &&
           puts < STEP_OPS && bytes < STEP_BYTES) {
        struct gtm_store_entry e = coord__item_entry(job->records[job->at + job->step_records]);
        if (bytes > 0 && bytes + e.value_len > STEP_BYTES)
            break;
        job->step_records++;
        if (gtm_map_get(job->leased, e.key) || strcmp(e.key, GTM_STORE_ID_KEY) == 0)
            continue;
        etcdc_txn_put(txn, false, etcd__key(e.key, key), etcdc_bytes(e.value, e.value_len), 0, 0);
        bytes += strlen(e.key) + e.value_len;
        puts++;
    }
}

static void step(void *arg)
{
    struct etcd__snapshot *job = arg;
    char key[COORD__KEY_BYTES];
    if (job->doomed_at == job->doomed_count && job->at == job->records_count) {
        write_id(job, false, finished);
        return;
    }
    struct etcdc_txn *txn = etcdc_txn_new();
    int rc = ETCDC_E_NOMEM;
    if (txn) {
        etcdc_txn_if(txn, etcd__key(GTM_STORE_ID_KEY, key), ETCDC_MOD_REVISION, ETCDC_EQUAL,
                     job->id_revision);
        fill_step(job, txn);
        rc = etcdc_commit(job->store->client, txn, ETCDC_IDEMPOTENT, on_step, job);
    }
    if (rc != ETCDC_OK)
        etcd__job_fail(job, rc, "");
}

static void begin_steps(struct etcd__snapshot *job)
{
    gtm_timer_free(job->timer);
    job->timer = gtm_timer_new(job->store->loop, step, job);
    if (job->timer)
        step(job);
    else
        etcd__job_fail(job, ETCDC_E_NOMEM, "");
}

/* --- restoring: what is there --- */

static int by_key(const void *key, const void *record)
{
    return strcmp(key, (*(struct coord__item *const *)record)->text);
}

static bool in_file(const struct etcd__snapshot *job, const char *key)
{
    return job->records_count &&
           bsearch(key, job->records, job->records_count, sizeof(struct coord__item *), by_key);
}

/* Keys that cannot be ours stay: nobody knows whose they are. */
static void look_at(struct etcd__snapshot *job, const struct etcdc_kv *kv)
{
    char key[GTM_STORE_KEY_MAX + 1];
    if (!etcd__rel_key(kv->key, key) || strcmp(key, GTM_STORE_ID_KEY) == 0 ||
        strncmp(key, COORD__ACTS, strlen(COORD__ACTS)) == 0)
        return;
    int rc = GTM_OK;
    /* An old snapshot must not let a revoked person or a removed host in again. */
    if (kv->lease ||
        (!job->stays && (strncmp(key, "person/", 7) == 0 || strncmp(key, "host/", 5) == 0))) {
        rc = gtm_map_put(job->leased, key, job, NULL);
    } else if (!in_file(job, key) && !(job->stays && job->stays(key))) {
        rc = GTM_GROW(job->doomed, job->doomed_cap, job->doomed_count + 1);
        char *full = rc == GTM_OK ? gtm_strndup(kv->key.p, kv->key.n) : NULL;
        if (full)
            job->doomed[job->doomed_count++] = full;
        else
            rc = GTM_ENOMEM;
    }
    if (rc != GTM_OK)
        gtm_error_set(&job->err, rc, "%s", gtm_err_text(rc));
}

static void on_restore_page(void *arg, const struct etcdc_kv *kvs, size_t count, bool restart)
{
    struct etcd__snapshot *job = arg;
    if (restart) {
        while (job->doomed_count > 0)
            gtm_free(job->doomed[--job->doomed_count]);
        gtm_map_free(job->leased, NULL);
        job->leased = gtm_map_new();
        if (!job->leased)
            gtm_error_nomem(&job->err);
    }
    for (size_t i = 0; i < count && job->err.code == GTM_OK; i++)
        look_at(job, &kvs[i]);
}

static void on_restore_listed(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    if (answer->code != ETCDC_OK)
        etcd__job_fail(job, answer->code, answer->text);
    else if (job->err.code != GTM_OK)
        etcd__job_end(job);
    else
        write_id(job, true, begin_steps);
}

static void on_restore_id(void *arg, const struct etcdc_answer *answer)
{
    struct etcd__snapshot *job = arg;
    uint8_t end[sizeof(GTM_STORE_PREFIX)];
    struct etcdc_buf prefix = etcdc_str(GTM_STORE_PREFIX);
    int rc = read_id(job, answer);
    if (rc == ETCDC_OK) /* with the values, because ETCDC_KEYS_ONLY may leave the leases out */
        rc = etcdc_list(job->store->client, prefix, etcdc_prefix_end(prefix, end), 0,
                        on_restore_page, on_restore_listed, job);
    if (rc != ETCDC_OK)
        etcd__job_fail(job, rc, answer->text);
}

/* --- restoring: the file --- */

static int add_record(void *ctx, const struct coord__record *record)
{
    struct etcd__snapshot *job = ctx;
    size_t n = job->records_count;
    if (record->key[0] == '!') /* a node's saved copy is no snapshot: it has no blobs */
        return GTM_ECORRUPT;
    if (job->prefixes_all && !etcd__is_under(record->key, job->prefixes_all))
        return GTM_OK;
    /* In order of keys, so none is there twice. */
    if (n > 0 && strcmp(job->records[n - 1]->text, record->key) >= 0)
        return GTM_ECORRUPT;
    int rc = GTM_GROW(job->records, job->records_cap, n + 1);
    if (rc != GTM_OK)
        return rc;
    job->records[n] = coord__item_new(COORD__ITEM_PUT, record->key, record->value,
                                      record->value_len, record->revision);
    if (!job->records[n])
        return GTM_ENOMEM;
    job->records_count++;
    if (strcmp(record->key, GTM_STORE_ID_KEY) != 0)
        return GTM_OK;
    struct coord__identity id = {0};
    rc = coord__identity_parse(record->value, record->value_len, &id, NULL);
    job->file_epoch = id.epoch;
    return rc;
}

void etcd__read_snapshot(void *arg)
{
    struct etcd__snapshot *job = arg;
    char *text;
    size_t len;
    int64_t revision = 0;
    int rc = gtm_fs_read(job->path, COORD__SNAPSHOT_BYTES_MAX, &text, &len, &job->err);
    if (rc == GTM_OK) {
        struct gtm_error why = {0};
        rc = coord__snapshot_parse(text, len, add_record, job, &revision, &why);
        if (rc != GTM_OK)
            gtm_error_at(&job->err, rc, job->path, why.line, why.col, "%s", why.text);
        gtm_free(text);
    }
    job->err.code = rc;
}

static void read_done(void *arg)
{
    struct etcd__snapshot *job = arg;
    char key[COORD__KEY_BYTES];
    job->at_work = false;
    if (!job->store || job->err.code != GTM_OK) {
        etcd__job_end(job);
        return;
    }
    etcd__meant_cluster(job->store);
    int rc = etcdc_range(job->store->client, etcd__key(GTM_STORE_ID_KEY, key), none, 1, 0, 0,
                         on_restore_id, job);
    if (rc != ETCDC_OK)
        etcd__job_fail(job, rc, "");
}

int gtm_store_etcd_restore(struct gtm_store *base, const char *path, const char *owner,
                           const char *reason, gtm_store_done_fn *done, void *arg)
{
    struct etcd__store *store = etcd__of(base);
    if (store->closing)
        return GTM_ESTATE;
    struct etcd__snapshot *job = etcd__job_new(store, path, owner, reason, done, arg);
    if (!job)
        return GTM_ENOMEM;
    job->leased = gtm_map_new();
    int rc =
        job->leased ? gtm_loop_work(store->loop, etcd__read_snapshot, read_done, job) : GTM_ENOMEM;
    job->at_work = rc == GTM_OK;
    if (rc != GTM_OK)
        etcd__job_free(job);
    return rc;
}

/* --- restoring: a node's copy --- */

/* A new etcd counts from 1, and parts of a node take a key for unchanged while its revision is the
 * same. What is written at the start of a store's life often stays, and a recovery writes
 * everything then: so the next one goes beyond those revisions first. */
static int64_t revision_to_pass(const struct gtm_store_card *source)
{
    return PASS_BY + (source->id_revision < PASS_MAX ? source->id_revision : 0);
}

static int take_entries(struct etcd__snapshot *job, const struct gtm_store_renewal *renewal)
{
    int rc = (job->leased = gtm_map_new()) ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; i < renewal->count && rc == GTM_OK; i++) {
        const struct gtm_store_entry *e = &renewal->entries[i];
        rc = add_record(job, &(struct coord__record){e->key, e->value, e->value_len, 0});
    }
    return rc;
}

int gtm_store_etcd_renew(struct gtm_store *base, const struct gtm_store_renewal *renewal,
                         gtm_store_done_fn *done, void *arg)
{
    struct etcd__store *store = etcd__of(base);
    char key[COORD__KEY_BYTES];
    if (store->closing)
        return GTM_ESTATE;
    struct etcd__snapshot *job =
        etcd__job_new(store, NULL, renewal->owner, renewal->reason, done, arg);
    if (!job)
        return GTM_ELIMIT;
    int rc = take_entries(job, renewal);
    job->renews = true;
    job->card = *renewal->etcd;
    job->stays = renewal->stays;
    job->file_epoch = renewal->epoch - 1;
    job->pass = revision_to_pass(renewal->source);
    gtm_store_forebears_add(&job->before, renewal->source, renewal->source->revision);
    etcd__meant_cluster(store);
    if (rc == GTM_OK &&
        etcdc_range(store->client, etcd__key(GTM_STORE_ID_KEY, key), none, 1, 0, 0,
                    renewal->entries ? on_restore_id : on_adopt_id, job) != ETCDC_OK)
        rc = GTM_ENOMEM;
    if (rc != GTM_OK)
        etcd__job_free(job);
    return rc;
}
