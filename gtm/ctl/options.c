/* SPDX-License-Identifier: Apache-2.0
 *
 * The groups of options that several subjects share, and the list of all options, which is gathered
 * from the rows of the commands. See options.h.
 */
#include "gtm/base/assert.h"
#include "gtm/ctl/commands_int.h"

#include <string.h>

const struct ctl_option ctl_opt_output[] = {
    {.kind = CTL_FORM,
     .word = "--output",
     .value = "FORM",
     .help = "Print as table, wide, json or yaml",
     .letter = 'o'},
    SWITCH("--no-headers", no_headers, "Print tables without their headings"),
    {0}};
const struct ctl_option ctl_opt_common[] = {
    TEXT("--socket", "PATH", socket,
         "Connect to this socket of gtmd (default: GTM_SOCKET, or " CTL_DEFAULT_SOCKET ")"),
    TEXT("--config", "FILE", config, "Connect to the socket that this node file names"),
    TEXT("--server", "HOST:PORT", server,
         "Connect to this node over mutual TLS. A context may supply the files of --ca, --cert and "
         "--key"),
    TEXT("--ca", "FILE", ca, "Verify the node's certificate against these CA certificates"),
    TEXT("--cert", "FILE", cert, "Use this client certificate (gtm:user/ROLE/NAME)"),
    TEXT("--key", "FILE", key, "Use this private key for the client certificate"),
    TEXT("--node", "NAME", node, "Accept only the node with this name"),
    TEXT("--context", "NAME", context, "Use this cluster of ~/.config/gtm/gtmctl.yaml"),
    TIME("--timeout", timeout_ms, 1, DAY_MS, "Wait this long for gtmd (default: 30 seconds)"),
    SWITCH("--no-color", no_colour, "Print no colours, as with NO_COLOR"),
    SWITCH("--verbose", verbose, "Print each request that is sent to gtmd", .letter = 'v'),
    {.kind = CTL_HELP, .word = "--help", .help = "Show the help", .letter = 'h'},
    {.kind = CTL_VERSION,
     .word = "--version",
     .help = "Print the program's version, without contacting gtmd"},
    {0}};
const struct ctl_option ctl_opt_watch[] = {
    OPTION(CTL_OPTIONAL_TIME, "--watch", "[=TIME]", watch_ms,
           "Refresh the output at this interval (default: 2 seconds)", .letter = 'w', .low = 100,
           .high = DAY_MS),
    {0}};
const struct ctl_option ctl_opt_exit_code[] = {
    SWITCH("--exit-code", exit_code, "Exit with status 9 if something is wrong"), {0}};
const struct ctl_option ctl_opt_dry_run[] = {
    SWITCH("--dry-run", dry_run, "Show what would happen, and change nothing"), {0}};
const struct ctl_option ctl_opt_yes[] = {
    SWITCH("--yes", yes, "Do not ask for confirmation", .letter = 'y'), {0}};
const struct ctl_option ctl_opt_reason[] = {
    TEXT("--reason", "TEXT", reason, "Record this reason with the change"), {0}};
const struct ctl_option ctl_opt_for[] = {
    TIME("--for", for_ms, SECOND_MS, 366 * DAY_MS,
         "Let the change expire after TIME, such as 30m, 2h or 1d"),
    {0}};
const struct ctl_option ctl_opt_rule[] = {
    TEXT("--override-rule", "NAME[,NAME]", rules, "Bypass these safety rules. This needs --reason"),
    {0}};
const struct ctl_option ctl_opt_wait[] = {SWITCH("--wait", wait, "Wait for the result"), {0}};
const struct ctl_option ctl_opt_clear[] = {
    SWITCH("--clear", clear, "Discard the uploaded table, or end the silence"), {0}};
const struct ctl_option ctl_opt_file[] = {
    TEXT("--file", "FILE", file, "Read this file; - is standard input", .letter = 'f'), {0}};
const struct ctl_option ctl_opt_mass[] = {
    SWITCH("--allow-mass-delete", allow_mass_delete,
           "Proceed even if the change removes very many objects"),
    {0}};
