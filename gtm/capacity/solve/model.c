/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules of policies/capacity/mix.h as rows for CBC; the only file that knows it. Sums that many
 * rows need (a site's units, its largest spot pool, all units) are columns of their own, which
 * keeps the matrix thin.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/solve/solve_int.h"

#include <Cbc_C_Interface.h>
#include <float.h>
#include <math.h>
#include <stdio.h>

#define NONE (-1)

struct column {
    double low, high, price;
    bool integer;
};
struct row {
    double low, high;
};
struct cell {
    int row, column;
    double value;
};

struct site_columns {
    int count[POLICY_MIX_OFFERS_MAX][POLICY_BUYS], used[POLICY_MIX_OFFERS_MAX], units;
};

struct model {
    const struct policy_mix *mix;
    const struct solve_request *req;
    double unit, money; /* the model's units, which keep its numbers near 1 */
    double constant;    /* of the score */
    struct column *columns;
    struct row *rows;
    struct cell *cells;
    size_t columns_count, rows_count, cells_count, columns_cap, rows_cap, cells_cap;
    bool failed;
    struct site_columns at[POLICY_MIX_SITES_MAX];
};

static int add_column(struct model *m, double low, double high, double price, bool integer)
{
    m->failed |= GTM_GROW(m->columns, m->columns_cap, m->columns_count + 1) != 0;
    if (m->failed)
        return NONE;
    m->columns[m->columns_count] = (struct column){low, high, price / m->money, integer};
    return (int)m->columns_count++;
}

static void add_row(struct model *m, double low, double high)
{
    m->failed |= GTM_GROW(m->rows, m->rows_cap, m->rows_count + 1) != 0;
    if (!m->failed)
        m->rows[m->rows_count++] = (struct row){low, high};
}

/* Adds a term to the last row. */
static void add_term(struct model *m, int col, double value)
{
    m->failed |= GTM_GROW(m->cells, m->cells_cap, m->cells_count + 1) != 0;
    if (!m->failed && col != NONE && value != 0)
        m->cells[m->cells_count++] = (struct cell){(int)m->rows_count - 1, col, value};
}

/* low <= a × x + b × y */
static void add_at_least(struct model *m, double low, double a, int x, double b, int y)
{
    add_row(m, low, DBL_MAX);
    add_term(m, x, a);
    add_term(m, y, b);
}

static double in_model_units(const struct model *m, int64_t units)
{
    return (double)units / m->unit;
}

/* ---- one site ---- */

/* No pool of a cheapest plan is larger: so many carry the site and any lost region alone, and
 * outweigh the spot instances that may not be stopped. */
static int64_t enough_units(const struct model *m, size_t r)
{
    const struct policy_mix *mix = m->mix;
    struct policy_mix_sums from;
    int64_t peak = policy_mix_max_headroom(mix), largest = 0;
    for (size_t t = 0; t < mix->sites[r].count; t++)
        if (mix->sites[r].offers[t].units > largest)
            largest = mix->sites[r].offers[t].units;
    policy_mix_sum(mix, r, &mix->from.at[r], &from);
    int64_t share = mix->pool_max < mix->spot_max ? mix->pool_max : mix->spot_max;
    return policy_mix_min_units(mix, r) + peak + 3 * largest + from.units +
           (share > 0 ? from.spot * POLICY_MIX_WHOLE / share : 0);
}

static void add_pools(struct model *m, size_t r)
{
    const struct policy_mix_site *s = &m->mix->sites[r];
    int64_t enough = enough_units(m, r);
    for (size_t t = 0; t < s->count; t++) {
        const struct policy_offer *o = &s->offers[t];
        for (int b = 0; b < POLICY_BUYS; b++) {
            double most =
                fmin((double)policy_mix_pool_limit(o, b), ceil((double)enough / (double)o->units));
            bool paid = b == POLICY_STEADY && o->owned > 0;
            bool none = most < 1 || (b == POLICY_SPOT && m->mix->spot_max * m->mix->pool_max == 0);
            int *count = &m->at[r].count[t][b];
            *count = none ? NONE : add_column(m, 0, most, paid ? 0 : (double)o->price[b], true);
            if (paid && !none) /* those beyond the reserved ones */
                add_at_least(m, -(double)o->owned, 1,
                             add_column(m, 0, most, (double)o->price[b], false), -1, *count);
        }
    }
}

enum weight { BY_ONE, BY_UNITS, BY_VCPU };

/* The pools of the ways to buy from `first` to `last`, as terms. */
static void add_pool_terms(struct model *m, size_t r, int first, int last, enum weight weight)
{
    const struct policy_mix_site *s = &m->mix->sites[r];
    for (size_t t = 0; t < s->count; t++)
        for (int b = first; b <= last; b++)
            add_term(m, m->at[r].count[t][b],
                     weight == BY_ONE     ? 1
                     : weight == BY_UNITS ? in_model_units(m, s->offers[t].units)
                                          : (double)s->offers[t].vcpu / 1000);
}

static void add_limits(struct model *m, size_t r)
{
    const struct policy_mix_site *s = &m->mix->sites[r];
    add_row(m, 0,
            s->most >= 0 ? fmin((double)s->most, POLICY_MIX_COUNT_MAX) : POLICY_MIX_COUNT_MAX);
    add_pool_terms(m, r, POLICY_STEADY, POLICY_SPOT, BY_ONE);
    for (int b = 0; b < POLICY_BUYS; b++) {
        if (s->quota[b] < 0)
            continue;
        add_row(m, 0, (double)s->quota[b] / 1000);
        add_pool_terms(m, r, b, b, BY_VCPU);
    }
}

static void add_spot(struct model *m, size_t r)
{
    const struct policy_mix_site *s = &m->mix->sites[r];
    const struct site_columns *c = &m->at[r];
    int largest = add_column(m, 0, DBL_MAX, 0, false);
    add_row(m, -DBL_MAX, 0);
    add_pool_terms(m, r, POLICY_SPOT, POLICY_SPOT, BY_UNITS);
    add_term(m, c->units, -(double)m->mix->spot_max / POLICY_MIX_WHOLE);
    for (size_t t = 0; t < s->count; t++)
        if (c->count[t][POLICY_SPOT] != NONE)
            add_at_least(m, 0, 1, largest, -in_model_units(m, s->offers[t].units),
                         c->count[t][POLICY_SPOT]);
    add_at_least(m, 0, (double)m->mix->pool_max / POLICY_MIX_WHOLE, c->units, -1, largest);
    add_at_least(m, in_model_units(m, s->demand), 1, c->units, -1, largest);
}

/* The rule of two spare instances. Only a size of which two do not fit into the existing headroom
 * needs a binary variable. */
static void add_spare(struct model *m, size_t r, int64_t least)
{
    const struct policy_mix_site *s = &m->mix->sites[r];
    struct site_columns *c = &m->at[r];
    for (size_t t = 0; t < s->count; t++) {
        int64_t more = s->demand + 2 * s->offers[t].units - least;
        c->used[t] = more > 0 ? add_column(m, 0, 1, 0, true) : NONE;
        if (c->used[t] == NONE)
            continue;
        add_at_least(m, in_model_units(m, least), 1, c->units, -in_model_units(m, more),
                     c->used[t]);
        for (int b = 0; b < POLICY_BUYS; b++)
            if (c->count[t][b] != NONE)
                add_at_least(m, 0, m->columns[c->count[t][b]].high, c->used[t], -1, c->count[t][b]);
    }
}

static void add_churn(struct model *m, size_t r)
{
    const struct policy_mix_site *s = &m->mix->sites[r];
    int stopped[POLICY_MIX_OFFERS_MAX][POLICY_BUYS];
    for (size_t t = 0; t < s->count; t++)
        for (int b = 0; b < POLICY_BUYS; b++) {
            double was = m->mix->from.at[r].n[t][b];
            double price = (double)m->mix->stop_price * (double)s->offers[t].units;
            stopped[t][b] =
                was > 0 ? add_column(m, 0, was, price / POLICY_MIX_MILLION, false) : NONE;
            if (was > 0)
                add_at_least(m, was, 1, stopped[t][b], 1, m->at[r].count[t][b]);
        }
    add_row(m, 0, in_model_units(m, policy_mix_stop_limit(m->mix, r)));
    for (size_t t = 0; t < s->count; t++)
        for (int b = 0; b < POLICY_BUYS; b++)
            add_term(m, stopped[t][b], in_model_units(m, s->offers[t].units));
}

static int64_t gcd(int64_t a, int64_t b)
{
    while (b) {
        int64_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

static void add_site(struct model *m, size_t r, int64_t need)
{
    const struct policy_mix_site *s = &m->mix->sites[r];
    int64_t least = policy_mix_min_units(m->mix, r), smallest = POLICY_MIX_UNITS_MAX, step = 0;
    double headroom_price = (double)s->room_price / POLICY_MIX_MILLION;
    for (size_t t = 0; t < s->count; t++) {
        smallest = s->offers[t].units < smallest ? s->offers[t].units : smallest;
        step = gcd(step, s->offers[t].units);
    }
    least = need > least ? need : least;
    least = s->demand + 2 * smallest > least ? s->demand + 2 * smallest : least;
    if (step > 0) /* nothing between its multiples can run: a better bound */
        least = (least + step - 1) / step * step;
    m->at[r].units =
        add_column(m, in_model_units(m, least), DBL_MAX, headroom_price * m->unit, false);
    m->constant -= headroom_price * (double)s->demand;
    add_pools(m, r);
    add_row(m, 0, 0);
    add_pool_terms(m, r, POLICY_STEADY, POLICY_SPOT, BY_UNITS);
    add_term(m, m->at[r].units, -1);
    add_limits(m, r);
    add_spot(m, r);
    add_spare(m, r, least);
    add_churn(m, r);
}

/* ---- all sites ---- */

static bool covers_site(const struct model *m, size_t r)
{
    return m->req->site == SOLVE_ALL_SITES || (size_t)m->req->site == r;
}

static void build_model(struct model *m)
{
    const struct policy_mix *mix = m->mix;
    for (size_t r = 0; r < mix->count; r++)
        for (size_t t = 0; t < mix->sites[r].count; t++) {
            m->unit = fmax(m->unit, (double)mix->sites[r].offers[t].units / 16);
            m->money = fmax(m->money, (double)mix->sites[r].offers[t].price[POLICY_STEADY] / 100);
        }
    for (size_t r = 0; r < mix->count; r++)
        if (covers_site(m, r))
            add_site(m, r, m->req->need);
    if (m->req->site != SOLVE_ALL_SITES || mix->survive == 0)
        return;
    int all = add_column(m, 0, DBL_MAX, 0, false);
    add_row(m, 0, 0);
    add_term(m, all, -1);
    for (size_t r = 0; r < mix->count; r++)
        add_term(m, m->at[r].units, 1);
    for (size_t r = 0; r < mix->count; r++)
        add_at_least(m, in_model_units(m, policy_mix_units_left(mix, r)), 1, all, -1,
                     m->at[r].units);
}

/* CBC takes the matrix by columns. */
static int load_into_cbc(const struct model *m, Cbc_Model *cbc)
{
    size_t n = m->columns_count;
    CoinBigIndex *starts = gtm_calloc(n + 2, sizeof(*starts));
    int *rows = gtm_calloc(m->cells_count + 1, sizeof(*rows));
    double *values = gtm_calloc(m->cells_count + 3 * n + 2 * m->rows_count, sizeof(*values));
    int rc = starts && rows && values ? GTM_OK : GTM_ENOMEM;
    if (rc == GTM_OK) {
        double *low = values + m->cells_count, *high = low + n, *price = high + n;
        double *row_low = price + n, *row_high = row_low + m->rows_count;
        for (size_t i = 0; i < m->cells_count; i++)
            starts[m->cells[i].column + 2]++;
        for (size_t c = 0; c < n; c++) {
            starts[c + 2] += starts[c + 1];
            low[c] = m->columns[c].low;
            high[c] = m->columns[c].high;
            price[c] = m->columns[c].price;
        }
        for (size_t i = 0; i < m->cells_count; i++) {
            CoinBigIndex at = starts[m->cells[i].column + 1]++;
            rows[at] = m->cells[i].row;
            values[at] = m->cells[i].value;
        }
        for (size_t i = 0; i < m->rows_count; i++) {
            row_low[i] = m->rows[i].low;
            row_high[i] = m->rows[i].high;
        }
        Cbc_loadProblem(cbc, (int)n, (int)m->rows_count, starts, rows, values, low, high, price,
                        row_low, row_high);
    }
    gtm_free(starts);
    gtm_free(rows);
    gtm_free(values);
    return rc;
}

static void set_number(Cbc_Model *cbc, const char *name, double value)
{
    char text[32];
    snprintf(text, sizeof(text), "%.12g", value);
    Cbc_setParameter(cbc, name, text);
}

/* Returns the score that beats the starting plan by the gap, in the model's units. */
static double cutoff(const struct model *m)
{
    double aim = 0;
    for (size_t r = 0; r < m->mix->count; r++) {
        struct policy_mix_sums sums;
        policy_mix_sum(m->mix, r, &m->req->start->at[r], &sums);
        aim += covers_site(m, r) ? (double)policy_mix_site_score(m->mix, &sums) : 0;
    }
    return (aim * (1 - m->req->gap) - m->constant) / m->money;
}

/* Returns false if the model has no integer column. */
static bool set_integer_search(const struct model *m, Cbc_Model *cbc)
{
    bool any = false;
    for (size_t c = 0; c < m->columns_count; c++) {
        if (m->columns[c].integer)
            Cbc_setInteger(cbc, (int)c);
        any |= m->columns[c].integer;
    }
    set_number(cbc, "ratioGap", m->req->gap);
    set_number(cbc, "seconds", fmax((double)m->req->cpu_ms, 10) / 1000);
    if (m->req->start)
        set_number(cbc, "cutoff", cutoff(m));
    Cbc_setParameter(cbc, "preprocess", "off");
    /* Cuts raise the bound, which of one site nobody needs; without them it finds better plans. */
    if (m->req->site != SOLVE_ALL_SITES)
        Cbc_setParameter(cbc, "cuts", "off");
    return any;
}

static void read_solution(const struct model *m, const double *x, struct policy_mix_plan *plan,
                          struct solve_result *ret)
{
    for (size_t r = 0; r < m->mix->count; r++) {
        if (!covers_site(m, r))
            continue;
        plan->at[r] = (struct policy_mix_counts){0};
        ret->units[r] = (int64_t)(x[m->at[r].units] * m->unit + 1e-3);
        for (size_t t = 0; t < m->mix->sites[r].count; t++)
            for (int b = 0; b < POLICY_BUYS; b++) {
                int c = m->at[r].count[t][b];
                double n = c == NONE ? 0 : ceil(x[c] - 1e-4);
                plan->at[r].n[t][b] = (int32_t)fmin(fmax(n, 0), POLICY_MIX_COUNT_MAX);
            }
    }
}

/* CoinUtils 2.11 loses a byte now and then (presolve_dupmajor), in a process that ends after one
 * problem. Only what the library allocates while it solves is kept from LeakSanitizer. */
extern void __lsan_disable(void) __attribute__((weak)); /* NOLINT: its name */
extern void __lsan_enable(void) __attribute__((weak));  /* NOLINT: the same */
static void solve_leaking(Cbc_Model *cbc)
{
    if (__lsan_disable)
        __lsan_disable();
    Cbc_solve(cbc);
    if (__lsan_enable)
        __lsan_enable();
}

/* CBC calls "optimal" what is only within the gap, and a run that was stopped may have a plan: so
 * the plan and the bound are asked for, not the status. */
static void run_cbc(const struct model *m, Cbc_Model *cbc, struct policy_mix_plan *plan,
                    struct solve_result *ret)
{
    bool integer = m->req->integer && set_integer_search(m, cbc);
    Cbc_setLogLevel(cbc, 0);
    solve_leaking(cbc);
    const double *x = integer                                ? Cbc_bestSolution(cbc)
                      : Cbc_isInitialSolveProvenOptimal(cbc) ? Cbc_getColSolution(cbc)
                                                             : NULL;
    double bound = integer ? Cbc_getBestPossibleObjValue(cbc) : 0, aim = 0;
    ret->found = x != NULL;
    ret->impossible =
        !x && (integer ? Cbc_isProvenInfeasible(cbc) && !Cbc_isSecondsLimitReached(cbc)
                       : Cbc_isInitialSolveProvenPrimalInfeasible(cbc));
    for (size_t c = 0; x && c < m->columns_count; c++)
        aim += x[c] * m->columns[c].price;
    if (x)
        read_solution(m, x, plan, ret);
    if (!integer)
        bound = aim;
    else if (x && Cbc_isProvenOptimal(cbc)) /* branches within the gap were dropped unseen */
        bound = fmin(bound, aim * (1 - m->req->gap));
    else if (ret->impossible)
        bound = DBL_MAX;
    if (integer && m->req->start)
        bound = fmin(bound, cutoff(m));
    if (x || (integer && m->req->start))
        ret->bound = fmax(bound * m->money + m->constant, 0);
}

int solve_model(const struct policy_mix *mix, const struct solve_request *req,
                struct policy_mix_plan *plan, struct solve_result *ret)
{
    struct model m = {.mix = mix, .req = req, .unit = 1, .money = 1};
    *ret = (struct solve_result){.bound = -1};
    build_model(&m);
    Cbc_Model *cbc =
        m.failed ? NULL : Cbc_newModel(); /* a reused model would report stale states */
    int rc = cbc ? load_into_cbc(&m, cbc) : GTM_ENOMEM;
    if (rc == GTM_OK)
        run_cbc(&m, cbc, plan, ret);
    if (cbc)
        Cbc_deleteModel(cbc);
    gtm_free(m.columns);
    gtm_free(m.rows);
    gtm_free(m.cells);
    return rc;
}
