/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this module share; kv.h has the overview. Control thread. Times in ms are
 * monotonic unless a comment says otherwise. Members belong to their group, and the texts that are
 * returned are static or the group's. The functions named _tick run on the group's timer, at least
 * ten times a second, once kv_connect has succeeded.
 */
#ifndef GTM_FAILOVER_KV_KV_INT_H
#define GTM_FAILOVER_KV_KV_INT_H

#include "gtm/base/loop.h"
#include "gtm/base/rand.h"
#include "gtm/base/sha.h"
#include "gtm/failover/kv/cursor.h"
#include "gtm/failover/kv/kv.h"

#define KV_TEXT_BYTES   512u
#define KV_NAME_BYTES   (GTM_NAME_MAX + 1)
#define KV_CALL_MS      2000u /* of one call to a member */
#define KV_HEADS        64u
#define KV_ANSWER_BYTES (1u << 20) /* of keys and values in one answer, roughly */

struct kv_group;
struct kv_copy;

/* --- members.c: who is there, and which cluster they are --- */

/* A member of the group's etcd, or a copy. */
struct kv_member {
    struct kv_group *group;
    char name[KV_NAME_BYTES], region[KV_NAME_BYTES];
    bool is_copy, near; /* near: in this node's region */
    bool announced;     /* its region will be drained */
    char *url;
    /* Two clients, so that a status check never waits behind writes. */
    struct etcdc *client, *status_client;
    /* From the last status check. */
    bool checked, checking, probing, answers, learner, no_space;
    bool is_new; /* it has come back, and `client` does not expect its cluster id yet */
    uint64_t asked_ms, heard_ms, led_ms, probed_ms, round_trip_ms;
    int64_t since_ms; /* Unix time since which it answers, or does not */
    uint64_t cluster_id, id, leader, term;
    uint64_t named_ms; /* since when it names that leader */
    int64_t revision, db_bytes;
    char error[KV_TEXT_BYTES];   /* why it does not answer */
    char refusal[KV_TEXT_BYTES]; /* why it takes no calls of ours; "" = it does */
    /* Polls of its revision, for writes that wait for all members. */
    unsigned polls;
    uint64_t polled_ms;
    struct kv_copy *copy; /* NULL unless is_copy */
};

/* Asks for the status of each member that was last asked every_ms ago; copies once a second. */
void kv_members_check(struct kv_group *g, unsigned every_ms);
/* Returns whether requests may go to the member: it answers, is no learner, and is of the right
 * cluster. */
bool kv_is_usable(const struct kv_member *m);
/* Returns whether the member is no copy, and kv_why_down finds nothing. */
bool kv_is_up(const struct kv_member *m);
/* Returns whether a write should wait for the member: it is usable, is no copy, is neither silent
 * nor refusing, and has a leader or lost it only a moment ago, since an election does not end the
 * wait. */
bool kv_is_awaited(const struct kv_member *m);
/* Returns why the member or copy does not work, or NULL if it does. */
const char *kv_why_down(const struct kv_member *m);
/* Returns whether the member does not answer, but lost packets could still explain that at its
 * distance. That is not reported as a problem yet. */
bool kv_may_be_slow(const struct kv_member *m);
/* Returns the n-th best member that is no copy; n wraps around. Near ones come first, and those
 * that have missed the last election last. One that is not up is chosen only if none is. Returns
 * NULL if none is usable, or the cluster id is not agreed. */
struct kv_member *kv_pick_member(const struct kv_group *g, unsigned n);
/* Returns a usable member that is no copy, or NULL. */
struct kv_member *kv_any_member(const struct kv_group *g);
/* Returns the leader, or NULL if there is none among the members that are up. */
struct kv_member *kv_leader(const struct kv_group *g);
/* Returns the longest round trip to a member that is up, or 0. */
uint64_t kv_longest_trip_ms(const struct kv_group *g);

/* --- leader.c: moving etcd's leader out of a drained region --- */

/* The present or last move. New writes are held unless it is idle. */
struct kv_move {
    enum { KV_MOVE_IDLE = 0, KV_MOVE_HOLDING, KV_MOVE_REQUESTED } state;
    struct kv_member *from, *to;
    uint64_t began_ms, again_ms, asked_ms, made; /* asked_ms: for drains; made: a count */
    unsigned failures;
    bool returned;             /* the leader is back where it was moved from a moment ago */
    char error[KV_TEXT_BYTES]; /* of the last attempt */
};
/* Updates each member's `announced`, at most ten times a second. */
void kv_move_read_drains(struct kv_group *g);
/* Begins or advances a move of the leader out of a drained region. Returns true while new writes
 * must wait. The group's timer calls it, as do writes before they are sent and status answers
 * during a move. It checks kv_may_act itself before it begins a move. */
bool kv_move_advance(struct kv_group *g);
/* Returns the first member that is up and outside the drained regions, or NULL. */
struct kv_member *kv_successor(const struct kv_group *g);

/* --- tail.c: the latest changes of users' keys --- */

