/* SPDX-License-Identifier: Apache-2.0
 *
 * Opens, updates and merges recovery results. See recovery_result.h.
 */
#include "policies/capacity/recovery_result.h"

#include "gtm/model/capacity.h"
#include "policies/capacity/demand.h"
#include "policies/capacity/loss_table_int.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define FULL         1.005  /* less is shown as 100 % */
#define UNWRITTEN_MS 600000 /* how long an ended result waits for a leader to write it */

int64_t policy_tier_delay_ms(const struct gtm_intent *intent, enum policy_tier tier)
{
    return tier == POLICY_HOT    ? 0
           : tier == POLICY_WARM ? (int64_t)intent->capacity.warm_ms
                                 : (int64_t)intent->capacity.burst_ms;
}

/* ---- the list ---- */

/* Nodes see a loss begin and end at slightly different times: the same one overlaps. */
static int find_result(const struct policy_loss_results *list, const struct policy_loss_result *r)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct policy_loss_result *o = &list->all[i];
        if (strcmp(o->pool, r->pool) == 0 && strcmp(o->region, r->region) == 0 &&
            (!o->ended || r->began_ms <= o->seen_ms) && (!r->ended || o->began_ms <= r->seen_ms))
            return (int)i;
    }
    return -1;
}

static void remove_result(struct policy_loss_results *list, size_t i)
{
    list->count--;
    memmove(&list->all[i], &list->all[i + 1], (list->count - i) * sizeof(list->all[0]));
}

static void insert_result(struct policy_loss_results *list, const struct policy_loss_result *r)
{
    size_t at = 0;
    if (list->count == POLICY_RESULTS_MAX) {
        size_t oldest = list->count - 1;
        while (oldest > 0 && !list->all[oldest].ended)
            oldest--;
        remove_result(list, list->all[oldest].ended ? oldest : list->count - 1);
    }
    while (at < list->count && list->all[at].began_ms >= r->began_ms)
        at++;
    memmove(&list->all[at + 1], &list->all[at], (list->count++ - at) * sizeof(*r));
    list->all[at] = *r;
}

bool policy_results_merge(struct policy_loss_results *written,
                          const struct policy_loss_results *own)
{
    bool changed = false;
    for (size_t i = own->count; i-- > 0;) {
        int at = find_result(written, &own->all[i]);
        if (at >= 0 && written->all[at].ended)
            continue;
        changed |= at < 0 || own->all[i].ended;
        if (at < 0)
            insert_result(written, &own->all[i]);
        else
            written->all[at] = own->all[i];
    }
    return changed;
}

/* The written result gives the start, kind and objective. Of two measurements the worse counts. */
static void merge_written(struct policy_loss_result *own, const struct policy_loss_result *written)
{
    if (own->measured.lacked_ms > 0)
        own->measured.lacked_ms += own->began_ms - written->began_ms;
    own->began_ms = written->began_ms;
    own->kind = written->kind;
    own->objective = written->objective;
    if (written->measured.utilisation > own->measured.utilisation) {
        own->measured.utilisation = written->measured.utilisation;
        memcpy(own->measured.fullest, written->measured.fullest, sizeof(own->measured.fullest));
    }
    if (written->measured.over_ms > own->measured.over_ms)
        own->measured.over_ms = written->measured.over_ms;
    if (written->measured.lacked_ms > own->measured.lacked_ms)
        own->measured.lacked_ms = written->measured.lacked_ms;
    if (own->measured.turned_away >= 0)
        own->measured.turned_away = fmax(own->measured.turned_away, written->measured.turned_away);
}

static void adopt_written(struct policy_loss_results *own,
                          const struct policy_loss_results *written, int64_t now_ms)
{
    bool taken[POLICY_RESULTS_MAX] = {false};
    for (size_t i = own->count; i-- > 0;) {
        struct policy_loss_result *r = &own->all[i];
        int at = find_result(written, r);
        if (at >= 0 && taken[at] && !written->all[at].ended)
            continue; /* a later loss, while the end of the first is not written yet */
        if (at >= 0)
            taken[at] = true;
        if (at >= 0 ? written->all[at].ended : r->ended && now_ms - r->seen_ms > UNWRITTEN_MS)
            remove_result(own, i);
        else if (at >= 0)
            merge_written(r, &written->all[at]);
    }
    for (size_t i = 0; i < written->count; i++)
        if (!written->all[i].ended && find_result(own, &written->all[i]) < 0)
            insert_result(own, &written->all[i]);
}

/* ---- a region of a service ---- */

struct place {
    const struct policy_service *service; /* NULL: the survey has no such place */
    size_t index, pool;
    int region;
    bool gone;
};

