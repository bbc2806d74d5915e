/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of one monitor that a table cannot express, made while it is parsed: which keys fit which
 * kind, and defaults that depend on the kind. See intent_tables.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/login_fields.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

_Static_assert(GTM_MONITOR_KIND_COUNT <= 32, "a set has a bit for each kind of monitor");

static bool keep_text(struct gtm_parse *p, char **field, const char *text)
{
    if (!*field)
        *field = gtm_strdup(text);
    p->nomem |= *field == NULL;
    return *field != NULL;
}

/* --- which keys fit --- */

#define KIND(name) (1u << GTM_MONITOR_##name)
#define WEB        (KIND(HTTP) | KIND(HTTPS))
#define DATABASE   (KIND(POSTGRESQL) | KIND(MYSQL) | KIND(REDIS))
#define EXPECTING  (WEB | DATABASE | KIND(TCP) | KIND(TLS) | KIND(DNS))

/* Which kinds know which key. */
struct kind_key {
    const char *key;
    unsigned kinds;
};
static const struct kind_key monitor_keys[] = {
    {"path", WEB},
    {"host", WEB | KIND(TLS) | KIND(GRPC) | KIND(PROMETHEUS)},
    {"method", WEB},
    {"http_version", WEB},
    {"keep_alive", WEB | DATABASE | KIND(GRPC)},
    {"tls", DATABASE | KIND(HTTPS) | KIND(TLS) | KIND(GRPC) | KIND(PROMETHEUS)},
    {"ask", KIND(DNS)},
    {"send", KIND(TCP) | KIND(TLS)},
    {"expect", EXPECTING},
    {"service", KIND(GRPC)},
    {"program", KIND(EXEC)},
    {"args", KIND(EXEC)},
    {"token", KIND(PUSH) | KIND(PROMETHEUS)},
    {"load", WEB | KIND(EXEC) | KIND(PUSH)},
    {"prometheus", KIND(PROMETHEUS)},
    {"url", KIND(PROMETHEUS)},
    {"query", KIND(PROMETHEUS) | DATABASE},
    {"user", KIND(PROMETHEUS) | DATABASE},
    {"password", KIND(PROMETHEUS) | DATABASE},
    {"database", DATABASE},
    {"role", DATABASE},
    {"max_lag", DATABASE},
    {"tenant", KIND(PROMETHEUS)},
    {"headers", KIND(PROMETHEUS)},
    {"above", KIND(PROMETHEUS)},
    {"below", KIND(PROMETHEUS)},
    {"port", ~(KIND(ICMP) | KIND(PUSH) | KIND(PROMETHEUS))},
    {"timeout", ~KIND(PUSH)},
};
static const struct kind_key expect_keys[] = {
    {"status", WEB},
    {"body", WEB | KIND(TCP) | KIND(TLS)},
    {"rcode", KIND(DNS)},
    {"answer", KIND(DNS) | DATABASE},
};

static unsigned usual_port(enum gtm_monitor_kind kind)
{
    switch (kind) {
    case GTM_MONITOR_HTTP:
        return 80;
    case GTM_MONITOR_HTTPS:
        return 443;
    case GTM_MONITOR_DNS:
        return 53;
    case GTM_MONITOR_POSTGRESQL:
        return 5432;
    case GTM_MONITOR_MYSQL:
        return 3306;
    case GTM_MONITOR_REDIS:
        return 6379;
    default:
        return 0;
    }
}

/* Errors for the members of `map` (the monitor, or an object in it) that its kind does not know. */
static void check_fit(struct gtm_parse *p, const struct gtm_yaml_node *map,
                      const struct gtm_monitor *m, const struct kind_key *keys, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct gtm_yaml_node *member = gtm_yaml_get(map, keys[i].key);
        if (member && !(keys[i].kinds >> m->kind & 1))
            gtm_parse_key_error(p, member, "monitor '%s': the key '%s' does not fit the kind %s",
                                m->name, member->key, gtm_monitor_kind_words[m->kind]);
    }
}

