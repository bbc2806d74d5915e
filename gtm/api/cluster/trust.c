/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtmctl tells the cluster of changes that it makes with the CA's key: the issuers of a host,
 * and the audit entries of cert rotate and store secure. See hosts.h.
 */
#include "gtm/api/cluster/hosts.h"
#include "gtm/base/mem.h"
#include "gtm/base/revoked.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define FINGERPRINTS_MAX 1000 /* bytes */

static bool are_serials(const struct gtm_json *serials)
{
    EACH_ITEM(one, serials)
        if (!gtm_serial_ok(gtm_json_as_str(one)))
            return false;
    if (gtm_json_type(serials) == GTM_JSON_NULL)
        return true;
    return gtm_json_type(serials) == GTM_JSON_ARRAY && gtm_json_count(serials) <= GTM_ISSUERS_MAX;
}

static void write_issuers(struct gtm_api_req *req, struct gtm_api_change change,
                          const struct gtm_json *serials, const char *only)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    char key[GTM_ISSUERS_KEY_BYTES];
    struct gtm_json *doc =
        gtm_issuers_read(d->store, gtm_api_path(req, "host"), key, &change.write.expect);
    char *before = gtm_json_print(gtm_json_get(doc, "valid"), false);
    bool changed = change.write.expect == 0;
    EACH_ITEM(one, serials)
        changed |= gtm_issuers_add(doc, gtm_json_as_str(one));
    if (only)
        changed |= gtm_issuers_add(doc, only);
    if (only && gtm_issuers_revoke(doc, only, gtm_wall_ms(d->common))) {
        changed = true;
        change.verb = "host revoke";
    }
    char *after = gtm_json_print(gtm_json_get(doc, "valid"), false);
    change.item = gtm_json_object();
    gtm_json_add(change.item, "valid", gtm_json_copy(gtm_json_get(doc, "valid")));
    gtm_json_add(change.item, "revoked", gtm_json_copy(gtm_json_get(doc, "revoked")));
    change.before = before;
    change.after = after;
    change.write.key = key;
    change.write.json = doc;
    change.dry_run |= !changed;
    gtm_api_write_document(req, &change);
    gtm_free(before);
    gtm_free(after);
    gtm_json_free(doc);
}

void gtm_api_post_host_issuers(struct gtm_api_req *req)
{
    struct gtm_api_change change = {.verb = "host issuer", .kind = "HostIssuers", .repeats = true};
    struct gtm_json *body = gtm_api_read_change(req, "serials only reason", &change.dry_run);
    if (!body)
        return;
    const struct gtm_json *serials = gtm_json_get(body, "serials"),
                          *only = gtm_json_get(body, "only");
    change.reason = gtm_json_str(body, "reason", NULL);
    if (gtm_form_name.parse(gtm_api_path(req, "host"), NULL, &(struct gtm_error){0}) != GTM_OK)
        gtm_api_bad_request(req, "the host must be a name");
    else if (!are_serials(serials) ||
             (gtm_json_type(only) != GTM_JSON_NULL && !gtm_serial_ok(gtm_json_as_str(only))))
        gtm_api_bad_request(
            req,
            "serials must list up to %d serial numbers, and only can be one; each has "
            "up to 20 pairs of upper-case hexadecimal digits",
            GTM_ISSUERS_MAX);
    else if (!gtm_api_parts(req)->cluster)
        gtm_api_problem(req, 409, "conflict", "a standalone node has no list of hosts");
    else
        write_issuers(req, change, serials, gtm_json_as_str(only));
    gtm_json_free(body);
}

void gtm_api_post_audit_trust(struct gtm_api_req *req)
{
    struct gtm_api_change change = {.kind = "TrustChange", .repeats = true};
    struct gtm_json *body = gtm_api_read_change(req, "verb before after reason", &change.dry_run);
    if (!body)
        return;
    change.verb = gtm_json_str(body, "verb", "");
    change.before = gtm_json_str(body, "before", NULL);
    change.after = gtm_json_str(body, "after", "");
    change.reason = gtm_json_str(body, "reason", NULL);
    struct gtm_trust_change trust;
    bool has_before = gtm_json_type(gtm_json_get(body, "before")) != GTM_JSON_NULL;
    if (!change.after[0] || strlen(change.after) > FINGERPRINTS_MAX ||
        (has_before && (!change.before || strlen(change.before) > FINGERPRINTS_MAX)) ||
        !gtm_trust_change_init(gtm_api_parts(req)->store, change.verb, change.after, &trust)) {
        gtm_api_bad_request(
            req,
            "verb must be cert rotate or store secure, and after is required; before "
            "and after are texts of at most %d bytes",
            FINGERPRINTS_MAX);
        gtm_json_free(body);
        return;
    }
    change.before = change.before ? change.before : trust.before;
    change.item = gtm_json_object();
    gtm_json_add_bool(change.item, "changed", trust.is_new);
    change.write = trust.write;
    change.dry_run |= !trust.is_new;
    gtm_api_write_document(req, &change);
    gtm_json_free(trust.next);
    gtm_json_free(trust.last);
    gtm_json_free(body);
}
