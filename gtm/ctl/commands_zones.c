/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for zones, geography and policies.
 */
#include "gtm/ctl/cmd_external_dns.h"
#include "gtm/ctl/cmd_keys.h"
#include "gtm/ctl/cmd_record.h"
#include "gtm/ctl/commands_int.h"

static const struct ctl_option opt_force[] = {
    SWITCH("--force", force, "take what is there, in spite of its serial"), {0}};
static const struct ctl_option opt_sign[] = {
    TEXT("--import", "FILE", sign.file, "a key that exists, in BIND's files; once for each"),
    SWITCH("--split", sign.split, "two keys, a ksk and a zsk, instead of one"),
    TEXT("--algorithm", "NAME", sign.algorithm, "ecdsap256 (the default), ed25519 or rsasha256"),
    TEXT("--ksk", "FILE", sign.ksk, "the K*.key of a ksk whose secret is behind --hook"),
    TEXT("--hook", "NAME", sign.hook, "the program of exec_dir that signs with it"),
    {0}};
static const struct ctl_option opt_cds[] = {
    SWITCH("--cds", sign.cds, "although a DS is seen: CDS asks the parent to remove it"), {0}};
static const struct ctl_option opt_vouch[] = {
    TIME("--ds-ttl", sign.ds_ttl_ms, SECOND_MS, 7 * DAY_MS,
         "of the parent's DS (default: as seen, else 1d)"),
    SWITCH("--name-servers", sign.name_servers,
           "for the zone's other name servers, not its parent"),
    {0}};
static const struct ctl_option opt_anyway[] = {
    SWITCH("--anyway", sign.anyway, "against what is seen at the parent; without lost keys"), {0}};
static const struct ctl_option opt_record_list[] = {
    SWITCH("--hidden", record.hidden, "only those that are not answered"), {0}};
static const struct ctl_option opt_record_set[] = {
    TIME("--ttl", record.ttl_ms, SECOND_MS, 400 * DAY_MS, "of the set (default 5m)"),
    SWITCH("--add", record.add, "keep the records that the set has"),
    {0}};
static const struct ctl_option opt_record_unset[] = {
    SWITCH("--all", record.all, "all sets of the owner in the zone"), {0}};
static const struct ctl_option opt_record_owner[] = {
    TEXT("--owner", "OWNER", record.owner, "whose sets; a change for another takes an admin"), {0}};
static const struct ctl_option opt_record_take[] = {
    SWITCH("--take-over", record.take_over, "also sets of other owners (admin)"), {0}};
static const struct ctl_option opt_origin[] = {TEXT("--origin", "NAME", origin, "the zone's name"),
                                               {0}};
static const struct ctl_option opt_name[] = {TEXT("--name", "NAME", name, "only this owner name"),
                                             {0}};
static const struct ctl_option opt_webhook[] = {
    COUNT("--port", "N", port, 1, 65535, "on this port of 127.0.0.1 (default 8888)"),
    TEXT("--health", "ADDRESS:PORT", health_listen, "answer /healthz and /metrics there"),
    {0}};

#define RECORD_CHANGE CHANGE_NOW, opt_record_owner, opt_record_take

