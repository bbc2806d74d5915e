/* SPDX-License-Identifier: Apache-2.0
 *
 * One reading of the server: ms->status at each inspection, and ms->check once a second.
 */
#include "gtm/base/str.h"
#include "replication/driver/mysql/mysql_int.h"

#define OPTIONS_MS 30000u

static bool is_on(const char *value)
{
    return ms_same_value(value, "ON");
}

bool ms_find_plugins(struct ms *ms)
{
    MYSQL_RES *result;
    if (!MS_GET(ms, &result, "SHOW GLOBAL VARIABLES LIKE 'rpl\\_semi\\_sync\\_%%\\_enabled'"))
        return false;
    const char *first = ms_cell(result, 0, 0);
    ms->has_plugins = mysql_num_rows(result) == 2;
    ms->old_names = strstr(first, "master") || strstr(first, "slave");
    mysql_free_result(result);
    return true;
}

static bool add_gtids(struct ms *ms, struct ms_gtids *set, const char *text)
{
    return ms_gtids_add(set, text, ms->mariadb) ||
           ms_fail(ms, GTM_ELIMIT,
                   "its agent cannot read its GTIDs, or they have more than %u origins: %.80s",
                   MS_ORIGINS_MAX, text);
}

/* --- the stream --- */

static void take_tls(MYSQL_RES *row, struct ms_stream *stream)
{
    static const char *const columns[MS_TLS_KEYS] = {
        "Master_SSL_Allowed", "Master_SSL_Verify_Server_Cert",
        "Master_SSL_CA_File", "Master_SSL_CA_Path",
        "Master_SSL_Cert",    "Master_SSL_Key",
        "Master_SSL_Crl",     "Master_SSL_Cipher"};
    for (enum ms_tls_key key = 0; is_on(ms_column(row, columns[MS_SSL])) && key < MS_TLS_KEYS;
         key++) {
        const char *value = ms_column(row, columns[key]);
        size_t len = strlen(stream->options);
        if (key <= MS_SSL_VERIFY)
            value = is_on(value) ? "1" : "";
        /* Some versions of MariaDB show the CA's file in that column. */
        if (value[0] && !(key == MS_SSL_CRL && ms_same(value, ms_column(row, columns[MS_SSL_CA]))))
            ms_fmt(stream->options + len, sizeof(stream->options) - len, "%s%s=%s", len ? " " : "",
                   ms_tls_names[key], value);
    }
}

static void take_stream(const struct ms *ms, MYSQL_RES *row, struct ms_stream *stream)
{
    static const char *const filters[] = {"Replicate_Do_DB",         "Replicate_Ignore_DB",
                                          "Replicate_Do_Table",      "Replicate_Ignore_Table",
                                          "Replicate_Wild_Do_Table", "Replicate_Wild_Ignore_Table",
                                          "Replicate_Rewrite_DB",    "Replicate_Ignore_Server_Ids",
                                          "Replicate_Do_Domain_Ids", "Replicate_Ignore_Domain_Ids"};
    const char *receiver = ms_column(row, "Slave_IO_Running");
    stream->named = ms_column(row, ms->mariadb ? "Connection_name" : "Channel_Name")[0];
    stream->receives = !ms_same(receiver, "No");
    stream->connected = ms_same(receiver, "Yes");
    stream->applies = ms_same(ms_column(row, "Slave_SQL_Running"), "Yes");
    stream->by_gtid = ms->mariadb ? !ms_same(ms_column(row, "Using_Gtid"), "No")
                                  : is_on(ms_column(row, "Auto_Position"));
    stream->delay_s = (uint32_t)ms_number(ms_column(row, "SQL_Delay"));
    stream->behind_s = ms_number(ms_column(row, "Seconds_Behind_Master"));
    stream->delayed = stream->delay_s > 0;
    stream->in_transaction =
        !ms_same(ms_column(row, "Read_Master_Log_Pos"), ms_column(row, "Exec_Master_Log_Pos"));
    MS_FMT(stream->source_file, "%s", ms_column(row, "Master_Log_File"));
    stream->source_offset = ms_number(ms_column(row, "Read_Master_Log_Pos"));
    MS_FMT(stream->relay_file, "%s", ms_column(row, "Relay_Log_File"));
    for (size_t i = 0; i < sizeof(filters) / sizeof(filters[0]); i++)
        stream->filtered |= ms_column(row, filters[i])[0] != '\0';
    MS_FMT(stream->host, "%s", ms_column(row, "Master_Host"));
    MS_FMT(stream->user, "%s", ms_column(row, "Master_User"));
    MS_FMT(stream->origin, "%s", ms_column(row, ms->mariadb ? "Master_Server_Id" : "Master_UUID"));
    stream->port = (uint16_t)ms_number(ms_column(row, "Master_Port"));
    stream->receiver_errno = (unsigned)ms_number(ms_column(row, "Last_IO_Errno"));
    stream->applier_errno = (unsigned)ms_number(ms_column(row, "Last_SQL_Errno"));
    MS_FMT(stream->receiver_error, "%s", ms_column(row, "Last_IO_Error"));
    MS_FMT(stream->applier_error, "%s", ms_column(row, "Last_SQL_Error"));
    stream->progress = ms_number(ms_column(row, "Read_Master_Log_Pos")) +
                       ms_number(ms_column(row, "Slave_received_heartbeats"));
    take_tls(row, stream);
}

