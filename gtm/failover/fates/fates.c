/* SPDX-License-Identifier: Apache-2.0
 *
 * See failure_domains.h.
 */
#include "gtm/failover/fates/fates.h"

#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#define AGAIN_MS     5000u
#define REST_TIMES   20 /* the pause grows by so many times what the last table took */
#define PROBLEMS_MAX 20

/* --- the view --- */

static void count_node(void *arg, const struct gtm_node_entry *node)
{
    struct gtm_fates_look *look = arg;
    int region = gtm_intent_region(look->intent, node->region);
    if (region < 0) /* its failure domains are unknown, so it is not counted */
        return;
    look->running.controllers[region] += node->controller;
    look->running.name_servers[region] += node->dns;
}

static void find_primaries(const struct gtm_groups *groups, struct gtm_fates_look *look)
{
    for (size_t g = 0; g < look->intent->groups_count && g < GTM_FATE_GROUPS_MAX; g++) {
        const struct gtm_group *group = &look->intent->groups[g];
        struct repl_group now;
        if ((look->of.only && look->of.only != group) ||
            repl_table_get(gtm_groups_table(groups), group->name, &now, NULL) != GTM_OK ||
            !now.view.own->epoch)
            continue;
        int member = gtm_group_member(group, repl_member_name(now.view.spec, now.view.own->member));
        look->running.primaries[g] = (int8_t)(member + 1);
    }
}

struct gtm_fates_look *gtm_fates_look(const struct gtm_fates_parts *parts,
                                      const struct gtm_group *only)
{
    struct gtm_fates_look *look = gtm_calloc(1, sizeof(*look));
    struct policy_survey *survey = only ? NULL : gtm_capacity_survey(parts->capacity);
    size_t away = 0;
    if (!look)
        return NULL;
    look->intent = gtm_intent_ref(parts->now->intent);
    look->survey = survey && survey->intent == look->intent ? policy_survey_ref(survey) : NULL;
    look->of = (struct policy_fate_of){look->intent, &look->running, look->survey, .only = only};
    if (!parts->cluster)
        return look;
    look->running.in_cluster = true;
    look->running.etcd_endpoints = (unsigned)gtm_cluster_etcd_members(parts->cluster, &away);
    gtm_nodes_each(gtm_cluster_store(parts->cluster), count_node, look);
    if (parts->groups)
        find_primaries(parts->groups, look);
    return look;
}

void gtm_fates_look_free(struct gtm_fates_look *look)
{
    if (!look)
        return;
    policy_survey_unref(look->survey);
    gtm_intent_unref(look->intent);
    gtm_free(look);
}

/* --- the periodic table --- */

/* A job may outlive the module. */
struct job {
    struct gtm_fates *fates; /* NULL once the module is gone */
    struct gtm_fates_look *look;
    struct policy_fates *table;
    uint64_t began_ms;
};

struct gtm_fates {
    const struct gtm_host *host;
    struct gtm_fates_parts parts;
    struct job *job, *done;
    uint64_t rest_until_ms;
};

static void job_free(struct job *job)
{
    if (!job)
        return;
    policy_fates_free(job->table);
    gtm_fates_look_free(job->look);
    gtm_free(job);
}

static void work(void *arg)
{
    struct job *job = arg;
    job->table = policy_fates_new(&job->look->of);
}

/* Without memory the table before stands. */
static void worked(void *arg)
{
    struct job *job = arg;
    struct gtm_fates *fates = job->fates;
    if (fates) {
        uint64_t now_ms = gtm_mono_ms(fates->host->clock);
        fates->job = NULL;
        fates->rest_until_ms = now_ms + AGAIN_MS + (now_ms - job->began_ms) * REST_TIMES;
    }
    if (fates && job->table) {
        job_free(fates->done);
        fates->done = job;
    } else {
        job_free(job);
    }
}

static void on_second(void *self)
{
    struct gtm_fates *fates = self;
    const struct gtm_fates_parts *parts = &fates->parts;
    uint64_t now_ms = gtm_mono_ms(fates->host->clock);
    bool stated = gtm_fates_stated(parts->now->intent);
    bool old = fates->done && fates->done->look->intent != parts->now->intent;
    if (!stated) {
        job_free(fates->done);
        fates->done = NULL;
    }
    if (!stated || fates->job || (!old && now_ms < fates->rest_until_ms))
        return;
    struct job *job = gtm_malloc(sizeof(*job));
    if (!job)
        return;
    *job = (struct job){fates, gtm_fates_look(parts, NULL), NULL, now_ms};
    fates->job = job;
    if (!job->look || gtm_loop_work_sure(fates->host->loop, work, worked, job) != GTM_OK)
        worked(job);
}

static void destroy(void *self)
{
    struct gtm_fates *fates = self;
    if (fates->job)
        fates->job->fates = NULL;
    job_free(fates->done);
    gtm_free(fates);
}

/* --- problems --- */

/* Adds one problem for a domain, which describes its first finding. Returns false if it has
 * none. */
static bool add_fate(const struct policy_fates *table, const struct policy_fate *fate,
                     struct gtm_problem_list *list)
{
    struct gtm_buf subject = {0}, text = {0}, hint = {0};
    unsigned count = 0;
    for (enum gtm_fate_kind kind = 0; kind < POLICY_FATE_KINDS; kind++) {
        const struct policy_fate_finding *f = &fate->takes[kind];
        /* The headroom for the loss of one region has a problem of its own. */
        if (f->level != POLICY_FATE_WARNING || !f->first.now ||
            (kind == GTM_FATE_ROOM && fate->names->regions_count == 1))
            continue;
        if (count++ > 0) {
            gtm_buf_addf(&text, "%s%s", count == 2 ? "; also: " : ", ", gtm_fate_kind_words[kind]);
            continue;
        }
        policy_fate_title(fate, kind, &subject);
        gtm_buf_addf(&hint, "%s, or list it in accepted_fates; gtmctl fate shows all",
                     policy_fate_say(table, fate, kind, &text));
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
    const struct gtm_fates *fates = self;
    const struct policy_fates *table = fates->done ? fates->done->table : NULL;
    for (size_t i = 0, said = 0; table && i < table->count && said < PROBLEMS_MAX; i++)
        said += add_fate(table, &table->fates[i], list);
    for (size_t i = 0; table && i < table->doubts_count; i++)
        if (table->doubts[i].now)
            gtm_problem_add(list,
                            &(struct gtm_problem){GTM_PROBLEM_NOTE, "FateUnknown", "etcd",
                                                  table->doubts[i].mend, 0},
                            "%s", table->doubts[i].text);
}

struct gtm_fates *gtm_fates_new(const struct gtm_host *host, const struct gtm_fates_parts *parts)
{
    return gtm_memdup(&(struct gtm_fates){.host = host, .parts = *parts}, sizeof(struct gtm_fates));
}

const struct gtm_module gtm_fates_module = {
    .second = on_second,
    .problems = list_problems,
    .stop = destroy,
};
