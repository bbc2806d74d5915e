/* SPDX-License-Identifier: Apache-2.0
 *
 * Chunks on a node's disk: what an apply under way has put there stays while another revision comes
 * into force; what is old and in no revision goes. Revisions that are damaged, and what of them can
 * be made again. Starts of a whole node: tests/e2e/daemon/test_start_cluster.py.
 */
#include "gtm/config/disk.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/revision/manifest.h"
#include "tests/support/temp_dir.h"
#include "tests/support/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static char dir[TEST_TEMP_DIR_BYTES];
static time_t step_s; /* of the time of day */

time_t time(time_t *ret)
{
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    if (ret)
        *ret = now.tv_sec + step_s;
    return now.tv_sec + step_s;
}

static struct gtm_blob_ref put(const char *text)
{
    struct gtm_error err = {0};
    struct gtm_blob_ref blob = {.bytes = (uint32_t)strlen(text)};
    assert_true(gtm_sha256_hex(text, strlen(text), blob.sha256));
    assert_int_equal(gtm_intent_disk_put(dir, &blob, text, &err), 0);
    return blob;
}

/* A revision is written, and then in force unless this node refuses it. */
static void written(int64_t rev, const char *text)
{
    struct gtm_error err = {0};
    struct gtm_manifest *m = gtm_manifest_new();
    char *folder = NULL;
    put(text);
    assert_int_equal(gtm_manifest_add(m, GTM_MANIFEST_MAIN, text, strlen(text), &err), 0);
    m->rev = rev;
    assert_int_equal(gtm_intent_disk_write(dir, m, false, &folder, &err), 0);
    gtm_free(folder);
    gtm_manifest_free(m);
}

static void revision(int64_t rev, const char *text)
{
    struct gtm_error err = {0};
    written(rev, text);
    assert_int_equal(gtm_intent_disk_set_current(dir, rev, NULL, &err), 0);
}

