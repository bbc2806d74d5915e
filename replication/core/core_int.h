/* SPDX-License-Identifier: Apache-2.0
 *
 * The private functions that the files of this library share, listed by the file that defines them.
 * group.h explains the terms, and README.md says where each file is.
 *
 * A controller's decisions: machine.c begins operations and moves them through the tables in
 * steps.c. The steps ask seal.c and fence.c for their proofs. gate.c says whether an operation may
 * begin, and initialise.c gives a group its first epoch. An agent's decisions: member.c, which asks
 * lineage.c and lease.c. invariants.c asserts that each decision of either is safe.
 *
 * All functions are for any thread, borrow their arguments, and neither allocate nor block. A
 * uint32_t of members is a set. `out` and `why` get a sentence for people. Functions about the
 * primary need an initialised group (own.member >= 0). Those with (ctx, op) are the callbacks of
 * steps (gtm/model/operation.h): ctx is a struct repl__turn, and the tables in steps.c say what
 * each step does. Those that take a struct repl__round run within repl_member_next. Their `saved`
 * is the state that the round will write to disk, and they may fill in r->action and r->error.
 */
#ifndef GTM_REPLICATION_CORE_CORE_INT_H
#define GTM_REPLICATION_CORE_CORE_INT_H

#include "replication/core/failover/local.h"
#include "replication/core/failover/machine.h"
#include "replication/core/failover/voters.h"
#include "replication/core/member/member.h"

#define REPL_OVERDUE_MS      10000u /* an agent that is silent for less may only be slow to report */
#define REPL_FORECAST_MAX_MS 86400000u
#define REPL_RESTART_MS      1000u  /* that a primary's agent has to bring it back in place */
#define REPL_MISSING_MS      15000u /* a step waits so long for a member that it needs */
#define REPL_LATECOMER_MS    5000u /* … and so long for one that it prefers, but can do without */

/* group.c. Formats a text into out, and cuts what does not fit. Does nothing if out is NULL. */
void repl__fmt(char out[REPL_TEXT_BYTES], const char *fmt, ...) GTM_PRINTF(2, 3);
/* Does the same with the reason why something is not so, and returns false. */
bool repl__refuse(char out[REPL_TEXT_BYTES], const char *fmt, ...) GTM_PRINTF(2, 3);
/* Returns epoch and state as one number for comparisons. It saturates for a damaged epoch. */
static inline int64_t repl__epoch_rank(int64_t epoch, enum repl_state state)
{
    return epoch >= INT64_MAX / REPL_STATES ? INT64_MAX : epoch * REPL_STATES + (int64_t)state;
}
/* Returns the database's timeline or, if that is unknown, the latest that it may be on. */
static inline uint32_t repl__timeline(const struct repl_database *db)
{
    return db->position.timeline ? db->position.timeline : db->newest_timeline;
}
/* Returns true if the member has not reported for so long, although etcd was reachable. */
bool repl__is_silent(const struct repl_view *view, int member, uint32_t for_ms);

/* steps.c. One turn of an operation. change->own and ->sync are as its steps so far left them. */
struct repl__turn {
    const struct repl_world *world;
    const struct repl_view *view;
    struct repl_change *change;
    const struct repl_plan *plan; /* set while the operation passes its gate, and for forecasts */
    int chosen, source;           /* from one step's check to the next step's act */
};

static inline const char *repl__name(const struct repl__turn *t, int member)
{
    return repl_member_name(t->view->spec, member);
}
/* The check of a step, as `evaluate` of struct gtm_step_kind. */
typedef enum gtm_check_result repl__check_fn(void *ctx, const struct gtm_operation *op,
                                             struct gtm_step_check *check);
/* Ends a step, and names the next one; NULL ends the operation. */
static inline enum gtm_check_result repl__step_done(struct gtm_step_check *check, const char *next)
{
    check->next = next;
    return GTM_STEP_DONE;
}
/* Returns the member's report if it is fresh, sound and of the turn's epoch; else NULL. */
const struct repl_report *repl__epoch_report(const struct repl__turn *t, int member);
/* Puts the change's `own` into that state, marks it as changed, and returns it. */
struct repl_own *repl__enter_state(struct repl__turn *t, enum repl_state state);
/* Returns how often that step was begun since the last claim. */
unsigned repl__step_count(const struct gtm_operation *op, const char *step);
bool repl__is_switchover(const struct gtm_operation *op);
static inline bool repl__is_in_place(const struct repl__turn *t)
{
    return repl_traits(t->view->spec)->in_place;
}

