/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the command line by the table of options. See options.h.
 */
#include "gtm/base/idn.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/aliases.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/help.h"
#include "gtm/ctl/login.h"
#include "gtm/ctl/options.h"
#include "gtm/ctl/reach.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/where.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/contexts.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SECOND_MS 1000u
#define WORDS_MAX (CTL_ARGS_MAX + 2)

/* ---- values ---- */

bool ctl_time_parse(const char *text, uint64_t low_ms, uint64_t high_ms, uint64_t *ret_ms)
{
    size_t n = strspn(text, "0123456789.");
    uint64_t ms = 0;

    if (text[0] >= '0' && text[0] <= '9' && text[n] == 0) {
        char *end;
        double s = strtod(text, &end);
        if (*end != 0 || s * SECOND_MS > (double)high_ms)
            return false;
        ms = (uint64_t)(s * SECOND_MS + 0.5);
    } else if (gtm_duration_parse(text, &ms) != 0) {
        return false;
    }
    if (ms < low_ms || ms > high_ms)
        return false;
    *ret_ms = ms;
    return true;
}

static bool set_time(const struct ctl_option *o, const char *value, uint64_t *at)
{
    char low[32], high[32];

    if (ctl_time_parse(value, o->low, o->high, at))
        return true;
    ctl_error("%s takes a time from %s to %s like 30s, 5m or 2h, not '%s'", o->word,
              gtm_duration_format(o->low, low), gtm_duration_format(o->high, high), value);
    return false;
}

static bool set_count(const struct ctl_option *o, const char *value, uint64_t *at)
{
    char *end;
    size_t digits = strspn(value, "0123456789");

    *at = digits > 0 && digits < 19 ? strtoull(value, &end, 10) : 0;
    if (digits > 0 && value[digits] == 0 && *at >= o->low && *at <= o->high)
        return true;
    ctl_error("%s takes a number from %llu to %llu, not '%s'", o->word, (unsigned long long)o->low,
              (unsigned long long)o->high, value);
    return false;
}

static bool set_form(struct ctl *ctl, const char *value)
{
    static const char *const words[] = {"table", "wide", "json", "yaml", "md", "html"};

    for (int i = 0; i <= CTL_HTML; i++)
        if (strcmp(value, words[i]) == 0) {
            ctl->output = (enum ctl_output)i;
            return true;
        }
    ctl_error("'%s' is not an output format; the formats are table, wide, json and yaml, and for "
              "reports also md and html",
              value);
    return false;
}

/* ---- scanning ---- */

struct scan {
    int argc, at;
    char **argv;
    const char *words[WORDS_MAX + 1]; /* an alias may add one */
    int count;
    bool given[CTL_OPTIONS_MAX];       /* by ctl_option_at */
    const char *empty;                 /* an option that selects something, and was given no text */
    const char *noun;                  /* the first on the line, or "": it tells -f from -f */
    const struct ctl_command *command; /* of that noun and the next word, or NULL */
    bool help, version;
};

/* Words for people, and a list that says "none". */
static bool may_be_empty(const char *option)
{
    static const char *const words[] = {"--reason", "--text",   "--owner",
                                        "--due",    "--repeat", "--override-rule"};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (strcmp(option, words[i]) == 0)
            return true;
    return false;
}

static bool add_key(struct ctl *ctl, const char *path)
{
    if (ctl->sign.files_count == CTL_ARGS_MAX) {
        ctl_error("--import is given too often");
        return false;
    }
    ctl->sign.files[ctl->sign.files_count++] = path;
    return true;
}

static bool add_text(const struct ctl_option *o, struct ctl_texts *texts, const char *value)
{
    if (texts->count == o->repeats) {
        ctl_error("%s is given too often; the limit is %zu", o->word, o->repeats);
        return false;
    }
    texts->items[texts->count++] = value;
    return true;
}

