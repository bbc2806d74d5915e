/* SPDX-License-Identifier: Apache-2.0
 *
 * Load from a file instead of from reports: one moment, or a series
 * (deploy/docs/reference/capacity-table.md has the columns and the exports that are read). Pure;
 * one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_LOAD_FILE_H
#define GTM_POLICIES_CAPACITY_LOAD_FILE_H

#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

#define POLICY_LOAD_BYTES_MAX (64u << 20)
#define POLICY_LOAD_ROWS_MAX  2000000
#define POLICY_LOAD_MAX       1e12 /* requests a second */
#define POLICY_LOAD_FULL_MAX  3.0  /* a greater utilisation is a percentage without its sign */

/* Negative = the file does not say. */
struct policy_load_row {
    int64_t at_ms;        /* Unix time; 0 in a file without times */
    int32_t pool, region; /* no region: the row is of all regions together */
    double requests_per_s, utilisation, capacity;
    uint32_t line;  /* 0 in JSON */
    uint16_t print; /* of the cells that are not read, which tell a copy from another pod's row */
    bool partial;   /* its region lacks so much of the series that its peak is unknown */
};

struct policy_load {
    struct policy_load_row *rows; /* by time, pool and region; at least one, and none twice */
    size_t count;
    bool timed, by_region; /* all rows have a time; a region */
};

/* pool: of rows that name none, or -1: the only one that a name leads to there. Without an intent
 * only series of time and value can be read. NULL: diags has errors, each with its line. Otherwise
 * it may have warnings and notes on how the file was read, which the user must see. */
struct policy_load *policy_load_parse(const struct gtm_intent *intent, int pool, const char *file,
                                      const char *text, size_t len, struct gtm_diags *diags);
void policy_load_free(struct policy_load *load); /* NULL is fine */

#endif
