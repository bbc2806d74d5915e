/* SPDX-License-Identifier: Apache-2.0
 *
 * From load reports and signals to the figures of a site, and whether those are plausible. See
 * demand_int.h. Pure.
 */
#include "policies/capacity/demand_int.h"

#include <math.h>

#define SETTLE_MS        60000u /* at least: a rate is usually the mean of the last minute */
#define SETTLED          1.1 /* counts of replicas that differ by less are the same for learning */
#define PERCENT_FROM     3.0 /* a greater utilisation is taken to be a percentage */
#define REPLICA_LOAD_MAX 2.0 /* times its size: no replica serves more */
#define ONE_REPLICA      1.1 /* times its size: a greater load is that of several */
#define MANY_REPLICAS    10
#define SIZES_DIFFER     1.9 /* times, where the counts of replicas explain the difference */
#define SIZES_FAR        5.0 /* times, whatever the counts are */
#define EXPLAINS         1.5 /* times: two ratios that are closer are taken to be the same */

/* --- the figures of a site --- */

struct counts {
    double min, now, max;
};

/* The counts of replicas that a figure may have been measured with. */
static struct counts recent_counts(struct policy_input *in, double now, uint64_t period)
{
    if (period != in->period || now <= 0 || in->max_count[0] <= 0) {
        bool follows = period == in->period + 1 && now > 0 && in->max_count[0] > 0;
        in->min_count[1] = follows ? in->min_count[0] : now;
        in->max_count[1] = follows ? in->max_count[0] : now;
        in->min_count[0] = in->max_count[0] = now;
        in->period = period;
    }
    in->min_count[0] = fmin(in->min_count[0], now);
    in->max_count[0] = fmax(in->max_count[0], now);
    return (struct counts){fmin(in->min_count[0], in->min_count[1]), now,
                           fmax(in->max_count[0], in->max_count[1])};
}

/* A figure follows a change of the count late. Multiplied by the new count, it would make each
 * scale-up ask for the next. So the product stays as it was while any recent count explains it. */
static double scale_by_count(double figure, struct counts counts, double was)
{
    if (figure < 0 || counts.now <= 0)
        return -1;
    return was <= 0 ? figure * counts.now
                    : fmin(fmax(was, figure * counts.min), figure * counts.max);
}

static double pick_figure(const struct policy_site_state *m, enum gtm_figure figure,
                          double reported)
{
    return m->source.named[figure]   ? m->source.value[figure]
           : m->report.reporting > 0 ? reported
                                     : -1;
}

void policy__merge_input(const struct policy_site *site, struct policy_site_state *m,
                         uint64_t now_ms)
{
    const struct policy_source *source = &m->source;
    struct policy_input *in = &m->input;
    bool replicas = policy__has_replicas(m), signalled = source->named[GTM_FIGURE_UTILISATION];
    double units = !site->serves ? 0 : replicas ? m->supply.replicas[POLICY_HOT] : site->serving;
    struct counts counts =
        recent_counts(in, replicas ? units : 0,
                      now_ms / (source->late_ms > SETTLE_MS ? source->late_ms : SETTLE_MS));
    double requests = pick_figure(m, GTM_FIGURE_REQUESTS_PER_S, m->report.requests_per_s);
    double used = pick_figure(m, GTM_FIGURE_UTILISATION, m->report.utilisation);
    double capacity = pick_figure(m, GTM_FIGURE_CAPACITY, -1);
    /* A percentage falls below PERCENT_FROM at night, and must not look like an overload then. */
    in->percent = !source->verified && used > (in->percent ? 1 : PERCENT_FROM);
    used = signalled && in->percent ? -1 : used;
    in->busy = signalled ? scale_by_count(used, counts, in->busy) : -1;
    in->too_high = false;
    if (source->per_replica) {
        /* Reports are summed over the endpoints, each of which reported for one replica. */
        requests /= source->named[GTM_FIGURE_REQUESTS_PER_S] ? 1 : fmax(site->serving, 1);
        in->size = replicas ? capacity : -1;
        double size = in->size > 0 ? in->size : replicas ? m->supply.per_replica : -1;
        in->too_high = !source->verified && size > 0 && requests > size * REPLICA_LOAD_MAX;
        in->seen_one |= size > 0 && requests > 0 && requests <= size;
        if (in->too_high) /* a surge must still raise the fleet; a total must not */
            requests = in->seen_one ? size * REPLICA_LOAD_MAX : -1;
        in->requests_per_unit = counts.now > 0 ? requests : -1;
        requests = scale_by_count(in->requests_per_unit, counts, in->total.requests_per_s);
    } else {
        bool lags = signalled && counts.max > counts.min * SETTLED;
        in->requests_per_unit = units > 0 && !lags ? requests / units : -1;
        if (counts.now > 0)
            in->size = scale_by_count(
                capacity, (struct counts){1 / counts.max, 1 / counts.now, 1 / counts.min},
                in->size);
        else if (units > 0 || capacity < 0)
            in->size = capacity < 0 ? -1 : capacity / units;
    }
    in->total = (struct policy_report){.reporting = requests >= 0 || used >= 0 ? 1 : 0,
                                       .requests_per_s = (float)fmin(requests, 1e15),
                                       .utilisation = (float)used};
}

