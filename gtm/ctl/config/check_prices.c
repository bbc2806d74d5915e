/* SPDX-License-Identifier: Apache-2.0
 *
 * See check_prices.h.
 */
#include "gtm/ctl/config/check_prices.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/say.h"

#include <string.h>

int ctl_read_catalog(struct policy_prices *prices, struct gtm_error *err)
{
    char *text = NULL;
    size_t len = 0;
    if (prices->path == NULL)
        return GTM_OK;
    int rc = gtm_fs_read(prices->path, POLICY_CATALOG_BYTES_MAX, &text, &len, err);
    if (rc == GTM_OK)
        rc = policy_prices_read_catalog(prices, text, len, err);
    gtm_free(text);
    /* Only gtmctl checks this, so that an upgrade of gtmd takes no running fleet's mix away. */
    if (rc == GTM_OK && !policy_catalog_in_currency(&prices->catalog, prices->currency)) {
        rc = gtm_error_at(err, GTM_EPARSE, prices->path, 1, 0,
                          "the prices are in %s, but scaling target %s uses %s: set its "
                          "prices.currency to %s, or convert the prices",
                          prices->catalog.currency, prices->fleet->name, prices->currency,
                          prices->catalog.currency);
        policy_catalog_fini(&prices->catalog);
    }
    return rc;
}

static bool check_fleet(struct policy_prices *prices, struct gtm_diags *diags)
{
    char why[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    const struct gtm_fleet *fleet = prices->fleet;
    struct gtm_error err = {0};
    int rc = ctl_read_catalog(prices, &err);
    if ((rc == GTM_EPARSE || rc == GTM_ELIMIT) && err.line > 0) {
        gtm_diags_add(diags, GTM_SEV_ERROR, prices->path, err.line, 1, "%s", err.text);
        return false;
    }
    if (rc != GTM_OK || policy_prices_check(prices, &err) != GTM_OK)
        gtm_diags_add(diags, GTM_SEV_WARNING, prices->intent->path, fleet->pos.line, fleet->pos.col,
                      "scaling target %s will have no instance mix: %s", fleet->name,
                      gtm_error_format(&err, why, sizeof(why)));
    return true;
}

bool ctl_check_prices(const struct gtm_intent *intent, bool travelling, struct gtm_diags *diags)
{
    bool ok = true;
    for (size_t i = 0; i < intent->fleets_count; i++) {
        struct policy_prices *prices = policy_prices_new(intent, i);
        if (prices == NULL)
            gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, 0, 0, "out of memory");
        if (prices == NULL || !travelling || gtm_json_str(prices->conf, "file", "")[0] != '/')
            ok = prices != NULL && check_fleet(prices, diags) && ok;
        policy_prices_free(prices);
    }
    return ok;
}

int ctl_check_prices_of(const char *path, const char *text, size_t len)
{
    struct gtm_diags ignored = {0}, diags = {0};
    struct gtm_intent *intent =
        memmem(text, len, "prices", 6) != NULL ? gtm_intent_parse(path, text, len, &ignored) : NULL;
    bool ok = intent == NULL || ctl_check_prices(intent, true, &diags);
    gtm_diags_print(&diags, stderr);
    if (!ok)
        ctl_error("a price catalogue is invalid; nothing was sent");
    gtm_intent_unref(intent);
    gtm_diags_fini(&ignored);
    gtm_diags_fini(&diags);
    return ok ? CTL_OK : CTL_FAILED;
}
