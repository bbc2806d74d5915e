/* SPDX-License-Identifier: Apache-2.0
 *
 * The options with which this member connects to another. From the lowest to the highest they are:
 * those that another member has reported, those of the owner's own primary_conninfo here, those of
 * the other member's dsn, and the agent's `replication_options`. Only the last can weaken a mode.
 * Borrowing ends once the member has streamed by gtm's connection: a newcomer's paths must not
 * spread to hosts that lack those files. See owner_int.h.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/conninfo.h"

#include <stdio.h>

#define LINK_FILE "connection"
/* A dead standby must not hold its walsender for as long as the owner lets other readers rest. */
#define SENDER_OPTIONS "-c wal_sender_timeout=10s"
/* A copy that is broken off begins again, so a disk or a link may stall it for as long as
 * PG_KEEPALIVES allows. */
#define TOOL_OPTIONS "-c wal_sender_timeout=60s" PG_KEEPALIVES
/* The agent's side of PG_KEEPALIVES. A rewind that is broken off costs a rebuild, so it waits out a
 * longer cut than a standby does. */
#define TOOL_PROBES " keepalives_idle=2 keepalives_interval=2 tcp_user_timeout=60000"

static const char *const file_keys[] = {"sslrootcert", "sslcert", "sslkey", "sslcrl", NULL};

static void store_options(char out[REPL_OPTIONS_BYTES], struct gtm_buf *options,
                          struct pg_conn_options *link)
{
    if (options->failed || options->len >= REPL_OPTIONS_BYTES)
        link->too_long = true;
    else
        snprintf(out, REPL_OPTIONS_BYTES, "%s", options->data ? options->data : "");
    gtm_buf_fini(options);
}

static bool is_gtm_conninfo(const char *conninfo)
{
    return strstr(conninfo, " user=" PG_ROLE " ") && strstr(conninfo, "passfile=");
}

/* effective: what the WAL receiver says that it uses, which includes PGSSLMODE and a service. */
static void learn_conninfo(struct pg_conn_options *link, const char *conninfo,
                           const char *effective)
{
    struct gtm_buf plain = {0}, own = {0};
    struct pg_option option;
    if (!*conninfo || is_gtm_conninfo(conninfo))
        return;
    pg_options_add(&plain, conninfo);
    pg_options_merge(effective, plain.data, PG_REPLACE, &own);
    if (link->settled)
        pg_options_merge(link->used, own.data, PG_NO_WEAKER, &own);
    link->too_long = false;
    link->has_passphrase = pg_option_get(plain.data, "sslpassword", &option) ||
                           pg_option_get(effective, "sslpassword", &option);
    link->has_service = !*effective && pg_option_get(plain.data, "service", &option);
    store_options(link->settled ? link->used : link->own, &own, link);
    gtm_buf_fini(&plain);
}

static void learn_from_file(struct pg *pg, struct pg_conn_options *link, const char *path)
{
    char conninfo[PG_VALUE_BYTES], *text = pg_read(pg, path);
    if (text && pg_conf_value(text, "primary_conninfo", conninfo, sizeof(conninfo)))
        learn_conninfo(link, conninfo, "");
    gtm_free(text);
}

/* A member that an older agent has adopted streams without the owner's options. They are not put
 * back unasked, since nobody has checked that they fit the addresses which gtm uses. */
static bool load_options(struct pg *pg, struct pg_conn_options *ret)
{
    char value[8] = "", *text = pg_read(pg, pg_in_state(pg, LINK_FILE).s);
    if (!text)
        return false;
    *ret = (struct pg_conn_options){0};
    if (*text) {
        pg_conf_value(text, "own", ret->own, sizeof(ret->own));
        pg_conf_value(text, "used", ret->used, sizeof(ret->used));
        ret->settled = pg_conf_value(text, "settled", value, sizeof(value));
    } else {
        learn_from_file(pg, ret, pg_in_state(pg, "postgresql.auto.conf.original").s);
        learn_from_file(pg, ret, pg_in_data(pg, "postgresql.auto.conf").s);
        ret->settled = pg_exists(pg_in_state(pg, "hba").s);
    }
    gtm_free(text);
    return true;
}

