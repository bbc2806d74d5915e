/* SPDX-License-Identifier: Apache-2.0
 *
 * Going on with runs. See plans.h.
 */
#include "gtm/base/http.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define FAILURES_A_MINUTE 10u /* in the log */
#define LEADS_FOR_MS      500u

void plans__failed(struct gtm_plans *room, const char *operation, const char *why)
{
    uint64_t more;
    if (gtm_log_allow(&room->failures, gtm_mono_ms(room->host->common), FAILURES_A_MINUTE, &more))
        gtm_log(GTM_LOG_WARN, "plans", "a plan did not go on; trying again", gtm_kv_str("why", why),
                gtm_kv_int("more", more), gtm_kv_operation(operation));
}

/* Whether one with a lost answer happened need not be known: the next look sees what is there. */
void plans__ordered(void *arg, int code, const struct gtm_error *err)
{
    struct plans__charge *charge = arg;
    if (code && code != GTM_ECONFLICT)
        plans__failed(charge->room, charge->operation,
                      err && err->text[0] ? err->text : gtm_err_text(code));
    if (--charge->pending == 0)
        gtm_timer_soon(charge->room->tick, code ? PLANS_TICK_MS : 0);
}

void plans__committed(void *charge, const struct gtm_store_result *result)
{
    plans__ordered(charge, result->code, result->err);
}

/* --- a run in a drill --- */

static int find_real(void *arg, const struct gtm_store_entry *entry)
{
    const char **subject = arg;
    *subject = entry->key + strlen(GTM_RUN_PREFIX);
    return strchr(*subject + strlen(GTM_PLAN_SUBJECT), '/') == NULL;
}

bool gtm_plans_runs_for_real(const struct gtm_plans *plans, char ret_id[GTM_OPERATION_ID_BYTES])
{
    const char *subject = NULL;
    return gtm_store_list(plans->host->store, GTM_RUN_PREFIX GTM_PLAN_SUBJECT, find_real,
                          &subject) == 1 &&
           gtm_journal_running(plans->host->store, subject, ret_id);
}

bool gtm_plans_will_shift(struct gtm_plans *plans, const char *region)
{
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    struct plans__run *r =
        plans && gtm_plans_runs_for_real(plans, id) ? plans__run_new(plans) : NULL;
    bool goes_on =
        r && !plans__read(r, id, &err) && r->op.state == GTM_OPERATION_RUNNING && !r->record.back;
    bool will = false;
    for (unsigned i = 0; goes_on && !will && i < r->plan.count; i++) {
        will = r->plan.steps[i].kind == POLICY_PLAN_SHIFT &&
               r->record.steps[i].state <= POLICY_PLAN_RUNNING &&
               strcmp(r->plan.steps[i].region, region) == 0;
        for (unsigned b = 0; will && b < r->plan.count; b++)
            will = r->plan.steps[b].kind != POLICY_PLAN_APPROVE ||
                   !policy_plan_behind(&r->plan, i, b) || r->record.steps[b].through;
    }
    plans__run_free(r);
    return will;
}

/* It needs nobody to send it back: it goes unless its drill is seen to be still away. */
static void follow_drill(struct plans__run *r)
{
    struct gtm_operation drill = {0};
    char id[GTM_OPERATION_ID_BYTES];
    int64_t revision;
    bool real = gtm_plans_runs_for_real(r->room, id);
    bool away = !gtm_journal_get(r->room->host->store, r->op.parent, &drill, &revision, NULL) &&
                !gtm_operation_ended(&drill) &&
                (strcmp(gtm_operation_step(&drill), "leave") == 0 ||
                 strcmp(gtm_operation_step(&drill), "soak") == 0);
    struct gtm_json *stop = plans__get(r->room, GTM_DRILL_STOP_KEY, "");
    bool stopped = strcmp(gtm_json_str(stop, "operation", ""), r->op.parent) == 0;
    gtm_json_free(stop);
    r->turn.changed = (real && !r->record.yields) || ((stopped || !away) && !r->record.back);
    r->record.yields |= real;
    if (r->turn.changed)
        policy_plan_go_back(&r->record,
                            real ? "it gives way to an operator's run" : "its drill returns");
}

