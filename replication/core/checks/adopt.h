/* SPDX-License-Identifier: Apache-2.0
 *
 * The dry run before gtm adopts existing databases as a group. The spec is put into etcd as a
 * `trial`, which controllers ignore, and which agents answer with reports but with no action. This
 * file says what follows from those reports. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_ADOPT_H
#define GTM_REPLICATION_CORE_CHECKS_ADOPT_H

#include "replication/core/group.h"

/* The kinds of line in the result. */
enum repl_adopt_note {
    REPL_ADOPT_WAIT = 0, /* a refusal that may pass in a moment */
    REPL_ADOPT_REFUSAL,  /* the cause, and the next step */
    REPL_ADOPT_CHANGE,   /* something that the adoption will change */
    REPL_ADOPT_LATER,    /* a change that waits for the member's next restart */
    REPL_ADOPT_NOTES
};
/* Receives one line. `member` is REPL_NOBODY for the whole group. text is valid during the call. */
typedef void repl_adopt_note_fn(void *arg, enum repl_adopt_note kind, int member, const char *text);

/* Checks a view whose spec is the trial of that revision. Returns the primary, after passing all
 * changes to `visit`; or REPL_NOBODY, after passing it the refusals. */
int repl_check_adoption(const struct repl_view *view, int64_t trial, repl_adopt_note_fn *visit,
                        void *arg);

#endif
