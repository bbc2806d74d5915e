/* SPDX-License-Identifier: Apache-2.0
 *
 * See survey.h. Pure.
 */
#include "policies/capacity/survey.h"

#include "gtm/base/mem.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

const char *const policy_capacity_from_names[POLICY_CAPACITY_FROMS] = {
    "unknown", "configured", "learned", "alike", "signal"};
const char *const policy_demand_names[POLICY_DEMAND_KINDS] = {"measured", "remembered", "stale",
                                                              "silent", "none"};

/* --- creation --- */

/* Takes ownership of `all`, which may be NULL. */
static struct policy_survey *wrap_services(struct policy_services *all)
{
    struct policy_survey *survey = all ? gtm_calloc(1, sizeof(*survey)) : NULL;
    if (!survey) {
        policy_services_free(all);
        return NULL;
    }
    survey->refs = 1;
    survey->intent = gtm_intent_ref(all->intent);
    survey->all = all;
    survey->figures = gtm_calloc(all->sites_count + 1, sizeof(*survey->figures));
    if (survey->figures)
        return survey;
    policy_survey_unref(survey);
    return NULL;
}

struct policy_survey *policy_survey_new(const struct gtm_intent *intent)
{
    struct policy_survey *survey = wrap_services(policy_services_new(intent));
    for (size_t i = 0; survey && i < survey->all->sites_count; i++) {
        const struct policy_site *site = &survey->all->sites[i];
        bool configured = site->capacity[POLICY_HOT] >= 0 && site->serving > 0;
        survey->figures[i] = (struct policy_figures){
            .load = -1,
            .latency_ms = -1,
            .units = site->serving,
            .per_unit = configured ? site->capacity[POLICY_HOT] / site->serving : -1,
            .learned = -1,
            .configured = -1,
            .utilisation = -1,
            .seen_up_to = -1,
            .capacity_from = configured ? POLICY_CAPACITY_CONFIGURED : POLICY_CAPACITY_UNKNOWN,
            .demand_kind = POLICY_DEMAND_NONE};
    }
    return survey;
}

struct policy_survey *policy_survey_copy(const struct policy_survey *from)
{
    struct policy_survey *survey = wrap_services(policy_services_copy(from->all));
    if (!survey)
        return NULL;
    survey->at_ms = from->at_ms;
    memcpy(survey->figures, from->figures, from->all->sites_count * sizeof(*from->figures));
    return survey;
}

static bool same_bytes(const void *a, const void *b, size_t bytes)
{
    return bytes == 0 || memcmp(a, b, bytes) == 0;
}

bool policy_survey_equal(const struct policy_survey *a, const struct policy_survey *b)
{
    size_t sites = a->all->sites_count;
    bool equal = a->intent == b->intent &&
                 same_bytes(a->all->sites, b->all->sites, sites * sizeof(*a->all->sites)) &&
                 same_bytes(a->figures, b->figures, sites * sizeof(*a->figures));
    for (size_t n = 0; equal && n < a->all->count; n++) {
        const struct policy_service *s = &a->all->services[n], *t = &b->all->services[n];
        equal = s->cohorts_count == t->cohorts_count &&
                same_bytes(s->cohorts, t->cohorts, s->cohorts_count * sizeof(*s->cohorts));
    }
    return equal;
}

struct policy_survey *policy_survey_ref(struct policy_survey *survey)
{
    if (survey)
        __atomic_add_fetch(&survey->refs, 1, __ATOMIC_RELAXED);
    return survey;
}

void policy_survey_unref(struct policy_survey *survey)
{
    if (!survey || __atomic_sub_fetch(&survey->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    policy_services_free(survey->all);
    gtm_intent_unref(survey->intent);
    gtm_free(survey->figures);
    gtm_free(survey->losses);
    gtm_free(survey);
}

/* --- losses --- */

static bool has_same_capacity(const struct policy_service *s, int a, int b)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].capacity[a] != s->sites[i].capacity[b])
            return false;
    return true;
}

static void fill_row(const struct policy_service *s, int lost, bool with_margin,
                     struct policy_loss_row *ret)
{
    struct policy_loss loss;
    for (int tier = 0; tier < POLICY_TIERS; tier++) {
        if (tier == POLICY_HOT || !has_same_capacity(s, tier, tier - 1))
            policy_evaluate_loss(s, lost, (enum policy_tier)tier, &loss);
        ret->missing[tier] = with_margin ? loss.over_margin : loss.missing;
        ret->fit[tier] = ret->missing[tier] > 0 ? POLICY_SHORT : loss.fit;
        ret->utilisation[tier] = loss.utilisation;
        if (tier == POLICY_HOT) {
            ret->fullest = loss.fullest;
            ret->unknown = loss.unknown;
        }
    }
}

