/* SPDX-License-Identifier: Apache-2.0
 *
 * Documents: every prefix against junk, a later version and a late commit, in etcd and in a
 * standalone node's store; the end of a module; sweeps.
 */
#include "store_etcd_fixture.h"

#include "gtm/base/clock.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"
#include "gtm/coord/keys.h"
#include "gtm/coord/leader.h"
#include "gtm/coord/store_file.h"

#define OLD   "{\"v\":1,\"n\":1}"
#define NEW   "{\"v\":1,\"n\":2}"
#define LATER "{\"v\":2}"

/* A key of each kind that modules write. "ahead/" is not in a node's copy of etcd. */
static const char *const documents[] = {"capacity/allocation/www",
                                        "capacity/check/www",
                                        "capacity/mix/www",
                                        "capacity/receipts",
                                        "capacity/reserve/eu",
                                        "consent/1f",
                                        "drill/kept/a",
                                        "drill/run",
                                        "drill/state/a",
                                        "drill/stop",
                                        "fleet/www/eu",
                                        "forecasts/filled",
                                        "host/us-east",
                                        "invitation/1f",
                                        "last/snapshot",
                                        "load/eu-1/0",
                                        "notice/book",
                                        "person/alice",
                                        "plan/alive",
                                        "plan/run/1",
                                        "plan/seen/a",
                                        "resolved/www/us/1f",
                                        "checked/www/us/1f/eu-1",
                                        "scout/1/eu-1/2",
                                        "signal/queue",
                                        "trace/sent",
                                        "transfer/example.com",
                                        NULL};
static const char *const others[] = {
    "capacity/word/www", "group/orders/own", "intent/next", "operation/1", "override/pool/www",
    "records/a/head",    "secret/a",         "verdict/www", "zone/a/keys", NULL};

static int write_over(const char *key, const char *text, int64_t expect)
{
    struct outcome o = {0};
    const struct gtm_doc_write write = {
        .key = key, .text = text, .remove = !text, .expect = expect};
    int rc = gtm_doc_commit(store, &write, done, &o);
    if (rc == GTM_OK)
        wait_done(&o);
    return rc ? rc : o.code;
}

/* Another writer's; returns when this node has heard of it. */
static void plant(const char *key, const char *value)
{
    fake_write(key, value);
    for (int i = 0; i < 3000 && info().revision < fake.revision; i++)
        run(1);
    assert_int_equal(info().revision, fake.revision);
}

static int setup_standalone(void **state)
{
    struct gtm_error err = {0};
    if (setup_closed(state) != 0)
        return -1;
    return gtm_store_file_open(loop, dir, &store, &damage, &err);
}

static void junk_in_a_document_is_written_over(void **state)
{
    const char *key;
    for (size_t k = 0; (key = documents[k]); k++) {
        plant(key, "torn{"); /* where the copy shows nothing */
        assert_int_equal(write_over(key, OLD, GTM_DOC_SEEN), GTM_OK);
        plant(key, "torn{"); /* and where it shows the last good value */
        assert_int_equal(write_over(key, NEW, GTM_STORE_ABSENT), GTM_ECONFLICT);
        assert_int_equal(write_over(key, NEW, GTM_DOC_SEEN), GTM_OK);
        assert_value(key, NEW);
    }
    assert_int_equal(info().alien, 0);
}

static void junk_elsewhere_does_not_pass_for_an_absent_key(void **state)
{
    const char *key;
    for (size_t k = 0; (key = others[k]); k++) {
        plant(key, "torn{");
        assert_int_equal(write_over(key, NEW, GTM_DOC_SEEN), GTM_ECONFLICT);
    }
}

static void junk_does_not_block_an_audited_write(void **state)
{
    const struct gtm_audit_entry entry = {
        .time_ms = 1, .who = "ann", .node = "us-1", .verb = "drill missed", .subject = "drill/a"};
    const struct gtm_doc_write write = {
        .key = "drill/state/a", .text = NEW, .expect = GTM_DOC_SEEN, .audit = &entry};
    struct outcome o = {0};
    plant(write.key, "torn{");
    assert_int_equal(gtm_doc_commit(store, &write, done, &o), GTM_OK);
    wait_done(&o);
    assert_value(write.key, NEW);
}

