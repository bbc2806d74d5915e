/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands for a fleet, on any node. Only the actors reach the providers, so `start`
 * asks them through etcd: it writes capacity/check/<fleet>, and waits for their reports. `scale`
 * and `stop` wait for reports too, which show that the minimums were written.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/fleets/fleets_int.h"
#include "gtm/cluster/cluster.h"
#include "gtm/coord/audit.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define REQUESTS_MAX 64

const char *const gtm_fleet_verb_words[GTM_FLEET_VERBS] = {"start", "pause", "stop", "scale"};

struct fleets__request {
    struct fleets__request *next;
    struct gtm_fleet_word word; /* indexes as of its arrival; its strings are those below */
    char fleet[GTM_NAME_MAX + 1];
    gtm_fleet_said_fn *done;
    void *arg;
    uint64_t until_ms;
    int64_t check_before; /* the revision of the check request before ours */
    /* Of a `scale` or `stop` that waits. It is in the list from its commit on. */
    bool listed, committing;
    int code;                      /* of that commit */
    int64_t release_before;        /* the time of the last `stop` */
    char region[GTM_NAME_MAX + 1]; /* "" = all */
    struct gtm_buf text;
    char who[GTM_ORDER_OWNER_BYTES], role[32], reason[GTM_ORDER_REASON_BYTES];
};

static void finish(struct fleets__request *r, int code)
{
    r->done(r->arg, code, r->text.data && !r->text.failed ? r->text.data : gtm_err_text(code));
    gtm_buf_fini(&r->text);
    gtm_free(r);
}

GTM_PRINTF(3, 4)
static int refuse(struct fleets__request *r, int code, const char *fmt, ...)
{
    char text[2 * FLEETS_TEXT_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    gtm_buf_clear(&r->text);
    gtm_buf_adds(&r->text, text);
    return code;
}

/* --- describing a command's effect --- */

static void add_change(struct gtm_buf *text, const struct fleets__site *site, int64_t to)
{
    int64_t from = fleets__count(fleets__seen(site), "floor");
    gtm_buf_addf(text, " %s", site->name);
    if (to < 0)
        gtm_buf_adds(text, " stays as it is;");
    else if (from < 0 || from == to)
        gtm_buf_addf(text, " %" PRId64 ";", to);
    else
        gtm_buf_addf(text, " %" PRId64 " → %" PRId64 ";", from, to);
}

static void end_list(struct gtm_buf *text)
{
    if (text->len && !text->failed)
        text->data[text->len - 1] = '.';
}

static bool is_meant(const struct fleets__request *r, const struct fleets__site *site)
{
    return !r->region[0] || strcmp(r->region, site->name) == 0;
}

static void add_obstacles(struct fleets__request *r, const struct fleets__fleet *fleet)
{
    char text[FLEETS_TEXT_BYTES];
    for (size_t i = 0; i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        int64_t ceiling = fleets__count(fleets__seen(site), "ceiling");
        if (is_meant(r, site) && fleets__trouble(site, text))
            gtm_buf_addf(&r->text, " In %s: %s.", site->name, text);
        else if (is_meant(r, site) && ceiling >= 0 && ceiling < r->word.min)
            gtm_buf_addf(&r->text, " In %s: %s was %" PRId64 " when it was last read.", site->name,
                         gtm_json_str(fleets__seen(site), "ceiling_is", "the maximum"), ceiling);
    }
}

/* Describes what `start` writes besides the minimum. */
static void add_other_changes(struct gtm_buf *text, const struct fleets__site *site)
{
    const struct gtm_fleet *conf = site->fleet->conf;
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX];
    int64_t warm = fleets__count(site->share, "warm");
    if (fleets__is_at_zero(site))
        gtm_buf_addf(text, " In %s, replicas are started when users need them.", site->name);
    if (warm > 0 && fleets__count(fleets__seen(site), "warm") >= 0)
        gtm_buf_addf(text, " In %s, %" PRId64 " more are kept warm.", site->name, warm);
    if (!conf->has_mix || conf->provider == GTM_PROVIDER_KUBERNETES ||
        conf->provider == GTM_PROVIDER_METRIC)
        return;
    size_t count = fleets__read_pools(gtm_json_get(site->share, "mix"), mix);
    gtm_buf_addf(text, " In %s, the mix replaces your instance types and spot share%s", site->name,
                 count ? ":" : " once it is planned.");
    for (size_t i = 0; i < count; i++)
        gtm_buf_addf(text, " %" PRId64 " %s %s,", mix[i].count, mix[i].type,
                     mix[i].spot ? "spot" : "on demand");
    end_list(text);
}