/* --- turns --- */

static void say_pace(const struct plans__run *r)
{
    char text[PLANS_TEXT_BYTES], time[32];
    for (unsigned i = 0; i < r->record.count; i++) {
        const struct policy_plan_at *at = &r->record.steps[i];
        if (at->pace <= r->charge->said[i] || at->state != POLICY_PLAN_RUNNING)
            continue;
        r->charge->said[i] = at->pace;
        policy_plan_say(text, "step %s of operation %s takes %slonger than its usual %s", at->name,
                        r->op.id, at->pace == POLICY_PLAN_TOO_SLOW ? "three times " : "",
                        gtm_duration_format(at->usual_ms, time));
        gtm_events_add(r->room->host->events,
                       &(struct gtm_event){.type = GTM_EVENT_OPERATION_CHANGED,
                                           .level = GTM_LOG_WARN,
                                           .subject = r->op.subject,
                                           .to = "slow",
                                           .cause = text});
    }
}

/* One at a time, since an order voids what other gates have read; and in turn. */
static int act(struct plans__run *r)
{
    char key[PLANS_KEY_BYTES];
    const struct gtm_store_change same = {.kind = GTM_STORE_CHECK,
                                          .key = plans__key(GTM_OPERATION_PREFIX, r->op.id, key),
                                          .expect = r->revision};
    for (unsigned n = 1; n <= r->plan.count; n++) {
        unsigned i = (r->charge->last_act + n) % r->plan.count;
        if (!r->turn.due[i] && !plans__reserve_due(r, i))
            continue;
        r->charge->last_act = i;
        r->charge->pending++;
        return plans__kind_of(r->plan.steps[i].kind)->act(r, i, &same);
    }
    return GTM_OK;
}

static int write_turn(struct plans__run *r, enum gtm_operation_state was)
{
    static const char *const verbs[GTM_OPERATION_STATES] = {NULL, "operation parked",
                                                            "operation done", "operation aborted"};
    const struct gtm_audit_entry entry = {.who = "gtmd",
                                          .role = "gtmd",
                                          .verb = verbs[r->op.state],
                                          .why = r->op.why[0] ? r->op.why : r->op.id};
    r->charge->pending++;
    return plans__commit(r, entry.verb && was != r->op.state ? &entry : NULL, NULL,
                         plans__committed, r->charge);
}

static void attend(struct plans__run *r)
{
    enum gtm_operation_state was = r->op.state;
    r->turn.world.me = r->room->me;
    if (r->record.level != POLICY_PLAN_FOR_REAL)
        follow_drill(r);
    plans__calls_follow(r);
    say_pace(r);
    policy_plan_turn(&r->turn, &r->op);
    if (!r->turn.changed)
        plans__calls_again(r);
    int rc = r->turn.changed ? write_turn(r, was) : act(r);
    if (rc)
        plans__ordered(r->charge, rc, NULL);
    if (r->op.state == GTM_OPERATION_RUNNING)
        gtm_timer_soon(r->room->tick, PLANS_TICK_MS);
}

/* NULL: out of memory. */
static struct plans__charge *new_charge(struct gtm_plans *room, const char *id)
{
    struct plans__charge *charge = gtm_calloc(1, sizeof(*charge));
    if (!charge || gtm_map_put(room->charges, id, charge, NULL)) {
        gtm_free(charge);
        return NULL;
    }
    charge->room = room;
    snprintf(charge->operation, sizeof(charge->operation), "%s", id);
    return charge;
}

static void free_charge(void *charge)
{
    plans__calls_end(charge);
    gtm_free(charge);
}

