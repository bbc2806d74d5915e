/* SPDX-License-Identifier: Apache-2.0
 *
 * The sets of lost rows (replication/core/lost_rows/lost_rows.h) in a driver's state folder. A set
 * lies in the folder of its tail, `tail-*` or `tails/NAME`, and exists once its summary does. Only
 * repl_lost_find deletes one, and only when an operator has dismissed it. The rows are users' data:
 * their files have mode 0600, and no error text quotes them. Calls block, on the driver's thread.
 */
#ifndef GTM_REPLICATION_DRIVER_LOST_FILES_H
#define GTM_REPLICATION_DRIVER_LOST_FILES_H

#include "replication/core/lost_rows/lost_rows.h"

#include <stdio.h>

/* Writes the rows of one set. Errors are sticky, and repl_lost_close reports them. */
struct repl_lost_writer {
    struct repl_lost_rows set; /* the driver counts its rows, and sets its flags */
    struct gtm_buf line;       /* the driver fills it, and calls repl_lost_end_line */
    FILE *file;
    int error; /* an errno */
};

/* Begins a new file of rows in `folder`, which is created. The old file stays until the close. */
void repl_lost_open(struct repl_lost_writer *writer, const char *folder);
void repl_lost_end_line(struct repl_lost_writer *writer);
/* Writes a line "omitted", and counts it. */
void repl_lost_omit(struct repl_lost_writer *writer, const char *fmt, ...) GTM_PRINTF(2, 3);
/* Counts a row of that table. */
void repl_lost_count(struct repl_lost_writer *writer, const char *table);
/* Makes the file and its summary durable, or removes both if the set is complete and empty. */
int repl_lost_close(struct repl_lost_writer *writer, struct gtm_error *err) GTM_MUST_CHECK;
/* Drops the new file instead. */
void repl_lost_abandon(struct repl_lost_writer *writer);

/* Writes only the summary, into set->folder. A set that is there already keeps its time. */
int repl_lost_save(struct repl_lost_rows *set, struct gtm_error *err) GTM_MUST_CHECK;
/* Reads the summary in `folder`. Returns false, with *ret zeroed, if there is none. */
bool repl_lost_load(const char *folder, struct repl_lost_rows *ret);
/* Whether `folder` has a set that waits for an operator, and so must not be deleted. */
bool repl_lost_waits(const char *folder);
/* Finds the most urgent set of those that wait, or leaves *ret zero. It first carries out the
 * dismissal of the set that was kept at dismissed_ms, if there is one. */
void repl_lost_find(const char *state, int64_t dismissed_ms, struct repl_lost_rows *ret);

#endif
