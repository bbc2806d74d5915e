/* SPDX-License-Identifier: Apache-2.0
 *
 * Every key of the node file has a decision about what a reload does with it, and a change of one
 * that needs a restart is found.
 */
#include "gtm/model/tables/node_changes.h"

#include "gtm/model/schema/schema.h"
#include "gtm/model/tables/intent_tables.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <stdio.h>
#include <string.h>

/* --- each key has a decision, and a line below --- */

#define STANDALONE    "node: {name: n, region: r}\ncluster_file: c.yaml\n"
#define CLUSTER       "node: {name: n, region: r}\n"
#define ETCD          "etcd: {endpoints: [\"https://a:1\"], tls: {ca: a, cert: b, key: c}}\n"
#define API           "api: {listen: \"127.0.0.1:1\", tls: {ca: a, cert: b, key: c}}\n"
#define PUSH          "push: {listen: \"127.0.0.1:1\", tls: {cert: b, key: c}}\n"
#define KUBE          "kubernetes: {url: \"https://a:1\", cert: b, key: c}\n"
#define AWS           "aws: {credentials: {file: a}}\n"
#define OIDC(more)    STANDALONE "oidc: {issuer: \"https://a\", client_id: b, " more "}\n"
#define UI_TLS(files) STANDALONE "ui: {url: \"https://a\", tls: {" files "}}\n"
#define DOT           "dns: {tls: {listen: \"127.0.0.1:1\", cert: b, key: c}}\n"

