/* SPDX-License-Identifier: Apache-2.0
 *
 * What the names of a group answer.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/group_names.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/compile.h"
#include "tests/support/dns_ask.h"
#include "tests/support/parse.h"
#include "tests/support/publish_fixture.h"

#include <stdio.h>
#include <string.h>

#define MEMBER_A        "{name: a, region: us, addresses: [192.0.2.1, \"2001:db8::1\"]}, "
#define HAS(text, part) assert_non_null(strstr(text, part))

static struct fixture *f;
static struct gtm_group_names names;

static void install(const char *more_members)
{
    struct gtm_error err = {0};
    struct gtm_diags diags = {0};
    char *text =
        gtm_asprintf("regions: [{name: us, location: [39, -77], networks: 10.1.0.0/16},\n"
                     "  {name: eu, location: [53, -6], networks: [10.2.0.0/16, \"fd00:2::/32\"]},\n"
                     "  {name: ap, location: [1, 104], networks: 10.3.0.0/16}]\n"
                     "groups: [{name: g, driver: postgresql, mode: synchronous, members: [%s\n"
                     "  {name: b, region: eu, addresses: 192.0.2.2},\n"
                     "  {name: c, region: ap, addresses: [192.0.2.2, 192.0.2.3]}]}]\n"
                     "zones: [{name: example.com, file: %s, names: [\n"
                     "  {name: w, group: g, role: writer}, {name: slow, alias: w, ttl: 30s},\n"
                     "  {name: r, group: g, role: reader, max_lag: 2s},\n"
                     "  {name: near, group: g, role: reader, max_lag: 3s, steer: nearest},\n"
                     "  {name: any, group: g, role: reader}]}]\n",
                     more_members, f->zone_path);
    struct gtm_intent *intent = cluster_parse(text);
    struct gtm_compiled *compiled = gtm_compile(intent, NULL, NULL, &diags);
    assert_non_null(compiled);
    gtm_states_free(f->states);
    f->states = gtm_states_new(intent);
    assert_int_equal(gtm_publisher_install(f->pub, compiled, f->states, &err), 0);
    gtm_compiled_unref(compiled);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    gtm_free(text);
}

static void tell(void)
{
    assert_int_equal(gtm_publisher_group(f->pub, "g", &names), 0);
    publish_flip(f);
}

static const char *dig(const char *label, uint16_t type)
{
    char name[64];
    snprintf(name, sizeof(name), "%s.example.com", label);
    return ask_view(f->view, &(struct ask){.name = name, .type = type, .edns = true});
}

static int setup(void **state)
{
    publish_setup(state);
    f = *state;
    names = (struct gtm_group_names){.epoch = 3,
                                     .writer = "a",
                                     .address = "192.0.2.1",
                                     .standbys_count = 2,
                                     .standbys = {{"b", 2000}, {"c", 2001}}};
    tell(); /* before any intent has it */
    install(MEMBER_A);
    return 0;
}

static void the_writer_moves(void **state)
{
    HAS(dig("w", A), "| w.example.com. 1 A 192.0.2.1 |");
    HAS(dig("w", AAAA), " 1 AAAA 2001:db8::1 |");
    HAS(dig("slow", A), " 30 A 192.0.2.1 |");
    names.moving = true;
    tell();
    HAS(dig("slow", A), " 1 A 192.0.2.1 |");
    names = (struct gtm_group_names){.writer = "b"};
    tell();
    HAS(dig("slow", A), " 30 A 192.0.2.2 |");
    HAS(dig("w", AAAA), "NOERROR aa | |");
}

static void readers_go_by_lag(void **state)
{
    HAS(dig("r", A), "| r.example.com. 1 A 192.0.2.2 |");
    HAS(dig("any", A), "| any.example.com. 1 A 192.0.2.2; any.example.com. 1 A 192.0.2.3 |");
    tell(); /* regions with the same answer share it from the second build on */
    unsigned published = f->published;
    names.standbys[0].lag_ms = 5;
    tell();
    assert_int_equal(f->published, published);
    names.standbys[0].lag_ms = 2001;
    tell();
    HAS(dig("r", A), "| r.example.com. 1 A 192.0.2.1 |");
}

static const char *near_to(const char *client, const char *ecs)
{
    return ask_view(
        f->view,
        &(struct ask){.name = "near.example.com", .type = A, .client = client, .ecs = ecs});
}

#define ONLY(address) "| near.example.com. 1 A " address " |"
#define OF_C          "| near.example.com. 1 A 192.0.2.2; near.example.com. 1 A 192.0.2.3 |"

