/* SPDX-License-Identifier: Apache-2.0
 *
 * Offers queries at a fixed rate, however the server fares, and times each answer from the moment
 * when its query was due. What is due together leaves in one call (UDP_SEGMENT), which costs a
 * fraction of what the server pays for it: so one core can overload another.
 *
 *     bench_flood ADDRESS PORT FILE SECONDS RATE [FIRST_SOURCE]
 *
 * FILE: queries of one length, in dnsperf's binary form. RATE 0: as fast as answers come, with
 * WINDOW in flight. FIRST_SOURCE: each query comes from the next address on, all of which must be
 * local ones. Prints one JSON line; `good` are answers in time with NOERROR and a record.
 */
#include "gtm/base/clock.h"
#include "tests/bench/bench.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define BATCH       64
#define WINDOW      512
#define IDS         65536
#define QUERY_MAX   512
#define FILE_MAX    (32u << 20)
#define HEAD_BYTES  12
#define QUEUE_BYTES (4 << 20)
#define LATE_US     100000 /* from here on an answer is as good as lost */
#define QUIET_MS    20

static struct {
    int fd;
    struct sockaddr_in to;
    uint32_t source; /* the next; 0 = the kernel's choice */
    uint8_t file[FILE_MAX];
    size_t len, count;
    size_t sent, answered, good;
    double due_s[IDS]; /* 0 = not waited for */
    uint32_t took_us[LATE_US];
} f;

static bool read_queries(const char *path)
{
    FILE *in = fopen(path, "rbe");
    if (!in)
        return false;
    size_t bytes = fread(f.file, 1, sizeof(f.file), in);
    fclose(in);
    errno = EINVAL;
    f.len = (size_t)f.file[0] << 8 | f.file[1];
    f.count = bytes / (f.len + 2);
    for (size_t i = 0; i < f.count; i++)
        if (memcmp(f.file + i * (f.len + 2), f.file, 2) != 0)
            return false;
    return f.count > 0 && f.len > HEAD_BYTES && f.len <= QUERY_MAX;
}

static bool open_socket(const char *address, const char *port, const char *source)
{
    struct in_addr first = {0};
    int queue = QUEUE_BYTES, segment = (int)f.len;

    f.to = (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)strtoul(port, NULL, 10))};
    if (inet_pton(AF_INET, address, &f.to.sin_addr) != 1 ||
        (source && inet_pton(AF_INET, source, &first) != 1))
        return false;
    f.source = ntohl(first.s_addr);
    f.fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return f.fd >= 0 && setsockopt(f.fd, SOL_UDP, UDP_SEGMENT, &segment, sizeof(segment)) == 0 &&
           (setsockopt(f.fd, SOL_SOCKET, SO_RCVBUFFORCE, &queue, sizeof(queue)) == 0 ||
            setsockopt(f.fd, SOL_SOCKET, SO_RCVBUF, &queue, sizeof(queue)) == 0);
}

static bool send_together(uint8_t *queries, size_t count)
{
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in_pktinfo))] = {0};
    struct iovec iov = {queries, count * f.len};
    struct msghdr m = {
        .msg_name = &f.to, .msg_namelen = sizeof(f.to), .msg_iov = &iov, .msg_iovlen = 1};

    if (f.source) {
        const struct in_pktinfo from = {.ipi_spec_dst.s_addr = htonl(f.source++)};
        const struct cmsghdr head = {
            .cmsg_len = CMSG_LEN(sizeof(from)), .cmsg_level = IPPROTO_IP, .cmsg_type = IP_PKTINFO};
        memcpy(control, &head, sizeof(head));
        memcpy(control + CMSG_LEN(0), &from, sizeof(from));
        m.msg_control = control;
        m.msg_controllen = sizeof(control);
    }
    return sendmsg(f.fd, &m, 0) >= 0;
}

