/* SPDX-License-Identifier: Apache-2.0
 *
 * See load_file.h, and load_file_int.h for the other parts.
 */
#include "policies/capacity/load_file.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/schema/suggest.h"
#include "policies/capacity/load_file_int.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* The first three are those of enum load_figure. */
enum column { REQUESTS, UTILISATION, CAPACITY, TIME, POOL, REGION, SERIES, UNIT, COLUMNS };
static const char *const column_names[COLUMNS] = {
    "requests_per_s|requests_per_second|requests/s|req/s|rps|value",
    "utilisation|utilization|load",
    "capacity",
    "time|timestamp|datetime|date|@timestamp|time (UTC)|timestamp (UTC)",
    "pool",
    "region|aws_region|cloud_region",
    "series|metric|metric_name|label|field",
    "unit"};

/* How sure it is that a column has load. Only the surest columns of a heading are read. */
enum rank { NO_FIGURE, UNNAMED, LIKE_LOAD, OF_A_REGION, KNOWN };

struct heading {
    int at[COLUMNS];
    size_t width;
    enum rank rank[GTM_CSV_FIELDS_MAX], best;
    bool cloudwatch;
};

struct table {
    struct load_parse *p;
    struct heading heading;
    struct load_label *label[GTM_CSV_FIELDS_MAX]; /* NULL: the column is not read */
    struct gtm_csv_unit unit[GTM_CSV_FIELDS_MAX]; /* of a known column */
    char names[GTM_CSV_FIELDS_MAX][48];
    struct load_label known[LOAD_FIGURES];
    struct gtm_csv full; /* CloudWatch's row "Full label" */
    size_t row_at, rows, shortest_last;
    bool guess_reported;
};

bool load__report(struct load_parse *p, enum gtm_severity severity, const char *fmt, ...)
{
    char text[400];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_diags_add(p->diags, severity, p->csv.file, p->csv.line, 0, "%s", text);
    p->errors += severity == GTM_SEV_ERROR;
    return false;
}

static const char *cell(const struct table *t, enum column column)
{
    return gtm_csv_field(&t->p->csv, t->heading.at[column]);
}

static size_t count_filled(const struct gtm_csv *csv)
{
    size_t count = csv->count;
    while (count > 0 && !*csv->field[count - 1])
        count--;
    return count;
}

/* ---- headings ---- */

/* Reads the row at an offset into a second reader, which borrows the text. */
static void peek_row(const struct gtm_csv *csv, size_t at, struct gtm_csv *ret)
{
    *ret = (struct gtm_csv){.text = csv->text, .separator = csv->separator, .at = at};
    if (gtm_csv_next(ret, NULL) != 1)
        ret->count = 0;
}

/* The rows above the heading of CloudWatch's console. */
static bool read_preamble(struct table *t)
{
    const struct gtm_csv *csv = &t->p->csv;
    if (gtm_csv_column(csv, "full_label") == 0)
        peek_row(csv, t->row_at, &t->full);
    for (size_t i = 1; i < csv->count && strcasecmp(csv->field[0], "StatusCode") == 0; i++)
        load__check_status(t->p, csv->field[i]);
    return gtm_csv_column(csv, "id|status_code|messages|full_label") == 0;
}

static void find_columns(const struct gtm_csv *csv, struct heading *h)
{
    struct gtm_csv_unit unit;
    for (size_t c = 0; c < COLUMNS; c++)
        h->at[c] = c < TIME ? gtm_csv_column_unit(csv, column_names[c], &unit)
                            : gtm_csv_column(csv, column_names[c]);
    for (int i = 0; h->at[REQUESTS] < 0 && i < (int)h->width; i++)
        if ((gtm_csv_unit_split(csv->field[i], &unit) == 0 || i == h->at[UTILISATION]) &&
            unit.measure == GTM_CSV_REQUESTS && unit.per_s > 0)
            h->at[REQUESTS] = i; /* "Requests per minute", "Load (req/s)" */
    if (h->at[UTILISATION] == h->at[REQUESTS])
        h->at[UTILISATION] = -1;
    if (h->at[REQUESTS] < 0 && h->at[SERIES] >= 0) /* Grafana's transformation Reduce */
        h->at[REQUESTS] = gtm_csv_column(csv, "max|last *|last|mean");
}

