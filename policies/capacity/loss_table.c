/* SPDX-License-Identifier: Apache-2.0
 *
 * The loss table; see loss_table.h. The overall answer comes from the survey's rows of all
 * services. Only the services that are listed are evaluated again, to show where their users go.
 */
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "policies/capacity/loss_table_int.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define NEXT_MAX 6
#define FEW      0.0005 /* of users, or of a capacity */

/* A service's rows of the survey. */
struct service_rows {
    uint32_t service;
    const struct policy_loss_row *rows, *worst; /* worst NULL: nothing serves */
    size_t count;
};

struct target {
    double moved;
    size_t site;
};

struct table {
    const struct policy_table_input *in;
    struct gtm_json *next;
    double up_to; /* the lowest fits_up_to of the listed unknown losses; negative: there is none */
    bool failed;
    /* Of one loss, by site: without rebalancing, and with it. */
    double load[2][POLICY_SITES_MAX], share[2][POLICY_SITES_MAX], scratch[POLICY_SITES_MAX];
    struct target targets[POLICY_SITES_MAX];
    struct policy_loss loss;
};

static int64_t seek_peak(const struct table *t, size_t service, const struct policy_loss_row *row)
{
    if (!t->in->study)
        return 0;
    return policy_study_seek(t->in->study, service, row ? &row->region : NULL, row != NULL);
}

static void add_next_step(struct table *t, const char *text)
{
    EACH_ITEM(e, t->next)
        if (strcmp(gtm_json_as_str(e), text) == 0)
            return;
    if (*text && gtm_json_count(t->next) < NEXT_MAX)
        gtm_json_append_str(t->next, text);
}

/* ---- where users go ---- */

/* Fills t->load and t->share. Returns the highest utilisation without rebalancing. */
static double route_loss(struct table *t, const struct policy_service *s, int lost)
{
    double demand = 0, level = -1;
    policy_evaluate_loss(s, lost, POLICY_HOT, &t->loss);
    policy_route_demand(s, lost, NULL, -1, t->load[0]);
    memcpy(t->load[1], t->loss.load, s->sites_count * sizeof(double));
    struct policy_rebalance rebalance = t->loss.rebalance;
    memset(rebalance.away, 0, sizeof(rebalance.away));
    for (size_t i = 0; i < s->sites_count; i++) {
        t->share[0][i] = t->share[1][i] = 0;
        if (s->sites[i].region == lost)
            demand += fmax(s->sites[i].demand, 0);
        else if (s->sites[i].serves && s->sites[i].demand >= 0)
            level =
                fmax(level, policy__utilisation(t->load[0][i], s->sites[i].capacity[POLICY_HOT]));
    }
    for (size_t from = 0; demand > 0 && from < s->sites_count; from++)
        for (int with = 0; with < 2 && s->sites[from].region == lost; with++) {
            policy_route_demand(s, lost, with ? &rebalance : NULL, (int)from, t->scratch);
            for (size_t i = 0; i < s->sites_count; i++)
                t->share[with][i] += t->scratch[i] / demand;
        }
    return level;
}

static int by_moved(const void *a, const void *b)
{
    const struct target *x = a, *y = b;
    if (x->moved != y->moved)
        return x->moved < y->moved ? 1 : -1;
    return (x->site > y->site) - (x->site < y->site);
}

/* Lists the sites that get the lost region's users, then those that rebalancing fills with
 * others. */
static void add_targets(struct table *t, struct gtm_json *to, const struct policy_service *s,
                        bool known)
{
    static const char *const keys[2][3] = {{"share_unsplit", "load_unsplit", "utilisation_unsplit"},
                                           {"share", "load", "utilisation"}};
    size_t count = 0;
    for (size_t i = 0; i < s->sites_count; i++) {
        double capacity = s->sites[i].capacity[POLICY_HOT];
        double filled = known && capacity > 0 ? (t->load[1][i] - s->sites[i].demand) / capacity : 0;
        double moved = t->share[0][i] + t->share[1][i];
        if (moved > FEW || filled > FEW)
            t->targets[count++] = (struct target){moved + fmin(filled, 1) * FEW, i};
    }
    qsort(t->targets, count, sizeof(*t->targets), by_moved);
    struct gtm_json *list = gtm_json_add_array(to, "to");
    for (size_t k = 0; k < count && k < POLICY_TABLE_TARGETS; k++) {
        size_t i = t->targets[k].site;
        struct gtm_json *one = gtm_json_append_object(list);
        policy__add_place(one, t->in->survey->intent, &s->sites[i]);
        for (int with = 0; with < 2; with++) {
            double load = known && s->sites[i].demand >= 0 ? t->load[with][i] : -1;
            policy__add_figure(one, keys[with][0], known || !with ? t->share[with][i] : -1);
            policy__add_figure(one, keys[with][1], load);
            policy__add_figure(one, keys[with][2],
                               policy__utilisation(load, s->sites[i].capacity[POLICY_HOT]));
        }
    }
    gtm_json_add_i64(to, "to_left_out",
                     count > POLICY_TABLE_TARGETS ? (int64_t)count - POLICY_TABLE_TARGETS : 0);
}

