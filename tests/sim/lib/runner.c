/* SPDX-License-Identifier: Apache-2.0
 *
 * See runner.h.
 */
#include "tests/sim/lib/runner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SEARCH_FACTOR 10u /* a mutant gets so many times the usual seeds */

enum { PASSED = 0, FAILED, USAGE };

struct job {
    const struct simulator *sim;
    const char *program, *mutant, *scenario;
    uint64_t from, seeds; /* 0 = not given */
    bool trace, list;
};

static const struct mutant_kind no_mutant;

static void print_failure(uint64_t seed, struct sim_failure failure)
{
    printf("seed %" PRIu64 ": %s%s%s\n", seed, failure.invariant, failure.detail ? ": " : "",
           failure.detail ? failure.detail : "");
}

static bool all_pass(const struct job *job, const char *scenario)
{
    bool all = true;
    for (uint64_t n = 0; n < job->seeds && (all || job->list); n++) {
        uint64_t seed = (job->from ? job->from : 1) + n;
        struct sim_failure failure = job->sim->run(seed, &no_mutant, job->trace);
        if (!failure.invariant)
            continue;
        all = false;
        if (!job->trace && !job->list)
            failure = job->sim->run(seed, &no_mutant, true);
        print_failure(seed,
                      failure.invariant ? failure : (struct sim_failure){"does not repeat", NULL});
        if (!job->list)
            printf("again: %s --from %" PRIu64 " --seeds 1 --trace%s%s\n", job->program, seed,
                   scenario ? " --scenario " : "", scenario ? scenario : "");
    }
    return all;
}

static int run_seeds(const struct job *job)
{
    bool passed = all_pass(job, NULL);
    if (!passed && !job->list)
        return FAILED;
    if (job->sim->report && !job->sim->report(job->seeds))
        passed = false;
    printf("%" PRIu64 " seeds in %.1f s\n", job->seeds, (double)clock() / CLOCKS_PER_SEC);
    return passed ? PASSED : FAILED;
}

static bool is_meant(const char *asked, const char *name)
{
    return strcmp(asked, "all") == 0 || strcmp(asked, name) == 0;
}

static int run_scenarios(const struct job *job)
{
    bool tried = false, failed = false;
    const char *name;
    for (size_t n = 0; job->sim->scenario && (name = job->sim->scenario(n)); n++)
        if (is_meant(job->scenario, name)) {
            bool passed = all_pass(job, name);
            printf("%s %s\n", passed ? "ok    " : "FAILED", name);
            failed |= !passed;
            tried = true;
        }
    return !tried ? USAGE : failed ? FAILED : PASSED;
}

/* The seed of the mutant's row comes first, unless --from is given. */
static bool caught(const struct job *job, const struct mutant_kind *kind)
{
    for (uint64_t n = job->from || !kind->seed; n <= job->seeds; n++) {
        uint64_t seed = n == 0 ? kind->seed : (job->from ? job->from : 1) + n - 1;
        struct sim_failure failure = job->sim->run(seed, kind, job->trace);
        if (!failure.invariant)
            continue;
        printf("%-24s %s", kind->name, n > 0 && !job->from ? "NEW " : "");
        print_failure(seed, failure);
        if (!job->sim->run(seed, &no_mutant, false).invariant)
            return true;
        puts("but that seed also fails without the mutant");
        return false;
    }
    printf("%-24s NOT CAUGHT in %" PRIu64 " seeds\n", kind->name, job->seeds);
    return false;
}

static int run_mutants(const struct job *job)
{
    bool tried = false, failed = false;
    for (size_t i = 0; i < job->sim->mutants_count; i++)
        if (is_meant(job->mutant, job->sim->mutants[i].name)) {
            failed |= !caught(job, &job->sim->mutants[i]);
            tried = true;
        }
    return !tried ? USAGE : failed ? FAILED : PASSED;
}

static bool number(const char *text, uint64_t *ret)
{
    char *end;
    *ret = strtoull(text, &end, 10);
    return *text >= '1' && *text <= '9' && !*end;
}

static bool read_options(int argc, char **argv, struct job *job)
{
    bool understood = true;
    for (int i = 1; i < argc && understood; i++) {
        bool more = i + 1 < argc;
        if (strcmp(argv[i], "--trace") == 0)
            job->trace = true;
        else if (strcmp(argv[i], "--list") == 0)
            job->list = true;
        else if (more && strcmp(argv[i], "--seeds") == 0)
            understood = number(argv[++i], &job->seeds);
        else if (more && strcmp(argv[i], "--from") == 0)
            understood = number(argv[++i], &job->from);
        else if (more && strcmp(argv[i], "--mutant") == 0)
            job->mutant = argv[++i];
        else if (more && strcmp(argv[i], "--scenario") == 0)
            job->scenario = argv[++i];
        else
            understood = false;
    }
    return understood;
}

int sim_main(int argc, char **argv, const struct simulator *simulator)
{
    struct job job = {.sim = simulator, .program = argv[0]};
    int status = USAGE;
    if (read_options(argc, argv, &job)) {
        if (!job.seeds)
            job.seeds = simulator->seeds * (job.mutant ? SEARCH_FACTOR : 1);
        status = job.mutant     ? run_mutants(&job)
                 : job.scenario ? run_scenarios(&job)
                                : run_seeds(&job);
    }
    if (status != USAGE)
        return status;
    fprintf(stderr,
            "usage: %s [--seeds N] [--from S] [--mutant NAME|all]%s [--trace] [--list]\nmutants:",
            argv[0], simulator->scenario ? " [--scenario NAME|all]" : "");
    for (size_t i = 0; i < simulator->mutants_count; i++)
        fprintf(stderr, " %s", simulator->mutants[i].name);
    fputc('\n', stderr);
    return USAGE;
}

bool sim_print_counts(const char *title, const char *const *words, const uint64_t *counts, size_t n)
{
    bool all = true;
    printf("%s:", title);
    for (size_t i = 0; i < n; i++) {
        printf("%s %s %" PRIu64 "%s", i ? "," : "", words[i], counts[i],
               counts[i] ? "" : " (NEVER)");
        all = all && counts[i];
    }
    putchar('\n');
    return all;
}
