/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps a client's endpoints equal to etcd's voting members, on a host that gtmctl join has set up
 * with the cluster's own etcd. On other hosts it does nothing. It asks every ten seconds, and
 * believes only a member that has a leader and that the client has found to be of its cluster.
 *
 * The members are saved in data_dir, so that a service finds etcd after a restart even if all the
 * endpoints of its node file are gone. An edit of etcd.endpoints voids what was saved.
 *
 * Everything belongs to the thread of the client's loop.
 */
#ifndef GTM_COORD_MEMBERSHIP_H
#define GTM_COORD_MEMBERSHIP_H

#include "gtm/etcdc/etcdc.h"

#define GTM_MEMBERSHIP_MAX       16
#define GTM_MEMBERSHIP_URL_BYTES 64
#define GTM_MEMBERSHIP_EVERY_MS  10000u

struct gtm_membership;
struct gtm_node;

struct gtm_listed_member {
    uint64_t id;
    char name[80];                      /* "" until it has started */
    char address[48];                   /* of its peer URL */
    char url[GTM_MEMBERSHIP_URL_BYTES]; /* at which this host asks it */
    bool learner;
    uint64_t voter_since_ms; /* monotonic; 0 if it was a voter before this process began */
};

struct gtm_membership_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    struct etcdc *client;        /* borrowed until gtm_membership_free */
    const struct gtm_node *node; /* borrowed for the call */
    bool saves;                  /* only one in a process does */
    void (*changed)(void *arg);  /* the client has other endpoints now; may be NULL */
    void *arg;
};
/* Gives the client the saved members at once, without calling `changed`. NULL: out of memory. */
struct gtm_membership *gtm_membership_new(const struct gtm_membership_opts *opts);
void gtm_membership_free(struct gtm_membership *membership); /* NULL is fine */

/* False on a host whose endpoints stay as its node file has them. */
bool gtm_membership_follows(struct gtm_membership *membership);
/* Asks etcd now, because its members may have changed. */
void gtm_membership_refresh(struct gtm_membership *membership);
/* The members that etcd has listed last, borrowed until the loop goes on. Returns how many, which
 * is 0 before the first list. */
size_t gtm_membership_list(const struct gtm_membership *membership,
                           const struct gtm_listed_member **ret);
/* Asks etcd to remove the member, unless a request is under way. The list shows the outcome, and
 * gtm_membership_error why the last such request has failed, or "". */
void gtm_membership_remove(struct gtm_membership *membership, uint64_t id);
const char *gtm_membership_error(const struct gtm_membership *membership);

#endif
