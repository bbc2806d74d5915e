/* SPDX-License-Identifier: Apache-2.0
 *
 * Sessions with this host's server and with other members. The library's time-outs are whole
 * seconds and cannot be cancelled, so an answer is awaited here, and only read there.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/fs.h"

#include <mariadb/errmsg.h>
#include <poll.h>
#include <pwd.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCAL_S          2u
#define POLL_MS          20
#define PASSWORD_MAX     4096u
#define ACCESS_DENIED    1045u
#define NO_DATABASE      1049u
#define NO_COLUMN        1054u
#define NO_TABLE         1146u
#define NO_PASSWORD_USED 1698u

/* --- texts --- */

struct ms_text ms_quote(const char *text)
{
    struct ms_text out = {"'"};
    size_t len = 1;
    for (; *text && len + 4 < sizeof(out.s); text++) {
        if (*text == '\'' || *text == '\\')
            out.s[len++] = *text;
        out.s[len++] = *text;
    }
    out.s[len] = '\'';
    return out;
}

struct ms_text ms_variable(const struct ms *ms, const char *name)
{
    static const char *const words[][2] = {{"master", "source"}, {"slave", "replica"}};
    struct ms_text text = ms_text("%s", name);
    if (ms->mariadb || (ms->old_names && ms_begins(name, "rpl_semi_sync")))
        return text;
    for (size_t i = 0; i < 2; i++) {
        const char *at = strstr(text.s, words[i][0]);
        if (at)
            text = ms_text("%.*s%s%s", (int)(at - text.s), text.s, words[i][1],
                           at + strlen(words[i][0]));
    }
    return text;
}

/* The prefix has the kinds of character that validate_password asks for. */
struct ms_text ms_password(const struct ms *ms)
{
    return ms->call->password ? ms_text("Gg1-%.28s", ms->call->password) : (struct ms_text){""};
}

struct ms_text ms_user(const struct ms *ms)
{
    struct passwd entry, *found = NULL;
    char bytes[4096];
    if (ms->config->user)
        return ms_text("%s", ms->config->user);
    getpwuid_r(geteuid(), &entry, bytes, sizeof(bytes), &found);
    return ms_text("%s", found ? found->pw_name : "mysql");
}

bool ms_own_password(struct ms *ms, struct ms_text *ret)
{
    char *text;
    size_t len;
    *ret = (struct ms_text){""};
    if (!ms->config->password)
        return true;
    if (gtm_fs_read_text(ms->config->password, PASSWORD_MAX, &text, &len, &ms->err) != GTM_OK)
        return ms_fail(ms, GTM_EDENIED, "its agent cannot read its password (%s): let it read %s",
                       ms->err.text, ms->config->password);
    *ret = ms_text("%.*s", (int)strcspn(text, "\n"), text);
    gtm_free_secret(text, len);
    return true;
}

struct ms_text ms_socket(struct ms *ms)
{
    static const char *const usual[] = {"/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock",
                                        "/tmp/mysql.sock"};
    struct ms_text path =
        ms->config->dsn ? ms_text("%s", ms->config->dsn) : ms_option(ms, "socket");
    size_t i = 0;
    if (path.s[0])
        return path.s[0] == '/' ? path : ms_text("%s/%s", ms->data, path.s);
    while (i < 2 && access(usual[i], F_OK) != 0)
        i++;
    return ms_text("%s", usual[i]);
}

/* --- links --- */

void ms_disconnect(struct ms_link *link)
{
    if (link->sql && link->pending)
        shutdown((int)mysql_get_socket(link->sql), SHUT_RDWR);
    mysql_close(link->sql);
    link->sql = NULL;
    link->pending = false;
}

void ms_disconnect_all(struct ms *ms)
{
    ms_disconnect(&ms->session);
    ms_disconnect(&ms->beat);
    ms_disconnect(&ms->scan);
    ms_disconnect(&ms->stopper);
    ms_disconnect(&ms->spare);
    ms_disconnect(&ms->events.link);
}

static bool init_link(struct ms *ms, struct ms_link *link, unsigned seconds)
{
    const unsigned no = 0;
    link->error = 0;
    link->sql = mysql_init(NULL);
    if (!link->sql)
        return ms_fail(ms, GTM_ENOMEM, "out of memory");
    mysql_options(link->sql, MYSQL_OPT_CONNECT_TIMEOUT, &seconds);
    mysql_options(link->sql, MYSQL_OPT_READ_TIMEOUT, &seconds);
    mysql_options(link->sql, MYSQL_OPT_WRITE_TIMEOUT, &seconds);
    mysql_options(link->sql, MYSQL_OPT_LOCAL_INFILE, &no);
    mysql_options(link->sql, MYSQL_SET_CHARSET_NAME, "utf8mb4");
    return true;
}

