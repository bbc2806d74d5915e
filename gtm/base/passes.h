/* SPDX-License-Identifier: Apache-2.0
 *
 * One-time links, and the sessions that they become, for gtmd and `gtmctl ui` alike. A link is one
 * secret. A session is two: a cookie, which scripts cannot read but every port of the host gets,
 * and a key, which only the page's own origin has. Each is 256 random bits; only SHA-256 of them is
 * kept, and compared in constant time. A pass is over when either clock says so: neither a step of
 * the calendar nor a sleep of the machine makes it longer.
 *
 * One thread. A pass is borrowed until the next call that takes the table without const.
 */
#ifndef GTM_BASE_PASSES_H
#define GTM_BASE_PASSES_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/sha.h"

#include <stddef.h>
#include <stdint.h>

#define GTM_PASSES_MAX        512 /* more are refused: nobody pushes another's out */
#define GTM_PASSES_PER_NAME   32  /* one more ends the one of that name that would end first */
#define GTM_PASS_SECRET_BYTES 65  /* hex, with the NUL */
#define GTM_PASS_NAME_BYTES   64

/* Whose it is. */
struct gtm_pass_holder {
    char name[GTM_PASS_NAME_BYTES];
    unsigned role;
    int64_t latest_ms; /* Unix time after which nothing of theirs holds; 0 = none */
    char *proof;       /* what the table's owner needs to look at them again, or NULL; is copied */
    bool by_login;     /* they have logged in with OIDC; the proof is no certificate then */
};
struct gtm_pass {
    uint64_t id; /* never 0, never again */
    bool is_session;
    char hash[GTM_SHA256_HEX_BYTES];
    struct gtm_pass_holder holder;
    int64_t ends_ms; /* Unix time */
    uint64_t ends_mono_ms;
    unsigned checked; /* the owner's; 0 at first */
};
/* Zero-initialise but for the first three. */
struct gtm_passes {
    const struct gtm_clock *clock;
    uint64_t link_ms, session_ms; /* how long they last */
    struct gtm_pass *items[GTM_PASSES_MAX];
    size_t count;
    uint64_t last_id;
};

/* A new link; NULL with err: GTM_ELIMIT, GTM_ENOMEM, GTM_EIO (no random numbers). */
struct gtm_pass *gtm_passes_link(struct gtm_passes *passes, const struct gtm_pass_holder *holder,
                                 char ret_token[GTM_PASS_SECRET_BYTES], struct gtm_error *err);
/* Makes a session of a link, whose token is worth nothing from then on. GTM_EIO: it stays. */
int gtm_passes_redeem(struct gtm_passes *passes, struct gtm_pass *link,
                      char ret_cookie[GTM_PASS_SECRET_BYTES],
                      char ret_key[GTM_PASS_SECRET_BYTES]) GTM_MUST_CHECK;
/* A session of an earlier run; one that is over is left out. GTM_ELIMIT, GTM_ENOMEM. */
int gtm_passes_restore(struct gtm_passes *passes, const struct gtm_pass_holder *holder,
                       const char hash[GTM_SHA256_HEX_BYTES], int64_t ends_ms) GTM_MUST_CHECK;

/* NULL: there is none, or it is over. Secrets are as they came, and may be NULL. */
struct gtm_pass *gtm_passes_find_link(const struct gtm_passes *passes, const char *token);
struct gtm_pass *gtm_passes_find_session(const struct gtm_passes *passes, const char *cookie,
                                         const char *key);
struct gtm_pass *gtm_passes_find_id(const struct gtm_passes *passes, uint64_t id);
bool gtm_pass_is_over(const struct gtm_passes *passes, const struct gtm_pass *pass);

/* The last of the items takes its place. */
void gtm_passes_end(struct gtm_passes *passes, struct gtm_pass *pass);
void gtm_passes_clear(struct gtm_passes *passes);

#endif
