/* SPDX-License-Identifier: Apache-2.0
 *
 * Servers, the parent and caches. A validator may hold any version of each set that is still within
 * its TTL, so every combination of them is validated.
 */
#include "tests/sim/keys/world.h"

#include <string.h>

void world_name_key(const struct world *w, unsigned n, uint8_t ds[POLICY_KEYROLL_DS_BYTES])
{
    memset(ds, (int)n, POLICY_KEYROLL_DS_BYTES);
    ds[0] = 0;
    ds[2] = w->algorithms[n];
    ds[3] = 2;
}

struct served world_served(const struct world *w)
{
    struct served s = {.step = policy_keyroll_signs(&w->roll) ? w->roll.step : 0,
                       .wants_no_ds = policy_keyroll_wants_no_ds(&w->roll),
                       .ttl_s = w->ttl_s};
    for (size_t i = 0; i < w->roll.keys_count; i++) {
        struct policy_keyroll_duty duty = policy_keyroll_duty(&w->roll, i);
        uint64_t key = UINT64_C(1) << policy_keyroll_tag(w->roll.keys[i].ds);
        s.published |= duty.published ? key : 0;
        s.signs_keys |= duty.signs_keys ? key : 0;
        s.signs_zone |= duty.signs_zone ? key : 0;
        s.wants_ds |= duty.wants_ds ? key : 0;
    }
    return s;
}

static void hold(struct world *w, struct held *held, uint64_t a, uint64_t b, uint32_t ttl_s)
{
    size_t i = 0;
    while (i < held->count && (held->versions[i].a != a || held->versions[i].b != b))
        i++;
    expect(w, i < HELD, "room");
    if (i == held->count && i < HELD)
        held->versions[held->count++] = (struct version){a, b, 0};
    if (i < HELD && held->versions[i].until_s < w->now_s + ttl_s)
        held->versions[i].until_s = w->now_s + ttl_s;
}

static void forget(const struct world *w, struct held *held)
{
    for (size_t i = held->count; i-- > 0;)
        if (held->versions[i].until_s <= w->now_s)
            held->versions[i] = held->versions[--held->count];
}

static void answer(struct world *w, const struct served *s, bool whole)
{
    uint32_t key_ttl_s =
        s->step && s->ttl_s > POLICY_KEYROLL_KEY_TTL_S ? POLICY_KEYROLL_KEY_TTL_S : s->ttl_s;
    hold(w, &w->key_sets, s->published, s->signs_keys, key_ttl_s);
    hold(w, &w->cds, s->wants_ds, s->wants_no_ds, key_ttl_s);
    hold(w, &w->data, whole ? s->signs_zone : 0, 0, s->ttl_s);
}

static void tick_node(struct world *w, struct node *node, const struct served *wanted)
{
    if ((node->state == CUT_OFF || node->state == DOWN) && w->now_s >= node->back_s)
        node->state = UP;
    bool behind = node->served.step != wanted->step || node->served.ttl_s != wanted->ttl_s;
    if (!behind)
        node->syncs_s = w->now_s + (chance(w, 4) ? 0 : chance(w, 12 * HOUR_S));
    if (behind && node->state == UP && w->now_s >= node->syncs_s && w->now_s >= w->store_s) {
        if (node->served.step == 0 && w->roll.phase == POLICY_KEYROLL_SIGNING && !chance(w, 3))
            node->whole_s = w->now_s + chance(w, DAY_S);
        node->served = *wanted;
    }
    if (node->state == UP || node->state == CUT_OFF)
        answer(w, &node->served, w->now_s >= node->whole_s);
}

static void tick_secondary(struct world *w)
{
    if (w->now_s >= w->pulls_s && w->now_s >= w->nodes[0].whole_s) {
        w->secondary = w->nodes[0].served;
        w->pulls_s = w->now_s + w->lag_s;
    }
    answer(w, &w->secondary, true);
}

static void tick_parents(struct world *w, const struct served *wanted)
{
    const struct version *cds = &w->cds.versions[0];
    if (w->reads_cds && w->cds.count == 1 && (cds->a || cds->b))
        w->ordered_ds = cds->a;
    if (!w->reads_cds && (wanted->wants_no_ds || (wanted->wants_ds && !chance(w, 20))))
        w->ordered_ds = wanted->wants_ds;
    for (size_t i = 0; i < PARENTS; i++) {
        struct parent *p = &w->parents[i];
        if (p->ds != w->ordered_ds && w->now_s >= p->changes_s && !chance(w, i ? 150 : 5)) {
            p->was = p->ds;
            /* Some registrars add first, and remove later. */
            bool adds = w->ordered_ds && !(p->ds & w->ordered_ds) && chance(w, 2);
            p->ds = w->ordered_ds | (adds ? p->ds : 0);
            p->changes_s = w->now_s + 3 * DAY_S; /* no look can miss it */
        }
        hold(w, &w->ds, p->ds, 0, w->ds_ttl_s);
    }
}

static unsigned algorithms_of(const struct world *w, uint64_t keys)
{
    unsigned algorithms = 0;
    for (; keys; keys &= keys - 1)
        algorithms |= 1u << w->algorithms[__builtin_ctzll(keys)];
    return algorithms;
}

/* RFC 4035 5, and its 2.2 as the strictest validators read it. */
static void validate(struct world *w, uint64_t ds, const struct version *keys, uint64_t signs_zone)
{
    expect(w, ds & keys->a & keys->b, "ds-has-a-key");
    expect(w, signs_zone & keys->a, "signature-has-a-key");
    expect(w, !(algorithms_of(w, ds) & ~algorithms_of(w, keys->b)), "each-algorithm-signs");
    expect(w, !(algorithms_of(w, keys->a) & ~algorithms_of(w, signs_zone)), "each-algorithm-signs");
}

void world_tick(struct world *w)
{
    struct served wanted = world_served(w);
    w->now_s += TICK_S;
    forget(w, &w->key_sets);
    forget(w, &w->data);
    forget(w, &w->cds);
    forget(w, &w->ds);
    for (size_t i = 0; i < w->nodes_count; i++)
        tick_node(w, &w->nodes[i], &wanted);
    if (w->lag_s)
        tick_secondary(w);
    tick_parents(w, &wanted);
    for (size_t d = 0; d < w->ds.count; d++)
        for (size_t k = 0; w->ds.versions[d].a && k < w->key_sets.count; k++)
            for (size_t z = 0; z < w->data.count; z++)
                validate(w, w->ds.versions[d].a, &w->key_sets.versions[k], w->data.versions[z].a);
}
