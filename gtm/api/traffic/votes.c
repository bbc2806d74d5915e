/* SPDX-License-Identifier: Apache-2.0
 *
 * /health/votes: endpoints, with what each vantage region says of them. The loop's thread prints a
 * page's items, since they read the health engine and the history. See deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/model/unreached.h"
#include "gtm/traffic/verdicts/verdicts.h"

#include <arpa/inet.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define LIMIT_DEFAULT  200
#define LIMIT_MAX      1000
#define FEW_ENDPOINTS  30    /* with more, equal requests wait for a turn and share an answer */
#define CHECKS_SHOWN   16    /* of one endpoint */
#define VOTES_READ_MAX 20000 /* a page with dozens of vantages or monitors ends earlier */

struct page {
    uint64_t total, count;
    uint64_t next; /* 0: there is no more */
    struct gtm_buf head, items;
};

struct asking {
    size_t first, end; /* pools */
    bool only_unwell, with_history;
    struct gtm_api_page page;
};

/* --- an endpoint --- */

static struct gtm_json *vantages_json(const struct gtm_ballots *ballots)
{
    size_t count;
    const struct gtm_ballot_vantage *vantages = gtm_ballots_vantages(ballots, &count);
    struct gtm_json *list = gtm_json_array();
    for (size_t r = 0; r < count; r++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "region", vantages[r].region);
        gtm_json_add_num_if(one, "nodes", vantages[r].known, vantages[r].nodes);
        gtm_json_add_num_if(one, "fit", vantages[r].known, vantages[r].fit);
        gtm_json_add_text(one, "why", vantages[r].why);
    }
    return list;
}

/* "10.0.0.1:443, https /healthz every 1 s" */
static void add_check(struct gtm_json *list, const struct gtm_endpoint *endpoint,
                      enum gtm_family family, const struct gtm_monitor *monitor)
{
    char address[INET6_ADDRSTRLEN], port[8] = "", text[600];
    enum gtm_monitor_kind kind = monitor->kind;
    bool http = kind == GTM_MONITOR_HTTP || kind == GTM_MONITOR_HTTPS;
    bool has_port = monitor->port > 0 && kind != GTM_MONITOR_ICMP && kind != GTM_MONITOR_PUSH;
    bool brackets = has_port && family == GTM_FAMILY_V6 && !endpoint->resolved,
         in_ms = monitor->interval_ms < 1000;
    /* A query may hold a token, and says little. */
    int path_len = http && monitor->path ? (int)strcspn(monitor->path, "?") : 0;
    if (has_port)
        snprintf(port, sizeof(port), ":%u", monitor->port);
    snprintf(text, sizeof(text), "%s%s%s%s, %s%s%.*s every %g %s", brackets ? "[" : "",
             gtm_endpoint_address(endpoint, family, address, sizeof(address)), brackets ? "]" : "",
             port, gtm_monitor_kind_words[kind], path_len ? " " : "",
             path_len < 160 ? path_len : 160, path_len ? monitor->path : "",
             monitor->interval_ms / (in_ms ? 1.0 : 1000.0), in_ms ? "ms" : "s");
    gtm_json_append_str(list, text);
}

static void add_checks(struct gtm_json *one, const struct gtm_intent *intent, size_t p, size_t e)
{
    const struct gtm_pool *pool = &intent->pools[p];
    struct gtm_json *list = gtm_json_add_array(one, "checks");
    for (size_t t = 0, shown = 0; t < pool->monitors_count * 2 && shown < CHECKS_SHOWN; t++) {
        const struct gtm_monitor *monitor = &intent->monitors[pool->monitors[t / 2]];
        enum gtm_family family = (enum gtm_family)(t % 2);
        if (!gtm_endpoint_has(&pool->endpoints[e], family) || !gtm_monitor_active(monitor))
            continue;
        add_check(list, &pool->endpoints[e], family, monitor);
        shown++;
    }
}

static void add_ballot(struct gtm_json *one, const struct gtm_ballots *ballots,
                       const struct gtm_ballot *ballot)
{
    size_t count;
    const struct gtm_ballot_vantage *vantages = gtm_ballots_vantages(ballots, &count);
    gtm_json_add_str(one, "verdict", ballot->verdict);
    gtm_json_add_num_if(one, "agree", ballot->counted, ballot->agree);
    gtm_json_add_num_if(one, "needs", ballot->counted, ballot->needs);
    gtm_json_add_num_if(one, "of", ballot->counted, ballot->of);
    struct gtm_json *votes = gtm_json_add_array(one, "votes");
    for (size_t r = 0; r < count; r++) {
        const struct gtm_ballot_vote *vote = &ballot->votes[r];
        struct gtm_json *to = gtm_json_append_object(votes);
        gtm_json_add_str(to, "region", vantages[r].region);
        gtm_json_add_str(to, "vote", vote->silent ? "silent" : gtm_health_word(vote->health));
        gtm_json_add_text(to, "evidence", vote->evidence);
        gtm_json_add_num_if(to, "latency_seconds", vote->latency_us,
                            (double)vote->latency_us / 1e6);
    }
}

