/* SPDX-License-Identifier: Apache-2.0
 *
 * Starting and stopping the server.
 */
#include "replication/driver/postgresql_int.h"

#include "gtm/base/guard_link.h"
#include "gtm/base/mem.h"

#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOG_NAME      "postgresql.log"
#define LOG_BYTES_MAX (32 << 20)
#define RESTORED_NAME "gtm.restored"
#define SENDERS_MAX   64
#define HANGS_MS      80u   /* a walsender that is behind, and sends nothing for so long, hangs */
#define BEST_HANGS_MS 2000u /* that of the standby which holds most */
#define LINGER_MS     1000u /* for a stopped server to send its last WAL, before it makes room */

/* The command of its last start; the words point into the text, which is for gtm_free. */
static char *read_options(struct pg *pg, const char *words[PG_WORDS_MAX], size_t *ret_count)
{
    const struct pg_path paths[] = {pg_in_data(pg, "postmaster.opts"),
                                    pg_in_state(pg, "postmaster.opts")};
    /* After a major upgrade the saved one names the old programs and configuration. */
    bool current = pg_file_is(pg_in_state(pg, "version").s, pg_path("%u\n", pg->version).s);
    for (size_t i = 0; i < (current ? 2u : 1u); i++) {
        char *text = pg_read(pg, paths[i].s);
        *ret_count = text ? pg_parse_options(text, words, PG_WORDS_MAX) : 0;
        if (*ret_count)
            return text;
        gtm_free(text);
    }
    return NULL;
}

static bool runs(struct pg_path path, struct pg_path *ret)
{
    *ret = path;
    return path.s[0] == '/' && access(path.s, X_OK) == 0;
}

bool pg_program(struct pg *pg, const char *name, struct pg_path *ret)
{
    const char *words[PG_WORDS_MAX];
    size_t count;
    char *text = read_options(pg, words, &count);
    bool found = (text && runs(pg_path("%.*s%s", (int)(basename(text) - text), text, name), ret)) ||
                 runs(pg_path("/usr/lib/postgresql/%u/bin/%s", pg->version, name), ret) ||
                 runs(pg_path("/usr/pgsql-%u/bin/%s", pg->version, name), ret);
    gtm_free(text);
    for (const char *at = getenv("PATH"); !found && at && *at; at += strspn(at, ":")) {
        size_t len = strcspn(at, ":");
        found = runs(pg_path("%.*s/%s", (int)len, at, name), ret);
        at += len;
    }
    return found ||
           pg_fail(pg, GTM_ENOTFOUND,
                   "%s of PostgreSQL %u is not found: install it, or put it on the agent's PATH",
                   name, pg->version);
}

static void find_fatal(const char *path, off_t from, char out[REPL_TEXT_BYTES])
{
    char text[16384], *rest;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return;
    off_t last = lseek(fd, 0, SEEK_END) - (off_t)sizeof(text) + 1;
    ssize_t len = pread(fd, text, sizeof(text) - 1, last > from ? last : from);
    close(fd);
    text[len > 0 ? len : 0] = '\0';
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        const char *at = pg_begins(line, "postgres: ") ? line : strstr(line, "FATAL:");
        at = at ? at : strstr(line, "PANIC:");
        if (at && !strstr(at, "the database system is") && !strstr(at, "terminating "))
            snprintf(out, REPL_TEXT_BYTES, "%.*s", REPL_TEXT_BYTES - 1, at);
    }
}

/* Of the server that the driver started; "" = none. */
static void last_fatal(struct pg *pg, char out[REPL_TEXT_BYTES])
{
    out[0] = '\0';
    find_fatal(pg_in_state(pg, LOG_NAME).s, pg->log_from, out);
    char *files = *out ? NULL : pg_read(pg, pg_in_data(pg, "current_logfiles").s);
    if (files && pg_begins(files, "stderr ")) { /* logging_collector */
        const char *name = files + strlen("stderr ");
        files[strcspn(files, "\n")] = '\0';
        struct pg_path path = *name == '/' ? pg_path("%s", name) : pg_in_data(pg, name);
        find_fatal(path.s, 0, out);
    }
    gtm_free(files);
}

