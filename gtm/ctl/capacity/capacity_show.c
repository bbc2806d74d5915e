/* SPDX-License-Identifier: Apache-2.0
 *
 * See capacity_show.h. In tables, "?" is unknown, and "-" does not apply.
 */
#include "gtm/ctl/capacity/capacity_show.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/reply.h"

#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SHARES_MAX 3 /* regions named in one cell */
#define SITES_MAX  6 /* that have a column each in a simulation */
#define COUNT(a)   (sizeof(a) / sizeof((a)[0]))

static double number_at(const struct gtm_json *from, const char *pointer)
{
    return gtm_json_as_num(gtm_json_pointer(from, pointer), -1);
}

static void GTM_PRINTF(3, 4) add_cell(struct gtm_json *row, const char *key, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    char *text = gtm_vasprintf(fmt, args);
    va_end(args);
    gtm_json_add_str(row, key, text != NULL ? text : "out of memory");
    gtm_free(text);
}

static void add_amount(struct gtm_json *row, const char *key, double value)
{
    if (value < 0)
        add_cell(row, key, "?");
    else
        add_cell(row, key, "%.*f", value < 10 && value != floor(value) ? 2 : 0, value);
}

static void add_percent(struct gtm_json *row, const char *key, double value)
{
    if (value < 0)
        add_cell(row, key, "?");
    else
        add_cell(row, key, "%.0f %%", value * 100);
}

const char *ctl_site_name(const struct gtm_json *service, const struct gtm_json *site,
                          char out[160])
{
    bool several = gtm_json_count(gtm_json_get(service, "pools")) > 1;

    snprintf(out, 160, "%s%s%s", several ? ctl_text(site, "pool") : "", several ? "/" : "",
             ctl_text(site, "region"));
    return out;
}

static const char *peak_time(const struct gtm_json *object, char out[24])
{
    const char *at = ctl_text(object, "peak_at");

    snprintf(out, 24, "%.10s %.5s", at, strlen(at) > 16 ? at + 11 : "");
    return strlen(at) > 16 ? out : NULL;
}

void ctl_add_used_columns(const struct ctl *ctl, struct gtm_buf *out, struct gtm_json *rows,
                          const struct ctl_column *all)
{
    struct ctl_column columns[CTL_COLUMNS_MAX + 1] = {{0}};
    size_t used = 0;

    for (size_t c = 0; all[c].heading != NULL; c++) {
        bool any = false;
        EACH_ITEM(row, rows)
            any |= gtm_json_type(gtm_json_get(row, all[c].key)) != GTM_JSON_NULL;
        if (any)
            columns[used++] = all[c];
    }
    ctl_table(ctl, out, rows, columns);
    gtm_json_free(rows);
}

static void add_title(struct gtm_buf *out, const struct gtm_json *service, const char *peak)
{
    struct gtm_buf pools = {0};
    char time[24];
    const char *at = peak_time(service, time);
    bool several = gtm_json_count(gtm_json_get(service, "pools")) > 1;

    gtm_buf_addc(out, '\n');
    ctl_line(out, 2, "Pool%s %s, in %s%s%s%s", several ? "s" : "",
             several ? ctl_join(&pools, gtm_json_get(service, "pools")) : ctl_text(service, "pool"),
             ctl_has(service, "unit", "requests_per_s") ? "requests per second"
                                                        : ctl_text(service, "unit"),
             at ? peak : "", at ? at : "", at ? " UTC" : "");
    gtm_buf_fini(&pools);
}

static void add_left_out(struct gtm_buf *out, const struct gtm_json *item)
{
    int64_t count = gtm_json_i64(item, "left_out", 0);

    if (count > 0)
        ctl_addf(out, "\n%" PRId64 " more, none of them worse: see --pool and --limit.\n", count);
}

/* ---- the table ---- */

