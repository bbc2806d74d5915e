/* SPDX-License-Identifier: Apache-2.0
 *
 * /names: the dynamic names of all zones, those that are hurt first. The loop judges bunches of
 * names; what walks the names themselves is on a helper thread when they are many. See
 * deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/base/mem.h"

#include <string.h>

#define INLINE_NAMES   300
#define LIMIT_FALLBACK 100
#define LIMIT_MAX      1000
#define SEARCH_MAX     255
#define SHARES_MAX     32 /* regions of one name: the largest */

struct names_job {
    struct gtm_names *names;
    struct gtm_picture *picture; /* may be NULL */
    uint64_t revision, after, limit;
    char search[SEARCH_MAX + 1];
    /* while it is built */
    const struct gtm_compiled *compiled;
    const struct gtm_intent *intent;
    const struct gtm_bunches *all;
    uint32_t *sharing; /* by subject: names */
    struct gtm_json *items;
    uint64_t total;
};

static void names_fini(void *arg)
{
    struct names_job *job = arg;
    gtm_names_free(job->names);
    gtm_picture_unref(job->picture);
    gtm_free(job);
}

/* An alias may have one family from a zone file, and the other from a policy. */
static struct gtm_steered steered_of(const struct names_job *job, const struct gtm_bunch *bunch)
{
    struct gtm_steered steered = gtm_compiled_steered(job->compiled, bunch->table);
    return steered.policy || steered.group ? steered
                                           : gtm_compiled_steered(job->compiled, bunch->table_aaaa);
}

static void add_figures(struct gtm_json *one, const struct names_job *job,
                        const struct gtm_steered *steered)
{
    const struct gtm_picture *p = steered->policy || steered->group ? job->picture : NULL;
    uint32_t subject = gtm_subject_of(job->intent, steered);
    size_t count = 0;
    const struct gtm_sum *rate = p ? gtm_sums_of(&p->rates, subject, &count) : NULL;
    const struct gtm_sum *spread = p ? gtm_sums_of(&p->spread, subject, &count) : NULL;
    gtm_json_add_num_if(one, "questions_per_s", rate || (p && !p->thinned),
                        rate ? gtm_api_rounded(rate->value) : 0);
    if (p && job->sharing[subject] > 1)
        gtm_json_add_i64(one, "shared", job->sharing[subject]);
    if (!spread) {
        gtm_json_add_null(one, "users");
        return;
    }
    struct gtm_json *users = gtm_json_add_array(one, "users");
    for (size_t i = 0; i < count && i < SHARES_MAX; i++) {
        if (spread[i].to == GTM_NO_REGION)
            continue;
        struct gtm_json *share = gtm_json_append_object(users);
        gtm_json_add_str(share, "region", job->intent->regions[spread[i].to].name);
        gtm_json_add_num(share, "share", gtm_api_rounded(spread[i].value));
    }
}

static void add_name(const struct names_job *job, size_t b, const char *full)
{
    static const char *const types[DNS_KINDS] = {"A", "AAAA", "CNAME", "SRV", "HTTPS", "SVCB"};
    const struct gtm_bunch *bunch = &job->all->bunches[b];
    struct gtm_steered steered = steered_of(job, bunch);
    const struct gtm_policy *policy = steered.policy ? &job->intent->policies[steered.index] : NULL;
    struct gtm_json *one = gtm_json_append_object(job->items);
    char why[GTM_NAME_WHY_BYTES];
    gtm_json_add_str(one, "name", full);
    gtm_json_add_str(one, "zone", job->intent->zones[bunch->zone].name);
    struct gtm_json *list = gtm_json_add_array(one, "types");
    for (unsigned k = 0; k < DNS_KINDS; k++)
        if (bunch->kinds >> k & 1)
            gtm_json_append_str(list, types[k]);
    gtm_json_add_str(one, "policy", policy ? policy->name : NULL);
    gtm_json_add_str(one, "steer", policy ? gtm_steer_words[policy->steer] : NULL);
    gtm_json_add_str(one, "group", steered.group ? job->intent->groups[steered.index].name : NULL);
    gtm_json_add_str(one, "role", !steered.group ? NULL : steered.reader ? "reader" : "writer");
    gtm_json_add_str(one, "all_down", policy ? gtm_all_down_words[policy->all_down] : NULL);
    gtm_json_add_i64(one, "ttl_seconds",
                     policy || steered.group
                         ? steered.ttl_s
                         : gtm_compiled_steered(job->compiled, bunch->table).ttl_s);
    gtm_json_add_str(one, "state", gtm_name_state_words[gtm_names_state(job->names, b)]);
    gtm_json_add_str(one, "why", gtm_names_why(job->names, b, why));
    add_figures(one, job, &steered);
}

