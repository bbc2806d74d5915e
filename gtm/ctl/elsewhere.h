/* SPDX-License-Identifier: Apache-2.0
 *
 * The nodes that a gtmctl which runs on may turn to when its own is lost: those that the cluster
 * names. Other contexts of the user's file are never among them: they may be of other clusters.
 * Pure.
 */
#ifndef GTM_CTL_ELSEWHERE_H
#define GTM_CTL_ELSEWHERE_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"
#include "gtm/model/intent.h"

#define CTL_ELSEWHERE_PATH "/api/v1/overview"
#define CTL_ELSEWHERE_MAX  11 /* the first, and those that it names */
#define CTL_SERVER_BYTES   272

struct ctl_node {
    char server[CTL_SERVER_BYTES]; /* "HOST:PORT"; "" = the socket */
    char name[GTM_NAME_MAX + 1];   /* that its certificate must have; "" = any node's */
};

struct ctl_elsewhere {
    struct ctl_node list[CTL_ELSEWHERE_MAX]; /* the first is the one that the user named */
    size_t count;
};

/* With the first alone. False: no other may be asked. */
bool ctl_elsewhere_init(struct ctl_elsewhere *nodes, const struct ctl *ctl);
/* overview: a node's answer at CTL_ELSEWHERE_PATH, or NULL. */
void ctl_elsewhere_learn(struct ctl_elsewhere *nodes, const struct gtm_json *overview);

#endif
