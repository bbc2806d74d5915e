/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of commands is kept by subject, in commands_SUBJECT.c; this is what those files share.
 * Constant data, for any thread.
 */
#ifndef GTM_CTL_COMMANDS_INT_H
#define GTM_CTL_COMMANDS_INT_H

#include "gtm/ctl/options.h"

#define SECOND_MS 1000u
#define DAY_MS    (UINT64_C(24) * 3600 * SECOND_MS)

/* The rows of a group. member is in struct ctl. The last argument is the help, and may be followed
 * by further fields, such as .letter = 'y'. */
#define OPTION(kind_, word_, value_, member, ...)                                                \
    {                                                                                            \
        .kind = (kind_), .word = (word_), .value = (value_), .at = offsetof(struct ctl, member), \
        .help = __VA_ARGS__                                                                      \
    }
#define SWITCH(word, member, ...)      OPTION(CTL_SWITCH, word, NULL, member, __VA_ARGS__)
#define TEXT(word, value, member, ...) OPTION(CTL_TEXT, word, value, member, __VA_ARGS__)
#define TIME(word, member, low_ms, high_ms, ...) \
    OPTION(CTL_TIME, word, "TIME", member, __VA_ARGS__, .low = (low_ms), .high = (high_ms))
#define COUNT(word, value, member, least, most, ...) \
    OPTION(CTL_COUNT, word, value, member, __VA_ARGS__, .low = (least), .high = (most))

/* The groups that a command takes. A group stands in the file of the commands that use it; those
 * of several subjects stand in options.c. */
#define OPTIONS(...) ((const struct ctl_option *const[]){__VA_ARGS__, NULL})
extern const struct ctl_option ctl_opt_watch[], ctl_opt_exit_code[], ctl_opt_yes[],
    ctl_opt_reason[], ctl_opt_for[], ctl_opt_rule[], ctl_opt_wait[], ctl_opt_clear[],
    ctl_opt_file[], ctl_opt_mass[], ctl_opt_no_wait[], ctl_opt_limit[];

#define OUT        ctl_opt_output
#define WATCH      OUT, ctl_opt_watch
#define STATUS     WATCH, ctl_opt_exit_code
#define CHANGE_NOW OUT, ctl_opt_dry_run, ctl_opt_reason /* a change that asks no question */
#define GIVE       CHANGE_NOW, ctl_opt_yes
#define ORDER      GIVE, ctl_opt_for, ctl_opt_rule

#define RULES_HELP                                                                             \
    "  Safety rules (gtmctl rule list) may refuse the command; it then gives the reasons and " \
    "exits with status 5. In an emergency, --override-rule bypasses the rules that you name. " \
    "That needs the role breakglass, and is recorded in the audit log.\n"

struct ctl_subject {
    const struct ctl_command *rows;
    size_t count;
};
extern const struct ctl_subject ctl_commands_intent, ctl_commands_traffic, ctl_commands_databases,
    ctl_commands_zones, ctl_commands_nodes, ctl_commands_setup, ctl_commands_hosts;

#endif
