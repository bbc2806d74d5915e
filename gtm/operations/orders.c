/* SPDX-License-Identifier: Apache-2.0
 *
 * Orders into the store. See orders.h.
 */
#include "gtm/operations/orders.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"
#include "gtm/operations/operations_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *gtm_operations__cool_key(const char *region, char out[GTM_ORDERS_COOL_BYTES])
{
    snprintf(out, GTM_ORDERS_COOL_BYTES, GTM_ORDERS_COOL "%s", region);
    return out;
}

/* --- its event --- */

/* The event of a change, and who waits for the commit. */
struct announcement {
    struct gtm_events *events; /* NULL: the event was added already */
    struct gtm_event event;
    char key[GTM_ORDER_KEY_BYTES], from[GTM_ORDER_WORD_BYTES], to[GTM_ORDER_WORD_BYTES];
    char cause[GTM_ORDER_OWNER_BYTES + GTM_ORDER_REASON_BYTES + GTM_ORDER_RULES_BYTES + 40];
    gtm_operations_done_fn done;
    void *arg;
};

/* A standalone node adds the event now, because the change is active even if it cannot be saved. In
 * a cluster the event waits for the commit, which may be refused. */
static void announce(struct announcement *a, struct gtm_operations *ops,
                     const struct gtm_order_change *change, const char *broken,
                     const struct gtm_order_plan *plan)
{
    const char *reason = change->put.reason;
    snprintf(a->key, sizeof(a->key), "%s", change->key);
    snprintf(a->cause, sizeof(a->cause), "%s%s%s%s%s", change->put.owner, reason[0] ? ": " : "",
             reason, broken[0] ? "; rules overridden: " : "", broken);
    a->event = (struct gtm_event){
        .type = change->ended ? GTM_EVENT_OVERRIDE_EXPIRED : GTM_EVENT_ADMIN_CHANGED,
        .level = broken[0] ? GTM_LOG_WARN : GTM_LOG_INFO,
        .subject = a->key,
        .from = plan->had_before ? gtm_order_word(&plan->before, a->from) : "auto",
        .to = change->clear ? "auto" : gtm_order_word(&change->put, a->to),
        .cause = a->cause};
    if (ops->opts.cluster)
        a->events = ops->opts.events;
    else
        gtm_events_add(ops->opts.events, &a->event);
}

static void on_committed(void *arg, int code, const struct gtm_error *err)
{
    struct announcement *a = arg;
    if (a->events && (!code || code == GTM_EIO)) /* the latter may have been stored */
        gtm_events_add(a->events, &a->event);
    if (a->done)
        a->done(a->arg, code, err);
    gtm_free(a);
}

/* --- on its way --- */

struct saving {
    struct gtm_operations *ops;
    gtm_operations_done_fn done;
    void *arg;
    char key[GTM_ORDER_KEY_BYTES];
};

static void on_stored(void *arg, const struct gtm_store_result *result)
{
    struct saving *s = arg;
    if (!s->ops->opts.cluster)
        gtm_state_order_saved(s->ops->opts.state, s->key, result->code, result->err);
    if (s->done)
        s->done(s->arg, result->code, result->err);
    gtm_free(s);
}

/* Into the store: text NULL = none any more. */
/* lint: late — in a cluster it goes with the head of orders, over its revision. */
static int store(struct gtm_operations *ops, const struct gtm_order_write *put, const char *text,
                 gtm_operations_done_fn done, void *arg)
{
    struct gtm_store_change changes[1 + GTM_ORDERS_MORE_MAX];
    char key[GTM_ORDER_KEY_BYTES + 16];
    struct gtm_store_entry old;
    struct gtm_audit_entry entry = *put->entry;
    struct saving *s = gtm_calloc(1, sizeof(*s));
    if (!s)
        return GTM_ENOMEM;
    *s = (struct saving){.ops = ops, .done = done, .arg = arg};
    snprintf(s->key, sizeof(s->key), "%s", put->key);
    snprintf(key, sizeof(key), "override/%s", put->key);
    changes[0] = (struct gtm_store_change){.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                           .key = key,
                                           .value = text,
                                           .value_len = text ? strlen(text) : 0,
                                           .expect = GTM_STORE_ANY};
    gtm_invariant(put->more_count <= GTM_ORDERS_MORE_MAX, "what goes with an order has its room");
    for (size_t i = 0; i < put->more_count; i++)
        changes[1 + i] = put->more[i];
    if (gtm_store_get(ops->opts.store, key, &old) == GTM_OK)
        entry.before = old.value;
    entry.after = text;
    struct gtm_order_write all = *put;
    all.entry = &entry;
    all.more = changes;
    all.more_count++;
    int rc = gtm_operations__commit_shift(ops, &all, on_stored, s);
    if (rc) /* nothing for the journal, or it follows later */
        rc = gtm_audit_commit(ops->opts.store, &entry, changes, all.more_count, on_stored, s);
    if (rc)
        gtm_free(s);
    return rc;
}

