/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this folder share. group.h explains the terms.
 *
 * A controller's decisions: machine.c begins operations and moves them through the table in
 * steps.c. The steps ask seal.c and fence.c for their proofs. gate.c says whether an operation may
 * begin, and found.c gives a group its first epoch. An agent's decisions: member.c, which asks
 * lineage.c and grant.c. invariants.c asserts that each decision of either is safe.
 */
#ifndef GTM_REPLICATION_CORE_CORE_INT_H
#define GTM_REPLICATION_CORE_CORE_INT_H

#include "replication/core/local.h"
#include "replication/core/machine.h"
#include "replication/core/member.h"
#include "replication/core/voters.h"

#define REPL_OVERDUE_MS   10000u /* an agent that is silent for less may only be slow to report */
#define REPL_RESTART_MS   1000u  /* that a primary's agent has to bring it back in place */
#define REPL_MISSED_MS    15000u /* that a step waits for somebody who is not there */
#define REPL_LATECOMER_MS 5000u  /* … for somebody who is wished for, but not needed */

/* group.c. Cuts what does not fit; out may be NULL. */
void repl__say(char out[REPL_TEXT_BYTES], const char *fmt, ...) GTM_PRINTF(2, 3);
/* Epoch and state as one number, which never falls, not even for a damaged document's epoch. */
static inline int64_t repl__mark(int64_t epoch, enum repl_state state)
{
    return epoch >= INT64_MAX / REPL_STATES ? INT64_MAX : epoch * REPL_STATES + (int64_t)state;
}
/* That it is on; of one that does not say, the latest that it may be on. */
static inline uint32_t repl__timeline(const struct repl_database *db)
{
    return db->position.timeline ? db->position.timeline : db->newest_timeline;
}
/* Nothing of it has been heard for so long, though the store was. */
bool repl__silent(const struct repl_view *view, int member, uint32_t for_ms);

/* steps.c: the ctx of both machines. change->own and ->sync are as the steps so far left them. */
struct repl__turn {
    const struct repl_world *world;
    const struct repl_view *view;
    struct repl_change *change;
    const struct repl_plan *plan; /* while it passes its gate, and for forecasts */
    int chosen, source;           /* from a look to the next step's act */
};

static inline const char *repl__name(const struct repl__turn *t, int member)
{
    return repl_member_name(t->view->spec, member);
}
static inline enum gtm_look_word repl__done(struct gtm_look *look, const char *next)
{
    look->next = next;
    return GTM_LOOK_DONE;
}
/* Its report, if that is of the present epoch and of the group's data. */
const struct repl_report *repl__current(const struct repl__turn *t, int member);
/* Returns the change's `own`, in that state. */
struct repl_own *repl__enter(struct repl__turn *t, enum repl_state state);
/* How often that step was begun in this epoch. */
unsigned repl__taken(const struct gtm_operation *op, const char *step);
/* Is it a switchover? */
bool repl__planned(const struct gtm_operation *op);
static inline bool repl__in_place(const struct repl__turn *t)
{
    return repl_traits(t->view->spec)->in_place;
}

/* steps_elect.c */
enum gtm_look_word repl__look_elect(void *ctx, const struct gtm_operation *op,
                                    struct gtm_look *look);
void repl__act_catch_up(void *ctx, struct gtm_operation *op);
enum gtm_look_word repl__look_catch_up(void *ctx, const struct gtm_operation *op,
                                       struct gtm_look *look);

/* gate.c. Adds a gate with its evidence to the plan. */
void repl__gate(struct repl_plan *plan, const char *name, enum repl_gate_word word, const char *fmt,
                ...) GTM_PRINTF(4, 5);
/* gate_target.c. Sets plan->to. */
uint32_t repl__on_drained_hosts(const struct repl_world *world);
void repl__gate_target(const struct repl_world *world, const struct repl_request *request,
                       struct repl_plan *plan);

/* invariants.c: each ends the process if the decision that was just made is unsafe. */
struct repl__round;
void repl__check_change(const struct repl_world *world, const struct repl_change *change);
/* may_lose: an operator, or targets.rpo, allows the loss of acknowledged writes. */
void repl__check_elected(const struct repl__turn *t, bool may_lose);
void repl__check_round(const struct repl__round *r, const struct repl_report *report);

