/* SPDX-License-Identifier: Apache-2.0
 *
 * A standby's stream: ending it without losing the relay log (M4), and beginning another.
 */
#include "replication/driver/mysql/mysql_int.h"

#define DRAIN_MS      5000u
#define IDLE_MS       2000u /* longer than between two heartbeats; it doubles with each repeat */
#define FAILED_MAX_MS 10000u
#define IDLE_MAX_MS   60000u
#define BAD_RELAY_LOG 1872u

/* While no quorum is set, all that may become voters acknowledge, so none has to reconnect for it.
 */
static bool must_ack(const struct ms *ms)
{
    const struct repl_call *call = ms->call;
    if (call->quorum.acks)
        return call->quorum.voters & repl_bit(call->me);
    return call->spec->acks && !call->spec->members[call->me].async && !ms->saved.delay_s;
}

static struct ms_text account_of(const struct ms *ms)
{
    char name[MS_ACCOUNT_BYTES];
    return ms_text("%s", must_ack(ms) ? ms_voter_account(ms_name(ms), name) : MS_ACCOUNT);
}

/* A new certificate needs no new stream, since the server reads the file of CAs at each login. */
static uint32_t stream_hash(struct ms *ms, int member)
{
    struct ms_tls tls;
    struct repl_trust trust;
    struct ms_text text = ms_text("%.12s %s", ms_password(ms).s, ms_tls_text(ms));
    if (ms_tls_to(ms, member, &tls, &trust) && trust.level)
        text = ms_text("%s %d", text.s, (int)trust.level);
    return ms_hash(text.s, strlen(text.s));
}

bool ms_stream_fits(struct ms *ms)
{
    const struct ms_stream *stream = &ms->status.stream;
    if (!stream->receives || !ms_begins(stream->user, "gtm_"))
        return true;
    return ms_same(stream->user, account_of(ms).s) && ms->status.sends_acks == must_ack(ms) &&
           stream->by_gtid && !ms->status.commits_wait &&
           ms->saved.stream ==
               stream_hash(ms, repl_member_find(ms->call->spec, ms->saved.upstream));
}

bool ms_is_draining(const struct ms *ms)
{
    const struct ms_stream *stream = &ms->status.stream;
    return stream->applies && !ms->status.commits_wait &&
           (!ms->mariadb || stream->by_gtid || ms->relay_read);
}

/* gtid_strict_mode has stopped the applier of an errant MariaDB. But its relay log has acknowledged
 * writes, and an operator may have to choose it. Its GTIDs then no longer show that it is errant.
 */
static bool pass_errant_transactions(struct ms *ms)
{
    if (!ms->mariadb || !ms->status.errant || !ms->errant.changes_data || !ms->call->changing)
        return true;
    ms->saved.buried = ms->saved.buried ? ms->saved.buried : ms->status.errant;
    return ms_save(ms) && MS_DO(ms, "SET GLOBAL gtid_strict_mode = OFF");
}

/* The applier starts first: MariaDB drops its relay log when a thread starts while both stand. */
bool ms_seal(struct ms *ms)
{
    const struct ms_status *s = &ms->status;
    const struct ms_stream *stream = &s->stream;
    ms->saved.upstream[0] = '\0'; /* saved later, since a full disk must not prevent a seal */
    if (stream->receives) {
        if (!stream->applies && !stream->delayed && !s->errant &&
            !(ms_disarm(ms) && MS_DO(ms, "START REPLICA SQL_THREAD")) && !ms->session.sql)
            return false;
        if (!MS_DO(ms, "STOP REPLICA IO_THREAD") || !ms_read_status(ms))
            return false;
    }
    bool errant = s->errant;
    if (!ms_drop_harmless_gtids(ms) || !pass_errant_transactions(ms))
        return false;
    if (s->drained || ms_is_draining(ms) || stream->delayed)
        return true;
    if (!ms_disarm(ms) || (stream->applies && !MS_DO(ms, "STOP REPLICA SQL_THREAD")) ||
        !ms_read_status(ms))
        return false;
    struct ms_text error = ms_text("%s", stream->applier_error);
    if (!(ms->mariadb ? ms_recover_relay_log(ms) : MS_DO(ms, "START REPLICA SQL_THREAD")))
        return false;
    return !error.s[0] || errant ||
           ms_fail(ms, GTM_ESTATE, "its applier has stopped: correct that, or rebuild it: %s",
                   error.s);
}

