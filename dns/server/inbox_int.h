/* SPDX-License-Identifier: Apache-2.0
 *
 * The server's side of the inbox (inbox.h). Internal to dns/server.
 */
#ifndef DNS_SERVER_INBOX_INT_H
#define DNS_SERVER_INBOX_INT_H

#include "dns/server/inbox.h"

#include <sys/socket.h>

#define DNS__INBOX_CONTROL 64 /* octets of control messages that come with a datagram */

struct dns_inbox *dns__inbox_new(void);        /* NULL: no memory, or no descriptor */
void dns__inbox_free(struct dns_inbox *inbox); /* NULL is fine */
/* The eventfd of the stream's thread; before that starts. */
void dns__inbox_wakes(struct dns_inbox *inbox, int fd);
/* What a dns_update_fn is given; any thread. A datagram brings its socket and how it was received,
 * a stream's message -1 and NULL. Returns its place, or -1 when it is turned away. */
int dns__inbox_put(struct dns_inbox *inbox, const struct dns_query *q,
                   const struct dns_client *client, const struct dns_tsig *tsig, int fd,
                   const struct msghdr *received);
/* The stream's thread: copies a reply to out (DNS_UPDATE_REPLY_MAX) and returns its place, which is
 * free then; -1: none is ready. */
int dns__inbox_answered(struct dns_inbox *inbox, uint8_t *out, size_t *ret_len);
/* The socket is about to be closed, and its worker has ended. Control thread; NULL is fine. */
void dns__inbox_forget(struct dns_inbox *inbox, int fd);

#endif
