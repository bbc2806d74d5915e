/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node of a cluster keeps of the intent in its data_dir:
 *
 *     intent/blobs/<sha256>       chunks, checked whenever they are read
 *     intent/rev-0000000007/      the files of a revision, and manifest.json
 *     intent/rev-0000000007.json  the manifest again: the revision was in force
 *     intent/try-…/               a proposal while it is checked
 *     intent/current              → the revision in force last (a symbolic link)
 *
 * A revision's folder appears whole (written beside, synced, renamed). Whoever reads one looks
 * first whether it still is what its manifest says: half a zone file may well parse. A damaged one
 * is made again from its chunks. A chunk that does not have the hash it is named by is removed and
 * counts as missing. What data_dir does not take goes into the spare folder (gtm/base/spare.h), in
 * the same layout, so a full disk keeps no revision from being served. Thread-safe as long as two
 * threads do not write one revision; blocks for the disk: worker threads, or the start.
 */
#ifndef GTM_CONFIG_DISK_H
#define GTM_CONFIG_DISK_H

#include "gtm/base/err.h"
#include "gtm/model/revision/manifest.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_INTENT_FOUND 8 /* at most told by gtm_intent_disk_kept */

struct gtm_kept;

/* Chunks. Has: whole, so it reads it; a damaged one is removed, and not there. Put checks the hash:
 * GTM_ECORRUPT. Read: *ret_text is new and NUL-terminated; GTM_ENOTFOUND also for a damaged one. */
bool gtm_intent_disk_has(const char *data_dir, const struct gtm_blob_ref *blob);
int gtm_intent_disk_put(const char *data_dir, const struct gtm_blob_ref *blob, const char *text,
                        struct gtm_error *err) GTM_MUST_CHECK;
int gtm_intent_disk_read(const char *data_dir, const struct gtm_blob_ref *blob, char **ret_text,
                         struct gtm_error *err) GTM_MUST_CHECK;

/* A chunk as it lies there, for who checks it himself. GTM_ENOTFOUND also for what is no hash. */
int gtm_intent_disk_peek(const char *data_dir, const char *sha256, char **ret_text,
                         size_t *ret_len) GTM_MUST_CHECK;

/* The whole text of a file from its chunks, new; checks the file's own hash too (GTM_ECORRUPT). */
int gtm_intent_disk_file(const char *data_dir, const struct gtm_manifest_file *file,
                         char **ret_text, struct gtm_error *err) GTM_MUST_CHECK;
/* Gives a manifest its files from the chunks of its list, unless it has them or is NULL. */
int gtm_intent_disk_list(const char *data_dir, struct gtm_manifest *manifest,
                         struct gtm_error *err) GTM_MUST_CHECK;

/* The folder of a revision, new; NULL: out of memory. */
char *gtm_intent_disk_folder(const char *data_dir, int64_t rev);
/* Writes the folder of the manifest's revision unless it is there (with just this manifest, and
 * whole), or (try) a new folder for a proposal. It reads the list first. *ret_folder is new. */
int gtm_intent_disk_write(const char *data_dir, struct gtm_manifest *manifest, bool try,
                          char **ret_folder, struct gtm_error *err) GTM_MUST_CHECK;
/* After that has failed for a revision, with its err: tries the spare folder. A proposal goes there
 * by itself. */
int gtm_intent_disk_write_spare(const char *data_dir, const struct gtm_manifest *manifest,
                                char **ret_folder, struct gtm_error *err) GTM_MUST_CHECK;
/* Returns data_dir, or the spare folder if the path lies there. */
const char *gtm_intent_disk_root(const char *data_dir, const char *path);
/* Removes a proposal's folder, with all in it; other folders are left alone. NULL is fine. */
void gtm_intent_disk_drop(const char *folder);

/* The folder in force last and its revision (ret_rev may be NULL), new; NULL: none. */
char *gtm_intent_disk_current(const char *data_dir, int64_t *ret_rev);
/* Makes rev the one in force, and removes all others but the one before and those that `kept` (may
 * be NULL) needs, and chunks that no kept revision has. */
int gtm_intent_disk_set_current(const char *data_dir, int64_t rev, struct gtm_kept *kept,
                                struct gtm_error *err) GTM_MUST_CHECK;
/* The same without removing anything. */
int gtm_intent_disk_point(const char *data_dir, int64_t rev, struct gtm_error *err) GTM_MUST_CHECK;
/* Removes what a process left behind half done; before the first proposal of this one. */
void gtm_intent_disk_clean(const char *data_dir);

/* --- damage --- */

/* The revision whose folder a file lies in; 0: in none. */
int64_t gtm_intent_disk_rev(const char *data_dir, const char *path);
/* Revisions that were in force and may be there still, the last one first; returns how many. err
 * (not NULL): the folder cannot be read. */
size_t gtm_intent_disk_kept(const char *data_dir, int64_t ret_revs[GTM_INTENT_FOUND],
                            struct gtm_error *err);
/* Is the folder of a revision what its manifest says? Or: of the one in force last, if there ever
 * was one. err: the file that is not, and why. */
int gtm_intent_disk_check(const char *data_dir, int64_t rev, struct gtm_error *err) GTM_MUST_CHECK;
int gtm_intent_disk_check_current(const char *data_dir, struct gtm_error *err) GTM_MUST_CHECK;
/* Makes the folder of a revision again from its chunks unless it is whole. When that cannot be, the
 * error is that of gtm_intent_disk_check. */
int gtm_intent_disk_mend(const char *data_dir, int64_t rev, struct gtm_error *err) GTM_MUST_CHECK;

#endif
