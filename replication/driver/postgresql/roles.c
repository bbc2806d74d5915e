/* SPDX-License-Identifier: Apache-2.0
 *
 * Changes a running server's quorum, upstream and role: ARM, SEAL, FOLLOW, CHECKPOINT and PROMOTE.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include <signal.h>

#define FOLLOW_SETTINGS     6
#define CHECKPOINTS_MAX     8
#define QUICK_CHECKPOINT_MS 100u

bool pg_expect_role(struct pg *pg, enum repl_role role)
{
    return pg_read_status(pg) &&
           (pg->status.standby == (role == REPL_STANDBY) ||
            pg_fail(pg, GTM_ESTATE, "the server of %s is no %s", pg->data, repl_role_names[role]));
}

bool pg_arm(struct pg *pg, struct repl_quorum quorum)
{
    char names[PG_VALUE_BYTES];
    struct pg_setting settings[] = {{"synchronous_standby_names", names},
                                    {"primary_conninfo", ""},
                                    {"restore_command", ""},
                                    {0}};
    if (!pg->status.standby && pg_has_restart_standby(pg)) /* that has its own restore_command */
        settings[2].name = NULL;
    pg_quorum_text(pg->call->spec, quorum, names);
    pg_reset_settled(pg);
    if (!pg_apply_settings(pg, settings) || !pg_read_status(pg)) {
        pg->session.checked_ms = 0; /* the next inspection checks whether it can reload at all */
        return false;
    }
    /* A primary is not kept from its heartbeat for long: `settled` waits for the same proof. */
    uint64_t end_ms = pg->status.standby ? UINT64_MAX : pg_now_ms() + REPL_SILENT_MS / 2;
    while (quorum.acks && !pg_commits_wait(pg) && pg_now_ms() < end_ms)
        if (!pg_sleep(pg, "the checkpointer to read the quorum") || !pg_read_status(pg))
            return false;
    return true;
}

/* Those that hold the lock which replay wants; if it is no lock, all that have a snapshot. The
 * server would do the same, but only after max_standby_streaming_delay. */
static const char end_readers_sql[] =
    "SELECT pg_terminate_backend(a.pid) FROM pg_stat_activity a, pg_stat_activity s"
    " WHERE s.backend_type = 'startup' AND a.backend_type = 'client backend'"
    " AND a.pid <> pg_backend_pid() AND CASE WHEN s.wait_event_type = 'Lock'"
    " THEN a.pid IN (SELECT held.pid FROM pg_locks held JOIN pg_locks wanted"
    "  USING (database, relation) WHERE held.granted AND wanted.pid = s.pid AND NOT wanted.granted)"
    " ELSE a.backend_xmin IS NOT NULL"
    " AND (s.wait_event_type = 'BufferPin' OR s.wait_event LIKE 'RecoveryConflict%') END";

/* Replay ends its receiver only when it next wants WAL, which may be long. */
static bool end_stream(struct pg *pg)
{
    const struct pg_status *s = &pg->status;
    pg_signal(pg, s->startup, SIGHUP);
    while (pg_expect_role(pg, REPL_STANDBY)) {
        if (s->paused && !pg_exec(pg, "SELECT pg_wal_replay_resume()"))
            return false;
        if (s->replay_blocked && !pg_exec(pg, end_readers_sql))
            return false;
        if (!s->receiver && !s->awaits_stream)
            return true;
        pg_signal(pg, s->receiver, SIGTERM);
        if (!pg_sleep(pg, "the WAL receiver to end"))
            break;
    }
    return false;
}

bool pg_seal(struct pg *pg)
{
    static const struct pg_setting sealed[] = {
        {"primary_conninfo", ""}, {"restore_command", ""}, {0}};
    return pg_expect_role(pg, REPL_STANDBY) && pg_write_standby_signal(pg) &&
           pg_apply_settings(pg, sealed) && end_stream(pg);
}

bool pg_await_still(struct pg *pg)
{
    for (uint64_t lsn = 0; pg_expect_role(pg, REPL_STANDBY); lsn = pg->status.position.lsn) {
        if (pg->status.position.lsn != lsn)
            pg_set_timeout(pg, PG_STOP_MS);
        if (pg_is_still(pg))
            return true;
        if (!pg_sleep(pg, "replay to reach its end"))
            break;
    }
    return false;
}

/* Recovery that aims at a timeline takes only its descendants from then on, and would name it as
 * the parent of its own. Should that one be alive after all, the upstream tells of it again. */
