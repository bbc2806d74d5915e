/* SPDX-License-Identifier: Apache-2.0
 *
 * How the setup commands look at this host and its network. Texts belong to the plan. Addresses are
 * numeric. Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_SYSTEM_INT_H
#define GTM_CTL_SETUP_SYSTEM_INT_H

#include "gtm/ctl/setup/plan.h"

#define SETUP_FILE_MAX_BYTES (1u << 20)
#define SETUP_LOOK_MS        60000u /* for a program that only reads */

/* The clean text of a file. NULL if it does not exist, or after a refusal if it cannot be read. */
const char *setup__read(struct setup_plan *plan, const char *path);

/* Keeps a second setup command out of the folder until this process ends. False after a refusal. */
bool setup__lock(struct setup_plan *plan, const char *folder);
/* The same for this host's configuration, which takes root, systemd and the package gtmd. */
bool setup__lock_host(struct setup_plan *plan);

/* Runs a program from the system's PATH. *ret_output is its standard output without the last line
 * end, or why it has failed. */
bool setup__run(struct setup_plan *plan, const char *const *argv, uint64_t timeout_ms,
                const char **ret_output);
struct setup_unit setup__unit(struct setup_plan *plan, const char *name);

/* 0 if a server could listen there, else an errno. type is SOCK_STREAM or SOCK_DGRAM. */
int setup__can_bind(const char *address, unsigned port, int type);
/* The address from which this host sends to another one; NULL if it has no route. */
const char *setup__source_address(struct setup_plan *plan, const char *to);

/* Opens a TCP connection. A closed port answers too, so the round trip to a host can be measured
 * before anything listens there. The last argument may be NULL. */
enum setup_port { SETUP_SILENT = 0, SETUP_CLOSED, SETUP_OPEN };
enum setup_port setup__knock(const char *address, unsigned port, unsigned *ret_round_trip_ms);

#endif
