/* SPDX-License-Identifier: Apache-2.0
 *
 * See document.h. A row is an object: its cells under "0", "1", …, and perhaps "bar".
 */
#include "gtm/ctl/failover/document.h"

#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"
#include "gtm/ctl/reply.h"

#include <ctype.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define KEY_BYTES 24

static const char html_head[] =
    "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
    "<meta http-equiv=\"Content-Security-Policy\" "
    "content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<style>\n"
    "body{font:14px/1.45 Inter,system-ui,sans-serif;color:#14191f;background:#fff;"
    "max-width:62em;margin:2em auto;padding:0 1em;font-variant-numeric:tabular-nums}\n"
    "h1{font-size:1.55em;line-height:1.3;margin:0 0 .3em}\n"
    "h2{font-size:1.1em;margin:1.7em 0 .3em;break-after:avoid}\n"
    "p,ul{margin:.4em 0}p{color:#414b56}table{border-collapse:collapse;width:100%}\n"
    "th,td{text-align:left;vertical-align:top;padding:.3em 1em .3em 0;"
    "border-bottom:1px solid #dfe3e7}\n"
    "th{font-weight:500;color:#5c6773}tbody th{width:13em}tr{break-inside:avoid}\n"
    "h1,p,li,.long{overflow-wrap:anywhere}.short{white-space:nowrap}\n"
    ".good{color:#1c7a50}.warn{color:#8a5200}.bad{color:#b3261e}.warn,.bad{font-weight:600}\n"
    ".bar{width:18%;padding-right:0}.bar i{display:block;margin-top:.4em;"
    "border-top:.65em solid #3f6f96;min-width:2px}\n"
    "@page{margin:16mm}@media print{body{margin:0;padding:0;font-size:9pt;max-width:none}}\n"
    "</style>\n";

/* ---- text that stays text ---- */

static void add_plain(struct gtm_buf *out, const char *text)
{
    size_t from = out->len;

    gtm_utf8_clean(out, text, strlen(text), true);
    for (size_t i = from; i < out->len; i++)
        if (out->data[i] == '\n' || out->data[i] == '\t')
            out->data[i] = ' ';
}

/* Would it be markup there, or begin a link, a mention or an emoji? */
static bool needs_md_escape(const char *text, const char *at)
{
    int before = at > text ? (unsigned char)at[-1] : 0, after = (unsigned char)at[1];
    bool first = at == text + strspn(text, " 0123456789");

    if (*at == '_')
        return !isalnum(before) || !isalnum(after);
    if (*at == ':')
        return after == '/' || isalpha(after);
    if (*at == '.' && at - text >= 3 && strncasecmp(at - 3, "www", 3) == 0)
        return true;
    if (*at == '.' || *at == ')' || *at == '-' || *at == '+' || *at == '=')
        return first && !isdigit(after);
    return strchr("\\`*[]<>|&~#$@{", *at) != NULL;
}

static void add_text(struct ctl_doc *doc, const char *text)
{
    static const char marks[] = "&<>\"'";
    static const char *const entities[] = {"&amp;", "&lt;", "&gt;", "&quot;", "&#39;"};
    struct gtm_buf plain = {0};

    add_plain(&plain, text);
    const char *all = plain.data != NULL ? plain.data + strspn(plain.data, " ") : "";
    for (const char *at = all; *at != 0; at++) {
        const char *mark = doc->ctl->output == CTL_HTML ? strchr(marks, *at) : NULL;
        if (doc->ctl->output == CTL_MARKDOWN && needs_md_escape(all, at))
            gtm_buf_addc(&doc->out, '\\');
        if (mark != NULL)
            gtm_buf_adds(&doc->out, entities[mark - marks]);
        else
            gtm_buf_addc(&doc->out, *at);
    }
    doc->out.failed |= plain.failed;
    gtm_buf_fini(&plain);
}

static void add_element(struct ctl_doc *doc, const char *tag, const char *kind, const char *text)
{
    gtm_buf_addf(&doc->out, "<%s%s%s%s>", tag, kind[0] ? " class=\"" : "", kind,
                 kind[0] ? "\"" : "");
    add_text(doc, text);
    gtm_buf_addf(&doc->out, "</%s>", tag);
}

/* Words in capitals have the colours that they have on a terminal. */
static const char *css_class_of(const char *word)
{
    const char *code = ctl_colour(&(struct ctl){.colour = isupper((unsigned char)word[0])}, word);

    return code[0] == 0 ? "" : strstr(code, "32") ? "good" : strstr(code, "31") ? "bad" : "warn";
}

