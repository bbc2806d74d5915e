/* SPDX-License-Identifier: Apache-2.0
 *
 * Shows answers of the API on standard output as the options want it: tables, JSON, YAML. One
 * thread. Text from outside is cleaned of what could steer a terminal in tables and prose; JSON and
 * YAML carry it escaped.
 */
#ifndef GTM_CTL_SHOW_H
#define GTM_CTL_SHOW_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* ---- text (text.c) ---- */

/* Columns of a terminal that UTF-8 text takes: none for combining marks, two for wide letters. */
size_t ctl_width(const char *text);
/* Appends text with control, bidirectional and malformed characters as '?'. */
void ctl_clean(struct gtm_buf *out, const char *text);
void ctl_add_blanks(struct gtm_buf *out, size_t count);
/* Appends formatted text, cleaned but for line ends of the format and of its arguments. */
void ctl_addf(struct gtm_buf *out, const char *fmt, ...) GTM_PRINTF(2, 3);
/* Appends one line and its end, folded to the terminal with that indent. Line ends of arguments are
 * cleaned too, so that nobody's text passes for a line of ours. */
void ctl_line(struct gtm_buf *out, size_t indent, const char *fmt, ...) GTM_PRINTF(3, 4);
/* Appends "a, b" of a list of texts; returns all of out, never NULL. */
const char *ctl_join(struct gtm_buf *out, const struct gtm_json *list);
/* Writes a file's text to standard output: as it stands, but cleaned when that is a terminal. */
void ctl_put_text(const struct gtm_buf *text);
/* "3m12s" from an RFC 3339 time until now_ms; "-" when there is none. Returns out. */
#define CTL_AGE_BYTES 32
const char *ctl_age(const char *rfc3339, int64_t now_ms, char out[CTL_AGE_BYTES]);
/* "3m12s" from now_ms until the time; "over" when it has passed, "-" when there is none. */
const char *ctl_left(const char *rfc3339, int64_t now_ms, char out[CTL_AGE_BYTES]);
/* "3m12s" */
const char *ctl_span(int64_t seconds, char out[CTL_AGE_BYTES]);
/* "120 ms", "4.2 s", "3m12s"; "?" below 0. */
const char *ctl_took(double seconds, char out[CTL_AGE_BYTES]);
/* "56 B", "1.5 MB"; "?" below 0. */
const char *ctl_size(double bytes, char out[CTL_AGE_BYTES]);
/* Colour codes for a health or severity word, "" when colours are off or it has none. */
const char *ctl_colour(const struct ctl *ctl, const char *word);
/* Appends the word in its colour. */
void ctl_add_word(const struct ctl *ctl, struct gtm_buf *out, const char *word);
/* Writes to standard output and empties the buffer. CTL_FAILED (said) when memory ran out. */
int ctl_put(struct gtm_buf *out);
/* Writes to standard error, as before a question, and frees the buffer. */
void ctl_put_stderr(struct gtm_buf *out);

/* ---- lines that fit (fold.c) ---- */

/* Columns of the terminal: COLUMNS, else what the terminal says; 0 = it is none, and nothing is
 * folded: a program reads it. */
size_t ctl_terminal_width(void);
struct ctl_fold {
    size_t at;     /* the column where the text begins */
    size_t indent; /* of the lines that follow */
    size_t limit;  /* 0 = none */
};
/* Appends text, folded at blanks; words that are too long are parted. Colour codes take no room. */
void ctl_fold(struct gtm_buf *out, const char *text, const struct ctl_fold *fold);
/* Folds the lines of out that are too long. */
void ctl_fold_lines(struct gtm_buf *out, size_t limit);

/* ---- tables (table.c) ---- */

enum ctl_column_kind {
    CTL_COL_TEXT = 0,
    CTL_COL_AGE,     /* since an RFC 3339 time */
    CTL_COL_LEFT,    /* until an RFC 3339 time */
    CTL_COL_PERCENT, /* 0.5 → "50 %" */
    CTL_COL_WORD,    /* in its colour */
    CTL_COL_MS,      /* seconds → "1.5 ms" */
    CTL_COL_TOOK,    /* seconds, as ctl_took has them */
    CTL_COL_BYTES,   /* → "1.5 MB", "0.9 kB" */
    CTL_COL_OF,      /* "2/3" from KEY_serving and KEY_total */
    CTL_COL_SEEN,    /* "5 of 5" from the lists seen_by, unseen_by and unheard, else who does not */
    CTL_COL_COUNTS,  /* "1 critical, 2 warning" from {critical, warning} */
    CTL_COL_REGIONS, /* "eu-west,ap-south" from a list of {region}; left out when no row has any */
    CTL_COL_RARE,    /* text; left out when no row has it */
    /* Sentences, the first to go below their row when it does not fit: as they are, or behind the
     * heading. */
    CTL_COL_LINE,
    CTL_COL_NOTE,
    CTL_COL_NEXT /* what to do next; on a terminal always on a line of its own */
};
/* The columns of a table are an array that ends in {0}. */
struct ctl_column {
    const char *heading;
    const char *key; /* a key, or an RFC 6901 pointer when it begins with '/' */
    enum ctl_column_kind kind;
    bool wide, right; /* only with -o wide; aligned to the right */
};
#define CTL_COLUMNS_MAX 32

/* Appends items (an array of objects) as an aligned table. Where it is wider than the terminal,
 * columns go below their rows, until it fits. */
void ctl_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items,
               const struct ctl_column *columns);
/* Removes the column with that key, unless an item has a value in it. */
void ctl_drop_unused(struct ctl_column *columns, const char *key, const struct gtm_json *items);
/* Appends key and value lines of one object; lists of objects become tables, objects indent. */
void ctl_fields(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *object);

/* -o json or yaml was asked for. */
static inline bool ctl_machine(const struct ctl *ctl)
{
    return ctl->output == CTL_JSON || ctl->output == CTL_YAML;
}
/* Prints a whole envelope as JSON or YAML. */
int ctl_show_machine(const struct ctl *ctl, const struct gtm_json *root);
/* Prints an envelope's items as a table, its item as fields, or the whole as JSON or YAML. */
int ctl_show(const struct ctl *ctl, const struct gtm_json *root, const struct ctl_column *columns);
/* Prints an envelope as JSON or YAML, or else the text that was made of it. Empties text. */
int ctl_show_text(const struct ctl *ctl, const struct gtm_json *root, struct gtm_buf *text);

/* An envelope as the API makes them, for what gtmctl puts together: add "item" or "items". The
 * revision comes from `like`, or is left out. Returns a new root. */
struct gtm_json *ctl_envelope(const char *kind, const struct gtm_json *like);
/* Moves a page's items to the envelope *all, which is made if it is NULL. */
void ctl_add_page(struct gtm_json **all, struct gtm_json *page);

/* ---- YAML (yaml.c) ---- */

/* Appends value as YAML in block style; what YAML would misread is quoted. */
void ctl_yaml(struct gtm_buf *out, const struct gtm_json *value, unsigned indent);

#endif
