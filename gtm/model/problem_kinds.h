/* SPDX-License-Identifier: Apache-2.0
 *
 * The one definition of each kind of problem: its title, what can cause it, what it means for
 * users, and which check of `gtmctl doctor` reports it. Its severity, detail and hint depend on the
 * case, so they come from the code that raises it (gtm/base/problems.h).
 *
 * The table is static, and any thread may read it.
 */
#ifndef GTM_MODEL_PROBLEM_KINDS_H
#define GTM_MODEL_PROBLEM_KINDS_H

#include <stddef.h>

/* What a problem is about, if the loss of a region or a host can explain it. */
enum gtm_affected {
    GTM_AFFECTS_OTHER = 0,
    GTM_AFFECTS_ENDPOINTS, /* the unhealthy endpoints of the subject pool/NAME */
    GTM_AFFECTS_VANTAGES,  /* the regions that should have a vote, and have none */
    GTM_AFFECTS_NODE,      /* node/NAME */
    GTM_AFFECTS_PROBER,    /* a node's health checks; the subject is its bare name */
    GTM_AFFECTS_MEMBER,    /* group/GROUP/MEMBER */
    GTM_AFFECTS_STANDBYS,  /* the standbys of group/NAME that do not follow */
    GTM_AFFECTED_KINDS
};

/* What a problem means for users (headline.h). */
enum gtm_impact {
    GTM_IMPACT_NONE = 0,
    GTM_IMPACT_POOL,        /* the names of a pool are not served */
    GTM_IMPACT_ZONE,        /* a zone is not served */
    GTM_IMPACT_REQUESTS,    /* if critical: requests fail, although names and databases are up */
    GTM_IMPACT_NO_WRITES,   /* if critical: writes fail, whatever the database's health says */
    GTM_IMPACT_SLOW_WRITES, /* writes are delayed */
    GTM_IMPACT_MEMBERS      /* part of a database is out, which is no news if all of it is down */
};

/* The check of `gtmctl doctor` that reports a problem. */
enum gtm_doctor_check {
    GTM_CHECK_OTHER = 0, /* the last one, "problems" */
    GTM_CHECK_NODES,
    GTM_CHECK_ETCD,
    GTM_CHECK_CERTIFICATES,
    GTM_CHECK_SECRET_KEY,
    GTM_CHECK_CLOCKS,
    GTM_CHECK_DELEGATION,
    GTM_CHECK_STANDBYS,
    GTM_CHECK_ALERTS,
    GTM_CHECK_SNAPSHOT,
    GTM_CHECK_DRILL
};

/* A kind without causes is always listed by itself, so that a new one is not hidden by mistake. */
struct gtm_problem_kind {
    const char *name;
    /* The headline of an alert: the effect, then the cause. @ is the subject without its noun,
     * such as "www" of "pool/www". */
    const char *title;
    enum gtm_affected affects;
    /* The kinds that cause it when they are critical; each list ends with NULL, or is NULL. Those
     * of the second count only if they are about the same object, or about a member's group. */
    const char *const *causes, *const *object_causes;
    enum gtm_impact impact;
    enum gtm_doctor_check check;
    bool fails; /* it fails that check even as a warning */
};

extern const struct gtm_problem_kind gtm_problem_kinds[];
extern const size_t gtm_problem_kinds_count;

/* Never NULL. A name that this version does not know, such as one from a later node, gets a kind
 * that is all zero. */
const struct gtm_problem_kind *gtm_problem_kind(const char *name);
bool gtm_problem_is_known(const char *name);

#endif
