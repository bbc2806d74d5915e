/* SPDX-License-Identifier: Apache-2.0
 *
 * See survive.h. A site's overflow applies to all users who come there, and so fills other sites,
 * which overflow in turn. A level is a utilisation that no site is to exceed. For one level the
 * overflows only rise from round to round, towards the least that hold it. A level cannot be held
 * once a site is overfilled by users who have no further site. Bisection finds the lowest level
 * that can.
 */
#include "policies/capacity/survive.h"

#include "gtm/base/mem.h"

#include <math.h>
#include <string.h>

#define FULL_SHARE ((double)GTM_SHARE_FULL)
#define ROUNDS     60
#define SETTLED    1e-4  /* change of an overflow from one round to the next */
#define OWN_MAX    0.9   /* a site keeps its own demand up to this utilisation */
#define SLACK      0.2   /* of the headroom that a level leaves, or lacks */
#define CLOSE      0.001 /* of a level */
#define ROUNDING   0.002 /* of a capacity: overflows are whole thousandths */

const char *const policy_tier_names[POLICY_TIERS] = {"hot", "warm", "burst"};
const char *const policy_fit_names[3] = {"fits", "short", "unknown"};

/* --- paths --- */

/* The sites that a cohort is spread over. Without any, it strays: it is spread by weights. */
struct path {
    double demand;
    uint16_t count, site[POLICY_PATH_MAX];
};

static bool is_available(const struct policy_site *site, int lost)
{
    return site->serves && site->region != lost;
}

/* Returns the share of the cohort that is spread by weights instead. */
static double find_path(const struct policy_service *s, const struct policy_cohort *cohort,
                        int lost, struct path *ret)
{
    ret->count = 0;
    for (unsigned i = 0; i < cohort->count && ret->count < POLICY_PATH_MAX; i++) {
        const struct policy_site *site = &s->sites[cohort->site[i]];
        if (!is_available(site, lost))
            continue;
        if (ret->count > 0 && (!cohort->overflows || site->pool != s->sites[ret->site[0]].pool))
            break;
        ret->site[ret->count++] = cohort->site[i];
    }
    return ret->count == 0     ? 1
           : cohort->overflows ? 0
                               : s->sites[ret->site[0]].min_overflow / FULL_SHARE;
}

static double cohort_demand(const struct policy_service *s, const struct policy_cohort *cohort,
                            const struct policy_rebalance *rebalance)
{
    double kept = rebalance && cohort->shed_tier
                      ? 1 - rebalance->away[cohort->shed_tier - 1] / FULL_SHARE
                      : 1;
    return fmax(s->sites[cohort->site[0]].demand, 0) * cohort->share * kept;
}

/* Sets each site's share of the users who stray. Returns false if no site is available. */
static bool weighted_shares(const struct policy_service *s, int lost, double *ret)
{
    for (int standby = 0; standby < 2; standby++) {
        double sum = 0;
        for (size_t i = 0; i < s->sites_count; i++) {
            const struct policy_site *site = &s->sites[i];
            double weight = standby ? 1 : site->weight * (1 - site->min_overflow / FULL_SHARE);
            sum += ret[i] = is_available(site, lost) ? weight : 0;
        }
        for (size_t i = 0; sum > 0 && i < s->sites_count; i++)
            ret[i] /= sum;
        if (sum > 0)
            return true;
    }
    return false;
}

/* Returns the share of the users who come to a path's k-th site that goes on to the next. */
static double overflow_share(const struct policy_service *s,
                             const struct policy_rebalance *rebalance, const struct path *path,
                             unsigned k)
{
    unsigned least = s->sites[path->site[k]].min_overflow;
    unsigned overflow = rebalance ? rebalance->overflow[path->site[k]] : 0;
    return k + 1u < path->count ? (overflow > least ? overflow : least) / FULL_SHARE : 0;
}

