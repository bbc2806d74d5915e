/* SPDX-License-Identifier: Apache-2.0
 *
 * Failover slots, from version 17 on, while a member has sync_replication_slots on. See
 * features_int.h. PostgreSQL copies the slots; this keeps what that needs true through every move:
 *
 *   - Each standby streams through a physical slot. Every member has one ready for each other
 *     member, so they are there at its promotion. They keep nothing until they are used.
 *   - synchronized_standby_slots names the standbys that keep up, and always as many synchronous
 *     ones as a commit waits for. So a reader gets only what a failover keeps, and waits for a lost
 *     standby only where commits do.
 *   - A former primary drops its own copy of a slot, which would stop the synchronisation.
 */
#include "replication/driver/postgresql/local_int.h"

#include <signal.h>
#include <stdio.h>

#define LIST_NAME     "synchronized_standby_slots"
#define FIRST_VERSION 17
#define HOLD_MS       2000u /* for the promotion, and for readers to pass the copies on other members */

/* One row at least. A slot that was used holds back WAL and vacuum: on a standby that is of no use,
 * and on the primary only for a short absence. `named`: by the owner, or by gtm. */
static const char slots_sql[] =
    "WITH files AS MATERIALIZED (SELECT regexp_split_to_table(lower(setting), '\\W+') AS name"
    "  FROM pg_file_settings WHERE lower(name) = '" LIST_NAME "')"
    " SELECT current_setting('" LIST_NAME
    "') AS list, current_setting('max_replication_slots')::int"
    "  - (SELECT count(*) FROM pg_replication_slots) AS free,"
    " slot_name AS name, active, application_name AS reader, " PG_SYNC_SLOT " AS own,"
    " slot_name IN (TABLE files) AS named, slot_type = 'logical' AS left_over,"
    " slot_name = ANY (regexp_split_to_array(current_setting('" LIST_NAME "'), '\\W+')) AS listed,"
    " CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() - restart_lsn END AS holds,"
    " NOT active AND (invalidation_reason IS NOT NULL OR restart_lsn IS NOT NULL"
    "  AND (pg_is_in_recovery() OR inactive_since < now() - interval '1min')) AS stale"
    " FROM (SELECT) one LEFT JOIN pg_replication_slots ON NOT temporary"
    "  AND (slot_type = 'physical' OR failover AND NOT synced)"
    " LEFT JOIN pg_stat_replication ON pid = active_pid ORDER BY slot_name";

/* One that began before the stream and waits for an answer may be asking a lost primary. */
static const char wake_sql[] =
    "SELECT pid, wait_event LIKE 'Libpq%' AND backend_start < (SELECT max(backend_start)"
    "  FROM pg_stat_activity WHERE backend_type = 'walreceiver') AS hangs"
    " FROM pg_stat_activity WHERE backend_type = 'slotsync worker'";

static struct pg_path slot_of(const struct pg *pg, int member)
{
    return pg_slot_name(PG_SYNC_PREFIX, pg->call->spec->members[member].name, "");
}

/* The members that are to have a slot here. One that is far behind streams without, since it would
 * take a new slot back to where it is, and fill this disk. */
static uint32_t slot_members(const struct pg *pg, const PGresult *r, const struct repl_database *db)
{
    uint64_t bound = pg->slots.bound_bytes;
    uint32_t set = 0;
    for (int m = 0; pg->call->slot_sync.members && m < pg->call->spec->members_count; m++) {
        int row = pg_find_row(r, "name", slot_of(pg, m).s);
        uint64_t behind =
            row < 0 ? 2 * db->followers[m].flush_lag_bytes : pg_number(r, row, "holds");
        if (m != pg->call->me && !repl_never_leads(&pg->call->spec->members[m]) &&
            (pg->status.standby || !bound || behind <= bound))
            set |= repl_bit(m);
    }
    return set;
}

static bool is_slot_of(const struct pg *pg, uint32_t members, const char *slot)
{
    for (; members; members &= members - 1)
        if (pg_same(slot, slot_of(pg, __builtin_ctz(members)).s))
            return true;
    return false;
}

/* The server lets no quote into a slot's name. */
static bool drop_slot(struct pg *pg, const char *slot)
{
    return pg_exec(pg,
                   pg_path("SELECT pg_terminate_backend(active_pid, 500) FROM pg_replication_slots"
                           " WHERE slot_name = '%s'; SELECT pg_drop_replication_slot('%s')",
                           slot, slot)
                       .s);
}

static bool create_slot(struct pg *pg, const char *slot)
{
    return pg_exec(pg, pg_path("SELECT pg_create_physical_replication_slot('%s')", slot).s);
}

