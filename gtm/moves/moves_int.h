/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of this room share and nobody else includes.
 */
#ifndef GTM_MOVES_MOVES_INT_H
#define GTM_MOVES_MOVES_INT_H

#include "dns/parent/parent.h"
#include "dns/zone/zone.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/moves/moves.h"
#include "policies/zone_move.h"

#define MOVES__SERVERS_MAX 13 /* of each provider */

struct moves__name {
    uint8_t wire[DNS_NAME_MAX]; /* lower case */
    char address[64];           /* "" = not given */
};
struct moves__names {
    struct moves__name of[MOVES__SERVERS_MAX];
    size_t count;
};

/* A provider's servers, and what each has said. */
struct moves__side {
    struct moves__names names;
    struct moves__said {
        char name[DNS_NAME_TEXT_MAX];
        struct dns_parent_set keys;
        struct gtm_error silent; /* code 0: it has answered */
    } said[MOVES__SERVERS_MAX];
};

/* Filled and read on the control thread; a helper thread has it between. */
struct moves__look {
    char name[DNS_NAME_TEXT_MAX];
    struct dns_zone *zone;         /* a reference */
    const struct dns_keyset *keys; /* the same; NULL = it is answered unsigned */
    struct gtm_listen resolver;
    atomic_bool stop;
    bool away, has_other_signers;
    uint32_t longest_ttl_s;

    struct moves__names zone_ns;
    struct moves__side ours, theirs;
    struct dns_parent_finding *parent;
    struct gtm_error err;
};

/* look.c: any thread. */
int moves__names_parse(const char *text, struct moves__names *ret,
                       struct gtm_error *err) GTM_MUST_CHECK;
bool moves__names_have(const struct moves__names *names, const uint8_t *wire);
void moves__look_work(struct moves__look *look); /* blocks; look->err says why it has failed */
void moves__look_free(struct moves__look *look); /* NULL is fine */

/* facts.c: pure, of a look that has not failed. The facts borrow from it. */
struct policy_zone_move_facts moves__facts(const struct moves__look *look);
struct gtm_json *moves__json(const struct moves__look *look, const struct policy_zone_move *move,
                             int64_t now_ms);

#endif
