/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of gtm/failover/synthetic share; synthetic.h has the terms. Control thread. Times
 * are on the boot-time clock. A `why` gets the reason for a failure.
 *
 *     session (a node in one drill) ► vantages ► one probe for each name ► its requests
 */
#ifndef GTM_FAILOVER_SYNTHETIC_SYNTHETIC_INT_H
#define GTM_FAILOVER_SYNTHETIC_SYNTHETIC_INT_H

#include "dns/answer/answer.h"
#include "dns/channel/channel.h"
#include "gtm/failover/synthetic/synthetic.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/state/state.h"
#include "health/probe/asker.h"
#include "health/probe/dns_message.h"
#include "policies/failover/outage.h"

#define SYNTHETIC_NAMES_MAX    3
#define SYNTHETIC_VANTAGES_MAX 5  /* of a node: the left region, three others, the resolver */
#define SYNTHETIC_REQUESTS_MAX 41 /* of one probe: more than fit into the longest time-out */
#define SYNTHETIC_SERVERS_MAX  4  /* regions whose answers a vantage counts by name */
#define SYNTHETIC_DRAWS_MAX    64 /* tries to get a random policy to answer with a region */
#define SYNTHETIC_REGION_BYTES (GTM_NAME_MAX + 1)
#define SYNTHETIC_NAME_BYTES   256
#define SYNTHETIC_ERROR_BYTES  200

enum synthetic__phase {
    SYNTHETIC_BASELINE = 0,
    SYNTHETIC_LEAVE,
    SYNTHETIC_SOAK,
    SYNTHETIC_RETURN,
    SYNTHETIC_VERIFY,
    SYNTHETIC_PHASES /* any other step: no probes run */
};
extern const char *const synthetic__phase_words[SYNTHETIC_PHASES];
enum synthetic__phase synthetic__phase_of(const char *step);

/* ---- names.c: what is asked, and whom ---- */

/* A name that is probed. It stays valid when the configuration changes, except for `table`. */
struct synthetic__name {
    char text[SYNTHETIC_NAME_BYTES], policy[GTM_NAME_MAX + 1];
    uint16_t type; /* A, AAAA or CNAME */
    uint32_t ttl_s;
    size_t table;              /* its answer table in the compiled configuration */
    struct health_dns_ask ask; /* the query; owns nothing */
    /* Of a name that an outside provider answers; else addr_len is 0. Such a name has no table, and
     * its ttl_s includes the time that the provider may take. */
    struct gtm_listen resolver;
};
/* One record of a DNS answer. */
struct synthetic__answer {
    struct gtm_network address;      /* family 0: there is a host instead */
    char host[SYNTHETIC_NAME_BYTES]; /* without the final dot */
    uint32_t ttl_s;
};
/* The endpoint that an answer leads to; borrowed from the states and their configuration. */
struct synthetic__server {
    const struct gtm_pool *pool;
    const struct gtm_endpoint *endpoint;
    const struct gtm_monitor *monitor; /* NULL: its pool has none that asks as a user does */
    const struct gtm_resolved *set;    /* of a resolved endpoint, or NULL */
};

/* Picks the first names, of distinct policies, whose users are sent to the region, or else one that
 * could lead there. Returns their count; with 0 it sets why. */
unsigned synthetic__choose_names(const struct gtm_synthetic_opts *opts, const char *region,
                                 struct synthetic__name ret[SYNTHETIC_NAMES_MAX],
                                 char why[GTM_OPERATION_TEXT_BYTES]);
/* Finds a client address of the region, and an answer for it, one that leads there if possible.
 * Returns false if the name has no such user; both results are then those of some other client. */
bool synthetic__find_client(const struct gtm_synthetic_opts *opts,
                            const struct synthetic__name *name, unsigned region,
                            struct gtm_network *ret_client, struct synthetic__answer *ret_answer);
/* Resolves the name from this node's published view. Returns false if there is no address. */
bool synthetic__resolve(const struct gtm_synthetic_opts *opts, const struct synthetic__name *name,
                        const struct gtm_network *client, struct synthetic__answer *ret,
                        char why[SYNTHETIC_ERROR_BYTES]);
