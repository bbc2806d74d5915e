/* SPDX-License-Identifier: Apache-2.0
 *
 * Slots that are not gtm's: named, with what they hold back, and never touched. The copies
 * of failover slots on a standby are PostgreSQL's own affair.
 */
#include "replication/driver/postgresql/postgresql_int.h"

/* Those that hold most first, since a detail is short. */
static const char foreign_sql[] =
    "SELECT slot_name AS name, slot_type = 'logical' AS logical, active,"
    " wal_status = 'lost' AS lost, concat(pg_size_pretty(greatest(0, CASE WHEN pg_is_in_recovery()"
    "  THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn)), ' of WAL',"
    "  ', vacuum by ' || greatest(age(xmin), age(catalog_xmin)) || ' transactions') AS holds,"
    " to_jsonb(s)->'failover' AS failover FROM pg_replication_slots s WHERE NOT temporary"
    " AND NOT (pg_is_in_recovery() AND to_jsonb(s) @> '{\"synced\": true}')"
    " AND NOT " PG_SYNC_SLOT " AND NOT " PG_OWN_SLOT " ORDER BY restart_lsn LIMIT 1000";

bool pg_check_foreign_slots(struct pg *pg, struct repl_defects *defects)
{
    PGresult *r = pg_sql(pg, foreign_sql, NULL);
    if (!r)
        return false;
    for (int row = 0; row < PQntuples(r); row++) {
        const char *name = pg_text(r, row, "name");
        const char *holds = pg_flag(r, row, "lost") ? "invalidated" : pg_text(r, row, "holds");
        bool logical = pg_flag(r, row, "logical"), active = pg_flag(r, row, "active");
        bool failover = pg_flag(r, row, "failover");
        if (failover && pg->status.standby && pg->features.defects.parity.syncs_slots &&
            repl_slot_is_synced(&pg->call->slot_sync, name))
            continue; /* it is about to be replaced by a copy */
        if (logical ? !failover : active)
            repl_defect_add(defects,
                            logical ? REPL_DEFECT_LOGICAL_SLOTS : REPL_DEFECT_PHYSICAL_SLOTS, name);
        if (!active)
            repl_defect_add(defects, REPL_DEFECT_IDLE_SLOTS,
                            logical ? pg_path("%s (%s)", name, holds).s
                                    : pg_path("%s (%s; SELECT pg_drop_replication_slot('%s'))",
                                              name, holds, name)
                                          .s);
    }
    PQclear(r);
    return true;
}

static bool note_slot_to_lose(struct pg *pg, const char *path, const char *name, void *defects)
{
    char clean[REPL_DETAIL_BYTES] = "";
    (void)path;
    pg_report(clean, sizeof(clean), "%s", name);
    if (!pg_begins(name, PG_SLOT_PREFIX) && !pg_begins(name, PG_SYNC_PREFIX) &&
        !(pg->call->slot_sync.members && repl_slot_is_synced(&pg->call->slot_sync, name)))
        repl_defect_add(defects, REPL_DEFECT_SLOTS_GONE, clean);
    return true;
}

bool pg_note_slots_to_lose(struct pg *pg)
{
    struct repl_defects doomed = {0};
    if (!pg_each_file(pg, pg_in_data(pg, "pg_replslot").s, note_slot_to_lose, &doomed))
        return false;
    if (repl_defects_any(&doomed)) { /* a second try finds none */
        pg->slots.gone = doomed;
        pg->slots.gone_ms = pg_now_ms();
    }
    return true;
}
