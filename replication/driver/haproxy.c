/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver of an HAProxy that gtm has set up: see pooler_driver.h, and HAProxy's management guide
 * for the commands. Each backend has a fixed number of servers, whose addresses change at run time,
 * because a reload would leave the open sessions to a process that takes no commands.
 *
 * Writers wait in the backend "held", by retrying a port that refuses them, until the server
 * "open" leads them back in. To lower and raise the frontend's maxconn would deadlock HAProxy 2.6.
 */
#include "replication/driver/pooler_driver.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/node.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#define CLIENTS_MAX     10000u
#define RETRY_MS        50u
#define SERVERS         REPL_MEMBERS_MAX
#define ADDRESS_BYTES   (REPL_HOST_BYTES + 8)
#define REPLY_BYTES_MAX 262144u
#define FAILING_MS      5000u /* connection errors that go on for so long are reported */
#define FORGET_MS       60000u

enum { WRITERS, READERS, BACKENDS };
static const char *const backend_names[BACKENDS] = {"writers", "readers"};
enum state { MAINT, DRAIN, READY };
static const char *const state_names[] = {"maint", "drain", "ready"};
enum {
    NAME = 0,
    SERVER = 1,
    SESSIONS = 4,
    BYTES_OUT = 9,
    ERRORS = 13,
    RETRIES = 15,
    REDISPATCHES = 16,
    STATUS = 17,
    ADDRESS = 73,
    COLUMNS
};

struct haproxy {
    struct repl_pooler_driver driver;
    struct repl_pooler_opts opts;
    char *socket;
    bool holds;
    int reader;
    struct server {
        char address[ADDRESS_BYTES];
        enum state state;
        bool has_sessions;
        uint64_t errors, bytes;                 /* HAProxy's counters */
        uint64_t first_error_ms, last_error_ms; /* 0 = it is not failing */
    } servers[BACKENDS][SERVERS];
};

static const char *address_of(const struct repl_member *member, char out[ADDRESS_BYTES])
{
    const char *address = repl_client_address(member);
    snprintf(out, ADDRESS_BYTES, strchr(address, ':') ? "[%s]:%u" : "%s:%u", address, member->port);
    return out;
}

/* --- the file, for HAProxy's next start --- */

static void add_section(struct gtm_buf *out, const struct gtm_node_proxy *proxy, int backend,
                        const struct repl_spec *spec, uint32_t members)
{
    char text[ADDRESS_BYTES];
    gtm_buf_addf(out, "listen %s\n  bind %s\n", backend_names[backend],
                 backend == WRITERS ? proxy->listen.text : proxy->readers.text);
    for (size_t i = 0; i < proxy->allow_count; i++)
        gtm_buf_addf(out, "  tcp-request connection accept if { src %s }\n",
                     gtm_network_format(&proxy->allow[i], text));
    gtm_buf_adds(out, "  tcp-request connection reject unless { src_is_local }\n");
    for (int m = 0; m < SERVERS; m++)
        gtm_buf_addf(out, "  server s%d %s\n", m,
                     members & repl_bit(m) ? address_of(&spec->members[m], text)
                                           : "127.0.0.1:1 disabled");
}

static int write_file(const struct haproxy *h, const struct repl_proxy_target *target,
                      struct gtm_error *err)
{
    struct gtm_buf out = {0};
    gtm_buf_addf(&out,
                 "# gtm's agent writes this file, and undoes every edit.\n"
                 "global\n  stats socket '%s' mode 600 level admin\n  maxconn %u\n"
                 "  no strict-limits\n  noreuseport\n"
                 "defaults\n  mode tcp\n  maxconn %u\n  balance leastconn\n"
                 "  timeout connect 3s\n  retries 3\n  option redispatch 1\n"
                 "  option abortonclose\n" /* or a write could arrive after its client gave up */
                 "  timeout client 24d\n  timeout server 24d\n"
                 "  timeout client-fin 1m\n  timeout server-fin 1m\n"
                 "  option tcpka\n  clitcpka-idle 60s\n  clitcpka-intvl 10s\n"
                 "  srvtcpka-idle 15s\n  srvtcpka-intvl 5s\n",
                 h->socket, 3 * CLIENTS_MAX, CLIENTS_MAX);
    add_section(&out, h->opts.proxy, WRITERS, target->spec, repl_bit(target->route.writer));
    gtm_buf_addf(&out,
                 "  use_backend held unless { srv_is_up(held/open) }\n"
                 "backend held\n  timeout connect %ums\n  retries %u\n"
                 "  server open '%s.in'\n  server closed 127.0.0.1:1 backup\n"
                 "frontend released\n  bind '%s.in' mode 600\n  default_backend writers\n",
                 RETRY_MS, 2 * REPL_HOLD_MS / RETRY_MS, h->socket, h->socket);
    if (h->opts.proxy->has_readers)
        add_section(&out, h->opts.proxy, READERS, target->spec, repl_bit(h->reader));
    return repl_proxy_write(h->opts.file, &out, NULL, err);
}