/* steps_elect.c */
repl__check_fn repl__check_elect;
void repl__act_catch_up(void *ctx, struct gtm_operation *op);
repl__check_fn repl__check_catch_up;

/* gate.c. Adds a gate with its evidence to the plan. A BLOCKED gate blocks the plan. */
void repl__add_gate(struct repl_plan *plan, const char *name, enum repl_gate_result result,
                    const char *fmt, ...) GTM_PRINTF(4, 5);
/* gate_target.c. Returns the members whose address or host is that of a drained node. */
uint32_t repl__on_drained_hosts(const struct repl_world *world);
/* Adds the gate `target`, and sets plan->to if a member can take over. */
void repl__gate_target(const struct repl_world *world, const struct repl_request *request,
                       struct repl_plan *plan);

/* invariants.c. Each of these ends the process if the decision that was just made is unsafe. */
struct repl__round;
void repl__assert_change(const struct repl_world *world, const struct repl_change *change);
/* Asserts that t->chosen may be promoted. may_lose: an operator, or targets.rpo, allows a loss. */
void repl__assert_elected(const struct repl__turn *t, bool may_lose);
void repl__assert_round(const struct repl__round *r, const struct repl_report *report);

/* steps_planned.c */

repl__check_fn repl__check_prepare;
repl__check_fn repl__check_handover;

/* steps_begin.c */
repl__check_fn repl__check_confirm;
repl__check_fn repl__check_approve;
repl__check_fn repl__check_gate;

/* forecasts.c. Adds the steps, their durations and the outage to a plan that has its gates. */
void repl__forecast_plan(const struct repl_world *world, const struct repl_request *request,
                         struct repl_plan *plan);
/* These forecast one step in ms: a commit in etcd, an action of a server, a voter's first
 * acknowledgement, the target's replay, and the fence. ctx is a struct repl__turn with a plan. */
uint32_t repl__forecast_commit(const void *ctx);
uint32_t repl__forecast_server(const void *ctx);
uint32_t repl__forecast_voter(const void *ctx);
uint32_t repl__forecast_replay(const void *ctx);
uint32_t repl__forecast_fence(const void *ctx);

/* seal.c. What the members' reports prove about the old primary's writes. */
struct repl__proof {
    uint32_t sealed;           /* the members that are sealed in own's epoch */
    bool complete;             /* nothing more can be acknowledged, and `need` is known */
    struct repl_position need; /* a member that is this far has every acknowledged write */
};
struct repl__proof repl__prove_seal(const struct repl_view *view, const struct repl_own *own);
/* Returns the members that would seal: their reports are fresh, and their data is the group's. */
uint32_t repl__present(const struct repl_view *view);
/* Returns the standbys that were present by their last report, and whose next one is late by no
 * more than an election in etcd and a few lost packets can explain. */
uint32_t repl__overdue(const struct repl_view *view);
/* Whether the member has no fresh report, but has not been silent for REPL_OVERDUE_MS yet. */
bool repl__report_is_late(const struct repl_view *view, int member);
/* Returns an overdue voter if a seal is possible only with the overdue ones; else REPL_NOBODY. */
int repl__awaited_voter(const struct repl_view *view);
/* Returns true if the member reports, and is unsound only because it has errant transactions or was
 * promoted by hand onto a timeline that nobody else was given. An operator who accepts the loss may
 * then choose it. */
bool repl__has_own_writes(const struct repl_view *view, int member);
/* Returns true if the proof would be complete once these members are sealed. */
bool repl__can_seal(const struct repl_view *view, uint32_t members);
/* Says whom a seal needs besides these members, and why that one does not count. */
void repl__explain_missing(const struct repl_view *view, uint32_t members,
                           char out[REPL_TEXT_BYTES]);
