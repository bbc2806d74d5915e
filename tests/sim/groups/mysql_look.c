/* SPDX-License-Identifier: Apache-2.0
 *
 * What replication/driver/mysql sees of the played server, and its heartbeat. See mysql.h.
 */
#include "tests/sim/groups/mysql_int.h"

#include "replication/driver/lags.h"

#define BEAT_MS       1000u
#define BEAT_QUICK_MS 50u
#define FORGOT_MS     2000u

static struct repl_lags applied_lags[MEMBERS], received_lags[MEMBERS];

bool is_to_confirm(const struct repl_view *view, int m)
{
    struct repl_quorum quorum = view->sync->database;
    return quorum.acks ? has(quorum.voters, m) : view->spec->acks && !view->spec->members[m].async;
}

unsigned confirming_streams(int m)
{
    unsigned count = doors_are_open(m, UNLISTED_REPLICA);
    for (int f = 0; f < sim.members; f++)
        count += sim.db[f].upstream == m && sim.db[f].connected && servers[f].confirms;
    return count;
}

/* Only a heartbeat that was sent under this quorum, and that was neither killed nor acknowledged by
 * a stranger, proves that the quorum holds everything. */
static void see_quorum(int m, struct repl_database *ret)
{
    struct database *db = &sim.db[m];
    struct server *s = &servers[m];
    if (s->beat && db->waiting_from >= s->beat) {
        if (s->beat > doors_last_killed(m) || sim.mutant == M_TRUSTS_KILLED_BEAT)
            s->confirmed_at = s->beat_at;
        s->beat = 0;
    }
    if (!db->settle_mark)
        s->armed_at = sim.now;
    if (doors_are_open(m, UNLISTED_REPLICA))
        s->armed_at = sim.now + 1;
    db->settle_mark = 1;
    /* Only an ARM ends these two states in this world, so the agent is made to send one. */
    ret->quorum_known =
        !db->mute && (!doors_are_open(m, SWITCHED_OFF) || sim.copies[m].view.sync->database.acks);
    if (!doors_are_open(m, SWITCHED_OFF))
        ret->quorum = db->quorum;
    ret->settled = !ret->quorum.acks || s->confirmed_at >= s->armed_at;
}

static void send_beat(int m, const struct repl_database *db)
{
    struct server *s = &servers[m];
    bool calm = db->settled || doors_are_open(m, UNLISTED_REPLICA);
    if (s->beat || !agent_call(m)->leads || !db->stamped_epoch ||
        sim.now - s->beat_at < (calm ? BEAT_MS : BEAT_QUICK_MS) ||
        confirming_streams(m) < db->quorum.acks)
        return;
    s->beat_at = sim.now;
    s->beat = sim.db[m].log->length + 1;
    database_append(m, 0, 0);
}

/* While commits wait, a standby of MySQL that has them all is ahead of the primary. */
static uint32_t lag_ms(int m, struct repl_lags *lags, int f, struct repl_position at,
                       struct repl_follower *ret)
{
    uint32_t age_ms = sim.now - servers[m].reported_at[f];
    age_ms = age_ms < REPL_REPORT_MS ? age_ms : REPL_REPORT_MS;
    if (at.timeline == lags->timeline &&
        (at.lsn <= lags->now.position || sim.mutant != M_AHEAD_IS_BEHIND))
        repl_lags_confirm(lags, f, at.lsn);
    repl_lags_measure(lags, f, ret);
    if (!ret->held_ms)
        return ret->flush_lag_ms;
    return ret->flush_lag_ms > age_ms ? ret->flush_lag_ms - age_ms : 0;
}

static void see_follower(int m, int f, struct repl_database *ret)
{
    struct server *s = &servers[m];
    struct repl_follower *follower = &ret->followers[f];
    const struct repl_call *call = agent_call(m);
    struct repl_position applied = call->positions[f], received = applied;
    if (repl_position_compare(call->received[f], applied) > 0)
        received = call->received[f];
    if (applied.lsn + received.lsn != s->reported[f])
        s->reported_at[f] = sim.now;
    s->reported[f] = applied.lsn + received.lsn;
    uint32_t replay_lag_ms = lag_ms(m, &applied_lags[m], f, applied, follower);
    follower->flush_lag_ms = lag_ms(m, &received_lags[m], f, received, follower);
    follower->replay_lag_ms = replay_lag_ms;
    follower->flush_lag_bytes = follower->replay_lag_bytes = 0;
    follower->connected = (sim.db[f].upstream == m && sim.db[f].connected && servers[f].confirms) ||
                          has(call->streaming, f);
    if (has(ret->quorum.voters, f) && ret->settled)
        follower->acked_ms = clock_boot_ms(m, s->confirmed_at);
}

