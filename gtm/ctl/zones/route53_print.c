/* SPDX-License-Identifier: Apache-2.0
 *
 * A plan for Route 53 as a shell script or for Terraform. Neither holds the token or the zone's id:
 * both are variables. See route53.h.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/zones/route53.h"

#include <inttypes.h>
#include <string.h>

static bool is_key(const struct gtm_json *value, const char *key)
{
    return strcmp(gtm_json_key(value), key) == 0;
}

static bool is_check_id(const struct gtm_json *value)
{
    return is_key(value, "HealthCheckId") || is_key(value, "ChildHealthChecks");
}

/* ---- the AWS CLI ---- */

static const char shell_head[] =
    "#\n"
    "# Set ZONE_ID to the hosted zone's id, and GTM_STATUS_TOKEN to a token from status.token.\n"
    "# It is safe to run this script again. If you have deleted its health checks, set REFERENCE "
    "to\n"
    "# a new word first, because Route 53 remembers the old one for some days.\n"
    "set -eu\n"
    ": \"${ZONE_ID:?is not set}\" \"${GTM_STATUS_TOKEN:?is not set}\"\n"
    "\n"
    "# check NAME CONFIG creates a health check unless it exists, and prints its id.\n"
    "check() {\n"
    "    sum=$(printf '%s' \"$1 $2\" | cksum | tr ' ' -)\n"
    "    id=$(aws route53 create-health-check --caller-reference \"${REFERENCE:-gtm}-$sum\" \\\n"
    "        --health-check-config \"$2\" --query HealthCheck.Id --output text) &&\n"
    "        aws route53 change-tags-for-resource --resource-type healthcheck --resource-id "
    "\"$id\" "
    "\\\n"
    "            --add-tags \"Key=Name,Value=$1\" >&2 &&\n"
    "        echo \"$id\"\n"
    "}\n\n";

/* Appends a member of a JSON object, for a place between single quotes. */
static void add_shell_member(struct gtm_buf *out, const struct gtm_json *member)
{
    const struct gtm_json *child = gtm_json_first(member);
    if (is_key(member, "TokenPath")) { /* it holds only names */
        gtm_buf_addf(out, "\"ResourcePath\":\"/'\"$GTM_STATUS_TOKEN\"'%s\"",
                     gtm_json_as_str(member));
        return;
    }
    gtm_buf_addf(out, "\"%s\":", gtm_json_key(member));
    if (is_check_id(member) && !child) {
        gtm_buf_addf(out, "\"'\"$check%" PRId64 "\"'\"", gtm_json_as_i64(member, 0));
    } else if (is_check_id(member)) {
        for (const char *before = "["; child; child = gtm_json_next(child), before = ",")
            gtm_buf_addf(out, "%s\"'\"$check%" PRId64 "\"'\"", before, gtm_json_as_i64(child, 0));
        gtm_buf_addc(out, ']');
    } else {
        char *text = gtm_json_print(member, false);
        out->failed |= !text;
        for (const char *c = text; c && *c; c++)
            gtm_buf_add(out, *c == '\'' ? "'\\''" : c, *c == '\'' ? 4 : 1);
        gtm_free(text);
    }
}

static void add_shell_object(struct gtm_buf *out, const struct gtm_json *object)
{
    EACH_ITEM(m, object) {
        gtm_buf_addc(out, m == gtm_json_first(object) ? '{' : ',');
        add_shell_member(out, m);
    }
    gtm_buf_addc(out, '}');
}

