/* SPDX-License-Identifier: Apache-2.0
 *
 * See check_tables.h.
 */
#include "gtm/ctl/config/check_tables.h"

#include "dns/key/key.h"
#include "dns/wire/name.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "policies/latency.h"

#include <string.h>

#define KEYS_BYTES_MAX (1u << 20)

static bool check_table(const struct gtm_intent *intent, unsigned policy, struct gtm_diags *diags)
{
    const struct gtm_policy *p = &intent->policies[policy];
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;
    if (p->steer != GTM_STEER_LATENCY || !p->has_pool || p->latency_file == NULL)
        return true;
    if (gtm_fs_read(p->latency_file, POLICY_LATENCY_BYTES_MAX, &text, &len, &err) != GTM_OK) {
        gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, p->pos.line, p->pos.col,
                      "policy %s: its latency table: %s: %s", p->name, p->latency_file, err.text);
        return false;
    }
    struct policy_latency *table =
        policy_latency_parse(intent, policy, p->latency_file, text, len, diags);
    gtm_free(text);
    policy_latency_free(table);
    return table != NULL;
}

static int any_key(void *ctx, const uint8_t *rdata, size_t len, struct gtm_error *err)
{
    (void)ctx, (void)rdata, (void)len, (void)err;
    return 0; /* whether it fits gtm's own keys only gtmd knows */
}

static bool check_signer(const struct gtm_intent *intent, const struct gtm_zone_conf *zone,
                         const char *path, struct gtm_diags *diags)
{
    struct gtm_error err = {0};
    uint8_t name[DNS_NAME_MAX];
    char *text = NULL;
    size_t len = 0;
    int rc = dns_name_parse(zone->name, strlen(zone->name), NULL, name, &len, &err);
    rc = rc ? rc : gtm_fs_read(path, KEYS_BYTES_MAX, &text, &len, &err);
    rc = rc ? rc : dns_key_records(name, text, len, any_key, NULL, &err);
    if (rc && err.line)
        gtm_error_wrap(&err, "line %u", err.line);
    if (rc)
        gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, zone->pos.line, zone->pos.col,
                      "zone %s: other_signers: %s: %s", zone->name, path, err.text);
    gtm_free(text);
    return rc == 0;
}

bool ctl_check_tables(const struct gtm_intent *intent, struct gtm_diags *diags)
{
    bool ok = true;

    for (unsigned i = 0; intent != NULL && i < intent->policies_count; i++)
        ok = check_table(intent, i, diags) && ok;
    for (size_t z = 0; intent != NULL && z < intent->zones_count; z++) {
        const struct gtm_zone_conf *zone = &intent->zones[z];
        for (size_t i = 0; i < zone->dnssec.other_signers_count; i++)
            ok = check_signer(intent, zone, zone->dnssec.other_signers[i], diags) && ok;
    }
    return ok;
}