/* A site that the loss would overfill if its reported utilisation is right, or -1. */
static int find_overstated(const struct policy_service *s, int lost,
                           const struct policy_loss_row *row)
{
    struct policy_loss loss;
    bool worked_out = false;
    for (size_t i = 0; i < s->sites_count; i++) {
        double confirmed = 1 - s->sites[i].overstated;
        if (confirmed >= 1 || row->utilisation[POLICY_WARM] <= confirmed)
            continue;
        if (!worked_out)
            policy_evaluate_loss(s, lost, POLICY_WARM, &loss);
        worked_out = true;
        if (loss.load[i] > s->sites[i].capacity[POLICY_WARM] * confirmed)
            return (int)i;
    }
    return -1;
}

/* A part of the load shows that a loss is short, but never that it fits. */
static int find_unmeasured(const struct policy_service *s)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].serves && !s->sites[i].passive && s->sites[i].demand < 0)
            return (int)i;
    return -1;
}

void policy_fill_loss_row(const struct policy_service *s, int lost, struct policy_loss_row *ret)
{
    int suspect = policy_first_suspect(s);
    fill_row(s, lost, true, ret);
    if (suspect < 0 && policy_row_fit(ret) == POLICY_FITS)
        suspect = find_overstated(s, lost, ret);
    if (suspect < 0 && policy_row_fit(ret) == POLICY_FITS)
        suspect = find_unmeasured(s);
    if (suspect >= 0 && policy_row_fit(ret) != POLICY_SHORT)
        *ret = (struct policy_loss_row){
            .service = ret->service,
            .region = ret->region,
            .fit = {POLICY_FIT_UNKNOWN, POLICY_FIT_UNKNOWN, POLICY_FIT_UNKNOWN},
            .fullest = -1,
            .unknown = suspect};
}

int policy_survey_evaluate(struct policy_survey *survey)
{
    const struct policy_services *all = survey->all;
    gtm_free(survey->losses);
    survey->losses_count = 0;
    survey->losses = gtm_calloc(all->sites_count + all->count + 1, sizeof(*survey->losses));
    if (!survey->losses)
        return GTM_ENOMEM;
    survey->present = survey->losses + all->sites_count;
    for (size_t n = 0; n < all->count; n++) {
        const struct policy_service *s = &all->services[n];
        struct policy_regionset serving = {{0}};
        survey->present[n].service = (uint32_t)n;
        fill_row(s, POLICY_NO_LOSS, false, &survey->present[n]);
        for (size_t i = 0; i < s->sites_count; i++)
            serving.bits[s->sites[i].region / 64] |= (uint64_t)s->sites[i].serves
                                                     << (s->sites[i].region % 64);
        for (size_t w = 0; w < sizeof(serving.bits) / sizeof(serving.bits[0]); w++) {
            for (uint64_t left = serving.bits[w]; left; left &= left - 1) {
                struct policy_loss_row *row = &survey->losses[survey->losses_count++];
                row->service = (uint32_t)n;
                row->region = (uint16_t)(w * 64 + (size_t)__builtin_ctzll(left));
                policy_fill_loss_row(s, row->region, row);
            }
        }
    }
    return GTM_OK;
}

enum policy_fit policy_row_fit(const struct policy_loss_row *row)
{
    return row->fit[POLICY_WARM] == POLICY_FITS ? POLICY_FITS : row->fit[POLICY_HOT];
}

bool policy_row_is_suspect(const struct policy_service *s, const struct policy_loss_row *row)
{
    return row->unknown >= 0 && (s->sites[row->unknown].suspicion != POLICY_PLAUSIBLE ||
                                 s->sites[row->unknown].overstated > 0);
}

/* --- for people --- */

double policy_percent(double utilisation)
{
    return utilisation > 1 ? fmax(utilisation * 100, 101) : utilisation * 100;
}

const char *policy_describe_suspect(const struct policy_survey *survey, size_t service, size_t i,
                                    char *out, size_t bytes)
{
    const struct policy_site *site = &survey->all->services[service].sites[i];
    const struct policy_figures *f = &policy_figures_of(survey, service)[i];
    const char *region = survey->intent->regions[site->region].name;
    const char *pool = survey->intent->pools[site->pool].name;
    switch (site->suspicion) {
    case POLICY_SUSPECT_NO_SIGNAL:
        snprintf(out, bytes,
                 "a signal of capacity.load has no value for %s: gtmctl signal list says why",
                 region);
        break;
    case POLICY_SUSPECT_NO_REGION:
        snprintf(out, bytes,
                 "a signal of capacity.load has one number for all regions, and none for %s: give "
                 "it one for each region, or give the entry a `region`",
                 region);
        break;
    case POLICY_SUSPECT_PERCENT:
        snprintf(out, bytes,
                 "the utilisation in %s looks like a percentage, but 1 means full: divide it by "
                 "100, or name its signal in `utilisation_percent`",
                 region);
        break;
    case POLICY_SUSPECT_TOO_HIGH:
        snprintf(out, bytes,
                 "%s reports far more requests than it can have served: check that the number is a "
                 "rate per second, and that `per_replica` is not set for a total",
                 region);
        break;
    case POLICY_SUSPECT_ONE_REPLICA:
    case POLICY_SUSPECT_SIZE:
        snprintf(out, bytes,
                 "the %.0f replicas in %s report only %.0f requests a second together, %s. If that "
                 "is the number of one replica, add `load: {pool: %s, per_replica: true}` to "
                 "`capacity`; if it is right, add `load: {pool: %s, verified: true}`",
                 f->units, region, f->load,
                 site->suspicion == POLICY_SUSPECT_SIZE
                     ? "so each seems far smaller than those of another region"
                     : "which one of them could serve",
                 pool, pool);
        break;
    case POLICY_PLAUSIBLE:
        snprintf(
            out, bytes,
            "the capacity of %s is given as %.0f requests a second, but by its utilisation it is "
            "full at %.0f, which is too little: correct the one that is wrong",
            region, site->capacity[POLICY_HOT],
            site->capacity[POLICY_HOT] * (1 - site->overstated));
        break;
    }
    return out;
}

