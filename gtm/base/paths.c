/* SPDX-License-Identifier: Apache-2.0
 *
 * See paths.h.
 */
#include "gtm/base/paths.h"

#include "gtm/base/http_files.h"
#include "gtm/base/http_int.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/tls.h"
#include "gtm/reach/reach.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define TCP         "tcp://"
#define MYSQL       "mysql://"
#define TRY_MS      6000L /* TCP, TLS and a request at 300 ms, with several packets lost */
#define AGAIN_MS    3000u /* after a failure */
#define FAILURES    3u
#define AT_ONCE_MAX 64u

struct target {
    struct gtm_path path;
    struct gtm_paths *paths;
    CURL *easy; /* of the try that is under way */
    bool wanted, only_certificate, logs_in;
    bool lingers; /* `socket` is open, so that the server can turn the login down */
    int socket;
    unsigned every_ms;
    uint64_t began_ms, next_ms, failing_ms;
    char error[CURL_ERROR_SIZE];
};

struct gtm_paths {
    const struct gtm_clock *clock;
    struct http__pool *pool;
    struct http__files *files;
    bool has_ca;
    struct gtm_map *targets; /* by URL */
};

static void end_try(struct target *t)
{
    if (t->lingers)
        close(t->socket);
    t->lingers = false;
    if (!t->easy)
        return;
    http__pool_remove(t->paths->pool, t->easy);
    curl_easy_cleanup(t->easy);
    t->easy = NULL;
}

static void free_target(void *t)
{
    end_try(t);
    gtm_free(t);
}

/* curl's texts for these hold the time that it took. */
static const char *cause_of(const struct target *t, CURLcode code)
{
    long error = 0;
    curl_easy_getinfo(t->easy, CURLINFO_OS_ERRNO, &error);
    if (code == CURLE_OPERATION_TIMEDOUT)
        return strerror(ETIMEDOUT);
    if (code == CURLE_COULDNT_CONNECT)
        return error ? strerror((int)error) : curl_easy_strerror(code);
    return t->error[0] ? t->error : curl_easy_strerror(code);
}

static void take_result(struct target *t, CURLcode code)
{
    struct gtm_path *path = &t->path;
    uint64_t now_ms = gtm_mono_ms(t->paths->clock);
    bool failed = !t->only_certificate && code != CURLE_OK && code != CURLE_OUT_OF_MEMORY &&
                  code != CURLE_URL_MALFORMAT;
    if (!path->failures)
        t->failing_ms = t->began_ms;
    path->works = code == CURLE_OK;
    path->failures = failed ? path->failures + 1 : 0;
    path->broken = path->failures >= FAILURES && now_ms - t->failing_ms >= GTM_PATHS_BROKEN_MS;
    snprintf(path->why, sizeof(path->why), "%.127s", failed ? cause_of(t, code) : "");
    bool unseen = t->only_certificate && !path->expires_ms;
    t->next_ms = t->began_ms + (failed ? AGAIN_MS : unseen ? GTM_PATHS_EVERY_MS : t->every_ms);
    curl_socket_t fd = CURL_SOCKET_BAD;
    if (t->logs_in && code == CURLE_OK)
        curl_easy_getinfo(t->easy, CURLINFO_ACTIVESOCKET, &fd);
    int kept =
        fd != CURL_SOCKET_BAD && gtm_reach_send_login(fd) ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    end_try(t);
    t->socket = kept;
    t->lingers = kept >= 0;
}

static void after_curl(void *arg)
{
    const struct gtm_paths *paths = arg;
    struct target *t;
    CURLcode code;
    for (CURL *easy; (easy = http__pool_ended(paths->pool, &code));)
        if (curl_easy_getinfo(easy, CURLINFO_PRIVATE, (char **)&t) == CURLE_OK)
            take_result(t, code);
}

/* The root is left out: it is a file of this host, which is checked by itself. */
static int on_connected(void *arg, char *server, char *local, int server_port, int local_port)
{
    (void)server, (void)local, (void)server_port, (void)local_port;
    struct target *t = arg;
    struct curl_tlssessioninfo *tls = NULL;
    if (curl_easy_getinfo(t->easy, CURLINFO_TLS_SSL_PTR, &tls) != CURLE_OK ||
        tls->backend != CURLSSLBACKEND_OPENSSL || !tls->internals)
        return CURL_PREREQFUNC_OK;
    STACK_OF(X509) *chain = SSL_get0_verified_chain(tls->internals);
    int count = sk_X509_num(chain);
    for (int i = 0; i < count - (count > 1); i++) {
        int64_t ms = gtm_tls_cert_expires_ms(sk_X509_value(chain, i));
        if (i == 0 || ms < t->path.expires_ms)
            t->path.expires_ms = ms;
    }
    return CURL_PREREQFUNC_OK;
}

/* The server's certificate comes before the server can refuse this client's. */
static int on_certificate(X509_STORE_CTX *store, void *arg)
{
    struct target *t = arg;
    t->path.expires_ms = gtm_tls_cert_expires_ms(X509_STORE_CTX_get0_cert(store));
    return 1;
}

static CURLcode on_context(CURL *easy, void *ctx, void *arg)
{
    (void)easy;
    SSL_CTX_set_cert_verify_callback(ctx, on_certificate, arg);
    return CURLE_OK;
}

static size_t discard(char *data, size_t size, size_t count, void *arg)
{
    (void)data, (void)arg;
    return size * count;
}

