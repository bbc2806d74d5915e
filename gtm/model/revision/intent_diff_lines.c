/* SPDX-License-Identifier: Apache-2.0
 *
 * Lines that were added or removed, for files of a million records: lines are compared by a 64-bit
 * hash, sorted, so that it costs 16 bytes a line. See intent_diff_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/model/revision/intent_diff_int.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

struct line {
    uint64_t hash;
    uint32_t at, len;
};
struct lines {
    struct line *items;
    size_t count;
    uint64_t order; /* a hash of all lines in their order */
};

uint64_t gtm__diff_hash(const char *text, size_t len)
{
    uint64_t h = 0xcbf29ce484222325u; /* FNV-1a */
    for (size_t i = 0; i < len; i++)
        h = (h ^ (unsigned char)text[i]) * 0x100000001b3u;
    return h;
}

static int by_hash(const void *a, const void *b)
{
    const struct line *x = a, *y = b;
    if (x->hash != y->hash)
        return x->hash < y->hash ? -1 : 1;
    return x->at < y->at ? -1 : x->at > y->at;
}

static int by_place(const void *a, const void *b)
{
    const struct line *x = a, *y = b;
    return x->at < y->at ? -1 : x->at > y->at;
}

static size_t count_lines(const struct gtm_intent_text *file)
{
    size_t count = 1;
    for (size_t i = 0; i < file->len; i++)
        count += file->text[i] == '\n';
    return count;
}

/* An indented record belongs to the last owner name (RFC 1035 5.1), so it changes when it moves. */
static uint64_t hash_line(const char *text, size_t len, uint64_t *owner)
{
    size_t word = 0;
    while (word < len && text[word] != ' ' && text[word] != '\t')
        word++;
    if (word > 0 && text[0] != '$')
        *owner = gtm__diff_hash(text, word);
    return gtm__diff_hash(text, len) ^ (word ? 0 : *owner);
}

/* 0 or GTM_ENOMEM. */
static int split(const struct gtm_intent_text *file, struct lines *ret)
{
    if (!file || file->len == 0)
        return GTM_OK;
    ret->items = gtm_calloc(count_lines(file), sizeof(*ret->items));
    if (!ret->items)
        return GTM_ENOMEM;
    uint64_t owner = 0;
    for (size_t at = 0; at < file->len;) {
        const char *end = memchr(file->text + at, '\n', file->len - at);
        size_t next = end ? (size_t)(end - file->text) + 1 : file->len, len = next - at;
        const char *text = file->text + at;
        while (len && strchr(" \t\r\n", text[len - 1]))
            len--;
        size_t blank = len ? strspn(text, " \t") : 0;
        if (len && text[blank] != ';' && text[blank] != '#')
            ret->items[ret->count++] = (struct line){hash_line(text, len, &owner), (uint32_t)at,
                                                     (uint32_t)(len < UINT32_MAX ? len : 0)};
        at = next;
    }
    for (size_t i = 0; i < ret->count; i++)
        ret->order = ret->order * 31 + ret->items[i].hash;
    qsort(ret->items, ret->count, sizeof(*ret->items), by_hash);
    return GTM_OK;
}

/* Keeps in `lines` those that `other` has not as often; both sorted. Returns how many. */
static size_t unmatched(const struct lines *lines, const struct lines *other, struct line *out)
{
    size_t k = 0, n = 0;
    for (size_t i = 0; i < lines->count; i++) {
        while (k < other->count && other->items[k].hash < lines->items[i].hash)
            k++;
        if (k < other->count && other->items[k].hash == lines->items[i].hash)
            k++;
        else
            out[n++] = lines->items[i];
    }
    return n;
}

size_t gtm__diff_shown(const char *text, size_t len, char out[GTM__DIFF_SHOWN_BYTES])
{
    len = len < GTM__DIFF_SHOWN_BYTES ? len : GTM__DIFF_SHOWN_BYTES - 1;
    memcpy(out, text, len);
    out[len] = '\0';
    gtm_scrub_passwords(out);
    return strlen(out);
}

static void add_sample(struct gtm_json *file, const char *key, const char *text, struct line *lines,
                       size_t count, size_t most)
{
    struct gtm_json *list = gtm_json_add_array(file, key);
    qsort(lines, count, sizeof(*lines), by_place);
    for (size_t i = 0; i < count && i < most; i++) {
        char shown[GTM__DIFF_SHOWN_BYTES];
        if (gtm__diff_shown(text + lines[i].at, lines[i].len, shown) > GTM_DIFF_LONG_MAX)
            memcpy(shown + GTM_DIFF_LONG_MAX, "…", sizeof("…"));
        gtm_json_append_str(list, shown);
    }
}

struct gtm_json *gtm__diff_lines(struct gtm_json *files, const char *name,
                                 const struct gtm_intent_text *before,
                                 const struct gtm_intent_text *after, size_t most)
{
    struct lines then = {0}, now = {0};
    struct gtm_json *file = gtm_json_append_object(files);
    gtm_json_add_str(file, "name", name);
    gtm_json_add_str(file, "change", !before ? "added" : !after ? "removed" : "changed");
    int rc = split(before, &then);
    if (rc == GTM_OK)
        rc = split(after, &now);
    struct line *gone = rc == GTM_OK ? gtm_calloc(then.count + 1, sizeof(*gone)) : NULL;
    struct line *come = rc == GTM_OK ? gtm_calloc(now.count + 1, sizeof(*come)) : NULL;
    if (gone && come) {
        size_t removed = unmatched(&then, &now, gone), added = unmatched(&now, &then, come);
        gtm_json_add_i64(file, "added", (int64_t)added);
        gtm_json_add_i64(file, "removed", (int64_t)removed);
        gtm_json_add_i64(file, "before", (int64_t)then.count);
        if (!added && !removed && then.order != now.order)
            gtm_json_add_bool(file, "reordered", true);
        add_sample(file, "lines_added", after ? after->text : "", come, added, most);
        add_sample(file, "lines_removed", before ? before->text : "", gone, removed, most);
    } else {
        gtm_json_add(file, "added", NULL); /* out of memory: the whole is incomplete */
    }
    gtm_free(gone);
    gtm_free(come);
    gtm_free(then.items);
    gtm_free(now.items);
    return file;
}

struct gtm_json *gtm_intent_diff_file(struct gtm_json *diff, const struct gtm_intent_text *before,
                                      const struct gtm_intent_text *after, size_t most)
{
    struct gtm_json *files = gtm_json_get(diff, "files");
    return gtm__diff_lines(files, before->name, before, after, most ? most : GTM_DIFF_LINES_MAX);
}

void gtm_intent_diff_records(struct gtm_json *file, size_t added, size_t removed, size_t before)
{
    struct gtm_json *records = gtm_json_add_object(file, "records");
    gtm_json_add_i64(records, "added", (int64_t)added);
    gtm_json_add_i64(records, "removed", (int64_t)removed);
    gtm_json_add_i64(records, "before", (int64_t)before);
}
