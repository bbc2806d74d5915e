/* SPDX-License-Identifier: Apache-2.0
 *
 * The connection strings of common database clients. Pure. One thread.
 */
#ifndef GTM_CTL_SETUP_CONNECT_H
#define GTM_CTL_SETUP_CONNECT_H

#include "gtm/ctl/setup/plan.h"

enum setup_member_list { SETUP_NO_LIST = 0, SETUP_TAKES_LIST, SETUP_PREFERS_LIST };
struct setup_client {
    const char *name;
    unsigned drivers; /* a bit for each enum repl_kind */
    const char *scheme;
    /* The rest is for connections without a proxy. */
    const char *options;
    const char *note;            /* what the string cannot do, or NULL */
    enum setup_member_list list; /* whether it finds the primary among several hosts */
};
extern const struct setup_client setup_clients[]; /* the last has no name */

/* Lines about the drivers that transaction pooling harms without an error. */
extern const char setup_pooling_warning[];

/* `hosts` is HOST:PORT, or several with commas between them. */
const char *setup_connection(struct setup_plan *plan, const struct setup_client *client,
                             const char *hosts, const char *database, bool direct);

#endif
