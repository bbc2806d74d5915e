/* SPDX-License-Identifier: Apache-2.0
 *
 * Watches what the parents of this node's zones say, and the zones' own name servers, when the node
 * file has dns.parent_check. Without it, only a roll has name servers asked. A parent zone that
 * this node serves is always compared with its children. Each zone once an hour and at most one a
 * second, sooner while something is wrong. Looks run on threads of their own; all calls belong to
 * the control thread.
 *
 * Failure modes: a look without an answer is a problem, and the finding before it stays, with its
 * age. Nothing is saved: a start begins without findings.
 */
#ifndef GTM_ZONES_PARENTS_PARENTS_H
#define GTM_ZONES_PARENTS_PARENTS_H

#include "dns/parent/parent.h"
#include "gtm/base/loop.h"
#include "gtm/config/config.h"
#include "gtm/coord/module.h"

struct gtm_parents;

/* Everything is borrowed. */
struct gtm_parents_opts {
    const struct gtm_publisher *publisher;
    /* Gives a reference to the keys that a zone is answered with, or NULL for an unsigned zone.
     * Returns false if that is unknown. It must be quick. */
    bool (*keys_of)(void *ctx, const struct gtm_zone_conf *zone, const struct dns_keyset **ret);
    void (*looked)(void *ctx, const char *zone); /* after each look, answered or not; may be NULL */
    void *ctx;
};
/* Stopping the module waits 0.1 s at most. Returns NULL when memory runs out. */
struct gtm_parents *gtm_parents_new(const struct gtm_host *host,
                                    const struct gtm_parents_opts *opts);
extern const struct gtm_module gtm_parents_module;

/* In all functions below, parents may be NULL. */

/* Borrowed until the loop goes on. */
struct gtm_parents_seen {
    bool watches;                             /* there is a dns.parent_check */
    const struct dns_parent_finding *finding; /* the latest; NULL = none yet */
    uint64_t age_ms;                          /* since the look that found it began */
    const char *failure;                      /* why the last look found nothing; or NULL */
};
/* zone: as in the intent, lower case without the final dot. */
struct gtm_parents_seen gtm_parents_seen(const struct gtm_parents *parents, const char *zone);
/* Looks before all others, unless a look began within max_age_ms (a second at least), so it may be
 * called as often as one likes. Five such looks begin in a second. The zone need not be configured.
 */
void gtm_parents_look(struct gtm_parents *parents, const char *zone, uint64_t max_age_ms);

/* What the zone's parent says of it, if this node serves that and it delegates the zone: new, or
 * NULL. */
struct dns_parent_finding *gtm_parents_own(const struct gtm_parents *parents, const char *zone);

/* What is known of the delegation of a configured zone, as the Delegation of openapi.yaml; new. */
struct gtm_json *gtm_parents_json(const struct gtm_parents *parents, const char *zone);

/* The servers in a zone's NS set. Without dns.parent_check, only those are asked whose addresses
 * the zone has, and only by a node that answers on port 53 itself. Borrowed until the loop goes on.
 */
struct gtm_parents_servers {
    bool asks;
    const struct dns_servers *servers; /* NULL: not asked yet */
    uint64_t age_ms;
};
struct gtm_parents_servers gtm_parents_servers(const struct gtm_parents *parents, const char *zone);
/* False: the NS set has several names, and some of them cannot be asked. */
bool gtm_parents_asks_all_servers(const struct gtm_parents *parents, const char *zone);
/* As gtm_parents_look, and the name servers are asked even if the parent names none of them. */
void gtm_parents_look_at_servers(struct gtm_parents *parents, const char *zone,
                                 uint64_t max_age_ms);

#endif
