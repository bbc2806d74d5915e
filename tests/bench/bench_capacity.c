/* SPDX-License-Identifier: Apache-2.0
 *
 * A region is lost at its peak, in virtual time: gtm's own split and floors beside models of what
 * people do without them. And how long the table and the gate take. Prints JSON lines, the
 * assumptions first. Reports only.
 *
 *     bench_capacity [--load FILE] [--prices FILE]
 *     bench_capacity --times
 */
#include "gtm/base/csv.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "policies/capacity/loss_table.h"
#include "policies/capacity/minimums.h"
#include "tests/bench/bench.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define REGIONS     3
#define PEAK        40000.0 /* requests a second, if all regions had their peak at once */
#define REPLICA     100.0   /* requests a second when it is full */
#define TYPE        "m5.large"
#define MONTH_H     730
#define DAY_S       86400.0
#define DETECTION_S 3
#define TTL_S       30
#define HPA_EVERY_S 15
#define HPA_TARGET  0.70
#define HPA_SLACK   1.10
#define NODES_MIN_S 120
#define NODES_MAX_S 240
#define RUN_S       900
#define FULL        1.002 /* as policy_evaluate_loss */
#define TIMES       15

static const struct {
    const char *name, *cloud;
    double lat, lon, share, ahead_h, made_price;
} places[REGIONS] = {{"us-east", "us-east-1", 38.9, -77.0, 0.45, 0, 0.10},
                     {"eu-west", "eu-west-1", 53.3, -6.3, 0.35, 5, 0.11},
                     {"ap-south", "ap-southeast-1", 1.35, 103.8, 0.20, 13, 0.12}};

/* Under every way an autoscaler runs. */
struct way {
    const char *name;
    double buffer;       /* above what the autoscaler would run */
    bool split, floors;  /* gtm */
    const double *least; /* a fixed minReplicas, by region */
    bool orders, waits;  /* Region switch */
};

struct world {
    struct policy_load *series;
    double scale, price[REGIONS];
    struct policy_survey *survey;
    struct policy_service *s;
};

struct outcome {
    double over_s, highest, unreached, overload;
};

/* ---- inputs ---- */

static char *read_file(const char *path, size_t *ret_len)
{
    struct gtm_error err = {0};
    char *text = NULL;
    must(gtm_fs_read(path, POLICY_LOAD_BYTES_MAX, &text, ret_len, &err) == GTM_OK, err.text);
    return text;
}

/* Two weeks of days that swing by a factor of four, with quieter weekends. */
static char *make_series(size_t *ret_len)
{
    struct gtm_buf text = {0};
    gtm_buf_adds(&text, "timestamp,value\n");
    for (int s = 0; s < 14 * DAY_S; s += 300)
        gtm_buf_addf(&text, "%d,%.0f\n", 1800000000 + s,
                     (625 - 375 * cos(2 * M_PI * s / DAY_S)) * (s / 86400 % 7 < 5 ? 1 : 0.8));
    *ret_len = text.len;
    return gtm_buf_take(&text);
}

static double span_s(const struct world *w)
{
    return (double)(w->series->rows[w->series->count - 1].at_ms - w->series->rows[0].at_ms) / 1000;
}

static double time_of(const struct world *w, size_t row)
{
    return (double)(w->series->rows[row].at_ms - w->series->rows[0].at_ms) / 1000;
}

static void read_series(struct world *w, const char *path)
{
    struct gtm_diags diags = {0};
    size_t len = 0;
    double most = 0;
    char *text = path ? read_file(path, &len) : make_series(&len);
    w->series = policy_load_parse(NULL, -1, path ? path : "made", text, len, &diags);
    gtm_diags_print(&diags, stderr);
    must(w->series != NULL, "the load series cannot be read");
    for (size_t i = 0; i < w->series->count; i++)
        most = fmax(most, w->series->rows[i].requests_per_s);
    must(most > 0 && span_s(w) >= DAY_S, "the load series needs a day or more, and some load");
    w->scale = PEAK / most;
    gtm_diags_fini(&diags);
    gtm_free(text);
}

