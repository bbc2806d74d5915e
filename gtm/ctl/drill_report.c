/* SPDX-License-Identifier: Apache-2.0
 *
 * See drill_report.h. The most important sections come first, since a reader may stop anywhere.
 */
#include "gtm/ctl/drill_report.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/base/timetext.h"
#include "gtm/ctl/paper.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define BYTES   CTL_DRILL_TEXT_BYTES
#define UNKNOWN "unknown"
#define ABORT   "gtmctl drill abort"

/* ---- fields as text ---- */

static const char *text_of(const struct gtm_json *object, const char *key)
{
    return gtm_json_str(object, key, "");
}

static const struct gtm_json *first_of(const struct gtm_json *object, const char *key)
{
    return gtm_json_first(gtm_json_get(object, key));
}

/* 0: there is none. */
static int64_t time_ms(const struct gtm_json *object, const char *key)
{
    int64_t wall_ms = 0;

    return gtm_time_parse(text_of(object, key), &wall_ms) == GTM_OK ? wall_ms : 0;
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
static const char *figure(double value, const char *unit, const char *none, char out[BYTES])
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
    return figure(gtm_json_num(object, key, -1), "ms", none, out);
}

static const char *interval(double from, double to, const char *unit, char out[BYTES])
{
    char low[BYTES], high[BYTES];

    if (to < 0 || from < 0 || from >= to)
        return figure(to, unit, UNKNOWN, out);
    snprintf(out, BYTES, "%.32s to %.32s", figure(from, unit, "", low), figure(to, unit, "", high));
    return out;
}

