/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary that is silent, and a target that is: the schedules with one such trouble, and the
 * invariants about what gtm may conclude from it.
 */
#include "tests/sim/groups/scenarios.h"

#include <string.h>

#define SHORT_STALL_MS 2500u
#define NEWS_MS        400u /* from a stall's end until every node has seen the primary answer */

static struct {
    uint32_t served_at; /* the last time at which the primary was one */
    uint32_t lost_at;   /* since when the store says that it is lost */
    int target;         /* of the last switchover: a member, or the controller of a region */
} seen;

/* --- at all times --- */

void check_silence_begin(void)
{
    memset(&seen, 0, sizeof(seen));
}

void check_served(void)
{
    if (primary() >= 0 && sim.db[primary()].role == REPL_PRIMARY && !has(sim.frozen, primary()))
        seen.served_at = sim.now;
}

static bool says_lost(const struct repl_own *own)
{
    return own->asks || own->declined || (own->lost_ms && !own->operation[0]);
}

void check_silence(const struct revision *before)
{
    const struct repl_own *own = sim.head->own, *was = before->own;
    const struct gtm_operation *op = sim.head->op;
    if (says_lost(own) && !says_lost(was))
        seen.lost_at = sim.now;
    /* The report that ends it may be from a moment before the commit that began it. */
    if (says_lost(was) && !says_lost(own) && own->epoch == was->epoch && !own->operation[0] &&
        seen.served_at + 10000 < sim.now && seen.served_at < seen.lost_at && !struck(F_RESTORE))
        sim_fail(STAYS_LOST, "%s counts as back, and has not served for %u ms",
                 sim_name(own->member), sim.now - seen.served_at);
    if (op == before->op || strcmp(op->kind, repl_switchover.kind) != 0 || struck(F_RESTORE))
        return;
    /* A region was asked for: any member there will do. */
    if (!before->op || strcmp(before->op->id, op->id) != 0)
        seen.target = repl_member_find(&sim.spec, own->wanted[0] ? own->wanted : op->to) < 0
                          ? MEMBERS + sim.region[repl_member_find(&sim.spec, op->to)]
                          : repl_member_find(&sim.spec, op->to);
    if (op->state == GTM_OPERATION_DONE && seen.target != own->member &&
        seen.target != MEMBERS + sim.region[own->member])
        sim_fail(ON_TARGET, "a switchover to %s is DONE on %s", sim_name(seen.target),
                 sim_name(own->member));
}

/* --- schedules --- */

static void found_with_defaults(struct shape shape)
{
    shape.members = 3 + any_of(3);
    shape.after_ms = 3000;
    schedule_found(&shape);
    sim_run(sim_between(2000, 3000));
}

/* Half the time etcd's leader is in that region, and nobody's writes get through. */
static void stall_primary(uint32_t ms)
{
    fault(F_STALL, A, ms);
    if (one_in(2))
        fault(F_STORE_STALL, A, ms);
}

void schedule_short_stalls(void)
{
    sim.in_memory = one_in(3);
    found_with_defaults((struct shape){
        .acks = 1, .on_store_loss = REPL_PROMISE, .unguarded = UINT32_MAX, .rpo_ms = 16000});
    for (int n = 0; n < 3; n++) {
        uint32_t ms = sim_between(1000, SHORT_STALL_MS);
        stall_primary(ms);
        sim_run(ms + sim_between(1500, 4000));
    }
    if (sim.head->op || sim.head->own->lost_ms)
        sim_fail(SITS_OUT, "a stall of at most %u ms has counted as a loss", SHORT_STALL_MS);
}

/* The votes of a long silence are held up until it is over, and those who cast them are slow to
 * take them back. The standbys cannot speak for the primary, since they have not found it again. */