/* Two files that differ in this key only. */
static const struct {
    const char *key, *now, *next;
} changes[] = {
    {"vars", STANDALONE, STANDALONE "vars: {path: {env: PATH}}\n"},
    {"stop_delay", STANDALONE, STANDALONE "stop_delay: 5s\n"},
    {"node.name", STANDALONE, "node: {name: m, region: r}\ncluster_file: c.yaml\n"},
    {"node.region", STANDALONE, "node: {name: n, region: s}\ncluster_file: c.yaml\n"},
    {"roles", STANDALONE, STANDALONE "roles: [dns]\n"},
    {"agent.members", STANDALONE "agent: {members: [{group: a, member: b}]}\n",
     STANDALONE "agent: {members: [{group: a, member: c}]}\n"},
    {"agent.poolers", STANDALONE "agent: {poolers: [{group: a, file: b}]}\n",
     STANDALONE "agent: {poolers: [{group: a, file: c}]}\n"},
    {"agent.listen", STANDALONE "agent: {members: [{group: a, member: b}]}\n",
     STANDALONE "agent: {members: [{group: a, member: b}], listen: \"127.0.0.1:1\"}\n"},
    {"exec_dir", STANDALONE "exec_dir: /a\n", STANDALONE "exec_dir: /b\n"},
    {"data_dir", STANDALONE "data_dir: /a\n", STANDALONE "data_dir: /b\n"},
    {"cluster_file", STANDALONE, CLUSTER "cluster_file: d.yaml\n"},
    {"etcd", CLUSTER "cluster_file: c.yaml\n", CLUSTER "cluster_file: c.yaml\n" ETCD},
    {"etcd.endpoints", CLUSTER ETCD,
     CLUSTER "etcd: {endpoints: [\"https://b:1\"], tls: {ca: a, cert: b, key: c}}\n"},
    {"etcd.tls.ca", CLUSTER ETCD,
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], tls: {ca: x, cert: b, key: c}}\n"},
    {"etcd.tls.cert", CLUSTER ETCD,
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], tls: {ca: a, cert: x, key: c}}\n"},
    {"etcd.tls.key", CLUSTER ETCD,
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], tls: {ca: a, cert: b, key: x}}\n"},
    {"etcd.user", CLUSTER "etcd: {endpoints: [\"https://a:1\"], user: u, password: {file: p}}\n",
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], user: v, password: {file: p}}\n"},
    {"etcd.password",
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], user: u, password: {file: p}}\n",
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], user: u, password: {file: q}}\n"},
    {"etcd.session_ttl", CLUSTER "etcd: {endpoints: [\"https://a:1\"]}\n",
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], session_ttl: 9s}\n"},
    {"etcd.move_leader", CLUSTER "etcd: {endpoints: [\"https://a:1\"]}\n",
     CLUSTER "etcd: {endpoints: [\"https://a:1\"], move_leader: true}\n"},
    {"secret_key", STANDALONE, STANDALONE "secret_key: {file: s}\n"},
    {"dnssec.keys", CLUSTER ETCD API, CLUSTER ETCD API "dnssec: {keys: false}\n"},
    {"dns.listen", STANDALONE, STANDALONE "dns: {listen: \"127.0.0.1:53\"}\n"},
    {"dns.tls.listen", STANDALONE, STANDALONE DOT},
    {"dns.tls.cert", STANDALONE DOT,
     STANDALONE "dns: {tls: {listen: \"127.0.0.1:1\", cert: x, key: c}}\n"},
    {"dns.tls.key", STANDALONE DOT,
     STANDALONE "dns: {tls: {listen: \"127.0.0.1:1\", cert: b, key: x}}\n"},
    {"dns.threads", STANDALONE, STANDALONE "dns: {threads: 3}\n"},
    {"dns.when_isolated", STANDALONE, STANDALONE "dns: {when_isolated: freeze}\n"},
    {"dns.parent_check", STANDALONE, STANDALONE "dns: {parent_check: 192.0.2.53}\n"},
    {"resolver", STANDALONE, STANDALONE "resolver: 192.0.2.53\n"},
    {"dns.proxy", STANDALONE, STANDALONE "dns: {proxy: 192.0.2.0/24}\n"},
    {"dns.nsid", STANDALONE, STANDALONE "dns: {nsid: x}\n"},
    {"dns.cookies.enabled", STANDALONE, STANDALONE "dns: {cookies: {enabled: false}}\n"},
    {"dns.cookies.secret", STANDALONE, STANDALONE "dns: {cookies: {secret: {file: s}}}\n"},
    {"dns.chaos.version", STANDALONE, STANDALONE "dns: {chaos: {version: x}}\n"},
    {"dns.chaos.hostname", STANDALONE, STANDALONE "dns: {chaos: {hostname: x}}\n"},
    {"dns.rate_limit.responses_per_s", STANDALONE,
     STANDALONE "dns: {rate_limit: {responses_per_s: 9}}\n"},
    {"dns.rate_limit.slip", STANDALONE, STANDALONE "dns: {rate_limit: {slip: 9}}\n"},
    {"dns.rate_limit.exempt", STANDALONE, STANDALONE "dns: {rate_limit: {exempt: 192.0.2.1}}\n"},
    {"dns.tcp.clients", STANDALONE, STANDALONE "dns: {tcp: {clients: 9}}\n"},
    {"dns.tcp.per_client", STANDALONE, STANDALONE "dns: {tcp: {per_client: 9}}\n"},
    {"dns.tcp.idle", STANDALONE, STANDALONE "dns: {tcp: {idle: 9s}}\n"},
    {"push.listen", STANDALONE PUSH,
     STANDALONE "push: {listen: \"127.0.0.1:2\", tls: {cert: b, key: c}}\n"},
    {"push.tls.cert", STANDALONE PUSH,
     STANDALONE "push: {listen: \"127.0.0.1:1\", tls: {cert: x, key: c}}\n"},
    {"push.tls.key", STANDALONE PUSH,
     STANDALONE "push: {listen: \"127.0.0.1:1\", tls: {cert: b, key: x}}\n"},
    {"status.listen", STANDALONE,
     STANDALONE "status: {listen: \"127.0.0.1:1\", token: {file: t}}\n"},
    {"status.agent_listen", STANDALONE,
     STANDALONE "status: {agent_listen: \"127.0.0.1:1\", token: {file: t}}\n"},
    {"status.token", STANDALONE "status: {listen: \"127.0.0.1:1\", token: {file: t}}\n",
     STANDALONE "status: {listen: \"127.0.0.1:1\", token: {file: u}}\n"},
    {"traces.url", STANDALONE, STANDALONE "traces: {url: \"https://a:1\"}\n"},
    {"traces.token", STANDALONE "traces: {url: \"https://a:1\"}\n",
     STANDALONE "traces: {url: \"https://a:1\", token: {file: t}}\n"},
    {"traces.headers", STANDALONE "traces: {url: \"https://a:1\"}\n",
     STANDALONE "traces: {url: \"https://a:1\", headers: {file: h}}\n"},
    {"traces.ca", STANDALONE "traces: {url: \"https://a:1\"}\n",
     STANDALONE "traces: {url: \"https://a:1\", ca: c}\n"},
    {"kubernetes.url", STANDALONE KUBE,
     STANDALONE "kubernetes: {url: \"https://b:1\", cert: b, key: c}\n"},
    {"kubernetes.ca", STANDALONE KUBE,
     STANDALONE "kubernetes: {url: \"https://a:1\", cert: b, key: c, ca: x}\n"},
    {"kubernetes.token", STANDALONE KUBE,
     STANDALONE "kubernetes: {url: \"https://a:1\", cert: b, key: c, token: {file: t}}\n"},
    {"kubernetes.cert", STANDALONE KUBE,
     STANDALONE "kubernetes: {url: \"https://a:1\", cert: x, key: c}\n"},
    {"kubernetes.key", STANDALONE KUBE,
     STANDALONE "kubernetes: {url: \"https://a:1\", cert: b, key: x}\n"},
    {"aws.credentials.file", STANDALONE AWS, STANDALONE "aws: {credentials: {file: b}}\n"},
    {"aws.credentials.program", STANDALONE "aws: {credentials: {program: a}}\n",
     STANDALONE "aws: {credentials: {program: b}}\n"},
    {"aws.credentials.args", STANDALONE "aws: {credentials: {program: a}}\n",
     STANDALONE "aws: {credentials: {program: a, args: [b]}}\n"},
    {"aws.profile", STANDALONE AWS, STANDALONE "aws: {credentials: {file: a}, profile: b}\n"},
    {"aws.endpoint", STANDALONE AWS,
     STANDALONE "aws: {credentials: {file: a}, endpoint: \"https://a:1\"}\n"},
    {"aws.endpoints", STANDALONE,
     STANDALONE "aws: {credentials: {file: a}, endpoints: [{service: sts, url: \"http://a\"}]}\n"},
    {"aws.credentials.role", STANDALONE, STANDALONE "aws: {credentials: {role: pod}}\n"},
    {"proxy.url", STANDALONE, STANDALONE "proxy: {url: \"http://a:1\"}\n"},
    {"proxy.user", STANDALONE,
     STANDALONE "proxy: {url: \"http://a:1\", user: a, password: {file: a}}\n"},
    {"proxy.password", STANDALONE,
     STANDALONE "proxy: {url: \"http://a:1\", user: a, password: {file: b}}\n"},
    {"proxy.ca", STANDALONE, STANDALONE "proxy: {url: \"http://a:1\", ca: a}\n"},
    {"proxy.except", STANDALONE, STANDALONE "proxy: {url: \"http://a:1\", except: a}\n"},
    {"geo.databases", STANDALONE, STANDALONE "geo: {databases: []}\n"},
    {"trial.time", STANDALONE, STANDALONE "trial: {time: 1m}\n"},
    {"trial.memory_mb", STANDALONE, STANDALONE "trial: {memory_mb: 999}\n"},
    {"api.socket", STANDALONE, STANDALONE "api: {socket: /a}\n"},
    {"api.listen", STANDALONE API,
     STANDALONE "api: {listen: \"127.0.0.1:2\", tls: {ca: a, cert: b, key: c}}\n"},
    {"api.advertise", STANDALONE API,
     STANDALONE "api: {listen: \"127.0.0.1:1\", advertise: \"a:1\", tls: {ca: a, cert: b, key: "
                "c}}\n"},
    {"api.tls.ca", STANDALONE API,
     STANDALONE "api: {listen: \"127.0.0.1:1\", tls: {ca: x, cert: b, key: c}}\n"},
    {"api.tls.cert", STANDALONE API,
     STANDALONE "api: {listen: \"127.0.0.1:1\", tls: {ca: a, cert: x, key: c}}\n"},
    {"api.tls.key", STANDALONE API,
     STANDALONE "api: {listen: \"127.0.0.1:1\", tls: {ca: a, cert: b, key: x}}\n"},
    {"api.tls.crl", STANDALONE API,
     STANDALONE "api: {listen: \"127.0.0.1:1\", tls: {ca: a, cert: b, key: c, crl: x}}\n"},
    {"metrics.listen", STANDALONE, STANDALONE "metrics: {listen: \"127.0.0.1:1\"}\n"},
    {"ui.actions", STANDALONE, STANDALONE "ui: {actions: true}\n"},
    {"ui.url", STANDALONE, STANDALONE "ui: {url: \"https://a\"}\n"},
    {"ui.tls.cert", UI_TLS("cert: a, key: b"), UI_TLS("cert: x, key: b")},
    {"ui.tls.key", UI_TLS("cert: a, key: b"), UI_TLS("cert: a, key: x")},
    {"oidc.issuer", STANDALONE, OIDC("")},
    {"oidc.client_id", OIDC(""), STANDALONE "oidc: {issuer: \"https://a\", client_id: x}\n"},
    {"oidc.client_secret", OIDC(""), OIDC("client_secret: {file: x}")},
    {"oidc.device_client_id", OIDC(""), OIDC("device_client_id: x")},
    {"oidc.roles.viewer", OIDC(""), OIDC("roles: {viewer: x}")},
    {"oidc.roles.operator", OIDC(""), OIDC("roles: {operator: x}")},
    {"oidc.roles.admin", OIDC(""), OIDC("roles: {admin: x}")},
    {"oidc.name_claim", OIDC(""), OIDC("name_claim: x")},
    {"oidc.groups_claim", OIDC(""), OIDC("groups_claim: x")},
    {"oidc.scopes", OIDC(""), OIDC("scopes: x")},
    {"oidc.session", OIDC(""), OIDC("session: 1h")},
    {"oidc.ca", OIDC(""), OIDC("ca: x")},
    {"log.level", STANDALONE, STANDALONE "log: {level: debug}\n"},
};
#define CHANGES (sizeof(changes) / sizeof(changes[0]))

