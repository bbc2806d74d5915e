/* SPDX-License-Identifier: Apache-2.0
 *
 * How long steps take: the work on one host with a fast disk, the target's lag, and the round trips
 * that the members have measured, to each other and through etcd.
 */
#include "replication/core/core_int.h"

#include <string.h>

#define USUAL_MS 15000 /* a step that took longer may have been PARKED */

#define SERVER_MS 60u
/* Round trips until a new primary's first commit is acknowledged. */
#define KEEPER_TRIPS 2u
#define SERVER_TRIPS 20u /* a login, two timelines, and the segment from its beginning */

/* The slowest counts, since a step waits for the reports of several. */
uint32_t repl__forecast_commit(const void *ctx)
{
    const struct repl_view *view = ((const struct repl__turn *)ctx)->view;
    uint32_t ms = 10;
    for (int m = 0; m < view->spec->members_count; m++)
        if (repl_fresh_report(view, m) && view->reports[m]->commit_ms > ms)
            ms = view->reports[m]->commit_ms;
    return ms;
}

/* A request goes through etcd, a server works, and its report comes back. */
uint32_t repl__forecast_server(const void *ctx)
{
    return SERVER_MS + repl__forecast_commit(ctx) * 3 / 2;
}

/* Only the old primary has measured its standbys. The way between two of those is at most the way
 * through it. */
uint32_t repl__forecast_voter(const void *ctx)
{
    const struct repl__turn *t = ctx;
    const struct repl_view *view = t->view;
    const struct repl_report *old = view->reports[view->own->member];
    int to = t->plan->to;
    if (!old || to < 0 || !view->reports[to] || !view->spec->acks)
        return SERVER_MS;
    uint32_t other_ms = UINT32_MAX;
    for (int m = 0; t->plan->seals && m < view->spec->members_count; m++)
        if (m != to && (view->sync->database.voters & repl_bit(m)) &&
            old->db.followers[m].round_trip_ms < other_ms)
            other_ms = old->db.followers[m].round_trip_ms;
    uint64_t ms =
        (uint64_t)old->db.followers[to].round_trip_ms + (other_ms < UINT32_MAX ? other_ms : 0);
    ms *= view->spec->acks == 1 && view->reports[to]->db.has_keeper ? KEEPER_TRIPS : SERVER_TRIPS;
    return SERVER_MS + (ms < USUAL_MS ? (uint32_t)ms : USUAL_MS);
}

uint32_t repl__forecast_replay(const void *ctx)
{
    const struct repl__turn *t = ctx;
    uint32_t ms = repl__replay_ms(t->view, t->plan->to);
    uint32_t seal_ms = t->plan->seals ? repl__seal_ms(t->view) : 0;
    return repl__forecast_server(ctx) + (ms > seal_ms ? ms : seal_ms);
}

uint32_t repl__forecast_fence(const void *ctx)
{
    const struct repl_view *view = ((const struct repl__turn *)ctx)->view;
    return repl__agent_can_stop(view) || repl__min_replicas_ms(view, view->own) ||
                   view->spec->on_store_loss == REPL_KEEP
               ? repl__forecast_server(ctx)
               : REPL_WAIT_OUT_MS;
}

static const struct gtm_step_kind *step_after(const struct gtm_machine *machine,
                                              const struct gtm_step_kind *step,
                                              const struct repl_plan *plan)
{
    if (plan->fences && strcmp(step->name, "seal") == 0)
        return gtm_machine_step(machine, "fence");
    if (plan->pooled && strcmp(step->name, "prepare") == 0)
        return gtm_machine_step(machine, "pause");
    if (plan->pooled && strcmp(step->name, "activate") == 0)
        return gtm_machine_step(machine, "reconnect");
    return gtm_machine_after(machine, step);
}

/* What a step took here last time: that knows the disks and the distances. 0: nothing of use. */
static uint32_t took_ms(const struct gtm_operation *last, const char *name)
{
    for (unsigned i = last ? last->steps_count : 0; i > 0; i--) {
        const struct gtm_step *step = &last->steps[i - 1];
        int64_t ms = step->ended_ms - step->began_ms;
        if (strcmp(step->name, name) == 0)
            return ms > 0 && ms < USUAL_MS ? (uint32_t)ms : 0;
    }
    return 0;
}

void repl__forecast_plan(const struct repl_world *world, const struct repl_request *request,
                         struct repl_plan *plan)
{
    const struct gtm_machine *machine = request->machine;
    const struct repl__turn turn = {.world = world, .view = world->view, .plan = plan};
    bool claimed = false;
    for (const struct gtm_step_kind *step = gtm_machine_step(machine, machine->first);
         step && plan->steps_count < REPL_STEPS_MAX; step = step_after(machine, step, plan)) {
        uint32_t ms = step->forecast_ms ? step->forecast_ms(&turn) : 0;
        uint32_t last_ms = took_ms(request->last, step->name);
        ms = last_ms > ms ? last_ms : ms;
        claimed |= strcmp(step->name, "claim") == 0;
        plan->outage_ms += claimed ? ms : 0;
        plan->steps[plan->steps_count].kind = step;
        plan->steps[plan->steps_count++].forecast_ms = ms;
    }
}
