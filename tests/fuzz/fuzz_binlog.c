/* SPDX-License-Identifier: Apache-2.0
 *
 * A kept binary log of MySQL or MariaDB, all the way to the script of lost rows. The input's first
 * line has a letter for each column of the server's tables, and the rest is the log. Whatever it
 * says, gtmctl must be able to print every line that the agent saves.
 */
#include "gtm/base/fs.h"
#include "replication/driver/mysql/lost_int.h"
#include "tests/support/must.h"
#include "tests/support/temp_dir.h"

#include <fcntl.h>
#include <unistd.h>

#define COLUMNS_MAX 40u
#define FACTS       7u

/* Rows of the decoder's query for a table's columns. The first is for the letter 'a'. */
static const char *kinds[][FACTS] = {
    {"c", "int", "int", "", "0", "0", "0"},
    {"c", "bigint", "bigint unsigned", "", "0", "0", "1"},
    {"c", "int", "int", "", "0", "1", "0"},
    {"c", "text", "text", "utf8mb4", "65535", "0", "0"},
    {"c", "varchar", "varchar(300)", "latin1", "300", "0", "0"},
    {"c", "datetime", "datetime(6)", "", "0", "0", "0"},
    {"c", "enum", "enum('a','b')", "utf8mb4", "4", "0", "0"},
    {"c", "set", "set('a','b')", "utf8mb4", "12", "0", "0"},
    {"c", "binary", "binary(4)", "", "4", "0", "0"},
    {"c", "blob", "blob", "", "65535", "0", "0"},
    {"c", "json", "json", "", "0", "0", "0"},
    {"c", "uuid", "uuid", "", "0", "0", "0"},
    {"c", "inet4", "inet4", "", "0", "0", "0"},
};

/* --- the server, in place of the client library's functions --- */

struct result {
    MYSQL_RES handle;
    size_t count, next;
    const char **rows[COLUMNS_MAX];
};

static struct result table, answer;
static bool is_asked;

MYSQL *mysql_real_connect(MYSQL *sql, const char *host, const char *user, const char *password,
                          const char *database, unsigned port, const char *path,
                          unsigned long flags)
{
    return sql;
}

int mysql_send_query(MYSQL *sql, const char *text, unsigned long len)
{
    static const char *gtids[] = {""}, *converted[] = {"a"};
    answer = ms_begins(text, "SELECT COLUMN_NAME")
                 ? table
                 : (struct result){.count = 1, .rows = {strstr(text, "@@") ? gtids : converted}};
    is_asked = true;
    return 0;
}

my_socket mysql_get_socket(MYSQL *sql)
{
    static int readable;
    readable = readable ? readable : open("/dev/null", O_RDONLY | O_CLOEXEC);
    return is_asked ? readable : -1;
}

my_bool mysql_read_query_result(MYSQL *sql)
{
    is_asked = false;
    return 0;
}

MYSQL_RES *mysql_store_result(MYSQL *sql)
{
    struct result *result = malloc(sizeof(*result));
    check(result != NULL);
    *result = answer;
    result->handle.field_count = 1;
    result->handle.row_count = answer.count;
    return &result->handle;
}

void mysql_data_seek(MYSQL_RES *handle, unsigned long long row)
{
    ((struct result *)handle)->next = (size_t)row;
}

MYSQL_ROW mysql_fetch_row(MYSQL_RES *handle)
{
    struct result *result = (struct result *)handle;
    return result->next < result->count ? (MYSQL_ROW)result->rows[result->next++] : NULL;
}

unsigned long *mysql_fetch_lengths(MYSQL_RES *handle)
{
    static unsigned long of_converted = 1;
    return &of_converted;
}

void mysql_free_result(MYSQL_RES *handle)
{
    free(handle);
}

/* The flushes would take nearly all of the time. */
int fsync(int fd)
{
    return 0;
}

/* --- the agent, and gtmctl --- */

static void save_rows(char *folder)
{
    static const struct gtm_node_member config;
    static const struct repl_spec spec = {.members_count = 1, .members = {{.name = "a"}}};
    static const struct repl_call call = {.spec = &spec, .password = "secret"};
    static struct ms ms;
    ms = (struct ms){.config = &config,
                     .call = &call,
                     .state = folder,
                     .session.sql = mysql_init(NULL),
                     .status.stream.connected = true,
                     .saved.upstream = "a"};
    MS_FMT(ms.saved.tail.folder, "%s", folder);
    ms.saved.tail.transactions = 100;
    check(ms_must_save_rows(&ms) && ms_save_rows(&ms));
    ms_disconnect(&ms.session);
}

static void print_rows(const char *folder, bool csv)
{
    struct repl_lost_export export = {.csv = csv};
    struct gtm_buf out = {0}, omitted = {0};
    FILE *file = fopen(ms_text("%s/" REPL_LOST_ROWS, folder).s, "re");
    char *line = NULL;
    size_t bytes = 0;
    while (file && getline(&line, &bytes, file) > 0)
        must(repl_lost_export_line(&export, line, &out, &omitted), line);
    repl_lost_export_end(&export, &out);
    gtm_buf_fini(&out);
    gtm_buf_fini(&omitted);
    free(line);
    if (file)
        fclose(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    char folder[TEST_TEMP_DIR_BYTES];
    if (!end || (size_t)(end - data) > COLUMNS_MAX || test_temp_dir_make("binlog", folder) != 0)
        return 0;
    for (table.count = 0; data + table.count < end; table.count++)
        table.rows[table.count] =
            kinds[(uint8_t)(data[table.count] - 'a') % (sizeof(kinds) / sizeof(*kinds))];
    check(!gtm_fs_write_atomic(ms_text("%s/bin.000001", folder).s, end + 1, size - table.count - 1,
                               0600, NULL));
    check(!gtm_fs_write_atomic(ms_text("%s/" MS_TAIL_UNREAD, folder).s, "1", 1, 0600, NULL));
    save_rows(folder);
    print_rows(folder, false);
    print_rows(folder, true);
    check(test_temp_dir_remove(folder) == 0);
    return 0;
}