static struct place find_place(const struct policy_survey *survey, const char *pool,
                               const char *region)
{
    int p = survey ? gtm_intent_pool(survey->intent, pool) : -1;
    struct place place = {.region = survey ? gtm_intent_region(survey->intent, region) : -1};
    if (p < 0 || place.region < 0 || survey->all->of_pool[p] < 0)
        return place;
    place.index = (size_t)survey->all->of_pool[p];
    const struct policy_service *s = &survey->all->services[place.index];
    place.gone = true;
    for (size_t first = 0; first < s->sites_count;
         first = policy_first_site_from(s, s->sites[first].pool + 1, 0)) {
        int i = policy_find_site(survey->all, s->sites[first].pool, (size_t)place.region);
        const struct policy_site *site = i < 0 ? NULL : &s->sites[i];
        /* A backup in the region does not make it available to its users. */
        if (!site || site->full_weight <= 0)
            continue;
        place.service = s;
        place.pool = site->pool;
        place.gone &= !site->serves || site->min_overflow >= GTM_SHARE_FULL;
    }
    return place;
}

/* ---- opening ---- */

static void set_objective(struct policy_loss_result *r, const struct policy_survey *before,
                          const struct policy_loss_row *row)
{
    const struct policy_service *s = &before->all->services[row->service];
    bool known = row->fit[POLICY_HOT] != POLICY_FIT_UNKNOWN && row->fullest >= 0;
    r->objective.survive = gtm_intent_survives(before->intent);
    r->objective.fit = policy_row_fit(row);
    r->objective.tier = -1;
    for (int tier = POLICY_TIERS - 1; tier >= 0; tier--)
        r->objective.tier = row->fit[tier] == POLICY_FITS ? tier : r->objective.tier;
    r->objective.within_ms =
        r->objective.tier < 0
            ? -1
            : policy_tier_delay_ms(before->intent, (enum policy_tier)r->objective.tier);
    r->objective.utilisation = known ? row->utilisation[POLICY_HOT] : -1;
    snprintf(r->objective.fullest, sizeof(r->objective.fullest), "%s",
             known ? before->intent->regions[s->sites[row->fullest].region].name : "");
}

/* Returns whether r may open. At the limit, it can only displace a result that began in the same
 * step and has a lower predicted utilisation. */
static bool make_space(struct policy_loss_results *own, const struct policy_loss_result *r)
{
    size_t open = 0, emptiest = own->count;
    double least = r->objective.utilisation;
    for (size_t i = 0; i < own->count; i++) {
        open += !own->all[i].ended;
        if (own->all[i].began_ms == r->began_ms && own->all[i].objective.utilisation < least) {
            least = own->all[i].objective.utilisation;
            emptiest = i;
        }
    }
    if (open < POLICY_RESULTS_OPEN_MAX)
        return true;
    if (emptiest == own->count)
        return false;
    remove_result(own, emptiest);
    return true;
}

static bool had_demand(const struct place *was)
{
    for (size_t i = 0; i < was->service->sites_count; i++)
        if (was->service->sites[i].region == was->region && was->service->sites[i].demand > 0)
            return true;
    return false;
}

static void open_new_results(struct policy_loss_results *own,
                             const struct policy_loss_results *written,
                             const struct policy_results_input *input)
{
    const struct policy_survey *before = input->before;
    bool whole = false;
    for (size_t i = 0; i < before->losses_count; i++) {
        const struct policy_loss_row *row = &before->losses[i];
        if (before->intent == input->now->intent && (i == 0 || row->service != row[-1].service))
            whole = policy_service_is_whole(&input->now->all->services[row->service]);
        if (whole)
            continue;
        const char *pool = before->intent->pools[before->all->first_pool[row->service]].name;
        const char *region = before->intent->regions[row->region].name;
        struct place is = find_place(input->now, pool, region),
                     was = find_place(before, pool, region);
        if (!is.service || !is.gone || !was.service || was.gone ||
            !(input->settled || had_demand(&was)))
            continue;
        struct policy_loss_result r = {.began_ms = input->now_ms,
                                       .seen_ms = input->now_ms,
                                       .measured = {.utilisation = -1, .lacked_ms = -1}};
        snprintf(r.pool, sizeof(r.pool), "%s", pool);
        snprintf(r.region, sizeof(r.region), "%s", region);
        set_objective(&r, before, row);
        int at = find_result(written, &r); /* one that is open there is in `own`, too */
        if (find_result(own, &r) >= 0 || (at >= 0 && written->all[at].ended) ||
            !make_space(own, &r))
            continue;
        r.kind = input->kind_of(input->ctx, is.pool, (size_t)is.region);
        insert_result(own, &r);
    }
}

/* ---- watching ---- */

/* Requests a second; negative: unknown. */
static double turned_away_per_s(const struct policy_results_input *input, const struct place *at)
{
    const struct policy_figures *figures = policy_figures_of(input->now, at->index);
    double sum = 0;
    for (size_t c = 0; c < at->service->cohorts_count; c++) {
        const struct policy_cohort *cohort = &at->service->cohorts[c];
        double demand = at->service->sites[cohort->site[0]].demand;
        if (!cohort->shed_tier || !input->away[cohort->shed_tier - 1])
            continue;
        if (demand < 0 || figures[cohort->site[0]].capacity_from == POLICY_CAPACITY_ALIKE)
            return -1;
        sum += demand * cohort->share * input->away[cohort->shed_tier - 1] / GTM_SHARE_FULL;
    }
    return sum;
}

