/* SPDX-License-Identifier: Apache-2.0
 *
 * Work that may take many seconds, as all that waits for a trial does. It has two helper threads of
 * its own, so that it never holds up what gtm_loop_work does: the store's news, an order on its way
 * to the disk, a reply. They give way to other threads (thread.h). The loop's thread.
 */
#ifndef GTM_BASE_LOOP_LONG_H
#define GTM_BASE_LOOP_LONG_H

#include "gtm/base/loop.h"

/* As gtm_loop_work and gtm_loop_work_sure. */
int gtm_loop_long(struct gtm_loop *loop, void (*work)(void *arg), void (*done)(void *arg),
                  void *arg) GTM_MUST_CHECK;
int gtm_loop_long_sure(struct gtm_loop *loop, void (*work)(void *arg), void (*done)(void *arg),
                       void *arg) GTM_MUST_CHECK;

#endif
