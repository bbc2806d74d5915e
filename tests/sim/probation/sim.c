/* SPDX-License-Identifier: Apache-2.0
 *
 * One node under a service manager in virtual time, around the real policies/config/probation.h.
 * See README.md. The world knows which versions are poisoned and how long each has really served;
 * the node knows only its ledger.
 */
#include "gtm/base/rand.h"
#include "policies/config/probation.h"
#include "tests/sim/lib/runner.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define THINGS  3 /* the intent, and two that change by themselves */
#define EVENTS  80
#define TEXTS   (EVENTS + THINGS + 1)
#define TICK_MS 30000u
#define LOOP_MAX \
    (3 * THINGS + 3) /* deaths in a row: each thing is poisoned, and has nothing before */

enum mutant {
    SOUND = 0,
    KILL_IS_CRASH,
    CUT_IS_CRASH,
    NO_HANDLER,
    MEMORY_IS_KILL,
    TIME_OF_DAY,
    SLEEP_SERVES,
    GOOD_AT_ONCE,
    NEVER_GOOD,
    FORGETS_SUSPECTS,
    KEEPS_TWO,
    TRIAL_UNNOTED,
    NOT_RESTORED
};
static const struct mutant_kind mutant_kinds[] = {
    {"kill-is-crash", KILL_IS_CRASH, 0, 1},
    {"cut-is-crash", CUT_IS_CRASH, 0, 1},
    {"no-handler", NO_HANDLER, 0, 1},
    {"memory-is-kill", MEMORY_IS_KILL, 0, 2},
    {"time-of-day", TIME_OF_DAY, 0, 1},
    {"sleep-serves", SLEEP_SERVES, 0, 1},
    {"good-at-once", GOOD_AT_ONCE, 0, 1},
    {"never-good", NEVER_GOOD, 0, 1},
    {"forgets-suspects", FORGETS_SUSPECTS, 0, 1},
    {"keeps-two", KEEPS_TWO, 0, 1},
    {"trial-unnoted", TRIAL_UNNOTED, 0, 1},
    {"not-restored", NOT_RESTORED, 0, 1},
};

enum ending { STOPPED, CUT, KILLED, MEMORY, CRASHED };

/* By print. */
struct text {
    enum ending poison;  /* MEMORY, CRASHED; STOPPED: it is sound */
    uint64_t after_ms;   /* in force; 0: while it is parsed */
    uint64_t came_ms;    /* by lived_ms, when it came into force in this process; else UINT64_MAX */
    bool good;           /* it has really served long enough */
    bool doubted;        /* a death that may count came while it was about */
    unsigned load_kills; /* SIGKILL while it was parsed */
};

struct ledger {
    struct policy_thing things[THINGS];
    uint64_t last[THINGS]; /* what the node's own file has */
};

struct world {
    struct gtm_rand rand;
    enum mutant mutant;
    bool trace;
    const char *broken;
    struct text texts[TEXTS];
    uint64_t texts_count, source[THINGS], served[THINGS], before[THINGS], last_good[THINGS];
    struct ledger disk, synced;
    uint64_t load, served_ms, lived_ms;
    bool dead;
    enum ending ending;
    uint64_t culprit; /* that must be gone after this death; 0: none must */
    size_t latest;    /* the thing that alone came into force last; THINGS: not so */
};

static uint64_t chance(struct world *w, uint64_t below)
{
    return gtm_rand_next(&w->rand) % below;
}

static void expect(struct world *w, bool holds, const char *invariant)
{
    if (!holds && !w->broken)
        w->broken = invariant;
}

static bool flagged(const struct world *w, size_t t, uint64_t print, unsigned flags)
{
    const struct policy_version *v = policy_version_of(&w->disk.things[t], print);
    return v && (v->flags & flags) == flags;
}

static struct policy_sight sight(const struct world *w, size_t t, uint64_t print)
{
    return (struct policy_sight){.print = print,
                                 .rev = t == 0 ? (int64_t)print : 0,
                                 .load = w->load,
                                 .served_ms = w->served_ms,
                                 .wanted = true};
}

