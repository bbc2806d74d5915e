/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of the node file's section `aws`. See node.h for what the settings mean.
 */
#include "gtm/model/tables/login_fields.h"
#include "gtm/model/tables/node_tables.h"

#include <string.h>

static const char *const role_words[] = {"pod", "task"};
static const struct gtm_field argument_item = {.type = GTM_T_STRING, .size = sizeof(char *)};
static const struct gtm_field credentials_fields[] = {
    ENUM("role", 0, role_words, NULL,
         "the IAM role of gtmd's pod (IRSA or EKS Pod Identity) or of its ECS task",
         GTM_AT(struct gtm_node, aws.role), .has_offset = offsetof(struct gtm_node, aws.has_role)),
    NODE_TEXT("file", 0, aws.file, gtm_form_path, NULL,
              "a credentials file in the format of the AWS CLI; it is read for each call"),
    NODE_TEXT("program", 0, aws.program, gtm_form_path, NULL,
              "the path of a program that prints credentials as a credential_process does"),
    {.key = "args",
     .doc = "the program's arguments",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_node, aws.args, aws.args_count),
     .item = &argument_item,
     .max = 64},
};

static void check_credentials(struct gtm_parse *p, const struct gtm_yaml_node *section, void *obj)
{
    const struct gtm_yaml_node *args = gtm_yaml_get(section, "args");
    (void)obj;
    if (args && !gtm_yaml_get(section, "program"))
        gtm_parse_error(p, args, "'args' needs 'program'");
}

static const char *const sources[] = {"file", "program", "role", NULL};
static const struct gtm_table credentials_table = {.title = "aws.credentials",
                                                   GTM_FIELDS(credentials_fields),
                                                   .one_of = sources,
                                                   .check = check_credentials};

/* Of the section, and of an entry of `endpoints`. */
static void check_address(struct gtm_parse *p, const struct gtm_yaml_node *map, void *obj)
{
    const struct gtm_yaml_node *url =
        gtm_yaml_get(map, gtm_yaml_get(map, "url") ? "url" : "endpoint");
    (void)obj;
    if (url && strpbrk(url->text, "?#@"))
        gtm_parse_error(p, url, "'%s' is an address without a user or parameters", url->key);
}

const char *const gtm_aws_service_words[] = {
    "application-autoscaling", "autoscaling", "ec2", "ecs", "monitoring", "servicequotas", "sts"};
#define IN_ENDPOINT(member) GTM_AT(struct gtm_node_aws_endpoint, member)
static const struct gtm_field endpoint_fields[] = {
    ENUM("service", GTM_F_REQUIRED, gtm_aws_service_words, NULL,
         "the service; CloudWatch is `monitoring`", IN_ENDPOINT(service)),
    FORM("region", 0, gtm_form_aws_region, "the AWS region; default: every region",
         IN_ENDPOINT(region)),
    FORM("url", GTM_F_REQUIRED, gtm_form_url, "the service's URL", IN_ENDPOINT(url)),
};
static const struct gtm_table endpoint_table = {
    .title = "aws.endpoints", GTM_FIELDS(endpoint_fields), .check = check_address};
static const struct gtm_field endpoint_item = OBJECT_ITEM(endpoint_table);

static const struct gtm_field fields[] = {
    SECTION("credentials", GTM_F_REQUIRED, credentials_table,
            "where the credentials come from; gtm looks nowhere else"),
    {.key = "profile",
     .doc = "the profile in the credentials file, `default` unless given; a program gets it as "
            "AWS_PROFILE",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_node, aws.profile),
     .min = 1,
     .max = 64},
    NODE_TEXT("endpoint", 0, aws.endpoint, gtm_form_url, NULL,
              "one URL for all services and regions, instead of AWS's own"),
    LIST("endpoints", 0, endpoint_item, 1, 256,
         "URLs of single services, such as VPC or FIPS endpoints; the first match is used, and "
         "takes precedence over `endpoint`",
         GTM_LIST_AT(struct gtm_node, aws.endpoints, aws.endpoints_count)),
};

const struct gtm_table gtm_node_aws_table = {
    .title = "aws", GTM_FIELDS(fields), .check = check_address};
