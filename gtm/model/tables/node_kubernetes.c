/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of the node file's section `kubernetes`. See node.h for what the settings mean.
 */
#include "gtm/model/tables/node_tables.h"

#include <string.h>

static const struct gtm_field fields[] = {
    NODE_TEXT("url", GTM_F_REQUIRED, kubernetes.url, gtm_form_url, NULL, "the API server"),
    NODE_TEXT("ca", 0, kubernetes.ca, gtm_form_path, NULL,
              "the trusted CA certificates; default: the system's"),
    {.key = "token",
     .doc = "the file with a service account's token; it is read for each call",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_node, kubernetes.token_file)},
    NODE_TEXT("cert", 0, kubernetes.cert, gtm_form_path, NULL,
              "a client certificate, instead of a token"),
    NODE_TEXT("key", 0, kubernetes.key, gtm_form_path, NULL, "the certificate's private key"),
};

static void check(struct gtm_parse *p, const struct gtm_yaml_node *section, void *obj)
{
    const struct gtm_yaml_node *cert = gtm_yaml_get(section, "cert"),
                               *key = gtm_yaml_get(section, "key"),
                               *url = gtm_yaml_get(section, "url");
    (void)obj;
    if (cert && !key)
        gtm_parse_error(p, cert, "'cert' needs 'key'");
    if (key && !cert)
        gtm_parse_error(p, key, "'key' needs 'cert'");
    if (strncmp(url->text, "http://", 7) != 0)
        return;
    if (cert || gtm_yaml_get(section, "ca"))
        gtm_parse_error(p, url, "'ca' and 'cert' need a 'url' with https://");
    else if (gtm_yaml_get(section, "token"))
        gtm_parse_warn_at(p, (struct gtm_srcpos){url->line, url->col},
                          "the token travels in clear: use https://");
}

const struct gtm_table gtm_node_kubernetes_table = {
    .title = "kubernetes", GTM_FIELDS(fields), .check = check};
