/* SPDX-License-Identifier: Apache-2.0
 *
 * See load_survey.h. The rows of a service are replayed in the order of time. A moment is
 * identified by its last row.
 */
#include "policies/capacity/load_survey.h"

#include "gtm/base/mem.h"
#include "policies/capacity/demand.h"

#include <math.h>
#include <string.h>

#define NO_ROW     UINT32_MAX
#define LEVEL_STEP 0.002 /* a smaller difference is only the rounding of overflows */

/* A site's latest figures in the rows replayed so far. Negative = none. */
struct site_figures {
    double requests_per_s, utilisation, capacity, learned, seen_at;
    double configured, share;          /* the site's own */
    double busy_demand, busy_capacity; /* at the busiest moment */
    uint32_t round;
};

struct policy_study {
    const struct policy_load *load;
    struct policy_survey *survey;
    struct site_figures *sites; /* as all->sites */
    uint32_t *first, *busiest;  /* rows, by service */
    uint32_t *next;             /* by row: of the same service */
    uint32_t *worst;            /* rows, as survey->losses */
    uint32_t round;
};

/* The first site of a failover policy's order, or -1. */
static int first_failover_site(const struct policy_services *all, const struct gtm_policy *policy)
{
    int site = -1;
    if (policy->steer != GTM_STEER_FAILOVER || !policy->has_pool)
        return -1;
    for (size_t i = 0; i < policy->order_count && site < 0; i++)
        site = policy_find_site(all, policy->pool, policy->order[i]);
    return site;
}

void policy_normal_shares(const struct policy_services *all, size_t service, double *ret)
{
    const struct policy_service *s = &all->services[service];
    double pull = 0, by_weights = 0,
           policies = all->policies_at[service + 1] - all->policies_at[service];
    for (size_t i = 0; i < s->sites_count; i++) {
        pull += s->sites[i].full_weight;
        ret[i] = 0;
    }
    for (size_t a = all->policies_at[service]; a < all->policies_at[service + 1]; a++) {
        int primary = first_failover_site(all, &all->intent->policies[all->policies[a]]);
        *(primary >= 0 ? &ret[primary] : &by_weights) += 1 / policies;
    }
    for (size_t i = 0; i < s->sites_count; i++)
        ret[i] +=
            by_weights * (pull > 0 ? s->sites[i].full_weight / pull : 1.0 / (double)s->sites_count);
}

/* ---- playing rows ---- */

static struct site_figures *service_figures(const struct policy_study *study, size_t service)
{
    const struct policy_services *all = study->survey->all;
    return study->sites + (all->services[service].sites - all->sites);
}

/* Returns the first of the sites that a row applies to, and their end in *ret_end. */
static size_t row_sites(const struct policy_study *study, size_t service, uint32_t row,
                        size_t *ret_end)
{
    const struct policy_load_row *r = &study->load->rows[row];
    const struct policy_service *s = &study->survey->all->services[service];
    size_t pool = (size_t)r->pool, region = r->region < 0 ? 0 : (size_t)r->region;
    *ret_end = r->region < 0 ? policy_first_site_from(s, pool + 1, 0)
                             : policy_first_site_from(s, pool, region + 1);
    return policy_first_site_from(s, pool, region);
}

/* With only_new, figures that are already set stay. */
static void apply_row(struct policy_study *study, size_t service, uint32_t row, bool only_new)
{
    const struct policy_load_row *r = &study->load->rows[row];
    struct site_figures *known = service_figures(study, service);
    size_t end = 0, first = row_sites(study, service, row, &end);
    double shares = 0;
    for (size_t i = first; i < end; i++)
        shares += known[i].share;
    for (struct site_figures *to = known + first; to < known + end; to++) {
        double part = shares > 0 ? to->share / shares : 1.0 / (double)(end - first);
        to->round = study->round;
        if (r->capacity >= 0 && !(only_new && (to->capacity >= 0 || to->configured >= 0)))
            to->capacity = r->capacity;
        if (r->requests_per_s > 0 && r->utilisation >= POLICY_LEARN_FROM && r->region >= 0 &&
            !(only_new && to->learned >= 0)) {
            to->learned = r->requests_per_s / r->utilisation;
            to->seen_at = r->utilisation;
        }
        if (r->partial || (r->requests_per_s < 0 && r->utilisation < 0) ||
            (only_new && (to->requests_per_s >= 0 || to->utilisation >= 0)))
            continue;
        to->requests_per_s = r->requests_per_s < 0 ? -1 : r->requests_per_s * part;
        to->utilisation = r->utilisation;
    }
}

