/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the old process of a hand-over (gtm/daemon/handover.c, handover_failed.c) share
 * and nobody else includes.
 */
#ifndef GTM_DAEMON_HANDOVER_INT_H
#define GTM_DAEMON_HANDOVER_INT_H

#include "gtm/base/loop.h"
#include "gtm/daemon/handover.h"

#include <stdint.h>
#include <sys/un.h>

#define GTM__HANDOVER_PROGRAM_BYTES 4096

struct event;

enum gtm__handover_stage {
    GTM__IDLE = 0,
    GTM__GREETED, /* has our sockets */
    GTM__FROZEN,  /* we write nothing */
    GTM__LEAVING  /* it serves; we end */
};

struct gtm_handover {
    struct gtmd *d;
    int listen_fd, fd; /* fd: of whoever takes over, -1 = nobody */
    struct event *listen_ev, *ev;
    struct gtm_timer *timer, *child_timer;
    enum gtm__handover_stage stage;
    pid_t peer, child;
    uint64_t leave_until_ms;
    char program[GTM__HANDOVER_PROGRAM_BYTES];
    struct gtm_error closed; /* with a code: why nobody can take over now */
    struct sockaddr_un at;
    dev_t dev;
    ino_t ino;
    char failed[GTM_HANDOVER_TEXT_MAX]; /* when and why nobody took over; "" = nobody failed */
    pid_t noted; /* the child of that failure; a reload may clear `failed` before it is reaped */
};

/* Somebody could not take over: a problem until the next one tries. said: its version and a blank,
 * when that is known, and why. */
void gtm__handover_note(struct gtm_handover *h, const char *said);
void gtm__handover_forget(struct gtm_handover *h);

#endif