static int scale_means(struct fleets__request *r, const struct fleets__fleet *fleet)
{
    char until[GTM_TIME_TEXT_BYTES];
    if (r->word.region >= 0 && !fleets__site_in(fleet, (size_t)r->word.region))
        return refuse(r, GTM_ENOTFOUND, "%s does not run in that region: gtmctl fleet show %s",
                      r->fleet, r->fleet);
    if (!fleet->word.json && fleet->word.revision)
        return refuse(r, GTM_EBLOCKED,
                      "the stored mode of %s cannot be read: gtmctl fleet start %s", r->fleet,
                      r->fleet);
    if (!r->word.until_ms) {
        gtm_buf_addf(&r->text, "The minimum replicas of %s go back in steps to what is needed.",
                     r->fleet);
        return GTM_OK;
    }
    if (fleets__mode(fleet) != GTM_FLEET_ACTING)
        return refuse(r, GTM_EBLOCKED, "gtm is not scaling %s: gtmctl fleet start %s", r->fleet,
                      r->fleet);
    gtm_buf_addf(&r->text, "Until %s the minimum replicas of %s are at least:",
                 gtm_time_format(r->word.until_ms, until), r->fleet);
    for (size_t i = 0; i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        int64_t ceiling = fleets__count(fleets__seen(site), "ceiling"), min = r->word.min;
        if (!is_meant(r, site))
            continue;
        if (min < 0 && ceiling < 0 && fleets__seen(site))
            return refuse(r, GTM_EBLOCKED,
                          "no maximum is known in %s: give the number of replicas with --min N",
                          site->name);
        add_change(&r->text, site,
                   !fleets__allowed(site)                       ? -1
                   : min < 0 || (ceiling >= 0 && ceiling < min) ? ceiling
                                                                : min);
    }
    end_list(&r->text);
    if (r->word.dry_run)
        add_obstacles(r, fleet);
    return GTM_OK;
}

static int means(struct fleets__request *r, const struct fleets__fleet *fleet)
{
    bool starts = r->word.verb == GTM_FLEET_START;
    if (r->word.verb == GTM_FLEET_SCALE)
        return scale_means(r, fleet);
    if (!starts && fleets__mode(fleet) == GTM_FLEET_ADVICE)
        return refuse(r, GTM_EBLOCKED, "%s is in dry-run mode: there is nothing to %s", r->fleet,
                      gtm_fleet_verb_words[r->word.verb]);
    if (r->word.verb == GTM_FLEET_PAUSE) {
        gtm_buf_addf(&r->text,
                     "The minimum replicas of %s stay as they are, even if a region is lost, until "
                     "gtmctl fleet start %s.",
                     r->fleet, r->fleet);
        return GTM_OK;
    }
    gtm_buf_addf(&r->text,
                 starts
                     ? "gtm scales %s. Minimum replicas (they rise at once, and fall in steps):"
                     : "%s is in dry-run mode. Your own minimum replicas are written back at once:",
                 r->fleet);
    for (size_t i = 0; i < fleet->sites_count; i++)
        add_change(&r->text, &fleet->sites[i],
                   starts ? fleets__count(fleet->sites[i].share, "floor")
                   : !fleets__allowed(&fleet->sites[i])
                       ? -1
                       : fleets__count(fleets__seen(&fleet->sites[i]), "own_floor"));
    end_list(&r->text);
    if (!starts && fleet->conf->has_mix && fleet->conf->provider == GTM_PROVIDER_AWS)
        gtm_buf_adds(&r->text, " Your own instance types and spot share come back.");
    for (size_t i = 0; !starts && i < fleet->sites_count; i++)
        if (fleets__count(gtm_json_get(fleet->sites[i].report.json, "taken"), "warm") > 0)
            gtm_buf_addf(&r->text, " In %s, the warm replicas that gtm added are given up.",
                         fleet->sites[i].name);
    for (size_t i = 0; starts && i < fleet->sites_count; i++) {
        const char *remark = gtm_json_str(fleets__seen(&fleet->sites[i]), "remark", NULL);
        add_other_changes(&r->text, &fleet->sites[i]);
        if (remark)
            gtm_buf_addf(&r->text, " In %s: %s", fleet->sites[i].name, remark);
    }
    return GTM_OK;
}

