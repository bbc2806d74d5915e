/* SPDX-License-Identifier: Apache-2.0
 *
 * The scouts of two nodes over one store, with real answers and listeners on loopback. The test
 * takes the drill's steps.
 */
#include "gtm/base/mem.h"
#include "gtm/coord/store_file.h"
#include "gtm/failover/synthetic/synthetic_int.h"
#include "gtm/model/drill.h"
#include "gtm/operations/operations.h"
#include "tests/support/compile.h"
#include "tests/support/deadline.h"
#include "tests/support/publish_fixture.h"
#include "tests/support/temp_dir.h"
#include "tests/support/unit.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define DEADLINE_MS 60000

static const char intent_form[] =
    "regions: [{name: us}, {name: eu}, {name: ap}, {name: spare}, {name: bare}]\n"
    "monitors: [{name: m, kind: tcp, port: %u}, {name: beat, kind: icmp}]\n"
    "pools:\n"
    "  - name: p\n"
    "    monitors: [beat, m]\n"
    "    endpoints: [{name: u, region: us, addresses: 127.61.0.1, host: u.example.net},\n"
    "                {name: e, region: eu, addresses: 127.61.0.2, host: e.example.net},\n"
    "                {name: a, region: ap, addresses: 127.61.0.3, host: a.example.net},\n"
    "                {name: s, region: spare, addresses: 127.61.0.4, host: s.example.net, weight: "
    "0}]\n"
    "  - {name: q, monitors: [beat], endpoints: [{name: b, region: bare, addresses: 127.61.0.5}]}\n"
    "policies:\n"
    "  - {name: first, pool: p, steer: failover, order: [us, eu]}\n"
    "  - {name: geo, pool: p, steer: geo, ttl: 1s, default: [us],\n"
    "     routes: [{match: {networks: [10.2.0.0/16]}, regions: [eu, us]},\n"
    "              {match: {networks: ['2a00:3::/32']}, regions: [ap]}]}\n"
    "  - {name: sticks, pool: p, steer: sticky, ttl: 1s}\n"
    "  - {name: other, pool: q, steer: multivalue}\n"
    "zones:\n"
    "  - name: example.com\n"
    "    file: %s/zone\n"
    "    names: [{name: first, policy: first}, {name: '@', policy: geo}, {name: twin, policy: "
    "geo},\n"
    "            {name: '*.app', types: [CNAME], policy: sticks}, {name: other, policy: other}]\n";

struct node {
    struct gtm_node conf;
    struct gtm_in_force now;
    struct gtm_host host;
    struct gtm_synthetic_opts opts;
    struct gtm_synthetic *scouts;
};

static struct world {
    char dir[TEST_TEMP_DIR_BYTES];
    int listeners[3];
    struct gtm_loop *loop;
    struct gtm_store *store;
    struct gtm_events *events;
    struct gtm_intent *intent;
    struct gtm_state *state;
    struct gtm_states *states;
    struct gtm_publisher *publisher;
    struct node nodes[2];
    struct gtm_operation op;
    struct gtm_synthetic_status now;
    uint64_t deadline_ms;
} w;

static void on_view(void *ctx, struct dns_view *view)
{
    dns_view_unref(view);
}

static int on_flip(void *ctx, const struct gtm_states *states, const struct gtm_touched *touched)
{
    return 0;
}

static bool yes(void *ctx)
{
    return true;
}

static void committed(void *arg, const struct gtm_store_result *result)
{
    assert_int_equal(result->code, 0);
    gtm_loop_stop(w.loop);
}

/* One port on three addresses. The kernel accepts. */
static unsigned listen_all(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET};
    for (unsigned i = 0; i < 3; i++) {
        socklen_t len = sizeof(at);
        at.sin_addr.s_addr = htonl(0x7f3d0001 + i);
        w.listeners[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (bind(w.listeners[i], (struct sockaddr *)&at, len) != 0) {
            for (unsigned k = 0; k <= i; k++)
                close(w.listeners[k]);
            return 0;
        }
        assert_int_equal(listen(w.listeners[i], 4096), 0);
        assert_int_equal(getsockname(w.listeners[i], (struct sockaddr *)&at, &len), 0);
    }
    return ntohs(at.sin_port);
}

