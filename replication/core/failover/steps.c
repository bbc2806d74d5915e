/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps of a failover and of a switchover; their tables are at the end. A step's `act` function
 * only changes `own` and `sync`, and its check only reads reports of the epoch that `own` has by
 * then. The time-outs here decide when another way is tried, never whether a way is safe. The only
 * time that safety rests on is in fence.c.
 */
#include "gtm/base/assert.h"
#include "replication/core/checks/slow.h"
#include "replication/core/core_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REPLAY_MS      600000u /* for somebody who is, and works */
#define NEAR_REPLAY_MS 30000u  /* for a standby in the region, when one elsewhere is ready */
#define SLOW_SEAL_MS   180000u
#define PROMOTE_MS     60000u
#define VERIFY_MS      30000u
#define PROMOTIONS_MAX 3u

const struct repl_report *repl__epoch_report(const struct repl__turn *t, int member)
{
    const struct repl_report *report = repl_fresh_report(t->view, member);
    return report && report->sound && report->epoch == t->change->own.epoch ? report : NULL;
}

struct repl_own *repl__enter_state(struct repl__turn *t, enum repl_state state)
{
    struct repl_own *own = &t->change->own;
    if (own->state != state)
        own->since_ms = t->view->wall_ms;
    own->state = state;
    t->change->has_own = true;
    return own;
}

unsigned repl__step_count(const struct gtm_operation *op, const char *step)
{
    unsigned count = 0;
    for (unsigned i = op->steps_count; i > 0 && strcmp(op->steps[i - 1].name, "claim") != 0; i--)
        count += strcmp(op->steps[i - 1].name, step) == 0;
    return count;
}

bool repl__is_switchover(const struct gtm_operation *op)
{
    return strcmp(op->kind, repl_switchover.kind) == 0;
}

/* Is the member that `own` names the one that was asked for, or in the region that was? */
static bool is_on_target(const struct repl__turn *t)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_member *member = &t->view->spec->members[own->member];
    return strcmp(own->wanted, member->name) == 0 ||
           (strcmp(own->wanted, member->region) == 0 &&
            repl_member_find(t->view->spec, own->wanted) < 0);
}

/* --- the old epoch ends --- */

/* A standby that is not heard may go on following the old primary, also through a promotion by
 * hand, which takes the next number. Nobody could tell that twin from ours, so it is left free. */
static uint32_t next_timeline(const struct repl__turn *t)
{
    const struct repl_own *own = t->view->own;
    uint32_t newest = own->timeline;
    bool unheard = false;
    for (int m = 0; m < t->view->spec->members_count; m++) {
        const struct repl_report *report = t->view->reports[m];
        if (report && report->db.system_id == own->system_id && report->db.newest_timeline > newest)
            newest = report->db.newest_timeline;
        if (m != own->member && report &&
            (!repl__epoch_report(t, m) || report->db.role != REPL_STANDBY ||
             (own->state == REPL_SEALING && report->db.upstream != REPL_NOBODY)))
            unheard = true;
    }
    return newest + 1 + unheard;
}

static void act_claim(void *ctx, struct gtm_operation *op)
{
    struct repl__turn *t = ctx;
    struct repl_own *own = &t->change->own;
    bool first = own->state == REPL_ACTIVE && !own->promotions,
         hands = first && repl__is_switchover(op);
    uint32_t voters = hands ? repl__direct_voters(t->view, own->next) : 0;
    if (voters)
        own->direct = (struct repl_direct){.timeline = next_timeline(t), .voters = voters};
    else if (own->direct.timeline)
        repl__drop_direct_target(t);
    else if (first && op->automatic && own->next < 0 && !op->accept_loss && !own->lossless)
        repl__set_direct_target(t,
                                next_timeline(t)); /* a slow primary would send beyond the fork */
    repl__enter_state(t, hands ? REPL_HANDING : REPL_SEALING)->epoch++;
    own->rebuilding = 0;
    t->change->verb = "operation claim";
}

static enum gtm_check_result check_claim(void *ctx, const struct gtm_operation *op,
                                         struct gtm_step_check *check)
{
    const struct repl_own *own = &((const struct repl__turn *)ctx)->change->own;
    repl__fmt(check->text, "epoch %" PRId64, own->epoch);
    return repl__step_done(check, own->state == REPL_HANDING && repl__is_switchover(op) ? "handover"
                                                                                        : "seal");
}