int gtm_operations__write(struct gtm_operations *ops, const struct gtm_order_write *put,
                          gtm_operations_done_fn done, void *arg)
{
    char *text = put->order ? gtm_order_print(put->order) : NULL;
    if (put->order && !text)
        return GTM_ENOMEM;
    int rc = GTM_OK;
    if (!ops->opts.cluster) {
        rc = gtm_state_order(ops->opts.state, put->key, text, text ? strlen(text) : 0);
        gtm_operations__arm_end(ops);
    }
    bool in_force = !ops->opts.cluster && rc == GTM_OK;
    if (rc == GTM_OK)
        rc = store(ops, put, text, done, arg);
    gtm_free(text);
    if (rc == GTM_OK || !in_force)
        return rc;
    struct gtm_error err = {0};
    gtm_error_set(&err, rc, "no more can be stored: %s", gtm_err_text(rc));
    gtm_state_order_saved(ops->opts.state, put->key, rc, &err);
    if (done)
        done(arg, rc, &err);
    return GTM_OK;
}

/* --- what goes with it --- */

int64_t gtm_operations_stamped_ms(const struct gtm_store *store, const char *key)
{
    struct gtm_store_entry entry;
    if (gtm_store_get(store, key, &entry))
        return 0;
    struct gtm_json *root = gtm_json_parse(entry.value, entry.value_len, NULL);
    int64_t at = gtm_json_i64(root, "at_ms", 0);
    gtm_json_free(root);
    return at;
}

struct gtm_store_change gtm_operations_stamp(const char *key, char text[GTM_ORDERS_STAMP_BYTES],
                                             int64_t at_ms, int64_t expect)
{
    snprintf(text, GTM_ORDERS_STAMP_BYTES, "{\"v\":1,\"at_ms\":%" PRId64 "}", at_ms);
    return (struct gtm_store_change){.kind = GTM_STORE_PUT,
                                     .key = key,
                                     .value = text,
                                     .value_len = strlen(text),
                                     .expect = expect};
}

/* lint: late — in a cluster it goes with the head of orders, over its revision. */
int gtm_operations_commit(struct gtm_operations *ops, const struct gtm_order_change *change,
                          const struct gtm_order_plan *plan, gtm_operations_done_fn done, void *arg)
{
    const struct gtm_facts *facts = gtm_state_facts(ops->opts.state);
    int64_t now = gtm_wall_ms(ops->opts.clock);
    struct gtm_store_change more[GTM_ORDERS_MORE_MAX];
    char text[GTM_ORDERS_STAMP_BYTES], key[GTM_ORDERS_COOL_BYTES], broken[GTM_ORDER_RULES_BYTES];
    char why[GTM_ORDER_REASON_BYTES + GTM_ORDER_RULES_BYTES + 32];
    char ordered[sizeof(GTM_ORDERS_ORDERED) + GTM_ORDER_KEY_BYTES];
    size_t count = 0;
    int region = gtm_facts_find_region(facts, change->key);
    gtm_invariant(plan->had_before == (gtm_orders_get(&facts->orders, change->key) != NULL),
                  "an order is committed to the world that its plan looked at");
    /* Who asks for the users of a drilled region back has moved nobody that must settle. */
    bool recalls = region >= 0 && change->clear && gtm_facts_drill(facts, (size_t)region) &&
                   (!plan->had_before || plan->before.kind == GTM_ORDER_DRILL);
    if (region >= 0 && !recalls)
        more[count++] =
            gtm_operations_stamp(gtm_operations__cool_key(facts->intent->regions[region].name, key),
                                 text, now, GTM_STORE_ANY);
    if (ops->opts.cluster)
        more[count++] = gtm_operations_stamp(GTM_ORDERS_HEAD, text, now, plan->head);
    /* An emergency order that the store has not heard of yet must not undo this one. */
    if (ops->opts.cluster && !change->ended && strncmp(change->key, "region/", 7) == 0) {
        snprintf(ordered, sizeof(ordered), GTM_ORDERS_ORDERED "%s", change->key + 7);
        more[count++] = gtm_operations_stamp(ordered, text, now, GTM_STORE_ANY);
    }
    if (change->guarded && ops->opts.lead.guard(ops->opts.lead.ctx, &more[count++]))
        return GTM_ESTATE; /* another node leads, and does it */
    if (change->only_if && !change->guarded)
        more[count++] = *change->only_if;
    gtm_order_plan_names(plan, POLICY_RULE_OVERRIDDEN, broken);
    snprintf(why, sizeof(why), "%s%s%s%s", change->put.reason,
             broken[0] ? " [rules overridden: " : "", broken, broken[0] ? "]" : "");
    const struct gtm_audit_entry entry = {.time_ms = now,
                                          .who = change->put.owner,
                                          .role = change->role,
                                          .node = ops->node,
                                          .verb = change->verb,
                                          .subject = change->key,
                                          .why = why[0] ? why : NULL};
    struct announcement *a =
        gtm_memdup(&(struct announcement){.done = done, .arg = arg}, sizeof(*a));
    if (!a)
        return GTM_ENOMEM;
    announce(a, ops, change, broken, plan);
    if (recalls)
        gtm_operations__recall(ops->handle, change);
    const struct gtm_order_write put = {.key = change->key,
                                        .order = change->clear ? NULL : &change->put,
                                        .entry = &entry,
                                        .more = more,
                                        .more_count = count,
                                        .before = plan->had_before ? &plan->before : NULL,
                                        .ended = change->ended};
    int rc = gtm_operations__write(ops, &put, on_committed, a);
    if (rc)
        gtm_free(a);
    return rc;
}
