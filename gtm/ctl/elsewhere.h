/* SPDX-License-Identifier: Apache-2.0
 *
 * The nodes that gtmctl may turn to: those that the user gave, and those that the cluster names.
 * Other contexts of the user's file are never among them: they may be of other clusters. Pure.
 */
#ifndef GTM_CTL_ELSEWHERE_H
#define GTM_CTL_ELSEWHERE_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/contexts.h"

#define CTL_ELSEWHERE_PATH "/api/v1/overview"
#define CTL_ELSEWHERE_MAX  (GTM_CONTEXT_SERVERS_MAX + 11) /* a node names ten others */
#define CTL_SERVER_BYTES   272

struct ctl_node {
    char server[CTL_SERVER_BYTES]; /* "HOST:PORT"; "" = the socket */
    char name[GTM_NAME_MAX + 1];   /* that its certificate must have; "" = any node's */
    bool left;                     /* the cluster says that its host has left this address */
};

struct ctl_elsewhere {
    struct ctl_node list[CTL_ELSEWHERE_MAX];
    size_t count, given; /* the user gave the first `given` */
};

/* The index of the node with that address; the count if there is none. */
size_t ctl_elsewhere_find(const struct ctl_elsewhere *nodes, const char *server);
/* Appends a node, unless its address is there or the list is full. name may be NULL. */
void ctl_elsewhere_add(struct ctl_elsewhere *nodes, const char *server, const char *name);
/* Puts the nodes that it names before those that were learnt earlier. overview: the answer of
 * `from` at CTL_ELSEWHERE_PATH, or NULL. `from` must not point into the list. */
void ctl_elsewhere_learn(struct ctl_elsewhere *nodes, const struct gtm_json *overview,
                         const struct ctl_node *from);

/* The learnt nodes as text, new; NULL: out of memory. */
char *ctl_elsewhere_print(const struct ctl_elsewhere *nodes);
/* Adds those of such a text, unless the context has been pointed at other servers since. */
void ctl_elsewhere_read(struct ctl_elsewhere *nodes, const char *text);

#endif
