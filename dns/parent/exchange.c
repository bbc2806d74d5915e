/* SPDX-License-Identifier: Apache-2.0
 *
 * Questions side by side, over UDP, and over TCP when the answer is cut. See parent_int.h.
 */
#include "dns/parent/parent_int.h"
#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TRIES        3
#define TRY_MS       1500
#define STOP_MS      50
#define HEADER_BYTES 12
#define FRAME_BYTES  2 /* the length, over TCP */
#define REPLY_BYTES  (FRAME_BYTES + UINT16_MAX)
#define FLAG_QR      0x80 /* in the third octet */
#define FLAG_TC      0x02
#define FLAG_RD      0x01
#define FLAG_CD      0x10 /* in the fourth */
#define EDNS_FLAGS   7    /* their place in the OPT record */
#define FLAG_DO      0x80

static const uint8_t edns[] = {0, 0, DNS_TYPE_OPT, 1232 >> 8, 1232 & 0xff, 0, 0, 0, 0, 0, 0};

struct flight {
    struct dns__question *q;
    const struct gtm_listen *to; /* in this try */
    int fd;                      /* -1: it has ended */
    bool tcp, sent;
    unsigned tries, try_ms;
    uint64_t until_ms;
    uint8_t query[FRAME_BYTES + HEADER_BYTES + DNS_NAME_MAX + 4 + sizeof edns];
    size_t query_len; /* without the frame */
    uint8_t *in;
    size_t in_len;
};

static uint64_t now_ms(void)
{
    return gtm_mono_ms(gtm_clock_system());
}

static void hang_up(struct flight *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}

static void write_query(struct flight *f)
{
    uint8_t *m = f->query + FRAME_BYTES;
    size_t at = HEADER_BYTES + dns_name_lower(f->q->name, m + HEADER_BYTES);

    /* With CD a resolver answers also when something above the zone is bogus. */
    m[2] = f->q->recursive ? FLAG_RD : 0;
    m[3] = f->q->recursive ? FLAG_CD : 0;
    dns_put16(m + 4, 1);
    dns_put16(m + 10, 1);
    dns_put16(m + at, f->q->type);
    dns_put16(m + at + 2, DNS_CLASS_IN);
    memcpy(m + at + 4, edns, sizeof edns);
    m[at + 4 + EDNS_FLAGS] = f->q->dnssec ? FLAG_DO : 0;
    f->query_len = at + 4 + sizeof edns;
    dns_put16(f->query, (uint16_t)f->query_len);
}

