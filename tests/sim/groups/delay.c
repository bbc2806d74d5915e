/* SPDX-License-Identifier: Apache-2.0
 *
 * See delay.h. Every record is a commit, and its number in the log is its transaction's ID.
 */
#include "tests/sim/groups/delay.h"

#include <string.h>

static struct {
    int member;
    uint32_t min_ms;
    uint64_t allowed_lsn;
    struct repl_delay_setting set;
    struct repl_position started_for, kept;
    struct repl_search_result found;

    /* What the checks know, by the operators' commands and not by what the agent says. */
    bool watched;
    int replayed;
    int asked;   /* records up to the furthest stop that an operator has asked for */
    int held_at; /* records that were replayed when a hold had reached the server; 0 = none */
    bool holds;
    uint16_t last_id; /* of the last record before the stop of an undo */
} late;

static int records_before(struct repl_position stop)
{
    return (int)(stop.lsn / RECORD_BYTES);
}

void delay_begin(int m)
{
    if (m)
        return;
    memset(&late, 0, sizeof(late));
    late.member = REPL_NOBODY;
}

void delay_give(int m, uint32_t ms, uint32_t min_ms)
{
    TRACE("%s gets a delay of %u ms, and at least %u", sim_name(m), ms, min_ms);
    late.member = m;
    late.min_ms = min_ms;
    sim.spec.members[m].delay_ms = ms;
    store_spec();
}

bool delay_was_given(int m)
{
    return m == late.member;
}

void delay_allow(uint64_t lsn)
{
    late.allowed_lsn = lsn;
}

void delay_heal(void)
{
    if (late.member < 0 || sim.head->own->undo.runs)
        return;
    late.watched = false;
    if (sim.spec.members[late.member].delay_ms || late.min_ms)
        delay_give(late.member, 0, 0);
    else if ((sim.head->own->undo.held || late.set.held) &&
             operator_undoes(MEMBERS, REPL_UNDO_RELEASE, 0))
        sim_run(200); /* or the operator's next command would lose against this one */
}

/* --- the server --- */

void delay_started(int m)
{
    if (m == late.member)
        late.started_for = late.set.stop;
}

int delay_limit(int m)
{
    const struct database *db = &sim.db[m];
    int limit = db->replayed, stop = records_before(late.started_for);
    if (m != late.member || db->torn)
        return db->log->length;
    if (late.started_for.timeline) { /* recovery_target_timeline keeps it off later timelines */
        while (limit < stop && limit < db->log->length &&
               db->log->records[limit].timeline <= late.started_for.timeline)
            limit++;
        return limit;
    }
    if (!late.set.ms || db->promote_at)
        return db->log->length;
    for (; !late.set.held && limit < db->log->length; limit++) {
        uint32_t due_at = database_written_at(db->log->records[limit]) + (uint32_t)late.set.ms;
        if (due_at > sim.now) {
            wake(T_DATABASE + m, due_at - sim.now);
            break;
        }
    }
    return limit;
}

/* Recovery ends at its target. */
void delay_promotes(int m)
{
    struct database *db = &sim.db[m];
    if (m != late.member || !late.started_for.timeline)
        return;
    if (sim.mutant == M_UNDO_RESUMES_ALL)
        db->replayed = db->log->length;
    if (db->replayed >= records_before(late.started_for)) {
        db->log->length = db->replayed;
        late.started_for = (struct repl_position){0};
        late.watched = false;
    }
}

/* --- the driver --- */

void delay_look(int m, struct repl_database *ret)
{
    const struct database *db = &sim.db[m];
    struct repl_delay *delay = &ret->delay;
    if (m == late.member && db->role == REPL_EMPTY) { /* its operator has moved its data away */
        late.watched = false;
        late.set = (struct repl_delay_setting){0};
        late.started_for = (struct repl_position){0};
    }
    if (m != late.member || db->torn || db->role == REPL_EMPTY)
        return;
    struct repl_position stop = late.set.stop;
    *delay = (struct repl_delay){.able = true,
                                 .set = late.set,
                                 .applied = true,
                                 .min_ms = sim.mutant == M_NO_MIN_DELAY ? 0 : late.min_ms,
                                 .allowed_lsn = late.allowed_lsn,
                                 .searched_ms = late.found.at_ms};
    if (sim.mutant == M_FORGETS_HOLD)
        delay->set.order_ms = 0;
    if (!late.set.ms)
        return;
    delay->ended = db->writer || (stop.timeline && db->replayed &&
                                  db->log->records[db->replayed - 1].timeline > stop.timeline);
    ret->delayed = !delay->ended;
    if (ret->role != REPL_STANDBY)
        return;
    delay->restarts = repl_position_compare(late.started_for, stop) != 0;
    delay->arrived = stop.timeline && !delay->restarts && db->replayed < db->log->length &&
                     repl_position_compare(ret->position, stop) == 0;
    delay->kept = delay->arrived && repl_position_compare(late.kept, stop) == 0;
}

void delay_add_found(int m, struct repl_findings *findings)
{
    if (m == late.member)
        findings->found = late.found;
}

/* Where its log leaves that of the member that it is to follow, by the numbers of timelines. */
static int fork_of(const struct log *log, const struct repl_own *own)
{
    struct repl_position fork;
    int n = 0;
    for (; n < log->length; n++) {
        uint32_t timeline = log->records[n].timeline;
        fork = (struct repl_position){0};
        for (unsigned i = 0; i < own->history.count; i++)
            fork = own->history.ends[i].timeline == timeline ? own->history.ends[i] : fork;
        if (timeline != own->timeline && n >= records_before(fork))
            break;
    }
    return n;
}

