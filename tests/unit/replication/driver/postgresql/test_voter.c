/* SPDX-License-Identifier: Apache-2.0
 *
 * A log voter on files that the test writes, and a standby's fetch from it. No server runs.
 */
#include "gtm/base/fs.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/voter_int.h"
#include "tests/support/temp_dir.h"
#include "tests/support/unit.h"

#include <netinet/in.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

/* Record n ends at AT(n), and all of them are on one page. */
#define RECORD    32u
#define AT(n)     (UINT64_C(0x1000100) + (uint64_t)(n)*RECORD)
#define SYSTEM    7u
#define PROMOTION 0x90u
enum { STANDBY, VOTER };

static char dir[TEST_TEMP_DIR_BYTES];
static struct repl_spec spec = {
    .members_count = 2,
    .members = {{.name = "b"}, {.name = "w", .host = "127.0.0.1", .log = true}}};
static struct repl_call call;
static struct repl_driver *voter;
static struct repl_database db;
static struct repl_findings findings;

/* It has the records after `from` up to `to`; the one after `fork` begins `timeline`. */
static void write_file(uint32_t parent, uint32_t timeline, int from, int fork, int to)
{
    const struct pg_file_header kept = {PG_KEPT_MAGIC, parent, timeline, AT(from), AT(fork)};
    FILE *file = fopen(pg_path("%s/w/%016llX.wal", dir, (unsigned long long)AT(from)).s, "w");
    assert_true(file && fwrite(&kept, sizeof(kept), 1, file));
    for (int n = from; n < to; n++) {
        uint8_t record[RECORD] = {RECORD, [16] = parent != timeline && n == fork ? PROMOTION : 0};
        uint32_t crc = pg_crc32c(pg_crc32c(0, record + 24, RECORD - 24), record, 20);
        memcpy(record + 20, &crc, sizeof(crc));
        assert_true(fwrite(record, sizeof(record), 1, file));
    }
    assert_int_equal(fclose(file), 0);
}

static void spoil(int from, long offset)
{
    FILE *file = fopen(pg_path("%s/w/%016llX.wal", dir, (unsigned long long)AT(from)).s, "r+");
    assert_true(file && fseek(file, offset, SEEK_SET) == 0 && fputc(0x55, file) != EOF);
    assert_int_equal(fclose(file), 0);
}

static void look(void)
{
    voter->ops->inspect(voter, &call, &db, &findings);
}

static void restart(void)
{
    static const struct gtm_node_member config = {.holds = GTM_HOLDS_LOG, .max_log_mib = 64};
    if (voter)
        voter->ops->close(voter);
    voter = repl_driver_open(&(struct repl_driver_opts){
        .data = pg_path("%s/w", dir).s, .state = dir, .member = &config});
    look();
}

static int set_up(void **state)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    /* The socket stays bound until the voter listens, so nobody else is given its port. */
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    spec.members[VOTER].port = ntohs(test_bind(fd).sin_port);
    call = (struct repl_call){.spec = &spec, .me = VOTER, .system_id = SYSTEM, .password = "right"};
    assert_int_equal(test_temp_dir_make("voter", dir), 0);
    assert_int_equal(gtm_fs_mkdirs(pg_path("%s/w", dir).s, 0700, NULL), 0);
    assert_int_equal(gtm_fs_mkdirs(pg_path("%s/pg_wal", dir).s, 0700, NULL), 0);
    assert_int_equal(gtm_fs_write_atomic(pg_path("%s/w/gtm_log_voter", dir).s, "7 16777216 1 1\n",
                                         15, 0600, NULL),
                     0);
    write_file(1, 1, 10, 10, 22); /* the next file replaces its last two records */
    write_file(1, 1, 20, 20, 30);
    write_file(1, 2, 30, 35, 40);
    write_file(2, 2, 40, 40, 50);
    restart();
    close(fd);
    return 0;
}

static int tear_down(void **state)
{
    voter->ops->close(voter);
    voter = NULL;
    return test_temp_dir_remove(dir);
}

