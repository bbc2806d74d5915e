/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl export route53: the health checks and records with which Route 53 follows a policy.
 *
 *     policy ► route53_plan.c: checks and records as Route 53's API has them ► route53_print.c
 *
 * Each endpoint gets a calculated check, which is healthy while Route 53's own check of the
 * endpoint passes and neither of two gtm nodes says keep-out. So Route 53 keeps failing over by
 * itself when all of gtm is dead. Pure, but for the command; one thread.
 */
#ifndef GTM_CTL_ZONES_ROUTE53_H
#define GTM_CTL_ZONES_ROUTE53_H

#include "gtm/base/buf.h"
#include "gtm/ctl/ctl.h"
#include "gtm/model/intent.h"

/* A gtm node's status.listen, as Route 53's checkers reach it. */
struct route53_node {
    char region[GTM_NAME_MAX + 1];
    char host[256];
    bool is_address;
    unsigned port;
};
/* "REGION=HOST:PORT"; false if the text is not of that form. */
bool route53_node_parse(const char *text, struct route53_node *ret);

/* Returns a new object, or NULL with err if Route 53 cannot do what the policy does:
 *
 *     {"policy": NAME, "name": DNS NAME, "warnings": [TEXT],
 *      "checks": [{"name": NAME, "config": HealthCheckConfig}], "records": [ResourceRecordSet]}
 *
 * The members ChildHealthChecks and HealthCheckId hold indexes into "checks". In place of a
 * ResourcePath that follows the token, there is a member TokenPath. */
struct gtm_json *route53_plan(const struct gtm_intent *intent, const struct gtm_policy *policy,
                              const struct route53_node *nodes, size_t count,
                              struct gtm_error *err);

/* A shell script for the AWS CLI, and a file for Terraform or OpenTofu. */
void route53_print_shell(const struct gtm_json *plan, struct gtm_buf *out);
void route53_print_terraform(const struct gtm_json *plan, struct gtm_buf *out);

int ctl_export_route53(struct ctl *ctl);

#endif
