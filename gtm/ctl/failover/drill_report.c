/* SPDX-License-Identifier: Apache-2.0
 *
 * See drill_report.h. The most important sections come first, since a reader may stop anywhere.
 */
#include "gtm/ctl/failover/drill_report.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/ctl/failover/document.h"
#include "gtm/ctl/reply.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define BYTES   CTL_DRILL_TEXT_BYTES
#define UNKNOWN "unknown"
#define ABORT   "gtmctl drill abort"

/* ---- fields as text ---- */

/* 0: there is none. */
static int64_t time_ms(const struct gtm_json *object, const char *key)
{
    int64_t wall_ms = 0;

    return gtm_time_parse(ctl_text(object, key), &wall_ms) == GTM_OK ? wall_ms : 0;
}

const char *ctl_drill_time(const struct gtm_json *object, const char *key, char out[BYTES])
{
    char text[GTM_TIME_TEXT_BYTES];

    if (time_ms(object, key) == 0)
        return "-";
    gtm_time_format(time_ms(object, key), text);
    snprintf(out, BYTES, "%.10s %.8s", text, text + strlen("2026-12-15T"));
    return out;
}

/* Rounded up: what missed its target must not read as if it had met it. */
static const char *format_figure(double value, const char *unit, const char *none, char out[BYTES])
{
    if (value < 0)
        return none;
    if (strcmp(unit, "bytes") == 0)
        return ctl_size(value, out);
    if (strcmp(unit, "ms") != 0)
        snprintf(out, BYTES, "%.10g %.14s", value, unit);
    else if (value >= 60000)
        return ctl_took(ceil(value / 1000), out);
    else if (value >= 1000)
        snprintf(out, BYTES, "%g s", ceil(value / 10) / 100);
    else
        snprintf(out, BYTES, "%g ms", value < 10 ? ceil(value * 10) / 10 : ceil(value));
    return out;
}

const char *ctl_drill_ms(const struct gtm_json *object, const char *key, const char *none,
                         char out[BYTES])
{
    return format_figure(gtm_json_num(object, key, -1), "ms", none, out);
}

static const char *format_interval(double from, double to, const char *unit, char out[BYTES])
{
    char low[BYTES], high[BYTES];

    if (to < 0 || from < 0 || from >= to)
        return format_figure(to, unit, UNKNOWN, out);
    snprintf(out, BYTES, "%.32s to %.32s", format_figure(from, unit, "", low),
             format_figure(to, unit, "", high));
    return out;
}

static const char *outage_of(const struct gtm_json *object, char out[BYTES])
{
    const struct gtm_json *outage = gtm_json_get(object, "outage_ms");

    return format_interval(gtm_json_num(outage, "from", -1), gtm_json_num(outage, "to", -1), "ms",
                           out);
}

static const char *count_of(const struct gtm_json *object, const char *key, char out[BYTES])
{
    double count = gtm_json_num(object, key, -1);

    snprintf(out, BYTES, "%.15g", count);
    return count < 0 ? UNKNOWN : out;
}

static const char *result_of(const struct gtm_json *object, const char *yes, const char *no)
{
    const struct gtm_json *ok = gtm_json_get(object, "ok");

    return gtm_json_type(ok) != GTM_JSON_BOOL ? UNKNOWN : gtm_json_as_bool(ok, false) ? yes : no;
}

/* ---- what was measured ---- */

const char *ctl_drill_pending_check(const struct gtm_json *report)
{
    EACH_ITEM(c, gtm_json_get(report, "checks"))
        if (gtm_json_type(gtm_json_get(c, "ok")) != GTM_JSON_BOOL)
            return ctl_text(c, "text");
    return NULL;
}

