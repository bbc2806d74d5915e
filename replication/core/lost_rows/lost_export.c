/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the lines of a file of lost rows into SQL or CSV. See lost_rows.h.
 *
 * The SQL has one transaction for each database. An UPDATE or DELETE finds its row by all of the
 * old values, and raises an error unless it does, so that it never overwrites a newer row.
 */
#include "replication/core/lost_rows/lost_rows.h"

#include <ctype.h>
#include <string.h>

static const char psql_header[] =
    "-- Rows that only a former primary had. Replay them on the primary as a superuser:\n"
    "--     psql -q -f FILE\n"
    "-- A row that has changed since, or whose key is taken, stops the script and rolls its\n"
    "-- database back. With -v skip_conflicts=on, psql names such lines and commits the rest.\n"
    "-- Triggers and foreign keys are off, because their effects are among the rows. The keys\n"
    "-- are checked at the end, where a row without its parent counts as a conflict.\n";
static const char psql_begin[] = REPL_LOST_PG_SETTINGS
    "SET session_replication_role = replica;\n"
    "CREATE OR REPLACE FUNCTION pg_temp.expect_one(bigint) RETURNS SETOF void AS $$BEGIN\n"
    "    IF $1 <> 1 THEN RAISE 'conflict: the row or its columns have changed'; END IF;\n"
    "END$$ LANGUAGE plpgsql;\n"
    "BEGIN;\n"
    "\\if :{?skip_conflicts}\n"
    "\\set ON_ERROR_STOP off\n"
    "\\set ON_ERROR_ROLLBACK on\n"
    "\\endif\n";
static const char psql_commit[] =
    "DO $$DECLARE k record; lacks bool; broken text; BEGIN FOR k IN\n"
    "    SELECT conname, conrelid::regclass AS child, confrelid::regclass AS parent, c.*,\n"
    "        CASE WHEN pg_partition_root(conrelid) IS NULL THEN 'ONLY' END AS only_child,\n"
    "        CASE WHEN pg_partition_root(confrelid) IS NULL THEN 'ONLY' END AS only_parent\n"
    "    FROM pg_constraint f, LATERAL (\n"
    "        SELECT string_agg(format('c.%I IS NOT NULL', a.attname), ' AND ') AS refers,\n"
    "            string_agg(format('p.%I OPERATOR(%s.%s) c.%I', b.attname,\n"
    "                oprnamespace::regnamespace, oprname, a.attname), ' AND ') AS matches\n"
    "        FROM unnest(conkey, confkey, conpfeqop) u (x, y, z)\n"
    "        JOIN pg_attribute a ON (a.attrelid, a.attnum) = (conrelid, x)\n"
    "        JOIN pg_attribute b ON (b.attrelid, b.attnum) = (confrelid, y)\n"
    "        JOIN pg_operator o ON o.oid = z) c\n"
    "    WHERE contype = 'f' AND convalidated AND conparentid = 0 AND EXISTS (\n"
    "        SELECT FROM pg_locks WHERE pid = pg_backend_pid() AND mode = 'RowExclusiveLock'\n"
    "        AND ARRAY[conrelid, confrelid] &&\n"
    "            (relation || ARRAY(SELECT pg_partition_ancestors(relation)::oid)))\n"
    "LOOP\n"
    "    EXECUTE format('SELECT EXISTS (SELECT FROM %s %s c WHERE %s AND NOT EXISTS'\n"
    "        || ' (SELECT FROM %s %s p WHERE %s))', k.only_child, k.child, k.refers,\n"
    "        k.only_parent, k.parent, k.matches) INTO lacks;\n"
    "    IF lacks THEN broken := concat_ws(', ', broken, k.conname || ' of ' || k.child); END IF;\n"
    "END LOOP;\n"
    "IF broken > '' THEN RAISE 'conflict: the foreign key % lacks a parent', broken; END IF;\n"
    "END$$;\n"
    "COMMIT;\n";
static const char mysql_header[] =
    "-- Rows that only a former primary had. Replay them on the primary:\n"
    "--     mysql < FILE\n"
    "-- A row that has changed since, or whose key is taken, stops the script and rolls it back.\n"
    "-- With --force, mysql names such lines and commits the rest.\n"
    "SET NAMES utf8mb4, time_zone = '+00:00',"
    " sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO';\n";
