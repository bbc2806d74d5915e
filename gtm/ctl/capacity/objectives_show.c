/* SPDX-License-Identifier: Apache-2.0
 *
 * Formats recovery objectives, their prices and their past results. See capacity_show.h.
 */
#include "gtm/ctl/capacity/capacity_show.h"
#include "gtm/ctl/capacity/mix_file.h"
#include "gtm/ctl/reply.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REGIONS_MAX 6 /* that have a column each; -o wide has all */
#define RESULTS_MAX 5 /* that are listed; -o wide has all */
#define COUNT(a)    (sizeof(a) / sizeof((a)[0]))

/* "24", or "24+3": what runs, and what is started at the loss. */
static void add_replicas(struct gtm_json *row, const char *key, const struct gtm_json *of)
{
    int64_t later = gtm_json_i64(of, "warm", 0) + gtm_json_i64(of, "burst", 0);
    char text[48];

    if (later > 0)
        snprintf(text, sizeof(text), "%" PRId64 "+%" PRId64, gtm_json_i64(of, "hot", 0), later);
    else
        snprintf(text, sizeof(text), "%" PRId64, gtm_json_i64(of, "hot", 0));
    gtm_json_add_str(row, key, text);
}

/* "5256", or the range "5256 to 5913": warm capacity may be free, or cost as much as hot. */
static void add_money(struct gtm_json *row, const char *key, const struct gtm_json *of)
{
    double money = gtm_json_num(of, key, 0), warm = gtm_json_num(of, "warm_per_month_up_to", 0);
    char text[96];

    if (gtm_json_type(gtm_json_get(of, key)) != GTM_JSON_NUMBER)
        return;
    if (warm > 0)
        snprintf(text, sizeof(text), "%.0f to %.0f", money, money + warm);
    else
        snprintf(text, sizeof(text), "%.0f", money);
    gtm_json_add_str(row, key, text);
}

static void add_note(struct gtm_json *row, const struct gtm_json *objective)
{
    static const char *const labels[][2] = {{"kept", "shown"},
                                            {"never", "never shown"},
                                            {"too_slow", "too slow"},
                                            {"failing", "provider requests fail"},
                                            {"broken", "broken"}};
    struct gtm_json *notes = gtm_json_array();
    struct gtm_buf text = {0};

    if (gtm_json_bool(objective, "in_force", false))
        gtm_json_append_str(notes, "active");
    if (ctl_has(objective, "fit", "short"))
        gtm_json_append_str(notes, gtm_json_str(objective, "forbidden", NULL) ? "forbidden"
                                                                              : "impossible");
    if (gtm_json_bool(objective, "chance", false))
        gtm_json_append_str(notes, "not guaranteed");
    for (size_t i = 0; i < COUNT(labels); i++)
        if (ctl_has(objective, "shown", labels[i][0]))
            gtm_json_append_str(notes, labels[i][1]);
    gtm_json_add_str(row, "note", gtm_json_count(notes) > 0 ? ctl_join(&text, notes) : NULL);
    gtm_json_free(notes);
    gtm_buf_fini(&text);
}

static void add_objective_table(const struct ctl *ctl, struct gtm_buf *out,
                                const struct gtm_json *service)
{
    static const char *const keys[REGIONS_MAX] = {"0", "1", "2", "3", "4", "5"};
    const struct gtm_json *regions = gtm_json_pointer(service, "/promises/0/regions");
    struct ctl_column columns[REGIONS_MAX + 6] = {{"SURVIVE", "title", CTL_COL_TEXT, false, false}};
    struct gtm_buf headings[REGIONS_MAX + 1] = {{0}};
    struct gtm_json *rows = gtm_json_array();
    size_t few = gtm_json_count(regions) <= REGIONS_MAX ? gtm_json_count(regions) : 0, count = 1;
    const struct gtm_json *region = gtm_json_first(regions);
    char place[160];

    for (size_t i = 0; i < few; i++, region = gtm_json_next(region)) {
        ctl_clean(&headings[i], ctl_site_name(service, region, place));
        columns[count++] = (struct ctl_column){headings[i].data ? headings[i].data : "", keys[i],
                                               CTL_COL_TEXT, false, true};
    }
    ctl_addf(&headings[few], "%s A MONTH", ctl_text(service, "currency"));
    columns[count++] = (struct ctl_column){"REPLICAS", "all", CTL_COL_TEXT, false, true};
    columns[count++] = (struct ctl_column){headings[few].data ? headings[few].data : "",
                                           "per_month", CTL_COL_TEXT, false, true};
    columns[count++] = (struct ctl_column){"MORE", "more_per_month", CTL_COL_TEXT, false, true};
    columns[count++] = (struct ctl_column){"NOTE", "note", CTL_COL_TEXT, false, false};
    EACH_ITEM(p, gtm_json_get(service, "promises")) {
        struct gtm_json *row = gtm_json_append_object(rows);
        gtm_json_add_str(row, "title", gtm_json_str(p, "title", NULL));
        region = gtm_json_first(gtm_json_get(p, "regions"));
        for (size_t i = 0; i < few; i++, region = gtm_json_next(region))
            add_replicas(row, keys[i], region);
        add_replicas(row, "all", p);
        add_money(row, "per_month", p);
        add_money(row, "more_per_month", p);
        add_note(row, p);
    }
    ctl_add_used_columns(ctl, out, rows, columns);
    for (size_t i = 0; i < COUNT(headings); i++)
        gtm_buf_fini(&headings[i]);
}

