/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for zones, geography and policies.
 */
#include "gtm/ctl/commands_int.h"
#include "gtm/ctl/zones/cmd_external_dns.h"

static const struct ctl_option opt_force[] = {
    SWITCH("--force", force, "Transfer the zone whatever its serial is"), {0}};
static const struct ctl_option opt_sign[] = {
    TEXT("--import", "FILE", sign.file,
         "Import an existing key from BIND's files. Give this once for each key"),
    SWITCH("--split", sign.split, "Create two keys, a KSK and a ZSK, instead of one"),
    TEXT("--algorithm", "NAME", sign.algorithm,
         "Use ecdsap256 (the default), ed25519 or rsasha256"),
    TEXT("--ksk", "FILE", sign.ksk,
         "Use the KSK in this K*.key file, whose private key only the program of --hook can use"),
    TEXT("--hook", "NAME", sign.hook,
         "Sign with the key of --ksk by running this program of exec_dir"),
    {0}};
static const struct ctl_option opt_cds[] = {
    SWITCH("--cds", sign.cds,
           "Proceed although the parent has a DS record, and publish a CDS record that asks for "
           "its removal"),
    {0}};
static const struct ctl_option opt_vouch[] = {
    TIME("--ds-ttl", sign.ds_ttl_ms, SECOND_MS, 7 * DAY_MS,
         "Assume this TTL for the parent's DS record (default: the TTL that was seen, or else 1d)"),
    SWITCH("--name-servers", sign.name_servers,
           "Confirm for the zone's other name servers instead of its parent"),
    {0}};
static const struct ctl_option opt_anyway[] = {
    SWITCH("--anyway", sign.anyway,
           "Proceed despite what is seen at the parent, or although the keys are lost"),
    {0}};
static const struct ctl_option opt_record_list[] = {
    SWITCH("--hidden", record.hidden, "List only the record sets that are not served"), {0}};
static const struct ctl_option opt_record_set[] = {
    TIME("--ttl", record.ttl_ms, SECOND_MS, 400 * DAY_MS,
         "Set the TTL of the record set (default: 5m)"),
    SWITCH("--add", record.add, "Add to the existing records of the set instead of replacing them"),
    {0}};
static const struct ctl_option opt_record_unset[] = {
    SWITCH("--all", record.all, "Remove all record sets of the owner in the zone"), {0}};
static const struct ctl_option opt_record_owner[] = {
    TEXT("--owner", "OWNER", record.owner,
         "Act on the sets of this owner. Changing another owner's sets needs the role admin"),
    {0}};
static const struct ctl_option opt_record_take[] = {
    SWITCH("--take-over", record.take_over,
           "Change the sets of other owners too. This needs the role admin"),
    {0}};
static const struct ctl_option opt_origin[] = {
    TEXT("--origin", "NAME", origin, "Use this name for the zone"), {0}};
static const struct ctl_option opt_name[] = {
    TEXT("--name", "NAME", name, "List only the records with this name"), {0}};
static const struct ctl_option opt_webhook[] = {
    COUNT("--port", "N", port, 1, 65535, "Listen on this port of 127.0.0.1 (default: 8888)"),
    TEXT("--health", "ADDRESS:PORT", health_listen, "Serve /healthz and /metrics on this address"),
    {0}};

#define RECORD_CHANGE CHANGE_NOW, opt_record_owner, opt_record_take

static const struct ctl_column policy_columns[] = {
    {"POLICY", "name", CTL_COL_TEXT, false, false},
    {"STEER", "steer", CTL_COL_TEXT, false, false},
    {"POOL", "pool", CTL_COL_TEXT, false, false},
    {"TO", "to", CTL_COL_TEXT, true, false},
    {"ALL_DOWN", "all_down", CTL_COL_TEXT, false, false},
    {"ANSWERS", "answers", CTL_COL_TEXT, false, true},
    {"TTL", "ttl_seconds", CTL_COL_TEXT, false, true},
    {"NAMES", "names", CTL_COL_TEXT, false, true},
    {"FOLLOWED_BY", "/followed_by/provider", CTL_COL_RARE, false, false},
    {"ACTIVE", "active", CTL_COL_TEXT, true, false},
    {"ORDER", "order", CTL_COL_TEXT, true, false},
    {0}};
