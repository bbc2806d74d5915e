/* SPDX-License-Identifier: Apache-2.0
 *
 * Inspects a Patroni cluster: its API shows the configured role, and its leader the actual one.
 */
#include "replication/driver/postgresql/patroni_int.h"

#include <stdio.h>
#include <stdlib.h>

#define REFRESH_MS      1000u
#define REFRESH_SOON_MS 100u /* while its leader does not answer */
#define AUTHORIZE_MS    10000u
#define PROBE_MS        3000u
#define PROBE_ALONE_MS  500u /* less than regions take to find it down */
#define BEAT_MS         250u
#define WOKEN_MS        200u
#define NO_STREAM_MS    20000u /* Patroni's loop takes ten seconds */

#define BEGAN "extract(epoch FROM pg_postmaster_start_time())::text AS began"

/* The receiver of a server that has diverged waits for ever, and is not woken without an upstream.
 */
static const char status_sql[] =
    "SELECT s.standby, " BEGAN ", (SELECT system_identifier FROM pg_control_system()) AS system_id,"
    " CASE WHEN s.standby THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END AS lsn,"
    " pg_last_wal_receive_lsn() AS received,"
    " CASE WHEN s.standby THEN pg_is_wal_replay_paused() END AS replay_paused,"
    " current_setting('primary_conninfo') <> '' OR coalesce(r.status <> 'waiting', false)"
    "  OR current_setting('restore_command') NOT IN ('', '" PT_SEAL "') AS fed,"
    " CASE WHEN r.status = 'streaming' THEN r.pid END AS receiver, r.sender_host, r.sender_port,"
    " (extract(epoch FROM clock_timestamp() - r.last_msg_receipt_time) * 1000)::bigint AS "
    "silent_ms,"
    " EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup'"
    "  AND wait_event = 'RecoveryRetrieveRetryInterval') AS replay_idle"
    " FROM (SELECT pg_is_in_recovery() AS standby) s LEFT JOIN pg_stat_wal_receiver r ON true";

/* --- the session --- */

static PGconn *log_in(struct pt *pt, int member, struct pg_login login)
{
    const struct repl_member *to = &pt->pg.call->spec->members[member];
    char password[PT_SECRET_BYTES];
    if (!pt_read_secret(pt, pt->member->password, password))
        return NULL;
    login.user = pt->member->user ? pt->member->user : "postgres";
    login.password = password;
    PGconn *conn = pg_connect_login(&pt->pg, to, &login);
    explicit_bzero(password, sizeof(password));
    return conn;
}

PGconn *pt_connect(struct pt *pt, int member, const char *host, unsigned port, enum pg_purpose why)
{
    return log_in(pt, member, (struct pg_login){.host = host, .port = port, .purpose = why});
}

PGconn *pt_connect_database(struct pg *pg, const char *database)
{
    struct pt *pt = (struct pt *)pg;
    return log_in(pt, pg->call->me,
                  (struct pg_login){
                      .host = pt->cluster.host, .port = pt->cluster.port, .database = database});
}

static bool open_session(struct pt *pt)
{
    const struct pt_cluster *c = &pt->cluster;
    if (!c->has_leader)
        return pt_fail(pt, GTM_EUNREACHABLE, "its cluster has no leader: see patronictl list");
    if (!c->host[0])
        return pt_fail(
            pt, GTM_EINVAL,
            "its leader %s announces no host and port: set its postgresql.connect_address",
            c->name);
    if (pg_is_idle_at(pt->pg.session.conn, c->host, c->port))
        return true;
    pg_disconnect(&pt->pg);
    pt->probed_ms = 0;
    pt->pg.session.conn = pt_connect(pt, pt->pg.call->me, c->host, c->port, PG_FOR_AGENT);
    return pt->pg.session.conn != NULL;
}

PGresult *pt_sql(struct pt *pt, const char *sql)
{
    return open_session(pt) ? pg_query(&pt->pg, pt->pg.session.conn, sql, NULL) : NULL;
}

bool pt_exec(struct pt *pt, const char *sql)
{
    return pg_drop_result(pt_sql(pt, sql));
}

