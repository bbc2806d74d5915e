/* SPDX-License-Identifier: Apache-2.0
 *
 * The client: its options, its connections, its end. See etcdc.h.
 */
#include "gtm/etcdc/call_int.h"

#include "gtm/base/mem.h"

#include <string.h>

#define CONNECT_MS    2000u /* TCP and TLS at 300 ms, with the first packet lost */
#define CALL_MS       2000u
#define CALL_MS_MAX   600000u
#define CONNECTIONS   8u
#define STREAMS       256u
#define URL_BYTES_MAX 1024u

/* The length without slashes at the end, since paths are put behind it; 0 if it is no URL. */
static size_t url_length(const char *url)
{
    const char *host = !url                               ? NULL
                       : strncmp(url, "http://", 7) == 0  ? url + 7
                       : strncmp(url, "https://", 8) == 0 ? url + 8
                                                          : NULL;
    size_t len = host ? strlen(url) : 0;
    while (len > 0 && url[len - 1] == '/')
        len--;
    if (!host || host >= url + len || len > URL_BYTES_MAX ||
        strcspn(host, "/?#@ \t\r\n") < (size_t)(url + len - host))
        return 0;
    return len;
}

/* Takes url. */
static void put_endpoint(struct etcdc *client, size_t place, char *url)
{
    gtm_free(client->endpoints[place].url);
    client->endpoints[place] =
        (struct etcdc__endpoint){.url = url, .greeting = {.client = client, .endpoint = place}};
    if (place >= client->endpoints_count)
        client->endpoints_count = place + 1;
}

static int copy_urls(struct etcdc *client, const struct etcdc_opts *opts, struct gtm_error *err)
{
    client->endpoints = gtm_calloc(ETCDC_ENDPOINTS_MAX, sizeof(*client->endpoints));
    if (!client->endpoints)
        return gtm_error_nomem(err);
    for (size_t i = 0; i < opts->endpoints_count; i++) {
        const char *url = opts->endpoints[i];
        size_t len = url_length(url);
        if (len == 0)
            return gtm_error_set(err, GTM_EINVAL,
                                 "endpoint %s: write it as http://HOST:PORT or https://HOST:PORT",
                                 !url               ? "(none)"
                                 : strchr(url, '@') ? "with a login"
                                                    : url);
        char *own = gtm_strndup(url, len);
        if (!own)
            return gtm_error_nomem(err);
        put_endpoint(client, i, own);
    }
    return GTM_OK;
}

static size_t find_url(const struct etcdc *client, const char *url)
{
    size_t len = url_length(url);
    for (size_t i = 0; i < client->endpoints_count; i++)
        if (strlen(client->endpoints[i].url) == len && !memcmp(client->endpoints[i].url, url, len))
            return i;
    return ETCDC__NOWHERE;
}

static bool is_in_use(const struct etcdc *client, size_t place)
{
    const struct etcdc__endpoint *e = &client->endpoints[place];
    for (const struct etcdc__call *call = client->calls; call; call = call->next)
        for (const struct etcdc__try *try = call->tries; try; try = try->next)
            if (try->endpoint == place)
                return true;
    return !e->retired || e->greeted == ETCDC__GREETING || e->poll || e->probing;
}

/* A place that was never used, or else a retired one. `taken` has a bit for each place. */
static size_t free_place(const struct etcdc *client, uint32_t taken)
{
    for (size_t n = 0; n < ETCDC_ENDPOINTS_MAX; n++) {
        size_t i = (client->endpoints_count + n) % ETCDC_ENDPOINTS_MAX;
        if (!(taken >> i & 1) && (i >= client->endpoints_count || !is_in_use(client, i)))
            return i;
    }
    return ETCDC__NOWHERE;
}

int etcdc_set_endpoints(struct etcdc *client, const char *const *urls, size_t count)
{
    char *added[ETCDC_ENDPOINTS_MAX] = {0}; /* by place */
    uint32_t wanted = 0;
    int code = count < 1 || count > ETCDC_ENDPOINTS_MAX ? ETCDC_E_ARG : ETCDC_OK;
    for (size_t i = 0, place; code == ETCDC_OK && i < count; i++)
        if (url_length(urls[i]) == 0)
            code = ETCDC_E_ARG;
        else if ((place = find_url(client, urls[i])) != ETCDC__NOWHERE)
            wanted |= 1u << place;
    for (size_t i = 0; code == ETCDC_OK && i < count; i++) {
        size_t place = free_place(client, wanted);
        if (find_url(client, urls[i]) != ETCDC__NOWHERE)
            continue;
        if (place == ETCDC__NOWHERE)
            code = ETCDC_E_TOO_MANY;
        else if (!(added[place] = gtm_strndup(urls[i], url_length(urls[i]))))
            code = ETCDC_E_NOMEM;
        else
            wanted |= 1u << place;
    }
    for (size_t i = 0; i < ETCDC_ENDPOINTS_MAX; i++)
        if (code != ETCDC_OK)
            gtm_free(added[i]);
        else if (added[i])
            put_endpoint(client, i, added[i]);
        else
            client->endpoints[i].retired = !(wanted >> i & 1);
    for (struct etcdc__leftover *l = client->leftovers; code == ETCDC_OK && l; l = l->next)
        if (l->endpoints_changed)
            l->endpoints_changed(l, client);
    return code;
}