bool pg_leave_unreached_timelines(struct pg *pg)
{
    const struct pg_status *s = &pg->status;
    if (pg->target_timeline <= s->position.timeline)
        return true;
    if (!pg_seal(pg) || !pg_await_still(pg))
        return false;
    struct repl_position had = s->position;
    if (pg->target_timeline <= had.timeline)
        return true;
    if (!pg_shut_down(pg) || !pg_hide_timelines(pg, had.timeline) || !pg_start(pg) ||
        !pg_await_start(pg, PG_STOP_MS) || !pg_await_still(pg))
        return false;
    return repl_position_compare(s->position, had) == 0 ||
           pg_fail(pg, GTM_ECONFLICT,
                   "its position changed in a restart, and must be checked again");
}

/* Without an answer the slot is given up: a stream needs none, and fails with a missing one. */
static bool has_slot(struct pg *pg, int member, const char *slot)
{
    pg_set_timeout(pg, PG_REMOTE_MS);
    PGresult *r =
        pg_query_member(pg, member,
                        "SELECT FROM pg_replication_slots WHERE slot_name = $1"
                        " AND slot_type = 'physical' AND wal_status IS DISTINCT FROM 'lost'",
                        slot);
    bool has = PQntuples(r) > 0;
    PQclear(r);
    pg_set_timeout(pg, PG_ACT_MS);
    return has;
}

/* With those that nobody waits for, since each write of the file costs a move two syncs. */
static bool write_follow_settings(struct pg *pg, const struct pg_setting *settings,
                                  bool spares_zeros)
{
    struct pg_setting all[FOLLOW_SETTINGS + 3] = {0}, *end = all + FOLLOW_SETTINGS;
    memcpy(all, settings, FOLLOW_SETTINGS * sizeof(*all));
    if (spares_zeros && pg_has_setting(pg, "wal_init_zero", NULL))
        *end++ = (struct pg_setting){PG_NO_ZERO_FILL};
    if (pg_has_setting(pg, PG_NO_RESTART)) /* of standby-on-restart, here or at its source */
        *end = (struct pg_setting){"restart_after_crash", NULL};
    return pg_write_settings(pg, all);
}

bool pg_set_upstream(struct pg *pg, const struct repl_action *action, bool running)
{
    int member = action->member;
    char conninfo[PG_VALUE_BYTES], slot[REPL_NAME_BYTES] = "";
    const struct pg_setting settings[FOLLOW_SETTINGS + 1] = {
        {"primary_conninfo", conninfo},
        {"primary_slot_name", slot},
        {"restore_command", ""},
        {"synchronous_standby_names", PG_NO_STANDBY},
        {"recovery_target_timeline", "latest"},
        {"hot_standby", "on"},
        {0}};
    if (!pg_conninfo(pg, member, repl_member_name(pg->call->spec, pg->call->me), conninfo) ||
        !pg_write_passfile(pg) || !pg_write_standby_signal(pg))
        return false;
    bool reconnects =
        running ? !pg->status.streaming && action->timeline == pg->status.position.timeline
                : pg->reconnection.wal_lost && action->timeline == pg->newest_timeline;
    if (reconnects && !pg->call->changing)
        pg_hold_reconnection(pg);
    else
        pg_allow_reconnection(pg);
    if (!running)
        return write_follow_settings(pg, settings, false);
    if (!pg_pause_slot_sync(pg))
        return false;
    pg_offered_slot(pg, member, slot);
    if (*pg->status.slot && !pg_same(slot, pg->status.slot) &&
        has_slot(pg, member, pg->status.slot))
        memcpy(slot, pg->status.slot, sizeof(slot));
    pid_t old = pg_same(conninfo, pg->status.conninfo) ? 0 : pg->status.receiver;
    pg->session.woken_lsn = pg->session.still_lsn = 0;
    if (!write_follow_settings(pg, settings, action->timeline > pg->status.position.timeline) ||
        !pg_apply_settings(pg, settings))
        return false;
    while (pg_signal(pg, old, SIGTERM))
        if (!pg_sleep(pg, "the WAL receiver to end"))
            return false;
    pg->followed_ms = pg_now_ms();
    return true;
}

