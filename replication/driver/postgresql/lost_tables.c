/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the lost rows from the member's server. See lost_int.h. The queries run as a superuser, so
 * they read only plain tables, and call nothing but the output functions of the columns' types.
 */
#include "replication/driver/postgresql/lost_int.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

/* In the state folder, while old versions are missing: the fork, its xid, and the set's folder. */
#define PENDING "lost-rows-pending"

/* A row for each column. Of a catalog only the object's name is read, which is never a secret. */
static const char describe_sql[] =
    "SELECT nspname, relname, relkind, format('%I.%I', nspname, relname) AS quoted_table,"
    " attname, quote_ident(attname) AS quoted_column,"
    " (typtype = 'e' OR coalesce(nullif(typbasetype, 0), t.oid) < 16384) AND EXISTS (SELECT"
    "  FROM pg_index WHERE indrelid = c.oid AND indisunique"
    "  AND attnum = ANY (indkey[0:indnkeyatts - 1])) AS is_key,"
    " (SELECT seqincrement > 0 FROM pg_sequence WHERE seqrelid = c.oid) AS rises"
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
    " LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped"
    "  AND attgenerated = '' AND (nspname <> 'pg_catalog'"
    "  OR attname IN ('relname', 'nspname', 'proname', 'datname', 'rolname'))"
    " LEFT JOIN pg_type t ON t.oid = atttypid"
    " WHERE c.oid = pg_filenode_relation(split_part($1, '/', 1)::oid, split_part($1, '/', 2)::oid)"
    " ORDER BY attnum";

/* The table that is being read. */
struct reading {
    struct pg *pg;
    PGconn *(*connect)(struct pg *pg, const char *database);
    struct repl_lost_writer writer;
    PGconn *conn; /* to its database, or NULL */
    PGresult *columns;
    struct gtm_buf select; /* finds the row whose ctid is $1 */
};

static bool use_database(struct reading *r, const char *name)
{
    if (PQtransactionStatus(r->conn) == PQTRANS_IDLE && pg_same(PQdb(r->conn), name))
        return true;
    PQfinish(r->conn);
    pg_set_timeout(r->pg, PG_STOP_MS);
    r->conn = r->connect(r->pg, name);
    if (pg_drop_result(pg_query(r->pg, r->conn, REPL_LOST_PG_SETTINGS, NULL)))
        return true;
    PQfinish(r->conn);
    r->conn = NULL;
    return false;
}

static PGresult *query(struct reading *r, const char *sql, const char *parameter)
{
    pg_set_timeout(r->pg, PG_STOP_MS);
    return pg_query(r->pg, r->conn, sql, parameter);
}

static const char *table_fact(const struct reading *r, const char *name)
{
    return pg_text(r->columns, 0, name);
}

/* Sets r->columns, which has no rows if no relation has that file, and r->select. */
static bool describe_table(struct reading *r, const char *file)
{
    PQclear(r->columns);
    r->columns = query(r, describe_sql, file);
    gtm_buf_clear(&r->select);
    for (int i = 0; i < PQntuples(r->columns); i++)
        gtm_buf_addf(&r->select, "%s%s", i ? ", " : "SELECT ",
                     pg_text(r->columns, i, "quoted_column"));
    gtm_buf_addf(&r->select, " FROM ONLY %s WHERE ctid = $1", table_fact(r, "quoted_table"));
    return r->columns && pg_check_buffer(r->pg, &r->select);
}

static void add_values(struct gtm_buf *line, const PGresult *row)
{
    for (int i = 0; PQntuples(row) && i < PQnfields(row); i++)
        repl_lost_add_text(line, PQgetisnull(row, 0, i) ? NULL : PQgetvalue(row, 0, i));
}

static void end_reading(struct reading *r)
{
    PQclear(r->columns);
    PQfinish(r->conn);
    gtm_buf_fini(&r->select);
    pg_set_timeout(r->pg, PG_ACT_MS);
}

/* --- before the rewind --- */

