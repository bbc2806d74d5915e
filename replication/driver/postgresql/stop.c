/* SPDX-License-Identifier: Apache-2.0
 *
 * A fast shutdown, and the walsenders that would hold it up.
 *
 * The agent disconnects a logical reader 0.4 s after the shutdown began, and a base backup at once.
 * A physical reader that is no member goes at once if it is behind and does not read, after 0.8 s
 * if the last checkpoint has not begun, and otherwise 0.1 s after that checkpoint.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>

#define SENDERS_MAX   64
#define HANGS_MS      80u   /* a walsender that is behind, and sends nothing for so long, hangs */
#define FAR_MS        300u  /* the longest round trip that is allowed for */
#define BEST_HANGS_MS 2000u /* that of the standby which holds most */
#define READER_MS     400u  /* for a logical walsender to decode and send the rest */
#define LAST_MS       100u  /* for a non-member's physical one to send the last checkpoint */
#define SWEEP_MS      20u

/* A walsender whose socket is full holds up the last checkpoint. */
struct laggard {
    pid_t pid;
    bool far_behind;
    uint64_t due_lsn, patience_ms, moved_ms;
    char title[PG_TITLE_BYTES]; /* has the position that it has sent, unless titles are off */
};

/* A logical walsender holds it up until its reader has confirmed everything, which may be minutes
 * after it has got everything. */
struct senders {
    int laggards_count, logical_count;
    struct laggard laggards[SENDERS_MAX];
    pid_t logical[SENDERS_MAX];
    bool has_foreign; /* physical walsenders that do not use gtm's role */
};

/* A full socket takes more only when the standby's acknowledgements come back. */
static uint64_t patience_ms(const PGresult *r, int row)
{
    uint64_t round_trip_ms = pg_number(r, row, "round_trip");
    return pg_flag(r, row, "best")
               ? BEST_HANGS_MS
               : HANGS_MS + 2 * (round_trip_ms < FAR_MS ? round_trip_ms : FAR_MS);
}

static void find_senders(struct pg *pg, struct senders *ret)
{
    static const char sql[] =
        "WITH senders AS (SELECT *, usename = '" PG_ROLE "' AS member,"
        "  (SELECT datid IS NOT NULL FROM pg_stat_get_activity(pid)) AS logical"
        "  FROM pg_stat_replication)"
        " SELECT pid, due, logical, member, state = 'backup' OR sent_lsn < due AS lags,"
        " member AND flush_lsn = (SELECT max(flush_lsn) FROM senders WHERE member) AS best,"
        " coalesce(extract(epoch FROM write_lag) * 1000, 0)::bigint AS round_trip,"
        " state = 'backup' OR due - sent_lsn > 1048576 AS far FROM senders,"
        " (SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() END) t (due)";
    pg_set_timeout(pg, 500);
    PGresult *r = pg_sql(pg, sql, NULL);
    for (int i = 0; i < PQntuples(r); i++) {
        pid_t pid = (pid_t)pg_number(r, i, "pid");
        bool logical = pg_flag(r, i, "logical");
        ret->has_foreign |= !logical && !pg_flag(r, i, "member");
        if (logical && ret->logical_count < SENDERS_MAX)
            ret->logical[ret->logical_count++] = pid;
        else if (!logical && pg_flag(r, i, "lags") && ret->laggards_count < SENDERS_MAX)
            ret->laggards[ret->laggards_count++] =
                (struct laggard){.pid = pid,
                                 .far_behind = pg_flag(r, i, "far"),
                                 .due_lsn = pg_parse_lsn(pg_text(r, i, "due")),
                                 .patience_ms = patience_ms(r, i),
                                 .moved_ms = pg_now_ms()};
    }
    PQclear(r);
}

/* After one SIGTERM it blocks in writing its farewell; the next makes it leave without. */
static void end_if_stuck(struct pg *pg, struct laggard *laggard)
{
    char title[PG_TITLE_BYTES] = "";
    pg_read_title(laggard->pid, title);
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

struct sweep {
    int number; /* of the signal */
    bool found;
};

static bool signal_if_foreign(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct sweep *sweep = ctx;
    char title[PG_TITLE_BYTES] = "";
    pid_t pid = (pid_t)strtol(name, NULL, 10);
    (void)path;
    if (pid > 0)
        pg_read_title(pid, title);
    if (strstr(title, " walsender ") && !strstr(title, " walsender " PG_ROLE " "))
        sweep->found |= pg_signal(pg, pid, sweep->number);
    return true;
}

/* By their titles, since the server answers no query any more. False: there is none. */
static bool signal_foreign_senders(struct pg *pg, int number)
{
    struct sweep sweep = {.number = number};
    pg_each_file(pg, "/proc", signal_if_foreign, &sweep);
    return sweep.found;
}

/* Physical readers go last: one that holds nothing up is still to get the last checkpoint. */
static void end_readers(struct pg *pg, const struct senders *senders, uint64_t waited_ms)
{
    for (int i = 0; waited_ms > READER_MS && i < senders->logical_count; i++)
        pg_signal(pg, senders->logical[i], SIGTERM);
    if (waited_ms > (uint64_t)2 * READER_MS)
        signal_foreign_senders(pg, SIGTERM);
}

/* The postmaster waits for them too, and in a pair no commit is confirmed until it is a standby. */
static void end_last_readers(struct pg *pg)
{
    for (uint64_t end_ms = pg_now_ms() + LAST_MS; pg_now_ms() < end_ms; poll(NULL, 0, 5))
        if (!signal_foreign_senders(pg, 0))
            return;
    for (int i = 0; i < 2 && signal_foreign_senders(pg, SIGTERM); i++)
        poll(NULL, 0, 5);
}

bool pg_stop_fast(struct pg *pg)
{
    struct senders senders = {0};
    if (pg_has_stopped(pg))
        return true;
    find_senders(pg, &senders);
    pg_disconnect(pg);
    pg_set_timeout(pg, PG_STOP_MS);
    /* Their time to move passes while clients still write. */
    for (int i = 0; i < senders.laggards_count; i++)
        end_if_stuck(pg, &senders.laggards[i]);
    poll(NULL, 0, senders.laggards_count ? HANGS_MS : 0);
    pg_signal(pg, pg->postmaster, SIGINT);
    for (uint64_t began_ms = pg_now_ms(), swept_ms = began_ms; !pg_has_stopped(pg);) {
        for (int i = 0; i < senders.laggards_count && pg->control.state == PG_IN_PRODUCTION; i++)
            end_if_stuck(pg, &senders.laggards[i]);
        if (pg->control.state != PG_SHUTTING_DOWN && pg_now_ms() - swept_ms >= SWEEP_MS) {
            end_readers(pg, &senders, pg_now_ms() - began_ms);
            swept_ms = pg_now_ms();
        }
        if (!pg_sleep(pg, "the server to stop") || !pg_find_postmaster(pg) || !pg_read_control(pg))
            return false;
    }
    if (senders.has_foreign)
        end_last_readers(pg);
    pg->stopped = pg->postmaster;
    pg->stopped_ms = pg_now_ms();
    return true;
}