void route53_print_shell(const struct gtm_json *plan, struct gtm_buf *out)
{
    const struct gtm_json *one = gtm_json_first(gtm_json_get(plan, "checks"));
    gtm_buf_addf(out, "#!/bin/sh\n# Makes Route 53 follow gtm's policy %s for %s.\n%s",
                 ctl_text(plan, "policy"), ctl_text(plan, "name"), shell_head);
    for (size_t i = 0; one; one = gtm_json_next(one), i++) {
        gtm_buf_addf(out, "check%zu=$(check %s '", i, ctl_text(one, "name"));
        add_shell_object(out, gtm_json_get(one, "config"));
        gtm_buf_adds(out, "')\n");
    }
    gtm_buf_adds(out,
                 "\n# A new inverted check counts as unhealthy until Route 53 has results for it.\n"
                 "sleep \"${SETTLE_SECONDS:-60}\"\n\n"
                 "aws route53 change-resource-record-sets --hosted-zone-id \"$ZONE_ID\" "
                 "--change-batch '{\"Changes\":[\n");
    for (one = gtm_json_first(gtm_json_get(plan, "records")); one; one = gtm_json_next(one)) {
        gtm_buf_adds(out, "    {\"Action\":\"UPSERT\",\"ResourceRecordSet\":");
        add_shell_object(out, one);
        gtm_buf_adds(out, gtm_json_next(one) ? "},\n" : "}\n");
    }
    gtm_buf_adds(out, "]}'\n");
}

/* ---- Terraform ---- */

/* The arguments of the provider hashicorp/aws, by the API's names. One with a block stands alone in
 * it. */
static const struct {
    const char *api, *name, *block;
} arguments[] = {
    {"Type", "type", NULL},
    {"IPAddress", "ip_address", NULL},
    {"FullyQualifiedDomainName", "fqdn", NULL},
    {"Port", "port", NULL},
    {"RequestInterval", "request_interval", NULL},
    {"FailureThreshold", "failure_threshold", NULL},
    {"ResourcePath", "resource_path", NULL},
    {"TokenPath", "resource_path", NULL},
    {"SearchString", "search_string", NULL},
    {"EnableSNI", "enable_sni", NULL},
    {"Inverted", "invert_healthcheck", NULL},
    {"HealthThreshold", "child_health_threshold", NULL},
    {"ChildHealthChecks", "child_healthchecks", NULL},
    {"Name", "name", NULL},
    {"SetIdentifier", "set_identifier", NULL},
    {"TTL", "ttl", NULL},
    {"ResourceRecords", "records", NULL},
    {"HealthCheckId", "health_check_id", NULL},
    {"MultiValueAnswer", "multivalue_answer_routing_policy", NULL},
    {"Region", "region", "latency_routing_policy"},
    {"Failover", "type", "failover_routing_policy"},
    {"Weight", "weight", "weighted_routing_policy"},
};

/* Terraform's names take no dots. gtm's have no capitals, so different names stay different. */
static void add_label(struct gtm_buf *out, const char *name)
{
    for (; *name; name++)
        gtm_buf_add(out, *name == '.' ? "DOT" : name, *name == '.' ? 3 : 1);
}

/* Terraform would expand ${ and %{, and lacks JSON's escapes \b and \f. */
static void add_string(struct gtm_buf *out, const char *text)
{
    gtm_buf_addc(out, '"');
    for (; *text; text++) {
        if ((unsigned char)*text < ' ' || *text == '"' || *text == '\\')
            gtm_buf_addf(out, "\\u%04x", (unsigned)*text);
        else if ((*text == '$' || *text == '%') && text[1] == '{')
            gtm_buf_addf(out, "%c%c", *text, *text);
        else
            gtm_buf_addc(out, *text);
    }
    gtm_buf_addc(out, '"');
}

static void add_variable(struct gtm_buf *out, const struct gtm_json *plan, const char *what)
{
    gtm_buf_adds(out, "gtm_");
    add_label(out, ctl_text(plan, "policy"));
    gtm_buf_addf(out, "_%s", what);
}

static void add_check_id(struct gtm_buf *out, const struct gtm_json *plan, int64_t index)
{
    const struct gtm_json *check = gtm_json_first(gtm_json_get(plan, "checks"));
    for (; check && index > 0; index--)
        check = gtm_json_next(check);
    gtm_buf_adds(out, "aws_route53_health_check.");
    add_label(out, ctl_text(check, "name"));
    gtm_buf_adds(out, ".id");
}

