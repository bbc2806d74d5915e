/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent does next for its database. group.h explains the terms. The functions are pure, but
 * for the `struct repl_runtime` that the caller keeps, so the agent and the simulator run the same
 * round:
 *
 *     inspection ► repl_member_next ► report ► the action is carried out ► repl_member_note_result
 *
 * Rounds must not overlap, so that each inspection is later than the last action. After an action
 * that succeeded, the next round follows at once; otherwise after repl_member_pause_ms, or when
 * `own` or `sync` change. replication/driver/driver.h says what each action must achieve, and
 * invariants.c what no round may ever decide. `me` is the index of the agent's member.
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_MEMBER_H
#define GTM_REPLICATION_CORE_MEMBER_MEMBER_H

#include "replication/core/checks/condition.h"
#include "replication/core/member/lease.h"

/* The agent's persistent state. It is written to disk (REPL_DO_SAVE_STATE) before the agent acts on
 * it. All zero at first. */
struct repl_saved_state {
    int64_t epoch; /* with state and sync_version: nothing older is obeyed */
    enum repl_state state;
    int64_t sync_version;
    int64_t joined;     /* as in the spec; if it differs, the member has left and rejoined */
    uint64_t system_id; /* the database whose timelines the next three count; 0 = not known yet */
    uint32_t led;       /* the timeline that it was given to write; 0 = it has followed since */
    uint32_t known;     /* the last timeline on which it is known to hold the group's records */
    uint32_t aim;       /* its upstream's, as `own` gave it when it was last sent there */
    bool promoting;     /* a promotion may still happen, whatever the server answered */
    bool tainted;       /* it wrote without permission: its timeline may have forked */
};

/* What a log voter's REBUILD must preserve (V2 and V5 in log_voter.h). */
struct repl_log_restart {
    uint64_t latest_lsn; /* no standby could continue a log that begins after this */
    bool intact;         /* its position is not before anything that it has acknowledged */
    bool fences;         /* it is intact, and a failover needs it */
};

/* An action with its parameters. A comment in capitals names the kinds that use a field. */
struct repl_action {
    enum repl_action_kind kind;
    int member;                     /* FOLLOW, REWIND, REBUILD, KEEP: from whom */
    int64_t epoch;                  /* own.epoch */
    uint32_t timeline;              /* PROMOTE begins it; REWIND, REBUILD, KEEP: the source's */
    struct repl_quorum quorum;      /* ARM, PROMOTE, START_PRIMARY */
    struct repl_position fork;      /* REWIND, REBUILD: where its own tail begins; may be unknown */
    struct repl_position start;     /* KEEP: from where; and a new `timeline` begins at `fork` */
    struct repl_position stopped;   /* a sponsor's KEEP: its end, to send to `member`; else zero */
    struct repl_position must_hold; /* START_PRIMARY fails if its WAL ends before; may be zero */
    uint32_t rebuilds;              /* own.rebuilds */
    bool guarded;      /* START_PRIMARY: a proof rests on the guard; without one it fails */
    bool untouched;    /* SET_UP: no quorum is gtm's yet, so no seal rests on one */
    bool keeps_data;   /* REBUILD: the old data stays until the new copy is whole, or it fails */
    bool min_replicas; /* ARM of a database in memory: no write without a standby */
    struct repl_saved_state saved;          /* SAVE_STATE */
    struct repl_delay_setting delay;        /* DELAY, REPLAY, KEEP_TAIL */
    struct repl_log_restart log;            /* REWIND and REBUILD of a log voter */
    struct repl_search search;              /* SEARCH */
    char operation[GTM_OPERATION_ID_BYTES]; /* own.operation */
};

/* All that an agent keeps about one member between rounds. At a start it is zero, but for `saved`,
 * which comes from the disk, and lease.run. */