static int copy_options(struct etcdc *client, const struct etcdc_opts *opts, struct gtm_error *err)
{
    client->loop = opts->loop;
    client->clock = opts->clock ? opts->clock : gtm_clock_system();
    client->lookout = gtm_timer_new(client->loop, etcdc__lookout, client);
    client->connect_ms = opts->connect_ms ? opts->connect_ms : CONNECT_MS;
    client->call_ms = opts->call_ms ? opts->call_ms : CALL_MS;
    client->call_ms = client->call_ms < CALL_MS_MAX ? client->call_ms : CALL_MS_MAX;
    client->cluster_id = opts->cluster_id;
    client->files_later = opts->files_later;
    client->patient_ms = opts->patient_ms;
    if (opts->seed)
        gtm_rand_seed(&client->rand, opts->seed);
    else
        gtm_rand_seed_os(&client->rand);
    if (!client->lookout || !gtm_strdup_optional(&client->ca, opts->ca) ||
        !gtm_strdup_optional(&client->cert, opts->cert) ||
        !gtm_strdup_optional(&client->key, opts->key) ||
        !gtm_strdup_optional(&client->user, opts->user) ||
        !gtm_strdup_optional(&client->password_file, opts->password_file))
        return gtm_error_nomem(err);
    return copy_urls(client, opts, err);
}

static int open_http(struct etcdc *client, unsigned connections, struct gtm_error *err)
{
    struct gtm_http_opts opts = {.loop = client->loop,
                                 .tls = {.ca = client->ca,
                                         .cert = client->cert,
                                         .key = client->key,
                                         .later = client->files_later},
                                 .connections = !connections            ? CONNECTIONS
                                                : connections < STREAMS ? connections
                                                                        : STREAMS,
                                 .connect_ms = client->connect_ms};
    client->http = gtm_http_new(&opts, err);
    if (!client->http)
        return GTM_EINVAL;
    opts.connections = STREAMS;
    client->streams = gtm_http_new(&opts, err);
    return client->streams ? GTM_OK : GTM_EINVAL;
}

struct etcdc *etcdc_new(const struct etcdc_opts *opts, struct gtm_error *err)
{
    if (!opts->loop || !opts->endpoints || opts->endpoints_count < 1 ||
        opts->endpoints_count > ETCDC_ENDPOINTS_MAX) {
        gtm_error_set(err, GTM_EINVAL, "etcd needs a loop and 1 to %d endpoints",
                      ETCDC_ENDPOINTS_MAX);
        return NULL;
    }
    struct etcdc *client = gtm_calloc(1, sizeof(*client));
    if (!client) {
        gtm_error_nomem(err);
        return NULL;
    }
    if (copy_options(client, opts, err) != GTM_OK ||
        open_http(client, opts->connections, err) != GTM_OK) {
        etcdc_free(client);
        return NULL;
    }
    return client;
}

struct etcdc *etcdc__clone(const struct etcdc *client, struct gtm_loop *loop, unsigned call_ms,
                           struct gtm_error *err)
{
    const char *urls[ETCDC_ENDPOINTS_MAX];
    size_t count = etcdc__urls(client, urls);
    struct etcdc_opts opts = {.loop = loop,
                              .clock = client->clock,
                              .endpoints = urls,
                              .endpoints_count = count,
                              .ca = client->ca,
                              .cert = client->cert,
                              .key = client->key,
                              .user = client->user,
                              .password_file = client->password_file,
                              .connect_ms = client->connect_ms,
                              .call_ms = call_ms ? call_ms : client->call_ms,
                              .cluster_id = client->cluster_id,
                              .patient_ms = client->patient_ms,
                              .files_later = true}; /* it waits for them, as client does */
    struct etcdc *clone = etcdc_new(&opts, err);
    if (!clone)
        return NULL;
    if (client->token) /* a password costs the server dearly; without memory it asks */
        clone->token = gtm_strdup(client->token);
    for (size_t i = 0; i < count; i++)
        clone->endpoints[i].rtt_us = client->endpoints[etcdc__place(client, i)].rtt_us;
    clone->relapses = client->relapses;
    clone->relapsed_ns = client->relapsed_ns;
    return clone;
}

void etcdc_free(struct etcdc *client)
{
    if (!client)
        return;
    while (client->calls)
        etcdc__call_drop(client->calls);
    etcdc__leftovers_drop(client);
    gtm_timer_free(client->lookout);
    gtm_http_free(client->streams);
    gtm_http_free(client->http);
    etcdc__token_drop(client);
    for (size_t i = 0; i < client->endpoints_count; i++)
        gtm_free(client->endpoints[i].url);
    gtm_free(client->endpoints);
    gtm_free(client->ca);
    gtm_free(client->cert);
    gtm_free(client->key);
    gtm_free(client->user);
    gtm_free(client->password_file);
    gtm_free(client);
}

void etcdc_counters(const struct etcdc *client, struct etcdc_counters *ret)
{
    *ret = client->counters;
}
