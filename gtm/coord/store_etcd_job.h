/* SPDX-License-Identifier: Apache-2.0
 *
 * A long piece of work over the whole prefix: saving, restoring, or an operator's word whose store
 * this is, and what that would change. Between store_etcd_snapshot.c, store_etcd_restore.c,
 * store_etcd_compare.c and store_etcd_copy.c; the loop's thread, but for what a helper thread does
 * with a job that nobody else touches meanwhile.
 */
#ifndef GTM_COORD_STORE_ETCD_JOB_H
#define GTM_COORD_STORE_ETCD_JOB_H

#include "gtm/base/buf.h"
#include "gtm/coord/copy.h"
#include "gtm/coord/store_etcd_int.h"

struct etcd__snapshot {
    struct etcd__snapshot *next;
    struct etcd__store *store; /* NULL: the store was closed, done has been told */
    char *path, *owner, *reason;
    gtm_store_done_fn *done;
    void *arg;
    bool at_work; /* a helper thread has it */
    struct gtm_error err;
    int64_t revision;

    struct gtm_buf body; /* save: the lines so far */
    size_t keys, skipped;

    struct gtm_timer *timer; /* restore: before the next try */
    unsigned tries;
    struct coord__item **records; /* of the file, in order of keys */
    size_t records_count, records_cap, at;
    char **doomed; /* full keys in etcd that are not in the file */
    size_t doomed_count, doomed_cap, doomed_at;
    struct gtm_map *leased;           /* keys in etcd that stay as they are */
    size_t step_doomed, step_records; /* in the transaction under way */
    int64_t file_epoch, epoch, id_revision;
    char *id_text;
    struct gtm_store_forebears before;
    void (*after_id)(struct etcd__snapshot *job);

    /* renew, look */
    bool renews;
    struct gtm_store_card card; /* etcd's */
    bool (*stays)(const char *key);
    int64_t pass; /* etcd's revision is to be beyond this before anything is written */
    size_t members, asking, away;
    struct gtm_map *chunks;
    gtm_store_look_fn *looked;

    /* compare: `records` is what etcd has, from `at` on under the present prefix */
    const char *const *prefixes, *const *prefixes_all;
    gtm_store_pairs_fn *compared;
    void *compared_arg;
};

/* The job that writes to etcd for an operator, or NULL. Of several, it is one that already knows
 * its cluster. */
const struct etcd__snapshot *etcd__writing_job(const struct etcd__store *store);

/* What is asked next is meant for whoever answers: also a stranger that was refused, and one whose
 * raft terms began anew. While the store is written, it is meant only for the cluster that is being
 * written. */
void etcd__meant_cluster(struct etcd__store *store);

/* Helper thread: the file's records into the job, with prefixes only theirs; sets job->err. */
void etcd__read_snapshot(void *job);

/* NULL: out of memory, or too many. */
struct etcd__snapshot *etcd__job_new(struct etcd__store *store, const char *path, const char *owner,
                                     const char *reason, gtm_store_done_fn *done, void *arg);
void etcd__job_free(struct etcd__snapshot *job);
/* Tells how it ended (job->err, job->revision) and frees. */
void etcd__job_end(struct etcd__snapshot *job);
/* Ends it with an etcdc failure. */
void etcd__job_fail(struct etcd__snapshot *job, int code, const char *text);

#endif
