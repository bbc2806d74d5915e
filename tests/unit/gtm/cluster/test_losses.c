/* SPDX-License-Identifier: Apache-2.0
 *
 * What a restored etcd has lost: what this node has beside what etcd has, and what comes of it.
 */
#include "gtm/cluster/losses.h"

#include "gtm/base/mem.h"
#include "gtm/config/disk.h"
#include "tests/support/temp_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define NOW_MS INT64_C(1795194000000)

static char dir[TEST_TEMP_DIR_BYTES];

static struct gtm_store_pair pair(const char *key, const char *here, const char *there)
{
    return (struct gtm_store_pair){.key = key,
                                   .here = here,
                                   .there = there,
                                   .here_len = here ? strlen(here) : 0,
                                   .there_len = there ? strlen(there) : 0};
}

static struct gtm_losses *losses_of(const struct gtm_store_pair *pairs, size_t count)
{
    struct gtm_losses *l = gtm_losses_new(pairs, count);
    assert_non_null(l);
    gtm_losses_work(l, dir, NOW_MS);
    assert_int_equal(l->code, GTM_OK);
    return l;
}

static char *order(enum gtm_admin admin, const char *owner, int64_t until_ms)
{
    struct gtm_order o = {.admin = admin, .since_ms = NOW_MS - 5000, .until_ms = until_ms};
    snprintf(o.owner, sizeof(o.owner), "%s", owner);
    snprintf(o.reason, sizeof(o.reason), "why %s", owner);
    char *text = gtm_order_print(&o);
    assert_non_null(text);
    return text;
}

static void orders_given_withdrawn_and_changed(void **state)
{
    char *down = order(GTM_ADMIN_DOWN, "alice", 0), *drain = order(GTM_ADMIN_DRAIN, "bob", 0);
    char *over = order(GTM_ADMIN_DOWN, "carl", NOW_MS - 1);
    const struct gtm_store_pair pairs[] = {
        pair("override/endpoint/www/changed", down, drain),
        pair("override/endpoint/www/given", down, NULL),
        pair("override/endpoint/www/given-and-over", over, NULL),
        pair("override/endpoint/www/same", down, down),
        pair("override/endpoint/www/withdrawn", NULL, drain),
        pair("override/endpoint/www/withdrawn-and-over", NULL, over),
        pair("override/pool/damaged", "{", NULL),
    };
    static const struct {
        const char *subject, *was, *now, *owner;
    } want[] = {
        {"endpoint/www/changed", "down", "drain", "alice"},
        {"endpoint/www/given", "down", "auto", "alice"},
        {"endpoint/www/withdrawn", "auto", "drain", "bob"},
    };
    struct gtm_losses *l = losses_of(pairs, sizeof(pairs) / sizeof(pairs[0]));
    assert_int_equal(l->count, 3);
    assert_int_equal(l->keep_count, 3);
    for (size_t i = 0; i < 3; i++) {
        assert_string_equal(l->items[i].kind, "order");
        assert_string_equal(l->items[i].subject, want[i].subject);
        assert_string_equal(l->items[i].was, want[i].was);
        assert_string_equal(l->items[i].now, want[i].now);
        assert_string_equal(l->items[i].owner, want[i].owner);
        assert_true(l->items[i].can_keep);
    }
    assert_int_equal(l->keep[0].kind, GTM_STORE_PUT);
    assert_string_equal(l->keep[0].value, down);
    assert_int_equal(l->keep[2].kind, GTM_STORE_DELETE);
    assert_string_equal(l->keep[2].key, "override/endpoint/www/withdrawn");
    gtm_losses_free(l);
    gtm_free(down);
    gtm_free(drain);
    gtm_free(over);
}

/* --- the intent --- */

struct revision {
    char key[GTM_MANIFEST_KEY_BYTES];
    char *text, *cur;
};

