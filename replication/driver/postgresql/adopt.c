/* SPDX-License-Identifier: Apache-2.0
 *
 * Adopting a server that its owner has set up: the preview of what gtm would change, and the two
 * steps that keep its commits going while its standbys change to gtm's role and names.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

/* A reload that fails applies nothing; a setting that only waits for a restart is no such error. */
static const char facts_sql[] =
    "SELECT current_setting('hba_file') AS hba, current_setting('cluster_name') AS cluster,"
    " current_setting('data_checksums') = 'on' AS checksums,"
    " current_setting('sync_replication_slots', true) AS syncs_slots,"
    " to_regrole('" PG_ROLE "') IS NOT NULL AS role,"
    " (SELECT nspowner::regrole FROM pg_namespace JOIN pg_authid o ON o.oid = nspowner"
    "  WHERE nspname = 'gtm' AND NOT o.rolsuper) AS schema_owner,"
    " coalesce((SELECT concat(current_setting('hba_file'), ':', line_number, ': ', error)"
    "   FROM pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL LIMIT 1),"
    "  (SELECT concat(sourcefile, ':', sourceline, ': ', error) FROM pg_file_settings WHERE error"
    "   IS NOT NULL AND NOT EXISTS (SELECT FROM pg_file_settings WHERE applied) LIMIT 1)) AS error,"
    " (SELECT min(name) FROM pg_settings WHERE source = 'command line' AND name IN"
    "  ('synchronous_standby_names', 'primary_conninfo', 'primary_slot_name', 'restore_command'))"
    "  AS fixed,"
    " (SELECT string_agg(slot_name, ', ') FROM pg_replication_slots WHERE active AND NOT temporary"
    "  AND slot_type = 'physical' AND NOT " PG_OWN_SLOT ") AS slots";

/* Files are replaced, so it is their folder that counts. */
static bool may_replace(const char *path)
{
    char real[PATH_MAX];
    if (!realpath(path, real) || access(real, R_OK) != 0)
        return false;
    strrchr(real, '/')[1] = '\0';
    return access(real, W_OK | X_OK) == 0;
}

static void find_obstacle(const struct pg *pg, const PGresult *facts, struct repl_outlook *ret)
{
    const struct pg_status *s = &pg->status;
    const char *hba = pg_text(facts, 0, "hba");
    if (!may_replace(hba))
        PG_PREVIEW(obstacle,
                   "its agent cannot replace %s (%s): let the server's user write into that folder",
                   hba, strerror(errno));
    else if (*pg_text(facts, 0, "error"))
        PG_PREVIEW(obstacle, "the server cannot reload: fix %s", pg_text(facts, 0, "error"));
    else if (*pg_text(facts, 0, "schema_owner"))
        PG_PREVIEW(obstacle, "schema gtm of database postgres belongs to %s: rename it",
                   pg_text(facts, 0, "schema_owner"));
    else if (*pg_text(facts, 0, "fixed"))
        PG_PREVIEW(obstacle, "%s is on the server's command line: restart it without",
                   pg_text(facts, 0, "fixed"));
    else if (s->standby && !s->follows_latest)
        PG_PREVIEW(obstacle,
                   "recovery_target_timeline is not latest: set it so, and restart the server");
}

/* The name under which it streams. */
static struct pg_path stream_name(const struct pg *pg, const char *cluster)
{
    struct pg_path name = pg_path("%s", *cluster ? cluster : "walreceiver");
    PQconninfoOption *options = PQconninfoParse(pg->status.conninfo, NULL);
    for (const PQconninfoOption *o = options; o && o->keyword; o++)
        if (o->val && pg_same(o->keyword, "application_name"))
            name = pg_path("%s", o->val);
    PQconninfoFree(options);
    return name;
}

