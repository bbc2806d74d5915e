/* SPDX-License-Identifier: Apache-2.0
 *
 * The options that the server's next start would get, and gtm's own option file (M5). That file
 * lies outside the data folder, so no backup of the data has it.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/fs.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define HEADER     GTM_MYSQL_FILE_HEADER
#define FILE_BYTES 4096u
#define PRINT_MS   10000u
#define HELPER     "/run/gtm-mysql-options.sock"
#define HELPER_S   10

enum { STANDBY = 1, SYNC = 2, ASYNC = 4, MARIADB = 8, MYSQL_ONLY = 16, FLUSH = 32, EVENTS = 64 };
/* deploy/mysql-options lists these names too. */
static const struct setting {
    const char *name, *value;
    unsigned only;
} settings[] = {
    {"read_only", "ON", STANDBY},
    {"super_read_only", "ON", STANDBY | MYSQL_ONLY},
    {"skip_slave_start", "ON", 0},
    {"relay_log_recovery", "OFF", 0},
    {"sync_relay_log", "1", SYNC | FLUSH},
    {"sync_binlog", "1", SYNC | FLUSH},
    {"gtid_strict_mode", "ON", MARIADB},
    {"init_rpl_role", "MASTER", MARIADB}, /* SLAVE would cut off what standbys have (MDEV-33465) */
    {"event_scheduler", "OFF", STANDBY | EVENTS},
    {"rpl_semi_sync_master_enabled", "ON", SYNC},
    {"rpl_semi_sync_master_enabled", "OFF", ASYNC},
    {"rpl_semi_sync_master_timeout", MS_FOREVER, SYNC},
    {"rpl_semi_sync_master_wait_point", "AFTER_SYNC", SYNC},
    {"rpl_semi_sync_master_wait_no_slave", "ON", SYNC},
    {"rpl_semi_sync_slave_enabled", "OFF", 0},
    {0},
};

/* gtm's own line is known by the one before it. */
bool ms_owner_runs_events(struct ms *ms)
{
    static const char own[] = "\ninit_rpl_role=MASTER\nevent_scheduler=OFF";
    bool runs = false;
    if (!ms->mariadb || !ms_option(ms, "event_scheduler").s[0])
        return false;
    for (const char *at = ms->options.data; (at = strchr(at, '\n')); at++) {
        const char *value = at + 1 + strcspn(at + 1, "=\n");
        if (ms_begins(at, own))
            at += strlen(own) - 1;
        else if (*value == '=' && ms_same_name(at + 1, "event_scheduler"))
            runs = ms_same_value(ms_text("%.*s", (int)strcspn(value + 1, "\n"), value + 1).s, "ON");
    }
    return runs;
}

static bool setting_applies(struct ms *ms, const struct setting *setting, bool standby)
{
    unsigned is = (standby ? STANDBY : 0) | (ms->call->spec->acks ? SYNC : ASYNC) |
                  (ms->mariadb ? MARIADB : MYSQL_ONLY);
    if ((setting->only & FLUSH) && !ms_accepts(ms, REPL_DEFECT_FLUSH))
        is |= FLUSH;
    if ((setting->only & EVENTS) && ms_owner_runs_events(ms))
        is |= EVENTS;
    return !(setting->only & ~is);
}

/* --- the server's options --- */

/* SET PERSIST wins over files and the command line. A server that does not run cannot be asked. */
static void add_persisted(struct ms *ms, struct gtm_buf *options)
{
    MYSQL_RES *result;
    if (ms->mariadb || !ms->session.sql ||
        !MS_GET(ms, &result,
                "SELECT CONCAT('--', VARIABLE_NAME, '=', VARIABLE_VALUE) FROM "
                "performance_schema.persisted_variables"))
        return;
    for (size_t i = 0; i < mysql_num_rows(result); i++)
        ms_options_add(options, ms_cell(result, i, 0), strlen(ms_cell(result, i, 0)));
    mysql_free_result(result);
}

bool ms_read_options(struct ms *ms)
{
    const char *words[MS_WORDS_MAX], *argv[8] = {0};
    struct gtm_buf printed = {0}, options = {0};
    size_t named = ms_defaults_args(ms, argv + 1), count = ms_command(ms, words);
    uint64_t left_ms = ms->deadline_ms > gtm_boot_ms() ? ms->deadline_ms - gtm_boot_ms() : 0;
    ms->options_ms = gtm_boot_ms();
    if (!count)
        return false;
    argv[0] = words[0];
    argv[named + 1] = "--print-defaults";
    ms_set_timeout(ms, PRINT_MS);
    bool good =
        (named && ms_same(argv[1], "--no-defaults")) || ms_tool_run(ms, argv, NULL, &printed);
    ms_set_timeout(ms, left_ms); /* that time was not the server's */
    gtm_buf_adds(&options, "\n");
    ms_options_add_printed(&options, printed.len ? printed.data : "");
    for (size_t i = 1; i < count; i++)
        ms_options_add(&options, words[i], strlen(words[i]));
    add_persisted(ms, &options);
    good =
        good && ((!options.failed && !printed.failed) || ms_fail(ms, GTM_ENOMEM, "out of memory"));
    gtm_buf_fini(&printed);
    gtm_buf_fini(good ? &ms->options : &options);
    if (good)
        ms->options = options;
    return good;
}

