/* SPDX-License-Identifier: Apache-2.0
 *
 * A new copy of the primary: from the owner's rebuild.command, else by MySQL's CLONE or by
 * mariadb-backup (transfer.c). Neither server can take back a committed transaction, so this is
 * also how a member rejoins that has diverged.
 *
 * The data is replaced only if the primary answers with the group's generation, and if the member's
 * server, should it answer, is no primary and has the group's data. Its own writes are saved first.
 * The old data is deleted only after the server has run on the copy, and not in maintenance, unless
 * the copy began before that. With `accept: rebuild_space` it is deleted first if the copy does not
 * fit.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/fs.h"

#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LONG_MS            (UINT64_C(30) * 86400000) /* a copy ends by its own errors, or is cancelled */
#define NOT_SUPERVISED     3707u                     /* CLONE is done, and the server shuts down */
#define CLONE_PACKET_BYTES (2u << 20)
#define RETRY_DOUBLINGS    6u

struct ms_text ms_why_no_rebuild(struct ms *ms)
{
    static const char *const folders[] = {"innodb_data_home_dir", "innodb_log_group_home_dir",
                                          "innodb_undo_directory", "aria_log_dir_path",
                                          "innodb_directories"};
    struct ms_text program;
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        struct ms_text folder = ms_option(ms, folders[i]);
        if (folder.s[0] && !ms_same(folder.s, ".") && !ms_same(folder.s, "./") &&
            !ms_same(folder.s, ms->data) && !ms_same(folder.s, ms_text("%s/", ms->data).s))
            return ms_text("%s puts files outside its data folder", folders[i]);
    }
    if (strchr(ms_option(ms, "innodb_data_file_path").s, '/'))
        return ms_text("innodb_data_file_path puts files outside its data folder");
    uint64_t packet = ms_number(ms_setting(ms, "max_allowed_packet"));
    if (!ms->mariadb && !ms->config->rejoin.command && packet && packet < CLONE_PACKET_BYTES)
        return ms_text("CLONE needs a max_allowed_packet of 2M on all members");
    if (ms->mariadb && !ms->config->rejoin.command &&
        !(ms_find_program(ms, "mariadb-backup", &program) &&
          ms_find_program(ms, "mbstream", &program)))
        return ms_text("mariadb-backup is not installed");
    return (struct ms_text){""};
}

/* --- the folder --- */

/* A volume below the data folder may hold anything, such as backups. */
static bool has_no_mounts(struct ms *ms)
{
    struct stat top, below;
    DIR *dir = stat(ms->data, &top) == 0 ? opendir(ms->data) : NULL;
    bool good = true;
    for (const struct dirent *entry; dir && good && (entry = readdir(dir));)
        if (entry->d_name[0] != '.' &&
            fstatat(dirfd(dir), entry->d_name, &below, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISDIR(below.st_mode) && below.st_dev != top.st_dev)
            good = ms_fail(ms, GTM_ESTATE,
                           "a volume is mounted at %s/%s, and a copy would empty it: unmount it",
                           ms->data, entry->d_name);
    if (dir)
        closedir(dir);
    return good;
}

/* The server does not make the folders of its logs, and they may have been in the data folder. */
static bool make_folders(struct ms *ms)
{
    static const char *const options[] = {"log_bin", "relay_log", "log_error",
                                          "slow_query_log_file", "tmpdir"};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        struct ms_text path = ms_option(ms, options[i]);
        path = ms_text("%s%s%s%s", path.s[0] == '/' ? "" : ms->data, path.s[0] == '/' ? "" : "/",
                       path.s, ms_same(options[i], "tmpdir") ? "/" : "");
        *strrchr(path.s, '/') = '\0';
        if (ms_begins(path.s, ms->data) && gtm_fs_mkdirs(path.s, 0750, &ms->err) != GTM_OK)
            return false;
    }
    return true;
}

static bool holds_data(const struct ms *ms)
{
    return !ms->saved.torn && access(ms_text("%s/mysql", ms->data).s, F_OK) == 0;
}

