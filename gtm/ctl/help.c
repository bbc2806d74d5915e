/* SPDX-License-Identifier: Apache-2.0
 *
 * See help.h.
 */
#include "gtm/ctl/help.h"

#include "gtm/ctl/aliases.h"
#include "gtm/ctl/options.h"
#include "gtm/ctl/show.h"

#include <string.h>

#define LINE_COLUMNS    100
#define COMMAND_COLUMNS 32
#define OPTION_COLUMNS  30
#define EXAMPLE_INDENT  4

#define USAGE "Usage: gtmctl NOUN [VERB] [ARGUMENTS] [OPTIONS]\n"

/* ---- headings ---- */

static const struct ctl_section sections[] = {
    {"Set up", "init,join,doctor,", "init,join,doctor,"},
    {"Monitor", "status,problems,events,ui,health,alert,metrics,", "status,problems,ui,"},
    {"Configuration",
     "validate,diff,apply,rollout,rollback,history,export,get,describe,delete,config,reload,"
     "import,",
     "apply,rollback,"},
    {"Traffic", "explain,region,pool,endpoint,traffic,override,rule,automation,policy,geo,",
     "explain,region drain,region undrain,"},
    {"Capacity", "capacity,fate,fleet,signal,", "capacity,"},
    {"Databases", "replication,switchover,failover,failback,undo,operation,kv,",
     "replication list,switchover run,failover run,"},
    {"Drills and runbooks", "drill,plan,", "drill run,"},
    {"DNS zones", "zone,record,external-dns,", ""},
    {"Hosts and people", "host,user,", ""},
    {"Nodes and etcd", "node,leader,cert,audit,snapshot,store,debug,", ""},
    {"This tool", "context,login,logout,whoami,version,completion,help,", ""},
};

const struct ctl_section *ctl_section_at(size_t i)
{
    return i < sizeof(sections) / sizeof(sections[0]) ? &sections[i] : NULL;
}

static bool starts_list(const char *list, const char *entry)
{
    return strncmp(list, entry, strlen(entry)) == 0 && list[strlen(entry)] == ',';
}

const struct ctl_command *ctl_section_command(const struct ctl_section *section, size_t i)
{
    for (const char *noun = section->nouns; *noun != 0; noun += strcspn(noun, ",") + 1)
        for (size_t c = 0; c < ctl_commands_count(); c++)
            if (starts_list(noun, ctl_command_at(c)->noun) && i-- == 0)
                return ctl_command_at(c);
    return NULL;
}

static const char *name_of(const char *noun, const char *verb, char out[CTL_COMMAND_TEXT_BYTES])
{
    return ctl_command_text(&(struct ctl_command){.noun = noun, .verb = verb, .args = ""}, out);
}

static bool is_common(const struct ctl_section *section, const struct ctl_command *c)
{
    char name[CTL_COMMAND_TEXT_BYTES];

    for (const char *entry = section->common; *entry != 0; entry += strcspn(entry, ",") + 1)
        if (starts_list(entry, name_of(c->noun, c->verb, name)))
            return true;
    return false;
}

/* ---- lines ---- */

static size_t line_columns(void)
{
    size_t terminal = ctl_terminal_width();

    /* Below 60 columns, the right column would have no space left. */
    return terminal >= 60 && terminal < LINE_COLUMNS ? terminal : LINE_COLUMNS;
}

/* Two columns. A left text that is too wide gets its own line. */
static void add_row(struct gtm_buf *out, const char *left, size_t columns, const char *right,
                    const char *end)
{
    size_t width = ctl_width(left), at = 2 + columns + 1;

    if (width < columns)
        gtm_buf_addf(out, "  %s%*s", left, (int)(at - 2 - width), "");
    else
        gtm_buf_addf(out, "  %s\n%*s", left, (int)at, "");
    ctl_fold(out, right, &(struct ctl_fold){at, at, line_columns() - strlen(end)});
    gtm_buf_addf(out, "%s\n", end);
}

/* Each line of the text is a paragraph. Examples are never folded, so that they can be copied. */
static void add_paragraphs(struct gtm_buf *out, const char *text)
{
    while (text != NULL && *text != 0) {
        size_t indent = strspn(text, " "), len = strcspn(text, "\n");
        struct gtm_buf line = {0};
        gtm_buf_add(&line, text, len);
        ctl_fold(out, line.len > 0 ? line.data : "",
                 &(struct ctl_fold){0, indent, indent < EXAMPLE_INDENT ? line_columns() : 0});
        gtm_buf_addc(out, '\n');
        gtm_buf_fini(&line);
        text += len + (text[len] == '\n');
    }
}

/* The options of a command, or without one those of a group. */
static void add_options(struct gtm_buf *out, const struct ctl_command *c,
                        const struct ctl_option *group)
{
    for (size_t i = 0; ctl_option_at(i) != NULL; i++) {
        const struct ctl_option *o = ctl_option_at(i);
        char left[64], letter[8] = "    ";
        if (c != NULL ? !ctl_takes(c, o->group) : o->group != group)
            continue;
        if (o->letter != 0)
            snprintf(letter, sizeof(letter), "-%c, ", o->letter);
        const char *gap = o->value == NULL || o->value[0] == '[' ? "" : " ";
        snprintf(left, sizeof(left), "%s%s%s%s", letter, o->word, gap, o->value ? o->value : "");
        add_row(out, left, OPTION_COLUMNS, o->help, ".");
    }
}

