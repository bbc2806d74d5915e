/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys and values in all regions: groups with `driver: kv`. Their members are one etcd cluster,
 * which alone decides what is written; members with `async: true` are copies in other clusters.
 *
 *      the API ► gtm_kvs_ask ► a member ◄── looks, twice a second ──► problems, metrics
 *                                 │                  └► the leader leaves a drained region
 *                                 └── its history ──► watches; copies, each with a cursor
 *
 * Nothing of it is in gtm's own store, so it goes on without. Nodes with the role controller do it.
 * Control thread; nothing waits there. The prefix is gtm_kvs, since gtm_kv is the log's.
 */
#ifndef GTM_FAILOVER_KV_KV_H
#define GTM_FAILOVER_KV_KV_H

#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/traffic/publish/publish.h"

#define GTM_KVS_KEY_MAX     1024u        /* bytes */
#define GTM_KVS_VALUE_MAX   (256u << 10) /* bytes */
#define GTM_KVS_ID_MAX      128u         /* characters */
#define GTM_KVS_LIST_MAX    64u          /* keys of one answer */
#define GTM_KVS_WAIT_MAX_MS 25000u       /* of a watch; below the API's time-out */

struct gtm_kvs;

struct gtm_kvs_opts {
    struct gtm_loop *loop;         /* borrowed, as all here */
    const struct gtm_clock *clock; /* its time of day is that of most nodes */
    const struct gtm_in_force *now;
    bool in_cluster;
    uint64_t (*own_cluster)(void *ctx); /* in a cluster: the id of gtm's etcd; 0 = not known */
    bool (*drained)(void *ctx, const char *region); /* users leave it; asked for each write */
    /* An operation that runs will drain it; asked ten times a second. May be NULL. */
    bool (*announced)(void *ctx, const char *region);
    bool (*begun)(void *ctx);  /* gtm/config/begun.h */
    bool (*serves)(void *ctx); /* else nothing is copied or moved */
    void *ctx;
};
struct gtm_kvs *gtm_kvs_new(const struct gtm_kvs_opts *opts); /* NULL: out of memory */
/* Answers whoever waits. NULL is fine, here and for the next. */
void gtm_kvs_free(struct gtm_kvs *kvs);
/* After a configuration was put in force, and every second. */
void gtm_kvs_look(struct gtm_kvs *kvs);

/* --- requests --- */

enum gtm_kvs_verb {
    GTM_KVS_GET = 0,
    GTM_KVS_LIST,
    GTM_KVS_PUT,
    GTM_KVS_DELETE,
    GTM_KVS_WATCH,
    GTM_KVS_DEAD
};
enum gtm_kvs_if { GTM_KVS_ALWAYS = 0, GTM_KVS_IF_REVISION, GTM_KVS_IF_PRESENT };
enum gtm_kvs_acks { GTM_KVS_BY_MODE = 0, GTM_KVS_ALL, GTM_KVS_MAJORITY };

/* Borrowed for the call. Texts may be NULL, but for the group and a key that is needed. */
struct gtm_kvs_ask {
    enum gtm_kvs_verb verb;
    const char *group;
    const char *key; /* list, watch: the prefix */
    /* Writes. */
    const char *value, *id;
    size_t value_len;
    enum gtm_kvs_if condition;
    int64_t if_revision; /* 0 = the key is absent */
    enum gtm_kvs_acks acks;
    bool dry_run;
    /* Reads. */
    bool local;
    const char *member; /* only this one, locally */
    int64_t min_revision;
    const char *page; /* `next` of the answer before */
    unsigned limit;   /* list, dead: 1..GTM_KVS_LIST_MAX */
    int64_t after;    /* watch; 0 = answer at once with the present revision */
    unsigned wait_ms;
};

enum gtm_kvs_outcome {
    GTM_KVS_DONE = 0,
    GTM_KVS_INDETERMINATE, /* a write may have happened, or may still; all others: it did not */
    GTM_KVS_INVALID,
    GTM_KVS_ABSENT,
    GTM_KVS_DIFFERS, /* the condition does not hold */
    GTM_KVS_ID_USED,
    GTM_KVS_TOO_LARGE,
    GTM_KVS_NO_SPACE,
    GTM_KVS_COMPACTED,
    GTM_KVS_DEAD_LETTER,
    GTM_KVS_UNAVAILABLE,
    GTM_KVS_OUTCOMES
};
extern const char *const gtm_kvs_outcome_words[GTM_KVS_OUTCOMES];

/* Borrowed for the call, but for item. */
struct gtm_kvs_answer {
    enum gtm_kvs_outcome outcome;
    const char *text; /* unless done: the cause and the next step */
    /* The receiver's, or NULL: see deploy/openapi.yaml. Unless done, what there is to add to the
     * text: `revision`, `id`. */
    struct gtm_json *item;
    const void *value; /* get */
    size_t value_len;
    int64_t key_revision; /* for If-Match; 0 = none */
};
typedef void gtm_kvs_done_fn(void *arg, const struct gtm_kvs_answer *answer);
/* Answers exactly once, perhaps before it returns; within 8 s, or a watch's wait. */
void gtm_kvs_ask(struct gtm_kvs *kvs, const struct gtm_kvs_ask *ask, gtm_kvs_done_fn *done,
                 void *arg);

/* --- what operators see, as this node finds it; kvs may be NULL --- */

/* "up", "degraded", "down" or "unknown"; appends why it is not up. NULL: no such group. */
const char *gtm_kvs_health(const struct gtm_kvs *kvs, const char *group, struct gtm_buf *why);
/* New: leader, revision, members, copies. NULL: no such group. */
struct gtm_json *gtm_kvs_json(const struct gtm_kvs *kvs, const char *group);
void gtm_kvs_problems(const struct gtm_kvs *kvs, struct gtm_problem_list *list);
void gtm_kvs_metrics(const struct gtm_kvs *kvs, struct gtm_metrics *m);

#endif