static void publish(void)
{
    char text[sizeof(intent_form) + 100];
    struct gtm_diags diags = {0};
    unsigned port = 0;
    for (unsigned tries = 0; port == 0 && tries < 20; tries++)
        port = listen_all();
    snprintf(text, sizeof(text), "%s/zone", w.dir);
    test_write_file(text, publish_zone_text);
    snprintf(text, sizeof(text), intent_form, port, w.dir);
    w.intent = gtm_intent_parse("cluster.yaml", text, strlen(text), &diags);
    struct gtm_compiled *compiled = w.intent ? gtm_compile(w.intent, NULL, NULL, &diags) : NULL;
    if (!compiled)
        gtm_diags_print(&diags, stderr);
    assert_non_null(compiled);
    w.states = gtm_states_new(w.intent);
    w.publisher = gtm_publisher_new(on_view, NULL);
    assert_int_equal(gtm_publisher_install(w.publisher, compiled, w.states, NULL), 0);
    gtm_compiled_unref(compiled);
    gtm_diags_fini(&diags);
}

static int setup(void **state)
{
    static char names[2][3] = {"n1", "n2"}, regions[2][3] = {"us", "eu"};
    struct gtm_error damage, err = {0};
    w = (struct world){.loop = gtm_loop_new(), .deadline_ms = synthetic__now_ms() + DEADLINE_MS};
    assert_int_equal(test_temp_dir_make("scouts", w.dir), 0);
    publish();
    assert_int_equal(gtm_store_file_open(w.loop, w.dir, &w.store, &damage, &err), 0);
    w.events = gtm_events_new(gtm_clock_system());
    w.state = gtm_state_new_alone(&(struct gtm_state_opts){
        .loop = w.loop, .store = w.store, .events = w.events, .flip = on_flip});
    gtm_state_commit(w.state, gtm_state_prepare(w.state, w.intent));
    for (unsigned i = 0; i < 2; i++) {
        struct node *n = &w.nodes[i];
        n->conf = (struct gtm_node){.name = names[i], .region = regions[i]};
        n->now = (struct gtm_in_force){.node = &n->conf, .intent = w.intent};
        n->host = (struct gtm_host){.loop = w.loop,
                                    .clock = gtm_clock_system(),
                                    .now = &n->now,
                                    .store = w.store,
                                    .in_cluster = true};
        n->opts = (struct gtm_synthetic_opts){
            .host = &n->host, .state = w.state, .publisher = w.publisher, .takes_part = yes};
        n->scouts = gtm_synthetic_new(&n->opts);
    }
    w.op = (struct gtm_operation){.id = "20261226-100000-abcdef",
                                  .kind = GTM_DRILL_KIND,
                                  .subject = GTM_DRILL_SUBJECT,
                                  .from = "eu",
                                  .with = "drain",
                                  .began_ms = 1};
    return 0;
}

static int teardown(void **state)
{
    for (unsigned i = 0; i < 2; i++)
        gtm_synthetic_module.stop(w.nodes[i].scouts);
    gtm_store_close(w.store);
    gtm_state_free(w.state);
    gtm_events_free(w.events);
    gtm_publisher_free(w.publisher);
    gtm_states_free(w.states);
    gtm_intent_unref(w.intent);
    gtm_loop_free(w.loop);
    for (unsigned i = 0; i < 3; i++)
        close(w.listeners[i]);
    return test_temp_dir_remove(w.dir);
}

/* A tenth of a second passes, which the nodes take for a second; then n1 judges. */
static void turn(void)
{
    if (synthetic__now_ms() > w.deadline_ms)
        fail_deadline("waited in vain; the scouts say: %s", w.now.text);
    test_run_ms(w.loop, 100);
    for (unsigned i = 0; i < 2; i++)
        gtm_synthetic_module.second(w.nodes[i].scouts);
    gtm_synthetic_status(w.nodes[0].scouts, &w.op, false, 0, &w.now);
}