/* --- the control document --- */

static void add_scales(struct gtm_json *doc, const struct fleets__request *r,
                       const struct fleets__fleet *fleet)
{
    const struct gtm_fleet_word *word = &r->word;
    bool scales = word->verb == GTM_FLEET_SCALE;
    const char *where = scales && word->region >= 0
                            ? fleet->fleets->intent->regions[word->region].name
                            : FLEETS_EVERYWHERE;
    struct gtm_json *all = gtm_json_add_object(doc, "scales");
    for (const struct gtm_json *s = gtm_json_first(gtm_json_get(fleet->word.json, "scales"));
         s && word->verb != GTM_FLEET_STOP; s = gtm_json_next(s)) {
        const char *key = gtm_json_key(s);
        if (key && gtm_json_i64(s, "until", 0) > fleets__wall_ms(fleet->fleets) &&
            !(scales && (word->region < 0 || strcmp(key, where) == 0)))
            gtm_json_add(all, key, gtm_json_copy(s));
    }
    if (!scales || !word->until_ms)
        return;
    struct gtm_json *scale = gtm_json_add_object(all, where);
    if (word->min < 0)
        gtm_json_add_bool(scale, "max", true);
    else
        gtm_json_add_i64(scale, "min", word->min);
    gtm_json_add_i64(scale, "until", word->until_ms);
    gtm_json_add_str(scale, "by", r->who);
    gtm_json_add_str(scale, "reason", word->reason);
}

/* `start` approves these objects, and no other that an apply may put in their place. */
static void add_targets(struct gtm_json *doc, const struct fleets__fleet *fleet, bool starts)
{
    const struct gtm_json *old = gtm_json_get(fleet->word.json, "targets");
    struct gtm_json *targets = starts ? gtm_json_add_object(doc, "targets") : NULL;
    for (size_t i = 0; starts && i < fleet->sites_count; i++)
        gtm_json_add_str(targets, fleet->sites[i].name, fleet->sites[i].target);
    if (!starts && old)
        gtm_json_add(doc, "targets", gtm_json_copy(old));
}

static char *print_word(const struct fleets__request *r, const struct fleets__fleet *fleet)
{
    static const enum gtm_fleet_mode modes[] = {GTM_FLEET_ACTING, GTM_FLEET_PAUSED,
                                                GTM_FLEET_ADVICE};
    const struct gtm_json *old = fleet->word.json;
    enum gtm_fleet_verb verb = r->word.verb;
    bool keeps = verb == GTM_FLEET_SCALE;
    int64_t now_ms = fleets__wall_ms(fleet->fleets);
    struct gtm_json *doc = gtm_json_object();
    gtm_json_add_i64(doc, "v", 1);
    gtm_json_add_str(doc, "mode", gtm_fleet_mode_words[keeps ? fleets__mode(fleet) : modes[verb]]);
    gtm_json_add_i64(doc, "since", keeps ? gtm_json_i64(old, "since", 0) : now_ms);
    gtm_json_add_str(doc, "by", keeps ? gtm_json_str(old, "by", NULL) : r->who);
    gtm_json_add_str(doc, "reason", keeps ? gtm_json_str(old, "reason", NULL) : r->word.reason);
    gtm_json_add_i64(doc, "started",
                     verb == GTM_FLEET_START ? now_ms : gtm_json_i64(old, "started", 0));
    gtm_json_add_i64(doc, "release",
                     verb == GTM_FLEET_STOP ? now_ms : gtm_json_i64(old, "release", 0));
    add_scales(doc, r, fleet);
    add_targets(doc, fleet, verb == GTM_FLEET_START);
    char *text = gtm_json_print(doc, false);
    gtm_json_free(doc);
    return text;
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct fleets__request *r = arg;
    if (result->code == GTM_ECONFLICT)
        refuse(r, 0, "nothing was changed: another command came first; see gtmctl fleet show %s",
               r->fleet);
    else if (result->code)
        refuse(
            r, 0,
            "the change is not confirmed, but may have been stored (%s): see gtmctl fleet show %s",
            gtm_err_text(result->code), r->fleet);
    r->committing = false;
    r->code = result->code;
    if (!r->listed)
        finish(r, result->code);
}

