/* SPDX-License-Identifier: Apache-2.0
 *
 * See undo_damage.h.
 */
#include "gtm/ctl/failover/undo_damage.h"

#include "gtm/base/hex.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <string.h>

static int64_t number_of(const struct gtm_json *object, const char *key)
{
    return gtm_json_i64(object, key, 0);
}

/* The entries of one suspect stand together. */
static const struct gtm_json *first_entry(const struct gtm_json *item,
                                          const struct gtm_json *suspect)
{
    const struct gtm_json *e = gtm_json_first(gtm_json_pointer(item, "/search/damage"));

    while (e != NULL && number_of(e, "xid") != number_of(suspect, "xid"))
        e = gtm_json_next(e);
    return e;
}

static const struct gtm_json *next_entry(const struct gtm_json *e)
{
    return number_of(gtm_json_next(e), "xid") == number_of(e, "xid") ? gtm_json_next(e) : NULL;
}

/* --- descriptions --- */

static const char *display_name(const struct gtm_json *e)
{
    return gtm_json_str(e, "partition_of", ctl_text(e, "name"));
}

static bool has_same_text(const struct gtm_json *a, const struct gtm_json *b)
{
    return ctl_same(a, b, "action") && ctl_same(a, b, "type") && ctl_same(a, b, "part") &&
           strcmp(display_name(a), display_name(b)) == 0;
}

static const char *verb_of(const char *action)
{
    if (strcmp(action, "replaced") == 0)
        return "truncated or rewrote";
    return strcmp(action, "recreated") == 0 ? "dropped and recreated" : action;
}

static void add_entry(struct gtm_buf *out, const struct gtm_json *e, const struct gtm_json *last,
                      int64_t deleted, int64_t updated)
{
    bool same_verb = !deleted && !updated && ctl_same(last, e, "action");

    gtm_buf_adds(out, last == NULL ? "" : same_verb ? ", " : "; ");
    if (deleted)
        gtm_buf_addf(out, "deleted %" PRId64 " %s ", deleted, updated ? "and" : "rows of");
    if (updated)
        gtm_buf_addf(out, "updated %" PRId64 " rows of ", updated);
    if (!deleted && !updated && !same_verb)
        gtm_buf_addf(out, "%s ", verb_of(ctl_text(e, "action")));
    if (!ctl_has(e, "type", "table"))
        gtm_buf_addf(out, "%s ", ctl_text(e, "type"));
    if (*ctl_text(e, "part"))
        gtm_buf_addf(out, "%s of ", ctl_text(e, "part"));
    gtm_buf_addf(out, "%s%s%s", display_name(e), *ctl_text(e, "to") ? " to " : "",
                 ctl_text(e, "to"));
}

/* For a suspect without entries. */
static void add_summary(struct gtm_buf *out, const struct gtm_json *suspect)
{
    if (ctl_has(suspect, "harm", "none")) {
        gtm_buf_adds(out, "did no damage that gtm knows of");
        return;
    }
    gtm_buf_adds(out, verb_of(ctl_text(suspect, "harm")));
    if (ctl_has(suspect, "harm", "deleted") || ctl_has(suspect, "harm", "updated"))
        gtm_buf_addf(out, " %" PRId64 " rows of", number_of(suspect, "rows"));
    gtm_buf_addf(out, " %s",
                 gtm_json_str(suspect, "tables", "tables whose names are not known yet"));
}

void ctl_undo_describe(struct gtm_buf *out, const struct gtm_json *item,
                       const struct gtm_json *suspect)
{
    const struct gtm_json *last = NULL;
    const char *database = ctl_text(suspect, "database");
    int64_t count = 0, deleted = 0, updated = 0;

    if (ctl_has(suspect, "harm", "dropped_database")) {
        gtm_buf_addf(out, "dropped %s%s", *database ? "the database " : "a database", database);
        return;
    }
    for (const struct gtm_json *e = first_entry(item, suspect); e != NULL; e = next_entry(e)) {
        count++;
        deleted += number_of(e, "deleted");
        updated += number_of(e, "updated");
        if (ctl_has(e, "type", "prepared transaction") || has_same_text(e, next_entry(e)))
            continue;
        add_entry(out, e, last, deleted, updated);
        last = e;
        deleted = updated = 0;
    }
    if (last == NULL)
        add_summary(out, suspect);
    if (count < number_of(suspect, "entries") ||
        (!count && gtm_json_bool(suspect, "more_tables", false)))
        gtm_buf_adds(out, " and more");
    else if (gtm_json_bool(suspect, "partial", false))
        gtm_buf_adds(out, " and perhaps more");
    gtm_buf_addf(out, "%s%s", *database ? " in " : "", database);
}

