/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps that choose the next primary, and bring it level. The tables are in steps.c.
 */
#include "replication/core/core_int.h"
#include "replication/core/member/log_voter.h"

#include <string.h>

#define CATCH_UP_MS            60000u
#define FETCH_MS               600000u /* a log voter may have gigabytes for a standby */
#define LOGIN_TRIPS            30u
#define CATCH_UPS_MAX          2u /* of one epoch */
#define CONFINED_CATCH_UPS_MAX 8u /* three steps each, of GTM_OPERATION_STEPS_MAX */

/* Whether an operator, or targets.rpo, allows the loss of acknowledged writes. */
static bool loss_allowed(const struct repl__turn *t, const struct gtm_operation *op, uint32_t ready)
{
    return op->accept_loss || (!repl__is_switchover(op) && repl__step_count(op, "fence") &&
                               repl__within_rpo(t->view, &t->change->own, ready));
}

/* Of the members that are sealed and there: those that may be promoted as they are. */
static uint32_t promotable(const struct repl__turn *t, const struct gtm_operation *op,
                           const struct repl__proof *proof, uint32_t ready)
{
    int furthest = repl__furthest(t->view, ready);
    bool may_lose = loss_allowed(t, op, ready);
    if (furthest < 0 || (!proof->complete && !may_lose))
        return 0;
    struct repl_position most = t->view->reports[furthest]->db.position, need = proof->need;
    if (may_lose && (!proof->complete || repl_position_compare(most, need) < 0))
        need = most;
    uint32_t set = 0;
    for (int m = 0; m < t->view->spec->members_count; m++)
        if ((ready & repl_bit(m)) &&
            repl_position_compare(t->view->reports[m]->db.position, need) >= 0)
            set |= repl_bit(m);
    return set;
}

static enum gtm_check_result elect_with_own_writes(struct repl__turn *t,
                                                   struct gtm_step_check *check)
{
    t->chosen = t->change->own.next;
    const struct repl_report *report = t->view->reports[t->chosen];
    bool read = report->epoch == t->change->own.epoch && report->db.role == REPL_STANDBY &&
                report->db.still;
    bool fails = !read && report->db.errant;
    repl__fmt(check->text, "%s, which %s%s%s%s", repl__name(t, t->chosen),
              report->db.errant ? "has errant transactions" : "was promoted by hand",
              read ? "" : ", has not said yet what it holds", fails ? ": " : "",
              fails ? report->trouble : "");
    return read ? repl__step_done(check, "promote") : GTM_STEP_WAIT;
}

/* The primary that a switchover began with, unless another has been ACTIVE since, or its own
 * promotion has just failed. */
static uint32_t original_primary(const struct repl__turn *t, const struct gtm_operation *op)
{
    const struct repl_own *own = &t->change->own;
    bool failed = own->promotions && own->member == own->named;
    return repl__is_switchover(op) && !failed && strcmp(repl__name(t, own->named), op->from) == 0
               ? repl_bit(own->named)
               : 0;
}

/* A voter that is ahead of the new primary acknowledges nothing until it has been rewound. So
 * `chosen` fetches that WAL first, although no client was told of it. That is tried only once. */
static enum gtm_check_result elect_chosen(struct repl__turn *t, const struct gtm_operation *op,
                                          uint32_t ready, struct gtm_step_check *check)
{
    uint32_t unready = repl__is_switchover(op) || repl__step_count(op, "catchup")
                           ? 0
                           : repl__voters_not_ready(t->view, ready, t->chosen);
    char set[REPL_SET_BYTES], at[REPL_POSITION_BYTES];
    if ((unready & ready) && t->chosen != t->change->own.member) {
        t->source = repl__furthest(t->view, unready & ready);
        repl__fmt(check->text,
                  "%s has every acknowledged write, but is behind %s, which its commits will need",
                  repl__name(t, t->chosen), repl__name(t, t->source));
        return repl__step_done(check, "catchup");
    }
    if ((unready & ~ready) && check->waited_ms <= REPL_LATECOMER_MS) {
        repl__fmt(check->text, "not disconnected yet: %s",
                  repl_set_text(t->view->spec, unready & ~ready, set));
        return GTM_STEP_WAIT;
    }
    repl__fmt(check->text, "%s, at %s", repl__name(t, t->chosen),
              repl_position_label(t->view->spec, t->view->reports[t->chosen]->db.position, at));
    repl__assert_elected(t, loss_allowed(t, op, ready));
    return repl__step_done(check, "promote");
}

