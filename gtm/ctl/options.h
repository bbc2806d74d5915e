/* SPDX-License-Identifier: Apache-2.0
 *
 * The command line: options may stand anywhere, the first words are noun and verb. Reads the
 * environment (GTM_SOCKET, NO_COLOR, TERM). One thread.
 */
#ifndef GTM_CTL_OPTIONS_H
#define GTM_CTL_OPTIONS_H

#include "gtm/ctl/commands.h"

#include <stdio.h>

/* Fills in *ctl (any content before) and returns the command to run. NULL: the exit code is in
 * *ret_exit, and what is wrong was said, or the help that was asked for printed. Needs ctl_fini in
 * either case. */
const struct ctl_command *ctl_parse(struct ctl *ctl, int argc, char **argv, int *ret_exit);

enum ctl_option_kind {
    CTL_SWITCH,
    CTL_TEXT,
    CTL_TIME,
    CTL_OPTIONAL_TIME,
    CTL_COUNT,
    CTL_FORM,
    CTL_HELP,
    CTL_VERSION
};

/* One option. A group is an array of them that ends in {0}; a command takes whole groups. Options
 * of different groups may have the same word if no command takes both, and the same letter if no
 * noun does. */
struct ctl_option {
    const char *word, *value, *help; /* "--reason"; value NULL: a switch */
    char letter;                     /* or 0 */
    enum ctl_option_kind kind;
    size_t at;          /* where the value goes: an offset in struct ctl */
    uint64_t low, high; /* the bounds of a count, or of a time in ms */
    size_t repeats;     /* not 0: a text that may be given so often, into a struct ctl_texts */
    const struct ctl_option *group; /* filled in by ctl_option_at */
};
/* Every command takes the common options, and no row names them. The group ctl_opt_paper is empty:
 * it allows -o md and -o html. */
extern const struct ctl_option ctl_opt_common[], ctl_opt_output[], ctl_opt_paper[],
    ctl_opt_dry_run[];

/* The i-th of all options that any command takes, or NULL past the end. */
#define CTL_OPTIONS_MAX 512
const struct ctl_option *ctl_option_at(size_t i);
/* Whether the row of the command, or that of any command of the noun, names the group. */
bool ctl_takes(const struct ctl_command *command, const struct ctl_option *group);
bool ctl_noun_takes(const char *noun, const struct ctl_option *group);
/* The option with that word in the groups of the command's row, or NULL. */
const struct ctl_option *ctl_option_of(const struct ctl_command *command, const char *word);

/* The command for these words, of which *ret_used are noun and verb; NULL after having said why
 * not, with near words. These three know no aliases (aliases.h). */
const struct ctl_command *ctl_find_command(const char *const *words, int count, int *ret_used);
bool ctl_has_noun(const char *noun);
/* NULL if there is none. verb is NULL for a noun that is a command by itself. */
const struct ctl_command *ctl_command_named(const char *noun, const char *verb);

/* The nearest of the known words (gtm/model/schema/suggest.h), or NULL. */
const char *ctl_nearest(const char *word, const char *const *known, size_t count);

/* "30" and "0.5" (seconds), "500ms", "2h" → milliseconds within bounds; false otherwise. */
bool ctl_time_parse(const char *text, uint64_t low_ms, uint64_t high_ms, uint64_t *ret_ms);

#endif
