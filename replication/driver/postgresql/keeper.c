/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver's side of the WAL keeper, and the stop notice that this member's agent sends to the
 * target of a direct move. See keeper_int.h.
 */
#include "replication/driver/postgresql/keeper_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SPARE_SENDERS 2u /* of max_wal_senders, for the owner's backups */

bool pg_open_keeper(struct pg *pg)
{
    if (!pg->keeper && (pg->keeper = gtm_calloc(1, sizeof(*pg->keeper)))) {
        pthread_mutex_init(&pg->keeper->lock, NULL);
        pg->keeper->fd = -1;
    }
    return pg->keeper || pg_fail(pg, GTM_ENOMEM, "out of memory");
}

void pg_keeper_set_source(struct pg_keeper *keeper, const char *source)
{
    pthread_mutex_lock(&keeper->lock);
    keeper->job++;
    snprintf(keeper->source, sizeof(keeper->source), "%s", source);
    keeper->halt = PG_NO_HALT;
    keeper->heard_ms = 0;
    keeper->why[0] = '\0';
    pthread_mutex_unlock(&keeper->lock);
    keeper->seen_lsn = UINT64_MAX;
    pg_wake_peers(keeper);
}

void pg_keeper_stop(struct pg_keeper *keeper)
{
    if (keeper->source[0])
        pg_keeper_set_source(keeper, "");
}

void pg_close_keeper(struct pg *pg)
{
    struct pg_keeper *keeper = pg->keeper;
    if (!keeper)
        return;
    pg_keeper_stop(keeper);
    pg_close_peers(keeper, true);
    gtm_fs_close(keeper->fd);
    pthread_mutex_destroy(&keeper->lock);
    gtm_free(keeper);
    pg->keeper = NULL;
}

/* --- inspection --- */

/* Each standby takes a second walsender for a while, which must not lock anybody else out. */
static bool has_keeper(const struct pg *pg)
{
    const struct repl_spec *spec = pg->call->spec;
    char name[REPL_NAME_BYTES];
    return !pg->empty && spec->members_count <= PG_KEEPERS_MAX &&
           pg_keeper_name(spec, pg->call->me, name) &&
           pg->control.limits[PG_LIMIT_SENDERS] >=
               2 * (unsigned)(spec->members_count - 1) + SPARE_SENDERS;
}

/* Is all up to there in the server's own WAL, and on its disk? */
static bool server_has_wal(const struct pg *pg, const struct repl_database *db, uint64_t lsn)
{
    const struct pg_file_header *header = &pg->keeper->header;
    struct repl_position end = {header->timeline, lsn};
    if (db->role != REPL_STANDBY && db->role != REPL_PRIMARY)
        return false;
    return repl_position_compare(db->position, end) >= 0 ||
           (db->streaming && db->position.timeline == header->timeline &&
            pg->status.received_lsn >= lsn);
}

/* A server that streams may still be fetching the beginning of its segment. And under load it is
 * never level with the keeper, so it is compared with where that was at the previous inspection. */
static bool is_overtaken(const struct pg *pg, const struct repl_database *db)
{
    const struct pg_keeper *keeper = pg->keeper;
    return db->streaming && server_has_wal(pg, db, keeper->header.fork_lsn + 1) &&
           server_has_wal(pg, db, keeper->seen_lsn);
}

static bool update_file(struct pg *pg, const struct repl_database *db)
{
    struct pg_keeper *keeper = pg->keeper;
    if (keeper->fd < 0 && (!pg->control.segment_bytes || !pg_load_keeper_file(pg)))
        return !pg->control.segment_bytes;
    if (keeper->fd < 0)
        return true;
    bool gone = pg_keeper_file_is_gone(keeper);
    if (gone || (keeper->source[0] && is_overtaken(pg, db)))
        pg_keeper_stop(keeper);
    keeper->seen_lsn = keeper->end_lsn;
    if (gone) {
        if (keeper->end_lsn > keeper->header.fork_lsn)
            keeper->lost = pg_kept_position(&keeper->header, keeper->end_lsn);
        close(keeper->fd);
        keeper->fd = -1;
        return pg_load_keeper_file(pg);
    }
    return keeper->source[0] ||
           (keeper->end_lsn > keeper->header.fork_lsn &&
            !server_has_wal(pg, db, keeper->end_lsn)) ||
           pg_drop_keeper_file(pg);
}

/* Before its first stream a server has replayed all that it had, so what it has received since it
 * started bounds what it has ever acknowledged. */
static struct repl_position find_received(struct pg *pg, const struct repl_database *db)
{
    if (db->role == REPL_STOPPED && db->clean)
        return pg_end_of_checkpoint(pg);
    if (db->role != REPL_STANDBY || (db->streaming && db->delayed) || db->still ||
        pg->target_timeline != db->position.timeline)
        return (struct repl_position){0};
    return pg_end_of_wal(pg, db->position, pg->status.received_lsn);
}

