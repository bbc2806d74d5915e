/* SPDX-License-Identifier: Apache-2.0
 *
 * What all schedules together have reached: a green run proves nothing of the rest. MySQL is
 * counted apart, so that it hides no gap in the other schedules.
 */
#include "tests/sim/groups/mysql.h"

#include <string.h>

static const struct gtm_machine *const machines[] = {&repl_failover, &repl_switchover, &repl_undo};
static uint64_t states[3][GTM_OPERATION_STATES], steps[3][2 * REPL_STEPS_MAX];
static uint64_t actions[2][REPL_ACTIONS], faults[FAULTS], verbs[REPL_COMMANDS], helps[HELPS];
static uint64_t sights[SIGHTS];

void cover_operation(const struct gtm_operation *before, const struct gtm_operation *op)
{
    int k = 0;
    if (sim.mysql)
        return;
    while (k < LENGTH(machines) - 1 && strcmp(op->kind, machines[k]->kind) != 0)
        k++;
    bool same = before && strcmp(before->id, op->id) == 0;
    unsigned known = same ? before->steps_dropped + before->steps_count : 0;
    states[k][op->state] +=
        !same || (op->state != before->state && op->state != GTM_OPERATION_RUNNING);
    for (unsigned n = known - op->steps_dropped; n < op->steps_count; n++)
        steps[k][gtm_machine_step(machines[k], op->steps[n].name) - machines[k]->steps]++;
}

void cover_action(enum repl_action_kind kind, bool failed)
{
    actions[failed][kind] += !sim.mysql;
}

void cover_fault(enum fault kind)
{
    faults[kind] += !sim.mysql;
}

void cover_verb(enum repl_command verb)
{
    verbs[verb] += !sim.mysql;
}

void cover_help(enum help help)
{
    helps[help] += !sim.mysql;
}

void cover_mysql(int mishap_or_sight)
{
    sights[mishap_or_sight]++;
}

bool cover_print(void)
{
    static const char *const help_words[HELPS] = {"data moved away", "primary started or promoted",
                                                  "loss accepted", "pairs widened"};
    bool all = true;
    for (int k = 0; k < LENGTH(machines); k++) {
        const char *names[LENGTH(steps[0])] = {0};
        uint64_t counts[LENGTH(steps[0])];
        size_t count = 0;
        for (size_t n = 0; n < machines[k]->steps_count; n++) {
            names[count] = machines[k]->steps[n].name;
            counts[count] = steps[k][n];
            /* An undo is never direct, and catches up only when its promotion has failed. */
            count += machines[k] != &repl_undo || !strstr("direct catchup", names[count]);
        }
        all &= sim_print_counts(machines[k]->kind, gtm_operation_state_words, states[k],
                                GTM_OPERATION_STATES);
        all &= sim_print_counts("  steps", names, counts, count);
    }
    all &= sim_print_counts("actions", repl_action_names + 1, actions[0] + 1, REPL_ACTIONS - 1);
    all &= sim_print_counts("  failed", repl_action_names + 1, actions[1] + 1, REPL_ACTIONS - 1);
    all &= sim_print_counts("verbs", repl_command_names, verbs, REPL_COMMANDS);
    all &= sim_print_counts("faults", fault_words, faults, FAULTS);
    all &= sim_print_counts("MySQL and MariaDB", mysql_words, sights, SIGHTS);
    sim_print_counts("by hand after healing", help_words, helps, HELPS);
    return all;
}
