/* SPDX-License-Identifier: Apache-2.0
 *
 * An asynchronous copy of a group's etcd (the source), as one node feeds or watches it. copy.c
 * decides which node feeds it, and makes the calls. step.c decides what the next transaction (a
 * step) holds, and makes no calls. cursor.h explains classes, and why two feeders do no harm.
 *
 * One node feeds each copy, preferably one in its region. One step is in flight at a time, with at
 * most kv.in_flight changes and KV_STEP_BYTES. Earlier classes go first, but every fourth step is
 * offered to the classes in turn, so that none starves. After a failure the pause doubles from
 * 0.1 s to 6.4 s. Control thread.
 */
#ifndef GTM_FAILOVER_KV_COPY_H
#define GTM_FAILOVER_KV_COPY_H

#include "gtm/failover/kv/kv_int.h"

#define KV_STEP_MAX   100u         /* changes; etcd takes 128 operations, and some are ours */
#define KV_STEP_BYTES (512u << 10) /* unless it is one change */

/* This node's progress with a class, beyond what the cursor says. It is void once another node has
 * written the cursor. */
struct kv_progress {
    /* While revision `part_of` needs several steps: how many of its changes are in the copy. */
    int64_t part_of;
    size_t part_done;
    /* While source and copy are compared key by key: the source's revision (0 = they are not), the
     * next key, and the size of the next page. */
    struct kv_head comparing;
    struct kv_key from;
    unsigned page_keys;
};

/* A put or delete in a step. */
struct kv_op {
    struct etcdc_buf key, value; /* borrowed until the transaction is made */
    bool deleted;
    int64_t revision;
};

/* One transaction, and the cursor and progress that hold once it has committed. */
struct kv_step {
    unsigned class;
    struct kv_op ops[KV_STEP_MAX];
    size_t ops_count, bytes;
    struct kv_cursor cursor;
    struct kv_progress progress;
    /* The range that was compared, whose dead letters are deleted; n = 0: there is none. */
    struct kv_key compared_from, compared_end;
};

/* What this node knows of one copy. */
struct kv_copy {
    struct kv_member *member;
    char by[KV_BY_BYTES]; /* how this node signs the cursor */
    /* The copy's state, as it was last read or written. */
    bool known, damaged, foreign; /* foreign: keys, and no cursor */
    struct kv_cursor cursor;
    int64_t cursor_revision; /* 0 = there is none */
    int64_t dead_count;
    uint64_t read_ms, changed_ms;
    /* The copy's furthest revision when the source was last asked for its own; -1 = unknown. A
     * source that answers with a lower one `went_back`. */
    int64_t must_reach;
    bool source_checked, went_back;
    /* Feeding. `busy`: a call is under way. */
    bool busy, feeds;
    bool must_read; /* the cursor is read before the next step */
    struct gtm_timer *timer;
    struct kv_tail tail;
    struct kv_progress progress[KV_CLASSES_MAX];
    unsigned limit, steps, failures; /* limit: the most changes in the next step */
    uint64_t again_ms, copied;
    struct kv_step step;
    struct kv_change *page[KV_STEP_MAX]; /* of the source */
    size_t page_count;
    struct kv_key page_end;
    struct { /* the copy has refused this change when it came alone */
        struct kv_key key;
        int64_t revision;
        bool denied;
        char why[200]; /* "" = none */
    } refused;
    char error[KV_TEXT_BYTES];
};

/* copy.c */
struct kv_copy *kv_copy_new(struct kv_member *m); /* returns NULL when memory runs out */
void kv_copy_free(struct kv_copy *copy);          /* before the members' clients; NULL is fine */
/* Reads the source's revision when that is due, and advances each copy. Call it on every tick of
 * the group. */
void kv_copies_tick(struct kv_group *g);
/* Returns why the copy must not be fed, as a static text, or NULL. */
const char *kv_copy_why_stopped(const struct kv_copy *copy);
/* Returns whether the cursor has the group's classes and, if that is known, its cluster id. */
bool kv_cursor_fits(const struct kv_group *g, const struct kv_cursor *cursor);
/* Returns for how long the class has lacked something that the source has: 0 if it lacks nothing,
 * -1 if that is unknown. */
int64_t kv_copy_lag_ms(const struct kv_copy *copy, unsigned class);

/* step.c. A class has nothing to do, follows the tail, or must be compared with the source. */
enum kv_work { KV_WORK_NONE = 0, KV_WORK_FOLLOW, KV_WORK_COMPARE };
/* Begins copy->step for the class whose turn it is; only while this node feeds the copy. Unless it
 * returns KV_WORK_COMPARE, the step is complete. */
enum kv_work kv_step_begin(struct kv_copy *copy);
/* After KV_WORK_COMPARE: gives the end of the range to read next, which begins at
 * step.progress.from. */
void kv_step_range(const struct kv_copy *copy, struct kv_key *ret_end);
/* Completes that step with the differences between the source's keys (copy->page) and the copy's
 * (`has`), up to copy->page_end. */
void kv_step_compare(struct kv_copy *copy, const struct etcdc_part *has);
/* Returns a new transaction for the complete step, or NULL when memory runs out. Its last operation
 * counts the dead letters. */
struct etcdc_txn *kv_step_txn(struct kv_copy *copy);

#endif
