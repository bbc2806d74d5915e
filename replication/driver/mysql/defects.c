/* SPDX-License-Identifier: Apache-2.0
 *
 * What preflight reports of a server, and what stops its adoption.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "replication/driver/unit.h"

#include <fnmatch.h>
#include <glob.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define REFUSED_MS  5000u
#define SCAN_MS     60000u
#define UNLISTED_MS 10000u /* a list of tables may be outdated for so long */
#define SCAN_PAUSES \
    10u /* after a change of the schema, it pauses so many times as long as it took */
#define FREE_BYTES_MIN (16u << 20)

static void add_word(struct ms_text *list, const char *word)
{
    *list = ms_text("%s%s%s", list->s, list->s[0] ? ", " : "", word);
}

static bool is_set_to(const struct ms *ms, const char *name, const char *value)
{
    return ms_same_value(ms_setting(ms, name), value);
}

bool ms_accepts(const struct ms *ms, enum repl_defect kind)
{
    struct repl_defects defects = {0};
    MS_FMT(defects.accepted, "%s", ms->config->accept ? ms->config->accept : "");
    return repl_defect_accepted(&defects, kind);
}

/* --- settings --- */

static struct ms_text lacking_settings(struct ms *ms)
{
    static const char *const required[][2] = {{"log_bin", "ON"},
                                              {"binlog_format", "ROW"},
                                              {"gtid_mode", "ON"},
                                              {"log_slave_updates", "ON"},
                                              {"replica_preserve_commit_order", "ON"},
                                              {"slave_skip_errors", "OFF"}};
    struct ms_text list = {""};
    for (size_t i = 0; i < sizeof(required) / sizeof(required[0]); i++)
        if (ms_setting(ms, required[i][0])[0] && !is_set_to(ms, required[i][0], required[i][1]))
            add_word(&list,
                     ms_text("%s = %s", ms_variable(ms, required[i][0]).s, required[i][1]).s);
    if (ms->status.stream.filtered || ms_option(ms, "binlog_do_db").s[0] ||
        ms_option(ms, "binlog_ignore_db").s[0] ||
        (ms->options.len && (strstr(ms->options.data, "\nreplicate_do") ||
                             strstr(ms->options.data, "\nreplicate-do") ||
                             strstr(ms->options.data, "\nreplicate_ignore") ||
                             strstr(ms->options.data, "\nreplicate-ignore") ||
                             strstr(ms->options.data, "\nreplicate_wild") ||
                             strstr(ms->options.data, "\nreplicate-wild"))))
        add_word(&list, "the removal of its replication filters");
    if (ms->status.stream.channels > 1 || ms->status.stream.named)
        add_word(&list, "the removal of its named replication channels");
    /* A move would apply the rest of its relay log. */
    else if (ms->saved.writer && ms->saved.accounts && !ms->status.drained &&
             ms->status.received.count && !ms->status.stream.applies &&
             !ms_begins(ms->status.stream.user, "gtm_"))
        add_word(&list, "the removal of its stopped replication (RESET REPLICA ALL)");
    return list;
}

struct ms_text ms_why_unsupported(struct ms *ms)
{
    struct ms_text lacking = lacking_settings(ms);
    unsigned v = ms->version;
    if (is_set_to(ms, "wsrep_on", "ON"))
        return ms_text("it is a Galera node, which chooses its own writers: gtm runs only "
                       "primaries with replicas. Give its nodes a health check instead");
    if (ms_setting(ms, "group_replication_group_name")[0])
        return ms_text("it is set up for Group Replication, which elects its own primary: gtm runs "
                       "only primaries with replicas. Give its nodes a health check instead");
    if (v < (ms->mariadb ? 100600u : 80026u))
        return ms_text("it runs version %u.%u.%u: upgrade it to at least %s", v / 10000,
                       v / 100 % 100, v % 100, ms->mariadb ? "MariaDB 10.6" : "MySQL 8.0.26");
    return lacking.s[0]
               ? ms_text("gtm needs %s: change its configuration, and restart it", lacking.s)
               : lacking;
}

