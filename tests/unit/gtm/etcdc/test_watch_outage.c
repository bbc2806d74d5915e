/* SPDX-License-Identifier: Apache-2.0
 *
 * What a watch costs a real etcd that has lost its quorum. Each stream is a new connection.
 */
#include "tests/unit/gtm/etcdc/live_fixture.h"

static bool fresh, changed;

static void on_event(void *arg, const struct etcdc_event *event)
{
    if (event->type == ETCDC_FRESH || event->type == ETCDC_STALE)
        fresh = event->type == ETCDC_FRESH;
    changed |= event->type == ETCDC_PUT;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

static bool is_clear(void *flag)
{
    return !is_set(flag);
}

static void an_outage_does_not_cost_a_stream_on_each_beat(void **state)
{
    struct etcd_server *server = *state;
    struct live live = {.loop = gtm_loop_new()};
    const struct etcdc_watch_opts opts = {.key = etcdc_str("/key"), .stale_ms = 1500};
    struct etcdc_counters before, after;
    live.client = live_client(live.loop, server, 1, 0);
    struct etcdc_watch *watch = etcdc_watch(live.client, &opts, on_event, NULL);
    assert_true(live_run(live.loop, 30000, is_set, &fresh));

    etcd_server_pause(server, 1);
    etcd_server_pause(server, 2);
    assert_true(live_run(live.loop, 30000, is_clear, &fresh));
    etcdc_counters(live.client, &before);
    live_run(live.loop, 6000, NULL, NULL); /* twenty beats */
    etcdc_counters(live.client, &after);
    etcd_server_resume(server, 1);
    etcd_server_resume(server, 2);
    assert_in_range(after.watches_restarted - before.watches_restarted, 0, 10);

    assert_true(live_run(live.loop, 30000, is_set, &fresh));
    live_put(&live, "/key", "1", 0);
    assert_true(live_run(live.loop, 30000, is_set, &changed));
    etcdc_watch_close(watch);
    etcdc_free(live.client);
    gtm_loop_free(live.loop);
}

static int start(void **state)
{
    *state = etcd_server_new(&(struct etcd_server_want){.members = 3});
    return 0;
}

static int stop(void **state)
{
    etcd_server_free(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_outage_does_not_cost_a_stream_on_each_beat),
    };
    return etcd_server_have() ? cmocka_run_group_tests(tests, start, stop) : 0;
}