bool pt_read_status(struct pt *pt)
{
    struct pt_status *s = &pt->status;
    PGresult *r = pt_sql(pt, status_sql);
    if (!r)
        return false;
    uint64_t receiver = s->receiver, first_lsn = s->first_lsn;
    *s = (struct pt_status){.standby = pg_flag(r, 0, "standby"),
                            .system_id = pg_number(r, 0, "system_id"),
                            .lsn = pg_parse_lsn(pg_text(r, 0, "lsn")),
                            .received_lsn = pg_parse_lsn(pg_text(r, 0, "received")),
                            .has_source = pg_flag(r, 0, "fed"),
                            .receiver = pg_number(r, 0, "receiver"),
                            .replay_idle = pg_flag(r, 0, "replay_idle"),
                            .replay_paused = pg_flag(r, 0, "replay_paused"),
                            .sender_port = (unsigned)pg_number(r, 0, "sender_port")};
    s->connected = s->receiver && s->receiver == receiver;
    s->first_lsn = s->connected ? first_lsn : s->lsn;
    s->has_stream = s->lsn > s->first_lsn;
    s->streaming = s->has_stream && strtoll(pg_text(r, 0, "silent_ms"), NULL, 10) <= REPL_SILENT_MS;
    snprintf(s->began, sizeof(s->began), "%s", pg_text(r, 0, "began"));
    snprintf(s->sender_host, sizeof(s->sender_host), "%s", pg_text(r, 0, "sender_host"));
    PQclear(r);
    return true;
}

bool pt_may_act(struct pt *pt)
{
    return !pt->config.paused || pt->config.paused_by_gtm ||
           pt_fail(pt, GTM_ESTATE,
                   "its Patroni cluster is paused, and gtm leaves it alone: run patronictl resume");
}

/* Replay may fall asleep before it has seen the last of a stream that has just ended. Or that was
 * only a part of a record: then waking it changes nothing. */
bool pt_is_still(struct pt *pt)
{
    const struct pt_status *s = &pt->status;
    struct pg_session *session = &pt->pg.session;
    if (!s->standby || s->has_source || !s->lsn)
        return false;
    if (s->replay_idle && (s->lsn >= s->received_lsn || (session->woken_lsn == s->lsn &&
                                                         pg_now_ms() - pt->woken_ms >= WOKEN_MS)))
        session->still_lsn = s->lsn;
    if (session->still_lsn == s->lsn)
        return true;
    if (s->replay_idle && session->woken_lsn != s->lsn && pt_exec(pt, "SELECT pg_reload_conf()")) {
        session->woken_lsn = s->lsn;
        pt->woken_ms = pg_now_ms();
    }
    return false;
}

static bool is_connected_to(const struct pt *pt, const struct repl_member *member)
{
    const struct pt_status *s = &pt->status;
    return s->connected && s->sender_port == member->port &&
           (pg_same(s->sender_host, member->host) || pg_same(s->sender_host, member->address));
}

bool pt_leader_is_down(struct pt *pt)
{
    struct gtm_json *answer = NULL;
    bool down = pt_call_leader(pt, "GET", "/patroni", NULL, &answer) && pt_is_down(answer);
    gtm_json_free(answer);
    return down;
}

/* --- inspection --- */

static bool is_due(uint64_t last_ms, unsigned every_ms)
{
    return !last_ms || pg_now_ms() - last_ms >= every_ms;
}

/* Finds out whether a patch would be refused before one is needed. Where Patroni's store is far
 * away, an inspection has no time for both this and a refresh. */
static bool is_authorized(struct pt *pt, bool refreshed)
{
    if (!is_due(pt->authorized_ms, refreshed ? 2 * AUTHORIZE_MS : AUTHORIZE_MS) ||
        (pt->authorized_ms && pt->pg.call->moving))
        return true;
    pt->authorized_ms = pt_may_patch(pt) ? pg_now_ms() : 0;
    return pt->authorized_ms != 0;
}

/* Who answers at the member's address. False: nobody. */
static bool probe_address(struct pt *pt, bool *ret_is_leader, bool *ret_writes)
{
    PGconn *conn = pt_connect(pt, pt->pg.call->me, NULL, 0, PG_FOR_AGENT);
    PGresult *r = pg_query(&pt->pg, conn, "SELECT NOT pg_is_in_recovery() AS writes, " BEGAN, NULL);
    bool answers = r != NULL;
    *ret_is_leader = answers && pg_same(pg_text(r, 0, "began"), pt->status.began);
    *ret_writes = answers && pg_flag(r, 0, "writes");
    PQclear(r);
    PQfinish(conn);
    return answers;
}

/* A primary that reports no standby and no error is failed over on the regions' votes alone. So an
 * inspection that reports one standby fewer first probes the address, which may be all that is
 * gone. */