static bool undo_operation(void *ctx, const struct gtm_operation *op)
{
    struct repl__turn *t = ctx;
    (void)op;
    if (t->change->own.promotions || t->change->own.direct.timeline)
        return false;
    if (t->change->own.state != REPL_ACTIVE) {
        repl__enter_state(t, REPL_ACTIVE)->epoch++;
        t->change->has_lineage = true;
    }
    return true;
}

static void act_seal(void *ctx, struct gtm_operation *op)
{
    struct repl_own *own = repl__enter_state(ctx, REPL_SEALING);
    (void)op;
    own->source = REPL_NOBODY;
}

/* A replay may hang, or take far longer than forecast. So it is waited for without end only if
 * nobody else could take over, or if an operator has named that member for a failover. */
static int awaits_replay(const struct repl__turn *t, const struct gtm_operation *op, uint32_t ready,
                         uint64_t waited_ms)
{
    const struct repl_own *own = &t->change->own;
    uint32_t quick = ready & ~repl__replaying(t->view, ready);
    /* A catch-up sets own->next too, and a standby in the region gets one at any lag. */
    bool preferred = t->view->spec->prefers_region && !own->wanted[0] &&
                     repl__step_count(op, "catchup") &&
                     (repl__home_members(t->view) & repl_bit(own->next));
    bool asked = own->next >= 0 && !preferred;
    /* L1 in local.h. A standby may be unable to say what it holds until it has replayed that. */
    uint32_t near = repl__is_switchover(op) || asked ? 0 : repl__local_candidates(t->view);
    int slow = repl__furthest(t->view, near & repl__present(t->view));
    if (slow >= 0 && !(near & quick) && waited_ms <= NEAR_REPLAY_MS &&
        t->view->reports[slow]->db.role == REPL_STANDBY && !t->view->reports[slow]->trouble[0])
        return slow;
    bool another = repl__is_switchover(op) ? quick & repl_bit(own->named)
                                           : !asked && waited_ms > REPL_LATECOMER_MS &&
                                                 (quick & repl__candidates(t->view, own->named));
    return another ? REPL_NOBODY : repl__replay_to_await(t->view, own, ready);
}

/* Patroni restarts the old primary as a standby, and its server does not answer meanwhile. */
static bool is_being_restarted(const struct repl__turn *t, uint64_t waited_ms)
{
    const struct repl_report *old = repl_fresh_report(t->view, t->change->own.member);
    return old && old->db.role == REPL_STARTING &&
           waited_ms < repl_traits(t->view->spec)->self_repair_ms;
}

static enum gtm_check_result evaluate_seal(const struct repl__turn *t,
                                           const struct gtm_operation *op,
                                           struct gtm_step_check *check)
{
    struct repl__proof proof = repl__prove_seal(t->view, &t->change->own);
    uint32_t present = repl__present(t->view);
    char set[REPL_SET_BYTES], at[REPL_POSITION_BYTES];
    bool fenced = repl__step_count(op, "fence");
    bool lossy = repl__is_in_place(t) &&
                 !repl__is_switchover(op); /* nobody catches up from the old primary */
    const char *next = (t->view->spec->strict || lossy) && !fenced ? "fence" : "elect";
    int slow = awaits_replay(t, op, proof.sealed & present, check->waited_ms);
    if (slow >= 0) {
        repl__fmt(check->text, "%s %s", repl__name(t, slow),
                  proof.sealed & repl_bit(slow) ? "has disconnected, and still replays its log"
                                                : "has not said yet what it holds");
        return GTM_STEP_WAIT;
    }
    if (proof.complete &&
        (!lossy || !(present & ~proof.sealed) || check->waited_ms > REPL_LATECOMER_MS)) {
        repl__fmt(check->text, "fenced by %s; nothing beyond %s was acknowledged",
                  repl_set_text(t->view->spec, proof.sealed, set),
                  repl_position_label(t->view->spec, proof.need, at));
        return repl__step_done(check, next);
    }
    if (op->accept_loss && (proof.sealed || repl__has_own_writes(t->view, t->change->own.next)) &&
        ((!(present & ~proof.sealed) && repl__awaited_voter(t->view) < 0) ||
         check->waited_ms > REPL_LATECOMER_MS)) {
        repl__fmt(check->text, "disconnected from the old primary: only %s; the loss was accepted",
                  repl_set_text(t->view->spec, proof.sealed, set));
        /* A forecast of the loss holds only once the old primary has stopped. */
        return repl__step_done(check, fenced || !repl_guard_wanted(t->view->spec) ? next : "fence");
    }
    /* On a slow disk, a member gets there although its agent's calls time out. */
    uint32_t working = proof.sealed;
    if ((t->change->own.next >= 0 || t->change->own.lossless) && check->waited_ms <= SLOW_SEAL_MS)
        working |= present & repl_slow_disks(t->view);
    for (int m = 0; m < t->view->spec->members_count; m++)
        if ((present & repl_bit(m)) && !t->view->reports[m]->trouble[0])
            working |= repl_bit(m);
    if (repl__is_switchover(op) && is_being_restarted(t, check->waited_ms))
        working |= repl_bit(t->change->own.member);
    bool coming = repl__can_seal(t->view, working);
    bool all = !(working & ~proof.sealed & ~repl_bit(t->change->own.member));
    /* Its lease runs out meanwhile, but a loss is taken only when nothing better is to come. */
    if (!repl__is_switchover(op) && (all || check->waited_ms > REPL_LATECOMER_MS) &&
        (!coming || (all && (!fenced || lossy))) &&
        repl__within_rpo(t->view, &t->change->own, proof.sealed & present)) {
        repl__fmt(check->text,
                  "disconnected from the old primary: %s; what they may lack is within targets.rpo",
                  repl_set_text(t->view->spec, proof.sealed, set));
        return repl__step_done(check, fenced ? "elect" : "fence");
    }
    repl__explain_missing(t->view, coming ? proof.sealed : working, check->text);
    return coming || check->waited_ms <= REPL_MISSING_MS ? GTM_STEP_WAIT : GTM_STEP_STUCK;
}

