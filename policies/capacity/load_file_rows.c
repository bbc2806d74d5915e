/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns figures into rows, and checks each series for repeated times and gaps. A series is the rows
 * of one pool and region. See load_file_int.h.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/load_file_int.h"
#include "policies/capacity/load_survey.h"
#include "policies/schedule.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define GAP_WARNS    0.01 /* of the file's moments */
#define GAP_UNKNOWN  0.25
#define STEP_CLASSES 22 /* powers of two up to POLICY_LOAD_ROWS_MAX */
#define TIME_TEXT    64

/* Moments at which other regions of the service have a load, and this one has none. */
struct gap {
    size_t moments;
    const struct policy_load_row *after, *before; /* NULL: the file's beginning, its end */
};

struct load_series {
    const struct load_label *label[LOAD_FIGURES];
    bool counts, partial; /* its requests are yet to be divided by step_ms; see load_file.h */
    const struct policy_load_row *first, *last;
    size_t times, first_moment, last_moment;
    int64_t step_ms; /* the shortest */
    double peak;
    struct {
        uint32_t count, moments;
    } steps[STEP_CLASSES];    /* between its rows, by the logarithm of their length */
    struct gap hole;          /* the longest between two of its rows */
    size_t repeats, disputed; /* rows; times whose rows are no copies of each other */
    int64_t repeat_ms, disputed_ms;
    unsigned repeat_line;
};

static size_t series_count(const struct load_parse *p)
{
    return p->all ? p->intent->pools_count + p->all->sites_count + 1 : 1;
}

static struct load_series *row_series(const struct load_parse *p, const struct policy_load_row *row)
{
    if (!p->intent || !p->all || row->region < 0)
        return &p->series[p->all ? row->pool : 0];
    const struct policy_site *site =
        p->all->services[p->all->of_pool[row->pool]].sites +
        policy_find_site(p->all, (size_t)row->pool, (size_t)row->region);
    return &p->series[p->intent->pools_count + (size_t)(site - p->all->sites)];
}

static const char *region_name(const struct load_parse *p, const struct policy_load_row *row)
{
    return p->intent && row->region >= 0 ? p->intent->regions[row->region].name
                                         : "all regions together";
}

static double *row_figure(struct policy_load_row *row, enum load_figure figure)
{
    return figure == LOAD_REQUESTS      ? &row->requests_per_s
           : figure == LOAD_UTILISATION ? &row->utilisation
                                        : &row->capacity;
}

static const char *time_text(int64_t at_ms, char out[TIME_TEXT])
{
    struct policy_local t = policy_local_time(&(struct policy_zone){0}, at_ms);
    snprintf(out, TIME_TEXT, "%04d-%02d-%02d %02d:%02d", t.year, t.month, t.day, t.hour, t.minute);
    return out;
}

static int by_place(const struct policy_load_row *x, const struct policy_load_row *y)
{
    if (x->at_ms != y->at_ms)
        return x->at_ms < y->at_ms ? -1 : 1;
    return x->pool != y->pool ? x->pool - y->pool : x->region - y->region;
}

/* ---- adding a figure ---- */

bool load__begin(struct load_parse *p)
{
    for (size_t r = 0; r <= GTM_REGIONS_MAX; r++)
        p->only_pool[r] = -1;
    for (size_t i = 0; p->all && i < p->all->sites_count; i++) {
        const struct policy_site *site = &p->all->sites[i];
        int32_t *both[] = {&p->only_pool[0], &p->only_pool[site->region + 1]};
        int32_t pool = (int32_t)site->pool;
        for (size_t k = 0; k < 2 && site->full_weight > 0; k++) /* a backup is not meant */
            *both[k] = *both[k] == -1 || *both[k] == pool ? pool : LOAD_SEVERAL;
    }
    p->series = gtm_calloc(series_count(p), sizeof(*p->series));
    return p->series != NULL;
}

static bool find_place(struct load_parse *p, const struct load_label *label,
                       struct policy_load_row *row)
{
    row->region = row->region >= 0 ? row->region : label->region;
    if (row->region == LOAD_SEVERAL)
        return load__error(p, "\"%s\" fits several regions: name it after one", label->text);
    row->pool = row->pool >= 0 ? row->pool : label->pool >= 0 ? label->pool : p->pool;
    row->pool = row->pool >= 0 ? row->pool : p->only_pool[row->region + 1];
    if (row->pool == LOAD_SEVERAL)
        return load__error(
            p, "of which pool is this? There are several: add a column pool, or say --pool");
    if (row->pool < 0)
        return load__error(p, "no name leads to an endpoint%s",
                           row->region >= 0 ? " in this region" : "");
    const char *name = p->intent->pools[row->pool].name;
    if (p->all->of_pool[row->pool] < 0)
        return load__error(p, "no name leads to pool %s", name);
    if (row->region >= 0 && policy_find_site(p->all, (size_t)row->pool, (size_t)row->region) < 0)
        return load__error(p, "pool %s has no endpoint in %s", name, region_name(p, row));
    return true;
}