/* Returns the defect that makes the member useless as a primary, or REPL_DEFECTS for none. */
enum repl_defect repl__barring_defect(const struct repl_view *view, int member);
/* Returns the members that have such a defect, or would have too few standbys to write. */
uint32_t repl__barred(const struct repl_view *view);
/* Returns those of these sealed members whose replay has not reached their position. */
uint32_t repl__replaying(const struct repl_view *view, uint32_t members);
/* Returns the one of the sealed members `ready` whose replay to wait for, or REPL_NOBODY. */
int repl__replay_to_await(const struct repl_view *view, const struct repl_own *own, uint32_t ready);
/* Estimates the ms that a standby needs for so many bytes, which were written within lag_ms. */
uint32_t repl__time_to_replay(const struct repl_follower *follower, uint64_t bytes,
                              uint32_t lag_ms);
/* Estimates how long the standby needs for its backlog, by the primary's last report. */
uint32_t repl__replay_ms(const struct repl_view *view, int member);
/* Estimates how long a seal waits for voters without a keeper, which must replay first. */
uint32_t repl__seal_ms(const struct repl_view *view);
/* Returns the members that may take over from that one without being named by an operator. */
uint32_t repl__candidates(const struct repl_view *view, int from);
/* Returns the one of these members with the furthest reported position, or REPL_NOBODY. Among
 * equals it avoids the primary's failure domains, and then takes the nearest to the clients. */
int repl__furthest(const struct repl_view *view, uint32_t members);

/* local.c. These two return the members in the region of own.named, and that region's name. */
uint32_t repl__home_members(const struct repl_view *view);
const char *repl__home_name(const struct repl_view *view);
/* Returns the candidates there that are present or overdue; none without prefers_region. */
uint32_t repl__local_candidates(const struct repl_view *view);
/* Returns true if there are some, but no report shows yet that one has outlived the primary. */
bool repl__locals_are_unheard(const struct repl_view *view);
/* As repl__furthest, but with prefers_region it returns one in the region if that loses nothing. */
int repl__preferred(const struct repl_view *view, uint32_t members, bool planned);
/* Returns the old primary as a set, if it would be a local voter of `chosen` but may need a
 * rewind. */
uint32_t repl__rejoins_late(const struct repl_view *view, int chosen);
/* With local voters, returns the future voters of `chosen` that are ahead of it, or not sealed yet.
 * Returns none if enough others can acknowledge its commits at once. */
