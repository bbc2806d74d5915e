/* SPDX-License-Identifier: Apache-2.0
 *
 * Recovery results as they are stored, and as people see them. See recovery_result.h.
 */
#include "gtm/model/codec.h"
#include "policies/capacity/loss_table_int.h"
#include "policies/capacity/recovery_result.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define VERSION     1
#define TIME_MAX_MS INT64_C(253402300799000) /* the end of the year 9999 */

static const char *const kind_names[POLICY_RESULT_KINDS] = {"loss", "evacuation", "drill"};
static const char *const verdict_names[] = {"open", "kept", "broken", "not_promised", "unknown"};

/* ---- stored ---- */

static void print_figure(struct gtm_json *object, const struct gtm_codec_field *field,
                         const void *at, const void *ctx)
{
    (void)ctx;
    policy__add_figure(object, field->key, *(const double *)at);
}

static int parse_figure(const struct gtm_json *value, const struct gtm_codec_field *field, void *at,
                        const void *ctx, struct gtm_error *err)
{
    (void)ctx, (void)err;
    double figure = gtm_json_as_num(value, -1);
    *(double *)at = figure >= 0 ? fmin(figure, (double)field->max) : -1;
    return GTM_OK;
}

/* A double of at most `max`; what cannot be read is -1, for unknown. */
static const struct gtm_codec_kind figure_kind = {print_figure, parse_figure, true};

#define FIGURE(type, member, most) GTM_CODEC(type, member, figure_kind), .max = (int64_t)(most)
#define MS(key, type, member)      GTM_CODEC_AS(key, type, member, gtm_codec_integer), .max = TIME_MAX_MS
static const struct gtm_codec_field objective_fields[] = {
    {GTM_CODEC(policy_loss_objective, survive, gtm_codec_bool), .lenient = true, .always = true},
    {GTM_CODEC_WORD(policy_loss_objective, fit, policy_fit_names), .lenient = true, .always = true},
    {GTM_CODEC(policy_loss_objective, fullest, gtm_codec_name), .lenient = true},
    {FIGURE(policy_loss_objective, utilisation, POLICY_UTILISATION_MAX)},
    {GTM_CODEC_AS("room", policy_loss_objective, tier, gtm_codec_word),
     GTM_CODEC_WORDS(policy_tier_names), .lenient = true, .always = true},
    {MS("within_ms", policy_loss_objective, within_ms), .lenient = true, .always = true},
    {0},
};
static const struct gtm_codec_field measured_fields[] = {
    {GTM_CODEC(policy_loss_measured, fullest, gtm_codec_name), .lenient = true},
    {FIGURE(policy_loss_measured, utilisation, POLICY_UTILISATION_MAX)},
    {FIGURE(policy_loss_measured, turned_away, 1e18)},
    {MS("over_ms", policy_loss_measured, over_ms), .required = true},
    {MS("lacked_ms", policy_loss_measured, lacked_ms), .lenient = true, .always = true},
    {GTM_CODEC(policy_loss_measured, lacks, gtm_codec_bool), .lenient = true, .always = true},
    {GTM_CODEC(policy_loss_measured, arrived, gtm_codec_bool), .lenient = true, .always = true},
    {0},
};
static const struct gtm_codec_field result_fields[] = {
    {GTM_CODEC_WORD(policy_loss_result, kind, kind_names), .lenient = true, .always = true},
    {GTM_CODEC(policy_loss_result, region, gtm_codec_name), .required = true},
    {GTM_CODEC(policy_loss_result, pool, gtm_codec_name), .required = true},
    {GTM_CODEC_AS("promised", policy_loss_result, objective, gtm_codec_object),
     .fields = objective_fields, .lenient = true, .always = true},
    {MS("began", policy_loss_result, began_ms), .min = 1, .required = true},
    {MS("seen", policy_loss_result, seen_ms), .required = true},
    {MS("unwatched_ms", policy_loss_result, unwatched_ms), .required = true},
    {GTM_CODEC(policy_loss_result, ended, gtm_codec_bool), .lenient = true, .always = true},
    {GTM_CODEC_AS("kept", policy_loss_result, measured, gtm_codec_object),
     .fields = measured_fields, .required = true},
    {0},
};

char *policy_results_print(const struct policy_loss_results *results)
{
    static const struct gtm_codec_field fields[] = {
        {GTM_CODEC_LIST_AS("receipts", policy_loss_results, all, count, result_fields),
         .always = true},
        {0},
    };
    return gtm_codec_print(fields, results, NULL);
}

static bool parse_result(const struct gtm_json *one, struct policy_loss_result *r)
{
    *r = (struct policy_loss_result){
        .ended = true,
        .objective = {.fit = POLICY_FIT_UNKNOWN, .tier = -1, .within_ms = -1, .utilisation = -1},
        .measured = {.lacked_ms = -1}};
    return gtm_codec_read(one, result_fields, r, NULL, NULL) == GTM_OK && r->seen_ms >= r->began_ms;
}

int policy_results_parse(const char *text, size_t len, struct policy_loss_results *ret)
{
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    const struct gtm_json *list = gtm_json_get(root, "receipts");
    int64_t version = gtm_json_i64(root, "v", 0);
    int rc = version > VERSION                                             ? GTM_ESTATE
             : version == VERSION && gtm_json_type(list) == GTM_JSON_ARRAY ? GTM_OK
                                                                           : GTM_EPARSE;
    ret->count = 0;
    for (const struct gtm_json *one = gtm_json_first(rc ? NULL : list);
         one && ret->count < POLICY_RESULTS_MAX; one = gtm_json_next(one)) {
        if (parse_result(one, &ret->all[ret->count]))
            ret->count++;
        else
            rc = GTM_EPARSE;
    }
    gtm_json_free(root);
    return rc;
}