static void assert_later_stays(const char *key)
{
    assert_int_equal(write_over(key, NEW, GTM_DOC_SEEN), GTM_EUNSUPPORTED);
    assert_int_equal(write_over(key, NEW, GTM_STORE_ANY), GTM_EUNSUPPORTED);
    assert_int_equal(write_over(key, NULL, GTM_STORE_ANY), GTM_EUNSUPPORTED);
    assert_null(gtm_doc_read(store, key, NULL));
}

static void a_later_document_is_never_replaced(void **state)
{
    const char *key;
    for (size_t k = 0; (key = documents[k]); k++) {
        plant(key, LATER);
        assert_later_stays(key);
    }
    plant("capacity/word/www", LATER);
    assert_later_stays("capacity/word/www");
}

static void a_standalone_node_keeps_the_same_rules(void **state)
{
    const char *key;
    for (size_t k = 0; (key = documents[k]); k++) {
        must_put(key, "torn{");
        assert_null(gtm_doc_read(store, key, NULL));
        assert_int_equal(write_over(key, LATER, GTM_DOC_SEEN), GTM_OK);
        assert_later_stays(key);
    }
    must_put("ahead/www/eu", LATER);
    assert_later_stays("ahead/www/eu");
    must_put("capacity/word/www", LATER);
    assert_later_stays("capacity/word/www");
}

/* The commit is made while junk or an old value is there, and arrives after another node's. */
static void a_late_commit_replaces_nothing_newer(void **state)
{
    static const char *const before[] = {"torn{", OLD, NULL};
    const char *key;
    for (size_t k = 0; (key = documents[k]); k++) {
        for (const char *const *value = before; *value; value++) {
            const struct gtm_doc_write write = {.key = key, .text = OLD, .expect = GTM_DOC_SEEN};
            struct outcome o = {0};
            plant(key, *value);
            assert_int_equal(gtm_doc_commit(store, &write, done, &o), GTM_OK);
            fake_write(key, NEW);
            wait_done(&o);
            assert_int_equal(o.code, GTM_ECONFLICT);
            assert_value(key, NEW);
        }
    }
}

static void every_kind_of_document_is_tested(void **state)
{
    for (size_t i = 0; i < gtm_key_kinds_count; i++) {
        bool tested = strcmp(gtm_key_kinds[i].prefix, "ahead/") == 0;
        const char *key;
        for (size_t k = 0; (key = documents[k]); k++)
            tested = tested || gtm_key_kind_of(key) == &gtm_key_kinds[i];
        assert_int_equal(tested, gtm_key_kinds[i].rules == GTM_KEY_DOCUMENT);
    }
}

static void never_fetched(void *arg, const struct gtm_store_fetched *fetched)
{
    fail();
}

static void a_commit_outlives_its_module(void **state)
{
    struct gtm_docs docs = {.store = store, .module = "test"};
    const struct gtm_doc_write write = {.key = "trace/sent", .text = NEW};
    struct outcome o = {0};
    assert_int_equal(gtm_docs_write(&docs, &write, done, &o), GTM_OK);
    assert_int_equal(gtm_docs_fetch(&docs, "ahead/", NULL, 1, never_fetched, NULL), GTM_OK);
    assert_true(gtm_docs_busy(&docs, write.key));
    assert_false(gtm_docs_busy(&docs, "trace/other"));
    gtm_docs_close(&docs);
    must_put("trace/other", OLD);
    assert_value(write.key, NEW);
    assert_int_equal(o.calls, 0);
}

static void a_document_is_parsed_once_for_a_revision(void **state)
{
    struct gtm_doc doc = {0};
    assert_false(gtm_doc_follow(&doc, store, "drill/run"));
    must_put("drill/run", OLD);
    assert_true(gtm_doc_follow(&doc, store, "drill/run"));
    assert_false(gtm_doc_follow(&doc, store, "drill/run"));
    assert_int_equal(gtm_json_i64(doc.json, "n", 0), 1);
    assert_int_equal(write_over("drill/run", NULL, doc.revision), GTM_OK);
    assert_true(gtm_doc_follow(&doc, store, "drill/run"));
    assert_null(doc.json);
}

