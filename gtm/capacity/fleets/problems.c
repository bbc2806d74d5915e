/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems of fleets. Every node derives the same ones from the shared documents.
 */
#include "gtm/base/log.h"
#include "gtm/capacity/fleets/actor_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SETTLE_MS 30000 /* after a start or an apply, before silence is a problem */

bool fleets__has_two_owners(const struct fleets__site *site, char out[FLEETS_TEXT_BYTES])
{
    const char *other = gtm_json_str(fleets__seen(site), "autoscaler", NULL);
    if (!other || !site->fleet->conf->has_scaling)
        return false;
    snprintf(out, FLEETS_TEXT_BYTES,
             "%.200s controls the replica count, and `scaling` would control it too: remove one of "
             "the two",
             other);
    return true;
}

const char *fleets__provider_problem(const struct fleets__site *site, char out[FLEETS_TEXT_BYTES])
{
    const struct gtm_json *report = site->report.json, *seen = gtm_json_get(report, "seen");
    const struct gtm_json *revert = gtm_json_get(report, "put_back");
    bool acts = fleets__mode(site->fleet) == GTM_FLEET_ACTING;
    const char *text =
        gtm_json_str(gtm_json_get(report, "error"), "text", gtm_json_str(seen, "hindrance", NULL));
    if (!site->fleet->conf->has_provider)
        return NULL;
    if (fleets__mode(site->fleet) != GTM_FLEET_DRY_RUN && !fleets__is_approved(site)) {
        snprintf(out, FLEETS_TEXT_BYTES,
                 "gtm writes nothing, because scaling was not started for this object; the "
                 "previous object keeps its last minimum");
        return "FleetNotKept";
    }
    if (!fleets__has_actor(site)) {
        snprintf(out, FLEETS_TEXT_BYTES, "%s",
                 site->fleet->fleets->host->in_cluster
                     ? "no running node can reach the provider"
                     : "this node has not asked the provider yet");
        return "FleetUnreached";
    }
    if (acts && fleets__count(revert, "count") >= FLEETS_REVERTS_MAX) {
        snprintf(out, FLEETS_TEXT_BYTES,
                 "the minimum was reset twice, last by %.200s: gtm now writes it only once an "
                 "hour, for a lost region, and for the command fleet scale",
                 gtm_json_str(revert, "by", "?"));
        return "FleetFloorPutBack";
    }
    if (acts && gtm_json_get(report, "late")) {
        snprintf(out, FLEETS_TEXT_BYTES,
                 "only %" PRId64 " of %" PRId64
                 " replicas serve, although capacity.tiers.burst has passed%s%.450s",
                 fleets__count(seen, "ready"), fleets__count(site->alloc, "floor"),
                 text ? ": " : "", text ? text : "");
        return "FleetLate";
    }
    if (acts && !text && gtm_json_get(report, "owner_gone")) {
        snprintf(out, FLEETS_TEXT_BYTES,
                 "nothing is lowered, because %.200s no longer controls the replica count, and gtm "
                 "does not know what does",
                 gtm_json_str(report, "owner_gone", "?"));
        return "FleetNotKept";
    }
    if (text)
        snprintf(out, FLEETS_TEXT_BYTES, "%.600s", text);
    return text ? "FleetProviderFailing" : NULL;
}

/* What is needed to report the problems of one site. */
struct site_ctx {
    const struct fleets__site *site;
    struct gtm_fleet_reading reading;
    struct gtm_problem_list *list;
    char subject[FLEETS_KEY_BYTES];
    bool settled;
};

static void report_provider(const struct site_ctx *p)
{
    static const struct gtm_problem kinds[] = {
        {GTM_PROBLEM_WARNING, "FleetUnreached", NULL,
         "The minimum replicas there stay as they are. Start a node in the region, with access to "
         "the provider in its node file.",
         0},
        {GTM_PROBLEM_WARNING, "FleetFloorPutBack", NULL,
         "Remove the field from what the other tool applies, or use the provider `metric`; then "
         "run gtmctl fleet start FLEET.",
         0},
        {GTM_PROBLEM_CRITICAL, "FleetLate", NULL,
         "Find out why replicas do not start there. The other regions provide the missing capacity "
         "meanwhile: see gtmctl capacity.",
         0},
        {GTM_PROBLEM_WARNING, "FleetProviderFailing", NULL,
         "Nothing is lowered meanwhile. gtmctl fleet start FLEET --dry-run retries at once.", 0},
        {GTM_PROBLEM_WARNING, "FleetNotKept", NULL,
         "If the change is intended, run gtmctl fleet start FLEET.", 0}};
    const struct gtm_json *report = p->site->report.json;
    const int64_t since_ms[] = {0, gtm_json_i64(gtm_json_get(report, "put_back"), "at", 0),
                                gtm_json_i64(report, "late", 0),
                                gtm_json_i64(gtm_json_get(report, "error"), "since", 0), 0};
    char text[FLEETS_TEXT_BYTES];
    const char *name = fleets__provider_problem(p->site, text);
    /* A region that is out is a problem of its own, unless replicas are to be started there. */
    bool matters = p->reading.serves || p->reading.needed > 0 || fleets__is_at_zero(p->site);
    for (size_t i = p->settled ? 0 : 1; name && matters && i < sizeof(kinds) / sizeof(kinds[0]);
         i++) {
        struct gtm_problem problem = kinds[i];
        problem.subject = p->subject;
        problem.since_ms = since_ms[i];
        if (strcmp(name, problem.name) == 0)
            gtm_problem_add(p->list, &problem, "%s: %s", p->site->name, text);
    }
}

