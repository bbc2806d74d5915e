/* SPDX-License-Identifier: Apache-2.0
 *
 * What gtmctl diff and apply do for a pipeline (deploy/docs/guides/gitops.md): the plan as a file,
 * and whether an apply would undo revisions that its commit does not come from. That is judged
 * here, where the commits are known, for one revision in force; the request then names that
 * revision (expect_rev), so that gtmd refuses it when anything came in between. One thread.
 * Functions return an exit code, and have said why when it is not CTL_OK.
 */
#ifndef GTM_CTL_CONFIG_PIPELINE_H
#define GTM_CTL_CONFIG_PIPELINE_H

#include "gtm/base/buf.h"
#include "gtm/ctl/ctl.h"
#include "gtm/model/revision/manifest.h"

struct ctl_pipeline {
    char *commits;          /* one a line; NULL without --repository */
    struct gtm_json *claim; /* claim.h; NULL likewise */
    int64_t base_rev;       /* in force */
    char base_sha256[GTM_SHA256_HEX_BYTES], files_sha256[GTM_SHA256_HEX_BYTES];
    struct gtm_json *history;
    struct gtm_json *undoes; /* revisions that the commit does not come from, newest first */
    bool refused;            /* for their sake */
    bool claims;             /* an apply sends the claim */
};

/* Was any of these options given? */
bool ctl_pipeline_wanted(const struct ctl *ctl);
/* Reads the options and asks for the history. *p is zeroed before, and needs ctl_pipeline_fini. */
int ctl_pipeline_begin(struct ctl *ctl, const struct gtm_manifest *files, struct ctl_pipeline *p);
void ctl_pipeline_fini(struct ctl_pipeline *p);
/* May it be applied? Says what it undoes. CTL_CONFLICT when it may not. */
int ctl_pipeline_guard(const struct ctl *ctl, const struct ctl_pipeline *p);

/* "revision 7 by admin/ann, TIME, by hand: REASON", a line for each, ten at most. */
void ctl_add_revisions(struct gtm_buf *out, const struct gtm_json *list);
/* For a table: the item gets "claim", a text, if claimed is one. */
void ctl_add_claim_cell(struct gtm_json *item, const struct gtm_json *claimed);

/* ---- pipeline_plan.c ---- */

/* Makes the plan of gtmd's answer to a dry run, in place; writes it to ctl->plan, if given. */
int ctl_pipeline_plan(const struct ctl *ctl, const struct ctl_pipeline *p, struct gtm_json *root);
int ctl_pipeline_markdown(const struct gtm_json *plan_item);
/* Are the files and the cluster those of the plan in ctl->plan? Else CTL_CONFLICT. */
int ctl_pipeline_check_plan(const struct ctl *ctl, const struct ctl_pipeline *p);

#endif
