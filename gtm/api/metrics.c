/* SPDX-License-Identifier: Apache-2.0
 *
 * /metrics, /livez, /readyz. What belongs to the control thread is written there; what grows with
 * the number of endpoints is written from a clone, on a helper thread when it is large. No client
 * address and no name of a question is ever a label.
 */
#include "dns/server/server.h"
#include "gtm/api/handlers.h"
#include "gtm/api/monitoring/problems.h"
#include "gtm/api/objects.h"
#include "gtm/api/traffic/diversions.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/config/config.h"
#include "gtm/config/trial/trial.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/signer/signer.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#define PROBLEM_NAMES_MAX 100 /* fewer are there at once */

#define CERTIFICATES_MAX 10000 /* samples */

/* --- process and node --- */

static double open_files(void)
{
    DIR *dir = opendir("/proc/self/fd");
    double n = 0;
    while (dir && readdir(dir))
        n++;
    if (dir)
        closedir(dir);
    return n > 3 ? n - 3 : 0; /* ".", ".." and the folder itself */
}

static void add_process(struct gtm_metrics *m, const struct gtm_api_parts *d)
{
    struct rusage usage;
    if (!getrusage(RUSAGE_SELF, &usage))
        gtm_metrics_counter(m, "process_cpu_seconds_total",
                            (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                                (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6,
                            "User and system CPU time.");
    gtm_metrics_gauge(m, "process_resident_memory_bytes", (double)gtm_api_rss_bytes(),
                      "Resident memory.");
    gtm_metrics_gauge(m, "process_start_time_seconds", (double)d->started_ms / 1000.0,
                      "Unix time of the start.");
    gtm_metrics_gauge(m, "process_open_fds", open_files(), "Open file descriptors.");
    struct rlimit limit;
    if (!getrlimit(RLIMIT_NOFILE, &limit))
        gtm_metrics_gauge(m, "process_max_fds", (double)limit.rlim_cur,
                          "Maximum number of open file descriptors.");
}

/* By name, so that an alert can say what is wrong. They come with the worst first, and a name may
 * have more than one severity. */
static void add_problem_names(struct gtm_metrics *m, const struct gtm_json *problems)
{
    struct {
        const char *name, *severity;
        size_t count;
    } names[PROBLEM_NAMES_MAX];
    size_t n = 0, i;
    EACH_ITEM(p, problems) {
        const char *name = gtm_json_str(p, "name", ""), *severity = gtm_json_str(p, "severity", "");
        for (i = n; i > 0; i--)
            if (!strcmp(names[i - 1].name, name) && !strcmp(names[i - 1].severity, severity))
                break;
        if (i == 0 && n == PROBLEM_NAMES_MAX)
            continue;
        if (i == 0) {
            names[n].name = name;
            names[n].severity = severity;
            names[n].count = 0;
            i = ++n;
        }
        names[i - 1].count++;
    }
    gtm_metrics_family(m, "gtm_problem", "gauge", "Problems now, by name.");
    for (i = 0; i < n; i++)
        gtm_metrics_sample(m, (double)names[i].count, "name", names[i].name, "severity",
                           names[i].severity, NULL);
}

static void add_node(struct gtm_metrics *m, const struct gtm_api_parts *d)
{
    const struct gtm_reload_status *status = gtm_reload_status(d->reload);
    gtm_metrics_family(m, "gtm_build_info", "gauge", "Always 1; the version is a label.");
    gtm_metrics_sample(m, 1, "version", GTM_VERSION, NULL);
    /* Not "node" and "region": targets often have such labels, and other series mean others. */
    gtm_metrics_family(m, "gtm_node_info", "gauge", "Always 1; the labels identify this node.");
    gtm_metrics_sample(m, 1, "node_name", d->now->node->name, "node_region", d->now->node->region,
                       NULL);
    struct gtm_ready ready;
    d->ready(d->ctx, &ready);
    gtm_metrics_gauge(m, "gtm_ready", ready.serves, "1 when answers are served.");
    gtm_metrics_gauge(m, "gtm_node_drained", ready.drained, "1 while this node is drained.");
    gtm_metrics_gauge(m, "gtm_config_last_reload_successful", status->config_ok,
                      "1 if the last reload of the configuration succeeded.");
    gtm_metrics_gauge(
        m, "gtm_config_last_reload_success_timestamp_seconds",
        (double)(status->config_ok_ms ? status->config_ok_ms : d->now->intent_loaded_ms) / 1000.0,
        "Unix time of the last successful reload.");
    gtm_metrics_gauge(m, "gtm_state_revision", (double)gtm_publisher_revision(d->publisher),
                      "Revision of the answers.");
    int64_t since = 0;
    gtm_metrics_gauge(m, "gtm_state_saved",
                      !gtm_state_unsaved(d->state, &since) &&
                          (!d->cluster || gtm_cluster_saved(d->cluster)),
                      "1 if the overrides and the last health status are saved on disk.");
    struct gtm_problem_counts counts;
    struct gtm_json *problems = d->problems(d->ctx, GTM_API_PROBLEMS_HERE, &counts);
    gtm_metrics_family(m, "gtm_problems", "gauge", "Problems now.");
    gtm_metrics_sample(m, (double)counts.critical, "severity", "critical", NULL);
    gtm_metrics_sample(m, (double)counts.warning, "severity", "warning", NULL);
    gtm_metrics_sample(m, (double)counts.note, "severity", "note", NULL);
    add_problem_names(m, problems);
    gtm_api_problems_place(d, problems);
    gtm_api_problems_metrics(problems, m);
    gtm_json_free(problems);
}

static void add_geo(struct gtm_metrics *m, const struct gtm_api_parts *d)
{
    const struct gtm_reload_status *status = gtm_reload_status(d->reload);
    gtm_metrics_gauge(m, "gtm_geo_databases_ok", status->geo_ok,
                      "1 if the present files of the GeoIP databases are loaded.");
    gtm_metrics_gauge(m, "gtm_geo_loaded", d->now->geo != NULL,
                      "1 if any GeoIP database is loaded.");
    gtm_metrics_family(m, "gtm_geo_database_build_timestamp_seconds", "gauge",
                       "Unix time at which a GeoIP database was built.");
    for (size_t i = 0; d->now->geo && i < d->now->geo->count; i++)
        gtm_metrics_sample(m, (double)d->now->geo->infos[i].built_s, "db", d->now->geo->paths[i],
                           NULL);
    struct gtm_compiled_info info = {0};
    if (d->now->compiled)
        gtm_compiled_info(d->now->compiled, &info);
    gtm_metrics_gauge(m, "gtm_geo_class_maps", (double)info.maps,
                      "Compiled maps from client networks to routing decisions (class maps).");
    gtm_metrics_gauge(m, "gtm_geo_class_map_bytes", (double)info.map_bytes,
                      "Memory of the class maps.");
}

/* --- DNS --- */

static void add_dns_counters(struct gtm_metrics *m, const struct dns_counters *c)
{
    static const struct {
        enum dns_counter counter;
        const char *word;
    } rcodes[] = {{DNS_CNT_NOERROR, "noerror"},    {DNS_CNT_FORMERR, "formerr"},
                  {DNS_CNT_SERVFAIL, "servfail"},  {DNS_CNT_NXDOMAIN, "nxdomain"},
                  {DNS_CNT_NOTIMP, "notimp"},      {DNS_CNT_REFUSED, "refused"},
                  {DNS_CNT_NOTAUTH, "notauth"},    {DNS_CNT_BADVERS, "badvers"},
                  {DNS_CNT_BADCOOKIE, "badcookie"}};
    gtm_metrics_family(m, "gtm_dns_requests_total", "counter", "DNS requests received.");
    gtm_metrics_sample(m, (double)c->n[DNS_CNT_UDP], "proto", "udp", NULL);
    gtm_metrics_sample(m, (double)c->n[DNS_CNT_TCP], "proto", "tcp", NULL);
    gtm_metrics_sample(m, (double)c->n[DNS_CNT_TLS], "proto", "tls", NULL);
    gtm_metrics_family(m, "gtm_dns_questions_total", "counter", "Queries by type.");
    gtm_metrics_sample(m, (double)c->n[DNS_CNT_TYPE_A], "qtype", "A", NULL);
    gtm_metrics_sample(m, (double)c->n[DNS_CNT_TYPE_AAAA], "qtype", "AAAA", NULL);
    gtm_metrics_sample(m, (double)c->n[DNS_CNT_TYPE_OTHER], "qtype", "other", NULL);
    gtm_metrics_family(m, "gtm_dns_responses_total", "counter", "Answers by RCODE.");
    for (size_t i = 0; i < sizeof(rcodes) / sizeof(rcodes[0]); i++)
        gtm_metrics_sample(m, (double)c->n[rcodes[i].counter], "rcode", rcodes[i].word, NULL);
    gtm_metrics_counter(m, "gtm_dns_nodata_total", (double)c->n[DNS_CNT_NODATA],
                        "Answers without data for an existing name.");
    gtm_metrics_counter(m, "gtm_dns_referrals_total", (double)c->n[DNS_CNT_REFERRAL],
                        "Referrals to a delegated zone.");
    gtm_metrics_counter(m, "gtm_dns_dynamic_answers_total", (double)c->n[DNS_CNT_DYNAMIC],
                        "Answers chosen by a policy.");
    gtm_metrics_counter(m, "gtm_dns_dropped_total", (double)c->n[DNS_CNT_DROPPED],
                        "Packets without an answer.");
    gtm_metrics_counter(m, "gtm_dns_truncated_total", (double)c->n[DNS_CNT_TRUNCATED],
                        "Answers with TC.");
    gtm_metrics_counter(m, "gtm_dns_edns_requests_total", (double)c->n[DNS_CNT_EDNS],
                        "Requests with EDNS.");
    gtm_metrics_counter(m, "gtm_dns_ecs_requests_total", (double)c->n[DNS_CNT_ECS],
                        "Requests with a client subnet.");
    gtm_metrics_counter(m, "gtm_dns_response_bytes_total", (double)c->n[DNS_CNT_BYTES_OUT],
                        "Bytes of answers.");
    gtm_metrics_counter(m, "gtm_dns_chaos_answers_total", (double)c->n[DNS_CNT_CHAOS],
                        "Answers of class CH.");
    gtm_metrics_counter(m, "gtm_dns_proxy_refused_total", (double)c->n[DNS_CNT_PROXY_REFUSED],
                        "Datagrams of a proxy without a header that can be read.");
}

/* Counters that tell two outcomes of one thing apart. */
static void add_dns_outcomes(struct gtm_metrics *m, const struct dns_counters *c)
{
    static const struct {
        const char *name, *help, *label;
        enum dns_counter counters[2];
        const char *words[2];
    } pairs[] = {
        {"gtm_dns_cookie_requests_total",
         "Requests with a DNS cookie.",
         "cookie",
         {DNS_CNT_COOKIE_GOOD, DNS_CNT_COOKIE_NEW},
         {"good", "new"}},
        {"gtm_dns_tsig_requests_total",
         "Requests with a transaction signature.",
         "result",
         {DNS_CNT_TSIG_GOOD, DNS_CNT_TSIG_BAD},
         {"good", "bad"}},
        {"gtm_dns_notify_requests_total",
         "NOTIFY requests.",
         "result",
         {DNS_CNT_NOTIFY_HEEDED, DNS_CNT_NOTIFY_REFUSED},
         {"heeded", "refused"}},
        {"gtm_dns_rate_limited_total",
         "Answers over the rate limit.",
         "action",
         {DNS_CNT_RRL_DROPPED, DNS_CNT_RRL_SLIPPED},
         {"dropped", "slipped"}},
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        gtm_metrics_family(m, pairs[i].name, "counter", pairs[i].help);
        for (unsigned k = 0; k < 2; k++)
            gtm_metrics_sample(m, (double)c->n[pairs[i].counters[k]], pairs[i].label,
                               pairs[i].words[k], NULL);
    }
}

static void add_connections(struct gtm_metrics *m, const struct dns_server *dns)
{
    struct dns_stream_events e;
    dns_server_stream_events(dns, &e);
    gtm_metrics_gauge(m, "gtm_dns_tcp_connections", dns_server_tcp_clients(dns),
                      "Open TCP and TLS connections.");
    gtm_metrics_family(m, "gtm_dns_tcp_closed_total", "counter",
                       "Connections closed by the server: for a new one, after silence, or for a "
                       "wrong PROXY header.");
    gtm_metrics_sample(m, (double)e.evicted, "reason", "evicted", NULL);
    gtm_metrics_sample(m, (double)e.timed_out, "reason", "idle", NULL);
    gtm_metrics_sample(m, (double)e.proxy_refused, "reason", "proxy", NULL);
    gtm_metrics_family(m, "gtm_dns_tls_handshakes_total", "counter", "TLS handshakes.");
    gtm_metrics_sample(m, (double)(e.tls_handshakes - e.tls_resumed), "result", "full", NULL);
    gtm_metrics_sample(m, (double)e.tls_resumed, "result", "resumed", NULL);
    gtm_metrics_sample(m, (double)e.tls_failed, "result", "failed", NULL);
    gtm_metrics_family(m, "gtm_dns_transfers_out_total", "counter",
                       "Zone transfers requested over TCP. The result answered means one message: "
                       "an error, or that the copy is current.");
    gtm_metrics_sample(m, (double)e.transfers, "result", "sent", NULL);
    gtm_metrics_sample(m, (double)e.transfers_refused, "result", "answered", NULL);
}

/* Zones that have primaries. */
static void add_copies(struct gtm_metrics *m, const struct gtm_api_parts *d)
{
    static const struct {
        const char *name, *type, *help;
    } families[] = {
        {"gtm_zone_expires_timestamp_seconds", "gauge",
         "Unix time at which a zone's copy expires unless a primary confirms it; 0 = no copy yet."},
        {"gtm_zone_expired", "gauge", "1 if a zone's copy has expired and is no longer served."},
        {"gtm_zone_transfers_in_total", "counter", "Transfers that brought a new copy."},
        {"gtm_zone_transfer_failures_total", "counter",
         "Refresh attempts in which no primary answered."},
    };
    for (unsigned k = 0; k < sizeof(families) / sizeof(families[0]); k++) {
        gtm_metrics_family(m, families[k].name, families[k].type, families[k].help);
        for (size_t z = 0; z < d->now->intent->zones_count; z++) {
            struct gtm_secondary_status copy;
            if (!gtm_secondary_status(d->secondary, z, &copy))
                continue;
            const double values[] = {(double)copy.expires_ms / 1000, copy.expired,
                                     (double)copy.transfers, (double)copy.failures};
            gtm_metrics_sample(m, values[k], "zone", d->now->intent->zones[z].name, NULL);
        }
    }
}

static void add_dns(struct gtm_metrics *m, const struct gtm_api_parts *d)
{
    if (d->dns) {
        struct dns_counters counters;
        dns_server_counters(d->dns, &counters);
        add_dns_counters(m, &counters);
        add_dns_outcomes(m, &counters);
        add_connections(m, d->dns);
    }
    struct gtm_publisher_info info;
    gtm_publisher_info(d->publisher, &info);
    gtm_metrics_counter(m, "gtm_dns_views_total", (double)info.views, "Views published.");
    gtm_metrics_gauge(m, "gtm_dns_fail_open_tables", (double)info.fail_open,
                      "Policies (by TTL) that answer although none of their endpoints serves.");
    gtm_metrics_gauge(
        m, "gtm_dns_fail_closed_tables", (double)info.fail_closed,
        "Policies (by TTL) that answer SERVFAIL because none of their endpoints serves.");
    gtm_metrics_gauge(
        m, "gtm_dns_tls_certificate_expires_timestamp_seconds",
        d->now->settings ? (double)d->now->settings->tls_expires_ms / 1000 : 0,
        "Unix time at which the certificate for DNS over TLS expires; 0 = there is none.");
    add_copies(m, d);
    gtm_metrics_family(m, "gtm_zone_serial", "gauge", "Serial of a zone's SOA.");
    for (size_t z = 0; d->now->compiled && z < d->now->intent->zones_count; z++) {
        struct dns_zone_info zone;
        dns_zone_info(gtm_compiled_zone(d->now->compiled, z), &zone);
        gtm_metrics_sample(m, (uint32_t)(zone.serial + gtm_publisher_serial_add(d->publisher, z)),
                           "zone", d->now->intent->zones[z].name, NULL);
    }
}

/* --- endpoints, pools, regions: from facts only --- */

static const char *state_word(const struct gtm_facts *facts, size_t p, size_t e)
{
    enum gtm_admin admin = gtm_states_effective(facts->states, p, e, GTM_FAMILY_V4).admin;
    if (admin == GTM_ADMIN_DRAIN)
        return "draining";
    if (admin == GTM_ADMIN_DOWN)
        return "disabled";
    return gtm_health_word(gtm_facts_endpoint_health(facts, p, e));
}

static void add_states(struct gtm_metrics *m, const struct gtm_facts *facts)
{
    static const char *const words[] = {"up",      "degraded", "down",
                                        "unknown", "draining", "disabled"};
    gtm_metrics_family(m, "gtm_endpoint_state", "gauge", "1 for the state that an endpoint is in.");
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            const char *now = state_word(facts, p, e);
            for (size_t w = 0; w < sizeof(words) / sizeof(words[0]); w++)
                gtm_metrics_sample(m, !strcmp(now, words[w]), "pool", pool->name, "endpoint",
                                   pool->endpoints[e].name, "state", words[w], NULL);
        }
    }
}

