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

#define ALL      ((double)GTM_SHARE_FULL)
#define ROUNDS   60
#define SETTLED  1e-4  /* change of an overflow from one round to the next */
#define OWN_MOST 0.9   /* a site keeps its own demand up to this utilisation */
#define SLACK    0.2   /* of the headroom that a level leaves, or lacks */
#define CLOSE    0.001 /* of a level */
#define ROUNDING 0.002 /* of a capacity: overflows are whole thousandths */

const char *const policy_room_words[POLICY_ROOMS] = {"hot", "warm", "burst"};
const char *const policy_fit_words[3] = {"fits", "short", "unknown"};

/* --- paths --- */

/* The sites that a cohort is spread over. Without any, it strays: it is spread by weights. */
struct way {
    double demand;
    uint16_t count, site[POLICY_PATH_MAX];
};

static bool is_there(const struct policy_site *site, int lost)
{
    return site->serves && site->region != lost;
}

/* Returns the share of the cohort that is spread by weights instead. */
static double way_of(const struct policy_service *s, const struct policy_crowd *crowd, int lost,
                     struct way *ret)
{
    ret->count = 0;
    for (unsigned i = 0; i < crowd->count && ret->count < POLICY_PATH_MAX; i++) {
        const struct policy_site *site = &s->sites[crowd->site[i]];
        if (!is_there(site, lost))
            continue;
        if (ret->count > 0 && (!crowd->sheds || site->pool != s->sites[ret->site[0]].pool))
            break;
        ret->site[ret->count++] = crowd->site[i];
    }
    return ret->count == 0 ? 1 : crowd->sheds ? 0 : s->sites[ret->site[0]].least_shed / ALL;
}

static double demand_of(const struct policy_service *s, const struct policy_crowd *crowd,
                        const struct policy_split *split)
{
    double kept = split && crowd->tier ? 1 - split->away[crowd->tier - 1] / ALL : 1;
    return fmax(s->sites[crowd->site[0]].demand, 0) * crowd->share * kept;
}

/* Sets each site's share of the users who stray. Returns false if no site is available. */
static bool stray_parts(const struct policy_service *s, int lost, double *ret)
{
    for (int standby = 0; standby < 2; standby++) {
        double sum = 0;
        for (size_t i = 0; i < s->sites_count; i++) {
            const struct policy_site *site = &s->sites[i];
            double weight = standby ? 1 : site->weight * (1 - site->least_shed / ALL);
            sum += ret[i] = is_there(site, lost) ? weight : 0;
        }
        for (size_t i = 0; sum > 0 && i < s->sites_count; i++)
            ret[i] /= sum;
        if (sum > 0)
            return true;
    }
    return false;
}

/* Returns the share of the users who come to a path's k-th site that goes on to the next. */
static double goes_on(const struct policy_service *s, const struct policy_split *split,
                      const struct way *way, unsigned k)
{
    unsigned least = s->sites[way->site[k]].least_shed;
    unsigned shed = split ? split->shed[way->site[k]] : 0;
    return k + 1u < way->count ? (shed > least ? shed : least) / ALL : 0;
}

double policy_flow(const struct policy_service *s, int lost, const struct policy_split *split,
                   int from, double *ret_load)
{
    double parts[POLICY_SITES_MAX], stray = 0;
    memset(ret_load, 0, s->sites_count * sizeof(*ret_load));
    for (size_t c = 0; c < s->crowds_count; c++) {
        struct way way;
        if (from >= 0 && s->crowds[c].site[0] != from)
            continue;
        double left = demand_of(s, &s->crowds[c], split);
        double strays = left * way_of(s, &s->crowds[c], lost, &way);
        stray += strays;
        left -= strays;
        for (unsigned k = 0; k < way.count; k++) {
            double on = left * goes_on(s, split, &way, k);
            ret_load[way.site[k]] += left - on;
            left = on;
        }
    }
    if (stray <= 0 || !stray_parts(s, lost, parts))
        return stray;
    for (size_t i = 0; i < s->sites_count; i++)
        ret_load[i] += stray * parts[i];
    return 0;
}