static void die(struct world *w, enum ending ending)
{
    w->dead = true;
    w->ending = ending;
    for (size_t t = 0; ending >= MEMORY && t < THINGS; t++)
        w->texts[w->served[t]].doubted = w->texts[w->source[t]].doubted = true;
    if (w->trace)
        printf("  it ends (%d) with %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", ending, w->served[0],
               w->served[1], w->served[2]);
}

/* --- the node --- */

/* False: it is refused, or the process has died of it. */
static bool parse(struct world *w, size_t t, uint64_t print, bool killed)
{
    struct policy_sight seen = sight(w, t, print);
    struct text *text = &w->texts[print];
    if (!policy_probation_read(&w->disk.things[t], &seen)) {
        expect(w, text->doubted || text->load_kills >= 3, "old-never-beats-new");
        expect(w, print != w->last_good[t], "good-stays");
        return false;
    }
    text->load_kills += killed;
    if (killed || (text->poison && !text->after_ms)) {
        die(w, killed ? KILLED : text->poison);
        w->culprit = w->ending == CRASHED ? print : 0;
        return false;
    }
    policy_probation_read_ends(&w->disk.things[t], print, true);
    policy_probation_mark(&w->disk.things[t], print, POLICY_VERSION_COPY);
    w->disk.last[t] = print;
    return true;
}

static void install(struct world *w, size_t t, uint64_t print, bool parsed)
{
    struct policy_sight seen = sight(w, t, parsed ? print : 0);
    struct policy_thing *thing = &w->disk.things[t];
    policy_probation_serves(thing, &seen);
    policy_probation_settle(thing);
    if (w->mutant == GOOD_AT_ONCE)
        policy_probation_mark(thing, print, POLICY_VERSION_EARNED);
    if (w->mutant == KEEPS_TWO && thing->count > 2)
        thing->count = 2;
    if (print != w->served[t] && t == 0)
        w->texts[w->served[t]].came_ms = UINT64_MAX;
    if (print != w->served[t] || w->texts[print].came_ms == UINT64_MAX)
        w->texts[print].came_ms = w->lived_ms;
    w->served[t] = print;
}

/* Of things from..to. killed: in the middle. */
static void load(struct world *w, size_t from, size_t to, bool killed)
{
    bool parsed[THINGS] = {false};
    w->load++;
    for (size_t t = from; t < to && !w->dead; t++)
        parsed[t] = parse(w, t, w->source[t], killed);
    w->latest = THINGS;
    for (size_t t = from; t < to && !w->dead; t++) {
        if (to - from == 1 && w->disk.last[t] != w->served[t] && w->served[t]) {
            w->latest = t;
            w->before[t] = w->served[t];
        }
        install(w, t, w->disk.last[t], parsed[t]);
    }
}

static struct policy_death death_of(const struct world *w)
{
    enum ending ending = w->ending;
    if ((ending == KILLED && w->mutant == KILL_IS_CRASH) ||
        (ending == CUT && w->mutant == CUT_IS_CRASH))
        ending = CRASHED;
    else if ((ending == CRASHED && w->mutant == NO_HANDLER) ||
             (ending == MEMORY && w->mutant == MEMORY_IS_KILL))
        ending = KILLED;
    const struct policy_remains remains = {.stopped = ending == STOPPED,
                                           .signal = ending == CRASHED ? 11 : 0,
                                           .same_boot = ending != CUT,
                                           .memory_kills = ending == MEMORY};
    return (struct policy_death){.end = policy_probation_end(&remains)};
}

