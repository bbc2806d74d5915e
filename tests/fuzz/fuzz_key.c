/* SPDX-License-Identifier: Apache-2.0
 *
 * The two files of a key of example.com, a form feed between them. What is taken is written so that
 * it is read as the same key; what is refused has a reason.
 */
#include "dns/key/key.h"

#include <stdlib.h>
#include <string.h>

#define ZONE ((const uint8_t *)"\7example\3com")

static int on_record(void *ctx, const uint8_t *rdata, size_t len, struct gtm_error *err)
{
    (void)ctx;
    (void)err;
    if (len < 5 || len > DNS_KEY_RDATA_MAX)
        abort();
    dns_key_unref(dns_key_public(ZONE, rdata, len, NULL));
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data, *cut = memchr(data, '\f', size);
    size_t len = cut ? (size_t)(cut - text) : size;
    struct gtm_error err = {0};
    struct gtm_buf public_text = {0}, private_text = {0};
    int rc = dns_key_records(ZONE, text, len, on_record, NULL, NULL);
    struct dns_key *key =
        dns_key_parse(ZONE, text, len, cut ? cut + 1 : NULL, cut ? size - len - 1 : 0, &err);

    if (key ? rc != 0 : !err.code || !err.text[0])
        abort();
    if (!key)
        return 0;
    dns_key_public_text(key, &public_text);
    bool secret = dns_key_private_text(key, &private_text);
    struct dns_key *again = dns_key_parse(ZONE, public_text.data, public_text.len,
                                          private_text.data, private_text.len, NULL);

    if (secret != (cut != NULL) || !again ||
        memcmp(dns_key_info(key)->ds, dns_key_info(again)->ds, DNS_DS_BYTES) != 0)
        abort();
    dns_key_unref(again);
    dns_key_unref(key);
    gtm_buf_fini(&public_text);
    gtm_buf_fini(&private_text);
    return 0;
}
