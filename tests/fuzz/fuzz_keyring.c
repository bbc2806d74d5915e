/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone's file of keys, and its record. The checksum is put right, so that what lies behind it is
 * reached; what is taken can be written and read again.
 */
#include "gtm/base/mem.h"
#include "gtm/zones/keyring/record_int.h"

#include <stdlib.h>
#include <string.h>

#define ZONE "example.com"

static struct keyring__record *with_sum(const char *text, size_t len, struct gtm_error *err)
{
    char sum[GTM_SHA256_HEX_BYTES];
    struct keyring__record *record = NULL;
    struct gtm_json *root = gtm_json_parse(text, len, err);
    char *body = gtm_json_type(root) == GTM_JSON_OBJECT
                     ? gtm_json_print(gtm_json_without(root, "sum"), false)
                     : NULL;
    if (body && gtm_sha256_hex(body, strlen(body), sum)) {
        gtm_json_add_str(root, "sum", sum);
        char *whole = gtm_json_print(root, false);
        record = whole ? keyring__record_parse(ZONE, whole, strlen(whole), err) : NULL;
        gtm_free(whole);
    }
    gtm_free(body);
    gtm_json_free(root);
    return record;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_error err = {0};
    char *zone = NULL;
    keyring__record_free(keyring__file_parse((const char *)data, size, &zone, &err));
    gtm_free(zone);
    struct keyring__record *record = with_sum((const char *)data, size, &err);
    if (!record)
        return 0;
    gtm_free(record->text);
    record->text = keyring__record_print(ZONE, record);
    char *file = keyring__file_print(ZONE, record);
    struct keyring__record *again = keyring__file_parse(file, strlen(file), &zone, &err);
    if (!again || keyring__record_compare(record, again) != 0)
        abort();
    keyring__record_free(again);
    keyring__record_free(record);
    gtm_free(file);
    gtm_free(zone);
    return 0;
}