static void add_title(struct ctl_doc *doc, const struct gtm_json *r, bool runs, bool changed)
{
    const char *outcome = gtm_json_str(r, "outcome", NULL), *verdict = ctl_text(r, "verdict");

    if (changed)
        ctl_doc_title(doc, "CHANGED", "this is not the report that gtm wrote; its SHA-256 differs");
    else if (runs)
        ctl_doc_title(doc, "RUNNING", verdict[0] ? verdict : "no check has failed so far");
    else if (outcome != NULL || ctl_text(r, "id")[0] != 0)
        ctl_doc_title(doc, outcome != NULL ? outcome : "INCONCLUSIVE", verdict);
    else if (ctl_drill_pending_check(r) != NULL)
        ctl_doc_title(doc, "WAITING", ctl_drill_pending_check(r));
    else
        ctl_doc_title(doc, "READY", "the precheck has found no problem");
}

static void add_head(struct ctl_doc *doc, const struct gtm_json *r, bool changed)
{
    const char *id = ctl_text(r, "id"), *region = ctl_text(r, "region");
    const char *outcome = gtm_json_str(r, "outcome", NULL), *waits = ctl_text(r, "waits");
    bool runs = id[0] != 0 && time_ms(r, "ended") == 0;
    char began[BYTES];

    add_title(doc, r, runs, changed);
    if (id[0] == 0)
        ctl_doc_text(doc, "Drill %s, level %s%s%s. A dry run: nothing was changed.",
                     ctl_text(r, "drill"), ctl_text(r, "level"), region[0] ? ", region " : "",
                     region);
    else
        ctl_doc_text(doc, "Drill %s, level %s%s%s, %s UTC. Report %s.", ctl_text(r, "drill"),
                     ctl_text(r, "level"), region[0] ? ", region " : "", region,
                     ctl_drill_time(r, "began", began), id);
    if (!runs)
        return;
    ctl_doc_text(doc, "The drill is at step %s%s%s%s%s.", ctl_text(r, "step"),
                 outcome != NULL ? " and will end as " : "", outcome != NULL ? outcome : "",
                 waits[0] ? ": " : "", waits);
    if (outcome == NULL && strstr(waits, ABORT) == NULL)
        ctl_doc_text(doc, "To stop it: " ABORT);
}

static void add_measures(struct ctl_doc *doc, const struct gtm_json *r)
{
    bool forecasts = false;
    char text[BYTES];

    EACH_ITEM(m, gtm_json_get(r, "measures"))
        forecasts |= gtm_json_num(m, "forecast", -1) >= 0;
    if (gtm_json_first(gtm_json_get(r, "measures")) == NULL)
        return;
    ctl_doc_heading(doc, "Target and actual");
    ctl_doc_table(doc, forecasts ? "Measure|Target|Actual|Forecast|Result"
                                 : "Measure|Target|Actual|Result");
    EACH_ITEM(m, gtm_json_get(r, "measures")) {
        const char *unit = ctl_text(m, "unit");
        double target = gtm_json_num(m, "target", -1);
        ctl_doc_row(doc);
        ctl_doc_cell(doc, ctl_text(m, "what"));
        ctl_doc_cell(doc, format_figure(target, unit, "-", text));
        ctl_doc_cell(doc, format_interval(gtm_json_num(m, "at_least", -1),
                                          gtm_json_num(m, "actual", -1), unit, text));
        if (forecasts)
            ctl_doc_cell(doc, format_figure(gtm_json_num(m, "forecast", -1), unit, "-", text));
        ctl_doc_cell(doc, target < 0 ? "-" : result_of(m, "met", "MISSED"));
    }
}

