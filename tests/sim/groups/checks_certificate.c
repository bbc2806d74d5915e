/* SPDX-License-Identifier: Apache-2.0
 *
 * Whatever befalls an operation, its certificate has no false claim and no gap.
 */
#include "tests/sim/groups/world.h"
#include "tests/support/certificates.h"

void check_certificate(const char *archive)
{
    struct gtm_json *evidence = gtm_json_parse(archive, strlen(archive), NULL);
    struct gtm_json *certificate = certificate_of(evidence), *result = NULL;
    struct gtm_error err = {0};
    if (repl_record_verify(certificate, &result, &err))
        sim_fail(PROOF, "its certificate cannot be read: %s", err.text);
    const struct gtm_json *wrong = claim_of(result, NULL, REPL_FALSE);
    if (!wrong && !sim.head->restores)
        wrong = claim_of(result, "epochs", REPL_UNPROVEN);
    if (wrong)
        sim_fail(PROOF, "its certificate says: %s", gtm_json_str(wrong, "why", ""));
    gtm_json_free(result);
    gtm_json_free(certificate);
    gtm_json_free(evidence);
}
