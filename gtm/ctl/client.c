/* SPDX-License-Identifier: Apache-2.0
 *
 * See client.h.
 */
#include "gtm/ctl/client.h"

#include "gtm/base/buf.h"
#include "gtm/base/json_lasting.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"
#include "gtm/base/url.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/login.h"
#include "gtm/ctl/reach.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/where.h"

#include <curl/curl.h>
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

#define REPLY_MAX_BYTES  GTM_JSON_MAX_BYTES
#define PATH_MAX_BYTES   8192
#define FIRST_BODY_BYTES 32768 /* see perform */
#define LARGE_BODY_BYTES (256u << 10)
#define REPEAT_FOR_MS    10000u
#define REPEAT_EVERY_MS  250
#define NO_ROUTE         "there is nothing at " /* gtmd has no code of its own for that */

struct ctl_client {
    CURL *curl;
    struct curl_slist *headers;
    struct gtm_tls_expect expect; /* who answers over TLS */
    char why[CURL_ERROR_SIZE];
};

struct reply {
    long status;
    uint64_t deadline_ms;
    unsigned login_tries;
    bool changes, sent; /* it is no GET; gtmd may have got it */
    bool bound;         /* it must not go to another node */
    bool too_large;
    bool reuses;                 /* a change that must use the open connection */
    bool quiet;                  /* no status is a fault, and none is reported */
    struct ctl_sending *sending; /* or NULL */
    struct gtm_buf body;
};

static size_t on_data(char *data, size_t size, size_t count, void *ctx)
{
    struct reply *r = ctx;

    r->too_large = r->body.len + size * count > REPLY_MAX_BYTES;
    if (r->too_large)
        return 0;
    gtm_buf_add(&r->body, data, size * count);
    return r->body.failed ? 0 : size * count;
}

char *ctl_path(const char *format, ...)
{
    struct gtm_buf out = {0};
    va_list ap;

    va_start(ap, format);
    for (const char *p = format; *p != 0; p++) {
        if (p[0] != '%' || p[1] != 's') {
            gtm_buf_addc(&out, *p);
            continue;
        }
        p++;
        gtm_url_escape(&out, va_arg(ap, const char *));
    }
    va_end(ap);
    return gtm_buf_take(&out);
}

char *ctl_query(char *path, const char *name, const char *value)
{
    struct gtm_buf out = {0};

    if (path == NULL || value == NULL)
        return path;
    gtm_buf_addf(&out, "%s%c%s=", path, strchr(path, '?') != NULL ? '&' : '?', name);
    gtm_url_escape(&out, value);
    gtm_free(path);
    return gtm_buf_take(&out);
}

char *ctl_query_number(char *path, const char *name, int64_t value)
{
    char text[24];

    snprintf(text, sizeof(text), "%lld", (long long)value);
    return ctl_query(path, name, text);
}

/* ---- what went wrong ---- */

int ctl_exit_of(long http_status, const struct gtm_json *problem)
{
    if (gtm_json_is(problem, "code", "blocked"))
        return CTL_BLOCKED;
    switch (http_status) {
    case 400: /* an argument that gtmd alone can judge: no address, no such record type */
        return CTL_USAGE;
    case 401:
    case 403:
        return CTL_DENIED;
    case 404:
        return CTL_NOT_FOUND;
    case 409:
    case 412:
        return CTL_CONFLICT;
    case 423:
        return CTL_BLOCKED;
    default:
        return CTL_FAILED;
    }
}

static int tell_problem(const struct ctl *ctl, const struct reply *r)
{
    struct gtm_json *root =
        gtm_json_parse(r->body.data != NULL ? r->body.data : "", r->body.len, NULL);
    const char *detail = gtm_json_str(root, "detail", gtm_json_str(root, "title", NULL));
    const char *hint = gtm_json_str(root, "hint", NULL);

    ctl_tell_findings(ctl, gtm_json_get(root, "errors"));
    if (detail != NULL)
        ctl_error("%s", detail);
    else
        ctl_error("gtmd answered HTTP %ld", r->status);
    ctl_tell_rules(gtm_json_get(root, "rules"));
    ctl_tell_gates(gtm_json_get(root, "gates"));
    if (hint != NULL)
        ctl_hint("%s", hint);
    else if (r->status == 404 && detail != NULL && strncmp(detail, NO_ROUTE, strlen(NO_ROUTE)) == 0)
        ctl_hint("This gtmd lacks the route. If it is older than gtmctl, upgrade the node.");
    int code = ctl_exit_of(r->status, root);
    gtm_json_free(root);
    return code;
}

