/* SPDX-License-Identifier: Apache-2.0
 *
 * Enrolls a PostgreSQL that Debian's wrappers do not manage, and that is known by its data folder:
 * one from RPMs, conda or a source build. Texts belong to the plan, and errors are its refusals.
 * Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_ENROLL_PGDATA_INT_H
#define GTM_CTL_SETUP_ENROLL_PGDATA_INT_H

#include "gtm/ctl/setup/host_int.h"

/* The user postgres can replace these programs or name others, so root never runs them. */
#define SETUP_AS_POSTGRES "runuser", "--user=postgres", "--"

struct setup_pgdata {
    struct setup_enroll_facts facts; /* first: setup_enroll always allocates the whole */
    const char *bin_dir;             /* NULL for any other kind of server */
    const char *conninfo;            /* for its unix socket, if it runs */
    const char *unit;                /* the systemd service whose main process it is, or NULL */
    bool has_folder;
};

/* NULL for any other kind of server. */
static inline const struct setup_pgdata *setup__pgdata(const struct setup_enroll_facts *facts)
{
    const struct setup_pgdata *pg = (const struct setup_pgdata *)facts;
    return pg->bin_dir != NULL ? pg : NULL;
}

/* The process that runs in that data folder, or 0. */
long setup__postmaster_of(struct setup_plan *plan, const char *data);
/* Fills in where the server is and listens, and whether it runs. False after a refusal. */
bool setup__find_pgdata(struct setup_plan *plan, const struct setup_enroll_args *args,
                        struct setup_pgdata *pg);

#endif