static bool set_value(struct ctl *ctl, struct scan *s, const struct ctl_option *o,
                      const char *value)
{
    void *at = (char *)ctl + o->at;

    for (size_t i = 0; ctl_option_at(i) != NULL; i++)
        s->given[i] |= ctl_option_at(i) == o;
    ctl->timeout_given |= at == &ctl->timeout_ms;
    switch (o->kind) {
    case CTL_SWITCH:
        *(bool *)at = true;
        return true;
    case CTL_TEXT:
        if (value[0] == 0 && !may_be_empty(o->word))
            s->empty = o->word;
        if (o->repeats > 0)
            return add_text(o, at, value);
        *(const char **)at = value;
        return at != &ctl->sign.file || add_key(ctl, value);
    case CTL_TIME:
    case CTL_OPTIONAL_TIME:
        return set_time(o, value, at);
    case CTL_COUNT:
        return set_count(o, value, at);
    case CTL_FORM:
        return set_form(ctl, value);
    case CTL_HELP:
        s->help = true;
        return true;
    case CTL_VERSION:
        s->version = true;
        return true;
    }
    return false;
}

/* The value of o stands in the same word (given), in the next one, or (optional) nowhere. */
static bool take_value(struct ctl *ctl, struct scan *s, const struct ctl_option *o,
                       const char *given)
{
    uint64_t ms;

    if (o->kind == CTL_SWITCH || o->kind == CTL_HELP || o->kind == CTL_VERSION) {
        if (given == NULL)
            return set_value(ctl, s, o, "");
        ctl_error("%s takes no value", o->word);
        return false;
    }
    const char *next = s->at + 1 < s->argc ? s->argv[s->at + 1] : NULL;
    if (given == NULL && o->kind == CTL_OPTIONAL_TIME &&
        (next == NULL || !ctl_time_parse(next, o->low, o->high, &ms)))
        given = "2s";
    if (given == NULL && next == NULL) {
        ctl_error("%s needs a value (%s)", o->word, o->value);
        return false;
    }
    if (given == NULL)
        s->at++;
    return set_value(ctl, s, o, given != NULL ? given : next);
}

/* Of two rows with one word (--to), that of the command, or else of the noun. */
static bool take_long(struct ctl *ctl, struct scan *s, const char *text)
{
    size_t n = strcspn(text, "=");
    const char *known[CTL_OPTIONS_MAX];
    const struct ctl_option *o = NULL, *row;
    size_t count = 0;

    while ((row = ctl_option_at(count)) != NULL) {
        known[count++] = row->word;
        if (strncmp(row->word, text, n) == 0 && row->word[n] == 0 &&
            (o == NULL || (ctl_noun_takes(s->noun, row->group) &&
                           (s->command == NULL || !ctl_takes(s->command, o->group)))))
            o = row;
    }
    if (o != NULL)
        return take_value(ctl, s, o, text[n] == '=' ? text + n + 1 : NULL);
    char word[64];
    snprintf(word, sizeof(word), "%.*s", (int)(n < 63 ? n : 63), text);
    const char *near = ctl_nearest(word, known, count);
    ctl_error("unknown option '%s'%s%s%s", word, near ? " (did you mean '" : "", near ? near : "",
              near ? "'?)" : "");
    return false;
}

/* "-v", "-o json", "-ojson", "-o=json"; -f is --file where a file is taken, else --follow. */
static bool take_short(struct ctl *ctl, struct scan *s, const char *text)
{
    const struct ctl_option *o = NULL;
    const char *rest = text[2] == '=' ? text + 3 : text + 2;

    for (size_t i = 0; ctl_option_at(i) != NULL; i++) {
        const struct ctl_option *row = ctl_option_at(i);
        if (row->letter != 0 && row->letter == text[1] &&
            (o == NULL || ctl_noun_takes(s->noun, row->group)))
            o = row;
    }
    if (o == NULL) {
        ctl_error("unknown option '%s'; see: gtmctl help all", text);
        return false;
    }
    return take_value(ctl, s, o, text[2] != 0 ? rest : NULL);
}