static void describe_unknown(const struct policy_survey *survey, const struct policy_loss_row *row,
                             char *out, size_t bytes)
{
    const struct policy_site *site = &survey->all->services[row->service].sites[row->unknown];
    const char *region = survey->intent->regions[site->region].name;
    if (policy_row_is_suspect(&survey->all->services[row->service], row))
        policy_describe_suspect(survey, row->service, (size_t)row->unknown, out, bytes);
    else if (site->demand < 0)
        snprintf(out, bytes,
                 "the load in %s is not known: let a monitor of pool %s read requests_per_s or "
                 "load, or name a signal in capacity.load",
                 region, survey->intent->pools[site->pool].name);
    else
        snprintf(out, bytes,
                 "the capacity in %s is not known: give its endpoints one, or let them report "
                 "both requests_per_s and load",
                 region);
}

static void describe_shortage(const struct policy_survey *survey, const struct policy_loss_row *row,
                              const char *fullest, char *out, size_t bytes)
{
    const struct policy_figures *f = &policy_figures_of(survey, row->service)[row->fullest];
    double missing = row->missing[POLICY_WARM];
    double limit = policy_site_limit(&survey->all->services[row->service].sites[row->fullest]);
    const char *units = f->fleet ? "replica" : "endpoint";
    double more = f->per_unit > 0 ? ceil(missing / limit / f->per_unit - 1e-6) : 0;
    int at = snprintf(out, bytes, "%s would be at %.0f %%", fullest,
                      policy_percent(row->utilisation[POLICY_HOT]));
    if (limit < 1)
        at += snprintf(out + at, bytes - (size_t)at, ", and capacity.margin allows %.0f %%",
                       limit * 100);
    else if (f->capacity_from != POLICY_CAPACITY_ALIKE)
        at += snprintf(out + at, bytes - (size_t)at, ", and %.0f %s no capacity", ceil(missing),
                       missing > 1 ? "requests a second have" : "request a second has");
    snprintf(out + at, bytes - (size_t)at, ": the others need %.0f more %s%s%s", fmax(more, 1),
             units, more > 1 ? "s" : "",
             row->fit[POLICY_BURST] == POLICY_FITS ? ", which they would have to start then" : "");
}

const char *policy_row_describe(const struct policy_survey *survey,
                                const struct policy_loss_row *row, char out[POLICY_LOSS_TEXT])
{
    const struct gtm_intent *intent = survey->intent;
    const struct policy_service *s = &survey->all->services[row->service];
    const char *fullest =
        row->fullest < 0 ? "" : intent->regions[s->sites[row->fullest].region].name;
    size_t at =
        (size_t)snprintf(out, POLICY_LOSS_TEXT, "without %s, ", intent->regions[row->region].name);
    size_t bytes = POLICY_LOSS_TEXT - at;
    if (row->fit[POLICY_HOT] == POLICY_FIT_UNKNOWN)
        describe_unknown(survey, row, out + at, bytes);
    else if (row->fullest < 0 && row->fit[POLICY_HOT] == POLICY_FITS)
        snprintf(out + at, bytes, "no user has to move");
    else if (row->fullest < 0)
        snprintf(out + at, bytes, "nothing is left for its users: add endpoints in another region");
    else if (row->fit[POLICY_HOT] == POLICY_FITS)
        snprintf(out + at, bytes, "the fullest is %s at %.0f %%", fullest,
                 row->utilisation[POLICY_HOT] * 100);
    else if (row->fit[POLICY_WARM] == POLICY_FITS)
        snprintf(out + at, bytes,
                 "%s is at %.0f %% until warm capacity serves, then at most at %.0f %%", fullest,
                 row->utilisation[POLICY_HOT] * 100, row->utilisation[POLICY_WARM] * 100);
    else
        describe_shortage(survey, row, fullest, out + at, bytes);
    return out;
}
