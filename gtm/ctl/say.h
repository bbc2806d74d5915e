/* SPDX-License-Identifier: Apache-2.0
 *
 * What goes to standard error: errors, hints, notes, questions, findings. One thread. Text of
 * others is cleaned of what could steer a terminal.
 */
#ifndef GTM_CTL_SAY_H
#define GTM_CTL_SAY_H

#include "gtm/base/diag.h"
#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* "gtmctl: …". */
void ctl_error(const char *fmt, ...) GTM_PRINTF(1, 2);
/* The same, with the exit code as its value. It is a macro so that analysers see that value. */
#define ctl_fail(code, ...) (ctl_error(__VA_ARGS__), (code))
/* Says that memory has run out, and returns CTL_FAILED. */
static inline int ctl_out_of_memory(void)
{
    return ctl_fail(CTL_FAILED, "out of memory");
}
/* Prints err with its file and line, and returns code. */
static inline int ctl_fail_with(int code, const struct gtm_error *err)
{
    char text[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];

    return ctl_fail(code, "%s", gtm_error_format(err, text, sizeof(text)));
}
/* From now on no error or hint is printed; the last error is kept in `to`. NULL ends that. */
void ctl_keep_errors(char *to, size_t bytes);
/* Two columns in, under an error. */
void ctl_hint(const char *fmt, ...) GTM_PRINTF(1, 2);
/* With -v only. */
void ctl_note(const struct ctl *ctl, const char *fmt, ...) GTM_PRINTF(2, 3);
/* There is somebody to ask. */
bool ctl_has_terminal(void);
/* "QUESTION [y/N] " on standard error; true: yes. Only with a terminal. */
bool ctl_ask(const char *question);
/* Asks "Go on?" on the terminal after what was said; 0 = yes. With --yes nothing is asked. Without
 * a terminal: says that --yes is needed, CTL_USAGE. A no is CTL_FAILED. */
int ctl_confirm(const struct ctl *ctl);
/* The API's findings (file, line, column, …), with source lines where the file can be read. */
void ctl_tell_findings(const struct ctl *ctl, const struct gtm_json *list);
/* What rules say that are not ok, a line each. */
void ctl_tell_rules(const struct gtm_json *list);
/* The same of an operation's gates. */
void ctl_tell_gates(const struct gtm_json *list);
/* The same list as the API has it, from findings made here. Returns a new array. */
struct gtm_json *ctl_findings_json(const struct gtm_diags *diags);

#endif
