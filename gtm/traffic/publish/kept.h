/* SPDX-License-Identifier: Apache-2.0
 *
 * The versions that a node keeps of all it loads, and which of them are good
 * (policies/config/probation.h decides). In DATA_DIR/kept:
 *
 *     run          how the process ended (gtm/base/death.h)
 *     ledger       a line of JSON for each change of a thing; the last one counts
 *     NAME.PRINT   a second name of the file that held that version: in good/, in zones/, or
 *                  geography. A cluster's revisions stay where they are (gtm/config/disk.h)
 *
 * Whoever is about to parse something says so, and is refused a suspect. A start after a death
 * puts the version before back under the first name, where a load that finds its source wrong looks
 * anyway, and so does an earlier gtmd.
 *
 * Any thread; writes a line now and then, without waiting for the disk. A disk that takes nothing
 * stops nothing: it is a problem. kept may be NULL everywhere: nothing is noted or refused.
 */
#ifndef GTM_TRAFFIC_PUBLISH_KEPT_H
#define GTM_TRAFFIC_PUBLISH_KEPT_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/problems.h"

#include <stdint.h>

struct gtm_kept;
struct gtm_in_force;

enum gtm_kept_kind {
    GTM_KEPT_REVISION = 0, /* of a cluster, with all its files */
    GTM_KEPT_INTENT,       /* cluster_file */
    GTM_KEPT_ZONE,
    GTM_KEPT_COPY, /* of a zone, from its primaries */
    GTM_KEPT_LATENCY,
    GTM_KEPT_GEO,
    GTM_KEPT_KINDS
};

struct gtm_kept_version {
    enum gtm_kept_kind kind;
    const char *name; /* of its file in data_dir; NULL where a node has only one of the kind */
    uint64_t print;   /* of its bytes; not 0 */
    int64_t rev;
    bool dry; /* it is only tried */
    bool own; /* it is read from the node's own copy, not from where it is made */
};
uint64_t gtm_kept_print(const char *sha256); /* of what has a hash already */

/* The start: judges how the process before ended, and steps back. Beside a process that lives it
 * only reads. ran: an earlier gtmd has served here. NULL: out of memory. */
struct gtm_kept *gtm_kept_open(const char *data_dir, const struct gtm_clock *clock, bool ran);
/* data_dir is this process's now, whoever had it at the start. */
void gtm_kept_take(struct gtm_kept *kept);
/* Another process is taking over: nothing is written. false: this one goes on after all. */
void gtm_kept_pause(struct gtm_kept *kept, bool paused);
void gtm_kept_free(struct gtm_kept *kept);

/* --- for who loads --- */

/* What data_dir has as loaded last: unless it is known, an earlier gtmd served it, and it is good.
 * Zones and tables need no such call. */
void gtm_kept_adopt(struct gtm_kept *kept, const struct gtm_kept_version *version);
/* Before it is parsed. GTM_EBLOCKED: it is a suspect; err says of what. */
int gtm_kept_read(struct gtm_kept *kept, const struct gtm_kept_version *version,
                  struct gtm_error *err) GTM_MUST_CHECK;
void gtm_kept_read_ends(struct gtm_kept *kept, const struct gtm_kept_version *version, bool fine);
/* Its file in data_dir holds it now. */
void gtm_kept_saved(struct gtm_kept *kept, const struct gtm_kept_version *version);

/* --- for the daemon --- */

/* All this is in force. rev: of the intent; 0 on a node that stands alone, or has none. */
void gtm_kept_serves(struct gtm_kept *kept, const struct gtm_in_force *now, int64_t rev);
/* Every second while it serves. idle: no load is under way. Returns whether anything is on
 * probation. */
bool gtm_kept_second(struct gtm_kept *kept, bool idle);
/* An operator's word: suspects may be loaded again. False: there were none. */
bool gtm_kept_pardon(struct gtm_kept *kept);

/* --- a cluster's revisions --- */

struct gtm_kept_revisions {
    int64_t served;  /* in force, or to come up with; 0 = none */
    int64_t shunned; /* the suspect that this node stepped back from; 0 = none */
};
struct gtm_kept_revisions gtm_kept_revisions(struct gtm_kept *kept);
/* The cluster does not ask for the one that is shunned any more. */
void gtm_kept_unwanted(struct gtm_kept *kept);
/* "good", "probation" (in force, not good yet), "kept" (has served, too shortly), "suspect"; NULL:
 * none of them. */
const char *gtm_kept_word(struct gtm_kept *kept, int64_t rev);
/* Is its folder needed? */
bool gtm_kept_needs(struct gtm_kept *kept, int64_t rev);

/* --- for people --- */

/* What was stepped back from. all: no node serves the revision that is shunned. */
void gtm_kept_problems(struct gtm_kept *kept, bool all, struct gtm_problem_list *list);
/* {stepped_back, on_probation: how many things; intents: [{rev, sha256, state, in_force, since,
 * death}]}, new. */
struct gtm_json *gtm_kept_json(struct gtm_kept *kept);

#endif
