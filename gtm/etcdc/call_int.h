/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls on their way: what call.c shares with the units that start calls. Internal to the folder;
 * the client's thread.
 */
#ifndef GTM_ETCDC_CALL_INT_H
#define GTM_ETCDC_CALL_INT_H

#include "gtm/etcdc/etcdc_int.h"

#define ETCDC__CALLS_MAX 4096u

enum etcdc__kind {
    ETCDC__RANGE = 0,
    ETCDC__PUT,
    ETCDC__DELETE,
    ETCDC__TXN,
    ETCDC__LEASE_GRANT,
    ETCDC__LEASE_REVOKE,
    ETCDC__LEASE_KEEP_ALIVE,
    ETCDC__COMPACT,
    ETCDC__STATUS,
    ETCDC__MOVE_LEADER,
    ETCDC__STREAM
};

struct etcdc__decoded;

/* One attempt of a call at one endpoint. The call owns it. */
struct etcdc__try {
    struct etcdc__call *call;
    struct etcdc__try *next;
    size_t endpoint;
    enum {
        ETCDC__READY = 0, /* goes on in the call's next step */
        ETCDC__AWAITS_GREETING,
        ETCDC__AWAITS_TOKEN,
        ETCDC__SENT,
        ETCDC__AWAITS_LEADER, /* refused or timed out there; sent again when it has a leader */
        ETCDC__OVER
    } state;
    struct gtm_http_request *request;
    uint64_t began_ns, token_made;
    uint64_t known_term; /* the highest raft term that the client knew when this began */
    bool replaced;       /* by a later try at the same endpoint; its answer still counts */
    bool extends;        /* sending it may move the call's deadline */
};

struct etcdc__call {
    struct etcdc *client;
    enum etcdc__kind kind;
    char *body;
    size_t body_len;
    bool write, idempotent, leader_check, bulk;
    unsigned bulk_doubles; /* the client's, when it began */
    size_t only;           /* the endpoint asked for, or ETCDC__NOWHERE */
    struct etcdc__stream_ask stream;
    etcdc_done_fn *done;
    etcdc_status_fn *status_done;
    void *arg;
    const void *user;        /* the arg of who asked; arg itself unless set */
    void (*drop)(void *arg); /* what else goes when the call is dropped; NULL = nothing */

    bool may_batch;                  /* a read of one key that has not been tried yet */
    const struct etcdc__call *batch; /* the transaction that reads for it, or NULL */
    size_t part;                     /* of that one's answer */

    struct etcdc__try *tries;       /* of this round, the latest first */
    uint32_t tried;                 /* endpoints, as bits */
    unsigned rounds;                /* through all of them */
    size_t endpoint;                /* that answered, or was tried last */
    uint64_t next_ns;               /* when the next endpoint is tried */
    uint64_t rounds_until_ns;       /* no round begins later */
    uint64_t deadline_ns, limit_ns; /* the deadline may move, up to the limit */
    bool paused;                    /* between two rounds */
    bool renewed;                   /* the token, for this call */
    bool maybe; /* a write went out without a clear answer, and may be repeated */
    bool heard; /* a stream that has begun */
    bool in_callback, closed;
    struct gtm_timer *timer;
    struct gtm_http_request *request;
    int code; /* the last failure that tells most */
    char text[ETCDC__TEXT_BYTES];
    struct etcdc__call *next, **at;
};

/* Starts a call of that kind: fills kind, write, idempotent and leader_check from kind and flags,
 * takes body (emptied; freed also on failure). ret_call (may be NULL) to set more before the loop
 * runs. ETCDC_E_NOMEM, ETCDC_E_TOO_MANY. */
int etcdc__call_start(struct etcdc *client, enum etcdc__kind kind, unsigned flags,
                      struct gtm_buf *body, etcdc_done_fn *done, void *arg,
                      struct etcdc__call **ret_call) GTM_MUST_CHECK;
void etcdc__call_free(struct etcdc__call *call);
/* Without a callback; with what is its own (drop). */
void etcdc__call_drop(struct etcdc__call *call);
/* Ends the call: calls its callback and frees it. decoded may be NULL. */
void etcdc__call_finish(struct etcdc__call *call, int code, const char *text,
                        struct etcdc__decoded *decoded);
/* The try failed; `maybe`: the server may have acted. False: that ended the call, which is freed.
 */
bool etcdc__try_failed(struct etcdc__try *try, int code, const char *text, bool maybe, bool tls);
/* The try has the answer: the call's other tries end. */
void etcdc__try_won(struct etcdc__try *try);
/* batch.c: sends that read together with others that may be. False: it must go alone. */
bool etcdc__batch(struct etcdc__call *first);
/* try.c: greets, gets a token or sends, whichever is next. False as with etcdc__try_failed. */
bool etcdc__try_go_on(struct etcdc__try *try);
/* The endpoint has a leader. Tries that waited for one are sent again; with `is_new` also those
 * that the old leader may have lost. */