/* Returns how far a standby at that record gets in one fetch. */
static struct repl_position fetch(const char *password, uint32_t timeline, int n,
                                  struct gtm_error *ret_err)
{
    static struct pg pg;
    const struct repl_call its = {.spec = &spec, .me = STANDBY, .password = password};
    const struct repl_action action = {
        .member = VOTER, .timeline = 2, .start = {timeline, AT(n)}, .stopped = {2, AT(48)}};
    pg = (struct pg){.data = dir, .control = {.system_id = SYSTEM, .segment_bytes = 1u << 24}};
    pg_begin_call(&pg.driver, &its, PG_ACT_MS);
    bool ok = pg_start_keeper(&pg, &action);
    struct repl_position end = pg_kept_position(&pg.keeper->header, pg.keeper->end_lsn);
    *ret_err = pg.err;
    assert_true(pg_drop_keeper_file(&pg));
    pg_close_keeper(&pg);
    return ok ? end : (struct repl_position){0};
}

static void is_at(struct repl_position position, uint32_t timeline, int n)
{
    assert_int_equal(position.timeline, timeline);
    assert_int_equal(position.lsn, AT(n));
}

static void refuses(const char *password, uint32_t timeline, int n, const char *words)
{
    struct gtm_error err;
    assert_int_equal(fetch(password, timeline, n, &err).timeline, 0);
    if (!strstr(err.text, words))
        fail_msg("%s", err.text);
}

static void a_standby_gets_one_timeline_at_a_time_up_to_the_seal(void **state)
{
    struct gtm_error err;
    assert_true(db.role == REPL_STANDBY && db.still && !db.torn && !db.unreachable);
    is_at(db.position, 2, 50);
    is_at(fetch("right", 1, 12, &err), 1, 30);
    is_at(fetch("right", 1, 30, &err), 2, 48);
    is_at(fetch("right", 1, 35, &err), 2, 48);
    is_at(fetch("right", 2, 37, &err), 2, 48);
}

static void what_cannot_be_continued_is_refused(void **state)
{
    struct gtm_error err;
    refuses("wrong", 1, 12, "no agent of this database cluster");
    refuses("right", 1, 9, "begins after");
    refuses("right", 1, 36, "does not continue");
    spoil(20, (long)(sizeof(struct pg_file_header) + (size_t)3 * RECORD + 30));
    is_at(fetch("right", 1, 12, &err), 1, 23);
    refuses("right", 1, 23, "damaged");
}

static void a_key_for_another_purpose_is_refused(void **state)
{
    struct gtm_error err;
    struct repl_channel channel = {.timeout_ms = 30000, .err = &err};
    struct repl_channel_key key;
    assert_true(repl_channel_derive_key("gtm copy", SYSTEM, "right", &key, NULL));
    assert_false(repl_channel_connect(&channel, "127.0.0.1", spec.members[VOTER].port, &key));
    assert_int_equal(err.code, GTM_EDENIED);
}

static void a_closed_port_is_told_from_a_wrong_key(void **state)
{
    struct sockaddr_in at = {0};
    bool everywhere;
    int fd = repl_channel_listen("127.0.0.1", 0, false, &everywhere);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}), 0);
    spec.members[VOTER].port = ntohs(at.sin_port);
    refuses("right", 1, 12, "Connection refused: let this host reach that port");
    close(fd);
}

static void a_restart_finds_the_last_whole_record(void **state)
{
    spoil(40, (long)(sizeof(struct pg_file_header) + (size_t)9 * RECORD + 30));
    assert_int_equal(
        gtm_fs_write_atomic(pg_path("%s/w/00000000FFFFFFF0.wal", dir).s, "", 0, 0600, NULL), 0);
    restart();
    is_at(db.position, 2, 49);
    write_file(2, 3, 49, 60, 55); /* it has not reached its fork, so none of it counts */
    restart();
    is_at(db.position, 2, 49);
    spoil(49, 0);
    restart();
    assert_true(db.role == REPL_UNKNOWN && strstr(findings.error, "is damaged"));
}

static void only_the_groups_wal_is_deleted_and_one_file_stays(void **state)
{
    call.log_needed_lsn = AT(31);
    call.system_id = SYSTEM + 1;
    restart();
    assert_int_equal(db.log.from_lsn, AT(10));
    call.system_id = SYSTEM;
    restart();
    assert_int_equal(db.log.from_lsn, AT(20));
}

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* Half of them send the first byte of a handshake, and no more. */
static void silent_connections_do_not_hold_up_a_fetch(void **state)
{
    const struct sockaddr_in to = loopback(spec.members[VOTER].port);
    struct gtm_error err;
    int fds[80];
    for (int i = 0; i < 80; i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(connect(fds[i], (const struct sockaddr *)&to, sizeof(to)), 0);
        if (i % 2)
            send(fds[i], "\x16", 1, 0);
    }
    is_at(fetch("right", 2, 37, &err), 2, 48);
    restart(); /* while some of them wait */
    for (int i = 0; i < 80; i++)
        close(fds[i]);
}