static bool is_known_column(const struct heading *h, int i)
{
    for (size_t c = 0; c < COLUMNS; c++)
        if (h->at[c] == i)
            return true;
    return false;
}

/* Whatever its heading is, such as "datacenter": a column with a region's name holds regions. */
static void find_region_column(const struct load_parse *p, const struct gtm_csv *next,
                               struct heading *h)
{
    int number = h->at[TIME] >= 0 ? h->at[TIME] : h->at[REQUESTS];
    if (!p->intent || !isdigit((unsigned char)*gtm_csv_field(next, number)))
        return;
    for (int i = 0; h->at[REGION] < 0 && i < (int)h->width; i++)
        if (!is_known_column(h, i) && !isdigit((unsigned char)*gtm_csv_field(next, i)) &&
            load__exact_region(p, gtm_csv_field(next, i)) >= 0)
            h->at[REGION] = i;
}

static enum rank rank_column(const struct table *t, const struct heading *h, int i)
{
    const char *name = t->p->csv.field[i];
    bool wide = h->at[TIME] >= 0 && h->at[REGION] < 0;
    for (size_t c = 0; c < COLUMNS; c++)
        if (h->at[c] == i)
            return c < CAPACITY ? KNOWN : NO_FIGURE;
    if (!*name)
        return NO_FIGURE;
    if (wide && (load__find_region(t->p, name) != -1 ||
                 load__find_region(t->p, gtm_csv_field(&t->full, i)) != -1))
        return OF_A_REGION;
    if (strcmp(name, "Sum") == 0 || load__mentions(name, "value|req|rps|qps|rate(|utili"))
        return LIKE_LOAD;
    return wide ? UNNAMED : NO_FIGURE;
}

/* Titles such as "Load, in May" and "Date, 2026-05-01" are no headings. */
static bool is_heading(const struct table *t, struct heading *h)
{
    const struct gtm_csv *csv = &t->p->csv;
    struct gtm_csv next;
    int64_t at_ms;
    *h = (struct heading){.width = count_filled(csv)};
    peek_row(csv, csv->at, &next);
    h->cloudwatch =
        gtm_csv_column(csv, "label") == 0 && gtm_csv_time(gtm_csv_field(&next, 0), &at_ms);
    if (h->cloudwatch)
        for (size_t c = 0; c < COLUMNS; c++)
            h->at[c] = c == TIME ? 0 : -1;
    else
        find_columns(csv, h);
    find_region_column(t->p, &next, h);
    for (size_t i = 0; i < h->width; i++) {
        h->rank[i] = rank_column(t, h, (int)i);
        h->best = h->rank[i] > h->best ? h->rank[i] : h->best;
    }
    if (h->best == NO_FIGURE || h->at[REGION] >= 0)
        return h->best != NO_FIGURE;
    if (h->at[TIME] >= 0)
        return h->best == KNOWN || isdigit((unsigned char)*gtm_csv_field(&next, h->at[TIME]));
    return h->best == KNOWN && load__find_region(t->p, gtm_csv_field(&next, h->at[SERIES])) >= 0;
}

static void use_column(struct table *t, int i)
{
    const struct heading *h = &t->heading;
    const char *name = t->p->csv.field[i];
    t->label[i] = NULL;
    snprintf(t->names[i], sizeof(t->names[i]), "%s", name);
    t->unit[i] = (struct gtm_csv_unit){0};
    for (enum load_figure f = 0; f < LOAD_FIGURES; f++) {
        if (h->at[f] != i)
            continue;
        t->label[i] = &t->known[f];
        t->known[f] = (struct load_label){.pool = -1, .region = -1, .figure = f, .reported = true};
        snprintf(t->known[f].text, sizeof(t->known[f].text), "%s", name);
        gtm_csv_unit_split(name, &t->unit[i]);
        return;
    }
    if (h->rank[i] == h->best)
        t->label[i] =
            load__get_label(t->p, name, h->cloudwatch ? gtm_csv_field(&t->full, i) : NULL);
    else if (h->best == OF_A_REGION && (load__names_unknown_place(name) ||
                                        load__names_unknown_place(gtm_csv_field(&t->full, i))))
        load__error(t->p,
                    "the column \"%.60s\" has the load of a region that the configuration lacks: "
                    "name it after its region, or remove it",
                    name);
    else if (!load__is_total(name) && (h->rank[i] >= (h->best == KNOWN ? LIKE_LOAD : UNNAMED) ||
                                       load__mentions(name, "capac")))
        load__warn(t->p, "the column \"%.60s\" is left out: %s", name,
                   h->best == OF_A_REGION
                       ? "it names no region of the configuration"
                       : "to use it, call it requests_per_s, utilisation or capacity");
}