struct repl_runtime {
    struct repl_saved_state saved;
    struct repl_position reached, confirmed; /* as in its report */
    bool lacks_log;        /* it was found with less than those, and has not caught up since */
    bool quorum_lapsed;    /* it has REPL_DEFECT_QUORUM_LAPSED */
    uint64_t unwatched_ms; /* as in its report */
    uint64_t past_read_ms; /* when these were read from the previous run's report; 0 = not yet */
    struct repl_lease lease;
    uint64_t down_since_ms; /* since when the primary does not serve; 0 = it does */
    struct repl_clocks clocks;
    uint64_t sealing_ms; /* since when it knows of the present seal; 0 = there is none */
    int64_t defer_epoch; /* in which its kill was last deferred (call_off.c), and since when */
    uint64_t defer_ms;
    uint64_t named_ms;         /* when the writer's name last answered it */
    uint32_t started_timeline; /* on which it last started its server as the primary */
    uint32_t kept_timeline;    /* for which its keeper was last started, and when */
    uint64_t kept_ms;
    bool keep_failed;
    bool unit_stops; /* set by the agent: systemd stops the server, or has stopped it */
    bool rebound;    /* it was restarted, and has not listened on its address since */
    uint64_t stopping_ms, idle_ms; /* since when it announces a stop; … and no move runs */
    uint32_t rebuilds;             /* as in its report */
    char prepared[GTM_OPERATION_ID_BYTES]; /* the operation of its last CHECKPOINT */
    bool rebuilt;                          /* since it was tainted */
    enum repl_action_kind last;            /* the last action tried; each repetition waits longer */
    enum repl_role last_role;              /* of the database, in the previous round */
    unsigned tries, rewinds_failed;
    uint64_t tried_ms, rewind_failed_ms, copied_ms, copy_failed_ms;
    char failure[REPL_TEXT_BYTES];        /* why that failed; "" = it did not */
    char rewind_failure[REPL_TEXT_BYTES]; /* of the last of `rewinds_failed` */
};

/* Decides on the next action from the driver's inspection, `db`. `me` must be a member's index.
 * Fills ret_report up to `trouble`, and leaves the rest of it as it is. */
void repl_member_next(struct repl_runtime *runtime, const struct repl_view *view, int me,
                      const struct repl_database *db, struct repl_action *ret_action,
                      struct repl_report *ret_report);
/* Completes a report that is about to be written with what must not be forgotten of the member's
 * past. The report in etcd is the only copy of that which a restored host does not take back. */
void repl_report_keep_past(const struct repl_runtime *runtime, const struct repl_view *view, int me,
                           struct repl_report *report);
/* Records the result of the action. failure is NULL if it succeeded. */
void repl_member_note_result(struct repl_runtime *runtime, const struct repl_action *action,
                             const char *failure, uint64_t now_ms);
/* Returns true if the member may promote itself in this epoch, as the target of a direct move. */
bool repl_is_direct_target(const struct repl_own *own, int member);
/* Returns how long to wait for the next inspection after a round without an action. */
uint32_t repl_member_pause_ms(const struct repl_view *view, int me,
                              const struct repl_report *report);
/* Returns true if the running action is of no use any more, so that the agent should cancel it. */
bool repl_action_is_obsolete(const struct repl_runtime *runtime, const struct repl_view *view,
                             const struct repl_action *action);
/* Returns true if the agent should hold this report back for a moment, because a move waits for one
 * that is about to follow and would queue behind it for a whole commit. */
bool repl_report_is_premature(const struct repl_view *view, int me,
                              const struct repl_report *report);
/* Returns the estimate of a round trip after one more sample. Queues only add to a round trip, so
 * the estimate follows a shorter one at once, and a longer one slowly. 0 = unknown. */
uint32_t repl_usual_ms(uint32_t usual_ms, uint64_t took_ms);
/* Returns true if others wait for something that `report` has and the last one, `written`, lacks.
 * The agent then writes it at once, and otherwise REPL_REPORT_MS after the last one. */
bool repl_report_is_urgent(const struct repl_view *view, int me, const struct repl_report *written,
                           const struct repl_report *report);

#endif
