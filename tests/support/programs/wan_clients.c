/* SPDX-License-Identifier: Apache-2.0
 *
 * The clients of the WAN bed (tests/wan), each a thread in the network namespace of its region.
 *
 *   wan_clients KIND:REGION:NETNS_PATH…     REGION is 0 to 2, and its host is 10.77.REGION+1.1
 *
 *   local   writes to the member of its own region whenever that is no standby, so it sees the
 *           database's own gap, and a second primary
 *   named   asks its region's gtmd for the writer's name before each connection, and writes there
 *   pooled  writes through the pgbouncer of its region
 *   reader  reads the newest id from the member of its region
 *   dns     asks its region's gtmd for the bed's names, and reports each change
 *
 * The history goes to standard output, with Unix times so that it can be laid beside the logs:
 *   ack KIND REGION BEGUN ENDED ID MEMBER TIMELINE
 *   failed KIND REGION BEGUN ENDED          the write may or may not have happened
 *   read REGION BEGUN IS_STANDBY NEWEST_ID
 *   answer REGION TIME NAME REGIONS         such as "ac"; or "empty", "error" or "silent"
 * It ends with standard input.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <libpq-fe.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define CLIENTS_MAX    16
#define REGIONS        3
#define PG_PORT        5432
#define POOLER_PORT    6432
#define DNS_PORT       5300
#define DNS_HEADER     12
#define A_RECORD       16 /* with a compressed owner */
#define ANSWER_MAX     8
#define STATEMENT_S    30 /* then a client gives up on a server that is there but does not answer */
#define WRITE_PAUSE_US 10000
#define RETRY_PAUSE_US 50000
#define READ_PAUSE_US  200000

struct client {
    char kind[8], netns[128];
    int region, number;
    PGconn *connection;
    bool warned; /* a commit that returns with a warning has not been replicated */
};

static double now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void on_notice(void *client, const char *text)
{
    (void)text;
    ((struct client *)client)->warned = true;
}

static void hang_up(struct client *c)
{
    PQfinish(c->connection);
    c->connection = NULL;
}

/* With the time-outs that guides/clients.md asks for. */
static void connect_to(struct client *c, int region, int port)
{
    char dsn[256];
    snprintf(dsn, sizeof(dsn),
             "host=10.77.%d.1 port=%d user=app password=trial dbname=postgres gssencmode=disable "
             "connect_timeout=3 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1",
             region + 1, port);
    c->connection = PQconnectdb(dsn);
    if (PQstatus(c->connection) == CONNECTION_OK)
        PQsetNoticeProcessor(c->connection, on_notice, c);
    else
        hang_up(c);
}

/* The statement's one row, which the caller clears; otherwise NULL, and the client has hung up. */
static PGresult *ask(struct client *c, const char *sql)
{
    PGresult *row = NULL;
    double end = now() + STATEMENT_S;
    bool ok = c->connection && PQsendQuery(c->connection, sql);
    c->warned = false;
    while (ok) {
        while (ok && PQisBusy(c->connection)) {
            poll(&(struct pollfd){.fd = PQsocket(c->connection), .events = POLLIN}, 1, 200);
            ok = PQconsumeInput(c->connection) && now() < end;
        }
        PGresult *next = ok ? PQgetResult(c->connection) : NULL;
        if (!next)
            break;
        ok = PQresultStatus(next) == PGRES_TUPLES_OK && PQntuples(next) == 1;
        PQclear(row);
        row = next;
    }
    if (ok && row && !c->warned)
        return row;
    PQclear(row);
    hang_up(c);
    return NULL;
}

static void write_row(struct client *c)
{
    char sql[256];
    double begun = now();
    long long id = (long long)(begun * 1e6) * CLIENTS_MAX + c->number;
    snprintf(sql, sizeof(sql),
             "INSERT INTO history VALUES (%lld) RETURNING "
             "split_part(host(inet_server_addr()), '.', 3)::int - 1, "
             "left(pg_walfile_name(pg_current_wal_lsn()), 8)",
             id);
    PGresult *row = ask(c, sql);
    if (row)
        printf("ack %s %d %.4f %.4f %lld %s %ld\n", c->kind, c->region, begun, now(), id,
               PQgetvalue(row, 0, 0), strtol(PQgetvalue(row, 0, 1), NULL, 16));
    else
        printf("failed %s %d %.4f %.4f\n", c->kind, c->region, begun, now());
    PQclear(row);
}

/* Replaces the query in the message by its reply. Returns the reply's length, or -1. */
static ssize_t exchange(int region, uint8_t *message, size_t len, size_t size)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(DNS_PORT)};
    to.sin_addr.s_addr = htonl(0x0a4d0001u + ((uint32_t)(region + 1) << 8));
    struct pollfd p = {.fd = socket(AF_INET, SOCK_DGRAM, 0), .events = POLLIN};
    ssize_t got = -1;
    if (p.fd < 0)
        return -1;
    if (!connect(p.fd, (struct sockaddr *)&to, sizeof(to)) && send(p.fd, message, len, 0) > 0 &&
        poll(&p, 1, 1000) > 0)
        got = recv(p.fd, message, size, 0);
    close(p.fd);
    return got;
}