/* ---- a loss ---- */

/* Returns a copy in which each site with users of its own is full. If a capacity is unknown, all
 * endpoints count as equal. */
static struct policy_service *assume_full(struct table *t, size_t service)
{
    const struct policy_services *all = t->in->survey->all;
    const struct policy_figures *f = policy_figures_of(t->in->survey, service);
    struct policy_service *s = policy_service_copy(&all->services[service]);
    bool alike = false;
    policy_normal_shares(all, service, t->scratch);
    for (size_t i = 0; s && i < s->sites_count; i++)
        alike |= s->sites[i].serves && s->sites[i].capacity[POLICY_HOT] < 0;
    for (size_t i = 0; s && i < s->sites_count; i++) {
        struct policy_site *site = &s->sites[i];
        double units = f[i].units >= 0 ? f[i].units : site->serving;
        site->capacity[POLICY_HOT] = alike ? units : fmax(site->capacity[POLICY_HOT], 0);
        site->demand = t->scratch[i] > 0 && site->serves ? site->capacity[POLICY_HOT] : 0;
    }
    t->failed |= !s;
    return s;
}

/* Without figures the orders of users and the sizes of sites still say how full is too full. */
static void add_unknown(struct table *t, struct gtm_json *to, const struct policy_loss_row *row)
{
    char text[POLICY_TABLE_TEXT];
    struct policy_service *s = assume_full(t, row->service);
    if (!s)
        return;
    double unbalanced = route_loss(t, s, row->region), limit = 1 - s->sites->margin;
    double up_to = t->loss.fullest < 0 ? 0 : limit / fmax(t->loss.utilisation, 1);
    t->up_to = t->up_to < 0 ? up_to : fmin(t->up_to, up_to);
    gtm_json_add_null(to, "utilisation_unsplit");
    gtm_json_add_null(to, "turned_away");
    gtm_json_add_null(to, "transfer");
    policy__add_figure(to, "fits_up_to", up_to);
    policy__add_figure(to, "fits_up_to_unsplit",
                       t->loss.fullest < 0 ? 0 : limit / fmax(unbalanced, 1));
    gtm_json_add_str(to, "way_out", t->loss.fullest < 0 ? "add endpoints in another region" : NULL);
    add_targets(t, to, s, false);
    if (row->unknown >= 0 && !policy_row_is_suspect(s, row)) /* the answer says that */
        add_next_step(t, policy__next_step(t->in, row->service, (size_t)row->unknown, text));
    gtm_free(s);
}

static void add_known(struct table *t, struct gtm_json *to, const struct policy_loss_row *row)
{
    const struct policy_service *s = &t->in->survey->all->services[row->service];
    struct gtm_buf remedy = {0};
    policy__add_figure(to, "utilisation_unsplit", route_loss(t, s, row->region));
    policy__add_figure(to, "turned_away", t->loss.turned_away);
    memset(t->loss.rebalance.away, 0, sizeof(t->loss.rebalance.away)); /* as the loads are */
    policy__add_transfer(to, t->in, row, &t->loss.rebalance, t->load[1], t->scratch);
    gtm_json_add_null(to, "fits_up_to");
    gtm_json_add_null(to, "fits_up_to_unsplit");
    if (policy_row_fit(row) == POLICY_SHORT) {
        if (row->missing[POLICY_WARM] != row->missing[POLICY_HOT])
            policy_evaluate_loss(s, row->region, POLICY_WARM, &t->loss);
        policy__describe_remedy(t->in, row, t->loss.load, &remedy);
    }
    gtm_json_add_str(to, "way_out", remedy.data);
    t->failed |= remedy.failed;
    gtm_buf_fini(&remedy);
    add_targets(t, to, s, true);
}

