/* SPDX-License-Identifier: Apache-2.0 */
#include "gtm/base/mem.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/model/revision/intent_edit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const char base[] = "# ours\n"
                           "regions: [{name: us}, {name: eu}]\n"
                           "pools:\n"
                           "  - name: www   # the site\n"
                           "    failback: {hold: 30s}\n"
                           "    endpoints:\n"
                           "      - {name: a, region: us}\n"
                           "      - {name: b, region: eu}\n"
                           "  # about api\n"
                           "  - name: api\n"
                           "    endpoints: [{name: c, region: us}]\n"
                           "\n"
                           "  # about the last\n"
                           "  - name: last\n"
                           "    endpoints: []\n"
                           "health: {quorum: majority}\n"
                           "zones:\n"
                           "- name: example.com\n"
                           "  file: example.com.zone\n"
                           "  names:\n"
                           "  - {name: www, policy: p}\n"
                           "  - {name: x, policy: p}\n"
                           "- name: other.org\n"
                           "  file: o.zone\n";

static struct gtm_json *diff_files(const char *before, const char *after, const char *zone_before,
                                   const char *zone_after)
{
    struct gtm_intent_text a[2] = {{"cluster.yaml", before, before ? strlen(before) : 0},
                                   {"z", zone_before, zone_before ? strlen(zone_before) : 0}};
    struct gtm_intent_text b[2] = {{"cluster.yaml", after, strlen(after)},
                                   {"z", zone_after, zone_after ? strlen(zone_after) : 0}};
    struct gtm_diff_side from = {a, before ? 1 + (zone_before != NULL) : 0};
    struct gtm_diff_side to = {b, 1 + (zone_after != NULL)};
    struct gtm_error err = {0};
    struct gtm_json *diff = gtm_intent_diff(&from, &to, &err);
    assert_non_null(diff);
    return diff;
}

static void says(struct gtm_json *diff, const char *expected)
{
    struct gtm_buf out = {0};
    gtm_intent_diff_text(diff, &out);
    assert_string_equal(out.data, expected);
    gtm_buf_fini(&out);
    gtm_json_free(diff);
}

/* base with one text replaced by another. */
static char *with(const char *from, const char *to)
{
    const char *at = strstr(base, from);
    assert_non_null(at);
    char *text = gtm_asprintf("%.*s%s%s", (int)(at - base), base, to, at + strlen(from));
    assert_non_null(text);
    return text;
}

static void changed(const char *from, const char *to, const char *expected)
{
    char *text = with(from, to);
    says(diff_files(base, text, NULL, NULL), expected);
    gtm_free(text);
}

static void objects_fields_and_files(void **state)
{
    says(diff_files(base, base, NULL, NULL), "no differences\n");
    changed("# ours", "# theirs", "only comments, layout or the order of objects differ\n");
    changed("hold: 30s", "hold: 1m",
            "~ pools www\n    failback/hold: 30s → 1m\n"
            "pools: 0 added, 1 changed, 0 removed\n");
    changed("hold: 30s", "hold: 30s, ramp: 5m",
            "~ pools www\n    failback/ramp: (none) → 5m\n"
            "pools: 0 added, 1 changed, 0 removed\n");
    changed("{name: b, region: eu}", "{name: b, region: us}",
            "~ pools www\n    endpoints/b/region: eu → us\n"
            "pools: 0 added, 1 changed, 0 removed\n");
    changed("      - {name: a, region: us}\n", "",
            "~ pools www\n    endpoints/a: {name: a, region: us} → (none)\n"
            "pools: 0 added, 1 changed, 0 removed\n");
    changed("quorum: majority", "quorum: all",
            "~ health\n    quorum: majority → all\n"
            "health: 0 added, 1 changed, 0 removed\n");
    changed("  - {name: x, policy: p}\n", "",
            "- names example.com/x\nnames: 0 added, 0 changed, 1 removed\n");
    changed("- name: other.org\n  file: o.zone\n", "- name: new.org\n  file: o.zone\n",
            "+ zones new.org\n    file: (none) → o.zone\n- zones other.org\nzones: 1 added, 0 "
            "changed, 1 removed\n");
    changed("file: o.zone", "file: p.zone",
            "~ zones other.org\n    file: o.zone → p.zone\n"
            "zones: 0 added, 1 changed, 0 removed\n");
}

