/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the events of a binary log into the lines of a file of lost rows. See lost_int.h.
 */
#include "replication/driver/mysql/lost_int.h"

#define COLUMNS_MAX 4096u
#define NAME_BYTES  256u /* a length in the log has one byte */
#define QUERY_SHOWN 300

enum { AT_NAME, AT_TYPE, AT_FULL_TYPE, AT_CHARSET, AT_BYTES, AT_GENERATED, AT_TRIGGERS };
static const char columns_sql[] =
    "SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, IFNULL(CHARACTER_SET_NAME, ''),"
    " IFNULL(CHARACTER_OCTET_LENGTH, 0), IFNULL(GENERATION_EXPRESSION, '') <> '',"
    " (SELECT COUNT(*) FROM information_schema.TRIGGERS"
    "  WHERE EVENT_OBJECT_SCHEMA = %s AND EVENT_OBJECT_TABLE = %s)"
    " FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s"
    " ORDER BY ORDINAL_POSITION";

struct column {
    struct ms_log_column logged;
    MYSQL_ROW facts; /* of columns_sql */
};

struct ms_table {
    char database[NAME_BYTES], name[NAME_BYTES];
    struct gtm_buf map; /* its event, since a number may come to mean another table */
    MYSQL_RES *described;
    bool fits;                 /* the server's table has as many columns as the log's */
    bool is_named, is_written; /* in an omission; in a line "table" */
    size_t count;
    struct column columns[];
};

static void free_table(void *value)
{
    struct ms_table *table = value;
    if (!table)
        return;
    gtm_buf_fini(&table->map);
    mysql_free_result(table->described);
    gtm_free(table);
}

void ms_decoder_fini(struct ms_decoder *d)
{
    gtm_map_free(d->tables, free_table);
    gtm_buf_fini(&d->value);
    gtm_buf_fini(&d->before);
}

/* --- tables --- */

static bool is_gtms(const struct ms_table *table)
{
    return ms_same(table->database, "gtm");
}

static bool describe_table(struct ms *ms, struct ms_table *table)
{
    struct ms_text database = ms_quote(table->database), name = ms_quote(table->name);
    if (!MS_GET(ms, &table->described, columns_sql, database.s, name.s, database.s, name.s))
        return false;
    table->fits = table->count && mysql_num_rows(table->described) == table->count;
    for (size_t i = 0; table->fits && i < table->count; i++) {
        struct column *column = &table->columns[i];
        column->facts = mysql_fetch_row(table->described);
        column->logged.is_unsigned = strstr(column->facts[AT_FULL_TYPE], "unsigned") != NULL;
    }
    return true;
}

static struct ms_table *parse_table(struct ms_bytes body)
{
    struct ms_bytes database = ms_take_bytes(&body, ms_take(&body, 1) + 1);
    struct ms_bytes name = ms_take_bytes(&body, ms_take(&body, 1) + 1);
    struct ms_bytes types = ms_take_bytes(&body, ms_take_packed(&body));
    struct ms_bytes metadata = ms_take_bytes(&body, ms_take_packed(&body));
    size_t count = types.left > COLUMNS_MAX ? 0 : types.left;
    struct ms_table *table = gtm_calloc(1, sizeof(*table) + count * sizeof(struct column));
    if (!table)
        return NULL;
    MS_FMT(table->database, "%.*s", (int)database.left, (const char *)database.at);
    MS_FMT(table->name, "%.*s", (int)name.left, (const char *)name.at);
    table->count = count;
    for (size_t i = 0; i < count; i++)
        table->columns[i].logged = ms_take_column(&metadata, types.at[i]);
    return table;
}

/* Takes a table's number, and the flags after it. */
static struct ms_text take_table_key(struct ms_bytes *body)
{
    uint64_t number = ms_take(body, 6);
    ms_take_bytes(body, 2);
    return ms_text("%" PRIu64, number);
}

