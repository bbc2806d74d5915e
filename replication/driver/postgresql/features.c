/* SPDX-License-Identifier: Apache-2.0
 *
 * What a server uses that a move may lose or break, and what a standby must match (parity.h). See
 * features_int.h.
 */
#include "replication/driver/postgresql/local_int.h"

#define CHECK_MS  2000u
#define MOVING_MS 500u /* the preparation of a switchover waits for what is found here */
#define SYNC_MS   1000u

/* A recovery target counts on a primary too, which is a standby after a move. */
static const char defects_sql[] =
    "(SELECT 'subscription_commit' AS kind, subname::text AS detail FROM pg_subscription"
    "  WHERE lower(subsynccommit) NOT IN " PG_COMMIT_ON " ORDER BY 2 LIMIT 64)"
    " UNION ALL (SELECT 'recovery_target', name FROM (SELECT DISTINCT ON (lower(name))"
    "  lower(name), setting FROM pg_file_settings ORDER BY lower(name), seqno DESC) f (name, value)"
    "  FULL JOIN unnest('{recovery_target,recovery_target_lsn,recovery_target_name,"
    "recovery_target_time,recovery_target_xid}'::text[]) running (name) USING (name)"
    "  WHERE (running.name IS NOT NULL OR name = 'promote_trigger_file') AND (value <> ''"
    "  OR pg_is_in_recovery() AND current_setting(name, true) <> '') ORDER BY 2)";

/* Columns of version 17 are read through JSON. $1: an unsynchronised slot counts too, since this
 * server follows nobody. A copy that a start has loaded from disk still says `synced`, but replay
 * may be about to invalidate it. So it counts only when the sync worker has used it since, which
 * moves inactive_since past the start of this session. The archiver's command may hold secrets, so
 * only its hash leaves. */
static const char parity_sql[] =
    "WITH slots AS (SELECT *, sum(length(slot_name) + 1) OVER (ORDER BY slot_name) > 480 AS over"
    "  FROM (SELECT slot_name::text, to_jsonb(s) AS j FROM pg_replication_slots s) s"
    "  WHERE j @> '{\"failover\": true, \"temporary\": false, \"invalidation_reason\": null}'"
    "  AND ($1 OR j @> '{\"synced\": true}' AND coalesce((j->>'inactive_since')::timestamptz >"
    "  least((SELECT backend_start FROM pg_stat_get_activity(pg_backend_pid())),"
    "  pg_postmaster_start_time() + interval '1min'), true))),"
    " readers AS (SELECT *, state <> 'backup' AND application_name <> 'pg_basebackup'"
    "  AND (SELECT datid IS NULL FROM pg_stat_get_activity(pid)) AS physical"
    "  FROM pg_stat_replication WHERE usename <> '" PG_ROLE "' AND state <> 'startup')"
    " SELECT current_setting('wal_level') = 'logical' AS logical,"
    " current_setting('track_commit_timestamp') AS commit_times,"
    " current_setting('summarize_wal', true) AS summarizes,"
    " current_setting('sync_replication_slots', true) AS syncs,"
    " current_setting('hot_standby_feedback') AS feedback,"
    " (SELECT concat_ws(',', CASE WHEN bool_and(source = 'default') FILTER"
    "  (WHERE name = 'wal_compression') THEN 'wal_compression' END,"
    "  CASE WHEN bool_and(source = 'default') FILTER (WHERE name <> 'wal_compression')"
    "  THEN 'autovacuum' END) FROM pg_settings"
    "  WHERE name IN ('wal_compression', 'autovacuum') OR name LIKE '%vacuum_cost%') AS untuned,"
    " current_setting('max_replication_slots') AS slots_max,"
    " current_setting('max_wal_senders') AS senders_max,"
    " current_setting('max_logical_replication_workers') AS workers_max,"
    " coalesce(current_setting('max_active_replication_origins', true),"
    "  current_setting('max_replication_slots')) AS origins_max,"
    " (SELECT count(*) FROM pg_replication_slots WHERE NOT temporary AND slot_type = 'logical')"
    "  AS slots, (SELECT count(*) FROM pg_subscription WHERE subenabled) AS subscriptions,"
    " hashtext(concat(current_setting('archive_command'), ' ',"
    "  current_setting('archive_library', true))) & 2147483647 AS archiver,"
    " (SELECT string_agg(regexp_replace(trim(l, ' \"'), '^.*/|\\.so$', '', 'g'), ',')"
    "  FROM unnest(string_to_array(current_setting('shared_preload_libraries'), ',')) l) AS "
    "preloads,"
    " (SELECT concat_ws(',', string_agg(slot_name, ',' ORDER BY slot_name) FILTER (WHERE NOT over),"
    "  'others #' || abs(sum(hashtext(slot_name)) FILTER (WHERE over))) FROM slots) AS failover,"
    " (SELECT count(*) FROM readers WHERE physical) AS streams,"
    " (SELECT string_agg(application_name || CASE WHEN sync_priority > 0 THEN ' (synchronous)'"
    "  ELSE '' END, ', ' ORDER BY application_name) FROM readers WHERE physical) AS readers,"
    " (SELECT string_agg(DISTINCT coalesce(nullif(application_name, ''), usename), ', ')"
    "  FROM pg_stat_activity WHERE usename <> '" PG_ROLE "' AND pid <> pg_backend_pid()"
    "  AND (pid IN (SELECT pid FROM pg_stat_progress_basebackup)"
    "  OR application_name = 'pgBackRest [backup]' OR strpos(query, 'backup') > 0"
    "  AND query ~* '^\\s*select.*\\mpg_(backup_start|start_backup)\\s*\\(')) AS backups";

