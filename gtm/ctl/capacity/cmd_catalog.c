/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl fleet catalog import: converts providers' public price lists into gtm's price catalogue.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "policies/capacity/prices.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Shell patterns for regions or for instance types. Without a pattern, everything matches. */
struct filter {
    const char *what;
    char **patterns;
    size_t count, cap;
    bool failed;
};

struct import {
    struct filter regions, types;
    struct filter own;           /* REGION of the argument that is being read */
    size_t own_rows, other_rows; /* that its list has of those regions, and of others */
    struct policy_catalog catalog;
};

static void add_pattern(struct filter *filter, const char *text, size_t len)
{
    for (size_t i = 0; i < filter->count; i++)
        if (strlen(filter->patterns[i]) == len && strncmp(filter->patterns[i], text, len) == 0)
            return;
    void *list = filter->patterns;
    filter->failed |= gtm_grow(&list, &filter->cap, filter->count + 1, sizeof(char *)) != GTM_OK;
    filter->patterns = list;
    char *copy = filter->failed ? NULL : gtm_strndup(text, len);
    filter->failed |= copy == NULL;
    if (copy != NULL)
        filter->patterns[filter->count++] = copy;
}

static void add_patterns(struct filter *filter, const char *list)
{
    for (size_t len; list != NULL && *(list += strspn(list, ", ")) != 0; list += len) {
        len = strcspn(list, ", ");
        const char *slash = memrchr(list, '/', len), *name = slash != NULL ? slash + 1 : list;
        add_pattern(filter, name, len - (size_t)(name - list));
    }
}

static void filter_fini(struct filter *filter)
{
    for (size_t i = 0; i < filter->count; i++)
        gtm_free(filter->patterns[i]);
    gtm_free(filter->patterns);
}

static bool matches(const struct filter *filter, const char *name)
{
    for (size_t i = 0; i < filter->count; i++)
        if (fnmatch(filter->patterns[i], name, FNM_CASEFOLD) == 0)
            return true;
    return filter->count == 0;
}

static bool is_wanted(void *ctx, const char *region, const char *type)
{
    struct import *im = ctx;
    bool own = region[0] == 0 || matches(&im->own, region);
    im->own_rows += own;
    im->other_rows += !own;
    return own && (region[0] == 0 || matches(&im->regions, region)) && matches(&im->types, type);
}

/* The types of all fleets, and the regions of those that have types. */
static int filter_by_intent(const struct ctl *ctl, struct import *im)
{
    struct gtm_intent *intent = ctl_read_intent(ctl->file);
    bool any = false;
    for (size_t i = 0; intent != NULL && i < intent->fleets_count; i++) {
        const struct gtm_fleet *fleet = &intent->fleets[i];
        struct policy_prices *prices = fleet->types_count ? policy_prices_new(intent, i) : NULL;
        any |= prices != NULL;
        for (size_t t = 0; t < fleet->types_count; t++)
            add_pattern(&im->types, fleet->types[t].name, strlen(fleet->types[t].name));
        for (size_t r = 0; prices != NULL && r < prices->regions_count; r++)
            add_patterns(&im->regions, policy_catalog_region(&intent->regions[prices->regions[r]]));
        policy_prices_free(prices);
    }
    if (intent != NULL && !any)
        ctl_error("%s has no scaling target with `types`; to price replicas, `prices: {replica: "
                  "0.05}` is enough",
                  ctl->file);
    gtm_intent_unref(intent);
    return any ? CTL_OK : CTL_FAILED;
}

static int read_list(struct import *im, const char *path)
{
    char *text = NULL;
    struct gtm_error err = {0};
    size_t len = 0, zeros = im->catalog.zeros;
    bool input = strcmp(path, "-") == 0;
    if (input && (text = ctl_read_stdin(&len)) == NULL)
        return CTL_FAILED;
    int rc = input ? GTM_OK : gtm_fs_read(path, POLICY_LIST_BYTES_MAX, &text, &len, &err);
    struct gtm_diags diags = {0};
    im->catalog.diags = &diags;
    if (rc == GTM_OK)
        rc = policy_catalog_read(&im->catalog, input ? "standard input" : path, text, len, &err);
    im->catalog.diags = NULL;
    gtm_diags_print(&diags, stderr);
    gtm_diags_fini(&diags);
    gtm_free(text);
    if (rc == GTM_OK)
        return CTL_OK;
    ctl_fail_with(CTL_FAILED, &err);
    if (im->catalog.zeros > zeros && !im->catalog.skip_zero)
        ctl_hint("a public list may write 0 for a price that it does not know: --skip-zero leaves "
                 "such prices out, or use --regions and --types to exclude them");
    return CTL_FAILED;
}

/* FILE or REGION=FILE. A list that names no region is for REGION, or else for the wanted regions.
 * Of a list that names regions, only REGION is taken. */
