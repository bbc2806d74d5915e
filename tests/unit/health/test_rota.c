/* SPDX-License-Identifier: Apache-2.0
 *
 * Engines that share an interval: each keeps its place in it.
 */
#include "health/schedule.h"
#include "tests/support/health_server.h"
#include "tests/support/health_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define MS          UINT64_C(1000000)
#define INTERVAL_MS 600
#define TARGETS     8

/* The probe that is due starts and passes; how long until the next? */
static uint64_t next_after_ms(struct health_schedule *s, unsigned in_ms)
{
    uint64_t now_ns = s->due_ns;
    unsigned slot = 0;
    bool changed = false;
    health_schedule_phase(s, now_ns, in_ms);
    assert_int_equal(health_schedule_step(s, now_ns, &slot, &changed), HEALTH_STEP_START);
    health_schedule_result(s, slot, HEALTH_PASS, 100);
    assert_int_equal(health_schedule_step(s, now_ns, &slot, &changed), HEALTH_STEP_COUNT);
    return (s->due_ns - now_ns) / MS;
}

static void a_phase_moves_without_extra_probes(void **state)
{
    const struct health_rules rules = {
        .interval_ms = 1000, .timeout_ms = 500, .fall = 2, .rise = 2};
    struct health_schedule s;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 1);
    health_schedule_init(&s, &rules, GTM_HEALTH_UP, 5000 * MS, HEALTH_FIRST_MS, &rand);
    assert_int_equal(next_after_ms(&s, 300), 300);
    assert_int_equal(next_after_ms(&s, 1), 1000); /* as two clocks round */
    assert_int_equal(next_after_ms(&s, 999), 1000);
    assert_int_equal(next_after_ms(&s, 800), 800);
    assert_int_equal(next_after_ms(&s, 100), 1100);
    assert_int_equal(next_after_ms(&s, 0), 1000);
}

static void a_grid_moves_the_phase_and_keeps_the_interval(void **state)
{
    const struct health_rules rules = {
        .interval_ms = 1000, .timeout_ms = 500, .fall = 2, .rise = 2};
    struct health_schedule s;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 1);
    health_schedule_init(&s, &rules, GTM_HEALTH_UP, 5000 * MS, HEALTH_FIRST_MS, &rand);
    s.grid_ms = 10;
    assert_in_range(next_after_ms(&s, 300), 300, 310);
    for (int round = 0; round < 5; round++) {
        assert_int_equal(s.due_ns % (10 * MS), 0);
        unsigned in_ms = (unsigned)((s.phase_ns + 9000 * MS - s.due_ns) % (1000 * MS) / MS);
        assert_int_equal(next_after_ms(&s, in_ms), 1000);
    }
}

/* Both have one seed: left to themselves they would look at the same moments. */
static void regions_look_one_after_the_other(void **state)
{
    static struct world w[2];
    static const char *const keys[TARGETS] = {"a", "b", "c", "d", "e", "f", "g", "h"};
    struct server *servers[TARGETS];
    for (size_t t = 0; t < TARGETS; t++)
        servers[t] = server_new(SERVER_OK, 0);
    for (uint16_t i = 0; i < 2; i++) {
        world_init(&w[i]);
        health_engine_rota(w[i].engine, i, 3);
        for (size_t t = 0; t < TARGETS; t++) {
            world_add(&w[i], keys[t], server_port(servers[t]));
            world_monitor(&w[i], keys[t])->interval_ms = INTERVAL_MS;
        }
        world_apply(&w[i]);
    }
    world_wait(&w[0], "a", GTM_HEALTH_UP);
    world_wait(&w[1], "a", GTM_HEALTH_UP);
    for (size_t round = 0, right = 0; right < TARGETS; round++) {
        assert_true(round < 30);
        world_wait_probes(&w[1], "a", 1);
        for (right = 0; right < TARGETS; right++) {
            int64_t first_ms = world_report(&w[0], keys[right]).last_wall_ms % INTERVAL_MS;
            int64_t later_ms =
                (world_report(&w[1], keys[right]).last_wall_ms - first_ms) % INTERVAL_MS;
            if (llabs(later_ms - INTERVAL_MS / 3) > INTERVAL_MS / 6)
                break;
        }
    }
    world_fini(&w[0]);
    world_fini(&w[1]);
    for (size_t t = 0; t < TARGETS; t++)
        server_free(servers[t]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_phase_moves_without_extra_probes),
        cmocka_unit_test(a_grid_moves_the_phase_and_keeps_the_interval),
        cmocka_unit_test(regions_look_one_after_the_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