/* Before the executed set, so that `drained` is never true too early. */
static bool read_stream(struct ms *ms)
{
    struct ms_status *s = &ms->status;
    MYSQL_RES *row;
    if (ms->stopper.pending && ms_is_answered(&ms->stopper, 0)) {
        ms_disconnect(&ms->stopper);
        if (!MS_DO(ms, "RESET REPLICA ALL"))
            return false;
    }
    if (ms->stopper.pending) {
        s->stream = (struct ms_stream){0};
        s->received.count = 0;
        s->drained = true;
        return true;
    }
    if (!MS_GET(ms, &row, ms->mariadb ? "SHOW ALL SLAVES STATUS" : "SHOW REPLICA STATUS"))
        return false;
    s->stream = (struct ms_stream){.channels = (unsigned)mysql_num_rows(row)};
    s->received.count = 0;
    s->drained = true;
    if (s->stream.channels)
        take_stream(ms, row, &s->stream);
    else /* an operator may have given up its relay log */
        gtm_buf_clear(&ms->relayed);
    const char *received = ms_column(row, ms->mariadb ? "Gtid_IO_Pos" : "Retrieved_Gtid_Set");
    /* MariaDB forgets that position at a restart, and does not keep it without GTIDs. */
    if (ms->mariadb && s->stream.channels && !ms->relay_read)
        s->drained = s->stream.by_gtid && (received[0] || s->stream.receives || s->stream.applies);
    bool good = add_gtids(ms, &s->received, received) &&
                add_gtids(ms, &s->received, ms->relayed.len ? ms->relayed.data : "");
    mysql_free_result(row);
    if (!good || ms->mariadb || !s->stream.channels)
        return good;
    if (!MS_GET(ms, &row,
                "SELECT COUNT_RECEIVED_HEARTBEATS, GTID_SUBSET(RECEIVED_TRANSACTION_SET, "
                "@@global.gtid_executed) "
                "FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''"))
        return false;
    s->stream.progress += ms_number(ms_cell(row, 0, 0));
    s->drained = is_on(ms_cell(row, 0, 1));
    mysql_free_result(row);
    return true;
}

/* --- the position (M1) --- */

/* The primary publishes "TIMELINE SERVER_ID POSITION". A domain that it lacks is left from another
 * source, unless the primary has begun that one since. `its` is an empty set. */
static void compare_domains(struct ms *ms, struct ms_gtids *its)
{
    struct ms_status *s = &ms->status;
    char *at = NULL;
    s->lacks_domain = false;
    if (s->mine)
        ms->saved.errant = 0;
    if (s->mine || !ms->call->peers ||
        strtoul(ms->call->peers->clients, &at, 10) != s->position.timeline)
        return;
    uint64_t primary = strtoull(at, &at, 10);
    if (!ms_gtids_add(its, at, true))
        return;
    ms->saved.errant = 0;
    for (const struct ms_origin *o = s->executed.origins;
         o < s->executed.origins + s->executed.count; o++)
        if (o->server_id != primary && !ms_gtids_find(its, o->key)->last)
            ms->saved.errant += o->transactions;
    for (size_t i = 0; i < its->count; i++)
        s->lacks_domain |= !ms_gtids_find(&s->executed, its->origins[i].key)->last;
}