/* Returns true if the site has the minimum that the `scale` asks for. */
static bool has_reached(const struct fleets__request *r, const struct fleets__site *site)
{
    const struct gtm_json *seen = fleets__seen(site);
    int64_t floor = fleets__count(seen, "floor");
    int64_t goal = r->word.min < 0 ? fleets__count(seen, "ceiling") : r->word.min;
    if (floor < 0) /* this provider reads nothing back; an older node does not say what it took */
        floor = gtm_json_i64(gtm_json_get(site->report.json, "taken"), "floor",
                             fleets__count(site->share, "floor"));
    return goal == 0 || (seen && floor >= goal);
}

/* Returns the command's result, or GTM_ESTATE while it waits. */
static int judge_scale(struct fleets__request *r, const struct fleets__fleet *fleet,
                       uint64_t now_ms)
{
    size_t lacking = 0;
    for (size_t i = 0; i < fleet->sites_count; i++)
        lacking += is_meant(r, &fleet->sites[i]) && !has_reached(r, &fleet->sites[i]);
    if (r->code || !lacking)
        return r->code;
    if (now_ms < r->until_ms)
        return GTM_ESTATE;
    gtm_buf_clear(&r->text);
    for (size_t i = 0; i < fleet->sites_count; i++)
        if (is_meant(r, &fleet->sites[i]))
            gtm_buf_addf(&r->text, "In %s the minimum is %s. ", fleet->sites[i].name,
                         has_reached(r, &fleet->sites[i]) ? "set" : "NOT reached yet");
    gtm_buf_addf(&r->text,
                 "gtm keeps trying until the time is over, or until gtmctl fleet scale %s --clear.",
                 r->fleet);
    add_obstacles(r, fleet);
    return GTM_EBLOCKED;
}

/* Returns the command's result, or GTM_ESTATE while it waits. */
static int judge_stop(struct fleets__request *r, const struct fleets__fleet *fleet, uint64_t now_ms)
{
    int64_t release = gtm_json_i64(fleet->word.json, "release", 0);
    char text[FLEETS_TEXT_BYTES];
    int rc = r->code;
    for (size_t i = 0; !r->code && fleet->conf->has_provider && i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        if (!fleets__allowed(site) || (release != r->release_before &&
                                       gtm_json_i64(site->report.json, "released", 0) == release))
            continue;
        if (now_ms < r->until_ms)
            return GTM_ESTATE;
        if (!rc)
            rc = refuse(r, GTM_EBLOCKED,
                        "%s is stopped, but your own values are not back everywhere. gtm keeps "
                        "trying, so do not remove the scaling target yet.",
                        r->fleet);
        gtm_buf_addf(&r->text, " In %s: %s.", site->name,
                     fleets__trouble(site, text) ? text : "the provider has not answered yet");
    }
    return rc;
}

static void await_floors(struct fleets__request *r, const struct fleets__fleet *fleet)
{
    r->release_before = gtm_json_i64(fleet->word.json, "release", 0);
    r->listed = r->committing = true;
    r->until_ms = fleets__mono_ms(fleet->fleets) + GTM_FLEET_CHECK_MS;
    r->next = fleet->fleets->requests;
    fleet->fleets->requests = r;
}

