/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl fleet mix: from gtmd, or made here from files by the same functions and the same solver.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/capacity/mix_file.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/check_prices.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/intent_later.h"

#include <math.h>
#include <stdio.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- from files ---- */

static struct gtm_json *offline_item(const struct policy_prices *prices, struct ctl_mix *o)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "fleet", prices->fleet->name);
    gtm_json_add_str(item, "currency", prices->currency);
    gtm_json_add_str(item, "unit", prices->fleet->unit);
    struct gtm_json *mix = gtm_json_add_object(item, "mix");
    gtm_json_add_text(mix, "fault", o->error);
    gtm_json_add_null(mix, "in_force");
    gtm_json_add_time(mix, "peak_at", o->peak_ms);
    policy_series_add_json(mix, &o->series);
    policy_mix_report(prices, &o->mix, &o->answer, o->by_solver, mix);
    return item;
}

static int compute_item(const struct ctl *ctl, struct policy_prices *prices,
                        struct gtm_json **ret_root)
{
    struct gtm_error err = {.text = "out of memory"};
    struct policy_load *load =
        ctl_read_load_by_site(prices->intent, (int)prices->fleet->pool, ctl->load);
    if (load == NULL)
        return CTL_FAILED;
    struct policy_study *study = policy_study_new(prices->intent, load);
    struct ctl_mix *o = study != NULL && ctl_read_catalog(prices, &err) == GTM_OK
                            ? ctl_mix_new(prices, study, &err)
                            : NULL;
    int rc = o != NULL ? CTL_OK : ctl_fail_with(CTL_FAILED, &err);
    if (o != NULL) {
        ctl_hint_measured(prices, study);
        if (o->mix.hot_share < POLICY_MIX_WHOLE)
            ctl_hint("capacity beyond hot_share is assumed to be warm, and to cost nothing");
        *ret_root = ctl_envelope("FleetCost", NULL);
        gtm_json_add(*ret_root, "item", offline_item(prices, o));
    }
    gtm_free(o);
    policy_study_free(study);
    policy_load_free(load);
    return rc;
}

static int from_files(const struct ctl *ctl, struct gtm_json **ret_root)
{
    if (ctl->argc == 0 || ctl->file == NULL || ctl->load == NULL) {
        ctl_error("without gtmd: gtmctl fleet mix FLEET --file cluster.yaml --load load.csv");
        ctl_hint("load.csv has the heading region,requests_per_s and a row for each region");
        return CTL_USAGE;
    }
    struct gtm_intent *intent = ctl_read_intent(ctl->file);
    int fleet = intent != NULL ? gtm_intent_find(intent, GTM_REF_FLEET, ctl->argv[0]) : -1;
    struct policy_prices *prices = fleet >= 0 ? policy_prices_new(intent, (size_t)fleet) : NULL;
    int rc = prices != NULL ? compute_item(ctl, prices, ret_root) : CTL_FAILED;
    if (intent != NULL && fleet < 0) {
        rc = ctl_fail(CTL_NOT_FOUND, "there is no scaling target '%s'", ctl->argv[0]);
    } else if (intent != NULL && prices == NULL) {
        ctl_error("out of memory");
    }
    policy_prices_free(prices);
    gtm_intent_unref(intent);
    return rc;
}

/* ---- showing ---- */

/* Whole money; "?" for what is unknown. Returns out. */
static const char *format_money(const struct gtm_json *object, const char *key, char out[32])
{
    double value = gtm_json_num(object, key, -1);
    snprintf(out, 32, value < 0 ? "?" : value < 10 ? "%.3g" : "%.0f", value);
    return out;
}

/* A table whose columns on the right are figures. */
static void show_figures(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items,
                         const struct ctl_column *columns)
{
    struct gtm_json *rows = gtm_json_array();
    char text[32];
    EACH_ITEM(at, items) {
        struct gtm_json *row = gtm_json_append_object(rows);
        for (const struct ctl_column *c = columns; c->heading != NULL; c++)
            if (c->right && c->kind == CTL_COL_TEXT)
                gtm_json_add_str(row, c->key, format_money(at, c->key, text));
            else if (gtm_json_get(at, c->key) != NULL)
                gtm_json_add(row, c->key, gtm_json_copy(gtm_json_get(at, c->key)));
    }
    ctl_table(ctl, out, rows, columns);
    gtm_json_free(rows);
}

