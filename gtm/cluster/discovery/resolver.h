/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs lookups (walk.h) on the control loop. A name that the node's own zones answer is taken from
 * the published view. All others go through c-ares to the resolvers of the node file, or else to
 * those of resolv.conf(5). Names are absolute: no search list and no hosts file apply.
 */
#ifndef GTM_CLUSTER_DISCOVERY_RESOLVER_H
#define GTM_CLUSTER_DISCOVERY_RESOLVER_H

#include "gtm/coord/module.h"
#include "policies/resolve.h"

#define DISCOVERY_LOOKUPS_MAX 100 /* at a time */

struct discovery_resolver;
struct gtm_publisher;

/* Called once for each lookup, possibly before discovery_resolver_start returns. It must not call
 * the functions below. */
typedef void discovery_found_fn(void *ctx, void *owner, const struct policy_lookup *result);

/* NULL: out of memory. */
struct discovery_resolver *discovery_resolver_new(const struct gtm_host *host,
                                                  const struct gtm_publisher *publisher,
                                                  discovery_found_fn *found, void *ctx);
void discovery_resolver_free(struct discovery_resolver *resolver); /* calls nobody; NULL is fine */

/* False, and nobody is called: too many lookups run, or memory ran out. */
bool discovery_resolver_start(struct discovery_resolver *resolver,
                              const struct gtm_endpoint *endpoint, enum gtm_family family,
                              void *owner);
size_t discovery_resolver_running(const struct discovery_resolver *resolver);
/* The owner's lookups end without a call. */
void discovery_resolver_forget(struct discovery_resolver *resolver, const void *owner);
/* Later questions go by the resolvers as they are configured then, and leave from another port.
 * Without `now` that waits, for up to 70 s, until no question is open. */
void discovery_resolver_renew(struct discovery_resolver *resolver, bool now);

#endif