/* Before its first row a site is as in that row: a late start hides no peak of the others. */
static void rewind_rows(struct policy_study *study, size_t service)
{
    struct site_figures *known = service_figures(study, service);
    for (size_t i = 0; i < study->survey->all->services[service].sites_count; i++)
        known[i].requests_per_s = known[i].utilisation = known[i].capacity = known[i].learned = -1;
    for (uint32_t row = study->first[service]; row != NO_ROW; row = study->next[row])
        apply_row(study, service, row, true);
}

/* The file's own column always counts, since it is there to try another size. */
static bool is_learned(const struct site_figures *known)
{
    return known->capacity < 0 &&
           (known->configured < 0 ||
            policy_learned_wins(known->configured, known->learned, known->seen_at));
}

static double site_capacity(const struct site_figures *known)
{
    return is_learned(known)      ? known->learned
           : known->capacity >= 0 ? known->capacity
                                  : known->configured;
}

/* Copies the replayed figures into the survey. */
static void update_survey(struct policy_study *study, size_t service)
{
    struct policy_service *s = &study->survey->all->services[service];
    struct policy_figures *figures = policy_figures_of(study->survey, service);
    const struct site_figures *known = service_figures(study, service);
    bool requests = false, alike = false;
    for (size_t i = 0; i < s->sites_count; i++) {
        requests |= known[i].requests_per_s >= 0;
        alike |= known[i].utilisation >= 0 && site_capacity(&known[i]) < 0;
    }
    alike &= !requests;
    for (size_t i = 0; i < s->sites_count; i++, known++) {
        struct policy_figures *f = &figures[i];
        double capacity = alike ? f->units : site_capacity(known);
        bool learned = !alike && is_learned(known);
        f->load = known->requests_per_s >= 0                 ? known->requests_per_s
                  : known->utilisation >= 0 && capacity >= 0 ? known->utilisation * capacity
                                                             : -1;
        f->load = f->load < 0 && s->sites[i].full_weight <= 0 ? 0 : f->load;
        f->demand_kind = f->load < 0 ? POLICY_DEMAND_NONE : POLICY_DEMAND_MEASURED;
        f->capacity_from = capacity < 0 ? POLICY_CAPACITY_UNKNOWN
                           : alike      ? POLICY_CAPACITY_ALIKE
                           : learned    ? POLICY_CAPACITY_LEARNED
                                        : POLICY_CAPACITY_CONFIGURED;
        f->per_unit = capacity >= 0 && f->units > 0 ? capacity / f->units : -1;
        f->seen_up_to = known->learned >= 0 ? known->seen_at : -1;
        s->sites[i].demand = f->load;
        s->sites[i].overstated = policy_overstated(capacity, f->load, known->utilisation);
        f->configured = known->configured >= 0 && f->units > 0 ? known->configured / f->units : -1;
        for (int tier = 0; tier < POLICY_TIERS; tier++)
            s->sites[i].capacity[tier] = capacity;
    }
}

/* Would the rows of this one's time replace a figure of the present round? */
static bool begins_round(const struct policy_study *study, size_t service, uint32_t row)
{
    const struct policy_load_row *rows = study->load->rows;
    for (uint32_t r = row; r != NO_ROW && rows[r].at_ms == rows[row].at_ms; r = study->next[r]) {
        size_t end = 0, first = row_sites(study, service, r, &end);
        if (service_figures(study, service)[first].round == study->round)
            return true;
    }
    return false;
}

/* Plays on from *row to the end of a moment, and returns its last row. Regions that are sampled
 * some seconds apart make one moment, not one each. */