static void add_timeline(struct ctl_doc *doc, const struct gtm_json *r)
{
    double whole_ms = 0, at_ms = 0;
    char text[BYTES];

    EACH_ITEM(s, gtm_json_get(r, "timeline"))
        whole_ms += fmax(gtm_json_num(s, "took_ms", 0), 0);
    if (gtm_json_first(gtm_json_get(r, "timeline")) == NULL || ctl_text(r, "id")[0] == 0)
        return;
    ctl_doc_heading(doc, "Timeline");
    ctl_doc_table(doc, "Step|Began|Took|Found");
    EACH_ITEM(s, gtm_json_get(r, "timeline")) {
        double took_ms = fmax(gtm_json_num(s, "took_ms", 0), 0);
        const char *began = ctl_drill_time(s, "began", text), *day_ends = strchr(began, ' ');
        ctl_doc_row(doc);
        ctl_doc_cell(doc, ctl_text(s, "step"));
        ctl_doc_cell(doc, day_ends != NULL ? day_ends + 1 : began);
        ctl_doc_cell(doc, ctl_drill_ms(s, "took_ms", "-", text));
        ctl_doc_cell(doc, ctl_text(s, "found"));
        ctl_doc_bar(doc, at_ms / fmax(whole_ms, 1), (at_ms + took_ms) / fmax(whole_ms, 1));
        at_ms += took_ms;
    }
}

static void add_checks(struct ctl_doc *doc, const struct gtm_json *r)
{
    if (gtm_json_first(gtm_json_get(r, "checks")) == NULL)
        return;
    ctl_doc_heading(doc, "Checks");
    ctl_doc_table(doc, "Step|Check|Result|Found");
    EACH_ITEM(c, gtm_json_get(r, "checks")) {
        ctl_doc_row(doc);
        ctl_doc_cell(doc, ctl_text(c, "step"));
        ctl_doc_cell(doc, ctl_text(c, "name"));
        ctl_doc_cell(doc, result_of(c, "passed", "FAILED"));
        ctl_doc_cell(doc, ctl_text(c, "text"));
    }
}

static void add_vantage(struct ctl_doc *doc, const char *phase, const struct gtm_json *v)
{
    struct gtm_buf by = {0};
    char text[BYTES], other[BYTES];

    ctl_doc_row(doc);
    ctl_doc_cell(doc, phase);
    if (gtm_json_bool(v, "resolver", false))
        ctl_doc_cellf(doc, "%s via resolver", ctl_text(v, "node"));
    else
        ctl_doc_cellf(doc, "%s for %s", ctl_text(v, "node"), ctl_text(v, "region"));
    ctl_doc_cellf(doc, "%s of %s", count_of(v, "failed", text), count_of(v, "requests", other));
    ctl_doc_cell(doc, outage_of(v, text));
    ctl_doc_cell(doc, ctl_drill_ms(v, "p50_ms", UNKNOWN, text));
    ctl_doc_cell(doc, ctl_drill_ms(v, "worst_ms", UNKNOWN, text));
    EACH_ITEM(region, gtm_json_get(v, "answered_by"))
        gtm_buf_addf(&by, "%s%s %.15g", by.len > 0 ? ", " : "",
                     gtm_json_key(region) != NULL ? gtm_json_key(region) : "?",
                     gtm_json_as_num(region, 0));
    if (ctl_text(v, "last_error")[0] != 0)
        gtm_buf_addf(&by, "%slast error: %s", by.len > 0 ? "; " : "", ctl_text(v, "last_error"));
    ctl_doc_cell(doc, by.data != NULL ? by.data : "");
    doc->out.failed |= by.failed;
    gtm_buf_fini(&by);
}

/* What the table of vantages cannot show. */
static void add_caveats(struct ctl_doc *doc, const struct gtm_json *probes)
{
    const struct gtm_json *tail = gtm_json_get(probes, "tail");
    const char *of = ctl_text(tail, "of");
    char text[BYTES];

    if (gtm_json_bool(probes, "unanswered", false))
        ctl_doc_text(
            doc, "A synthetic probe still had no response at the end, so its outage continued.");
    if (!gtm_json_bool(probes, "whole", true))
        ctl_doc_text(doc,
                     "A probe started late or stopped reporting, so an outage may be missing.");
    if (gtm_json_num(tail, "share", 0) > 0)
        ctl_doc_text(doc, "After the TTL the region still had %.1f %% of its %s, for %s%s.",
                     gtm_json_num(tail, "share", 0) * 100,
                     strcmp(of, "requests_per_s") == 0 ? "requests" : of,
                     ctl_drill_ms(tail, "for_ms", "an unknown time", text),
                     gtm_json_bool(tail, "goes_on", false) ? ", until users came back" : "");
    else if (gtm_json_num(tail, "share", -1) == 0)
        ctl_doc_text(doc, "After the TTL, load reports showed no users left in the region.");
}