static void order_counts_only_in_lists(void **state)
{
    changed("{name: a, region: us}", "{region: us, name: a}",
            "only comments, layout or the order of objects differ\n");
    changed("[{name: us}, {name: eu}]", "[{name: eu}, {name: us}]",
            "only comments, layout or the order of objects differ\n");
    changed("      - {name: a, region: us}\n      - {name: b, region: eu}\n",
            "      - {name: b, region: eu}\n      - {name: a, region: us}\n",
            "~ pools www\n    endpoints: [{name: a, region: us}, {name: b, region: eu}] → "
            "[{name: b, region: eu}, {name: a, region: us}]\n"
            "pools: 0 added, 1 changed, 0 removed\n");
}

static void lines_of_files(void **state)
{
    says(diff_files(base, base, "a A 1\nb A 2\nb A 2\n; old\n", "b A 2\r\nc A 3\na A 1 \n; new\n"),
         "~ file z: 1 lines added, 1 removed\n    - b A 2\n    + c A 3\n");
    says(diff_files(base, base, NULL, "a\n"), "+ file z: 1 lines added, 0 removed\n    + a\n");
    says(diff_files(base, base, "a\n", NULL), "- file z: 0 lines added, 1 removed\n    - a\n");
    says(diff_files(base, base, "  a\n", "a\n"),
         "~ file z: 1 lines added, 1 removed\n    -   a\n    + a\n");
}

static void no_change_is_hidden(void **state)
{
    static const char *const ends[] = {"{to: a}, {to: z}", "{to: b}, {to: z}", "{to: z}"};
    char texts[3][400];
    for (int i = 0; i < 3; i++)
        snprintf(texts[i], sizeof(texts[i]), "health: {routes: [x%0250d, %s]}\n", 0, ends[i]);
    says(diff_files(texts[0], texts[1], NULL, NULL),
         "~ health\n    routes/2/to: a → b\nhealth: 0 added, 1 changed, 0 removed\n");
    says(diff_files(texts[0], texts[2], NULL, NULL),
         "~ health\n    routes/2: {to: a} → (none)\nhealth: 0 added, 1 changed, 0 removed\n");
    says(diff_files(texts[2], texts[1], NULL, NULL),
         "~ health\n    routes/2: (none) → {to: b}\nhealth: 0 added, 1 changed, 0 removed\n");
    says(diff_files("health: {s: [{name: a}, {name: b}]}",
                    "health: {s: [{name: b, x: 1}, {name: a}]}", NULL, NULL),
         "~ health\n    s/b/x: (none) → 1\n    s: [{name: a}, {name: b}] → [{name: b, x: 1}, "
         "{name: a}]\nhealth: 0 added, 1 changed, 0 removed\n");
    says(diff_files(base, base, "a A 1\n A 3\nb A 2\n", "a A 1\nb A 2\n A 3\n"),
         "~ file z: 1 lines added, 1 removed\n    -  A 3\n    +  A 3\n");
    says(diff_files(base, base, "a A 1\n$ORIGIN x\n", "$ORIGIN x\na A 1\n"),
         "~ file z: 0 lines added, 0 removed\n    lines have moved; a record changes if it moved "
         "past $ORIGIN or $TTL\n");
    struct gtm_json *diff = diff_files(base, base, texts[0], texts[1]);
    assert_non_null(
        strstr(gtm_json_as_str(gtm_json_pointer(diff, "/files/0/lines_added/0")), ends[1]));
    gtm_json_free(diff);
    diff = diff_files("health: {}",
                      "health: {}\nalerts: [{to: [{webhook: 'https://u:hush@h.example/hush'}]}]",
                      NULL, NULL);
    const char *shown = gtm_json_as_str(gtm_json_pointer(diff, "/objects/0/fields/0/after"));
    assert_true(shown && strstr(shown, "h.example") && !strstr(shown, "hush"));
    gtm_json_free(diff);
}

static void long_things_are_cut(void **state)
{
    char value[600];
    memset(value, 'x', sizeof(value));
    value[599] = 0;
    memcpy(value + 199, "é", 2); /* the bound falls into it */
    char *text = gtm_asprintf("health: {quorum: %s}\n", value);
    struct gtm_json *diff = diff_files("health: {quorum: all}\n", text, NULL, NULL);
    const char *after = gtm_json_as_str(gtm_json_pointer(diff, "/objects/0/fields/0/after"));
    assert_non_null(after);
    assert_int_equal(strlen(after), 199 + strlen("…"));
    gtm_json_free(diff);
    gtm_free(text);
}

