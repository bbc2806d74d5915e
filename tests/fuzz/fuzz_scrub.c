/* SPDX-License-Identifier: Apache-2.0
 *
 * Any text, as a line of the log, a node file, the marks of traces and a collector's answer. What
 * is scrubbed never grows.
 */
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/base/url.h"
#include "gtm/model/schema/redact.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/monitoring/traces/traces_int.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct traces__marks marks;
    const struct gtm_yaml_node *root = NULL;
    struct gtm_diags diags = {0};
    char *text = gtm_strndup((const char *)data, size);
    struct gtm_secrets *secrets = gtm_secrets_new();
    size_t len = strlen(text);
    marks.count = 0;
    traces__marks_merge(&marks, text, len);
    (void)trace_rejected(text, len);
    struct gtm_yaml *yaml = gtm_yaml_parse("f", text, len, &diags, &root);
    struct gtm_json *shown = gtm_json_array();
    gtm_json_append(shown, gtm_redact_yaml(secrets, &gtm_node_table, yaml ? root : NULL));
    gtm_json_append(shown, gtm_redact_yaml(secrets, &gtm_intent_table, yaml ? root : NULL));
    gtm_json_append_str(shown, text);
    gtm_scrub(text);
    if (!gtm_secrets_scrub(secrets, shown) || strlen(text) > len)
        abort();
    gtm_json_free(shown);
    gtm_yaml_free(yaml);
    gtm_diags_fini(&diags);
    gtm_secrets_free(secrets);
    memcpy(text, data, len);
    (void)gtm_url_hosts_valid(text);
    (void)gtm_url_matches("http://a.test", text);
    gtm_scrub_urls(text, true);
    if (strlen(text) != len)
        abort();
    gtm_scrub_passwords(text);
    gtm_free(text);
    return 0;
}
