/* SPDX-License-Identifier: Apache-2.0
 *
 * Installs the commit library in the server, and finds the sessions that lack it. See
 * sync_commit_int.h.
 */
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/conninfo.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHECK_MS  2000u
#define RETRY_MS  60000u /* each try that fails is an error in the server's log */
#define VERIFY_MS 100u   /* for the sessions, in one inspection */
#define SETTING   "session_preload_libraries"
#define CANDIDATE PG_LIBRARY ".new"
#define CONF_HEAD "# Written by gtm-agent: your own list, and gtm's commit library after it.\n"

/* `owners` is the value that the files would give without gtm's line. After a syntax error the
 * server has not read all files, so nothing is known of them. */
static const char settings_sql[] =
    "WITH files AS MATERIALIZED (SELECT *, lower(name) = '" SETTING "' AS preloads,"
    "  sourcefile LIKE '%/" PG_LIBRARY_CONF "' AS included FROM pg_file_settings)"
    " SELECT setting AS active, source = 'command line' AS fixed,"
    " EXISTS (SELECT FROM files WHERE error IS NOT NULL)"
    "  AND NOT EXISTS (SELECT FROM files WHERE applied) AS broken,"
    " (SELECT setting FROM files WHERE preloads AND NOT included AND (setting NOT LIKE "
    "'%" PG_LIBRARY
    "'  OR sourcefile NOT LIKE '%/postgresql.auto.conf') ORDER BY seqno DESC LIMIT 1) AS owners,"
    " (SELECT included FROM files WHERE preloads ORDER BY seqno DESC LIMIT 1) AS included,"
    " (SELECT string_agg(concat_ws(' in ', coalesce('role ' || nullif(setrole, 0)::regrole, 'all'),"
    "  'database ' || datname), ', ') FROM pg_db_role_setting"
    "  LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) c"
    "  WHERE c LIKE '" SETTING "=%' AND c NOT LIKE '%" PG_LIBRARY "%') AS overrides"
    " FROM pg_settings WHERE name = '" SETTING "'";

/* A session is listed a moment before it loads its libraries, and has a state only afterwards. */
static const char sessions_sql[] =
    "SELECT pid, extract(epoch FROM backend_start) AS began, state IS NULL OR state = 'starting'"
    " AS starting, format('%s of role %s since %s', pid, usesysid::regrole,"
    "  to_char(backend_start, 'YYYY-MM-DD HH24:MI:SS TZ')) AS who,"
    " backend_start < now() - interval '1min' AS is_old"
    " FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend'"
    " AND application_name NOT IN ('" PG_AGENT_NAME "', '" PG_LEDGER_NAME "')"
    " AND usesysid IS DISTINCT FROM to_regrole('" PG_ROLE "')"
    " AND extract(epoch FROM backend_start) > $1::numeric ORDER BY backend_start";

static const struct pg_library_build *find_build(const struct pg *pg)
{
    const struct pg_library_build *build = pg_library_builds;
    while (build->version && build->version != pg->version)
        build++;
    return build->version ? build : NULL;
}

/* gtm's copy of the owner's list counts too: it would hide the owner's correction. */
void pg_note_login_error(struct pg *pg, const char *text)
{
    struct pg_path list = {""};
    char conf[PG_PATH_BYTES];
    repl_file_start(pg_in_data(pg, PG_LIBRARY_CONF).s, conf, sizeof(conf));
    pg_conf_value(conf, SETTING, list.s, sizeof(list.s));
    pg->library.refused |= strstr(text, PG_LIBRARY) != NULL;
    for (char *rest = list.s, *name; (name = strsep(&rest, ", \""));)
        pg->library.refused |= *name && strstr(text, name);
}

/* The library's file stays: the server may fail to reload, and then still needs it. */
bool pg_withdraw_library(struct pg *pg)
{
    bool ok = pg_remove(pg, pg_in_data(pg, PG_LIBRARY_CONF).s);
    pg_signal(pg, pg->postmaster, SIGHUP);
    return ok;
}