void pg_reap(struct pg *pg)
{
    char fatal[REPL_TEXT_BYTES];
    int status = 0;
    if (!pg->child || waitpid(pg->child, &status, WNOHANG) == 0)
        return;
    pg->child = 0;
    pg->death[0] = '\0';
    if (WIFSIGNALED(status)) {
        pg_remark(pg->death, sizeof(pg->death), "the server was killed by signal %d",
                  WTERMSIG(status));
    } else if (status) {
        last_fatal(pg, fatal);
        pg_remark(pg->death, sizeof(pg->death), "the server ended: %s (see %s)",
                  *fatal ? fatal : "no reason given", pg_in_state(pg, LOG_NAME).s);
    }
}

void pg_trim_log(struct pg *pg)
{
    struct pg_path path = pg_in_state(pg, LOG_NAME);
    struct stat st;
    if (stat(path.s, &st) != 0 || st.st_size < LOG_BYTES_MAX)
        return;
    /* The server keeps it open. Without room for the copy it is all the more time to cut. */
    pg_copy(pg, path.s, pg_in_state(pg, LOG_NAME ".1").s);
    if (truncate(path.s, 0) == 0)
        pg->log_from = 0;
}

bool pg_has_stopped(const struct pg *pg)
{
    return !pg->postmaster ||
           (pg->control.state == PG_SHUT_DOWN &&
            (pg_same(pg->lock.status, "stopping") || pg->postmaster == pg->stopped));
}

/* A walsender whose socket is full holds up the last checkpoint. */
struct laggard {
    pid_t pid;
    bool far_behind;
    uint64_t due_lsn, patience_ms, moved_ms;
    char title[PG_TITLE_BYTES]; /* has the position that it has sent, unless titles are off */
};

static int find_laggards(struct pg *pg, struct laggard ret[SENDERS_MAX])
{
    static const char sql[] =
        "SELECT pid, due, flush_lsn = (SELECT max(flush_lsn) FROM pg_stat_replication) AS best,"
        " state = 'backup' OR due - sent_lsn > 1048576 AS far FROM pg_stat_replication,"
        " (SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() END) t (due)"
        " WHERE state = 'backup' OR sent_lsn < due";
    pg_allow(pg, 500);
    PGresult *r = pg_ask(pg, sql, NULL);
    int count = PQntuples(r) < SENDERS_MAX ? PQntuples(r) : SENDERS_MAX;
    for (int i = 0; i < count; i++)
        ret[i] = (struct laggard){.pid = (pid_t)pg_number(r, i, "pid"),
                                  .far_behind = pg_flag(r, i, "far"),
                                  .due_lsn = pg_parse_lsn(pg_text(r, i, "due")),
                                  .patience_ms = pg_flag(r, i, "best") ? BEST_HANGS_MS : HANGS_MS,
                                  .moved_ms = pg_now_ms()};
    PQclear(r);
    return count;
}

