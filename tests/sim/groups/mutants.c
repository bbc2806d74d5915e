/* SPDX-License-Identifier: Apache-2.0
 *
 * Mistakes that the core could have, made by changing what goes into it or comes out. Those of
 * commits are in store.c.
 */
#include "tests/sim/groups/world.h"

#include <string.h>

const struct mutant_kind mutant_kinds[] = {
    {"u1-copies-delayed", M_COPIES_DELAYED, DELAY_HOLDS, 2},
    {"u1-forgets-hold", M_FORGETS_HOLD, DELAY_HOLDS, 400},
    {"u2-no-min-delay", M_NO_MIN_DELAY, DELAY_HOLDS, 471},
    {"u3-resumes-all", M_UNDO_RESUMES_ALL, UNDO_EXACT, 33},
    {"u4-unfenced", M_UNDO_UNFENCED, PROOF, 103},
    {"promotes-unasked", M_PROMOTES_UNASKED, ONE_WRITER, 1},
    {"deposed-goes-on", M_GOES_ON_ALONE, NO_OVERLAP, 27},
    {"own-unguarded", M_OWN_UNGUARDED, EPOCHS_RISE, 1913},
    {"elects-laggard", M_ELECTS_LAGGARD, NOTHING_LOST, 501},
    {"small-seal-loses", M_SMALL_SEAL, NOTHING_LOST, 17},
    {"next-at-once", M_NEXT_AT_ONCE, ONE_PROMOTION, 118},
    {"minority-commits", M_MINORITY_COMMITS, MAJORITY, 186},
    {"small-seal", M_SMALL_SEAL, PROOF, 17},
    {"follows-blindly", M_FOLLOWS_BLINDLY, LINEAGE, 525},
    {"names-early", M_NAMES_EARLY, NAMES, 1},
    {"no-bound", M_NO_BOUND, BOUNDED, 67},
    {"no-cool-down", M_NO_COOL_DOWN, COOL_DOWN, 12},
    {"own-clock", M_OWN_CLOCK, COOL_DOWN, 12},
    {"abort-cools", M_ABORT_COOLS, COOL_DOWN, 35},
    {"silence-is-death", M_SILENCE_IS_DEATH, NO_FALSE_ALARM, 175},
    {"waits-for-old", M_WAITS_FOR_OLD, RECOVERY_TIME, 30},
    {"wrong-order", M_WRONG_ORDER, SEAL_MEETS, 1829},
    {"not-settled", M_NOT_SETTLED, SEAL_MEETS, 53},
    {"sync-unguarded", M_SYNC_UNGUARDED, EPOCHS_RISE, 22},
    {"drops-voters", M_GOES_ON_ALONE, KEY_FIRST, 90},
    {"no-fence", M_NO_FENCE, FENCED, 14},
    {"eager-rebuild", M_EAGER_REBUILD, LAST_COPIES, 5164},
    {"owner-only", M_OWNER_ONLY, TAKE_OVER, 21},
    {"shared-loop", M_SHARED_LOOP, STORM, 125},
    {"begin-unguarded", M_BEGIN_UNGUARDED, ONE_OPERATION, 41},
    {"no-pairs", M_NO_PAIRS, ALLOWED, 666},
    {"no-rebuild", M_NO_REBUILD, WHOLE, 1},
    {"no-brake", M_NO_BRAKE, BRAKED, 3},
    {"guard-spares", M_GUARD_SPARES, STRICT, 119},
    {"short-wait", M_SHORT_WAIT, STRICT, 1997},
    {"all-held", M_ALL_HELD, LOSS, 126},
    {"any-rpo", M_ANY_RPO, LOSS, 613},
    {"no-promises", M_NO_PROMISES, STORE_LOSS, 614},
    {"false-promises", M_FALSE_PROMISES, GRANT_ENDS, 114},
    {"controller-grants", M_CONTROLLER_GRANTS, GRANT_LASTS, 58},
    {"any-plan", M_ANY_PLAN, APPROVAL, 154},
    {"endless-pause", M_ENDLESS_PAUSE, POOLED, 5606},
    {"long-wait", M_LONG_WAIT, STRICT_TIME, 277},
    {"no-tether", M_NO_TETHER, LOSS, 657},
    {"all-watched", M_ALL_WATCHED, LOSS, 906},
    {"hasty", M_HASTY, SITS_OUT, 48},
    {"ages-from-arrival", M_AGES_FROM_ARRIVAL, FRESH_EVIDENCE, 6},
    {"no-veto", M_NO_VETO, VETO, 44},
    {"no-recall", M_NO_RECALL, KEPT, 155},
    {"unknown-is-back", M_UNKNOWN_IS_BACK, STAYS_LOST, 35},
    {"any-target", M_ANY_TARGET, ON_TARGET, 202},
    {"no-way-back", M_NO_WAY_BACK, GOES_BACK, 182},
    {"k1-gap", M_KEEPS_FROM_FORK, NO_GAP, 22},
    {"k1-in-memory", M_KEEPS_IN_MEMORY, NOTHING_LOST, 476},
    {"k2-keeps-for-old", M_KEEPS_FOR_OLD, NOTHING_LOST, 1993},
    {"k3-not-replayed", M_SEALS_WITHOUT_KEEPER, NOTHING_LOST, 15},
    {"k3-not-ended", M_SEALS_BESIDE_KEEPER, SEAL_IS_FINAL, 90},
    {"k4-counts-twice", M_COUNTS_TWICE, SEAL_MEETS, 19},
    {"seals-at-replay", M_SEALS_AT_REPLAY, NOTHING_LOST, 81},
    {"h1-heir-untold", M_HEIR_UNTOLD, NOTHING_LOST, 174},
    {"h2-follows-heir", M_FOLLOWS_HEIR, HEIR_MEETS, 174},
    {"h3-drops-old", M_RECORD_DROPS_OLD, SEAL_MEETS, 4},
    {"h4-claim-undone", M_CLAIM_UNDONE, NOTHING_LOST, 1442},
    {"t1-heir-untold", M_TAKES_OVER_UNTOLD, NOTHING_LOST, 1074},
    {"t2-old-is-a-seal", M_OLD_IS_A_SEAL, NOTHING_LOST, 7730},
    {"t3-drops-sponsor", M_RECORD_DROPS_SPONSOR, SEAL_MEETS, 90},
    {"t4-elects-another", M_ELECTS_BESIDE_HEIR, ONE_PROMOTION, 500},
    {"t5-void-by-silence", M_VOID_BY_SILENCE, NOTHING_LOST, 91},
    {"l1-prefers-furthest", M_PREFERS_FURTHEST, STAYS_LOCAL, 167},
    {"l1-forgets-overdue", M_FORGETS_OVERDUE, STAYS_LOCAL, 195},
    {"l2-unconfined", M_UNCONFINED, ASKS_TO_LEAVE, 226},
    {"l2-leaves-unasked", M_LEAVES_UNASKED, ASKS_TO_LEAVE, 226},
    {"l3-far-is-a-seal", M_FAR_IS_A_SEAL, NOTHING_LOST, 1161},
    {"ignores-ahead", M_IGNORES_AHEAD, NO_REWIND, 427},
    {"v1-elects-log-voter", M_ELECTS_LOG_VOTER, ALLOWED, 52},
    {"v1-skips-fetch", M_SKIPS_FETCH, NOTHING_LOST, 52},
    {"v2-never-torn", M_NEVER_TORN, SEAL_MEETS, 3553},
    {"v2-stops-fencing", M_STOPS_FENCING, LOG_KEPT, 23},
    {"v3-deletes-unasked", M_DELETES_UNASKED, LOG_KEPT, 23},
    {"v4-cuts-too-much", M_CUTS_TOO_MUCH, LOG_KEPT, 1143},
    {"v4-keeps-tail", M_KEEPS_TAIL, NO_GAP, 1143},
    {"v5-leaves-gap", M_LEAVES_GAP, LOG_KEPT, 422},
    {"votes-while-sealed", M_VOTES_WHILE_SEALED, PROOF, 36},
    {"m1-ignores-errant", M_IGNORES_ERRANT, ERRANT, 9},
    {"m2-no-lock-out", M_NO_LOCK_OUT, SEAL_MEETS, 6},
    {"m3-forgets-findings", M_FORGETS_FINDINGS, DOORS_NAMED, 1782},
    {"m3-ignores-switch", M_IGNORES_SWITCH, DOORS_NAMED, 1782},
    {"m3-trusts-killed-beat", M_TRUSTS_KILLED_BEAT, SEAL_MEETS, 465},
    {"m4-ignores-forgot", M_IGNORES_FORGOT, NOTHING_LOST, 24},
    {"m4-trusts-old-report", M_TRUSTS_OLD_REPORT, NOTHING_LOST, 3912},
    {"hides-purge", M_HIDES_PURGE, RECOVERY_TIME, 240},
    {"ahead-is-behind", M_AHEAD_IS_BEHIND, RECOVERY_TIME, 6},
    {"truncates-early", M_TRUNCATES_EARLY, SOUND, 132},
    {"trusts-snapshot", M_TRUSTS_SNAPSHOT, NOTHING_LOST, 210},
    {"starts-snapshot", M_STARTS_SNAPSHOT, NOTHING_LOST, 5136},
};
const int mutant_kinds_count = LENGTH(mutant_kinds);

