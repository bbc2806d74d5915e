/* SPDX-License-Identifier: Apache-2.0
 *
 * One steering table: asks policies/ for the choice of each slot and turns it into ready records. A
 * choice that comes out as before is the same object as before, a table too. Control thread.
 */
#include "gtm/base/mem.h"
#include "gtm/model/unreached.h"
#include "gtm/traffic/publish/publish_int.h"

#include <stdio.h>
#include <string.h>

/* A kind while it is being rebuilt. */
struct build {
    struct gtm__serving *state;
    const struct gtm__table *table;
    uint32_t map;
    struct policy_env env;
    const struct policy_parts *parts;
    const struct gtm__table_kind *was;
    struct gtm__table_kind now;
    struct gtm__spec spec;
};

static void choice_put(struct gtm__choice *c)
{
    if (!c || --c->uses > 0)
        return;
    dns_choice_unref(c->choice);
    gtm_free(c);
}

static void kind_fini(struct gtm__serving *state, struct gtm__table_kind *k)
{
    for (size_t i = 0; i < k->count; i++)
        choice_put(k->choices[i]);
    gtm_free(k->choices);
    gtm__picks_put(state, k->picks);
    *k = (struct gtm__table_kind){.mode = POLICY_NORMAL};
}

void gtm__table_fini(struct gtm__serving *state, struct gtm__table_now *now)
{
    for (unsigned k = 0; k < DNS_KINDS; k++)
        kind_fini(state, &now->kind[k]);
    dns_steer_unref(now->steer);
    now->steer = NULL;
}

/* The choice in the scratch: the old table's when it has it, else a new one. */
static struct gtm__choice *choice_get(struct build *b, struct gtm_error *err)
{
    const struct gtm__serving *s = b->state;
    for (size_t i = 0; i < b->was->count; i++) {
        struct gtm__choice *c = b->was->choices[i];
        if (c->spec_words == s->spec_words &&
            memcmp(c->spec, s->spec, s->spec_words * sizeof(*s->spec)) == 0) {
            c->uses++;
            return c;
        }
    }
    struct gtm__choice *c = gtm_malloc(sizeof(*c) + s->spec_words * sizeof(*s->spec));
    if (c) {
        c->uses = 1;
        c->spec_words = s->spec_words;
        memcpy(c->spec, s->spec, s->spec_words * sizeof(*s->spec));
        c->choice = gtm__spec_choice(&b->spec, err);
    }
    if (c && !c->choice) {
        choice_put(c);
        c = NULL;
    }
    if (!c && !err->code)
        gtm_error_set(err, GTM_ENOMEM, "no memory for a choice");
    return c;
}

static const char *table_name(const struct build *b)
{
    return b->table->of == GTM__TABLE_POLICY  ? b->env.intent->policies[b->table->index].name
           : b->table->of == GTM__TABLE_GROUP ? "of a group"
                                              : "of an alias";
}

static int choose(struct build *b, size_t slot, struct gtm_error *err)
{
    struct gtm__serving *s = b->state;
    struct policy_class class_ =
        gtm__class_of(s->compiled->maps[b->map], b->parts, b->now.picks->class_of_slot[slot]);
    int rc = GTM_OK;
    b->spec.place = class_.place;
    if (b->table->of == GTM__TABLE_POLICY) {
        rc = policy_choose(&b->env, b->table->index, &class_, &s->choice);
    } else {
        s->choice.mode = POLICY_INACTIVE;
        s->choice.options_count = s->choice.members_count = 0;
    }
    if (s->choice.mode == POLICY_FAIL_CLOSED) /* the reason of SERVFAIL */
        snprintf(b->spec.reason, sizeof(b->spec.reason),
                 b->env.intent->policies[b->table->index].all_down == GTM_ALL_DOWN_FAIL_CLOSED
                     ? "all endpoints of %s are down (fail_closed)"
                     : "no endpoint of %s has an address yet",
                 table_name(b));
    if (rc == GTM_OK)
        rc = gtm__spec_write(&b->spec);
    if (rc != GTM_OK)
        return gtm_error_set(err, rc, "policy %s: %s", table_name(b), gtm_err_text(rc));
    b->now.choices[slot] = choice_get(b, err);
    if (!b->now.choices[slot])
        return err->code;
    b->now.count = slot + 1;
    return GTM_OK;
}