static void add_probes(struct ctl_doc *doc, const struct gtm_json *probes)
{
    char every[BYTES], failed[BYTES], requests[BYTES], outage[BYTES];
    struct gtm_buf names = {0};

    if (gtm_json_type(probes) != GTM_JSON_OBJECT)
        return;
    ctl_doc_heading(doc, "What synthetic probes saw");
    ctl_doc_text(
        doc, "The probes requested %s every %s; %s of %s requests failed. Longest outage: %s.",
        ctl_join(&names, gtm_json_get(probes, "names")),
        ctl_drill_ms(probes, "interval_ms", "?", every), count_of(probes, "failed", failed),
        count_of(probes, "requests", requests), outage_of(probes, outage));
    gtm_buf_fini(&names);
    add_caveats(doc, probes);
    ctl_doc_table(doc, "Step|Probed from|Failed|Outage|Median|Worst|Answered by");
    EACH_ITEM(phase, gtm_json_get(probes, "phases")) {
        EACH_ITEM(v, gtm_json_get(phase, "vantages"))
            add_vantage(doc, ctl_text(phase, "phase"), v);
    }
}

/* ---- tables of parts ---- */

/* Returns the length of a key without its unit: 6 for "outage_ms", whose unit is "ms". */
static size_t stem_of(const char *key, const char **ret_unit)
{
    const char *last = strrchr(key, '_');

    *ret_unit = last != NULL && (!strcmp(last, "_ms") || !strcmp(last, "_bytes")) ? last + 1 : NULL;
    return *ret_unit != NULL ? (size_t)(last - key) : strlen(key);
}

static void add_value(struct ctl_doc *doc, const struct gtm_json *value, const char *unit)
{
    char text[BYTES];

    if (unit != NULL)
        ctl_doc_cell(doc, format_figure(gtm_json_as_num(value, -1), unit, UNKNOWN, text));
    else if (gtm_json_type(value) == GTM_JSON_NUMBER)
        ctl_doc_cellf(doc, "%.15g", gtm_json_as_num(value, 0));
    else if (gtm_json_type(value) == GTM_JSON_BOOL)
        ctl_doc_cell(doc, gtm_json_as_bool(value, false) ? "yes" : "no");
    else
        ctl_doc_cell(doc, gtm_json_as_str(value) != NULL ? gtm_json_as_str(value) : "-");
}

/* Its first row says which columns it has. */
static void add_part_table(struct ctl_doc *doc, const struct gtm_json *table)
{
    const struct gtm_json *first = gtm_json_first(gtm_json_get(table, "rows"));
    const char *unit;
    char title[BYTES];

    if (gtm_json_type(first) != GTM_JSON_OBJECT)
        return;
    ctl_doc_heading(doc, ctl_text(table, "title"));
    ctl_doc_table(doc, "");
    EACH_ITEM(c, first) {
        snprintf(title, sizeof(title), "%.*s", (int)stem_of(gtm_json_key(c), &unit),
                 gtm_json_key(c));
        for (char *at = title; (at = strchr(at, '_')) != NULL;)
            *at = ' ';
        if (title[0] >= 'a' && title[0] <= 'z')
            title[0] = (char)(title[0] - 'a' + 'A');
        ctl_doc_cell(doc, title);
    }
    EACH_ITEM(row, gtm_json_get(table, "rows")) {
        size_t columns = 0;
        ctl_doc_row(doc);
        for (const struct gtm_json *c = gtm_json_first(first);
             c != NULL && columns++ < CTL_COLUMNS_MAX; c = gtm_json_next(c)) {
            stem_of(gtm_json_key(c), &unit);
            add_value(doc, gtm_json_get(row, gtm_json_key(c)), unit);
        }
    }
}