/* Over TLS. An alert is the server's word on our certificate; the rest is ours on its. */
static int tell_server(const struct ctl *ctl, CURLcode rc, long os)
{
    const struct ctl_client *c = ctl->client;
    const char *why = c->why[0] != 0 ? c->why : curl_easy_strerror(rc);

    if (rc == CURLE_SSL_CACERT_BADFILE && ctl->login != NULL)
        return ctl_fail(CTL_USAGE, "%s must be a PEM file: %s", ctl->ca, why);
    if (rc != CURLE_PEER_FAILED_VERIFICATION && ctl->login != NULL && strstr(why, "alert")) {
        ctl_error("gtmd at %s accepts only certificates: %s", ctl->server, why);
        ctl_hint("To accept logins, the node needs the section oidc in its node file.");
        return CTL_DENIED;
    }
    if (rc == CURLE_SSL_CERTPROBLEM || rc == CURLE_SSL_CACERT_BADFILE) {
        ctl_error("%s, %s or %s: %s", ctl->ca, ctl->cert, ctl->key, why);
        ctl_hint("All three must be PEM files, and the key must belong to the certificate.");
        return CTL_USAGE;
    }
    if (rc == CURLE_PEER_FAILED_VERIFICATION)
        return ctl_fail(CTL_UNREACHABLE, "gtmd at %s cannot be trusted: %s", ctl->server,
                        c->expect.err.code != 0 ? c->expect.err.text : why);
    if (strstr(why, "alert") != NULL) {
        ctl_error("gtmd at %s refuses the certificate %s: %s", ctl->server, ctl->cert, why);
        ctl_hint("The certificate must chain to the node's api.tls.ca, be a client certificate, "
                 "and be valid by the node's clock. If it came from an access file, ask an admin "
                 "for a new one.");
        return CTL_DENIED;
    }
    return ctl_fail(CTL_UNREACHABLE, "cannot reach gtmd at %s: %s", ctl->server,
                    os != 0 ? strerror((int)os) : why);
}

static int tell_unreachable(const struct ctl *ctl, const struct reply *r, CURLcode rc, long os)
{
    if (r->too_large)
        return ctl_fail(CTL_FAILED, "the reply is larger than %u MiB", REPLY_MAX_BYTES >> 20);
    if (rc == CURLE_OPERATION_TIMEDOUT)
        return ctl_fail(CTL_UNREACHABLE, "no answer from gtmd at %s in %g s (--timeout)",
                        ctl->server != NULL ? ctl->server : ctl->socket,
                        (double)ctl->timeout_ms / 1000);
    if (ctl->server != NULL)
        return tell_server(ctl, rc, os);
    if (rc != CURLE_COULDNT_CONNECT)
        return ctl_fail(CTL_UNREACHABLE, "talking to gtmd at %s: %s", ctl->socket,
                        curl_easy_strerror(rc));
    ctl_error("cannot reach gtmd at %s: %s", ctl->socket,
              os != 0 ? strerror((int)os) : "connection failed");
    if (os == EACCES || os == EPERM)
        ctl_hint("To open the socket, you must be root or in the group gtm.");
    else
        ctl_hint("Is gtmd running (systemctl status gtmd), and is this its api.socket? A changed "
                 "api.socket takes effect at the next restart. To use another path: --socket PATH, "
                 "--config node.yaml or GTM_SOCKET.");
    return CTL_UNREACHABLE;
}

/* ---- one exchange ---- */

void ctl_client_free(struct ctl_client *client)
{
    if (client == NULL)
        return;
    curl_slist_free_all(client->headers);
    curl_easy_cleanup(client->curl);
    curl_global_cleanup();
    gtm_free(client);
}

static struct ctl_client *client_of(struct ctl *ctl)
{
    if (ctl->client != NULL)
        return ctl->client;
    struct ctl_client *c = gtm_calloc(1, sizeof(*c));
    if (c == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        gtm_free(c);
        return NULL;
    }
    ctl->client = c;
    c->curl = curl_easy_init();
    c->headers = curl_slist_append(NULL, "Content-Type: application/json");
    struct curl_slist *more =
        c->headers != NULL ? curl_slist_append(c->headers, "Expect:") : NULL; /* no 100-continue */
    if (c->curl != NULL && more != NULL)
        return c;
    ctl_client_free(c);
    ctl->client = NULL;
    return NULL;
}

