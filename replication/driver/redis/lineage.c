/* SPDX-License-Identifier: Apache-2.0
 *
 * Puts a server on the group's timelines. Redis gives each replication stream a random id, and
 * knows only the one before. The epoch key says which timeline a stream is. A stream that no agent
 * has named is the next timeline, as after a promotion by hand. See formats.h.
 */
#include "replication/driver/redis/formats.h"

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

static uint32_t later(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static bool is_stamped(const struct rd_info *f)
{
    return f->stamp.system_id &&
           (is_same_id(f->stamp.replid, f->replid) || is_same_id(f->stamp.replid, "-"));
}

/* By the key or the saved state, whichever knows that stream. */
static struct place place_of_stream(const struct rd_saved_state *saved, const struct rd_info *f,
                                    const char *replid)
{
    if (is_same_id(f->stamp.replid, replid))
        return (struct place){f->stamp.system_id, f->stamp.timeline, f->offset, false};
    if (is_same_id(saved->replid, replid))
        return (struct place){saved->system_id, saved->timeline, f->offset, false};
    return (struct place){0};
}

/* What came before a stream that nobody has named. */
static struct place place_before(const struct rd_saved_state *saved, const struct rd_info *f)
{
    struct place place = place_of_stream(saved, f, f->former);
    return place.system_id
               ? place
               : (struct place){f->stamp.system_id, f->stamp.timeline, f->offset, false};
}

/* Data that gtm has never had: a master and its replicas come to the same name for it. */
static struct place initial_place(const struct rd_info *f)
{
    char digits[SYSTEM_DIGITS + 1];
    snprintf(digits, sizeof(digits), "%.*s", SYSTEM_DIGITS, f->replid);
    bool holds = f->has_keys || f->linked || (f->master && f->replicas_count);
    return (struct place){holds ? strtoull(digits, NULL, 16) + 1 : 0, holds, f->offset, false};
}

static struct place master_place(struct rd_saved_state *saved, const struct rd_info *f)
{
    if (saved->next)
        return (struct place){saved->system_id, saved->next, f->offset, false};
    /* Its first replica, or the end of its backlog, gives a master's stream a new name. */
    if (saved->master && (is_same_id(saved->replid, f->replid) || !f->former[0]))
        return (struct place){saved->system_id, saved->timeline, f->offset, false};
    struct place place = place_of_stream(saved, f, f->replid);
    if (place.system_id)
        return place;
    place = place_before(saved, f);
    if (!place.system_id)
        return initial_place(f);
    saved->parent = f->former[0] ? place.timeline : 0;
    saved->began = f->former_end;
    place.timeline = later(place.timeline, saved->spent) + 1;
    return place;
}

static struct place replica_place(const struct rd_saved_state *saved, const struct rd_info *f,
                                  bool initialised)
{
    if (is_stamped(f))
        return (struct place){f->stamp.system_id, f->stamp.timeline, f->offset, false};
    struct place place = place_of_stream(saved, f, f->replid);
    if (place.system_id)
        return place;
    place = place_before(saved, f);
    if (!place.system_id)
        return initial_place(f);
    place.guessed = true;
    if (!saved->live) /* an append-only file has no offsets */
        place.offset = f->stamp.offset;
    else if (place_of_stream(saved, f, f->former).system_id && f->offset <= f->former_end)
        place.guessed = !saved->next; /* its own promotion was taken back */
    else                              /* the key may be on its way */
        place.timeline = f->linked && initialised ? 0 : place.timeline + 1;
    return place;
}

void rd_find_position(struct rd_saved_state *saved, const struct rd_info *info, uint64_t group_id,
                      struct repl_database *ret)
{
    const struct rd_info *f = info;
    if (!is_same_id(saved->run, f->run)) {
        memcpy(saved->run, f->run, sizeof(saved->run));
        saved->spent = later(later(saved->spent, saved->next), saved->wrote ? saved->timeline : 0);
        saved->next = 0;
        saved->master = saved->live = saved->copying = saved->demoted = saved->tethered = false;
        saved->ended = saved->wrote;
    }
    ret->writer = f->master;
    ret->role = REPL_STARTING;
    ret->reborn = !saved->live;
    saved->copying = !f->master && !f->linked && (saved->copying || f->syncing || f->loading);
    if (f->loading)
        return;
    saved->live |= f->linked;
    struct place place =
        f->master ? master_place(saved, f) : replica_place(saved, f, group_id != 0);
    if (place.system_id != group_id &&
        !initial_place(f).system_id) /* foreign data that was emptied */
        place = (struct place){0};
    /* A copy that could not be loaded leaves no data, but the name and offset of the old. */
    if (saved->copying && !f->has_keys)
        place = (struct place){0};
    bool taken_back = saved->next && place.timeline == saved->timeline;
    saved->next = 0;
    saved->master = f->master && place.system_id;
    saved->live |= saved->master;
    saved->wrote |= saved->master;
    saved->demoted &= rd_is_sealed(f) && (taken_back || is_same_id(saved->replid, f->replid));
    if (place.system_id && !place.guessed) {
        saved->system_id = place.system_id;
        saved->timeline = place.timeline;
        memcpy(saved->replid, f->replid, sizeof(saved->replid));
    }
    ret->role = !place.system_id ? REPL_EMPTY : f->master ? REPL_PRIMARY : REPL_STANDBY;
    ret->system_id = place.system_id;
    ret->position = (struct repl_position){place.timeline, place.timeline ? place.offset : 0};
    ret->newest_timeline = later(later(place.timeline, f->stamp.timeline), saved->spent);
    ret->reborn = !saved->live;
    ret->clean = saved->demoted;
    ret->stamped = is_stamped(f) && f->stamp.timeline == place.timeline;
    if (f->master && ret->stamped && is_same_id(f->stamp.replid, f->replid))
        ret->stamped_epoch = f->stamp.epoch;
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
