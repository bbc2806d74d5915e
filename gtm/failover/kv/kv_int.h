/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of the module share. Control thread; times in ms are monotonic unless they say
 * otherwise.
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

struct kv_member {
    struct kv_group *group;
    char name[KV_NAME_BYTES], region[KV_NAME_BYTES];
    bool is_copy, near; /* near: in this node's region */
    bool announced;     /* its region will be drained */
    char *url;
    struct etcdc *calls, *looks; /* two, so that a look never waits behind writes */
    /* The last look. */
    bool looked, looking, probing, answers, learner, no_space;
    bool is_new; /* `calls` does not expect it yet, as it has come back */
    uint64_t asked_ms, heard_ms, led_ms, probed_ms, round_trip_ms;
    int64_t since_ms; /* Unix time: it answers, or does not */
    uint64_t cluster_id, id, leader, term;
    uint64_t named_ms; /* since when it names that leader */
    int64_t revision, db_bytes;
    char error[KV_TEXT_BYTES];   /* why it does not answer */
    char refusal[KV_TEXT_BYTES]; /* why it takes no calls of ours; "" = it does */
    /* acks: all. */
    unsigned polls;
    uint64_t polled_ms;
    struct kv_copy *copy;
};

void kv_members_look(struct kv_group *g, unsigned every_ms);
/* It may be asked: it answers, and is of the cluster that it should be. */
bool kv_usable(const struct kv_member *m);
/* And, being no copy, has a leader. */
bool kv_up(const struct kv_member *m);
/* Or was so a moment ago: an election does not end the wait for it. */
bool kv_awaited(const struct kv_member *m);
/* Why not; NULL: it is up, or a copy that is usable. */
const char *kv_ailment(const struct kv_member *m);
/* It does not answer, but lost packets would explain that at its distance: no problem yet. */
bool kv_may_be_slow(const struct kv_member *m);
/* The n-th best member that is no copy, around again behind the last; late those that have not
 * heard of the last election, and those without a leader only when there is no other. NULL: none is
 * usable, or the cluster is not agreed. */
struct kv_member *kv_pick(const struct kv_group *g, unsigned n);
struct kv_member *kv_any(const struct kv_group *g);    /* that is usable and no copy; or NULL */
struct kv_member *kv_leader(const struct kv_group *g); /* NULL: none, or none of the members */
uint64_t kv_longest_trip_ms(const struct kv_group *g);

/* --- leader.c --- */

struct kv_move {
    enum { KV_STAYS = 0, KV_HOLDS, KV_MOVES } state;
    struct kv_member *from, *to;
    uint64_t began_ms, again_ms, asked_ms, made; /* asked: what is announced */
    unsigned failures;
    bool returned;             /* the leader is back where it was moved from a moment ago */
    char error[KV_TEXT_BYTES]; /* of the last attempt */
};
void kv_move_foresee(struct kv_group *g); /* asks which drains are announced */
/* Begins and goes on with a move. True: new writes wait. */
bool kv_move_on(struct kv_group *g);
struct kv_member *kv_successor(const struct kv_group *g); /* NULL: none is fit */

/* --- tail.c: the latest changes of users' keys --- */

struct kv_change {
    int64_t revision;
    bool deleted;
    struct etcdc_buf key, value; /* behind the struct */
};
struct kv_change *kv_change_new(const struct etcdc_kv *kv, bool deleted); /* for gtm_free */

/* Zero-initialise with group, changed and arg. Has all changes behind `from` up to `seen`; the
 * oldest go when they are too many. */
struct kv_tail {
    struct kv_group *group;
    void (*changed)(void *arg); /* must not stop it */
    void *arg;
    int64_t from, seen; /* 0 = stopped */
    struct kv_change **changes;
    size_t first, count, cap, bytes;
    struct etcdc_history *history;
    bool failed, compacted;
    unsigned tries;
    uint64_t came_ms, moved_ms, again_ms; /* moved: or had no need to */
    char error[KV_TEXT_BYTES];
};
void kv_tail_start(struct kv_tail *t, int64_t after);
void kv_tail_stop(struct kv_tail *t);
void kv_tail_tick(struct kv_tail *t);                             /* mends it; may raise `from` */
size_t kv_tail_behind(const struct kv_tail *t, int64_t revision); /* index of the first change */
void kv_tail_forget(struct kv_tail *t, int64_t revision);         /* those up to it */

/* --- calls.c: requests on their way --- */