static size_t mass_of(unsigned pools, unsigned removed, bool names)
{
    struct gtm_buf a = {0}, b = {0};
    const char *head = names ? "zones:\n- name: z\n  names:\n" : "pools:\n";
    gtm_buf_adds(&a, head);
    gtm_buf_adds(&b, head);
    for (unsigned i = 0; i < pools; i++) {
        gtm_buf_addf(&a, "  - {name: p%u}\n", i);
        if (i >= removed)
            gtm_buf_addf(&b, "  - {name: p%u}\n", i);
    }
    struct gtm_json *diff = diff_files(a.data, b.data, NULL, NULL);
    struct gtm_json *mass = gtm_intent_diff_mass(diff);
    size_t count = gtm_json_count(mass);
    assert_int_equal(gtm_intent_diff_hurts(diff), removed > 0);
    gtm_json_free(mass);
    gtm_json_free(diff);
    gtm_buf_fini(&a);
    gtm_buf_fini(&b);
    return count;
}

static void mass_deletes(void **state)
{
    assert_int_equal(mass_of(3, 1, false), 0);
    assert_int_equal(mass_of(10, 3, false), 0);
    assert_int_equal(mass_of(10, 4, false), 1);
    assert_int_equal(mass_of(1, 1, false), 1);
    assert_int_equal(mass_of(100, 10, false), 0);
    assert_int_equal(mass_of(100, 11, false), 1);
    assert_int_equal(mass_of(100, 30, true), 0);
    assert_int_equal(mass_of(100, 31, true), 1);
    assert_int_equal(mass_of(5, 4, true), 0); /* a day's work */
    assert_int_equal(mass_of(6, 5, true), 1);
    assert_int_equal(mass_of(3, 3, true), 1);
    struct gtm_json *diff = diff_files(base, base, "a\nb\nc\n", "a\n");
    struct gtm_json *mass = gtm_intent_diff_mass(diff);
    assert_string_equal(gtm_json_as_str(gtm_json_first(mass)), "2 of 3 lines of z");
    gtm_json_free(mass);
    gtm_json_free(diff);
}

/* The pool stays, and its endpoints go. */
static void endpoints_and_records_count(void **state)
{
    struct gtm_buf a = {0}, b = {0};
    gtm_buf_adds(&a, "pools:\n- name: p\n  endpoints:\n");
    gtm_buf_adds(&b, "pools:\n- name: p\n  endpoints:\n");
    for (unsigned i = 0; i < 12; i++) {
        gtm_buf_addf(&a, "  - {name: e%u}\n", i);
        gtm_buf_addf(&b, "  - {name: %s%u}\n", i < 6 ? "e" : "f", i);
    }
    struct gtm_json *diff = diff_files(a.data, b.data, NULL, NULL);
    struct gtm_json *mass = gtm_intent_diff_mass(diff);
    assert_string_equal(gtm_json_as_str(gtm_json_first(mass)),
                        "6 of 12 endpoints of pools that stay");
    gtm_json_free(mass);
    const struct gtm_intent_text zone = {.name = "z"};
    gtm_intent_diff_records(gtm_intent_diff_file(diff, &zone, &zone, 0), 0, 40, 41);
    mass = gtm_intent_diff_mass(diff);
    assert_string_equal(gtm_json_as_str(gtm_json_next(gtm_json_first(mass))),
                        "40 of 41 records of z");
    gtm_json_free(mass);
    gtm_json_free(diff);
    gtm_buf_fini(&a);
    gtm_buf_fini(&b);
    assert_false(gtm_intent_mass_records(2, 3));
    assert_false(gtm_intent_mass_records(1, 1));
    assert_true(gtm_intent_mass_records(2, 2));
    assert_false(gtm_intent_mass_records(30, 100));
    assert_true(gtm_intent_mass_records(31, 100));
}

