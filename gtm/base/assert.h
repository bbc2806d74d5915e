/* SPDX-License-Identifier: Apache-2.0
 *
 * Invariants: what only a mistake in this program can break, never what comes from the network, a
 * disk or a configuration. A broken one is logged in its words, with its place, and the process
 * ends as after a crash: the last answers of other nodes, the service manager and a hand-over
 * survive that, and nothing is decided from a state that cannot be. Any thread.
 *
 *     gtm_invariant(next->fence >= now->fence, "a fence never goes back");
 *
 * The path from a query to its answer uses gtm_invariant_debug, which is checked only in builds of
 * type Debug, with sanitizers and for fuzzing.
 */
#ifndef GTM_BASE_ASSERT_H
#define GTM_BASE_ASSERT_H

#define gtm_invariant(holds, words) \
    ((holds) ? (void)0 : gtm_invariant_broken((words), #holds, __FILE__, __LINE__))

#ifndef GTM_CHECK_ANSWERS
#define gtm_invariant_debug(holds, words) ((void)sizeof(!(holds)))
#else
#define gtm_invariant_debug(holds, words) gtm_invariant(holds, words)
#endif

[[noreturn]] void gtm_invariant_broken(const char *words, const char *holds, const char *file,
                                       int line) __attribute__((cold));

#endif
