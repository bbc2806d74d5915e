/* SPDX-License-Identifier: Apache-2.0
 *
 * The invariants that hold at all times, judged by what the databases hold and do, never by a
 * report. Those with a time limit are in schedules.c.
 */
#include "tests/sim/groups/delay.h"
#include "tests/sim/groups/mysql.h"

#include <string.h>

#define FENCE_MS 8000u   /* with the longest pause between two tries */
#define STEP_MS  125000u /* the longest bound of a step in which nobody works */

const char *const invariant_words[RUNAWAY + 1] = {
    "sound",         "one-writer",  "no-overlap",     "epochs-rise",    "nothing-lost",
    "one-promotion", "majority",    "proof",          "lineage",        "names",
    "bounded",       "cool-down",   "no-false-alarm", "recovery-time",  "seal-meets",
    "key-first",     "fenced",      "last-copies",    "take-over",      "storm",
    "one-operation", "allowed",     "whole",          "braked",         "strict",
    "loss",          "store-loss",  "grant-ends",     "grant-lasts",    "approval",
    "strict-time",   "pooled",      "sits-out",       "fresh-evidence", "veto",
    "kept",          "stays-lost",  "on-target",      "goes-back",      "no-gap",
    "seal-is-final", "heir-meets",  "stays-local",    "asks-to-leave",  "no-rewind",
    "log-kept",      "delay-holds", "undo-exact",     "errant",         "doors",
    "story",         "runaway"};

/* What one member has acknowledged in one epoch: its log up to `index`. */
struct reign {
    int member, index;
    int64_t epoch;
    uint16_t id;
    uint32_t began_at;
};

static struct {
    int reigns_count, requests_count;
    int64_t waived_below;    /* an operator has given up what earlier epochs acknowledged */
    int64_t lineage;         /* its last row */
    int8_t promoted[EPOCHS]; /* the member + 1 */
    uint64_t keyed[MEMBERS]; /* by acks: each set of voters that `sync` has asked for */
    int8_t heirs[EPOCHS];    /* the same, of direct moves, and the sponsor of each */
    int8_t sponsors[EPOCHS];
    int heir, sponsor;    /* of the last */
    uint32_t active;      /* members that have been ACTIVE */
    uint32_t promoted_at; /* automatically */
    uint32_t moved_at, rogue_since[MEMBERS];
    int64_t claim_intent; /* the spec at the last claim */
    bool restored; /* and not borne out or founded anew: the store may say what is long over */
} seen;
static struct reign reigns[EPOCHS];
static struct {
    char id[GTM_OPERATION_ID_BYTES];
    bool accepts_loss, names, unfenced;
} requests[EPOCHS];

void check_begin(void)
{
    memset(&seen, 0, sizeof(seen));
    check_fence_begin();
    check_silence_begin();
}

static bool holds(int m, const struct reign *reign)
{
    const struct log *log = sim.db[m].log;
    return log->length > reign->index && log->records[reign->index].id == reign->id;
}

/* A primary must have it in its server; for a voter its keeper will do. */
static bool keeps(int m, const struct reign *reign)
{
    return holds(m, reign) || keeper_has(m, reign->index, reign->id);
}

/* It has ended with its writer's memory, and a restored store has no word on that. */
static bool is_forgotten(const struct reign *reign)
{
    return sim.in_memory && struck(F_RESTORE) && !holds(reign->member, reign);
}

static void must_hold_all(int m, int64_t epoch)
{
    for (const struct reign *r = reigns; r < reigns + seen.reigns_count; r++)
        if (r->epoch <= epoch && r->epoch >= seen.waived_below && !holds(m, r) && !is_forgotten(r))
            sim_fail(NOTHING_LOST, "%s lacks record %d, which %s acknowledged in epoch %d",
                     sim_name(m), r->index + 1, sim_name(r->member), (int)r->epoch);
}

/* No seal may consist of voters who lack the last acknowledged write. A tainted voter never reports
 * a seal, and may lack the write: one that is promoted by hand takes its own WAL for its keeper's.
 */
