/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the store over etcd share. Only store_etcd*.c include it; the loop's thread.
 *
 *   store_etcd.c           opening, closing, reads, the saved copy
 *   store_etcd_question.c  what etcd has of what tells stores apart
 *   store_etcd_link.c      whose store it is, the watch, and what is heard
 *   store_etcd_feeds.c     the ranges that are watched
 *   store_etcd_commit.c    commits: their order, their outcome
 *   store_etcd_writes.c    whether writes go well at all
 *   store_etcd_outcome.c   what became of a commit whose answer was lost
 *   store_etcd_fetch.c     fetches
 *   store_etcd_snapshot.c  saving everything
 *   store_etcd_restore.c   restoring it, and an operator's word whose store it is
 *   store_etcd_compare.c   what that would change
 *   store_etcd_copy.c      the copy as the source of a recovery
 */
#ifndef GTM_COORD_STORE_ETCD_INT_H
#define GTM_COORD_STORE_ETCD_INT_H

#include "gtm/base/clock.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/coord/cache.h"
#include "gtm/coord/commit.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/coord/watches.h"

#define COORD__KEY_BYTES  (sizeof(GTM_STORE_PREFIX) + GTM_STORE_KEY_MAX)
#define COORD__SLOTS      32u     /* commits under way at a time */
#define COORD__ACTS       "acts/" /* <node>/<slot>: not mirrored, no business of anybody else's */
#define COORD__ALIENS_MAX 10000u

struct etcd__txn;
struct etcd__fetch;
struct etcd__snapshot;

/* Whose store is it? One at a time. */
struct etcd__question {
    bool asking;
    struct coord__identity known, found; /* when it began; by now */
    struct gtm_store_forebears before;   /* of what is found */
    int code;                            /* of reading store/id */
    struct gtm_error err;
};

/* A range that is watched. Each gives whole transactions without a pause, so they take turns in
 * staging. */
struct etcd__feed {
    struct etcd__store *store;
    char *prefix; /* "" = all from GTM_STORE_MIRROR_FROM on */
    struct etcdc_watch *watch;
    int64_t revision; /* the copy has all of it up to this; until it is listed: the least to be */
    bool judged;      /* what the watch lists first; it has not come yet */
    bool listing;     /* what is staged is all of it */
    bool stale;       /* the watch's last word: what it brings may be of long ago */
    bool failed;      /* the same: it is not allowed */
};

/* The copy as it was before this node followed a store that was recovered from an older one. */
struct etcd__left {
    struct coord__item **items; /* NULL: there is none */
    size_t count;
    int64_t epoch, taken; /* its own; the revision of it that the recovery had */
};

struct etcd__store {
    struct gtm_store base;
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    struct etcdc *client;
    char *node;
    gtm_store_link_fn *on_link;
    void *arg;
    uint64_t stale_ms;
    struct coord__dir dir; /* the cache's while it is busy */
    bool closing, paused, locked;
    bool narrow; /* of a few prefixes: it has no dir and no cache */

    /* link */
    enum gtm_store_link link;
    int64_t since_ms;
    uint64_t started_ms, linked_ms;
    char why[COORD__WHY_BYTES];
    struct coord__identity known; /* revision: the copy's, from the newest one ever seen */
    bool open;                    /* judged to be ours: the watch runs, commits go */
    bool seen;                    /* a listing was complete in this run */
    bool lost;                    /* the watch cannot go on: it is not what was followed */
    struct etcd__question question;
    struct coord__doubt doubt; /* what etcd has looks older: nothing is written meanwhile */
    uint64_t stranger;         /* the other cluster that was refused last; 0 = none */
    bool look_for_ours;        /* this question is not for the stranger */
    struct etcd__feed *feeds;
    size_t feeds_count;
    struct gtm_timer *ask_timer, *away_timer;
    unsigned adopted;     /* struct gtm_store_etcd_info */
    int64_t staged_epoch; /* of store/id in what is staged; -1 = it is not there */
    char staged_id[COORD__ID_BYTES];
    struct coord__marks staged_marks; /* of what is staged; 0 = nothing that says any */
    bool making_id;                   /* store/id is being written, for there was none */
    bool staged_restoring, staged_lost;

    /* how writes fare */
    char unwritable[COORD__WHY_BYTES]; /* none goes well: why */
    int unwritable_code;
    int64_t unwritable_since_ms;
    uint64_t failing_ms; /* monotonic: since the first that failed after one that went well */
    bool told;           /* something is written with this lease */
    uint64_t silent_ms;  /* the same of what is leased */
    bool heard;          /* etcd was, when the last one failed */

    /* the copy */
    struct coord__mirror mirror;
    struct etcd__left left;
    struct coord__watches watches;
    struct coord__cache *cache;
    struct gtm_timer *save_timer;
    bool dirty;
    size_t came_bytes;                     /* of changes, since saving was last due */
    unsigned put_off;                      /* times in a row */
    char unsaved[GTM_STORE_UNSAVED_BYTES]; /* the last save failed: why */
    int64_t unsaved_since_ms;

