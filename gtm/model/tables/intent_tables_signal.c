/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of signals. See gtm/model/schema/schema.h.
 */
#include "gtm/model/haproxy.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/signal.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/login_fields.h"

#include <stdlib.h>
#include <string.h>

#define IN_SIGNAL(member) GTM_AT(struct gtm_signal, member)

/* --- CloudWatch --- */

#define COMMON_KEYS 4 /* the others may differ by region, and so have no defaults here */

static const struct gtm_table region_table;
static const struct gtm_field region_item = OBJECT_ITEM(region_table);
static const struct gtm_field dimension_item = {.type = GTM_T_STRING, .min = 1};
static const struct gtm_field cloudwatch_fields[] = {
    DURATION("period", GTM_F_SECONDS, 60000, DAY / 24, "1m",
             "the time that one data point covers, in whole minutes",
             IN_SIGNAL(cloudwatch.period_s)),
    DURATION("delay", GTM_F_SECONDS, 0, DAY / 24, "2m",
             "how long after its end a period counts as complete", IN_SIGNAL(cloudwatch.delay_s)),
    {.key = "per_second",
     .doc = "true: divide the value by the period's seconds, which turns a Sum into a rate",
     .type = GTM_T_BOOL,
     IN_SIGNAL(cloudwatch.per_second)},
    {.key = "in",
     .doc = "the settings that differ in a region, by the region's name",
     .type = GTM_T_MAP,
     .ref = GTM_REF_REGION,
     .item = &region_item,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    FORM("region", 0, gtm_form_aws_region,
         "the AWS region that is queried; default: for each region, that of its `cloud`"),
    TEXT("namespace", 0, 255, "the metric's namespace, such as AWS/ApplicationELB"),
    TEXT("metric", 0, 255, "the metric's name, such as RequestCount"),
    {.key = "dimensions",
     .doc = "every dimension of the metric, as NAME: VALUE",
     .type = GTM_T_MAP,
     .item = &dimension_item,
     .min = 1,
     .max = 30},
    TEXT("statistic", 0, 64,
         "Sum, Average, Minimum, Maximum, SampleCount, or a percentile such as p95"),
    TEXT("expression", 0, 2048,
         "metric math or a Metrics Insights query that returns one series; it can refer to the "
         "metric as m1"),
};
static const struct gtm_table region_table = {
    .title = "cloudwatch in a region",
    .fields = cloudwatch_fields + COMMON_KEYS,
    .fields_count = sizeof(cloudwatch_fields) / sizeof(cloudwatch_fields[0]) - COMMON_KEYS};

static const struct gtm_yaml_node *setting(const struct gtm_yaml_node *common,
                                           const struct gtm_yaml_node *own, const char *key)
{
    return gtm_yaml_get(gtm_yaml_get(own, key) ? own : common, key);
}

/* SEARCH('…', 'Sum', 300) has a period of its own. With another one, gtm would take an unfinished
 * period for a whole one, or divide by the wrong time. */
static bool searches_other_period(const char *expression, unsigned period_s)
{
    const char *at = strstr(expression, "SEARCH(");
    while (at && (at = strchr(at + 1, '\'')) != NULL) {
        char *end;
        unsigned long seconds = strtoul(at + 1 + strspn(at + 1, ", "), &end, 10);
        if (seconds && seconds != period_s && end[strspn(end, " ")] == ')')
            return true;
    }
    return false;
}

static void check_query(struct gtm_parse *p, const struct gtm_yaml_node *common,
                        const struct gtm_yaml_node *own, const struct gtm_signal_cloudwatch *conf)
{
    const struct gtm_yaml_node *expression = setting(common, own, "expression"),
                               *statistic = setting(common, own, "statistic");
    int parts = (setting(common, own, "namespace") != NULL) +
                (setting(common, own, "metric") != NULL) + (statistic != NULL);
    if (parts < 3 && (parts > 0 || !expression || setting(common, own, "dimensions")))
        gtm_parse_error_at(p, gtm_place_of(own),
                           "'cloudwatch' needs 'namespace', 'metric' and 'statistic' together, or "
                           "an 'expression' alone");
    else if (expression && searches_other_period(expression->text, conf->period_s))
        gtm_parse_error(p, expression,
                        "the period of SEARCH differs from 'period' (%u s): make them the same",
                        conf->period_s);
    else if (conf->per_second && !expression && statistic && strcmp(statistic->text, "Sum") != 0 &&
             strcmp(statistic->text, "SampleCount") != 0)
        gtm_parse_error(p, statistic, "'per_second' needs the statistic Sum or SampleCount");
}

static void check_cloudwatch(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    struct gtm_signal *signal = obj;
    const struct gtm_yaml_node *in = gtm_yaml_get(node, "in");
    if (!signal)
        return;
    signal->cloudwatch.by_region = in || !gtm_yaml_get(node, "region");
    if (signal->cloudwatch.period_s % 60)
        gtm_parse_error(p, gtm_yaml_get(node, "period"), "'period' wants whole minutes");
    if (!in)
        check_query(p, node, node, &signal->cloudwatch);
    for (const struct gtm_yaml_node *own = in ? in->first : NULL; own; own = own->next)
        check_query(p, node, own, &signal->cloudwatch);
}

static const struct gtm_table cloudwatch_table = {
    .title = "cloudwatch", GTM_FIELDS(cloudwatch_fields), .check = check_cloudwatch};

/* --- HAProxy --- */

#define HAPROXY_PROXIES_MAX 16 /* in one region */

static const struct gtm_field backend_item = {.type = GTM_T_STRING, .min = 1, .max = 255};
static const struct gtm_field url_item = {.type = GTM_T_FORM, .form = &gtm_form_url};
static const struct gtm_field urls_item = {.type = GTM_T_LIST,
                                           .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
                                           .item = &url_item,
                                           .min = 1,
                                           .max = HAPROXY_PROXIES_MAX};
static const struct gtm_field haproxy_fields[] = {
    LIST("backends", GTM_F_REQUIRED | GTM_F_SINGLE | GTM_F_UNIQUE, backend_item, 1,
         GTM_HAPROXY_ROWS_MAX,
         "what serves requests in the proxy's own region, each as BACKEND or BACKEND/SERVER"),
    {.key = "stats",
     .doc = "by the region's name, the address of the statistics page of each HAProxy there",
     .type = GTM_T_MAP,
     .flags = GTM_F_REQUIRED,
     .ref = GTM_REF_REGION,
     .item = &urls_item,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    DURATION("hard_stop_after", 0, 0, 7 * DAY, NULL,
             "for how long requests that were in progress at a reload of HAProxy keep the region "
             "from being empty; set it to HAProxy's hard-stop-after; default 5m"),
};

/* The addresses are shown in messages, so they must hold no password. */
static void check_haproxy(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)obj;
    for (const struct gtm_yaml_node *in = gtm_yaml_get(node, "stats")->first; in; in = in->next) {
        bool list = in->kind == GTM_YAML_LIST;
        for (const struct gtm_yaml_node *url = list ? in->first : in; url;
             url = list ? url->next : NULL)
            if (strpbrk(url->text, "@#"))
                gtm_parse_error(p, url,
                                "an address in 'stats' cannot contain '@' or '#': give a login as "
                                "'user' and 'password: {file: PATH}' of the signal");
    }
}

static const struct gtm_table haproxy_table = {
    .title = "haproxy", GTM_FIELDS(haproxy_fields), .check = check_haproxy};

/* --- signals --- */

static const struct gtm_field sigv4_fields[] = {
    FORM("region", GTM_F_REQUIRED, gtm_form_aws_region, "the AWS region of the workspace",
         IN_SIGNAL(sigv4_region)),
    FORM("service", 0, gtm_form_name, "the service's name in the signature",
         IN_SIGNAL(sigv4_service), .def = "aps"),
};
static const struct gtm_table sigv4_table = {.title = "sigv4", GTM_FIELDS(sigv4_fields)};

static void check_prometheus(struct gtm_parse *p, const struct gtm_yaml_node *node,
                             const char *name)
{
    if (!gtm_yaml_get(node, "query"))
        gtm_parse_error_at(p, gtm_place_of(node), "signal '%s' lacks the key 'query'", name);
    if (gtm_check_login(p, node, "prometheus"))
        gtm_parse_warn_at(p, gtm_place_of(gtm_yaml_get(node, "prometheus")),
                          "signal '%s': the login in the address is stored with the configuration: "
                          "move it to 'user' and 'password: {file: PATH}'",
                          name);
}

static void check_signal(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    /* CloudWatch takes the first of these keys, and HAProxy the first six. */
    static const char *const keys[] = {"interval", "token", "user",   "password", "headers",
                                       "ca",       "query", "tenant", "sigv4",    "region_label"};
    const struct gtm_signal *signal = obj;
    const char *name = gtm_parse_text(node, "name", "");
    bool prometheus = gtm_yaml_get(node, "prometheus"),
         cloudwatch = gtm_yaml_get(node, "cloudwatch"), haproxy = gtm_yaml_get(node, "haproxy");
    if (prometheus + cloudwatch + haproxy > 1)
        gtm_parse_error_at(
            p, gtm_place_of(node), "signal '%s' has two sources: remove '%s' or '%s'", name,
            prometheus ? "prometheus" : "cloudwatch", haproxy ? "haproxy" : "cloudwatch");
    if (prometheus)
        check_prometheus(p, node, name);
    else if (haproxy)
        gtm_check_login(p, node, "prometheus");
    for (size_t i = haproxy      ? 6
                    : cloudwatch ? 1
                                 : 0;
         !prometheus && i < sizeof(keys) / sizeof(keys[0]); i++) {
        const struct gtm_yaml_node *member = gtm_yaml_get(node, keys[i]);
        if (member)
            gtm_parse_key_error(p, member, "signal '%s': '%s' needs 'prometheus'%s", name, keys[i],
                                cloudwatch || haproxy ? "" : "; without it the signal is pushed");
    }
    if ((prometheus || cloudwatch || haproxy) && signal &&
        signal->max_age_ms < 2 * signal->interval_ms)
        gtm_parse_error_at(p, gtm_place_of(node),
                           "signal '%s': 'max_age' (1m unless given) must be at least twice the "
                           "'interval'",
                           name);
}

static const struct gtm_field signal_fields[] = {
    NAMED("the signal's name", IN_SIGNAL(name)),
    FORM("prometheus", 0, gtm_form_url,
         "the Prometheus server; without this key, `cloudwatch` or `haproxy`, the value is pushed "
         "(gtmctl "
         "signal push)",
         IN_SIGNAL(prometheus)),
    TEXT("query", 0, 4096, "a query that gives one number, or one for each region",
         IN_SIGNAL(query)),
    FORM("region_label", 0, gtm_form_name,
         "the label whose value is the region's name, or its name in `cloud`; default: one series "
         "for all regions",
         IN_SIGNAL(region_label)),
    {.key = "token",
     .doc = "the file with a bearer token; read for each query",
     .type = GTM_T_SECRET,
     IN_SIGNAL(login.token_file)},
    PROMETHEUS_LOGIN_FIELDS(struct gtm_signal),
    OBJECT("sigv4", 0, sigv4_table,
           "prometheus: signs queries with the node's AWS credentials, for Amazon Managed Service "
           "for Prometheus",
           GTM_INLINE),
    FORM("ca", 0, gtm_form_path, "the trusted CA certificates; default: the system's",
         IN_SIGNAL(ca)),
    OBJECT("cloudwatch", 0, cloudwatch_table,
           "a metric or an expression of CloudWatch, instead of `prometheus`", GTM_INLINE,
           .has_offset = offsetof(struct gtm_signal, has_cloudwatch)),
    OBJECT("haproxy", 0, haproxy_table,
           "the requests per second of each region from HAProxy's statistics, instead of "
           "`prometheus`; `user`, `password`, `token`, `headers` and `ca` apply to it too",
           GTM_INLINE, .has_offset = offsetof(struct gtm_signal, has_haproxy)),
    DURATION("interval", 0, 1000, DAY / 24, "15s",
             "how often the signal is queried; a signal without haproxy is queried only while it "
             "is in use",
             IN_SIGNAL(interval_ms)),
    DURATION("max_age", 0, 1000, DAY, "1m",
             "a value that is older than this counts as unknown; with `cloudwatch`, its period and "
             "delay are added",
             IN_SIGNAL(max_age_ms)),
    {.key = "total",
     .doc = "true: the value is a total for all replicas, such as the length of a queue, so "
            "scaling divides it by their number",
     .type = GTM_T_BOOL,
     IN_SIGNAL(total)},
    {.key = "may_be_zero",
     .doc = "true: the value is trusted even when all values of its source fall to 0 at once",
     .type = GTM_T_BOOL,
     IN_SIGNAL(may_be_zero)},
};
const struct gtm_table gtm_signal_table = {.title = "signal",
                                           GTM_FIELDS(signal_fields),
                                           .pos_offset = offsetof(struct gtm_signal, pos),
                                           .check = check_signal};