static void add_sites(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *service)
{
    static const struct ctl_column columns[] = {
        {"REGION", "place", CTL_COL_TEXT, false, false},
        {"LOAD", "load", CTL_COL_TEXT, false, true},
        {"OWN USERS", "demand", CTL_COL_TEXT, false, true},
        {"CAPACITY", "hot", CTL_COL_TEXT, false, true},
        {"WARM", "warm", CTL_COL_TEXT, false, true},
        {"BURST", "burst", CTL_COL_TEXT, false, true},
        {"FULL", "full", CTL_COL_TEXT, false, true},
        {"LOAD IS", "is", CTL_COL_TEXT, false, false},
        {"CAPACITY IS", "text", CTL_COL_TEXT, false, false},
        {"SCALING TARGET", "fleet", CTL_COL_NOTE, false, false},
        {0}};
    struct gtm_json *rows = gtm_json_array();
    char place[160];

    EACH_ITEM(site, gtm_json_get(service, "sites")) {
        struct gtm_json *row = gtm_json_append_object(rows);
        const char *fleet = gtm_json_as_str(gtm_json_pointer(site, "/fleet/text"));
        double hot = number_at(site, "/capacity/hot"), demand = number_at(site, "/demand");
        gtm_json_add_str(row, "place", ctl_site_name(service, site, place));
        add_amount(row, "load", number_at(site, "/load"));
        if (fabs(demand - number_at(site, "/load")) > 0.02 * fabs(demand) && demand > 0)
            add_amount(row, "demand", demand);
        add_amount(row, "hot", hot);
        if (number_at(site, "/capacity/burst") > hot) {
            add_amount(row, "warm", number_at(site, "/capacity/warm"));
            add_amount(row, "burst", number_at(site, "/capacity/burst"));
        }
        if (gtm_json_bool(site, "serves", false))
            add_percent(row, "full", number_at(site, "/utilisation"));
        else
            add_cell(row, "full", "out");
        if (!ctl_has(site, "demand_is", "measured") && !ctl_has(site, "demand_is", "none"))
            gtm_json_add_str(row, "is", gtm_json_str(site, "demand_is", NULL));
        gtm_json_add_str(row, "text", gtm_json_str(site, "text", NULL));
        gtm_json_add_str(row, "fleet",
                         fleet != NULL && strstr(fleet, ": ") ? strstr(fleet, ": ") + 2 : NULL);
    }
    ctl_add_used_columns(ctl, out, rows, columns);
}

/* "eu-west 70 %, ap-south 30 %" */
static void add_shares(struct gtm_json *row, const char *key, const struct gtm_json *service,
                       const struct gtm_json *loss)
{
    struct gtm_buf text = {0};
    char place[160];
    unsigned named = 0;

    EACH_ITEM(to, gtm_json_get(loss, "to")) {
        double share = gtm_json_num(to, key, 0);
        if (share >= 0.005 && named++ < SHARES_MAX)
            gtm_buf_addf(&text, "%s%s", named > 1 ? ", " : "", ctl_site_name(service, to, place));
        if (share >= 0.005 && share < 0.995 && named <= SHARES_MAX)
            gtm_buf_addf(&text, " %.0f %%", share * 100);
    }
    gtm_buf_adds(&text, named > SHARES_MAX ? ", …" : "");
    gtm_json_add_str(row, key, named > 0 ? text.data : NULL);
    gtm_buf_fini(&text);
}

static void add_loss(struct gtm_json *row, const struct gtm_json *service,
                     const struct gtm_json *loss)
{
    double hot = number_at(loss, "/rooms/hot/utilisation");
    double burst = number_at(loss, "/rooms/burst/utilisation");
    char time[24];

    gtm_json_add_str(row, "region", gtm_json_str(loss, "region", NULL));
    gtm_json_add_str(row, "fit", gtm_json_str(loss, "fit", NULL));
    gtm_json_add_str(row, "at", peak_time(loss, time));
    gtm_json_add_str(row, "way_out", gtm_json_str(loss, "way_out", NULL));
    add_shares(row, "share_unsplit", service, loss);
    add_shares(row, "share", service, loss);
    if (number_at(loss, "/fits_up_to") >= 0) {
        add_percent(row, "up_to", floor(number_at(loss, "/fits_up_to") * 100 + 0.05) / 100);
        add_percent(row, "up_to_unsplit",
                    floor(number_at(loss, "/fits_up_to_unsplit") * 100 + 0.05) / 100);
    }
    if (hot >= 0) {
        add_percent(row, "unsplit", number_at(loss, "/utilisation_unsplit"));
        add_percent(row, "hot", hot);
    }
    if (burst >= 0 && burst < hot - 0.005) {
        add_percent(row, "warm", number_at(loss, "/rooms/warm/utilisation"));
        add_percent(row, "burst", burst);
    }
    double missing = number_at(loss, "/rooms/warm/missing");
    if (ctl_has(loss, "fit", "short"))
        add_amount(row, "missing", missing >= 10 ? ceil(missing) : missing);
    if (number_at(loss, "/turned_away") > 0)
        add_amount(row, "away", number_at(loss, "/turned_away"));
    if (number_at(loss, "/transfer/per_hour") >= 0)
        add_cell(row, "transfer", "%.2f %s/h", number_at(loss, "/transfer/per_hour"),
                 ctl_text(gtm_json_get(loss, "transfer"), "currency"));
}