/* In a session of its own, since nothing can be unloaded. */
static bool try_libraries(struct pg *pg, const char *list)
{
    static const char load_sql[] =
        "DO $$DECLARE name text; BEGIN"
        " FOREACH name IN ARRAY string_to_array(current_setting('gtm.libraries'), ',') LOOP"
        " EXECUTE format('LOAD %L', trim(name, ' \"')); END LOOP; END$$";
    PGconn *conn = pg_connect_local(pg, PQdb(pg->session.conn), false);
    bool loads =
        conn &&
        pg_drop_result(pg_query(pg, conn, "SELECT set_config('gtm.libraries', $1, false)", list)) &&
        pg_drop_result(pg_query(pg, conn, load_sql, NULL));
    PQfinish(conn);
    return loads;
}

/* Sessions keep the file that they have loaded, so it is replaced and never overwritten. */
static bool install_library(struct pg *pg, const struct pg_library_build *build)
{
    struct pg_path candidate = pg_in_data(pg, CANDIDATE), path = pg_in_data(pg, PG_LIBRARY);
    bool ok = pg_make_local_folder(pg) &&
              gtm_fs_write_atomic(candidate.s, build->bytes, build->len, 0600, &pg->err) == 0 &&
              try_libraries(pg, CANDIDATE) &&
              (rename(candidate.s, path.s) == 0 || pg_fail_errno(pg, "replace", path.s)) &&
              pg_sync(pg, pg_in_data(pg, PG_LOCAL_FOLDER).s);
    unlink(candidate.s);
    return ok;
}

/* `due` says that the server does not have the right value, although its file may. The owner may
 * have listed a library before installing it, so only the owner's own reload activates such a list.
 */
static bool name_library(struct pg *pg, const char *owners, bool due)
{
    struct pg_path path = pg_in_data(pg, PG_LIBRARY_CONF);
    struct gtm_buf list = {0}, text = {0};
    gtm_buf_addf(&list, "%s%s" PG_LIBRARY, owners, owners[strspn(owners, " \t")] ? ", " : "");
    pg_conf_edit(CONF_HEAD, (const struct pg_setting[]){{SETTING, list.data}, {0}}, &text);
    bool ok = pg_check_buffer(pg, &list) && pg_check_buffer(pg, &text);
    if (ok && (due || !pg_file_is(path.s, text.data))) {
        ok = pg_write(pg, path.s, text.data) && pg_include_library(pg);
        if (due || try_libraries(pg, owners))
            pg_signal(pg, pg->postmaster, SIGHUP);
        pg->library.due_ms = 0;
    }
    gtm_buf_fini(&list);
    gtm_buf_fini(&text);
    return ok;
}

static bool set_up_library(struct pg *pg, const PGresult *settings)
{
    const struct pg_library_build *build = find_build(pg);
    if (!build)
        return pg_fail(pg, GTM_ENOTFOUND, "this gtm was built without the headers of PostgreSQL %u",
                       pg->version);
    if (pg_flag(settings, 0, "fixed"))
        return pg_fail(pg, GTM_ESTATE, SETTING " is on the server's command line");
    if (pg_flag(settings, 0, "broken"))
        return pg_fail(pg, GTM_EPARSE, "the server cannot reload its settings");
    bool is_installed =
        pg_exists(pg_in_data(pg, PG_LIBRARY_CONF).s) &&
        pg_file_equals(pg_in_data(pg, PG_LIBRARY).s, (const char *)build->bytes, build->len);
    if (!is_installed && !install_library(pg, build)) {
        if (pg->err.code != GTM_ETIMEOUT)
            pg->library.retry_ms = pg_now_ms() + RETRY_MS;
        return false;
    }
    bool is_due = !pg_flag(settings, 0, "included") ||
                  (!pg->library.active && !*pg_text(settings, 0, "overrides"));
    return name_library(pg, pg_text(settings, 0, "owners"), is_due);
}

/* Without an answer, the last results stay. */
static void check_settings(struct pg *pg)
{
    struct pg_library *library = &pg->library;
    PGresult *settings = pg_sql(pg, settings_sql, NULL);
    if (!settings)
        return;
    const char *overrides = pg_text(settings, 0, "overrides");
    library->active = strstr(pg_text(settings, 0, "active"), PG_LIBRARY) != NULL;
    library->due_ms = pg_now_ms() + CHECK_MS;
    if (library->active || pg_now_ms() >= library->retry_ms)
        library->missing[0] = '\0';
    if (pg_now_ms() >= library->retry_ms && !set_up_library(pg, settings) && !library->active)
        pg_report(library->missing, sizeof(library->missing), "%s", pg->err.text);
    if (*overrides && !*library->missing)
        pg_report(library->missing, sizeof(library->missing), SETTING " is set for %s", overrides);
    PQclear(settings);
}

