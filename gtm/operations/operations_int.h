/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this module share: gate.c looks, orders.c writes; what follows by itself are
 * the steps of shift_gate.c and the ends of ends.c.
 */
#ifndef GTM_OPERATIONS_OPERATIONS_INT_H
#define GTM_OPERATIONS_OPERATIONS_INT_H

#include "gtm/operations/operations.h"
#include "policies/operations/shift_machine.h"

/* Ends, and steps of shifts: each is planned on a copy of the facts. */
#define GTM_ORDERS_A_SECOND 16

struct gtm_timer;
struct gtm_handle;
struct gtm_operations {
    struct gtm_operations_opts opts;
    char node[GTM_NAME_MAX + 1];
    struct gtm_timer *end_timer; /* standalone */
    struct gtm_handle *handle;   /* practice.c's */
    bool following;              /* a commit of gtm_operations__follow_shifts is on its way */
    char followed[GTM_OPERATION_ID_BYTES];  /* its operation, for the log */
    uint64_t follow_from_ms, prune_from_ms; /* not before; monotonic */
};

/* orders.c. The key that says when the users of a region were moved last: other regions then get
 * time to settle. Returns out. */
#define GTM_ORDERS_COOL_BYTES (GTM_NAME_MAX + 8)
const char *gtm_operations__cool_key(const char *region, char out[GTM_ORDERS_COOL_BYTES]);

/* An order on its way into force and into the store. Everything is copied. */
#define GTM_ORDERS_MORE_MAX 4
struct gtm_audit_entry;
struct gtm_order_write {
    const char *key;
    const struct gtm_order *order;       /* NULL = none any more */
    const struct gtm_audit_entry *entry; /* without before and after */
    const struct gtm_store_change *more; /* in the same commit */
    size_t more_count;
    const struct gtm_order *before; /* what was in force; NULL = nothing */
    bool ended;                     /* it goes because its time is over */
};
/* As gtm_operations_commit; done may be NULL. */
int gtm_operations__write(struct gtm_operations *ops, const struct gtm_order_write *put,
                          gtm_operations_done_fn done, void *arg) GTM_MUST_CHECK;

/* ends.c. Commits what nobody waits for: logs what fails, and frees the plan. */
void gtm_operations__carry_out(struct gtm_operations *ops, const struct gtm_order_change *change,
                               struct gtm_order_plan *plan);
/* Cluster: those whose time is over. */
void gtm_operations__end_orders(struct gtm_operations *ops);
/* Standalone: after an order changed; and the timer. */
void gtm_operations__arm_end(struct gtm_operations *ops);
void gtm_operations__on_end(void *ops);

/* practice.c. NULL: out of memory; fine for free. */
struct gtm_handle *gtm_operations__handle_new(struct gtm_operations *ops);
void gtm_operations__handle_free(struct gtm_handle *handle);
/* The drill's order ends by a change that leaves no other trace for the nodes to see. */
void gtm_operations__recall(struct gtm_handle *handle, const struct gtm_order_change *change);

/* shift_gate.c. The shifts whose pause is over take a step, or hold. */
void gtm_operations__turn_shifts(struct gtm_operations *ops);

/* shift_journal.c. order may be NULL. */
bool gtm_operations__is_shift(const char *key, const struct gtm_order *order);
/* The operation of a shift, as far as its order has come; made anew where the journal has none
 * that fits. True: the journal is to be told. */
bool gtm_operations__shift(const struct gtm_operations *ops, const char *key,
                           const struct gtm_order *order, struct gtm_operation *ret);
/* Commits put->more, which has the order's own change too, with put->entry and the operation.
 * Errors as in gtm_store_commit; GTM_ENOTFOUND: no operation changes, and nothing was done. */
int gtm_operations__commit_shift(struct gtm_operations *ops, const struct gtm_order_write *put,
                                 gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;
/* Brings one operation up to its order, if that changed without it. Takes no step. */
void gtm_operations__follow_shifts(struct gtm_operations *ops);

#endif
