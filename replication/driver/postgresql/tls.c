/* SPDX-License-Identifier: Apache-2.0
 *
 * TLS between the members (replication/driver/trust.h). A member verifies another by SCRAM's
 * channel binding (RFC 5802, RFC 5929): the server proves that it has the verifier of gtm's role,
 * and that proof covers its certificate. So any certificate will do, whatever its CA, its names and
 * the clock, and a relay with another one is refused.
 *
 * A server whose owner has not set TLS up gets a certificate from gtm. It must not start without
 * the file that its settings name, so the two always lie together. See owner_int.h.
 */
#include "replication/driver/postgresql/local_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/conninfo.h"

#include <poll.h>
#include <stdlib.h>

#define HANDSHAKE_MS 1000u /* with the server on this host */
#define LISTEN_LINE  6

/* gtm's `ssl` is known by its spelling. Rules that ask for TLS, or for none, would let other
 * clients in than before. A syntax error hides the rest of the files. */
static const char settings_sql[] =
    "WITH files AS MATERIALIZED (SELECT lower(name) AS name, setting, applied, error"
    " FROM pg_file_settings), owners AS (SELECT name FROM files WHERE setting <> 'oN'"
    "  AND setting NOT LIKE '%" PG_CERTIFICATE "' UNION SELECT name FROM pg_settings"
    "  WHERE name LIKE 'ssl%' AND source NOT IN ('default', 'configuration file'))"
    " SELECT 'ssl' IN (TABLE owners) AS owners_switch,"
    " EXISTS (SELECT FROM owners WHERE name IN ('ssl_cert_file', 'ssl_key_file')) AS owners_pair,"
    " current_setting('ssl_library') <> '' AND NOT EXISTS (SELECT FROM owners"
    "  WHERE name ~ '^ssl_.*_(file|dir)$') AND NOT EXISTS (SELECT FROM pg_hba_file_rules"
    "  WHERE type IN ('hostssl', 'hostnossl') AND user_name <> '{" PG_ROLE "}') AS harmless,"
    " EXISTS (SELECT FROM files WHERE applied)"
    "  OR NOT EXISTS (SELECT FROM files WHERE error IS NOT NULL) AS known,"
    " current_setting('ssl')::bool AS ssl, current_setting('ssl_cert_file') AS cert";

/* --- gtm's certificate --- */

static bool make_certificate(struct pg *pg, const char *name)
{
    struct pg_path path = pg_in_data(pg, name);
    struct gtm_buf pem = {0};
    if (pg_exists(path.s))
        return true;
    bool ok = repl_make_certificate(&pg->call->spec->members[pg->call->me], &pem)
                  ? gtm_fs_write_atomic(path.s, pem.data, pem.len, 0600, &pg->err) == GTM_OK
                  : pg_fail(pg, GTM_ENOMEM, "out of memory");
    if (pem.data)
        explicit_bzero(pem.data, pem.len);
    gtm_buf_fini(&pem);
    return ok;
}

void pg_place_certificate(struct pg *pg, struct gtm_buf *gtms, bool linked)
{
    const char *name = linked ? PG_LOCAL_CERTIFICATE : PG_CERTIFICATE;
    const struct pg_setting pair[] = {{"ssl_cert_file", name}, {"ssl_key_file", name}, {0}};
    const struct pg_setting none[] = {
        {"ssl", NULL}, {"ssl_cert_file", NULL}, {"ssl_key_file", NULL}, {0}};
    if (!pg_conf_line(gtms->data, pair->name))
        return;
    if (!make_certificate(pg, name))
        pg_conf_change(gtms, none);
    else if (!pg_conf_has(gtms->data, pair->name, name))
        pg_conf_change(gtms, pair);
}

/* Which of gtm's lines the server is to have. */
struct plan {
    bool ssl, pair;
    bool lost; /* the file of gtm's certificate is gone */
    bool due;
};

/* Once TLS is on, it stays on while the owner adds files or rules. */
static struct plan plan_of(struct pg *pg, const PGresult *r)
{
    bool has_ssl = pg_gtm_sets(pg, "ssl"), has_pair = pg_gtm_sets(pg, "ssl_cert_file");
    const char *cert = pg_text(r, 0, "cert");
    struct plan plan = {.ssl = !pg_flag(r, 0, "owners_switch") &&
                               (has_ssl || pg_flag(r, 0, "harmless"))};
    plan.pair = plan.ssl && !pg_flag(r, 0, "owners_pair");
    plan.lost = has_pair && strstr(cert, PG_CERTIFICATE) && !pg_exists(pg_in_data(pg, cert).s);
    plan.due =
        pg_flag(r, 0, "known") && (plan.ssl != has_ssl || plan.pair != has_pair || plan.lost);
    return plan;
}

