/* SPDX-License-Identifier: Apache-2.0
 *
 * The spare folder: where a node puts what it needs as files while data_dir takes nothing. It lies
 * beside the API's socket, so usually in /run, and nothing may count on finding it after a restart.
 * There is one for the process. Any thread, once it is set.
 */
#ifndef GTM_BASE_SPARE_H
#define GTM_BASE_SPARE_H

/* Names it after the socket, without making it. Call it before other threads start. */
void gtm_spare_set(const char *socket_path);
/* Returns the folder, which `make` creates. NULL: it is not there, or is not this user's alone. */
const char *gtm_spare_dir(bool make);
/* Does the path lie in it? */
bool gtm_spare_has(const char *path);

#endif
