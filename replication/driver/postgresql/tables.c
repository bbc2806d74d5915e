/* SPDX-License-Identifier: Apache-2.0
 *
 * See tables_int.h. Each table becomes a view of the same name and columns that takes the same
 * statements, so the rest of the driver need not know.
 *
 * Logical decoding passes over catalogs, sequences and unlogged tables. So the rows of a view are
 * a JSON object in its comment, which is as durable and transactional as a table. The heartbeat
 * sets a sequence: that writes WAL and commits, and no output plugin hears of it at all.
 */
#include "replication/driver/postgresql/tables_int.h"

#define BEAT      "INSERT INTO gtm.heartbeat VALUES (true, now()) ON CONFLICT (one) DO "
#define REPAIR_MS 5000u /* a dump that is being loaded may complete the table meanwhile */

/* clang-format off */
#define FUNCTION(name) \
    " CREATE OR REPLACE FUNCTION gtm." name "() RETURNS trigger LANGUAGE plpgsql" \
    " SET search_path = pg_catalog, pg_temp"
/* The owner's event triggers are not to take a changed row for DDL. */
#define QUIET " SET session_replication_role = replica"
/* Statistics are written to a catalog, which some plugins show as an empty transaction. */
#define NO_ANALYZE " WITH (autovacuum_analyze_threshold = 2000000000);"

/* Three views with two triggers each, and three for the heartbeat. */
#define WHOLE \
    "((SELECT count(*) FROM pg_proc p JOIN pg_depend ON refclassid = 'pg_proc'::regclass" \
    "  AND refobjid = p.oid AND classid = 'pg_trigger'::regclass WHERE proname IN" \
    "  ('stage', 'store', 'beat', 'mark') AND pronamespace = to_regnamespace('gtm')) = 9" \
    " AND to_regclass('gtm.beat') IS NOT NULL AND to_regclass('gtm.pending') IS NOT NULL)"
/* Once hidden, they stay so whatever becomes of wal_level. */
#define DUE \
    "((current_setting('wal_level') = 'logical' OR to_regclass('gtm.pulse') IS NOT NULL)" \
    " AND NOT " WHOLE ")"

/* A statement's rows are gathered in gtm.pending, so that the comment is written once. */
#define FUNCTIONS \
    FUNCTION("stage") " AS $f$BEGIN" \
    "  INSERT INTO gtm.pending VALUES (to_jsonb(coalesce(OLD, NEW))->>TG_ARGV[0], to_jsonb(NEW));" \
    "  RETURN coalesce(NEW, OLD); END$f$;" \
    FUNCTION("store") QUIET " AS $f$DECLARE had jsonb; has jsonb; changes jsonb; BEGIN" \
    "  PERFORM pg_advisory_xact_lock(TG_RELID::int, 1);" \
    "  had := coalesce(obj_description(TG_RELID, 'pg_class'), '{}');" \
    "  WITH taken AS (DELETE FROM gtm.pending RETURNING *)" \
    "   SELECT coalesce(jsonb_object_agg(key, value), '{}') INTO changes FROM taken" \
    "   WHERE TG_OP = 'INSERT' OR had ? key;" \
    "  has := CASE TG_OP WHEN 'INSERT' THEN changes || had WHEN 'UPDATE' THEN had || changes" \
    "   ELSE had - ARRAY(SELECT jsonb_object_keys(changes)) END;" \
    "  IF has <> had THEN" \
    "   EXECUTE format('COMMENT ON VIEW %s IS %L', TG_RELID::regclass, has); END IF;" \
    "  RETURN NULL; END$f$;" \
    FUNCTION("beat") " AS $f$BEGIN" \
    "  PERFORM setval('gtm.beat', greatest(1, extract(epoch FROM now()) * 1000)::int8);" \
    "  RETURN NULL; END$f$;" \
    FUNCTION("mark") QUIET " AS $f$BEGIN IF NEW.unarchived IS DISTINCT FROM OLD.unarchived THEN" \
    "  EXECUTE format('COMMENT ON VIEW gtm.heartbeat IS %L', NEW.unarchived); END IF;" \
    "  RETURN NEW; END$f$;"

/* A view that is there already is made again too: it may have lost a trigger. */
#define DROP_NAME \
    " EXECUTE format('DROP %s %s', (SELECT CASE relkind WHEN 'v' THEN 'VIEW' ELSE 'TABLE' END" \
    "  FROM pg_class WHERE oid = to_regclass(name)), name);"
#define KEYED_VIEWS \
    " FOR name, key, columns IN VALUES" \
    "  ('gtm.epoch', 'epoch', 'epoch bigint, timeline bigint, member text, at timestamptz')," \
    "  ('gtm.archive_hole', 'file', 'file text, tried timestamptz, why text')," \
    "  ('gtm.archive_listed', 'timeline', 'timeline text') LOOP" \
    "  kept := NULL;" \
    "  IF to_regclass(name) IS NOT NULL THEN" \
    "   EXECUTE format('LOCK %s', name);" \
    "   EXECUTE format('SELECT jsonb_object_agg(%I, t) FROM %s t', key, name) INTO kept;" \
        DROP_NAME \
    "  END IF;" \
    "  EXECUTE format($$CREATE VIEW %1$s AS SELECT r.* FROM" \
    "   jsonb_each(obj_description(to_regclass(%1$L), 'pg_class')::jsonb) e," \
    "   jsonb_to_record(e.value) r (%2$s); COMMENT ON VIEW %1$s IS %4$L;" \
    "   CREATE TRIGGER stage INSTEAD OF INSERT OR UPDATE OR DELETE ON %1$s FOR EACH ROW" \
    "    EXECUTE FUNCTION gtm.stage(%3$L);" \
    "   CREATE TRIGGER store AFTER INSERT OR UPDATE OR DELETE ON %1$s" \
    "    EXECUTE FUNCTION gtm.store()$$, name, columns, key, kept);" \
    " END LOOP;"