static void the_first_one_only_adds(void **state)
{
    struct gtm_json *diff = diff_files(NULL, base, NULL, "a\n");
    assert_false(gtm_intent_diff_hurts(diff));
    assert_true(gtm_json_bool(diff, "changed", false));
    gtm_json_free(diff);
    struct gtm_json *summary = gtm_intent_summary(base, strlen(base));
    assert_int_equal(gtm_json_i64(summary, "pools", 0), 3);
    assert_int_equal(gtm_json_i64(summary, "names", 0), 2);
    gtm_json_free(summary);
}

/* --- taking one out --- */

static void removed(const char *text, const char *kind, const char *name, const char *expected)
{
    struct gtm_error err = {0};
    char *got = NULL;
    size_t len = 0;
    int rc = gtm_intent_remove(text, strlen(text), kind, name, &got, &len, &err);
    if (rc)
        fail_msg("%s %s: %s", kind, name, err.text);
    assert_string_equal(got, expected);
    assert_int_equal(len, strlen(expected));
    gtm_free(got);
}

static void gone(const char *kind, const char *name, const char *text)
{
    char *expected = with(text, "");
    removed(base, kind, name, expected);
    gtm_free(expected);
}

static void blocks_are_taken_out(void **state)
{
    gone("pools", "www",
         "  - name: www   # the site\n    failback: {hold: 30s}\n    endpoints:\n"
         "      - {name: a, region: us}\n      - {name: b, region: eu}\n");
    gone("pools", "api", "  - name: api\n    endpoints: [{name: c, region: us}]\n");
    gone("pools", "last", "  - name: last\n    endpoints: []\n");
    gone("health", "health", "health: {quorum: majority}\n");
    gone("names", "example.com/www", "  - {name: www, policy: p}\n");
    gone("zones", "other.org", "- name: other.org\n  file: o.zone\n");
    gone("zones", "example.com",
         "- name: example.com\n  file: example.com.zone\n  names:\n  - {name: www, policy: p}\n"
         "  - {name: x, policy: p}\n");
    removed("keys:\n- name: only\n  x: |\n    # text\n    more\nb: 1\n", "keys", "only", "b: 1\n");
}

static void what_is_unclear_is_refused(void **state)
{
    static const struct {
        const char *text, *kind, *name;
        int code;
    } rows[] = {
        {"regions: [{name: us}, {name: eu}]\n", "regions", "eu", GTM_EUNSUPPORTED},
        {"pools:\n  - name: a\n", "pools", "b", GTM_ENOTFOUND},
        {"pools:\n  - name: a\n", "nothing", "b", GTM_ENOTFOUND},
        {"keys:\n- name: x\n- # no\n  name: y\n", "keys", "y", GTM_EUNSUPPORTED},
        {"pools: [", "pools", "b", GTM_EPARSE},
        {"{pools: [{name: a}, {name: b}]}", "pools", "b", GTM_EUNSUPPORTED},
        {"zones: [{name: z, names: [{name: a}, {name: b}]}]\n", "names", "z/a", GTM_EUNSUPPORTED},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct gtm_error err = {0};
        char *got = NULL;
        size_t len = 0;
        assert_int_equal(gtm_intent_remove(rows[i].text, strlen(rows[i].text), rows[i].kind,
                                           rows[i].name, &got, &len, &err),
                         rows[i].code);
        assert_null(got);
        assert_true(err.text[0] != 0);
    }
}

static struct gtm_json *shown(const char *before, const char *after)
{
    struct gtm_intent_text a[2] = {{"cluster.yaml", "{}", 2}, {"z", before, strlen(before)}};
    struct gtm_intent_text b[2] = {{"cluster.yaml", "{}", 2}, {"z", after, strlen(after)}};
    struct gtm_error err = {0};
    struct gtm_json *diff =
        gtm_intent_diff_shown(&(struct gtm_diff_side){a, 2}, &(struct gtm_diff_side){b, 2}, &err);
    assert_non_null(diff);
    return diff;
}

