/* SPDX-License-Identifier: Apache-2.0
 *
 * Long lists, page by page into one envelope: neither side ever has a text of all of it, which may
 * be longer than a reply can be.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PAGE "10000"

static int get_pages(struct ctl *ctl, const char *path, struct gtm_json **ret_root)
{
    const char *sign = strchr(path, '?') != NULL ? "&" : "?";
    struct gtm_json *root = NULL, *items = NULL;
    int64_t after = 0;
    int rc;

    do {
        struct gtm_json *page = NULL;
        rc = ctl_get(ctl, gtm_asprintf("%s%slimit=" PAGE "&after=%" PRId64, path, sign, after),
                     &page);
        if (rc != CTL_OK)
            break;
        if (root == NULL) {
            root = ctl_envelope(ctl_text(page, "kind"), page);
            items = gtm_json_add_array(root, "items");
        }
        const struct gtm_json *list = gtm_json_get(page, "items");
        EACH_ITEM(i, list)
            gtm_json_append(items, gtm_json_copy(i));
        after = gtm_json_i64(page, "next", 0); /* null: this was the last */
        gtm_json_free(page);
    } while (after > 0);
    if (rc == CTL_OK)
        *ret_root = root;
    else
        gtm_json_free(root);
    return rc;
}

int ctl_list_and_show(struct ctl *ctl, char *path, const struct ctl_column *columns,
                      size_t columns_count)
{
    struct gtm_json *root = NULL;
    int rc = path != NULL ? get_pages(ctl, path, &root) : ctl_out_of_memory();

    gtm_free(path);
    if (rc == CTL_OK)
        rc = ctl_show(ctl, root, columns, columns_count);
    gtm_json_free(root);
    return rc;
}
