/* SPDX-License-Identifier: Apache-2.0
 *
 * What a primary Patroni cluster holds outside its WAL, and so loses even in a switchover.
 */
#include "replication/driver/postgresql/patroni_int.h"

#define SLOTS_MS 1000u
#define RETRY_MS 60000u

/* No logical slot reaches a standby cluster, whatever keeps it within one Patroni cluster. */
static const char slots_sql[] =
    "SELECT current_setting('gtm.accept', true) AS accepted,"
    " string_agg(slot_name, ', ' ORDER BY slot_name) AS names"
    " FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary";

static void find_slots(struct pt *pt)
{
    uint64_t now_ms = pg_now_ms();
    if (pt->pg.call->moving || now_ms - pt->slots_ms < SLOTS_MS ||
        now_ms + PG_INSPECT_MS / 3 >= pt->pg.deadline_ms)
        return;
    PGresult *r = pt_sql(pt, slots_sql);
    if (!r)
        return;
    pt->slots_ms = now_ms;
    pt->slots = (struct repl_defects){0};
    pg_report(pt->slots.accepted, sizeof(pt->slots.accepted), "%s", pg_text(r, 0, "accepted"));
    if (*pg_text(r, 0, "names"))
        pg_defect(&pt->slots, REPL_DEFECT_LOGICAL_SLOTS, "%s", pg_text(r, 0, "names"));
    PQclear(r);
}

static void copy_defect(const struct repl_defects *from, enum repl_defect kind,
                        struct repl_defects *to)
{
    if (repl_defect_has(from, kind))
        repl_defect_add(to, kind, repl_defect_detail(from, kind));
}

/* pg_hba.conf may open only one database to the agent, and the server logs each refusal. */
static bool waits_after_refusal(const struct pg_scan *scan)
{
    return repl_defect_has(&scan->last, REPL_DEFECT_UNSCANNED) && !scan->database &&
           pg_now_ms() < scan->due_ms + RETRY_MS;
}

void pt_find_losses(struct pt *pt, enum repl_role role, struct repl_findings *findings)
{
    struct pg *pg = &pt->pg;
    if (role == REPL_PRIMARY)
        find_slots(pt);
    if (role == REPL_PRIMARY && PQtransactionStatus(pg->session.conn) == PQTRANS_IDLE &&
        !waits_after_refusal(&pg->features.scan)) {
        pt->scanned = (struct repl_defects){0};
        pg_scan_databases(pg, &pt->scanned);
        findings->outlook.partial |= pg->call->dry_run && pg_scan_is_young(pg);
    } else {
        pg_pause_scan(pg);
    }
    if (role == REPL_STANDBY) { /* as a primary again, it begins with a quick first pass */
        pt->slots = pt->scanned = (struct repl_defects){0};
        pg->features.scan = (struct pg_scan){0};
    }
    findings->defects = pt->slots;
    copy_defect(&pt->scanned, REPL_DEFECT_DAMAGED, &findings->defects);
    copy_defect(&pt->scanned, REPL_DEFECT_UNLOGGED, &findings->defects);
    copy_defect(&pt->scanned, REPL_DEFECT_UNSCANNED, &findings->defects);
}
