/* SPDX-License-Identifier: Apache-2.0
 *
 * What doctor makes of gtmd's answers. Each case changes one thing in those of a healthy cluster.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/mem.h"
#include "gtm/ctl/monitoring/doctor.h"

#include <stdio.h>
#include <string.h>

#define NOW_MS INT64_C(1798761600000) /* 2027-01-01 */
#define DAY_MS INT64_C(86400000)

/* JSON with ' for ". */
static const char *const healthy[CTL_SOURCES] = {
    [CTL_FROM_STATUS] =
        "{'item':{'node':'a','version':'1.0','cluster':{'nodes':{'total':3},"
        "'last_snapshot':{'node':'a','saved':'2026-12-31T00:00:00Z'},'store':{'link':'fresh',"
        "'members_by_region':{},'endpoints':[{'url':'e1'},{'url':'e2'},{'url':'e3'}],'members':["
        "{'peer_url':'https://192.0.2.1:2380'},{'peer_url':'https://192.0.2.2:2380'},"
        "{'peer_url':'https://[2001:db8::3]:2380'}]}}}}",
    [CTL_FROM_NODE] = "{'item':{'name':'a','data_dir':'/var/my gtm','path':'/etc/gtm/node.yaml'}}",
    [CTL_FROM_NODES] =
        "{'missing':[],'items':["
        "{'name':'a','region':'us','build':'1.0','api':'192.0.2.1:8443','seen_by':['b','c']},"
        "{'name':'b','region':'eu','build':'1.0','api':'192.0.2.2:8443','seen_by':['a','c']},"
        "{'name':'c','region':'ap','build':'1.0','api':'[2001:db8::3]:8443','seen_by':['a','b']}]}",
    [CTL_FROM_PEERS] = "{'items':[{'name':'b','up':true,'clock_ahead_seconds':-2},"
                       "{'name':'c','up':true,'clock_ahead_seconds':0.1}]}",
    [CTL_FROM_CERTIFICATES] =
        "{'secret_keys':[{'node':'a','id':'k1'},{'node':'b','id':'k1'},{'node':'c','id':'k1'}],"
        "'items':[{'kind':'ca','holder':'a','use':'api.tls.ca','expires':'2030-01-01T00:00:00Z'},"
        "{'kind':'node','holder':'a','use':'api.tls','expires':'2027-06-01T00:00:00Z'},"
        "{'kind':'ca','holder':'a','use':'etcd.tls.ca','expires':'2030-01-01T00:00:00Z'},"
        "{'kind':'ca','holder':'b','use':'api.tls.ca','expires':'2030-01-01T00:00:00Z'}]}",
    [CTL_FROM_GROUPS] = "{'items':[{'name':'orders','driver':'postgresql','members':["
                        "{'name':'us','region':'us','client_rules':null},"
                        "{'name':'eu','region':'eu','client_rules':'same'}],"
                        "'hosts':[{'name':'us','congestion_control':'bbr','untuned':''}]}]}",
    [CTL_FROM_ALERTS] = "{'item':{'active':true,'receivers':["
                        "{'name':'pager','last_arrived':'2026-12-01T00:00:00Z'}]}}",
    [CTL_FROM_DRILLS] = "{'items':[{'name':'weekly','last_pass':'2026-12-29T00:00:00Z'}]}",
    [CTL_FROM_DELEGATIONS] = "{'total':1,'items':[{'zone':'example.com','state':'matches',"
                             "'records':['the NS record'],'servers':[{'server':'ns1'}]}]}",
    [CTL_FROM_PROBLEMS] = "{'items':[{'name':'MemberAdvice','severity':'note'}]}"};

struct change {
    enum ctl_source source;
    const char *from, *to; /* from NULL: no change */
};

