/* SPDX-License-Identifier: Apache-2.0
 *
 * Which links in exec_dir are followed.
 */
#include "gtm/base/spawn.h"

#include "tests/support/temp_dir.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define OUT "a: not a regular file, but a link that leads out of exec_dir"

static void make(const char *path, mode_t mode, bool folder)
{
    assert_int_equal(folder ? mkdir(path, 0700) : close(creat(path, 0600)), 0);
    assert_int_equal(chmod(path, mode), 0);
}

static void test_links_are_followed_while_they_stay_inside(void **state)
{
    static const struct {
        const char *to; /* one that begins with '/' is from the test's folder */
        const char *why;
    } cases[] = {
        {"..data/ok", NULL},
        {"./..data/..//..1/ok", NULL},
        {"/exec/..data/ok", NULL},
        {"../exec2/ok", OUT},
        {"/exec2/ok", OUT},
        {"..data/../../exec2/ok", OUT},
        {"out/ok", OUT},
        {"../exec/..data/ok", OUT},
        {"/exec2/back", OUT},
        {"open/ok", "a: group or others can write to a folder that its link leads through"},
        {"..data/writable", "a: group or others can write to it"},
        {"..data/gone", "a: there is no such program in exec_dir"},
        {"..data", "a: not a regular file"},
        {"a", "a: Too many levels of symbolic links"},
    };
    char top[PATH_MAX], dir[PATH_MAX + 8], to[PATH_MAX + 32], why[GTM_SPAWN_WHY_BYTES];
    (void)state;
    assert_int_equal(test_temp_dir_make("spawn", top), 0);
    assert_int_equal(chdir(top), 0);
    snprintf(dir, sizeof(dir), "%s/exec", top);
    make("exec", 0755, true);
    make("exec/..1", 02755, true);
    make("exec/..1/ok", 0555, false);
    make("exec/..1/writable", 0775, false);
    make("exec/open", 0777, true);
    make("exec/open/ok", 0555, false);
    make("exec2", 0755, true);
    make("exec2/ok", 0555, false);
    assert_int_equal(symlink("..1", "exec/..data") | symlink("../exec2", "exec/out") |
                         symlink("../exec/..1/ok", "exec2/back"),
                     0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(to, sizeof(to), "%s%s", cases[i].to[0] == '/' ? top : "", cases[i].to);
        assert_int_equal(symlink(to, "exec/a"), 0);
        assert_string_equal(gtm_spawn_allowed(dir, "a", why) ? to : why,
                            cases[i].why ? cases[i].why : to);
        assert_int_equal(unlink("exec/a"), 0);
    }
    assert_false(gtm_spawn_allowed("exec/open", "ok", why));
    assert_string_equal(why, "exec_dir exec/open: group or others can write to it");
    assert_int_equal(chdir("/"), 0);
    test_temp_dir_remove(top);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_links_are_followed_while_they_stay_inside),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