static enum gtm_check_result await_seal(const struct repl__turn *t, const struct gtm_operation *op,
                                        struct gtm_step_check *check)
{
    enum gtm_check_result result = evaluate_seal(t, op, check);
    /* A seal only stops acknowledgements. In a strict group the old primary must not run at all. */
    gtm_invariant(result != GTM_STEP_DONE || !t->view->spec->strict ||
                      repl__step_count(op, "fence") || strcmp(check->next, "fence") == 0,
                  "a strict group elects only after the fence");
    return result;
}

/* A direct failover waits for the seal in a step of its own. */
static enum gtm_check_result check_seal(void *ctx, const struct gtm_operation *op,
                                        struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    if (!t->change->own.direct.timeline)
        return await_seal(t, op, check);
    repl__fmt(check->text, "the standbys are asked to disconnect from %s",
              repl__name(t, t->change->own.member));
    return repl__step_done(check, "direct");
}

static enum gtm_check_result check_direct(void *ctx, const struct gtm_operation *op,
                                          struct gtm_step_check *check)
{
    struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    return repl_is_direct_target(own, own->next) ? repl__check_takeover(t, check)
                                                 : await_seal(t, op, check);
}

/* --- the new epoch begins --- */

/* The report of the member whose promotions by hand may be in the history of `chosen`, or NULL.
 * That is `chosen` itself, or the earlier candidate that it has followed onto a timeline which
 * never became ACTIVE. */
static const struct repl_report *made_by_hand(const struct repl_view *view, int chosen)
{
    const struct repl_own *own = view->own;
    const struct repl_report *report = view->reports[chosen];
    if (!report->sound)
        return report;
    bool followed =
        report->db.position.timeline == own->timeline && own->history_timeline < own->timeline;
    if (!followed || !repl__has_own_writes(view, own->member))
        return NULL;
    /* A candidate that was sound on that timeline reached it by its agent's promotion. */
    report = view->reports[own->member];
    return report->known_timeline < own->timeline ? report : NULL;
}

/* From this commit on the chosen member counts as the primary, with these voters, whether or not it
 * ever hears of it. To promote another one, these voters must be sealed first. */