double policy_route_demand(const struct policy_service *s, int lost,
                           const struct policy_rebalance *rebalance, int from, double *ret_load)
{
    double parts[POLICY_SITES_MAX], stray = 0;
    memset(ret_load, 0, s->sites_count * sizeof(*ret_load));
    for (size_t c = 0; c < s->cohorts_count; c++) {
        struct path path;
        if (from >= 0 && s->cohorts[c].site[0] != from)
            continue;
        double left = cohort_demand(s, &s->cohorts[c], rebalance);
        double strays = left * find_path(s, &s->cohorts[c], lost, &path);
        stray += strays;
        left -= strays;
        for (unsigned k = 0; k < path.count; k++) {
            double on = left * overflow_share(s, rebalance, &path, k);
            ret_load[path.site[k]] += left - on;
            left = on;
        }
    }
    if (stray <= 0 || !weighted_shares(s, lost, parts))
        return stray;
    for (size_t i = 0; i < s->sites_count; i++)
        ret_load[i] += stray * parts[i];
    return 0;
}

void policy_mean_by_origin(const struct policy_service *s, const struct policy_rebalance *rebalance,
                           const double *value, double *ret_mean)
{
    double parts[POLICY_SITES_MAX], seen[POLICY_SITES_MAX], of_strays = 0;
    bool any = weighted_shares(s, POLICY_NO_LOSS, parts);
    for (size_t i = 0; i < s->sites_count; i++) {
        of_strays += any ? parts[i] * value[i] : 0;
        ret_mean[i] = seen[i] = 0;
    }
    for (size_t c = 0; c < s->cohorts_count; c++) {
        const struct policy_cohort *cohort = &s->cohorts[c];
        struct path path;
        double left = cohort_demand(s, cohort, rebalance);
        double strays = left * find_path(s, cohort, POLICY_NO_LOSS, &path);
        seen[cohort->site[0]] += any ? left : 0;
        ret_mean[cohort->site[0]] += strays * of_strays;
        left -= strays;
        for (unsigned k = 0; k < path.count; k++) {
            double on = left * overflow_share(s, rebalance, &path, k);
            ret_mean[cohort->site[0]] += (left - on) * value[path.site[k]];
            left = on;
        }
    }
    for (size_t i = 0; i < s->sites_count; i++)
        ret_mean[i] = seen[i] > 0 ? ret_mean[i] / seen[i] : 1;
}

/* --- rebalancing --- */

struct solver {
    const struct policy_service *s;
    int lost;
    enum policy_tier tier;
    size_t paths_count;
    struct path paths[POLICY_COHORTS_MAX]; /* of the users who can be moved */
    double fixed[POLICY_SITES_MAX];        /* those who cannot */
    double first[POLICY_SITES_MAX];        /* those who can, by their first site */
    double overflow[POLICY_SITES_MAX];     /* 0..1: holds the lowest level so far */
    double shifted[POLICY_SITES_MAX];      /* loads under traffic shifts alone; only if `shifts` */
    bool shifts, any_out;
};

static bool is_known(const struct policy_site *site, enum policy_tier tier)
{
    return site->demand >= 0 && site->capacity[tier] >= 0;
}

static void note_shifts(struct solver *v, const struct policy_rebalance *rebalance)
{
    const struct policy_service *s = v->s;
    v->shifts = v->any_out = false;
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++) {
        v->shifts |= is_available(site, v->lost) && site->min_overflow > 0;
        v->any_out |= !is_available(site, v->lost) && site->full_weight > 0 && !site->passive;
    }
    if (!v->shifts)
        return;
    struct policy_rebalance bare = {.overflow = {0}};
    memcpy(bare.away, rebalance->away, sizeof(bare.away));
    policy_route_demand(s, v->lost, &bare, -1, v->shifted);
}

static void init_solver(struct solver *v, const struct policy_rebalance *rebalance)
{
    const struct policy_service *s = v->s;
    double parts[POLICY_SITES_MAX], stray = 0;
    v->paths_count = 0;
    note_shifts(v, rebalance);
    for (size_t i = 0; i < s->sites_count; i++) {
        v->fixed[i] = v->first[i] = 0;
        v->overflow[i] = s->sites[i].min_overflow / FULL_SHARE;
    }
    for (size_t c = 0; c < s->cohorts_count; c++) {
        struct path *path = &v->paths[v->paths_count];
        double demand = cohort_demand(s, &s->cohorts[c], rebalance);
        double strays = demand * find_path(s, &s->cohorts[c], v->lost, path);
        stray += strays;
        path->demand = demand - strays;
        if (path->count == 1)
            v->fixed[path->site[0]] += path->demand;
        if (path->count > 1)
            v->first[path->site[0]] += path->demand;
        v->paths_count += path->count > 1 && path->demand > 0;
    }
    bool any = stray > 0 && weighted_shares(s, v->lost, parts);
    for (size_t i = 0; any && i < s->sites_count; i++)
        v->fixed[i] += stray * parts[i];
}