static bool update_slot(struct pg *pg, const PGresult *r, int row, uint32_t wanted)
{
    const char *slot = pg_text(r, row, "name");
    if (is_slot_of(pg, wanted, slot))
        return !pg_flag(r, row, "stale") || (drop_slot(pg, slot) && create_slot(pg, slot));
    bool too_far = pg->slots.bound_bytes && pg_number(r, row, "holds") > pg->slots.bound_bytes;
    return (!too_far && (pg_flag(r, row, "active") || pg_flag(r, row, "listed"))) ||
           drop_slot(pg, slot);
}

/* *ret: this member, and those that have a slot here. */
static bool update_slots(struct pg *pg, const PGresult *r, const struct repl_database *db,
                         uint32_t *ret)
{
    uint64_t spare = pg_number(r, 0, "free");
    uint32_t wanted = slot_members(pg, r, db);
    for (int row = 0; row < PQntuples(r); row++)
        if (pg_flag(r, row, "own") && !update_slot(pg, r, row, wanted))
            return false;
    *ret = repl_bit(pg->call->me);
    for (; wanted; wanted &= wanted - 1) {
        int m = __builtin_ctz(wanted);
        bool has = pg_find_row(r, "name", slot_of(pg, m).s) >= 0;
        if (!has && !spare) {
            repl_defect_add(&pg->features.sync_defects, REPL_DEFECT_NO_SLOT,
                            pg->call->spec->members[m].name);
            continue;
        }
        if (!has && !create_slot(pg, slot_of(pg, m).s))
            return false;
        spare -= !has;
        *ret |= repl_bit(m);
    }
    return true;
}

static bool set_and_reload(struct pg *pg, const char *name, const char *value)
{
    const struct pg_setting settings[] = {{name, value}, {0}};
    return pg_write_settings(pg, settings) && pg_exec(pg, "SELECT pg_reload_conf()");
}

/* The members that readers wait for. `able`: those that have a slot here, and would use it. */
static uint32_t awaited_members(const struct pg *pg, const PGresult *r,
                                const struct repl_database *db, uint32_t able)
{
    const struct repl_spec *spec = pg->call->spec;
    uint32_t set = 0;
    for (int m = 0; m < spec->members_count; m++) {
        if (m == pg->call->me || spec->members[m].async)
            continue;
        int own = pg_find_row(r, "name", slot_of(pg, m).s);
        bool streams =
            db->followers[m].connected && pg_find_row(r, "reader", spec->members[m].name) >= 0;
        if (pg->status.standby
                ? able & repl_bit(m)
                : db->followers[m].flush_lag_ms < REPL_FRESH_MS &&
                      (streams || ((able & repl_bit(m)) && own >= 0 && pg_flag(r, own, "listed"))))
            set |= repl_bit(m);
    }
    /* Commits wait too. Whichever synchronous standby comes back is chosen in the next round. */
    for (int pass = 0; pass < 2; pass++)
        for (int m = 0; m < spec->members_count; m++)
            if (repl_count(set & db->quorum.voters) < db->quorum.acks &&
                (able & db->quorum.voters & repl_bit(m)) && (pass || db->followers[m].connected))
                set |= repl_bit(m);
    return set;
}

/* On a standby it is ready for the promotion, and has no effect before. */
static bool update_list(struct pg *pg, const PGresult *r, const struct repl_database *db,
                        uint32_t able)
{
    const struct repl_spec *spec = pg->call->spec;
    uint32_t members = awaited_members(pg, r, db, able);
    struct gtm_buf list = {0};
    gtm_buf_adds(&list, "");
    for (int m = 0; m < spec->members_count; m++) {
        int row = pg->status.standby ? -1 : pg_find_row(r, "reader", spec->members[m].name);
        if (members & repl_bit(m))
            gtm_buf_addf(&list, "%s%s", list.len ? "," : "",
                         row < 0 ? slot_of(pg, m).s : pg_text(r, row, "name"));
    }
    for (int row = 0; !pg->status.standby && row < PQntuples(r); row++)
        if (pg_flag(r, row, "named") && pg_flag(r, row, "active") && !pg_flag(r, row, "own") &&
            repl_member_find(spec, pg_text(r, row, "reader")) < 0)
            gtm_buf_addf(&list, "%s%s", list.len ? "," : "", pg_text(r, row, "name"));
    const char *text = list.data ? list.data : "";
    bool ok = pg_check_buffer(pg, &list) &&
              (pg_same(text, pg_text(r, 0, "list")) || set_and_reload(pg, LIST_NAME, text));
    gtm_buf_fini(&list);
    return ok;
}

static bool primary_has_slot(struct pg *pg, const char *slot)
{
    const struct repl_slot_sync *sync = &pg->call->slot_sync;
    if (repl_slot_is_synced(sync, slot) || !sync->cut)
        return repl_slot_is_synced(sync, slot);
    PGresult *r =
        pg_query_member(pg, pg->call->primary,
                        "SELECT FROM pg_replication_slots WHERE slot_name = $1 AND failover"
                        " AND NOT temporary AND invalidation_reason IS NULL",
                        slot);
    bool has = PQntuples(r) > 0;
    PQclear(r);
    return has;
}

