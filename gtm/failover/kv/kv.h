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

#include "gtm/coord/module.h"
#include "gtm/traffic/publish/publish.h"

#define GTM_KVS_KEY_MAX     1024u        /* bytes */
#define GTM_KVS_VALUE_MAX   (256u << 10) /* bytes */
#define GTM_KVS_ID_MAX      128u         /* characters */
#define GTM_KVS_LIST_MAX    64u          /* keys of one answer */
#define GTM_KVS_WAIT_MAX_MS 25000u       /* of a watch; below the API's time-out */

struct gtm_kvs;

/* Everything is borrowed. */
struct gtm_kvs_opts {
    /* Returns the cluster id of gtm's own etcd, or 0 if it is unknown. Asked only in a cluster. */
    uint64_t (*own_cluster)(void *ctx);
    /* Are users being moved away from the region? Asked for each write. */
    bool (*drained)(void *ctx, const char *region);
    /* Will a running operation drain the region? Asked ten times a second; may be NULL. */
    bool (*announced)(void *ctx, const char *region);
    void *ctx;
};
/* Requests that still wait when the module stops are answered then. Returns NULL when memory runs
 * out. */
struct gtm_kvs *gtm_kvs_new(const struct gtm_host *host, const struct gtm_kvs_opts *opts);
extern const struct gtm_module gtm_kvs_module;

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

#endif