static const struct ctl_command rows[] = {
    {"zone", "list", "", 0, 0, OPTIONS(OUT), "zones served", NULL, ctl_zone_list},
    {"zone", "show", "ZONE", 1, 1, OPTIONS(OUT), "one zone and its dynamic names", NULL,
     ctl_zone_show},
    {"zone", "records", "ZONE", 1, 1, OPTIONS(OUT, opt_name, ctl_opt_limit), "records of a zone",
     "  At most 1000 unless --limit says otherwise.\n", ctl_zone_records},
    {"zone", "move", "ZONE [from|to SERVER…]", 1, CTL_ARGS_MAX, OPTIONS(OUT),
     "the next safe step of a move between providers",
     "  Name all of the other's servers, as NAME[@ADDRESS]. Exit 7: not yet; 9: at risk.\n",
     ctl_zone_move},
    {"zone", "refresh", "ZONE", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, opt_force),
     "ask the primaries of a secondary zone now",
     "  A zone with an older serial than the copy's is not taken. With --force it is: what the\n"
     "  first primary that answers has. Each node has a copy of its own: ask each of them.\n"
     "  Example, after a primary was set up anew:\n"
     "    gtmctl zone refresh example.com --force\n",
     ctl_zone_refresh},
    {"zone", "notify", "ZONE", 1, 1, OPTIONS(OUT, ctl_opt_dry_run),
     "tell the secondaries of a zone now that it may have changed", NULL, ctl_zone_notify},
    {"zone", "sign", "ZONE", 1, 1, OPTIONS(CHANGE_NOW, opt_sign), "give a zone its DNSSEC keys",
     "  Makes one ECDSA P-256 key for all nodes. The zone is signed once it also has\n"
     "  dnssec: {sign: true}, in either order. Repeating it changes nothing.\n"
     "  --import FILE takes BIND's files instead, once for each key: name the K*.key or the\n"
     "  K*.private.\n"
     "  Example:\n"
     "    gtmctl zone sign example.com\n",
     ctl_zone_sign},
    {"zone", "ds", "ZONE", 1, 1, OPTIONS(OUT, ctl_opt_wait),
     "the DS record for the registrar, once it is safe",
     "  Until every name server has served the signed zone for its longest TTL it says what it\n"
     "  waits for, with exit 7. --wait waits for that, with --timeout at most so long.\n",
     ctl_zone_ds},
    {"zone", "keys", "[ZONE]", 0, 1, OPTIONS(WATCH),
     "a zone's keys, what they wait for, and what each node serves", NULL, ctl_zone_keys},
    {"zone", "roll", "ZONE [zsk|ksk]", 1, 2, OPTIONS(CHANGE_NOW, opt_sign),
     "replace a key by a new one",
     "  Without zsk or ksk: the zsk, or else the only key. It goes on by itself, step by step. A\n"
     "  roll of the ksk, or of the only key, waits until the parent has the new DS instead of\n"
     "  the old: zone ds shows it. Another --algorithm replaces all keys, --import gives them.\n",
     ctl_zone_roll},
    {"zone", "unsign", "ZONE", 1, 1, OPTIONS(CHANGE_NOW, ctl_opt_yes, opt_cds, opt_anyway),
     "go back to unsigned answers",
     "  Refused while the parent is seen to have a DS. The zone stays signed until no cache can\n"
     "  have one. Then its keys are destroyed. Keys that all nodes have lost take --anyway.\n",
     ctl_zone_unsign},
    {"zone", "cancel", "ZONE", 1, 1, OPTIONS(CHANGE_NOW),
     "end a roll that has not switched, or the way back to unsigned", NULL, ctl_zone_cancel},
    {"zone", "vouch", "ZONE", 1, 1, OPTIONS(CHANGE_NOW, ctl_opt_yes, opt_vouch, opt_anyway),
     "say that a parent which cannot be asked has done what is waited for",
     "  The TTL of the DS is still waited for. If the word is wrong, validating resolvers lose\n"
     "  the zone. When the opposite is seen it takes --anyway.\n"
     "  With --name-servers, this roll stops waiting for the servers in the zone's NS records.\n",
     ctl_zone_vouch},
    {"zone", "backup", "ZONE", 1, 1, OPTIONS(CHANGE_NOW),
     "have gtmd write a zone's private keys as BIND's files",
     "  Into a new folder in its data_dir, and only when asked over its socket.\n"
     "  zone sign --import reads them again.\n",
     ctl_zone_backup},
    {"zone", "check", "FILE", 1, 1, OPTIONS(OUT, opt_origin), "check a zone file, without gtmd",
     "  Without --origin the zone's name is taken from the file's: example.com.zone.\n"
     "  Names that cluster.yaml answers dynamically are not known here, so it may warn that they\n"
     "  are missing; validate knows them.\n",
     ctl_zone_check},
    {"record", "list", "ZONE [NAME [TYPE]]", 1, 3, OPTIONS(OUT, opt_record_owner, opt_record_list),
     "record sets that programs and people have written into a zone",
     "  With their owners. All records of the zone: gtmctl zone records.\n", ctl_record_list},
    {"record", "set", "ZONE NAME TYPE DATA…", 4, CTL_ARGS_MAX,
     OPTIONS(RECORD_CHANGE, opt_record_set), "write a record set into a zone, beside its file",
     "  One DATA for each record, as in a zone file; that of TXT needs no quotes of its own.\n"
     "  Exit 5: the file, a policy or another owner has the set. Example:\n"
     "    gtmctl record set example.com mail MX '10 mx1.example.net.' '20 mx2.example.net.'\n",
     ctl_record_set},
    {"record", "unset", "ZONE [NAME [TYPE [DATA…]]]", 1, CTL_ARGS_MAX,
     OPTIONS(RECORD_CHANGE, ctl_opt_yes, opt_record_unset),
     "remove records that were written into a zone",
     "  These records, the set, or all sets of the name. The zone file's stay.\n",
     ctl_record_unset},
    {"external-dns", NULL, "", 0, 0, OPTIONS(opt_webhook, opt_record_owner),
     "be the webhook provider of external-dns",
     "  Runs beside external-dns until SIGTERM, and writes its records as record sets, with your\n"
     "  rights: whoever reaches the port has them. A name that is refused holds up no other; the\n"
     "  log says why. --timeout is for a whole request of external-dns, by default 12 seconds.\n"
     "  When a node that is asked over TLS is lost, it goes on through another, unless --node is\n"
     "  given. Example:\n"
     "    gtmctl external-dns --health 0.0.0.0:8080\n",
     ctl_external_dns},
    {"geo", "status", "", 0, 0, OPTIONS(OUT), "geography databases and class maps", NULL,
     ctl_geo_status},
    {"geo", "lookup", "ADDRESS", 1, 1, OPTIONS(OUT), "where the databases place an address", NULL,
     ctl_geo_lookup},
    {"policy", "list", "", 0, 0, OPTIONS(OUT), "policies", NULL, ctl_policy_list},
    {"policy", "show", "POLICY", 1, 1, OPTIONS(OUT), "one policy with its routes and targets", NULL,
     ctl_policy_show},
    {"policy", "latency", "POLICY", 1, 1,
     OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_file, ctl_opt_clear),
     "push the table of a latency policy, instead of its file",
     "  With --dry-run it is only checked; with --clear the file counts again. The table is\n"
     "  kept through restarts. All errors at once, each with its line. Example:\n"
     "    measure | gtmctl policy latency fast -f -\n",
     ctl_policy_latency},
};
const struct ctl_subject ctl_commands_zones = {rows, sizeof(rows) / sizeof(rows[0])};
