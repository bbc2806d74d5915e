/* SPDX-License-Identifier: Apache-2.0
 *
 * See managed_state.h. A generation is one of the group's timelines. A store that is found to be a
 * primary without having been asked has begun the next, as after any promotion by hand.
 */
#include "replication/driver/managed_state.h"

#include "replication/core/documents/documents.h"

#define NO_ID 1u /* the system id of all stores that report none */

const struct gtm_codec_field repl_managed_state_fields[] = {
    {GTM_CODEC(repl_managed_state, generation, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, writes, gtm_codec_bool)},
    {GTM_CODEC(repl_managed_state, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, parent, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, began, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, next, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, asked, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, asked_at, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, aim, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, aim_floor, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, demoted, gtm_codec_bool)},
    {GTM_CODEC(repl_managed_state, demoted_at, gtm_codec_number)},
    {GTM_CODEC(repl_managed_state, copying, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_managed_state, tail, repl_tail_fields)},
    {GTM_CODEC_WORD(repl_managed_state, role, repl_role_names)},
    {GTM_CODEC(repl_managed_state, upstream, gtm_codec_name)},
    {GTM_CODEC(repl_managed_state, unsure, gtm_codec_bool)},
    {0},
};

static void note_primary(struct repl_managed_state *saved, const struct repl_call *call)
{
    if (saved->next) {
        saved->generation = saved->next;
    } else if (!saved->generation) {
        saved->generation = call->timeline + (call->primary != call->me);
    } else if (!saved->writes) {
        saved->generation++;
        saved->parent = 0;
    }
    saved->writes = true;
    saved->next = saved->asked = saved->aim = 0;
    saved->demoted = saved->unsure = saved->copying = false;
}

static void note_standby(struct repl_managed_state *saved, const struct repl_call *call,
                         const struct repl_observation *seen)
{
    bool follows = seen->streaming && seen->upstream >= 0 && seen->upstream == call->primary;
    if (seen->streaming)
        saved->asked = 0;
    if (saved->asked && seen->position > saved->asked_at) { /* a primary between two inspections */
        saved->next = saved->asked;
        note_primary(saved, call);
    }
    saved->unsure |=
        saved->demoted ? !seen->replaying && seen->position < saved->demoted_at : saved->writes;
    saved->writes = false;
    saved->demoted &= !seen->streaming;
    if (saved->demoted && seen->position > saved->demoted_at)
        saved->demoted_at = seen->position;
    if (!call->system_id && !saved->generation)
        saved->generation = 1;
    if (saved->aim && seen->position > saved->aim_floor &&
        (seen->upstream == REPL_NOBODY || seen->upstream == call->primary))
        saved->generation = saved->aim;
    /* Short of the floor it would pass for further than those of the generation before. */
    if (follows && (seen->position >= call->floor.lsn || (!saved->generation && !saved->copying))) {
        saved->generation = call->timeline;
        saved->copying = saved->unsure = false;
        saved->aim = 0;
    }
}

static void fill_history(const struct repl_managed_state *saved, const struct repl_call *call,
                         struct repl_history *ret)
{
    if (call->history_timeline == saved->generation) {
        *ret = call->history;
        return;
    }
    bool full = call->history.count == REPL_HISTORY_MAX;
    for (unsigned i = full; i < call->history.count; i++)
        if (call->history.ends[i].timeline < saved->parent)
            ret->ends[ret->count++] = call->history.ends[i];
    if (saved->parent)
        ret->ends[ret->count++] = (struct repl_position){saved->parent, saved->began};
}

