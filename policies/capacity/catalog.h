/* SPDX-License-Identifier: Apache-2.0
 *
 * Prices by region and instance type. One reader takes gtm's own catalogue, public lists with a row
 * for each region and type, AWS's offer file and spot price history, and the export of
 * ec2instances.info; deploy/docs/reference/costs.md has their columns. Pure; one owner, or any
 * number of readers.
 */
#ifndef GTM_POLICIES_CAPACITY_CATALOG_H
#define GTM_POLICIES_CAPACITY_CATALOG_H

#include "gtm/base/buf.h"
#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

#define POLICY_CATALOG_BYTES_MAX (16u << 20)   /* of one that a fleet names */
#define POLICY_LIST_BYTES_MAX    (1024u << 20) /* of one that is imported */
#define POLICY_CATALOG_ROWS_MAX  100000        /* that are kept */
#define POLICY_CATALOG_CURRENCY  4             /* bytes of an ISO 4217 code */

enum policy_catalog_figure {
    POLICY_CATALOG_VCPU = 0,
    POLICY_CATALOG_MEMORY_GIB,
    POLICY_CATALOG_INTERRUPTED, /* per cent of a spot pool in a month */
    POLICY_CATALOG_RESERVED,    /* prices of an hour, from here on */
    POLICY_CATALOG_SPOT,
    POLICY_CATALOG_ON_DEMAND,
    POLICY_CATALOG_FIGURES
};

struct policy_catalog_row {
    char region[GTM_NAME_MAX + 1], type[GTM_NAME_MAX + 1]; /* lower case; no region: of all */
    char arch[16];
    double figure[POLICY_CATALOG_FIGURES]; /* negative = unknown */
    uint32_t line, zone;                   /* while its list is read; a hash of the zone's name */
    int64_t at_ms;                         /* likewise; 0 = unknown */
};

/* Zero-initialise, set what is wanted, read, then policy_catalog_fini. */
struct policy_catalog {
    bool (*wanted)(void *ctx, const char *region,
                   const char *type); /* NULL: all. region may be "" */
    void *ctx;
    bool skip_zero; /* a wanted price of 0 is unknown instead of wrong */
    size_t zeros;   /* so many were */
    /* An import leaves a wrong row out, and says so here. NULL: such a row refuses its list. */
    struct gtm_diags *diags;
    char *const *regions; /* borrowed; they get the prices of a list that names no region */
    size_t regions_count;

    char currency[POLICY_CATALOG_CURRENCY]; /* "": no list states one */
    struct policy_catalog_row *rows;        /* by region and type, none twice */
    size_t count, cap;
};
void policy_catalog_fini(struct policy_catalog *catalog);

/* Adds a list; its figures replace those of earlier ones. GTM_EUNSUPPORTED (it is no list at all),
 * GTM_EPARSE or GTM_ELIMIT with file and line, or GTM_ENOMEM: the catalogue is empty then. */
int policy_catalog_read(struct policy_catalog *catalog, const char *file, const char *text,
                        size_t len, struct gtm_error *err) GTM_MUST_CHECK;
/* The rows that have a price, in gtm's own form; returns how many. */
size_t policy_catalog_write(const struct policy_catalog *catalog, struct gtm_buf *out);

/* False if the lists state another currency than this one ("EUR", "€"). */
bool policy_catalog_is_in(const struct policy_catalog *catalog, const char *currency);
bool policy_catalog_priced(const struct policy_catalog_row *row);
/* The first row of a region; how many it has in ret_count. */
const struct policy_catalog_row *policy_catalog_of(const struct policy_catalog *catalog,
                                                   const char *region, size_t *ret_count);
/* What price lists call a region of ours: its `cloud` behind the slash, else its name. */
const char *policy_catalog_region(const struct gtm_region *region);

#endif
