/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm's tables on a server with wal_level = logical, where a plain table would be published by FOR
 * ALL TABLES and decoded for every reader. There the tables are "hidden": each is a view over
 * storage that logical decoding skips, namely comments, a sequence, two unlogged tables, and during
 * a drill one large object. Errors, threads and the mark [S] are as in postgresql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_TABLES_INT_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_TABLES_INT_H

#include "replication/driver/postgresql/postgresql_int.h"

/* Begins gtm's DDL. The owner's event triggers may refuse it, or fail in gtm's search_path. */
#define PG_NO_TRIGGERS "SET LOCAL session_replication_role = replica;"

/* On a primary: runs the SQL `create`, which makes missing tables, and hides them in the same
 * transaction if that is needed. */
bool pg_make_tables(struct pg *pg, const char *create);
/* [S] On the rightful primary, hides tables that are still plain, and repairs the hidden ones. What
 * it cannot hide becomes a defect. On any other server it does nothing. */
bool pg_check_tables(struct pg *pg, struct repl_defects *defects);

/* On a primary: writes the heartbeat. If its table is damaged, this fails, but still makes the
 * server write WAL, and repairs the table after five seconds. */
bool pg_write_heartbeat(struct pg *pg);

/* SQL that drops the ledger of a drill. The owner may have had a schema and a table of these
 * names. */
#define PG_LEDGER_DROP                                                                         \
    PG_NO_TRIGGERS                                                                             \
    "DO $$DECLARE ledger oid := to_regclass('gtm.ledger'); BEGIN"                              \
    " IF (SELECT array_agg(attname::text ORDER BY attnum) FROM pg_attribute"                   \
    "  WHERE attrelid = ledger AND attnum > 0) IS DISTINCT FROM '{book,n}' THEN RETURN; END "  \
    "IF;"                                                                                      \
    " IF to_regprocedure('gtm.ledger_add()') IS NULL THEN DROP TABLE gtm.ledger; RETURN; END " \
    "IF;"                                                                                      \
    " PERFORM lo_unlink(oid) FROM pg_largeobject_metadata"                                     \
    "  WHERE oid::text = obj_description(ledger, 'pg_class');"                                 \
    " DROP VIEW gtm.ledger; DROP FUNCTION gtm.ledger_add(); DROP SEQUENCE gtm.ledger_page;"    \
    " END$$;"
/* SQL that creates it. Hidden, each row is a page of one large object, so that no writer waits for
 * another's commit. */
#define PG_LEDGER_TABLE                                                                           \
    "DO $do$DECLARE pages oid; BEGIN IF current_setting('wal_level') <> 'logical' THEN"           \
    " CREATE TABLE gtm.ledger (book text, n bigint, PRIMARY KEY (book, n)); RETURN; END IF;"      \
    " pages := lo_create(0); CREATE SEQUENCE IF NOT EXISTS gtm.ledger_page;"                      \
    " EXECUTE format($$CREATE VIEW gtm.ledger AS SELECT r->>0 AS book, (r->>1)::bigint AS n FROM" \
    "  (SELECT convert_from(data, 'UTF8')::jsonb FROM pg_largeobject WHERE loid = %1$s) p (r);"   \
    "  COMMENT ON VIEW gtm.ledger IS '%1$s';"                                                     \
    "  CREATE OR REPLACE FUNCTION gtm.ledger_add() RETURNS trigger LANGUAGE plpgsql"              \
    "  SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $f$BEGIN"                        \
    "  PERFORM lo_put(%1$s, nextval('gtm.ledger_page') * (current_setting('block_size')::int / "  \
    "4),"                                                                                         \
    "   convert_to(jsonb_build_array(NEW.book, NEW.n)::text, 'UTF8'));"                           \
    "  RETURN NEW; END$f$ $$, pages);"                                                            \
    " REVOKE ALL ON FUNCTION gtm.ledger_add() FROM PUBLIC;"                                       \
    " CREATE TRIGGER add INSTEAD OF INSERT ON gtm.ledger FOR EACH ROW"                            \
    "  EXECUTE FUNCTION gtm.ledger_add(); END$do$;"

#endif
