/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl policy latency: pushing tables of latencies.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <string.h>

#define TABLE_MAX_BYTES (64u << 20) /* as gtmd has it */

/* The table's text, new; NULL after having said why not. */
static char *read_table(const char *path)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;

    if (strcmp(path, "-") == 0)
        text = ctl_read_stdin(&len);
    else if (gtm_fs_read(path, TABLE_MAX_BYTES, &text, &len, &err) != 0)
        ctl_error("%s: %s", path, err.text);
    if (text != NULL && gtm_text_clean(&text, &len, &err) != GTM_OK) {
        ctl_error("%s: %s", path, err.text);
        gtm_free(text);
        return NULL;
    }
    if (text != NULL && strlen(text) != len) {
        ctl_error("%s: the file contains a NUL byte, so it is not a table", path);
        gtm_free(text);
        return NULL;
    }
    return text;
}

void ctl_print_latency_table(const struct ctl *ctl, struct gtm_buf *out,
                             const struct gtm_json *item)
{
    if (ctl->clear)
        ctl_addf(out, "%s: %s\n", ctl->argv[0],
                 ctl->dry_run ? "would go back to its file" : "its file is used again");
    else
        ctl_addf(out, "%s: %s, %" PRId64 " networks\n", ctl->argv[0],
                 ctl->dry_run ? "the table would be accepted" : "the table is active",
                 gtm_json_i64(item, "networks", 0));
}

int ctl_push_latency_table(struct ctl *ctl, struct gtm_json **ret_root)
{
    char *text = NULL;

    if ((ctl->file != NULL) == ctl->clear)
        return ctl_fail(CTL_USAGE,
                        "give either -f FILE to upload a table, or --clear to discard it");
    if (!ctl->clear && (text = read_table(ctl->file)) == NULL)
        return CTL_FAILED;
    char *path = ctl_route(ctl, "/api/v1/policies/{0}/latency?dryRun={--dry-run=false}");
    int rc = ctl_request(ctl, ctl->clear ? "DELETE" : "PUT", path, text, ret_root);
    gtm_free(text);
    ctl_tell_findings(ctl, gtm_json_pointer(*ret_root, "/item/diagnostics"));
    return rc;
}
