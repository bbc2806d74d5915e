/* SPDX-License-Identifier: Apache-2.0
 *
 * The provider `metric`: it calls nobody. The floor is published as gtm_fleet_floor by who gives
 * the orders, and an autoscaler reads it there; so the floor is all that is known here.
 */
#include "gtm/base/mem.h"
#include "gtm/providers/provider_int.h"

#define LOOK_MS 60000 /* nothing changes but by an order */

static int check(struct gtm_provider *provider, gtm_act_done_fn *done, void *arg)
{
    struct gtm_act *act = (struct gtm_act *)provider;
    int rc = gtm_act_begin(act, done, arg);
    if (rc == GTM_OK)
        gtm_act_succeed(act);
    return rc;
}

static int look(struct gtm_provider *provider, bool ceilings, gtm_act_done_fn *done, void *arg)
{
    (void)ceilings;
    return check(provider, done, arg);
}

static int order(struct gtm_provider *provider, const struct gtm_act_order *order,
                 gtm_act_done_fn *done, void *arg)
{
    int rc = check(provider, done, arg);
    if (rc == GTM_OK)
        ((struct gtm_act *)provider)->seen.floor = order->release ? GTM_ACT_UNKNOWN : order->floor;
    return rc;
}

static void metric_close(struct gtm_provider *provider)
{
    gtm_act_fini((struct gtm_act *)provider);
    gtm_free(provider);
}

static int set_up(struct gtm_act *act, const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    (void)opts;
    (void)err;
    act->provider.look_ms = LOOK_MS;
    gtm_utf8_format(act->seen.autoscaler, sizeof(act->seen.autoscaler),
                    "who reads gtm_fleet_floor");
    return GTM_OK;
}

const struct gtm_provider_type gtm_metric_type = {
    .bytes = sizeof(struct gtm_act), .ops = {look, check, order, metric_close}, .set_up = set_up};
