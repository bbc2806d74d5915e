/* SPDX-License-Identifier: Apache-2.0
 *
 * Other names for commands. An alias is replaced before the command is looked up, so handlers only
 * see real names. Help, completion, the manual and "did you mean" read the same table. Constant
 * data, for any thread.
 */
#ifndef GTM_CTL_ALIASES_H
#define GTM_CTL_ALIASES_H

#include <stddef.h>

/* Without either verb, the alias stands for the noun with all its verbs. */
struct ctl_alias {
    const char *noun, *verb;           /* what is typed; verb may be NULL */
    const char *real_noun, *real_verb; /* what is run; real_verb may be NULL */
    const char *note;                  /* a warning against a likely misunderstanding, or NULL */
};
/* NULL past the end. */
const struct ctl_alias *ctl_alias_at(size_t i);
bool ctl_alias_is_noun(const struct ctl_alias *alias);

/* Replaces aliases in the first two of the *count words. The array must have space for one more
 * word. Returns the note of the alias, or NULL. */
const char *ctl_alias_resolve(const char **words, int *count);

/* Lists the verbs that may follow a real noun, or all first words if noun is NULL: the real ones,
 * then the aliases, each once. Returns their number. */
#define CTL_WORDS_MAX 256
size_t ctl_words_after(const char *noun, const char *out[CTL_WORDS_MAX]);

#endif