struct survivors {
    bool any, all_known, over;
    int64_t lag_ms;
};

static struct survivors note_fullest(struct policy_loss_result *r, const struct policy_survey *now,
                                     const struct place *at)
{
    const struct policy_figures *f = policy_figures_of(now, at->index);
    struct survivors seen = {.all_known = true};
    for (size_t i = 0; i < at->service->sites_count; i++) {
        const struct policy_site *site = &at->service->sites[i];
        seen.lag_ms =
            (int64_t)fmax((double)seen.lag_ms, fmin((double)f[i].lag_ms, POLICY_LAG_MAX_MS));
        if (!site->serves || site->region == at->region)
            continue;
        double full = f[i].demand_kind == POLICY_DEMAND_SILENT
                          ? -1
                          : policy__utilisation(f[i].load, site->capacity[POLICY_HOT]);
        seen.any = true;
        seen.all_known &= full >= 0 || site->full_weight <= 0;
        seen.over |= full >= FULL;
        if (full <= r->measured.utilisation)
            continue;
        r->measured.utilisation = full;
        snprintf(r->measured.fullest, sizeof(r->measured.fullest), "%s",
                 now->intent->regions[site->region].name);
    }
    return seen;
}

/* Users come late, so a site that is not full yet proves nothing. This asks whether the running
 * capacity would carry them all. */
static enum policy_fit current_fit(const struct policy_loss_result *r,
                                   const struct policy_survey *evaluated)
{
    struct place at = find_place(evaluated, r->pool, r->region);
    return at.service && at.gone ? evaluated->present[at.index].fit[POLICY_HOT]
                                 : POLICY_FIT_UNKNOWN;
}

static void update_result(struct policy_loss_result *r, const struct policy_results_input *input)
{
    struct place at = find_place(input->now, r->pool, r->region);
    int64_t span_ms = input->now_ms > r->seen_ms ? input->now_ms - r->seen_ms : 0;
    r->seen_ms += span_ms;
    if (span_ms > POLICY_RESULT_GAP_MS) {
        r->unwatched_ms += span_ms;
        span_ms = 0;
    }
    r->ended = !input->now || !at.service || !at.gone;
    if (r->ended)
        return;
    int64_t age_ms = r->seen_ms - r->began_ms;
    struct survivors seen = note_fullest(r, input->now, &at);
    enum policy_fit fit = current_fit(r, input->evaluated);
    double away = turned_away_per_s(input, &at);
    r->unwatched_ms += seen.all_known ? 0 : span_ms;
    r->measured.over_ms += seen.over ? span_ms : 0;
    r->measured.turned_away = away < 0 || r->measured.turned_away < 0
                                  ? -1
                                  : r->measured.turned_away + away * (double)span_ms / 1000;
    r->measured.arrived |= age_ms >= seen.lag_ms && seen.all_known;
    if (seen.over || !seen.any || fit == POLICY_SHORT) {
        r->measured.lacks = true;
        r->measured.lacked_ms = age_ms > 0 ? age_ms : 1;
    } else if (seen.all_known && fit == POLICY_FITS) {
        r->measured.lacks = false;
        r->measured.lacked_ms = r->measured.lacked_ms < 0 ? 0 : r->measured.lacked_ms;
    }
    int64_t due_ms = seen.lag_ms + policy_tier_delay_ms(input->now->intent, POLICY_BURST);
    r->ended =
        age_ms >= due_ms + (r->measured.lacks ? POLICY_RESULT_MAX_MS : POLICY_RESULT_SETTLE_MS);
}

void policy_results_step(struct policy_loss_results *own, const struct policy_loss_results *written,
                         const struct policy_results_input *input)
{
    adopt_written(own, written, input->now_ms);
    if (input->before && input->now)
        open_new_results(own, written, input);
    for (size_t i = 0; i < own->count; i++)
        if (!own->all[i].ended)
            update_result(&own->all[i], input);
}

enum policy_result_verdict policy_evaluate_result(const struct policy_loss_result *r)
{
    if (!r->ended)
        return POLICY_RESULT_OPEN;
    if (!r->objective.survive || r->objective.fit == POLICY_SHORT)
        return POLICY_RESULT_NO_OBJECTIVE;
    if (r->objective.fit == POLICY_FIT_UNKNOWN)
        return POLICY_RESULT_UNKNOWN;
    if (r->measured.lacked_ms > r->objective.within_ms)
        return POLICY_RESULT_MISSED;
    /* A fifth may be missed: a restart, or the election that the loss itself has caused. */
    return r->measured.arrived && !r->measured.lacks && r->measured.lacked_ms >= 0 &&
                   r->unwatched_ms * 5 <= r->seen_ms - r->began_ms
               ? POLICY_RESULT_MET
               : POLICY_RESULT_UNKNOWN;
}