bool pg_save_options(struct pg *pg)
{
    struct pg_conn_options *link = &pg->owner.link;
    const struct pg_setting lines[] = {
        {"own", link->own}, {"used", link->used}, {"settled", link->settled ? "yes" : NULL}, {0}};
    struct gtm_buf text = {0};
    pg_conf_edit("", lines, &text);
    bool ok = !link->loaded ||
              (pg_check_buffer(pg, &text) && pg_write(pg, pg_in_state(pg, LINK_FILE).s, text.data));
    gtm_buf_fini(&text);
    return ok;
}

void pg_update_options(struct pg *pg)
{
    struct pg_conn_options *link = &pg->owner.link;
    struct gtm_buf used = {0};
    bool first = !link->loaded;
    if (first && !load_options(pg, link))
        return;
    link->loaded = true;
    bool changed = false;
    if (!link->settled) {
        pg_options_merge(pg_peers(pg)->options, link->own, PG_BORROW, &used);
        changed = used.data && !pg_same(used.data, link->used);
        store_options(link->used, &used, link);
    }
    if (first || changed)
        pg_save_options(pg); /* the next check tries again, and names a failure */
    memcpy(pg->owner.access.options, link->settled ? link->used : link->own, REPL_OPTIONS_BYTES);
}

bool pg_learn_options(struct pg *pg)
{
    /* The owner's line may be hidden by gtm's. The receiver's text has no passwords. */
    static const char sql[] =
        "SELECT (SELECT conninfo FROM pg_stat_wal_receiver) AS effective, (SELECT setting FROM"
        " pg_file_settings WHERE lower(name) = 'primary_conninfo' AND setting <> ''"
        " AND strpos(setting, ' user=" PG_ROLE " ') = 0 ORDER BY seqno DESC LIMIT 1) AS hidden";
    struct pg_conn_options *link = &pg->owner.link;
    const struct pg_status *s = &pg->status;
    bool foreign = s->standby && *s->conninfo && !is_gtm_conninfo(s->conninfo);
    if (link->loaded && (foreign || !*link->own)) {
        PGresult *r = pg_sql(pg, sql, NULL);
        if (!r)
            return false;
        const char *effective = pg_text(r, 0, "effective");
        bool settled = link->settled;
        link->settled = settled && foreign; /* what is hidden is not used again unasked */
        /* A stream that has ended tells no less than it did while it ran. */
        learn_conninfo(link, foreign ? s->conninfo : pg_text(r, 0, "hidden"),
                       foreign && !*effective && link->has_streamed ? link->own
                       : foreign && !is_gtm_conninfo(effective)     ? effective
                                                                    : "");
        link->has_streamed |= foreign && *effective;
        link->settled = settled;
        PQclear(r);
    }
    pg_update_options(pg);
    link->settled |= s->standby && s->streaming && is_gtm_conninfo(s->conninfo);
    return pg_save_options(pg);
}

/* --- connection strings --- */

bool pg_member_options(struct pg *pg, const struct repl_member *to, struct gtm_buf *ret)
{
    struct pg_conn_options link = pg->owner.link;
    struct gtm_buf given = {0};
    if (!link.loaded && !load_options(pg, &link)) /* drivers for copies and ledgers never inspect */
        return false;
    pg_options_add(&given, to->dsn);
    /* Those two are for whoever else reads the dsn. */
    gtm_buf_adds(&given, " user='' options=''");
    pg_options_merge("", given.data, PG_REPLACE, &given);
    pg_options_merge(link.used, given.data, PG_NO_WEAKER, ret);
    if (pg->config && pg->config->replication_options)
        pg_options_merge(ret->data, pg->config->replication_options, PG_REPLACE, ret);
    bool ok = !given.failed && !ret->failed;
    gtm_buf_fini(&given);
    return ok || pg_fail(pg, GTM_ENOMEM, "out of memory");
}

/* The server reads a relative path in its data folder. Tools must not read there, since a rebuild
 * may have emptied it, so they get a copy. */
