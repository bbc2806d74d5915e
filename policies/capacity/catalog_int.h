/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of policy_catalog_read: catalog_list.c turns the rows of one list into rows of the
 * catalogue, catalog_spot.c reads what the AWS CLI prints, and catalog.c merges.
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

struct catalog_list {
    struct policy_catalog *catalog;
    struct gtm_error *err;
    size_t first; /* its first row in the catalogue */
    bool history; /* it has spot prices by zone or by time */
    long depth;   /* of the brackets of JSON */
    struct gtm_csv csv;
};

/* Errors as policy_catalog_read. */
int catalog__read_rows(struct catalog_list *list);
int catalog__keep(struct catalog_list *list, const struct policy_catalog_row *row);

/* If the text is an output of `aws ec2 describe-spot-price-history`, this puts a heading into
 * list->csv. catalog__spot_next then gives the entries as its rows, like gtm_csv_next. */
bool catalog__spot_heading(struct catalog_list *list);
int catalog__spot_next(struct catalog_list *list);
/* The length of the region in "us-east-1a" or "us-central1-a"; 0 for other names. */
size_t catalog__zone_region(const char *zone);

#endif
