/* SPDX-License-Identifier: Apache-2.0
 *
 * A log voter (replication/core/member/log_voter.h), as replication/driver/driver.h promises it,
 * and its mutants. Its log is that of sim.db, of which it has only the records from `kept_from` on.
 */
#include "replication/core/member/log_voter.h"
#include "tests/sim/groups/world.h"

#include <string.h>

static struct voter {
    uint32_t timeline, whole_timeline;
    int fork;  /* so many records come before its timeline; 0 = it is on that already */
    int whole; /* it is torn until it has so many */
    int most;  /* records */
    bool full;
    /* As its agent knew at the last look: */
    bool needed;       /* it is one of the voters that fence */
    uint32_t standbys; /* for which it keeps WAL */
} voters[MEMBERS];

static int records_of(struct repl_position position)
{
    return (int)(position.lsn / RECORD_BYTES);
}

void voter_begin(int m)
{
    voters[m] = (struct voter){.most = RECORDS};
    voter_wipe(m);
}

void voter_limit(int m, int records)
{
    voters[m].most = records;
}

void voter_wipe(int m)
{
    sim.db[m] = (struct database){
        .log = sim.db[m].log, .role = REPL_EMPTY, .upstream = REPL_NOBODY, .set_up = true};
    sim.db[m].log->length = 0;
}

/* --- the driver --- */

static void prune(int m)
{
    struct database *db = &sim.db[m];
    int needed = (int)(agent_call(m)->log_needed_lsn / RECORD_BYTES);
    db->wal_gone |= needed > db->log->length + 100;
    if (needed > db->log->length || sim.mutant == M_DELETES_UNASKED)
        needed = db->log->length;
    if (needed <= db->kept_from)
        return;
    db->kept_from = needed;
    for (int other = 0; other < sim.members; other++) {
        int length = sim.db[other].log->length;
        if (!repl_never_leads(&sim.spec.members[other]) &&
            !sim.copies[m].view.spec->members[other].async && length && length < needed)
            sim_fail(LOG_KEPT, "%s deletes record %d, which %s lacks", sim_name(m), needed,
                     sim_name(other));
    }
}

void voter_look(int m, struct repl_database *ret)
{
    struct voter *v = &voters[m];
    const struct database *db = &sim.db[m];
    *ret = (struct repl_database){.role = db->role, .upstream = db->upstream};
    const struct repl_view *view = &sim.copies[m].view;
    v->needed = has(view->sync->seal.voters, m);
    v->standbys = 0;
    for (int other = 0; other < sim.members; other++)
        if (repl_log_is_kept_for(&view->spec->members[other]) && view->reports[other] &&
            view->reports[other]->sound &&
            view->reports[other]->db.position.timeline == view->own->timeline)
            v->standbys |= repl_bit(other);
    if (db->role == REPL_EMPTY)
        return;
    prune(m);
    v->full &= suffers(m, F_NO_STREAM) || db->log->length - db->kept_from > v->most * 3 / 4;
    ret->system_id = SYSTEM;
    ret->position = (struct repl_position){log_last(db->log).timeline,
                                           (uint64_t)db->log->length * RECORD_BYTES};
    ret->newest_timeline = ret->position.timeline;
    ret->torn = db->torn;
    ret->set_up = ret->can_rewind = true;
    ret->still = db->upstream == REPL_NOBODY;
    ret->streaming = db->heard_at && sim.now - db->heard_at <= REPL_SILENT_MS;
    ret->wal_gone = db->wal_gone;
    ret->log =
        (struct repl_log){.from_lsn = (uint64_t)db->kept_from * RECORD_BYTES, .full = v->full};
}

static void follow(int m, const struct repl_action *action, int fork)
{
    bool forks = log_last(sim.db[m].log).timeline != action->timeline;
    if (forks && fork < sim.db[m].log->length)
        sim_fail(NO_GAP, "%s is to cross a fork after record %d, and has more", sim_name(m), fork);
    voters[m].timeline = action->timeline;
    voters[m].fork = forks ? fork : 0;
    database_point(m, action->member);
}