static void explain_no_candidate(const struct repl__turn *t, const struct repl__proof *proof,
                                 uint32_t ready, uint32_t whole, struct gtm_step_check *check)
{
    char set[REPL_SET_BYTES], at[REPL_POSITION_BYTES];
    if (whole && !(whole & ~repl_log_voters(t->view->spec)))
        repl__fmt(check->text,
                  "only %s has every write, and it has no database: bring back a standby that may "
                  "take over and can continue its WAL",
                  repl_set_text(t->view->spec, whole, set));
    else if (whole)
        repl__fmt(
            check->text,
            "only %s has every write, and is async, outside failover.pairs, or does not listen: "
            "change that, and resume",
            repl_set_text(t->view->spec, whole, set));
    else if (proof->complete)
        repl__fmt(
            check->text,
            "writes up to %s may have been acknowledged, and no available member (%s) has them",
            repl_position_label(t->view->spec, proof->need, at),
            repl_set_text(t->view->spec, ready, set));
    else
        repl__explain_missing(t->view, proof->sealed, check->text);
}

/* If only log voters have every write: the members whose WAL the furthest does not continue. */
static uint32_t stranded_members(const struct repl__turn *t, uint32_t ready, uint32_t whole)
{
    if (!whole || (whole & ~repl_log_voters(t->view->spec)))
        return 0;
    const struct repl_database *voter = &t->view->reports[repl__furthest(t->view, whole)]->db;
    uint32_t set = 0;
    for (; ready; ready &= ready - 1) {
        struct repl_position at = t->view->reports[__builtin_ctz(ready)]->db.position, fork;
        if (at.lsn < voter->log.from_lsn ||
            repl__lineage(&t->change->own, voter->position.timeline, at, &fork) == REPL__DIVERGED)
            set |= repl_bit(__builtin_ctz(ready));
    }
    return set;
}

/* An operator who accepts a loss gives up the WAL of log voters that nobody can fetch. */
static uint32_t usable_members(const struct repl__turn *t, const struct gtm_operation *op,
                               const struct repl__proof *proof, uint32_t ready, uint32_t takers)
{
    uint32_t out = stranded_members(t, ready, promotable(t, op, proof, ready));
    if (op->accept_loss &&
        (repl__step_count(op, "catchup") >= CATCH_UPS_MAX || (out && !(takers & ready & ~out))))
        return ready & ~repl_log_voters(t->view->spec);
    return ready & ~out;
}

/* L2 in local.h. */
static uint32_t allowed_members(const struct repl__turn *t)
{
    const struct repl_own *own = &t->change->own;
    return own->confined ? repl__home_members(t->view) | repl_bit(own->member) : UINT32_MAX;
}

/* Whether only a catch-up, or an operator's approval, can give the group a primary. */
static bool must_catch_up(const struct repl__turn *t, uint32_t whole)
{
    const struct repl_own *own = &t->change->own;
    uint32_t takers = repl__candidates(t->view, own->named) | repl_bit(own->next) |
                      repl_bit(own->member) | repl_bit(own->named);
    return own->confined && !(whole & takers & allowed_members(t));
}

enum gtm_check_result repl__check_elect(void *ctx, const struct gtm_operation *op,
                                        struct gtm_step_check *check)
{
    enum { ASKED, ORIGINAL, NEAR, STANDBY, FORMER, RANKS };
    struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    if (op->accept_loss && repl__has_own_writes(t->view, own->next))
        return elect_with_own_writes(t, check);
    struct repl__proof proof = repl__prove_seal(t->view, own);
    uint32_t present = repl__present(t->view), ready = proof.sealed & present,
             near = repl__local_candidates(t->view);
    uint32_t replaying = repl__replaying(t->view, ready),
             late = ((present | near) & ~ready) | replaying;
    if (!repl__is_switchover(op) || op->accept_loss)
        ready = repl__electable(t->view, own->next, ready);
    uint32_t logs = repl_log_voters(t->view->spec);
    uint32_t former = repl_bit(own->member) | repl_bit(own->named);
    uint32_t shunned = former | (op->automatic ? repl__barred(t->view) : 0);
    uint32_t standbys = repl__candidates(t->view, own->named) & ~shunned;
    uint32_t allowed = allowed_members(t);
    const uint32_t ranks[RANKS] = {repl_bit(own->next), original_primary(t, op), standbys & near,
                                   standbys, former};
    ready = usable_members(t, op, &proof, ready, (standbys | former) & allowed);
    uint32_t whole = promotable(t, op, &proof, ready);
    unsigned most = must_catch_up(t, whole) ? CONFINED_CATCH_UPS_MAX : CATCH_UPS_MAX;
    char set[REPL_SET_BYTES];
    for (int i = 0; whole && i < RANKS; i++) {
        uint32_t rank = ranks[i] & allowed;
        t->chosen = repl__furthest(t->view, rank & ready & ~replaying);
        t->source = repl__furthest(t->view, whole & ~logs ? whole & ~logs : whole);
        if (t->chosen >= 0 && (whole & repl_bit(t->chosen)))
            return elect_chosen(t, op, ready, check);
        /* One try is kept for the standbys elsewhere, after those in the region have had theirs. */
        unsigned tries = most + (near && i == STANDBY && !(near & repl_bit(t->chosen)));
        bool streams =
            ranks[i] != former && !repl__is_in_place(t) && repl__step_count(op, "catchup") < tries;
        if (t->chosen >= 0 && (streams || (logs & repl_bit(t->source)))) { /* V1 in log_voter.h */
            repl__fmt(check->text, "%s, which is behind %s", repl__name(t, t->chosen),
                      repl__name(t, t->source));
            return repl__step_done(check, "catchup");
        }
        if ((rank & late) &&
            check->waited_ms <= (i == NEAR ? REPL_OVERDUE_MS : REPL_LATECOMER_MS)) {
            repl__fmt(check->text, "not disconnected yet: %s",
                      repl_set_text(t->view->spec, rank & late, set));
            return GTM_STEP_WAIT;
        }
    }
    if (whole && (standbys & ready & ~allowed)) {
        repl__fmt(check->text,
                  "no member in %s can take over, and the move to %s needs an approval "
                  "(failover.other_regions): gtmctl operation resume %s",
                  repl__home_name(t->view),
                  repl_set_text(t->view->spec, standbys & ready & ~allowed, set), op->id);
        return GTM_STEP_STUCK;
    }
    explain_no_candidate(t, &proof, ready, whole, check);
    return GTM_STEP_WAIT;
}

