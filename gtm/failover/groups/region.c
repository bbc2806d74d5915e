/* SPDX-License-Identifier: Apache-2.0
 *
 * One operation of a region: reading it, evaluating its groups and users, and committing it. See
 * regions.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/failover/groups/groups_int.h"
#include "gtm/failover/groups/regions.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define DRAIN_MS 20000 /* in which a degraded region loses its share */

const struct gtm_machine *gtm_region_machine(const struct gtm_operation *op)
{
    if (strcmp(op->kind, repl_evacuation.kind) == 0)
        return &repl_evacuation;
    return strcmp(op->kind, repl_failback.kind) == 0 ? &repl_failback : NULL;
}

int gtm_region_read(struct gtm_region_run *r, const char *id, struct gtm_error *err)
{
    char key[REPL_KEY_BYTES];
    struct gtm_store_entry entry;
    r->tally = (struct repl_tally){0};
    int rc = gtm_journal_get(r->parts.store, id, &r->op, &r->revision, err);
    if (rc)
        return rc;
    if (!gtm_region_machine(&r->op))
        return gtm_error_set(err, GTM_EINVAL, "operation %s is a %s", id, r->op.kind);
    snprintf(key, sizeof(key), GTM_ROSTER_PREFIX "%s", r->op.id);
    if (!gtm_store_get(r->parts.store, key, &entry) &&
        !repl_roster_parse(entry.value, entry.value_len, &r->roster, NULL))
        return GTM_OK;
    r->roster.count = 0;
    return gtm_error_set(err, GTM_EPARSE, "%s cannot be read: gtmctl operation abort %s", key, id);
}

/* --- which groups --- */

int gtm_group_failback_target(const struct gtm_store *store, const struct repl_view *view,
                              const char *region)
{
    struct repl_tenure tenures[GTM__LINEAGE_KEEP];
    size_t count = 0;
    for (int64_t ago = 0; ago < GTM__LINEAGE_KEEP && ago < view->own->epoch; ago++) {
        char key[REPL_KEY_BYTES], epoch[24];
        struct gtm_store_entry entry;
        snprintf(epoch, sizeof(epoch), "%" PRId64, view->own->epoch - ago);
        if (gtm_store_get(store, repl_key(view->spec->name, "lineage", epoch, key), &entry))
            continue; /* it never became ACTIVE */
        /* Not repl_own_parse: it may name members that have left. */
        struct gtm_json *own = gtm_json_parse(entry.value, entry.value_len, NULL);
        tenures[count].member = repl_member_find(view->spec, gtm_json_str(own, "member", ""));
        tenures[count++].chosen = gtm_json_bool(own, "chosen", false);
        gtm_json_free(own);
    }
    return repl_failback_target(view->spec, tenures, count, region);
}

/* A group that cannot be read may be in the region: it is added, and shows as refused. */
static void add_to_roster(void *arg, const char *name)
{
    struct gtm_region_run *r = arg;
    struct repl_roster *roster = &r->roster;
    struct repl_move move = {0};
    struct repl_group group;
    int rc = repl_table_get(r->parts.groups->table, name, &group, NULL);
    if (roster->back) {
        int home = rc ? REPL_NOBODY
                      : gtm_group_failback_target(r->parts.store, &group.view, roster->region);
        if (home < 0)
            return;
        memcpy(move.to, group.view.spec->members[home].name, sizeof(move.to));
    } else if (rc ? rc == GTM_ENOTFOUND : !repl_writes_in(&group.view, roster->region)) {
        return;
    }
    if (!rc && !group.view.own->practice) /* a drill's is not taken along: it may be called off */
        memcpy(move.operation, group.view.own->operation, sizeof(move.operation));
    snprintf(move.group, sizeof(move.group), "%s", name);
    if (roster->count < REPL_ROSTER_MAX)
        roster->moves[roster->count++] = move;
}

void gtm_region_fill_roster(struct gtm_region_run *r)
{
    r->roster.count = 0;
    if (r->parts.groups)
        repl_table_each(r->parts.groups->table, add_to_roster, r);
}

