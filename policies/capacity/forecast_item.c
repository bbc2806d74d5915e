/* SPDX-License-Identifier: Apache-2.0
 *
 * See forecast_item.h.
 */
#include "policies/capacity/forecast_item.h"

#include <math.h>
#include <stdio.h>

/* Four digits, and all before the point. */
static double rounded(double value)
{
    if (fabs(value) < 1e-9 || fabs(value) >= 1000)
        return round(value);
    double scale = pow(10, 3 - floor(log10(fabs(value))));
    return round(value * scale) / scale;
}

static void add_known(struct gtm_json *object, const char *key, double value)
{
    if (value >= 0)
        gtm_json_add_num(object, key, rounded(value));
    else
        gtm_json_add_null(object, key);
}

static enum policy_word word_of(const struct policy_forecast_of *of)
{
    return of->outlook ? policy_forecast_word(of->outlook, of->capacity) : POLICY_WORD_UNKNOWN;
}

const char *policy_forecast_say(const struct policy_forecast_of *of, char out[POLICY_FORECAST_TEXT])
{
    const struct policy_outlook *o = of->outlook;
    char room[48] = "", more[96] = "";
    if (!o || o->expected[POLICY_FAR] < 0) {
        snprintf(out, POLICY_FORECAST_TEXT, "no forecast: the demand is not known (%s)",
                 of->source);
        return out;
    }
    if (of->capacity >= 0)
        snprintf(room, sizeof(room), ", with capacity for %.13g", rounded(of->capacity));
    struct policy_local t = policy_local_time(&(struct policy_zone){0}, of->raises_from_ms);
    if (of->standing == POLICY_FORECAST_LEARNS)
        snprintf(more, sizeof(more), "; %s",
                 o->basis == POLICY_BY_FACTORS ? "by the clock's factors, until a day is known"
                                               : "it learns until two days are known");
    else if (of->standing == POLICY_FORECAST_ADVISES && of->raises_from_ms)
        snprintf(more, sizeof(more), "; it advises until %04d-%02d-%02d", t.year, t.month, t.day);
    else if (o->dropped && o->error > 2 * o->usual_error)
        snprintf(more, sizeof(more), "; not trusted now: off by %.0f %%, usually by %.0f %%",
                 o->error * 100, o->usual_error * 100);
    else if (o->dropped)
        snprintf(more, sizeof(more), "; not trusted now: it was too often wrong of late");
    enum policy_word word = word_of(of);
    enum policy_horizon h = o->bound[POLICY_NEAR] > o->bound[POLICY_FAR] ? POLICY_NEAR : POLICY_FAR;
    snprintf(out, POLICY_FORECAST_TEXT, "%s%s%.13g in %u minutes, at most %.13g%.40s%.80s",
             word ? policy_word_words[word] : "", word ? ": " : "", rounded(o->expected[h]),
             policy_horizon_s[h] / 60, rounded(o->bound[h]), room, more);
    return out;
}

int policy_forecast_ceiling_days(const struct policy_forecast_of *of)
{
    return of->growth && of->growth->known
               ? policy_growth_days(of->growth->peak, of->growth->rate, of->ceiling)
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

static void add_growth(const struct policy_forecast_of *of, struct gtm_json *item)
{
    const struct policy_growth *g = of->growth;
    struct gtm_json *one;
    if (g && g->known) {
        one = gtm_json_add_object(item, "growth");
        gtm_json_add_num(one, "per_month", rounded(policy_growth_per_month(g->rate)));
        gtm_json_add_num(one, "low", rounded(policy_growth_per_month(g->low)));
        gtm_json_add_num(one, "high", rounded(policy_growth_per_month(g->high)));
        add_known(one, "peak", g->peak);
        gtm_json_add_i64(one, "days_known", g->days);
    } else {
        gtm_json_add_null(item, "growth");
    }
    if ((one = add_days(item, "ceiling", policy_forecast_ceiling_days(of))) != NULL) {
        gtm_json_add_str(one, "is", of->ceiling_is);
        add_known(one, "capacity", of->ceiling);
    }
    if ((one = add_days(item, "survive", of->survive_days)) != NULL)
        gtm_json_add_str(one, "lost", of->lost);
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
            gtm_json_append_num(values, rounded(value));
        else
            gtm_json_append(values, gtm_json_parse("null", 4, NULL));
    }
}

void policy_forecast_item(const struct policy_forecast_of *of, bool with_history,
                          struct gtm_json *items)
{
    const struct policy_outlook *o = of->outlook;
    const struct policy_history *h = of->history;
    struct gtm_json *item = gtm_json_append_object(items);
    char text[POLICY_FORECAST_TEXT];
    gtm_json_add_str(item, "pool", of->pool);
    gtm_json_add_str(item, "region", of->region);
    gtm_json_add_str(item, "fleet", of->fleet);
    gtm_json_add_str(item, "unit", of->unit);
    gtm_json_add_str(item, "source", of->source);
    add_known(item, "demand", of->demand);
    add_known(item, "capacity", of->capacity);
    gtm_json_add_str(item, "word", policy_word_words[word_of(of)]);
    gtm_json_add_str(item, "standing", policy_standing_words[of->standing]);
    gtm_json_add_str(item, "basis", policy_basis_words[o ? o->basis : POLICY_BY_FACTORS]);
    gtm_json_add_time(item, "raises_from", of->raises_from_ms);
    gtm_json_add_str(item, "text", policy_forecast_say(of, text));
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
              h ? (double)(policy_history_known(h, POLICY_HISTORY_SLOTS) * h->step_s) / 86400 : 0);
    add_growth(of, item);
    if (with_history)
        add_history(h, item);
}
