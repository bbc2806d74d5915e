/* SPDX-License-Identifier: Apache-2.0
 *
 * A standby region with no replicas (a pilot light) fails its health checks, so no plan counts on
 * it. It is started when users would come to it if it were healthy. The other regions go on
 * planning without it until it is, and again once it is no longer needed. The leader's control
 * thread; see fleets_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/capacity/fleets/fleets_int.h"

#include <math.h>

/* Health checks are requests too. A load below both of these counts as no users. */
#define IDLE_OF_REPLICA 0.05
#define IDLE_OF_SERVICE 0.01

/* Estimates, from the rest of the service, for a region where nothing has ever run. */
struct elsewhere {
    double size;      /* of its smallest replica; negative: unknown */
    int64_t replicas; /* of its largest region */
};

static struct elsewhere look_elsewhere(const struct fleets__fleet *fleet,
                                       const struct policy_survey *survey,
                                       const struct gtm_wishes *wishes)
{
    const struct policy_service *service = fleets__service(fleet, survey);
    const struct policy_figures *figures =
        policy_figures_of(survey, (size_t)(service - survey->all->services));
    struct elsewhere found = {-1, POLICY_FLOOR_SPARE};
    for (const struct policy_figures *f = figures; f < figures + service->sites_count; f++)
        if (f->fleet && f->per_unit > 0 && (found.size < 0 || f->per_unit < found.size))
            found.size = f->per_unit;
    for (const struct gtm_wishes *w = wishes; w->site; w++)
        if (!w->standby)
            found.replicas =
                gtm_max(found.replicas, gtm_max(w->ready, fleets__count(w->site->share, "floor")));
    return found;
}

/* load: negative when it is unknown. */
static void start(struct gtm_wishes *standby, double load, struct elsewhere elsewhere)
{
    double size = standby->per_replica > 0 ? standby->per_replica : elsewhere.size;
    double buffer = standby->site->fleet->fleets->intent->capacity.buffer;
    int64_t fills = policy_replicas_for(load, size);
    int64_t replicas = fills < 0 ? elsewhere.replicas
                                 : gtm_max(fills + POLICY_FLOOR_SPARE,
                                           policy_replicas_for(load * (1 + buffer), size));
    fleets__add_reason(standby->reasons, "floor", "standby", replicas, false,
                       fills < 0 ? "as many as the largest region, since the need is unknown"
                                 : "for the users who come here as soon as it is healthy");
    standby->while_out = gtm_max(standby->while_out, replicas);
}

/* Another tool that resets the minimum is overruled for a lost region, but not for a planned
 * move. */
static bool can_start(const struct gtm_wishes *standby)
{
    const struct fleets__site *site = standby->site;
    char text[FLEETS_TEXT_BYTES];
    return standby->most != 0 &&
           (!fleets__trouble(site, text) || (site->fleet->lost_ms && fleets__allowed(site) &&
                                             fleets__reported(site) && !fleets__orders_fail(site)));
}

/* Where the users would be if the standbys served: all of them, or those that can start. */
static void find_loads(struct policy_service *trial, const struct policy_survey *survey,
                       const struct gtm_wishes *wishes, bool all, double *ret_load)
{
    for (const struct gtm_wishes *w = wishes; w->site; w++) {
        if (!w->standby)
            continue;
        struct policy_site *site = &trial->sites[fleets__place(w->site, survey)];
        site->serves = all || can_start(w);
        site->demand = 0; /* its demand dates from when it last served */
    }
    policy_flow(trial, POLICY_NO_LOSS, NULL, -1, ret_load);
}