static void start(struct world *w)
{
    struct policy_thing *things[THINGS];
    struct policy_death death = death_of(w);
    uint64_t culprit = w->culprit, was[THINGS];
    size_t latest = w->latest;
    for (size_t t = 0; t < THINGS; t++) {
        things[t] = &w->disk.things[t];
        was[t] = w->served[t];
    }
    size_t suspects = policy_probation_start(things, THINGS, &death);
    for (size_t t = 0; t < THINGS; t++) {
        const struct policy_version *v = policy_version_with(things[t], POLICY_VERSION_IN_FORCE);
        if (flagged(w, t, w->disk.last[t], POLICY_VERSION_SUSPECT) && w->mutant != NOT_RESTORED)
            w->disk.last[t] = v ? v->print : 0;
        if (culprit && culprit == w->source[t])
            expect(w, flagged(w, t, culprit, POLICY_VERSION_SUSPECT), "at-once");
        if (culprit && t == latest && culprit == was[t])
            expect(w, v && v->print == w->before[t], "the-one-before");
        if (w->mutant == FORGETS_SUSPECTS && !suspects)
            policy_probation_pardon(things[t]);
    }
    for (size_t t = 0; w->trace && t < THINGS; t++)
        for (unsigned i = 0; i < things[t]->count; i++)
            printf("    thing %zu: %" PRIu64 ", flags %#x, %u deaths\n", t,
                   things[t]->versions[i].print, things[t]->versions[i].flags,
                   things[t]->versions[i].deaths);
    if (suspects)
        w->synced = w->disk;
    for (uint64_t i = 0; i < w->texts_count; i++)
        w->texts[i].came_ms = UINT64_MAX;
    w->dead = false;
    w->culprit = w->served_ms = w->lived_ms = 0;
    load(w, 0, THINGS, false);
}

/* --- time --- */

static void check_ledger(struct world *w, size_t t)
{
    const struct policy_thing *thing = &w->disk.things[t];
    unsigned in_force = 0;
    for (unsigned i = 0; i < thing->count; i++) {
        const struct policy_version *v = &thing->versions[i];
        in_force += (v->flags & POLICY_VERSION_IN_FORCE) != 0;
        expect(w, !(v->flags & POLICY_VERSION_EARNED) || w->texts[v->print].good, "earned");
    }
    expect(w, in_force <= 1 && thing->count < POLICY_VERSIONS_MAX, "bounded");
    expect(w, !w->served[t] || flagged(w, t, w->served[t], POLICY_VERSION_IN_FORCE), "in-force");
    if (flagged(w, t, w->served[t], POLICY_VERSION_EARNED))
        w->last_good[t] = w->served[t];
    expect(w, !w->last_good[t] || flagged(w, t, w->last_good[t], POLICY_VERSION_EARNED),
           "keeps-good");
}

/* passed_ms: by the monotonic clock; lived_ms: what was served in it. */
static void tick(struct world *w, uint64_t passed_ms, uint64_t lived_ms)
{
    w->lived_ms += lived_ms;
    for (size_t t = 0; t < THINGS && !w->dead; t++) {
        const struct text *text = &w->texts[w->served[t]];
        if (!text->poison || w->lived_ms - text->came_ms < text->after_ms)
            continue;
        die(w, text->poison);
        w->culprit = t == w->latest && w->ending == CRASHED ? w->served[t] : 0;
    }
    if (w->dead)
        return;
    for (uint64_t i = 1; i < w->texts_count; i++)
        w->texts[i].good |= w->texts[i].came_ms != UINT64_MAX &&
                            w->lived_ms - w->texts[i].came_ms >= POLICY_PROBATION_MS;
    w->served_ms = w->mutant == SLEEP_SERVES ? w->served_ms + passed_ms
                                             : policy_probation_clock(w->served_ms, passed_ms);
    for (size_t t = 0; t < THINGS; t++) {
        policy_probation_earn(&w->disk.things[t], w->mutant == NEVER_GOOD ? 0 : w->served_ms);
        expect(w,
               !w->served[t] ||
                   w->lived_ms - w->texts[w->served[t]].came_ms < POLICY_PROBATION_MS ||
                   flagged(w, t, w->served[t], POLICY_VERSION_EARNED),
               "earns");
        check_ledger(w, t);
    }
}

/* The service manager starts it again as often as it dies. */
static void pass(struct world *w, uint64_t ticks)
{
    for (unsigned deaths = 0; (ticks > 0 || w->dead) && !w->broken;) {
        if (w->dead) {
            expect(w, ++deaths <= LOOP_MAX, "no-crash-loop");
            start(w);
            continue;
        }
        tick(w, TICK_MS, TICK_MS);
        ticks--;
    }
}

/* --- what befalls it --- */

