/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm adds to a server: plugins, accounts, three tables and a few settings. Only the tables
 * are replicated. Each agent makes the accounts on its own server, so locking one waits for nobody.
 */
#include "replication/driver/mysql/mysql_int.h"

#define PLUGIN_EXISTS 1125u
#define CANNOT_ALTER  1396u
#define READS         "SELECT, SHOW VIEW, TRIGGER, EVENT" /* the last two show the definitions */
#define ALTERED_MS    2000u /* a dump may be filling the grant tables */

/* The last four are set only while they have the server's default, which assumes direct clients,
 * a LAN or patience. While commits wait, a thread pool delays each statement and login by its stall
 * limit. */
static const struct setting {
    const char *name, *value, *instead_of;
    bool sync;
} settings[] = {
    {"gtid_strict_mode", "ON", NULL, false},
    {"userstat", "ON", NULL, false}, /* for unlogged.c */
    {"sync_relay_log", "1", NULL, true},
    {"sync_binlog", "1", NULL, true},
    {"max_connect_errors", "4294967295", "100", false}, /* this also lifts a block */
    {"slave_net_timeout", "8", "60", false},
    {"rpl_semi_sync_slave_kill_conn_timeout", "1", "5", true},
    {"thread_pool_stall_limit", "20", "500", true},
    {0},
};

bool ms_risks_host_blocks(const struct ms *ms)
{
    return ms->call->proxied ||
           (ms->mariadb && ms_same_value(ms_setting(ms, "require_secure_transport"), "ON"));
}

static bool is_due(const struct ms *ms, const struct setting *s)
{
    const char *value = ms_setting(ms, s->name);
    if (ms_begins(s->name, "sync_") && ms_accepts(ms, REPL_DEFECT_FLUSH))
        return false;
    if (ms_same(s->name, "max_connect_errors") && !ms_risks_host_blocks(ms))
        return false;
    if (ms_same(s->name, "gtid_strict_mode") && ms->saved.buried)
        return false;
    if (ms_begins(s->name, "thread_pool") &&
        !ms_same(ms_setting(ms, "thread_handling"), "pool-of-threads"))
        return false;
    return value[0] && (!s->sync || ms->call->spec->acks) &&
           (s->instead_of ? ms_same(value, s->instead_of) : !ms_same_value(value, s->value));
}

static bool runs_events(const struct ms *ms)
{
    return ms_same_value(ms_setting(ms, "event_scheduler"), "ON");
}

bool ms_resume_events(struct ms *ms)
{
    if (ms->saved.events_paused && MS_DO(ms, "SET GLOBAL event_scheduler = ON"))
        ms->saved.events_paused = false;
    return !ms->saved.events_paused;
}

/* A copy has the primary's events enabled, and MySQL would run them meanwhile. */
bool ms_lift_lock(struct ms *ms)
{
    if (!ms->status.super_read_only)
        return true;
    if (!ms_drop_partial_transaction(ms)) /* ms_restore_lock would wait for it */
        return false;
    ms->saved.events_paused |= runs_events(ms);
    return (!runs_events(ms) || (ms_save(ms) && MS_DO(ms, "SET GLOBAL event_scheduler = OFF"))) &&
           ms_stop_privileged_writes(ms) && MS_DO(ms, "SET GLOBAL super_read_only = OFF");
}

bool ms_restore_lock(struct ms *ms)
{
    if (!ms->status.super_read_only)
        return true;
    if (!MS_DO(ms, "SET GLOBAL super_read_only = ON") || !ms_restore_session_default(ms))
        return false;
    ms_resume_events(ms);
    ms->check.at_ms = 0;
    return ms_read_check(ms);
}

/* --- plugins --- */

static bool lacks_plugins(struct ms *ms)
{
    bool clones = false;
    for (size_t i = 0; i < mysql_num_rows(ms->check.variables); i++)
        clones |= ms_same(ms_cell(ms->check.variables, i, 0), "clone_valid_donor_list");
    return !ms->mariadb && (!ms->has_plugins || !clones);
}

static bool install_plugins(struct ms *ms)
{
    const char *source = ms->old_names ? "master" : "source",
               *replica = ms->old_names ? "slave" : "replica";
    const struct ms_text plugins[] = {
        ms_text("rpl_semi_sync_%s SONAME 'semisync_%s.so'", source, source),
        ms_text("rpl_semi_sync_%s SONAME 'semisync_%s.so'", replica, replica),
        {"clone SONAME 'mysql_clone.so'"}};
    for (size_t i = 0; i < 3; i++)
        if (!MS_DO(ms, "INSTALL PLUGIN %s", plugins[i].s) && ms->session.error != PLUGIN_EXISTS)
            return false;
    ms->check.at_ms = 0;
    return ms_find_plugins(ms) && ms_read_check(ms);
}