static struct ctl_doctor_facts facts_with(const struct change *changes, size_t count)
{
    struct ctl_doctor_facts facts = {.now_ms = NOW_MS, .options = " --context prod"};
    for (enum ctl_source s = 0; s < CTL_SOURCES; s++) {
        char *text = gtm_strdup(healthy[s]);
        for (size_t i = 0; i < count; i++) {
            if (changes[i].source != s || !changes[i].from)
                continue;
            const char *at = strstr(text, changes[i].from);
            assert_non_null(at);
            char *next = gtm_asprintf("%.*s%s%s", (int)(at - text), text, changes[i].to,
                                      at + strlen(changes[i].from));
            gtm_free(text);
            text = next;
        }
        for (char *c = strchr(text, '\''); c; c = strchr(c, '\''))
            *c = '"';
        facts.answers[s].root = gtm_json_parse(text, strlen(text), NULL);
        assert_non_null(facts.answers[s].root);
        gtm_free(text);
    }
    return facts;
}

static void facts_fini(struct ctl_doctor_facts *facts)
{
    for (int s = 0; s < CTL_SOURCES; s++)
        gtm_json_free(facts->answers[s].root);
}

/* wanted: "name=status " of each check that is not ok. The report must contain the text. */
static void assert_report(struct ctl_doctor_facts *facts, const char *wanted, const char *text)
{
    struct gtm_json *checks = ctl_doctor_judge(facts);
    char *printed = gtm_json_print(checks, false);
    struct gtm_buf found = {0};
    for (const struct gtm_json *c = gtm_json_first(checks); c; c = gtm_json_next(c))
        if (strcmp(gtm_json_str(c, "status", ""), "ok") != 0)
            gtm_buf_addf(&found, "%s=%s ", gtm_json_str(c, "name", ""),
                         gtm_json_str(c, "status", ""));
    if (strcmp(found.data ? found.data : "", wanted) != 0 || !strstr(printed, text))
        fail_msg("wanted '%s' and '%s', found '%s' in %s", wanted, text,
                 found.data ? found.data : "", printed);
    bool fails = strstr(wanted, "=fail"),
         open = strstr(wanted, "=warning") || strstr(wanted, "=unknown");
    assert_int_equal(ctl_doctor_fails(checks, false), fails);
    assert_int_equal(ctl_doctor_fails(checks, true),
                     fails || (open && strncmp(wanted, "tuning=", 7) != 0));
    gtm_buf_fini(&found);
    gtm_free(printed);
    gtm_json_free(checks);
    facts_fini(facts);
}

#define STATUS CTL_FROM_STATUS
#define NODES  CTL_FROM_NODES
#define CERTS  CTL_FROM_CERTIFICATES
#define ZONES  CTL_FROM_DELEGATIONS
#define PROBLEM(text)                                                      \
    {                                                                      \
        CTL_FROM_PROBLEMS, "'name':'MemberAdvice','severity':'note'", text \
    }

