/* SPDX-License-Identifier: Apache-2.0
 *
 * The help, made from the tables of commands, options and aliases. One thread.
 */
#ifndef GTM_CTL_HELP_H
#define GTM_CTL_HELP_H

#include "gtm/ctl/commands.h"

#include <stdio.h>

/* A heading of the help and of gtmctl(1). Both lists have a comma after each entry. */
struct ctl_section {
    const char *heading;
    const char *nouns;  /* every command of these nouns stands under the heading */
    const char *common; /* the commands that the short help shows, as "region drain," */
};
/* NULL past the end. */
const struct ctl_section *ctl_section_at(size_t i);
/* The i-th command under the heading, in the order of its nouns; NULL past the end. */
const struct ctl_command *ctl_section_command(const struct ctl_section *section, size_t i);

/* Prints the most common commands. */
void ctl_help_short(FILE *out);
/* Prints the help of the command or the noun that the words name, or the short help if there is no
 * word. Aliases must be resolved. Returns CTL_OK, or CTL_USAGE after saying what is unknown. */
int ctl_help_about(const char *const *words, int count);

#endif
