/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of a pgbouncer that gtm has set up. See pgbouncer_int.h, and pgbouncer(5).
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/conninfo.h"

#include <stdlib.h>

#define DIGITS             "0123456789"
#define PLAIN              "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_.-" DIGITS
#define advise(files, ...) pg_report((files)->advice, sizeof((files)->advice), __VA_ARGS__)

enum sslmode { PREFER, REQUIRE, VERIFY_CA, VERIFY_FULL };
static const char *const sslmode_names[] = {"prefer", "require", "verify-ca", "verify-full"};

static const char fixed_settings[] =
    "unix_socket_mode = 0700\nauth_type = hba\n"
    "max_client_conn = 10000\nlisten_backlog = 4096\nmax_prepared_statements = 1000\n"
    /* Other parameters are refused, because to ignore them would change results silently. */
    "ignore_startup_parameters = extra_float_digits, ssl_renegotiation_limit\n"
    /* A relay uses each connection once, and other entries have a lifetime. So only the pools of
     * roles in session mode send the reset. */
    "server_lifetime = 0\nserver_reset_query = DISCARD ALL\n"
    "server_check_query =\nserver_login_retry = 0.1\n"
    "tcp_keepidle = 10\ntcp_keepintvl = 5\ntcp_keepcnt = 6\n"
    "log_connections = 0\nlog_disconnections = 0\nlog_stats = 0\n";

/* --- logins --- */

static const struct gtm_json *first_item(const struct gtm_json *object, const char *key)
{
    return gtm_json_first(gtm_json_get(object, key));
}

static bool consists_of(const char *text, const char *characters)
{
    return text && *text && !text[strspn(text, characters)];
}

bool pgb_is_plain(const char *name)
{
    return consists_of(name, PLAIN);
}

static const struct gtm_json *role_of(const struct gtm_json *logins, const char *name)
{
    return gtm_json_get(gtm_json_get(logins, "roles"), name);
}

bool pgb_admits(const struct pgb_config *config, const char *name)
{
    const struct gtm_json *role = name ? role_of(config->logins, name) : NULL;
    if (!name || !consists_of(gtm_json_str(role, "verifier", ""), PLAIN "$:+/=") ||
        strpbrk(name, "\r\n") || strlen(name) >= REPL_NAME_BYTES)
        return false;
    for (size_t i = 0; i < config->proxy->roles_count; i++)
        if (pg_same(config->proxy->roles[i], name))
            return true;
    return !config->proxy->roles_count && !gtm_json_bool(role, "privileged", true);
}

bool pgb_by_transaction(const struct pgb_config *config, const char *role)
{
    const char *mode =
        gtm_json_str(config->modes, role, gtm_json_str(config->modes, PGB_ALL_ROLES, NULL));
    return mode ? pg_same(mode, "transaction") : config->proxy->roles_count > 0;
}

const struct gtm_json *pgb_database_of(const struct gtm_json *logins, const char *entry)
{
    const char *oid = entry && pg_begins(entry, PGB_INNER) ? entry + strlen(PGB_INNER) : "";
    return gtm_json_get(gtm_json_get(logins, "databases"),
                        pg_path("%.*s", (int)strspn(oid, DIGITS), oid).s);
}

/* Whether a's list of that name has a text that b's lacks. */
static bool has_more(const struct gtm_json *a, const struct gtm_json *b, const char *list)
{
    for (const struct gtm_json *one = first_item(a, list); one; one = gtm_json_next(one)) {
        const char *text = gtm_json_as_str(one);
        bool found = !text;
        for (const struct gtm_json *other = first_item(b, list); other;
             other = gtm_json_next(other))
            found = found || (gtm_json_as_str(other) && pg_same(gtm_json_as_str(other), text));
        if (!found)
            return true;
    }
    return false;
}

static bool settings_differ(const struct gtm_json *a, const struct gtm_json *b)
{
    return a && b && !pg_same(gtm_json_str(a, "settings", ""), gtm_json_str(b, "settings", ""));
}

