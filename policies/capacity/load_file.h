/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads load from a file instead of from reports: one moment, or a time series.
 * deploy/docs/reference/capacity-table.md lists the columns and the exports that are understood.
 * Pure; the result has one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_LOAD_FILE_H
#define GTM_POLICIES_CAPACITY_LOAD_FILE_H

#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

#define POLICY_LOAD_BYTES_MAX       (64u << 20)
#define POLICY_LOAD_ROWS_MAX        2000000
#define POLICY_LOAD_MAX             1e12 /* requests a second */
#define POLICY_LOAD_UTILISATION_MAX 3.0  /* a greater one is a percentage without its sign */

/* The figures of one pool in one region at one time. Negative = the file does not say. */
struct policy_load_row {
    int64_t at_ms;        /* Unix time; 0 in a file without times */
    int32_t pool, region; /* indexes; region -1: the row is of all regions together */
    double requests_per_s, utilisation, capacity;
    uint32_t line;        /* 0 in JSON */
    uint16_t fingerprint; /* hash of the unread cells, to tell a copy from another pod's row */
    bool partial;         /* its series is only a part of the load, or lacks too many times */
};

/* A parsed load file. */
struct policy_load {
    struct policy_load_row *rows; /* sorted by time, pool and region; at least one, all distinct */
    size_t count;
    bool timed, by_region; /* whether all rows have a time, and a region */
};

/* Parses `text`; `file` is its name in messages. `pool` applies to rows that name none; with -1,
 * that is the only pool in the region that a name leads to. If `intent` is NULL, only series of
 * time and value can be read. On failure it returns NULL, and `diags` has the errors with their
 * lines. Otherwise `diags` may have warnings and notes on how the file was read, which the caller
 * must show, and the caller frees the result with policy_load_free. */
struct policy_load *policy_load_parse(const struct gtm_intent *intent, int pool, const char *file,
                                      const char *text, size_t len, struct gtm_diags *diags);
void policy_load_free(struct policy_load *load); /* NULL is fine */

#endif