struct pg_path pg_option_file(struct pg *pg, const char *key, const char *path)
{
    struct pg_path copy = pg_in_state(pg, pg_path(LINK_FILE ".%s", key).s);
    struct pg_path whole = *path == '/' ? pg_path("%s", path) : pg_in_data(pg, path);
    if (pg_same(path, "system") || !pg_begins(whole.s, pg_path("%s/", pg->data).s))
        return pg_path("%s", path);
    if (pg_torn(pg) == PG_WHOLE && pg_exists(whole.s) && !pg_copy(pg, whole.s, copy.s))
        return whole;
    return pg_exists(copy.s) ? copy : whole;
}

static void add_kept_options(struct pg *pg, const char *options, bool tool, struct gtm_buf *buf)
{
    struct pg_option one;
    for (const char *at = options; pg_option_next(&at, &one);) {
        bool is_file = false;
        for (const char *const *key = file_keys; tool && *key; key++)
            is_file |= pg_same(one.key, *key);
        if (pg_same(one.key, "require_auth") && !strstr(one.value, "gss") &&
            !pg->owner.owners_rules)
            pg_option_add(buf, one.key, "scram-sha-256"); /* as gtm's rules have it */
        else if (is_file)
            pg_option_add(buf, one.key, pg_option_file(pg, one.key, one.value).s);
        else if (!pg_same(one.key, "user") && !pg_same(one.key, "options"))
            pg_option_add(buf, one.key, one.value);
    }
    pg_option_get(options, "options", &one);
    pg_option_add(buf, "options",
                  tool ? pg_path(TOOL_OPTIONS "%s", pg_no_timeouts(pg->version)).s
                       : pg_path(SENDER_OPTIONS "%s%s", *one.value ? " " : "", one.value).s);
}

bool pg_conninfo_to(struct pg *pg, const struct repl_member *to, const char *name,
                    char out[PG_VALUE_BYTES])
{
    struct gtm_buf buf = {0}, options = {0}, dsn = {0};
    struct pg_option hostaddr;
    PQconninfoOption *parsed = *to->host ? PQconninfoParse(to->dsn, NULL) : NULL;
    if (!parsed)
        return pg_fail(pg, GTM_EPARSE,
                       "the dsn of %s is not understood: write it as \"host=... port=...\"",
                       to->name);
    PQconninfoFree(parsed);
    pg_options_add(&dsn, to->dsn);
    pg_option_get(dsn.data, "hostaddr", &hostaddr);
    pg_option_add(&buf, "host", to->host);
    /* What is given, even as nothing, is not taken from the server's environment. */
    gtm_buf_addf(&buf,
                 " port=%u user=" PG_ROLE " password='' dbname=postgres connect_timeout=5"
                 " tcp_user_timeout=10000 target_session_attrs=any",
                 to->port);
    pg_option_add(&buf, "hostaddr", hostaddr.value);
    pg_option_add(&buf, "passfile", pg_in_state(pg, "passfile").s);
    pg_option_add(&buf, "application_name", name);
    bool ok = pg_member_options(pg, to, &options), tool = pg_begins(name, "gtm ");
    gtm_buf_adds(&buf, tool ? TOOL_PROBES : "");
    if (ok) {
        add_kept_options(pg, options.data, tool, &buf);
        pg_add_tls_options(pg, to, options.data, &buf);
    }
    /* A standby cuts it at 1024. */
    ok = ok && ((!buf.failed && !dsn.failed && buf.len < (tool ? PG_VALUE_BYTES : 1024)) ||
                pg_fail(pg, GTM_ELIMIT,
                        "the connection string for %s is too long: shorten its dsn, or the paths "
                        "of the TLS files",
                        to->name));
    if (ok)
        memcpy(out, buf.data, buf.len + 1);
    gtm_buf_fini(&buf);
    gtm_buf_fini(&options);
    gtm_buf_fini(&dsn);
    return ok;
}

bool pg_conninfo(struct pg *pg, int member, const char *name, char out[PG_VALUE_BYTES])
{
    if (member < 0 || member >= pg->call->spec->members_count || member == pg->call->me)
        return pg_fail(pg, GTM_EINVAL, "its upstream must be another member of the group");
    return pg_conninfo_to(pg, &pg->call->spec->members[member], name, out);
}