/* One block of one line. lead: in Markdown, and with `led` on a terminal. */
static void add_block(struct ctl_doc *doc, const char *tag, const char *lead, bool led,
                      const char *text)
{
    struct gtm_buf plain = {0};

    if (doc->ctl->output == CTL_HTML) {
        add_element(doc, tag, "", text);
        gtm_buf_addc(&doc->out, '\n');
    } else if (doc->ctl->output == CTL_MARKDOWN) {
        gtm_buf_adds(&doc->out, lead);
        add_text(doc, text);
        gtm_buf_addc(&doc->out, '\n');
    } else {
        add_plain(&plain, text);
        ctl_line(&doc->out, 2, "%s%s", led ? lead : "", plain.data != NULL ? plain.data : "");
        gtm_buf_fini(&plain);
    }
}

/* ---- tables ---- */

static const char *cell_at(const struct gtm_json *row, size_t column)
{
    char key[KEY_BYTES];

    snprintf(key, sizeof(key), "%zu", column);
    return ctl_text(row, key);
}

static void draw_markdown(struct ctl_doc *doc, size_t columns)
{
    gtm_buf_addc(&doc->out, '\n');
    EACH_ITEM(r, doc->rows) {
        for (size_t c = 0; c < columns; c++) {
            gtm_buf_adds(&doc->out, "| ");
            if (strcmp(cell_at(r, c), "-") == 0) /* no list begins in a cell */
                gtm_buf_addc(&doc->out, '-');
            else
                add_text(doc, cell_at(r, c));
            gtm_buf_addc(&doc->out, ' ');
        }
        gtm_buf_adds(&doc->out, "|\n");
        for (size_t c = 0; r == gtm_json_first(doc->rows) && c < columns; c++)
            gtm_buf_adds(&doc->out, c + 1 < columns ? "|---" : "|---|\n");
    }
}

static void draw_html_row(struct ctl_doc *doc, const struct gtm_json *row, size_t columns,
                          size_t headings)
{
    const struct gtm_json *bar = gtm_json_get(row, "bar");

    gtm_buf_adds(&doc->out, "<tr>");
    for (size_t c = 0; c < columns; c++) {
        const char *text = cell_at(row, c), *tone = css_class_of(text);
        const char *kind = tone[0] ? tone : strlen(text) > 24 ? "long" : "short";
        add_element(doc, c < headings ? "th" : "td", c < headings ? "" : kind, text);
    }
    if (bar != NULL)
        gtm_buf_addf(&doc->out,
                     "<td class=\"bar\"><i style=\"margin-left:%.1f%%;width:%.1f%%\"></i></td>",
                     gtm_json_num(bar, "from", 0) * 100, gtm_json_num(bar, "width", 0) * 100);
    gtm_buf_adds(&doc->out, "</tr>\n");
}

static void draw_html(struct ctl_doc *doc, size_t columns, bool headed)
{
    const struct gtm_json *row = gtm_json_first(doc->rows);

    gtm_buf_adds(&doc->out, headed ? "<table>\n<thead>" : "<table>\n");
    if (headed)
        draw_html_row(doc, row, columns, columns);
    gtm_buf_adds(&doc->out, headed ? "</thead>\n<tbody>\n" : "<tbody>\n");
    while ((row = gtm_json_next(row)) != NULL)
        draw_html_row(doc, row, columns, headed ? 0 : 1);
    gtm_buf_adds(&doc->out, "</tbody>\n</table>\n");
}

static void draw_terminal(struct ctl_doc *doc, size_t count, bool headed)
{
    struct ctl_column columns[CTL_COLUMNS_MAX + 1] = {{0}};
    char keys[CTL_COLUMNS_MAX][KEY_BYTES], headings[CTL_COLUMNS_MAX][CTL_AGE_BYTES];
    const struct gtm_json *row = gtm_json_first(doc->rows);
    struct gtm_json *items = gtm_json_array();
    struct ctl ctl = *doc->ctl;

    for (size_t c = 0; c < count; c++) {
        snprintf(keys[c], sizeof(keys[c]), "%zu", c);
        snprintf(headings[c], sizeof(headings[c]), "%s", cell_at(row, c));
        for (char *at = headings[c]; *at != 0; at++)
            *at = (char)toupper((unsigned char)*at);
        columns[c] = (struct ctl_column){headings[c], keys[c], CTL_COL_WORD, false, false};
    }
    while ((row = gtm_json_next(row)) != NULL) {
        gtm_json_append(items, gtm_json_copy(row));
        if (count > 1 && strlen(cell_at(row, count - 1)) >= CTL_AGE_BYTES)
            columns[count - 1].kind = CTL_COL_LINE;
    }
    ctl.no_headers |= !headed;
    ctl.colour &= headed;
    ctl_table(&ctl, &doc->out, items, columns);
    doc->out.failed |= items == NULL;
    gtm_json_free(items);
}

