/* SPDX-License-Identifier: Apache-2.0
 *
 * Updates between the threads that answer and the control thread, which the test plays.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/dns_extra.h"
#include "tests/support/stream_world.h"

#include "dns/server/inbox.h"
#include "dns/server/server.h"
#include "dns/wire/rr.h"

#include <arpa/inet.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define IDLE_MS 500

static struct dns_server *server;
static struct dns_inbox *inbox;
static struct sockaddr_in at;
static const struct dns_update_result done = {.rcode = DNS_RCODE_NOERROR};

static uint64_t now_s(void)
{
    return (uint64_t)gtm_wall_ms(gtm_clock_system()) / 1000;
}

/* example.com takes updates, example.org does not. */
static int start(void **state)
{
    struct gtm_error err = {0};
    struct dns_listen listen = {.addr_len = sizeof(at)};
    struct dns_server_opts opts = {
        .listen = &listen, .listen_count = 1, .threads = 1, .tcp_idle_ms = IDLE_MS};

    extra_set_up(state);
    at = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    memcpy(&listen.addr, &at, sizeof(at));
    server = dns_server_new(&opts, &err);
    assert_non_null(server);
    struct dns_view *view = make_view(&(struct dns_settings){0});
    peers->updates = true;
    dns_server_publish(server, view);
    assert_int_equal(dns_server_start(server, &err), 0);
    at.sin_port = htons(dns_server_port(server, 0));
    inbox = dns_server_inbox(server);
    return 0;
}

static int stop(void **state)
{
    dns_server_free(server);
    return 0;
}

static int dial(int type)
{
    struct timeval wait = {.tv_sec = STREAM_DEADLINE_MS / 1000};
    int fd = socket(AF_INET, type, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&at, sizeof(at)), 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
    return fd;
}

static void make(const char *zone, unsigned id, const struct dns_tsig_key *by, uint64_t at_s)
{
    struct dns_tsig tsig;
    msg_begin(&m, DNS_OPCODE_UPDATE, zone, DNS_TYPE_SOA);
    dns_put16(m.p, (uint16_t)id);
    msg_record(&m, 1, zone, DNS_TYPE_NS, DNS_CLASS_ANY, NULL, 0);
    if (by)
        m.n = dns_tsig_sign_request(&tsig, by, m.p, m.n, sizeof(m.p), at_s);
}

static void put(int fd)
{
    assert_int_equal(send(fd, m.p, m.n, 0), (ssize_t)m.n);
}

/* The RCODE of the next datagram, which must bear this id. */
static unsigned get(int fd, unsigned id)
{
    ssize_t n = recv(fd, out, sizeof(out), 0);
    assert_true(n >= 12);
    out_len = (size_t)n;
    assert_int_equal(dns_get16(out), id);
    return out[3] & 15u;
}

static const struct dns_update_request *take(unsigned id)
{
    const struct dns_update_request *request = NULL;
    struct pollfd p = {.fd = dns_inbox_fd(inbox), .events = POLLIN};
    while (!request) {
        assert_int_equal(poll(&p, 1, STREAM_DEADLINE_MS), 1);
        request = dns_inbox_take(inbox);
    }
    assert_int_equal(dns_get16(request->msg), id);
    return request;
}

static void only_good_signatures_get_a_place(void **state)
{
    struct dns_tsig_key wrong = key, unknown = key;
    const struct dns_tsig_key *by[] = {NULL, &unknown, &wrong, &key};
    struct dns_inbox_sample sample;
    int fd = dial(SOCK_DGRAM);

    wrong.secret[0] ^= 1;
    unknown.name[1] = 'y';
    for (enum dns_inbox_why why = 0; why < DNS_INBOX_FULL; why++) {
        make("example.com", why, by[why], why == DNS_INBOX_BADTIME ? WALL_S : now_s());
        put(fd);
        assert_int_equal(get(fd, why), by[why] ? DNS_RCODE_NOTAUTH : DNS_RCODE_REFUSED);
        assert_int_equal(dns_inbox_turned_away(inbox, why), 1);
        assert_true(dns_inbox_sample(inbox, why, &sample));
        assert_memory_equal(sample.zone, "\7example\3com", 13);
        assert_string_equal((char *)sample.key, by[why] ? (const char *)by[why]->name : "");
        assert_false(dns_inbox_sample(inbox, why, &sample));
    }
    make("example.org", 9, &key, now_s());
    put(fd);
    assert_int_equal(get(fd, 9), DNS_RCODE_NOTIMP);
    assert_int_equal(out_len, 12);
    assert_null(dns_inbox_take(inbox));
    close(fd);
}

static void bounded_and_in_order(void **state)
{
    int fd = dial(SOCK_DGRAM);

    for (unsigned id = 0; id <= DNS_INBOX_PLACES; id++) {
        make("example.com", id, &key, now_s());
        put(fd);
    }
    assert_int_equal(get(fd, DNS_INBOX_PLACES), DNS_RCODE_SERVFAIL);
    assert_int_equal(dns_inbox_turned_away(inbox, DNS_INBOX_FULL), 1);
    dns_server_publish(server, make_view(NULL)); /* the key is gone: replies are signed with it */
    for (unsigned id = 0; id < DNS_INBOX_PLACES; id++) {
        if (id == 1) { /* in the first place, and the last in turn */
            struct dns_view *view = make_view(&(struct dns_settings){0});
            peers->updates = true;
            dns_server_publish(server, view);
            put(fd);
        }
        dns_inbox_answer(inbox, take(id), &done, now_s());
        assert_int_equal(get(fd, id), DNS_RCODE_NOERROR);
        assert_int_equal(dns_get16(out + 10), 1);
    }
    (void)take(DNS_INBOX_PLACES); /* the server ends with it */
    close(fd);
}

/* An update, and a query right behind it. */
static int dial_with_update(unsigned id)
{
    uint8_t both[1024];
    int fd = dial(SOCK_STREAM);
    make("example.com", id, &key, now_s());
    dns_put16(both, (uint16_t)m.n);
    memcpy(both + 2, m.p, m.n);
    size_t len = 2 + m.n + stream_query(both + 2 + m.n, "www.example.com", DNS_TYPE_A);
    assert_int_equal(send(fd, both, len, 0), (ssize_t)len);
    return fd;
}

static void a_stream_waits_for_its_reply(void **state)
{
    int fd = dial_with_update(7);
    const struct dns_update_request *request = take(7);
    int idle = dial(SOCK_STREAM);

    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    assert_int_equal(stream_read(idle), 0); /* the time for silence is over */
    dns_inbox_answer(inbox, request, &done, now_s());
    assert_true(stream_read(fd) > 12);
    assert_memory_equal(stream_message, "\0\7\xa8\0", 4);
    assert_true(stream_read(fd) > 12);
    assert_int_equal(dns_get16(stream_message + 6), 1);
    assert_int_equal(stream_read(fd), 0);
    close(fd);
    close(idle);
}

static void a_client_that_is_gone(void **state)
{
    int fd = dial_with_update(7);
    const struct dns_update_request *request = take(7);

    dns_server_drain(server, 1);
    assert_int_equal(stream_read(fd), 0);
    dns_inbox_answer(inbox, request, &done, now_s());
    STREAM_WAIT_FOR(dns_server_drained(server));
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_good_signatures_get_a_place, start, stop),
        cmocka_unit_test_setup_teardown(bounded_and_in_order, start, stop),
        cmocka_unit_test_setup_teardown(a_stream_waits_for_its_reply, start, stop),
        cmocka_unit_test_setup_teardown(a_client_that_is_gone, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
