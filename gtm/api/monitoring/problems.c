/* SPDX-License-Identifier: Apache-2.0
 *
 * /problems. See deploy/openapi.yaml.
 */
#include "gtm/api/monitoring/problems.h"

#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/coord/audit.h"
#include "gtm/coord/docs.h"
#include "gtm/model/problem_explain.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/failover/voters.h"

#include <stdio.h>
#include <string.h>

#define POOLER_TROUBLE "PoolerTrouble"

/* --- where things are: see struct gtm_topology --- */

struct search {
    const struct gtm_api_parts *d;
    const char *name;
    void (*in)(void *arg, const char *region);
    void *arg;
    bool votes[GTM_REGIONS_MAX];
};

static void find_endpoints(const struct search *s)
{
    const struct gtm_facts *facts = gtm_api_facts(s->d);
    const struct gtm_intent *intent = facts->intent;
    int p = gtm_intent_pool(intent, s->name);
    size_t last = SIZE_MAX;
    for (size_t e = 0; p >= 0 && e < intent->pools[p].endpoints_count; e++) {
        enum gtm_health health = gtm_facts_endpoint_health(facts, (size_t)p, e);
        size_t region = intent->pools[p].endpoints[e].region;
        if (region == last || (health != GTM_HEALTH_DOWN && health != GTM_HEALTH_DEGRADED))
            continue;
        s->in(s->arg, intent->regions[region].name);
        last = region;
    }
}

static void note_vote(void *arg, const struct gtm_node_entry *node)
{
    struct search *s = arg;
    int region = gtm_intent_region(s->d->now->intent, node->region);
    if (region >= 0 && region < GTM_REGIONS_MAX && node->health && node->fit)
        s->votes[region] = true;
}

static void find_vantages(struct search *s)
{
    const struct gtm_intent *intent = s->d->now->intent;
    gtm_nodes_each(s->d->store, note_vote, s);
    for (size_t i = 0; i < intent->vantages_count; i++)
        if (!s->votes[intent->vantages[i]])
            s->in(s->arg, intent->regions[intent->vantages[i]].name);
}

static void find_node(void *arg, const struct gtm_node_entry *node)
{
    const struct search *s = arg;
    if (strcmp(node->name, s->name) == 0)
        s->in(s->arg, node->region);
}

static void find_known_node(struct search *s)
{
    gtm_nodes_each(s->d->store, find_node, s);
    gtm_roster_each_absent(s->d->store, find_node, s);
}

/* path: GROUP or GROUP/MEMBER. */
static bool find_group(const struct gtm_api_parts *d, const char *path, struct repl_group *ret)
{
    char name[REPL_NAME_BYTES];
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(path, "/"), path);
    return d->groups && repl_table_get(gtm_groups_table(d->groups), name, ret, NULL) == GTM_OK;
}

static bool misses_primary(const void *ctx, const char *member)
{
    struct repl_group group;
    const char *slash = strchr(member, '/');
    if (!slash || !find_group(ctx, member, &group))
        return false;
    int m = repl_member_find(group.view.spec, slash + 1), primary = group.view.own->member;
    const struct repl_report *report = m < 0 ? NULL : repl_fresh_report(&group.view, m);
    /* Agents report their trouble only as text; all built-in drivers use these words. */
    return m == primary ||
           (report && report->db.upstream == primary && strstr(report->trouble, "no stream from"));
}

static bool parked_without_writer(const void *ctx, const char *name)
{
    struct repl_group group;
    return find_group(ctx, name, &group) && group.view.own->parked;
}

static void find_members(const struct search *s, bool standbys)
{
    size_t len = strcspn(s->name, "/");
    struct repl_group group;
    if (!find_group(s->d, s->name, &group))
        return;
    const struct repl_view *view = &group.view;
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_member *member = &view->spec->members[m];
        const struct repl_follower *seen = primary ? &primary->db.followers[m] : NULL;
        bool follows = seen && seen->connected && seen->flush_lag_ms < REPL_AWAY_MS;
        if (standbys ? m != view->own->member && !follows
                     : s->name[len] && strcmp(member->name, s->name + len + 1) == 0)
            s->in(s->arg, member->region);
    }
}