static void show_plan(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *plan)
{
    static const struct ctl_column columns[] = {
        {"REGION", "region", CTL_COL_TEXT, false, false},
        {"DEMAND", "demand", CTL_COL_TEXT, false, true},
        {"CAPACITY", "units", CTL_COL_TEXT, false, true},
        {"SPOT", "spot_share", CTL_COL_PERCENT, false, true},
        {"A MONTH", "per_month", CTL_COL_TEXT, false, true},
        {"INSTANCES", "instances", CTL_COL_LINE, false, false},
        {0}};
    static const char *const ways[][2] = {
        {"reserved", "reserved"}, {"on_demand", "on demand"}, {"spot", "spot"}};
    struct gtm_json *rows = gtm_json_copy(gtm_json_get(plan, "regions"));
    for (struct gtm_json *row = gtm_json_first(rows); row != NULL; row = gtm_json_next(row)) {
        struct gtm_buf text = {0};
        for (size_t w = 0; w < COUNT(ways); w++) {
            const struct gtm_json *pool = gtm_json_first(gtm_json_get(row, "pools"));
            size_t before = text.len;
            for (; pool != NULL; pool = gtm_json_next(pool)) {
                long long n = gtm_json_i64(pool, ways[w][0], 0);
                if (n > 0)
                    gtm_buf_addf(&text, "%s%lld %s",
                                 text.len > before ? ", "
                                 : before          ? "; "
                                                   : "",
                                 n, gtm_json_str(pool, "type", "?"));
            }
            if (text.len > before)
                gtm_buf_addf(&text, " %s", ways[w][1]);
        }
        gtm_json_add_str(row, "instances", text.data);
        gtm_buf_fini(&text);
    }
    show_figures(ctl, out, rows, columns);
    gtm_json_free(rows);
}

static void show_cheapest(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *mix,
                          const char *currency)
{
    static const struct ctl_column columns[] = {
        {"A MONTH", "per_month", CTL_COL_TEXT, false, true},
        {"MEETS OBJECTIVES", "keeps_promises", CTL_COL_TEXT, false, false},
        {"REQUIRES", "text", CTL_COL_LINE, false, false},
        {0}};
    const struct gtm_json *plan = gtm_json_get(mix, "cheapest");
    const struct gtm_json *way = gtm_json_first(gtm_json_get(mix, "ways_out"));
    char a[32], b[32];
    if (gtm_json_num(plan, "gap", -1) >= 0)
        ctl_line(out, 2,
                 "The cheapest plan: %s %s a month; none can cost less than %s (gap %.2f %%).",
                 format_money(plan, "per_month", a), currency,
                 format_money(plan, "bound_per_month", b), 100 * gtm_json_num(plan, "gap", 0));
    else if (gtm_json_type(plan) == GTM_JSON_OBJECT)
        ctl_line(out, 2, "The %s plan: %s %s a month; there may be a cheaper one.",
                 gtm_json_str(plan, "by", "?")[0] == 'g' ? "greedy" : "best",
                 format_money(plan, "per_month", a), currency);
    else if (gtm_json_type(gtm_json_get(mix, "ways_out")) == GTM_JSON_ARRAY)
        ctl_line(out, 2, "%s every rule.%s",
                 gtm_json_bool(mix, "impossible", false) ? "No plan can meet"
                                                         : "No plan was found that meets",
                 way != NULL ? " Any one of these changes would allow a plan:"
                             : " Check the quotas, the maximum replicas, and whether each region "
                               "has an on-demand instance type.");
    if (way != NULL)
        show_figures(ctl, out, gtm_json_get(mix, "ways_out"), columns);
}

