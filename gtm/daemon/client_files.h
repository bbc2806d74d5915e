/* SPDX-License-Identifier: Apache-2.0
 *
 * The certificates with which the node is a client: of etcd, and of the servers that monitors
 * check. Those who use them keep what was good last (gtm/base/http.h, health/health.h). Here new
 * ones are noticed: checks are made anew with them, and wrong ones are a fault. The control thread.
 */
#ifndef GTM_DAEMON_CLIENT_FILES_H
#define GTM_DAEMON_CLIENT_FILES_H

struct gtmd;

void gtm_client_files_look(struct gtmd *d); /* each second */
void gtm_client_files_free(struct gtmd *d);

#endif
