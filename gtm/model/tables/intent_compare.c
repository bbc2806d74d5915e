/* SPDX-License-Identifier: Apache-2.0
 *
 * Comparing intents as they were read, by the same means as texts. See intent_compare.h.
 */
#include "gtm/model/tables/intent_compare.h"

#include "gtm/base/mem.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/model/revision/manifest.h"
#include "gtm/model/schema/yaml.h"

#include <string.h>

/* JSON is YAML. */
static char *text_of(const struct gtm_intent *intent, struct gtm_error *err)
{
    struct gtm_json *root = gtm_intent_to_json(intent);
    char *text = root ? gtm_json_take(root) : NULL;
    if (!text) {
        gtm_error_nomem(err);
    } else if (strlen(text) > GTM_YAML_MAX_BYTES) {
        gtm_error_set(err, GTM_ELIMIT, "the configuration is too large to be compared");
        gtm_free(text);
        return NULL;
    }
    return text;
}

struct gtm_json *gtm_intent_compare(const struct gtm_intent *before, const struct gtm_intent *after,
                                    size_t most, struct gtm_error *err)
{
    char *was = text_of(before, err), *now = was ? text_of(after, err) : NULL;
    struct gtm_json *diff = NULL;
    if (was && now) {
        const struct gtm_intent_text a = {GTM_MANIFEST_MAIN, was, strlen(was)};
        const struct gtm_intent_text b = {GTM_MANIFEST_MAIN, now, strlen(now)};
        diff = gtm_intent_diff_upto(&(struct gtm_diff_side){&a, 1}, &(struct gtm_diff_side){&b, 1},
                                    most, err);
    }
    gtm_free(was);
    gtm_free(now);
    return diff;
}

char *gtm_intent_lost(const struct gtm_intent *before, const struct gtm_intent *after)
{
    struct gtm_error err = {0};
    if (strcmp(before->sha256, after->sha256) == 0)
        return NULL;
    struct gtm_json *diff = gtm_intent_compare(before, after, 1, &err);
    struct gtm_json *mass = diff ? gtm_intent_diff_mass(diff) : NULL;
    const char *first = gtm_json_as_str(gtm_json_first(mass));
    char *text =
        first ? gtm_asprintf("it removes %s%s", first, gtm_json_count(mass) > 1 ? ", and more" : "")
              : NULL;
    gtm_json_free(mass);
    gtm_json_free(diff);
    return text;
}
