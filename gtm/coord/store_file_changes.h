/* SPDX-License-Identifier: Apache-2.0
 *
 * Spares a large standalone store the rewrite of its snapshot for each commit. While little differs
 * from the snapshot, only that is saved, in COORD__CHANGES_FILE. This file has the form of a
 * snapshot, and is replaced like one. Its first record has the header line of the snapshot that it
 * belongs to, and then the keys that were deleted since, one to a line.
 * A store that is closed or handed over has none, so earlier releases find all in the snapshot.
 *
 * One thread at a time, as for the folder. Blocks for the disk.
 */
#ifndef GTM_COORD_STORE_FILE_CHANGES_H
#define GTM_COORD_STORE_FILE_CHANGES_H

#include "gtm/coord/store_file_dir.h"
#include "gtm/coord/table.h"

#define COORD__CHANGES_FILE "state.jsonl.changes"

/* Zero-initialise, then coord__changes_fini. */
struct coord__changes {
    struct gtm_buf first; /* the value of the first record; empty: the next write is a snapshot */
    int64_t revision;     /* of that snapshot */
    bool saved;           /* the file may be there */
    struct gtm_error damage; /* with a code: the file was damaged, and what it had is lost */
};
void coord__changes_fini(struct coord__changes *changes);

/* Saves "current plus staged": as changes if that will do and `whole` is false, and otherwise as a
 * snapshot. Errors as those of coord__dir_write. */
int coord__changes_write(struct coord__changes *changes, struct coord__dir *dir,
                         const struct coord__table *table, bool whole,
                         struct gtm_error *err) GTM_MUST_CHECK;
/* Fills an empty table from this text of a snapshot, and from the changes that belong to it. Damage
 * to those is noted in `changes`, and is no error. It writes nothing, and needs no lock. Errors of
 * coord__snapshot_parse, of gtm_fs_read and of the table. */
int coord__changes_load(struct coord__changes *changes, const char *data_dir, const char *snapshot,
                        size_t len, struct coord__table *table,
                        struct gtm_error *err) GTM_MUST_CHECK;
/* Keeps a damaged file under another name, as coord__dir_move_aside does. */
int coord__changes_move_aside(const struct coord__changes *changes, const struct coord__dir *dir,
                              struct gtm_error *ret_damage, struct gtm_error *err) GTM_MUST_CHECK;

#endif