static void report_maximum(const struct site_ctx *p)
{
    const struct gtm_json *alloc = p->site->alloc;
    const char *what = gtm_json_str(alloc, "ceiling_is", NULL);
    const char *lost = gtm_json_str(alloc, "for_loss", NULL);
    if (what)
        gtm_problem_add(p->list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "FleetCeiling", p->subject,
                                              "Raise that maximum, because gtm never does.", 0},
                        "%s: %s %" PRId64 ", needed %" PRId64 "%s%s%s", p->site->name, what,
                        fleets__count(alloc, "ceiling"), fleets__count(alloc, "needed"),
                        lost ? " when " : "", lost ? lost : "", lost ? " is lost" : "");
}

static void report_raised(const struct site_ctx *p)
{
    int64_t before = fleets__count(p->site->report.json, "own_before");
    int64_t own = fleets__count(fleets__seen(p->site), "own_floor");
    if (before >= 0 && own > before)
        gtm_problem_add(
            p->list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "FleetMinimumRaised", p->subject,
                                  "If that is not intended, set the earlier value at the provider. "
                                  "In either case, then run gtmctl fleet start FLEET.",
                                  0},
            "%s: somebody replaced gtm's minimum with %" PRId64
            ", which now counts as your own minimum instead of %" PRId64,
            p->site->name, own, before);
}

static void report_standby(const struct site_ctx *p)
{
    const char *why = gtm_json_str(p->site->alloc, "stays", NULL);
    if (why)
        gtm_problem_add(
            p->list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "FleetStandbyUp", p->subject,
                                  "See gtmctl fleet why FLEET. Once it has no users, gtmctl fleet "
                                  "stop FLEET returns it to zero; then run gtmctl fleet start "
                                  "FLEET. To keep it, set a count of your own there.",
                                  0},
            "%s: gtm started it from zero replicas, and it stays up because %s", p->site->name,
            why);
}

static void report_event(const struct site_ctx *p)
{
    const struct fleets__fleet *fleet = p->site->fleet;
    int64_t now_ms = fleets__wall_ms(fleet->fleets);
    int64_t needs = fleets__count(p->site->alloc, "event_needs");
    const struct gtm_fleet_event *event = fleets__active_event(fleet, now_ms);
    char at[GTM_TIME_TEXT_BYTES];
    if (!event || !p->reading.serves || p->reading.ready < 0 || p->reading.ready >= needs)
        return;
    /* With a short lead, half of it is left for starting. */
    int64_t half_ms = fleets__lead_ms(fleet, event) / 2;
    int64_t due_ms =
        event->at_ms - (half_ms < 5 * FLEETS_MINUTE_MS ? half_ms : 5 * FLEETS_MINUTE_MS);
    if (now_ms >= due_ms)
        gtm_problem_add(
            p->list,
            &(struct gtm_problem){p->reading.mode == GTM_FLEET_DRY_RUN ? GTM_PROBLEM_WARNING
                                                                       : GTM_PROBLEM_CRITICAL,
                                  "FleetEventShort", p->subject,
                                  "gtmctl fleet why FLEET shows what is in the way.", due_ms},
            "%s: %" PRId64 " replicas serve, but event %s at %s needs %" PRId64, p->site->name,
            p->reading.ready, event->name, gtm_time_format(event->at_ms, at), needs);
}

static void report_unknown(const struct site_ctx *p)
{
    const struct gtm_fleet_reading *r = &p->reading;
    bool silent = r->demand_kind == POLICY_DEMAND_STALE || r->demand_kind == POLICY_DEMAND_SILENT;
    bool runaway = gtm_json_bool(p->site->alloc, "runaway", false);
    if (!p->settled || !r->serves || (r->demand >= 0 && r->per_replica > 0 && !silent && !runaway))
        return;
    gtm_problem_add(
        p->list,
        &(struct gtm_problem){r->mode == GTM_FLEET_DRY_RUN ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING,
                              "FleetDemandUnknown", p->subject,
                              "Nothing is lowered. Make the pool's monitor read `load` and "
                              "`requests_per_s`; `types` sets the capacity of a replica.",
                              0},
        "%s: %s", p->site->name,
        r->implausible                           ? FLEETS_IMPLAUSIBLE
        : runaway                                ? FLEETS_RUNAWAY
        : r->demand_kind == POLICY_DEMAND_SILENT ? "the load has fallen to 0 everywhere at once"
        : r->demand_kind == POLICY_DEMAND_STALE  ? "its load reports have stopped"
        : r->demand < 0                          ? "no endpoint reports its load"
                                                 : "the capacity of one replica is not known");
}