static void preview_standby(const struct pg *pg, const PGresult *facts, struct repl_outlook *ret)
{
    const struct pg_status *s = &pg->status;
    const char *me = repl_member_name(pg->call->spec, pg->call->me);
    if (s->sender_port)
        PG_PREVIEW(changes,
                   "streams from the primary as %s, once " PG_ROLE
                   " gets in there (now from %.64s port %u as %.64s)",
                   me, s->sender_host, s->sender_port,
                   stream_name(pg, pg_text(facts, 0, "cluster")).s);
    else
        PG_PREVIEW(changes, "streams from the primary as %s (now it has no stream)", me);
    if (*s->slot)
        PG_PREVIEW(changes, "goes on using the slot %s while the primary has it", s->slot);
    PG_PREVIEW(changes,
               "sets synchronous_standby_names so that a promotion by hand acknowledges nothing");
}

static void preview_primary(const struct pg *pg, const PGresult *facts, struct repl_outlook *ret)
{
    PG_PREVIEW(changes, "%s the role " PG_ROLE ", and %sthe schema gtm in database postgres",
               pg_flag(facts, 0, "role") ? "sets the password of" : "makes",
               pg_flag(facts, 0, "role") ? "uses " : "");
    PG_PREVIEW(changes,
               "lays standby.signal beside it and turns restart_after_crash off: only its agent "
               "starts it as a primary");
    PG_PREVIEW(changes, "writes a heartbeat into the schema gtm four times a second, so WAL is "
                        "written and archived while the database is idle");
    if (*pg_text(facts, 0, "slots"))
        PG_PREVIEW(
            changes,
            "leaves the slots %.128s alone: after a move nobody reads them, and they fill this "
            "disk until you drop them",
            pg_text(facts, 0, "slots"));
    if (*pg->status.standby_names)
        PG_PREVIEW(changes,
                   "replaces synchronous_standby_names = '%.128s': only members count then",
                   pg->status.standby_names);
}

static void preview_rules(const struct pg *pg, const char *hba, struct repl_outlook *ret)
{
    char text[REPL_PROTECTION_BYTES];
    unsigned protection;
    if (!pg_writes_rules(pg, &protection))
        PG_PREVIEW(changes,
                   "marks the top of %s, and leaves it to your rules to let " PG_ROLE " in", hba);
    else
        PG_PREVIEW(changes, "lets " PG_ROLE " in, at the top of %s, with a password%s%s", hba,
                   protection ? " and, as your rules demand, only with " : "",
                   repl_protection_text(protection, text));
}

/* What a failover rests on, so that the owner's values cannot stay. */
static void preview_own_settings(const struct pg *pg, bool syncs_slots, struct repl_outlook *ret)
{
    PG_PREVIEW(
        changes,
        "includes its settings at the end of postgresql.auto.conf, from a file "
        "that backups leave out, and takes your primary_conninfo and primary_slot_name out of it");
    PG_PREVIEW(changes,
               "sets primary_conninfo, primary_slot_name, synchronous_standby_names, hot_standby "
               "and recovery_target_timeline by the member's role, whatever your files say, and "
               "on a standby wal_init_zero=off for two seconds of a move");
    PG_PREVIEW(changes, "%s, since WAL from the archive would get past a fence",
               pg->status.restores ? "empties restore_command" : "keeps restore_command empty");
    PG_PREVIEW(changes,
               "on a primary, sets it to a script that keeps unlogged tables in a restart");
    PG_PREVIEW(changes,
               "keeps WAL for the other members in replication slots named " PG_SLOT_PREFIX "*");
    if (syncs_slots)
        PG_PREVIEW(changes, "keeps failover slots working, since sync_replication_slots is on: "
                            "lets members stream through slots named " PG_SYNC_PREFIX
                            "*, sets synchronized_standby_slots, turns sync_replication_slots off "
                            "for two seconds of a move, and afterwards drops the former "
                            "primary's own copy of a failover slot");
}

static void check_programs(struct pg *pg, struct repl_outlook *ret)
{
    if (!*ret->obstacle && !pg_has_programs(pg))
        pg_report_error(pg, ret->obstacle);
}