void fleets__start_standbys(const struct fleets__fleet *fleet, const struct policy_survey *survey,
                            struct gtm_wishes *wishes)
{
    double first[POLICY_SITES_MAX], next[POLICY_SITES_MAX];
    bool any = false, served = false, known = false;
    for (const struct gtm_wishes *w = wishes; w->site; w++)
        any |= w->standby;
    struct policy_service *trial = any ? policy_service_copy(fleets__service(fleet, survey)) : NULL;
    if (!trial)
        return; /* without memory, the next round tries again */
    for (size_t i = 0; i < trial->sites_count; i++) {
        trial->sites[i].serves &= !fleets__reserved(fleet->fleets, trial->sites[i].region) &&
                                  !fleets__is_impaired(fleet->fleets, &trial->sites[i]);
        served |= trial->sites[i].serves && trial->sites[i].pool == fleet->conf->pool;
    }
    find_loads(trial, survey, wishes, true, first);
    find_loads(trial, survey, wishes, false, next);
    for (size_t i = 0; i < trial->sites_count; i++)
        known |= trial->sites[i].demand > 0;
    gtm_free(trial);
    struct elsewhere elsewhere = look_elsewhere(fleet, survey, wishes);
    for (struct gtm_wishes *w = wishes; w->site; w++) {
        int place = fleets__place(w->site, survey);
        double comes = w->standby ? fmax(first[place], next[place]) : 0;
        if (comes > 0)
            start(w, comes, elsewhere);
        else if (w->standby && !served && !known)
            start(w, -1, elsewhere);
    }
}

/* --- returning to zero --- */

/* Returns why a woken standby is still needed, or NULL if it has no users. */
static const char *why_needed(const struct gtm_wishes *w, const struct policy_service *service,
                              const struct policy_figures *figures, int place, bool down)
{
    double all = 0, load = figures[place].load;
    if (!service->sites[place].passive)
        return "a policy sends users there whenever it is healthy";
    if (down) /* one that is only out of the answers may still have clients */
        return NULL;
    if (load < 0)
        return "its load is unknown";
    for (size_t i = 0; i < service->sites_count; i++)
        all += fmax(figures[i].load, 0);
    return load > 0 && load > fmin(w->per_replica * IDLE_OF_REPLICA, all * IDLE_OF_SERVICE)
               ? "it still gets requests"
               : NULL;
}

void fleets__judge_woken(struct gtm_wishes *w, const struct policy_survey *survey, bool calm,
                         bool down)
{
    struct fleets__site *site = w->site;
    const struct policy_service *service = fleets__service(site->fleet, survey);
    const struct gtm_json *scale = fleets__scale(site);
    uint64_t now_ms = fleets__mono_ms(site->fleet->fleets), since_ms = site->memory.stays_ms;
    int place = fleets__place(site, survey);
    bool was =
        gtm_json_bool(site->share, "woken", false) ||
        (gtm_json_bool(site->share, "standby", false) && fleets__count(site->share, "floor") > 0);
    /* Whoever gives it a count of their own wants it to run. */
    w->woken = was && fleets__mode(site->fleet) != GTM_FLEET_ADVICE &&
               fleets__count(fleets__seen(site), "own_floor") <= 0;
    site->memory.stays_ms = 0;
    if (!w->woken || place < 0)
        return;
    if (!service->sites[place].serves && fleets__is_at_zero(site) &&
        fleets__count(fleets__seen(site), "floor") <= 0) {
        w->woken = false;
        policy_descent_begin(&site->memory.descent, -1, now_ms);
        return;
    }
    if (!calm || (scale && fleets__count(scale, "min") != 0))
        return;
    const char *needed =
        why_needed(w, service, policy_figures_of(survey, (size_t)(service - survey->all->services)),
                   place, down);
    w->returns = !needed;
    if (w->returns) {
        w->not_below = -1;
        fleets__add_reason(w->reasons, "floor", "standby", 0, false,
                           "it is no longer needed, and goes back to zero");
    }
    if (!needed && gtm_json_bool(site->share, "held", false))
        needed = "nothing may be lowered at present";
    else if (!needed && fleets__count(site->share, "floor") <= 0 && w->ready > 0)
        needed = "its autoscaler keeps replicas although the minimum is 0";
    if (!needed)
        return;
    site->memory.stays_ms = since_ms ? since_ms : now_ms;
    if (now_ms - site->memory.stays_ms >= site->fleet->conf->lower_after_ms)
        w->stays = needed;
}