void repl__act_catch_up(void *ctx, struct gtm_operation *op)
{
    struct repl__turn *t = ctx;
    struct repl_own *own = repl__enter_state(t, REPL_SEALING);
    (void)op;
    own->next = t->chosen;
    own->source = t->source;
}

/* Until the stream of a catch-up must have begun. Giving up too soon would move a database that
 * prefers its region out of it, so that one is given longer, and the round trips of a login to the
 * source. A switchover can go back to its old primary instead. */
static uint64_t connect_ms(const struct repl__turn *t, const struct gtm_operation *op)
{
    const struct repl_own *own = &t->change->own;
    const struct repl_report *old = t->view->reports[own->member];
    if (!t->view->spec->prefers_region)
        return REPL_FRESH_MS;
    uint64_t ms = repl__is_switchover(op) ? REPL_LATECOMER_MS : REPL_MISSING_MS;
    if (old && own->source >= 0)
        ms += (uint64_t)LOGIN_TRIPS * old->db.followers[own->source].round_trip_ms;
    return ms < CATCH_UP_MS ? ms : CATCH_UP_MS;
}

/* No other member can be promoted in its place, so only an operator gives this up. */
static enum gtm_check_result await_fetch(const struct repl__turn *t, const struct gtm_operation *op,
                                         const struct repl_report *next,
                                         struct gtm_step_check *check)
{
    if (!next->trouble[0])
        return check->waited_ms > FETCH_MS ? GTM_STEP_STUCK : GTM_STEP_WAIT;
    repl__fmt(check->text, "%s lacks writes that only a log voter has: %s",
              repl__name(t, t->change->own.next), next->trouble);
    if (op->accept_loss && check->waited_ms > REPL_FRESH_MS)
        return repl__step_done(check, "seal");
    return check->waited_ms > REPL_MISSING_MS ? GTM_STEP_STUCK : GTM_STEP_WAIT;
}

enum gtm_check_result repl__check_catch_up(void *ctx, const struct gtm_operation *op,
                                           struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    const struct repl_own *own = &t->change->own;
    const struct repl_report *next = repl__epoch_report(t, own->next),
                             *source = repl__epoch_report(t, own->source);
    bool level = next && source && source->sealed &&
                 repl_position_compare(next->db.position, source->db.position) >= 0;
    repl__fmt(check->text, "%s has %s with %s", repl__name(t, own->next),
              level ? "caught up" : "not caught up", repl__name(t, own->source));
    struct repl__proof proof = repl__prove_seal(t->view, own);
    uint32_t logs = repl_log_voters(t->view->spec);
    uint32_t whole = promotable(t, op, &proof, proof.sealed & repl__present(t->view));
    if (!level && next && source && source->sealed && (logs & repl_bit(own->source)) &&
        !(whole & ~logs))
        return await_fetch(t, op, next, check);
    uint64_t bound_ms = next && next->db.streaming ? CATCH_UP_MS : connect_ms(t, op);
    if (!level && check->waited_ms <= bound_ms)
        return GTM_STEP_WAIT;
    if (level || !next || next->db.role != REPL_STANDBY ||
        repl__step_count(op, "catchup") < CATCH_UPS_MAX)
        return repl__step_done(check, "seal");
    /* The standby keeps its source while this step is PARKED, so it catches up once it can. */
    whole =
        promotable(t, op, &proof, (proof.sealed | repl_bit(own->next)) & repl__present(t->view));
    if (!(whole & ~logs & repl_bit(own->source)) || !must_catch_up(t, whole))
        return repl__step_done(check, "seal");
    repl__fmt(check->text,
              "%s has not caught up with %s, and keeps trying; a move out of %s needs an approval "
              "(failover.other_regions): gtmctl operation resume %s",
              repl__name(t, own->next), repl__name(t, own->source), repl__home_name(t->view),
              op->id);
    return GTM_STEP_STUCK;
}
