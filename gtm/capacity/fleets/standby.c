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
struct estimate {
    double size;      /* of its smallest replica; negative: unknown */
    int64_t replicas; /* of its largest region */
};

static struct estimate estimate_from_others(const struct fleets__fleet *fleet,
                                            const struct policy_survey *survey,
                                            const struct gtm_site_plan *plans)
{
    const struct policy_service *service = fleets__service(fleet, survey);
    const struct policy_figures *figures =
        policy_figures_of(survey, (size_t)(service - survey->all->services));
    struct estimate found = {-1, POLICY_SPARE_REPLICAS};
    for (const struct policy_figures *f = figures; f < figures + service->sites_count; f++)
        if (f->fleet && f->per_unit > 0 && (found.size < 0 || f->per_unit < found.size))
            found.size = f->per_unit;
    for (const struct gtm_site_plan *sp = plans; sp->site; sp++)
        if (!sp->standby)
            found.replicas = gtm_max(found.replicas,
                                     gtm_max(sp->ready, fleets__count(sp->site->alloc, "floor")));
    return found;
}

/* load: negative when it is unknown. */
static void start_standby(struct gtm_site_plan *standby, double load, struct estimate estimate)
{
    double size = standby->per_replica > 0 ? standby->per_replica : estimate.size;
    double buffer = standby->site->fleet->fleets->intent->capacity.buffer;
    int64_t fills = policy_replicas_for(load, size);
    int64_t replicas = fills < 0 ? estimate.replicas
                                 : gtm_max(fills + POLICY_SPARE_REPLICAS,
                                           policy_replicas_for(load * (1 + buffer), size));
    fleets__add_reason(standby->reasons, "floor", "standby", replicas, false,
                       fills < 0 ? "as many as the largest region, since the need is unknown"
                                 : "for the users who come here as soon as it is healthy");
    standby->min_while_out = gtm_max(standby->min_while_out, replicas);
}

/* Another tool that resets the minimum is overruled for a lost region, but not for a planned
 * move. */
static bool can_start(const struct gtm_site_plan *standby)
{
    const struct fleets__site *site = standby->site;
    char text[FLEETS_TEXT_BYTES];
    return standby->max != 0 && (!fleets__provider_problem(site, text) ||
                                 (site->fleet->lost_ms && fleets__is_approved(site) &&
                                  fleets__has_actor(site) && !fleets__orders_fail(site)));
}

/* Where the users would be if the standbys served: all of them, or those that can start. */
static void simulate_loads(struct policy_service *trial, const struct policy_survey *survey,
                           const struct gtm_site_plan *plans, bool all, double *ret_load)
{
    for (const struct gtm_site_plan *sp = plans; sp->site; sp++) {
        if (!sp->standby)
            continue;
        struct policy_site *site = &trial->sites[fleets__survey_index(sp->site, survey)];
        site->serves = all || can_start(sp);
        site->demand = 0; /* its demand dates from when it last served */
    }
    policy_route_demand(trial, POLICY_NO_LOSS, NULL, -1, ret_load);
}

void fleets__start_standbys(const struct fleets__fleet *fleet, const struct policy_survey *survey,
                            struct gtm_site_plan *plans)
{
    double first[POLICY_SITES_MAX], next[POLICY_SITES_MAX];
    bool any = false, served = false, known = false;
    for (const struct gtm_site_plan *sp = plans; sp->site; sp++)
        any |= sp->standby;
    struct policy_service *trial = any ? policy_service_copy(fleets__service(fleet, survey)) : NULL;
    if (!trial)
        return; /* without memory, the next round tries again */
    for (size_t i = 0; i < trial->sites_count; i++) {
        trial->sites[i].serves &= !fleets__is_reserved(fleet->fleets, trial->sites[i].region) &&
                                  !fleets__is_impaired(fleet->fleets, &trial->sites[i]);
        served |= trial->sites[i].serves && trial->sites[i].pool == fleet->conf->pool;
    }
    simulate_loads(trial, survey, plans, true, first);
    simulate_loads(trial, survey, plans, false, next);
    for (size_t i = 0; i < trial->sites_count; i++)
        known |= trial->sites[i].demand > 0;
    gtm_free(trial);
    struct estimate estimate = estimate_from_others(fleet, survey, plans);
    for (struct gtm_site_plan *sp = plans; sp->site; sp++) {
        int site_index = fleets__survey_index(sp->site, survey);
        double load = sp->standby ? fmax(first[site_index], next[site_index]) : 0;
        if (load > 0)
            start_standby(sp, load, estimate);
        else if (sp->standby && !served && !known)
            start_standby(sp, -1, estimate);
    }
}

/* --- returning to zero --- */

/* Returns why a woken standby is still needed, or NULL if it has no users. */
static const char *why_needed(const struct gtm_site_plan *sp, const struct policy_service *service,
                              const struct policy_figures *figures, int site_index, bool down)
{
    double all = 0, load = figures[site_index].load;
    if (!service->sites[site_index].passive)
        return "a policy sends users there whenever it is healthy";
    if (down) /* one that is only out of the answers may still have clients */
        return NULL;
    if (load < 0)
        return "its load is unknown";
    for (size_t i = 0; i < service->sites_count; i++)
        all += fmax(figures[i].load, 0);
    return load > 0 && load > fmin(sp->per_replica * IDLE_OF_REPLICA, all * IDLE_OF_SERVICE)
               ? "it still gets requests"
               : NULL;
}

void fleets__check_woken(struct gtm_site_plan *sp, const struct policy_survey *survey, bool normal,
                         bool down)
{
    struct fleets__site *site = sp->site;
    const struct policy_service *service = fleets__service(site->fleet, survey);
    const struct gtm_json *scale = fleets__active_scale(site);
    uint64_t now_ms = fleets__mono_ms(site->fleet->fleets), since_ms = site->leader.lingers_ms;
    int site_index = fleets__survey_index(site, survey);
    bool was_woken =
        gtm_json_bool(site->alloc, "woken", false) ||
        (gtm_json_bool(site->alloc, "standby", false) && fleets__count(site->alloc, "floor") > 0);
    /* Whoever gives it a count of their own wants it to run. */
    sp->woken = was_woken && fleets__mode(site->fleet) != GTM_FLEET_DRY_RUN &&
                fleets__count(fleets__seen(site), "own_floor") <= 0;
    site->leader.lingers_ms = 0;
    if (!sp->woken || site_index < 0)
        return;
    if (!service->sites[site_index].serves && fleets__is_at_zero(site) &&
        fleets__count(fleets__seen(site), "floor") <= 0) {
        sp->woken = false;
        policy_descent_begin(&site->leader.descent, -1, now_ms);
        return;
    }
    if (!normal || (scale && fleets__count(scale, "min") != 0))
        return;
    const char *needed = why_needed(
        sp, service, policy_figures_of(survey, (size_t)(service - survey->all->services)),
        site_index, down);
    sp->returns = !needed;
    if (sp->returns) {
        sp->not_below = -1;
        fleets__add_reason(sp->reasons, "floor", "standby", 0, false,
                           "it is no longer needed, and goes back to zero");
    }
    if (!needed && gtm_json_bool(site->alloc, "held", false))
        needed = "nothing may be lowered at present";
    else if (!needed && fleets__count(site->alloc, "floor") <= 0 && sp->ready > 0)
        needed = "its autoscaler keeps replicas although the minimum is 0";
    if (!needed)
        return;
    site->leader.lingers_ms = since_ms ? since_ms : now_ms;
    if (now_ms - site->leader.lingers_ms >= site->fleet->conf->lower_after_ms)
        sp->stays_why = needed;
}