static uint32_t play_moment(struct policy_study *study, size_t service, uint32_t *row)
{
    const struct policy_load_row *rows = study->load->rows;
    uint32_t last;
    study->round++;
    do {
        last = *row;
        apply_row(study, service, last, false);
        *row = study->next[last];
    } while (*row != NO_ROW &&
             (rows[*row].at_ms == rows[last].at_ms || !begins_round(study, service, *row)));
    return last;
}

static int64_t seek_row(struct policy_study *study, size_t service, uint32_t last)
{
    rewind_rows(study, service);
    for (uint32_t row = study->first[service]; row != NO_ROW && row <= last; row = study->next[row])
        apply_row(study, service, row, false);
    update_survey(study, service);
    return study->load->rows[last].at_ms;
}

/* ---- peaks ---- */

static void find_busiest(struct policy_study *study, size_t service)
{
    const struct policy_service *s = &study->survey->all->services[service];
    struct site_figures *known = service_figures(study, service);
    double most = -1;
    rewind_rows(study, service);
    for (uint32_t row = study->first[service]; row != NO_ROW;) {
        uint32_t last = play_moment(study, service, &row);
        double sum = 0;
        update_survey(study, service);
        for (size_t i = 0; i < s->sites_count; i++)
            sum += fmax(s->sites[i].demand, 0);
        if (sum <= most)
            continue;
        most = sum;
        study->busiest[service] = last;
        for (size_t i = 0; i < s->sites_count; i++) {
            known[i].busy_demand = s->sites[i].demand;
            known[i].busy_capacity = s->sites[i].capacity[POLICY_HOT];
        }
    }
}

static bool is_lighter_everywhere(const struct policy_service *s, const struct site_figures *known)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].demand > known[i].busy_demand ||
            s->sites[i].capacity[POLICY_HOT] < known[i].busy_capacity)
            return false;
    return true;
}

static void set_lost(struct policy_service *s, const uint16_t *lost, size_t count, bool gone)
{
    for (size_t i = 0; i < s->sites_count; i++)
        for (size_t k = 0; k < count; k++)
            if (s->sites[i].region == lost[k])
                s->sites[i].serves = !gone && s->sites[i].serving > 0;
}

/* Rebalancing never makes the fullest site fuller, and one routing pass costs much less. */
static bool could_exceed(const struct policy_service *s, double level)
{
    double load[POLICY_SITES_MAX];
    bool could = policy_route_demand(s, POLICY_NO_LOSS, NULL, -1, load) > 0;
    for (size_t i = 0; i < s->sites_count; i++)
        could |= s->sites[i].serves && load[i] > fmin(level, 1) * s->sites[i].capacity[POLICY_HOT];
    return could;
}

static uint32_t find_worst(struct policy_study *study, size_t service, const uint16_t *lost,
                           size_t count)
{
    struct policy_service *s = &study->survey->all->services[service];
    struct policy_loss loss;
    uint32_t worst = study->busiest[service];
    seek_row(study, service, worst);
    set_lost(s, lost, count, true);
    policy_evaluate_loss(s, POLICY_NO_LOSS, POLICY_HOT, &loss);
    double missing = loss.missing, level = loss.utilisation;
    rewind_rows(study, service);
    for (uint32_t row = study->first[service]; row != NO_ROW;) {
        uint32_t last = play_moment(study, service, &row);
        update_survey(study, service);
        if (is_lighter_everywhere(s, service_figures(study, service)) || !could_exceed(s, level))
            continue;
        policy_evaluate_loss(s, POLICY_NO_LOSS, POLICY_HOT, &loss);
        if (loss.missing > missing || (missing <= 0 && loss.utilisation > level + LEVEL_STEP)) {
            missing = loss.missing;
            level = loss.utilisation;
            worst = last;
        }
    }
    set_lost(s, lost, count, false);
    return worst;
}

int64_t policy_study_seek(struct policy_study *study, size_t service, const uint16_t *lost,
                          size_t lost_count)
{
    const struct policy_survey *survey = study->survey;
    if (study->first[service] == NO_ROW || !study->load->timed)
        return 0;
    for (size_t i = 0; lost_count == 1 && i < survey->losses_count; i++)
        if (survey->losses[i].service == service && survey->losses[i].region == lost[0])
            return seek_row(study, service, study->worst[i]);
    return seek_row(study, service,
                    lost_count == 0 ? study->busiest[service]
                                    : find_worst(study, service, lost, lost_count));
}

