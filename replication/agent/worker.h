/* SPDX-License-Identifier: Apache-2.0
 *
 * A thread for one job at a time. Each member has its own, as a rebuild takes hours and the loop's
 * helpers are two. What a job uses is the thread's from agent__worker_run until `done`.
 */
#ifndef GTM_REPLICATION_AGENT_WORKER_H
#define GTM_REPLICATION_AGENT_WORKER_H

#include "gtm/base/loop.h"

#include <stdbool.h>

struct agent__worker;

/* done comes from the loop. NULL: no memory, descriptor or thread. */
struct agent__worker *agent__worker_new(struct gtm_loop *loop, void (*work)(void *arg),
                                        void (*done)(void *arg), void *arg);
void agent__worker_run(struct agent__worker *worker);
/* No done comes any more. False: its job has not ended in time, and it stays. NULL is fine. */
bool agent__worker_free(struct agent__worker *worker, unsigned wait_ms);

#endif
