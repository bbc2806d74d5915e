/* SPDX-License-Identifier: Apache-2.0
 *
 * Emergency orders: words about a region that nodes pass on to each other, without a store. How
 * they merge, how old they are, and what they come to beside what the store says. Pure.
 *
 * Merging is a union, so it takes messages in any order and any number of times. Of a region's
 * words the one with the highest id counts. An id begins with the time of day, or, if that is more,
 * with the newest id of the region that its node knows and that word's age: so a word beats all
 * that was known where it was given, whatever the clocks say, and of two that knew nothing of each
 * other the later one wins.
 *
 * A word ends by its age, which travels with it and is measured on each node's boot-time clock.
 * Travel only makes an age too small, so the greatest is the best. The time of day counts only
 * after a reboot, and only until a node that has measured all along is heard.
 */
#ifndef GTM_POLICIES_OPERATIONS_EMERGENCY_H
#define GTM_POLICIES_OPERATIONS_EMERGENCY_H

#include <stddef.h>
#include <stdint.h>

#define POLICY_WORDS_MAX       256
#define POLICY_WORD_ID_BYTES   29 /* 15 digits, '-', 12 hexadecimal ones: ordered as texts */
#define POLICY_WORD_NAME_BYTES 64
#define POLICY_WORD_LASTS_MS   (INT64_C(2) * 3600 * 1000) /* unless it says otherwise */
#define POLICY_WORD_LONGEST_MS (INT64_C(24) * 3600 * 1000)

/* One moment on a node. */
struct policy_moment {
    int64_t boot_ms; /* never steps; begins anew with the machine */
    int64_t wall_ms; /* Unix time; may be wrong */
};

struct policy_urgency {
    /* As it was given. */
    char id[POLICY_WORD_ID_BYTES];
    char region[POLICY_WORD_NAME_BYTES];
    bool drain;       /* else: the region has no order any more */
    int64_t lasts_ms; /* of a drain */
    int64_t given_ms; /* Unix time, for people */
    int64_t seen_ms;  /* policy_stored_said_ms where it was given */
    char who[POLICY_WORD_NAME_BYTES], role[16], node[POLICY_WORD_NAME_BYTES];
    char reason[512], rules[256];
    /* What nodes learn of it. */
    bool ended;           /* by an order in the store; for good */
    bool measured;        /* born_ms is right but for the time of travel */
    int64_t born_ms;      /* on this node's boot-time clock, at the latest */
    int64_t born_wall_ms; /* unless measured: the guess, as Unix time */
};

/* By id, rising. Begins with all zero. */
struct policy_words {
    size_t count;
    struct policy_urgency all[POLICY_WORDS_MAX + 1];
};

/* What a node's copy of the store says about a word's region. Ids are "" for none. */
struct policy_stored {
    bool fresh; /* the store is heard */
    bool has_order;
    bool out, down; /* it is a drain at once, or down; the latter */
    bool gradual;   /* it is a drain in steps */
    int64_t since_ms, until_ms;
    char order_of[POLICY_WORD_ID_BYTES]; /* the word that it was made from */
    bool withdrawn;     /* by a word that no longer counts: policy_words_note_withdrawn */
    int64_t ordered_ms; /* when an operator last gave or withdrew an order */
    char newest[POLICY_WORD_ID_BYTES]; /* of the words in the audit chain */
    bool audited;                      /* this word is */
    int64_t carried_ms;                /* … and the order of this since_ms carries it; or 0 */
};

/* --- giving and merging --- */

bool policy_word_id_ok(const char *id);
/* Completes a word that is given now: id, times and age. False: no id is left above the known. */
bool policy_word_give(struct policy_urgency *word, const struct policy_words *words,
                      const struct policy_stored *stored, struct policy_moment now,
                      uint64_t chance);
/* True: there is something to pass on. Of more than POLICY_WORDS_MAX words one goes. */
bool policy_words_merge(struct policy_words *words, const struct policy_urgency *word);
/* The one that goes first: the lowest that does not count, else the lowest. count > 0. */
const struct policy_urgency *policy_words_spare(const struct policy_words *words);
/* The one that counts for the region; NULL: none. */
const struct policy_urgency *policy_words_newest(const struct policy_words *words,
                                                 const char *region);

/* --- age --- */

/* As it is told or saved. */
struct policy_age {
    int64_t least_ms;
    int64_t guess_ms; /* -1: least_ms is measured */
};
struct policy_age policy_word_tell_age(const struct policy_urgency *word, struct policy_moment now);
void policy_word_take_age(struct policy_urgency *word, struct policy_age age,
                          struct policy_moment now);
/* It was read as of `saved`, and the machine has started again since. */
void policy_word_rebooted(struct policy_urgency *word, struct policy_moment saved,
                          struct policy_moment now);
int64_t policy_word_age_ms(const struct policy_urgency *word, struct policy_moment now);
/* A drain that has neither ended nor run out. */
bool policy_word_runs(const struct policy_urgency *word, struct policy_moment now);

/* --- beside the store; but for policy_word_step, of the word that counts --- */

/* When an operator last spoke of the region through the store; 0 = never. */
int64_t policy_stored_said_ms(const struct policy_stored *stored);
/* An undrain that a drain has followed must still take an older order away, at that drain's end. */
void policy_words_note_withdrawn(const struct policy_words *words, const char *region,
                                 struct policy_stored *stored, struct policy_moment now);
/* Does the store have a later word on the region? */
bool policy_word_overtaken(const struct policy_urgency *word, const struct policy_stored *stored,
                           struct policy_moment now);
/* … one that has ended this drain? Then `ended` is to be set, for nodes without the store. */
bool policy_word_ended_by(const struct policy_urgency *word, const struct policy_stored *stored,
                          struct policy_moment now);

enum policy_lay {
    POLICY_LAY_NOTHING = 0, /* the store's order holds, or its absence */
    POLICY_LAY_DRAIN,
    POLICY_LAY_AUTO /* the store's order does not hold */
};
enum policy_lay policy_word_lay(const struct policy_urgency *word,
                                const struct policy_stored *stored, struct policy_moment now);

/* What the store lacks. Each is one commit, which holds only if the store is as it was looked at.
 */
enum policy_word_step {
    POLICY_WORD_REST = 0,
    POLICY_WORD_AUDIT,    /* its entry, and nothing else */
    POLICY_WORD_COVERED,  /* … and the order that is there carries it, from now on at once */
    POLICY_WORD_ORDER,    /* … and it becomes the order */
    POLICY_WORD_WITHDRAW, /* … and the order goes */
    POLICY_WORD_END       /* it has its entry, and its order's time is over */
};
/* counts: it is the region's newest. held: it would leave a name without an answer. */
enum policy_word_step policy_word_step(const struct policy_urgency *word, bool counts, bool held,
                                       const struct policy_stored *stored,
                                       struct policy_moment now);

#endif
