/* SPDX-License-Identifier: Apache-2.0
 *
 * Orders end by themselves: on a standalone node at the very moment, by a timer, also while it
 * starts; in a cluster the leader ends them, by the time of most nodes (gtm_operations_second).
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/operations/operations_int.h"

#include <stdio.h>

#define END_CHECK_MS 30000 /* the calendar may be set while we wait */
#define END_RETRY_MS 500

/* Takes operation: the id of a shift, or NULL. */
static void on_done(void *operation, int code, const struct gtm_error *err)
{
    if (code && code != GTM_ECONFLICT)
        gtm_log(GTM_LOG_ERROR, "orders", "a step of an override is not saved",
                gtm_kv_str("error", err && err->text[0] ? err->text : gtm_err_text(code)),
                gtm_kv_operation(operation));
    gtm_free(operation);
}

void gtm_operations__carry_out(struct gtm_operations *ops, const struct gtm_order_change *change,
                               struct gtm_order_plan *plan)
{
    bool shift = !change->clear && gtm_operations__is_shift(change->key, &change->put);
    char *operation = shift ? gtm_malloc(GTM_OPERATION_ID_BYTES) : NULL;
    if (operation)
        gtm_operations_shift_id(change->key, &change->put, operation);
    int rc = gtm_operations_commit(ops, change, plan, on_done, operation);
    if (rc)
        on_done(operation, rc, NULL);
    gtm_order_plan_fini(plan);
}

/* --- in a cluster --- */

static void end_for_all(struct gtm_operations *ops, const char *key, const struct gtm_order *now)
{
    struct gtm_order_change gone = {.clear = true, .role = "gtmd", .guarded = true, .ended = true};
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    gone.put.kind = now->kind;
    snprintf(gone.key, sizeof(gone.key), "%.*s", GTM_ORDER_KEY_BYTES - 1, key);
    snprintf(gone.verb, sizeof(gone.verb), "order ended");
    snprintf(gone.put.owner, sizeof(gone.put.owner), "%s", now->owner);
    snprintf(gone.put.reason, sizeof(gone.put.reason), "it has expired");
    if (gtm_operations_plan(ops, &gone, &plan, &err) == GTM_OK)
        gtm_operations__carry_out(ops, &gone, &plan);
}

void gtm_operations__end_orders(struct gtm_operations *ops)
{
    const struct gtm_orders *all = &gtm_state_facts(ops->opts.state)->orders;
    int64_t now = gtm_wall_ms(ops->opts.clock);
    size_t it = 0, count = 0;
    const char *key;
    void *value;
    /* The map stays as it is: here an order goes when the store says so. One that is laid over the
     * store's ends by its age, in gtm/operations/emergency. */
    while (count < GTM_ORDERS_A_SECOND && gtm_map_next(all->map, &it, &key, &value)) {
        const struct gtm_order *order = value;
        if (order->until_ms && order->until_ms <= now && !order->laid) {
            end_for_all(ops, key, order);
            count++;
        }
    }
}

/* --- on a standalone node --- */

void gtm_operations__arm_end(struct gtm_operations *ops)
{
    int64_t end = gtm_orders_next_end(&gtm_state_facts(ops->opts.state)->orders);
    int64_t now = gtm_wall_ms(ops->opts.clock);
    if (!end) {
        gtm_timer_stop(ops->end_timer);
        return;
    }
    int64_t wait = end <= now ? 0 : end - now < END_CHECK_MS ? end - now : END_CHECK_MS;
    gtm_timer_start(ops->end_timer, (uint64_t)wait);
}

static int end_here(struct gtm_operations *ops, const char *key, const struct gtm_order *order)
{
    char from[GTM_ORDER_WORD_BYTES];
    char cause[GTM_ORDER_OWNER_BYTES + GTM_ORDER_REASON_BYTES + 64];
    gtm_order_word(order, from);
    snprintf(cause, sizeof(cause), "the override by %s has ended%s%s", order->owner,
             order->reason[0] ? ": " : "", order->reason);
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(ops->opts.clock),
                                          .who = "gtmd",
                                          .verb = "order ended",
                                          .subject = key};
    const struct gtm_order_write none = {
        .key = key, .entry = &entry, .before = order, .ended = true};
    int rc = gtm_operations__write(ops, &none, NULL, NULL);
    if (rc == GTM_OK)
        gtm_events_add(ops->opts.events,
                       &(struct gtm_event){.type = GTM_EVENT_OVERRIDE_EXPIRED,
                                           .level = GTM_LOG_INFO,
                                           .subject = key,
                                           .from = from,
                                           .to = order->kind == GTM_ORDER_SWITCH ? "off" : "auto",
                                           .cause = cause});
    return rc;
}

void gtm_operations__on_end(void *arg)
{
    struct gtm_operations *ops = arg;
    const struct gtm_orders *all = &gtm_state_facts(ops->opts.state)->orders;
    char key[GTM_ORDER_KEY_BYTES];
    while (gtm_orders_ended(all, gtm_wall_ms(ops->opts.clock), key)) {
        const struct gtm_order order = *gtm_orders_get(all, key);
        if (end_here(ops, key, &order)) {
            gtm_timer_start(ops->end_timer, END_RETRY_MS);
            return;
        }
    }
    gtm_operations__arm_end(ops);
}
