/* SPDX-License-Identifier: Apache-2.0
 *
 * While the worker does not come back from an inspection or an action, the loop watches the
 * server's processes in its place. The worker may hang on the same disk as the database.
 */
#include "replication/agent/agent_int.h"

#define LATE_MS   400u  /* well within the shortest failover.after */
#define SAMPLE_MS 300u  /* each sample may walk through /proc */
#define KILL_MS   1000u /* the worker has had this long to stop the server */

void agent__watch_hang(struct agent__member *m, const struct repl_view *view, int me)
{
    struct agent__hang *hang = &m->hang;
    struct repl_report now = {0};
    uint64_t late_ms = m->busy ? view->now_ms - m->began_ms : 0;
    if (late_ms < LATE_MS || view->now_ms - hang->sampled_ms < SAMPLE_MS ||
        !m->reporter.latest.db.writer)
        return;
    hang->sampled_ms = view->now_ms;
    repl_clocks_note_signs(
        &m->runtime.clocks, view, me,
        repl_process_signs(hang->server, repl_traits(view->spec)->in_memory, &hang->waiter));
    /* A deposed primary acknowledges nothing, but clients that try the members in turn would
     * connect to it and hang. The worker writes to the disk before it kills, so it never gets
     * there. */
    repl_clocks_report(&m->runtime.clocks, view, &now);
    bool deposed = view->own->epoch && m->runtime.saved.led && repl_member_ahead(view) < 0 &&
                   (view->own->member != me || view->own->state == REPL_SEALING);
    /* On a slow disk it gets there, but the waiting commits fill the clients' pools until then. */
    bool slow = view->own->member != me && view->own->state >= REPL_PROMOTING &&
                !repl_traits(view->spec)->in_place &&
                agent__latency(m).flush.median_ms >= repl_slow_ms(view->spec);
    if (deposed && (slow || (now.stalled_ms && late_ms >= KILL_MS)) &&
        repl_process_kill(hang->server))
        agent__log(m, GTM_LOG_WARN, "killed the old primary, whose disk hangs or is slow",
                   gtm_kv_int("pid", hang->server.pid));
}