static void age(const struct gtm_blob_ref *blob)
{
    char path[TEST_TEMP_DIR_BYTES + 100];
    struct timespec old = {.tv_sec = time(NULL) - 7200}, times[2] = {old, old};
    snprintf(path, sizeof(path), "%s/intent/blobs/%s", dir, blob->sha256);
    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

static void what_is_being_applied_stays(void **state)
{
    (void)state;
    assert_int_equal(test_temp_dir_make("disk", dir), 0);
    struct gtm_blob_ref young = put("young"), old = put("old"), again = put("again"),
                        found = put("found"), used = put("one");
    age(&old);
    age(&again);
    age(&found);
    age(&used);
    put("again");                                  /* it is there, and yet it is put */
    assert_true(gtm_intent_disk_has(dir, &found)); /* somebody counts on it */
    revision(1, "one");
    age(&used);
    revision(2, "two");
    assert_true(gtm_intent_disk_has(dir, &young));
    assert_true(gtm_intent_disk_has(dir, &again));
    assert_true(gtm_intent_disk_has(dir, &found));
    assert_true(gtm_intent_disk_has(dir, &used)); /* of the revision before */
    assert_false(gtm_intent_disk_has(dir, &old));
    age(&young);
    revision(3, "three");
    assert_false(gtm_intent_disk_has(dir, &young));
    assert_int_equal(test_temp_dir_remove(dir), 0);
}

static void a_step_of_the_clock_makes_no_chunk_old(void **state)
{
    (void)state;
    assert_int_equal(test_temp_dir_make("disk", dir), 0);
    revision(1, "one");
    struct gtm_blob_ref before = put("before");
    step_s = 7200;
    struct gtm_blob_ref after = put("after");
    revision(2, "two");
    step_s = 0;
    assert_true(gtm_intent_disk_has(dir, &before));
    assert_true(gtm_intent_disk_has(dir, &after));
    assert_int_equal(test_temp_dir_remove(dir), 0);
}

/* A file of data_dir/intent; text NULL: it is removed. */
static void spoil(const char *name, const char *text)
{
    char path[TEST_TEMP_DIR_BYTES + 100];
    snprintf(path, sizeof(path), "%s/intent/%s", dir, name);
    assert_int_equal(unlink(path), 0);
    if (text)
        test_write_file(path, text);
}

static void spoil_chunk(const struct gtm_blob_ref *blob, const char *text)
{
    char name[GTM_SHA256_HEX_BYTES + 8];
    snprintf(name, sizeof(name), "blobs/%s", blob->sha256);
    spoil(name, text);
}

static void assert_kept(int64_t first, int64_t second)
{
    int64_t revs[GTM_INTENT_FOUND] = {0};
    struct gtm_error err = {0};
    size_t want = (first ? 1u : 0u) + (second ? 1u : 0u);
    assert_int_equal(gtm_intent_disk_kept(dir, revs, &err), want);
    assert_int_equal(err.code, 0);
    assert_int_equal(revs[0], first);
    assert_int_equal(revs[1], second);
}

#define FILE_2 "rev-0000000002/cluster.yaml"

static void a_damaged_revision_is_made_again(void **state)
{
    (void)state;
    struct gtm_error err = {0};
    assert_int_equal(test_temp_dir_make("disk", dir), 0);
    assert_kept(0, 0);
    assert_int_equal(gtm_intent_disk_check_current(dir, &err), 0); /* there never was one */
    revision(1, "one");
    revision(2, "two");
    assert_int_equal(gtm_intent_disk_check_current(dir, &err), 0);
    static const struct {
        const char *name, *text;
    } cases[] = {{FILE_2, "tw"},
                 {FILE_2, "twO"},
                 {FILE_2, "two and more"},
                 {FILE_2, NULL},
                 {"rev-0000000002/manifest.json", "{"},
                 {"rev-0000000002/manifest.json", NULL}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        spoil(cases[i].name, cases[i].text);
        assert_int_not_equal(gtm_intent_disk_check_current(dir, &err), 0);
        assert_non_null(strstr(err.file, cases[i].name));
        assert_int_equal(gtm_intent_disk_mend(dir, 2, &err), 0);
        assert_int_equal(gtm_intent_disk_check_current(dir, &err), 0);
    }
    spoil("current", NULL);
    assert_int_not_equal(gtm_intent_disk_check_current(dir, &err), 0);
    assert_kept(2, 1);
    assert_int_equal(gtm_intent_disk_point(dir, 2, &err), 0);
    assert_int_equal(gtm_intent_disk_check_current(dir, &err), 0);
    assert_int_equal(test_temp_dir_remove(dir), 0);
}

/* Their length is right, and nobody may count on them. */
static void damaged_chunks(void **state)
{
    (void)state;
    struct gtm_error err = {0};
    assert_int_equal(test_temp_dir_make("disk", dir), 0);
    revision(2, "two");
    struct gtm_blob_ref two = put("two");
    spoil_chunk(&two, "2wo");
    put("two"); /* whoever puts it can count on it */
    spoil(FILE_2, NULL);
    assert_int_equal(gtm_intent_disk_mend(dir, 2, &err), 0);
    spoil_chunk(&two, "2wo");
    spoil(FILE_2, "half");
    assert_int_equal(gtm_intent_disk_mend(dir, 2, &err), GTM_ECORRUPT);
    assert_non_null(strstr(err.file, FILE_2)); /* not: which chunk */
    put("two");
    assert_true(gtm_intent_disk_has(dir, &two));
    spoil_chunk(&two, "2wo");
    assert_false(gtm_intent_disk_has(dir, &two));
    assert_int_equal(test_temp_dir_remove(dir), 0);
}

/* The one before is the last that was served, not one that this node refused meanwhile. */
static void the_one_before_was_served(void **state)
{
    (void)state;
    struct gtm_error err = {0};
    assert_int_equal(test_temp_dir_make("disk", dir), 0);
    revision(1, "one");
    written(2, "refused");
    assert_kept(1, 0);
    revision(3, "three");
    assert_kept(3, 1);
    assert_int_equal(gtm_intent_disk_mend(dir, 1, &err), 0);
    assert_int_not_equal(gtm_intent_disk_mend(dir, 2, &err), 0); /* gone */
    revision(2, "back"); /* a restored snapshot: numbers begin anew */
    assert_kept(2, 3);
    /* One that is damaged beyond repair is no good as the one before. */
    struct gtm_blob_ref back = put("back");
    spoil_chunk(&back, NULL);
    spoil(FILE_2, NULL);
    revision(4, "four");
    assert_kept(4, 3);
    assert_int_equal(test_temp_dir_remove(dir), 0);
}

static void revisions_of_paths(void **state)
{
    (void)state;
    assert_int_equal(gtm_intent_disk_rev("/d", "/d/intent/rev-0000000012/cluster.yaml"), 12);
    static const char *const none[] = {
        "(no configuration yet)",           "cluster.yaml",
        "/etc/rev-0000000012/cluster.yaml", "/d/intent/try-abcdef/cluster.yaml",
        "/d/intent/rev-/cluster.yaml",      "/d/intent/rev-0000000012.json"};
    for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++)
        assert_int_equal(gtm_intent_disk_rev("/d", none[i]), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_being_applied_stays),
        cmocka_unit_test(a_step_of_the_clock_makes_no_chunk_old),
        cmocka_unit_test(a_damaged_revision_is_made_again),
        cmocka_unit_test(damaged_chunks),
        cmocka_unit_test(the_one_before_was_served),
        cmocka_unit_test(revisions_of_paths),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
