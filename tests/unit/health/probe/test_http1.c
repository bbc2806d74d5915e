/* SPDX-License-Identifier: Apache-2.0
 *
 * Both HTTP clients send the same request, and judge the same bytes alike. The test is the server
 * too, on the same loop.
 */
#include "gtm/base/buf.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "health/probe/hangup.h"
#include "health/probe/http1.h"
#include "health/probe/probe.h"
#include "health/probe/probe_http.h"
#include "health/probe/shard.h"
#include "tests/support/emulator.h"
#include "tests/support/unit.h"

#include <event2/event.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#define TEXT(literal) ((char *)(uintptr_t)(literal))
#define COUNT(array)  (sizeof(array) / sizeof((array)[0]))
#define OK            "HTTP/1.1 200 OK\r\n"
#define CHUNKED       OK "Transfer-Encoding: chunked\r\n\r\n"
#define FINE          "Content-Length: 4\r\n\r\nfine"
#define LONG_50       "01234567890123456789012345678901234567890123456789"
#define LONG          LONG_50 LONG_50 LONG_50 LONG_50 LONG_50 LONG_50

static const struct health_probe_ops *const clients[] = {&health_probe_http1, &health_probe_http};

struct bed {
    struct gtm_loop *loop;
    struct health_io io;
    struct gtm_clock_fake clock;
    struct gtm_monitor monitor;
    int listener, served; /* served: the connection that was accepted last, or -1 */
    unsigned accepts;
    bool done, resets_once; /* instead of the next answer */
    char request[1024], evidence[HEALTH_EVIDENCE_BYTES];
    struct health_spec *spec;
    const struct health_probe_ops *ops;
    void *prober, *told;
};

static void on_done(void *ctx, struct health_probe *probe)
{
    struct bed *b = ctx;
    health_outcome_text(&probe->outcome, b->spec, b->evidence);
    health_outcome_clear(&probe->outcome);
    b->done = true;
}

static void bed_init(struct bed *b)
{
    *b = (struct bed){.loop = gtm_loop_new(), .io = {.on_done = on_done, .ctx = b}, .served = -1};
    b->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    struct sockaddr_in in = test_listen(b->listener, 8);
    b->monitor = (struct gtm_monitor){.name = TEXT("web"),
                                      .kind = GTM_MONITOR_HTTP,
                                      .port = ntohs(in.sin_port),
                                      .interval_ms = 1000,
                                      .timeout_ms = 1000,
                                      .fall = 1,
                                      .rise = 1};
    gtm_clock_fake_init(&b->clock);
    assert_int_equal(health__io_init(&b->io, gtm_loop_base(b->loop), &b->clock.clock), GTM_OK);
    b->io.shards = health__shards_new(&b->io, health__http_on_end);
}

static void bed_fini(struct bed *b)
{
    health__shards_free(b->io.shards);
    health__io_fini(&b->io);
    gtm_loop_free(b->loop);
    close(b->listener);
}

static void open_target(struct bed *b, const struct health_probe_ops *ops)
{
    struct gtm_error err;
    struct health_target target = {.key = "a", .family = AF_INET, .monitor = &b->monitor};
    target.addr.v4.s_addr = htonl(INADDR_LOOPBACK);
    b->spec = health_spec_new(&target, &err);
    assert_non_null(b->spec);
    b->ops = ops;
    b->prober = ops->open(&b->io, b->spec);
    assert_non_null(b->prober);
    b->accepts = 0;
}

static void close_target(struct bed *b)
{
    b->ops->close(b->prober);
    health_spec_free(b->spec);
    close(b->served);
    b->served = -1;
}

