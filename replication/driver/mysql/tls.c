/* SPDX-License-Identifier: Apache-2.0
 *
 * TLS between the members (replication/driver/trust.h): what this server offers, a certificate for
 * a MariaDB that has none, and how this member verifies another. The owner's options come first.
 *
 * A MariaDB does not start without the certificate that its options name. So gtm's lies beside its
 * option file, where it outlasts a restore of the data folder and the removal of the agent.
 */
#include "replication/driver/mysql/mysql_int.h"

#include "gtm/base/fs.h"

#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#define DESCRIBE_MS 60000u /* a certificate may expire while its file stays the same */
#define PROBE_S     2u

static const char not_loaded[] =
    "its server has not loaded the present ssl_cert: reload or restart it";

static const struct repl_member *own_member(const struct ms *ms)
{
    return &ms->call->spec->members[ms->call->me];
}

/* --- the owner's options --- */

const char *ms_tls_text(const struct ms *ms)
{
    if (ms->config->replication_options)
        return ms->config->replication_options;
    if (ms->saved.options[0])
        return ms->saved.options;
    if (ms->call->peers && ms->call->peers->options[0])
        return ms->call->peers->options;
    return ms_same_value(ms_setting(ms, "require_secure_transport"), "ON") ? "ssl=1" : "";
}

bool ms_tls(struct ms *ms, struct ms_tls *ret)
{
    return ms_tls_parse(ms_tls_text(ms), ret) ||
           ms_fail(ms, GTM_EINVAL,
                   "`replication_options` in its agent's file takes only ssl=1, "
                   "ssl_verify_server_cert=1, ssl_ca, "
                   "ssl_capath, ssl_cert, ssl_key, ssl_crl and ssl_cipher: correct it");
}

/* --- gtm's certificate --- */

static bool owner_sets_tls(struct ms *ms, const char *certificate)
{
    if (!ms->options.len && !ms_read_options(ms))
        return true;
    for (const char *at = ms->options.data; (at = strchr(at, '\n')); at++) {
        struct ms_text line = ms_text("%.*s", (int)strcspn(at + 1, "\n"), at + 1);
        const char *value = line.s + strcspn(line.s, "=");
        value += *value == '=';
        if (ms_same_name(line.s, "ssl") ? ms_same_value(value, "OFF")
                                        : ms_begins(line.s, "ssl") && !ms_same(value, certificate))
            return true;
        if (ms_same_name(line.s, "skip_ssl") || ms_same_name(line.s, "disable_ssl"))
            return true;
    }
    return false;
}

/* Where gtm's certificate belongs; "" if the server is to have none. A server under another user
 * could not read the key. */
static struct ms_text certificate_path(struct ms *ms)
{
    char real[PATH_MAX];
    struct stat data;
    if (!ms->mariadb || (stat(ms->data, &data) == 0 && data.st_uid != geteuid()) ||
        !realpath(ms_option_file(ms), real) || strpbrk(real, " \t\n#'\"\\"))
        return (struct ms_text){""};
    struct ms_text path = ms_text("%s.pem", real);
    return owner_sets_tls(ms, path.s) ? (struct ms_text){""} : path;
}

struct ms_text ms_certificate(struct ms *ms)
{
    struct ms_text path = certificate_path(ms);
    return access(path.s, R_OK) == 0 ? path : (struct ms_text){""};
}

bool ms_lacks_certificate(struct ms *ms)
{
    struct ms_text path = certificate_path(ms);
    return path.s[0] && !repl_certificate_serves(path.s, own_member(ms)->host);
}

void ms_make_certificate(struct ms *ms)
{
    struct gtm_buf pem = {0};
    if (ms->call->changing || !ms_lacks_certificate(ms))
        return;
    struct ms_text path = certificate_path(ms);
    if (repl_make_certificate(own_member(ms), &pem) &&
        (gtm_fs_write_atomic(path.s, pem.data, pem.len, 0600, NULL) == GTM_OK ||
         ms_ask_helper(ms, path.s, pem.data)) &&
        ms_same(ms_setting(ms, "ssl_cert"), path.s))
        MS_DO(ms, "FLUSH LOCAL SSL");
    if (pem.data)
        explicit_bzero(pem.data, pem.len);
    gtm_buf_fini(&pem);
}

/* --- what this server offers --- */

static struct ms_text server_file(const struct ms *ms, const char *setting)
{
    const char *path = ms_setting(ms, setting);
    return *path == '/' || !*path ? ms_text("%s", path) : ms_text("%s/%s", ms->data, path);
}