struct ms_text ms_option(struct ms *ms, const char *name)
{
    struct ms_text value;
    if (!ms->options.len)
        ms_read_options(ms);
    ms_options_find(ms->options.len ? ms->options.data : "", name, value.s, sizeof(value.s));
    return value;
}

/* Packages differ in the folder that is compiled in, and only --help tells it. Without
 * --skip-grant-tables, MariaDB would open and lock that folder's files for it. */
static struct ms_text compiled_folder(struct ms *ms, const char *program)
{
    static const char row[] = "\ndatadir ";
    const char *const argv[] = {program,     "--no-defaults", "--skip-grant-tables",
                                "--verbose", "--help",        NULL};
    struct gtm_buf help = {0};
    const char *at = ms_tool_run(ms, argv, NULL, &help) && help.len ? strstr(help.data, row) : NULL;
    at = at ? at + strlen(row) + strspn(at + strlen(row), " ") : "";
    struct ms_text folder = ms_text("%.*s", (int)strcspn(at, "\n"), at);
    gtm_buf_fini(&help);
    return folder;
}

bool ms_is_default_folder(struct ms *ms)
{
    const char *words[MS_WORDS_MAX];
    struct gtm_buf printed = {0}, options = {0};
    struct ms_text folder = {""};
    bool ran =
        ms_command(ms, words) &&
        ms_tool_run(ms, (const char *const[]){words[0], "--print-defaults", NULL}, NULL, &printed);
    gtm_buf_adds(&options, "\n");
    ms_options_add_printed(&options, printed.len ? printed.data : "");
    if (ran && !printed.failed && !options.failed &&
        !ms_options_find(options.data, "datadir", folder.s, sizeof(folder.s)))
        folder = compiled_folder(ms, words[0]);
    ms->err = (struct gtm_error){0};
    gtm_buf_fini(&printed);
    gtm_buf_fini(&options);
    return repl_same_file(folder.s, ms->data);
}

struct ms_text ms_overridden(struct ms *ms)
{
    for (const struct setting *s = settings; s->name; s++) {
        struct ms_text value = ms_option(ms, s->name);
        if (setting_applies(ms, s, true) && !ms_same_value(value.s, s->value))
            return ms_text("%s would be %s", ms_variable(ms, s->name).s,
                           value.s[0] ? value.s : "the default");
    }
    return (struct ms_text){""};
}

/* --- gtm's file --- */

const char *ms_option_file(const struct ms *ms)
{
    if (ms->config->option_file)
        return ms->config->option_file;
    return ms->mariadb ? "/etc/mysql/mariadb.conf.d/zz-gtm.cnf"
                       : "/etc/mysql/mysql.conf.d/zz-gtm.cnf";
}

static void compose_file(struct ms *ms, enum ms_file kind, struct gtm_buf *out)
{
    gtm_buf_adds(out, HEADER "[mysqld]\n");
    struct ms_text certificate = ms_certificate(ms);
    if (certificate.s[0]) /* also after it has left, since its replicas go on verifying it */
        gtm_buf_addf(out, "ssl_cert = %s\n", certificate.s);
    if (kind == MS_FILE_LEFT)
        gtm_buf_adds(out, "read_only = ON\n");
    for (const struct setting *s = settings; kind < MS_FILE_LEFT && s->name; s++)
        if (setting_applies(ms, s, kind != MS_FILE_OPEN))
            gtm_buf_addf(out, "%s%s = %s\n", ms_begins(s->name, "rpl_semi") ? "loose-" : "",
                         ms_variable(ms, s->name).s, s->value);
    if (kind < MS_FILE_LEFT && ms->call->spec->acks > 1)
        gtm_buf_addf(out, "loose-%s = %u\n",
                     ms_variable(ms, "rpl_semi_sync_master_wait_for_slave_count").s,
                     ms->call->spec->acks);
    if (kind == MS_FILE_COPYING) /* a service manager may restart a server that was killed */
        gtm_buf_adds(out, "datadir = /nonexistent/gtm-is-copying-the-primary\n");
}

