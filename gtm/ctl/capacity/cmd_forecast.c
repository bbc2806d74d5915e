/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl capacity forecast: from gtmd, from a file, or the calculator.
 */
#include "gtm/ctl/capacity/forecast.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/model/fleet.h"

#include <stdio.h>

#define CELL_BYTES 160

static void add_ahead(struct gtm_json *row, const char *key, const struct gtm_json *ahead)
{
    char text[CELL_BYTES] = "?";
    if (gtm_json_num(ahead, "expected", -1) >= 0)
        snprintf(text, sizeof(text), "%.13g (%.13g)", gtm_json_num(ahead, "expected", 0),
                 gtm_json_num(ahead, "bound", 0));
    gtm_json_add_str(row, key, text);
}

static void add_days(struct gtm_json *row, const char *key, const struct gtm_json *until,
                     const char *before, const char *what)
{
    char text[CELL_BYTES] = "?";
    long long days = gtm_json_i64(until, "days", -1);
    if (days > 0)
        snprintf(text, sizeof(text), "%lld day%s (%s%s)", days, days == 1 ? "" : "s", before, what);
    else if (days == 0)
        snprintf(text, sizeof(text), "already (%s%s)", before, what);
    else if (gtm_json_bool(until, "beyond", false))
        snprintf(text, sizeof(text), "over a year");
    gtm_json_add_str(row, key, text);
}

/* The item with its cells as people read them. Returns whether its growth is known. */
static bool add_row(const struct gtm_json *item, struct gtm_json *rows)
{
    const struct gtm_json *near = gtm_json_first(gtm_json_get(item, "ahead"));
    const struct gtm_json *growth = gtm_json_get(item, "growth");
    const struct gtm_json *maximum = gtm_json_get(item, "ceiling");
    const struct gtm_json *survive = gtm_json_get(item, "survive");
    struct gtm_json *row = gtm_json_copy(item);
    bool grows = gtm_json_type(growth) == GTM_JSON_OBJECT;
    char text[CELL_BYTES] = "?";
    add_ahead(row, "near", near);
    add_ahead(row, "far", near ? gtm_json_next(near) : NULL);
    if (grows)
        snprintf(text, sizeof(text), "%+.0f %% (%+.0f to %+.0f)",
                 gtm_json_num(growth, "per_month", 0) * 100, gtm_json_num(growth, "low", 0) * 100,
                 gtm_json_num(growth, "high", 0) * 100);
    gtm_json_add_str(row, "grows", text);
    add_days(row, "full", maximum, "", ctl_text(maximum, "is"));
    add_days(row, "fails", survive, "without ", ctl_text(survive, "lost"));
    gtm_json_append(rows, row);
    return grows;
}

static void add_tables(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    static const struct ctl_column minutes[] = {
        {.heading = "POOL", .key = "pool"},
        {.heading = "REGION", .key = "region"},
        {.heading = "NOW", .key = "demand", .right = true},
        {.heading = "IN 5 MIN (95 %)", .key = "near", .right = true},
        {.heading = "IN 30 MIN (95 %)", .key = "far", .right = true},
        {.heading = "CAPACITY", .key = "capacity", .right = true},
        {.heading = "RESULT", .key = "word", .kind = CTL_COL_WORD},
        {.heading = "STATE", .key = "standing"},
        {.heading = "OFF BY", .key = "error", .kind = CTL_COL_PERCENT, .right = true},
        {.heading = "USUALLY", .key = "usual_error", .kind = CTL_COL_PERCENT, .wide = true},
        {.heading = "DAYS KNOWN", .key = "history_days", .wide = true, .right = true},
        {.heading = "UNIT", .key = "unit", .wide = true},
        {.heading = "FROM", .key = "source", .wide = true},
        {.heading = "SUMMARY", .key = "text", .kind = CTL_COL_LINE, .wide = true},
        {0}};
    size_t skip = gtm_json_str(gtm_json_first(items), "pool", NULL) ? 0 : 2;
    const struct ctl_column months[] = {
        {.heading = "POOL", .key = "pool"},
        {.heading = "REGION", .key = "region"},
        {.heading = "PEAK", .key = "/growth/peak", .right = true},
        {.heading = "A MONTH (80 %)", .key = "grows", .right = true},
        {.heading = "FULL IN", .key = "full"},
        {.heading = skip == 0 ? "A LOSS FAILS IN" : NULL, .key = "fails"},
        {0}};
    if (gtm_json_count(items) == 0) {
        ctl_hint("there is no forecast: forecasts need a section `capacity`, or a scaling target");
        return;
    }
    struct gtm_json *rows = gtm_json_array();
    bool grows = false;
    EACH_ITEM(item, items)
        grows |= add_row(item, rows);
    ctl_table(ctl, out, rows, minutes + skip);
    if (grows) {
        gtm_buf_addc(out, '\n');
        ctl_table(ctl, out, rows, months + skip);
    } else {
        ctl_hint("growth is shown once there are two weeks of history");
    }
    gtm_json_free(rows);
}

struct policy_zone ctl_forecast_zone(const struct ctl_forecast_args *given,
                                     const struct gtm_intent *intent, int pool, int region)
{
    const struct gtm_tz *tz = given->timezone;
    for (size_t f = 0; intent && !tz && f < intent->fleets_count; f++) {
        const struct gtm_fleet *fleet = &intent->fleets[f];
        struct gtm_error err = {0};
        bool there = region < 0 || fleet->regions_count == 0;
        for (size_t r = 0; r < fleet->regions_count; r++)
            there |= (int)fleet->regions[r] == region;
        if ((int)fleet->pool == pool && there &&
            gtm_tz_find(fleet->forecast.timezone, &tz, &err) != GTM_OK)
            ctl_hint("the time zone of scaling target %s is not used: %s", fleet->name, err.text);
    }
    return (struct policy_zone){gtm_tz_offset_s, tz};
}

static int check_usage(const struct ctl *ctl, const struct ctl_forecast_args *given)
{
    if (given->calculates && (ctl->load || ctl->file || ctl->pool))
        ctl_error("the calculator takes only KEY=VALUE arguments; with --load, the only keys are "
                  "capacity=N and timezone=ZONE");
    else if (!ctl->load && (ctl->file || given->capacity >= 0 || given->timezone))
        ctl_error("--file, capacity=N and timezone=ZONE need --load FILE; without it, gtmd uses "
                  "its own values");
    else if (ctl->load && ctl->pool && !ctl->file)
        ctl_error("with --load, --pool needs the --file that defines the pool");
    else
        return CTL_OK;
    return CTL_USAGE;
}

int ctl_capacity_forecast(struct ctl *ctl)
{
    struct ctl_forecast_args given;
    struct gtm_json *root = NULL;
    int rc = ctl_forecast_read_args(ctl, &given);
    if (rc != CTL_OK || (rc = check_usage(ctl, &given)) != CTL_OK)
        return rc;
    if (given.calculates)
        return ctl_forecast_calculate(ctl, &given);
    if (ctl->load) {
        root = ctl_envelope("ForecastList", NULL);
        rc = ctl_forecast_file(ctl, &given, gtm_json_add_array(root, "items"));
    } else {
        rc = ctl_get(ctl, ctl_route(ctl, "/api/v1/capacity/forecast?pool={--pool}"), &root);
    }
    if (rc == CTL_OK)
        rc = ctl_print(ctl, root, add_tables);
    gtm_json_free(root);
    return rc;
}
