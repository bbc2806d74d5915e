/* SPDX-License-Identifier: Apache-2.0
 *
 * Recovery results as they are stored, and as people see them. See recovery_result.h.
 */
#include "policies/capacity/loss_table_int.h"
#include "policies/capacity/recovery_result.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define VERSION     1
#define TIME_MAX_MS INT64_C(253402300799000) /* the end of the year 9999 */

static const char *const kind_names[POLICY_RESULT_KINDS] = {"loss", "evacuation", "drill"};
static const char *const verdict_names[] = {"open", "kept", "broken", "not_promised", "unknown"};

static void add_name(struct gtm_json *to, const char *key, const char *name)
{
    gtm_json_add_str(to, key, name[0] ? name : NULL);
}

/* Adds kind, place and objective. Returns the objective's object, which still lacks its time. */
static struct gtm_json *add_common(struct gtm_json *to, const struct policy_loss_result *r)
{
    gtm_json_add_str(to, "kind", kind_names[r->kind]);
    gtm_json_add_str(to, "region", r->region);
    gtm_json_add_str(to, "pool", r->pool);
    struct gtm_json *objective = gtm_json_add_object(to, "promised");
    gtm_json_add_bool(objective, "survive", r->objective.survive);
    gtm_json_add_str(objective, "fit", policy_fit_names[r->objective.fit]);
    add_name(objective, "fullest", r->objective.fullest);
    policy__add_figure(objective, "utilisation", r->objective.utilisation);
    gtm_json_add_str(objective, "room",
                     r->objective.tier < 0 ? NULL : policy_tier_names[r->objective.tier]);
    return objective;
}

/* ---- stored ---- */

char *policy_results_print(const struct policy_loss_results *results)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", VERSION);
    struct gtm_json *list = gtm_json_add_array(root, "receipts");
    for (size_t i = 0; i < results->count; i++) {
        const struct policy_loss_result *r = &results->all[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_i64(add_common(one, r), "within_ms", r->objective.within_ms);
        gtm_json_add_i64(one, "began", r->began_ms);
        gtm_json_add_i64(one, "seen", r->seen_ms);
        gtm_json_add_i64(one, "unwatched_ms", r->unwatched_ms);
        gtm_json_add_bool(one, "ended", r->ended);
        struct gtm_json *measured = gtm_json_add_object(one, "kept");
        add_name(measured, "fullest", r->measured.fullest);
        policy__add_figure(measured, "utilisation", r->measured.utilisation);
        policy__add_figure(measured, "turned_away", r->measured.turned_away);
        gtm_json_add_i64(measured, "over_ms", r->measured.over_ms);
        gtm_json_add_i64(measured, "lacked_ms", r->measured.lacked_ms);
        gtm_json_add_bool(measured, "lacks", r->measured.lacks);
        gtm_json_add_bool(measured, "arrived", r->measured.arrived);
    }
    char *text = gtm_json_print(root, false);
    gtm_json_free(root);
    return text;
}

static int read_enum(const struct gtm_json *from, const char *key, const char *const *names,
                     int count)
{
    while (count-- > 0 && strcmp(gtm_json_str(from, key, ""), names[count]) != 0)
        continue;
    return count;
}

static int64_t read_ms(const struct gtm_json *from, const char *key)
{
    int64_t ms = gtm_json_i64(from, key, -1);
    return ms >= 0 && ms <= TIME_MAX_MS ? ms : -1;
}

static double read_figure(const struct gtm_json *from, const char *key, double most)
{
    double value = gtm_json_num(from, key, -1);
    return value >= 0 ? fmin(value, most) : -1;
}

static bool read_name(const struct gtm_json *from, const char *key, char out[POLICY_RESULT_NAME])
{
    const char *name = gtm_json_str(from, key, "");
    snprintf(out, POLICY_RESULT_NAME, "%s", strlen(name) < POLICY_RESULT_NAME ? name : "");
    return out[0] != '\0';
}

static bool parse_result(const struct gtm_json *one, struct policy_loss_result *r)
{
    const struct gtm_json *objective = gtm_json_get(one, "promised");
    const struct gtm_json *measured = gtm_json_get(one, "kept");
    int kind = read_enum(one, "kind", kind_names, POLICY_RESULT_KINDS);
    int fit = read_enum(objective, "fit", policy_fit_names, 3);
    *r = (struct policy_loss_result){
        .kind = kind < 0 ? POLICY_RESULT_LOSS : (enum policy_result_kind)kind,
        .began_ms = read_ms(one, "began"),
        .seen_ms = read_ms(one, "seen"),
        .unwatched_ms = read_ms(one, "unwatched_ms"),
        .ended = gtm_json_bool(one, "ended", true),
        .objective = {.survive = gtm_json_bool(objective, "survive", false),
                      .fit = fit < 0 ? POLICY_FIT_UNKNOWN : (enum policy_fit)fit,
                      .tier = read_enum(objective, "room", policy_tier_names, POLICY_TIERS),
                      .within_ms = read_ms(objective, "within_ms"),
                      .utilisation = read_figure(objective, "utilisation", POLICY_UTILISATION_MAX)},
        .measured = {.utilisation = read_figure(measured, "utilisation", POLICY_UTILISATION_MAX),
                     .turned_away = read_figure(measured, "turned_away", 1e18),
                     .over_ms = read_ms(measured, "over_ms"),
                     .lacked_ms = read_ms(measured, "lacked_ms"),
                     .lacks = gtm_json_bool(measured, "lacks", false),
                     .arrived = gtm_json_bool(measured, "arrived", false)}};
    read_name(objective, "fullest", r->objective.fullest);
    read_name(measured, "fullest", r->measured.fullest);
    return read_name(one, "pool", r->pool) && read_name(one, "region", r->region) &&
           r->began_ms > 0 && r->seen_ms >= r->began_ms && r->unwatched_ms >= 0 &&
           r->measured.over_ms >= 0;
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
    policy__add_figure(add_common(one, r), "seconds", seconds_of(r->objective.within_ms));
    gtm_json_add_time(one, "began", r->began_ms);
    gtm_json_add_time(one, "ended", r->ended ? r->seen_ms : 0);
    gtm_json_add_str(one, "verdict", verdict_names[policy_evaluate_result(r)]);
    policy__add_figure(one, "unwatched_seconds", seconds_of(r->unwatched_ms));
    struct gtm_json *measured = gtm_json_add_object(one, "kept");
    add_name(measured, "fullest", r->measured.fullest);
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