static bool map_table(struct ms_decoder *d, struct ms_bytes body)
{
    struct ms_text key = take_table_key(&body);
    struct ms_table *table = gtm_map_get(d->tables, key.s);
    void *old = NULL;
    if (table && table->map.len == body.left && memcmp(table->map.data, body.at, body.left) == 0)
        return true;
    table = parse_table(body);
    if (table)
        gtm_buf_add(&table->map, body.at, body.left);
    if (!table || table->map.failed || gtm_map_put(d->tables, key.s, table, &old) != GTM_OK) {
        free_table(table);
        return ms_fail(d->ms, GTM_ENOMEM, "out of memory");
    }
    d->written = d->written == old ? NULL : d->written;
    free_table(old);
    return is_gtms(table) || describe_table(d->ms, table);
}

static bool has_type(const struct column *column, const char *types)
{
    return strstr(types, ms_text(" %s ", column->facts[AT_TYPE]).s) != NULL;
}

#define NUMBERS   " tinyint smallint mediumint int bigint decimal float double bit "
#define TIMES     " date time datetime timestamp year "
#define CONVERTED " enum set uuid inet4 inet6 "

/* What is left at the end is binary, and is given in hexadecimal. */
static char kind_of(const struct column *column)
{
    return has_type(column, TIMES CONVERTED) ? REPL_COLUMN_PLAIN
           : has_type(column, " json ")      ? REPL_COLUMN_JSON
           : *column->facts[AT_CHARSET]      ? REPL_COLUMN_TEXT
                                             : REPL_COLUMN_NUMBER;
}

static bool is_generated(const struct column *column)
{
    return ms_number(column->facts[AT_GENERATED]);
}

/* No session can switch triggers off, and the rows that they wrote are in the log too. */
static void write_trigger_stop(struct ms_decoder *d, const struct ms_table *table)
{
    gtm_buf_adds(&d->writer.line, "statement");
    repl_lost_add_text(&d->writer.line, table->database);
    repl_lost_add_text(&d->writer.line,
                       "SET sql_mode = 'stop: the next table has triggers that would run again. "
                       "Delete the rows that they wrote from this script; then delete this line'");
    repl_lost_end_line(&d->writer);
}

static void write_table_line(struct ms_decoder *d, struct ms_table *table)
{
    struct gtm_buf *line = &d->writer.line;
    if (!table->is_written && ms_number(table->columns[0].facts[AT_TRIGGERS]))
        write_trigger_stop(d, table);
    gtm_buf_adds(line, "table");
    repl_lost_add_text(line, table->database);
    repl_lost_add_text(line, "");
    repl_lost_add_text(line, table->name);
    gtm_buf_adds(line, "\t\t");
    for (size_t i = 0; i < table->count; i++)
        if (!is_generated(&table->columns[i]))
            gtm_buf_addc(line, kind_of(&table->columns[i]));
    for (size_t i = 0; i < table->count; i++)
        if (!is_generated(&table->columns[i]))
            repl_lost_add_text(line, table->columns[i].facts[AT_NAME]);
    repl_lost_end_line(&d->writer);
    table->is_written = true;
    d->written = table;
}

/* --- values --- */

/* The log leaves out the zeros at the end of a binary value of fixed length. */
static void add_hex(const struct column *column, const struct gtm_buf *value, struct gtm_buf *out)
{
    size_t len = has_type(column, " binary ")       ? ms_number(column->facts[AT_BYTES])
                 : has_type(column, " uuid inet6 ") ? 16
                 : has_type(column, " inet4 ")      ? 4
                                                    : 0;
    gtm_buf_adds(out, "X'");
    for (size_t i = 0; i < value->len || i < len; i++)
        gtm_buf_addf(out, "%02X", i < value->len ? (unsigned char)value->data[i] : 0u);
    gtm_buf_addc(out, '\'');
}

