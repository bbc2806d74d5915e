/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the defects (replication/core/checks/defects.h) in a running server's settings.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "replication/core/member/log_voter.h"
#include "replication/driver/postgresql/tables_int.h"

/* Beside one for each other member: a copy takes two, and the agent one for its queries. */
#define SPARE_SENDERS 3

#define ON PG_COMMIT_ON

/* Rows of a defect's name and a detail. `next` is what the next start would have, by the command
 * line ($1) and the files; this session's own settings hide the server's. A walsender whose standby
 * has come back on another connection hears no more of it, and is no twin. */
static const char defects_sql[] =
    "WITH files AS MATERIALIZED (SELECT lower(name) AS name, setting, seqno, applied, error,"
    "  sourcefile || ':' || sourceline AS place FROM pg_file_settings),"
    " next AS (SELECT name, lower(coalesce("
    "  substring($1 FROM '.*' || replace(name, '_', '[-_]') || '=(\\w+)'),"
    "  (SELECT setting FROM files f WHERE f.name = n.name ORDER BY seqno DESC LIMIT 1))) AS value"
    "  FROM unnest('{synchronous_commit,wal_log_hints,wal_level,hot_standby,"
    "default_transaction_read_only}'::text[]) n (name))"
    " SELECT name AS kind, '' AS detail FROM unnest('{fsync,full_page_writes}'::text[]) name"
    "  WHERE current_setting(name) = 'off'"
    " UNION ALL SELECT name, value FROM next WHERE name = 'synchronous_commit'"
    "  AND value NOT IN " ON " UNION ALL SELECT name, 'minimal' FROM next WHERE name = 'wal_level'"
    "  AND 'minimal' IN (value, current_setting(name))"
    " UNION ALL SELECT name, reset_val || ' until a reload' FROM next JOIN pg_settings USING (name)"
    "  WHERE name = 'synchronous_commit' AND coalesce(value, 'on') IN " ON
    "  AND reset_val NOT IN " ON
    " AND NOT EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) c,"
    "  pg_stat_get_activity(pg_backend_pid()) WHERE c LIKE 'synchronous_commit=%'"
    "  AND setrole IN (0, usesysid) AND setdatabase IN (0, datid))"
    " UNION ALL SELECT name, '' FROM next WHERE name = 'hot_standby' AND value NOT IN " ON
    " UNION ALL SELECT 'read_only', '' FROM next WHERE name = 'default_transaction_read_only'"
    "  AND value IN " ON " UNION ALL SELECT name || CASE WHEN value IN " ON
    " THEN '_pending' ELSE '' END, '' FROM next"
    "  WHERE name = 'wal_log_hints' AND current_setting('data_checksums') = 'off'"
    "  AND current_setting(name) = 'off'"
    " UNION ALL SELECT 'application_name', lower(application_name) FROM pg_stat_replication"
    "  WHERE sync_priority > 0 GROUP BY 2"
    "  HAVING count(*) > 1 AND min(reply_time) > max(backend_start) + interval '1s'"
    " UNION ALL SELECT 'remote_apply', 'the server' FROM next WHERE name = 'synchronous_commit'"
    "  AND value = 'remote_apply'"
    " UNION ALL (SELECT 'remote_apply', concat_ws(' in ',"
    "  coalesce('role ' || nullif(setrole, 0)::regrole, 'all'), 'database ' || datname)"
    "  FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) c"
    "  WHERE lower(c) = 'synchronous_commit=remote_apply' ORDER BY 2 LIMIT 8)"
    " UNION ALL (SELECT 'prepared_transactions', gid FROM pg_prepared_xacts"
    "  WHERE NOT pg_is_in_recovery() ORDER BY prepared LIMIT 64)"
    " UNION ALL (SELECT 'reload_error', concat_ws(': ', place, error) FROM files"
    "  WHERE error IS NOT NULL AND NOT EXISTS (SELECT FROM files WHERE applied) LIMIT 1)"
    /* Reading the files marks the values that only wait for a restart. A string may name an object
     * of another database. */
    " UNION ALL SELECT 'restart_error', place FROM files f WHERE CASE WHEN error IS NOT NULL THEN"
    "  (SELECT vartype <> 'string' AND NOT pending_restart FROM pg_settings s"
    "  WHERE lower(s.name) = f.name) END"
    " UNION ALL SELECT 'pending_restart', name FROM pg_settings WHERE pending_restart"
    "  AND name NOT IN ('wal_log_hints', 'restore_command') AND (source <> 'command line'"
    "  OR name LIKE 'max%' AND NOT pg_is_in_recovery() AND $1 LIKE '%" PG_RAISED_MARK
    "%' || name || '%')"
    " UNION ALL SELECT 'limits_lowered', name FROM pg_settings s WHERE CASE WHEN pending_restart"
    "  AND NOT pg_is_in_recovery() AND name IN ('max_connections', 'max_worker_processes',"
    "  'max_wal_senders', 'max_prepared_transactions', 'max_locks_per_transaction')"
    "  THEN setting::numeric > coalesce((SELECT substring(f.setting FROM '^[0-9]+') FROM files f"
    "  WHERE f.name = s.name ORDER BY seqno DESC LIMIT 1), boot_val)::numeric END"
    " UNION ALL SELECT 'cascade', application_name FROM pg_stat_replication"
    "  WHERE pg_is_in_recovery() AND state = 'streaming'"
    " UNION ALL SELECT 'command_line', name FROM pg_settings WHERE source = 'command line'"
    "  AND (name IN ('synchronous_standby_names', 'primary_conninfo', 'restore_command')"
    "  OR (name, setting) IN (('restart_after_crash', 'on'), ('recovery_init_sync_method', "
    "'fsync')))";