static void add_shares(struct gtm_metrics *m, const struct gtm_facts *facts)
{
    gtm_metrics_family(m, "gtm_endpoint_share", "gauge",
                       "Share of its weight that an address takes: less than 1 while it is held, "
                       "ramps up or drains.");
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t e = 0; e < pool->endpoints_count; e++)
            for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
                if (gtm_endpoint_has(&pool->endpoints[e], f))
                    gtm_metrics_sample(
                        m, gtm_states_share(facts->states, p, e, f) / (double)GTM_SHARE_FULL,
                        "pool", pool->name, "endpoint", pool->endpoints[e].name, "family",
                        gtm_family_word(f), NULL);
    }
    gtm_metrics_family(m, "gtm_endpoint_load", "gauge",
                       "Load that an endpoint has reported, while the report is fresh.");
    uint64_t now = gtm_mono_ms(gtm_clock_system());
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        uint64_t stale_ms = gtm_state_stale_ms(facts->intent, p);
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            const struct gtm_endpoint_load *load = &facts->loads[facts->base[p] + e];
            for (unsigned i = 0; i < GTM_LOAD_COUNT; i++)
                if (load->mono_ms[i] && load->mono_ms[i] + stale_ms >= now)
                    gtm_metrics_sample(m, load->value[i], "pool", pool->name, "endpoint",
                                       pool->endpoints[e].name, "what", gtm_load_words[i], NULL);
        }
    }
}