static int guard_of_a_lost_lead(void *ctx, struct gtm_store_change *ret_change)
{
    *ret_change =
        (struct gtm_store_change){.kind = GTM_STORE_CHECK, .key = "leader/1", .expect = 7};
    return GTM_OK;
}

static void a_former_leader_writes_nothing(void **state)
{
    const struct gtm_lead lead = {.guard = guard_of_a_lost_lead};
    const struct gtm_doc_write write = {.key = "plan/alive", .text = NEW, .lead = &lead};
    struct outcome o = {0};
    assert_int_equal(gtm_doc_commit(store, &write, done, &o), GTM_OK);
    wait_done(&o);
    assert_int_equal(o.code, GTM_ECONFLICT);
}

static bool is_new(void *ctx, const struct gtm_store_entry *entry)
{
    return strcmp(entry->value, NEW) == 0;
}

static void sweep_at(struct gtm_docs *docs, uint64_t now_ms)
{
    gtm_docs_sweep(docs,
                   &(struct gtm_docs_sweep){
                       .prefix = "fleet/", .stays = is_new, .grace_ms = 100, .now_ms = now_ms});
    for (int i = 0; i < 3000 && gtm_docs_busy(docs, NULL); i++)
        run(1);
}

static void a_sweep_waits_out_its_grace_and_spares_later_documents(void **state)
{
    struct gtm_docs docs = {.store = store, .module = "test"};
    must_put("fleet/gone", OLD);
    must_put("fleet/back", OLD);
    must_put("fleet/later", LATER);
    sweep_at(&docs, 1000);
    must_put("fleet/back", NEW);
    sweep_at(&docs, 1099);
    assert_value("fleet/gone", OLD);
    must_put("fleet/back", OLD); /* its grace begins again */
    sweep_at(&docs, 1100);
    assert_value("fleet/gone", NULL);
    assert_value("fleet/back", OLD);
    assert_value("fleet/later", LATER);
    gtm_docs_close(&docs);
}

static void a_later_document_does_not_hold_up_the_rest_of_a_commit(void **state)
{
    struct gtm_store_change changes[] = {
        put("plan/took/a", NEW, GTM_STORE_ANY), put("plan/run/1", NEW, GTM_STORE_ABSENT),
        del("drill/stop", GTM_STORE_ANY), put("drill/state/a", NEW, GTM_STORE_ABSENT)};
    plant("plan/took/a", LATER);
    plant("drill/stop", LATER);
    plant("drill/state/a", "torn{");
    assert_int_equal(gtm_doc_spare_later(store, changes, 4), 2);
    assert_int_equal(commit(changes, 2).code, GTM_OK);
    assert_value("plan/run/1", NEW);
    assert_value("drill/state/a", NEW);
    assert_int_equal(info().alien, 2);
}

static void only_conflicts_that_the_copy_does_not_explain_are_stuck(void **state)
{
    struct gtm_doc_conflicts conflicts = {0};
    for (int i = 0; i < 10; i++) {
        plant("notice/book", OLD);
        assert_false(gtm_doc_is_stuck(&conflicts, store, "notice/book"));
    }
    plant("notice/book", "torn{");
    gtm_free(gtm_map_remove(store->aliens, "notice/book")); /* as if there were too many */
    for (int i = 2; i < 8; i++) {
        assert_int_equal(write_over("notice/book", NEW, GTM_DOC_SEEN), GTM_ECONFLICT);
        assert_int_equal(gtm_doc_is_stuck(&conflicts, store, "notice/book"), i >= 5);
    }
    plant("notice/book", OLD);
    assert_false(gtm_doc_is_stuck(&conflicts, store, "notice/book"));
}

static void wait_answers(const struct gtm_docs *docs)
{
    for (int i = 0; i < 3000 && gtm_docs_busy(docs, NULL); i++)
        run(1);
    assert_false(gtm_docs_busy(docs, NULL));
}

