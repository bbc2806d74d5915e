/* SPDX-License-Identifier: Apache-2.0
 *
 * See resolve.h.
 */
#include "policies/resolve.h"

#include "gtm/base/prefix.h"

#include <stdio.h>

#define KEEP_TTLS    3
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* --- addresses that are accepted --- */

static bool among(const struct gtm_network *networks, size_t count, const struct gtm_network *ip)
{
    for (size_t i = 0; i < count; i++)
        if (networks[i].family == ip->family &&
            gtm_prefix_holds(networks[i].addr, networks[i].prefix_len, ip->addr))
            return true;
    return false;
}

bool policy_address_allowed(const struct gtm_endpoint *endpoint, const struct gtm_network *ip)
{
    /* The first two are the metadata services of Alibaba Cloud and of AWS. */
    static const struct gtm_network never[] = {{4, 32, {100, 100, 100, 200}},
                                               {6, 128, {0xfd, 0, 0x0e, 0xc2, [14] = 0x02, 0x54}},
                                               {4, 8, {0}},
                                               {4, 16, {169, 254}},
                                               {4, 3, {224}},
                                               {6, 128, {0}},
                                               {6, 8, {0xff}},
                                               {6, 10, {0xfe, 0x80}},
                                               {6, 96, {[10] = 0xff, 0xff}}};
    /* RFC 6890; the address of Azure's platform; Teredo and 6to4, which hold any IPv4 address. */
    static const struct gtm_network closed[] = {{4, 8, {10}},          {4, 10, {100, 64}},
                                                {4, 8, {127}},         {4, 12, {172, 16}},
                                                {4, 24, {192, 0, 0}},  {4, 16, {192, 168}},
                                                {4, 15, {198, 18}},    {4, 32, {168, 63, 129, 16}},
                                                {6, 32, {0x20, 0x01}}, {6, 16, {0x20, 0x02}}};
    static const struct gtm_network global[] = {{4, 0, {0}}, {6, 3, {0x20}}};
    return !among(never, COUNT(never), ip) &&
           (among(endpoint->allowed, endpoint->allowed_count, ip) ||
            (among(global, COUNT(global), ip) && !among(closed, COUNT(closed), ip)));
}

bool policy_knows_strangers(const struct gtm_intent *intent, const struct gtm_pool *pool)
{
    size_t blind = 0;
    for (size_t i = 0; i < pool->monitors_count; i++) {
        const struct gtm_monitor *m = &intent->monitors[pool->monitors[i]];
        bool asks_server = gtm_monitor_by_address(m) && m->kind != GTM_MONITOR_PROMETHEUS;
        blind += !asks_server ||
                 !((m->tls && !m->tls_insecure) || (m->expect_body && m->expect_body[0]));
    }
    return blind < (pool->monitors_needed ? pool->monitors_needed : pool->monitors_count);
}

/* --- lookups --- */

static void set_fault(struct gtm_resolved_fault *fault, const char *text, bool partial,
                      int64_t wall_ms)
{
    if (!fault->text[0] || fault->partial != partial)
        fault->since_ms = wall_ms;
    snprintf(fault->text, sizeof(fault->text), "%s", text);
    fault->partial = text[0] && partial;
    fault->since_ms = text[0] ? fault->since_ms : 0;
}

enum turn { KNOWN = 0, UNKNOWN, KNOWN_DOWN, TURNS };

/* Adds the addresses of `fresh` whose turn it is by what `was` says. Returns the room left. */
static size_t add_fresh(struct gtm_resolved *draft, const struct gtm_resolved *fresh,
                        const struct gtm_resolved *was, enum turn turn, size_t room)
{
    for (size_t i = 0; room > 0 && i < fresh->count; i++) {
        const struct gtm_resolved_address *old = gtm_resolved_find(was, &fresh->at[i].ip);
        if (turn != (!old ? UNKNOWN : old->state == GTM_RESOLVED_DOWN ? KNOWN_DOWN : KNOWN))
            continue;
        struct gtm_resolved_address address = old ? *old : fresh->at[i];
        if (address.keep_ms < fresh->at[i].keep_ms)
            address.keep_ms = fresh->at[i].keep_ms;
        gtm_resolved_add(draft, &address);
        room--;
    }
    return room;
}

/* When there are too many, those that the set has stay unless they are down, so that it does not
 * change each time. */
static void replace(struct gtm_resolved *draft, const struct gtm_resolved *fresh,
                    enum gtm_family family, bool keeps, uint64_t now_ms)
{
    struct gtm_resolved_draft before;
    const struct gtm_resolved *was = gtm_resolved_draft(&before, draft);
    draft->count = 0;
    size_t room = GTM_RESOLVED_MAX;
    for (enum turn turn = KNOWN; turn < TURNS; turn++)
        room = add_fresh(draft, fresh, was, turn, room);
    for (size_t i = 0; i < was->count; i++) {
        struct gtm_resolved_address old = was->at[i];
        if (gtm_family_of(&old.ip) != family) {
            gtm_resolved_add(draft, &old);
            continue;
        }
        old.keep_ms = old.keep_ms ? old.keep_ms : fresh->at[0].keep_ms; /* another node saw it */
        if (keeps && room > 0 && old.keep_ms > now_ms && old.state != GTM_RESOLVED_DOWN &&
            !gtm_resolved_find(draft, &old.ip)) {
            gtm_resolved_add(draft, &old);
            room--;
        }
    }
}

