/* SPDX-License-Identifier: Apache-2.0
 *
 * An upgrade starts nothing. Earlier versions took `alerts`, `capacity` and `drills` and did
 * nothing with them; they begin to act when an operator has put the configuration in force with
 * this one.
 *
 *     in a cluster: an apply of files writes into intent/cur from which revision on, unless an
 *                   older node is registered; rollback and delete keep what is there
 *     standalone:   the file data_dir/begun, made by a reload, and by a start with a new data_dir
 *                   or with a configuration in which nothing would begin
 *
 * The control thread.
 */
#ifndef GTM_CONFIG_BEGUN_H
#define GTM_CONFIG_BEGUN_H

#include "gtm/base/problems.h"
#include "gtm/coord/store.h"
#include "gtm/traffic/publish/publish.h"

struct gtm_intent_sync;

/* Zero-initialise. */
struct gtm_begun {
    bool alone;           /* a standalone node has begun */
    int64_t cur_revision; /* of intent/cur in the store, when it was read last */
    int64_t from_rev;     /* what it said; 0 = not yet */
};

/* May they act? From memory. sync NULL: standalone. While intent/cur is gone or damaged, what it
 * said last holds. */
bool gtm_begun_now(struct gtm_begun *begun, const struct gtm_intent_sync *sync);
/* The start, before anything is written into data_dir. Does nothing in a cluster, as the next. */
void gtm_begun_open(struct gtm_begun *begun, const struct gtm_node *node);
/* A configuration is in force; ordered: by an operator's reload. */
void gtm_begun_installed(struct gtm_begun *begun, const struct gtm_in_force *now, bool ordered);
/* WaitsToBegin, for each thing that does. */
void gtm_begun_problems(struct gtm_begun *begun, const struct gtm_intent_sync *sync,
                        const struct gtm_in_force *now, struct gtm_problem_list *list);

/* What of the intent waits until then: appends {"kind","name"} to the array. Pure. */
void gtm_begun_list(const struct gtm_intent *intent, struct gtm_json *list);

#endif
