/* SPDX-License-Identifier: Apache-2.0
 *
 * Tables as RFC 4180 has them and as spreadsheets save them: in any form of text.h, with commas,
 * semicolons or tabs (the first line that has one decides, or "sep=;"), with decimal commas. Empty
 * rows and lines that begin with '#' are skipped, blanks around a field dropped. Pure; one owner.
 */
#ifndef GTM_BASE_CSV_H
#define GTM_BASE_CSV_H

#include "gtm/base/csv_unit.h"
#include "gtm/base/text.h"

#include <stdint.h>

#define GTM_CSV_FIELDS_MAX 256
#define GTM_CSV_ROW_MAX    16384 /* octets */
#define GTM_CSV_TITLES_MAX 20    /* rows above the heading */

struct gtm_csv {
    /* The row read last; its fields may be changed in place. */
    char *field[GTM_CSV_FIELDS_MAX];
    size_t count;
    unsigned line;
    bool ended; /* a line end follows it: without one the file may have been cut off in it */
    bool two_ways, guessed; /* see gtm_csv_number */

    const char *file;
    struct gtm_text text;
    size_t at;
    unsigned next_line;
    char separator; /* 0 while no line had one */
    char decimal;   /* 0 while no number left a doubt */
    char row[GTM_CSV_ROW_MAX + 1];
};

/* Borrows file (for errors) and raw. Errors as gtm_text_open; gtm_csv_close is fine after them. */
int gtm_csv_open(struct gtm_csv *csv, const char *file, const char *raw, size_t len,
                 struct gtm_error *err) GTM_MUST_CHECK;
void gtm_csv_close(struct gtm_csv *csv);
/* Whether the text begins as JSON does, and so is no table. */
bool gtm_csv_is_json(const struct gtm_csv *csv);
/* 1: a row; 0: the end; GTM_EPARSE or GTM_ELIMIT with file and line. */
int gtm_csv_next(struct gtm_csv *csv, struct gtm_error *err) GTM_MUST_CHECK;

/* The row as a heading: the column with one of these names ("vcpu|cpus"; the first that is there
 * wins), or -1. Case, blanks, '_' and '-' make no difference. */
int gtm_csv_column(const struct gtm_csv *csv, const char *names);
/* The same, but a unit may follow the name: "Price (EUR/month)". */
int gtm_csv_column_unit(const struct gtm_csv *csv, const char *names, struct gtm_csv_unit *ret);
/* "" for a column that is negative or that the row lacks. */
const char *gtm_csv_field(const struct gtm_csv *csv, int column);
/* Reads on to the row that has a column with one of these names: titles may stand above it. As
 * gtm_csv_next; 0: there is none. */
int gtm_csv_heading(struct gtm_csv *csv, const char *names, struct gtm_error *err) GTM_MUST_CHECK;

/* A finite decimal number: "1.5", "-2e3", "1,5", "1,234.5", "1.234,5", "1 234". The file's other
 * numbers tell what "1,500" and "1.500" mean. Where they do not, *ret is read with a decimal point
 * and `two_ways` is set, which makes it no number; but "1.500" between commas or tabs is a number,
 * and sets `guessed`. */
bool gtm_csv_number(struct gtm_csv *csv, const char *field, double *ret);
/* The same with a unit around it: "14.0 K", "$0.104 hourly". The unit is not applied to *ret. */
bool gtm_csv_amount(struct gtm_csv *csv, const char *field, double *ret,
                    struct gtm_csv_unit *ret_unit);
/* Whether the field is empty, or says that there is no value: "null", "N/A", "unavailable". */
bool gtm_csv_is_missing(const char *field);
/* Unix time, from year-month-day [hour:minute[:second]] with or without an offset (then UTC),
 * day.month.year, a date with the month's English name ("2 Mar 2026", "Mar 2, 2026 5:05 PM"), or
 * seconds or milliseconds since 1970. Not 01/02/2026 or 02-Mar-26, each of which is two days. */
bool gtm_csv_time(const char *field, int64_t *ret_wall_ms);

#endif
