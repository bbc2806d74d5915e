/* SPDX-License-Identifier: Apache-2.0
 *
 * See members.h.
 */
#include "gtm/cluster/members.h"

#include "gtm/base/loop.h"
#include "gtm/model/tables/node.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ROUND_MS     10000u
#define AGAIN_MS     1000u /* after a first failure */
#define FAILURES_BAD 2     /* one may be a pause */

/* What a server says about itself is an answer, also "you may not ask that". A failed TLS
 * handshake has the same code as that, and is none. */
static bool is_away(const struct gtm_etcd_member *member, const struct etcdc_status *status)
{
    if (status->code == ETCDC_E_DENIED)
        return gtm_paths_get(member->all->paths, member->url)->failures > 0;
    return status->code == ETCDC_E_CLUSTER_CHANGED || status->code == ETCDC_E_VERSION ||
           status->code == ETCDC_E_CONNECT || status->code == ETCDC_E_TIMEOUT ||
           status->code == ETCDC_E_UNAVAILABLE || status->code == ETCDC_E_NO_LEADER ||
           status->code == ETCDC_E_PROTOCOL || status->code == ETCDC_E_STALE_MEMBER;
}

static void take_status(struct gtm_etcd_member *member, const struct etcdc_status *status)
{
    uint64_t took_ms = gtm_mono_ms(member->all->clock) - member->asked_ms + 1;
    member->db_bytes = status->db_bytes;
    member->id = status->header.member_id;
    member->leads = status->leader && status->leader == member->id;
    member->learner = status->learner;
    if (status->leader)
        member->all->leader = status->leader;
    if (!member->round_trip_ms || took_ms < member->round_trip_ms)
        member->round_trip_ms = took_ms;
}

static void on_status(void *arg, const struct etcdc_status *status)
{
    struct gtm_etcd_member *member = arg;
    bool cut_off = status->code == ETCDC_OK && !status->leader;
    bool moved = member->moved;
    member->asking = member->moved = false;
    if (moved)
        return;
    member->leads = false;
    if (status->code == ETCDC_OK)
        take_status(member, status);
    bool fails = cut_off || is_away(member, status);
    if (!member->steady_ms || fails != (member->failures > 0))
        member->steady_ms = gtm_mono_ms(member->all->clock);
    if (!fails) {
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
        member->asked_ms = gtm_mono_ms(members->clock);
        if (etcdc_status(members->client, i, on_status, member) != ETCDC_OK)
            member->asking = false; /* no memory: the next round */
    }
    gtm_timer_start(members->timer, ROUND_MS / members->count);
}

void gtm_members_follow(struct gtm_members *members)
{
    struct etcdc_endpoint_info info[ETCDC_ENDPOINTS_MAX];
    const struct gtm_members old = *members;
    members->count = etcdc_endpoints(members->client, info, ETCDC_ENDPOINTS_MAX);
    members->next = 0;
    for (size_t i = 0; i < members->count; i++) {
        struct gtm_etcd_member *member = &members->members[i];
        *member = (struct gtm_etcd_member){.all = members, .url = info[i].url};
        for (size_t k = 0; members->count > 1 && k < old.count; k++)
            if (old.members[k].url == member->url)
                *member = old.members[k];
        member->asking = member->moved = old.members[i].asking;
        if (!member->steady_ms && old.count > 0)
            members->next = i;
    }
    if (members->count > 1) /* of the only one the client knows everything */
        gtm_timer_start(members->timer, old.count > 0 ? 0 : ROUND_MS / members->count);
    else
        gtm_timer_stop(members->timer);
}

int gtm_members_start(struct gtm_members *members, struct gtm_loop *loop, struct etcdc *client,
                      const struct gtm_clock *clock, const struct gtm_node_etcd *etcd)
{
    members->client = client;
    members->clock = clock;
    members->timer = gtm_timer_new(loop, on_timer, members);
    const struct gtm_http_tls tls = {.ca = etcd->ca, .cert = etcd->cert, .key = etcd->key};
    members->paths = gtm_paths_new(loop, clock, &tls);
    members->peers = gtm_etcd_peers_new(loop, clock, &tls);
    if (!members->timer || !members->paths)
        return GTM_ENOMEM;
    gtm_members_follow(members);
    return GTM_OK;
}

void gtm_members_stop(struct gtm_members *members)
{
    gtm_timer_free(members->timer);
    members->timer = NULL;
    gtm_paths_free(members->paths);
    members->paths = NULL;
    gtm_etcd_peers_free(members->peers);
    members->peers = NULL;
}

const struct gtm_etcd_member *gtm_members_away(const struct gtm_members *members, size_t endpoint)
{
    const struct gtm_etcd_member *member = &members->members[endpoint];
    return endpoint < members->count && member->failures >= FAILURES_BAD ? member : NULL;
}

void gtm_members_second(struct gtm_members *members)
{
    for (size_t i = 0; i < members->count; i++)
        if (strncmp(members->members[i].url, "https:", 6) == 0)
            gtm_paths_want(members->paths, members->members[i].url, GTM_PATHS_EVERY_MS);
    gtm_paths_round(members->paths);
    gtm_etcd_peers_second(members->peers, members->members[members->next].url,
                          etcdc_token(members->client));
}

bool gtm_members_steady(const struct gtm_etcd_member *member)
{
    return member->steady_ms &&
           gtm_mono_ms(member->all->clock) - member->steady_ms >= GTM_PATHS_BROKEN_MS;
}

void gtm_members_tell(const struct gtm_members *members, bool first_is_local,
                      struct gtm_json *entry)
{
    struct gtm_json *unreached = NULL;
    char id[24];
    snprintf(id, sizeof(id), "%" PRIx64, members->members[0].id);
    if (first_is_local && members->members[0].id)
        gtm_json_add_str(entry, "etcd_member", id);
    for (size_t i = 0; i < members->count; i++) {
        const struct gtm_etcd_member *member = &members->members[i];
        const struct gtm_path *path = gtm_paths_get(members->paths, member->url);
        if (!path->broken && !(member->failures > FAILURES_BAD && gtm_members_steady(member)))
            continue;
        unreached = unreached ? unreached : gtm_json_add_object(entry, "etcd_unreached");
        gtm_json_add_str(unreached, member->url, path->broken ? path->why : member->why);
    }
}

bool gtm_members_answers(const struct gtm_members *members, const char *url)
{
    bool all = true;
    for (size_t i = 0; members->count > 1 && i < members->count; i++) {
        const struct gtm_etcd_member *member = &members->members[i];
        bool answers = !member->failures && gtm_members_steady(member);
        if (strcmp(member->url, url) == 0)
            return answers;
        all &= answers;
    }
    return all;
}
