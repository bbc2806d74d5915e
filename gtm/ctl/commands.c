/* SPDX-License-Identifier: Apache-2.0
 *
 * See commands.h.
 */
#include "gtm/ctl/commands_int.h"

#include <stdio.h>

static const struct ctl_subject *const subjects[] = {
    &ctl_commands_intent, &ctl_commands_traffic, &ctl_commands_databases, &ctl_commands_zones,
    &ctl_commands_nodes,  &ctl_commands_setup,   &ctl_commands_hosts};

size_t ctl_commands_count(void)
{
    size_t count = 0;

    for (size_t s = 0; s < sizeof(subjects) / sizeof(subjects[0]); s++)
        count += subjects[s]->count;
    return count;
}

const struct ctl_command *ctl_command_at(size_t index)
{
    size_t s = 0;

    while (index >= subjects[s]->count)
        index -= subjects[s++]->count;
    return &subjects[s]->rows[index];
}

const char *ctl_command_text(const struct ctl_command *command, char out[CTL_COMMAND_TEXT_BYTES])
{
    snprintf(out, CTL_COMMAND_TEXT_BYTES, "%s%s%s%s%s", command->noun, command->verb ? " " : "",
             command->verb ? command->verb : "", command->args[0] ? " " : "", command->args);
    return out;
}