void policy_flow_back(const struct policy_service *s, const struct policy_split *split,
                      const double *value, double *ret_mean)
{
    double parts[POLICY_SITES_MAX], seen[POLICY_SITES_MAX], of_strays = 0;
    bool any = stray_parts(s, POLICY_NO_LOSS, parts);
    for (size_t i = 0; i < s->sites_count; i++) {
        of_strays += any ? parts[i] * value[i] : 0;
        ret_mean[i] = seen[i] = 0;
    }
    for (size_t c = 0; c < s->crowds_count; c++) {
        const struct policy_crowd *crowd = &s->crowds[c];
        struct way way;
        double left = demand_of(s, crowd, split);
        double strays = left * way_of(s, crowd, POLICY_NO_LOSS, &way);
        seen[crowd->site[0]] += any ? left : 0;
        ret_mean[crowd->site[0]] += strays * of_strays;
        left -= strays;
        for (unsigned k = 0; k < way.count; k++) {
            double on = left * goes_on(s, split, &way, k);
            ret_mean[crowd->site[0]] += (left - on) * value[way.site[k]];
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
    enum policy_room room;
    size_t ways_count;
    struct way ways[POLICY_CROWDS_MAX]; /* of the users who can be moved */
    double fixed[POLICY_SITES_MAX];     /* those who cannot */
    double first[POLICY_SITES_MAX];     /* those who can, by their first site */
    double shed[POLICY_SITES_MAX];      /* 0..1: holds the lowest level so far */
    double ordered[POLICY_SITES_MAX];   /* loads under traffic shifts alone; only if `shifts` */
    bool shifts, any_out;
};

static bool is_known(const struct policy_site *site, enum policy_room room)
{
    return site->demand >= 0 && site->capacity[room] >= 0;
}

static void note_orders(struct solver *v, const struct policy_split *split)
{
    const struct policy_service *s = v->s;
    v->shifts = v->any_out = false;
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++) {
        v->shifts |= is_there(site, v->lost) && site->least_shed > 0;
        v->any_out |= !is_there(site, v->lost) && site->pull > 0 && !site->passive;
    }
    if (!v->shifts)
        return;
    struct policy_split bare = {.shed = {0}};
    memcpy(bare.away, split->away, sizeof(bare.away));
    policy_flow(s, v->lost, &bare, -1, v->ordered);
}

static void begin(struct solver *v, const struct policy_split *split)
{
    const struct policy_service *s = v->s;
    double parts[POLICY_SITES_MAX], stray = 0;
    v->ways_count = 0;
    note_orders(v, split);
    for (size_t i = 0; i < s->sites_count; i++) {
        v->fixed[i] = v->first[i] = 0;
        v->shed[i] = s->sites[i].least_shed / ALL;
    }
    for (size_t c = 0; c < s->crowds_count; c++) {
        struct way *way = &v->ways[v->ways_count];
        double demand = demand_of(s, &s->crowds[c], split);
        double strays = demand * way_of(s, &s->crowds[c], v->lost, way);
        stray += strays;
        way->demand = demand - strays;
        if (way->count == 1)
            v->fixed[way->site[0]] += way->demand;
        if (way->count > 1)
            v->first[way->site[0]] += way->demand;
        v->ways_count += way->count > 1 && way->demand > 0;
    }
    bool any = stray > 0 && stray_parts(s, v->lost, parts);
    for (size_t i = 0; any && i < s->sites_count; i++)
        v->fixed[i] += stray * parts[i];
}

/* A site whose own users fill it beyond overflow_at keeps them, since no loss caused that. A site
 * with unknown figures takes all users; policy_evaluate_loss reports it if any have come. */
static double limit_of(const struct solver *v, size_t i, double level)
{
    const struct policy_site *site = &v->s->sites[i];
    double capacity = site->capacity[v->room];
    if (!is_known(site, v->room))
        return INFINITY;
    double own = fmin(site->demand, fmin(OWN_MOST, 1 - site->margin) * capacity);
    return fmax(fmax(fmax(level, site->mark) * capacity, own), v->fixed[i]);
}

/* What a traffic shift empties is not refilled. If a region is out, the site may take the share of
 * its capacity that the shift leaves. */
static double limit_by_order(const struct solver *v, size_t i, double level)
{
    const struct policy_site *site = &v->s->sites[i];
    if (!v->shifts || site->least_shed == 0 || site->demand < 0)
        return INFINITY;
    double left = v->any_out ? site->capacity[v->room] * (1 - site->least_shed / ALL) : 0;
    return fmax(v->ordered[i] * (1 + 1e-9), fmax(level, site->mark) * left);
}

static void come(const struct solver *v, const double *shed, double *ret_passing,
                 double *ret_ending)
{
    memcpy(ret_passing, v->first, v->s->sites_count * sizeof(*ret_passing));
    memcpy(ret_ending, v->fixed, v->s->sites_count * sizeof(*ret_ending));
    for (const struct way *way = v->ways; way < v->ways + v->ways_count; way++) {
        if (shed[way->site[0]] <= 0)
            continue;
        double left = way->demand * shed[way->site[0]];
        unsigned k = 1;
        for (; k + 1u < way->count && left > 0; k++) {
            ret_passing[way->site[k]] += left;
            left *= shed[way->site[k]];
        }
        ret_ending[way->site[k]] += left;
    }
}

/* Returns whether the level can be held, starting from the overflows of a higher level, and then
 * keeps the new overflows. `checked` says by site which must hold it; NULL = all. */
static bool holds(struct solver *v, double level, const bool *counts)
{
    size_t count = v->s->sites_count;
    double shed[POLICY_SITES_MAX], limit[POLICY_SITES_MAX];
    double passing[POLICY_SITES_MAX], ending[POLICY_SITES_MAX], moved = 1;
    memcpy(shed, v->shed, count * sizeof(*shed));
    for (size_t i = 0; i < count; i++)
        limit[i] = counts && !counts[i] ? INFINITY
                                        : fmin(limit_of(v, i, level), limit_by_order(v, i, level));
    for (int round = 0; round < ROUNDS && moved > SETTLED; round++) {
        come(v, shed, passing, ending);
        moved = 0;
        for (size_t i = 0; i < count; i++) {
            if (ending[i] > limit[i] * (1 + 1e-9))
                return false;
            if (passing[i] <= 0 || passing[i] * (1 - shed[i]) + ending[i] <= limit[i])
                continue;
            double needed = fmin(1 - (limit[i] - ending[i]) / passing[i], 1);
            moved = fmax(moved, needed - shed[i]);
            shed[i] = needed;
        }
    }
    if (moved > SETTLED) /* users are still handed round */
        return false;
    memcpy(v->shed, shed, count * sizeof(*shed));
    return true;
}

/* Returns the highest utilisation under the overflows so far. */
static double level_now(const struct solver *v)
{
    double passing[POLICY_SITES_MAX], ending[POLICY_SITES_MAX], level = 0;
    come(v, v->shed, passing, ending);
    for (size_t i = 0; i < v->s->sites_count; i++) {
        const struct policy_site *site = &v->s->sites[i];
        if (is_known(site, v->room) && site->capacity[v->room] > 0)
            level =
                fmax(level, (passing[i] * (1 - v->shed[i]) + ending[i]) / site->capacity[v->room]);
    }
    return level;
}

/* Returns the utilisation of all available sites together. No lower level can be held. */
static double level_even(const struct solver *v)
{
    double demand = 0, capacity = 0;
    for (size_t i = 0; i < v->s->sites_count; i++) {
        const struct policy_site *site = &v->s->sites[i];
        if (!is_there(site, v->lost))
            continue;
        if (!is_known(site, v->room))
            return 0;
        demand += v->first[i] + v->fixed[i];
        capacity += site->least_shed < GTM_SHARE_FULL ? site->capacity[v->room] : 0;
    }
    return capacity > 0 ? demand / capacity : 0;
}

/* The last percent would take most of the time, and move users all over the world for nothing. */
static double slack_at(const struct solver *v, double level)
{
    return fmax(CLOSE * fmax(level, 1),
                v->s->sites_count > POLICY_SITES_FEW
                    ? SLACK * fmin(fabs(1 - level), fabs(1 - v->s->sites->margin - level))
                    : 0);
}

static void solve(struct solver *v, struct policy_split *split)
{
    begin(v, split);
    double high = level_now(v), mark = 1, low = level_even(v);
    for (size_t i = 0; i < v->s->sites_count; i++)
        mark = fmin(mark, v->s->sites[i].mark);
    double first = fmax(mark, low + slack_at(v, low) / 2);
    bool easy = holds(v, first, NULL);
    low = first;
    while (!easy && high - low > slack_at(v, high)) {
        double middle = (low + high) / 2;
        *(holds(v, middle, NULL) ? &high : &low) = middle;
    }
    for (size_t i = 0; i < v->s->sites_count; i++)
        split->shed[i] = (uint16_t)lround(v->shed[i] * ALL);
}

static bool fits_with(struct solver *v, const struct policy_split *split, const bool *counts)
{
    begin(v, split);
    for (size_t i = 0; i < v->s->sites_count; i++)
        if (counts[i] && is_known(&v->s->sites[i], v->room) &&
            v->fixed[i] > v->s->sites[i].capacity[v->room])
            return false;
    return holds(v, 1, counts);
}

/* Returns the demand of a shed tier. ret_checked marks the sites of the pools that its users come
 * to. Turning them away helps no other pool, and least of all their backup. */
static double users_of(const struct solver *v, unsigned tier, bool *ret_counts)
{
    const struct policy_service *s = v->s;
    double demand = 0;
    memset(ret_counts, 0, s->sites_count * sizeof(*ret_counts));
    for (const struct policy_crowd *c = s->crowds; c < s->crowds + s->crowds_count; c++) {
        struct way way;
        if (c->tier != tier)
            continue;
        demand += demand_of(s, c, NULL);
        way_of(s, c, v->lost, &way);
        ret_counts[way.count > 0 ? way.site[0] : c->site[0]] = true;
    }
    for (size_t i = 1; i < s->sites_count; i++)
        ret_counts[i] |= ret_counts[i - 1] && s->sites[i - 1].pool == s->sites[i].pool;
    for (size_t i = s->sites_count; i-- > 1;)
        ret_counts[i - 1] |= ret_counts[i] && s->sites[i - 1].pool == s->sites[i].pool;
    return demand;
}

/* Turns away as few users as make the rest fit, the least important first. Returns their demand. */
static double turn_away(struct solver *v, struct policy_split *split)
{
    bool counts[POLICY_SITES_MAX] = {false};
    double sum = 0;
    for (unsigned t = 0; t < GTM_SHED_TIERS_MAX; t++) {
        unsigned few = 0, enough = POLICY_AWAY_MOST;
        double demand = users_of(v, t + 1, counts);
        if (demand <= 0 || fits_with(v, split, counts))
            continue;
        split->away[t] = POLICY_AWAY_MOST;
        bool fits = fits_with(v, split, counts);
        while (fits && enough - few > 1) {
            split->away[t] = (uint16_t)((few + enough) / 2);
            *(fits_with(v, split, counts) ? &enough : &few) = split->away[t];
        }
        split->away[t] = (uint16_t)enough;
        sum += demand * enough / ALL;
    }
    if (sum > 0)
        solve(v, split);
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
            (site->region == v->lost ? site->demand < 0 : gains && !is_known(site, v->room)))
            return (int)i;
    }
    return -1;
}