static void show_mix(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *mix = gtm_json_get(item, "mix"),
                          *in_force = gtm_json_get(mix, "in_force");
    const struct gtm_json *cheapest = gtm_json_get(mix, "cheapest");
    const char *currency = ctl_text(item, "currency");
    bool accepted = gtm_json_type(in_force) == GTM_JSON_OBJECT;
    char text[32];
    if (accepted) {
        ctl_line(out, 2, "The mix: %s %s a month; %s.", format_money(in_force, "per_month", text),
                 currency, gtm_json_str(mix, "why", "accepted"));
        show_plan(ctl, out, in_force);
        gtm_buf_addc(out, '\n');
    }
    show_cheapest(ctl, out, mix, currency);
    if (gtm_json_type(cheapest) == GTM_JSON_OBJECT && (!accepted || ctl->output == CTL_WIDE))
        show_plan(ctl, out, cheapest);
    if (gtm_json_num(cheapest, "committed_per_month", 0) > 0)
        ctl_line(out, 2, "Of that, reserved instances: %s.",
                 format_money(cheapest, "committed_per_month", text));
    if (gtm_json_num(cheapest, "transfer_per_month", 0) > 0)
        ctl_line(out, 2, "Of that, data transfer while regions are lost: %s.",
                 format_money(cheapest, "transfer_per_month", text));
    if (gtm_json_str(mix, "peak_at", NULL) != NULL)
        ctl_line(out, 2,
                 "That is the busiest time of all regions together, %s, held for a month. A region "
                 "may need more at its own peak.",
                 ctl_text(mix, "peak_at"));
    ctl_add_series(out, gtm_json_get(mix, "series"), currency);
    EACH_ITEM(at, gtm_json_get(mix, "proposals"))
        ctl_line(out, 2, "Proposal for %s.", ctl_text(at, "text"));
    if (gtm_json_str(mix, "fault", NULL) != NULL)
        ctl_line(out, 2, "Without the solver: %s.", ctl_text(mix, "fault"));
    if (gtm_json_str(mix, "waits", NULL) != NULL)
        ctl_line(out, 2, "Nothing is planned now: %s.", ctl_text(mix, "waits"));
}

static void show_spent(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    static const struct ctl_column columns[] = {
        {"REGION", "region", CTL_COL_TEXT, false, false},
        {"RUNNING", "running", CTL_COL_TEXT, false, true},
        {"PER REPLICA-HOUR", "replica_per_hour", CTL_COL_TEXT, false, true},
        {"A MONTH", "actual_per_month", CTL_COL_TEXT, false, true},
        {"PLAN", "plan_per_month", CTL_COL_TEXT, false, true},
        {0}};
    char a[32], b[32], efficiency[48] = "";
    if (gtm_json_num(item, "efficiency", -1) >= 0)
        snprintf(efficiency, sizeof(efficiency), "; efficiency %.0f %%",
                 fmin(100 * gtm_json_num(item, "efficiency", 0), 1e6));
    if (gtm_json_count(gtm_json_get(item, "regions")) > 0) {
        ctl_line(out, 2, "What runs in scaling target %s costs %s %s a month, and the plan %s%s.",
                 ctl_text(item, "fleet"), format_money(item, "actual_per_month", a),
                 ctl_text(item, "currency"), format_money(item, "plan_per_month", b), efficiency);
        show_figures(ctl, out, gtm_json_get(item, "regions"), columns);
    }
    if (gtm_json_str(item, "unknown", NULL) != NULL)
        ctl_line(out, 2, "Unknown: %s.", ctl_text(item, "unknown"));
}

void ctl_print_costs(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    static const struct ctl_column columns[] = {
        {"TARGET", "fleet", CTL_COL_TEXT, false, false},
        {"A MONTH", "actual_per_month", CTL_COL_TEXT, false, true},
        {"PLAN", "plan_per_month", CTL_COL_TEXT, false, true},
        {"CHEAPEST", "cheapest_per_month", CTL_COL_TEXT, false, true},
        {"IN", "currency", CTL_COL_TEXT, false, false},
        {"EFFICIENCY", "efficiency", CTL_COL_PERCENT, false, true},
        {"UNKNOWN", "unknown", CTL_COL_NOTE, false, false},
        {0}};
    if (gtm_json_type(item) == GTM_JSON_ARRAY)
        show_figures(ctl, out, item, columns);
    else
        show_spent(ctl, out, item);
    if (gtm_json_type(gtm_json_get(item, "mix")) == GTM_JSON_OBJECT) {
        gtm_buf_adds(out, out->len > 0 ? "\n" : "");
        show_mix(ctl, out, item);
    }
}

int ctl_fetch_costs(struct ctl *ctl, struct gtm_json **ret_root)
{
    if (ctl->file != NULL || ctl->load != NULL)
        return from_files(ctl, ret_root);
    return ctl_get(ctl, ctl_route(ctl, ctl->argc > 0 ? "/api/v1/fleets/{0}/mix" : "/api/v1/costs"),
                   ret_root);
}

int ctl_costs_status(const struct ctl *ctl, const struct gtm_json *item)
{
    bool has_no_plan = gtm_json_type(gtm_json_pointer(item, "/mix/ways_out")) == GTM_JSON_ARRAY &&
                       gtm_json_type(gtm_json_pointer(item, "/mix/cheapest")) != GTM_JSON_OBJECT;
    return ctl->exit_code && has_no_plan ? CTL_DEGRADED : CTL_OK;
}
