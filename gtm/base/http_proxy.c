/* SPDX-License-Identifier: Apache-2.0
 *
 * See http_proxy.h. The settings lie in fixed buffers, so that a reload cannot fail at them.
 */
#include "gtm/base/http_proxy.h"

#include "gtm/base/http_int.h"
#include "gtm/base/http_login.h"
#include "gtm/base/mem.h"
#include "gtm/base/url.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

/* No proxy can reach these for us: this host, the services of its Kubernetes cluster, and AWS's
 * credential addresses. Those are listed singly, since many programs know no networks here. */
#define ALWAYS_DIRECT                              \
    "localhost,127.0.0.1,::1,.svc,.cluster.local," \
    "169.254.169.254,169.254.170.2,169.254.170.23,fd00:ec2::23,fd00:ec2::254"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    char url[PATH_MAX], user[PATH_MAX], password_file[PATH_MAX], ca[PATH_MAX];
    char except[sizeof(ALWAYS_DIRECT) + GTM_PROXY_EXCEPT_BYTES];
} current;

static void keep(char out[PATH_MAX], const char *text)
{
    snprintf(out, PATH_MAX, "%s", text ? text : "");
}

void gtm_proxy_set(const struct gtm_proxy *proxy)
{
    pthread_mutex_lock(&lock);
    keep(current.url, proxy->url);
    keep(current.user, proxy->user);
    keep(current.password_file, proxy->password_file);
    keep(current.ca, proxy->ca);
    keep(current.except, ALWAYS_DIRECT);
    for (size_t i = 0; i < proxy->except_count; i++) {
        size_t len = strlen(current.except);
        snprintf(current.except + len, sizeof(current.except) - len, ",%s", proxy->except[i]);
    }
    pthread_mutex_unlock(&lock);
}

/* A new text; under the lock. Without a readable password the request is still tried, and the
 * proxy's refusal points to the file. */
static char *url_with_login(void)
{
    struct gtm_error err = {0};
    struct gtm_buf url = {0};
    char *password =
        current.password_file[0] ? gtm_http_password_read(current.password_file, &err) : NULL;
    const char *host = strstr(current.url, "://") + 3;
    gtm_buf_add(&url, current.url, (size_t)(host - current.url));
    if (password) {
        gtm_url_escape(&url, current.user);
        gtm_buf_addc(&url, ':');
        gtm_url_escape(&url, password);
        gtm_buf_addc(&url, '@');
    }
    gtm_buf_adds(&url, host);
    gtm_http_secret_free(password);
    char *text = gtm_buf_take(&url);
    gtm_buf_fini(&url);
    return text;
}

bool gtm_proxy_environment(char *ret[GTM_PROXY_VARIABLES])
{
    static const char *const names[GTM_PROXY_VARIABLES] = {
        "NO_PROXY", "no_proxy", "HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"};
    pthread_mutex_lock(&lock);
    char *url = current.url[0] ? url_with_login() : NULL;
    bool whole = url || !current.url[0];
    for (size_t i = 0; url && whole && i < GTM_PROXY_VARIABLES; i++) {
        ret[i] = gtm_asprintf("%s=%s", names[i], i < 2 ? current.except : url);
        whole = ret[i] != NULL;
    }
    pthread_mutex_unlock(&lock);
    gtm_http_secret_free(url);
    return whole;
}

bool http__proxy_use(CURL *easy, const char *url, bool own_ca, bool *ret_used)
{
    pthread_mutex_lock(&lock);
    *ret_used = current.url[0] && !gtm_url_matches(url, current.except);
    char *proxy = *ret_used ? url_with_login() : NULL;
    bool ok = proxy && curl_easy_setopt(easy, CURLOPT_PROXY, proxy) == CURLE_OK &&
              curl_easy_setopt(easy, CURLOPT_NOPROXY, "") == CURLE_OK; /* not the environment's */
    if (ok && current.ca[0]) /* the system's folder of certificates stays trusted */
        ok = curl_easy_setopt(easy, CURLOPT_PROXY_CAINFO, current.ca) == CURLE_OK &&
             (own_ca || curl_easy_setopt(easy, CURLOPT_CAINFO, current.ca) == CURLE_OK);
    pthread_mutex_unlock(&lock);
    gtm_http_secret_free(proxy);
    return ok || !*ret_used;
}

bool http__proxy_refused(CURL *easy, struct gtm_error *err)
{
    long tunnel = 0, status = 0;
    curl_easy_getinfo(easy, CURLINFO_HTTP_CONNECTCODE, &tunnel);
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    if (tunnel == 407 || tunnel == 401 || status == 407)
        gtm_error_set(err, GTM_EDENIED,
                      "the proxy refuses the login: check proxy.user, and that the file of "
                      "proxy.password is right and readable");
    else if (tunnel >= 300)
        gtm_error_set(err, tunnel == 403 ? GTM_EDENIED : GTM_EUNREACHABLE,
                      "the proxy %s the server (HTTP %ld): check the proxy's rules, or list the "
                      "server in proxy.except",
                      tunnel == 403 ? "forbids" : "does not reach", tunnel);
    return tunnel >= 300 || status == 407;
}
