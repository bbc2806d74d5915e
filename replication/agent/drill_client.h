/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent needs to act as a client in a drill (ledger.c): resolving a DNS name, and measuring
 * an outage. That code is in other layers than replication/, so gtm/daemon supplies it.
 */
#ifndef GTM_REPLICATION_AGENT_DRILL_CLIENT_H
#define GTM_REPLICATION_AGENT_DRILL_CLIENT_H

#include "replication/core/drills/ledger.h"

/* The time since one client's last response. */
struct repl_gap;

struct repl_client_ops {
    /* Asks the name server `server` for the name, and returns the member that has the address in
     * the answer; else REPL_NOBODY, with `why`. It blocks for a second at most, on any thread. */
    int (*resolve)(const char *server, const char *name, const struct repl_spec *spec,
                   uint32_t *ret_ttl_s, char why[REPL_TEXT_BYTES]);
    /* The rest wraps policies/failover/outage.h, on the loop's thread. The caller allocates a gap
     * as gap_bytes of zeros. */
    size_t gap_bytes;
    void (*note_request)(struct repl_gap *gap, uint64_t now_ms);
    /* Records that the client itself could not ask for so long, which proves no outage. */
    void (*note_unobserved)(struct repl_gap *gap, uint64_t ms);
    /* Ends the gap with a good response, and raises the outage in `sum` to it. */
    void (*note_response)(struct repl_gap *gap, uint64_t asked_ms, uint64_t now_ms,
                          struct repl_ledger_sum *sum);
    /* Raises the outage in `sum` to the gap that is still open. */
    void (*sum_up)(const struct repl_gap *gap, uint64_t now_ms, struct repl_ledger_sum *sum);
};

#endif