/* INSERT ... ON CONFLICT needs a table with an index below the view. */
#define HEARTBEAT \
    " name := 'gtm.heartbeat'; kept := obj_description(to_regclass(name), 'pg_class');" \
    " IF to_regclass(name) IS NOT NULL THEN" \
    "  kept := coalesce((SELECT to_jsonb(h)->>'unarchived' FROM gtm.heartbeat h), kept);" \
       DROP_NAME \
    " END IF;" \
    " DROP TABLE IF EXISTS gtm.pulse;" \
    " CREATE UNLOGGED TABLE gtm.pulse (one boolean PRIMARY KEY, at timestamptz NOT NULL)" NO_ANALYZE \
    " CREATE VIEW gtm.heartbeat AS SELECT one, at," \
    "  obj_description(to_regclass('gtm.heartbeat'), 'pg_class') AS unarchived FROM gtm.pulse;" \
    " EXECUTE format('COMMENT ON VIEW gtm.heartbeat IS %L', kept);" \
    " CREATE TRIGGER beat AFTER INSERT ON gtm.pulse EXECUTE FUNCTION gtm.beat();" \
    " CREATE TRIGGER beat AFTER UPDATE ON gtm.heartbeat EXECUTE FUNCTION gtm.beat();" \
    " CREATE TRIGGER mark INSTEAD OF UPDATE ON gtm.heartbeat FOR EACH ROW" \
    "  EXECUTE FUNCTION gtm.mark();"

#define HIDE \
    "DO $do$DECLARE name text; key text; columns text; kept text; BEGIN" \
    " IF NOT " DUE " THEN RETURN; END IF;" \
    " CREATE SEQUENCE IF NOT EXISTS gtm.beat;" \
    " CREATE UNLOGGED TABLE IF NOT EXISTS gtm.pending (key text, value jsonb)" NO_ANALYZE \
    FUNCTIONS KEYED_VIEWS HEARTBEAT
/* clang-format on */

/* An object of the owner's that depends on a table must not keep a server from being set up.
 * pg_check_tables then names the error. */
static const char try_sql[] = HIDE " EXCEPTION WHEN OTHERS THEN NULL; END$do$";
static const char hide_sql[] = PG_NO_TRIGGERS "SET LOCAL lock_timeout = 20;" HIDE " END$do$";

bool pg_make_tables(struct pg *pg, const char *create)
{
    struct gtm_buf sql = {0};
    if (pg->session.in_template) /* every new database would get them */
        return pg_fail(pg, GTM_ESTATE,
                       "the database postgres cannot be used: see the server's log");
    gtm_buf_addf(&sql, PG_NO_TRIGGERS "%s;%s", create, try_sql);
    bool ok = pg_check_buffer(pg, &sql) && pg_exec(pg, sql.data);
    gtm_buf_fini(&sql);
    return ok;
}

bool pg_write_heartbeat(struct pg *pg)
{
    /* A dump adds its primary keys last, and would fail if this table had one by then. */
    static const char repair_sql[] = PG_NO_TRIGGERS
        "DROP TABLE gtm.heartbeat;"
        "CREATE TABLE gtm.heartbeat (one boolean NOT NULL UNIQUE, at timestamptz NOT NULL)";
    uint64_t *failed_ms = &pg->session.beat_failed_ms;
    /* Version 13 refuses DO UPDATE on the hidden table's view, which has a computed column. */
    if (pg_exec(pg, pg->version > 13 ? BEAT "UPDATE SET at = now()"
                                     : BEAT "NOTHING; UPDATE gtm.heartbeat SET at = now()")) {
        *failed_ms = 0;
        return true;
    }
    struct gtm_error why = pg->err;
    if (why.code != GTM_ESTATE)
        return false;
    bool damaged = pg_begins(pg->sqlstate, "42") || pg_begins(pg->sqlstate, "23");
    *failed_ms = !damaged ? 0 : *failed_ms ? *failed_ms : pg_now_ms();
    if (!damaged || pg_now_ms() - *failed_ms < REPAIR_MS || !pg_exec(pg, repair_sql))
        pg_exec(pg, "SELECT pg_current_xact_id()"); /* its commit is WAL for the standbys too */
    pg->err = why;
    return false;
}

bool pg_check_tables(struct pg *pg, struct repl_defects *defects)
{
    if (pg->status.standby || !pg->call->leads || pg->call->moving || !pg->session.has_tables)
        return true;
    PGresult *r = pg_sql(pg, "SELECT " DUE " AS due", NULL);
    bool ok = r && (!pg_flag(r, 0, "due") || pg_exec(pg, hide_sql));
    if (r && !ok && pg->err.code == GTM_ESTATE) {
        pg_defect(defects, REPL_DEFECT_PUBLISHED, "%s", pg->err.text);
        ok = true;
    }
    PQclear(r);
    return ok;
}
