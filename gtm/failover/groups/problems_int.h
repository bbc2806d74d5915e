/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files that check one group for problems share. All is borrowed for the call,
 * on the loop's thread, and nothing fails.
 */
#ifndef GTM_FAILOVER_GROUPS_PROBLEMS_INT_H
#define GTM_FAILOVER_GROUPS_PROBLEMS_INT_H

#include "gtm/base/str.h"
#include "gtm/failover/groups/groups_int.h"

#include <stdarg.h>
#include <stdio.h>

/* The check of one group, which adds its problems to `list`. */
struct check {
    const struct gtm_groups *groups;
    struct gtm_problem_list *list;
    const char *name; /* of the group */
    const struct repl_view *view;
    const struct gtm__group *group;
    bool waited;      /* etcd and the spec have been there long enough to tell who is silent */
    int64_t since_ms; /* of the next problem alone; 0 = unknown */
    char subject[2 * REPL_NAME_BYTES + 8], hint[2 * REPL_TEXT_BYTES];
};

/* Makes a member or pooler the subject of the next problems; with NULL, the group itself. */
static inline void select_subject(struct check *c, const char *name)
{
    snprintf(c->subject, sizeof(c->subject), REPL_PREFIX "%s%s%s", c->name, name ? "/" : "",
             name ? name : "");
}

/* Formats the hint of a problem. It is valid until the next call. */
static inline GTM_PRINTF(2, 3) const char *hint(struct check *c, const char *fmt, ...)
{
    GTM_VSNPRINTF(c->hint, sizeof(c->hint), fmt);
    return c->hint;
}

static inline const char *show_hint(struct check *c)
{
    return hint(c, "gtmctl replication show %s", c->name);
}

/* Adds a problem of the subject that select_subject has chosen; fmt makes its detail. */
static inline GTM_PRINTF(5, 6) void add_problem(struct check *c, enum gtm_problem_severity severity,
                                                const char *name, const char *fix, const char *fmt,
                                                ...)
{
    const struct gtm_problem problem = {severity, name, c->subject, fix, c->since_ms};
    char detail[1024];
    GTM_VSNPRINTF(detail, sizeof(detail), fmt);
    gtm_problem_add(c->list, &problem, "%s", detail);
    c->since_ms = 0;
}

/* Adds GroupUnprotected and LagBeyondRpo. Call it only for an initialised group that has a working
 * primary and no operation. */
void gtm_groups__check_voters(struct check *c);
/* Adds WritesWait if the primary lacks the acknowledgements to commit. `moving`: an operation has
 * just activated it, so the voters get a moment to connect. */
void gtm_groups__check_commits(struct check *c, bool moving);
/* preflight.c. Adds problems for the defects in the setup of the members. It changes the subject.
 */
void gtm_groups__check_preflight(struct check *c);
/* problems_loss.c. The first adds WritesLost. The second adds LostRowsKept and TailKept, for the
 * member that is the subject. */
void gtm_groups__check_loss(struct check *c);
void gtm_groups__check_kept(struct check *c, const struct repl_member *member,
                            const struct repl_report *report);
/* undo.c. Adds the problems of the group's delayed member. It changes the subject. */
void gtm_groups__check_undo(struct check *c);
/* clients.c. Adds ClientsNotBack and ConnectionsNearLimit. It changes the subject. */
void gtm_groups__check_clients(struct check *c);
/* clients.c. Returns why clients cannot write through that pooler, as borrowed text; or NULL. */
const char *gtm_groups__why_proxy_blocks(const struct check *c,
                                         const struct repl_pooler_report *proxy);
/* risks.c. Adds the risks that the agents of members and poolers report. It changes the subject. */
void gtm_groups__check_risks(struct check *c);
/* home.c. Adds PrimaryAway if the primary is outside its home region, unless a drill that is still
 * running has moved it. In the first minute it does so only if the member at home already
 * replicates. It changes the subject. */
void gtm_groups__check_home(struct check *c, const struct repl_group *group);

#endif