static int64_t changed_ms(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? (int64_t)st.st_ctim.tv_sec * 1000 + st.st_ctim.tv_nsec / 1000000
                                : 0;
}

/* Whether a handshake on the local socket shows the certificate of a text that can be verified. */
static bool server_presents(struct ms *ms, const char *text)
{
    const char *line = strchr(text, '\n') + 1;
    struct ms_text fingerprint = ms_text("%.*s", (int)strcspn(line, "\n"), line), password = {""};
    const unsigned seconds = PROBE_S;
    const my_bool yes = 1;
    MYSQL *sql = mysql_init(NULL);
    if (!sql)
        return false;
    mysql_options(sql, MYSQL_OPT_CONNECT_TIMEOUT, &seconds);
    mysql_options(sql, MYSQL_OPT_READ_TIMEOUT, &seconds);
    mysql_options(sql, MYSQL_OPT_WRITE_TIMEOUT, &seconds);
    mysql_options(sql, MYSQL_OPT_SSL_ENFORCE, &yes);
    mysql_options(sql, MARIADB_OPT_TLS_PEER_FP, fingerprint.s);
    bool presents = ms_own_password(ms, &password) &&
                    mysql_real_connect(sql, "localhost", ms_user(ms).s, password.s, NULL, 0,
                                       ms_socket(ms).s, 0) &&
                    mysql_get_ssl_cipher(sql);
    explicit_bzero(&password, sizeof(password));
    mysql_close(sql);
    return presents;
}

static void describe_server(struct ms *ms)
{
    struct ms_offer *offer = &ms->offer;
    struct ms_text cert = server_file(ms, "ssl_cert"), ca = server_file(ms, "ssl_ca");
    bool offers = ms->session.sql->server_capabilities & CLIENT_SSL;
    int64_t cert_ms = changed_ms(cert.s), ca_ms = changed_ms(ca.s);
    struct ms_text inputs =
        ms_text("%d %" PRIu64 " %" PRId64 " %" PRId64 " %s %s %s", offers, ms->server.start_ticks,
                cert_ms, ca_ms, own_member(ms)->host, cert.s, ca.s);
    uint32_t hash = ms_hash(inputs.s, strlen(inputs.s));
    struct repl_trust earlier;
    if (offer->level && offer->inputs == hash && gtm_boot_ms() - offer->at_ms < DESCRIBE_MS)
        return;
    *offer = (struct ms_offer){.level = REPL_TLS_NONE, .inputs = hash, .at_ms = gtm_boot_ms()};
    if (!ms->call->dry_run && !ms->call->moving && ms_lacks_certificate(ms) &&
        ms_has_standby_file(ms))
        ms_write_option_file(ms, MS_FILE_STANDBY);
    if (!offers) {
        repl_trust_set_level(REPL_TLS_NONE, offer->text);
        return;
    }
    offer->level =
        repl_trust_describe(cert.s, ca.s, own_member(ms)->host, offer->text, &offer->why);
    /* The server may not have loaded files that are younger than itself. This is the earliest time
     * of its start: Uptime has only whole seconds, and was read at the last check. */
    uint64_t checked_ms = ms->check.at_ms ? ms->check.at_ms : ms->inspected_ms - MS_CHECK_MS;
    int64_t read_ms = gtm_wall_ms(gtm_clock_system()) - (int64_t)(gtm_boot_ms() - checked_ms);
    int64_t started_ms = read_ms - 1000 * ((int64_t)ms_counter(ms, "uptime") + 1);
    if (offer->level < REPL_TLS_VERIFIED || (cert_ms <= started_ms && ca_ms <= started_ms))
        return;
    if (repl_trust_read(ms->state, ms_name(ms), &earlier) >= REPL_TLS_VERIFIED) {
        repl_trust_keep_earlier(offer->text, earlier.text);
    } else if (!server_presents(ms, offer->text)) {
        offer->level = REPL_TLS_ENCRYPTED;
        offer->why = not_loaded;
        repl_trust_set_level(offer->level, offer->text);
    }
}

static bool owner_verifies(const struct ms_tls *tls)
{
    return tls->values[MS_SSL_VERIFY][0] || tls->values[MS_SSL_CA][0] ||
           tls->values[MS_SSL_CAPATH][0];
}

static bool owner_refuses_tls(const struct ms *ms, const struct ms_tls *tls)
{
    return ms->config->replication_options && !tls->values[MS_SSL][0];
}

