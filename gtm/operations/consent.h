/* SPDX-License-Identifier: Apache-2.0
 *
 * An undo, or an override of a rule with `people: 2`. As at an approve step of a plan, two
 * different users say yes to the same thing within a time: both send the same request. The first
 * changes nothing but
 *
 *     consent/<hash of the request>    {"v":1,"by":USER,"at_ms":…,"lasts_ms":…}
 *
 * which the commit of the second deletes, so that it is used once. Control thread.
 */
#ifndef GTM_OPERATIONS_CONSENT_H
#define GTM_OPERATIONS_CONSENT_H

#include "gtm/coord/store.h"
#include "gtm/traffic/state/state.h"

#define GTM_CONSENT_PREFIX   "consent/"
#define GTM_CONSENT_VALID_MS 900000
#define GTM_CONSENTS_MAX     64 /* that wait for a second person */

struct gtm_audit_entry;

/* Whether one of the rules in the list "a,b" takes two people to override. */
bool gtm_consent_is_needed(const struct gtm_intent *intent, const char *overridden);
/* Returns whether somebody other than put->owner has agreed, recently and to an order that lasts as
 * long. Then *ret_use, which borrows the key, must be part of the order's commit. */
bool gtm_consent_find(const struct gtm_store *store, const char *key, const struct gtm_order *put,
                      int64_t now_ms, char ret_first[GTM_ORDER_OWNER_BYTES],
                      struct gtm_store_change *ret_use);
/* Stores that put->owner agrees, at the entry's time. Returns GTM_EBLOCKED if too many consents
 * wait. Other errors and `done` are as in gtm_store_commit. */
int gtm_consent_note(struct gtm_store *store, const char *key, const struct gtm_order *put,
                     const struct gtm_audit_entry *entry, gtm_store_done_fn *done,
                     void *arg) GTM_MUST_CHECK;

#endif