/* false: errno says why not. */
static bool dial(struct flight *f, bool tcp)
{
    const struct gtm_listen *to = f->to;

    hang_up(f);
    f->tcp = tcp;
    f->sent = false;
    f->in_len = 0;
    f->until_ms = now_ms() + f->try_ms;
    if (gtm_rand_secure(f->query + FRAME_BYTES, 2) != 0)
        return false;
    f->fd = socket(to->addr.ss_family,
                   (tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return f->fd >= 0 && (connect(f->fd, (const struct sockaddr *)&to->addr, to->addr_len) == 0 ||
                          errno == EINPROGRESS);
}

static void note(struct flight *f, const char *why)
{
    snprintf(f->q->why, sizeof f->q->why, "%s%s: %s", f->to->text, f->tcp ? " over TCP" : "", why);
}

static void try_next(struct flight *f)
{
    size_t count = f->q->to_count;

    while (count && (f->tries < TRIES || f->tries < count)) {
        f->to = &f->q->to[f->tries++ % count];
        if (dial(f, f->q->tcp))
            return;
        /* That a host has no IPv6 says less than what happened over IPv4. */
        if (!f->q->why[0])
            note(f, strerror(errno));
    }
    hang_up(f);
}

static void fail(struct flight *f, const char *why)
{
    note(f, why);
    try_next(f);
}

/* RFC 5452 9.1. Some servers refuse without repeating the question. */
static bool is_ours(const struct flight *f, const uint8_t *m, size_t len)
{
    const uint8_t *own = f->query + FRAME_BYTES;
    size_t name_end = HEADER_BYTES + dns_name_len(own + HEADER_BYTES);

    if (len < HEADER_BYTES || memcmp(m, own, 2) != 0 || (m[2] & 0xf8) != FLAG_QR)
        return false;
    if (dns_get16(m + 4) == 0)
        return (m[3] & 0xf) != DNS_RCODE_NOERROR && (m[3] & 0xf) != DNS_RCODE_NXDOMAIN;
    return len >= name_end + 4 && dns_name_check(m + HEADER_BYTES, len - HEADER_BYTES) &&
           dns_name_equal(m + HEADER_BYTES, own + HEADER_BYTES) &&
           memcmp(m + name_end, own + name_end, 4) == 0;
}

static void take(struct flight *f, const uint8_t *m, size_t len)
{
    ldns_pkt *reply = NULL;

    if ((m[2] & FLAG_TC) && !f->tcp) {
        if (!dial(f, true))
            fail(f, strerror(errno));
        return;
    }
    if ((m[2] & FLAG_TC) || ldns_wire2pkt(&reply, m, len) != LDNS_STATUS_OK) {
        fail(f, "its answer is damaged");
        return;
    }
    int rcode = ldns_pkt_edns_extended_rcode(reply) << 4 | (int)ldns_pkt_get_rcode(reply);

    if (rcode == DNS_RCODE_NOERROR || rcode == DNS_RCODE_NXDOMAIN) {
        f->q->reply = reply;
        hang_up(f);
        return;
    }
    const ldns_lookup_table *word = ldns_lookup_by_id(ldns_rcodes, rcode);
    char why[48];

    snprintf(why, sizeof why, "it answers %s", word ? word->name : "with an error");
    f->q->refused = true;
    ldns_pkt_free(reply);
    fail(f, why);
}

static void send_query(struct flight *f)
{
    size_t skip = f->tcp ? 0 : FRAME_BYTES, len = FRAME_BYTES + f->query_len - skip;
    ssize_t n = send(f->fd, f->query + skip, len, MSG_NOSIGNAL);

    f->sent = n == (ssize_t)len;
    if (!f->sent && (n >= 0 || (errno != EAGAIN && errno != EINTR)))
        fail(f, n < 0 ? strerror(errno) : "it accepts no query");
}

static void receive(struct flight *f)
{
    ssize_t n = recv(f->fd, f->in + f->in_len, REPLY_BYTES - f->in_len, 0);

    if (n < 0) {
        if (errno != EAGAIN && errno != EINTR)
            fail(f, strerror(errno));
    } else if (!f->tcp) {
        if (is_ours(f, f->in, (size_t)n))
            take(f, f->in, (size_t)n);
    } else if (n == 0) {
        fail(f, "it closed the connection");
    } else {
        f->in_len += (size_t)n;
        if (f->in_len < FRAME_BYTES || f->in_len - FRAME_BYTES < dns_get16(f->in))
            return;
        if (is_ours(f, f->in + FRAME_BYTES, dns_get16(f->in)))
            take(f, f->in + FRAME_BYTES, dns_get16(f->in));
        else
            fail(f, "it answers another query");
    }
}

/* false: all have ended. */
static bool fly(struct flight *flights, size_t count)
{
    struct pollfd fds[DNS__ASKED_MAX];
    bool any = false;

    for (size_t i = 0; i < count; i++) {
        fds[i] = (struct pollfd){.fd = flights[i].fd, .events = flights[i].sent ? POLLIN : POLLOUT};
        any |= flights[i].fd >= 0;
    }
    if (!any)
        return false;
    poll(fds, count, STOP_MS); /* when it fails, each try runs out of time */
    for (size_t i = 0; i < count; i++) {
        struct flight *f = &flights[i];

        if (fds[i].revents && f->sent)
            receive(f);
        else if (fds[i].revents)
            send_query(f);
        if (f->fd >= 0 && now_ms() >= f->until_ms)
            fail(f, "no answer in time");
    }
    return true;
}

int dns__exchange(const struct dns_parent_ask *ask, struct dns__question *questions, size_t count,
                  struct gtm_error *err)
{
    struct flight flights[DNS__ASKED_MAX];
    int rc = 0;

    for (size_t i = 0; i < count; i++) {
        struct flight *f = &flights[i];

        *f = (struct flight){.q = &questions[i],
                             .fd = -1,
                             .try_ms = ask->try_ms ? ask->try_ms : TRY_MS,
                             .in = gtm_malloc(REPLY_BYTES)};
        write_query(f);
        if (!f->in)
            rc = GTM_ENOMEM;
        else
            try_next(f);
    }
    if (rc != 0)
        gtm_error_set(err, rc, "no memory for a query");
    while (rc == 0 && fly(flights, count))
        if (ask->stop && atomic_load(ask->stop))
            rc = gtm_error_set(err, GTM_ESTATE, "the look was stopped");
    for (size_t i = 0; i < count; i++) {
        hang_up(&flights[i]);
        gtm_free(flights[i].in);
    }
    return rc;
}

void dns__forget(struct dns__question *questions, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        ldns_pkt_free(questions[i].reply);
        questions[i].reply = NULL;
    }
}
