/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds the command that the words name, or suggests one. See options.h.
 */
#include "gtm/base/buf.h"
#include "gtm/ctl/aliases.h"
#include "gtm/ctl/options.h"
#include "gtm/ctl/say.h"
#include "gtm/model/schema/suggest.h"

#include <string.h>

const char *ctl_nearest(const char *word, const char *const *known, size_t count)
{
    const char *best = NULL;
    unsigned distance = 0;

    for (size_t i = 0; i < count; i++)
        gtm_suggest_try(word, known[i], &best, &distance);
    return best;
}

bool ctl_has_noun(const char *noun)
{
    for (size_t i = 0; i < ctl_commands_count(); i++)
        if (strcmp(ctl_command_at(i)->noun, noun) == 0)
            return true;
    return false;
}

const struct ctl_command *ctl_command_named(const char *noun, const char *verb)
{
    for (size_t i = 0; i < ctl_commands_count(); i++) {
        const struct ctl_command *c = ctl_command_at(i);
        if (strcmp(c->noun, noun) == 0 &&
            (c->verb == NULL || verb == NULL ? c->verb == verb : strcmp(c->verb, verb) == 0))
            return c;
    }
    return NULL;
}

/* Appends "list, show". */
static void add_verbs(struct gtm_buf *out, const char *noun)
{
    for (size_t i = 0; i < ctl_commands_count(); i++)
        if (strcmp(ctl_command_at(i)->noun, noun) == 0 && ctl_command_at(i)->verb != NULL)
            gtm_buf_addf(out, "%s%s", out->len > 0 ? ", " : "", ctl_command_at(i)->verb);
}

static void add_candidate(struct gtm_buf *out, const char *word, const char *noun, const char *verb)
{
    if (verb != NULL && strcmp(verb, word) == 0)
        gtm_buf_addf(out, "%s%s %s", out->len > 0 ? ", " : "", noun, verb);
}

/* Other tools put the verb first, as in `kubectl drain`. */
static void tell_unknown_noun(const char *word)
{
    const char *known[CTL_WORDS_MAX];
    struct gtm_buf commands = {0};

    for (size_t i = 0; i < ctl_commands_count(); i++)
        add_candidate(&commands, word, ctl_command_at(i)->noun, ctl_command_at(i)->verb);
    for (size_t i = 0; ctl_alias_at(i) != NULL; i++)
        add_candidate(&commands, word, ctl_alias_at(i)->noun, ctl_alias_at(i)->verb);
    const char *near = ctl_nearest(word, known, ctl_words_after(NULL, known));
    if (commands.len > 0) {
        ctl_error("unknown command '%s'", word);
        ctl_hint("Commands with that word: %s", commands.data);
    } else if (near != NULL) {
        ctl_error("unknown command '%s' (did you mean '%s'?)", word, near);
    } else {
        ctl_error("unknown command '%s'", word);
        ctl_hint("see: gtmctl help all");
    }
    gtm_buf_fini(&commands);
}

/* word is NULL if nothing follows the noun. */
static void tell_unknown_verb(const char *noun, const char *word, const char *verbs)
{
    const char *known[CTL_WORDS_MAX];
    const char *near = word != NULL ? ctl_nearest(word, known, ctl_words_after(noun, known)) : NULL;

    if (word == NULL) {
        ctl_error("'%s' needs a verb: %s", noun, verbs);
    } else if (near != NULL) {
        ctl_error("unknown verb '%s' (did you mean '%s'?)", word, near);
    } else {
        ctl_error("unknown verb '%s'; '%s' has these verbs: %s", word, noun, verbs);
    }
}

const struct ctl_command *ctl_find_command(const char *const *words, int count, int *ret_used)
{
    const struct ctl_command *c = count > 1 ? ctl_command_named(words[0], words[1]) : NULL;
    struct gtm_buf verbs = {0};

    *ret_used = c != NULL ? 2 : 0;
    if (c != NULL)
        return c;
    if (!ctl_has_noun(words[0])) {
        tell_unknown_noun(words[0]);
        return NULL;
    }
    add_verbs(&verbs, words[0]);
    /* A noun that has verbs as well takes no arguments. */
    c = verbs.len == 0 || count == 1 ? ctl_command_named(words[0], NULL) : NULL;
    if (c != NULL)
        *ret_used = 1;
    else
        tell_unknown_verb(words[0], count > 1 ? words[1] : NULL, verbs.len > 0 ? verbs.data : "");
    gtm_buf_fini(&verbs);
    return c;
}
