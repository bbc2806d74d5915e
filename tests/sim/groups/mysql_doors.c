/* SPDX-License-Identifier: Apache-2.0
 *
 * The ways in which MySQL and MariaDB acknowledge a commit that no voter has, what the driver finds
 * of them, and the invariants `doors` and `errant`. Such a commit is not protected, so nothing-lost
 * leaves it out. Once a report has told of it, no move may lose it without saying so.
 */
#include "tests/sim/groups/mysql.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SURPLUS_MS 2000u /* two of the driver's checks */

const char *const mysql_words[SIGHTS] = {"killed commit",     "semi-sync switched off",
                                         "unlisted replica",  "shutdown",
                                         "relay log dropped", "errant write",
                                         "tail truncated",    "went ahead",
                                         "locked out",        "loss named"};

static const enum repl_defect finding_of[DOORS] = {
    REPL_DEFECT_KILLED_COMMITS, REPL_DEFECT_KILLED_SEEN, REPL_DEFECT_ACKERS, REPL_DEFECT_SHUTDOWN};

static struct doors {
    uint32_t opened_at[DOORS];   /* of the two that stay open; 0 = it is closed */
    int through[DOORS];          /* the length of the log with the last commit that went through */
    int told[DOORS];             /* the same, as far as a report in the store has covered it */
    bool found[DOORS];           /* in the driver's mind */
    struct repl_defects defects; /* of the last look */
} doors[MEMBERS];
static uint32_t claimed_at;
static int named_by_resolve; /* it has told the operator of this member's own writes */

void doors_begin(int m)
{
    memset(&doors[m], 0, sizeof(doors[m]));
}

void doors_close(int m, enum mishap door)
{
    doors[m].opened_at[door] = 0;
}

bool doors_are_open(int m, enum mishap door)
{
    return doors[m].opened_at[door] != 0;
}

static void let_through(int m, enum mishap door, int length)
{
    struct database *db = &sim.db[m];
    if (db->waiting_from >= length)
        return;
    db->waiting_from = doors[m].through[door] = length;
}

void doors_let_through(int m)
{
    const struct database *db = &sim.db[m];
    if (doors_are_open(m, SWITCHED_OFF))
        let_through(m, SWITCHED_OFF, db->log->length);
    if (doors_are_open(m, UNLISTED_REPLICA) && db->quorum.acks)
        let_through(m, UNLISTED_REPLICA,
                    database_held(m, (struct repl_quorum){db->quorum.acks - 1, db->quorum.voters}));
}

/* --- the driver --- */

int doors_last_killed(int m)
{
    return doors[m].through[KILLED_COMMIT];
}

/* The driver cannot see these two in time, so it warns of them beforehand. */
static bool is_always_found(enum mishap door)
{
    return sim.mariadb ? door == KILLED_COMMIT : door == SHUTDOWN && sim.plain_unit;
}

static bool is_found(int m, enum mishap door)
{
    uint32_t since = doors[m].opened_at[door];
    if (door == SWITCHED_OFF)
        return since && sim.mutant != M_IGNORES_SWITCH;
    if (door == UNLISTED_REPLICA)
        return since && sim.db[m].quorum.acks && sim.now - since >= SURPLUS_MS;
    return is_always_found(door) && (sim.copies[m].view.spec->acks || sim.db[m].quorum.acks);
}

/* A finding stands until the quorum holds everything, or the member follows another. It is needed
 * most when the server has been restarted or sealed, and is no primary any more. */
void doors_look(int m, const struct repl_database *db)
{
    struct doors *d = &doors[m];
    bool primary = db->role == REPL_PRIMARY;
    bool settled = primary && db->settled && !doors_are_open(m, SWITCHED_OFF);
    d->defects = (struct repl_defects){.checked = database_answers(m)};
    for (enum mishap door = 0; d->defects.checked && door < DOORS; door++) {
        char detail[16];
        d->found[door] &= !settled && sim.mutant != M_FORGETS_FINDINGS;
        d->found[door] |= primary && is_found(m, door);
        snprintf(detail, sizeof(detail), "%d", d->through[door]);
        if (d->found[door])
            repl_defect_add(&d->defects, finding_of[door], detail);
    }
}

void doors_forget_findings(int m)
{
    memset(doors[m].found, 0, sizeof(doors[m].found));
}

void doors_add_findings(int m, const struct repl_database *db, struct repl_findings *findings)
{
    findings->defects = doors[m].defects;
    if (db->errant)
        snprintf(findings->error, sizeof(findings->error), "it has errant transactions");
}

