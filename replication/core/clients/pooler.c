/* SPDX-License-Identifier: Apache-2.0
 *
 * See pooler.h; and core_int.h for the steps.
 */
#include "replication/core/clients/pooler.h"

#include "gtm/model/level.h"
#include "replication/core/core_int.h"

#include <inttypes.h>
#include <string.h>

#define SILENT_MS     (3 * REPL_POOLER_REPORT_MS)
#define OVERDUE_MS    (3 * REPL_POOLER_REPORT_MS / 2)
#define OLD_MS        3600000
#define HEAR_MS       1000u /* for an agent to answer a new operation */
#define RECONNECT_MS  2000u
#define COMMIT_MAX_MS 1000u /* so that a pause stays well within REPL_HOLD_MS */

const char *const repl_pooler_action_names[REPL_POOLER_ACTIONS] = {"nothing", "pause", "point",
                                                                   "cut", "resume"};

const char *const repl_proxy_writes_names[REPL_PROXY_RESULTS] = {"writable", "testing", "unknown",
                                                                 "blocked"};

/* --- its agent --- */

/* A pooler that fails to connect once refuses its clients for many seconds. */
static bool is_primary_open(const struct repl_view *view)
{
    const struct repl_report *primary = view->reports[view->own->member];
    return view->own->state == REPL_ACTIVE && primary && primary->epoch == view->own->epoch &&
           primary->db.role == REPL_PRIMARY;
}

int repl_pooler_primary(struct repl_pooler_runtime *runtime, const struct repl_view *view)
{
    struct repl_route route = repl_route(&runtime->route, view, "", 0);
    return route.known && route.writer < 0 ? view->own->named : route.writer;
}

void repl_pooler_describe(const struct repl_view *view, const struct repl_pooler *pooler,
                          struct repl_pooler_report *ret_report)
{
    const struct repl_own *own = view->spec ? view->own : &repl_own_none;
    *ret_report = (struct repl_pooler_report){.paused = pooler->paused,
                                              .drained = pooler->paused && pooler->drained};
    memcpy(ret_report->operation, own->operation, sizeof(own->operation));
    if (view->spec && pooler->member >= 0)
        memcpy(ret_report->member, view->spec->members[pooler->member].name, REPL_NAME_BYTES);
    ret_report->connections = pooler->connections;
    memcpy(ret_report->advice, pooler->advice, sizeof(pooler->advice));
}

enum repl_pooler_action repl_pooler_next(struct repl_pooler_runtime *runtime,
                                         const struct repl_view *view,
                                         const struct repl_pooler *pooler,
                                         struct repl_pooler_report *ret_report)
{
    const struct repl_own *own = view->spec ? view->own : &repl_own_none;
    repl_pooler_describe(view, pooler, ret_report);
    if (!pooler->held || !runtime->held_ms)
        runtime->held_ms = pooler->held ? view->now_ms : 0;
    bool overdue = pooler->held && !view->cut_off && view->now_ms - runtime->held_ms > REPL_HOLD_MS;
    if (overdue)
        memcpy(runtime->pause_done, own->operation, sizeof(own->operation));
    if (overdue && pooler->answers)
        return REPL_POOLER_RESUME;
    if (view->spec && !repl_traits(view->spec)->libpq)
        repl__fmt(ret_report->trouble,
                  "a database cluster with driver: %s has no poolers: remove this one from its "
                  "agent's file",
                  repl_kind_names[view->spec->driver]);
    if (!own->epoch || own->named < 0 || ret_report->trouble[0])
        return REPL_POOLER_NOTHING;
    if (view->cut_off)
        return pooler->answers && !(pooler->held && pooler->drained) ? REPL_POOLER_CUT
                                                                     : REPL_POOLER_NOTHING;
    int primary = repl_pooler_primary(runtime, view);
    if (primary != own->named)
        memcpy(runtime->pause_done, own->operation, sizeof(own->operation));
    /* Connections to a lost primary may hang, and those to a deposed one serve old reads. */
    if ((pooler->reached & ~repl_bit(primary)) && !ret_report->drained)
        return REPL_POOLER_CUT;
    if (!pooler->saved || (pooler->answers && pooler->member != primary))
        return REPL_POOLER_POINT;
    if (!pooler->answers)
        return REPL_POOLER_NOTHING;
    if (own->pausing && strcmp(runtime->pause_done, own->operation) != 0)
        return pooler->paused ? REPL_POOLER_NOTHING : REPL_POOLER_PAUSE;
    return pooler->held && (primary != own->named || is_primary_open(view)) ? REPL_POOLER_RESUME
                                                                            : REPL_POOLER_NOTHING;
}

