/* SPDX-License-Identifier: Apache-2.0
 *
 * See reconnect_int.h. libpq looks the receiver's password up for the database "replication", which
 * only the first line of the passfile matches. One byte turns that line into a comment, so this
 * needs no space on the disk and no sync.
 */
#include "replication/driver/postgresql/keeper_int.h"

#include "gtm/base/mem.h"
#include "gtm/base/thread.h"

#include <fcntl.h>
#include <unistd.h>

#define QUIET_MS    600u  /* a primary writes its heartbeat four times a second */
#define ALLOWED_MS  2000u /* for the receiver to begin a connection, and not to finish it */
#define SLOW_MS     5000u /* a server that answers no sooner may need the stream to open */
#define AGAIN_MS    200u
#define LOST_MS     1000u /* the same while the primary is known to have lost WAL */
#define GIVEN       '*'
#define WITHHELD    '#'
#define REFUSED     '!' /* withheld from a primary that has lost WAL; it matches no host */
#define AGENTS_LINE "*:*:postgres:"

/* One comparison. It has a thread, because a lost member or resolver must not hold up a seal. */
struct pg_compare_job {
    pthread_t thread;
    atomic_bool cancel, ended;
    enum pg_comparison found;
    struct gtm_buf conninfo;
    struct pg_wal_sample sample;
    struct repl_call call;
    struct pg pg; /* only for the waits of session.c */
};

/* --- the password --- */

void pg_complete_passfile(struct pg *pg, struct gtm_buf *text)
{
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    char *had = pg_read(pg, pg_in_state(pg, "passfile").s);
    char *login = text->failed ? NULL : gtm_strdup(text->data + strlen("*:*:*:"));
    text->failed |= !login;
    if (login) {
        gtm_buf_addf(text, AGENTS_LINE "%s", login);
        for (const char *c = me->host; *c; c++) /* for a drill's copy of this member */
            gtm_buf_addf(text, "%s%c", strchr(":\\", *c) ? "\\" : "", *c);
        gtm_buf_addf(text, ":%u:*:%s", me->port, login);
    }
    if (!text->failed && had && (*had == WITHHELD || *had == REFUSED))
        *text->data = *had;
    gtm_free(login);
    gtm_free(had);
}

