/* SPDX-License-Identifier: Apache-2.0
 *
 * What happens in the store, whichever node did it: the events OperationChanged, GroupChanged and
 * LeaderChanged, and counts by which an overview knows that something has changed. It is kept
 * whether or not anybody listens, since `gtmctl events` asks afterwards. Control thread.
 *
 * Failure modes: without memory an event may come twice, or not at all.
 */
#ifndef GTM_API_CHRONICLE_H
#define GTM_API_CHRONICLE_H

#include "gtm/model/operation.h"

#include <stdint.h>

struct gtm_api_parts;
struct gtm_api_chronicle;

/* What is there already makes no event. parts is borrowed, and has its store. NULL: out of memory.
 */
struct gtm_api_chronicle *gtm_api_chronicle_new(struct gtm_api_parts *parts);
/* After the store is closed, before the loop is freed. NULL is fine. */
void gtm_api_chronicle_free(struct gtm_api_chronicle *chronicle);

struct gtm_api_chronicled {
    /* Each is another number after a change; lags of members are none. */
    uint64_t orders, operations, groups;
    char last_failover[GTM_OPERATION_ID_BYTES]; /* of a group, DONE; "" = the journal has none */
};
/* Borrowed. */
const struct gtm_api_chronicled *gtm_api_chronicled(const struct gtm_api_chronicle *chronicle);

#endif
