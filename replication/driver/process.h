/* SPDX-License-Identifier: Apache-2.0
 *
 * Starting, finding, watching and signalling a database server. A driver says which command runs,
 * and how it recognises the server of its data folder. A process that cannot be seen counts as not
 * running. Any thread may call these. Nothing here reads the server's disk, so it works while that
 * hangs.
 */
#ifndef GTM_REPLICATION_DRIVER_PROCESS_H
#define GTM_REPLICATION_DRIVER_PROCESS_H

#include <stdint.h>
#include <sys/types.h>

/* --- starting --- */

/* How to start a server. */
struct repl_start {
    const char *const *argv, *const *env; /* argv[0] is a path */
    int output;                           /* gets its stdout and stderr */
    bool ends_with_thread; /* it gets SIGTERM then; otherwise it outlives the agent */
    const char *guard;     /* the watchdog's socket; "" = none */
    bool needs_guard;      /* it does not start unless the watchdog takes it */
    const char *fatal;     /* how a fatal line begins in the server's log */
    /* Runs in the child, and so may make only system calls. Returns a line that says why the server
     * must not start, or NULL. It is required. */
    const char *(*prepare)(const void *ctx);
    const void *ctx;
};
/* Starts the server in a session of its own, with no other descriptors, and with default signals.
 * It forks, unlike gtm_spawn, because the watchdog must have the process before that can write.
 * Returns the child, which the caller reaps, or -1 with errno. A later failure is in `output` and
 * its status. */
pid_t repl_process_start(const struct repl_start *start);
/* If *child has ended, reaps it, sets it to 0 and returns true. Does not wait. ret_status may be
 * NULL. */
bool repl_process_reap(pid_t *child, int *ret_status);

/* --- finding and watching --- */

/* One process. The time of its start tells it from a later one with the same number. */
struct repl_process {
    pid_t pid;            /* 0 = none */
    uint64_t start_ticks; /* in clock ticks since the boot; 0 = it does not run */
};
/* The first identifies the process that has this number now. The second says whether that very
 * process still runs. */
struct repl_process repl_process_find(pid_t pid);
bool repl_process_runs(struct repl_process process);
/* Return the process's state letter as in ps(1), and the field of /proc/PID/stat at that index,
 * counted from the state. Both return 0 if the process has ended. */
char repl_process_state(pid_t pid);
uint64_t repl_process_field(pid_t pid, int index);
bool repl_process_is_child(pid_t pid, pid_t parent);
/* Reads the beginning of /proc/PID/NAME into `out`, and returns that; "" if it cannot be read. */
const char *repl_process_read(pid_t pid, const char *name, char *out, size_t bytes);

typedef bool repl_process_test(const void *ctx, pid_t pid);
/* Calls `test` for each process. Returns the last that has passed, 0, or -1 without /proc. */
pid_t repl_process_each(repl_process_test *test, const void *ctx);
/* Returns 0 if a server listens on that unix socket, else the errno. '@' begins an abstract name.
 */
int repl_socket_probe(const char *path);

/* --- signals --- */

/* Sends the signal only if is_target agrees, and then to the very process that was tested, even if
 * another gets its number meanwhile. Returns false with errno, which is ESRCH if the process is
 * gone or is no target. */
bool repl_process_signal(pid_t pid, int number, repl_process_test *is_target, const void *ctx);
/* Sends SIGKILL to the server and its children, and does not wait. Returns false if the server was
 * gone already. */
bool repl_process_kill(struct repl_process server);

#endif
