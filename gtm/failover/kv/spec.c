/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes a group's members, classes and etcd clients from its configuration. See kv_int.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/failover/kv/copy.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define QUOTA_MIB   2048
#define IN_FLIGHT   64
#define LAG_MAX_MS  30000u
#define CONNECTIONS 64u

static char *url_of(const struct gtm_member *member, bool tls)
{
    char text[INET6_ADDRSTRLEN];
    if (member->dsn || !member->addresses_count)
        return gtm_strdup(member->dsn ? member->dsn : "");
    bool six = member->addresses[0].family == 6;
    inet_ntop(six ? AF_INET6 : AF_INET, member->addresses[0].addr, text, sizeof(text));
    return gtm_asprintf("http%s://%s%s%s:2379", tls ? "s" : "", six ? "[" : "", text,
                        six ? "]" : "");
}

static bool read_classes(struct kv_group *g, const struct gtm_json *list)
{
    char sha[GTM_SHA256_HEX_BYTES];
    struct gtm_buf all = {0};
    for (const struct gtm_json *c = gtm_json_first(list);
         gtm_json_as_str(c) && g->classes.count + 1 < KV_CLASSES_MAX; c = gtm_json_next(c)) {
        g->classes.prefixes[g->classes.count++] = gtm_json_as_str(c);
        gtm_buf_add(&all, gtm_json_as_str(c), strlen(gtm_json_as_str(c)) + 1);
    }
    g->classes.prefixes[g->classes.count++] = "";
    gtm_buf_addc(&all, '\n');
    bool good = !all.failed && gtm_sha256_hex(all.data, all.len, sha);
    if (good)
        snprintf(g->classes.layout, sizeof(g->classes.layout), "%.16s", sha);
    gtm_buf_fini(&all);
    return good;
}

bool kv_configure(struct kv_group *g, const struct gtm_group *group, const struct gtm_json *conf)
{
    const struct gtm_in_force *now = g->kvs->host->now;
    g->conf = gtm_json_copy(conf);
    g->members = gtm_calloc(group->members_count, sizeof(*g->members));
    const struct gtm_json *kv = gtm_json_get(g->conf, "kv");
    if (!g->conf || !g->members || !read_classes(g, gtm_json_get(kv, "classes")))
        return false;
    snprintf(g->name, sizeof(g->name), "%s", group->name);
    g->acks_all = group->mode == GTM_GROUP_SYNCHRONOUS;
    g->in_flight = (unsigned)gtm_json_i64(kv, "in_flight", IN_FLIGHT);
    g->quota_bytes = gtm_json_i64(kv, "quota_mib", QUOTA_MIB) << 20;
    g->lag_max_ms = group->has_rpo ? group->rpo_ms : LAG_MAX_MS;
    for (size_t i = 0; i < group->members_count; i++) {
        struct kv_member *m = &g->members[g->members_count++];
        m->group = g;
        snprintf(m->name, sizeof(m->name), "%s", group->members[i].name);
        snprintf(m->region, sizeof(m->region), "%s",
                 now->intent->regions[group->members[i].region].name);
        m->near = now->node->region && strcmp(m->region, now->node->region) == 0;
        m->is_copy = group->members[i].async;
        g->voters += !m->is_copy;
        m->url = url_of(&group->members[i], gtm_json_get(kv, "tls") != NULL);
        m->copy = m->is_copy ? kv_copy_new(m) : NULL;
        if (!m->url || (m->is_copy && !m->copy))
            return false;
    }
    if (!g->voters)
        snprintf(g->conf_error, sizeof(g->conf_error),
                 "all its members are copies: take async: true from those that are its etcd");
    return true;
}

/* Files lie where those of monitors do: beside the node file, or without a cluster beside the
 * cluster file. */
static bool find_files(const struct gtm_node *node, const char *const names[4], char *ret[4])
{
    char *dir =
        gtm_fs_dirname(!node->has_etcd && node->cluster_file ? node->cluster_file : node->path);
    bool good = dir != NULL;
    for (int i = 0; i < 4 && good; i++) {
        ret[i] = names[i] ? gtm_fs_join(dir, names[i]) : NULL;
        good = !names[i] || ret[i];
    }
    gtm_free(dir);
    return good;
}

static bool connect_member(struct kv_member *m, const struct gtm_json *conf, struct gtm_error *err)
{
    const struct gtm_host *host = m->group->kvs->host;
    const struct gtm_json *kv = gtm_json_get(m->group->conf, "kv"), *tls = gtm_json_get(kv, "tls");
    const char *shared = gtm_json_str(gtm_json_get(kv, "password"), "file", NULL);
    const char *const names[4] = {gtm_json_str(tls, "ca", NULL), gtm_json_str(tls, "cert", NULL),
                                  gtm_json_str(tls, "key", NULL),
                                  gtm_json_str(gtm_json_get(conf, "password"), "file", shared)};
    char *files[4] = {0};
    gtm_error_nomem(err);
    if (find_files(host->now->node, names, files)) {
        struct etcdc_opts opts = {.loop = host->loop,
                                  .endpoints = (const char *const[]){m->url},
                                  .endpoints_count = 1,
                                  .ca = files[0],
                                  .cert = files[1],
                                  .key = files[2],
                                  .user = gtm_json_str(kv, "user", NULL),
                                  .password_file = files[3],
                                  .call_ms = KV_CALL_MS,
                                  .files_later = true,
                                  .connections = CONNECTIONS};
        m->client = etcdc_new(&opts, err);
        m->status_client = m->client ? etcdc_new(&opts, err) : NULL;
        if (m->status_client && !m->group->preflight)
            m->group->preflight = kv_preflight_new(m->group, files);
    }
    for (int i = 0; i < 4; i++)
        gtm_free(files[i]);
    return m->status_client != NULL;
}

bool kv_connect(struct kv_group *g)
{
    const struct gtm_json *conf = gtm_json_first(gtm_json_get(g->conf, "members"));
    for (size_t i = 0; i < g->members_count; i++, conf = gtm_json_next(conf)) {
        struct kv_member *m = &g->members[i];
        struct gtm_error err = {0};
        if (strncmp(m->url, "http", 4) != 0 || strchr(m->url, '@'))
            gtm_error_set(&err, GTM_EINVAL, "it needs addresses, or dsn: https://HOST:PORT");
        else if (connect_member(m, conf, &err))
            continue;
        snprintf(g->conf_error, sizeof(g->conf_error), "member %s: %.400s", m->name, err.text);
        return false;
    }
    return true;
}
