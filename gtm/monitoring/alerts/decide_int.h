/* SPDX-License-Identifier: Apache-2.0
 *
 * What look.c and due.c share. See decide.h.
 */
#ifndef GTM_MONITORING_ALERTS_DECIDE_INT_H
#define GTM_MONITORING_ALERTS_DECIDE_INT_H

#include "gtm/monitoring/alerts/decide.h"

/* What routes go by. */
struct alert__what {
    const char *name, *subject;
    enum gtm_problem_severity severity;
};
/* Of a storm the subject is that of its first problem; ret_subject is room for it. */
struct alert__what alert__what_of(const struct alert *alert, char ret_subject[ALERT_TEXT_BYTES]);
#define ALERT__STORM_WORDS " and others"

bool alert__matches(const struct gtm_alert_route *route, const struct alert__what *what);
/* The shortest wait of the routes that match. False: none does. */
bool alert__wait(const struct gtm_intent *intent, const struct alert__what *what,
                 uint64_t *ret_wait_ms);
/* So long a problem must be gone to be over. */
uint64_t alert__hold_ms(uint64_t wait_ms);
/* How many living nodes come before this one, by name; `but` is not counted (may be NULL). */
unsigned alert__rank(const struct alert_here *here, const char *but);

#endif