static void parse_stop_notice(const char *notice, struct repl_database *db)
{
    char *at;
    if (!pg_begins(notice, PG_NOTICE_NAME))
        return;
    db->sponsor_epoch = (int64_t)(strtoull(notice + strlen(PG_NOTICE_NAME), &at, 16) & INT64_MAX);
    db->sponsor_end.timeline = (uint32_t)strtoul(at, &at, 16);
    db->sponsor_end.lsn = strtoull(at, NULL, 16);
}

void pg_inspect_keeper(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    if (!pg_open_keeper(pg) || !update_file(pg, db)) {
        db->keeper.holds = true; /* nobody knows */
        pg_report_error(pg, findings->error);
    }
    struct pg_keeper *keeper = pg->keeper;
    if (!keeper)
        return;
    if (db->role == REPL_PRIMARY || repl_position_compare(db->position, keeper->lost) >= 0)
        keeper->lost = (struct repl_position){0};
    db->lost_log |= db->role == REPL_STANDBY && keeper->lost.timeline;
    db->has_keeper = has_keeper(pg);
    db->fetches = true;
    db->keeper.runs = keeper->source[0];
    db->keeper.holds = !db->keeper.runs && (db->keeper.holds || keeper->fd >= 0);
    db->keeper.timeline = keeper->header.timeline;
    db->keeper.member = repl_member_find(pg->call->spec, keeper->source);
    if (db->keeper.member < 0)
        db->keeper.member = REPL_FOREIGN;
    db->received = find_received(pg, db);
    if (db->role == REPL_STANDBY)
        parse_stop_notice(pg->status.stop_notice, db);
    for (uint32_t set = db->has_keeper ? pg->call->keeper_peers : 0; set; set &= set - 1)
        pg_open_peer(pg, __builtin_ctz(set), PG_PEER_STREAM); /* KEEP says so if that fails */
    for (uint32_t set = db->has_keeper ? pg->call->keeper_targets : 0; set; set &= set - 1)
        pg_open_peer(pg, __builtin_ctz(set), PG_PEER_NOTICE);
    pg_close_peers(keeper, false);
}

/* --- actions --- */

void pg_connect_target(struct pg *pg)
{
    uint32_t targets = pg->call->keeper_targets;
    if (!targets || !has_keeper(pg) || !pg_open_keeper(pg))
        return;
    const struct pg_peer_conn *stream = pg_open_peer(pg, __builtin_ctz(targets), PG_PEER_STREAM);
    pg_set_timeout(pg, PG_REMOTE_MS);
    pg_await_peer(pg, pg_open_peer(pg, __builtin_ctz(targets), PG_PEER_NOTICE));
    pg_await_peer(pg, stream);
}

/* The notice is the name of a session on the target's server, which only gtm's role can have. If it
 * gets lost, the target reads the same in this member's report. */
static void notify_target(struct pg *pg, const struct repl_action *action)
{
    struct pg_path name =
        pg_path(PG_NOTICE_NAME "%016" PRIX64 " %X %" PRIX64, (uint64_t)action->epoch,
                action->stopped.timeline, action->stopped.lsn);
    pg_send_notice(pg_open_peer(pg, action->member, PG_PEER_NOTICE), name.s);
}

bool pg_start_keeper(struct pg *pg, const struct repl_action *action)
{
    if (!pg_open_keeper(pg))
        return false;
    if (action->member >= 0 && pg->call->spec->members[action->member].log)
        return pg_fetch_from_voter(pg, action);
    if (action->stopped.timeline)
        notify_target(pg, action);
    if (!pg_open_peer(pg, action->member, PG_PEER_STREAM) || !pg_create_keeper_file(pg, action))
        return false;
    pg_keeper_set_source(pg->keeper, repl_member_name(pg->call->spec, action->member));
    return true;
}

bool pg_end_keeper(struct pg *pg)
{
    if (!pg_open_keeper(pg))
        return false;
    if (pg->keeper->source[0]) { /* the next inspection sees if the server needs its WAL */
        pg_keeper_stop(pg->keeper);
        return true;
    }
    if (pg->keeper->fd < 0)
        return pg_load_keeper_file(pg);
    if (!pg_expect_role(pg, REPL_STANDBY) || !pg_is_still(pg))
        return pg->err.code == GTM_OK;
    bool ok = pg_deliver_kept_wal(pg);
    pg->session.woken_lsn = pg->session.still_lsn = 0;
    pg_signal(pg, pg->status.startup, SIGHUP);
    return ok;
}
