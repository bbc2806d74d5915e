/* SPDX-License-Identifier: Apache-2.0
 *
 * The provider `kubernetes`: the way to the API server, and the beginning and end of a call.
 *
 * The way is the first of: `url` of the fleet's provider, the node file's section, the pod that
 * gtmd runs in. The last two lead to the node's own region only, and what proves who the node is
 * never goes to an address that the intent gives.
 */
#include "gtm/base/fs.h"
#include "gtm/base/http_login.h"
#include "gtm/base/mem.h"
#include "gtm/providers/kubernetes/kubernetes_int.h"

#include <stdlib.h>
#include <string.h>

#define LOOK_MS         1000
#define CONNECT_MS      4000
#define SERVICE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount"

static const struct kube_resource deployments = {"apps", "v1", "deployments", "Deployment"},
                                  stateful_sets = {"apps", "v1", "statefulsets", "StatefulSet"};

/* --- a call --- */

static void stop(struct gtm_act *act)
{
    struct kube *k = (struct kube *)act;
    gtm_http_cancel(k->request);
    k->request = NULL;
    gtm_http_secret_free(k->authorization);
    k->authorization = NULL;
    gtm_kube_forget(k);
}

static void on_namespace(struct gtm_act *act, const char *text)
{
    struct kube *k = (struct kube *)act;
    if (!gtm_kubernetes_name_ok(text)) {
        gtm_act_fail(act, GTM_EINVAL, 0, "%s names no namespace; give the provider a 'namespace'",
                     k->namespace_file);
        return;
    }
    gtm_utf8_format(k->namespace, sizeof(k->namespace), "%s", text);
    gtm_kube_steps(k);
}

static void on_token(struct gtm_act *act, const char *token)
{
    struct kube *k = (struct kube *)act;
    const char *c = token;
    while (*c > ' ' && *c <= '~')
        c++;
    if (*c)
        gtm_act_fail(act, GTM_EDENIED, 0,
                     "%s is no token: it must hold one word, as `kubectl create token` prints it",
                     k->token_file);
    else if (!(k->authorization = gtm_asprintf("Authorization: Bearer %s", token)))
        gtm_act_fail(act, GTM_ENOMEM, 0, "out of memory");
    else if (!k->namespace[0])
        gtm_act_read_secret(act, k->namespace_file, on_namespace);
    else
        gtm_kube_steps(k);
}

static int begin(struct kube *k, enum kube_mode mode, bool thorough,
                 const struct gtm_act_order *order, gtm_act_done_fn *done, void *arg)
{
    int rc = gtm_act_begin(&k->act, done, arg);
    if (rc != GTM_OK)
        return rc;
    k->mode = mode;
    k->thorough = thorough;
    k->conflicts = 0;
    k->floor = mode == KUBE_ORDER ? order->floor : 0;
    k->warm = mode == KUBE_ORDER && order->warm > 0 ? order->warm : 0;
    gtm_utf8_format(k->why, sizeof(k->why), "%s", order && order->why ? order->why : "");
    if (k->floor < 0 || k->floor > GTM_KUBE_REPLICAS_MAX || k->warm > GTM_KUBE_REPLICAS_MAX)
        gtm_act_fail(&k->act, GTM_EINVAL, 0, "the request has no count that Kubernetes could take");
    else if (k->token_file) /* the kubelet renews it */
        gtm_act_read_secret(&k->act, k->token_file, on_token);
    else
        gtm_kube_steps(k);
    return GTM_OK;
}

static int look(struct gtm_provider *provider, bool ceilings, gtm_act_done_fn *done, void *arg)
{
    return begin((struct kube *)provider, KUBE_LOOK, ceilings, NULL, done, arg);
}

static int check(struct gtm_provider *provider, gtm_act_done_fn *done, void *arg)
{
    return begin((struct kube *)provider, KUBE_CHECK, true, NULL, done, arg);
}

static int order(struct gtm_provider *provider, const struct gtm_act_order *order,
                 gtm_act_done_fn *done, void *arg)
{
    return begin((struct kube *)provider, order->release ? KUBE_RELEASE : KUBE_ORDER, false, order,
                 done, arg);
}

static void kube_close(struct gtm_provider *provider)
{
    struct kube *k = (struct kube *)provider;
    stop(&k->act);
    gtm_http_free(k->http);
    gtm_free(k->url);
    gtm_free(k->token_file);
    gtm_free(k->namespace_file);
    gtm_act_fini(&k->act);
    gtm_free(k);
}

/* --- the way --- */

static const char *setting(const struct kube *k, const char *key, const char *fallback)
{
    return gtm_json_str(k->act.settings, key, fallback);
}

