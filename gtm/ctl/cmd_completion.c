/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl completion: shell functions made from the tables of commands and options. Names of
 * objects are asked of gtmd when the key is pressed.
 */
#include "gtm/ctl/aliases.h"
#include "gtm/ctl/options.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <string.h>

/* The i-th command is the first of its noun. */
static bool is_first(size_t i)
{
    for (size_t j = 0; j < i; j++)
        if (strcmp(ctl_command_at(j)->noun, ctl_command_at(i)->noun) == 0)
            return false;
    return true;
}

/* The verbs of a noun, or all nouns if it is NULL; with aliases. */
static void add_words(struct gtm_buf *out, const char *noun)
{
    const char *words[CTL_WORDS_MAX];
    size_t count = ctl_words_after(noun, words);

    for (size_t i = 0; i < count; i++)
        gtm_buf_addf(out, "%s%s", i > 0 ? " " : "", words[i]);
}

static bool has_verbs(const char *noun)
{
    for (size_t i = 0; i < ctl_commands_count(); i++)
        if (strcmp(ctl_command_at(i)->noun, noun) == 0 && ctl_command_at(i)->verb != NULL)
            return true;
    return false;
}

/* c NULL: only the common ones. */
static void add_options(struct gtm_buf *out, const struct ctl_command *c)
{
    bool first = true;

    for (size_t i = 0; ctl_option_at(i) != NULL; i++)
        if (ctl_option_at(i)->group == ctl_opt_common ||
            (c != NULL && ctl_takes(c, ctl_option_at(i)->group))) {
            gtm_buf_addf(out, "%s%s", first ? "" : " ", ctl_option_at(i)->word);
            first = false;
        }
}

/* ---- bash, and zsh through its bashcompinit ---- */

/* What follows noun and verb, by the word that the table uses for it. */
static const struct {
    const char *args, *words;
} names[] = {
    {"POOL/ENDPOINT", "$(_gtmctl_names endpoint '{print $1\"/\"$2}')"},
    {"POOL[/ENDPOINT]", "$(_gtmctl_names pool '{print $1}') "
                        "$(_gtmctl_names endpoint '{print $1\"/\"$2}')"},
    {"POOL/ENDPOINT[/MONITOR]", "$(_gtmctl_names endpoint '{print $1\"/\"$2}')"},
    {"POOL", "$(_gtmctl_names pool '{print $1}')"},
    {"[POOL]", "$(_gtmctl_names pool '{print $1}')"},
    {"ZONE", "$(_gtmctl_names zone '{print $1}')"},
    {"[ZONE]", "$(_gtmctl_names zone '{print $1}')"},
    {"ZONE [zsk|ksk]", "$(_gtmctl_names zone '{print $1}') zsk ksk"},
    {"POLICY", "$(_gtmctl_names policy '{print $1}')"},
    {"REGION", "$(_gtmctl_names region '{print $1}')"},
    {"GROUP", "$(_gtmctl_names replication '/^[^ ]/ {print $1}')"},
    {"[GROUP]", "$(_gtmctl_names replication '/^[^ ]/ {print $1}')"},
    {"ID", "$(_gtmctl_names operation '/^[^ ]/ {print $1}')"},
    {"[ID]", "$(_gtmctl_names operation '/^[^ ]/ {print $1}')"},
    {"[intent|node]", "intent node"},
    {"bash|zsh|fish", "bash zsh fish"},
    {"KIND NAME", CTL_KINDS},
    {"KIND [NAME]", CTL_KINDS},
};

static void add_bash_command(struct gtm_buf *out, const struct ctl_command *c)
{
    gtm_buf_addf(out, "    '%s %s') options='", c->noun, c->verb != NULL ? c->verb : "");
    add_options(out, c);
    gtm_buf_addc(out, '\'');
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strcmp(names[i].args, c->args) == 0)
            gtm_buf_addf(out, "; [[ $cur == -* ]] || words=\"%s\"", names[i].words);
    bool help = strcmp(c->noun, "help") == 0;
    if (help || strcmp(c->noun, "get") == 0) {
        gtm_buf_adds(out, help ? "; words='all " : "; words+=' ");
        add_words(out, help ? NULL : c->noun);
        gtm_buf_addc(out, '\'');
    }
    gtm_buf_adds(out, " ;;\n");
}

static void add_bash_alias(struct gtm_buf *out, const struct ctl_alias *a)
{
    gtm_buf_addf(out, "  [[ $noun == %s", a->noun);
    if (a->verb != NULL)
        gtm_buf_addf(out, " && $verb == %s", a->verb);
    gtm_buf_addf(out, " ]] && noun=%s", a->real_noun);
    if (!ctl_alias_is_noun(a))
        gtm_buf_addf(out, " verb=%s", a->real_verb != NULL ? a->real_verb : "");
    gtm_buf_addc(out, '\n');
}

