/* SPDX-License-Identifier: Apache-2.0
 *
 * A look before a group is founded. Its spec is put into the store as a `trial`, which controllers
 * pass over, and which agents answer with reports and with no action. This is what follows from
 * those reports. Pure.
 */
#ifndef GTM_REPLICATION_CORE_ADOPT_H
#define GTM_REPLICATION_CORE_ADOPT_H

#include "replication/core/group.h"

enum repl_saying {
    REPL_SAY_SILENT = 0, /* a refusal that may pass in a moment */
    REPL_SAY_REFUSAL,    /* the cause, and the next step */
    REPL_SAY_CHANGE,
    REPL_SAY_LATER, /* it waits for the member's next restart */
    REPL_SAYINGS
};
/* member: REPL_NOBODY for the whole group. text is borrowed. */
typedef void repl_saying_fn(void *arg, enum repl_saying kind, int member, const char *text);

/* Of a view whose spec is the trial of that revision. Returns the primary, having said all changes;
 * or REPL_NOBODY, having said why not. */
int repl_adoption(const struct repl_view *view, int64_t trial, repl_saying_fn *visit, void *arg);

#endif
