/* SPDX-License-Identifier: Apache-2.0
 *
 * The end of every schedule: all heals, and the group must become whole. An operator resumes what
 * is PARKED. Whatever else she does, gtm must have asked for, and only where it cannot help itself.
 */
#include "tests/sim/groups/delay.h"
#include "tests/sim/groups/mysql.h"

#include <string.h>

#define HEAL_MS     200000u
#define PATIENCE_MS 4000u
#define GIVE_UP_MS  40000u /* then she accepts what a promotion by hand has cost */

/* After a restore of etcd, a primary that was opened by hand may go on with the generation of a
 * member that has more. MariaDB then refuses that member, and its agent shows the error. */
static bool is_refused(int m)
{
    const struct repl_own *own = sim.head->own;
    const struct log *log = sim.db[m].log;
    return sim.mariadb && struck(F_RESTORE) && sim.db[m].upstream == own->member &&
           log_shared(log, sim.db[own->member].log) < log->length &&
           log_last(log).timeline == own->timeline;
}

/* No agent rebuilds an errant member by itself. The refusal of a rebuild asks for the other way. */
static bool stays_errant(int m)
{
    return sim.mysql && (mysql_errant_at(m) || is_refused(m)) &&
           !has(sim.head->own->rebuilding, m) && !operator_rebuilds(MEMBERS, m);
}

/* An errant write just after the choice leaves a member that can neither lead nor vouch. */
static bool is_chosen_and_errant(void)
{
    const struct repl_own *own = sim.head->own;
    return sim.mysql &&
           (mysql_errant_at(own->member) || (own->next >= 0 && mysql_errant_at(own->next)));
}

static void empty_member(int m)
{
    TRACE("operator: moves the data of %s away", sim_name(m));
    cover_help(HELP_EMPTIES);
    database_crash(m);
    keeper_drop(m);
    sim.db[m] =
        (struct database){.log = sim.db[m].log, .role = REPL_EMPTY, .upstream = REPL_NOBODY};
    sim.db[m].log->length = 0;
    fault(F_PROCESS_DEAD, m, 10);
}

/* Rather than empty one of the last copies itself, an agent asks for it. */
static void move_data_away(void)
{
    const struct repl_own *own = sim.head->own;
    if (own->state != REPL_ACTIVE || sim.db[own->member].role != REPL_PRIMARY)
        return;
    for (int m = 0; m < sim.members; m++) {
        const struct repl_report *report = sim.head->reports[m];
        /* Waiting commits hold up no copy here, so this also stands for the advised rebuild. */
        if (!report || agent_doing(m) ||
            !(strstr(report->trouble, "move its data away") ||
              strstr(report->trouble, "and commits wait") || stays_errant(m)))
            continue;
        empty_member(m);
        return;
    }
}

static bool is_further(int m, int than)
{
    const struct log *a = sim.db[m].log, *b = sim.db[than].log;
    int timelines = log_last(a).timeline - log_last(b).timeline;
    return timelines ? timelines > 0 : a->length > b->length;
}

/* A restore of etcd during a promotion can leave two stopped primaries, and the choice to her. */
static void keep_furthest_primary(void)
{
    int kept = REPL_NOBODY;
    for (int m = 0; m < sim.members; m++)
        if (sim.head->reports[m]->db.writer && (kept < 0 || is_further(m, kept)))
            kept = m;
    for (int m = 0; m < sim.members; m++)
        if (sim.head->reports[m]->db.writer && m != kept)
            empty_member(m);
}

/* A group is founded on a primary that runs. */
static void provide_primary(void)
{
    const char *advice = controller_waits_for(MEMBERS);
    int furthest = REPL_NOBODY;
    if (strstr(advice, "keep one, stop the others"))
        keep_furthest_primary();
    if (!strstr(advice, "start it") && !strstr(advice, "start or promote") &&
        !strstr(advice, "REPLICAOF NO ONE"))
        return;
    for (int m = 0; m < sim.members; m++)
        if (sim.head->reports[m]->sound && !sim.spec.members[m].log &&
            (furthest < 0 || is_further(m, furthest)))
            furthest = m;
    if (furthest < 0)
        return;
    TRACE("operator: starts what is stopped; the furthest is %s", sim_name(furthest));
    cover_help(HELP_FOUNDS);
    if (sim.in_memory) /* the primary has ended */
        check_waived();
    for (int m = 0; m < sim.members; m++)
        if (sim.head->reports[m]->sound)
            database_start(m);
    const char *named = strstr(advice, "the primary, ");
    if (sim.mysql) /* a start leaves it read-only */
        mysql_opens_by_hand(named ? named[strlen("the primary, ")] - 'a' : furthest);
    else if (sim.db[furthest].role == REPL_STANDBY && !strstr(advice, "start it"))
        database_promote(furthest, 0, 0);
}

static void allow_everybody(void)
{
    TRACE("operator: lets every member take over");
    cover_help(HELP_ALLOWS);
    for (int m = 0; m < sim.members; m++) {
        sim.spec.members[m].async = false;
        sim.spec.members[m].successors = (repl_bit(sim.members) - 1) & ~repl_bit(m);
    }
    store_spec();
    sim_run(100);
}

static void accept_loss(void)
{
    struct repl_request request = {
        .machine = &repl_failover, .to = sim_name(any_of(sim.members)), .accept_loss = true};
    if (strstr(controller_waits_for(MEMBERS), "failover.pairs") || (sim.in_memory && one_in(4)))
        allow_everybody();
    if (sim.in_memory && sim.head->own->rebuilding) /* calls that off */
        operator_rests(MEMBERS, sim.head->own->rebuilding, true);
    else if (operation_is_parked() && !sim.head->own->asks ? operator_says(MEMBERS, REPL_RESOLVE)
                                                           : operator_begins(MEMBERS, &request))
        cover_help(HELP_ACCEPTS);
    else if (operation_is_parked())
        operator_says(MEMBERS, REPL_RESUME);
}

/* All are empty, or were promoted by hand: the group must be founded anew. */
static bool nothing_is_left(void)
{
    for (int m = 0; m < sim.members; m++)
        if (sim.head->reports[m]->sound)
            return false;
    return true;
}

void schedule_heal(void)
{
    uint32_t healed_at = sim.now;
    faults_heal();
    for (int m = 0; sim.in_memory && m < sim.members; m++)
        database_start(m); /* no agent does that */
    while (!sim_until(group_is_whole, PATIENCE_MS) && !sim.broken) {
        const struct repl_view *view = store_view(MEMBERS);
        if (sim.now - healed_at > HEAL_MS && sim.in_memory && nothing_is_left())
            return;
        if (sim.now - healed_at > HEAL_MS) {
            sim_fail(WHOLE, "not whole %u s after all has healed: %s", HEAL_MS / 1000,
                     controller_waits_for(MEMBERS));
            return;
        }
        delay_heal();
        if (!view->own->epoch || repl_member_ahead(view) >= 0)
            provide_primary();
        else if (view->own->resting)
            operator_rests(MEMBERS, view->own->resting, false);
        else if ((struck(F_PROMOTE_BY_HAND) || sim.in_memory || is_chosen_and_errant()) &&
                 sim.now - healed_at > GIVE_UP_MS)
            accept_loss();
        else if (operation_is_parked())
            operator_says(MEMBERS + any_of(REGIONS), REPL_RESUME);
        move_data_away();
    }
    if (!sim.broken)
        check_end();
    if (!sim.broken && sim.pooled)
        pooler_check_end();
}
