/* SPDX-License-Identifier: Apache-2.0
 *
 * See aliases.h.
 */
#include "gtm/ctl/aliases.h"

#include "gtm/ctl/options.h"

#include <string.h>

/* The rows are applied in order, so `db failover` passes through `replication failover`. A word
 * that could mean several commands gets no alias: gtmctl lists the candidates instead. */
static const struct ctl_alias aliases[] = {
    {"db", NULL, "replication", NULL, NULL},
    {"database", NULL, "replication", NULL, NULL},
    {"group", NULL, "replication", NULL, NULL},
    {"replication", "status", "replication", "list", NULL},
    {"replication", "switchover", "switchover", "run", NULL},
    {"replication", "failover", "failover", "run", NULL},
    {"replication", "failback", "failback", "run", NULL},
    {"replication", "reinit", "replication", "rebuild", NULL},
    {"region", "evacuate", "region", "drain",
     "region evacuate moves users only: database primaries stay in the region. To move them too, "
     "run: gtmctl failover run --region REGION"},
    {"get", "nodes", "node", "list", NULL},
    {"get", "endpoints", "endpoint", "list", NULL},
    {"get", "overrides", "override", "list", NULL},
    {"get", "databases", "replication", "list", NULL},
    {"get", "dbs", "replication", "list", NULL},
    {"get", "operations", "operation", "list", NULL},
    {"get", "records", "record", "list", NULL},
    {"get", "problems", "problems", NULL, NULL},
    {"get", "events", "events", NULL, NULL},
    {"get", "leader", "leader", "show", NULL},
    {"get", "contexts", "context", "list", NULL},
    {"config", "get-contexts", "context", "list", NULL},
    {"config", "current-context", "context", "show", NULL},
    {"config", "use-context", "context", "use", NULL},
    {"members", NULL, "node", "list", NULL},
    {"node", "cordon", "node", "drain", NULL},
    {"node", "uncordon", "node", "undrain", NULL},
    {"cluster-info", NULL, "status", NULL, NULL},
    {"logs", NULL, "events", NULL, NULL},
    {"rollout", "history", "history", NULL, NULL},
    {"rollout", "undo", "rollback", NULL, NULL},
};

const struct ctl_alias *ctl_alias_at(size_t i)
{
    return i < sizeof(aliases) / sizeof(aliases[0]) ? &aliases[i] : NULL;
}

bool ctl_alias_is_noun(const struct ctl_alias *alias)
{
    return alias->verb == NULL && alias->real_verb == NULL;
}

/* `get` takes the singular too, as it does for the kinds of the configuration. */
static bool is_singular(const struct ctl_alias *alias, const char *word)
{
    size_t n = strlen(word);

    return strcmp(alias->noun, "get") == 0 && strncmp(alias->verb, word, n) == 0 &&
           strcmp(alias->verb + n, "s") == 0;
}

static bool shows_by_name(const char *noun)
{
    const struct ctl_command *show = ctl_command_named(noun, "show");

    return show != NULL && show->max_args > 0;
}

const char *ctl_alias_resolve(const char **words, int *count)
{
    const char *note = NULL;

    for (size_t i = 0; *count > 0 && ctl_alias_at(i) != NULL; i++) {
        const struct ctl_alias *a = ctl_alias_at(i);
        int typed = a->verb != NULL ? 2 : 1, real = a->real_verb != NULL ? 2 : 1;
        if (*count < typed || strcmp(a->noun, words[0]) != 0)
            continue;
        bool singular = a->verb != NULL && is_singular(a, words[1]);
        if (a->verb != NULL && !singular && strcmp(a->verb, words[1]) != 0)
            continue;
        bool one = singular && *count > typed && shows_by_name(a->real_noun);
        memmove(words + real, words + typed, (size_t)(*count - typed) * sizeof(words[0]));
        *count += real - typed;
        words[0] = a->real_noun;
        if (a->real_verb != NULL)
            words[1] = one ? "show" : a->real_verb;
        note = a->note;
    }
    return note;
}

static size_t add_word(const char **out, size_t n, const char *wanted, const char *noun,
                       const char *verb)
{
    const char *word = wanted == NULL ? noun : strcmp(wanted, noun) == 0 ? verb : NULL;

    if (word == NULL || n == CTL_WORDS_MAX)
        return n;
    for (size_t i = 0; i < n; i++)
        if (strcmp(out[i], word) == 0)
            return n;
    out[n] = word;
    return n + 1;
}

size_t ctl_words_after(const char *noun, const char *out[CTL_WORDS_MAX])
{
    size_t n = 0;

    for (size_t i = 0; i < ctl_commands_count(); i++)
        n = add_word(out, n, noun, ctl_command_at(i)->noun, ctl_command_at(i)->verb);
    for (size_t i = 0; ctl_alias_at(i) != NULL; i++)
        n = add_word(out, n, noun, ctl_alias_at(i)->noun, ctl_alias_at(i)->verb);
    return n;
}
