/* SPDX-License-Identifier: Apache-2.0
 *
 * Where gtmctl asks: a unix socket, or a node over mutual TLS. Reads the environment (GTM_SOCKET,
 * XDG_CONFIG_HOME, HOME), node files and the file of contexts. One thread.
 */
#ifndef GTM_CTL_WHERE_H
#define GTM_CTL_WHERE_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* Fills in ctl->socket, or server, ca, cert, key and node: what the command line says (--server;
 * --socket; --config; --context), else GTM_SOCKET, else the current context, else the usual socket.
 * Options win over the values of a context. Sets ctl->reach where other nodes may be asked, and
 * ctl->login for a context without a certificate; cert and key are NULL then.
 * CTL_OK, or an exit code after having said what is wrong. */
int ctl_find_gtmd(struct ctl *ctl);

/* For a command that has set ca, cert and key itself: asks these servers, a list of texts. */
int ctl_use_servers(struct ctl *ctl, const struct gtm_json *servers);
/* Closes all connections, and uses these files from now on. */
void ctl_reconnect(struct ctl *ctl, const char *cert, const char *key);
/* The path of the file of contexts; new, or NULL without memory. */
char *ctl_contexts_path(void);

/* Before the first request over TLS: warns of a certificate that expires within 14 days. CTL_USAGE,
 * after an explanation, when one of the three files cannot be read. */
int ctl_check_credentials(const struct ctl *ctl);

#endif
