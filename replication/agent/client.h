/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent needs to act as a client in a drill, and this wing does not know: names, and what
 * an outage is. gtm/daemon brings it.
 */
#ifndef GTM_REPLICATION_AGENT_CLIENT_H
#define GTM_REPLICATION_AGENT_CLIENT_H

#include "replication/core/ledger.h"

struct repl_gap;

struct repl_client_ops {
    /* Blocks for a second at most; any thread. The member whose address `server` gives for the
     * name; else REPL_NOBODY, with why. */
    int (*resolve)(const char *server, const char *name, const struct repl_spec *spec,
                   uint32_t *ret_ttl_s, char why[REPL_TEXT_BYTES]);
    /* As policies/failover/outage.h, on memory of gap_bytes that begins as zeros. The last two
     * raise the interval of `sum`. */
    size_t gap_bytes;
    void (*ask)(struct repl_gap *gap, uint64_t now_ms);
    void (*blind)(struct repl_gap *gap, uint64_t ms);
    void (*answer)(struct repl_gap *gap, uint64_t asked_ms, uint64_t now_ms,
                   struct repl_ledger_sum *sum);
    void (*so_far)(const struct repl_gap *gap, uint64_t now_ms, struct repl_ledger_sum *sum);
};

#endif