/* The first change to the member. */
static bool begin_copy(struct ms *ms, const struct repl_action *action)
{
    const struct ms_status *s = &ms->status;
    ms_set_timeout(ms, MS_ACT_MS);
    bool has_data = holds_data(ms);
    bool seen = has_data && ms_read_status(ms);
    if (seen && ((!s->read_only && !s->stream.channels) || ms_system_id(ms) != ms->call->system_id))
        return ms_fail(ms, GTM_ESTATE, "it has just become a primary, or got another database");
    uint64_t own = !seen ? 0
                         : s->errant + (action->fork.timeline && s->position.lsn > action->fork.lsn
                                            ? s->position.lsn - action->fork.lsn
                                            : 0);
    bool keeps = has_data && (!seen || own || ms->saved.by_hand.timeline ||
                              (s->position.timeline < action->timeline && !action->fork.timeline));
    ms_log_index(ms, "relay_log");
    ms->copy_began_ms = gtm_wall_ms(gtm_clock_system()) - 1;
    if (keeps && !ms_keep_tail(ms, action->epoch, own, false))
        return false;
    ms_set_timeout(ms, MS_ACT_MS);
    struct ms_saved_state before = ms->saved;
    if (!ms->saved.torn) {
        ms->saved.torn = ms->saved.forgot = true;
        ms->saved.was_empty = !has_data;
        ms->saved.keeps_old_data = has_data && ms_has_unique_changes(ms);
        ms->saved.has_old_data =
            has_data && (ms_has_space_for_copy(ms) || !ms_accepts(ms, REPL_DEFECT_REBUILD_SPACE));
    }
    if (!ms_save(ms)) {
        ms->saved = before;
        return false;
    }
    ms->reach = ms->standby_lsn = ms->measure_ms = ms->empty_bytes = 0;
    ms->copying = ms_write_option_file(ms, MS_FILE_COPYING) && ms_kill(ms) &&
                  (!keeps || ms_complete_tail(ms)) && ms_empty_folder(ms);
    return ms->copying;
}

/* --- the three ways --- */

/* A command outlives the agent that has started it, and holds this lock meanwhile. */
static bool has_no_restore(struct ms *ms)
{
    int fd = open(ms_text("%s/restore.lock", ms->state).s, O_RDONLY | O_CLOEXEC);
    bool none = fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0;
    gtm_fs_close(fd);
    return none ||
           ms_fail(ms, GTM_ESTATE,
                   "the rebuild.command of an earlier agent still runs: end it, or wait for it");
}

static bool run_restore_command(struct ms *ms, const struct repl_action *action)
{
    const struct repl_member *from = &ms->call->spec->members[action->member];
    const struct ms_text data = ms_text("DATADIR=%s", ms->data),
                         host = ms_text("GTM_PRIMARY_HOST=%s", from->host);
    if (!begin_copy(ms, action))
        return false;
    ms->restored = true;
    ms_set_timeout(ms, ms->config->rejoin.timeout_ms);
    return ms_tool_run(ms,
                       (const char *const[]){"/usr/bin/flock",
                                             ms_text("%s/restore.lock", ms->state).s, "/bin/sh",
                                             "-c", ms->config->rejoin.command, NULL},
                       (const char *const[]){data.s, host.s, NULL}, NULL);
}

/* It gets only the owner's options that CLONE needs to be the primary's. Others may belong to
 * plugins that an empty server lacks. */
