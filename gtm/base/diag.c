/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of findings about operator input and its rendering with the offending line. See diag.h;
 * one thread.
 */
#include "gtm/base/diag.h"

#include "gtm/base/buf.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"
#include "gtm/base/str.h"
#include "gtm/base/utf8.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#define SOURCE_MAX_BYTES (16u << 20) /* larger files are not shown, only named */
#define SHOWN_COLUMNS    100u        /* a longer line is shown around the finding */

static bool append(struct gtm_diags *diags, const struct gtm_diag *item)
{
    int rc = GTM_GROW(diags->items, diags->cap, diags->count + 1);
    if (rc != GTM_OK)
        return false;
    diags->items[diags->count++] = *item;
    return true;
}

/* Room for an error: the last finding that is none goes. An operator who is refused must see why,
 * however many warnings came before. */
static bool make_room(struct gtm_diags *diags)
{
    size_t i = diags->count;
    while (i > 0 && diags->items[i - 1].severity == GTM_SEV_ERROR)
        i--;
    if (i == 0)
        return false;
    gtm_free(diags->items[i - 1].file);
    gtm_free(diags->items[i - 1].text);
    memmove(&diags->items[i - 1], &diags->items[i], (diags->count - i) * sizeof(*diags->items));
    diags->count--;
    return true;
}

void gtm_diags_add(struct gtm_diags *diags, enum gtm_severity severity, const char *file,
                   unsigned line, unsigned col, const char *fmt, ...)
{
    if (severity == GTM_SEV_ERROR)
        diags->errors++;
    else if (severity == GTM_SEV_WARNING)
        diags->warnings++;
    if (diags->count >= GTM_DIAG_MAX && (severity != GTM_SEV_ERROR || !make_room(diags)))
        return;
    char text[1024];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_scrub_passwords(text);
    struct gtm_diag item = {
        .severity = severity,
        .file = gtm_strdup(file ? file : ""),
        .line = line,
        .col = col,
        .text = gtm_strdup(text),
    };
    if (!item.file || !item.text || !append(diags, &item)) {
        gtm_free(item.file);
        gtm_free(item.text);
    }
}

void gtm_diags_set_width(struct gtm_diags *diags, unsigned width)
{
    if (diags->count > 0)
        diags->items[diags->count - 1].width = width;
}

/* The file of the last finding, kept because findings of one file come together. */
struct source {
    char *name;
    char *data; /* NULL when it cannot be read */
    size_t len;
};

static void source_fini(struct source *src)
{
    gtm_free(src->name);
    gtm_free(src->data);
    *src = (struct source){0};
}

static void source_open(struct source *src, const char *name)
{
    if (src->name && strcmp(src->name, name) == 0)
        return;
    source_fini(src);
    src->name = gtm_strdup(name);
    if (gtm_fs_read_text(name, SOURCE_MAX_BYTES, &src->data, &src->len, NULL) != GTM_OK)
        src->data = NULL; /* showing the line is a courtesy; the finding itself is printed anyway */
    else
        gtm_scrub_urls(src->data, true);
}

static const char *source_line(const struct source *src, unsigned line, size_t *ret_len)
{
    const char *p = src->data, *end = src->data + src->len;
    for (unsigned n = 1; n < line; n++) {
        p = memchr(p, '\n', (size_t)(end - p));
        if (!p)
            return NULL;
        p++;
    }
    const char *stop = memchr(p, '\n', (size_t)(end - p));
    size_t len = (size_t)((stop ? stop : end) - p);
    if (len > 0 && p[len - 1] == '\r')
        len--;
    *ret_len = len;
    return p;
}

/* Shows columns [first, first + SHOWN_COLUMNS) of the line and marks; anything that could steer a
 * terminal is replaced. */
static void show_line(FILE *out, const char *line, size_t len, const struct gtm_diag *d)
{
    unsigned col = 1, first = d->col > SHOWN_COLUMNS ? d->col - SHOWN_COLUMNS / 2 : 1;
    struct gtm_buf text = {0}, mark = {0};
    for (size_t i = 0; i < len && col < first + SHOWN_COLUMNS; col++) {
        size_t step = gtm_utf8_len(line + i, len - i);
        if (col >= first) {
            gtm_utf8_clean(&text, line + i, step ? step : 1, true);
            if (col < d->col)
                gtm_buf_addc(&mark, line[i] == '\t' ? '\t' : ' ');
        }
        i += step ? step : 1;
    }
    for (; col < d->col && col < first + SHOWN_COLUMNS; col++)
        gtm_buf_addc(&mark, ' ');
    gtm_buf_addc(&mark, '^');
    unsigned room = first + SHOWN_COLUMNS - d->col;
    for (unsigned i = 1; i < d->width && i < room; i++)
        gtm_buf_addc(&mark, '~');
    if (!text.failed && !mark.failed)
        fprintf(out, "    %s\n    %s\n", text.data ? text.data : "", mark.data);
    gtm_buf_fini(&text);
    gtm_buf_fini(&mark);
}

