/* SPDX-License-Identifier: Apache-2.0
 *
 * See gtm/model/rollout.h.
 */
#include "gtm/model/rollout.h"

#include "gtm/model/intent_later.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

static struct gtm_rollout_conf conf_of(const struct gtm_intent *intent)
{
    const struct gtm_json *section = gtm_intent_section(intent, "rollout");
    const struct gtm_json *steps = gtm_json_get(section, "steps");
    struct gtm_rollout_conf conf = {!steps, !steps, GTM_ROLLOUT_WAIT_MS};
    EACH_ITEM(s, steps) {
        const char *word = gtm_json_as_str(s);
        conf.node = conf.node || (word && strcmp(word, "node") == 0);
        conf.region = conf.region || (word && strcmp(word, "region") == 0);
    }
    uint64_t wait_ms = 0;
    if (gtm_duration_parse(gtm_json_str(section, "wait", ""), &wait_ms) == GTM_OK)
        conf.wait_ms = (unsigned)wait_ms;
    return conf;
}

struct gtm_rollout_conf gtm_rollout_between(const struct gtm_intent *base,
                                            const struct gtm_intent *next)
{
    struct gtm_rollout_conf a = conf_of(base), b = conf_of(next);
    return (struct gtm_rollout_conf){a.node || b.node, a.region || b.region,
                                     a.wait_ms > b.wait_ms ? a.wait_ms : b.wait_ms};
}