bool pg_follow(struct pg *pg, const struct repl_action *action)
{
    if (pg_needs_restart(pg))
        return pg_expect_role(pg, REPL_STANDBY) && pg_shut_down(pg) && pg_start(pg);
    /* One that replays late is behind the timelines that it knows all the time. */
    return pg_expect_role(pg, REPL_STANDBY) &&
           (!pg->status.sender_port || action->timeline != pg->status.position.timeline ||
            pg_prove_login(pg, action->member)) &&
           ((pg->status.delayed && !pg->status.replay_idle) || pg_leave_unreached_timelines(pg)) &&
           pg_set_upstream(pg, action, true);
}

/* Clients wait while the shutdown writes all that has changed since the last checkpoint began. So
 * checkpoints are repeated for as long as they get shorter. */
static bool write_dirty_buffers(struct pg *pg)
{
    uint64_t before_ms = PG_LONG_MS;
    for (int i = 0; i < CHECKPOINTS_MAX; i++) {
        uint64_t began_ms = pg_now_ms();
        if (!pg_exec(pg, "CHECKPOINT"))
            return false;
        uint64_t took_ms = pg_now_ms() - began_ms;
        if (took_ms < QUICK_CHECKPOINT_MS || took_ms > before_ms - before_ms / 4)
            break;
        before_ms = took_ms;
    }
    return true;
}

bool pg_checkpoint(struct pg *pg)
{
    pg_connect_target(pg);
    pg_set_timeout(pg, PG_ACT_MS);
    pg_persist_slots(pg);
    pg_set_timeout(pg, PG_LONG_MS);
    bool ok = write_dirty_buffers(pg);
    pg->slots.updated_ms = pg_now_ms(); /* however long that took, they rest through the stop */
    return ok;
}

/* A lock on a catalog that the lost primary held lasts until the promotion, and may keep the server
 * from finding the function. The file and the signal are what pg_ctl uses. */
static bool request_promotion(struct pg *pg)
{
    return pg_exec(pg, "SELECT pg_promote(false)") ||
           (pg->err.code == GTM_ESTATE && pg_same(pg->sqlstate, PG_LOCK_TIMEOUT) &&
            pg_may_wait(pg, "the promotion") && pg_write(pg, pg_in_data(pg, "promote").s, "") &&
            pg_signal(pg, pg->postmaster, SIGUSR1));
}

static bool end_recovery(struct pg *pg)
{
    pg_set_timeout(pg, PG_STOP_MS);
    pg_end_slot_sync(pg);
    if (!pg_may_wait(pg, "the promotion") || !request_promotion(pg))
        return false;
    for (bool standby = true; standby;) {
        PGresult *r = pg_sleep(pg, "the promotion")
                          ? pg_sql(pg, "SELECT pg_is_in_recovery() AS standby", NULL)
                          : NULL;
        if (!r)
            return false;
        standby = pg_flag(r, 0, "standby");
        PQclear(r);
    }
    return pg_expect_role(pg, REPL_PRIMARY);
}

bool pg_promote(struct pg *pg, const struct repl_action *action)
{
    const struct pg_status *s = &pg->status;
    if (pg_torn(pg) != PG_WHOLE)
        return pg_fail(pg, GTM_ESTATE,
                       "its rewind or rebuild is not finished: promote another member");
    if (!pg_read_status(pg))
        return false;
    bool standby = s->standby, stops = false;
    if (standby) {
        if (!pg_may_end_delay(pg, &stops))
            return false;
        /* At a stop, replay aims at its own timeline, and to end the stream would resume it. */
        if (pg->newest_timeline < action->timeline &&
            !(pg_arm(pg, action->quorum) &&
              (stops || (end_stream(pg) && pg_leave_unreached_timelines(pg)))))
            return false;
        if (pg->newest_timeline >= action->timeline) /* also by the last messages of its stream */
            return pg_fail(
                pg, GTM_ECONFLICT,
                "it has heard of timeline %u, so it cannot begin timeline %u: it needs a later one",
                pg->newest_timeline, action->timeline);
        if (!pg_fill_timelines(pg, s->position.timeline, action->timeline) || !end_recovery(pg))
            return false;
    }
    if (s->position.timeline != action->timeline)
        return pg_fail(pg, GTM_ECONFLICT, "it writes timeline %u instead of %u: it must be stopped",
                       s->position.timeline, action->timeline);
    return (standby || pg_arm(pg, action->quorum)) && pg_stamp_epoch(pg, action) &&
           pg_keep_short_timeline(pg, action->timeline) &&
           (!stops || pg_set_delay(pg, &(struct repl_delay_setting){0}));
}
