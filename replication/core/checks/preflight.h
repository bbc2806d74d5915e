/* SPDX-License-Identifier: Apache-2.0
 *
 * The preflight checks a group before a failover is needed. Does it have every proof that an
 * automatic failover rests on, and what defects (defects.h) do its members have? The group need not
 * be initialised. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_PREFLIGHT_H
#define GTM_REPLICATION_CORE_CHECKS_PREFLIGHT_H

#include "replication/core/failover/machine.h"

enum repl_verdict {
    REPL_CHECK_OK = 0,
    REPL_CHECK_NOTE,
    REPL_CHECK_WARNING,
    REPL_CHECK_BLOCKS, /* a proof is missing, or void */
    REPL_VERDICTS
};
extern const char *const repl_verdict_names[REPL_VERDICTS]; /* "ok", … */

/* The result for one proof or defect. */
struct repl_check {
    const char *name;
    int member; /* REPL_NOBODY: it is a proof of the group */
    enum repl_verdict verdict;
    char found[REPL_TEXT_BYTES]; /* the evidence */
    const char *cost, *fix; /* consequence and remedy, unless it is OK; static, as is the name */
    enum repl_takes takes;
};
/* Receives one result, which is valid during the call. */
typedef void repl_check_fn(void *arg, const struct repl_check *check);

/* Calls `visit` for every proof, then for each member's defects. Returns the worst verdict. */
enum repl_verdict repl_preflight(const struct repl_view *view, repl_check_fn *visit, void *arg);
/* Returns true, with the first cause in *ret, if the group is set up so that the loss of its
 * primary's host would wait for an approval, whatever failover.mode says. */
bool repl_needs_approval(const struct repl_view *view, struct repl_check *ret);
/* Returns false if every other member has a lasting reason why it cannot take over. A restart or a
 * late report is no such reason. */
bool repl_has_successor(const struct repl_view *view);
/* Returns true if, by the members' defects, a move to `to` loses something that the owner has not
 * accepted. What MySQL or MariaDB would lose only if a waiting commit were ended does not count,
 * until that is seen to happen. `planned` means a switchover. */
bool repl_move_loses(const struct repl_view *view, int to, bool planned);
/* Evaluates the gate `preflight`, and writes its evidence to out. *ret_void is set if a defect
 * voids the proof of no loss. That blocks only an automatic move or a drill's. */
enum repl_gate_result repl_preflight_gate(const struct repl_view *view,
                                          const struct repl_request *request, bool *ret_void,
                                          char out[REPL_TEXT_BYTES]);

#endif
