/* SPDX-License-Identifier: Apache-2.0
 *
 * All that is kept of a zone's keys, and its texts. Pure; any thread.
 *
 *   zone/<name>/keys      {"v":1,"zone","origin":HEX,"write":N,"begun",  "roll":{keyroll.h},
 *                          "keys":[{"public":K*.key,"hook"}],"secret":SHA-256,"sum":SHA-256}
 *   secret/dnssec-<name>  sealed (gtm/coord/secret.h): {"DS in hex":K*.private,…}
 *   keys/<name>.json      {"v":1,"zone","record":TEXT,"sealed" or "plain":TEXT}
 */
#ifndef GTM_ZONES_KEYRING_RECORD_INT_H
#define GTM_ZONES_KEYRING_RECORD_INT_H

#include "gtm/base/sha.h"
#include "policies/zones/keyroll.h"

#define KEYRING__ORIGIN_BYTES 17
#define KEYRING__FILE_MAX     (256u << 10)

struct keyring__record {
    char origin[KEYRING__ORIGIN_BYTES]; /* drawn with the zone's first key, and kept for good */
    int64_t write;                      /* rises with each one, as a step does not */
    bool begun;                         /* it has been answered with these keys */
    struct policy_keyroll roll;
    struct {
        char *text, *hook;
    } publics[POLICY_KEYROLL_KEYS_MAX];    /* of roll.keys */
    char secret_sum[GTM_SHA256_HEX_BYTES]; /* of the secret that was written with it; "" = none */
    char *text;
    char *secret; /* may hold keys that have gone */
    bool plain;
    bool fits; /* secret_sum; else it is an earlier one, or none, for that one is lost */
};

/* The text of all up to secret_sum; new. NULL: out of memory. */
char *keyring__record_print(const char *zone, const struct keyring__record *record);
/* Without a secret. NULL: GTM_ECORRUPT, GTM_EUNSUPPORTED (of a later version), GTM_ENOMEM. */
struct keyring__record *keyring__record_parse(const char *zone, const char *text, size_t len,
                                              struct gtm_error *err);
void keyring__record_free(struct keyring__record *record); /* NULL is fine */
/* A copy of secret; NULL: none. False: out of memory. */
bool keyring__record_set_secret(struct keyring__record *record, const char *secret, bool plain);
bool keyring__secret_fits(const struct keyring__record *record, const char *secret);
/* Of two with one origin: below 0 when a is the earlier. */
int keyring__record_compare(const struct keyring__record *a, const struct keyring__record *b);

/* New (keyring__wipe); NULL: out of memory. */
char *keyring__file_print(const char *zone, const struct keyring__record *record);
/* Errors as above. *ret_zone is new, and may be set in spite of an error. */
struct keyring__record *keyring__file_parse(const char *text, size_t len, char **ret_zone,
                                            struct gtm_error *err);

/* Clear and free what may hold a secret. NULL is fine. */
void keyring__wipe(char *text);
void keyring__wipe_json(struct gtm_json *root);

#endif