/* --- the running process --- */

static int send_line(const struct haproxy *h, const char *line, struct gtm_buf *reply,
                     struct gtm_error *err)
{
    const struct timeval limit = {.tv_sec = 1};
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char chunk[8192];
    ssize_t count = -1;
    snprintf(to.sun_path, sizeof(to.sun_path), "%s", h->socket);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && !setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) &&
        !setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) &&
        !connect(fd, (const struct sockaddr *)&to, sizeof(to)) &&
        send(fd, line, strlen(line), MSG_NOSIGNAL) == (ssize_t)strlen(line))
        while (reply->len < REPLY_BYTES_MAX && (count = read(fd, chunk, sizeof(chunk))) > 0)
            gtm_buf_add(reply, chunk, (size_t)count);
    int rc = count == 0 && reply->len && !reply->failed
                 ? GTM_OK
                 : gtm_error_set(err, GTM_EUNREACHABLE, "start HAProxy: %s gives no answer (%s)",
                                 h->socket, strerror(count < 0 ? errno : EPROTO));
    gtm_fs_close(fd);
    return rc;
}

/* Only clients' connections count, because MySQL blocks a host whose checks never log in. */
static void note_errors(struct server *server, const char *const cells[COLUMNS], bool in_use)
{
    uint64_t now_ms = gtm_mono_ms(gtm_clock_system()), bytes = strtoull(cells[BYTES_OUT], NULL, 10);
    uint64_t errors = strtoull(cells[ERRORS], NULL, 10) + strtoull(cells[RETRIES], NULL, 10) +
                      strtoull(cells[REDISPATCHES], NULL, 10);
    if (!in_use || bytes != server->bytes || now_ms - server->last_error_ms > FORGET_MS)
        server->first_error_ms = server->last_error_ms = 0;
    if (in_use && errors > server->errors)
        server->last_error_ms = now_ms;
    if (!server->first_error_ms)
        server->first_error_ms = server->last_error_ms;
    server->errors = errors;
    server->bytes = bytes;
}

static void read_row(struct haproxy *h, char *row)
{
    const char *cells[COLUMNS];
    for (int i = 0; i < COLUMNS; i++)
        cells[i] = row ? strsep(&row, ",") : "";
    int backend = strcmp(cells[NAME], backend_names[WRITERS]) == 0 ? WRITERS : READERS;
    if (strcmp(cells[SERVER], "open") == 0)
        h->holds = strstr(cells[STATUS], "MAINT") != NULL;
    unsigned long at = cells[SERVER][0] == 's' ? strtoul(cells[SERVER] + 1, NULL, 10) : SERVERS;
    if (at >= SERVERS || strcmp(cells[NAME], backend_names[backend]) != 0)
        return;
    struct server *server = &h->servers[backend][at];
    note_errors(server, cells, server->state == READY && !(backend == WRITERS && h->holds));
    snprintf(server->address, sizeof(server->address), "%s", cells[ADDRESS]);
    server->state = strstr(cells[STATUS], "MAINT")   ? MAINT
                    : strstr(cells[STATUS], "DRAIN") ? DRAIN
                                                     : READY;
    server->has_sessions = strcmp(cells[SESSIONS], "0") != 0;
}

/* Runs the commands, each of which ends with a semicolon, and reads the resulting state. */
static int run_commands(struct haproxy *h, struct gtm_buf *commands, struct gtm_error *err)
{
    struct gtm_buf reply = {0};
    gtm_buf_adds(commands, "show stat\n");
    int rc = commands->failed ? gtm_error_nomem(err) : send_line(h, commands->data, &reply, err);
    for (char *rest = rc ? NULL : reply.data; rest;)
        read_row(h, strsep(&rest, "\n"));
    gtm_buf_fini(&reply);
    gtm_buf_fini(commands);
    return rc;
}

static int member_at(const struct repl_spec *spec, const struct server *server)
{
    char address[ADDRESS_BYTES];
    for (int m = 0; spec && server->state != MAINT && m < spec->members_count; m++)
        if (strcmp(address_of(&spec->members[m], address), server->address) == 0)
            return m;
    return REPL_NOBODY;
}

/* New servers open first, so that the clients whose sessions end have somewhere to go. */
static void plan_backend(const struct haproxy *h, int backend, const struct repl_spec *spec,
                         uint32_t open, uint32_t usable, struct gtm_buf *out)
{
    const struct server *servers = h->servers[backend];
    const char *name = backend_names[backend];
    uint32_t missing = open;
    for (int s = 0; s < SERVERS; s++)
        missing &= ~repl_bit(member_at(spec, &servers[s]));
    for (int s = 0; s < SERVERS && missing; s++) {
        const struct repl_member *member = &spec->members[__builtin_ctz(missing)];
        if (servers[s].state != MAINT || servers[s].has_sessions)
            continue;
        gtm_buf_addf(out, "set server %s/s%d addr %s port %u;set server %s/s%d state ready;", name,
                     s, repl_client_address(member), member->port, name, s);
        missing &= missing - 1;
    }
    for (int wanted = READY; wanted >= MAINT; wanted--) {
        for (int s = 0; s < SERVERS; s++) {
            uint32_t member = repl_bit(member_at(spec, &servers[s]));
            if (wanted != (member & open ? READY : member & usable ? DRAIN : MAINT))
                continue;
            if ((int)servers[s].state != wanted)
                gtm_buf_addf(out, "set server %s/s%d state %s;", name, s, state_names[wanted]);
            if (wanted == MAINT && (servers[s].state != MAINT || servers[s].has_sessions))
                gtm_buf_addf(out, "shutdown sessions server %s/s%d;", name, s);
        }
    }
}

