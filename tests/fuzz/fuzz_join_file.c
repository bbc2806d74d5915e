/* SPDX-License-Identifier: Apache-2.0
 *
 * A join file is either refused with a reason, or yields a node file that gtmd takes, and is read
 * again after it was printed.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/setup/host_int.h"
#include "gtm/model/tables/node.h"

#include <stdlib.h>
#include <string.h>

static void check_node_file(struct setup_plan *plan, const struct setup_join_file *file)
{
    const char *text = setup__common_sections(plan, file, SETUP_FOR_NODE, "");
    struct gtm_diags diags = {0};
    struct gtm_node *node = gtm_node_parse("node.yaml", text, strlen(text), &diags);

    if (node != NULL && strcmp(node->region, file->host->region) != 0)
        abort();
    if (node == NULL && file->cluster.external_count == 0)
        abort();
    gtm_node_free(node);
    gtm_diags_fini(&diags);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct setup_join_file file = {0}, again = {0};
    char *text = gtm_strndup((const char *)data, size);
    struct setup_plan plan = {0};

    if (text != NULL && setup_parse_join_file(&plan, "input", text, &file)) {
        check_node_file(&plan, &file);
        if (!setup_parse_join_file(
                &plan, "output", setup_print(&plan, &file.cluster, file.host, file.files), &again))
            abort();
    } else if (text != NULL && !setup_refused(&plan)) {
        abort();
    }
    setup_join_file_fini(&again);
    setup_join_file_fini(&file);
    setup_plan_fini(&plan);
    gtm_free(text);
    return 0;
}
