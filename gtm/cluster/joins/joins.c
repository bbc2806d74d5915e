/* SPDX-License-Identifier: Apache-2.0
 *
 * The module's hooks. See joins.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins_int.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/traffic/publish/publish.h"

#include <stdlib.h>
#include <sys/stat.h>

#define LOOK_MS 10000

static void on_host_change(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_joins *joins = arg;
    (void)entry;
    joins->hosts_changed = true;
}

static void stop(void *self)
{
    struct gtm_joins *joins = self;
    if (joins->watch)
        gtm_store_unwatch(joins->host->store, joins->watch);
    gtm_docs_close(&joins->docs);
    gtm_map_free(joins->revoked, NULL);
    gtm_json_free(joins->host_file);
    gtm_free(joins);
}

struct gtm_joins *gtm_joins_new(const struct gtm_host *host, const struct gtm_joins_opts *opts)
{
    struct gtm_joins *joins = gtm_calloc(1, sizeof(*joins));
    const struct gtm_node *node = host->now->node;
    if (!joins)
        return NULL;
    *joins = (struct gtm_joins){
        .host = host,
        .opts = *opts,
        .docs = {.store = host->store,
                 .module = "joins",
                 .pause_ms = LOOK_MS,
                 .clock = host->clock},
        .host_file = gtm_host_file_read(node->path, node->name),
        .watch = gtm_store_watch(host->store, GTM_HOST_KEY_PREFIX, on_host_change, joins),
        .hosts_changed = true,
        .revoked = gtm_map_new()};
    if (joins->watch && joins->revoked)
        return joins;
    stop(joins);
    return NULL;
}

/* Of the node's two certificates, the one that the host renews and that expires first. Either may
 * be the operator's own. */
static struct gtm_renewal read_renewal(const struct gtm_node *node)
{
    struct gtm_renewal api = gtm_renewal_read(node->api.cert);
    struct gtm_renewal client = gtm_renewal_read(node->etcd.cert);
    return client.automatic && (!api.automatic || client.cert.until_ms < api.cert.until_ms) ? client
                                                                                            : api;
}

/* The unit writes that file, because gtmd may not look at another user's process. */
static bool is_etcd_outdated(void)
{
    struct stat program;
    char *inode = NULL;
    size_t len = 0;
    bool outdated =
        gtm_fs_read("/run/gtm-etcd/inode", 32, &inode, &len, &(struct gtm_error){0}) == GTM_OK &&
        len > 0 && stat("/usr/bin/etcd", &program) == 0 &&
        strtoull(inode, NULL, 10) != program.st_ino;
    gtm_free(inode);
    return outdated;
}

static void second(void *self)
{
    struct gtm_joins *joins = self;
    const struct gtm_host *host = joins->host;
    uint64_t now_ms = gtm_mono_ms(host->clock);
    if (joins__count(joins, false) > 0)
        joins->opts.expect_guests(joins->opts.ctx, LOOK_MS);
    joins__keep_hosts(joins);
    joins__keep_issuers(joins, now_ms >= joins->next_ms);
    if (joins->passwords_due && host->lead.valid(host->lead.ctx, 0) &&
        host->knows_the_time(host->ctx))
        joins__replace_passwords(joins);
    if (now_ms < joins->next_ms)
        return;
    gtm_json_free(joins->host_file);
    joins->host_file = gtm_host_file_read(host->now->node->path, host->now->node->name);
    joins->next_ms = now_ms + LOOK_MS;
    joins->etcd_outdated = joins->host_file && is_etcd_outdated();
    joins->renewal = read_renewal(host->now->node);
    if (host->lead.valid(host->lead.ctx, 0) && host->knows_the_time(host->ctx))
        joins__tidy(joins);
}

static void problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_joins *joins = self;
    const struct gtm_renewal *have = &joins->renewal;
    char time[GTM_TIME_TEXT_BYTES];
    if (joins->etcd_outdated)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "RestartPending", "gtm-etcd.service",
                                  "as root on the node's host, and on one host at a time, run: "
                                  "systemctl restart gtm-etcd",
                                  0},
            "the host's member of etcd still runs the program that an upgrade has replaced");
    joins__issuer_problems(joins, list);
    if (!have->automatic || !have->issuer.until_ms)
        return;
    if (gtm_renewal_overdue(have, list->now_ms))
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, "RenewalFailing", "gtm-renew.timer",
                "as root on the node's host, run: gtmctl cert renew; then find out why the timer "
                "has "
                "not done that: systemctl status gtm-renew.timer gtm-renew.service",
                have->cert.until_ms - GTM_RENEWAL_OVERDUE_MS},
            "the host's certificates have not been renewed, and are valid only until %s",
            gtm_time_format(have->cert.until_ms, time));
    if (have->issuer.until_ms - list->now_ms <= GTM_RENEWAL_ISSUER_SOON_MS)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, "RenewalFailing", "host issuer",
                "in the cluster's folder, run for one host after the other: gtmctl node invite "
                "REGION=ADDRESS --new-issuer | ssh ADDRESS sudo gtmctl join - --yes",
                have->issuer.until_ms - GTM_RENEWAL_ISSUER_SOON_MS},
            "the host's certificates cannot be renewed beyond %s, when its issuer expires",
            gtm_time_format(have->issuer.until_ms, time));
}

static void metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_joins *joins = self;
    gtm_metrics_gauge(m, "gtm_join_tokens", (double)joins__count(joins, true),
                      "Join tokens that can still be used.");
    gtm_metrics_gauge(m, "gtm_revoked_issuers", (double)gtm_map_count(joins->revoked),
                      "Issuers of hosts that are revoked.");
    if (!joins->renewal.automatic)
        return;
    gtm_metrics_family(m, "gtm_host_certificate_expires_timestamp_seconds", "gauge",
                       "When the node's certificate, and the host issuer that renews it, expire.");
    gtm_metrics_sample(m, (double)joins->renewal.cert.until_ms / 1000, "kind", "node", NULL);
    gtm_metrics_sample(m, (double)joins->renewal.issuer.until_ms / 1000, "kind", "issuer", NULL);
}

const struct gtm_module gtm_joins_module = {.second = second,
                                            .problems = joins__host_problems,
                                            .problems_own = problems_own,
                                            .metrics = metrics,
                                            .stop = stop};
