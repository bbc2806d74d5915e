/* SPDX-License-Identifier: Apache-2.0
 *
 * How the members of a database cluster know each other's servers. Each agent publishes in its
 * report what TLS its server offers, and by what its certificate is recognised. Only holders of the
 * hosts' certificates can write to etcd, so that is as trustworthy as they are. Unlike those, a
 * server's certificate need not be renewed, and may be the owner's.
 *
 * The published text begins with a line that names its level. Fingerprints of the certificate may
 * follow, one on a line, and then its root in PEM format. So the text serves as a file of CAs, and
 * as a list of fingerprints. Each agent keeps the members' texts as files in the driver's state
 * folder, where all drivers of that member find them.
 *
 * Any thread. The functions read and write files, and so may block.
 */
#ifndef GTM_REPLICATION_DRIVER_TRUST_H
#define GTM_REPLICATION_DRIVER_TRUST_H

#include "gtm/base/buf.h"
#include "replication/core/group.h"

/* What a server offers. The weakest is first. */
enum repl_tls_level {
    REPL_TLS_UNKNOWN = 0, /* its agent has not said, or is of GTM_LEVEL_PREVIOUS */
    REPL_TLS_NONE,
    REPL_TLS_ENCRYPTED, /* with a certificate that cannot be verified */
    REPL_TLS_VERIFIED,  /* with one that can, but not by the member's host name */
    REPL_TLS_NAMED,     /* with one that also has that name */
    REPL_TLS_LEVELS
};

/* A member's published text, as this host has it. */
struct repl_trust {
    enum repl_tls_level level;
    char path[1024];
    char text[REPL_TRUST_BYTES];
};
/* Reads it from the state folder. A missing file gives REPL_TLS_UNKNOWN. Returns the level. */
enum repl_tls_level repl_trust_read(const char *state, const char *member, struct repl_trust *ret);
/* Keeps a member's text there, or removes the file if that is "". After a failure the earlier text
 * stays, so call it again and again. */
void repl_trust_store(const char *state, const char *member, const char *text);

/* Writes a text that has only a level. */
void repl_trust_set_level(enum repl_tls_level level, char out[REPL_TRUST_BYTES]);
/* Writes the text for a server that offers TLS with these PEM files; either may be "". The root is
 * looked for in both, and among the system's CAs if the certificate names `host`. Returns the
 * level, and sets *ret_why to a static text if that is REPL_TLS_ENCRYPTED. */
enum repl_tls_level repl_trust_describe(const char *cert_path, const char *ca_path,
                                        const char *host, char out[REPL_TRUST_BYTES],
                                        const char **ret_why);
/* For a server that may not have loaded its new files yet: makes `text` cover the newest
 * certificate of `earlier` too, as far as that fits. */
void repl_trust_keep_earlier(char text[REPL_TRUST_BYTES], const char *earlier);

/* Appends a new key and a self-signed certificate for the member's host and address, in PEM format.
 * It is valid from 1970 to 9999, so that no clock can stop replication. False: out of memory. */
bool repl_make_certificate(const struct repl_member *member, struct gtm_buf *out);
/* Whether the file begins with such a certificate, for that host name or address. */
bool repl_certificate_serves(const char *path, const char *host);

/* Whether any member has another address than one of loopback. */
bool repl_crosses_hosts(const struct repl_spec *spec);
/* Adds a defect to a standby whose upstream has an agent that publishes nothing. */
void repl_trust_check_upstream(const char *state, const struct repl_spec *spec,
                               const struct repl_database *db, struct repl_defects *defects);

#endif