/* Only where the primary has that slot: else this copy is the last, and a move back would use it.
 */
static bool drop_left_overs(struct pg *pg, const PGresult *r)
{
    for (int row = 0; row < PQntuples(r); row++) {
        const char *slot = pg_text(r, row, "name");
        if (pg_flag(r, row, "left_over") && primary_has_slot(pg, slot) && !drop_slot(pg, slot))
            return false;
    }
    return true;
}

/* The worker sleeps up to 30 s between two rounds, and a reader gets again what a copy lags by.
 * After an error the postmaster starts another, but only when something wakes it, or else after a
 * minute. */
static bool wake_worker(struct pg *pg)
{
    PGresult *r = pg_sql(pg, wake_sql, NULL);
    bool lacks = pg->call->slot_sync.lagging & repl_bit(pg->call->me), ok = r != NULL;
    pid_t pid = (pid_t)pg_number(r, 0, "pid");
    bool hangs = pg_flag(r, 0, "hangs");
    if (hangs && pid == pg->features.waiting_worker)
        pg_signal(pg, pid, SIGTERM);
    else if (lacks ? ok : pid && !pg->call->moving)
        pg_signal(pg, pid ? pid : pg->postmaster, pid ? SIGHUP : SIGUSR1);
    pg->features.waiting_worker = hangs ? pid : 0;
    PQclear(r);
    return ok;
}

static bool follow_slots(struct pg *pg, const PGresult *r, const struct repl_database *db)
{
    char slot[REPL_NAME_BYTES] = "";
    if (!db->streaming || db->upstream != pg->call->primary)
        return true;
    pg_offered_slot(pg, db->upstream, slot);
    if (!*pg->status.slot && *slot && !set_and_reload(pg, "primary_slot_name", slot))
        return false;
    return !pg->features.defects.parity.syncs_slots || (drop_left_overs(pg, r) && wake_worker(pg));
}

/* Nobody synchronises slots any more. */
static bool clear_sync_settings(struct pg *pg, const PGresult *r)
{
    return (!strstr(pg_text(r, 0, "list"), PG_SYNC_PREFIX) ||
            set_and_reload(pg, LIST_NAME, NULL)) &&
           (!pg_begins(pg->status.slot, PG_SYNC_PREFIX) ||
            set_and_reload(pg, "primary_slot_name", ""));
}

static bool update_slot_sync(struct pg *pg, const PGresult *r, const struct repl_database *db)
{
    const struct repl_slot_sync *sync = &pg->call->slot_sync;
    uint32_t have = 0;
    if (!update_slots(pg, r, db, &have))
        return false;
    pg->features.offers_slots = repl_count(have | repl_never_leading(pg->call->spec)) ==
                                (unsigned)pg->call->spec->members_count;
    if (!sync->members)
        return clear_sync_settings(pg, r);
    if (pg->status.standby)
        return update_list(pg, r, db, have & sync->members) && follow_slots(pg, r, db);
    /* Until then the standbys may stream under the names that their owner gave them. */
    if (!pg->call->leads || !db->quorum_known)
        return true;
    /* A new copy is of use only once its reader has passed such a record, written every 15 s. */
    return update_list(pg, r, db, have & sync->members) &&
           (!sync->lagging || pg_exec(pg, "SELECT pg_log_standby_snapshot()"));
}

bool pg_sync_slots(struct pg *pg, const struct repl_database *db)
{
    if (pg->version < FIRST_VERSION || pg->call->system_id != pg->control.system_id ||
        pg->call->dry_run)
        return true;
    if (pg_now_ms() - pg->followed_ms > HOLD_MS && pg_gtm_sets(pg, PG_SYNC_SETTING) &&
        !set_and_reload(pg, PG_SYNC_SETTING, NULL))
        return false;
    if (!pg->call->slot_sync.members && pg->features.defects.parity.syncs_slots)
        return true; /* the store has no reports yet */
    PGresult *r = pg_sql(pg, slots_sql, NULL);
    bool ok = r && update_slot_sync(pg, r, db);
    PQclear(r);
    return ok;
}

void pg_offered_slot(const struct pg *pg, int upstream, char slot[REPL_NAME_BYTES])
{
    if (upstream == pg->call->primary && pg->call->slot_sync.offered)
        snprintf(slot, REPL_NAME_BYTES, "%.63s", slot_of(pg, pg->call->me).s);
}

bool pg_pause_slot_sync(struct pg *pg)
{
    static const struct pg_setting off[] = {{PG_SYNC_SETTING, "off"}, {0}};
    return !pg->call->changing || !pg->features.defects.parity.syncs_slots ||
           pg_write_settings(pg, off);
}

void pg_end_slot_sync(const struct pg *pg)
{
    if (pg->features.defects.parity.syncs_slots)
        pg_signal_all(pg, " slotsync worker", SIGTERM);
}
