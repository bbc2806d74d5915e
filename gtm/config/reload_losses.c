/* SPDX-License-Identifier: Apache-2.0
 *
 * What an operator's reload would change, against what is in force; and the guard: what removes
 * most of the world is held, as `gtmctl apply` holds it, by the same rule. See reload.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/config/reload_int.h"
#include "gtm/model/schema/yaml.h"
#include "gtm/model/tables/intent_compare.h"

#include "dns/zone/zone.h"

#include <string.h>

#define SHOWN_RECORDS 100000 /* of larger zones only counts are told */

/* --- comparing --- */

/* Without memory for more, or too large: how many there are. */
static struct gtm_json *counts_only(const struct gtm_intent *was, const struct gtm_intent *now)
{
    const struct {
        const char *kind;
        size_t was, now;
    } kinds[] = {{"pools", was->pools_count, now->pools_count},
                 {"policies", was->policies_count, now->policies_count},
                 {"zones", was->zones_count, now->zones_count}};
    struct gtm_json *diff = gtm_json_object(), *list = gtm_json_add_array(diff, "kinds");
    gtm_json_add_bool(diff, "changed", strcmp(was->sha256, now->sha256) != 0);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (kinds[i].now == kinds[i].was)
            continue;
        bool less = kinds[i].now < kinds[i].was;
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "kind", kinds[i].kind);
        gtm_json_add_i64(one, "added", less ? 0 : (int64_t)(kinds[i].now - kinds[i].was));
        gtm_json_add_i64(one, "changed", 0);
        gtm_json_add_i64(one, "removed", less ? (int64_t)(kinds[i].was - kinds[i].now) : 0);
        gtm_json_add_i64(one, "before", (int64_t)kinds[i].was);
    }
    gtm_json_add_array(diff, "objects");
    gtm_json_add_i64(diff, "objects_more", 0);
    gtm_json_add_array(diff, "files");
    return diff;
}

static struct gtm_json *compare_intents(const struct gtm__job *job, const struct gtm_intent *was)
{
    struct gtm_error err = {0};
    struct gtm_json *diff = NULL;
    if (strcmp(was->sha256, job->intent->sha256) != 0) {
        diff = gtm_intent_compare(was, job->intent, job->most, &err);
        if (!diff)
            gtm_log_error(GTM_LOG_WARN, "config", "only the numbers of objects are compared", &err);
    }
    return diff ? diff : counts_only(was, job->intent);
}

/* Records that differ, line by line, as long as there are not too many. */
static struct gtm_json *add_zone(struct gtm__job *job, const char *path, const struct dns_zone *was,
                                 const struct dns_zone *now)
{
    struct dns_zone_info a, b;
    struct gtm_error err = {0};
    struct gtm_intent_text before = {.name = path}, after = {.name = path};
    struct gtm_json *file = NULL;
    char *texts[2] = {NULL, NULL};
    dns_zone_info(was, &a);
    dns_zone_info(now, &b);
    if (a.records <= SHOWN_RECORDS && b.records <= SHOWN_RECORDS &&
        dns_zone_text(was, &texts[0], &before.len, &err) == GTM_OK &&
        dns_zone_text(now, &texts[1], &after.len, &err) == GTM_OK) {
        before.text = texts[0];
        after.text = texts[1];
        file = gtm_intent_diff_file(job->diff, &before, &after, job->most);
    }
    gtm_free(texts[0]);
    gtm_free(texts[1]);
    return file ? file : gtm_intent_diff_file(job->diff, &before, &after, job->most);
}

static void compare_zones(struct gtm__job *job, const struct gtm_intent *was)
{
    for (size_t z = 0; z < job->intent->zones_count; z++) {
        const struct gtm_zone_conf *conf = &job->intent->zones[z];
        int at = conf->file ? gtm_intent_zone(was, conf->name) : -1;
        const struct dns_zone *then = at < 0 ? NULL : gtm_compiled_zone(job->previous, (size_t)at);
        const struct dns_zone *now = gtm_compiled_zone(job->compiled, z);
        if (!then || then == now || gtm_compiled_placeholder(job->previous, (size_t)at))
            continue;
        struct dns_zone_loss lost, come;
        dns_zone_compare(then, now, &lost);
        dns_zone_compare(now, then, &come);
        struct gtm_json *file = add_zone(job, conf->file, then, now);
        gtm_intent_diff_records(file, come.lost, lost.lost, lost.had);
    }
}

static void compare_tables(struct gtm__job *job, const struct gtm_intent *was)
{
    for (size_t p = 0; p < job->intent->policies_count; p++) {
        struct gtm_latency_info then = {0}, now = {0};
        const struct gtm_policy *policy = &job->intent->policies[p];
        int at = gtm_intent_policy(was, policy->name);
        if (at < 0 || !policy->latency_file ||
            !gtm_compiled_latency(job->previous, (size_t)at, &then) ||
            !gtm_compiled_latency(job->compiled, p, &now) || then.pushed || now.pushed ||
            then.networks == now.networks)
            continue;
        struct gtm_intent_text file = {.name = policy->latency_file};
        bool less = now.networks < then.networks;
        gtm_intent_diff_records(gtm_intent_diff_file(job->diff, &file, &file, 0),
                                less ? 0 : now.networks - then.networks,
                                less ? then.networks - now.networks : 0, then.networks);
    }
}

/* --- the guard --- */

static void block(struct gtm__job *job)
{
    EACH_ITEM(m, job->mass)
        gtm_diags_add(&job->diags, GTM_SEV_ERROR, job->intent->path, 0, 0,
                      "it removes %s; nothing was changed, and if that is meant: gtmctl reload "
                      "--allow-mass-delete",
                      gtm_json_as_str(m) ? gtm_json_as_str(m) : "very much");
    gtm_compiled_unref(job->compiled);
    job->compiled = NULL;
    job->blocked = true;
}

void gtm__job_compare(struct gtm__job *job)
{
    const struct gtm_intent *was = gtm_compiled_intent(job->previous);
    job->diff = compare_intents(job, was);
    compare_zones(job, was);
    compare_tables(job, was);
    job->mass = gtm_intent_diff_mass(job->diff);
    if (!job->dry && !job->allow && gtm_json_count(job->mass) > 0)
        block(job);
}

/* --- its end --- */

void gtm__config_look(struct gtm_reload *reload)
{
    char *path = reload->now->node->cluster_file, *text = NULL, hex[GTM_SHA256_HEX_BYTES];
    size_t len = 0;
    if (!reload->status.config_held || reload->status.running || !path)
        return;
    struct gtm_geo_print now = gtm_geo_fingerprint(&path, 1);
    if (now.hash == reload->config_seen.hash)
        return;
    reload->config_seen = now;
    if (gtm_fs_read(path, GTM_YAML_MAX_BYTES, &text, &len, NULL) == GTM_OK &&
        gtm_sha256_hex(text, len, hex) && strcmp(hex, reload->now->intent->sha256) == 0) {
        reload->status.config_ok = true;
        reload->status.config_held = false;
        reload->status.config_error[0] = 0;
        gtm_log0(GTM_LOG_INFO, "config", "the file matches the active configuration again");
    }
    gtm_free(text);
}