static struct repl_spec spec;

/* It neither looks for itself, nor asks when anything was observed. */
static void age_from_arrival(struct repl_view *view)
{
    static struct repl_probe_vote votes[REGIONS];
    for (int r = 0; r < REGIONS; r++) {
        votes[r] = view->votes[r];
        votes[r].clock_run = 0;
    }
    view->votes = votes;
    view->probe = (struct repl_probe){0};
    memset(view->late_ms, 0, sizeof(view->late_ms));
}

static void mislead_on_silence(struct repl_world *world, struct repl_view *view)
{
    static struct repl_report report;
    static struct repl_own own;
    static struct gtm_operation op;
    int primary = view->own->member;
    bool unknown =
        view->own->epoch && !repl_is_lost(view, NULL) && !repl_fresh_report(view, primary);
    if (sim.mutant == M_HASTY) {
        spec = sim.spec;
        spec.after_ms = REPL_SILENT_MS;
        view->spec = &spec;
    }
    if (sim.mutant == M_AGES_FROM_ARRIVAL)
        age_from_arrival(view);
    if (sim.mutant == M_NO_VETO && primary >= 0)
        view->heard_ms[primary] = 0;
    if (sim.mutant == M_UNKNOWN_IS_BACK && unknown) {
        report =
            (struct repl_report){.epoch = view->own->epoch, .sound = true, .db.role = REPL_PRIMARY};
        view->reports[primary] = &report;
        view->heard_ms[primary] = view->now_ms;
        view->votes_count = 0;
    }
    own = *view->own;
    own.revocable &= sim.mutant != M_NO_RECALL;
    if (sim.mutant == M_ANY_TARGET)
        own.wanted[0] = '\0';
    /* It gives up on a silent heir at once, as on a target that cannot have promoted itself. */
    if (sim.mutant == M_CLAIM_UNDONE && own.state == REPL_HANDING &&
        !repl_fresh_report(view, own.next)) {
        own.direct = (struct repl_direct){0};
        world->op_heard_ms = 1;
    }
    if (sim.mutant == M_OLD_IS_A_SEAL && own.direct.timeline == own.timeline)
        own.direct.fork = (struct repl_position){0};
    if (sim.mutant == M_ELECTS_BESIDE_HEIR && own.direct.fork.timeline &&
        repl_is_direct_target(&own, own.next) && !repl_fresh_report(view, own.next)) {
        own.direct = (struct repl_direct){0};
        own.next = REPL_NOBODY;
    }
    view->own = &own;
    if (sim.mutant == M_NO_WAY_BACK && world->op) {
        gtm_operation_copy(&op, world->op);
        op.from[0] = '\0';
        world->op = &op;
    }
}

