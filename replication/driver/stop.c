/* SPDX-License-Identifier: Apache-2.0
 *
 * A fast shutdown, and the walsenders that would hold it up.
 */
#include "replication/driver/postgresql_int.h"

#include <poll.h>
#include <signal.h>

#define SENDERS_MAX   64
#define HANGS_MS      80u   /* a walsender that is behind, and sends nothing for so long, hangs */
#define BEST_HANGS_MS 2000u /* that of the standby which holds most */

/* A walsender whose socket is full holds up the last checkpoint. */
struct laggard {
    pid_t pid;
    bool far_behind;
    uint64_t due_lsn, patience_ms, moved_ms;
    char title[PG_TITLE_BYTES]; /* has the position that it has sent, unless titles are off */
};

static int find_laggards(struct pg *pg, struct laggard ret[SENDERS_MAX])
{
    static const char sql[] =
        "SELECT pid, due, flush_lsn = (SELECT max(flush_lsn) FROM pg_stat_replication) AS best,"
        " state = 'backup' OR due - sent_lsn > 1048576 AS far FROM pg_stat_replication,"
        " (SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() END) t (due)"
        " WHERE state = 'backup' OR sent_lsn < due";
    pg_allow(pg, 500);
    PGresult *r = pg_ask(pg, sql, NULL);
    int count = PQntuples(r) < SENDERS_MAX ? PQntuples(r) : SENDERS_MAX;
    for (int i = 0; i < count; i++)
        ret[i] = (struct laggard){.pid = (pid_t)pg_number(r, i, "pid"),
                                  .far_behind = pg_flag(r, i, "far"),
                                  .due_lsn = pg_parse_lsn(pg_text(r, i, "due")),
                                  .patience_ms = pg_flag(r, i, "best") ? BEST_HANGS_MS : HANGS_MS,
                                  .moved_ms = pg_now_ms()};
    PQclear(r);
    return count;
}

/* After one SIGTERM it blocks in writing its farewell; the next makes it leave without. */
static void hurry(struct pg *pg, struct laggard *laggard)
{
    char title[PG_TITLE_BYTES] = "";
    pg_title(laggard->pid, title);
    const char *sent = strstr(title, " streaming ");
    if (sent ? pg_parse_lsn(sent + strlen(" streaming ")) >= laggard->due_lsn
             : !laggard->far_behind)
        return;
    if (!pg_same(title, laggard->title)) {
        memcpy(laggard->title, title, sizeof(title));
        laggard->moved_ms = pg_now_ms();
    } else if (pg_now_ms() - laggard->moved_ms > laggard->patience_ms) {
        pg_signal(pg, laggard->pid, SIGTERM);
    }
}

bool pg_stop_fast(struct pg *pg)
{
    struct laggard laggards[SENDERS_MAX];
    if (pg_has_stopped(pg))
        return true;
    int count = find_laggards(pg, laggards);
    pg_disconnect(pg);
    pg_allow(pg, PG_STOP_MS);
    /* Their time to move passes while clients still write. */
    for (int i = 0; i < count; i++)
        hurry(pg, &laggards[i]);
    poll(NULL, 0, count ? HANGS_MS : 0);
    pg_signal(pg, pg->postmaster, SIGINT);
    while (!pg_has_stopped(pg)) {
        for (int i = 0; i < count && pg->control.state == PG_IN_PRODUCTION; i++)
            hurry(pg, &laggards[i]);
        if (!pg_pause(pg, "the server to stop") || !pg_find_postmaster(pg) || !pg_read_control(pg))
            return false;
    }
    pg->stopped = pg->postmaster;
    pg->stopped_ms = pg_now_ms();
    return true;
}