static void set_common(struct ctl *ctl, const char *path)
{
    CURL *curl = ctl->client->curl;
    char url[PATH_MAX_BYTES + CTL_SERVER_BYTES + sizeof("https://")];

    if (ctl->server != NULL)
        snprintf(url, sizeof(url), "https://%s%s", ctl->server, path);
    else
        snprintf(url, sizeof(url), "http://gtmd%s", path);
    curl_easy_reset(curl); /* connections stay */
    ctl->client->why[0] = 0;
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, ctl->client->why);
    if (ctl->server != NULL)
        ctl_client_tls(ctl, curl, ctl->node, &ctl->client->expect);
    else
        curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, ctl->socket);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L); /* a key may be ".." */
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)ctl->timeout_ms);
}

/* With TLS 1.3 a server judges our certificate after the handshake, and its alert can be lost
 * behind the broken connection. With TLS 1.2 the handshake itself fails: asked once more, without a
 * request, for the reason. */
static CURLcode ask_why(struct ctl *ctl, const char *path, CURLcode rc)
{
    CURL *curl = ctl->client->curl;

    if (ctl->server == NULL || (rc != CURLE_SEND_ERROR && rc != CURLE_RECV_ERROR) ||
        strstr(ctl->client->why, "alert") != NULL)
        return rc;
    set_common(ctl, path);
    curl_easy_setopt(curl, CURLOPT_SSLVERSION,
                     (long)CURL_SSLVERSION_TLSv1_2 | (long)CURL_SSLVERSION_MAX_TLSv1_2);
    curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
    CURLcode why = curl_easy_perform(curl);
    return why != CURLE_OK ? why : rc;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl gives the type. */
static int on_connected(void *arg, char *peer, char *own, int peer_port, int own_port)
{
    struct reply *r = arg;

    (void)peer;
    (void)own;
    (void)peer_port;
    (void)own_port;
    if (r->reuses && r->sent) /* libcurl is about to repeat it */
        return CURL_PREREQFUNC_ABORT;
    r->sent = true;
    r->bound |= r->changes;
    return CURL_PREREQFUNC_OK;
}

static CURLcode transfer(struct ctl *ctl, struct reply *r)
{
    CURL *curl = ctl->client->curl;

    /* libcurl repeats any request whose reused connection breaks before the answer. */
    curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, (long)(r->changes && !r->reuses));
    curl_easy_setopt(curl, CURLOPT_FORBID_REUSE, (long)r->changes);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_connected);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, r);
    return ctl->reach != NULL ? ctl_reach_perform(ctl, curl, &r->bound, r->deadline_ms)
                              : curl_easy_perform(curl);
}

static CURLcode send_bytes(struct ctl *ctl, struct reply *r)
{
    CURL *curl = ctl->client->curl;
    struct ctl_sending *sending = r->sending;
    const char *lines[] = {"Content-Type: application/octet-stream", "Expect:", sending->header};
    struct curl_slist *headers = NULL, *more = NULL;

    for (size_t i = 0; i < 3 && lines[i] != NULL && (i == 0 || more != NULL); i++) {
        more = curl_slist_append(headers, lines[i]);
        headers = more != NULL ? more : headers;
    }
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    if (sending->len > 0) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)sending->len);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, sending->bytes);
    }
    CURLcode rc = more != NULL ? transfer(ctl, r) : CURLE_OUT_OF_MEMORY;
    sending->sent = r->sent;
    curl_slist_free_all(headers);
    return rc;
}

static CURLcode perform_one(struct ctl *ctl, const char *method, const char *path, const char *body,
                            struct reply *ret)
{
    CURL *curl = ctl->client->curl;

    set_common(ctl, path);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, ctl->client->headers);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, ret);
    if (body != NULL || strcmp(method, "GET") != 0)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body != NULL ? body : "");
    return ret->sending != NULL ? send_bytes(ctl, ret) : transfer(ctl, ret);
}

/* Without a certificate, gtmd takes a large body only on a connection on which it has already
 * accepted the token. So a GET goes first, and its refusal stands for that of the request. */
static CURLcode perform(struct ctl *ctl, const char *method, const char *path, const char *body,
                        struct reply *ret)
{
    size_t len = ret->sending != NULL ? ret->sending->len : body != NULL ? strlen(body) : 0;
    struct reply first = {.deadline_ms = ret->deadline_ms};
    long status = 0;

    ret->reuses = ctl->login != NULL && len > FIRST_BODY_BYTES;
    if (ret->reuses) {
        CURLcode rc = perform_one(ctl, "GET", "/api/v1/session", NULL, &first);
        curl_easy_getinfo(ctl->client->curl, CURLINFO_RESPONSE_CODE, &status);
        if (rc != CURLE_OK || status != 200) {
            ret->body = first.body;
            return rc;
        }
        gtm_buf_fini(&first.body);
    }
    return perform_one(ctl, method, path, body, ret);
}

