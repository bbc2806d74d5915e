/* SPDX-License-Identifier: Apache-2.0
 *
 * A thread that runs one blocking job at a time. Each member has its own, because a rebuild takes
 * hours and the loop has only two helper threads. What a job uses belongs to that thread from
 * agent__worker_run until `done` is called. All three functions are for the loop's thread.
 */
#ifndef GTM_REPLICATION_AGENT_WORKER_H
#define GTM_REPLICATION_AGENT_WORKER_H

#include "gtm/base/loop.h"

struct agent__worker;

/* Starts an idle thread. For each job it calls work(arg), and then the loop calls done(arg).
 * Returns NULL without memory, a descriptor or a thread. */
struct agent__worker *agent__worker_new(struct gtm_loop *loop, void (*work)(void *arg),
                                        void (*done)(void *arg), void *arg);
/* Begins a job. Call it only after `done` has come for the last one. */
void agent__worker_run(struct agent__worker *worker);
/* Waits for the job, ends the thread, and frees the worker, which may be NULL. `done` is not called
 * any more. Returns false, and frees nothing, if the job has not ended within wait_ms. */
bool agent__worker_free(struct agent__worker *worker, unsigned wait_ms);

#endif
