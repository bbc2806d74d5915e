/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary: who may acknowledge its commits (M2), and what it knows of its standbys. The server
 * does not say how far they are. So their reports give the lags, and the answer to a heartbeat
 * proves that the quorum holds everything before it.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "replication/core/checks/slow.h"

#include <sys/stat.h>

#define BEAT_MS       1000u
#define BEAT_QUICK_MS 50u /* while the quorum is not confirmed, or a comparison waits */

/* --- setting it --- */

static bool set_global(struct ms *ms, const char *name, const char *value)
{
    return ms_same_value(ms_setting(ms, name), value) ||
           MS_DO(ms, "SET GLOBAL %s = %s", ms_variable(ms, name).s, value);
}

static bool set_voter_lock(struct ms *ms, int member, bool locks)
{
    char name[MS_ACCOUNT_BYTES];
    struct ms_text account = ms_quote(ms_voter_account(ms->call->spec->members[member].name, name));
    bool unlocked = ms->check.unlocked & repl_bit(member);
    /* After a dump was loaded, the table may say otherwise than the server's memory. */
    if ((unlocked == locks || (locks && (ms->check.dumping & repl_bit(member)))) &&
        !MS_DO(ms, "ALTER USER %s@'%%' ACCOUNT %s", account.s, locks ? "LOCK" : "UNLOCK"))
        return false;
    ms->check.unlocked |= locks ? 0 : repl_bit(member); /* for deadlock.c, if no check follows */
    return !locks || ms_end_sessions(ms, &ms->session, ms_text("USER = %s", account.s).s, NULL);
}

bool ms_arm(struct ms *ms, struct repl_quorum quorum)
{
    uint32_t open = quorum.acks ? quorum.voters : UINT32_MAX;
    ms->check.at_ms = ms->armed_ms = 0;
    if (!ms_read_check(ms))
        return false;
    if (!ms->has_plugins || ms->check.has_strays || (quorum.voters & ~ms->check.present)) {
        bool set_up = ms_set_up(ms, true);
        ms->check.at_ms = 0;
        if (!set_up || !ms_read_check(ms))
            return false;
    }
    if (!quorum.acks && !set_global(ms, "rpl_semi_sync_master_enabled", "OFF"))
        return false;
    bool good = ms_lift_lock(ms);
    for (int m = 0; good && m < ms->call->spec->members_count; m++)
        if (ms->check.present & repl_bit(m))
            good = set_voter_lock(ms, m, !(open & repl_bit(m)));
    if (!good || !ms_restore_lock(ms))
        return false;
    if (!quorum.acks)
        return true;
    return set_global(ms, "rpl_semi_sync_master_timeout", MS_FOREVER) &&
           set_global(ms, "rpl_semi_sync_master_wait_point", "AFTER_SYNC") &&
           set_global(ms, "rpl_semi_sync_master_wait_no_slave", "ON") &&
           (ms->mariadb || set_global(ms, "rpl_semi_sync_master_wait_for_slave_count",
                                      ms_text("%u", quorum.acks).s)) &&
           set_global(ms, "rpl_semi_sync_master_enabled", "ON");
}

bool ms_lock_all_out(struct ms *ms)
{
    if (!ms->check.has_account && !ms->check.unlocked)
        return true;
    bool good = ms_lift_lock(ms) &&
                MS_DO(ms, "ALTER USER IF EXISTS '" MS_ACCOUNT "'@'%%' ACCOUNT LOCK") &&
                ms_end_sessions(ms, &ms->session, "USER = '" MS_ACCOUNT "'", NULL);
    for (uint32_t set = ms->check.unlocked; good && set; set &= set - 1)
        good = set_voter_lock(ms, __builtin_ctz(set), true);
    return ms_restore_lock(ms) && good;
}

bool ms_disarm(struct ms *ms)
{
    if (!ms->status.commits_wait)
        return true;
    ms->check.at_ms = 0;
    if (!ms_read_check(ms) || !ms_pause_events(ms))
        return false;
    if (!ms->saved.writer && !ms_counter(ms, "rpl_semi_sync_master_wait_sessions")) {
        ms->check.at_ms = 0;
        if (!ms_revoke_privileges(ms) || !ms_read_check(ms))
            return false;
    }
    if (!ms_counter(ms, "rpl_semi_sync_master_wait_sessions"))
        return set_global(ms, "rpl_semi_sync_master_enabled", "OFF");
    if (ms->saved.writer && !ms->status.read_only)
        return ms_fail(ms, GTM_ESTATE, "it is open for writes, and commits wait for a standby");
    return ms_kill(ms) && ms_fail(ms, GTM_ESTATE,
                                  "an administrator's commit waited for a standby, so its agent "
                                  "has killed the server");
}