/* A failure of the connection itself ends it. */
static bool fail_link(struct ms *ms, struct ms_link *link, const char *what)
{
    link->error = mysql_errno(link->sql);
    ms_fail(ms, GTM_ESTATE, "%s: %s (%u)", what, mysql_error(link->sql), link->error);
    if (IS_MYSQL_ERROR(link->error) || IS_MARIADB_ERROR(link->error) || !link->error)
        ms_disconnect(link);
    return false;
}

static bool is_this_server(struct ms *ms, struct ms_link *link, const char *socket_path)
{
    MYSQL_RES *result;
    const char *info = mysql_get_server_info(link->sql);
    if ((strstr(info, "MariaDB") != NULL) != ms->mariadb)
        return ms_fail(
            ms, GTM_EUNSUPPORTED,
            "it is %s %s: write driver: %s, in the cluster configuration and in its agent's file",
            ms->mariadb ? "MySQL" : "MariaDB", info, ms->mariadb ? "mysql" : "mariadb");
    ms->version = (unsigned)mysql_get_server_version(link->sql);
    if (!ms_run(ms, link, &result, "SELECT @@datadir"))
        return false;
    bool same = repl_same_file(ms_cell(result, 0, 0), ms->data);
    if (!same)
        ms_fail(ms, GTM_ESTATE,
                "the server at %s has its data in %s: correct `data` in its agent's file, or give "
                "the right socket as `dsn`",
                socket_path, ms_cell(result, 0, 0));
    mysql_free_result(result);
    return same;
}

bool ms_connect(struct ms *ms, struct ms_link *link)
{
    /* Between two statements a server says only that it has ended the session. */
    if (link->sql && !link->pending && ms_is_answered(link, 0))
        ms_disconnect(link);
    if (link->sql)
        return true;
    struct ms_text user = ms->bootstrap ? ms_text("root") : ms_user(ms), path = ms_socket(ms),
                   password = ms_password(ms);
    if ((!ms->bootstrap && !ms_own_password(ms, &password)) || !init_link(ms, link, LOCAL_S))
        return false;
    bool good =
        mysql_real_connect(link->sql, "localhost", user.s, password.s, NULL, 0, path.s, 0) ||
        fail_link(ms, link, "its agent cannot log in");
    explicit_bzero(&password, sizeof(password));
    if (link->error == ACCESS_DENIED || link->error == NO_PASSWORD_USED)
        ms_fail(
            ms, GTM_EDENIED,
            "%s: give `user` and `password` of an account with all privileges in its agent's file",
            ms->err.text);
    /* Its statements stay out of the general and the slow log: some must carry a password. */
    good = good &&
           ms_run(ms, link, NULL,
                  "SET SESSION sql_mode = 'NO_ENGINE_SUBSTITUTION', autocommit = 1, "
                  "lock_wait_timeout = 10, "
                  "wait_timeout = 86400, sql_select_limit = 18446744073709551615, sql_safe_updates "
                  "= 0, %s = 0, sql_log_off = 1, sql_log_bin = %d",
                  ms->mariadb ? "slow_query_log = 0, old_passwords = 0, thread_pool_priority = "
                                "high, max_statement_time"
                              : "max_execution_time",
                  link == &ms->beat) &&
           is_this_server(ms, link, path.s) && (link != &ms->session || ms_find_plugins(ms));
    if (!good)
        ms_disconnect(link);
    return good;
}

bool ms_dial_as(struct ms *ms, struct ms_link *link, const char *account, const char *host,
                const char *schema, int member, unsigned timeout_ms)
{
    static const enum mysql_option options[MS_TLS_KEYS] = {
        MYSQL_OPT_SSL_ENFORCE, MYSQL_OPT_SSL_VERIFY_SERVER_CERT,
        MYSQL_OPT_SSL_CA,      MYSQL_OPT_SSL_CAPATH,
        MYSQL_OPT_SSL_CERT,    MYSQL_OPT_SSL_KEY,
        MYSQL_OPT_SSL_CRL,     MYSQL_OPT_SSL_CIPHER};
    const struct repl_member *to = &ms->call->spec->members[member];
    const unsigned tcp = MYSQL_PROTOCOL_TCP;
    const my_bool yes = 1;
    struct ms_tls tls;
    struct repl_trust trust;
    ms_disconnect(link);
    if (!ms->call->password)
        return ms_fail(ms, GTM_ESTATE, "the password of replication is not known yet");
    if (!ms_tls_to(ms, member, &tls, &trust) || !init_link(ms, link, (timeout_ms + 999) / 1000))
        return false;
    mysql_options(link->sql, MYSQL_OPT_PROTOCOL, &tcp);
    /* With a CA alone, the library would log in to a server that denies TLS. */
    if (trust.level >= REPL_TLS_VERIFIED) {
        mysql_options(link->sql, MYSQL_OPT_SSL_CA, trust.path);
        mysql_options(link->sql, MARIADB_OPT_TLS_PEER_FP_LIST, trust.path);
    }
    for (enum ms_tls_key key = 0; key < MS_TLS_KEYS; key++)
        if (tls.values[key][0])
            mysql_options(link->sql, options[key],
                          key <= MS_SSL_VERIFY ? (const void *)&yes : tls.values[key]);
    if (mysql_real_connect(link->sql, host, account, ms_password(ms).s, schema, to->port, NULL, 0))
        return true;
    fail_link(ms, link,
              ms_text("%s does not let %s in at %s port %u", to->name, account, host, to->port).s);
    /* From 11.4 on, a stream by default verifies a self-signed certificate by the password. */
    if (link->error == CR_SSL_CONNECTION_ERROR && ms->mariadb && ms->version >= 110400 &&
        mysql_get_client_version() < 30400 && tls.values[MS_SSL_VERIFY][0] &&
        !tls.values[MS_SSL_CA][0])
        gtm_error_wrap(&ms->err,
                       "install the libmariadb3 of MariaDB 11.4 or later, and restart its agent");
    ms_disconnect(link);
    return false;
}