static bool use_heading(struct table *t, const struct heading *h)
{
    struct load_parse *p = t->p;
    if (t->heading.width > 0 && p->load->timed != (h->at[TIME] >= 0))
        return load__error(p, "only one of the file's tables has times: keep one table");
    t->heading = *h;
    p->load->timed = h->at[TIME] >= 0;
    for (int i = 0; i < (int)h->width; i++) {
        bool twice = false;
        for (enum column c = 0; c < SERIES; c++)
            twice |= h->at[c] >= 0 && h->at[c] < i && !strcasecmp(p->csv.field[i], cell(t, c));
        if (!twice)
            use_column(t, i);
        for (int k = 0; k < i; k++)
            twice |= t->label[i] && t->label[k] == t->label[i];
        if (twice)
            return load__error(p, "two columns are called %.60s: rename or remove one",
                               p->csv.field[i]);
    }
    t->full.count = 0;
    if (!p->intent && (h->at[REGION] >= 0 || h->at[POOL] >= 0 || !p->load->timed))
        return load__error(p, "a series is needed here, with the columns timestamp and value; "
                              "regions and pools need --file cluster.yaml");
    if (h->best == KNOWN && h->at[REGION] < 0 && h->at[SERIES] < 0 &&
        (h->at[REQUESTS] < 0 || h->at[CAPACITY] >= 0))
        return load__error(p, "utilisation and capacity are of a region: add a column region");
    if (h->at[REQUESTS] >= 0 && h->at[REQUESTS] == gtm_csv_column(&p->csv, "last *|last|mean"))
        load__warn(p, "the column %s is not the peak of the load: export Max", cell(t, REQUESTS));
    return true;
}

/* ---- rows ---- */

/* Exports of a cloud have its names: "us-east-1" for `cloud: aws/us-east-1`. */
static bool read_region(struct load_parse *p, const char *name, int32_t *ret)
{
    const char *near = NULL;
    unsigned distance = 0;
    *ret = load__exact_region(p, name);
    if (*ret >= 0 || load__is_total(name) || (!*name && load__is_total(p->csv.field[0])))
        return *ret >= 0;
    if (!*name)
        return load__error(p, "the region is empty");
    for (size_t r = 0; r < p->intent->regions_count; r++)
        gtm_suggest_try(name, p->intent->regions[r].name, &near, &distance);
    return load__error(p, "there is no region \"%.60s\"%s%s%s", name,
                       near ? " (did you mean \"" : "", near ? near : "", near ? "\"?)" : "");
}

/* Programs write series with commas and three decimals. Other tables come from spreadsheets, where
 * 18.000 is as likely to be thousands. */
static bool may_guess(struct table *t, const char *text, double value)
{
    struct load_parse *p = t->p;
    if (!p->load->timed || p->csv.separator != ',' || strcspn(cell(t, TIME), ".") <= 2)
        return false;
    if (!t->guess_reported)
        load__warn(
            p, "\"%.60s\" is read as %g. If the points in this file mark thousands, remove them",
            text, value);
    t->guess_reported = true;
    return true;
}

/* Where a column names each row's series, that name describes the column "Value". Beside other
 * columns it only gives the region. */
static struct load_label *cell_label(struct table *t, int i, struct policy_load_row *row)
{
    const char *series = cell(t, SERIES);
    if (!*series)
        return t->label[i];
    if (i == t->heading.at[REQUESTS] && !t->unit[i].measure)
        return load__get_label(t->p, series, NULL);
    if (row->region < 0)
        row->region = load__find_region(t->p, series);
    return t->label[i];
}

