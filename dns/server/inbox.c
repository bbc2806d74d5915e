/* SPDX-License-Identifier: Apache-2.0
 *
 * See inbox.h. A place is one bit in each of three words, and belongs to one thread at a time:
 *
 *     a worker sets `used` ► fills it, sets `ready` ► the control thread clears that, replies
 *     ► a datagram: sends it, clears `used`
 *     ► a stream: sets `answered` ► the stream's thread clears that, copies, clears `used`
 */
#include "dns/server/inbox_int.h"

#include "gtm/base/mem.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { TSIG_BADKEY = 17, TSIG_BADTIME = 18 };
enum { SAMPLE_EMPTY = 0, SAMPLE_FILLING, SAMPLE_FULL };

struct place {
    struct dns_update_request request; /* first: the place is found by it */
    struct dns_tsig_key key;           /* a copy: a reload may take the view's away */
    uint64_t turn;
    int fd; /* of a datagram; -1 = it cannot be answered any more */
    struct sockaddr_in6 peer;
    socklen_t peer_len;
    size_t control_len, reply_len;
    uint8_t control[DNS__INBOX_CONTROL] __attribute__((aligned(8)));
    uint8_t reply[DNS_UPDATE_REPLY_MAX];
    uint8_t msg[DNS_MESSAGE_MAX];
};

struct dns_inbox {
    _Atomic uint64_t used, ready, answered, turns;
    uint64_t taken; /* by the control thread, and not answered yet */
    int fd, stream_fd;
    struct {
        _Atomic uint64_t count;
        atomic_int state;
        struct dns_inbox_sample sample;
    } away[DNS_INBOX_WHYS];
    struct place places[DNS_INBOX_PLACES]; /* 4 MiB, of which only what was used is ever touched */
};
static_assert(DNS_INBOX_PLACES == 64, "a bit for each place");

static uint64_t bit(int place)
{
    return (uint64_t)1 << place;
}

static void wake(int fd)
{
    uint64_t one = 1;
    while (write(fd, &one, sizeof(one)) < 0 && errno == EINTR)
        ;
}

struct dns_inbox *dns__inbox_new(void)
{
    struct dns_inbox *inbox = gtm_calloc(1, sizeof(*inbox));
    if (!inbox)
        return NULL;
    inbox->stream_fd = -1;
    inbox->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (inbox->fd >= 0)
        return inbox;
    gtm_free(inbox);
    return NULL;
}

void dns__inbox_free(struct dns_inbox *inbox)
{
    if (!inbox)
        return;
    for (uint64_t left = atomic_load(&inbox->used); left; left &= left - 1)
        explicit_bzero(&inbox->places[__builtin_ctzll(left)].key, sizeof(struct dns_tsig_key));
    close(inbox->fd);
    gtm_free(inbox);
}

void dns__inbox_wakes(struct dns_inbox *inbox, int fd)
{
    inbox->stream_fd = fd;
}

/* ---- the threads that answer ---- */

static int turn_away(struct dns_inbox *inbox, enum dns_inbox_why why, const struct dns_query *q,
                     const struct dns_client *client, const struct dns_tsig *tsig)
{
    struct dns_inbox_sample *sample = &inbox->away[why].sample;
    atomic_int *state = &inbox->away[why].state;
    int empty = SAMPLE_EMPTY;

    atomic_fetch_add_explicit(&inbox->away[why].count, 1, memory_order_relaxed);
    if (atomic_load_explicit(state, memory_order_relaxed) != SAMPLE_EMPTY ||
        !atomic_compare_exchange_strong(state, &empty, SAMPLE_FILLING))
        return -1;
    sample->client = *client;
    memcpy(sample->zone, q->qname, q->qname_len);
    sample->key[0] = 0;
    if (tsig)
        memcpy(sample->key, tsig->key_name, tsig->key_name_len);
    atomic_store(state, SAMPLE_FULL);
    return -1;
}

static int claim(struct dns_inbox *inbox)
{
    uint64_t used = atomic_load(&inbox->used);
    while (used != UINT64_MAX) {
        int i = __builtin_ctzll(~used);
        if (atomic_compare_exchange_weak(&inbox->used, &used, used | bit(i)))
            return i;
    }
    return -1;
}

