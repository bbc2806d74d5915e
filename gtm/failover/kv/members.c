/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks the status of members: who answers, who leads, and which cluster each belongs to. Nothing
 * is sent to one whose cluster is not the group's. See kv_int.h.
 */
#include "gtm/base/map.h"
#include "gtm/failover/kv/kv_int.h"

#include <stdio.h>
#include <string.h>

#define COPY_CHECK_MS 1000u
#define PROBE_MS      5000u
#define SILENT_MS     1000u /* during a check that takes longer, the member counts as away */
#define SLOW_TRIPS    20u   /* a check that timed out, and the next on a new connection */
#define DEPOSED_MS    200u  /* the same for acks, of one that has missed an election */

/* --- which cluster --- */

/* Returns the cluster id of most members; or of all that answer, once each has been asked. It stays
 * while they are away. */
static uint64_t likely_cluster(const struct kv_group *g, bool *ret_by_most)
{
    uint64_t only = 0;
    bool one = true;
    for (size_t i = 0; i < g->members_count; i++) {
        const struct kv_member *m = &g->members[i];
        size_t alike = 0;
        if (m->is_copy)
            continue;
        one &= m->checked;
        if (!m->answers)
            continue;
        for (size_t k = 0; k < g->members_count; k++)
            alike += !g->members[k].is_copy && g->members[k].answers &&
                     g->members[k].cluster_id == m->cluster_id;
        *ret_by_most = alike * 2 > g->voters;
        if (*ret_by_most)
            return m->cluster_id;
        one &= !only || only == m->cluster_id;
        only = m->cluster_id;
    }
    return g->cluster_id || !one ? g->cluster_id : only;
}

static void update_cluster(struct kv_group *g)
{
    const struct gtm_host *host = g->kvs->host;
    const struct gtm_kvs_opts *opts = &g->kvs->opts;
    uint64_t own = host->in_cluster ? opts->own_cluster(opts->ctx) : 0;
    g->own_etcd_member = NULL;
    for (size_t i = g->members_count; own && i-- > 0;)
        if (g->members[i].cluster_id == own && !g->members[i].is_copy)
            g->own_etcd_member = &g->members[i];
    bool by_most = false;
    uint64_t id =
        g->own_etcd_member || (host->in_cluster && !own) ? 0 : likely_cluster(g, &by_most);
    g->agreed = by_most || (g->agreed && id == g->cluster_id);
    if (id != g->cluster_id) {
        g->lease.id = 0;
        g->heads.count = 0;
        kv_tail_stop(&g->tail);
    }
    g->cluster_id = id;
}

/* A member names a new leader a round trip or two before it shows the new term. So within a term,
 * the leader that was named last counts. */
static void update_leader(struct kv_group *g)
{
    const struct kv_member *best = NULL;
    for (const struct kv_member *m = g->members; m < g->members + g->members_count; m++)
        if (kv_is_up(m) && (!best || m->term > best->term ||
                            (m->term == best->term && m->named_ms > best->named_ms)))
            best = m;
    bool news = best && (best->term != g->term || best->leader != g->leader);
    g->leader = best ? best->leader : 0;
    g->elections += news;
    if (best) {
        g->term = best->term;
        g->led_ms = kv_now_ms(g);
    }
    /* What was on its way to the last leader is lost, and nobody says so. */
    for (struct kv_call *c = g->calls; c && news; c = c->next)
        gtm_timer_soon(c->timer, 0);
}

static const char *why_wrong_cluster(const struct kv_member *m)
{
    const struct gtm_kvs *kvs = m->group->kvs;
    const char *name;
    void *value;
    if (kvs->host->in_cluster && m->cluster_id == kvs->opts.own_cluster(kvs->opts.ctx))
        return "it is gtm's own etcd: name another";
    if (!m->is_copy)
        return m->cluster_id == m->group->cluster_id ? NULL
               : m->group->cluster_id || m->group->own_etcd_member
                   ? "it is of another etcd cluster than the other members: correct its address"
                   : "the members have not yet shown that they are one etcd cluster";
    for (size_t it = 0; gtm_map_next(kvs->groups, &it, &name, &value);)
        if (((const struct kv_group *)value)->cluster_id == m->cluster_id)
            return "it is the etcd of a group, not a copy: give it an empty etcd of its own";
    return NULL;
}