static void read_prices(struct world *w, const char *path)
{
    static struct gtm_csv csv;
    struct gtm_error err = {0};
    size_t len = 0;
    for (int r = 0; r < REGIONS; r++)
        w->price[r] = path ? 0 : places[r].made_price;
    if (!path)
        return;
    char *text = read_file(path, &len);
    must(gtm_csv_open(&csv, path, text, len, &err) == GTM_OK, err.text);
    must(gtm_csv_heading(&csv, "instance_type", &err) == 1,
         "the prices have no column instance_type");
    int region = gtm_csv_column(&csv, "region"), type = gtm_csv_column(&csv, "instance_type");
    int price = gtm_csv_column(&csv, "usd_ondemand_per_hour"), rc = 0;
    while ((rc = gtm_csv_next(&csv, &err)) == 1)
        for (int r = 0; r < REGIONS; r++)
            if (!strcmp(gtm_csv_field(&csv, region), places[r].cloud) &&
                !strcmp(gtm_csv_field(&csv, type), TYPE))
                must(gtm_csv_number(&csv, gtm_csv_field(&csv, price), &w->price[r]),
                     "a price is no number");
    must(rc == 0, err.text);
    for (int r = 0; r < REGIONS; r++)
        must(w->price[r] > 0,
             "the prices need " TYPE " in us-east-1, eu-west-1 and ap-southeast-1");
    gtm_csv_close(&csv);
    gtm_free(text);
}

/* One pool under `nearest`; beyond the three, regions are spread over the globe. */
static struct policy_survey *survey_of(int regions)
{
    struct gtm_buf yaml = {0};
    struct gtm_diags diags = {0};
    gtm_buf_adds(&yaml, "fleets: [{name: www, pool: www}]\nregions:\n");
    for (int r = 0; r < regions; r++)
        gtm_buf_addf(&yaml, "  - {name: r%d, location: [%.2f, %.2f]}\n", r,
                     r < REGIONS ? places[r].lat : fmod(r * 41.3, 100) - 40,
                     r < REGIONS ? places[r].lon : fmod(r * 137.5, 360) - 180);
    gtm_buf_adds(&yaml, "pools:\n  - name: www\n    endpoints:\n");
    for (int r = 0; r < regions; r++)
        gtm_buf_addf(&yaml,
                     "      - {name: e%d, region: r%d, addresses: [10.0.%d.%d], capacity: "
                     "{requests_per_s: 1}}\n",
                     r, r, r / 200, r % 200 + 1);
    gtm_buf_adds(
        &yaml,
        "policies: [{name: www, pool: www, steer: nearest}]\n"
        "zones: [{name: example.com, file: z, names: [{name: www, types: [A], policy: www}]}]\n");
    struct gtm_intent *intent = gtm_intent_parse("bench", yaml.data, yaml.len, &diags);
    if (!intent)
        gtm_diags_print(&diags, stderr);
    struct policy_survey *survey = intent ? policy_survey_new(intent) : NULL;
    must(survey != NULL, "no survey");
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    gtm_buf_fini(&yaml);
    return survey;
}

/* ---- a calm day ---- */

/* Each region has the series by its own clock; it begins again at its end. */
static double demand_at(const struct world *w, int region, double at_s)
{
    const struct policy_load_row *rows = w->series->rows;
    double t = fmod(at_s + places[region].ahead_h * 3600 + 2 * span_s(w), span_s(w));
    size_t low = 0, high = w->series->count - 1;
    while (high - low > 1)
        *(time_of(w, (low + high) / 2) <= t ? &low : &high) = (low + high) / 2;
    double part = (t - time_of(w, low)) / (time_of(w, high) - time_of(w, low));
    return (rows[low].requests_per_s * (1 - part) + rows[high].requests_per_s * part) * w->scale *
           places[region].share;
}

static double wanted_for(const struct way *way, double load)
{
    return ceil(load / REPLICA / HPA_TARGET * (1 + way->buffer));
}

static void set_sites(struct world *w, double at_s, const double *replicas)
{
    for (int r = 0; r < REGIONS; r++) {
        w->s->sites[r].demand = demand_at(w, r, at_s);
        for (int room = 0; room < POLICY_TIERS; room++)
            w->s->sites[r].capacity[room] = replicas[r] * REPLICA;
    }
}

/* ret_after: gtm's floors once `lost` is gone; may be NULL. */
static void replicas_at(struct world *w, const struct way *way, double at_s, double *ret, int lost,
                        int64_t *ret_after)
{
    struct policy_minimum_input given[REGIONS];
    struct policy_minimum floors[REGIONS];
    enum policy_fit fit;
    for (int r = 0; r < REGIONS; r++) {
        ret[r] = fmax(wanted_for(way, demand_at(w, r, at_s)), way->least ? way->least[r] : 0);
        /* The floors do not know what the autoscaler runs anyway. */
        given[r] = (struct policy_minimum_input){true, REPLICA, w->price[r], 0, POLICY_NO_LIMIT, 0};
    }
    set_sites(w, at_s, ret);
    if (!way->floors)
        return;
    must(policy_find_minimums(w->s, &w->survey->intent->capacity, given, floors, &fit) == GTM_OK,
         "no memory");
    must(!ret_after || policy_minimums_after(w->s, given, floors, lost, ret_after) == GTM_OK,
         "no memory");
    for (int r = 0; r < REGIONS; r++)
        ret[r] = fmax(ret[r], (double)floors[r].hot);
}