/* ---- for people ---- */

static double seconds_of(int64_t ms)
{
    return ms < 0 ? -1 : ceil((double)ms / 1000);
}

static void describe_objective(const struct policy_loss_result *r, struct gtm_buf *out)
{
    gtm_buf_adds(out, r->objective.survive && r->objective.fit == POLICY_FITS ? "Objective: "
                                                                              : "No objective: ");
    if (r->objective.fit == POLICY_FIT_UNKNOWN)
        gtm_buf_adds(out, "whether it would fit was not known");
    else if (r->objective.tier < 0)
        gtm_buf_adds(out, "it would not fit");
    else if (r->objective.tier == POLICY_HOT)
        gtm_buf_adds(out, "capacity at once");
    else
        gtm_buf_addf(out, "%s within %.0f s",
                     r->objective.tier == POLICY_WARM ? "capacity" : "capacity (not guaranteed)",
                     seconds_of(r->objective.within_ms));
    if (r->objective.utilisation >= 0)
        gtm_buf_addf(out, ", %s at %.0f %%", r->objective.fullest, r->objective.utilisation * 100);
    gtm_buf_adds(out, r->objective.survive ? "." : ", but `survive` was not set.");
}

static void describe_measured(const struct policy_loss_result *r, struct gtm_buf *out)
{
    gtm_buf_adds(out, r->ended ? " Seen: " : " So far: ");
    if (r->measured.utilisation < 0)
        gtm_buf_adds(out, "no load figure of a remaining region");
    else
        gtm_buf_addf(out, "%s at %.0f %%", r->measured.fullest, r->measured.utilisation * 100);
    if (r->measured.over_ms > 0)
        gtm_buf_addf(out, ", %.0f s above 100 %%", seconds_of(r->measured.over_ms));
    if (r->measured.lacks)
        gtm_buf_addf(out, ", capacity still lacking after %.0f s",
                     seconds_of(r->measured.lacked_ms));
    else if (r->measured.lacked_ms > 0)
        gtm_buf_addf(out, ", enough capacity after %.0f s", seconds_of(r->measured.lacked_ms));
    if (r->measured.turned_away > 0)
        gtm_buf_addf(out, ", about %.0f requests turned away", ceil(r->measured.turned_away));
    gtm_buf_addc(out, '.');
    if (r->ended && !r->measured.arrived && r->measured.utilisation >= 0)
        gtm_buf_adds(out, " It ended before all users were seen to arrive.");
    if (r->unwatched_ms > 0)
        gtm_buf_addf(out, " For %.0f s figures are missing.", seconds_of(r->unwatched_ms));
}

static void add_difference(struct gtm_json *to, const char *key, double measured, double objective)
{
    if (measured < 0 || objective < 0)
        gtm_json_add_null(to, key);
    else
        gtm_json_add_num(to, key, round(measured * 1000 - objective * 1000) / 1000);
}

struct gtm_json *policy_result_json(const struct policy_loss_result *r)
{
    struct gtm_json *one = gtm_json_object();
    struct gtm_buf text = {0};
    char id[2 * POLICY_RESULT_NAME + 24];
    double capacity_s = r->measured.lacks ? -1 : seconds_of(r->measured.lacked_ms);
    snprintf(id, sizeof(id), "%s/%s/%" PRId64, r->pool, r->region, r->began_ms);
    gtm_json_add_str(one, "id", id);
    gtm_json_add_str(one, "kind", kind_names[r->kind]);
    gtm_json_add_str(one, "region", r->region);
    gtm_json_add_str(one, "pool", r->pool);
    struct gtm_json *objective = gtm_json_add_object(one, "promised");
    gtm_json_add_bool(objective, "survive", r->objective.survive);
    gtm_json_add_str(objective, "fit", policy_fit_names[r->objective.fit]);
    gtm_json_add_text(objective, "fullest", r->objective.fullest);
    policy__add_figure(objective, "utilisation", r->objective.utilisation);
    gtm_json_add_str(objective, "room",
                     r->objective.tier < 0 ? NULL : policy_tier_names[r->objective.tier]);
    policy__add_figure(objective, "seconds", seconds_of(r->objective.within_ms));
    gtm_json_add_time(one, "began", r->began_ms);
    gtm_json_add_time(one, "ended", r->ended ? r->seen_ms : 0);
    gtm_json_add_str(one, "verdict", verdict_names[policy_evaluate_result(r)]);
    policy__add_figure(one, "unwatched_seconds", seconds_of(r->unwatched_ms));
    struct gtm_json *measured = gtm_json_add_object(one, "kept");
    gtm_json_add_text(measured, "fullest", r->measured.fullest);
    policy__add_figure(measured, "utilisation", r->measured.utilisation);
    policy__add_figure(measured, "over_seconds",
                       r->measured.utilisation < 0 ? -1 : seconds_of(r->measured.over_ms));
    policy__add_figure(measured, "room_seconds", capacity_s);
    policy__add_figure(measured, "turned_away", ceil(r->measured.turned_away));
    struct gtm_json *by = gtm_json_add_object(one, "by");
    add_difference(by, "utilisation", r->measured.utilisation, r->objective.utilisation);
    add_difference(by, "seconds", capacity_s, seconds_of(r->objective.within_ms));
    describe_objective(r, &text);
    describe_measured(r, &text);
    gtm_json_add_str(one, "text", text.failed ? "" : text.data);
    gtm_buf_fini(&text);
    return one;
}