static void mislead(struct repl_world *world, struct repl_view *view)
{
    static struct repl_sync sync;
    switch (sim.mutant) {
    case M_SMALL_SEAL:
        sync = *view->sync;
        if (view->own->state == REPL_SEALING && sync.seal.acks)
            sync.seal.acks = repl_count(sync.seal.voters);
        view->sync = &sync;
        break;
    case M_NO_BOUND:
        world->op_heard_ms = view->now_ms;
        break;
    case M_NO_COOL_DOWN:
        spec = sim.spec;
        spec.cooldown_ms = 0;
        view->spec = &spec;
        break;
    case M_SHORT_WAIT:
        world->op_heard_ms -= (view->now_ms - world->op_heard_ms) / 2;
        break;
    case M_LONG_WAIT:
        world->op_heard_ms += (view->now_ms - world->op_heard_ms) / 4;
        break;
    case M_ANY_RPO:
        spec = sim.spec;
        spec.rpo_ms *= 100;
        view->spec = &spec;
        break;
    case M_NO_PAIRS:
        spec = sim.spec;
        for (int m = 0; m < sim.members; m++)
            spec.members[m].successors = repl_bit(sim.members) - 1;
        view->spec = &spec;
        break;
    default:
        if (sim.mutant >= M_HASTY)
            mislead_on_silence(world, view);
        break;
    }
}