/* A node that has lost the lead still tells the answers to its calls. */
static int visit(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_plans *room = arg;
    bool leads = room->host->lead.valid(room->host->lead.ctx, LEADS_FOR_MS);
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    if (!gtm_journal_running(room->host->store, entry->key + strlen(GTM_RUN_PREFIX), id))
        return 0;
    struct plans__charge *charge = gtm_map_get(room->charges, id);
    if (charge ? charge->pending : !leads)
        return 0;
    charge = charge ? charge : new_charge(room, id);
    struct plans__run *r = charge ? plans__run_new(room) : NULL;
    if (!r)
        return GTM_ENOMEM;
    r->charge = charge;
    int rc = plans__read(r, id, &err);
    if (rc)
        plans__failed(room, id, err.text);
    if (!rc && leads)
        plans__handle_renew(r);
    if (!rc && (leads || plans__calls_open(r)))
        attend(r);
    plans__run_free(r);
    return 0;
}

static void on_tick(void *arg)
{
    struct gtm_plans *room = arg;
    struct gtm_store_status status;
    if (!room->host->serves(room->host->ctx))
        return;
    gtm_store_status(room->host->store, &status);
    if (room->opts.groups && !status.ok)
        return;
    int rc = gtm_store_list(room->host->store, GTM_RUN_PREFIX GTM_PLAN_SUBJECT, visit, room);
    if (rc)
        plans__failed(room, NULL, gtm_err_text(rc));
}

static void on_record(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_plans *room = arg;
    (void)entry;
    gtm_timer_soon(room->tick, 0);
}

/* One a second. */
static void forget_ended(struct gtm_plans *room)
{
    char key[PLANS_KEY_BYTES];
    struct gtm_operation op;
    int64_t revision;
    const char *id;
    void *value;
    for (size_t it = 0; gtm_map_next(room->charges, &it, &id, &value);) {
        int rc = gtm_journal_get(room->host->store, id, &op, &revision, NULL);
        if (((struct plans__charge *)value)->pending ||
            (rc ? rc != GTM_ENOTFOUND : !gtm_operation_ended(&op)))
            continue;
        gtm_map_remove(room->charges, plans__key("", id, key));
        free_charge(value);
        return;
    }
}

static void on_second(void *self)
{
    struct gtm_plans *plans = self;
    forget_ended(plans);
    if (plans->host->serves(plans->host->ctx))
        plans__handle_look(plans->handle);
    on_tick(plans);
    plans__rounds_second(plans);
}

static void destroy(void *self)
{
    struct gtm_plans *plans = self;
    gtm_map_free(plans->charges, free_charge);
    plans__handle_free(plans->handle);
    plans__rounds_free(plans);
    gtm_http_free(plans->http);
    gtm_timer_free(plans->tick);
    gtm_free(plans);
}

struct gtm_plans *gtm_plans_new(const struct gtm_host *host, const struct gtm_plans_opts *opts)
{
    struct gtm_plans *room = gtm_calloc(1, sizeof(*room));
    struct gtm_rand rand;
    if (!room)
        return NULL;
    gtm_rand_seed_os(&rand);
    *room = (struct gtm_plans){.host = host, .opts = *opts, .me = gtm_rand_next(&rand) >> 12 | 1};
    room->tick = gtm_timer_new(host->loop, on_tick, room);
    room->charges = gtm_map_new();
    room->rounds = gtm_map_new();
    room->handle = plans__handle_new(room);
    if (room->tick && room->handle && room->charges && room->rounds &&
        gtm_store_watch(host->store, PLANS_RUN_PREFIX, on_record, room))
        return room;
    destroy(room);
    return NULL;
}

const struct gtm_module gtm_plans_module = {
    .second = on_second,
    .problems = plans__problems,
    .problems_own = plans__problems_own,
    .metrics = plans__metrics,
    .free = destroy,
};
