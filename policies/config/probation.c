/* SPDX-License-Identifier: Apache-2.0
 *
 * See probation.h.
 */
#include "policies/config/probation.h"

#include <limits.h>
#include <string.h>

enum {
    READING = POLICY_VERSION_READING,
    COMING = POLICY_VERSION_COMING,
    TRIED = POLICY_VERSION_TRIED,
    IN_FORCE = POLICY_VERSION_IN_FORCE,
    SERVED = POLICY_VERSION_SERVED,
    COPY = POLICY_VERSION_COPY,
    EARNED = POLICY_VERSION_EARNED,
    SUSPECT = POLICY_VERSION_SUSPECT,
    WANTED = POLICY_VERSION_WANTED,
    TIMED = POLICY_VERSION_TIMED,
    OUTLIVED = POLICY_VERSION_OUTLIVED,
    ON_ITS_WAY = READING | COMING | TRIED
};

#define PATIENCE 3u /* deaths, where going back costs much or rests on little */
#define NEVER    UINT_MAX

enum policy_end policy_probation_end(const struct policy_remains *remains)
{
    if (remains->stopped)
        return POLICY_END_BLAMELESS;
    if (remains->signal)
        return POLICY_END_CRASH;
    if (!remains->same_boot)
        return POLICY_END_BLAMELESS;
    return remains->memory_kills ? POLICY_END_MEMORY : POLICY_END_KILLED;
}

uint64_t policy_probation_clock(uint64_t served_ms, uint64_t passed_ms)
{
    return served_ms +
           (passed_ms < POLICY_PROBATION_STEP_MS ? passed_ms : POLICY_PROBATION_STEP_MS);
}

/* --- the list --- */

static bool is(const struct policy_version *v, unsigned flags)
{
    return (v->flags & flags) == flags;
}

static void clear(struct policy_version *v, unsigned flags)
{
    v->flags &= ~flags;
}

static void clear_all(struct policy_thing *thing, unsigned flags)
{
    for (unsigned i = 0; i < thing->count; i++)
        clear(&thing->versions[i], flags);
}

const struct policy_version *policy_version_of(const struct policy_thing *thing, uint64_t print)
{
    for (unsigned i = 0; i < thing->count; i++)
        if (thing->versions[i].print == print)
            return &thing->versions[i];
    return NULL;
}

const struct policy_version *policy_version_with(const struct policy_thing *thing, unsigned flags)
{
    for (unsigned i = 0; i < thing->count; i++)
        if (is(&thing->versions[i], flags))
            return &thing->versions[i];
    return NULL;
}

static struct policy_version *own(struct policy_thing *thing, const struct policy_version *v)
{
    return v ? &thing->versions[v - thing->versions] : NULL;
}

static struct policy_version *to_front(struct policy_thing *thing, const struct policy_version *v)
{
    struct policy_version moved = *v;
    memmove(&thing->versions[1], thing->versions, (size_t)(v - thing->versions) * sizeof(*v));
    thing->versions[0] = moved;
    return thing->versions;
}

static void drop(struct policy_thing *thing, unsigned at)
{
    thing->count--;
    memmove(&thing->versions[at], &thing->versions[at + 1],
            (thing->count - at) * sizeof(*thing->versions));
}

/* Could the node go back to it? */
static bool is_refuge(const struct policy_version *v)
{
    return is(v, SERVED | COPY) && !(v->flags & (SUSPECT | IN_FORCE));
}

static bool waits(const struct policy_version *v)
{
    return is(v, SERVED | TIMED) && !is(v, EARNED);
}

/* Stay: what is in force or on its way, the one before, the last that earned it, the last suspects,
 * and of a thing that flows the one that is next to earn it, and the last that did so in force. */
static void prune(struct policy_thing *thing)
{
    unsigned earned = thing->flows ? 1 : 0, suspects = 0, refuges = 0, proven = 0;
    unsigned kept = 0, next = NEVER;
    for (unsigned i = 0; i < thing->count; i++)
        if (waits(&thing->versions[i]))
            next = i;
    for (unsigned i = 0; i < thing->count; i++) {
        const struct policy_version *v = &thing->versions[i];
        bool stays = v->flags & (IN_FORCE | ON_ITS_WAY | WANTED) || i == next;
        stays |= is(v, SUSPECT) && suspects++ < POLICY_SUSPECTS_KEPT;
        stays |= is_refuge(v) && refuges++ == 0;
        stays |= is(v, EARNED | COPY) && earned++ < POLICY_EARNED_KEPT;
        stays |= is(v, EARNED | COPY) && !is(v, OUTLIVED) && proven++ == 0;
        /* That it was being read at a death is known for as long as it is the last. */
        stays |= i == 0 && v->deaths && !is(v, SERVED);
        if (stays)
            thing->versions[kept++] = *v;
    }
    thing->count = kept;
}

