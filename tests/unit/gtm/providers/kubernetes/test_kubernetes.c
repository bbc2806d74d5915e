/* SPDX-License-Identifier: Apache-2.0
 *
 * What the provider `kubernetes` reads in objects that no server of the e2e tests makes, and what
 * all providers share. JSON is written with single quotes here.
 */
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/kubernetes_object.h"
#include "gtm/providers/kubernetes/kubernetes_read.h"
#include "gtm/providers/provider_int.h"

// clang-format off
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
// clang-format on
#include <stdio.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct gtm_json *json(const char *fmt, ...) GTM_PRINTF(1, 2);
static struct gtm_json *json(const char *fmt, ...)
{
    struct gtm_error err = {0};
    char text[2048];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    for (char *c = text; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    struct gtm_json *value = gtm_json_parse(text, strlen(text), &err);
    if (!value)
        fail_msg("%s: %s", text, err.text);
    return value;
}

static void test_quantities(void **state)
{
    static const struct {
        const char *text;
        double value;
    } cases[] = {{"250m", 0.25},  {"1.5Gi", 0x1.8p30}, {"2e3", 2000}, {"1E", 1e18},
                 {"1Ei", 0x1p60}, {"+3k", 3000},       {"0", 0},      {"", -1},
                 {"1 Gi", -1},    {"1gi", -1},         {"0x10", -1},  {"inf", -1},
                 {"1e999", -1},   {" 1", -1},          {NULL, -1}};
    for (size_t i = 0; i < COUNT(cases); i++)
        if (gtm_kube_quantity(cases[i].text) != cases[i].value)
            fail_msg("%s is %g", cases[i].text, gtm_kube_quantity(cases[i].text));
}

#define CPU(n)     "{'resources':{'requests':{'cpu':'" n "'}}}"
#define SIDECAR(n) "{'restartPolicy':'Always','resources':{'requests':{'cpu':'" n "'}}}"
#define ONE        "'containers':[" CPU("1") "]"
#define CLASS(op)                                                                       \
    "'scopeSelector':{'matchExpressions':[{'scopeName':'PriorityClass','operator':'" op \
    "','values':['high']}]}"

/* Two replicas run, and 6 of 10 processors are free. */
static void test_what_a_quota_allows(void **state)
{
    static const struct {
        const char *pod, *scope;
        int64_t replicas;
    } cases[] = {
        {ONE, "", 8},
        {"'containers':[" CPU("0.1") "," CPU("200m") "]", "", 22},
        {"'containers':[{'resources':{'limits':{'cpu':'2'}}}]", "", 5},
        {ONE ",'initContainers':[" CPU("3") "]", "", 4},
        {ONE ",'initContainers':[" SIDECAR("1") "]", "", 5},
        {ONE ",'initContainers':[" SIDECAR("1") "," CPU("5") "]", "", 3},
        {"'containers':[{}]", "", GTM_ACT_UNKNOWN},
        {ONE, "'scopes':['NotTerminating','NotBestEffort']", 8},
        {ONE, "'scopes':['Terminating']", GTM_ACT_UNKNOWN},
        {ONE, CLASS("In"), GTM_ACT_UNKNOWN},
        {ONE, CLASS("NotIn"), 8},
        {ONE ",'priorityClassName':'high'", CLASS("In"), 8},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct gtm_act_ceiling ceiling = {.replicas = GTM_ACT_UNKNOWN};
        struct gtm_json *workload =
            json("{'spec':{'template':{'spec':{%s}}},'status':{'replicas':2}}", cases[i].pod);
        struct gtm_json *quota = json("{'spec':{%s},'status':{'hard':{'cpu':'10','secrets':'1'},"
                                      "'used':{'cpu':'4','secrets':'1'}}}",
                                      cases[i].scope);
        gtm_kube_quota(quota, workload, &ceiling);
        if (ceiling.replicas != cases[i].replicas)
            fail_msg("case %zu allows %lld", i, (long long)ceiling.replicas);
        gtm_json_free(workload);
        gtm_json_free(quota);
    }
}

static void test_room_counts_only_when_it_is_said_to_be_there(void **state)
{
    static const struct {
        const char *type, *reason, *more;
        int64_t warm;
    } cases[] = {{"ReadyForProvisioning", "", "", 0},
                 {"Provisioning", "FakePodsInjected", "", 0},
                 {"Provisioning", "FakePodsInjected", ",'readyReplicas':2", 2},
                 {"Provisioning", "FitsExistingCapacity", "", 4}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct gtm_json *buffer = json("{'spec':{'replicas':4},'status':{'replicas':5,'conditions':"
                                       "[{'type':'%s','status':'True','reason':'%s'}]%s}}",
                                       cases[i].type, cases[i].reason, cases[i].more);
        assert_int_equal(gtm_kube_warm(buffer), cases[i].warm);
        gtm_json_free(buffer);
    }
}

static void test_what_is_not_said_is_unknown(void **state)
{
    struct gtm_kube_objects objects = {.workload = json("{'spec':{'replicas':3},'status':{}}"),
                                       .hpa =
                                           json("{'metadata':{'annotations':{'gtm/own-floor':'2'}},"
                                                "'spec':{'minReplicas':5,'maxReplicas':'many'}}")};
    struct gtm_act_seen seen;
    gtm_act_seen_clear(&seen);
    gtm_kube_read(&objects, &seen);
    assert_int_equal(seen.ready, GTM_ACT_UNKNOWN);
    assert_int_equal(seen.ceilings_count, 0);
    assert_int_equal(seen.own_floor, 2); /* without field owners the note is believed */
    gtm_json_add_i64(gtm_json_get(objects.workload, "status"), "observedGeneration", 1);
    gtm_kube_read(&objects, &seen);
    assert_int_equal(seen.ready, 0);
    gtm_json_free(objects.workload);
    gtm_json_free(objects.hpa);
}

static void test_what_pauses_keda(void **state)
{
    static const struct {
        const char *key, *value;
        bool hinders;
    } cases[] = {{"paused", "true", true},
                 {"paused", "True", true},
                 {"paused", "1", true},
                 {"paused", "no", true},
                 {"paused", "", true},
                 {"paused", "false", false},
                 {"paused", "0", false},
                 {"paused", "F", false},
                 {"paused-scale-out", "TRUE", true},
                 {"paused-scale-out", "False", false},
                 {"paused-scale-in", "true", false},
                 {"paused-replicas", "0", true},
                 {"paused-replicas", "", true}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct gtm_kube_objects objects = {
            .scaled = json("{'metadata':{'annotations':{'autoscaling.keda.sh/%s':'%s'}}}",
                           cases[i].key, cases[i].value)};
        struct gtm_act_seen seen;
        gtm_act_seen_clear(&seen);
        gtm_kube_read(&objects, &seen);
        if ((strstr(seen.hindrance, "is paused") != NULL) != cases[i].hinders)
            fail_msg("%s: '%s' gives '%s'", cases[i].key, cases[i].value, seen.hindrance);
        gtm_json_free(objects.scaled);
    }
}

static void test_names(void **state)
{
    static const char *const wrong[] = {"",    "deployments/", "pods/www", "sts/a/b",
                                        "WWW", "..",           "a?b"};
    bool stateful;
    assert_string_equal(gtm_kubernetes_object("StatefulSet.apps/db", &stateful), "db");
    assert_true(stateful);
    assert_string_equal(gtm_kubernetes_object("www", &stateful), "www");
    assert_false(stateful);
    for (size_t i = 0; i < COUNT(wrong); i++)
        assert_null(gtm_kubernetes_object(wrong[i], &stateful));
    struct gtm_json *other = json("{'spec':{'scaleTargetRef':{'apiVersion':'apps.kruise.io/v1',"
                                  "'kind':'StatefulSet','name':'db'}}}");
    assert_false(gtm_kube_targets(other, "StatefulSet", "db"));
    gtm_json_free(other);
}

/* --- a provider that never gets as far as the network: its token is missing --- */

struct world {
    struct gtm_provider_opts opts;
    struct gtm_provider *provider;
    unsigned answers;
};

static int set_up(void **state)
{
    static const char node[] = "node: {name: n, region: a}\ncluster_file: c.yaml\nkubernetes: "
                               "{url: \"https://127.0.0.1:1\", token: {file: /nonexistent/t}}\n",
                      intent[] =
                          "regions: [{name: a}]\npools: [{name: www, endpoints: [{name: e, "
                          "region: a, addresses: [192.0.2.1]}]}]\nfleets: [{name: www, pool: "
                          "www, provider: {kind: kubernetes, in: {a: {namespace: b}}}}]\n";
    static struct world w;
    struct gtm_diags diags = {0};
    w = (struct world){.opts = {gtm_loop_new(), gtm_clock_system(),
                                gtm_intent_parse("c.yaml", intent, strlen(intent), &diags),
                                gtm_node_parse("n.yaml", node, strlen(node), &diags), 0, 0}};
    gtm_diags_fini(&diags);
    *state = &w;
    return w.opts.loop && w.opts.intent && w.opts.node ? 0 : -1;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    gtm_loop_free(w->opts.loop);
    gtm_intent_unref((struct gtm_intent *)w->opts.intent);
    gtm_node_free((struct gtm_node *)w->opts.node);
    return 0;
}

static void again_then_close(void *arg, const struct gtm_act_result *result)
{
    struct world *w = arg;
    if (++w->answers == 1) {
        assert_int_equal(w->provider->ops->check(w->provider, again_then_close, w), GTM_OK);
    } else {
        gtm_provider_close(w->provider);
        gtm_loop_stop(w->opts.loop);
    }
    assert_int_equal(result->code, GTM_EDENIED);
    assert_non_null(strstr(result->text, "/nonexistent/t"));
}

static void test_one_call_at_a_time_and_done_may_do_anything(void **state)
{
    struct world *w = *state;
    struct gtm_error err = {0};
    w->provider = gtm_provider_open(&w->opts, &err);
    assert_non_null(w->provider);
    assert_int_equal(w->provider->ops->look(w->provider, false, again_then_close, w), GTM_OK);
    assert_int_equal(w->provider->ops->check(w->provider, again_then_close, w), GTM_ESTATE);
    assert_int_equal(w->answers, 0);
    gtm_loop_run(w->opts.loop);
    assert_int_equal(w->answers, 2);
}

static void test_opening_without_memory(void **state)
{
    struct world *w = *state;
    for (uint64_t n = 1; !w->provider; n++) {
        struct gtm_error err = {0};
        gtm_mem_fail_at(n, 1);
        w->provider = gtm_provider_open(&w->opts, &err);
        gtm_mem_fail_at(0, 0);
        assert_int_equal(err.code, w->provider ? GTM_OK : GTM_ENOMEM);
    }
    gtm_provider_close(w->provider);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_quantities),
        cmocka_unit_test(test_what_a_quota_allows),
        cmocka_unit_test(test_room_counts_only_when_it_is_said_to_be_there),
        cmocka_unit_test(test_what_is_not_said_is_unknown),
        cmocka_unit_test(test_what_pauses_keda),
        cmocka_unit_test(test_names),
        cmocka_unit_test_setup_teardown(test_one_call_at_a_time_and_done_may_do_anything, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_opening_without_memory, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