static bool scan(struct ctl *ctl, struct scan *s)
{
    bool only_words = false;

    for (s->at = 1; s->at < s->argc; s->at++) {
        const char *text = s->argv[s->at];
        if (!only_words && strcmp(text, "--") == 0) {
            only_words = true;
        } else if (!only_words && strncmp(text, "--", 2) == 0) {
            if (!take_long(ctl, s, text))
                return false;
        } else if (!only_words && text[0] == '-' && text[1] != 0) {
            if (!take_short(ctl, s, text))
                return false;
        } else if (s->count == WORDS_MAX) {
            ctl_error("too many arguments");
            return false;
        } else {
            s->words[s->count++] = text;
        }
    }
    return true;
}

/* Then the next word is no noun, even if it reads like one: --reason failover. */
static bool takes_text(const char *word)
{
    for (size_t i = 0; ctl_option_at(i) != NULL; i++)
        if (ctl_option_at(i)->kind <= CTL_TEXT && strcmp(ctl_option_at(i)->word, word) == 0)
            return ctl_option_at(i)->kind == CTL_TEXT; /* --listen is a switch, too */
    return false;
}

static const char *first_noun(int argc, char **argv, const struct ctl_command **ret_command)
{
    for (int i = 1; i < argc; i += takes_text(argv[i]) ? 2 : 1) {
        int next = i + 1;
        while (next < argc && argv[next][0] == '-')
            next += takes_text(argv[next]) ? 2 : 1;
        int count = next < argc ? 2 : 1;
        const char *words[3] = {argv[i], argv[next < argc ? next : i]};
        (void)ctl_alias_resolve(words, &count);
        *ret_command = count > 1 ? ctl_command_named(words[0], words[1]) : NULL;
        if (ctl_has_noun(words[0]))
            return words[0];
    }
    return "";
}

/* ---- all together ---- */

static int check_taken(const struct ctl_command *c, const struct ctl *ctl, const struct scan *s)
{
    char text[CTL_COMMAND_TEXT_BYTES];

    if (ctl->argc < c->min_args || ctl->argc > c->max_args)
        return ctl_fail(CTL_USAGE, "usage: gtmctl %s", ctl_command_text(c, text));
    for (size_t i = 0; ctl_option_at(i) != NULL; i++)
        if (s->given[i] && ctl_option_at(i)->group != ctl_opt_common &&
            !ctl_takes(c, ctl_option_at(i)->group))
            return ctl_fail(CTL_USAGE, "'gtmctl %s%s%s' does not take %s", c->noun,
                            c->verb ? " " : "", c->verb ? c->verb : "", ctl_option_at(i)->word);
    if (ctl->output >= CTL_MARKDOWN && !ctl_takes(c, ctl_opt_paper))
        return ctl_fail(
            CTL_USAGE, "only reports can be printed as md and html; use table, wide, json or yaml");
    return CTL_OK;
}

/* Whether the last argument of a command is a TEXT or a VALUE, which selects nothing. */
static bool ends_in_text(const struct ctl_command *c)
{
    const char *last = strrchr(c->args, ' ');

    return last != NULL && (strstr(last, "TEXT") != NULL || strcmp(last, " [VALUE]") == 0);
}

/* What an unset variable of a shell leaves must not pass for left out, which often means all. Every
 * command that changes something takes --dry-run. */
static int check_empty(const struct ctl_command *c, const struct ctl *ctl, const struct scan *s)
{
    char text[CTL_COMMAND_TEXT_BYTES];
    const char *empty = s->empty;

    for (int i = 0; i < ctl->argc && i < c->max_args - ends_in_text(c); i++)
        if (ctl->argv[i][0] == 0)
            empty = "an argument";
    if (empty == NULL || !ctl_takes(c, ctl_opt_dry_run))
        return CTL_OK;
    return ctl_fail(
        CTL_USAGE,
        "%s is empty (is a variable not set?), and an empty value never means all or any; "
        "usage: gtmctl %s",
        empty, ctl_command_text(c, text));
}

