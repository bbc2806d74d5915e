/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of the node file's section `oidc`, and the roles that it gives. See oidc.h.
 */
#include "gtm/base/mem.h"
#include "gtm/model/tables/node_tables.h"
#include "gtm/model/tables/oidc.h"

#include <string.h>

#define GROUPS_MAX 64
#define SCOPES_MAX 16

static_assert(GTM_OIDC_ROLES == GTM_USER_BREAKGLASS, "a login has every role below breakglass");

#define WORD(name, f, member, initial, about)                                      \
    {                                                                              \
        .key = name, .doc = about, .type = GTM_T_STRING, .flags = f,               \
        GTM_AT(struct gtm_node, oidc.member), .min = 1, .max = 256, .def = initial \
    }
#define GROUPS(name, role)                                            \
    LIST(name, GTM_F_SINGLE | GTM_F_UNIQUE, word_item, 0, GROUPS_MAX, \
         "the groups whose members have the role " name,              \
         GTM_LIST_AT(struct gtm_node, oidc.roles[role].groups, oidc.roles[role].count))

static const struct gtm_field word_item = {
    .type = GTM_T_STRING, .size = sizeof(char *), .min = 1, .max = 256};

static const struct gtm_field roles_fields[] = {
    GROUPS("viewer", GTM_USER_VIEWER),
    GROUPS("operator", GTM_USER_OPERATOR),
    GROUPS("admin", GTM_USER_ADMIN),
};
static const struct gtm_table roles_table = {.title = "oidc.roles", GTM_FIELDS(roles_fields)};

static const struct gtm_field fields[] = {
    NODE_TEXT("issuer", GTM_F_REQUIRED, oidc.issuer, gtm_form_url, NULL,
              "the provider's issuer URL, exactly as the provider writes it"),
    WORD("client_id", GTM_F_REQUIRED, client_id, NULL, "the client that is registered for gtm"),
    {.key = "client_secret",
     .doc = "the file with the client's secret; leave it out for a public client",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_node, oidc.secret_file)},
    WORD("device_client_id", 0, device_client_id, NULL,
         "the client for gtmctl login, which is used without a secret; it may equal client_id"),
    SECTION("roles", 0, roles_table, "which groups get which role; nobody else can log in"),
    WORD("name_claim", 0, name_claim, "email",
         "the claim of the ID token that names the person in the audit log"),
    WORD("groups_claim", 0, groups_claim, "groups",
         "the claim of the ID token that lists the groups, or a JSON pointer to a nested claim"),
    LIST("scopes", GTM_F_SINGLE | GTM_F_UNIQUE, word_item, 1, SCOPES_MAX,
         "the scopes to request besides openid; default: those of email, profile and groups that "
         "the provider offers, and offline_access, which only gtmctl login requests",
         GTM_LIST_AT(struct gtm_node, oidc.scopes, oidc.scopes_count)),
    DURATION("session", 0, 60000, 36000000, "10h", "how long a login to the web UI lasts",
             GTM_AT(struct gtm_node, oidc.session_ms)),
    NODE_TEXT("ca", 0, oidc.ca, gtm_form_path, NULL,
              "the CA certificates that are trusted for the provider; default: the system's"),
};

static void check(struct gtm_parse *p, const struct gtm_yaml_node *section, void *obj)
{
    const struct gtm_yaml_node *issuer = gtm_yaml_get(section, "issuer");
    const struct gtm_node *node = obj;
    size_t groups = 0;
    if (strncmp(issuer->text, "https://", 8) != 0 || strpbrk(issuer->text, "?#") ||
        issuer->text[8 + strcspn(issuer->text + 8, "/@")] == '@')
        gtm_parse_error(p, issuer,
                        "'issuer' must start with https://, and have no user, query or fragment");
    else if (strstr(issuer->text, "/.well-known/"))
        gtm_parse_error(p, issuer, "'issuer' must end before /.well-known/, which gtmd appends");
    for (unsigned role = 0; node && role < GTM_OIDC_ROLES; role++)
        groups += node->oidc.roles[role].count;
    if (node && !groups)
        gtm_parse_warn_at(p, (struct gtm_srcpos){section->line, section->col},
                          "nobody can log in, because 'roles' names no group: add for example "
                          "roles: {operator: [sre]}");
}

const struct gtm_table gtm_node_oidc_table = {.title = "oidc", GTM_FIELDS(fields), .check = check};

/* --- roles --- */

static bool make_grant(const struct gtm_node_oidc *oidc, const char *group,
                       char out[GTM_SHA256_HEX_BYTES])
{
    char *text = gtm_asprintf("%s\n%s\n%s\n%s\n%s", oidc->issuer, oidc->client_id, oidc->name_claim,
                              oidc->groups_claim, group);
    bool made = text && gtm_sha256_hex(text, strlen(text), out);
    gtm_free(text);
    return made;
}

bool gtm_oidc_grant(const struct gtm_node_oidc *oidc, const struct gtm_json *groups,
                    struct gtm_person *person)
{
    for (unsigned role = GTM_OIDC_ROLES; role-- > 0;) {
        for (size_t i = 0; i < oidc->roles[role].count; i++) {
            const char *group = oidc->roles[role].groups[i];
            if (!gtm_oidc_lists(groups, group))
                continue;
            person->role = (enum gtm_user_role)role;
            return make_grant(oidc, group, person->grant);
        }
    }
    return false;
}

bool gtm_oidc_still_grants(const struct gtm_node_oidc *oidc, unsigned role, const char *grant)
{
    char now[GTM_SHA256_HEX_BYTES];
    for (size_t i = 0; role < GTM_OIDC_ROLES && i < oidc->roles[role].count; i++)
        if (make_grant(oidc, oidc->roles[role].groups[i], now) && strcmp(now, grant) == 0)
            return true;
    return false;
}

bool gtm_oidc_lists(const struct gtm_json *value, const char *word)
{
    const char *only = gtm_json_as_str(value);
    if (gtm_json_type(value) != GTM_JSON_ARRAY)
        return only && strcmp(only, word) == 0;
    EACH_ITEM(one, value)
        if (gtm_json_as_str(one) && strcmp(gtm_json_as_str(one), word) == 0)
            return true;
    return false;
}
