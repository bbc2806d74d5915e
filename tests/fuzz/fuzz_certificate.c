/* SPDX-License-Identifier: Apache-2.0
 *
 * A certificate, as it comes and with hashes that were made to fit: it is refused in words, or its
 * verdict is that of its worst claim.
 */
#include "tests/support/certificates.h"

#include <stdlib.h>

static void check(const struct gtm_json *certificate)
{
    struct gtm_json *result = NULL;
    struct gtm_error err = {0};
    int rc = repl_record_verify(certificate, &result, &err);
    enum repl_claim_result worst = claim_of(result, NULL, REPL_FALSE)      ? REPL_FALSE
                                   : claim_of(result, NULL, REPL_UNPROVEN) ? REPL_UNPROVEN
                                                                           : REPL_HOLDS;
    if (rc ? result || !err.text[0]
           : strcmp(gtm_json_str(result, "verdict", ""), repl_record_verdict_names[worst]) != 0)
        abort();
    gtm_json_free(result);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gtm_json *root = gtm_json_parse((const char *)data, size, NULL);
    const struct gtm_json *evidence = gtm_json_get(root, "evidence");
    struct gtm_json *forged = evidence ? certificate_of(evidence) : NULL;
    check(root);
    check(forged);
    gtm_json_free(forged);
    gtm_json_free(root);
    return 0;
}