int dns__inbox_put(struct dns_inbox *inbox, const struct dns_query *q,
                   const struct dns_client *client, const struct dns_tsig *tsig, int fd,
                   const struct msghdr *received)
{
    if (!tsig || tsig->error != 0)
        return turn_away(inbox,
                         !tsig                         ? DNS_INBOX_UNSIGNED
                         : tsig->error == TSIG_BADKEY  ? DNS_INBOX_BADKEY
                         : tsig->error == TSIG_BADTIME ? DNS_INBOX_BADTIME
                                                       : DNS_INBOX_BADSIG,
                         q, client, tsig);
    int i = claim(inbox);
    if (i < 0)
        return turn_away(inbox, DNS_INBOX_FULL, q, client, tsig);
    struct place *p = &inbox->places[i];
    memcpy(p->msg, q->packet, q->packet_len);
    p->key = *tsig->key;
    p->request = (struct dns_update_request){.msg = p->msg,
                                             .len = q->packet_len,
                                             .client = *client,
                                             .tsig = *tsig,
                                             .edns = q->edns,
                                             .payload = q->payload};
    p->request.tsig.key = &p->key;
    p->fd = fd;
    if (received) {
        p->peer_len = received->msg_namelen;
        memcpy(&p->peer, received->msg_name, p->peer_len);
        p->control_len = received->msg_control ? received->msg_controllen : 0;
        if (p->control_len > 0)
            memcpy(p->control, received->msg_control, p->control_len);
    }
    p->turn = atomic_fetch_add(&inbox->turns, 1);
    atomic_fetch_or(&inbox->ready, bit(i));
    wake(inbox->fd);
    return i;
}

int dns__inbox_answered(struct dns_inbox *inbox, uint8_t *out, size_t *ret_len)
{
    uint64_t answered = atomic_load(&inbox->answered);
    if (answered == 0)
        return -1;
    int i = __builtin_ctzll(answered);
    *ret_len = inbox->places[i].reply_len;
    memcpy(out, inbox->places[i].reply, *ret_len);
    atomic_fetch_and(&inbox->answered, ~bit(i));
    atomic_fetch_and(&inbox->used, ~bit(i));
    return i;
}

/* ---- the control thread ---- */

int dns_inbox_fd(const struct dns_inbox *inbox)
{
    return inbox->fd;
}

const struct dns_update_request *dns_inbox_take(struct dns_inbox *inbox)
{
    uint64_t count;
    int first = -1;

    (void)!read(inbox->fd, &count, sizeof(count));
    uint64_t ready = atomic_load(&inbox->ready);
    for (uint64_t left = ready; left; left &= left - 1) {
        int i = __builtin_ctzll(left);
        if (first < 0 || inbox->places[i].turn < inbox->places[first].turn)
            first = i;
    }
    if (first < 0)
        return NULL;
    if (ready != bit(first))
        wake(inbox->fd);
    atomic_fetch_and(&inbox->ready, ~bit(first));
    inbox->taken |= bit(first);
    return &inbox->places[first].request;
}

/* One that cannot be sent is lost like any datagram: the client asks again. */
static void send_datagram(struct place *p)
{
    struct iovec iov = {p->reply, p->reply_len};
    struct msghdr h = {.msg_name = &p->peer,
                       .msg_namelen = p->peer_len,
                       .msg_iov = &iov,
                       .msg_iovlen = 1,
                       .msg_control = p->control_len ? p->control : NULL,
                       .msg_controllen = p->control_len};
    while (p->fd >= 0 && sendmsg(p->fd, &h, MSG_DONTWAIT) < 0 && errno == EINTR)
        ;
}

void dns_inbox_answer(struct dns_inbox *inbox, const struct dns_update_request *request,
                      const struct dns_update_result *result, uint64_t now_s)
{
    int i = (int)((const struct place *)(const void *)request - inbox->places);
    struct place *p = &inbox->places[i];

    p->reply_len = dns_update_reply(request, result, now_s, p->reply);
    explicit_bzero(&p->key, sizeof(p->key));
    dns_tsig_fini(&p->request.tsig);
    inbox->taken &= ~bit(i);
    if (request->client.proto == DNS_PROTO_UDP) {
        send_datagram(p);
        atomic_fetch_and(&inbox->used, ~bit(i));
    } else {
        atomic_fetch_or(&inbox->answered, bit(i));
        wake(inbox->stream_fd);
    }
}

void dns__inbox_forget(struct dns_inbox *inbox, int fd)
{
    for (uint64_t left = inbox ? atomic_load(&inbox->ready) | inbox->taken : 0; left;
         left &= left - 1)
        if (inbox->places[__builtin_ctzll(left)].fd == fd)
            inbox->places[__builtin_ctzll(left)].fd = -1;
}

uint64_t dns_inbox_turned_away(const struct dns_inbox *inbox, enum dns_inbox_why why)
{
    return atomic_load_explicit(&inbox->away[why].count, memory_order_relaxed);
}

bool dns_inbox_sample(struct dns_inbox *inbox, enum dns_inbox_why why, struct dns_inbox_sample *ret)
{
    if (atomic_load(&inbox->away[why].state) != SAMPLE_FULL)
        return false;
    *ret = inbox->away[why].sample;
    atomic_store(&inbox->away[why].state, SAMPLE_EMPTY);
    return true;
}