void gtm_region_new_round(struct gtm_region_run *r)
{
    struct gtm_rand rand;
    gtm_rand_seed_os(&rand);
    r->roster.chance = (uint32_t)gtm_rand_next(&rand) & 0xffffff;
    r->roster.round_ms = gtm_wall_ms(r->parts.clock);
    for (unsigned i = 0; i < r->roster.count; i++)
        r->roster.moves[i].operation[0] = '\0';
}

/* --- evaluating --- */

/* Finds the operation that this round has begun for the group; or the one that already ran and was
 * taken along, if that was aborted. Returns out, or NULL. */
static const struct gtm_operation *find_last_attempt(const struct gtm_region_run *r, unsigned index,
                                                     struct gtm_operation *out)
{
    const char *along = r->roster.moves[index].operation;
    char id[GTM_OPERATION_ID_BYTES];
    repl_roster_id(&r->roster, index, id);
    if (!gtm_journal_get(r->parts.store, id, out, NULL, NULL))
        return out;
    if (!along[0] || gtm_journal_get(r->parts.store, along, out, NULL, NULL))
        return NULL;
    return out->state == GTM_OPERATION_ABORTED ? out : NULL;
}

static int read_group(struct gtm_region_run *r, const char *name, struct gtm_error *err)
{
    const struct gtm_groups *groups = r->parts.groups;
    int rc = groups ? repl_table_get(groups->table, name, &r->now.group, err) : GTM_ENOTFOUND;
    if (rc)
        return rc;
    bool planned = repl_move_is_switchover(&r->now.group.view, &r->roster);
    rc = gtm_groups_read_now(groups, name, planned, r->roster.rules, &r->now, err);
    /* A rule that it may break is gone. */
    return rc == GTM_EINVAL ? gtm_groups_read_now(groups, name, planned, NULL, &r->now, err) : rc;
}

void gtm_region_check_group(struct gtm_region_run *r, unsigned index)
{
    struct gtm_error err = {0};
    struct gtm_operation tried;
    r->found = r->roster.moves[index];
    int rc = read_group(r, r->found.group, &err);
    if (rc) {
        r->status.machine = NULL;
        r->status.state = rc == GTM_ENOTFOUND ? REPL_MOVE_DONE : REPL_MOVE_REFUSED;
        snprintf(r->status.text, sizeof(r->status.text), "%.300s",
                 rc == GTM_ENOTFOUND ? "it was removed from the configuration" : err.text);
    } else {
        const struct repl_view *view = &r->now.group.view;
        bool runs = view->own->operation[0] && !view->own->asks && !repl_gives_way(view->own);
        const struct repl_move_case c = {&r->now.world, &r->roster, index,
                                         r->revision ? &r->op : NULL,
                                         runs ? NULL : find_last_attempt(r, index, &tried)};
        repl_move_evaluate(&c, &r->status);
        snprintf(r->found.to, sizeof(r->found.to), "%s",
                 repl_member_name(view->spec, view->own->named));
        if (runs || c.tried)
            memcpy(r->found.operation, runs ? view->own->operation : tried.id, sizeof(tried.id));
    }
    r->found.state = r->status.state;
    repl_tally_add(&r->tally, r->found.group, &r->status);
}

