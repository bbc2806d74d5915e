/* SPDX-License-Identifier: Apache-2.0
 *
 * The loss table; see loss_table.h. The overall answer comes from the survey's rows of all
 * services. Only the services that are listed are evaluated again, to show where their users go.
 */
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "policies/capacity/loss_table_int.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NEXT_MAX 6
#define FEW      0.0005 /* of users, or of a capacity */

/* A service's rows of the survey. */
struct verdict {
    uint32_t service;
    const struct policy_loss_row *rows, *worst; /* worst NULL: nothing serves */
    size_t count;
};

struct target {
    double moved;
    size_t site;
};

struct table {
    const struct policy_table_of *of;
    struct gtm_json *next;
    double up_to; /* the lowest fits_up_to of the listed unknown losses; negative: there is none */
    bool failed;
    /* Of one loss, by site: without rebalancing, and with it. */
    double load[2][POLICY_SITES_MAX], share[2][POLICY_SITES_MAX], scratch[POLICY_SITES_MAX];
    struct target targets[POLICY_SITES_MAX];
    struct policy_loss loss;
};

static int64_t turn(const struct table *t, size_t service, const struct policy_loss_row *row)
{
    if (!t->of->study)
        return 0;
    return policy_study_turn(t->of->study, service, row ? &row->region : NULL, row != NULL);
}

static void add_next(struct table *t, const char *text)
{
    for (const struct gtm_json *e = gtm_json_first(t->next); e; e = gtm_json_next(e))
        if (strcmp(gtm_json_as_str(e), text) == 0)
            return;
    if (*text && gtm_json_count(t->next) < NEXT_MAX)
        gtm_json_append_str(t->next, text);
}

/* ---- where users go ---- */

/* Fills t->load and t->share. Returns the highest utilisation without rebalancing. */
static double follow(struct table *t, const struct policy_service *s, int lost)
{
    double demand = 0, level = -1;
    policy_survive(s, lost, POLICY_HOT, &t->loss);
    policy_flow(s, lost, NULL, -1, t->load[0]);
    memcpy(t->load[1], t->loss.load, s->sites_count * sizeof(double));
    struct policy_split split = t->loss.split;
    memset(split.away, 0, sizeof(split.away));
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
            policy_flow(s, lost, with ? &split : NULL, (int)from, t->scratch);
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
    for (size_t k = 0; k < count && k < POLICY_TABLE_TO; k++) {
        size_t i = t->targets[k].site;
        struct gtm_json *one = gtm_json_append_object(list);
        policy__add_place(one, t->of->survey->intent, &s->sites[i]);
        for (int with = 0; with < 2; with++) {
            double load = known && s->sites[i].demand >= 0 ? t->load[with][i] : -1;
            policy__add_figure(one, keys[with][0], known || !with ? t->share[with][i] : -1);
            policy__add_figure(one, keys[with][1], load);
            policy__add_figure(one, keys[with][2],
                               policy__utilisation(load, s->sites[i].capacity[POLICY_HOT]));
        }
    }
    gtm_json_add_i64(to, "to_left_out",
                     count > POLICY_TABLE_TO ? (int64_t)count - POLICY_TABLE_TO : 0);
}

/* ---- a loss ---- */

/* Returns a copy in which each site with users of its own is full. If a capacity is unknown, all
 * endpoints count as equal. */
static struct policy_service *assume_full(struct table *t, size_t service)
{
    const struct policy_services *all = t->of->survey->all;
    const struct policy_figures *f = policy_figures_of(t->of->survey, service);
    struct policy_service *s = policy_service_copy(&all->services[service]);
    bool alike = false;
    policy_calm_shares(all, service, t->scratch);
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
    double unsplit = follow(t, s, row->region), limit = 1 - s->sites->margin;
    double up_to = t->loss.fullest < 0 ? 0 : limit / fmax(t->loss.level, 1);
    t->up_to = t->up_to < 0 ? up_to : fmin(t->up_to, up_to);
    gtm_json_add_null(to, "utilisation_unsplit");
    gtm_json_add_null(to, "turned_away");
    gtm_json_add_null(to, "transfer");
    policy__add_figure(to, "fits_up_to", up_to);
    policy__add_figure(to, "fits_up_to_unsplit",
                       t->loss.fullest < 0 ? 0 : limit / fmax(unsplit, 1));
    gtm_json_add_str(to, "way_out", t->loss.fullest < 0 ? "add endpoints in another region" : NULL);
    add_targets(t, to, s, false);
    if (row->unknown >= 0 && !policy_row_questioned(s, row)) /* the answer says that */
        add_next(t, policy__say_next(t->of, row->service, (size_t)row->unknown, text));
    gtm_free(s);
}

