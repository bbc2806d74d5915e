/* SPDX-License-Identifier: Apache-2.0
 *
 * See login_fields.h.
 */
#include "gtm/model/tables/login_fields.h"

#include <string.h>

static int parse_login_name(const char *text, void *out, struct gtm_error *err)
{
    size_t len = 0;
    (void)out;
    (void)err;
    while (text[len] >= ' ' && text[len] <= '~' && text[len] != ':')
        len++;
    return len > 0 && len <= 1024 && !text[len] ? GTM_OK : GTM_EINVAL;
}

const struct gtm_form gtm_form_login_name = {
    .what = "a name of up to 1024 ASCII characters without ':'",
    .pattern = "^[ -9;-~]+$",
    .heap = true,
    .parse = parse_login_name};

static int parse_aws_region(const char *text, void *out, struct gtm_error *err)
{
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-");
    (void)out;
    (void)err;
    bool good = len >= 4 && len < 32 && !text[len] && strchr(text, '-') && text[len - 1] >= '0' &&
                text[len - 1] <= '9';
    return good ? GTM_OK : GTM_EINVAL;
}

const struct gtm_form gtm_form_aws_region = {.what = "a region of AWS such as us-east-1",
                                             .pattern = "^[a-z0-9-]+[0-9]$",
                                             .heap = true,
                                             .parse = parse_aws_region};

bool gtm_check_login(struct gtm_parse *p, const struct gtm_yaml_node *map, const char *url_key)
{
    const struct gtm_yaml_node *user = gtm_yaml_get(map, "user"),
                               *password = gtm_yaml_get(map, "password"),
                               *sigv4 = gtm_yaml_get(map, "sigv4");
    const char *host = strstr(gtm_parse_text(map, url_key, ""), "://");
    bool in_url = host && host[3 + strcspn(host + 3, "@/?#")] == '@';
    const struct gtm_yaml_node *login = user ? user : sigv4;
    const char *other = in_url                       ? "a login in the address"
                        : gtm_yaml_get(map, "token") ? "'token'"
                        : user && sigv4              ? "'sigv4'"
                                                     : NULL;
    if (!user != !password)
        gtm_parse_key_error(p, user ? user : password,
                            "basic authentication needs both 'user' and 'password'");
    else if (login && other)
        gtm_parse_key_error(p, login, "'%s' and %s are two ways to log in: remove one", login->key,
                            other);
    return in_url;
}
