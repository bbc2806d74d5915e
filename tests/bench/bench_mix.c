/* SPDX-License-Identifier: Apache-2.0
 *
 * The instance mix: processor time, cost and gap of gtm-solve, beside its parts alone, the rounded
 * linear programme and the greedy plan. Each runs once, on one thread; all gaps are above the best
 * bound that any of them has shown.
 *
 *     bench/mix [--prices FILE] [--regions 2,3,5,8,31] [--seed N] [--json]
 *
 * The fleet may use every type with 2 to 64 vCPUs and 2 GiB or more for each; a vCPU serves 100
 * requests a second. A region's demand fills 500 to 3,500 vCPUs. Buffer 30 %, any region may be
 * lost, half on spot, a fifth in one pool; a tenth of each second region is owned. That is the
 * "large" fleet. The "tight" one has a tenth of that demand, only the types of 8 vCPUs and more,
 * and in each third region quotas that leave 45 % above its demand.
 */
#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/capacity/solve/solve.h"
#include "policies/capacity/prices.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GREEDY (-1)

static const struct {
    const char *name;
    int method;
} methods[] = {{"gtm-solve", SOLVE_BEST},
               {"two steps", SOLVE_TWO_STEPS},
               {"single model", SOLVE_SINGLE},
               {"LP rounded", SOLVE_ROUNDED},
               {"greedy", GREEDY}};
#define METHODS (sizeof(methods) / sizeof(methods[0]))

static struct policy_catalog catalog;
static struct policy_mix mix;
static struct policy_mix_answer answer;
static uint64_t seed = 1;
static bool tight;

static void check(bool good, const struct gtm_error *err)
{
    char text[1024];
    if (good)
        return;
    fprintf(stderr, "mix: %s\n", gtm_error_format(err, text, sizeof(text)));
    exit(1);
}

static char *made_prices(size_t *ret_len)
{
    struct gtm_buf out = {0};
    struct gtm_rand r;
    gtm_rand_seed(&r, seed);
    gtm_buf_adds(&out, "region,type,vcpu,memory_gib,on_demand,spot\n");
    for (int region = 0; region < 31; region++) {
        double level = 1 + gtm_rand_below(&r, 500) / 1000.0;
        for (int family = 0; family < 10; family++)
            for (int vcpu = 2; vcpu <= 64; vcpu *= 2) {
                double price = level * vcpu * (0.034 + 0.002 * family);
                gtm_buf_addf(&out, "r%02d,f%d.x%d,%d,%d,%.6f,%.6f\n", region, family, vcpu, vcpu,
                             4 * vcpu, price, price * (0.25 + gtm_rand_below(&r, 350) / 1000.0));
            }
    }
    *ret_len = out.len;
    return gtm_buf_take(&out);
}

static bool is_usable(const struct policy_catalog_row *row)
{
    double vcpu = row->figure[POLICY_CATALOG_VCPU];
    return vcpu >= (tight ? 8 : 2) && vcpu <= 64 &&
           row->figure[POLICY_CATALOG_MEMORY_GIB] >= 2 * vcpu &&
           row->figure[POLICY_CATALOG_ON_DEMAND] > 0 && row->type[0] != 't'; /* burstable */
}

/* False: the list has fewer regions. */
static bool write_intent(size_t regions, double *demand, struct gtm_buf *out)
{
    struct gtm_buf endpoints = {0}, types = {0}, owned = {0};
    struct gtm_rand r;
    size_t count = 0, listed = 0;
    gtm_rand_seed(&r, seed);
    gtm_buf_adds(out, "capacity: {survive: any_region}\nregions:\n");
    for (size_t i = 0; i < catalog.count; i++) {
        const struct policy_catalog_row *row = &catalog.rows[i];
        char name[80];
        if (!is_usable(row))
            continue;
        snprintf(name, sizeof(name), "name: %s,", row->type);
        if (listed < 1000 && (!types.data || !strstr(types.data, name))) {
            gtm_buf_addf(&types, "{%s units: %.0f},", name, 100 * row->figure[POLICY_CATALOG_VCPU]);
            listed++;
        }
        snprintf(name, sizeof(name), "name: %s,", row->region);
        if (count == regions || strstr(out->data, name))
            continue;
        demand[count++] = (50000 + gtm_rand_below(&r, 300000)) / (tight ? 10.0 : 1.0);
        gtm_buf_addf(out, "  - {%s location: [0, %zu]}\n", name, count);
        gtm_buf_addf(&endpoints, "{%s region: %s, addresses: [192.0.2.%zu]},", name, row->region,
                     count);
        if (count % 2)
            gtm_buf_addf(&owned, "%s: {%s: %.0f},", row->region, row->type,
                         demand[count - 1] / 1000 / row->figure[POLICY_CATALOG_VCPU]);
    }
    if (count == regions)
        gtm_buf_addf(
            out,
            "pools: [{name: www, endpoints: [%s]}]\nfleets: [{name: www, pool: www, prices: "
            "{file: list}, types: [%s], mix: {spot_max: 0.5, owned: {%s}}}]\n",
            endpoints.data, types.data, owned.data);
    gtm_buf_fini(&endpoints);
    gtm_buf_fini(&types);
    gtm_buf_fini(&owned);
    return count == regions;
}