void gtm_region_check_users(struct gtm_region_run *r, struct gtm_order_change *ret)
{
    const struct gtm_facts *facts = gtm_state_facts(r->parts.state);
    int region = gtm_intent_region(facts->intent, r->roster.region);
    bool back = r->roster.back;
    *ret = (struct gtm_order_change){.clear = back, .role = "gtmd"};
    gtm_order_key_of("region", r->roster.region, ret->key);
    snprintf(ret->verb, sizeof(ret->verb), "region %s", back ? "auto" : "drain");
    snprintf(ret->put.owner, sizeof(ret->put.owner), "%s", r->op.by);
    snprintf(ret->put.reason, sizeof(ret->put.reason), "%s %s%s%s", r->op.kind, r->op.id,
             r->op.reason[0] ? ": " : "", r->op.reason);
    snprintf(ret->put.rules, sizeof(ret->put.rules), "%.255s", r->roster.rules);
    ret->put.admin = back ? GTM_ADMIN_AUTO : GTM_ADMIN_DRAIN;
    ret->put.since_ms = gtm_wall_ms(r->parts.clock);
    const struct gtm_order *has = gtm_orders_get(&facts->orders, ret->key);
    bool out = has && (has->admin == GTM_ADMIN_DRAIN || has->admin == GTM_ADMIN_DOWN);
    if (!back && !out && region >= 0 && facts->regions[region].health == GTM_HEALTH_DEGRADED)
        ret->put.over_ms = DRAIN_MS;
    /* An earlier drain that will end by itself, or takes its time, is replaced. */
    r->tally.draining = out && has->draining;
    r->tally.override_set =
        back ? !out : out && !has->until_ms && !(has->draining && has->over_ms > DRAIN_MS);
}

void gtm_region_note_headroom(struct gtm_region_run *r, const struct gtm_order_plan *plan)
{
    const struct gtm_facts *facts = gtm_state_facts(r->parts.state);
    int region = gtm_intent_region(facts->intent, r->roster.region);
    bool lives = region >= 0 && facts->regions[region].health != GTM_HEALTH_DOWN;
    r->tally.lacking[0] = '\0';
    if (r->roster.back || r->tally.override_set || !lives || !gtm_order_plan_waits(plan))
        return;
    for (size_t i = 0; i < plan->rulings_count; i++)
        if (plan->rulings[i].word == POLICY_RULE_BLOCKED)
            snprintf(r->tally.lacking, sizeof(r->tally.lacking), "%.*s", REPL_TEXT_BYTES - 1,
                     plan->rulings[i].text);
}

/* --- writing --- */

/* lint: late — goes with the operation, over its revision. */
int gtm_region_commit(struct gtm_region_run *r, const struct gtm_audit_entry *entry,
                      gtm_store_done_fn *done, void *arg)
{
    char key[REPL_KEY_BYTES], stamp[REPL_NAME_BYTES];
    struct gtm_audit_entry audit = entry ? *entry : (struct gtm_audit_entry){0};
    for (unsigned i = 0; gtm_operation_ended(&r->op) && i < r->roster.count; i++) {
        gtm_region_check_group(r, i);
        r->roster.moves[i] = r->found; /* the report */
    }
    char *text = repl_roster_print(&r->roster);
    if (!text)
        return GTM_ENOMEM;
    snprintf(r->op.owner, sizeof(r->op.owner), "%s", r->parts.now->node->name);
    audit.time_ms = gtm_wall_ms(r->parts.clock);
    audit.node = r->op.owner;
    audit.subject = r->op.subject;
    snprintf(key, sizeof(key), GTM_ROSTER_PREFIX "%s", r->op.id);
    snprintf(stamp, sizeof(stamp), "{\"v\":1,\"at_ms\":%" PRId64 "}", audit.time_ms);
    struct gtm_store_change more[3] = {
        {GTM_STORE_PUT, key, text, strlen(text), GTM_STORE_ANY, false}};
    size_t count = 1;
    /* Its beginning counts as an override: if a traffic shift begins at the same moment, one
     * fails. */
    if (!r->revision && r->parts.groups)
        more[count++] = (struct gtm_store_change){
            .key = GTM_ORDERS_HEAD,
            .value = stamp,
            .value_len = strlen(stamp),
            .expect = repl_store_entry(r->parts.store, GTM_ORDERS_HEAD).revision};
    if (r->only_if)
        more[count++] = *r->only_if;
    const struct gtm_journal_write write = {&r->op, r->revision, entry ? &audit : NULL, more,
                                            count};
    int rc = gtm_journal_commit(r->parts.store, &write, done, arg);
    gtm_free(text);
    return rc;
}