bool pg_set_up_tls(struct pg *pg)
{
    PGresult *r = pg_sql(pg, settings_sql, NULL);
    if (!r)
        return false;
    struct plan plan = plan_of(pg, r);
    struct pg_path cert = pg_path("%s", pg_text(r, 0, "cert"));
    PQclear(r);
    const char *name = plan.pair ? PG_LOCAL_CERTIFICATE : NULL;
    const struct pg_setting settings[] = {
        {"ssl", plan.ssl ? "oN" : NULL}, {"ssl_cert_file", name}, {"ssl_key_file", name}, {0}};
    if (!plan.due)
        return true;
    if (!pg_write_settings(pg, settings) || (plan.lost && !make_certificate(pg, cert.s)))
        return false;
    /* The report that calls it set up must tell of its TLS already. */
    const struct pg_setting awaited[] = {{"ssl_cert_file", name}, {0}};
    return name && pg_has_setting(pg, awaited->name, name) ? pg_apply_settings(pg, awaited)
                                                           : pg_exec(pg, "SELECT pg_reload_conf()");
}

bool pg_preview_tls(struct pg *pg, struct repl_outlook *ret)
{
    PGresult *r = pg_sql(pg, settings_sql, NULL);
    struct plan plan = r ? plan_of(pg, r) : (struct plan){0};
    if (plan.due && plan.pair)
        PG_PREVIEW(changes,
                   "sets ssl=on with a certificate of its own, until you set ssl yourself");
    return pg_drop_result(r);
}

/* --- what this server offers --- */

static bool owner_verifies(const char *options)
{
    struct pg_option gss;
    pg_option_get(options, "gssencmode", &gss);
    return !pg_options_are_weaker(options, "sslmode=verify-ca") || pg_same(gss.value, "require");
}

static bool owner_refuses_tls(const char *options)
{
    return pg_options_are_weaker(options, "sslmode=prefer");
}

static bool owner_refuses_binding(const char *options)
{
    return pg_options_are_weaker(options, "channel_binding=prefer");
}

/* The sixth line of postmaster.pid has the first address on which the server listens. Unlike the
 * member's address, this host can always reach that. */
static PGconn *begin_own_connection(struct pg *pg)
{
    char *text = pg_read(pg, pg_in_data(pg, "postmaster.pid").s);
    const char *line = text ? text : "";
    for (int i = 1; i < LISTEN_LINE; i++)
        line = pg_next_line(line);
    struct pg_path listens = pg_path("%.*s", (int)strcspn(line, "\n"), line);
    struct gtm_buf conninfo = {0};
    pg_option_add(&conninfo, "host",
                  pg_same(listens.s, "*") || pg_same(listens.s, "0.0.0.0") ? "127.0.0.1"
                  : pg_same(listens.s, "::")                               ? "::1"
                                                                           : listens.s);
    gtm_buf_addf(&conninfo,
                 " hostaddr='' port=%u user=" PG_ROLE " sslmode=require gssencmode=disable"
                 " sslrootcert=/nonexistent sslcert=/nonexistent",
                 pg->pid_file.port);
    PGconn *conn = conninfo.failed || !*listens.s ? NULL : PQconnectStart(conninfo.data);
    gtm_buf_fini(&conninfo);
    gtm_free(text);
    return conn;
}

/* It ends before the login, so neither rules nor passwords count. */
static bool completes_handshake(struct pg *pg)
{
    uint64_t until_ms = pg_now_ms() + HANDSHAKE_MS;
    PGconn *conn = begin_own_connection(pg);
    PostgresPollingStatusType step = PGRES_POLLING_WRITING;
    bool done = false;
    while (!done && PQstatus(conn) != CONNECTION_BAD && pg_now_ms() < until_ms) {
        struct pollfd fd = {.fd = PQsocket(conn),
                            .events = step == PGRES_POLLING_READING ? POLLIN : POLLOUT};
        if (poll(&fd, 1, 20) > 0)
            step = PQconnectPoll(conn);
        done = PQsslInUse(conn) && PQstatus(conn) != CONNECTION_SSL_STARTUP &&
               PQstatus(conn) != CONNECTION_BAD;
    }
    PQfinish(conn);
    return done;
}