/* A revision whose only file has this text; its chunk is on disk unless `gone`. */
static struct revision revision(int64_t rev, const char *file, bool gone)
{
    struct revision r;
    struct gtm_manifest *m = gtm_manifest_new();
    struct gtm_error err = {0};
    m->rev = rev;
    m->time_ms = NOW_MS;
    m->who = gtm_strdup("dora");
    assert_int_equal(gtm_manifest_add(m, GTM_MANIFEST_MAIN, file, strlen(file), &err), 0);
    if (!gone)
        assert_int_equal(gtm_intent_disk_put(dir, &m->files[0].blobs[0], file, &err), 0);
    r.text = gtm_manifest_print(m);
    char sha256[GTM_SHA256_HEX_BYTES];
    assert_true(gtm_sha256_hex(r.text, strlen(r.text), sha256));
    r.cur = gtm_intent_cur_print(rev, sha256, 0);
    gtm_manifest_key(rev, r.key);
    gtm_manifest_free(m);
    return r;
}

static void revision_free(struct revision *r)
{
    gtm_free(r->text);
    gtm_free(r->cur);
}

/* Nodes serve revision 7, etcd has gone back to 5. */
static void the_revision_in_force_can_be_kept(void **state)
{
    struct revision r5 = revision(5, "five\n", false), r6 = revision(6, "six\n", true),
                    r7 = revision(7, "seven\n", false);
    const struct gtm_store_pair pairs[] = {
        pair("head/audit",
             "{\"v\":1,\"seq\":9,\"first\":1,\"hash\":"
             "\"0000000000000000000000000000000000000000000000000000000000000000\"}",
             NULL),
        pair(GTM_INTENT_CUR_KEY, r7.cur, r5.cur),
        pair(r5.key, r5.text, r5.text),
        pair(r6.key, r6.text, NULL),
        pair(r7.key, r7.text, NULL),
    };
    struct gtm_losses *l = losses_of(pairs, 5);
    assert_int_equal(l->count, 3);
    assert_string_equal(l->items[0].subject, "intent/6");
    assert_string_equal(l->items[0].was, "in the history");
    assert_false(l->items[0].can_keep);
    assert_string_equal(l->items[1].subject, "intent/7");
    assert_string_equal(l->items[1].was, "active");
    assert_string_equal(l->items[1].now, "5 is active");
    assert_string_equal(l->items[1].owner, "dora");
    assert_true(l->items[1].can_keep);
    assert_string_equal(l->items[2].was, "up to entry 9");
    assert_int_equal(l->keep_count, 3); /* the chunk, and then what names it */
    assert_string_equal(l->keep[0].value, "seven\n");
    assert_int_equal(strncmp(l->keep[0].key, GTM_BLOB_PREFIX, strlen(GTM_BLOB_PREFIX)), 0);
    assert_string_equal(l->keep[1].key, r7.key);
    assert_string_equal(l->keep[2].key, GTM_INTENT_CUR_KEY);
    assert_string_equal(l->keep[2].value, r7.cur);
    gtm_losses_free(l);
    revision_free(&r5);
    revision_free(&r6);
    revision_free(&r7);
}

/* Somebody has applied to the restored store since, or a chunk is lost: nothing is written half. */
static void a_revision_that_cannot_be_kept(void **state)
{
    struct revision r5 = revision(5, "five\n", false), other = revision(6, "another six\n", false),
                    r7 = revision(7, "seven again\n", false), lost = revision(7, "lost\n", true);
    const struct gtm_store_pair others[] = {
        pair(GTM_INTENT_CUR_KEY, r7.cur, other.cur),
        pair(r5.key, r5.text, r5.text),
        pair(other.key, NULL, other.text),
        pair(r7.key, r7.text, NULL),
    };
    const struct gtm_store_pair gone[] = {
        pair(GTM_INTENT_CUR_KEY, lost.cur, r5.cur),
        pair(r5.key, r5.text, r5.text),
        pair(lost.key, lost.text, NULL),
    };
    for (int i = 0; i < 2; i++) {
        struct gtm_losses *l = i ? losses_of(gone, 3) : losses_of(others, 4);
        assert_int_equal(l->count, 1);
        assert_string_equal(l->items[0].subject, "intent/7");
        assert_string_equal(l->items[0].now, i ? "5 is active" : "6 is active");
        assert_false(l->items[0].can_keep);
        assert_int_equal(l->keep_count, 0);
        gtm_losses_free(l);
    }
    revision_free(&r5);
    revision_free(&other);
    revision_free(&r7);
    revision_free(&lost);
}