/* The addresses of a target that could not be looked up are not known. So the old ones stay until
 * another target is seen to serve. */
static bool prolong(struct gtm_resolved *draft, const struct gtm_resolved *fresh)
{
    for (size_t i = 0; i < draft->count; i++)
        if (draft->at[i].state == GTM_RESOLVED_UP && gtm_resolved_find(fresh, &draft->at[i].ip))
            return false;
    for (size_t i = 0; i < draft->count; i++)
        if (draft->at[i].ip.family == fresh->at[0].ip.family)
            draft->at[i].keep_ms = fresh->at[0].keep_ms;
    return true;
}

/* Does the target lack this family, and have the other? */
static bool only_other(const struct gtm_resolved *set, enum gtm_family family)
{
    return set->faults[family].absent && set->count > 0 && gtm_resolved_count(set, family) == 0;
}

void policy_lookup_take(struct gtm_resolved *draft, const struct gtm_endpoint *endpoint,
                        const struct policy_lookup *lookup, bool keeps, uint64_t now_ms,
                        int64_t wall_ms)
{
    struct gtm_resolved_draft accepted, refused;
    struct gtm_resolved *fresh = gtm_resolved_draft(&accepted, NULL);
    struct gtm_resolved *others = gtm_resolved_draft(&refused, NULL);
    char text[GTM_RESOLVED_FAULT_BYTES] = "", address[INET6_ADDRSTRLEN];
    uint64_t ttl_s = lookup->ttl_s < 1                         ? 1
                     : lookup->ttl_s > POLICY_LOOKUP_TTL_MAX_S ? POLICY_LOOKUP_TTL_MAX_S
                                                               : lookup->ttl_s;
    /* A lost reply says nothing new of a family that the target lacks. If the resolver is dead, the
     * other family reports that. */
    if (lookup->error[0] && !lookup->absent && only_other(draft, lookup->family))
        return;
    for (size_t i = 0; !lookup->error[0] && i < lookup->count; i++)
        gtm_resolved_add(
            policy_address_allowed(endpoint, &lookup->found[i]) ? fresh : others,
            &(struct gtm_resolved_address){.ip = lookup->found[i],
                                           .since_ms = wall_ms,
                                           .keep_ms = now_ms + ttl_s * KEEP_TTLS * 1000});
    if (others->count > 0)
        snprintf(text, sizeof(text),
                 "the address %s is refused, because it is not public, and 'allow_networks' does "
                 "not or cannot permit it",
                 gtm_address_text(&others->at[0].ip, address));
    else if (lookup->more || fresh->count > GTM_RESOLVED_MAX)
        snprintf(text, sizeof(text), "it has more than %d addresses, and only %d are used",
                 GTM_RESOLVED_MAX, GTM_RESOLVED_MAX);
    struct gtm_resolved_fault *fault = &draft->faults[lookup->family];
    bool denied = fresh->count == 0 &&
                  (fault->denied || lookup->denied || (others->count > 0 && !lookup->skipped[0]));
    fault->incomplete = fresh->count > 0 && lookup->skipped[0];
    set_fault(fault,
              lookup->error[0]    ? lookup->error
              : fault->incomplete ? lookup->skipped
                                  : text,
              fresh->count > 0 && !fault->incomplete, wall_ms);
    if (denied && !fault->denied)
        fault->since_ms = wall_ms;
    fault->denied = denied;
    fault->absent = lookup->error[0] && lookup->absent;
    keeps |= fault->incomplete && prolong(draft, fresh);
    if (fresh->count > 0)
        replace(draft, fresh, lookup->family, keeps, now_ms);
}

bool policy_addresses_release(struct gtm_resolved *draft)
{
    size_t count = draft->count;
    draft->count = 0;
    for (size_t i = 0; i < count; i++)
        if (draft->at[i].state != GTM_RESOLVED_DOWN ||
            !draft->faults[gtm_family_of(&draft->at[i].ip)].denied)
            draft->at[draft->count++] = draft->at[i];
    return draft->count < count;
}

bool policy_lookup_denies(const struct gtm_resolved *set, int64_t ms, int64_t wall_ms)
{
    for (size_t i = 0; set && i < set->count; i++) {
        const struct gtm_resolved_fault *fault = &set->faults[gtm_family_of(&set->at[i].ip)];
        if (!fault->denied || fault->since_ms > wall_ms - ms)
            return false;
    }
    return set && set->count > 0;
}

bool policy_lookup_fails(const struct gtm_resolved *set)
{
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        if (set->faults[f].text[0] && !set->faults[f].partial)
            return true;
    return false;
}

