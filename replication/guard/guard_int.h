/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of gtm-guard(8), the watchdog that kills a database server when its write lease
 * expires. It runs as two processes that watch each other, so that the kill also comes if one of
 * them dies. gtm/base/guard_link.h is the agent's side.
 *
 * Functions are for the main thread unless they say otherwise, and may block. One that returns a
 * text returns NULL on success. Otherwise the text says what failed, and is valid until the next
 * failure.
 */
#ifndef GTM_REPLICATION_GUARD_GUARD_INT_H
#define GTM_REPLICATION_GUARD_GUARD_INT_H

#include "gtm/reach/reach.h"

#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

#define GUARD_PASSED       1u /* a deadline whose kill has begun */
#define GUARD_GROUPS_MAX   64
#define GUARD_STANDBYS_MAX 32

/* The memory that the watchdog's two processes share. */
struct guard_shared {
    _Atomic uint64_t until_ms; /* the deadline, on CLOCK_BOOTTIME; 0 = there is none */
    atomic_bool has_unit;      /* `unit` is written once, before this is set */
    char unit[PATH_MAX];       /* the folder of a control group that is killed where it is */
};

/* The standbys of a primary that has no deadline (watch.c). */
struct guard_watch {
    char text[PATH_MAX]; /* as the agent has sent them */
    uint64_t for_ms;
    unsigned needed, count; /* count 0: nothing is watched */
    struct guard_standby {
        char address[64];
        struct gtm_reach_target target;
        struct gtm_reach reach;
    } standbys[GUARD_STANDBYS_MAX];
    uint64_t polled_ms;
    uint64_t tries_ms; /* since when they have been tried without a pause; 0 = they are not */
};

/* The state of the watchdog. */
struct guard {
    uid_t owner; /* the database's user */
    gid_t owners_group, groups[GUARD_GROUPS_MAX];
    size_t groups_count;
    /* It is process 1 of a container. Every server that it sees is then its own, and dies with it,
     * so it needs neither a control group nor a second process. */
    bool is_pid_one;
    bool armed;             /* FOLDER/armed may be there */
    bool stopping;          /* it was asked to stop */
    int state_fd, group_fd; /* FOLDER, and the control group for the server */
    int twin_fd;            /* ends with the other process */
    struct guard_shared *shared;
    struct guard_watch watch;
    uint64_t request_ns;     /* the time stamp of the last request to hold */
    uint64_t foreign_ns;     /* since when the server's unit has had another process; or 0 */
    const char *cgroup_root; /* where control groups are mounted */
    char group[PATH_MAX], unit[PATH_MAX]; /* their lines in /proc/PID/cgroup; "" = none */
    char data[PATH_MAX], service[256];    /* by the last request */
    char **command;                       /* the agent, if the guard is its parent; or NULL */
    pid_t child;
    uint64_t child_ended_ns;
    int exit_code;
};

/* process.c. Any thread may call all of these but the first, which formats an error with errno. */
const char *guard_error(const char *what, const char *next_step);
/* Reads the beginning of a file in that folder into `out`. Returns false, with "", on failure. */
bool guard_read(int folder, const char *name, char *out, size_t bytes);
/* Whether the process runs as the database's user. */
bool guard_is_owned(const struct guard *g, pid_t pid);
enum guard_place { GUARD_ENDED, GUARD_IN_DATA, GUARD_ELSEWHERE, GUARD_HIDDEN };
/* Finds out whether the process works in the data folder. HIDDEN: the kernel does not show that. */
enum guard_place guard_place_of(const struct guard *g, pid_t pid);
/* Visits the server's processes outside `group` and `unit`, and hidden ones that may be such.
 * Returns how many, or -1 if /proc cannot be read. */
int guard_each_server(const struct guard *g, void (*visit)(pid_t pid, void *arg), void *arg);
/* Kills the server's processes one by one, without a control group. Returns true if it found none,
 * so call it until then. */
bool guard_kill_each(const struct guard *g);
/* Asks PostgreSQL for a fast shutdown, and kills MySQL. Returns whether it found any process. */
bool guard_stop_server(const struct guard *g);

/* cgroup.c. Creates the control group for the server. Call it at the start, unless is_pid_one. */
const char *guard_open_cgroup(struct guard *g);
/* Moves a process of the database's user into that group. For process 1 it only checks the user. */
const char *guard_move_to_cgroup(const struct guard *g, pid_t pid);
/* Makes sure that a kill would reach all of the server, by moving its processes or adopting its
 * unit. It takes a moment at most, and fails if that was not enough. Set may_adopt only if the
 * agent runs, and so would be seen in a unit that it shares with the server. Without a deadline,
 * a server is left alone for the first minute in which its unit has another process. */
const char *guard_contain_server(struct guard *g, bool may_adopt);
/* Kills that group and an adopted unit. Returns true if both were empty already. Any thread. */
bool guard_kill_cgroups(const struct guard *g);

/* deadline.c. Returns the time on CLOCK_BOOTTIME. */
uint64_t guard_now_ns(void);
/* Creates g->shared, and starts the second process and the thread that watch the deadline. Call it
 * once, before any request is served. */
const char *guard_start_watchers(struct guard *g);
/* Sets the deadline; 0 removes it. A kill that has begun is finished first. */
const char *guard_set_deadline(struct guard *g, uint64_t until_ms);

/* watch.c. Takes `standbys` of struct gtm_guard. Returns false, and watches nothing, if that is
 * malformed. */
bool guard_set_watch(struct guard *g, const char *standbys, uint64_t for_ms);
/* Kills a primary that is cut off. Returns true if it must be called again in a moment. */
bool guard_poll_watch(struct guard *g);

/* requests.c. Creates the unix socket, which only the database's user and root can use. */
const char *guard_listen(const struct guard *g, const char *path, int *ret_fd);
/* Answers the one request of an accepted connection, and closes that. */
void guard_serve(struct guard *g, int client);

/* parent.c. Call it in each turn of the loop. It reaps children and keeps the command running.
 * While `stopping` it ends the command and then the server, and returns false when both have
 * ended. */
bool guard_supervise(struct guard *g);

#endif
