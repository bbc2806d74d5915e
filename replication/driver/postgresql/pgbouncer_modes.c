/* SPDX-License-Identifier: Apache-2.0
 *
 * The exceptions to the rule that a proxy pools the named roles by transaction, and all others by
 * session. See pgbouncer_int.h.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"

#define WAITING_S 5u

static void set_mode(struct pgb_config *c, const char *role, const char *mode)
{
    c->modes = c->modes ? c->modes : gtm_json_object();
    gtm_json_add_str(gtm_json_without(c->modes, role), role, mode);
}

/* A proxy that was set up to pool all roles by transaction keeps doing so, since its
 * applications may have far more clients than the pool has connections. */
void pgb_load_modes(struct pgb_config *c, struct bouncer *b)
{
    if (c->modes)
        return;
    char *text = pg_read(&b->waits, pg_path("%s/" PGB_MODES, c->folder).s);
    char *ini = pg_read(&b->waits, b->opts.file);
    c->modes = text ? gtm_json_parse(text, strlen(text), NULL) : NULL;
    if (!c->modes && ini && *ini && !strstr(ini, PGB_USERS) && !c->proxy->roles_count)
        set_mode(c, PGB_ALL_ROLES, "transaction");
    gtm_free(text);
    gtm_free(ini);
}

int pgb_save_modes(const struct pgb_config *c, struct gtm_error *err)
{
    struct gtm_buf out = {0};
    if (!c->modes)
        return GTM_OK;
    char *text = gtm_json_print(c->modes, false);
    gtm_buf_adds(&out, text ? text : "");
    out.failed |= !text;
    gtm_free(text);
    return repl_proxy_write(pg_path("%s/" PGB_MODES, c->folder).s, &out, NULL, err);
}

static const char *find_unfit_role(const struct pgb_config *c, const struct pgb_warmers *all)
{
    for (const struct pgb_warmer *w = all->list; w < all->list + all->count; w++)
        if (w->deallocates && pgb_by_transaction(c, w->role))
            return w->role;
    return NULL;
}

/* The clients' prepared statements exist only under pgbouncer's names, so they cannot go on. */
bool pgb_end_unfit_sharing(struct pgb_config *c, struct bouncer *b,
                           const struct pgb_warmers *warmers, pgb_apply_fn apply)
{
    const char *role = find_unfit_role(c, warmers);
    if (!role)
        return true;
    bool all = !pgb_is_plain(role);
    set_mode(c, all ? PGB_ALL_ROLES : role, "session");
    bool applied = apply(b);
    PGresult *clients = pgb_query(b, "SHOW CLIENTS");
    for (int row = 0; row < PQntuples(clients); row++)
        if ((all || pg_same(pg_text(clients, row, "user"), role)) &&
            !pg_same(pg_text(clients, row, "database"), "pgbouncer"))
            pgb_exec(b, pg_path("KILL_CLIENT %s", pg_text(clients, row, "id")).s); /* or has left */
    PQclear(clients);
    return applied;
}

uint64_t pgb_held_by_sessions(const PGresult *pools, const char *entry)
{
    uint64_t count = 0;
    for (int row = 0; row < PQntuples(pools); row++)
        if (pg_same(pg_text(pools, row, "database"), entry) &&
            pg_same(pg_text(pools, row, "pool_mode"), "session"))
            count += pg_number(pools, row, "sv_active");
    return count;
}

const char *pgb_pinned_entry(const struct bouncer *b, const PGresult *pools, int row)
{
    const char *entry = pg_text(pools, row, "database");
    if (pg_begins(entry, PGB_INNER))
        return pgb_is_relay(entry) ? NULL : entry;
    return pg_same(pg_text(pools, row, "pool_mode"), "session")
               ? pgb_front_target(b, pgb_row_of(b, entry))
               : NULL;
}

void pgb_advise_on_sessions(const struct bouncer *b, const PGresult *pools, struct repl_pooler *ret)
{
    for (int row = 0; row < PQntuples(pools); row++) {
        int front = pg_number(pools, row, "maxwait") < WAITING_S
                        ? -1
                        : pgb_row_of(b, pg_text(pools, row, "database"));
        bool full = pg_number(pools, row, "sv_active") >= b->opts.proxy->pool_size;
        if (!pgb_front_target(b, front) ||
            (full ? !pg_same(pg_text(pools, row, "pool_mode"), "session")
                  : pg_number(b->entries, front, "current_connections") <
                        pg_number(b->entries, front, "max_connections")))
            continue;
        pg_report(
            ret->advice, sizeof(ret->advice), "clients of role %s wait, because %s",
            pg_text(pools, row, "user"),
            full ? "each keeps a connection: raise --pool-size, or name the role with --role if it "
                   "suits transaction pooling"
                 : "the proxy has used its share of max_connections: raise that on all members");
        return;
    }
}