static void need(struct gtm_parse *p, const struct gtm_yaml_node *node, const struct gtm_monitor *m,
                 enum gtm_monitor_kind kind, const char *key)
{
    if (m->kind == kind && !gtm_yaml_get(node, key))
        gtm_parse_error_at(p, m->pos, "monitor '%s': the kind %s needs a '%s'", m->name,
                           gtm_monitor_kind_words[kind], key);
}

static void check_monitor_keys(struct gtm_parse *p, const struct gtm_yaml_node *node,
                               const struct gtm_monitor *m)
{
    check_fit(p, node, m, monitor_keys, sizeof(monitor_keys) / sizeof(monitor_keys[0]));
    if (EXPECTING >> m->kind & 1)
        check_fit(p, gtm_yaml_get(node, "expect"), m, expect_keys,
                  sizeof(expect_keys) / sizeof(expect_keys[0]));
    need(p, node, m, GTM_MONITOR_TCP, "port");
    need(p, node, m, GTM_MONITOR_TLS, "port");
    need(p, node, m, GTM_MONITOR_GRPC, "port");
    need(p, node, m, GTM_MONITOR_EXEC, "program");
    need(p, node, m, GTM_MONITOR_PUSH, "token");
    if (m->kind == GTM_MONITOR_PROMETHEUS &&
        ((!gtm_yaml_get(node, "url") && !m->prometheus) || !gtm_yaml_get(node, "query") ||
         (!gtm_yaml_get(node, "above") && !gtm_yaml_get(node, "below"))))
        gtm_parse_error_at(
            p, m->pos,
            "monitor '%s': the kind prometheus needs 'prometheus', 'query' and 'above' or "
            "'below'",
            m->name);
}

static void check_method(struct gtm_parse *p, const struct gtm_yaml_node *node)
{
    static const char *const methods[] = {"GET", "HEAD", "OPTIONS", "POST"};
    const char *method = gtm_parse_text(node, "method", NULL);
    if (method && GTM_STR_INDEX(methods, method) < 0)
        gtm_parse_error(p, gtm_yaml_get(node, "method"),
                        "'method' is GET, HEAD, OPTIONS or POST, not '%s'", method);
}

/* --- parts --- */

void gtm_check_monitor_tls(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    const struct gtm_monitor *m = obj;
    const struct gtm_yaml_node *cert = gtm_yaml_get(node, "cert"), *key = gtm_yaml_get(node, "key");
    const struct gtm_yaml_node *ca = gtm_yaml_get(node, "ca"), *alone = cert ? cert : key;
    if (!cert != !key)
        gtm_parse_key_error(p, alone, "a client certificate needs both 'cert' and 'key'");
    if (m && m->tls_insecure && ca)
        gtm_parse_key_error(p, ca, "'ca' does not fit insecure: true, which takes any certificate");
}

void gtm_check_monitor_load(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)obj;
    if (node->count == 0)
        gtm_parse_error(p, node, "'load' needs at least one of %s, %s, %s, %s and %s",
                        gtm_load_words[0], gtm_load_words[1], gtm_load_words[2], gtm_load_words[3],
                        gtm_load_words[4]);
}

static void fill_question(struct gtm_monitor *m, const struct gtm_yaml_node *node)
{
    const char *transport = gtm_parse_text(gtm_yaml_get(node, "ask"), "transport", "udp");
    m->query_tcp = strcmp(transport, "tcp") == 0;
    if (m->query_name && strcmp(m->query_name, ".") == 0) {
        gtm_free(m->query_name);
        m->query_name = NULL;
    }
    gtm_drop_final_dot(m->query_name);
    if (m->query_type == 0)
        m->query_type = m->query_name ? GTM_TYPE_A : 2 /* NS */;
}

