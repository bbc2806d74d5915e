/* SPDX-License-Identifier: Apache-2.0
 *
 * Memory, findings and files of a draft, and the door. See draft_int.h and import.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/base/text.h"
#include "gtm/ctl/import/draft_int.h"

#include <stdarg.h>
#include <stdio.h>

#define ROOM_BYTES    65536
#define FINDING_BYTES 1024
#define ERRORS_MAX    200

struct owned {
    void *thing;
    void (*release)(void *);
    struct owned *next;
};

void *import__own(struct draft *d, void *thing, void (*release)(void *))
{
    struct owned *owned = thing != NULL ? gtm_malloc(sizeof(*owned)) : NULL;

    if (owned == NULL) {
        if (thing != NULL)
            release(thing);
        longjmp(d->no_memory, 1);
    }
    *owned = (struct owned){thing, release, d->owned};
    d->owned = owned;
    return thing;
}

void *import__alloc(struct draft *d, size_t bytes)
{
    bytes = (bytes + 16) & ~(size_t)15;
    if (bytes > ROOM_BYTES / 8)
        return import__own(d, gtm_calloc(1, bytes), gtm_free);
    if (bytes > d->room_bytes) {
        d->room = import__own(d, gtm_calloc(1, ROOM_BYTES), gtm_free);
        d->room_bytes = ROOM_BYTES;
    }
    d->room_bytes -= bytes;
    return d->room + d->room_bytes;
}

char *import__copy(struct draft *d, const char *text, size_t len)
{
    return memcpy(import__alloc(d, len + 1), text, len);
}

char *import__textf(struct draft *d, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    int len = vsnprintf(NULL, 0, fmt, args);
    va_end(args);
    if (len < 0)
        longjmp(d->no_memory, 1);
    char *text = import__alloc(d, (size_t)len + 1);
    va_start(args, fmt);
    vsnprintf(text, (size_t)len + 1, fmt, args);
    va_end(args);
    return text;
}

static void release_buf(void *buf)
{
    gtm_buf_fini(buf);
}

struct gtm_buf *import__buf(struct draft *d)
{
    return import__own(d, import__alloc(d, sizeof(struct gtm_buf)), release_buf);
}

const char *import__str(struct draft *d, const struct gtm_buf *buf)
{
    if (buf->failed)
        longjmp(d->no_memory, 1);
    return buf->len > 0 ? buf->data : "";
}

static void release_map(void *map)
{
    gtm_map_free(map, NULL);
}

struct gtm_map *import__map(struct draft *d)
{
    return import__own(d, gtm_map_new(), release_map);
}

void import__put(struct draft *d, struct gtm_map *map, const char *key, const void *value)
{
    union {
        const void *given;
        void *kept;
    } as = {value};

    if (gtm_map_put(map, key, as.kept, NULL) != GTM_OK)
        longjmp(d->no_memory, 1);
}

const char *import_level_word(enum import_level level)
{
    static const char *const words[] = {"error", "lost", "todo", "note"};

    return words[level];
}

void import__say(struct draft *d, enum import_level level, struct place at, const char *fmt, ...)
{
    char text[FINDING_BYTES];

    if (level == IMPORT_ERROR && d->result.counts[level] >= ERRORS_MAX)
        return;
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    /* What is shared is met once for each of its users. */
    const char *key =
        import__textf(d, "said %zu %s:%u %s", level == IMPORT_ERROR ? d->confined + 1 : 0, at.file,
                      at.line, text);
    if (gtm_map_get(d->known, key) != NULL)
        return;
    import__put(d, d->known, key, d);
    struct import_finding *finding = import__alloc(d, sizeof(*finding));
    finding->file = import__printable(d, at.file);
    finding->text = import__printable(d, text);
    finding->line = at.line;
    *(d->last[level] != NULL ? &d->last[level]->next : &d->result.findings[level]) = finding;
    d->last[level] = finding;
    d->result.counts[level]++;
}

void import__once(struct draft *d, struct place at, const char *text)
{
    if (gtm_map_get(d->known, text) != NULL)
        return;
    import__put(d, d->known, text, d);
    import__say(d, IMPORT_NOTE, at, "%s", text);
}

bool import__failed(const struct draft *d)
{
    return d->result.counts[IMPORT_ERROR] > 0;
}

static const struct import_finding *take_findings(struct draft *d, enum import_level level)
{
    const struct import_finding *first = d->result.findings[level];

    d->result.findings[level] = d->last[level] = NULL;
    d->result.counts[level] = 0;
    return first;
}

bool import__confine(struct draft *d, const char *kind, const char *name)
{
    if (!import__failed(d) || d->fatal)
        return d->fatal;
    d->confined++;
    for (const struct import_finding *f = take_findings(d, IMPORT_ERROR); f != NULL; f = f->next)
        import__say(d, IMPORT_LOST, (struct place){f->file, f->line}, "%.700s (%s %s is left out)",
                    f->text, kind, name);
    return true;
}

