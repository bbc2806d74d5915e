/* SPDX-License-Identifier: Apache-2.0
 *
 * A controller: the real executor, with simulated probes of the primary, the DNS names, and the
 * operators who talk to it.
 */
#include "gtm/base/assert.h"
#include "gtm/failover/groups/executor.h"
#include "gtm/failover/groups/groups_int.h"
#include "gtm/failover/groups/vantage.h"
#include "replication/core/member/stopping.h"
#include "tests/sim/groups/mysql.h"

#include <string.h>

struct gtm_vantage {
    uint32_t timeline, failing_since;
    uint64_t back_ms;
};

static struct controller {
    struct gtm_executor *executor; /* NULL: it does not run */
    struct repl_agent *pooler_agent;
    struct gtm_vantage vantage;
    int64_t named_epoch;
    const struct repl_own *named_own;
    char traced[REPL_TEXT_BYTES];
} controllers[HOSTS];

/* What an operator has read, and may approve. */
static struct reading {
    struct repl_plan plan;
    int64_t epoch, version;
    bool accept_loss;
} readings[HOSTS];

/* --- gtm/failover/groups/vantage.h without sockets --- */

static bool answers(int host, int m)
{
    return talks(host, m) && database_answers(m);
}

static struct repl_probe probe(struct gtm_vantage *v, int host, const struct repl_own *own)
{
    bool runs = own->epoch && (own->state == REPL_ACTIVE || (own->revocable && !own->promotions));
    if (!runs || v->timeline != own->timeline)
        *v = (struct gtm_vantage){.timeline = own->timeline};
    bool fails = runs && !answers(host, own->member);
    if (!fails && v->failing_since && sim.now - v->failing_since >= REPL_VOTE_DOWN_MS)
        v->back_ms = clock_now_ms(host);
    v->failing_since = !fails ? 0 : v->failing_since ? v->failing_since : sim.now;
    return (struct repl_probe){runs, fails ? sim.now - v->failing_since : 0, v->back_ms};
}

bool gtm_vantage_poll(struct gtm_vantage *vantage, struct repl_view *view, bool votes,
                      struct repl_probe_vote *ret)
{
    int host = sim.host;
    view->probe = probe(vantage, host, view->own);
    const struct repl_probe_vote *seen = &view->votes[sim.region[host]];
    uint32_t silent_ms = view->probe.silent_ms, after_ms = repl_after_ms(view->spec);
    bool down = false, stands = seen->down && seen->epoch == view->own->epoch;
    for (int m = 0; m < sim.members; m++)
        down |= silent_ms >= REPL_VOTE_DOWN_MS && answers(host, m);
    bool due = down ? !stands || view->now_ms - seen->heard_ms >= REPL_REPORT_MS ||
                          (seen->silent_ms < after_ms && silent_ms >= after_ms)
                    : stands && !vantage->failing_since;
    if (!due || !view->own->epoch || view->own->state != REPL_ACTIVE)
        return false;
    *ret =
        (struct repl_probe_vote){.epoch = view->own->epoch, .down = down, .silent_ms = silent_ms};
    memcpy(ret->region, seen->region, sizeof(ret->region));
    repl_probe_vote_stamp(view, ret);
    return true;
}

struct gtm_vantage *gtm_vantage_new(struct gtm_loop *loop, const char *region)
{
    return &controllers[sim.host].vantage;
}

void gtm_vantage_free(struct gtm_vantage *vantage)
{
}

/* --- the control thread --- */

static void publish(int host, const struct repl_view *view)
{
    struct controller *c = &controllers[host];
    /* No region is drained or full, and no member is nearer to the clients than another. */
    gtm_executor__set_targets(c->executor, GROUP, UINT32_MAX, (struct repl_distances){0});
    if (suffers(host, F_STORM) || c->named_own == view->own)
        return;
    struct repl_names names;
    repl_names(view, &names);
    if (sim.mutant == M_NAMES_EARLY)
        names.writer = view->own->member;
    check_names(host, &names);
    c->named_own = view->own;
    if (view->own->state == REPL_ACTIVE)
        c->named_epoch = view->own->epoch;
    gtm_executor_set_named(c->executor, GROUP, c->named_epoch);
}