/* A site whose own users fill it beyond overflow_at keeps them, since no loss caused that. A site
 * with unknown figures takes all users; policy_evaluate_loss reports it if any have come. */
static double load_limit(const struct solver *v, size_t i, double level)
{
    const struct policy_site *site = &v->s->sites[i];
    double capacity = site->capacity[v->tier];
    if (!is_known(site, v->tier))
        return INFINITY;
    double own = fmin(site->demand, fmin(OWN_MAX, 1 - site->margin) * capacity);
    return fmax(fmax(fmax(level, site->overflow_at) * capacity, own), v->fixed[i]);
}

/* What a traffic shift empties is not refilled. If a region is out, the site may take the share of
 * its capacity that the shift leaves. */
static double shift_limit(const struct solver *v, size_t i, double level)
{
    const struct policy_site *site = &v->s->sites[i];
    if (!v->shifts || site->min_overflow == 0 || site->demand < 0)
        return INFINITY;
    double left = v->any_out ? site->capacity[v->tier] * (1 - site->min_overflow / FULL_SHARE) : 0;
    return fmax(v->shifted[i] * (1 + 1e-9), fmax(level, site->overflow_at) * left);
}

static void sum_arrivals(const struct solver *v, const double *overflow, double *ret_passing,
                         double *ret_ending)
{
    memcpy(ret_passing, v->first, v->s->sites_count * sizeof(*ret_passing));
    memcpy(ret_ending, v->fixed, v->s->sites_count * sizeof(*ret_ending));
    for (const struct path *path = v->paths; path < v->paths + v->paths_count; path++) {
        if (overflow[path->site[0]] <= 0)
            continue;
        double left = path->demand * overflow[path->site[0]];
        unsigned k = 1;
        for (; k + 1u < path->count && left > 0; k++) {
            ret_passing[path->site[k]] += left;
            left *= overflow[path->site[k]];
        }
        ret_ending[path->site[k]] += left;
    }
}

/* Returns whether the level can be held, starting from the overflows of a higher level, and then
 * keeps the new overflows. `checked` says by site which must hold it; NULL = all. */
static bool try_level(struct solver *v, double level, const bool *checked)
{
    size_t count = v->s->sites_count;
    double overflow[POLICY_SITES_MAX], limit[POLICY_SITES_MAX];
    double passing[POLICY_SITES_MAX], ending[POLICY_SITES_MAX], moved = 1;
    memcpy(overflow, v->overflow, count * sizeof(*overflow));
    for (size_t i = 0; i < count; i++)
        limit[i] = checked && !checked[i] ? INFINITY
                                          : fmin(load_limit(v, i, level), shift_limit(v, i, level));
    for (int round = 0; round < ROUNDS && moved > SETTLED; round++) {
        sum_arrivals(v, overflow, passing, ending);
        moved = 0;
        for (size_t i = 0; i < count; i++) {
            if (ending[i] > limit[i] * (1 + 1e-9))
                return false;
            if (passing[i] <= 0 || passing[i] * (1 - overflow[i]) + ending[i] <= limit[i])
                continue;
            double needed = fmin(1 - (limit[i] - ending[i]) / passing[i], 1);
            moved = fmax(moved, needed - overflow[i]);
            overflow[i] = needed;
        }
    }
    if (moved > SETTLED) /* users are still handed round */
        return false;
    memcpy(v->overflow, overflow, count * sizeof(*overflow));
    return true;
}

/* Returns the highest utilisation under the overflows so far. */
static double current_level(const struct solver *v)
{
    double passing[POLICY_SITES_MAX], ending[POLICY_SITES_MAX], level = 0;
    sum_arrivals(v, v->overflow, passing, ending);
    for (size_t i = 0; i < v->s->sites_count; i++) {
        const struct policy_site *site = &v->s->sites[i];
        if (is_known(site, v->tier) && site->capacity[v->tier] > 0)
            level = fmax(level,
                         (passing[i] * (1 - v->overflow[i]) + ending[i]) / site->capacity[v->tier]);
    }
    return level;
}