static bool launch_empty_server(struct ms *ms, const char *first, const char *second)
{
    static const char *const kept[] = {"basedir",
                                       "plugin_dir",
                                       "innodb_page_size",
                                       "innodb_data_file_path",
                                       "lower_case_table_names",
                                       "character_set_server",
                                       "character_set_filesystem",
                                       "collation_server",
                                       "early_plugin_load",
                                       "keyring_file_data",
                                       "keyring_encrypted_file_data",
                                       "keyring_okv_conf_dir",
                                       "keyring_vault_config",
                                       "innodb_use_native_aio"};
    enum { KEPT = sizeof(kept) / sizeof(kept[0]), FIXED = 9 };
    struct ms_text data = ms_text("--datadir=%s", ms->data),
                   place = ms_text("--socket=%s", ms_socket(ms).s), texts[KEPT];
    const char *words[FIXED + KEPT + 1] = {"--no-defaults",
                                           data.s,
                                           place.s,
                                           "--skip-networking",
                                           "--loose-mysqlx=OFF",
                                           "--skip-log-bin",
                                           "--secure-file-priv=NULL",
                                           first,
                                           second};
    for (size_t i = 0, count = FIXED; i < KEPT; i++) {
        texts[i] = ms_text("--%s=%s", kept[i], ms_option(ms, kept[i]).s);
        if (ms_option(ms, kept[i]).s[0])
            words[count++] = texts[i].s;
    }
    return ms_launch(ms, words, false);
}

static bool await_exit(struct ms *ms)
{
    ms_set_timeout(ms, LONG_MS);
    ms->answered = false;
    while (ms->server.start_ticks)
        if (!ms_wait(ms, 50, "") || !ms_find_server(ms))
            return false;
    return true;
}

/* CLONE needs a server to run in, and replaces its data. That one has no port, and root has the
 * password of replication. AppArmor lets it read files only in its data folder. */
static bool start_empty_server(struct ms *ms)
{
    struct ms_text path = ms_text("%s/" MS_ASIDE "/.init.sql", ms->data);
    struct ms_text sql =
        ms_text("ALTER USER root@localhost IDENTIFIED BY %s;\n", ms_quote(ms_password(ms).s).s);
    ms->bootstrap = true;
    ms->copying = false; /* this server's files are no progress */
    bool good =
        gtm_fs_write_atomic(path.s, sql.s, strlen(sql.s), 0600, &ms->err) == GTM_OK &&
        launch_empty_server(ms, "--initialize-insecure", ms_text("--init-file=%s", path.s).s) &&
        await_exit(ms);
    unlink(path.s);
    return good && ms_restore_hosts_files(ms) &&
           launch_empty_server(ms, "--plugin-load-add=mysql_clone.so", "--clone=FORCE") &&
           ms_await_server(ms);
}

static bool clone_instance(struct ms *ms, const struct repl_action *action)
{
    const struct repl_member *from = &ms->call->spec->members[action->member];
    double rate = ms->config->rejoin.megabytes_per_second;
    struct ms_tls tls;
    bool good = ms_tls(ms, &tls) && begin_copy(ms, action) && start_empty_server(ms) &&
                ms_server_tls_to(ms, action->member, &tls) &&
                MS_DO(ms,
                      "SET GLOBAL clone_valid_donor_list = %s, clone_max_data_bandwidth = %u, "
                      "clone_ssl_ca = %s, clone_ssl_cert = %s, clone_ssl_key = %s",
                      ms_quote(ms_text("%s:%u", from->host, from->port).s).s,
                      rate > 0 && rate < 1 ? 1 : (unsigned)rate, ms_quote(tls.values[MS_SSL_CA]).s,
                      ms_quote(tls.values[MS_SSL_CERT]).s, ms_quote(tls.values[MS_SSL_KEY]).s);
    ms_set_timeout(ms, LONG_MS);
    ms_measure_data(ms);
    ms->empty_bytes = ms->data_bytes;
    ms->copying = good;
    good = good && (MS_DO(ms, "CLONE INSTANCE FROM '" MS_ACCOUNT "'@%s:%u IDENTIFIED BY %s%s",
                          ms_quote(from->host).s, from->port, ms_quote(ms_password(ms).s).s,
                          tls.values[MS_SSL][0] ? " REQUIRE SSL" : "") ||
                    ms->session.error == NOT_SUPERVISED);
    ms->bootstrap = false;
    if (good)
        return await_exit(ms);
    struct gtm_error err = ms->err;
    ms_set_timeout(ms, MS_ACT_MS);
    if (ms->saved.torn) /* its agent could not log in to it again */
        ms_kill(ms);
    ms->err = err;
    return false;
}