/* At the node in use; if that is lost, once more at the node that takes its place. */
static CURLcode perform_anywhere(struct ctl *ctl, const char *method, const char *path,
                                 const char *body, struct reply *ret)
{
    struct ctl_reach *reach = ctl->reach;

    ret->deadline_ms = ctl_now_ms() + ctl->timeout_ms;
    if (ctl_now_ms() >= reach->probe_ms)
        ctl_reach_choose(ctl, false, ret->deadline_ms);
    unsigned moves = reach->moves;
    CURLcode rc = perform(ctl, method, path, body, ret);
    if (rc != CURLE_OK && !ret->bound && !ret->too_large && ctl_now_ms() < ret->deadline_ms &&
        (reach->moves != moves || ctl_reach_choose(ctl, false, ret->deadline_ms))) {
        gtm_buf_fini(&ret->body);
        ret->bound = true;
        rc = perform(ctl, method, path, body, ret);
    }
    if (rc != CURLE_OK)
        reach->probe_ms = 0;
    return rc;
}

static int prepare(struct ctl *ctl, const char *path)
{
    if (ctl->client == NULL && ctl->server != NULL && ctl_check_credentials(ctl) != CTL_OK)
        return CTL_USAGE;
    if (path == NULL || strlen(path) >= PATH_MAX_BYTES || client_of(ctl) == NULL)
        return ctl_fail(CTL_FAILED, "the request cannot be made: too long, or out of memory");
    if (ctl->socket != NULL && strlen(ctl->socket) >= sizeof(((struct sockaddr_un *)0)->sun_path))
        return ctl_fail(CTL_USAGE, "the socket's path is too long: %s", ctl->socket);
    return CTL_OK;
}

static int tell_failure(struct ctl *ctl, const char *path, const struct reply *r, CURLcode rc)
{
    long os = 0;

    rc = ask_why(ctl, path, rc);
    curl_easy_getinfo(ctl->client->curl, CURLINFO_OS_ERRNO, &os);
    int code = tell_unreachable(ctl, r, rc, os);
    if (code != CTL_UNREACHABLE)
        return code;
    if (r->changes && r->sent && r->sending == NULL && strstr(path, "dryRun=true") == NULL)
        ctl_hint("The request was sent and may have taken effect, so gtmctl has not repeated it. "
                 "Check the result before you repeat it.");
    else if (ctl->reach != NULL && ctl->reach->failures.len > 0)
        ctl_hint("No known node answers: %s.", ctl->reach->failures.data);
    else if (ctl->contexts != NULL && ctl->server != NULL)
        ctl_hint(
            "Only this node was tried. To try another with the same %s, give --server HOST:PORT.",
            ctl->login != NULL ? "login" : "certificate");
    return code;
}

/* Pauses before the next try if the problem's code may stand for a lost etcd. */
static bool waits_for_etcd(struct ctl *ctl, const char *code, uint64_t sent_ms)
{
    uint64_t for_ms = ctl->timeout_ms < REPEAT_FOR_MS ? ctl->timeout_ms : REPEAT_FOR_MS;
    bool passing = strcmp(code, "unavailable") == 0 || strcmp(code, "unreachable") == 0 ||
                   strcmp(code, "timeout") == 0;

    if (!ctl->repeatable || !passing || ctl->waited_ms >= for_ms)
        return false;
    if (ctl->waited_ms == 0)
        ctl_hint("The node cannot answer at the moment. It is asked again for up to %.3g s.",
                 (double)for_ms / 1000);
    poll(NULL, 0, REPEAT_EVERY_MS);
    ctl->waited_ms += ctl_now_ms() - sent_ms;
    if (ctl->reach != NULL) /* another node may still have etcd */
        ctl->reach->probe_ms = 0;
    return true;
}

static bool is_retried(struct ctl *ctl, struct reply *r, uint64_t sent_ms)
{
    bool refused = (r->status == 401 || r->status == 503) && r->body.len > 0;
    struct gtm_json *root = refused ? gtm_json_parse(r->body.data, r->body.len, NULL) : NULL;
    const char *code = gtm_json_str(root, "code", "");
    bool again = waits_for_etcd(ctl, code, sent_ms) ||
                 (ctl->login != NULL && ctl_login_retry(ctl, code, r->login_tries++));

    gtm_json_free(root);
    if (again) {
        gtm_buf_fini(&r->body);
        r->sent = r->bound = false;
    }
    return again;
}

