/* SPDX-License-Identifier: Apache-2.0
 *
 * Level switchover: the writers of the region leave it, and come home to the same members. Each
 * move is an ordinary switchover, which executors carry out; this only begins it. A group that
 * anybody else has touched meanwhile is left to them.
 */
#include "gtm/base/backoff.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/failover/drills/writers_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REFUSED_MS     60000u /* a gate may open again: a member has to rejoin, users to come home */
#define CLIENTS_MS     75000u /* a former primary sends slow pools away after 45 s */
#define BACK_TRIES_MAX 3u
#define ABORTED_BY     "aborted by " /* how the reason of an aborted operation begins */
#define BY_DRILL       "the end of its drill"

/* --- the record --- */

static const char *const stage_words[WRITERS_STAGES] = {"noted",   "opens",   "leaves", "arrives",
                                                        "away",    "returns", "lands",  "counts",
                                                        "removes", "closed"};

static const struct gtm_codec_field move_fields[] = {
    {GTM_CODEC(writers__move, operation, gtm_codec_name)},
    {GTM_CODEC(writers__move, forecast_ms, gtm_codec_number)},
    {GTM_CODEC(writers__move, ended, gtm_codec_bool)},
    {GTM_CODEC(writers__move, claimed, gtm_codec_bool)},
    {GTM_CODEC(writers__move, done, gtm_codec_bool)},
    {GTM_CODEC(writers__move, took_ms, gtm_codec_number)},
    {GTM_CODEC(writers__move, risked, gtm_codec_bool)},
    {GTM_CODEC(writers__move, reached, gtm_codec_bool)},
    {0},
};
static const struct gtm_codec_field vantage_fields[] = {
    {GTM_CODEC(writers__vantage, member, gtm_codec_name), .required = true},
    {GTM_CODEC(writers__vantage, region, gtm_codec_name)},
    {GTM_CODEC(writers__vantage, absent, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(writers__vantage, tally, repl_ledger_tally_fields)},
    {0},
};
const struct gtm_codec_field writers__fields[] = {
    {GTM_CODEC(writers__group, group, gtm_codec_name), .required = true},
    {GTM_CODEC(writers__group, home, gtm_codec_name), .required = true},
    {GTM_CODEC(writers__group, to, gtm_codec_name)},
    {GTM_CODEC(writers__group, acks, gtm_codec_number)},
    {GTM_CODEC(writers__group, voters, gtm_codec_number)},
    {GTM_CODEC(writers__group, standbys, gtm_codec_number)},
    {GTM_CODEC(writers__group, has_rto, gtm_codec_bool)},
    {GTM_CODEC(writers__group, rto_ms, gtm_codec_number)},
    {GTM_CODEC(writers__group, rpo_ms, gtm_codec_number)},
    {GTM_CODEC_WORD(writers__group, stage, stage_words), .required = true},
    {GTM_CODEC(writers__group, since_ms, gtm_codec_time)},
    {GTM_CODEC(writers__group, epoch, gtm_codec_number)},
    {GTM_CODEC(writers__group, yielded, gtm_codec_text)},
    {GTM_CODEC_OBJECT(writers__group, out, move_fields)},
    {GTM_CODEC_OBJECT(writers__group, back, move_fields)},
    {GTM_CODEC(writers__group, back_tries, gtm_codec_number)},
    {GTM_CODEC_OBJECT(writers__group, ledger, repl_ledger_order_fields)},
    {GTM_CODEC(writers__group, ordered_ms, gtm_codec_time)},
    {GTM_CODEC(writers__group, no_ledger, gtm_codec_bool)},
    {GTM_CODEC(writers__group, rows_stay, gtm_codec_bool)},
    {GTM_CODEC_LIST(writers__group, vantages, vantages_count, vantage_fields)},
    {0},
};

enum gtm_check_result writers__status(struct writers__turn *t, enum gtm_check_result result,
                                      const char *fmt, ...)
{
    int len = snprintf(t->text, sizeof(t->text), "%s: ", t->w.group);
    GTM_VSNPRINTF(t->text + len, sizeof(t->text) - (size_t)len, fmt);
    return result;
}

void writers__read_group(struct writers__turn *t)
{
    const struct gtm_groups *groups = t->run->opts->groups;
    t->err = (struct gtm_error){0};
    t->now_ms = gtm_wall_ms(t->run->host->common);
    t->text[0] = '\0';
    int rc = groups ? gtm_groups_read_now(groups, t->w.group, true, NULL, &t->now, &t->err)
                    : gtm_error_set(&t->err, GTM_ENOTFOUND,
                                    "a standalone node has no database clusters");
    if (!rc && !t->now.group.view.own->epoch)
        rc = gtm_error_set(&t->err, GTM_ESTATE, "it has no primary yet");
    t->err.code = rc;
    t->view = rc ? NULL : &t->now.group.view;
}

enum gtm_check_result writers__each(struct drills__run *run, struct gtm_json *data,
                                    enum gtm_check_result (*visit)(struct writers__turn *t),
                                    char *text)
{
    static const int weight[] = {[GTM_STEP_DONE] = 1, [GTM_STEP_STUCK] = 2, [GTM_STEP_WAIT] = 3};
    struct writers__turn *t = gtm_calloc(1, sizeof(*t));
    enum gtm_check_result worst = GTM_STEP_DONE;
    int most = 0;
    if (!t) {
        drills__stop(run, GTM_DRILL_INCONCLUSIVE, "out of memory");
        return GTM_STEP_WAIT;
    }
    struct gtm_json *groups = gtm_json_array();
    t->run = run;
    EACH_ITEM(one, gtm_json_get(data, "groups")) {
        enum gtm_check_result result;
        memset(&t->w, 0, sizeof(t->w));
        if (gtm_codec_read(one, writers__fields, &t->w, NULL, &t->err)) {
            result =
                writers__status(t, GTM_STEP_STUCK,
                                "its record is damaged (%.200s): gtmctl drill abort", t->err.text);
            drills__stop(run, GTM_DRILL_INCONCLUSIVE, "%s", t->text);
            gtm_json_append(groups, gtm_json_copy(one));
        } else {
            writers__read_group(t);
            result = visit(t);
            gtm_codec_add(gtm_json_append_object(groups), writers__fields, &t->w, NULL);
        }
        if (weight[result] > most && text)
            memcpy(text, t->text, sizeof(t->text));
        worst = weight[result] > most ? result : worst;
        most = weight[worst];
    }
    gtm_json_add(gtm_json_without(data, "groups"), "groups", groups);
    gtm_free(t);
    return worst;
}

static enum gtm_check_result enter_stage(struct writers__turn *t, enum writers__stage stage)
{
    t->w.stage = stage;
    t->w.since_ms = t->now_ms;
    return t->text[0] ? GTM_STEP_WAIT : writers__status(t, GTM_STEP_WAIT, "%s", stage_words[stage]);
}

/* --- giving way --- */

static const char *writer_of(const struct writers__turn *t)
{
    return repl_member_name(t->view->spec, t->view->own->member);
}

static GTM_PRINTF(2, 3) void give_way(struct writers__turn *t, const char *fmt, ...)
{
    if (t->w.yielded[0])
        return;
    GTM_VSNPRINTF(t->w.yielded, sizeof(t->w.yielded), fmt);
    drills__stop(t->run, GTM_DRILL_ABORTED, "%s: gave way: %s", t->w.group, t->w.yielded);
}

static void record_move_end(struct writers__turn *t, struct writers__move *move,
                            const struct gtm_operation *op)
{
    const struct repl_own *own = t->view->own;
    move->ended = true;
    move->done = op->state == GTM_OPERATION_DONE;
    move->risked = strcmp(own->loss.operation, op->id) == 0;
    const struct gtm_step *claim = op->steps;
    while (claim < op->steps + op->steps_count && strcmp(claim->name, "claim") != 0)
        claim++;
    bool listed = claim < op->steps + op->steps_count; /* the oldest steps give way */
    move->claimed = listed || move->done;
    if (listed && op->ended_ms > claim->began_ms)
        move->took_ms = (uint32_t)(op->ended_ms - claim->began_ms);
    if (strcmp(writer_of(t), move->done || repl_ended_elsewhere(op) ? op->to : op->from) == 0)
        t->w.epoch = own->epoch;
    else
        give_way(t, "somebody else has made %s the writer", writer_of(t));
    if (!move->done && strncmp(op->why, ABORTED_BY, strlen(ABORTED_BY)) == 0 &&
        strcmp(op->why + strlen(ABORTED_BY), BY_DRILL) != 0)
        give_way(t, "its switchover %s was %.200s", op->id, op->why);
}

/* Records what has become of the drill's move, and gives way if somebody else has acted on the
 * group. Returns true while that move runs; it is then in t->now.op. */
static bool track_move(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    struct writers__move *move = w->back.operation[0] ? &w->back : &w->out;
    struct gtm_operation op;
    if (t->err.code == GTM_ENOTFOUND)
        give_way(t, "it has left the configuration");
    if (!t->view)
        return false;
    const struct repl_own *own = t->view->own;
    if (move->operation[0] && !move->ended &&
        !gtm_journal_get(t->run->host->store, move->operation, &op, NULL, NULL)) {
        if (!gtm_operation_ended(&op)) {
            gtm_operation_copy(&t->now.op, &op);
            return true;
        }
        record_move_end(t, move, &op);
    }
    if (own->operation[0] && t->now.world.op)
        give_way(t, "%s %s of %s has it", t->now.op.kind, own->operation, t->now.op.by);
    else if (own->epoch != w->epoch)
        give_way(t, "somebody else has made %s the writer, in epoch %" PRId64, writer_of(t),
                 own->epoch);
    return false;
}

static enum gtm_check_result describe_running(struct writers__turn *t)
{
    const struct gtm_operation *op = &t->now.op;
    if (op->state == GTM_OPERATION_PARKED)
        return writers__status(t, GTM_STEP_STUCK,
                               "its switchover is blocked (gtmctl operation show %s): %s", op->id,
                               op->why);
    return writers__status(t, GTM_STEP_WAIT, "switchover %s is at %s", op->id,
                           gtm_operation_step(op));
}

/* --- moves --- */

static enum gtm_check_result choose_id(struct writers__turn *t, struct writers__move *move,
                                       enum writers__stage stage)
{
    gtm_operation_id(t->now_ms, gtm_chance(), move->operation);
    return enter_stage(t, stage);
}

static void commit_change(struct writers__turn *t, const struct repl_change *change,
                          bool takes_away)
{
    struct drills__run *run = t->run;
    char reason[GTM_OPERATION_TEXT_BYTES];
    snprintf(reason, sizeof(reason), "drill %s (%s)", run->op.to, run->op.id);
    const struct gtm_group_write write = {.group = &t->now.group,
                                          .change = change,
                                          .op_revision = t->now.op_revision,
                                          .orders_head = t->now.orders_head,
                                          .only_if = &run->guards[0],
                                          .and_if = takes_away ? &run->guards[1] : NULL,
                                          .who = run->op.by,
                                          .role = "gtmd",
                                          .node = t->now.world.node,
                                          .reason = reason};
    gtm_task_sent(run->task, gtm_group_commit(run->host->store, &write, gtm_task_committed,
                                              gtm_task_pending(run->task)));
}

/* Begins the switchover. Returns NULL, or the gate in *plan that refuses it. */
static const struct repl_gate *begin_move(struct writers__turn *t, struct writers__move *move,
                                          const char *to, struct repl_plan *plan)
{
    struct drills__run *run = t->run;
    char reason[GTM_OPERATION_TEXT_BYTES], subject[REPL_KEY_BYTES];
    struct gtm_operation last;
    struct repl_change change;
    bool back = move == &t->w.back;
    snprintf(reason, sizeof(reason), "drill %s%s", run->op.to, back ? ": the way back" : "");
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", t->w.group);
    const struct repl_request request = {
        .machine = &repl_switchover,
        .to = to,
        .by = run->op.by,
        .reason = reason,
        .id = move->operation,
        .last = gtm_journal_last_done(run->host->store, repl_switchover.kind, subject, &last),
        .drill = true};
    if (!repl_begin(&t->now.world, &request, plan, &change))
        return repl_blocking_gate(plan);
    memcpy(change.op.parent, run->op.id, sizeof(change.op.parent));
    change.own.chosen = back; /* as of an evacuation: a failback of the region finds the way home */
    move->forecast_ms = plan->outage_ms;
    commit_change(t, &change, !back);
    writers__status(t, GTM_STEP_WAIT, "its switchover to %s begins", to);
    return NULL;
}

struct gtm_json *writers__clients(const struct writers__turn *t, const struct writers__move *move)
{
    struct gtm_operation op;
    if (!move->done || gtm_journal_get(t->run->host->store, move->operation, &op, NULL, NULL))
        return NULL;
    return gtm_groups_clients_json(t->run->opts->groups, &op);
}

unsigned writers__count_clients(const struct gtm_json *clients, const char *was, bool back)
{
    unsigned count = 0;
    EACH_ITEM(one, gtm_json_get(clients, "items"))
        count += gtm_json_is(one, "was", was) && gtm_json_bool(one, "back", false) == back;
    return count;
}

/* One missing client among others may be a job that has ended, so the report only names that. If
 * all are missing, they are stuck or have nothing to do. */
static bool has_arrived(struct writers__turn *t, struct writers__move *move)
{
    struct gtm_json *clients = writers__clients(t, move);
    bool missing = writers__count_clients(clients, "active", false);
    bool none = missing && !writers__count_clients(clients, "active", true) &&
                !gtm_json_bool(clients, "partial", false);
    bool awaited = (missing || writers__count_clients(clients, "pooled", false)) &&
                   writers__waited_ms(t) <= CLIENTS_MS;
    gtm_json_free(clients);
    if (awaited)
        writers__status(t, GTM_STEP_WAIT, "its clients are reconnecting");
    if (!writers__reached(t, move) || awaited)
        return false;
    if (none)
        drills__stop(
            t->run, GTM_DRILL_INCONCLUSIVE,
            "%s: no active client followed its writer within %u s: gtmctl operation show %s",
            t->w.group, CLIENTS_MS / 1000, move->operation);
    return true;
}

/* --- leaving --- */

static enum gtm_check_result move_out(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    struct repl_plan plan;
    if (w->out.ended) {
        const char *region = t->view->spec->members[t->view->own->member].region;
        if (w->out.done && strcmp(region, t->run->conf.region) != 0)
            return enter_stage(t, WRITERS_ARRIVES);
        drills__stop(
            t->run, GTM_DRILL_FAIL, "%s: its writer is %s %s: gtmctl operation show %s", w->group,
            strcmp(region, t->run->conf.region) == 0 ? "still in" : "not at its target, but in",
            region, w->out.operation);
        return GTM_STEP_WAIT;
    }
    const struct repl_gate *gate = begin_move(t, &w->out, w->to, &plan);
    if (gate)
        writers__status(t, GTM_STEP_WAIT, "%s", gate->text);
    if (gate && !plan.waits && writers__waited_ms(t) > REFUSED_MS)
        drills__stop(t->run, GTM_DRILL_FAIL, "%s", t->text);
    return GTM_STEP_WAIT;
}

static enum gtm_check_result leave_one(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    bool moves = track_move(t), ordered = writers__sync_ledger(t);
    if (moves && describe_running(t) == GTM_STEP_STUCK)
        drills__stop(t->run, GTM_DRILL_FAIL, "%s", t->text);
    if (moves || w->yielded[0] || !t->view)
        return GTM_STEP_WAIT;
    if (!ordered && writers__waited_ms(t) > REFUSED_MS && w->stage <= WRITERS_LEAVES)
        drills__stop(t->run, GTM_DRILL_INCONCLUSIVE,
                     "%s: the request for its ledger was not written", w->group);
    if (!ordered)
        return writers__status(t, GTM_STEP_WAIT, "its agents are being notified");
    switch (w->stage) {
    case WRITERS_NOTED:
        return enter_stage(t, WRITERS_OPENS);
    case WRITERS_OPENS:
        return writers__opened(t) ? choose_id(t, &w->out, WRITERS_LEAVES) : GTM_STEP_WAIT;
    case WRITERS_LEAVES:
        return move_out(t);
    case WRITERS_ARRIVES:
        return has_arrived(t, &w->out) ? enter_stage(t, WRITERS_AWAY) : GTM_STEP_WAIT;
    default:
        return writers__status(t, GTM_STEP_DONE, "%s writes", writer_of(t));
    }
}

static bool leave(struct drills__run *run, struct gtm_json *data,
                  char text[GTM_OPERATION_TEXT_BYTES])
{
    return writers__each(run, data, leave_one, text) == GTM_STEP_DONE;
}

static void stop_on_incident(struct writers__turn *t)
{
    char why[REPL_TEXT_BYTES];
    if (t->view && repl_is_lost(t->view, why))
        drills__stop(t->run, GTM_DRILL_ABORTED, "%s: gave way to an incident: %s", t->w.group, why);
}

static enum gtm_check_result watch_one(struct writers__turn *t)
{
    if (!track_move(t))
        stop_on_incident(t);
    if (!t->view)
        drills__stop(t->run, GTM_DRILL_INCONCLUSIVE, "%s: %s", t->w.group, t->err.text);
    if (strcmp(gtm_operation_step(&t->run->op), "soak") == 0)
        writers__sync_ledger(t);
    return GTM_STEP_DONE;
}

static void watch(struct drills__run *run, struct gtm_json *data)
{
    writers__each(run, data, watch_one, NULL);
}

/* --- coming home --- */

/* Whoever empties the region for real does not want a writer brought into it. */
static void give_way_to_operators(struct writers__turn *t)
{
    const struct drills__run *run = t->run;
    char key[GTM_ORDER_KEY_BYTES], subject[REPL_KEY_BYTES], id[GTM_OPERATION_ID_BYTES];
    gtm_order_key_of("region", run->conf.region, key);
    snprintf(subject, sizeof(subject), GTM_REGION_SUBJECT "%s", run->conf.region);
    const struct gtm_order *order = gtm_orders_get(&gtm_state_facts(run->opts->state)->orders, key);
    if (order && (order->admin == GTM_ADMIN_DRAIN || order->admin == GTM_ADMIN_DOWN))
        give_way(t, "%s has taken %s out", order->owner, run->conf.region);
    else if (gtm_journal_running(run->host->store, subject, id))
        give_way(t, "operation %s has %s", id, run->conf.region);
}

/* Aborts a switchover that has not stopped writes yet. */
static void cancel_move(struct writers__turn *t)
{
    struct repl_change change;
    struct gtm_error err = {0};
    if (repl_gives_way(t->view->own) && t->now.world.op &&
        repl_apply_command(&t->now.world, REPL_ABORT, BY_DRILL, &change, &err) == GTM_OK)
        commit_change(t, &change, false);
}

/* The gates of a switchover look at the members only. */
static bool is_home_down(const struct drills__run *run)
{
    const struct gtm_facts *facts = gtm_state_facts(run->opts->state);
    int region = gtm_intent_region(facts->intent, run->conf.region);
    return region >= 0 && facts->regions[region].health == GTM_HEALTH_DOWN;
}

/* A failed move back fails the drill. It is tried again if it has not stopped writes. */
static enum gtm_check_result retry_move_back(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    stop_on_incident(t);
    drills__stop(t->run, GTM_DRILL_FAIL, "%s: its way home has failed: gtmctl operation show %s",
                 w->group, w->back.operation);
    if (w->back.claimed || w->back_tries + 1 >= BACK_TRIES_MAX)
        return writers__status(
            t, GTM_STEP_STUCK,
            "switchover %s has not brought it home: gtmctl switchover run %s --to %s",
            w->back.operation, w->group, w->home);
    w->back_tries++;
    w->back = (struct writers__move){0};
    return choose_id(t, &w->back, WRITERS_RETURNS);
}

static enum gtm_check_result move_back(struct writers__turn *t, bool ordered)
{
    struct writers__group *w = &t->w;
    struct repl_plan plan;
    bool home = t->view && strcmp(writer_of(t), w->home) == 0;
    if (t->view && !home)
        give_way_to_operators(t);
    if (w->yielded[0] || (home && !w->out.claimed))
        return enter_stage(t, WRITERS_COUNTS);
    if (home)
        return enter_stage(t, WRITERS_LANDS);
    if (w->stage < WRITERS_RETURNS)
        return choose_id(t, &w->back, WRITERS_RETURNS);
    if (w->back.ended)
        return retry_move_back(t);
    bool late = writers__waited_ms(t) > REFUSED_MS;
    enum gtm_check_result held = late ? GTM_STEP_STUCK : GTM_STEP_WAIT;
    if (!ordered && !late)
        return writers__status(t, GTM_STEP_WAIT, "its agents are being notified");
    if (is_home_down(t->run))
        return writers__status(
            t, held, "while %s is down it comes home only by gtmctl switchover run %s --to %s",
            t->run->conf.region, w->group, w->home);
    const struct repl_gate *gate = t->view ? begin_move(t, &w->back, w->home, &plan) : NULL;
    if (t->view && !gate)
        return GTM_STEP_WAIT;
    return writers__status(t, gate && plan.waits ? GTM_STEP_WAIT : held,
                           "it cannot come home yet: %s", gate ? gate->text : t->err.text);
}

static enum gtm_check_result come_back_one(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    bool moves = w->stage > WRITERS_NOTED && w->stage <= WRITERS_LANDS && track_move(t);
    if (w->stage == WRITERS_NOTED)
        return writers__status(t, GTM_STEP_DONE, "it was not touched");
    bool ordered = writers__sync_ledger(t);
    if (moves && w->stage == WRITERS_LEAVES)
        cancel_move(t);
    if (moves)
        return describe_running(t);
    if (w->stage <= WRITERS_RETURNS)
        return move_back(t, ordered);
    if (w->stage == WRITERS_LANDS)
        return w->yielded[0] || has_arrived(t, &w->back) ? enter_stage(t, WRITERS_COUNTS)
                                                         : GTM_STEP_WAIT;
    if (w->stage == WRITERS_COUNTS)
        return writers__counted(t) ? enter_stage(t, WRITERS_REMOVES) : GTM_STEP_WAIT;
    if (w->stage == WRITERS_REMOVES)
        return writers__removed(t) ? enter_stage(t, WRITERS_CLOSED) : GTM_STEP_WAIT;
    return writers__status(t, ordered ? GTM_STEP_DONE : GTM_STEP_WAIT, "%s%s",
                           w->yielded[0] ? "left as it is: " : w->home,
                           w->yielded[0] ? w->yielded : " writes");
}

static enum gtm_check_result come_back(struct drills__run *run, struct gtm_json *data,
                                       char text[GTM_OPERATION_TEXT_BYTES])
{
    return writers__each(run, data, come_back_one, text);
}

static bool applies(const struct gtm_drill *conf)
{
    return !conf->plan && conf->level == GTM_DRILL_SWITCHOVER;
}

const struct drills__part drills__writers = {.name = "writers",
                                             .applies = applies,
                                             .precheck = writers__precheck,
                                             .leave = leave,
                                             .watch = watch,
                                             .come_back = come_back,
                                             .verify = writers__verify,
                                             .report = writers__report};