static void add_known(struct table *t, struct gtm_json *to, const struct policy_loss_row *row)
{
    const struct policy_service *s = &t->of->survey->all->services[row->service];
    struct gtm_buf way = {0};
    policy__add_figure(to, "utilisation_unsplit", follow(t, s, row->region));
    policy__add_figure(to, "turned_away", t->loss.turned_away);
    memset(t->loss.split.away, 0, sizeof(t->loss.split.away)); /* as the loads are */
    policy__add_transfer(to, t->of, row, &t->loss.split, t->load[1], t->scratch);
    gtm_json_add_null(to, "fits_up_to");
    gtm_json_add_null(to, "fits_up_to_unsplit");
    if (policy_row_covered(row) == POLICY_SHORT) {
        if (row->missing[POLICY_WARM] != row->missing[POLICY_HOT])
            policy_survive(s, row->region, POLICY_WARM, &t->loss);
        policy__say_way_out(t->of, row, t->loss.load, &way);
    }
    gtm_json_add_str(to, "way_out", way.data);
    t->failed |= way.failed;
    gtm_buf_fini(&way);
    add_targets(t, to, s, true);
}

static void add_loss(struct table *t, struct gtm_json *list, const struct policy_loss_row *row)
{
    const struct policy_survey *survey = t->of->survey;
    const struct policy_service *s = &survey->all->services[row->service];
    struct gtm_json *one = gtm_json_append_object(list);
    char text[POLICY_LOSS_TEXT];
    double demand = 0;
    gtm_json_add_str(one, "region", survey->intent->regions[row->region].name);
    gtm_json_add_time(one, "peak_at", turn(t, row->service, row));
    gtm_json_add_str(one, "fit", policy_fit_words[policy_row_covered(row)]);
    gtm_json_add_str(one, "text", policy_row_say(survey, row, text));
    for (size_t i = 0; i < s->sites_count; i++)
        if (s->sites[i].region == row->region && demand >= 0)
            demand = s->sites[i].demand < 0 ? -1 : demand + s->sites[i].demand;
    policy__add_figure(one, "demand", demand);
    gtm_json_add_str(
        one, "fullest",
        row->fullest < 0 ? NULL : survey->intent->regions[s->sites[row->fullest].region].name);
    struct gtm_json *rooms = gtm_json_add_object(one, "rooms");
    for (int room = 0; room < POLICY_ROOMS; room++) {
        struct gtm_json *with = gtm_json_add_object(rooms, policy_room_words[room]);
        bool known = row->fit[room] != POLICY_FIT_UNKNOWN;
        gtm_json_add_str(with, "fit", policy_fit_words[row->fit[room]]);
        policy__add_figure(with, "utilisation", known && row->fullest >= 0 ? row->level[room] : -1);
        policy__add_figure(with, "missing", known ? row->missing[room] : -1);
    }
    if (row->fit[POLICY_HOT] == POLICY_FIT_UNKNOWN)
        add_unknown(t, one, row);
    else
        add_known(t, one, row);
}

/* ---- the overall answer ---- */

static enum policy_fit fit_of(const struct policy_loss_row *row)
{
    return row ? policy_row_covered(row) : POLICY_FIT_UNKNOWN;
}

static double level_of(const struct policy_loss_row *row)
{
    if (row && row->fullest < 0 && row->fit[POLICY_HOT] == POLICY_SHORT)
        return POLICY_LEVEL_MAX + 1;
    return row ? row->level[POLICY_HOT] : -1;
}

/* Negative: a is worse. */
static int compare_rows(const struct policy_loss_row *a, const struct policy_loss_row *b)
{
    int order = policy__rank(fit_of(b)) - policy__rank(fit_of(a));
    return order ? order : (level_of(a) < level_of(b)) - (level_of(a) > level_of(b));
}

static int by_worst(const void *a, const void *b)
{
    const struct verdict *x = a, *y = b;
    int order = compare_rows(x->worst, y->worst);
    return order ? order : (x->service > y->service) - (x->service < y->service);
}

/* The worst first; returns how many. ret_counts: losses, by fit. */
static size_t judge(const struct policy_table_of *of, struct verdict *ret, size_t ret_counts[3])
{
    const struct policy_survey *survey = of->survey;
    const struct policy_loss_row *row = survey->losses, *end = row + survey->losses_count;
    size_t count = 0;
    for (uint32_t n = 0; n < survey->all->count; n++) {
        struct verdict v = {.service = n, .rows = row};
        bool wanted = of->pool < 0 || survey->all->of_pool[of->pool] == (int32_t)n;
        for (; row < end && row->service == n; row++, v.count++) {
            ret_counts[fit_of(row)] += wanted;
            v.worst = !v.worst || compare_rows(row, v.worst) < 0 ? row : v.worst;
        }
        if (wanted)
            ret[count++] = v;
    }
    qsort(ret, count, sizeof(*ret), by_worst);
    return count;
}

static void say_unknown(struct table *t, const size_t counts[3], struct gtm_buf *out)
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