bool pg_preview_adoption(struct pg *pg, struct repl_outlook *ret)
{
    ret->partial = pg_peers(pg)->partial;
    if (pg->empty) {
        pg->version = pg_peers(pg)->version;
        if (pg->version)
            check_programs(pg, ret);
        return pg_preview_access(pg, ret);
    }
    PGresult *facts = pg_sql(pg, facts_sql, NULL);
    if (!facts)
        return false;
    find_obstacle(pg, facts, ret);
    check_programs(pg, ret);
    preview_rules(pg, pg_text(facts, 0, "hba"), ret);
    (pg->status.standby ? preview_standby : preview_primary)(pg, facts, ret);
    bool syncs_slots = pg_same(pg_text(facts, 0, "syncs_slots"), "on");
    PQclear(facts);
    if (!pg_preview_access(pg, ret) || !pg_preview_defaults(pg, ret) || !pg_preview_tls(pg, ret))
        return false;
    preview_own_settings(pg, syncs_slots, ret);
    pg_preview_start(pg, ret);
    PG_PREVIEW(changes, "rewinds or rebuilds the database when it cannot follow a new primary, and "
                        "keeps your own files");
    if (pg_wants_hints(pg))
        PG_PREVIEW(later, "wal_log_hints=on, since it has no checksums: until then, a primary that "
                          "was lost is copied whole in place of a rewind");
    return true;
}

/* "a, b", "2 (a, b)", "FIRST 2 (a, b)" and "ANY 2 (a, b)" all take more names at their end, and
 * then need as many answers as before. */
bool pg_widen_standby_names(struct pg *pg)
{
    const struct repl_spec *spec = pg->call->spec;
    const char *had = pg->status.standby_names;
    PGresult *r = pg_sql(
        pg, "SELECT application_name AS name FROM pg_stat_replication WHERE sync_priority > 0",
        NULL);
    bool renamed = false;
    if (!r)
        return false;
    for (int row = 0; row < PQntuples(r); row++)
        renamed = renamed || repl_member_find(spec, pg_text(r, row, "name")) < 0;
    PQclear(r);
    size_t len = strlen(had);
    while (len && strchr(" \t\n\r\f", had[len - 1]))
        len--;
    if (!renamed || !len)
        return true;
    bool closed = had[len - 1] == ')';
    struct gtm_buf names = {0};
    gtm_buf_addf(&names, "%.*s", (int)(len - closed), had);
    for (int m = 0; m < spec->members_count; m++)
        if (m != pg->call->me && !strstr(had, pg_path("\"%s\"", spec->members[m].name).s))
            gtm_buf_addf(&names, ", \"%s\"", spec->members[m].name);
    gtm_buf_adds(&names, closed ? ")" : "");
    const struct pg_setting widened[] = {{"synchronous_standby_names", names.data}, {0}};
    bool ok = !names.failed && names.len + 1 < PG_VALUE_BYTES
                  ? pg_apply_settings(pg, widened)
                  : pg_fail(pg, GTM_ELIMIT, "synchronous_standby_names is too long: shorten it");
    gtm_buf_fini(&names);
    return ok;
}

bool pg_prove_login(struct pg *pg, int member)
{
    pg_set_timeout(pg, PG_REMOTE_MS);
    PGconn *conn = pg_write_passfile(pg) ? pg_connect_sender(pg, member) : NULL;
    PGresult *r = pg_query(pg, conn, "IDENTIFY_SYSTEM", NULL);
    bool ok = r && (pg_number(r, 0, "systemid") == pg->control.system_id ||
                    pg_fail(pg, GTM_ESTATE, "another database answers there"));
    PQclear(r);
    PQfinish(conn);
    pg_set_timeout(pg, PG_ACT_MS);
    if (!ok)
        gtm_error_wrap(&pg->err,
                       "it keeps its present stream until " PG_ROLE
                       " gets in at %s: see that one's dsn, pg_hba.conf and log",
                       repl_member_name(pg->call->spec, member));
    return ok;
}
