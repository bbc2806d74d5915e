/* SPDX-License-Identifier: Apache-2.0
 *
 * The part `writers` (part.h) moves primaries out of the drill's region and back. part_writers.c
 * moves the groups, part_writers_check.c checks them before and after, and part_writers_ledger.c
 * measures. For that, one agent in each region, a vantage, writes rows into a table, the ledger
 * (replication/core/drills/ledger.h). Control thread. The stored structs' members are JSON keys.
 */
#ifndef GTM_FAILOVER_DRILLS_WRITERS_INT_H
#define GTM_FAILOVER_DRILLS_WRITERS_INT_H

#include "gtm/failover/drills/part.h"
#include "replication/core/drills/ledger.h"

#define WRITERS_MAX 32 /* groups of one run: its record is one value of the store */

/* How far a group is. A stage is committed before its work is done. */
enum writers__stage {
    WRITERS_NOTED = 0, /* only its original state is recorded */
    WRITERS_OPENS,     /* agents begin to write the ledger */
    WRITERS_LEAVES,    /* the switchover out of the region */
    WRITERS_ARRIVES,   /* until every vantage has written to the new primary */
    WRITERS_AWAY,
    WRITERS_RETURNS, /* the switchover back */
    WRITERS_LANDS,   /* as ARRIVES, after that */
    WRITERS_COUNTS,  /* agents count their rows */
    WRITERS_REMOVES, /* the ledger is removed */
    WRITERS_CLOSED,
    WRITERS_STAGES
};

/* One switchover of a group. */
struct writers__move {
    char operation[GTM_OPERATION_ID_BYTES]; /* chosen ahead, so that none is begun twice */
    uint32_t forecast_ms;
    bool ended, claimed, done; /* it is over; it reached the step `claim`; it succeeded */
    uint32_t took_ms; /* from its claim to its end; 0 = unknown: clocks differ, or were set */
    bool risked;      /* its positions do not show that nothing was lost */
    bool reached;     /* every vantage has written after it */
};

/* A group that the drill moves: an element of "groups" in the part's data. */
struct writers__group {
    char group[REPL_NAME_BYTES];
    char home[REPL_NAME_BYTES], to[REPL_NAME_BYTES]; /* the primary before the drill; the target */
    unsigned acks, voters, standbys;                 /* before the drill */
    bool has_rto;
    uint64_t rto_ms, rpo_ms;
    enum writers__stage stage;
    int64_t since_ms; /* when the stage began; Unix time */
    int64_t epoch;    /* as the drill found or left it; any other means that somebody else acted */
    char yielded[REPL_TEXT_BYTES]; /* why the drill leaves it to others; "" = it does not */
    struct writers__move out, back;
    unsigned back_tries; /* moves back that failed before they had stopped writes */
    struct repl_ledger_order ledger;
    int64_t ordered_ms;        /* when `ledger` was last written for the agents */
    bool no_ledger, rows_stay; /* its driver has no ledger; the ledger was not removed */
    unsigned vantages_count;
    struct writers__vantage {
        char member[REPL_NAME_BYTES], region[REPL_NAME_BYTES];
        bool absent; /* it wrote nothing before the move, and is not waited for */
        struct repl_ledger_tally tally;
    } vantages[REPL_LEDGER_VANTAGES_MAX];
};

/* One group in one turn. */
struct writers__turn {
    struct drills__run *run;
    struct writers__group w;
    struct gtm_group_now now;
    const struct repl_view *view; /* NULL: the group cannot be read, and err says why */
    struct gtm_error err;
    int64_t now_ms;
    char text[REPL_TEXT_BYTES];
};

/* part_writers.c */
extern const struct gtm_codec_field writers__fields[]; /* of struct writers__group */
/* Reads the group t->w.group into t->now and t->view, sets t->now_ms, and clears t->text. */
void writers__read_group(struct writers__turn *t);
/* Returns gtm_groups_clients_json for a move that has succeeded, else NULL. The caller frees it. */
struct gtm_json *writers__clients(const struct writers__turn *t, const struct writers__move *move);
/* Counts the clients that were in the state `was`, and have (`back`) or have not reconnected. */
unsigned writers__count_clients(const struct gtm_json *clients, const char *was, bool back);
/* Calls visit for each group in data, and saves what that changes in t->w. Returns WAIT if any
 * does, else STUCK if any does, else DONE. text, which may be NULL, gets the first such group's
 * t->text. */
enum gtm_check_result writers__each(struct drills__run *run, struct gtm_json *data,
                                    enum gtm_check_result (*visit)(struct writers__turn *t),
                                    char *text);
/* Formats t->text, with the group's name in front, and returns `result`. */
GTM_PRINTF(3, 4)
enum gtm_check_result writers__status(struct writers__turn *t, enum gtm_check_result result,
                                      const char *fmt, ...);
/* Returns the time in the present stage. A clock that was set back counts as time passed. */
static inline uint64_t writers__waited_ms(const struct writers__turn *t)
{
    return (uint64_t)(t->now_ms > t->w.since_ms ? t->now_ms - t->w.since_ms
                                                : t->w.since_ms - t->now_ms);
}

/* part_writers_check.c: the part's `precheck`, which also chooses the groups, and its `verify`. */
void writers__precheck(struct drills__run *run, struct gtm_json *data);
void writers__verify(struct drills__run *run, struct gtm_json *data);

/* part_writers_ledger.c */
/* Chooses the vantages, and the DNS name through which they write. It needs t->view. */
void writers__plan_ledger(struct writers__turn *t);
/* Writes, renews or removes the agents' ledger order to match the stage. Returns whether the store
 * matches already. */
bool writers__sync_ledger(struct writers__turn *t);
/* These wait for the stages OPENS, ARRIVES or LANDS, COUNTS and REMOVES, and return true when the
 * stage is over. They describe the wait in t->text, and enforce their own time limits. */
bool writers__opened(struct writers__turn *t);
bool writers__reached(struct writers__turn *t, struct writers__move *move);
bool writers__counted(struct writers__turn *t);
bool writers__removed(struct writers__turn *t);
void writers__report(struct drills__run *run, struct gtm_json *data); /* the part's `report` */

#endif