bool ms_dial(struct ms *ms, struct ms_link *link, int member, unsigned timeout_ms)
{
    const char *host = ms->call->spec->members[member].host;
    return ms_dial_as(ms, link, MS_ACCOUNT, host, NULL, member, timeout_ms);
}

/* --- statements --- */

bool ms_send(struct ms *ms, struct ms_link *link, const char *statement)
{
    link->error = 0;
    if (!link->sql)
        return ms_fail(ms, GTM_EUNREACHABLE, "its agent has lost its session with the server");
    link->sent_ms = gtm_boot_ms();
    link->pending = mysql_send_query(link->sql, statement, strlen(statement)) == 0;
    return link->pending || fail_link(ms, link, "a statement cannot be sent");
}

bool ms_is_answered(const struct ms_link *link, int wait_ms)
{
    return poll(&(struct pollfd){.fd = (int)mysql_get_socket(link->sql), .events = POLLIN}, 1,
                wait_ms) > 0;
}

static bool receive_result(struct ms *ms, struct ms_link *link, MYSQL_RES **ret, const char *what)
{
    while (!ms_is_answered(link, POLL_MS))
        if (!ms_wait(ms, 0, what)) {
            ms_disconnect(link);
            return false;
        }
    link->pending = false;
    if (mysql_read_query_result(link->sql))
        return fail_link(ms, link, what);
    /* The library forgets the columns when the connection ends among the rows. */
    bool has_columns = mysql_field_count(link->sql);
    MYSQL_RES *result = mysql_store_result(link->sql);
    if (!result && has_columns)
        return fail_link(ms, link, what);
    if (ret)
        *ret = result;
    else
        mysql_free_result(result);
    return true;
}

bool ms_receive(struct ms *ms, struct ms_link *link, MYSQL_RES **ret)
{
    return receive_result(ms, link, ret, "a statement");
}

/* A message names the statement only up to its first literal, which may be a password. */
bool ms_run(struct ms *ms, struct ms_link *link, MYSQL_RES **ret, const char *fmt, ...)
{
    char what[64];
    va_list args;
    va_start(args, fmt);
    char *statement = gtm_vasprintf(fmt, args);
    va_end(args);
    if (ret)
        *ret = NULL;
    if (!statement)
        return ms_fail(ms, GTM_ENOMEM, "out of memory");
    MS_FMT(what, "%.*s", (int)strcspn(statement, "'"), statement);
    bool good = ms_send(ms, link, statement) && receive_result(ms, link, ret, what);
    gtm_free_secret(statement, strlen(statement));
    return good;
}

bool ms_lacks_table(const struct ms_link *link)
{
    return link->error == NO_DATABASE || link->error == NO_TABLE || link->error == NO_COLUMN;
}

const char *ms_cell(MYSQL_RES *result, size_t row, unsigned column)
{
    if (!result || row >= mysql_num_rows(result) || column >= mysql_num_fields(result))
        return "";
    mysql_data_seek(result, row);
    const char *text = mysql_fetch_row(result)[column];
    return text ? text : "";
}

const char *ms_column(MYSQL_RES *result, const char *name)
{
    for (unsigned i = 0; result && i < mysql_num_fields(result); i++)
        if (ms_same_name(mysql_fetch_field_direct(result, i)->name, name))
            return ms_cell(result, 0, i);
    return "";
}

const char *ms_value(MYSQL_RES *result, const char *name)
{
    if (result)
        mysql_data_seek(result, 0);
    for (MYSQL_ROW row; result && (row = mysql_fetch_row(result));)
        if (row[0] && row[1] && ms_same_name(row[0], name))
            return row[1];
    return "";
}
