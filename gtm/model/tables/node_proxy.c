/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of the node file's section `proxy`. See gtm/base/http_proxy.h.
 */
#include "gtm/base/url.h"
#include "gtm/model/tables/login_fields.h"
#include "gtm/model/tables/node_tables.h"

#include <string.h>

static int parse_hosts(const char *text, void *out, struct gtm_error *err)
{
    (void)out;
    (void)err;
    return gtm_url_hosts_valid(text) ? GTM_OK : GTM_EINVAL;
}

static const struct gtm_form hosts_form = {
    .what = "domains, addresses or networks, such as corp.example.com or 10.0.0.0/8",
    .pattern = "^[ -~]+$",
    .heap = true,
    .parse = parse_hosts};
static const struct gtm_field hosts_item = {
    .type = GTM_T_FORM, .size = sizeof(char *), .form = &hosts_form};

static const struct gtm_field fields[] = {
    NODE_TEXT("url", GTM_F_REQUIRED, proxy.url, gtm_form_url, NULL,
              "the proxy with its port, such as http://proxy.example.com:3128"),
    NODE_TEXT("user", 0, proxy.user, gtm_form_login_name, NULL,
              "the user for basic authentication at the proxy"),
    SECRET_FILE("password", "the file with the user's password; read for each request",
                GTM_AT(struct gtm_node, proxy.password_file)),
    NODE_TEXT("ca", 0, proxy.ca, gtm_form_path, NULL,
              "certificates that are trusted besides the system's, for a proxy that has https:// "
              "or inspects TLS"),
    LIST("except", GTM_F_SINGLE, hosts_item, 0, 256,
         "servers that are reached directly, as in NO_PROXY; a domain includes its subdomains",
         GTM_LIST_AT(struct gtm_node, proxy.except, proxy.except_count)),
};

/* Programs do not agree on the port of a proxy that names none. */
static bool ends_with_port(const char *url)
{
    const char *port = strrchr(url, ':') + 1, *end = port + strspn(port, "0123456789");
    return end > port && !end[*end == '/'];
}

static void check(struct gtm_parse *p, const struct gtm_yaml_node *section, void *obj)
{
    const struct gtm_node *node = obj;
    const struct gtm_yaml_node *url = gtm_yaml_get(section, "url");
    size_t bytes = 0;
    if (!gtm_url_is_http(url->text) || !ends_with_port(url->text))
        gtm_parse_error(
            p, url,
            "the proxy's 'url' wants a host and a port, as in http://proxy.example.com:3128");
    gtm_check_login(p, section, "url");
    for (size_t i = 0; node && i < node->proxy.except_count; i++)
        bytes += strlen(node->proxy.except[i]) + 1;
    if (bytes > GTM_PROXY_EXCEPT_BYTES)
        gtm_parse_key_error(p, gtm_yaml_get(section, "except"),
                            "'except' has more than %d characters: list whole domains and networks",
                            GTM_PROXY_EXCEPT_BYTES);
}

const struct gtm_table gtm_node_proxy_table = {
    .title = "proxy", GTM_FIELDS(fields), .check = check};
