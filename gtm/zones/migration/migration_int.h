/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of this module share and nobody else includes.
 */
#ifndef GTM_ZONES_MIGRATION_MIGRATION_INT_H
#define GTM_ZONES_MIGRATION_MIGRATION_INT_H

#include "dns/parent/parent.h"
#include "dns/zone/zone.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/zones/migration/migration.h"
#include "policies/zones/zone_move.h"

#define MOVES__SERVERS_MAX 13 /* of each provider */

struct migration__name {
    uint8_t wire[DNS_NAME_MAX]; /* lower case */
    char address[64];           /* "" = not given */
};
struct migration__names {
    struct migration__name of[MOVES__SERVERS_MAX];
    size_t count;
};

/* A provider's servers, and what each has said. */
struct migration__side {
    struct migration__names names;
    struct migration__said {
        char name[DNS_NAME_TEXT_MAX];
        struct dns_parent_set keys;
        struct gtm_error silent; /* code 0: it has answered */
    } said[MOVES__SERVERS_MAX];
};

/* Filled and read on the control thread; a helper thread has it between. */
struct migration__look {
    char name[DNS_NAME_TEXT_MAX];
    struct dns_zone *zone;         /* a reference */
    const struct dns_keyset *keys; /* the same; NULL = it is answered unsigned */
    struct gtm_listen resolver;
    atomic_bool stop;
    bool away, has_other_signers;
    uint32_t longest_ttl_s;

    struct migration__names zone_ns;
    struct migration__side ours, theirs;
    struct dns_parent_finding *parent;
    struct gtm_error err;
};

/* look.c: any thread. */
int migration__names_parse(const char *text, struct migration__names *ret,
                           struct gtm_error *err) GTM_MUST_CHECK;
bool migration__names_have(const struct migration__names *names, const uint8_t *wire);
void migration__look_work(
    struct migration__look *look); /* blocks; look->err says why it has failed */
void migration__look_free(struct migration__look *look); /* NULL is fine */

/* facts.c: pure, of a look that has not failed. The facts borrow from it. */
struct policy_zone_move_facts migration__facts(const struct migration__look *look);
struct gtm_json *migration__json(const struct migration__look *look,
                                 const struct policy_zone_move *move, int64_t now_ms);

#endif