void schedule_late_votes(void)
{
    uint32_t ms = sim_between(3800, 4500);
    found_with_defaults((struct shape){.acks = 1});
    uint32_t over_at = sim.now + ms;
    for (int host = B; host < HOSTS; host++)
        fault_between(F_LINK_CUT, A, host, host < MEMBERS ? FOR_GOOD : ms);
    sim_run(2900);
    fault(F_STORE_STALL, A, ms - 2900 + sim_between(500, 800));
    sim_run(600);
    fault(F_PROCESS_PAUSED, EU, 4000);
    fault(F_PROCESS_PAUSED, AP, 4000);
    sim_run(8000);
    const struct gtm_operation *op = sim.head->op;
    if (op && op->began_ms - WALL_MS > over_at + NEWS_MS)
        sim_fail(FRESH_EVIDENCE, "a failover begins %u ms after the primary has answered again",
                 (uint32_t)(op->began_ms - WALL_MS - over_at));
}

/* No controller reaches it, and no standby's agent speaks for it. */
void schedule_only_its_own_word(void)
{
    found_with_defaults((struct shape){.acks = 1, .manual = true});
    for (int host = US; host <= AP; host++)
        fault_between(F_LINK_CUT, A, host, FOR_GOOD);
    for (int m = B; m < sim.members; m++)
        suffer(F_PROCESS_DEAD, m);
    sim_run(10000);
    if (sim.head->own->lost_ms)
        sim_fail(VETO, "a primary whose standbys confirm its writes counts as lost");
}

/* A strict group waits for the old primary's lease, so there is time to come back. */
void schedule_back_before_promotion(void)
{
    found_with_defaults((struct shape){
        .acks = 1, .strict = true, .on_store_loss = REPL_PROMISE, .cooldown_ms = 3600000});
    sim.spec.after_ms = 1500; /* the stall must end well within the lease */
    store_spec();
    sim_run(1000);
    suffer(F_STALL, A);
    EXPECT(sim_until(is_sealing, 3000));
    sim_run(sim_between(0, 500));
    faults_heal();
    if (!sim_until(operation_has_ended, 3000) || primary() != A || sim.did[A][REPL_DO_KILL])
        sim_fail(KEPT, "the primary has answered before the promotion, and was not kept");
    EXPECT(!sim.head->own->cool_since_ms);
}

void schedule_lost_and_unheard(void)
{
    found_with_defaults((struct shape){.acks = 1, .manual = true, .asks = one_in(2)});
    suffer(one_in(2) ? F_HOST_LOST : F_DATABASE_BROKEN, A);
    sim_run(8000);
    if (sim.spec.asks && one_in(2))
        EXPECT(operator_says(EU, REPL_ABORT));
    sim_run(4000);
    const struct gtm_operation *op = sim.head->op;
    static const enum fault gaps[] = {F_STORE_STALL, F_STORE_DOWN, F_PROCESS_DEAD};
    enum fault kind = gaps[any_of(LENGTH(gaps))];
    for (int host = 0; host < HOSTS; host++)
        if (host != EU)
            fault(kind, host, 5000);
    sim_run(12000);
    if (sim.head->op != op || !says_lost(sim.head->own))
        sim_fail(STAYS_LOST, "the primary is dead, and the store no longer says the same of it");
}

/* The agent wakes with what it saw before, and its monotonic clock has stood still. */
void schedule_dies_while_its_host_sleeps(void)
{
    found_with_defaults((struct shape){.acks = 1, .manual = true});
    fault(F_HOST_PAUSED, A, 14000);
    sim_run(8000);
    EXPECT(says_lost(sim.head->own));
    suffer(F_DATABASE_BROKEN, A);
    sim_run(9000);
}

bool is_handing(void)
{
    return sim.head->own->state == REPL_HANDING;
}

void schedule_silent_target(void)
{
    bool brief = one_in(2);
    found_with_defaults((struct shape){.acks = 1});
    EXPECT(operator_begins(EU, &(struct repl_request){.machine = &repl_switchover, .to = "b"}));
    EXPECT(sim_until(one_in(2) ? is_handing : is_promoting, 3000));
    /* An heir that has reported its promotion already is the primary, with or without its agent. */
    brief |= sim.head->reports[B]->db.role == REPL_PRIMARY;
    fault(F_PROCESS_PAUSED, B, brief ? sim_between(3000, 7000) : FOR_GOOD);
    if (!sim_until(operation_has_ended, 25000) || primary() != (brief ? B : A))
        sim_fail(GOES_BACK, "b was silent %s, and the switchover leaves %s as the primary",
                 brief ? "for a moment" : "for good", sim_name(primary()));
}