/* clang-format off */
static const struct {
    const char *wanted, *text;
    struct change changes[2];
} cases[] = {
    {"", "The first to expire is the certificate of node a (api.tls)", {{0}}},
    {"nodes=fail ", "Node c cannot be reached at [2001:db8::3]:8443 from b", {{NODES, "['a','b']", "['a'],'unseen_by':['b']"}}},
    {"nodes=unknown ", "has just started", {{NODES, "['a','b']", "[],'unseen_by':['b'],'started':'2026-12-31T23:59:58Z'"}}},
    {"nodes=unknown ", "whether they reach node c", {{NODES, "['a','b']", "['a']"}}},
    {"nodes=fail ", "Node d in eu is down", {{NODES, "'missing':[]", "'missing':[{'name':'d','region':'eu'}]"}}},
    {"nodes=warning ", "is drained", {{NODES, "'missing':[]", "'missing':[{'name':'d','admin':{'state':'drain'}}]"}}},
    {"etcd=fail ", "The loss of us would stop changes and database failovers: it has 2 of etcd's 3", {{NODES, "'eu'", "'us'"}}},
    {"etcd=warning ", "it has 3 of etcd's 3", {{NODES, "'eu'", "'us'"}, {NODES, "'ap'", "'us'"}}},
    {"etcd=fail ", "it has 2 of etcd's 4", {{STATUS, "'members':[", "'members':[{'peer_url':'https://192.0.2.1:2480'},"}}},
    {"etcd=fail ", "1 of etcd's 2", {{STATUS, ".2:2380'", ".2:2380','learner':true"}}},
    {"etcd=unknown ", "member https://192.0.2.22:2380 is not known", {{STATUS, ".2:2380", ".22:2380"}}},
    {"", "of its 3 voting", {{STATUS, ".2:2380", ".22:2380"}, {STATUS, "{},", "{'us':1,'eu':1,'ap':1},"}}},
    {"etcd=unknown ", "is not known", {{STATUS, ".2:2380", ".22:2380"}, {STATUS, "{},", "{'us':2,'eu':2,'ap':1},"}}},
    {"etcd=fail ", "The loss of us", {{NODES, "'eu'", "'us'"}, {STATUS, "{},", "{'us':1,'eu':1,'ap':1},"}}},
    {"etcd=unknown ", "how many members", {{STATUS, "'members':", "'unlisted':"}, {STATUS, "{'url':'e1'},", ""}}},
    {"etcd=unknown ", "names only 2 of 3", {{STATUS, "{'url':'e1'},", ""}}},
    {"etcd=fail ", "start it", {PROBLEM("'name':'StoreMemberAway','severity':'warning','hint':'start it'")}},
    {"nodes=unknown etcd=fail certificates=unknown secret-key=unknown versions=unknown standbys=unknown tuning=unknown snapshot=unknown drill=unknown ",
     "until node a reaches etcd", {{STATUS, "fresh", "away"}}},
    {"nodes=not_applicable etcd=not_applicable secret-key=not_applicable clocks=not_applicable versions=not_applicable snapshot=not_applicable ",
     "standalone", {{STATUS, "'cluster'", "'other'"}}},
    {"certificates=warning ", "will fail in 9 days", {{CERTS, "2027-06-01", "2027-01-10"}}},
    {"certificates=fail ", "will fail in 24 hours", {{CERTS, "2027-06-01", "2027-01-02"}}},
    {"certificates=fail ", "will fail in 24 hours", {{CERTS, "2027-06-01", "2027-01-02"}, PROBLEM("'name':'CertificateExpiresSoon','severity':'warning'")}},
    {"certificates=warning ", "have the database server reload", {{CERTS, "2027-06-01", "2027-01-02"}, {CERTS, "'node','holder'", "'database','holder'"}}},
    {"certificates=fail ", "expired 2 days ago", {{CERTS, "2027-06-01", "2026-12-30"}}},
    {"certificates=unknown secret-key=unknown ", "it is down", {{CERTS, "'items':[", "'items':[{'kind':'node','holder':'d','why':'it is down'},"}}},
    {"secret-key=fail ", "of node a (k2) differs from that of node b (k1)", {{CERTS, "k1", "k2"}}},
    {"secret-key=fail ", "Node a cannot read", {{CERTS, "k1", ""}}},
    {"secret-key=warning ", "Node a has no secret_key", {{CERTS, "'k1'", "null"}}},
    {"", "the same one (k1)", {{CERTS, "'k1'", "null,'keyless':true"}}},
    {"secret-key=fail ", "agent", {PROBLEM("'name':'SecretFileWrong','severity':'warning','detail':'the agent could not decrypt'")}},
    {"problems=warning ", "SecretFileWrong", {PROBLEM("'name':'SecretFileWrong','severity':'warning','detail':'login to etcd'")}},
    {"clocks=fail ", "node c is 6 seconds ahead of that of node b", {{CTL_FROM_PEERS, "0.1", "4"}}},
    {"clocks=unknown ", "only 2 of the 3", {{CTL_FROM_PEERS, "true", "false"}}},
    {"versions=warning ", "Node b has version 0.9", {{NODES, "'eu','build':'1.0'", "'eu','build':'0.9'"}}},
    {"delegation=warning ", "the NS record", {{ZONES, "matches", "not_delegated"}}},
    {"delegation=fail ", "is gone", {{ZONES, "'matches'", "'not_delegated','was_delegated':true"}}},
    {"delegation=warning ", "gtmctl zone move example.com", {{ZONES, "matches", "elsewhere"}}},
    {"delegation=fail ", "is wrong", {{ZONES, "matches", "wrong"}}},
    {"delegation=warning ", "is incomplete", {{ZONES, "matches", "partial"}}},
    {"delegation=unknown ", "dns.parent_check in /etc/gtm/node.yaml", {{ZONES, "matches", "not_checked"}}},
    {"delegation=unknown ", "has not ended", {{ZONES, "'matches'", "'matches','checking':true"}}},
    {"delegation=unknown ", "the first 1 of 2000", {{ZONES, "'total':1", "'total':2000"}}},
    {"delegation=fail ", "example.com over TCP: refused", {{ZONES, "'ns1'", "'ns1','tcp_error':'refused'"}}},
    {"delegation=fail ", "DomainWouldBreak", {{ZONES, "matches", "partial"}, PROBLEM("'name':'DomainWouldBreak','severity':'critical','subject':'zone/example.com'")}},
    {"tuning=warning ", "not use BBR on us of database orders", {{CTL_FROM_GROUPS, "bbr", "cubic"}}},
    {"tuning=warning ", "wal_compression = on", {{CTL_FROM_GROUPS, "''", "'wal_compression'"}}},
    {"tuning=warning ", "cost_delay", {{CTL_FROM_GROUPS, "''", "'wal_compression,autovacuum'"}}},
    {"tuning=unknown ", "Start the agent", {{CTL_FROM_GROUPS, "'bbr'", "null"}}},
    {"tuning=not_applicable ", "several regions", {{CTL_FROM_GROUPS, "bbr", "cubic"}, {CTL_FROM_GROUPS, "'region':'eu'", "'region':'us'"}}},
    {"standbys=fail ", "gtmctl replication preflight orders --context prod", {{CTL_FROM_GROUPS, "same", "differ"}}},
    {"standbys=unknown ", "have not been compared", {{CTL_FROM_GROUPS, "same", "unknown"}}},
    {"standbys=not_applicable ", "no other client rules", {{CTL_FROM_GROUPS, "postgresql", "redis"}}},
    {"alerts=warning ", "gtmctl alert test pager --context prod", {{CTL_FROM_ALERTS, "'2026-12-01T00:00:00Z'", "null"}}},
    {"alerts=warning ", "notifies nobody", {{CTL_FROM_ALERTS, "receivers", "none"}}},
    {"alerts=fail ", "AlertNotDelivered", {PROBLEM("'name':'AlertNotDelivered','severity':'warning'")}},
    {"snapshot=warning ", "gtmctl snapshot save '/var/my gtm/snapshots/2027-01-01-000000' --context prod", {{STATUS, "2026-12-31", "2026-12-01"}}},
    {"drill=warning ", "gtmctl drill run weekly", {{CTL_FROM_DRILLS, "'2026-12-29T00:00:00Z'", "null"}}},
    {"drill=fail ", "DrillFailed", {PROBLEM("'name':'DrillFailed','severity':'warning'")}},
    {"problems=fail ", "Pool www is down.", {PROBLEM("'name':'PoolDown','severity':'critical','title':'Pool www is down'")}},
};
/* clang-format on */