static void add_zone(struct names_job *job, size_t z, enum gtm_name_state state)
{
    const struct gtm_zone_conf *zone = &job->intent->zones[z];
    char full[GTM_NAME_FULL_BYTES];
    for (size_t n = 0; n < zone->names_count; n++) {
        size_t b = job->all->bunch_of[job->all->zone_base[z] + n];
        if (gtm_names_state(job->names, b) != state ||
            (job->search[0] && !strcasestr(gtm_name_full(zone, n, full), job->search)))
            continue;
        if (job->total >= job->after && job->total - job->after < job->limit)
            add_name(job, b, gtm_name_full(zone, n, full));
        job->total++;
    }
}

static char *names_build(void *arg)
{
    struct names_job *job = arg;
    job->compiled = gtm_names_compiled(job->names);
    job->intent = gtm_compiled_intent(job->compiled);
    job->all = gtm_compiled_bunches(job->compiled);
    job->sharing = gtm_calloc(gtm_subjects(job->intent) + 1, sizeof(*job->sharing));
    if (!job->sharing)
        return NULL;
    for (size_t b = 0; b < job->all->count; b++) {
        struct gtm_steered steered = steered_of(job, &job->all->bunches[b]);
        if (steered.policy || steered.group)
            job->sharing[gtm_subject_of(job->intent, &steered)] += job->all->bunches[b].count;
    }
    job->items = gtm_json_array();
    for (int state = GTM_NAME_STATES - 1; state >= 0; state--)
        for (size_t z = 0; z < job->intent->zones_count; z++)
            add_zone(job, z, (enum gtm_name_state)state);
    gtm_free(job->sharing);
    struct gtm_json *root = gtm_api_list_root("NameList", job->revision, job->items);
    gtm_json_add_i64(root, "total", (int64_t)job->total);
    gtm_json_add_num_if(root, "next", job->after + job->limit < job->total,
                        (double)(job->after + job->limit));
    return gtm_json_take(root);
}

void gtm_api_get_names(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_compiled *compiled = gtm_publisher_compiled(d->publisher);
    const char *search = gtm_api_query(req, "search");
    struct names_job want = {.revision = gtm_publisher_revision(d->publisher)};
    if (!gtm_api_query_u64(req, "limit", LIMIT_FALLBACK, 1, LIMIT_MAX, &want.limit) ||
        !gtm_api_query_u64(req, "after", 0, 0, INT64_MAX, &want.after))
        return;
    size_t len = search ? strlen(search) : 0;
    if (len > SEARCH_MAX) {
        gtm_api_bad_request(req, "search is a part of a name: at most %d characters", SEARCH_MAX);
        return;
    }
    if (!compiled || gtm_compiled_intent(compiled) != gtm_api_facts(d)->intent) {
        gtm_api_problem(req, 503, "unavailable", "no names are served yet: ask again in a moment");
        return;
    }
    bool big = gtm_compiled_bunches(compiled)->names > INLINE_NAMES;
    if (big && !gtm_api_large(req))
        return;
    if (len > 0) /* without the final dot of a name that was pasted */
        memcpy(want.search, search, len - (len > 1 && search[len - 1] == '.'));
    struct names_job *job = gtm_memdup(&want, sizeof(want));
    if (!job || !(job->names = gtm_names_now(d->publisher, gtm_api_facts(d), d->state))) {
        gtm_free(job);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    job->picture = gtm_picture_ref(gtm_users_now(d->users));
    gtm_api_build(req, big, names_build, names_fini, job);
}

struct gtm_json *gtm_api_name_counts_json(const struct gtm_api_parts *d)
{
    const struct gtm_name_counts *counts = gtm_users_name_counts(d->users);
    char full[GTM_NAME_FULL_BYTES];
    if (!counts)
        return NULL;
    const struct gtm_intent *intent = gtm_api_facts(d)->intent;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "total", (int64_t)counts->total);
    gtm_json_add_i64(item, "degraded", (int64_t)counts->by_state[GTM_NAME_DEGRADED]);
    gtm_json_add_i64(item, "unserved", (int64_t)counts->by_state[GTM_NAME_UNSERVED]);
    gtm_json_add_i64(item, "unserved_writers", (int64_t)counts->writers);
    gtm_json_add_i64(item, "partly_unserved", (int64_t)counts->partly);
    struct gtm_json *hurt = gtm_json_add_array(item, "hurt");
    for (size_t i = 0; i < counts->hurt_count; i++)
        gtm_json_append_str(
            hurt, gtm_name_full(&intent->zones[counts->hurt[i].zone], counts->hurt[i].name, full));
    return item;
}