/* Until the next SET_UP, a file from 0.3.0 has no other line for the agent's own logins. */
static void withhold_password(struct pg *pg, bool withhold)
{
    char text[PG_PATH_BYTES] = "", first = GIVEN;
    if (withhold)
        first = pg->reconnection.wal_lost ? REFUSED : WITHHELD;
    int fd = open(pg_in_state(pg, "passfile").s, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return;
    if (pread(fd, text, sizeof(text) - 1, 0) > 0 && strstr(text, "\n" AGENTS_LINE) &&
        (*text == first || pwrite(fd, &first, 1, 0) == 1))
        pg->reconnection.withheld = withhold;
    close(fd);
}

static void forget_comparison(struct pg_reconnection *state)
{
    if (state->job)
        atomic_store(&state->job->cancel, true);
    state->wal_lost = false;
    state->allowed_until_ms = state->due_ms = 0;
}

void pg_allow_reconnection(struct pg *pg)
{
    forget_comparison(&pg->reconnection);
    pg->reconnection.allowed_until_ms = pg_now_ms() + ALLOWED_MS;
    pg->reconnection.former_receiver = pg->status.streaming ? pg->status.receiver : 0;
    withhold_password(pg, false);
}

void pg_hold_reconnection(struct pg *pg)
{
    bool wal_lost = pg->reconnection.wal_lost;
    forget_comparison(&pg->reconnection);
    pg->reconnection.wal_lost = wal_lost;
    withhold_password(pg, true);
}

/* --- the comparison --- */

/* A login that is denied says nothing about the WAL, and the server's own may be let in. */
static void *run_job(void *arg)
{
    struct pg_compare_job *job = arg;
    pg_set_timeout(&job->pg, PG_ACT_MS);
    PGconn *conn = pg_open(&job->pg, &job->conninfo);
    if (conn)
        job->found = pg_compare_wal(&job->pg, conn, &job->sample);
    else if (job->pg.denied)
        job->found = PG_NO_CONFLICT;
    PQfinish(conn);
    atomic_store(&job->ended, true);
    return NULL;
}

/* False: there is nothing to compare, or no means. WAL that is encrypted on the disk would differ
 * from the stream, and so its checkpoint must be readable. */
static bool start_job(struct pg *pg, const struct repl_database *db)
{
    char conninfo[PG_VALUE_BYTES];
    struct pg_compare_job *job = gtm_calloc(1, sizeof(*job));
    if (!job)
        return false;
    job->call.cancel = &job->cancel;
    job->pg.call = &job->call;
    pg_sample_segment(pg, db->position, &job->sample);
    if (job->sample.len && pg_end_of_checkpoint(pg).timeline &&
        pg_conninfo(pg, db->upstream, PG_AGENT_NAME, conninfo)) {
        gtm_buf_addf(&job->conninfo, "%s replication=true", conninfo);
        if (gtm_thread_start(&job->thread, run_job, job) == 0) {
            pg->reconnection.job = job;
            return true;
        }
    }
    gtm_buf_fini(&job->conninfo);
    gtm_free(job);
    return false;
}

static enum pg_comparison end_job(struct pg_reconnection *state)
{
    pthread_join(state->job->thread, NULL);
    enum pg_comparison found = state->job->found;
    gtm_free(state->job);
    state->job = NULL;
    return found;
}

static void take_result(struct pg *pg)
{
    struct pg_reconnection *state = &pg->reconnection;
    if (!state->job || !atomic_load(&state->job->ended))
        return;
    bool wanted = !atomic_load(&state->job->cancel);
    enum pg_comparison found = end_job(state);
    if (wanted && found == PG_NO_CONFLICT) {
        pg_allow_reconnection(pg);
        pg->followed_ms = pg_now_ms(); /* replay is woken */
    } else if (wanted) {
        state->wal_lost |= found == PG_WAL_LOST; /* no result takes nothing back */
        state->due_ms = pg_now_ms() + (state->wal_lost ? LOST_MS : AGAIN_MS);
    }
}

/* Where the agent cannot compare, the server is left to itself. */
static bool can_compare(const struct pg *pg, const struct repl_database *db)
{
    return db->role == REPL_STANDBY && db->upstream >= 0 &&
           db->position.timeline == pg->call->timeline &&
           !repl_defect_has(&pg->session.defects, REPL_DEFECT_TLS);
}

/* A restart or a seal of the standby does not give the primary its WAL back. Another primary would
 * have another timeline. */
static bool still_refuses(const struct pg *pg, const struct repl_database *db)
{
    return pg->reconnection.wal_lost && pg->call->primary >= 0 &&
           pg->newest_timeline == pg->call->timeline && db->role != REPL_PRIMARY &&
           db->role != REPL_EMPTY;
}

void pg_guard_reconnection(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    struct pg_reconnection *state = &pg->reconnection;
    const struct pg_status *s = &pg->status;
    bool is_mute = db->role == REPL_UNKNOWN || db->role == REPL_STARTING;
    if (!pg->call->dry_run && (!is_mute || !state->answered_ms))
        state->answered_ms = pg_now_ms();
    bool waits = state->wal_lost || pg_now_ms() - state->answered_ms < SLOW_MS;
    if (pg->call->dry_run || db->role == REPL_STOPPED || (is_mute && waits))
        return;
    if (!can_compare(pg, db) && still_refuses(pg, db)) {
        pg_hold_reconnection(pg);
        return;
    }
    take_result(pg);
    if (!can_compare(pg, db) || (pg->call->changing && !state->withheld)) {
        pg_allow_reconnection(pg);
    } else if (db->streaming && db->silent_ms < QUIET_MS) {
        if (s->receiver != state->former_receiver || pg_now_ms() >= state->allowed_until_ms) {
            forget_comparison(state);
            withhold_password(pg, !pg->call->changing);
        }
    } else if (pg_now_ms() >= state->allowed_until_ms) {
        withhold_password(pg, true);
        /* Only replay that has nothing left connects, so its position is the end of the WAL. */
        bool connects = !s->sender_port && (s->replay_idle || s->awaits_stream);
        if (connects && !state->job && pg_now_ms() >= state->due_ms && !start_job(pg, db))
            pg_allow_reconnection(pg);
    }
    db->upstream_lost_wal = state->wal_lost;
    if (!state->wal_lost)
        return;
    findings->error[0] = '\0';
    pg_report(findings->error, REPL_TEXT_BYTES,
              "it does not stream from %s, which has lost WAL that it had sent, as after a "
              "restore: run gtmctl failover run %s",
              repl_member_name(pg->call->spec, db->upstream), pg->call->spec->name);
}

void pg_release_password(struct repl_driver *driver)
{
    struct pg *pg = (struct pg *)driver;
    char first[2];
    repl_file_start(pg_in_state(pg, "passfile").s, first, sizeof(first));
    if (*first == WITHHELD && !pg->reconnection.wal_lost)
        withhold_password(pg, false);
}

void pg_close_reconnection(struct pg *pg)
{
    struct pg_reconnection *state = &pg->reconnection;
    if (state->answered_ms)
        pg_release_password(&pg->driver);
    forget_comparison(state);
    if (state->job)
        end_job(state);
}
