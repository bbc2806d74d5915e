/* SPDX-License-Identifier: Apache-2.0
 *
 * See opening_int.h.
 */
#include "replication/driver/postgresql/reader_int.h"

#include "gtm/base/mem.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define SAMPLE_MS    250u
#define IDLE_SAMPLES 12u
#define CLOSED_MS    3000u
#define LABEL        "LABEL: gtm, next transaction "

/* --- a start from an earlier checkpoint --- */

/* The data is what a backup from a standby would hold that began at the earlier checkpoint, so the
 * label of such a backup makes recovery begin there. pg_rewind does the same. */
bool pg_choose_checkpoint(struct pg *pg, uint64_t open_lsn)
{
    struct pg_path label = pg_in_data(pg, "backup_label");
    struct pg_checkpoint from;
    if (pg_exists(label.s) || (pg->control.state != PG_SHUT_DOWN_IN_RECOVERY &&
                               pg->control.state != PG_IN_ARCHIVE_RECOVERY))
        return true;
    if (!pg_find_opening(pg, open_lsn, &from))
        return false;
    if (!from.lsn || from.lsn >= pg->control.checkpoint.lsn)
        return true;
    struct pg_path text =
        pg_path("START WAL LOCATION: %X/%X (file %s)\nCHECKPOINT LOCATION: %X/%X\n"
                "BACKUP METHOD: gtm\nBACKUP FROM: standby\n" LABEL "%u\n",
                PG_LSN_ARGS(from.redo_lsn), pg_segment_name(pg, from.timeline, from.redo_lsn).s,
                PG_LSN_ARGS(from.lsn), from.next_xid);
    return pg_write(pg, label.s, text.s);
}

static bool remove_if_future(struct pg *pg, const char *path, const char *name, void *next_xid)
{
    char *end;
    uint32_t xid = (uint32_t)strtoull(name, &end, 16);
    return *end || pg_xid_precedes(xid, *(uint32_t *)next_xid) || pg_remove(pg, path);
}

/* Recovery takes a prepared transaction that began after its checkpoint from the WAL. Up to version
 * 16 it first removes that transaction's file; later ones lose the transaction if the file is
 * there. The number comes from the label, so a file goes only when its PREPARE is sure to be
 * replayed. */
bool pg_remove_future_prepared(struct pg *pg)
{
    char *label = pg_read(pg, pg_in_data(pg, "backup_label").s);
    const char *ours = label ? strstr(label, LABEL) : NULL;
    uint32_t next_xid = ours ? (uint32_t)strtoul(ours + strlen(LABEL), NULL, 10) : 0;
    bool ok = label && (!next_xid || pg_each_file(pg, pg_in_data(pg, "pg_twophase").s,
                                                  remove_if_future, &next_xid));
    gtm_free(label);
    return ok;
}

/* --- inspection --- */

static int configured_upstream(struct pg *pg)
{
    const struct repl_spec *spec = pg->call->spec;
    char conninfo[PG_VALUE_BYTES];
    if (pg_has_setting(pg, "primary_conninfo", ""))
        return REPL_NOBODY;
    for (int m = 0; m < spec->members_count; m++)
        if (pg_conninfo(pg, m, repl_member_name(spec, pg->call->me), conninfo) &&
            pg_has_setting(pg, "primary_conninfo", conninfo))
            return m;
    return REPL_FOREIGN;
}

static void sample_startup(struct pg *pg, struct pg_opening *opening)
{
    pid_t startup = pg_signal_all(pg, " startup ", 0);
    opening->sampled_ms = pg_now_ms();
    opening->upstream = configured_upstream(pg);
    opening->receives = pg_signal_all(pg, " walreceiver ", 0) > 0;
    opening->sleeps = pg_is_asleep(startup);
    if (opening->upstream != REPL_NOBODY || opening->receives ||
        pg_replay_advanced(pg, startup, opening->segment))
        opening->idle_samples = 0;
    else if (opening->sleeps)
        opening->idle_samples++;
    else /* it wakes now and then to look for WAL */
        opening->idle_samples = opening->idle_samples > IDLE_SAMPLES ? IDLE_SAMPLES : 0;
    if (!opening->idle_samples)
        opening->end = (struct repl_position){0};
}

