/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl context use on any file of contexts: it either refuses with a reason, or sets `current`
 * and leaves every context as it was.
 */
#include "gtm/base/mem.h"
#include "gtm/base/text.h"
#include "gtm/model/schema/yaml.h"
#include "gtm/model/tables/contexts.h"
#include "tests/support/must.h"

#include <stdlib.h>
#include <string.h>

#define PATH "/x/gtmctl.yaml"

/* The parser limits the depth. */
static void print_tree(const struct gtm_yaml_node *node, struct gtm_buf *out)
{
    gtm_buf_addf(out, "%s(%s", node->key ? node->key : "",
                 node->kind == GTM_YAML_SCALAR ? node->text : "");
    for (const struct gtm_yaml_node *child = node->first; child; child = child->next)
        print_tree(child, out);
    gtm_buf_addc(out, ')');
}

static void print_contexts(const char *text, struct gtm_buf *out)
{
    const struct gtm_yaml_node *root = NULL;
    struct gtm_diags diags = {0};
    struct gtm_yaml *yaml = gtm_yaml_parse(PATH, text, strlen(text), &diags, &root);
    const struct gtm_yaml_node *contexts = gtm_yaml_get(root, "contexts");

    if (!contexts)
        abort();
    print_tree(contexts, out);
    gtm_yaml_free(yaml);
    gtm_diags_fini(&diags);
}

static void use(const char *text, const char *name)
{
    struct gtm_buf changed = {0}, before = {0}, after = {0};
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};

    if (gtm_contexts_use(PATH, text, name, &changed, &diags, &err) == GTM_OK) {
        print_contexts(text, &before);
        print_contexts(changed.data, &after);
        must(before.data && after.data && strcmp(before.data, after.data) == 0,
             "a context has changed");
    } else {
        must(err.text[0] != 0, "a refusal has no reason");
    }
    gtm_diags_fini(&diags);
    gtm_buf_fini(&after);
    gtm_buf_fini(&before);
    gtm_buf_fini(&changed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = gtm_strndup((const char *)data, size);
    size_t len = text ? strlen(text) : 0;
    struct gtm_error err = {0};

    if (text && gtm_text_clean(&text, &len, &err) == GTM_OK) {
        use(text, "a");
        use(text, "true");
    }
    gtm_free(text);
    return 0;
}