/* Behind the choices that clients get. */
static int add_spares(struct build *b, struct gtm_error *err)
{
    int rc = gtm__spec_spares(&b->spec);
    if (rc == GTM_ENOTFOUND)
        return GTM_OK;
    if (rc != GTM_OK)
        return gtm_error_set(err, rc, "policy %s: %s", table_name(b), gtm_err_text(rc));
    b->now.choices[b->now.count] = choice_get(b, err);
    if (!b->now.choices[b->now.count])
        return err->code;
    b->now.count++;
    return GTM_OK;
}

/* The first region from `from` on whose local verdicts count, as an env; its home is 0: none. */
static struct policy_env next_home(const struct policy_env *env, unsigned policy,
                                   const struct policy_regionset *homes, unsigned from)
{
    struct policy_env local = *env;
    for (unsigned r = from; r < env->intent->regions_count && !local.home; r++)
        if (policy_regionset_has(homes, r))
            local = policy_at_home(env, policy, r + 1);
    return local;
}

/* Into the scratch: the global one, then one for each region whose local verdicts count. Returns
 * how many; 0: out of memory. */
static size_t look_around(const struct build *b)
{
    struct gtm__serving *s = b->state;
    struct policy_regionset homes;
    struct policy_env env = b->env;
    bool steered = b->table->of == GTM__TABLE_POLICY;
    bool local = steered && gtm_states_unreached_count(env.states) > 0;
    size_t count = 0;
    if (local)
        policy_homes(&env, b->table->index, &homes);
    do {
        int rc = GTM_GROW(s->sights, s->sights_cap, count + 1);
        if (rc != GTM_OK)
            return 0;
        struct gtm__sight *sight = &s->sights[count++];
        sight->home = env.home;
        sight->look.mode = POLICY_NORMAL;
        if (steered)
            policy_look(&env, b->table->index, b->parts, &sight->look);
        if (local)
            env = next_home(&b->env, b->table->index, &homes, env.home);
    } while (env.home);
    return count;
}

static int build_kind(struct build *b, struct gtm_error *err)
{
    struct gtm__picks_of of = {.map = b->map,
                               .policy = b->table->index,
                               .parts = b->parts,
                               .sights_count = look_around(b)};
    if (of.sights_count == 0)
        return gtm_error_set(err, GTM_ENOMEM, "no memory for picks");
    of.sights = b->state->sights;
    b->now.mode = of.sights[0].look.mode;
    b->now.picks = gtm__picks_get(b->state, &of, err);
    if (!b->now.picks)
        return err->code;
    b->now.choices = gtm_calloc(b->now.picks->slots + 1, sizeof(*b->now.choices));
    if (!b->now.choices)
        return gtm_error_set(err, GTM_ENOMEM, "no memory for choices");
    for (size_t slot = 0; slot < b->now.picks->slots; slot++) {
        int rc = choose(b, slot, err);
        if (rc != GTM_OK)
            return rc;
    }
    return add_spares(b, err);
}

static bool same(const struct gtm__table_kind *a, const struct gtm__table_kind *b)
{
    if (a->picks != b->picks || a->count != b->count)
        return false;
    for (size_t i = 0; i < a->count; i++)
        if (a->choices[i] != b->choices[i])
            return false;
    return true;
}

static struct dns_steer *steer_new(struct gtm__serving *state, uint32_t map,
                                   const struct gtm__table_kind now[DNS_KINDS],
                                   struct gtm_error *err)
{
    struct dns_steer_kind kinds[DNS_KINDS] = {{0}};
    size_t total = 0, at = 0;
    for (unsigned k = 0; k < DNS_KINDS; k++)
        total += now[k].count;
    int rc = GTM_GROW(state->choice_ptrs, state->choice_ptrs_cap, total);
    if (rc != GTM_OK) {
        gtm_error_set(err, rc, "no memory for a steering table");
        return NULL;
    }
    for (unsigned k = 0; k < DNS_KINDS; k++) {
        if (!now[k].picks)
            continue;
        kinds[k] = (struct dns_steer_kind){.picks = now[k].picks->picks,
                                           .choices = &state->choice_ptrs[at],
                                           .choices_count = now[k].count};
        for (size_t i = 0; i < now[k].count; i++)
            state->choice_ptrs[at++] = now[k].choices[i]->choice;
    }
    return dns_steer_new(state->compiled->maps[map]->map, kinds, err);
}