/* --- accounts --- */

static uint16_t protection_of(struct ms *ms)
{
    struct ms_tls tls;
    if (!ms_tls(ms, &tls) || !tls.values[MS_SSL][0])
        return 0;
    return tls.values[MS_SSL_CERT][0] ? REPL_BY_TLS | REPL_BY_CERTIFICATE : REPL_BY_TLS;
}

/* The accounts ask for what all members can do, and go on asking while one is away. */
static uint16_t demands_due(struct ms *ms)
{
    return protection_of(ms) & (ms->saved.demands | (ms->call->peers ? ms->call->peers->met : 0));
}

static uint32_t accounts_hash(struct ms *ms)
{
    struct ms_text text = ms_text("%.12s %u " READS, ms_password(ms).s, demands_due(ms));
    return ms_hash(text.s, strlen(text.s)) | 1u;
}

static uint32_t other_members(const struct ms *ms)
{
    return (UINT32_MAX >> (REPL_MEMBERS_MAX - ms->call->spec->members_count)) &
           ~repl_bit(ms->call->me);
}

/* A standby lets all in, so that they can attach before its promotion. */
static bool lacks_accounts(struct ms *ms, bool primary)
{
    const struct ms_check *check = &ms->check;
    return ms_has_lasted(&ms->altered_ms, check->definitions != ms->saved.definitions,
                         ALTERED_MS) ||
           !check->has_account || check->has_strays ||
           (other_members(ms) & ~(primary ? check->present : check->unlocked)) ||
           ms->saved.accounts != accounts_hash(ms);
}

/* MariaDB's password_reuse_check refuses even the password that an account has. */
static bool has_password_already(struct ms *ms, const char *name)
{
    MYSQL_RES *row = NULL;
    if (ms->mariadb && ms->session.error == CANNOT_ALTER)
        MS_GET(ms, &row,
               "SELECT COUNT(*) FROM mysql.user WHERE User = %s AND Host = '%%' AND "
               "BINARY authentication_string = PASSWORD(%s)",
               ms_quote(name).s, ms_quote(ms_password(ms).s).s);
    bool has = ms_number(ms_cell(row, 0, 0));
    mysql_free_result(row);
    return has;
}

static bool make_account(struct ms *ms, const char *name, const char *lock, const char *privileges)
{
    uint16_t demands = demands_due(ms);
    const char *tls = demands & REPL_BY_CERTIFICATE ? "X509" : demands ? "SSL" : "NONE";
    struct ms_text password = ms_quote(ms_password(ms).s),
                   account = ms_text("%s@'%%'", ms_quote(name).s);
    struct ms_text rules =
        ms_text("REQUIRE %s WITH MAX_QUERIES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0 "
                "MAX_USER_CONNECTIONS 0 PASSWORD EXPIRE NEVER %s %s",
                tls, ms->mariadb ? "" : "PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY", lock);
    return MS_DO(ms, "CREATE USER IF NOT EXISTS %s IDENTIFIED BY %s ACCOUNT LOCK", account.s,
                 password.s) &&
           MS_DO(ms, "GRANT %s ON *.* TO %s", privileges, account.s) &&
           (MS_DO(ms, "ALTER USER %s IDENTIFIED BY %s %s", account.s, password.s, rules.s) ||
            (has_password_already(ms, name) && MS_DO(ms, "ALTER USER %s %s", account.s, rules.s)));
}

/* Their sessions end too: a dropped account keeps those that it has. */
static bool drop_strays(struct ms *ms)
{
    struct gtm_buf members = {0};
    char name[MS_ACCOUNT_BYTES];
    MYSQL_RES *rows = NULL;
    gtm_buf_adds(&members, "USER LIKE 'gtm\\_voter\\_%' AND USER NOT IN (''");
    for (int m = 0; m < ms->call->spec->members_count; m++)
        gtm_buf_addf(&members, ", %s",
                     ms_quote(ms_voter_account(ms->call->spec->members[m].name, name)).s);
    gtm_buf_adds(&members, ")");
    bool good =
        (!members.failed || ms_fail(ms, GTM_ENOMEM, "out of memory")) &&
        MS_GET(ms, &rows, "SELECT User FROM mysql.user WHERE Host = '%%' AND %s", members.data);
    for (size_t i = 0; good && i < mysql_num_rows(rows); i++)
        good = MS_DO(ms, "DROP USER %s@'%%'", ms_quote(ms_cell(rows, i, 0)).s);
    good = good && ms_end_sessions(ms, &ms->session, members.data, NULL);
    mysql_free_result(rows);
    gtm_buf_fini(&members);
    return good;
}