static const char *outage_of(const struct gtm_json *object, char out[BYTES])
{
    const struct gtm_json *outage = gtm_json_get(object, "outage_ms");

    return interval(gtm_json_num(outage, "from", -1), gtm_json_num(outage, "to", -1), "ms", out);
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

const char *ctl_drill_unknown(const struct gtm_json *report)
{
    for (const struct gtm_json *c = first_of(report, "checks"); c != NULL; c = gtm_json_next(c))
        if (gtm_json_type(gtm_json_get(c, "ok")) != GTM_JSON_BOOL)
            return text_of(c, "text");
    return NULL;
}

static void add_title(struct ctl_paper *p, const struct gtm_json *r, bool runs, bool changed)
{
    const char *outcome = gtm_json_str(r, "outcome", NULL), *verdict = text_of(r, "verdict");

    if (changed)
        ctl_paper_title(p, "CHANGED", "this is not the report that gtm wrote; its SHA-256 differs");
    else if (runs)
        ctl_paper_title(p, "RUNNING", verdict[0] ? verdict : "no check has failed so far");
    else if (outcome != NULL || text_of(r, "id")[0] != 0)
        ctl_paper_title(p, outcome != NULL ? outcome : "INCONCLUSIVE", verdict);
    else if (ctl_drill_unknown(r) != NULL)
        ctl_paper_title(p, "WAITING", ctl_drill_unknown(r));
    else
        ctl_paper_title(p, "READY", "the precheck has found no problem");
}

static void add_head(struct ctl_paper *p, const struct gtm_json *r, bool changed)
{
    const char *id = text_of(r, "id"), *region = text_of(r, "region");
    const char *outcome = gtm_json_str(r, "outcome", NULL), *waits = text_of(r, "waits");
    bool runs = id[0] != 0 && time_ms(r, "ended") == 0;
    char began[BYTES];

    add_title(p, r, runs, changed);
    if (id[0] == 0)
        ctl_paper_text(p, "Drill %s, level %s%s%s. A dry run: nothing was changed.",
                       text_of(r, "drill"), text_of(r, "level"), region[0] ? ", region " : "",
                       region);
    else
        ctl_paper_text(p, "Drill %s, level %s%s%s, %s UTC. Report %s.", text_of(r, "drill"),
                       text_of(r, "level"), region[0] ? ", region " : "", region,
                       ctl_drill_time(r, "began", began), id);
    if (!runs)
        return;
    ctl_paper_text(p, "The drill is at step %s%s%s%s%s.", text_of(r, "step"),
                   outcome != NULL ? " and will end as " : "", outcome != NULL ? outcome : "",
                   waits[0] ? ": " : "", waits);
    if (outcome == NULL && strstr(waits, ABORT) == NULL)
        ctl_paper_text(p, "To stop it: " ABORT);
}

static void add_measures(struct ctl_paper *p, const struct gtm_json *r)
{
    bool forecasts = false;
    char text[BYTES];

    for (const struct gtm_json *m = first_of(r, "measures"); m != NULL; m = gtm_json_next(m))
        forecasts |= gtm_json_num(m, "forecast", -1) >= 0;
    if (first_of(r, "measures") == NULL)
        return;
    ctl_paper_heading(p, "Target and actual");
    ctl_paper_table(p, forecasts ? "Measure|Target|Actual|Forecast|Result"
                                 : "Measure|Target|Actual|Result");
    for (const struct gtm_json *m = first_of(r, "measures"); m != NULL; m = gtm_json_next(m)) {
        const char *unit = text_of(m, "unit");
        double target = gtm_json_num(m, "target", -1);
        ctl_paper_row(p);
        ctl_paper_cell(p, text_of(m, "what"));
        ctl_paper_cell(p, figure(target, unit, "-", text));
        ctl_paper_cell(p, interval(gtm_json_num(m, "at_least", -1), gtm_json_num(m, "actual", -1),
                                   unit, text));
        if (forecasts)
            ctl_paper_cell(p, figure(gtm_json_num(m, "forecast", -1), unit, "-", text));
        ctl_paper_cell(p, target < 0 ? "-" : result_of(m, "met", "MISSED"));
    }
}

static void add_timeline(struct ctl_paper *p, const struct gtm_json *r)
{
    double whole_ms = 0, at_ms = 0;
    char text[BYTES];

    for (const struct gtm_json *s = first_of(r, "timeline"); s != NULL; s = gtm_json_next(s))
        whole_ms += fmax(gtm_json_num(s, "took_ms", 0), 0);
    if (first_of(r, "timeline") == NULL || text_of(r, "id")[0] == 0)
        return;
    ctl_paper_heading(p, "Timeline");
    ctl_paper_table(p, "Step|Began|Took|Found");
    for (const struct gtm_json *s = first_of(r, "timeline"); s != NULL; s = gtm_json_next(s)) {
        double took_ms = fmax(gtm_json_num(s, "took_ms", 0), 0);
        const char *began = ctl_drill_time(s, "began", text), *day_ends = strchr(began, ' ');
        ctl_paper_row(p);
        ctl_paper_cell(p, text_of(s, "step"));
        ctl_paper_cell(p, day_ends != NULL ? day_ends + 1 : began);
        ctl_paper_cell(p, ctl_drill_ms(s, "took_ms", "-", text));
        ctl_paper_cell(p, text_of(s, "found"));
        ctl_paper_bar(p, at_ms / fmax(whole_ms, 1), (at_ms + took_ms) / fmax(whole_ms, 1));
        at_ms += took_ms;
    }
}

static void add_checks(struct ctl_paper *p, const struct gtm_json *r)
{
    if (first_of(r, "checks") == NULL)
        return;
    ctl_paper_heading(p, "Checks");
    ctl_paper_table(p, "Step|Check|Result|Found");
    for (const struct gtm_json *c = first_of(r, "checks"); c != NULL; c = gtm_json_next(c)) {
        ctl_paper_row(p);
        ctl_paper_cell(p, text_of(c, "step"));
        ctl_paper_cell(p, text_of(c, "name"));
        ctl_paper_cell(p, result_of(c, "passed", "FAILED"));
        ctl_paper_cell(p, text_of(c, "text"));
    }
}

static void add_vantage(struct ctl_paper *p, const char *phase, const struct gtm_json *v)
{
    struct gtm_buf by = {0};
    char text[BYTES], other[BYTES];

    ctl_paper_row(p);
    ctl_paper_cell(p, phase);
    if (gtm_json_bool(v, "resolver", false))
        ctl_paper_cellf(p, "%s via resolver", text_of(v, "node"));
    else
        ctl_paper_cellf(p, "%s for %s", text_of(v, "node"), text_of(v, "region"));
    ctl_paper_cellf(p, "%s of %s", count_of(v, "failed", text), count_of(v, "requests", other));
    ctl_paper_cell(p, outage_of(v, text));
    ctl_paper_cell(p, ctl_drill_ms(v, "p50_ms", UNKNOWN, text));
    ctl_paper_cell(p, ctl_drill_ms(v, "worst_ms", UNKNOWN, text));
    for (const struct gtm_json *region = first_of(v, "answered_by"); region != NULL;
         region = gtm_json_next(region))
        gtm_buf_addf(&by, "%s%s %.15g", by.len > 0 ? ", " : "",
                     gtm_json_key(region) != NULL ? gtm_json_key(region) : "?",
                     gtm_json_as_num(region, 0));
    if (text_of(v, "last_error")[0] != 0)
        gtm_buf_addf(&by, "%slast error: %s", by.len > 0 ? "; " : "", text_of(v, "last_error"));
    ctl_paper_cell(p, by.data != NULL ? by.data : "");
    p->out.failed |= by.failed;
    gtm_buf_fini(&by);
}

/* What the table of vantages cannot show. */
static void add_doubts(struct ctl_paper *p, const struct gtm_json *scouts)
{
    const struct gtm_json *tail = gtm_json_get(scouts, "tail");
    const char *of = text_of(tail, "of");
    char text[BYTES];

    if (gtm_json_bool(scouts, "unanswered", false))
        ctl_paper_text(
            p, "A synthetic probe still had no response at the end, so its outage continued.");
    if (!gtm_json_bool(scouts, "whole", true))
        ctl_paper_text(p,
                       "A probe started late or stopped reporting, so an outage may be missing.");
    if (gtm_json_num(tail, "share", 0) > 0)
        ctl_paper_text(p, "After the TTL the region still had %.1f %% of its %s, for %s%s.",
                       gtm_json_num(tail, "share", 0) * 100,
                       strcmp(of, "requests_per_s") == 0 ? "requests" : of,
                       ctl_drill_ms(tail, "for_ms", "an unknown time", text),
                       gtm_json_bool(tail, "goes_on", false) ? ", until users came back" : "");
    else if (gtm_json_num(tail, "share", -1) == 0)
        ctl_paper_text(p, "After the TTL, load reports showed no users left in the region.");
}

static void add_scouts(struct ctl_paper *p, const struct gtm_json *scouts)
{
    char every[BYTES], failed[BYTES], requests[BYTES], outage[BYTES];
    struct gtm_buf names = {0};

    if (gtm_json_type(scouts) != GTM_JSON_OBJECT)
        return;
    ctl_paper_heading(p, "What synthetic probes saw");
    ctl_paper_text(
        p, "The probes requested %s every %s; %s of %s requests failed. Longest outage: %s.",
        ctl_join(&names, gtm_json_get(scouts, "names")),
        ctl_drill_ms(scouts, "interval_ms", "?", every), count_of(scouts, "failed", failed),
        count_of(scouts, "requests", requests), outage_of(scouts, outage));
    gtm_buf_fini(&names);
    add_doubts(p, scouts);
    ctl_paper_table(p, "Step|Vantage|Failed|Outage|Median|Worst|Answered by");
    for (const struct gtm_json *phase = first_of(scouts, "phases"); phase != NULL;
         phase = gtm_json_next(phase)) {
        for (const struct gtm_json *v = first_of(phase, "vantages"); v != NULL;
             v = gtm_json_next(v))
            add_vantage(p, text_of(phase, "phase"), v);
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

static void add_value(struct ctl_paper *p, const struct gtm_json *value, const char *unit)
{
    char text[BYTES];

    if (unit != NULL)
        ctl_paper_cell(p, figure(gtm_json_as_num(value, -1), unit, UNKNOWN, text));
    else if (gtm_json_type(value) == GTM_JSON_NUMBER)
        ctl_paper_cellf(p, "%.15g", gtm_json_as_num(value, 0));
    else if (gtm_json_type(value) == GTM_JSON_BOOL)
        ctl_paper_cell(p, gtm_json_as_bool(value, false) ? "yes" : "no");
    else
        ctl_paper_cell(p, gtm_json_as_str(value) != NULL ? gtm_json_as_str(value) : "-");
}

/* Its first row says which columns it has. */
static void add_part_table(struct ctl_paper *p, const struct gtm_json *table)
{
    const struct gtm_json *first = gtm_json_first(gtm_json_get(table, "rows"));
    const char *unit;
    char title[BYTES];

    if (gtm_json_type(first) != GTM_JSON_OBJECT)
        return;
    ctl_paper_heading(p, text_of(table, "title"));
    ctl_paper_table(p, "");
    for (const struct gtm_json *c = gtm_json_first(first); c != NULL; c = gtm_json_next(c)) {
        snprintf(title, sizeof(title), "%.*s", (int)stem_of(gtm_json_key(c), &unit),
                 gtm_json_key(c));
        for (char *at = title; (at = strchr(at, '_')) != NULL;)
            *at = ' ';
        if (title[0] >= 'a' && title[0] <= 'z')
            title[0] = (char)(title[0] - 'a' + 'A');
        ctl_paper_cell(p, title);
    }
    for (const struct gtm_json *row = first_of(table, "rows"); row != NULL;
         row = gtm_json_next(row)) {
        size_t columns = 0;
        ctl_paper_row(p);
        for (const struct gtm_json *c = gtm_json_first(first);
             c != NULL && columns++ < CTL_COLUMNS_MAX; c = gtm_json_next(c)) {
            stem_of(gtm_json_key(c), &unit);
            add_value(p, gtm_json_get(row, gtm_json_key(c)), unit);
        }
    }
}

/* ---- earlier runs, the record, and signatures ---- */

static void add_last_runs(struct ctl_paper *p, const struct gtm_json *r)
{
    char text[BYTES];

    ctl_paper_heading(p, "Runs before this one");
    if (first_of(r, "last_runs") == NULL)
        ctl_paper_text(p, "None.");
    ctl_paper_table(p, "Began|Outcome|Region|Outage|Target|Report");
    for (const struct gtm_json *run = first_of(r, "last_runs"); run != NULL;
         run = gtm_json_next(run)) {
        ctl_paper_row(p);
        ctl_paper_cell(p, ctl_drill_time(run, "began", text));
        ctl_paper_cell(p, text_of(run, "outcome"));
        ctl_paper_cell(p, text_of(run, "region"));
        ctl_paper_cell(p, ctl_drill_ms(run, "outage_ms", "-", text));
        ctl_paper_cell(p, ctl_drill_ms(run, "target_ms", "-", text));
        ctl_paper_cell(p, text_of(run, "id"));
    }
}

static void add_fact(struct ctl_paper *p, const char *name, const char *value)
{
    ctl_paper_row(p);
    ctl_paper_cell(p, name);
    ctl_paper_cell(p, value[0] != 0 ? value : "-");
}

static void add_record(struct ctl_paper *p, const struct gtm_json *r)
{
    char *config = gtm_json_print(gtm_json_get(r, "config"), false);
    struct gtm_buf names = {0};
    char text[BYTES];

    ctl_paper_heading(p, "Record (times are UTC)");
    ctl_paper_table(p, "");
    add_fact(p, "Report", text_of(r, "id"));
    add_fact(p, "Drill", text_of(r, "drill"));
    add_fact(p, "Level", text_of(r, "level"));
    add_fact(p, "Plan", text_of(r, "plan"));
    if (gtm_json_bool(r, "own_plan", false))
        add_fact(p, "Plan's version", text_of(gtm_json_pointer(r, "/parts/plan"), "version"));
    add_fact(p, "Region", text_of(r, "region"));
    add_fact(p, "Names probed", ctl_join(&names, gtm_json_pointer(r, "/scouts/names")));
    add_fact(p, "Scheduled for", ctl_drill_time(r, "scheduled", text));
    add_fact(p, "Started by", text_of(r, "by"));
    add_fact(p, "Reason", text_of(r, "reason"));
    add_fact(p, "Began", ctl_drill_time(r, "began", text));
    add_fact(p, "Ended", ctl_drill_time(r, "ended", text));
    add_fact(p, "Duration",
             figure((double)(time_ms(r, "ended") - time_ms(r, "began")), "ms", "-", text));
    add_fact(p, "Next due", ctl_drill_time(r, "next_due", text));
    add_fact(p, "Version of gtm", text_of(r, "version"));
    add_fact(p, "Configuration", config != NULL ? config : "");
    add_fact(p, "Configuration's SHA-256", text_of(r, "config_sha256"));
    add_fact(p, "Report's SHA-256", text_of(r, "sha256"));
    gtm_buf_fini(&names);
    gtm_free(config);
}

static void add_note(struct ctl_paper *p, const struct gtm_json *note, bool holds)
{
    static const char *const keys[] = {"severity", "owner", "due", "repeat"};
    bool signature = strcmp(text_of(note, "kind"), "signature") == 0, more = false;
    struct gtm_buf all = {0};
    char text[BYTES];

    ctl_paper_row(p);
    ctl_paper_cell(p, !holds ? "VOID" : signature ? "signed" : "note");
    ctl_paper_cell(p, ctl_drill_time(note, "at", text));
    ctl_paper_cellf(p, "%s (%s)", text_of(note, "by"), text_of(note, "role"));
    gtm_buf_addf(&all, "%s%s",
                 holds ? "" : "This entry belongs to a different version of the report. ",
                 text_of(note, "text"));
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (text_of(note, keys[i])[0] == 0)
            continue;
        gtm_buf_addf(&all, "%s%s %s", more ? ", " : " (", keys[i], text_of(note, keys[i]));
        more = true;
    }
    ctl_paper_cellf(p, "%s%s", all.data != NULL ? all.data : "", more ? ")" : "");
    p->out.failed |= all.failed;
    gtm_buf_fini(&all);
}

static void add_notes(struct ctl_paper *p, const struct gtm_json *r, bool changed)
{
    bool is_signed = false;

    ctl_paper_heading(p, "Findings and sign-off");
    ctl_paper_table(p, "Entry|At|By|Text");
    for (const struct gtm_json *note = first_of(r, "notes"); note != NULL;
         note = gtm_json_next(note)) {
        bool holds = !changed && text_of(r, "sha256")[0] != 0 &&
                     strcmp(text_of(note, "sha256"), text_of(r, "sha256")) == 0;
        is_signed |= holds && strcmp(text_of(note, "kind"), "signature") == 0;
        add_note(p, note, holds);
    }
    if (gtm_json_type(gtm_json_get(r, "notes")) != GTM_JSON_ARRAY)
        ctl_paper_text(p, "Notes and signatures cannot be read; the audit log has them.");
    else if (!is_signed)
        ctl_paper_text(p, "Nobody has signed this report.");
}

void ctl_drill_draw(const struct ctl *ctl, const struct gtm_json *report, bool changed,
                    struct gtm_buf *ret)
{
    struct ctl_paper paper = {.ctl = ctl};

    add_head(&paper, report, changed);
    add_measures(&paper, report);
    add_timeline(&paper, report);
    add_checks(&paper, report);
    add_scouts(&paper, gtm_json_get(report, "scouts"));
    for (const struct gtm_json *part = first_of(report, "parts"); part != NULL;
         part = gtm_json_next(part)) {
        for (const struct gtm_json *table = first_of(part, "tables"); table != NULL;
             table = gtm_json_next(table))
            add_part_table(&paper, table);
    }
    if (time_ms(report, "ended") != 0)
        add_last_runs(&paper, report);
    if (first_of(report, "not_exercised") != NULL) {
        ctl_paper_heading(&paper, "Not exercised");
        ctl_paper_list(&paper, gtm_json_get(report, "not_exercised"));
    }
    if (time_ms(report, "ended") != 0 && text_of(report, "id")[0] != 0) {
        add_record(&paper, report);
        add_notes(&paper, report, changed);
    }
    ctl_paper_end(&paper, ret);
}

void ctl_drill_draw_short(const struct ctl *ctl, const struct gtm_json *report, struct gtm_buf *ret)
{
    const struct gtm_json *scouts = gtm_json_get(report, "scouts");
    size_t untested = gtm_json_count(gtm_json_get(report, "not_exercised"));
    struct ctl_paper paper = {.ctl = ctl};
    char failed[BYTES], requests[BYTES];

    add_title(&paper, report, false, false);
    if (gtm_json_type(scouts) == GTM_JSON_OBJECT) {
        ctl_paper_text(&paper, "Synthetic probes sent %s requests, of which %s failed.",
                       count_of(scouts, "requests", requests), count_of(scouts, "failed", failed));
        add_doubts(&paper, scouts);
    }
    ctl_paper_text(&paper, "Full report%s: gtmctl drill report %s",
                   untested > 0 ? ", with what was not tested" : "", text_of(report, "id"));
    ctl_paper_end(&paper, ret);
}

bool ctl_drill_sha256(const struct gtm_json *report, char ret_hex[GTM_SHA256_HEX_BYTES])
{
    struct gtm_json *stored = gtm_json_copy(report);
    char *text =
        gtm_json_print(gtm_json_without(gtm_json_without(stored, "sha256"), "notes"), false);
    bool ok = text != NULL && gtm_sha256_hex(text, strlen(text), ret_hex);

    gtm_free(text);
    gtm_json_free(stored);
    return ok;
}
