/* SPDX-License-Identifier: Apache-2.0
 *
 * The keys with which gtm logs in at a server, for the tables that have them. Constant; any thread.
 */
#ifndef GTM_MODEL_TABLES_LOGIN_FIELDS_H
#define GTM_MODEL_TABLES_LOGIN_FIELDS_H

#include "gtm/model/tables/later_fields.h"

extern const struct gtm_form gtm_form_login_name; /* heap; a user or a tenant */
extern const struct gtm_form gtm_form_aws_region; /* heap */

#define SECRET_FILE(name, ...)                                \
    {                                                         \
        .key = name, .doc = __VA_ARGS__, .type = GTM_T_SECRET \
    }
/* For a struct whose member `login` is a struct gtm_http_login. */
#define PROMETHEUS_LOGIN_FIELDS(holder) LOGIN_FIELDS(holder, "", "prometheus")
#define LOGIN_FIELDS(holder, more_of_user, kinds)                                             \
    FORM("user", 0, gtm_form_login_name,                                                      \
         "prometheus: the user for basic authentication" more_of_user,                        \
         GTM_AT(holder, login.user)),                                                         \
        SECRET_FILE("password", kinds ": the file with the user's password",                  \
                    GTM_AT(holder, login.password_file)),                                     \
        FORM("tenant", 0, gtm_form_login_name,                                                \
             "prometheus: the tenant of Mimir or Cortex, sent as X-Scope-OrgID",              \
             GTM_AT(holder, login.tenant)),                                                   \
        SECRET_FILE("headers",                                                                \
                    "prometheus: a file with additional headers, one `Name: value` per line", \
                    GTM_AT(holder, login.headers_file))

/* Reports half a login, or two logins. Returns whether the URL under url_key has a login in it. */
bool gtm_check_login(struct gtm_parse *p, const struct gtm_yaml_node *map, const char *url_key);

#endif