static void check_offer(struct ms *ms, const struct ms_tls *tls, struct repl_defects *defects)
{
    const struct ms_offer *offer = &ms->offer;
    if (!ms_setting(ms, "ssl_cert")[0] && ms_certificate(ms).s[0]) {
        repl_defect_add(defects, REPL_DEFECT_TLS_PENDING, "");
        if (repl_crosses_hosts(ms->call->spec))
            repl_defect_add(
                defects, offer->level == REPL_TLS_NONE ? REPL_DEFECT_PLAIN : REPL_DEFECT_UNVERIFIED,
                "its server gets its certificate only by a restart");
    } else if (offer->level == REPL_TLS_NONE) {
        if (!certificate_path(ms).s[0] || ms_has_standby_file(ms))
            repl_defect_add(defects, REPL_DEFECT_PLAIN,
                            "its server offers no TLS: set ssl_cert and ssl_key, and restart it");
    } else if (owner_verifies(tls)) {
        return;
    } else if (offer->why == not_loaded) {
        repl_defect_add(defects, REPL_DEFECT_UNVERIFIED, not_loaded);
    } else if (offer->level == REPL_TLS_ENCRYPTED) {
        repl_defect_add(defects, REPL_DEFECT_UNVERIFIED,
                        ms_text("its ssl_cert is not valid under its ssl_ca (%s)", offer->why).s);
    } else if (ms->mariadb && offer->level != REPL_TLS_NAMED) {
        /* Without the check of the name, MariaDB's stream accepts a server that denies TLS. */
        repl_defect_add(defects, REPL_DEFECT_UNVERIFIED,
                        ms_text("its ssl_cert lacks the name %s", own_member(ms)->host).s);
    }
}

/* --- how this member verifies another --- */

bool ms_tls_to(struct ms *ms, int member, struct ms_tls *ret, struct repl_trust *ret_trust)
{
    const char *name = repl_member_name(ms->call->spec, member);
    if (!ms_tls(ms, ret))
        return false;
    if (repl_trust_read(ms->state, name, ret_trust) < REPL_TLS_ENCRYPTED || owner_verifies(ret) ||
        owner_refuses_tls(ms, ret)) {
        ret_trust->level = REPL_TLS_UNKNOWN;
        return true;
    }
    MS_FMT(ret->values[MS_SSL], "1");
    if (ret_trust->level == REPL_TLS_NAMED)
        MS_FMT(ret->values[MS_SSL_VERIFY], "1");
    return true;
}

/* AppArmor and SELinux let the server read only its data folder. The stream also goes on from there
 * after gtm is removed. */
bool ms_server_tls_to(struct ms *ms, int member, struct ms_tls *ret)
{
    struct repl_trust trust;
    char had[REPL_TRUST_BYTES], *path = ret->values[MS_SSL_CA];
    if (!ms_tls_to(ms, member, ret, &trust))
        return false;
    if (trust.level < REPL_TLS_VERIFIED)
        return true;
    ms_fmt(path, sizeof(ret->values[MS_SSL_CA]), "%s/gtm-%s", ms->data, basename(trust.path));
    repl_file_start(path, had, sizeof(had));
    return ms_same(had, trust.text) ||
           gtm_fs_write_atomic(path, trust.text, strlen(trust.text), 0644, &ms->err) == GTM_OK;
}

void ms_inspect_tls(struct ms *ms, const struct repl_database *db, struct repl_findings *findings)
{
    struct ms_tls tls;
    if (ms->session.sql)
        describe_server(ms);
    memcpy(findings->access.trust, ms->offer.text, sizeof(ms->offer.text));
    if (ms->call->dry_run || ms->call->spec->members_count < 2 || !ms->offer.level ||
        !ms_tls(ms, &tls))
        return;
    check_offer(ms, &tls, &findings->defects);
    if (owner_refuses_tls(ms, &tls))
        repl_defect_add(&findings->defects, REPL_DEFECT_PLAIN,
                        "`replication_options` in its agent's file lacks ssl=1");
    else if (!owner_verifies(&tls))
        repl_trust_check_upstream(ms->state, ms->call->spec, db, &findings->defects);
    /* The file is ready before a move needs it, and follows a renewal before the next login. */
    for (int m = 0; !ms->call->changing && m < ms->call->spec->members_count; m++)
        if (m != ms->call->me)
            ms_server_tls_to(ms, m, &tls);
}