/* --- the target --- */

struct look {
    const struct gtm_json *item, *target, *stop, *entries;
    int64_t xid, step, steps;
    const char *database;
};

static struct look look_of(const struct gtm_json *item)
{
    const struct gtm_json *target = gtm_json_pointer(item, "/search/target");
    const struct gtm_json *stop = gtm_json_get(target, "look");

    return (struct look){item,
                         target,
                         stop,
                         first_entry(item, target),
                         number_of(target, "xid"),
                         number_of(stop, "step"),
                         number_of(stop, "steps"),
                         gtm_json_str(target, "database", "DATABASE")};
}

static bool is_copied(const struct look *l, const struct gtm_json *e)
{
    return number_of(e, "step") == l->step && number_of(e, "oid") &&
           !ctl_has(e, "copy", "unlogged");
}

void ctl_undo_add_gaps(struct gtm_buf *out, const struct gtm_json *item)
{
    struct look l = look_of(item);
    bool copies = false, complete = true;

    if (number_of(l.stop, "lacks_commits"))
        ctl_line(out, 2,
                 "The look lacks the %" PRId64
                 " commits that others made after %s and before %s, while the transaction ran.",
                 number_of(l.stop, "lacks_commits"),
                 gtm_json_str(l.stop, "lacks_after", "its first lock"),
                 ctl_text(l.target, "committed"));
    else
        ctl_line(out, 2, "The look has every commit before that transaction.");
    for (const struct gtm_json *e = l.entries; e != NULL; e = next_entry(e)) {
        copies |= is_copied(&l, e);
        complete &= number_of(e, "step") <= l.step && !ctl_has(e, "copy", "incomplete");
        if (ctl_same(e, next_entry(e), "name") && number_of(next_entry(e), "step"))
            continue;
        if (ctl_has(e, "copy", "unlogged"))
            ctl_line(out, 2, "%s is unlogged, so no standby has its rows.", ctl_text(e, "name"));
        else if (number_of(e, "step") > l.step)
            ctl_line(out, 2,
                     "Some of them wrote to %s, so it is copied in step %" PRId64 " of %" PRId64
                     ".",
                     ctl_text(e, "name"), number_of(e, "step"), l.steps);
        else if (ctl_has(e, "copy", "incomplete"))
            ctl_line(out, 2, "Some of them wrote to %s, and no look can show these writes.",
                     ctl_text(e, "name"));
    }
    if (copies && complete && number_of(l.stop, "lacks_commits"))
        ctl_line(out, 2, "None of them wrote to a damaged table.");
    if (gtm_json_bool(l.target, "partial", false))
        ctl_line(out, 2,
                 "The transaction began before the oldest WAL of %s, so it may have changed other "
                 "rows and tables too.",
                 ctl_text(item, "member"));
}

/* --- commands --- */

static void add_shell_arg(struct gtm_buf *out, const char *before, const char *arg)
{
    gtm_buf_addf(out, " %s'", before);
    for (; *arg != '\0'; arg++)
        if (*arg == '\'')
            gtm_buf_adds(out, "'\\''");
        else
            gtm_buf_addc(out, *arg);
    gtm_buf_addc(out, '\'');
}

/* The database goes into the environment, since a name with "=" would be a connection string. */
static void add_program(struct gtm_buf *out, const struct look *l, const char *program,
                        bool on_primary)
{
    bool is_gone = on_primary && ctl_has(l->target, "harm", "dropped_database");

    add_shell_arg(out, "PGDATABASE=", is_gone ? "postgres" : l->database);
    gtm_buf_addf(out, " %s", program);
    add_shell_arg(out, "-h ", gtm_json_str(l->item, on_primary ? "primary_host" : "host", "HOST"));
    gtm_buf_addf(out, " -p %" PRId64, number_of(l->item, on_primary ? "primary_port" : "port"));
}

