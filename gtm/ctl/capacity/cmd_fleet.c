/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl fleet list, show, why, start, pause, stop and scale.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define SCALE_FOR_MS 3600000
#define REPLICAS_MAX 1000000

static const struct ctl_column columns[] = {
    {"TARGET", "fleet", CTL_COL_TEXT, false, false},
    {"MODE", "mode", CTL_COL_TEXT, false, false},
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"DEMAND", "rounded_demand", CTL_COL_TEXT, false, true},
    {"PER REPLICA", "rounded_size", CTL_COL_TEXT, true, true},
    {"MIN", "floor", CTL_COL_TEXT, false, true},
    {"BY", "binds", CTL_COL_TEXT, false, false},
    {"SET", "floor_there", CTL_COL_TEXT, false, true},
    {"READY", "ready", CTL_COL_TEXT, false, true},
    {"WARM", "warm", CTL_COL_TEXT, true, true},
    {"MAX", "ceiling", CTL_COL_TEXT, false, true},
    {"NEEDED", "needed", CTL_COL_TEXT, true, true},
    {"NODE", "node", CTL_COL_TEXT, true, false},
    {"ERROR", "trouble", CTL_COL_LINE, false, false},
    {0}};

static void add_rounded(struct gtm_json *row, const char *key, double value)
{
    if (value >= 0)
        gtm_json_add_num(row, key, value >= 100 ? round(value) : round(value * 100) / 100);
}

static void add_rows(struct gtm_json *rows, const struct gtm_json *fleet)
{
    EACH_ITEM(r, gtm_json_get(fleet, "regions")) {
        struct gtm_json *row = gtm_json_copy(r);
        gtm_json_add_str(row, "fleet", gtm_json_str(fleet, "name", "?"));
        gtm_json_add_str(row, "mode", gtm_json_str(fleet, "mode", "?"));
        add_rounded(row, "rounded_demand", gtm_json_num(r, "demand", -1));
        add_rounded(row, "rounded_size", gtm_json_num(r, "per_replica", -1));
        gtm_json_append(rows, row);
    }
}

static void add_fleet_error(struct gtm_buf *out, const struct gtm_json *fleet)
{
    if (gtm_json_str(fleet, "trouble", NULL) != NULL)
        ctl_line(out, 2, "%s: %s", gtm_json_str(fleet, "name", "?"), ctl_text(fleet, "trouble"));
}

void ctl_print_fleets(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *fleets)
{
    struct gtm_json *rows = gtm_json_array();

    EACH_ITEM(fleet, fleets)
        add_rows(rows, fleet);
    ctl_table(ctl, out, rows, columns);
    EACH_ITEM(fleet, fleets)
        add_fleet_error(out, fleet);
    gtm_json_free(rows);
}

static void add_heading(struct gtm_buf *out, const struct gtm_json *fleet)
{
    const char *name = gtm_json_str(fleet, "name", "?"), *mode = gtm_json_str(fleet, "mode", "?");
    const char *reason = gtm_json_str(fleet, "reason", NULL);
    char age[CTL_AGE_BYTES];

    ctl_line(out, 2, "scaling target %s of pool %s, provider %s: %s", name,
             gtm_json_str(fleet, "pool", "?"), gtm_json_str(fleet, "provider", "none"), mode);
    if (gtm_json_str(fleet, "by", NULL) != NULL)
        ctl_line(out, 4, "  by %s, %s ago%s%s", ctl_text(fleet, "by"),
                 ctl_age(gtm_json_str(fleet, "since", NULL), gtm_wall_ms(gtm_clock_system()), age),
                 reason != NULL ? ": " : "", reason != NULL ? reason : "");
    if (strcmp(mode, "advice") == 0)
        ctl_line(out, 4,
                 "  Dry-run mode: gtm writes nothing. To let gtm set the minimum replicas: gtmctl "
                 "fleet start %s",
                 name);
    if (ctl_has(fleet, "covered", "short"))
        ctl_line(out, 4,
                 "  These minimum replicas do not cover the loss of every region: gtmctl problems");
    add_fleet_error(out, fleet);
}

static void add_details(struct gtm_buf *out, const struct gtm_json *r)
{
    const char *autoscaler = gtm_json_str(r, "autoscaler", NULL);
    char median[CTL_AGE_BYTES], p90[CTL_AGE_BYTES], age[CTL_AGE_BYTES];

    if (gtm_json_str(r, "node", NULL) == NULL)
        return;
    ctl_line(out, 2, "%s: node %s%s%s", gtm_json_str(r, "region", "?"), ctl_text(r, "node"),
             autoscaler != NULL ? "; the replica count is set by " : "",
             autoscaler != NULL ? autoscaler : "");
    if (gtm_json_str(r, "remark", NULL) != NULL)
        ctl_line(out, 4, "  %s", ctl_text(r, "remark"));
    EACH_ITEM(t, gtm_json_get(r, "starts"))
        if (gtm_json_i64(t, "count", 0) > 0)
            ctl_line(out, 4,
                     "  %s starts: median %s, 90 %% within %s, of %" PRId64 "; last success %s ago",
                     gtm_json_key(t), ctl_took(gtm_json_num(t, "median_s", -1), median),
                     ctl_took(gtm_json_num(t, "p90_s", -1), p90), gtm_json_i64(t, "count", 0),
                     ctl_age(gtm_json_str(t, "last_success", NULL), gtm_wall_ms(gtm_clock_system()),
                             age));
}

