/* SPDX-License-Identifier: Apache-2.0
 *
 * A catalogue of prices by region and instance type. One reader accepts gtm's own format, public
 * lists with a row for each region and type, AWS's offer file and spot price history, and the
 * export of ec2instances.info; deploy/docs/reference/costs.md has their columns. Pure. A catalogue
 * has one writer, or any number of readers.
 */
#ifndef GTM_POLICIES_CAPACITY_CATALOG_H
#define GTM_POLICIES_CAPACITY_CATALOG_H

#include "gtm/base/buf.h"
#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

#define POLICY_CATALOG_BYTES_MAX (16u << 20)   /* of a catalogue that a fleet names */
#define POLICY_LIST_BYTES_MAX    (1024u << 20) /* of a list that is imported */
#define POLICY_CATALOG_ROWS_MAX  100000        /* rows that are kept */
#define POLICY_CATALOG_CURRENCY  4             /* bytes of an ISO 4217 code */

enum policy_catalog_figure {
    POLICY_CATALOG_VCPU = 0,
    POLICY_CATALOG_MEMORY_GIB,
    POLICY_CATALOG_INTERRUPTED, /* per cent of a spot pool in a month */
    POLICY_CATALOG_RESERVED,    /* this and the next two are hourly prices */
    POLICY_CATALOG_SPOT,
    POLICY_CATALOG_ON_DEMAND,
    POLICY_CATALOG_FIGURES
};

/* One instance type in one region. */
struct policy_catalog_row {
    char region[GTM_NAME_MAX + 1], type[GTM_NAME_MAX + 1]; /* lower case; region "" = any */
    char arch[16];
    double figure[POLICY_CATALOG_FIGURES]; /* negative = unknown */
    uint32_t line, zone; /* only while its list is read; `zone` is a hash of the zone's name */
    int64_t at_ms;       /* likewise: the time of a spot price; 0 = unknown */
};

/* Zero-initialise it, set the options in the first block, read lists, and call
 * policy_catalog_fini. */
struct policy_catalog {
    /* Selects the rows to keep; NULL keeps all. `region` may be "". */
    bool (*wanted)(void *ctx, const char *region, const char *type);
    void *ctx;
    bool skip_zero; /* a price of 0 in a wanted row is unknown instead of an error */
    size_t zeros;   /* output: how many such prices there were */
    /* If set, a bad row is left out and reported here. If NULL, a bad row fails its whole list. */
    struct gtm_diags *diags;
    char *const *regions; /* borrowed; they get the prices of a list that names no region */
    size_t regions_count;

    char currency[POLICY_CATALOG_CURRENCY]; /* "": no list states one */
    struct policy_catalog_row *rows;        /* sorted by region and type, without duplicates */
    size_t count, cap;
};
/* Frees the rows. The options stay, so the catalogue can be read into again. */
void policy_catalog_fini(struct policy_catalog *catalog);

/* Adds the list in `text`, whose figures replace those of earlier lists. `file` is its name in
 * messages. Fails with GTM_EUNSUPPORTED (it is no price list), GTM_EPARSE or GTM_ELIMIT (with file
 * and line), or GTM_ENOMEM, and then leaves the catalogue empty. */
int policy_catalog_read(struct policy_catalog *catalog, const char *file, const char *text,
                        size_t len, struct gtm_error *err) GTM_MUST_CHECK;
/* Appends the rows that have a price to `out`, in gtm's own format. Returns how many it wrote. */
size_t policy_catalog_write(const struct policy_catalog *catalog, struct gtm_buf *out);

/* Returns false if the lists state a currency other than this one ("EUR" or "€"). */
bool policy_catalog_in_currency(const struct policy_catalog *catalog, const char *currency);
/* Returns whether the row has a reserved, spot or on-demand price. */
bool policy_catalog_has_price(const struct policy_catalog_row *row);
/* Returns the first row of a region, or NULL, and the number of its rows in *ret_count. They are
 * valid until the catalogue changes. */
const struct policy_catalog_row *policy_catalog_rows(const struct policy_catalog *catalog,
                                                     const char *region, size_t *ret_count);
/* Returns a region's name in price lists: its `cloud` after the last slash, all of `cloud` if that
 * has no slash, or its own name if it has no `cloud`. */
const char *policy_catalog_region(const struct gtm_region *region);

#endif
