/* SPDX-License-Identifier: Apache-2.0
 *
 * A master's replicas: how far behind each is, in time, and whether the master needs them to write.
 */
#include "replication/driver/redis/redis_int.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#define BEAT_MS     150u
#define STAMP_BYTES (1u << 20) /* of the stream, from one epoch key to the next */

static_assert((RD_MAX_LAG_S + 2) * 1000 == REPL_MIN_REPLICAS_MS,
              "Redis counts in whole seconds, and looks once in each");

bool rd_is_at(const struct repl_member *member, const char *host, unsigned port)
{
    return port == member->port &&
           (strcmp(host, member->host) == 0 || strcmp(host, member->address) == 0);
}

/* A loss is counted from the last epoch key: every replica's backlog and the present append-only
 * file must have one. It also has the stream say again which database is meant. */
static bool stamp_is_due(struct rd *rd, const struct rd_stamp *now)
{
    const struct rd_info *info = &rd->info;
    if (rd->fresh_starts != info->fresh_starts)
        rd->fresh_offset = info->offset;
    rd->fresh_starts = info->fresh_starts;
    return rd->db.stamped_epoch && !rd->call->moving &&
           (now->disk != info->stamp.disk || info->offset > info->stamp.offset + STAMP_BYTES ||
            (now->disk != RD_DISK_NONE && info->stamp.offset < rd->fresh_offset));
}

/* By themselves replicas acknowledge once a second. A WAIT that cannot be met asks them now, and
 * writes nothing. It has a link of its own, since its answer comes when the server likes; so has
 * a new epoch key, which may be refused, and then takes turns with it. */
static void send_beat(struct rd *rd)
{
    const struct rd_stamp stamp = rd_stamp_now(rd, rd->db.position.timeline, rd->db.stamped_epoch);
    char text[RD_STAMP_BYTES];
    void *reply = NULL;
    int sent = 0;
    if (rd->asked_ms - rd->beat_ms < BEAT_MS)
        return;
    if (rd->beat && poll(&(struct pollfd){.fd = rd->beat->fd, .events = POLLIN}, 1, 0) <= 0)
        return;
    if (rd->beat && redisGetReply(rd->beat, &reply) != REDIS_OK)
        rd_disconnect(&rd->beat);
    freeReplyObject(reply);
    rd->beat_ms = rd->asked_ms;
    rd->beat = rd->beat ? rd->beat : rd_connect(rd);
    if (!rd->beat)
        return;
    rd->beat_stamped = stamp_is_due(rd, &stamp) && !rd->beat_stamped;
    int rc = rd->beat_stamped ? redisAppendCommand(rd->beat, "SET %s %s", RD_EPOCH_KEY,
                                                   rd_stamp_text(&stamp, text))
                              : redisAppendCommand(rd->beat, "WAIT 9999 1");
    if (rc != REDIS_OK || redisBufferWrite(rd->beat, &sent) != REDIS_OK || !sent)
        rd_disconnect(&rd->beat);
}

void rd_inspect_followers(struct rd *rd, struct repl_database *ret, struct repl_defects *defects)
{
    const struct repl_spec *spec = rd->call->spec;
    bool has_replica = false, has_foreign = false;
    uint64_t max_lag_s = ret->min_standbys ? rd_number(rd, "min-replicas-max-lag") : 0;
    max_lag_s = max_lag_s > RD_MAX_LAG_S ? max_lag_s : RD_MAX_LAG_S;
    repl_lags_sample(&rd->lags, spec,
                     (struct repl_position){ret->position.timeline, rd->info.offset}, rd->asked_ms);
    for (unsigned i = 0; i < rd->info.replicas_count; i++) {
        const struct rd_replica *replica = &rd->info.replicas[i];
        char name[REPL_HOST_BYTES + 16];
        int m = 0;
        while (m < spec->members_count &&
               !rd_is_at(&spec->members[m], replica->host, replica->port))
            m++;
        if (!replica->online)
            continue;
        if (m == spec->members_count) {
            snprintf(name, sizeof(name), "%s port %u", replica->host, replica->port);
            repl_defect_add(defects, REPL_DEFECT_NON_MEMBERS, name);
            has_foreign = true;
        } else if (replica->lag_s <= max_lag_s) {
            has_replica = ret->followers[m].connected = true;
            repl_lags_confirm(&rd->lags, m, replica->offset);
        }
    }
    for (int m = 0; m < spec->members_count; m++)
        if (m != rd->call->me)
            repl_lags_measure(&rd->lags, m, &ret->followers[m]);
    uint64_t needs = rd_number(rd, "min-replicas-to-write");
    ret->has_min_replicas = needs != 0;
    ret->quorum_known = ret->settled =
        !needs || ret->min_standbys ||
        (needs == 1 && rd_number(rd, "min-replicas-max-lag") == RD_MAX_LAG_S);
    ret->tether_ms = spec->on_store_loss == REPL_PROMISE && ret->has_min_replicas &&
                             ret->quorum_known && has_replica && !has_foreign &&
                             max_lag_s < UINT32_MAX / 1000 - 2
                         ? (uint32_t)(max_lag_s + 2) * 1000
                         : 0;
    if (rd->call->leads)
        send_beat(rd);
}