void etcdc__leader_known(struct etcdc *client, size_t endpoint, bool is_new);
/* The greeting of an endpoint, or the making of a token there, ended: goes on with who waited. code
 * ETCDC_OK or why it failed. */
void etcdc__greeted(struct etcdc *client, size_t endpoint, int code, const char *text);
void etcdc__authenticated(struct etcdc *client, size_t endpoint, int code, const char *text);

/* endpoints.c: the one to use next, but none of those tried; ETCDC__NOWHERE = all have been. */
size_t etcdc__choose(const struct etcdc *client, uint32_t tried);
/* Is endpoint a clearly nearer than b? Would it be preferred to b, if both worked? */
bool etcdc__nearer(const struct etcdc *client, size_t a, size_t b);
bool etcdc__preferred(const struct etcdc *client, size_t a, size_t b);
/* The endpoint has answered, whatever it said. */
void etcdc__heard(struct etcdc *client, size_t endpoint, const struct gtm_http_result *result);
/* A small call that needs a quorum took so long. */
void etcdc__measure_quorum(struct etcdc *client, size_t endpoint, uint64_t latency_us);
/* How long most calls take at that endpoint. */
unsigned etcdc__usual_ms(const struct etcdc *client, size_t endpoint);
/* A call timed out there, whether or not the endpoint is left out for it. */
void etcdc__timed_out(struct etcdc *client, size_t endpoint);
/* Members time out, answer and time out again. */
bool etcdc__overloaded(const struct etcdc *client);
/* lookout.c: the callback of client->lookout, and a request to run it within ms. */
void etcdc__lookout(void *client);
void etcdc__look_soon(struct etcdc *client, uint64_t ms);
/* After how long without an answer the lookout asks the endpoint whether it has a leader. */
unsigned etcdc__late_ms(const struct etcdc *client, size_t endpoint);
/* When the first of those left out may be asked again; 0 = one may be now. */
uint64_t etcdc__soonest_ns(const struct etcdc *client);
/* greet.c: asks version, cluster and member; ends with etcdc__greeted, never from inside. */
int etcdc__greet(struct etcdc *client, size_t endpoint) GTM_MUST_CHECK;
/* Greetings that needed a token go on: the endpoint gave one, or why it did not. */
void etcdc__greet_on(struct etcdc *client, size_t endpoint, int code, const char *text);
/* auth.c: gets a token from the endpoint; ends with etcdc__authenticated, never from inside.
 * ETCDC_E_AUTH, with client->refused_text: no password, or it was refused a moment ago. */
int etcdc__authenticate(struct etcdc *client, size_t endpoint) GTM_MUST_CHECK;
void etcdc__token_drop(struct etcdc *client);
/* A short request of a client's own (greeting, token) to an endpoint. */
struct etcdc__question {
    const char *path, *body; /* body: JSON, copied; NULL = a GET */
    unsigned ms;             /* 0 = as long as connecting and a greeting may take */
    bool as_user;            /* with the token, if there is one */
    gtm_http_done_fn *done;
    void *arg;
};
int etcdc__ask(struct etcdc *client, size_t endpoint, const struct etcdc__question *question,
               struct gtm_http_request **ret_request) GTM_MUST_CHECK;
/* What a request that got no whole answer means. */
int etcdc__code_of_http(const struct gtm_http_result *result, char *text);

/* kv.c: one key of [key, end) that was written at `revision` or later, if there is any; the
 * answer's count is that of all keys. Costs the server a walk over the range, but sends next to
 * nothing. */
int etcdc__changed_since(struct etcdc *client, struct etcdc_buf key, struct etcdc_buf end,
                         int64_t revision, etcdc_done_fn *done, void *arg) GTM_MUST_CHECK;

/* request.c: whole operations, as the value of a member or as a body. */
void etcdc__write_range(struct gtm_buf *out, struct etcdc_buf key, struct etcdc_buf end,
                        int64_t limit, int64_t revision, unsigned flags);
void etcdc__write_put(struct gtm_buf *out, struct etcdc_buf key, struct etcdc_buf value,
                      int64_t lease, unsigned flags);
void etcdc__write_delete(struct gtm_buf *out, struct etcdc_buf key, struct etcdc_buf end,
                         unsigned flags);
bool etcdc__key_good(struct etcdc_buf key);
bool etcdc__end_good(struct etcdc_buf end);

/* decode.c: answers of each kind. An answer owns its parts until fini. */
struct etcdc__decoded {
    struct etcdc_answer answer;
    struct etcdc_status status;
    char alarms[64], version[24];
    struct etcdc__arena arena;
};
/* bytes: of the body that answer was parsed from. ETCDC_OK, ETCDC_E_PROTOCOL,
 * ETCDC_E_LEASE_NOT_FOUND (said by 200), ETCDC_E_NOMEM; fini in any case. */
int etcdc__decode(enum etcdc__kind kind, const struct gtm_json *answer, size_t bytes,
                  struct etcdc__decoded *ret);
void etcdc__decoded_fini(struct etcdc__decoded *decoded);

#endif