static void write_table_line(struct reading *r, const char *file)
{
    struct gtm_buf *line = &r->writer.line;
    gtm_buf_adds(line, "table");
    repl_lost_add_text(line, PQdb(r->conn));
    repl_lost_add_text(line, table_fact(r, "nspname"));
    repl_lost_add_text(line, table_fact(r, "relname"));
    gtm_buf_addf(line, "\t%s\t", file);
    for (int i = 0; i < PQntuples(r->columns); i++)
        gtm_buf_addc(line, pg_flag(r->columns, i, "is_key") ? REPL_COLUMN_KEY : REPL_COLUMN_PLAIN);
    for (int i = 0; i < PQntuples(r->columns); i++)
        repl_lost_add_text(line, pg_text(r->columns, i, "attname"));
    repl_lost_end_line(&r->writer);
}

static struct pg_path ctid_of(uint64_t place)
{
    return pg_path("(%" PRIu64 ",%" PRIu64 ")", place / PG_PLACE_ITEMS, place % PG_PLACE_ITEMS);
}

static bool write_row(struct reading *r, const struct pg_lost_change *change)
{
    char time[GTM_TIME_TEXT_BYTES];
    PGresult *row = NULL;
    if (change->new_place &&
        !PQntuples(row = query(r, r->select.data, ctid_of(change->new_place).s)))
        return pg_drop_result(row) &&
               pg_fail(r->pg, GTM_ECORRUPT, "its server does not show the row at %s",
                       ctid_of(change->new_place).s);
    gtm_buf_addf(&r->writer.line, "%s\t%u\t%s\t%s",
                 !change->old_place  ? "insert"
                 : change->new_place ? "update"
                                     : "delete",
                 change->commit.xid, gtm_time_format(change->commit.at_ms, time),
                 change->old_place ? ctid_of(change->old_place).s : "");
    add_values(&r->writer.line, row);
    PQclear(row);
    repl_lost_end_line(&r->writer);
    if (pg_same(table_fact(r, "nspname"), "pg_catalog"))
        r->writer.set.omissions++;
    else
        repl_lost_count(&r->writer, table_fact(r, "relname"));
    return true;
}

/* Without this, the new primary would hand out the keys of the replayed rows once more. */
static bool write_sequence(struct reading *r)
{
    const char *name = table_fact(r, "quoted_table");
    PGresult *result = query(
        r,
        pg_path("SELECT format('SELECT FROM %%s, setval(%%1$L, %%s) WHERE last_value %s %%2$s',"
                " $1::text, last_value) FROM %s",
                pg_flag(r->columns, 0, "rises") ? "<=" : ">=", name)
            .s,
        name);
    if (PQntuples(result)) {
        gtm_buf_adds(&r->writer.line, "statement");
        repl_lost_add_text(&r->writer.line, PQdb(r->conn));
        add_values(&r->writer.line, result);
        repl_lost_end_line(&r->writer);
    }
    return pg_drop_result(result);
}

/* TOAST comes with its rows, ANALYZE changes no data, and gtm's own tables are nobody's loss. */
static bool is_ignored(const struct reading *r)
{
    const char *schema = table_fact(r, "nspname");
    return pg_same(table_fact(r, "relkind"), "t") ||
           (pg_same(schema, "gtm") && pg_same(PQdb(r->conn), "postgres")) ||
           (pg_same(schema, "pg_catalog") && pg_begins(table_fact(r, "relname"), "pg_statistic"));
}

/* `changes` are all those of one file. */
static bool write_table(struct reading *r, const struct pg_lost_change *changes, size_t count)
{
    struct pg_path file = pg_path("%u/%u", changes->file.tablespace, changes->file.file);
    if (!describe_table(r, file.s))
        return false;
    if (!changes->commit.xid)
        return !pg_same(table_fact(r, "relkind"), "S") || write_sequence(r);
    if (!PQntuples(r->columns)) {
        repl_lost_omit(&r->writer,
                       "%zu changed rows in file %u of database %s, whose table was then dropped, "
                       "truncated or rewritten",
                       count, changes->file.file, PQdb(r->conn));
    } else if (is_ignored(r)) {
        return true;
    } else if (!pg_same(table_fact(r, "relkind"), "r") || !*table_fact(r, "attname")) {
        repl_lost_omit(&r->writer, "%zu changed rows of %s in database %s", count,
                       table_fact(r, "quoted_table"), PQdb(r->conn));
    } else {
        write_table_line(r, file.s);
        for (size_t i = 0; i < count && !r->writer.error; i++)
            if (!write_row(r, &changes[i]))
                return false;
    }
    return true;
}