/* backup-my.cnf has the primary's settings, but this host may have the keys in another place. */
static bool name_own_keys(struct ms *ms, const char *path)
{
    static const char *const names[] = {"file_key_management_filename",
                                        "file_key_management_filekey", "plugin_dir"};
    FILE *file = fopen(path, "ae");
    for (size_t i = 0; file && i < sizeof(names) / sizeof(names[0]); i++)
        if (ms_option(ms, names[i]).s[0])
            fprintf(file, "\nloose_%s=\"%s\"\n", names[i], ms_option(ms, names[i]).s);
    return (file && fclose(file) == 0) ||
           ms_fail(ms, GTM_EIO, "its agent cannot write %s (%m): free disk space", path);
}

/* A table with a DATA DIRECTORY arrives in its schema's folder. Its link leads to the old file. */
static void remove_links(const struct ms *ms)
{
    glob_t links;
    if (glob(ms_text("%s/*/*.isl", ms->data).s, 0, NULL, &links) != 0)
        return;
    for (size_t i = 0; i < links.gl_pathc; i++)
        unlink(links.gl_pathv[i]);
    globfree(&links);
}

static bool prepare_backup(struct ms *ms)
{
    struct ms_text program, folder = ms_text("--target-dir=%s", ms->data),
                            path = ms_text("%s/backup-my.cnf", ms->data),
                            settings = ms_text("--defaults-file=%s", path.s);
    /* The server's memory is free now, and the tool's default takes many passes over much redo. */
    struct ms_text pool = ms_option(ms, "innodb_buffer_pool_size"),
                   memory = ms_text("--use-memory=%s", pool.s[0] ? pool.s : "128M");
    ms_set_timeout(ms, LONG_MS);
    remove_links(ms);
    bool good =
        ms_find_program(ms, "mariadb-backup", &program) && ms_restore_hosts_files(ms) &&
        name_own_keys(ms, path.s) &&
        ms_tool_run(
            ms, (const char *const[]){program.s, settings.s, "--prepare", memory.s, folder.s, NULL},
            NULL, NULL);
    unlink(path.s); /* it may have the password of the keys */
    return good;
}

/* --- all of it --- */

/* mariadb-backup writes "FILE OFFSET GTIDS" beside the data. The server does not read that. */
static bool take_backups_position(struct ms *ms)
{
    static const char *const names[] = {"mariadb_backup_binlog_info", "xtrabackup_binlog_info"};
    char *text = NULL;
    for (size_t i = 0; !text && i < 2; i++)
        if (gtm_fs_read(ms_text("%s/%s", ms->data, names[i]).s, MS_FILE_BYTES, &text, NULL, NULL) !=
            GTM_OK)
            text = NULL;
    char *gtids = text ? strrchr(text, '\t') : NULL;
    if (gtids)
        gtids[1 + strspn(gtids + 1, "0123456789-,")] = '\0';
    bool good =
        gtids && gtids[1]
            ? MS_DO(ms, "RESET MASTER") &&
                  MS_DO(ms, "SET GLOBAL gtid_binlog_state = '%s'", gtids + 1) &&
                  MS_DO(ms, "SET GLOBAL gtid_slave_pos = '%s'", gtids + 1)
            : ms_fail(
                  ms, GTM_ESTATE,
                  "the copy has no GTID position: leave xtrabackup_binlog_info in the data folder");
    gtm_free(text);
    return good;
}