/* A reload that cannot load the certificate or its key leaves TLS as it was, although `ssl` is
 * shown as on. The others would demand TLS in vain, so only a handshake proves that it has come. */
static enum repl_tls_level find_level(struct pg *pg, const PGresult *r)
{
    enum repl_tls_level earlier = pg->owner.level;
    struct repl_trust published;
    unsigned protection;
    if (earlier == REPL_TLS_UNKNOWN)
        earlier =
            repl_trust_read(pg->state, repl_member_name(pg->call->spec, pg->call->me), &published);
    if (!pg_flag(r, 0, "ssl") || (earlier <= REPL_TLS_NONE && !completes_handshake(pg)))
        return REPL_TLS_NONE;
    return pg_writes_rules(pg, &protection) ? REPL_TLS_VERIFIED : REPL_TLS_ENCRYPTED;
}

static void add_defects(const struct pg *pg, const char *options, struct repl_defects *defects)
{
    if (owner_verifies(options) ||
        (owner_refuses_tls(options) && !repl_crosses_hosts(pg->call->spec)))
        return;
    if (pg->owner.level == REPL_TLS_NONE)
        pg_defect(
            defects, REPL_DEFECT_PLAIN,
            "its server offers no TLS: set ssl = on, with a certificate, reload, and see its log");
    else if (owner_refuses_tls(options))
        pg_defect(defects, REPL_DEFECT_PLAIN,
                  "its sslmode avoids TLS: give sslmode=require in the agent's "
                  "`replication_options`");
    else if (pg->owner.level == REPL_TLS_ENCRYPTED || owner_refuses_binding(options))
        pg_defect(defects, REPL_DEFECT_UNVERIFIED,
                  "logins go without channel binding: give sslmode=verify-full in the agents' "
                  "`replication_options`");
}

bool pg_check_tls(struct pg *pg, bool *ret_due, struct repl_defects *defects)
{
    struct gtm_buf options = {0};
    PGresult *r = pg_member_options(pg, &pg->call->spec->members[pg->call->me], &options)
                      ? pg_sql(pg, settings_sql, NULL)
                      : NULL;
    if (r) {
        bool due = plan_of(pg, r).due;
        *ret_due |= due;
        pg->owner.level = find_level(pg, r);
        pg->owner.verifies = owner_verifies(options.data);
        repl_trust_set_level(pg->owner.level, pg->owner.access.trust);
        if (!due && pg->call->spec->members_count > 1)
            add_defects(pg, options.data, defects);
    }
    gtm_buf_fini(&options);
    return pg_drop_result(r);
}

/* --- how this member verifies another --- */

/* Whether the owner has a client certificate for replication, or rules that would need one. */
static bool may_send_certificate(const struct pg *pg, const char *options)
{
    const char *home = getenv("HOME");
    struct pg_option given;
    unsigned protection;
    pg_writes_rules(pg, &protection);
    return (protection & PG_CERTIFIED) || pg_option_get(options, "sslcert", &given) ||
           getenv("PGSSLCERT") ||
           pg_exists(pg_path("%s/.postgresql/postgresql.crt", home ? home : "").s);
}

void pg_add_tls_options(const struct pg *pg, const struct repl_member *to, const char *options,
                        struct gtm_buf *out)
{
    struct repl_trust trust;
    if (owner_verifies(options) || owner_refuses_tls(options) ||
        repl_trust_read(pg->state, to->name, &trust) < REPL_TLS_ENCRYPTED)
        return;
    /* With a file of CAs, as in ~/.postgresql, libpq would take `require` for `verify-ca`. */
    if (pg_options_are_weaker(options, "sslmode=require"))
        gtm_buf_adds(out, " sslmode=require sslrootcert=/nonexistent");
    /* libpq gives TLS up if it may not search $HOME, as when root's has been handed down. */
    if (!may_send_certificate(pg, options))
        gtm_buf_adds(out, " sslcert=/nonexistent");
    if (trust.level >= REPL_TLS_VERIFIED && !owner_refuses_binding(options))
        gtm_buf_adds(out, " gssencmode=disable channel_binding=require");
}

bool pg_tls_has_changed(struct pg *pg, int member, const char *conninfo)
{
    char now[PG_VALUE_BYTES];
    return pg_conninfo(pg, member, PG_AGENT_NAME, now) &&
           (pg_options_are_weaker(conninfo, now) || pg_options_are_weaker(now, conninfo));
}
