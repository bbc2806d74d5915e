/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of gtm-guard. Calls are for the main thread unless they say otherwise, and may block. A
 * returned text says what failed, and lasts until the next; NULL = nothing did.
 */
#ifndef GTM_REPLICATION_GUARD_GUARD_INT_H
#define GTM_REPLICATION_GUARD_GUARD_INT_H

#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define GUARD_PASSED     1u /* a deadline whose kill has begun */
#define GUARD_GROUPS_MAX 64

/* What both of its processes see. */
struct guard_shared {
    _Atomic uint64_t until_ms; /* 0 = free */
    atomic_bool has_unit;      /* `unit` is written once, before this is set */
    char unit[PATH_MAX];       /* the folder of a control group that is killed where it is */
};

struct guard {
    uid_t owner;
    gid_t owners_group, groups[GUARD_GROUPS_MAX];
    size_t groups_count;
    /* Process 1 of a container. Every server that it sees is its own, and dies with it: it needs
     * neither a control group nor a twin. */
    bool first;
    bool marked;  /* FOLDER/armed may be there */
    bool leaving; /* it was asked to stop */
    int state_fd, group_fd;
    int twin_fd; /* ends with the other process */
    struct guard_shared *shared;
    uint64_t asked_ns;
    const char *top;                      /* where control groups are mounted */
    char group[PATH_MAX], unit[PATH_MAX]; /* their lines in /proc/PID/cgroup; "" = none */
    char data[PATH_MAX], service[256];    /* by the last request */
    char **command;                       /* the agent, if the guard is its parent; or NULL */
    pid_t child;
    uint64_t child_ended_ns;
    int exit_code;
};

/* process.c. All but the first for any thread. */
const char *guard_failed(const char *what, const char *next_step); /* with errno */
bool guard_read(int folder, const char *name, char *out, size_t bytes);
bool guard_proc_has(pid_t pid, const char *name, const char *line);
bool guard_is_owners(const struct guard *g, pid_t pid);
enum guard_place { GUARD_ENDED, GUARD_IN_DATA, GUARD_ELSEWHERE, GUARD_HIDDEN };
enum guard_place guard_place_of(const struct guard *g, pid_t pid); /* by its working folder */
/* Visits the server's processes outside `group` and `unit`, and hidden ones that may be such.
 * Returns how many; -1: /proc cannot be read. */
int guard_each_server(const struct guard *g, void (*visit)(pid_t pid, void *arg), void *arg);
/* Without a control group. Whether none was left. */
bool guard_kill_each(const struct guard *g);
/* Asks for a fast shutdown. Whether any of it was left. */
bool guard_stop_server(const struct guard *g);

/* cgroup.c */
const char *guard_open_group(struct guard *g);
const char *guard_take(const struct guard *g, pid_t pid);
/* Sees that a kill would reach all of the server. Takes a moment at most, and says so if that was
 * not enough. may_adopt: the agent runs, and so would be seen in a unit that it shares. */
const char *guard_gather(struct guard *g, bool may_adopt);
bool guard_kill_groups(const struct guard *g); /* whether they were empty; any thread */

/* deadline.c */
uint64_t guard_now_ns(void);
const char *guard_watch(struct guard *g);
const char *guard_set_deadline(struct guard *g, uint64_t until_ms);

/* requests.c */
const char *guard_listen(const struct guard *g, const char *path, int *ret_fd);
void guard_serve(struct guard *g, int client);

/* parent.c: reaps, and keeps the command running or, when leaving, ends it and the server. False:
 * both have ended. */
bool guard_tend(struct guard *g);

#endif