static void end_table(struct ctl_doc *doc)
{
    size_t headings = gtm_json_count(gtm_json_first(doc->rows));
    size_t columns = headings > 0 ? headings : 2;

    if (gtm_json_count(doc->rows) > 1) {
        if (doc->ctl->output == CTL_HTML)
            draw_html(doc, columns, headings > 0);
        else if (doc->ctl->output == CTL_MARKDOWN)
            draw_markdown(doc, columns);
        else
            draw_terminal(doc, columns, headings > 0);
    }
    gtm_json_free(doc->rows);
    doc->rows = doc->row = NULL;
}

void ctl_doc_table(struct ctl_doc *doc, const char *headings)
{
    end_table(doc);
    doc->rows = gtm_json_array();
    ctl_doc_row(doc);
    for (const char *at = headings; *at != 0; at += *at == '|') {
        size_t n = strcspn(at, "|");
        ctl_doc_cellf(doc, "%.*s", (int)n, at);
        at += n;
    }
}

void ctl_doc_row(struct ctl_doc *doc)
{
    doc->row = gtm_json_append_object(doc->rows);
    doc->out.failed |= doc->row == NULL;
}

void ctl_doc_cell(struct ctl_doc *doc, const char *text)
{
    size_t column = gtm_json_count(doc->row);
    struct gtm_buf plain = {0};
    char key[KEY_BYTES];

    if (column >= CTL_COLUMNS_MAX)
        return;
    snprintf(key, sizeof(key), "%zu", column);
    add_plain(&plain, text);
    gtm_json_add_str(doc->row, key, plain.data != NULL ? plain.data : "");
    doc->out.failed |= plain.failed || gtm_json_count(doc->row) == column;
    gtm_buf_fini(&plain);
}

void ctl_doc_cellf(struct ctl_doc *doc, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    char *text = gtm_vasprintf(fmt, ap);
    va_end(ap);
    ctl_doc_cell(doc, text != NULL ? text : "");
    doc->out.failed |= text == NULL;
    gtm_free(text);
}

void ctl_doc_bar(struct ctl_doc *doc, double from, double to)
{
    struct gtm_json *bar = gtm_json_add_object(doc->row, "bar");

    from = fmin(fmax(from, 0), 1);
    gtm_json_add_num(bar, "from", from);
    gtm_json_add_num(bar, "width", fmin(fmax(to, from), 1) - from);
}

/* ---- the rest ---- */

void ctl_doc_title(struct ctl_doc *doc, const char *word, const char *text)
{
    struct gtm_buf line = {0};
    bool html = doc->ctl->output == CTL_HTML;

    if (html || doc->ctl->output == CTL_MARKDOWN) {
        gtm_buf_addf(&line, "%s: %s", word, text);
        gtm_buf_adds(&doc->out, html ? html_head : "");
        add_block(doc, "title", "# ", false, line.data != NULL ? line.data : "");
    } else {
        ctl_add_word(doc->ctl, &line, word);
        gtm_buf_adds(&line, ": ");
        add_plain(&line, text);
        ctl_fold(&doc->out, line.data != NULL ? line.data : "",
                 &(struct ctl_fold){.indent = 2, .limit = ctl_terminal_width()});
        gtm_buf_addc(&doc->out, '\n');
    }
    if (html) {
        gtm_buf_adds(&doc->out, "</head>\n<body>\n<main>\n<h1>");
        add_element(doc, "span", css_class_of(word), word);
        gtm_buf_adds(&doc->out, ": ");
        add_text(doc, text);
        gtm_buf_adds(&doc->out, "</h1>\n");
    }
    doc->out.failed |= line.failed;
    gtm_buf_fini(&line);
}

void ctl_doc_heading(struct ctl_doc *doc, const char *text)
{
    end_table(doc);
    gtm_buf_addc(&doc->out, '\n');
    add_block(doc, "h2", "## ", false, text);
}

void ctl_doc_text(struct ctl_doc *doc, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    char *text = gtm_vasprintf(fmt, ap);
    va_end(ap);
    end_table(doc);
    add_block(doc, "p", "\n", false, text != NULL ? text : "");
    doc->out.failed |= text == NULL;
    gtm_free(text);
}

void ctl_doc_list(struct ctl_doc *doc, const struct gtm_json *texts)
{
    enum ctl_output form = doc->ctl->output;

    end_table(doc);
    gtm_buf_adds(&doc->out, form == CTL_HTML ? "<ul>\n" : form == CTL_MARKDOWN ? "\n" : "");
    EACH_ITEM(t, texts)
        add_block(doc, "li", "- ", true, gtm_json_as_str(t) != NULL ? gtm_json_as_str(t) : "?");
    gtm_buf_adds(&doc->out, form == CTL_HTML ? "</ul>\n" : "");
}

void ctl_doc_end(struct ctl_doc *doc, struct gtm_buf *ret)
{
    end_table(doc);
    if (doc->ctl->output == CTL_HTML)
        gtm_buf_adds(&doc->out, "</main>\n</body>\n</html>\n");
    *ret = doc->out;
    doc->out = (struct gtm_buf){0};
}