/* ---- earlier runs, the record, and signatures ---- */

static void add_last_runs(struct ctl_doc *doc, const struct gtm_json *r)
{
    char text[BYTES];

    ctl_doc_heading(doc, "Runs before this one");
    if (gtm_json_first(gtm_json_get(r, "last_runs")) == NULL)
        ctl_doc_text(doc, "None.");
    ctl_doc_table(doc, "Began|Outcome|Region|Outage|Target|Report");
    EACH_ITEM(run, gtm_json_get(r, "last_runs")) {
        ctl_doc_row(doc);
        ctl_doc_cell(doc, ctl_drill_time(run, "began", text));
        ctl_doc_cell(doc, ctl_text(run, "outcome"));
        ctl_doc_cell(doc, ctl_text(run, "region"));
        ctl_doc_cell(doc, ctl_drill_ms(run, "outage_ms", "-", text));
        ctl_doc_cell(doc, ctl_drill_ms(run, "target_ms", "-", text));
        ctl_doc_cell(doc, ctl_text(run, "id"));
    }
}

static void add_fact(struct ctl_doc *doc, const char *name, const char *value)
{
    ctl_doc_row(doc);
    ctl_doc_cell(doc, name);
    ctl_doc_cell(doc, value[0] != 0 ? value : "-");
}

static void add_record(struct ctl_doc *doc, const struct gtm_json *r)
{
    char *config = gtm_json_print(gtm_json_get(r, "config"), false);
    struct gtm_buf names = {0};
    char text[BYTES];

    ctl_doc_heading(doc, "Record (times are UTC)");
    ctl_doc_table(doc, "");
    add_fact(doc, "Report", ctl_text(r, "id"));
    add_fact(doc, "Drill", ctl_text(r, "drill"));
    add_fact(doc, "Level", ctl_text(r, "level"));
    add_fact(doc, "Plan", ctl_text(r, "plan"));
    if (gtm_json_bool(r, "own_plan", false))
        add_fact(doc, "Plan's version", ctl_text(gtm_json_pointer(r, "/parts/plan"), "version"));
    add_fact(doc, "Region", ctl_text(r, "region"));
    add_fact(doc, "Names probed", ctl_join(&names, gtm_json_pointer(r, "/scouts/names")));
    add_fact(doc, "Scheduled for", ctl_drill_time(r, "scheduled", text));
    add_fact(doc, "Started by", ctl_text(r, "by"));
    add_fact(doc, "Reason", ctl_text(r, "reason"));
    add_fact(doc, "Began", ctl_drill_time(r, "began", text));
    add_fact(doc, "Ended", ctl_drill_time(r, "ended", text));
    add_fact(doc, "Duration",
             format_figure((double)(time_ms(r, "ended") - time_ms(r, "began")), "ms", "-", text));
    add_fact(doc, "Next due", ctl_drill_time(r, "next_due", text));
    add_fact(doc, "Version of gtm", ctl_text(r, "version"));
    add_fact(doc, "Configuration", config != NULL ? config : "");
    add_fact(doc, "Configuration's SHA-256", ctl_text(r, "config_sha256"));
    add_fact(doc, "Report's SHA-256", ctl_text(r, "sha256"));
    gtm_buf_fini(&names);
    gtm_free(config);
}

static void add_note(struct ctl_doc *doc, const struct gtm_json *note, bool valid)
{
    static const char *const keys[] = {"severity", "owner", "due", "repeat"};
    bool signature = ctl_has(note, "kind", "signature"), more = false;
    struct gtm_buf all = {0};
    char text[BYTES];

    ctl_doc_row(doc);
    ctl_doc_cell(doc, !valid ? "VOID" : signature ? "signed" : "note");
    ctl_doc_cell(doc, ctl_drill_time(note, "at", text));
    ctl_doc_cellf(doc, "%s (%s)", ctl_text(note, "by"), ctl_text(note, "role"));
    gtm_buf_addf(&all, "%s%s",
                 valid ? "" : "This entry belongs to a different version of the report. ",
                 ctl_text(note, "text"));
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (ctl_text(note, keys[i])[0] == 0)
            continue;
        gtm_buf_addf(&all, "%s%s %s", more ? ", " : " (", keys[i], ctl_text(note, keys[i]));
        more = true;
    }
    ctl_doc_cellf(doc, "%s%s", all.data != NULL ? all.data : "", more ? ")" : "");
    doc->out.failed |= all.failed;
    gtm_buf_fini(&all);
}