/* A command is never folded. Ends `command`. */
static void add_command(struct gtm_buf *out, const char *title, struct gtm_buf *command)
{
    ctl_line(out, 2, "%s", title);
    gtm_buf_addc(out, ' ');
    ctl_clean(out, command->data != NULL ? command->data : "");
    gtm_buf_addc(out, '\n');
    out->failed |= command->failed;
    gtm_buf_fini(command);
}

enum dump { DATABASE, SCHEMAS, TABLES, VIEWS, DUMPS };

static bool is_schema_only(const struct look *l)
{
    for (const struct gtm_json *e = l->entries; e != NULL; e = next_entry(e))
        if (number_of(e, "step") == l->step && gtm_json_bool(e, "schema_only", false))
            return true;
    return false;
}

static bool is_dropped_schema(const struct gtm_json *e)
{
    return ctl_has(e, "type", "schema") && ctl_has(e, "action", "dropped");
}

/* pg_dump can take a whole schema only if all of its tables are complete at one stop. */
static bool is_dumped_schema(const struct look *l, const struct gtm_json *e)
{
    return l->steps == 1 && is_dropped_schema(e);
}

static enum dump dump_of(const struct look *l, const struct gtm_json *schemas,
                         const struct gtm_json *e)
{
    if (is_dumped_schema(l, e))
        return SCHEMAS;
    if (!ctl_has(e, "action", "dropped") || number_of(e, "step") != l->step || *ctl_text(e, "part"))
        return DUMPS;
    for (; is_dumped_schema(l, schemas); schemas = next_entry(schemas)) {
        size_t len = strlen(ctl_text(schemas, "name"));
        if (strncmp(ctl_text(e, "name"), ctl_text(schemas, "name"), len) == 0 &&
            ctl_text(e, "name")[len] == '.')
            return DUMPS;
    }
    return strstr(ctl_text(e, "type"), "view") != NULL ? VIEWS : TABLES;
}

/* A subscriber has kept the rows of a dropped table, and would get them again. This ends the load's
 * transaction, since only then is it known which publications take the new tables. */
static const char subscriber_check[] =
    "DO $d$BEGIN IF current_setting($$gtm.subscribers$$, true) IS DISTINCT FROM $$emptied$$ AND "
    "EXISTS (SELECT FROM pg_publication p, pg_get_publication_tables(p.pubname::text) r, pg_type t "
    "WHERE age(t.xmin) = 0 AND typrelid = r.relid) THEN RAISE $$these tables are "
    "published: empty them on each subscriber, export PGOPTIONS=-cgtm.subscribers=emptied, and "
    "repeat this$$; END IF; END$d$";

/* Names are quoted as in SQL, which is also how pg_dump takes them literally. The load stops at its
 * first error, so a name that is in use again ends it before any row or sequence is touched. */
