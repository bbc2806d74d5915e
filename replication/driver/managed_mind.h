/* SPDX-License-Identifier: Apache-2.0
 *
 * What managed.c remembers of a store, and how a sight becomes a member of a group by it. Pure.
 */
#ifndef GTM_REPLICATION_DRIVER_MANAGED_MIND_H
#define GTM_REPLICATION_DRIVER_MANAGED_MIND_H

#include "replication/driver/managed.h"

/* On disk before a verb runs. All zero at first. */
struct repl_managed_mind {
    uint32_t generation; /* of its data; 0 = not known */
    bool writes;         /* it is the primary of that one, whether it runs or not */
    int64_t epoch;       /* as if stamped */
    uint32_t parent;     /* the generation that it has left for its own, at `began` */
    uint64_t began;
    uint32_t next;  /* a promotion to this one was asked for, and may still come */
    uint32_t asked; /* the same, kept also after a demote: what it has beyond `asked_at` is of it */
    uint64_t asked_at;
    uint32_t aim; /* it was sent to the primary of this one, which has all beyond `aim_floor` */
    uint64_t aim_floor;
    bool demoted; /* as a primary that ran, and was last seen at `demoted_at` */
    uint64_t demoted_at;
    bool unsure;  /* it has ended as the primary, and may hold less than it acknowledged */
    bool copying; /* its data is being replaced */
    struct repl_tail tail;

    /* Of a store without a look. */
    enum repl_role role; /* UNKNOWN: not yet supposed */
    char upstream[REPL_NAME_BYTES];
};
extern const struct gtm_codec_field repl_managed_mind_fields[];

/* All of *ret but its followers. */
void repl_managed_place(struct repl_managed_mind *mind, const struct repl_call *call,
                        const struct repl_sight *sight, struct repl_database *ret);
/* Before that verb runs on a store that was last seen so. */
void repl_managed_intend(struct repl_managed_mind *mind, const struct repl_call *call,
                         const struct repl_deed *deed, const struct repl_sight *sight);
/* Is that the verb's result? */
bool repl_managed_shows(const struct repl_deed *deed, const struct repl_sight *sight);

#endif