/* 0, or the exit code after having said why. Takes path. */
static int exchange(struct ctl *ctl, const char *method, char *path, const char *body,
                    struct reply *ret)
{
    int code = prepare(ctl, path);
    bool logs_in = code == CTL_OK && strncmp(path, CTL_LOGIN_PATH, strlen(CTL_LOGIN_PATH)) == 0;

    ret->changes = strcmp(method, "GET") != 0;
    if (code == CTL_OK && ctl->login != NULL && !logs_in)
        code = ctl_login_prepare(ctl);
    while (code == CTL_OK) {
        uint64_t sent_ms = ctl_now_ms();
        ctl_note(ctl, "%s %s", method, path);
        CURLcode rc = ctl->reach != NULL ? perform_anywhere(ctl, method, path, body, ret)
                                         : perform(ctl, method, path, body, ret);
        curl_easy_getinfo(ctl->client->curl, CURLINFO_RESPONSE_CODE, &ret->status);
        code = rc == CURLE_OK ? CTL_OK : tell_failure(ctl, path, ret, rc);
        if (code != CTL_OK || logs_in || !is_retried(ctl, ret, sent_ms))
            break;
    }
    gtm_free(path);
    if (code != CTL_OK)
        return code;
    ctl_note(ctl, "HTTP %ld, %zu bytes", ret->status, ret->body.len);
    if (ret->quiet)
        return CTL_OK;
    return ret->status >= 200 && ret->status <= 299 ? CTL_OK : tell_problem(ctl, ret);
}

static int request(struct ctl *ctl, const char *method, char *path, const char *body,
                   struct ctl_sending *sending, struct gtm_json **ret_json)
{
    struct reply r = {.sending = sending};
    struct gtm_error err = {0};
    int rc = exchange(ctl, method, path, body, &r);
    if (sending != NULL)
        sending->status = r.status;

    /* A command with a function of its own may run for ever. */
    if (r.body.len >= LARGE_BODY_BYTES && ctl->watch_ms == 0 && ctl->command != NULL &&
        ctl->command->run == NULL)
        gtm_json_keep_until_exit();
    if (rc == CTL_OK) {
        struct gtm_json *root =
            gtm_json_parse(r.body.data != NULL ? r.body.data : "", r.body.len, &err);
        if (root == NULL) {
            rc = ctl_fail(CTL_FAILED, "gtmd's reply is not JSON: %s", err.text);
        } else if (ret_json != NULL) {
            *ret_json = root;
        } else {
            gtm_json_free(root);
        }
    }
    gtm_buf_fini(&r.body);
    return rc;
}

int ctl_request(struct ctl *ctl, const char *method, char *path, const char *body,
                struct gtm_json **ret_json)
{
    return request(ctl, method, path, body, NULL, ret_json);
}

long ctl_request_quietly(struct ctl *ctl, const char *method, char *path, const char *body,
                         struct gtm_json **ret_json)
{
    struct reply r = {.quiet = true};
    bool came = exchange(ctl, method, path, body, &r) == CTL_OK;

    *ret_json = came && r.body.len > 0 ? gtm_json_parse(r.body.data, r.body.len, NULL) : NULL;
    gtm_buf_fini(&r.body);
    return came ? r.status : 0;
}

int ctl_send(struct ctl *ctl, const char *method, char *path, struct ctl_sending *sending,
             struct gtm_json **ret_json)
{
    return request(ctl, method, path, NULL, sending, ret_json);
}

int ctl_post(struct ctl *ctl, char *path, struct gtm_json *body, struct gtm_json **ret_json)
{
    char *text = gtm_json_take(body);

    if (text == NULL) {
        gtm_free(path);
        path = NULL;
    }
    int rc = ctl_request(ctl, "POST", path, text, ret_json);
    gtm_free(text);
    return rc;
}

int ctl_post_change(struct ctl *ctl, char *path, struct gtm_json *body, bool dry_run,
                    struct gtm_json **ret_json)
{
    return ctl_post(ctl, ctl_query(path, "dryRun", dry_run ? "true" : "false"), body, ret_json);
}

int ctl_get(struct ctl *ctl, char *path, struct gtm_json **ret_json)
{
    return ctl_request(ctl, "GET", path, NULL, ret_json);
}

int ctl_get_buf(struct ctl *ctl, char *path, struct gtm_buf *out)
{
    struct reply r = {0};
    int rc = exchange(ctl, "GET", path, NULL, &r);

    if (rc == CTL_OK && r.body.len > 0)
        gtm_buf_add(out, r.body.data, r.body.len);
    gtm_buf_fini(&r.body);
    if (rc == CTL_OK && out->failed)
        rc = ctl_out_of_memory();
    return rc;
}