static void add_bash(struct gtm_buf *out)
{
    gtm_buf_adds(out, "_gtmctl_names() { gtmctl \"$1\" list --no-headers --timeout 2 2>/dev/null | "
                      "awk \"$2\"; }\n"
                      "_gtmctl() {\n"
                      "  local cur=${COMP_WORDS[COMP_CWORD]} noun= verb= words= options= word i\n"
                      "  for ((i = 1; i < COMP_CWORD; i++)); do\n"
                      "    word=${COMP_WORDS[i]}\n"
                      "    [[ $word == -* ]] && continue\n"
                      "    if [[ -z $noun ]]; then noun=$word; elif [[ -z $verb ]]; then "
                      "verb=$word; fi\n"
                      "  done\n");
    for (size_t i = 0; ctl_alias_at(i) != NULL; i++)
        add_bash_alias(out, ctl_alias_at(i));
    gtm_buf_adds(out, "  case $noun in\n    '') words='");
    add_words(out, NULL);
    gtm_buf_adds(out, "'; options='");
    add_options(out, NULL);
    gtm_buf_adds(out, "' ;;\n");
    for (size_t i = 0; i < ctl_commands_count(); i++)
        if (is_first(i) && has_verbs(ctl_command_at(i)->noun)) {
            gtm_buf_addf(out, "    %s) [[ -n $verb ]] || words='", ctl_command_at(i)->noun);
            add_words(out, ctl_command_at(i)->noun);
            gtm_buf_adds(out, "' ;;\n");
        } else if (is_first(i)) {
            gtm_buf_addf(out, "    %s) verb= ;;\n", ctl_command_at(i)->noun);
        }
    gtm_buf_adds(out, "  esac\n  case \"$noun $verb\" in\n");
    for (size_t i = 0; i < ctl_commands_count(); i++)
        add_bash_command(out, ctl_command_at(i));
    gtm_buf_adds(out, "  esac\n"
                      "  [[ $cur == -* ]] && words=$options\n"
                      "  COMPREPLY=($(compgen -W \"$words\" -- \"$cur\"))\n"
                      "}\n"
                      "complete -o default -F _gtmctl gtmctl\n");
}

/* ---- fish ---- */

/* In single quotes: the quote and the backslash take a backslash. */
static void add_fish_text(struct gtm_buf *out, const char *text)
{
    gtm_buf_addc(out, '\'');
    for (; *text != 0; text++) {
        if (*text == '\'' || *text == '\\')
            gtm_buf_addc(out, '\\');
        gtm_buf_addc(out, *text);
    }
    gtm_buf_addc(out, '\'');
}

/* Offers a first word (noun NULL), or a verb after the noun and after each of its aliases. */
static void add_fish_word(struct gtm_buf *out, const char *noun, const char *word, const char *help)
{
    gtm_buf_addf(out, "complete -c gtmctl -f -n '%s%s",
                 noun != NULL ? "__fish_seen_subcommand_from " : "__fish_use_subcommand",
                 noun != NULL ? noun : "");
    for (size_t i = 0; noun != NULL && ctl_alias_at(i) != NULL; i++)
        if (ctl_alias_is_noun(ctl_alias_at(i)) && strcmp(ctl_alias_at(i)->real_noun, noun) == 0)
            gtm_buf_addf(out, " %s", ctl_alias_at(i)->noun);
    gtm_buf_addf(out, "' -a %s -d ", word);
    add_fish_text(out, help);
    gtm_buf_addc(out, '\n');
}

static void add_fish(struct gtm_buf *out)
{
    for (size_t i = 0; i < ctl_commands_count(); i++) {
        const struct ctl_command *c = ctl_command_at(i);
        if (is_first(i))
            add_fish_word(out, NULL, c->noun, c->verb == NULL ? c->summary : c->noun);
        if (c->verb != NULL)
            add_fish_word(out, c->noun, c->verb, c->summary);
    }
    for (size_t i = 0; ctl_alias_at(i) != NULL; i++) {
        const struct ctl_alias *a = ctl_alias_at(i);
        const struct ctl_command *c = ctl_command_named(a->real_noun, a->real_verb);
        add_fish_word(out, a->verb != NULL ? a->noun : NULL, a->verb != NULL ? a->verb : a->noun,
                      c != NULL ? c->summary : a->real_noun);
    }
    for (size_t i = 0; ctl_option_at(i) != NULL; i++) {
        const struct ctl_option *o = ctl_option_at(i);
        gtm_buf_addf(out, "complete -c gtmctl -l %s%s", o->word + 2,
                     o->value != NULL && o->value[0] != '[' ? " -r" : "");
        if (o->letter != 0)
            gtm_buf_addf(out, " -s %c", o->letter);
        gtm_buf_adds(out, " -d ");
        add_fish_text(out, o->help);
        gtm_buf_addc(out, '\n');
    }
}

int ctl_completion(struct ctl *ctl)
{
    const char *shell = ctl->argv[0];
    struct gtm_buf out = {0};

    if (strcmp(shell, "fish") == 0) {
        add_fish(&out);
    } else if (strcmp(shell, "bash") == 0 || strcmp(shell, "zsh") == 0) {
        if (shell[0] == 'z')
            gtm_buf_adds(&out, "#compdef gtmctl\nautoload -U +X bashcompinit && bashcompinit\n");
        add_bash(&out);
    } else {
        return ctl_fail(CTL_USAGE, "there is completion for bash, zsh and fish, not for '%s'",
                        shell);
    }
    return ctl_put(&out);
}
