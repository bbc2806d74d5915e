/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary whose commits succeed, but take so long that clients give up. Agents time their disks
 * and their streams (replication/agent/latency.c), and a controller compares their reports.
 *
 * The standbys measure the primary's link, because a link that loses many packets also keeps the
 * primary's own reports from reaching etcd. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_SLOW_H
#define GTM_REPLICATION_CORE_CHECKS_SLOW_H

#include "replication/core/failover/machine.h"

/* Returns the limit for a link. A round trip includes delayed ACKs, which take up to 200 ms. */
static inline uint32_t repl_link_limit_ms(uint32_t limit_ms)
{
    return limit_ms > 250 ? limit_ms : 250;
}

/* Returns whether gtm may move a slow primary by itself. */
static inline bool repl_moves_when_slow(const struct repl_spec *spec)
{
    return spec->slow_commit_ms || spec->automatic;
}

/* --- an agent --- */

#define REPL_SEVERE_MS         1000u /* a disk with such flushes is left without failover.slow_commit */
#define REPL_WINDOW_SECONDS    20u
#define REPL_STALL_MS          4000u /* one stall counts for at most so long: it may be a snapshot */
#define REPL_IDLE_COMMIT_MS    1u    /* stands for the time of a commit while no client writes */
#define REPL_UNTIMED_COMMIT_MS 2u    /* clients write, but the driver times no commit */

/* One duration for each recent second, the newest first; 0 = none. All zero at first. */
struct repl_window {
    uint32_t ms[REPL_WINDOW_SECONDS];
    uint64_t second;
    uint32_t latest_ms[3]; /* the last measurements, the newest first */
};
/* Notes a measurement that ended at now_ms. A long one fills several seconds. */
void repl_window_add(struct repl_window *window, uint64_t took_ms, uint64_t now_ms);
/* Returns the window's summary for a report. */
struct repl_timing repl_window_timing(const struct repl_window *window);
/* Clients give up before the median shows a disk that has almost stopped. Returns the shortest of
 * the last flushes if each took four times the limit and a second, and together three times that;
 * or else 0. One stall is never enough. The flush that has been running for pending_ms counts. */
uint32_t repl_window_severe_ms(const struct repl_window *window, uint32_t limit_ms,
                               uint64_t pending_ms);

/* Bytes a second, lately and while nothing was slow. All zero at first. */
struct repl_throughput {
    uint64_t bytes, at_ms;
    double recent, usual;
};
/* Notes the counter `bytes`, and returns whether the load could explain a slowness. A failing
 * device moves less data than usual, and a saturated one does not. */
bool repl_throughput_note(struct repl_throughput *rate, uint64_t bytes, bool slow,
                          unsigned least_per_s, uint64_t now_ms);

/* --- a controller --- */

enum repl_slowness {
    REPL_NOT_SLOW = 0,
    REPL_SLOW_DISK,
    REPL_SLOW_LINK,
    REPL_SLOW_SERVER /* its commits are slow, and gtm does not know why */
};
/* Returns why the ACTIVE primary is slow. If it is, out (may be NULL) gets the evidence. */
enum repl_slowness repl_slowness(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Returns true if the primary's disk is slow, but it is known that no client writes. */
bool repl_slow_but_idle(const struct repl_view *view);
/* Returns the members whose last report shows a slow disk. */
uint32_t repl_slow_disks(const struct repl_view *view);
/* Fills in the move that would help a slow primary's clients; ret->to is NULL if none would.
 * Returns whether gtm may begin it by itself now; if not, why (may be NULL) has the reason. */
bool repl_slow_move(const struct repl_world *world, struct repl_request *ret,
                    char why[REPL_TEXT_BYTES]);
/* Returns true if every standby that a failover could elect would help. */
bool repl_slow_any_target(const struct repl_world *world);

#endif
