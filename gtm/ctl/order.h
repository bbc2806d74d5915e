/* SPDX-License-Identifier: Apache-2.0
 *
 * What the nouns endpoint, pool, region and health share: names of endpoints and orders of admin
 * states. One thread.
 */
#ifndef GTM_CTL_ORDER_H
#define GTM_CTL_ORDER_H

#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"
#include "gtm/ctl/show.h"

#define CTL_NAME_BYTES 256

/* "POOL/ENDPOINT": copies the pool into pool and returns the endpoint's name, a part of text. NULL
 * after having said what is wrong. */
const char *ctl_split(const char *text, char pool[CTL_NAME_BYTES]);

/* An order to send. */
struct ctl_order {
    const char *prefix, *name;   /* "region/" and "eu-west", for people; prefix may be NULL */
    char *path;                  /* without a query; NULL: out of memory */
    const char *method;          /* NULL = PUT */
    const char *pool, *endpoint; /* or NULL */
    bool hurts;                  /* look first, and ask */
};
/* {state, reason, until, over_s, override_rules} from the options; a new object. state may be NULL.
 */
struct gtm_json *ctl_order_body(const struct ctl *ctl, const char *state);
/* Adds only the end of --for to a body. */
void ctl_add_until(const struct ctl *ctl, struct gtm_json *body);
/* Sends it (takes its path, and body) and shows what came of it, with what the rules say; what can
 * hurt is looked at first as a dry run, shown, and asked about. Returns an exit code. */
int ctl_order_send(struct ctl *ctl, const struct ctl_order *order, struct gtm_json *body);

/* Orders the state that the command's verb says for a pool, or an endpoint of it (not NULL). What
 * can hurt is looked at first as a dry run, shown, and asked about. Returns an exit code. */
int ctl_order(struct ctl *ctl, const char *pool, const char *endpoint);

/* Appends all endpoints of all pools, or those of one region (not NULL), to items. */
int ctl_all_endpoints(struct ctl *ctl, const char *region, struct gtm_json *items);

/* The columns of endpoints. */
extern const struct ctl_column ctl_endpoint_columns[];
/* What each rule says: [{name, state, text}]. */
struct gtm_buf;
void ctl_rulings_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *rules);

/* Of an answer's "emergency" (cmd_emergency.c): the nodes; and what it means that some lack it,
 * which is said, with the exit code. */
void ctl_emergency_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *report);
int ctl_emergency_outcome(const struct ctl *ctl, const struct gtm_json *report);

/* Appends what a dry run says will change: each endpoint, a replaced override, a running drill. */
void ctl_order_effects(struct gtm_buf *out, const struct gtm_json *item);

#endif