static double money_of(struct world *w, const struct way *way)
{
    double sum = 0, replicas[REGIONS];
    for (size_t i = 0; i + 1 < w->series->count; i++) {
        replicas_at(w, way, time_of(w, i), replicas, 0, NULL);
        for (int r = 0; r < REGIONS; r++)
            sum += replicas[r] * w->price[r] * (time_of(w, i + 1) - time_of(w, i));
    }
    return sum / span_s(w) * MONTH_H;
}

/* ---- a loss ---- */

struct fleet {
    double ready[REGIONS], ordered[REGIONS];
    double coming[RUN_S + NODES_MAX_S + 1][REGIONS];
};

static void order(struct fleet *f, int region, int now_s, double total)
{
    double more = total - f->ordered[region];
    for (int s = NODES_MIN_S; more > 0 && s < NODES_MAX_S; s++)
        f->coming[now_s + s + 1][region] += more / (NODES_MAX_S - NODES_MIN_S);
    f->ordered[region] = fmax(f->ordered[region], total);
}

/* On top of what the users' next region runs: all of the lost one's greatest size in 24 hours. */
static void switch_region(struct world *w, const struct way *way, struct fleet *f, int lost,
                          double at_s)
{
    double most = 0, load[REGIONS];
    for (int ago_s = 0; ago_s <= DAY_S; ago_s += 60)
        most = fmax(most, wanted_for(way, demand_at(w, lost, at_s - ago_s)));
    policy_route_demand(w->s, lost, NULL, lost, load);
    for (int r = 0; r < REGIONS; r++)
        order(f, r, DETECTION_S, f->ordered[r] + ceil(most * load[r] / w->s->sites[lost].demand));
}

/* It sees requests, also those that a full replica refuses, and at most doubles in one pass. */
static void autoscale(const struct way *way, struct fleet *f, int region, int now_s, double load)
{
    double wanted = wanted_for(way, load), ordered = f->ordered[region];
    if (wanted > ordered * HPA_SLACK)
        order(f, region, now_s, fmin(wanted, fmax(2 * ordered, ordered + 4)));
}

static struct outcome lose_at(struct world *w, const struct way *way, int lost, double at_s)
{
    static struct fleet f;
    static struct policy_loss loss;
    struct outcome out = {0};
    int64_t after[REGIONS] = {0};
    int moves_s = DETECTION_S + (way->waits ? NODES_MAX_S : 0);
    memset(&f, 0, sizeof(f));
    replicas_at(w, way, at_s, f.ready, lost, after);
    memcpy(f.ordered, f.ready, sizeof(f.ready));
    set_sites(w, at_s, f.ready);
    policy_evaluate_loss(w->s, lost, POLICY_HOT, &loss);
    for (int r = 0; r < REGIONS; r++)
        order(&f, r, DETECTION_S, (double)after[r]);
    if (way->orders)
        switch_region(w, way, &f, lost, at_s);
    for (int s = 0; s < RUN_S; s++) {
        double moved = fmin(fmax((s + 0.5 - moves_s) / TTL_S, 0), 1), load[REGIONS], highest = 0;
        set_sites(w, at_s + s, f.ready);
        policy_route_demand(w->s, lost, way->split ? &loss.rebalance : NULL, -1, load);
        out.unreached += (1 - moved) * w->s->sites[lost].demand;
        for (int r = 0; r < REGIONS; r++) {
            double now = (1 - moved) * w->s->sites[r].demand + moved * load[r];
            double capacity = f.ready[r] * REPLICA, level = now > 0 ? now / fmax(capacity, 1) : 0;
            if (r == lost)
                continue;
            highest = fmax(highest, level);
            out.overload += level > FULL ? now - capacity : 0;
            if (s % HPA_EVERY_S == 0)
                autoscale(way, &f, r, s, now);
            f.ready[r] += f.coming[s + 1][r];
        }
        out.over_s += highest > FULL;
        out.highest = fmax(out.highest, highest);
    }
    return out;
}

