/* SPDX-License-Identifier: Apache-2.0
 *
 * What another node says of its scouts gives a judgement, and findings that can be stored. What a
 * resolver answers gives an address of the family that was asked for, a host, or a reason.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/synthetic/synthetic_int.h"
#include "tests/support/must.h"

#include <string.h>

static void as_reply(const uint8_t *data, size_t size, uint16_t type)
{
    struct synthetic__name name = {.type = type, .ask = {.len = 19, .type = type}};
    struct synthetic__answer answer;
    char why[SYNTHETIC_ERROR_BYTES] = "";
    memcpy(name.ask.query + 12, (const uint8_t[]){1, 'w', 0, 0, (uint8_t)type, 0, 1}, 7);
    if (synthetic__read_record(&name, data, size, 0, &answer, why))
        check(answer.ttl_s <= GTM_TTL_MAX_S &&
              (answer.address.family == 4) == (type == GTM_TYPE_A));
    else
        check(why[0]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_json *word = gtm_json_parse((const char *)data, size, NULL);
    struct synthetic__inbox hearing = {
        size % 2 ? "baseline" : "soak", "eu", 2, {{word, 0}, {word, 60000}}};
    struct gtm_synthetic_status now;
    synthetic__evaluate(&hearing, size % 3 == 0, 1000, &now);
    check(now.text[0] && now.in_region >= -1 && now.in_region <= 1000);
    struct gtm_json *findings = synthetic__findings(&hearing);
    char *text = gtm_json_print(findings, false);
    check(text && strlen(text) < GTM_STORE_VALUE_MAX);
    gtm_free(text);
    gtm_json_free(findings);
    gtm_json_free(word);
    as_reply(data, size, GTM_TYPE_A);
    as_reply(data, size, GTM_TYPE_AAAA);
    as_reply(data, size, GTM_TYPE_CNAME);
    return 0;
}
