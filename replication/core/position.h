/* SPDX-License-Identifier: Apache-2.0
 *
 * Positions in a group's log. Plain data.
 */
#ifndef GTM_REPLICATION_CORE_POSITION_H
#define GTM_REPLICATION_CORE_POSITION_H

#include <stdint.h>

#define REPL_HISTORY_MAX 32 /* timelines; a member that is further back is rebuilt */

/* The end of a member's last whole record, and that record's timeline. Timeline numbers are handed
 * out by `own`, each once and rising, so positions compare as those of Raft's logs do. */
struct repl_position {
    uint32_t timeline; /* 0 = unknown */
    uint64_t lsn;
};
/* Where each ancestor of a timeline was left, the oldest first. */
struct repl_history {
    unsigned count;
    struct repl_position ends[REPL_HISTORY_MAX];
};

#endif