static bool read_figure(struct table *t, int i, struct policy_load_row row)
{
    struct load_parse *p = t->p;
    const char *text = p->csv.field[i];
    struct gtm_csv_unit unit, of_row = {0};
    double value = 0;
    struct load_label *label = gtm_csv_is_missing(text) ? NULL : cell_label(t, i, &row);
    if (!label || label->left_out)
        return true;
    bool number = gtm_csv_amount(&p->csv, text, &value, &unit);
    bool requests = label->figure != LOAD_UTILISATION && unit.measure != GTM_CSV_PERCENT;
    if (p->csv.two_ways ||
        (number && p->csv.guessed && requests && unit.scale <= 0 && !may_guess(t, text, value)))
        return load__error(p,
                           "\"%.60s\" could have thousands or decimals: write it without the "
                           "mark, or with a fourth decimal",
                           text);
    if (!number)
        return load__error(p, "\"%.60s\" is no number, or has an unknown unit: write it like %s",
                           text, requests ? "1500 or 1.5K req/s" : "0.62 or 62 %");
    if (i != t->heading.at[UTILISATION] && !gtm_csv_is_missing(cell(t, UNIT)) &&
        !gtm_csv_unit_parse(cell(t, UNIT), &of_row)) {
        if (!t->unit[i].measure)
            return load__error(p, "the unit \"%.60s\" is unknown: use req/s, req/min or %%",
                               cell(t, UNIT));
        of_row = (struct gtm_csv_unit){0}; /* such as a business unit */
    }
    gtm_csv_unit_inherit(&unit, &of_row);
    gtm_csv_unit_inherit(&unit, &t->unit[i]);
    return load__add_figure(p, label, row, value, unit);
}

static bool check_row_width(struct table *t)
{
    struct load_parse *p = t->p;
    size_t width = t->heading.width;
    if (count_filled(&p->csv) > width || p->csv.count < width)
        return load__error(p, "the heading has %zu fields, and this row %zu: %s", width,
                           p->csv.count,
                           p->csv.count > width ? "put a number with a comma in quotes"
                           : p->csv.ended       ? "a remark begins with '#'"
                                                : "was the file cut off?");
    size_t last = strlen(p->csv.field[width - 1]);
    if (!p->csv.ended && t->label[width - 1] && t->rows > 1 && last < t->shortest_last)
        load__warn(p, "the file may be cut off in its last number; if it is whole, end the line");
    t->shortest_last = t->rows++ == 0 || last < t->shortest_last ? last : t->shortest_last;
    return true;
}

static void find_part_cell(struct table *t)
{
    struct load_parse *p = t->p;
    bool has_region = t->heading.at[REGION] >= 0 || t->heading.best == OF_A_REGION ||
                      load__find_region(p, cell(t, SERIES)) >= 0;
    p->part[0] = '\0';
    for (int i = 0; p->intent && !*p->part && i < (int)t->heading.width; i++)
        if (!t->label[i] && !is_known_column(&t->heading, i) &&
            !gtm_csv_is_missing(p->csv.field[i]) &&
            load__column_is_part(p, t->names[i], p->csv.field[i], has_region))
            snprintf(p->part, sizeof(p->part), "%.30s %.60s", t->names[i], p->csv.field[i]);
}

static bool read_row(struct table *t)
{
    struct load_parse *p = t->p;
    struct policy_load_row row = {.pool = -1, .region = -1, .line = p->csv.line};
    if (!check_row_width(t) || load__is_total(cell(t, TIME)) ||
        (t->heading.at[REGION] >= 0 ? !read_region(p, cell(t, REGION), &row.region)
                                    : p->load->by_region && load__is_total(cell(t, SERIES))))
        return false;
    if (p->load->timed && !gtm_csv_time(cell(t, TIME), &row.at_ms))
        return load__error(
            p,
            "\"%.60s\" is no time with one meaning: write 2026-03-31 17:05, or seconds since 1970",
            cell(t, TIME));
    if (*cell(t, POOL) && (row.pool = gtm_intent_pool(p->intent, cell(t, POOL))) < 0)
        return load__error(p, "there is no pool \"%.60s\"", cell(t, POOL));
    uint64_t fingerprint = 1;
    for (size_t i = 0; i < t->heading.width; i++)
        if (!t->label[i] && (int)i != t->heading.at[TIME] && (int)i != t->heading.at[SERIES])
            fingerprint = load__hash(fingerprint, p->csv.field[i]);
    row.fingerprint = (uint16_t)fingerprint;
    find_part_cell(t);
    for (int i = 0; i < (int)t->heading.width; i++)
        if (t->label[i] && !read_figure(t, i, row))
            return false;
    return true;
}

