/* SPDX-License-Identifier: Apache-2.0
 *
 * /operations/{operation}/certificate: the failover record of a finished operation. It consists of
 * the evidence, and of the audit chain up to the entry that has the evidence's digest. gtmctl
 * verifies it, and nothing is verified here. See deploy/openapi.yaml.
 */
#include "replication/core/certificate.h"
#include "gtm/api/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

struct asking {
    struct gtm_api_req *req;
    struct gtm_json *evidence;
    char id[GTM_OPERATION_ID_BYTES], voucher[REPL_VOUCHER_BYTES], first[GTM_AUDIT_KEY_BYTES];
};

static void end(struct asking *x)
{
    gtm_json_free(x->evidence);
    gtm_free(x);
}

static void unavailable(struct asking *x, int code, const struct gtm_error *err)
{
    gtm_api_problem(x->req, 503, "unavailable", "the evidence of %s cannot be read: %s", x->id,
                    err && err->text[0] ? err->text : gtm_err_text(code));
    end(x);
}

static void on_chain(void *arg, const struct gtm_store_fetched *fetched)
{
    struct asking *x = arg;
    size_t last = 0;
    if (fetched->code) {
        unavailable(x, fetched->code, fetched->err);
        return;
    }
    const struct gtm_store_entry *entries = fetched->entries;
    while (last < fetched->count &&
           !repl_certificate_ends(entries[last].value, entries[last].value_len, x->voucher))
        last++;
    if (last == fetched->count || strcmp(entries[0].key, x->first) != 0) {
        gtm_api_problem(x->req, 409, "conflict",
                        "no audit entry vouches for the evidence of %s: it was pruned, or one of "
                        "the two was changed (gtmctl audit verify)",
                        x->id);
        end(x);
        return;
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "v", 1);
    gtm_json_add(item, "evidence", x->evidence);
    x->evidence = NULL;
    struct gtm_json *audit = gtm_json_add_array(item, "audit");
    for (size_t i = 0; i <= last; i++)
        gtm_json_append_str(audit, entries[i].value);
    gtm_api_hashed_item(x->req, "OperationCertificate", item);
    end(x);
}

static void on_evidence(void *arg, const struct gtm_store_fetched *fetched)
{
    struct asking *x = arg;
    struct gtm_error err = {0};
    if (fetched->code) {
        unavailable(x, fetched->code, fetched->err);
        return;
    }
    if (!fetched->count) {
        gtm_api_problem(x->req, 404, "notfound",
                        "no evidence of %s was kept: an older version ended it, or it gave way "
                        "before it had changed anything. gtmctl operation show %s has its steps",
                        x->id, x->id);
        end(x);
        return;
    }
    x->evidence = gtm_json_parse(fetched->entries->value, fetched->entries->value_len, &err);
    gtm_audit_key(repl_certificate_first(x->evidence), x->first);
    int rc = !x->evidence ? GTM_EPARSE
             : !repl_evidence_voucher(x->evidence, x->voucher)
                 ? GTM_ENOMEM
                 : gtm_store_fetch(gtm_api_parts(x->req)->store, x->first, GTM_AUDIT_PREFIX ":",
                                   GTM_STORE_FETCH_MAX, on_chain, x);
    if (rc)
        unavailable(x, rc, &err);
}

void gtm_api_get_operation_certificate(struct gtm_api_req *req)
{
    struct gtm_operation op;
    char key[REPL_KEY_BYTES];
    if (!gtm_api_find_operation(req, &op))
        return;
    if (!gtm_api_operation_group(&op)) {
        gtm_api_problem(req, 409, "conflict",
                        "%s is of kind %s; only a failover or switchover of one database cluster "
                        "has a failover record: gtmctl operation list",
                        op.id, op.kind);
        return;
    }
    if (!gtm_operation_ended(&op)) {
        gtm_api_problem(req, 409, "conflict", "%s has not ended yet: gtmctl operation watch %s",
                        op.id, op.id);
        return;
    }
    struct asking *x = gtm_calloc(1, sizeof(*x));
    if (!x) {
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    x->req = req;
    memcpy(x->id, op.id, sizeof(x->id));
    snprintf(key, sizeof(key), GTM_EVIDENCE_PREFIX "%s", op.id);
    int rc = gtm_store_fetch(gtm_api_parts(req)->store, key, NULL, 1, on_evidence, x);
    if (rc)
        unavailable(x, rc, NULL);
}