static void serve(struct bed *b, const char *answer, size_t len, bool closes)
{
    int fd = accept4(b->listener, NULL, NULL, SOCK_NONBLOCK);
    if (fd >= 0) {
        if (b->served >= 0)
            close(b->served);
        b->served = fd;
        b->accepts++;
    }
    ssize_t n = b->served < 0 ? 0 : recv(b->served, b->request, sizeof(b->request) - 1, 0);
    if (n <= 0)
        return;
    b->request[n] = '\0';
    if (b->resets_once) {
        setsockopt(b->served, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
        close(b->served);
        b->served = -1;
        b->resets_once = false;
        return;
    }
    assert_int_equal(send(b->served, answer, len, MSG_NOSIGNAL), len);
    if (closes)
        shutdown(b->served, SHUT_WR);
}

static const char *check(struct bed *b, const char *answer, size_t len, bool closes)
{
    struct health_probe probe = {.io = &b->io, .owner = b->prober};
    uint64_t until_ns = gtm_mono_ns(gtm_clock_system()) + UINT64_C(20000000000);
    b->done = false;
    health__probe_begin(&probe);
    b->ops->start(b->prober, &probe, false);
    while (!b->done) {
        assert_true(gtm_mono_ns(gtm_clock_system()) < until_ns);
        event_base_loop(b->io.base, EVLOOP_NONBLOCK);
        serve(b, answer, len, closes);
    }
    return b->evidence;
}

/* The evidence of the reader alone, when the bytes come one by one. */
static const char *bytewise(struct bed *b, const char *answer, size_t len)
{
    struct health_http1 reader = {.answer.spec = b->spec};
    size_t at = 0;
    while (at < len && health_http1_read(&reader, answer + at, 1))
        at++;
    if (at == len)
        health_http1_closed(&reader, 0);
    struct health_outcome outcome = health_answer_take(&reader.answer);
    outcome.phase = health_answer_phase(&reader.answer);
    health_outcome_text(&outcome, b->spec, b->evidence);
    health_outcome_clear(&outcome);
    return b->evidence;
}

/* CURL_MAY_KEEP is NOT_KEPT for gtm's own client, while the versions of libcurl differ. */
enum then { KEPT, NOT_KEPT, CURL_MAY_KEEP, SERVER_CLOSES };
static const struct {
    const char *answer;
    enum then then;
    const char *evidence;
} answers[] = {
    {OK FINE, KEPT, "HTTP 200"},
    {"HTTP/1.1 200\ncontent-length:4\n\nfine", KEPT, "HTTP 200"},
    {OK "Content-Length: \t4 \r\nX: a\r\n b\r\n\r\nfine", KEPT, "HTTP 200"},
    {OK "Set-Cookie: " LONG "\r\n" FINE, KEPT, "HTTP 200"},
    {OK "Content-Length: 4\r\n" FINE, KEPT, "HTTP 200"},
    {"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" OK FINE, KEPT,
     "HTTP 200"},
    {"HTTP/1.0 200 OK\r\n" FINE, NOT_KEPT, "HTTP 200"},
    {"HTTP/1.0 200 OK\r\nConnection: Keep-Alive\r\n" FINE, KEPT, "HTTP 200"},
    {OK "Connection: Upgrade, Close\r\n" FINE, CURL_MAY_KEEP, "HTTP 200"},
    {OK FINE "\r\n", NOT_KEPT, "HTTP 200"},
    {OK "\r\nfine", SERVER_CLOSES, "HTTP 200"},
    {CHUNKED "2\r\nfi\r\n0002;a=b\r\nne\r\n0\r\n\r\n", KEPT, "HTTP 200"},
    {CHUNKED "A\r\nall's fine\r\n0\r\nX-Sum: 1\r\n\r\n", KEPT, "HTTP 200"},
    {OK "Content-Length: 1\r\nTransfer-Encoding: Chunked\r\n\r\n4\r\nfine\r\n0\r\n\r\n", KEPT,
     "HTTP 200"},
    {OK "Content-Length: 2\r\n\r\nfine", NOT_KEPT, "body lacks \"fine\""},
    {OK "Content-Length: 0\r\n\r\n", KEPT, "body lacks \"fine\""},
    {"HTTP/1.1 204 No Content\r\nContent-Length: 4\r\n\r\n", KEPT, "body lacks \"fine\""},
    {"HTTP/1.1 503 Busy\r\n" FINE, NOT_KEPT, "HTTP 503, wanted 200..299"},
    {"HTTP/1.1 101 Switching Protocols\r\n\r\n", NOT_KEPT, "HTTP 101, wanted 200..299"},
    {"SSH-2.0-OpenSSH", NOT_KEPT, "the answer is not HTTP"},
    {"http/1.1 200 OK\r\n" FINE, SERVER_CLOSES, "HTTP 200"},
    {"HTTP/1.1 20 OK\r\n" FINE, NOT_KEPT, "the answer is not HTTP"},
    {"HTTP/1.1 2000 OK\r\n" FINE, NOT_KEPT, "the answer is not HTTP"},
    {OK "no colon\r\n" FINE, NOT_KEPT, "the answer is not HTTP"},
    {OK "Content-Length: -4\r\n\r\nfine", NOT_KEPT, "the answer is not HTTP"},
    {CHUNKED "fine!\r\nfine", SERVER_CLOSES, "connection closed before the answer's end"},
    {CHUNKED "2\r\nfine\r\n0\r\n\r\n", NOT_KEPT, "malformed body encoding"},
    {CHUNKED "oops", NOT_KEPT, "malformed body encoding"},
    {CHUNKED "ffffffffffffffff\r\nfine", NOT_KEPT, "malformed body encoding"},
    {CHUNKED "4\r\nfine\r\n", SERVER_CLOSES, "connection closed before the answer's end"},
    {OK "Content-Length: 5\r\n\r\nfine", SERVER_CLOSES,
     "connection closed before the answer's end"},
};

static void both_clients_judge_alike(void **state)
{
    static struct bed b;
    bed_init(&b);
    b.monitor.expect_body = TEXT("fine");
    for (size_t i = 0; i < COUNT(answers) * COUNT(clients); i++) {
        size_t row = i / COUNT(clients), client = i % COUNT(clients);
        const char *answer = answers[row].answer, *wanted = answers[row].evidence;
        open_target(&b, clients[client]);
        for (int round = 0; round < 2; round++)
            if (strcmp(check(&b, answer, strlen(answer), answers[row].then == SERVER_CLOSES),
                       wanted) != 0)
                fail_msg("answer %zu, client %zu: %s", row, client, b.evidence);
        bool either = answers[row].then == CURL_MAY_KEEP && clients[client] == &health_probe_http;
        if (!either && b.accepts != (answers[row].then == KEPT ? 1 : 2))
            fail_msg("answer %zu, client %zu: %u connections", row, client, b.accepts);
        assert_string_equal(bytewise(&b, answer, strlen(answer)), wanted);
        close_target(&b);
    }
    bed_fini(&b);
}

/* Appends `blanks` blanks and then `text`, in the format that zlib's windowBits name. */
static void add_compressed(struct gtm_buf *out, int format, size_t blanks, const char *text)
{
    static Bytef packed[32768];
    char *plain = gtm_asprintf("%*s%s", (int)blanks, "", text);
    z_stream z = {.next_in = (Bytef *)plain, .avail_in = (uInt)strlen(plain)};
    z.next_out = packed;
    z.avail_out = sizeof(packed);
    assert_int_equal(deflateInit2(&z, Z_BEST_COMPRESSION, Z_DEFLATED, format, 8, 0), Z_OK);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    gtm_buf_add(out, packed, z.total_out);
    deflateEnd(&z);
    gtm_free(plain);
}

static void both_clients_read_a_compressed_body(void **state)
{
    enum { PLAIN = 0, GZIP = 16 + MAX_WBITS, ZLIB = MAX_WBITS, RAW = -MAX_WBITS };
    static const struct {
        const char *coding, *first, *second, *evidence; /* each text is a member of its own */
        size_t blanks;
        int format;
    } rows[] = {
        {"gzip", "fine", NULL, "HTTP 200", 99, GZIP},
        {"X-GZIP", "fi", "ne", "HTTP 200", 99, GZIP},
        {"deflate", "fine", NULL, "HTTP 200", 99, ZLIB},
        {"deflate", "fine", NULL, "HTTP 200", 99, RAW},
        {"gzip", "fine" LONG, NULL, "HTTP 200", HEALTH_BODY_MAX - 4, GZIP},
        {"gzip", "fine", NULL, "body lacks \"fine\"", HEALTH_BODY_MAX - 3, GZIP},
        {"gzip", "fine", NULL, "body lacks \"fine\"", 4000000, GZIP},
        {"UTF-8", "fine", NULL, "HTTP 200", 0, PLAIN},
        {"deflate", "fine", NULL, "HTTP 200", 0, PLAIN},
        {"identity", "poor", NULL, "body lacks \"fine\"", 0, PLAIN},
        {"br", "\x1b\x13", NULL,
         "body lacks \"fine\", or its Content-Encoding (br) hides it: checks read valid gzip and "
         "deflate only",
         0, PLAIN},
    };
    static struct bed b;
    bed_init(&b);
    b.monitor.expect_body = TEXT("fine");
    for (size_t i = 0; i < COUNT(rows) * COUNT(clients); i++) {
        const typeof(*rows) *row = &rows[i / COUNT(clients)];
        struct gtm_buf body = {0}, answer = {0};
        if (row->format == PLAIN)
            gtm_buf_adds(&body, row->first);
        else
            add_compressed(&body, row->format, row->blanks, row->first);
        if (row->second)
            add_compressed(&body, row->format, 0, row->second);
        gtm_buf_addf(&answer, OK "content-encoding: %s\r\nContent-Length: %zu\r\n\r\n", row->coding,
                     body.len);
        gtm_buf_add(&answer, body.data, body.len);
        open_target(&b, clients[i % COUNT(clients)]);
        assert_string_equal(check(&b, answer.data, answer.len, false), row->evidence);
        assert_string_equal(bytewise(&b, answer.data, answer.len), row->evidence);
        close_target(&b);
        gtm_buf_fini(&body);
        gtm_buf_fini(&answer);
    }
    bed_fini(&b);
}

/* Its first 64 KiB end within the stream, and the load report gets what they hold. */
static void a_long_compressed_body_is_cut(void **state)
{
    static Bytef plain[2 * HEALTH_BODY_MAX] = "{}", packed[3 * HEALTH_BODY_MAX];
    struct health_spec spec = {.wants_load = true};
    struct health_answer answer = {.spec = &spec};
    uLongf len = sizeof(packed);
    assert_int_equal(compress2(packed, &len, plain, sizeof(plain), Z_NO_COMPRESSION), Z_OK);
    health_answer_header(&answer, "Content-Encoding: deflate", 25);
    assert_true(health_answer_body(&answer, (const char *)packed, len, -1));
    health_answer_end(&answer);
    struct health_outcome outcome = health_answer_take(&answer);
    assert_in_range(outcome.body_len, HEALTH_BODY_MAX - 100, HEALTH_BODY_MAX);
    assert_string_equal(outcome.body, "{}");
    health_outcome_clear(&outcome);
}

static void an_unknown_transfer_coding_is_refused(void **state)
{
    static const char *const codings[] = {"gzip , chunked", "yolo", "chunkedchunked", "a,chunked"};
    static struct bed b;
    char answer[128];
    bed_init(&b);
    open_target(&b, &health_probe_http1);
    for (size_t i = 0; i < COUNT(codings); i++) {
        snprintf(answer, sizeof(answer), OK "Transfer-Encoding: %s\r\n\r\n0\r\n\r\n", codings[i]);
        assert_string_equal(bytewise(&b, answer, strlen(answer)),
                            i ? "malformed body encoding" : "HTTP 200");
    }
    close_target(&b);
    bed_fini(&b);
}

static void both_clients_forgive_the_reset_of_a_kept_connection_only(void **state)
{
    static struct bed b;
    bed_init(&b);
    for (size_t i = 0; i < COUNT(clients); i++) {
        open_target(&b, clients[i]);
        b.resets_once = true;
        assert_string_equal(check(&b, OK FINE, strlen(OK FINE), false),
                            "connection reset without an answer");
        check(&b, OK FINE, strlen(OK FINE), false);
        b.resets_once = true;
        assert_string_equal(check(&b, OK FINE, strlen(OK FINE), false), "HTTP 200");
        assert_int_equal(b.accepts, 3);
        close_target(&b);
    }
    bed_fini(&b);
}

static void both_clients_give_up_on_endless_headers(void **state)
{
    static const char *const lines[] = {"X: " LONG "\r\n", "HTTP/1.1 100 Continue\r\n\r\n"};
    static char answer[80000];
    static struct bed b;
    bed_init(&b);
    for (size_t i = 0; i < COUNT(lines) * COUNT(clients); i++) {
        size_t row = i / COUNT(clients);
        size_t len = (size_t)snprintf(answer, sizeof(answer), "%s", row == 0 ? OK : "");
        while (len + strlen(lines[row]) < sizeof(answer))
            len += (size_t)snprintf(answer + len, sizeof(answer) - len, "%s", lines[row]);
        open_target(&b, clients[i % COUNT(clients)]);
        assert_string_equal(check(&b, answer, len, false), "headers too large");
        close_target(&b);
    }
    bed_fini(&b);
}

static void both_clients_send_the_same_request(void **state)
{
    static const char *const paths[] = {
        "/", "//a/../b?c=%20&d", "/a#b?c", "/a?b#c", "/\xc3\xa4?\xc3\xa4", "/a?=", "/%zz{}\""};
    static const char *const methods[] = {"GET", "HEAD", "POST", "PUT"};
    static const char answer[] = OK "Content-Length: 0\r\n\r\n";
    static struct bed b;
    bed_init(&b);
    for (size_t i = 0; i < COUNT(paths); i++) {
        b.monitor.path = TEXT(paths[i]);
        b.monitor.method = TEXT(methods[i % COUNT(methods)]);
        b.monitor.host = i % 2 ? TEXT("www.example.com") : NULL;
        open_target(&b, &health_probe_http);
        assert_string_equal(check(&b, answer, strlen(answer), false), "HTTP 200");
        char *ours = health_http1_request(b.spec);
        assert_string_equal(ours, b.request);
        gtm_free(ours);
        close_target(&b);
    }
    bed_fini(&b);
}

static void the_default_port_is_left_out_of_the_host(void **state)
{
    struct health_spec spec = {
        .method = TEXT("GET"), .path = TEXT("/"), .authority = "[2001:db8::80]:80"};
    char *request = health_http1_request(&spec);
    assert_non_null(strstr(request, "\r\nHost: [2001:db8::80]\r\n"));
    gtm_free(request);
}

static void the_answer_to_head_has_no_body(void **state)
{
    static const char *const heads[] = {OK "Content-Length: 4\r\n\r\n", CHUNKED};
    static struct bed b;
    bed_init(&b);
    b.monitor.method = TEXT("HEAD");
    open_target(&b, &health_probe_http1);
    for (size_t i = 0; i < COUNT(heads); i++)
        assert_string_equal(check(&b, heads[i], strlen(heads[i]), false), "HTTP 200");
    assert_int_equal(b.accepts, 1);
    close_target(&b);
    bed_fini(&b);
}

static void targets_of_one_server_share_a_connection_for_a_minute(void **state)
{
    static struct bed b;
    void *probers[200];
    bed_init(&b);
    open_target(&b, &health_probe_http1);
    void *first = b.prober;
    for (size_t i = 0; i < COUNT(probers); i++) {
        b.prober = probers[i] = b.ops->open(&b.io, b.spec);
        assert_string_equal(check(&b, OK FINE, strlen(OK FINE), false), "HTTP 200");
    }
    assert_int_equal(b.accepts, 3); /* one for every 80 targets */
    b.clock.mono_ns += UINT64_C(60500000000);
    check(&b, OK FINE, strlen(OK FINE), false);
    assert_int_equal(b.accepts, 3);
    b.clock.mono_ns += UINT64_C(1000000000);
    check(&b, OK FINE, strlen(OK FINE), false);
    assert_int_equal(b.accepts, 4);
    for (size_t i = 0; i < COUNT(probers); i++)
        b.ops->close(probers[i]);
    assert_int_equal(poll(&(struct pollfd){b.served, POLLRDHUP, 0}, 1, 20000), 1);
    b.prober = first;
    close_target(&b);
    bed_fini(&b);
}

static void what_was_sent_without_a_request_is_not_judged(void **state)
{
    static const char *const late[] = {"HTTP/1.1 408 Request Timeout\r\n\r\n", "a body for HEAD"};
    static struct bed b;
    bed_init(&b);
    for (size_t i = 0; i < COUNT(late); i++) {
        open_target(&b, &health_probe_http1);
        check(&b, OK FINE, strlen(OK FINE), false);
        assert_int_equal(send(b.served, late[i], strlen(late[i]), 0), strlen(late[i]));
        assert_string_equal(check(&b, OK FINE, strlen(OK FINE), false), "HTTP 200");
        assert_int_equal(b.accepts, 2);
        close_target(&b);
    }
    bed_fini(&b);
}

/* A busy engine has slow turns, and a time-out must not depend on how many an answer needs. */
static void what_has_arrived_is_read_in_one_turn(void **state)
{
    static char answer[40000];
    static struct bed b;
    int head = snprintf(answer, sizeof(answer), OK "Content-Length: 39000\r\n\r\n");
    bed_init(&b);
    open_target(&b, &health_probe_http1);
    check(&b, OK FINE, strlen(OK FINE), false);
    struct health_probe probe = {.io = &b.io};
    health__probe_begin(&probe);
    b.ops->start(b.prober, &probe, false);
    serve(&b, answer, (size_t)head + 39000, false);
    b.done = false;
    event_base_loop(b.io.base, EVLOOP_ONCE);
    assert_true(b.done);
    assert_string_equal(b.evidence, "HTTP 200");
    close_target(&b);
    bed_fini(&b);
}

static void on_hangup(void *ctx, void *owner)
{
    struct bed *b = ctx;
    b->told = owner;
}

static void both_clients_tell_of_a_closed_idle_connection(void **state)
{
    skip_if_emulated("lacks SO_COOKIE");
    static struct bed b;
    bed_init(&b);
    b.io.on_hangup = on_hangup;
    b.io.hangups = health__hangups_new(&b.io);
    for (size_t i = 0; i < COUNT(clients); i++) {
        open_target(&b, clients[i]);
        for (int round = 0; round < 2; round++)
            check(&b, OK FINE, strlen(OK FINE), false);
        b.told = NULL;
        shutdown(b.served, SHUT_WR);
        uint64_t until_ns = gtm_mono_ns(gtm_clock_system()) + UINT64_C(20000000000);
        while (!b.told && gtm_mono_ns(gtm_clock_system()) < until_ns)
            event_base_loop(b.io.base, EVLOOP_NONBLOCK);
        assert_ptr_equal(b.told, b.prober);
        assert_string_equal(check(&b, OK FINE, strlen(OK FINE), false), "HTTP 200");
        assert_int_equal(b.accepts, 2);
        close_target(&b);
    }
    health__hangups_free(b.io.hangups);
    bed_fini(&b);
}

/* One event stands for both. */
static void a_close_right_behind_the_answer_is_told(void **state)
{
    static struct bed b;
    bed_init(&b);
    b.io.on_hangup = on_hangup;
    open_target(&b, &health_probe_http1);
    for (int round = 0; round < 3; round++)
        assert_string_equal(check(&b, OK FINE, strlen(OK FINE), round == 2), "HTTP 200");
    uint64_t until_ns = gtm_mono_ns(gtm_clock_system()) + UINT64_C(20000000000);
    while (!b.told && gtm_mono_ns(gtm_clock_system()) < until_ns)
        event_base_loop(b.io.base, EVLOOP_NONBLOCK);
    assert_ptr_equal(b.told, b.prober);
    close_target(&b);
    bed_fini(&b);
}

static void a_close_during_a_check_is_told_to_the_other_targets(void **state)
{
    static struct bed b;
    bed_init(&b);
    b.io.on_hangup = on_hangup;
    open_target(&b, &health_probe_http1);
    void *first = b.prober;
    for (int i = 0; i < 2; i++)
        check(&b, OK FINE, strlen(OK FINE), false);
    b.prober = b.ops->open(&b.io, b.spec);
    assert_string_equal(check(&b, OK, strlen(OK), true),
                        "connection closed before the answer's end");
    assert_ptr_equal(b.told, first);
    b.ops->close(first);
    close_target(&b);
    bed_fini(&b);
}

static void an_overlapping_check_takes_no_kept_connection(void **state)
{
    static struct bed b;
    bed_init(&b);
    open_target(&b, &health_probe_http1);
    check(&b, OK FINE, strlen(OK FINE), false);
    int kept = b.served;
    b.served = -1;
    struct health_probe hung = {.io = &b.io};
    health__probe_begin(&hung);
    b.ops->start(b.prober, &hung, false);
    for (int i = 0; i < 2; i++)
        assert_string_equal(check(&b, OK FINE, strlen(OK FINE), false), "HTTP 200");
    assert_int_equal(b.accepts, 3);
    assert_int_equal(health__probe_cancel(b.ops, b.prober, &hung), HEALTH_PHASE_ANSWER);
    close(kept);
    close_target(&b);
    bed_fini(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_clients_judge_alike),
        cmocka_unit_test(both_clients_read_a_compressed_body),
        cmocka_unit_test(a_long_compressed_body_is_cut),
        cmocka_unit_test(an_unknown_transfer_coding_is_refused),
        cmocka_unit_test(both_clients_forgive_the_reset_of_a_kept_connection_only),
        cmocka_unit_test(both_clients_give_up_on_endless_headers),
        cmocka_unit_test(both_clients_send_the_same_request),
        cmocka_unit_test(the_default_port_is_left_out_of_the_host),
        cmocka_unit_test(the_answer_to_head_has_no_body),
        cmocka_unit_test(targets_of_one_server_share_a_connection_for_a_minute),
        cmocka_unit_test(what_was_sent_without_a_request_is_not_judged),
        cmocka_unit_test(what_has_arrived_is_read_in_one_turn),
        cmocka_unit_test(both_clients_tell_of_a_closed_idle_connection),
        cmocka_unit_test(a_close_right_behind_the_answer_is_told),
        cmocka_unit_test(a_close_during_a_check_is_told_to_the_other_targets),
        cmocka_unit_test(an_overlapping_check_takes_no_kept_connection),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
