/* SPDX-License-Identifier: Apache-2.0
 *
 * A physical slot for each other member, which keeps the WAL that it lacks.
 *
 * Nobody streams through these slots: inspections advance them. So they hold back no vacuum, and no
 * stream fails for want of one. But one that nobody advances fills the disk. So they are temporary,
 * and go with the agent, unless max_slot_wal_keep_size bounds them or a handover is near.
 *
 * They are changed in a session of their own: any error ends a session's temporary slots, and no
 * inspection is to wait for the disk.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include <ctype.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>

#define UPDATE_MS  1000u
#define MOVE_MS    10000u    /* a move that takes longer is no reason to let WAL pile up */
#define FAILURE_MS 60000u    /* a failure is reported for so long */
#define GONE_MS    86400000u /* the same for the owner's slots that a copy took */
#define SPARE      2         /* of max_replication_slots, for the owner's backups */
#define DISK_SHARE 4         /* slots take a quarter of the space that is free without them */

/* One row at least. */
static const char list_sql[] =
    "SELECT slot_name AS name, active_pid, restart_lsn, wal_status = 'lost' AS lost,"
    " current_setting('max_replication_slots')::int"
    "  - (SELECT count(*) FROM pg_replication_slots) AS free,"
    " pg_size_bytes(current_setting('wal_keep_size')) AS kept,"
    " nullif(pg_size_bytes(current_setting('max_slot_wal_keep_size')), -1) AS most"
    " FROM (SELECT) one LEFT JOIN pg_replication_slots ON " PG_OWN_SLOT;

/* An untracked session never shows as idle, so a job that ends idle sessions spares the slots. The
 * timeout is for an agent that is frozen, and longer than any action. Version 13 has none. */
static const char idle_sql[] = "SELECT set_config('track_activities', 'off', false);"
                               "SELECT set_config('idle_session_timeout', '15min', false)"
                               " WHERE current_setting('idle_session_timeout', true) IS NOT NULL;";

/* Version 18's idle_replication_slot_timeout invalidates a slot that nobody has used for so long,
 * temporary or not. An advance to its own position counts as a use, and writes nothing. The other
 * conditions leave out the slots for which that advance would be an error. */
static const char touch_sql[] =
    "SELECT pg_replication_slot_advance(slot_name, restart_lsn) FROM pg_replication_slots"
    " WHERE current_setting('idle_replication_slot_timeout', true) <> '0' AND " PG_OWN_SLOT
    " AND wal_status <> 'lost' AND coalesce(active_pid = pg_backend_pid(), true) AND restart_lsn <="
    " CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()"
    " ELSE pg_current_wal_flush_lsn() END;";

struct plan {
    const PGresult *list;
    bool lasting, converts; /* how slots are made; whether those of the other kind are replaced */
    uint64_t free, kept_bytes, bound_bytes;
    struct gtm_buf sql;
};

/* A slot's name has fewer letters to choose from than a member's, so a hash tells them apart. */
struct pg_path pg_slot_name(const char *prefix, const char *member, const char *suffix)
{
    char plain[41] = "";
    uint64_t hash = 2166136261u;
    for (size_t i = 0; member[i]; i++) {
        unsigned char c = (unsigned char)member[i];
        hash = ((hash ^ c) * 16777619u) & UINT32_MAX;
        if (i + 1 < sizeof(plain))
            plain[i] = c < 0x80 && isalnum(c) ? (char)tolower(c) : '_';
    }
    return pg_path("%s%s_%08" PRIx64 "%s", prefix, plain, hash, suffix);
}

static struct pg_path slot_name(const char *member, bool lasting)
{
    return pg_slot_name(PG_SLOT_PREFIX, member, lasting ? "" : "_t");
}

/* -1: there is none. */
static int find_slot(const struct plan *plan, const char *member, bool lasting)
{
    return pg_find_row(plan->list, "name", slot_name(member, lasting).s);
}

/* The session of the agent before may not have ended yet. */
static bool is_busy(const struct pg *pg, const struct plan *plan, int row)
{
    int pid = row < 0 ? 0 : (int)pg_number(plan->list, row, "active_pid");
    return pid && pid != PQbackendPID(pg->slots.conn);
}

static uint64_t behind_bytes(const struct pg *pg, uint64_t lsn)
{
    return lsn && lsn < pg->status.position.lsn ? pg->status.position.lsn - lsn : 0;
}

