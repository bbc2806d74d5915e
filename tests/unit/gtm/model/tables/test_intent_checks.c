/* SPDX-License-Identifier: Apache-2.0
 *
 * What an intent may ask of the health checks: no more of them than can be made, and nothing that
 * none can follow. What an earlier version let pass is only warned of where it is in force.
 */
#include "gtm/base/buf.h"
#include "gtm/base/sha.h"
#include "gtm/model/intent.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <stdio.h>
#include <string.h>

#define MONITORS 16u
#define BIG      6u   /* pools of 500 endpoints with two addresses: 16,000 checks each */
#define ROWS     500u /* endpoints of a big pool */
#define FEW      1000u

/* The big pools, from line 4 on, and pools of up to 1,000 endpoints for `few` single checks. */
static void make(struct gtm_buf *text, unsigned few)
{
    gtm_buf_adds(text, "regions: [{name: eu}]\nmonitors: [");
    for (unsigned m = 0; m < MONITORS; m++)
        gtm_buf_addf(text, "%s{name: m%u, kind: tcp, port: 1}", m ? ", " : "", m);
    gtm_buf_adds(text, "]\npools:\n");
    for (unsigned p = 0; p < BIG; p++) {
        gtm_buf_addf(text, "  - {name: big%u, monitors: [m0", p);
        for (unsigned m = 1; m < MONITORS; m++)
            gtm_buf_addf(text, ", m%u", m);
        gtm_buf_adds(text, "], endpoints: [");
        for (unsigned e = 0; e < ROWS; e++)
            gtm_buf_addf(text,
                         "%s{name: e%u, region: eu, addresses: [10.%u.%u.%u, '2001:db8::%x:%x']}",
                         e ? ", " : "", e, p, e >> 8, e & 255, p + 1, e);
        gtm_buf_adds(text, "]}\n");
    }
    for (unsigned e = 0; e < few; e++) {
        if (e % FEW == 0)
            gtm_buf_addf(text, "  - {name: few%u, monitors: [m0], endpoints: [", e / FEW);
        gtm_buf_addf(text, "{name: e%u, region: eu, addresses: 10.%u.%u.%u}", e, 100 + e / FEW,
                     e % FEW >> 8, e % FEW & 255);
        gtm_buf_adds(text, e + 1 == few || (e + 1) % FEW == 0 ? "]}\n" : ", ");
    }
    assert_false(text->failed);
}

static struct gtm_intent *parse(const char *text, const char *taken, struct gtm_diags *diags)
{
    const struct gtm_intent_reading reading = {.taken = taken};
    return gtm_intent_parse_as("/x/cluster.yaml", text, strlen(text), &reading, diags);
}

static const struct gtm_diag *find(const struct gtm_diags *diags, const char *part)
{
    for (size_t i = 0; i < diags->count; i++)
        if (strstr(diags->items[i].text, part))
            return &diags->items[i];
    return NULL;
}

static void as_many_as_can_be_made(void **state)
{
    struct gtm_buf text = {0};
    struct gtm_diags diags = {0};
    make(&text, GTM_CHECKS_MAX - BIG * ROWS * 2 * MONITORS);
    struct gtm_intent *intent = parse(text.data, NULL, &diags);
    assert_non_null(intent);
    assert_int_equal(gtm_pool_checks(intent, &intent->pools[0]), ROWS * 2 * MONITORS);
    assert_int_equal(gtm_pool_checks(intent, &intent->pools[BIG]), FEW); /* `later` is not active */
    assert_null(find(&diags, "in all pools"));
    assert_int_equal(diags.warnings, 0);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    gtm_buf_fini(&text);
}

/* By what is in force: nothing, another text, this one, whatever it is. */
static void one_more(void **state)
{
    struct gtm_buf text = {0};
    char hex[GTM_SHA256_HEX_BYTES];
    const unsigned few = GTM_CHECKS_MAX - BIG * ROWS * 2 * MONITORS;
    make(&text, few + 1);
    assert_true(gtm_sha256_hex(text.data, text.len, hex));
    const char *const taken[] = {NULL, "", "0123", hex, GTM_INTENT_TAKEN};
    for (size_t i = 0; i < sizeof(taken) / sizeof(taken[0]); i++) {
        struct gtm_diags diags = {0};
        bool in_force = i >= 3;
        struct gtm_intent *intent = parse(text.data, taken[i], &diags);
        const struct gtm_diag *one =
            find(&diags, "100001 in all pools; at most 100000 are allowed");
        assert_non_null(one);
        assert_non_null(strstr(one->text, "'few4'"));
        assert_int_equal(one->line, 4 + BIG + few / FEW);
        assert_int_equal(one->severity, in_force ? GTM_SEV_WARNING : GTM_SEV_ERROR);
        assert_int_equal(diags.errors, in_force ? 0 : 1);
        assert_int_equal(intent != NULL, in_force);
        gtm_intent_unref(intent);
        gtm_diags_fini(&diags);
    }
    gtm_buf_fini(&text);
}

#define ASK(answer)                                                                     \
    "regions: [{name: eu}]\nmonitors:\n  - name: d\n    kind: dns\n    expect:\n      " \
    "answer: " answer

/* A block of YAML ends with a newline. */
static void an_expected_answer_is_one_line(void **state)
{
    const char *const good[] = {"192.0.2.1\n", "\" 192.0.2.1\\n\"\n", "|\n        192.0.2.1\n"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        struct gtm_diags diags = {0};
        char text[256];
        snprintf(text, sizeof(text), ASK("%s"), good[i]);
        struct gtm_intent *intent = parse(text, NULL, &diags);
        assert_non_null(intent);
        assert_string_equal(intent->monitors[0].expect_answer, "192.0.2.1");
        gtm_intent_unref(intent);
        gtm_diags_fini(&diags);
    }
    for (int in_force = 0; in_force < 2; in_force++) {
        struct gtm_diags diags = {0};
        struct gtm_intent *intent =
            parse(ASK("\"192.0.2.1\\n192.0.2.2\"\n"), in_force ? GTM_INTENT_TAKEN : NULL, &diags);
        const struct gtm_diag *one = find(&diags, "the data of one record, on one line");
        assert_non_null(one);
        assert_int_equal(one->line, 6);
        assert_int_equal(intent != NULL, in_force);
        gtm_intent_unref(intent);
        gtm_diags_fini(&diags);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_many_as_can_be_made),
        cmocka_unit_test(one_more),
        cmocka_unit_test(an_expected_answer_is_one_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