static void regions_of(const void *ctx, enum gtm_affected what, const char *name,
                       void (*in)(void *arg, const char *region), void *arg)
{
    struct search s = {.d = ctx, .name = name, .in = in, .arg = arg};
    if (what == GTM_AFFECTS_ENDPOINTS)
        find_endpoints(&s);
    else if (what == GTM_AFFECTS_VANTAGES)
        find_vantages(&s);
    else if (what == GTM_AFFECTS_NODE || what == GTM_AFFECTS_PROBER)
        find_known_node(&s);
    else
        find_members(&s, what == GTM_AFFECTS_STANDBYS);
}

static struct gtm_topology whereabouts_of(const struct gtm_api_parts *d)
{
    struct gtm_topology where = {.regions = regions_of,
                                 .ctx = d,
                                 .misses_primary = misses_primary,
                                 .parked_without_writer = parked_without_writer};
    if (d->cluster)
        gtm_cluster_etcd_members(d->cluster, &where.etcd_members_away);
    return where;
}

void gtm_api_problems_place(const struct gtm_api_parts *d, struct gtm_json *problems)
{
    const struct gtm_topology where = whereabouts_of(d);
    gtm_problems_explain(problems, &where);
}

void gtm_api_problems_place_on_hosts(const struct gtm_api_parts *d, struct gtm_json *problems,
                                     const struct gtm_json *hosts)
{
    const struct gtm_topology where = whereabouts_of(d);
    gtm_problems_blame_hosts(problems, hosts, &where);
}

struct gtm_json *gtm_api_problems_json(const struct gtm_api_parts *d,
                                       struct gtm_problem_counts *ret_counts)
{
    struct gtm_json *problems = d->problems(d->ctx, GTM_API_PROBLEMS_ALL, ret_counts);
    gtm_api_problems_place(d, problems);
    return problems;
}

/* --- routes --- */

void gtm_api_get_problems(struct gtm_api_req *req)
{
    gtm_api_list(req, "ProblemList", gtm_api_problems_json(gtm_api_parts(req), NULL));
}

static void reply(struct gtm_api_req *req, bool dry_run)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "name", gtm_api_path(req, "problem"));
    gtm_json_add_bool(item, "dry_run", dry_run);
    gtm_api_item(req, 200, "Acknowledgement", item);
}

static void on_acknowledged(void *arg, const struct gtm_store_result *result)
{
    if (result->code)
        gtm_api_problem(arg, 503, gtm_err_word(result->code),
                        "the problem is acknowledged, but comes back at the next start, because "
                        "that cannot be saved: %s",
                        result->err ? result->err->text : gtm_err_text(result->code));
    else
        reply(arg, false);
}

static void on_settled(void *arg, const struct gtm_store_result *result)
{
    if (result->code)
        gtm_api_problem(arg, 503, gtm_err_word(result->code),
                        "the acknowledgement was not confirmed; repeat it: %s",
                        result->err ? result->err->text : gtm_err_text(result->code));
    else
        reply(arg, false);
}

/* False: the request is for another problem than PrimaryAway[:GROUP], and is not answered yet. */
static bool acknowledge_away(struct gtm_api_req *req, const struct gtm_lost_word *word,
                             bool dry_run)
{
    const char *name = gtm_api_path(req, "problem");
    size_t len = strlen(GTM_PRIMARY_AWAY);
    if (strncmp(name, GTM_PRIMARY_AWAY, len) != 0 || (name[len] && name[len] != ':'))
        return false;
    struct gtm_error err = {0};
    const struct gtm_audit_entry by = {.who = word->who, .role = word->role, .why = word->why};
    int rc = gtm_groups_accept_home(gtm_api_parts(req)->groups, name[len] ? name + len + 1 : NULL,
                                    dry_run ? NULL : &by, on_settled, req, &err);
    if (rc)
        gtm_api_problem(req,
                        rc == GTM_ENOTFOUND ? 404
                        : rc == GTM_EINVAL  ? 400
                                            : 503,
                        rc == GTM_EINVAL ? "badrequest" : gtm_err_word(rc), "%s", err.text);
    else if (dry_run)
        reply(req, true);
    return true;
}