static uint64_t bound_bytes(const struct pg *pg, const struct plan *plan)
{
    uint64_t space = 0, most = pg_number(plan->list, 0, "most");
    for (int row = 0; row < PQntuples(plan->list); row++) {
        uint64_t held = behind_bytes(pg, pg_parse_lsn(pg_text(plan->list, row, "restart_lsn")));
        space = held > space ? held : space;
    }
    space += pg_free_bytes(pg_in_data(pg, "pg_wal").s);
    space /= DISK_SHARE;
    if (*pg_text(plan->list, 0, "most") && most - most / 8 < space)
        space = most - most / 8; /* ahead of the server, which would invalidate the slot */
    return space > plan->kept_bytes ? space : plan->kept_bytes;
}

/* A primary knows those that stream without the store. A delayed member's slot serves this one's
 * own rewind after an undo, so it stays where it is when that member has begun a new timeline. */
static struct repl_position position_of(const struct pg *pg, const struct repl_database *db, int m)
{
    if (pg->call->spec->members[m].delay_ms)
        return pg->call->positions[m].timeline > pg->status.position.timeline
                   ? (struct repl_position){0}
                   : pg->call->positions[m];
    return db && db->followers[m].connected
               ? (struct repl_position){db->position.timeline, pg->lags.standbys[m].flush_lsn}
               : pg->call->positions[m];
}

/* A rewind reads from the last checkpoint before the fork. So a standby's slots stay behind its
 * restartpoint, and that of a member on an earlier timeline stays where it is. */
static uint64_t target_lsn(const struct pg *pg, const struct plan *plan, struct repl_position has)
{
    struct repl_position end = pg->status.position;
    uint64_t lsn = has.timeline < end.timeline ? 0 : has.lsn;
    if (pg->status.standby && lsn > pg->control.redo_lsn)
        lsn = pg->control.redo_lsn;
    if (lsn > end.lsn || behind_bytes(pg, has.lsn) > plan->bound_bytes)
        return end.lsn; /* a part of what it lacks is of no use */
    return end.lsn - lsn > plan->bound_bytes ? end.lsn - plan->bound_bytes : lsn;
}

static void plan_advance(struct pg *pg, struct plan *plan, int row, int m, struct repl_position has)
{
    const char *member = pg->call->spec->members[m].name;
    uint64_t at = pg_parse_lsn(pg_text(plan->list, row, "restart_lsn"));
    uint64_t to = target_lsn(pg, plan, has), segment = pg->control.segment_bytes;
    if (to / segment > at / segment) {
        gtm_buf_addf(&plan->sql, "SELECT pg_replication_slot_advance('%s', '%X/%X');",
                     pg_text(plan->list, row, "name"), PG_LSN_ARGS(to));
        at = to;
    }
    uint64_t lacks = behind_bytes(pg, has.lsn ? has.lsn : at);
    if (lacks <= plan->kept_bytes + segment)
        return;
    if (has.lsn && at / segment > has.lsn / segment)
        repl_defect_add(&pg->slots.defects, REPL_DEFECT_WAL_NOT_KEPT,
                        pg_path("%s (%" PRIu64 " MB behind)", member, lacks >> 20).s);
    else if (!pg->call->spec->members[m].delay_ms || lacks > plan->bound_bytes / 2)
        repl_defect_add(&pg->slots.defects, REPL_DEFECT_WAL_KEPT,
                        pg_path("%s (%" PRIu64 " of at most %" PRIu64 " MB)", member, lacks >> 20,
                                plan->bound_bytes >> 20)
                            .s);
}

static void plan_drop(struct plan *plan, int row)
{
    gtm_buf_addf(&plan->sql, "SELECT pg_drop_replication_slot('%s');",
                 pg_text(plan->list, row, "name"));
    plan->free++;
}

/* Those of one round stand together. */
static void note_slot_defect(struct pg *pg, enum repl_defect kind, const char *detail)
{
    char clean[REPL_DETAIL_BYTES] = "";
    if (pg->slots.failure_ms != pg->slots.updated_ms)
        pg->slots.failures = (struct repl_defects){0};
    pg->slots.failure_ms = pg->slots.updated_ms;
    pg_report(clean, sizeof(clean), "%s", detail);
    repl_defect_add(&pg->slots.failures, kind, clean);
}

