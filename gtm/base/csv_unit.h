/* SPDX-License-Identifier: Apache-2.0
 *
 * The units that tables write beside a number or in a heading: "K req/s", "$ hourly / vCPU",
 * "(EUR per month)", "%". Pure, thread-safe.
 */
#ifndef GTM_BASE_CSV_UNIT_H
#define GTM_BASE_CSV_UNIT_H

#include <stddef.h>

enum gtm_csv_measure {
    GTM_CSV_PLAIN = 0,
    GTM_CSV_REQUESTS,
    GTM_CSV_PERCENT,
    GTM_CSV_VCPU,
    GTM_CSV_GIB,
    GTM_CSV_MONEY
};

/* A member is zero if the text does not state it. */
struct gtm_csv_unit {
    enum gtm_csv_measure measure;
    enum gtm_csv_measure per_size; /* a price for each vCPU or GiB */
    double scale;                  /* 1000 for "K", 1/1024 for "MiB" */
    double per_s;                  /* 60 for "per minute"; a month has 730 hours */
    const char *currency;          /* its ISO 4217 code; static */
};

/* False if the text has an unknown word or contradicts itself. An empty text is a unit. */
bool gtm_csv_unit_parse(const char *text, struct gtm_csv_unit *ret);
/* Reads the unit at the end of a heading, and returns the length of the name before it. */
size_t gtm_csv_unit_split(const char *heading, struct gtm_csv_unit *ret);
/* Takes from `outer`, such as the column's heading, what `unit` does not state itself. */
void gtm_csv_unit_inherit(struct gtm_csv_unit *unit, const struct gtm_csv_unit *outer);

#endif