static bool want_colour(const struct ctl *ctl)
{
    const char *no_colour = getenv("NO_COLOR"), *term = getenv("TERM");

    return !ctl->no_colour && isatty(STDOUT_FILENO) && (no_colour == NULL || no_colour[0] == 0) &&
           term != NULL && strcmp(term, "dumb") != 0;
}

/* --help, or no word at all. */
static int give_help(const struct scan *s)
{
    if (s->help)
        return ctl_help_about(s->words, s->count);
    ctl_help_short(stderr);
    return CTL_USAGE;
}

/* A domain name as nodes have it; *text stays when it is ASCII. */
static int to_domain(const char **text, char **own)
{
    char ascii[GTM_IDN_MAX];
    struct gtm_error err = {0};

    if (*text == NULL || !gtm_idn_needed(*text, strlen(*text)))
        return CTL_OK;
    if (gtm_idn_name(*text, strlen(*text), false, ascii, &err) != GTM_OK)
        return ctl_fail(CTL_USAGE, "'%s' cannot be a domain name: %s", *text, err.text);
    *own = gtm_strdup(ascii);
    *text = *own != NULL ? *own : *text;
    return CTL_OK;
}

static int read_domains(struct ctl *ctl)
{
    bool domain = strncmp(ctl->command->args, "ZONE", 4) == 0 ||
                  strcmp(ctl->command->args, "[ZONE]") == 0 ||
                  strncmp(ctl->command->args, "NAME", 4) == 0;
    int rc = ctl->argc > 0 && domain ? to_domain(&ctl->argv[0], &ctl->domains[0]) : CTL_OK;

    return rc == CTL_OK && domain ? to_domain(&ctl->name, &ctl->domains[1]) : rc;
}

const struct ctl_command *ctl_parse(struct ctl *ctl, int argc, char **argv, int *ret_exit)
{
    struct scan s = {.argc = argc, .argv = argv};
    int used = 0;

    s.noun = first_noun(argc, argv, &s.command);
    *ctl = (struct ctl){
        .timeout_ms = 30u * SECOND_MS, .expect_rev = CTL_NO_REV, .proxy.warm = UINT64_MAX};
    *ret_exit = CTL_USAGE;
    if (!scan(ctl, &s))
        return NULL;
    if (s.version) {
        puts("gtmctl " GTM_VERSION);
        *ret_exit = CTL_OK;
        return NULL;
    }
    const char *note = ctl_alias_resolve(s.words, &s.count);
    if (s.help || s.count == 0) {
        *ret_exit = give_help(&s);
        return NULL;
    }
    const struct ctl_command *c = ctl_find_command(s.words, s.count, &used);
    if (c == NULL)
        return NULL;
    ctl->command = c;
    ctl->argc = s.count - used;
    if (ctl->argc > CTL_ARGS_MAX) {
        ctl_error("too many arguments");
        return NULL;
    }
    memcpy(ctl->argv, s.words + used, (size_t)ctl->argc * sizeof(ctl->argv[0]));
    ctl->colour = want_colour(ctl);
    *ret_exit = check_taken(c, ctl, &s);
    if (*ret_exit == CTL_OK)
        *ret_exit = check_empty(c, ctl, &s);
    if (*ret_exit == CTL_OK)
        *ret_exit = read_domains(ctl);
    if (*ret_exit == CTL_OK)
        *ret_exit = ctl_find_gtmd(ctl);
    if (*ret_exit == CTL_OK && note != NULL)
        ctl_error("note: %s", note);
    return *ret_exit == CTL_OK ? c : NULL;
}

void ctl_fini(struct ctl *ctl)
{
    ctl_reach_free(ctl->reach);
    ctl_login_free(ctl->login);
    ctl_client_free(ctl->client);
    gtm_contexts_free(ctl->contexts);
    gtm_free(ctl->domains[0]);
    gtm_free(ctl->domains[1]);
    gtm_free(ctl->socket_own);
}
