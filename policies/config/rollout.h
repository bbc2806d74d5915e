/* SPDX-License-Identifier: Apache-2.0
 *
 * A revision on its way to all nodes: who answers from it first, whether they fare worse, and when
 * it goes on or back. Pure; any thread.
 *
 *     asking ► node ► region ► passed        name servers say whether they have users; then
 *        └───────┴───────┴───► taken back    canaries answer from it, and others are compared
 *
 * The record stands in the store and moves by compare-and-set, so whoever sees it may drive it. No
 * clock of one node is compared with another's: each says how long it has seen something.
 *
 * The first canary is chosen by these preferences, in order: it is not drained; it receives
 * queries; it is not faulty; the roll-out before did not lose it; it is in the region where that
 * one was taken back; its region has at most half of the name servers; it is not the leader; it did
 * not receive the apply. The step `region` is skipped if it would add no canary. A canary that
 * fails for a fault of its own is replaced.
 */
#ifndef GTM_POLICIES_CONFIG_ROLLOUT_H
#define GTM_POLICIES_CONFIG_ROLLOUT_H

#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/base/sha.h"
#include "gtm/model/rollout.h"

#define POLICY_ROLLOUT_CANARIES_MAX 32
#define POLICY_ROLLOUT_COMPARED_MAX 3
#define POLICY_ROLLOUT_PARTS_MAX    (POLICY_ROLLOUT_CANARIES_MAX + POLICY_ROLLOUT_COMPARED_MAX)
#define POLICY_ROLLOUT_NAME_BYTES   64
#define POLICY_ROLLOUT_WHY_BYTES    480
#define POLICY_ROLLOUT_ASK_MS       2000u   /* for the last name server's word */
#define POLICY_ROLLOUT_SILENT_MS    10000u  /* of a canary; it goes back by itself then, too */
#define POLICY_ROLLOUT_LOAD_MS      600000u /* to fetch and compile it */
#define POLICY_ROLLOUT_ANSWERS_MIN  20u     /* fewer prove nothing */
#define POLICY_ROLLOUT_BURSTS_MIN   4u      /* of probes: fewer say nothing of latency */

enum policy_rollout_state {
    POLICY_ROLLOUT_ASKING = 0,
    POLICY_ROLLOUT_NODE,
    POLICY_ROLLOUT_REGION,
    POLICY_ROLLOUT_PASSED,
    POLICY_ROLLOUT_BACK,
    POLICY_ROLLOUT_STATES
};
extern const char *const policy_rollout_state_words[POLICY_ROLLOUT_STATES];

/* Answers that do not help, the worst first. */
enum policy_rollout_miss {
    POLICY_ROLLOUT_SERVFAIL = 0,
    POLICY_ROLLOUT_REFUSED,
    POLICY_ROLLOUT_NXDOMAIN,
    POLICY_ROLLOUT_EMPTY,
    POLICY_ROLLOUT_MISSES
};
extern const char *const policy_rollout_miss_words[POLICY_ROLLOUT_MISSES];

struct policy_rollout_part {
    char node[POLICY_ROLLOUT_NAME_BYTES];
    int64_t started_ms;             /* tells its process from a later one */
    enum policy_rollout_state from; /* the step from which it is a canary; PASSED: it is compared */
};

struct policy_rollout {
    int64_t rev, base_rev;
    char sha256[GTM_SHA256_HEX_BYTES]; /* of its manifest */
    enum policy_rollout_state state;
    struct gtm_rollout_conf conf;
    unsigned judged;            /* so many kinds of miss count; the change explains the others */
    bool has_marks;             /* for intent/cur: see gtm_intent_cur_print */
    int64_t began_ms, moved_ms; /* Unix time, for people */
    char who[128], origin[POLICY_ROLLOUT_NAME_BYTES], region[POLICY_ROLLOUT_NAME_BYTES];
    struct policy_rollout_part parts[POLICY_ROLLOUT_PARTS_MAX];
    size_t parts_count;
    char found[POLICY_ROLLOUT_PASSED][POLICY_ROLLOUT_WHY_BYTES]; /* by step that has passed */
    bool proved;                                                 /* a canary had users */
    bool ordered; /* taken back by somebody's word, and not for a fault */
    bool untried; /* taken back because no name server could try it */
    char why[POLICY_ROLLOUT_WHY_BYTES];
    /* The canary that was lost without a word about the revision, so that its host may be to blame.
     * While asking, this and `region` are those of the roll-out before. */
    char failed_on[POLICY_ROLLOUT_NAME_BYTES];
};

struct policy_rollout_sample {
    uint64_t answers, misses[POLICY_ROLLOUT_MISSES];
    uint32_t latency_us; /* the fastest probe of the last bursts; 0 = unknown */
    uint32_t bursts;
};

