/* SPDX-License-Identifier: Apache-2.0
 *
 * Merges price lists into a catalogue, looks rows up, and writes gtm's own format. See catalog.h.
 */
#include "policies/capacity/catalog.h"

#include "gtm/base/mem.h"
#include "policies/capacity/catalog_int.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

void policy_catalog_fini(struct policy_catalog *catalog)
{
    gtm_free(catalog->rows);
    catalog->rows = NULL;
    catalog->count = catalog->cap = 0;
    catalog->currency[0] = '\0';
}

static int by_name(const struct policy_catalog_row *a, const struct policy_catalog_row *b)
{
    int order = strcmp(a->region, b->region);
    return order ? order : strcmp(a->type, b->type);
}

static int by_line(const void *a, const void *b)
{
    const struct policy_catalog_row *x = a, *y = b;
    int order = by_name(x, y);
    return order ? order : (x->line > y->line) - (x->line < y->line);
}

static int report_conflict(struct catalog_list *list, const struct policy_catalog_row *row,
                           const struct policy_catalog_row *earlier)
{
    list->csv.line = row->line;
    return CATALOG_FAIL(list, "%s in %s stands in line %u already, with other figures", row->type,
                        row->region, (unsigned)earlier->line);
}

/* ---- spot prices by zone and time ---- */

static int by_zone_latest_first(const void *a, const void *b)
{
    const struct policy_catalog_row *x = a, *y = b;
    int order = by_name(x, y);
    order = order ? order : (x->zone > y->zone) - (x->zone < y->zone);
    order = order ? order : (x->at_ms < y->at_ms) - (x->at_ms > y->at_ms);
    return order ? order : by_line(a, b);
}

static int keep_latest(struct catalog_list *list)
{
    struct policy_catalog *c = list->catalog;
    size_t kept = list->first;
    if (c->count > kept)
        qsort(c->rows + kept, c->count - kept, sizeof(*c->rows), by_zone_latest_first);
    for (size_t i = kept; i < c->count; i++) {
        const struct policy_catalog_row *row = &c->rows[i];
        struct policy_catalog_row *latest = kept > list->first ? &c->rows[kept - 1] : NULL;
        if (!latest || by_name(latest, row) != 0 || latest->zone != row->zone) {
            c->rows[kept++] = *row;
            continue;
        }
        for (int f = 0; f < POLICY_CATALOG_FIGURES; f++) {
            double *to = &latest->figure[f], from = row->figure[f];
            if (row->at_ms == 0 && *to >= 0 && from >= 0 && *to != from)
                return report_conflict(list, row, latest);
            if (*to < 0 || row->at_ms == latest->at_ms)
                *to = fmax(*to, from);
        }
    }
    c->count = kept;
    return GTM_OK;
}

/* A group spreads its instances evenly over its zones, so it pays their mean. */
static void average_zones(struct policy_catalog *c, size_t from, enum policy_catalog_figure f)
{
    for (size_t end = from; from < c->count;) {
        double sum = 0, zones = 0;
        for (; end < c->count && by_name(&c->rows[from], &c->rows[end]) == 0; end++) {
            sum += fmax(c->rows[end].figure[f], 0);
            zones += c->rows[end].figure[f] >= 0;
        }
        for (; from < end; from++)
            c->rows[from].figure[f] = zones > 0 ? round(sum / zones * 1e9) / 1e9 : -1;
    }
}

/* ---- the rows of all lists ---- */

int catalog__add_row(struct catalog_list *list, const struct policy_catalog_row *row)
{
    struct policy_catalog *c = list->catalog;
    bool full = c->count == POLICY_CATALOG_ROWS_MAX;
    int rc = full && list->history ? keep_latest(list) : GTM_OK;
    if (rc != GTM_OK)
        return rc;
    /* Unless that frees a tenth, a long history would be sorted again after every few rows. */
    if (full && c->count > POLICY_CATALOG_ROWS_MAX - POLICY_CATALOG_ROWS_MAX / 10)
        return gtm_error_at(list->err, GTM_ELIMIT, list->csv.file, list->csv.line, 0,
                            "more than %d rows: name fewer regions or types",
                            POLICY_CATALOG_ROWS_MAX);
    if (GTM_GROW(c->rows, c->cap, c->count + 1) != GTM_OK)
        return gtm_error_set(list->err, GTM_ENOMEM, "no memory for a catalogue");
    c->rows[c->count++] = *row;
    return GTM_OK;
}

/* Merges rows with the same region and type. strict: they are of one list, and must not differ. */
static int merge_rows(struct catalog_list *list, size_t from, bool strict)
{
    struct policy_catalog *c = list->catalog;
    size_t kept = from;
    if (c->count > from)
        qsort(c->rows + from, c->count - from, sizeof(*c->rows), by_line);
    for (size_t i = from; i < c->count; i++) {
        const struct policy_catalog_row *row = &c->rows[i];
        if (kept == from || by_name(&c->rows[kept - 1], row) != 0) {
            c->rows[kept++] = *row;
            continue;
        }
        struct policy_catalog_row *last = &c->rows[kept - 1];
        for (int f = 0; f < POLICY_CATALOG_FIGURES; f++) {
            if (row->figure[f] < 0)
                continue;
            if (strict && last->figure[f] >= 0 && last->figure[f] != row->figure[f])
                return report_conflict(list, row, last);
            last->figure[f] = row->figure[f];
        }
        if (row->arch[0])
            memcpy(last->arch, row->arch, sizeof(last->arch));
    }
    c->count = kept;
    return GTM_OK;
}

