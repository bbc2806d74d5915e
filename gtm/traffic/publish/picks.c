/* SPDX-License-Identifier: Apache-2.0
 *
 * Picks: for each class the slot of its answer. Two classes share a slot when each geographic part
 * answers both from the same region (and, while it sheds, hands users on along the same path). That
 * depends on the map and on the regions that each part can use now, not on the policy: so ten
 * thousand policies over the same regions share a few picks. The users of a region whose local
 * verdicts count have slots of their own.
 * Control thread.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"

#include <string.h>

#define UNUSED_MAX 256 /* picks kept although no table uses them: a flapping region comes back */

static void picks_free(struct gtm__picks *p)
{
    if (!p)
        return;
    dns_picks_unref(p->picks);
    gtm_free(p->class_of_slot);
    gtm_free(p);
}

void gtm__picks_fini(struct gtm__picks_cache *cache)
{
    for (size_t i = 0; i < cache->keys.count; i++)
        picks_free(cache->items[i]);
    gtm__intern_fini(&cache->keys);
    gtm_free(cache->items);
    *cache = (struct gtm__picks_cache){.in_use = 0};
}

/* Drops what no table uses. Without memory for it the cache stays as it is. */
static void purge(struct gtm__picks_cache *cache)
{
    struct gtm__intern keys = {0};
    size_t kept = 0;
    for (size_t i = 0; i < cache->keys.count; i++) {
        size_t len = 0;
        uint32_t number = 0;
        const void *key = gtm__intern_key(&cache->keys, (uint32_t)i, &len);
        if (cache->items[i]->uses > 0 &&
            gtm__intern_add(&keys, key, len, &number, NULL) != GTM_OK) {
            gtm__intern_fini(&keys);
            return;
        }
    }
    for (size_t i = 0; i < cache->keys.count; i++) {
        if (cache->items[i]->uses > 0)
            cache->items[kept++] = cache->items[i];
        else
            picks_free(cache->items[i]);
    }
    gtm__intern_fini(&cache->keys);
    cache->keys = keys;
}

void gtm__picks_put(struct gtm__serving *state, struct gtm__picks *picks)
{
    if (picks && --picks->uses == 0)
        state->picks.in_use--;
}

struct sorting {
    const struct gtm_intent *intent;
    const struct gtm__map *map;
    const struct gtm__picks_of *of;
    struct gtm__intern slots; /* home, and paths of all parts; number = slot */
    uint16_t *slot_of_class;
};

static const struct gtm__sight *sight_of(const struct sorting *s, const struct policy_class *class_)
{
    unsigned home = s->of->sights_count > 1 ? policy_home(s->intent, s->of->policy, class_) : 0;
    for (size_t i = 1; i < s->of->sights_count; i++)
        if (s->of->sights[i].home == home)
            return &s->of->sights[i];
    return &s->of->sights[0];
}

static int sort_classes(struct sorting *s, struct gtm__picks *out)
{
    size_t cap = 0;
    for (size_t c = 0; c < s->map->classes; c++) {
        const struct policy_parts *parts = s->of->parts;
        const struct policy_class class_ = gtm__class_of(s->map, parts, c);
        const struct gtm__sight *sight = sight_of(s, &class_);
        struct policy_path paths[POLICY_PARTS_MAX + 1];
        uint32_t slot = 0;
        bool fresh = false;
        for (size_t i = 0; i < parts->count; i++)
            policy_path(s->intent, parts->policy[i], &class_.lists[i], &sight->look.part[i],
                        &paths[i]);
        unsigned home = s->map->of_readers ? class_.place : sight->home;
        paths[parts->count] = (struct policy_path){.step = {(uint16_t)home}};
        int rc =
            gtm__intern_add(&s->slots, paths, (parts->count + 1) * sizeof(paths[0]), &slot, &fresh);
        if (rc != GTM_OK)
            return rc;
        s->slot_of_class[c] = (uint16_t)slot;
        if (!fresh)
            continue;
        rc = GTM_GROW(out->class_of_slot, cap, slot + 1u);
        if (rc != GTM_OK)
            return rc;
        out->class_of_slot[slot] = (uint32_t)c;
    }
    out->slots = s->slots.count;
    return GTM_OK;
}

