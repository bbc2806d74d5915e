/* SPDX-License-Identifier: Apache-2.0
 *
 * The first byte picks the source and, from 128 on, an allocation that fails. The rest is two files
 * with a form feed between them: "config", and every other one. An import ends with files or with
 * an error, and no finding has a second line.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/import/import.h"

#include <stdlib.h>
#include <string.h>

static struct {
    const uint8_t *data;
    size_t len;
} parts[2];
static unsigned reads;

static int read_part(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len,
                     struct gtm_error *err)
{
    size_t i = strcmp(path, "config") != 0;

    if (++reads > 100 || parts[i].len > max_bytes)
        return gtm_error_set(err, GTM_ENOTFOUND, "not found");
    *ret_data = gtm_calloc(1, parts[i].len + 1);
    if (*ret_data == NULL)
        return gtm_error_set(err, GTM_ENOMEM, "out of memory");
    memcpy(*ret_data, parts[i].data, parts[i].len);
    *ret_len = parts[i].len;
    return GTM_OK;
}

static enum import_entry look(const char *path)
{
    return strcmp(path, "zones") == 0 ? IMPORT_FOLDER : IMPORT_FILE;
}

static int match(const char *pattern, struct gtm_buf *out)
{
    (void)pattern;
    gtm_buf_add(out, "zones/example.com", sizeof("zones/example.com"));
    return GTM_OK;
}

/* As if the validator had refused this line of each file. */
static void refuse_line(struct import_result *result, unsigned line)
{
    struct gtm_diags diags = {0};

    for (const struct import_output *o = result->outputs->next; o != NULL; o = o->next) {
        if (memchr(o->text->data, 0, o->text->len) != NULL)
            abort();
        if (!o->secret)
            gtm_diags_add(&diags, GTM_SEV_ERROR, o->path, line, 1, "refused (line 1)");
    }
    if (import_review(result, &diags) == IMPORT_VALID)
        abort();
    gtm_diags_fini(&diags);
}

static void try_import(enum import_source source, uint64_t fail_at, struct gtm_map *refused,
                       unsigned line)
{
    static const struct import_files files = {read_part, look, match};
    static const char *const args[] = {"config"};

    reads = 0;
    gtm_mem_fail_at(fail_at, 0);
    struct import_result *result = import_read(source, args, 1, &files, refused);
    gtm_mem_fail_at(0, 0);
    if (result == NULL ? fail_at == 0
                       : (result->outputs == NULL) != (result->counts[IMPORT_ERROR] > 0))
        abort();
    for (unsigned level = 0; result != NULL && level < IMPORT_LEVELS; level++)
        for (const struct import_finding *f = result->findings[level]; f != NULL; f = f->next)
            if (strpbrk(f->text, "\n\r\033") != NULL || strpbrk(f->file, "\n\r\033") != NULL)
                abort();
    if (result != NULL && result->outputs != NULL)
        refuse_line(result, line);
    import_free(result);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    const uint8_t *end = data + size, *cut = memchr(data + 1, '\f', size - 1);
    parts[0].data = data + 1;
    parts[0].len = (size_t)((cut != NULL ? cut : end) - parts[0].data);
    parts[1].data = cut != NULL ? cut + 1 : end;
    parts[1].len = (size_t)(end - parts[1].data);
    struct gtm_map *refused = gtm_map_new();
    for (unsigned round = 0; round < 3; round++)
        try_import((enum import_source)(data[0] % 4), data[0] < 128 ? 0 : 1 + size % 400, refused,
                   (unsigned)(size % 60) + round);
    gtm_map_free(refused, gtm_free);
    return 0;
}