/* NULL: no local verdict keeps users from it. */
static const char *unreached_of(const struct gtm_facts *facts, size_t p, size_t e,
                                char out[GTM_SHARE_TEXT_BYTES])
{
    const char *first = NULL;
    size_t count = 0, regions = 0;
    gtm_states_unreached(facts->states, p, &count);
    for (unsigned r = 0; count > 0 && r < facts->intent->regions_count; r++)
        if ((gtm_states_keeps_from(facts->states, p, e, GTM_FAMILY_V4, r) ||
             gtm_states_keeps_from(facts->states, p, e, GTM_FAMILY_V6, r)) &&
            regions++ == 0)
            first = facts->intent->regions[r].name;
    if (!first)
        return NULL;
    snprintf(out, GTM_SHARE_TEXT_BYTES, "out of reach from %.63s%s: a local verdict", first,
             regions > 1 ? " and others" : "");
    return out;
}

/* What votes and orders do not tell: why it gets users all the same, or fewer. NULL: nothing. */
static const char *why_of(const struct gtm_api_parts *d, const struct gtm_facts *facts, size_t p,
                          size_t e, char out[GTM_SHARE_TEXT_BYTES])
{
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        if (!gtm_endpoint_has(&facts->intent->pools[p].endpoints[e], f))
            continue;
        if (d->cluster && gtm_state_taken_out(d->state, p, e, f))
            return "taken out by this node's own checks";
        if (facts->panic_held[(facts->base[p] + e) * 2 + f] && !gtm_facts_believed(facts, p, e, f))
            return "panic: its failures are not believed";
        if (gtm_states_get(facts->states, p, e, f).health != GTM_HEALTH_DOWN &&
            gtm_facts_share_text(facts, p, e, f, d->clock, out)[0])
            return out;
    }
    return unreached_of(facts, p, e, out);
}

static struct gtm_json *endpoint_json(const struct gtm_api_parts *d, size_t p, size_t e)
{
    const struct gtm_facts *facts = gtm_api_facts(d);
    const struct gtm_pool *pool = &facts->intent->pools[p];
    const int64_t *since_ms = &facts->since_ms[(facts->base[p] + e) * 2];
    char why[GTM_SHARE_TEXT_BYTES];
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "pool", pool->name);
    gtm_json_add_str(one, "endpoint", pool->endpoints[e].name);
    gtm_json_add_str(one, "region", facts->intent->regions[pool->endpoints[e].region].name);
    gtm_json_add_str(one, "health", gtm_health_word(gtm_facts_endpoint_health(facts, p, e)));
    gtm_json_add_str(
        one, "effective_admin",
        gtm_admin_word(gtm_states_effective(facts->states, p, e, GTM_FAMILY_V4).admin));
    gtm_json_add(one, "admin", gtm_api_order(gtm_facts_order_over(facts, p, e)));
    gtm_json_add_bool(one, "serves", gtm_facts_endpoint_serves(facts, p, e));
    gtm_json_add_bool(one, "unwell", gtm_facts_unwell(facts, p, e));
    gtm_json_add_time(one, "since", since_ms[0] > since_ms[1] ? since_ms[0] : since_ms[1]);
    gtm_json_add_str(one, "why", why_of(d, facts, p, e, why));
    add_checks(one, facts->intent, p, e);
    return one;
}

/* --- a page --- */

/* Four places: a second of half an hour still shows. */
static double share_of(unsigned part_s, unsigned known_s)
{
    return round(1e4 * part_s / known_s) / 1e4;
}

/* Without steps, the list is empty. */
static void print_history(struct gtm_buf *out, const struct gtm_history_step *steps)
{
    gtm_buf_adds(out, ",\"history\":[");
    for (size_t i = 0; steps && i < GTM_HISTORY_STEPS; i++) {
        const struct gtm_history_step *step = &steps[i];
        gtm_buf_adds(out, i ? "," : "");
        if (step->known_s == 0)
            gtm_buf_adds(out, "null");
        else if (step->down_s == 0 && step->degraded_s == 0)
            gtm_buf_adds(out, "{\"down\":0,\"degraded\":0}");
        else
            gtm_buf_addf(out, "{\"down\":%g,\"degraded\":%g}",
                         share_of(step->down_s, step->known_s),
                         share_of(step->degraded_s, step->known_s));
    }
    gtm_buf_addc(out, ']');
}

/* Prints the object without its closing brace, and frees it. */
static void print_open(struct gtm_buf *out, struct gtm_json *object)
{
    char *text = gtm_json_take(object);
    if (text)
        gtm_buf_add(out, text, strlen(text) - 1);
    else
        out->failed = true;
    gtm_free(text);
}