static void check_seal_meets(void)
{
    const struct repl_quorum seal = sim.head->sync->seal;
    const struct repl_own *own = sim.head->own;
    if (!seal.acks || !seen.reigns_count || seen.restored)
        return;
    const struct reign *last = &reigns[seen.reigns_count - 1];
    if (!holds(last->member, last))
        return;
    uint32_t timeline = sim.db[last->member].log->records[last->index].timeline;
    bool inherited = timeline == own->direct.timeline;
    if (!inherited && (last->member != own->member || timeline != own->timeline))
        return;
    /* The sponsor is a seal without the heir: by itself, or together with the old primary. */
    if (inherited && !keeps(seen.sponsor, last) && sim.db[seen.sponsor].log->length)
        sim_fail(HEIR_MEETS, "%s lacks record %d of its heir, and would be a seal",
                 sim_name(seen.sponsor), last->index + 1);
    unsigned lacking = 0;
    for (int m = 0; m < sim.members; m++)
        lacking += has(seal.voters & ~sim.put_back, m) && sim.db[m].log->length &&
                   !keeps(m, last) && !sim.state_files[m].tainted &&
                   !(sim.mysql && mysql_has_forgotten(m)) &&
                   !(sim.spec.members[m].log && sim.db[m].torn);
    if (lacking + seal.acks > repl_count(seal.voters))
        sim_fail(SEAL_MEETS, "%u voters lack record %d, and would be a seal", lacking,
                 last->index + 1);
}

void check_acknowledged(int m, int index)
{
    const struct database *db = &sim.db[m];
    struct record record = db->log->records[index];
    struct reign *mine = NULL;
    for (struct reign *r = reigns; r < reigns + seen.reigns_count; r++) {
        if (r->epoch == db->epoch && r->member == m)
            mine = r;
        else if (r->epoch == db->epoch)
            sim_fail(ONE_WRITER, "%s and %s acknowledge in epoch %d", sim_name(r->member),
                     sim_name(m), (int)r->epoch);
        else if (r->epoch > db->epoch && db->epoch >= seen.waived_below &&
                 database_written_at(record) > r->began_at)
            sim_fail(NO_OVERLAP, "%s acknowledges a new write in epoch %d after %s has in %d",
                     sim_name(m), (int)db->epoch, sim_name(r->member), (int)r->epoch);
    }
    must_hold_all(m, db->epoch);
    check_kept(m, record);
    if (!mine && seen.reigns_count == EPOCHS)
        return;
    if (!mine) {
        TRACE("%s: acknowledges in epoch %d", sim_name(m), (int)db->epoch);
        mine = &reigns[seen.reigns_count++];
        *mine = (struct reign){.member = m, .epoch = db->epoch, .began_at = sim.now};
    }
    mine->index = index;
    mine->id = record.id;
    sim.acked_at = sim.now;
    sim.acked_by = m;
    check_seal_meets();
}

void check_request(const struct gtm_operation *op, const struct repl_request *request,
                   bool unfenced)
{
    if (seen.requests_count == LENGTH(requests))
        return;
    memcpy(requests[seen.requests_count].id, op->id, sizeof(op->id));
    requests[seen.requests_count].unfenced = unfenced;
    requests[seen.requests_count].names = request->to != NULL;
    requests[seen.requests_count++].accepts_loss = request->accept_loss;
}

/* When another is chosen, the old one must be unable to find its voters again. */
static void check_proof(int old)
{
    const struct database *db = &sim.db[old];
    unsigned following = 0;
    for (int m = 0; m < sim.members; m++)
        following += has(db->quorum.voters, m) &&
                     ((sim.db[m].upstream == old && !sim.db[m].writer) ||
                      (keeper_serves(m, old) && has(sim.keepers, old) && db->quorum.acks == 1));
    if (db->writer && !db->mute && !db->by_hand && following >= db->quorum.acks)
        sim_fail(PROOF, "%s is to be promoted while %s can still acknowledge",
                 sim_name(sim.head->own->member), sim_name(old));
}

/* It waits for no cool-down, and uses none up. */
static bool leaves_for_shutdown(void)
{
    return sim.spec.switches_on_shutdown && !sim.head->own->lossless &&
           strcmp(sim.head->op->kind, repl_switchover.kind) == 0;
}