static bool add_dump(struct gtm_buf *out, const struct look *l, enum dump dump)
{
    static const char *const nouns[DUMPS] = {"database", "schemas", "tables", "views"};
    struct gtm_buf command = {0}, options = {0}, title = {0};
    const struct gtm_json *schemas = l->entries;
    bool any = dump == DATABASE && ctl_has(l->target, "harm", "dropped_database");

    while (schemas != NULL && !is_dumped_schema(l, schemas))
        schemas = next_entry(schemas);
    add_program(&command, l, "pg_dump -E UTF8 --lock-wait-timeout=10s", false);
    gtm_buf_adds(&command, dump == DATABASE ? " --create" : " --strict-names");
    gtm_buf_adds(&command, is_schema_only(l) ? " --schema-only" : "");
    gtm_buf_adds(&options, dump == DATABASE ? "" : " -1");
    for (const struct gtm_json *e = l->entries; e != NULL; e = next_entry(e)) {
        if (l->steps > 1 && is_dropped_schema(e))
            add_shell_arg(&options, "-c 'CREATE SCHEMA IF NOT EXISTS '", ctl_text(e, "name"));
        if (dump_of(l, schemas, e) != dump)
            continue;
        any = true;
        add_shell_arg(&command, dump == SCHEMAS ? "-n " : "-t ", ctl_text(e, "name"));
        if (dump == SCHEMAS) /* people create it again at once; this fails unless it is empty */
            add_shell_arg(&options, "-c 'DROP SCHEMA IF EXISTS '", ctl_text(e, "name"));
    }
    gtm_buf_addf(&command, " -f undo-%" PRId64 "-%" PRId64 "-%s.sql &&", l->xid, l->step,
                 nouns[dump]);
    add_program(&command, l, "psql -Xq -v ON_ERROR_STOP=1 -o /dev/null", true);
    gtm_buf_addf(&command, "%s -f undo-%" PRId64 "-%" PRId64 "-%s.sql",
                 options.len ? options.data : "", l->xid, l->step, nouns[dump]);
    if (dump == SCHEMAS || dump == TABLES)
        add_shell_arg(&command, "-c ", subscriber_check);
    gtm_buf_addf(&title, "To create the dropped %s again%s:", nouns[dump],
                 is_schema_only(l)
                     ? ", without rows and sequence values, because a sequence is locked"
                     : "");
    out->failed |= options.failed || title.failed;
    if (any && !out->failed)
        add_command(out, title.data, &command);
    gtm_buf_fini(&command);
    gtm_buf_fini(&options);
    gtm_buf_fini(&title);
    return any;
}

static void add_copy(struct gtm_buf *out, const struct look *l, const char *tables,
                     const char *title)
{
    struct gtm_buf command = {0};

    gtm_buf_addf(&command, " gtmctl undo script %s%s --before %" PRId64, ctl_text(l->item, "group"),
                 tables, l->xid);
    if (l->step > 1)
        gtm_buf_addf(&command, " --step %" PRId64, l->step);
    gtm_buf_adds(&command, " |");
    add_program(&command, l, "psql -X", false);
    gtm_buf_addf(&command, " >undo-%" PRId64 "-%" PRId64 "-rows.sql &&", l->xid, l->step);
    add_program(&command, l, "psql -X", true);
    gtm_buf_addf(&command, " -f undo-%" PRId64 "-%" PRId64 "-rows.sql", l->xid, l->step);
    add_command(out, title, &command);
}

void ctl_undo_add_commands(struct gtm_buf *out, const struct gtm_json *item)
{
    struct look l = look_of(item);
    bool dumps = false, copies = false, survives = is_schema_only(&l);

    for (int dump = 0; dump < DUMPS; dump++)
        dumps |= add_dump(out, &l, (enum dump)dump);
    for (const struct gtm_json *e = l.entries; e != NULL; e = next_entry(e)) {
        copies |= is_copied(&l, e);
        survives |= is_copied(&l, e) && (!ctl_has(e, "action", "dropped") || *ctl_text(e, "part"));
        if (l.steps > 1 && is_dropped_schema(e))
            ctl_line(out, 2,
                     "Only the tables and views of the schema %s are dumped. First create it with "
                     "its owner, privileges, types, functions and other sequences, if it had any.",
                     ctl_text(e, "name"));
    }
    if (survives)
        add_copy(out, &l, "", "To copy the old rows into a new schema, beside the live tables:");
    else if (copies)
        add_copy(out, &l, "",
                 "If that fails, it changes nothing. Then copy the rows into a new schema:");
    l.database = "DATABASE"; /* a time names any transaction, of any database */
    if (ctl_has(l.target, "harm", "none") || (!copies && !dumps))
        add_copy(out, &l, " SCHEMA.TABLE", "To copy a table of your choice beside the live one:");
    if (l.step < l.steps)
        ctl_line(out, 2, "Afterwards: gtmctl undo look %s --before %" PRId64 " --step %" PRId64,
                 ctl_text(item, "group"), l.xid, l.step + 1);
    else
        ctl_line(out, 2, "Afterwards: gtmctl undo release %s", ctl_text(item, "group"));
}

/* --- the script --- */

/* Values must read back as they were, whatever is set for the role or the database. */
#define SETTINGS                                                                       \
    "SET client_encoding = UTF8; SET standard_conforming_strings = on;\n"              \
    "SET search_path = pg_catalog, pg_temp; SET row_security = off;\n"                 \
    "SET DateStyle = ISO; SET IntervalStyle = postgres; SET extra_float_digits = 3;\n" \
    "SET xmloption = content; SET array_nulls = on; SET lock_timeout = 10000;\n"       \
    "SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0;\n"