    /* commits */
    int64_t lease;
    uint64_t last_id;
    struct etcd__txn *queue, **queue_last, *flight;
    struct etcd__txn **queue_urgent_end; /* all commits from here on can wait */
    unsigned queued;
    size_t queued_bytes;
    struct gtm_map *busy; /* key → who reads and writes it (counts) */
    struct gtm_timer *commit_timer;
    struct {
        int64_t revision; /* that its key has, as far as is known */
        bool taken;
    } slots[COORD__SLOTS];

    struct etcd__fetch *fetches;
    struct etcd__snapshot *snapshots;
};

static inline struct etcd__store *etcd__of(struct gtm_store *store)
{
    return (struct etcd__store *)store;
}
static inline const struct etcd__store *etcd__cof(const struct gtm_store *store)
{
    return (const struct etcd__store *)store;
}
/* What an answer to a question for one key brought; NULL: there is none. */
static inline const struct etcdc_kv *etcd__kv(const struct etcdc_answer *answer)
{
    const struct etcdc_part *part = answer->parts_count ? &answer->parts[0] : NULL;
    return part && part->kvs_count ? &part->kvs[0] : NULL;
}

/* "/gtm/v1/" + key, into out. */
struct etcdc_buf etcd__key(const char *key, char out[COORD__KEY_BYTES]);
/* The key of a kv without the prefix, into out; false when it cannot be a key of ours. */
bool etcd__rel_key(struct etcdc_buf full, char out[GTM_STORE_KEY_MAX + 1]);
bool etcd__is_under(const char *key, const char *const *prefixes); /* the list ends with NULL */
/* Words an etcdc failure; returns the GTM code. text may be NULL. */
int etcd__error(int code, const char *text, struct gtm_error *err);

int etcd__feeds_new(struct etcd__store *store, const char *const *prefixes) GTM_MUST_CHECK;
void etcd__feeds_free(struct etcd__store *store);
/* All or none. cb gets the feed. */
bool etcd__feeds_open(struct etcd__store *store, etcdc_watch_fn *cb);
void etcd__feeds_close(struct etcd__store *store);
/* NULL: the copy does not have such keys. */
const struct etcd__feed *etcd__feed_of(const struct etcd__store *store, const char *key);
/* What is staged next is all that the feed has. GTM_ENOMEM. */
int etcd__feed_begin_listing(struct etcd__feed *feed, int64_t revision) GTM_MUST_CHECK;
bool etcd__feeds_fresh(const struct etcd__store *store);      /* all are listed and heard */
bool etcd__feeds_stale(const struct etcd__store *store);      /* etcd counts as away */
uint64_t etcd__feeds_age_ms(const struct etcd__store *store); /* of the oldest */

int etcd__link_start(struct etcd__store *store) GTM_MUST_CHECK;
void etcd__link_stop(struct etcd__store *store);
/* Asks soon whose store it is. */
void etcd__ask_soon(struct etcd__store *store, uint64_t delay_ms);
/* Something that was written is not there: nothing more is, until that question is answered. */
void etcd__suspect(struct etcd__store *store);
/* Commits may be sent. */
static inline bool etcd__may_write(const struct etcd__store *store)
{
    return store->open && !store->paused && !store->doubt.since_ms;
}

/* Asks; etcd__told comes later, or from inside when it cannot be asked. answer->code ETCDC_OK:
 * store->question has found, code and err. */
void etcd__question(struct etcd__store *store);
void etcd__told(struct etcd__store *store, const struct etcdc_answer *answer);
/* Of the copy; and of one object, if it holds any: the others stay. */
struct coord__marks etcd__marks(const struct etcd__store *store);
void etcd__marks_of(const char *key, const char *text, size_t len, struct coord__marks *marks);

int64_t etcd__heard_ms(const struct etcd__store *store); /* struct gtm_store_card */
/* Before the copy gives way to a store with these forebears. */
void etcd__note_left(struct etcd__store *store, const struct gtm_store_forebears *before);
void etcd__forget_left(struct etcd__store *store);

int etcd__commit(struct gtm_store *base, const struct gtm_store_change *changes, size_t count,
                 gtm_store_done_fn *done, void *arg);
/* Sends what may be sent; looks at what waits for the copy. */
void etcd__commits_go_on(struct etcd__store *store);
void etcd__commits_stop(struct etcd__store *store);

/* A write ended so. leased: it was of what goes with this node's lease. text may be NULL. */
void etcd__wrote(struct etcd__store *store, bool leased, int code, const char *text);
bool etcd__is_mute(const struct etcd__store *store); /* struct gtm_store_etcd_info */

int etcd__fetch(struct gtm_store *base, const char *from, const char *to, size_t limit,
                bool keys_only, gtm_store_fetch_fn *done, void *arg);
void etcd__fetches_stop(struct etcd__store *store);
void etcd__snapshots_stop(struct etcd__store *store);

#endif