/* Outside of a stored program MySQL has no statement that raises an error on a condition. */
static const char mysql_expect_one[] = " LIMIT 1; SET sql_mode = IF(ROW_COUNT() = 1, @@sql_mode,"
                                       " 'conflict: the row has changed since the failover');\n";

/* One changed row. Each version is NULL if the change has none, or if it is unknown. */
struct row {
    const char *change;
    const struct repl_lost_field *before, *after;
};

static bool same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static const char *table_field(const struct repl_lost_export *e, size_t at)
{
    return e->table.fields[at].text;
}

static size_t count_columns(const struct repl_lost_export *e)
{
    return e->table.count - REPL_AT_COLUMNS;
}

/* Doubles each `quote` in the text. */
static void add_doubled(struct gtm_buf *out, const char *text, size_t len, char quote)
{
    for (size_t i = 0; i < len; i++) {
        if (text[i] == quote)
            gtm_buf_addc(out, quote);
        gtm_buf_addc(out, text[i]);
    }
}

/* --- CSV --- */

/* Spreadsheets run a cell that begins with one of these, unless it is a number. */
static bool is_formula(const char *text)
{
    size_t digits = *text == '-' ? strspn(text + 1, "0123456789.") : 0;
    const char *rest = text + 1 + digits;
    if (digits && (*rest == 'e' || *rest == 'E'))
        rest += 1 + strspn(rest + 1, "+-0123456789");
    return *text && strchr("=+-@\t\r", *text) && !(digits && !*rest);
}

static void add_cell(struct gtm_buf *out, const char *before, const char *text, size_t len)
{
    gtm_buf_addf(out, "%s\"%s", before, is_formula(text) ? "'" : "");
    add_doubled(out, text, len, '"');
    gtm_buf_addc(out, '"');
}

static void add_cells(struct gtm_buf *out, const struct repl_lost_field *values, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!values || values[i].is_null)
            gtm_buf_addc(out, ',');
        else
            add_cell(out, ",", values[i].text, values[i].len);
    }
}

static void add_record(const struct repl_lost_export *e, const char *change,
                       const struct repl_lost_field *values, struct gtm_buf *out)
{
    add_cell(out, "", e->name.data, e->name.len);
    gtm_buf_addf(out, ",%s", change);
    add_cells(out, e->line.fields + REPL_AT_TRANSACTION, 2);
    add_cells(out, values, count_columns(e));
    gtm_buf_addc(out, '\n');
}

static void add_csv(const struct repl_lost_export *e, struct row row, struct gtm_buf *out)
{
    if (row.before && row.after)
        add_record(e, "before-update", row.before, out);
    add_record(e, row.change, row.after ? row.after : row.before, out);
}

/* --- SQL --- */

static void add_name(const struct repl_lost_export *e, const char *name, struct gtm_buf *out)
{
    char quote = e->mysql ? '`' : '"';
    gtm_buf_addc(out, quote);
    add_doubled(out, name, strlen(name), quote);
    gtm_buf_addc(out, quote);
}

static void add_table(const struct repl_lost_export *e, const char *before, struct gtm_buf *out)
{
    gtm_buf_adds(out, before);
    add_name(e, table_field(e, e->mysql ? REPL_AT_DATABASE : REPL_AT_SCHEMA), out);
    gtm_buf_addc(out, '.');
    add_name(e, table_field(e, REPL_AT_NAME), out);
}

static void add_column(const struct repl_lost_export *e, const char *before, size_t i,
                       struct gtm_buf *out)
{
    gtm_buf_adds(out, before);
    add_name(e, table_field(e, REPL_AT_COLUMNS + i), out);
}

static bool needs_escape(char c)
{
    return c == '\\' || iscntrl((unsigned char)c);
}

