/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses the node that gtmctl asks over TLS, and moves to another when that one is lost. Nodes are
 * probed with a harmless GET, each a little later than the one before, and the first to answer is
 * used. One that has lost etcd is used only if no better one answers soon. A slow node is never
 * given up before the deadline, so no delay here limits the distance. The answer also names the
 * cluster's other nodes, which are remembered in a file.
 *
 * One thread; the calls block. Deadlines are monotonic milliseconds.
 */
#ifndef GTM_CTL_REACH_H
#define GTM_CTL_REACH_H

#include "gtm/ctl/known_nodes.h"

#include <curl/curl.h>

/* Zero-initialise, and fill in the first two members. ctl->server and ctl->node point into it. */
struct ctl_reach {
    struct ctl_elsewhere nodes;
    char *file;         /* that remembers the nodes, owned; or NULL */
    struct ctl_node at; /* the node in use */
    unsigned moves;     /* how often that has changed */
    uint64_t probe_ms;  /* when the nodes are probed again */
    CURLM *multi;
    struct gtm_buf failures; /* why each node failed, if none answered the last probes */
};

/* Adds the remembered nodes, and begins at the first that has not left the cluster. A missing or
 * damaged file is ignored. */
void ctl_reach_start(struct ctl *ctl);
void ctl_reach_free(struct ctl_reach *reach); /* NULL is fine */

/* Probes the nodes, the one in use first; or all but that one. True: another is in use now, and the
 * user has been told. */
bool ctl_reach_choose(struct ctl *ctl, bool only_others, uint64_t deadline_ms);

/* As curl_easy_perform. While the answer is late and *bound is false, the nodes are probed. If
 * another one takes over, the request ends with CURLE_OPERATION_TIMEDOUT. */
CURLcode ctl_reach_perform(struct ctl *ctl, CURL *curl, const bool *bound, uint64_t deadline_ms);

#endif
