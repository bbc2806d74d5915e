/* SPDX-License-Identifier: Apache-2.0
 *
 * SEARCH: the suspects in the WAL that a delayed member has not replayed, and the list of their
 * damage. See undo_int.h.
 */
#include "replication/driver/postgresql/reader_int.h"

#include "gtm/base/hex.h"
#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "replication/driver/postgresql/suspects.h"

#include <stdio.h>
#include <stdlib.h>

struct search {
    struct pg *pg;
    PGconn *conn; /* to the database of the suspect whose names are written, or NULL */
    struct pg_suspects all;
};

/* --- the member's catalogs --- */

/* *ret is NULL if the member has no such database, or none that takes connections. */
static bool connect_to(struct pg *pg, uint32_t database, PGconn **ret)
{
    pg_set_timeout(pg, PG_STOP_MS);
    PGresult *r = pg_sql(pg,
                         "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2"
                         " AND (oid = $1::oid OR $1::oid = 0 AND datname = current_database())",
                         pg_path("%u", database).s);
    *ret = PQntuples(r) ? pg_connect_local(pg, pg_text(r, 0, "datname"), false) : NULL;
    bool ok = *ret || (r && !PQntuples(r));
    PQclear(r);
    return ok;
}

/* Names stay in the database's encoding, as the WAL has them. */
static bool load_rows(struct search *s, PGconn *conn, uint32_t database, enum pg_catalog_id catalog)
{
    struct pg_path sql = pg_path("SET client_encoding = SQL_ASCII; SELECT ctid, %s%s",
                                 pg_catalog_layouts[catalog].select,
                                 !database && catalog == PG_CLASS ? " WHERE relisshared" : "");
    PGresult *r = pg_query(s->pg, conn, sql.s, NULL);
    for (int i = 0; i < PQntuples(r); i++) {
        char *comma;
        uint32_t block = (uint32_t)strtoul(pg_text(r, i, "ctid") + 1, &comma, 10);
        struct pg_row row = {.catalog = catalog,
                             .database = database,
                             .place = pg_place(block, strtoul(comma + (*comma == ','), NULL, 10)),
                             .id = (uint32_t)pg_number(r, i, "id"),
                             .owner = (uint32_t)pg_number(r, i, "owner"),
                             .value = (uint32_t)pg_number(r, i, "value"),
                             .toast = (uint32_t)pg_number(r, i, "toast"),
                             .kind = *pg_text(r, i, "kind"),
                             .persistence = *pg_text(r, i, "persistence")};
        snprintf(row.name, sizeof(row.name), "%s", pg_text(r, i, "name"));
        pg_catalog_add(&s->all.catalog, &row);
    }
    return pg_drop_result(r);
}

static bool load_database(void *ctx, uint32_t database)
{
    struct search *s = ctx;
    PGconn *conn;
    bool ok = connect_to(s->pg, database, &conn);
    if (ok && !conn)
        pg_catalog_add_template(&s->all.catalog, database);
    for (unsigned i = 0; ok && conn && i < PG_CATALOGS; i++)
        if (i == PG_CLASS || (i == PG_DATABASE) == !database)
            ok = load_rows(s, conn, database, (enum pg_catalog_id)i);
    PQfinish(conn);
    return ok;
}

/* --- the list of damage --- */

/* As in SQL, and in UTF-8. The server knows the keywords and the encoding. */
static struct pg_path quote_name(const struct search *s, const char *name)
{
    static const char sql[] =
        "SELECT quote_ident(convert_from(decode($1, 'hex'), getdatabaseencoding())) AS name";
    char hex[2 * PG_NAME_BYTES], plain[PG_NAME_BYTES] = "";
    if (!*name)
        return (struct pg_path){""};
    gtm_hex((const uint8_t *)name, strlen(name), hex);
    pg_set_timeout(s->pg, PG_ACT_MS);
    PGresult *r = s->conn ? pg_query(s->pg, s->conn, sql, hex) : pg_sql(s->pg, sql, hex);
    for (size_t i = 0; name[i]; i++)
        plain[i] = (char)(name[i] == '"' || (name[i] & 0x80) ? '?' : name[i]);
    struct pg_path quoted = r ? pg_path("%s", pg_text(r, 0, "name")) : pg_path("\"%s\"", plain);
    PQclear(r);
    return quoted;
}

static struct pg_path qualify_name(const struct search *s, const struct pg_name *name)
{
    return pg_path("%s%s%s", quote_name(s, name->schema).s, *name->schema ? "." : "",
                   quote_name(s, name->name).s);
}

static struct gtm_json *new_entry(uint32_t xid, const char *action, const char *type,
                                  const char *name)
{
    struct gtm_json *entry = gtm_json_object();
    gtm_json_add_i64(entry, "xid", xid);
    gtm_json_add_str(entry, "action", action);
    gtm_json_add_str(entry, "type", type);
    gtm_json_add_str(entry, "name", name);
    return entry;
}