static void add_loss(struct table *t, struct gtm_json *list, const struct policy_loss_row *row)
{
    const struct policy_survey *survey = t->in->survey;
    const struct policy_service *s = &survey->all->services[row->service];
    struct gtm_json *one = gtm_json_append_object(list);
    char text[POLICY_LOSS_TEXT];
    double demand = 0;
    gtm_json_add_str(one, "region", survey->intent->regions[row->region].name);
    gtm_json_add_time(one, "peak_at", seek_peak(t, row->service, row));
    gtm_json_add_str(one, "fit", policy_fit_names[policy_row_fit(row)]);
    gtm_json_add_str(one, "text", policy_row_describe(survey, row, text));
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].region == row->region && demand >= 0)
            demand = s->sites[i].demand < 0 ? -1 : demand + s->sites[i].demand;
    policy__add_figure(one, "demand", demand);
    gtm_json_add_str(
        one, "fullest",
        row->fullest < 0 ? NULL : survey->intent->regions[s->sites[row->fullest].region].name);
    struct gtm_json *tiers = gtm_json_add_object(one, "rooms");
    for (int tier = 0; tier < POLICY_TIERS; tier++) {
        struct gtm_json *with = gtm_json_add_object(tiers, policy_tier_names[tier]);
        bool known = row->fit[tier] != POLICY_FIT_UNKNOWN;
        gtm_json_add_str(with, "fit", policy_fit_names[row->fit[tier]]);
        policy__add_figure(with, "utilisation",
                           known && row->fullest >= 0 ? row->utilisation[tier] : -1);
        policy__add_figure(with, "missing", known ? row->missing[tier] : -1);
    }
    if (row->fit[POLICY_HOT] == POLICY_FIT_UNKNOWN)
        add_unknown(t, one, row);
    else
        add_known(t, one, row);
}

/* ---- the overall answer ---- */

static enum policy_fit row_fit(const struct policy_loss_row *row)
{
    return row ? policy_row_fit(row) : POLICY_FIT_UNKNOWN;
}

static double row_utilisation(const struct policy_loss_row *row)
{
    if (row && row->fullest < 0 && row->fit[POLICY_HOT] == POLICY_SHORT)
        return POLICY_UTILISATION_MAX + 1;
    return row ? row->utilisation[POLICY_HOT] : -1;
}

/* Negative: a is worse. */
static int compare_rows(const struct policy_loss_row *a, const struct policy_loss_row *b)
{
    int order = policy__fit_severity(row_fit(b)) - policy__fit_severity(row_fit(a));
    return order ? order
                 : (row_utilisation(a) < row_utilisation(b)) -
                       (row_utilisation(a) > row_utilisation(b));
}

static int by_worst(const void *a, const void *b)
{
    const struct service_rows *x = a, *y = b;
    int order = compare_rows(x->worst, y->worst);
    return order ? order : (x->service > y->service) - (x->service < y->service);
}

/* The worst first; returns how many. ret_counts: losses, by fit. */
static size_t rank_services(const struct policy_table_input *in, struct service_rows *ret,
                            size_t ret_counts[3])
{
    const struct policy_survey *survey = in->survey;
    const struct policy_loss_row *row = survey->losses, *end = row + survey->losses_count;
    size_t count = 0;
    for (uint32_t n = 0; n < survey->all->count; n++) {
        struct service_rows v = {.service = n, .rows = row};
        bool wanted = in->pool < 0 || survey->all->of_pool[in->pool] == (int32_t)n;
        for (; row < end && row->service == n; row++, v.count++) {
            ret_counts[row_fit(row)] += wanted;
            v.worst = !v.worst || compare_rows(row, v.worst) < 0 ? row : v.worst;
        }
        if (wanted)
            ret[count++] = v;
    }
    qsort(ret, count, sizeof(*ret), by_worst);
    return count;
}

static void describe_unknown(struct table *t, const size_t counts[3], struct gtm_buf *out)
{
    size_t all = counts[0] + counts[1] + counts[2];
    if (counts[POLICY_FIT_UNKNOWN] == all)
        gtm_buf_adds(out, "Not known yet: figures are missing.");
    else
        gtm_buf_addf(out, "Not known for %zu of %zu losses: figures are missing.",
                     counts[POLICY_FIT_UNKNOWN], all);
    if (t->up_to > 0)
        gtm_buf_addf(
            out,
            " By their sizes, the others carry a lost region while none is fuller than %.0f %%.",
            floor(t->up_to * 100 + 0.05));
    else if (t->up_to == 0)
        gtm_buf_adds(out,
                     " But some users have only one region, and nothing is left when it is lost.");
}

