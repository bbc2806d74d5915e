/* SPDX-License-Identifier: Apache-2.0
 *
 * The figures that the capacity module gives to the detection of impaired regions.
 */
#include "gtm/capacity/capacity_int.h"
#include "policies/impairment.h"
#include "tests/support/parse.h"

static const char intent_text[] =
    "regions: [{name: eu, location: [1, 1]}, {name: us, location: [2, 2]}]\n"
    "pools:\n"
    "  - {name: p, endpoints: [{name: a, region: eu, addresses: 192.0.2.1},\n"
    "                          {name: b, region: us, addresses: 192.0.2.2}]}\n"
    "  - {name: q, endpoints: [{name: a, region: eu, addresses: 192.0.2.3},\n"
    "                          {name: b, region: us, addresses: 192.0.2.4}]}\n"
    "policies: [{name: p, pool: p, steer: nearest}, {name: q, pool: q, steer: weighted}]\n"
    "zones: [{name: example.com, file: z, names: [{name: p, policy: p}, {name: q, policy: q}]}]\n"
    "signals: [{name: h, haproxy: {backends: a, stats: {eu: 'http://a/', us: 'http://b/'}}}]\n"
    "capacity: {load: {pool: p, requests_per_s: h}}\n";

static struct gtm_intent *intent;
static struct gtm_capacity capacity;
static struct gtm_signal_reading reading;

/* These take the place of the module that polls. */
void gtm_signals_read(struct gtm_signals *signals, size_t signal, int region, bool zero_is_ok,
                      struct gtm_signal_reading *ret)
{
    *ret = reading;
}

void gtm_signals_peek(struct gtm_signals *signals, size_t signal, int region,
                      struct gtm_signal_reading *ret)
{
    *ret = reading;
}

static struct policy_region_signs signs_of(size_t pool, size_t region)
{
    struct policy_region_signs signs = {.latency_ms = -1, .queries_per_s = -1};
    gtm__sources_read(&capacity.table, NULL);
    gtm__symptoms_fill_signs(&capacity, &(struct gtm_facts){.intent = intent}, pool, region,
                             &signs);
    return signs;
}

static void haproxys_old_latency_does_not_prolong_a_shift(void **state)
{
    struct policy_site *site =
        &capacity.table.survey->all->sites[gtm__site_index(&capacity.table, 0, 0)];
    site->serves = true;
    reading = (struct gtm_signal_reading){.value = 5, .latency_ms = 3000, .regional = true};
    assert_float_equal(signs_of(0, 0).latency_ms, 3000, 0);
    site->min_overflow = 950;
    assert_float_equal(signs_of(0, 0).latency_ms, 0, 0);
    reading.in_progress = 15;
    assert_float_equal(signs_of(0, 0).latency_ms, 3000, 0);
    reading.latency_ms = -1;
    assert_true(signs_of(0, 0).latency_ms < 0);
}

static void queries_count_for_their_own_pool_and_first_region(void **state)
{
    struct gtm_asking asking[] = {
        {.policy = 0, .per_s = 3, .lists_count = 1, .lists = {{2, {0, 1}}}},
        {.policy = 0, .per_s = 5, .lists_count = 1, .lists = {{2, {1, 0}}}},
        {.policy = 1, .per_s = 100}};
    struct gtm_picture picture = {.intent = intent, .asking = asking, .asking_count = 3};
    for (int second = 0; second < 2; second++)
        gtm__symptoms_count_queries(&capacity.table, &picture);
    for (size_t region = 0; region < 2; region++) {
        assert_float_equal(signs_of(0, region).queries_per_s, asking[region].per_s, 0);
        assert_float_equal(signs_of(1, region).queries_per_s, 100, 0);
    }
    gtm__symptoms_count_queries(&capacity.table, NULL);
    assert_true(signs_of(0, 0).queries_per_s < 0);
}

static int setup(void **state)
{
    intent = cluster_parse(intent_text);
    return gtm__site_table_init(intent, &(struct gtm__site_table){0}, &capacity.table);
}

static int teardown(void **state)
{
    gtm__site_table_fini(&capacity.table);
    gtm_intent_unref(intent);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(haproxys_old_latency_does_not_prolong_a_shift),
        cmocka_unit_test(queries_count_for_their_own_pool_and_first_region),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