/* MariaDB counts what a replica has applied apart from what is in its binary log. An entry of its
 * own there, beyond what it has applied, is errant. gtid_strict_mode keeps that entry the last. */
static bool take_mariadb_sets(struct ms *ms, const char *applied, const char *logged)
{
    struct ms_status *s = &ms->status;
    struct ms_gtids *log = gtm_calloc(1, sizeof(*log));
    bool own = s->mine || (!s->stamped && !s->stream.channels);
    bool good = (log || ms_fail(ms, GTM_ENOMEM, "out of memory")) &&
                add_gtids(ms, &s->executed, applied) &&
                add_gtids(ms, own ? &s->executed : log, logged);
    s->errant = 0;
    for (size_t i = 0; good && log && i < log->count; i++) {
        uint64_t last = ms_gtids_find(&s->executed, log->origins[i].key)->last;
        if (log->origins[i].server_id == s->server_id && log->origins[i].last > last)
            s->errant += log->origins[i].last - last;
    }
    if (good && log) {
        log->count = 0;
        compare_domains(ms, log);
    }
    s->errant = (s->errant || s->mine ? s->errant : ms->saved.buried) + ms->saved.errant +
                ms->saved.strayed;
    gtm_free(log);
    s->drained &= ms_gtids_reach(&s->executed, &s->received) == ms_gtids_count(&s->executed);
    return good;
}

/* The last result stands while there is no digest of its timeline to compare with. */
static bool take_mysql_set(struct ms *ms, const char *executed)
{
    struct ms_status *s = &ms->status;
    if (!add_gtids(ms, &s->executed, executed))
        return false;
    if (ms->call->peers && ms_number(ms->call->peers->clients) == s->position.timeline)
        MS_FMT(ms->digest, "%s", ms->call->peers->clients);
    if (s->mine)
        ms->saved.errant = 0;
    else
        ms_digest_excess(ms->digest, s->position.timeline, &s->executed, &s->received,
                         &ms->saved.errant);
    s->errant = ms->saved.errant;
    return true;
}

static bool read_position(struct ms *ms)
{
    struct ms_status *s = &ms->status;
    struct ms_text semi = ms_text("@@%s, @@%s", ms_variable(ms, "rpl_semi_sync_master_enabled").s,
                                  ms_variable(ms, "rpl_semi_sync_slave_enabled").s);
    MYSQL_RES *row;
    if (!MS_GET(ms, &row, "SELECT @@read_only, @@global.server_id, %s, %s",
                ms->has_plugins ? semi.s : "0, 0",
                ms->mariadb ? "0, @@global.server_id, @@gtid_binlog_pos, @@gtid_slave_pos"
                            : "@@super_read_only, @@server_uuid, @@global.gtid_executed"))
        return false;
    s->read_only = !ms_same_value(ms_cell(row, 0, 0), "OFF"); /* MariaDB 12 has several degrees */
    s->server_id = (uint32_t)ms_number(ms_cell(row, 0, 1));
    s->commits_wait = is_on(ms_cell(row, 0, 2));
    s->sends_acks = is_on(ms_cell(row, 0, 3));
    s->super_read_only = is_on(ms_cell(row, 0, 4));
    MS_FMT(s->origin, "%s", ms_cell(row, 0, 5));
    s->executed.count = 0;
    /* After the executed set: then no count beyond a fork is given with the timeline before it. */
    bool good = add_gtids(ms, &s->executed, ms_cell(row, 0, 6)) &&
                add_gtids(ms, &s->executed, ms_cell(row, 0, 7)) &&
                ms_read_generation(ms, ms_gtids_count(&s->executed));
    s->executed.count = 0;
    good = good && (ms->mariadb ? take_mariadb_sets(ms, ms_cell(row, 0, 7), ms_cell(row, 0, 6))
                                : take_mysql_set(ms, ms_cell(row, 0, 6)));
    mysql_free_result(row);
    uint64_t count = ms_gtids_count(&s->executed), uncounted = ms->saved.errant;
    if (count > s->position.lsn + uncounted)
        s->position.lsn = count - uncounted;
    s->errant += ms_count_after_handover(ms);
    return good;
}