static void check_table(const struct gtm_table *table, const char *section, unsigned *count)
{
    char key[128];
    for (unsigned i = 0; i < table->fields_count; i++) {
        const struct gtm_field *field = &table->fields[i];
        snprintf(key, sizeof(key), "%s%s%s", section, section[0] ? "." : "", field->key);
        if (field->type == GTM_T_OBJECT) {
            check_table(field->table, key, count);
            continue;
        }
        size_t c = 0;
        while (c < CHANGES && strcmp(changes[c].key, key) != 0)
            c++;
        if (gtm_node_key(key) == GTM_NODE_KEY_UNKNOWN || c == CHANGES)
            fail_msg("%s: say in node_changes.c what a reload does with it, and here how it "
                     "changes; test_reload_keys.py has to show it",
                     key);
        (*count)++;
    }
}

static void test_every_key_is_decided(void **state)
{
    unsigned count = 0;
    (void)state;
    check_table(&gtm_node_table, "", &count);
    assert_int_equal(count + 1, CHANGES); /* and the section etcd as a whole */
}

/* --- what differs is found --- */

static struct gtm_node *parse(const char *text)
{
    struct gtm_diags diags = {0};
    struct gtm_node *node = gtm_node_parse("/etc/gtm/node.yaml", text, strlen(text), &diags);
    if (!node)
        gtm_diags_print(&diags, stderr);
    assert_non_null(node);
    gtm_diags_fini(&diags);
    return node;
}

