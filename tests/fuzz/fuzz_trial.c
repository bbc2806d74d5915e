/* SPDX-License-Identifier: Apache-2.0
 *
 * What the child of a trial writes, in pieces of any size: whatever it is, there is a report.
 */
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial_int.h"
#include "tests/support/compile.h"

#include <stdlib.h>

static struct gtm_compiled *in_force(void)
{
    static const char text[] = "regions: [{name: here}]\n";
    static struct gtm_compiled *compiled;
    struct gtm_diags diags = {0};
    struct gtm_intent *intent =
        compiled ? NULL : gtm_intent_parse("cluster.yaml", text, sizeof(text) - 1, &diags);
    if (intent)
        compiled = gtm_compile(intent, NULL, NULL, &diags);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    if (!compiled)
        abort();
    return compiled;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm__run run = {.outcome = GTM__PASSED};
    struct gtm_map *questions = gtm_map_new();
    for (size_t at = 0, step = 1 + size % 61; at < size; at += step)
        gtm__heard_add(&run.heard, (const char *)data + at, size - at < step ? size - at : step);
    struct gtm_json *report = gtm__report(&run, in_force(), questions);
    char *text = gtm_json_print(report, false);
    if (!text || gtm_json_i64(report, "failing", -1) > gtm_json_i64(report, "questions", -1))
        abort();
    gtm_free(text);
    gtm_json_free(report);
    gtm_map_free(questions, NULL);
    gtm__heard_fini(&run.heard);
    return 0;
}
