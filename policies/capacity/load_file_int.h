/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of policy_load_parse. load_file.c reads tables, and load_file_json.c the JSON of
 * CloudWatch. Both have load_file_label.c classify each series, and pass each figure to
 * load_file_rows.c. Errors go to p->diags with the line in p->csv.line, and any error fails the
 * parse.
 */
#ifndef GTM_POLICIES_CAPACITY_LOAD_FILE_INT_H
#define GTM_POLICIES_CAPACITY_LOAD_FILE_INT_H

#include "gtm/base/csv.h"
#include "policies/capacity/load_file.h"
#include "policies/capacity/services.h"

#define LOAD_LABELS_MAX 4096
#define LOAD_SEVERAL    (-2) /* in place of a pool or region: more than one matches */

enum load_figure { LOAD_REQUESTS, LOAD_UTILISATION, LOAD_CAPACITY, LOAD_FIGURES };

/* What a column's heading or the name of a series says about its numbers. */
struct load_label {
    char text[96]; /* its beginning, for messages */
    uint64_t hash;
    int32_t pool, region; /* -1: it names none */
    enum load_figure figure;
    struct gtm_csv_unit unit;
    bool counts;   /* it counts requests per period; without unit.per_s, the times show that */
    bool left_out; /* a total, or no measure of load */
    bool part_of_all, part_of_region; /* by its name, if it is read as the load of those */
    bool reported;                    /* the user has been told how it is read, or needs no note */
};

struct load_series;

/* The state of one call of policy_load_parse. */
struct load_parse {
    const struct gtm_intent *intent; /* or NULL, and then `all` is NULL too */
    struct policy_services *all;
    struct gtm_diags *diags;
    struct policy_load *load;
    size_t cap, errors; /* the capacity of load->rows; the errors so far */
    int pool;
    int32_t only_pool[GTM_REGIONS_MAX + 1]; /* by region + 1: its only pool, -1 or LOAD_SEVERAL */
    struct load_label *labels;              /* LOAD_LABELS_MAX of them, which never move */
    size_t labels_count;
    struct load_series *series;
    char part[96]; /* the cell that makes the present row a part of the load; or empty */
    struct gtm_csv csv;
};

/* Adds a diagnostic, and counts it if it is an error. Returns false, so that a reader can return
 * it. */
bool load__report(struct load_parse *p, enum gtm_severity severity, const char *fmt, ...)
    GTM_PRINTF(3, 4);
#define load__error(p, ...) load__report(p, GTM_SEV_ERROR, __VA_ARGS__)
#define load__warn(p, ...)  load__report(p, GTM_SEV_WARNING, __VA_ARGS__)

/* Returns `hash` continued over the text (FNV-1a). */
uint64_t load__hash(uint64_t hash, const char *text);
/* Returns whether the text is "total" or "sum", in any case. */
bool load__is_total(const char *text);
/* Returns whether the text contains one of the parts ("req|rps"), in any case. */
bool load__mentions(const char *text, const char *parts);
/* Returns the region whose name, or whose cloud's name, is a word of the text; -1 or
 * LOAD_SEVERAL. */
int32_t load__find_region(const struct load_parse *p, const char *text);
/* Returns the only region that has this name, or this name in its cloud, in any case; or -1. */
int32_t load__exact_region(const struct load_parse *p, const char *name);
/* Returns the label for these texts, and classifies it at first use; p owns it. `full` is what
 * CloudWatch adds ("… Sum 300"), or NULL for other sources. Returns NULL if there are too many
 * labels. */
struct load_label *load__get_label(struct load_parse *p, const char *text, const char *full);
/* Reports a StatusCode of CloudWatch as an error, unless it is empty or Complete. */
void load__check_status(struct load_parse *p, const char *status);

/* Return whether a series' name, or a cell of an unread column, says that the figures are only a
 * part of the load of their region, or without has_region of all regions. Both need p->intent. */
bool load__label_is_part(const struct load_parse *p, const struct load_label *label,
                         const char *text, const char *full, bool has_region);
bool load__column_is_part(const struct load_parse *p, const char *heading, const char *value,
                          bool has_region);
/* Returns whether a text that names no configured region looks like the name of another. */
bool load__names_unknown_place(const char *text);

/* Prepares p for load__add_figure. Returns false if memory runs out. The caller frees p->series. */
bool load__begin(struct load_parse *p);
/* Adds a figure at the time of `row`, whose pool and region may be -1. `unit` is the figure's own.
 * Returns false after reporting an error. */
bool load__add_figure(struct load_parse *p, struct load_label *label, struct policy_load_row row,
                      double value, struct gtm_csv_unit unit);
/* Sorts the rows, merges repeated times, and checks what each series covers. Call it last, and only
 * if there is a row. */
void load__finish(struct load_parse *p);

/* Reads the open p->csv.text as CloudWatch's JSON, and adds its figures. */
void load__read_json(struct load_parse *p);

#endif