/* Writes the query by which the server turns the value into UTF-8 text, if that is needed. */
static void add_conversion(const struct column *column, const struct gtm_buf *value,
                           struct gtm_buf *sql)
{
    const char *charset = column->facts[AT_CHARSET];
    const char *labels = strchr(column->facts[AT_FULL_TYPE], '(');
    if (labels && has_type(column, " enum set ")) {
        gtm_buf_addf(sql, "SELECT %s(%" PRIu64 ", %s",
                     has_type(column, " set ") ? "MAKE_SET" : "ELT", ms_number(value->data),
                     labels + 1);
    } else if (has_type(column, CONVERTED)) {
        gtm_buf_adds(sql, "SELECT CAST(");
        add_hex(column, value, sql);
        gtm_buf_addf(sql, " AS %s)", column->facts[AT_TYPE]);
    } else if (*charset && !ms_begins(charset, "utf8") && !ms_same(charset, "ascii")) {
        gtm_buf_addf(sql, "SELECT CONVERT(_%s ", charset);
        add_hex(column, value, sql);
        gtm_buf_adds(sql, " USING utf8mb4)");
    }
}

/* A column whose type has changed since must not put the log's bytes where SQL expects a number. */
static bool add_field(struct ms_decoder *d, const struct column *column, struct gtm_buf *line)
{
    const struct gtm_buf *value = &d->value;
    struct gtm_buf sql = {0};
    MYSQL_RES *result = NULL;
    bool ok = true;
    add_conversion(column, value, &sql);
    if (sql.len) {
        ok = !sql.failed && MS_GET(d->ms, &result, "%s", sql.data);
        MYSQL_ROW row = ok ? mysql_fetch_row(result) : NULL;
        bool has_text = row && row[0];
        repl_lost_add_bytes(line, has_text ? row[0] : "",
                            has_text ? mysql_fetch_lengths(result)[0] : 0);
    } else if (kind_of(column) == REPL_COLUMN_NUMBER && !has_type(column, NUMBERS)) {
        gtm_buf_addc(line, '\t');
        add_hex(column, value, line);
    } else {
        ok = !has_type(column, NUMBERS) ||
             (value->len && strspn(value->data, "0123456789+-.e") == value->len);
        repl_lost_add_bytes(line, value->data, value->len);
    }
    mysql_free_result(result);
    gtm_buf_fini(&sql);
    return ok;
}

static bool has_bit(struct ms_bytes bitmap, size_t i)
{
    return i / 8 < bitmap.left && (bitmap.at[i / 8] >> i % 8 & 1);
}

/* Only the columns that are `present` have a value, and a bit for NULL. */
static bool add_row(struct ms_decoder *d, const struct ms_table *table, struct ms_bytes present,
                    struct ms_bytes *rows, struct gtm_buf *line)
{
    size_t count = 0;
    for (size_t i = 0; i < table->count; i++)
        count += has_bit(present, i);
    struct ms_bytes nulls = ms_take_bytes(rows, (count + 7) / 8);
    bool ok = count && !nulls.failed;
    for (size_t i = 0, taken = 0; ok && i < table->count; i++) {
        const struct column *column = &table->columns[i];
        if (!has_bit(present, i))
            continue;
        bool is_null = has_bit(nulls, taken++);
        gtm_buf_clear(&d->value);
        gtm_buf_adds(&d->value, "");
        ok = is_null || (ms_take_value(rows, column->logged, &d->value) && !d->value.failed);
        if (!ok || is_generated(column))
            continue;
        if (is_null)
            repl_lost_add_text(line, NULL);
        else
            ok = add_field(d, column, line);
    }
    return ok && !line->failed;
}

/* --- events --- */

/* Newer MariaDBs leave virtual columns out of some full images. No statement needs them. */
static bool has_all_columns(const struct ms_table *table, struct ms_bytes present)
{
    for (size_t i = 0; i < table->count; i++)
        if (!has_bit(present, i) && !is_generated(&table->columns[i]))
            return false;
    return true;
}

