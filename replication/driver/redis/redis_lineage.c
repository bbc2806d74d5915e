/* SPDX-License-Identifier: Apache-2.0
 *
 * Puts a server on the group's timelines. Redis gives each replication stream a random id, and
 * knows only the one before. The epoch key says which timeline a stream is. A stream that no agent
 * has named is the next timeline, as after a promotion by hand. See formats.h.
 */
#include "replication/driver/redis/redis_formats.h"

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

static bool same(const char *a, const char *b)
{
    return a[0] && strcmp(a, b) == 0;
}

static uint32_t later(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static bool is_stamped(const struct rd_facts *f)
{
    return f->stamp.system_id && (same(f->stamp.replid, f->replid) || same(f->stamp.replid, "-"));
}

/* By the key or the saved state, whichever knows that stream. */
static struct place known(const struct rd_mind *mind, const struct rd_facts *f, const char *replid)
{
    if (same(f->stamp.replid, replid))
        return (struct place){f->stamp.system_id, f->stamp.timeline, f->offset, false};
    if (same(mind->replid, replid))
        return (struct place){mind->system_id, mind->timeline, f->offset, false};
    return (struct place){0};
}

/* What came before a stream that nobody has named. */
static struct place before(const struct rd_mind *mind, const struct rd_facts *f)
{
    struct place place = known(mind, f, f->former);
    return place.system_id
               ? place
               : (struct place){f->stamp.system_id, f->stamp.timeline, f->offset, false};
}

/* Data that gtm has never had: a master and its replicas come to the same name for it. */
static struct place first(const struct rd_facts *f)
{
    char digits[SYSTEM_DIGITS + 1];
    snprintf(digits, sizeof(digits), "%.*s", SYSTEM_DIGITS, f->replid);
    bool holds = f->has_keys || f->linked || (f->master && f->replicas_count);
    return (struct place){holds ? strtoull(digits, NULL, 16) + 1 : 0, holds, f->offset, false};
}

static struct place of_master(struct rd_mind *mind, const struct rd_facts *f)
{
    if (mind->next)
        return (struct place){mind->system_id, mind->next, f->offset, false};
    /* Its first replica, or the end of its backlog, gives a master's stream a new name. */
    if (mind->master && (same(mind->replid, f->replid) || !f->former[0]))
        return (struct place){mind->system_id, mind->timeline, f->offset, false};
    struct place place = known(mind, f, f->replid);
    if (place.system_id)
        return place;
    place = before(mind, f);
    if (!place.system_id)
        return first(f);
    mind->parent = f->former[0] ? place.timeline : 0;
    mind->began = f->former_end;
    place.timeline = later(place.timeline, mind->spent) + 1;
    return place;
}

static struct place of_replica(const struct rd_mind *mind, const struct rd_facts *f, bool founded)
{
    if (is_stamped(f))
        return (struct place){f->stamp.system_id, f->stamp.timeline, f->offset, false};
    struct place place = known(mind, f, f->replid);
    if (place.system_id)
        return place;
    place = before(mind, f);
    if (!place.system_id)
        return first(f);
    place.guessed = true;
    if (!mind->live) /* an append-only file has no offsets */
        place.offset = f->stamp.offset;
    else if (known(mind, f, f->former).system_id && f->offset <= f->former_end)
        place.guessed = !mind->next; /* its own promotion was taken back */
    else                             /* the key may be on its way */
        place.timeline = f->linked && founded ? 0 : place.timeline + 1;
    return place;
}

void rd_place(struct rd_mind *mind, const struct rd_facts *facts, uint64_t group_id,
              struct repl_database *ret)
{
    const struct rd_facts *f = facts;
    if (!same(mind->run, f->run)) {
        memcpy(mind->run, f->run, sizeof(mind->run));
        mind->spent = later(later(mind->spent, mind->next), mind->wrote ? mind->timeline : 0);
        mind->next = 0;
        mind->master = mind->live = mind->copying = mind->demoted = mind->tethered = false;
        mind->ended = mind->wrote;
    }
    ret->writer = f->master;
    ret->role = REPL_STARTING;
    ret->reborn = !mind->live;
    mind->copying = !f->master && !f->linked && (mind->copying || f->syncing || f->loading);
    if (f->loading)
        return;
    mind->live |= f->linked;
    struct place place = f->master ? of_master(mind, f) : of_replica(mind, f, group_id != 0);
    if (place.system_id != group_id && !first(f).system_id) /* foreign data that was emptied */
        place = (struct place){0};
    /* A copy that could not be loaded leaves no data, but the name and offset of the old. */
    if (mind->copying && !f->has_keys)
        place = (struct place){0};
    bool taken_back = mind->next && place.timeline == mind->timeline;
    mind->next = 0;
    mind->master = f->master && place.system_id;
    mind->live |= mind->master;
    mind->wrote |= mind->master;
    mind->demoted &= rd_is_sealed(f) && (taken_back || same(mind->replid, f->replid));
    if (place.system_id && !place.guessed) {
        mind->system_id = place.system_id;
        mind->timeline = place.timeline;
        memcpy(mind->replid, f->replid, sizeof(mind->replid));
    }
    ret->role = !place.system_id ? REPL_EMPTY : f->master ? REPL_PRIMARY : REPL_STANDBY;
    ret->system_id = place.system_id;
    ret->position = (struct repl_position){place.timeline, place.timeline ? place.offset : 0};
    ret->newest_timeline = later(later(place.timeline, f->stamp.timeline), mind->spent);
    ret->reborn = !mind->live;
    ret->clean = mind->demoted;
    ret->stamped = is_stamped(f) && f->stamp.timeline == place.timeline;
    if (f->master && ret->stamped && same(f->stamp.replid, f->replid))
        ret->stamped_epoch = f->stamp.epoch;
}

bool rd_is_renamed(const struct rd_mind *mind, const struct rd_facts *facts)
{
    return rd_is_sealed(facts) && !is_stamped(facts) && same(mind->replid, facts->former) &&
           facts->offset <= facts->former_end;
}

void rd_history(const struct rd_mind *mind, uint32_t stored_timeline,
                const struct repl_history *stored, struct repl_database *ret)
{
    struct repl_history *history = &ret->history;
    if (stored_timeline == ret->position.timeline) {
        *history = *stored;
        return;
    }
    for (unsigned i = stored->count == REPL_HISTORY_MAX; i < stored->count; i++)
        if (stored->ends[i].timeline < mind->parent)
            history->ends[history->count++] = stored->ends[i];
    if (mind->parent && mind->parent < ret->position.timeline)
        history->ends[history->count++] = (struct repl_position){mind->parent, mind->began};
}
