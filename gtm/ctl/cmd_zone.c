/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl zone: what is served, and checking a zone file without gtmd.
 */
#include "dns/zone/zone.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RECORDS_DEFAULT 1000u
#define PAGE_MAX        1000u

static const struct ctl_column record_columns[] = {
    {"NAME", "name", CTL_COL_TEXT, false, false}, {"TTL", "ttl_seconds", CTL_COL_TEXT, false, true},
    {"TYPE", "type", CTL_COL_TEXT, false, false}, {"POLICY", "policy", CTL_COL_TEXT, false, false},
    {"DATA", "data", CTL_COL_LINE, false, false}, {0}};

/* ---- transfers now ---- */

void ctl_print_transfer(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    int64_t asked = gtm_json_i64(item, "asked", 0);

    ctl_addf(out, "%s: %" PRId64 " %s server%s %s\n", ctl->argv[0], asked,
             strcmp(ctl->command->verb, "refresh") == 0 ? "primary" : "secondary",
             asked == 1 ? "" : "s",
             ctl->dry_run ? "would be asked (dry run)" : "asked; see: gtmctl zone list -o wide");
}

/* ---- records ---- */

/* Page by page into one envelope, whose "next" is the first record left out, or null. */
static int get_records(struct ctl *ctl, struct gtm_json **ret_root)
{
    uint64_t left = ctl->limit > 0 ? ctl->limit : RECORDS_DEFAULT;
    int64_t after = 0;
    bool more = true;
    int rc = CTL_OK;

    while (more && left > 0) {
        struct gtm_json *page = NULL;
        char *path = ctl_path("/api/v1/zones/%s/records", ctl->argv[0]);
        path = ctl_query_number(path, "limit", (int64_t)(left < PAGE_MAX ? left : PAGE_MAX));
        path = ctl_query_number(path, "after", after);
        rc = ctl_get(ctl, ctl_query(path, "name", ctl->name), &page);
        size_t got = gtm_json_count(gtm_json_get(page, "items"));
        ctl_add_page(ret_root, page);
        left -= got < left ? got : left;
        more = gtm_json_type(gtm_json_get(page, "next")) == GTM_JSON_NUMBER && got > 0;
        after = gtm_json_i64(page, "next", 0);
        gtm_json_free(page);
    }
    gtm_json_add_i64_if(*ret_root, "next", more, after);
    return rc;
}

int ctl_zone_records(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    int rc = get_records(ctl, &root);

    if (rc == CTL_OK)
        rc = ctl_show(ctl, root, record_columns);
    if (rc == CTL_OK && gtm_json_type(gtm_json_get(root, "next")) == GTM_JSON_NUMBER)
        ctl_error("there are more records: --limit N shows more");
    gtm_json_free(root);
    return rc;
}

/* ---- checking a file ---- */

/* db/example.com.zone → example.com */
static void origin_of(const char *path, char out[256])
{
    static const char *const ends[] = {".zone", ".db", ".txt"};
    const char *slash = strrchr(path, '/');

    snprintf(out, 256, "%s", slash != NULL ? slash + 1 : path);
    for (size_t i = 0; i < 3; i++) {
        size_t n = strlen(out), e = strlen(ends[i]);
        if (n > e && strcmp(out + n - e, ends[i]) == 0) {
            out[n - e] = 0;
            return;
        }
    }
}

int ctl_zone_check(struct ctl *ctl)
{
    char origin[256], more[96] = "";
    struct gtm_diags diags = {0};
    struct dns_zone_info info;

    origin_of(ctl->argv[0], origin);
    struct dns_zone_spec spec = {.origin = ctl->origin != NULL ? ctl->origin : origin,
                                 .path = ctl->argv[0]};
    struct dns_zone *zone = dns_zone_load(&spec, &diags);
    struct ctl_verdict verdict = {.kind = "ZoneCheck", .subject = spec.origin, .ok = zone != NULL};
    struct gtm_json *facts = gtm_json_object();
    gtm_json_add_str(facts, "zone", spec.origin);
    gtm_json_add_str(facts, "file", spec.path);
    if (zone != NULL) {
        dns_zone_info(zone, &info);
        gtm_json_add_i64(facts, "serial", info.serial);
        gtm_json_add_i64(facts, "records", (int64_t)info.records);
        gtm_json_add_i64(facts, "names", (int64_t)info.names);
        snprintf(more, sizeof(more), ", serial %" PRIu32 ", %zu records, %zu names", info.serial,
                 info.records, info.names);
        if (info.is_signed)
            gtm_diags_add(&diags, GTM_SEV_WARNING, spec.path, info.signed_at, 0,
                          "%s, unless it has dnssec: {sign: true, mode: keep}, which gtmctl "
                          "validate FILE checks",
                          DNS_ZONE_SIGNED_WHY);
    }
    dns_zone_unref(zone);
    verdict.more = more;
    return ctl_conclude(ctl, &verdict, facts, &diags);
}
