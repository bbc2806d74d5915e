/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtm/failover/kv needs of the daemon.
 */
#include "gtm/coord/store_etcd.h"
#include "gtm/daemon/daemon.h"
#include "policies/failover/drill.h"

#include <stdio.h>
#include <string.h>

static uint64_t own_cluster(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(d->store, &info);
    return info.cluster_id;
}

/* From the first user on whom an order moves away: an operator's, a failover's or a drill's. */
static bool drained(void *ctx, const char *region)
{
    const struct gtmd *d = ctx;
    const struct gtm_facts *facts = gtm_state_facts(d->state);
    char key[GTM_ORDER_KEY_BYTES];
    int index = facts ? gtm_intent_region(facts->intent, region) : -1;
    if (index < 0 || !gtm_order_key_of("region", region, key))
        return false;
    const struct gtm_order *order = gtm_orders_get(&facts->orders, key);
    return facts->shifted[index] > 0 ||
           (order && (order->admin == GTM_ADMIN_DRAIN || order->admin == GTM_ADMIN_DOWN));
}

/* Does the operation that has this subject go on, and leave that region? */
static bool runs_from(const struct gtmd *d, const char *subject, const char *region,
                      struct gtm_operation *ret)
{
    char id[GTM_OPERATION_ID_BYTES];
    int64_t revision;
    return gtm_journal_running(d->store, subject, id) &&
           gtm_journal_get(d->store, id, ret, &revision, NULL) == GTM_OK &&
           ret->state == GTM_OPERATION_RUNNING && strcmp(ret->from, region) == 0;
}

/* Only read: none of them knows of it, or waits. */
static bool announced(void *ctx, const char *region)
{
    const struct gtmd *d = ctx;
    struct gtm_operation op;
    char subject[sizeof(op.subject)];
    snprintf(subject, sizeof(subject), GTM_REGION_SUBJECT "%.63s", region);
    return (runs_from(d, GTM_DRILL_SUBJECT, region, &op) && policy_drill_will_drain(&op)) ||
           (runs_from(d, subject, region, &op) && gtm_region_machine(&op) == &repl_evacuation) ||
           gtm_plans_will_shift(d->plans, region);
}

int gtmd__start_kvs(struct gtmd *d)
{
    d->kvs = gtm_kvs_new(&(struct gtm_kvs_opts){.loop = d->loop,
                                                .clock = &d->common,
                                                .now = &d->now,
                                                .in_cluster = d->cluster != NULL,
                                                .own_cluster = own_cluster,
                                                .drained = drained,
                                                .announced = announced,
                                                .begun = gtmd_begun,
                                                .serves = gtmd__serves,
                                                .ctx = d});
    return d->kvs ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
