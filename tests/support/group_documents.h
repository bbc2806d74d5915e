/* SPDX-License-Identifier: Apache-2.0
 *
 * A document of a group of a, b and c, parsed and printed again. tests/fuzz/corpus/group.txt has
 * one of each kind, under the kind's name.
 */
#ifndef GTM_TESTS_SUPPORT_GROUP_DOCUMENTS_H
#define GTM_TESTS_SUPPORT_GROUP_DOCUMENTS_H

#include "replication/core/documents/documents.h"
#include "replication/core/drills/copy.h"

enum {
    DOC_SPEC,
    DOC_OWN,
    DOC_SYNC,
    DOC_REPORT,
    DOC_SIGHTING,
    DOC_MEMORY,
    DOC_OPERATION,
    DOC_POOLER,
    DOC_COPY,
    DOC_KINDS
};

/* New; NULL with err. */
static inline char *reprint(int kind, const char *text, size_t len, struct gtm_error *err)
{
    static const struct repl_spec abc = {.members_count = 3,
                                         .members = {{.name = "a"}, {.name = "b"}, {.name = "c"}}};
    struct repl_spec spec;
    struct repl_own own;
    struct repl_sync sync;
    struct repl_report report;
    struct repl_probe_vote seen;
    struct repl_saved_state memory;
    struct repl_pooler_report pooler;
    struct gtm_operation op;
    struct repl_copy_order order;
    switch (kind) {
    case DOC_SPEC:
        return repl_spec_parse(text, len, &spec, err) ? NULL : repl_spec_print(&spec);
    case DOC_OWN:
        return repl_own_parse(&abc, text, len, &own, err) ? NULL : repl_own_print(&abc, &own);
    case DOC_SYNC:
        return repl_sync_parse(&abc, text, len, &sync, err) ? NULL : repl_sync_print(&abc, &sync);
    case DOC_REPORT:
        return repl_report_parse(&abc, text, len, &report, err) ? NULL
                                                                : repl_report_print(&abc, &report);
    case DOC_SIGHTING:
        return repl_probe_vote_parse(text, len, &seen, err) ? NULL : repl_probe_vote_print(&seen);
    case DOC_MEMORY:
        return repl_saved_state_parse(text, len, &memory, err) ? NULL
                                                               : repl_saved_state_print(&memory);
    case DOC_POOLER:
        return repl_pooler_report_parse(text, len, &pooler, err)
                   ? NULL
                   : repl_pooler_report_print(&pooler);
    case DOC_COPY:
        return repl_copy_order_parse(text, len, &order, err) ? NULL : repl_copy_order_print(&order);
    default:
        return gtm_operation_parse(text, len, &op, err) ? NULL : gtm_operation_print(&op);
    }
}

#endif
