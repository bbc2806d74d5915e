/* SPDX-License-Identifier: Apache-2.0
 *
 * The document in which a node shares the load reports that it has received, summed by site (one
 * pool in one region). It is stored under the leased key "load/<node>/<n>":
 *
 *     {"v":1,"sites":[["POOL","REGION",REPORTING,REQUESTS_PER_S,UTILISATION,LATENCY_MS,ERRORS],…]}
 *
 * The figures are those of struct policy_report; one that is -1 or absent is unknown. A node writes
 * it when a figure has changed, at most every ten seconds. These functions are pure; any thread.
 */
#ifndef GTM_CAPACITY_LOAD_DOC_H
#define GTM_CAPACITY_LOAD_DOC_H

#include "gtm/base/buf.h"
#include "policies/capacity/demand.h"

#define GTM_LOAD_KEY_PREFIX "load/"
/* The sites of one document. With the longest names it stays below GTM_STORE_VALUE_MAX. */
#define GTM_LOAD_DOC_SITES 1200

/* One site of a parsed document. */
struct gtm_load_entry {
    uint32_t site; /* an index into all->sites */
    struct policy_report report;
};

/* Appends to ret the document for GTM_LOAD_DOC_SITES sites from `first` on. `reports` is by site.
 * Sites without a report are left out; returns how many were printed. */
size_t gtm_load_doc_print(const struct policy_services *all, const struct policy_report *reports,
                          size_t first, struct gtm_buf *ret);
/* Parses untrusted text into a new array (gtm_free), without the sites that `all` does not have.
 * Fails with GTM_EPARSE or GTM_ENOMEM; *ret is then NULL. */
int gtm_load_doc_parse(const struct policy_services *all, const char *text, size_t len,
                       struct gtm_load_entry **ret, size_t *ret_count) GTM_MUST_CHECK;
/* Returns true if the report is worth writing again: a figure has changed by 5 % (latency and
 * errors by 25 %) and by more than noise near 0, or has become or ceased to be 0 or unknown. */
bool gtm_load_has_changed(const struct policy_report *written, const struct policy_report *now);
/* Adds one node's report to *sum, which starts empty or as the first node's. A report that covers
 * all endpoints is used alone. Partial ones are averaged by the share that they cover, which is
 * exact when each endpoint reports to one node. */
void gtm_load_add(struct policy_report *sum, const struct policy_report *more);

#endif
