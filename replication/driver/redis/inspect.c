/* SPDX-License-Identifier: Apache-2.0
 *
 * One inspection of Redis: its role, its stream, and why it does not answer.
 */
#include "replication/driver/redis/redis_int.h"

#include "replication/core/checks/slow.h"
#include "replication/driver/unit.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A replica connects once a second, and in seven round trips. Its master then lets a whole copy
 * wait five seconds for company. */
#define UNLINKED_MS 15000u

bool rd_is_supported(struct rd *rd)
{
    if (rd->conf.cluster || strcmp(rd->info.mode, "cluster") == 0)
        return rd_fail(rd, GTM_EUNSUPPORTED,
                       "it runs in cluster mode, where the nodes elect their masters themselves, "
                       "and is left alone: gtm needs servers with cluster-enabled no");
    if (rd->has_sentinel)
        return rd_fail(rd, GTM_EUNSUPPORTED,
                       "a Sentinel watches it, and two that promote make two masters, so it is "
                       "left alone: run SENTINEL REMOVE on every Sentinel, or stop them");
    if (!repl_same_file(rd->info.config, rd->member->config))
        return rd_fail(rd, GTM_EINVAL,
                       "its server was started with %s, so %s cannot make it a replica on restart: "
                       "correct `config`",
                       rd->info.config[0] ? rd->info.config : "no file", rd->member->config);
    return true;
}

int rd_upstream(const struct rd *rd)
{
    const struct repl_spec *spec = rd->call->spec;
    if (rd_is_sealed(&rd->info) || rd->info.master)
        return REPL_NOBODY;
    for (int m = 0; m < spec->members_count; m++)
        if (m != rd->call->me &&
            rd_is_at(&spec->members[m], rd->info.upstream, rd_upstream_port(rd)))
            return m;
    return REPL_FOREIGN;
}