const char *import__file(struct draft *d, struct place from, const char *path)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;

    if (++d->reads > IMPORT_READS_MAX || d->read_bytes > IMPORT_MAX_BYTES) {
        d->fatal = true;
        import__say(d, IMPORT_ERROR, from, "more than %d files or 1 GiB are read: import in parts",
                    IMPORT_READS_MAX);
        return NULL;
    }
    int rc = d->files->read(path, IMPORT_FILE_MAX_BYTES, &text, &len, &err);
    if (rc == GTM_OK)
        rc = gtm_text_clean(&text, &len, &err);
    if (text != NULL)
        import__own(d, text, gtm_free);
    d->read_bytes += len;
    if (rc != GTM_OK || text == NULL)
        import__say(d, IMPORT_ERROR, from, "%s: %s", path, err.text);
    else if (strlen(text) != len)
        import__say(d, IMPORT_ERROR, from, "%s is not a text file: it contains a NUL", path);
    else
        return text;
    return NULL;
}

const char *import__join(struct draft *d, const char *folder, const char *path)
{
    return same(folder, ".") ? path : import__own(d, gtm_fs_join(folder, path), gtm_free);
}

const char *import__folder(struct draft *d, const char *path)
{
    return import__own(d, gtm_fs_dirname(path), gtm_free);
}

const char *import__base(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

struct node *import__match(struct draft *d, struct place from, const char *pattern)
{
    struct node *list = import__node(d, NULL, NODE_LIST, from);
    struct gtm_buf *paths = import__buf(d);
    int rc = d->files->match(pattern, paths);
    const char *all = import__str(d, paths);

    if (rc != GTM_OK)
        import__say(d, IMPORT_ERROR, from, "%s cannot be listed: %s", pattern, gtm_err_text(rc));
    for (size_t at = 0; at < paths->len; at += strlen(all + at) + 1)
        if (d->files->look(all + at) != IMPORT_FOLDER)
            import__node(d, list, NODE_TEXT, from)->text = all + at;
    return list;
}

struct node *import__files(struct draft *d, struct place from, const char *path)
{
    if (d->files->look(path) != IMPORT_FOLDER) {
        struct node *list = import__node(d, NULL, NODE_LIST, from);
        import__node(d, list, NODE_TEXT, from)->text = path;
        return list;
    }
    struct gtm_buf *pattern = import__buf(d);
    for (const char *p = path; *p != 0; p++)
        gtm_buf_addf(pattern, "%s%c", strchr("*?[\\", *p) != NULL ? "\\" : "", *p);
    return import__match(d, from, import__join(d, import__str(d, pattern), "*"));
}

struct node *import__node(struct draft *d, struct node *parent, enum node_kind kind,
                          struct place at)
{
    struct node *node = import__alloc(d, sizeof(*node));

    *node = (struct node){.kind = kind, .key = "", .text = "", .at = at};
    if (parent != NULL) {
        *(parent->last != NULL ? &parent->last->next : &parent->first) = node;
        parent->last = node;
    }
    return node;
}

const struct node *import__get(const struct node *hash, const char *key)
{
    const struct node *node = hash != NULL ? hash->first : NULL;

    while (node != NULL && !same(node->key, key))
        node = node->next;
    return node;
}

void import__output(struct draft *d, const char *path, const struct gtm_buf *text, bool secret)
{
    struct import_output *output = import__alloc(d, sizeof(*output));

    (void)import__str(d, text);
    *output = (struct import_output){path, text, secret, d->result.outputs};
    d->result.outputs = output;
}

/* Apart from run(): without optimisation, gcc warns of a compound literal beside setjmp. */
static void say_no_zone(struct draft *d, const char *file)
{
    for (const struct import_finding *f = take_findings(d, IMPORT_LOST); f != NULL; f = f->next)
        import__say(d, IMPORT_ERROR, (struct place){f->file, f->line}, "%s", f->text);
    if (!import__failed(d))
        import__say(d, IMPORT_ERROR, (struct place){file, 0},
                    "there is no zone here: gtmctl help import says what is read");
}

static bool run(struct draft *d, enum import_source source, const char *const *args, size_t count)
{
    static const struct {
        const char *name;
        void (*read)(struct draft *d, const char *const *args, size_t count);
    } sources[] = {{"gdnsd", import__gdnsd},
                   {"Route 53", import__route53},
                   {"BIND", import__bind},
                   {"PowerDNS", import__powerdns}};

    if (setjmp(d->no_memory) != 0)
        return false;
    d->zones = import__map(d);
    d->known = import__map(d);
    d->taken = import__map(d);
    d->marks = import__map(d);
    d->secured = import__map(d);
    d->report = import__buf(d);
    d->regions = import__map(d);
    d->keys = import__buf(d);
    d->monitors = import__buf(d);
    d->pools = import__buf(d);
    d->policies = import__buf(d);
    d->scratch = import__buf(d);
    sources[source].read(d, args, count);
    if (!import__failed(d))
        import__write(d, sources[source].name);
    if (!import__failed(d) && d->result.zones == 0)
        say_no_zone(d, args[0]);
    if (import__failed(d))
        d->result.outputs = NULL;
    return true;
}

struct import_result *import_read(enum import_source source, const char *const *args, size_t count,
                                  const struct import_files *files, struct gtm_map *refused)
{
    struct draft *d = gtm_calloc(1, sizeof(*d));

    if (d == NULL)
        return NULL;
    d->files = files;
    d->refused = refused;
    d->source = source;
    d->first_path = args[0];
    if (run(d, source, args, count))
        return &d->result;
    import_free(&d->result);
    return NULL;
}

void import_free(struct import_result *result)
{
    struct draft *d = (struct draft *)result; /* its first member */

    while (d != NULL && d->owned != NULL) {
        struct owned *owned = d->owned;
        d->owned = owned->next;
        owned->release(owned->thing);
        gtm_free(owned);
    }
    gtm_free(d);
}
