/* SPDX-License-Identifier: Apache-2.0
 *
 * Deletes what groups leave behind: reports of members that are gone, votes about groups that are
 * gone, reports of poolers that have long been silent, trials that are over, and the oldest
 * lineage.
 */
#include "gtm/failover/groups/groups_int.h"
#include "replication/core/documents/documents.h"
#include "replication/core/drills/ledger.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SWEEP_MS     300000u  /* an agent may have written once more */
#define POOLER_MS    86400000 /* silent for so long, it is taken to be gone */
#define POOLERS_MANY (REPL_POOLERS_MAX - 32)

struct sweep {
    struct gtm_groups *groups;
    char group[REPL_NAME_BYTES]; /* whose keys these are */
    size_t kept_count;
    struct {
        long long epoch;
        struct gtm_store_entry entry;
    } kept[GTM__LINEAGE_KEEP + 1];
    size_t count;
    struct gtm_store_change changes[GTM_STORE_CHANGES_MAX];
};

static void add_delete(struct sweep *s, const struct gtm_store_entry *entry)
{
    s->changes[s->count++] = (struct gtm_store_change){
        .kind = GTM_STORE_DELETE, .key = entry->key, .expect = entry->revision};
}

static void keep_newest(struct sweep *s, const struct gtm_store_entry *entry, const char *epoch)
{
    size_t oldest = 0;
    s->kept[s->kept_count].epoch = strtoll(epoch, NULL, 10);
    s->kept[s->kept_count++].entry = *entry;
    if (s->kept_count <= GTM__LINEAGE_KEEP)
        return;
    for (size_t i = 1; i < s->kept_count; i++)
        if (s->kept[i].epoch < s->kept[oldest].epoch)
            oldest = i;
    add_delete(s, &s->kept[oldest].entry);
    s->kept[oldest] = s->kept[--s->kept_count];
}

static bool has_live_trial(const struct sweep *s)
{
    struct repl_group group;
    return repl_table_get_trial(s->groups->table, s->group, &group, NULL) == GTM_OK &&
           group.trial_ms && group.view.now_ms - group.trial_ms < SWEEP_MS;
}

/* Returns whether the member is gone; with NULL, whether the group is. */
static bool is_gone(const struct sweep *s, const char *member)
{
    struct repl_group group;
    int rc = repl_table_get(s->groups->table, s->group, &group, NULL);
    return (rc == GTM_ENOTFOUND && !has_live_trial(s)) ||
           (rc == GTM_OK && member && repl_member_find(group.view.spec, member) == REPL_NOBODY);
}

static bool has_many_poolers(const struct sweep *s)
{
    struct repl_group group;
    return repl_table_get(s->groups->table, s->group, &group, NULL) == GTM_OK &&
           group.view.poolers_count > POOLERS_MANY;
}

/* A pooler whose clock is only wrong comes back with its next report. A proxy may still serve
 * without its agent, so it is deleted only to make space for others, and one in each commit. */
static bool pooler_is_gone(const struct sweep *s, const struct gtm_store_entry *entry)
{
    struct repl_pooler_report report;
    return is_gone(s, NULL) ||
           (repl_pooler_report_parse(entry->value, entry->value_len, &report, NULL) == GTM_OK &&
            gtm_wall_ms(s->groups->opts.common) - report.at_ms > POOLER_MS &&
            (!report.pooling[0] || (!s->count && has_many_poolers(s))));
}

/* What follows the prefix; NULL: it begins otherwise. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static int sweep_key(void *arg, const struct gtm_store_entry *entry)
{
    struct sweep *s = arg;
    const char *name = entry->key + strlen(REPL_PREFIX);
    size_t len = strcspn(name, "/");
    if (len >= sizeof(s->group))
        return 0;
    if (strncmp(s->group, name, len) != 0 || s->group[len]) {
        snprintf(s->group, sizeof(s->group), "%.*s", (int)len, name);
        s->kept_count = 0;
    }
    const char *epoch = skip_prefix(name + len, "/lineage/"),
               *member = skip_prefix(name + len, "/member/");
    const char *below = member ? strchr(member, '/') : NULL;
    char owner[REPL_NAME_BYTES];
    if (below && skip_prefix(below, "/" REPL_LEDGER)) /* a tally, which its drill removes */
        return 0;
    if (below) {
        snprintf(owner, sizeof(owner), "%.*s", (int)(below - member), member);
        member = owner;
    }
    if (epoch)
        keep_newest(s, entry, epoch);
    else if (strcmp(name + len, "/trial") == 0 ? !has_live_trial(s)
             : skip_prefix(name + len, "/pooler/")
                 ? pooler_is_gone(s, entry)
                 : (member || skip_prefix(name + len, "/seen/")) && is_gone(s, member))
        add_delete(s, entry);
    return s->count == GTM_STORE_CHANGES_MAX - 1;
}

void gtm_groups__sweep(struct gtm_groups *groups)
{
    uint64_t now_ms = gtm_mono_ms(groups->opts.clock);
    if (now_ms < groups->sweep_ms || !gtm_groups__may_commit(groups))
        return;
    struct sweep s = {.groups = groups};
    int rc = gtm_store_list(groups->opts.store, REPL_PREFIX, sweep_key, &s);
    if (s.count > 0)
        gtm_groups__commit(groups, "", s.changes, s.count);
    else if (rc == GTM_OK)
        groups->sweep_ms = now_ms + SWEEP_MS;
}
