/* SPDX-License-Identifier: Apache-2.0
 *
 * A server that closes a kept connection is probed before its turn.
 */
#include "health/schedule.h"
#include "tests/support/health_server.h"
#include "tests/support/health_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MS               UINT64_C(1000000)
#define LONG_INTERVAL_MS 4000

static void pass_next(struct health_schedule *s, unsigned round_trip_ms)
{
    uint64_t now_ns = s->due_ns;
    unsigned slot = 0;
    bool changed = false;
    assert_int_equal(health_schedule_step(s, now_ns, &slot, &changed), HEALTH_STEP_START);
    health_schedule_result(s, slot, HEALTH_PASS, round_trip_ms * 1000);
    assert_int_equal(health_schedule_step(s, now_ns, &slot, &changed), HEALTH_STEP_COUNT);
}

/* Its regular probes are due at whole seconds, and the one at 0 has passed. */
static struct health_schedule schedule_of(enum gtm_health health, unsigned round_trip_ms)
{
    static const struct health_rules rules = {1000, 800, 2, 3, .adaptive = true, .remote = true};
    struct health_schedule s;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 1);
    health_schedule_init(&s, &rules, health, 0, 0, &rand);
    s.phase_ns = 0;
    pass_next(&s, round_trip_ms);
    return s;
}

static void a_server_has_a_fifth_of_the_interval_to_restart(void **state)
{
    static const struct {
        enum gtm_health health;
        unsigned round_trip_ms, closed_ms, due_ms;
    } cases[] = {{GTM_HEALTH_UP, 0, 300, 500},
                 {GTM_HEALTH_UP, 70, 300, 360},
                 {GTM_HEALTH_UP, 150, 300, 300},
                 {GTM_HEALTH_UP, 0, 900, 1000},
                 {GTM_HEALTH_DOWN, 0, 300, 1000}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct health_schedule s = schedule_of(cases[i].health, cases[i].round_trip_ms);
        health_schedule_hangup(&s, cases[i].closed_ms * MS);
        assert_int_equal(s.due_ns, cases[i].due_ms * MS);
    }
}

static void closing_again_and_again_adds_one_probe_an_interval(void **state)
{
    struct health_schedule s = schedule_of(GTM_HEALTH_UP, 150);
    unsigned probes = 0;
    for (; s.last_start_ns < 10000 * MS; probes++) {
        health_schedule_hangup(&s, s.last_start_ns + 150 * MS);
        pass_next(&s, 150);
    }
    assert_int_equal(probes, 20);
}

static void probe_now(struct world *w, const char *key)
{
    uint64_t total = world_report(w, key).probes_total;
    assert_int_equal(health_engine_check_now(w->engine, key), GTM_OK);
    world_wait_total(w, key, total + 1);
}

/* The targets share their connections. */
static void a_killed_server_is_down_before_its_next_regular_probe(void **state)
{
    static struct world w;
    static char paths[][3] = {"/a", "/b"};
    struct server *server = server_new(SERVER_OK, 0);
    world_init(&w);
    for (size_t i = 0; i < 2; i++) {
        world_add(&w, paths[i], server_port(server));
        world_monitor(&w, paths[i])->path = paths[i];
        world_monitor(&w, paths[i])->interval_ms = LONG_INTERVAL_MS;
    }
    world_apply(&w);
    for (size_t i = 0; i < 2; i++)
        world_wait(&w, paths[i], GTM_HEALTH_UP);
    for (size_t i = 0; i < 4; i++)
        probe_now(&w, paths[i % 2]);
    world_wait_probes(&w, "/a", 1);
    uint64_t killed_ms = world_now_ms();
    server_kill(server);
    world_wait(&w, "/a", GTM_HEALTH_DOWN);
    world_wait(&w, "/b", GTM_HEALTH_DOWN);
    assert_in_range(world_now_ms() - killed_ms, 0, LONG_INTERVAL_MS * 3 / 4);
    world_fini(&w);
    server_free(server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_has_a_fifth_of_the_interval_to_restart),
        cmocka_unit_test(closing_again_and_again_adds_one_probe_an_interval),
        cmocka_unit_test(a_killed_server_is_down_before_its_next_regular_probe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