unsigned policy_lookup_troubles(const struct gtm_resolved *set)
{
    unsigned troubles = 0;
    for (enum gtm_family f = GTM_FAMILY_V4; f < GTM_FAMILY_COUNT; f++) {
        const struct gtm_resolved_fault *fault = &set->faults[f];
        if (fault->text[0] && !fault->partial && !only_other(set, f))
            troubles |= 1u << f;
    }
    return troubles;
}

unsigned policy_lookup_rank(const struct gtm_endpoint *endpoint, bool home, bool checks,
                            bool region_has_nodes)
{
    if (!home && region_has_nodes && endpoint->allowed_count > 0)
        return 0;
    return 1 + (home ? 2u : 0) + (checks ? 1u : 0);
}

/* --- health --- */

enum gtm_health policy_address_health(const struct gtm_pool *pool, unsigned monitors, unsigned up,
                                      unsigned down)
{
    unsigned needed = pool->monitors_needed && pool->monitors_needed < monitors
                          ? pool->monitors_needed
                          : monitors;
    return up >= needed               ? GTM_HEALTH_UP
           : down > monitors - needed ? GTM_HEALTH_DOWN
                                      : GTM_HEALTH_UNKNOWN;
}

enum gtm_resolved_state policy_address_state(const struct gtm_intent *intent,
                                             const struct policy_vote *votes, size_t count,
                                             enum gtm_resolved_state before, enum gtm_health own)
{
    static const enum gtm_health healths[] = {GTM_HEALTH_UNKNOWN, GTM_HEALTH_UP, GTM_HEALTH_DOWN};
    struct policy_quorum agreed = policy_quorum(votes, count, (unsigned)intent->vantages_count,
                                                intent->quorum, healths[before]);
    enum gtm_health health = count == 0 || agreed.state == POLICY_STALE ? own : agreed.health;
    return health == GTM_HEALTH_UNKNOWN ? before
           : health == GTM_HEALTH_DOWN  ? GTM_RESOLVED_DOWN
                                        : GTM_RESOLVED_UP;
}

bool policy_addresses_one_primary(struct gtm_resolved *draft, const struct gtm_resolved *before,
                                  enum gtm_family family)
{
    struct gtm_resolved_address *kept = NULL, *first = NULL;
    size_t claims = 0;
    for (size_t i = 0; i < draft->count; i++) {
        struct gtm_resolved_address *a = &draft->at[i];
        if (gtm_family_of(&a->ip) != family || a->state != GTM_RESOLVED_UP)
            continue;
        first = first ? first : a;
        const struct gtm_resolved_address *old = gtm_resolved_find(before, &a->ip);
        if (!kept && old && old->state == GTM_RESOLVED_UP)
            kept = a;
        a->state = GTM_RESOLVED_NEW;
        claims++;
    }
    /* They may be one load balancer's addresses, and an operator cannot choose among them. */
    kept = kept ? kept : first;
    if (kept)
        kept->state = GTM_RESOLVED_UP;
    return claims > 1;
}

/* New addresses may all be primaries, so none of several is answered. Of several that are down, the
 * last primary is. */
static void answer_one(struct gtm_resolved *draft, const struct gtm_resolved *before)
{
    struct gtm_resolved_address *chosen[GTM_FAMILY_COUNT] = {NULL};
    for (size_t i = 0; i < draft->count; i++) {
        struct gtm_resolved_address *a = &draft->at[i], **one = &chosen[gtm_family_of(&a->ip)];
        if (a->answered && *one) {
            const struct gtm_resolved_address *old = gtm_resolved_find(before, &a->ip);
            a->answered = (*one)->answered = false;
            *one = old && old->answered ? a : *one;
            (*one)->answered = a->state != GTM_RESOLVED_NEW;
        } else if (a->answered) {
            *one = a;
        }
    }
}

/* Higher is better. A minority's word does not make a primary. */
static unsigned rank_of(const struct gtm_resolved_address *address, bool single)
{
    static const unsigned ranks[] = {
        [GTM_RESOLVED_NEW] = 3, [GTM_RESOLVED_UP] = 4, [GTM_RESOLVED_DOWN] = 1};
    if (address->state == GTM_RESOLVED_DOWN && address->seen_up && !single)
        return 2;
    return ranks[address->state];
}

void policy_addresses_answer(struct gtm_resolved *draft, const struct gtm_resolved *before,
                             bool single)
{
    unsigned best[GTM_FAMILY_COUNT] = {0};
    for (size_t i = 0; i < draft->count; i++) {
        unsigned *of_family = &best[gtm_family_of(&draft->at[i].ip)];
        if (draft->at[i].ready && rank_of(&draft->at[i], single) > *of_family)
            *of_family = rank_of(&draft->at[i], single);
    }
    for (size_t i = 0; i < draft->count; i++)
        draft->at[i].answered = draft->at[i].ready && rank_of(&draft->at[i], single) ==
                                                          best[gtm_family_of(&draft->at[i].ip)];
    if (single)
        answer_one(draft, before);
}
