/* SPDX-License-Identifier: Apache-2.0
 *
 * See load_file_int.h: the output of `aws cloudwatch get-metric-data` and `get-metric-statistics`,
 * or an array of such outputs.
 */
#include "gtm/base/json.h"
#include "policies/capacity/load_file_int.h"

#include <stdio.h>
#include <string.h>

static bool read_point(struct load_parse *p, struct load_label *label, const struct gtm_json *time,
                       const struct gtm_json *value, const char *unit_text)
{
    struct policy_load_row row = {.pool = -1, .region = -1};
    struct gtm_csv_unit unit = {0};
    char seconds[32];
    const char *when = gtm_json_as_str(time);
    if (!when) {
        snprintf(seconds, sizeof(seconds), "%.13g", gtm_json_as_num(time, 0));
        when = seconds;
    }
    if (!gtm_csv_time(when, &row.at_ms) || gtm_json_type(value) != GTM_JSON_NUMBER)
        return load__error(p, "\"%s\" lacks a time or a number at \"%.40s\": export it again",
                           label->text, when);
    if (strcmp(unit_text, "None") != 0 && !gtm_csv_unit_parse(unit_text, &unit))
        return load__error(p, "\"%s\" is in %.40s: export a count of requests", label->text,
                           unit_text);
    return load__add_figure(p, label, row, gtm_json_as_num(value, 0), unit);
}

static void read_statistics(struct load_parse *p, const struct gtm_json *output)
{
    const struct gtm_json *point = gtm_json_first(gtm_json_get(output, "Datapoints"));
    const char *statistic = gtm_json_get(point, "Average") ? "Average" : "Maximum";
    /* The Sum of a rate or of a percentage grows with the number of samples. */
    if (gtm_json_get(point, "Sum") &&
        (!gtm_json_get(point, statistic) ||
         !load__mentions(gtm_json_str(point, "Unit", ""), "/|percent")))
        statistic = "Sum";
    if (point && !gtm_json_get(point, statistic)) {
        load__error(p, "the data points have no Sum, Average or Maximum: use --statistics Sum");
        return;
    }
    char full[64];
    snprintf(full, sizeof(full), "%s %.40s", statistic, gtm_json_str(point, "Unit", ""));
    struct load_label *label =
        point ? load__get_label(p, gtm_json_str(output, "Label", ""), full) : NULL;
    while (label && !label->left_out && point &&
           read_point(p, label, gtm_json_get(point, "Timestamp"), gtm_json_get(point, statistic),
                      gtm_json_str(point, "Unit", "")))
        point = gtm_json_next(point);
}

static void read_result(struct load_parse *p, const struct gtm_json *result)
{
    const char *id = gtm_json_str(result, "Id", "");
    const char *status = gtm_json_str(result, "StatusCode", "");
    const struct gtm_json *time = gtm_json_first(gtm_json_get(result, "Timestamps"));
    const struct gtm_json *value = gtm_json_first(gtm_json_get(result, "Values"));
    /* The CLI joins the pages of a long answer; all but a series' last say PartialData. */
    const struct gtm_json *later = gtm_json_next(result);
    while (later && !gtm_json_is(later, "Id", id))
        later = gtm_json_next(later);
    if (!later || strcmp(status, "PartialData") != 0)
        load__check_status(p, status);
    struct load_label *label = load__get_label(p, gtm_json_str(result, "Label", id), id);
    while (label && !label->left_out && (time || value) && read_point(p, label, time, value, "")) {
        time = gtm_json_next(time);
        value = gtm_json_next(value);
    }
}

static void read_output(struct load_parse *p, const struct gtm_json *output)
{
    const struct gtm_json *results = gtm_json_get(output, "MetricDataResults");
    const struct gtm_json *message = gtm_json_first(gtm_json_get(output, "Messages"));
    load__check_status(p, *gtm_json_str(output, "NextToken", "")
                              ? "a NextToken"
                              : gtm_json_str(message, "Code", ""));
    if (gtm_json_get(output, "Datapoints"))
        read_statistics(p, output);
    else if (!results)
        load__error(p, "this JSON has no MetricDataResults or Datapoints: give the whole output of "
                       "aws cloudwatch get-metric-data or get-metric-statistics, or CSV");
    else if (gtm_json_count(results) > LOAD_LABELS_MAX)
        load__error(p, "the file has more than %d series: sum them by region", LOAD_LABELS_MAX);
    for (const struct gtm_json *r = gtm_json_first(results); r && !p->errors; r = gtm_json_next(r))
        read_result(p, r);
}

void load__read_json(struct load_parse *p)
{
    struct gtm_error err = {0};
    struct gtm_json *root = gtm_json_parse(p->csv.text.data, p->csv.text.len, &err);
    p->load->timed = true;
    p->csv.line = err.line;
    if (!root)
        load__error(p, "%s", err.text);
    else if (gtm_json_type(root) != GTM_JSON_ARRAY)
        read_output(p, root);
    else
        for (const struct gtm_json *o = gtm_json_first(root); o && !p->errors; o = gtm_json_next(o))
            read_output(p, o);
    gtm_json_free(root);
}
