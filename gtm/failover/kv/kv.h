/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys and values in all regions: groups with `driver: kv`. Their members are one etcd cluster,
 * which alone decides what is written. Members with `async: true` are copies in other clusters.
 *
 *      the API ► gtm_kvs_submit ► a member ◄── status checks, twice a second ──► problems, metrics
 *                                    │                   └► the leader leaves a drained region
 *                                    └── its history ──► watches; copies, each with a cursor
 *
 * Nothing of this is in gtm's own store, so it goes on while that is unreachable. Only nodes with
 * the role controller serve requests. Control thread; no function blocks. The prefix is gtm_kvs,
 * because gtm_kv belongs to the log.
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
    /* Returns the cluster id of gtm's own etcd, or 0 if it is unknown. Called only in a cluster. */
    uint64_t (*own_cluster)(void *ctx);
    /* Returns whether users are being moved away from the region. Called for each write. */
    bool (*drained)(void *ctx, const char *region);
    /* Returns whether a running operation will drain the region. Called ten times a second; may be
     * NULL. */
    bool (*announced)(void *ctx, const char *region);
    void *ctx;
};
/* Creates the state of gtm_kvs_module, which frees it when it stops, after answering the requests
 * that still wait. Returns NULL when memory runs out. */
struct gtm_kvs *gtm_kvs_new(const struct gtm_host *host, const struct gtm_kvs_opts *opts);
extern const struct gtm_module gtm_kvs_module;

/* --- requests --- */

/* DEAD lists the dead letters of a copy: the keys that it has refused. */
enum gtm_kvs_verb {
    GTM_KVS_GET = 0,
    GTM_KVS_LIST,
    GTM_KVS_PUT,
    GTM_KVS_DELETE,
    GTM_KVS_WATCH,
    GTM_KVS_DEAD
};
/* The condition of a write. */
enum gtm_kvs_if { GTM_KVS_ALWAYS = 0, GTM_KVS_IF_REVISION, GTM_KVS_IF_PRESENT };
/* Whether a committed write also waits, for a limited time, until all members have it. BY_MODE
 * follows the group's `mode`. */
enum gtm_kvs_acks { GTM_KVS_BY_MODE = 0, GTM_KVS_ALL, GTM_KVS_MAJORITY };

/* A request. It is borrowed for the call. Texts may be NULL, except for the group, and for the key
 * where the verb needs one. */
struct gtm_kvs_request {
    enum gtm_kvs_verb verb;
    const char *group;
    const char *key; /* list, watch: the prefix */
    /* Writes. A write is applied at most once for each `id`; with NULL, the module makes one. */
    const char *value, *id;
    size_t value_len;
    enum gtm_kvs_if condition;
    int64_t if_revision; /* 0 = the key is absent */
    enum gtm_kvs_acks acks;
    bool dry_run;
    /* Reads. */
    bool local;           /* the nearest member or copy answers, without a quorum */
    const char *member;   /* only this member or copy answers; implies `local` */
    int64_t min_revision; /* the answer must be at least this new */
    const char *page;     /* `next` of the answer before */
    unsigned limit;       /* list, dead: 1..GTM_KVS_LIST_MAX */
    int64_t after;        /* watch: changes after this revision; 0 = only tell the present one */
    unsigned wait_ms;     /* watch: how long to wait for a change */
};

enum gtm_kvs_outcome {
    GTM_KVS_DONE = 0,
    /* A write may have happened, or may still. After any other failure it did not happen. */
    GTM_KVS_INDETERMINATE,
    GTM_KVS_INVALID,
    GTM_KVS_ABSENT,
    GTM_KVS_DIFFERS, /* the condition does not hold */
    GTM_KVS_ID_USED, /* the id belongs to another write */
    GTM_KVS_TOO_LARGE,
    GTM_KVS_NO_SPACE,
    GTM_KVS_COMPACTED,
    GTM_KVS_DEAD_LETTER, /* the copy that was read has refused this key */
    GTM_KVS_UNAVAILABLE,
    GTM_KVS_OUTCOMES
};
extern const char *const gtm_kvs_outcome_names[GTM_KVS_OUTCOMES];

/* The answer to a request. It is valid during the callback; only `item` outlives that. */
struct gtm_kvs_answer {
    enum gtm_kvs_outcome outcome;
    const char *text; /* unless done: the cause and the next step */
    /* The body (deploy/openapi.yaml), which the callback must free; or NULL. After a failure it has
     * what there is to add to the text: `revision`, `id`. */
    struct gtm_json *item;
    const void *value; /* get */
    size_t value_len;
    int64_t key_revision; /* for If-Match; 0 = none */
};
typedef void gtm_kvs_done_fn(void *arg, const struct gtm_kvs_answer *answer);
/* Starts a request. Calls `done` exactly once, perhaps before it returns: within 8 s, or after a
 * watch's wait. `kvs` may be NULL, which gives GTM_KVS_UNAVAILABLE. */
void gtm_kvs_submit(struct gtm_kvs *kvs, const struct gtm_kvs_request *req, gtm_kvs_done_fn *done,
                    void *arg);

/* --- what operators see, as this node finds it; kvs may be NULL --- */

/* Returns "up", "degraded", "down" or "unknown", and appends why the group is not up. Returns NULL
 * if there is no such group. */
const char *gtm_kvs_health(const struct gtm_kvs *kvs, const char *group, struct gtm_buf *why);
/* Returns the group's leader, revision, members and copies as JSON that the caller frees, or NULL
 * if there is no such group. */
struct gtm_json *gtm_kvs_json(const struct gtm_kvs *kvs, const char *group);

#endif
