/* SPDX-License-Identifier: Apache-2.0
 *
 * The way from a name to its addresses of one family, one question at a time: through CNAME records
 * (RFC 1034 3.6.2), and through the targets of SRV records (RFC 2782). The target of a CNAME is
 * always asked for again, so that one in the node's own zones is never taken from a resolver. Pure.
 */
#ifndef GTM_CLUSTER_DISCOVERY_WALK_H
#define GTM_CLUSTER_DISCOVERY_WALK_H

#include "policies/resolve.h"

#define DISCOVERY_NAME_BYTES  256
#define DISCOVERY_CNAMES_MAX  8
#define DISCOVERY_TARGETS_MAX POLICY_LOOKUP_MAX

struct discovery_walk {
    bool done; /* then `result` is complete; else `name` and `type` are the next question */
    char name[DISCOVERY_NAME_BYTES];
    uint16_t type;
    struct policy_lookup result;
    /* private */
    unsigned cnames;
    char targets[DISCOVERY_TARGETS_MAX][DISCOVERY_NAME_BYTES]; /* sorted */
    size_t targets_count, targets_done;
};

void discovery_walk_begin(struct discovery_walk *walk, const char *name, bool srv,
                          enum gtm_family family);
/* Takes the reply to the question, which may be any octets. With `additional`, the addresses of SRV
 * targets are taken from that section. Returns NULL, or why the reply says nothing about the name.
 * The walk is then unchanged: ask another server, or give that text to discovery_walk_fail. */
const char *discovery_walk_read(struct discovery_walk *walk, const uint8_t *message, size_t len,
                                bool additional);
/* The question has failed with "NAME WHAT". The walk goes on if other SRV targets are left. */
#define DISCOVERY_WHAT_MAX 98 /* bytes that are kept */
void discovery_walk_fail(struct discovery_walk *walk, const char *what);

#endif
