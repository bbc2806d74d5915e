/* SPDX-License-Identifier: Apache-2.0
 *
 * What is wrong with the files that this node loads: configuration, geography, zones. See reload.h,
 * sync.h.
 */
#include "gtm/config/reload.h"
#include "gtm/config/sync.h"
#include "gtm/config/trial/trial.h"
#include "gtm/model/tables/intent_waiting.h"
#include "gtm/traffic/publish/publish.h"

#include <stdio.h>

#define GEO_STALE_DAYS 400

static void check_config(struct gtm_problem_list *c, const struct gtm_reload *reload,
                         const struct gtm_in_force *now)
{
    const struct gtm_reload_status *status = gtm_reload_status(reload);
    if (!status->config_ok)
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "ConfigReloadFailed", "config",
                status->config_held
                    ? "gtmctl reload --dry-run shows what would be removed; if that is intended, "
                      "run gtmctl reload --allow-mass-delete"
                    : "correct the file, check it with gtmctl validate FILE, and reload",
                status->config_fail_ms},
            "the old configuration stays active: %s", status->config_error);
    for (size_t i = 0; i < now->intent->inactive_count; i++) {
        const struct gtm_inactive *inactive = &now->intent->inactive[i];
        char subject[256];
        snprintf(subject, sizeof(subject), "%s/%s", inactive->kind,
                 inactive->name ? inactive->name : "");
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_NOTE, "KindNotActive", subject,
                "remove it; to activate a monitor of kind prometheus, rename its url to prometheus",
                now->intent_loaded_ms},
            "%s:%u: it has no effect", now->intent->path, inactive->pos.line);
    }
    const struct gtm_waiting_part *part;
    const char *step =
        now->node->has_etcd
            ? "run gtmctl apply -f cluster.yaml to activate it, even if the file is unchanged"
            : "run gtmctl reload to activate it, even if the file is unchanged";
    for (size_t i = 0; (part = gtm_intent_waiting(now->intent, i)); i++)
        gtm_problem_add(c,
                        &(struct gtm_problem){GTM_PROBLEM_NOTE, "WaitsToBegin", part->name, step,
                                              now->intent_loaded_ms},
                        "%s yet: %s was configured with an older gtmd, and an upgrade starts "
                        "nothing",
                        part->effect, part->name);
}

static void check_geo(struct gtm_problem_list *c, const struct gtm_reload *reload,
                      const struct gtm_in_force *now)
{
    const struct gtm_reload_status *status = gtm_reload_status(reload);
    if (!status->geo_ok)
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                now->geo ? GTM_PROBLEM_WARNING : GTM_PROBLEM_CRITICAL, "GeoDatabaseMissing", "geo",
                "run apt install libloc-database, or download a database with "
                "/usr/libexec/gtm/geoip-update; gtmd loads a repaired file automatically",
                status->geo_fail_ms},
            "%s; %s", status->geo_error,
            now->geo ? "the GeoIP database that was loaded earlier stays in use"
                     : "every client gets the policies' default order");
    int64_t built_s = now->geo ? gtm_geo_built_s(now->geo) : 0;
    int64_t days = built_s ? (c->now_ms / 1000 - built_s) / 86400 : 0;
    char built[GTM_TIME_TEXT_BYTES];
    if (days > GEO_STALE_DAYS)
        gtm_problem_add(c,
                        &(struct gtm_problem){GTM_PROBLEM_NOTE, "GeoDatabaseStale", "geo",
                                              "on each node, run apt install location, and then "
                                              "/usr/libexec/gtm/geoip-update",
                                              0},
                        "its data is from %.10s, and some networks have moved since then",
                        gtm_time_format(built_s * 1000, built));
}

/* Zone files that changed and are wrong by themselves. */
static void check_zones(struct gtm_problem_list *c, const struct gtm_reload *reload,
                        const struct gtm_in_force *now)
{
    for (size_t z = 0; z < now->intent->zones_count; z++) {
        bool warning = false;
        int64_t since_ms = 0;
        char subject[300];
        const char *why = gtm_reload_zone_error(reload, z, &warning, &since_ms);
        snprintf(subject, sizeof(subject), "zone/%s", now->intent->zones[z].name);
        if (why && warning)
            gtm_problem_add(c,
                            &(struct gtm_problem){GTM_PROBLEM_WARNING, "ZoneSerial", subject,
                                                  "raise the serial of the SOA with every change",
                                                  since_ms},
                            "%s", why);
        else if (why && gtm_reload_zone_held(reload, z))
            gtm_problem_add(
                c,
                &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "ZoneShrunk", subject,
                                      "gtmd loads a repaired file automatically; if the removal is "
                                      "intended, run gtmctl reload --allow-mass-delete",
                                      since_ms},
                "the previous version of the zone is served: %s", why);
        else if (why)
            gtm_problem_add(c,
                            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "ZoneFileWrong", subject,
                                                  "gtmd loads a repaired file automatically",
                                                  since_ms},
                            "%s: %s",
                            gtm_compiled_placeholder(now->compiled, z)
                                ? "the zone answers SERVFAIL"
                                : "the last good version of the zone is served",
                            why);
    }
}

void gtm_reload_problems(const struct gtm_reload *reload, const struct gtm_in_force *now,
                         struct gtm_problem_list *list)
{
    check_config(list, reload, now);
    check_geo(list, reload, now);
    check_zones(list, reload, now);
    gtm_trial_problems(list);
}

void gtm_intent_sync_problems(const struct gtm_intent_sync *sync, struct gtm_problem_list *list)
{
    struct gtm_intent_status status;
    gtm_intent_sync_status(sync, &status);
    if (status.problem[0])
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "IntentNotServed", "intent",
                                              "repair this node, which retries automatically; if "
                                              "no node serves the revision, apply it again or "
                                              "go back with gtmctl rollback --to REVISION",
                                              status.problem_ms},
                        "revision %lld was applied, but this node serves revision %lld: %s",
                        (long long)status.wanted_rev, (long long)status.served_rev, status.problem);
    if (status.unsaved[0])
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "CopiesNotKept", "intent",
                                  "free disk space in data_dir, or let gtmd's user write to "
                                  "everything in it; gtmd retries automatically",
                                  status.since_ms},
            "revision %lld is served, but a restart would begin with an older one: %s",
            (long long)status.served_rev, status.unsaved);
}