/* MySQL counts a transaction once it is committed, and MariaDB once it is logged. */
static void look_at_primary(int m, const struct repl_view *view, struct repl_database *ret)
{
    const struct database *db = &sim.db[m];
    servers[m].closed = servers[m].crashed = false;
    if (!sim.mariadb)
        ret->position = log_end(db->log, db->waiting_from);
    ret->stamped_epoch = db->log->records[db->waiting_from - 1].stamp;
    ret->set_up = db->set_up;
    log_history(db->log, &ret->history);
    see_quorum(m, ret);
    repl_lags_sample(&applied_lags[m], view->spec, ret->position, view->boot_ms);
    repl_lags_sample(&received_lags[m], view->spec, ret->position, view->boot_ms);
    for (int f = 0; f < sim.members; f++)
        if (f != m)
            see_follower(m, f, ret);
    send_beat(m, ret);
}

/* M4. The primary's report may be from before the loss, however long the standby waits for a later
 * one. So the standby asks the primary itself. */
static void note_losses(int m, const struct repl_database *db)
{
    struct server *s = &servers[m];
    int primary = agent_call(m)->primary;
    if (s->forgot && !s->forgot_at) {
        s->forgot_at = sim.now;
        s->owed = 0;
    }
    if (!s->forgot || primary < 0 || !db->streaming || db->upstream != primary)
        return;
    if (!s->owed && talks(m, primary) && database_answers(primary) &&
        sim.db[primary].role == REPL_PRIMARY)
        s->owed = sim.db[primary].log->length;
    struct repl_position reported = agent_call(m)->positions[primary];
    if (sim.mutant == M_TRUSTS_OLD_REPORT)
        s->forgot = sim.now - s->forgot_at <= FORGOT_MS || !reported.timeline ||
                    repl_position_compare(db->position, reported) < 0;
    else
        s->forgot = !s->owed || sim.db[m].replayed < s->owed;
}

bool stream_fits(int m)
{
    return sim.db[m].upstream < 0 || servers[m].confirms == is_to_confirm(&sim.copies[m].view, m);
}

static void look_at_standby(int m, const struct repl_view *view, struct repl_database *ret)
{
    const struct database *db = &sim.db[m];
    const struct server *s = &servers[m];
    const struct repl_own *own = view->own;
    /* The last step of a move waits for the voters, so it may be waiting for this one's rebuild. */
    bool moving = own->state != REPL_ACTIVE || (sim.mutant == M_HIDES_PURGE && own->operation[0]);
    /* MariaDB does not know what is in its relay log after a restart. */
    bool drained = db->replayed == db->log->length && !(sim.mariadb && s->stands);
    ret->wal_gone = db->wal_gone && db->upstream == own->member && !moving;
    if (db->wal_gone && !ret->wal_gone && one_in(5)) /* its receiver has given up */
        database_point(m, REPL_NOBODY);
    ret->upstream = db->upstream >= 0 || drained || mysql_applies(m) ? db->upstream : REPL_FOREIGN;
    ret->streaming = db->heard_at && sim.now - db->heard_at <= REPL_SILENT_MS;
    ret->still = ret->upstream == REPL_NOBODY && drained;
    if (ret->upstream != REPL_FOREIGN && ret->position.timeline == own->timeline)
        ret->received =
            (struct repl_position){own->timeline, log_end(db->log, db->log->length).lsn};
    ret->stamped = db->log->records[db->replayed - 1].stamp != 0;
    ret->set_up = db->set_up && s->unlocked == UINT32_MAX && db->braked && stream_fits(m);
    note_losses(m, ret);
    ret->errant = s->errant_at != 0;
    ret->lost_log = s->forgot;
}

static void notice_new_agent(int m)
{
    struct server *s = &servers[m];
    if (s->agent == sim.runs[m])
        return;
    s->agent = sim.runs[m];
    s->forgot_at = s->confirmed_at = 0;
    s->beat = 0;
    applied_lags[m].timeline = received_lags[m].timeline = 0;
}

void mysql_look(int m, struct repl_database *ret)
{
    const struct repl_view *view = &sim.copies[m].view;
    const struct database *db = &sim.db[m];
    struct server *s = &servers[m];
    *ret = (struct repl_database){.role = db->role, .upstream = REPL_NOBODY, .torn = db->torn};
    notice_new_agent(m);
    if (database_runs(m) && has(sim.frozen, m))
        ret->role = REPL_UNKNOWN;
    if (ret->role >= REPL_STANDBY) {
        struct repl_position at = log_end(db->log, db->replayed);
        if (db->role == REPL_STANDBY && (db->writer || s->closed))
            ret->role = REPL_STOPPED;
        ret->system_id = SYSTEM;
        ret->clean = db->clean;
        if (ret->role != REPL_STOPPED || ret->clean)
            ret->position = at;
        s->timeline = at.timeline;
    }
    if (db->role != REPL_EMPTY)
        ret->newest_timeline = s->timeline;
    ret->writer = db->writer;
    ret->braked = db->writer && db->braked;
    if (ret->role == REPL_PRIMARY)
        look_at_primary(m, view, ret);
    else if (ret->role == REPL_STANDBY)
        look_at_standby(m, view, ret);
    doors_look(m, ret);
}
