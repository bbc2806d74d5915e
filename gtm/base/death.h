/* SPDX-License-Identifier: Apache-2.0
 *
 * How the process before this one ended: a small file that a process locks while it lives, and in
 * which its handler of fatal signals notes the signal. The signal then takes its course, to a core
 * dump or a sanitizer's report. The file is written in place, so a full disk takes the note, too.
 *
 * One file for the process; the control thread. Threads must be of gtm/base/thread.h.
 */
#ifndef GTM_BASE_DEATH_H
#define GTM_BASE_DEATH_H

#include "gtm/base/err.h"

#include <stdint.h>

struct gtm_death {
    bool stopped;      /* it ended in order, or there was none */
    int signal;        /* 0: it saw none */
    bool same_boot;    /* the machine has not started since */
    bool memory_kills; /* the kernel has killed some process for memory since its last look */
    int64_t at_ms;     /* Unix time: of the signal, else of its last look */
};

/* Locks the file and reads what is in it. GTM_EEXIST: a process that lives has it; unless
 * `inherit`, which takes it from that one. After any error *ret is `stopped`. */
int gtm_death_open(const char *path, bool inherit, struct gtm_death *ret,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* After that: the file tells of this process from now on. */
int gtm_death_watch(struct gtm_error *err) GTM_MUST_CHECK;
/* Now and then: notes the time, and how many the kernel has killed for memory. */
void gtm_death_look(void);
/* The process ends in order, whatever befalls it on the way. Fine without the above. */
void gtm_death_stop(void);

#endif
