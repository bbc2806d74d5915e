/* SPDX-License-Identifier: Apache-2.0
 *
 * Updates (RFC 2136) on their way from the threads that answer to the control thread, and their
 * answers on the way back. A fixed number of places, taken and given back without a lock; only an
 * update with a good signature gets one. All here is the control thread's, until dns_server_free.
 */
#ifndef DNS_SERVER_INBOX_H
#define DNS_SERVER_INBOX_H

#include "dns/update/update.h"

#include <stdint.h>

#define DNS_INBOX_PLACES 64 /* updates that are not answered yet; further ones get SERVFAIL */

struct dns_inbox;
struct dns_server;

struct dns_inbox *dns_server_inbox(struct dns_server *server); /* borrowed */
/* Readable while dns_inbox_take may have something. */
int dns_inbox_fd(const struct dns_inbox *inbox);
/* The one that came first, or NULL. It must be given to dns_inbox_answer, and lives until then. */
const struct dns_update_request *dns_inbox_take(struct dns_inbox *inbox);
/* Sends the reply, if the client is still there. Does not wait. */
void dns_inbox_answer(struct dns_inbox *inbox, const struct dns_update_request *request,
                      const struct dns_update_result *result, uint64_t now_s);

/* Why an update got no place. It was answered at once. */
enum dns_inbox_why {
    DNS_INBOX_UNSIGNED = 0,
    DNS_INBOX_BADKEY,
    DNS_INBOX_BADSIG,
    DNS_INBOX_BADTIME,
    DNS_INBOX_FULL,
    DNS_INBOX_WHYS
};
uint64_t dns_inbox_turned_away(const struct dns_inbox *inbox, enum dns_inbox_why why);
/* What the first of them said of itself, since this was asked last; false: none came. */
struct dns_inbox_sample {
    struct dns_client client;
    uint8_t zone[DNS_NAME_MAX], key[DNS_NAME_MAX]; /* wire; without a key: the root */
};
bool dns_inbox_sample(struct dns_inbox *inbox, enum dns_inbox_why why,
                      struct dns_inbox_sample *ret);

#endif