static void *offer_certificate(void *arg)
{
    SSL *ssl = arg;
    int fd = accept(SSL_get_fd(ssl), NULL, NULL);
    SSL_set_fd(ssl, fd);
    bool accepted = SSL_accept(ssl) == 1;
    close(fd);
    return accepted ? ssl : NULL;
}

static void a_certificate_is_no_substitute_for_the_key(void **state)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    spec.members[VOTER].port = ntohs(test_listen(fd, 1).sin_port);
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *cert = X509_new();
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    SSL *ssl = SSL_new(ctx);
    assert_true(X509_gmtime_adj(X509_getm_notBefore(cert), 0) &&
                X509_gmtime_adj(X509_getm_notAfter(cert), 3600) && X509_set_pubkey(cert, key) &&
                X509_sign(cert, key, EVP_sha256()) && SSL_use_certificate(ssl, cert) == 1 &&
                SSL_use_PrivateKey(ssl, key) == 1 && SSL_set_fd(ssl, fd));
    pthread_t thread;
    void *accepted;
    assert_int_equal(pthread_create(&thread, NULL, offer_certificate, ssl), 0);
    refuses("right", 1, 12, "no agent of this database cluster");
    pthread_join(thread, &accepted);
    assert_null(accepted);
    assert_int_not_equal(SSL_get_state(ssl),
                         TLS_ST_SR_CLNT_HELLO); /* it got as far as to offer it */
    SSL_free(ssl);
    SSL_CTX_free(ctx);
    X509_free(cert);
    EVP_PKEY_free(key);
    close(fd);
}

static void it_promises_no_wal_before_a_short_or_missing_file(void **state)
{
    assert_int_equal(db.log.from_lsn, AT(10));
    write_file(1, 1, 10, 10, 19);
    restart();
    assert_int_equal(db.log.from_lsn, AT(20));
    assert_int_equal(unlink(pg_path("%s/w/%016llX.wal", dir, (unsigned long long)AT(30)).s), 0);
    restart();
    assert_int_equal(db.log.from_lsn, AT(40));
    is_at(db.position, 2, 50);
}

static void a_port_that_is_weaker_than_the_owner_expects_is_a_finding(void **state)
{
    static struct repl_peers peers = {.demanded = REPL_BY_TLS};
    call.peers = &peers;
    look();
    assert_false(repl_defect_has(&findings.defects, REPL_DEFECT_LOG_PORT));
    peers.demanded |= REPL_BY_CERTIFICATE;
    look();
    assert_non_null(
        strstr(repl_defect_detail(&findings.defects, REPL_DEFECT_LOG_PORT), "certificate"));
    snprintf(spec.members[VOTER].host, REPL_HOST_BYTES, "w.example.com"); /* it is not looked up */
    spec.members[VOTER].port = 0; /* so the socket is bound, and accepts nothing */
    call.dry_run = true;
    look();
    snprintf(spec.members[VOTER].host, REPL_HOST_BYTES, "127.0.0.1");
    assert_non_null(
        strstr(repl_defect_detail(&findings.defects, REPL_DEFECT_LOG_PORT), "all interfaces"));
    assert_non_null(strstr(findings.outlook.changes, "all interfaces"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_standby_gets_one_timeline_at_a_time_up_to_the_seal,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_cannot_be_continued_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_key_for_another_purpose_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_closed_port_is_told_from_a_wrong_key, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restart_finds_the_last_whole_record, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_the_groups_wal_is_deleted_and_one_file_stays, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(silent_connections_do_not_hold_up_a_fetch, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_certificate_is_no_substitute_for_the_key, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(it_promises_no_wal_before_a_short_or_missing_file, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_port_that_is_weaker_than_the_owner_expects_is_a_finding,
                                        set_up, tear_down),
    };
    signal(SIGPIPE, SIG_IGN); /* as in gtmd */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
