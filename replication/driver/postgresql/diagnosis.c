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

void pg_end_diagnosis(struct pg *pg)
{
    pg_tool_end(&pg->diagnosis.tool);
    pg->diagnosis = (struct pg_diagnosis){0};
}

/* answer: of oldest_segment_sql. */
static uint64_t oldest_lsn_of(const struct pg *pg, const char *answer)
{
    uint64_t name = pg_begins(answer, "oldest ") ? pg_parse_lsn(answer + strlen("oldest ")) : 0;
    return (name >> 32 << 32) + (name & UINT32_MAX) * pg->control.segment_bytes;
}

uint64_t pg_ask_oldest_wal(struct pg *pg, int member)
{
    pg_set_timeout(pg, PG_ACT_MS);
    PGresult *r = pg_query_member(pg, member, oldest_segment_sql, NULL);
    uint64_t lsn = PQntuples(r) ? oldest_lsn_of(pg, PQgetvalue(r, 0, 0)) : 0;
    PQclear(r);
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
    const struct repl_defects *defects = &pg->session.defects;
    /* A paused standby still acknowledges commits, so it is stopped only if it would come back. */
    bool starts = !repl_defect_has(defects, REPL_DEFECT_NO_RESTART) &&
                  !repl_defect_has(defects, REPL_DEFECT_NO_RELOAD);
    return pg->session.damage_seen >= 2 ||
           (pg->session.limits_low && repl_defect_has(defects, REPL_DEFECT_LIMITS_LOW) && starts &&
            !pg->call->maintenance && !pg->status.delayed);
}

static void finish_diagnosis(struct pg *pg)
{
    struct pg_diagnosis *diagnosis = &pg->diagnosis;
    const char *text = diagnosis->tool.message;
    bool answered = diagnosis->tool.succeeded && pg_begins(text, "oldest ");
    diagnosis->oldest_lsn = answered ? oldest_lsn_of(pg, text) : 0;
    diagnosis->wal_gone = diagnosis->oldest_lsn > diagnosis->lsn;
    diagnosis->slot_gone = answered && *pg->status.slot && strstr(text, "|slots 0");
    pg->session.damage_seen = answered && has_damaged_wal(pg) ? pg->session.damage_seen + 1 : 0;
    if (diagnosis->wal_gone)
        text = "it no longer has the WAL that is needed; a restore_command or a higher "
               "wal_keep_size saves the next rebuild";
    else if (answered)
        text =
            pg->status.sender_port ? "" : "it lets the agent in, so see the logs of both servers";
    else if (!*text)
        text = "it does not answer";
    diagnosis->why[0] = '\0';
    pg_report(diagnosis->why, REPL_TEXT_BYTES, "%s", text);
    diagnosis->due_ms = pg_now_ms() + AGAIN_MS;
}

static void start_diagnosis(struct pg *pg, int upstream)
{
    char conninfo[PG_VALUE_BYTES];
    /* The server lets no quote into a slot's name. */
    struct pg_path sql =
        pg_path("SELECT (%s), 'slots ' || count(*) FROM pg_catalog.pg_replication_slots"
                " WHERE slot_name = '%s' AND wal_status IS DISTINCT FROM 'lost'",
                oldest_segment_sql, pg->status.slot);
    const char *argv[] = {"psql", "-XAtw", "-d", conninfo, "-c", sql.s, NULL};
    pg->diagnosis.due_ms = pg_now_ms() + PG_ACT_MS;
    if (!pg_conninfo(pg, upstream, PG_AGENT_NAME, conninfo) ||
        !pg_tool_start(pg, &pg->diagnosis.tool, argv)) {
        pg->diagnosis.why[0] = '\0';
        pg_report_error(pg, pg->diagnosis.why);
    }
}

void pg_diagnose_stream(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    struct pg_diagnosis *diagnosis = &pg->diagnosis;
    const struct pg_status *s = &pg->status;
    uint64_t now_ms = pg_now_ms();
    uint64_t lsn = s->received_lsn > s->position.lsn ? s->received_lsn : s->position.lsn;
    if (db->upstream < 0 || db->streaming || lsn != diagnosis->lsn) {
        pg_end_diagnosis(pg);
        diagnosis->lsn = lsn;
        diagnosis->due_ms = now_ms + FIRST_MS;
    }
    if (db->upstream < 0 || db->streaming)
        return;
    if (s->replay_idle && now_ms - pg->followed_ms < EAGER_MS && now_ms - pg->woken_ms >= WAKE_MS) {
        pg_signal(pg, s->startup, SIGHUP);
        pg->woken_ms = now_ms;
    }
    if (!diagnosis->tool.pid) {
        if (now_ms >= diagnosis->due_ms && (s->replay_idle || s->awaits_stream))
            start_diagnosis(pg, db->upstream);
    } else if (pg_tool_poll(&diagnosis->tool, 0) || now_ms >= diagnosis->due_ms) {
        pg_tool_end(&diagnosis->tool);
        finish_diagnosis(pg);
    }
    db->wal_gone = diagnosis->wal_gone;
    if (*diagnosis->why)
        pg_report(findings->error, REPL_TEXT_BYTES, "no stream from %s: %s",
                  repl_member_name(pg->call->spec, db->upstream), diagnosis->why);
}
