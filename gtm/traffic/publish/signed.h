/* SPDX-License-Identifier: Apache-2.0
 *
 * A publisher's side of signed zones: what goes into its views beside each zone, and the steering
 * tables from which sets are drawn. Who signs is not known here. Control thread; `zone` is an index
 * into the intent's, `slot` one below gtm_compiled_slots.
 */
#ifndef GTM_TRAFFIC_PUBLISH_SIGNED_H
#define GTM_TRAFFIC_PUBLISH_SIGNED_H

#include "dns/proof/signed.h"
#include "gtm/traffic/publish/publisher.h"

/* What the next gtm_publisher_install or gtm_publisher_zones puts beside the zones, each NULL or
 * made of that very zone. Borrowed until then. Without this call they are answered unsigned. */
void gtm_publisher_signed(struct gtm_publisher *pub, struct dns_signed *const *by_zone);
/* Another one for an installed zone, or NULL; takes a reference. In the next view, as the one that
 * gtm_publisher_show makes if any is owed. */
void gtm_publisher_resign(struct gtm_publisher *pub, size_t zone, struct dns_signed *signed_);
int gtm_publisher_show(struct gtm_publisher *pub, struct gtm_error *err) GTM_MUST_CHECK;
/* Borrowed; NULL: it is answered unsigned. */
struct dns_signed *gtm_publisher_signed_of(const struct gtm_publisher *pub, size_t zone);

/* The serial of a zone with secondaries stays raised when it is signed no more, or they would keep
 * the signed copy. raise says by how much, and is asked for each view. Call this again when it may
 * say something else; gtm_publisher_show then shows that. */
void gtm_publisher_raises(struct gtm_publisher *pub, uint32_t (*raise)(void *ctx, const char *zone),
                          void *ctx);
/* By how much the serial that is served is higher than the text's, signed or not. */
uint32_t gtm_publisher_serial_add(const struct gtm_publisher *pub, size_t zone);

/* Of static records and dynamic names, whether the zone is signed or not. */
uint32_t gtm_compiled_longest_ttl_s(const struct gtm_compiled *compiled, size_t zone);
size_t gtm_compiled_slots(const struct gtm_compiled *compiled, size_t zone);
/* Borrowed until the next flip. */
struct dns_steer *gtm_publisher_slot(const struct gtm_publisher *pub, size_t zone, size_t slot);

/* The tables that `compiled` would have if it were installed now, each built when it is asked for.
 * pub and states (of any intent) may be NULL: nothing is known. Lives within one turn of the loop.
 * NULL from both: out of memory. */
struct gtm_foresight;
struct gtm_foresight *gtm_foresight_new(const struct gtm_publisher *pub,
                                        struct gtm_compiled *compiled,
                                        const struct gtm_states *states);
struct dns_steer *gtm_foresight_slot(struct gtm_foresight *foresight, size_t zone, size_t slot);
void gtm_foresight_free(struct gtm_foresight *foresight); /* NULL is fine */

#endif