static void report_conf_error(struct gtm_problem_list *list, const char *subject, const char *text)
{
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_WARNING, "FleetWrong", subject,
                                          "Correct the scaling target in the configuration.", 0},
                    "%s", text);
}

struct problem_ctx {
    struct gtm_fleets *fleets;
    struct gtm_problem_list *list;
};

/* Returns a region in which the fleet was started but no longer runs, or NULL. */
static const char *removed_region(const struct fleets__fleet *fleet)
{
    for (const struct gtm_json *t = gtm_json_first(gtm_json_get(fleet->control.json, "targets"));
         t && gtm_json_key(t); t = gtm_json_next(t)) {
        int region = gtm_intent_region(fleet->fleets->intent, gtm_json_key(t));
        if (region < 0 || !fleets__site_in(fleet, (size_t)region))
            return gtm_json_key(t);
    }
    return NULL;
}

/* Reports minimums that were set after a `start`, and that nobody maintains any more. */
static int report_not_kept(void *arg, const struct gtm_store_entry *entry)
{
    const struct problem_ctx *ctx = arg;
    const char *name = entry->key + strlen(FLEETS_CONTROL);
    const struct fleets__fleet *fleet = fleets__find(ctx->fleets, name);
    struct gtm_json *stray = fleet ? NULL : gtm_json_parse(entry->value, entry->value_len, NULL);
    const char *mode = gtm_json_str(fleet ? fleet->control.json : stray, "mode", "");
    bool stopped = strcmp(mode, gtm_fleet_mode_names[GTM_FLEET_DRY_RUN]) == 0;
    char subject[FLEETS_KEY_BYTES];
    struct gtm_problem problem = {GTM_PROBLEM_WARNING, "FleetNotKept", subject,
                                  "Put it back, run gtmctl fleet stop FLEET, and then remove it; "
                                  "or set the minimum replicas by hand.",
                                  0};
    gtm_json_free(stray);
    snprintf(subject, sizeof(subject), "fleet/%.100s", name);
    if (stopped)
        return 0;
    if (gtm_doc_is_later(entry->value, entry->value_len)) {
        problem.hint = "Upgrade this node. Until then, set the minimum replicas by hand.";
        gtm_problem_add(
            ctx->list, &problem,
            "the minimum replicas stay as they are: a later version of gtm has set the mode");
    } else if (!fleet || !fleet->conf->has_provider) {
        gtm_problem_add(
            ctx->list, &problem,
            "the minimum replicas stay as they are: %s was removed while gtm was still scaling",
            fleet ? "its provider" : "it");
    } else if (fleets__mode(fleet) == GTM_FLEET_DRY_RUN) {
        problem.hint = "Upgrade this node if it is older than the others; otherwise run gtmctl "
                       "fleet start FLEET.";
        gtm_problem_add(ctx->list, &problem,
                        "the minimum replicas stay as they are: the stored mode is damaged, or was "
                        "written by a newer gtmd");
    } else if (removed_region(fleet)) {
        problem.hint =
            "Set that minimum by hand; then run gtmctl fleet start FLEET to clear this problem.";
        gtm_problem_add(ctx->list, &problem,
                        "the minimum replicas in %.100s stay as they are: the region was removed "
                        "while gtm was still scaling",
                        removed_region(fleet));
    }
    return 0;
}

void fleets__problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_fleets *fleets = self;
    bool any = fleets__sync(fleets);
    if (fleets->intent && gtm_store_list(fleets->host->store, FLEETS_CONTROL, report_not_kept,
                                         &(struct problem_ctx){fleets, list}))
        gtm_log0(GTM_LOG_ERROR, "fleets", "out of memory: a problem may be missing");
    if (!any)
        return;
    const struct policy_survey *survey = gtm_capacity_now(fleets->opts.capacity);
    struct site_ctx p = {.list = list};
    char text[FLEETS_TEXT_BYTES];
    for (size_t f = 0; f < fleets->count; f++) {
        const struct fleets__fleet *fleet = &fleets->all[f];
        p.settled = fleets__mono_ms(fleets) - fleet->created_ms >= SETTLE_MS;
        snprintf(p.subject, sizeof(p.subject), "fleet/%s", fleet->conf->name);
        if (fleet->conf_error[0])
            report_conf_error(list, p.subject, fleet->conf_error);
        for (size_t i = 0; i < fleet->sites_count; i++) {
            p.site = &fleet->sites[i];
            snprintf(p.subject, sizeof(p.subject), "fleet/%s/%s", fleet->conf->name, p.site->name);
            fleets__read(p.site, survey, &p.reading);
            report_provider(&p);
            report_maximum(&p);
            report_raised(&p);
            report_standby(&p);
            report_event(&p);
            report_unknown(&p);
            if (fleets__has_two_owners(p.site, text))
                report_conf_error(list, p.subject, text);
        }
    }
}