/* "SYSTEM_ID SERVER_ID HASH HASH ... uMARK /OLDEST_LOG": what the standbys compare themselves with.
 */
static const char *const compared[] = {"sql_mode",           "character_set_server",
                                       "collation_server",   "lower_case_table_names",
                                       "max_allowed_packet", "time_zone"};
#define COMPARED (sizeof(compared) / sizeof(compared[0]))

static uint64_t profile_number(const char *profile, size_t index)
{
    for (; profile && index > 0; index--)
        profile = strchr(profile + (*profile == ' '), ' ');
    return profile ? ms_number(profile) : 0;
}

static bool add_log_name(struct ms *ms, const char *path, void *profile)
{
    struct ms_text *text = profile;
    (void)ms;
    *text = ms_text("%s %s", text->s, strrchr(path, '/'));
    return false;
}

static void compare_profiles(struct ms *ms, const struct repl_database *db,
                             struct repl_defects *defects)
{
    const char *primary = ms->call->primary_profile;
    struct ms_text profile = ms_text("%" PRIu64 " %" PRIu32, db->system_id, ms->status.server_id);
    for (size_t i = 0; i < COMPARED; i++) {
        uint32_t hash = ms_hash(ms_setting(ms, compared[i]), strlen(ms_setting(ms, compared[i])));
        profile = ms_text("%s %" PRIu32, profile.s, hash);
        if (primary && primary[0] && profile_number(primary, i + 2) != hash)
            repl_defect_add(defects, REPL_DEFECT_SETTINGS_DIFFER, compared[i]);
    }
    profile = ms_text("%s u%" PRIu64, profile.s, ms->saved.mark);
    if (ms->mariadb && ms->call->leads && !db->settled) /* for backlog.c */
        ms_each_log(ms, "log_bin", false, add_log_name, &profile);
    MS_FMT(defects->profile, "%s", profile.s);
}

/* --- what only a scan of all tables shows --- */

#define SYSTEM_SCHEMAS "('mysql', 'sys', 'information_schema', 'performance_schema')"

/* The other engines in that list hold no rows of their own. */
#define OTHER_ENGINES                                                                          \
    "FROM information_schema.TABLES WHERE ENGINE NOT IN ('InnoDB', 'BLACKHOLE', 'FEDERATED', " \
    "'MRG_MyISAM') AND TABLE_TYPE <> 'TEMPORARY' AND TABLE_SCHEMA NOT IN " SYSTEM_SCHEMAS

bool ms_find_uncloned(struct ms *ms, struct ms_link *link, struct ms_text *ret)
{
    MYSQL_RES *rows;
    *ret = (struct ms_text){""};
    if (!ms_run(ms, link, &rows,
                "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) " OTHER_ENGINES " LIMIT 3"))
        return false;
    for (size_t i = 0; i < mysql_num_rows(rows); i++)
        add_word(ret, ms_cell(rows, i, 0));
    mysql_free_result(rows);
    return true;
}

