/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds out why a standby does not stream. psql queries its upstream in the background, because
 * that host or the resolver may be lost, which is just when a seal must not wait.
 */
#include "replication/driver/postgresql/keeper_int.h"

#include <signal.h>

#define FIRST_MS 1000u
#define AGAIN_MS 3000u
#define EAGER_MS 2000u /* after FOLLOW, replay does not sleep out its interval for so long */
#define WAKE_MS  20u

static const char oldest_segment_sql[] =
    "SELECT 'oldest ' || min(substr(f, 9, 8) || '/' || substr(f, 17) COLLATE \"C\")"
    " FROM pg_catalog.pg_ls_dir('pg_wal', true, false) f WHERE f ~ '^[0-9A-F]{24}$'";

void pg_end_inquiry(struct pg *pg)
{
    pg_tool_end(&pg->inquiry.tool);
    pg->inquiry = (struct pg_inquiry){0};
}

/* answer: of oldest_segment_sql. */
static uint64_t oldest_lsn_of(const struct pg *pg, const char *answer)
{
    uint64_t name = pg_begins(answer, "oldest ") ? pg_parse_lsn(answer + strlen("oldest ")) : 0;
    return (name >> 32 << 32) + (name & UINT32_MAX) * pg->control.segment_bytes;
}

uint64_t pg_ask_oldest_wal(struct pg *pg, int member)
{
    pg_allow(pg, PG_ACT_MS);
    PGconn *conn = pg_connect_member(pg, member);
    PGresult *r = pg_query(pg, conn, oldest_segment_sql, NULL);
    uint64_t lsn = PQntuples(r) ? oldest_lsn_of(pg, PQgetvalue(r, 0, 0)) : 0;
    PQclear(r);
    PQfinish(conn);
    return lsn;
}

/* A server reads what it has received before it lets a receiver connect. If that WAL is damaged or
 * deleted, it does so for ever. Only a restart makes it fetch the WAL again. */
static bool has_damaged_wal(struct pg *pg)
{
    const struct pg_status *s = &pg->status;
    uint64_t limit_lsn = s->position.lsn + (uint64_t)2 * PG_WAL_PAGE_BYTES;
    limit_lsn = s->received_lsn < limit_lsn ? s->received_lsn : limit_lsn;
    return !s->sender_port && limit_lsn > s->position.lsn &&
           pg->target_timeline == s->position.timeline &&
           !pg_end_of_wal(pg, s->position, limit_lsn).timeline;
}

bool pg_needs_restart(const struct pg *pg)
{
    const struct repl_flaws *flaws = &pg->session.flaws;
    /* A paused standby still acknowledges commits, so it is stopped only if it would come back. */
    bool starts =
        !repl_flaw_has(flaws, REPL_FLAW_NO_RESTART) && !repl_flaw_has(flaws, REPL_FLAW_NO_RELOAD);
    return pg->session.damage_seen >= 2 ||
           (pg->session.limits_low && repl_flaw_has(flaws, REPL_FLAW_LIMITS_LOW) && starts &&
            !pg->call->maintenance && !pg->status.delayed);
}

static void conclude(struct pg *pg)
{
    struct pg_inquiry *inquiry = &pg->inquiry;
    const char *said = inquiry->tool.said;
    bool answered = inquiry->tool.succeeded && pg_begins(said, "oldest ");
    inquiry->oldest_lsn = answered ? oldest_lsn_of(pg, said) : 0;
    inquiry->wal_gone = inquiry->oldest_lsn > inquiry->lsn;
    inquiry->slot_gone = answered && *pg->status.slot && strstr(said, "|slots 0");
    pg->session.damage_seen = answered && has_damaged_wal(pg) ? pg->session.damage_seen + 1 : 0;
    if (inquiry->wal_gone)
        said = "it no longer has the WAL that is needed; a restore_command or a higher "
               "wal_keep_size saves the next rebuild";
    else if (answered)
        said =
            pg->status.sender_port ? "" : "it lets the agent in, so see the logs of both servers";
    else if (!*said)
        said = "it does not answer";
    inquiry->why[0] = '\0';
    pg_remark(inquiry->why, REPL_TEXT_BYTES, "%s", said);
    inquiry->due_ms = pg_now_ms() + AGAIN_MS;
}

static void begin(struct pg *pg, int upstream)
{
    char conninfo[PG_VALUE_BYTES];
    /* The server lets no quote into a slot's name. */
    struct pg_path sql =
        pg_path("SELECT (%s), 'slots ' || count(*) FROM pg_catalog.pg_replication_slots"
                " WHERE slot_name = '%s' AND wal_status IS DISTINCT FROM 'lost'",
                oldest_segment_sql, pg->status.slot);
    const char *argv[] = {"psql", "-XAtw", "-d", conninfo, "-c", sql.s, NULL};
    pg->inquiry.due_ms = pg_now_ms() + PG_ACT_MS;
    if (!pg_conninfo(pg, upstream, PG_AGENT_NAME, conninfo) ||
        !pg_tool_start(pg, &pg->inquiry.tool, argv)) {
        pg->inquiry.why[0] = '\0';
        pg_remark_error(pg, pg->inquiry.why);
    }
}

void pg_inquire(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    struct pg_inquiry *inquiry = &pg->inquiry;
    const struct pg_status *s = &pg->status;
    uint64_t now_ms = pg_now_ms();
    uint64_t lsn = s->received_lsn > s->position.lsn ? s->received_lsn : s->position.lsn;
    if (db->upstream < 0 || db->streaming || lsn != inquiry->lsn) {
        pg_end_inquiry(pg);
        inquiry->lsn = lsn;
        inquiry->due_ms = now_ms + FIRST_MS;
    }
    if (db->upstream < 0 || db->streaming)
        return;
    if (s->replay_idle && now_ms - pg->followed_ms < EAGER_MS && now_ms - pg->woken_ms >= WAKE_MS) {
        pg_signal(pg, s->startup, SIGHUP);
        pg->woken_ms = now_ms;
    }
    if (!inquiry->tool.pid) {
        if (now_ms >= inquiry->due_ms && (s->replay_idle || s->awaits_stream))
            begin(pg, db->upstream);
    } else if (pg_tool_poll(&inquiry->tool, 0) || now_ms >= inquiry->due_ms) {
        pg_tool_end(&inquiry->tool);
        conclude(pg);
    }
    db->wal_gone = inquiry->wal_gone;
    if (*inquiry->why)
        pg_remark(findings->trouble, REPL_TEXT_BYTES, "no stream from %s: %s",
                  repl_member_name(pg->call->spec, db->upstream), inquiry->why);
}