void policy_study_walk(struct policy_study *study, size_t service,
                       void (*visit)(void *ctx, int64_t at_ms), void *ctx)
{
    if (study->first[service] == NO_ROW || !study->load->timed)
        return;
    rewind_rows(study, service);
    for (uint32_t row = study->first[service]; row != NO_ROW;) {
        uint32_t last = play_moment(study, service, &row);
        update_survey(study, service);
        visit(ctx, study->load->rows[last].at_ms);
    }
    seek_row(study, service, study->busiest[service]);
}

/* ---- creation ---- */

static void init_study(struct policy_study *study)
{
    const struct policy_services *all = study->survey->all;
    double shares[POLICY_SITES_MAX];
    memset(study->first, 0xff, all->count * sizeof(*study->first));
    for (size_t row = study->load ? study->load->count : 0; row-- > 0;) {
        int32_t service = all->of_pool[study->load->rows[row].pool];
        study->next[row] = study->first[service];
        study->first[service] = all->services[service].sites_count ? (uint32_t)row : NO_ROW;
    }
    for (size_t i = 0; i < all->sites_count; i++)
        if (all->sites[i].full_weight <= 0) /* a backup has no users of its own */
            all->sites[i].demand = study->survey->figures[i].load = 0;
    for (size_t n = 0; n < all->count; n++) {
        if (study->first[n] == NO_ROW)
            continue;
        policy_normal_shares(all, n, shares);
        for (size_t i = 0; i < all->services[n].sites_count; i++) {
            service_figures(study, n)[i].configured =
                all->services[n].sites[i].capacity[POLICY_HOT];
            service_figures(study, n)[i].share = shares[i];
        }
        find_busiest(study, n);
        seek_row(study, n, study->busiest[n]);
    }
}

static void find_peaks(struct policy_study *study)
{
    for (size_t i = 0; i < study->survey->losses_count; i++) {
        struct policy_loss_row *row = &study->survey->losses[i];
        if (study->first[row->service] == NO_ROW)
            continue;
        study->worst[i] = row->fit[POLICY_HOT] == POLICY_FIT_UNKNOWN
                              ? study->busiest[row->service]
                              : find_worst(study, row->service, &row->region, 1);
        seek_row(study, row->service, study->worst[i]);
        policy_fill_loss_row(&study->survey->all->services[row->service], row->region, row);
    }
}

struct policy_study *policy_study_new(const struct gtm_intent *intent,
                                      const struct policy_load *load)
{
    struct policy_study *study = gtm_calloc(1, sizeof(*study));
    if (!study)
        return NULL;
    study->load = load;
    study->survey = policy_survey_new(intent);
    size_t sites = study->survey ? study->survey->all->sites_count + 1 : 1;
    study->sites = gtm_calloc(sites, sizeof(*study->sites));
    study->worst = gtm_calloc(sites, sizeof(*study->worst));
    study->first = gtm_calloc(intent->pools_count + 1, sizeof(*study->first));
    study->busiest = gtm_calloc(intent->pools_count + 1, sizeof(*study->busiest));
    study->next = gtm_calloc(load ? load->count : 1, sizeof(*study->next));
    bool ok = study->survey && study->sites && study->worst && study->first && study->busiest &&
              study->next;
    if (ok)
        init_study(study);
    if (!ok || policy_survey_evaluate(study->survey) != GTM_OK) {
        policy_study_free(study);
        return NULL;
    }
    if (load && load->timed)
        find_peaks(study);
    return study;
}

void policy_study_free(struct policy_study *study)
{
    if (!study)
        return;
    policy_survey_unref(study->survey);
    gtm_free(study->sites);
    gtm_free(study->worst);
    gtm_free(study->first);
    gtm_free(study->busiest);
    gtm_free(study->next);
    gtm_free(study);
}

const struct policy_survey *policy_study_survey(const struct policy_study *study)
{
    return study->survey;
}