/* One that has ended counts as moving until that is seen. */
static void inspect_offset(struct rd *rd, uint64_t offset, struct repl_database *ret)
{
    uint64_t now_ms = gtm_boot_ms();
    if (offset != rd->moved_offset || !rd->moved_ms)
        rd->moved_ms = now_ms;
    rd->moved_offset = offset;
    uint64_t ms = now_ms - rd->moved_ms + 1;
    ret->quiet_ms = ret->role == REPL_PRIMARY ? 0 : ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

static void inspect_stream(struct rd *rd, struct repl_database *ret, char error[REPL_TEXT_BYTES])
{
    const struct rd_info *info = &rd->info;
    ret->upstream = rd_upstream(rd);
    ret->still = ret->role == REPL_STANDBY && ret->upstream == REPL_NOBODY;
    inspect_offset(rd, info->offset, ret);
    uint64_t now_ms = gtm_boot_ms();
    ret->streaming = info->linked && now_ms - rd->moved_ms <= REPL_SILENT_MS;
    if (info->linked || info->syncing || info->loading || ret->upstream == REPL_NOBODY)
        rd->unlinked_ms = now_ms;
    if (rd->unlinked_ms && now_ms - rd->unlinked_ms > UNLINKED_MS)
        rd_append(error, REPL_TEXT_BYTES,
                  "it gets no stream from %s port %u: its log says why; see that one's bind, "
                  "protected-mode and firewall",
                  info->upstream, info->upstream_port);
    rd->unlinked_ms = rd->unlinked_ms ? rd->unlinked_ms : now_ms;
}

/* With "bind -ADDRESS" it starts without an address that its host lacks, and never tries again. */
static bool is_unbound(struct rd *rd)
{
    char optional[REPL_NAME_BYTES + 1];
    snprintf(optional, sizeof(optional), "-%s", rd_me(rd)->address);
    if (strcmp(rd->bound_run, rd->info.run) == 0 || !strstr(rd_setting(rd, "bind"), optional) ||
        (rd_number(rd, "port") != rd_me(rd)->port && rd_number(rd, "tls-port") != rd_me(rd)->port))
        return false;
    int error = repl_port_probe(rd_me(rd)->address, rd_me(rd)->port);
    if (error != ECONNREFUSED && error != EADDRNOTAVAIL) /* a probe may show in its log */
        memcpy(rd->bound_run, rd->info.run, RD_ID_BYTES);
    return error == ECONNREFUSED;
}

static void inspect_settings(struct rd *rd, struct repl_database *ret,
                             struct repl_findings *findings)
{
    ret->set_up = rd_is_set_up(rd);
    ret->unreachable = !rd_listens(rd_setting(rd, "bind"), rd_me(rd)->address);
    if (ret->unreachable)
        rd_append(findings->error, REPL_TEXT_BYTES,
                  "it does not listen on %s: add that to bind in %s", rd_me(rd)->address,
                  rd->member->config);
    ret->unbound = !ret->unreachable && is_unbound(rd);
    ret->unreachable |= ret->unbound;
    if (ret->unbound)
        rd_append(
            findings->error, REPL_TEXT_BYTES,
            "it does not listen on %s, which it could not bind at its start: gtmctl db restart %s",
            rd_me(rd)->address, rd->call->spec->name);
    rd->saved.tethered &= rd_number(rd, "min-replicas-to-write") == 1;
    ret->min_standbys = rd_owners_min_replicas(rd);
    rd_find_defects(rd, &findings->defects);
    rd_name_tls_files(rd, &findings->tls);
    if (strcmp(rd_setting(rd, "appendonly"), "yes") == 0 &&
        strcmp(rd_setting(rd, "appendfsync"), "always") == 0)
        snprintf(findings->log_folders.paths[0], sizeof(*findings->log_folders.paths), "%s/%s",
                 rd->data, rd_setting(rd, "appenddirname"));
}

static void inspect_silent_server(struct rd *rd, struct repl_database *ret,
                                  char error[REPL_TEXT_BYTES])
{
    if (rd->err.code == GTM_EUNREACHABLE && !rd_is_running(rd)) {
        ret->role = REPL_STOPPED;
        ret->reborn = true;
        inspect_offset(rd, UINT64_MAX, ret);
        rd_append(error, REPL_TEXT_BYTES,
                  "its server does not run, and no agent starts Redis: start it%s",
                  ret->braked ? "; it comes up as a replica" : "");
        return;
    }
    ret->writer = rd->saved.master || rd->saved.next;
    rd_append(error, REPL_TEXT_BYTES, "%s", rd->err.text);
}

static struct repl_signs find_signs(struct rd *rd, bool known, const struct repl_database *db,
                                    struct repl_process server)
{
    if (known) {
        bool blocked = db->role == REPL_PRIMARY && rd_refuses_writes(rd);
        return (struct repl_signs){.busy = db->writer && rd->info.loading && !db->reborn,
                                   .blocked = blocked,
                                   .commits = !blocked};
    }
    if (rd->answered_busy)
        return (struct repl_signs){.busy = db->writer, .unanswered = true};
    /* GTM_EIO: the connections that it has not accepted meanwhile fill its backlog. */
    if (db->writer && (rd->err.code == GTM_ETIMEOUT || rd->err.code == GTM_EIO))
        return repl_process_signs(server, true, &rd->hang);
    return (struct repl_signs){.commits = db->role == REPL_STOPPED};
}

/* Since the last inspection. The offset does not tell, because pings move it too. */
static bool clients_wrote(struct rd *rd)
{
    const struct rd_info *info = &rd->info;
    uint64_t before = info->changes < rd->seen_changes ? 0 : rd->seen_changes;
    unsigned own = info->stamp.offset != rd->seen_stamp_offset;
    rd->seen_changes = info->changes;
    rd->seen_stamp_offset = info->stamp.offset;
    return info->changes - before > own;
}

void rd_inspect(struct rd *rd, struct repl_database *ret, struct repl_findings *findings)
{
    bool known = rd_read_server(rd) && rd_is_supported(rd);
    *ret = known ? rd->db : (struct repl_database){.upstream = REPL_NOBODY};
    ret->braked = rd->conf.starts_sealed;
    ret->can_rewind = true;
    memcpy(rd->seen_run, rd->saved.run, RD_ID_BYTES);
    if (known) {
        inspect_settings(rd, ret, findings);
        inspect_stream(rd, ret, findings->error);
        rd_count_pending_tail(rd);
        rd_inspect_tls(rd, ret, findings);
        ret->set_up &= !rd_must_change_port(rd, ret->upstream);
    } else {
        inspect_silent_server(rd, ret, findings->error);
    }
    findings->server = (struct repl_process){(pid_t)rd->saved.pid, rd->saved.pid_began};
    ret->signs = find_signs(rd, known, ret, findings->server);
    if (ret->role == REPL_PRIMARY) {
        rd_fill_history(&rd->saved, rd->call->history_timeline, &rd->call->history, ret);
        rd_inspect_followers(rd, ret, &findings->defects);
    }
    if (rd->call->leads) /* a silent server may be flushing a client's write */
        findings->commit_ms =
            !known || clients_wrote(rd) ? REPL_UNTIMED_COMMIT_MS : REPL_IDLE_COMMIT_MS;
    if (known && rd->call->dry_run)
        rd_list_changes(rd, &findings->defects, &findings->outlook);
    if (rd->saved.tail.kept_ms && access(rd->saved.tail.folder, F_OK) != 0)
        rd->saved.tail.kept_ms = 0;
    findings->tail = rd->saved.tail;
    repl_defects_summary(&findings->defects, findings->advice, sizeof(findings->advice));
    rd_save(rd);
}
