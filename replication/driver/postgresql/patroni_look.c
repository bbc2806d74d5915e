/* SPDX-License-Identifier: Apache-2.0
 *
 * Inspects a Patroni cluster: its API shows the configured role, and its leader the actual one.
 */
#include "replication/driver/postgresql/patroni_int.h"

#include <stdio.h>
#include <stdlib.h>

#define SURVEY_MS      1000u
#define SURVEY_SOON_MS 100u /* while its leader does not answer */
#define LET_IN_MS      10000u
#define KNOCK_MS       3000u
#define KNOCK_ALONE_MS 500u /* less than regions take to find it down */
#define BEAT_MS        250u
#define WOKEN_MS       200u
#define NO_STREAM_MS   20000u /* Patroni's loop takes ten seconds */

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

PGconn *pt_connect(struct pt *pt, int member, const char *host, unsigned port, enum pg_purpose why)
{
    const struct repl_member *to = &pt->pg.call->spec->members[member];
    char password[PT_SECRET_BYTES];
    if (!pt_read_secret(pt, pt->member->password, password))
        return NULL;
    const struct pg_login login = {.host = host,
                                   .port = port,
                                   .user = pt->member->user ? pt->member->user : "postgres",
                                   .password = password,
                                   .purpose = why};
    PGconn *conn = pg_connect_by(&pt->pg, to, &login);
    explicit_bzero(password, sizeof(password));
    return conn;
}

static bool has_session(struct pt *pt)
{
    const struct pt_cluster *c = &pt->cluster;
    if (!c->has_leader)
        return pt_fail(pt, GTM_EUNREACHABLE, "its cluster has no leader: see patronictl list");
    if (!c->host[0])
        return pt_fail(
            pt, GTM_EINVAL,
            "its leader %s announces no host and port: set its postgresql.connect_address",
            c->name);
    if (pg_leads_to(pt->pg.session.conn, c->host, c->port))
        return true;
    pg_disconnect(&pt->pg);
    pt->knocked_ms = 0;
    pt->pg.session.conn = pt_connect(pt, pt->pg.call->me, c->host, c->port, PG_FOR_AGENT);
    return pt->pg.session.conn != NULL;
}

PGresult *pt_ask(struct pt *pt, const char *sql)
{
    return has_session(pt) ? pg_query(&pt->pg, pt->pg.session.conn, sql, NULL) : NULL;
}

bool pt_do(struct pt *pt, const char *sql)
{
    PGresult *r = pt_ask(pt, sql);
    bool good = r != NULL;
    PQclear(r);
    return good;
}