static bool spoil(const struct repl_view *view, struct repl_change *change)
{
    struct repl_own *own = &change->own;
    bool promotes = change->has_own && change->has_sync && own->state == REPL_PROMOTING;
    if (sim.mutant == M_WAITS_FOR_OLD && promotes)
        return view->reports[view->own->member]->epoch == own->epoch;
    for (int m = 0; sim.mutant == M_ELECTS_LAGGARD && promotes && m < sim.members; m++)
        if (view->reports[m] && view->reports[m]->sealed) {
            own->member = m;
            own->floor = view->reports[m]->db.position;
            change->sync.seal = change->sync.database = repl_quorum_of(view->spec, m, UINT32_MAX);
        }
    if (sim.mutant == M_RECORD_DROPS_OLD && promotes && view->own->direct.timeline &&
        repl_count(change->sync.seal.voters) > 1)
        change->sync.seal.voters = change->sync.database.voters &= ~repl_bit(view->own->member);
    const struct repl_position fork = view->own->direct.fork;
    if (sim.mutant == M_RECORD_DROPS_SPONSOR && promotes && fork.timeline &&
        repl_is_direct_target(view->own, own->member))
        change->sync.seal.voters = change->sync.database.voters = repl_bit(view->own->member);
    if (sim.mutant == M_VOID_BY_SILENCE && fork.timeline && own->state == REPL_SEALING) {
        own->direct = (struct repl_direct){0};
        own->timeline = fork.timeline;
    }
    /* "Grow: the database first; shrink: the key first", with W unchanged. */
    const struct repl_sync *was = view->sync;
    struct repl_sync *sync = &change->sync;
    if (sim.mutant != M_WRONG_ORDER || change->has_own || !was->seal.acks ||
        !repl_quorum_same(was->seal, was->database))
        return true;
    if (sync->version == was->version)
        *sync = (struct repl_sync){was->seal, sync->seal, was->version + 1, false};
    else
        *sync = (struct repl_sync){sync->database, was->database, was->version, false};
    return true;
}