/* No literal holds a control character, so that no client and no terminal changes it. */
static void add_value(const struct repl_lost_export *e, const char *before,
                      const struct repl_lost_field *values, size_t i, struct gtm_buf *out)
{
    const struct repl_lost_field *value = &values[i];
    char kind = table_field(e, REPL_AT_KINDS)[i];
    bool escapes = false;
    for (size_t at = 0; at < value->len; at++)
        escapes |= needs_escape(value->text[at]);
    gtm_buf_adds(out, before);
    if (value->is_null || kind == REPL_COLUMN_NUMBER) {
        gtm_buf_adds(out, value->is_null ? "NULL" : value->text);
        return;
    }
    gtm_buf_adds(out, !escapes ? "'" : e->mysql ? "_utf8mb4 X'" : "E'");
    for (const char *at = value->text; at < value->text + value->len; at++) {
        if (escapes && e->mysql)
            gtm_buf_addf(out, "%02X", (unsigned char)*at);
        else if (needs_escape(*at))
            gtm_buf_addf(out, "\\x%02X", (unsigned char)*at);
        else
            add_doubled(out, at, 1, '\'');
    }
    gtm_buf_addc(out, '\'');
}

static void add_columns(const struct repl_lost_export *e, struct gtm_buf *out)
{
    for (size_t i = 0; i < count_columns(e); i++)
        add_column(e, i ? ", " : "(", i, out);
    gtm_buf_addc(out, ')');
}

static void add_values(const struct repl_lost_export *e, const struct repl_lost_field *values,
                       struct gtm_buf *out)
{
    for (size_t i = 0; i < count_columns(e); i++)
        add_value(e, i ? ", " : "(", values, i, out);
    gtm_buf_addc(out, ')');
}

/* Rows are compared as text, since not every type has an exact equality. The ctid picks one of
 * several equal rows. */
static void add_pg_condition(const struct repl_lost_export *e, const struct repl_lost_field *before,
                             struct gtm_buf *out)
{
    add_table(e, " WHERE ctid = (SELECT ctid FROM ONLY ", out);
    gtm_buf_adds(out, " WHERE ");
    for (size_t i = 0; i < count_columns(e); i++) {
        if (table_field(e, REPL_AT_KINDS)[i] != REPL_COLUMN_KEY || before[i].is_null)
            continue;
        add_column(e, "", i, out);
        add_value(e, " = ", before, i, out);
        gtm_buf_adds(out, " AND ");
    }
    gtm_buf_adds(out, "ROW");
    add_columns(e, out);
    gtm_buf_adds(out, "::text = ROW");
    add_values(e, before, out);
    gtm_buf_adds(out, "::text LIMIT 1) RETURNING 1)"
                      " SELECT pg_temp.expect_one(count(*)) FROM changed \\gexec\n");
}

static void add_mysql_condition(const struct repl_lost_export *e,
                                const struct repl_lost_field *before, struct gtm_buf *out)
{
    for (size_t i = 0; i < count_columns(e); i++) {
        int kind = before[i].is_null ? REPL_COLUMN_PLAIN : table_field(e, REPL_AT_KINDS)[i];
        add_column(e, i ? " AND " : " WHERE ", i, out);
        add_value(e, kind == REPL_COLUMN_JSON ? " <=> CAST(" : " <=> ", before, i, out);
        gtm_buf_adds(out, kind == REPL_COLUMN_JSON   ? " AS JSON)"
                          : kind == REPL_COLUMN_TEXT ? " COLLATE utf8mb4_bin"
                                                     : "");
    }
    gtm_buf_adds(out, mysql_expect_one);
}

static bool differs(struct row row, size_t i)
{
    const struct repl_lost_field *a = &row.before[i], *b = &row.after[i];
    return a->is_null != b->is_null || a->len != b->len || memcmp(a->text, b->text, a->len) != 0;
}

static void add_update_or_delete(const struct repl_lost_export *e, struct row row,
                                 struct gtm_buf *out)
{
    size_t start = out->len, changed = 0;
    gtm_buf_addf(out, "%s%s", e->mysql ? "" : "WITH changed AS (",
                 row.after ? "UPDATE" : "DELETE FROM");
    add_table(e, e->mysql ? " " : " ONLY ", out);
    for (size_t i = 0; row.after && i < count_columns(e); i++) {
        if (!differs(row, i))
            continue;
        add_column(e, changed++ ? ", " : " SET ", i, out);
        add_value(e, " = ", row.after, i, out);
    }
    if (row.after && !changed)
        out->len = start;
    else if (e->mysql)
        add_mysql_condition(e, row.before, out);
    else
        add_pg_condition(e, row.before, out);
}

