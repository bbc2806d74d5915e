/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands for a fleet, on any node. Only the actors reach the providers, so `start`
 * asks them through etcd: it writes capacity/check/<fleet>, and waits for their reports. `scale`
 * and `stop` wait for reports too, which show that the minimums were written.
 */
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/capacity/fleets/fleets_int.h"
#include "gtm/coord/audit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define COMMANDS_MAX 64

const char *const gtm_fleet_verb_names[GTM_FLEET_VERBS] = {"start", "pause", "stop", "scale"};

struct fleets__command {
    struct fleets__command *next;
    struct gtm_fleet_command cmd; /* indexes as of its arrival; its strings are those below */
    char fleet[GTM_NAME_MAX + 1];
    gtm_fleet_done_fn *done;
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

static void finish_command(struct fleets__command *c, int code)
{
    c->done(c->arg, code, c->text.data && !c->text.failed ? c->text.data : gtm_err_text(code));
    gtm_buf_fini(&c->text);
    gtm_free(c);
}

GTM_PRINTF(3, 4)
static int refuse(struct fleets__command *c, int code, const char *fmt, ...)
{
    char text[2 * FLEETS_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_buf_clear(&c->text);
    gtm_buf_adds(&c->text, text);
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

static bool is_addressed(const struct fleets__command *c, const struct fleets__site *site)
{
    return !c->region[0] || strcmp(c->region, site->name) == 0;
}

static void add_obstacles(struct fleets__command *c, const struct fleets__fleet *fleet)
{
    char text[FLEETS_TEXT_BYTES];
    for (size_t i = 0; i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        int64_t maximum = fleets__count(fleets__seen(site), "ceiling");
        if (is_addressed(c, site) && fleets__provider_problem(site, text))
            gtm_buf_addf(&c->text, " In %s: %s.", site->name, text);
        else if (is_addressed(c, site) && maximum >= 0 && maximum < c->cmd.min)
            gtm_buf_addf(&c->text, " In %s: %s was %" PRId64 " when it was last read.", site->name,
                         gtm_json_str(fleets__seen(site), "ceiling_is", "the maximum"), maximum);
    }
}

/* Describes what `start` writes besides the minimum. */
static void add_other_changes(struct gtm_buf *text, const struct fleets__site *site)
{
    const struct gtm_fleet *conf = site->fleet->conf;
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX];
    int64_t warm = fleets__count(site->alloc, "warm");
    if (fleets__is_at_zero(site))
        gtm_buf_addf(text, " In %s, replicas are started when users need them.", site->name);
    if (warm > 0 && fleets__count(fleets__seen(site), "warm") >= 0)
        gtm_buf_addf(text, " In %s, %" PRId64 " more are kept warm.", site->name, warm);
    if (!conf->has_mix || conf->provider == GTM_PROVIDER_KUBERNETES ||
        conf->provider == GTM_PROVIDER_METRIC)
        return;
    size_t count = fleets__read_pools(gtm_json_get(site->alloc, "mix"), mix);
    gtm_buf_addf(text, " In %s, the mix replaces your instance types and spot share%s", site->name,
                 count ? ":" : " once it is planned.");
    for (size_t i = 0; i < count; i++)
        gtm_buf_addf(text, " %" PRId64 " %s %s,", mix[i].count, mix[i].type,
                     mix[i].spot ? "spot" : "on demand");
    end_list(text);
}

static int describe_scale(struct fleets__command *c, const struct fleets__fleet *fleet)
{
    char until[GTM_TIME_TEXT_BYTES];
    if (c->cmd.region >= 0 && !fleets__site_in(fleet, (size_t)c->cmd.region))
        return refuse(c, GTM_ENOTFOUND, "%s does not run in that region: gtmctl fleet show %s",
                      c->fleet, c->fleet);
    if (!fleet->control.json && fleet->control.revision)
        return refuse(c, GTM_EBLOCKED,
                      "the stored mode of %s cannot be read: gtmctl fleet start %s", c->fleet,
                      c->fleet);
    if (!c->cmd.until_ms) {
        gtm_buf_addf(&c->text, "The minimum replicas of %s go back in steps to what is needed.",
                     c->fleet);
        return GTM_OK;
    }
    if (fleets__mode(fleet) != GTM_FLEET_ACTING)
        return refuse(c, GTM_EBLOCKED, "gtm is not scaling %s: gtmctl fleet start %s", c->fleet,
                      c->fleet);
    gtm_buf_addf(&c->text, "Until %s the minimum replicas of %s are at least:",
                 gtm_time_format(c->cmd.until_ms, until), c->fleet);
    for (size_t i = 0; i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        int64_t maximum = fleets__count(fleets__seen(site), "ceiling"), min = c->cmd.min;
        if (!is_addressed(c, site))
            continue;
        if (min < 0 && maximum < 0 && fleets__seen(site))
            return refuse(c, GTM_EBLOCKED,
                          "no maximum is known in %s: give the number of replicas with --min N",
                          site->name);
        add_change(&c->text, site,
                   !fleets__is_approved(site)                   ? -1
                   : min < 0 || (maximum >= 0 && maximum < min) ? maximum
                                                                : min);
    }
    end_list(&c->text);
    if (c->cmd.dry_run)
        add_obstacles(c, fleet);
    return GTM_OK;
}

static int describe_command(struct fleets__command *c, const struct fleets__fleet *fleet)
{
    bool starts = c->cmd.verb == GTM_FLEET_START;
    if (c->cmd.verb == GTM_FLEET_SCALE)
        return describe_scale(c, fleet);
    if (!starts && fleets__mode(fleet) == GTM_FLEET_DRY_RUN)
        return refuse(c, GTM_EBLOCKED, "%s is in dry-run mode: there is nothing to %s", c->fleet,
                      gtm_fleet_verb_names[c->cmd.verb]);
    if (c->cmd.verb == GTM_FLEET_PAUSE) {
        gtm_buf_addf(&c->text,
                     "The minimum replicas of %s stay as they are, even if a region is lost, until "
                     "gtmctl fleet start %s.",
                     c->fleet, c->fleet);
        return GTM_OK;
    }
    gtm_buf_addf(&c->text,
                 starts
                     ? "gtm scales %s. Minimum replicas (they rise at once, and fall in steps):"
                     : "%s is in dry-run mode. Your own minimum replicas are written back at once:",
                 c->fleet);
    for (size_t i = 0; i < fleet->sites_count; i++)
        add_change(&c->text, &fleet->sites[i],
                   starts ? fleets__count(fleet->sites[i].alloc, "floor")
                   : !fleets__is_approved(&fleet->sites[i])
                       ? -1
                       : fleets__count(fleets__seen(&fleet->sites[i]), "own_floor"));
    end_list(&c->text);
    if (!starts && fleet->conf->has_mix && fleet->conf->provider == GTM_PROVIDER_AWS)
        gtm_buf_adds(&c->text, " Your own instance types and spot share come back.");
    for (size_t i = 0; !starts && i < fleet->sites_count; i++)
        if (fleets__count(gtm_json_get(fleet->sites[i].report.json, "taken"), "warm") > 0)
            gtm_buf_addf(&c->text, " In %s, the warm replicas that gtm added are given up.",
                         fleet->sites[i].name);
    for (size_t i = 0; starts && i < fleet->sites_count; i++) {
        const char *remark = gtm_json_str(fleets__seen(&fleet->sites[i]), "remark", NULL);
        add_other_changes(&c->text, &fleet->sites[i]);
        if (remark)
            gtm_buf_addf(&c->text, " In %s: %s", fleet->sites[i].name, remark);
    }
    return GTM_OK;
}

/* --- the control document --- */

static void add_scales(struct gtm_json *doc, const struct fleets__command *c,
                       const struct fleets__fleet *fleet)
{
    const struct gtm_fleet_command *cmd = &c->cmd;
    bool scales = cmd->verb == GTM_FLEET_SCALE;
    const char *where = scales && cmd->region >= 0
                            ? fleet->fleets->intent->regions[cmd->region].name
                            : FLEETS_EVERYWHERE;
    struct gtm_json *all = gtm_json_add_object(doc, "scales");
    for (const struct gtm_json *s = gtm_json_first(gtm_json_get(fleet->control.json, "scales"));
         s && cmd->verb != GTM_FLEET_STOP; s = gtm_json_next(s)) {
        const char *key = gtm_json_key(s);
        if (key && gtm_json_i64(s, "until", 0) > fleets__wall_ms(fleet->fleets) &&
            !(scales && (cmd->region < 0 || strcmp(key, where) == 0)))
            gtm_json_add(all, key, gtm_json_copy(s));
    }
    if (!scales || !cmd->until_ms)
        return;
    struct gtm_json *scale = gtm_json_add_object(all, where);
    if (cmd->min < 0)
        gtm_json_add_bool(scale, "max", true);
    else
        gtm_json_add_i64(scale, "min", cmd->min);
    gtm_json_add_i64(scale, "until", cmd->until_ms);
    gtm_json_add_str(scale, "by", c->who);
    gtm_json_add_str(scale, "reason", cmd->reason);
}

/* `start` approves these objects, and no other that an apply may put in their place. */
static void add_targets(struct gtm_json *doc, const struct fleets__fleet *fleet, bool starts)
{
    const struct gtm_json *old = gtm_json_get(fleet->control.json, "targets");
    struct gtm_json *targets = starts ? gtm_json_add_object(doc, "targets") : NULL;
    for (size_t i = 0; starts && i < fleet->sites_count; i++)
        gtm_json_add_str(targets, fleet->sites[i].name, fleet->sites[i].target);
    if (!starts && old)
        gtm_json_add(doc, "targets", gtm_json_copy(old));
}

static char *print_control(const struct fleets__command *c, const struct fleets__fleet *fleet)
{
    static const enum gtm_fleet_mode modes[] = {GTM_FLEET_ACTING, GTM_FLEET_PAUSED,
                                                GTM_FLEET_DRY_RUN};
    const struct gtm_json *old = fleet->control.json;
    enum gtm_fleet_verb verb = c->cmd.verb;
    bool keeps = verb == GTM_FLEET_SCALE;
    int64_t now_ms = fleets__wall_ms(fleet->fleets);
    struct gtm_json *doc = gtm_json_object();
    gtm_json_add_i64(doc, "v", 1);
    gtm_json_add_str(doc, "mode", gtm_fleet_mode_names[keeps ? fleets__mode(fleet) : modes[verb]]);
    gtm_json_add_i64(doc, "since", keeps ? gtm_json_i64(old, "since", 0) : now_ms);
    gtm_json_add_str(doc, "by", keeps ? gtm_json_str(old, "by", NULL) : c->who);
    gtm_json_add_str(doc, "reason", keeps ? gtm_json_str(old, "reason", NULL) : c->cmd.reason);
    gtm_json_add_i64(doc, "started",
                     verb == GTM_FLEET_START ? now_ms : gtm_json_i64(old, "started", 0));
    gtm_json_add_i64(doc, "release",
                     verb == GTM_FLEET_STOP ? now_ms : gtm_json_i64(old, "release", 0));
    add_scales(doc, c, fleet);
    add_targets(doc, fleet, verb == GTM_FLEET_START);
    return gtm_json_take(doc);
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct fleets__command *c = arg;
    if (result->code == GTM_ECONFLICT)
        refuse(c, 0, "nothing was changed: another command came first; see gtmctl fleet show %s",
               c->fleet);
    else if (result->code)
        refuse(
            c, 0,
            "the change is not confirmed, but may have been stored (%s): see gtmctl fleet show %s",
            gtm_err_text(result->code), c->fleet);
    c->committing = false;
    c->code = result->code;
    if (!c->listed)
        finish_command(c, result->code);
}

/* Returns true if the site has the minimum that the `scale` asks for. */
static bool has_reached_min(const struct fleets__command *c, const struct fleets__site *site)
{
    const struct gtm_json *seen = fleets__seen(site);
    int64_t minimum = fleets__count(seen, "floor");
    int64_t goal = c->cmd.min < 0 ? fleets__count(seen, "ceiling") : c->cmd.min;
    if (minimum < 0) /* this provider reads nothing back */
        minimum = gtm_json_i64(gtm_json_get(site->report.json, "taken"), "floor",
                               fleets__count(site->alloc, "floor"));
    return goal == 0 || (seen && minimum >= goal);
}

/* Returns the command's result, or GTM_ESTATE while it waits. */
static int poll_scale(struct fleets__command *c, const struct fleets__fleet *fleet, uint64_t now_ms)
{
    size_t lacking = 0;
    for (size_t i = 0; i < fleet->sites_count; i++)
        lacking += is_addressed(c, &fleet->sites[i]) && !has_reached_min(c, &fleet->sites[i]);
    if (c->code || !lacking)
        return c->code;
    if (now_ms < c->until_ms)
        return GTM_ESTATE;
    gtm_buf_clear(&c->text);
    for (size_t i = 0; i < fleet->sites_count; i++)
        if (is_addressed(c, &fleet->sites[i]))
            gtm_buf_addf(&c->text, "In %s the minimum is %s. ", fleet->sites[i].name,
                         has_reached_min(c, &fleet->sites[i]) ? "set" : "NOT reached yet");
    gtm_buf_addf(&c->text,
                 "gtm keeps trying until the time is over, or until gtmctl fleet scale %s --clear.",
                 c->fleet);
    add_obstacles(c, fleet);
    return GTM_EBLOCKED;
}

/* Returns the command's result, or GTM_ESTATE while it waits. */
static int poll_stop(struct fleets__command *c, const struct fleets__fleet *fleet, uint64_t now_ms)
{
    int64_t release = gtm_json_i64(fleet->control.json, "release", 0);
    char text[FLEETS_TEXT_BYTES];
    int rc = c->code;
    for (size_t i = 0; !c->code && fleet->conf->has_provider && i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        if (!fleets__is_approved(site) ||
            (release != c->release_before &&
             gtm_json_i64(site->report.json, "released", 0) == release))
            continue;
        if (now_ms < c->until_ms)
            return GTM_ESTATE;
        if (!rc)
            rc = refuse(c, GTM_EBLOCKED,
                        "%s is stopped, but your own values are not back everywhere. gtm keeps "
                        "trying, so do not remove the scaling target yet.",
                        c->fleet);
        gtm_buf_addf(&c->text, " In %s: %s.", site->name,
                     fleets__provider_problem(site, text) ? text
                                                          : "the provider has not answered yet");
    }
    return rc;
}

static void await_effect(struct fleets__command *c, const struct fleets__fleet *fleet)
{
    c->release_before = gtm_json_i64(fleet->control.json, "release", 0);
    c->listed = c->committing = true;
    c->until_ms = fleets__mono_ms(fleet->fleets) + GTM_FLEET_CHECK_MS;
    c->next = fleet->fleets->commands;
    fleet->fleets->commands = c;
}

/* Takes ownership of the command. */
static void commit_command(struct fleets__command *c, const struct fleets__fleet *fleet)
{
    const struct gtm_fleets *fleets = fleet->fleets;
    char key[FLEETS_KEY_BYTES], verb[32], subject[FLEETS_KEY_BYTES];
    int rc = describe_command(c, fleet);
    if (rc || c->cmd.dry_run) {
        finish_command(c, rc);
        return;
    }
    char *before = fleet->control.json ? gtm_json_print(fleet->control.json, false) : NULL;
    char *after = print_control(c, fleet);
    snprintf(key, sizeof(key), FLEETS_CONTROL "%s", c->fleet);
    snprintf(verb, sizeof(verb), "fleet %s", gtm_fleet_verb_names[c->cmd.verb]);
    snprintf(subject, sizeof(subject), "fleet/%s", c->fleet);
    const struct gtm_audit_entry entry = {
        fleets__wall_ms(fleets), c->who, c->role, fleets->host->now->node->name, verb, subject,
        c->cmd.reason,           before, after};
    const struct gtm_doc_write write = {
        .key = key, .text = after, .expect = fleet->control.revision, .audit = &entry};
    rc = gtm_doc_commit(fleets->host->store, &write, on_committed, c);
    gtm_free(before);
    gtm_free(after);
    if (rc)
        finish_command(c, refuse(c, rc, "nothing was changed: %s", gtm_err_text(rc)));
    else if (c->cmd.verb == GTM_FLEET_STOP || (c->cmd.verb == GTM_FLEET_SCALE && c->cmd.until_ms))
        await_effect(c, fleet);
}

/* --- start --- */

/* Returns GTM_ESTATE until all actors have answered. A region that is out is not waited for: it
 * follows when it is back. One that is scaled to zero is, since it must start in an emergency. */
static int poll_checks(struct fleets__command *c, const struct fleets__fleet *fleet)
{
    const struct policy_survey *survey = gtm_capacity_now(fleet->fleets->opts.capacity);
    char text[FLEETS_TEXT_BYTES];
    int rc = GTM_OK;
    for (size_t i = 0; i < fleet->sites_count; i++) {
        const struct fleets__site *site = &fleet->sites[i];
        const struct gtm_json *checked = gtm_json_get(site->report.json, "checked");
        int site_index = fleets__survey_index(site, survey);
        if (site_index >= 0 && !fleets__service(fleet, survey)->sites[site_index].serves &&
            !(fleets__is_at_zero(site) && fleets__has_actor(site)))
            continue;
        if (fleet->check.revision == c->check_before ||
            gtm_json_i64(checked, "revision", -1) != fleet->check.revision)
            rc = fleets__has_actor(site)
                     ? refuse(c, GTM_ESTATE, "%s: the provider did not answer node %s in time",
                              site->name, gtm_json_str(site->report.json, "node", "?"))
                     : refuse(c, GTM_ESTATE, "%s: %s", site->name,
                              fleet->fleets->host->in_cluster
                                  ? "no running node can reach the provider: start one there; see "
                                    "gtmctl node list"
                                  : "this node has not asked the provider yet, and may still be "
                                    "starting: try again");
        else if (gtm_json_get(checked, "text"))
            return refuse(c, GTM_EBLOCKED, "%s: %s", site->name,
                          gtm_json_str(checked, "text", "?"));
        else if (fleets__has_two_owners(site, text))
            return refuse(c, GTM_EBLOCKED, "%s: %s", site->name, text);
    }
    if (!rc)
        gtm_buf_clear(&c->text);
    return rc;
}

void fleets__poll_commands(struct gtm_fleets *fleets)
{
    uint64_t now_ms = fleets__mono_ms(fleets);
    for (struct fleets__command **link = &fleets->commands; *link;) {
        struct fleets__command *c = *link;
        const struct fleets__fleet *fleet = fleets__find(fleets, c->fleet);
        int rc = c->committing ? GTM_ESTATE
                 : !fleet ? refuse(c, GTM_ENOTFOUND, "the scaling target was removed meanwhile")
                 : c->cmd.verb == GTM_FLEET_STOP ? poll_stop(c, fleet, now_ms)
                 : c->listed                     ? poll_scale(c, fleet, now_ms)
                                                 : poll_checks(c, fleet);
        if (c->committing || (rc == GTM_ESTATE && !c->code && now_ms < c->until_ms)) {
            link = &c->next;
            continue;
        }
        *link = c->next;
        if (rc || !fleet || c->listed)
            finish_command(c, rc == GTM_ESTATE ? GTM_EBLOCKED : rc);
        else
            commit_command(c, fleet);
    }
}

void fleets__end_commands(struct gtm_fleets *fleets)
{
    while (fleets->commands) {
        struct fleets__command *c = fleets->commands;
        fleets->commands = c->next;
        if (c->committing)
            c->listed = false; /* on_committed ends it */
        else
            finish_command(c, refuse(c, GTM_ESTATE, "%s: this node stops; ask another",
                                     c->listed ? "it is stored, but was not seen to take effect"
                                               : "nothing was changed"));
    }
}

static int request_checks(struct fleets__command *c, struct fleets__fleet *fleet)
{
    struct gtm_fleets *fleets = fleet->fleets;
    char key[FLEETS_KEY_BYTES];
    size_t waiting = 0;
    for (const struct fleets__command *other = fleets->commands; other; other = other->next)
        waiting++;
    if (!fleet->conf->has_provider)
        return refuse(c, GTM_EBLOCKED, "%s can only run in dry-run mode: give it a `provider`",
                      c->fleet);
    if (fleet->conf_error[0])
        return refuse(c, GTM_EBLOCKED, "%s", fleet->conf_error);
    snprintf(key, sizeof(key), FLEETS_CHECK "%s", c->fleet);
    c->check_before = fleet->check.revision;
    c->until_ms = fleets__mono_ms(fleets) + GTM_FLEET_CHECK_MS;
    if (waiting >= COMMANDS_MAX || (!gtm_docs_busy(&fleets->docs, key) &&
                                    !fleets__write(fleets, key, &fleet->check, "{\"v\":1}", false)))
        return refuse(c, GTM_ELIMIT, "nothing was changed: the providers cannot be asked now");
    c->next = fleets->commands;
    fleets->commands = c;
    return GTM_OK;
}

/* The store would refuse the commit. This finds that out before providers are asked, and in a dry
 * run. The node's copy of etcd hides a later document, so gtm_doc_is_later would have no value to
 * test. */
static bool mode_is_later(const struct gtm_fleets *fleets, const char *name)
{
    char key[FLEETS_KEY_BYTES];
    struct gtm_store_change change = {.kind = GTM_STORE_PUT, .key = key};
    snprintf(key, sizeof(key), FLEETS_CONTROL "%s", name);
    return gtm_doc_spare_later(fleets->host->store, &change, 1) == 0;
}

void gtm_fleets_run_command(struct gtm_fleets *fleets, const struct gtm_fleet_command *cmd,
                            gtm_fleet_done_fn *done, void *arg)
{
    struct fleets__command *c =
        fleets__sync(fleets) && cmd->fleet < fleets->count ? gtm_calloc(1, sizeof(*c)) : NULL;
    if (!c) {
        done(arg, GTM_ENOMEM, "nothing was changed: out of memory");
        return;
    }
    struct fleets__fleet *fleet = &fleets->all[cmd->fleet];
    *c = (struct fleets__command){.cmd = *cmd, .done = done, .arg = arg};
    snprintf(c->fleet, sizeof(c->fleet), "%s", fleet->conf->name);
    if (cmd->verb == GTM_FLEET_SCALE && cmd->region >= 0)
        snprintf(c->region, sizeof(c->region), "%s", fleets->intent->regions[cmd->region].name);
    snprintf(c->who, sizeof(c->who), "%s", cmd->who);
    snprintf(c->role, sizeof(c->role), "%s", cmd->role);
    snprintf(c->reason, sizeof(c->reason), "%s", cmd->reason ? cmd->reason : "");
    c->cmd.who = c->who;
    c->cmd.role = c->role;
    c->cmd.reason = c->reason[0] ? c->reason : NULL;
    int rc = GTM_OK;
    if (!fleets__store_is_fresh(fleets))
        rc = refuse(c, GTM_EUNREACHABLE,
                    "nothing was changed: this node cannot reach etcd; ask another");
    else if (mode_is_later(fleets, c->fleet))
        rc = refuse(c, GTM_EBLOCKED,
                    "a later version of gtm has set the mode of %s, and this version cannot change "
                    "it: upgrade this node",
                    c->fleet);
    else if (cmd->verb == GTM_FLEET_START)
        rc = request_checks(c, fleet);
    else
        commit_command(c, fleet);
    if (rc)
        finish_command(c, rc);
}
