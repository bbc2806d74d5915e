/* SPDX-License-Identifier: Apache-2.0
 *
 * What root asks of the agent through deploy/database-stop, and what the agent knows of each
 * server's process and unit. A request is a word in a file in /run, which the agent replaces with
 * "wait", and then with "go" or with the reason for a refusal:
 *
 *     stop      systemd is about to stop the servers (replication/core/member/stopping.h)
 *     remove    the package is about to be removed; refused while a primary depends on the agent
 *     release   the same, but first the servers are left as if their group was not configured
 *
 * The variable GTM_HANDOVER_FILE names the file for all members. The file for one member is beside
 * it, and has the name of the server's unit.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/fs.h"
#include "gtm/coord/store_etcd.h"
#include "replication/core/member/stopping.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TICK_MS    100u
#define PROGRAM_MS 3000u   /* between two checks of a server's program */
#define STOPPED_MS 600000u /* after that, a server whose unit was stopped is started again */
#define SETTLE_MS  5000u   /* for a change of the configuration to arrive, or an inspection */

/* --- the worker's thread --- */

void agent__check_program(struct agent__member *m)
{
    struct agent__job *job = &m->job;
    struct repl_process server = job->findings.server;
    if (!server.start_ticks || repl_kind_traits[m->kind].managed)
        return;
    job->db.process =
        (uint32_t)((server.start_ticks * 1000003 + (uint64_t)server.pid) % INT32_MAX) + 1;
    if (job->db.process != job->checked || gtm_boot_ms() - job->checked_ms >= PROGRAM_MS) {
        job->checked = job->db.process;
        job->checked_ms = gtm_boot_ms();
        job->outdated = repl_process_is_outdated(server, job->old_file, sizeof(job->old_file));
    }
    if (!job->outdated)
        return;
    repl_defect_add(&job->findings.defects, REPL_DEFECT_OLD_PROGRAM, job->old_file);
    repl_defects_summary(&job->findings.defects, job->findings.advice,
                         sizeof(job->findings.advice));
}

/* --- the loop's thread --- */

static void write_answer(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    if (fd < 0 || dprintf(fd, "%s\n", text) < 0)
        gtm_log(GTM_LOG_WARN, "agent", "cannot answer a request", gtm_kv_str("file", path));
    gtm_fs_close(fd);
}

static void read_request(const char *path, uint64_t now_ms, struct agent__request *request)
{
    static const char *const commands[] = {"", "stop\n", "remove\n", "release\n"};
    char text[16] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool there = fd >= 0 && read(fd, text, sizeof(text) - 1) >= 0;
    gtm_fs_close(fd);
    if (!there || now_ms - request->since_ms > STOPPED_MS)
        request->kind = AGENT__NO_REQUEST;
    for (enum agent__request_kind kind = AGENT__STOP; kind <= AGENT__RELEASE; kind++) {
        if (strcmp(text, commands[kind]) != 0)
            continue;
        *request = (struct agent__request){.kind = kind, .since_ms = now_ms};
        write_answer(path, "wait");
    }
}

static void answer_once(const char *path, struct agent__request *request, const char *text)
{
    if (request->kind && !request->answered)
        write_answer(path, text);
    request->answered = true;
}

/* The last unit stays known while no server runs. A request ends with the server that it was for.
 * Maintenance ends it too, so that the server starts when that is over. */
static void track_server(struct agent__member *m)
{
    struct agent__unit *unit = &m->unit;
    const struct repl_database *db = &m->reporter.latest.db;
    char name[REPL_UNIT_BYTES];
    if (unit->request.answered && m->job.call.maintenance)
        unit->request.kind = AGENT__NO_REQUEST;
    if ((db->role != REPL_PRIMARY && db->role != REPL_STANDBY) || db->process == unit->process ||
        (unit->request.kind && !unit->request.answered))
        return;
    unit->process = db->process;
    unit->request.kind = AGENT__NO_REQUEST;
    if (!repl_unit_of(m->hang.server.pid, name))
        return;
    memcpy(unit->name, name, sizeof(name));
    repl_unit_watch(name);
}

/* A member whose check of the server hangs announces nothing, and must not hold systemd up. Nor
 * must one without etcd, unless its agent has only just started, as in an upgrade of packages. */
static bool may_stop(struct agent__member *m, const struct agent__request *request)
{
    const struct repl_agent *agent = m->agent;
    struct repl_group group;
    if (!gtm_store_etcd_linked_ms(agent->store) &&
        gtm_mono_ms(agent->opts.clock) - agent->started_ms < SETTLE_MS)
        return false;
    int me = agent__admit(m, &group, NULL);
    return me < 0 || group.trial || repl_may_stop(&m->runtime, &group.view, me) ||
           (!m->runtime.stopping_ms && group.view.now_ms - request->since_ms > SETTLE_MS);
}

/* Would a restart leave a primary read-only, with no agent to open it again? */
static bool needs_agent(struct agent__member *m)
{
    struct repl_group group;
    const struct repl_database *db = &m->reporter.latest.db;
    bool leaves =
        agent__admit(m, &group, NULL) < 0 && (m->gone_ms || m->released) && m->runtime.saved.epoch;
    if (leaves)
        return !m->released || m->busy || m->job.code != GTM_OK;
    if (!m->reporter.has_latest) /* an agent that starts without etcd inspects nothing */
        return !agent__prepare(m, NULL) || m->runtime.saved.led;
    return db->writer && db->braked && !repl_kind_traits[m->kind].managed;
}

static void on_tick(void *arg)
{
    struct repl_agent *agent = arg;
    struct agent__request *host = &agent->request;
    const char *file = getenv(AGENT__HANDOVER_VARIABLE);
    uint64_t now_ms = gtm_mono_ms(agent->opts.clock);
    char path[PATH_MAX], refusal[REPL_TEXT_BYTES] = "";
    bool ready = true;
    if (!file)
        return;
    gtm_timer_start(agent->requests_timer, TICK_MS);
    read_request(file, now_ms, host);
    for (struct agent__member *m = agent->members; m < agent->members + agent->members_count; m++) {
        struct agent__request *own = &m->unit.request;
        track_server(m);
        snprintf(path, sizeof(path), "%.*s%s", (int)(basename(file) - file), file, m->unit.name);
        if (m->unit.name[0])
            read_request(path, now_ms, own);
        m->runtime.unit_stops = host->kind == AGENT__STOP || own->kind == AGENT__STOP;
        m->must_release = host->kind == AGENT__RELEASE;
        if (own->kind && may_stop(m, own))
            answer_once(path, own, "go");
        ready &= host->kind != AGENT__STOP || may_stop(m, host);
        if (host->kind >= AGENT__REMOVE && needs_agent(m))
            agent__fmt(refusal, "%s of %s %s", m->config->member, m->config->group,
                       m->must_release
                           ? "could not be released: see its agent's log"
                           : "may be the primary, and only its agent opens it after a restart");
    }
    if (host->kind && ready && (!refusal[0] || now_ms - host->since_ms > SETTLE_MS))
        answer_once(file, host, refusal[0] ? refusal : "go");
}

bool agent__systemd_start(struct repl_agent *agent)
{
    if (!getenv(AGENT__HANDOVER_VARIABLE))
        return true;
    agent->started_ms = gtm_mono_ms(agent->opts.clock);
    agent->requests_timer = agent__timer_start(agent, on_tick, agent, TICK_MS);
    return agent->requests_timer != NULL;
}