/* Returns the utilisation of all available sites together. No lower level can be held. */
static double even_level(const struct solver *v)
{
    double demand = 0, capacity = 0;
    for (size_t i = 0; i < v->s->sites_count; i++) {
        const struct policy_site *site = &v->s->sites[i];
        if (!is_available(site, v->lost))
            continue;
        if (!is_known(site, v->tier))
            return 0;
        demand += v->first[i] + v->fixed[i];
        capacity += site->min_overflow < GTM_SHARE_FULL ? site->capacity[v->tier] : 0;
    }
    return capacity > 0 ? demand / capacity : 0;
}

/* The last percent would take most of the time, and move users all over the world for nothing. */
static double tolerance_at(const struct solver *v, double level)
{
    return fmax(CLOSE * fmax(level, 1),
                v->s->sites_count > POLICY_SITES_FEW
                    ? SLACK * fmin(fabs(1 - level), fabs(1 - v->s->sites->margin - level))
                    : 0);
}

static void solve_overflow(struct solver *v, struct policy_rebalance *rebalance)
{
    init_solver(v, rebalance);
    double high = current_level(v), overflow_at = 1, low = even_level(v);
    for (size_t i = 0; i < v->s->sites_count; i++)
        overflow_at = fmin(overflow_at, v->s->sites[i].overflow_at);
    double first = fmax(overflow_at, low + tolerance_at(v, low) / 2);
    bool easy = try_level(v, first, NULL);
    low = first;
    while (!easy && high - low > tolerance_at(v, high)) {
        double middle = (low + high) / 2;
        *(try_level(v, middle, NULL) ? &high : &low) = middle;
    }
    for (size_t i = 0; i < v->s->sites_count; i++)
        rebalance->overflow[i] = (uint16_t)lround(v->overflow[i] * FULL_SHARE);
}

static bool fits_with(struct solver *v, const struct policy_rebalance *rebalance,
                      const bool *checked)
{
    init_solver(v, rebalance);
    for (size_t i = 0; i < v->s->sites_count; i++)
        if (checked[i] && is_known(&v->s->sites[i], v->tier) &&
            v->fixed[i] > v->s->sites[i].capacity[v->tier])
            return false;
    return try_level(v, 1, checked);
}

/* Returns the demand of a shed tier. ret_checked marks the sites of the pools that its users come
 * to. Turning them away helps no other pool, and least of all their backup. */
static double shed_tier_demand(const struct solver *v, unsigned shed_tier, bool *ret_checked)
{
    const struct policy_service *s = v->s;
    double demand = 0;
    memset(ret_checked, 0, s->sites_count * sizeof(*ret_checked));
    for (const struct policy_cohort *c = s->cohorts; c < s->cohorts + s->cohorts_count; c++) {
        struct path path;
        if (c->shed_tier != shed_tier)
            continue;
        demand += cohort_demand(s, c, NULL);
        find_path(s, c, v->lost, &path);
        ret_checked[path.count > 0 ? path.site[0] : c->site[0]] = true;
    }
    for (size_t i = 1; i < s->sites_count; i++)
        ret_checked[i] |= ret_checked[i - 1] && s->sites[i - 1].pool == s->sites[i].pool;
    for (size_t i = s->sites_count; i-- > 1;)
        ret_checked[i - 1] |= ret_checked[i] && s->sites[i - 1].pool == s->sites[i].pool;
    return demand;
}

/* Turns away as few users as make the rest fit, the least important first. Returns their demand. */
static double shed_load(struct solver *v, struct policy_rebalance *rebalance)
{
    bool checked[POLICY_SITES_MAX] = {false};
    double sum = 0;
    for (unsigned t = 0; t < GTM_SHED_TIERS_MAX; t++) {
        unsigned few = 0, enough = POLICY_AWAY_MAX;
        double demand = shed_tier_demand(v, t + 1, checked);
        if (demand <= 0 || fits_with(v, rebalance, checked))
            continue;
        rebalance->away[t] = POLICY_AWAY_MAX;
        bool fits = fits_with(v, rebalance, checked);
        while (fits && enough - few > 1) {
            rebalance->away[t] = (uint16_t)((few + enough) / 2);
            *(fits_with(v, rebalance, checked) ? &enough : &few) = rebalance->away[t];
        }
        rebalance->away[t] = (uint16_t)enough;
        sum += demand * enough / FULL_SHARE;
    }
    if (sum > 0)
        solve_overflow(v, rebalance);
    return sum;
}

