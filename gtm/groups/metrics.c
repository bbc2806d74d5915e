/* SPDX-License-Identifier: Apache-2.0
 *
 * The metrics of groups. What is not known has no sample: it is never 0.
 */
#include "gtm/groups/groups_int.h"

enum family {
    EPOCH,
    ACTIVE,
    LAG_BYTES,
    LAG_SECONDS,
    VOTERS,
    ACKS,
    HOLES,
    OPERATION,
    RPO,
    RTO,
    FAMILIES
};
static const struct {
    const char *name, *help;
} families[FAMILIES] = {
    {"gtm_group_epoch", "Epoch of a group; 0 until it is founded."},
    {"gtm_group_member_active", "1 for the member that holds the epoch and may write."},
    {"gtm_group_lag_bytes", "What a standby has not replayed yet, as its primary sees it."},
    {"gtm_group_lag_seconds", "Age of the oldest write that a standby has not replayed yet."},
    {"gtm_group_voters", "Standbys whose acknowledgement counts."},
    {"gtm_group_acks", "Voters that a write waits for."},
    {"gtm_group_archive_holes", "Files of WAL that the archive may lack, as a member knows."},
    {"gtm_group_operation_in_progress", "1 while a failover or switchover runs or is PARKED."},
    {"gtm_group_target_rpo_seconds", "targets.rpo of a group."},
    {"gtm_group_target_rto_seconds", "targets.rto of a group."},
};

static void add_member(struct gtm_metrics *m, double value, const struct repl_spec *spec, int i)
{
    gtm_metrics_sample(m, value, "group", spec->name, "member", spec->members[i].name, "region",
                       spec->members[i].region, NULL);
}

static void add_group(struct gtm_metrics by[FAMILIES], const struct repl_view *view)
{
    const struct repl_spec *spec = view->spec;
    const struct repl_own *own = view->own;
    int active = own->epoch > 0 && own->state == REPL_ACTIVE ? own->member : REPL_NOBODY;
    const struct repl_report *primary = active >= 0 ? repl_fresh(view, active) : NULL;
    gtm_metrics_sample(&by[EPOCH], (double)own->epoch, "group", spec->name, NULL);
    gtm_metrics_sample(&by[VOTERS], repl_count(view->sync->database.voters), "group", spec->name,
                       NULL);
    gtm_metrics_sample(&by[ACKS], view->sync->database.acks, "group", spec->name, NULL);
    gtm_metrics_sample(&by[OPERATION], own->operation[0] != '\0', "group", spec->name, NULL);
    for (int i = 0; i < spec->members_count; i++) {
        add_member(&by[ACTIVE], i == active, spec, i);
        if (repl_fresh(view, i) && view->reports[i]->flaws.archives)
            add_member(&by[HOLES], view->reports[i]->flaws.archive_holes, spec, i);
        if (!primary || primary->db.role != REPL_PRIMARY || i == active)
            continue;
        add_member(&by[LAG_BYTES], (double)primary->db.followers[i].replay_lag_bytes, spec, i);
        add_member(&by[LAG_SECONDS], primary->db.followers[i].replay_lag_ms / 1000.0, spec, i);
    }
}

static void add_targets(struct gtm_metrics by[FAMILIES], const struct gtm_group *group)
{
    if (group->has_rpo)
        gtm_metrics_sample(&by[RPO], (double)group->rpo_ms / 1000, "group", group->name, NULL);
    if (group->has_rto)
        gtm_metrics_sample(&by[RTO], (double)group->rto_ms / 1000, "group", group->name, NULL);
}

void gtm_groups_metrics(const struct gtm_groups *groups, struct gtm_metrics *m)
{
    struct gtm_metrics by[FAMILIES] = {0}; /* so that each group is read once */
    const char *name;
    if (!groups || gtm_map_count(groups->all) == 0)
        return;
    const struct gtm_intent *intent = groups->opts.now->intent;
    for (int f = 0; f < FAMILIES; f++)
        gtm_metrics_family(&by[f], families[f].name, "gauge", families[f].help);
    for (size_t it = 0; gtm_map_next(groups->all, &it, &name, NULL);) {
        struct repl_group group;
        int index = gtm_intent_group(intent, name);
        if (repl_table_get(groups->table, name, &group, NULL) == GTM_OK)
            add_group(by, &group.view);
        if (index >= 0)
            add_targets(by, &intent->groups[index]);
    }
    for (int f = 0; f < FAMILIES; f++) {
        if (by[f].out.failed)
            m->out.failed = true;
        else
            gtm_buf_add(&m->out, by[f].out.data, by[f].out.len);
        gtm_buf_fini(&by[f].out);
    }
}