/* --- plausibility --- */

static enum policy_suspicion check_site(const struct policy_figures *f, struct policy_site_state *m)
{
    double requests = m->input.total.requests_per_s, size = f->fleet ? m->supply.per_replica : -1;
    bool idle = f->utilisation >= 0 && f->utilisation < POLICY_LEARN_FROM;
    m->input.seen_total |=
        size > 0 && !m->source.per_replica && f->load >= 0 && requests > size * ONE_REPLICA;
    if (m->source.fault != POLICY_PLAUSIBLE || m->source.verified)
        return m->source.fault;
    if (m->input.percent)
        return POLICY_SUSPECT_PERCENT;
    if (m->input.too_high || (requests >= 0 && f->load < 0))
        return POLICY_SUSPECT_TOO_HIGH;
    if (size > 0 && requests > 0 && f->units >= MANY_REPLICAS && !idle && !m->source.per_replica)
        return POLICY_SUSPECT_ONE_REPLICA; /* unless the pool has shown a total */
    return POLICY_PLAUSIBLE;
}

/* What a replica was measured to carry, against its type where it has one. 0: nothing to compare.
 */
static double relative_size(const struct policy_site *site, const struct policy_figures *f,
                            const struct policy_site_state *m)
{
    if (!site->serves || !f->fleet || f->learned <= 0 || f->units <= 0 || f->load < 0 ||
        m->source.per_replica)
        return 0;
    double type = m->learns_per_vcpu ? m->supply.vcpu : m->supply.per_replica;
    return type > 0 ? f->learned / type : f->learned;
}

/* Where one replica answers for all, a region with ten times the replicas seems to have replicas of
 * a tenth the size. */
static bool is_too_small(const struct policy_figures *f, const struct policy_figures *largest,
                         double times)
{
    return (times >= SIZES_DIFFER && f->units / largest->units * EXPLAINS >= times) ||
           (times >= SIZES_FAR && fmin(f->seen_up_to, largest->seen_up_to) >= POLICY_SURE_FROM);
}

static void check_pool(struct policy_site *sites, const struct policy_figures *f,
                       struct policy_site_state *m, size_t count)
{
    size_t largest = 0;
    double most = 0;
    bool seen_total = false;
    for (size_t i = 0; i < count; i++) {
        double size = relative_size(&sites[i], &f[i], &m[i]);
        sites[i].suspicion = sites[i].serves ? check_site(&f[i], &m[i]) : POLICY_PLAUSIBLE;
        /* A fleet plans to its limit, so there the smallest difference would be an alarm. */
        sites[i].overstated =
            f[i].fleet || f[i].load < 0 || m[i].source.verified
                ? 0
                : policy_overstated(f[i].per_unit, f[i].learned * f[i].seen_up_to, f[i].seen_up_to);
        seen_total |= m[i].input.seen_total;
        largest = size > most ? i : largest;
        most = fmax(most, size);
    }
    for (size_t i = 0; i < count; i++) {
        double size = relative_size(&sites[i], &f[i], &m[i]);
        bool comparable = size > 0 &&
                          (m[i].supply.per_replica > 0) == (m[largest].supply.per_replica > 0) &&
                          m[i].learns_per_vcpu == m[largest].learns_per_vcpu;
        if ((seen_total || sites[i].passive) && sites[i].suspicion == POLICY_SUSPECT_ONE_REPLICA)
            sites[i].suspicion = POLICY_PLAUSIBLE;
        /* An idle standby seems small, too: what it uses is not for requests. */
        if (sites[i].suspicion == POLICY_PLAUSIBLE && !m[i].source.verified && !sites[i].passive &&
            comparable && is_too_small(&f[i], &f[largest], most / size))
            sites[i].suspicion = POLICY_SUSPECT_SIZE;
    }
}

void policy__check_plausible(struct policy_service *s, const struct policy_figures *figures,
                             struct policy_site_state *state)
{
    for (size_t first = 0, end; first < s->sites_count; first = end) {
        end = policy_first_site_from(s, s->sites[first].pool + 1, 0);
        check_pool(s->sites + first, figures + first, state + first, end - first);
    }
}
