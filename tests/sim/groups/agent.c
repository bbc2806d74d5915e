/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs replication/agent for each member, with a simulated driver, state file and worker threads.
 */
#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/host_file.h"
#include "replication/agent/agent_int.h"
#include "replication/core/documents/documents.h"
#include "tests/sim/groups/delay.h"
#include "tests/sim/groups/mysql.h"

#include <stdio.h>
#include <string.h>

#define PUT_OFF_MS 300u /* a look, at most */
#define CANCEL_MS  20u  /* how often a driver checks whether its action is cancelled */

static struct agent {
    struct repl_agent *real; /* NULL: it does not run */
    struct gtm_node node;
    struct gtm_node_member config;
    int held;        /* records, at the last look; a keeper that runs may get any number */
    int held_itself; /* its server alone */
    bool looks;
    uint32_t quiet_since; /* its last action, or the last fault or change of the group */
    enum repl_action_kind doing;
    uint32_t due_at; /* the end of that action */
    const char *failure;
    char traced[2 * REPL_TEXT_BYTES];
} agents[MEMBERS];

/* --- the driver and the state file --- */

static void look(struct repl_driver *driver, const struct repl_call *call,
                 struct repl_database *ret, struct repl_findings *ret_findings)
{
    int m = call->me;
    driver_look(m, ret);
    delay_add_found(m, ret_findings);
    if (sim.mysql)
        doors_add_findings(m, ret, ret_findings);
    agents[m].held = ret->keeper.runs ? RECORDS : member_log(m)->length;
    agents[m].held_itself = sim.db[m].log->length;
    check_served();
}

static int outcome(int m, struct gtm_error *err)
{
    struct agent *agent = &agents[m];
    /* A release is so rare that it would hardly ever meet that fault. */
    bool may_fail = suffers(m, F_ACTIONS_FAIL) || agent->doing == REPL_DO_RELEASE;
    if (!agent->failure && may_fail && one_in(2))
        agent->failure = "it was done, but no answer came";
    cover_action(agent->doing, agent->failure != NULL);
    sim.did[m][agent->doing] += !agent->failure;
    if (agent->failure || agent->doing != REPL_DO_SAVE_STATE)
        TRACE("%s: %s: %s", sim_name(m), repl_action_names[agent->doing],
              agent->failure ? agent->failure : "done");
    return agent->failure ? gtm_error_set(err, GTM_EIO, "%s", agent->failure) : GTM_OK;
}

/* The second half of an action. begin_action has done the first. */
static int act(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err)
{
    if (!agents[call->me].failure)
        agents[call->me].failure = driver_end(call->me, action);
    if (one_in(2))
        clients_write();
    return outcome(call->me, err);
}

static void close_driver(struct repl_driver *driver)
{
}

static struct repl_driver *open_driver(const struct repl_driver_opts *opts)
{
    static const struct repl_driver_ops ops = {look, act, close_driver};
    static struct repl_driver driver = {.ops = &ops};
    return &driver;
}

int __wrap_gtm_fs_write_atomic(const char *path, const void *data, size_t len, mode_t mode,
                               struct gtm_error *err)
{
    struct repl_saved_state *file = &sim.state_files[sim.host];
    if (agents[sim.host].failure)
        return outcome(sim.host, err);
    if (repl_saved_state_parse(data, len, file, err))
        sim_fail(STORY, "a state file does not parse: %s", err->text);
    TRACE("%s: remembers %d %s, sync %d, led %u%s%s", sim_name(sim.host), (int)file->epoch,
          repl_state_names[file->state], (int)file->sync_version, file->led,
          file->promoting ? ", promoting" : "", file->tainted ? ", tainted" : "");
    return outcome(sim.host, err);
}

int __wrap_gtm_fs_read(const char *path, size_t max_bytes, char **ret, size_t *ret_len,
                       struct gtm_error *err)
{
    if (strstr(path, GTM_HOST_FILE) || !sim.state_files[sim.host].epoch)
        return GTM_ENOTFOUND;
    *ret = repl_saved_state_print(&sim.state_files[sim.host]);
    if (ret_len)
        *ret_len = strlen(*ret);
    return GTM_OK;
}

/* --- worker threads: a job is a chain of timers on the host's loop --- */

struct agent__worker {
    struct gtm_timer timer;
    void (*work)(void *arg), (*done)(void *arg);
    void *arg;
    uint32_t answer_ms; /* between the two */
};