static size_t count_of_file(const struct pg_lost_change *changes, size_t count)
{
    size_t n = 1;
    while (n < count && memcmp(&changes[n].file, &changes->file, sizeof(changes->file)) == 0)
        n++;
    return n;
}

/* One table that cannot be read does not keep the others from being saved. */
static bool write_tables(struct reading *r, const struct pg_lost_change *changes, size_t count)
{
    struct pg *pg = r->pg;
    struct gtm_error first = {0};
    PGresult *databases = use_database(r, "postgres") ? query(r,
                                                              "SELECT oid, datname FROM pg_database"
                                                              " UNION SELECT 0, current_database()",
                                                              NULL)
                                                      : NULL;
    for (size_t at = 0, n; databases && at < count; at += n) {
        struct pg_relation file = changes[at].file;
        int row = pg_find_row(databases, "oid", pg_path("%u", file.database).s);
        n = count_of_file(changes + at, count - at);
        if (row < 0) {
            repl_lost_omit(&r->writer, "%zu changed rows in database %u, which was then dropped", n,
                           file.database);
        } else if (!use_database(r, pg_text(databases, row, "datname")) ||
                   !write_table(r, changes + at, n)) {
            repl_lost_omit(&r->writer, "up to %zu changed rows in file %u of database %s: %s", n,
                           file.file, pg_text(databases, row, "datname"), pg->err.text);
            first = first.code ? first : pg->err;
        }
    }
    if (first.code)
        pg->err = first;
    return pg_drop_result(databases) && !first.code;
}

static bool read_rows(struct reading *r, const struct pg_diverged *member)
{
    struct pg *pg = r->pg;
    struct pg_lost_changes changes = {0};
    if (!member->end.timeline)
        return pg_fail(pg, GTM_ESTATE, "its server does not start");
    bool is_whole = pg_find_lost_changes(pg, member, &r->writer, &changes);
    struct gtm_error why = pg->err;
    bool ok =
        (!changes.list.len || write_tables(r, (const void *)changes.list.data,
                                           changes.list.len / sizeof(struct pg_lost_change))) &&
        pg_write(pg, pg_in_state(pg, PENDING).s,
                 pg_path("%" PRIu64 " %u %s", member->fork.lsn, changes.fork_xid,
                         basename(r->writer.set.folder))
                     .s);
    gtm_buf_fini(&changes.list);
    if (!is_whole)
        pg->err = why;
    return ok && is_whole;
}

bool pg_save_lost_rows(struct pg *pg, const struct pg_diverged *member)
{
    struct reading r = {.pg = pg, .connect = member->connect};
    struct repl_lost_rows *set = &r.writer.set, old;
    struct pg_path folder = pg_tail_folder(pg, member->fork);
    bool is_retry = repl_lost_load(folder.s, &old);
    if (is_retry && (old.dismissed || (!old.incomplete && old.log_end >= member->end.lsn)))
        return true;
    repl_lost_open(&r.writer, folder.s);
    /* A timeline of its own was begun by hand, and not left behind by a failover. */
    bool is_by_hand = member->end.timeline > member->fork.timeline;
    set->unexpected = is_retry ? old.unexpected : !pg->call->loss_planned && !is_by_hand;
    set->unacknowledged = member->unacknowledged;
    set->log_end = member->end.lsn;
    gtm_buf_adds(&r.writer.line, "driver\tpostgresql");
    repl_lost_end_line(&r.writer);
    bool ok = read_rows(&r, member);
    end_reading(&r);
    if (repl_is_cancelled(pg->call)) {
        repl_lost_abandon(&r.writer);
        return pg_may_wait(pg, "its lost rows");
    }
    if (!ok)
        repl_lost_omit(&r.writer, "rows that could not be read: %s", pg->err.text);
    /* Commits of which no client has heard are no reason to keep a member out. */
    set->incomplete = !ok && !member->unacknowledged;
    if (repl_lost_close(&r.writer, &pg->err) == GTM_OK && !set->incomplete)
        return true;
    gtm_error_wrap(&pg->err, "it keeps its data, because it cannot save its lost rows");
    return false;
}