static bool is_silent(const struct kv_member *m, unsigned for_ms)
{
    return m->checking && kv_now_ms(m->group) - m->asked_ms > for_ms + m->round_trip_ms;
}

bool kv_may_be_slow(const struct kv_member *m)
{
    return (!m->answers || is_silent(m, SILENT_MS)) &&
           kv_now_ms(m->group) - m->heard_ms < SLOW_TRIPS * m->round_trip_ms;
}

static bool is_behind(const struct kv_member *m)
{
    return m->leader != m->group->leader;
}

bool kv_is_awaited(const struct kv_member *m)
{
    return !m->is_copy && kv_is_usable(m) && !is_silent(m, is_behind(m) ? DEPOSED_MS : SILENT_MS) &&
           !m->refusal[0] && m->heard_ms - m->led_ms < SILENT_MS;
}

const char *kv_why_down(const struct kv_member *m)
{
    if (!m->answers)
        return m->checked ? m->error : "it was not asked yet";
    if (is_silent(m, SILENT_MS))
        return "it has fallen silent";
    if (why_wrong_cluster(m))
        return why_wrong_cluster(m);
    if (m->learner)
        return "it is a learner: etcdctl member promote ID";
    if (m->refusal[0])
        return m->refusal;
    if (!m->leader)
        return "it has no leader";
    return m->is_copy || m->group->agreed
               ? NULL
               : "most members have not answered yet, so it may be of another etcd cluster";
}

bool kv_is_usable(const struct kv_member *m)
{
    return m->answers && !m->learner && !why_wrong_cluster(m);
}

bool kv_is_up(const struct kv_member *m)
{
    return !m->is_copy && !kv_why_down(m);
}

/* --- status checks --- */

static void on_probe(void *arg, const struct etcdc_answer *answer)
{
    struct kv_member *m = arg;
    m->probing = false;
    if (answer->code == ETCDC_OK)
        m->refusal[0] = '\0';
    else if (answer->code == ETCDC_E_AUTH || answer->code == ETCDC_E_DENIED ||
             answer->code == ETCDC_E_VERSION || answer->code == ETCDC_E_CORRUPT)
        snprintf(m->refusal, sizeof(m->refusal), "%s", answer->text);
}

/* A status needs no right to any key, so only a read shows whether this user has access. */
static void probe_access(struct kv_member *m)
{
    uint64_t now_ms = kv_now_ms(m->group);
    if (m->probing || !kv_is_usable(m) || (m->probed_ms && now_ms - m->probed_ms < PROBE_MS))
        return;
    m->probed_ms = now_ms;
    m->probing = etcdc_range(m->client, etcdc_str(KV_CURSOR_KEY), etcdc_bytes(NULL, 0), 1, 0,
                             ETCDC_SERIALIZABLE | ETCDC_COUNT_ONLY, on_probe, m) == ETCDC_OK;
}

static void take_status(struct kv_member *m, const struct etcdc_status *status)
{
    uint64_t now_ms = kv_now_ms(m->group), took_ms = now_ms - m->asked_ms;
    if (!m->answers || m->cluster_id != status->header.cluster_id ||
        status->header.raft_term < m->term) {
        m->is_new = true;
        m->probed_ms = 0;
        m->revision = 0;
        m->round_trip_ms = took_ms;
    }
    /* The way there and back, not the waiting: down at once, up slowly. */
    m->round_trip_ms = took_ms <= m->round_trip_ms ? took_ms : m->round_trip_ms + 1;
    m->heard_ms = now_ms;
    m->cluster_id = status->header.cluster_id;
    m->id = status->header.member_id;
    m->term = status->header.raft_term;
    m->named_ms = status->leader != m->leader ? now_ms : m->named_ms;
    m->leader = status->leader;
    m->led_ms = m->leader ? now_ms : m->led_ms;
    m->learner = status->learner;
    m->db_bytes = status->db_bytes;
    m->no_space = strstr(status->alarms, "NOSPACE") != NULL;
    /* A poll may have overtaken it; but an etcd that lost its data has really gone back. */
    if (status->header.revision > m->revision || m->polled_ms + KV_CALL_MS < m->asked_ms)
        m->revision = status->header.revision;
}