static void add_notes(struct ctl_doc *doc, const struct gtm_json *r, bool changed)
{
    bool is_signed = false;

    ctl_doc_heading(doc, "Findings and sign-off");
    ctl_doc_table(doc, "Entry|At|By|Text");
    EACH_ITEM(note, gtm_json_get(r, "notes")) {
        bool valid = !changed && ctl_text(r, "sha256")[0] != 0 && ctl_same(note, r, "sha256");
        is_signed |= valid && ctl_has(note, "kind", "signature");
        add_note(doc, note, valid);
    }
    if (gtm_json_type(gtm_json_get(r, "notes")) != GTM_JSON_ARRAY)
        ctl_doc_text(doc, "Notes and signatures cannot be read; the audit log has them.");
    else if (!is_signed)
        ctl_doc_text(doc, "Nobody has signed this report.");
}

void ctl_drill_render(const struct ctl *ctl, const struct gtm_json *report, bool changed,
                      struct gtm_buf *ret)
{
    struct ctl_doc doc = {.ctl = ctl};

    add_head(&doc, report, changed);
    add_measures(&doc, report);
    add_timeline(&doc, report);
    add_checks(&doc, report);
    add_probes(&doc, gtm_json_get(report, "scouts"));
    EACH_ITEM(part, gtm_json_get(report, "parts")) {
        EACH_ITEM(table, gtm_json_get(part, "tables"))
            add_part_table(&doc, table);
    }
    if (time_ms(report, "ended") != 0)
        add_last_runs(&doc, report);
    if (gtm_json_first(gtm_json_get(report, "not_exercised")) != NULL) {
        ctl_doc_heading(&doc, "Not exercised");
        ctl_doc_list(&doc, gtm_json_get(report, "not_exercised"));
    }
    if (time_ms(report, "ended") != 0 && ctl_text(report, "id")[0] != 0) {
        add_record(&doc, report);
        add_notes(&doc, report, changed);
    }
    ctl_doc_end(&doc, ret);
}

void ctl_drill_render_short(const struct ctl *ctl, const struct gtm_json *report,
                            struct gtm_buf *ret)
{
    const struct gtm_json *probes = gtm_json_get(report, "scouts");
    size_t untested = gtm_json_count(gtm_json_get(report, "not_exercised"));
    struct ctl_doc doc = {.ctl = ctl};
    char failed[BYTES], requests[BYTES];

    add_title(&doc, report, false, false);
    if (gtm_json_type(probes) == GTM_JSON_OBJECT) {
        ctl_doc_text(&doc, "Synthetic probes sent %s requests, of which %s failed.",
                     count_of(probes, "requests", requests), count_of(probes, "failed", failed));
        add_caveats(&doc, probes);
    }
    ctl_doc_text(&doc, "Full report%s: gtmctl drill report %s",
                 untested > 0 ? ", with what was not tested" : "", ctl_text(report, "id"));
    ctl_doc_end(&doc, ret);
}

bool ctl_drill_sha256(const struct gtm_json *report, char ret_hex[GTM_SHA256_HEX_BYTES])
{
    struct gtm_json *stored = gtm_json_copy(report);
    char *text = gtm_json_take(gtm_json_without(gtm_json_without(stored, "sha256"), "notes"));
    bool ok = text != NULL && gtm_sha256_hex(text, strlen(text), ret_hex);

    gtm_free(text);
    return ok;
}
