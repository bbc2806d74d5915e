/* SPDX-License-Identifier: Apache-2.0
 *
 * The tcp and tls probes: connect; for tls a handshake, with the server's certificate judged by
 * verify.h; send `send` if there is one; wait for `expect.body` in the first 64 KiB if there is
 * one; close. Every probe has a connection of its own, and no session is resumed: the certificate
 * is seen each time. OpenSSL works on the socket itself; whenever it wants to read or write, the
 * probe waits for just that.
 *
 * A tcp probe leaves its socket to greeting.h. Once MySQL has turned a connection away, probes wait
 * for its greeting, and fail without one. MySQL never gets `send`, which would be a bad handshake.
 *
 * Failure modes: a certificate that is not accepted, a handshake that fails otherwise, a close or
 * reset before the expected text, a text that does not come (the engine's time-out), more than
 * 64 KiB without it. A server that wants a client certificate may say so only after its side of the
 * handshake (TLS 1.3): without an expected text such a refusal is not seen.
 * The engine's thread. See probe.h.
 */
#include "health/probe/probe.h"

#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "health/probe/connect.h"
#include "health/probe/greeting.h"
#include "health/probe/trust.h"
#include "health/probe/verify.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>
#include <unistd.h>

#define ANSWER_MAX    65536
#define RECEIVE_BYTES 4096
#define READS_MAX     4 /* in a row; then other targets get their turn */

struct prober {
    struct health_io *io;
    const struct health_spec *spec;
    struct health_greetings greetings;
};

struct run {
    struct prober *prober;
    struct health_probe *probe;
    struct event ev;
    int fd;
    SSL *ssl; /* NULL for tcp */
    bool connected, shaken;
    bool awaits_greeting;
    uint64_t connect_ns; /* how long that took */
    size_t sent, received;
    struct health_match match;
    struct health_peer peer;
};

static enum health_phase phase_of(const struct run *run)
{
    if (!run->connected)
        return run->awaits_greeting ? HEALTH_PHASE_ANSWER : HEALTH_PHASE_CONNECT;
    if (run->ssl && !run->shaken)
        return HEALTH_PHASE_TLS;
    return run->received ? HEALTH_PHASE_BODY : HEALTH_PHASE_ANSWER;
}

static void release(struct run *run)
{
    if (run->fd >= 0) {
        event_del(&run->ev);
        if (run->connected && !run->ssl && !run->received)
            health__greetings_take(&run->prober->greetings, run->fd, run->connect_ns, NULL, 0);
        else
            close(run->fd);
    }
    SSL_free(run->ssl);
    health_peer_reset(&run->peer);
    run->probe->run = NULL;
    gtm_free(run);
}

/* Ends the run with an outcome whose result and text are set. */
static void finish(struct run *run, struct health_outcome *outcome)
{
    struct health_probe *probe = run->probe;
    outcome->phase = phase_of(run);
    outcome->cert_expires_wall_ms = run->peer.expires_wall_ms;
    if (run->shaken)
        SSL_shutdown(run->ssl); /* says goodbye when the socket takes it */
    if (run->prober->spec->trust)
        ERR_clear_error();
    release(run);
    health__probe_complete(probe, outcome);
}

static void finish_with(struct run *run, enum health_result result)
{
    struct health_outcome outcome = {.result = result};
    if (result == HEALTH_RESULT_OK && run->ssl && !run->received)
        outcome.text = gtm_asprintf("%s handshake", SSL_get_version(run->ssl));
    finish(run, &outcome);
}

static void finish_errno(struct run *run, int os_error)
{
    struct health_outcome outcome = {0};
    health_outcome_from_errno(&outcome, os_error);
    finish(run, &outcome);
}

static void on_event(evutil_socket_t fd, short what, void *ctx);

static void watch(struct run *run, short flags)
{
    event_del(&run->ev);
    event_assign(&run->ev, run->prober->io->base, run->fd, (short)(flags | EV_PERSIST), on_event,
                 run);
    if (event_add(&run->ev, NULL) != 0)
        finish_errno(run, ENOMEM);
}

