/* SPDX-License-Identifier: Apache-2.0
 *
 * Who a login with OpenID Connect says that somebody is, and which role the node file's section
 * `oidc` gives them. A login is always a person, never a node, and at most an admin. Pure; any
 * thread.
 */
#ifndef GTM_MODEL_TABLES_OIDC_H
#define GTM_MODEL_TABLES_OIDC_H

#include "gtm/base/json.h"
#include "gtm/base/sha.h"
#include "gtm/model/tables/identity.h"
#include "gtm/model/tables/node.h"

#define GTM_OIDC_SKEW_MS 60000 /* by which the provider's clock may differ from ours */

struct gtm_person {
    char name[GTM_NAME_MAX + 1];
    enum gtm_user_role role;
    char grant[GTM_SHA256_HEX_BYTES]; /* stands for the settings that gave the role */
    int64_t ends_ms;                  /* when the ID token expires, Unix time */
};

/* Sets the role and the grant of a person who is in `groups`, which is a JSON list of names, one
 * name, or NULL. The highest role counts. Returns false if no group has a role. */
bool gtm_oidc_grant(const struct gtm_node_oidc *oidc, const struct gtm_json *groups,
                    struct gtm_person *person);
/* Do the provider, the client, the claims and the group of that grant still give this role? */
bool gtm_oidc_still_grants(const struct gtm_node_oidc *oidc, unsigned role, const char *grant);

/* Is `value` that word, or a list that has it? Claims and a provider's metadata come in both forms.
 * value may be NULL. */
bool gtm_oidc_lists(const struct gtm_json *value, const char *word);

#endif