static bool convert_unit(struct load_parse *p, const struct load_label *label,
                         enum load_figure figure, const struct gtm_csv_unit *unit, double *value)
{
    bool share = figure == LOAD_UTILISATION;
    if (unit->per_size || (share && unit->per_s > 0) ||
        (unit->measure && unit->measure != (share ? GTM_CSV_PERCENT : GTM_CSV_REQUESTS)))
        return load__error(p, "the unit of %g does not fit \"%s\": write it like %s", *value,
                           label->text, share ? "0.62 or 62 %" : "1500 or 1.5K req/s");
    *value *= unit->scale > 0 ? unit->scale : 1;
    *value /= unit->measure == GTM_CSV_PERCENT ? 100 : unit->per_s > 0 ? unit->per_s : 1;
    if (*value < 0 || *value > POLICY_LOAD_MAX)
        return load__error(p, "%g is not from 0 to %g", *value, POLICY_LOAD_MAX);
    if (share && *value > POLICY_LOAD_UTILISATION_MAX)
        return load__error(p,
                           "%g is no utilisation: 1 or 100 %% is full. Add (%%) to the heading of "
                           "percentages; requests belong in a column requests_per_s",
                           *value);
    return true;
}

/* Two series of one region could be parts of a sum, or its mean and its peak. */
static bool check_consistent(struct load_parse *p, const struct load_label *label,
                             const struct policy_load_row *row, const struct load_label *other)
{
    if (other && other != label)
        return load__error(p, "\"%s\" and \"%s\" are two series of %s: %s", other->text,
                           label->text, region_name(p, row),
                           row->region >= 0 ? "export their sum, or only one of them"
                           : p->intent      ? "name each after its region, or export their sum"
                                            : "give --file cluster.yaml if they name regions, or "
                                              "export their sum");
    if (p->load->count > 0 && p->load->by_region != (row->region >= 0))
        return load__error(p,
                           "\"%s\" names %s region, unlike the series before it: name each "
                           "after its region",
                           label->text, row->region >= 0 ? "a" : "no");
    return true;
}

static void report_reading(struct load_parse *p, const struct load_label *label,
                           const struct policy_load_row *row, enum load_figure figure, double per_s)
{
    static const char *const names[] = {"requests a second", "utilisation", "capacity"};
    bool of_pool = p->intent && label->pool >= 0;
    char counted[48];
    snprintf(counted, sizeof(counted), "requests in %g s", per_s);
    load__report(p, GTM_SEV_NOTE, "\"%s\" is read as the %s of %s%s%s", label->text,
                 figure == LOAD_REQUESTS && per_s > 1 ? counted : names[figure],
                 label->region < 0 && row->region >= 0 ? "each region" : region_name(p, row),
                 of_pool ? ", pool " : "", of_pool ? p->intent->pools[row->pool].name : "");
}

static bool append_figure(struct load_parse *p, struct policy_load_row row, enum load_figure figure,
                          double value)
{
    struct policy_load *load = p->load;
    struct policy_load_row *last = load->count ? &load->rows[load->count - 1] : NULL;
    if (!last || last->line != row.line || by_place(last, &row) || *row_figure(last, figure) >= 0) {
        if (load->count == POLICY_LOAD_ROWS_MAX ||
            GTM_GROW(load->rows, p->cap, load->count + 1) != GTM_OK) {
            p->errors = GTM_DIAG_MAX;
            return load__error(p, "more than %d rows, or no memory for them", POLICY_LOAD_ROWS_MAX);
        }
        row.requests_per_s = row.utilisation = row.capacity = -1;
        load->by_region = row.region >= 0;
        last = &load->rows[load->count++];
        *last = row;
    }
    *row_figure(last, figure) = value;
    return true;
}

static void check_whole(struct load_parse *p, const struct load_label *label,
                        const struct policy_load_row *row, struct load_series *series)
{
    bool by_name = row->region >= 0 ? label->part_of_region : label->part_of_all;
    if (series->partial || (!by_name && !*p->part))
        return;
    series->partial = true;
    load__warn(p, "\"%s\" looks like %s, so the load of %s is unknown. %s",
               by_name ? label->text : p->part,
               row->region >= 0 ? "one server, one zone or some of the requests"
                                : "one region that the configuration lacks, or another part",
               region_name(p, row),
               row->region >= 0
                   ? "Export the sum of each region, and name it after the region alone"
                   : "Export a series for each region (in Grafana, join them by time), and name it "
                     "after the region. If this is all load, call it requests_per_s");
}