static int read_argument(struct import *im, const char *argument)
{
    const char *equals = access(argument, F_OK) != 0 ? strchr(argument, '=') : NULL;
    if (equals != NULL && access(equals + 1, F_OK) != 0 && strchr(argument, '/') != NULL &&
        strchr(argument, '/') < equals)
        equals = NULL; /* a mistyped path such as data/year=2026/list.csv */
    const struct filter *regions = equals != NULL ? &im->own : &im->regions;
    char names[256];
    snprintf(names, sizeof(names), "%.*s", equals != NULL ? (int)(equals - argument) : 0, argument);
    add_patterns(&im->own, names);
    im->own_rows = im->other_rows = 0;
    im->catalog.regions = regions->patterns;
    im->catalog.regions_count = regions->count;
    for (size_t i = 0; i < regions->count; i++)
        if (strpbrk(regions->patterns[i], "*?[") != NULL)
            im->catalog.regions_count = 0;
    int rc = read_list(im, equals != NULL ? equals + 1 : argument);
    im->catalog.regions_count = 0;
    if (rc == CTL_OK && im->other_rows > 0 && im->own_rows == 0) {
        ctl_error("%s: the list names its regions, and %s is not among them", argument, names);
        ctl_hint("REGION= does not rename a region: give the file alone, and name the provider's "
                 "region in `cloud`");
        rc = CTL_FAILED;
    } else if (rc == CTL_OK && im->other_rows > 0) {
        ctl_hint("%s: %zu rows of other regions were left out", argument, im->other_rows);
    }
    filter_fini(&im->own);
    im->own = (struct filter){0};
    return rc;
}

/* Returns whether each pattern has a price. This detects a list that was cut between two rows. */
static bool has_all(const struct policy_catalog *catalog, const struct filter *filter, bool regions)
{
    bool all = true;
    for (size_t i = 0; i < filter->count; i++) {
        const struct policy_catalog_row *row = catalog->rows;
        size_t left = catalog->count;
        while (left > 0 && (!policy_catalog_has_price(row) ||
                            fnmatch(filter->patterns[i], regions ? row->region : row->type,
                                    FNM_CASEFOLD) != 0)) {
            left--;
            row++;
        }
        if (left == 0)
            ctl_error("the lists have no matching price for the %s '%s'", filter->what,
                      filter->patterns[i]);
        all &= left > 0;
    }
    if (!all)
        ctl_hint("%s, or is a list truncated?",
                 regions ? "does the region's `cloud` have the name that the lists use"
                         : "is it spelt as in the lists");
    return all;
}

static int write_catalog(const struct ctl *ctl, const struct import *im)
{
    struct gtm_buf out = {0};
    struct gtm_error err = {0};
    size_t rows = policy_catalog_write(&im->catalog, &out);
    int rc = CTL_FAILED;
    if (rows == 0)
        ctl_error("the lists have no prices");
    else if (ctl->catalog.out == NULL || out.failed)
        rc = ctl_put(&out);
    else if (gtm_fs_write_atomic(ctl->catalog.out, out.data, out.len, 0644, &err) != GTM_OK)
        ctl_error("%s: %s", ctl->catalog.out, err.text);
    else
        rc = CTL_OK;
    gtm_buf_fini(&out);
    if (rc == CTL_OK && im->catalog.zeros > 0)
        ctl_hint("%zu prices of 0 were left out", im->catalog.zeros);
    if (rc == CTL_OK && !policy_catalog_in_currency(&im->catalog, "USD"))
        ctl_hint("the prices are in %s: the scaling target needs `prices: {currency: %s}`",
                 im->catalog.currency, im->catalog.currency);
    if (rc == CTL_OK && ctl->catalog.out != NULL)
        ctl_hint("%s has %zu rows; name it in `prices: {file: …}`, and apply", ctl->catalog.out,
                 rows);
    return rc;
}

int ctl_fleet_catalog(struct ctl *ctl)
{
    struct import im = {.regions.what = "region", .types.what = "type"};
    if (strcmp(ctl->argv[0], "import") != 0)
        return ctl_fail(CTL_USAGE, "usage: gtmctl fleet catalog import LIST...");
    im.catalog = (struct policy_catalog){
        .wanted = is_wanted, .ctx = &im, .skip_zero = ctl->catalog.skip_zero};
    int rc = ctl->file != NULL ? filter_by_intent(ctl, &im) : CTL_OK;
    add_patterns(&im.regions, ctl->catalog.regions);
    add_patterns(&im.types, ctl->catalog.types);
    if (im.regions.failed || im.types.failed)
        rc = ctl_out_of_memory();
    for (int i = 1; i < ctl->argc && rc == CTL_OK; i++)
        rc = read_argument(&im, ctl->argv[i]);
    if (rc == CTL_OK)
        rc = has_all(&im.catalog, &im.regions, true) && has_all(&im.catalog, &im.types, false)
                 ? write_catalog(ctl, &im)
                 : CTL_FAILED;
    policy_catalog_fini(&im.catalog);
    filter_fini(&im.regions);
    filter_fini(&im.types);
    return rc;
}
