/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of nodes that gtmctl may turn to when its node is lost: those that the user gave, and
 * those that the cluster names in the field "elsewhere" of its overview. Other contexts of the
 * user's file are never among them, since they may belong to other clusters.
 *
 * Zero the list, add the user's servers, and set `given` to their count. The functions do no I/O,
 * and copy what they keep, so any thread may use a list of its own.
 */
#ifndef GTM_CTL_KNOWN_NODES_H
#define GTM_CTL_KNOWN_NODES_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/contexts.h"

#define CTL_ELSEWHERE_PATH "/api/v1/overview"
#define CTL_ELSEWHERE_MAX  (GTM_CONTEXT_SERVERS_MAX + 11) /* a node names ten others */
#define CTL_SERVER_BYTES   272

/* One address of a node's API. */
struct ctl_node {
    char server[CTL_SERVER_BYTES]; /* "HOST:PORT"; "" = the socket */
    char name[GTM_NAME_MAX + 1];   /* that its certificate must have; "" = any node's */
    bool left;                     /* the cluster says that its host has left this address */
};

/* The nodes, in order of preference. */
struct ctl_elsewhere {
    struct ctl_node list[CTL_ELSEWHERE_MAX];
    size_t count, given; /* the user gave the first `given` */
};

/* Returns the index of the node with that address, or nodes->count if there is none. */
size_t ctl_elsewhere_find(const struct ctl_elsewhere *nodes, const char *server);
/* Appends a node, unless its address is there or the list is full. name may be NULL. */
void ctl_elsewhere_add(struct ctl_elsewhere *nodes, const char *server, const char *name);
/* Learns `from` and the nodes that its overview names, ahead of those learnt earlier, and drops
 * learnt addresses that hosts have left. `overview` is the answer at CTL_ELSEWHERE_PATH; with NULL
 * nothing changes. `from` must not point into the list. */
void ctl_elsewhere_learn(struct ctl_elsewhere *nodes, const struct gtm_json *overview,
                         const struct ctl_node *from);

/* Returns the learnt nodes as JSON text to save, for gtm_free; or NULL if memory runs out. */
char *ctl_elsewhere_print(const struct ctl_elsewhere *nodes);
/* Adds the nodes of such a text, unless it was saved for a server that the user no longer gives. */
void ctl_elsewhere_read(struct ctl_elsewhere *nodes, const char *text);

#endif
