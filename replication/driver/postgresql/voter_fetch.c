/* SPDX-License-Identifier: Apache-2.0
 *
 * A standby's side of a fetch from a log voter. See voter_int.h.
 */
#include "replication/driver/postgresql/voter_int.h"

#include <errno.h>
#include <unistd.h>

#define ROUND_BYTES_MAX (UINT64_C(256) << 20) /* the server replays them before the next fetch */

bool pg_voter_key(struct pg *pg, struct repl_channel_key *ret)
{
    return repl_channel_derive_key("gtm log voter", pg->control.system_id, pg->call->password, ret,
                                   &pg->err);
}

/* A header is sent by itself, and so comes as one TLS record. */
bool pg_voter_receive_header(struct pg *pg, struct repl_channel *channel,
                             struct pg_file_header *ret)
{
    size_t len = repl_channel_receive(channel, ret, sizeof(*ret));
    return len && ((len == sizeof(*ret) && pg_header_is(ret, PG_KEPT_MAGIC)) ||
                   pg_fail(pg, GTM_EPARSE, "its answer is not understood: upgrade gtm here"));
}

/* *ret: the same action, with the next timeline of the voter's log and where that begins. */
static bool request_wal(struct pg *pg, struct repl_channel *channel,
                        const struct repl_action *action, struct repl_action *ret)
{
    struct repl_position at = action->start;
    struct pg_file_header header = {PG_KEPT_MAGIC, at.timeline, at.timeline, at.lsn, at.lsn};
    char text[REPL_POSITION_BYTES];
    if (!repl_channel_send(channel, &header, sizeof(header)) ||
        !pg_voter_receive_header(pg, channel, &header))
        return false;
    if (header.parent != at.timeline || header.timeline < at.timeline ||
        header.timeline > action->timeline || header.start_lsn != at.lsn ||
        header.fork_lsn < at.lsn)
        return pg_fail(pg, GTM_ECONFLICT, "its WAL %s %s: bring back a member that is further",
                       header.start_lsn > at.lsn ? "begins after" : "does not continue",
                       repl_wal_position_text(at, text));
    *ret = *action;
    ret->timeline = header.timeline;
    ret->fork = (struct repl_position){at.timeline, header.fork_lsn};
    return true;
}

/* What has come before a failure is kept, so each try gets further. */
static bool receive_wal(struct pg *pg, struct repl_channel *channel, struct repl_position target)
{
    struct pg_keeper *keeper = pg->keeper;
    const struct pg_file_header *header = &keeper->header;
    struct pg_wal wal = pg_kept_reader(header, pg->control.segment_bytes, header->start_lsn);
    uint64_t end_lsn = header->timeline == target.timeline ? target.lsn : UINT64_MAX;
    char chunk[16384];
    for (bool ok = true;
         ok && wal.lsn < end_lsn && wal.end_lsn < header->fork_lsn + ROUND_BYTES_MAX;) {
        uint64_t offset = pg_kept_offset(header, wal.lsn), left = end_lsn - wal.lsn;
        size_t len =
            repl_channel_receive(channel, chunk, left < sizeof(chunk) ? left : sizeof(chunk));
        errno = ENOSPC;
        ok = len &&
             ((pg_keeper_has_space(keeper->fd, offset + len) &&
               pwrite(keeper->fd, chunk, len, (off_t)offset) == (ssize_t)len) ||
              pg_fail_errno(pg, "write the WAL into", pg->data)) &&
             (pg_wal_read(&wal, chunk, len) || pg_fail(pg, GTM_ECORRUPT, "its WAL is damaged"));
    }
    if (fdatasync(keeper->fd) != 0)
        return pg_fail_errno(pg, "write the WAL into", pg->data);
    keeper->end_lsn = wal.end_lsn;
    return wal.end_lsn > header->fork_lsn;
}

bool pg_fetch_from_voter(struct pg *pg, const struct repl_action *action)
{
    const struct repl_member *voter = &pg->call->spec->members[action->member];
    struct repl_action next;
    struct repl_channel_key key;
    struct repl_channel channel = {
        .cancel = pg->call->cancel, .timeout_ms = PG_REMOTE_MS, .err = &pg->err};
    bool ok = pg_voter_key(pg, &key) &&
              repl_channel_connect(&channel, voter->host, voter->port, &key) &&
              request_wal(pg, &channel, action, &next) && pg_create_keeper_file(pg, &next) &&
              receive_wal(pg, &channel, action->stopped);
    repl_channel_close(&channel);
    explicit_bzero(&key, sizeof(key));
    if (!ok)
        gtm_error_wrap(&pg->err, "the log voter %s (%s, port %u)", voter->name, voter->host,
                       voter->port);
    return ok;
}