/* It may take minutes on a server with very many tables, so no inspection waits for it. */
static void scan_tables(struct ms *ms)
{
    static const char query[] =
        "(SELECT 'engines', CONVERT(CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) USING "
        "binary) " OTHER_ENGINES " LIMIT 4) UNION ALL "
        "(SELECT 'events', CONVERT(CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) USING binary) FROM "
        "information_schema.EVENTS WHERE STATUS NOT IN ('ENABLED', 'DISABLED') AND "
        "CONCAT(@@read_only) IN ('0', 'OFF') LIMIT 4)";
    uint64_t pause_ms =
        ms->scanned_changes == ms->check.schema_changes ? SCAN_MS : SCAN_PAUSES * ms->scan_took_ms;
    MYSQL_RES *rows;
    bool move_waits =
        ms_has_lasted(&ms->moving_ms, ms->call->moving && !ms->call->changing, MS_BLOCKED_MS);
    if (!ms->scan.pending && (!ms->call->moving || move_waits || ms->call->dry_run) &&
        (!ms->scanned_ms ||
         gtm_boot_ms() - ms->scanned_ms > (pause_ms < SCAN_MS ? pause_ms : SCAN_MS))) {
        ms->scan_changes = ms->check.schema_changes;
        ms->scanned_ms = gtm_boot_ms();
        if (ms_connect(ms, &ms->scan))
            ms_send(ms, &ms->scan, query);
    }
    if (!ms->scan.pending || !ms_is_answered(&ms->scan, 0))
        return;

    ms->scan_took_ms = gtm_boot_ms() - ms->scanned_ms;
    ms->scanned_ms = gtm_boot_ms();
    if (ms_receive(ms, &ms->scan, &rows)) {
        ms->scanned = (struct repl_defects){.checked = true};
        ms->scanned_changes = ms->scan_changes;
        ms->unlisted_ms = ms->scanned_ms - ms->scan_took_ms; /* if it is outdated already */
        for (size_t i = 0; i < mysql_num_rows(rows); i++)
            if (repl_defect_find(ms_cell(rows, i, 0)) < REPL_DEFECTS)
                repl_defect_add(&ms->scanned, repl_defect_find(ms_cell(rows, i, 0)),
                                ms_cell(rows, i, 1));
        mysql_free_result(rows);
    }
    ms_disconnect(&ms->scan);
}

static void check_tables(struct ms *ms, struct repl_defects *defects)
{
    scan_tables(ms);
    repl_defects_add_all(defects, &ms->scanned);
    bool outdated = !ms->scanned.checked || ms->scanned_changes != ms->check.schema_changes;
    if (!ms->scanned.checked)
        repl_defect_add(defects, REPL_DEFECT_UNCHECKED, "its tables have not been listed yet");
    /* No scan runs while the primary changes, so the earlier finding stands. */
    if (ms_has_lasted(&ms->unlisted_ms, outdated && !ms->call->changing, UNLISTED_MS) ||
        (outdated && repl_defect_has(&ms->defects, REPL_DEFECT_UNLISTED)))
        repl_defect_add(defects, REPL_DEFECT_UNLISTED, "");
}

/* --- logins --- */

static bool init_connect_fails(struct ms *ms, struct ms_link *link)
{
    return ms_dial(ms, link, ms->call->me, MS_READ_MS) && !ms_run(ms, link, NULL, "DO 1") &&
           link->error;
}

static void try_logins(struct ms *ms)
{
    /* The password is wrong, missing or expired; the account is locked (MySQL, MariaDB). */
    static const unsigned denials[] = {1045, 1698, 1820, 1862, 3118, 4151};
    struct ms_link link = {0};
    ms->login_refusal[0] = '\0';
    bool in = ms_connect(ms, &link);
    for (size_t i = 0; !in && i < sizeof(denials) / sizeof(denials[0]); i++)
        if (link.error == denials[i])
            MS_FMT(ms->login_refusal, "its agent (error %u; see `password` in that one's file)",
                   link.error);
    bool fails = in && ms_setting(ms, "init_connect")[0] && ms->saved.accounts;
    for (int i = 0; fails && i < 2; i++) /* a session that somebody has killed looks the same */
        fails = init_connect_fails(ms, &link);
    if (fails)
        MS_FMT(ms->login_refusal, "gtm's accounts, for which its init_connect fails");
    ms_disconnect(&link);
}

/* Open sessions and streams outlast a change of the rules, but a move needs new ones. */
static void check_logins(struct ms *ms, struct repl_defects *defects)
{
    const char *init = ms_setting(ms, "init_connect");
    uint64_t inputs =
        (uint64_t)ms->check.own_account + ms_hash(init, strlen(init)) + ms->saved.accounts;
    if ((!ms->call->changing || ms->login_refusal[0]) &&
        (inputs != ms->login_inputs ||
         gtm_boot_ms() - ms->login_ms > (ms->login_refusal[0] ? REFUSED_MS : SCAN_MS))) {
        ms->login_inputs = inputs;
        ms->login_ms = gtm_boot_ms();
        try_logins(ms);
    }
    if (ms->login_refusal[0])
        repl_defect_add(defects, REPL_DEFECT_NO_LOGIN, ms->login_refusal);
    if (is_set_to(ms, "offline_mode", "ON"))
        repl_defect_add(defects, REPL_DEFECT_NO_LOGIN, "applications (offline_mode is ON)");
}