/* Lets calls go to members that have come back. This must follow update_cluster: calls under way
 * would otherwise go to whichever cluster answers there. */
static void admit_members(struct kv_group *g)
{
    for (struct kv_member *m = g->members; m < g->members + g->members_count; m++) {
        if (!m->is_new || !kv_is_usable(m))
            continue;
        etcdc_expect_cluster(m->client, m->cluster_id);
        m->is_new = false;
    }
}

static void on_status(void *arg, const struct etcdc_status *status)
{
    struct kv_member *m = arg;
    bool answers = status->code == ETCDC_OK && status->header.cluster_id;
    if (answers)
        take_status(m, status);
    else
        snprintf(m->error, sizeof(m->error), "%s", status->code ? status->text : "it is no etcd");
    if (answers != m->answers || !m->checked)
        m->since_ms = kv_wall_ms(m->group);
    m->answers = answers;
    m->checked = true;
    m->checking = false;
    update_cluster(m->group);
    admit_members(m->group);
    update_leader(m->group);
    probe_access(m);
    kv_writes_acked(m->group);
    if (m->group->move.state != KV_MOVE_IDLE)
        kv_move_advance(m->group);
}

void kv_members_check(struct kv_group *g, unsigned every_ms)
{
    uint64_t now_ms = kv_now_ms(g);
    for (size_t i = 0; i < g->members_count; i++) {
        struct kv_member *m = &g->members[i];
        if (m->checking ||
            (m->checked && now_ms - m->asked_ms < (m->is_copy ? COPY_CHECK_MS : every_ms)))
            continue;
        if (m->cluster_id && (!m->answers || !m->leader)) /* whoever is there now, with any term */
            etcdc_expect_cluster(m->status_client, 0);
        m->asked_ms = now_ms;
        m->checking = etcdc_status(m->status_client, 0, on_status, m) == ETCDC_OK;
    }
}

/* --- whom to ask --- */

/* Lower is better. */
static uint64_t rank(const struct kv_member *m)
{
    return (is_behind(m) ? UINT64_C(1) << 41 : 0) + (m->near ? 0 : UINT64_C(1) << 40) +
           (m->round_trip_ms << 8) + (uint64_t)(m - m->group->members);
}

static bool is_candidate(const struct kv_member *m, bool up)
{
    return up ? kv_is_up(m) : !m->is_copy && kv_is_usable(m) && m->group->agreed;
}

struct kv_member *kv_pick_member(const struct kv_group *g, unsigned n)
{
    for (int up = 1; up >= 0; up--) {
        unsigned count = 0;
        for (size_t i = 0; i < g->members_count; i++)
            count += is_candidate(&g->members[i], up);
        for (size_t i = 0; i < g->members_count && count; i++) {
            unsigned better = 0;
            for (size_t k = 0; k < g->members_count; k++)
                better +=
                    rank(&g->members[k]) < rank(&g->members[i]) && is_candidate(&g->members[k], up);
            if (better == n % count && is_candidate(&g->members[i], up))
                return &g->members[i];
        }
    }
    return NULL;
}

struct kv_member *kv_any_member(const struct kv_group *g)
{
    for (size_t i = 0; i < g->members_count; i++)
        if (!g->members[i].is_copy && kv_is_usable(&g->members[i]))
            return &g->members[i];
    return NULL;
}

struct kv_member *kv_leader(const struct kv_group *g)
{
    for (size_t i = 0; i < g->members_count && g->leader; i++)
        if (g->members[i].id == g->leader && kv_is_up(&g->members[i]))
            return &g->members[i];
    return NULL;
}

uint64_t kv_longest_trip_ms(const struct kv_group *g)
{
    uint64_t longest_ms = 0;
    for (size_t i = 0; i < g->members_count; i++)
        if (g->members[i].round_trip_ms > longest_ms && kv_is_up(&g->members[i]))
            longest_ms = g->members[i].round_trip_ms;
    return longest_ms;
}
