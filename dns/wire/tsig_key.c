/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys of transaction signatures from text. Failures are texts that never show the secret. Pure.
 */
#include "dns/wire/tsig.h"

#include "gtm/base/base64.h"

#include <string.h>

int dns_tsig_key_init(struct dns_tsig_key *ret_key, const char *name,
                      enum dns_tsig_algorithm algorithm, const char *base64, size_t base64_len,
                      struct gtm_error *err)
{
    struct dns_tsig_key key = {.algorithm = algorithm};
    size_t name_len, secret_len = 0;

    if ((unsigned)algorithm >= DNS_TSIG_ALGORITHMS)
        return gtm_error_set(err, GTM_EINVAL, "key %s: unknown algorithm", name);
    int rc = dns_name_parse(name, strlen(name), NULL, key.name, &name_len, err);
    if (rc != GTM_OK) {
        gtm_error_wrap(err, "key %s", name);
        return rc;
    }
    key.name_len = (uint8_t)dns_name_lower(key.name, key.name);
    rc = gtm_base64_read_spaced(base64, base64_len, key.secret, sizeof(key.secret), &secret_len);
    if (rc != GTM_OK || secret_len == 0) {
        explicit_bzero(&key, sizeof(key));
        if (rc == GTM_ELIMIT)
            return gtm_error_set(err, GTM_EPARSE, "key %s: its secret has more than %d octets",
                                 name, DNS_TSIG_SECRET_MAX);
        return gtm_error_set(err, GTM_EPARSE,
                             rc == GTM_OK ? "key %s: its secret is empty"
                                          : "key %s: its secret is not base64",
                             name);
    }
    key.secret_len = (uint8_t)secret_len;
    *ret_key = key;
    explicit_bzero(&key, sizeof(key));
    return GTM_OK;
}
