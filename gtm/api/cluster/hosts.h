/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes for the cluster's hosts and people. See deploy/openapi.yaml. The control thread.
 */
#ifndef GTM_API_CLUSTER_HOSTS_H
#define GTM_API_CLUSTER_HOSTS_H

#include "gtm/api/api.h"
#include "gtm/coord/docs.h"

/* The rows of GET /hosts, as a new array. */
struct gtm_json *gtm_api_hosts(const struct gtm_api_parts *parts);
/* Appends the API addresses that removed and readdressed hosts have had, and that no host has. */
void gtm_api_former_servers(const struct gtm_api_parts *parts, struct gtm_json *list);
void gtm_api_get_hosts(struct gtm_api_req *req);
void gtm_api_put_host(struct gtm_api_req *req);
void gtm_api_post_host_remove(struct gtm_api_req *req);
void gtm_api_post_host_issuers(struct gtm_api_req *req);
void gtm_api_post_audit_trust(struct gtm_api_req *req);

void gtm_api_get_people(struct gtm_api_req *req);
void gtm_api_post_person_certificate(struct gtm_api_req *req);
void gtm_api_post_person_revoke(struct gtm_api_req *req);
void gtm_api_post_person_reinstate(struct gtm_api_req *req);
void gtm_api_post_person_reset(struct gtm_api_req *req);

/* --- what these routes share (write_document.c) --- */

/* Reads dryRun and a body with these members, among them "reason". NULL: the request was answered.
 * The caller frees the body. */
struct gtm_json *gtm_api_read_change(struct gtm_api_req *req, const char *members,
                                     bool *ret_dry_run);
struct gtm_api_change {
    struct gtm_doc_write write; /* its key is the subject in the audit chain */
    const char *verb, *reason;
    const char *before, *after; /* for the audit chain; or NULL */
    const char *kind;           /* of the answer */
    struct gtm_json *item;      /* the answer; taken */
    bool dry_run;
    /* After a conflict, the handler is called once more. Not for a person's document, where the
     * change that came first may have ended the caller's access. */
    bool repeats;
};
/* Commits the change with an entry of the audit chain, and then answers. */
void gtm_api_write_document(struct gtm_api_req *req, const struct gtm_api_change *change);

#endif
