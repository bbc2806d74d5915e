/* SPDX-License-Identifier: Apache-2.0
 *
 * From a region back to a client who prefers it, for who wants to ask as that one does. Control
 * thread, after the publisher's first install; some milliseconds at most.
 */
#ifndef GTM_TRAFFIC_PUBLISH_CLIENTS_H
#define GTM_TRAFFIC_PUBLISH_CLIENTS_H

#include "gtm/traffic/publish/publisher.h"

enum gtm_client_found {
    GTM_CLIENT_NONE = 0, /* nobody prefers it */
    GTM_CLIENT_ANY,      /* the table does not go by places */
    GTM_CLIENT_FOUND
};
/* table: as in tables.h. *ret is set with GTM_CLIENT_FOUND: a whole address. */
enum gtm_client_found gtm_publisher_client(const struct gtm_publisher *pub, size_t table,
                                           unsigned region, struct gtm_network *ret);

#endif
