/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of groups and their members. See gtm/model/schema/schema.h.
 */
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

static const struct gtm_field address_item = {.type = GTM_T_FORM, .form = &gtm_form_address};
static const struct gtm_field region_item = {.type = GTM_T_REF, .ref = GTM_REF_REGION};

const char *const gtm_group_driver_words[GTM_DRIVER_COUNT] = {
    "postgresql", "redis", "kv", "exec", "patroni", "mysql", "mariadb"};
const char *const gtm_group_mode_words[2] = {"synchronous", "asynchronous"};
const char *const gtm_holds_words[2] = {"database", "log"};
const char *const gtm_no_voter_words[2] = {"block", "continue"};
const char *const gtm_failover_mode_words[3] = {"auto", "approve", "manual"};
static const char *const standbys_words[] = {"other_regions", "same_region"};
static const char *const prefer_words[] = {"furthest", "same_region"};
static const char *const on_shutdown_words[] = {"stay", "switchover"};
static const char *const other_regions_words[] = {"allow", "approve"};
static const char *const by_hand_words[] = {"manual"};
const char *const gtm_store_loss_words[3] = {"promise", "keep", "fence"};

static const struct gtm_field sync_fields[] = {
    UINT("acks", 0, 1, 100, "1", "how many standbys must have a write, besides the primary",
         GTM_AT(struct gtm_group, acks)),
    ENUM("when_no_voter", 0, gtm_no_voter_words, "block",
         "what happens without enough synchronous standbys: writes stop, or they continue and the "
         "lost protection is recorded",
         GTM_AT(struct gtm_group, when_no_voter)),
    ENUM("standbys", 0, standbys_words, NULL,
         "where the synchronous standbys are, seen from the primary. With same_region, commits are "
         "faster, but the loss of the whole region loses the last writes. Other members stand in "
         "while there are too few; default: other_regions",
         GTM_AT(struct gtm_group, standbys)),
};
static const struct gtm_table sync_table = {.title = "sync", GTM_FIELDS(sync_fields)};

static const struct gtm_field member_fields[] = {
    NAMED("the member's name, unique in its database cluster", GTM_AT(struct gtm_member, name)),
    REF("region", GTM_F_REQUIRED, GTM_REF_REGION, "the member's region",
        GTM_AT(struct gtm_member, region)),
    LIST("addresses", GTM_F_SINGLE, address_item, 1, GTM_MEMBER_ADDRESSES_MAX,
         "the addresses at which clients reach the member",
         GTM_LIST_AT(struct gtm_member, addresses, addresses_count)),
    TEXT("dsn", 0, 4096,
         "how other members and gtmd reach the member, without a password: libpq's keywords or a "
         "URI; for Redis, redis://HOST:PORT; for mysql, mariadb and exec, HOST:PORT; default: the "
         "member's "
         "first address, with port 5432, 6379 or 3306",
         GTM_AT(struct gtm_member, dsn)),
    {.key = "password", .doc = "the file with the member's password", .type = GTM_T_SECRET},
    {.key = "async",
     .doc =
         "true: the member is never a synchronous standby, even in a synchronous database cluster",
     GTM_AT(struct gtm_member, async),
     .type = GTM_T_BOOL,
     .def = "false"},
    /* The table has no default for it, so a group without it keeps its bytes. */
    ENUM("holds", 0, gtm_holds_words, NULL,
         "log: the member is a log voter. It has no database, keeps only the WAL, and confirms "
         "commits as a synchronous standby does; default: database",
         GTM_AT(struct gtm_member, holds)),
    DURATION("delay", 0, 1000, 7 * DAY, NULL,
             "postgresql: the member replays each commit so much later, so that you can undo "
             "a mistake; it is never a synchronous standby, a failover target or a reader",
             GTM_AT(struct gtm_member, delay_ms)),
};
static const struct gtm_table member_table = {.title = "member",
                                              GTM_FIELDS(member_fields),
                                              .pos_offset = offsetof(struct gtm_member, pos),
                                              .check = gtm_check_member};