bool ms_drain(struct ms *ms)
{
    if (!ms_seal(ms))
        return false;
    while (ms_read_status(ms)) {
        if (ms->status.drained)
            return true;
        if (!ms->status.stream.applies)
            return ms_fail(ms, GTM_ESTATE, "its applier has stopped: %s",
                           ms->status.stream.applier_error);
        if (!ms_wait(ms, 2, "the rest of its relay log"))
            return false;
    }
    return false;
}

/* MySQL's STOP REPLICA would wait a minute for the rest of a transaction that its primary never
 * sent (bug 96400). An applier that is killed rolls it back at once. */
bool ms_stop_replica(struct ms *ms)
{
    const struct ms_stream *stream = &ms->status.stream;
    bool kills = !ms->mariadb && stream->applies && stream->in_transaction;
    if (kills && !ms_kill_applier(ms, UINT64_MAX))
        return false;
    return !stream->channels ||
           (MS_DO(ms, "STOP REPLICA") && (!kills || MS_DO(ms, "RESET REPLICA")));
}

/* Nobody has acknowledged half a transaction, and the core sends the standby to its primary again.
 */
bool ms_drop_partial_transaction(struct ms *ms)
{
    const struct ms_status *s = &ms->status;
    if (!s->stream.applies || !s->stream.in_transaction || s->stream.connected || !s->drained ||
        s->stream.delayed || !ms_begins(s->stream.user, "gtm_"))
        return true;
    ms->saved.upstream[0] = '\0';
    return MS_DO(ms, "STOP REPLICA IO_THREAD") && ms_read_status(ms) &&
           (!s->drained || (ms_stop_replica(ms) && ms_read_status(ms)));
}

bool ms_make_read_only(struct ms *ms)
{
    return (ms->status.super_read_only || ms_drop_partial_transaction(ms)) &&
           MS_DO(ms, "SET GLOBAL %s = ON", ms->mariadb ? "read_only" : "super_read_only");
}

/* --- following --- */

bool ms_restore_server_id(struct ms *ms)
{
    uint32_t own = ms->saved.server_id;
    if (own && ms->status.server_id == ~own && !MS_DO(ms, "SET GLOBAL server_id = %" PRIu32, own))
        return false;
    ms->saved.server_id = 0;
    return ms_save(ms);
}

/* A replica skips the events with its own server id. It needs them if it was the primary once and
 * has lost some, as by a truncation or a restore. So it has another id until it is past them. */
static bool choose_server_id(struct ms *ms, const struct repl_action *action)
{
    const struct ms_status *s = &ms->status;
    if (!ms_restore_server_id(ms) || !ms_read_status(ms))
        return false;
    if (s->position.timeline >= action->timeline || s->position.lsn >= ms->call->floor.lsn)
        return true;
    ms->saved.server_id = s->server_id;
    return ms_save(ms) && MS_DO(ms, "SET GLOBAL server_id = %" PRIu32, ~s->server_id);
}