struct repl_position ms_received_position(const struct ms *ms)
{
    const struct ms_status *s = &ms->status;
    uint64_t unapplied =
        ms_gtids_reach(&s->executed, &s->received) - ms_gtids_reach(&s->executed, &s->executed);
    return (struct repl_position){s->position.timeline, s->position.lsn + unapplied};
}

bool ms_read_status(struct ms *ms)
{
    if (!ms_find_server(ms))
        return false;
    if (!ms->server.start_ticks)
        return ms_fail(ms, GTM_ESTATE, "the server does not run");
    if (!ms_connect(ms, &ms->session))
        return false;
    ms->answered = true;
    ms->launched = false;
    ms->status.asked_ms = gtm_boot_ms();
    if ((!ms->saved.resetting || ms_finish_reset(ms)) && read_stream(ms) && read_position(ms))
        return true;
    ms_disconnect(&ms->session); /* a plugin may have gone, and a login finds that out */
    return false;
}

/* --- the check --- */

static int member_of(const struct ms *ms, const char *account)
{
    char name[MS_ACCOUNT_BYTES];
    for (int m = 0; m < ms->call->spec->members_count; m++)
        if (ms_same(account, ms_voter_account(ms->call->spec->members[m].name, name)))
            return m;
    return REPL_NOBODY;
}

#define MARIADB_ACCOUNT                                                                   \
    "JSON_EXTRACT(Priv, '$.account_locked') = 'true', CONCAT_WS(' ', JSON_EXTRACT(Priv, " \
    "'$.access', '$.plugin', '$.authentication_string', '$.password_last_changed', "      \
    "'$.password_lifetime', '$.ssl_type', '$.max_questions', '$.max_connections', "       \
    "'$.max_user_connections')"
#define MYSQL_ACCOUNT                                                                            \
    "account_locked = 'Y', CONCAT_WS(' ', Repl_slave_priv, References_priv, "                    \
    "HEX(authentication_string), password_expired, password_lifetime, ssl_type, max_questions, " \
    "max_connections, max_user_connections, (SELECT COUNT(*) FROM mysql.global_grants g WHERE "  \
    "g.USER = u.User)"

/* A dump drops and fills the grant tables, while the server goes on with the accounts that it has
 * in memory. The last reading stands meanwhile. */
static bool read_accounts(struct ms *ms, struct ms_check *check)
{
    MYSQL_RES *rows;
    if (!MS_GET(ms, &rows,
                "SELECT IF(Host = '%%', User, ''), %s, (SELECT COUNT(*) FROM mysql.db d WHERE "
                "d.User = u.User AND d.Select_priv = 'Y' AND d.Insert_priv = 'Y')) FROM mysql.%s u "
                "WHERE User LIKE 'gtm\\_%%' OR User = SUBSTRING_INDEX(CURRENT_USER(), '@', 1)",
                ms->mariadb ? MARIADB_ACCOUNT : MYSQL_ACCOUNT,
                ms->mariadb ? "global_priv" : "user") &&
        !ms_lacks_table(&ms->session))
        return false;
    size_t count = rows ? mysql_num_rows(rows) : 0;
    if (!count) {
        check->own_account = ms->check.own_account;
        check->has_account = ms->check.has_account;
        check->present = ms->check.present;
        check->unlocked = ms->check.unlocked;
        check->definitions = ms->check.definitions;
    }
    for (size_t i = 0; i < count; i++) {
        const char *account = ms_cell(rows, i, 0), *definition = ms_cell(rows, i, 2);
        int m = member_of(ms, account);
        bool locked = is_on(ms_cell(rows, i, 1));
        check->has_account |= ms_same(account, MS_ACCOUNT) && !locked;
        check->has_strays |= m < 0 && ms_begins(account, MS_VOTER_PREFIX);
        check->present |= repl_bit(m);
        check->unlocked |= locked ? 0 : repl_bit(m);
        if (m >= 0 || ms_same(account, MS_ACCOUNT))
            check->definitions += ms_hash(definition, strlen(definition));
        else
            check->own_account += ms_hash(definition, strlen(definition)) + locked;
    }
    mysql_free_result(rows);
    return true;
}