/* Rows without a region sort first, and supply the sizes that other rows lack. */
static void fill_in_sizes(struct policy_catalog *c)
{
    size_t sizes = 0;
    policy_catalog_rows(c, "", &sizes);
    for (size_t i = 0; i < c->count; i++)
        c->rows[i].line = 0; /* before all rows of the next list */
    for (size_t i = sizes; sizes > 0 && i < c->count; i++) {
        struct policy_catalog_row *row = &c->rows[i], key = *row;
        key.region[0] = '\0';
        const struct policy_catalog_row *size = bsearch(&key, c->rows, sizes, sizeof(key), by_line);
        for (int f = 0; size && f <= POLICY_CATALOG_MEMORY_GIB; f++)
            row->figure[f] = row->figure[f] < 0 ? size->figure[f] : row->figure[f];
        if (size && !row->arch[0])
            memcpy(row->arch, size->arch, sizeof(row->arch));
    }
}

int policy_catalog_read(struct policy_catalog *catalog, const char *file, const char *text,
                        size_t len, struct gtm_error *err)
{
    struct catalog_list list = {.catalog = catalog, .err = err, .first = catalog->count};
    int rc = gtm_csv_open(&list.csv, file, text, len, err);
    if (rc != GTM_ENOMEM)
        rc = rc == GTM_OK ? catalog__read_rows(&list) : GTM_EUNSUPPORTED;
    if (rc == GTM_OK && list.history && (rc = keep_latest(&list)) == GTM_OK) {
        average_zones(catalog, list.first, POLICY_CATALOG_SPOT);
        average_zones(catalog, list.first, POLICY_CATALOG_INTERRUPTED);
    }
    if (rc == GTM_OK)
        rc = merge_rows(&list, list.first, true);
    if (rc == GTM_OK)
        rc = merge_rows(&list, 0, false);
    if (rc == GTM_OK)
        fill_in_sizes(catalog);
    else
        policy_catalog_fini(catalog);
    gtm_csv_close(&list.csv);
    return rc;
}

bool policy_catalog_in_currency(const struct policy_catalog *catalog, const char *currency)
{
    struct gtm_csv_unit unit;
    if (gtm_csv_unit_parse(currency, &unit) && unit.currency)
        currency = unit.currency;
    return !catalog->currency[0] || strcasecmp(catalog->currency, currency) == 0;
}

bool policy_catalog_has_price(const struct policy_catalog_row *row)
{
    return row->figure[POLICY_CATALOG_RESERVED] > 0 || row->figure[POLICY_CATALOG_SPOT] > 0 ||
           row->figure[POLICY_CATALOG_ON_DEMAND] > 0;
}

size_t policy_catalog_write(const struct policy_catalog *catalog, struct gtm_buf *out)
{
    size_t written = 0;
    gtm_buf_adds(out, CATALOG_TITLE ": prices of one instance and hour");
    if (catalog->currency[0])
        gtm_buf_addf(out, CATALOG_CURRENCY "%s", catalog->currency);
    gtm_buf_adds(out, "\nregion,type,arch,vcpu,memory_gib,interrupted_pct,reserved,spot,on_demand");
    for (size_t i = 0; i < catalog->count; i++) {
        const struct policy_catalog_row *row = &catalog->rows[i];
        if (!policy_catalog_has_price(row))
            continue;
        written++;
        gtm_buf_addf(out, "\n%s,%s,%s", row->region, row->type, row->arch);
        for (int f = 0; f < POLICY_CATALOG_FIGURES; f++) {
            gtm_buf_addc(out, ',');
            if (row->figure[f] >= 0)
                gtm_buf_addf(out, "%.12g", row->figure[f]);
        }
    }
    gtm_buf_adds(out, "\n" CATALOG_END "\n");
    return written;
}

/* The first row whose region is after this one, or with `same` this one. */
static size_t region_bound(const struct policy_catalog *catalog, const char *region, bool same)
{
    size_t low = 0, high = catalog->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = strcasecmp(catalog->rows[middle].region, region);
        if (order < 0 || (order == 0 && !same))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct policy_catalog_row *policy_catalog_rows(const struct policy_catalog *catalog,
                                                     const char *region, size_t *ret_count)
{
    size_t first = region_bound(catalog, region, true);
    *ret_count = region_bound(catalog, region, false) - first;
    return *ret_count ? &catalog->rows[first] : NULL;
}

const char *policy_catalog_region(const struct gtm_region *region)
{
    const char *slash = region->cloud ? strrchr(region->cloud, '/') : NULL;
    return slash ? slash + 1 : region->cloud ? region->cloud : region->name;
}
