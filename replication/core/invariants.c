/* SPDX-License-Identifier: Apache-2.0
 *
 * What every decision of a controller or an agent must satisfy before anybody acts on it.
 *
 * These assertions hold for ANY documents that the parsers accept, however little sense they make
 * together: one damaged key in etcd must not end every controller at once. So they compare a
 * decision with its own input, and never reject the input. tests/fuzz/fuzz_group_decide.c checks
 * that.
 */
#include "gtm/base/assert.h"
#include "replication/core/core_int.h"

#include <string.h>

/* --- a controller --- */

/* Whether `own` is in the state that belongs to the operation's step. The two documents arrive by
 * different watches, so they often are not; a change that rests on such a pair fails its commit. */
static bool step_fits_state(const struct gtm_operation *op, const struct repl_own *own)
{
    static const char *const steps[REPL_STATES] = {
        [REPL_HANDING] = "claim,handover",
        [REPL_SEALING] = "claim,seal,direct,fence,elect,catchup",
        [REPL_PROMOTING] = "promote",
        [REPL_ACTIVE] =
            "confirm,approve,gate,prepare,pause,replay,activate,reconnect,cutover,verify"};
    const char *step = gtm_operation_step(op);
    return repl__is_listed(steps[own->state], step, strlen(step));
}

static void assert_own(const struct repl_own *was, const struct repl_change *change)
{
    const struct repl_own *own = &change->own;
    /* The epoch is the fencing token: agents refuse whatever carries a lower one. */
    gtm_invariant(own->epoch >= was->epoch, "an epoch never falls");
    /* A later failover must know whose acknowledgements the new primary has waited for. */
    gtm_invariant(own->member == was->member || change->has_sync,
                  "a new primary is committed together with its synchronous standbys");
    /* An abort makes the old primary ACTIVE again, in a new epoch and with its old quorum. After a
     * promotion another member may have acknowledged writes that the old primary lacks. */
    bool taken_back = own->epoch > was->epoch && own->state == REPL_ACTIVE && !change->has_sync;
    gtm_invariant(!taken_back || !was->promotions, "no operation is undone after a promotion");
    /* The lineage is the list of epochs that were open for clients. */
    gtm_invariant(!change->has_lineage || own->state == REPL_ACTIVE,
                  "only an ACTIVE epoch enters the lineage");
}

static void assert_sync(const struct repl_sync *was, const struct repl_sync *sync)
{
    /* Agents save the version, and take a lower one for a restore of etcd. */
    gtm_invariant(sync->version >= was->version, "the version of the quorum never falls");
    /* The primary confirms a quorum by its version alone. */
    gtm_invariant(sync->version > was->version || repl_quorum_same(sync->database, was->database),
                  "a new quorum has a new version");
}

/* By induction: a step changes `own` in the commit that records the step. */
static void assert_steps(const struct repl_world *world, const struct repl_change *change)
{
    const struct repl_own *was = world->view->own, *own = &change->own;
    if (change->begins ? was->state != REPL_ACTIVE : !step_fits_state(world->op, was))
        return;
    gtm_invariant(gtm_operation_ended(&change->op) || step_fits_state(&change->op, own),
                  "the group's state follows the operation's step");
    /* An agent refuses an earlier state than it has on disk, so a way back needs a new epoch. */
    gtm_invariant(repl__epoch_rank(own->epoch, own->state) >=
                      repl__epoch_rank(was->epoch, was->state),
                  "within an epoch the state only moves forward");
    /* The member may be writing from the moment of its promotion, whether or not it has said so. */
    gtm_invariant(was->state < REPL_PROMOTING || own->epoch > was->epoch ||
                      own->member == was->member,
                  "an epoch has at most one writer");
}

void repl__assert_change(const struct repl_world *world, const struct repl_change *change)
{
    /* The revision of `own` is what orders the commits of competing controllers. */
    gtm_invariant(change->has_own || !(change->has_op || change->has_lineage),
                  "an operation or the lineage changes only together with `own`");
    if (change->has_own)
        assert_own(world->view->own, change);
    if (change->has_sync)
        assert_sync(world->view->sync, &change->sync);
    if (change->has_op)
        assert_steps(world, change);
}

void repl__assert_elected(const struct repl__turn *t, bool may_lose)
{
    struct repl__proof proof = repl__prove_seal(t->view, &t->change->own);
    /* A standby that is not fenced may still receive, and acknowledge, the old primary's writes. */
    gtm_invariant(proof.sealed & repl_bit(t->chosen), "only a sealed member is elected");
    /* L2 in local.h. A member that has been promoted before is no new place. */
    gtm_invariant(
        !t->change->own.confined ||
            ((repl__home_members(t->view) | repl_bit(t->change->own.member)) & repl_bit(t->chosen)),
        "a confined operation elects no member in another region");
    /* Each acknowledged write is on W of N standbys, so any N - W + 1 of them have it. */
    gtm_invariant(may_lose || (proof.complete &&
                               repl_position_compare(t->view->reports[t->chosen]->db.position,
                                                     proof.need) >= 0),
                  "the new primary has every acknowledged write, unless a loss is allowed");
}