/* A session keeps the synchronous_commit that its role or database had at its login. So an override
 * counts until the sessions from before its removal have ended. `state` is the next call's $1: a
 * line for each override, with its role, its database, and when it was found gone. */
static const char overrides_sql[] =
    "WITH present AS (SELECT setrole::int8 AS role, setdatabase::int8 AS db"
    "  FROM pg_db_role_setting, unnest(setconfig) c"
    "  WHERE c LIKE 'synchronous_commit=%' AND lower(split_part(c, '=', 2)) NOT IN " ON "),"
    " former AS (SELECT n[1]::int8 AS role, n[2]::int8 AS db,"
    "  coalesce(n[3]::float8, extract(epoch FROM now())::float8) AS gone"
    "  FROM regexp_matches($1, '^(\\d{1,10}) (\\d{1,10}) (\\d{10}(?:\\.\\d+)?)?$', 'gn') n),"
    " counted AS (SELECT *, NULL::float8 AS gone FROM present UNION ALL SELECT * FROM former"
    "  WHERE (role, db) NOT IN (TABLE present) AND EXISTS (SELECT FROM pg_stat_get_activity(NULL)"
    "  WHERE backend_type = 'client backend' AND application_name <> '" PG_AGENT_NAME "'"
    "  AND role IN (0, usesysid::int8) AND db IN (0, datid::int8)"
    "  AND backend_start < to_timestamp(gone)))"
    " SELECT 'commit_override' AS kind, concat_ws(' in ',"
    "  coalesce('role ' || nullif(role, 0)::regrole, 'all'), 'database ' || datname,"
    "  'sessions from before ' || to_char(to_timestamp(gone), 'YYYY-MM-DD HH24:MI:SS TZ')) AS "
    "detail,"
    "  (SELECT string_agg(concat(role, ' ', db, ' ', round(gone::numeric, 3)), E'\\n' ORDER BY "
    "role, db)"
    "  FROM counted) AS state"
    " FROM counted LEFT JOIN pg_database d ON d.oid::int8 = db ORDER BY 2 LIMIT 32";

static const char facts_sql[] = "SELECT current_setting('gtm.accept', true) AS accepted,"
                                " current_setting('max_wal_senders') AS senders";

void pg_defect(struct repl_defects *defects, enum repl_defect kind, const char *fmt, ...)
{
    char raw[REPL_TEXT_BYTES], detail[REPL_TEXT_BYTES] = "";
    GTM_VSNPRINTF(raw, sizeof(raw), fmt);
    pg_report(detail, sizeof(detail), "%s", raw);
    repl_defect_add(defects, kind, detail);
}

static bool check_settings(struct pg *pg, const char *options, struct repl_defects *defects)
{
    PGresult *r = pg_sql(pg, defects_sql, options), *facts = r ? pg_sql(pg, facts_sql, NULL) : NULL;
    unsigned senders = (unsigned)pg->call->spec->members_count - 1 + SPARE_SENDERS;
    bool ok = facts != NULL;
    pg_add_defects(defects, r);
    if (!repl_log_voters(pg->call->spec))
        repl_defect_remove(defects, REPL_DEFECT_REMOTE_APPLY);
    if (pg_number(facts, 0, "senders") < senders)
        pg_defect(defects, REPL_DEFECT_SENDERS, "%u", senders);
    pg_report(defects->accepted, sizeof(defects->accepted), "%s", pg_text(facts, 0, "accepted"));
    PQclear(r);
    PQclear(facts);
    return ok;
}

/* A full disk must not keep the other findings back, so the write may fail. */
static bool check_overrides(struct pg *pg, struct repl_defects *defects)
{
    struct pg_path path = pg_in_state(pg, "commit-overrides");
    char *state = pg_read(pg, path.s);
    if (state)
        state[strspn(state, "0123456789. \n")] = '\0';
    PGresult *r = pg_sql(pg, overrides_sql, state ? state : "");
    bool ok = r != NULL;
    pg_add_defects(defects, r);
    if (ok && state && !pg_same(state, pg_text(r, 0, "state")))
        pg_write(pg, path.s, pg_text(r, 0, "state"));
    PQclear(r);
    gtm_free(state);
    return ok;
}

bool pg_find_defects(struct pg *pg)
{
    struct repl_defects defects = {.checked = true, .version = (uint16_t)pg->version};
    char *options = pg_read(pg, pg_in_data(pg, "postmaster.opts").s);
    for (char *c = options; c && *c; c++) /* whatever the encoding of its paths */
        *c = *c & 0x80 ? '?' : *c;
    bool ok = options && check_overrides(pg, &defects) && check_settings(pg, options, &defects) &&
              pg_check_limits(pg, options, &defects);
    gtm_free(options);
    if (!ok)
        return false;
    if (!pg_check_rejoin(pg, &defects) || !pg_check_tables(pg, &defects) ||
        !pg_check_archive(pg, &defects))
        pg_defect(&defects, REPL_DEFECT_UNCHECKED, "%s", pg->err.text);
    if (pg->lookup.failed && !pg->status.standby)
        repl_defect_add(&defects, REPL_DEFECT_NO_LOOKUP, "");
    pg->session.defects = defects;
    return true;
}
