/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs a program from the event loop, which never waits for it: not for its start, its pipes or its
 * end. No shell. What it inherits stands in gtm/base/spawn.h. When it ends, its time is up or it is
 * cancelled, its whole process group is killed and it is reaped.
 *
 * The loop's thread. A child answers exactly once by its `done`, never from inside a call of these
 * functions, and is gone after that; one that is cancelled never answers. Cancel what still runs
 * before gtm_loop_free.
 */
#ifndef GTM_BASE_CHILD_H
#define GTM_BASE_CHILD_H

#include "gtm/base/err.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_CHILD_RUNNING_MAX 256         /* in one process */
#define GTM_CHILD_BYTES_MAX   (64u << 20) /* of input, and of output */
#define GTM_CHILD_ERR_BYTES   2048        /* kept of standard error: its end */
#define GTM_CHILD_GRACE_MS    1000 /* one that cannot be killed answers so long after its time */

struct gtm_loop;
struct gtm_child;

struct gtm_child_result {
    /* 0 = it ran and has ended, in whatever way: see status. GTM_EDENIED (may not or cannot be
     * started), GTM_ETIMEOUT, GTM_ENOMEM. */
    int code;
    int status;      /* its exit status, or minus the signal; never 0 unless code is */
    const char *out; /* borrowed for the call, as all here; NUL beyond out_len */
    size_t out_len;
    bool cut;        /* there was more than out_max; the rest was read and dropped */
    const char *err; /* the end of standard error, as written */
    /* "" with status 0; else one line for people, with the last line of standard error:
     * "scale ended with status 3: no such service". */
    const char *text;
};
typedef void gtm_child_done_fn(void *arg, const struct gtm_child_result *result);

struct gtm_child_ask {
    /* With a path (ours, or from the node file) that is run. Without, argv[0] is a name from the
     * intent, and runs only as gtm_spawn_allowed says of exec_dir, which may be NULL. */
    const char *path, *exec_dir;
    const char *const *argv; /* NULL-terminated */
    const char *const *env;  /* "NAME=value", NULL-terminated, or NULL; GTM_SPAWN_PATH is added
                                unless it has a PATH */
    bool proxy;              /* also the variables of the outgoing proxy (http_proxy.h) */
    const char *input;       /* for standard input, which is closed after it; need not be read */
    size_t input_len;
    size_t out_max;      /* 0 = 64 KiB */
    unsigned timeout_ms; /* of the whole; must be given */
    /* 0 = none. Of each process: processor time, address space. In force before the first byte of
     * input, not before the first instruction. */
    unsigned cpu_s;
    uint64_t memory_bytes;
    gtm_child_done_fn *done;
    void *arg;
};

/* Everything is copied. ret_child may be NULL. GTM_EINVAL, GTM_ENOMEM, GTM_ELIMIT (too many run).
 */
int gtm_child_start(struct gtm_loop *loop, const struct gtm_child_ask *ask,
                    struct gtm_child **ret_child) GTM_MUST_CHECK;
/* Kills and frees one that has not answered. NULL is fine, and so is a call from its own done. */
void gtm_child_cancel(struct gtm_child *child);

#endif
