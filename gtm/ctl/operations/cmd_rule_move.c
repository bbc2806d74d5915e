/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl rule test group/GROUP: of a move's dry run, the gates in which safety rules speak.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <string.h>

bool ctl_rule_is_move(const char *word)
{
    if (strcmp(word, "switchover") == 0 || strcmp(word, "failover") == 0 ||
        strcmp(word, "automatic") == 0)
        return true;
    ctl_error("'%s' is not one of switchover, failover and automatic", word);
    return false;
}

int ctl_rule_test_show(const struct ctl *ctl, struct gtm_json *root)
{
    const struct gtm_json *item = gtm_json_get(root, "item");
    bool blocked = gtm_json_first(gtm_json_get(item, "blocked_by")) != NULL;
    struct gtm_buf out = {0};
    ctl_rulings_table(ctl, &out, gtm_json_get(item, "rules"));
    int rc = ctl_show_text(ctl, root, &out);
    gtm_json_free(root);
    if (rc != CTL_OK || !blocked)
        return rc;
    return ctl_fail(CTL_BLOCKED, "the move would be blocked");
}

static int show(const struct ctl *ctl, const struct gtm_json *plan)
{
    struct gtm_json *root = ctl_envelope("RuleTest", NULL),
                    *item = gtm_json_add_object(root, "item");
    struct gtm_json *rules = gtm_json_add_array(item, "rules");
    struct gtm_json *blocked = gtm_json_add_array(item, "blocked_by");
    gtm_json_add_str(item, "key", ctl->argv[0]);
    EACH_ITEM(g, gtm_json_get(plan, "gates")) {
        const char *name = ctl_text(g, "name");
        bool blocks = ctl_has(g, "state", "blocked");
        /* Behind a closed gate `group` no rule was asked, and that is no yes. */
        if (strcmp(name, "rules") != 0 && strcmp(name, "limits") != 0 &&
            strcmp(name, "capacity") != 0 && !(blocks && strcmp(name, "group") == 0))
            continue;
        gtm_json_append(rules, gtm_json_copy(g));
        if (blocks)
            gtm_json_append_str(blocked, name);
    }
    return ctl_rule_test_show(ctl, root);
}

int ctl_rule_test_move(struct ctl *ctl, const char *group, const char *word)
{
    struct gtm_json *root = NULL;
    if (!ctl_rule_is_move(word))
        return CTL_USAGE;
    int rc = strcmp(word, "automatic") == 0
                 ? ctl_get(ctl, ctl_path("/api/v1/groups/%s/why", group), &root)
                 : ctl_post(ctl, ctl_path("/api/v1/groups/%s/%s?dryRun=true", group, word),
                            gtm_json_object(), &root);
    rc = rc == CTL_OK ? show(ctl, gtm_json_get(root, "item")) : rc;
    gtm_json_free(root);
    return rc;
}
