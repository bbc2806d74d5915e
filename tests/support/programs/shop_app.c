/* SPDX-License-Identifier: Apache-2.0
 *
 * The web application of tests/bench/run availability. It knows nothing of gtm.
 *
 *   shop_app DSN               serves HTTP on 127.0.0.1:8000
 *
 * POST /orders/ID adds one row to `orders`, however often it is repeated, and answers 200 once that
 * is committed, or else 503. The id makes that safe, as guides/commit-outcome.md advises for a
 * process that may die itself. Each connection has a thread, and all share a pool for the database.
 */
#include <arpa/inet.h>
#include <libpq-fe.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define PORT         8000
#define POOL_SIZE    100
#define STATEMENT_MS 5000
#define STACK_BYTES  (512u << 10)

/* A repeat writes too, so its commit waits for the standbys to have the first one. */
static const char order_sql[] =
    "WITH request AS (INSERT INTO requests VALUES ($1) ON CONFLICT (id) DO UPDATE"
    " SET repeats = requests.repeats + 1 RETURNING *)"
    " INSERT INTO orders SELECT id FROM request WHERE repeats = 0";

static const char *dsn;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t returned = PTHREAD_COND_INITIALIZER;
static PGconn *pool[POOL_SIZE]; /* NULL: not connected */
static int pool_count = POOL_SIZE;
static _Thread_local bool warned; /* a commit that returns with a warning is not replicated */

static void hear_notice(void *arg, const char *message)
{
    (void)arg;
    warned = true;
    fputs(message, stderr);
}

static bool is_readable(int fd, int ms)
{
    return poll(&(struct pollfd){fd, POLLIN, 0}, 1, ms) == 1;
}

static bool execute(PGconn *db, const char *id)
{
    bool good = PQsendQueryParams(db, order_sql, 1, NULL, &id, NULL, NULL, 0);
    warned = false;
    while (good) {
        while (PQisBusy(db))
            if (!is_readable(PQsocket(db), STATEMENT_MS) || !PQconsumeInput(db))
                return false;
        PGresult *result = PQgetResult(db);
        if (!result)
            break;
        good = PQresultStatus(result) == PGRES_COMMAND_OK;
        PQclear(result);
    }
    return good && !warned && PQstatus(db) == CONNECTION_OK;
}

/* A request whose user has gone while it waited for the pool is dropped. */
static bool order(int user, const char *id)
{
    pthread_mutex_lock(&lock);
    while (!pool_count)
        pthread_cond_wait(&returned, &lock);
    PGconn *db = pool[--pool_count];
    pthread_mutex_unlock(&lock);

    bool wanted = !is_readable(user, 0);
    if (wanted && (!db || is_readable(PQsocket(db), 0))) {
        PQfinish(db);
        db = PQconnectdb(dsn);
        PQsetNoticeProcessor(db, hear_notice, NULL);
    }
    bool good = wanted && execute(db, id);
    if (wanted && !good) {
        PQfinish(db);
        db = NULL;
    }

    pthread_mutex_lock(&lock);
    pool[pool_count++] = db;
    pthread_cond_signal(&returned);
    pthread_mutex_unlock(&lock);
    return good;
}

/* HAProxy sends each request in one piece. */
static void *serve(void *arg)
{
    int fd = (int)(intptr_t)arg;
    char text[2048], id[20];
    for (ssize_t len; (len = recv(fd, text, sizeof(text) - 1, 0)) > 0;) {
        text[len] = '\0';
        bool good = sscanf(text, "POST /orders/%19[0-9]", id) != 1 || order(fd, id);
        len = snprintf(text, sizeof(text), "HTTP/1.1 %s\r\nContent-Length: 0\r\n\r\n",
                       good ? "200 OK" : "503 Service Unavailable");
        send(fd, text, (size_t)len, MSG_NOSIGNAL);
    }
    close(fd);
    return NULL;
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
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
        bind(listener, (struct sockaddr *)&at, sizeof(at)) != 0 ||
        listen(listener, SOMAXCONN) != 0) {
        perror("shop_app: listen");
        return 1;
    }
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    for (;;) {
        pthread_t thread;
        intptr_t fd = accept(listener, NULL, NULL);
        /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
        if (fd >= 0 && pthread_create(&thread, &attributes, serve, (void *)fd) != 0)
            close((int)fd);
    }
}
