/* SPDX-License-Identifier: Apache-2.0
 *
 * The web application of tests/bench/run availability. It knows nothing of gtm.
 *
 *   shop_app DSN               serves HTTP on 127.0.0.1:8000
 *
 * POST /orders/ID adds one row to `orders`, however often it is repeated, and answers 200 once that
 * is committed, or else 503. The id makes that safe, as guides/commit-outcome.md advises for a
 * process that may die itself. It repeats nothing itself. pgbouncer has prepared the statement
 * (tests/wan/wan_shop.py).
 *
 * Requests wait for a pool of connections to the database. The newest is served first, since after
 * an outage the users of the oldest are about to give up. A request whose user has gone is dropped.
 */
#include <arpa/inet.h>
#include <libpq-fe.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <time.h>
#include <unistd.h>

#define PORT       8000
#define POOL_SIZE  250
#define TIMEOUT_MS 5000 /* of a login and of a statement */
#define CHECK_MS   100
#define FEW_LOGINS 4 /* at a time, and CHECK_MS apart, while they fail */
#define FDS_MAX    16384
#define EVENTS_MAX 256

/* Its index in users is its socket. */
struct user {
    char id[20];
    bool waits;
    LIST_ENTRY(user) link;
};

struct session {
    PGconn *db;
    enum { CLOSED, LOGS_IN, IDLE, BUSY } state;
    struct user *user; /* BUSY: NULL if that one has gone */
    bool good;
    int64_t until_ms;
};

static const char *dsn;
static int poller, waiting_count;
static int64_t refused_ms; /* when a login failed; 0 if a later one has succeeded */
static struct user users[FDS_MAX];
static struct session pool[POOL_SIZE];
static LIST_HEAD(, user) waiting;

static int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

/* key: a user's socket, or FDS_MAX and the index of a session. */
static void watch(int fd, uint32_t events, int64_t key)
{
    struct epoll_event event = {events, {.u64 = (uint64_t)key}};
    if (epoll_ctl(poller, EPOLL_CTL_ADD, fd, &event) != 0)
        epoll_ctl(poller, EPOLL_CTL_MOD, fd, &event);
}

static struct user *unqueue(struct user *user)
{
    if (user->waits) {
        LIST_REMOVE(user, link);
        user->waits = false;
        waiting_count--;
    }
    return user;
}

static void answer(const struct user *user, bool good)
{
    const char *text = good ? "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
                            : "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n";
    if (user)
        send((int)(user - users), text, strlen(text), MSG_NOSIGNAL);
}

static void end_session(struct session *s)
{
    if (s->state == LOGS_IN)
        refused_ms = now_ms();
    answer(s->user, false);
    PQfinish(s->db);
    *s = (struct session){0};
}

/* A commit that returns with a warning is not replicated. */
static void hear_notice(void *arg, const char *message)
{
    ((struct session *)arg)->good = false;
    fputs(message, stderr);
}

static void log_in(struct session *s)
{
    *s = (struct session){PQconnectStart(dsn), LOGS_IN, .until_ms = now_ms() + TIMEOUT_MS};
    PQsetNoticeProcessor(s->db, hear_notice, s);
    if (PQstatus(s->db) == CONNECTION_BAD)
        end_session(s);
    else
        watch(PQsocket(s->db), EPOLLOUT, FDS_MAX + (s - pool));
}

static void execute(struct session *s, struct user *user)
{
    *s = (struct session){s->db, BUSY, user, true, now_ms() + TIMEOUT_MS};
    char sql[64];
    snprintf(sql, sizeof(sql), "EXECUTE place_order (%s)", user->id); /* it has only digits */
    if (!PQsendQuery(s->db, sql))
        end_session(s);
}

static void on_login(struct session *s)
{
    PostgresPollingStatusType wants = PQconnectPoll(s->db);
    if (wants == PGRES_POLLING_FAILED) {
        end_session(s);
        return;
    }
    watch(PQsocket(s->db), wants == PGRES_POLLING_WRITING ? EPOLLOUT : EPOLLIN,
          FDS_MAX + (s - pool));
    if (wants == PGRES_POLLING_OK) {
        s->state = IDLE;
        refused_ms = 0;
    }
}

static void on_result(struct session *s)
{
    s->good = PQconsumeInput(s->db) && s->good && s->state == BUSY;
    while (s->good && !PQisBusy(s->db)) {
        PGresult *result = PQgetResult(s->db);
        if (!result && s->good) {
            answer(s->user, true);
            *s = (struct session){.db = s->db, .state = IDLE};
            return;
        }
        s->good = s->good && PQresultStatus(result) == PGRES_COMMAND_OK;
        PQclear(result);
    }
    if (!s->good)
        end_session(s);
}

/* HAProxy sends each request in one piece. */
static void on_request(struct user *user)
{
    char text[2048] = "", space = 0;
    int fd = (int)(user - users);
    if (recv(fd, text, sizeof(text) - 1, 0) <= 0) {
        for (struct session *s = pool; s < pool + POOL_SIZE; s++)
            s->user = s->user == user ? NULL : s->user;
        unqueue(user);
        close(fd);
    } else if (sscanf(text, "POST /orders/%19[0-9]%c", unqueue(user)->id, &space) == 2) {
        LIST_INSERT_HEAD(&waiting, user, link);
        user->waits = true;
        waiting_count++;
    } else {
        answer(user, strncmp(text, "GET ", 4) == 0);
    }
}

static void tend_pool(void)
{
    int logins = 0;
    int64_t now = now_ms();
    for (struct session *s = pool; s < pool + POOL_SIZE; s++) {
        if (s->state == IDLE && waiting_count)
            execute(s, unqueue(LIST_FIRST(&waiting)));
        else if ((s->state == LOGS_IN || s->state == BUSY) && s->until_ms <= now)
            end_session(s);
        logins += s->state == LOGS_IN;
    }
    int most = !refused_ms ? POOL_SIZE : now - refused_ms < CHECK_MS ? 0 : FEW_LOGINS;
    for (struct session *s = pool; s < pool + POOL_SIZE && logins < waiting_count && logins < most;
         s++)
        if (s->state == CLOSED) {
            log_in(s);
            logins++;
        }
}

int main(int argc, char **argv)
{
    struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    if (argc != 2) {
        fputs("usage: shop_app DSN\n", stderr);
        return 2;
    }
    dsn = argv[1];
    poller = epoll_create1(0);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
        bind(listener, (struct sockaddr *)&at, sizeof(at)) != 0 ||
        listen(listener, SOMAXCONN) != 0) {
        perror("shop_app: listen");
        return 1;
    }
    watch(listener, EPOLLIN, listener);
    for (struct epoll_event events[EVENTS_MAX];; tend_pool())
        for (int i = epoll_wait(poller, events, EVENTS_MAX, CHECK_MS); i-- > 0;) {
            int key = (int)events[i].data.u64;
            if (key >= FDS_MAX)
                (pool[key - FDS_MAX].state == LOGS_IN ? on_login : on_result)(&pool[key - FDS_MAX]);
            else if (key != listener)
                on_request(&users[key]);
            else
                for (int fd; (fd = accept(listener, NULL, NULL)) >= 0 && fd < FDS_MAX;)
                    watch(fd, EPOLLIN, fd);
        }
}