static void memory_may_fail(void **state)
{
    char *down = order(GTM_ADMIN_DOWN, "alice", 0);
    struct revision r5 = revision(5, "five\n", false), r7 = revision(7, "seven\n", false);
    const struct gtm_store_pair pairs[] = {
        pair(GTM_INTENT_CUR_KEY, r7.cur, r5.cur),
        pair(r5.key, r5.text, r5.text),
        pair(r7.key, r7.text, NULL),
        pair("override/pool/www", down, NULL),
    };
    bool whole = false;
    for (uint64_t n = 1; !whole; n++) {
        gtm_mem_fail_at(n, 0);
        struct gtm_losses *l = gtm_losses_new(pairs, 4);
        if (l)
            gtm_losses_work(l, dir, NOW_MS);
        gtm_mem_fail_at(0, 0);
        whole = l && !l->code && l->count == 2 && l->keep_count == 4;
        for (size_t i = 0; l && !l->code && i < l->count; i++) /* never half of a revision */
            if (strcmp(l->items[i].kind, "intent") == 0)
                assert_true(l->items[i].can_keep ? l->keep_count >= 3 : l->keep_count <= 1);
        gtm_losses_free(l);
        assert_true(n < 1000);
    }
    revision_free(&r5);
    revision_free(&r7);
    gtm_free(down);
}

static int setup(void **state)
{
    return test_temp_dir_make("losses", dir);
}

static int teardown(void **state)
{
    return test_temp_dir_remove(dir);
}

static void written_records_and_fleet_commands_are_listed(void **state)
{
    const struct gtm_store_pair pairs[] = {{"capacity/word/www", "1", NULL, 1, 0},
                                           {"records/a.example/000000000002", "2", NULL, 1, 0},
                                           {"records/a.example/head", "2", "1", 1, 1},
                                           {"records/b.example/head", "1", "1", 1, 1}};
    struct gtm_losses *l = gtm_losses_new(pairs, 4);
    gtm_losses_work(l, NULL, 1);
    assert_int_equal(l->count, 2);
    assert_string_equal(l->items[0].subject, "fleet/www");
    assert_string_equal(l->items[1].subject, "records/a.example");
    assert_int_equal(l->keep_count, 0);
    gtm_losses_free(l);
}

static void no_revocation_is_lost_on_either_side(void **state)
{
    const struct gtm_store_pair pairs[] = {pair("person/here", "{\"revoked_ms\":1}", "{}"),
                                           pair("person/there", "{}", "{\"revoked_ms\":1}")};
    struct gtm_losses *l = losses_of(pairs, 2);
    assert_int_equal(l->access_count, 1);
    assert_string_equal(l->keep[l->keep_count - 1].key, "person/here");
    gtm_losses_free(l);
}

static void lost_access_is_kept_without_being_asked(void **state)
{
    const struct gtm_loss order = {.kind = "order", .can_keep = true};
    assert_true(gtm_loss_is_kept(&(struct gtm_loss){.kind = "access", .can_keep = true}, false));
    assert_false(gtm_loss_is_kept(&order, false));
    assert_true(gtm_loss_is_kept(&order, true));
    assert_false(gtm_loss_is_kept(&(struct gtm_loss){.kind = "audit"}, true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_access_is_kept_without_being_asked),
        cmocka_unit_test(written_records_and_fleet_commands_are_listed),
        cmocka_unit_test(no_revocation_is_lost_on_either_side),
        cmocka_unit_test(orders_given_withdrawn_and_changed),
        cmocka_unit_test(the_revision_in_force_can_be_kept),
        cmocka_unit_test(a_revision_that_cannot_be_kept),
        cmocka_unit_test(memory_may_fail),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
