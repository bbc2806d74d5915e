/* SPDX-License-Identifier: Apache-2.0
 *
 * What proxies ask an agent at agent.listen: /primary and /replica, answered by the status, 200 or
 * 503, with the evidence as text. The paths are those that Patroni's users have in their proxies.
 */
#include "gtm/daemon/agent_checks.h"

#include "gtm/api/httpd/httpd.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"

#include <event2/buffer.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BODY_BYTES_MAX 1024

struct gtmd_checks {
    struct gtm_listener *listener;
    struct repl_agent *agent;
    const struct gtm_node *node;
    struct gtm_api_target target; /* of the present request */
};

/* A time, or bytes as PostgreSQL writes them. */
static bool parse_lag(const char *text, struct repl_lag_bound *ret)
{
    static const char *const units[] = {"", "kB", "MB", "GB"};
    size_t digits = text ? strspn(text, "0123456789") : 0;
    *ret = (struct repl_lag_bound){UINT64_MAX, UINT64_MAX};
    for (unsigned i = 0; digits && digits <= 10 && i < sizeof(units) / sizeof(units[0]); i++)
        if (strcasecmp(text + digits, units[i]) == 0) {
            ret->bytes = strtoull(text, NULL, 10) << (10 * i);
            return true;
        }
    return !text || gtm_duration_parse(text, &ret->ms) == GTM_OK;
}

static bool counts_transactions(const struct gtm_node *node,
                                const struct repl_serve_query *question)
{
    for (size_t i = 0; i < node->members_count; i++) {
        const struct gtm_node_member *m = &node->members[i];
        enum repl_kind kind = repl_kind_find(gtm_group_driver_words[m->driver]);
        if ((!question->group || strcmp(question->group, m->group) == 0) &&
            (!question->member || strcmp(question->member, m->member) == 0) && kind != REPL_KINDS &&
            repl_kind_traits[kind].counts_txns)
            return true;
    }
    return false;
}

static int judge(struct gtmd_checks *checks, const char *uri, char out[REPL_TEXT_BYTES])
{
    static const struct gtm_api_route routes[] = {
        {.path = "/primary", .query = "group member"},
        {.path = "/replica", .query = "group member lag"}};
    const struct gtm_api_params *query = &checks->target.query;
    struct gtm_api_match match;
    struct gtm_error err = {0};
    int rc = gtm_api_match(routes, 2, GTM_API_GET, uri, &checks->target, &match, &err);
    struct repl_serve_query question = {.group = gtm_api_params_get(query, "group"),
                                        .member = gtm_api_params_get(query, "member"),
                                        .writes = match.route == &routes[0]};
    if (rc || !match.route || gtm_api_query_unknown(match.route, query) ||
        !parse_lag(gtm_api_params_get(query, "lag"), &question.lag)) {
        snprintf(out, REPL_TEXT_BYTES,
                 "ask for /primary, /replica, /replica?lag=5s or /replica?lag=16MB; where this "
                 "host has several members, add group= or member=");
        return rc || match.route ? 400 : 404;
    }
    if (question.lag.bytes != UINT64_MAX && counts_transactions(checks->node, &question)) {
        snprintf(out, REPL_TEXT_BYTES,
                 "the lag of MySQL and MariaDB is not known in bytes: ask for a time, as in "
                 "/replica?lag=5s");
        return 400;
    }
    rc = repl_agent_serves(checks->agent, &question, out);
    return rc == GTM_OK ? 200 : rc == GTM_ESTATE ? 503 : rc == GTM_ENOTFOUND ? 404 : 400;
}

static void on_request(struct evhttp_request *http, void *arg)
{
    enum evhttp_cmd_type method = evhttp_request_get_command(http);
    const char *uri = evhttp_request_get_uri(http);
    struct evkeyvalq *headers = evhttp_request_get_output_headers(http);
    char text[REPL_TEXT_BYTES] = "ask with GET, HEAD or OPTIONS";
    bool asks = method & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_OPTIONS);
    int status = asks ? judge(arg, uri ? uri : "", text) : 405;
    evhttp_add_header(headers, "Content-Type", "text/plain; charset=utf-8");
    evhttp_add_header(headers, "Cache-Control", "no-store");
    if (!asks)
        evhttp_add_header(headers, "Allow", "GET, HEAD, OPTIONS");
    if (method != EVHTTP_REQ_HEAD)
        evbuffer_add_printf(evhttp_request_get_output_buffer(http), "%s\n", text);
    evhttp_send_reply(http, status, NULL, NULL);
}

struct gtmd_checks *gtmd_checks_new(const struct repl_agent_opts *opts, struct repl_agent *agent,
                                    struct gtm_error *err)
{
    struct gtmd_checks *checks = gtm_calloc(1, sizeof(*checks));
    if (!checks) {
        gtm_error_nomem(err);
        return NULL;
    }
    const struct gtm_listener_opts how = {.loop = opts->loop,
                                          .clock = opts->clock,
                                          .connections_max = GTM_API_CONNECTIONS_MAX,
                                          .per_address_max = GTM_API_PER_ADDRESS_MAX,
                                          .idle_ms = GTM_API_IDLE_MS,
                                          .io_timeout_s = GTM_API_TIMEOUT_S,
                                          .header_max = (size_t)GTM_API_HEADER_MAX,
                                          .body_max = BODY_BYTES_MAX,
                                          .request = on_request,
                                          .arg = checks};
    int fd = gtm_listener_socket(&opts->node->agent_listen, "agent.listen", err);
    checks->agent = agent;
    checks->node = opts->node;
    checks->listener = fd < 0 ? NULL : gtm_listener_new(&how, fd, NULL, err);
    if (checks->listener)
        return checks;
    gtm_free(checks);
    return NULL;
}

void gtmd_checks_free(struct gtmd_checks *checks)
{
    if (checks)
        gtm_listener_free(checks->listener);
    gtm_free(checks);
}
