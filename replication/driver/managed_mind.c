/* SPDX-License-Identifier: Apache-2.0
 *
 * See managed_mind.h. A generation is one of the group's timelines. A store that is found to be a
 * primary without having been asked has begun the next, as after any promotion by hand.
 */
#include "replication/driver/managed_mind.h"

#include "replication/core/documents.h"

#define NO_ID 1u /* the system id of all stores that report none */

const struct gtm_codec_field repl_managed_mind_fields[] = {
    {GTM_CODEC(repl_managed_mind, generation, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, writes, gtm_codec_bool)},
    {GTM_CODEC(repl_managed_mind, epoch, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, parent, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, began, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, next, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, asked, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, asked_at, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, aim, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, aim_floor, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, demoted, gtm_codec_bool)},
    {GTM_CODEC(repl_managed_mind, demoted_at, gtm_codec_number)},
    {GTM_CODEC(repl_managed_mind, copying, gtm_codec_bool)},
    {GTM_CODEC_OBJECT(repl_managed_mind, tail, repl_tail_fields)},
    {GTM_CODEC_WORD(repl_managed_mind, role, repl_role_words)},
    {GTM_CODEC(repl_managed_mind, upstream, gtm_codec_name)},
    {GTM_CODEC(repl_managed_mind, unsure, gtm_codec_bool)},
    {0},
};

static void as_primary(struct repl_managed_mind *mind, const struct repl_call *call)
{
    if (mind->next) {
        mind->generation = mind->next;
    } else if (!mind->generation) {
        mind->generation = call->timeline + (call->primary != call->me);
    } else if (!mind->writes) {
        mind->generation++;
        mind->parent = 0;
    }
    mind->writes = true;
    mind->next = mind->asked = mind->aim = 0;
    mind->demoted = mind->unsure = mind->copying = false;
}

static void as_standby(struct repl_managed_mind *mind, const struct repl_call *call,
                       const struct repl_sight *sight)
{
    bool fed = sight->streaming && sight->upstream >= 0 && sight->upstream == call->primary;
    if (sight->streaming)
        mind->asked = 0;
    if (mind->asked && sight->position > mind->asked_at) { /* a primary between two inspections */
        mind->next = mind->asked;
        as_primary(mind, call);
    }
    mind->unsure |=
        mind->demoted ? !sight->replaying && sight->position < mind->demoted_at : mind->writes;
    mind->writes = false;
    mind->demoted &= !sight->streaming;
    if (mind->demoted && sight->position > mind->demoted_at)
        mind->demoted_at = sight->position;
    if (!call->system_id && !mind->generation)
        mind->generation = 1;
    if (mind->aim && sight->position > mind->aim_floor &&
        (sight->upstream == REPL_NOBODY || sight->upstream == call->primary))
        mind->generation = mind->aim;
    /* Short of the floor it would pass for further than those of the generation before. */
    if (fed && (sight->position >= call->floor || (!mind->generation && !mind->copying))) {
        mind->generation = call->timeline;
        mind->copying = mind->unsure = false;
        mind->aim = 0;
    }
}

static void tell_history(const struct repl_managed_mind *mind, const struct repl_call *call,
                         struct repl_history *ret)
{
    if (call->history_timeline == mind->generation) {
        *ret = call->history;
        return;
    }
    bool full = call->history.count == REPL_HISTORY_MAX;
    for (unsigned i = full; i < call->history.count; i++)
        if (call->history.ends[i].timeline < mind->parent)
            ret->ends[ret->count++] = call->history.ends[i];
    if (mind->parent)
        ret->ends[ret->count++] = (struct repl_position){mind->parent, mind->began};
}

