/* SPDX-License-Identifier: Apache-2.0
 *
 * "Last good" is earned. Each thing that a node loads (the intent, a zone, a table, the geography)
 * has versions, told apart by a print of their bytes. One that comes into force is on probation
 * until one process has served it for POLICY_PROBATION_MS. What a death of the process costs it:
 *
 *     the process ended by               the load that came last    all else on probation
 *     a fault, abort, the watchdog       goes back at once          at the second death
 *     the kernel, for want of memory     at the second death        at the third
 *     SIGKILL, nobody knows whose        at the third, and only if it never came into force
 *     a stop, a hand-over, a power cut   nothing
 *
 * Back means to the version before; for one that saw an earlier death, to the last that earned it.
 * What is in force and has nothing before it goes only at the third death. What has earned its
 * place goes only when the process died three times in a row while it read just that. A version
 * that went is a suspect: it is refused until it is pardoned or comes as another revision.
 *
 * Pure. Nothing fails, nothing is allocated; a thing that is all zero has no versions.
 *
 * A revision with the same files as a good one is the same version, so it is good at once. A kill
 * for lack of memory is recognised by the counter oom_kill in /proc/vmstat (gtm/base/death.c).
 */
#ifndef GTM_POLICIES_CONFIG_PROBATION_H
#define GTM_POLICIES_CONFIG_PROBATION_H

#include <stddef.h>
#include <stdint.h>

#define POLICY_PROBATION_MS      600000u
#define POLICY_PROBATION_STEP_MS 60000u /* of a longer time without a look no more was served */
#define POLICY_VERSIONS_MAX      10
#define POLICY_EARNED_KEPT       3 /* of the intent; of what changes by itself one fewer */
#define POLICY_SUSPECTS_KEPT     2

enum policy_end {
    POLICY_END_BLAMELESS = 0, /* a stop, a hand-over, a power cut; or nothing ran before */
    POLICY_END_CRASH,
    POLICY_END_MEMORY,
    POLICY_END_KILLED,
    POLICY_END_COUNT
};

struct policy_death {
    enum policy_end end;
    int signal;
    int64_t at_ms; /* Unix time, for people */
};

/* What a process left behind of itself. */
struct policy_remains {
    bool stopped; /* it began to end in order */
    int signal;   /* a fatal one that it saw; 0 = none */
    bool same_boot;
    bool memory_kills; /* the kernel has killed some process for memory since it looked last */
};
enum policy_end policy_probation_end(const struct policy_remains *remains);

enum policy_version_flag {
    POLICY_VERSION_READING = 1,     /* it is being parsed */
    POLICY_VERSION_COMING = 2,      /* the load that it is part of is not over */
    POLICY_VERSION_TRIED = 4,       /* loaded in this process, not to come into force */
    POLICY_VERSION_IN_FORCE = 8,    /* now, or when the last process ended */
    POLICY_VERSION_SERVED = 16,     /* it has been in force, and was not taken back */
    POLICY_VERSION_COPY = 32,       /* the node has a copy to go back to */
    POLICY_VERSION_EARNED = 64,     /* "good" */
    POLICY_VERSION_SUSPECT = 128,   /* see `death` */
    POLICY_VERSION_WANTED = 256,    /* a suspect that would be in force but for that */
    POLICY_VERSION_TIMED = 512,     /* from_ms is of this process */
    POLICY_VERSION_OUTLIVED = 1024, /* it has earned its place after it was replaced: see `flows` */
    POLICY_VERSION_FLAGS = 2047
};

struct policy_version {
    uint64_t print;
    int64_t rev, coming_rev; /* revisions of a cluster: as served, as read last; else 0 */
    uint64_t load;           /* the number of the load that brought it */
    uint64_t from_ms;        /* of the time served */
    int64_t since_ms;        /* Unix time, for people: when it came */
    unsigned flags;
    unsigned deaths; /* that count against it */
    struct policy_death death;
};

struct policy_thing {
    struct policy_version versions[POLICY_VERSIONS_MAX]; /* the one that came last first */
    unsigned count;
    /* It changes by itself, perhaps more often than probation lasts: a version earns its place also
     * when the process that loaded it lives so long with later ones. That proves less:
     * should it come into force again, it is on probation. */
    bool flows;
};

/* A version as it is met, and when. */
struct policy_sight {
    uint64_t print;
    int64_t rev;
    uint64_t load;      /* rises with each load, also from process to process */
    uint64_t served_ms; /* by policy_probation_clock */
    int64_t wall_ms;
    bool dry;    /* it is only tried */
    bool wanted; /* it is what the thing's source says now, not a copy of the node's own */
};

/* The time that a process has served, after passed_ms more of the monotonic clock. */
uint64_t policy_probation_clock(uint64_t served_ms, uint64_t passed_ms);

/* NULL: there is none. Valid until the thing changes. */
const struct policy_version *policy_version_of(const struct policy_thing *thing, uint64_t print);
const struct policy_version *policy_version_with(const struct policy_thing *thing, unsigned flags);

/* It was put in force last, at wall_ms. If this record does not know of that, a program that keeps
 * none did it, before an upgrade: then it has earned its place, and true is returned. */
bool policy_probation_adopt(struct policy_thing *thing, const struct policy_sight *sight);
/* It is about to be parsed. False: it is a suspect, and must not be. */
bool policy_probation_read(struct policy_thing *thing, const struct policy_sight *sight);
void policy_probation_read_ends(struct policy_thing *thing, uint64_t print, bool fine);
/* Sets flags of a version, if it is known. */
void policy_probation_mark(struct policy_thing *thing, uint64_t print, unsigned flags);
/* It is in force. A print that is not known, as 0: the one that was in force still is. */
void policy_probation_serves(struct policy_thing *thing, const struct policy_sight *sight);
/* No load is under way: what has not come into force will not. */
void policy_probation_settle(struct policy_thing *thing);
/* Time has been served. Returns when that changes something next; UINT64_MAX = never. */
uint64_t policy_probation_earn(struct policy_thing *thing, uint64_t served_ms);
/* An operator's word: there are no suspects. */
void policy_probation_pardon(struct policy_thing *thing);
/* It is not loaded any more: only suspects are remembered. */
void policy_probation_leaves(struct policy_thing *thing);
/* No suspect is asked for any more. */
void policy_probation_unwanted(struct policy_thing *thing);

/* A process starts after one that ended so. Afterwards POLICY_VERSION_IN_FORCE is what each thing
 * comes up with where its source is a suspect. Returns how many became suspects. */
size_t policy_probation_start(struct policy_thing *const *things, size_t count,
                              const struct policy_death *death);

#endif
