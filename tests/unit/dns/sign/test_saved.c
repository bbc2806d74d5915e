/* SPDX-License-Identifier: Apache-2.0
 *
 * Signatures on a disk and on their way to another node, and all that can happen to them there.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "dns/sign/copy.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "tests/support/sign_world.h"
#include "tests/support/temp_dir.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char dir[TEST_TEMP_DIR_BYTES], path[128];
static struct sign_world w;
static struct dns_signed *s;
static struct dns_sign_report report;
static struct gtm_error err;

static struct dns_signed *sign(struct dns_signed *previous, const struct dns_signed *saved)
{
    struct dns_sign_spec spec = sign_world_spec(&w, previous, SIGN_WORLD_NOW_S);
    spec.saved = saved;
    struct dns_signed *made = dns_sign(&spec, &report, &err);
    assert_non_null(made);
    return made;
}

static void new_key(void)
{
    struct dns_key *key = sign_world_key(DNS_ALG_ECDSAP256, DNS_KEY_KSK);
    w.want = (struct dns_keyset){.count = 1, .keys = {{key, true, true, true, false}}};
    sign_world_make(&w);
    dns_key_unref(key); /* w.keys has it */
}

static int set_up(void **state)
{
    w = (struct sign_world){.statics = 1, .dynamics = 1, .endpoints = 1};
    new_key();
    s = sign(NULL, NULL);
    assert_int_equal(test_temp_dir_make("saved", dir), 0);
    snprintf(path, sizeof(path), "%s/z.sigs", dir);
    return dns_signed_save(s, path, &err);
}

static int tear_down(void **state)
{
    dns_signed_unref(s);
    sign_world_fini(&w);
    return test_temp_dir_remove(dir);
}

static size_t made_after_a_start(void)
{
    struct dns_signed *saved = dns_signed_load(path, &err);
    assert_non_null(saved);
    assert_int_equal(dns_signed_info(saved)->first_end_s, dns_signed_info(s)->first_end_s);
    dns_signed_unref(sign(NULL, saved));
    dns_signed_unref(saved);
    return report.made;
}

static void a_start_signs_nothing_unless_the_key_is_another(void **state)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(made_after_a_start(), 0);
    new_key();
    assert_int_equal(made_after_a_start(), dns_signed_info(s)->signatures);
    assert_false(dns_signed_worth_saving(s, 0));
    assert_true(dns_signed_worth_saving(s, 1));
}

static int load_of(const char *data, size_t len)
{
    assert_int_equal(gtm_fs_write_quick(path, data, len, 0600, &err), 0);
    assert_null(dns_signed_load(path, &err));
    assert_string_equal(err.file, path);
    return err.code;
}

static void each_cut_and_each_wrong_octet_is_noticed(void **state)
{
    char *data;
    size_t len;
    assert_int_equal(gtm_fs_read(path, 1 << 20, &data, &len, &err), 0);
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(load_of(data, i), GTM_ECORRUPT);
        assert_string_equal(err.text, "the signatures are damaged: they are cut off");
        data[i] ^= 0x10;
        assert_int_equal(load_of(data, len), i == 8 || i == 9 ? GTM_EUNSUPPORTED : GTM_ECORRUPT);
        data[i] ^= 0x10;
    }
    assert_int_equal(load_of(data, len + 1), GTM_ECORRUPT);
    data[9] = 2;
    load_of(data, len);
    assert_string_equal(err.text, "the signatures are of a newer gtm (format 2; this one reads 1)");
    gtm_free(data);
    assert_null(dns_signed_load(dir, &err));
    assert_int_equal(unlink(path), 0);
    assert_null(dns_signed_load(path, &err));
    assert_int_equal(err.code, GTM_ENOTFOUND);
}

static void a_full_disk_leaves_the_old_file(void **state)
{
    for (unsigned n = 1; n <= 4; n++) {
        gtm_fs_fail_at(n, ENOSPC);
        assert_int_equal(dns_signed_save(s, path, &err), GTM_ENOSPACE);
        assert_int_equal(made_after_a_start(), 0);
    }
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(dir) | mkdir(dir, 0700), 0); /* nothing else was in it */
}

static struct dns_signed *fetch(const struct dns_signed *has, size_t *ret_pieces)
{
    struct gtm_buf octets = {0};
    struct dns_piece wants[3], piece;
    dns_signed_index(s, &octets);
    struct dns_copy *copy = dns_copy_new(octets.data, octets.len, &err);
    assert_non_null(copy);
    dns_copy_borrow(copy, has);
    *ret_pieces = 0;
    for (size_t count; (count = dns_copy_wants(copy, wants, 3, 1 << 20)) > 0;
         *ret_pieces += count) {
        assert_null(dns_copy_whole(copy));
        gtm_buf_clear(&octets);
        for (size_t i = 0; i < count; i++) {
            assert_true(dns_signed_piece(s, wants[i].print, &piece));
            gtm_buf_add(&octets, piece.data, piece.bytes);
        }
        assert_int_equal(dns_copy_take(copy, octets.data, octets.len, &err), 0);
    }
    assert_int_equal(dns_copy_take(copy, "x", 1, &err), GTM_ECORRUPT);
    struct dns_signed *whole = dns_copy_whole(copy);
    assert_true(dns_signed_print(whole) == dns_signed_print(s));
    dns_copy_free(copy);
    gtm_buf_fini(&octets);
    return whole;
}

static void edit(const char *more)
{
    w.more = more;
    sign_world_make(&w);
    struct dns_signed *next = sign(s, NULL);
    assert_true(dns_signed_print(next) != dns_signed_print(s));
    dns_signed_unref(s);
    s = next;
}

static void another_node_fetches_all_once_and_then_what_is_new(void **state)
{
    size_t pieces;
    w.statics = 4500;
    edit("x TXT one");
    struct dns_signed *first = fetch(NULL, &pieces);
    assert_int_equal(pieces, 8);
    edit("x TXT two");
    struct dns_signed *second = fetch(first, &pieces);
    assert_int_equal(pieces, 1);
    dns_signed_unref(first);
    dns_signed_unref(sign(NULL, second));
    assert_int_equal(report.made, 0);
    dns_signed_unref(second);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_start_signs_nothing_unless_the_key_is_another),
        TEST(each_cut_and_each_wrong_octet_is_noticed),
        TEST(a_full_disk_leaves_the_old_file),
        TEST(another_node_fetches_all_once_and_then_what_is_new),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