bool load__add_figure(struct load_parse *p, struct load_label *label, struct policy_load_row row,
                      double value, struct gtm_csv_unit unit)
{
    enum load_figure figure = label->figure;
    gtm_csv_unit_inherit(&unit, &label->unit);
    if (figure == LOAD_REQUESTS && unit.measure == GTM_CSV_PERCENT)
        figure = LOAD_UTILISATION;
    if (p->intent && !find_place(p, label, &row)) {
        label->left_out = label->region != -1; /* every row would have this error */
        return false;
    }
    struct load_series *series = row_series(p, &row);
    label->left_out = !check_consistent(p, label, &row, series->label[figure]);
    if (label->left_out || !convert_unit(p, label, figure, &unit, &value))
        return false;
    bool counts = figure == LOAD_REQUESTS && label->counts && unit.per_s <= 0;
    if (figure != LOAD_CAPACITY)
        check_whole(p, label, &row, series);
    if (!counts && !series->partial &&
        (!label->reported || (figure != label->figure && !series->label[figure])))
        report_reading(p, label, &row, figure, unit.per_s);
    label->reported = true;
    series->label[figure] = label;
    series->counts |= counts;
    return append_figure(p, row, figure, value);
}

/* ---- repeated times ---- */

static int by_place_and_line(const void *a, const void *b)
{
    const struct policy_load_row *x = a, *y = b;
    int order = by_place(x, y);
    return order ? order : (x->line > y->line) - (x->line < y->line);
}

/* The higher load and the lower capacity stay, so that a repeat cannot turn a No into a Yes. */
static void merge_repeat(struct load_parse *p, struct policy_load_row *kept,
                         struct policy_load_row *row)
{
    struct load_series *series = row_series(p, row);
    bool repeats = false, differs = kept->fingerprint != row->fingerprint;
    for (enum load_figure f = 0; f < LOAD_FIGURES; f++) {
        double *to = row_figure(kept, f), from = *row_figure(row, f);
        bool both = *to >= 0 && from >= 0;
        repeats |= both;
        differs |= both && *to != from;
        *to = both && f == LOAD_CAPACITY ? fmin(*to, from) : fmax(*to, from);
    }
    p->csv.line = row->line;
    if (repeats && !p->load->timed) {
        load__error(p, "line %u is of the same region: add them up, or take one away",
                    (unsigned)kept->line);
    } else if (repeats) {
        if (series->repeats++ == 0) {
            series->repeat_line = row->line;
            series->repeat_ms = row->at_ms;
        }
        series->disputed += differs && (!series->disputed || series->disputed_ms != row->at_ms);
        series->disputed_ms = differs ? row->at_ms : series->disputed_ms;
    }
}

/* A change of the clock repeats a few times. Rows for each pod or status code repeat most. */
static void check_repeats(struct load_parse *p, const struct load_series *series)
{
    char when[TIME_TEXT];
    p->csv.line = series->repeat_line;
    if (series->disputed * 2 > series->times)
        load__error(p,
                    "most times of %s have several rows, which could be parts of a sum: add them "
                    "up, or keep one row for each time",
                    region_name(p, series->first));
    else if (series->repeats > 0)
        load__warn(p,
                   "the series of %s repeats a time in %zu row%s, first %s. The highest load of "
                   "each time is used; if the rows are parts of a sum, add them up",
                   region_name(p, series->first), series->repeats, series->repeats == 1 ? "" : "s",
                   time_text(series->repeat_ms, when));
}

/* ---- what a series covers ---- */

/* A service's next moment begins when one of its series has a second row. Counting moments instead
 * of seconds ignores both the nights that all regions lack, and clocks that are seconds apart. */
static void track_row(struct load_series *series, const struct policy_load_row *row, size_t *moment)
{
    if (series->times++ == 0) {
        series->first = row;
        series->first_moment = *moment;
    } else {
        int64_t step_ms = row->at_ms - series->last->at_ms;
        *moment += series->last_moment == *moment;
        if (series->step_ms == 0 || step_ms < series->step_ms)
            series->step_ms = step_ms;
        size_t step = *moment - series->last_moment;
        int class = ilogb((double)step);
        series->steps[class].count++;
        series->steps[class].moments += (uint32_t)step;
        if (step - 1 > series->hole.moments)
            series->hole = (struct gap){step - 1, series->last, row};
    }
    series->peak = fmax(series->peak, fmax(row->requests_per_s, row->utilisation));
    series->last = row;
    series->last_moment = *moment;
}

/* A region that is sampled less often than the others lacks nothing, so gaps are measured against
 * its own median step. */