uint32_t repl__voters_not_ready(const struct repl_view *view, uint32_t sealed, int chosen);
/* Says what the loss of the primary's region costs. Returns false if commits wait for another. */
bool repl__explain_region_loss(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
bool repl__leaves_region(const struct repl_view *view, const struct repl_plan *plan);
/* Adds the gate `region` to a plan that has a target. */
void repl__gate_region(const struct repl_view *view, const struct repl_request *request,
                       struct repl_plan *plan);

/* cooldown.c. Adds the gate `cooldown` to the plan of an automatic move. */
void repl__gate_cooldown(const struct repl_view *view, struct repl_plan *plan);
void repl__clear_cooldown(struct repl_own *own);
/* Returns true, with a change that clears it, once the new primary has served well. */
bool repl__end_cooldown(const struct repl_view *view, struct repl_change *ret);

/* machine.c. Returns true if that name, of len bytes, is in a list with commas. */
bool repl__is_listed(const char *list, const char *name, size_t len);

/* parity.c. Returns true, with the reason, if a switchover that has waited so long must go on
 * waiting for the failover slots of its target. */
bool repl__awaits_slots(const struct repl_view *view, int to, uint64_t waited_ms,
                        char out[REPL_TEXT_BYTES]);

/* preflight.c. Lists the target's defects that matter once it is the primary. False: none. */
bool repl__explain_takeover(const struct repl_view *view, int to, char out[REPL_TEXT_BYTES]);
/* Lists what a move to that member loses by the members' defects, or writes "". Returns true if
 * acknowledged writes are among it. */
bool repl__explain_losses(const struct repl_view *view, int to, bool planned,
                          char out[REPL_TEXT_BYTES]);

/* fence.c. Returns true if the primary's agent can be counted on to stop it. */
bool repl__agent_can_stop(const struct repl_view *view);
/* Returns the bound on the loss, as loss_ms of struct repl_plan, if a failover has only these
 * members to go on with. The second returns true if that is known, and allowed by targets.rpo. */
int64_t repl__loss_ms(const struct repl_view *view, const struct repl_own *own, uint32_t members);
bool repl__within_rpo(const struct repl_view *view, const struct repl_own *own, uint32_t members);
/* Describes that loss, and returns it as loss_bytes of struct repl_plan. */
int64_t repl__explain_loss(const struct repl_view *view, uint32_t members,
                           char out[REPL_TEXT_BYTES]);
repl__check_fn repl__check_fence;
/* Sets own.loss if t->chosen may lack acknowledged writes. Call it before the promotion. */
void repl__note_loss(const struct repl__turn *t, const struct gtm_operation *op);
/* Returns true, with a change that completes own.loss, once the old primary is back. */
bool repl__count_loss(const struct repl_view *view, struct repl_change *ret);

/* pooler.c. Counts the poolers for which repl_pooler_problem returns NULL. */
unsigned repl__count_healthy_poolers(const struct repl_view *view);
/* Returns true if each of those knows of the operation, or has had its time. */
bool repl__poolers_are_ready(const struct repl_view *view, const struct gtm_operation *op,
                             uint64_t waited_ms);
/* machine.c. Returns true, with the step's text, if a rule has begun to refuse this planned move.
 * Call it before the claim. It also makes the commit conditional on the overrides. */
bool repl__rule_now_refuses(const struct repl__turn *t, const struct gtm_operation *op,
                            struct gtm_step_check *check);

/* pooler.c. Returns true if a pooler takes part in the operation. */
bool repl__has_poolers(const struct repl_view *view, const struct gtm_operation *op);
void repl__act_pause(void *ctx, struct gtm_operation *op);
repl__check_fn repl__check_pause;
void repl__act_reconnect(void *ctx, struct gtm_operation *op);
repl__check_fn repl__check_reconnect;

/* undo.c. Adds the gates of an undo, and sets plan->to if the member can go to that stop. */
void repl__gate_undo(const struct repl_view *view, const struct repl_request *request,
                     struct repl_plan *plan);
/* Adds an undo's durations and loss to a plan that has its steps. */
void repl__forecast_undo(const struct repl_view *view, const struct repl_request *request,
                         struct repl_plan *plan);
/* Puts the stop and the target into the first change of an undo whose gates have passed. */
void repl__begin_undo(const struct repl_view *view, const struct repl_request *request, int member,
                      struct repl_change *ret);
repl__check_fn repl__check_replay;
repl__check_fn repl__check_elect_delayed;
/* Call the first before any promotion, to record the loss, and the second at the end of any
 * operation. Both do nothing unless it is an undo. */
void repl__note_undo(const struct repl__turn *t, struct gtm_operation *op);
void repl__end_undo(const struct repl_view *view, struct repl_own *own);

/* maintenance.c. Starts *ret as a copy of `own`, for an operator's command. Returns GTM_ESTATE,
 * with err, without etcd or an initialised group, and with `idle` also while an operation runs. */
int repl__open_change(const struct repl_view *view, bool idle, struct repl_change *ret,
                      struct gtm_error *err);
/* gate.c. Returns true, with the reason, if clients could go on writing after a switchover. */
bool repl__stays_writable(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* maintenance.c. Returns true if the report (may be NULL) shows a sound standby on the group's
 * timeline, which can go on streaming and is not to be rebuilt. */
bool repl__is_intact(const struct repl_view *view, int member, const struct repl_report *report);
/* Counts the primary and the intact standbys that keep up with it, except `member`. */
unsigned repl__count_intact(const struct repl_view *view, const struct repl_report *primary,
                            int member);
/* Returns true, with a change, if a requested rebuild is done, has failed or is called off. */
bool repl__end_rebuild(const struct repl_view *view, struct repl_change *ret);
/* Returns true, with a change, if it is the turn of a standby that `wants_copy`. */
bool repl__begin_wanted_copy(const struct repl_view *view, struct repl_change *ret);

/* lease.c. Notes an inspection in runtime->lease. Call it once in each round. */
void repl__update_lease(struct repl_runtime *runtime, const struct repl_view *view,
                        const struct repl_database *db);
/* A member becomes a writer only if both are true: its lease lasts, and the guard holds it. */
bool repl__has_lease(const struct repl_lease *lease, const struct repl_view *view);
bool repl__guard_is_ready(const struct repl_lease *lease, uint64_t boot_ms);
/* Returns true if the lease is about to end, so that the primary must be stopped. */
bool repl__must_step_down(const struct repl_lease *lease, const struct repl_view *view);
/* Returns true if etcd has not renewed the lease lately. Only inspections see the voters'
 * acknowledgements, which renew it too, so no long action may hold them up. */
bool repl__lease_needs_acks(const struct repl_lease *lease, const struct repl_view *view);

/* initialise.c. Returns true if the agent has saved a later state than etcd has. */
bool repl__store_is_behind(const struct repl_saved_state *saved, const struct repl_view *view);
/* Returns a member whose report shows a later state than etcd has, or REPL_NOBODY. */
int repl__find_ahead(const struct repl_view *view);
/* Returns true if `own` has come out of a backup of etcd, and is not confirmed yet. */
bool repl__is_restored(const struct repl_view *view);
/* Fills in a new epoch on the only writer. Returns false, with ret->text, if it must wait. */
bool repl__initialise(const struct repl_view *view, struct repl_change *ret);
/* Fills in a new epoch on the database of `writer`, which must have a report. Returns the last
 * epoch that anybody knew. */
int64_t repl__initialise_on(const struct repl_view *view, int writer, struct repl_change *ret);
/* upgrade.c. Returns true if db is another database, but was made from the group's present data. */
bool repl__is_upgraded(const struct repl_view *view, const struct repl_database *db);
/* Returns true if ending the primary's maintenance would mean accepting another database. */
bool repl__has_open_upgrade(const struct repl_view *view);
/* Returns true if that identifier is not the group's, so that its timelines do not compare. */
bool repl__is_other_database(const struct repl_view *view, uint64_t system_id);
/* Turns the change that ends that maintenance into an initialisation, or returns GTM_ESTATE. */
int repl__accept_upgrade(const struct repl_view *view, struct repl_change *ret,
                         struct gtm_error *err);

/* adopt.c. Returns true if the standby goes from its owner's stream to gtm's without a seal. */
bool repl__changes_stream(const struct repl_view *view, int member, const struct repl_database *db);
/* Returns true if it may do so now: one goes at a time, so that the others keep acknowledging. */
bool repl__has_turn(const struct repl_view *view, int member);

/* member.c. The input and output of one decision of an agent. */
struct repl__round {
    struct repl_runtime *runtime;
    const struct repl_view *view;
    const struct repl_own *own;
    int me;
    const struct repl_database *db;
    struct repl_action *action;
    char *error;   /* the report's `trouble` */
    bool set_back; /* the result of repl__detect_set_back */
};

/* Returns true if the server's timeline surely is the group's, and not another of that number. */
bool repl__on_known_timeline(const struct repl__round *r, const struct repl_saved_state *saved);

/* delay.c. Returns true if the member is delayed or about to be; *ret is then its next action. */
bool repl__next_as_delayed(const struct repl__round *r, struct repl_saved_state *saved,
                           enum repl_action_kind *ret);
/* Returns true if a rewind or a rebuild would end the member's delay. */
bool repl__has_delayed_data(const struct repl_database *db);
/* Says that such a member is not copied. `why` is what calls for a copy. */
void repl__explain_no_copy(char out[REPL_TEXT_BYTES], const char *why);
/* Returns true if the history of the ACTIVE primary lacks that position. */
bool repl__has_left_history(const struct repl_own *own, struct repl_position position);
/* Returns false, with why, if the delayed member cannot or may not replay up to `stop`. */
bool repl__may_replay_to(const struct repl_view *view, int member, const struct repl_database *db,
                         struct repl_position stop, char why[REPL_TEXT_BYTES]);
/* Returns true if the database stands at the stop of the undo that runs. */
bool repl__is_at_undo_stop(const struct repl_own *own, const struct repl_database *db);

/* keeper.c. Returns REPL_DO_KEEP, REPL_DO_END_KEEPER or REPL_DO_NOTHING. */
enum repl_action_kind repl__next_for_keeper(const struct repl__round *r,
                                            const struct repl_saved_state *saved);
/* Returns true if the member is a standby that can acknowledge nothing more. *ret then covers all
 * that it has acknowledged. */
bool repl__is_final(const struct repl__round *r, const struct repl_saved_state *saved,
                    struct repl_position *ret);

/* log_voter.c. Returns the next action of a member that is a log voter. */
enum repl_action_kind repl__next_as_log_voter(const struct repl__round *r,
                                              struct repl_saved_state *saved);
/* Returns KEEP or NOTHING, for a sealed standby that is to catch up from that log voter. */
enum repl_action_kind repl__fetch_next(const struct repl__round *r, int from);
/* Returns the log voters that cannot confirm a commit now. */
uint32_t repl__unusable_logs(const struct repl_view *view);

/* handover.c. Returns true if the group's settings let a target promote itself. */
bool repl__allows_direct(const struct repl_view *view);
/* Returns the sponsor of the direct move that runs, or REPL_NOBODY. */
int repl__sponsor(const struct repl_own *own, const struct repl_sync *sync);
/* Returns the voters that the target would get in a direct handover; 0 if there can be none. */
uint32_t repl__direct_voters(const struct repl_view *view, int target);
/* Returns the quorum that the claim of a direct move has given its target. */
struct repl_quorum repl__direct_quorum(const struct repl_own *own);
/* Returns how far a move's target has come on the old timeline; zero if it cannot say. */
struct repl_position repl__target_position(const struct repl_own *own,
                                           const struct repl_database *db);
/* Returns true if the member is a direct target that promotes itself; *ret is its next action. */
bool repl__next_as_target(const struct repl__round *r, struct repl_saved_state *saved,
                          enum repl_action_kind *ret);

/* takeover.c. Returns true if an automatic failover could be direct, and that would save time. */
bool repl__suits_direct(const struct repl_view *view);
/* Returns true if `end` is on the timeline of own.direct.fork, and not beyond it. */
bool repl__is_within_fork(const struct repl_own *own, struct repl_position end);
/* Makes the failover direct, if it can be. The claim calls it before it takes the next epoch. */
void repl__set_direct_target(const struct repl__turn *t, uint32_t timeline);
/* Retires a direct target and its timeline, also in a switchover. The next claim calls it. */
void repl__drop_direct_target(const struct repl__turn *t);
/* Checks the step `direct` while own.next is a direct target. */
enum gtm_check_result repl__check_takeover(struct repl__turn *t, struct gtm_step_check *check);

/* condition.c. Notes the inspection in runtime->clocks, and adds their times to the report. */
void repl__update_clocks(const struct repl__round *r, struct repl_report *report);

/* in_place.c. Returns the next action for a database that changes its role in place. */
enum repl_action_kind repl__next_in_place(const struct repl__round *r,
                                          struct repl_saved_state *saved);
/* Returns true if the report (may be NULL) shows such a database that only a promotion would make a
 * writer again. */
bool repl__is_demoted(const struct repl_view *view, const struct repl_report *report);
/* Returns how long the old primary may write on after all its standbys are sealed. Returns 0 if
 * nothing bounds that, or if one of them is not there to be sealed. */
uint32_t repl__min_replicas_ms(const struct repl_view *view, const struct repl_own *own);
/* Returns when the old primary, which needs a report, writes last by its clock; 0 = unknown. */
uint64_t repl__last_write_ms(const struct repl_view *view, const struct repl_own *own);
/* seal.c. Returns true if the primary reports the member as connected. If either is opaque
 * (repl_is_opaque), it is enough that the member was sent there. */
bool repl__follows_primary(const struct repl_view *view, const struct repl_report *primary,
                           int member);
/* in_place.c. Returns the standbys among these that have the group's timeline in memory. */
uint32_t repl__with_live_data(const struct repl_view *view, uint32_t members);
/* Returns true if an in-memory primary is back from its disk, and all others report no data. */
bool repl__only_primary_is_left(const struct repl_view *view);
/* Returns those of the members that a failover chooses among, given that none can catch up. `asked`
 * is the requested one, or REPL_NOBODY. Returns all unless the kind is `in_place`. */
uint32_t repl__electable(const struct repl_view *view, int asked, uint32_t members);

/* lineage.c. Says whether a log that ends at `held` is part of the history of `timeline`. *ret_fork
 * is where that history leaves the timeline of `held`, or zero. */
enum repl__lineage { REPL__UNKNOWN = 0, REPL__WITHIN, REPL__DIVERGED };
enum repl__lineage repl__lineage(const struct repl_own *own, uint32_t timeline,
                                 struct repl_position held, struct repl_position *ret_fork);
/* set_back.c. Returns true if the stopped primary may be started now, and sets must_hold. */
bool repl__may_restart(const struct repl__round *r);
/* Returns true for the primary, if a standby has heard its server long after its last report. */
bool repl__is_unwatched(const struct repl_view *view, int member);
/* Updates runtime->quorum_lapsed. */
void repl__watch_quorum(const struct repl__round *r, bool armed);
/* Updates runtime->reached and ->confirmed. Returns true if the member holds less than it did, or
 * if nobody can tell. Call it first in each round. */
bool repl__detect_set_back(struct repl_runtime *runtime, const struct repl_view *view, int me,
                           const struct repl_database *db);

/* machine.c. Notes the promotion of an automatic failover; own->promotions must count it. */
void repl__note_failover(struct repl_own *own, int64_t wall_ms);

/* lost.c. Returns true if the report (may be NULL) shows a primary with a connected standby. The
 * last report of a host that has just gone, or of a hanging inspection, still looks so. */
bool repl__reports_standby(const struct repl_view *view, const struct repl_report *report);
/* Returns true if most regions cannot reach the primary, but it is not lost or seen healthy. */
bool repl__may_be_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES]);

