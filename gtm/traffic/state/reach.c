/* SPDX-License-Identifier: Apache-2.0
 *
 * Local verdicts (gtm/model/unreached.h) in both machines: the leader is told them and writes them
 * into its verdicts, who follows takes them from there. Control thread.
 */
#include "policies/reach.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/state/state_int.h"

#include <stdio.h>

#define PATH_LOOKS_MAX 1000 /* in a second; each may lead to a write to the store */

int gtm_state_feed_unreached(struct gtm_state *state, size_t pool, const struct gtm_unreached *list,
                             size_t count)
{
    return gtm_states_set_unreached(state->now->facts->states, pool, list, count,
                                    &state->now->touched);
}

int gtm_state__describe_locals(const struct gtm_facts *facts, size_t pool,
                               struct gtm_verdict_doc *doc)
{
    size_t count = 0;
    const struct gtm_unreached *list = gtm_states_unreached(facts->states, pool, &count);
    doc->locals = count > 0 ? gtm_calloc(count, sizeof(*doc->locals)) : NULL;
    doc->locals_count = doc->locals ? count : 0;
    for (size_t i = 0; i < doc->locals_count; i++)
        doc->locals[i] = (struct gtm_verdict_local){
            .region = facts->intent->regions[list[i].region].name,
            .endpoint = facts->intent->pools[pool].endpoints[list[i].endpoint].name,
            .family = list[i].family,
            .since_ms = list[i].since_ms,
            .cause = list[i].cause};
    return doc->locals_count == count ? GTM_OK : GTM_ENOMEM;
}

int gtm_state__put_locals(struct gtm_facts *facts, size_t pool, const struct gtm_verdict_doc *doc,
                          struct gtm_touched *touched)
{
    size_t count = 0, guess = 0;
    struct gtm_unreached *list =
        doc->locals_count > 0 ? gtm_calloc(doc->locals_count, sizeof(*list)) : NULL;
    if (doc->locals_count > 0 && !list)
        return GTM_ENOMEM;
    for (size_t i = 0; i < doc->locals_count; i++) {
        const struct gtm_verdict_local *from = &doc->locals[i];
        int e = gtm_pool_endpoint_near(&facts->intent->pools[pool], from->endpoint, guess);
        int region = gtm_intent_region(facts->intent, from->region);
        if (e < 0 || region < 0)
            continue;
        guess = (size_t)e + 1;
        list[count] = (struct gtm_unreached){.region = (uint16_t)region,
                                             .endpoint = (uint16_t)e,
                                             .family = from->family,
                                             .since_ms = from->since_ms};
        snprintf(list[count++].cause, GTM_UNREACHED_CAUSE, "%s", from->cause);
    }
    int rc = gtm_states_set_unreached(facts->states, pool, list, count, touched);
    gtm_free(list);
    return rc;
}

static void tell(struct gtm_state *state, size_t pool, const struct gtm_unreached *one, bool out)
{
    const struct gtm_intent *intent = state->now->facts->intent;
    const struct gtm_pool *p = &intent->pools[pool];
    char subject[2 * GTM_NAME_MAX + 16], cause[GTM_NAME_MAX + GTM_UNREACHED_CAUSE + 64];
    snprintf(subject, sizeof(subject), "endpoint/%s/%s", p->name, p->endpoints[one->endpoint].name);
    snprintf(cause, sizeof(cause), "%s %s on %s: %s", out ? "not reached from" : "for the users of",
             intent->regions[one->region].name, one->family == GTM_FAMILY_V4 ? "ipv4" : "ipv6",
             out ? one->cause : "the agreed health status counts again");
    gtm_events_add(state->opts.events,
                   &(struct gtm_event){.type = GTM_EVENT_REACH_CHANGED,
                                       .level = out ? GTM_LOG_WARN : GTM_LOG_INFO,
                                       .subject = subject,
                                       .from = out ? "global" : "local",
                                       .to = out ? "local" : "global",
                                       .cause = cause});
    if (out) /* the drill may have moved these users to just that endpoint */
        gtm_state__practice_fell(state, pool, one->endpoint, cause);
}

/* Both are sorted. */
static void tell_news(struct gtm_state *state, size_t pool, const struct gtm_unreached *was,
                      size_t was_count)
{
    size_t count = 0, w = 0, n = 0;
    const struct gtm_unreached *now = gtm_states_unreached(state->now->facts->states, pool, &count);
    while (w < was_count || n < count) {
        int order = w == was_count ? 1 : n == count ? -1 : gtm_unreached_compare(&was[w], &now[n]);
        if (order != 0)
            tell(state, pool, order < 0 ? &was[w] : &now[n], order > 0);
        w += order <= 0;
        n += order >= 0;
    }
}

void gtm_state__follow_locals(struct gtm_state *state, size_t pool,
                              const struct gtm_verdict_doc *doc)
{
    struct gtm_facts *facts = state->now->facts;
    size_t count = 0;
    const struct gtm_unreached *list = gtm_states_unreached(facts->states, pool, &count);
    if (count == 0 && doc->locals_count == 0)
        return;
    struct gtm_unreached *was = count > 0 ? gtm_memdup(list, count * sizeof(*list)) : NULL;
    if (gtm_state__put_locals(facts, pool, doc, &state->now->touched) != GTM_OK)
        gtm_log(GTM_LOG_ERROR, "state", "out of memory: local verdicts stay as they were",
                gtm_kv_str("pool", facts->intent->pools[pool].name));
    else if (was || count == 0)
        tell_news(state, pool, was, count);
    gtm_free(was);
}

/* --- own probes --- */

/* Only what the verdict does not call down can get a local one. */
static bool fails_here(const struct gtm_state_next *now, const struct gtm_slot *slot)
{
    size_t at = (now->facts->base[slot->pool] + slot->endpoint) * 2 + slot->family;
    return slot->health == GTM_HEALTH_DOWN && now->addresses[at].verdict != GTM_HEALTH_DOWN;
}

/* Heard at once: in the queue it could come behind a newer change of the engine's. */
static bool hear_path(struct gtm_state *state, struct health_engine *engine, struct gtm_slot *slot)
{
    struct health_report report;
    struct gtm_change change = {0};
    if (health_engine_report(engine, slot->key, &report) != GTM_OK ||
        report.health != GTM_HEALTH_DOWN)
        return false;
    enum health_result_class class_ = health_result_class(report.last);
    if ((class_ != HEALTH_CLASS_TRANSPORT && class_ != HEALTH_CLASS_CONTENT) ||
        policy_reach_lost(health_result_word(report.last)) ==
            policy_reach_lost(health_result_word((enum health_result)slot->result)))
        return false;
    gtm_state__change_of(&report, &change);
    gtm_state__hear(state, slot, &change);
    return true;
}

void gtm_state__look_at_paths(struct gtm_state *state, struct health_engine *engine)
{
    struct gtm_state_next *now = state->now;
    bool any = false;
    if (!state->follow || !now || !now->facts->intent->local_verdicts)
        return;
    for (size_t n = 0, looks = 0; n < now->slots_count && looks < PATH_LOOKS_MAX; n++) {
        state->follow->path_at = (state->follow->path_at + 1) % now->slots_count;
        struct gtm_slot *slot = &now->slots[state->follow->path_at];
        if (!fails_here(now, slot))
            continue;
        looks++;
        any |= hear_path(state, engine, slot);
    }
    if (any)
        gtm_state__publish(state);
}
