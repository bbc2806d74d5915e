/* SPDX-License-Identifier: Apache-2.0
 *
 * A provider's key set on the first line, and an ID token on the second. Whoever is accepted is a
 * person with a mapped role.
 */
#include "gtm/api/login/token.h"
#include "gtm/base/mem.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char issuer[] = "https://id.example.com", client[] = "gtm", name[] = "email";
    static char claim[] = "groups", group[] = "sre", *groups[] = {group};
    const struct gtm_node_oidc oidc = {.issuer = issuer,
                                       .client_id = client,
                                       .name_claim = name,
                                       .groups_claim = claim,
                                       .roles[GTM_USER_OPERATOR] = {groups, 1}};
    const struct login_expect expect = {&oidc, client, NULL, INT64_C(1000000000), NULL};
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    if (!end)
        return 0;
    size_t len = (size_t)(end - data);
    struct gtm_error err = {0};
    struct gtm_person person;
    struct login_keys *keys = login_keys_parse((const char *)data, len, &err);
    char *token = gtm_strndup((const char *)end + 1, size - len - 1);
    if (token && login_token_check(keys, token, &expect, &person, &err) == GTM_OK &&
        (!login_keys_count(keys) || person.role != GTM_USER_OPERATOR ||
         strpbrk(person.name, "/ \n") || !gtm_oidc_still_grants(&oidc, person.role, person.grant)))
        abort();
    gtm_free(token);
    login_keys_free(keys);
    return 0;
}
