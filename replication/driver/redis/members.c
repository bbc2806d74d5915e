/* SPDX-License-Identifier: Apache-2.0
 *
 * TLS between members whose owner has not set it up (replication/driver/trust.h). Each server gets
 * a second port with a certificate from gtm, which lets only the members' certificates in. All of
 * that is set in memory. Clients keep the port that they have.
 *
 * A firewall may block the new port. So a replica uses it only after its agent has once got an
 * answer there, and never goes back while that member offers it.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/fs.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define CERTIFICATE "gtm-server.pem" /* these two are in the state folder */
#define MEMBERS     "gtm-members.pem"
#define PROBE_MS    10000u /* for a handshake and an answer, in steps between inspections */
#define RETRY_MS    500u   /* after a probe or a set-up that has failed; doubles each time */
#define DOUBLINGS   6u
#define AWAIT_MS    5000u
#define TURN_MS     3000u

static const char *name_of(const struct rd *rd, int member)
{
    return rd->call->spec->members[member].name;
}

static uint64_t retry_at_ms(unsigned *failures)
{
    uint64_t at_ms = gtm_boot_ms() + (RETRY_MS << *failures);
    *failures += *failures < DOUBLINGS;
    return at_ms;
}

/* --- this server --- */

bool rd_has_gtms_tls(const struct rd *rd)
{
    return strstr(rd_setting(rd, "tls-cert-file"), "/" CERTIFICATE) != NULL;
}

static bool is_listening(const struct rd *rd)
{
    return rd_has_gtms_tls(rd) && rd_number(rd, "tls-port") == rd_me(rd)->port + RD_TLS_OFFSET;
}

/* A server that was built without TLS has no such setting. */
static bool may_set_up(const struct rd *rd)
{
    return rd_setting(rd, "tls-port")[0] && rd_me(rd)->port + RD_TLS_OFFSET <= UINT16_MAX &&
           rd->call->spec->members_count > 1 &&
           (rd_has_gtms_tls(rd) || !rd_setting(rd, "tls-cert-file")[0]);
}

static bool describe_certificate(struct rd *rd)
{
    char path[RD_PATH_BYTES];
    struct gtm_buf pem = {0};
    const char *why;
    bool exists = access(rd_state_path(rd, CERTIFICATE, path), F_OK) == 0;
    if (exists && rd->members.own[0])
        return true;
    if (!exists && repl_make_certificate(rd_me(rd), &pem)) {
        (void)!gtm_fs_write_atomic(path, pem.data, pem.len, 0600, NULL);
        explicit_bzero(pem.data, pem.len);
    }
    gtm_buf_fini(&pem);
    if (repl_trust_describe(path, "", "", rd->members.own, &why) < REPL_TLS_VERIFIED)
        rd->members.own[0] = '\0';
    return rd->members.own[0];
}

static void list_members(const struct rd *rd, struct gtm_buf *out)
{
    struct repl_trust trust;
    gtm_buf_adds(out, rd->members.own);
    for (int m = 0; m < rd->call->spec->members_count; m++)
        if (m != rd->call->me && repl_trust_read(rd->state, name_of(rd, m), &trust))
            gtm_buf_adds(out, trust.text);
}

/* The server reads its files again whenever one is named. */
static bool load_members(struct rd *rd, const struct gtm_buf *members)
{
    char own[RD_PATH_BYTES], all[RD_PATH_BYTES];
    if (gtm_fs_write_atomic(rd_state_path(rd, MEMBERS, all), members->data, members->len, 0600,
                            &rd->err) != GTM_OK)
        return false;
    rd_state_path(rd, CERTIFICATE, own);
    rd_queue(rd,
             "CONFIG SET tls-cert-file %s tls-key-file %s tls-ca-cert-file %s tls-auth-clients yes "
             "tls-port %u",
             own, own, all, rd_me(rd)->port + RD_TLS_OFFSET);
    return rd_expect_ok(rd, 1, "a port for TLS");
}

/* It takes no action of the core's, since a server that has no master yet must offer TLS too. */
static void keep_port_open(struct rd *rd)
{
    struct rd_members *t = &rd->members;
    struct gtm_buf members = {0};
    char sum[GTM_SHA256_HEX_BYTES];
    if (gtm_boot_ms() < t->retry_ms)
        return;
    snprintf(t->failure, sizeof(t->failure), "its agent cannot write a certificate into data_dir");
    if (describe_certificate(rd))
        list_members(rd, &members);
    bool good = members.len && !members.failed &&
                gtm_sha256_hex2(members.data, members.len, rd->info.run, strlen(rd->info.run), sum);
    if (good && !(is_listening(rd) && strcmp(sum, t->loaded) == 0)) {
        good = load_members(rd, &members) && rd_read_server(rd);
        snprintf(t->failure, sizeof(t->failure), "%.127s", rd->err.text);
    }
    gtm_buf_fini(&members);
    if (!good) {
        t->retry_ms = retry_at_ms(&t->failures);
        return;
    }
    memcpy(t->loaded, sum, sizeof(sum));
    t->failure[0] = '\0';
}