/* call_off.c. Returns own.revocable for an operation that begins now. */
bool repl__is_revocable(const struct repl_view *view, const struct repl_request *request);
/* Returns true if the old primary's agent leaves it running for now, instead of killing it. */
bool repl__defers_kill(const struct repl__round *r, const struct repl_saved_state *saved);
/* Call it before each step. DONE means go on; with WAIT or GIVE_UP (call it off), out says why. */
enum gtm_check_result repl__check_call_off(const struct repl_view *view, char out[REPL_TEXT_BYTES]);

/* member_copy.c. These two return REBUILD and REWIND, or NOTHING while the member must wait. `why`
 * is the cause of the rebuild, for r->error. */
enum repl_action_kind repl__rebuild_next(const struct repl__round *r, const char *why);
enum repl_action_kind repl__rewind_next(const struct repl__round *r);
/* Returns true, with out, if a copy of the primary would replace intact databases of the member. */
bool repl__would_copy_damage(const struct repl_report *primary, const struct repl_report *member,
                             char out[REPL_TEXT_BYTES]);
/* member_pace.c. Returns `kind`, or REPL_DO_NOTHING while that action must wait: one that fails, or
 * succeeds without helping, is repeated ever more slowly. Call it at most once in a round. */
enum repl_action_kind repl__back_off(const struct repl__round *r, enum repl_action_kind kind);
/* member_pace.c. Returns true if SET_UP has failed so often that other actions go first. */
bool repl__set_up_keeps_failing(const struct repl__round *r);
/* member_copy.c. Returns the next action of a `closed` standby that is to stream that timeline from
 * that member, or from REPL_NOBODY. */
