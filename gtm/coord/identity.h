/* SPDX-License-Identifier: Apache-2.0
 *
 * Is what lies in etcd our store, and not older than what this node has seen? Pure.
 *
 * | epoch in etcd | id, cluster, revision and marks       | judgement                           |
 * |---------------|---------------------------------------|-------------------------------------|
 * | any           | another cluster                       | REFUSED, unless the epoch is higher |
 * | as known      | the known ones, or later ones         | OURS (REFUSED, if it was: below)    |
 * | as known      | revision, marks or term from before   | BEHIND                              |
 * | as known      | another id, both being known          | REFUSED: made anew                  |
 * | higher        | any                                   | ADOPTED: somebody has decided so    |
 * | lower or none | any                                   | BEHIND: from before, or made anew   |
 * | "restoring"   | any                                   | REFUSED, until it is done           |
 * A node that knows nothing takes what there is (ADOPTED), unless it is being restored.
 *
 * The id tells a store from one made anew: an etcd whose data was wiped and whose members were
 * started again with the same flags has the same cluster id, and in time a higher revision. So it
 * is with one restored from a backup, whose id is the same, too: that it was restored is told by
 * the marks, which gtm has always written with what matters. The chain of the audit log stands for
 * what operators did, the view's number for verdicts. Each node has them on disk with its copy.
 * Where nothing is missing yet, the raft term tells: a restored cluster's begins anew.
 *
 * BEHIND may also be a member that lags: one that was paused can answer with what it had then, in
 * some versions even to a read by quorum. So others are asked, and again; only when nobody says
 * otherwise for a while (coord__doubt) it is a restored copy. One of the known epoch that was
 * refused as that stays refused (`refused`, kept on disk), also when it has grown past what is
 * known: until an operator's word raises the epoch.
 */
#ifndef GTM_COORD_IDENTITY_H
#define GTM_COORD_IDENTITY_H

#include "gtm/base/err.h"
#include "gtm/base/sha.h"
#include "gtm/coord/card.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define COORD__WHY_BYTES 256
#define COORD__ID_BYTES  GTM_STORE_ID_BYTES

/* What gtm itself counts in its store. Known ones are of the copy. */
struct coord__marks {
    int64_t audit; /* the last entry of the audit chain; 0 = none, or not known */
    /* Its hash. Found: of the entry that is the last one known, "" when that was pruned. */
    char audit_hash[GTM_SHA256_HEX_BYTES];
    int64_t view; /* number of the verdicts; 0 = none, or not known */
};

struct coord__identity {
    uint64_t cluster_id; /* 0 = nothing known */
    int64_t epoch;       /* of store/id; 0 = none */
    int64_t revision;
    bool restoring;           /* found only */
    char id[COORD__ID_BYTES]; /* of store/id, letters and digits; "" = not known */
    struct coord__marks marks;
    uint64_t term; /* raft's, as a quorum said; 0 = not known */
    bool refused;  /* known only: a copy from before was refused, and nobody has adopted it */
    int64_t changed_ms, heard_ms; /* known only, for people: as in struct gtm_store_card */
};
enum coord__judgement { COORD__OURS = 0, COORD__ADOPTED, COORD__REFUSED, COORD__BEHIND };
/* why: "" when it is OURS or ADOPTED. */
enum coord__judgement coord__identity_judge(const struct coord__identity *known,
                                            const struct coord__identity *found,
                                            char why[COORD__WHY_BYTES]);

/* How long nothing but BEHIND was heard; all 0 = it is not. */
struct coord__doubt {
    uint64_t since_ms, last_ms; /* monotonic */
    unsigned answers;
};
/* The next judgement: BEHIND becomes REFUSED when nothing else was heard for for_ms, in several
 * answers; whatever else comes ends the doubt, and a silence as long begins it anew. */
enum coord__judgement coord__doubt_next(struct coord__doubt *doubt, enum coord__judgement word,
                                        uint64_t now_ms, uint64_t for_ms);

/* Whether a's and b's ids can be of one store: the same one, or one is not known. */
bool coord__identity_same_id(const char *a, const char *b);
/* Takes the epoch and the id of a store that was not refused; an id that is not known takes no
 * known one of the same epoch away. A higher epoch is an operator's word: `refused` ends. */
void coord__identity_take(struct coord__identity *known, int64_t epoch, const char *id);
/* Sets the id; false (and ""): no letters and digits, or too many. */
bool coord__identity_set_id(struct coord__identity *identity, const char *id);

/* store/id → epoch, id and restoring; text NULL: there is none. GTM_ECORRUPT, GTM_EUNSUPPORTED. */
int coord__identity_parse(const char *text, size_t len, struct coord__identity *ret,
                          struct gtm_error *err) GTM_MUST_CHECK;
/* The text of store/id with a random id; owner, reason and before may be NULL. NULL: out of
 * memory. */
char *coord__identity_print(int64_t epoch, bool restoring, int64_t made_ms, const char *node,
                            const char *owner, const char *reason,
                            const struct gtm_store_forebears *before);

#endif