static void add_regions(const struct ctl *ctl, struct gtm_buf *out,
                        const struct gtm_json *objective)
{
    static const struct ctl_column columns[] = {
        {"TARGET", "fleet", CTL_COL_TEXT, false, false},
        {"REGION", "region", CTL_COL_TEXT, false, false},
        {"HOT", "hot", CTL_COL_TEXT, false, true},
        {"WARM", "warm", CTL_COL_TEXT, false, true},
        {"BURST", "burst", CTL_COL_TEXT, false, true},
        {"MAX", "ceiling", CTL_COL_TEXT, false, true},
        {"A MONTH", "per_month", CTL_COL_TEXT, false, true},
        {"STARTS", "starts", CTL_COL_TEXT, false, true},
        {"P90", "measured_seconds", CTL_COL_TOOK, false, true},
        {0}};

    ctl_add_used_columns(ctl, out, gtm_json_copy(gtm_json_get(objective, "regions")), columns);
}

static void add_service(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *service)
{
    const struct gtm_json *first = gtm_json_pointer(service, "/promises/0");
    const char *peak = gtm_json_str(service, "peak_at", NULL);

    if (first == NULL)
        return;
    if (peak != NULL)
        ctl_line(out, 0, "All figures are for the busiest time, %s.", peak);
    gtm_buf_addc(out, '\n');
    add_objective_table(ctl, out, service);
    ctl_add_series(out, gtm_json_get(service, "series"), ctl_text(service, "currency"));
    for (const struct gtm_json *p = first; p != NULL; p = gtm_json_next(p)) {
        const char *command = gtm_json_str(p, "command", NULL);
        gtm_buf_addc(out, '\n');
        ctl_line(out, 2, "%s: `%s`%s%s%s", ctl_text(p, "title"), ctl_text(p, "config"),
                 command ? ", then `" : "", command ? command : "", command ? "`" : "");
        ctl_line(out, 2, "  %s", ctl_text(p, "text"));
        if (gtm_json_str(p, "forbidden", NULL) != NULL)
            ctl_line(out, 2, "  A maximum forbids it. %s.", ctl_text(p, "forbidden"));
        if (ctl->output == CTL_WIDE)
            add_regions(ctl, out, p);
    }
    if (gtm_json_num(first, "per_month", -1) >= 0)
        return;
    gtm_buf_addc(out, '\n');
    ctl_line(out, 2,
             "To see costs, give the pool's scaling targets `prices: {replica: N}`: the price per "
             "hour, all in one currency.");
}

static void add_results(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *all)
{
    size_t shown = 0;

    gtm_buf_adds(out, gtm_json_count(all) > 0
                          ? "\n"
                            "Results of past losses, newest first:\n"
                          : "\n"
                            "No results yet: no region has been lost or drained.\n");
    EACH_ITEM(r, all) {
        const char *verdict = ctl_text(r, "verdict");
        if (shown++ == RESULTS_MAX && ctl->output != CTL_WIDE) {
            ctl_addf(out, "%zu more: -o wide.\n", gtm_json_count(all) - RESULTS_MAX);
            return;
        }
        ctl_line(out, 2, "%.19sZ  %s of %s, pool %s: %s", ctl_text(r, "began"), ctl_text(r, "kind"),
                 ctl_text(r, "region"), ctl_text(r, "pool"),
                 strcmp(verdict, "not_promised") == 0 ? "no objective" : verdict);
        ctl_line(out, 2, "  %s", ctl_text(r, "text"));
    }
}

void ctl_add_objectives(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *services = gtm_json_get(item, "services");

    ctl_line(out, 0, "%s", ctl_text(item, "text"));
    EACH_ITEM(s, services) {
        if (s != gtm_json_first(services)) {
            gtm_buf_addc(out, '\n');
            ctl_line(out, 0, "%s", ctl_text(s, "text"));
        }
        add_service(ctl, out, s);
    }
    if (gtm_json_i64(item, "left_out", 0) > 0)
        ctl_addf(out, "\n%" PRId64 " more: see --pool and --limit.\n",
                 gtm_json_i64(item, "left_out", 0));
    if (ctl->file == NULL)
        add_results(ctl, out, gtm_json_get(item, "receipts"));
}