void pg_add_defects(struct repl_defects *defects, const PGresult *rows)
{
    for (int row = 0; row < PQntuples(rows); row++) {
        enum repl_defect kind = repl_defect_find(pg_text(rows, row, "kind"));
        if (kind < REPL_DEFECTS)
            pg_defect(defects, kind, "%s", pg_text(rows, row, "detail"));
    }
}

static bool is_on(const PGresult *r, const char *column)
{
    return pg_same(pg_text(r, 0, column), "on");
}

static void read_parity(const PGresult *r, struct repl_parity *ret)
{
    *ret = (struct repl_parity){.known = true,
                                .logical = pg_flag(r, 0, "logical"),
                                .commit_times = is_on(r, "commit_times"),
                                .summarizes = is_on(r, "summarizes"),
                                .syncs_slots = is_on(r, "syncs"),
                                .feedback = is_on(r, "feedback"),
                                .slots_max = (uint32_t)pg_number(r, 0, "slots_max"),
                                .senders_max = (uint32_t)pg_number(r, 0, "senders_max"),
                                .workers_max = (uint32_t)pg_number(r, 0, "workers_max"),
                                .origins_max = (uint32_t)pg_number(r, 0, "origins_max"),
                                .slots = (uint32_t)pg_number(r, 0, "slots"),
                                .subscriptions = (uint32_t)pg_number(r, 0, "subscriptions"),
                                .streams = (uint32_t)pg_number(r, 0, "streams"),
                                .archiver = (uint32_t)pg_number(r, 0, "archiver")};
    pg_report(ret->preloads, sizeof(ret->preloads), "%s", pg_text(r, 0, "preloads"));
    pg_report(ret->failover_slots, sizeof(ret->failover_slots), "%s", pg_text(r, 0, "failover"));
    pg_report(ret->untuned, sizeof(ret->untuned), "%s", pg_text(r, 0, "untuned"));
    pg_report(ret->readers, sizeof(ret->readers), "%s", pg_text(r, 0, "readers"));
    pg_report(ret->backups, sizeof(ret->backups), "%s", pg_text(r, 0, "backups"));
}

/* After a failure the last results stay. */
static bool check_features(struct pg *pg, bool as_primary)
{
    struct pg_features *f = &pg->features;
    PGresult *rows = pg_sql(pg, defects_sql, NULL);
    PGresult *r = rows ? pg_sql(pg, parity_sql, as_primary ? "true" : "false") : NULL;
    bool ok = r != NULL;
    if (ok) {
        f->defects = (struct repl_defects){0};
        pg_add_defects(&f->defects, rows);
        read_parity(r, &f->defects.parity);
        f->defects.parity.syncs_slots |= pg->version >= 17 && pg_gtm_sets(pg, PG_SYNC_SETTING);
        memcpy(f->defects.parity.operation, pg->call->operation, sizeof(pg->call->operation));
        f->checked_ms = pg_now_ms();
        f->as_primary = as_primary;
        if (repl_defect_has(&f->defects, REPL_DEFECT_SUBSCRIPTION) && pg_make_subscription_wait(pg))
            f->checked_ms -= CHECK_MS;
    }
    PQclear(rows);
    PQclear(r);
    return ok;
}

void pg_inspect_features(struct pg *pg, const struct repl_database *db,
                         struct repl_defects *defects)
{
    struct pg_features *f = &pg->features;
    struct repl_defects all = {0};
    /* A lost primary that its agent has started again is a standby without an upstream. */
    bool as_primary = !pg->status.standby || !*pg->status.conninfo;
    uint64_t every_ms = pg->call->moving ? MOVING_MS : CHECK_MS;
    if (f->checked_pid != pg->postmaster) { /* a rewind or rebuild may have taken its slots */
        f->checked_pid = pg->postmaster;
        f->checked_ms = 0;
        f->defects.parity.failover_slots[0] = '\0';
    }
    /* During a move, clients wait for each inspection. */
    bool hurried = pg->call->changing && f->checked_ms;
    bool due = as_primary != f->as_primary || pg_now_ms() - f->checked_ms >= every_ms ||
               !pg_same(f->defects.parity.operation, pg->call->operation);
    if (!hurried && due && !check_features(pg, as_primary))
        pg_defect(defects, REPL_DEFECT_UNCHECKED, "%s", pg->err.text);
    if (!hurried && pg_now_ms() - f->synced_ms >= SYNC_MS) {
        f->synced_ms = pg_now_ms();
        f->sync_defects = (struct repl_defects){0};
        if (!pg_sync_slots(pg, db))
            pg_defect(&f->sync_defects, REPL_DEFECT_SLOTS_FAILED, "%s", pg->err.text);
    }
    repl_defects_add_all(&all, &f->defects);
    repl_defects_add_all(&all, &f->sync_defects);
    pg_scan_databases(pg, &all);
    /* Standbys have the same catalogs, and would only repeat their primary. But a scan also checks
     * the libraries and collations of their own host. */
    for (enum repl_defect kind = 0; !as_primary && kind < REPL_DEFECTS; kind++)
        if (repl_defect_kinds[kind].loses && kind != REPL_DEFECT_UNSCANNED)
            repl_defect_remove(&all, kind);
    repl_defects_add_all(defects, &all);
    defects->parity = f->defects.parity;
    defects->parity.offers_slots = f->offers_slots;
}