/* For gtm_free. A file with somebody else's settings is never written. */
static char *read_file(struct ms *ms)
{
    const char *path = ms_option_file(ms);
    char *text;
    if (gtm_fs_read_text(path, FILE_BYTES, &text, NULL, &ms->err) != GTM_OK) {
        ms_fail(ms, GTM_EDENIED,
                "its agent needs the empty file %s for gtm's settings: create it, or give another "
                "as `option_file`",
                path);
        return NULL;
    }
    if (ms_begins(text, HEADER) || !text[strspn(text, " \t\n")])
        return text;
    gtm_free(text);
    ms_fail(ms, GTM_EEXIST,
            "%s has settings that are not gtm's: give an empty file as `option_file`", path);
    return NULL;
}

/* Root's clients read the default file too, so it belongs to root, whose helper writes it. */
bool ms_ask_helper(struct ms *ms, const char *path, const char *text)
{
    const struct sockaddr_un to = {.sun_family = AF_UNIX, .sun_path = HELPER};
    const struct timeval timeout = {.tv_sec = HELPER_S};
    char request[FILE_BYTES], answer[REPL_TEXT_BYTES] = "";
    MS_FMT(request, "%s\n%s", path, text);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool answered = fd >= 0 &&
                    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
                    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) == 0 &&
                    connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0 &&
                    send(fd, request, strlen(request), MSG_NOSIGNAL) == (ssize_t)strlen(request) &&
                    shutdown(fd, SHUT_WR) == 0 && recv(fd, answer, sizeof(answer) - 1, 0) > 0;
    gtm_fs_close(fd);
    answer[strcspn(answer, "\n")] = '\0';
    if (!answered)
        return ms_fail(ms, GTM_EDENIED,
                       "its agent may not write %s, and root's helper does not answer: run "
                       "systemctl start gtm-mysql-options.socket, or give an `option_file` that "
                       "belongs to the server's user and that no client reads",
                       path);
    return ms_same(answer, "ok") || ms_fail(ms, GTM_EIO, "cannot write %s: %s", path, answer);
}

/* Its folder is root's, so it cannot be replaced. One write within a block, padded to the old
 * length, leaves the old text or the new. */
static bool write_file(struct ms *ms, const char *text)
{
    const char *path = ms_option_file(ms);
    if (access(path, W_OK) != 0)
        return ms_ask_helper(ms, path, text);
    char block[FILE_BYTES];
    size_t len = strlen(text);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    off_t had = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    size_t all = had > (off_t)len && had <= (off_t)sizeof(block) ? (size_t)had : len;
    memset(block, '\n', sizeof(block));
    memcpy(block, text, len);
    bool good = (fd >= 0 && pwrite(fd, block, all, 0) == (ssize_t)all &&
                 ftruncate(fd, (off_t)len) == 0 && fsync(fd) == 0) ||
                ms_fail(ms, GTM_EIO,
                        "its agent cannot write %s (%m): let it, and free disk space there", path);
    gtm_fs_close(fd);
    return good;
}

static bool has_text(struct ms *ms, enum ms_file kind, struct gtm_buf *wanted, bool *ret)
{
    char *text = read_file(ms);
    compose_file(ms, kind, wanted);
    bool good = text && (!wanted->failed || ms_fail(ms, GTM_ENOMEM, "out of memory"));
    *ret = good && ms_same(text, wanted->data);
    gtm_free(text);
    return good;
}

bool ms_write_option_file(struct ms *ms, enum ms_file kind)
{
    struct gtm_buf wanted = {0};
    if (kind < MS_FILE_LEFT)
        ms_make_certificate(ms);
    bool has, good = has_text(ms, kind, &wanted, &has) &&
                     (has || (write_file(ms, wanted.data) && ms_read_options(ms)));
    gtm_buf_fini(&wanted);
    return good;
}

bool ms_has_standby_file(struct ms *ms)
{
    struct gtm_buf wanted = {0};
    bool has;
    has_text(ms, MS_FILE_STANDBY, &wanted, &has);
    gtm_buf_fini(&wanted);
    return has;
}

bool ms_try_option_file(struct ms *ms)
{
    char *text = read_file(ms);
    if (!text)
        return false;
    struct ms_text marked =
        ms_text("%sloose-gtm-dry-run = ON\n", ms_begins(text, HEADER) ? text : HEADER "[mysqld]\n");
    if (!write_file(ms, marked.s)) {
        gtm_free(text);
        return false;
    }
    bool good = ms_read_options(ms);
    char *now = read_file(ms); /* its owner may have written it meanwhile */
    good = now && write_file(ms, text) && good;
    gtm_free(now);
    gtm_free(text);
    return good && (ms_option(ms, "gtm_dry_run").s[0] ||
                    ms_fail(ms, GTM_ESTATE,
                            "the server does not read %s: name it with --defaults-extra-file, or "
                            "!include it in a file that no client reads",
                            ms_option_file(ms)));
}
