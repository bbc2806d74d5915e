/* SPDX-License-Identifier: Apache-2.0
 *
 * A database server's systemd unit. The agent is not root, so it asks root's helper
 * (deploy/database-unit) at the socket that the variable GTM_UNIT_SOCKET names. Without that, every
 * request fails at once, and the caller starts the server itself. Any thread may call these.
 */
#ifndef GTM_REPLICATION_DRIVER_UNIT_H
#define GTM_REPLICATION_DRIVER_UNIT_H

#include "replication/driver/process.h"

#include <stddef.h>

#define REPL_UNIT_BYTES 128

/* Finds the unit of a process, such as "postgresql@15-main.service". Returns false if the process
 * is in no service, or in one of gtm's. */
bool repl_unit_of(pid_t pid, char out[REPL_UNIT_BYTES]);
/* Whether the helper's socket exists, and the agent may use it. */
bool repl_unit_has_helper(void);
/* Restarts the unit, which also starts one that is stopped. Polls is_done, and returns true as soon
 * as that does, without waiting for systemd. Returns false if the request was refused, has failed,
 * or has taken ten seconds. */
bool repl_unit_restart(const char *unit, bool (*is_done)(void *ctx), void *ctx);
/* Asks that from now on a stop of the unit waits for the agent (deploy/database-stop). Does not
 * block. */
void repl_unit_watch(const char *unit);

/* --- signs that a server needs a restart --- */

/* Connects to a numeric address of this host, and returns 0 or the errno. EADDRNOTAVAIL means that
 * the host does not have that address, which may still lead here through NAT. */
int repl_port_probe(const char *host, uint16_t port);
/* Whether the program of a process, or one of its libraries, has been replaced since its start.
 * `out` then gets that file's name. Unlike process.h, this may read the disk. */
bool repl_process_is_outdated(struct repl_process process, char *out, size_t bytes);

#endif