/* --- mishaps --- */

static bool opens(enum mishap door, int m)
{
    struct database *db = &sim.db[m];
    if (db->role != REPL_PRIMARY || !db->quorum.acks || has(sim.frozen, m))
        return false;
    if (door == KILLED_COMMIT || door == SHUTDOWN) {
        if (!is_always_found(door) || db->waiting_from == db->log->length)
            return false;
        let_through(m, door, db->log->length);
    } else if (!doors_are_open(m, door)) {
        doors[m].opened_at[door] = sim.now;
        doors_let_through(m);
    }
    if (door == SHUTDOWN)
        database_crash(m);
    return true;
}

bool mishap(enum mishap kind, int m)
{
    bool happens = kind < DOORS                ? opens(kind, m)
                   : kind == RELAY_LOG_DROPPED ? mysql_drops_relay_log(m)
                                               : mysql_writes_errant(m);
    if (happens) {
        TRACE("MISHAP %s: %s", mysql_words[kind], sim_name(m));
        cover_mysql(kind);
        agents_hurry();
    }
    return happens;
}

/* Most need a backlog somewhere, so every member is tried. */
bool mishap_by_chance(void)
{
    enum mishap kind = (enum mishap)any_of(MISHAPS);
    int first = any_of(sim.members);
    for (int n = 0; has(sim.mishaps, (int)kind) && n < sim.members; n++) {
        int m = (first + n) % sim.members;
        if (kind == UNLISTED_REPLICA && doors_are_open(m, kind))
            doors_close(m, kind);
        else if (!has(sim.off, m) && mishap(kind, m))
            return true;
    }
    return false;
}

/* --- the invariants --- */

static void note_what_is_told(int m)
{
    const struct repl_report *report = m < 0 ? NULL : sim.head->reports[m];
    for (enum mishap door = 0; report && door < DOORS; door++)
        if (repl_defect_has(&report->flaws, finding_of[door]))
            doors[m].told[door] =
                is_always_found(door)
                    ? doors[m].through[door]
                    : (int)strtol(repl_defect_detail(&report->flaws, finding_of[door]), NULL, 10);
}

/* A later report may not have reached the controller that promotes. */
void check_doors(void)
{
    if (sim.head->own->state == REPL_ACTIVE)
        note_what_is_told(sim.head->own->member);
}

bool doors_are_named(enum mishap door, const char *loses, bool loses_writes)
{
    return loses_writes && strstr(loses, repl_defect_kinds[finding_of[door]].lost);
}

static void check_losses(int old)
{
    const struct repl_own *own = sim.head->own;
    const struct gtm_operation *op = sim.head->op;
    int kept = log_shared(sim.db[old].log, sim.db[own->member].log);
    for (enum mishap door = 0; door < DOORS; door++) {
        int told = doors[old].told[door];
        if (told && is_always_found(door))
            told = doors[old].through[door];
        if (told <= kept || own->loss.epoch == own->epoch)
            continue;
        cover_mysql(LOSS_NAMED);
        if (!doors_are_named(door, op->loses, op->loses_writes))
            sim_fail(DOORS_NAMED, "%s lacks record %d, and %s does not say \"%s\"",
                     sim_name(own->member), told, op->id, repl_defect_kinds[finding_of[door]].lost);
    }
}

void check_mysql_resolve(const struct repl_change *change)
{
    if (strstr(change->text, "which has writes of its own"))
        named_by_resolve = change->own.next;
}

void check_mysql_commit(const struct repl_own *was)
{
    const struct repl_own *own = sim.head->own;
    if (was->state == REPL_ACTIVE) {
        note_what_is_told(was->member);
        named_by_resolve = REPL_NOBODY;
    }
    if (own->epoch != was->epoch)
        claimed_at = sim.now;
    if (own->state != REPL_PROMOTING || was->state == REPL_PROMOTING)
        return;
    uint32_t errant_at = mysql_errant_at(own->member);
    bool asked_for =
        own->loss.epoch == own->epoch &&
        (strcmp(was->wanted, sim_name(own->member)) == 0 || own->member == named_by_resolve);
    if (errant_at && errant_at < claimed_at && !asked_for)
        sim_fail(ERRANT, "%s is chosen with errant transactions", sim_name(own->member));
    if (own->promotions == 1)
        check_losses(was->member);
}
