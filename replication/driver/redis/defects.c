/* SPDX-License-Identifier: Apache-2.0
 *
 * The defects of a Redis: settings with which a move would lose something, break its clients, or
 * not end. They are checked in every inspection, so they follow a CONFIG SET or an ACL SETUSER.
 */
#include "replication/driver/redis/redis_int.h"

#include "replication/driver/redis/profile.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define USERS_MS           1000u                /* between two readings of ACL LIST */
#define BUFFER_LEAST_BYTES (UINT64_C(32) << 20) /* an eighth of the default */

static bool is_set(const struct rd *rd, const char *name, const char *value)
{
    return strcmp(rd_setting(rd, name), value) == 0;
}

bool rd_refuses_writes(const struct rd *rd)
{
    return rd->info.append_failed || (rd->info.save_failed && !is_set(rd, "save", "") &&
                                      is_set(rd, "stop-writes-on-bgsave-error", "yes"));
}

const char *rd_tls_mismatch(const struct rd *rd)
{
    bool tls = is_set(rd, "tls-replication", "yes");
    if (rd_has_gtms_tls(rd) || rd_number(rd, tls ? "port" : "tls-port") != rd_me(rd)->port)
        return NULL;
    return tls ? "tls-replication is yes, but its dsn names the port without TLS"
               : "its dsn names its tls-port, but tls-replication is no";
}

/* What gtm has set on the master, it sets on the next one too. */
static const char *setting_of(const void *rd, const char *name)
{
    bool gtms = strcmp(name, "min-replicas-to-write") == 0 && !rd_owners_min_replicas(rd);
    gtms |= strcmp(name, "tls-port") == 0 && rd_has_gtms_tls(rd);
    return gtms ? "0" : rd_setting(rd, name);
}

/* After a failure the last profile stays. */
static void renew_profile(struct rd *rd)
{
    struct gtm_buf users = {0};
    const char *agent = rd->member->user;
    if (!rd->call->password ||
        (rd->profile[0] && (rd->call->moving || gtm_boot_ms() - rd->profiled_ms < USERS_MS)))
        return;
    rd->profiled_ms = gtm_boot_ms();
    rd_queue(rd, "ACL LIST");
    redisReply *list = rd_read_reply(rd);
    for (size_t i = 0; list && i < list->elements; i++)
        gtm_buf_addf(&users, "%s\n", list->element[i]->str ? list->element[i]->str : "");
    if (users.len && !users.failed)
        rd_profile(
            &(struct rd_profile_source){&rd->info, setting_of, rd, users.data,
                                        agent && strcmp(agent, "default") != 0 ? agent : NULL,
                                        rd->call->password},
            rd->profile);
    freeReplyObject(list);
    gtm_buf_fini(&users);
}

/* The hard limit of a replica's output buffer; 0 = none. */
static uint64_t replica_buffer_bytes(const struct rd *rd)
{
    const char *limits = rd_setting(rd, "client-output-buffer-limit");
    const char *at =
        strstr(limits, "slave ") ? strstr(limits, "slave ") : strstr(limits, "replica ");
    return at ? strtoull(strchr(at, ' '), NULL, 10) : 0;
}

static void find_own_defects(const struct rd *rd, struct repl_defects *defects)
{
    uint64_t buffer_bytes = replica_buffer_bytes(rd);
    if (!rd->conf.starts_sealed && rd->call->system_id)
        repl_defect_add(defects, REPL_DEFECT_START_FILE, rd->member->config);
    if (rd_refuses_writes(rd))
        repl_defect_add(defects, REPL_DEFECT_UNWRITABLE, rd->data);
    if (is_set(rd, "save", "") && !is_set(rd, "appendonly", "yes"))
        repl_defect_add(defects, REPL_DEFECT_NO_DISK, "");
    if (is_set(rd, "replica-priority", "0"))
        repl_defect_add(defects, REPL_DEFECT_PRIORITY, "");
    if (rd->conf.writable)
        repl_defect_add(defects, REPL_DEFECT_WRITABLE, "");
    if (rd->info.memory_max && is_set(rd, "replica-ignore-maxmemory", "no") &&
        !is_set(rd, "maxmemory-policy", "noeviction"))
        repl_defect_add(defects, REPL_DEFECT_REPLICA_EVICTS, "");
    if (rd_owners_min_replicas(rd) &&
        (int)rd_owners_min_replicas(rd) > rd->call->spec->members_count - 2)
        repl_defect_add(defects, REPL_DEFECT_MIN_REPLICAS, rd_setting(rd, "min-replicas-to-write"));
    if (buffer_bytes && buffer_bytes < BUFFER_LEAST_BYTES)
        repl_defect_add(defects, REPL_DEFECT_REPLICA_BUFFER, "");
    if (rd_tls_mismatch(rd))
        repl_defect_add(defects, REPL_DEFECT_TLS_PORT, rd_tls_mismatch(rd));
}

void rd_find_defects(struct rd *rd, struct repl_defects *defects)
{
    defects->checked = true;
    defects->version = (uint16_t)rd->info.version;
    defects->tls = !rd_has_gtms_tls(rd) && rd_number(rd, "tls-port") &&
                   rd_number(rd, "port") != rd_me(rd)->port;
    snprintf(defects->accepted, sizeof(defects->accepted), "%s", rd->conf.accepted);
    find_own_defects(rd, defects);
    renew_profile(rd);
    memcpy(defects->profile, rd->profile, sizeof(defects->profile));
    if (rd->call->primary_profile)
        rd_compare_profiles(rd->profile, rd->call->primary_profile, &rd->info, defects);
}