void ctl_print_fleet(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *fleet)
{
    struct gtm_json *rows = gtm_json_array();
    struct ctl wide = *ctl;

    wide.output = CTL_WIDE;
    add_heading(out, fleet);
    gtm_buf_addc(out, '\n');
    add_rows(rows, fleet);
    ctl_table(&wide, out, rows, columns + 2);
    gtm_buf_addc(out, '\n');
    EACH_ITEM(r, gtm_json_get(fleet, "regions"))
        add_details(out, r);
    gtm_json_free(rows);
}

static void add_reason(struct gtm_buf *out, const struct gtm_json *reason, bool binds)
{
    int64_t replicas = gtm_json_i64(reason, "replicas", -1);
    struct gtm_buf count = {0};

    if (replicas >= 0)
        gtm_buf_add_i64(&count, replicas);
    ctl_line(out, 32, "  %c %-8s%-13s%5s  %s%s", binds ? '*' : ' ',
             gtm_json_str(reason, "kind", "?"), gtm_json_str(reason, "word", "?"),
             count.data != NULL ? count.data : "-", ctl_text(reason, "text"),
             gtm_json_bool(reason, "advice", false) ? " (dry run only)" : "");
    gtm_buf_fini(&count);
}

static void add_region_why(struct gtm_buf *out, const struct gtm_json *r)
{
    int64_t minimum = gtm_json_i64(r, "floor", -1), warm = gtm_json_i64(r, "warm_floor", 0);
    struct gtm_buf line = {0};

    if (minimum < 0)
        gtm_buf_adds(&line, "no minimum");
    else
        gtm_buf_addf(&line, "minimum %" PRId64 ", decided by %s", minimum,
                     gtm_json_str(r, "binds", "?"));
    if (warm > 0)
        gtm_buf_addf(&line, "; %" PRId64 " are to be kept warm", warm);
    if (ctl_has(r, "binds", "ceiling"))
        gtm_buf_addf(&line, "; needed %" PRId64, gtm_json_i64(r, "needed", 0));
    ctl_line(out, 2, "%s: %s", gtm_json_str(r, "region", "?"), line.data != NULL ? line.data : "");
    EACH_ITEM(e, gtm_json_get(r, "reasons"))
        add_reason(out, e, ctl_has(e, "text", gtm_json_str(r, "why", "?")));
    gtm_buf_clear(&line);
    EACH_ITEM(a, gtm_json_get(r, "after_loss"))
        gtm_buf_addf(&line, "%s%s %" PRId64, line.len > 0 ? ", " : "", gtm_json_key(a),
                     gtm_json_as_i64(a, 0));
    if (line.len > 0)
        ctl_line(out, 6, "    minimum at once, if a region is lost: %s", line.data);
    gtm_buf_fini(&line);
}

void ctl_print_fleet_why(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *fleet)
{
    (void)ctl;
    add_heading(out, fleet);
    EACH_ITEM(r, gtm_json_get(fleet, "regions")) {
        gtm_buf_addc(out, '\n');
        add_region_why(out, r);
    }
}

/* --- start, pause, stop, scale --- */

void ctl_preview_fleet_change(const struct ctl *ctl, struct gtm_buf *out,
                              const struct gtm_json *item)
{
    (void)ctl;
    (void)out;
    ctl_hint("%s", gtm_json_str(item, "means", "?"));
}

void ctl_print_fleet_change(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_line(out, 2, "%s", gtm_json_str(item, "means", "?"));
    gtm_buf_adds(out, ctl->dry_run ? "(dry run: nothing was changed)\n" : "");
}

int ctl_fleet_scale_body(struct ctl *ctl, struct gtm_json *body)
{
    const char *text = ctl->min != NULL ? ctl->min : "0";
    long min = strtol(text, NULL, 10);

    if ((ctl->min != NULL) + ctl->max + ctl->clear != 1 || (ctl->clear && ctl->for_ms > 0))
        return ctl_fail(CTL_USAGE,
                        "give --min N or --max (for an hour, or with --for TIME), or give --clear");
    if (text[0] == '\0' || text[strspn(text, "0123456789")] != '\0' || min > REPLICAS_MAX)
        return ctl_fail(CTL_USAGE, "--min takes a number of replicas from 0 to %d, not '%s'",
                        REPLICAS_MAX, text);
    if (!ctl->clear && ctl->for_ms == 0)
        ctl->for_ms = SCALE_FOR_MS;
    ctl_add_until(ctl, body);
    if (ctl->min != NULL)
        gtm_json_add_i64(body, "min", min);
    else
        gtm_json_add_bool(body, ctl->max ? "max" : "clear", true);
    if (ctl->region != NULL)
        gtm_json_add_str(body, "region", ctl->region);
    return CTL_OK;
}