static void check_privileges(struct ms *ms, struct repl_defects *defects)
{
    struct ms_text names = ms_text("%s", repl_defect_detail(&ms->defects, REPL_DEFECT_ADMINS));
    if (ms_check_is_new(ms))
        names = ms_name_privileged(ms, ms->revoke_failed && !ms->saved.writer);
    if (names.s[0])
        repl_defect_add(defects, REPL_DEFECT_ADMINS, names.s);
}

/* --- the host --- */

/* M3. The units of the agent and the guard do not send the server a SIGTERM. */
static void check_unit(const struct ms *ms, struct repl_defects *defects)
{
    char unit[REPL_UNIT_BYTES], text[4096];
    if (!repl_unit_of(ms->server.pid, unit) || !strstr(unit, "mysql"))
        return;
    repl_file_start(ms_text("/etc/systemd/system/%s.d/gtm.conf", unit).s, text, sizeof(text));
    if (!strstr(text, "mysql-stop"))
        repl_defect_add(defects, REPL_DEFECT_SHUTDOWN, unit);
}

bool ms_shutdown_released_commits(struct ms *ms)
{
    char end[MS_LOG_END_BYTES];
    if (ms->mariadb)
        return false;
    ms_read_log_end(ms, end);
    for (const char *at = end; (at = strstr(at, "SEMISYNC: Forced shutdown")); at++)
        if (!strstr(at, "ready for connections"))
            return true;
    return false;
}

static void check_files(const struct ms *ms, struct repl_defects *defects)
{
    const char *options = ms_option_file(ms);
    if ((fnmatch("/etc/mysql/*conf.d/*", options, 0) == 0 ||
         ms_begins(options, "/etc/my.cnf.d/")) &&
        geteuid() && access(options, W_OK) == 0)
        repl_defect_add(defects, REPL_DEFECT_FILE_OWNER, options);
    glob_t kept;
    if (glob(ms_text("%s/" MS_KEPT "*", ms->data).s, 0, NULL, &kept) == 0)
        repl_defect_add(defects, REPL_DEFECT_KEPT_DATA, kept.gl_pathv[0]);
    globfree(&kept);
    if (!ms_has_space_for_copy(ms))
        repl_defect_add(defects, REPL_DEFECT_REBUILD_SPACE, ms->data);
}

