/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs a command on another host, for the setup commands that visit hosts. Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_REMOTE_H
#define GTM_CTL_SETUP_REMOTE_H

#include "gtm/ctl/setup/plan.h"

/* Runs the shell command `ssh ADDRESS remote_command` with `input` on its standard input, and its
 * standard output on output_fd. It keeps the user's terminal and environment, which ssh needs to
 * log in. Nothing is quoted. Returns the exit status, or -1 if there is none. */
int setup_run_on_host(struct setup_plan *plan, const char *ssh, const char *address,
                      const char *remote_command, const char *input, int output_fd);
/* The same, but *ret_output is the standard output, which the plan owns. Returns -1 if that is
 * longer than 8 MiB. */
int setup_ask_host(struct setup_plan *plan, const char *ssh, const char *address,
                   const char *remote_command, const char *input, const char **ret_output);

#endif