static void each_key_is_busy_until_its_answer(void **state)
{
    static const char *const keys[] = {"fleet/a", "fleet/b", "fleet/a", "fleet/c"};
    struct gtm_docs docs = {.store = store, .module = "test"};
    for (size_t i = 0; i < 4; i++) /* the second write of fleet/a conflicts */
        assert_int_equal(
            gtm_docs_write(&docs, &(struct gtm_doc_write){.key = keys[i], .text = NEW}, NULL, NULL),
            GTM_OK);
    for (size_t i = 0; i < 4; i++)
        assert_true(gtm_docs_busy(&docs, keys[i]));
    wait_answers(&docs);
    for (size_t i = 0; i < 4; i++)
        assert_false(gtm_docs_busy(&docs, keys[i]));
    assert_int_equal(gtm_map_count(docs.writes), 0);
    gtm_docs_close(&docs);
}

static void a_failed_write_pauses_its_key(void **state)
{
    struct gtm_docs docs = {
        .store = store, .module = "test", .pause_ms = 3600000, .clock = gtm_clock_system()};
    const struct gtm_doc_write write = {.key = "fleet/a", .text = NEW};
    fake.code = ETCDC_E_NO_SPACE;
    assert_int_equal(gtm_docs_write(&docs, &write, NULL, NULL), GTM_OK);
    wait_answers(&docs);
    assert_true(gtm_docs_busy(&docs, write.key));
    assert_false(gtm_docs_busy(&docs, "fleet/b"));
    fake.code = 0;
    plant(write.key, OLD); /* a change ends the pause */
    assert_false(gtm_docs_busy(&docs, write.key));
    docs.pause_ms = 1; /* and so does time */
    assert_int_equal(gtm_docs_write(&docs, &(struct gtm_doc_write){.key = "fleet/b"}, NULL, NULL),
                     GTM_ENOMEM);
    for (int i = 0; i < 3000 && gtm_docs_busy(&docs, "fleet/b"); i++)
        run(1);
    assert_false(gtm_docs_busy(&docs, "fleet/b"));
    gtm_docs_close(&docs);
}

static void count_failures(void *count, const char *line)
{
    *(int *)count += strstr(line, "has not taken a write") != NULL;
}

static void a_failed_sweep_is_logged_after_its_module_has_closed(void **state)
{
    static int logged;
    struct gtm_docs docs = {.store = store, .module = "test"};
    plant("consent/1f", OLD);
    fake.code = ETCDC_E_NO_SPACE;
    gtm_log_set_sink(count_failures, &logged);
    gtm_docs_sweep(&docs, &(struct gtm_docs_sweep){.prefix = "consent/", .stays = is_new});
    gtm_docs_close(&docs);
    for (int i = 0; i < 3000 && !logged; i++)
        run(1);
    gtm_log_set_sink(NULL, NULL);
    assert_int_equal(logged, 1);
}

int main(void)
{
#define STANDALONE_TEST(f) cmocka_unit_test_setup_teardown(f, setup_standalone, teardown)
    const struct CMUnitTest tests[] = {
        OPEN_TEST(junk_in_a_document_is_written_over),
        OPEN_TEST(junk_elsewhere_does_not_pass_for_an_absent_key),
        OPEN_TEST(junk_does_not_block_an_audited_write),
        OPEN_TEST(a_later_document_is_never_replaced),
        OPEN_TEST(a_late_commit_replaces_nothing_newer),
        OPEN_TEST(a_later_document_does_not_hold_up_the_rest_of_a_commit),
        OPEN_TEST(only_conflicts_that_the_copy_does_not_explain_are_stuck),
        OPEN_TEST(each_key_is_busy_until_its_answer),
        OPEN_TEST(a_failed_write_pauses_its_key),
        OPEN_TEST(a_failed_sweep_is_logged_after_its_module_has_closed),
        cmocka_unit_test(every_kind_of_document_is_tested),
        STANDALONE_TEST(a_standalone_node_keeps_the_same_rules),
        STANDALONE_TEST(a_former_leader_writes_nothing),
        STANDALONE_TEST(a_commit_outlives_its_module),
        STANDALONE_TEST(a_document_is_parsed_once_for_a_revision),
        STANDALONE_TEST(a_sweep_waits_out_its_grace_and_spares_later_documents),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