static const char *restart(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    const struct repl_own *own = sim.copies[m].view.own;
    if (db->writer || db->torn)
        return "it is no standby";
    database_crash(m);
    late.set = action->delay;
    bool past = late.set.stop.timeline && db->replayed > records_before(late.set.stop);
    if (past)
        late.set.stop = (struct repl_position){0};
    if (action->member >= 0 && own->history_timeline == action->timeline &&
        own->timeline == action->timeline && db->replayed <= fork_of(db->log, own)) {
        db->log->length = fork_of(db->log, own);
        db->mute = true;
        database_point(m, action->member);
        late.set.timeline = action->timeline;
    }
    database_start(m);
    return past ? "it has replayed past its stop" : NULL;
}

static void search(int m, const struct repl_search *asked)
{
    const struct database *db = &sim.db[m];
    const struct log *log = sim.db[sim.copies[m].view.own->member].log;
    int n = (int)asked->xid - 1;
    late.found = (struct repl_search_result){.at_ms = asked->at_ms};
    if (n < db->replayed || n >= log->length || log_shared(db->log, log) < db->replayed ||
        log->records[n].timeline != log->records[n - 1].timeline)
        return;
    struct repl_position stop = {log->records[n].timeline, (uint64_t)n * RECORD_BYTES};
    late.found.target =
        (struct repl_suspect){.xid = asked->xid,
                              .time_ms = WALL_MS + database_written_at(log->records[n]),
                              .look = stop,
                              .back = stop};
    late.last_id = log->records[n - 1].id;
}

const char *delay_act(int m, const struct repl_action *action)
{
    const char *failure = NULL;
    if (m != late.member)
        return NULL;
    if (action->kind == REPL_DO_PROMOTE)
        late.set = (struct repl_delay_setting){0};
    else if (action->kind == REPL_DO_DELAY)
        late.set = action->delay;
    else if (action->kind == REPL_DO_REPLAY)
        failure = restart(m, action);
    else if (!database_answers(m))
        failure = "no standby answers";
    else if (action->kind == REPL_DO_SEARCH)
        search(m, &action->search);
    else
        late.kept = action->delay.stop;
    if (action->kind == REPL_DO_DELAY && late.set.ms && !late.watched &&
        sim.spec.members[m].delay_ms) {
        late.watched = true;
        late.replayed = sim.db[m].replayed;
        late.held_at = 0;
    }
    if (late.holds && late.set.held && !late.held_at)
        late.held_at = sim.db[m].replayed;
    wake(T_DATABASE + m, 0);
    return failure;
}

/* --- the invariants --- */

void delay_watch(int m)
{
    const struct database *db = &sim.db[m];
    if (m != late.member || !late.watched)
        return;
    int allowed = (int)(late.allowed_lsn / RECORD_BYTES);
    int permitted = late.min_ms && allowed < late.asked ? allowed : late.asked;
    uint32_t least_ms = late.min_ms ? late.min_ms : (uint32_t)late.set.ms;
    if (db->torn)
        sim_fail(DELAY_HOLDS, "%s is copied, which ends its delay", sim_name(m));
    if (db->replayed <= late.replayed || db->replayed <= permitted)
        return;
    late.replayed = db->replayed;
    uint32_t age_ms = sim.now - database_written_at(db->log->records[db->replayed - 1]);
    if (age_ms < least_ms)
        sim_fail(DELAY_HOLDS, "%s replays record %d after %u ms", sim_name(m), db->replayed,
                 age_ms);
    if (late.held_at && db->replayed > late.held_at)
        sim_fail(DELAY_HOLDS, "%s replays record %d, and is held", sim_name(m), db->replayed);
}

void delay_check_commit(const struct repl_own *was, const struct repl_own *own)
{
    if (late.member < 0)
        return;
    if (own->undo.at_ms > was->undo.at_ms) {
        late.holds = own->undo.held;
        late.held_at = late.holds ? late.held_at : 0;
        if (records_before(own->undo.stop) > late.asked)
            late.asked = records_before(own->undo.stop);
    }
    if (own->state == REPL_PROMOTING && was->state != REPL_PROMOTING &&
        own->member == late.member && late.watched && !own->undo.runs)
        sim_fail(UNDO_EXACT, "%s is delayed, and is promoted without an undo",
                 sim_name(own->member));
    if (!own->undo.runs || own->state != REPL_ACTIVE || was->state != REPL_PROMOTING ||
        own->promotions != 1)
        return;
    const struct log *log = sim.db[own->member].log;
    int n = (int)own->undo.xid - 1;
    if (log->length <= n || log->records[n - 1].id != late.last_id ||
        log->records[n].timeline != own->timeline)
        sim_fail(UNDO_EXACT, "the new timeline does not begin just before record %d", n + 1);
}

bool operator_undoes(int host, enum repl_undo_command verb, uint32_t before)
{
    static struct repl_change said;
    struct gtm_error err = {0};
    const struct repl_view *view = has(sim.dead | sim.paused, host) ? NULL : store_view(host);
    if (!view)
        return false;
    int code = repl_undo_apply(view, verb, (struct repl_search){.xid = before}, &said, &err);
    TRACE("operator at %s: undo %s: %s", sim_name(host), repl_undo_command_names[verb],
          code ? err.text : said.text);
    if (!code)
        store_commit(host, &said);
    return !code;
}
