/* SPDX-License-Identifier: Apache-2.0
 *
 * Feeds policies/zones/keyroll.h. Every node does, to know what is waited for; the leader writes
 * what comes of it. See keyring_int.h.
 */
#include "dns/wire/rr.h"
#include "dns/zone/zone.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/zones/keyring/keyring_int.h"
#include "gtm/zones/parents/parents.h"

#include <string.h>

#define ROUND_WORDS 10000 /* zones times name servers, at a time */
#define ROUND_MAX   500
#define WRITES_MAX  8 /* a node has 32 commits under way; verdicts must not wait behind keys */
#define LOOK_MAX_S  60u

static_assert(KEYRING__DS_MAX >= DNS_PARENT_RECORDS_MAX, "no DS is left out");

/* --- the world --- */

static void add_conf(const struct gtm_keyring *k, const char *zone, struct policy_keyroll_world *w)
{
    const struct gtm_in_force *now = k->opts.now;
    const struct gtm_zone_conf *conf = keyring__conf(k, zone);
    uint8_t soa[DNS_SOA_RDATA_MAX];
    uint32_t ttl_s;
    if (!conf)
        return;
    w->shared = conf->dnssec.sign &&
                (conf->dnssec.mode == GTM_DNSSEC_KEEP || conf->dnssec.other_signers_count > 0);
    const struct dns_zone *loaded =
        now->compiled && conf->secondaries_count + conf->transfer_count > 0
            ? gtm_compiled_zone(now->compiled, (size_t)(conf - now->intent->zones))
            : NULL;
    size_t len = loaded ? dns_zone_soa(loaded, soa, &ttl_s) : 0;
    if (len >= 20) { /* it ends with refresh, retry, expire and minimum */
        uint64_t lag_s = (uint64_t)dns_get32(soa + len - 16) + dns_get32(soa + len - 12);
        w->lag_s = lag_s < POLICY_KEYROLL_TTL_MAX_S ? (uint32_t)lag_s : POLICY_KEYROLL_TTL_MAX_S;
    }
}

static void add_parent(const struct gtm_keyring *k, const char *zone, struct keyring__world *w)
{
    struct gtm_parents_seen seen = gtm_parents_seen(k->parts.parents, zone);
    /* A parent that is served here can hold a step back. It permits none, since it may have name
     * servers that gtm does not know. */
    struct dns_parent_finding *own = seen.finding ? NULL : gtm_parents_own(k->parts.parents, zone);
    const struct dns_parent_finding *found = own ? own : seen.finding;
    w->own_parent = own != NULL;
    w->watches = seen.watches;
    w->failure = seen.failure;
    w->seen = found != NULL;
    if (!found)
        return;
    for (size_t i = 0; i < found->ds.count; i++) {
        const struct dns_parent_record *ds = &found->ds.records[i];
        memcpy(w->ds[i].rdata, ds->rdata,
               ds->len < POLICY_KEYROLL_DS_BYTES ? ds->len : POLICY_KEYROLL_DS_BYTES);
        w->ds[i].everywhere = found->all_answered && ds->servers == found->answered;
    }
    w->world.parent = (struct policy_keyroll_parent){.answered = !own && found->all_answered,
                                                     .age_ms = seen.age_ms,
                                                     .ttl_s = found->ds.ttl_s,
                                                     .ds = w->ds,
                                                     .ds_count = found->ds.count};
    dns_parent_finding_free(own);
}

int keyring__world(struct gtm_keyring *k, const struct keyring__zone *z, struct keyring__world *ret)
{
    const char *name;
    void *value;
    size_t count = 0;
    keyring__read_roster(k);
    if (k->roster_stale ||
        GTM_GROW(k->servers, k->servers_cap, gtm_map_count(k->roster) + 1) != GTM_OK)
        return GTM_ENOMEM;
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);) {
        struct keyring__server *server = value;
        struct keyring__word word = keyring__word_of(k, server, z);
        k->servers[count++] = (struct policy_keyroll_server){.node = server->name,
                                                             .away = !server->here,
                                                             .answers = word.answers,
                                                             .whole = word.whole,
                                                             .step = word.step,
                                                             .longest_ttl_s = word.longest_ttl_s,
                                                             .cached_s = word.cached_s};
    }
    *ret =
        (struct keyring__world){.world = {.age_ms = z->record ? keyring__now_ms(k) - z->got_ms : 0,
                                          .now_s = gtm_wall_ms(k->opts.clock) / 1000,
                                          .servers = k->servers,
                                          .servers_count = count}};
    add_conf(k, z->name, &ret->world);
    add_parent(k, z->name, ret);
    keyring__add_others(k, z, ret);
    return GTM_OK;
}

/* No more often than the zone's own records are asked for again. */
void keyring__ask_parent(struct gtm_keyring *k, const struct keyring__zone *z)
{
    uint32_t ttl_s = z->record ? z->record->roll.ttl_s : 0;
    gtm_parents_look(k->parts.parents, z->name,
                     UINT64_C(1000) * (ttl_s < LOOK_MAX_S ? ttl_s : LOOK_MAX_S));
}

/* --- the round --- */

static bool has_begun(const struct keyring__zone *z, const struct policy_keyroll_world *world)
{
    for (size_t i = 0; i < world->servers_count; i++)
        if (world->servers[i].step >= z->record->roll.step)
            return true;
    return z->record->begun;
}

