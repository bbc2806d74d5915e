/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps what a node of a cluster serves at what intent/cur says: manifest and chunks from the store
 * → files in data_dir/intent/rev-N → reload, whole or not at all → `current`. A node whose store is
 * away, or that cannot take the new revision, keeps the last good one and says why; it tries again
 * by itself. A revision that data_dir does not take is served from the spare folder (disk.h), and
 * saved later. The loop's thread.
 *
 *     watch → manifest checked against intent/cur → chunks (intent_fetch) → folder → reload →
 * served
 */
#ifndef GTM_CONFIG_SYNC_H
#define GTM_CONFIG_SYNC_H

#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/config/reload.h"
#include "gtm/coord/store.h"
#include "gtm/model/revision/manifest.h"
#include "gtm/traffic/publish/publish.h"

#include <stdint.h>

struct gtm_chunks;
struct gtm_events;
struct gtm_intent_sync;

/* All borrowed until gtm_intent_sync_free; by applies that are under way then (apply.h) until they
 * end. */
struct gtm_intent_sync_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    struct gtm_store *store;
    struct gtm_faults *faults;
    struct gtm_events *events;
    const struct gtm_in_force *now; /* node and intent are there */
    struct gtm_reload *reload;      /* brings revisions into force, and tries proposals */
    /* Returns an error while nothing but a rollback may be applied. May be NULL. */
    int (*refuses)(void *ctx, struct gtm_error *err);
    /* Names a node, running or not, that is below GTM_LEVEL; false if there is none. May be NULL.
     */
    bool (*find_older)(void *ctx, char ret_name[GTM_NAME_MAX + 1]);
    void *ctx;
};

struct gtm_intent_status {
    int64_t wanted_rev;  /* of intent/cur; 0 = none was ever applied */
    int64_t served_rev;  /* in force here; 0 = none */
    int64_t since_ms;    /* Unix time: of served_rev in this run; 0 = from the start */
    int64_t problem_ms;  /* since when it cannot take wanted_rev; 0 = no problem */
    const char *problem; /* why; "" = none */
    const char *unsaved; /* why a restart would not find served_rev; "" = it would */
};

/* NULL: out of memory. */
struct gtm_intent_sync *gtm_intent_sync_new(const struct gtm_intent_sync_opts *opts);
/* Follows intent/cur from now on, and looks at what is there: when the node serves. */
void gtm_intent_sync_start(struct gtm_intent_sync *sync);
/* Before the store is closed. NULL is fine. */
void gtm_intent_sync_free(struct gtm_intent_sync *sync);

/* For node/<name>, the status, problems. sync NULL: all zero, with served_rev 0. */
void gtm_intent_sync_status(const struct gtm_intent_sync *sync, struct gtm_intent_status *ret);
/* Is that revision, whose manifest has this hash, in force here, and no other on its way? */
bool gtm_intent_sync_serves(const struct gtm_intent_sync *sync, int64_t rev, const char *sha256);
/* A revision that is wanted and cannot be served here, or is not saved. */
void gtm_intent_sync_problems(const struct gtm_intent_sync *sync, struct gtm_problem_list *list);
/* gtm_intent_revision, gtm_intent_wanted_revision, gtm_intent_sync_failures_total. */
void gtm_intent_sync_metrics(const struct gtm_intent_sync *sync, struct gtm_metrics *m);
/* What this process saw of chunks in the store; NULL when sync is. */
struct gtm_chunks *gtm_intent_sync_chunks(struct gtm_intent_sync *sync);

#endif