static struct policy_version *add(struct policy_thing *thing, const struct policy_sight *sight)
{
    const struct policy_version *good = policy_version_with(thing, EARNED | COPY);
    for (unsigned i = thing->count; thing->count == POLICY_VERSIONS_MAX && i-- > 0;)
        if (&thing->versions[i] != good && !is(&thing->versions[i], IN_FORCE))
            drop(thing, i);
    thing->versions[thing->count++] = (struct policy_version){
        .print = sight->print, .rev = sight->rev, .load = sight->load, .since_ms = sight->wall_ms};
    return to_front(thing, &thing->versions[thing->count - 1]);
}

/* When an earlier one returns, those after it that have not earned their place were taken back. */
static struct policy_version *put_in_force(struct policy_thing *thing, struct policy_version *v)
{
    for (struct policy_version *other = thing->versions; is(v, SERVED) && other < v; other++)
        if (!is(other, EARNED))
            clear(other, SERVED);
    clear_all(thing, thing->flows ? IN_FORCE : IN_FORCE | TIMED);
    clear(v, is(v, OUTLIVED) ? TIMED | EARNED | OUTLIVED : TIMED);
    v->flags |= IN_FORCE | SERVED;
    return to_front(thing, v);
}

/* --- while a process runs --- */

bool policy_probation_adopt(struct policy_thing *thing, const struct policy_sight *sight)
{
    const struct policy_version *v = policy_version_of(thing, sight->print);
    if (v && (!is(v, SUSPECT) || sight->wall_ms <= v->death.at_ms))
        return false;
    if (v)
        drop(thing, (unsigned)(v - thing->versions));
    clear_all(thing, WANTED);
    put_in_force(thing, add(thing, sight))->flags |= EARNED;
    prune(thing);
    return true;
}

bool policy_probation_read(struct policy_thing *thing, const struct policy_sight *sight)
{
    struct policy_version *v = own(thing, policy_version_of(thing, sight->print));
    if (v && is(v, SUSPECT) && (sight->dry || sight->rev == v->rev)) {
        v->flags |= sight->dry ? 0 : WANTED;
        return false;
    }
    if (v && sight->dry && is(v, SERVED))
        return true; /* nothing new is tried */
    if (sight->wanted && !sight->dry)
        clear_all(thing, WANTED);
    if (v && is(v, SUSPECT))
        *v = (struct policy_version){.print = v->print}; /* applied once more: somebody means it */
    if (sight->dry)
        clear_all(thing, TRIED);
    if (!v)
        v = add(thing, sight);
    if (!is(v, SERVED)) {
        v->rev = sight->rev;
        v->since_ms = sight->wall_ms;
        v->from_ms = sight->served_ms;
    }
    if (!is(v, IN_FORCE))
        v->load = sight->load;
    clear(v, TRIED);
    v->coming_rev = sight->rev;
    v->flags |= READING | (sight->dry ? TRIED : is(v, IN_FORCE) ? 0 : COMING);
    prune(thing);
    return true;
}

void policy_probation_read_ends(struct policy_thing *thing, uint64_t print, bool fine)
{
    struct policy_version *v = own(thing, policy_version_of(thing, print));
    if (!v)
        return;
    clear(v, fine ? READING : ON_ITS_WAY);
    if (is(v, EARNED))
        v->deaths = 0;
    prune(thing);
}

void policy_probation_mark(struct policy_thing *thing, uint64_t print, unsigned flags)
{
    struct policy_version *v = own(thing, policy_version_of(thing, print));
    if (v)
        v->flags |= flags;
}

void policy_probation_serves(struct policy_thing *thing, const struct policy_sight *sight)
{
    struct policy_version *v = own(thing, policy_version_of(thing, sight->print));
    if (!v || is(v, SUSPECT)) {
        v = own(thing, policy_version_with(thing, IN_FORCE));
    } else if (!is(v, IN_FORCE) || v->rev != sight->rev) {
        if (!is(v, SERVED))
            v->deaths = 0;
        clear_all(thing, WANTED);
        v = put_in_force(thing, v);
        v->rev = sight->rev;
        v->since_ms = sight->wall_ms;
        clear(v, ON_ITS_WAY);
        for (unsigned i = 1; v->rev && i < thing->count; i++)
            if (thing->versions[i].rev == v->rev) /* a restored store gives numbers again */
                clear(&thing->versions[i], COPY);
    }
    if (v && !is(v, TIMED)) {
        v->flags |= TIMED;
        v->from_ms = sight->served_ms;
    }
    prune(thing);
}

void policy_probation_settle(struct policy_thing *thing)
{
    for (unsigned i = 0; i < thing->count; i++)
        if (!is(&thing->versions[i], READING))
            clear(&thing->versions[i], COMING);
    prune(thing);
}

uint64_t policy_probation_earn(struct policy_thing *thing, uint64_t served_ms)
{
    uint64_t next_ms = UINT64_MAX;
    for (unsigned i = 0; i < thing->count; i++) {
        struct policy_version *v = &thing->versions[i];
        uint64_t at_ms = v->from_ms + POLICY_PROBATION_MS;
        if (!waits(v) && !is(v, TRIED))
            continue;
        if (served_ms < at_ms) {
            next_ms = at_ms < next_ms ? at_ms : next_ms;
            continue;
        }
        if (waits(v))
            v->flags |= is(v, IN_FORCE) ? EARNED : EARNED | OUTLIVED;
        v->deaths = 0;
        clear(v, TRIED);
    }
    prune(thing);
    return next_ms;
}

