/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of gtm/failover/synthetic share; synthetic.h has the terms. Control thread. Times
 * are on the boot-time clock. A `why` gets the reason for a failure.
 *
 *     session (a node in one drill) ► vantages ► one probe for each name ► its requests
 */
#ifndef GTM_FAILOVER_SCOUTS_SCOUTS_INT_H
#define GTM_FAILOVER_SCOUTS_SCOUTS_INT_H

#include "dns/answer/answer.h"
#include "gtm/failover/scouts/scouts.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/state/state.h"
#include "health/probe/asker.h"
#include "health/probe/dns_message.h"
#include "policies/failover/outage.h"

#define SCOUTS_NAMES_MAX    3
#define SCOUTS_VANTAGES_MAX 5  /* of a node: the left region, three others, the resolver */
#define SCOUTS_FLIGHTS_MAX  41 /* of one probe: more than fit into the longest time-out */
#define SCOUTS_SERVERS_MAX  4  /* regions whose answers a vantage counts by name */
#define SCOUTS_DRAWS_MAX    64 /* tries to get a random policy to answer with a region */
#define SCOUTS_REGION_BYTES (GTM_NAME_MAX + 1)
#define SCOUTS_NAME_BYTES   256
#define SCOUTS_ERROR_BYTES  200

enum scouts__phase {
    SCOUTS_BASELINE = 0,
    SCOUTS_LEAVE,
    SCOUTS_SOAK,
    SCOUTS_RETURN,
    SCOUTS_VERIFY,
    SCOUTS_PHASES /* any other step: no probes run */
};
extern const char *const scouts__phase_words[SCOUTS_PHASES];
enum scouts__phase scouts__phase_of(const char *step);

/* ---- names.c: what is asked, and whom ---- */

/* A name that is probed. It stays valid when the configuration changes, except for `table`. */
struct scouts__name {
    char text[SCOUTS_NAME_BYTES], policy[GTM_NAME_MAX + 1];
    uint16_t type; /* A, AAAA or CNAME */
    uint32_t ttl_s;
    size_t table;              /* its answer table in the compiled configuration */
    struct health_dns_ask ask; /* the query; owns nothing */
    /* Of a name that an outside provider answers; else addr_len is 0. Such a name has no table, and
     * its ttl_s includes the time that the provider may take. */
    struct gtm_listen resolver;
};
/* One record of a DNS answer. */
struct scouts__answer {
    struct gtm_network address;   /* family 0: there is a host instead */
    char host[SCOUTS_NAME_BYTES]; /* without the final dot */
    uint32_t ttl_s;
};
/* The endpoint that an answer leads to; borrowed from the states and their configuration. */
struct scouts__server {
    const struct gtm_pool *pool;
    const struct gtm_endpoint *endpoint;
    const struct gtm_monitor *monitor; /* NULL: its pool has none that asks as a user does */
    const struct gtm_resolved *set;    /* of a resolved endpoint, or NULL */
};

/* Picks the first names, of distinct policies, whose users are sent to the region, or else one that
 * could lead there. Returns their count; with 0 it sets why. */
unsigned scouts__choose(const struct gtm_scouts_opts *opts, const char *region,
                        struct scouts__name ret[SCOUTS_NAMES_MAX],
                        char why[GTM_OPERATION_TEXT_BYTES]);
/* Finds a client address of the region, and an answer for it, one that leads there if possible.
 * Returns false if the name has no such user; both results are then those of some other client. */
bool scouts__user(const struct gtm_scouts_opts *opts, const struct scouts__name *name,
                  unsigned region, struct gtm_network *ret_client,
                  struct scouts__answer *ret_answer);
/* Resolves the name from this node's published view. Returns false if there is no address. */
bool scouts__resolve(const struct gtm_scouts_opts *opts, const struct scouts__name *name,
                     const struct gtm_network *client, struct scouts__answer *ret,
                     char why[SCOUTS_ERROR_BYTES]);
enum scouts__reply { SCOUTS_REPLY_OTHER = 0, SCOUTS_REPLY_GOOD, SCOUTS_REPLY_BAD /* with why */ };
/* Reads the first record of untrusted DNS bytes. Returns OTHER if they do not answer query `id`. */
enum scouts__reply scouts__read(const struct scouts__name *name, uint16_t id,
                                const uint8_t *message, size_t len, struct scouts__answer *ret,
                                char why[SCOUTS_ERROR_BYTES]);