enum repl_action_kind repl__open_next(const struct repl__round *r, int from, uint32_t timeline);
/* Returns true for a while after a copy that failed and left the data, so that it streams again. */
bool repl__follows_between_copies(const struct repl__round *r);
/* Returns the primary's report if a copy can be taken from it now; else NULL. */
const struct repl_report *repl__copy_source(const struct repl__round *r);

/* early_attach.c. Returns the voters that stream from a switchover's target before its
 * promotion. */
uint32_t repl__early_voters(const struct repl_view *view);
/* Returns the standby that this voter is to stream from in place of the primary; r->me if it is to
 * have no stream; or REPL_NOBODY if it stays with the primary. */
int repl__early_upstream(const struct repl__round *r);

/* Returns true if the member's last report has that defect, and its owner has not accepted it. */
static inline bool repl__has_defect(const struct repl_view *view, int member, enum repl_defect kind)
{
    const struct repl_report *report = view->reports[member];
    return report && repl_defect_has(&report->flaws, kind) &&
           !repl_defect_accepted(&report->flaws, kind);
}

/* stopping.c. Returns the standbys that are to leave the voters now, since they are about to
 * stop. */
uint32_t repl__departing(const struct repl_view *view, const struct repl_report *primary,
                         uint32_t healthy);
/* Returns true, with a change that begins a switchover, if failover.on_shutdown calls for one. */
bool repl__leave_stopping_primary(const struct repl_world *world, struct repl_change *ret);
/* Returns report.stopping. Call it once in each round, before the next two. */
bool repl__announces_stop(const struct repl__round *r);
/* Returns RESTART if a requested restart is due or a standby fails to listen; else NOTHING. */
enum repl_action_kind repl__restart_next(const struct repl__round *r);
/* Returns true if a stopped standby is not to be started yet. */
bool repl__may_stay_down(const struct repl__round *r);

#endif
