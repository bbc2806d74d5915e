/* SPDX-License-Identifier: Apache-2.0
 *
 * The settings for which gtm has a default of its own. gtm sets one only while the owner does not,
 * and takes its line out when the owner begins to. See owner_int.h.
 */
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "replication/driver/postgresql/conninfo.h"

#define DEFAULTS_MAX 4
#define UNFORCED     "unforced" /* in the state folder: nothing is left of the forced values */

/* The unusual spelling tells gtm's line from an owner's, wherever ALTER SYSTEM has moved it. An
 * older agent's plain line counts as the owner's until it is undone. Version 13 has no syncfs. */
static const char defaults_sql[] =
    "WITH files AS MATERIALIZED (SELECT lower(name) AS name, setting, seqno, applied, error"
    " FROM pg_file_settings)"
    " SELECT name, value, current_setting(name) AS present,"
    " source NOT IN ('default', 'configuration file') OR EXISTS (SELECT FROM files f"
    "  WHERE f.name = s.name AND f.setting <> value) AS owners,"
    " value = (SELECT setting FROM files f WHERE f.name = s.name ORDER BY seqno DESC LIMIT 1)"
    "  AS ours, CASE WHEN vartype <> 'integer' THEN setting = 'fsync'"
    "  ELSE setting::int NOT BETWEEN low AND high END AS costs"
    " FROM pg_settings s JOIN (VALUES ('wal_retrieve_retry_interval', '+500ms', 1, 1000),"
    " ('wal_receiver_status_interval', '+1s', 1, 2147483), ('wal_keep_size', '+1GB', 1024, "
    "2147483647), ('recovery_init_sync_method', 'syncFS', 0, 0)) d (name, value, low, high)"
    " USING (name) WHERE context <> 'postmaster'"
    /* After a syntax error the server has not read all files, so nothing is known of them. */
    " AND (EXISTS (SELECT FROM files WHERE applied)"
    " OR NOT EXISTS (SELECT FROM files WHERE error IS NOT NULL)) ORDER BY name";

/* What an older agent wrote over whatever the owner had. */
static const struct pg_setting forced[] = {{"wal_retrieve_retry_interval", "500ms"},
                                           {"wal_receiver_status_interval", "1s"},
                                           {"wal_receiver_timeout", "10s"},
                                           {"wal_sender_timeout", "10s"},
                                           {"wal_keep_size", "1GB"},
                                           {"recovery_init_sync_method", "syncfs"},
                                           {0}};
#define FORCED (sizeof(forced) / sizeof(forced[0]) - 1)

static bool is_due(const PGresult *r, int row)
{
    return pg_flag(r, row, "owners") == pg_flag(r, row, "ours");
}

static void report_cost(const PGresult *r, int row, struct repl_defects *defects)
{
    const char *name = pg_text(r, row, "name"), *present = pg_text(r, row, "present");
    if (pg_same(name, "wal_keep_size"))
        pg_defect(defects, REPL_DEFECT_KEEP_SIZE, "%s", present);
    else if (pg_same(name, "wal_receiver_status_interval"))
        repl_defect_add(defects, REPL_DEFECT_NO_REPLIES, "");
    else
        pg_defect(defects, REPL_DEFECT_SLOW_SETTINGS, "%s=%s", name, present);
}

bool pg_check_defaults(struct pg *pg, bool *ret_due, struct repl_defects *defects)
{
    PGresult *r = pg_sql(pg, defaults_sql, NULL);
    if (!r)
        return false;
    *ret_due = !pg_exists(pg_in_state(pg, UNFORCED).s);
    for (int row = 0; row < PQntuples(r); row++) {
        *ret_due |= is_due(r, row);
        if (pg_flag(r, row, "owners") && !pg_flag(r, row, "ours") && pg_flag(r, row, "costs"))
            report_cost(r, row, defects);
    }
    PQclear(r);
    return true;
}

/* A forced value is gtm's unless the file had it before gtm's first change. A member that began as
 * a copy of another got that one's file, so none of its values is known to be the owner's. */
static bool undo_forced(struct pg *pg, const char *original)
{
    struct pg_setting undone[FORCED + 1] = {0}, *end = undone;
    struct pg_path values[FORCED];
    bool copied = strstr(original, "user=" PG_ROLE) || pg_conf_has(original, PG_NO_RESTART);
    for (size_t i = 0; i < FORCED; i++) {
        const char *name = forced[i].name, *value = forced[i].value;
        bool had = pg_conf_value(original, name, values[i].s, sizeof(values[i].s));
        bool same = had && pg_same(values[i].s, value);
        if (pg_has_setting(pg, name, value) && (copied || !same))
            *end++ = (struct pg_setting){name, had && !same ? values[i].s : NULL};
    }
    return end == undone || pg_write_owners_settings(pg, undone);
}

static bool undo_forced_once(struct pg *pg)
{
    struct pg_path done = pg_in_state(pg, UNFORCED);
    struct pg_path saved = pg_in_state(pg, "postgresql.auto.conf.original");
    if (pg_exists(done.s))
        return true;
    bool adopted = pg_exists(saved.s) && pg_exists(pg_in_state(pg, "hba").s);
    char *original = pg_read(pg, saved.s);
    bool ok = original && (!adopted || undo_forced(pg, original)) && pg_write(pg, done.s, "");
    gtm_free(original);
    return ok;
}

bool pg_set_defaults(struct pg *pg)
{
    struct pg_setting settings[DEFAULTS_MAX + 1] = {0}, *end = settings;
    PGresult *r = undo_forced_once(pg) ? pg_sql(pg, defaults_sql, NULL) : NULL;
    for (int row = 0; row < PQntuples(r) && row < DEFAULTS_MAX; row++)
        if (is_due(r, row))
            *end++ = (struct pg_setting){pg_text(r, row, "name"),
                                         pg_flag(r, row, "ours") ? NULL : pg_text(r, row, "value")};
    bool ok = r && (end == settings || pg_write_settings(pg, settings));
    PQclear(r);
    return ok;
}

bool pg_preview_defaults(struct pg *pg, struct repl_outlook *ret)
{
    char set[REPL_TEXT_BYTES] = "", kept[REPL_TEXT_BYTES] = "";
    PGresult *r = pg_sql(pg, defaults_sql, NULL);
    if (!r)
        return false;
    for (int row = 0; row < PQntuples(r); row++) {
        const char *name = pg_text(r, row, "name"), *present = pg_text(r, row, "present");
        const char *value = pg_text(r, row, "value");
        if (pg_flag(r, row, "owners"))
            gtm_str_append(kept, sizeof(kept), "%s%s=%s", *kept ? ", " : "", name, present);
        else if (is_due(r, row))
            gtm_str_append(set, sizeof(set), "%s%s=%s (now %s)", *set ? ", " : "", name,
                           *value == '+' ? value + 1 : "syncfs", present);
    }
    PQclear(r);
    if (*set)
        PG_PREVIEW(changes, "sets %s, each until you set it yourself", set);
    if (*kept)
        PG_PREVIEW(changes, "keeps your %s", kept);
    return true;
}
