/* SPDX-License-Identifier: Apache-2.0
 *
 * /log: the last lines of this process. See deploy/openapi.yaml.
 */
#include "gtm/base/log.h"
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"

#include <string.h>

struct log_job {
    uint64_t revision;
    bool hidden;
};

static char *log_build(void *arg)
{
    const struct log_job *job = arg;
    uint64_t lost = 0;
    char *text = gtm_log_recent(&lost);
    if (!text)
        return NULL;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "lost", (int64_t)lost);
    struct gtm_json *lines = gtm_json_add_array(item, "lines");
    for (const char *line = text, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        struct gtm_json *one = gtm_json_parse(line, (size_t)(end - line), NULL);
        if (!one) { /* a key twice */
            one = gtm_json_object();
            text[end - text] = '\0';
            gtm_json_add_str(one, "msg", line);
        }
        /* Here a finding's place is beside its text. Hidden from all, since bundles have the log.
         */
        if (gtm_json_get(one, "file") && gtm_json_get(one, "line"))
            gtm_json_edit(gtm_json_get(one, "msg"), gtm_diag_hide);
        gtm_json_append(lines, one);
    }
    gtm_free(text);
    if (job->hidden)
        gtm_json_edit(lines, gtm_diag_hide_placed);
    gtm_json_edit(lines, gtm_scrub);
    return gtm_json_take(gtm_api_item_root("Log", job->revision, item));
}

void gtm_api_get_log(struct gtm_api_req *req)
{
    if (!gtm_api_large(req))
        return;
    struct log_job *job = gtm_api_alloc(req, sizeof(*job));
    if (!job)
        return;
    *job = (struct log_job){gtm_publisher_revision(gtm_api_parts(req)->publisher),
                            gtm_api_hides_files(req)};
    gtm_api_build(req, true, log_build, gtm_free, job);
}
