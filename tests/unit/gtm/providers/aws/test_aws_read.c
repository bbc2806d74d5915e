/* SPDX-License-Identifier: Apache-2.0 */
#include "gtm/base/mem.h"
#include "gtm/providers/aws/aws_read_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const char xml[] = "<?xml version=\"1.0\"?>\n<R>\n <a>1 &lt; "
                          "2</a><none/><l><member><b>x</b></member><member>y</member></l></R>";
static const char json[] = "{\"a\":\"1 < 2\",\"none\":\"\",\"l\":[{\"b\":\"x\"},\"y\"]}";

static void xml_is_whole_or_refused_whatever_memory_there_is(void **state)
{
    for (uint64_t n = 1; n < 200; n++) {
        struct gtm_error err = {0};
        gtm_mem_fail_at(n, 0);
        struct gtm_json *doc = gtm_aws_xml_parse(xml, strlen(xml), &err);
        gtm_mem_fail_at(0, 0);
        assert_true(doc || (err.code != GTM_OK && n < 199));
        char *text = gtm_json_print(doc, false);
        if (doc)
            assert_string_equal(text, json);
        gtm_free(text);
        gtm_json_free(doc);
    }
}

static void refused_with(const char *piece, size_t times, const char *why)
{
    struct gtm_buf text = {0};
    struct gtm_error err = {0};
    gtm_buf_adds(&text, "<r>\n<s>");
    for (size_t i = 0; i < times; i++)
        gtm_buf_adds(&text, piece);
    gtm_buf_adds(&text, "</s></r>");
    assert_null(gtm_aws_xml_parse(text.data, text.len, &err));
    assert_string_equal(err.text, why);
    gtm_buf_fini(&text);
}

static void xml_has_bounds(void **state)
{
    refused_with("<a>", AWS_XML_DEPTH, "line 2: too many elements, or too deep");
    refused_with("<a/>", AWS_XML_ELEMENTS, "line 2: too many elements, or too deep");
    refused_with("x", AWS_XML_TEXT + 1, "line 2: a text is too long");
    refused_with("&e;", 1, "line 2: undefined entity");
}

static void wrong_keys_are_told_and_not_quoted(void **state)
{
    static const char *const cases[][2] = {
        {"[default]\naws_access_key_id=hush hush", "line 2"},
        {"[default]\nrole_arn=hush", "aws.credentials.program"},
        {"aws_secret_access_key=hush", "no profile [default]"},
        {"{\"Version\":1,\"SecretAccessKey\":hush}", "no JSON"},
        {"{\"AccessKeyId\":\"a\",\"SecretAccessKey\":\"hush\"}", "'Version'"},
        {"{\"Version\":1,\"AccessKeyId\":\"a\",\"SecretAccessKey\":\"b\",\"SessionToken\":"
         "\"hush\\n\"}",
         "one word"},
        {"{\"Version\":1,\"AccessKeyId\":\"a\",\"SecretAccessKey\":\"b\",\"Expiration\":\"hush\"}",
         "'Expiration'"},
    };
    static struct aws_keys keys;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_error err = {0};
        assert_int_not_equal(gtm_aws_keys_parse(cases[i][0], "default", &keys, &err), GTM_OK);
        assert_non_null(strstr(err.text, cases[i][1]));
        assert_null(strstr(err.text, "hush"));
    }
}

/* Only texts: no test sends anything there. */
static void names(void **state)
{
    char url[AWS_URL_BYTES];
    assert_string_equal(gtm_aws_address("ecs", "eu-west-1", url),
                        "https://ecs.eu-west-1.amazonaws.com/");
    assert_string_equal(gtm_aws_address("ec2", "cn-north-1", url),
                        "https://ec2.cn-north-1.amazonaws.com.cn/");
    assert_string_equal(gtm_aws_address("sts", "eusc-de-east-1", url),
                        "https://sts.eusc-de-east-1.amazonaws.eu/");
    assert_string_equal(gtm_aws_address("ec2", "us-isob-east-1", url),
                        "https://ec2.us-isob-east-1.sc2s.sgov.gov/");
    assert_true(gtm_aws_region_good("us-gov-west-1"));
    assert_false(gtm_aws_region_good("us-east-1a") || gtm_aws_region_good("a.b/-1") ||
                 gtm_aws_region_good(""));
    assert_string_equal(aws__quota_code("i4i.large", false), "L-1216C47A");
    assert_string_equal(aws__quota_code("inf2.xlarge", false), "L-1945791B");
    assert_string_equal(aws__quota_code("g5.xlarge", true), "L-3819A6DF");
    assert_null(aws__quota_code("mac2.metal", false));
    assert_null(aws__quota_code("replica", false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(xml_is_whole_or_refused_whatever_memory_there_is),
        cmocka_unit_test(xml_has_bounds),
        cmocka_unit_test(wrong_keys_are_told_and_not_quoted),
        cmocka_unit_test(names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