/* Where the series is highest, or rises most in a second. */
static double moment_of(const struct world *w, bool rising)
{
    const struct policy_load_row *rows = w->series->rows;
    double most = -INFINITY, at_s = 0;
    for (size_t i = 0; i + 1 < w->series->count; i++) {
        double value = rows[i].requests_per_s;
        if (rising)
            value = (rows[i + 1].requests_per_s - value) / (time_of(w, i + 1) - time_of(w, i));
        at_s = value > most ? time_of(w, i) : at_s;
        most = fmax(most, value);
    }
    return at_s;
}

/* Each region in turn, by its own clock: the worst of times and levels, the sum of requests. */
static struct outcome lose_each(struct world *w, const struct way *way, bool rising)
{
    struct outcome all = {0};
    for (int r = 0; r < REGIONS; r++) {
        struct outcome one = lose_at(w, way, r, moment_of(w, rising) - places[r].ahead_h * 3600);
        all = (struct outcome){fmax(all.over_s, one.over_s), fmax(all.highest, one.highest),
                               all.unreached + one.unreached, all.overload + one.overload};
    }
    return all;
}

static void report(struct world *w, const struct way *way)
{
    double money = money_of(w, way);
    for (int rising = 0; rising < 2; rising++) {
        struct outcome o = lose_each(w, way, rising);
        printf("{\"bench\":\"capacity\",\"way\":\"%s\",\"when\":\"%s\",\"highest\":%.3f,\"over_s\":"
               "%.0f,"
               "\"refused_full\":%.0f,\"unreached\":%.0f,\"per_month\":%.0f}\n",
               way->name, rising ? "while its load rises fastest" : "at its peak", o.highest,
               o.over_s, o.overload, o.unreached, money);
    }
}

/* What somebody would set who knows the whole series: enough for any loss at any time. */
static void fixed_minimum(struct world *w, double *ret)
{
    double load[REGIONS];
    memset(ret, 0, REGIONS * sizeof(*ret));
    for (size_t i = 0; i < w->series->count; i++)
        for (int lost = 0; lost < REGIONS; lost++) {
            set_sites(w, time_of(w, i), ret);
            policy_route_demand(w->s, lost, NULL, -1, load);
            for (int r = 0; r < REGIONS; r++)
                ret[r] = fmax(ret[r], ceil(load[r] / REPLICA));
        }
}

static void compare(struct world *w)
{
    static const struct way ways[] = {
        {.name = "gtm: split and floors", .split = true, .floors = true},
        {.name = "gtm: the split alone", .split = true},
        {.name = "HPA alone"},
        {.name = "Region switch: order, wait, move", .orders = true, .waits = true},
        {.name = "Region switch: order, move at once", .orders = true},
        {.name = "flat buffer of 30 %", .buffer = 0.3}};
    char name[80];
    double least[REGIONS];
    struct way enough = {.name = name};
    printf("{\"bench\":\"capacity\",\"assumed\":\"Models, in virtual time; only gtm's split and "
           "floors are the real code. Three regions with %.0f, %.0f and %.0f %% of the users each "
           "have the series by their own clock (+0, +%.0f, +%.0f h), scaled to %.0f requests a "
           "second together; a replica carries %.0f, and costs %.3f, %.3f and %.3f an hour. Each "
           "region is lost once, and watched for %d s. For all: detection in %d s, a TTL of %d s, "
           "an HPA with a target of %.0f %% that has caught up before the loss and sees refused "
           "requests, new replicas after %d to %d s, no ceilings, no orders that fail. A buffer is "
           "on top of what the HPA runs. Region switch begins by itself at detection and adds 100 "
           "%% of the lost region's greatest size in 24 hours where its users go. gtm has its "
           "defaults, and sets the split once. Money is that of calm days.\"}\n",
           places[0].share * 100, places[1].share * 100, places[2].share * 100, places[1].ahead_h,
           places[2].ahead_h, PEAK, REPLICA, w->price[0], w->price[1], w->price[2], RUN_S,
           DETECTION_S, TTL_S, HPA_TARGET * 100, NODES_MIN_S, NODES_MAX_S);
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++)
        report(w, &ways[i]);
    fixed_minimum(w, least);
    report(w, &(struct way){.name = "fixed minimums, chosen with hindsight", .least = least});
    for (int tenths = 0; tenths <= 1000; tenths++) {
        enough.buffer = tenths / 10.0;
        snprintf(name, sizeof(name), "the least flat buffer that holds at the peak: %d %%",
                 tenths * 10);
        if (lose_each(w, &enough, false).over_s == 0) {
            report(w, &enough);
            break;
        }
    }
}