static const struct gtm_field member_item = OBJECT_ITEM(member_table);

static const struct gtm_field target_fields[] = {
    DURATION("rpo", 0, 0, 30 * DAY, NULL,
             "the recovery point objective: how much written data may be lost",
             GTM_AT(struct gtm_group, rpo_ms), .has_offset = offsetof(struct gtm_group, has_rpo)),
    DURATION("rto", 0, 0, 30 * DAY, NULL,
             "the recovery time objective: how long writes may be unavailable",
             GTM_AT(struct gtm_group, rto_ms), .has_offset = offsetof(struct gtm_group, has_rto)),
};
static const struct gtm_table target_table = {.title = "targets", GTM_FIELDS(target_fields)};

static const struct gtm_field pair_item = {
    .type = GTM_T_LIST, .item = &region_item, .min = 2, .max = 2};
static const struct gtm_field failover_fields[] = {
    ENUM("mode", 0, gtm_failover_mode_words, "approve",
         "who decides on a failover: gtm, or an operator", GTM_AT(struct gtm_group, failover_mode)),
    ENUM("prefer", 0, prefer_words, NULL,
         "which standby takes over: the one with the most data, or one in the primary's region, "
         "which first fetches what it lacks; default: furthest, but same_region with "
         "other_regions: approve or sync.standbys: same_region",
         GTM_AT(struct gtm_group, prefer)),
    ENUM("other_regions", 0, other_regions_words, NULL,
         "approve: a failover leaves the primary's region only when an operator has approved that; "
         "default: allow",
         GTM_AT(struct gtm_group, other_regions)),
    ENUM("on_shutdown", 0, on_shutdown_words, NULL,
         "switchover: gtm moves the primary, in any mode, before its host shuts down or systemd "
         "stops its unit; default: switchover, but stay with the drivers patroni and exec",
         GTM_AT(struct gtm_group, on_shutdown),
         .has_offset = offsetof(struct gtm_group, has_on_shutdown)),
    DURATION("cooldown", 0, 0, 30 * DAY, "1h",
             "how long gtm refuses to repeat an automatic failover that did not help; it ends once "
             "the new primary is healthy after 30s, and does not hold if that one's host is lost",
             GTM_AT(struct gtm_group, cooldown_ms)),
    /* The table has no defaults for these five, so a group without them keeps its bytes. */
    DURATION("after", GTM_F_FRACTION, 1000, DAY, NULL,
             "how long a primary may be silent before it counts as lost; gtm does not wait for "
             "this if the agent reports the primary as stopped; default: 3s",
             GTM_AT(struct gtm_group, after_ms)),
    DURATION("recovery_timeout", GTM_F_FRACTION, 1000, DAY, NULL,
             "how long gtm waits for a primary whose start or crash recovery makes progress; "
             "default: 5m",
             GTM_AT(struct gtm_group, recovery_timeout_ms)),
    DURATION("busy_timeout", GTM_F_FRACTION, 1000, DAY, NULL,
             "how long gtm waits for a Redis primary that its agent sees busy with a command, "
             "or for a new primary that is flooded with logins; default: 30s",
             GTM_AT(struct gtm_group, busy_timeout_ms)),
    DURATION("commit_timeout", GTM_F_FRACTION, 1000, DAY, NULL,
             "how long a primary may accept connections without being able to commit before it "
             "counts as lost; default: 15s",
             GTM_AT(struct gtm_group, commit_timeout_ms)),
    DURATION("slow_commit", GTM_F_FRACTION, 50, 10000, NULL,
             "with mode: auto, gtm moves a primary whose disk or link keeps delaying commits by "
             "this much, if that loses nothing and a standby is much faster; default: a move only "
             "from a disk whose flushes take 1s, and the problem PrimarySlow from 250ms",
             GTM_AT(struct gtm_group, slow_commit_ms)),
    {.key = "strict",
     .doc = "true: no standby is promoted until the old primary is known to have stopped; default: "
            "false for synchronous database clusters; asynchronous ones are always strict, except "
            "for Redis and exec with on_store_loss: promise",
     GTM_AT(struct gtm_group, strict),
     .type = GTM_T_BOOL},
    LIST("pairs", 0, pair_item, 0, 1000,
         "the pairs of regions between which a failover may go, in either direction; default: all. "
         "A failover within one region is always allowed",
         .has_offset = offsetof(struct gtm_group, has_pairs)),
};
static const struct gtm_table failover_table = {.title = "failover", GTM_FIELDS(failover_fields)};

