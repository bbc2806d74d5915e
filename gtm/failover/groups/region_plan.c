/* SPDX-License-Identifier: Apache-2.0
 *
 * See region_plan.h.
 */
#include "gtm/base/str.h"
#include "gtm/failover/groups/groups.h"

#include <stdio.h>
#include <string.h>

void gtm_region_gates_init(struct gtm_region_gates *gates, struct gtm_json *item)
{
    *gates = (struct gtm_region_gates){.hash = "lossless"};
    gates->all = gtm_json_add_array(item, "gates");
    gates->blocked_by = gtm_json_add_array(item, "blocked_by");
}

void gtm_region_add_gate(struct gtm_region_gates *gates, const char *name,
                         enum policy_rule_word result, const char *fmt, ...)
{
    struct gtm_json *one = gtm_json_append_object(gates->all);
    char text[2 * REPL_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "state", policy_rule_word(result));
    gtm_json_add_str(one, "text", text);
    if (result == POLICY_RULE_BLOCKED)
        gtm_json_append_str(gates->blocked_by, name);
    gates->blocked |= result == POLICY_RULE_BLOCKED;
}

void gtm_region_prepare(struct gtm_region_run *r, const struct gtm_machine *machine)
{
    const struct repl_roster *roster = &r->roster;
    r->roster.back = machine == &repl_failback;
    gtm_region_new_round(r);
    gtm_operation_id(roster->round_ms, roster->chance, r->op.id);
    snprintf(r->op.subject, sizeof(r->op.subject), GTM_REGION_SUBJECT "%s", roster->region);
    memcpy(r->op.to, roster->to, sizeof(r->op.to));
    memcpy(roster->back ? r->op.to : r->op.from, roster->region, sizeof(roster->region));
}

void gtm_region_check_subject(const struct gtm_region_run *r, struct gtm_region_gates *gates)
{
    const struct gtm_facts *facts = gtm_state_facts(r->parts.state);
    const char *region = r->roster.region, *to = r->op.to;
    char id[GTM_OPERATION_ID_BYTES], key[GTM_ORDER_KEY_BYTES];
    struct gtm_store_status status;
    int target = gtm_intent_region(facts->intent, to);
    gtm_store_status(r->parts.store, &status);
    gtm_order_key_of("shift", region, key);
    if (r->parts.groups && !status.ok)
        gtm_region_add_gate(gates, "region", POLICY_RULE_BLOCKED, GTM_GROUPS_NO_ETCD);
    else if (gtm_journal_running(r->parts.store, r->op.subject, id))
        gtm_region_add_gate(gates, "region", POLICY_RULE_BLOCKED,
                            "another operation has it: let it end, or gtmctl operation abort %s",
                            id);
    else if (target >= 0 && facts->regions[target].health == GTM_HEALTH_DOWN)
        gtm_region_add_gate(gates, "region", POLICY_RULE_BLOCKED,
                            "%s is down: gtmctl region show %s", to, to);
    else if (gtm_orders_get(&facts->orders, key))
        gtm_region_add_gate(gates, "region", POLICY_RULE_WARNED,
                            "a shift of %s stays active: gtmctl traffic show", region);
    else
        gtm_region_add_gate(gates, "region", POLICY_RULE_OK, "no other operation has %s", region);
}

void gtm_region_check_override(struct gtm_region_run *r, const struct gtm_order_plan *plan,
                               struct gtm_region_gates *gates)
{
    bool stays = r->tally.override_set;
    gtm_region_note_headroom(r, plan);
    for (size_t i = 0; !stays && i < plan->rulings_count; i++) {
        bool waits = r->tally.lacking[0] && plan->rulings[i].word == POLICY_RULE_BLOCKED;
        gtm_region_add_gate(gates, plan->rulings[i].rule->name,
                            waits ? POLICY_RULE_WARNED : plan->rulings[i].word, "%s",
                            plan->rulings[i].text);
    }
    if (plan->taken.policy >= 0)
        gtm_region_add_gate(
            gates, "answers", POLICY_RULE_WARNED,
            "nothing of policy %s serves after this: its names answer by its all_down",
            r->parts.now->intent->policies[plan->taken.policy].name);
    bool foreign =
        strncmp(plan->before.reason, repl_evacuation.kind, strlen(repl_evacuation.kind)) != 0;
    if (!stays && plan->had_before)
        gtm_region_add_gate(gates, "order", foreign ? POLICY_RULE_WARNED : POLICY_RULE_OK,
                            "it ends the override '%s' by %s (%s)",
                            gtm_admin_word(plan->before.admin), plan->before.owner,
                            plan->before.reason[0] ? plan->before.reason : "no reason given");
}

