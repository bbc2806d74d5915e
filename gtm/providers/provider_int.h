/* SPDX-License-Identifier: Apache-2.0
 *
 * What providers share: their settings for one region, one call at a time with its deadline,
 * answering later, and secrets that are read beside the loop. A provider's struct begins with a
 * struct gtm_act. The loop's thread.
 *
 *     init ► (begin ► read_secret… ► succeed | fail | the deadline)… ► fini
 */
#ifndef GTM_PROVIDERS_PROVIDER_INT_H
#define GTM_PROVIDERS_PROVIDER_INT_H

#include "gtm/base/json.h"
#include "gtm/base/utf8.h"
#include "gtm/providers/provider.h"

#define GTM_ACT_SECRET_BYTES (64u << 10)

struct gtm_act;
struct gtm_act_reading;
struct gtm_timer;

/* Drops what is under way for the call; nothing of it may call back afterwards. */
typedef void gtm_act_stop_fn(struct gtm_act *act);
/* The file's text without the blanks around it, never empty; borrowed, and wiped afterwards. */
typedef void gtm_act_secret_fn(struct gtm_act *act, const char *text);

struct gtm_act {
    struct gtm_provider provider;
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    char *fleet, *region; /* their names */
    /* `provider` without `in`; a key of `in.REGION` stands in place of the same key. A secret is
     * the text of its path, resolved. */
    struct gtm_json *settings;
    struct gtm_act_seen seen; /* the provider fills it; it stays from call to call */

    /* provider.c's own */
    gtm_act_stop_fn *stop;
    gtm_act_done_fn *done; /* NULL: there is no call */
    void *arg;
    struct gtm_timer *timer;
    struct gtm_act_reading *reading;
    bool ended;
    int code;
    uint64_t retry_ms;
    char text[GTM_ACT_TEXT_BYTES];
};

/* A call under way is never answered. It does not call stop. */
void gtm_act_fini(struct gtm_act *act);

/* GTM_ESTATE while there is a call. After 0 the call is answered, at the latest by the deadline
 * with GTM_ETIMEOUT: so whatever goes wrong from here on goes to gtm_act_fail. */
int gtm_act_begin(struct gtm_act *act, gtm_act_done_fn *done, void *arg) GTM_MUST_CHECK;
/* Both call stop, and answer from a turn of the loop of their own: who calls them may go on using
 * act, and `done` may close the provider. Only the first of a call counts. The text is made fit for
 * people's eyes and cut to its bound. */
void gtm_act_succeed(struct gtm_act *act);
void gtm_act_fail(struct gtm_act *act, int code, uint64_t retry_ms, const char *fmt, ...)
    GTM_PRINTF(4, 5);

/* Reads a file on a helper thread, one at a time. When it cannot be read or is empty the call fails
 * with GTM_EDENIED, and fn is not called; nor when the call has ended meanwhile. */
void gtm_act_read_secret(struct gtm_act *act, const char *path, gtm_act_secret_fn *fn);

/* Every count unknown, every text and list empty. */
void gtm_act_seen_clear(struct gtm_act_seen *seen);

/* What gtm_provider_open makes a provider of. If set_up fails, ops.close is called. */
struct gtm_provider_type {
    size_t bytes; /* of its struct, which begins with a gtm_act and is otherwise zeroed */
    struct gtm_provider_ops ops;
    gtm_act_stop_fn *stop; /* may be NULL */
    int (*set_up)(struct gtm_act *act, const struct gtm_provider_opts *opts, struct gtm_error *err);
};
extern const struct gtm_provider_type gtm_aws_type, gtm_exec_type, gtm_webhook_type,
    gtm_kubernetes_type, gtm_metric_type;

#endif
