/* SPDX-License-Identifier: Apache-2.0
 *
 * The revocation list of a joined host's member of etcd. etcd reads the file at each handshake, and
 * refuses a client or peer that sends a certificate with a listed serial number. It checks neither
 * the list's signature nor its issuer, so gtmd can write it without the CA's key. The file is one
 * list in DER (RFC 5280, 5.1), which is the only form that etcd 3.6 reads. Without the file, etcd
 * refuses everybody.
 *
 * A set of serial numbers is a map whose keys are upper-case hexadecimal digits. Any thread.
 */
#ifndef GTM_BASE_REVOKED_H
#define GTM_BASE_REVOKED_H

#include "gtm/base/buf.h"
#include "gtm/base/map.h"

#include <openssl/x509.h>

#define GTM_REVOKED_FOLDER "/etc/gtm/revoked" /* gtmd's user owns it */
#define GTM_REVOKED_FILE   GTM_REVOKED_FOLDER "/etcd.crl"
#define GTM_REVOKED_SPARED GTM_REVOKED_FOLDER "/hosts"
#define GTM_ETCD_SETTINGS  "/etc/gtm/etcd/etcd.env"
#define GTM_REVOKED_SETTINGS \
    "ETCD_CLIENT_CRL_FILE=" GTM_REVOKED_FILE "\nETCD_PEER_CRL_FILE=" GTM_REVOKED_FILE "\n"
#define GTM_SERIAL_BYTES 41 /* 20 octets as text */

/* "" if cert is NULL, or its number is too long. Returns out. */
const char *gtm_cert_serial(const X509 *cert, char out[GTM_SERIAL_BYTES]);
bool gtm_serial_ok(const char *text);

/* Adds the numbers of one list in DER, or of several in PEM. False if there is no list, or no
 * memory. */
bool gtm_revoked_parse(const char *data, size_t len, struct gtm_map *serials);
/* Appends the list to out. False without memory. */
bool gtm_revoked_print(const struct gtm_map *serials, struct gtm_buf *out);

/* Whether this host's member of etcd has the settings above, and has been started with them. Blocks
 * for the disk. */
bool gtm_revoked_is_in_use(void);
/* Whether that member may have connections that are older than the list. Writing GTM_REVOKED_SPARED
 * has systemd close all that come from other addresses than its lines. Blocks for the disk. */
bool gtm_revoked_may_be_connected(void);

#endif