static void act_promote(void *ctx, struct gtm_operation *op)
{
    struct repl__turn *t = ctx;
    const struct repl_view *view = t->view;
    /* Only a step that has just chosen, by that member's report, leads here. */
    gtm_invariant(t->chosen >= 0 && view->reports[t->chosen], "a promotion follows a choice");
    repl__note_loss(t, op);
    const struct repl_report *old = view->reports[t->change->own.member];
    char losses[REPL_TEXT_BYTES] = "";
    if (!op->loses[0]) {
        bool other = op->accept_loss && old && repl__is_other_database(view, old->db.system_id);
        op->loses_writes =
            repl__explain_losses(view, t->chosen, t->change->own.state == REPL_HANDING, losses) ||
            other;
        repl__fmt(op->loses, "%s%s%s",
                  other ? "everything written to the old primary's other database" : "",
                  other && losses[0] ? "; " : "", losses);
    }
    if (op->loses_writes)
        t->change->own.named_loss_epoch = t->change->own.epoch;
    repl__note_undo(t, op);
    bool direct = repl_is_direct_target(&t->change->own, t->chosen);
    const struct repl_report *by_hand = made_by_hand(view, t->chosen);
    struct repl_own *own = repl__enter_state(t, REPL_PROMOTING);
    /* The last report of a primary that was lost a moment ago still looks fresh. */
    uint32_t healthy =
        repl__present(view) & ~(repl__epoch_report(t, own->member) ? 0 : repl_bit(own->member));
    healthy &= ~repl__rejoins_late(view, t->chosen) & ~repl__unusable_logs(view);
    struct repl_quorum quorum =
        direct ? repl__direct_quorum(own)
               : repl_quorum_of(view->spec, t->chosen, healthy & ~own->resting);
    const struct repl_database *db = &view->reports[t->chosen]->db;
    own->floor = direct ? repl__target_position(own, db) : db->position;
    own->timeline = direct ? own->direct.timeline : next_timeline(t);
    own->member = t->chosen;
    own->direct = (struct repl_direct){0};
    if (by_hand) {
        if (!own->twins_before || by_hand->known_timeline < own->twins_after)
            own->twins_after = by_hand->known_timeline;
        own->twins_before = own->timeline;
    }
    own->next = own->source = REPL_NOBODY;
    own->promotions++;
    /* A handover at a shutdown must not use up the cooldown. One from a slow primary does. */
    if (op->automatic && (!repl__is_switchover(op) || own->lossless))
        repl__note_failover(own, view->wall_ms);
    t->change->sync = (struct repl_sync){quorum, quorum, t->change->sync.version + 1, false};
    t->change->has_sync = true;
    snprintf(op->to, sizeof(op->to), "%s", repl__name(t, t->chosen));
    if (op->accept_loss) /* that consent was not about what the new one will acknowledge */
        repl__fmt(op->with, "a loss was accepted in epoch %" PRId64, own->epoch);
    op->accept_loss = own->unfenced = false;
}

/* The new primary has failed too, as the step's text says. */
static enum gtm_check_result try_another(const struct repl__turn *t, const struct gtm_operation *op,
                                         struct gtm_step_check *check)
{
    if (t->change->has_own) /* the view is of before this turn's acts */
        return GTM_STEP_WAIT;
    if (t->change->own.promotions >= PROMOTIONS_MAX)
        return GTM_STEP_STUCK;
    if (op->accept_loss || repl__can_seal(t->view, repl__present(t->view)))
        return repl__step_done(check, "claim");
    char why[REPL_TEXT_BYTES], missed[REPL_TEXT_BYTES];
    memcpy(why, check->text, sizeof(why));
    repl__explain_missing(t->view, repl__present(t->view), missed);
    repl__fmt(check->text, "%s; to try another, %s", why, missed);
    return check->waited_ms > REPL_MISSING_MS ? GTM_STEP_STUCK : GTM_STEP_WAIT;
}

static enum gtm_check_result check_promote(void *ctx, const struct gtm_operation *op,
                                           struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    const struct repl_report *report = repl_fresh_report(t->view, own->member);
    const char *name = repl__name(t, own->member);
    /* A direct target may write already, but the record of its promotion is a commit of its own. */
    if (report && repl__epoch_report(t, own->member) && t->view->own->state == REPL_PROMOTING &&
        report->db.role == REPL_PRIMARY && report->db.position.timeline == own->timeline &&
        report->db.stamped_epoch == own->epoch) {
        repl__fmt(check->text, "%s writes %s %" PRIu32, name, repl_traits(t->view->spec)->timeline,
                  own->timeline);
        return repl__step_done(check, "activate");
    }
    bool fails = report && report->trouble[0];
    repl__fmt(check->text, "%s: %s", name,
              !report ? "its agent is silent"
              : fails ? report->trouble
                      : "not a primary yet");
    uint32_t silent_ms =
        repl__is_switchover(op) && is_on_target(t) ? REPL_OVERDUE_MS : REPL_FRESH_MS;
    if (repl__is_silent(t->view, own->member, silent_ms) ||
        check->waited_ms > (fails ? REPL_LATECOMER_MS : PROMOTE_MS))
        return try_another(t, op, check);
    return GTM_STEP_WAIT;
}