static void begin_try(struct target *t, const char *url)
{
    const struct gtm_paths *paths = t->paths;
    char whole[GTM_PATH_URL_BYTES + 16];
    end_try(t);
    t->logs_in = strncmp(url, MYSQL, strlen(MYSQL)) == 0;
    bool tcp = t->logs_in || strncmp(url, TCP, strlen(TCP)) == 0;
    size_t len = strlen(url);
    if (tcp)
        snprintf(whole, sizeof(whole), "http://%s", url + strlen(t->logs_in ? MYSQL : TCP));
    else
        snprintf(whole, sizeof(whole), "%.*s/version", (int)len - (len && url[len - 1] == '/'),
                 url);
    CURL *easy = curl_easy_init();
    if (!easy)
        return;
    curl_easy_setopt(easy, CURLOPT_PRIVATE, t);
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L); /* no waiting for a resolver's thread */
    curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, (long)tcp);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, TRY_MS);
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    curl_easy_setopt(easy, CURLOPT_FORBID_REUSE, (long)!t->logs_in); /* it would close it at once */
    curl_easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L); /* resuming shows no certificate */
    curl_easy_setopt(easy, CURLOPT_DNS_CACHE_TIMEOUT, 0L);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, t->error);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, discard);
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, on_connected);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, t);
    if (t->only_certificate) {
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
        curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, on_context);
        curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, t);
    }
    if (paths->has_ca) {
        curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
        curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    }
    t->began_ms = gtm_mono_ms(paths->clock);
    if (curl_easy_setopt(easy, CURLOPT_URL, whole) == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_PROXY, "") == CURLE_OK &&
        (tcp || !paths->files || http__files_use(paths->files, easy)) &&
        http__pool_add(paths->pool, easy) == GTM_OK)
        t->easy = easy;
    else
        curl_easy_cleanup(easy);
}

static void want(struct gtm_paths *paths, const char *url, unsigned every_ms, bool only_certificate)
{
    if (!paths)
        return;
    struct target *t = gtm_map_get(paths->targets, url);
    if (!t) {
        t = gtm_map_put_new(paths->targets, url, sizeof(*t));
        if (!t)
            return;
        t->paths = paths;
        t->only_certificate = only_certificate;
        t->next_ms = gtm_mono_ms(paths->clock) +
                     (every_ms > GTM_PATHS_EVERY_MS && !only_certificate ? every_ms : 0);
    }
    if (t->began_ms && t->began_ms + every_ms < t->next_ms)
        t->next_ms = t->began_ms + every_ms;
    t->wanted = true;
    t->every_ms = every_ms;
}

void gtm_paths_want(struct gtm_paths *paths, const char *url, unsigned every_ms)
{
    want(paths, url, every_ms, false);
}

void gtm_paths_want_certificate(struct gtm_paths *paths, const char *url, unsigned every_ms)
{
    want(paths, url, every_ms, true);
}

/* With more paths than can be tried at once, each must still get its turn. */
static bool try_longest_due(const struct gtm_paths *paths)
{
    struct target *first = NULL;
    const char *url, *first_url = NULL;
    void *value;
    for (size_t it = 0; gtm_map_next(paths->targets, &it, &url, &value);) {
        struct target *t = value;
        if (!t->easy && (!first || t->next_ms < first->next_ms)) {
            first = t;
            first_url = url;
        }
    }
    if (!first || first->next_ms > gtm_mono_ms(paths->clock))
        return false;
    begin_try(first, first_url);
    return first->easy != NULL;
}

void gtm_paths_round(struct gtm_paths *paths)
{
    const char *url;
    void *value;
    if (!paths)
        return;
    for (size_t it = 0; gtm_map_next(paths->targets, &it, &url, &value);) {
        struct target *t = value;
        if (t->wanted)
            t->wanted = false;
        else
            free_target(gtm_map_remove(paths->targets, url));
    }
    while (http__pool_count(paths->pool) < AT_ONCE_MAX && try_longest_due(paths))
        ;
}

const struct gtm_path *gtm_paths_get(const struct gtm_paths *paths, const char *url)
{
    static const struct gtm_path unknown;
    const struct target *t = paths ? gtm_map_get(paths->targets, url) : NULL;
    return t ? &t->path : &unknown;
}

const char *gtm_path_hint(const char *why)
{
    if (strstr(why, "resolve"))
        return "correct the host name, or the DNS resolver of the host that connects";
    if (strstr(why, "certificate") || strstr(why, "SSL") || strstr(why, "was expected"))
        return "check the certificates of both ends: each must be valid, come from a CA that the "
               "other trusts, and name its owner";
    if (strstr(why, "refused") || strstr(why, "connect to server"))
        return "check that the address is right, that the service listens there, and that no "
               "firewall rejects the connection";
    return "check the address, and the firewalls and routes between the two hosts";
}

struct gtm_paths *gtm_paths_new(struct gtm_loop *loop, const struct gtm_clock *clock,
                                const struct gtm_http_tls *tls)
{
    struct gtm_paths *paths = gtm_calloc(1, sizeof(*paths));
    if (!paths || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        gtm_free(paths);
        return NULL;
    }
    bool has_files = tls && (tls->ca || tls->cert);
    paths->clock = clock;
    paths->has_ca = tls && tls->ca;
    paths->targets = gtm_map_new();
    paths->pool = http__pool_new(loop, AT_ONCE_MAX, after_curl, paths);
    paths->files = has_files ? http__files_get(tls->ca, tls->cert, tls->key) : NULL;
    if (paths->targets && paths->pool && (paths->files || !has_files))
        return paths;
    gtm_paths_free(paths);
    return NULL;
}

void gtm_paths_free(struct gtm_paths *paths)
{
    if (!paths)
        return;
    gtm_map_free(paths->targets, free_target);
    http__pool_free(paths->pool);
    http__files_put(paths->files);
    gtm_free(paths);
    curl_global_cleanup();
}