/* Keeps the publisher's counts of desperate tables right. */
static void count_modes(struct gtm_publisher_info *info, const struct gtm__table_now *now, bool add)
{
    bool closed = false, open = false;
    for (unsigned k = 0; k < DNS_KINDS; k++) {
        enum policy_mode mode = now->kind[k].mode;
        closed |= mode == POLICY_FAIL_CLOSED;
        open |= mode == POLICY_FAIL_OPEN || mode == POLICY_LAST_GOOD;
    }
    info->fail_closed += add ? (size_t)closed : (size_t)0 - (size_t)closed;
    info->fail_open += add ? (size_t)open : (size_t)0 - (size_t)open;
}

/* Places are told apart, and scopes are longer for it, only while a local verdict counts. */
static uint32_t map_now(const struct gtm__serving *state, const struct gtm_states *states, size_t t)
{
    const struct gtm__table *table = &state->compiled->tables[t];
    if (table->home_map == table->map || gtm_states_unreached_count(states) == 0)
        return table->map;
    for (unsigned k = 0; k < DNS_KINDS; k++) {
        const struct policy_env env = {.intent = state->compiled->intent,
                                       .states = states,
                                       .family = gtm_kind_family((int)k),
                                       .alone = table->alone};
        struct policy_regionset homes;
        if ((table->kinds >> k & 1) == 0)
            continue;
        policy_homes(&env, table->index, &homes);
        if (next_home(&env, table->index, &homes, 0).home)
            return table->home_map;
    }
    return table->map;
}

/* All kinds that the table wants, into now; on failure what was built is in there, too. */
static int build_kinds(struct gtm__serving *state, const struct gtm_states *states, size_t t,
                       uint32_t map, struct gtm__table_kind now[DNS_KINDS], struct gtm_error *err)
{
    const struct gtm__table *table = &state->compiled->tables[t];
    struct policy_parts parts = {.count = 0};
    int rc = GTM_OK;
    if (table->of == GTM__TABLE_POLICY)
        policy_parts(state->compiled->intent, table->index, &parts);
    for (unsigned k = 0; rc == GTM_OK && k < DNS_KINDS; k++) {
        struct build b = {.state = state,
                          .table = table,
                          .map = map,
                          .env = {.intent = state->compiled->intent,
                                  .states = states,
                                  .family = gtm_kind_family((int)k),
                                  .alone = table->alone,
                                  .orders = state->compiled->orders->orders},
                          .parts = &parts,
                          .was = &state->tables[t].kind[k]};
        if ((table->kinds >> k & 1) == 0)
            continue;
        b.spec.state = state;
        b.spec.table = table;
        b.spec.env = &b.env;
        b.spec.kind = (enum dns_kind)k;
        rc = build_kind(&b, err);
        now[k] = b.now;
    }
    return rc;
}

int gtm__table_build(struct gtm__serving *state, const struct gtm_states *states, size_t t,
                     bool *ret_changed, struct gtm_error *err)
{
    struct gtm__table_now *now = &state->tables[t];
    struct gtm__table_kind fresh[DNS_KINDS];
    struct dns_steer *steer = NULL;
    memset(fresh, 0, sizeof(fresh));
    uint32_t map = map_now(state, states, t);
    int rc = build_kinds(state, states, t, map, fresh, err);
    bool changed = now->steer == NULL;
    for (unsigned k = 0; k < DNS_KINDS; k++)
        changed |= !same(&fresh[k], &now->kind[k]);
    state->info->tables_built++;
    *ret_changed = rc == GTM_OK && changed;
    if (*ret_changed && (steer = steer_new(state, map, fresh, err)) == NULL) {
        *ret_changed = false;
        rc = err->code;
    }
    if (rc != GTM_OK) {
        for (unsigned k = 0; k < DNS_KINDS; k++)
            kind_fini(state, &fresh[k]);
        return rc;
    }
    count_modes(state->info, now, false);
    for (unsigned k = 0; k < DNS_KINDS; k++) {
        kind_fini(state, &now->kind[k]);
        now->kind[k] = fresh[k];
    }
    count_modes(state->info, now, true);
    if (steer) {
        dns_steer_tag(steer, gtm__tag_of(state->compiled, t, map));
        now->map = map;
        dns_steer_unref(now->steer);
        now->steer = steer;
    }
    return GTM_OK;
}