static void each_fault_shows_in_its_own_check(void **state)
{
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct ctl_doctor_facts facts = facts_with(cases[i].changes, 2);
        assert_report(&facts, cases[i].wanted, cases[i].text);
    }
}

static void a_problem_of_several_nodes_is_said_once(void **state)
{
    const struct change twice = PROBLEM("'name':'ParentSilent','severity':'warning','detail':'a'},"
                                        "{'name':'ParentSilent','severity':'warning','detail':'b'");
    struct ctl_doctor_facts facts = facts_with(&twice, 1);
    struct gtm_json *checks = ctl_doctor_judge(&facts);
    const struct gtm_json *last = gtm_json_first(checks);
    while (gtm_json_next(last) != NULL)
        last = gtm_json_next(last);
    assert_int_equal(gtm_json_count(gtm_json_get(last, "findings")), 1);
    gtm_json_free(checks);
    facts_fini(&facts);
}

static void a_check_without_its_answer_never_passes(void **state)
{
    static const char *const unknown[CTL_SOURCES] = {
        [CTL_FROM_NODES] = "nodes=unknown etcd=unknown versions=unknown ",
        [CTL_FROM_PEERS] = "clocks=unknown ",
        [CTL_FROM_CERTIFICATES] = "certificates=unknown secret-key=unknown ",
        [CTL_FROM_GROUPS] = "standbys=unknown tuning=unknown ",
        [CTL_FROM_ALERTS] = "alerts=unknown ",
        [CTL_FROM_DRILLS] = "drill=unknown ",
        [CTL_FROM_DELEGATIONS] = "delegation=unknown ",
        [CTL_FROM_PROBLEMS] = ("nodes=unknown etcd=unknown certificates=unknown secret-key=unknown "
                               "clocks=unknown delegation=unknown standbys=unknown alerts=unknown "
                               "snapshot=unknown drill=unknown problems=unknown ")};
    for (int s = CTL_FROM_NODES; s < CTL_SOURCES; s++) {
        struct ctl_doctor_facts facts = facts_with(NULL, 0);
        gtm_json_free(facts.answers[s].root);
        facts.answers[s] = (struct ctl_answer){.why = "it hangs"};
        assert_report(&facts, unknown[s], "it hangs");
    }
}

