/* SPDX-License-Identifier: Apache-2.0
 *
 * What fates take, at the limits: 500 regions with 16 keys each, 20,000 pools with a name each,
 * 1,000 groups. All but the preflight of one group runs on a helper thread.
 */
#include "gtm/base/clock.h"
#include "gtm/base/rand.h"
#include "policies/failover/domain.h"

#include <stdio.h>
#include <stdlib.h>

#define ROUNDS 10

static struct gtm_rand dice;

static void add_regions(struct gtm_buf *t)
{
    gtm_buf_adds(t, "capacity: {survive: any_region}\nregions:\n");
    for (unsigned r = 0; r < GTM_REGIONS_MAX; r++) {
        gtm_buf_addf(t, "  - {name: r%u, etcd_members: %d, fate: {", r, r < 5);
        for (unsigned k = 0; k < GTM_FATE_KEYS_MAX; k++)
            gtm_buf_addf(t, "key%u: some-long-value-%u, ", k, gtm_rand_below(&dice, 2 + k * k * 4));
        gtm_buf_adds(t, "}}\n");
    }
    gtm_buf_adds(t, "groups:\n");
    for (unsigned g = 0; g < GTM_FATE_GROUPS_MAX; g++) {
        gtm_buf_addf(t, "  - {name: g%u, driver: postgresql, mode: synchronous, members: [", g);
        for (unsigned m = 0; m < 5; m++)
            gtm_buf_addf(t, "{name: m%u, region: r%u}, ", m,
                         gtm_rand_below(&dice, GTM_REGIONS_MAX));
        gtm_buf_adds(t, "]}\n");
    }
}

static void add_pools(struct gtm_buf *t, unsigned pools, unsigned endpoints)
{
    gtm_buf_adds(t, "pools:\n");
    for (unsigned p = 0; p < pools; p++) {
        gtm_buf_addf(t, "  - {name: p%u, endpoints: [", p);
        for (unsigned e = 0; e < endpoints; e++)
            gtm_buf_addf(t,
                         "{name: e%u, region: r%u, addresses: 10.0.%u.%u, capacity: "
                         "{requests_per_s: 100}}, ",
                         e, (p + e * 7) % GTM_REGIONS_MAX, e / 200, e % 200 + 1);
        gtm_buf_adds(t, "]}\n");
    }
    gtm_buf_adds(t, "policies:\n");
    for (unsigned p = 0; p < pools; p++)
        gtm_buf_addf(t, "  - {name: p%u, pool: p%u, steer: failover, order: [r%u]}\n", p, p,
                     p % GTM_REGIONS_MAX);
    gtm_buf_adds(t, "zones:\n  - name: example.com\n    file: z\n    names:\n");
    for (unsigned p = 0; p < pools; p++)
        gtm_buf_addf(t, "      - {name: n%u, policy: p%u}\n", p, p);
}

static void measure(const char *what, const struct policy_domain_input *of)
{
    uint64_t worst_ms = 0, sum_ms = 0;
    size_t fates = 0;
    bool cut = false;
    for (int round = 0; round < ROUNDS; round++) {
        uint64_t began_ms = gtm_mono_ms(gtm_clock_system());
        struct policy_domains *t = policy_domains_new(of);
        if (!t)
            exit(1);
        uint64_t ms = gtm_mono_ms(gtm_clock_system()) - began_ms;
        worst_ms = ms > worst_ms ? ms : worst_ms;
        sum_ms += ms;
        fates = t->count;
        cut = t->losses_skipped > 0;
        policy_domains_free(t);
    }
    printf("  %-22s %zu fates: mean %llu ms, worst %llu ms%s\n", what, fates,
           (unsigned long long)(sum_ms / ROUNDS), (unsigned long long)worst_ms,
           cut ? "; not all room was worked out" : "");
}

static void run(unsigned pools, unsigned endpoints)
{
    static const struct policy_domain_running running = {.in_cluster = true};
    struct gtm_buf text = {0};
    struct gtm_diags diags = {0};
    gtm_rand_seed(&dice, 1);
    add_regions(&text);
    add_pools(&text, pools, endpoints);
    struct gtm_intent *intent = gtm_intent_parse("cluster.yaml", text.data, text.len, &diags);
    struct policy_survey *survey = intent ? policy_survey_new(intent) : NULL;
    if (!survey) {
        gtm_diags_print(&diags, stderr);
        exit(1);
    }
    for (size_t i = 0; i < survey->all->sites_count; i++)
        survey->all->sites[i].demand = 60;
    printf("%u pools in %u regions each\n", pools, endpoints);
    measure("a file", &(struct policy_domain_input){.intent = intent});
    measure("with loads", &(struct policy_domain_input){intent, &running, .survey = survey});
    measure("one group's preflight",
            &(struct policy_domain_input){intent, &running, .only = intent->groups});
    policy_survey_unref(survey);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    gtm_buf_fini(&text);
}

int main(void)
{
    run(GTM_POOLS_MAX, 5);
    run(200, GTM_REGIONS_MAX);
    return 0;
}
