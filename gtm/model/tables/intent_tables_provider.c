/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of a fleet's provider. See gtm/model/schema/schema.h. Only `kind` is stored; providers
 * read the rest from the kept JSON (gtm/providers/provider_int.h).
 */
#include "gtm/model/fleet.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/kubernetes_object.h"
#include "gtm/model/tables/later_fields.h"

#include <string.h>

#define OWN_KEYS 2 /* `kind` and `in`; the others may differ by region */

const char *const gtm_provider_words[GTM_PROVIDER_KINDS] = {"exec", "webhook", "kubernetes", "aws",
                                                            "metric"};
static const struct gtm_table region_table;
static const struct gtm_field region_item = OBJECT_ITEM(region_table);

/* No defaults here: filled in under `in`, they would hide what is written for all regions. */
static const struct gtm_field provider_fields[] = {
    ENUM("kind", GTM_F_REQUIRED, gtm_provider_words, NULL,
         "the kind of provider that carries out the scaling", GTM_AT(struct gtm_fleet, provider)),
    {.key = "in",
     .doc = "the settings that differ in a region, by the region's name",
     .type = GTM_T_MAP,
     .ref = GTM_REF_REGION,
     .item = &region_item,
     .max = GTM_REGIONS_MAX},
    FORM("url", 0, gtm_form_url,
         "webhook: the URL; kubernetes: the API server, instead of the one in the node file"),
    FORM("namespace", 0, gtm_form_name,
         "kubernetes: the namespace; default: that of gtmd's pod, else `default`"),
    TEXT("object", 0, 256,
         "kubernetes: the workload, such as deployments/www or statefulsets/db, default: the "
         "deployment with the scaling target's name; aws: the Auto Scaling group, tag:KEY=VALUE or "
         "the ECS service; exec, webhook: a text that is passed on, default: the scaling target's "
         "name"),
    {.key = "token", .doc = "the file with the token for url", .type = GTM_T_SECRET},
    {.key = "ca",
     .doc = "kubernetes, webhook: the file with the trusted CA certificates for url",
     .type = GTM_T_SECRET},
    FORM("program", 0, gtm_form_program, "exec: the program in exec_dir"),
    TEXT("cluster", 0, 256,
         "aws: the ECS cluster; with it, object is a service and not an Auto Scaling group"),
    FORM("region", 0, gtm_form_name,
         "aws: the AWS region, such as us-east-1; default: from the region's `cloud`"),
};
static const struct gtm_table region_table = {
    .title = "provider in a region",
    .fields = provider_fields + OWN_KEYS,
    .fields_count = sizeof(provider_fields) / sizeof(provider_fields[0]) - OWN_KEYS};

/* For all regions, or in each that `in` names. */
static bool given(const struct gtm_yaml_node *node, const char *key)
{
    const struct gtm_yaml_node *in = gtm_yaml_get(node, "in");
    bool in_each = in && in->first;
    for (const struct gtm_yaml_node *n = in ? in->first : NULL; n; n = n->next)
        in_each = in_each && gtm_yaml_get(n, key);
    return in_each || gtm_yaml_get(node, key);
}

/* Only a warning: any text was taken before there was a provider. */
static void check_workload(struct gtm_parse *p, const struct gtm_yaml_node *settings)
{
    const struct gtm_yaml_node *object = gtm_yaml_get(settings, "object");
    bool stateful;
    if (object && !gtm_kubernetes_object(object->text, &stateful))
        gtm_parse_warn_at(
            p, gtm_place_of(object),
            "provider: 'object' names no workload, so no minimum can be set: write %s",
            GTM_KUBERNETES_OBJECT_FORM);
}

static void check_kubernetes(struct gtm_parse *p, const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *in = gtm_yaml_get(node, "in");
    check_workload(p, node);
    for (const struct gtm_yaml_node *n = in ? in->first : NULL; n; n = n->next)
        check_workload(p, n);
}

static void check_provider(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    static const struct {
        const char *kind, *key;
    } needs[] = {{"exec", "program"}, {"webhook", "url"}, {"aws", "object"}};
    const char *kind = gtm_parse_text(node, "kind", "");
    (void)obj;
    if (strcmp(kind, "kubernetes") == 0)
        check_kubernetes(p, node);
    for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++)
        if (strcmp(kind, needs[i].kind) == 0 && !given(node, needs[i].key))
            gtm_parse_error(p, node, "provider: the kind %s needs '%s'", kind, needs[i].key);
}

const struct gtm_table gtm_provider_table = {
    .title = "provider", GTM_FIELDS(provider_fields), .check = check_provider};
