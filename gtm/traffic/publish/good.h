/* SPDX-License-Identifier: Apache-2.0
 *
 * Texts as they were good last, in DATA_DIR/good, for a start that finds the file itself wrong or
 * gone: the intent of a standalone node, zone files (with what they include) and tables of
 * latencies. Each begins with a line that has the hash of the rest: one that was cut off by a power
 * cut counts as missing. People may read them; nobody has to write there. They are what was loaded
 * last, or what the node stepped back to; those before them are in gtm/traffic/publish/kept.h.
 *
 * Blocks for the disk: worker threads, or the start.
 */
#ifndef GTM_TRAFFIC_PUBLISH_GOOD_H
#define GTM_TRAFFIC_PUBLISH_GOOD_H

#include "gtm/base/err.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_GOOD_FOLDER "good" /* of data_dir */

struct gtm_map;

/* A first line by which a text can tell whether it is whole; `mark` begins a comment in it. Returns
 * its length. */
#define GTM_GOOD_SEAL_BYTES 128
size_t gtm_good_seal(char mark, const char *text, size_t len, char out[GTM_GOOD_SEAL_BYTES]);
/* The length of the seal that a text begins with, 0 = it has none; false: it is damaged. */
bool gtm_good_whole(char mark, const char *text, size_t len, size_t *ret_seal);

/* The first hash of the seal that a file begins with, which is gtm_good_print of the rest; 0: it
 * has none, or cannot be read. */
uint64_t gtm_good_sealed_print(const char *path);
uint64_t gtm_good_print(const char *text, size_t len);

/* Is the text at this path worth keeping? Not what gtmd itself writes into the same data_dir. False
 * when dir is NULL. */
bool gtm_good_wants(const char *dir, const char *path);
/* Keeps the text under this name (a plain file name), unless it is there already. The folder is
 * made when it is missing. */
int gtm_good_save(const char *dir, const char *name, const char *text, size_t len,
                  struct gtm_error *err) GTM_MUST_CHECK;
/* *ret_text is new and NUL-terminated. GTM_ENOTFOUND also for a damaged one. */
int gtm_good_load(const char *dir, const char *name, char **ret_text, size_t *ret_len,
                  struct gtm_error *err) GTM_MUST_CHECK;
/* Removes what has not been among `names` (its keys) for a month: a zone may come back. */
void gtm_good_prune(const char *dir, const struct gtm_map *names);

#endif