/* A pool fills slowly, so it is kept when rights only grow. Each member has its own rules. */
bool pgb_is_stale(const struct gtm_json *before, const struct gtm_json *now, const char *entry,
                  const char *role)
{
    const struct gtm_json *old = gtm_json_get(before, "rules"), *new = gtm_json_get(now, "rules");
    const char *oid = gtm_json_str(role_of(now, role), "oid", NULL);
    return (oid && !pg_same(oid, gtm_json_str(role_of(before, role), "oid", ""))) ||
           settings_differ(role_of(before, role), role_of(now, role)) ||
           settings_differ(pgb_database_of(before, entry), pgb_database_of(now, entry)) ||
           has_more(pgb_database_of(before, entry), pgb_database_of(now, entry), "grants") ||
           (pg_same(gtm_json_str(before, "member", ""), gtm_json_str(now, "member", "")) &&
            (has_more(old, new, "allow") || has_more(new, old, "deny")));
}

static void add_quoted(struct gtm_buf *out, const char *before, const char *name)
{
    gtm_buf_addf(out, "%s\"", before);
    for (; *name; name++)
        gtm_buf_add(out, *name == '"' ? "\"\"" : name, *name == '"' ? 2 : 1);
    gtm_buf_addc(out, '"');
}

/* A role's mode overrides an entry's, and a relay needs session mode. So only that is written. */
static void add_session_roles(const struct pgb_config *c, struct pgb_files *files)
{
    gtm_buf_adds(&files->ini, PGB_USERS);
    EACH_ITEM(one, c->modes) {
        const char *role = gtm_json_key(one);
        if (pgb_by_transaction(c, role))
            continue;
        if (pgb_is_plain(role))
            gtm_buf_addf(&files->ini, "%s = pool_mode=session\n", role);
        advise(files,
               "role %s is pooled by session, because a client's DEALLOCATE failed, which can lose "
               "committed rows: see gtmctl db connect GROUP",
               role);
    }
}

static void add_roles(const struct pgb_config *c, struct pgb_files *files, struct gtm_buf *names)
{
    for (const struct gtm_json *role = first_item(c->logins, "roles"); role;
         role = gtm_json_next(role)) {
        if (!pgb_admits(c, gtm_json_key(role)))
            continue;
        add_quoted(names, names->len ? "," : "", gtm_json_key(role));
        add_quoted(&files->users, "", gtm_json_key(role));
        gtm_buf_addf(&files->users, " \"%s\"\n", gtm_json_str(role, "verifier", ""));
    }
    for (size_t i = 0; c->logins && i < c->proxy->roles_count; i++)
        if (!pgb_admits(c, c->proxy->roles[i]))
            advise(files, "role %s cannot log in: give it LOGIN and a valid password",
                   c->proxy->roles[i]);
    if (c->logins && !names->len && !c->proxy->roles_count)
        advise(files, "no role can log in: give one a password, or name a superuser with --role");
    if (gtm_json_bool(c->logins, "partial", false))
        advise(files, "only 400 roles and 100 databases are served: name the roles with --role, or "
                      "use session pooling");
}

/* --- databases --- */

unsigned pgb_port(const struct gtm_node_proxy *proxy)
{
    const char *colon = strrchr(proxy->listen.text, ':');
    return colon ? (unsigned)strtoul(colon + 1, NULL, 10) : 0;
}

struct pg_path pgb_pool_name(const char *stem, const struct repl_spec *spec, int member)
{
    if (member < 0)
        return pg_path("%s.no-member-is-available", stem);
    const struct repl_member *m = &spec->members[member];
    struct pg_path name = pg_path("%s.%.39s.%u", stem, repl_client_address(m), m->port);
    for (char *at = name.s; *(at += strspn(at, PLAIN));)
        *at = '-';
    return name;
}

/* pgbouncer's manual says that names can be quoted, but its parser refuses that. */
static bool can_be_front(const char *name)
{
    return consists_of(name, PLAIN) && strlen(name) < REPL_NAME_BYTES &&
           !pg_begins(name, PGB_INNER) && !pg_same(name, "pgbouncer");
}

static void add_link(const struct pgb_config *c, const char *from, const char *to,
                     struct gtm_buf *ini)
{
    gtm_buf_addf(ini, "%s = port=%u dbname=%s", from, pgb_port(c->proxy), to);
    if (pg_begins(from, PGB_INNER))
        gtm_buf_adds(ini, " pool_mode=session pool_size=0");
    else
        gtm_buf_addf(ini, " server_lifetime=%d",
                     pgb_is_refilling(c, to) && c->refill.phase == PGB_CLOSING ? 1 : 3600);
    if (!pg_begins(from, PGB_INNER))
        gtm_buf_addf(ini, " max_db_connections=%u", pgb_limit(c, to));
    if (pgb_is_refilling(c, to) && c->refill.step)
        gtm_buf_addf(ini, " pool_size=%u", c->refill.step * c->refill.size);
    gtm_buf_addc(ini, '\n');
}