static void then(struct agent__worker *worker, uint32_t in_ms, void (*step)(void *arg))
{
    worker->timer.call = step;
    gtm_timer_start(&worker->timer, in_ms);
}

static void end_look(void *arg)
{
    const struct agent__worker *worker = arg;
    const struct agent__member *member = worker->arg;
    agents[sim.host].looks = false;
    worker->done(worker->arg);
    if (member->busy && member->job.action.kind)
        fault_aim(sim.host);
}

static void begin_look(void *arg)
{
    struct agent__worker *worker = arg;
    struct agent *agent = &agents[sim.host];
    guard_start_watchers(sim.host);
    worker->work(worker->arg);
    agent->looks = suffers(sim.host, F_SLOW_LOOK);
    if (agent->looks)
        then(worker, sim_between(0, one_in(4) ? 9000 : 900), end_look);
    else
        end_look(worker);
}

/* Most of the simulator's time would go into looks that find nothing new. So the longer nothing has
 * happened, the longer a look takes to begin. */
static uint32_t look_delay_ms(int m)
{
    uint32_t ms = sim.thorough ? 0 : (sim.now - agents[m].quiet_since) / 4;
    return 1 + (ms < PUT_OFF_MS ? ms : PUT_OFF_MS);
}

void agents_hurry(void)
{
    for (int m = 0; m < sim.members; m++) {
        struct gtm_timer *timer = agents[m].real ? &agents[m].real->members->worker->timer : NULL;
        agents[m].quiet_since = sim.now;
        if (timer && timer->armed && timer->call == begin_look)
            gtm_timer_soon(timer, sim.latency_ms[m]);
    }
}

static void await_action(void *arg)
{
    struct agent__worker *worker = arg;
    int m = sim.host;
    struct agent *agent = &agents[m];
    uint32_t left_ms = sim.now < agent->due_at ? agent->due_at - sim.now : 0;
    if (left_ms && !atomic_load(agent_call(m)->cancel)) {
        then(worker, left_ms < CANCEL_MS ? left_ms : CANCEL_MS, await_action);
        return;
    }
    if (left_ms)
        agent->failure = "broken off";
    guard_start_watchers(m);
    worker->work(worker->arg);
    agent->doing = REPL_DO_NOTHING;
    agent->quiet_since = sim.now;
    worker->done(worker->arg);
    fault_aim(m);
}

static void begin_action(void *arg)
{
    int m = sim.host;
    struct agent *agent = &agents[m];
    struct repl_action *action = &agent->real->members->job.action;
    uint32_t ms = 10;
    guard_start_watchers(m);
    mutant_action(m, action);
    if (suffers(m, F_ACTIONS_FAIL) && one_in(2))
        agent->failure = "the disk is full";
    else
        agent->failure = driver_begin(m, action, &ms);
    if (action->kind == REPL_DO_FOLLOW && sim.state_files[m].state == REPL_SEALING)
        sim.caught_up_in[m] = sim.state_files[m].epoch;
    agent->doing = action->kind;
    agent->due_at = sim.now + ms;
    then(arg, ms < CANCEL_MS ? ms : CANCEL_MS, await_action);
    if (action->kind >= REPL_DO_PROMOTE && !agent->failure) {
        TRACE("%s: begins to %s", sim_name(m), repl_action_names[action->kind]);
        fault_aim(m);
    }
}

static void end_call(void *arg)
{
    const struct agent__worker *worker = arg;
    worker->done(worker->arg);
}

/* A call to the guard, or to the pooler. */
static void begin_call(void *arg)
{
    struct agent__worker *worker = arg;
    worker->work(worker->arg);
    then(worker, worker->answer_ms, end_call);
}

struct agent__worker *agent__worker_new(struct gtm_loop *loop, void (*work)(void *arg),
                                        void (*done)(void *arg), void *arg)
{
    struct agent__worker *worker = gtm_malloc(sizeof(*worker));
    if (worker)
        *worker = (struct agent__worker){{.loop = loop, .arg = worker}, work, done, arg, 0};
    return worker;
}

void agent__worker_run(struct agent__worker *worker)
{
    const struct agent__member *member = sim.host < MEMBERS ? worker->arg : NULL;
    if (!member)
        then(worker, sim_between(1, 20), begin_call);
    else if (worker == member->guard.worker)
        then(worker, guard_call_ms(sim.host, &worker->answer_ms), begin_call);
    else if (member->job.action.kind)
        then(worker, 1, begin_action);
    else
        then(worker, look_delay_ms(sim.host), begin_look);
}