static void act_activate(void *ctx, struct gtm_operation *op)
{
    struct repl__turn *t = ctx;
    struct repl_own *own = repl__enter_state(t, REPL_ACTIVE);
    (void)op;
    own->named = own->member;
    own->history = t->view->reports[own->member]->db.history;
    own->history_timeline = own->timeline;
    t->change->has_lineage = true;
}

static enum gtm_check_result check_activate(void *ctx, const struct gtm_operation *op,
                                            struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    repl__fmt(check->text, "%s holds epoch %" PRId64, op->to, t->change->own.epoch);
    bool pooled = t->change->own.pausing || repl__has_poolers(t->view, op);
    return repl__step_done(check, pooled ? "reconnect" : "cutover");
}

static enum gtm_check_result check_cutover(void *ctx, const struct gtm_operation *op,
                                           struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    bool named = t->world->named_epoch >= t->change->own.epoch;
    if (!named && repl_is_lost(t->view, check->text))
        return try_another(t, op, check);
    repl__fmt(check->text, "%s %s %s", t->world->node, named ? "answers" : "does not yet answer",
              op->to);
    return named ? repl__step_done(check, "verify") : GTM_STEP_WAIT;
}

static enum gtm_check_result check_verify(void *ctx, const struct gtm_operation *op,
                                          struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    const struct repl_report *report = repl__epoch_report(t, t->change->own.member);
    struct repl_quorum quorum = t->change->sync.database;
    bool armed = report && report->armed && report->sync_version == t->change->sync.version;
    char set[REPL_SET_BYTES];
    if (!armed && repl_is_lost(t->view, check->text))
        return try_another(t, op, check);
    if (armed && repl__is_switchover(op) && strcmp(op->from, op->to) == 0) {
        repl__fmt(check->text, "no standby could take over: %s is the primary again", op->to);
        return GTM_STEP_GIVE_UP;
    }
    if (armed && t->change->own.wanted[0] && !is_on_target(t)) {
        repl__fmt(check->text,
                  "it was to end on %s, which could not take over; %s is the primary instead, and "
                  "writes go on: gtmctl replication show %s",
                  t->change->own.wanted, op->to, t->view->spec->name);
        return GTM_STEP_GIVE_UP;
    }
    if (!report)
        repl__fmt(check->text, "the agent of %s is silent", op->to);
    else if (!quorum.acks)
        repl__fmt(check->text, "writes go on%s",
                  t->view->spec->acks ? " without a synchronous standby" : "");
    else
        repl__fmt(check->text, "writes %s %u of %s", armed ? "are held by" : "wait for",
                  quorum.acks, repl_set_text(t->view->spec, quorum.voters, set));
    return armed ? repl__step_done(check, NULL) : GTM_STEP_WAIT;
}

/* --- the tables --- */

/* clang-format off */
#define ELECTS "Chooses a member that holds every acknowledged write: the one asked for, else the old primary of a switchover, else one in the same region if the configuration prefers that, else the furthest."
#define SHARED_STEPS(elects, look_elect, verify_ms) \
    {"seal", "Standbys disconnect from the old primary, and report what they hold. Once N - W + 1 synchronous standbys have done so, it can acknowledge nothing more.", \
     "elect fence direct", REPLAY_MS, act_seal, check_seal, undo_operation, repl__forecast_replay}, \
    {"direct", "Waits for the fencing when a claim has let a member promote itself. If that member does not within ten seconds, the next epoch fences it too.", \
     "promote claim elect fence", REPLAY_MS, NULL, check_direct, NULL, NULL}, \
    {"fence", "Where fencing by quorum is not enough: the old primary's agent says that it has stopped, or gtm waits until its write lease has expired.", \
     "elect seal", REPL_MISSING_MS, NULL, repl__check_fence, undo_operation, repl__forecast_fence}, \
    {"elect", elects, \
     "promote catchup", REPL_MISSING_MS, NULL, look_elect, undo_operation, NULL}, \
    {"catchup", "The chosen member fetches what it lacks from another disconnected standby, for a minute at most, or from a log voter.", \
     "seal", 0, repl__act_catch_up, repl__check_catch_up, undo_operation, NULL}, \
    {"promote", "The chosen member gets its synchronous standbys, then a timeline of its own; the others follow it. No way back from here: if it fails, the next epoch fences it.", \
     "activate claim", 2 * PROMOTE_MS, act_promote, check_promote, NULL, repl__forecast_server}, \
    {"activate", "The epoch and its history go into the lineage.", \
     "cutover reconnect", 0, act_activate, check_activate, NULL, NULL}, \
    {"reconnect", "Poolers point at the new primary, and let their clients go on. Not waited for beyond two seconds and four commits in etcd.", \
     "cutover", 0, repl__act_reconnect, repl__check_reconnect, NULL, repl__forecast_commit}, \
    {"cutover", "Each node answers the writer's name with the new primary; the first that does ends the step.", \
     "verify claim", VERIFY_MS, NULL, check_cutover, NULL, repl__forecast_commit}, \
    {"verify", "The synchronous standbys hold the new primary's first write.", \
     "end claim", verify_ms, NULL, check_verify, NULL, repl__forecast_voter}