/* A reload ends the sessions of every member that is left out. */
static void add_pools(const struct pgb_config *c, enum sslmode mode, const char *stem,
                      const char *database, struct gtm_buf *ini)
{
    bool writes = pgb_is_relay(stem);
    int current = writes ? c->route.writer : c->reader;
    uint32_t members =
        (writes ? c->route.warm : c->route.usable | c->route.lagging) | repl_bit(current);
    for (int m = 0; m < c->spec->members_count; m++) {
        const struct repl_member *member = &c->spec->members[m];
        const char *host = mode == VERIFY_FULL ? member->host : repl_client_address(member);
        unsigned warm = writes || m == current
                            ? pgb_warm_size(c)
                            : pgb_warm_size(c) && (c->route.usable & repl_bit(m));
        if (!(members & repl_bit(m)) || !consists_of(host, PLAIN ":%"))
            continue;
        struct pg_path server = pg_path("host=%s port=%u dbname=%s server_lifetime=%d%s", host,
                                        member->port, database, c->irreplaceable ? INT32_MAX : 3600,
                                        writes ? "" : " connect_query='" PGB_READER_SQL "'");
        unsigned extras = m == c->refill.member && pgb_is_refilling(c, stem) ? c->refill.extras : 0;
        unsigned lent = extras * c->refill.size;
        bool keeps_one = warm || c->irreplaceable || !(c->proxy->warm || c->crowded);
        gtm_buf_addf(ini, "%s = %s min_pool_size=%u", pgb_pool_name(stem, c->spec, m).s, server.s,
                     warm > lent ? warm - lent : m == current && keeps_one);
        if (lent)
            gtm_buf_addf(ini, " pool_size=%u", c->proxy->pool_size - lent);
        gtm_buf_addf(ini, " max_db_connections=%u\n", pgb_limit(c, stem));
        for (unsigned n = 1; n <= extras; n++)
            gtm_buf_addf(ini, "%s = %s min_pool_size=%u pool_size=%u\n", pgb_extra_name(stem, n).s,
                         server.s, c->refill.phase == PGB_CLOSING ? 0 : c->refill.size,
                         c->refill.size);
    }
}

static void add_database(const struct pgb_config *c, enum sslmode mode, const struct gtm_json *db,
                         struct pgb_files *files, struct gtm_buf *fronts)
{
    const char *name = gtm_json_str(db, "name", ""), *oid = gtm_json_key(db);
    if (!can_be_front(name) || !consists_of(oid, DIGITS)) {
        advise(files, "pgbouncer cannot serve a database named %s: use session pooling for it",
               name);
        return;
    }
    struct pg_path stem = pg_path(PGB_INNER "%.10s.w", oid), readers = pg_path("%s_ro", name);
    add_quoted(fronts, fronts->len ? "," : "", name);
    add_link(c, name, stem.s, &files->ini);
    add_link(c, stem.s, pgb_relay_target(c, stem.s).s, &files->ini);
    add_pools(c, mode, stem.s, name, &files->ini);
    bool usable = can_be_front(readers.s);
    for (const struct gtm_json *other = first_item(c->logins, "databases"); other;
         other = gtm_json_next(other))
        usable &= !pg_same(gtm_json_str(other, "name", ""), readers.s);
    if (!usable)
        return;
    stem = pg_path(PGB_INNER "%.10s.r", oid);
    add_quoted(fronts, ",", readers.s);
    add_link(c, readers.s, pgb_pool_name(stem.s, c->spec, c->reader).s, &files->ini);
    add_pools(c, mode, stem.s, name, &files->ini);
}

/* --- the whole --- */

/* pgbouncer has one mode for all servers, so the strictest of the members counts. */
static enum sslmode sslmode_of(const struct pgb_config *c, struct pgb_files *files)
{
    enum sslmode mode = c->proxy->server_ca ? VERIFY_CA : c->tls ? REQUIRE : PREFER;
    struct pg_option given;
    for (int m = 0; m < c->spec->members_count; m++) {
        pg_option_get(c->spec->members[m].dsn, "sslmode", &given);
        for (enum sslmode other = mode; other <= VERIFY_FULL; other++)
            mode = pg_same(given.value, sslmode_names[other]) ? other : mode;
    }
    if (mode != PREFER && c->proxy->allow_count && !c->proxy->cert)
        advise(files, "clients of other hosts need TLS, as the members have it: set cert and key");
    files->lacks_ca = mode > REQUIRE && !c->proxy->server_ca && !c->has_dsn_ca;
    return mode;
}

