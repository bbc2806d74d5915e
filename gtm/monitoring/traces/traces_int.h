/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this folder share. The control thread.
 */
#ifndef GTM_MONITORING_TRACES_TRACES_INT_H
#define GTM_MONITORING_TRACES_TRACES_INT_H

#include "gtm/model/tables/node.h"
#include "gtm/monitoring/traces/spans.h"

#define TRACES__WHY_BYTES 400
#define TRACES__MARKS_MAX 1024 /* the journal has 200 and those that run */

struct gtm_loop;

/* --- marks.c: how far each operation is sent. Pure. --- */

struct traces__mark {
    char id[GTM_OPERATION_ID_BYTES];
    unsigned sent; /* a progress */
    bool seen;     /* in the journal; not stored */
};
struct traces__marks {
    unsigned count;
    struct traces__mark of[TRACES__MARKS_MAX];
};
/* Adds one that is not there. NULL: there is no room. */
struct traces__mark *traces__mark(struct traces__marks *marks, const char *id);
/* Takes what the document has more; one that cannot be read has nothing. */
void traces__marks_merge(struct traces__marks *marks, const char *text, size_t len);
/* Have they more than the document? */
bool traces__marks_ahead(const struct traces__marks *marks, const char *text, size_t len);
char *traces__marks_print(const struct traces__marks *marks); /* new; NULL: out of memory */
/* Forgets those that are not `seen`; returns how many of them were not whole. */
unsigned traces__marks_sweep(struct traces__marks *marks);

/* --- post.c: one request on its way --- */

struct traces__answer {
    bool over;         /* taken, or refused for good: it is not sent again */
    uint64_t rejected; /* spans, of one that is over; UINT64_MAX = all */
    uint64_t retry_after_ms;
    char why[TRACES__WHY_BYTES]; /* "" = all went well */
};
typedef void traces__post_fn(void *arg, const struct traces__answer *answer);
/* Takes body, copies `to`. done comes once, later, and the post is gone then. NULL: no memory. */
struct traces__post *traces__post(struct gtm_loop *loop, const struct gtm_node_traces *to,
                                  char *body, traces__post_fn *done, void *arg);
void traces__post_cancel(struct traces__post *post); /* NULL is fine */

#endif
