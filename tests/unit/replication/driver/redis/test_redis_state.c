/* SPDX-License-Identifier: Apache-2.0
 *
 * The Redis driver's saved state, after a power cut and while it cannot be read. The member has no
 * start file, so no server is asked.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "replication/driver/redis/redis_int.h"
#include "tests/support/temp_dir.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char dir[TEST_TEMP_DIR_BYTES], path[RD_PATH_BYTES];
static struct repl_findings findings;

static void inspect(struct rd *rd)
{
    static const struct repl_spec spec = {.members_count = 1};
    static const struct repl_call call = {.spec = &spec};
    struct repl_database db = {0};
    memset(&findings, 0, sizeof(findings));
    rd->driver.ops->inspect(&rd->driver, &call, &db, &findings);
}

static struct rd *start_agent(void)
{
    static const struct gtm_node_member member;
    struct rd *rd = (struct rd *)repl_redis_open(
        &(struct repl_driver_opts){.data = dir, .state = dir, .member = &member});
    assert_non_null(rd);
    rd_state_path(rd, "mind.json", path);
    inspect(rd);
    return rd;
}

static void promote_and_end(uint32_t timeline)
{
    struct rd *rd = start_agent();
    rd->saved.next = timeline;
    assert_true(rd_save_durably(rd));
    rd->saved = (struct rd_saved_state){.timeline = timeline, .wrote = true};
    rd_save(rd);
    rd->driver.ops->close(&rd->driver);
}

static void a_power_cut_does_not_free_a_timeline(void **state)
{
    for (uint32_t timeline = 2; timeline <= 3; timeline++) {
        promote_and_end(timeline);
        assert_int_equal(truncate(path, 0), 0);
        struct rd *rd = start_agent();
        assert_int_equal(rd->saved.spent, timeline);
        assert_true(rd_save_durably(rd));
        rd->driver.ops->close(&rd->driver);
    }
}

static void an_unreadable_file_stops_no_promotion(void **state)
{
    promote_and_end(5);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(symlink(path, path), 0); /* not even root can open it */
    struct rd *rd = start_agent();
    assert_int_equal(rd->saved.spent, 5);
    assert_true(rd_save_durably(rd));
    rd->driver.ops->close(&rd->driver);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_power_cut_does_not_free_a_timeline),
        cmocka_unit_test(an_unreadable_file_stops_no_promotion),
    };
    if (test_temp_dir_make("redis", dir) != 0)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return test_temp_dir_remove(dir) != 0 || failed;
}