/* `token` and `ca` of the provider stand before those of the way. */
static int take_way(struct kube *k, const struct gtm_node_kubernetes *way, const char *source,
                    struct gtm_error *err)
{
    const char *token = setting(k, "token", way->token_file);
    bool cert = !setting(k, "token", NULL); /* the server would prefer it to the token */
    size_t len = strlen(way->url);
    while (way->url[len - 1] == '/')
        len--;
    k->source = source;
    k->url = gtm_strndup(way->url, len);
    k->token_file = token ? gtm_strdup(token) : NULL;
    if (!k->url || (token && !k->token_file))
        return gtm_error_nomem(err);
    if (strpbrk(k->url, "@?#")) /* it is shown in messages, and paths are put behind it */
        return gtm_error_set(err, GTM_EINVAL,
                             "the address of an API server has no user and no query; check %s",
                             source);
    k->http = gtm_http_new(&(struct gtm_http_opts){.loop = k->act.loop,
                                                   .tls = {.ca = setting(k, "ca", way->ca),
                                                           .cert = cert ? way->cert : NULL,
                                                           .key = cert ? way->key : NULL,
                                                           .later = true},
                                                   .connections = 1,
                                                   .connect_ms = CONNECT_MS,
                                                   /* a pod reaches its own cluster directly */
                                                   .proxy = !k->namespace_file,
                                                   /* a dead connection goes with its request */
                                                   .http1_only = true},
                           err);
    return k->http ? GTM_OK : GTM_ENOMEM;
}

static const char *from_environment(const char *name, const char *fallback)
{
    const char *value = getenv(name);
    return value && value[0] ? value : fallback;
}

static int take_pod(struct kube *k, const char *host, struct gtm_error *err)
{
    const char *dir = from_environment("GTM_SERVICE_ACCOUNT_DIR", SERVICE_ACCOUNT);
    struct gtm_node_kubernetes way = {
        .url = gtm_asprintf(strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s", host,
                            from_environment("KUBERNETES_SERVICE_PORT", "443")),
        .ca = gtm_fs_join(dir, "ca.crt"),
        .token_file = gtm_fs_join(dir, "token")};
    k->namespace_file = gtm_fs_join(dir, "namespace");
    int rc = way.url && way.ca && way.token_file && k->namespace_file
                 ? take_way(k, &way, "the service account of gtmd's pod", err)
                 : gtm_error_nomem(err);
    gtm_free(way.url);
    gtm_free(way.ca);
    gtm_free(way.token_file);
    return rc;
}

static int find_way(struct kube *k, const struct gtm_node *node, struct gtm_error *err)
{
    const char *url = setting(k, "url", NULL);
    const char *host = from_environment("KUBERNETES_SERVICE_HOST", NULL);
    if (url)
        return take_way(k, &(struct gtm_node_kubernetes){.url = (char *)url},
                        "'url', 'ca' and 'token' of the scaling target's provider", err);
    if (strcmp(node->region, k->act.region) != 0)
        return gtm_error_set(
            err, GTM_EUNREACHABLE,
            "node %s knows only the Kubernetes cluster of %s; run a node in %s, or "
            "give the provider 'in: {%s: {url, ca, token}}'",
            node->name, node->region, k->act.region, k->act.region);
    if (node->kubernetes.url)
        return take_way(k, &node->kubernetes, "'kubernetes' in the node file", err);
    if (host)
        return take_pod(k, host, err);
    return gtm_error_set(
        err, GTM_EUNREACHABLE,
        "node %s runs in no pod and knows no Kubernetes cluster; give %s a section "
        "'kubernetes: {url, ca, token}' and reload",
        node->name, node->path);
}

static int find_object(struct kube *k, struct gtm_error *err)
{
    bool stateful;
    const char *object = setting(k, "object", k->act.fleet);
    const char *name = gtm_kubernetes_object(object, &stateful);
    const char *namespace = setting(k, "namespace", k->namespace_file ? "" : "default");
    if (!name)
        return gtm_error_set(err, GTM_EINVAL,
                             "'%s' names no workload; give the provider an 'object' such as %s",
                             object, GTM_KUBERNETES_OBJECT_FORM);
    k->workload = stateful ? &stateful_sets : &deployments;
    gtm_utf8_format(k->name, sizeof(k->name), "%s", name);
    gtm_utf8_format(k->namespace, sizeof(k->namespace), "%s", namespace);
    return GTM_OK;
}

static int set_up(struct gtm_act *act, const struct gtm_provider_opts *opts, struct gtm_error *err)
{
    struct kube *k = (struct kube *)act;
    act->provider.look_ms = LOOK_MS;
    k->quota.replicas = GTM_ACT_UNKNOWN;
    int rc = find_way(k, opts->node, err);
    return rc == GTM_OK ? find_object(k, err) : rc;
}

const struct gtm_provider_type gtm_kubernetes_type = {.bytes = sizeof(struct kube),
                                                      .ops = {look, check, order, kube_close},
                                                      .stop = stop,
                                                      .set_up = set_up};