static void check_host(struct ms *ms, struct repl_defects *defects)
{
    struct statvfs disk;
    struct ms_tls tls;
    struct ms_text why = ms_why_no_rebuild(ms);
    if (why.s[0])
        repl_defect_add(defects, REPL_DEFECT_NO_REBUILD, why.s);
    if (statvfs(ms->data, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < FREE_BYTES_MIN)
        repl_defect_add(defects, REPL_DEFECT_UNWRITABLE, ms->data);
    if (!ms_tls(ms, &tls)) {
        repl_defect_add(defects, REPL_DEFECT_TLS, "`replication_options` cannot be read");
        return;
    }
    for (enum ms_tls_key key = MS_SSL_CA; key <= MS_SSL_CRL; key++)
        if (tls.values[key][0] == '/' && access(tls.values[key], R_OK) != 0)
            repl_defect_add(defects, REPL_DEFECT_TLS,
                            ms_text("it cannot read %s", tls.values[key]).s);
}

/* --- all of them --- */

static void check_primary(struct ms *ms, const struct repl_database *db,
                          struct repl_defects *defects)
{
    uint64_t clients = ms_counter(ms, "rpl_semi_sync_master_clients"),
             unconfirmed = ms_counter(ms, "rpl_semi_sync_master_no_tx");
    bool armed = db->quorum_known && db->quorum.acks;
    if (armed && ms->check.surplus_checks > 1)
        repl_defect_add(defects, REPL_DEFECT_ACKERS,
                        ms_text("%" PRIu64, clients - ms->check.voter_streams).s);
    if (armed && unconfirmed > ms->unconfirmed)
        repl_defect_add(defects, REPL_DEFECT_KILLED_SEEN,
                        ms_text("%" PRIu64, unconfirmed - ms->unconfirmed).s);

    if (ms->status.read_only)
        repl_defect_add(defects, REPL_DEFECT_FROZEN, "");
    if (ms->check.readers[0] && !ms->call->dry_run) /* then the members are among them */
        repl_defect_add(defects, REPL_DEFECT_READERS, ms->check.readers);
}

void ms_find_defects(struct ms *ms, const struct repl_database *db, struct repl_findings *findings)
{
    static const char *const flushes[] = {"sync_binlog", "innodb_flush_log_at_trx_commit",
                                          "sync_relay_log"};
    struct repl_defects *defects = &findings->defects;
    const struct ms_stream *stream = &ms->status.stream;
    struct ms_text lacking = lacking_settings(ms), overridden = ms_overridden(ms);
    check_tables(ms, defects);
    defects->checked = true;
    defects->version = (uint16_t)(ms->version / 10000);
    MS_FMT(defects->accepted, "%s", ms->config->accept ? ms->config->accept : "");
    if (lacking.s[0])
        repl_defect_add(defects, REPL_DEFECT_REQUIRED, lacking.s);
    if (overridden.s[0] && ms_has_standby_file(ms))
        repl_defect_add(defects, REPL_DEFECT_OPTION_FILE, overridden.s);
    /* Unless that is accepted, the agent sets the last one itself. */
    for (size_t i = 0; i < (ms->call->spec->acks && ms_accepts(ms, REPL_DEFECT_FLUSH) ? 3u : 2u);
         i++)
        if (!is_set_to(ms, flushes[i], "1"))
            repl_defect_add(defects, REPL_DEFECT_FLUSH,
                            ms_text("%s = %s", flushes[i], ms_setting(ms, flushes[i])).s);
    if (db->upstream >= 0 && ((!stream->receives && !stream->receiver_errno) ||
                              (!stream->applies && !stream->applier_error[0])))
        repl_defect_add(defects, REPL_DEFECT_PAUSED, "");
    if (stream->applier_error[0] && !stream->applies && !ms->status.drained && !ms->status.errant)
        ms->applier_failed_at = 1 + ms->status.position.lsn;
    if (ms->status.drained || (stream->applies && gtm_boot_ms() - ms->applied_ms > MS_ACT_MS) ||
        ms->applier_failed_at != 1 + ms->status.position.lsn)
        ms->applier_failed_at = 0; /* only then, since each new try clears the server's error */
    if (ms->applier_failed_at)
        repl_defect_add(defects, REPL_DEFECT_APPLIER, "");
    if (ms->saved.lacks[0])
        repl_defect_add(defects, REPL_DEFECT_INCOMPLETE, ms->saved.lacks);
    if (ms->check.backlog[0])
        repl_defect_add(defects, REPL_DEFECT_BACKLOG, ms->check.backlog);
    if (ms_lacked_changes(ms).s[0] && !ms->saved.writer)
        repl_defect_add(defects, REPL_DEFECT_INCOMPLETE, ms_lacked_changes(ms).s);
    check_privileges(ms, defects);
    if (db->role == REPL_PRIMARY)
        check_primary(ms, db, defects);
    /* Also once it is deposed: the record of its failover is written later. */
    bool wrote = ms->call->spec->acks && (ms->status.mine || db->role == REPL_PRIMARY);
    if (wrote && ms->mariadb)
        repl_defect_add(defects, REPL_DEFECT_KILLED_COMMITS, "");
    if (wrote && !ms->mariadb)
        check_unit(ms, defects);
    compare_profiles(ms, db, defects);
    check_logins(ms, defects);
    check_host(ms, defects);
    check_files(ms, defects);
    ms_inspect_tls(ms, db, findings);
    ms->defects = *defects;
    struct repl_defects advised = *defects;
    repl_defect_remove(&advised, REPL_DEFECT_KILLED_COMMITS); /* no setting changes that */
    repl_defect_remove(&advised, REPL_DEFECT_TLS_PENDING);    /* between hosts, another says it */
    repl_defects_summary(&advised, findings->advice, sizeof(findings->advice));
}

void ms_add_lasting_defects(const struct ms *ms, bool answers, struct repl_defects *defects)
{
    if (ms->saved.strangers && !repl_defect_has(defects, REPL_DEFECT_ACKERS))
        repl_defect_add(defects, REPL_DEFECT_ACKERS, "at least 1, until lately");
    if (ms->saved.unconfirmed && !repl_defect_has(defects, REPL_DEFECT_KILLED_SEEN))
        repl_defect_add(defects, REPL_DEFECT_KILLED_SEEN, "an unknown number");
    if (ms->saved.torn || (!ms->saved.writer && !ms->saved.closed))
        return;
    if (ms->saved.unlogged[0])
        repl_defect_add(defects, REPL_DEFECT_BYPASSED_LOG, ms->saved.unlogged);
    if (answers)
        return;
    memcpy(defects->profile, ms->defects.profile, sizeof(defects->profile));
    for (enum repl_defect kind = REPL_DEFECT_ACKERS; kind <= REPL_DEFECT_KILLED_COMMITS; kind++)
        if (repl_defect_kinds[kind].loses && !repl_defect_kinds[kind].no_target &&
            !repl_defect_kinds[kind].voids_seal && repl_defect_has(&ms->defects, kind) &&
            !repl_defect_has(defects, kind))
            repl_defect_add(defects, kind, repl_defect_detail(&ms->defects, kind));
}

void ms_find_obstacle(struct ms *ms, const struct repl_database *db, struct repl_findings *findings)
{
    const struct ms_stream *stream = &ms->status.stream;
    const struct repl_defects *defects = &findings->defects;
    struct repl_outlook *outlook = &findings->outlook;
    struct ms_text refusal = ms_why_unsupported(ms);
    char found[REPL_DEFECT_BYTES];
    bool standby = db->role == REPL_STANDBY;
    outlook->partial = ms->call->peers->partial || !ms->scanned.checked;
    if (refusal.s[0]) /* it may cause an error that would be shown in its place */
        MS_FMT(findings->error, "%s", refusal.s);
    else if (standby && stream->channels && !stream->receives)
        MS_FMT(outlook->obstacle, "its replication is stopped: START REPLICA; or, if it is the "
                                  "primary, RESET REPLICA ALL");
    else if (standby && stream->channels && !stream->by_gtid)
        MS_FMT(outlook->obstacle, "it replicates by file and offset: switch it to %s",
               ms->mariadb ? "MASTER_USE_GTID = slave_pos" : "SOURCE_AUTO_POSITION = 1");
    else if (standby && profile_number(ms->call->primary_profile, 1) == ms->status.server_id)
        MS_FMT(outlook->obstacle,
               "it has the primary's server_id, %" PRIu32 ": give each member its own",
               ms->status.server_id);
    else if (standby && ms->status.lacks_domain)
        MS_FMT(outlook->obstacle, "the primary has a GTID domain that it lacks: let it catch up, "
                                  "or give gtid_slave_pos the same domains on all members");
    else if (repl_defect_has(defects, REPL_DEFECT_ENGINES) &&
             !repl_defect_accepted(defects, REPL_DEFECT_ENGINES))
        MS_FMT(outlook->obstacle,
               "%s. Convert them, or write `accept: engines` in its agent's file",
               repl_defect_text(defects, REPL_DEFECT_ENGINES, found));
    else if (repl_defect_has(defects, REPL_DEFECT_TLS))
        MS_FMT(outlook->obstacle, "%s: correct `replication_options` in its agent's file",
               repl_defect_text(defects, REPL_DEFECT_TLS, found));
    else if (!ms->file_tried && !(ms->file_tried = ms_try_option_file(ms)))
        MS_FMT(outlook->obstacle, "%s", ms->err.text);
}