static void plan_member(struct pg *pg, struct plan *plan, int m, struct repl_position has)
{
    const char *member = pg->call->spec->members[m].name, *temporary = plan->lasting ? "f" : "t";
    struct pg_path name = slot_name(member, plan->lasting);
    int right = find_slot(plan, member, plan->lasting);
    int wrong = find_slot(plan, member, !plan->lasting), row = right < 0 ? wrong : right;
    if (pg->call->spec->members[m].delay_ms && !plan->lasting)
        repl_defect_add(&pg->slots.defects, REPL_DEFECT_DELAY_SLOT, member);
    if (is_busy(pg, plan, right) || is_busy(pg, plan, wrong))
        return;
    if (right >= 0 && wrong >= 0)
        plan_drop(plan, wrong);
    if (row >= 0 &&
        (pg_flag(plan->list, row, "lost") || !*pg_text(plan->list, row, "restart_lsn"))) {
        note_slot_defect(pg, REPL_DEFECT_SLOT_LOST, member);
        plan_drop(plan, row);
        row = -1;
    }
    if (row >= 0) {
        plan_advance(pg, plan, row, m, has);
        if (row == wrong && plan->converts && plan->free) {
            gtm_buf_addf(&plan->sql, "SELECT pg_copy_physical_replication_slot('%s', '%s', '%s');",
                         pg_text(plan->list, row, "name"), name.s, temporary);
            plan->free--;
        }
        if (row == wrong && plan->converts)
            plan_drop(plan, row);
    } else if (plan->free > SPARE) {
        gtm_buf_addf(&plan->sql, "SELECT pg_create_physical_replication_slot('%s', true, '%s');",
                     name.s, temporary);
        plan->free--;
    } else {
        repl_defect_add(&pg->slots.defects, REPL_DEFECT_NO_SLOT, member);
    }
}

static bool is_wanted(const struct pg *pg, const char *slot)
{
    const struct repl_spec *spec = pg->call->spec;
    for (int m = 0; m < spec->members_count; m++)
        if (m != pg->call->me && (pg_same(slot, slot_name(spec->members[m].name, true).s) ||
                                  pg_same(slot, slot_name(spec->members[m].name, false).s)))
            return true;
    return false;
}

static void plan_all(struct pg *pg, struct plan *plan, const struct repl_database *db)
{
    const struct repl_spec *spec = pg->call->spec;
    gtm_buf_adds(&plan->sql, idle_sql);
    for (int row = 0; row < PQntuples(plan->list); row++) {
        const char *slot = pg_text(plan->list, row, "name");
        if (*slot && !is_wanted(pg, slot) && !is_busy(pg, plan, row))
            plan_drop(plan, row);
    }
    for (int m = 0; m < spec->members_count; m++)
        if (m != pg->call->me)
            plan_member(pg, plan, m, position_of(pg, db, m));
    gtm_buf_adds(&plan->sql, touch_sql);
}

static void note_failure(struct pg *pg, const char *why)
{
    note_slot_defect(pg, REPL_DEFECT_SLOTS_FAILED, why);
}

void pg_close_slot_session(struct pg *pg)
{
    PQfinish(pg->slots.conn);
    pg->slots.conn = NULL;
}

/* Whether the last changes have ended, well or not. Never waits. */
static bool is_idle(struct pg *pg)
{
    PGconn *conn = pg->slots.conn;
    if (pg->slots.postmaster != pg->postmaster) {
        pg_close_slot_session(pg);
        /* A shutdown causes such a failure. One that has another cause is noted again at once. */
        const struct repl_defects before = pg->slots.failures;
        pg->slots.failures = (struct repl_defects){0};
        for (enum repl_defect kind = 0; kind < REPL_DEFECTS; kind++)
            if (kind != REPL_DEFECT_SLOTS_FAILED && repl_defect_has(&before, kind))
                repl_defect_add(&pg->slots.failures, kind, repl_defect_detail(&before, kind));
    } else if (conn && (PQflush(conn) < 0 || !PQconsumeInput(conn))) {
        note_failure(pg, PQerrorMessage(conn));
        pg_close_slot_session(pg);
    }
    while (pg->slots.conn && !PQisBusy(conn)) {
        PGresult *r = PQgetResult(conn);
        if (!r)
            return true;
        if (PQresultStatus(r) != PGRES_TUPLES_OK)
            note_failure(pg, PQresultErrorMessage(r));
        PQclear(r);
    }
    return !pg->slots.conn;
}