static const char *lock_of(const struct ms *ms, int member, bool armed)
{
    bool locked = member == ms->call->me || (armed && !(ms->check.unlocked & repl_bit(member)));
    return locked ? "ACCOUNT LOCK" : "ACCOUNT UNLOCK";
}

/* On a primary whose commits wait for voters, only ARM unlocks a voter's account (M2). A member has
 * its own account too, or a replicated ALTER USER of it would stop its applier. REFERENCES shows a
 * member the engines of the primary's tables before a CLONE. READS are for compare.c. */
static bool make_accounts(struct ms *ms, bool primary)
{
    char name[MS_ACCOUNT_BYTES];
    bool armed = primary && ms->call->quorum.acks;
    if (!ms->call->password)
        return ms_fail(ms, GTM_ESTATE, "the password of replication is not known yet");
    bool good = make_account(ms, MS_ACCOUNT, "ACCOUNT UNLOCK",
                             ms->mariadb ? "REPLICATION SLAVE, BINLOG MONITOR, " READS
                                         : "REPLICATION SLAVE, BACKUP_ADMIN, REFERENCES, " READS) &&
                MS_DO(ms, "GRANT SELECT, INSERT ON gtm.* TO '" MS_ACCOUNT "'@'%%'");
    for (int m = 0; good && m < ms->call->spec->members_count; m++)
        good = make_account(ms, ms_voter_account(ms->call->spec->members[m].name, name),
                            lock_of(ms, m, armed), "REPLICATION SLAVE");
    ms->check.at_ms = 0;
    if (!good || (ms->check.has_strays && !drop_strays(ms)) || !ms_read_check(ms))
        return false;
    ms->saved.definitions = ms->check.definitions;
    ms->saved.demands = demands_due(ms);
    ms->saved.accounts = accounts_hash(ms);
    if (!ms->config->replication_options) /* the member that has published them may leave */
        MS_FMT(ms->saved.options, "%s", ms_text("%s", ms_tls_text(ms)).s);
    return ms_save(ms);
}

/* --- all of it --- */

bool ms_is_set_up(struct ms *ms, bool primary)
{
    for (const struct setting *s = settings; s->name; s++)
        if (is_due(ms, s))
            return false;
    if (lacks_plugins(ms) || lacks_accounts(ms, primary))
        return false;
    return primary
               ? !ms_needs_tables(ms) && !ms_lacks_mark(ms)
               : !ms_is_writable(ms) && !(ms->mariadb && runs_events(ms)) &&
                     ms_has_standby_file(ms) && ms_stream_fits(ms) &&
                     !(ms->saved.server_id && ms->status.position.timeline == ms->call->timeline);
}

static bool set_up_standby(struct ms *ms)
{
    if (ms_is_writable(ms) && !ms_make_read_only(ms))
        return false;
    if (!ms_pause_events(ms) || (ms_reset_is_due(ms) && !ms_drop_harmless_gtids(ms)))
        return false;
    bool restores = ms->saved.server_id && ms->status.position.timeline == ms->call->timeline;
    /* Under two ids it could count as two voters. */
    if (restores && !((ms->call->spec->acks < 2 || ms_seal(ms)) && ms_restore_server_id(ms)))
        return false;
    /* The core sends a standby that is sealed to its primary again. */
    return ms_write_option_file(ms, MS_FILE_STANDBY) && (ms_stream_fits(ms) || ms_seal(ms));
}

/* Plugins come before the option file, since they take their settings from it at once. */
bool ms_set_up(struct ms *ms, bool primary)
{
    bool plugins = lacks_plugins(ms), accounts = lacks_accounts(ms, primary), good = true;
    if (plugins || accounts) {
        good = ms_lift_lock(ms) && (!plugins || install_plugins(ms)) &&
               (!accounts || make_accounts(ms, primary));
        struct gtm_error err = ms->err;
        if (!ms_restore_lock(ms))
            return false;
        ms->err = err;
    }
    for (const struct setting *s = settings; good && s->name; s++)
        good =
            !is_due(ms, s) || MS_DO(ms, "SET GLOBAL %s = %s", ms_variable(ms, s->name).s, s->value);
    if (!good || !primary)
        return good && set_up_standby(ms);
    return (!ms_needs_tables(ms) || ms_make_tables(ms)) &&
           (!ms_lacks_mark(ms) || ms_write_mark(ms));
}

/* --- what it reports --- */