static void collect(void *arg, const char *key, const char *from, const char *to)
{
    char *out = arg;
    size_t n = strlen(out);
    assert_true(!from == !to);
    snprintf(out + n, 512 - n, "%s;", key);
}

static void found(const char *now_text, const char *next_text, char out[512])
{
    struct gtm_node *now = parse(now_text), *next = parse(next_text);
    out[0] = 0;
    gtm_node_changes(now, next, collect, out);
    gtm_node_free(now);
    gtm_node_free(next);
}

static void test_what_needs_a_restart_is_found(void **state)
{
    char out[512], want[160];
    (void)state;
    for (size_t i = 0; i < CHANGES; i++) {
        bool restart = gtm_node_key(changes[i].key) == GTM_NODE_KEY_RESTART;
        found(changes[i].now, changes[i].next, out);
        snprintf(want, sizeof(want), "%s%s", restart ? changes[i].key : "", restart ? ";" : "");
        assert_string_equal(out, want);
        found(changes[i].next, changes[i].next, out);
        assert_string_equal(out, "");
    }
}

static void test_all_at_once(void **state)
{
    char out[512];
    (void)state;
    found(STANDALONE, "node: {name: m, region: s}\nroles: [dns]\ncluster_file: c.yaml\n" PUSH, out);
    assert_string_equal(out, "roles;node.name;node.region;push.listen;push.tls.cert;push.tls.key;");
    found(STANDALONE PUSH, STANDALONE "push: {listen: \"127.0.0.1:1\"}\n", out);
    assert_string_equal(out, "push.tls.cert;push.tls.key;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_key_is_decided),
                                       cmocka_unit_test(test_what_needs_a_restart_is_found),
                                       cmocka_unit_test(test_all_at_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