static void check_promotion(const struct revision *before)
{
    const struct repl_own *own = sim.head->own;
    bool accepted = false, named = false, unfenced = false;
    for (int n = 0; n < seen.requests_count; n++)
        if (strcmp(requests[n].id, own->operation) == 0) {
            accepted |= requests[n].accepts_loss;
            unfenced |= requests[n].unfenced;
            named |= requests[n].names;
        }
    accepted &= before->op->accept_loss;
    if (own->undo.runs &&
        own->promotions == 1) { /* it gives up what was acknowledged, but fences */
        seen.waived_below = own->epoch;
        if (!accepted && !sim.spec.rpo_ms)
            check_proof(before->own->member);
        return;
    }
    bool lossy = own->loss.epoch == own->epoch;
    bool two = before->own->direct.timeline == before->own->timeline;
    if (lossy && !seen.restored)
        check_loss(before->own->member, accepted);
    if (lossy && !seen.restored && two)
        check_loss(seen.heir, accepted);
    if (sim.spec.strict && sim.spec.intent == seen.claim_intent && !accepted &&
        !(unfenced && before->own->unfenced) && !seen.restored)
        check_stops(before->own->member);
    if (accepted || (lossy && sim.spec.rpo_ms))
        seen.waived_below = own->epoch;
    else if (!seen.restored)
        check_proof(before->own->member);
    if (two && seen.waived_below != own->epoch && !seen.restored)
        check_proof(seen.heir);
    bool paired = has(sim.spec.members[own->named].successors, own->member);
    if (own->member != own->named && own->member != before->own->member &&
        (!paired || sim.spec.members[own->member].log ||
         (sim.spec.members[own->member].async && !named)))
        sim_fail(ALLOWED, "%s may not take over from %s", sim_name(own->member),
                 sim_name(own->named));
    check_region(before);
    if (sim.head->op->automatic && !leaves_for_shutdown())
        seen.promoted_at = sim.now;
}

static void check_beginning(const struct revision *before)
{
    if (!sim.head->op->automatic || leaves_for_shutdown())
        return;
    if (!sim.spec.automatic || before->own->declined ||
        has(before->own->resting, before->own->member))
        sim_fail(ALLOWED, "a failover begins by itself that an operator must decide");
    /* Most regions cannot be wrong about a member unless two of them are disturbed themselves. */
    if (!has(sim.disturbed, before->own->member) && repl_count(sim.disturbed >> MEMBERS) < 2)
        sim_fail(NO_FALSE_ALARM, "nothing has happened to %s", sim_name(before->own->member));
    /* Any other fault may silence the primary's agent, or be an operator's move. */
    const uint64_t of_servers = UINT64_C(1) << F_DATABASE_BROKEN | UINT64_C(1) << F_DATABASE_HUNG |
                                UINT64_C(1) << F_DATABASE_KILLED | UINT64_C(1) << F_CLOCK_JUMP;
    uint32_t way_ms = 40; /* it counts from the decision, not from its commit */
    if (seen.promoted_at && !(sim.struck & ~of_servers) &&
        sim.now - seen.promoted_at + way_ms < sim.spec.cooldown_ms)
        sim_fail(COOL_DOWN, "a failover begins %u ms after the last", sim.now - seen.promoted_at);
}