/* A letter is a line: "-2b +2x" for "ab" and "ax". */
static const char *hunks(const char *before, const char *after)
{
    static char out[1000];
    char texts[2][64] = {"", ""};
    size_t at = 0;
    for (size_t side = 0; side < 2; side++)
        for (const char *c = side ? after : before; *c; c++)
            snprintf(texts[side] + strlen(texts[side]), 3, "%c\n", *c);
    struct gtm_json *diff = shown(texts[0], texts[1]);
    const struct gtm_json *line = gtm_json_first(gtm_json_pointer(diff, "/files/0/lines"));
    for (out[0] = '\0'; line; line = gtm_json_next(line))
        at +=
            (size_t)snprintf(out + at, sizeof(out) - at, "%s%d%s", gtm_json_str(line, "sign", "?"),
                             (int)gtm_json_i64(line, "number", 0), gtm_json_str(line, "text", "?"));
    gtm_json_free(diff);
    return out;
}

static void changed_lines_stand_in_their_places(void **state)
{
    assert_string_equal(hunks("ab", "ax"), " 1a-2b+2x");
    assert_string_equal(hunks("", "ab"), "+1a+2b");
    assert_string_equal(hunks("ab", ""), "-1a-2b");
    assert_string_equal(hunks("abcdefghijklmnop", "abcdXefghijklnop"),
                        " 2b 3c 4d+5X 6e 7f 8g 11j 12k 13l-13m 14n 15o 16p");
    assert_string_equal(hunks("abc", "bca"), "-1a 1b 2c+3a");
}

static size_t common(const char *a, const char *b)
{
    if (!*a || !*b)
        return 0;
    size_t x = *a == *b ? 1 + common(a + 1, b + 1) : common(a + 1, b);
    size_t y = *a == *b ? 0 : common(a, b + 1);
    return x > y ? x : y;
}

static void no_more_lines_change_than_must(void **state)
{
    uint32_t seed = 1;
    for (int round = 0; round < 500; round++) {
        char texts[2][10] = {"", ""};
        size_t signs[2] = {0};
        for (size_t side = 0; side < 2; side++)
            for (size_t i = 0, len = (seed >> 20) % 10; i < len || (i == 0 && side); i++)
                texts[side][i] = (char)('a' + ((seed = seed * 1664525u + 1013904223u) >> 24) % 3);
        for (const char *c = hunks(texts[0], texts[1]); *c; c++) {
            signs[0] += *c == '-';
            signs[1] += *c == '+';
        }
        for (size_t side = 0; side < 2; side++)
            assert_int_equal(signs[side], strlen(texts[side]) - common(texts[0], texts[1]));
    }
}

static void many_and_long_lines_are_bounded(void **state)
{
    struct gtm_buf texts[2] = {{0}, {0}};
    for (int i = 0; i < 300; i++)
        gtm_buf_adds(&texts[1], "€");
    gtm_buf_addc(&texts[1], '\n');
    for (int i = 0; i < 20000; i++) { /* more edits than all rounds reach */
        gtm_buf_addf(&texts[0], "old %d\r\n", i);
        gtm_buf_addf(&texts[1], i % 2 ? "old %d\r\n" : "new %d\r\n", i);
    }
    struct gtm_json *diff = shown(texts[0].data, texts[1].data);
    const struct gtm_json *lines = gtm_json_pointer(diff, "/files/0/lines");
    assert_int_equal(gtm_json_count(lines), GTM_DIFF_HUNKS_FILE_MAX);
    assert_string_equal(gtm_json_as_str(gtm_json_pointer(lines, "/0/text")), "old 0");
    const char *cut = gtm_json_as_str(gtm_json_pointer(lines, "/1/text"));
    assert_string_equal(cut + 396, "€…");
    assert_in_range(gtm_json_as_i64(gtm_json_pointer(diff, "/files/0/lines_more"), 0), 19600,
                    40000);
    gtm_json_free(diff);
    gtm_buf_fini(&texts[0]);
    gtm_buf_fini(&texts[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_change_is_hidden),
        cmocka_unit_test(objects_fields_and_files),
        cmocka_unit_test(order_counts_only_in_lists),
        cmocka_unit_test(lines_of_files),
        cmocka_unit_test(changed_lines_stand_in_their_places),
        cmocka_unit_test(no_more_lines_change_than_must),
        cmocka_unit_test(many_and_long_lines_are_bounded),
        cmocka_unit_test(long_things_are_cut),
        cmocka_unit_test(mass_deletes),
        cmocka_unit_test(endpoints_and_records_count),
        cmocka_unit_test(the_first_one_only_adds),
        cmocka_unit_test(blocks_are_taken_out),
        cmocka_unit_test(what_is_unclear_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
