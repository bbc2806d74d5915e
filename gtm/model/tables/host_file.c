/* SPDX-License-Identifier: Apache-2.0
 *
 * See host_file.h.
 */
#include "gtm/model/tables/host_file.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <string.h>

#define FILE_BYTES_MAX 65536

static struct gtm_json *read_json(const char *folder, const char *name)
{
    char *path = folder ? gtm_fs_join(folder, name) : NULL;
    struct gtm_json *json = path ? gtm_json_read(path, FILE_BYTES_MAX, NULL) : NULL;
    gtm_free(path);
    return json;
}

struct gtm_json *gtm_host_file_read(const char *node_path, const char *node_name)
{
    char *folder = node_path ? gtm_fs_dirname(node_path) : NULL;
    struct gtm_json *file = read_json(folder, GTM_HOST_FILE);
    if (!file)
        file = read_json(folder, "../" GTM_HOST_FILE);
    gtm_free(folder);
    const char *host = gtm_json_str(gtm_host_file_entry(file), "name", NULL);
    const char *dash = strchr(node_name, '-');
    if (host && dash && strcmp(dash + 1, host) == 0 && gtm_json_is(file, "kind", "gtm-hosts"))
        return file;
    gtm_json_free(file);
    return NULL;
}