static void end_entry(const struct search *s, struct gtm_json *entry, struct repl_suspect *summary)
{
    char *text = gtm_json_take(entry);
    s->pg->undo.damage.failed |= !text;
    gtm_buf_addf(&s->pg->undo.damage, "%s\n", text ? text : "");
    summary->entries++;
    gtm_free(text);
}

static void list_damage(const struct search *s, const struct pg_damage *d,
                        struct repl_suspect *summary)
{
    static const char *const actions[PG_DAMAGE_KINDS] = {
        "dropped", "recreated", "replaced", "changed_rows", "altered", "renamed", "detached"};
    struct gtm_json *entry =
        new_entry(summary->xid, actions[d->action], d->noun, qualify_name(s, &d->name).s);
    if (*d->part)
        gtm_json_add_str(entry, "part", quote_name(s, d->part).s);
    if (*d->to.name)
        gtm_json_add_str(entry, "to", qualify_name(s, &d->to).s);
    if (d->as_root)
        gtm_json_add_str(entry, "partition_of", qualify_name(s, &d->root).s);
    if (d->action == PG_CHANGED_ROWS) {
        gtm_json_add_i64(entry, "deleted", (int64_t)d->rows.deleted);
        gtm_json_add_i64(entry, "updated", (int64_t)d->rows.updated);
        gtm_json_add_i64(entry, "checksum", d->rows.checksum);
    }
    if (d->step)
        gtm_json_add_i64(entry, "step", d->step);
    if (d->schema_only)
        gtm_json_add_bool(entry, "schema_only", true);
    if (d->loses_rows) {
        gtm_json_add_i64(entry, "oid", d->oid);
        gtm_json_add_str(entry, "copy",
                         d->unlogged                      ? "unlogged"
                         : d->written_lsn > d->locked.lsn ? "incomplete"
                                                          : "complete");
    }
    end_entry(s, entry, summary);
}

/* False: it does not fit. */
static bool add_name(char *list, size_t bytes, const char *name)
{
    char clean[REPL_TEXT_BYTES] = "";
    size_t len = strlen(list);
    pg_report(clean, sizeof(clean), "%s", name);
    if (strstr(pg_path(", %s, ", list).s, pg_path(", %s, ", clean).s))
        return true;
    if (len + strlen(name) + sizeof(", ") > bytes)
        return false;
    return snprintf(list + len, bytes - len, "%s%s", len ? ", " : "", clean) > 0;
}

/* The tables that need a copy, if there are any; else all damaged tables. A user may give these
 * names to pg_dump, which takes the rows of a partition only by its own name. */
static void list_tables(const struct search *s, const struct pg_suspect *suspect,
                        struct repl_suspect *summary)
{
    for (int all = 0; all < 2 && !*summary->tables && summary->harm != REPL_HARM_DATABASE; all++)
        for (size_t i = 0; i < suspect->count && !summary->more; i++) {
            const struct pg_damage *d = &suspect->damage[i];
            bool is_table = d->loses_rows || *d->part || strstr(d->noun, "table");
            if (is_table && (all || d->step))
                summary->more = (d->as_root && !add_name(summary->tables, sizeof(summary->tables),
                                                         qualify_name(s, &d->root).s)) ||
                                !add_name(summary->tables, sizeof(summary->tables),
                                          qualify_name(s, &d->name).s);
        }
}

static void list_revived(const struct search *s, struct repl_search_result *found)
{
    struct pg_revived one;
    bool all_fit = true;
    if (*s->all.gid)
        end_entry(s,
                  new_entry(found->target.xid, "rolled_back", "prepared transaction", s->all.gid),
                  &found->target);
    for (size_t at = 0; at < s->all.revived.len; at += sizeof(one)) {
        memcpy(&one, s->all.revived.data + at, sizeof(one));
        struct gtm_json *entry =
            new_entry(found->target.xid, "revived", "prepared transaction", one.gid);
        gtm_json_add_bool(entry, "committed", one.committed);
        end_entry(s, entry, &found->target);
        all_fit &= add_name(
            found->revived, sizeof(found->revived) - sizeof(", and more"),
            pg_path("'%s' (was %s)", one.gid, one.committed ? "committed" : "rolled back").s);
    }
    if (!all_fit)
        add_name(found->revived, sizeof(found->revived), "and more");
}

static void fill_page(struct pg_undo *undo, uint32_t skip)
{
    char *page = undo->found.damage;
    size_t len = 0;
    for (const char *line = undo->damage.data; line && *line; line += strcspn(line, "\n") + 1) {
        size_t bytes = strcspn(line, "\n");
        if (skip) {
            skip--;
            continue;
        }
        if (len + bytes + sizeof(",]") > REPL_DAMAGE_BYTES)
            break;
        page[len] = len ? ',' : '[';
        memcpy(page + len + 1, line, bytes);
        len += bytes + 1;
    }
    snprintf(page + len, REPL_DAMAGE_BYTES - len, "%s", len ? "]" : "");
}

