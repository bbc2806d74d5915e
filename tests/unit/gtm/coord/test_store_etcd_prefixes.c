/* SPDX-License-Identifier: Apache-2.0
 *
 * A store of a few prefixes beside a whole one, over a real etcd.
 */
#include "etcd_real.h"

#include "gtm/coord/audit.h"

static const char *const prefixes[] = {"group/", "head/", "operation/", "run/", NULL};
static struct node *const whole = &nodes[0], *const narrow = &nodes[1];

static void open_both(void)
{
    narrow->prefixes = prefixes;
    open_all(2);
    WAIT(info_of(narrow).epoch == 1 && info_of(whole).epoch == 1);
}

static void audit(struct node *node, struct outcome *o)
{
    struct gtm_audit_entry entry = {.who = "a", .role = "admin", .node = node->name, .verb = "v"};
    assert_int_equal(gtm_audit_commit(node->store, &entry, NULL, 0, done, o), 0);
}

static void it_has_its_prefixes_and_no_more(void **state)
{
    NEED_ETCD();
    open_both();
    struct etcdc_counters before, after;
    etcdc_counters(narrow->client, &before);
    must_put(whole, "obs/us/www", "1");
    must_put(whole, "verdict/www", "1");
    must_put(whole, "run/a", "1");
    WAIT(has(narrow, "run/a", "1"));
    etcdc_counters(narrow->client, &after);
    assert_int_equal(after.events - before.events, 1);
    for (char n[] = "1"; n[0] <= '9'; n[0]++) {
        struct gtm_store_change all[] = {
            put("group/a/own", n, GTM_STORE_ANY), put("operation/1", n, GTM_STORE_ANY),
            put("obs/x", n, GTM_STORE_ANY), put("run/a", n, GTM_STORE_ANY)};
        assert_int_equal(commit(narrow, all, 4).code, 0);
        assert_true(has(narrow, "group/a/own", n) && has(narrow, "operation/1", n) &&
                    has(narrow, "run/a", n) && has(narrow, "obs/x", NULL));
        struct outcome a = {0}, b = {0};
        audit(whole, &a);
        audit(narrow, &b);
        WAIT(a.calls && b.calls);
        assert_int_equal(a.code | b.code, 0);
    }
}

static void it_follows_a_restore_and_refuses_a_wipe(void **state)
{
    NEED_ETCD();
    open_both();
    char path[128];
    struct outcome saved = {0}, audited = {0}, restored = {0}, adopted = {0};
    snprintf(path, sizeof(path), "%s/snapshot", whole->dir);
    must_put(narrow, "group/a/own", "1");
    assert_int_equal(gtm_store_etcd_save(whole->store, path, done, &saved), 0);
    WAIT(saved.calls);
    must_put(narrow, "group/a/own", "2");
    must_put(narrow, "run/a", "2");
    audit(narrow, &audited);
    WAIT(audited.calls);
    assert_int_equal(gtm_store_etcd_restore(whole->store, path, "a", "b", done, &restored), 0);
    WAIT(restored.calls && info_of(narrow).epoch > 1 && info_of(narrow).link == GTM_STORE_FRESH);
    WAIT(has(narrow, "group/a/own", "1") && has(narrow, "run/a", NULL));
    must_put(narrow, "run/b", "3");

    etcd_server_kill(server, 0);
    etcd_server_forget(server, 0);
    etcd_server_start(server, 0);
    etcd_server_wait(server, 0);
    struct gtm_store_change blind = put("run/c", "4", GTM_STORE_ANY);
    assert_int_not_equal(commit(narrow, &blind, 1).code, 0);
    WAIT(info_of(narrow).link == GTM_STORE_REFUSED && info_of(whole).link == GTM_STORE_REFUSED);
    assert_true(has(narrow, "run/b", "3"));
    assert_int_equal(gtm_store_etcd_adopt(whole->store, "a", "b", NULL, 0, done, &adopted), 0);
    WAIT(adopted.calls && info_of(narrow).link == GTM_STORE_FRESH);
    assert_true(has(narrow, "run/b", NULL) && has(narrow, "run/c", NULL));
    must_put(narrow, "run/c", "5");
}

static void etcd_hangs_and_a_commit_happens_once(void **state)
{
    NEED_ETCD();
    open_both();
    int64_t before = must_put(narrow, "group/a/own", "1");
    struct gtm_store_change begin = put("run/a", "1", GTM_STORE_ABSENT);
    for (int again = 0; again < 2; again++) {
        struct outcome o = {0};
        etcd_server_pause(server, 0);
        assert_int_equal(gtm_store_commit(narrow->store, &begin, 1, done, &o), 0);
        run(1100); /* it is overdue, and still lies in etcd's socket */
        etcd_server_resume(server, 0);
        WAIT(o.calls);
        assert_int_equal(o.code, again ? GTM_ECONFLICT : 0);
        assert_int_equal(o.revision, again ? 0 : before + 1);
    }
    etcd_server_pause(server, 0);
    WAIT(!gtm_store_etcd_linked_ms(narrow->store));
    etcd_server_resume(server, 0);
    WAIT(gtm_store_etcd_linked_ms(narrow->store));
}

static void it_goes_on_with_the_next_leader(void **state)
{
    NEED_ETCD();
    open_both();
    struct gtm_store_change next = put("run/a", "2", must_put(narrow, "run/a", "1"));
    etcd_server_kill(server, etcd_server_leader(server));
    uint64_t killed_ms = gtm_mono_ms(gtm_clock_system());
    int code = commit(narrow, &next, 1).code;
    if (code == GTM_ETIMEOUT || code == GTM_EUNREACHABLE) /* an election of several rounds */
        WAIT(commit(narrow, &next, 1).code == 0);
    else
        assert_int_equal(code, 0);
    WAIT(has(narrow, "run/a", "2"));
    print_message("written and seen %u ms after the kill\n",
                  (unsigned)(gtm_mono_ms(gtm_clock_system()) - killed_ms));
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_has_its_prefixes_and_no_more, setup_one, teardown),
        cmocka_unit_test_setup_teardown(it_follows_a_restore_and_refuses_a_wipe, setup_one,
                                        teardown),
        cmocka_unit_test_setup_teardown(etcd_hangs_and_a_commit_happens_once, setup_one, teardown),
        cmocka_unit_test_setup_teardown(it_goes_on_with_the_next_leader, setup_three, teardown),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