static void cut(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    int fork = records_of(action->fork);
    if (log_shared(db->log, sim.db[action->member].log) > fork)
        sim_fail(LOG_KEPT, "%s cuts off record %d, which the primary has", sim_name(m), fork + 1);
    db->log->length = db->replayed = fork;
    db->torn = log_last(db->log).timeline == voters[m].whole_timeline && fork < voters[m].whole;
    follow(m, action, fork);
}

/* Whatever the action says: may it delete its log, and begin the next after that record? */
static void check_start(int m, int primary, int start, bool torn)
{
    const struct repl_view *view = &sim.copies[m].view;
    const struct database *up = &sim.db[primary];
    const struct repl_report *mine = view->reports[m];
    if (torn && voters[m].needed && has(view->sync->seal.voters, m) && mine && !mine->set_back &&
        !sim.state_files[m].tainted && sim.db[m].role == REPL_STANDBY && !sim.db[m].torn)
        sim_fail(LOG_KEPT, "%s gives up its log while a failover needs it", sim_name(m));
    for (int other = 0; other < sim.members; other++) {
        const struct log *log = sim.db[other].log;
        if (has(voters[m].standbys, other) && log->length < start && log->length >= up->kept_from &&
            log->length && log_shared(log, up->log) == log->length &&
            log_last(log).timeline == log_last(up->log).timeline)
            sim_fail(LOG_KEPT, "%s begins after record %d, which %s lacks", sim_name(m), start,
                     sim_name(other));
    }
}

static const char *start_again(int m, const struct repl_action *action)
{
    struct database *db = &sim.db[m];
    const struct database *up = &sim.db[action->member];
    int start = records_of(action->start) ? records_of(action->start) : 1;
    if (!talks(m, action->member) || !database_answers(action->member) || !up->set_up ||
        log_last(up->log).timeline != action->timeline || start > up->log->length)
        return "the source does not answer as the primary";
    if (start < up->kept_from)
        start = up->kept_from < up->log->length ? up->kept_from : up->log->length;
    bool intact = action->log.intact && db->role == REPL_STANDBY &&
                  (start > db->log->length || log_last(db->log).timeline < action->timeline);
    if ((uint64_t)start * RECORD_BYTES > action->log.latest_lsn)
        return "no standby could fetch its commits";
    if (action->log.fences && !intact)
        return "it keeps its log while a failover needs it";
    voters[m].whole = intact || sim.mutant == M_NEVER_TORN ? 0 : up->log->length;
    check_start(m, action->member, start, start < voters[m].whole);
    memcpy(db->log->records, up->log->records, (size_t)start * sizeof(struct record));
    db->log->length = db->replayed = db->kept_from = start;
    db->role = REPL_STANDBY;
    voters[m].whole_timeline = action->timeline;
    voters[m].full = false;
    db->torn = start < voters[m].whole;
    follow(m, action, records_of(action->fork));
    return NULL;
}

const char *voter_act(int m, const struct repl_action *action)
{
    bool wal_gone = sim.db[m].wal_gone;
    if (action->kind == REPL_DO_SAVE_STATE)
        return NULL;
    database_point(m, REPL_NOBODY);
    sim.db[m].wal_gone = wal_gone;
    if (action->kind == REPL_DO_REBUILD)
        return start_again(m, action);
    if (action->kind == REPL_DO_SEAL || sim.db[m].role == REPL_EMPTY)
        return action->kind == REPL_DO_SEAL ? NULL : "its folder is empty";
    if (action->kind == REPL_DO_REWIND)
        cut(m, action);
    else if (action->kind == REPL_DO_FOLLOW)
        follow(m, action, records_of(action->fork));
    else
        sim_fail(ALLOWED, "the log voter %s is to %s", sim_name(m),
                 repl_action_names[action->kind]);
    return NULL;
}

/* --- the stream --- */

