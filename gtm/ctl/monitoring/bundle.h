/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl debug bundle. All parts are gathered first and scrubbed after that, when every secret is
 * known; nothing reaches a disk before. One thread.
 */
#ifndef GTM_CTL_MONITORING_BUNDLE_H
#define GTM_CTL_MONITORING_BUNDLE_H

#include "gtm/ctl/ctl.h"
#include "gtm/model/schema/redact.h"

#define CTL_BUNDLE_PARTS_MAX 96

int ctl_debug_bundle(struct ctl *ctl);

struct ctl_part {
    char name[64];
    /* With `lines` an array: a line for each element, a string as it is. NULL: see why. */
    struct gtm_json *json;
    bool lines;
    char why[512];
};
struct ctl_bundle {
    struct ctl *ctl;
    struct gtm_secrets *secrets;
    char unreachable[512]; /* why gtmd is not asked any more; "" = it is */
    size_t count;
    struct ctl_part parts[CTL_BUNDLE_PARTS_MAX];
};

/* The next part; the last one again when there is no room. */
struct ctl_part *ctl_bundle_part(struct ctl_bundle *b, const char *name);

/* --- bundle_host.c: what is not had from gtmd --- */

/* The node file, and the cluster file that it names. node_path may be NULL. */
void ctl_bundle_files(struct ctl_bundle *b, const char *node_path);
void ctl_bundle_system(struct ctl_bundle *b, int64_t gtmd_pid);
void ctl_bundle_journal(struct ctl_bundle *b);
/* Runs argv[0] from PATH, and appends its output. False: why says what went wrong. */
bool ctl_bundle_run(const char *const *argv, unsigned timeout_ms, struct gtm_buf *out,
                    char why[512]);

#endif