static void readers_get_the_standby_of_their_own_region(void **state)
{
    struct gtm_error err = {0};
    HAS(near_to("10.2.0.9", NULL), ONLY("192.0.2.2"));
    HAS(near_to("fd00:2::9", NULL), ONLY("192.0.2.2"));
    HAS(near_to("10.3.0.9", NULL), OF_C);
    HAS(near_to("10.1.0.9", NULL), ONLY("192.0.2.2")); /* the nearest, and not the primary */
    HAS(near_to("10.3.0.9", "10.2.7.0/24"), ONLY("192.0.2.2") " | | opt scope=16");
    names = (struct gtm_group_names){
        .epoch = 4, .writer = "c", .standbys_count = 2, .standbys = {{"a", 0}, {"b", 0}}};
    tell();
    HAS(near_to("10.1.0.9", NULL), ONLY("192.0.2.1"));
    HAS(near_to("10.9.0.9", NULL), "192.0.2.1; near.example.com. 1 A 192.0.2.2 |"); /* nowhere */
    names.standbys[0].lag_ms = 3001;
    tell();
    HAS(near_to("10.1.0.9", NULL), ONLY("192.0.2.2"));
    struct gtm_json *why = gtm_explain(f->pub, f->states,
                                       &(struct gtm_explain_query){.name = "near.example.com",
                                                                   .type = A,
                                                                   .family = 4,
                                                                   .addr = {10, 1, 0, 9},
                                                                   .prefix_len = 32},
                                       &err);
    char *text = gtm_json_print(why, false);
    HAS(text, "the client's region is us");
    gtm_free(text);
    gtm_json_free(why);
    names.standbys[1].lag_ms = 3001;
    tell();
    HAS(near_to("10.1.0.9", NULL), OF_C);
}

static void nobody_is_servfail_with_the_reason(void **state)
{
    names.writer[0] = '\0';
    names.why = "has no writer";
    tell();
    HAS(dig("w", A), "SERVFAIL");
    HAS(dig("w", A), "group g has no writer");
    HAS(dig("r", A), "192.0.2.2");
    assert_int_equal(gtm_publisher_group(f->pub, "g", NULL), 0);
    publish_flip(f);
    HAS(dig("r", A), "group g has not begun");
}

static void a_writer_that_left_the_intent_is_still_answered(void **state)
{
    install("");
    HAS(dig("w", A), "| w.example.com. 1 A 192.0.2.1 |");
    HAS(dig("r", A), "| r.example.com. 1 A 192.0.2.2 |");
}

static void explain_has_epoch_member_and_lags(void **state)
{
    struct gtm_error err = {0};
    struct gtm_json *why = gtm_explain(
        f->pub, f->states,
        &(struct gtm_explain_query){.name = "r.example.com", .type = A, .family = 4}, &err);
    char *text = gtm_json_print(why, false);
    HAS(text, "group g, epoch 3: the writer is a");
    HAS(text, "standby c lags 2001 ms, more than max_lag (2000 ms)");
    gtm_free(text);
    gtm_json_free(why);
}

#define STOP(region, state, why, share)                               \
    "{\"region\":\"" region "\",\"state\":\"" state "\",\"why\":" why \
    ",\"km\":null,\"share\":" share "}"

static const char *route(const char *name, uint16_t type)
{
    static char out[400];
    struct gtm_error err = {0};
    struct gtm_json *why =
        gtm_explain(f->pub, f->states,
                    &(struct gtm_explain_query){.name = name, .type = type, .family = 4}, &err);
    char *text = gtm_json_print(gtm_json_get(why, "route"), false);
    snprintf(out, sizeof(out), "%s", text);
    gtm_free(text);
    gtm_json_free(why);
    return out;
}

static void the_route_has_the_regions_of_the_members(void **state)
{
    HAS(route("w.example.com", A),
        "[" STOP("us", "chosen", "null", "1") "," STOP("eu", "later", "null", "null"));
    HAS(route("r.example.com", A),
        "[" STOP("ap", "skipped", "\"lagging\"", "null") "," STOP("eu", "chosen", "null", "1"));
    HAS(route("any.example.com", A), STOP("ap", "chosen", "null", "0.5"));
    HAS(route("any.example.com", AAAA),
        STOP("ap", "skipped", "\"empty\"", "null") "," STOP("us", "chosen", "null", "1"));
    names.writer[0] = '\0';
    names.why = "has no writer";
    tell();
    HAS(route("w.example.com", A), "[" STOP("us", "skipped", "\"unavailable\"", "null"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_writer_moves, setup, publish_teardown),
        cmocka_unit_test_setup_teardown(readers_go_by_lag, setup, publish_teardown),
        cmocka_unit_test_setup_teardown(readers_get_the_standby_of_their_own_region, setup,
                                        publish_teardown),
        cmocka_unit_test_setup_teardown(nobody_is_servfail_with_the_reason, setup,
                                        publish_teardown),
        cmocka_unit_test_setup_teardown(a_writer_that_left_the_intent_is_still_answered, setup,
                                        publish_teardown),
        cmocka_unit_test_setup_teardown(explain_has_epoch_member_and_lags, setup, publish_teardown),
        cmocka_unit_test_setup_teardown(the_route_has_the_regions_of_the_members, setup,
                                        publish_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