static bool change_source(struct ms *ms, int member)
{
    const struct repl_member *to = &ms->call->spec->members[member];
    const char *source = ms->mariadb ? "MASTER" : "SOURCE";
    struct gtm_buf text = {0};
    struct ms_tls tls;
    if (!ms_server_tls_to(ms, member, &tls))
        return false;
    gtm_buf_adds(&text, ms->mariadb ? "CHANGE MASTER TO MASTER_USE_GTID = slave_pos"
                                    : "CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1, "
                                      "GET_SOURCE_PUBLIC_KEY = 1, SOURCE_RETRY_COUNT = 86400");
    gtm_buf_addf(&text, ", %s_HOST = %s, %s_PORT = %u", source, ms_quote(to->host).s, source,
                 to->port);
    gtm_buf_addf(&text, ", %s_USER = %s, %s_PASSWORD = %s", source, ms_quote(account_of(ms).s).s,
                 source, ms_quote(ms_password(ms).s).s);
    gtm_buf_addf(&text, ", %s_CONNECT_RETRY = 1, %s_HEARTBEAT_PERIOD = 0.25", source, source);
    gtm_buf_addf(&text, ", %s_DELAY = %" PRIu32, source, ms->saved.delay_s);
    for (enum ms_tls_key key = 0; key < MS_TLS_KEYS; key++)
        gtm_buf_addf(&text, ", %s_%s = %s", source, ms_tls_names[key],
                     key > MS_SSL_VERIFY  ? ms_quote(tls.values[key]).s
                     : tls.values[key][0] ? "1"
                                          : "0");
    bool good = text.failed ? ms_fail(ms, GTM_ENOMEM, "out of memory") : MS_DO(ms, "%s", text.data);
    gtm_buf_fini(&text);
    return good;
}

/* MariaDB asks for what follows gtid_slave_pos, which lacks what it has written as the primary. */
static bool count_own_writes(struct ms *ms)
{
    struct gtm_buf text = {0};
    if (!ms->mariadb || !ms->status.mine)
        return true;
    ms_gtids_print(&ms->status.executed, &text);
    bool good = text.failed
                    ? ms_fail(ms, GTM_ENOMEM, "out of memory")
                    : MS_DO(ms, "SET GLOBAL gtid_slave_pos = '%s'", text.len ? text.data : "");
    gtm_buf_fini(&text);
    return good;
}

/* The owner's stream is given up only for one that works. It ends before its relay log is applied,
 * so a standby with a long backlog is left sealed, and follows when that is done. */
static bool leave_owners_stream(struct ms *ms, int member, bool *ret_ready)
{
    struct ms_link link = {0};
    bool good = ms_dial(ms, &link, member, MS_DIAL_MS);
    ms_disconnect(&link);
    if (!good || !ms_save(ms) || !ms_seal(ms))
        return false;
    ms_set_timeout(ms, DRAIN_MS);
    *ret_ready = ms->status.stream.delayed || ms_drain(ms);
    ms_set_timeout(ms, MS_ACT_MS);
    return true;
}

/* MySQL starts no stream while its records do not match its relay log, as after a crash. A reset
 * gives up what that log had (M4), and a delay too, so a delayed standby is left to its owner. */
static bool start_stream(struct ms *ms)
{
    if (MS_DO(ms, "START REPLICA"))
        return true;
    if (ms->session.error != BAD_RELAY_LOG || ms->status.stream.delayed)
        return false;
    ms->saved.forgot = true;
    return ms_save(ms) && MS_DO(ms, "RESET REPLICA") && MS_DO(ms, "START REPLICA");
}

bool ms_follow(struct ms *ms, const struct repl_action *action)
{
    const struct ms_status *s = &ms->status;
    const struct repl_member *to = &ms->call->spec->members[action->member];
    bool ready = true;
    if (!ms->call->password)
        return ms_fail(ms, GTM_ESTATE, "the password of replication is not known yet");
    if (!ms_read_status(ms) || !ms_read_check(ms))
        return false;
    /* Commits may be waiting for this stream, so a move puts off all that can wait. */
    if ((!ms->call->moving || !ms->has_plugins || !s->read_only) && !ms_is_set_up(ms, false) &&
        !ms_set_up(ms, false))
        return false;
    if (s->stream.receives &&
        !(ms_begins(s->stream.user, "gtm_") ? ms_seal(ms)
                                            : leave_owners_stream(ms, action->member, &ready)))
        return false;
    if (!ready)
        return true;
    if (!ms_read_status(ms) || (!s->drained && !s->stream.delayed && !ms_drain(ms)) ||
        !ms_disarm(ms) || !ms_stop_replica(ms) || !choose_server_id(ms, action) ||
        !count_own_writes(ms) ||
        !MS_DO(ms, "SET GLOBAL %s = %d", ms_variable(ms, "rpl_semi_sync_slave_enabled").s,
               must_ack(ms)) ||
        !change_source(ms, action->member))
        return false;
    ms->relay_read = false;
    ms->reach = ms->progress_ms = 0;
    gtm_buf_clear(&ms->relayed);
    ms->saved.began = ms->server.start_ticks;
    ms->saved.stream = stream_hash(ms, action->member);
    ms->saved.strangers = ms->saved.unconfirmed = false;
    ms->saved.ahead =
        ms->call->primary >= 0 && ms->call->primary != action->member ? ms->call->timeline : 0;
    MS_FMT(ms->saved.upstream, "%s", to->name);
    if (start_stream(ms))
        return ms_save(ms);
    ms->saved.upstream[0] = '\0';
    return false;
}

