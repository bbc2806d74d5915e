/* SPDX-License-Identifier: Apache-2.0
 *
 * Standbys as their primary sees them: their lags, and whether a quorum has settled.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "replication/driver/postgresql/wal.h"

#include <signal.h>
#include <strings.h>

#define BACKLOG_BYTES (1u << 20)
#define BUSY_MIN_MS   1000u /* a standby tells of its replay so often at least */
#define BUSY_MAX_MS   20000u

/* A standby that went further on an old timeline claims more than it was sent. The view
 * pg_stat_replication would wait for a lock on pg_authid. */
static const char followers_sql[] =
    "SELECT pid, application_name AS name, state = 'streaming' AS current,"
    " state IN ('streaming', 'catchup') AND flush_lsn IS NOT NULL AS streams,"
    " sync_priority > 0 AS votes, least(flush_lsn, sent_lsn) AS flushed, replay_lsn AS replayed,"
    " flush_lsn AS confirmed, greatest(flush_lsn, sent_lsn) AS sent,"
    " (extract(epoch FROM write_lag) * 1000)::int4 AS write_lag"
    " FROM pg_stat_get_wal_senders() JOIN (SELECT pid, application_name"
    "  FROM pg_stat_get_activity(NULL)) a USING (pid) WHERE state NOT IN ('startup', 'backup')";

static void add_sample(struct pg_lags *lags, struct repl_position position, uint64_t now_ms)
{
    if (lags->timeline != position.timeline)
        *lags = (struct pg_lags){.timeline = position.timeline, .first_lsn = position.lsn};
    if (lags->count && lags->samples[lags->count - 1].lsn >= position.lsn)
        return;
    if (lags->count == PG_SAMPLES_MAX) {
        /* Samples are joined that are close for their age: a lag is overstated by a sixteenth at
         * most, and a century needs fewer than the array holds. */
        size_t last = 0;
        for (size_t i = 1; i + 1 < lags->count; i++) {
            uint64_t end_ms = lags->samples[i + 1].ms;
            if (end_ms - lags->samples[last].ms <= (now_ms - end_ms) / 16)
                lags->samples[last].lsn = lags->samples[i].lsn;
            else
                lags->samples[++last] = lags->samples[i];
        }
        lags->samples[++last] = lags->samples[lags->count - 1];
        lags->count = last + 1;
    }
    if (lags->count < PG_SAMPLES_MAX)
        lags->samples[lags->count++].ms = now_ms;
    lags->samples[lags->count - 1].lsn = position.lsn;
}

static uint32_t lag_ms(const struct pg_lags *lags, uint64_t lsn, uint64_t now_ms)
{
    uint64_t ms = 0;
    for (size_t i = lags->count; i > 0 && lags->samples[i - 1].lsn > lsn; i--)
        ms = now_ms - lags->samples[i - 1].ms;
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX - 1;
}

static uint64_t lag_bytes(const struct pg_lags *lags, uint64_t lsn)
{
    uint64_t has = lsn ? lsn : lags->first_lsn, end = lags->samples[lags->count - 1].lsn;
    return end > has ? end - has : 0;
}

/* Adds a mark at lsn, and takes those that are confirmed. The older the first, the wider apart. */
static void add_mark(struct pg_marks *marks, uint64_t lsn, uint64_t confirmed_lsn, uint64_t boot_ms)
{
    size_t at = marks->count, done = 0;
    if (at && (marks->open[at - 1].lsn == lsn || at == PG_MARKS_MAX ||
               (at > 1 && marks->open[at - 1].boot_ms - marks->open[at - 2].boot_ms <
                              (boot_ms - marks->open[0].boot_ms) / 8)))
        at--;
    marks->open[at].lsn = lsn;
    marks->open[at].boot_ms = boot_ms;
    while (done <= at && marks->open[done].lsn <= confirmed_lsn)
        marks->proven_ms = marks->open[done++].boot_ms;
    marks->count = at + 1 - done;
    memmove(marks->open, marks->open + done, marks->count * sizeof(marks->open[0]));
}

/* A renewal of the write lease goes by what was sent, not by what was written, so a standby that
 * lags far gives it just as soon. */
