/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of the node file's section `traces`. See node.h for what the settings mean.
 */
#include "gtm/model/tables/node_tables.h"

#include <string.h>

static const struct gtm_field fields[] = {
    NODE_TEXT("url", GTM_F_REQUIRED, traces.url, gtm_form_url, NULL,
              "a collector that accepts OTLP over HTTP; without a path, /v1/traces is added"),
    {.key = "token",
     .doc = "the file with a bearer token",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_node, traces.token_file)},
    {.key = "headers",
     .doc = "a file with additional headers, one `Name: value` per line",
     .type = GTM_T_SECRET,
     GTM_AT(struct gtm_node, traces.headers_file)},
    NODE_TEXT("ca", 0, traces.ca, gtm_form_path, NULL,
              "the trusted CA certificates; default: the system's"),
};

static void check(struct gtm_parse *p, const struct gtm_yaml_node *section, void *obj)
{
    const struct gtm_yaml_node *url = gtm_yaml_get(section, "url");
    (void)obj;
    if (strncmp(url->text, "http://", 7) != 0)
        return;
    if (gtm_yaml_get(section, "ca"))
        gtm_parse_error(p, url, "'ca' needs a 'url' with https://");
    else if (gtm_yaml_get(section, "token") || gtm_yaml_get(section, "headers"))
        gtm_parse_warn_at(p, (struct gtm_srcpos){url->line, url->col},
                          "token and headers travel in clear: use https://");
}

const struct gtm_table gtm_node_traces_table = {
    .title = "traces", GTM_FIELDS(fields), .check = check};