static bool halt(int m, bool full)
{
    database_point(m, REPL_NOBODY);
    voters[m].full = full;
    sim.db[m].wal_gone = !full;
    return false;
}

static bool connects(int m)
{
    const struct voter *v = &voters[m];
    struct database *db = &sim.db[m], *up = &sim.db[db->upstream];
    const struct record *records = up->log->records;
    int length = db->log->length, fork = length < v->fork + 1 ? v->fork : 0;
    if (!talks(m, db->upstream) || !database_answers(db->upstream) || !up->set_up ||
        log_last(up->log).timeline != v->timeline || length > up->log->length)
        return false;
    if (length < up->kept_from ||
        (fork && (fork >= up->log->length || records[fork - 1].timeline == v->timeline ||
                  records[fork].timeline != v->timeline)))
        return halt(m, false);
    if (records[length - 1].id != log_last(db->log).id)
        sim_fail(LINEAGE, "%s streams from %s, which has another record %d", sim_name(m),
                 sim_name(db->upstream), length);
    up->flushed[m] = 0;
    up->sent_after[m] = 0;
    return db->connected = true;
}

void voter_turn(int m)
{
    const struct voter *v = &voters[m];
    struct database *db = &sim.db[m];
    int u = db->upstream, length = db->log->length;
    if (u < 0 || has(sim.paused, m) || (!db->connected && !connects(m)) || has(sim.frozen, u))
        return;
    struct database *up = &sim.db[u];
    if (reaches(m, u) && up->flushed[m] != length) {
        up->flushed[m] = length;
        up->confirmed_after[m] = up->sent_after[m];
        database_acknowledge(u);
    }
    if (!reaches(u, m))
        return;
    db->heard_at = up->draining ? 0 : sim.now;
    int end = length;
    while (end < up->log->length && up->log->records[end].timeline <= v->timeline)
        end++;
    if (end == length)
        return;
    if (suffers(m, F_NO_STREAM) || length - db->kept_from >= v->most) { /* its disk is full */
        halt(m, true);
        return;
    }
    memcpy(db->log->records + length, up->log->records + length,
           (size_t)(end - length) * sizeof(struct record));
    db->log->length = db->replayed = end;
    db->torn &= end < v->whole;
    up->sent_after[m] = up->look_at;
    database_wake_stream(m);
}

/* --- mutants --- */

void mislead_on_log_voters(struct repl_view *view)
{
    static struct repl_spec spec;
    static struct repl_report report;
    uint32_t logs = repl_log_voters(view->spec);
    int m = logs ? __builtin_ctz(logs) : REPL_NOBODY;
    if (m >= 0 && sim.mutant == M_ELECTS_LOG_VOTER) {
        spec = *view->spec;
        spec.members[m].log = false;
        view->spec = &spec;
    }
    if (m >= 0 && sim.mutant == M_SKIPS_FETCH && view->reports[m]) {
        report = *view->reports[m];
        report.db.position = view->own->floor;
        view->reports[m] = &report;
    }
}

void vote_wrongly(const struct repl_view *view, int me, struct repl_action *action,
                  struct repl_report *report)
{
    if (!sim.spec.members[me].log)
        return;
    if (sim.mutant == M_CUTS_TOO_MUCH && action->kind == REPL_DO_REWIND)
        action->fork.lsn -= RECORD_BYTES;
    if (sim.mutant == M_STOPS_FENCING)
        action->log.intact = action->log.fences = false;
    if (sim.mutant == M_LEAVES_GAP && action->kind == REPL_DO_REBUILD) {
        action->start = view->reports[action->member]->db.position;
        action->log.latest_lsn = UINT64_MAX;
    }
    if (sim.mutant == M_KEEPS_TAIL && action->kind == REPL_DO_REWIND)
        action->kind = REPL_DO_FOLLOW;
    if (sim.mutant == M_VOTES_WHILE_SEALED && action->kind == REPL_DO_SEAL &&
        view->own->state == REPL_SEALING) {
        action->kind = REPL_DO_NOTHING;
        report->sealed = true;
    }
}