static void update_marks(const struct pg *pg, const PGresult *r, int row, uint64_t end_lsn,
                         struct pg_standby *standby)
{
    pid_t sender = (pid_t)pg_number(r, row, "pid");
    if (sender != standby->sender)
        standby->renewed.count = 0;
    standby->sender = sender;
    standby->acked_lsn = pg_parse_lsn(pg_text(r, row, "flushed"));
    add_mark(&standby->held, end_lsn, standby->acked_lsn, pg->boot_ms);
    add_mark(&standby->renewed, pg_parse_lsn(pg_text(r, row, "sent")) + 1,
             pg_parse_lsn(pg_text(r, row, "confirmed")), pg->boot_ms);
}

/* Only time counts in which replay had work throughout; older time counts less and less. */
static void measure_replay(struct pg_standby *standby, uint64_t replay_lsn, uint64_t now_ms)
{
    uint64_t ms = now_ms - standby->seen_ms;
    if (ms <= REPL_FRESH_MS && standby->replay_lsn && replay_lsn >= standby->replay_lsn &&
        replay_lsn + BACKLOG_BYTES < standby->flush_lsn) {
        standby->busy_ms += ms;
        standby->busy_bytes += replay_lsn - standby->replay_lsn;
    }
    if (standby->busy_ms > BUSY_MAX_MS) {
        standby->busy_ms /= 2;
        standby->busy_bytes /= 2;
    }
    standby->replay_lsn = replay_lsn;
    standby->seen_ms = now_ms;
}

static uint64_t replay_bytes_per_s(const struct pg_standby *standby)
{
    return standby->busy_ms < BUSY_MIN_MS ? 0 : standby->busy_bytes * 1000 / standby->busy_ms;
}

/* Indexes may mean other members than in the last inspection. */
static void reindex_standbys(struct pg_lags *lags, const struct repl_spec *spec)
{
    struct pg_standby standby[REPL_MEMBERS_MAX] = {0};
    for (int m = 0; m < spec->members_count; m++) {
        memcpy(standby[m].name, spec->members[m].name, REPL_NAME_BYTES);
        for (int old = 0; old < REPL_MEMBERS_MAX; old++)
            if (pg_same(lags->standbys[old].name, standby[m].name))
                standby[m] = lags->standbys[old];
    }
    memcpy(lags->standbys, standby, sizeof(standby));
}

/* How many walsenders carry that name, which the server compares without case; and one of them. */
static int find_senders(const PGresult *r, const char *name, int *ret_row)
{
    int count = 0;
    for (int row = 0; row < PQntuples(r); row++)
        if (strcasecmp(pg_text(r, row, "name"), name) == 0) {
            *ret_row = row;
            count++;
        }
    return count;
}

/* Of the member's own row (-1 = none) and its keeper's, the one that has acknowledged more. */
static int further_row(const struct pg *pg, const PGresult *r, int member, int row)
{
    char name[REPL_NAME_BYTES];
    int keepers = -1;
    if (!pg_keeper_name(pg->call->spec, member, name) || find_senders(r, name, &keepers) != 1 ||
        !pg_flag(r, keepers, "streams") || !pg_flag(r, keepers, "votes"))
        return row;
    return row < 0 || pg_parse_lsn(pg_text(r, keepers, "flushed")) >
                          pg_parse_lsn(pg_text(r, row, "flushed"))
               ? keepers
               : row;
}

void pg_reset_settled(struct pg *pg)
{
    pg->session.senders_signalled = pg->session.settled = false;
    pg->session.settle_lsn = 0;
}

/* A walsender releases commits by the setting that it read last. */
static bool senders_use_quorum(struct pg *pg, const PGresult *r, struct repl_quorum quorum)
{
    bool obey = true;
    for (int row = 0; row < PQntuples(r); row++) {
        if (!pg->session.senders_signalled)
            pg_signal(pg, (pid_t)pg_number(r, row, "pid"), SIGHUP);
        bool keeper;
        int member = pg_voter_find(pg->call->spec, pg_text(r, row, "name"), &keeper);
        if (pg_flag(r, row, "votes") &&
            (!(quorum.voters & repl_bit(member)) || (keeper && quorum.acks > 1)))
            obey = false;
    }
    pg->session.senders_signalled = true;
    return obey;
}

