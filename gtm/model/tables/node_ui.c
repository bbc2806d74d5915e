/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of the node file's section `ui`. See node.h for what the settings mean.
 */
#include "gtm/model/tables/node_tables.h"

#include <string.h>
#include <strings.h>

#define SCHEME     "https://"
#define SCHEME_LEN (sizeof(SCHEME) - 1)

static const struct gtm_field tls_fields[] = {
    NODE_TEXT("cert", GTM_F_REQUIRED, ui_cert, gtm_form_path, NULL,
              "the certificate with its chain; a new file is loaded within seconds"),
    NODE_TEXT("key", GTM_F_REQUIRED, ui_key, gtm_form_path, NULL, "the certificate's private key"),
};
static const struct gtm_table tls_table = {.title = "ui.tls", GTM_FIELDS(tls_fields)};

static const struct gtm_field fields[] = {
    {.key = "actions",
     .doc = "whether people may make changes from a browser, as far as their roles allow",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_node, ui_actions),
     .def = "false"},
    NODE_TEXT("url", 0, ui_url, gtm_form_url, NULL,
              "where browsers reach this node's api.listen, as https://HOST:PORT; the alerts that "
              "this node sends link to it"),
    SECTION("tls", 0, tls_table,
            "a certificate that browsers trust, shown to clients that ask for the host of url"),
};

bool gtm_node_is_ui_host(const struct gtm_node *node, const char *host)
{
    size_t len = strcspn(host, ":");
    if (!node->ui_url || strncmp(node->ui_url, SCHEME, SCHEME_LEN) != 0)
        return false;
    const char *own = node->ui_url + SCHEME_LEN;
    return len == strcspn(own, ":/") && strncasecmp(own, host, len) == 0;
}

static void check(struct gtm_parse *p, const struct gtm_yaml_node *section, void *obj)
{
    static const char host_chars[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.:[]";
    const struct gtm_yaml_node *url = gtm_yaml_get(section, "url");
    const struct gtm_yaml_node *tls = gtm_yaml_get(section, "tls");
    (void)obj;
    if (!url && tls)
        gtm_parse_error(p, tls, "'tls' needs 'url', which has the host name that it is shown for");
    if (!url)
        return;
    bool https = strncmp(url->text, SCHEME, SCHEME_LEN) == 0;
    const char *host = url->text + (https ? SCHEME_LEN : 0),
               *rest = host + strspn(host, host_chars);
    if (!https || (*rest && strcmp(rest, "/") != 0))
        gtm_parse_error(p, url, "'url' must be https://HOST or https://HOST:PORT, without a path");
    else if (tls && (*host == '[' || strspn(host, "0123456789.") == strcspn(host, ":/")))
        gtm_parse_error(p, url,
                        "with 'tls', 'url' needs a host name: browsers do not tell a server which "
                        "IP address they have asked for");
}

const struct gtm_table gtm_node_ui_table = {.title = "ui", GTM_FIELDS(fields), .check = check};

/* Without api.listen these are warnings, because a node starts without a faulty section `api`. */
void gtm_node_check_browsers(struct gtm_parse *p, const struct gtm_yaml_node *root,
                             const struct gtm_node *node)
{
    if (node->oidc.issuer && !node->api.has_listen)
        gtm_parse_warn_at(p, gtm_node_place(root, "oidc", NULL),
                          "nobody can log in, because the node has no 'api.listen'");
    if (node->ui_url && !node->api.has_listen)
        gtm_parse_warn_at(p, gtm_node_place(root, "ui", "url"),
                          "'url' leads nowhere, because the node has no 'api.listen'");
    if (node->ui_cert && node->api.advertise && gtm_node_is_ui_host(node, node->api.advertise))
        gtm_parse_error_at(p, gtm_node_place(root, "ui", "url"),
                           "with 'tls', 'url' needs another host name than 'api.advertise': other "
                           "nodes would refuse the certificate for browsers");
}