void check_commit(const struct revision *before, bool lineage)
{
    const struct repl_own *own = sim.head->own, *was = before->own;
    const struct gtm_operation *op = sim.head->op;
    const struct repl_sync *sync = sim.head->sync;
    bool moved = own->epoch != was->epoch || own->state != was->state;

    if (own->epoch >= EPOCHS)
        sim_fail(RUNAWAY, "epoch %d", (int)own->epoch);
    if (own->epoch < was->epoch || (own->epoch == was->epoch && own->state < was->state) ||
        lineage != (moved && own->state == REPL_ACTIVE) || (lineage && own->epoch <= seen.lineage))
        sim_fail(EPOCHS_RISE, "epoch %d %s follows %d %s", (int)own->epoch,
                 repl_state_names[own->state], (int)was->epoch, repl_state_names[was->state]);
    if (sync->version < before->sync->version)
        sim_fail(EPOCHS_RISE, "sync %d follows %d", (int)sync->version, (int)before->sync->version);
    if (op != before->op) {
        seen.moved_at = sim.now;
        if (before->op && !gtm_operation_ended(before->op) && strcmp(op->id, before->op->id) != 0)
            sim_fail(ONE_OPERATION, "%s is written while %s runs", op->id, before->op->id);
        if (moved && own->state != REPL_ACTIVE && (!was->operation[0] || was->asks))
            check_beginning(before);
        if (op->state == GTM_OPERATION_ABORTED && own->cool_since_ms > was->cool_since_ms)
            sim_fail(COOL_DOWN, "an aborted operation has used it up");
    }
    if (own->epoch != was->epoch && !was->direct.timeline)
        seen.claim_intent = sim.spec.intent;
    if (moved && repl_is_direct_target(own, own->next)) {
        seen.heir = own->next;
        seen.heirs[own->epoch % EPOCHS] = (int8_t)(own->next + 1);
        seen.sponsor = own->state == REPL_HANDING
                           ? own->member
                           : __builtin_ctz(sync->seal.voters & ~repl_bit(own->next));
        seen.sponsors[own->epoch % EPOCHS] = (int8_t)seen.sponsor;
    }
    if (moved && own->state == REPL_PROMOTING)
        check_promotion(before);
    if (own->store_epoch > sim.head->restores)
        seen.restored = false;
    if (lineage) {
        seen.lineage = own->epoch;
        seen.active |= repl_bit(own->member);
        if (!seen.restored && !sim.in_memory) /* it may just have ended, and writes no more */
            must_hold_all(own->member, own->epoch);
    }
    if (!sync->untouched)
        seen.keyed[sync->database.acks] |= UINT64_C(1) << sync->database.voters;
    check_seal_meets();
    check_silence(before);
    delay_check_commit(was, own);
    if (sim.mysql)
        check_mysql_commit(was);
}

void check_restore(void)
{
    seen.restored = true;
    check_fence_begin();
    seen.lineage = seen.promoted_at = 0;
}

void check_waived(void)
{
    seen.reigns_count = 0;
}

static void check_copies(int m, int source)
{
    unsigned whole = 0;
    for (int other = 0; other < sim.members; other++) {
        const struct log *log = member_log(other);
        int shared = log_shared(log, sim.db[source].log);
        whole += other != m && !sim.spec.members[other].log && !sim.db[other].half_copied &&
                 shared &&
                 log->records[shared - 1].timeline == log_last(sim.db[source].log).timeline;
    }
    /* After an undo, a member that has nothing of the new timeline is no copy of it. */
    bool left_behind = delay_was_given(source) &&
                       (sim.db[m].torn ||
                        log_last(sim.db[m].log).timeline < log_last(sim.db[source].log).timeline);
    /* MySQL's driver keeps the old data until the copy works, so an operator may ask for that. */
    bool ordered = sim.mysql && has(sim.copies[m].view.own->rebuilding, m);
    if (whole <= sim.copies[m].view.spec->acks && !left_behind && !ordered)
        sim_fail(LAST_COPIES, "%s is emptied while %u others are whole", sim_name(m), whole);
}

void check_action(int m, const struct repl_action *action)
{
    if (action->kind == REPL_DO_REBUILD && sim.db[m].log->length && !action->keeps_data)
        check_copies(m, action->member);
    if (action->kind == REPL_DO_PROMOTE) {
        int8_t *promoted = &seen.promoted[action->epoch % EPOCHS];
        if (*promoted && *promoted != m + 1)
            sim_fail(ONE_PROMOTION, "%s and %s are promoted in epoch %d", sim_name(*promoted - 1),
                     sim_name(m), (int)action->epoch);
        *promoted = (int8_t)(m + 1);
    }
    /* The claim of a direct move is the key for one quorum: the sponsor alone. */
    bool inherits = action->kind == REPL_DO_PROMOTE &&
                    seen.heirs[action->epoch % EPOCHS] == m + 1 && action->quorum.acks == 1 &&
                    action->quorum.voters == repl_bit(seen.sponsors[action->epoch % EPOCHS]);
    if ((action->kind == REPL_DO_PROMOTE || action->kind == REPL_DO_ARM) && !inherits &&
        !(seen.keyed[action->quorum.acks] >> action->quorum.voters & 1))
        sim_fail(KEY_FIRST, "%s is set to %u acks of voters that the store never had", sim_name(m),
                 action->quorum.acks);
}