void policy_probation_pardon(struct policy_thing *thing)
{
    for (unsigned i = thing->count; i-- > 0;)
        if (is(&thing->versions[i], SUSPECT))
            drop(thing, i);
}

void policy_probation_leaves(struct policy_thing *thing)
{
    for (unsigned i = thing->count; i-- > 0;)
        if (!is(&thing->versions[i], SUSPECT))
            drop(thing, i);
}

void policy_probation_unwanted(struct policy_thing *thing)
{
    clear_all(thing, WANTED);
}

/* --- after a death --- */

static const struct policy_version *refuge(const struct policy_thing *thing, bool earned_first)
{
    const struct policy_version *before = NULL;
    for (unsigned i = 0; i < thing->count; i++) {
        const struct policy_version *v = &thing->versions[i];
        if (is_refuge(v) && (!earned_first || is(v, EARNED)))
            return v;
        if (is_refuge(v) && !before)
            before = v;
    }
    return before;
}

/* Can this death be its doing? */
static bool is_involved(const struct policy_version *v, enum policy_end end)
{
    if (end == POLICY_END_KILLED)
        return v->flags & (READING | COMING) && !is(v, SERVED);
    return is(v, EARNED) ? is(v, READING) : v->flags & (IN_FORCE | ON_ITS_WAY);
}

/* Giving it up would cost what has earned its place, or leave nothing where something was served.
 */
static bool is_dear(const struct policy_thing *thing, const struct policy_version *v)
{
    return is(v, EARNED) || (is(v, IN_FORCE) && !refuge(thing, false));
}

/* What is read at the moment of a death goes before all that only came with the last load. */
static uint64_t lateness(const struct policy_version *v)
{
    return is(v, READING) ? UINT64_MAX : v->load;
}

struct inquest {
    const struct policy_death *death;
    bool any;        /* that is involved and not dear */
    uint64_t latest; /* lateness among those */
    bool in_force;   /* one of the latest is: else the others had nothing to do with it */
};

static void find_latest(struct inquest *inquest, const struct policy_thing *thing)
{
    for (unsigned i = 0; i < thing->count; i++) {
        const struct policy_version *v = &thing->versions[i];
        if (!is_involved(v, inquest->death->end) || is_dear(thing, v) ||
            (inquest->any && lateness(v) < inquest->latest))
            continue;
        if (!inquest->any || lateness(v) > inquest->latest)
            inquest->in_force = false;
        inquest->any = true;
        inquest->latest = lateness(v);
        inquest->in_force |= is(v, IN_FORCE);
    }
}

/* At which death it goes; NEVER: this one does not count against it. */
static unsigned deaths_allowed(const struct inquest *inquest, const struct policy_thing *thing,
                               const struct policy_version *v)
{
    enum policy_end end = inquest->death->end;
    unsigned first = end == POLICY_END_CRASH ? 1 : end == POLICY_END_MEMORY ? 2 : PATIENCE;
    if (!is_involved(v, end))
        return NEVER;
    if (is_dear(thing, v))
        return inquest->any && !is(v, READING) ? NEVER : PATIENCE;
    if (lateness(v) == inquest->latest)
        return first;
    return inquest->in_force && is(v, IN_FORCE) ? first + 1 : NEVER;
}

static size_t judge(const struct inquest *inquest, struct policy_thing *thing)
{
    struct policy_version *fallen = NULL;
    unsigned allowed[POLICY_VERSIONS_MAX];
    size_t suspects = 0;
    for (unsigned i = 0; i < thing->count; i++)
        allowed[i] = deaths_allowed(inquest, thing, &thing->versions[i]);
    for (unsigned i = 0; i < thing->count; i++) {
        struct policy_version *v = &thing->versions[i];
        if (allowed[i] == NEVER || ++v->deaths < allowed[i])
            continue;
        if (is(v, IN_FORCE))
            fallen = v;
        else
            v->rev = v->coming_rev;
        v->flags = SUSPECT | (is(v, TRIED) ? 0 : WANTED);
        v->death = *inquest->death;
        suspects++;
    }
    unsigned first = inquest->death->end == POLICY_END_CRASH ? 1 : 2;
    struct policy_version *to = fallen ? own(thing, refuge(thing, fallen->deaths > first)) : NULL;
    if (to) {
        to = put_in_force(thing, to);
        to->deaths = is(to, EARNED) ? 0 : first; /* it has seen a death now */
    }
    return suspects;
}

size_t policy_probation_start(struct policy_thing *const *things, size_t count,
                              const struct policy_death *death)
{
    struct inquest inquest = {.death = death};
    size_t suspects = 0;
    for (size_t i = 0; death->end && i < count; i++)
        find_latest(&inquest, things[i]);
    for (size_t i = 0; i < count; i++) {
        if (death->end)
            suspects += judge(&inquest, things[i]);
        clear_all(things[i], ON_ITS_WAY | TIMED);
        prune(things[i]);
    }
    return suspects;
}
