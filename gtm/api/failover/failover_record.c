/* SPDX-License-Identifier: Apache-2.0
 *
 * /operations/{operation}/certificate: the failover record of a finished operation. It consists of
 * the evidence, and of the audit chain up to the entry that has the evidence's digest. gtmctl
 * verifies it, and nothing is verified here. See deploy/openapi.yaml.
 */
#include "replication/core/documents/failover_record.h"
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

struct call {
    struct gtm_api_req *req;
    struct gtm_json *evidence;
    char id[GTM_OPERATION_ID_BYTES], digest[REPL_DIGEST_BYTES], first[GTM_AUDIT_KEY_BYTES];
};

static void call_free(struct call *c)
{
    gtm_json_free(c->evidence);
    gtm_free(c);
}

static void answer_unavailable(struct call *c, int code, const struct gtm_error *err)
{
    gtm_api_problem(c->req, 503, "unavailable", "the evidence of %s cannot be read: %s", c->id,
                    gtm_api_error_text(code, err));
    call_free(c);
}

static void on_chain(void *arg, const struct gtm_store_fetched *fetched)
{
    struct call *c = arg;
    size_t last = 0;
    if (fetched->code) {
        answer_unavailable(c, fetched->code, fetched->err);
        return;
    }
    const struct gtm_store_entry *entries = fetched->entries;
    while (last < fetched->count &&
           !repl_record_is_last_entry(entries[last].value, entries[last].value_len, c->digest))
        last++;
    if (last == fetched->count || strcmp(entries[0].key, c->first) != 0) {
        gtm_api_problem(c->req, 409, "conflict",
                        "no audit entry vouches for the evidence of %s: it was pruned, or one of "
                        "the two was changed (gtmctl audit verify)",
                        c->id);
        call_free(c);
        return;
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "v", 1);
    gtm_json_add(item, "evidence", c->evidence);
    c->evidence = NULL;
    struct gtm_json *audit = gtm_json_add_array(item, "audit");
    for (size_t i = 0; i <= last; i++)
        gtm_json_append_str(audit, entries[i].value);
    gtm_api_hashed_item(c->req, "OperationCertificate", item);
    call_free(c);
}

static void on_evidence(void *arg, const struct gtm_store_fetched *fetched)
{
    struct call *c = arg;
    struct gtm_error err = {0};
    if (fetched->code) {
        answer_unavailable(c, fetched->code, fetched->err);
        return;
    }
    if (!fetched->count) {
        gtm_api_problem(c->req, 404, "notfound",
                        "no evidence of %s was kept: an older version ended it, or it gave way "
                        "before it had changed anything. gtmctl operation show %s has its steps",
                        c->id, c->id);
        call_free(c);
        return;
    }
    c->evidence = gtm_json_parse(fetched->entries->value, fetched->entries->value_len, &err);
    gtm_audit_key(repl_record_first_audit_seq(c->evidence), c->first);
    int rc = !c->evidence ? GTM_EPARSE
             : !repl_evidence_digest(c->evidence, c->digest)
                 ? GTM_ENOMEM
                 : gtm_store_fetch(gtm_api_parts(c->req)->store, c->first, GTM_AUDIT_PREFIX ":",
                                   GTM_STORE_FETCH_MAX, on_chain, c);
    if (rc)
        answer_unavailable(c, rc, &err);
}

void gtm_api_get_failover_record(struct gtm_api_req *req)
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
    struct call *c = gtm_api_alloc(req, sizeof(*c));
    if (!c)
        return;
    c->req = req;
    memcpy(c->id, op.id, sizeof(c->id));
    snprintf(key, sizeof(key), GTM_EVIDENCE_PREFIX "%s", op.id);
    int rc = gtm_store_fetch(gtm_api_parts(req)->store, key, NULL, 1, on_evidence, c);
    if (rc)
        answer_unavailable(c, rc, NULL);
}
