/* SPDX-License-Identifier: Apache-2.0
 *
 * The trust list: the certificates that etcd trusts, as one PEM text. etcd lets in whatever chains
 * to them, and its own filters by name break the JSON gateway that gtm uses. So the list must not
 * have the cluster's CA, which signs people. It has the host CA (certs_int.h) instead, and the
 * hosts' certificates and issuers from before there was one, so that these need not be replaced.
 *
 * The list is made in the cluster's folder, and reaches a member in its join file or from store
 * secure. A copy in etcd serves members that join from an older file. `ca` is always the cluster's
 * CA. Texts belong to the plan, and errors become its refusals. Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_TRUST_INT_H
#define GTM_CTL_SETUP_TRUST_INT_H

#include "gtm/ctl/setup/folder_int.h"

/* The lines before the list that store secure sends: whom it is for, and each known peer URL. */
#define SETUP_INPUT_HOST   "host: "
#define SETUP_INPUT_MEMBER "member: "
/* With this line, the host prints a line of setup__accepted_line for each of its certificates. */
#define SETUP_INPUT_REPORT "report: certificates\n"
#define SETUP_ACCEPTED     "accepted until: "

/* The list as it should be now, for a folder whose CA has been read. NULL after a refusal.
 * `accepted` is NULL, or gets a setup__accepted_line for each certificate in the folder. */
const char *setup__make_trust(struct setup_plan *plan, const struct setup_folder *folder,
                              struct gtm_buf *accepted);
/* The same for any folder of certificates. `before` is an earlier list or "". */
struct setup_trust_source {
    const char *secrets; /* the path */
    const char *ca, *ca_key, *before, *revoked;
};
const char *setup__list_trust(struct setup_plan *plan, const struct setup_trust_source *source,
                              struct gtm_buf *accepted);
/* The certificates of the text, or NULL unless they are a trust list of this cluster. */
const char *setup__parse_trust(struct setup_plan *plan, const char *text, const char *ca);
/* Whether the file holds a valid certificate of a host, which the CA accepts but the list not. */
bool setup__trust_excludes(struct setup_plan *plan, const char *trust, const char *ca,
                           const char *chain);
/* SETUP_ACCEPTED and the expiry, if the file holds a host's certificate that the list does not shut
 * out; else "". The expiry identifies it, because nodes and agents report nothing else of theirs.
 */
const char *setup__accepted_line(struct setup_plan *plan, const char *trust, const char *ca,
                                 const char *chain);

/* The copy in the etcd at that client URL; "" if there is none, and NULL if etcd does not say. */
const char *setup__fetch_trust(struct setup_plan *plan, const struct setup_tls *tls,
                               const char *url);
/* These return NULL, or why not. The second: whether the port trusts just these certificates. */
const char *setup__store_trust(struct setup_plan *plan, const char *url, const char *trust);
const char *setup__port_trusts(struct setup_plan *plan, const char *url, const char *trust);

/* Revoked hosts (revoke.c). The serial number of the first certificate, or "". */
const char *setup__serial(struct setup_plan *plan, const char *cert);
/* Appends a line for each issuer that the etcd at that client URL knows to be revoked. */
void setup__fetch_revoked(struct setup_plan *plan, const struct setup_tls *tls, const char *url,
                          struct gtm_buf *serials);
/* Adds the steps that give this host's member of etcd a revocation list, unless it has one. The
 * list begins with those lines, and with `crl`, which is PEM or NULL. From then on, gtmd writes it.
 */
void setup__add_revocation_list(struct setup_plan *plan, const char *crl, const char *serials);

/* These concern this host's member of etcd (secure_host.c). The first
 * refuses unless gtm can set what it trusts, and all members are healthy and have a line in
 * `input`. It returns how many there are, with their client URLs. */
size_t setup__check_members(struct setup_plan *plan, const char *input,
                            const struct setup_host *host, const char *ret_voters[SETUP_ETCD_MAX]);
/* Whether both its file and its running process have just these certificates. */
bool setup__member_trusts(struct setup_plan *plan, const struct setup_host *host,
                          const char *wanted);
void setup__add_restart(struct setup_plan *plan, const struct setup_host *host, const char *wanted,
                        const char *const *voters, size_t count);

#endif
