/* SPDX-License-Identifier: Apache-2.0
 *
 * Who must hear that a new configuration is in force: gtm/config loads it, and calls these at the
 * steps of a job (struct gtm_reload_calls). See daemon.h.
 *
 *     begins ► accept (certificates are read, and may refuse) ► use (certificates, the shared
 *     cookie) ► installed (probes, cluster, secondaries, primaries) ► ended (the node serves;
 *     tokens of heartbeats, the service manager) ► told
 */
#include "gtm/daemon/daemon.h"

#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer.h"
#include "gtm/zones/records/records.h"

#include <stdio.h>

struct gtm_reload_beside {
    struct gtm_certificate_files certificates;
};

static void begins(void *ctx)
{
    gtmd_tell_reload(ctx, false);
}

/* Helper thread: of the daemon only the ends of certificates are read, which is fine anywhere. */
static struct gtm_reload_beside *accept_files(void *ctx, const struct gtm_node *node,
                                              struct gtm_diags *refused)
{
    const struct gtmd *d = ctx;
    struct gtm_reload_beside *beside = gtm_calloc(1, sizeof(*beside));
    if (beside)
        gtm_certificates_read(&beside->certificates, node, ~0u);
    if (beside && refused)
        gtm_certificates_check(&d->certificates, &beside->certificates, d->node_path, refused);
    if (!beside && refused)
        gtm_diags_add(refused, GTM_SEV_ERROR, d->node_path, 0, 0, "no memory for the certificates");
    return beside;
}

static void drop(struct gtm_reload_beside *beside)
{
    if (beside)
        gtm_certificates_fini(&beside->certificates);
    gtm_free(beside);
}

static void use(void *ctx, struct gtm_reload_beside *beside, bool node_read)
{
    struct gtmd *d = ctx;
    struct gtm_certificate_files none = {0};
    if (node_read) {
        gtm_faults_clear(d->faults, GTMD_NODE_FILE_WRONG, NULL);
        (void)gtmd__share_cookie(d); /* without memory cookies go by a secret of this node */
    }
    gtm_certificates_use(d, beside ? &beside->certificates : &none);
}

static void installed(void *ctx, enum gtm_reload_news news)
{
    struct gtmd *d = ctx;
    gtmd__kept_installed(d);
    if (news == GTM_RELOAD_NEWS_ALL) {
        gtmd_probe(d);
        if (d->cluster)
            gtm_cluster_intent_changed(d->cluster);
        if (d->groups)
            gtm_groups_intent_changed(d->groups);
        gtm_modules_installed(&d->modules);
    }
    gtm_rollouts_installed(GTM_MODULE(&d->host, rollouts));
    gtm_records_installed(d->records);
    gtm_notifier_zones(d->notifier);
    gtm_secondary_follow(d->secondary);
}

static void start_ended(struct gtmd *d, const struct gtm_reload_end *end)
{
    if (!end->code) {
        gtm_diags_print(end->findings, stderr);
        gtmd__serve_soon(d);
        return;
    }
    gtmd__say_findings(end->findings);
    gtmd_stop(d, end->code == GTM_ENOMEM ? GTMD_FAILED : GTMD_USAGE);
}

static void ended(void *ctx, const struct gtm_reload_end *end)
{
    struct gtmd *d = ctx;
    if (!end->code)
        gtm_standalone_level_raise(d->now.node, d->now.intent);
    if (end->first) {
        start_ended(d, end);
        return;
    }
    if (!end->code) {
        gtm_push_reload(d->push);
        gtm_handover_reloaded(d->handover);
        if (d->intent_sync) /* a suspect may have been pardoned */
            gtm_intent_sync_start(d->intent_sync);
    }
    gtmd_tell_reload(d, true);
}

static void told(void *ctx)
{
    gtmd_tell_ready(ctx);
}

static size_t askers(void *ctx, struct dns_asker *ret, size_t most)
{
    const struct gtmd *d = ctx;
    return gtm_users_askers(d->users, ret, most);
}

static struct gtm_overlay *overlay(void *ctx, const char *zone)
{
    const struct gtmd *d = ctx;
    return d->records ? gtm_records_overlay(d->records, zone) : NULL;
}

static const struct gtm_reload_calls calls = {.serves = gtmd__serves,
                                              .begins = begins,
                                              .accept = accept_files,
                                              .use = use,
                                              .installed = installed,
                                              .ended = ended,
                                              .told = told,
                                              .drop = drop,
                                              .askers = askers,
                                              .overlay = overlay};

int gtmd__make_reload(struct gtmd *d)
{
    d->reload = gtm_reload_new(&(struct gtm_reload_opts){.loop = d->loop,
                                                         .clock = d->clock,
                                                         .faults = d->faults,
                                                         .now = &d->now,
                                                         .cookies = &d->shared_cookies,
                                                         .signer = d->signer,
                                                         .node_path = d->node_path,
                                                         .calls = &calls,
                                                         .ctx = d});
    return d->reload ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}

bool gtmd__prepare_reload(struct gtmd *d)
{
    struct gtm_diags why = {0};
    gtm_records_peek(d->records);
    bool ok = gtm_reload_prepare(d->reload, &why);
    if (!ok)
        gtmd__say_findings(&why);
    gtm_diags_fini(&why);
    return ok;
}

void gtmd__first_reload(struct gtmd *d)
{
    gtm_signer_start(d->signer, d->publisher, d->events);
    gtm_reload_first(d->reload, &(struct gtm_reload_parts){.state = d->state,
                                                           .publisher = d->publisher,
                                                           .events = d->events,
                                                           .copies = d->copies});
}