/* Makes one line of comment of what `out` has from `start` on. */
static void end_comment(struct gtm_buf *out, size_t start)
{
    for (size_t i = start; i < out->len; i++)
        if (iscntrl((unsigned char)out->data[i]))
            out->data[i] = ' ';
    gtm_buf_addc(out, '\n');
}

/* Without the old values no statement can find the row, so it is a conflict from the start. */
static void add_known_conflict(const struct repl_lost_export *e, struct row row,
                               struct gtm_buf *out)
{
    size_t start = out->len;
    gtm_buf_addf(out, "SELECT pg_temp.expect_one(0); -- transaction %s %sd a row of %s",
                 e->line.fields[REPL_AT_TRANSACTION].text, row.change, e->name.data);
    if (row.after) {
        gtm_buf_adds(out, " to ");
        add_values(e, row.after, out);
    }
    end_comment(out, start);
}

static void add_sql(const struct repl_lost_export *e, struct row row, struct gtm_buf *out)
{
    if (same(row.change, "insert")) {
        add_table(e, "INSERT INTO ", out);
        gtm_buf_addc(out, ' ');
        add_columns(e, out);
        gtm_buf_adds(out, e->mysql ? " VALUES " : " OVERRIDING SYSTEM VALUE VALUES ");
        add_values(e, row.after, out);
        gtm_buf_adds(out, ";\n");
    } else if (row.before) {
        add_update_or_delete(e, row, out);
    } else {
        add_known_conflict(e, row, out);
    }
}

/* In a URI, no character of the name means anything to psql. */
static void add_connect(const char *database, struct gtm_buf *out)
{
    gtm_buf_adds(out, "\\set ON_ERROR_STOP on\n\\connect -reuse-previous=on postgresql:///");
    for (const char *at = database; *at; at++) {
        if (isalnum((unsigned char)*at) || *at == '_')
            gtm_buf_addc(out, *at);
        else
            gtm_buf_addf(out, "%%%02X", (unsigned char)*at);
    }
    gtm_buf_addc(out, '\n');
}

static void begin_transaction(struct repl_lost_export *e, const char *database, struct gtm_buf *out)
{
    if (e->section.len && (e->mysql || same(e->section.data, database)))
        return;
    gtm_buf_addf(out, "%s\n", e->section.len ? psql_commit : "");
    if (!e->mysql)
        add_connect(database, out);
    gtm_buf_adds(out, e->mysql ? "BEGIN;\n" : psql_begin);
    gtm_buf_clear(&e->section);
    gtm_buf_adds(&e->section, database);
}

/* --- lines --- */

static bool is_catalog(const struct repl_lost_export *e)
{
    return !e->mysql && same(table_field(e, REPL_AT_SCHEMA), "pg_catalog");
}

static bool is_selected(const struct repl_lost_export *e)
{
    return !e->only || same(e->only, e->name.data) ||
           same(e->only, table_field(e, REPL_AT_DATABASE));
}

static bool begin_table(struct repl_lost_export *e, const char *text, struct gtm_buf *out)
{
    if (!repl_lost_parse(text, &e->table) || e->table.count <= REPL_AT_COLUMNS ||
        e->table.fields[REPL_AT_KINDS].len != count_columns(e))
        return false;
    gtm_buf_clear(&e->name);
    gtm_buf_addf(&e->name, "%s.%s%s%s", table_field(e, REPL_AT_DATABASE),
                 table_field(e, REPL_AT_SCHEMA), e->mysql ? "" : ".", table_field(e, REPL_AT_NAME));
    if (e->name.failed || is_catalog(e) || !is_selected(e))
        return !e->name.failed;
    e->matched = true;
    if (!e->csv) {
        begin_transaction(e, table_field(e, REPL_AT_DATABASE), out);
    } else if (!e->section.len || !same(e->section.data, text)) {
        gtm_buf_clear(&e->section);
        gtm_buf_adds(&e->section, text);
        gtm_buf_adds(out, "table,change,transaction,committed");
        add_cells(out, e->table.fields + REPL_AT_COLUMNS, count_columns(e));
        gtm_buf_addc(out, '\n');
    }
    return true;
}

