/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for the cluster's hosts and people. Each returns an exit code, and has said why if
 * that is not CTL_OK. One thread.
 */
#ifndef GTM_CTL_CLUSTER_CMD_HOST_H
#define GTM_CTL_CLUSTER_CMD_HOST_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

int ctl_host_export(struct ctl *ctl);
int ctl_host_add(struct ctl *ctl);
int ctl_host_replace(struct ctl *ctl);
int ctl_host_readdress(struct ctl *ctl);
int ctl_host_remove(struct ctl *ctl);
int ctl_region_retire(struct ctl *ctl);

/* Gets the API's HostList, which is the caller's. Unless it is a dry run, the cluster first gets
 * the hosts that only the folder knows. */
int ctl_list_hosts(struct ctl *ctl, struct gtm_json **ret);
/* Gives the cluster an entry of hosts.json, which is taken. */
int ctl_describe_host(struct ctl *ctl, struct gtm_json *entry);
/* The same for an invited host, whose name must be free. `replaces` is a host's name, or NULL. */
struct setup_host;
int ctl_list_new_host(struct ctl *ctl, const struct setup_host *host, const char *replaces);

int ctl_user_add(struct ctl *ctl);
int ctl_user_revoke(struct ctl *ctl);
/* For the end of a rotation of the CA: ends all listed certificates, which a thief may have got
 * with the old CA, and admits the name admin, which the new folder uses. Needs the role breakglass.
 */
int ctl_reset_people(struct ctl *ctl);
int ctl_user_renew(struct ctl *ctl);
int ctl_context_import(struct ctl *ctl);

/* Tells the cluster these issuers of a host, and takes `serials`. Unless `only` is NULL, all but
 * that one are revoked. A node that is too old for this fails the call only if it is `needed`. */
int ctl_name_issuers(struct ctl *ctl, const char *host, struct gtm_json *serials, const char *only,
                     bool needed);
/* Adds the entry of cert rotate or store secure to the audit chain. `before` may be NULL. */
int ctl_audit_trust(struct ctl *ctl, const char *verb, const char *before, const char *after);

#endif