bool agent__worker_free(struct agent__worker *worker, unsigned wait_ms)
{
    gtm_timer_stop(&worker->timer);
    gtm_free(worker);
    return true;
}

/* --- what the checks see of it --- */

void __wrap_repl_member_next(struct repl_runtime *runtime, const struct repl_view *view, int m,
                             const struct repl_database *found, struct repl_action *action,
                             struct repl_report *report)
{
    runtime->unit_stops = has(sim.units_stop, m);
    mutant_member_next(runtime, view, m, (struct repl_database *)found, action, report);
    bool sponsors = found->keeper.runs && repl_is_direct_target(view->own, found->keeper.member);
    check_report(m, report, sponsors ? agents[m].held_itself : agents[m].held);
    if (report->armed && !action->kind && !runtime->last && !has(view->own->resting, m))
        sim.db[m].tended = true;
}

static void trace_report(int m, const struct repl_report *r)
{
    char text[sizeof(agents[m].traced)], at[REPL_POSITION_BYTES];
    snprintf(text, sizeof(text), "%d %s, %s, upstream %s%s%s%s%s%s%s%s%s, %s %s", (int)r->epoch,
             repl_state_names[r->state], repl_role_names[r->db.role], sim_name(r->db.upstream),
             r->db.streaming ? ", streams" : "", r->sound ? "" : ", unsound",
             r->replays  ? ", sealed, replays"
             : r->sealed ? ", sealed"
                         : "",
             r->armed ? ", armed" : "", r->db.torn ? ", torn" : "", r->down_ms ? ", down" : "",
             r->fenced ? ", fenced" : "", r->set_back ? ", set back" : "",
             repl_store_loss_names[r->guarded], r->trouble);
    if (strcmp(text, agents[m].traced) != 0)
        sim_trace("%s: reports %s(%s)", sim_name(m), text,
                  repl_wal_position_text(r->db.position, at));
    memcpy(agents[m].traced, text, sizeof(text));
}

void agent_sends(int m, struct repl_report *report)
{
    report->commit_ms = sim.far ? 40 : 0; /* whatever latency the seed has drawn */
    if (sim.mutant == M_CONTROLLER_GRANTS && sim.suffers[F_STORM])
        report->run = 0;
    if (sim.trace)
        trace_report(m, report);
}

bool agent_looks(int host)
{
    return host < MEMBERS && agents[host].looks;
}

enum repl_action_kind agent_doing(int m)
{
    return agents[m].doing;
}

const struct repl_call *agent_call(int m)
{
    return &agents[m].real->members->job.call;
}

/* --- its process --- */

struct repl_agent *agent_new(struct gtm_node *node)
{
    struct gtm_error err = {0};
    node->name = node->path = node->data_dir = (char *)sim_name(sim.host);
    node->region = (char *)sim_name(MEMBERS + sim.region[sim.host]);
    const struct repl_agent_opts opts = {.loop = &sim.loops[sim.host],
                                         .clock = gtm_clock_system(),
                                         .node = node,
                                         .open_driver = open_driver,
                                         .open_pooler = pooler_open};
    struct repl_agent *agent = repl_agent_new(&opts, &err);
    gtm_invariant(agent, "an agent starts");
    return agent;
}

void agent_start(int m)
{
    struct agent *agent = &agents[m];
    if (agent->real)
        return;
    agent->config = (struct gtm_node_member){
        .group = sim.spec.name, .member = sim.spec.members[m].name, .data = sim.spec.name};
    if (sim.spec.members[m].log)
        agent->config.holds = GTM_HOLDS_LOG;
    while (repl_kind_find(gtm_group_driver_words[agent->config.driver]) != sim.spec.driver)
        agent->config.driver++;
    agent->node = (struct gtm_node){.members = &agent->config, .members_count = 1};
    agent->quiet_since = sim.now;
    agent->real = agent_new(&agent->node);
}

/* The agent writes nothing when it is freed, so this is as good as a crash. */
void agent_stop(int m)
{
    repl_agent_free(agents[m].real);
    memset(&agents[m], 0, sizeof(agents[m]));
    keeper_stop(m);
    if (sim.spec.members[m].log)
        database_point(m, REPL_NOBODY);
    sim.db[m].first_look_at = 0;
    sim.db[m].settle_mark = 0;
    sim.db[m].settled = sim.db[m].lacks_wal = false;
}