static void send_changes(struct pg *pg, const struct repl_database *db)
{
    struct pg_slots *slots = &pg->slots;
    if (!slots->conn && pg->session.in_template) {
        note_failure(pg, "the database postgres is missing, closed or locked");
        return;
    }
    if (!slots->conn)
        slots->conn = pg_connect_local(pg, "postgres", false);
    slots->postmaster = pg->postmaster;
    PGresult *r = slots->conn ? pg_sql(pg, list_sql, NULL) : NULL;
    if (!r) {
        note_failure(pg, pg->err.text);
        return;
    }
    struct plan plan = {.list = r,
                        .lasting = !db || *pg_text(r, 0, "most"),
                        .converts = !db || !pg->call->moving || pg->status.standby,
                        .free = pg_number(r, 0, "free"),
                        .kept_bytes = pg_number(r, 0, "kept")};
    slots->bound_bytes = plan.bound_bytes = bound_bytes(pg, &plan);
    plan_all(pg, &plan, db);
    if (plan.sql.failed || !PQsendQuery(slots->conn, plan.sql.data))
        note_failure(pg, plan.sql.failed ? "out of memory" : PQerrorMessage(slots->conn));
    gtm_buf_fini(&plan.sql);
    PQclear(r);
}

/* db NULL: before a handover. A database that is not the group's gets no slot. */
static void update_slots(struct pg *pg, const struct repl_database *db)
{
    pg->slots.updated_ms = pg_now_ms();
    pg->slots.defects = (struct repl_defects){0};
    if (!pg_check_foreign_slots(pg, &pg->slots.defects))
        note_failure(pg, pg->err.text);
    if (pg->call->system_id == pg->control.system_id)
        send_changes(pg, db);
    else
        pg_close_slot_session(pg);
}

void pg_update_slots(struct pg *pg, const struct repl_database *db, struct repl_findings *findings)
{
    struct pg_slots *slots = &pg->slots;
    uint64_t now_ms = pg_now_ms();
    if (now_ms - slots->updated_ms >= (pg->call->moving ? MOVE_MS : UPDATE_MS) && is_idle(pg))
        update_slots(pg, db);
    repl_defects_add_all(&findings->defects, &slots->defects);
    if (now_ms < slots->gone_ms + GONE_MS)
        repl_defects_add_all(&findings->defects, &slots->gone);
    if (now_ms < slots->failure_ms + FAILURE_MS)
        repl_defects_add_all(&findings->defects, &slots->failures);
}

static bool await_idle(struct pg *pg)
{
    while (!is_idle(pg))
        if (!pg_sleep(pg, "its slots"))
            return false;
    return true;
}

/* Else the stop would drop them, and remove their WAL, while nobody can write. */
void pg_persist_slots(struct pg *pg)
{
    pg->features.checked_ms = 1; /* the report that lets the move go on has the newest slots */
    if (await_idle(pg))
        update_slots(pg, NULL);
    if (!await_idle(pg))
        note_failure(pg, pg->err.text);
}

/* Renamed first, as the server does: it does not start with half a slot. */
static bool remove_slot(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct pg_path gone = pg_path("%s.tmp", path);
    (void)ctx;
    return fnmatch(PG_SLOT_PREFIX "*_" PG_SLOT_HASH, name, 0) != 0 ||
           ((rename(path, gone.s) == 0 || pg_fail_errno(pg, "rename", path)) &&
            pg_sync(pg, pg_in_data(pg, "pg_replslot").s) && pg_remove(pg, gone.s));
}

bool pg_drop_slots(struct pg *pg)
{
    bool idle = await_idle(pg);
    pg_close_slot_session(pg);
    if (!pg->postmaster)
        return pg_each_file(pg, pg_in_data(pg, "pg_replslot").s, remove_slot, NULL);
    if (idle && pg_exec(pg, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
                            " WHERE NOT temporary AND " PG_OWN_SLOT))
        return true;
    gtm_error_wrap(&pg->err, "drop any slots " PG_SLOT_PREFIX "* by hand");
    return false;
}