void pg_inspect_opening(struct pg *pg, struct repl_database *db, struct repl_findings *findings)
{
    struct pg_opening *opening = &pg->opening;
    uint64_t now_ms = pg_now_ms();
    if (db->role != REPL_STARTING || !pg_same(pg->pid_file.status, "starting") ||
        pg->control.state != PG_IN_ARCHIVE_RECOVERY || opening->postmaster != pg->postmaster) {
        *opening = (struct pg_opening){pg->postmaster, now_ms, now_ms, .upstream = REPL_FOREIGN};
        return;
    }
    if (now_ms - opening->sampled_ms >= SAMPLE_MS)
        sample_startup(pg, opening);
    db->closed = opening->closed = opening->upstream >= 0 ? now_ms - opening->began_ms >= CLOSED_MS
                                                          : opening->idle_samples >= IDLE_SAMPLES;
    if (!db->closed)
        return;
    db->upstream = opening->upstream;
    db->closed_at = opening->end;
    db->unreachable = true; /* it could not fence, so no failover may come to need it */
    if (opening->receives)
        snprintf(findings->error, REPL_TEXT_BYTES,
                 "it streams, but takes no connections until it has caught up, and the primary's "
                 "transactions with over 64 subtransactions have ended");
    else if (db->upstream >= 0 && opening->sleeps && !db->delayed)
        snprintf(findings->error, REPL_TEXT_BYTES,
                 "it cannot open without more WAL, and has no stream: see its server's log, and "
                 "rebuild it if the primary no longer has that WAL");
    else if (db->upstream < 0 && (opening->end.timeline || db->delayed || pg->call->leads))
        snprintf(
            findings->error, REPL_TEXT_BYTES,
            "it cannot open without more WAL (over 64 subtransactions were open): if it does not "
            "rejoin the primary, rebuild it");
}

/* --- actions --- */

static bool skip_record(void *ctx, const struct pg_wal_record *record)
{
    (void)ctx, (void)record;
    return true;
}

static bool start_earlier(struct pg *pg)
{
    struct pg_checkpoint from;
    uint64_t end_lsn = pg->control.redo_lsn;
    if (!pg_visit_wal(pg, &end_lsn, skip_record, NULL) && pg->err.code != GTM_ESTATE)
        return false;
    if (end_lsn <= pg->control.checkpoint.lsn)
        return pg_fail(pg, GTM_ESTATE, "it does not open, and its WAL cannot be read: rebuild it");
    /* It may have pages from beyond its WAL, so the end of that says nothing. */
    if (end_lsn < pg->control.reached_lsn || pg->control.awaits_backup_end)
        return pg_fail(pg, GTM_ESTATE, "it does not open, as it is an incomplete copy: rebuild it");
    if (!pg_find_opening(pg, end_lsn, &from))
        return false;
    if (from.lsn && from.lsn < pg->control.checkpoint.lsn)
        return pg_kill(pg) && pg_read_control(pg) && pg_choose_checkpoint(pg, end_lsn) &&
               pg_start(pg);
    if (from.lsn)
        return pg_fail(pg, GTM_ESTATE, "it has the WAL to open, but its replay waits: see its log");
    pg->opening.end = (struct repl_position){pg_group_timeline(pg, end_lsn - 1), end_lsn};
    return true;
}

/* It may have diverged, so only its own history and its own WAL count. */
static bool start_earlier_in_own_wal(struct pg *pg)
{
    const struct repl_call *call = pg->call;
    struct repl_call own = *call;
    if (!pg_scan_timelines(pg) || !pg_read_history(pg, pg->target_timeline, &own.history))
        return false;
    own.history_timeline = pg->target_timeline;
    own.primary = REPL_NOBODY;
    pg->call = &own;
    bool ok = start_earlier(pg);
    pg->call = call;
    return ok;
}

bool pg_help_to_open(struct pg *pg, const struct repl_action *action)
{
    if (pg->postmaster != pg->opening.postmaster || !pg_same(pg->pid_file.status, "starting"))
        return true; /* the next inspection finds what has become of it */
    if (action->kind == REPL_DO_START_SEALED)
        return start_earlier_in_own_wal(pg);
    if (!(action->kind == REPL_DO_FOLLOW ? pg_set_upstream(pg, action, false) : pg_depose(pg)))
        return false;
    pg_signal(pg, pg->postmaster, SIGHUP);
    sample_startup(pg, &pg->opening);
    return true;
}
