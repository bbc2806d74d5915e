/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the documents of replication/core/clients/clients.h from a store. Call it on the thread of
 * the store's loop.
 */
#ifndef GTM_REPLICATION_STORE_CLIENTS_H
#define GTM_REPLICATION_STORE_CLIENTS_H

#include "replication/core/clients/clients.h"
#include "replication/store/table.h"

/* Writes a document's key, and returns out. `move` is the epoch of a move to that member, or 0 for
 * the member's own document. */
const char *repl_clients_key(const char *group, const char *member, int64_t move,
                             char out[REPL_KEY_BYTES]);
/* Parses that document. Returns false, with *ret all zero, if it is absent or does not parse. Moves
 * share their keys, so the caller must compare ret->epoch with `move`. */
bool repl_clients_get(struct gtm_store *store, const char *group, const char *member, int64_t move,
                      struct repl_clients *ret);

#endif
