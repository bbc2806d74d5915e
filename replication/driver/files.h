/* SPDX-License-Identifier: Apache-2.0
 *
 * What all drivers do with files and their names. Any thread may call these, and they may block.
 */
#ifndef GTM_REPLICATION_DRIVER_FILES_H
#define GTM_REPLICATION_DRIVER_FILES_H

#include <stddef.h>
#include <stdint.h>

/* Reads the beginning of a file into `out`, and returns that; "" if it cannot be read. */
const char *repl_file_start(const char *path, char *out, size_t bytes);
/* Returns how many bytes one read at that offset gives; 0 after any failure. */
size_t repl_file_read_at(const char *path, uint64_t offset, void *out, size_t bytes);
bool repl_same_file(const char *a, const char *b); /* follows links; false if either is missing */
/* Whether `text` matches one of the shell patterns, whose list ends with NULL. */
bool repl_matches(const char *text, const char *const *patterns);

#endif