static bool start_copy(struct ms *ms, bool cloned)
{
    const struct ms_text data = ms_text("--datadir=%s", ms->data);
    if (!ms_find_server(ms) || !ms_restore_hosts_files(ms) || !make_folders(ms))
        return false;
    if (ms->server.start_ticks)
        return ms_fail(
            ms, GTM_ESTATE,
            "somebody has started a server in its folder during the copy: stop what does that");
    unlink(
        ms_text("%s/auto.cnf", ms->data).s); /* a backup has the UUID of the server that it is of */
    if (!ms_launch(ms, (const char *const[]){data.s, NULL}, false) || !ms_await_server(ms) ||
        !MS_DO(ms, "RESET REPLICA ALL") || (ms->mariadb && !take_backups_position(ms)) ||
        !ms_read_status(ms))
        return false;
    if (ms_system_id(ms) != ms->call->system_id)
        return ms_fail(ms, GTM_ESTATE, "the copy is of another database: correct rebuild.command");
    struct ms_text tables = {""};
    if (cloned && !ms_find_uncloned(ms, &ms->session, &tables))
        return false;
    /* The primary's report may not have shown these tables before the copy. */
    if (tables.s[0] && ms->saved.has_old_data && !ms_accepts(ms, REPL_DEFECT_ENGINES))
        return ms_fail(
            ms, GTM_EUNSUPPORTED,
            "CLONE has left %s empty: convert these tables to InnoDB, or give a rebuild.command",
            tables.s);
    if (tables.s[0])
        MS_FMT(ms->saved.lacks, "the rows of %s, which CLONE does not copy", tables.s);
    ms->saved.accounts =
        2; /* no hash is even, and the data counts as the group's without a stamp */
    ms->saved.torn = !ms_write_option_file(ms, MS_FILE_STANDBY);
    return !ms->saved.torn && ms_save(ms);
}

/* The old data may have acknowledged writes that came after the copy began, so it `forgot`. */
static bool finish_copy(struct ms *ms, bool cloned)
{
    struct ms_saved_state old = ms->saved;
    bool lacked = ms_lacked_changes(ms).s[0];
    ms->saved = (struct ms_saved_state){
        .torn = true,
        .forgot = true,
        .has_old_data = old.has_old_data,
        .keeps_old_data = old.keeps_old_data,
        .wanted_mark = old.wanted_mark,
        .copies = old.copies + lacked,
        .copied_s = lacked ? (uint64_t)gtm_wall_ms(gtm_clock_system()) / 1000 : old.copied_s,
        .delay_s = old.delay_s,
        .events_paused = old.events_paused,
        .demands = old.demands,
        .tail = old.tail};
    memcpy(ms->saved.options, old.options, sizeof(old.options));
    if (start_copy(ms, cloned))
        return true;
    ms->saved = old;
    return false;
}

/* On MariaDB the session also holds the lock that asks the primary's agent for a transfer. */
static bool check_source(struct ms *ms, struct ms_link *link, const struct repl_action *action,
                         bool transfers)
{
    const char *name = ms->call->spec->members[action->member].name;
    MYSQL_RES *row;
    if (!ms_dial(ms, link, action->member, MS_DIAL_MS) ||
        !ms_run(
            ms, link, &row,
            "SELECT generation, system_id, %s FROM gtm.generation ORDER BY generation DESC LIMIT 1",
            transfers ? "GET_LOCK('" MS_COPY_LOCK "', 0)" : "1"))
        return false;
    bool right = ms_number(ms_cell(row, 0, 0)) == action->timeline &&
                 ms_number(ms_cell(row, 0, 1)) == ms->call->system_id;
    bool free = ms_number(ms_cell(row, 0, 2));
    mysql_free_result(row);
    if (!right)
        return ms_fail(ms, GTM_ESTATE,
                       "%s does not have generation %" PRIu32 " of this database yet", name,
                       action->timeline);
    return free || ms_fail(ms, GTM_ESTATE, "it waits until another member has copied %s", name);
}