/* Reads the n-th record of a reply, counted from 0. The bytes are untrusted, and the caller has
 * checked their id. Returns false, with why, if there is no such record. */
bool synthetic__read_record(const struct synthetic__name *name, const uint8_t *message, size_t len,
                            unsigned n, struct synthetic__answer *ret,
                            char why[SYNTHETIC_ERROR_BYTES]);
/* Makes the name in a policy's followed_by. Returns false if it has none, or memory ran out. */
bool synthetic__provider_name(const struct gtm_intent *intent, size_t policy,
                              struct synthetic__name *ret);
/* Returns whether the provider of such a name sends users to the region while all are healthy. */
bool synthetic__provider_sends(const struct gtm_intent *intent, const struct synthetic__name *name,
                               unsigned region);
/* Finds the answer's endpoint among the name's pools. Returns false if there is none. */
bool synthetic__server_of(const struct gtm_states *states, const struct synthetic__name *name,
                          const struct synthetic__answer *answer, struct synthetic__server *ret);

/* Returns whether that endpoint exists, and is in the region. */
bool synthetic__leads_to(const struct gtm_states *states, const struct synthetic__name *name,
                         const struct synthetic__answer *answer, int region);

/* ---- session.c, probe.c, tail.c: this node's probes in one drill ---- */

/* One request in flight. */
struct synthetic__request {
    struct health_request health; /* must be first: the callback casts it */
    struct synthetic__probe *probe;
    bool in_use, resolving;
    enum synthetic__phase phase;
    unsigned ticks; /* its age; in ticks, so that a stall of this node times out nothing */
    uint64_t asked_us, stalled_ms; /* stalled_ms: the session's, when it began */
    char endpoint[GTM_NAME_MAX + 1], region[SYNTHETIC_REGION_BYTES];
};

/* One simulated user of one name. */
struct synthetic__probe {
    struct synthetic__session *session;
    struct synthetic__vantage *vantage;
    const struct synthetic__name *name;
    struct gtm_network client;
    struct synthetic__answer answer;
    uint64_t answer_until_ms; /* when `answer` expires */
    struct health_line *line;
    unsigned timeout_ticks;
    struct dns_channel *channel; /* to the resolver; NULL until the first query */
    bool querying;
    struct synthetic__request requests[SYNTHETIC_REQUESTS_MAX];
    struct policy_gap gap;
    struct policy_tally baseline;
    size_t recent_count;
    struct synthetic__ended {
        uint64_t asked_ms;
        int64_t took_us; /* as in struct policy_request */
        bool in_region;
    } recent[POLICY_OUTAGE_RECENT];    /* the oldest first */
    char error[SYNTHETIC_ERROR_BYTES]; /* the last */
};

/* What one vantage has measured in one phase. */
struct synthetic__stats {
    struct policy_tally tally;
    struct {
        char region[SYNTHETIC_REGION_BYTES];
        uint64_t answers;
    } answered_by[SYNTHETIC_SERVERS_MAX];
    char error[SYNTHETIC_ERROR_BYTES];
};
struct synthetic__vantage {
    char region[SYNTHETIC_REGION_BYTES];
    bool resolver;
    struct synthetic__stats stats[SYNTHETIC_PHASES];
};

/* This node's probes in one drill. Their results stay when they have stopped. */
struct synthetic__session {
    const struct gtm_synthetic_opts *opts;
    char region[SYNTHETIC_REGION_BYTES]; /* that is left */
    bool active;
    enum synthetic__phase phase;
    uint64_t began_ms[SYNTHETIC_PHASES]; /* 0: it did not probe in that phase */
    struct gtm_timer *tick;
    uint64_t due_ms, awake_ms, stalled_ms; /* next tick; last seen running; sum of stalls */
    struct health_asker *asker;
    struct gtm_listen resolver; /* addr_len 0: none */
    uint32_t ttl_s;
    uint64_t baseline_answers, baseline_in_region;
    uint64_t in_region_ms, answer_ms; /* last answer while away: the left region's; any */
    struct policy_tail tails[GTM_LOAD_COUNT];
    unsigned tail_scaled[GTM_LOAD_COUNT]; /* pools whose replicas count in the baseline */
    char tail_unseen[GTM_LOAD_COUNT][SYNTHETIC_ERROR_BYTES]; /* see gtm_synthetic_findings */
    size_t names_count, vantages_count, count;
    struct synthetic__name names[SYNTHETIC_NAMES_MAX];
    struct synthetic__vantage vantages[SYNTHETIC_VANTAGES_MAX];
    struct synthetic__probe probes[SYNTHETIC_NAMES_MAX * SYNTHETIC_VANTAGES_MAX];
};

