/* SPDX-License-Identifier: Apache-2.0
 *
 * A variable of the environment in the place of a file: gtm_fs_read gives its value for the path
 * GTM_FS_ENV "NAME", which no file can have. So whoever reads a secret needs to know only paths.
 * Anybody can write such a path, in an intent or a zone file: it is GTM_EDENIED unless the variable
 * was made a secret of this process. Any thread.
 */
#ifndef GTM_BASE_FS_ENV_H
#define GTM_BASE_FS_ENV_H

#define GTM_FS_ENV "/proc/self/environ/"

/* The NAME in such a path; NULL for any other. */
const char *gtm_fs_env_name(const char *path);
/* For as long as the process lives. False: there is no room for more names. */
bool gtm_fs_env_add_secret(const char *name);
/* variable: NAME, or NAME=VALUE as in `environ`. */
bool gtm_fs_env_is_secret(const char *variable);

#endif
