/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of zones, their dynamic names and the servers they are transferred to and from. See
 * gtm/model/schema/schema.h for what a table drives.
 */
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/identity.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/update.h"

#include <stdio.h>
#include <string.h>

#define SECOND 1000.0
#define DAY    (86400 * SECOND)

static const char *const role_words[] = {"writer", "reader"};
static const char *const reader_steer_words[] = {"nearest"};

/* --- dynamic names --- */

static const struct gtm_field type_item = {.type = GTM_T_FORM, .form = &gtm_form_type};
static const struct gtm_field alpn_item = {.type = GTM_T_STRING, .max = 63};

static const char *const answer_keys[] = {"policy", "group", "alias", NULL};
static const struct gtm_field dynamic_name_fields[] = {
    {.key = "name",
     .doc = "the name, relative to the zone; '@' is the zone itself, '*.x' a wildcard",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_dynamic_name, name),
     .form = &gtm_form_owner},
    {.key = "types",
     .doc = "the record types that are answered dynamically; CNAME must be the only type; default: "
            "A and AAAA",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_dynamic_name, types, types_count),
     .item = &type_item,
     .min = 1,
     .max = GTM_TYPES_MAX},
    {.key = "policy",
     .doc = "the policy that answers",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_dynamic_name, policy),
     .has_offset = offsetof(struct gtm_dynamic_name, has_policy),
     .ref = GTM_REF_POLICY},
    {.key = "group",
     .doc = "the database cluster whose members are the answer",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_dynamic_name, group),
     .has_offset = offsetof(struct gtm_dynamic_name, has_group),
     .ref = GTM_REF_GROUP},
    {.key = "alias",
     .doc =
         "another name in the zones served here, whose A and AAAA records this name gets: relative "
         "to this zone, or absolute with a final dot; unlike a CNAME, an alias is allowed at '@'",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_dynamic_name, alias),
     .form = &gtm_form_alias},
    {.key = "port",
     .doc = "SRV, HTTPS, SVCB: the service's port; SRV needs it",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_dynamic_name, service_port),
     .min = 1,
     .max = 65535},
    {.key = "priority",
     .doc = "SRV, HTTPS, SVCB: the lowest is tried first; default 1",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_dynamic_name, service_priority),
     .max = 65535},
    {.key = "alpn",
     .doc = "HTTPS, SVCB: the supported protocols, such as h2 and h3",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_dynamic_name, alpn, alpn_count),
     .item = &alpn_item,
     .min = 1,
     .max = 8},
    {.key = "role",
     .doc = "with group: answer with the primary (writer), or with the members that can be read "
            "(reader)",
     .type = GTM_T_ENUM,
     GTM_WORDS(role_words)},
    {.key = "max_lag",
     .doc = "with role: reader, members that are further behind than this are left out; if all "
            "are, the primary is the answer; 0s sets no limit",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_dynamic_name, max_lag_ms),
     .max = DAY,
     .def = "1m"},
    {.key = "steer",
     .doc = "with role: reader, a client gets the standbys in its own region, or else those in the "
            "nearest region that has any. Its region follows from the regions' `networks`, or else "
            "from GeoIP and their `location`; default: every client gets all standbys",
     .type = GTM_T_ENUM,
     GTM_WORDS(reader_steer_words)},
    {.key = "ttl",
     .doc = "how long resolvers may cache an answer; default: the policy's TTL, or 1s for a "
            "database cluster",
     .type = GTM_T_DURATION,
     .flags = GTM_F_SECONDS,
     GTM_AT(struct gtm_dynamic_name, ttl_s),
     .has_offset = offsetof(struct gtm_dynamic_name, has_ttl),
     .max = GTM_TTL_MAX_S * SECOND},
};
static const struct gtm_table dynamic_name_table = {.title = "name",
                                                    GTM_FIELDS(dynamic_name_fields),
                                                    .pos_offset =
                                                        offsetof(struct gtm_dynamic_name, pos),
                                                    .one_of = answer_keys,
                                                    .check = gtm_check_dynamic_name};
static const struct gtm_field dynamic_name_item = {.type = GTM_T_OBJECT,
                                                   .table = &dynamic_name_table};

/* --- other servers --- */

