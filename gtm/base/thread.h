/* SPDX-License-Identifier: Apache-2.0
 *
 * Threads beside the control thread. Signals from outside belong to that one, so the others block
 * them; but not those of their own faults, which would end the process past every handler. Each has
 * a stack for such a handler, since the fault may be that its own is full. Any thread.
 */
#ifndef GTM_BASE_THREAD_H
#define GTM_BASE_THREAD_H

#include "gtm/base/err.h"

#include <pthread.h>
#include <signal.h>
#include <stddef.h>

#define GTM_THREAD_SIGNAL_STACK_BYTES 32768

/* As pthread_create without attributes: 0 or an errno. */
int gtm_thread_start(pthread_t *ret, void *(*run)(void *arg), void *arg) GTM_MUST_CHECK;
/* For long computations: where cores are short, the calling thread gets a third of the time that
 * the control loop or a DNS worker gets. Threads and programs that it starts inherit this. */
void gtm_thread_give_way(void);
/* The signals that tell of a fault of the program, abort() among them. */
void gtm_thread_faults(sigset_t *ret);
/* Gives the calling thread this stack for handlers; false: it has one, a sanitizer's. */
bool gtm_thread_signal_stack(void *stack, size_t bytes);

#endif
