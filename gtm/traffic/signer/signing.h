/* SPDX-License-Identifier: Apache-2.0
 *
 * The zones of one compiled intent, signed before anybody is answered from them:
 *
 *     new ► while (due) work ► findings ► offer ► (the publisher installs) ► in_force
 *
 * What is unchanged costs nothing. Control thread, but for gtm_signing_work and gtm_signing_check.
 */
#ifndef GTM_TRAFFIC_SIGNER_SIGNING_H
#define GTM_TRAFFIC_SIGNER_SIGNING_H

#include "gtm/traffic/publish/publish.h"

struct gtm_signer;
struct gtm_signing;

enum gtm_signing_for {
    GTM_SIGNING_START = 0, /* nothing is in force: a zone that cannot be signed stops nothing */
    GTM_SIGNING_CHANGE,    /* such a zone is an error */
    GTM_SIGNING_ORDER,     /* so is one that would lose the signatures that resolvers expect */
    GTM_SIGNING_DRY,       /* the same findings, and nothing is signed */
    GTM_SIGNING_CANARY     /* as a change, for gtm_signing_tried */
};

/* For gtm_compile_opts.signed_zones: those of the intent whose keys are in use; without `all`, only
 * if they lack `dnssec`. A new map, whose values are static; NULL: there are none, or no memory.
 */
struct gtm_map *gtm_signer_in_use(const struct gtm_signer *signer, const struct gtm_intent *intent,
                                  bool all);

/* Takes a reference on compiled. One at a time. NULL: out of memory. */
struct gtm_signing *gtm_signing_new(struct gtm_signer *signer, struct gtm_compiled *compiled,
                                    enum gtm_signing_for purpose);
void gtm_signing_free(struct gtm_signing *signing); /* NULL is fine */
/* Is there work? Again after each round, for keys may have moved on meanwhile. states: those in
 * force, or NULL. */
bool gtm_signing_due(struct gtm_signing *signing, const struct gtm_states *states);
void gtm_signing_work(struct gtm_signing *signing); /* helper thread; up to minutes */
/* Also during the work: a zone has changed again, so a node without keys stops waiting for
 * signatures that the others have replaced. Afterwards: does it lack some for that? */
void gtm_signing_outdated(struct gtm_signing *signing);
bool gtm_signing_gave_up(const struct gtm_signing *signing);
/* Once nothing is due, for a start, which may have an earlier text
 * (gtm/traffic/publish/accepted.h): would a node that runs refuse this zone? */
bool gtm_signing_would_refuse(const struct gtm_signing *signing, size_t zone,
                              struct gtm_error *why);
/* Once nothing is due. With an error among them it may not come into force. */
void gtm_signing_findings(struct gtm_signing *signing, struct gtm_diags *diags);
/* Is one of these errors about the intent's zone? */
bool gtm_signing_refuses(const struct gtm_signing *signing, size_t zone);

/* For gtm_publisher_signed and gtm_preview_new: by zone, borrowed until the loop goes on. */
struct dns_signed *const *gtm_signing_offer(struct gtm_signing *signing);
/* The signer's publisher has installed it: it is kept signed from now on. Still to be freed. */
void gtm_signing_in_force(struct gtm_signing *signing);
/* The same for a canary's preview, until gtm_signer_untried, which comes before the preview is
 * freed. changed: its view is to be made again. */
void gtm_signing_tried(struct gtm_signing *signing, struct gtm_preview *preview,
                       void (*changed)(void *ctx), void *ctx);
void gtm_signer_untried(struct gtm_signer *signer); /* NULL is fine */

/* The findings of a dry run where there are no keys and no signer. Any thread; takes long. */
void gtm_signing_check(struct gtm_compiled *compiled, struct gtm_diags *diags);
/* The same for a zone by itself, whose dynamic names count as answering nothing. */
void gtm_signing_check_zone(struct dns_zone *zone, const struct gtm_dnssec *conf,
                            struct gtm_diags *diags);

#endif