static bool probe_is_due(struct pt *pt)
{
    const struct repl_call *call = pt->pg.call;
    if (call->moving || (pt->streaming & ~call->streaming))
        pt->probed_ms = 0;
    pt->streaming = call->streaming;
    bool alone = call->leads && !call->streaming && !pt->address_error[0];
    return is_due(pt->probed_ms, alone ? PROBE_ALONE_MS : PROBE_MS);
}

/* Names answer the address, and the other clusters stream from it. A proxy that asks for /primary
 * leads nowhere in a standby cluster, which is as it should be. */
static void check_address(struct pt *pt)
{
    const struct repl_member *me = &pt->pg.call->spec->members[pt->pg.call->me];
    bool is_leader, writes;
    if (!probe_is_due(pt))
        return;
    pt->address_error[0] = '\0';
    if ((pg_same(me->host, pt->cluster.host) && me->port == pt->cluster.port) ||
        pt->pg.call->moving)
        return;
    if (probe_address(pt, &is_leader, &writes) ? !is_leader : !pt->status.standby)
        pg_report(pt->address_error, sizeof(pt->address_error),
                  "%s port %u does not lead to its leader, %s: give the member an address that "
                  "follows the leader, "
                  "or move that back by patronictl switchover",
                  me->host, me->port, pt->cluster.name);
    pt->probed_ms = pg_now_ms();
}

/* A commit without a row: standbys that hear nothing cannot tell that their primary lives. */
static void write_heartbeat(struct pt *pt)
{
    if (pt->pg.call->leads && is_due(pt->beat_ms, BEAT_MS) && pt_exec(pt, "SELECT txid_current()"))
        pt->beat_ms = pg_now_ms();
}

static void inspect_standby(struct pt *pt, struct repl_observation *ret,
                            char error[REPL_TEXT_BYTES])
{
    const struct repl_call *call = pt->pg.call;
    const struct pt_status *s = &pt->status;
    int upstream = pt_upstream(&pt->config, call->spec, call->me);
    /* Until a seal is active, and the pause of a stop has ended, it needs another. */
    if ((upstream == REPL_NOBODY && s->has_source) || pt->config.paused)
        upstream = REPL_FOREIGN;
    bool linked =
        upstream >= 0 ? is_connected_to(pt, &call->spec->members[upstream]) : s->connected;
    ret->role = REPL_STANDBY;
    ret->upstream = upstream;
    ret->streaming = linked && s->streaming;
    ret->replaying = upstream == REPL_NOBODY && !pt_is_still(pt);
    if (linked || upstream < 0 || !pt->streamed_ms)
        pt->streamed_ms = pg_now_ms();
    if (s->replay_paused)
        pg_report(error, REPL_TEXT_BYTES,
                  "replay is paused on %s: see its log, and run SELECT pg_wal_replay_resume()",
                  pt->cluster.name);
    else if (is_due(pt->streamed_ms, NO_STREAM_MS))
        pg_report(error, REPL_TEXT_BYTES,
                  "%s gets no stream from %s port %u: its log says why; see that one's "
                  "pg_hba.conf, slots and wal_keep_size",
                  pt->cluster.name, pt->config.host, pt->config.port);
}

/* Patroni stops a primary that has lost the lock, or whose cluster is a standby cluster. But it
 * takes its time, and a server outlives its Patroni: so one that is out of reach is what it last
 * was. */
static void inspect_silent(struct pt *pt, struct repl_observation *ret, char error[REPL_TEXT_BYTES])
{
    const struct gtm_error *err = &pt->pg.err;
    bool is_leader, writes = false;
    if (!pt->cluster.has_leader) {
        probe_address(pt, &is_leader, &writes);
        ret->writer |= writes;
        ret->writer_unknown = pt->config.paused;
        ret->role = pt->cluster.runs || writes ? REPL_STARTING : REPL_STOPPED;
        pg_report(error, REPL_TEXT_BYTES, "its cluster has no leader%s: see patronictl list",
                  writes ? ", and a primary runs at its address that Patroni does not stop" : "");
    } else if (err->code != GTM_EUNREACHABLE && err->code != GTM_ETIMEOUT) {
        pg_report_error(&pt->pg, error);
    } else if (pt->pg.denied) {
        pg_report(error, REPL_TEXT_BYTES,
                  "its leader %s does not let the agent in: give `user` and `password` of a "
                  "superuser in its file, "
                  "and see pg_hba.conf (%s)",
                  pt->cluster.name, err->text);
    } else {
        ret->role = REPL_STARTING;
        pg_report(error, REPL_TEXT_BYTES, "its leader %s does not answer: see patronictl list (%s)",
                  pt->cluster.name, err->text);
        ret->writer_unknown = ret->writer || pt->config.paused || !pt_leader_is_down(pt);
    }
}