/* NULL: it ends. */
static void step(const char *name)
{
    int64_t revision = GTM_STORE_ABSENT;
    struct gtm_operation stored;
    if (w.op.steps_count > 0)
        assert_int_equal(gtm_journal_get(w.store, w.op.id, &stored, &revision, NULL), 0);
    if (name)
        snprintf(w.op.steps[w.op.steps_count++].name, GTM_OPERATION_WORD_BYTES, "%s", name);
    w.op.state = name ? GTM_OPERATION_RUNNING : GTM_OPERATION_DONE;
    const struct gtm_journal_write write = {.op = &w.op, .revision = revision};
    assert_int_equal(gtm_journal_commit(w.store, &write, committed, NULL), 0);
    assert_int_equal(gtm_loop_run(w.loop), 0);
    do
        turn();
    while (name && !w.now.caught_up);
}

static void take_out(unsigned endpoint)
{
    struct gtm_touched touched;
    assert_int_equal(gtm_touched_init(&touched, w.intent->pools_count), 0);
    gtm_states_set_health(w.states, 0, endpoint, GTM_FAMILY_V4, GTM_HEALTH_DOWN, &touched);
    assert_int_equal(gtm_publisher_flip(w.publisher, w.states, &touched, NULL), 0);
    gtm_touched_fini(&touched);
}

static int on_key(void *arg, const struct gtm_store_entry *entry)
{
    return 1;
}

static double number_at(const struct gtm_json *root, const char *pointer)
{
    return gtm_json_as_num(gtm_json_pointer(root, pointer), -1);
}

static bool no(void *ctx)
{
    return false;
}

static void a_standalone_node_that_is_starting_does_not_blame_its_node_file(void **state)
{
    struct node *n = &w.nodes[0];
    struct gtm_synthetic_opts opts = n->opts;
    char why[GTM_OPERATION_TEXT_BYTES];
    opts.takes_part = no;
    n->host.in_cluster = false;
    struct gtm_synthetic *synthetic = gtm_synthetic_new(&opts);
    assert_int_equal(gtm_synthetic_count_names(synthetic, "us", why), 0);
    assert_non_null(strstr(why, "need the role health"));
    n->conf.roles = GTM_ROLE_HEALTH;
    assert_int_equal(gtm_synthetic_count_names(synthetic, "us", why), 0);
    assert_non_null(strstr(why, "while it starts or stops"));
    gtm_synthetic_module.stop(synthetic);
}

static void names_are_those_whose_users_are_there(void **state)
{
    const struct gtm_synthetic_opts *opts = &w.nodes[0].opts;
    struct synthetic__name names[SYNTHETIC_NAMES_MAX];
    struct synthetic__answer answer;
    struct gtm_network client;
    char why[GTM_OPERATION_TEXT_BYTES];
    assert_int_equal(synthetic__choose_names(opts, "eu", names, why), 2);
    assert_string_equal(names[0].text, "example.com");
    assert_string_equal(names[1].text, "scout.app.example.com");
    assert_true(synthetic__find_client(opts, &names[0], 1, &client, &answer));
    assert_memory_equal(client.addr, "\x0a\x02", 2);
    assert_memory_equal(answer.address.addr, "\x7f\x3d\x00\x02", 4);
    assert_true(synthetic__find_client(opts, &names[0], 2, &client, &answer));
    assert_int_equal(client.family, 6);
    assert_true(synthetic__find_client(opts, &names[1], 2, &client, &answer));
    assert_string_equal(answer.host, "a.example.net");
    assert_int_equal(gtm_synthetic_count_names(w.nodes[0].scouts, "us", why), 3);
    assert_int_equal(gtm_synthetic_count_names(w.nodes[0].scouts, "spare", why), 1);
    assert_int_equal(gtm_synthetic_count_names(w.nodes[0].scouts, "nowhere", why), 0);
    assert_int_equal(gtm_synthetic_count_names(w.nodes[0].scouts, "bare", why), 0);
    assert_non_null(strstr(why, "give its pool a monitor"));
}

static void an_address_of_another_pool_is_no_server_of_the_name(void **state)
{
    struct synthetic__name name = {.policy = "geo"};
    struct synthetic__answer answer = {.address = {4, 32, {127, 61, 0, 5}}};
    struct synthetic__server server;
    assert_false(synthetic__server_of(gtm_state_facts(w.state)->states, &name, &answer, &server));
    answer.address.addr[3] = 2;
    assert_true(synthetic__server_of(gtm_state_facts(w.state)->states, &name, &answer, &server));
    assert_string_equal(server.monitor->name, "m");
}

