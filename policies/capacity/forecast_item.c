/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast_item.h.
 */
#include "policies/capacity/forecast_item.h"

#include <math.h>
#include <stdio.h>

/* Four digits, and all before the point. */
static double round_figure(double value)
{
    if (fabs(value) < 1e-9 || fabs(value) >= 1000)
        return round(value);
    double scale = pow(10, 3 - floor(log10(fabs(value))));
    return round(value * scale) / scale;
}

static void add_known(struct gtm_json *object, const char *key, double value)
{
    gtm_json_add_figure(object, key, value >= 0 ? round_figure(value) : -1);
}

static enum policy_urgency view_urgency(const struct policy_forecast_view *view)
{
    return view->outlook ? policy_forecast_urgency(view->outlook, view->capacity)
                         : POLICY_URGENCY_UNKNOWN;
}

const char *policy_forecast_describe(const struct policy_forecast_view *view,
                                     char out[POLICY_FORECAST_TEXT])
{
    const struct policy_outlook *o = view->outlook;
    char capacity[48] = "", more[96] = "";
    if (!o || o->expected[POLICY_FAR] < 0) {
        snprintf(out, POLICY_FORECAST_TEXT, "no forecast: the demand is not known (%s)",
                 view->source);
        return out;
    }
    if (view->capacity >= 0)
        snprintf(capacity, sizeof(capacity), ", with capacity for %.13g",
                 round_figure(view->capacity));
    struct policy_local t = policy_local_time(&(struct policy_zone){0}, view->raises_from_ms);
    if (o->surge)
        snprintf(more, sizeof(more), "; the demand has surged above the forecast");
    else if (view->state == POLICY_FORECAST_LEARNING)
        snprintf(more, sizeof(more), "; %s",
                 o->basis == POLICY_BY_FACTORS ? "by the clock's factors, until a day is known"
                                               : "it learns until two days are known");
    else if (view->state == POLICY_FORECAST_DRY_RUN && view->raises_from_ms)
        snprintf(more, sizeof(more), "; it is a dry run until %04d-%02d-%02d", t.year, t.month,
                 t.day);
    else if (o->dropped && o->error > 2 * o->usual_error)
        snprintf(more, sizeof(more), "; not trusted now: off by %.0f %%, usually by %.0f %%",
                 o->error * 100, o->usual_error * 100);
    else if (o->dropped)
        snprintf(more, sizeof(more), "; not trusted now: it was too often wrong of late");
    enum policy_urgency urgency = view_urgency(view);
    enum policy_horizon h = o->bound[POLICY_NEAR] > o->bound[POLICY_FAR] ? POLICY_NEAR : POLICY_FAR;
    snprintf(out, POLICY_FORECAST_TEXT, "%s%s%.13g in %u minutes, at most %.13g%.40s%.80s",
             urgency ? policy_urgency_names[urgency] : "", urgency ? ": " : "",
             round_figure(o->expected[h]), policy_horizon_s[h] / 60, round_figure(o->bound[h]),
             capacity, more);
    return out;
}

int policy_days_to_maximum(const struct policy_forecast_view *view)
{
    return view->growth && view->growth->known
               ? policy_days_to_limit(view->growth->peak, view->growth->rate, view->maximum)
               : POLICY_DAYS_UNKNOWN;
}

/* NULL: nothing is known, and null was added. */
static struct gtm_json *add_days(struct gtm_json *item, const char *key, int days)
{
    if (days == POLICY_DAYS_UNKNOWN) {
        gtm_json_add_null(item, key);
        return NULL;
    }
    struct gtm_json *object = gtm_json_add_object(item, key);
    add_known(object, "days", days == POLICY_DAYS_NEVER ? -1 : days);
    gtm_json_add_bool(object, "beyond", days == POLICY_DAYS_NEVER);
    return object;
}

static void add_growth(const struct policy_forecast_view *view, struct gtm_json *item)
{
    const struct policy_growth *g = view->growth;
    struct gtm_json *one;
    if (g && g->known) {
        one = gtm_json_add_object(item, "growth");
        gtm_json_add_num(one, "per_month", round_figure(policy_growth_per_month(g->rate)));
        gtm_json_add_num(one, "low", round_figure(policy_growth_per_month(g->low)));
        gtm_json_add_num(one, "high", round_figure(policy_growth_per_month(g->high)));
        add_known(one, "peak", g->peak);
        gtm_json_add_i64(one, "days_known", g->days);
    } else {
        gtm_json_add_null(item, "growth");
    }
    if ((one = add_days(item, "ceiling", policy_days_to_maximum(view))) != NULL) {
        gtm_json_add_str(one, "is", view->maximum_name);
        add_known(one, "capacity", view->maximum);
    }
    if ((one = add_days(item, "survive", view->survive_days)) != NULL)
        gtm_json_add_str(one, "lost", view->lost);
}

static void add_history(const struct policy_history *h, struct gtm_json *item)
{
    if (!h) {
        gtm_json_add_null(item, "history");
        return;
    }
    int64_t from = h->end - 86400 / h->step_s;
    struct gtm_json *one = gtm_json_add_object(item, "history");
    gtm_json_add_time(one, "from", from * h->step_s * 1000);
    gtm_json_add_i64(one, "step_s", h->step_s);
    struct gtm_json *values = gtm_json_add_array(one, "values");
    for (int64_t slot = from; slot < h->end; slot++) {
        double value = policy_history_at(h, slot);
        if (value >= 0)
            gtm_json_append_num(values, round_figure(value));
        else
            gtm_json_append(values, gtm_json_parse("null", 4, NULL));
    }
}

void policy_forecast_add_json(const struct policy_forecast_view *view, bool with_history,
                              struct gtm_json *items)
{
    const struct policy_outlook *o = view->outlook;
    const struct policy_history *h = view->history;
    struct gtm_json *item = gtm_json_append_object(items);
    char text[POLICY_FORECAST_TEXT];
    gtm_json_add_str(item, "pool", view->pool);
    gtm_json_add_str(item, "region", view->region);
    gtm_json_add_str(item, "fleet", view->fleet);
    gtm_json_add_str(item, "unit", view->unit);
    gtm_json_add_str(item, "source", view->source);
    add_known(item, "demand", view->demand);
    add_known(item, "capacity", view->capacity);
    gtm_json_add_str(item, "word", policy_urgency_names[view_urgency(view)]);
    gtm_json_add_str(item, "standing", policy_forecast_state_names[view->state]);
    gtm_json_add_str(item, "basis", policy_basis_names[o ? o->basis : POLICY_BY_FACTORS]);
    gtm_json_add_time(item, "raises_from", view->raises_from_ms);
    gtm_json_add_str(item, "text", policy_forecast_describe(view, text));
    struct gtm_json *ahead = gtm_json_add_array(item, "ahead");
    for (int i = 0; i < POLICY_HORIZONS; i++) {
        struct gtm_json *one = gtm_json_append_object(ahead);
        gtm_json_add_i64(one, "minutes", policy_horizon_s[i] / 60);
        add_known(one, "expected", o ? o->expected[i] : -1);
        add_known(one, "bound", o ? o->bound[i] : -1);
    }
    add_known(item, "error", o ? o->error : -1);
    add_known(item, "usual_error", o ? o->usual_error : -1);
    add_known(item, "coverage", o ? o->coverage : -1);
    add_known(item, "history_days",
              h ? (double)(policy_history_count_known(h, POLICY_HISTORY_SLOTS) * h->step_s) / 86400
                : 0);
    add_growth(view, item);
    if (with_history)
        add_history(h, item);
}
