/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the intent's folder (gtm/config/disk*.c) share and nobody else includes.
 */
#ifndef GTM_CONFIG_DISK_INT_H
#define GTM_CONFIG_DISK_INT_H

#include "gtm/base/err.h"
#include "gtm/model/revision/manifest.h"

#include <stdint.h>

#define INTENT__REV      "rev-"
#define INTENT__TRY      "try-"
#define INTENT__CURRENT  "current"
#define INTENT__MANIFEST "manifest.json"
#define INTENT__MARK     ".json" /* behind the name of a folder: the manifest again */

/* The revision that a folder's name ("rev-0000000007") stands for, or that of its mark; 0: none. */
int64_t intent__rev_of(const char *name);
/* The manifest of a revision that was in force, from its folder or else from its mark; NULL:
 * neither can be read. */
struct gtm_manifest *intent__manifest(const char *data_dir, int64_t rev);
/* Does a folder hold what the manifest says? err: the file that is not so. */
int intent__check_files(const char *folder, const struct gtm_manifest *manifest,
                        struct gtm_error *err) GTM_MUST_CHECK;
/* Removes a chunk's file unless it was put or asked for within the last hour. */
void intent__drop_unless_young(const char *path);
/* Removes a folder and all in it, following no links; what cannot be removed stays. */
void intent__remove_tree(const char *path);

#endif