static void say_answer(struct table *t, const struct verdict *v, const size_t counts[3],
                       struct gtm_buf *out)
{
    const struct policy_survey *survey = t->of->survey;
    const char *pool = survey->intent->pools[survey->all->first_pool[v->service]].name;
    char text[POLICY_LOSS_TEXT];
    turn(t, v->service, v->worst);
    if (!v->worst && survey->all->services[v->service].sites_count == 0) {
        gtm_buf_addf(
            out, "Not known: pool %s has no endpoint, or shares its users with more than %d sites.",
            pool, POLICY_SITES_MAX);
    } else if (!v->worst) {
        gtm_buf_addf(out, "Not known: no endpoint of pool %s serves now.", pool);
    } else if (policy_row_questioned(&survey->all->services[v->service], v->worst)) {
        gtm_buf_addf(out, "Not known for pool %s: %s.", pool,
                     policy_suspicion_say(survey, v->service, (size_t)v->worst->unknown, text,
                                          sizeof(text)));
    } else if (fit_of(v->worst) == POLICY_FIT_UNKNOWN) {
        say_unknown(t, counts, out);
    } else {
        if (counts[POLICY_SHORT] > 0)
            gtm_buf_addf(out, "No: %zu of %zu losses would not fit. The worst",
                         counts[POLICY_SHORT], counts[0] + counts[1] + counts[2]);
        else
            gtm_buf_adds(out, "Yes, the others can carry any one region. The closest");
        gtm_buf_addf(out, " is in pool %s: %s.", pool, policy_row_say(survey, v->worst, text));
        if (counts[POLICY_SHORT] == 0 && !gtm_intent_survives(survey->intent))
            gtm_buf_adds(out, " " POLICY_NO_SPLIT);
    }
}

/* ---- the whole ---- */

/* Returns how many are listed. */
static size_t add_services(struct table *t, struct gtm_json *list, const struct verdict *verdicts,
                           size_t count)
{
    size_t listed = 0, sites = 0, limit = t->of->limit ? t->of->limit : POLICY_TABLE_SERVICES;
    for (; listed < count && listed < limit && sites < POLICY_TABLE_SITES; listed++) {
        const struct verdict *v = &verdicts[listed];
        struct gtm_json *one = gtm_json_append_object(list);
        int64_t at_ms = turn(t, v->service, NULL);
        policy__add_service(one, t->of->survey, v->service);
        gtm_json_add_str(one, "fit", policy_fit_words[fit_of(v->worst)]);
        gtm_json_add_time(one, "peak_at", at_ms);
        gtm_json_add(one, "sites", policy__sites_json(t->of, v->service));
        struct gtm_json *losses = gtm_json_add_array(one, "losses");
        for (size_t i = 0; i < v->count; i++)
            add_loss(t, losses, &v->rows[i]);
        sites += t->of->survey->all->services[v->service].sites_count;
    }
    return listed;
}

static struct gtm_json *make(struct table *t, struct verdict *verdicts)
{
    const struct gtm_intent *intent = t->of->survey->intent;
    struct gtm_json *root = gtm_json_object(), *services = gtm_json_array();
    struct gtm_buf text = {0};
    size_t counts[3] = {0}, count = judge(t->of, verdicts, counts);
    size_t listed = add_services(t, services, verdicts, count);
    if (count > 0)
        say_answer(t, verdicts, counts, &text);
    else
        gtm_buf_addf(&text, "Not known: no name leads to %s pool, so there are no users to follow.",
                     t->of->pool < 0 ? "a" : "this");
    if (!gtm_intent_survives(intent))
        add_next(t,
                 "put `" POLICY_SPLIT_LINE "` into cluster.yaml: only then does gtmd watch this, "
                 "and rebalance a lost region's users by headroom");
    gtm_json_add_str(root, "fit", policy_fit_words[fit_of(count ? verdicts->worst : NULL)]);
    gtm_json_add_str(root, "text", text.data);
    gtm_json_add(root, "next", t->next);
    gtm_json_add_time(root, "at", t->of->survey->at_ms);
    gtm_json_add_str(root, "survive",
                     intent->capacity.survive == GTM_SURVIVE_NONE ? "none" : "any_region");
    struct gtm_json *losses = gtm_json_add_object(root, "losses");
    for (int fit = 0; fit < 3; fit++)
        gtm_json_add_i64(losses, policy_fit_words[fit], (int64_t)counts[fit]);
    gtm_json_add(root, "services", services);
    gtm_json_add_i64(root, "left_out", (int64_t)(count - listed));
    t->failed |= text.failed;
    gtm_buf_fini(&text);
    return root;
}

struct gtm_json *policy_loss_table(const struct policy_table_of *of)
{
    struct table *t = gtm_calloc(1, sizeof(*t));
    struct verdict *verdicts = gtm_calloc(of->survey->all->count + 1, sizeof(*verdicts));
    struct gtm_json *root = NULL;
    if (t && verdicts) {
        t->of = of;
        t->next = gtm_json_array();
        t->up_to = -1;
        root = make(t, verdicts);
    }
    if (root && t->failed) {
        gtm_json_free(root);
        root = NULL;
    }
    gtm_free(verdicts);
    gtm_free(t);
    return root;
}
