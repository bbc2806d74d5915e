/* SPDX-License-Identifier: Apache-2.0
 *
 * Emergency orders of a cluster: a region is drained, or its order withdrawn, from any node,
 * without store, leader or DNS. policies/operations/emergency.h says what such words come to.
 *
 * Nodes exchange all their words over mutual TLS: at the start, whenever one has news, and twice a
 * minute. Words, and the nodes with their addresses, are kept in data_dir. As soon as the store
 * takes changes, some node gives each word its entry in the audit chain, together with the receipt
 * "emergency/REGION/ID" that keeps all others from doing so, and with its order.
 *
 * Control thread. A disk that is full and a store that is away delay nothing; problems tell of it.
 */
#ifndef GTM_OPERATIONS_EMERGENCY_EMERGENCY_H
#define GTM_OPERATIONS_EMERGENCY_EMERGENCY_H

#include "gtm/coord/module.h"
#include "gtm/operations/emergency/text.h"
#include "gtm/operations/operations.h"
#include "gtm/traffic/publish/publish.h"

#define GTM_EMERGENCY_FILE       "emergency.json" /* in data_dir */
#define GTM_EMERGENCY_TEXT_BYTES (2u << 20)       /* of a message, and of that file */

struct gtm_emergency;

/* Everything is borrowed. */
struct gtm_emergency_opts {
    struct gtm_state *state; /* of a follower, after its first commit */
};
/* Only for a node of a cluster. The saved overrides are active at the return. Callers that still
 * wait for gtm_emergency_give when the module stops are answered then. Returns NULL when memory
 * runs out. */
struct gtm_emergency *gtm_emergency_new(const struct gtm_host *host,
                                        const struct gtm_emergency_opts *opts);
extern const struct gtm_module gtm_emergency_module;

/* A change of "region/REGION" that the gate has let pass: a drain until put.until_ms, or a clear.
 * In force here at the return. done(arg) comes once, within five seconds, and takes the report: the
 * word as gtm_emergency_list has it, with "saved", "nodes" and "everywhere" (NULL: out of memory).
 * With an error, which err explains, nothing was changed and done is not called: GTM_ELIMIT,
 * GTM_ENOMEM. */
typedef void gtm_emergency_done_fn(void *arg, struct gtm_json *report);
int gtm_emergency_give(struct gtm_emergency *emergency, const struct gtm_order_change *change,
                       gtm_emergency_done_fn *done, void *arg,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Every other node that is known without the store, at the address where it was reached last. */
void gtm_emergency_nodes_each(const struct gtm_emergency *emergency,
                              void (*visit)(void *arg, const char *name, const char *region,
                                            const char *api),
                              void *arg);
/* For a dry run: the same report, with only the nodes, as they answered last. New. */
struct gtm_json *gtm_emergency_reach(const struct gtm_emergency *emergency);

/* An override that takes two people, without a store: both must ask this node for the same thing
 * within valid_ms. True: `who` is the second, and ret_first the other. False: they are the first,
 * and replace whoever was. */
bool gtm_emergency_second_person(struct gtm_emergency *emergency, const char *asked,
                                 const char *who, uint64_t valid_ms,
                                 char ret_first[GTM_ORDER_OWNER_BYTES]);

/* Takes another node's message, and makes the answer (new). The caller has checked that `node` is
 * the name in its certificate. A dry run only checks it. With an error, which err explains, no word
 * was taken: GTM_EPARSE; GTM_ESTATE, they are not of one cluster. */
int gtm_emergency_exchange(struct gtm_emergency *emergency, const char *node,
                           const struct gtm_json *message, bool dry_run,
                           struct gtm_json **ret_answer, struct gtm_error *err) GTM_MUST_CHECK;

/* In these, NULL is a standalone node: it has no words. The list is a new array, newest first. */
struct gtm_json *gtm_emergency_list(const struct gtm_emergency *emergency);
/* Grows whenever another word is put in force here, or lifted. */
uint64_t gtm_emergency_changes(const struct gtm_emergency *emergency);

#endif