/* A row with a number or a time is no heading; looking no further keeps long files fast. */
static bool has_data(const struct table *t)
{
    for (int i = 0; i < (int)t->heading.width; i++)
        if ((t->p->load->timed ? i == t->heading.at[TIME] : t->label[i] != NULL) &&
            isdigit((unsigned char)*gtm_csv_field(&t->p->csv, i)))
            return true;
    return false;
}

/* Joined files have further headings, which may have other columns. */
static int read_table(struct load_parse *p, struct gtm_error *err)
{
    struct table t = {.p = p};
    struct heading heading;
    char given = p->csv.separator;
    int rc = 0;
    for (unsigned titles = 0; p->errors < GTM_DIAG_MAX && titles <= GTM_CSV_TITLES_MAX;) {
        t.row_at = p->csv.at;
        if ((rc = gtm_csv_next(&p->csv, err)) != 1)
            break;
        bool data = has_data(&t);
        if (!data && is_heading(&t, &heading)) {
            if (!use_heading(&t, &heading))
                return GTM_OK;
        } else if (t.heading.width == 0) {
            read_preamble(&t);
            p->csv.separator = given; /* a title's comma says nothing */
            titles++;
        } else if (data || !t.heading.cloudwatch || !read_preamble(&t)) {
            read_row(&t);
        }
    }
    if (rc < 0 || t.heading.width > 0)
        return rc < 0 ? rc : GTM_OK;
    return gtm_error_at(
        err, GTM_EPARSE, p->csv.file, 1, 0,
        "%s: the first line names the columns, such as region,requests_per_s",
        p->csv.text.len ? "no row has region or time beside requests_per_s, value or utilisation"
                        : "the file is empty");
}

static void read_file(struct load_parse *p, const char *file, const char *text, size_t len)
{
    struct gtm_error err = {0};
    int rc = gtm_csv_open(&p->csv, file, text, len, &err);
    if (len >= 4 && memcmp(text, "PK\3\4", 4) == 0)
        rc = gtm_error_set(&err, GTM_EPARSE, "this is a workbook: save the sheet as CSV");
    if (rc == GTM_OK && gtm_csv_is_json(&p->csv))
        load__read_json(p);
    else if (rc == GTM_OK)
        rc = read_table(p, &err);
    if (rc != GTM_OK) {
        p->csv.line = err.line;
        load__error(p, "%s", err.text);
    }
    gtm_csv_close(&p->csv);
    if (p->errors == 0 && p->load->count == 0)
        load__error(p, "the file has no figure of load");
    else if (p->errors == 0)
        load__finish(p);
}

struct policy_load *policy_load_parse(const struct gtm_intent *intent, int pool, const char *file,
                                      const char *text, size_t len, struct gtm_diags *diags)
{
    struct load_parse p = {.intent = intent, .pool = pool, .diags = diags, .csv.file = file};
    p.load = gtm_calloc(1, sizeof(*p.load));
    p.labels = gtm_malloc(LOAD_LABELS_MAX * sizeof(*p.labels));
    p.all = intent ? policy_services_new(intent) : NULL;
    if (!p.load || !p.labels || (intent && !p.all) || !load__begin(&p))
        load__error(&p, "no memory for a load file");
    else if (len > POLICY_LOAD_BYTES_MAX)
        load__error(&p, "more than %u octets", POLICY_LOAD_BYTES_MAX);
    else
        read_file(&p, file, text, len);
    policy_services_free(p.all);
    gtm_free(p.labels);
    gtm_free(p.series);
    if (p.errors == 0)
        return p.load;
    policy_load_free(p.load);
    return NULL;
}

void policy_load_free(struct policy_load *load)
{
    if (!load)
        return;
    gtm_free(load->rows);
    gtm_free(load);
}
