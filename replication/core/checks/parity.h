/* SPDX-License-Identifier: Apache-2.0
 *
 * What a PostgreSQL server uses and is able to do, so that a standby can be compared with its
 * primary: would the same things work once it has taken over? Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_PARITY_H
#define GTM_REPLICATION_CORE_CHECKS_PARITY_H

#include "gtm/model/codec.h"
#include "gtm/model/operation.h"

#define REPL_SLOTS_BYTES 512

/* Part of struct repl_defects. Lists have a comma between their names. */
struct repl_parity {
    bool known;        /* else it was not checked, or is another kind of database */
    bool logical;      /* wal_level */
    bool commit_times; /* track_commit_timestamp */
    bool summarizes;   /* summarize_wal */
    bool syncs_slots;  /* sync_replication_slots */
    bool feedback;     /* hot_standby_feedback */
    bool offers_slots; /* it has a physical slot for the stream of each other member */
    uint32_t slots_max, senders_max, workers_max, origins_max;
    uint32_t slots, subscriptions; /* logical slots; enabled subscriptions */
    uint32_t streams;              /* physical ones that do not use gtm's role */
    uint32_t archiver;             /* a hash of archive_command and archive_library */
    char readers[128];             /* of those streams, for people */
    char backups[64];              /* who makes a base backup now */
    char preloads[256];            /* shared_preload_libraries */
    char untuned[32]; /* of "wal_compression" and "autovacuum", those that nobody has set */
    /* The failover slots that would work after its promotion. "others #HASH" stands for what does
     * not fit. */
    char failover_slots[REPL_SLOTS_BYTES];
    char operation[GTM_OPERATION_ID_BYTES]; /* that had begun before all this was read; or "" */
};
extern const struct gtm_codec_field repl_parity_fields[];

struct repl_view;
struct repl_defects;
/* Adds to `defects` what follows from a comparison of the member's report with the primary's.
 * `primary` may be REPL_NOBODY. */
void repl_compare_parity(const struct repl_view *view, int member, int primary,
                         struct repl_defects *defects);
/* Returns true if the standby lacks a failover slot of the primary. */
bool repl_lacks_slots(const struct repl_view *view, int member);

/* What an agent needs to know of the others to keep failover slots working. */
struct repl_slot_sync {
    uint32_t members; /* whose agents would stream through a slot; 0 = nobody synchronises slots */
    uint32_t lagging; /* standbys that are set to synchronise slots, and lack one */
    bool cut;         /* `slots` does not name all */
    bool offered;     /* the primary's offers_slots */
    char slots[REPL_SLOTS_BYTES]; /* the primary's failover_slots */
};
/* Fills *ret from the members' last reports. */
void repl_slot_sync_of(const struct repl_view *view, struct repl_slot_sync *ret);
/* Returns true if the primary lists a failover slot of that name. If `cut`, it may have more. */
bool repl_slot_is_synced(const struct repl_slot_sync *sync, const char *slot);

#endif
