/* SPDX-License-Identifier: Apache-2.0
 *
 * A certificate for any evidence, with hashes that fit: as gtmd makes it, or a careful forger.
 */
#ifndef GTM_TESTS_SUPPORT_CERTIFICATES_H
#define GTM_TESTS_SUPPORT_CERTIFICATES_H

#include "gtm/base/mem.h"
#include "gtm/model/audit.h"
#include "replication/core/documents/failover_record.h"

#include <string.h>

/* `kept` (may be NULL, or another operation's) with a record of this change; whole when the
 * operation ends. New. */
static inline struct gtm_json *evidence_with(const struct gtm_json *kept,
                                             const struct repl_view *view,
                                             const struct repl_change *change)
{
    struct gtm_json *records = strcmp(gtm_json_str(kept, "id", ""), change->op.id) == 0
                                   ? gtm_json_copy(gtm_json_get(kept, "records"))
                                   : gtm_json_array();
    gtm_json_append(records, repl_evidence_of_change(view, change, 0));
    return repl_evidence_close(&change->op, records, 0);
}

/* New, with three audit entries. */
static inline struct gtm_json *certificate_of(const struct gtm_json *evidence)
{
    struct gtm_json *all = gtm_json_object();
    struct gtm_audit_head head = {.first = 1};
    const struct gtm_json *last = NULL;
    char voucher[REPL_DIGEST_BYTES] = "";
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(evidence, "records")); one;
         one = gtm_json_next(one))
        last = gtm_json_get(one, "then");
    char *own = last ? gtm_json_print(last, false) : NULL;
    bool hashed = repl_evidence_digest(evidence, voucher);
    gtm_json_add_i64(all, "v", 1);
    gtm_json_add(all, "evidence", gtm_json_copy(evidence));
    struct gtm_json *audit = gtm_json_add_array(all, "audit");
    for (int i = 0; i < 3; i++) {
        struct gtm_json *entry = gtm_audit_entry_json(&(struct gtm_audit_entry){
            .verb = i == 2 ? "operation done" : "something else",
            .subject = gtm_json_str(gtm_json_get(evidence, "operation"), "subject", ""),
            .after = i == 2 ? own : NULL,
            .before = i == 2 && hashed ? voucher : NULL});
        char *text = gtm_audit_entry_print(entry, &head);
        gtm_json_append_str(audit, text ? text : "");
        gtm_free(text);
        gtm_json_free(entry);
    }
    gtm_free(own);
    return all;
}

/* The first claim with that word, and that name unless it is NULL; or NULL. */
static inline const struct gtm_json *claim_of(const struct gtm_json *result, const char *name,
                                              enum repl_claim_result word)
{
    const struct gtm_json *one = gtm_json_first(gtm_json_get(result, "claims"));
    while (one && (strcmp(gtm_json_str(one, "word", ""), repl_claim_names[word]) != 0 ||
                   (name && strcmp(gtm_json_str(one, "name", ""), name) != 0)))
        one = gtm_json_next(one);
    return one;
}

#endif