/* OpenSSL did not get what it wanted: waits for it, or ends the run. */
static void tls_wait_or_fail(struct run *run, int n)
{
    struct health_outcome o = {0};
    int os_error = errno;
    int why = SSL_get_error(run->ssl, n);
    unsigned long code = ERR_peek_error();
    if (why == SSL_ERROR_WANT_READ) {
        watch(run, EV_READ);
        return;
    }
    if (why == SSL_ERROR_WANT_WRITE) {
        watch(run, EV_WRITE);
        return;
    }
    if (run->peer.refused) {
        o.result = HEALTH_RESULT_CERTIFICATE;
        o.text = run->peer.text;
        run->peer.text = NULL;
    } else if (!run->shaken || (why == SSL_ERROR_SSL &&
                                ERR_GET_REASON(code) != SSL_R_UNEXPECTED_EOF_WHILE_READING)) {
        health_verify_failed(&o, code, os_error);
    } else if (why == SSL_ERROR_SYSCALL && os_error != 0) {
        health_outcome_from_errno(&o, os_error);
    } else { /* closed, with or without a goodbye */
        o.result = run->received ? HEALTH_RESULT_BODY : HEALTH_RESULT_RESET;
    }
    finish(run, &o);
}

/* A call on the socket has moved nothing: waits for `flags`, or ends the run. */
static void wait_or_fail(struct run *run, int n, short flags)
{
    if (run->ssl)
        tls_wait_or_fail(run, n);
    else if (n == 0)
        finish_with(run, run->received ? HEALTH_RESULT_BODY : HEALTH_RESULT_RESET);
    else if (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)
        watch(run, flags);
    else
        finish_errno(run, errno);
}

static const char *text_to_send(const struct prober *p)
{
    return p->greetings.server == HEALTH_SERVER_MYSQL ? NULL : p->spec->send;
}

/* False when the run waits or is over. */
static bool send_rest(struct run *run)
{
    const char *text = text_to_send(run->prober);
    size_t len = text ? strlen(text) : 0;
    while (run->sent < len) {
        const char *rest = text + run->sent;
        int n = run->ssl ? SSL_write(run->ssl, rest, (int)(len - run->sent))
                         : (int)send(run->fd, rest, len - run->sent, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n <= 0) {
            /* A greeting may be all that we wait for, so it is read also while sending. */
            wait_or_fail(run, n, run->prober->spec->expect_body ? EV_READ | EV_WRITE : EV_WRITE);
            return false;
        }
        run->sent += (size_t)n;
    }
    if (run->prober->spec->expect_body || run->awaits_greeting)
        return true;
    finish_with(run, HEALTH_RESULT_OK);
    return false;
}

/* Returns true if these first bytes of the server have ended the run. */
static bool judge_greeting(struct run *run, const char *data, size_t len)
{
    struct health_greetings *greetings = &run->prober->greetings;
    const struct health_spec *spec = run->prober->spec;
    struct health_outcome o = {.result = HEALTH_RESULT_OK};
    if (health_mysql_recognise(data, len)) {
        event_del(&run->ev);
        health__greetings_take(greetings, run->fd, run->connect_ns, data, len);
        run->fd = -1;
    } else {
        greetings->server = HEALTH_SERVER_OTHER;
        greetings->unavailable = false;
        if (spec->expect_body)
            return false;
    }
    if (greetings->unavailable)
        o.result = greetings->error.result;
    else if (spec->expect_body && !health_match_feed(&run->match, &spec->needle, data, len))
        o.result = HEALTH_RESULT_BODY;
    if (greetings->unavailable || !spec->expect_body)
        o.text = gtm_strdup(greetings->unavailable ? greetings->error.text : "connected");
    finish(run, &o);
    return true;
}

static void receive(struct run *run)
{
    const char *text = text_to_send(run->prober);
    short wait_flags = text && text[run->sent] ? EV_READ | EV_WRITE : EV_READ;
    char data[RECEIVE_BYTES];
    for (unsigned i = 0; i < READS_MAX; i++) {
        size_t room = (size_t)gtm_min(ANSWER_MAX - run->received, sizeof(data));
        int n = run->ssl ? SSL_read(run->ssl, data, (int)room)
                         : (int)recv(run->fd, data, room, MSG_DONTWAIT);
        if (n <= 0) {
            wait_or_fail(run, n, wait_flags);
            return;
        }
        run->received += (size_t)n;
        if (!run->ssl && run->received == (size_t)n && judge_greeting(run, data, (size_t)n))
            return;
        if (health_match_feed(&run->match, &run->prober->spec->needle, data, (size_t)n)) {
            finish_with(run, HEALTH_RESULT_OK);
            return;
        }
        if (run->received >= ANSWER_MAX) {
            finish_with(run, HEALTH_RESULT_BODY);
            return;
        }
    }
    /* What is left may be inside OpenSSL already, where no event comes from. */
    watch(run, run->ssl ? EV_WRITE : wait_flags);
}