static void start(int host)
{
    static struct gtm_node_pooler pooler = {.group = sim.spec.name, .file = sim.spec.name};
    static struct gtm_node pooler_node = {
        .region = sim.spec.name, .poolers = &pooler, .poolers_count = 1};
    const struct gtm_node node = {.name = (char *)sim_name(host), .region = (char *)sim_name(host)};
    const struct gtm_executor_inputs orders = {.votes = true, .decides = true};
    struct gtm_error err = {0};
    controllers[host].executor = gtm_executor_new(&node, &orders, &err);
    gtm_invariant(controllers[host].executor, "an executor starts");
    pooler.has_proxy = sim.proxied;
    if (sim.pooled && host == MEMBERS)
        controllers[host].pooler_agent = agent_new(&pooler_node);
}

/* As the control thread does, which has asked the other nodes. */
static void tell_the_time(int host)
{
    struct gtm_executor_inputs inputs = {.votes = true, .decides = true};
    if (sim.mutant != M_OWN_CLOCK)
        inputs.common_base_ms = WALL_MS + sim.now - (int64_t)clock_now_ms(host);
    gtm_executor_set_inputs(controllers[host].executor, &inputs);
}

void controller_turn(int host)
{
    const struct repl_view *view = store_view(host);
    if (!controllers[host].executor)
        start(host);
    tell_the_time(host);
    if (view)
        publish(host, view);
}

void controller_stop(int host)
{
    gtm_executor_free(controllers[host].executor);
    repl_agent_free(controllers[host].pooler_agent);
    memset(&controllers[host], 0, sizeof(controllers[host]));
    readings[host].plan.hash[0] = '\0';
}

bool __wrap_repl_decide(const struct repl_world *world, struct repl_change *ret)
{
    char *traced = controllers[sim.host].traced;
    bool changes = mutant_decide(world, ret);
    if (sim.trace && strcmp(traced, ret->text) != 0) {
        memcpy(traced, ret->text, sizeof(ret->text));
        if (traced[0])
            sim_trace("%s: %s: %s", world->node, changes ? "wants" : "waits", traced);
    }
    return changes;
}

/* --- operators --- */

static struct repl_world world_of(int host)
{
    struct copy *copy = &sim.copies[host];
    copy->view.probe = (struct repl_probe){0};
    if (controllers[host].executor)
        gtm_executor_read_probe(controllers[host].executor, &copy->view);
    bool named = copy->op && strcmp(copy->op->id, copy->view.own->operation) == 0;
    return (struct repl_world){.view = &copy->view,
                               .op = named ? copy->op : NULL,
                               .op_heard_ms = copy->op_heard_ms,
                               .node = sim_name(host),
                               .id_seed = sim_between(0, UINT32_MAX),
                               .named_epoch = controllers[host].named_epoch};
}

const char *controller_waits_for(int host)
{
    static struct repl_change change;
    struct repl_world world = world_of(host);
    return __real_repl_decide(&world, &change) ? "" : change.text;
}

bool operator_begins(int host, const struct repl_request *request)
{
    static struct repl_change first;
    struct repl_plan plan;
    if (has(sim.dead | sim.paused, host) || !store_view(host))
        return false;
    struct repl_world world = world_of(host);
    bool begins = repl_begin(&world, request, &plan, &first);
    TRACE("operator at %s: %s to %s: %s", world.node, request->machine->kind,
          request->to ? request->to : "the best", begins ? first.text : "refused");
    for (size_t g = 0; g < plan.gates_count; g++)
        if (plan.gates[g].result == REPL_GATE_BLOCKED)
            TRACE("  %s: %s", plan.gates[g].name, plan.gates[g].text);
    if (begins) {
        check_request(&first.op, request, plan.unfenced);
        if (sim.region[plan.to] != sim.region[plan.from])
            check_may_leave(&first.op);
        store_commit(host, &first);
    }
    return begins;
}