/* `after` is a place among all endpoints, so that a page begins where the one before ended although
 * others have become well meanwhile. */
static void gather(struct page *page, const struct gtm_api_parts *d, const struct asking *ask,
                   struct gtm_ballots *ballots)
{
    const struct gtm_facts *facts = gtm_api_facts(d);
    struct gtm_history_step history[GTM_HISTORY_STEPS];
    size_t votes_read = 0;
    for (size_t p = ask->first; p < ask->end; p++) {
        for (size_t at = facts->base[p], e = 0; e < facts->intent->pools[p].endpoints_count;
             e++, at++) {
            if (ask->only_unwell && !gtm_facts_unwell(facts, p, e))
                continue;
            page->total++;
            if (at < ask->page.after || page->next)
                continue;
            if (page->count == ask->page.limit || votes_read > VOTES_READ_MAX) {
                page->next = at;
                continue;
            }
            const struct gtm_ballot *ballot = gtm_ballots_count(ballots, p, e);
            struct gtm_json *item = endpoint_json(d, p, e);
            add_ballot(item, ballots, ballot);
            votes_read += ballot->votes_read;
            gtm_buf_adds(&page->items, page->count++ ? "," : "");
            print_open(&page->items, item);
            if (ask->with_history)
                gtm_history_read(d->history, at, history);
            print_history(&page->items, ask->with_history ? history : NULL);
            gtm_buf_addc(&page->items, '}');
        }
    }
}

static struct gtm_json *head_json(const struct gtm_api_parts *d, const struct page *page,
                                  const struct gtm_ballots *ballots)
{
    struct gtm_json *head = gtm_json_object();
    gtm_json_add_str(head, "apiVersion", "gtm/v1");
    gtm_json_add_str(head, "kind", "VoteList");
    gtm_json_add_i64(head, "revision", (int64_t)gtm_publisher_revision(d->publisher));
    gtm_json_add(head, "vantages", vantages_json(ballots));
    gtm_json_add_i64(head, "total", (int64_t)page->total);
    gtm_json_add_num_if(head, "next", page->next, (double)page->next);
    gtm_json_add_time(head, "history_until", gtm_history_until_ms(d->history));
    return head;
}

/* Any thread. */
static char *join_page(void *arg)
{
    struct page *page = arg;
    gtm_buf_adds(&page->head, ",\"items\":[");
    gtm_buf_add(&page->head, page->items.data, page->items.len);
    gtm_buf_adds(&page->head, "]}");
    return page->items.failed ? NULL : gtm_buf_take(&page->head);
}

static void free_page(void *arg)
{
    struct page *page = arg;
    gtm_buf_fini(&page->head);
    gtm_buf_fini(&page->items);
    gtm_free(page);
}

/* --- the request --- */

/* False: it was answered. */
static bool read_asking(struct gtm_api_req *req, const struct gtm_intent *intent,
                        struct asking *ret)
{
    const char *only = gtm_api_query(req, "only"), *without = gtm_api_query(req, "without");
    int pool;
    if (!gtm_api_query_name(req, "pool", GTM_REF_POOL, &pool))
        return false;
    if (only && strcmp(only, "unwell") != 0)
        return gtm_api_bad_request(req, "only must be unwell, or left out");
    if (without && strcmp(without, "history") != 0)
        return gtm_api_bad_request(req, "without must be history, or left out");
    *ret = (struct asking){.first = pool < 0 ? 0 : (size_t)pool,
                           .end = pool < 0 ? intent->pools_count : (size_t)pool + 1,
                           .only_unwell = only != NULL,
                           .with_history = !without};
    return gtm_api_query_u64(req, "limit", LIMIT_DEFAULT, 1, LIMIT_MAX, &ret->page.limit) &&
           gtm_api_query_u64(req, "after", 0, 0, INT64_MAX, &ret->page.after);
}

void gtm_api_get_votes(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_facts *facts = gtm_api_facts(d);
    struct asking ask = {0};
    bool big = facts->endpoints > FEW_ENDPOINTS;
    if (!read_asking(req, facts->intent, &ask) || (big && !gtm_api_large(req)))
        return;
    struct gtm_ballots *ballots = gtm_ballots_open(
        &(struct gtm_ballots_opts){.verdicts = d->cluster ? gtm_cluster_verdicts(d->cluster) : NULL,
                                   .cluster = d->now->node->has_etcd,
                                   .heard = d->cluster && gtm_store_etcd_linked_ms(d->store) != 0,
                                   .facts = facts,
                                   .engine = d->health,
                                   .region = d->now->node->region});
    struct page *page = ballots ? gtm_calloc(1, sizeof(*page)) : NULL;
    if (!page) {
        gtm_ballots_close(ballots);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    gtm_history_look(d->history, facts);
    gather(page, d, &ask, ballots);
    print_open(&page->head, head_json(d, page, ballots));
    gtm_ballots_close(ballots);
    gtm_api_build(req, big, join_page, free_page, page);
}
