/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent does next for its member. Pure: the agent and the simulator run the same round,
 *
 *     the driver looks ► repl_member_next ► report ► the action is carried out ► repl_member_did
 *
 * one at a time, so that a look is always younger than the last action. After an action that went
 * well the next round follows at once, else after repl_member_pause_ms or when `own` or `sync`
 * change. What each action must achieve is in replication/driver/driver.h.
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_H
#define GTM_REPLICATION_CORE_MEMBER_H

#include "replication/core/condition.h"
#include "replication/core/grant.h"

/* On the agent's disk before anything is done on the strength of it. All zero at first. */
struct repl_memory {
    int64_t epoch; /* with state and sync_version: nothing older is obeyed */
    enum repl_state state;
    int64_t sync_version;
    int64_t joined;     /* as in the spec: with another it has been out of the group since */
    uint64_t system_id; /* the database whose timelines the next three count; 0 = not known yet */
    uint32_t led;       /* the timeline that it was given to write; 0 = it has followed since */
    uint32_t known;     /* the last timeline on which it is known to hold the group's records */
    uint32_t aim;       /* its upstream's, as `own` gave it when it was last sent there */
    bool promoting;     /* a promotion may still happen, whatever the server answered */
    bool tainted;       /* it was a writer without leave: its timeline may have a twin */
};

struct repl_action {
    enum repl_action_kind kind;
    int member;                   /* FOLLOW, REWIND, REBUILD, KEEP: from whom */
    int64_t epoch;                /* own.epoch */
    uint32_t timeline;            /* PROMOTE begins it; REWIND, REBUILD, KEEP: the source's */
    struct repl_quorum quorum;    /* ARM, PROMOTE, START_PRIMARY */
    struct repl_position fork;    /* REWIND, REBUILD: where its own tail begins; may be unknown */
    struct repl_position start;   /* KEEP: from where; and a new `timeline` begins at `fork` */
    struct repl_position stopped; /* KEEP for an heir: for `member` to be told; else zero */
    uint32_t rebuilds;            /* own.rebuilds */
    bool guarded;              /* START_PRIMARY: a proof rests on the guard; without one it fails */
    bool untouched;            /* SET_UP: no quorum is gtm's yet, so no seal rests on one */
    bool tether;               /* ARM of a database in memory: no write without a standby */
    struct repl_memory memory; /* REMEMBER */
    char operation[GTM_OPERATION_ID_BYTES]; /* own.operation */
};

/* An agent's mind on one member. At a start: zero, with `memory` from the disk, and grant.run. */
struct repl_mind {
    struct repl_memory memory;
    struct repl_position reached; /* as in its report */
    bool recalled;                /* that, from the report of the agent before */
    struct repl_grant grant;
    uint64_t down_since_ms;
    struct repl_clocks clocks;
    uint64_t sealing_ms; /* since when it knows of the present seal; 0 = there is none */
    int64_t stays_epoch; /* in which it was last left running for a recall, and since when */
    uint64_t stays_ms;
    uint64_t named_ms;         /* when the writer's name last answered it */
    uint32_t started_timeline; /* on which it last started its server as the primary */
    uint32_t kept_timeline;    /* for which its keeper was last started, and when */
    uint64_t kept_ms;
    bool keep_failed;
    uint32_t rebuilds; /* as in its report */
    char prepared[GTM_OPERATION_ID_BYTES];
    bool rebuilt;               /* since it was tainted */
    enum repl_action_kind last; /* tried; the same again waits longer each time */
    unsigned tries, rewinds_failed;
    uint64_t tried_ms, rewind_failed_ms, copied_ms;
    char failure[REPL_TEXT_BYTES];        /* of that; "" = none */
    char rewind_failure[REPL_TEXT_BYTES]; /* of the last of `rewinds_failed` */
};

/* Fills ret_report up to `trouble`, and leaves the rest of it. */
void repl_member_next(struct repl_mind *mind, const struct repl_view *view, int me,
                      const struct repl_database *db, struct repl_action *ret_action,
                      struct repl_report *ret_report);
/* failure NULL: it went well. */
void repl_member_did(struct repl_mind *mind, const struct repl_action *action, const char *failure,
                     uint64_t now_ms);
/* May it promote itself in this epoch, as the target of a direct handover or failover? */
bool repl_is_heir(const struct repl_own *own, int member);
/* Until the next look, when nothing was done. */
uint32_t repl_member_pause_ms(const struct repl_view *view, int me,
                              const struct repl_report *report);
/* Is the action that runs of no use any more, so that it should be broken off? */
bool repl_member_overtaken(const struct repl_mind *mind, const struct repl_view *view,
                           const struct repl_action *action);
/* Does a move wait for a report that is about to follow? That one would queue behind this one for a
 * whole commit, so this one is held back for a moment. */
bool repl_report_is_premature(const struct repl_view *view, int me,
                              const struct repl_report *report);
/* What a round trip usually takes, after one more. Queues only add to it, so it follows a shorter
 * one at once, and a longer one slowly. 0 = unknown. */
uint32_t repl_usual_ms(uint32_t usual_ms, uint64_t took_ms);
/* Does somebody wait for this? Then it is written at once, else REPL_REPORT_MS after the last. */
bool repl_report_is_news(const struct repl_view *view, int me, const struct repl_report *written,
                         const struct repl_report *report);

#endif