static void add_sections(struct gtm_buf *out, bool all)
{
    char text[CTL_COMMAND_TEXT_BYTES];
    const struct ctl_command *c;

    for (size_t s = 0; ctl_section_at(s) != NULL; s++) {
        size_t shown = 0;
        for (size_t i = 0; (c = ctl_section_command(&sections[s], i)) != NULL; i++) {
            if (!all && !is_common(&sections[s], c))
                continue;
            if (shown++ == 0)
                gtm_buf_addf(out, "\n%s:\n", sections[s].heading);
            add_row(out, ctl_command_text(c, text), COMMAND_COLUMNS, c->summary, "");
        }
    }
}

static bool is_about(const struct ctl_alias *a, const char *noun, const char *verb)
{
    if (noun == NULL || (verb == NULL && strcmp(a->noun, noun) == 0))
        return true;
    return strcmp(a->real_noun, noun) == 0 &&
           (verb == NULL || a->real_verb == NULL || strcmp(a->real_verb, verb) == 0);
}

/* The aliases of a command, of a noun (verb NULL), or all (noun NULL). */
static void add_aliases(struct gtm_buf *out, const char *noun, const char *verb)
{
    char typed[CTL_COMMAND_TEXT_BYTES], real[CTL_COMMAND_TEXT_BYTES];
    size_t shown = 0;

    for (size_t i = 0; ctl_alias_at(i) != NULL; i++) {
        const struct ctl_alias *a = ctl_alias_at(i);
        if (!is_about(a, noun, verb))
            continue;
        if (shown++ == 0)
            gtm_buf_adds(out, "\nAliases:\n");
        gtm_buf_addf(out, "  %-*s = %s\n", OPTION_COLUMNS, name_of(a->noun, a->verb, typed),
                     name_of(a->real_noun, a->real_verb, real));
        if (a->note != NULL)
            add_row(out, "", 1, a->note, "");
    }
}

/* ---- pages ---- */

void ctl_help_short(FILE *out)
{
    struct gtm_buf text = {0};

    gtm_buf_adds(&text, USAGE);
    add_sections(&text, false);
    gtm_buf_adds(&text, "\nList all commands, aliases and common options:  gtmctl help all\n"
                        "Show the arguments and options of a command:    gtmctl help NOUN [VERB]\n"
                        "Read the manual:                                man 1 gtmctl\n");
    fputs(text.failed ? USAGE : text.data, out);
    gtm_buf_fini(&text);
}

static int help_all(void)
{
    struct gtm_buf out = {0};

    gtm_buf_adds(&out, USAGE);
    add_sections(&out, true);
    gtm_buf_adds(&out, "\nOptions of every command:\n");
    add_options(&out, NULL, ctl_opt_common);
    gtm_buf_adds(&out, "\nOptions of commands that show something:\n");
    add_options(&out, NULL, ctl_opt_output);
    add_aliases(&out, NULL, NULL);
    gtm_buf_adds(&out, "\nExit status: 0 done, 1 failed, 2 wrong usage, 3 gtmd unreachable, 4 not "
                       "found,\n5 blocked by a rule, 6 conflict, 7 still running, 8 differences, 9 "
                       "degraded,\n10 not allowed.\nMore: gtmctl help NOUN [VERB], gtmctl(1).\n");
    return ctl_put(&out);
}

static void add_command(struct gtm_buf *out, const struct ctl_command *c)
{
    char text[CTL_COMMAND_TEXT_BYTES];

    gtm_buf_addf(out, "%sgtmctl %s\n  %s.\n", out->len > 0 ? "\n" : "", ctl_command_text(c, text),
                 c->summary);
    add_paragraphs(out, c->help);
    add_options(out, c, NULL);
}

int ctl_help_about(const char *const *words, int count)
{
    struct gtm_buf out = {0};
    int used = 1;

    if (count == 0) {
        ctl_help_short(stdout);
        return CTL_OK;
    }
    if ((count > 1 || !ctl_has_noun(words[0])) && ctl_find_command(words, count, &used) == NULL)
        return CTL_USAGE;
    const char *verb = used > 1 ? words[1] : NULL;
    for (size_t i = 0; i < ctl_commands_count(); i++) {
        const struct ctl_command *c = ctl_command_at(i);
        if (strcmp(c->noun, words[0]) == 0 &&
            (verb == NULL || (c->verb != NULL && strcmp(c->verb, verb) == 0)))
            add_command(&out, c);
    }
    add_aliases(&out, words[0], verb);
    return ctl_put(&out);
}

int ctl_help_command(struct ctl *ctl)
{
    const char *words[3] = {ctl->argv[0], ctl->argv[1]};
    int count = ctl->argc;

    if (count == 1 && strcmp(words[0], "all") == 0)
        return help_all();
    (void)ctl_alias_resolve(words, &count);
    return ctl_help_about(words, count);
}