static const struct gtm_field peer_fields[] = {
    {.key = "address",
     .doc = "the server's address",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_zone_peer, address),
     .form = &gtm_form_address},
    {.key = "port",
     .doc = "the server's port",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_zone_peer, port),
     .min = 1,
     .max = 65535,
     .def = "53"},
    {.key = "key",
     .doc = "the TSIG key that signs the messages exchanged with the server",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_zone_peer, key),
     .has_offset = offsetof(struct gtm_zone_peer, has_key),
     .ref = GTM_REF_KEY},
};
static const struct gtm_table peer_table = {.title = "server",
                                            GTM_FIELDS(peer_fields),
                                            .pos_offset = offsetof(struct gtm_zone_peer, pos),
                                            .check = gtm_check_zone_peer};
static const struct gtm_field peer_item = {.type = GTM_T_OBJECT, .table = &peer_table};

static const struct gtm_field network_item = {.type = GTM_T_FORM, .form = &gtm_form_network};
static const struct gtm_field transfer_fields[] = {
    {.key = "networks",
     .doc = "allow transfers only from these networks; default: from anywhere",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_transfer_rule, networks, networks_count),
     .item = &network_item,
     .min = 1,
     .max = 1000},
    {.key = "key",
     .doc = "allow only transfers that are signed with this key; default: with any key or none",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_transfer_rule, key),
     .has_offset = offsetof(struct gtm_transfer_rule, has_key),
     .ref = GTM_REF_KEY},
};
static const struct gtm_table transfer_table = {.title = "transfer rule",
                                                GTM_FIELDS(transfer_fields),
                                                .pos_offset =
                                                    offsetof(struct gtm_transfer_rule, pos),
                                                .check = gtm_check_transfer_rule};
static const struct gtm_field transfer_item = {.type = GTM_T_OBJECT, .table = &transfer_table};

/* --- updates --- */

static void check_update_rule(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    const struct gtm_yaml_node *name = gtm_yaml_get(node, "operator");
    const struct gtm_yaml_node *networks = gtm_yaml_get(node, "networks");
    struct gtm_identity identity;
    char uri[GTM_NAME_MAX + 32];
    (void)obj;
    if (!name)
        return;
    if (networks)
        gtm_parse_key_error(p, networks, "update rule: 'networks' is only used with a key");
    snprintf(uri, sizeof(uri), "gtm:user/operator/%s", name->text);
    if (strcmp(name->text, "*") != 0 &&
        gtm_identity_parse(uri, &identity, &(struct gtm_error){0}) != GTM_OK)
        gtm_parse_error(p, name,
                        "update rule: 'operator' needs the NAME of gtm:user/operator/NAME, or '*' "
                        "for all, not '%s'",
                        name->text);
}

static const char *const updater_keys[] = {"key", "operator", NULL};
static const struct gtm_field update_name_item = {
    .type = GTM_T_FORM, .size = sizeof(char *), .form = &gtm_form_owners};
static const struct gtm_field update_type_item = {.type = GTM_T_FORM, .form = &gtm_form_query_type};
static const struct gtm_field update_fields[] = {
    {.key = "key",
     .doc = "the TSIG key that signs DNS updates; the key's name is the owner of the records that "
            "it adds",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_update_rule, key),
     .ref = GTM_REF_KEY},
    {.key = "operator",
     .doc = "instead of a key: the user who may write through the API with the role operator, by "
            "the name in the certificate; '*' for every operator",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_update_rule, operator_name),
     .min = 1,
     .max = GTM_NAME_MAX},
    {.key = "names",
     .doc = "the names that may be changed, relative to the zone: www, '@', '*.k8s' for all names "
            "below k8s, '_acme-challenge.*' for all names that begin with that label; default: any",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_update_rule, names, names_count),
     .item = &update_name_item,
     .min = 1,
     .max = GTM_UPDATE_NAMES_MAX},
    {.key = "types",
     .doc = "the record types that may be changed; default: any",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_update_rule, types, types_count),
     .item = &update_type_item,
     .min = 1,
     .max = 32},
    {.key = "networks",
     .doc = "only with a key: allow updates only from these networks; default: from anywhere",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_update_rule, networks, networks_count),
     .item = &network_item,
     .min = 1,
     .max = 1000},
};
static const struct gtm_table update_table = {.title = "update rule",
                                              GTM_FIELDS(update_fields),
                                              .pos_offset = offsetof(struct gtm_update_rule, pos),
                                              .one_of = updater_keys,
                                              .check = check_update_rule};