/* --- inspecting it --- */

struct repl_quorum ms_server_quorum(const struct ms *ms)
{
    const char *acks =
        ms->mariadb ? "1" : ms_setting(ms, "rpl_semi_sync_master_wait_for_slave_count");
    return (struct repl_quorum){(unsigned)ms_number(acks), ms->check.unlocked};
}

static void inspect_quorum(struct ms *ms, struct repl_database *db)
{
    const struct ms_check *check = &ms->check;
    if (!ms->status.commits_wait) {
        ms->saved.unconfirmed = ms->call->quorum.acks && (ms->saved.unconfirmed || ms->armed_ms);
        ms->saved.strangers &= ms->call->quorum.acks > 0;
        db->quorum_known = db->settled = true;
        ms->armed_ms = 0;
        return;
    }
    db->quorum = ms_server_quorum(ms);
    db->quorum_known =
        ms_number(ms_setting(ms, "rpl_semi_sync_master_timeout")) >= ms_number(MS_FOREVER) &&
        ms_same_value(ms_setting(ms, "rpl_semi_sync_master_wait_point"), "AFTER_SYNC") &&
        ms_same_value(ms_setting(ms, "rpl_semi_sync_master_wait_no_slave"), "ON") &&
        !(check->dumping & ~check->unlocked) && !check->has_strays;
    /* After a time-out of its owner's it stays off until a standby has caught up. */
    bool holds = db->quorum_known &&
                 ms_same_value(ms_value(check->counters, "rpl_semi_sync_master_status"), "ON");
    uint64_t unconfirmed = ms_counter(ms, "rpl_semi_sync_master_no_tx");
    if (!ms->armed_ms || unconfirmed < ms->unconfirmed)
        ms->unconfirmed = unconfirmed;
    ms->armed_ms = !holds ? 0 : ms->armed_ms ? ms->armed_ms : gtm_boot_ms();
    if (ms->armed_ms &&
        unconfirmed > ms->unconfirmed_seen) /* the heartbeat itself may be among them */
        ms->armed_ms = gtm_boot_ms();
    ms->saved.unconfirmed |= ms->call->quorum.acks && unconfirmed > ms->unconfirmed &&
                             unconfirmed > ms->unconfirmed_seen;
    ms->unconfirmed_seen = unconfirmed;
    /* A stream that has just ended may still be counted. */
    ms->saved.strangers |= holds && check->surplus_checks > 1;
    if (!ms->armed_ms || check->surplus_checks)
        ms->confirmed_ms = 0;
    db->settled = ms->armed_ms && ms->confirmed_ms >= ms->armed_ms;
    if (db->settled)
        ms->saved.strangers = ms->saved.unconfirmed = false;
}

/* Comes before ms_read_check, which must then find that only voters could have acknowledged it. */
void ms_receive_beat(struct ms *ms)
{
    if (!ms->beat.pending || !ms_is_answered(&ms->beat, 0))
        return;
    bool done = ms_receive(ms, &ms->beat, NULL);
    ms->lacks_heartbeat = done ? !mysql_affected_rows(ms->beat.sql) : ms_lacks_table(&ms->beat);
    if (!done || ms->lacks_heartbeat) /* a statement that changes nothing waits for nobody */
        return;
    ms->beats++;
    if (ms->confirmed_ms < ms->armed_ms)
        ms->check.at_ms = 0;
    ms->confirmed_ms = ms->beat.sent_ms;
}

/* A commit that nobody can acknowledge would hold up backups, and force a rebuild after a failover.
 */
static void send_beat(struct ms *ms, const struct repl_database *db)
{
    uint64_t now_ms = gtm_boot_ms();
    bool quick =
        (!db->settled && !ms->check.surplus_checks) || ms_comparer_awaits_beat(ms->watch.comparer);
    if (ms->beat.pending || !ms->call->leads || !ms->status.stamped || ms->status.read_only ||
        ms_needs_tables(ms) || now_ms - ms->beat.sent_ms < (quick ? BEAT_QUICK_MS : BEAT_MS))
        return;
    if (ms->status.commits_wait &&
        ms_counter(ms, "rpl_semi_sync_master_clients") < db->quorum.acks) {
        if (ms->call->moving)
            ms->check.at_ms = 0;
        return;
    }
    ms->beat.sent_ms = now_ms;
    ms->beat_lsn = db->position.lsn + 1;
    if (ms_connect(ms, &ms->beat))
        ms_send(ms, &ms->beat, "UPDATE gtm.heartbeat SET beat = beat + 1");
}

