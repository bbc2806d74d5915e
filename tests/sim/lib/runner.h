/* SPDX-License-Identifier: Apache-2.0
 *
 * The main program of every simulator: it reads the command line, runs seeds, scenarios or mutants,
 * and replays the seed that fails. ../README.md describes the options. One thread.
 */
#ifndef TESTS_SIM_LIB_RUNNER_H
#define TESTS_SIM_LIB_RUNNER_H

#include <stddef.h>
#include <stdint.h>

/* A deliberate mistake, which shows that the simulator's checks can fail. */
struct mutant_kind {
    const char *name;
    int mutant;    /* in the simulator's own enum, as is the next */
    int caught_by; /* the only invariant that counts for it; 0: any does */
    uint64_t seed; /* caught it when it was last looked at. An outdated one only costs time */
};

struct sim_failure {
    const char *invariant; /* the first that broke; NULL: the seed has passed */
    const char *detail;    /* or NULL. Both are valid until the next run */
};

struct simulator {
    uint64_t seeds; /* unless --seeds says otherwise */
    /* Plays one seed. Without a mutant, all of *kind is zero. */
    struct sim_failure (*run)(uint64_t seed, const struct mutant_kind *kind, bool trace);
    const struct mutant_kind *mutants;
    size_t mutants_count;
    /* Prints what the seeds have reached. False: so many should have reached more. May be NULL. */
    bool (*report)(uint64_t seeds);
    /* Makes the next runs play the n-th scenario, and returns its name; NULL past the last one.
     * May be NULL. */
    const char *(*scenario)(size_t n);
};
#define SIM_MUTANTS_OF(table) \
    .mutants = (table), .mutants_count = sizeof(table) / sizeof((table)[0])

/* Returns the exit code. 0: every seed passed, or every mutant was caught; 1: not so; 2: usage. */
int sim_main(int argc, char **argv, const struct simulator *simulator);
/* For a report: prints how often each thing has happened. False: one of them never has. */
bool sim_print_counts(const char *title, const char *const *words, const uint64_t *counts,
                      size_t n);

#endif
