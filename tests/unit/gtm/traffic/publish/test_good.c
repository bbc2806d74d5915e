/* SPDX-License-Identifier: Apache-2.0
 *
 * Texts kept for a start that finds a file wrong: what was saved comes back, or nothing does.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/fs.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/good.h"
#include "tests/support/temp_dir.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[TEST_TEMP_DIR_BYTES], dir[128], path[160];

static int setup(void **state)
{
    (void)state;
    if (test_temp_dir_make("good", folder) != 0)
        return -1;
    snprintf(dir, sizeof(dir), "%s/data/" GTM_GOOD_FOLDER, folder);
    snprintf(path, sizeof(path), "%s/a.zone", dir);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return test_temp_dir_remove(folder);
}

static int save(const char *text, size_t len)
{
    struct gtm_error err = {0};
    return gtm_good_save(dir, "a.zone", text, len, &err);
}

/* The text that comes back, or NULL. */
static char *load(size_t *ret_len)
{
    struct gtm_error err = {0};
    char *text = NULL;
    int rc = gtm_good_load(dir, "a.zone", &text, ret_len, &err);
    assert_true(rc == GTM_OK || (rc == GTM_ENOTFOUND && !text));
    return text;
}

static void comes_back(void **state)
{
    (void)state;
    static const char *const texts[] = {"a 1\nb 2\n", "", "\n", "no end"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        size_t len = 0;
        assert_int_equal(save(texts[i], strlen(texts[i])), GTM_OK);
        char *text = load(&len);
        assert_int_equal(len, strlen(texts[i]));
        assert_string_equal(text, texts[i]);
        gtm_free(text);
    }
}

static void the_same_is_not_written_again(void **state)
{
    (void)state;
    struct stat before, after;
    assert_int_equal(save("x\n", 2), GTM_OK);
    assert_int_equal(stat(path, &before), 0);
    assert_int_equal(save("x\n", 2), GTM_OK);
    assert_int_equal(stat(path, &after), 0);
    assert_int_equal(before.st_ino, after.st_ino);
    assert_int_equal(save("y\n", 2), GTM_OK);
    assert_int_equal(stat(path, &after), 0);
    assert_int_not_equal(before.st_ino, after.st_ino);
}

/* Cut off anywhere, or with any octet changed, it counts as missing. */
static void damage_is_seen(void **state)
{
    (void)state;
    char *whole = NULL;
    size_t len = 0, n = 0;
    assert_int_equal(save("a 1\nb 2\n", 8), GTM_OK);
    assert_int_equal(gtm_fs_read(path, 1000, &whole, &len, NULL), GTM_OK);
    for (size_t at = 0; at < len; at++) {
        assert_int_equal(gtm_fs_write_quick(path, whole, at, 0600, NULL), GTM_OK);
        assert_null(load(&n));
        whole[at] ^= 1;
        assert_int_equal(gtm_fs_write_quick(path, whole, len, 0600, NULL), GTM_OK);
        assert_null(load(&n));
        whole[at] ^= 1;
    }
    assert_int_equal(unlink(path), 0);
    assert_null(load(&n));
    gtm_free(whole);
}

static void pruned_after_a_month(void **state)
{
    (void)state;
    struct gtm_error err = {0};
    struct gtm_map *names = gtm_map_new();
    assert_int_equal(gtm_map_put(names, "a.zone", names, NULL), GTM_OK);
    assert_int_equal(save("x\n", 2), GTM_OK);
    assert_int_equal(gtm_good_save(dir, "b.zone", "x\n", 2, &err), GTM_OK);
    const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char other[160];
    snprintf(other, sizeof(other), "%s/b.zone", dir);
    gtm_good_prune(dir, names);
    assert_int_equal(access(other, F_OK), 0); /* it may come back */
    assert_int_equal(utimensat(AT_FDCWD, path, long_ago, 0), 0);
    assert_int_equal(utimensat(AT_FDCWD, other, long_ago, 0), 0);
    gtm_good_prune(dir, names);
    assert_int_equal(access(path, F_OK), 0);
    assert_int_not_equal(access(other, F_OK), 0);
    gtm_map_free(names, NULL);
}

/* What gtmd itself writes needs no second copy. */
static void not_for_its_own_files(void **state)
{
    (void)state;
    char own[160];
    snprintf(own, sizeof(own), "%s/data/intent/rev-1/a.zone", folder);
    assert_false(gtm_good_wants(dir, own));
    snprintf(own, sizeof(own), "%s/database/a.zone", folder);
    assert_true(gtm_good_wants(dir, own));
    assert_false(gtm_good_wants(NULL, own));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(comes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(the_same_is_not_written_again, setup, teardown),
        cmocka_unit_test_setup_teardown(damage_is_seen, setup, teardown),
        cmocka_unit_test_setup_teardown(pruned_after_a_month, setup, teardown),
        cmocka_unit_test_setup_teardown(not_for_its_own_files, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