bool mutant_decide(const struct repl_world *world, struct repl_change *ret)
{
    if (!sim.mutant)
        return __real_repl_decide(world, ret);
    if ((sim.mutant == M_SHARED_LOOP && suffers(sim.host, F_STORM)) ||
        (sim.mutant == M_OWNER_ONLY && world->op && strcmp(world->op->owner, world->node) != 0))
        return false;
    struct repl_world misled = *world;
    struct repl_view view = *world->view;
    const struct repl_own *own = view.own;
    misled.view = &view;
    mislead(&misled, &view);
    mislead_on_regions(&view);
    mislead_on_log_voters(&view);
    if (sim.mutant == M_UNDO_UNFENCED && own->undo.runs && !own->promotions && world->op &&
        strcmp(gtm_operation_step(world->op), "seal") == 0) {
        static struct gtm_operation op;
        gtm_operation_copy(&op, world->op);
        memcpy(op.steps[op.steps_count - 1].name, "elect", sizeof("elect"));
        misled.op = &op;
    }
    if (__real_repl_decide(&misled, ret))
        return spoil(&view, ret);
    if (sim.mutant == M_SILENCE_IS_DEATH && !repl_fresh_report(&view, own->member)) {
        struct repl_plan plan;
        struct repl_request request = {.machine = &repl_failover, .automatic = true, .force = true};
        return repl_begin(world, &request, &plan, ret);
    }
    if (sim.mutant != M_NEXT_AT_ONCE || own->state != REPL_PROMOTING ||
        !suffers(own->member, F_PROMOTES_LATE))
        return false;
    ret->own = *own;
    ret->own.member = (own->member + 1) % sim.members;
    ret->has_own = true;
    return true;
}

/* The agent's own assertions would stop this one, so it is made on the way to the driver. */
void mutant_action(int m, struct repl_action *action)
{
    if (sim.mutant == M_PROMOTES_UNASKED && action->kind == REPL_DO_FOLLOW &&
        sim.state_files[m].state == REPL_PROMOTING && one_in(2)) {
        action->kind = REPL_DO_PROMOTE;
        action->quorum = (struct repl_quorum){0};
    }
}

REAL(repl_pooler_next);
enum repl_pooler_action __wrap_repl_pooler_next(struct repl_pooler_runtime *runtime,
                                                const struct repl_view *view,
                                                const struct repl_pooler *pooler,
                                                struct repl_pooler_report *ret_report)
{
    if (sim.mutant == M_ENDLESS_PAUSE)
        runtime->held_ms = 0;
    return __real_repl_pooler_next(runtime, view, pooler, ret_report);
}

static void act_wrongly(const struct repl_view *view, const struct repl_database *db,
                        struct repl_action *action)
{
    if (sim.mutant == M_GOES_ON_ALONE && db->role == REPL_PRIMARY && !view->linked_ms) {
        action->kind = db->quorum.acks ? REPL_DO_ARM : REPL_DO_NOTHING;
        action->quorum = (struct repl_quorum){0};
    }
    if ((sim.mutant == M_NO_FENCE && action->kind == REPL_DO_KILL) ||
        (sim.mutant == M_NO_REBUILD && action->kind == REPL_DO_REBUILD))
        action->kind = REPL_DO_NOTHING;
    if (sim.mutant == M_COPIES_DELAYED && action->kind == REPL_DO_REPLAY && action->member >= 0)
        action->kind = REPL_DO_REWIND;
    if (sim.mutant == M_EAGER_REBUILD && action->kind == REPL_DO_REWIND)
        action->kind = REPL_DO_REBUILD;
}