static bool may_write(const struct gtm_keyring *k, const struct keyring__zone *z)
{
    return !z->writing && k->writes < WRITES_MAX && keyring__now_ms(k) >= z->write_after_ms &&
           keyring__store_fresh(k);
}

/* A standalone node writes its file first, and must not lose what that may still have. */
static bool may_step(struct gtm_keyring *k, struct keyring__zone *z, bool as_leader)
{
    struct gtm_store_status status;
    if (k->parts.in_cluster)
        return z->stored == KEYRING__SAME &&
               (!as_leader || k->parts.lead.valid(k->parts.lead.ctx, 0));
    gtm_store_status(k->parts.store, &status);
    return status.locked && z->stored != KEYRING__LATER &&
           (z->record->fits || keyring__needs_secret(k, z));
}

/* Only the node whose clock went back knows how far its serial is ahead, so it writes that itself,
 * for all nodes to follow. */
static bool raise_serial(struct gtm_keyring *k, struct keyring__zone *z,
                         const struct policy_keyroll_world *world)
{
    struct gtm_signer_serves serves;
    if (!k->opts.serves(k->opts.ctx, z->name, &serves) || !serves.serial_lead_s ||
        serves.step != z->record->roll.step || !may_write(k, z) || !may_step(k, z, false))
        return false;
    struct keyring__change change = {.roll = z->record->roll, .begun = true};
    policy_keyroll_raise_serial(&change.roll, world, serves.serial_lead_s);
    struct keyring__record *next = keyring__compose(k, z, &change, &(struct gtm_error){0});
    if (!next)
        return false;
    keyring__write(&(struct keyring__write){.keyring = k, .zone = z, .record = next});
    return true;
}

/* While secret_key is replaced. Any node does this, since the leader may lack the private keys. It
 * waits until all encrypt with the same key, or they would undo each other's work. */
static void reseal(struct gtm_keyring *k, struct keyring__zone *z)
{
    const char *name;
    void *value;
    if (!k->parts.in_cluster || k->opts.public_only ||
        !gtm_secret_is_old(&k->secret_key, z->record->secret) || !may_write(k, z) ||
        !may_step(k, z, false))
        return;
    keyring__read_roster(k);
    for (size_t it = 0; gtm_map_next(k->roster, &it, &name, &value);) {
        const struct keyring__server *server = value;
        if (server->here && server->secret_key[0] &&
            strcmp(server->secret_key, k->secret_key.id) != 0 &&
            !gtm_roster_is_removed(k->parts.store, name))
            return;
    }
    const struct keyring__change change = {.roll = z->record->roll, .begun = z->record->begun};
    struct keyring__record *next = keyring__compose(k, z, &change, &(struct gtm_error){0});
    if (next && !gtm_secret_is_old(&k->secret_key, next->secret))
        keyring__write(&(struct keyring__write){.keyring = k, .zone = z, .record = next});
    else
        keyring__record_free(next);
}

static void step(struct gtm_keyring *k, struct keyring__zone *z)
{
    struct keyring__world w;
    struct policy_keyroll_wait wait;
    if (keyring__world(k, z, &w) != GTM_OK || raise_serial(k, z, &w.world))
        return;
    struct keyring__change change = {.roll = z->record->roll, .begun = has_begun(z, &w.world)};
    bool changed = policy_keyroll_step(&change.roll, &w.world, &wait);
    changed = changed || (!k->parts.in_cluster && keyring__needs_secret(k, z));
    if (wait.what != z->waits_for)
        z->waits_since_ms = keyring__now_ms(k);
    z->waits_for = wait.what;
    /* Soon at first, since a secondary follows within seconds. */
    uint64_t waited_ms = keyring__now_ms(k) - z->stepped_ms;
    if (wait.for_others)
        gtm_parents_look_at_servers(k->parts.parents, z->name,
                                    waited_ms / 4000 < LOOK_MAX_S ? waited_ms / 4
                                                                  : UINT64_C(1000) * LOOK_MAX_S);
    if (wait.asks_parent)
        keyring__ask_parent(k, z);
    if ((!changed && change.begun == z->record->begun) || !may_write(k, z) || !may_step(k, z, true))
        return;
    /* Only the end of a key is audited, one at a time: an operator's order would queue behind. */
    bool ends_key = change.roll.keys_count < z->record->roll.keys_count;
    if (ends_key && k->writes > 0)
        return;
    struct keyring__record *next = keyring__compose(k, z, &change, &(struct gtm_error){0});
    if (next) /* else in the next round */
        keyring__write(&(struct keyring__write){.keyring = k,
                                                .zone = z,
                                                .record = next,
                                                .as_leader = true,
                                                .verb = ends_key ? "zone keys destroy" : NULL,
                                                .who = "gtmd"});
}

void keyring__round(struct gtm_keyring *k)
{
    size_t most = ROUND_WORDS / (gtm_map_count(k->roster) + 1);
    most = most < ROUND_MAX ? most + 1 : ROUND_MAX;
    for (size_t n = 0; n < most && n < k->zones_count; n++) {
        struct keyring__zone *z = k->zones[k->round_at++ % k->zones_count];
        keyring__follow(k, z->name);
        if (z->stored == KEYRING__BEHIND && may_write(k, z))
            keyring__put_back(k, z);
        if (keyring__signs(z))
            step(k, z);
        if (z->record)
            reseal(k, z);
    }
}
