/* SPDX-License-Identifier: Apache-2.0
 *
 * May this key, from this address, make this update, and this operator write this set? By
 * zones[].updates (gtm/model/update.h). Pure, any thread.
 */
#ifndef DNS_UPDATE_RULES_H
#define DNS_UPDATE_RULES_H

#include "dns/update/update.h"
#include "gtm/model/intent.h"

/* key: its index in the intent. Each record that changes something needs one rule that allows its
 * name and type together; prerequisites need none, since a query tells as much. Deleting all sets
 * of a name needs a rule without types. False, and *why: REFUSED. */
bool dns_update_allowed(const struct gtm_zone_conf *zone, unsigned key,
                        const struct dns_client *client, const struct dns_update *update,
                        struct dns_update_result *why);

/* who: the name of an operator's identity. Is any rule for them? */
bool dns_update_has_operator(const struct gtm_zone_conf *zone, const char *who);
/* name is in the zone, and has `labels` below its top. */
bool dns_update_operator_may(const struct gtm_zone_conf *zone, const char *who, const uint8_t *name,
                             unsigned labels, uint16_t type);

#endif