/* A block of YAML ends with a newline, which no record has. */
static void check_answer(struct gtm_parse *p, struct gtm_monitor *m,
                         const struct gtm_yaml_node *node)
{
    static const char blanks[] = " \t\r\n";
    char *text = m->expect_answer;
    if (!text)
        return;
    size_t skip = strspn(text, blanks), len = strlen(text + skip);
    while (len > 0 && strchr(blanks, text[skip + len - 1]))
        len--;
    memmove(text, text + skip, len);
    text[len] = '\0';
    const struct gtm_yaml_node *answer = gtm_yaml_get(gtm_yaml_get(node, "expect"), "answer");
    for (const char *c = text; *c; c++) {
        if ((unsigned char)*c >= ' ')
            continue;
        gtm_parse_late_error_at(p, gtm_place_of(answer),
                                "monitor '%s': 'answer' is the data of one record, on one line",
                                m->name);
        return;
    }
}

/* Heartbeats may have a member "errors" with another meaning, so that one must be asked for. */
static void fill_pointers(struct gtm_parse *p, struct gtm_monitor *m)
{
    for (int i = 0; i < GTM_LOAD_ERRORS; i++) {
        char pointer[32];
        snprintf(pointer, sizeof(pointer), "/%s", gtm_load_words[i]);
        keep_text(p, &m->load_pointer[i], pointer);
    }
}

static void fill_times(struct gtm_parse *p, struct gtm_monitor *m, const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *timeout = gtm_yaml_get(node, "timeout");
    char limit[32];
    if (m->interval_ms == 0)
        m->interval_ms = m->prometheus ? 10000 : m->kind == GTM_MONITOR_PUSH ? 5000 : 1000;
    unsigned usual_ms = m->prometheus ? 5000 : 800;
    m->adaptive = m->timeout_ms == 0 && !m->prometheus && m->kind != GTM_MONITOR_PUSH;
    if (m->timeout_ms == 0)
        m->timeout_ms = m->interval_ms < usual_ms ? m->interval_ms : usual_ms;
    uint64_t longest = (uint64_t)m->interval_ms * m->fall;
    if (timeout && m->timeout_ms > longest)
        gtm_parse_error(p, timeout,
                        "monitor '%s': the timeout %s is longer than interval × fall (%s)", m->name,
                        timeout->text, gtm_duration_format(longest, limit));
}

/* Checks resolve no names: they must go on when DNS does not. */
static void fill_server(struct gtm_parse *p, struct gtm_monitor *m,
                        const struct gtm_yaml_node *node)
{
    if (gtm_check_login(p, node, "prometheus")) {
        gtm_parse_error(p, gtm_yaml_get(node, "prometheus"),
                        "monitor '%s': move the login from the address to 'user' and 'password'",
                        m->name);
        return;
    }
    m->tls = strncmp(m->prometheus, "https", 5) == 0;
    const char *host = strstr(m->prometheus, "://") + 3;
    bool six = *host == '[';
    host += six;
    size_t len = strcspn(host, six ? "]" : ":/");
    const char *rest = host + len + (six && host[len]);
    unsigned long port = m->tls ? 443 : 80;
    if (rest[0] == ':') {
        char *end;
        port = strtoul(rest + 1, &end, 10);
        rest = end;
    }
    char address[64];
    struct gtm_error err = {0};
    snprintf(address, sizeof(address), "%.*s", (int)len, host);
    if (gtm_form_address.parse(address, &m->server, &err) != GTM_OK || port < 1 || port > 65535 ||
        (*rest && *rest != '/') || strpbrk(rest, "?#"))
        gtm_parse_error(
            p, gtm_yaml_get(node, "prometheus"),
            "monitor '%s': 'prometheus' wants an IP address, as in "
            "http://10.0.1.7:9090, since checks resolve no names; a name goes to 'host'",
            m->name);
    m->port = (uint16_t)port;
    keep_text(p, &m->path, rest);
}

/* Redis has neither read-only sessions nor a time-out for a command. So a query is one of the
 * commands that only read, take constant time, and give one value. */