/* --- the other members' ports --- */

static const char *mark_path(const struct rd *rd, int member, char out[RD_PATH_BYTES])
{
    char name[REPL_NAME_BYTES + 16];
    snprintf(name, sizeof(name), "reached-%s", name_of(rd, member));
    return rd_state_path(rd, name, out);
}

static bool offers_tls(const struct rd *rd, int member)
{
    struct repl_trust trust;
    return repl_trust_read(rd->state, name_of(rd, member), &trust) >= REPL_TLS_VERIFIED;
}

static bool has_reached(const struct rd *rd, int member)
{
    char path[RD_PATH_BYTES];
    return access(mark_path(rd, member, path), F_OK) == 0 && offers_tls(rd, member);
}

static SSL_CTX *make_context(const struct rd *rd, int member)
{
    char own[RD_PATH_BYTES];
    struct repl_trust trust;
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    repl_trust_read(rd->state, name_of(rd, member), &trust);
    rd_state_path(rd, CERTIFICATE, own);
    if (ctx && SSL_CTX_use_certificate_file(ctx, own, SSL_FILETYPE_PEM) == 1 &&
        SSL_CTX_use_PrivateKey_file(ctx, own, SSL_FILETYPE_PEM) == 1 &&
        SSL_CTX_load_verify_file(ctx, trust.path) == 1) {
        SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
        return ctx;
    }
    SSL_CTX_free(ctx);
    return NULL;
}

/* An inspection cannot wait for DNS, so a member with a host name is tried at its address. */
static int begin_connection(const struct repl_member *to)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *at;
    char port[16];
    snprintf(port, sizeof(port), "%u", to->port + RD_TLS_OFFSET);
    if (getaddrinfo(to->host, port, &hints, &at) && getaddrinfo(to->address, port, &hints, &at))
        return -1;
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && connect(fd, at->ai_addr, at->ai_addrlen) != 0 && errno != EINPROGRESS) {
        close(fd);
        fd = -1;
    }
    freeaddrinfo(at);
    return fd;
}

static void begin_probe(const struct rd *rd, int member, struct rd_probe *probe)
{
    SSL_CTX *ctx = make_context(rd, member);
    int fd = ctx ? begin_connection(&rd->call->spec->members[member]) : -1;
    BIO *link = fd >= 0 ? BIO_new_socket(fd, BIO_CLOSE) : NULL;
    probe->tls = link ? SSL_new(ctx) : NULL;
    SSL_CTX_free(ctx);
    if (probe->tls) {
        SSL_set_bio(probe->tls, link, link);
        SSL_set_connect_state(probe->tls);
    } else if (!BIO_free(link) && fd >= 0) {
        close(fd);
    }
    probe->asked = false;
    probe->due_ms = gtm_boot_ms() + PROBE_MS;
}

/* Any answer proves that each has accepted the other's certificate. It never waits. */
static void step_probe(struct rd *rd, int member)
{
    struct rd_probe *probe = &rd->members.probes[member];
    char answer[256], path[RD_PATH_BYTES];
    size_t len;
    if (!probe->tls && gtm_boot_ms() < probe->due_ms)
        return;
    if (!probe->tls)
        begin_probe(rd, member, probe);
    ERR_clear_error();
    probe->asked = probe->asked || (probe->tls && SSL_write_ex(probe->tls, "PING\r\n", 6, &len));
    bool answered = probe->asked && SSL_read_ex(probe->tls, answer, sizeof(answer), &len);
    int why = probe->tls && !answered ? SSL_get_error(probe->tls, -1) : SSL_ERROR_NONE;
    ERR_clear_error();
    if ((why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE) &&
        gtm_boot_ms() < probe->due_ms)
        return;
    if (answered) {
        SSL_shutdown(probe->tls);
        (void)!gtm_fs_write_quick(mark_path(rd, member, path), "", 0, 0600, NULL);
        probe->reached_ms = gtm_boot_ms();
    }
    SSL_free(probe->tls);
    probe->tls = NULL;
    probe->due_ms = retry_at_ms(&probe->failures);
}