static bool note_size(struct ms *ms, const char *path, void *ret)
{
    struct stat file;
    (void)ms;
    *(uint64_t *)ret = stat(path, &file) == 0 ? (uint64_t)file.st_size + file.st_ino : 0;
    return false;
}

uint64_t ms_log_progress(struct ms *ms)
{
    uint64_t progress = 0;
    ms_each_log(ms, "log_bin", true, note_size, &progress);
    return progress;
}

/* A heartbeat that waits for a standby, a backup's lock or a large commit says nothing of the disk.
 */
static bool is_blocked(struct ms *ms)
{
    MYSQL_RES *row;
    uint64_t had = ms->log_bytes;
    if (!ms->beat.pending || gtm_boot_ms() - ms->beat.sent_ms < BEAT_MS)
        return false;
    ms->log_bytes = ms_log_progress(ms);
    if (had != ms->log_bytes || ms_counter(ms, "rpl_semi_sync_master_wait_sessions") ||
        !MS_GET(ms, &row, "SELECT STATE FROM information_schema.PROCESSLIST WHERE ID = %lu",
                mysql_thread_id(ms->beat.sql)))
        return false;
    const char *state = ms_cell(row, 0, 0);
    bool blocked =
        strcasestr(state, "commit") || strcasestr(state, "query end") || strcasestr(state, "space");
    blocked &= !strcasestr(state, "lock");
    mysql_free_result(row);
    return blocked;
}

/* The wait for its next report is no lag. */
static uint32_t lag_ms(struct ms *ms, struct repl_lags *lags, int m, struct repl_position at,
                       struct repl_follower *ret)
{
    uint64_t age_ms = gtm_boot_ms() - ms->reported_ms[m];
    age_ms = age_ms < REPL_REPORT_MS ? age_ms : REPL_REPORT_MS;
    if (at.timeline == ms->status.position.timeline) /* MySQL does not count a commit that waits */
        repl_lags_confirm(lags, m, at.lsn);
    repl_lags_measure(lags, m, ret);
    if (!ret->held_ms)
        return ret->flush_lag_ms;
    return ret->flush_lag_ms > age_ms ? ret->flush_lag_ms - (uint32_t)age_ms : 0;
}

static void inspect_follower(struct ms *ms, int m, struct repl_database *db)
{
    struct repl_follower *follower = &db->followers[m];
    struct repl_position applied = ms->call->positions[m], received = ms->call->received[m];
    if (repl_position_compare(received, applied) < 0)
        received = applied;
    if (applied.lsn + received.lsn != ms->reported[m])
        ms->reported_ms[m] = gtm_boot_ms();
    ms->reported[m] = applied.lsn + received.lsn;
    uint32_t replay_lag_ms = lag_ms(ms, &ms->applied_lags, m, applied, follower);
    follower->flush_lag_ms = lag_ms(ms, &ms->received_lags, m, received, follower);
    follower->replay_lag_ms = replay_lag_ms;
    follower->flush_lag_bytes = follower->replay_lag_bytes = 0;
    follower->connected = (ms->check.dumping | ms->call->streaming) & repl_bit(m);
    /* Which voters have answered is not known, but a write lease only counts them. */
    if (db->quorum.voters & repl_bit(m))
        follower->acked_ms = db->settled ? ms->confirmed_ms : 0;
}

void ms_inspect_primary(struct ms *ms, struct repl_database *db, struct repl_findings *findings)
{
    db->stamped_epoch = ms->status.epoch;
    db->history = ms->status.history;
    db->set_up = ms_is_set_up(ms, true);
    ms->reach = ms->unheard_ms = 0;
    ms->awaits_streams = false;
    ms->copies_failed = 0; /* or a rebuild would replace the logs that are kept of this term */
    ms->written = db->position;
    ms->saved.opened = ms->server.start_ticks;
    inspect_quorum(ms, db);
    repl_lags_sample(&ms->applied_lags, ms->call->spec, db->position, ms->status.asked_ms);
    repl_lags_sample(&ms->received_lags, ms->call->spec, db->position, ms->status.asked_ms);
    for (int m = 0; m < ms->call->spec->members_count; m++)
        if (m != ms->call->me)
            inspect_follower(ms, m, db);
    db->signs.blocked = is_blocked(ms);
    db->signs.commits = !db->signs.blocked;
    if (db->position.lsn > ms->beat_lsn)
        findings->commit_ms = REPL_UNTIMED_COMMIT_MS;
    else if (!ms->beat.pending && db->position.lsn == ms->beat_lsn) /* or clients may wait too */
        findings->commit_ms = REPL_IDLE_COMMIT_MS;
    send_beat(ms, db);
    if (ms->status.commits_wait && ms->call->leads)
        ms_connect(ms, &ms->spare);
}