/* --- the answer --- */

static void report_suspect(struct search *s, const struct pg_suspect *suspect,
                           struct repl_suspect *ret)
{
    *ret = suspect->summary;
    ret->commits_since = s->all.commits - suspect->commits_until;
    ret->back.timeline = pg_group_timeline(s->pg, ret->back.lsn);
    ret->look.timeline = ret->look.lsn ? pg_group_timeline(s->pg, ret->look.lsn) : 0;
    connect_to(s->pg, suspect->database, &s->conn);
    list_tables(s, suspect, ret);
    for (size_t i = 0; i < suspect->count; i++)
        list_damage(s, &suspect->damage[i], ret);
    PQfinish(s->conn);
}

static bool stays_closed(struct pg *pg, struct repl_position stop)
{
    struct pg_checkpoint from;
    return stop.lsn >= pg->status.position.lsn && pg_find_opening(pg, stop.lsn, &from) && !from.lsn;
}

/* The target comes first in the list, so that a look needs no page of the others. */
static void fill_result(struct search *s, int64_t replayed_ms, struct repl_search_result *found)
{
    const struct pg_suspects *all = &s->all;
    /* The first commit that is left need not be the first one from that time on. */
    bool passed = !all->search.xid && all->target.first &&
                  (!replayed_ms || replayed_ms >= all->search.time_ms);
    if (all->target.summary.xid && !passed) {
        report_suspect(s, &all->target, &found->target);
        list_revived(s, found);
        found->target.look_closed = stays_closed(s->pg, found->target.look);
        found->target.back_closed = stays_closed(s->pg, found->target.back);
    }
    found->until_ms = all->until_ms;
    found->earlier = all->count > REPL_SUSPECTS_MAX ? all->count - REPL_SUSPECTS_MAX : 0;
    for (uint64_t n = found->earlier; n < all->count; n++)
        report_suspect(s, &all->last[n % REPL_SUSPECTS_MAX], &found->suspects[found->count++]);
}

static bool on_record(void *all, const struct pg_wal_record *record)
{
    return pg_suspects_add_record(all, record);
}

/* Replay holds back only commits, so the member may have replayed most of a suspect already. */
static bool read_wal(struct search *s, uint64_t *ret_end_lsn)
{
    struct pg *pg = s->pg;
    PGresult *r = pg_sql(pg,
                         "SELECT txid_snapshot_xmin(txid_current_snapshot()) AS oldest, "
                         "pg_last_wal_replay_lsn() AS lsn",
                         NULL);
    *ret_end_lsn = s->all.replayed_lsn = pg_parse_lsn(pg_text(r, 0, "lsn"));
    s->all.whole_xid = (uint32_t)pg_number(r, 0, "oldest");
    PQclear(r);
    if (!*ret_end_lsn || !pg_find_beginning(pg, ret_end_lsn, &s->all.whole_xid) ||
        !pg_visit_wal(pg, ret_end_lsn, on_record, &s->all))
        return false;
    if (s->all.unreadable)
        return pg_fail(pg, GTM_ESTATE,
                       "the agent cannot decompress a page in the WAL: install liblz4 and libzstd "
                       "on its host");
    return !s->all.catalog.failed ||
           pg_fail(pg, GTM_ENOMEM,
                   "the catalogs or the open transactions are too large for the agent's memory: "
                   "restore a backup for anything later");
}

static bool run_search(struct pg *pg, const struct repl_search *search)
{
    struct repl_search_result *found = &pg->undo.found;
    int64_t replayed_ms = pg_replayed_ms(pg);
    struct search s = {.pg = pg,
                       .all = {.heartbeat = pg_heartbeat_table(pg),
                               .search = *search,
                               .load = load_database,
                               .ctx = &s,
                               .catalog.version = pg->version}};
    *found = (struct repl_search_result){.read_ms = search->at_ms};
    gtm_buf_fini(&pg->undo.damage);
    if (!read_wal(&s, &found->end_lsn))
        pg_report_error(pg, found->why);
    fill_result(&s, replayed_ms, found);
    pg_suspects_fini(&s.all);
    pg_set_timeout(pg, PG_ACT_MS);
    return pg_may_wait(pg, "the search") && pg_check_buffer(pg, &pg->undo.damage);
}

bool pg_search_wal(struct pg *pg, const struct repl_search *search)
{
    bool turns_page = search->skip && pg->undo.found.at_ms;
    if (!turns_page && !(pg_expect_role(pg, REPL_STANDBY) && run_search(pg, search)))
        return false;
    fill_page(&pg->undo, search->skip);
    pg->undo.found.at_ms = search->at_ms;
    return true;
}
