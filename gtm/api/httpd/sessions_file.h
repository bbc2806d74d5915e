/* SPDX-License-Identifier: Apache-2.0
 *
 * Sessions in DATA_DIR/sessions.json (mode 0600), so that they outlast a restart and a hand-over.
 * It has their hashes, names, roles, ends and certificates, and no secret. Links are not in it: one
 * that was used must not come back after a crash.
 *
 * The loop's thread; a helper thread writes. Whatever goes wrong is logged and only ends sessions:
 * a damaged file counts as empty, and one that cannot be brought up to date is removed.
 */
#ifndef GTM_API_HTTPD_SESSIONS_FILE_H
#define GTM_API_HTTPD_SESSIONS_FILE_H

#include "gtm/base/passes.h"

#define GTM_SESSIONS_FILE      "sessions.json"
#define GTM_SESSIONS_PROOF_MAX 16384 /* bytes of a certificate with its chain, as PEM */

struct gtm_loop;
struct gtm_sessions_file;

/* Reads the file into passes, which is borrowed until the close. Blocks. NULL: out of memory. */
struct gtm_sessions_file *gtm_sessions_file_open(struct gtm_loop *loop, const char *data_dir,
                                                 struct gtm_passes *passes);
/* The sessions have changed: they are written soon. NULL is fine. */
void gtm_sessions_file_save(struct gtm_sessions_file *file);
/* Waits until all is written; nothing is afterwards: the file may be a successor's. NULL is fine.
 */
void gtm_sessions_file_close(struct gtm_sessions_file *file);

#endif