/* The same for the n-th record of the answer, counted from 0. */
enum scouts__reply scouts__read_nth(const struct scouts__name *name, uint16_t id,
                                    const uint8_t *message, size_t len, unsigned n,
                                    struct scouts__answer *ret, char why[SCOUTS_ERROR_BYTES]);
/* Makes the name in a policy's followed_by. Returns false if it has none, or memory ran out. */
bool scouts__followed(const struct gtm_intent *intent, size_t policy, struct scouts__name *ret);
/* Returns whether the provider of such a name sends users to the region while all are healthy. */
bool scouts__provider_sends(const struct gtm_intent *intent, const struct scouts__name *name,
                            unsigned region);
/* Finds the answer's endpoint among the name's pools. Returns false if there is none. */
bool scouts__server_of(const struct gtm_states *states, const struct scouts__name *name,
                       const struct scouts__answer *answer, struct scouts__server *ret);

/* Returns whether that endpoint exists, and is in the region. */
bool scouts__leads_to(const struct gtm_states *states, const struct scouts__name *name,
                      const struct scouts__answer *answer, int region);

/* ---- session.c, probe.c, resolver.c, tail.c: this node's probes in one drill ---- */

/* One request in flight. */
struct scouts__flight {
    struct health_request request; /* must be first: the callback casts it */
    struct scouts__scout *scout;
    bool runs, resolves;
    enum scouts__phase phase;
    unsigned ticks; /* its age; in ticks, so that a stall of this node times out nothing */
    uint64_t asked_us, blind_ms; /* stalled_ms: the session's, when it began */
    char endpoint[GTM_NAME_MAX + 1], region[SCOUTS_REGION_BYTES];
};

/* One simulated user of one name. */
struct scouts__scout {
    struct scouts__party *party;
    struct scouts__vantage *vantage;
    const struct scouts__name *name;
    struct gtm_network client;
    struct scouts__answer answer;
    uint64_t answer_until_ms; /* when `answer` expires */
    struct health_line *line;
    unsigned timeout_ticks;
    struct event *query; /* to the resolver; NULL: none is under way */
    uint16_t query_id;
    unsigned query_ticks;
    struct scouts__flight flights[SCOUTS_FLIGHTS_MAX];
    struct policy_gap gap;
    struct policy_tally baseline;
    size_t recent_count;
    struct scouts__ended {
        uint64_t asked_ms;
        int64_t took_us; /* as in struct policy_request */
        bool in_region;
    } recent[POLICY_OUTAGE_RECENT]; /* the oldest first */
    char error[SCOUTS_ERROR_BYTES]; /* the last */
};

/* What one vantage has measured in one phase. */
struct scouts__seen {
    struct policy_tally tally;
    struct {
        char region[SCOUTS_REGION_BYTES];
        uint64_t answers;
    } by[SCOUTS_SERVERS_MAX];
    char error[SCOUTS_ERROR_BYTES];
};
struct scouts__vantage {
    char region[SCOUTS_REGION_BYTES];
    bool resolver;
    struct scouts__seen seen[SCOUTS_PHASES];
};

/* This node's probes in one drill. Their results stay when they have stopped. */
struct scouts__party {
    const struct gtm_scouts_opts *opts;
    char region[SCOUTS_REGION_BYTES]; /* that is left */
    bool out;
    enum scouts__phase phase;
    uint64_t began_ms[SCOUTS_PHASES]; /* 0: it did not probe in that phase */
    struct gtm_timer *tick;
    uint64_t due_ms, seen_ms, blind_ms; /* next tick; last seen running; sum of stalls */
    struct health_asker *asker;
    struct gtm_listen resolver; /* addr_len 0: none */
    uint32_t ttl_s;
    uint64_t baseline_answers, baseline_in_region;
    uint64_t in_region_ms, answer_ms; /* last answer while away: the left region's; any */
    struct policy_tail tails[GTM_LOAD_COUNT];
    unsigned tail_scaled[GTM_LOAD_COUNT]; /* pools whose replicas count in the baseline */
    char tail_unseen[GTM_LOAD_COUNT][SCOUTS_ERROR_BYTES]; /* see gtm_synthetic_findings */
    size_t names_count, vantages_count, count;
    struct scouts__name names[SCOUTS_NAMES_MAX];
    struct scouts__vantage vantages[SCOUTS_VANTAGES_MAX];
    struct scouts__scout scouts[SCOUTS_NAMES_MAX * SCOUTS_VANTAGES_MAX];
};

static inline uint64_t scouts__now_ms(void)
{
    return gtm_boot_ms();
}