/* --- controllers --- */

bool repl_pooler_is_silent(const struct repl_view *view, const struct repl_pooler_report *of)
{
    uint64_t heard_ms = of->heard_ms > view->linked_ms ? of->heard_ms : view->linked_ms;
    /* A node that has just started has only the agent's own clock to go by. */
    bool old = !of->heard_ms && of->at_ms && view->wall_ms - of->at_ms > OLD_MS;
    return view->linked_ms && (old || view->now_ms - heard_ms > SILENT_MS);
}

const char *repl_pooler_problem(const struct repl_view *view, const struct repl_pooler_report *of)
{
    if (repl_pooler_is_silent(view, of))
        return of->pooling[0] ? "its agent is silent: start it"
                              : "its agent is silent: start gtm-agent there";
    return of->trouble[0] ? of->trouble : NULL;
}

/* An agent of the previous release names no region, so it may be in any. */
static bool is_in_lost_region(const struct repl_view *view, const struct repl_pooler_report *of,
                              uint32_t silent)
{
    uint32_t local = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if (strcmp(view->spec->members[m].region, of->region) == 0)
            local |= repl_bit(m);
    return of->region[0] ? local && !(local & ~silent) : silent != 0;
}

/* A move is over long before a proxy that was lost with the primary counts as silent. */
static bool may_be_lost(const struct repl_view *view, const struct repl_pooler_report *of)
{
    int64_t unheard_ms = (int64_t)(view->now_ms - of->heard_ms);
    return !of->heard_ms || unheard_ms > OVERDUE_MS ||
           unheard_ms >= view->wall_ms - view->own->since_ms;
}

enum repl_proxy_writes repl_proxy_writes(const struct repl_view *view,
                                         const struct repl_pooler_report *of, uint32_t silent,
                                         const char **ret_why)
{
    const struct repl_own *own = view->own;
    const char *problem = repl_pooler_problem(view, of);
    bool is_silent = repl_pooler_is_silent(view, of), tests = of->level >= GTM_LEVEL;
    bool follows = strcmp(of->member, repl_member_name(view->spec, own->member)) == 0;
    bool heard = tests ? of->epoch == own->epoch : follows;
    *ret_why = NULL;
    if (heard && of->writable)
        return REPL_PROXY_WRITABLE;
    *ret_why = problem  ? problem
               : !heard ? "its agent has not followed the move: start it, or let it reach etcd"
               : tests  ? "its test has not ended"
                        : "its agent is of " GTM_PREVIOUS_RELEASE ", which has no test: upgrade it";
    if (heard && !is_silent)
        return of->blocked           ? REPL_PROXY_BLOCKED
               : tests || of->paused ? REPL_PROXY_TESTING
                                     : REPL_PROXY_UNKNOWN;
    if ((is_silent || may_be_lost(view, of)) && is_in_lost_region(view, of, silent)) {
        *ret_why = "it is silent, as is its region";
        return REPL_PROXY_UNKNOWN;
    }
    if (!is_silent && view->wall_ms - own->since_ms < REPL_BLOCKED_MS)
        return REPL_PROXY_TESTING;
    /* When a host shuts down, the agent's last report may be that its proxy has stopped. */
    bool shut_down = is_silent && (tests ? heard : !of->member[0] && of->at_ms > own->since_ms);
    return (follows || shut_down) && !of->paused && !of->blocked ? REPL_PROXY_UNKNOWN
                                                                 : REPL_PROXY_BLOCKED;
}

