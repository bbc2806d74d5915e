/* SPDX-License-Identifier: Apache-2.0
 *
 * The users of one place, for tests/bench/run availability. They know nothing of gtm.
 *
 *   shop_users PLACE RATE      PLACE is 0 to 2; RATE requests a second, until standard input ends
 *
 * Requests are due at a steady rate, however slow the answers are. Each takes a connection that an
 * earlier one has left open, or resolves NAME at 127.0.0.1 and tries its addresses. It is repeated
 * with the same id until it succeeds, or PATIENCE_MS have passed since it was due. Then it prints:
 *
 *   ID DUE MS OK TRIES         DUE is a Unix time; TRIES is such as "a:silent,dns,b:503,b:200"
 */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define NAME          "\3www\3gtm\7example\3com"
#define PATIENCE_MS   10000
#define RESOLVE_MS    1000
#define CONNECT_MS    1000
#define ANSWER_MS     2000
#define PAUSE_MS      100
#define IDLE_MAX      256
#define ADDRESSES_MAX 8
#define DNS_HEADER    12
#define A_RECORD      16 /* with a compressed owner */
#define STACK_BYTES   (256u << 10)

struct connection {
    int fd;
    char region;
};

struct request {
    uint64_t id;
    int64_t due_us;
    char tries[1024];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct connection idle[IDLE_MAX];
static int idle_count;

static int64_t now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

static int left_ms(const struct request *r, int at_most)
{
    int64_t left = PATIENCE_MS - (now_us() - r->due_us) / 1000;
    return left < 0 ? 0 : left < at_most ? (int)left : at_most;
}

static bool await(const struct request *r, int fd, short events, int ms)
{
    return poll(&(struct pollfd){fd, events, 0}, 1, left_ms(r, ms)) == 1;
}

static void note(struct request *r, char region, const char *what)
{
    size_t len = strlen(r->tries);
    snprintf(r->tries + len, sizeof(r->tries) - len, "%s%s%s", len ? "," : "",
             region ? (char[]){region, ':', 0} : "", what);
}

static int dial(int type, struct in_addr address, uint16_t port)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = address};
    int fd = socket(AF_INET, type | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        perror("shop_users: socket");
        _exit(1);
    }
    if (connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 || errno == EINPROGRESS)
        return fd;
    close(fd);
    return -1;
}

static int resolve(struct request *r, struct in_addr addresses[ADDRESSES_MAX])
{
    static const char query[] = "\0\0\1\0\0\1\0\0\0\0\0\0" NAME "\0\0\1\0\1";
    unsigned char reply[512];
    int fd = dial(SOCK_DGRAM, (struct in_addr){htonl(INADDR_LOOPBACK)}, 53), count = 0;
    ssize_t len = send(fd, query, sizeof(query) - 1, 0) > 0 && await(r, fd, POLLIN, RESOLVE_MS)
                      ? recv(fd, reply, sizeof(reply), 0)
                      : 0;
    close(fd);
    for (ssize_t at = sizeof(query) - 1;
         at + A_RECORD <= len && count < reply[7] && count < ADDRESSES_MAX; at += A_RECORD)
        memcpy(&addresses[count++], reply + at + DNS_HEADER, sizeof(*addresses));
    if (!count)
        note(r, 0, "dns");
    return count;
}

/* An idle connection that the server has closed meanwhile is dropped, as every pool does. */
static struct connection take(struct request *r)
{
    struct connection c = {-1, 0};
    struct in_addr addresses[ADDRESSES_MAX];
    pthread_mutex_lock(&lock);
    while (c.fd < 0 && idle_count) {
        c = idle[--idle_count];
        if (await(r, c.fd, POLLIN, 0)) {
            close(c.fd);
            c.fd = -1;
        }
    }
    pthread_mutex_unlock(&lock);
    for (int i = 0, count = c.fd < 0 ? resolve(r, addresses) : 0; i < count && c.fd < 0; i++) {
        int error = ETIMEDOUT;
        c.region = (char)('a' + ((ntohl(addresses[i].s_addr) >> 8) & 255) - 1);
        c.fd = dial(SOCK_STREAM, addresses[i], 80);
        if (c.fd >= 0 && await(r, c.fd, POLLOUT, CONNECT_MS))
            getsockopt(c.fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)});
        if (error) {
            note(r, c.region, error == ETIMEDOUT ? "unreachable" : "refused");
            if (c.fd >= 0)
                close(c.fd);
            c.fd = -1;
        }
    }
    return c;
}

static void give_back(struct connection c)
{
    pthread_mutex_lock(&lock);
    if (idle_count < IDLE_MAX)
        idle[idle_count++] = c;
    else
        close(c.fd);
    pthread_mutex_unlock(&lock);
}

/* A good answer has no body, and comes in one packet. After any other, the connection is closed. */
static bool ask(struct request *r, struct connection c)
{
    char text[1024];
    int len = snprintf(
        text, sizeof(text),
        "POST /orders/%" PRIu64 " HTTP/1.1\r\nHost: shop\r\nContent-Length: 0\r\n\r\n", r->id);
    bool silent =
        send(c.fd, text, (size_t)len, MSG_NOSIGNAL) == len && !await(r, c.fd, POLLIN, ANSWER_MS);
    bool answered = !silent && recv(c.fd, text, sizeof(text), 0) > 12;
    text[12] = '\0';
    note(r, c.region, silent ? "silent" : answered ? text + 9 : "closed");
    bool good = answered && strcmp(text, "HTTP/1.1 200") == 0;
    if (good)
        give_back(c);
    else
        close(c.fd);
    return good;
}

static void *run_request(void *arg)
{
    struct request *r = arg;
    bool good = false;
    while (!good && left_ms(r, 1)) {
        struct connection c = take(r);
        good = c.fd >= 0 && ask(r, c);
        if (!good)
            poll(NULL, 0, left_ms(r, PAUSE_MS));
    }
    int64_t ms = (now_us() - r->due_us) / 1000;
    printf("%" PRIu64 " %.3f %" PRId64 " %d %s\n", r->id, (double)r->due_us / 1e6, ms, good,
           r->tries[0] ? r->tries : "late");
    free(r);
    return NULL;
}

int main(int argc, char **argv)
{
    long place = argc == 3 ? strtol(argv[1], NULL, 10) : 0;
    long rate = argc == 3 ? strtol(argv[2], NULL, 10) : 0;
    if (rate < 1 || rate > 1000) {
        fputs("usage: shop_users PLACE RATE\n", stderr);
        return 2;
    }
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int64_t n = 0, began_us = now_us();; n++) {
        int64_t due_us = began_us + n * 1000000 / rate, wait_us = due_us - now_us();
        if (poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1,
                 wait_us > 0 ? (int)(wait_us / 1000 + 1) : 0))
            break;
        pthread_t thread;
        struct request *r = malloc(sizeof(*r));
        if (r)
            *r = (struct request){.id = (uint64_t)(n * 3 + place), .due_us = due_us};
        if (!r || pthread_create(&thread, &attributes, run_request, r)) {
            perror("shop_users: a request");
            _exit(1);
        }
    }
    pthread_exit(NULL); /* the process ends with its last request */
}