static void print_one(FILE *out, const struct gtm_diag *d, struct source *src)
{
    static const char *const words[] = {"error", "warning", "note"};
    const char *word = (unsigned)d->severity < 3 ? words[d->severity] : "error";
    struct gtm_buf text = {0};
    gtm_utf8_clean(&text, d->file, strlen(d->file), false);
    if (d->file[0])
        gtm_buf_addc(&text, ':');
    if (d->line)
        gtm_buf_addf(&text, "%u:", d->line);
    if (d->line && d->col)
        gtm_buf_addf(&text, "%u:", d->col);
    gtm_buf_addf(&text, "%s%s: ", d->file[0] || d->line ? " " : "", word);
    gtm_utf8_clean(&text, d->text, strlen(d->text), false);
    fprintf(out, "%s\n", text.failed ? "error: out of memory" : text.data);
    gtm_buf_fini(&text);
    if (!d->file[0] || !d->line || !d->col)
        return;
    source_open(src, d->file);
    size_t len = 0;
    const char *line = src->data ? source_line(src, d->line, &len) : NULL;
    if (line)
        show_line(out, line, len, d);
}

void gtm_diags_print(const struct gtm_diags *diags, FILE *out)
{
    struct source src = {0};
    size_t shown_errors = 0, shown_warnings = 0;
    for (size_t i = 0; i < diags->count; i++) {
        const struct gtm_diag *d = &diags->items[i];
        print_one(out, d, &src);
        shown_errors += d->severity == GTM_SEV_ERROR;
        shown_warnings += d->severity == GTM_SEV_WARNING;
    }
    source_fini(&src);
    size_t more_errors = diags->errors - shown_errors,
           more_warnings = diags->warnings - shown_warnings;
    if (more_errors + more_warnings > 0)
        fprintf(out, "(%zu more errors and %zu more warnings are not shown)\n", more_errors,
                more_warnings);
}

void gtm_diags_first(const struct gtm_diags *diags, struct gtm_error *err)
{
    if (diags->errors == 0)
        return;
    for (size_t i = 0; i < diags->count; i++) {
        const struct gtm_diag *d = &diags->items[i];
        if (d->severity != GTM_SEV_ERROR)
            continue;
        if (diags->errors > 1)
            gtm_error_at(err, GTM_EPARSE, d->file, d->line, d->col, "%.450s (and %zu more)",
                         d->text, diags->errors - 1);
        else
            gtm_error_at(err, GTM_EPARSE, d->file, d->line, d->col, "%s", d->text);
        return;
    }
    gtm_error_set(err, GTM_EPARSE, "%zu errors, none of which could be kept", diags->errors);
}

char *gtm_diags_move(struct gtm_diags *from, struct gtm_diags *to)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    struct gtm_error first = {0};
    size_t errors = to->errors + from->errors, warnings = to->warnings + from->warnings;
    bool any = from->errors > 0;
    gtm_diags_first(from, &first);
    for (size_t i = 0; i < from->count; i++) {
        const struct gtm_diag *d = &from->items[i];
        gtm_diags_add(to, d->severity, d->file, d->line, d->col, "%s", d->text);
        gtm_diags_set_width(to, d->width);
    }
    to->errors = errors; /* those that were only counted, too */
    to->warnings = warnings;
    to->errors = errors; /* those that were only counted, too */
    to->warnings = warnings;
    gtm_diags_fini(from);
    return any ? gtm_strdup(gtm_error_format(&first, text, sizeof(text))) : NULL;
}

static bool is_quote(char c)
{
    return c == '"' || c == '\'';
}

/* May the quotation mark at i begin something? One behind a letter ends it, or is an apostrophe. */
static bool opens(const char *text, size_t i)
{
    return is_quote(text[i]) && (i == 0 || strchr(" (=", text[i - 1]));
}

/* "expected ')'" names a sign, nothing of the file. */
static bool is_sign(const char *text)
{
    return ispunct((unsigned char)text[1]) && text[2] == text[0];
}

void gtm_diag_hide(char *text)
{
    size_t len = strlen(text), first = 0, last = len;
    while (first < len && !(opens(text, first) && !is_sign(text + first)))
        first += opens(text, first) ? 3 : 1;
    while (last > first && !is_quote(text[last - 1]))
        last--;
    if (last > first && opens(text, last - 1))
        last = len; /* the text was cut in the last one, or it ends oddly */
    if (last < first + 3) {
        if (first + 1 < last && !is_quote(text[first + 1]))
            text[first + 1] = '*';
        return;
    }
    text[first + 1] = '*';
    text[first + 2] = text[first];
    memmove(text + first + 3, text + last, len - last + 1);
}

/* Is the word that ends at `end` a path? "HOST:PORT: " and URLs look like "FILE:LINE: " too. */
static bool ends_path(const char *text, const char *end)
{
    bool slash = false;
    for (; end > text && end[-1] != ' '; end--) {
        if (end[-1] == ':')
            return false;
        slash |= end[-1] == '/';
    }
    return slash;
}

void gtm_diag_hide_placed(char *text)
{
    for (char *at = strchr(text, ':'); at; at = strchr(at + 1, ':')) {
        size_t line = strspn(at + 1, "0123456789");
        char *second = at + 1 + line;
        size_t col = line && *second == ':' ? strspn(second + 1, "0123456789") : 0;
        char *end = col ? second + 1 + col : second;
        if (!line || strncmp(end, ": ", 2) != 0 || (!col && !ends_path(text, at)))
            continue;
        gtm_diag_hide(end + 2);
        return;
    }
}

void gtm_diags_fini(struct gtm_diags *diags)
{
    for (size_t i = 0; i < diags->count; i++) {
        gtm_free(diags->items[i].file);
        gtm_free(diags->items[i].text);
    }
    gtm_free(diags->items);
    *diags = (struct gtm_diags){0};
}