static bool send_some(size_t count, double first_due_s, double apart_s)
{
    static uint8_t out[BATCH * QUERY_MAX];
    size_t together = f.source ? 1 : count;

    for (size_t i = 0; i < count; i++, f.sent++) {
        uint8_t *query = out + i * f.len;
        memcpy(query, f.file + f.sent % f.count * (f.len + 2) + 2, f.len);
        query[0] = (uint8_t)(f.sent >> 8);
        query[1] = (uint8_t)f.sent;
        f.due_s[f.sent % IDS] = first_due_s + (double)i * apart_s;
    }
    for (size_t i = 0; i < count; i += together)
        if (!send_together(out + i * f.len, together))
            return false;
    return true;
}

/* Their heads only. */
static int receive(void)
{
    static uint8_t heads[BATCH][HEAD_BYTES];
    static struct iovec iov[BATCH];
    static struct mmsghdr in[BATCH];

    for (int i = 0; i < BATCH && !iov[i].iov_base; i++) {
        iov[i] = (struct iovec){heads[i], HEAD_BYTES};
        in[i].msg_hdr = (struct msghdr){.msg_iov = &iov[i], .msg_iovlen = 1};
    }
    int got = recvmmsg(f.fd, in, BATCH, MSG_DONTWAIT, NULL);
    double now = now_s();
    for (int i = 0; i < got; i++) {
        const uint8_t *head = heads[i];
        double *due_s = &f.due_s[head[0] << 8 | head[1]], us = (now - *due_s) * 1e6;
        f.answered++;
        if (*due_s > 0 && us >= 0 && us < LATE_US && (head[3] & 15) == 0 && head[7] > 0) {
            f.took_us[(size_t)us]++;
            f.good++;
        }
        *due_s = 0;
    }
    return got;
}

static bool wait_answers(void)
{
    return poll(&(struct pollfd){.fd = f.fd, .events = POLLIN}, 1, QUIET_MS) > 0;
}

static bool at_rate(double start_s, double seconds, double rate)
{
    for (double s; (s = now_s() - start_s) < seconds; receive()) {
        size_t due = (size_t)(s * rate) - f.sent;
        if (due &&
            !send_some(due < BATCH ? due : BATCH, start_s + (double)(f.sent + 1) / rate, 1 / rate))
            return false;
    }
    return true;
}

static bool by_window(double start_s, double seconds)
{
    size_t given_up = 0;

    for (double now; (now = now_s()) - start_s < seconds;) {
        if (f.sent + BATCH <= f.answered + given_up + WINDOW) {
            if (!send_some(BATCH, now, 0))
                return false;
        } else if (receive() <= 0 && !wait_answers()) {
            given_up = f.sent - f.answered;
        }
    }
    return true;
}

/* Of the good ones. */
static size_t percentile_us(size_t p)
{
    size_t us = 0;

    for (size_t seen = f.took_us[0]; seen * 100 < f.good * p; seen += f.took_us[us])
        us++;
    return us;
}

int main(int argc, char **argv)
{
    double seconds = argc == 6 || argc == 7 ? strtod(argv[4], NULL) : 0;

    if (seconds <= 0) {
        fprintf(stderr, "usage: bench_flood ADDRESS PORT FILE SECONDS RATE [FIRST_SOURCE]\n");
        return 2;
    }
    double rate = strtod(argv[5], NULL);
    bool fine = read_queries(argv[3]) && open_socket(argv[1], argv[2], argv[6]);
    clock_t cpu = clock();
    if (!fine || !(rate > 0 ? at_rate(now_s(), seconds, rate) : by_window(now_s(), seconds))) {
        fprintf(stderr, "bench_flood: %s\n", strerror(errno));
        return 1;
    }
    size_t in_time = f.good;
    while (f.answered < f.sent && wait_answers())
        receive();
    printf("{\"sent\":%zu,\"good\":%zu,\"offered_per_s\":%.0f,\"good_per_s\":%.0f,\"p50_us\":%zu,"
           "\"p99_us\":%zu,\"cpu_s\":%.6f}\n",
           f.sent, f.good, (double)f.sent / seconds, (double)in_time / seconds, percentile_us(50),
           percentile_us(99), (double)(clock() - cpu) / CLOCKS_PER_SEC);
    return 0;
}