static void describe_ddl(const struct repl_lost_export *e, struct row row, struct gtm_buf *omitted)
{
    const char *name = row.after ? row.after->text : row.before ? row.before->text : "an object";
    bool is_class = same(table_field(e, REPL_AT_NAME), "pg_class");
    if (!(is_class && strncmp(name, "pg_toast_", strlen("pg_toast_")) == 0))
        gtm_buf_addf(omitted, "transaction %s %s %s (%s)", e->line.fields[REPL_AT_TRANSACTION].text,
                     same(row.change, "insert") ? "created"
                     : !row.after               ? "dropped"
                     : is_class                 ? "altered, truncated or rewrote"
                                                : "altered",
                     name, e->name.data);
}

static bool export_row(struct repl_lost_export *e, struct gtm_buf *out, struct gtm_buf *omitted)
{
    struct row row = {.change = e->line.fields[0].text};
    bool deletes = same(row.change, "delete");
    if (!e->name.len || !(deletes || same(row.change, "insert") || same(row.change, "update")))
        return false;
    size_t old_at = REPL_AT_VALUES + (deletes ? 0 : count_columns(e));
    if (e->line.count != old_at && e->line.count != old_at + count_columns(e))
        return false;
    row.after = deletes ? NULL : e->line.fields + REPL_AT_VALUES;
    row.before = e->line.count > old_at ? e->line.fields + old_at : NULL;
    if (is_catalog(e)) {
        describe_ddl(e, row, omitted);
    } else if (is_selected(e)) {
        if (!row.before && !row.after)
            gtm_buf_addf(omitted,
                         "transaction %s deleted a row of %s whose values are unknown, "
                         "because the new primary has changed it too, or has other columns",
                         e->line.fields[REPL_AT_TRANSACTION].text, e->name.data);
        (e->csv ? add_csv : add_sql)(e, row, out);
    }
    return true;
}

static void export_statement(struct repl_lost_export *e, struct gtm_buf *out)
{
    const struct repl_lost_field *database = &e->line.fields[REPL_AT_DATABASE];
    bool is_wanted = !e->only || (strncmp(e->only, database->text, database->len) == 0 &&
                                  strchr(".", e->only[database->len]));
    if (e->csv || !is_wanted)
        return;
    begin_transaction(e, database->text, out);
    gtm_buf_addf(out, "%s;\n", database[1].text);
}

bool repl_lost_export_line(struct repl_lost_export *e, const char *text, struct gtm_buf *out,
                           struct gtm_buf *omitted)
{
    bool ok = true;
    if (!repl_lost_parse(text, &e->line) || e->line.count < 2)
        return false;
    const char *word = e->line.fields[0].text, *first = e->line.fields[1].text;
    if (same(word, "driver")) {
        e->mysql = !same(first, repl_kind_names[REPL_POSTGRESQL]);
        gtm_buf_adds(out, e->csv ? "" : e->mysql ? mysql_header : psql_header);
    } else if (same(word, "omitted")) {
        gtm_buf_adds(omitted, first);
    } else if (same(word, "statement") && e->line.count == 3) {
        export_statement(e, out);
    } else {
        ok = same(word, "table") ? begin_table(e, text, out) : export_row(e, out, omitted);
    }
    if (omitted->len && !e->csv) {
        size_t start = out->len;
        gtm_buf_addf(out, "-- Not replayed: %s", omitted->data);
        end_comment(out, start);
    }
    return ok && !out->failed && !omitted->failed && !e->section.failed;
}

void repl_lost_export_end(struct repl_lost_export *e, struct gtm_buf *out)
{
    if (out && !e->csv && e->section.len)
        gtm_buf_adds(out, e->mysql ? "COMMIT;\n" : psql_commit);
    repl_lost_line_fini(&e->table);
    repl_lost_line_fini(&e->line);
    gtm_buf_fini(&e->name);
    gtm_buf_fini(&e->section);
}