/* The output is one transaction that ends with its last line, so half of it changes nothing. */
static const char script_head[] =
    "\\pset format unaligned\n"
    "\\pset tuples_only on\n"
    "\\pset pager off\n" SETTINGS
    "SELECT current_setting('recovery_target_lsn') = :'lsn' AND pg_is_wal_replay_paused()\n"
    "  AND convert_from(decode(:'database', 'hex'), getdatabaseencoding())\n"
    "  IN ('', current_database()) AS ok \\gset\n"
    "\\if :ok\n"
    "\\else\n"
    "DO $$BEGIN RAISE 'this is not the server and database of that look'\n"
    "  USING HINT = 'Repeat the look, and use the command that it prints.'; END$$;\n"
    "\\endif\n"
    "SELECT format($$\\set ON_ERROR_STOP on\n"
    "\\set QUIET on\n"
    "\\if :{?as_text}\n"
    "\\else\n"
    "\\set as_text off\n"
    "\\endif\n"
    "BEGIN; SET client_min_messages = warning;\n" SETTINGS
    "-- A subscriber of all tables would stop at one that it lacks.\n"
    "SELECT CASE WHEN bool_or(puballtables) THEN 'UNLOGGED TABLE' ELSE 'TABLE' END AS kind\n"
    "  FROM pg_publication \\gset\n"
    "CREATE SCHEMA IF NOT EXISTS %1$I;\n"
    "DO $do$BEGIN IF current_user <>\n"
    "  (SELECT pg_get_userbyid(nspowner) FROM pg_namespace WHERE nspname = %1$L) THEN\n"
    "  RAISE 'the schema %1$I belongs to another role: rename it'; END IF; END$do$;\n"
    "CREATE :kind IF NOT EXISTS %1$I.gtm_contents\n"
    "  (source text CONSTRAINT already_copied PRIMARY KEY, copy text, holds text);\n"
    "-- Default privileges must not show the copies to those who cannot read the tables.\n"
    "SELECT 'REVOKE ALL ON SCHEMA %1$I FROM '\n"
    "  || coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC')\n"
    "  FROM pg_namespace, aclexplode(nspacl)\n"
    "  WHERE nspname = %1$L AND grantee <> nspowner \\gexec\n"
    "$$, :'schema');\n"
    "WITH RECURSIVE damage (oid, changed, checksum) AS (VALUES\n";

/* Before its commit, a transaction's ID is the xmax of the rows that it has deleted or updated. Row
 * locks can add rows to these, or hide some. So only they are copied if their number and places
 * agree with the WAL, and otherwise the whole table is. Partitions go into one table. */