static void assert_judged(const struct ctl_doctor_facts *facts)
{
    struct gtm_json *checks = ctl_doctor_judge(facts);
    assert_int_equal(gtm_json_count(checks), 13);
    gtm_json_free(checks);
}

/* Each value in turn becomes one of another type. */
static void any_json_is_judged(void **state)
{
    static const char *const odd[] = {"null",  "'x'",    "-9223372036854775807",
                                      "1e300", "[1,[]]", "{'a':{}}"};
    for (enum ctl_source s = 0; s < CTL_SOURCES; s++)
        for (const char *at = strstr(healthy[s], "':"); at; at = strstr(at + 1, "':"))
            for (size_t i = 0; i < sizeof(odd) / sizeof(odd[0]); i++) {
                char *to = gtm_asprintf("':%s,'was%s", odd[i], at);
                struct ctl_doctor_facts facts = facts_with(&(struct change){s, at, to}, 1);
                assert_judged(&facts);
                facts_fini(&facts);
                gtm_free(to);
            }
}

static void the_users_own_certificate_counts(void **state)
{
    struct ctl_doctor_facts facts = facts_with(NULL, 0);
    struct gtm_buf found = {0};
    facts.cert = "ada.pem";
    facts.ca = "ca.pem";
    facts.expiry = (struct gtm_expiry){.cert_ms = NOW_MS + 5 * DAY_MS};
    struct gtm_json *rows = ctl_certificates(&facts);
    for (const struct gtm_json *row = gtm_json_first(rows); row; row = gtm_json_next(row))
        gtm_buf_addf(&found, "%s %s %s;", gtm_json_str(row, "kind", ""),
                     gtm_json_str(row, "holder", ""), gtm_json_str(row, "state", ""));
    assert_string_equal(found.data,
                        "user you expiring;node a valid;ca a and 1 more valid;ca you unknown;");
    gtm_buf_fini(&found);
    gtm_json_free(rows);
    assert_report(&facts, "certificates=warning ",
                  "in 5 days, when your certificate ada.pem expires");
}

static void a_login_has_a_ca_but_no_certificate(void **state)
{
    struct ctl_doctor_facts facts = facts_with(NULL, 0);
    facts.ca = "ca.pem";
    facts.expiry = (struct gtm_expiry){.ca_ms = NOW_MS + 5 * DAY_MS};
    assert_report(&facts, "certificates=warning ", "in 5 days, when your CA ca.pem expires");
}

static void words_stay_words_in_a_shell(void **state)
{
    struct gtm_buf out = {0};
    ctl_doctor_quote(&out, "");
    ctl_doctor_quote(&out, "/a-1.pem");
    ctl_doctor_quote(&out, "it's $HOME");
    assert_string_equal(out.data, "''/a-1.pem'it'\\''s $HOME'");
    gtm_buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_fault_shows_in_its_own_check),
        cmocka_unit_test(a_problem_of_several_nodes_is_said_once),
        cmocka_unit_test(a_check_without_its_answer_never_passes),
        cmocka_unit_test(any_json_is_judged),
        cmocka_unit_test(the_users_own_certificate_counts),
        cmocka_unit_test(a_login_has_a_ca_but_no_certificate),
        cmocka_unit_test(words_stay_words_in_a_shell),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