static const struct ctl_column zone_columns[] = {
    {"ZONE", "name", CTL_COL_TEXT, false, false},
    {"ROLE", "role", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"DNSSEC", "dnssec", CTL_COL_RARE, false, false},
    {"SERIAL", "serial", CTL_COL_TEXT, false, true},
    {"NAMES", "names", CTL_COL_TEXT, false, true},
    {"RECORDS", "records", CTL_COL_TEXT, false, true},
    {"DYNAMIC", "dynamics", CTL_COL_TEXT, false, true},
    {"MEMORY", "bytes", CTL_COL_BYTES, true, true},
    {"REFRESHED", "refreshed", CTL_COL_AGE, true, true},
    {"NEXT", "next_refresh", CTL_COL_LEFT, true, true},
    {"EXPIRES", "expires", CTL_COL_LEFT, true, true},
    {"TRANSFERS", "transfers", CTL_COL_TEXT, true, true},
    {"FAILURES", "failures", CTL_COL_TEXT, true, true},
    {"FILE", "file", CTL_COL_TEXT, false, false},
    {"ERROR", "last_error", CTL_COL_LINE, true, false},
    {0}};
static const struct ctl_column record_columns[] = {
    {"NAME", "name", CTL_COL_TEXT, false, false},
    {"TYPE", "type", CTL_COL_TEXT, false, false},
    {"TTL", "ttl_seconds", CTL_COL_TEXT, false, true},
    {"OWNER", "owner", CTL_COL_TEXT, false, false},
    {"CHANGED", "changed", CTL_COL_AGE, true, true},
    {"DATA", "data", CTL_COL_TEXT, false, false},
    {"NOT ANSWERED", "hidden", CTL_COL_RARE, false, false},
    {0}};