static const struct gtm_field kv_tls_fields[] = {
    FORM("ca", GTM_F_REQUIRED, gtm_form_path,
         "the CA certificates that the members' certificates must chain to"),
    FORM("cert", 0, gtm_form_path, "the client certificate that gtmd presents to members"),
    FORM("key", 0, gtm_form_path, "the certificate's private key"),
};
static const struct gtm_table kv_tls_table = {.title = "tls", GTM_FIELDS(kv_tls_fields)};

static const struct gtm_field prefix_item = {.type = GTM_T_STRING, .min = 1, .max = 256};
static const struct gtm_field kv_fields[] = {
    OBJECT("tls", 0, kv_tls_table, "the TLS files for members with https://"),
    TEXT("user", 0, 128, "the etcd user"),
    {.key = "password",
     .doc = "the file with the user's password, for members that have no password of their own",
     .type = GTM_T_SECRET},
    UINT("quota_mib", 0, 1, 1048576, NULL, "the members' --quota-backend-bytes; default: 2048"),
    LIST("classes", GTM_F_UNIQUE, prefix_item, 0, 7,
         "key prefixes that asynchronous copies get first, the most urgent prefix first"),
    UINT("in_flight", 0, 1, 100, NULL,
         "how many changes may be in transit to a copy at a time; default: 64"),
};
static const struct gtm_table kv_table = {.title = "kv", GTM_FIELDS(kv_fields)};

static const struct gtm_field group_fields[] = {
    NAMED("the database cluster's name", GTM_AT(struct gtm_group, name)),
    ENUM("driver", GTM_F_REQUIRED, gtm_group_driver_words, NULL, "the kind of data store",
         GTM_AT(struct gtm_group, driver)),
    ENUM("mode", GTM_F_REQUIRED, gtm_group_mode_words, NULL,
         "whether a write waits for other members", GTM_AT(struct gtm_group, mode)),
    OBJECT("sync", 0, sync_table, "for mode synchronous: how many standbys must have a write",
           GTM_INLINE),
    LIST("members", GTM_F_REQUIRED | GTM_F_NAMED, member_item, 1, 100,
         "the servers that hold the data", GTM_LIST_AT(struct gtm_group, members, members_count)),
    OBJECT("kv", 0, kv_table, "driver kv: how members are reached, and how copies are fed"),
    OBJECT("targets", 0, target_table,
           "the objectives (RPO and RTO) that a failover is measured against", GTM_INLINE),
    OBJECT("failover", GTM_F_DEFAULTS, failover_table, "when and how the primary is replaced",
           GTM_INLINE),
    ENUM("failback", 0, by_hand_words, "manual",
         "a database cluster fails back only on an operator's command"),
    ENUM("on_store_loss", 0, gtm_store_loss_words, NULL,
         "what the primary does when it cannot reach etcd; default: promise for mode synchronous, "
         "otherwise keep",
         GTM_AT(struct gtm_group, on_store_loss)),
};
const struct gtm_table gtm_group_table = {.title = "group",
                                          GTM_FIELDS(group_fields),
                                          .pos_offset = offsetof(struct gtm_group, pos),
                                          .check = gtm_check_group};