/* steps_planned.c */

enum gtm_look_word repl__look_prepare(void *ctx, const struct gtm_operation *op,
                                      struct gtm_look *look);
enum gtm_look_word repl__look_handover(void *ctx, const struct gtm_operation *op,
                                       struct gtm_look *look);

/* steps_begin.c */
enum gtm_look_word repl__look_confirm(void *ctx, const struct gtm_operation *op,
                                      struct gtm_look *look);
enum gtm_look_word repl__look_approve(void *ctx, const struct gtm_operation *op,
                                      struct gtm_look *look);
enum gtm_look_word repl__look_gate(void *ctx, const struct gtm_operation *op,
                                   struct gtm_look *look);

/* forecasts.c: adds the steps and their times to a plan. */
void repl__forecast(const struct repl_world *world, const struct repl_request *request,
                    struct repl_plan *plan);
/* Those of single steps, of a struct repl__turn with a plan. */
uint32_t repl__forecast_commit(const void *ctx);
uint32_t repl__forecast_server(const void *ctx);
uint32_t repl__forecast_voter(const void *ctx);
uint32_t repl__forecast_replay(const void *ctx);
uint32_t repl__forecast_fence(const void *ctx);

/* seal.c */
struct repl__proof {
    uint32_t sealed;           /* members that are, in own's epoch */
    bool whole;                /* nothing more can be acknowledged, and `need` is known */
    struct repl_position need; /* who has this has every acknowledged write */
};
struct repl__proof repl__prove(const struct repl_view *view, const struct repl_own *own);
/* Members whose agents are there, with the group's data: they would seal. */
uint32_t repl__present(const struct repl_view *view);
/* Standbys that were present by their last report, whose next one is overdue by less than an
 * election in etcd and a few lost packets can explain. */
uint32_t repl__overdue(const struct repl_view *view);
/* Of these, one without which no seal is possible now, and with which it is; or REPL_NOBODY. */
int repl__awaited(const struct repl_view *view);
/* Is it there, and unsound only for a promotion by hand onto a timeline that nobody else was given,
 * or for errant transactions? An operator who accepts the loss may then choose it. */
bool repl__by_hand(const struct repl_view *view, int member);
/* Would these be enough for a proof? */
bool repl__would_prove(const struct repl_view *view, uint32_t members);
/* Who is missed for that, and since when. */
void repl__say_missed(const struct repl_view *view, uint32_t members, char out[REPL_TEXT_BYTES]);
/* By which its last report says that it would be of no use as a primary; REPL_FLAWS: by none. */
enum repl_flaw repl__useless(const struct repl_view *view, int member);
/* The standbys that would be of no use as a primary, or would have too few standbys to write. */
uint32_t repl__barred(const struct repl_view *view);
/* Of these sealed members, those whose replay has not reached their position. */
uint32_t repl__replaying(const struct repl_view *view, uint32_t members);
/* Of the members that a failover could promote, whose replay is it to wait for? Or REPL_NOBODY. */
int repl__awaits_replay(const struct repl_view *view, const struct repl_own *own, uint32_t ready);
/* How long it needs for so many bytes of WAL, which were written within lag_ms. */
uint32_t repl__time_to_replay(const struct repl_follower *follower, uint64_t bytes,
                              uint32_t lag_ms);
/* How long that standby needs for what it has not replayed, by the primary's last report. */
uint32_t repl__replay_ms(const struct repl_view *view, int member);
/* The same for the slowest of the voters that a seal must wait for, since its agent is older. */
uint32_t repl__seal_ms(const struct repl_view *view);
/* Who may take over from that member without being named by an operator. */
uint32_t repl__candidates(const struct repl_view *view, int from);
/* Of members that have reports; REPL_NOBODY of none. */
int repl__furthest(const struct repl_view *view, uint32_t members);