static inline uint64_t synthetic__now_ms(void)
{
    return gtm_boot_ms();
}

/* Starts probing in that phase. opts is borrowed; resolver may be NULL. Returns NULL if there is no
 * name to probe, the resolver's address is invalid, or memory runs out. */
struct synthetic__session *synthetic__session_new(const struct gtm_synthetic_opts *opts,
                                                  const char *region, const char *resolver,
                                                  enum synthetic__phase phase);
void synthetic__session_free(struct synthetic__session *session); /* NULL is fine */
/* Enters a phase. SYNTHETIC_PHASES stops the probes for good. */
void synthetic__set_phase(struct synthetic__session *session, enum synthetic__phase phase);
/* Accounts for time in which this thread did not run. Call it before timing a request. */
void synthetic__detect_stall(struct synthetic__session *session);
/* Adds the gaps that have not ended yet to the tallies of the present phase. */
void synthetic__tally_gaps(struct synthetic__session *session);

/* Times out the probe's old requests, and starts a new one. Call it once in each interval. */
void synthetic__tick(struct synthetic__probe *probe);
/* Cancels the probe's query and requests without counting them. */
void synthetic__stop_probe(struct synthetic__probe *probe);
/* Counts a request that has ended. Its ctx is the session. */
health_asker_fn synthetic__on_answer;

/* Samples the left region's load, in the phases baseline and soak. Call it once a second. */
void synthetic__tail_sample(struct synthetic__session *session);
/* Adds "tail" and "tail_unseen" to this node's message, if it has them. */
void synthetic__tail_add(const struct synthetic__session *session, struct gtm_json *message);

/* ---- provider.c: whether outside DNS providers follow gtm, also without a drill ---- */

/* Begins as zeros. Clear `current` when the configuration changes. */
struct synthetic__providers {
    struct synthetic__provider *all; /* one for each policy with followed_by */
    size_t count, next;
    bool current; /* they are those of the active configuration */
};
/* Queries the providers of policies that have a region out of service. Call it once a second. */
void synthetic__providers_second(struct synthetic__providers *providers,
                                 const struct gtm_synthetic_opts *opts);
/* Adds ProviderDiffers for each provider that is overdue with removing a region. */
void synthetic__providers_problems(const struct synthetic__providers *providers,
                                   struct gtm_problem_list *list);
void synthetic__providers_fini(struct synthetic__providers *providers);

/* ---- message.c ---- */

/* Returns this node's results as a message, which the caller frees, or NULL without memory. */
struct gtm_json *synthetic__message(struct synthetic__session *session);

/* ---- evaluate.c, findings.c: pure; they take any JSON ---- */

#define SYNTHETIC_MESSAGES_MAX ((size_t)2 * GTM_SYNTHETIC_NODES_MAX)
/* One node's latest message (borrowed, may be NULL), and how long ago it arrived. */
struct synthetic__received {
    const struct gtm_json *message;
    uint64_t silent_ms;
};
/* The messages of all nodes, with the drill's present step and its left region. */
struct synthetic__inbox {
    const char *step, *region;
    size_t count;
    struct synthetic__received items[SYNTHETIC_MESSAGES_MAX];
};
/* Returns whether a node that was still probing has sent nothing for ten seconds. */
bool synthetic__is_silent(const struct synthetic__received *received);
/* These two do the work of gtm_synthetic_status and gtm_synthetic_findings. */
void synthetic__evaluate(const struct synthetic__inbox *inbox, bool loss, uint64_t target_ms,
                         struct gtm_synthetic_status *ret);
struct gtm_json *synthetic__findings(const struct synthetic__inbox *inbox);
/* Returns a count or time in a message, or 0 if it is invalid. Sums of these do not overflow. */
uint64_t synthetic__number(const struct gtm_json *object, const char *key);

#endif