void gtm_region_note_risk(struct gtm_region_run *r, unsigned index, struct gtm_region_gates *gates)
{
    const struct repl_plan *plan = &r->status.plan;
    char before[GTM_SHA256_HEX_BYTES];
    if (r->status.state != REPL_MOVE_DUE || !repl_plan_is_risky(plan))
        return;
    memcpy(before, gates->hash, sizeof(before));
    if (!gtm_sha256_hex2(before, strlen(before), plan->hash, strlen(plan->hash), gates->hash))
        return; /* the risk then counts as not accepted */
    gates->hash[REPL_HASH_BYTES - 1] = '\0';
    memcpy(r->roster.moves[index].plan, plan->hash, sizeof(plan->hash));
    r->op.accept_loss |= plan->accepts_loss;
}

void gtm_region_check_moves(const struct gtm_region_run *r, const char *approved,
                            struct gtm_region_gates *gates)
{
    unsigned refused = r->tally.groups[REPL_MOVE_REFUSED];
    bool in_vain = refused == r->roster.count && (r->roster.back || r->tally.override_set);
    if (refused)
        gtm_region_add_gate(gates, "groups", in_vain ? POLICY_RULE_BLOCKED : POLICY_RULE_WARNED,
                            "%u of %u cannot move now; %s", refused, r->roster.count,
                            r->tally.first[REPL_MOVE_REFUSED]);
    if (r->roster.count && !r->now.world.has_headroom)
        gtm_region_add_gate(
            gates, "capacity", POLICY_RULE_WARNED,
            "it is unknown whether the new primaries have the capacity for their load");
    if (approved && strcmp(approved, gates->hash) != 0)
        gtm_region_add_gate(
            gates, "approval", POLICY_RULE_BLOCKED,
            "what may be lost has changed since that plan: look at plan %s, and approve that",
            gates->hash);
}

void gtm_region_begin(struct gtm_region_run *r, const struct gtm_machine *machine)
{
    struct gtm_machine from = *machine;
    from.first = r->tally.lacking[0] ? REPL_HEADROOM_STEP : machine->first;
    gtm_operation_begin(&r->op,
                        &(struct gtm_operation_turn){&from, &r->tally, r->roster.round_ms, 0});
}

int gtm_region_resume_or_abort(struct gtm_region_run *r, const char *id, bool aborts,
                               const char *by, struct gtm_error *err)
{
    char why[GTM_OPERATION_TEXT_BYTES];
    int rc = gtm_region_read(r, id, err);
    if (rc && !(aborts && rc == GTM_EPARSE && gtm_region_machine(&r->op)))
        return rc;
    const struct gtm_operation_turn turn = {gtm_region_machine(&r->op), &r->tally,
                                            gtm_wall_ms(r->parts.clock), 0};
    snprintf(why, sizeof(why), "aborted by %s", by);
    if (aborts)
        return gtm_operation_abort(&r->op, &turn, why, err);
    if (r->op.state != GTM_OPERATION_PARKED)
        return gtm_error_set(err, GTM_ESTATE, "it is %s, not PARKED",
                             gtm_operation_state_words[r->op.state]);
    r->op.state = GTM_OPERATION_RUNNING;
    r->op.why[0] = '\0';
    gtm_region_new_round(r);
    return GTM_OK;
}