static void add_sheds(struct gtm_metrics *m, const struct gtm_facts *facts)
{
    gtm_metrics_family(m, "gtm_pool_shed", "gauge",
                       "Share of a region's users that the pool sends to the next region, for any "
                       "reason; no sample where there are none.");
    for (size_t p = 0; p < facts->intent->pools_count; p++)
        for (size_t r = 0;
             gtm_states_sheds(facts->states, p) > 0 && r < facts->intent->regions_count; r++)
            if (gtm_states_shed(facts->states, p, r) > 0)
                gtm_metrics_sample(m, gtm_states_shed(facts->states, p, r) / (double)GTM_SHARE_FULL,
                                   "pool", facts->intent->pools[p].name, "region",
                                   facts->intent->regions[r].name, NULL);
    gtm_api_diversion_metrics(m, facts);
}

static void add_unreached(struct gtm_metrics *m, const struct gtm_facts *facts)
{
    const struct gtm_intent *intent = facts->intent;
    unsigned by_region[GTM_REGIONS_MAX] = {0};
    for (size_t p = 0, count = 0; p < intent->pools_count; p++) {
        const struct gtm_unreached *list = gtm_states_unreached(facts->states, p, &count);
        for (size_t i = 0; i < count; i++)
            by_region[list[i].region]++;
    }
    gtm_metrics_family(m, "gtm_out_of_reach_addresses", "gauge",
                       "Addresses that a local verdict takes out for a region's users.");
    for (size_t r = 0; r < intent->regions_count; r++)
        gtm_metrics_sample(m, by_region[r], "region", intent->regions[r].name, NULL);
}