/* A copy of a standby has that one's account, but a server id of its own. */
static bool count_voter_streams(struct ms *ms, struct ms_check *check)
{
    MYSQL_RES *rows = NULL;
    if (check->dumping && !MS_GET(ms, &rows, ms->mariadb ? "SHOW SLAVE HOSTS" : "SHOW REPLICAS"))
        return false;
    for (uint32_t set = check->dumping; set; set &= set - 1) {
        uint32_t id = ms->call->server_ids[__builtin_ctz(set)], temporary = ~id;
        bool attached = !id;
        for (size_t i = 0; i < mysql_num_rows(rows); i++) {
            uint32_t its = (uint32_t)ms_number(ms_cell(rows, i, 0));
            attached |= its == id || its == temporary;
        }
        check->voter_streams += attached;
    }
    mysql_free_result(rows);
    return true;
}

static bool read_streams(struct ms *ms, struct ms_check *check)
{
    MYSQL_RES *rows;
    if (!MS_GET(ms, &rows,
                "SELECT USER, SUM(NOT DB <=> '" MS_ACK_SCHEMA
                "') FROM information_schema.PROCESSLIST "
                "WHERE COMMAND LIKE 'Binlog Dump%%' GROUP BY 1 ORDER BY 1 LIMIT 1000"))
        return false;
    for (size_t i = 0; i < mysql_num_rows(rows); i++) {
        const char *account = ms_cell(rows, i, 0);
        int m = member_of(ms, account);
        check->dumping |= repl_bit(m);
        check->doubled |= ms_number(ms_cell(rows, i, 1)) > 1 ? repl_bit(m) : 0;
        /* A member that has just reconnected has its former stream for a moment. */
        if (m < 0 ? !ms_same(account, MS_ACCOUNT)
                  : (check->doubled & ms->check.doubled & repl_bit(m)) != 0)
            gtm_str_append(check->readers, sizeof(check->readers), "%s%s",
                           *check->readers ? ", " : "", account);
    }
    mysql_free_result(rows);
    if (!MS_GET(
            ms, &rows,
            "SELECT IS_USED_LOCK('" MS_COPY_LOCK
            "'), (SELECT COUNT(*) FROM information_schema.TABLES "
            "WHERE TABLE_SCHEMA = 'gtm' AND TABLE_NAME IN ('generation', 'heartbeat', 'ledger')), "
            "(SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE DB = 'gtm' AND (COMMAND <> "
            "'Sleep' OR TIME < 3)), (SELECT SUBSTRING_INDEX(TABLE_COMMENT, '" MS_MARK_COMMENT
            "', -1) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'gtm' AND TABLE_NAME = "
            "'ledger'), "
            "(SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE '" MS_SCAN_COMMENT
            "%%')"))
        return false;
    check->copy_wanted = ms_cell(rows, 0, 0)[0];
    check->has_tables = ms_number(ms_cell(rows, 0, 1)) == 3;
    check->tables_in_use = ms_number(ms_cell(rows, 0, 2));
    check->mark = ms_number(ms_cell(rows, 0, 3)) & UINT64_MAX >> 2; /* mind.json takes no more */
    check->scans = ms_number(ms_cell(rows, 0, 4));
    mysql_free_result(rows);
    return count_voter_streams(ms, check);
}

static bool read_counters(struct ms *ms, struct ms_check *check)
{
    if (!MS_GET(
            ms, &check->counters,
            "SHOW GLOBAL STATUS WHERE Variable_name LIKE 'Rpl\\_semi\\_sync%%' OR Variable_name IN "
            "('Uptime', 'Com_create_table', 'Com_alter_table', 'Com_drop_table', "
            "'Com_rename_table', "
            "'Com_drop_db', 'Com_alter_event')"))
        return false;
    for (size_t i = 0; i < mysql_num_rows(check->counters); i++)
        if (ms_begins(ms_cell(check->counters, i, 0), "Com_"))
            check->schema_changes += ms_number(ms_cell(check->counters, i, 1));
    return true;
}