static bool make_problem(size_t regions)
{
    struct gtm_buf yaml = {0};
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    double demand[POLICY_MIX_SITES_MAX];
    bool made = write_intent(regions, demand, &yaml);
    if (made) {
        struct gtm_intent *intent = gtm_intent_parse("made", yaml.data, yaml.len, &diags);
        gtm_diags_first(&diags, &err);
        struct policy_prices *prices = intent ? policy_prices_new(intent, 0) : NULL;
        check(prices != NULL, &err);
        prices->catalog = catalog;
        check(policy_mix_make(prices, demand, NULL, 0, &mix, &err) == GTM_OK, &err);
        prices->catalog.rows = NULL;
        policy_prices_free(prices);
        gtm_intent_unref(intent);
    }
    for (size_t r = 2; made && tight && r < regions; r += 3) {
        mix.sites[r].quota[POLICY_STEADY] = (int64_t)(demand[r] / 100 * 1.05) * 1000;
        mix.sites[r].quota[POLICY_SPOT] = (int64_t)(demand[r] / 100 * 0.40) * 1000;
    }
    gtm_diags_fini(&diags);
    gtm_buf_fini(&yaml);
    return made;
}

static void measure(size_t regions, bool json)
{
    double cpu_s[METHODS], aim[METHODS], bound = 0;
    for (size_t m = 0; m < METHODS; m++) {
        uint64_t began_ns = gtm_thread_cpu_ns();
        if (methods[m].method == GREEDY)
            answer.found = policy_mix_greedy(&mix, &answer.plan);
        else if (solve_mix(&mix, methods[m].method, &answer) != GTM_OK)
            answer.found = false;
        cpu_s[m] = (double)(gtm_thread_cpu_ns() - began_ns) / 1e9;
        bool good = answer.found && policy_mix_check(&mix, &answer.plan, NULL) == 0;
        aim[m] = good ? (double)policy_mix_score(&mix, &answer.plan) / 1e6 : -1;
        bound = (double)answer.bound / 1e6 > bound ? (double)answer.bound / 1e6 : bound;
    }
    for (size_t m = 0; m < METHODS; m++) {
        char cost[32] = "null", gap[32] = "null";
        if (aim[m] >= 0) {
            snprintf(cost, sizeof(cost), "%.2f", aim[m]);
            snprintf(gap, sizeof(gap), "%.2f", 100 * (aim[m] / bound - 1));
        }
        printf(json ? "{\"fleet\": \"%s\", \"regions\": %zu, \"method\": \"%s\", \"cpu_s\": %.3f, "
                      "\"per_hour\": %s, "
                      "\"gap_percent\": %s}\n"
                    : "%s  %7zu  %-12s  %7.3f  %8s  %5s\n",
               tight ? "tight" : "large", regions, methods[m].name, cpu_s[m], cost, gap);
    }
    fflush(stdout);
}

static void measure_all(const char *regions, bool json)
{
    char *end = NULL;
    for (; *regions; regions = *end ? end + 1 : end) {
        size_t count = strtoul(regions, &end, 10);
        if (count >= 1 && count <= POLICY_MIX_SITES_MAX && make_problem(count))
            measure(count, json);
        else
            fprintf(stderr, "mix: the list has no %zu regions\n", count);
    }
}

int main(int argc, char **argv)
{
    const char *file = NULL, *regions = "2,3,5,8,31";
    struct gtm_error err = {0};
    bool json = false;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--json") == 0)
            json = true;
        else if (i + 1 < argc && strcmp(argv[i], "--prices") == 0)
            file = argv[++i];
        else if (i + 1 < argc && strcmp(argv[i], "--regions") == 0)
            regions = argv[++i];
        else if (i + 1 < argc && strcmp(argv[i], "--seed") == 0)
            seed = strtoull(argv[++i], NULL, 10);
        else
            return fputs("usage: mix [--prices FILE] [--regions 2,3,5] [--seed N] [--json]\n",
                         stderr),
                   2;
    }
    size_t len = 0;
    char *text = file ? NULL : made_prices(&len);
    check(!file || gtm_fs_read(file, POLICY_LIST_BYTES_MAX, &text, &len, &err) == GTM_OK, &err);
    catalog.skip_zero = true;
    check(policy_catalog_read(&catalog, file ? file : "made", text, len, &err) == GTM_OK, &err);
    gtm_free(text);
    if (!json)
        printf("%s prices\nfleet  regions  method          CPU s  per hour  gap %%\n",
               file ? "real" : "made");
    measure_all(regions, json);
    tight = true;
    measure_all(regions, json);
    policy_catalog_fini(&catalog);
    return 0;
}
