/* SPDX-License-Identifier: Apache-2.0
 *
 * What would one fate (gtm/model/fate.h) take? gtmd and gtmctl work it out here, and say it in the
 * same words. Pure; a table has one owner, or any number of readers.
 *
 *     fate.c         the fates of an intent, doubts about their keys, what is accepted
 *     fate_takes.c   majorities, groups, answers and room against each fate
 *     fate_words.c   sentences, warnings, JSON (Fates in deploy/openapi.yaml)
 *
 * Fates that take the same regions are one, with several names. A subject meets only the fates of
 * the regions that it is in, so the time grows with the intent and not with fates × pools.
 */
#ifndef GTM_POLICIES_FAILOVER_FATE_H
#define GTM_POLICIES_FAILOVER_FATE_H

#include "gtm/base/diag.h"
#include "gtm/model/fate.h"
#include "policies/capacity/load_survey.h"

#define POLICY_FATE_KINDS    GTM_FATE_UNKNOWN /* that are taken; the others are doubts */
#define POLICY_FATE_SUBJECTS 5                /* named in one finding; the others are counted */
#define POLICY_FATE_DOUBTS   100
#define POLICY_FATE_LISTED   100 /* fates in JSON, the worst first, unless a limit says otherwise */
#define POLICY_FATE_WARNINGS 40  /* about one file */
/* Of the losses of several regions that are worked out, the sum of their services' sites²: the
 * others are unknown. */
#define POLICY_FATE_ROOM_WORK 4000000u

/* What only a running node knows. */
struct policy_fate_running {
    bool in_cluster; /* else nothing is known of other nodes, and there is no etcd */
    unsigned etcd_endpoints;
    uint16_t controllers[GTM_REGIONS_MAX], name_servers[GTM_REGIONS_MAX]; /* registered there */
    int8_t primaries[GTM_FATE_GROUPS_MAX]; /* by group: 1 + its member; 0 = not known */
};

/* All is borrowed for the life of a table. */
struct policy_fate_of {
    const struct gtm_intent *intent;
    const struct policy_fate_running *running; /* NULL: it is a file */
    const struct policy_survey *survey;        /* of that intent; NULL: no load is known */
    struct policy_study *study;                /* whose survey it is, or NULL */
    const struct gtm_group *only;              /* of the intent: no other group, pool or room */
};

enum policy_fate_level {
    POLICY_FATE_NOTHING = 0,
    POLICY_FATE_NOTE,     /* it follows from another finding, or harms nobody by itself */
    POLICY_FATE_ACCEPTED, /* by accepted_fates */
    POLICY_FATE_WARNING
};

struct policy_fate_name {
    const char *key, *value;
    struct gtm_srcpos pos; /* where it stands first */
    bool stated;
    uint32_t accepted; /* bits of enum gtm_fate_kind */
    const char *reason;
    struct policy_regionset regions;
    unsigned regions_count;
    struct policy_fate_name *next; /* of the same fate */
};

/* All that one fate takes of one kind. */
struct policy_fate_finding {
    enum policy_fate_level level;
    uint32_t count; /* groups, pools, policies or services; 1 of the other kinds */
    uint32_t alone; /* more of them, which one of its regions takes by itself */
    uint32_t subjects[POLICY_FATE_SUBJECTS]; /* of `count`, if that is 0 of `alone`: indexes of
                                                groups, policies or pools */
    /* Of the first subject. */
    struct policy_fate_detail {
        unsigned lost, of; /* members, vantages, nodes, voters; room: regions */
        int primary;       /* the member that must be it for this to happen */
        bool now;          /* … and is. Of other kinds: only a running cluster knows this */
        bool guessed;      /* room: no load is known, and more is lost than room is kept for */
        double level;      /* room: the fullest site that is left */
    } first;
};

struct policy_fate {
    const struct policy_fate_name *names; /* a region's own first */
    bool unsure; /* a region does not state its key, or a load that it moves is not known */
    struct policy_fate_finding takes[POLICY_FATE_KINDS];
};

struct policy_fate_doubt {
    enum gtm_fate_kind kind; /* unknown or spelling */
    enum policy_fate_level level;
    const char *key; /* NULL: it is about etcd, nodes or loads */
    struct gtm_srcpos pos;
    struct policy_regionset regions; /* that it is about */
    bool now;                        /* only a running cluster knows this */
    char *text;
    const char *mend;
};

struct policy_fates {
    struct policy_fate_of of;
    struct policy_fate_name *names;
    size_t names_count;
    struct policy_fate *fates; /* the regions first, in their order */
    size_t count;
    struct policy_fate_doubt doubts[POLICY_FATE_DOUBTS];
    size_t doubts_count;
    struct {
        uint16_t count, fate[GTM_FATE_WORDS_MAX + 1];
    } of_region[GTM_REGIONS_MAX]; /* but for a fate that takes everything */
    size_t room_left_out;         /* losses beyond POLICY_FATE_ROOM_WORK */
    bool failed;                  /* memory ran out */
};

/* NULL: out of memory. With `only` it takes 20 ms at the limits (tests/bench/bench_fate.c); else it
 * belongs on a helper thread. */
struct policy_fates *policy_fates_new(const struct policy_fate_of *of);
void policy_fates_free(struct policy_fates *fates); /* NULL is fine */

/* "account=prod (us-east, eu-west) takes 2 of etcd's 3 members: …". Returns what to do; static. */
const char *policy_fate_say(const struct policy_fates *fates, const struct policy_fate *fate,
                            enum gtm_fate_kind kind, struct gtm_buf *out);
/* "account=prod": the first of its names by which that kind is not accepted. */
void policy_fate_title(const struct policy_fate *fate, enum gtm_fate_kind kind,
                       struct gtm_buf *out);
/* A new root; NULL or incomplete: out of memory. limit: of fates; 0 = POLICY_FATE_LISTED. */
struct gtm_json *policy_fates_json(const struct policy_fates *fates, size_t limit);
/* What the file alone shows, as warnings; none unless gtm_fates_stated. */
void policy_fates_warn(const struct gtm_intent *intent, struct gtm_diags *diags);

#endif
