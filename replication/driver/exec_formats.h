/* SPDX-License-Identifier: Apache-2.0
 *
 * The JSON that the driver `exec` sends to a user's program, and the answers that it reads
 * (deploy/docs/reference/own-store.md). Answers are UTF-8 or UTF-16, with any line ends, and
 * unknown keys are ignored. The functions are pure. `blind` means that the program has no verb
 * "look", so the store cannot be inspected.
 */
#ifndef GTM_REPLICATION_DRIVER_EXEC_FORMATS_H
#define GTM_REPLICATION_DRIVER_EXEC_FORMATS_H

#include "replication/driver/managed.h"

#define REPL_EXEC_ANSWER_BYTES (64u << 10)

/* Returns the request for that task, or for an inspection if task is NULL. The caller frees it with
 * gtm_free. Returns NULL without memory. */
char *repl_exec_request(const struct repl_call *call, const struct repl_managed_task *task,
                        bool blind);
/* Whether this FOLLOW task may throw away writes that the new primary lacks. */
bool repl_exec_discards(const struct repl_managed_task *task, bool blind);

/* Parses the answer to an inspection. Returns GTM_OK, GTM_EPARSE with what is wrong, or GTM_ENOMEM.
 * After an error both results are untouched. */
int repl_exec_read_inspection(const char *answer, size_t len, const struct repl_spec *spec,
                              struct repl_observation *ret, struct repl_findings *ret_findings,
                              struct gtm_error *err) GTM_MUST_CHECK;
/* Parses what any other verb has printed, into task->kept and ret_error. Each is "" unless the
 * answer is a JSON object that has it. */
void repl_exec_read_result(const char *answer, size_t len, struct repl_managed_task *task,
                           char ret_error[REPL_TEXT_BYTES]);
/* Copies a program's text as printable UTF-8, cut at a whole character. */
void repl_exec_quote(const char *text, char *out, size_t bytes);

#endif