static void judge(const struct solver *v, struct policy_loss *ret)
{
    ret->over_margin = ret->missing;
    for (size_t i = 0; i < v->s->sites_count; i++) {
        const struct policy_site *site = &v->s->sites[i];
        double capacity = site->capacity[v->room], load = ret->load[i];
        if (!is_there(site, v->lost) || !is_known(site, v->room))
            continue;
        double level = capacity > 0 ? load / capacity : load > 0 ? POLICY_LEVEL_MAX : 0;
        if (ret->fullest < 0 || level > ret->level) {
            ret->fullest = (int)i;
            ret->level = fmin(level, POLICY_LEVEL_MAX);
        }
        if (load > capacity * (1 + ROUNDING))
            ret->missing += load - capacity;
        if (load > capacity * (policy_site_limit(site) + ROUNDING))
            ret->over_margin += load - capacity * policy_site_limit(site);
    }
    ret->fit = ret->missing > 0 ? POLICY_SHORT : POLICY_FITS;
}

void policy_survive(const struct policy_service *s, int lost, enum policy_room room,
                    struct policy_loss *ret)
{
    struct solver v;
    v.s = s;
    v.lost = lost;
    v.room = room;
    memset(v.shed, 0, sizeof(v.shed));
    memset(ret, 0, sizeof(*ret));
    ret->fullest = -1;
    solve(&v, &ret->split);
    ret->missing = policy_flow(s, lost, &ret->split, -1, ret->load);
    int unknown = ret->unknown = first_unknown(&v, ret->load);
    if (unknown >= 0) {
        memset(ret, 0, sizeof(*ret));
        ret->fit = POLICY_FIT_UNKNOWN;
        ret->unknown = unknown;
        ret->fullest = -1;
        return;
    }
    judge(&v, ret);
    if (ret->fit == POLICY_SHORT && ret->fullest >= 0)
        ret->turned_away = turn_away(&v, &ret->split);
}

bool policy_service_whole(const struct policy_service *s)
{
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++)
        if (site->pull > 0 && !site->passive && (!site->serves || site->least_shed > 0))
            return false;
    return true;
}

int policy_service_suspect(const struct policy_service *s)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].suspicion != POLICY_PLAUSIBLE)
            return (int)i;
    return -1;
}

struct policy_service *policy_service_copy(const struct policy_service *s)
{
    size_t sites = s->sites_count * sizeof(*s->sites),
           crowds = s->crowds_count * sizeof(*s->crowds);
    struct policy_service *copy = gtm_malloc(sizeof(*copy) + sites + crowds);
    if (!copy)
        return NULL;
    *copy = *s;
    copy->sites = (struct policy_site *)(copy + 1);
    copy->crowds = (struct policy_crowd *)(copy->sites + s->sites_count);
    if (sites > 0)
        memcpy(copy->sites, s->sites, sites);
    if (crowds > 0)
        memcpy(copy->crowds, s->crowds, crowds);
    return copy;
}
