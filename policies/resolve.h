/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules for endpoints whose addresses are looked up in DNS: which addresses are accepted, how
 * long they stay, which node looks them up, and which of them are answered. Pure. Functions that
 * change a set take a draft (gtm/model/resolved.h).
 */
#ifndef GTM_POLICIES_RESOLVE_H
#define GTM_POLICIES_RESOLVE_H

#include "gtm/model/resolved.h"
#include "policies/quorum.h"

#define POLICY_LOOKUP_MAX       64  /* addresses of one lookup that are considered */
#define POLICY_LOOKUP_TTL_MAX_S 300 /* a name is looked up at least this often */

/* Whoever controls the name chooses what gtm connects to. So an address must be public, or lie in a
 * network that the endpoint allows. Link-local addresses, where clouds serve credentials, and
 * addresses that no server can have are never accepted. */
bool policy_address_allowed(const struct gtm_endpoint *endpoint, const struct gtm_network *ip);

/* Would the pool's checks notice that an address has passed to a stranger? They do if a certificate
 * or a body has to be right. */
bool policy_knows_strangers(const struct gtm_intent *intent, const struct gtm_pool *pool);

/* What a lookup of one family found. */
struct policy_lookup {
    enum gtm_family family;
    char error[GTM_RESOLVED_FAULT_BYTES]; /* "" = it found at least one address */
    struct gtm_network found[POLICY_LOOKUP_MAX];
    size_t count;
    bool more;   /* it found more than that */
    bool absent; /* with an error: the name exists, and has no record of the family */
    bool denied; /* with an error: the name servers replied, and have no address */
    char skipped[GTM_RESOLVED_FAULT_BYTES]; /* why an SRV target could not be looked up, or "" */
    uint32_t ttl_s;
};
/* Takes a lookup into a set. A lookup without an accepted address changes only the family's fault.
 * One answer may be only a part of the addresses, so with `keeps` an address stays for three TTLs
 * after it was last seen, unless it is down. */
void policy_lookup_take(struct gtm_resolved *draft, const struct gtm_endpoint *endpoint,
                        const struct policy_lookup *lookup, bool keeps, uint64_t now_ms,
                        int64_t wall_ms);
/* Removes the addresses that are both down and denied by their name. Whoever answers there later
 * may be a stranger. Returns whether there were any. */
bool policy_addresses_release(struct gtm_resolved *draft);
/* Has the name denied all of the set's addresses for `ms` or longer? `set` may be NULL. */
bool policy_lookup_denies(const struct gtm_resolved *set, int64_t ms, int64_t wall_ms);
/* Did the last lookup of any family fail? */
bool policy_lookup_fails(const struct gtm_resolved *set);
/* The families (bit n: enum gtm_family n) whose lookups fail where another node's might succeed. A
 * name that simply has only the other family is not among them. */
unsigned policy_lookup_troubles(const struct gtm_resolved *set);

/* How well a node suits for looking up an endpoint's name. The running nodes with the highest rank
 * do it, and 0 means never. home: the node is in the endpoint's region. region_has_nodes: any node
 * is, running or not. A private name often means something else in each region, so other regions do
 * not stand in for it. Being at home counts most, and then `checks`: the role health. */
unsigned policy_lookup_rank(const struct gtm_endpoint *endpoint, bool home, bool checks,
                            bool region_has_nodes);

/* What the monitors of a pool say of one address: `up` and `down` of `monitors`. */
enum gtm_health policy_address_health(const struct gtm_pool *pool, unsigned monitors, unsigned up,
                                      unsigned down);
/* The state of an address that was `before`, by the votes of all regions. While too few regions
 * vote, the node's own checks (`own`) decide. */
enum gtm_resolved_state policy_address_state(const struct gtm_intent *intent,
                                             const struct policy_vote *votes, size_t count,
                                             enum gtm_resolved_state before, enum gtm_health own);

/* For a pool that needs a primary: leaves one address of the family up, if possible the one that
 * was up `before`. The others count as new. Returns whether several were up. */
bool policy_addresses_one_primary(struct gtm_resolved *draft, const struct gtm_resolved *before,
                                  enum gtm_family family);

/* Marks the addresses that are answered, among those that are ready: in each family those that are
 * up; else the new ones; else those that are seen up; else all. Whether the endpoint itself is
 * answered is decided by its health, which rises before any address does if the regions see
 * different ones up. With `single`, a family gets at most one. `before` may be NULL. */
void policy_addresses_answer(struct gtm_resolved *draft, const struct gtm_resolved *before,
                             bool single);

#endif
