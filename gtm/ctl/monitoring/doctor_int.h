/* SPDX-License-Identifier: Apache-2.0
 *
 * What the checks of gtmctl doctor share. All of it is pure. See doctor.h.
 */
#ifndef GTM_CTL_MONITORING_DOCTOR_INT_H
#define GTM_CTL_MONITORING_DOCTOR_INT_H

#include "gtm/ctl/monitoring/doctor.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/show.h"

#define DOCTOR_DAY_MS     INT64_C(86400000)
#define DOCTOR_TEXT_BYTES 1024

enum doctor__status { DOCTOR_FAIL = 0, DOCTOR_WARNING, DOCTOR_UNKNOWN, DOCTOR_STATUSES };

/* One check while it is made. It passes if it has a summary and no finding. */
struct doctor__check {
    const struct ctl_doctor_facts *facts;
    const char *node;               /* the one that was asked */
    const struct gtm_json *cluster; /* of its status; NULL on a standalone node */
    struct gtm_json *findings[DOCTOR_STATUSES];
    char summary[DOCTOR_TEXT_BYTES];
    bool skipped;
};

/* All members but the status may be NULL, and all are copied. */
struct doctor__finding {
    enum doctor__status status;
    const char *subject; /* as in problems; a problem with this subject is not repeated */
    const char *remedy;
    const char *command; /* a gtmctl command that runs as it stands */
    const struct gtm_json *records;
};

void doctor__find(struct doctor__check *c, const struct doctor__finding *finding, const char *fmt,
                  ...) GTM_PRINTF(3, 4);
/* The most frequent findings. The command or the remedy may be NULL. */
#define doctor__unknown(c, try_this, ...)                                                       \
    doctor__find(c, &(struct doctor__finding){.status = DOCTOR_UNKNOWN, .command = (try_this)}, \
                 __VA_ARGS__)
#define doctor__warn(c, do_this, ...)                                                         \
    doctor__find(c, &(struct doctor__finding){.status = DOCTOR_WARNING, .remedy = (do_this)}, \
                 __VA_ARGS__)
/* Sets the summary, which is shown if nothing is found. */
void doctor__pass(struct doctor__check *c, const char *fmt, ...) GTM_PRINTF(2, 3);
/* Says why the check does not apply. */
void doctor__skip(struct doctor__check *c, const char *why);
/* Returns the root of an answer, or NULL after a finding that says why there is none. */
const struct gtm_json *doctor__need(struct doctor__check *c, enum ctl_source source);

bool doctor__is(const struct gtm_json *object, const char *key, const char *word);
/* Returns an RFC 3339 member as Unix time, or 0. */
int64_t doctor__time(const struct gtm_json *object, const char *key);
/* Writes "3 days" or "1 minute", and returns out. */
const char *doctor__span(int64_t ms, char out[CTL_AGE_BYTES]);

/* doctor_cluster.c */
void doctor__nodes(struct doctor__check *c);
void doctor__etcd(struct doctor__check *c);
void doctor__clocks(struct doctor__check *c);
void doctor__versions(struct doctor__check *c);
/* doctor_credentials.c */
void doctor__certificates(struct doctor__check *c);
void doctor__secret_key(struct doctor__check *c);
/* doctor_readiness.c */
void doctor__delegation(struct doctor__check *c);
void doctor__standbys(struct doctor__check *c);
void doctor__tuning(struct doctor__check *c);
void doctor__alerts(struct doctor__check *c);
void doctor__snapshot(struct doctor__check *c);
void doctor__drill(struct doctor__check *c);

#endif
