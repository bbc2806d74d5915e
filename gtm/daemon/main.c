/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmd: options, then daemon.h.
 */
#include "gtm/config/trial/trial.h"
#include "gtm/daemon/daemon.h"
#include "gtm/daemon/init.h"
#include "gtm/daemon/options.h"

#include <stdio.h>
#include <string.h>

static int run(const struct gtmd_options *options)
{
    int errnum = gtmd_init_begin();
    if (errnum) {
        fprintf(stderr, "gtmd: process 1 cannot start the one that serves: %s\n", strerror(errnum));
        return GTMD_FAILED;
    }
    gtm_trial_setup(GTM_TRIAL_SELF);
    return gtmd_run(options->config, options->replace);
}

int main(int argc, char **argv)
{
    struct gtmd_options options;
    if (gtmd_options_parse(argc, argv, &options, stderr))
        return GTMD_USAGE;
    switch (options.action) {
    case GTMD_ACTION_HELP:
        gtmd_options_help(stdout);
        break;
    case GTMD_ACTION_VERSION:
        puts("gtmd " GTM_VERSION);
        break;
    case GTMD_ACTION_CHECK:
        return gtmd_check(options.config);
    case GTMD_ACTION_TRIAL:
        return gtm_trial_main();
    case GTMD_ACTION_RUN:
        return run(&options);
    }
    return fflush(stdout) ? GTMD_FAILED : GTMD_OK;
}
