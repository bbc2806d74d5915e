/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes that have bypassed a primary's binary log (sql_log_bin = 0). No server counts them, so:
 *
 *   1. The primary's agent watches the counters of the accounts that may switch the log off.
 *   2. After they have written, it compares what has changed with one standby (compare.c).
 *   3. If that differs, it gives its data a new mark: a comment on gtm.ledger, outside the log. A
 *      standby can get the mark only together with the changes, by a copy.
 *   4. A standby without the primary's mark is `incomplete`, and asks for a copy. The core lets one
 *      at a time have it (repl__begin_wanted_copy).
 *
 * See mysql_int.h for threads and errors. struct ms owns one struct ms_watch.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_UNLOGGED_INT_H
#define GTM_REPLICATION_DRIVER_MYSQL_UNLOGGED_INT_H

#include "replication/driver/mysql/status_int.h"

#define MS_MARK_COMMENT "gtm has found unlogged changes: "
#define MS_SCAN_COMMENT "/* gtm compares */"
#define MS_WATCHED_MAX  256u /* accounts; the others are covered only by the regular comparisons */

struct ms;
struct ms_text;

/* --- compare.c --- */

/* A primary's comparisons. It remembers the catalog as of the last one that has ended. */
struct ms_comparer;
enum ms_outcome {
    MS_IDLE = 0, /* none runs */
    MS_COMPARING,
    MS_DOUBTING, /* it runs, and a difference has lasted */
    MS_SAME,     /* these three are returned once */
    MS_DIFFERENT,
    MS_UNFINISHED
};
struct ms_comparer *ms_comparer_new(void);           /* NULL without memory */
void ms_comparer_free(struct ms_comparer *comparer); /* ends its thread; NULL is fine */
/* Begins a comparison on a thread of its own. `thorough`: of large tables too, and what stays
 * undecided makes it MS_UNFINISHED, with a `where` that is not "". Only while none runs. */
bool ms_compare(struct ms *ms, struct ms_comparer *comparer, int standby, bool thorough);
/* With MS_DIFFERENT, `where` gets the name of the table or other object. At any end, *ret_busy_ms
 * is the time that it has cost the primary. */
enum ms_outcome ms_comparer_poll(struct ms_comparer *comparer, char where[REPL_DETAIL_BYTES],
                                 uint64_t *ret_busy_ms);
void ms_comparer_cancel(struct ms_comparer *comparer);            /* the next poll or so ends it */
bool ms_comparer_awaits_beat(const struct ms_comparer *comparer); /* NULL is fine */

/* --- unlogged.c --- */

/* What the counters say of the time since the last comparison began. */
enum ms_evidence {
    MS_NO_WRITES = 0,
    MS_WRITES,         /* a privileged account has written, and has also logged or rolled back */
    MS_UNLOGGED_WRITES /* it has done neither */
};
struct ms_account_counts {
    uint64_t name; /* a hash */
    uint64_t rows, statements, logged, rollbacks;
};
struct ms_watch {
    uint64_t server; /* the start of the process that the rest is about */
    struct ms_account_counts accounts[MS_WATCHED_MAX];
    size_t accounts_count;
    bool has_counts, has_open_writes;
    uint64_t schema_changes;
    enum ms_evidence pending, compared;     /* for the next comparison; for the one that runs */
    char suspect[REPL_DETAIL_BYTES];        /* the account of the last MS_UNLOGGED_WRITES */
    char operation[GTM_OPERATION_ID_BYTES]; /* the last move that it has seen */
    bool urgent; /* that move waits for a comparison that begins at urgent_ms or later */
    uint64_t urgent_ms, retry_ms, hopeless_ms;
    struct ms_comparer *comparer;
    int standby;                 /* of the last comparison */
    uint64_t began_ms, found_ms; /* when that began; when the last mark was made */
    uint64_t due_ms, trusted_ms; /* for the next one; for the next that is thorough */

    /* A standby */
    struct repl_position missed_at; /* where its applier has missed data; timeline 0: nowhere */
    uint64_t asked_ms, lacks_ms, extra_ms;
};

/* In the first inspection: takes over what a primary had reported before its host was restored. */
void ms_recall_unlogged_changes(struct ms *ms);
/* In each inspection of a server that answers, before ms_inspect_primary or a standby's error. */
void ms_watch_primary(struct ms *ms, struct repl_database *db);
void ms_watch_standby(struct ms *ms, struct repl_database *db);
/* When it has closed for writes: notes what the last moments add. */
void ms_watch_closed_primary(struct ms *ms);
void ms_end_watch(struct ms *ms); /* on a server that is no primary, or does not run */
/* Ends a comparison's scan on this server, of any role, if it holds somebody up. */
void ms_end_blocking_scans(struct ms *ms);
bool ms_lacks_mark(const struct ms *ms); /* a primary's mark is not in its data yet */
bool ms_write_mark(struct ms *ms);
/* Whether this member's data may have unlogged changes that the primary lacks. */
bool ms_has_unique_changes(const struct ms *ms);
/* Whether a copy may delete such changes for lack of space, so that an operator must decide. */
bool ms_copy_may_discard(const struct ms *ms);
/* Says how a standby differs from the primary for this reason; "" = it does not. */
struct ms_text ms_lacked_changes(const struct ms *ms);

#endif
