/* SPDX-License-Identifier: Apache-2.0
 *
 * Lost rows are what a member had committed and the group does not have. A driver saves them in a
 * file before a rewind or rebuild destroys them (replication/driver/lost_files.h), and gtmctl
 * prints that file as SQL or CSV. It has lines of fields, which are separated by tabs and escaped
 * as in PostgreSQL's COPY:
 *
 *     driver     KIND                                        the first line
 *     table      DATABASE SCHEMA NAME FILE KINDS COLUMN...   for the rows that follow
 *     insert     TRANSACTION TIME PLACE NEW...
 *     update     TRANSACTION TIME PLACE NEW... OLD...        without OLD if that is unknown
 *     delete     TRANSACTION TIME PLACE OLD...               the same
 *     statement  DATABASE SQL                                belongs to the replay, but is no row
 *     omitted    TEXT                                        a change that cannot be given as rows
 *
 * FILE and PLACE are the driver's own. KINDS has an enum repl_column_kind for each column. A table
 * in the schema pg_catalog has one column, the name of an object that DDL has changed. Pure; any
 * thread.
 */
#ifndef GTM_REPLICATION_CORE_LOST_ROWS_LOST_ROWS_H
#define GTM_REPLICATION_CORE_LOST_ROWS_LOST_ROWS_H

#include "gtm/base/buf.h"
#include "replication/core/failover/machine.h"

/* The files of a set. That of Redis has commands in its protocol instead of lines. */
#define REPL_LOST_SUMMARY  "lost-rows.json"
#define REPL_LOST_ROWS     "lost-rows"
#define REPL_LOST_COMMANDS "lost-commands.resp"

/* PostgreSQL writes values as text with these settings, and must read them with the same. */
#define REPL_LOST_PG_SETTINGS                                                                     \
    "SET search_path = pg_catalog, pg_temp; SET standard_conforming_strings = on;\n"              \
    "SET DateStyle = ISO; SET IntervalStyle = postgres; SET TimeZone = UTC;\n"                    \
    "SET extra_float_digits = 3; SET bytea_output = hex; SET lc_monetary = 'C';\n"                \
    "SET xmloption = content; SET array_nulls = on; SET row_security = off;\n"                    \
    "SELECT FROM set_config('client_encoding', CASE getdatabaseencoding() WHEN 'SQL_ASCII' THEN " \
    "'SQL_ASCII' ELSE 'UTF8' END, false);\n"

enum repl_column_kind {
    REPL_COLUMN_PLAIN = 'p', /* its text is a literal of its type */
    REPL_COLUMN_KEY = 'k',   /* the same, and an index finds it */
    /* The rest is for MySQL and MariaDB. */
    REPL_COLUMN_TEXT = 't',
    REPL_COLUMN_NUMBER = 'n', /* a literal without quotes, such as 12 or X'FF' */
    REPL_COLUMN_JSON = 'j'
};

/* --- lost_rows.c --- */

extern const struct gtm_codec_field repl_lost_rows_fields[];
/* Whether clients may have lost writes that gtm had promised to keep. */
static inline bool repl_lost_rows_are_critical(const struct repl_lost_rows *set)
{
    return set->unexpected && !set->unacknowledged;
}
/* Whether the last failover that can have left writes on `member` was planned with such a loss. */
bool repl_loss_was_planned(const struct repl_view *view, int member);
/* Plans the deletion of the set in `folder`, which must be the one that the member reports. Returns
 * GTM_ESTATE, with the reason, if it is refused. */
int repl_request_dismissal(const struct repl_view *view, int member, const char *folder,
                           struct repl_change *ret, struct gtm_error *err) GTM_MUST_CHECK;

/* Append a tab and a field to a line. NULL is SQL's NULL. */
void repl_lost_add_bytes(struct gtm_buf *line, const char *value, size_t len);
void repl_lost_add_text(struct gtm_buf *line, const char *value);

enum { REPL_AT_DATABASE = 1, REPL_AT_SCHEMA, REPL_AT_NAME, REPL_AT_FILE, REPL_AT_KINDS };
enum { REPL_AT_TRANSACTION = 1, REPL_AT_TIME, REPL_AT_PLACE, REPL_AT_VALUES };
#define REPL_AT_COLUMNS (REPL_AT_KINDS + 1)
struct repl_lost_field {
    const char *text; /* ends with a NUL, and may hold more; "" for NULL */
    size_t len;
    bool is_null;
};
/* A parsed line. Zero it, and free it by repl_lost_line_fini. */
struct repl_lost_line {
    const struct repl_lost_field *fields;
    size_t count;
    struct gtm_buf bytes, list;
};
/* Replaces *line with the fields of `text`, up to its line end. Returns false without memory. */
bool repl_lost_parse(const char *text, struct repl_lost_line *line);
void repl_lost_line_fini(struct repl_lost_line *line);

/* --- lost_export.c --- */

/* Zero it, set the first two fields, and end it with repl_lost_export_end. */
struct repl_lost_export {
    bool csv;
    const char *only; /* a database, or a table as the CSV names it; NULL = all */
    bool matched;     /* a table was printed */
    bool mysql;
    struct repl_lost_line table, line;
    struct gtm_buf name;    /* of that table */
    struct gtm_buf section; /* the open transaction's database; in CSV, the last header's line */
};
/* Appends what a line of the file becomes to `out`, and a sentence to `omitted` for a change that
 * it leaves out. Returns false if the line is damaged, or memory has run out. */
bool repl_lost_export_line(struct repl_lost_export *export, const char *text, struct gtm_buf *out,
                           struct gtm_buf *omitted);
/* Appends the script's last COMMIT, unless `out` is NULL, and frees what `export` holds. */
void repl_lost_export_end(struct repl_lost_export *export, struct gtm_buf *out);

#endif
