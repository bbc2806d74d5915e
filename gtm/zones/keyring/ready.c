/* SPDX-License-Identifier: Apache-2.0
 *
 * Should queries go to other nodes, because this one lacks signatures? Nodes compare the number of
 * zones that each fails at, so those with the fewest stay ready. See keyring.h.
 */
#include "dns/proof/signed.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <stdio.h>

#define SETTLE_MS 5000 /* the others' reports of a fault that all share are on their way */

struct faults {
    size_t bogus;   /* zones with answers that do not validate */
    size_t all;     /* at a start, also those that only saved signatures carry */
    size_t keyless; /* of the bogus ones, those whose keys this node cannot use */
    const struct keyring__zone *example;
};

static bool is_bogus(const struct keyring__zone *z, struct keyring__word word, bool starting,
                     int64_t now_s)
{
    /* Nodes that serve are not equally fast with a zone's first signatures. */
    if (!starting && word.step == 0 && z->record && z->record->roll.phase == POLICY_KEYROLL_SIGNING)
        return false;
    return word.step == 0 || !word.whole || (word.first_end_s && word.first_end_s <= now_s);
}

static struct faults faults_of(struct gtm_keyring *k, struct keyring__server *server, bool own,
                               bool starting)
{
    struct faults faults = {0};
    int64_t now_s = dns_signed_time(gtm_wall_ms(k->opts.clock) / 1000);
    bool holds_keys = own ? !k->opts.public_only : !server->public_only;
    for (size_t i = 0; i < k->zones_count; i++) {
        const struct keyring__zone *z = k->zones[i];
        const struct gtm_zone_conf *conf = keyring__conf(k, z->name);
        bool has_keys = z->record ? keyring__signs(z) : z->damage || z->record_revision;
        if (!conf || !has_keys || !(conf->dnssec.sign || (z->record && z->record->begun)))
            continue;
        struct keyring__word word = keyring__word_of(k, server, z);
        if (own && !word.answers) /* it has no copy of the zone yet */
            continue;
        k->report_stale |= own && z->record && word.whole != z->told.whole;
        bool bogus = is_bogus(z, word, starting, now_s);
        faults.bogus += bogus;
        if ((bogus || (starting && holds_keys && word.keyless)) && faults.all++ == 0)
            faults.example = z;
        if (bogus && own && (z->unusable || !z->record) && faults.keyless++ == 0)
            faults.example = z;
    }
    return faults;
}

bool gtm_keyring_unready(struct gtm_keyring *keyring, bool starting, char *why, size_t why_bytes)
{
    struct gtm_keyring *k = keyring;
    const char *name;
    void *value;
    /* Without etcd, each node that serves could believe that the others are still better off. */
    if (!k || k->zones_count == 0 || !keyring__is_name_server(k) ||
        (!starting && !keyring__store_fresh(k)))
        return false;
    keyring__read_roster(k);
    struct keyring__server *self = gtm_map_get(k->roster, k->opts.now->node->name);
    struct faults own = self ? faults_of(k, self, true, starting) : (struct faults){0};
    if (own.all != k->faulty_zones)
        k->faulty_ms = keyring__now_ms(k);
    k->faulty_zones = own.all;
    if (!own.example || (!starting && !k->unready && keyring__now_ms(k) - k->faulty_ms < SETTLE_MS))
        return k->unready = false;
    /* A node that knows of no other cannot assume that they share its fault. */
    bool unready = starting && (own.bogus == k->opts.now->intent->zones_count ||
                                (own.keyless && gtm_map_count(k->roster) == 1));
    /* The others are counted strictly, since they may be starting. */
    for (size_t it = 0; !unready && gtm_map_next(k->roster, &it, &name, &value);) {
        struct keyring__server *server = value;
        unready = server != self && server->here && !k->opts.drained(k->opts.ctx, name) &&
                  faults_of(k, server, false, true).all < own.all;
    }
    if (unready)
        snprintf(why, why_bytes, "this node cannot sign zone %.80s: %.100s; see gtmctl problems",
                 own.example->name,
                 own.example->unusable ? own.example->unusable : "valid signatures are missing");
    return k->unready = unready;
}
