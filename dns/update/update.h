/* SPDX-License-Identifier: Apache-2.0
 *
 * DNS UPDATE (RFC 2136): what a message asks, and the reply to it. Its signature was checked where
 * it came in; what becomes of the zone is not decided here. Pure but for the memory of a message
 * that was read; any thread.
 */
#ifndef DNS_UPDATE_UPDATE_H
#define DNS_UPDATE_UPDATE_H

#include "dns/answer/answer.h"

#include <stddef.h>
#include <stdint.h>

#define DNS_UPDATE_REPLY_MAX DNS_UDP_PAYLOAD_MAX /* octets */
#define DNS_UPDATE_TEXT_MAX  512                 /* bytes of a reason, with NUL */

/* A message with a good signature. */
struct dns_update_request {
    const uint8_t *msg;
    size_t len;
    struct dns_client client;
    struct dns_tsig tsig; /* as dns_tsig_check_request left it */
    bool edns;
    uint16_t payload; /* octets that the client takes by UDP */
};

struct dns_update_result {
    unsigned rcode;                 /* below 16 */
    char text[DNS_UPDATE_TEXT_MAX]; /* why, in UTF-8; "" = nothing to say */
};
/* Fills it, and returns false. */
bool dns_update_fail(struct dns_update_result *result, unsigned rcode, const char *fmt, ...)
    GTM_PRINTF(3, 4);

/* Type DNS_TYPE_ANY stands for all sets of the name, where there is no rdata. */
enum dns_update_op {
    DNS_UPDATE_IF_SET = 0, /* 2.4.1, 2.4.4 */
    DNS_UPDATE_IF_RECORD,  /* 2.4.2: all of one name and type together are the set */
    DNS_UPDATE_IF_NO_SET,  /* 2.4.3, 2.4.5 */
    DNS_UPDATE_ADD,        /* 2.5.1; from here on they change something */
    DNS_UPDATE_DELETE_SET, /* 2.5.2, 2.5.3 */
    DNS_UPDATE_DELETE      /* 2.5.4 */
};

struct dns_update_item {
    enum dns_update_op op;
    uint16_t type, rdlen;
    uint32_t ttl_s;
    uint8_t *name;        /* wire, in the zone, in the case it came in */
    const uint8_t *rdata; /* uncompressed, not checked further; NULL for the ops of sets */
};

struct dns_update {
    uint8_t zone[DNS_NAME_MAX];    /* wire, lower case; the root when it cannot be read */
    struct dns_update_item *items; /* prerequisites, then updates, in their order */
    size_t count;
};

/* Reads the zone, prerequisite and update sections of any octets; at most 65,535 of them, which
 * makes fewer than 6,000 items and 5 MiB. False, and *why: FORMERR (3.1.1, 3.2, 3.4.1.3), NOTAUTH
 * (another class than IN), NOTZONE, SERVFAIL (memory). dns_update_fini in either case. */
bool dns_update_read(const uint8_t *msg, size_t len, struct dns_update *ret,
                     struct dns_update_result *why) GTM_MUST_CHECK;
void dns_update_fini(struct dns_update *update);

/* The signed reply; returns its octets. A client with EDNS gets the text as an extended error (RFC
 * 8914), as much of it as it takes. */
size_t dns_update_reply(const struct dns_update_request *request,
                        const struct dns_update_result *result, uint64_t now_s,
                        uint8_t out[DNS_UPDATE_REPLY_MAX]);

#endif