/* A put or delete in the group's etcd. */
struct kv_change {
    int64_t revision;
    bool deleted;
    struct etcdc_buf key, value; /* their bytes follow the struct */
};
/* Returns a copy of the pair, for gtm_free; or NULL when memory runs out. */
struct kv_change *kv_change_new(const struct etcdc_kv *kv, bool deleted);

/* A buffer that follows one member's history. It has all changes after revision `from`, up to
 * `seen`; the oldest are dropped when it grows too large. Zero-initialise it, and set `group`,
 * `changed` and `arg`. */
struct kv_tail {
    struct kv_group *group;
    void (*changed)(void *arg); /* called when there is more; must not stop the tail */
    void *arg;
    int64_t from, seen; /* 0 = stopped */
    struct kv_change **changes;
    size_t first, count, cap, bytes;
    struct etcdc_history *history;
    bool failed, compacted;
    unsigned tries;
    uint64_t came_ms, moved_ms, again_ms; /* moved_ms: it advanced, or was up to date */
    char error[KV_TEXT_BYTES];
};
/* Empties the tail, and follows the changes after that revision, which must be above 0. */
void kv_tail_start(struct kv_tail *t, int64_t after);
/* Stops the tail, if it runs, and frees its changes. */
void kv_tail_stop(struct kv_tail *t);
/* Reopens a history that has failed or stalled. After a compaction this raises `from`. */
void kv_tail_tick(struct kv_tail *t);
/* Returns the index of the first change after the revision, or t->count. */
size_t kv_tail_index_after(const struct kv_tail *t, int64_t revision);
/* Drops the changes up to the revision, and raises `from` to it. */
void kv_tail_forget(struct kv_tail *t, int64_t revision);

/* --- calls.c: requests under way --- */

#define KV_TRIES_MAX 16u
struct kv_call;
/* One attempt of a call, at one member. Several may be under way at once. */
struct kv_try {
    struct kv_call *call;
    struct kv_member *member; /* NULL: not under way */
};
/* A request, from gtm_kvs_submit until it is answered. */
struct kv_call {
    struct kv_group *group;
    struct kv_call *next, **at;
    /* The call owns its key, value and id. The other texts are valid only while it begins. */
    struct gtm_kvs_request req;
    gtm_kvs_done_fn *done;
    void *arg;
    void (*resume)(struct kv_call *c); /* by the timer, and whenever something may have changed */
    struct gtm_timer *timer;
    uint64_t began_ms, tried_ms, tried_elections;
    struct kv_try tries[KV_TRIES_MAX];
    unsigned tries_count, term_tries, under_way; /* term_tries: since the last election */
    char error[KV_TEXT_BYTES];                   /* of the last try */
    /* Writes. */
    bool ambiguous;             /* a try had no clear answer */
    bool own_id;                /* the id was made here, so nobody else can send it */
    bool without_id;            /* a delete, because a full etcd takes no put of the id */
    bool refused;               /* for lack of space; its id is being looked up */
    bool repeated;              /* an earlier request with this id was applied */
    int64_t committed, deleted; /* the revision, or 0; how many keys, or -1 = unknown */
    uint64_t committed_ms;
    char digest[GTM_SHA256_HEX_BYTES];
    /* Reads. */
    struct kv_member *only; /* the one that the request names, or NULL */
    struct kv_key from, end;
    int64_t at_revision;
    struct kv_position position; /* of a copy */
    /* cut: the page ends early, at another class. dead: the copy may have dead letters. */
    bool cut, dead;
    bool far; /* this region cannot answer */
    /* Watches. */
    struct kv_tail *tail;     /* its own, if the group's does not reach back far enough */
    struct gtm_json *changes; /* taken from it, not yet answered */
};

/* These two answer the call and free it; the callback gets the item. kv_answer turns the failure of
 * an `ambiguous` write into GTM_KVS_INDETERMINATE. */
void kv_answer(struct kv_call *c, enum gtm_kvs_outcome outcome, struct gtm_json *item,
               const char *fmt, ...) GTM_PRINTF(4, 5);
void kv_answer_with(struct kv_call *c, const struct gtm_kvs_answer *answer);
/* Answers all calls of the group: committed writes as done, the others as unavailable for `why`. */
void kv_calls_end(struct kv_group *g, const char *why);
/* Returns the member for the call's next try, or NULL, as kv_pick_member does. */
struct kv_member *kv_try_member(const struct kv_call *c);
/* Records a new try at the member. Returns NULL if too many are under way. Pass the try to etcdc as
 * the callback's argument. */
struct kv_try *kv_try_begin(struct kv_call *c, struct kv_member *m);
/* Ends a try, from its callback or when it could not be sent. Notes its error (`text` may be NULL),
 * schedules `resume`, and returns its member. */
struct kv_member *kv_try_end(struct kv_try *t, int code, const char *text);
/* Cancels the tries under way. Their callbacks do not run. */
void kv_tries_cancel(struct kv_call *c);
/* Returns whether another try is due now, and starts the call's timer. *ret_over becomes true once
 * the time is up and no try is under way: the caller must then answer. */
bool kv_try_due(struct kv_call *c, bool *ret_over);
/* Answers the call as unavailable, with the best known cause, and frees it. A write that may have
 * happened is answered as indeterminate. */