/* After one SIGTERM it blocks in writing its farewell; the next makes it leave without. */
static void hurry(struct pg *pg, struct laggard *laggard)
{
    char title[PG_TITLE_BYTES] = "";
    pg_title(laggard->pid, title);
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

static bool stop_fast(struct pg *pg)
{
    struct laggard laggards[SENDERS_MAX];
    if (pg_has_stopped(pg))
        return true;
    int count = find_laggards(pg, laggards);
    pg_disconnect(pg);
    pg_allow(pg, PG_STOP_MS);
    /* Their time to move passes while clients still write. */
    for (int i = 0; i < count; i++)
        hurry(pg, &laggards[i]);
    poll(NULL, 0, count ? HANGS_MS : 0);
    pg_signal(pg, pg->postmaster, SIGINT);
    while (!pg_has_stopped(pg)) {
        for (int i = 0; i < count && pg->control.state == PG_IN_PRODUCTION; i++)
            hurry(pg, &laggards[i]);
        if (!pg_pause(pg, "the server to stop") || !pg_find_postmaster(pg) || !pg_read_control(pg))
            return false;
    }
    pg->stopped = pg->postmaster;
    pg->stopped_ms = pg_now_ms();
    return true;
}

bool pg_stop(struct pg *pg)
{
    return pg_depose(pg) && stop_fast(pg);
}

/* The server takes a zombie, or a stranger with its old number, for a living owner of these. */
static bool remove_locks(struct pg *pg)
{
    struct pg_path path = pg_path("%s/.s.PGSQL.%u.lock", pg->lock.sockets, pg->lock.port);
    char *text = *pg->lock.sockets == '/' ? pg_read(pg, path.s) : NULL;
    bool its = text && strtol(text, NULL, 10) == pg->lock.pid;
    gtm_free(text);
    return (!its || pg_remove(pg, path.s)) && pg_remove(pg, pg_in_data(pg, "postmaster.pid").s);
}

static bool kill_all(struct pg *pg)
{
    pg_disconnect(pg);
    pg_allow(pg, PG_ACT_MS);
    for (;;) {
        bool any = pg_signal(pg, pg->postmaster, SIGKILL); /* first, or it would start others */
        any |= pg_signal(pg, pg->child, SIGKILL);
        any |= pg_signal_all(pg, "", SIGKILL) != 0;
        if (!pg_find_postmaster(pg))
            return false;
        if (!any && !pg->postmaster)
            return remove_locks(pg);
        pg->death[0] = '\0';
        if (!pg_pause(pg, "killed processes to end"))
            return false;
    }
}

static bool is_backup(const struct pg *pg)
{
    return pg_exists(pg_in_data(pg, "backup_label").s) ||
           pg_exists(pg_in_data(pg, "recovery.signal").s);
}

/* A backup in a writer's place must not be sealed either: a former primary vouches for all writes.
 * The mark tells it from a new standby, and goes with the data. */
static bool mark_restore(struct pg *pg)
{
    return !is_backup(pg) || pg_torn(pg) != PG_WHOLE ||
           pg_write(pg, pg_in_data(pg, RESTORED_NAME).s, "");
}

/* A promotion with both signals takes only standby.signal away. */
bool pg_forget_restore(struct pg *pg)
{
    return pg_remove(pg, pg_in_data(pg, "recovery.signal").s) &&
           pg_remove(pg, pg_in_data(pg, RESTORED_NAME).s);
}

bool pg_kill(struct pg *pg)
{
    struct stat st;
    if (pg->empty)
        return true;
    if (stat(pg_in_data(pg, "PG_VERSION").s, &st) != 0 ? !pg->postmaster : st.st_uid != geteuid())
        return false; /* as the survey has said */
    /* A full disk must not keep it alive, and a promotion may take the signal away again. */
    if (pg_is_writer(pg))
        mark_restore(pg);
    pg_depose(pg);
    return kill_all(pg) && pg_depose(pg);
}

static bool make_room(struct pg *pg)
{
    pg_allow(pg, LINGER_MS);
    while (pg->postmaster && pg_has_stopped(pg) && pg_pause(pg, "the server to end"))
        if (!pg_find_postmaster(pg))
            return false;
    return kill_all(pg);
}

bool pg_shut_down(struct pg *pg)
{
    return stop_fast(pg) && make_room(pg);
}

/* On the command line these would win over what the driver sets. */
static bool is_reserved(const char *assignment)
{
    static const char *const names[] = {"primary_conninfo=",
                                        "primary_slot_name=",
                                        "restore_command=",
                                        "recovery_target_timeline=",
                                        "synchronous_standby_names=",
                                        "hot_standby=",
                                        "data_directory="};
    char plain[32] = "";
    for (size_t i = 0; assignment[i] && i + 1 < sizeof(plain); i++)
        plain[i] = assignment[i] == '-' ? '_' : (char)tolower((unsigned char)assignment[i]);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (pg_begins(plain, names[i]))
            return true;
    return false;
}

/* Appends to argv, which ends with NULL. *folder: where postgresql.conf is looked for. */
static void keep_options(const char **words, size_t count, const char **argv,
                         struct pg_path *folder)
{
    while (*argv)
        argv++;
    for (size_t i = 1; i < count && !pg_same(words[i], PG_RAISED); i++) {
        const char *word = words[i];
        bool known = word[0] == '-' && word[1] && strchr("Dc-", word[1]);
        bool apart = known && !word[2] && i + 1 < count;
        const char *value = apart ? words[++i] : known ? word + 2 : "";
        if (known && word[1] == 'D') {
            /* Only a folder of configuration: that of the data may have been moved or copied. */
            if (*value == '/' && pg_exists(pg_path("%s/postgresql.conf", value).s) &&
                !pg_exists(pg_path("%s/PG_VERSION", value).s))
                *folder = pg_path("%s", value);
        } else if (!is_reserved(value)) {
            *argv++ = word;
            if (apart)
                *argv++ = value;
        }
    }
}

/* The folder may not be there yet. */
static bool is_data(const struct pg *pg, struct pg_path path)
{
    char its[PATH_MAX], ours[PATH_MAX];
    return pg_same(path.s, pg->data) ||
           (realpath(path.s, its) && realpath(pg->data, ours) && pg_same(its, ours));
}

static bool note_cluster(struct pg *pg, const char *path, const char *name, void *ret)
{
    char *text = pg_read(pg, pg_path("%s/postgresql.conf", path).s);
    const char *line = text ? strstr(text, "\ndata_directory") : NULL;
    const char *quote = line ? line + 1 + strcspn(line + 1, "'\n") : "";
    (void)name;
    if (*quote++ == '\'' && is_data(pg, pg_path("%.*s", (int)strcspn(quote, "'\n"), quote)))
        *(struct pg_path *)ret = pg_path("%s", path);
    gtm_free(text);
    return true;
}

struct pg_path pg_debian_folder(struct pg *pg)
{
    const char *root = getenv("PG_CLUSTER_CONF_ROOT");
    struct pg_path folder = {""};
    pg_each_file(pg, pg_path("%s/%u", root ? root : "/etc/postgresql", pg->version).s, note_cluster,
                 &folder);
    return folder;
}

static bool spawn_server(struct pg *pg)
{
    struct pg_path program, folder = pg_path("%s", pg->data), log = pg_in_state(pg, LOG_NAME);
    struct pg_path data = pg_path("data_directory=%s", pg->data), raised[PG_LIMITS];
    const char *words[PG_WORDS_MAX],
        *argv[PG_WORDS_MAX + 6 + PG_RAISED_WORDS] = {program.s, "-D", folder.s, "-c", data.s};
    size_t count;
    if (!pg_program(pg, "postgres", &program))
        return false;
    int fd = open(log.s, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        return pg_fail_errno(pg, "open", log.s);
    char *text = read_options(pg, words, &count);
    if (!text && *pg_debian_folder(pg).s)
        folder = pg_debian_folder(pg); /* it was never started */
    keep_options(words, count, argv, &folder);
    /* A primary that has handed over wrote those limits itself. */
    if (pg_exists(pg_in_data(pg, "standby.signal").s) && pg->control.state != PG_SHUT_DOWN)
        pg_raise_limits(pg, argv, raised);
    pg->log_from = lseek(fd, 0, SEEK_END);
    pid_t pid = pg_spawn(pg, argv, fd, false);
    close(fd);
    gtm_free(text);
    pg->child = pid < 0 ? 0 : pid;
    pg->stopped = 0;
    return pid > 0;
}

bool pg_start(struct pg *pg)
{
    return pg_read_control(pg) && pg_forget_foreign_timelines(pg) &&
           pg_remove(pg, pg_in_data(pg, "promote").s) && spawn_server(pg);
}

static bool may_start(struct pg *pg)
{
    if (is_backup(pg) && pg_exists(pg_in_data(pg, RESTORED_NAME).s))
        return pg_fail(
            pg, GTM_ESTATE,
            "it was restored from a backup (backup_label or recovery.signal), and may lack writes: "
            "fail over, then empty its folder. To go back on purpose, take the group out of the "
            "intent first");
    return (!pg->empty && pg_torn(pg) != PG_COPYING) ||
           pg_fail(pg, GTM_ESTATE, "%s holds no whole database: it must be rebuilt", pg->data);
}

bool pg_start_sealed(struct pg *pg)
{
    static const struct pg_setting standby[] = {
        {"hot_standby", "on"}, {"recovery_target_timeline", "latest"}, {0}};
    if (pg->started_sealed && pg->child && !pg_is_writer(pg))
        return true;
    pg->started_sealed = may_start(pg) && make_room(pg) && pg_depose(pg) &&
                         pg_write_settings(pg, standby) && pg_start(pg);
    return pg->started_sealed;
}

static bool start_primary(struct pg *pg, struct repl_quorum quorum)
{
    char names[PG_VALUE_BYTES];
    const struct pg_setting armed[] = {{"synchronous_standby_names", names}, {0}};
    struct pg_path brake = pg_in_data(pg, "standby.signal");
    if (!pg_has_stopped(pg) && pg_is_writer(pg))
        return true;
    char *conf = mark_restore(pg) && may_start(pg)
                     ? pg_read(pg, pg_in_data(pg, "postgresql.auto.conf").s)
                     : NULL;
    if (!conf)
        return false;
    bool followed = pg_conf_has(conf, "synchronous_standby_names", PG_NO_STANDBY);
    bool deposed = pg_conf_has(conf, "synchronous_standby_names", PG_DEPOSED);
    gtm_free(conf);
    if (followed)
        return pg_fail(pg, GTM_ESTATE,
                       "it has followed another member since it wrote: only a failover can make it "
                       "the primary");
    pg_quorum_text(pg->call->spec, quorum, names);
    return pg_shut_down(pg) && (!deposed || pg_write_settings(pg, armed)) &&
           pg_forget_restore(pg) && pg_remove(pg, brake.s) && pg_start(pg);
}

bool pg_start_primary(struct pg *pg, struct repl_quorum quorum, bool guarded)
{
    if (guarded && !gtm_guard_answers(pg->guard.s, PG_ACT_MS))
        return pg_fail(pg, GTM_ESTATE, "its guard at %s does not answer: start gtm-guard",
                       pg->guard.s);
    pg->needs_guard = guarded;
    bool started = start_primary(pg, quorum);
    pg->needs_guard = false;
    return started;
}

bool pg_await_start(struct pg *pg, unsigned patience_ms)
{
    char title[PG_TITLE_BYTES] = "", before[PG_TITLE_BYTES] = "", fatal[REPL_TEXT_BYTES];
    pg_allow(pg, patience_ms);
    for (unsigned round = 1; pg_survey(pg); round++) {
        if (!pg->postmaster)
            return pg_fail(pg, GTM_ESTATE, "%s",
                           *pg->death ? pg->death : "somebody stopped the server");
        if (pg_same(pg->lock.status, "ready")) {
            pg_allow(pg, PG_ACT_MS);
            return pg_read_status(pg);
        }
        if (round % 200 == 0) {
            last_fatal(pg, fatal);
            if (strstr(fatal, "has already been removed"))
                return pg_fail(pg, GTM_ESTATE, "%s: raise wal_keep_size", fatal);
            pg_title(pg_signal_all(pg, " startup ", 0), title); /* names the segment in replay */
            if (strstr(title, "recovering") && !pg_same(title, before)) {
                memcpy(before, title, sizeof(title));
                pg_allow(pg, patience_ms);
            }
        }
        poll(NULL, 0, 5);
        if (!pg_in_time(pg, "recovery"))
            break;
    }
    return false;
}
