/* SPDX-License-Identifier: Apache-2.0
 *
 * Fields that are lenient, always written or bounded, and lists with a counter of either width.
 */
#include "gtm/model/codec.h"
#include "tests/support/stored.h"

struct item {
    int64_t n;
};
struct sample {
    char text[8];
    int64_t offset;
    uint32_t ttl;
    uint64_t id;
    struct item loose[2], strict[2];
    size_t loose_count;
    unsigned strict_count, behind;
};

static const struct gtm_codec_field item_fields[] = {
    {GTM_CODEC(item, n, gtm_codec_integer), .required = true},
    {0},
};
static const struct gtm_codec_field fields[] = {
    {GTM_CODEC_AS("t", sample, text, gtm_codec_text), .lenient = true, .always = true},
    {GTM_CODEC(sample, offset, gtm_codec_integer), .min = -5, .max = 5, .lenient = true},
    {GTM_CODEC(sample, ttl, gtm_codec_number), .min = 1, .max = 60},
    {GTM_CODEC(sample, id, gtm_codec_hex)},
    {GTM_CODEC_LIST(sample, loose, loose_count, item_fields), .lenient = true},
    {GTM_CODEC_LIST(sample, strict, strict_count, item_fields)},
    {0},
};

static struct sample sample;
static struct gtm_error err;

static int parse(const char *quoted)
{
    sample = (struct sample){.text = "default", .offset = 1, .loose_count = SIZE_MAX, .behind = 9};
    err = (struct gtm_error){0};
    return gtm_codec_parse(fields, test_stored(quoted), strlen(quoted), &sample, NULL, &err);
}

static void what_is_read_replaces_the_default(void **state)
{
    const char *text = "{'v':1,'t':'a','offset':-5,'ttl':60,'id':'ff00000000000001',"
                       "'loose':[{'n':-1}],'strict':[{'n':2}]}";
    assert_int_equal(parse(text), GTM_OK);
    assert_true(sample.loose_count == 1 && sample.strict_count == 1 && sample.behind == 9);
    assert_stored_text(gtm_codec_print(fields, &sample, NULL), text);
    assert_stored_text(gtm_codec_print(fields, &(struct sample){0}, NULL), "{'v':1,'t':''}");
}

static void a_lenient_field_keeps_its_default(void **state)
{
    assert_int_equal(parse("{'v':1,'t':1,'offset':6,'loose':[true,{'n':3},{'n':4}]}"), GTM_OK);
    assert_int_equal(err.code, GTM_OK);
    assert_string_equal(sample.text, "default");
    assert_true(sample.offset == 1 && sample.loose_count == 2 && sample.loose[1].n == 3);
    assert_int_equal(sample.strict[0].n, 0);
}

static void other_fields_refuse_the_document(void **state)
{
    const char *const bad[] = {"{'v':1,'ttl':0}",
                               "{'v':1,'ttl':61}",
                               "{'v':1,'id':'FF00000000000001'}",
                               "{'v':1,'id':'ff00000000000001x'}",
                               "{'v':1,'strict':[{'n':0.5}]}",
                               "{'v':1,'strict':[{'n':1},{'n':2},{'n':3}]}"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_int_equal(parse(bad[i]), GTM_EPARSE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_read_replaces_the_default),
        cmocka_unit_test(a_lenient_field_keeps_its_default),
        cmocka_unit_test(other_fields_refuse_the_document),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