unsigned repl__count_healthy_poolers(const struct repl_view *view)
{
    unsigned count = 0;
    for (size_t i = 0; i < view->poolers_count; i++)
        count += !repl_pooler_problem(view, &view->poolers[i]);
    return count;
}

static bool takes_part(const struct repl_pooler_report *pooler, const struct gtm_operation *op)
{
    return strcmp(pooler->operation, op->id) == 0 && !pooler->trouble[0];
}

/* What is added to each wait for poolers. A step and its answer cross etcd in about two commits,
 * and a lost packet doubles that. */
static uint64_t transit_ms(const struct repl_view *view)
{
    uint64_t most_ms = 0;
    for (size_t i = 0; i < view->poolers_count; i++)
        if (!repl_pooler_problem(view, &view->poolers[i]) && view->poolers[i].commit_ms > most_ms)
            most_ms = view->poolers[i].commit_ms;
    return 4 * (most_ms < COMMIT_MAX_MS ? most_ms : COMMIT_MAX_MS);
}

/* Before anybody is paused: then nobody's clients wait for an agent that is gone. */
bool repl__poolers_are_ready(const struct repl_view *view, const struct gtm_operation *op,
                             uint64_t waited_ms)
{
    bool waits = waited_ms <= HEAR_MS + transit_ms(view);
    for (size_t i = 0; waits && i < view->poolers_count; i++)
        if (!repl_pooler_problem(view, &view->poolers[i]) && !takes_part(&view->poolers[i], op))
            return false;
    return true;
}

bool repl__has_poolers(const struct repl_view *view, const struct gtm_operation *op)
{
    for (size_t i = 0; i < view->poolers_count; i++)
        if (takes_part(&view->poolers[i], op))
            return true;
    return false;
}

struct tally {
    unsigned done;
    const char *late, *absent; /* the first of each; NULL = none */
};

/* Done is who is drained; after the move, who sends its clients to the new primary. */
static struct tally count_poolers(const struct repl_view *view, const struct gtm_operation *op,
                                  bool moved)
{
    struct tally tally = {0};
    for (size_t i = view->poolers_count; i-- > 0;) {
        const struct repl_pooler_report *pooler = &view->poolers[i];
        if (moved ? !pooler->paused && strcmp(pooler->member, op->to) == 0 &&
                        strcmp(pooler->operation, op->id) == 0
                  : pooler->drained && takes_part(pooler, op))
            tally.done++;
        else if (takes_part(pooler, op))
            tally.late = pooler->name;
        else
            tally.absent = pooler->name;
    }
    return tally;
}

static void format_tally(const struct repl_view *view, struct tally tally, const char *done,
                         const char *late, struct gtm_step_check *check)
{
    const char *other = tally.late ? tally.late : tally.absent;
    if (other)
        repl__fmt(check->text, "%u of %zu poolers %s; %s %s", tally.done, view->poolers_count, done,
                  other, tally.late ? late : "takes no part");
    else
        repl__fmt(check->text, "%u of %zu poolers %s", tally.done, view->poolers_count, done);
}

void repl__act_pause(void *ctx, struct gtm_operation *op)
{
    (void)op;
    ((struct repl__turn *)ctx)->change->own.pausing = true;
}

enum gtm_check_result repl__check_pause(void *ctx, const struct gtm_operation *op,
                                        struct gtm_step_check *check)
{
    const struct repl_view *view = ((const struct repl__turn *)ctx)->view;
    if (repl__rule_now_refuses(ctx, op, check))
        return GTM_STEP_GIVE_UP;
    struct tally tally = count_poolers(view, op, false);
    format_tally(view, tally, "hold their clients back",
                 "still has connections in use, which end with the primary", check);
    check->next = "claim";
    return tally.late && check->waited_ms <= REPL_DRAIN_MS + transit_ms(view) ? GTM_STEP_WAIT
                                                                              : GTM_STEP_DONE;
}

void repl__act_reconnect(void *ctx, struct gtm_operation *op)
{
    (void)op;
    ((struct repl__turn *)ctx)->change->own.pausing = false;
}