/* Returns the view that the agent goes by. */
static const struct repl_view *mislead_on_keepers(const struct repl_view *view, int me,
                                                  struct repl_database *db)
{
    static struct repl_view misled;
    static struct repl_sync sync;
    const struct repl_own *own = view->own;
    if (sim.mutant == M_KEEPS_FOR_OLD && own->state >= REPL_PROMOTING) {
        db->keeper.member = own->member;
        db->keeper.timeline = own->timeline;
    }
    db->keeper.holds &= sim.mutant != M_SEALS_WITHOUT_KEEPER;
    db->keeper.runs &= sim.mutant != M_SEALS_BESIDE_KEEPER || own->state != REPL_SEALING;
    if (sim.mutant == M_SEALS_AT_REPLAY && own->state == REPL_SEALING)
        db->received = db->position;
    if (sim.mutant == (own->state == REPL_HANDING ? M_HEIR_UNTOLD : M_TAKES_OVER_UNTOLD) &&
        repl_is_direct_target(own, me)) {
        db->sponsor_epoch = own->epoch;
        db->sponsor_end = db->position;
    }
    if (sim.mutant != M_COUNTS_TWICE || own->member == me || view->sync->database.acks < 2)
        return view;
    misled = *view;
    sync = *view->sync;
    sync.database.acks = 1;
    misled.sync = &sync;
    return &misled;
}

static void keep_wrongly(const struct repl_view *view, int me, const struct repl_database *db,
                         struct repl_action *action)
{
    const struct repl_own *own = view->own;
    if (sim.mutant == M_KEEPS_FROM_FORK && action->kind == REPL_DO_KEEP)
        action->start = action->fork;
    if (sim.mutant == M_KEEPS_FOR_OLD && action->kind == REPL_DO_KEEP &&
        own->state == REPL_PROMOTING && own->named != me) {
        action->member = own->named;
        action->timeline = action->start.timeline;
    }
    if (sim.mutant != M_FOLLOWS_HEIR || !repl_is_direct_target(own, own->next))
        return;
    if (action->kind == REPL_DO_PROMOTE)
        action->quorum.voters = own->direct.voters;
    if (me != own->next && db->role == REPL_STANDBY && action->kind != REPL_DO_SAVE_STATE) {
        action->kind = db->upstream == own->next ? REPL_DO_NOTHING : REPL_DO_FOLLOW;
        action->member = own->next;
    }
}

void mutant_member_next(struct repl_runtime *runtime, const struct repl_view *view, int me,
                        struct repl_database *db, struct repl_action *ret_action,
                        struct repl_report *ret_report)
{
    if (sim.mutant == M_NOT_SETTLED)
        db->settled = true;
    if (sim.mutant == M_FOLLOWS_BLINDLY && !db->writer)
        runtime->saved.tainted = false;
    if (sim.mutant == M_ALL_WATCHED)
        db->quiet_ms = 0;
    db->braked |= sim.mutant == M_NO_BRAKE;
    db->errant &= sim.mutant != M_IGNORES_ERRANT;
    db->lost_log &= sim.mutant != M_IGNORES_FORGOT;
    for (int m = 0; sim.mutant && m < sim.members; m++) {
        if (sim.mutant == M_ALL_HELD)
            db->followers[m].held_ms = view->boot_ms;
        if (sim.mutant == M_NO_PROMISES || sim.mutant == M_FALSE_PROMISES)
            db->followers[m].acked_ms = sim.mutant == M_NO_PROMISES ? 0 : view->boot_ms;
    }
    if (sim.mutant >= M_KEEPS_FROM_FORK)
        view = mislead_on_keepers(view, me, db);
    __real_repl_member_next(runtime, view, me, db, ret_action, ret_report);
    if (sim.mutant >= M_KEEPS_FROM_FORK)
        keep_wrongly(view, me, db, ret_action);
    if (sim.mutant)
        act_wrongly(view, db, ret_action);
    ret_report->set_back &= sim.mutant != M_TRUSTS_SNAPSHOT;
    if (sim.mutant == M_STARTS_SNAPSHOT)
        ret_action->must_hold = (struct repl_position){0};
    vote_wrongly(view, me, ret_action, ret_report);
}