/* The one invariant that judges a report: by what the member held when its agent looked. */
void check_report(int m, const struct repl_report *report, int held)
{
    if (report->sealed && !sim.in_memory && report->db.position.lsn < (uint64_t)held * RECORD_BYTES)
        sim_fail(SEAL_IS_FINAL, "%s is sealed at record %d, and holds or may get more", sim_name(m),
                 (int)(report->db.position.lsn / RECORD_BYTES));
}

void check_names(int host, const struct repl_names *names)
{
    const struct repl_own *own = sim.copies[host].view.own;
    if (own->epoch && names->writer < 0 && !(own->parked && own->state != REPL_ACTIVE))
        sim_fail(NAMES, "%s answers nobody, and nothing is PARKED", sim_name(host));
    if (names->writer >= 0 && !has(seen.active, names->writer))
        sim_fail(NAMES, "%s answers %s, which has never been ACTIVE", sim_name(host),
                 sim_name(names->writer));
    if (own->state == REPL_ACTIVE ? names->writer != own->member : own->epoch && !names->moving)
        sim_fail(NAMES, "%s answers %s for long", sim_name(host), sim_name(names->writer));
}

static bool able(int host)
{
    return !has(sim.dead | sim.paused, host) && talks(host, STORE) && !suffers(host, F_COPY_LATE) &&
           !suffers(host, F_ACTIONS_FAIL) && !agent_looks(host) && !fault_holds_ms(host);
}

void check_now(void)
{
    const struct gtm_operation *op = sim.head->op;
    for (int m = 0; m < sim.members; m++) {
        /* What its agent has never seen in the group is left alone, as somebody else's database. */
        if (sim.db[m].role != REPL_PRIMARY || sim.head->own->member == m ||
            repl_is_direct_target(sim.head->own, m) || !sim.did[m][REPL_DO_SAVE_STATE] ||
            !able(m) || has(sim.frozen, m) || seen.restored || !seen.rogue_since[m])
            seen.rogue_since[m] = sim.now;
        else if (sim.now - seen.rogue_since[m] > FENCE_MS)
            sim_fail(FENCED, "%s still takes writes, under its agent's eyes", sim_name(m));
    }
    if (sim.mysql)
        check_doors();
    if (!op || op->state != GTM_OPERATION_RUNNING || !able(HOSTS - 1) || seen.restored)
        seen.moved_at = sim.now;
    else if (sim.now - seen.moved_at > STEP_MS)
        sim_fail(BOUNDED, "the step %s neither ends nor parks", gtm_operation_step(op));
}

bool operation_is_parked(void)
{
    return sim.head->op && sim.head->op->state == GTM_OPERATION_PARKED;
}

bool group_is_whole(void)
{
    const struct repl_own *own = sim.head->own;
    const struct repl_sync *sync = sim.head->sync;
    if (own->state != REPL_ACTIVE || own->operation[0] || sync->untouched || own->resting ||
        own->rebuilding || sync->seal.acks != sim.spec.acks ||
        !repl_quorum_same(sync->seal, sync->database))
        return false;
    const struct database *primary = &sim.db[own->member];
    if (primary->role != REPL_PRIMARY || primary->waiting_from != primary->log->length ||
        primary->epoch != own->epoch || !repl_quorum_same(primary->quorum, sync->database))
        return false;
    for (int m = 0; m < sim.members; m++) {
        const struct database *db = &sim.db[m];
        const struct repl_report *report = sim.head->reports[m];
        if (!report || !report->sound || report->epoch != own->epoch ||
            report->db.role != db->role || !keeper_is_idle(m))
            return false;
        if (m != own->member &&
            (db->role != REPL_STANDBY || db->upstream != own->member || !db->connected ||
             db->promote_at || !db->set_up || db->replayed != primary->log->length))
            return false;
    }
    return sync->seal.voters == repl_quorum_of(&sim.spec, own->member, UINT32_MAX).voters;
}

void check_end(void)
{
    int primary = sim.head->own->member;
    must_hold_all(primary, INT64_MAX);
    for (int m = 0; m < sim.members; m++)
        if (log_shared(sim.db[m].log, sim.db[primary].log) != sim.db[m].log->length)
            sim_fail(LINEAGE, "%s has records that the primary has not", sim_name(m));
    if (sim.head->op && !gtm_operation_ended(sim.head->op))
        sim_fail(BOUNDED, "%s has not ended, and `own` has forgotten it", sim.head->op->id);
}
