/* SPDX-License-Identifier: Apache-2.0
 *
 * /fates: what the loss of each failure domain would take down, and the checks that a group's
 * preflight makes of that. See deploy/openapi.yaml.
 */
#include "gtm/failover/failure_domains/failure_domains.h"
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"

#define LIMIT_MAX  10000
#define CHECKS_MAX 20 /* in one preflight */

static struct gtm_failure_domains_view *capture_domains(const struct gtm_api_parts *d,
                                                        const struct gtm_group *only)
{
    return gtm_failure_domains_capture(
        &(struct gtm_failure_domains_opts){d->now, d->cluster, d->groups, GTM_MODULE(d, capacity)},
        only);
}

struct job {
    struct gtm_failure_domains_view *view;
    uint64_t limit, revision;
};

static void job_fini(void *arg)
{
    struct job *job = arg;
    gtm_failure_domains_view_free(job->view);
    gtm_free(job);
}

static char *job_build(void *arg)
{
    const struct job *job = arg;
    struct policy_domains *table = policy_domains_new(&job->view->input);
    struct gtm_json *item = table ? policy_domains_json(table, (size_t)job->limit) : NULL;
    policy_domains_free(table);
    return item ? gtm_json_take(gtm_api_item_root("Fates", job->revision, item)) : NULL;
}

void gtm_api_get_failure_domains(struct gtm_api_req *req)
{
    struct job asked = {0};
    if (!gtm_api_query_u64(req, "limit", POLICY_DOMAIN_LISTED, 1, LIMIT_MAX, &asked.limit) ||
        !gtm_api_large(req))
        return;
    const struct gtm_api_parts *d = gtm_api_parts(req);
    asked.revision = gtm_publisher_revision(d->publisher);
    asked.view = capture_domains(d, NULL);
    struct job *job = asked.view ? gtm_memdup(&asked, sizeof(asked)) : NULL;
    if (job) {
        gtm_api_build(req, true, job_build, job_fini, job);
        return;
    }
    gtm_failure_domains_view_free(asked.view);
    gtm_api_problem(req, 503, "busy", "memory is short: ask again");
}

/* --- preflight --- */

struct checks {
    struct gtm_json *list;
    size_t count;
    enum repl_verdict worst;
};

static void add_check(struct checks *c, enum repl_verdict verdict, const char *found,
                      const char *cost, const char *hint)
{
    c->worst = verdict > c->worst ? verdict : c->worst;
    if (c->count++ >= CHECKS_MAX)
        return;
    struct gtm_json *one = gtm_json_append_object(c->list);
    gtm_json_add_str(one, "name", "fate");
    gtm_json_add_null(one, "member");
    gtm_json_add_str(one, "verdict", repl_verdict_names[verdict]);
    gtm_json_add_str(one, "found", found ? found : "out of memory");
    gtm_json_add_str(one, "cost", cost);
    gtm_json_add_str(one, "mend", hint);
    gtm_json_add_null(one, "takes");
}

static enum repl_verdict verdict_of(const struct policy_domains *table, enum gtm_fate_kind kind,
                                    const struct policy_domain_finding *f)
{
    if (f->level == POLICY_DOMAIN_NONE)
        return REPL_CHECK_OK;
    return policy_domain_endangers_failover(table, kind, f) ? REPL_CHECK_WARNING : REPL_CHECK_NOTE;
}

static void add_findings(struct checks *c, const struct policy_domains *table,
                         enum repl_verdict wanted)
{
    struct gtm_buf text = {0};
    for (const struct policy_domain *domain = table->domains;
         domain < table->domains + table->count; domain++)
        for (enum gtm_fate_kind kind = 0; kind < POLICY_DOMAIN_KINDS; kind++) {
            if (verdict_of(table, kind, &domain->findings[kind]) != wanted)
                continue;
            gtm_buf_clear(&text);
            const char *hint = policy_domain_describe(table, domain, kind, &text);
            gtm_buf_adds(
                &text, domain->findings[kind].level == POLICY_DOMAIN_ACCEPTED ? " (accepted)" : "");
            add_check(c, wanted, text.data, "one event does all of that", hint);
        }
    gtm_buf_fini(&text);
}

enum repl_verdict gtm_api_add_domain_checks(const struct gtm_api_parts *d, const char *group,
                                            struct gtm_json *proofs)
{
    const struct gtm_intent *intent = d->now->intent;
    int index = gtm_intent_group(intent, group);
    struct checks c = {.list = proofs};
    if (index < 0 || !gtm_fates_stated(intent))
        return REPL_CHECK_OK;
    struct gtm_failure_domains_view *view = capture_domains(d, &intent->groups[index]);
    struct policy_domains *table = view ? policy_domains_new(&view->input) : NULL;
    if (table) {
        add_findings(&c, table, REPL_CHECK_WARNING);
        for (size_t i = 0; i < table->caveats_count; i++)
            if (table->caveats[i].level == POLICY_DOMAIN_WARNING)
                add_check(&c, REPL_CHECK_WARNING, table->caveats[i].text,
                          "a shared failure domain may go unnoticed", table->caveats[i].hint);
        add_findings(&c, table, REPL_CHECK_NOTE);
    } else {
        add_check(&c, REPL_CHECK_WARNING, NULL, "a shared failure domain may go unnoticed",
                  "ask again");
    }
    if (c.count == 0)
        add_check(&c, REPL_CHECK_OK, "no single failure domain takes down what a failover needs",
                  NULL, NULL);
    if (c.count > CHECKS_MAX) {
        c.count = 0;
        add_check(&c, REPL_CHECK_NOTE, "there is more", "it is not shown here", "gtmctl fate");
    }
    policy_domains_free(table);
    gtm_failure_domains_view_free(view);
    return c.worst;
}