/* A session that has ended since it was listed lacks nothing. */
static bool lacks_library(struct pg *pg, pid_t pid)
{
    char *maps = pg_read(pg, pg_path("/proc/%d/maps", pid).s);
    bool lacks = maps ? *maps && !strstr(maps, PG_LIBRARY) : pg_signal(pg, pid, 0);
    gtm_free(maps);
    return lacks;
}

/* Each session is looked at once. One that lacks the library is looked at until it ends. */
static void verify_sessions(struct pg *pg)
{
    struct pg_library *library = &pg->library;
    uint64_t end_ms = pg_now_ms() + VERIFY_MS;
    PGresult *r =
        pg_sql(pg, sessions_sql, *library->verified_until ? library->verified_until : "0");
    bool in_order = true;
    if (r)
        library->lacking[0] = '\0';
    for (int row = 0; row < PQntuples(r) && !*library->lacking; row++) {
        if (pg_now_ms() >= end_ms) {
            library->due_ms = 0;
            break;
        }
        if (pg_flag(r, row, "starting") && !pg_flag(r, row, "is_old"))
            in_order = false;
        else if (lacks_library(pg, (pid_t)pg_number(r, row, "pid")))
            pg_report(library->lacking, sizeof(library->lacking), "%s", pg_text(r, row, "who"));
        else if (in_order)
            snprintf(library->verified_until, sizeof(library->verified_until), "%s",
                     pg_text(r, row, "began"));
    }
    PQclear(r);
}

void pg_mark_former_primary(struct pg *pg)
{
    struct pg_path path = pg_in_data(pg, PG_FORMER_PRIMARY);
    if (pg->call->former_primary)
        gtm_fs_close(open(path.s, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    else
        unlink(path.s);
}

void pg_inspect_library(struct pg *pg, const struct repl_database *db, struct repl_defects *defects)
{
    struct pg_library *library = &pg->library;
    bool answers = db->role == REPL_PRIMARY || db->role == REPL_STANDBY;
    bool is_member = !pg->call->dry_run && db->system_id == pg->call->system_id;
    if (is_member && library->refused)
        pg_withdraw_library(pg);
    if (library->refused || library->checked_pid != pg->postmaster)
        *library = (struct pg_library){.checked_pid = pg->postmaster};
    if (!is_member)
        return;
    pg_mark_former_primary(pg);
    /* Clients wait for each inspection of a move. */
    bool is_due = pg_now_ms() >= library->due_ms && !(pg->call->changing && library->active);
    if (answers && is_due) {
        check_settings(pg);
        if (library->active)
            verify_sessions(pg);
    }
    if (!pg->call->spec->acks || !defects->checked)
        return;
    if (*library->missing)
        repl_defect_add(defects, REPL_DEFECT_NO_COMMIT_LIBRARY, library->missing);
    else if (db->role != REPL_STANDBY && (!library->active || *library->lacking))
        repl_defect_add(defects, REPL_DEFECT_EARLIER_SESSIONS, library->lacking);
}

void pg_preview_library(struct pg *pg, struct repl_outlook *ret)
{
    bool is_built = find_build(pg);
    if (is_built)
        PG_PREVIEW(changes, "adds gtm's commit library to " SETTING
                            ", so that no cancel or pooler makes a client lose a commit");
    if (!pg->call->spec->acks)
        return;
    if (!is_built)
        PG_PREVIEW(changes,
                   "promises only commits that a standby has confirmed, since this gtm was built "
                   "without the headers of PostgreSQL %u, and so has no commit library for it",
                   pg->version);
    if (repl_defect_has(&pg->features.defects, REPL_DEFECT_SUBSCRIPTION))
        PG_PREVIEW(changes, "sets synchronous_commit = on for the subscriptions %s",
                   repl_defect_detail(&pg->features.defects, REPL_DEFECT_SUBSCRIPTION));
}
