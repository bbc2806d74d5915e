/* SPDX-License-Identifier: Apache-2.0
 *
 * What a job has tried in a child process (gtm/config/trial) before it reads it. Helper thread.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/config/reload_int.h"
#include "gtm/config/source.h"

static bool refuse(struct gtm__job *job, const struct gtm_error *err)
{
    gtm_diags_add(&job->diags, GTM_SEV_ERROR, err->file, 0, 0, "%s", err->text);
    return false;
}

bool gtm__job_load_node(struct gtm__job *job)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;
    if (gtm_fs_read(job->node_path, GTM_NODE_BYTES_MAX, &text, &len, &err) != GTM_OK ||
        gtm_trial_text(GTM_TRIAL_NODE, job->node_path, text, len, &err) != GTM_OK)
        gtm_diags_add(&job->diags, GTM_SEV_ERROR, job->node_path, 0, 0, "%s", err.text);
    else
        job->node = gtm_node_parse(job->node_path, text, len, &job->diags);
    gtm_free(text);
    return job->node != NULL;
}

static struct gtm_trial_order order_of(const struct gtm__job *job)
{
    return (struct gtm_trial_order){.in_force = job->previous,
                                    .data_dir = job->data_dir,
                                    .node = job->node,
                                    .geo = job->geo,
                                    .spares = !job->strict,
                                    .anew = job->strict,
                                    .compares = job->config,
                                    .askers = job->askers,
                                    .askers_count = job->askers_count};
}

bool gtm__job_try(struct gtm__job *job, const struct gtm_node *node, const char *path)
{
    struct gtm_trial_order order = order_of(job);
    struct gtm_error err = {0};
    job->print = gtm_geo_fingerprint(node->geo_databases, node->geo_databases_count);
    bool has_files = !node->has_etcd || node->geo_databases_count; /* that may lie there refused */
    if (job->first ? !(gtm_trial_marked() && has_files) : !job->previous)
        return true;
    order.first = job->intent;
    if (job->first && node->has_etcd) /* a revision's files have no older ones */
        order.spares = false;
    if (job->config && !path)
        path = job->tried_path = gtm_intent_source_path(node);
    order.intent_path = job->config ? path : NULL;
    if (!node->geo_databases_count)
        order.geo = NULL;
    if (!job->geo || job->geo->print.hash != job->print.hash) {
        order.databases = node->geo_databases;
        order.databases_count = node->geo_databases_count;
    }
    job->trial = gtm_trial_begin(&order, job->config ? &job->report : NULL, &err);
    if (job->trial) {
        job->geo_failed = !gtm_trial_databases(job->trial, &job->geo_error);
        return true;
    }
    if (job->first && !job->strict) /* no file is to blame, and nothing else is in force */
        return true;
    job->geo_failed = order.databases_count > 0;
    job->geo_error = err;
    return refuse(job, &err);
}

bool gtm__job_try_zones(struct gtm__job *job)
{
    struct gtm_trial_order order = order_of(job);
    struct gtm_error err = {0};
    if (!gtm_compiled_linked(job->previous)) {
        order.zones = job->tried_zones = gtm_calloc(job->zones_count, sizeof(*job->tried_zones));
        if (!order.zones)
            return false;
        for (size_t i = 0; i < job->zones_count; i++) /* a copy was tried when it came */
            if (job->intent->zones[job->zones[i]].file)
                job->tried_zones[order.zones_count++] = job->zones[i];
        if (!order.zones_count)
            return true;
    }
    job->trial = gtm_trial_begin(&order, NULL, &err);
    return job->trial || refuse(job, &err);
}
