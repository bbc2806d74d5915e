/* SPDX-License-Identifier: Apache-2.0
 *
 * The command line of a simulator: [--seeds N] [--from S] [--mutant NAME|all] [--trace].
 */
#ifndef GTM_SUPPORT_SIM_OPTIONS_H
#define GTM_SUPPORT_SIM_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

struct sim_options {
    uint64_t from, seeds;
    const char *mutant; /* in argv */
    bool trace;
};

/* What is not given stays as it is. False: it is not understood. */
bool sim_options_read(int argc, char **argv, struct sim_options *options);

#endif
