/* SPDX-License-Identifier: Apache-2.0
 *
 * What a policy or group can ever answer, whatever the states: for who must sign it ahead. Pure.
 */
#ifndef GTM_POLICIES_EVER_H
#define GTM_POLICIES_EVER_H

#include "gtm/base/diag.h"
#include "gtm/model/states.h"

/* Every pool and single endpoint that it leads to, through routes, `to` and `backup`; each may come
 * more than once. */
typedef void (*policy_leaf_fn)(void *ctx, const struct gtm_target *leaf);
void policy_leaves(const struct gtm_intent *intent, unsigned policy, policy_leaf_fn fn, void *ctx);

/* Is AAAA of a name with both families empty at some times and not at others (one_site.c)?
 * *ret_region: a site that has IPv4 only; -1 = the backup has. */
bool policy_may_wait_for_ipv4(const struct gtm_intent *intent, unsigned policy, int *ret_region);

/* Has any member an address of the family? */
bool policy_group_has(const struct gtm_group *group, enum gtm_family family);

/* Can the policy's answers in the family become empty because an endpoint's name lacks it? */
bool policy_may_lack(const struct gtm_intent *intent, unsigned policy, enum gtm_family family);

/* Can the policy or group of that index ever give an address of the type, A or AAAA? */
bool policy_may_give(const struct gtm_intent *intent, bool group, unsigned index, uint16_t type);

/* A signed zone lists the types of a name once, for all states. Has each name of such a zone, but
 * for aliases, the same ones at all times? False: errors in diags, one for each policy or group. */
bool policy_types_stay(const struct gtm_intent *intent, struct gtm_diags *diags);

/* Where a name's addresses of one family come from. */
struct policy_source {
    bool group, alone; /* alone: see struct policy_env */
    unsigned index;    /* of the policy or group */
    enum gtm_family family;
};
/* The same for one of them; of an alias it is a warning. */
bool policy_type_stays(const struct gtm_intent *intent, const struct gtm_zone_conf *zone,
                       const struct gtm_dynamic_name *name, const struct policy_source *source,
                       struct gtm_diags *diags);

#endif
