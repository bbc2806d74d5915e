/* SPDX-License-Identifier: Apache-2.0
 *
 * From the operator's files to the body of POST /intent: cluster.yaml, what it names and what that
 * includes. Small intents travel whole; of large ones only the chunks that the cluster does not
 * have. One thread.
 */
#ifndef GTM_CTL_UPLOAD_H
#define GTM_CTL_UPLOAD_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"
#include "gtm/model/revision/manifest.h"

struct ctl_intent_files {
    char *dir;                     /* of cluster.yaml */
    struct gtm_manifest *manifest; /* in the order of texts */
    char **texts;
    size_t texts_cap;
    size_t local; /* absolute paths: files that every node has by itself */
};

/* Reads the file at path and all that it names, and refuses what a cluster cannot store. `input`,
 * unless NULL, is taken as the text instead. Errors
 * are those of gtm_manifest_add and _check, gtm_file_names_main and gtm_fs_read. Needs
 * ctl_files_fini in either case. */
int ctl_files_collect(struct ctl_intent_files *files, const char *path, char *input, size_t len,
                      struct gtm_error *err) GTM_MUST_CHECK;
/* The same for a command ("-": standard input). `edited`, unless NULL, is copied as the text.
 * CTL_OK, or an exit code after having said why. */
int ctl_files_read(struct ctl_intent_files *files, const char *path, const char *edited);
void ctl_files_fini(struct ctl_intent_files *files);
/* Uploads what is missing (saying how far it is on a terminal) and makes the list of files for the
 * request; new. */
int ctl_files_upload(struct ctl *ctl, const struct ctl_intent_files *files,
                     struct gtm_json **ret_list);

#endif
