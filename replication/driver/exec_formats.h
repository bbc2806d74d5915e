/* SPDX-License-Identifier: Apache-2.0
 *
 * What the driver exec asks a user's program, and what that answers
 * (deploy/docs/reference/own-store.md). Answers are UTF-8 or UTF-16, with any line ends; keys that
 * are not known are passed over. Pure.
 */
#ifndef GTM_REPLICATION_DRIVER_EXEC_FORMATS_H
#define GTM_REPLICATION_DRIVER_EXEC_FORMATS_H

#include "replication/driver/managed.h"

#define REPL_EXEC_ANSWER_BYTES (64u << 10)

/* A new text (gtm_free); NULL: out of memory. deed NULL: a look. */
char *repl_exec_question(const struct repl_call *call, const struct repl_deed *deed, bool blind);
/* May a follow throw away what the new primary lacks? */
bool repl_exec_discards(const struct repl_deed *deed, bool blind);

/* GTM_EPARSE with what is wrong, or GTM_ENOMEM; both results are untouched then. */
int repl_exec_read_look(const char *answer, size_t len, const struct repl_spec *spec,
                        struct repl_sight *ret, struct repl_findings *ret_findings,
                        struct gtm_error *err) GTM_MUST_CHECK;
/* What another verb has printed. Only an object says something; `ret_error` may stay "". */
void repl_exec_read_deed(const char *answer, size_t len, struct repl_deed *deed,
                         char ret_error[REPL_TEXT_BYTES]);
/* A program's words, fit to be shown. */
void repl_exec_quote(const char *text, char *out, size_t bytes);

#endif
