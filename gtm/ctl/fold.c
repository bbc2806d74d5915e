/* SPDX-License-Identifier: Apache-2.0
 *
 * Text that fits into the terminal. See show.h.
 */
#include "gtm/base/utf8.h"
#include "gtm/ctl/show.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define NARROWEST 20 /* columns; less is taken for a mistake */

size_t ctl_terminal_width(void)
{
    struct winsize size = {0};
    const char *text = getenv("COLUMNS");
    unsigned long columns = text != NULL ? strtoul(text, NULL, 10) : 0;

    if (columns == 0 && isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
        columns = size.ws_col;
    return columns >= NARROWEST && columns < 10000 ? columns : 0;
}

/* Octets of the character, or of the colour code, that text begins with. */
static size_t unit(const char *text, size_t *ret_width)
{
    char one[8];
    size_t n = gtm_utf8_len(text, strnlen(text, 4));

    if (text[0] == '\033' && strchr(text, 'm') != NULL) {
        *ret_width = 0;
        return (size_t)(strchr(text, 'm') - text) + 1;
    }
    n = n > 0 ? n : 1;
    memcpy(one, text, n);
    one[n] = 0;
    *ret_width = ctl_width(one);
    return n;
}

/* How much of text goes into `room` columns: up to a wide gap, if there is one late enough, or to a
 * blank, else behind a mark that parts words, else all that fits; at least one character. */
static size_t take(const char *text, size_t space)
{
    size_t at = 0, columns = 0, blank = 0, gap = 0, mark = 0, width;

    while (text[at] != 0 && text[at] != '\n') {
        size_t n = unit(text + at, &width);
        if (columns + width > space && at > 0)
            return text[at] == ' ' ? at : gap > 0 ? gap : blank > 0 ? blank : mark > 0 ? mark : at;
        if (text[at] == ' ' && text[at + 1] == ' ' && columns > space / 2 &&
            text[at - (at > 0)] != ' ')
            gap = at;
        if (text[at] == ' ')
            blank = at;
        at += n;
        columns += width;
        if (strchr("/,;=&?", text[at - 1]) != NULL)
            mark = at;
    }
    return at;
}

void ctl_fold(struct gtm_buf *out, const char *text, const struct ctl_fold *fold)
{
    size_t at = fold->at;

    while (*text != 0) {
        size_t space = fold->limit > at ? fold->limit - at : 1;
        size_t n = fold->limit > 0 ? take(text, space) : strcspn(text, "\n");
        gtm_buf_add(out, text, n);
        text += n;
        if (*text == '\n' && text[1] == 0)
            break;
        text += *text == '\n';
        while (*text == ' ')
            text++;
        if (*text == 0)
            break;
        gtm_buf_addf(out, "\n%*s", (int)fold->indent, "");
        at = fold->indent;
    }
}

void ctl_fold_lines(struct gtm_buf *out, size_t limit)
{
    struct gtm_buf all = {0};

    if (limit == 0 || out->failed || out->len == 0)
        return;
    for (char *line = out->data; *line != 0;) {
        char *end = strchr(line, '\n');
        size_t blanks = strspn(line, " "), number = strspn(line + blanks, "0123456789.");
        if (end != NULL)
            *end = 0;
        /* Below what follows a number; else two in. */
        size_t indent = blanks + (number > 1 && line[blanks + number] == ' ' ? number + 1 : 2);
        ctl_fold(&all, line,
                 &(struct ctl_fold){.indent = indent < limit / 2 ? indent : 2, .limit = limit});
        if (end == NULL)
            break;
        gtm_buf_addc(&all, '\n');
        line = end + 1;
    }
    all.failed |= out->failed;
    gtm_buf_fini(out);
    *out = all;
}