/* Once for each dry run, which has its own driver: a far login takes longer than an inspection
 * may. */
static void try_logins(struct pt *pt)
{
    const struct repl_call *call = pt->pg.call;
    pt->has_tried_logins = true;
    pt->pg.step_ms = PG_INSPECT_MS;
    for (int m = 0; m < call->spec->members_count && !pt->denial[0]; m++) {
        pg_set_timeout(&pt->pg, PG_INSPECT_MS);
        PGconn *conn = m == call->me ? NULL : pt_connect(pt, m, NULL, 0, PG_FOR_HISTORY);
        if (!conn && m != call->me && pt->pg.denied)
            pg_report(pt->denial, sizeof(pt->denial),
                      "%s does not let its agent in, which compares their histories before it "
                      "follows: see pg_hba.conf there (%s)",
                      call->spec->members[m].name, pt->pg.err.text);
        PQfinish(conn);
    }
    pt->pg.step_ms = 0;
}

static void preview_adoption(struct pt *pt, struct repl_outlook *ret)
{
    const struct repl_call *call = pt->pg.call;
    int upstream = pt_upstream(&pt->config, call->spec, call->me);
    if (!pt->status.standby)
        pg_report(ret->changes, sizeof(ret->changes),
                  "commits an empty transaction four times a second");
    else if (upstream < 0)
        pg_report(ret->changes, sizeof(ret->changes), "points standby_cluster at the primary");
    pg_report(ret->changes, sizeof(ret->changes),
              "sets standby_cluster and pause in Patroni's configuration when the writer moves");
    if (!pt->has_tried_logins)
        try_logins(pt);
    memcpy(ret->obstacle, pt->denial, sizeof(pt->denial));
}

static bool role_matches_config(const struct pt *pt)
{
    return pt->status.standby == pt->config.standby;
}

/* Patroni is asked once a second, and sooner when its leader says something else. */
static bool refresh_status(struct pt *pt, bool *ret_answers)
{
    bool due = is_due(pt->refreshed_ms, REFRESH_MS);
    if ((due && !pt_refresh(pt)) || !is_authorized(pt, due))
        return false;
    *ret_answers = pt_read_status(pt);
    if (due || (*ret_answers && role_matches_config(pt)) ||
        !is_due(pt->refreshed_ms, REFRESH_SOON_MS) || pg_now_ms() >= pt->pg.deadline_ms)
        return true;
    if (!pt_refresh(pt))
        return false;
    *ret_answers = pt_read_status(pt);
    return true;
}

void pt_inspect(struct pt *pt, struct repl_observation *ret, struct repl_findings *findings)
{
    const struct repl_call *call = pt->pg.call;
    char *error = findings->error;
    bool answers = false, known = refresh_status(pt, &answers);
    ret->writer = known && (!pt->config.standby || (answers && !pt->status.standby));
    if (known && answers && !pt->status.standby)
        write_heartbeat(pt);
    if (!known || !pt_may_act(pt)) {
        pg_report_error(&pt->pg, error);
        return;
    }
    if (!answers) {
        pt->away_ms = pg_now_ms();
        inspect_silent(pt, ret, error);
        return;
    }
    ret->system_id = pt->status.system_id;
    ret->position = pt->status.lsn;
    if (!pt->status.standby) {
        ret->role = REPL_PRIMARY;
        /* A stop was broken off, and it is still the primary: Patroni is not left paused. */
        if (call->leads && !call->moving && pt->config.paused && !pt_allow_primary(pt))
            pg_report_error(&pt->pg, error);
    } else if (pt->config.standby) {
        inspect_standby(pt, ret, error);
    } else {
        pt->away_ms = pg_now_ms();
        ret->role = REPL_STARTING; /* Patroni is about to promote it */
        return;
    }
    check_address(pt);
    if (pt->address_error[0]) {
        pt->away_ms = pg_now_ms();
        pg_report(error, REPL_TEXT_BYTES, "%s", pt->address_error);
    }
    /* The regions' votes that a primary is down outlast its return. */
    ret->unreachable = pt->address_error[0] || (call->leads && !is_due(pt->away_ms, REPL_FRESH_MS));
    if (call->dry_run)
        preview_adoption(pt, &findings->outlook);
}