/* False when the run waits or is over. */
static bool shake_hands(struct run *run)
{
    ERR_clear_error();
    errno = 0;
    int n = run->shaken ? 1 : SSL_do_handshake(run->ssl);
    if (n != 1) {
        tls_wait_or_fail(run, n);
        return false;
    }
    run->shaken = true;
    return true;
}

static void on_event(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    struct run *run = ctx;
    if (!run->connected) {
        int os_error = health_connected(run->fd);
        if (os_error == ECONNREFUSED) { /* the next program on this port may be another */
            run->prober->greetings.server = HEALTH_SERVER_UNKNOWN;
            run->prober->greetings.unavailable = false;
        }
        if (os_error != 0) {
            finish_errno(run, os_error);
            return;
        }
        run->connected = true;
        run->connect_ns = gtm_mono_ns(run->prober->io->clock) - run->probe->start_ns;
        run->awaits_greeting = run->prober->greetings.unavailable;
        health__probe_connected(run->probe, false);
    }
    if (run->ssl) {
        if (shake_hands(run) && send_rest(run))
            receive(run);
    } else if (what & EV_READ) {
        receive(run);
    } else if (send_rest(run)) {
        watch(run, EV_READ);
    }
}

static bool set_up_tls(struct run *run)
{
    const struct health_spec *spec = run->prober->spec;
    run->ssl = SSL_new(spec->trust->ctx);
    if (!run->ssl || SSL_set_fd(run->ssl, run->fd) != 1)
        return false;
    SSL_set_app_data(run->ssl, &run->peer);
    SSL_set_connect_state(run->ssl);
    return !spec->tls_sni || SSL_set_tlsext_host_name(run->ssl, spec->tls_name) == 1;
}

static void tcp_start(void *ctx, struct health_probe *probe, bool fresh)
{
    (void)fresh; /* always */
    struct prober *p = ctx;
    struct health_outcome no_trust = {.result = HEALTH_RESULT_LOCAL};
    struct run *run = gtm_calloc(1, sizeof(*run));
    if (!run || (p->spec->trust && p->spec->trust->error)) {
        no_trust.os_error = run ? 0 : ENOMEM;
        no_trust.text = run ? gtm_asprintf("not checked: %s", p->spec->trust->error) : NULL;
        gtm_free(run);
        health__probe_complete(probe, &no_trust);
        return;
    }
    run->prober = p;
    run->probe = probe;
    run->peer = (struct health_peer){.spec = p->spec, .clock = p->io->clock};
    probe->run = run;
    run->fd = -1;
    run->awaits_greeting = health__greetings_overdue(&p->greetings);
    if (run->awaits_greeting) /* that of an earlier connection, until the time-out */
        return;
    int os_error = health_connect(p->spec, SOCK_STREAM, &run->fd);
    if (os_error == 0) {
        event_assign(&run->ev, p->io->base, run->fd, EV_WRITE, on_event, run);
        if (p->spec->trust && !set_up_tls(run))
            os_error = ENOMEM;
    }
    if (os_error != 0)
        finish_errno(run, os_error);
    else
        watch(run, EV_WRITE);
}

static enum health_phase tcp_cancel(void *ctx, struct health_probe *probe)
{
    (void)ctx;
    struct run *run = probe->run;
    enum health_phase phase = phase_of(run);
    release(run);
    return phase;
}

static void *tcp_open(struct health_io *io, const struct health_spec *spec)
{
    struct prober *p = gtm_malloc(sizeof(*p));
    if (p)
        *p = (struct prober){.io = io, .spec = spec, .greetings.io = io};
    return p;
}

static void tcp_close(void *ctx)
{
    struct prober *p = ctx;
    health__greetings_fini(&p->greetings);
    gtm_free(p);
}

const struct health_probe_ops health_probe_tcp = {
    .open = tcp_open, .close = tcp_close, .start = tcp_start, .cancel = tcp_cancel};
