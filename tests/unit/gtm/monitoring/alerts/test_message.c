/* SPDX-License-Identifier: Apache-2.0
 *
 * Receivers as they are written, and the limits of what they take. Nothing is sent.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/mem.h"
#include "gtm/monitoring/alerts/message.h"

#include <stdio.h>
#include <string.h>

#define UI_URL "https://gtm1.example.com:8443"

/* NULL: refused. *ret_first: its first finding. */
static struct gtm_intent *parse(const char *local_dir, const char *receiver, char ret_first[640])
{
    struct gtm_diags diags = {0};
    char text[512];
    snprintf(text, sizeof(text), "regions: [{name: r}]\nalerts: [{to: [%s]}]\n", receiver);
    struct gtm_intent *intent =
        gtm_intent_parse_as("test.yaml", text, strlen(text),
                            &(struct gtm_intent_reading){.local_dir = local_dir}, &diags);
    snprintf(ret_first, 640, "%s", diags.count ? diags.items[0].text : "");
    gtm_diags_fini(&diags);
    return intent;
}

static void receivers_as_written(void **state)
{
    static const struct {
        const char *text, *finding;
        bool taken;
    } cases[] = {
        {"{webhook: 'https://example.com/p', format: pagerduty}", "", true}, /* as released */
        {"{webhook: 'https://example.com/s', format: slack}", "is a secret", true},
        {"{command: page}", "", true},
        {"{format: slack}", "needs 'webhook'", false},
        {"{format: pagerduty}", "needs 'webhook'", false},
        {"{format: pagerduty, key: abc}", "is a secret", false},
        {"{webhook: 'ftp://example.com'}", "http://", false},
        {"{command: [../page]}", "'command' begins with", false},
        {"{command: page, format: slack}", "a command gets JSON", false},
    };
    char first[640];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_intent *intent = parse(NULL, cases[i].text, first);
        if (!intent == cases[i].taken || !strstr(first, cases[i].finding) ||
            !*first != !*cases[i].finding)
            fail_msg("%s: %s", cases[i].text, first);
        gtm_intent_unref(intent);
    }
}

static void a_receiver_is_the_same_on_every_node(void **state)
{
    char first[640];
    struct gtm_intent *a = parse("/a", "{webhook: {file: x}}, {webhook: {file: y}}", first);
    struct gtm_intent *b = parse("/b", "{name: renamed, webhook: {file: x}, after: 1m}", first);
    assert_string_equal(b->alerts[0].to[0].webhook, "/b/x");
    assert_string_equal(a->alerts[0].to[0].id, b->alerts[0].to[0].id);
    assert_string_not_equal(a->alerts[0].to[0].id, a->alerts[0].to[1].id);
    gtm_intent_unref(a);
    gtm_intent_unref(b);
}

static void addresses(void **state)
{
    static const char *const cases[][2] = {
        {"http://am:9093", "http://am:9093/api/v2/alerts"},
        {"http://am/prefix/?a=1", "http://am/prefix/api/v2/alerts?a=1"},
        {"http://am/api/v2/alerts", "http://am/api/v2/alerts"}};
    for (size_t i = 0; i < 3; i++) {
        char *url = alert_message_url(&(struct gtm_receiver){.format = GTM_ALERT_ALERTMANAGER},
                                      cases[i][0]);
        assert_string_equal(url, cases[i][1]);
        gtm_free(url);
    }
}

static void assert_text(const struct gtm_json *root, const char *pointer, size_t max_bytes)
{
    const char *text = gtm_json_as_str(gtm_json_pointer(root, pointer));
    assert_non_null(text);
    assert_in_range(strlen(text), 1, max_bytes);
    assert_null(strstr(text, "\xef\xbf\xbd")); /* no character was cut */
}