#define KV_TRIES_MAX 16u
struct kv_call;
struct kv_try {
    struct kv_call *call;
    struct kv_member *member; /* NULL: not under way */
};
struct kv_call {
    struct kv_group *group;
    struct kv_call *next, **at;
    struct gtm_kvs_ask
        ask; /* key, value and id are its own; other texts last through its beginning */
    gtm_kvs_done_fn *done;
    void *arg;
    void (*go_on)(struct kv_call *c); /* by the timer, and whenever something may have changed */
    struct gtm_timer *timer;
    uint64_t began_ms, tried_ms, tried_elections;
    struct kv_try tries[KV_TRIES_MAX];
    unsigned tries_count, term_tries, under_way; /* term_tries: since the last election */
    char error[KV_TEXT_BYTES];                   /* of the last try */
    /* Writes. */
    bool maybe;    /* a try had no clear answer */
    bool own_id;   /* made here: nobody else can send it */
    bool bare;     /* a delete without its id, since etcd takes no puts */
    bool refused;  /* for lack of space: it is being looked whether that is so */
    bool repeated; /* its id was there */
    int64_t committed, deleted;
    uint64_t committed_ms;
    char digest[GTM_SHA256_HEX_BYTES];
    /* Reads. */
    struct kv_member *only;
    struct kv_key from, end;
    int64_t at_revision;
    struct kv_position position; /* of a copy */
    bool cut, dead;
    bool far; /* this region cannot answer */
    /* Watches. */
    struct kv_tail *tail;     /* its own */
    struct gtm_json *changes; /* taken from it, not yet answered */
};

/* Answers and frees the call. Takes item. */
void kv_answer(struct kv_call *c, enum gtm_kvs_outcome outcome, struct gtm_json *item,
               const char *fmt, ...) GTM_PRINTF(4, 5);
void kv_answer_with(struct kv_call *c, const struct gtm_kvs_answer *answer);
void kv_calls_end(struct kv_group *g, const char *why);
struct kv_member *kv_try_whom(const struct kv_call *c); /* as kv_pick */
/* A new try at the member; NULL: too many are under way. Its callback calls kv_try_end. */
struct kv_try *kv_try_begin(struct kv_call *c, struct kv_member *m);
struct kv_member *kv_try_end(struct kv_try *t, int code, const char *text);
void kv_tries_cancel(struct kv_call *c);
/* Is another try due? Else the timer is set; when time is up, false with *ret_over. */
bool kv_try_due(struct kv_call *c, bool *ret_over);
void kv_unavailable(struct kv_call *c);
/* `name` as text, or null and `name`_base64. */
void kv_add_bytes(struct gtm_json *object, const char *name, struct etcdc_buf bytes);
void kv_add_count(struct gtm_json *object, const char *name, bool known, int64_t value);

void kv_write_begin(struct kv_call *c);   /* write.c */
void kv_write_answer(struct kv_call *c);  /* of one that is committed: waits no longer */
void kv_writes_tick(struct kv_group *g);  /* keeps a lease for ids */
void kv_writes_acked(struct kv_group *g); /* a member has got further */
void kv_read_begin(struct kv_call *c);    /* read.c; get, list, dead */
void kv_watch_begin(struct kv_call *c);   /* watch.c */
void kv_watches_tick(struct kv_group *g);

/* --- survey.c: certificates and new connections, checked ahead of time --- */

struct kv_survey;
/* files: CA, certificate and key, each may be NULL. NULL, as for lack of memory, is fine below. */
struct kv_survey *kv_survey_new(const struct kv_group *g, char *const files[3]);
void kv_survey_free(struct kv_survey *s);
void kv_survey_problems(const struct kv_survey *s, struct gtm_problem_list *list);

/* --- kv.c --- */

struct kv_head {
    int64_t revision, at_ms; /* the source had nothing newer at that Unix time */
};

struct kv_group {
    struct gtm_kvs *kvs;
    char name[KV_NAME_BYTES];
    char *described;       /* what it was made from */
    struct gtm_json *conf; /* classes point into it */
    bool kept, runs, acks_all;
    char wrong[KV_TEXT_BYTES]; /* in the configuration; then it does not run */
    int64_t made_ms;           /* Unix time */
    struct kv_member *members;
    size_t members_count, voters;
    struct kv_classes classes;
    unsigned in_flight;
    int64_t quota_bytes;
    uint64_t lag_max_ms;
    uint64_t cluster_id, term; /* 0 = not known */
    bool agreed;        /* most members have shown that id; until then only local reads go there */
    uint64_t leader;    /* of that term; 0 = none */
    uint64_t elections; /* rises with each new leader or term */
    uint64_t led_ms, misplaced_ms; /* a member had a leader last; it is in a drained region since */
    const struct kv_member *is_own; /* of gtm's etcd */
    struct gtm_timer *timer;
    struct kv_survey *survey;
    struct kv_move move;
    struct kv_call *calls;
    size_t calls_count, watches;
    struct kv_tail tail; /* of watches */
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
bool kv_acts(const struct kv_group *g);
/* Why the group takes no requests at all; NULL: it does. */
const char *kv_closed(const struct kv_group *g, char out[KV_TEXT_BYTES]);
/* spec.c: from the group of the intent and its JSON. False: out of memory; g->wrong: else. */
bool kv_describe(struct kv_group *g, const struct gtm_group *group, const struct gtm_json *conf);
/* Makes the members' clients. False: g->wrong. */
bool kv_connect(struct kv_group *g);

/* Hooks of gtm_kvs_module. */
void kv_metrics(void *self, struct gtm_metrics *m);
void kv_problems_own(void *self, struct gtm_problem_list *list);

#endif
