/* SPDX-License-Identifier: Apache-2.0
 *
 * What is written of a copy, what is mended, and what is refused.
 */
#include "gtm/cluster/recover/content.h"

#include "gtm/base/mem.h"
#include "gtm/cluster/recover/recover_int.h"
#include "gtm/coord/keys.h"
#include "gtm/coord/snapshot.h"
#include "gtm/model/operation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define YAML "version: 1\n"
#define HASH "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static const struct gtm_store_card card = {.epoch = 1, .id = "a", .revision = 9};

struct page {
    struct gtm_buf body;
    size_t keys;
};

static void add(struct page *page, const char *key, const char *value)
{
    coord__snapshot_add(&page->body, &(struct coord__record){key, value, strlen(value), 1});
    page->keys++;
}

static char *manifest_of(int64_t rev, const char *text)
{
    struct gtm_manifest *manifest = gtm_manifest_new();
    assert_int_equal(gtm_manifest_add(manifest, GTM_MANIFEST_MAIN, text, strlen(text), NULL), 0);
    manifest->rev = rev;
    manifest->parent = rev - 1;
    char *printed = gtm_manifest_print(manifest);
    gtm_manifest_free(manifest);
    return printed;
}

/* Revision 2 is in force; 3 is on its way. */
static void add_intent(struct page *page, bool damaged)
{
    char *manifests[] = {manifest_of(1, "old\n"), manifest_of(2, YAML), manifest_of(3, YAML)};
    char sha256[GTM_SHA256_HEX_BYTES], key[GTM_MANIFEST_KEY_BYTES];
    assert_true(gtm_sha256_hex(manifests[1], strlen(manifests[1]) - damaged, sha256));
    char *cur = gtm_intent_cur_print(2, sha256, 0);
    add(page, "intent/cur", cur);
    add(page, "intent/next", "{}");
    for (int i = 0; i < 3; i++) {
        add(page, gtm_manifest_key(i + 1, key), manifests[i]);
        gtm_free(manifests[i]);
    }
    gtm_free(cur);
}

static void add_operation(struct page *page, const char *id, const char *kind, const char *subject)
{
    static struct gtm_operation op = {.steps_count = 1, .steps = {{.name = "users"}}};
    char key[64];
    snprintf(op.id, sizeof(op.id), "%s", id);
    snprintf(op.kind, sizeof(op.kind), "%s", kind);
    snprintf(op.subject, sizeof(op.subject), "%s", subject);
    snprintf(key, sizeof(key), "operation/%s", id);
    char *text = gtm_operation_print(&op);
    add(page, key, text);
    gtm_free(text);
}

static int feed(struct gtm_content *content, struct page *page, int64_t revision)
{
    struct gtm_error err = {0};
    size_t len, next;
    char *text = coord__snapshot_finish(&page->body, revision, page->keys, &len);
    int rc = gtm_content_page(content, text, len, &next, &err);
    gtm_free(text);
    page->keys = 0;
    return rc;
}

static struct gtm_content *copy(bool damaged)
{
    struct gtm_content *content = gtm_content_new(NULL);
    struct page page = {0};
    add(&page, "group/g/own", "{\"store_epoch\":1}");
    add(&page, "head/audit", "{\"v\":1,\"seq\":7,\"hash\":\"" HASH "\",\"first\":1}");
    add_intent(&page, damaged);
    add(&page, "node/a", "{}");
    add_operation(&page, "20261225-031407-000001", "evacuation", "region/a");
    add_operation(&page, "20261225-031407-000002", "drill", "drill/any");
    add_operation(&page, "20261225-031407-000003", "plan", "plan/p");
    add_operation(&page, "20261225-031407-000004", "failover", "group/g");
    add(&page, "plan/run/20261225-031407-000003", "{\"plan\":\"p\"}");
    add(&page, "practice", "{}");
    add(&page, "store/id", "{\"v\":1,\"id\":\"a\",\"epoch\":1}");
    add(&page, "view/rev", "{\"v\":1,\"rev\":4,\"fence\":900}");
    add(&page, "zzz/newer", "{}");
    assert_int_equal(feed(content, &page, 9), GTM_OK);
    return content;
}

static const char *value_of(const struct gtm_content *content, const char *key)
{
    size_t count;
    const struct gtm_store_entry *entries = gtm_content_entries(content, &count);
    for (size_t i = 0; i < count; i++) {
        assert_true(i == 0 || strcmp(entries[i - 1].key, entries[i].key) < 0);
        if (strcmp(entries[i].key, key) == 0)
            return entries[i].value;
    }
    return "";
}

static int finish(struct gtm_content *content, bool with_chunk, int64_t chain_in_etcd)
{
    const struct gtm_content_finish how = {{1, "ada", "breakglass", "n", "v", "s", "w", NULL, NULL},
                                           chain_in_etcd};
    struct gtm_error err = {0};
    size_t at = 0;
    bool in_force;
    assert_int_equal(gtm_content_check(content, &card, &err), GTM_OK);
    const struct gtm_blob_ref *blob = gtm_content_wants(content, &at, &in_force);
    assert_true(in_force);
    assert_int_equal(gtm_content_chunk(content, blob, "version: 2\n", strlen(YAML)), GTM_ECORRUPT);
    if (with_chunk)
        assert_int_equal(gtm_content_chunk(content, blob, YAML, strlen(YAML)), GTM_OK);
    return gtm_content_finish(content, &how, NULL, &err);
}

