/* SPDX-License-Identifier: Apache-2.0
 *
 * TLS between members of MySQL or MariaDB (tls.c). Threads and errors are as in mysql_int.h.
 */
#ifndef GTM_REPLICATION_DRIVER_MYSQL_TLS_INT_H
#define GTM_REPLICATION_DRIVER_MYSQL_TLS_INT_H

#include "replication/driver/driver.h"
#include "replication/driver/mysql/formats.h"
#include "replication/driver/trust.h"

struct ms;
struct ms_text;

/* What this member publishes of its server's TLS. */
struct ms_offer {
    enum repl_tls_level level;
    const char *why; /* it cannot be verified */
    uint32_t inputs; /* a hash of the files and settings that it was made from, and when */
    uint64_t at_ms;
    char text[REPL_TRUST_BYTES];
};

/* Give the owner's TLS options for replication: as `replication_options`, and parsed. */
const char *ms_tls_text(const struct ms *ms);
bool ms_tls(struct ms *ms, struct ms_tls *ret);
/* Adds what that member has published to the owner's options, but for the file of its CA.
 * ret_trust->level is REPL_TLS_UNKNOWN where the owner's options stand alone. */
bool ms_tls_to(struct ms *ms, int member, struct ms_tls *ret, struct repl_trust *ret_trust);
/* The same for the server's own connections. It writes that file into the data folder. */
bool ms_server_tls_to(struct ms *ms, int member, struct ms_tls *ret);
/* Completes an inspection with what the server offers, and with the defects of that. */
void ms_inspect_tls(struct ms *ms, const struct repl_database *db, struct repl_findings *findings);

/* Returns the path of gtm's certificate and key; "" if there is none, or the owner sets TLS up. */
struct ms_text ms_certificate(struct ms *ms);
/* Whether a MariaDB is to get that file, or a new one in place of `db enroll`'s or of one for
 * another host name. */
bool ms_lacks_certificate(struct ms *ms);
/* Makes it if so, unless clients wait for a move. A failure shows as a defect. */
void ms_make_certificate(struct ms *ms);
/* In options.c. Lets root's helper write the option file, or the certificate beside it. */
bool ms_ask_helper(struct ms *ms, const char *path, const char *text);

#endif
