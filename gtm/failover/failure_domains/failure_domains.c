/* SPDX-License-Identifier: Apache-2.0
 *
 * See failure_domains.h.
 */
#include "gtm/failover/failure_domains/failure_domains.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#define AGAIN_MS     5000u
#define REST_TIMES   20 /* the pause grows by so many times what the last table took */
#define PROBLEMS_MAX 20

/* --- the view --- */

static void count_node(void *arg, const struct gtm_node_entry *node)
{
    struct gtm_failure_domains_view *view = arg;
    int region = gtm_intent_region(view->intent, node->region);
    if (region < 0) /* its failure domains are unknown, so it is not counted */
        return;
    view->running.controllers[region] += node->controller;
    view->running.name_servers[region] += node->dns;
}

static void find_primaries(const struct gtm_groups *groups, struct gtm_failure_domains_view *view)
{
    for (size_t g = 0; g < view->intent->groups_count && g < GTM_FATE_GROUPS_MAX; g++) {
        const struct gtm_group *group = &view->intent->groups[g];
        struct repl_group now;
        if ((view->input.only && view->input.only != group) ||
            repl_table_get(gtm_groups_table(groups), group->name, &now, NULL) != GTM_OK ||
            !now.view.own->epoch)
            continue;
        int member = gtm_group_member(group, repl_member_name(now.view.spec, now.view.own->member));
        view->running.primaries[g] = (int8_t)(member + 1);
    }
}

struct gtm_failure_domains_view *
gtm_failure_domains_capture(const struct gtm_failure_domains_opts *opts,
                            const struct gtm_group *only)
{
    struct gtm_failure_domains_view *view = gtm_calloc(1, sizeof(*view));
    struct policy_survey *survey = only ? NULL : gtm_capacity_survey(opts->capacity);
    size_t away = 0;
    if (!view)
        return NULL;
    view->intent = gtm_intent_ref(opts->now->intent);
    view->survey = survey && survey->intent == view->intent ? policy_survey_ref(survey) : NULL;
    view->input =
        (struct policy_domain_input){view->intent, &view->running, view->survey, .only = only};
    if (!opts->cluster)
        return view;
    view->running.in_cluster = true;
    view->running.etcd_endpoints = (unsigned)gtm_cluster_etcd_members(opts->cluster, &away);
    gtm_nodes_each(gtm_cluster_store(opts->cluster), count_node, view);
    if (opts->groups)
        find_primaries(opts->groups, view);
    return view;
}

void gtm_failure_domains_view_free(struct gtm_failure_domains_view *view)
{
    if (!view)
        return;
    policy_survey_unref(view->survey);
    gtm_intent_unref(view->intent);
    gtm_free(view);
}

/* --- the periodic table --- */

/* A job may outlive the module. */
struct job {
    struct gtm_failure_domains *module; /* NULL once the module is gone */
    struct gtm_failure_domains_view *view;
    struct policy_domains *table;
    uint64_t began_ms;
};

struct gtm_failure_domains {
    const struct gtm_host *host;
    struct gtm_failure_domains_opts opts;
    struct job *job, *done;
    uint64_t rest_until_ms;
};

static void job_free(struct job *job)
{
    if (!job)
        return;
    policy_domains_free(job->table);
    gtm_failure_domains_view_free(job->view);
    gtm_free(job);
}

static void compute_table(void *arg)
{
    struct job *job = arg;
    job->table = policy_domains_new(&job->view->input);
}

/* Without memory the table before stands. */
static void on_computed(void *arg)
{
    struct job *job = arg;
    struct gtm_failure_domains *module = job->module;
    if (module) {
        uint64_t now_ms = gtm_mono_ms(module->host->clock);
        module->job = NULL;
        module->rest_until_ms = now_ms + AGAIN_MS + (now_ms - job->began_ms) * REST_TIMES;
    }
    if (module && job->table) {
        job_free(module->done);
        module->done = job;
    } else {
        job_free(job);
    }
}

static void on_second(void *self)
{
    struct gtm_failure_domains *module = self;
    const struct gtm_failure_domains_opts *opts = &module->opts;
    uint64_t now_ms = gtm_mono_ms(module->host->clock);
    bool stated = gtm_fates_stated(opts->now->intent);
    bool old = module->done && module->done->view->intent != opts->now->intent;
    if (!stated) {
        job_free(module->done);
        module->done = NULL;
    }
    if (!stated || module->job || (!old && now_ms < module->rest_until_ms))
        return;
    struct job *job = gtm_malloc(sizeof(*job));
    if (!job)
        return;
    *job = (struct job){module, gtm_failure_domains_capture(opts, NULL), NULL, now_ms};
    module->job = job;
    if (!job->view ||
        gtm_loop_work_sure(module->host->loop, compute_table, on_computed, job) != GTM_OK)
        on_computed(job);
}

static void destroy(void *self)
{
    struct gtm_failure_domains *module = self;
    if (module->job)
        module->job->module = NULL;
    job_free(module->done);
    gtm_free(module);
}

/* --- problems --- */

/* Adds one problem for a domain, which describes its first finding. Returns false if it has
 * none. */
static bool add_domain_problem(const struct policy_domains *table,
                               const struct policy_domain *domain, struct gtm_problem_list *list)
{
    struct gtm_buf subject = {0}, text = {0}, hint = {0};
    unsigned count = 0;
    for (enum gtm_fate_kind kind = 0; kind < POLICY_DOMAIN_KINDS; kind++) {
        const struct policy_domain_finding *f = &domain->findings[kind];
        /* The headroom for the loss of one region has a problem of its own. */
        if (f->level != POLICY_DOMAIN_WARNING || !f->first.now ||
            (kind == GTM_FATE_ROOM && domain->names->regions_count == 1))
            continue;
        if (count++ > 0) {
            gtm_buf_addf(&text, "%s%s", count == 2 ? "; also: " : ", ", gtm_fate_kind_words[kind]);
            continue;
        }
        policy_domain_title(domain, kind, &subject);
        gtm_buf_addf(&hint, "%s, or list it in accepted_fates; gtmctl fate shows all",
                     policy_domain_describe(table, domain, kind, &text));
    }
    if (subject.data && text.data)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "SharedFate", subject.data, hint.data, 0},
            "%s", text.data);
    gtm_buf_fini(&subject);
    gtm_buf_fini(&text);
    gtm_buf_fini(&hint);
    return count > 0;
}

static void list_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_failure_domains *module = self;
    const struct policy_domains *table = module->done ? module->done->table : NULL;
    for (size_t i = 0, reported = 0; table && i < table->count && reported < PROBLEMS_MAX; i++)
        reported += add_domain_problem(table, &table->domains[i], list);
    for (size_t i = 0; table && i < table->caveats_count; i++)
        if (table->caveats[i].now)
            gtm_problem_add(list,
                            &(struct gtm_problem){GTM_PROBLEM_NOTE, "FateUnknown", "etcd",
                                                  table->caveats[i].hint, 0},
                            "%s", table->caveats[i].text);
}

struct gtm_failure_domains *gtm_failure_domains_new(const struct gtm_host *host,
                                                    const struct gtm_failure_domains_opts *opts)
{
    return gtm_memdup(&(struct gtm_failure_domains){.host = host, .opts = *opts},
                      sizeof(struct gtm_failure_domains));
}

const struct gtm_module gtm_failure_domains_module = {
    .second = on_second,
    .problems = list_problems,
    .stop = destroy,
};
