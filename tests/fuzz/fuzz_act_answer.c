/* SPDX-License-Identifier: Apache-2.0
 *
 * What providers read, each reader on the same input: the answer of a program or webhook, AWS's XML
 * and refusals, credentials. What is taken must be within its bounds; what is refused, told.
 */
#include "gtm/base/mem.h"
#include "gtm/providers/aws/aws_read_int.h"
#include "gtm/providers/aws/client/metric.h"
#include "gtm/providers/protocol_int.h"
#include "tests/support/must.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static void as_answer(const char *text, size_t len)
{
    static struct gtm_act_seen seen;
    struct gtm_error err = {0};
    gtm_act_seen_clear(&seen);
    int rc = gtm_protocol_read(text, len, &seen, &err);
    check(rc == GTM_OK || rc == GTM_ENOTFOUND || err.text[0]);
    check(rc == GTM_OK ||
          (seen.floor == GTM_ACT_UNKNOWN && seen.ready == GTM_ACT_UNKNOWN && !seen.pools_count));
    check(seen.floor >= GTM_ACT_UNKNOWN && seen.floor <= GTM_PROTOCOL_COUNT_MAX);
    check(seen.pools_count <= GTM_ACT_POOLS_MAX && seen.ceilings_count <= GTM_ACT_CEILINGS_MAX);
    check(!strpbrk(seen.hindrance, "\033\n"));
}

static void as_xml(const char *text, size_t len)
{
    struct gtm_error err = {0};
    struct aws_fault fault = {0};
    struct gtm_json *doc = gtm_aws_xml_parse(text, len, &err);
    check(doc ? gtm_json_type(doc) == GTM_JSON_OBJECT : err.code == GTM_EPARSE);
    check(aws__count(doc, "MinSize") >= GTM_ACT_UNKNOWN &&
          aws__count(doc, "MinSize") <= AWS_COUNT_MAX);
    gtm_json_free(doc);
    gtm_aws_fault_read(400, text, len, "a:B", &fault);
    check(fault.code != GTM_OK && !strpbrk(fault.text, "\033\n"));
}

static void on_point(void *arg, int64_t end_s, double value)
{
    const struct gtm_aws_metric *metric = arg;
    check(end_s <= metric->to_s && (value == -1 || (value >= 0 && isfinite(value))));
}

static void as_metric_and_role(const char *text, size_t len)
{
    static struct aws_keys keys;
    struct gtm_aws_metric metric = {.to_s = 1800000000, .period_s = 60};
    struct gtm_error err = {0};
    check(gtm_aws_metric_read(&metric, text, len, on_point, &metric, &err) == GTM_OK ||
          err.text[0]);
    for (int sts = 0; sts < 2; sts++)
        check((gtm_aws_role_keys_parse(text, len, sts, &keys, &err) == GTM_OK) ==
              (keys.secret[0] != 0));
}

static void as_keys(const char *text)
{
    static struct aws_keys keys;
    struct gtm_error err = {0};
    int rc = gtm_aws_keys_parse(text, "default", &keys, &err);
    check(rc == GTM_OK ? keys.id[0] && keys.secret[0] : err.text[0] && !keys.secret[0]);
    check(!strpbrk(keys.id, " \r\n") && !strpbrk(keys.token, " \r\n"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = gtm_calloc(size + 1, 1);
    check(text != NULL);
    if (size > 0)
        memcpy(text, data, size);
    as_answer(text, size);
    as_xml(text, size);
    as_keys(text);
    as_metric_and_role(text, size);
    gtm_free(text);
    return 0;
}