void repl_managed_place(struct repl_managed_mind *mind, const struct repl_call *call,
                        const struct repl_sight *sight, struct repl_database *ret)
{
    bool primary = sight->role == REPL_PRIMARY, standby = sight->role == REPL_STANDBY;
    if (primary)
        as_primary(mind, call);
    else if (standby)
        as_standby(mind, call, sight);
    else if (sight->role == REPL_EMPTY)
        *mind = (struct repl_managed_mind){.copying = true, .tail = mind->tail};
    /* A promotion that is wanted no more is taken back by a demote, as if it had happened. */
    bool pending = mind->next && call->system_id &&
                   (call->primary != call->me || call->timeline != mind->next);
    bool untold = sight->writer_untold || sight->role == REPL_UNKNOWN;
    *ret = (struct repl_database){
        .role = standby && mind->copying ? REPL_EMPTY : sight->role,
        .writer = primary || pending || (!standby && (sight->writer || (untold && mind->writes))),
        .upstream = primary ? REPL_NOBODY : sight->upstream,
        .newest_timeline = mind->generation,
        .unreachable = sight->unreachable,
        .set_up = true,
        .braked = true,
        .reborn = mind->unsure};
    if (!primary && ret->role != REPL_STANDBY)
        return;
    ret->system_id = sight->system_id ? sight->system_id : NO_ID;
    ret->position =
        (struct repl_position){mind->generation, mind->generation ? sight->position : 0};
    if (primary) {
        ret->stamped_epoch = mind->epoch;
        ret->quorum_known = ret->settled = true;
        ret->tether_ms = sight->tether_ms;
        tell_history(mind, call, &ret->history);
        return;
    }
    ret->streaming = sight->streaming && sight->upstream != REPL_NOBODY;
    ret->still = sight->upstream == REPL_NOBODY && !sight->replaying;
    ret->clean = mind->demoted && ret->still && !mind->unsure;
    ret->stamped = true;
}

static void intend_to_follow(struct repl_managed_mind *mind, const struct repl_call *call,
                             const struct repl_action *action, const struct repl_sight *sight)
{
    mind->demoted = false;
    mind->asked = 0;
    if (action->kind == REPL_DO_FOLLOW) {
        mind->aim = action->timeline;
        mind->aim_floor = call->floor;
        return;
    }
    if (action->kind == REPL_DO_REWIND && action->fork.timeline &&
        sight->position > action->fork.lsn && mind->tail.epoch != action->epoch)
        mind->tail = (struct repl_tail){
            .epoch = action->epoch, .bytes = sight->position - action->fork.lsn, .partial = true};
    mind->copying = true;
    mind->generation = mind->aim = 0;
}

void repl_managed_intend(struct repl_managed_mind *mind, const struct repl_call *call,
                         const struct repl_deed *deed, const struct repl_sight *sight)
{
    const struct repl_action *action = deed->action;
    if (deed->verb == REPL_VERB_FOLLOW) {
        intend_to_follow(mind, call, action, sight);
    } else if (deed->verb == REPL_VERB_DEMOTE && sight->role == REPL_PRIMARY) {
        mind->demoted = true;
        mind->demoted_at = sight->position;
    } else if (action->kind == REPL_DO_START_PRIMARY) {
        mind->next = mind->generation;
    } else if (action->kind == REPL_DO_PROMOTE) {
        mind->next = action->timeline;
        mind->parent = mind->generation;
        mind->began = sight->position;
        mind->epoch = action->epoch;
    }
    if (deed->verb == REPL_VERB_PROMOTE) {
        mind->asked = sight->replaying ? 0 : mind->next;
        mind->asked_at = sight->position;
    }
}

bool repl_managed_shows(const struct repl_deed *deed, const struct repl_sight *sight)
{
    bool known = sight->role != REPL_UNKNOWN && sight->role != REPL_PRIMARY;
    bool runs = sight->role == REPL_STANDBY || sight->role == REPL_EMPTY;
    switch (deed->verb) {
    case REPL_VERB_PROMOTE:
        return sight->role == REPL_PRIMARY;
    case REPL_VERB_FOLLOW:
        return known && sight->upstream == deed->action->member;
    default:
        if (deed->action->kind == REPL_DO_KILL)
            return runs || (known && !sight->writer && !sight->writer_untold);
        return runs && sight->upstream == REPL_NOBODY;
    }
}