static void add_losses(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *service)
{
    static const struct ctl_column columns[] = {
        {"IF LOST", "region", CTL_COL_TEXT, false, false},
        {"RESULT", "fit", CTL_COL_WORD, false, false},
        {"USERS GO TO", "share_unsplit", CTL_COL_TEXT, false, false},
        {"FULL", "unsplit", CTL_COL_TEXT, false, true},
        {"FITS UP TO", "up_to_unsplit", CTL_COL_TEXT, false, true},
        {"IF REBALANCED", "up_to", CTL_COL_TEXT, false, true},
        {"REBALANCED TO", "share", CTL_COL_TEXT, false, false},
        {"FULL THEN", "hot", CTL_COL_TEXT, false, true},
        {"WARM", "warm", CTL_COL_TEXT, false, true},
        {"BURST", "burst", CTL_COL_TEXT, false, true},
        {"MISSING", "missing", CTL_COL_TEXT, false, true},
        {"TO BACKUPS", "away", CTL_COL_TEXT, false, true},
        {"TRANSFER", "transfer", CTL_COL_TEXT, false, true},
        {"PEAK (UTC)", "at", CTL_COL_TEXT, false, false},
        {0}};
    struct gtm_json *rows = gtm_json_array();

    EACH_ITEM(loss, gtm_json_get(service, "losses"))
        add_loss(gtm_json_append_object(rows), service, loss);
    gtm_buf_addc(out, '\n');
    ctl_add_used_columns(ctl, out, rows, columns);
    const char *gap = "\n";
    EACH_ITEM(loss, gtm_json_get(service, "losses")) {
        if (gtm_json_str(loss, "way_out", NULL) == NULL)
            continue;
        gtm_buf_adds(out, gap);
        ctl_line(out, 2, "To cover %s: %s.", ctl_text(loss, "region"), ctl_text(loss, "way_out"));
        gap = "";
    }
}

void ctl_add_loss_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *next = gtm_json_get(item, "next");

    ctl_line(out, 0, "%s", ctl_text(item, "text"));
    EACH_ITEM(service, gtm_json_get(item, "services")) {
        add_title(out, service, ", at the busiest time: ");
        add_sites(ctl, out, service);
        add_losses(ctl, out, service);
    }
    add_left_out(out, item);
    gtm_buf_adds(out, gtm_json_count(next) > 0 ? "\n" : "");
    EACH_ITEM(step, next)
        ctl_line(out, 2, "Next: %s.", gtm_json_as_str(step) != NULL ? gtm_json_as_str(step) : "");
}

/* ---- the simulation ---- */

static void add_stage_cells(struct gtm_json *row, const struct gtm_json *stage)
{
    static const char *const labels[][2] = {{"lost", "lost"},
                                            {"detected", "new answers"},
                                            {"followed", "users have moved"},
                                            {"warm", "warm capacity"},
                                            {"burst", "burst capacity"}};
    long s = (long)ceil(fmin(fmax(gtm_json_num(stage, "after_seconds", 0), 0), 1e9));

    add_cell(row, "after", "%ld:%02ld", s / 60, s % 60);
    for (size_t i = 0; i < COUNT(labels); i++)
        if (ctl_has(stage, "stage", labels[i][0]))
            add_cell(row, "stage", "%s", labels[i][1]);
}

/* Skips the stages "warm" and "burst" if they add no capacity. */
static const struct gtm_json *next_stage(const struct gtm_json *stage)
{
    const struct gtm_json *next = gtm_json_next(stage);

    while ((ctl_has(next, "stage", "warm") || ctl_has(next, "stage", "burst")) &&
           gtm_json_num(next, "added", 0) <= gtm_json_num(stage, "added", 0))
        next = gtm_json_next(next);
    return next;
}

