/* SPDX-License-Identifier: Apache-2.0
 *
 * See load_file_int.h: the output of `aws cloudwatch get-metric-data` and `get-metric-statistics`,
 * or an array of such outputs. It is read in spans, since the tree of a large file would take
 * gigabytes.
 */
#include "gtm/base/json_span.h"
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

/* Chooses the statistic by the first data point. Returns NULL after an error. */
static struct load_label *label_statistics(struct load_parse *p, const struct gtm_json *output,
                                           const struct gtm_json *point, const char **ret_statistic)
{
    const char *statistic = gtm_json_get(point, "Average") ? "Average" : "Maximum";
    /* The Sum of a rate or of a percentage grows with the number of samples. */
    if (gtm_json_get(point, "Sum") &&
        (!gtm_json_get(point, statistic) ||
         !load__mentions(gtm_json_str(point, "Unit", ""), "/|percent")))
        statistic = "Sum";
    if (!gtm_json_get(point, statistic)) {
        load__error(p, "the data points have no Sum, Average or Maximum: use --statistics Sum");
        return NULL;
    }
    char full[64];
    snprintf(full, sizeof(full), "%s %.40s", statistic, gtm_json_str(point, "Unit", ""));
    *ret_statistic = statistic;
    return load__get_label(p, gtm_json_str(output, "Label", ""), full);
}

static void read_statistics(struct load_parse *p, const struct gtm_json *output,
                            struct gtm_json_span points)
{
    struct load_label *label = NULL;
    const char *statistic = NULL;
    bool goes_on = true;
    for (struct gtm_json_item item = {0}; goes_on && gtm_json_span_next(points, &item);) {
        struct gtm_json *point = gtm_json_span_scalars(item.value);
        label = label ? label : label_statistics(p, output, point, &statistic);
        goes_on = label && !label->left_out &&
                  read_point(p, label, gtm_json_get(point, "Timestamp"),
                             gtm_json_get(point, statistic), gtm_json_str(point, "Unit", ""));
        gtm_json_free(point);
    }
}

/* Returns the list's next element, new; NULL at the end. */
static struct gtm_json *next_scalar(struct gtm_json_span list, struct gtm_json_item *item)
{
    if (!gtm_json_span_next(list, item))
        return NULL;
    struct gtm_json *scalar = gtm_json_span_scalar(item->value);
    return scalar ? scalar : gtm_json_array(); /* which is no time and no number either */
}

/* `result` has the scalars of `span`, and is followed by those of the later results. */
static void read_result(struct load_parse *p, const struct gtm_json *result,
                        struct gtm_json_span span)
{
    const char *id = gtm_json_str(result, "Id", "");
    const char *status = gtm_json_str(result, "StatusCode", "");
    struct gtm_json_span times = gtm_json_span_get(span, "Timestamps");
    struct gtm_json_span values = gtm_json_span_get(span, "Values");
    struct gtm_json_item at_time = {0}, at_value = {0};
    /* The CLI joins the pages of a long answer; all but a series' last say PartialData. */
    const struct gtm_json *later = gtm_json_next(result);
    while (later && !gtm_json_is(later, "Id", id))
        later = gtm_json_next(later);
    if (!later || strcmp(status, "PartialData") != 0)
        load__check_status(p, status);
    struct load_label *label = load__get_label(p, gtm_json_str(result, "Label", id), id);
    for (bool goes_on = label && !label->left_out; goes_on;) {
        struct gtm_json *time = next_scalar(times, &at_time);
        struct gtm_json *value = next_scalar(values, &at_value);
        goes_on = (time || value) && read_point(p, label, time, value, "") && !label->left_out;
        gtm_json_free(time);
        gtm_json_free(value);
    }
}

static void read_results(struct load_parse *p, struct gtm_json_span spans)
{
    struct gtm_json *results = gtm_json_array();
    struct gtm_json_item item = {0};
    size_t count = 0;
    for (; count <= LOAD_LABELS_MAX && gtm_json_span_next(spans, &item); count++)
        gtm_json_append(results, gtm_json_span_scalars(item.value));
    if (count > LOAD_LABELS_MAX)
        load__error(p, "the file has more than %d series: sum them by region", LOAD_LABELS_MAX);
    else if (gtm_json_count(results) != count)
        load__error(p, "out of memory");
    item = (struct gtm_json_item){0};
    for (const struct gtm_json *r = gtm_json_first(results);
         r && !p->errors && gtm_json_span_next(spans, &item); r = gtm_json_next(r))
        read_result(p, r, item.value);
    gtm_json_free(results);
}

static void read_output(struct load_parse *p, struct gtm_json_span span)
{
    struct gtm_json_span results = gtm_json_span_get(span, "MetricDataResults");
    struct gtm_json_span points = gtm_json_span_get(span, "Datapoints");
    struct gtm_json_item first = {0};
    gtm_json_span_next(gtm_json_span_get(span, "Messages"), &first);
    struct gtm_json *output = gtm_json_span_scalars(span);
    struct gtm_json *message = gtm_json_span_scalars(first.value);
    load__check_status(p, *gtm_json_str(output, "NextToken", "")
                              ? "a NextToken"
                              : gtm_json_str(message, "Code", ""));
    if (points.len)
        read_statistics(p, output, points);
    else if (!results.len)
        load__error(p, "this JSON has no MetricDataResults or Datapoints: give the whole output of "
                       "aws cloudwatch get-metric-data or get-metric-statistics, or CSV");
    read_results(p, results);
    gtm_json_free(message);
    gtm_json_free(output);
}

void load__read_json(struct load_parse *p)
{
    struct gtm_error err = {0};
    struct gtm_json_span root;
    int rc = gtm_json_span_open(p->csv.text.data, p->csv.text.len, &root, &err);
    p->load->timed = true;
    p->csv.line = err.line;
    if (rc)
        load__error(p, "%s", err.text);
    else if (root.text[0] != '[')
        read_output(p, root);
    else
        for (struct gtm_json_item item = {0}; !p->errors && gtm_json_span_next(root, &item);)
            read_output(p, item.value);
}