static void add_groups(struct gtm_metrics *m, const struct gtm_facts *facts)
{
    const struct gtm_intent *intent = facts->intent;
    gtm_metrics_family(m, "gtm_pool_endpoints", "gauge", "Endpoints of a pool.");
    for (size_t p = 0; p < intent->pools_count; p++) {
        gtm_metrics_sample(m, (double)intent->pools[p].endpoints_count, "pool",
                           intent->pools[p].name, "state", "all", NULL);
        gtm_metrics_sample(m, (double)gtm_facts_serving(facts, p), "pool", intent->pools[p].name,
                           "state", "serving", NULL);
    }
    gtm_metrics_family(m, "gtm_pool_state", "gauge", "1 for the health that a pool has.");
    for (size_t p = 0; p < intent->pools_count; p++)
        for (unsigned h = 0; h < GTM_HEALTH_COUNT; h++)
            gtm_metrics_sample(m, facts->pools[p].health == h, "pool", intent->pools[p].name,
                               "state", gtm_health_word(h), NULL);
    gtm_metrics_family(m, "gtm_region_state", "gauge", "1 for the health that a region has.");
    for (size_t r = 0; r < intent->regions_count; r++)
        for (unsigned h = 0; h < GTM_HEALTH_COUNT; h++)
            gtm_metrics_sample(m, facts->regions[r].health == h, "region", intent->regions[r].name,
                               "state", gtm_health_word(h), NULL);
    add_unreached(m, facts);
    size_t it = 0, endpoints = 0, pools = 0;
    const char *key;
    while (gtm_map_next(facts->orders.map, &it, &key, NULL)) {
        if (!strncmp(key, "pool/", 5))
            pools++;
        else if (strncmp(key, "drill/", 6) != 0)
            endpoints++;
    }
    gtm_metrics_family(m, "gtm_overrides_active", "gauge", "Active overrides.");
    gtm_metrics_sample(m, (double)endpoints, "kind", "endpoint", NULL);
    gtm_metrics_sample(m, (double)pools, "kind", "pool", NULL);
}

