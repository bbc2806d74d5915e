/* SPDX-License-Identifier: Apache-2.0
 *
 * The folder of a store: its lock, and the one snapshot that the store keeps in it. Two rules:
 *
 * - Only who has the lock writes there. A folder that cannot be locked (read-only, full, another
 *   user's files) is no reason not to start: the snapshot is read all the same, and every write
 *   begins with another try to get the lock. One that another process has locked is.
 * - What this process has not read, or has not understood, is never written over: nothing is saved
 *   until somebody has moved it away. A damaged snapshot is moved aside here.
 *
 * The snapshot before the last stays as "<name>.before", and one that has been on the disk for a
 * while as "<name>.older": a power cut may leave what was written last empty, cut off or full of
 * zeros, also where the disk had said that it was written. The first of them that is whole is in
 * force when the snapshot is damaged. "<name>.copy" is there while nobody runs, and is the same.
 *
 * One thread at a time. Blocks for the disk.
 */
#ifndef GTM_COORD_STORE_FILE_DIR_H
#define GTM_COORD_STORE_FILE_DIR_H

#include "gtm/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

struct coord__dir {
    char *path, *lock_path, *snapshot;
    int lock_fd;        /* -1 = the lock is not ours: nothing is written */
    bool taken;         /* it came from the process before */
    bool had_lock;      /* at some time */
    bool named;         /* our process number is in its file */
    struct stat known;  /* the snapshot that was read or written last; st_ino 0 = there was none */
    char head[160];     /* the beginning, with its hash, of what was written last, or half */
    char *earlier;      /* what is in force instead of a damaged one; NULL = nothing */
    bool same;          /* … and it is all that was saved */
    int64_t earlier_ms; /* … and when it was written, Unix time */
    struct gtm_error left; /* with a code: a snapshot lies there that is none of ours, and why */
};

/* Makes and locks the folder (lock_fd < 0), or takes the lock that its holder has sent; lock_fd is
 * dir's, also on failure. GTM_OK also without the lock. GTM_ESTATE: another process has it.
 * GTM_EINVAL: data_dir is no folder, or what was sent is not its lock. GTM_EEXIST: a link is in the
 * lock's place. GTM_ENOMEM. Then and later coord__dir_close. */
int coord__dir_open(struct coord__dir *dir, const char *data_dir, const char *name, int lock_fd,
                    struct gtm_error *err) GTM_MUST_CHECK;
void coord__dir_close(struct coord__dir *dir); /* lets the next one in */
/* The lock, to be sent to another process; still dir's. -1: it is not ours, also not now. */
int coord__dir_lock(struct coord__dir *dir);

/* Reads the snapshot and has it parsed: GTM_ECORRUPT when it is damaged, and then ctx is as it was
 * before; an earlier one is parsed in its place. GTM_OK: the store goes on, without the snapshot if
 * need be. Else the store cannot be opened: no memory; or the folder was handed over by a process
 * that knows what it holds, and goes on when this one ends. */
typedef int coord__dir_parse_fn(void *ctx, const char *text, size_t len, struct gtm_error *err);
int coord__dir_load(struct coord__dir *dir, size_t max_bytes, coord__dir_parse_fn *parse, void *ctx,
                    struct gtm_error *err) GTM_MUST_CHECK;

/* Whether a snapshot may be written now; tries to get the lock. ret_damage: a damaged one was moved
 * aside to "<name>.damaged-<time>". */
int coord__dir_ready(struct coord__dir *dir, struct gtm_error *ret_damage,
                     struct gtm_error *err) GTM_MUST_CHECK;
/* Renames a damaged file in that way. ret_damage says `why`, the new name, and what happens
 * `instead`. */
int coord__dir_move_aside(const char *path, const struct gtm_error *why, const char *instead,
                          struct gtm_error *ret_damage, struct gtm_error *err) GTM_MUST_CHECK;
/* Replaces the snapshot, if it is ready. */
int coord__dir_write(struct coord__dir *dir, const char *text, size_t len,
                     struct gtm_error *err) GTM_MUST_CHECK;
/* Is the snapshot another file than the one that was read or written last? Only with the lock. */
bool coord__dir_changed(const struct coord__dir *dir);
/* Nobody writes any more for now: makes the copy, so that damage meanwhile loses nothing. */
void coord__dir_rest(struct coord__dir *dir, size_t max_bytes);

#endif
