/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the computed minimums into the allocation. The greatest one counts, and a minimum falls
 * slowly. The allocation is written at once when an actor would do something else because of it.
 * Figures that only people read are refreshed later.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/base/str.h"
#include "gtm/capacity/fleets/fleets_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REFRESH_MS          10000
#define REFRESH_BYTES_PER_S 400 /* a large allocation is refreshed less often */

/* The decision for one site. `goal` is where its minimum is heading. */
struct outcome {
    int64_t goal, minimum, warm, total, needed;
    struct gtm_json *reasons;
    const char *binds, *why; /* the reason that decides; borrowed from `reasons` */
};

GTM_PRINTF(5, 6)
static void add_reason(struct outcome *o, const char *kind, const char *name, int64_t replicas,
                       const char *fmt, ...)
{
    char text[GTM_REASON_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    fleets__add_reason(o->reasons, kind, name, replicas, false, text);
}

static const char *region_name(const struct gtm_site_plan *sp, int region)
{
    return region < 0 ? NULL : sp->site->fleet->fleets->intent->regions[region].name;
}

static void list_reasons(const struct gtm_site_plan *sp, struct outcome *o)
{
    const struct policy_minimum *now = &sp->now;
    if (now->load >= 0) {
        add_reason(o, "floor", "load", now->load, "the region's load, at %.4g per replica",
                   sp->per_replica);
        add_reason(o, "floor", "spare", now->spare, "two more than the load needs");
        add_reason(o, "floor", "buffer", now->buffer, "the load plus %.0f %%",
                   sp->site->fleet->fleets->intent->capacity.buffer * 100);
    }
    if (now->survive >= 0)
        add_reason(o, "floor", "survive",
                   now->needed >
                           gtm_max(now->total, gtm_max(gtm_max(now->spare, now->buffer), sp->min))
                       ? now->needed
                       : now->survive,
                   "its share when %s is lost, at up to %.0f %% utilisation",
                   now->for_loss < 0 ? "another region" : region_name(sp, now->for_loss),
                   100 * (1 - sp->site->fleet->fleets->intent->capacity.margin));
    EACH_ITEM(r, sp->reasons)
        gtm_json_append(o->reasons, gtm_json_copy(r));
    if (sp->peak.total > now->total || sp->peak.hot > now->hot)
        add_reason(o, "floor", sp->demand_name[0] ? sp->demand_name : "peak", sp->peak.total, "%s",
                   sp->demand_name[0] ? "the same headroom above that demand"
                                      : "its share of a peak that is expected elsewhere");
    if (sp->reserved > 0)
        add_reason(o, "floor", "reserve", sp->reserved, "for users who are about to be moved here");
    if (sp->prepared >= 0 && now->hot >= 0)
        add_reason(o, "floor", "loss", sp->prepared,
                   "all headroom runs, for the users of a lost or impaired region");
}

static void choose_goal(const struct gtm_site_plan *sp, struct outcome *o)
{
    o->total = gtm_max(sp->now.total, sp->peak.total);
    o->needed = gtm_max(sp->now.needed, sp->peak.needed);
    o->goal = gtm_max(sp->now.hot, sp->peak.hot);
    o->warm = gtm_max(gtm_max(sp->now.warm, sp->peak.warm), 0);
    if (sp->reserved > 0 || sp->prepared >= 0) {
        o->goal = gtm_max(o->total, gtm_max(sp->reserved > 0 ? sp->reserved : -1, sp->prepared));
        o->total = o->goal;
    }
    if (sp->returns)
        o->goal = o->total = o->needed = 0;
    if (sp->min_while_out > 0) {
        o->needed = sp->min_while_out;
        o->total = o->goal = sp->max >= 0 && sp->max < o->needed ? sp->max : o->needed;
    }
}

static bool is_binding_kind(const struct gtm_json *reason, const char *kind)
{
    return gtm_json_is(reason, "kind", kind) && !gtm_json_bool(reason, "advice", false);
}

static void find_binding_reason(const struct gtm_site_plan *sp, struct outcome *o)
{
    const struct gtm_json *binds = NULL;
    bool above = o->minimum > o->goal || o->minimum < 0, capped = !above && o->needed > o->total;
    EACH_ITEM(r, o->reasons) {
        int64_t replicas = fleets__count(r, "replicas");
        if (above    ? is_binding_kind(r, "hold") && !binds
            : capped ? is_binding_kind(r, "ceiling") && replicas == sp->max
                     : is_binding_kind(r, "floor") && replicas > fleets__count(binds, "replicas"))
            binds = r;
    }
    o->binds = capped ? "ceiling" : gtm_json_str(binds, "word", "unknown");
    o->why = gtm_json_str(binds, "text", "");
}

/* short_in names a region where fewer replicas serve than its goal, or is NULL. */
static void choose_minimum(const struct gtm_site_plan *sp, const char *short_in, struct outcome *o)
{
    struct fleets__site *site = sp->site;
    const struct gtm_fleet *conf = site->fleet->conf;
    struct policy_descent *descent = &site->leader.descent;
    uint64_t now_ms = fleets__mono_ms(site->fleet->fleets);
    enum gtm_fleet_mode mode = fleets__mode(site->fleet);
    if (mode == GTM_FLEET_ACTING) {
        struct policy_descent_pace pace = {conf->lower_after_ms, conf->lower_every_ms};
        o->minimum = policy_descent_step(descent, &pace, o->goal, sp->held,
                                         short_in ? descent->minimum : sp->not_below, now_ms);
    } else { /* a dry run follows at once, so that `start` sets no first, rough estimate */
        o->minimum = mode == GTM_FLEET_PAUSED                ? fleets__count(site->alloc, "floor")
                     : sp->held && !fleets__is_at_zero(site) ? gtm_max(o->goal, descent->minimum)
                                                             : o->goal;
        policy_descent_begin(descent, o->minimum, now_ms);
    }
    if (sp->held || mode == GTM_FLEET_PAUSED)
        o->warm = gtm_max(o->warm, fleets__count(site->alloc, "warm"));
    if (mode == GTM_FLEET_PAUSED)
        add_reason(o, "hold", "paused", -1, "scaling is paused: gtmctl fleet start %s", conf->name);
    else if (o->minimum <= o->goal || sp->held)
        return;
    else if (o->minimum <= sp->not_below)
        add_reason(
            o, "hold", "last_week", sp->not_below,
            "half of its size at this hour last week; gtmctl fleet scale %s --min N lets it go "
            "lower",
            conf->name);
    else if (short_in)
        add_reason(o, "hold", "waiting", -1, "the minimum replicas of %s do not serve yet",
                   short_in);
    else
        add_reason(o, "hold", "descent", -1,
                   "on its way down to %" PRId64 ": 10 %% every %" PRIu64 " s, after %" PRIu64
                   " quiet s",
                   o->goal, conf->lower_every_ms / 1000, conf->lower_after_ms / 1000);
}

/* detail 2 adds everything, 1 omits the reasons, and 0 also the minimums for each loss. */
static void add_allocation(struct gtm_json *regions, const struct gtm_site_plan *sp,
                           const struct outcome *o, int detail)
{
    struct gtm_json *alloc = gtm_json_add_object(regions, sp->site->name);
    fleets__add_count(alloc, "floor", o->minimum);
    fleets__add_count(alloc, "warm", o->warm);
    fleets__add_count(alloc, "total", o->total);
    fleets__add_count(alloc, "aim", o->goal);
    fleets__add_count(alloc, "needed", o->needed);
    gtm_json_add_bool(alloc, "held", sp->held);
    gtm_json_add_str(alloc, "binds", o->binds);
    if (o->needed > o->total) {
        gtm_json_add_str(alloc, "ceiling_is", sp->max_name);
        fleets__add_count(alloc, "ceiling", sp->max);
        gtm_json_add_str(alloc, "for_loss",
                         o->needed > gtm_max(gtm_max(sp->peak.spare, sp->peak.buffer), sp->min)
                             ? region_name(sp, sp->peak.for_loss)
                             : NULL);
    }
    if (sp->runaway)
        gtm_json_add_bool(alloc, "runaway", true);
    if (sp->standby)
        gtm_json_add_bool(alloc, "standby", true);
    if (sp->woken)
        gtm_json_add_bool(alloc, "woken", true);
    if (sp->returns)
        gtm_json_add_bool(alloc, "returns", true);
    if (sp->stays_why)
        gtm_json_add_str(alloc, "stays", sp->stays_why);
    if (sp->site->leader.usual_demand >= 0)
        gtm_json_add_num(alloc, "usual", sp->site->leader.usual_demand);
    if (sp->event_needs >= 0)
        gtm_json_add_i64(alloc, "event_needs", sp->event_needs);
    if (sp->mix)
        gtm_json_add(alloc, "mix", gtm_json_copy(gtm_json_get(sp->mix, "mix")));
    if (detail >= 1 && sp->after_loss)
        gtm_json_add(alloc, "after", gtm_json_copy(sp->after_loss));
    if (detail >= 2) {
        gtm_json_add_str(alloc, "why", o->why);
        gtm_json_add(alloc, "reasons", gtm_json_copy(o->reasons));
    }
}

static size_t count_holds(const struct gtm_json *alloc)
{
    size_t count = 0;
    EACH_ITEM(r, gtm_json_get(alloc, "reasons"))
        count += is_binding_kind(r, "hold");
    return count;
}

static bool change_matters(const struct gtm_json *old, const struct gtm_json *alloc)
{
    static const char *const keys[] = {"floor", "warm",        "held", "binds",   "ceiling_is",
                                       "usual", "event_needs", "mix",  "runaway", "standby",
                                       "woken", "returns",     "stays"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (!gtm_json_equal(gtm_json_get(old, keys[i]), gtm_json_get(alloc, keys[i])))
            return true;
    EACH_ITEM(a, gtm_json_get(alloc, "after"))
        if (gtm_json_as_i64(a, 0) > fleets__count(gtm_json_get(old, "after"), gtm_json_key(a)))
            return true;
    return fleets__count(alloc, "total") > fleets__count(old, "total") ||
           count_holds(alloc) != count_holds(old);
}

static bool is_write_due(const struct fleets__fleet *fleet, const struct gtm_json *doc,
                         size_t bytes)
{
    const struct gtm_json *old = fleet->allocation.json, *regions = gtm_json_get(doc, "regions");
    uint64_t since_ms = fleets__mono_ms(fleet->fleets) - fleet->written_ms;
    for (size_t i = 0; i < fleet->sites_count; i++)
        if (change_matters(fleet->sites[i].alloc, gtm_json_get(regions, fleet->sites[i].name)))
            return true;
    return !gtm_json_equal(gtm_json_get(old, "covered"), gtm_json_get(doc, "covered")) ||
           (since_ms >= REFRESH_MS && since_ms / 1000 >= bytes / REFRESH_BYTES_PER_S &&
            !gtm_json_equal(gtm_json_get(old, "regions"), regions));
}

/* Writes the allocation if that is due. Returns false if it is too large for etcd. */
static bool write_allocation(struct fleets__fleet *fleet, const struct gtm_site_plan *plans,
                             const struct outcome *outcomes, const char *covered, int detail)
{
    struct gtm_json *doc = gtm_json_object();
    char key[FLEETS_KEY_BYTES];
    gtm_json_add_i64(doc, "v", 1);
    gtm_json_add_i64(doc, "at", fleets__wall_ms(fleet->fleets));
    gtm_json_add_str(doc, "covered", covered);
    struct gtm_json *regions = gtm_json_add_object(doc, "regions");
    for (size_t i = 0; i < fleet->sites_count; i++)
        add_allocation(regions, &plans[i], &outcomes[i], detail);
    char *text = gtm_json_print(doc, false);
    bool fits = !text || strlen(text) <= GTM_STORE_VALUE_MAX;
    snprintf(key, sizeof(key), FLEETS_ALLOCATION "%s", fleet->conf->name);
    if (text && fits && is_write_due(fleet, doc, strlen(text)) &&
        fleets__write(fleet->fleets, key, &fleet->allocation, text, true))
        fleet->written_ms = fleets__mono_ms(fleet->fleets);
    gtm_free(text);
    gtm_json_free(doc);
    return fits;
}

/* Returns another region that is below its goal, or NULL. Headroom that moves to another region is
 * given up only when it serves there. A region whose replicas are late is not waited for. */
static const char *short_elsewhere(const struct gtm_site_plan *plans,
                                   const struct outcome *outcomes, size_t site)
{
    for (size_t i = 0; plans[i].site; i++)
        if (i != site && !plans[i].late && plans[i].ready >= 0 && plans[i].ready < outcomes[i].goal)
            return plans[i].site->name;
    return NULL;
}

void fleets__allocate(struct fleets__fleet *fleet, struct gtm_site_plan *plans, enum policy_fit fit,
                      bool survives)
{
    struct outcome *outcomes = gtm_calloc(fleet->sites_count + 1, sizeof(*outcomes));
    int detail = 2;
    bool implausible = false; /* the others' demands were fitted to it */
    if (!outcomes)
        return; /* the minimums stay until the next round */
    for (size_t i = 0; i < fleet->sites_count; i++) {
        choose_goal(&plans[i], &outcomes[i]);
        implausible |= plans[i].implausible;
    }
    for (size_t i = 0; i < fleet->sites_count; i++) {
        struct outcome *o = &outcomes[i];
        o->reasons = gtm_json_array();
        list_reasons(&plans[i], o);
        /* Without one site's figures, the others' shares of its loss are unknown too. */
        if ((implausible || (survives && fit == POLICY_FIT_UNKNOWN)) && !plans[i].held) {
            plans[i].held = true;
            add_reason(o, "hold", "doubt", -1,
                       "a demand or a capacity elsewhere is unknown: gtmctl capacity");
        }
        choose_minimum(&plans[i], short_elsewhere(plans, outcomes, i), o);
        find_binding_reason(&plans[i], o);
    }
    while (detail >= 0 && !write_allocation(fleet, plans, outcomes,
                                            survives ? policy_fit_names[fit] : NULL, detail))
        detail--;
    if (detail < 0)
        gtm_log(GTM_LOG_ERROR, "fleets",
                "an allocation is too large for etcd: split the scaling target",
                gtm_kv_str("fleet", fleet->conf->name));
    for (size_t i = 0; i < fleet->sites_count; i++)
        gtm_json_free(outcomes[i].reasons);
    gtm_free(outcomes);
}