/* Takes ownership of the command. */
static void commit(struct fleets__request *r, const struct fleets__fleet *fleet)
{
    const struct gtm_fleets *fleets = fleet->fleets;
    char key[FLEETS_KEY_BYTES], verb[32], subject[FLEETS_KEY_BYTES];
    int rc = means(r, fleet);
    if (rc || r->word.dry_run) {
        finish(r, rc);
        return;
    }
    char *before = fleet->word.json ? gtm_json_print(fleet->word.json, false) : NULL;
    char *after = print_word(r, fleet);
    snprintf(key, sizeof(key), FLEETS_WORD "%s", r->fleet);
    snprintf(verb, sizeof(verb), "fleet %s", gtm_fleet_verb_words[r->word.verb]);
    snprintf(subject, sizeof(subject), "fleet/%s", r->fleet);
    const struct gtm_audit_entry entry = {
        fleets__wall_ms(fleets), r->who, r->role, fleets->host->now->node->name, verb, subject,
        r->word.reason,          before, after};
    const struct gtm_doc_write write = {
        .key = key, .text = after, .expect = fleet->word.revision, .audit = &entry};
    rc = gtm_doc_commit(fleets->host->store, &write, on_committed, r);
    gtm_free(before);
    gtm_free(after);
    if (rc)
        finish(r, refuse(r, rc, "nothing was changed: %s", gtm_err_text(rc)));
    else if (r->word.verb == GTM_FLEET_STOP ||
             (r->word.verb == GTM_FLEET_SCALE && r->word.until_ms))
        await_floors(r, fleet);
}

/* --- start --- */

/* Returns GTM_ESTATE until all actors have answered. A region that is out is not waited for: it
 * follows when it is back. One that is scaled to zero is, since it must start in an emergency. */
static int judge_checks(struct fleets__request *r, const struct fleets__fleet *fleet)
{
    const struct policy_survey *survey = gtm_capacity_now(fleet->fleets->opts.capacity);
    char text[FLEETS_TEXT_BYTES];
    int rc = GTM_OK;
    for (size_t i = 0; i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        const struct gtm_json *checked = gtm_json_get(site->report.json, "checked");
        int place = fleets__place(site, survey);
        if (place >= 0 && !fleets__service(fleet, survey)->sites[place].serves &&
            !(fleets__is_at_zero(site) && fleets__reported(site)))
            continue;
        if (fleet->check.revision == r->check_before ||
            gtm_json_i64(checked, "revision", -1) != fleet->check.revision)
            rc = fleets__reported(site)
                     ? refuse(r, GTM_ESTATE, "%s: the provider did not answer node %s in time",
                              site->name, gtm_json_str(site->report.json, "node", "?"))
                     : refuse(r, GTM_ESTATE, "%s: %s", site->name,
                              fleet->fleets->host->in_cluster
                                  ? "no running node can reach the provider: start one there; see "
                                    "gtmctl node list"
                                  : "this node has not asked the provider yet, and may still be "
                                    "starting: try again");
        else if (gtm_json_get(checked, "text"))
            return refuse(r, GTM_EBLOCKED, "%s: %s", site->name,
                          gtm_json_str(checked, "text", "?"));
        else if (fleets__two_owners(site, text))
            return refuse(r, GTM_EBLOCKED, "%s: %s", site->name, text);
    }
    if (!rc)
        gtm_buf_clear(&r->text);
    return rc;
}

void fleets__tend_requests(struct gtm_fleets *fleets)
{
    uint64_t now_ms = fleets__mono_ms(fleets);
    for (struct fleets__request **link = &fleets->requests; *link;) {
        struct fleets__request *r = *link;
        const struct fleets__fleet *fleet = fleets__find(fleets, r->fleet);
        int rc = r->committing ? GTM_ESTATE
                 : !fleet ? refuse(r, GTM_ENOTFOUND, "the scaling target was removed meanwhile")
                 : r->word.verb == GTM_FLEET_STOP ? judge_stop(r, fleet, now_ms)
                 : r->listed                      ? judge_scale(r, fleet, now_ms)
                                                  : judge_checks(r, fleet);
        if (r->committing || (rc == GTM_ESTATE && !r->code && now_ms < r->until_ms)) {
            link = &r->next;
            continue;
        }
        *link = r->next;
        if (rc || !fleet || r->listed)
            finish(r, rc == GTM_ESTATE ? GTM_EBLOCKED : rc);
        else
            commit(r, fleet);
    }
}