/* Of what checks saw. Keys are POOL/ENDPOINT/MONITOR/FAMILY, and names have no slash. */
static void add_certificates(struct gtm_metrics *m, struct health_engine *engine)
{
    struct health_report *reports = NULL;
    size_t count = 0;
    if (health_engine_notable(engine, INT64_MAX, CERTIFICATES_MAX, &reports, &count))
        return;
    gtm_metrics_family(m, "gtm_health_certificate_expires_timestamp_seconds", "gauge",
                       "Unix time at which the certificate that a check saw last expires.");
    for (size_t i = 0; i < count; i++) {
        /* The addresses of a resolved endpoint come in a row, and the earliest stands for all. */
        const char *part = strchr(reports[i].key, HEALTH_KEY_PART);
        if (part && i + 1 < count &&
            !strncmp(reports[i].key, reports[i + 1].key, (size_t)(part - reports[i].key) + 1)) {
            int64_t own = reports[i].cert_expires_wall_ms,
                    *next = &reports[i + 1].cert_expires_wall_ms;
            *next = own && (!*next || own < *next) ? own : *next;
            continue;
        }
        char *rest = reports[i].key, *pool = strsep(&rest, "/"), *endpoint = strsep(&rest, "/");
        char *monitor = strsep(&rest, "/");
        if (rest && reports[i].cert_expires_wall_ms)
            gtm_metrics_sample(m, (double)reports[i].cert_expires_wall_ms / 1000, "pool", pool,
                               "endpoint", endpoint, "monitor", monitor, "family",
                               *rest == '4' ? "ipv4" : "ipv6", NULL);
    }
    gtm_free(reports);
}