/* local.c. The members in the region of own.named, and that region's name. */
uint32_t repl__home(const struct repl_view *view);
const char *repl__home_name(const struct repl_view *view);
/* The candidates there that are present, or only slow to report. Empty without prefers_region. */
uint32_t repl__near(const struct repl_view *view);
/* There are some, but none has reported lately enough to show that it outlived the primary. */
bool repl__near_is_unheard(const struct repl_view *view);
/* As repl__furthest, but with prefers_region one in the region if that loses nothing. */
int repl__preferred(const struct repl_view *view, uint32_t members, bool planned);
/* The old primary as a set, if it would be a local voter of `chosen` but may need a rewind. */
uint32_t repl__rejoins_late(const struct repl_view *view, int chosen);
/* With local voters: the future voters of `chosen` that are ahead of it, or not sealed yet. Empty
 * if enough others can acknowledge its commits at once. */
uint32_t repl__voters_in_doubt(const struct repl_view *view, uint32_t sealed, int chosen);
/* What the loss of the primary's region costs. False: its commits wait for another region. */
bool repl__say_region_loss(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
bool repl__leaves_region(const struct repl_view *view, const struct repl_plan *plan);
/* The gate `region`, for a plan with a target. */
void repl__gate_region(const struct repl_view *view, const struct repl_request *request,
                       struct repl_plan *plan);

/* machine.c. Is that name, of len bytes, in a list with commas? */
bool repl__is_listed(const char *list, const char *name, size_t len);

/* parity.c. True, with the reason: a switchover that has waited so long goes on waiting for the
 * failover slots of its target. */
bool repl__awaits_slots(const struct repl_view *view, int to, uint64_t waited_ms,
                        char out[REPL_TEXT_BYTES]);

/* preflight.c. Names the findings of a target that its new role would bring out. False: none. */
bool repl__say_takeover(const struct repl_view *view, int to, char out[REPL_TEXT_BYTES]);
/* Names what a move to that member loses by the members' findings (flaws.h); "" is
 * nothing. True: acknowledged writes are among it. */
bool repl__say_losses(const struct repl_view *view, int to, bool planned,
                      char out[REPL_TEXT_BYTES]);

/* fence.c. members: the standbys that are there to go on with. */
/* Can the primary's agent be counted on to stop it? */
bool repl__attended(const struct repl_view *view);
/* struct repl_plan's loss_ms. */
int64_t repl__loss_ms(const struct repl_view *view, const struct repl_own *own, uint32_t members);
bool repl__within_rpo(const struct repl_view *view, const struct repl_own *own, uint32_t members);
/* struct repl_plan's loss_bytes, and a sentence on the loss. */
int64_t repl__loss(const struct repl_view *view, uint32_t members, char out[REPL_TEXT_BYTES]);
enum gtm_look_word repl__look_fence(void *ctx, const struct gtm_operation *op,
                                    struct gtm_look *look);
/* Before `chosen` is promoted. */
void repl__note_loss(const struct repl__turn *t, const struct gtm_operation *op);
/* True: the old primary is back, and there is a change. */
bool repl__count_loss(const struct repl_view *view, struct repl_change *ret);

/* pooler.c */
unsigned repl__poolers_well(const struct repl_view *view);
/* Each that is well knows of the operation, or has had its time. */
bool repl__poolers_are_heard(const struct repl_view *view, const struct gtm_operation *op,
                             uint64_t waited_ms);
/* machine.c. Before the claim of a switchover: has a rule closed since it began? Makes the commit
 * rest on the orders. */
bool repl__refused_since(const struct repl__turn *t, const struct gtm_operation *op,
                         struct gtm_look *look);

/* Does any take part in it? None beside an older node, which could not go on from those steps. */
bool repl__has_poolers(const struct repl_world *world, const struct gtm_operation *op);
void repl__act_pause(void *ctx, struct gtm_operation *op);
enum gtm_look_word repl__look_pause(void *ctx, const struct gtm_operation *op,
                                    struct gtm_look *look);
void repl__act_reconnect(void *ctx, struct gtm_operation *op);
enum gtm_look_word repl__look_reconnect(void *ctx, const struct gtm_operation *op,
                                        struct gtm_look *look);

/* undo.c. The first sets plan->to; the second completes a plan that has its steps. */
void repl__gate_undo(const struct repl_view *view, const struct repl_request *request,
                     struct repl_plan *plan);
void repl__forecast_undo(const struct repl_view *view, const struct repl_request *request,
                         struct repl_plan *plan);
void repl__begin_undo(const struct repl_view *view, const struct repl_request *request, int member,
                      struct repl_change *ret);
enum gtm_look_word repl__look_replay(void *ctx, const struct gtm_operation *op,
                                     struct gtm_look *look);
enum gtm_look_word repl__look_elect_delayed(void *ctx, const struct gtm_operation *op,
                                            struct gtm_look *look);
/* Before any promotion, and at the end of any operation. Both do nothing unless it is an undo. */
void repl__note_undo(const struct repl__turn *t, struct gtm_operation *op);
void repl__end_undo(const struct repl_view *view, struct repl_own *own);

/* care.c. Begins an operator's change of `own`. idle: it is refused while an operation runs. */
int repl__open_change(const struct repl_view *view, bool idle, struct repl_change *ret,
                      struct gtm_error *err);
/* gate.c. Would clients go on writing on the primary after a switchover? If so, says why. */
bool repl__stays_writable(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* care.c. report may be NULL. */
bool repl__is_whole(const struct repl_view *view, int member, const struct repl_report *report);
/* The primary, and the other standbys that keep up with it. */
unsigned repl__whole_without(const struct repl_view *view, const struct repl_report *primary,
                             int member);
bool repl__end_rebuild(const struct repl_view *view, struct repl_change *ret);

/* grant.c */
void repl__grant_look(struct repl_mind *mind, const struct repl_view *view,
                      const struct repl_database *db);
/* It becomes a writer only with both of these. */
bool repl__granted(const struct repl_grant *grant, const struct repl_view *view);
bool repl__guard_is_ready(const struct repl_grant *grant, uint64_t boot_ms);
bool repl__must_step_down(const struct repl_grant *grant, const struct repl_view *view);
/* The store is late, and only looks gather promises: nothing long may keep them waiting. */
bool repl__needs_promises(const struct repl_grant *grant, const struct repl_view *view);

/* found.c */
bool repl__store_is_behind(const struct repl_memory *memory, const struct repl_view *view);
/* A member whose report shows that; or REPL_NOBODY. */
int repl__knows_more(const struct repl_view *view);
/* `own` has come out of a backup. */
bool repl__restored(const struct repl_view *view);
bool repl__found(const struct repl_view *view, struct repl_change *ret);
/* Begins a new epoch on that member's database as it is. Returns the last epoch that anybody knew.
 */
int64_t repl__found_on(const struct repl_view *view, int writer, struct repl_change *ret);
/* upgrade.c. It is another database than the group's, but was made from the group's present data.
 */
bool repl__is_upgraded(const struct repl_view *view, const struct repl_database *db);
/* Ending the primary's maintenance means accepting another database. */
bool repl__upgrade_is_open(const struct repl_view *view);
/* That system identifier is not the group's, so its timelines say nothing about the group's. */
bool repl__is_other_database(const struct repl_view *view, uint64_t system_id);
/* Turns the change that ends its maintenance into a new founding, or refuses with err. */
int repl__accept_upgrade(const struct repl_view *view, struct repl_change *ret,
                         struct gtm_error *err);

/* adopt.c. Does that standby go from its owner's stream to gtm's without a seal in between? */
bool repl__changes_stream(const struct repl_view *view, int member, const struct repl_database *db);
/* One at a time, so that the others acknowledge meanwhile. */
bool repl__has_turn(const struct repl_view *view, int member);

/* member.c: what one decision of an agent rests on. */
struct repl__round {
    struct repl_mind *mind;
    const struct repl_view *view;
    const struct repl_own *own;
    int me;
    const struct repl_database *db;
    struct repl_action *action;
    char *trouble;
    bool set_back;
};

/* member.c. The timeline that its server has replayed surely is the group's, and no twin. */
bool repl__on_known_timeline(const struct repl__round *r, const struct repl_memory *memory);

/* delay.c. True: the member is delayed, or is about to be, and *ret is what it does next. */
bool repl__delay(const struct repl__round *r, struct repl_memory *memory,
                 enum repl_action_kind *ret);
/* Would a rewind or a rebuild end its delay? The second says so; `why` is what calls for one. */
bool repl__keeps_past(const struct repl_database *db);
void repl__say_keeps_past(char out[REPL_TEXT_BYTES], const char *why);
/* Does the primary's history lack that position? */
bool repl__has_left_history(const struct repl_own *own, struct repl_position position);
/* False, with why: that member cannot go to this stop. */
bool repl__may_stop(const struct repl_view *view, int member, const struct repl_database *db,
                    struct repl_position stop, char why[REPL_TEXT_BYTES]);
/* Does it stand at the stop of the undo that runs? */
bool repl__stands_for_undo(const struct repl_own *own, const struct repl_database *db);

/* keeper.c. KEEP, END_KEEPER or nothing. */
enum repl_action_kind repl__keep(const struct repl__round *r, const struct repl_memory *memory);
/* Is it a standby that can acknowledge nothing more? *ret then counts all that it has acknowledged.
 */
bool repl__is_final(const struct repl__round *r, const struct repl_memory *memory,
                    struct repl_position *ret);

/* log_voter.c. The first is member.c's choice for a log voter. */
enum repl_action_kind repl__choose_as_log(const struct repl__round *r, struct repl_memory *memory);
/* KEEP or nothing, for a sealed standby that is to catch up from that log voter. */
enum repl_action_kind repl__fetch(const struct repl__round *r, int from);
/* The log voters that cannot confirm a commit now. */
uint32_t repl__mute_logs(const struct repl_view *view);

/* handover.c. Do the group's settings let a member promote itself? */
bool repl__allows_heir(const struct repl_view *view);
/* Who tells the heir that it may, and acknowledges its first commits; REPL_NOBODY without one. */
int repl__sponsor(const struct repl_own *own, const struct repl_sync *sync);
/* The voters that this member would get in a direct handover; 0: there can be none. */
uint32_t repl__direct_voters(const struct repl_world *world, int heir);
struct repl_quorum repl__direct_quorum(const struct repl_own *own);
/* How far the target of a switchover has come on the old timeline; unknown if it cannot say. */
struct repl_position repl__heir_position(const struct repl_own *own,
                                         const struct repl_database *db);
/* True: the member is the heir, and *ret is what it does next. */
bool repl__inherit(const struct repl__round *r, struct repl_memory *memory,
                   enum repl_action_kind *ret);

/* takeover.c. Could an automatic failover of this group be direct, and would that pay? */
bool repl__suits_takeover(const struct repl_view *view);
bool repl__is_within_fork(const struct repl_own *own, struct repl_position end);
/* For the claim, before it takes the next epoch: makes the failover direct, if it can be. */
void repl__name_heir(const struct repl__turn *t, uint32_t timeline);
/* The same for the claim that follows a direct one, also that of a switchover. */
void repl__drop_heir(const struct repl__turn *t);
enum gtm_look_word repl__look_takeover(struct repl__turn *t, struct gtm_look *look);

/* condition.c: notes the look, and completes the report that was made of it. */
void repl__keep_clocks(const struct repl__round *r, struct repl_report *report);

/* in_memory.c. The first is member.c's choice for such a database. */
enum repl_action_kind repl__choose_in_memory(const struct repl__round *r,
                                             struct repl_memory *memory);
/* By that report (may be NULL) it is in memory, and no writer again without a promotion. */
bool repl__has_ended(const struct repl_view *view, const struct repl_report *report);
/* How long the old primary may write on after all its standbys are sealed. 0: nothing bounds that,
 * or one of them is not there to be sealed. */
uint32_t repl__tether_ms(const struct repl_view *view, const struct repl_own *own);
/* When the old primary, which has a report, writes last, by its own clock; 0 = unknown. */
uint64_t repl__wrote_in_memory_ms(const struct repl_view *view, const struct repl_own *own);
/* It streams from the primary by that one's report; where that sees nothing, it was sent there. */
bool repl__is_fed(const struct repl_view *view, const struct repl_report *primary, int member);
/* Of these, the standbys of the group's timeline that have not lost their memory. */
uint32_t repl__living(const struct repl_view *view, uint32_t members);
/* The primary is back from its disk, and every other member is heard, and empty. */
bool repl__is_all_that_is_left(const struct repl_view *view);
/* Of these, among whom a failover chooses, since none can catch up. All, unless it is in memory. */
uint32_t repl__electable(const struct repl_view *view, int asked, uint32_t members);

/* lineage.c: is all that a member holds part of that timeline? */
enum repl__lineage { REPL__UNTOLD = 0, REPL__WITHIN, REPL__DIVERGED };
enum repl__lineage repl__lineage(const struct repl_own *own, uint32_t timeline,
                                 struct repl_position held, struct repl_position *ret_fork);
/* In set_back.c, as the next two. Whether the stopped primary may be started now; if so, sets what
 * its WAL must hold. */
bool repl__may_restart(const struct repl__round *r);
/* Keeps mind->quorum_lapsed. */
void repl__watch_quorum(const struct repl__round *r, bool armed);
/* Keeps mind->reached and mind->confirmed. True: the member holds less, or nobody can tell. */
bool repl__set_back(struct repl_mind *mind, const struct repl_view *view, int me,
                    const struct repl_database *db);

/* machine.c: an automatic failover promotes, as own->promotions counts already. */
void repl__note_failover(struct repl_own *own, int64_t wall_ms);

/* lost.c. A primary with a standby: the last word of a host that has just gone, or of an agent
 * whose look hangs, is fresh too. report may be NULL. */
bool repl__knows_no_trouble(const struct repl_view *view, const struct repl_report *report);
/* Most regions cannot reach it, and it is neither lost yet nor seen healthy. */
bool repl__in_doubt(const struct repl_view *view, char out[REPL_TEXT_BYTES]);

/* recall.c. own.revocable for an operation that begins now. */
bool repl__is_revocable(const struct repl_view *view, const struct repl_request *request);
/* Does the old primary's agent leave it running for now, instead of killing it? */
bool repl__stays(const struct repl__round *r, const struct repl_memory *memory);
/* Before each step of an operation. DONE: go on. GIVE_UP: call it off. out says why not DONE. */
enum gtm_look_word repl__look_back(const struct repl_view *view, char out[REPL_TEXT_BYTES]);

/* member_copy.c: REBUILD and REWIND, or nothing while the member must wait. why: for its trouble.
 */
enum repl_action_kind repl__rebuild_next(const struct repl__round *r, const char *why);
enum repl_action_kind repl__rewind_next(const struct repl__round *r);
/* Would that member lose intact databases to a copy of the primary? If so, out says that. */
bool repl__would_copy_damage(const struct repl_report *primary, const struct repl_report *member,
                             char out[REPL_TEXT_BYTES]);
bool repl__set_up_keeps_failing(const struct repl__round *r);
/* For a `closed` standby that is to stream that timeline from that member, or from REPL_NOBODY. */
enum repl_action_kind repl__open_next(const struct repl__round *r, int from, uint32_t timeline);
/* After a copy that failed and left its data, the member gets the time to stream again. */
bool repl__follows_between_copies(const struct repl__round *r);
/* The primary's report, if a copy can be taken from it now; else NULL. */
const struct repl_report *repl__source_of_copies(const struct repl__round *r);

/* ahead.c. The voters that stream from the target of a switchover before its promotion. */
uint32_t repl__going_ahead(const struct repl_view *view);
/* The standby that this voter is to stream from in place of the primary; itself, if it is to have
 * no stream; or REPL_NOBODY, if it stays with the primary. */
int repl__ahead_to(const struct repl__round *r);

/* By the member's last report, unless its owner has accepted it. */
static inline bool repl__has_flaw(const struct repl_view *view, int member, enum repl_flaw kind)
{
    const struct repl_report *report = view->reports[member];
    return report && repl_flaw_has(&report->flaws, kind) &&
           !repl_flaw_accepted(&report->flaws, kind);
}

/* stopping.c. The standbys that are to leave the voters now, because they are about to stop. */
uint32_t repl__departing(const struct repl_view *view, const struct repl_report *primary,
                         uint32_t well);
bool repl__leave_stopping_primary(const struct repl_world *world, struct repl_change *ret);
/* Once in each round, before the next two. */
bool repl__announces_stop(const struct repl__round *r);
enum repl_action_kind repl__restart_next(const struct repl__round *r);
bool repl__may_stay_down(const struct repl__round *r);

#endif