static const struct gtm_step_kind failover_steps[] = {
    {"confirm", "Its own agent finds the primary down, or most regions have had no answer for failover.after; and no standby hears from it.",
     "gate approve", 0, NULL, repl__check_confirm, undo_operation, NULL},
    {"approve", "The failover may not begin automatically, and waits for an operator. Ends when the primary is seen healthy.",
     "gate", 0, NULL, repl__check_approve, undo_operation, NULL},
    {"gate", "Rules, mode and cool-down allow it; a target is available, and so are the standbys that fencing needs.",
     "claim", 0, NULL, repl__check_gate, undo_operation, NULL},
    {"claim", "Takes the next epoch, if all that the safety checks read is still true. In a direct failover, the furthest standby is also asked to promote itself once both synchronous standbys have disconnected.",
     "seal", 0, act_claim, check_claim, undo_operation, repl__forecast_commit},
    SHARED_STEPS(ELECTS, repl__check_elect, VERIFY_MS),
};
static const struct gtm_step_kind switchover_steps[] = {
    {"gate", "The rules allow it, the primary works, and the target streams from it.",
     "prepare", 0, NULL, repl__check_gate, undo_operation, NULL},
    {"prepare", "The primary makes a checkpoint and the target catches up, while writes go on. Gives up after ten minutes.",
     "claim pause", 0, NULL, repl__check_prepare, undo_operation, repl__forecast_replay},
    {"pause", "Poolers hold new transactions back, and open ones end. After two seconds and four commits in etcd it goes on anyway.",
     "claim", 0, repl__act_pause, repl__check_pause, undo_operation, repl__forecast_commit},
    {"claim", "Takes the next epoch. In a direct handover, the target is also asked to promote itself once it has the last record.",
     "handover seal", 0, act_claim, check_claim, undo_operation, repl__forecast_commit},
    {"handover", "The primary ends its sessions and stops, and the target gets its last record. After ten seconds the primary is fenced instead, unless MySQL or MariaDB is sending a large commit; if the target is silent, the old primary takes the writes again.",
     "promote seal claim", 0, NULL, repl__check_handover, undo_operation, repl__forecast_server},
    SHARED_STEPS(ELECTS, repl__check_elect, VERIFY_MS),
};
static const struct gtm_step_kind undo_steps[] = {
    {"gate", "Two people have asked for it, the delayed member has not replayed the transaction, and the old primary can be fenced.",
     "replay", 0, NULL, repl__check_gate, undo_operation, NULL},
    {"replay", "The delayed member replays up to the transaction, and keeps the WAL after it. Writes go on meanwhile.",
     "claim", 0, NULL, repl__check_replay, undo_operation, NULL},
    {"claim", "Takes the next epoch.",
     "seal", 0, act_claim, check_claim, undo_operation, repl__forecast_commit},
    /* The synchronous standbys are rewound before they hold a write. */
    SHARED_STEPS("Chooses the delayed member, which stands before the transaction. If its promotion has failed, another member goes on without the undo.", repl__check_elect_delayed, REPLAY_MS),
};
/* clang-format on */

const struct gtm_machine repl_failover = {"failover", "confirm", failover_steps,
                                          sizeof(failover_steps) / sizeof(failover_steps[0])};
const struct gtm_machine repl_switchover = {"switchover", "gate", switchover_steps,
                                            sizeof(switchover_steps) / sizeof(switchover_steps[0])};
const struct gtm_machine repl_undo = {"undo", "gate", undo_steps,
                                      sizeof(undo_steps) / sizeof(undo_steps[0])};
