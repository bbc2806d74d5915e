/* SPDX-License-Identifier: Apache-2.0
 *
 * See automatic.h.
 */
#include "gtm/ctl/failover/automatic.h"

#include "gtm/base/buf.h"
#include "gtm/base/mem.h"
#include "gtm/model/intent.h"
#include "gtm/model/schema/yaml.h"

#include <string.h>

/* The column counts characters, not bytes. */
static size_t offset_of(const char *text, size_t len, unsigned line, unsigned column)
{
    size_t at = 0;
    for (; at < len && line > 1; at++)
        line -= text[at] == '\n';
    for (; at < len && (column > 1 || (text[at] & 0xc0) == 0x80); at++)
        column -= (text[at] & 0xc0) != 0x80;
    return at;
}

/* Puts a member before `next` in its map, in the style of its neighbours. */
static char *insert(const char *text, size_t len, const struct gtm_yaml_node *map,
                    const struct gtm_yaml_node *next, const char *plain, const char *quoted)
{
    size_t at = offset_of(text, len, next->key_line, next->key_col);
    struct gtm_buf out = {0};
    gtm_buf_add(&out, text, at);
    gtm_buf_adds(&out, text[at] == '"' ? quoted : plain);
    if (text[offset_of(text, len, map->line, map->col)] == '{')
        gtm_buf_adds(&out, ", ");
    else
        gtm_buf_addf(&out, "%s\n%*s", memchr(text, '\r', len) ? "\r" : "", (int)next->key_col - 1,
                     "");
    gtm_buf_add(&out, text + at, len - at);
    return gtm_buf_take(&out);
}

static char *add_mode(const char *text, size_t len, const struct gtm_yaml_node *group)
{
    const struct gtm_yaml_node *failover = gtm_yaml_get(group, "failover");
    const struct gtm_yaml_node *members = gtm_yaml_get(group, "members");
    if (!failover)
        return members ? insert(text, len, group, members, "failover: {mode: auto}",
                                "\"failover\": {\"mode\": \"auto\"}")
                       : NULL;
    if (failover->kind != GTM_YAML_MAP || !failover->first || gtm_yaml_get(failover, "mode"))
        return NULL;
    return insert(text, len, failover, failover->first, "mode: auto", "\"mode\": \"auto\"");
}

/* With targets.rpo, mode auto would accept a loss. And the survivor of a pair could not commit. */
static bool fails_over_without_loss(const struct gtm_group *group)
{
    size_t voters = 0;
    for (size_t m = 0; m < group->members_count; m++)
        voters += !group->members[m].async && !group->members[m].delay_ms;
    return group->failover_mode == GTM_FAILOVER_AUTO && group->acks && !group->rpo_ms &&
           (voters >= group->acks + 2 || group->when_no_voter == GTM_NO_VOTER_CONTINUE);
}

char *ctl_with_automatic_failover(const char *path, const char *text, size_t len, const char *group)
{
    struct gtm_diags ignored = {0};
    const struct gtm_yaml_node *root = NULL;
    struct gtm_yaml *yaml = gtm_yaml_parse(path, text, len, &ignored, &root);
    const struct gtm_yaml_node *groups = yaml ? gtm_yaml_get(root, "groups") : NULL;
    char *edited = NULL;
    for (const struct gtm_yaml_node *g = groups ? groups->first : NULL; g && !edited; g = g->next) {
        const struct gtm_yaml_node *name = gtm_yaml_get(g, "name");
        if (name && name->kind == GTM_YAML_SCALAR && strcmp(name->text, group) == 0)
            edited = add_mode(text, len, g);
    }
    gtm_yaml_free(yaml);
    /* The parser refuses the mode where the regions are in too few failure domains. */
    struct gtm_intent *intent =
        edited ? gtm_intent_parse(path, edited, strlen(edited), &ignored) : NULL;
    int index = intent ? gtm_intent_group(intent, group) : -1;
    if (index < 0 || !fails_over_without_loss(&intent->groups[index])) {
        gtm_free(edited);
        edited = NULL;
    }
    gtm_intent_unref(intent);
    gtm_diags_fini(&ignored);
    return edited;
}
