/* SPDX-License-Identifier: Apache-2.0
 *
 * What a transaction proxy must know of the primary, as one JSON document:
 *
 *     member      whose view this is
 *     tls         it offers TLS
 *     roles       {NAME: {oid, verifier, privileged}}, of those that may log in with a password now
 *     databases   {OID: {name, grants, locked}}; locked: a command waits for its sessions to end
 *     rules       {allow, deny}: hashes of the lines of pg_hba.conf, as of its last reload
 *     warm_max    how many idle connections each proxy may keep to a member
 *     open_max    and how many in all
 *     partial     there are more roles or databases than fit
 *
 * Each role and database also has `settings`, a hash of what ALTER ... SET has given it.
 */
#ifndef GTM_REPLICATION_DRIVER_POSTGRESQL_LOGINS_H
#define GTM_REPLICATION_DRIVER_POSTGRESQL_LOGINS_H

#include "replication/driver/postgresql/postgresql_int.h"

/* Appends that document to `out`. `request` is as for `logins` in driver.h. pg->session must be
 * open, as a superuser. Threads and errors are as in postgresql_int.h. */
bool pg_read_logins(struct pg *pg, const char *request, struct gtm_buf *out);

#endif
