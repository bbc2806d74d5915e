/* SPDX-License-Identifier: Apache-2.0
 *
 * Writes a document for a terminal, as Markdown (CommonMark with GitHub's tables), or as one
 * self-contained HTML file, from the same calls. All input is copied, and is treated as text and
 * never as markup. Characters that could control a terminal become '?', and line ends become
 * blanks.
 *
 * Zero a struct ctl_doc, and set its ctl. Call ctl_doc_title first, then add the content in order,
 * and always finish with ctl_doc_end. No call returns an error: a lack of memory shows in the final
 * buffer. Strings must not be NULL. Main thread.
 */
#ifndef GTM_CTL_FAILOVER_DOCUMENT_H
#define GTM_CTL_FAILOVER_DOCUMENT_H

#include "gtm/ctl/show.h"

/* A document that is being written. ctl->output selects the format. */
struct ctl_doc {
    const struct ctl *ctl;
    struct gtm_buf out;
    struct gtm_json *rows; /* of the open table, the headings first; or NULL */
    struct gtm_json *row;
};

/* Writes the first line, "WORD: text". A word such as PASS or FAIL gets its colour. */
void ctl_doc_title(struct ctl_doc *doc, const char *word, const char *text);
/* These add a section heading and a paragraph. */
void ctl_doc_heading(struct ctl_doc *doc, const char *text);
void ctl_doc_text(struct ctl_doc *doc, const char *fmt, ...) GTM_PRINTF(2, 3);
/* Adds a bulleted list from a JSON array of strings. */
void ctl_doc_list(struct ctl_doc *doc, const struct gtm_json *texts);

/* Opens a table, which the next heading, paragraph, list or table closes. `headings` has '|'
 * between them; with "", the table has two columns, of names and values. A table without rows is
 * left out, and so are columns beyond CTL_COLUMNS_MAX. */
void ctl_doc_table(struct ctl_doc *doc, const char *headings);
/* These start a row of the open table, and append a cell to the current row. Cells before the first
 * row are further headings. */
void ctl_doc_row(struct ctl_doc *doc);
void ctl_doc_cell(struct ctl_doc *doc, const char *text);
void ctl_doc_cellf(struct ctl_doc *doc, const char *fmt, ...) GTM_PRINTF(2, 3);
/* Adds a bar to the current row, after its last cell. from and to are 0..1. Only HTML shows it. */
void ctl_doc_bar(struct ctl_doc *doc, double from, double to);

/* Finishes the document, and moves it into *ret, which the caller frees. ret->failed is set if
 * memory ran out. */
void ctl_doc_end(struct ctl_doc *doc, struct gtm_buf *ret);

#endif
