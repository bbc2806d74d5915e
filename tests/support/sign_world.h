/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone example.com with static names s0, s1, … and dynamic names d0, d1, …, its keys and its
 * chain: what dns_sign is given. Whatever fails here ends the program.
 */
#ifndef GTM_TESTS_SUPPORT_SIGN_WORLD_H
#define GTM_TESTS_SUPPORT_SIGN_WORLD_H

#include "dns/sign/sign.h"

#define SIGN_WORLD_APEX  ((const uint8_t *)"\7example\3com")
#define SIGN_WORLD_NOW_S INT64_C(1800000000)

struct sign_world {
    size_t statics, dynamics;
    size_t names_a_slot; /* 0 = all have one slot */
    unsigned endpoints;  /* that each name answers alone, with A and with AAAA */
    const char *more;    /* zone text; may be NULL */
    enum dns_denial denial;
    struct dns_keyset want; /* its keys are borrowed */
    /* made of that */
    uint32_t slots;
    struct dns_zone *zone;
    struct dns_variants *ahead;
    const struct dns_keyset *keys;
    struct dns_chain *chain;
};

struct dns_key *sign_world_key(enum dns_algorithm algorithm, uint16_t flags);
struct dns_key *sign_world_public(const struct dns_key *key);
/* Makes all anew from the fields above, as a reload does. */
void sign_world_make(struct sign_world *world);
void sign_world_fini(struct sign_world *world);
struct dns_sign_spec sign_world_spec(const struct sign_world *world, struct dns_signed *previous,
                                     int64_t now_s);
/* Adds the set of `count` endpoints from `first` on to the slot, for A and AAAA. */
void sign_world_add(struct dns_variants *variants, uint32_t slot, unsigned first, unsigned count);

#endif
