/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of the agent that need a real host: its folders and identity, the replication password,
 * the checks of certificates, the watch on /proc, and the copies and ledgers of drills.
 */
#include "replication/agent/agent_int.h"
#include "tests/sim/groups/world.h"

#include <sys/types.h>

/* clang-format off */
int __wrap_gtm_store_file_lock(const char *dir, int *ret_fd, struct gtm_error *err) { return 0; }
int __wrap_gtm_fs_mkdirs(const char *path, mode_t mode, struct gtm_error *err) { return 0; }
void __wrap_agent__host_id(const char *data_dir, char out[REPL_HOST_ID_BYTES]) {}
void agent__update_password(struct agent__member *m) {}
bool agent__survey_start(struct repl_agent *agent) { return true; }
bool agent__survey_end(struct repl_agent *agent, unsigned wait_ms) { return true; }
void agent__watch_hang(struct agent__member *m, const struct repl_view *view, int me) {}
bool agent__copier_start(struct agent__member *m, const char *data_dir) { return true; }
bool agent__copier_end(struct agent__member *m, unsigned wait_ms) { return true; }
void agent__copier_changed(struct agent__member *m) {}
void agent__copier_report(const struct agent__member *m, struct repl_report *report) {}
void agent__ledger_changed(struct agent__member *m) {}
bool agent__ledger_stop(struct agent__member *m, unsigned wait_ms) { return true; }
void agent__ledger_free(struct agent__member *m) {}
bool agent__latency_start(struct agent__member *m) { return true; }
bool agent__latency_end(struct agent__member *m, unsigned wait_ms) { return true; }
void agent__latency_inspected(struct agent__member *m) {}
void agent__latency_reported(struct agent__member *m, uint64_t took_ms) {}
/* clang-format on */

struct repl_latency agent__latency(const struct agent__member *m)
{
    uint32_t ms = has(sim.slow_disks, sim.host) ? 500 : sim.slow_disks ? 2 : 0;
    return (struct repl_latency){.flush = {ms, ms, ms}};
}
