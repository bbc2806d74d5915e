/* SPDX-License-Identifier: Apache-2.0
 *
 * Where an alias leads: from its target on through CNAMEs and other aliases, across the zones
 * served here, until a dynamic name or records of a zone file. Pure; any thread.
 */
#ifndef DNS_ZONE_ALIAS_H
#define DNS_ZONE_ALIAS_H

#include "dns/zone/zone.h"
#include "gtm/model/intent.h"

#include <stddef.h>
#include <stdint.h>

#define DNS_ALIAS_HOPS_MAX  16
#define DNS_ALIAS_WHY_BYTES (DNS_NAME_TEXT_MAX + 160)

/* A slot that belongs to an alias: whose, and for which type. name NULL = it does not. */
struct dns_alias {
    const struct gtm_dynamic_name *name; /* the intent's */
    uint16_t type;                       /* A or AAAA */
};

/* All zones of an intent, in its order; borrowed. */
struct dns_alias_zone {
    const struct dns_zone *zone;
    const struct dns_alias *aliases; /* by slot */
};
struct dns_alias_world {
    const struct gtm_intent *intent;
    const struct dns_alias_zone *zones;
};

/* One walk. What is not private is set by dns_alias_follow. */
struct dns_alias_walk {
    const struct dns_alias_world *world;
    const struct dns_alias *alias;
    struct dns_zone_found found; /* the end: DYNAMIC, RECORDS, or NODATA when the name has the other
                                    type */
    int zone;                    /* where that is */
    uint32_t ttl_s;              /* the least on the way, UINT32_MAX = none counts */
    char why[DNS_ALIAS_WHY_BYTES]; /* of a failure */
    bool later;                    /* a failure that a transfer may mend */
    uint8_t name[DNS_NAME_MAX];    /* private: the rest */
    uint8_t seen[DNS_ALIAS_HOPS_MAX][DNS_NAME_MAX];
    unsigned hops;
};

/* Follows an alias of zone z. False: it leads nowhere, `why` says so. */
bool dns_alias_follow(struct dns_alias_walk *walk, const struct dns_alias_world *world,
                      const struct dns_alias *alias, size_t zone);

/* Can the policy or group of the dynamic name in that slot ever give an address of the type? */
typedef bool dns_alias_has_fn(const void *ctx, size_t zone, uint32_t slot, uint16_t type);
/* Does the alias lead to a name that has none of its types? Then `why` says so, and `later`. */
bool dns_alias_never_answers(struct dns_alias_walk *walk, const struct dns_alias_world *world,
                             const struct gtm_dynamic_name *name, size_t zone,
                             dns_alias_has_fn *has, const void *ctx);

#endif
