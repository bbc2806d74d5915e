/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks the audit chain for all who ask on this node, one walk at a time, and remembers what came
 * of the last: a broken chain is the problem AuditBroken, and is checked again every minute until
 * it is whole. Nothing is checked before somebody asks. Loop's thread.
 *
 * Failure modes: a store that cannot be read says nothing about the chain; what was known stays.
 */
#ifndef GTM_COORD_AUDITOR_H
#define GTM_COORD_AUDITOR_H

#include "gtm/base/clock.h"
#include "gtm/base/problems.h"
#include "gtm/coord/audit.h"

#define GTM_AUDITOR_SOUND_MS  600000u /* that a walk over all entries counts as recent */
#define GTM_AUDITOR_BROKEN_MS 60000u

struct gtm_auditor;

/* Both borrowed. NULL: out of memory. */
struct gtm_auditor *gtm_auditor_new(struct gtm_store *store, const struct gtm_clock *clock);
/* After the store is closed, which ends what is under way. NULL is fine. */
void gtm_auditor_free(struct gtm_auditor *auditor);

/* checked_ms: when all entries were read last, Unix time. */
typedef void gtm_auditor_fn(void *arg, const struct gtm_audit_report *report, int64_t checked_ms);
/* By a walk over all entries that begins after this call. With `recent` an earlier one will do, and
 * only entries that came after it are read. done comes once, perhaps before the return; not after
 * GTM_ENOMEM. */
int gtm_auditor_ask(struct gtm_auditor *auditor, bool recent, gtm_auditor_fn *done,
                    void *arg) GTM_MUST_CHECK;
/* Every second while the store is open. */
void gtm_auditor_second(struct gtm_auditor *auditor);
void gtm_auditor_problems(const struct gtm_auditor *auditor, struct gtm_problem_list *list);

#endif
