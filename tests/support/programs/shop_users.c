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
 *   ID DUE MS OK TRIES         DUE is a Unix time; TRIES is such as
 * "a:silent@2000,dns@3100,b:200@3350"
 *
 * One thread serves all requests, because the users share their processors with what they measure.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#define NAME          "\3www\3gtm\7example\3com"
#define PATIENCE_MS   10000
#define RESOLVE_MS    1000
#define CONNECT_MS    1000
#define ANSWER_MS     2000
#define PAUSE_MS      100
#define RATE_MAX      1000
#define OPEN_MAX      (2 * RATE_MAX * PATIENCE_MS / 1000)
#define IDLE_MAX      256
#define ADDRESSES_MAX 8
#define EVENTS_MAX    256
#define DNS_HEADER    12
#define A_RECORD      16 /* with a compressed owner */

struct connection {
    int fd;
    char region;
};

struct request {
    uint64_t id;
    int64_t due_ms, until_ms;
    void (*next)(struct request *r, bool ready); /* when its socket is ready, or at until_ms */
    struct connection c;
    struct in_addr addresses[ADDRESSES_MAX];
    int address_count, tried;
    char *tries;
};

static struct request requests[OPEN_MAX]; /* a ring; `next` is NULL in one that has ended */
static struct connection idle[IDLE_MAX];
static int idle_count, poller;

static void begin_try(struct request *r, bool ready);
static void connect_next(struct request *r);

static int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void need(bool done, const char *what)
{
    if (!done) {
        perror(what);
        _exit(1);
    }
}

static void await(struct request *r, uint32_t events, int ms, void (*next)(struct request *, bool))
{
    struct epoll_event event = {events | EPOLLONESHOT, {.ptr = r}};
    int64_t until_ms = now_ms() + ms, last_ms = r->due_ms + PATIENCE_MS;
    r->until_ms = until_ms < last_ms ? until_ms : last_ms;
    r->next = next;
    need(!events || epoll_ctl(poller, EPOLL_CTL_MOD, r->c.fd, &event) == 0 ||
             epoll_ctl(poller, EPOLL_CTL_ADD, r->c.fd, &event) == 0,
         "shop_users: epoll_ctl");
}

static void note(struct request *r, char region, const char *what)
{
    char *before = r->tries;
    need(asprintf(&r->tries, "%s%s%s%s@%" PRId64, before ? before : "", before ? "," : "",
                  region ? (char[]){region, ':', 0} : "", what, now_ms() - r->due_ms) > 0,
         "shop_users: asprintf");
    free(before);
}

static void end(struct request *r, bool good)
{
    int64_t ms = now_ms() - r->due_ms;
    printf("%" PRIu64 " %.3f %" PRId64 " %d %s\n", r->id, (double)r->due_ms / 1000, ms,
           good && ms <= PATIENCE_MS, r->tries ? r->tries : "late");
    free(r->tries);
    *r = (struct request){0};
}

/* A connection that fails at once is seen by the wait that follows. */
static int dial(int type, struct in_addr address, uint16_t port)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = address};
    int fd = socket(AF_INET, type | SOCK_NONBLOCK, 0);
    need(fd >= 0, "shop_users: socket");
    (void)connect(fd, (struct sockaddr *)&to, sizeof(to));
    return fd;
}

/* A good answer has no body, and comes in one packet. After any other, the connection is closed. */
static void on_answer(struct request *r, bool ready)
{
    char text[1024];
    bool answered = ready && recv(r->c.fd, text, sizeof(text), 0) > 12;
    text[12] = '\0';
    note(r, r->c.region, !ready ? "silent" : answered ? text + 9 : "closed");
    bool good = answered && strcmp(text, "HTTP/1.1 200") == 0;
    if (good && idle_count < IDLE_MAX)
        idle[idle_count++] = r->c;
    else
        close(r->c.fd);
    if (good)
        end(r, true);
    else
        await(r, 0, PAUSE_MS, begin_try);
}

static bool ask(struct request *r)
{
    char text[128];
    int len = snprintf(
        text, sizeof(text),
        "POST /orders/%" PRIu64 " HTTP/1.1\r\nHost: shop\r\nContent-Length: 0\r\n\r\n", r->id);
    if (send(r->c.fd, text, (size_t)len, MSG_NOSIGNAL) != len)
        return false;
    await(r, EPOLLIN, ANSWER_MS, on_answer);
    return true;
}