/* Returns why the rows cannot be written, or NULL. An update has its old version first. */
static const char *write_rows(struct ms_decoder *d, struct ms_table *table, const char *change,
                              struct ms_bytes body)
{
    char time[GTM_TIME_TEXT_BYTES];
    bool updates = ms_same(change, "update");
    if (!table->fits || ms_take_packed(&body) != table->count)
        return "the new primary has no such table, or other columns";
    struct ms_bytes first = ms_take_bytes(&body, (table->count + 7) / 8);
    struct ms_bytes last = updates ? ms_take_bytes(&body, (table->count + 7) / 8) : first;
    if (!has_all_columns(table, first) || !has_all_columns(table, last))
        return "the log lacks columns, because binlog_row_image is not FULL";
    if (d->written != table)
        write_table_line(d, table);
    while (body.left) {
        struct gtm_buf *line = &d->writer.line;
        ms_set_timeout(d->ms, MS_ACT_MS);
        gtm_buf_clear(&d->before);
        gtm_buf_addf(line, "%s\t%s\t%s\t", change, d->gtid, gtm_time_format(d->time_ms, time));
        if ((updates && !add_row(d, table, first, &body, &d->before)) ||
            !add_row(d, table, last, &body, line)) {
            gtm_buf_clear(line);
            return "gtm cannot decode one of their values";
        }
        gtm_buf_add(line, d->before.data, d->before.len);
        repl_lost_end_line(&d->writer);
        repl_lost_count(&d->writer, table->name);
    }
    return NULL;
}

static void decode_rows(struct ms_decoder *d, unsigned type, struct ms_bytes body)
{
    static const char *const changes[] = {"insert", "update", "delete"};
    struct ms_table *table = gtm_map_get(d->tables, take_table_key(&body).s);
    bool has_extras = type >= MS_WRITE_ROWS;
    uint64_t extras = has_extras ? ms_take(&body, 2) : 2;
    ms_take_bytes(&body, extras < 2 ? 0 : extras - 2);
    if (!table) {
        repl_lost_omit(&d->writer, "transaction %s changed rows of an unknown table", d->gtid);
        return;
    }
    if (is_gtms(table))
        return;
    const char *why =
        type > MS_WRITE_ROWS + 2
            ? "their events are compressed or partial"
            : write_rows(d, table, changes[type - (has_extras ? MS_WRITE_ROWS : MS_WRITE_ROWS_V1)],
                         body);
    if (why && !table->is_named)
        repl_lost_omit(
            &d->writer,
            "rows of %s.%s from transaction %s on are only in the folder's binary logs: %s",
            table->database, table->name, d->gtid, why);
    table->is_named |= why != NULL;
}

/* DDL, and all that a session has logged as a statement. */
static void decode_query(struct ms_decoder *d, struct ms_bytes body)
{
    ms_take_bytes(&body, 8);
    uint64_t database_bytes = ms_take(&body, 1);
    ms_take_bytes(&body, 2);
    ms_take_bytes(&body, ms_take(&body, 2));
    ms_take_bytes(&body, database_bytes + 1);
    struct ms_text text = ms_text("%.*s", body.left < QUERY_SHOWN ? (int)body.left : QUERY_SHOWN,
                                  (const char *)body.at);
    if (!ms_same(text.s, "BEGIN") && !ms_same(text.s, "COMMIT") && !ms_begins(text.s, "SAVEPOINT "))
        repl_lost_omit(&d->writer, "transaction %s ran: %s", d->gtid, text.s);
}

bool ms_decode_event(struct ms_decoder *d, unsigned type, struct ms_bytes body)
{
    ms_set_timeout(d->ms, MS_ACT_MS);
    if (!d->tables && !(d->tables = gtm_map_new()))
        return ms_fail(d->ms, GTM_ENOMEM, "out of memory");
    if (type == MS_TABLE_MAP)
        return map_table(d, body);
    if (type == MS_QUERY)
        decode_query(d, body);
    else if (type == MS_LOAD || type == MS_COMPRESSED || type == MS_MARIADB_COMPRESSED)
        repl_lost_omit(&d->writer, "transaction %s is compressed, or loaded a file", d->gtid);
    else if ((type >= MS_WRITE_ROWS_V1 && type <= MS_WRITE_ROWS_V1 + 2) ||
             (type >= MS_WRITE_ROWS && type <= MS_WRITE_ROWS + 2) || type == MS_PARTIAL_UPDATE ||
             (type > MS_MARIADB_COMPRESSED && type <= MS_MARIADB_COMPRESSED_LAST))
        decode_rows(d, type, body);
    return d->ms->session.sql != NULL;
}