static void add_change(struct repl_outlook *outlook, bool due, const char *text)
{
    size_t len = strlen(outlook->changes);
    if (due)
        ms_fmt(outlook->changes + len, sizeof(outlook->changes) - len, "%s%s", len ? "; " : "",
               text);
}

void ms_list_changes(struct ms *ms, const struct repl_database *db, struct repl_outlook *outlook)
{
    bool primary = db->role == REPL_PRIMARY, sync = ms->call->spec->acks;
    add_change(outlook, lacks_plugins(ms),
               "installs the plugins for semi-synchronous replication and CLONE");
    add_change(outlook, true,
               "creates the accounts " MS_ACCOUNT " and " MS_VOTER_PREFIX
               "MEMBER, outside the binary log");
    add_change(outlook, !primary && ms->status.super_read_only,
               "ends privileged sessions and may refuse logins meanwhile");
    add_change(outlook, primary && !ms->check.has_tables,
               "creates the database gtm with three small tables, and writes one row a second");
    for (const struct setting *s = settings; s->name; s++)
        add_change(outlook, is_due(ms, s),
                   ms_text("sets %s from %s to %s", ms_variable(ms, s->name).s,
                           ms_setting(ms, s->name), s->value)
                       .s);
    add_change(outlook, primary && sync,
               "switches semi-synchronous replication on, with AFTER_SYNC and without a time-out");
    add_change(outlook, primary && !sync && ms->status.commits_wait,
               "switches your semi-synchronous replication off, since the mode is asynchronous");
    add_change(outlook, !primary && ms_is_writable(ms),
               ms->mariadb ? "sets read_only" : "sets super_read_only");
    struct ms_text privileged = ms_name_privileged(ms, true);
    add_change(
        outlook, privileged.s[0],
        ms_text(
            "while it is a standby, revokes READ_ONLY ADMIN%s from %.600s, and ends their sessions",
            ms->version < 101100 ? " and SUPER" : "", privileged.s)
            .s);
    add_change(
        outlook, !primary,
        "replaces its data by a copy if the primary has changes that bypassed the binary log");
    add_change(
        outlook, primary,
        "lists the scheduled events in gtm.events if there are any, to enable them after a move");
    add_change(outlook, ms->mariadb && runs_events(ms),
               "switches its event scheduler off while it is a standby");
    add_change(outlook, !primary,
               ms_text("lets it stream with gtm's account, and with %s",
                       ms_tls_text(ms)[0] ? "your TLS options" : "TLS where the primary offers it")
                   .s);
    add_change(outlook, ms_lacks_certificate(ms) && !ms_setting(ms, "ssl_cert")[0],
               "gives it a certificate, with which it offers TLS after its next restart");
    add_change(outlook, true,
               ms_text("writes %s, so that after a restart it is read-only, keeps its relay log, "
                       "and replicates only once its agent runs",
                       ms_option_file(ms))
                   .s);
}

void ms_find_access(struct ms *ms, const struct repl_database *db, struct repl_findings *findings)
{
    const struct ms_status *s = &ms->status;
    struct repl_access *access = &findings->access;
    struct ms_tls tls = {0};
    access->known = true;
    access->server_id = s->server_id;
    access->data_bytes = ms->data_bytes;
    access->has_rules = ms->saved.accounts != 0;
    access->enforced = ms->saved.demands;
    access->met = access->demanded = protection_of(ms);
    MS_FMT(access->options, "%s",
           ms->config->replication_options ? ms->config->replication_options : ms->saved.options);
    if (!ms->mariadb && db->role == REPL_PRIMARY)
        ms_digest_print(&s->executed, s->position.timeline, ms_hash(s->origin, strlen(s->origin)),
                        access->clients, sizeof(access->clients));
    if (ms->mariadb && db->role == REPL_PRIMARY) {
        struct gtm_buf text = {0};
        gtm_buf_addf(&text, "%" PRIu32 " %" PRIu32 " ", s->position.timeline, s->server_id);
        ms_gtids_print(&s->executed, &text);
        MS_FMT(access->clients, "%s",
               text.failed || text.len >= sizeof(access->clients) ? "" : text.data);
        gtm_buf_fini(&text);
    }
    findings->tls.known = ms_tls(ms, &tls);
    MS_FMT(findings->tls.server.cert, "%s", ms_setting(ms, "ssl_cert"));
    MS_FMT(findings->tls.server.ca, "%s", ms_setting(ms, "ssl_ca"));
    MS_FMT(findings->tls.client.cert, "%s", tls.values[MS_SSL_CERT]);
    MS_FMT(findings->tls.client.ca, "%s", tls.values[MS_SSL_CA]);
}