const struct repl_plan *operator_plans(int host, bool accept_loss)
{
    struct reading *read = &readings[host];
    if (has(sim.dead | sim.paused, host) || !store_view(host))
        return NULL;
    struct repl_world world = world_of(host);
    repl_plan(&world,
              &(struct repl_request){
                  .machine = &repl_failover, .force = true, .accept_loss = accept_loss},
              &read->plan);
    read->epoch = world.view->own->epoch;
    read->version = world.view->sync->version;
    read->accept_loss = accept_loss;
    return &read->plan;
}

bool operator_approves(int host)
{
    const struct reading was = readings[host], *is = &readings[host];
    struct repl_request request = {.machine = &repl_failover,
                                   .by = "ann",
                                   .force = true,
                                   .accept_loss = was.accept_loss,
                                   .plan = sim.mutant == M_ANY_PLAN ? NULL : was.plan.hash};
    if (!was.plan.hash[0] || !operator_plans(host, was.accept_loss) ||
        !operator_begins(host, &request))
        return false;
    if (is->epoch != was.epoch || is->version != was.version ||
        is->plan.lossless < was.plan.lossless || is->plan.unfenced > was.plan.unfenced ||
        (was.plan.loss_ms >= 0 &&
         (is->plan.loss_ms < 0 || is->plan.loss_ms > was.plan.loss_ms * 6 / 5 + 1)))
        sim_fail(APPROVAL, "another plan begins than the one that was approved");
    return true;
}

static bool order(int host, int code, const struct repl_change *said, const struct gtm_error *err)
{
    TRACE("operator at %s: %s", sim_name(host), code ? err->text : said->text);
    if (!code)
        store_commit(host, said);
    return !code;
}

bool operator_rests(int host, uint32_t members, bool rests)
{
    static struct repl_change said;
    struct gtm_error err = {0};
    const struct repl_view *view = has(sim.dead | sim.paused, host) ? NULL : store_view(host);
    return view &&
           order(host, repl_set_maintenance(view, members, rests, &said, &err), &said, &err);
}

bool operator_rebuilds(int host, int m)
{
    static struct repl_change said;
    struct gtm_error err = {0};
    const struct repl_view *view = has(sim.dead | sim.paused, host) ? NULL : store_view(host);
    return view && order(host, repl_request_rebuild(view, m, &said, &err), &said, &err);
}

bool operator_restarts(int host, int m)
{
    static struct repl_change said;
    struct gtm_error err = {0};
    const struct repl_view *view = has(sim.dead | sim.paused, host) ? NULL : store_view(host);
    return view && order(host, repl_request_restart(view, m, &said, &err), &said, &err);
}

bool operator_says(int host, enum repl_command verb)
{
    static struct repl_change said;
    struct gtm_error err = {0};
    if (has(sim.dead | sim.paused, host) || !store_view(host))
        return false;
    struct repl_world world = world_of(host);
    if (!world.op)
        return false;
    bool taken = repl_apply_command(&world, verb, "ann", &said, &err) == 0;
    TRACE("operator at %s: %s: %s", world.node, repl_command_names[verb],
          taken ? said.text : err.text);
    if (!taken)
        return false;
    if (verb == REPL_RESOLVE) {
        check_request(world.op, &(struct repl_request){.accept_loss = true}, true);
        check_mysql_resolve(&said);
    }
    if (verb == REPL_RESOLVE || strstr(said.text, "approves"))
        check_may_leave(world.op);
    if (sim.mutant == M_ABORT_COOLS && verb == REPL_ABORT)
        said.own.cool_since_ms = world.view->wall_ms;
    cover_verb(verb);
    store_commit(host, &said);
    return true;
}