static void three_at_65(struct world *w)
{
    struct policy_loss_row row;
    for (int r = 0; r < REGIONS; r++) {
        w->s->sites[r].demand = 650;
        w->s->sites[r].capacity[POLICY_HOT] = 1000;
    }
    policy_fill_loss_row(w->s, 0, &row);
    printf("{\"bench\":\"capacity\",\"three_at_65\":%.3f}\n", row.utilisation[POLICY_HOT]);
}

/* ---- times ---- */

static double cpu_ms(void)
{
    return (double)gtm_thread_cpu_ns() / 1e6;
}

/* Users count only by their orders of regions: each site has its own, and variants of it in which
 * the later regions change places. Every loss needs a split. */
static void populate(struct policy_survey *survey, size_t orders, double users)
{
    struct policy_service *s = &survey->all->services[0];
    struct policy_cohort *crowds = gtm_calloc(s->cohorts_count * orders, sizeof(*crowds));
    uint32_t seed = 1;
    must(crowds != NULL, "no memory");
    for (size_t c = 0; c < s->cohorts_count * orders; c++) {
        struct policy_cohort *crowd = &crowds[c];
        *crowd = s->cohorts[c / orders];
        crowd->share /= (double)orders;
        for (unsigned k = 1; c % orders > 0 && k + 1 < crowd->count; k++) {
            seed = seed * 1664525u + 1013904223u;
            unsigned other = k + (seed >> 16) % (crowd->count - k);
            uint16_t site = crowd->site[k];
            crowd->site[k] = crowd->site[other];
            crowd->site[other] = site;
        }
    }
    gtm_free(s->cohorts);
    s->cohorts = crowds;
    s->cohorts_count *= orders;
    must(s->cohorts_count <= POLICY_COHORTS_MAX, "too many crowds");
    for (size_t i = 0; i < s->sites_count; i++) { /* a request in 100 s by each user */
        s->sites[i].demand = users / 100 / (double)s->sites_count * (0.5 + (double)(i % 5) / 4);
        survey->figures[i].load = s->sites[i].demand;
        for (int room = 0; room < POLICY_TIERS; room++)
            s->sites[i].capacity[room] = s->sites[i].demand / 0.75 * (1 + 0.1 * room);
    }
}

static void time_table(int regions, size_t orders, double users, size_t times)
{
    static struct policy_loss loss;
    struct policy_survey *survey = survey_of(regions);
    const struct policy_service *s = &survey->all->services[0];
    double table[TIMES], gate[TIMES], slowest = 0;
    populate(survey, orders, users);
    for (size_t i = 0; i < times; i++) {
        double began = cpu_ms();
        must(policy_survey_evaluate(survey) == GTM_OK, "no memory");
        struct gtm_json *root =
            policy_loss_table_json(&(struct policy_table_input){.survey = survey, .pool = -1});
        gtm_free(gtm_json_print(root, false));
        gtm_json_free(root);
        table[i] = cpu_ms() - began;
    }
    for (int lost = 0; lost < regions; lost++) {
        for (size_t i = 0; i < times; i++) {
            double began = cpu_ms();
            policy_evaluate_loss(s, lost, POLICY_HOT, &loss);
            gate[i] = cpu_ms() - began;
        }
        slowest = fmax(slowest, median(gate, times));
    }
    printf("{\"bench\":\"capacity\",\"regions\":%d,\"users\":%.0f,\"orders\":%zu,\"table_ms\":%.2f,"
           "\"gate_ms\":%.3f}\n",
           regions, users, s->cohorts_count, median(table, times), slowest);
    policy_survey_unref(survey);
}

int main(int argc, char **argv)
{
    const char *load = NULL, *prices = NULL;
    struct world w = {0};
    if (argc == 2 && !strcmp(argv[1], "--times")) {
        time_table(31, 30, 1e8, TIMES);
        return 0;
    }
    for (int i = 1; i < argc; i += 2) {
        must(i + 1 < argc && (!strcmp(argv[i], "--load") || !strcmp(argv[i], "--prices")),
             "usage: capacity [--load FILE] [--prices FILE]");
        *(strcmp(argv[i], "--load") ? &prices : &load) = argv[i + 1];
    }
    read_series(&w, load);
    read_prices(&w, prices);
    w.survey = survey_of(REGIONS);
    w.s = &w.survey->all->services[0];
    compare(&w);
    three_at_65(&w);
    time_table(REGIONS, 1, 1e6, TIMES);
    time_table(31, 30, 1e8, TIMES);
    time_table(310, 13, 1e9, 1);
    policy_survey_unref(w.survey);
    policy_load_free(w.series);
    return 0;
}