static void users_leave_then_suffer_and_nothing_stays_behind(void **state)
{
    step("baseline");
    while (w.now.state == GTM_SYNTHETIC_EARLY || !strstr(w.now.text, "on 2 nodes"))
        turn();
    assert_string_equal(w.now.text, "6 synthetic probes on 2 nodes: all are answered");
    step("leave");
    take_out(1);
    while (w.now.in_region != 0)
        turn();
    step("soak");
    assert_int_equal(w.now.state, GTM_SYNTHETIC_OK);
    assert_int_equal(shutdown(w.listeners[0], SHUT_RDWR), 0);
    while (w.now.state == GTM_SYNTHETIC_OK)
        turn();
    assert_int_equal(w.now.state, GTM_SYNTHETIC_WORSE);
    assert_non_null(strstr(w.now.text, "requests failed, bound 5: "));
    assert_non_null(strstr(w.now.text, "(u: connection refused)"));
    step("return");
    step("report");
    struct gtm_json *found = gtm_synthetic_findings(w.nodes[0].scouts, &w.op);
    assert_true(gtm_json_bool(found, "whole", false));
    assert_true(number_at(found, "/failed") >= 3 && number_at(found, "/outage_ms/to") >= 250);
    assert_true(number_at(found, "/left_after_ms") >= 0);
    assert_true(number_at(found, "/baseline_in_region") > 0);
    assert_int_equal(gtm_json_count(gtm_json_get(found, "phases")), 4);
    assert_int_equal(gtm_json_count(gtm_json_pointer(found, "/phases/0/vantages")), 3);
    assert_true(number_at(found, "/phases/0/vantages/0/answered_by/eu") >= 16);
    gtm_json_free(found);
    assert_int_equal(gtm_store_list(w.store, GTM_SYNTHETIC_PREFIX, on_key, NULL), 1);
    step(NULL);
    while (gtm_store_list(w.store, GTM_SYNTHETIC_PREFIX, on_key, NULL) != 0)
        turn();
}

static void a_silent_node_is_missed_unless_it_is_the_one_that_was_lost(void **state)
{
    static const char text[] =
        "{\"node\": \"n2\", \"region\": \"eu\", \"phase\": \"leave\", \"whole\": true,"
        " \"scouts\": [{\"answers\": 2000, \"in_region\": 1}]}";
    struct gtm_json *word = gtm_json_parse(text, strlen(text), NULL);
    struct synthetic__inbox hearing = {"soak", "eu", 2, {{word, 0}, {word, 11000}}};
    synthetic__evaluate(&hearing, false, 0, &w.now);
    assert_int_equal(w.now.state, GTM_SYNTHETIC_LOST);
    assert_string_equal(w.now.text,
                        "the synthetic probes of node n2 have been silent for 11 s, bound 10 s");
    synthetic__evaluate(&hearing, true, 0, &w.now);
    assert_true(w.now.state == GTM_SYNTHETIC_OK && !w.now.caught_up && w.now.in_region == 1);
    assert_non_null(strstr(w.now.text, " has not reported on the step "));
    struct gtm_json *found = synthetic__findings(&hearing);
    assert_false(gtm_json_bool(found, "whole", true));
    assert_int_equal(gtm_json_type(gtm_json_get(found, "outage_ms")), GTM_JSON_NULL);
    assert_int_equal(gtm_json_type(gtm_json_get(found, "failed")), GTM_JSON_NULL);
    gtm_json_free(found);
    hearing.count = 0;
    synthetic__evaluate(&hearing, true, 0, &w.now);
    assert_true(w.now.state == GTM_SYNTHETIC_EARLY && !w.now.caught_up && w.now.in_region == -1);
    gtm_json_free(word);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(names_are_those_whose_users_are_there, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_standalone_node_that_is_starting_does_not_blame_its_node_file, setup, teardown),
        cmocka_unit_test_setup_teardown(an_address_of_another_pool_is_no_server_of_the_name, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(users_leave_then_suffer_and_nothing_stays_behind, setup,
                                        teardown),
        cmocka_unit_test(a_silent_node_is_missed_unless_it_is_the_one_that_was_lost),
    };
    curl_global_init(CURL_GLOBAL_DEFAULT);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    curl_global_cleanup();
    return failed;
}