/* --- the answer --- */

struct metrics_job {
    struct gtm_api_req *req;
    struct gtm_metrics m;
    struct gtm_facts *facts;
};

static void metrics_work(void *arg)
{
    struct metrics_job *job = arg;
    add_states(&job->m, job->facts);
    add_shares(&job->m, job->facts);
    add_sheds(&job->m, job->facts);
    add_groups(&job->m, job->facts);
}

static void metrics_done(void *arg)
{
    struct metrics_job *job = arg;
    gtm_api_text(job->req, 200, "text/plain; version=0.0.4; charset=utf-8",
                 gtm_buf_take(&job->m.out));
    gtm_buf_fini(&job->m.out);
    gtm_facts_free(job->facts);
    gtm_free(job);
}

void gtm_api_get_metrics(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    bool big = gtm_state_facts(d->state)->endpoints > GTM_API_INLINE_ENDPOINTS;
    if (big && !gtm_api_large(req))
        return;
    struct metrics_job *job = gtm_calloc(1, sizeof(*job));
    struct gtm_facts *facts = job ? gtm_facts_clone(gtm_state_facts(d->state)) : NULL;
    if (!facts) {
        gtm_free(job);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    job->req = req;
    job->facts = facts;
    add_process(&job->m, d);
    add_node(&job->m, d);
    if (d->cluster)
        gtm_cluster_metrics(d->cluster, &job->m);
    gtm_chunks_collector_metrics(d->collector, &job->m);
    gtm_intent_sync_metrics(d->intent_sync, &job->m);
    gtm_trial_metrics(&job->m);
    gtm_signer_metrics(d->signer, &job->m);
    gtm_groups_metrics(d->groups, &job->m);
    add_geo(&job->m, d);
    add_dns(&job->m, d);
    gtm_users_metrics(d->users, &job->m);
    gtm_modules_metrics(d->modules, &job->m);
    gtm_metrics_counter(&job->m, "gtm_endpoint_transitions_total",
                        (double)gtm_state_changes(d->state),
                        "Changes of an address's health merged since the start.");
    if (d->health) {
        health_engine_metrics(d->health, &job->m);
        add_certificates(&job->m, d->health);
    }
    gtm_push_metrics(d->push, &job->m);
    gtm_peers_metrics(d->peers, &job->m);
    gtm_api_metrics(gtm_api_server(req), &job->m);
    if (big && !gtm_loop_work_sure(d->loop, metrics_work, metrics_done, job))
        return;
    metrics_work(job);
    metrics_done(job);
}

void gtm_api_get_livez(struct gtm_api_req *req)
{
    gtm_api_text(req, 200, "text/plain", gtm_strdup("ok\n"));
}

void gtm_api_get_readyz(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_ready ready;
    d->ready(d->ctx, &ready);
    /* A drained node answers on: whoever sends users here is told to go elsewhere. */
    if (!ready.serves || ready.drained)
        gtm_api_text(req, 503, "text/plain",
                     gtm_asprintf("%s\n", ready.serves ? "drained" : ready.text));
    else if (ready.to_last)
        gtm_api_text(req, 200, "text/plain", gtm_asprintf("ok\n%s\n", ready.text));
    else
        gtm_api_text(req, 200, "text/plain", gtm_strdup("ok\n"));
}