static void resolve(int region, const char *label, char answer[ANSWER_MAX])
{
    static const uint8_t type_a_class_in[] = {0, 1, 0, 1};
    uint8_t message[512] = {0, 1, 0, 0, 0, 1};
    ssize_t len = DNS_HEADER + 1;
    len +=
        snprintf((char *)message + DNS_HEADER, 64, "%c%s\7example\3com", (int)strlen(label), label);
    memcpy(message + len, type_a_class_in, sizeof(type_a_class_in));
    len += (ssize_t)sizeof(type_a_class_in);
    ssize_t got = exchange(region, message, (size_t)len, sizeof(message));
    bool failed = got < len || message[3] & 15, has[REGIONS + 1] = {false};
    snprintf(answer, ANSWER_MAX, "%s", got < len ? "silent" : failed ? "error" : "empty");
    for (int i = 0; !failed && i < message[7] && len + A_RECORD <= got; i++, len += A_RECORD)
        has[message[len + A_RECORD - 2] & 3] = true;
    for (int r = 0, n = 0; r < REGIONS; r++) {
        if (has[r + 1]) {
            answer[n++] = (char)('a' + r);
            answer[n] = 0;
        }
    }
}

static void step_local(struct client *c, bool *is_primary)
{
    if (!c->connection) {
        *is_primary = false;
        connect_to(c, c->region, PG_PORT);
    }
    if (!*is_primary) {
        PGresult *row = ask(c, "SELECT pg_is_in_recovery()");
        *is_primary = row && *PQgetvalue(row, 0, 0) == 'f';
        PQclear(row);
    }
    if (*is_primary)
        write_row(c);
}

static void step_named(struct client *c)
{
    if (!c->connection) {
        char answer[ANSWER_MAX];
        resolve(c->region, "writer", answer);
        if (strlen(answer) == 1)
            connect_to(c, answer[0] - 'a', PG_PORT);
    }
    if (c->connection)
        write_row(c);
}

static void step_pooled(struct client *c)
{
    if (!c->connection)
        connect_to(c, c->region, POOLER_PORT);
    write_row(c); /* a refused connection is a failed transaction, too */
}

static void run_writer(struct client *c)
{
    for (bool is_primary = false;; usleep(c->connection ? WRITE_PAUSE_US : RETRY_PAUSE_US)) {
        if (strcmp(c->kind, "local") == 0)
            step_local(c, &is_primary);
        else if (strcmp(c->kind, "named") == 0)
            step_named(c);
        else
            step_pooled(c);
    }
}

static void run_reader(struct client *c)
{
    for (;; usleep(READ_PAUSE_US)) {
        if (!c->connection)
            connect_to(c, c->region, PG_PORT);
        double begun = now();
        PGresult *row = ask(c, "SELECT pg_is_in_recovery(), coalesce(max(id), 0) FROM history");
        if (row)
            printf("read %d %.4f %s %s\n", c->region, begun, PQgetvalue(row, 0, 0),
                   PQgetvalue(row, 0, 1));
        PQclear(row);
    }
}

static void run_dns(const struct client *c)
{
    static const char *const names[] = {"writer", "reader", "www", "secure"};
    enum { NAMES = sizeof(names) / sizeof(names[0]) };
    char was[NAMES][ANSWER_MAX] = {""}, is[ANSWER_MAX] = "";
    for (;; usleep(RETRY_PAUSE_US)) {
        for (int i = 0; i < NAMES; i++) {
            resolve(c->region, names[i], is);
            if (strcmp(is, was[i]) != 0)
                printf("answer %d %.4f %s %s\n", c->region, now(), names[i], is);
            memcpy(was[i], is, sizeof(is));
        }
    }
}

static void *run(void *client)
{
    struct client *c = client;
    int ns = open(c->netns, O_RDONLY | O_CLOEXEC);
    if (ns < 0 || setns(ns, CLONE_NEWNET)) {
        perror(c->netns);
        _exit(1);
    }
    close(ns);
    if (strcmp(c->kind, "dns") == 0)
        run_dns(c);
    else if (strcmp(c->kind, "reader") == 0)
        run_reader(c);
    else
        run_writer(c);
    return NULL;
}

int main(int argc, char **argv)
{
    static struct client clients[CLIENTS_MAX];
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 0; i + 1 < argc; i++) {
        struct client *c = &clients[i % CLIENTS_MAX];
        char region[2];
        pthread_t thread;
        if (i >= CLIENTS_MAX ||
            sscanf(argv[i + 1], "%7[a-z]:%1[0-2]:%127s", c->kind, region, c->netns) != 3) {
            fprintf(stderr, "usage: wan_clients KIND:REGION:NETNS_PATH… (16 at most)\n");
            return 2;
        }
        c->region = region[0] - '0';
        c->number = i;
        if (pthread_create(&thread, NULL, run, c))
            return 1;
    }
    while (getchar() != EOF)
        continue;
    _exit(0); /* the threads may be waiting for a server */
}
