/* SPDX-License-Identifier: Apache-2.0
 *
 * The plan of a failover, a switchover or an undo, as JSON. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"

#include "gtm/api/handlers.h"

static void add_gates(struct gtm_json *item, const struct repl_plan *plan)
{
    static const char *const names[] = {[REPL_GATE_OK] = "ok",
                                        [REPL_GATE_WARNED] = "warned",
                                        [REPL_GATE_OVERRIDDEN] = "overridden",
                                        [REPL_GATE_BLOCKED] = "blocked"};
    struct gtm_json *gates = gtm_json_add_array(item, "gates");
    struct gtm_json *blocked_by = gtm_json_add_array(item, "blocked_by");
    for (const struct repl_gate *g = plan->gates; g < plan->gates + plan->gates_count; g++) {
        struct gtm_json *one = gtm_json_append_object(gates);
        gtm_json_add_str(one, "name", g->name);
        gtm_json_add_str(one, "state", names[g->result]);
        gtm_json_add_str(one, "text", g->text);
        if (g->result == REPL_GATE_BLOCKED)
            gtm_json_append_str(blocked_by, g->name);
    }
}

struct gtm_json *gtm_api_plan_json(const struct repl_view *view, const struct gtm_machine *machine,
                                   const struct repl_plan *plan, const char *id)
{
    struct gtm_json *item = gtm_json_object();
    char needs[REPL_TEXT_BYTES] = "an initialised database cluster";
    if (view->own->epoch)
        repl_explain_needs(view, needs);
    gtm_json_add_str(item, "group", view->spec->name);
    gtm_json_add_str(item, "kind", machine->kind);
    gtm_json_add_bool(item, "dry_run", !id);
    gtm_json_add_num_if(item, "epoch", view->own->epoch, (double)view->own->epoch);
    gtm_api_add_member(item, "from", view->spec, plan->from);
    gtm_api_add_member(item, "to", view->spec, plan->to);
    add_gates(item, plan);
    struct gtm_json *steps = gtm_json_add_array(item, "steps");
    for (size_t i = 0; i < plan->steps_count; i++) {
        struct gtm_json *one = gtm_json_append_object(steps);
        gtm_json_add_str(one, "name", plan->steps[i].kind->name);
        gtm_json_add_str(one, "does", repl_step_description(view->spec, plan->steps[i].kind));
        gtm_json_add_num(one, "forecast_seconds", plan->steps[i].forecast_ms / 1000.0);
    }
    gtm_json_add_bool(item, "losses_accepted", plan->losses_accepted);
    gtm_json_add_bool(item, "to_drained_host", plan->to_drained_host);
    struct gtm_json *forecast = gtm_json_add_object(item, "forecast");
    gtm_json_add_num_if(forecast, "outage_seconds", plan->to >= 0 && plan->outage_ms,
                        plan->outage_ms / 1000.0);
    bool lossless = plan->lossless && !plan->loses_writes;
    gtm_json_add_bool(forecast, "lossless", lossless);
    gtm_json_add_text(forecast, "loses", plan->loses);
    gtm_json_add_bool(forecast, "keeps_all_else", plan->lossless);
    gtm_json_add_num_if(forecast, "loss_bytes",
                        plan->lossless ? lossless : plan->to >= 0 && plan->loss_bytes >= 0,
                        plan->lossless ? 0 : (double)plan->loss_bytes);
    gtm_api_add_seconds(forecast, "loss_seconds", lossless == plan->lossless ? plan->loss_ms : -1);
    gtm_json_add_bool(forecast, "may_use_rpo", machine == &repl_failover && view->spec->rpo_ms);
    gtm_api_add_seconds(item, "outage_so_far_seconds", gtm_group_outage_ms(view));
    gtm_json_add_bool(item, "accepts_loss", plan->accepts_loss);
    gtm_json_add_bool(item, "unfenced", plan->unfenced);
    gtm_json_add_text(item, "plan_hash", plan->hash);
    gtm_json_add_str(item, "approves",
                     view->own->asks && machine == &repl_failover ? view->own->operation : NULL);
    gtm_json_add_str(item, "failover_needs", needs);
    gtm_json_add_str(item, "operation", id);
    return item;
}
