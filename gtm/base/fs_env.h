/* SPDX-License-Identifier: Apache-2.0
 *
 * A variable of the environment in the place of a file: gtm_fs_read gives its value for the path
 * GTM_FS_ENV "NAME", which no file can have. So whoever reads a secret needs to know only paths.
 */
#ifndef GTM_BASE_FS_ENV_H
#define GTM_BASE_FS_ENV_H

#define GTM_FS_ENV "/proc/self/environ/"

/* The NAME in such a path; NULL for any other. */
const char *gtm_fs_env_name(const char *path);

#endif
