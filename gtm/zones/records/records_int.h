/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the module share, beside its pure parts. Control thread.
 */
#ifndef GTM_ZONES_RECORDS_RECORDS_INT_H
#define GTM_ZONES_RECORDS_RECORDS_INT_H

#include "gtm/coord/audit.h"
#include "gtm/zones/records/table_int.h"

#define RECORDS__KEY_BYTES (GTM_STORE_KEY_MAX + 1)

/* A zone that the store has, or had, anything of. It stays until the module ends. */
struct records__zone {
    char *name;
    uint8_t apex[DNS_NAME_MAX];
    struct records__table *table; /* NULL: none was read yet */
    struct records__head head;    /* as it was read last */
    int64_t revision;             /* of that; GTM_STORE_ABSENT */
    bool dirty;                   /* the store has something else */
    bool untidy;
    struct gtm_error damage; /* with a code: the table is not what the store has */
    int64_t damaged_ms;
    int64_t behind_ms; /* since when another one is answered, without any progress; 0 = it is not */
    uint64_t answered; /* the version that was in force a second ago */
};

struct records__job;

struct gtm_records {
    struct gtm_records_opts opts;
    struct gtm_store *store; /* NULL before the start and after the stop */
    struct gtm_store_watch *watch;
    struct gtm_timer *look;
    struct gtm_map *zones;
    bool news;   /* opts.changed is owed */
    bool missed; /* a change of the store, for want of memory */
    unsigned seconds;
    int64_t run_s; /* a second by the time of day, and the commits of all nodes in it */
    unsigned run_commits;
    struct records__job *queue;  /* in their order; the first is worked on */
    struct records__job *stored; /* they wait for this node's answers */
    size_t waiting;              /* both together */
    bool busy;                   /* the store owes an answer */
    uint64_t ends[GTM_RECORDS_ENDS];
};

/* records.c */
/* Is the zone's table of that version, or a later one, answered here? Also if none can be. */
bool records__answered(const struct gtm_records *r, const char *zone, uint64_t version);
/* Its place in the intent that is in force, if it takes records; else -1. */
int records__place(const struct gtm_records *r, const char *zone);
/* Why the zone takes no records; static. NULL: it does. */
const char *records__closed(const struct gtm_records *r, const char *zone);

/* follow.c */
void records__key(const char *zone, const char *last, char out[RECORDS__KEY_BYTES]);
void records__zone_free(void *zone);
/* Of an entry of the store: its zone is to be read. GTM_ENOMEM. */
int records__note(void *records, const struct gtm_store_entry *entry);
void records__follow(struct gtm_records *r);
struct records__commit {
    const char *name;
    const uint8_t *apex;
    const struct records__zone *zone;         /* NULL: the store has nothing of it */
    const struct records__decision *decision; /* NULL: it only tidies */
    const struct gtm_audit_entry *entry;      /* NULL with that */
    uint64_t version;
    gtm_store_done_fn *done;
    void *arg;
};
/* Errors as those of gtm_store_commit and records__plan. */
int records__commit(struct gtm_records *r, const struct records__commit *commit,
                    struct gtm_error *err) GTM_MUST_CHECK;
void records__tidy(struct gtm_records *r);

/* change.c */
void records__work(struct gtm_records *r);
void records__end_all(struct gtm_records *r);

#endif
