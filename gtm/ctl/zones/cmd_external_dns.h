/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl external-dns: the webhook provider, as a process beside external-dns.
 *
 *   external-dns ► cmd_external_dns.c (HTTP) ► webhook_sync.c ► gtmd
 *                                              webhook.h (pure)
 *
 * One request at a time, blocking; health and metrics have a thread of their own. external-dns
 * exits at a 4xx, at a broken connection and after 15 s without an answer, and tries again after a
 * 5xx. So whatever gtmd or a resource can cause is a 5xx, in time.
 */
#ifndef GTM_CTL_ZONES_CMD_EXTERNAL_DNS_H
#define GTM_CTL_ZONES_CMD_EXTERNAL_DNS_H

#include "gtm/base/json.h"
#include "gtm/base/map.h"
#include "gtm/ctl/commands.h"

int ctl_external_dns(struct ctl *ctl);

/* --- webhook_sync.c --- */

/* Zero-initialise, and set ctl and limit_ms. */
struct ctl_sync {
    struct ctl *ctl;
    uint64_t limit_ms, ends_ms; /* of each request; of this one */
    struct gtm_map *refused;    /* why, by name, as of the last sync; or NULL */
    bool applied;               /* changes have come since the records were read */
    struct ctl_sync_counts {
        uint64_t done, refused, put_off, refused_now;
    } names;
};

/* Each gives the HTTP status, and appends the answer: JSON with 200, else lines for people. */
int ctl_sync_negotiate(struct ctl_sync *sync, struct gtm_buf *out);
int ctl_sync_records(struct ctl_sync *sync, struct gtm_buf *out);
int ctl_sync_apply(struct ctl_sync *sync, const struct gtm_json *changes, struct gtm_buf *out);
/* Answers with a text of webhook.h, which is taken, or with err. */
int ctl_sync_answer(char *text, const struct gtm_error *err, struct gtm_buf *out);
void ctl_sync_fini(struct ctl_sync *sync);

#endif
