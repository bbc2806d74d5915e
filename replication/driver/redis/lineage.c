/* SPDX-License-Identifier: Apache-2.0
 *
 * Puts a server on the group's timelines. Redis gives each replication stream a random id, and
 * knows only the one before. The epoch key says which timeline a stream is. A stream that no agent
 * has named is the next timeline, as after a promotion by hand. See formats.h.
 */
#include "replication/driver/redis/formats.h"

#include "gtm/base/num.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SYSTEM_DIGITS 12

struct place {
    uint64_t system_id; /* 0 = it holds nothing */
    uint32_t timeline;  /* 0 = not known now */
    uint64_t offset;
    bool guessed; /* not to be remembered */
};

static bool is_same_id(const char *a, const char *b)
{
    return a[0] && strcmp(a, b) == 0;
}

static bool is_stamped(const struct rd_info *info)
{
    return info->stamp.system_id &&
           (is_same_id(info->stamp.replid, info->replid) || is_same_id(info->stamp.replid, "-"));
}

/* By the key or the saved state, whichever knows that stream. */
static struct place place_of_stream(const struct rd_saved_state *saved, const struct rd_info *info,
                                    const char *replid)
{
    if (is_same_id(info->stamp.replid, replid))
        return (struct place){info->stamp.system_id, info->stamp.timeline, info->offset, false};
    if (is_same_id(saved->replid, replid))
        return (struct place){saved->system_id, saved->timeline, info->offset, false};
    return (struct place){0};
}

/* What came before a stream that nobody has named. */
static struct place place_before(const struct rd_saved_state *saved, const struct rd_info *info)
{
    struct place place = place_of_stream(saved, info, info->former);
    return place.system_id
               ? place
               : (struct place){info->stamp.system_id, info->stamp.timeline, info->offset, false};
}

/* Data that gtm has never had: a master and its replicas come to the same name for it. */
static struct place initial_place(const struct rd_info *info)
{
    char digits[SYSTEM_DIGITS + 1];
    snprintf(digits, sizeof(digits), "%.*s", SYSTEM_DIGITS, info->replid);
    bool holds = info->has_keys || info->linked || (info->master && info->replicas_count);
    return (struct place){holds ? strtoull(digits, NULL, 16) + 1 : 0, holds, info->offset, false};
}

static struct place master_place(struct rd_saved_state *saved, const struct rd_info *info)
{
    if (saved->next)
        return (struct place){saved->system_id, saved->next, info->offset, false};
    /* Its first replica, or the end of its backlog, gives a master's stream a new name. */
    if (saved->master && (is_same_id(saved->replid, info->replid) || !info->former[0]))
        return (struct place){saved->system_id, saved->timeline, info->offset, false};
    struct place place = place_of_stream(saved, info, info->replid);
    if (place.system_id)
        return place;
    place = place_before(saved, info);
    if (!place.system_id)
        return initial_place(info);
    saved->parent = info->former[0] ? place.timeline : 0;
    saved->began = info->former_end;
    place.timeline = gtm_max(place.timeline, saved->spent) + 1;
    return place;
}

static struct place replica_place(const struct rd_saved_state *saved, const struct rd_info *info,
                                  bool initialised)
{
    if (is_stamped(info))
        return (struct place){info->stamp.system_id, info->stamp.timeline, info->offset, false};
    struct place place = place_of_stream(saved, info, info->replid);
    if (place.system_id)
        return place;
    place = place_before(saved, info);
    if (!place.system_id)
        return initial_place(info);
    place.guessed = true;
    if (!saved->live) /* an append-only file has no offsets */
        place.offset = info->stamp.offset;
    else if (place_of_stream(saved, info, info->former).system_id &&
             info->offset <= info->former_end)
        place.guessed = !saved->next; /* its own promotion was taken back */
    else                              /* the key may be on its way */
        place.timeline = info->linked && initialised ? 0 : place.timeline + 1;
    return place;
}

void rd_find_position(struct rd_saved_state *saved, const struct rd_info *info, uint64_t group_id,
                      struct repl_database *ret)
{
    if (!is_same_id(saved->run, info->run)) {
        memcpy(saved->run, info->run, sizeof(saved->run));
        saved->spent =
            gtm_max(gtm_max(saved->spent, saved->next), saved->wrote ? saved->timeline : 0);
        saved->next = 0;
        saved->master = saved->live = saved->copying = saved->demoted = saved->tethered = false;
        saved->ended = saved->wrote;
    }
    ret->writer = info->master;
    ret->role = REPL_STARTING;
    ret->reborn = !saved->live;
    saved->copying =
        !info->master && !info->linked && (saved->copying || info->syncing || info->loading);
    if (info->loading)
        return;
    saved->live |= info->linked;
    struct place place =
        info->master ? master_place(saved, info) : replica_place(saved, info, group_id != 0);
    if (place.system_id != group_id &&
        !initial_place(info).system_id) /* foreign data that was emptied */
        place = (struct place){0};
    /* A copy that could not be loaded leaves no data, but the name and offset of the old. */
    if (saved->copying && !info->has_keys)
        place = (struct place){0};
    bool taken_back = saved->next && place.timeline == saved->timeline;
    saved->next = 0;
    saved->master = info->master && place.system_id;
    saved->live |= saved->master;
    saved->wrote |= saved->master;
    saved->demoted &= rd_is_sealed(info) && (taken_back || is_same_id(saved->replid, info->replid));
    if (place.system_id && !place.guessed) {
        saved->system_id = place.system_id;
        saved->timeline = place.timeline;
        memcpy(saved->replid, info->replid, sizeof(saved->replid));
    }
    ret->role = !place.system_id ? REPL_EMPTY : info->master ? REPL_PRIMARY : REPL_STANDBY;
    ret->system_id = place.system_id;
    ret->position = (struct repl_position){place.timeline, place.timeline ? place.offset : 0};
    ret->newest_timeline = gtm_max(gtm_max(place.timeline, info->stamp.timeline), saved->spent);
    ret->reborn = !saved->live;
    ret->clean = saved->demoted;
    ret->stamped = is_stamped(info) && info->stamp.timeline == place.timeline;
    if (info->master && ret->stamped && is_same_id(info->stamp.replid, info->replid))
        ret->stamped_epoch = info->stamp.epoch;
}

bool rd_is_renamed(const struct rd_saved_state *saved, const struct rd_info *info)
{
    return rd_is_sealed(info) && !is_stamped(info) && is_same_id(saved->replid, info->former) &&
           info->offset <= info->former_end;
}

void rd_fill_history(const struct rd_saved_state *saved, uint32_t stored_timeline,
                     const struct repl_history *stored, struct repl_database *ret)
{
    struct repl_history *history = &ret->history;
    if (stored_timeline == ret->position.timeline) {
        *history = *stored;
        return;
    }
    for (unsigned i = stored->count == REPL_HISTORY_MAX; i < stored->count; i++)
        if (stored->ends[i].timeline < saved->parent)
            history->ends[history->count++] = stored->ends[i];
    if (saved->parent && saved->parent < ret->position.timeline)
        history->ends[history->count++] = (struct repl_position){saved->parent, saved->began};
}