static void long_texts_fit(void **state)
{
    static const char *const fillings[] = {"&", "\xf0\x9f\x94\xa5", "<\xc3\xbc"};
    for (size_t f = 0; f < 3; f++) {
        struct alert a = {.id = "0123456789ab", .since_ms = 1};
        const struct alert *which = &a;
        struct gtm_buf text = {0};
        while (text.len < 2000)
            gtm_buf_adds(&text, fillings[f]);
        ALERT_COPY(a.name, text.data);
        ALERT_COPY(a.subject, text.data);
        ALERT_COPY(a.title, text.data);
        ALERT_COPY(a.detail, text.data);
        ALERT_COPY(a.hint, text.data);
        gtm_buf_fini(&text);
        for (int slack = 0; slack < 2; slack++) {
            struct gtm_receiver to = {.format = slack ? GTM_ALERT_SLACK : GTM_ALERT_PAGERDUTY,
                                      .source = (char[]){"gtm"}};
            char *body = alert_message_body(&(struct alert_message){
                &to, "key", "n", 2, &which, &(int){ALERT_FIRING}, 1, UI_URL});
            struct gtm_json *root = gtm_json_parse(body, strlen(body), NULL);
            assert_text(root, slack ? "/blocks/0/text/text" : "/payload/summary",
                        slack ? 3000 : 1024);
            assert_text(root, slack ? "/text" : "/dedup_key", slack ? 3000 : 255);
            assert_true(!slack || !strchr(body, '<'));
            gtm_json_free(root);
            gtm_free(body);
        }
    }
}

static void every_format_links_to_the_help(void **state)
{
    static const char *const cases[][3] = {
        {"json", "/alerts/0/help", "/alerts/0/help"},
        {"pagerduty", "/payload/custom_details/help", "/links/0/href"},
        {"slack", "/blocks/0/fields/0/text", "/blocks/0/fields/0/text"},
        {"alertmanager", "/0/annotations/runbook_url", "/0/annotations/runbook_url"}};
    const struct alert *which = &(struct alert){.name = "PoolDown", .since_ms = 1};
    char text[200], first[640];
    for (size_t i = 0; i < 8; i++) {
        bool served = i % 2;
        snprintf(text, sizeof(text), "{webhook: {file: x}, format: %s%s}", cases[i / 2][0],
                 served ? ", docs: 'https://example.com/gtm/'" : "");
        struct gtm_intent *intent = parse(NULL, text, first);
        char *body = alert_message_body(&(struct alert_message){
            intent->alerts[0].to, "key", "n", 2, &which, &(int){ALERT_FIRING}, 1, UI_URL});
        struct gtm_json *root = gtm_json_parse(body, strlen(body), NULL);
        assert_string_equal(gtm_json_as_str(gtm_json_pointer(root, cases[i / 2][1 + served])),
                            served ? "https://example.com/gtm/problems.md#pooldown"
                                   : "file:///usr/share/doc/gtmd/docs/problems.md#pooldown");
        gtm_json_free(root);
        gtm_free(body);
        gtm_intent_unref(intent);
    }
}

static void every_format_links_to_the_web_ui(void **state)
{
    static const char *const places[] = {[GTM_ALERT_JSON] = "/alerts/0/link",
                                         [GTM_ALERT_PAGERDUTY] = "/links/0/href",
                                         [GTM_ALERT_SLACK] = "/blocks/0/fields/1/text",
                                         [GTM_ALERT_ALERTMANAGER] = "/0/generatorURL"};
    static const char *const urls[] = {NULL, UI_URL, UI_URL "/"};
    const struct alert *which = &(struct alert){.name = "PoolDown", .since_ms = 1};
    for (unsigned i = 0; i < 12; i++) {
        struct gtm_receiver to = {.format = i / 3, .source = (char[]){"gtm"}};
        char *body = alert_message_body(&(struct alert_message){
            &to, "key", "n", 2, &which, &(int){ALERT_FIRING}, 1, urls[i % 3]});
        struct gtm_json *root = gtm_json_parse(body, strlen(body), NULL);
        const char *link = gtm_json_as_str(gtm_json_pointer(root, places[i / 3]));
        assert_string_equal(link ? link : "", i % 3 ? UI_URL "/#/overview" : "");
        gtm_json_free(root);
        gtm_free(body);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_format_links_to_the_help),
        cmocka_unit_test(every_format_links_to_the_web_ui),
        cmocka_unit_test(receivers_as_written),
        cmocka_unit_test(a_receiver_is_the_same_on_every_node),
        cmocka_unit_test(addresses),
        cmocka_unit_test(long_texts_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