const struct ctl_option ctl_opt_no_wait[] = {
    SWITCH("--no-wait", no_wait, "Do not wait for the operation to end"), {0}};
const struct ctl_option ctl_opt_limit[] = {
    COUNT("--limit", "N", limit, 1, 10000000, "Show at most N entries"), {0}};
const struct ctl_option ctl_opt_paper[] = {{0}};

/* The order in which help, completion and the manual have always listed these options; WORD/NOUN
 * tells those of one word apart. A new option needs no entry: it comes after them. */
static const char customary_order[] =
    "output no-headers socket config server ca cert key node context timeout no-color verbose "
    "help version watch follow exit-code dry-run yes reason for over emergency override-rule "
    "steps from/traffic batch pause wait up down text load/health connections acknowledge min max "
    "region/fleet clear/fleet clear/alert force/zone client/explain resolver file load/capacity "
    "lose "
    "from/capacity regions types skip-zero write region/drill duration days severity owner/drill "
    "due repeat import split algorithm ksk hook cds ds-ttl name-servers anyway hidden ttl add all "
    "owner/record take-over origin pool name allow-mass-delete now expect-rev allow-signed keep "
    "to/rollback region/failover to/failover force/failover accept-loss force/plan plan/plan "
    "plan/apply repository commits replaces signed-off-by local member min-revision if-match id "
    "acks after no-wait graph rev dir port/ui port/external-dns health link end limit ";

static struct ctl_option all[CTL_OPTIONS_MAX];
static size_t all_count;

bool ctl_takes(const struct ctl_command *command, const struct ctl_option *group)
{
    for (size_t i = 0; command->options != NULL && command->options[i] != NULL; i++)
        if (command->options[i] == group)
            return true;
    return false;
}

const struct ctl_option *ctl_option_of(const struct ctl_command *command, const char *word)
{
    for (size_t i = 0; command->options != NULL && command->options[i] != NULL; i++)
        for (const struct ctl_option *o = command->options[i]; o->word != NULL; o++)
            if (strcmp(o->word, word) == 0)
                return o;
    return NULL;
}

bool ctl_noun_takes(const char *noun, const struct ctl_option *group)
{
    for (size_t i = 0; i < ctl_commands_count(); i++)
        if (strcmp(ctl_command_at(i)->noun, noun) == 0 && ctl_takes(ctl_command_at(i), group))
            return true;
    return false;
}

static void gather_group(const struct ctl_option *group)
{
    for (size_t i = 0; i < all_count; i++)
        if (all[i].group == group)
            return;
    for (const struct ctl_option *o = group; o->word != NULL; o++) {
        gtm_invariant(all_count < CTL_OPTIONS_MAX, "the list holds every option");
        all[all_count] = *o;
        all[all_count++].group = group;
    }
}

/* Moves the option that an entry of customary_order names to all[at]. Returns the next place. */
static size_t place(const char *entry, size_t at)
{
    char word[32] = "", noun[32] = "";

    (void)!sscanf(entry, "%31[^/ ]/%31s", word, noun);
    for (size_t i = at; i < all_count; i++) {
        const struct ctl_option o = all[i];
        if (strcmp(o.word + 2, word) == 0 && (noun[0] == 0 || ctl_noun_takes(noun, o.group))) {
            memmove(&all[at + 1], &all[at], (i - at) * sizeof(o));
            all[at] = o;
            return at + 1;
        }
    }
    return at;
}

static void gather(void)
{
    size_t placed = 0;

    gather_group(ctl_opt_common);
    for (size_t i = 0; i < ctl_commands_count(); i++) {
        const struct ctl_command *c = ctl_command_at(i);
        for (size_t g = 0; c->options != NULL && c->options[g] != NULL; g++)
            gather_group(c->options[g]);
    }
    for (const char *entry = customary_order; *entry != 0; entry += strcspn(entry, " ") + 1)
        placed = place(entry, placed);
}

const struct ctl_option *ctl_option_at(size_t i)
{
    if (all_count == 0)
        gather();
    return i < all_count ? &all[i] : NULL;
}
