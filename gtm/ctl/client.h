/* SPDX-License-Identifier: Apache-2.0
 *
 * Asks gtmd: HTTP/1.1 over its unix socket, or over mutual TLS, one request at a time over one
 * connection (libcurl), blocking up to --timeout. Turns problem documents (RFC 9457) into lines and
 * an exit code. A request that fails goes to another node (reach.h) only if it is a GET or was not
 * sent: a change is never sent twice. While ctl->repeatable is set, a request that the node refuses
 * for want of etcd is repeated, for up to 10 s in the whole command: that outlasts an election.
 */
#ifndef GTM_CTL_CLIENT_H
#define GTM_CTL_CLIENT_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

#include <time.h>

/* The monotonic time, for deadlines. */
static inline uint64_t ctl_now_ms(void)
{
    return gtm_mono_ms(gtm_clock_system());
}

/* Sleeps, as between two requests that poll for something. A signal ends it early. */
static inline void ctl_sleep_ms(long ms)
{
    nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L}, NULL);
}

/* One request; body is JSON, or NULL. Takes path (gtm_free; NULL counts as out of memory). On
 * success *ret_json (if ret_json is not NULL) is the reply's root, owned by the caller. On failure
 * the reason was said and the exit code is returned. */
int ctl_request(struct ctl *ctl, const char *method, char *path, const char *body,
                struct gtm_json **ret_json) GTM_MUST_CHECK;
/* The same with any bytes, for who must know how far it came. */
struct ctl_sending {
    const char *bytes;
    size_t len;
    const char *header; /* one more, or NULL */
    bool sent;          /* afterwards: gtmd may have got it */
    long status;        /* of its answer; 0 = none came */
};
int ctl_send(struct ctl *ctl, const char *method, char *path, struct ctl_sending *sending,
             struct gtm_json **ret_json) GTM_MUST_CHECK;
/* POST of body, which is taken. */
int ctl_post(struct ctl *ctl, char *path, struct gtm_json *body,
             struct gtm_json **ret_json) GTM_MUST_CHECK;
/* The same with the parameter dryRun. */
int ctl_post_change(struct ctl *ctl, char *path, struct gtm_json *body, bool dry_run,
                    struct gtm_json **ret_json) GTM_MUST_CHECK;
/* GET that is JSON. */
int ctl_get(struct ctl *ctl, char *path, struct gtm_json **ret_json) GTM_MUST_CHECK;
/* GET of text, appended to out. */
int ctl_get_buf(struct ctl *ctl, char *path, struct gtm_buf *out) GTM_MUST_CHECK;

/* A new path: format with every %s percent-encoded (RFC 3986 2.1); NULL when out of memory. */
char *ctl_path(const char *format, ...);
/* Takes path, and returns it with one more parameter, unless value is NULL. A path that is NULL
 * stays so. */
char *ctl_query(char *path, const char *name, const char *value);
char *ctl_query_number(char *path, const char *name, int64_t value);

/* As ctl_request, but a refusal is not said. The HTTP status, with the document in
 * *ret_json (the caller's; NULL when it is none); 0: no answer came, and that was said. */
long ctl_request_quietly(struct ctl *ctl, const char *method, char *path, const char *body,
                         struct gtm_json **ret_json);

/* The exit code for a problem document; detail not needed. Pure. */
int ctl_exit_of(long http_status, const struct gtm_json *problem);

/* Sets a libcurl handle up for TLS with ctl's files or token. node: the name that the server
 * must have, or NULL. It and expect are borrowed until the handle ends. */
struct gtm_tls_expect;
void ctl_client_tls(const struct ctl *ctl, void *curl, const char *node,
                    struct gtm_tls_expect *expect);

void ctl_client_free(struct ctl_client *client); /* NULL is fine */

#endif
