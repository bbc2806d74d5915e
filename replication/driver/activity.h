/* SPDX-License-Identifier: Apache-2.0
 *
 * What the kernel shows of a database's processes: whether they make progress, or hang on a disk.
 * The functions read only /proc and /sys, so they answer while the server or its disk hangs. Any
 * thread may call them. A process that cannot be seen counts as not running.
 */
#ifndef GTM_REPLICATION_DRIVER_ACTIVITY_H
#define GTM_REPLICATION_DRIVER_ACTIVITY_H

#include "replication/core/group.h"
#include "replication/driver/process.h"

/* Returns a number that changes while the process computes, reads or writes, or waits for the block
 * device `disk` while that completes requests. Returns 0 if the process does not run. */
uint64_t repl_process_progress(pid_t pid, dev_t disk);
/* Returns the bytes that the server and its children have written, or read from disks. If the
 * kernel does not show those, it returns all that the block device `disk` has transferred. */
uint64_t repl_process_io_bytes(pid_t server, dev_t disk);

/* The process that was last found waiting for a disk. All zero at first. */
struct repl_hang {
    pid_t pid;
    uint64_t switches; /* its voluntary context switches at that time */
};
/* Guesses why a server does not answer. It is `busy` if can_be_busy is set, and it runs and is not
 * stopped. It is `blocked` if it or a child has waited for a disk since the last call, without
 * waking once. The caller keeps *hang between calls. */
struct repl_signs repl_process_signs(struct repl_process server, bool can_be_busy,
                                     struct repl_hang *hang);

#endif
