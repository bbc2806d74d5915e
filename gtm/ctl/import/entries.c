/* SPDX-License-Identifier: Apache-2.0
 *
 * Leads from a line of the result back to the entry of the source that it was made of, so that
 * whatever the validator refuses costs only that entry. See draft_int.h and import.h.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/import/draft_int.h"

enum { OUTER_DASH = 3, INNER_DASH = 7 }; /* the columns of lists in cluster.yaml */

struct entry {
    enum entry_kind kind;
    struct place at;
    const char *what, *id;
};

/* In a text it follows a NUL, which no source can hold. So it moves with the text. */
struct mark {
    const struct entry *entry;
    size_t line; /* known once the text is a file */
};

struct marks {
    const struct entry *whole;
    struct mark *items; /* by line */
    size_t count;
};

/* An error in a part often brings errors in what contains it, so a round blames one rank only. */
static const struct {
    unsigned rank;
    enum import_level level;
    const char *effect;
} kinds[] = {
    [ENTRY_RECORD] = {0, IMPORT_LOST, ""},
    [ENTRY_SERVER] = {0, IMPORT_LOST, ""},
    [ENTRY_MONITOR] = {0, IMPORT_HAND, ", so its servers count as up until you add a monitor"},
    [ENTRY_ROUTE] = {0, IMPORT_HAND, ", so its clients take the next route that matches"},
    [ENTRY_KEY] = {0, IMPORT_HAND, ", with all that needs it"},
    [ENTRY_RULE] = {1, IMPORT_HAND, ""},
    [ENTRY_NAME] = {1, IMPORT_LOST, ""},
    [ENTRY_ZONE] = {2, IMPORT_LOST, ""},
};

static const char *key_of(struct draft *d, const struct entry *e)
{
    gtm_buf_clear(d->scratch);
    if (e->id != NULL)
        gtm_buf_addf(d->scratch, "%d %s", e->kind, e->id);
    else
        gtm_buf_addf(d->scratch, "%d %s:%u %s", e->kind, e->at.file, e->at.line, e->what);
    return import__str(d, d->scratch);
}

const struct entry *import__entry(struct draft *d, enum entry_kind kind, struct place at,
                                  const char *what, const char *id)
{
    struct entry *e = import__alloc(d, sizeof(*e));

    *e = (struct entry){kind, at, what, id};
    const char *why = gtm_map_count(d->refused) > 0 ? gtm_map_get(d->refused, key_of(d, e)) : NULL;
    if (why == NULL)
        return e;
    import__say(d, kinds[kind].level, at, "%.300s is left out%s: %s", what, kinds[kind].effect,
                why);
    return NULL;
}

void import__mark(struct gtm_buf *out, const struct entry *entry)
{
    gtm_buf_add(out, "", 1);
    gtm_buf_add(out, &(struct mark){.entry = entry}, sizeof(struct mark));
}

void import__append(struct draft *d, struct gtm_buf *out, const struct gtm_buf *text)
{
    gtm_buf_add(out, import__str(d, text), text->len);
}

void import__marked_output(struct draft *d, const char *path, struct gtm_buf *text,
                           const struct entry *whole)
{
    struct marks *marks = import__alloc(d, sizeof(*marks));
    struct gtm_buf *items = import__buf(d);
    const char *from = import__str(d, text);
    size_t len = 0, line = 1;

    for (size_t i = 0; i < text->len; i++) {
        if (from[i] != 0) {
            line += from[i] == '\n';
            text->data[len++] = from[i];
            continue;
        }
        struct mark mark;
        memcpy(&mark, from + i + 1, sizeof(mark));
        mark.line = line;
        gtm_buf_add(items, &mark, sizeof(mark));
        i += sizeof(mark);
    }
    if (len < text->len)
        text->data[len] = 0;
    text->len = len;
    (void)import__str(d, items);
    *marks = (struct marks){whole, (void *)items->data, items->len / sizeof(struct mark)};
    import__put(d, d->marks, import__base(path), marks);
    import__output(d, path, text, false);
}

/* NULL: it concerns the result as a whole. */
static const struct entry *entry_of(const struct draft *d, const struct gtm_diag *diag)
{
    const struct marks *marks = gtm_map_get(d->marks, import__base(diag->file));

    if (marks == NULL)
        return NULL;
    /* A list of cluster.yaml that is too long is reported at its first dash, below its key. */
    bool list = marks->whole == NULL && (diag->col == OUTER_DASH || diag->col == INNER_DASH);
    size_t low = 0, high = marks->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (marks->items[middle].line + list <= diag->line)
            low = middle + 1;
        else
            high = middle;
    }
    const struct entry *entry = low > 0 ? marks->items[low - 1].entry : NULL;
    return entry != NULL ? entry : marks->whole;
}

/* Without a remark such as " (line 7)", which counts the lines of the result. */
static const char *text_of(struct draft *d, const struct gtm_diag *diag)
{
    const char *open = strstr(diag->text, " ("), *close = open ? strchr(open, ')') : NULL;

    if (close == NULL || memmem(open, (size_t)(close - open), "line ", 5) == NULL)
        return diag->text;
    return import__textf(d, "%.*s%s", (int)(open - diag->text), diag->text, close + 1);
}

static bool refuse(struct draft *d, const struct gtm_diags *diags, unsigned rank)
{
    size_t before = gtm_map_count(d->refused);

    for (size_t i = 0; i < diags->count; i++) {
        const struct entry *e = entry_of(d, &diags->items[i]);
        if (diags->items[i].severity != GTM_SEV_ERROR || e == NULL || kinds[e->kind].rank != rank)
            continue;
        const char *key = key_of(d, e);
        if (gtm_map_get(d->refused, key) != NULL)
            continue;
        char *why = gtm_strdup(text_of(d, &diags->items[i]));
        if (why == NULL || gtm_map_put(d->refused, key, why, NULL) != GTM_OK) {
            gtm_free(why);
            longjmp(d->no_memory, 1);
        }
    }
    return gtm_map_count(d->refused) > before;
}

static enum import_verdict review(struct draft *d, const struct gtm_diags *diags)
{
    const struct place source = {d->first_path, 0};
    bool whole = false;

    /* A section that is too long spoils all references to it, which are not at fault. */
    for (size_t i = 0; i < diags->count; i++)
        whole |= diags->items[i].severity == GTM_SEV_ERROR && entry_of(d, &diags->items[i]) == NULL;
    for (unsigned rank = 0; rank <= kinds[ENTRY_ZONE].rank && !whole; rank++)
        if (refuse(d, diags, rank))
            return IMPORT_AGAIN;
    for (size_t i = 0; i < diags->count; i++) {
        const struct gtm_diag *diag = &diags->items[i];
        const struct entry *e = entry_of(d, diag);
        if (diag->severity == GTM_SEV_ERROR && (e == NULL || !whole))
            import__say(d, IMPORT_ERROR, source,
                        "gtm would not accept the result, so import in parts: %s", diag->text);
        else if (diags->errors == 0 && e != NULL)
            import__say(d, IMPORT_NOTE, e->at, "%s", text_of(d, diag));
    }
    if (diags->errors == 0) {
        import__report(d);
        return IMPORT_VALID;
    }
    return import__failed(d) ? IMPORT_INVALID : IMPORT_NO_MEMORY; /* no error could be kept */
}

enum import_verdict import_review(struct import_result *result, const struct gtm_diags *diags)
{
    struct draft *d = (struct draft *)result; /* its first member */

    if (setjmp(d->no_memory) != 0)
        return IMPORT_NO_MEMORY;
    return review(d, diags);
}
