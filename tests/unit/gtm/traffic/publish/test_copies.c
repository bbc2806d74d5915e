/* SPDX-License-Identifier: Apache-2.0
 *
 * Copies of zones on a disk that loses what was written last.
 */
#include "gtm/traffic/publish/copies.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "tests/support/temp_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define FIRST  "@ SOA a b 1 2 3 4 5\nwww A 192.0.2.1\n"
#define SECOND "@ SOA a b 2 2 3 4 5\nwww A 192.0.2.2\nmail A 192.0.2.3\n"

static char dir[TEST_TEMP_DIR_BYTES], path[128];
static struct gtm_copies *copies;

static int setup(void **state)
{
    (void)state;
    if (test_temp_dir_make("copies", dir) != 0)
        return -1;
    snprintf(path, sizeof(path), "%s/zones/a.test.zone", dir);
    copies = gtm_copies_new();
    return copies ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    gtm_copies_free(copies);
    return test_temp_dir_remove(dir);
}

static void keep(const char *text)
{
    assert_int_equal(gtm_copies_keep(copies, path, text, strlen(text), NULL), GTM_OK);
}

/* NULL: there is none. */
static void assert_read(const char *want)
{
    char *text = NULL;
    size_t len = 0;
    struct gtm_error err = {0};
    int rc = gtm_copies_read(copies, path, &text, &len, &err);
    assert_int_equal(rc, want ? GTM_OK : GTM_ENOTFOUND);
    if (want) {
        assert_int_equal(len, strlen(want));
        assert_string_equal(text, want);
    }
    gtm_free(text);
}

/* Also at the end of a line, where it would be a smaller zone. */
static void a_cut_is_noticed_everywhere(void **state)
{
    (void)state;
    char *whole;
    size_t len;
    keep(FIRST);
    keep(SECOND);
    assert_read(SECOND);
    assert_int_equal(gtm_fs_read(path, 4096, &whole, &len, NULL), GTM_OK);
    for (size_t cut = strlen("; gtm 1 ") + 1; cut < len; cut += 7) {
        assert_int_equal(gtm_fs_write_quick(path, whole, cut, 0640, NULL), GTM_OK);
        assert_read(FIRST);
    }
    memset(whole + len / 2, 0, len - len / 2);
    assert_int_equal(gtm_fs_write_quick(path, whole, len, 0640, NULL), GTM_OK);
    assert_read(FIRST);
    gtm_free(whole);
}

static void without_an_older_one_it_waits_for_its_primaries(void **state)
{
    (void)state;
    assert_read(NULL);
    keep(FIRST);
    assert_int_equal(gtm_fs_write_quick(path, "; gtm 1 0", 9, 0640, NULL), GTM_OK);
    assert_read(NULL);
}

static void one_of_an_earlier_version_is_read(void **state)
{
    (void)state;
    keep(SECOND);
    assert_int_equal(gtm_fs_write_quick(path, FIRST, strlen(FIRST), 0640, NULL), GTM_OK);
    assert_read(FIRST);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_cut_is_noticed_everywhere, setup, teardown),
        cmocka_unit_test_setup_teardown(without_an_older_one_it_waits_for_its_primaries, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(one_of_an_earlier_version_is_read, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
