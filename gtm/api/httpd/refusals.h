/* SPDX-License-Identifier: Apache-2.0
 *
 * Who was turned away: connections are counted by reason, and a line in the log says who it was,
 * from where, and what they wanted. One line a minute for each of them, GTM_REFUSALS_LOGGED a
 * minute for all: others cannot fill the log. Control thread only.
 */
#ifndef GTM_API_HTTPD_REFUSALS_H
#define GTM_API_HTTPD_REFUSALS_H

#include "gtm/base/log.h"
#include "gtm/base/metrics.h"

#include <stdint.h>

#define GTM_REFUSALS_LOGGED 128

/* Why a connection ended before its first request. */
enum gtm_refusal {
    GTM_REFUSED_CROWD = 0, /* too many of its address */
    GTM_REFUSED_SILENT,    /* no handshake, or no request, in time */
    GTM_REFUSED_GONE,      /* it left in the middle of the handshake; mostly a probe of a port */
    GTM_REFUSED_PROTOCOL,  /* no TLS, an old version, or it does not trust this node */
    GTM_REFUSED_NO_CERTIFICATE, /* the rest: what is wrong with the client's certificate */
    GTM_REFUSED_UNTRUSTED,
    GTM_REFUSED_EXPIRED,
    GTM_REFUSED_REVOKED,
    GTM_REFUSAL_COUNT
};

/* Zero-initialise. */
struct gtm_refusals {
    uint64_t counts[GTM_REFUSAL_COUNT];
    struct {
        uint64_t key;
        struct gtm_log_limit limit;
    } lately[GTM_REFUSALS_LOGGED];
    uint64_t unnamed; /* without a line of their own */
};

/* Texts are borrowed. who: as far as it is known, by its own word too; from: an address; what: what
 * it wanted; why: a sentence. kind: what makes two of one `who` and `from` different, of a fixed
 * set. */
struct gtm_refused {
    const char *subsystem, *who, *from, *what, *kind, *why;
};
void gtm_refusals_log(struct gtm_refusals *refusals, uint64_t now_ms,
                      const struct gtm_refused *refused);
/* gtm_api_connections_refused_total{reason}. */
void gtm_refusals_metrics(const struct gtm_refusals *refusals, struct gtm_metrics *metrics);

#endif
