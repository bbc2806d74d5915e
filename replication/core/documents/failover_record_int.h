/* SPDX-License-Identifier: Apache-2.0
 *
 * The link between failover_record.c, which verifies that nothing was changed, and
 * failover_record_proofs.c, which verifies that each decision followed from what was known.
 */
#ifndef GTM_REPLICATION_CORE_DOCUMENTS_FAILOVER_RECORD_INT_H
#define GTM_REPLICATION_CORE_DOCUMENTS_FAILOVER_RECORD_INT_H

#include "replication/core/documents/failover_record.h"

/* Verifies one decision of `op`, and adds its claims to `result` by repl_record_add_claim. */
void repl__verify_decision(const struct gtm_operation *op, const struct repl_decision *record,
                           struct gtm_json *result);

#endif