static double missing_moments(const struct load_series *series, size_t at_end)
{
    size_t usual = 0, seen = series->steps[0].count;
    while (series->times > 2 && seen * 2 < series->times - 1)
        seen += series->steps[++usual].count;
    double step = seen ? (double)series->steps[usual].moments / series->steps[usual].count : 1;
    double missing = (double)at_end >= 2 * step ? (double)at_end : 0;
    missing += (double)series->first_moment >= 2 * step ? (double)series->first_moment : 0;
    for (size_t c = usual + 2; c < STEP_CLASSES; c++)
        missing += series->steps[c].moments - step * series->steps[c].count;
    return missing;
}

static bool is_idle_standby(const struct load_parse *p, const struct load_series *series)
{
    const struct policy_load_row *row = series->first;
    double shares[POLICY_SITES_MAX];
    if (!p->all || series->peak > 0 || row->region < 0)
        return false;
    policy_normal_shares(p->all, (size_t)p->all->of_pool[row->pool], shares);
    return shares[policy_find_site(p->all, (size_t)row->pool, (size_t)row->region)] <= 0;
}

static void check_gaps(struct load_parse *p, struct load_series *series, size_t last_moment)
{
    char from[TIME_TEXT], to[TIME_TEXT];
    struct gap gap = {last_moment - series->last_moment, series->last, NULL};
    double share = missing_moments(series, gap.moments) / (double)(last_moment + 1);
    if (share < GAP_WARNS || is_idle_standby(p, series))
        return;
    if (series->first_moment > gap.moments)
        gap = (struct gap){series->first_moment, NULL, series->first};
    if (series->hole.moments > gap.moments)
        gap = series->hole;
    series->partial |= share > GAP_UNKNOWN;
    p->csv.line = gap.after ? gap.after->line : series->first->line;
    load__warn(
        p,
        "%s has no load from %s to %s, and lacks %.0f %% of the series in all, so %s. Export "
        "the same time for all regions",
        region_name(p, series->first),
        gap.after ? time_text(gap.after->at_ms, from) : "the beginning",
        gap.before ? time_text(gap.before->at_ms, to) : "the end", 100 * share,
        series->partial ? "its peak is unknown"
        : gap.after     ? "its last figure is used for that time"
                        : "its first figure is used for that time");
}

static void check_period(struct load_parse *p, const struct load_series *series)
{
    const struct load_label *label = series->label[LOAD_REQUESTS];
    p->csv.line = series->first->line;
    if (series->step_ms < 1000)
        load__error(p,
                    "\"%s\" counts the requests of a period, and its times do not show how long "
                    "that is: export more points, or add a unit such as (per 5 min) to its name",
                    label->text);
    else
        report_reading(p, label, series->first, LOAD_REQUESTS, (double)series->step_ms / 1000);
    if (series->peak == 1)
        load__warn(p, "\"%s\" is never above 1: was it exported with the statistic Sum?",
                   label->text);
}

static void check_series(struct load_parse *p, size_t *moments)
{
    struct policy_load_row *rows = p->load->rows, *end = rows + p->load->count;
    for (const struct policy_load_row *row = rows; row < end; row++)
        if (row->requests_per_s >= 0 ||
            (row->utilisation >= 0 && !row_series(p, row)->label[LOAD_REQUESTS]))
            track_row(row_series(p, row), row, &moments[p->all ? p->all->of_pool[row->pool] : 0]);
    for (struct load_series *s = p->series; s < p->series + series_count(p); s++) {
        if (!p->load->by_region &&
            (s->label[LOAD_CAPACITY] || (s->label[LOAD_UTILISATION] && !s->label[LOAD_REQUESTS])))
            load__error(p, "utilisation and capacity are of a region: add a column region, or "
                           "name the series after it");
        if (!s->first)
            continue;
        check_repeats(p, s);
        check_gaps(p, s, moments[p->all ? p->all->of_pool[s->first->pool] : 0]);
        if (s->counts)
            check_period(p, s);
    }
    for (struct policy_load_row *row = rows; row < end && p->errors == 0; row++) {
        const struct load_series *series = row_series(p, row);
        row->partial = series->partial;
        if (series->counts && row->requests_per_s > 0)
            row->requests_per_s /= (double)series->step_ms / 1000;
    }
}

void load__finish(struct load_parse *p)
{
    struct policy_load_row *rows = p->load->rows;
    size_t kept = 1, *moments = gtm_calloc(p->all ? p->all->count : 1, sizeof(*moments));
    qsort(rows, p->load->count, sizeof(*rows), by_place_and_line);
    for (size_t i = 1; i < p->load->count && p->errors < GTM_DIAG_MAX; i++) {
        if (by_place(&rows[kept - 1], &rows[i]) == 0)
            merge_repeat(p, &rows[kept - 1], &rows[i]);
        else
            rows[kept++] = rows[i];
    }
    p->load->count = kept;
    if (moments)
        check_series(p, moments);
    else
        load__error(p, "no memory for a load file");
    gtm_free(moments);
}