bool pt_read_status(struct pt *pt)
{
    struct pt_status *s = &pt->status;
    PGresult *r = pt_ask(pt, status_sql);
    if (!r)
        return false;
    uint64_t receiver = s->receiver, first_lsn = s->first_lsn;
    *s = (struct pt_status){.standby = pg_flag(r, 0, "standby"),
                            .system_id = pg_number(r, 0, "system_id"),
                            .lsn = pg_parse_lsn(pg_text(r, 0, "lsn")),
                            .received_lsn = pg_parse_lsn(pg_text(r, 0, "received")),
                            .fed = pg_flag(r, 0, "fed"),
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

bool pt_is_fit(struct pt *pt)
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
    if (!s->standby || s->fed || !s->lsn)
        return false;
    if (s->replay_idle && (s->lsn >= s->received_lsn || (session->woken_lsn == s->lsn &&
                                                         pg_now_ms() - pt->woken_ms >= WOKEN_MS)))
        session->still_lsn = s->lsn;
    if (session->still_lsn == s->lsn)
        return true;
    if (s->replay_idle && session->woken_lsn != s->lsn && pt_do(pt, "SELECT pg_reload_conf()")) {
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
    bool down = pt_ask_leader(pt, "GET", "/patroni", NULL, &answer) && pt_is_down(answer);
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
static bool is_let_in(struct pt *pt, bool surveyed)
{
    if (!is_due(pt->let_in_ms, surveyed ? 2 * LET_IN_MS : LET_IN_MS) ||
        (pt->let_in_ms && pt->pg.call->moving))
        return true;
    pt->let_in_ms = pt_may_patch(pt) ? pg_now_ms() : 0;
    return pt->let_in_ms != 0;
}

/* Who answers at the member's address. False: nobody. */
static bool knock(struct pt *pt, bool *ret_is_leader, bool *ret_writes)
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
static bool knock_is_due(struct pt *pt)
{
    const struct repl_call *call = pt->pg.call;
    if (call->moving || (pt->streaming & ~call->streaming))
        pt->knocked_ms = 0;
    pt->streaming = call->streaming;
    bool alone = call->leads && !call->streaming && !pt->astray[0];
    return is_due(pt->knocked_ms, alone ? KNOCK_ALONE_MS : KNOCK_MS);
}

/* Names answer the address, and the other clusters stream from it. A proxy that asks for /primary
 * leads nowhere in a standby cluster, which is as it should be. */
static void check_address(struct pt *pt)
{
    const struct repl_member *me = &pt->pg.call->spec->members[pt->pg.call->me];
    bool is_leader, writes;
    if (!knock_is_due(pt))
        return;
    pt->astray[0] = '\0';
    if ((pg_same(me->host, pt->cluster.host) && me->port == pt->cluster.port) ||
        pt->pg.call->moving)
        return;
    if (knock(pt, &is_leader, &writes) ? !is_leader : !pt->status.standby)
        pg_remark(pt->astray, sizeof(pt->astray),
                  "%s port %u does not lead to its leader, %s: give the member an address that "
                  "follows the leader, "
                  "or move that back by patronictl switchover",
                  me->host, me->port, pt->cluster.name);
    pt->knocked_ms = pg_now_ms();
}

/* A commit without a row: standbys that hear nothing cannot tell that their primary lives. */
static void beat(struct pt *pt)
{
    if (pt->pg.call->leads && is_due(pt->beat_ms, BEAT_MS) && pt_do(pt, "SELECT txid_current()"))
        pt->beat_ms = pg_now_ms();
}

static void look_at_standby(struct pt *pt, struct repl_sight *ret, char trouble[REPL_TEXT_BYTES])
{
    const struct repl_call *call = pt->pg.call;
    const struct pt_status *s = &pt->status;
    int upstream = pt_upstream(&pt->config, call->spec, call->me);
    /* Until a seal is active, and the pause of a stop has ended, it needs another. */
    if ((upstream == REPL_NOBODY && s->fed) || pt->config.paused)
        upstream = REPL_STRANGER;
    bool linked =
        upstream >= 0 ? is_connected_to(pt, &call->spec->members[upstream]) : s->connected;
    ret->role = REPL_STANDBY;
    ret->upstream = upstream;
    ret->streaming = linked && s->streaming;
    ret->replaying = upstream == REPL_NOBODY && !pt_is_still(pt);
    if (linked || upstream < 0 || !pt->streamed_ms)
        pt->streamed_ms = pg_now_ms();
    if (s->replay_paused)
        pg_remark(trouble, REPL_TEXT_BYTES,
                  "replay is paused on %s: see its log, and run SELECT pg_wal_replay_resume()",
                  pt->cluster.name);
    else if (is_due(pt->streamed_ms, NO_STREAM_MS))
        pg_remark(trouble, REPL_TEXT_BYTES,
                  "%s gets no stream from %s port %u: its log says why; see that one's "
                  "pg_hba.conf, slots and wal_keep_size",
                  pt->cluster.name, pt->config.host, pt->config.port);
}

/* Patroni stops a primary that has lost the lock, or whose cluster is a standby cluster. But it
 * takes its time, and a server outlives its Patroni: so one that is out of reach is what it last
 * was. */
static void look_at_silence(struct pt *pt, struct repl_sight *ret, char trouble[REPL_TEXT_BYTES])
{
    const struct gtm_error *err = &pt->pg.err;
    bool is_leader, writes = false;
    if (!pt->cluster.has_leader) {
        knock(pt, &is_leader, &writes);
        ret->writer |= writes;
        ret->writer_untold = pt->config.paused;
        ret->role = pt->cluster.runs || writes ? REPL_STARTING : REPL_STOPPED;
        pg_remark(trouble, REPL_TEXT_BYTES, "its cluster has no leader%s: see patronictl list",
                  writes ? ", and a primary runs at its address that Patroni does not stop" : "");
    } else if (err->code != GTM_EUNREACHABLE && err->code != GTM_ETIMEOUT) {
        pg_remark_error(&pt->pg, trouble);
    } else if (pt->pg.denied) {
        pg_remark(trouble, REPL_TEXT_BYTES,
                  "its leader %s does not let the agent in: give `user` and `password` of a "
                  "superuser in its file, "
                  "and see pg_hba.conf (%s)",
                  pt->cluster.name, err->text);
    } else {
        ret->role = REPL_STARTING;
        pg_remark(trouble, REPL_TEXT_BYTES,
                  "its leader %s does not answer: see patronictl list (%s)", pt->cluster.name,
                  err->text);
        ret->writer_untold = ret->writer || pt->config.paused || !pt_leader_is_down(pt);
    }
}

/* Once for each dry run, which has its own driver: a far login takes longer than an inspection
 * may. */
static void try_logins(struct pt *pt)
{
    const struct repl_call *call = pt->pg.call;
    pt->has_tried_logins = true;
    pt->pg.step_ms = PG_LOOK_MS;
    for (int m = 0; m < call->spec->members_count && !pt->denial[0]; m++) {
        pg_allow(&pt->pg, PG_LOOK_MS);
        PGconn *conn = m == call->me ? NULL : pt_connect(pt, m, NULL, 0, PG_FOR_HISTORY);
        if (!conn && m != call->me && pt->pg.denied)
            pg_remark(pt->denial, sizeof(pt->denial),
                      "%s does not let its agent in, which compares their histories before it "
                      "follows: see pg_hba.conf there (%s)",
                      call->spec->members[m].name, pt->pg.err.text);
        PQfinish(conn);
    }
    pt->pg.step_ms = 0;
}

static void foresee(struct pt *pt, struct repl_outlook *ret)
{
    const struct repl_call *call = pt->pg.call;
    int upstream = pt_upstream(&pt->config, call->spec, call->me);
    if (!pt->status.standby)
        pg_remark(ret->changes, sizeof(ret->changes),
                  "commits an empty transaction four times a second");
    else if (upstream < 0)
        pg_remark(ret->changes, sizeof(ret->changes), "points standby_cluster at the primary");
    pg_remark(ret->changes, sizeof(ret->changes),
              "sets standby_cluster and pause in Patroni's configuration when the writer moves");
    if (!pt->has_tried_logins)
        try_logins(pt);
    memcpy(ret->obstacle, pt->denial, sizeof(pt->denial));
}

static bool agrees(const struct pt *pt)
{
    return pt->status.standby == pt->config.standby;
}

/* Patroni is asked once a second, and sooner when its leader says something else. */
static bool survey(struct pt *pt, bool *ret_answers)
{
    bool anew = is_due(pt->surveyed_ms, SURVEY_MS);
    if ((anew && !pt_survey(pt)) || !is_let_in(pt, anew))
        return false;
    *ret_answers = pt_read_status(pt);
    if (anew || (*ret_answers && agrees(pt)) || !is_due(pt->surveyed_ms, SURVEY_SOON_MS) ||
        pg_now_ms() >= pt->pg.deadline_ms)
        return true;
    if (!pt_survey(pt))
        return false;
    *ret_answers = pt_read_status(pt);
    return true;
}

void pt_look(struct pt *pt, struct repl_sight *ret, struct repl_findings *findings)
{
    const struct repl_call *call = pt->pg.call;
    char *trouble = findings->trouble;
    bool answers = false, known = survey(pt, &answers);
    ret->writer = known && (!pt->config.standby || (answers && !pt->status.standby));
    if (known && answers && !pt->status.standby)
        beat(pt);
    if (!known || !pt_is_fit(pt)) {
        pg_remark_error(&pt->pg, trouble);
        return;
    }
    if (!answers) {
        pt->away_ms = pg_now_ms();
        look_at_silence(pt, ret, trouble);
        return;
    }
    ret->system_id = pt->status.system_id;
    ret->position = pt->status.lsn;
    if (!pt->status.standby) {
        ret->role = REPL_PRIMARY;
        /* A stop was broken off, and it is still the primary: Patroni is not left paused. */
        if (call->leads && !call->moving && pt->config.paused && !pt_open(pt))
            pg_remark_error(&pt->pg, trouble);
    } else if (pt->config.standby) {
        look_at_standby(pt, ret, trouble);
    } else {
        pt->away_ms = pg_now_ms();
        ret->role = REPL_STARTING; /* Patroni is about to promote it */
        return;
    }
    check_address(pt);
    if (pt->astray[0]) {
        pt->away_ms = pg_now_ms();
        pg_remark(trouble, REPL_TEXT_BYTES, "%s", pt->astray);
    }
    /* The regions' votes that a primary is down outlast its return. */
    ret->unreachable = pt->astray[0] || (call->leads && !is_due(pt->away_ms, REPL_FRESH_MS));
    if (call->trial)
        foresee(pt, &findings->outlook);
}