void repl_managed_describe(struct repl_managed_state *saved, const struct repl_call *call,
                           const struct repl_observation *seen, struct repl_database *ret)
{
    bool primary = seen->role == REPL_PRIMARY, standby = seen->role == REPL_STANDBY;
    if (primary)
        note_primary(saved, call);
    else if (standby)
        note_standby(saved, call, seen);
    else if (seen->role == REPL_EMPTY)
        *saved = (struct repl_managed_state){.copying = true, .tail = saved->tail};
    /* A promotion that is wanted no more is taken back by a demote, as if it had happened. */
    bool pending = saved->next && call->system_id &&
                   (call->primary != call->me || call->timeline != saved->next);
    bool unknown = seen->writer_unknown || seen->role == REPL_UNKNOWN;
    *ret = (struct repl_database){
        .role = standby && saved->copying ? REPL_EMPTY : seen->role,
        .writer = primary || pending || (!standby && (seen->writer || (unknown && saved->writes))),
        .upstream = primary ? REPL_NOBODY : seen->upstream,
        .newest_timeline = saved->generation,
        .unreachable = seen->unreachable,
        .set_up = true,
        .braked = true,
        .reborn = saved->unsure};
    if (!primary && ret->role != REPL_STANDBY)
        return;
    ret->system_id = seen->system_id ? seen->system_id : NO_ID;
    ret->position =
        (struct repl_position){saved->generation, saved->generation ? seen->position : 0};
    if (primary) {
        ret->stamped_epoch = saved->epoch;
        ret->quorum_known = ret->settled = true;
        ret->tether_ms = seen->min_replicas_ms;
        fill_history(saved, call, &ret->history);
        return;
    }
    ret->streaming = seen->streaming && seen->upstream != REPL_NOBODY;
    ret->still = seen->upstream == REPL_NOBODY && !seen->replaying;
    ret->clean = saved->demoted && ret->still && !saved->unsure;
    ret->stamped = true;
}

static void note_follow(struct repl_managed_state *saved, const struct repl_call *call,
                        const struct repl_action *action, const struct repl_observation *seen)
{
    saved->demoted = false;
    saved->asked = 0;
    if (action->kind == REPL_DO_FOLLOW) {
        saved->aim = action->timeline;
        saved->aim_floor = call->floor.lsn;
        return;
    }
    if (action->kind == REPL_DO_REWIND && action->fork.timeline &&
        seen->position > action->fork.lsn && saved->tail.epoch != action->epoch)
        saved->tail = (struct repl_tail){
            .epoch = action->epoch, .bytes = seen->position - action->fork.lsn, .partial = true};
    saved->copying = true;
    saved->generation = saved->aim = 0;
}

void repl_managed_note_task(struct repl_managed_state *saved, const struct repl_call *call,
                            const struct repl_managed_task *task,
                            const struct repl_observation *seen)
{
    const struct repl_action *action = task->action;
    if (task->verb == REPL_VERB_FOLLOW) {
        note_follow(saved, call, action, seen);
    } else if (task->verb == REPL_VERB_DEMOTE && seen->role == REPL_PRIMARY) {
        saved->demoted = true;
        saved->demoted_at = seen->position;
    } else if (action->kind == REPL_DO_START_PRIMARY) {
        saved->next = saved->generation;
    } else if (action->kind == REPL_DO_PROMOTE) {
        saved->next = action->timeline;
        saved->parent = saved->generation;
        saved->began = seen->position;
        saved->epoch = action->epoch;
    }
    if (task->verb == REPL_VERB_PROMOTE) {
        saved->asked = seen->replaying ? 0 : saved->next;
        saved->asked_at = seen->position;
    }
}

bool repl_managed_is_done(const struct repl_managed_task *task, const struct repl_observation *seen)
{
    bool known = seen->role != REPL_UNKNOWN && seen->role != REPL_PRIMARY;
    bool runs = seen->role == REPL_STANDBY || seen->role == REPL_EMPTY;
    switch (task->verb) {
    case REPL_VERB_PROMOTE:
        return seen->role == REPL_PRIMARY;
    case REPL_VERB_FOLLOW:
        return known && seen->upstream == task->action->member;
    default:
        if (task->action->kind == REPL_DO_KILL)
            return runs || (known && !seen->writer && !seen->writer_unknown);
        return runs && seen->upstream == REPL_NOBODY;
    }
}