/* --- an agent --- */

static void assert_opening(const struct repl__round *r)
{
    const struct repl_saved_state *disk = &r->runtime->saved;
    bool promotes = r->action->kind == REPL_DO_PROMOTE;
    /* `own` names one member, or one direct target of a stopped or fenced primary, in each
     * epoch. */
    gtm_invariant((r->own->member == r->me && r->own->state >= REPL_PROMOTING) ||
                      (promotes && repl_is_direct_target(r->own, r->me)),
                  "only the member that etcd names becomes a writer");
    /* A controller that has waited the write lease out concludes that this member is stopped. */
    gtm_invariant(repl__has_lease(&r->runtime->lease, r->view),
                  "a writer starts under a write lease");
    /* After a crash the agent must know that its server may be writing, and on which timeline. */
    gtm_invariant(disk->led == r->action->timeline && (disk->promoting || !promotes),
                  "the timeline is on disk before the server may write it");
    gtm_invariant(!disk->tainted, "data that may have forked is not opened for writes");
    /* U3 in undo.h: anywhere else its promotion would replay all that it has received. */
    gtm_invariant(!promotes || !r->db->delay.able || !r->db->delay.set.ms || r->db->delay.ended ||
                      repl__is_at_undo_stop(r->own, r->db),
                  "a delayed member is promoted only at the stop of an undo");
}

/* A rewind or a rebuild destroys what only this member has. */
static void assert_discarding(const struct repl__round *r)
{
    gtm_invariant(r->own->state == REPL_ACTIVE && r->own->member != r->me,
                  "data is discarded only while another member is the ACTIVE primary");
    /* A foreign database may be somebody's only copy. */
    gtm_invariant(!r->db->system_id || r->db->system_id == r->own->system_id,
                  "only the group's own data is discarded");
    gtm_invariant(!(r->own->resting & repl_bit(r->me)), "a member in maintenance keeps its data");
    gtm_invariant(!repl__has_delayed_data(r->db),
                  "a delayed member keeps its data"); /* U1 in undo.h */
}

static void assert_report(const struct repl__round *r, const struct repl_report *report, bool opens)
{
    /* Controllers count a seal by its epoch, and rely on it after this agent has restarted. */
    gtm_invariant(!(report->sealed || report->fenced) ||
                      (report->epoch == r->own->epoch && report->state == REPL_SEALING),
                  "a fence is reported only once its epoch is on disk");
    gtm_invariant(!report->fenced || !opens, "a member that reports its fence stays closed");
    /* Otherwise it could still acknowledge writes beyond the position that it reports. */
    gtm_invariant(!report->sealed ||
                      (r->db->role == REPL_STANDBY && r->db->upstream == REPL_NOBODY),
                  "a sealed member is a standby without an upstream");
    /* A controller narrows the seal on the strength of this. */
    gtm_invariant(!report->armed || report->sync_version == r->view->sync->version,
                  "the primary confirms only the present version of the quorum");
}

void repl__assert_round(const struct repl__round *r, const struct repl_report *report)
{
    const struct repl_saved_state *disk = &r->runtime->saved, *next = &r->action->saved;
    enum repl_action_kind kind = r->action->kind;
    bool opens = kind == REPL_DO_PROMOTE || kind == REPL_DO_START_PRIMARY;
    /* That is what lets an agent notice that etcd was restored from a backup. */
    gtm_invariant(repl__epoch_rank(next->epoch, next->state) >=
                          repl__epoch_rank(disk->epoch, disk->state) &&
                      next->sync_version >= disk->sync_version,
                  "an agent's memory never goes back");
    /* As Raft persists its term before it answers. A kill is safe in any epoch. */
    gtm_invariant(kind <= REPL_DO_SAVE_STATE || kind == REPL_DO_KILL ||
                      (disk->epoch == r->own->epoch && disk->state == r->own->state),
                  "an epoch is on disk before the agent acts in it");
    /* A seal meets only the quorums that etcd has recorded. */
    gtm_invariant(kind != REPL_DO_ARM ||
                      repl_quorum_same(r->action->quorum, r->view->sync->database),
                  "a primary is set only to the quorum in etcd");
    /* K2 in keeper.h: an acknowledgement promises that the group's log is on this disk. */
    gtm_invariant(kind != REPL_DO_KEEP || !(r->db->writer || r->db->torn || disk->tainted),
                  "only a sound standby runs a WAL keeper");
    if (opens)
        assert_opening(r);
    if (kind == REPL_DO_REWIND || kind == REPL_DO_REBUILD)
        assert_discarding(r);
    assert_report(r, report, opens);
}
