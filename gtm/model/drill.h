/* SPDX-License-Identifier: Apache-2.0
 *
 * The words of drills, and where they stand in the store. Pure; any thread.
 *
 * A run is an operation of kind "drill". All have one subject, so two never run at once, and none
 * holds a region or a group against anybody. Its `from` is the region that is left, its `to` the
 * drill's name, its `with` the level.
 *
 *     drill/run                  the record of the run that goes on: its report so far
 *     drill/stop                 {"operation", "by", "reason"}: an operator has ended it
 *     drill/state/<name>         the last slot of the schedule that was dealt with; past runs
 *     drill/kept/<name>          the reports that are kept of it
 *     archive/drill/<id>         a report; nodes of a cluster fetch it
 *     archive/drill-notes/<id>   what people added to it; goes with it
 */
#ifndef GTM_MODEL_DRILL_H
#define GTM_MODEL_DRILL_H

#include "gtm/model/intent.h"

#define GTM_DRILL_KIND          "drill"
#define GTM_DRILL_SUBJECT       "drill/any"
#define GTM_DRILL_RUN_KEY       "drill/run"
#define GTM_DRILL_STOP_KEY      "drill/stop"
#define GTM_DRILL_STATE_PREFIX  "drill/state/"
#define GTM_DRILL_KEPT_PREFIX   "drill/kept/"
#define GTM_DRILL_REPORT_PREFIX "archive/drill/"
#define GTM_DRILL_NOTES_PREFIX  "archive/drill-notes/"
#define GTM_DRILL_NEXT          "next"     /* as a region or a level: all in turn */
#define GTM_DRILL_EVACUATE      "evacuate" /* the plan that is built in */

enum gtm_drill_level {
    GTM_DRILL_EVALUATE = 0,
    GTM_DRILL_DRY_RUN,
    GTM_DRILL_ISOLATED,
    GTM_DRILL_RESTORE,
    GTM_DRILL_DRAIN,
    GTM_DRILL_SWITCHOVER,
    GTM_DRILL_FAULT,
    GTM_DRILL_LEVELS
};
#define GTM_DRILL_LEVEL_WORDS \
    "evaluate", "dry_run", "isolated", "restore", "drain", "switchover", "fault"
extern const char *const gtm_drill_level_words[GTM_DRILL_LEVELS];
/* Does it move users? */
static inline bool gtm_drill_moves(enum gtm_drill_level level)
{
    return level >= GTM_DRILL_DRAIN;
}

/* Does it start a database beside a standby? */
static inline bool gtm_drill_copies(enum gtm_drill_level level)
{
    return level == GTM_DRILL_ISOLATED || level == GTM_DRILL_RESTORE;
}

enum gtm_drill_outcome {
    GTM_DRILL_OPEN = 0, /* nothing speaks against it so far */
    GTM_DRILL_PASS,
    GTM_DRILL_FAIL,    /* it has found something: users suffered, or the world is not as it was */
    GTM_DRILL_ABORTED, /* it gave way: to an operator, a failover, an incident */
    GTM_DRILL_INCONCLUSIVE, /* it could not see */
    GTM_DRILL_PRECHECK_FAILED,
    GTM_DRILL_CAPACITY_FAILED,
    GTM_DRILL_OUTCOMES
};
extern const char *const gtm_drill_outcome_words[GTM_DRILL_OUTCOMES]; /* "", "PASS", … */

/* One item of the section `drills`, with its defaults. Borrows from that item. */
struct gtm_drill {
    const struct gtm_json *item; /* for keys that only one level has */
    const char *name;
    const char *plan;   /* NULL: the one that is built in */
    const char *region; /* with.region: a name, GTM_DRILL_NEXT, or "" */
    const char *schedule, *timezone;
    const char *calendar; /* NULL: none */
    bool rotates; /* level: next. Each run has its own `level`; without a run, that is drain */
    enum gtm_drill_level level;
    uint64_t duration_ms;
    uint64_t target_ms;   /* the longest time without an answer that passes */
    double max_remaining; /* the share of its traffic that the region may keep */
    double errors;        /* level fault: the share of requests that seem to fail; 0: a loss */
    bool overdue_lowers;  /* failovers of mode auto wait for an approval while it is overdue */
    const struct gtm_json *with, *abort; /* may be NULL */
};
void gtm_drill_read(const struct gtm_intent *intent, const struct gtm_json *item,
                    struct gtm_drill *ret);
bool gtm_drill_find(const struct gtm_intent *intent, const char *name, struct gtm_drill *ret);
/* Sets the level of that name, if there is one, and the target that follows from it. */
void gtm_drill_set_level(struct gtm_drill *drill, const char *word);

#endif