bool ms_settle_old_data(struct ms *ms)
{
    ms_set_timeout(ms, MS_ACT_MS);
    if (!ms->saved.has_old_data)
        return true;
    if (ms->call->maintenance) {
        ms->copy_began_ms = 0; /* the files may no longer be this agent's copy */
        ms->copies_failed = 0;
        return ms_fail(ms, GTM_ESTATE, "it is in maintenance: end that first");
    }
    if (ms->saved.torn ? !has_no_restore(ms) || !ms_kill(ms) || !ms_restore_old_data(ms) ||
                             !ms_write_option_file(ms, MS_FILE_STANDBY)
                       : !ms_remove_old_data(ms))
        return false;
    ms->saved.torn = ms->saved.has_old_data = false;
    return ms_save(ms);
}

static bool can_clone(struct ms *ms, struct ms_link *primary)
{
    struct ms_text tables;
    return ms_accepts(ms, REPL_DEFECT_ENGINES) ||
           (ms_find_uncloned(ms, primary, &tables) &&
            (!tables.s[0] || ms_fail(ms, GTM_EUNSUPPORTED,
                                     "CLONE would leave %s empty: convert these tables to InnoDB, "
                                     "or give a rebuild.command",
                                     tables.s)));
}

static bool make_copy(struct ms *ms, const struct repl_action *action, bool restores)
{
    struct ms_link link = {0};
    ms_set_timeout(ms, MS_ACT_MS);
    bool good = has_no_restore(ms) && check_source(ms, &link, action, ms->mariadb && !restores);
    if (good && restores)
        good = run_restore_command(ms, action);
    else if (good)
        good = ms->mariadb ? ms_fetch_copy(ms, action, begin_copy) && prepare_backup(ms)
                           : can_clone(ms, &link) && clone_instance(ms, action);
    ms_disconnect(&link);
    ms->copying = false;
    return good && finish_copy(ms, !ms->mariadb && !restores);
}

static bool may_begin(struct ms *ms)
{
    struct ms_text why = ms_why_no_rebuild(ms);
    if (why.s[0])
        return ms_fail(ms, GTM_EUNSUPPORTED, "%s: correct that, or restore a backup by hand",
                       why.s);
    if (!ms_settle_old_data(ms) || !ms_has_no_stale_data(ms) || !has_no_mounts(ms))
        return false;
    ms_measure_data(ms);
    return !holds_data(ms) || ms_has_space_for_copy(ms) ||
           ms_accepts(ms, REPL_DEFECT_REBUILD_SPACE) ||
           ms_fail(ms, GTM_EUNSUPPORTED, "a copy does not fit beside its data: %s",
                   repl_defect_kinds[REPL_DEFECT_REBUILD_SPACE].fix);
}

/* A backup that has failed, or was too old to follow the primary, is not tried again at once. None
 * has the changes that have just bypassed the binary log. */
bool ms_rebuild(struct ms *ms, const struct repl_action *action)
{
    bool restores = ms->config->rejoin.command && !ms->restored && !ms_lacked_changes(ms).s[0];
    gtm_invariant(action->member != ms->call->me && !ms->call->leads, "a primary is not rebuilt");
    if (may_begin(ms) && (make_copy(ms, action, restores) ||
                          (restores && ms->restored && make_copy(ms, action, false)))) {
        ms->copies_failed = 0;
        ms->copy_retry_ms = 0;
        ms->futile_copies += !restores && ms->futile_copies < RETRY_DOUBLINGS;
        ms_settle_old_data(ms); /* in an inspection, this would make the server seem to hang */
        return true;
    }
    /* The next inspection brings the old data back, and the member runs on it until the next
     * try. */
    if ((ms->saved.has_old_data || ms->err.code == GTM_EUNSUPPORTED) &&
        !repl_is_cancelled(ms->call)) {
        ms->copy_retry_ms = gtm_boot_ms() + (MS_COPY_RETRY_MS << ms->copies_failed);
        ms->copies_failed += ms->saved.has_old_data && ms->copies_failed < RETRY_DOUBLINGS;
        ms->restored = false;
        MS_FMT(ms->copy_failure, "%s", ms->err.text);
    }
    return false;
}