void fleets__end_requests(struct gtm_fleets *fleets)
{
    while (fleets->requests) {
        struct fleets__request *r = fleets->requests;
        fleets->requests = r->next;
        if (r->committing)
            r->listed = false; /* on_committed ends it */
        else
            finish(r, refuse(r, GTM_ESTATE, "%s: this node stops; ask another",
                             r->listed ? "it is stored, but was not seen to take effect"
                                       : "nothing was changed"));
    }
}

static int ask_providers(struct fleets__request *r, struct fleets__fleet *fleet)
{
    struct gtm_fleets *fleets = fleet->fleets;
    char older[64], key[FLEETS_KEY_BYTES];
    size_t waiting = 0;
    for (const struct fleets__request *other = fleets->requests; other; other = other->next)
        waiting++;
    if (!fleet->conf->has_provider)
        return refuse(r, GTM_EBLOCKED, "%s can only run in dry-run mode: give it a `provider`",
                      r->fleet);
    if (fleet->fault[0])
        return refuse(r, GTM_EBLOCKED, "%s", fleet->fault);
    if (fleets->host->older(fleets->host->ctx, GTM_FEATURE_CAPACITY, older))
        return refuse(r, GTM_EBLOCKED,
                      "node %s runs an older gtmd, which would not maintain minimum replicas as "
                      "the leader: upgrade it first",
                      older);
    snprintf(key, sizeof(key), FLEETS_CHECK "%s", r->fleet);
    r->check_before = fleet->check.revision;
    r->until_ms = fleets__mono_ms(fleets) + GTM_FLEET_CHECK_MS;
    if (waiting >= REQUESTS_MAX || (!gtm_docs_busy(&fleets->docs, key) &&
                                    !fleets__write(fleets, key, &fleet->check, "{\"v\":1}", false)))
        return refuse(r, GTM_ELIMIT, "nothing was changed: the providers cannot be asked now");
    r->next = fleets->requests;
    fleets->requests = r;
    return GTM_OK;
}

/* The store would refuse the commit. This finds that out before providers are asked, and in a dry
 * run. The node's copy of etcd hides a later document, so gtm_doc_is_later would have no value to
 * test. */
static bool mode_is_later(const struct gtm_fleets *fleets, const char *name)
{
    char key[FLEETS_KEY_BYTES];
    struct gtm_store_change change = {.kind = GTM_STORE_PUT, .key = key};
    snprintf(key, sizeof(key), FLEETS_WORD "%s", name);
    return gtm_doc_spare_later(fleets->host->store, &change, 1) == 0;
}

void gtm_fleets_say(struct gtm_fleets *fleets, const struct gtm_fleet_word *word,
                    gtm_fleet_said_fn *done, void *arg)
{
    struct fleets__request *r =
        fleets__sync(fleets) && word->fleet < fleets->count ? gtm_calloc(1, sizeof(*r)) : NULL;
    if (!r) {
        done(arg, GTM_ENOMEM, "nothing was changed: out of memory");
        return;
    }
    struct fleets__fleet *fleet = &fleets->all[word->fleet];
    *r = (struct fleets__request){.word = *word, .done = done, .arg = arg};
    snprintf(r->fleet, sizeof(r->fleet), "%s", fleet->conf->name);
    if (word->verb == GTM_FLEET_SCALE && word->region >= 0)
        snprintf(r->region, sizeof(r->region), "%s", fleets->intent->regions[word->region].name);
    snprintf(r->who, sizeof(r->who), "%s", word->who);
    snprintf(r->role, sizeof(r->role), "%s", word->role);
    snprintf(r->reason, sizeof(r->reason), "%s", word->reason ? word->reason : "");
    r->word.who = r->who;
    r->word.role = r->role;
    r->word.reason = r->reason[0] ? r->reason : NULL;
    int rc = GTM_OK;
    if (!fleets__fresh(fleets))
        rc = refuse(r, GTM_EUNREACHABLE,
                    "nothing was changed: this node cannot reach etcd; ask another");
    else if (mode_is_later(fleets, r->fleet))
        rc = refuse(r, GTM_EBLOCKED,
                    "a later version of gtm has set the mode of %s, and this version cannot change "
                    "it: upgrade this node",
                    r->fleet);
    else if (word->verb == GTM_FLEET_START)
        rc = ask_providers(r, fleet);
    else
        commit(r, fleet);
    if (rc)
        finish(r, rc);
}