/* A replica that connects by GTID does not acknowledge what it holds already. Commits that wait for
 * that would wait for ever, since the primary logs nothing behind them. But a request for the log
 * from a file and offset acknowledges all before it. This one says only what the stream has read,
 * and uses the stream's account, so it is a voter's acknowledgement like any other (M2). */
void ms_acknowledge_again(struct ms *ms, const struct repl_database *db)
{
    const struct ms_stream *stream = &ms->status.stream;
    uint64_t now_ms = gtm_boot_ms(), at = stream->source_offset;
    ms->ack_refused &= db->streaming && at == ms->idle_at;
    if (!db->streaming || db->upstream < 0 || db->upstream != ms->call->primary ||
        !ms->status.sends_acks || !ms_begins(stream->user, MS_VOTER_PREFIX) || ms->saved.forgot ||
        at != ms->idle_at) {
        ms->idle_at = at;
        ms->idle_ms = now_ms;
        ms->repeat_ms = IDLE_MS;
    }
    if (now_ms - ms->idle_ms < ms->repeat_ms || at > UINT32_MAX)
        return;
    /* COM_BINLOG_DUMP: the offset, the flag not to wait for more, a server id, and the file. MySQL
     * counts acknowledgements by that id. MariaDB would end the stream that has it. */
    unsigned char request[10 + sizeof(stream->source_file)] = {[4] = 1};
    for (unsigned i = 0; i < 4; i++) {
        request[i] = (unsigned char)(at >> 8 * i);
        request[6 + i] = ms->mariadb ? 0 : (unsigned char)(ms->status.server_id >> 8 * i);
    }
    struct ms_link link = {0};
    memcpy(request + 10, stream->source_file, sizeof(stream->source_file));
    /* A thread pool that the waiting commits have stalled needs up to a second for each statement,
     * so the login names the schema. */
    bool dialled =
        ms_dial_as(ms, &link, stream->user, stream->host, MS_ACK_SCHEMA, db->upstream, MS_READ_MS);
    ms_set_timeout(ms, MS_READ_MS);
    bool ready =
        dialled &&
        ms_run(ms, &link, NULL,
               "SET @rpl_semi_sync_slave = 1, @rpl_semi_sync_replica = 1, "
               "@mariadb_slave_capability = 4, @master_binlog_checksum = @@global.binlog_checksum, "
               "@source_binlog_checksum = @@global.binlog_checksum");
    if (ready)
        link.sql->methods->db_command(link.sql, COM_BINLOG_DUMP, (const char *)request,
                                      10 + strlen(stream->source_file), false, NULL);
    link.pending = true;
    ms_disconnect(&link);
    ms_set_timeout(ms, MS_READ_MS);
    ms->idle_ms = gtm_boot_ms();
    ms->ack_refused = link.error == MS_TOO_MANY_CONNECTIONS;
    /* A try that fails holds up this inspection, but writes may hang until one succeeds. */
    uint64_t most_ms = ready ? IDLE_MAX_MS : FAILED_MAX_MS;
    if (!ms->ack_refused)
        ms->repeat_ms = ms->repeat_ms < most_ms / 2 ? 2 * ms->repeat_ms : most_ms;
}
