/* SPDX-License-Identifier: Apache-2.0
 *
 * An operation for people: its steps with their times and evidence, what it waits for, its ways
 * out; at once, or as it goes on. One thread. All return an exit code.
 */
#ifndef GTM_CTL_OPERATIONS_FOLLOW_H
#define GTM_CTL_OPERATIONS_FOLLOW_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* As it is now. name is its id, or its group. */
int ctl_operation_once(struct ctl *ctl, const char *name);
/* Until it stands or has ended: CTL_BLOCKED unless that is in the state `wanted`. CTL_RUNNING when
 * a --timeout that was given is over before. With --no-wait as above. */
int ctl_operation_follow(struct ctl *ctl, const char *name, const char *wanted);
/* The same after the OperationChange of an abort. A drill may end in any state. */
int ctl_operation_follow_abort(struct ctl *ctl, const struct gtm_json *change);
/* The same for a drill, whose caller tells the end: CTL_OK in every state. The steps are listed
 * only with -o wide, or if the drill has not ended. A terminal shows the present one on standard
 * error. */
int ctl_operation_steps(struct ctl *ctl, const char *id);
/* Whether the proxies' tests after that Operation have yet to end. */
bool ctl_operation_tests_proxies(const struct gtm_json *op);
/* Names each proxy that has not passed its test. CTL_FAILED if clients cannot write through one,
 * and CTL_RUNNING if a test has not ended. */
int ctl_operation_check_proxies(const struct gtm_json *op);
/* Of a list of those that run: who holds what, on standard error. */
void ctl_tell_holders(const struct gtm_json *operations);

#endif