static const char script_tail[] =
    "), tables AS MATERIALIZED (\n"
    "  SELECT c.oid::regclass AS source, coalesce(pg_partition_root(c.oid), c.oid)::oid root,\n"
    "    CASE WHEN min(changed) > 0 THEN query_to_xml(format($$SELECT count(*) = %s AND\n"
    "      sum((ctid::text::point)[0]::int8 * 2048 + (ctid::text::point)[1]::int8)\n"
    "      %% 4294967296 = %s AS exact FROM ONLY %s WHERE %s$$, min(changed), min(checksum),\n"
    "      c.oid::regclass, :'changed'), false, true, '')::text LIKE '%>true<%'\n"
    "    ELSE false END AS exact\n"
    "  FROM damage JOIN pg_class c ON c.oid = damage.oid::oid\n"
    "  WHERE relispopulated AND relkind NOT IN ('p', 'f') GROUP BY c.oid\n"
    "), copies AS (\n"
    "  SELECT source, bool_and(exact) OVER (PARTITION BY root) AS exact, columns.*,\n"
    "    format('%I.%I', :'schema', CASE\n"
    "      WHEN nspname = 'public' AND relname !~ '[.]|^gtm_contents$' THEN relname::text\n"
    "      WHEN relname !~ '[.]' AND octet_length(nspname || '.' || relname) < 64\n"
    "      THEN nspname || '.' || relname ELSE left(relname, 12) || '.' || root END) AS copy\n"
    "  FROM tables JOIN pg_class c ON c.oid = root\n"
    "  JOIN pg_namespace n ON n.oid = relnamespace, LATERAL (\n"
    "    SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) AS list,\n"
    "      array_agg(attname ORDER BY attnum) AS names,\n"
    "      array_agg(atttypid ORDER BY attnum) AS types,\n"
    "      array_agg(atttypmod ORDER BY attnum) AS modifiers\n"
    "    FROM pg_attribute WHERE attrelid = root AND attnum > 0 AND NOT attisdropped) columns\n"
    ")\n"
    "SELECT format('SELECT %L', format($$INSERT INTO %I.gtm_contents VALUES (%L, %L, %L);\n"
    "SELECT format('CREATE %%s IF NOT EXISTS %%s (%%s)', :'kind', %3$L,\n"
    "    string_agg(format('%%I %%s', name, CASE WHEN t.oid IS NULL OR :'as_text'\n"
    "      THEN 'text' ELSE format_type(t.oid, modifier) END), ', ' ORDER BY n))\n"
    "  FROM unnest(%5$L::text[], %6$L::oid[], %7$L::int[])\n"
    "  WITH ORDINALITY c (name, type, modifier, n) LEFT JOIN pg_type t ON t.oid = type \\gexec\n"
    "COPY %3$s FROM stdin;$$, :'schema', source, copy,\n"
    "    CASE WHEN exact THEN 'changed rows' ELSE 'all rows' END, names, types, modifiers)),\n"
    "  format('COPY (SELECT %s FROM ONLY %s WHERE %s) TO STDOUT', list, source,\n"
    "    CASE WHEN exact THEN :'changed' ELSE 'true' END),\n"
    "  $$SELECT '\\.'$$\n"
    "FROM copies ORDER BY source \\gexec\n"
    "SELECT format('COMMIT; TABLE %I.gtm_contents ORDER BY 1;', :'schema');\n";

/* No name goes into the script as it is, so none can change its meaning. */
static void add_hex(struct gtm_buf *out, const char *name)
{
    gtm_hex_add(out, name, strlen(name));
}

bool ctl_undo_add_script(struct gtm_buf *out, const struct gtm_json *item, const char *table)
{
    struct look l = look_of(item);
    const char *lsn = ctl_text(l.stop, "lsn");
    bool any = false, counted = !gtm_json_bool(l.target, "partial", false);

    gtm_buf_addf(
        out,
        "-- Run this with psql on the delayed member. It prints a script for psql on the primary.\n"
        "\\set ON_ERROR_STOP on\n\\set QUIET on\n\\set schema undo_%" PRId64 "\n\\set lsn '%.*s'\n"
        "\\set changed '(xmax::text::int8 - %" PRId64 ") & 4294967295 <= (%" PRId64 " - %" PRId64
        ") & 4294967295'\n\\set database '",
        l.xid, (int)strspn(lsn, "0123456789ABCDEF/"), lsn, l.xid, number_of(l.target, "last_xid"),
        l.xid);
    add_hex(out, table != NULL ? "" : ctl_text(l.target, "database"));
    gtm_buf_addf(out, "'\n%s", script_head);
    if (table != NULL) {
        gtm_buf_adds(out, "  (convert_from(decode('");
        add_hex(out, table);
        gtm_buf_addf(
            out,
            "', 'hex'), 'UTF8')::regclass::oid, 0, 0)\n"
            "  UNION SELECT inhrelid, 0, 0 FROM damage JOIN pg_inherits ON inhparent = oid\n%s",
            script_tail);
        return *lsn != '\0';
    }
    for (const struct gtm_json *e = l.entries; e != NULL; e = next_entry(e)) {
        if (!is_copied(&l, e))
            continue;
        int64_t changed = number_of(e, "deleted") + number_of(e, "updated");
        gtm_buf_addf(out, "%s (%" PRId64 ", %" PRId64 ", %" PRId64 ")\n", any ? "," : " ",
                     number_of(e, "oid"), counted ? changed : 0, number_of(e, "checksum"));
        any = true;
    }
    gtm_buf_adds(out, script_tail);
    return any;
}