#define VARIABLES                                                                                  \
    "'log_bin', 'binlog_format', 'gtid_mode', 'log_slave_updates', 'log_replica_updates', "        \
    "'replica_preserve_commit_order', 'sync_binlog', 'innodb_flush_log_at_trx_commit', "           \
    "'wsrep_on', "                                                                                 \
    "'group_replication_group_name', 'skip_networking', 'bind_address', "                          \
    "'require_secure_transport', "                                                                 \
    "'sync_relay_log', 'gtid_strict_mode', 'slave_net_timeout', 'replica_net_timeout', "           \
    "'sql_mode', "                                                                                 \
    "'character_set_server', 'collation_server', 'lower_case_table_names', 'max_allowed_packet', " \
    "'time_zone', 'clone_valid_donor_list', 'event_scheduler', 'ssl_ca', 'ssl_cert', "             \
    "'slave_skip_errors', 'replica_skip_errors', 'init_connect', 'offline_mode', "                 \
    "'gtid_domain_id', 'max_connections', 'thread_handling', 'thread_pool_stall_limit', "          \
    "'userstat', 'max_connect_errors', 'log_bin_basename', 'innodb_log_group_home_dir'"

bool ms_read_check(struct ms *ms)
{
    struct ms_check check = {.at_ms = gtm_boot_ms()};
    if (ms->check.at_ms && check.at_ms - ms->check.at_ms < MS_CHECK_MS)
        return true;
    bool good = MS_GET(ms, &check.variables,
                       "SHOW GLOBAL VARIABLES WHERE Variable_name IN (" VARIABLES
                       ") OR Variable_name LIKE 'rpl\\_semi\\_sync%%'") &&
                read_counters(ms, &check) && read_accounts(ms, &check) && read_streams(ms, &check);
    struct ms_check *unused = good ? &ms->check : &check;
    mysql_free_result(unused->variables);
    mysql_free_result(unused->counters);
    if (!good)
        return false;
    ms_read_backlog(ms, &check);
    check.surplus_checks = ms->check.surplus_checks + 1;
    ms->check = check;
    if (ms_counter(ms, "rpl_semi_sync_master_clients") <= check.voter_streams)
        ms->check.surplus_checks = 0;
    if (!ms->call->moving && check.at_ms - ms->options_ms > OPTIONS_MS)
        ms_read_options(ms);
    return true;
}

/* Before its first stamp, a server shows by its GTIDs or its stream whose copy it is. */
static uint64_t id_of(const struct ms *ms, uint32_t origin)
{
    return (uint64_t)(ms_hash(ms->call->spec->name, strlen(ms->call->spec->name)) >> 2 | 1u) << 32 |
           origin;
}

uint64_t ms_system_id(const struct ms *ms)
{
    const struct ms_status *s = &ms->status;
    const char *profile = ms->call->primary_profile;
    uint64_t wanted = ms->call->system_id ? ms->call->system_id : ms_number(profile ? profile : "");
    if (s->stamped)
        return s->system_id;
    /* Every second MariaDB has the server id 1. A real standby gets the stamp by its own stream. */
    if (ms->mariadb && ms->call->system_id && ms->call->primary != ms->call->me &&
        !ms->saved.accounts && !ms->saved.torn)
        return ms->call->system_id ^ UINT64_C(1) << 32;
    bool related = id_of(ms, ms_hash(s->stream.origin, strlen(s->stream.origin))) == wanted;
    for (const struct ms_origin *o = s->executed.origins;
         o < s->executed.origins + s->executed.count; o++) {
        struct ms_text server = ms_text("%" PRIu32, o->server_id);
        related |= id_of(ms, ms->mariadb ? ms_hash(server.s, strlen(server.s)) : o->key) == wanted;
    }
    return related ? wanted : id_of(ms, ms_hash(s->origin, strlen(s->origin)));
}
