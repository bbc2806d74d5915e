/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds faults that do no harm while a member streams, but would in a failover or a restore: a port
 * that is closed, a full disk, and WAL that was never archived.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "replication/driver/unit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FREE_BYTES_MIN (64u << 20) /* the agent's memory and a short tail; a promotion's WAL */

bool pg_is_port_closed(const char *host, uint16_t port)
{
    return repl_port_probe(host, port) == ECONNREFUSED;
}

/* PostgreSQL starts without an address that its host does not have yet, and never tries again. */
static bool should_listen_on(struct pg *pg, const char *host, uint16_t port)
{
    PGresult *r =
        pg_sql(pg,
               "SELECT $1 = ANY (regexp_split_to_array(current_setting('listen_addresses'),"
               " '[\\s,\"]+')) AS listed, current_setting('port') AS port",
               host);
    bool listed = pg_flag(r, 0, "listed") && pg_number(r, 0, "port") == port;
    PQclear(r);
    return listed;
}

/* A test connection may show in the server's log, so one that was answered is not repeated. */
static void check_listening(struct pg *pg)
{
    const struct repl_member *me = &pg->call->spec->members[pg->call->me];
    struct pg_session *session = &pg->session;
    bool numeric = strchr(me->host, ':') || !me->host[strspn(me->host, "0123456789.")];
    const char *host = numeric ? me->host : me->address;
    char place[sizeof(session->probed_address)];
    snprintf(place, sizeof(place), "%s port %u", host, me->port);
    int error = pg_same(place, session->probed_address) ? 0 : repl_port_probe(host, me->port);
    session->unreachable = error == ECONNREFUSED;
    session->unbound = session->unreachable && should_listen_on(pg, host, me->port);
    snprintf(session->probed_address, sizeof(place), "%s",
             session->unreachable || error == EADDRNOTAVAIL ? "" : place);
    if (session->unbound)
        pg_report(
            session->hazards, REPL_TEXT_BYTES,
            "it does not listen on %s, which it could not bind at its start: gtmctl db restart %s",
            place, pg->call->spec->name);
    else if (session->unreachable)
        pg_report(
            session->hazards, REPL_TEXT_BYTES,
            "it does not listen on %s: set listen_addresses and restart it, or correct its dsn",
            place);
}

static void check_writable(struct pg *pg, const char *folder, const char *who)
{
    struct statvfs disk;
    bool full =
        statvfs(folder, &disk) == 0 && disk.f_blocks &&
        (disk.f_bavail * disk.f_frsize < FREE_BYTES_MIN || (disk.f_files && !disk.f_favail));
    if (!full && access(folder, W_OK) == 0)
        return;
    pg_report(pg->session.hazards, REPL_TEXT_BYTES,
              "%s that cannot write holds up a failover: %s %s", who,
              full ? "free disk space in" : "let it write into", folder);
    pg_defect(&pg->session.defects, REPL_DEFECT_UNWRITABLE, "%s", folder);
}

/* The link leads nowhere while its volume is not mounted. */
static bool check_tablespace(struct pg *pg, const char *path, const char *name, void *ctx)
{
    (void)name, (void)ctx;
    check_writable(pg, path, "a server");
    return true;
}

struct backlog {
    uint32_t last_timeline;
    unsigned segments;
};

static bool count_ready(struct pg *pg, const char *path, const char *name, void *ctx)
{
    struct backlog *backlog = ctx;
    (void)pg, (void)path;
    backlog->segments += strspn(name, "0123456789ABCDEF") == PG_SEGMENT_DIGITS &&
                         pg_same(name + PG_SEGMENT_DIGITS, ".ready") &&
                         strtoul(pg_path("%.8s", name).s, NULL, 16) <= backlog->last_timeline;
    return true;
}

unsigned pg_count_unarchived(struct pg *pg, uint32_t last_timeline)
{
    struct backlog backlog = {last_timeline, 0};
    pg_each_file(pg, pg_in_data(pg, "pg_wal/archive_status").s, count_ready, &backlog);
    return backlog.segments;
}

/* A standby archives nothing, and the new primary takes what it had streamed for archived. Marks
 * of the present timeline came with a rewind, or are those of archive_mode=always. */
static void check_archive(struct pg *pg)
{
    unsigned segments =
        pg->status.standby ? pg_count_unarchived(pg, pg->status.position.timeline - 1) : 0;
    if (segments)
        pg_report(pg->session.hazards, REPL_TEXT_BYTES,
                  "the archive may lack WAL segments (%u): archive those that are .ready in its "
                  "pg_wal/archive_status, or take a base backup; then rename these to .done",
                  segments);
}

void pg_check_hazards(struct pg *pg)
{
    pg->session.hazards[0] = '\0';
    if (repl_defect_has(&pg->session.defects, REPL_DEFECT_NO_RELOAD))
        pg_report(pg->session.hazards, REPL_TEXT_BYTES, "the server cannot reload: fix %s",
                  repl_defect_detail(&pg->session.defects, REPL_DEFECT_NO_RELOAD));
    check_listening(pg);
    check_writable(pg, pg->state, "an agent");
    check_writable(pg, pg->data, "a server");
    check_writable(pg, pg_in_data(pg, "pg_wal").s, "a server");
    pg_each_file(pg, pg_in_data(pg, "pg_tblspc").s, check_tablespace, NULL);
    check_archive(pg);
}
