/* SPDX-License-Identifier: Apache-2.0
 *
 * Which copy of the store is the newest, and may it be written into the etcd that answers? Pure.
 *
 * Copies are of one cluster when their stores have an id in common, their own or a forebear's
 * (gtm/coord/card.h). Ours is that of most nodes; numbers of another count for nothing. A copy
 * covers another when it is of a later epoch that has followed that one's, or of the same epoch and
 * behind it in nothing. The newest covers all. Where that leaves a doubt, an operator names a node.
 */
#ifndef GTM_CLUSTER_RECOVER_CHOICE_H
#define GTM_CLUSTER_RECOVER_CHOICE_H

#include "gtm/coord/card.h"

#define GTM_RECOVER_NODES_MAX  256
#define GTM_RECOVER_TEXT_BYTES 400

enum gtm_copy_standing {
    /* Given. */
    GTM_COPY_UNREACHED = 0,
    GTM_COPY_DAMAGED,
    GTM_COPY_HEARD,
    /* Found, of those that were heard. */
    GTM_COPY_EMPTY, /* nothing was ever applied in it */
    GTM_COPY_FOREIGN,
    GTM_COPY_OLDER,
    GTM_COPY_DIVERGED, /* it has something that the newest lacks, or one of them has */
    GTM_COPY_NEWEST,   /* or as new */
    GTM_COPY_STANDINGS
};
extern const char *const gtm_copy_standing_words[GTM_COPY_STANDINGS];

struct gtm_copy {
    char node[64];
    enum gtm_copy_standing standing;
    bool at_work; /* it is recovering the store */
    struct gtm_store_card card;
};

struct gtm_recover_world {
    struct gtm_copy *copies; /* the first is this node's */
    size_t count;            /* 1 to GTM_RECOVER_NODES_MAX */
    struct gtm_copy etcd;    /* GTM_COPY_UNREACHED: no quorum answers */
    bool denied;             /* etcd does not let this node in, so nothing is known of it */
    const char *named;       /* the node whose copy the operator wants; NULL = none */
};

enum gtm_recover_outcome {
    GTM_RECOVER_WRITE = 0, /* the newest copy replaces what etcd has */
    GTM_RECOVER_RAISE,     /* etcd lacks nothing: only the epoch rises */
    GTM_RECOVER_NO_ETCD,   /* it would be written */
    GTM_RECOVER_NOT_LOST,
    GTM_RECOVER_HEARD_ELSEWHERE, /* a node follows another etcd */
    GTM_RECOVER_BUSY,
    GTM_RECOVER_FOREIGN_ETCD,
    GTM_RECOVER_DISPUTED, /* which cluster is ours */
    GTM_RECOVER_DIVERGED,
    GTM_RECOVER_NO_COPY,
    GTM_RECOVER_DENIED,
    GTM_RECOVER_OUTCOMES
};
extern const char *const gtm_recover_outcome_words[GTM_RECOVER_OUTCOMES];

struct gtm_recover_choice {
    enum gtm_recover_outcome outcome;
    int newest;    /* index of a copy; -1 = none */
    int64_t epoch; /* above all that anybody has seen, so that everybody follows */
    char why[GTM_RECOVER_TEXT_BYTES];  /* that one is the newest */
    char text[GTM_RECOVER_TEXT_BYTES]; /* the outcome, with the next step */
};
/* Sets the standings, also etcd's. May be called again with the same world. */
void gtm_recover_choose(struct gtm_recover_world *world, struct gtm_recover_choice *ret);

#endif