/* Starts probing in that phase. opts is borrowed; resolver may be NULL. Returns NULL if there is no
 * name to probe, the resolver's address is invalid, or memory runs out. */
struct scouts__party *scouts__party_new(const struct gtm_scouts_opts *opts, const char *region,
                                        const char *resolver, enum scouts__phase phase);
void scouts__party_free(struct scouts__party *party); /* NULL is fine */
/* Enters a phase. SYNTHETIC_PHASES stops the probes for good. */
void scouts__party_phase(struct scouts__party *party, enum scouts__phase phase);
/* Accounts for time in which this thread did not run. Call it before timing a request. */
void scouts__party_wake(struct scouts__party *party);
/* Adds the gaps that have not ended yet to the tallies of the present phase. */
void scouts__party_settle(struct scouts__party *party);

/* Times out the probe's old requests, and starts a new one. Call it once in each interval. */
void scouts__tick(struct scouts__scout *scout);
/* Cancels the probe's query and requests without counting them. */
void scouts__recall(struct scouts__scout *scout);
/* Counts a request that has ended. Its ctx is the session. */
health_asker_fn scouts__on_answer;
/* Sends the requests that wait for a DNS answer. With answer NULL it ends them with `why`, and
 * took_us is POLICY_REQUEST_FAILED or POLICY_REQUEST_UNSENT. */
void scouts__resolved(struct scouts__scout *scout, const struct scouts__answer *answer,
                      int64_t took_us, const char *why);

/* Queries the resolver. synthetic__on_resolved follows, perhaps at once, unless no reply comes. */
void scouts__query(struct scouts__scout *scout);
/* Cancels the query, if there is one. */
void scouts__query_end(struct scouts__scout *scout);

/* Sends the name's query from a socket of its own, and calls fn when that is readable. Returns 0 or
 * an errno; *ret_query may be set in either case, and is ended by synthetic__close_query. */
int scouts__send(struct gtm_loop *loop, const struct gtm_listen *to,
                 const struct scouts__name *name, uint16_t *ret_id, struct event **ret_query,
                 void (*fn)(int fd, short what, void *ctx), void *ctx);
void scouts__hang_up(struct event **query); /* *query may be NULL, and is afterwards */

/* Samples the left region's load, in the phases baseline and soak. Call it once a second. */
void scouts__tail_sample(struct scouts__party *party);
/* Adds "tail" and "tail_unseen" to this node's message, if it has them. */
void scouts__tail_add(const struct scouts__party *party, struct gtm_json *word);

/* ---- provider.c: whether outside DNS providers follow gtm, also without a drill ---- */

/* Begins as zeros. Clear `current` when the configuration changes. */
struct scouts__providers {
    struct scouts__provider *all; /* one for each policy with followed_by */
    size_t count, next;
    bool current; /* they are those of the active configuration */
};
/* Queries the providers of policies that have a region out of service. Call it once a second. */
void scouts__providers_second(struct scouts__providers *providers,
                              const struct gtm_scouts_opts *opts);
/* Adds ProviderDiffers for each provider that is overdue with removing a region. */
void scouts__providers_problems(const struct scouts__providers *providers,
                                struct gtm_problem_list *list);
void scouts__providers_fini(struct scouts__providers *providers);

/* ---- message.c ---- */

/* Returns this node's results as a message, which the caller frees, or NULL without memory. */
struct gtm_json *scouts__word(struct scouts__party *party);

/* ---- evaluate.c, findings.c: pure; they take any JSON ---- */

#define SCOUTS_WORDS_MAX ((size_t)2 * GTM_SCOUTS_NODES_MAX)
/* One node's latest message (borrowed, may be NULL), and how long ago it arrived. */
struct scouts__heard {
    const struct gtm_json *word;
    uint64_t silent_ms;
};
/* The messages of all nodes, with the drill's present step and its left region. */
struct scouts__hearing {
    const char *step, *region;
    size_t count;
    struct scouts__heard heard[SCOUTS_WORDS_MAX];
};
/* Returns whether a node that was still probing has sent nothing for ten seconds. */
bool scouts__silent(const struct scouts__heard *heard);
/* These two do the work of gtm_synthetic_status and gtm_synthetic_findings. */
void scouts__judge(const struct scouts__hearing *hearing, bool loss, uint64_t target_ms,
                   struct gtm_scouts_now *ret);
struct gtm_json *scouts__findings(const struct scouts__hearing *hearing);
/* Returns a count or time in a message, or 0 if it is invalid. Sums of these do not overflow. */
uint64_t scouts__number(const struct gtm_json *object, const char *key);

#endif