/* --- after it --- */

/* A table counts only with its old file and columns. A row counts only if it is from before the
 * fork, since the new primary may have put another one into that place. */
static bool prepare_old_rows(struct reading *r, const struct repl_lost_line *table, uint32_t xid)
{
    if (table->count <= REPL_AT_COLUMNS || !use_database(r, table->fields[REPL_AT_DATABASE].text) ||
        !describe_table(r, table->fields[REPL_AT_FILE].text) ||
        !pg_same(table_fact(r, "relkind"), "r"))
        return false;
    for (size_t i = REPL_AT_COLUMNS; i < table->count; i++)
        if (!pg_same(table->fields[i].text,
                     pg_text(r->columns, (int)(i - REPL_AT_COLUMNS), "attname")))
            return false;
    gtm_buf_addf(&r->select, " AND age(xmin) NOT BETWEEN 0 AND age('%u'::xid)", xid);
    return !r->select.failed && (size_t)PQntuples(r->columns) == table->count - REPL_AT_COLUMNS;
}

static bool add_old_rows(struct reading *r, FILE *file, uint32_t fork_xid)
{
    struct repl_lost_line line = {0};
    char *text = NULL;
    size_t bytes = 0, columns = 0; /* 0: the table's old rows cannot be read */
    while (getline(&text, &bytes, file) > 0 && repl_lost_parse(text, &line)) {
        const char *word = line.fields[0].text;
        gtm_buf_add(&r->writer.line, text, strcspn(text, "\n"));
        if (pg_same(word, "table"))
            columns = prepare_old_rows(r, &line, fork_xid) ? line.count - REPL_AT_COLUMNS : 0;
        if (columns && ((pg_same(word, "update") && line.count == REPL_AT_VALUES + columns) ||
                        (pg_same(word, "delete") && line.count == REPL_AT_VALUES))) {
            PGresult *row = query(r, r->select.data, line.fields[REPL_AT_PLACE].text);
            add_values(&r->writer.line, row);
            columns = pg_drop_result(row) ? columns : 0;
        }
        repl_lost_end_line(&r->writer);
    }
    free(text); /* lint: libc free — getline allocates it */
    repl_lost_line_fini(&line);
    return feof(file) && !ferror(file);
}

void pg_complete_lost_rows(struct pg *pg, uint64_t lsn,
                           PGconn *(*connect)(struct pg *pg, const char *database))
{
    struct reading r = {.pg = pg, .connect = connect};
    struct pg_path pending = pg_in_state(pg, PENDING);
    char *text = pg_exists(pending.s) ? pg_read(pg, pending.s) : NULL, *rest = NULL;
    if (!text)
        return;
    uint64_t fork_lsn = strtoull(text, &rest, 10);
    uint32_t fork_xid = (uint32_t)strtoul(rest, &rest, 10);
    struct pg_path folder = pg_in_state(pg, rest + strspn(rest, " "));
    gtm_free(text);
    FILE *file = fopen(pg_path("%s/" REPL_LOST_ROWS, folder.s).s, "re");
    if (file && fork_xid && lsn >= fork_lsn) {
        repl_lost_open(&r.writer, folder.s);
        if (repl_lost_load(folder.s, &r.writer.set) && add_old_rows(&r, file, fork_xid) &&
            !r.writer.error && fflush(r.writer.file) == 0)
            (void)!repl_lost_close(&r.writer, &pg->err);
        else
            repl_lost_abandon(&r.writer);
        end_reading(&r);
    }
    if (file)
        fclose(file);
    pg_remove(pg, pending.s);
}