static void add_value(struct gtm_buf *out, const struct gtm_json *plan,
                      const struct gtm_json *value)
{
    const struct gtm_json *child = gtm_json_first(value);
    if (is_key(value, "TokenPath")) {
        gtm_buf_adds(out, "\"/${var.");
        add_variable(out, plan, "token");
        gtm_buf_addf(out, "}%s\"", gtm_json_as_str(value));
    } else if (child) {
        for (const char *before = "["; child; child = gtm_json_next(child), before = ", ") {
            gtm_buf_adds(out, before);
            if (is_check_id(value))
                add_check_id(out, plan, gtm_json_as_i64(child, 0));
            else
                add_string(out, ctl_text(child, "Value"));
        }
        gtm_buf_addc(out, ']');
    } else if (is_check_id(value)) {
        add_check_id(out, plan, gtm_json_as_i64(value, 0));
    } else if (gtm_json_as_str(value)) {
        add_string(out, gtm_json_as_str(value));
    } else if (gtm_json_as_bool(value, false)) {
        gtm_buf_adds(out, "true");
    } else {
        gtm_buf_add_i64(out, gtm_json_as_i64(value, 0));
    }
}

static void add_arguments(struct gtm_buf *out, const struct gtm_json *plan,
                          const struct gtm_json *object)
{
    const struct gtm_json *at = gtm_json_pointer(object, "/GeoProximityLocation/Coordinates");
    for (size_t i = 0; i < sizeof(arguments) / sizeof(arguments[0]); i++) {
        const struct gtm_json *value = gtm_json_get(object, arguments[i].api);
        if (!value)
            continue;
        if (arguments[i].block)
            gtm_buf_addf(out, "  %s {\n  ", arguments[i].block);
        gtm_buf_addf(out, "  %s = ", arguments[i].name);
        add_value(out, plan, value);
        gtm_buf_adds(out, arguments[i].block ? "\n  }\n" : "\n");
    }
    if (at)
        gtm_buf_addf(out,
                     "  geoproximity_routing_policy {\n    coordinates {\n      latitude = \"%s\"\n"
                     "      longitude = \"%s\"\n    }\n  }\n",
                     ctl_text(at, "Latitude"), ctl_text(at, "Longitude"));
    gtm_buf_adds(out, "}\n");
}

void route53_print_terraform(const struct gtm_json *plan, struct gtm_buf *out)
{
    const char *policy = ctl_text(plan, "policy");
    const struct gtm_json *one = gtm_json_first(gtm_json_get(plan, "checks"));
    gtm_buf_addf(
        out,
        "# Makes Route 53 follow gtm's policy %s for %s.\n"
        "# A new inverted check counts as unhealthy until Route 53 has results for it. If the "
        "name\n# has users, apply the health checks first, and the records a minute later.\n"
        "\nvariable \"",
        policy, ctl_text(plan, "name"));
    add_variable(out, plan, "zone_id\" {\n  type = string\n}\n\nvariable \"");
    add_variable(out, plan, "token\" {\n  type = string\n  sensitive = true\n}\n");
    for (; one; one = gtm_json_next(one)) {
        gtm_buf_adds(out, "\nresource \"aws_route53_health_check\" \"");
        add_label(out, ctl_text(one, "name"));
        gtm_buf_addf(out, "\" {\n  tags = { Name = \"%s\" }\n", ctl_text(one, "name"));
        add_arguments(out, plan, gtm_json_get(one, "config"));
    }
    for (one = gtm_json_first(gtm_json_get(plan, "records")); one; one = gtm_json_next(one)) {
        gtm_buf_adds(out, "\nresource \"aws_route53_record\" \"gtm-");
        add_label(out, policy);
        gtm_buf_addc(out, '-');
        add_label(out, ctl_text(one, "SetIdentifier"));
        gtm_buf_addf(out, "-%s\" {\n  zone_id = var.", ctl_text(one, "Type"));
        add_variable(out, plan, "zone_id\n");
        add_arguments(out, plan, one);
    }
}
