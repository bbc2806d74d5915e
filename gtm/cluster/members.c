/* SPDX-License-Identifier: Apache-2.0
 *
 * See members.h.
 */
#include "gtm/cluster/members.h"

#include "gtm/base/loop.h"

#include <stdio.h>

#define ROUND_MS     10000u
#define AGAIN_MS     1000u /* after a first failure */
#define FAILURES_BAD 2     /* one may be a pause */

/* What a server says about itself is an answer, also "you may not ask that". */
static bool is_away(const struct etcdc_status *status)
{
    return status->code == ETCDC_E_CONNECT || status->code == ETCDC_E_TIMEOUT ||
           status->code == ETCDC_E_UNAVAILABLE || status->code == ETCDC_E_NO_LEADER ||
           status->code == ETCDC_E_PROTOCOL || status->code == ETCDC_E_STALE_MEMBER;
}

static void on_status(void *arg, const struct etcdc_status *status)
{
    struct gtm_etcd_member *member = arg;
    bool cut_off = status->code == ETCDC_OK && !status->leader;
    member->asking = false;
    if (status->code == ETCDC_OK)
        member->db_bytes = status->db_bytes;
    if (!cut_off && !is_away(status)) {
        member->failures = 0;
        return;
    }
    if (member->failures++ == 0) {
        member->since_ms = gtm_wall_ms(member->all->clock);
        member->all->next = (size_t)(member - member->all->members);
        if (member->all->timer)
            gtm_timer_start(member->all->timer, AGAIN_MS);
    }
    snprintf(member->why, sizeof(member->why), "%s",
             cut_off                         ? "it has no leader"
             : status->text && *status->text ? status->text
                                             : etcdc_text(status->code));
}

static void on_timer(void *arg)
{
    struct gtm_members *members = arg;
    size_t i = members->next;
    struct gtm_etcd_member *member = &members->members[i];
    members->next = (i + 1) % members->count;
    if (!member->asking) {
        member->asking = true;
        if (etcdc_status(members->client, i, on_status, member) != ETCDC_OK)
            member->asking = false; /* no memory: the next round */
    }
    gtm_timer_start(members->timer, ROUND_MS / members->count);
}

int gtm_members_start(struct gtm_members *members, struct gtm_loop *loop, struct etcdc *client,
                      const struct gtm_clock *clock)
{
    struct etcdc_endpoint_info info[ETCDC_ENDPOINTS_MAX];
    members->client = client;
    members->clock = clock;
    members->count = etcdc_endpoints(client, info, ETCDC_ENDPOINTS_MAX);
    members->timer = gtm_timer_new(loop, on_timer, members);
    if (!members->timer)
        return GTM_ENOMEM;
    for (size_t i = 0; i < members->count; i++)
        members->members[i].all = members;
    if (members->count > 1) /* of the only one the client knows everything */
        gtm_timer_start(members->timer, ROUND_MS / members->count);
    return GTM_OK;
}

void gtm_members_stop(struct gtm_members *members)
{
    gtm_timer_free(members->timer);
    members->timer = NULL;
}

const struct gtm_etcd_member *gtm_members_away(const struct gtm_members *members, size_t endpoint)
{
    const struct gtm_etcd_member *member = &members->members[endpoint];
    return endpoint < members->count && member->failures >= FAILURES_BAD ? member : NULL;
}