/* A row for each stage; few regions have a column each. */
static void add_stages(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *service)
{
    static const char *const keys[SITES_MAX] = {"0", "1", "2", "3", "4", "5"};
    const struct gtm_json *stages = gtm_json_get(service, "stages");
    struct ctl_column columns[SITES_MAX + 7] = {{"AFTER", "after", CTL_COL_TEXT, false, true},
                                                {"WHAT", "stage", CTL_COL_TEXT, false, false}};
    char places[SITES_MAX][160];
    struct gtm_buf headings[SITES_MAX] = {{0}};
    struct gtm_json *rows = gtm_json_array();
    size_t count = 2;

    for (const struct gtm_json *stage = gtm_json_first(stages); stage != NULL;
         stage = next_stage(stage)) {
        struct gtm_json *row = gtm_json_append_object(rows);
        bool few = gtm_json_count(gtm_json_get(stage, "sites")) <= SITES_MAX;
        size_t i = 0;
        add_stage_cells(row, stage);
        EACH_ITEM(site, few ? gtm_json_get(stage, "sites") : NULL) {
            if (!gtm_json_bool(site, "serves", false))
                continue;
            if (i + 2 == count) {
                ctl_clean(&headings[i], ctl_site_name(service, site, places[i]));
                columns[count++] = (struct ctl_column){headings[i].data ? headings[i].data : "",
                                                       keys[i], CTL_COL_TEXT, false, true};
            }
            add_percent(row, keys[i++], number_at(site, "/utilisation"));
        }
        if (!few && gtm_json_str(stage, "fullest", NULL) != NULL)
            add_cell(row, "fullest", "%s %.0f %%", ctl_text(stage, "fullest"),
                     number_at(stage, "/utilisation") * 100);
        add_amount(row, "unreached", number_at(stage, "/unreached"));
        add_amount(row, "overload", number_at(stage, "/overload"));
        if (number_at(stage, "/turned_away") > 0)
            add_amount(row, "away", number_at(stage, "/turned_away"));
    }
    columns[count++] = (struct ctl_column){"FULLEST", "fullest", CTL_COL_TEXT, false, false};
    columns[count++] = (struct ctl_column){"UNREACHED", "unreached", CTL_COL_TEXT, false, true};
    columns[count++] = (struct ctl_column){"OVERLOAD", "overload", CTL_COL_TEXT, false, true};
    columns[count++] = (struct ctl_column){"TO BACKUPS", "away", CTL_COL_TEXT, false, true};
    ctl_add_used_columns(ctl, out, rows, columns);
    for (size_t i = 0; i < SITES_MAX; i++)
        gtm_buf_fini(&headings[i]);
}

/* A row for each stage and site. */
static void add_stages_wide(const struct ctl *ctl, struct gtm_buf *out,
                            const struct gtm_json *service)
{
    static const struct ctl_column columns[] = {{"AFTER", "after", CTL_COL_TEXT, false, true},
                                                {"WHAT", "stage", CTL_COL_TEXT, false, false},
                                                {"REGION", "place", CTL_COL_TEXT, false, false},
                                                {"OWN USERS", "own", CTL_COL_TEXT, false, true},
                                                {"MOVED IN", "came", CTL_COL_TEXT, false, true},
                                                {"HEADROOM", "room", CTL_COL_TEXT, false, true},
                                                {"MISSING", "short", CTL_COL_TEXT, false, true},
                                                {"FULL", "full", CTL_COL_TEXT, false, true},
                                                {0}};
    struct gtm_json *rows = gtm_json_array();
    char place[160];

    for (const struct gtm_json *stage = gtm_json_first(gtm_json_get(service, "stages"));
         stage != NULL; stage = next_stage(stage))
        EACH_ITEM(site, gtm_json_get(stage, "sites")) {
            struct gtm_json *row = gtm_json_append_object(rows);
            add_stage_cells(row, stage);
            gtm_json_add_str(row, "place", ctl_site_name(service, site, place));
            for (size_t c = 3; c < 7; c++)
                add_amount(row, columns[c].key, gtm_json_num(site, columns[c].key, -1));
            if (gtm_json_bool(site, "serves", false))
                add_percent(row, "full", number_at(site, "/utilisation"));
        }
    ctl_add_used_columns(ctl, out, rows, columns);
}

void ctl_add_simulation(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *services = gtm_json_get(item, "services");

    ctl_line(out, 0, "%s", ctl_text(item, "text"));
    EACH_ITEM(service, services) {
        if (service != gtm_json_first(services)) {
            gtm_buf_addc(out, '\n');
            ctl_line(out, 0, "%s", ctl_text(service, "text"));
        }
        if (gtm_json_count(gtm_json_get(service, "stages")) == 0)
            continue;
        add_title(out, service, ", at the worst time for this loss: ");
        (ctl->output == CTL_WIDE ? add_stages_wide : add_stages)(ctl, out, service);
    }
    add_left_out(out, item);
}