void kv_answer_unavailable(struct kv_call *c);
/* Adds the bytes as the string `name` if they are text. Otherwise `name` is null, and `name`_base64
 * has them. */
void kv_add_bytes(struct gtm_json *object, const char *name, struct etcdc_buf bytes);

/* write.c, read.c, watch.c. Each _begin starts a new call, and may answer and free it before it
 * returns. */
void kv_write_begin(struct kv_call *c);   /* put, delete */
void kv_write_answer(struct kv_call *c);  /* answers a committed write without waiting longer */
void kv_writes_tick(struct kv_group *g);  /* keeps an etcd lease ready, with which ids expire */
void kv_writes_acked(struct kv_group *g); /* call it when a member's revision has risen */
void kv_read_begin(struct kv_call *c);    /* get, list, dead letters; the dry run of a write */
void kv_watch_begin(struct kv_call *c);
/* Keeps the group's tail running, and stops it when it is unused or the etcd has gone back. */
void kv_watches_tick(struct kv_group *g);

/* --- preflight.c: certificates and new connections, checked ahead of time --- */

struct kv_preflight;
/* Starts the periodic checks of the group. `files` are the CA, certificate and key; each may be
 * NULL. Returns NULL when memory runs out, which the next two functions accept. */
struct kv_preflight *kv_preflight_new(const struct kv_group *g, char *const files[3]);
void kv_preflight_free(struct kv_preflight *s);
/* Adds problems for certificates that expire, and for members that take no new connection. */
void kv_preflight_problems(const struct kv_preflight *s, struct gtm_problem_list *list);

/* --- kv.c --- */

/* The newest revision of the group's etcd at some time. */
struct kv_head {
    int64_t revision, at_ms; /* the source had nothing newer at that Unix time */
};

/* A group with `driver: kv`. It is replaced when its configuration changes. */
struct kv_group {
    struct gtm_kvs *kvs;
    char name[KV_NAME_BYTES];
    char *conf_text;       /* `conf` as text, to notice a change */
    struct gtm_json *conf; /* classes point into it */
    bool kept, runs, acks_all;
    bool waits;                     /* as in struct gtm_group */
    char conf_error[KV_TEXT_BYTES]; /* "" = none; with one the group does not run */
    struct kv_member *members;
    size_t members_count, voters; /* voters: the members that are no copies */
    struct kv_classes classes;
    unsigned in_flight;
    int64_t quota_bytes;
    uint64_t lag_max_ms;
    uint64_t cluster_id, term; /* 0 = not known */
    bool agreed;        /* most members have shown that id; until then only local reads go there */
    uint64_t leader;    /* of that term; 0 = none */
    uint64_t elections; /* rises with each new leader or term */
    /* When a member last had a leader; since when the leader is in a drained region, or 0. */
    uint64_t led_ms, misplaced_ms;
    const struct kv_member *own_etcd_member; /* a member that is gtm's own etcd, or NULL */
    struct gtm_timer *timer;
    struct kv_preflight *preflight;
    struct kv_move move;
    struct kv_call *calls;
    size_t calls_count, watches;
    struct kv_tail tail; /* shared by the watches */
    uint64_t watched_ms;
    struct {
        int64_t id;
        uint64_t asked_ms, granted_ms;
        unsigned uses, failures;
        bool asking;
        int code; /* of the last failure */
    } lease;
    struct {
        struct kv_head ring[KV_HEADS];
        uint64_t count, asked_ms;
        int64_t asked_wall_ms;
        unsigned failures;
        bool asking;
    } heads;
    uint64_t outcomes[GTM_KVS_OUTCOMES], late_acks;
};

struct gtm_kvs {
    const struct gtm_host *host;
    struct gtm_kvs_opts opts;
    struct gtm_map *groups;
    struct gtm_intent *intent; /* that they were made from; a reference */
    struct gtm_rand rand;
};

static inline uint64_t kv_now_ms(const struct kv_group *g)
{
    return gtm_mono_ms(g->kvs->host->common);
}
static inline int64_t kv_wall_ms(const struct kv_group *g)
{
    return gtm_wall_ms(g->kvs->host->common);
}
/* Returns whether this node may move the leader and feed copies: the group runs, its cluster id is
 * agreed, and the node serves. */
bool kv_may_act(const struct kv_group *g);
/* Returns why the group takes no requests at all, perhaps in `out`; or NULL if it takes them. */
const char *kv_why_closed(const struct kv_group *g, char out[KV_TEXT_BYTES]);
/* spec.c. Fills in a new group, whose `kvs` is set, from its configuration and that as JSON.
 * Returns false when memory runs out. A mistake in the configuration goes to g->conf_error. */
bool kv_configure(struct kv_group *g, const struct gtm_group *group, const struct gtm_json *conf);
/* Makes the members' clients, once, after kv_configure. Returns false, and sets g->conf_error, on
 * failure. */
bool kv_connect(struct kv_group *g);

/* show.c. Hooks of gtm_kvs_module; `self` is the struct gtm_kvs. */
void kv_metrics(void *self, struct gtm_metrics *m);
void kv_problems_own(void *self, struct gtm_problem_list *list);

#endif