static void describe_answer(struct table *t, const struct service_rows *v, const size_t counts[3],
                            struct gtm_buf *out)
{
    const struct policy_survey *survey = t->in->survey;
    const char *pool = survey->intent->pools[survey->all->first_pool[v->service]].name;
    char text[POLICY_LOSS_TEXT];
    seek_peak(t, v->service, v->worst);
    if (!v->worst && survey->all->services[v->service].sites_count == 0) {
        gtm_buf_addf(
            out, "Not known: pool %s has no endpoint, or shares its users with more than %d sites.",
            pool, POLICY_SITES_MAX);
    } else if (!v->worst) {
        gtm_buf_addf(out, "Not known: no endpoint of pool %s serves now.", pool);
    } else if (policy_row_is_suspect(&survey->all->services[v->service], v->worst)) {
        gtm_buf_addf(out, "Not known for pool %s: %s.", pool,
                     policy_describe_suspect(survey, v->service, (size_t)v->worst->unknown, text,
                                             sizeof(text)));
    } else if (row_fit(v->worst) == POLICY_FIT_UNKNOWN) {
        describe_unknown(t, counts, out);
    } else {
        if (counts[POLICY_SHORT] > 0)
            gtm_buf_addf(out, "No: %zu of %zu losses would not fit. The worst",
                         counts[POLICY_SHORT], counts[0] + counts[1] + counts[2]);
        else
            gtm_buf_adds(out, "Yes, the others can carry any one region. The closest");
        gtm_buf_addf(out, " is in pool %s: %s.", pool, policy_row_describe(survey, v->worst, text));
        if (counts[POLICY_SHORT] == 0 && !gtm_intent_survives(survey->intent))
            gtm_buf_adds(out, " " POLICY_NO_REBALANCE);
    }
}

/* ---- the whole ---- */

/* Returns how many are listed. */
static size_t add_services(struct table *t, struct gtm_json *list,
                           const struct service_rows *ranked, size_t count)
{
    size_t listed = 0, sites = 0, limit = t->in->limit ? t->in->limit : POLICY_TABLE_SERVICES;
    for (; listed < count && listed < limit && sites < POLICY_TABLE_SITES; listed++) {
        const struct service_rows *v = &ranked[listed];
        struct gtm_json *one = gtm_json_append_object(list);
        int64_t at_ms = seek_peak(t, v->service, NULL);
        policy__add_service(one, t->in->survey, v->service);
        gtm_json_add_str(one, "fit", policy_fit_names[row_fit(v->worst)]);
        gtm_json_add_time(one, "peak_at", at_ms);
        gtm_json_add(one, "sites", policy__sites_json(t->in, v->service));
        struct gtm_json *losses = gtm_json_add_array(one, "losses");
        for (size_t i = 0; i < v->count; i++)
            add_loss(t, losses, &v->rows[i]);
        sites += t->in->survey->all->services[v->service].sites_count;
    }
    return listed;
}

static struct gtm_json *make_table(struct table *t, struct service_rows *ranked)
{
    const struct gtm_intent *intent = t->in->survey->intent;
    struct gtm_json *root = gtm_json_object(), *services = gtm_json_array();
    struct gtm_buf text = {0};
    size_t counts[3] = {0}, count = rank_services(t->in, ranked, counts);
    size_t listed = add_services(t, services, ranked, count);
    if (count > 0)
        describe_answer(t, ranked, counts, &text);
    else
        gtm_buf_addf(&text, "Not known: no name leads to %s pool, so there are no users to follow.",
                     t->in->pool < 0 ? "a" : "this");
    if (!gtm_intent_survives(intent))
        add_next_step(t, "put `" POLICY_SURVIVE_LINE
                         "` into cluster.yaml: only then does gtmd watch this, "
                         "and rebalance a lost region's users by headroom");
    gtm_json_add_str(root, "fit", policy_fit_names[row_fit(count ? ranked->worst : NULL)]);
    gtm_json_add_str(root, "text", text.data);
    gtm_json_add(root, "next", t->next);
    gtm_json_add_time(root, "at", t->in->survey->at_ms);
    gtm_json_add_str(root, "survive",
                     intent->capacity.survive == GTM_SURVIVE_NONE ? "none" : "any_region");
    struct gtm_json *losses = gtm_json_add_object(root, "losses");
    for (int fit = 0; fit < 3; fit++)
        gtm_json_add_i64(losses, policy_fit_names[fit], (int64_t)counts[fit]);
    gtm_json_add(root, "services", services);
    gtm_json_add_i64(root, "left_out", (int64_t)(count - listed));
    t->failed |= text.failed;
    gtm_buf_fini(&text);
    return root;
}

struct gtm_json *policy_loss_table_json(const struct policy_table_input *in)
{
    struct table *t = gtm_calloc(1, sizeof(*t));
    struct service_rows *ranked = gtm_calloc(in->survey->all->count + 1, sizeof(*ranked));
    struct gtm_json *root = NULL;
    if (t && ranked) {
        t->in = in;
        t->next = gtm_json_array();
        t->up_to = -1;
        root = make_table(t, ranked);
    }
    if (root && t->failed) {
        gtm_json_free(root);
        root = NULL;
    }
    gtm_free(ranked);
    gtm_free(t);
    return root;
}