static void check_command(struct gtm_parse *p, const struct gtm_monitor *m,
                          const struct gtm_yaml_node *node)
{
    static const char known[] = "GET, EXISTS, TYPE, TTL, STRLEN, HGET, HEXISTS, HLEN, SISMEMBER, "
                                "SCARD, ZSCORE, ZCARD, LLEN, XLEN, DBSIZE";
    const char *word = m->query + strspn(m->query, " \t\r\n");
    size_t len = strcspn(word, " \t\r\n");
    for (const char *at = known; *at; at += strspn(at, ", ")) {
        if (strcspn(at, ",") == len && strncasecmp(at, word, len) == 0)
            return;
        at += strcspn(at, ",");
    }
    gtm_parse_error(p, gtm_yaml_get(node, "query"),
                    "monitor '%s': the query of the kind redis must begin with one of %s", m->name,
                    known);
}

static void check_database(struct gtm_parse *p, const struct gtm_monitor *m,
                           const struct gtm_yaml_node *node)
{
    static const char *const after_login[] = {"password", "database", "role", "max_lag", "query"};
    bool redis = m->kind == GTM_MONITOR_REDIS, user = gtm_yaml_get(node, "user");
    for (size_t i = 0; !redis && !user && i < sizeof(after_login) / sizeof(after_login[0]); i++)
        if (gtm_yaml_get(node, after_login[i])) {
            gtm_parse_error_at(p, m->pos, "monitor '%s': with '%s' the kind %s needs a 'user'",
                               m->name, after_login[i], gtm_monitor_kind_words[m->kind]);
            break;
        }
    if (redis && user && !gtm_yaml_get(node, "password"))
        gtm_parse_error_at(p, m->pos, "monitor '%s': with 'user' the kind redis needs a 'password'",
                           m->name);
    if (redis && m->database && m->database[strspn(m->database, "0123456789")])
        gtm_parse_error(p, gtm_yaml_get(node, "database"),
                        "monitor '%s': the database of the kind redis must be a number", m->name);
    if (redis && m->query)
        check_command(p, m, node);
    if (m->expect_answer && !gtm_yaml_get(node, "query"))
        gtm_parse_error_at(p, m->pos, "monitor '%s': 'answer' needs a 'query' that gives it",
                           m->name);
    if (m->max_lag_ms && m->role && m->role != GTM_MONITOR_STANDBY)
        gtm_parse_key_error(p, gtm_yaml_get(node, "max_lag"),
                            "monitor '%s': 'max_lag' does not fit role: %s, which has no lag",
                            m->name, m->role == GTM_MONITOR_PRIMARY ? "primary" : "writable");
    else if (m->max_lag_ms && m->max_lag_ms < m->interval_ms)
        gtm_parse_warn_at(p, m->pos,
                          "monitor '%s': lag is measured to within one 'interval', which is longer "
                          "than 'max_lag'; shorten the interval",
                          m->name);
}

/* --- monitors --- */

void gtm_check_monitor(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    struct gtm_monitor *m = obj;
    if (!m)
        return;
    check_monitor_keys(p, node, m);
    check_method(p, node);
    fill_times(p, m, node);
    if (m->port == 0)
        m->port = (uint16_t)usual_port(m->kind);
    m->tls |= m->kind == GTM_MONITOR_HTTPS || m->kind == GTM_MONITOR_TLS;
    if (m->kind == GTM_MONITOR_PROMETHEUS && m->prometheus)
        fill_server(p, m, node);
    else if (m->kind == GTM_MONITOR_PROMETHEUS && gtm_yaml_get(node, "url"))
        gtm_parse_late_error_at(p, m->pos,
                                "monitor '%s' checks nothing: rename its key 'url' to 'prometheus'",
                                m->name);
    if (m->kind == GTM_MONITOR_DNS)
        fill_question(m, node);
    if (DATABASE >> m->kind & 1)
        check_database(p, m, node);
    check_answer(p, m, node);
    gtm_drop_final_dot(m->tls_name);
    if (m->kind == GTM_MONITOR_PUSH)
        fill_pointers(p, m);
    if (WEB >> m->kind & 1 && keep_text(p, &m->path, "/"))
        keep_text(p, &m->method, "GET");
}
