/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks ahead of time what the open connections to a group's members hide: certificates that
 * expire, and a path that takes no new connection. See kv_int.h.
 */
#include "gtm/base/credentials.h"
#include "gtm/base/etcd_peers.h"
#include "gtm/base/mem.h"
#include "gtm/failover/kv/kv_int.h"

#include <stdio.h>

#define ROUND_MS     1000u
#define FILES_ROUNDS 10u

struct kv_preflight {
    const struct kv_group *group;
    struct gtm_timer *timer;
    struct gtm_paths *paths;
    struct gtm_etcd_peers *peers;
    unsigned rounds;
    char *ca, *cert;
    struct gtm_expiry own;
    int64_t expires_ms[]; /* by member; kept while it is away */
};

static void on_round(void *arg)
{
    struct kv_preflight *s = arg;
    const struct kv_group *g = s->group;
    gtm_timer_start(s->timer, ROUND_MS);
    if (!g->runs)
        return;
    if (s->rounds++ % FILES_ROUNDS == 0)
        s->own = gtm_expiry_of(s->cert, s->ca);
    /* One that does not answer is KvMemberAway, and its failures are forgotten. */
    for (size_t i = 0; i < g->members_count; i++) {
        const struct kv_member *m = &g->members[i];
        int64_t expires_ms = gtm_paths_get(s->paths, m->url)->expires_ms;
        s->expires_ms[i] = expires_ms ? expires_ms : s->expires_ms[i];
        if (m->answers)
            gtm_paths_want(s->paths, m->url, GTM_PATHS_EVERY_MS);
    }
    gtm_paths_round(s->paths);
    const struct kv_member *m = kv_pick_member(g, s->rounds);
    if (m)
        gtm_etcd_peers_second(s->peers, m->url, etcdc_token(m->status_client));
}

static void add_member(const struct kv_preflight *s, size_t i, struct gtm_problem_list *list)
{
    const struct kv_member *m = &s->group->members[i];
    const struct gtm_path *path = gtm_paths_get(s->paths, m->url);
    char subject[2 * KV_NAME_BYTES + 8], what[KV_NAME_BYTES + 40];
    snprintf(subject, sizeof(subject), "group/%s/%s", s->group->name, m->name);
    snprintf(what, sizeof(what), "the certificate of etcd member %s", m->name);
    const struct gtm_problem like = {
        .severity = m->is_copy ? GTM_PROBLEM_WARNING : GTM_PROBLEM_CRITICAL,
        .subject = subject,
        .hint = "renew the member's certificate and its peer certificate, and install them on its "
                "host"};
    gtm_problem_add_expiry(list, &like, what, s->expires_ms[i]);
    if (path->broken && m->answers)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "MemberUnreachable", subject,
                                              gtm_path_hint(path->why), 0},
                        "this node loses %s when its open connections end: it cannot make a new "
                        "one to %s (%s)",
                        m->name, m->url, path->why);
}

void kv_preflight_problems(const struct kv_preflight *s, struct gtm_problem_list *list)
{
    char subject[KV_NAME_BYTES + 8];
    if (!s)
        return;
    snprintf(subject, sizeof(subject), "group/%s", s->group->name);
    struct gtm_problem like = {
        .severity = GTM_PROBLEM_CRITICAL, .subject = subject, .hint = GTM_HINT_RENEW_CA};
    gtm_problem_add_expiry(list, &like, "the CA or an intermediate in kv.tls", s->own.ca_ms);
    like.hint = "renew the certificate; gtmd takes the new files without a restart";
    gtm_problem_add_expiry(list, &like, "the certificate in kv.tls", s->own.cert_ms);
    for (size_t i = 0; i < s->group->members_count; i++)
        add_member(s, i, list);
    gtm_etcd_peers_problems(s->peers, s->expires_ms, s->group->members_count, list);
}

struct kv_preflight *kv_preflight_new(const struct kv_group *g, char *const files[3])
{
    const struct gtm_host *host = g->kvs->host;
    const struct gtm_http_tls tls = {.ca = files[0], .cert = files[1], .key = files[2]};
    struct kv_preflight *s = gtm_calloc(1, sizeof(*s) + g->members_count * sizeof(*s->expires_ms));
    if (!s)
        return NULL;
    s->group = g;
    s->ca = tls.ca ? gtm_strdup(tls.ca) : NULL;
    s->cert = tls.cert ? gtm_strdup(tls.cert) : NULL;
    s->paths = gtm_paths_new(host->loop, host->common, &tls);
    s->peers = gtm_etcd_peers_new(host->loop, host->common, &tls);
    s->timer = gtm_timer_new(host->loop, on_round, s);
    if (s->timer)
        gtm_timer_start(s->timer, ROUND_MS);
    return s;
}

void kv_preflight_free(struct kv_preflight *s)
{
    if (!s)
        return;
    gtm_timer_free(s->timer);
    gtm_paths_free(s->paths);
    gtm_etcd_peers_free(s->peers);
    gtm_free(s->ca);
    gtm_free(s->cert);
    gtm_free(s);
}
