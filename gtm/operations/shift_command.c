/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's command for a shift that is under way. See orders.h.
 */
#include "gtm/operations/operations.h"

#include <stdio.h>
#include <string.h>

const struct gtm_order *gtm_operations_shift_of(const struct gtm_facts *facts,
                                                const struct gtm_operation *op,
                                                char ret_key[GTM_ORDER_KEY_BYTES])
{
    char id[GTM_OPERATION_ID_BYTES];
    gtm_order_key_of("shift", op->from, ret_key);
    const struct gtm_order *order = gtm_orders_get(&facts->orders, ret_key);
    if (!order || order->kind != GTM_ORDER_SHIFT || order->shift.done == order->shift.count)
        return NULL;
    gtm_operations_shift_id(ret_key, order, id);
    return strcmp(id, op->id) == 0 ? order : NULL;
}

bool gtm_operations_continue_shift(const struct gtm_facts *facts, bool holds,
                                   struct gtm_order_change *change)
{
    const struct gtm_order *now = gtm_orders_get(&facts->orders, change->key);
    struct gtm_order *put = &change->put;
    if (!now || now->kind != GTM_ORDER_SHIFT)
        return false;
    put->shift = now->shift;
    put->shift_unwell =
        gtm_operations_unwell(facts, (size_t)gtm_facts_find_region(facts, change->key));
    put->since_ms = now->since_ms;
    put->until_ms = now->until_ms;
    put->shift.held = holds;
    if (!put->rules[0])
        snprintf(put->rules, sizeof(put->rules), "%s", now->rules);
    if (holds)
        snprintf(put->shift_why, sizeof(put->shift_why), "held by %.63s", put->owner);
    return true;
}
