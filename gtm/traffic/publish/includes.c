/* SPDX-License-Identifier: Apache-2.0
 *
 * See includes.h.
 */
#include "gtm/traffic/publish/includes.h"

#include "dns/zone/zonefile.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <string.h>
#include <strings.h>

#define FILES_MAX      4096
#define TEXT_MAX_BYTES (64u << 20)
#define KEYWORD        "$INCLUDE"

struct walk {
    gtm_includes_fn *fn;
    void *arg;
    unsigned count;
};

/* The path that a line `$INCLUDE name …` of a file names, new; NULL: it is no such line. */
static char *included(const char *file, const char *line, size_t len)
{
    const size_t skip = sizeof(KEYWORD) - 1;
    if (len <= skip || strncasecmp(line, KEYWORD, skip) != 0)
        return NULL;
    size_t at = skip + strspn(line + skip, " \t\"");
    size_t end = at + strcspn(line + at, " \t\r\n\";");
    char *name = at < len ? gtm_strndup(line + at, (end < len ? end : len) - at) : NULL;
    char *dir = gtm_fs_dirname(file);
    char *path = name && name[0] && dir ? gtm_fs_join(dir, name) : NULL;
    gtm_free(dir);
    gtm_free(name);
    return path;
}

static void visit(struct walk *walk, const char *path, unsigned depth)
{
    char *text = NULL;
    size_t len = 0;
    if (gtm_fs_read_text(path, TEXT_MAX_BYTES, &text, &len, NULL) != GTM_OK)
        text = NULL;
    if (depth > 0)
        walk->fn(walk->arg, path, text, len);
    for (size_t at = 0; text && depth < DNS_ZONEFILE_INCLUDE_DEPTH && at < len;) {
        const char *stop = memchr(text + at, '\n', len - at);
        size_t n = stop ? (size_t)(stop - text) - at : len - at;
        char *next = included(path, text + at, n);
        if (next && walk->count++ < FILES_MAX)
            visit(walk, next, depth + 1);
        gtm_free(next);
        at += n + 1;
    }
    gtm_free(text);
}

void gtm_includes_each(const char *path, gtm_includes_fn *fn, void *arg)
{
    visit(&(struct walk){.fn = fn, .arg = arg}, path, 0);
}