/* What a name server says of one roll-out. */
struct policy_rollout_report {
    char sha256[GTM_SHA256_HEX_BYTES];
    int64_t started_ms;
    enum policy_rollout_state step;
    uint64_t served_ms; /* from the revision, in that step */
    struct policy_rollout_sample before, since;
    /* Of a node that is compared: each kind of miss with all worse ones, in its worst stretch. */
    unsigned worst_permille[POLICY_ROLLOUT_MISSES];
    char refusal[POLICY_ROLLOUT_WHY_BYTES]; /* "" = none */
    bool own_fault;                         /* the refusal says nothing about the revision */
};

/* A registered name server, as the driver sees it. */
struct policy_rollout_server {
    char name[POLICY_ROLLOUT_NAME_BYTES], region[POLICY_ROLLOUT_NAME_BYTES];
    int64_t started_ms;
    bool able; /* its version can be a canary */
    bool leads, drained, faulty;
    uint64_t silent_ms; /* since its report changed, or the driver began to look */
    struct policy_rollout_report report;
};

struct policy_rollout_world {
    bool base_stands; /* intent/cur is base_rev, and the manifest is the roll-out's */
    int64_t cur_rev;
    uint64_t step_ms; /* for how long the driver has seen this step */
    const struct policy_rollout_server *servers;
    size_t servers_count;
};

static inline bool policy_rollout_runs(const struct policy_rollout *rollout)
{
    return rollout->rev > 0 && rollout->state < POLICY_ROLLOUT_PASSED;
}
/* NULL: that node has none. */
const struct policy_rollout_part *policy_rollout_part(const struct policy_rollout *rollout,
                                                      const char *node);

/* Tells a new roll-out where the one before has failed. */
void policy_rollout_follow(struct policy_rollout *rollout, const struct policy_rollout *before);
/* Moves it on. False: it stays as it is. */
bool policy_rollout_step(struct policy_rollout *rollout, const struct policy_rollout_world *world);
void policy_rollout_take_back(struct policy_rollout *rollout, const char *fmt, ...)
    GTM_PRINTF(2, 3);

/* What a node keeps from one report to the next. Zero-initialise when it begins to count. */
struct policy_rollout_tally {
    struct policy_rollout_sample earlier[2], stretch_began;
};
/* Puts what was counted so far into the next report. Nodes begin to count, and report, at different
 * times, and a flood that meets all of them must not look like a canary's own: so a canary tells
 * its answers two reports late, and the others also tell their worst stretch. */
void policy_rollout_count(struct policy_rollout_report *report, struct policy_rollout_tally *tally,
                          const struct policy_rollout_sample *since, bool canary);
/* Has a canary fared worse than before, by more than the others have? Then how, for people. */
bool policy_rollout_worse(const struct policy_rollout_report *canary,
                          const struct policy_rollout_report *const *others, size_t others_count,
                          unsigned judged, char ret_why[POLICY_ROLLOUT_WHY_BYTES]);
/* For `judged`, from gtm_intent_diff: who removes names expects NXDOMAIN, who removes a zone
 * REFUSED. */
unsigned policy_rollout_judged(const struct gtm_json *diff);

struct policy_rollout_here {
    const char *node;
    int64_t started_ms;
    int64_t cur_rev, served_rev; /* of intent/cur; in force here for everything */
    uint64_t unheard_ms;         /* since the store took its last report */
};
/* Is this node to answer from the revision? After it has passed: until it is in force here. */
bool policy_rollout_answers(const struct policy_rollout *rollout,
                            const struct policy_rollout_here *here);

/* --- a node with a fault of its own --- */

struct policy_rollout_standing {
    int64_t rev; /* that it serves */
    bool faulty; /* it lacks disk space, descriptors or the right time, or cannot load a revision */
};
/* Should a controller leave leading to that other one? Never do two leave it to each other. */
bool policy_rollout_yields(struct policy_rollout_standing own,
                           struct policy_rollout_standing other);
/* Should a name server that cannot load the active revision call itself not ready? Of `servers` in
 * service, `ahead` serve a later revision than it does, and must be able to take all queries. */
bool policy_rollout_stands_aside(size_t ahead, size_t servers);

/* --- as texts in the store (rollout_doc.c) --- */

/* New; NULL: out of memory. */
char *policy_rollout_print(const struct policy_rollout *rollout);
char *policy_rollout_report_print(const struct policy_rollout_report *report);
/* False: it is none, and *ret is all zero. Texts are cut to fit. */
bool policy_rollout_parse(const char *text, size_t len, struct policy_rollout *ret);
bool policy_rollout_report_parse(const char *text, size_t len, struct policy_rollout_report *ret);
/* For the API; new. */
struct gtm_json *policy_rollout_json(const struct policy_rollout *rollout);

#endif
