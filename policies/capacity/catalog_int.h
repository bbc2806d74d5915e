/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of policy_catalog_read. catalog_list.c turns the rows of one list into rows of the
 * catalogue, catalog_spot.c reads what the AWS CLI prints, and catalog.c merges the rows. Functions
 * that return int fail as policy_catalog_read does, with the cause in list->err.
 */
#ifndef GTM_POLICIES_CAPACITY_CATALOG_INT_H
#define GTM_POLICIES_CAPACITY_CATALOG_INT_H

#include "gtm/base/csv.h"
#include "policies/capacity/catalog.h"

#define CATALOG_TITLE    "# gtm catalogue"
#define CATALOG_CURRENCY "\n# currency: "
#define CATALOG_END      "# end"
#define CATALOG_FAIL(list, ...) \
    gtm_error_at((list)->err, GTM_EPARSE, (list)->csv.file, (list)->csv.line, 0, __VA_ARGS__)

/* One list while it is read. */
struct catalog_list {
    struct policy_catalog *catalog;
    struct gtm_error *err;
    size_t first; /* its first row in the catalogue */
    bool history; /* it has spot prices by zone or by time */
    long depth;   /* of the open brackets, in JSON */
    struct gtm_csv csv;
};

/* Reads all rows from list->csv, which must be open, and adds the wanted ones to the catalogue. */
int catalog__read_rows(struct catalog_list *list);
/* Appends a copy of the row. If the catalogue is full and list->history is set, it first drops
 * superseded spot prices. It fails with GTM_ELIMIT unless a tenth of a full catalogue is freed. */
int catalog__add_row(struct catalog_list *list, const struct policy_catalog_row *row);

/* Returns whether the text is an output of `aws ec2 describe-spot-price-history`. Even if it is
 * not, this rewinds list->csv and overwrites its row with a heading and its decimal mark with '.'.
 * So call it only once the text has proved not to be ordinary CSV. */
bool catalog__spot_heading(struct catalog_list *list);
/* After catalog__spot_heading, loads the next entry as the row of list->csv. Like gtm_csv_next, it
 * returns 1, 0 at the end, or an error. */
int catalog__spot_next(struct catalog_list *list);
/* Returns the length of the region in a zone such as "us-east-1a" or "us-central1-a"; 0 for other
 * names. */
size_t catalog__zone_region(const char *zone);

#endif
