/* SPDX-License-Identifier: Apache-2.0
 *
 * How the commands that check files without gtmd end. One thread.
 */
#ifndef GTM_CTL_OFFLINE_H
#define GTM_CTL_OFFLINE_H

#include "gtm/base/diag.h"
#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"
#include "policies/capacity/load_file.h"

struct ctl_verdict {
    const char *kind;    /* of the envelope: "Validation" */
    const char *subject; /* "cluster.yaml" */
    bool ok;
    const char *more; /* ", serial 5, …" behind "ok", or NULL */
};

/* Prints the findings on standard error and the verdict on standard output: one line, or an
 * envelope with the facts (taken) and the findings. Frees what diags holds. CTL_OK or CTL_FAILED.
 */
int ctl_conclude(const struct ctl *ctl, const struct ctl_verdict *verdict, struct gtm_json *facts,
                 struct gtm_diags *diags);

/* What validate finds beyond the loading: zones, tables, prices. False: there is an error. */
bool ctl_check_intent(const struct gtm_intent *intent, bool allow_signed, struct gtm_diags *diags);

/* Standard input, at most 64 MiB, as a new text (gtm_free); NULL after having said why not. */
char *ctl_read_stdin(size_t *ret_len);
/* An answer that was saved as JSON, as people save files, with its envelope or (jq .item) without.
 * *ret_root is new and has "item". Else it has said why not, and `hint`. */
int ctl_read_saved(const char *path, size_t max_bytes, const char *hint,
                   struct gtm_json **ret_root);
/* A file, or "-" for standard input; NULL after having said what is wrong with it. pool: as in
 * policy_load_parse. */
struct gtm_intent *ctl_read_intent(const char *path);
struct policy_load *ctl_read_load(const struct gtm_intent *intent, int pool, const char *path);
/* That of --file, which --load may go with: an exit code, with the reason said. */
int ctl_read_intent_for_load(const struct ctl *ctl, struct gtm_intent **ret);
/* A load file for who needs it by site: says so when it has no regions. */
struct policy_load *ctl_read_load_by_site(const struct gtm_intent *intent, int pool,
                                          const char *path);

#endif