static struct gtm__picks *picks_build(struct gtm__serving *state, const struct gtm__picks_of *of,
                                      struct gtm_error *err)
{
    struct sorting s = {
        .intent = state->compiled->intent, .map = state->compiled->maps[of->map], .of = of};
    struct gtm__picks *p = gtm_calloc(1, sizeof(*p));
    s.slot_of_class = gtm_calloc(s.map->classes, sizeof(*s.slot_of_class));
    if (!p || !s.slot_of_class || sort_classes(&s, p) != GTM_OK)
        gtm_error_set(err, GTM_ENOMEM, "no memory for picks");
    else
        p->picks = dns_picks_new(s.slot_of_class, s.map->classes, err);
    gtm_free(s.slot_of_class);
    gtm__intern_fini(&s.slots);
    if (p && !p->picks) {
        picks_free(p);
        p = NULL;
    }
    if (p)
        state->info->picks_built++;
    return p;
}

/* What each part can use: sheds and routes to policies only where there are any, so that the usual
 * key stays short. */
static void key_sight(struct gtm_buf *key, size_t parts, const struct gtm__sight *sight)
{
    static const struct policy_part_look none;
    bool sheds = false, targets = false;
    for (size_t i = 0; i < parts; i++) {
        const struct policy_part_look *p = &sight->look.part[i];
        sheds |= memcmp(&p->shedding, &none.shedding, sizeof(p->shedding)) != 0;
        targets |= memcmp(p->targets, none.targets, sizeof(p->targets)) != 0;
    }
    uint64_t head = sight->home | (uint64_t)sheds << 32 | (uint64_t)targets << 33;
    gtm_buf_add(key, &head, sizeof(head));
    for (size_t i = 0; i < parts; i++) {
        const struct policy_part_look *p = &sight->look.part[i];
        gtm_buf_add(key, &p->usable, sizeof(p->usable));
        if (sheds)
            gtm_buf_add(key, &p->shedding, sizeof(p->shedding));
        if (targets)
            gtm_buf_add(key, p->targets, sizeof(p->targets));
    }
}

/* Policies that share a map have the same homes, unless one is its first part and the other leads
 * to that. False: out of memory. */
static bool key_write(struct gtm_buf *key, const struct gtm__picks_of *of)
{
    bool first = of->sights_count > 1 && of->parts->count > 0 && of->parts->policy[0] == of->policy;
    uint64_t head = of->map | (uint64_t)first << 32;
    gtm_buf_clear(key);
    gtm_buf_add(key, &head, sizeof(head));
    for (size_t i = 0; i < of->sights_count; i++)
        key_sight(key, of->parts->count, &of->sights[i]);
    return !key->failed;
}

struct gtm__picks *gtm__picks_get(struct gtm__serving *state, const struct gtm__picks_of *of,
                                  struct gtm_error *err)
{
    struct gtm__picks_cache *cache = &state->picks;
    if (!key_write(&state->picks_key, of)) {
        gtm_buf_fini(&state->picks_key);
        gtm_error_set(err, GTM_ENOMEM, "no memory for picks");
        return NULL;
    }
    const void *key = state->picks_key.data;
    size_t bytes = state->picks_key.len;
    uint32_t number = 0;
    int64_t known = gtm__intern_find(&cache->keys, key, bytes);
    if (known < 0) {
        if (cache->keys.count >= UNUSED_MAX + cache->in_use)
            purge(cache);
        int rc = GTM_GROW(cache->items, cache->cap, cache->keys.count + 1);
        struct gtm__picks *p = rc == GTM_OK ? picks_build(state, of, err) : NULL;
        if (p && gtm__intern_add(&cache->keys, key, bytes, &number, NULL) != GTM_OK) {
            picks_free(p);
            p = NULL;
        }
        if (!p) {
            if (!err->code)
                gtm_error_set(err, GTM_ENOMEM, "no memory for picks");
            return NULL;
        }
        cache->items[number] = p;
        known = number;
    }
    if (cache->items[known]->uses++ == 0)
        cache->in_use++;
    return cache->items[known];
}
