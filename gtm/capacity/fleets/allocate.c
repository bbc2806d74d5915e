/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the computed minimums into the allocation. The greatest one counts, and a minimum falls
 * slowly. The allocation is written at once when an actor would do something else because of it.
 * Figures that only people read are refreshed later.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/capacity/fleets/fleets_int.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define REFRESH_MS          10000
#define REFRESH_BYTES_PER_S 400 /* a large allocation is refreshed less often */

/* The decision for one site. `goal` is where its minimum is heading. */
struct outcome {
    int64_t aim, floor, warm, total, needed;
    struct gtm_json *reasons;
    const char *binds, *why; /* the reason that decides; borrowed from `reasons` */
};

GTM_PRINTF(5, 6)
static void say(struct outcome *o, const char *kind, const char *word, int64_t replicas,
                const char *fmt, ...)
{
    char text[GTM_WISH_TEXT_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    fleets__add_reason(o->reasons, kind, word, replicas, false, text);
}

static const char *region_name(const struct gtm_wishes *w, int region)
{
    return region < 0 ? NULL : w->site->fleet->fleets->intent->regions[region].name;
}

static void list_floors(const struct gtm_wishes *w, struct outcome *o)
{
    const struct policy_floor *now = &w->now;
    if (now->load >= 0) {
        say(o, "floor", "load", now->load, "the region's load, at %.4g per replica",
            w->per_replica);
        say(o, "floor", "spare", now->spare, "two more than the load needs");
        say(o, "floor", "buffer", now->buffer, "the load plus %.0f %%",
            w->site->fleet->fleets->intent->capacity.buffer * 100);
    }
    if (now->survive >= 0)
        say(o, "floor", "survive",
            now->needed > gtm_max(now->total, gtm_max(gtm_max(now->spare, now->buffer), w->least))
                ? now->needed
                : now->survive,
            "its share when %s is lost%s",
            now->for_loss < 0 ? "another region" : region_name(w, now->for_loss),
            w->site->fleet->fleets->intent->capacity.margin > 0 ? ", with capacity.margin" : "");
    for (const struct gtm_json *r = gtm_json_first(w->reasons); r; r = gtm_json_next(r))
        gtm_json_append(o->reasons, gtm_json_copy(r));
    if (w->peak.total > now->total || w->peak.hot > now->hot)
        say(o, "floor", w->demand_word[0] ? w->demand_word : "peak", w->peak.total, "%s",
            w->demand_word[0] ? "the same headroom above that demand"
                              : "its share of a peak that is expected elsewhere");
    if (w->reserved > 0)
        say(o, "floor", "reserve", w->reserved, "for users who are about to be moved here");
    if (w->prepared >= 0 && now->hot >= 0)
        say(o, "floor", "loss", w->prepared,
            "all headroom runs, for the users of a lost or impaired region");
}

static void find_aim(const struct gtm_wishes *w, struct outcome *o)
{
    o->total = gtm_max(w->now.total, w->peak.total);
    o->needed = gtm_max(w->now.needed, w->peak.needed);
    o->aim = gtm_max(w->now.hot, w->peak.hot);
    o->warm = gtm_max(gtm_max(w->now.warm, w->peak.warm), 0);
    if (w->reserved > 0 || w->prepared >= 0) {
        o->aim = gtm_max(o->total, gtm_max(w->reserved > 0 ? w->reserved : -1, w->prepared));
        o->total = o->aim;
    }
    if (w->returns)
        o->aim = o->total = o->needed = 0;
    if (w->while_out > 0) {
        o->needed = w->while_out;
        o->total = o->aim = w->most >= 0 && w->most < o->needed ? w->most : o->needed;
    }
}

static bool is(const struct gtm_json *reason, const char *kind)
{
    return strcmp(gtm_json_str(reason, "kind", ""), kind) == 0 &&
           !gtm_json_bool(reason, "advice", false);
}

static void name_what_binds(const struct gtm_wishes *w, struct outcome *o)
{
    const struct gtm_json *binds = NULL;
    bool above = o->floor > o->aim || o->floor < 0, capped = !above && o->needed > o->total;
    for (const struct gtm_json *r = gtm_json_first(o->reasons); r; r = gtm_json_next(r)) {
        int64_t replicas = fleets__count(r, "replicas");
        if (above    ? is(r, "hold") && !binds
            : capped ? is(r, "ceiling") && replicas == w->most
                     : is(r, "floor") && replicas > fleets__count(binds, "replicas"))
            binds = r;
    }
    o->binds = capped ? "ceiling" : gtm_json_str(binds, "word", "unknown");
    o->why = gtm_json_str(binds, "text", "");
}

/* short_in names a region where fewer replicas serve than its goal, or is NULL. */
static void find_floor(const struct gtm_wishes *w, const char *short_in, struct outcome *o)
{
    struct fleets__site *site = w->site;
    const struct gtm_fleet *conf = site->fleet->conf;
    struct policy_descent *descent = &site->memory.descent;
    uint64_t now_ms = fleets__mono_ms(site->fleet->fleets);
    enum gtm_fleet_mode mode = fleets__mode(site->fleet);
    if (mode == GTM_FLEET_ACTING) {
        struct policy_descent_pace pace = {conf->lower_after_ms, conf->lower_every_ms};
        o->floor = policy_descent_step(descent, &pace, o->aim, w->held,
                                       short_in ? descent->floor : w->not_below, now_ms);
    } else { /* a dry run follows at once, so that `start` sets no first, rough estimate */
        o->floor = mode == GTM_FLEET_PAUSED               ? fleets__count(site->share, "floor")
                   : w->held && !fleets__is_at_zero(site) ? gtm_max(o->aim, descent->floor)
                                                          : o->aim;
        policy_descent_begin(descent, o->floor, now_ms);
    }
    if (w->held || mode == GTM_FLEET_PAUSED)
        o->warm = gtm_max(o->warm, fleets__count(site->share, "warm"));
    if (mode == GTM_FLEET_PAUSED)
        say(o, "hold", "paused", -1, "scaling is paused: gtmctl fleet start %s", conf->name);
    else if (o->floor <= o->aim || w->held)
        return;
    else if (o->floor <= w->not_below)
        say(o, "hold", "last_week", w->not_below,
            "half of its size at this hour last week; gtmctl fleet scale %s --min N lets it go "
            "lower",
            conf->name);
    else if (short_in)
        say(o, "hold", "waiting", -1, "the minimum replicas of %s do not serve yet", short_in);
    else
        say(o, "hold", "descent", -1,
            "on its way down to %" PRId64 ": 10 %% every %" PRIu64 " s, after %" PRIu64 " quiet s",
            o->aim, conf->lower_every_ms / 1000, conf->lower_after_ms / 1000);
}

static void add_event(struct gtm_json *share, const struct gtm_wishes *w)
{
    if (w->site->memory.usual >= 0)
        gtm_json_add_num(share, "usual", w->site->memory.usual);
    if (w->event_needs >= 0)
        gtm_json_add_i64(share, "event_needs", w->event_needs);
}

/* detail 2 adds everything, 1 omits the reasons, and 0 also the minimums for each loss. */
static void add_share(struct gtm_json *regions, const struct gtm_wishes *w, const struct outcome *o,
                      int detail)
{
    struct gtm_json *share = gtm_json_add_object(regions, w->site->name);
    fleets__add_count(share, "floor", o->floor);
    fleets__add_count(share, "warm", o->warm);
    fleets__add_count(share, "total", o->total);
    fleets__add_count(share, "aim", o->aim);
    fleets__add_count(share, "needed", o->needed);
    gtm_json_add_bool(share, "held", w->held);
    gtm_json_add_str(share, "binds", o->binds);
    if (o->needed > o->total) {
        gtm_json_add_str(share, "ceiling_is", w->ceiling_is);
        fleets__add_count(share, "ceiling", w->most);
        gtm_json_add_str(share, "for_loss",
                         o->needed > gtm_max(gtm_max(w->peak.spare, w->peak.buffer), w->least)
                             ? region_name(w, w->peak.for_loss)
                             : NULL);
    }
    if (w->runaway)
        gtm_json_add_bool(share, "runaway", true);
    if (w->standby)
        gtm_json_add_bool(share, "standby", true);
    if (w->woken)
        gtm_json_add_bool(share, "woken", true);
    if (w->returns)
        gtm_json_add_bool(share, "returns", true);
    if (w->stays)
        gtm_json_add_str(share, "stays", w->stays);
    add_event(share, w);
    if (w->mix)
        gtm_json_add(share, "mix", gtm_json_copy(gtm_json_get(w->mix, "mix")));
    if (detail >= 1 && w->after)
        gtm_json_add(share, "after", gtm_json_copy(w->after));
    if (detail >= 2) {
        gtm_json_add_str(share, "why", o->why);
        gtm_json_add(share, "reasons", gtm_json_copy(o->reasons));
    }
}

static size_t holds_in(const struct gtm_json *share)
{
    size_t count = 0;
    for (const struct gtm_json *r = gtm_json_first(gtm_json_get(share, "reasons")); r;
         r = gtm_json_next(r))
        count += is(r, "hold");
    return count;
}

static bool matters(const struct gtm_json *old, const struct gtm_json *share)
{
    static const char *const keys[] = {"floor", "warm",        "held", "binds",   "ceiling_is",
                                       "usual", "event_needs", "mix",  "runaway", "standby",
                                       "woken", "returns",     "stays"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (!fleets__same(gtm_json_get(old, keys[i]), gtm_json_get(share, keys[i])))
            return true;
    for (const struct gtm_json *a = gtm_json_first(gtm_json_get(share, "after")); a;
         a = gtm_json_next(a))
        if (gtm_json_as_i64(a, 0) > fleets__count(gtm_json_get(old, "after"), gtm_json_key(a)))
            return true;
    return fleets__count(share, "total") > fleets__count(old, "total") ||
           holds_in(share) != holds_in(old);
}

static bool is_due(const struct fleets__fleet *fleet, const struct gtm_json *doc, size_t bytes)
{
    const struct gtm_json *old = fleet->allocation.json, *regions = gtm_json_get(doc, "regions");
    uint64_t since_ms = fleets__mono_ms(fleet->fleets) - fleet->written_ms;
    for (size_t i = 0; i < fleet->sites_count; i++)
        if (matters(fleet->sites[i].share, gtm_json_get(regions, fleet->sites[i].name)))
            return true;
    return !fleets__same(gtm_json_get(old, "covered"), gtm_json_get(doc, "covered")) ||
           (since_ms >= REFRESH_MS && since_ms / 1000 >= bytes / REFRESH_BYTES_PER_S &&
            !fleets__same(gtm_json_get(old, "regions"), regions));
}

/* Writes the allocation if that is due. Returns false if it is too large for etcd. */
static bool put(struct fleets__fleet *fleet, const struct gtm_wishes *wishes,
                const struct outcome *outcomes, const char *covered, int detail)
{
    struct gtm_json *doc = gtm_json_object();
    char key[FLEETS_KEY_BYTES];
    gtm_json_add_i64(doc, "v", 1);
    gtm_json_add_i64(doc, "at", fleets__wall_ms(fleet->fleets));
    gtm_json_add_str(doc, "covered", covered);
    struct gtm_json *regions = gtm_json_add_object(doc, "regions");
    for (size_t i = 0; i < fleet->sites_count; i++)
        add_share(regions, &wishes[i], &outcomes[i], detail);
    char *text = gtm_json_print(doc, false);
    bool fits = !text || strlen(text) <= GTM_STORE_VALUE_MAX;
    snprintf(key, sizeof(key), FLEETS_ALLOCATION "%s", fleet->conf->name);
    if (text && fits && is_due(fleet, doc, strlen(text)) &&
        fleets__write(fleet->fleets, key, &fleet->allocation, text, true))
        fleet->written_ms = fleets__mono_ms(fleet->fleets);
    gtm_free(text);
    gtm_json_free(doc);
    return fits;
}

/* Returns another region that is below its goal, or NULL. Headroom that moves to another region is
 * given up only when it serves there. A region whose replicas are late is not waited for. */
static const char *short_elsewhere(const struct gtm_wishes *wishes, const struct outcome *outcomes,
                                   size_t site)
{
    for (size_t i = 0; wishes[i].site; i++)
        if (i != site && !wishes[i].late && wishes[i].ready >= 0 &&
            wishes[i].ready < outcomes[i].aim)
            return wishes[i].site->name;
    return NULL;
}

void fleets__allocate(struct fleets__fleet *fleet, struct gtm_wishes *wishes, enum policy_fit fit,
                      bool survives)
{
    struct outcome *outcomes = gtm_calloc(fleet->sites_count + 1, sizeof(*outcomes));
    int detail = 2;
    bool absurd = false; /* the others' demands were fitted to it */
    if (!outcomes)
        return; /* the minimums stay until the next round */
    for (size_t i = 0; i < fleet->sites_count; i++) {
        find_aim(&wishes[i], &outcomes[i]);
        absurd |= wishes[i].absurd;
    }
    for (size_t i = 0; i < fleet->sites_count; i++) {
        struct outcome *o = &outcomes[i];
        o->reasons = gtm_json_array();
        list_floors(&wishes[i], o);
        /* Without one site's figures, the others' shares of its loss are unknown too. */
        if ((absurd || (survives && fit == POLICY_FIT_UNKNOWN)) && !wishes[i].held) {
            wishes[i].held = true;
            say(o, "hold", "doubt", -1,
                "a demand or a capacity elsewhere is unknown: gtmctl capacity");
        }
        find_floor(&wishes[i], short_elsewhere(wishes, outcomes, i), o);
        name_what_binds(&wishes[i], o);
    }
    while (detail >= 0 &&
           !put(fleet, wishes, outcomes, survives ? policy_fit_words[fit] : NULL, detail))
        detail--;
    if (detail < 0)
        gtm_log(GTM_LOG_ERROR, "fleets",
                "an allocation is too great for the store: split the fleet",
                gtm_kv_str("fleet", fleet->conf->name));
    for (size_t i = 0; i < fleet->sites_count; i++)
        gtm_json_free(outcomes[i].reasons);
    gtm_free(outcomes);
}