enum gtm_check_result repl__check_reconnect(void *ctx, const struct gtm_operation *op,
                                            struct gtm_step_check *check)
{
    const struct repl_view *view = ((const struct repl__turn *)ctx)->view;
    struct tally tally = count_poolers(view, op, true);
    format_tally(view, tally, "send their clients to the new primary", "does not yet", check);
    check->next = "cutover";
    return tally.late && check->waited_ms <= RECONNECT_MS + transit_ms(view) ? GTM_STEP_WAIT
                                                                             : GTM_STEP_DONE;
}

/* --- proxies --- */

static bool is_cut_off(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    if (view->cut_off)
        repl__fmt(out, "this host reaches neither etcd nor the standbys that the primary needs");
    return view->cut_off;
}

bool repl_serves_writes(const struct repl_view *view, int me, const struct repl_report *report,
                        char out[REPL_TEXT_BYTES])
{
    const struct repl_own *own = view->own;
    const char *name = repl_member_name(view->spec, me);
    /* One that is slow to answer is not down, and nobody else could take its clients. */
    bool writes = report->db.role == REPL_PRIMARY ||
                  (report->db.role == REPL_UNKNOWN && report->db.writer && own->epoch);
    bool leads = own->epoch ? own->member == me && own->state >= REPL_PROMOTING
                            : !report->epoch; /* until initialised, all is as its owner has it */
    if (!leads)
        repl__fmt(out, "epoch %" PRId64 " is %s, with %s", own->epoch, repl_state_names[own->state],
                  repl_member_name(view->spec, own->member));
    else
        repl__fmt(out, "%s is %s%s in epoch %" PRId64, name, repl_role_names[report->db.role],
                  report->sound ? "" : ", without the database cluster's data,", own->epoch);
    return leads && writes && report->sound && !is_cut_off(view, out);
}

bool repl_serves_reads(const struct repl_view *view, int me, const struct repl_report *report,
                       struct repl_lag_bound most, char out[REPL_TEXT_BYTES])
{
    const struct repl_own *own = view->own;
    const char *name = repl_member_name(view->spec, me);
    bool bounded = most.ms != UINT64_MAX || most.bytes != UINT64_MAX;
    struct repl_names names;
    if (is_cut_off(view, out))
        return false;
    if (view->spec->members[me].log)
        return repl__refuse(out, "%s is a log voter, and has no database", name);
    if (report->db.role != REPL_STANDBY || !report->sound)
        return repl__refuse(out, "%s is %s%s", name, repl_role_names[report->db.role],
                            report->sound ? "" : ", without the database cluster's data");
    if (view->spec->members[me].delay_ms || report->db.delay.set.ms)
        return repl__refuse(out, "%s is delayed, and serves no readers", name);
    if ((own->resting | own->rebuilding) & repl_bit(me) || view->spec->members[me].leaving)
        return repl__refuse(out, "%s is in maintenance, to be rebuilt, or leaving", name);
    if (report->db.unreachable || report->stopping)
        return repl__refuse(out, "%s does not listen on its address, or is about to stop", name);
    repl_names(view, &names);
    /* Only the primary measures. Its last report holds while it is heard, or the stream stands. */
    bool known = names.lag_ms[me] != REPL_NO_READER &&
                 (report->db.streaming || repl_fresh_report(view, own->named) || names.moving);
    if (!known) {
        repl__fmt(out, "%s %s, and its lag is not known", name,
                  report->db.streaming ? "streams" : "does not stream");
        return !bounded && (report->db.streaming || names.lag_ms[me] != REPL_NO_READER);
    }
    const struct repl_report *primary = own->named < 0 ? NULL : view->reports[own->named];
    uint64_t bytes = primary ? primary->db.followers[me].replay_lag_bytes : 0;
    if (repl_traits(view->spec)->counts_txns)
        repl__fmt(out, "%s is a standby, %" PRIu32 " ms behind", name, names.lag_ms[me]);
    else
        repl__fmt(out, "%s is a standby, %" PRIu32 " ms and %" PRIu64 " bytes behind", name,
                  names.lag_ms[me], bytes);
    return names.lag_ms[me] <= most.ms && bytes <= most.bytes;
}