static uint64_t new_text(struct world *w, bool may_kill)
{
    struct text *text = &w->texts[w->texts_count];
    *text = (struct text){.came_ms = UINT64_MAX};
    if (may_kill && chance(w, 4) == 0) {
        text->poison = chance(w, 4) ? CRASHED : MEMORY;
        text->after_ms = chance(w, 3) ? (1 + chance(w, 19)) * TICK_MS : 0;
    }
    return w->texts_count++;
}

/* A proposal is checked in the process, and kills it. */
static void try_poison(struct world *w)
{
    struct policy_sight seen = sight(w, 0, new_text(w, false));
    uint64_t was[THINGS];
    seen.dry = true;
    seen.rev = 0;
    seen.load = ++w->load;
    if (w->mutant != TRIAL_UNNOTED && policy_probation_read(&w->disk.things[0], &seen))
        policy_probation_read_ends(&w->disk.things[0], seen.print, true);
    memcpy(was, w->served, sizeof(was));
    die(w, CRASHED);
    start(w);
    expect(w, memcmp(was, w->served, sizeof(was)) == 0, "trial-is-blamed");
}

static void cut(struct world *w)
{
    die(w, CUT);
    if (chance(w, 2))
        return;
    w->disk = w->synced; /* the last lines had not reached the disk */
    memset(w->last_good, 0, sizeof(w->last_good));
}

/* Suspects whose source is the same do not kill it again. */
static void restart(struct world *w, enum ending ending)
{
    uint64_t was[THINGS];
    memcpy(was, w->served, sizeof(was));
    die(w, ending);
    start(w);
    expect(w, !w->dead && memcmp(was, w->served, sizeof(was)) == 0, "restart-changes-nothing");
}

static void change(struct world *w, size_t t, bool wild)
{
    bool down = chance(w, 8) == 0;
    if (down)
        die(w, STOPPED);
    w->source[t] = new_text(w, wild);
    if (!down)
        load(w, t, t + 1, chance(w, 8) == 0);
}

static void befall(struct world *w, bool wild)
{
    uint64_t what = chance(w, 20);
    if (w->trace)
        printf("event %" PRIu64 ": %" PRIu64 " %" PRIu64 " %" PRIu64 " in force\n", what,
               w->served[0], w->served[1], w->served[2]);
    if (what < 9) {
        change(w, (size_t)chance(w, THINGS), wild);
    } else if (what < 12) {
        restart(w, what == 9 ? STOPPED : KILLED);
    } else if (what == 12) {
        cut(w);
    } else if (what == 13) {
        tick(w, 3600000, POLICY_PROBATION_STEP_MS); /* it was frozen for an hour */
    } else if (what == 14 && w->mutant == TIME_OF_DAY) {
        w->served_ms += 3600000; /* the time of day jumps */
    } else if (what == 15 && wild) {
        die(w, CRASHED); /* of something else */
    } else if (what == 16 && wild) {
        try_poison(w);
    } else if (what == 17) {
        for (size_t t = 0; t < THINGS; t++)
            policy_probation_pardon(&w->disk.things[t]);
        load(w, 0, THINGS, false);
    } else {
        w->synced = w->disk;
    }
    pass(w, chance(w, 3) ? chance(w, 6) : chance(w, 50));
}

/* Each fourth world has no poison and no crash. */
static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    static struct world w;
    w = (struct world){
        .mutant = (enum mutant)kind->mutant, .trace = trace, .texts_count = 1, .dead = true};
    gtm_rand_seed(&w.rand, seed);
    for (size_t t = 0; t < THINGS; t++) {
        w.disk.things[t].flows = t > 0;
        w.source[t] = new_text(&w, seed % 4 == 1);
    }
    w.synced = w.disk;
    pass(&w, chance(&w, 40));
    for (unsigned i = 0; i < EVENTS && !w.broken; i++)
        befall(&w, seed % 4 != 0);
    pass(&w, 25 * (uint64_t)LOOP_MAX);
    for (size_t t = 0; t < THINGS; t++)
        expect(&w, !w.texts[w.served[t]].poison, "comes-to-rest");
    return (struct sim_failure){w.broken, NULL};
}

int main(int argc, char **argv)
{
    static const struct simulator simulator = {
        .seeds = 5000, .run = run, SIM_MUTANTS_OF(mutant_kinds)};
    return sim_main(argc, argv, &simulator);
}
