/* SPDX-License-Identifier: Apache-2.0
 *
 * A standby region with no replicas (a pilot light) fails its health checks, so no plan counts on
 * it. It is started when users would come to it if it were healthy. The other regions go on
 * planning without it until it is. The leader's control thread; see fleets_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/fleets/fleets_int.h"

#include <math.h>

/* What the rest of the service tells of a region where nothing has ever run. */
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
    double buffer = standby->site->fleet->room->intent->capacity.buffer;
    int64_t fills = policy_replicas_for(load, size);
    int64_t replicas = fills < 0 ? elsewhere.replicas
                                 : gtm_max(fills + POLICY_FLOOR_SPARE,
                                           policy_replicas_for(load * (1 + buffer), size));
    fleets__add_reason(standby->reasons, "floor", "standby", replicas, false,
                       fills < 0 ? "as many as the largest region, since the need is unknown"
                                 : "for the users who come here as soon as it is healthy");
    standby->while_out = gtm_max(standby->while_out, replicas);
}

static bool can_start(const struct gtm_wishes *standby)
{
    char text[FLEETS_TEXT_BYTES];
    return standby->most != 0 && !fleets__trouble(standby->site, text);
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
        site->demand = 0; /* what it remembers is of the last time that it served */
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
        trial->sites[i].serves &= !fleets__reserved(fleet->room, trial->sites[i].region);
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
