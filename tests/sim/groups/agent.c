/* SPDX-License-Identifier: Apache-2.0
 *
 * An agent: the round of replication/core/member.h. Only its memory outlives it.
 */
#include "tests/sim/groups/world.h"

#include <stdio.h>
#include <string.h>

static struct agent {
    struct repl_memory disk;
    struct repl_mind mind;
    struct repl_report report;
    const struct repl_report *written;
    uint32_t written_at;
    struct repl_action action; /* REPL_DO_NOTHING: the next turn is a look */
    bool begun;
    uint32_t due_at;
    const char *failure;
    char traced[2 * REPL_TEXT_BYTES];
} agents[MEMBERS];

void agent_begin(int m)
{
    memset(&agents[m], 0, sizeof(agents[m]));
    agents[m].mind.grant.run = ++sim.runs;
}

void agent_dies(int m)
{
    struct repl_memory disk = agents[m].disk;
    agent_begin(m);
    agents[m].disk = agents[m].mind.memory = disk;
    sim.db[m].first_look_at = 0;
    sim.db[m].settle_mark = 0;
    sim.db[m].settled = false;
}

enum repl_action_kind agent_doing(int m)
{
    return agents[m].begun ? agents[m].action.kind : REPL_DO_NOTHING;
}

static void trace_report(int m)
{
    const struct repl_report *r = &agents[m].report;
    char text[sizeof(agents[m].traced)], at[REPL_POSITION_BYTES];
    snprintf(text, sizeof(text), "%d %s, %s, upstream %s%s%s%s%s%s%s %s", (int)r->epoch,
             repl_state_words[r->state], repl_role_words[r->db.role], sim_name(r->db.upstream),
             r->db.streaming ? ", streams" : "", r->sound ? "" : ", unsound",
             r->sealed ? ", sealed" : "", r->armed ? ", armed" : "", r->db.torn ? ", torn" : "",
             r->down_ms ? ", down" : "", r->trouble);
    if (strcmp(text, agents[m].traced) != 0)
        sim_trace("%s: reports %s(%s)", sim_name(m), text, repl_position_text(r->db.position, at));
    memcpy(agents[m].traced, text, sizeof(text));
}

static void report(int m, const struct repl_view *view)
{
    struct agent *agent = &agents[m];
    bool news = !agent->written || repl_report_is_news(view, m, agent->written, &agent->report);
    if (!news && sim.now - agent->written_at < REPL_REPORT_MS)
        return;
    agent->report.at_ms = view->wall_ms;
    repl_grant_stamp(&agent->mind.grant, view->boot_ms, &agent->report);
    agent->written = store_report(m, &agent->report, news);
    agent->written_at = sim.now;
    if (sim.trace && agent->written)
        trace_report(m);
}

static void look(int m, const struct repl_view *view)
{
    struct agent *agent = &agents[m];
    struct repl_database db;
    driver_look(m, &db);
    mutant_member_next(&agent->mind, view, m, &db, &agent->action, &agent->report);
    report(m, view);
    if (agent->action.kind == REPL_DO_NOTHING) {
        wake(T_PROCESS + m, repl_member_pause_ms(view, m, &agent->report));
        return;
    }
    wake(T_PROCESS + m, 1);
    fault_aim(m);
}

static void begin(int m)
{
    struct agent *agent = &agents[m];
    uint32_t ms = 10;
    if (suffers(m, F_ACTIONS_FAIL) && one_in(2))
        agent->failure = "the disk is full";
    else
        agent->failure = driver_begin(m, &agent->action, &ms);
    agent->begun = true;
    agent->due_at = sim.now + ms;
    wake(T_PROCESS + m, ms);
    if (agent->action.kind >= REPL_DO_PROMOTE && !agent->failure) {
        TRACE("%s: begins to %s", sim_name(m), repl_action_words[agent->action.kind]);
        fault_aim(m);
    }
}

static void end(int m, const struct repl_view *view)
{
    struct agent *agent = &agents[m];
    struct repl_action *action = &agent->action;
    if (!agent->failure) {
        agent->failure = driver_end(m, action);
        if (action->kind == REPL_DO_REMEMBER)
            agent->disk = action->memory;
    }
    if (!agent->failure && suffers(m, F_ACTIONS_FAIL) && one_in(2))
        agent->failure = "it was done, but no answer came";
    if (action->kind == REPL_DO_REMEMBER && !agent->failure)
        TRACE("%s: remembers %d %s, sync %d, led %u%s%s", sim_name(m), (int)agent->disk.epoch,
              repl_state_words[agent->disk.state], (int)agent->disk.sync_version, agent->disk.led,
              agent->disk.promoting ? ", promoting" : "", agent->disk.tainted ? ", tainted" : "");
    else
        TRACE("%s: %s: %s", sim_name(m), repl_action_words[action->kind],
              agent->failure ? agent->failure : "done");
    repl_member_did(&agent->mind, action, agent->failure, sim.now);
    cover_action(action->kind, agent->failure != NULL);
    sim.did[m][action->kind] += !agent->failure;
    if (action->kind != REPL_DO_REMEMBER && one_in(2))
        clients_write();
    action->kind = REPL_DO_NOTHING;
    agent->begun = false;
    wake(T_PROCESS + m, agent->failure ? repl_member_pause_ms(view, m, &agent->report) : 1);
    fault_aim(m);
}

void agent_turn(int m)
{
    struct agent *agent = &agents[m];
    const struct repl_view *view = store_view(m);
    if (!view)
        return;
    if (agent->action.kind == REPL_DO_NOTHING) {
        look(m, view);
    } else if (!agent->begun) {
        begin(m);
    } else if (sim.now >= agent->due_at) {
        end(m, view);
    } else if (repl_member_overtaken(&agent->mind, view, &agent->action)) {
        agent->failure = "broken off";
        end(m, view);
    } else {
        report(m, view);
        wake(T_PROCESS + m, agent->due_at - sim.now);
    }
}
