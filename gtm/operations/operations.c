/* SPDX-License-Identifier: Apache-2.0
 *
 * The life of the module, and its second: see operations.h.
 */
#include "gtm/operations/operations.h"

#include "gtm/base/assert.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/operations/operations_int.h"

#include <stdio.h>

#define NEED_MS  1000 /* to make a commit in */
#define PRUNE_MS 60000

struct gtm_operations *gtm_operations_new(const struct gtm_operations_opts *opts)
{
    gtm_invariant(gtm_state_facts(opts->state), "orders are given to a world that is known");
    gtm_invariant(opts->lead.valid && opts->lead.guard, "somebody can say who leads");
    struct gtm_operations *ops = gtm_calloc(1, sizeof(*ops));
    if (!ops)
        return NULL;
    ops->opts = *opts;
    snprintf(ops->node, sizeof(ops->node), "%s", opts->node);
    ops->opts.node = ops->node;
    ops->end_timer = gtm_timer_new(opts->loop, gtm_operations__on_end, ops);
    ops->handle = gtm_operations__handle_new(ops);
    if (!ops->end_timer || !ops->handle) {
        gtm_operations_free(ops);
        return NULL;
    }
    if (!opts->cluster)
        gtm_operations__arm_end(ops); /* those of an earlier run */
    return ops;
}

void gtm_operations_free(struct gtm_operations *ops)
{
    if (!ops)
        return;
    gtm_operations__handle_free(ops->handle);
    gtm_timer_free(ops->end_timer);
    gtm_free(ops);
}

/* May this node take steps? */
static bool decides(const struct gtm_operations *ops)
{
    const struct gtm_operations_opts *opts = &ops->opts;
    return opts->lead.valid(opts->lead.ctx, NEED_MS) &&
           (!opts->knows_the_time || opts->knows_the_time(opts->ctx));
}

void gtm_operations_second(struct gtm_operations *ops)
{
    uint64_t now_ms = gtm_mono_ms(ops->opts.clock);
    gtm_operations__follow_shifts(ops);
    if (!gtm_state_facts(ops->opts.state) || !decides(ops))
        return;
    if (ops->opts.cluster)
        gtm_operations__end_orders(ops);
    gtm_operations__turn_shifts(ops);
    if (now_ms >= ops->prune_from_ms) {
        ops->prune_from_ms = now_ms + PRUNE_MS;
        gtm_journal_prune(ops->opts.store);
    }
}
