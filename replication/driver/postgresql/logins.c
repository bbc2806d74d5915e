/* SPDX-License-Identifier: Apache-2.0
 *
 * See logins.h.
 */
#include "replication/driver/postgresql/logins.h"

/* The view shows the file, and not what is in effect, so it is read only after a reload. */
static const char rules_sql[] =
    "SELECT set_config('gtm.rules', (SELECT json_build_object("
    "  'allow', json_agg(hash) FILTER (WHERE allows),"
    "  'deny', json_agg(hash) FILTER (WHERE NOT allows))::text"
    " FROM (SELECT hashtext((type, database, user_name, address, netmask, auth_method)::text)::text"
    "  AS hash, auth_method IN ('trust', 'password', 'md5', 'scram-sha-256') AND options IS NULL"
    "  AS allows FROM pg_hba_file_rules WHERE type <> 'local' AND database <> '{replication}'"
    "  AND user_name <> '{" PG_ROLE "}' LIMIT 500) r), false),"
    " set_config('gtm.loaded', pg_conf_load_time()::text, false)"
    " WHERE current_setting('gtm.loaded', true) IS DISTINCT FROM pg_conf_load_time()::text";

static const char logins_sql[] =
    "WITH r AS (SELECT oid, rolname, rolpassword, privileged,"
    "  row_number() OVER (ORDER BY named DESC, oid) <= 400 AS fits FROM pg_authid,"
    "  LATERAL (SELECT rolsuper OR rolreplication AS privileged,"
    "   rolname = ANY (string_to_array($1::json->>'roles', ',')) AS named) kind"
    "  WHERE rolcanlogin AND rolconnlimit <> 0 AND rolname <> '" PG_ROLE "'"
    "  AND length(rolpassword) < 200 AND coalesce(rolvaliduntil > now(), true)"
    "  AND (named OR ($1::json->>'ordinary')::bool AND NOT privileged)),"
    " d AS (SELECT *, row_number() OVER (ORDER BY oid) <= 100 AS fits FROM pg_database"
    "  WHERE datallowconn AND NOT datistemplate AND datconnlimit NOT IN (0, -2))"
    " SELECT jsonb_build_object('member', $1::json->>'member', 'tls', current_setting('ssl')::bool"
    "  AND current_setting('ssl_cert_file') NOT LIKE '%" PG_CERTIFICATE "',"
    " 'warm_max', greatest(current_setting('max_connections')::int / 2"
    "  / ($1::json->>'proxies')::int, 1),"
    " 'open_max', (SELECT least(n * 4 / 5, n - 12) / ($1::json->>'proxies')::int"
    "  FROM CAST(current_setting('max_connections') AS int) n),"
    " 'rules', current_setting('gtm.rules')::jsonb,"
    " 'partial', false IN (SELECT fits FROM r UNION SELECT fits FROM d),"
    " 'roles', (SELECT jsonb_object_agg(rolname, jsonb_build_object('oid', oid::text,"
    "  'verifier', rolpassword, 'privileged', privileged,"
    "  'settings', (SELECT sum(hashtext(s::text))::text FROM pg_db_role_setting s"
    "   WHERE setrole = r.oid))) FROM r WHERE fits),"
    " 'databases', (SELECT jsonb_object_agg(oid::text, jsonb_build_object('name', datname,"
    "  'settings', (SELECT sum(hashtext(s::text))::text FROM pg_db_role_setting s"
    "   WHERE setrole = 0 AND setdatabase IN (0, d.oid)),"
    "  'grants', (SELECT jsonb_agg(grantee::text) FROM aclexplode(coalesce(datacl,"
    "   acldefault('d', datdba))) WHERE privilege_type = 'CONNECT'),"
    /* pg_locks takes every partition of the lock table, so it is read only if there is a reason. */
    "  'locked', CASE WHEN EXISTS (SELECT FROM pg_stat_activity WHERE state = 'active'"
    "   AND query ~* '(drop|alter|create)\\s+database') THEN oid IN (SELECT objid FROM pg_locks"
    "   WHERE classid = 'pg_database'::regclass AND mode IN ('AccessExclusiveLock', 'ShareLock'))"
    "   ELSE false END)) FROM d WHERE fits)) AS logins";

static const char version_sql[] = "SELECT sum(xmin::text::int8) AS logins FROM pg_authid";

bool pg_read_logins(struct pg *pg, const char *request, struct gtm_buf *out)
{
    bool ok = !request || pg_drop_result(pg_query(pg, pg->session.conn, rules_sql, NULL));
    PGresult *r =
        ok ? pg_query(pg, pg->session.conn, request ? logins_sql : version_sql, request) : NULL;
    gtm_buf_adds(out, pg_text(r, 0, "logins"));
    return pg_drop_result(r) && pg_check_buffer(pg, out);
}