static const struct gtm_field update_item = {.type = GTM_T_OBJECT, .table = &update_table};

/* --- DNSSEC --- */

static const char *const dnssec_mode_words[] = {"sign", "keep"};
static const char *const denial_words[] = {"nsec", "nsec3"};
static const struct gtm_field signer_item = {
    .type = GTM_T_FORM, .size = sizeof(char *), .form = &gtm_form_path};
static const struct gtm_field dnssec_fields[] = {
    {.key = "sign",
     .doc = "true: answers carry DNSSEC signatures; create the keys with gtmctl zone sign",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_dnssec, sign),
     .def = "true"},
    {.key = "mode",
     .doc = "sign: gtm signs the whole zone; keep: the zone is already signed, and gtm signs only "
            "its dynamic names",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_dnssec, mode),
     GTM_WORDS(dnssec_mode_words),
     .def = "sign"},
    {.key = "denial",
     .doc = "how gtm proves that a name does not exist; nsec lets anyone list the zone's names",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_dnssec, denial),
     GTM_WORDS(denial_words),
     .def = "nsec"},
    {.key = "other_signers",
     .doc = "files with the DNSKEY records of other providers that serve the zone, relative to the "
            "folder of this file",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     GTM_LIST_AT(struct gtm_dnssec, other_signers, other_signers_count),
     .item = &signer_item,
     .max = 4},
};
static const struct gtm_table dnssec_table = {.title = "dnssec", GTM_FIELDS(dnssec_fields)};

/* --- zones --- */

static const char *const source_keys[] = {"file", "primaries", NULL};
static const struct gtm_field zone_fields[] = {
    {.key = "name",
     .doc =
         "the zone's domain name; escape blanks and \"();@$ as in zone files, such as \\032 or \\@",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_zone_conf, name),
     .form = &gtm_form_zone_name},
    {.key = "file",
     .doc = "the zone file, relative to the folder of this file",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_zone_conf, file),
     .form = &gtm_form_path},
    {.key = "primaries",
     .doc = "instead of a file: the servers that the zone is transferred from; gtm uses the first "
            "that answers",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     GTM_LIST_AT(struct gtm_zone_conf, primaries, primaries_count),
     .item = &peer_item,
     .min = 1,
     .max = GTM_ZONE_PEERS_MAX},
    {.key = "secondaries",
     .doc = "the servers that are notified of changes and may transfer the zone",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     GTM_LIST_AT(struct gtm_zone_conf, secondaries, secondaries_count),
     .item = &peer_item,
     .max = GTM_ZONE_PEERS_MAX},
    {.key = "transfer",
     .doc = "who else may transfer the zone; default: nobody",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     GTM_LIST_AT(struct gtm_zone_conf, transfer, transfer_count),
     .item = &transfer_item,
     .max = GTM_ZONE_PEERS_MAX},
    {.key = "secondaries_follow",
     .doc =
         "true: gtm raises the serial and sends NOTIFY when the answer of a dynamic name changes, "
         "so that secondaries follow health checks; default: true for a zone with file and "
         "secondaries, unless it comes signed",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_zone_conf, secondaries_follow),
     .has_offset = offsetof(struct gtm_zone_conf, has_secondaries_follow)},
    {.key = "updates",
     .doc = "who may write records: keys through DNS updates (RFC 2136), and operators through the "
            "API; a rule without names and types also lets its key transfer the zone; default: "
            "neither",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     GTM_LIST_AT(struct gtm_zone_conf, updates, updates_count),
     .item = &update_item,
     .max = GTM_UPDATE_RULES_MAX},
    {.key = "dnssec",
     .doc = "how the zone is signed with DNSSEC; default: unsigned",
     .type = GTM_T_OBJECT,
     GTM_AT(struct gtm_zone_conf, dnssec),
     .table = &dnssec_table},
    {.key = "names",
     .doc =
         "the dynamic names, which are answered by a policy, by a database cluster or as an alias",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_zone_conf, names, names_count),
     .item = &dynamic_name_item,
     .max = GTM_NAMES_MAX},
};
const struct gtm_table gtm_zone_table = {.title = "zone",
                                         GTM_FIELDS(zone_fields),
                                         .pos_offset = offsetof(struct gtm_zone_conf, pos),
                                         .one_of = source_keys,
                                         .check = gtm_check_zone};