/* --- the whole --- */

/* Returns the first site that is lost with an unknown demand, or gains users while its own figures
 * are unknown; or -1. */
static int first_unknown(const struct solver *v, const double *load)
{
    for (size_t i = 0; i < v->s->sites_count; i++) {
        const struct policy_site *site = &v->s->sites[i];
        bool gains = load[i] > fmax(site->demand, 0) * (1 + 1e-9);
        if (site->serves &&
            (site->region == v->lost ? site->demand < 0 : gains && !is_known(site, v->tier)))
            return (int)i;
    }
    return -1;
}

static void evaluate_fit(const struct solver *v, struct policy_loss *ret)
{
    ret->over_margin = ret->missing;
    for (size_t i = 0; i < v->s->sites_count; i++) {
        const struct policy_site *site = &v->s->sites[i];
        double capacity = site->capacity[v->tier], load = ret->load[i];
        if (!is_available(site, v->lost) || !is_known(site, v->tier))
            continue;
        double level = capacity > 0 ? load / capacity : load > 0 ? POLICY_UTILISATION_MAX : 0;
        if (ret->fullest < 0 || level > ret->utilisation) {
            ret->fullest = (int)i;
            ret->utilisation = fmin(level, POLICY_UTILISATION_MAX);
        }
        if (load > capacity * (1 + ROUNDING))
            ret->missing += load - capacity;
        if (load > capacity * (policy_site_limit(site) + ROUNDING))
            ret->over_margin += load - capacity * policy_site_limit(site);
    }
    ret->fit = ret->missing > 0 ? POLICY_SHORT : POLICY_FITS;
}

void policy_evaluate_loss(const struct policy_service *s, int lost, enum policy_tier tier,
                          struct policy_loss *ret)
{
    struct solver v;
    v.s = s;
    v.lost = lost;
    v.tier = tier;
    memset(v.overflow, 0, sizeof(v.overflow));
    memset(ret, 0, sizeof(*ret));
    ret->fullest = -1;
    solve_overflow(&v, &ret->rebalance);
    ret->missing = policy_route_demand(s, lost, &ret->rebalance, -1, ret->load);
    int unknown = ret->unknown = first_unknown(&v, ret->load);
    if (unknown >= 0) {
        memset(ret, 0, sizeof(*ret));
        ret->fit = POLICY_FIT_UNKNOWN;
        ret->unknown = unknown;
        ret->fullest = -1;
        return;
    }
    evaluate_fit(&v, ret);
    if (ret->fit == POLICY_SHORT && ret->fullest >= 0)
        ret->turned_away = shed_load(&v, &ret->rebalance);
}

bool policy_service_is_whole(const struct policy_service *s)
{
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++)
        if (site->full_weight > 0 && !site->passive && (!site->serves || site->min_overflow > 0))
            return false;
    return true;
}

int policy_first_suspect(const struct policy_service *s)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].suspicion != POLICY_PLAUSIBLE)
            return (int)i;
    return -1;
}

struct policy_service *policy_service_copy(const struct policy_service *s)
{
    size_t sites = s->sites_count * sizeof(*s->sites),
           cohorts = s->cohorts_count * sizeof(*s->cohorts);
    struct policy_service *copy = gtm_malloc(sizeof(*copy) + sites + cohorts);
    if (!copy)
        return NULL;
    *copy = *s;
    copy->sites = (struct policy_site *)(copy + 1);
    copy->cohorts = (struct policy_cohort *)(copy->sites + s->sites_count);
    if (sites > 0)
        memcpy(copy->sites, s->sites, sites);
    if (cohorts > 0)
        memcpy(copy->cohorts, s->cohorts, cohorts);
    return copy;
}