static void test_what_is_written(void **state)
{
    static const char *const gone[] = {"intent/next", "intent/rev/0000000001",
                                       "intent/rev/0000000003", "node/a", "practice"};
    static const char *const has[][2] = {
        {"group/g/own", "{\"store_epoch\":1}"},
        {"intent/rev/0000000002", "cluster.yaml"},
        {"view/rev", "\"rev\":4,\"fence\":0"},
        {"operation/20261225-031407-000001", "PARKED"},
        {"drill/stop", "20261225-031407-000002"},
        {"plan/run/20261225-031407-000003", "\"held\":true"},
        {"operation/20261225-031407-000004", "RUNNING"},
        {"audit/000000000008", "\"prev\":\"" HASH},
        {"head/audit", "\"first\":8"},
        {"zzz/newer", "{}"},
    };
    struct gtm_content *content = copy(false);
    assert_int_equal(finish(content, true, 0), GTM_OK);
    for (size_t i = 0; i < sizeof(gone) / sizeof(gone[0]); i++)
        assert_string_equal(value_of(content, gone[i]), "");
    for (size_t i = 0; i < sizeof(has) / sizeof(has[0]); i++)
        if (!strstr(value_of(content, has[i][0]), has[i][1]))
            fail_msg("%s: %s", has[i][0], value_of(content, has[i][0]));
    gtm_content_free(content);
}

static void test_a_chain_in_etcd_is_left_alone(void **state)
{
    struct gtm_content *content = copy(false);
    assert_int_equal(finish(content, true, 5), GTM_OK);
    assert_string_equal(value_of(content, "head/audit"), "");
    assert_string_equal(value_of(content, "audit/000000000008"), "");
    gtm_content_free(content);
}

static void test_what_is_not_whole_is_refused(void **state)
{
    struct gtm_error err = {0};
    struct gtm_store_card later = card;
    struct gtm_content *content = copy(false);
    later.revision++;
    assert_int_equal(gtm_content_check(content, &later, &err), GTM_ECONFLICT);
    assert_int_equal(finish(content, false, 0), GTM_ENOTFOUND);
    gtm_content_free(content);
    content = copy(true);
    assert_int_equal(gtm_content_check(content, &card, &err), GTM_ECORRUPT);
    gtm_content_free(content);
}

static void test_pages_belong_together(void **state)
{
    static const struct {
        const char *key, *next;
        int64_t revision;
        int code;
    } seconds[] = {{"cool/c", "6", 9, GTM_OK},
                   {"cool/c", "6", 10, GTM_ECONFLICT},
                   {"cool/a", "6", 9, GTM_ECORRUPT},
                   {"cool/c", "5", 9, GTM_ECORRUPT}};
    for (size_t i = 0; i < sizeof(seconds) / sizeof(seconds[0]); i++) {
        struct gtm_content *content = gtm_content_new(NULL);
        struct page page = {0};
        add(&page, "cool/b", "{}");
        add(&page, "!next", "5");
        assert_int_equal(feed(content, &page, 9), GTM_OK);
        add(&page, seconds[i].key, "{}");
        add(&page, "!next", seconds[i].next);
        assert_int_equal(feed(content, &page, seconds[i].revision), seconds[i].code);
        gtm_content_free(content);
    }
}

static void test_the_table_knows_what_nodes_copy(void **state)
{
    for (size_t i = 0; i < gtm_key_kinds_count; i++) {
        const struct gtm_key_kind *kind = &gtm_key_kinds[i];
        assert_ptr_equal(gtm_key_kind_of(kind->prefix), kind);
        assert_int_equal(kind->fate == GTM_KEY_NO_COPY,
                         strcmp(kind->prefix, GTM_STORE_MIRROR_FROM) < 0);
    }
}

static void starts_with(const char *url, const char *flags)
{
    char own[64], *endpoints[] = {own};
    struct gtm_buf out = {0};
    snprintf(own, sizeof(own), "%s", url);
    recover__add_start(&out, &(struct gtm_node_etcd){.endpoints = endpoints, .endpoints_count = 1},
                       0, 2);
    if (!strstr(out.data, flags))
        fail_msg("%s", out.data);
    gtm_buf_fini(&out);
}

static void test_etcd_is_not_told_to_listen_at_a_name(void **state)
{
    starts_with("https://etcd.example:2379/",
                "etcd-1=https://etcd.example:2380 --listen-client-urls https://0.0.0.0:2379 "
                "--advertise-client-urls https://etcd.example:2379 --listen-peer-urls "
                "https://0.0.0.0:2380 ");
    starts_with("http://1.example:2379", "--listen-client-urls http://ITS-IP-ADDRESS:2379 ");
    starts_with("http://192.0.2.5:2379", "--listen-peer-urls http://192.0.2.5:2380 ");
    starts_with("http://[2001:db8::5]:2379", "--listen-peer-urls http://[2001:db8::5]:2380 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_written),
        cmocka_unit_test(test_a_chain_in_etcd_is_left_alone),
        cmocka_unit_test(test_what_is_not_whole_is_refused),
        cmocka_unit_test(test_pages_belong_together),
        cmocka_unit_test(test_etcd_is_not_told_to_listen_at_a_name),
        cmocka_unit_test(test_the_table_knows_what_nodes_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