/* path: GROUP:NAME. NULL: there is none, or its agent reports. */
static const char *silent_pooler(const struct gtm_api_parts *d, const char *path,
                                 char key[REPL_KEY_BYTES])
{
    const char *colon = strchr(path, ':');
    char name[REPL_NAME_BYTES];
    struct repl_group group;
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(path, ":"), path);
    if (!colon || !find_group(d, name, &group))
        return NULL;
    for (size_t i = 0; i < group.view.poolers_count; i++) {
        const struct repl_pooler_report *pooler = &group.view.poolers[i];
        if (strcmp(pooler->name, colon + 1) == 0 && repl_pooler_is_silent(&group.view, pooler))
            return repl_key(group.view.spec->name, "pooler", pooler->name, key);
    }
    return NULL;
}

/* The same for PoolerTrouble:GROUP:NAME, which deletes the last report of a pooler that is gone. */
static bool acknowledge_pooler(struct gtm_api_req *req, const struct gtm_lost_word *word,
                               bool dry_run)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *name = gtm_api_path(req, "problem");
    size_t len = strlen(POOLER_TROUBLE);
    char key[REPL_KEY_BYTES];
    struct gtm_store_entry report;
    if (strncmp(name, POOLER_TROUBLE, len) != 0)
        return false;
    if (name[len] != ':' || !silent_pooler(d, name + len + 1, key) ||
        gtm_store_get(d->store, key, &report)) {
        gtm_api_problem(req, 404, "notfound",
                        "'%.150s' names no pooler whose agent is silent; write " POOLER_TROUBLE
                        ":GROUP:NAME, as in the hint of gtmctl problems",
                        name);
        return true;
    }
    const struct gtm_audit_entry by = {.time_ms = gtm_wall_ms(d->clock),
                                       .who = word->who,
                                       .role = word->role,
                                       .node = d->now->node->name,
                                       .verb = "acknowledge",
                                       .subject = key,
                                       .why = word->why};
    const struct gtm_doc_write write = {
        .key = key, .remove = true, .expect = report.revision, .audit = &by};
    int rc = dry_run ? GTM_OK : gtm_doc_commit(d->store, &write, on_settled, req);
    if (rc)
        gtm_api_problem(req, 503, gtm_err_word(rc), "nothing was changed: %s", gtm_err_text(rc));
    else if (dry_run)
        reply(req, true);
    return true;
}

void gtm_api_post_acknowledge(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *name = gtm_api_path(req, "problem"), *lost = gtm_lost_name(d->lost);
    char owner[GTM_API_OWNER_MAX];
    bool dry_run = false;
    size_t len = 0;
    struct gtm_json *body = NULL;
    if (!gtm_api_query_dry_run(req, &dry_run) ||
        (gtm_api_body(req, &len) && !(body = gtm_api_body_object(req, "reason"))))
        return;
    gtm_api_owner(req, owner);
    const struct gtm_lost_word word = {owner, gtm_api_role_word(gtm_api_role(req)),
                                       gtm_json_str(body, "reason", NULL)};
    if (acknowledge_away(req, &word, dry_run) || acknowledge_pooler(req, &word, dry_run)) {
        gtm_json_free(body);
        return;
    }
    int rc = !lost || strcmp(name, lost) != 0 ? GTM_ENOTFOUND
             : dry_run                        ? GTM_OK
                       : gtm_lost_acknowledge(d->lost, &word, on_acknowledged, req);
    if (rc == GTM_ENOTFOUND)
        gtm_api_problem(req, 404, "notfound",
                        "there is no problem '%.100s' that waits for an acknowledgement; other "
                        "problems clear when their cause is fixed",
                        name);
    else if (rc)
        gtm_api_problem(req, 503, gtm_err_word(rc), "%s", gtm_err_text(rc));
    else if (dry_run)
        reply(req, true);
    gtm_json_free(body);
}
