/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of gtm-guard. Nothing is allocated. Calls are for the main thread, and may block. A
 * returned text says what failed, and lasts until the next; NULL = nothing did.
 */
#ifndef GTM_GUARD_GUARD_INT_H
#define GTM_GUARD_GUARD_INT_H

#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define GUARD_PASSED 1u /* a deadline whose kill has begun */

struct guard {
    uid_t owner;
    int state_fd, group_fd, kill_fd, events_fd;
    int twin_fd;                /* ends with the other process */
    _Atomic uint64_t *until_ms; /* shared by both; 0 = free */
    uint64_t asked_ns;
    bool marked;
    char group[PATH_MAX]; /* its line in /proc/PID/cgroup */
    char data[PATH_MAX];
};

const char *guard_failed(const char *what, const char *next_step); /* with errno */
bool guard_read(int folder, const char *name, char *out, size_t bytes);
const char *guard_open_group(struct guard *g);
const char *guard_take(const struct guard *g, pid_t pid);
const char *guard_gather(const struct guard *g);

uint64_t guard_now_ns(void);
const char *guard_watch(struct guard *g);
const char *guard_set_deadline(struct guard *g, uint64_t until_ms);

void guard_serve(struct guard *g, int client);

#endif
