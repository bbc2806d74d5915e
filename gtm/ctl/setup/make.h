/* SPDX-License-Identifier: Apache-2.0
 *
 * cert make, which gtm-make-certs(8) runs: a folder with a CA, certificates and a revocation list.
 * Earlier versions of that script made the same files with openssl(1), and either can go on with
 * the other's folder. Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_MAKE_H
#define GTM_CTL_SETUP_MAKE_H

#include "gtm/ctl/setup/plan.h"

#include <stdint.h>

struct setup_make_args {
    const char *const *words; /* at least one: what to make, and then its arguments */
    size_t count;
    const char *folder;
    uint64_t days;
    bool force;
};
/* Fills the plan. Its closing lines are the results, and its notes are warnings. Returns false if
 * the refusal is that the arguments are wrong. */
bool setup_make(struct setup_plan *plan, const struct setup_make_args *args);

#endif