static bool needs_probe(const struct rd *rd, int member)
{
    return member != rd->call->me && is_listening(rd) && offers_tls(rd, member) &&
           !has_reached(rd, member);
}

void rd_end_probes(struct rd *rd)
{
    for (int m = 0; m < REPL_MEMBERS_MAX; m++)
        SSL_free(rd->members.probes[m].tls);
}

void rd_await_tls(struct rd *rd, int member)
{
    struct rd_probe *probe = &rd->members.probes[member];
    uint64_t until_ms = gtm_boot_ms() + AWAIT_MS;
    while (!rd->call->changing && probe->failures < DOUBLINGS && needs_probe(rd, member) &&
           gtm_boot_ms() < until_ms && !repl_is_cancelled(rd->call)) {
        step_probe(rd, member);
        poll(NULL, 0, 10);
    }
}

/* --- the stream --- */

static bool streams_by_tls(const struct rd *rd)
{
    return rd_has_gtms_tls(rd) && strcmp(rd_setting(rd, "tls-replication"), "yes") == 0;
}

unsigned rd_upstream_port(const struct rd *rd)
{
    unsigned port = rd->info.upstream_port;
    return streams_by_tls(rd) && port > RD_TLS_OFFSET ? port - RD_TLS_OFFSET : port;
}

/* A port of its own that is closed for the moment does not bring plain text back. */
unsigned rd_queue_follow(struct rd *rd, int member)
{
    const struct repl_member *source = &rd->call->spec->members[member];
    bool ours = rd_has_gtms_tls(rd), tls = ours && has_reached(rd, member);
    if (ours)
        rd_queue(rd, "CONFIG SET tls-replication %s", tls ? "yes" : "no");
    if (tls)
        rd_queue(rd, "REPLICAOF %s %u", source->host, source->port + RD_TLS_OFFSET);
    else
        rd_queue(rd, "REPLICAOF %s %u", source->host, (unsigned)source->port);
    return 1u + ours;
}

/* A master may refuse writes without a replica, so its replicas take turns. */
bool rd_must_change_port(const struct rd *rd, int upstream)
{
    if (upstream < 0 || !rd_has_gtms_tls(rd) || rd->call->changing || rd->info.syncing ||
        streams_by_tls(rd) == has_reached(rd, upstream))
        return false;
    unsigned turn = (unsigned)(rd->call->me - (upstream < rd->call->me));
    return gtm_boot_ms() >= rd->members.probes[upstream].reached_ms + (uint64_t)turn * TURN_MS;
}

/* --- inspection --- */

static void add_defects(const struct rd *rd, const struct repl_database *db,
                        struct repl_defects *defects)
{
    const char *why = "";
    char text[REPL_DETAIL_BYTES];
    if (may_set_up(rd))
        why = rd->members.failure;
    else if (!rd_setting(rd, "tls-port")[0])
        why = "its server was built without TLS: install one that has it";
    else if (strcmp(rd_setting(rd, "tls-replication"), "yes") != 0)
        why = "tls-replication is no: set it to yes, and name the tls-port in every dsn";
    else
        return;
    if (*why && rd->call->spec->members_count > 1)
        repl_defect_add(defects, REPL_DEFECT_PLAIN, why);
    for (int m = 0; m < rd->call->spec->members_count; m++)
        if (rd->members.probes[m].failures > 2 && needs_probe(rd, m)) {
            snprintf(text, sizeof(text), "it does not reach port %u of %s: open that port for it",
                     rd->call->spec->members[m].port + RD_TLS_OFFSET, name_of(rd, m));
            repl_defect_add(defects, REPL_DEFECT_PLAIN, text);
        }
    repl_trust_check_upstream(rd->state, rd->call->spec, db, defects);
}

void rd_inspect_tls(struct rd *rd, const struct repl_database *db, struct repl_findings *findings)
{
    struct repl_access *access = &findings->access;
    if (rd->call->dry_run) {
        if (may_set_up(rd))
            rd_append(findings->outlook.changes, sizeof(findings->outlook.changes),
                      "opens port %u in memory, for replication over TLS between the members",
                      rd_me(rd)->port + RD_TLS_OFFSET);
        return;
    }
    if (may_set_up(rd))
        keep_port_open(rd);
    for (int m = 0; !rd->call->changing && m < rd->call->spec->members_count; m++)
        if (needs_probe(rd, m))
            step_probe(rd, m);
    access->known = true;
    if (is_listening(rd) && rd->members.own[0])
        memcpy(access->trust, rd->members.own, sizeof(access->trust));
    else
        repl_trust_set_level(REPL_TLS_NONE, access->trust);
    add_defects(rd, db, &findings->defects);
}