static void on_connect(struct request *r, bool ready)
{
    if (ready && ask(r))
        return;
    note(r, r->c.region, ready ? "refused" : "unreachable");
    close(r->c.fd);
    connect_next(r);
}

static void connect_next(struct request *r)
{
    if (r->tried == r->address_count) {
        await(r, 0, PAUSE_MS, begin_try);
        return;
    }
    struct in_addr address = r->addresses[r->tried++];
    r->c.region = (char)('a' + ((ntohl(address.s_addr) >> 8) & 255) - 1);
    r->c.fd = dial(SOCK_STREAM, address, 80);
    await(r, EPOLLOUT, CONNECT_MS, on_connect);
}

static const char query[] = "\0\0\1\0\0\1\0\0\0\0\0\0" NAME "\0\0\1\0\1";

static void on_resolved(struct request *r, bool ready)
{
    unsigned char reply[512];
    ssize_t len = ready ? recv(r->c.fd, reply, sizeof(reply), 0) : 0;
    close(r->c.fd);
    r->address_count = r->tried = 0;
    for (ssize_t at = sizeof(query) - 1;
         at + A_RECORD <= len && r->address_count < reply[7] && r->address_count < ADDRESSES_MAX;
         at += A_RECORD)
        memcpy(&r->addresses[r->address_count++], reply + at + DNS_HEADER, sizeof(struct in_addr));
    if (!r->address_count)
        note(r, 0, "dns");
    connect_next(r);
}

/* An idle connection that the server has closed meanwhile is dropped, as every pool does. */
static void begin_try(struct request *r, bool ready)
{
    (void)ready;
    if (now_ms() >= r->due_ms + PATIENCE_MS) {
        end(r, false);
        return;
    }
    while (idle_count) {
        r->c = idle[--idle_count];
        if (recv(r->c.fd, &(char){0}, 1, 0) < 0 && errno == EAGAIN && ask(r))
            return;
        close(r->c.fd);
    }
    r->c.fd = dial(SOCK_DGRAM, (struct in_addr){htonl(INADDR_LOOPBACK)}, 53);
    send(r->c.fd, query, sizeof(query) - 1, 0);
    await(r, EPOLLIN, RESOLVE_MS, on_resolved);
}

/* Ends the waits that are over, and returns when the next one is, at the latest `wake_ms`. */
static int64_t expire(int64_t oldest, int64_t count, int64_t wake_ms)
{
    for (int64_t n = oldest, now = now_ms(); n < count; n++) {
        struct request *r = &requests[n % OPEN_MAX];
        if (r->next && r->until_ms <= now)
            r->next(r, false);
        if (r->next && r->until_ms < wake_ms)
            wake_ms = r->until_ms;
    }
    return wake_ms;
}

int main(int argc, char **argv)
{
    long place = argc == 3 ? strtol(argv[1], NULL, 10) : 0;
    long rate = argc == 3 ? strtol(argv[2], NULL, 10) : 0;
    if (rate < 1 || rate > RATE_MAX) {
        fputs("usage: shop_users PLACE RATE\n", stderr);
        return 2;
    }
    struct epoll_event events[EVENTS_MAX] = {{EPOLLIN | EPOLLONESHOT, {.ptr = NULL}}};
    poller = epoll_create1(0);
    need(epoll_ctl(poller, EPOLL_CTL_ADD, STDIN_FILENO, events) == 0, "shop_users: standard input");
    bool more = true;
    for (int64_t oldest = 0, count = 0, began_ms = now_ms(), due_ms = began_ms;;) {
        for (; more && due_ms <= now_ms(); due_ms = began_ms + ++count * 1000 / rate) {
            need(count - oldest < OPEN_MAX, "shop_users: too many requests are open");
            requests[count % OPEN_MAX] = (struct request){
                .id = (uint64_t)(count * 3 + place), .due_ms = due_ms, .next = begin_try};
        }
        int64_t wait_ms = expire(oldest, count, more ? due_ms : now_ms() + PAUSE_MS) - now_ms();
        while (oldest < count && !requests[oldest % OPEN_MAX].next)
            oldest++;
        if (!more && oldest == count)
            return 0;
        int ready = epoll_wait(poller, events, EVENTS_MAX, wait_ms > 0 ? (int)wait_ms : 0);
        for (int i = 0; i < ready; i++) {
            struct request *r = events[i].data.ptr;
            more = more && r;
            if (r)
                r->next(r, true);
        }
    }
}
