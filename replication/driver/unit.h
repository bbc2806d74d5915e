/* SPDX-License-Identifier: Apache-2.0
 *
 * A database server's systemd unit. The agent is not root, so it asks root's helper
 * (deploy/database-unit) at the socket that the variable GTM_UNIT_SOCKET names. Without that, every
 * request fails at once, and the caller starts the server itself. Any thread.
 */
#ifndef GTM_REPLICATION_DRIVER_UNIT_H
#define GTM_REPLICATION_DRIVER_UNIT_H

#include "replication/driver/process.h"

#include <stddef.h>

#define REPL_UNIT_BYTES 128

/* "postgresql@15-main.service". False: the process is in no service, or in one of gtm's. */
bool repl_unit_of(pid_t pid, char out[REPL_UNIT_BYTES]);
bool repl_unit_has_helper(void);
/* Restarts the unit, which also starts one that is stopped. Returns as soon as `is_done`, without
 * waiting for systemd. False: the request was refused, has failed, or has taken ten seconds. */
bool repl_unit_restart(const char *unit, bool (*is_done)(void *ctx), void *ctx);
/* From now on, a stop of the unit waits for the agent (deploy/database-stop). Does not block. */
void repl_unit_watch(const char *unit);

/* --- signs that a server needs a restart --- */

/* Connects to a numeric address of this host, and returns the errno. EADDRNOTAVAIL: the host does
 * not have that address, which may still lead here through NAT. */
int repl_port_probe(const char *host, uint16_t port);
/* Whether the program of a process, or one of its libraries, has been replaced since its start.
 * out is that file's name. Unlike process.h, this may read the disk. */
bool repl_process_is_outdated(struct repl_process process, char *out, size_t bytes);

#endif