/* If the chosen member fails, HAProxy may retry with the other usable ones. That needs no etcd. */
static uint32_t open_readers(const struct haproxy *h, const struct repl_proxy_target *target)
{
    for (const struct server *s = h->servers[READERS]; s < h->servers[READERS] + SERVERS; s++)
        if (s->last_error_ms && member_at(target->spec, s) == h->reader)
            return target->route.usable;
    return h->reader < 0 ? target->route.usable : repl_bit(h->reader);
}

static void report_failing_server(const struct haproxy *h, struct repl_pooler *ret)
{
    for (int backend = READERS; backend >= WRITERS; backend--)
        for (const struct server *s = h->servers[backend]; s < h->servers[backend] + SERVERS; s++)
            if (s->state == READY && s->last_error_ms - s->first_error_ms >= FAILING_MS)
                snprintf(ret->advice, sizeof(ret->advice),
                         "HAProxy cannot connect its %s to %s: check that member, and the "
                         "firewalls on the way",
                         backend_names[backend], s->address);
}

static int apply_route(struct haproxy *h, const struct repl_proxy_target *target,
                       struct gtm_error *err)
{
    const struct repl_route *route = &target->route;
    struct gtm_buf commands = {0};
    int rc = run_commands(h, &commands, err);
    if (rc)
        return rc;
    if (route->hold && !h->holds)
        gtm_buf_adds(&commands, "set server held/open state maint;");
    if (route->known) {
        plan_backend(h, WRITERS, target->spec, repl_bit(route->writer), 0, &commands);
        if (h->opts.proxy->has_readers)
            plan_backend(h, READERS, target->spec, open_readers(h, target),
                         route->usable | route->lagging, &commands);
    }
    if (!route->hold && h->holds)
        gtm_buf_adds(&commands, "set server held/open state ready;");
    return commands.len || commands.failed ? run_commands(h, &commands, err) : GTM_OK;
}

/* --- entry points --- */

static int route_proxy(struct repl_pooler_driver *driver, const struct repl_proxy_target *target,
                       struct repl_pooler *ret, struct gtm_error *err)
{
    struct haproxy *h = (struct haproxy *)driver;
    h->reader = repl_proxy_choose_reader(&h->opts, target->route.readers, h->reader);
    int rc = apply_route(h, target, err), open = 0;
    *ret = (struct repl_pooler){.answers = !rc, .member = REPL_NOBODY};
    ret->held = ret->paused = ret->drained = !rc && h->holds; /* no session could be moved */
    for (int s = 0; !rc && s < SERVERS; s++)
        if (h->servers[WRITERS][s].state == READY)
            ret->member = open++ ? REPL_NOBODY : member_at(target->spec, &h->servers[WRITERS][s]);
    for (int s = 0; !rc && s < SERVERS; s++)
        if (h->servers[READERS][s].has_sessions)
            ret->reached |= repl_bit(member_at(target->spec, &h->servers[READERS][s]));
    report_failing_server(h, ret);
    if (!target->route.known)
        return rc;
    if (!rc && (ret->member != target->route.writer || h->holds != target->route.hold))
        rc = gtm_error_set(err, GTM_ESTATE, "restart HAProxy: it ignores the agent's commands");
    /* A slow disk must not prolong a hold, or the refusals. */
    int written = ret->held || target->route.refuses ? GTM_OK : write_file(h, target, err);
    return written ? written : rc;
}

static void close_driver(struct repl_pooler_driver *driver)
{
    struct haproxy *h = (struct haproxy *)driver;
    if (h->holds)
        apply_route(h, &(struct repl_proxy_target){0}, &(struct gtm_error){0});
    gtm_free(h->socket);
    gtm_free(h);
}

struct repl_pooler_driver *repl_haproxy_open(const struct repl_pooler_opts *opts)
{
    static const struct repl_pooler_ops ops = {.route = route_proxy, .close = close_driver};
    struct haproxy *h = gtm_calloc(1, sizeof(*h));
    char *folder = gtm_fs_dirname(opts->file);
    char *path = h && folder ? gtm_fs_join(folder, "socket") : NULL;
    gtm_free(folder);
    if (!path) {
        gtm_free(h);
        return NULL;
    }
    h->driver.ops = &ops;
    h->opts = *opts;
    h->socket = path;
    h->reader = REPL_NOBODY;
    return &h->driver;
}
