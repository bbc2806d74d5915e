/* SPDX-License-Identifier: Apache-2.0
 *
 * How a zone is signed: zones[].dnssec. Part of the intent, and immutable with it.
 */
#ifndef GTM_MODEL_DNSSEC_H
#define GTM_MODEL_DNSSEC_H

#include <stddef.h>

enum gtm_dnssec_mode {
    GTM_DNSSEC_SIGN = 0, /* all of it is signed here */
    GTM_DNSSEC_KEEP      /* the text's signatures stay; only dynamic names are signed here */
};
enum gtm_dnssec_denial { GTM_DNSSEC_NSEC = 0, GTM_DNSSEC_NSEC3 };

struct gtm_dnssec {
    bool sign; /* false: the rest says nothing */
    enum gtm_dnssec_mode mode;
    enum gtm_dnssec_denial denial;
    char **other_signers; /* paths of files with their DNSKEY records (RFC 8901) */
    size_t other_signers_count;
};

#endif
