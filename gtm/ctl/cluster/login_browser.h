/* SPDX-License-Identifier: Apache-2.0
 *
 * The browser's part of gtmctl login: it is sent to the provider, and returns with a code to a
 * loopback port (RFC 8252 7.3). The code is of no use without the ticket, which never leaves gtmctl
 * but for a node. One thread; the calls block.
 */
#ifndef GTM_CTL_CLUSTER_LOGIN_BROWSER_H
#define GTM_CTL_CLUSTER_LOGIN_BROWSER_H

#include "gtm/base/json.h"

struct ctl_browser;

/* Can gtmctl open a browser that the person sees? It goes by the environment. */
bool ctl_browser_is_here(void);
/* Listens on port 8453 of 127.0.0.1 and, where it exists, of ::1; or on any port if that one is
 * taken. NULL after an error message. */
struct ctl_browser *ctl_browser_listen(unsigned *ret_port);
/* Prints the address of a LoginRedirect, opens it if possible, and waits up to ten minutes for the
 * browser. Returns an exit code, and has said why it is not 0. With 0, *ret_body is the caller's:
 * the body for POST /login/token. */
int ctl_browser_visit(struct ctl_browser *browser, const struct gtm_json *redirect,
                      struct gtm_json **ret_body);
void ctl_browser_close(struct ctl_browser *browser);

#endif