/* Once the quorum is active everywhere, all that an earlier one acknowledged lies before the end of
 * WAL. current: the members that stream the present timeline. */
static bool is_settled(struct pg *pg, const PGresult *r, const struct repl_database *db,
                       uint32_t current)
{
    struct pg_session *session = &pg->session;
    if (!db->quorum_known || !pg_same(session->settling_quorum, pg->status.standby_names)) {
        pg_reset_settled(pg);
        memcpy(session->settling_quorum, pg->status.standby_names, PG_VALUE_BYTES);
    }
    if (!db->quorum_known || !db->quorum.acks || session->settled)
        return db->quorum_known;
    if (!session->settle_lsn) {
        if (!senders_use_quorum(pg, r, db->quorum) || !pg_commits_wait(pg) || !pg_read_status(pg))
            return false;
        session->settle_lsn = pg->status.position.lsn;
    }
    unsigned holders = 0;
    for (uint32_t set = db->quorum.voters & current; set; set &= set - 1)
        holders += pg->lags.standbys[__builtin_ctz(set)].acked_lsn >= session->settle_lsn;
    session->settled = holders >= db->quorum.acks;
    return session->settled;
}

bool pg_inspect_followers(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    struct pg_lags *lags = &pg->lags;
    PGresult *r = pg_sql_prepared(pg, "followers", followers_sql, &pg->session.followers_prepared);
    if (!r)
        return false;
    uint64_t now_ms = pg_now_ms();
    uint32_t current = 0;
    add_sample(lags, db->position, now_ms);
    reindex_standbys(lags, pg->call->spec);
    for (int m = 0; m < pg->call->spec->members_count; m++) {
        if (m == pg->call->me)
            continue;
        struct pg_standby *standby = &lags->standbys[m];
        int row = 0, senders = find_senders(r, standby->name, &row);
        bool connected = senders == 1 && pg_flag(r, row, "streams");
        if (senders > 1)
            pg_report(findings->error, REPL_TEXT_BYTES,
                      "%d standbys call themselves %s: see pg_stat_replication, and give the "
                      "one that is no member another application_name",
                      senders, standby->name);
        if (connected) {
            /* A log voter replays nothing, so only what it has not flushed is its lag. */
            const char *replayed = pg->call->spec->members[m].log ? "flushed" : "replayed";
            measure_replay(standby, pg_parse_lsn(pg_text(r, row, replayed)), now_ms);
            standby->flush_lsn = pg_parse_lsn(pg_text(r, row, "flushed"));
            /* A stream is cut within a record only at the end of a page. */
            if (pg_flag(r, row, "current") && standby->flush_lsn % PG_WAL_PAGE_BYTES &&
                standby->flush_lsn > standby->confirmed_lsn && standby->flush_lsn > lags->first_lsn)
                standby->confirmed_lsn = standby->flush_lsn;
            if (*pg_text(r, row, "write_lag"))
                standby->round_trip_ms =
                    repl_usual_ms(standby->round_trip_ms, pg_number(r, row, "write_lag"));
        }
        row = further_row(pg, r, m, connected ? row : -1);
        if (row >= 0) {
            current |= pg_flag(r, row, "current") ? repl_bit(m) : 0;
            update_marks(pg, r, row, db->position.lsn, standby);
        }
        db->followers[m] = (struct repl_follower){connected,
                                                  lag_ms(lags, standby->acked_lsn, now_ms),
                                                  lag_ms(lags, standby->replay_lsn, now_ms),
                                                  lag_bytes(lags, standby->flush_lsn),
                                                  lag_bytes(lags, standby->replay_lsn),
                                                  standby->held.proven_ms,
                                                  standby->renewed.proven_ms,
                                                  replay_bytes_per_s(standby),
                                                  standby->round_trip_ms,
                                                  standby->confirmed_lsn};
    }
    db->settled = is_settled(pg, r, db, current);
    PQclear(r);
    return true;
}