static const struct ctl_command rows[] = {
    {"zone", "list", "", 0, 0, OPTIONS(OUT), "List the zones that are served", NULL,
     .action = {.route = "GET /api/v1/zones", .paged = true, .columns = zone_columns}},
    {"zone", "show", "ZONE", 1, 1, OPTIONS(OUT), "Show one zone and its dynamic names", NULL,
     .action = {.route = "GET /api/v1/zones/{0}"}},
    {"zone", "records", "ZONE", 1, 1, OPTIONS(OUT, opt_name, ctl_opt_limit),
     "List the records of a zone", "  The list has at most 1000 records unless you give --limit.\n",
     .run = ctl_zone_records},
    {"zone", "move", "ZONE [from|to SERVER…]", 1, CTL_ARGS_MAX, OPTIONS(OUT),
     "Show the next safe step of moving a zone between DNS providers",
     "  Name all name servers of the other provider, each as NAME[@ADDRESS]. Exit status 7 means "
     "that you must still wait, and 9 that the zone is at risk.\n",
     .action = {.fetch = ctl_fetch_zone_move,
                .print = ctl_print_zone_move,
                .status = ctl_zone_move_status}},
    {"zone", "refresh", "ZONE", 1, 1, OPTIONS(OUT, ctl_opt_dry_run, opt_force),
     "Check the primaries of a secondary zone for changes now",
     "  A zone whose serial is older than that of the local copy is not transferred. With "
     "--force, the node takes the zone from the first primary that answers, whatever its serial. "
     "Each node has its own copy, so run the command on each node. Example, after a primary was "
     "rebuilt:\n"
     "    gtmctl zone refresh example.com --force\n",
     .action = {.route = "POST /api/v1/zones/{0}/refresh?force={--force}",
                .print = ctl_print_transfer}},
    {"zone", "notify", "ZONE", 1, 1, OPTIONS(OUT, ctl_opt_dry_run),
     "Send NOTIFY to the secondaries of a zone now",
     "  This tells the secondaries that the zone may have changed.\n",
     .action = {.route = "POST /api/v1/zones/{0}/notify", .print = ctl_print_transfer}},
    {"zone", "sign", "ZONE", 1, 1, OPTIONS(CHANGE_NOW, opt_sign),
     "Create or import the DNSSEC keys of a zone",
     "  The command creates one ECDSA P-256 key for all nodes. The zone is signed once it has "
     "both a key and dnssec: {sign: true}, in either order. Repeating the command changes "
     "nothing. To use existing keys in BIND's format instead, give --import once for each key, "
     "with its K*.key or K*.private file. Example:\n"
     "    gtmctl zone sign example.com\n",
     .action = {.route = "POST /api/v1/zones/{0}/sign",
                .body = ctl_new_keys_body,
                .print = ctl_print_key_change}},
    {"zone", "ds", "ZONE", 1, 1, OPTIONS(OUT, ctl_opt_wait),
     "Print the DS record for the registrar, once that is safe",
     "  Every name server must first have served the signed zone for its longest TTL. Until "
     "then, the command says what it is waiting for, and exits with status 7. With --wait, it "
     "waits instead, at most for the time of --timeout if you give one.\n",
     .run = ctl_zone_ds},
    {"zone", "keys", "[ZONE]", 0, 1, OPTIONS(WATCH),
     "Show the DNSSEC keys of a zone and their state",
     "  The command also shows what the keys are waiting for, and what each node serves.\n",
     .run = ctl_zone_keys},
    {"zone", "roll", "ZONE [zsk|ksk]", 1, 2, OPTIONS(CHANGE_NOW, opt_sign),
     "Start a DNSSEC key rollover",
     "  Without zsk or ksk, the command replaces the ZSK, or else the zone's only key. The "
     "rollover continues automatically, step by step. A rollover of the KSK, or of the only key, "
     "waits until the parent zone has the new DS record instead of the old one; zone ds prints "
     "that record. A different --algorithm replaces all keys. With --import, you supply the new "
     "keys.\n",
     .action = {.route = "POST /api/v1/zones/{0}/roll",
                .body = ctl_new_keys_body,
                .print = ctl_print_key_change}},
    {"zone", "unsign", "ZONE", 1, 1, OPTIONS(CHANGE_NOW, ctl_opt_yes, opt_cds, opt_anyway),
     "Turn DNSSEC off for a zone",
     "  The command is refused while the parent zone is seen to have a DS record. The zone stays "
     "signed until no cache can still hold that record, and then its keys are destroyed. If all "
     "nodes have lost the keys, give --anyway.\n",
     .action = {.route = "POST /api/v1/zones/{0}/unsign",
                .body = ctl_zone_unsign_body,
                .warning =
                    "the zone will be served without signatures, and its keys will be destroyed",
                .print = ctl_print_key_change}},
    {"zone", "cancel", "ZONE", 1, 1, OPTIONS(CHANGE_NOW),
     "Cancel a key rollover, or the unsigning of a zone",
     "  A rollover can be cancelled only before it has switched to the new key.\n",
     .action = {.route = "POST /api/v1/zones/{0}/cancel", .print = ctl_print_key_change}},
    {"zone", "vouch", "ZONE", 1, 1, OPTIONS(CHANGE_NOW, ctl_opt_yes, opt_vouch, opt_anyway),
     "Confirm a DS change at a parent zone that gtm cannot query",
     "  You confirm that the parent has made the change that gtm is waiting for, and gtm still "
     "waits for the TTL of the DS record. If your confirmation is wrong, validating resolvers "
     "can no longer resolve the zone. If gtm sees the opposite at the parent, you must give "
     "--anyway.\n"
     "  With --name-servers, the current rollover stops waiting for the servers in the zone's NS "
     "records.\n",
     .action = {.route = "POST /api/v1/zones/{0}/vouch",
                .body = ctl_zone_vouch_body,
                .preview = ctl_preview_vouch,
                .print = ctl_print_key_change}},
    {"zone", "backup", "ZONE", 1, 1, OPTIONS(CHANGE_NOW),
     "Have gtmd save a zone's private keys in BIND's format",
     "  The files go into a new folder in gtmd's data_dir. The command works only over gtmd's "
     "unix socket. To read the files again, use zone sign --import.\n",
     .action = {.route = "POST /api/v1/zones/{0}/backup", .print = ctl_print_key_change}},
    {"zone", "check", "FILE", 1, 1, OPTIONS(OUT, opt_origin), "Check a zone file, without gtmd",
     "  Without --origin, the zone's name is taken from the name of the file, as in "
     "example.com.zone. The command does not know the dynamic names of cluster.yaml, so it may "
     "warn that they are missing; validate knows them.\n",
     .run = ctl_zone_check},
    {"record", "list", "ZONE [NAME [TYPE]]", 1, 3, OPTIONS(OUT, opt_record_owner, opt_record_list),
     "List the record sets that were written into a zone",
     "  These are the sets that programs and people have added to the zone file's records. The "
     "list shows their owners. For all records of the zone, use: gtmctl zone records.\n",
     .action = {.route = "GET /api/v1/zones/{0}/sets?hidden={--hidden=false}&name={1}&type={2}&"
                         "owner={--owner}",
                .paged = true,
                .columns = record_columns}},
    {"record", "set", "ZONE NAME TYPE DATA…", 4, CTL_ARGS_MAX,
     OPTIONS(RECORD_CHANGE, opt_record_set),
     "Write a record set into a zone, without editing its file",
     "  Give one DATA for each record, written as in a zone file. TXT data needs no quotes of "
     "its own. Exit status 5 means that the set belongs to the zone file, to a policy or to "
     "another owner. Example:\n"
     "    gtmctl record set example.com mail MX '10 mx1.example.net.' '20 mx2.example.net.'\n",
     .action = {.route = "POST /api/v1/zones/{0}/sets",
                .body = ctl_record_set_body,
                .print = ctl_print_record_change}},
    {"record", "unset", "ZONE [NAME [TYPE [DATA…]]]", 1, CTL_ARGS_MAX,
     OPTIONS(RECORD_CHANGE, ctl_opt_yes, opt_record_unset),
     "Remove records that were written into a zone",
     "  Depending on the arguments, the command removes the given records, one record set, or "
     "all sets of the name. The records of the zone file stay.\n",
     .action = {.route = "POST /api/v1/zones/{0}/sets",
                .body = ctl_record_unset_body,
                .print = ctl_print_record_change}},
    {"external-dns", NULL, "", 0, 0, OPTIONS(opt_webhook, opt_record_owner),
     "Run as the webhook provider of external-dns",
     "  The command runs next to external-dns until it gets SIGTERM, and writes the records of "
     "external-dns as record sets. It uses your permissions, so anyone who can reach the port "
     "has them too. A name that is refused does not delay other names, and the log gives the "
     "reason.\n"
     "  Here --timeout applies to a whole request of external-dns, and defaults to 12 seconds. "
     "If a node that is reached over TLS fails, the command continues through another node, "
     "unless you gave --node. Example:\n"
     "    gtmctl external-dns --health 0.0.0.0:8080\n",
     .run = ctl_external_dns},
    {"geo", "status", "", 0, 0, OPTIONS(OUT), "Show the GeoIP databases and class maps", NULL,
     .action = {.route = "GET /api/v1/geo"}},
    {"geo", "lookup", "ADDRESS", 1, 1, OPTIONS(OUT),
     "Show where the GeoIP databases locate an address", NULL,
     .action = {.route = "GET /api/v1/geo/lookup?address={0}"}},
    {"policy", "list", "", 0, 0, OPTIONS(OUT), "List the steering policies", NULL,
     .action = {.route = "GET /api/v1/policies", .paged = true, .columns = policy_columns}},
    {"policy", "show", "POLICY", 1, 1, OPTIONS(OUT), "Show one policy with its routes and targets",
     NULL, .action = {.route = "GET /api/v1/policies/{0}"}},
    {"policy", "latency", "POLICY", 1, 1,
     OPTIONS(OUT, ctl_opt_dry_run, ctl_opt_file, ctl_opt_clear),
     "Upload a table that replaces the file of a latency policy",
     "  The uploaded table survives restarts. With --dry-run, it is only checked. With --clear, "
     "the policy uses its file again. All errors are reported at once, each with its line. "
     "Example:\n"
     "    measure | gtmctl policy latency fast -f -\n",
     .action = {.fetch = ctl_push_latency_table, .print = ctl_print_latency_table}},
};
const struct ctl_subject ctl_commands_zones = {rows, sizeof(rows) / sizeof(rows[0])};
