/* SPDX-License-Identifier: Apache-2.0
 *
 * Commits that do not wait for the standbys: those of sessions with a lower synchronous_commit, and
 * those of subscriptions. See sync_commit_int.h.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/tables_int.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

/* A session announces itself once a second. One that pauses for longer than this pays for a wait.
 */
#define QUIET_MS 10000u

static const char who_sql[] =
    "SELECT concat('sessions of role ', n[1]::oid::regrole, ' in database ',"
    " (SELECT datname FROM pg_database WHERE oid = n[2]::oid)) AS who"
    " FROM regexp_match($1, '^(\\d+) (\\d+) ') n WHERE n IS NOT NULL";

static const char subscription_sql[] =
    "SELECT datname, format('ALTER SUBSCRIPTION %I SET (synchronous_commit = on)', subname) AS sql"
    " FROM pg_subscription JOIN pg_database d ON d.oid = subdbid"
    " WHERE lower(subsynccommit) NOT IN " PG_COMMIT_ON
    " AND datallowconn ORDER BY random() LIMIT 1";

/* Returns whether there is a new one. */
static bool read_announcement(struct pg *pg)
{
    struct pg_unconfirmed *u = &pg->unconfirmed;
    char *text = pg_read(pg, pg_in_data(pg, PG_UNCONFIRMED).s);
    bool is_new = !text || (*text && !pg_same(text, u->announcement));
    if (is_new) {
        snprintf(u->announcement, sizeof(u->announcement), "%s", text ? text : "");
        u->announced_ms = pg_now_ms();
        u->last_lsn = 0;
    }
    gtm_free(text);
    return is_new;
}

static void note_announcer(struct pg *pg, const struct repl_database *db)
{
    struct pg_unconfirmed *u = &pg->unconfirmed;
    PGresult *r = db->role == REPL_PRIMARY ? pg_sql(pg, who_sql, u->announcement) : NULL;
    const char *who = PQntuples(r) ? pg_text(r, 0, "who") : "sessions";
    if (!strstr(u->who, who))
        pg_report(u->who, sizeof(u->who), "%s", who);
    PQclear(r);
}

/* Whether the quorum has all that the announced sessions have committed. */
static bool is_settled(struct pg *pg, const struct repl_database *db)
{
    struct pg_unconfirmed *u = &pg->unconfirmed;
    unsigned confirmed = 0;
    if (db->role != REPL_PRIMARY || pg_now_ms() - u->announced_ms < QUIET_MS)
        return false;
    if (!u->last_lsn) {
        PGresult *r = pg_sql(pg, "SELECT pg_current_wal_insert_lsn() AS lsn", NULL);
        u->last_lsn = pg_parse_lsn(pg_text(r, 0, "lsn"));
        PQclear(r);
    }
    for (int m = 0; m < pg->call->spec->members_count; m++)
        confirmed +=
            (db->quorum.voters & repl_bit(m)) && db->followers[m].confirmed_lsn >= u->last_lsn;
    return u->last_lsn && confirmed >= db->quorum.acks;
}

/* It need not survive a crash, so no flush holds up the inspection. Without it, commits wait. */
static void allow_unconfirmed(struct pg *pg)
{
    int fd = open(pg_in_data(pg, PG_UNCONFIRMED_ALLOWED).s, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    gtm_fs_close(fd);
}

void pg_inspect_unconfirmed(struct pg *pg, const struct repl_database *db,
                            struct repl_defects *defects)
{
    struct pg_unconfirmed *u = &pg->unconfirmed;
    /* A lost primary that its agent has started again is a standby without an upstream. */
    bool follows = db->role == REPL_STANDBY && *pg->status.conninfo;
    bool ends = *u->who && is_settled(pg, db);
    bool is_named = (*u->who && !ends) || repl_defects_skip_waits(defects);
    if (pg->call->dry_run)
        return;
    if (follows || !is_named || !pg->call->reports_unconfirmed)
        unlink(pg_in_data(pg, PG_UNCONFIRMED_ALLOWED).s);
    else if (pg->call->leads && !pg->call->changing)
        allow_unconfirmed(pg);
    if (!follows && read_announcement(pg)) {
        note_announcer(pg, db);
    } else if (follows || ends) {
        /* An announcement that is lost here has found no permission, and is repeated. */
        if (follows || !is_named)
            unlink(pg_in_data(pg, PG_UNCONFIRMED).s);
        u->who[0] = '\0';
    }
    if (*u->who && !repl_defect_has(defects, REPL_DEFECT_COMMIT))
        repl_defect_add(defects, REPL_DEFECT_COMMIT_OVERRIDE, u->who);
}

bool pg_is_unacknowledged(struct pg *pg, uint64_t lsn)
{
    struct pg_acknowledged record = {0};
    struct pg_path path = pg_in_data(pg, PG_ACKNOWLEDGED);
    bool is_whole = repl_file_read_at(path.s, 0, &record, sizeof(record)) == sizeof(record);
    record.boot_id[sizeof(record.boot_id) - 1] = '\0';
    return is_whole && !pg->call->loss_planned && record.lsn < lsn &&
           pg_file_is(PG_BOOT_ID, record.boot_id);
}

/* Otherwise it confirms rows to its publisher that no standby has, and never gets them again. */
bool pg_make_subscription_wait(struct pg *pg)
{
    if (!pg->call->leads || pg->call->moving || pg->call->dry_run || !pg->call->spec->acks ||
        repl_defect_accepted(&pg->session.defects, REPL_DEFECT_SUBSCRIPTION))
        return false;
    PGresult *r = pg_sql(pg, subscription_sql, NULL);
    PGconn *conn = PQntuples(r) ? pg_connect_local(pg, pg_text(r, 0, "datname"), false) : NULL;
    struct pg_path sql = pg_path(PG_NO_TRIGGERS "%s", pg_text(r, 0, "sql"));
    bool changed = conn && pg_drop_result(pg_query(pg, conn, sql.s, NULL));
    PQfinish(conn);
    PQclear(r);
    return changed;
}
