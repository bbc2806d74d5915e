/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of commands is kept by subject, in commands_SUBJECT.c; this is what those files share.
 * Constant data, for any thread.
 */
#ifndef GTM_CTL_COMMANDS_INT_H
#define GTM_CTL_COMMANDS_INT_H

#include "gtm/ctl/commands.h"

#define OUT    CTL_OPT_OUTPUT
#define WATCH  (CTL_OPT_OUTPUT | CTL_OPT_WATCH)
#define STATUS (WATCH | CTL_OPT_EXIT_CODE)
#define GIVE   (OUT | CTL_OPT_DRY_RUN | CTL_OPT_YES | CTL_OPT_REASON)
#define ORDER  (GIVE | CTL_OPT_FOR | CTL_OPT_RULE)

#define RULES_HELP                                                                                 \
    "  Safety rules (gtmctl rule list) may refuse it: exit 5, with the reasons. In an emergency\n" \
    "  --override-rule breaks them by name: role breakglass, audited.\n"

struct ctl_subject {
    const struct ctl_command *rows;
    size_t count;
};
extern const struct ctl_subject ctl_commands_intent, ctl_commands_traffic, ctl_commands_databases,
    ctl_commands_zones, ctl_commands_nodes;

#endif