static void add_settings(const struct pgb_config *c, enum sslmode mode, const char *address,
                         struct gtm_buf *ini)
{
    struct pg_path copy = pg_path("%s/" PGB_DSN_CA, c->folder);
    const char *ca = mode > REQUIRE && !c->proxy->server_ca ? copy.s : c->proxy->server_ca;
    /* Without client_tls_ca_file, pgbouncer needs the system's CA bundle to start. */
    const char *const settings[][2] = {
        {"pool_mode", pgb_by_transaction(c, PGB_ALL_ROLES) ? "transaction" : "session"},
        {"listen_addr", address},
        {"unix_socket_dir", c->folder},
        {"server_idle_timeout", c->crowded || pgb_warm_size(c) < c->proxy->warm ? "10" : "600"},
        {"client_tls_sslmode", c->proxy->cert ? "allow" : "disable"},
        {"client_tls_ca_file", c->proxy->cert},
        {"client_tls_cert_file", c->proxy->cert},
        {"client_tls_key_file", c->proxy->key},
        {"server_tls_sslmode", sslmode_names[mode]},
        {"server_tls_ca_file", ca},
        {"server_tls_cert_file", c->proxy->server_cert},
        {"server_tls_key_file", c->proxy->server_key}};
    gtm_buf_addf(ini,
                 "[pgbouncer]\n%slisten_port = %u\ndefault_pool_size = %u\nauth_file = %s/users\n"
                 "auth_hba_file = %s/hba\n",
                 fixed_settings, pgb_port(c->proxy), c->proxy->pool_size, c->folder, c->folder);
    for (size_t i = 0; i < sizeof(settings) / sizeof(*settings); i++)
        gtm_buf_addf(ini, "%s = %s\n", settings[i][0], settings[i][1] ? settings[i][1] : "");
}

void pgb_render(const struct pgb_config *c, struct pgb_files *ret)
{
    const char *listen = c->proxy->listen.text;
    bool v6 = *listen == '[';
    struct pg_path address =
        pg_path("%.*s", (int)strcspn(listen + v6, v6 ? "]" : ":"), listen + v6);
    struct pg_path own = pg_path("%s/%d", address.s, v6 ? 128 : 32);
    const char *const local[] = {"127.0.0.0/8", "::1/128", own.s};
    struct gtm_buf fronts = {0}, roles = {0};
    char network[64];
    *ret = (struct pgb_files){0};
    enum sslmode mode = sslmode_of(c, ret);
    gtm_buf_adds(&ret->ini, "; gtm's agent writes this file, and undoes every edit.\n");
    add_session_roles(c, ret);
    add_roles(c, ret, &roles);
    gtm_buf_adds(&ret->ini, "[databases]\n");
    if (4 * pgb_warm_size(c) < c->proxy->warm && c->pools <= 2 * c->used)
        advise(ret,
               "each of %u pools keeps only %u connections warm: raise max_connections, or use "
               "fewer roles",
               c->pools, pgb_warm_size(c));
    for (const struct gtm_json *db = first_item(c->logins, "databases"); db; db = gtm_json_next(db))
        add_database(c, mode, db, ret, &fronts);
    for (size_t at = 0; at < c->kept.len; at += strlen(c->kept.data + at) + 1)
        if (!fronts.len || !strstr(fronts.data, pg_path("\"%s\"", c->kept.data + at).s))
            add_link(c, c->kept.data + at, PGB_DROPPED, &ret->ini);
    add_settings(c, mode, address.s, &ret->ini);
    /* The method md5 means SCRAM for a role with a SCRAM verifier. The roles are listed because
     * pgbouncer remembers one that has left its file, with an empty password. */
    gtm_buf_adds(&ret->hba, "local all all trust\n");
    for (size_t i = 0; !ret->lacks_ca && fronts.len && roles.len && i < 3 + c->proxy->allow_count;
         i++)
        gtm_buf_addf(&ret->hba, "%s %s %s %s md5\n", i >= 3 && mode != PREFER ? "hostssl" : "host",
                     fronts.data, roles.data,
                     i < 3 ? local[i] : gtm_network_format(&c->proxy->allow[i - 3], network));
    ret->hba.failed |= fronts.failed || roles.failed;
    gtm_buf_fini(&fronts);
    gtm_buf_fini(&roles);
}
