/* SPDX-License-Identifier: Apache-2.0
 *
 * A signed zone on its way from one provider to another (RFC 8901 2.1.2, RFC 6781 4.3.5.1): where
 * it stands, what is safe, and the next step. While resolvers may ask both, each DNSKEY set must
 * have the keys of both, and the parent a DS of each. Pure; any thread.
 *
 *     preparing ► settling ► ready ► leaving ► cleaning ► done
 */
#ifndef GTM_POLICIES_ZONES_ZONE_MOVE_H
#define GTM_POLICIES_ZONES_ZONE_MOVE_H

#include <stddef.h>
#include <stdint.h>

enum policy_zone_move_stage {
    POLICY_ZONE_MOVE_PREPARING = 0,
    POLICY_ZONE_MOVE_SETTLING, /* caches have the DS or DNSKEY sets of before */
    POLICY_ZONE_MOVE_READY,    /* for the change of name servers */
    POLICY_ZONE_MOVE_LEAVING,  /* caches have the old name servers, or their answers */
    POLICY_ZONE_MOVE_CLEANING,
    POLICY_ZONE_MOVE_DONE,
    POLICY_ZONE_MOVE_STAGES
};
extern const char *const policy_zone_move_stage_words[POLICY_ZONE_MOVE_STAGES];

/* At how many of the parent's servers. */
enum policy_zone_move_spread {
    POLICY_ZONE_MOVE_NOWHERE = 0,
    POLICY_ZONE_MOVE_SOMEWHERE,
    POLICY_ZONE_MOVE_EVERYWHERE
};

/* Texts are borrowed; a server's name is NULL when there is none such. */
struct policy_zone_move_facts {
    const char *zone;
    bool away; /* from gtm; else to it */

    bool we_sign, our_ds_shown;
    bool zone_names_new;    /* gtm's text of the zone has the new name servers, and no old one */
    const char *ours_lacks; /* a server of ours that lacks a key of the other's */
    const char *ours_silent;
    bool has_other_signers;
    uint32_t longest_ttl_s; /* of the zone here, and of the SOA and NS sets there */

    const char *other;  /* a server of the other's */
    const char *silent; /* one that did not answer */
    bool they_sign, same_algorithm;
    bool same_keys;                        /* they have no key that is not ours */
    const char *theirs_lacks, *theirs_has; /* a server of theirs without, or with, our key */
    uint32_t keys_ttl_s;                   /* the longest of all DNSKEY sets */

    bool parent_whole;                 /* all of its servers have answered */
    bool any_ds, same_ksk, foreign_ds; /* foreign: for no key of ours */
    enum policy_zone_move_spread our_ds, their_ds;
    enum policy_zone_move_spread new_ns; /* everywhere: and no old one is left */
    uint32_t ds_ttl_s, ns_ttl_s;
};

/* Since when a state has been seen at each look; monotonic, 0 = it is not so. Zero-initialise. */
struct policy_zone_move_marks {
    uint64_t prepared_ms, switched_ms;
    /* The longest seen: what has been replaced tells its TTL no more. */
    uint32_t ds_ttl_s, ns_ttl_s, keys_ttl_s, longest_ttl_s;
    bool saw_ds;
    bool signed_; /* prepared with a DS; else by there being none */
};

#define POLICY_ZONE_MOVE_CHECKS_MAX 12
#define POLICY_ZONE_MOVE_TEXT_BYTES 720
struct policy_zone_move {
    enum policy_zone_move_stage stage;
    bool at_risk;    /* resolvers are sent to both, and what that needs is not there */
    uint32_t left_s; /* of settling or leaving */
    struct policy_zone_move_check {
        const char *name, *text; /* static; what is to be so */
        bool done;
    } checks[POLICY_ZONE_MOVE_CHECKS_MAX];
    size_t checks_count;
    char next[POLICY_ZONE_MOVE_TEXT_BYTES];
    bool shows_key; /* the next step needs our DNSKEY */
};

/* now_ms > 0. */
void policy_zone_move_judge(const struct policy_zone_move_facts *facts,
                            struct policy_zone_move_marks *marks, uint64_t now_ms,
                            struct policy_zone_move *ret);

#endif
