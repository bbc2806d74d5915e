/* SPDX-License-Identifier: Apache-2.0
 *
 * Making one child process: may it be run, and what it inherits. For threads that may wait; the
 * event loop uses gtm/base/child.h. Thread-safe.
 *
 * A child gets pipes as output, a process group of its own, no other descriptors, no blocked or
 * ignored signals, and only the environment that it is given.
 */
#ifndef GTM_BASE_SPAWN_H
#define GTM_BASE_SPAWN_H

#include "gtm/base/err.h"

#define GTM_SPAWN_WHY_BYTES 160
#define GTM_SPAWN_PATH      "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* True when the program may be run: in dir (the node file's exec_dir, or NULL) and nowhere else, a
 * regular file, executable, and neither it nor dir can be written by group or others, so that
 * nobody but its owner can put another file in its place before its start. Links are followed while
 * they stay inside dir; the mode of a dir that is a read-only mount of its own does not count. Else
 * `why` gets a sentence. */
bool gtm_spawn_allowed(const char *dir, const char *name, char why[GTM_SPAWN_WHY_BYTES]);

/* The descriptors are the caller's to close, and do not block. in is -1 without input. */
struct gtm_spawned {
    int pid, pidfd, in, out, err;
};
/* Without `input` the child reads /dev/null. 0, or an errno; all of *ret is -1 then. */
int gtm_spawn(const char *path, char *const *argv, char *const *envp, bool input,
              struct gtm_spawned *ret) GTM_MUST_CHECK;

/* Waits until the child has ended, and leaves it unreaped; false when it has not within wait_ms. */
bool gtm_spawn_wait(int pidfd, int wait_ms);
/* Kills its whole group, and reaps it. Returns its exit status, or minus the signal. */
int gtm_spawn_reap(int pid);

#endif
