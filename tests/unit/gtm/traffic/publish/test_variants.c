/* SPDX-License-Identifier: Apache-2.0
 *
 * What dynamic names of a signed zone answer, what is signed for it, and what is refused.
 */
#include "dns/answer/steer_int.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/group_names.h"
#include "gtm/traffic/publish/variants.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/compile.h"
#include "tests/support/parse.h"
#include "tests/support/publish_signed.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define HAS(text, part) assert_non_null(strstr(text, part))
#define SIGNED          "dnssec: {sign: true},"

/* The third octet of an address is its region. */
static const char common[] =
    "regions: [{name: us}, {name: eu}, {name: ap}]\n"
    "pools:\n"
    "- {name: even, endpoints: [\n"
    "  {name: e1, region: us, addresses: 10.0.0.1}, {name: e2, region: us, addresses: 10.0.0.2},\n"
    "  {name: e3, region: us, addresses: 10.0.0.3}, {name: e4, region: eu, addresses: 10.0.1.4},\n"
    "  {name: e5, region: eu, addresses: 10.0.1.5}, {name: e6, region: eu, addresses: 10.0.1.6}]}\n"
    "- {name: odd, endpoints: [\n"
    "  {name: o1, region: us, addresses: 10.1.0.1, weight: 10, host: static.example.com},\n"
    "  {name: o2, region: eu, addresses: [10.1.1.2, '2001:db8::2'], weight: 30, host: "
    "two.example.com},\n"
    "  {name: o3, region: us, addresses: 10.1.0.3, weight: 40, host: c.example.net},\n"
    "  {name: o4, region: eu, addresses: 10.1.1.4, weight: 20, host: d.example.net}]}\n"
    "- {name: dual, endpoints: [{name: d, region: ap, addresses: [10.2.2.1, '2001:db8::3']}]}\n"
    "policies:\n"
    "- {name: backed, pool: dual, steer: failover, order: [ap], all_down: backup, backup: {pool: "
    "even}}\n"
    "- {name: two, pool: even, steer: multivalue, answers: 2}\n"
    "- {name: heavy, pool: odd, steer: multivalue, answers: 2}\n"
    "- {name: all, pool: odd, steer: multivalue}\n"
    "- {name: own, pool: even, steer: sticky, answers: 2}\n"
    "- {name: site, pool: odd, steer: failover, order: [us, eu]}\n"
    "groups:\n"
    "- {name: g, driver: postgresql, mode: synchronous, members: [\n"
    "  {name: a, region: us, addresses: 192.0.2.1}, {name: b, region: eu, addresses: 192.0.2.2},\n"
    "  {name: c, region: ap, addresses: [192.0.2.3, 192.0.2.4]}]}\n"
    "- {name: mixed, driver: postgresql, mode: synchronous, members: [\n"
    "  {name: a, region: us, addresses: [192.0.2.11, '2001:db8::1']},\n"
    "  {name: b, region: eu, addresses: 192.0.2.12}, {name: c, region: ap, addresses: "
    "192.0.2.13}]}\n"
    "- {name: bare, driver: postgresql, mode: synchronous, members: [\n"
    "  {name: a, region: us, dsn: 'host=192.0.2.21'}, {name: b, region: eu, addresses: "
    "192.0.2.22},\n"
    "  {name: c, region: ap, addresses: 192.0.2.23}]}\n";

static struct fixture *f;
static struct signed_world w;
static struct dns_view *view;

/* example.org is not signed, and has no text yet. */
static struct gtm_intent *intent_of(const char *dnssec, const char *names)
{
    char *text = gtm_asprintf("%szones:\n- {name: example.com, file: %s, %s names: [%s]}\n"
                              "- {name: example.org, primaries: [{address: 127.0.0.1}], names: "
                              "[{name: two, policy: two},\n"
                              "  {name: site, policy: site}]}\n",
                              common, f->zone_path, dnssec, names);
    struct gtm_intent *intent = cluster_parse(text);
    gtm_free(text);
    return intent;
}

static void begin_with(const char *dnssec, const char *names)
{
    struct gtm_intent *intent = intent_of(dnssec, names);
    signed_begin(&w, f, intent);
    gtm_intent_unref(intent);
}

static void begin(const char *names)
{
    begin_with(SIGNED, names);
}

static int setup(void **state)
{
    publish_setup(state);
    f = *state;
    w = (struct signed_world){.f = f};
    return 0;
}

static int teardown(void **state)
{
    dns_view_unref(view);
    view = NULL;
    signed_end(&w);
    return publish_teardown(state);
}

static const struct answered *ask_from(const char *label, uint16_t type, bool dnssec_ok,
                                       const char *ecs)
{
    char name[64];
    snprintf(name, sizeof(name), "%s.example.com", label);
    dns_view_unref(view);
    view = signed_view(&w);
    return ask_set(view, (struct ask){name, type, .dnssec_ok = dnssec_ok, .ecs = ecs});
}

/* So many records, with a good signature. */
static const struct answered *proven(const char *label, uint16_t type, size_t count)
{
    const struct answered *a = ask_from(label, type, true, NULL);
    assert_int_equal(a->count, count);
    assert_int_equal(signed_verify(&w, a, 0), 1);
    return a;
}

static const char *dig(const char *label, uint16_t type, bool dnssec_ok)
{
    const struct answered *a = ask_from(label, type, dnssec_ok, NULL);
    return ask_show(a->packet, a->len);
}

static void tell(const char *group, struct gtm_group_names names)
{
    assert_int_equal(gtm_publisher_group(f->pub, group, &names), 0);
    publish_flip(f);
}

static void one_live_record_stands_for_a_new_set(void **state)
{
    unsigned heaviest = 0;
    begin("{name: all, policy: all, types: [A]}");
    proven("all", A, 1);
    assert_int_equal(signed_catch_up(&w), 1);
    proven("all", A, 4);
    publish_set(f, 1, 1, GTM_HEALTH_DOWN);
    publish_flip(f);
    assert_int_equal(ask_from("all", A, false, NULL)->count, 3);
    for (unsigned i = 0; i < 700; i++) {
        const struct answered *a = ask_from("all", A, true, NULL);
        assert_true(a->count == 1 && a->signatures == 1 && a->records[0].data[3] != 2);
        heaviest += a->records[0].data[3] == 3;
    }
    assert_in_range(heaviest, 340, 460);
    assert_int_equal(signed_catch_up(&w), 1);
    proven("all", A, 3);
}

static void a_sticky_client_keeps_its_record(void **state)
{
    uint8_t released[64];
    char ecs[32];
    for (unsigned step = 0; step < 3; step++) {
        if (step == 1)
            signed_end(&w);
        if (step < 2)
            begin_with(step ? SIGNED : "", "{name: own, policy: own}");
        else
            signed_catch_up(&w);
        for (unsigned net = 0; net < 64; net++) {
            snprintf(ecs, sizeof(ecs), "11.0.%u.0/24", net);
            const struct answered *a = ask_from("own", A, step > 0, ecs);
            released[net] = step ? released[net] : a->records[0].data[3];
            assert_int_equal(a->records[0].data[3], released[net]);
            assert_int_equal(a->count, step == 1 ? 1 : 2);
        }
    }
}

static void sets_are_few_and_have_both_regions(void **state)
{
    begin("{name: two, policy: two}, {name: heavy, policy: heavy}, {name: own, policy: own},"
          "{name: far, alias: two.example.org.}");
    struct dns_variants *drawn = sets_drawn(f->view, 0), *other = sets_drawn(f->view, 1);
    static const char *const names[] = {"two.example.com", "heavy.example.com", "own.example.com"};
    for (size_t n = 0; n < 3; n++) {
        size_t count;
        const struct dns_rrset *sets =
            dns_variants_of(drawn, sets_slot(f->view, 0, names[n], A), &count);
        assert_int_equal(count, n == 1 ? 3 : 6);
        for (size_t i = 0; i < count; i++)
            assert_int_not_equal(sets[i].records[2 + 2], sets[i].records[6 + 2 + 2]);
    }
    /* the same policy in a zone that is not signed is drawn freely; an alias to that is not */
    assert_int_equal(sets_count(other, 0), 0);
    assert_int_equal(sets_count(drawn, sets_slot(f->view, 0, "far.example.com", A)), 6);
    dns_variants_unref(drawn);
    dns_variants_unref(other);
    signed_catch_up(&w);
    publish_set(f, 0, 1, GTM_HEALTH_DOWN);
    publish_flip(f);
    assert_int_equal(signed_catch_up(&w), 3); /* one for each name of that pool */
}

static void srv_keeps_its_weights_through_a_ramp(void **state)
{
    begin("{name: _s._tcp, policy: all, types: [SRV], port: 80}");
    signed_catch_up(&w);
    gtm_states_set_share(f->states, 1, 2, GTM_FAMILY_V4, 250, &f->touched);
    publish_flip(f);
    proven("_s._tcp", GTM_TYPE_SRV, 4);
    HAS(dig("_s._tcp", GTM_TYPE_SRV, false), "SRV 1 40 80 c.example.net.");
}

static void additional_addresses_are_signed(void **state)
{
    begin("{name: h, policy: all, types: [HTTPS]}, {name: two, policy: two}");
    signed_catch_up(&w);
    assert_int_equal(signed_verify(&w, proven("h", GTM_TYPE_HTTPS, 4), 2), 2);
    for (unsigned e = 0; e < 6; e++)
        if (e != 0 && e != 2)
            publish_set(f, 0, e, GTM_HEALTH_DOWN);
    publish_flip(f);
    assert_int_equal(signed_verify(&w, proven("h", GTM_TYPE_HTTPS, 4), 2), 2);
}

static void members_are_signed_ahead_with_both_ttls(void **state)
{
    begin("{name: w, group: g, role: writer, ttl: 9s}, {name: r, group: g, role: reader}");
    tell("g", (struct gtm_group_names){.writer = "a"});
    proven("w", A, 1);
    tell("g",
         (struct gtm_group_names){
             .writer = "c", .moving = true, .standbys_count = 2, .standbys = {{"a", 0}, {"b", 0}}});
    proven("w", A, 2);
    HAS(dig("w", A, false), " 1 A 192.0.2.3");
    proven("r", A, 1);
    assert_int_equal(signed_catch_up(&w), 1);
    proven("r", A, 2);
    HAS(dig("w", AAAA, true), "NSEC example.com. A RRSIG NSEC");
}

static void a_writer_that_left_the_intent_is_signed_afterwards(void **state)
{
    uint64_t before = ask_set_counters()->n[DNS_CNT_UNSIGNED];
    begin("{name: w, group: g, role: writer}");
    tell("g", (struct gtm_group_names){.writer = "gone", .address = "192.0.2.9"});
    const struct answered *a = ask_from("w", A, true, NULL);
    assert_true(a->count == 1 && a->signatures == 0);
    assert_int_equal(ask_set_counters()->n[DNS_CNT_UNSIGNED], before + 1);
    assert_int_equal(signed_catch_up(&w), 1);
    proven("w", A, 1);
    /* of the other family: the chain says A and no AAAA, whoever writes */
    tell("g", (struct gtm_group_names){.writer = "gone", .address = "2001:db8::9"});
    HAS(dig("w", A, false), "NOERROR aa | |");
    HAS(dig("w", A, true), "SERVFAIL");
    HAS(dig("w", A, true), "no such record for now, which a signed zone cannot prove");
    HAS(dig("w", AAAA, true), "NOERROR aa | |");
}

static void an_alias_without_a_target_is_not_denied(void **state)
{
    begin("{name: later, alias: www.example.org.}, {name: fixed, alias: static}");
    HAS(dig("later", A, true), "SERVFAIL");
    HAS(dig("later", 16, true), " A AAAA RRSIG NSEC");
    proven("fixed", A, 1);
    HAS(dig("fixed", AAAA, true), " A RRSIG NSEC");
}

/* What compiling says of those names; "" = nothing of signing. */
static const char *said(const char *dnssec, const char *names, bool fine)
{
    static char text[512];
    struct gtm_intent *intent = intent_of(dnssec, names);
    struct gtm_diags diags = {0};
    struct gtm_compiled *compiled = gtm_compile(intent, NULL, NULL, &diags);
    assert_int_equal(compiled != NULL, fine);
    text[0] = '\0';
    for (size_t i = 0; i < diags.count; i++)
        if (strstr(diags.items[i].text, "signed zone") && diags.items[i].line > 0)
            snprintf(text, sizeof(text), "%s", diags.items[i].text);
    gtm_compiled_unref(compiled);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    return text;
}

static void types_that_come_and_go_are_refused(void **state)
{
    assert_string_equal(said(SIGNED, "{name: x, policy: site}", false),
                        "'x' in the signed zone example.com must have the same types at all times, "
                        "or resolvers that validate get SERVFAIL: region us of policy site has no "
                        "IPv6 address, so AAAA is empty while it answers; give it one, or give the "
                        "name 'types: [A]'");
    HAS(said(SIGNED, "{name: x, policy: backed}", false),
        "the backup of policy backed has no IPv6");
    HAS(said(SIGNED, "{name: x, group: mixed, role: reader}", false),
        "member b of group mixed has no IPv6 address, so AAAA is empty while it is the writer; "
        "give it one, or give the name 'types: [A]'");
    HAS(said(SIGNED, "{name: x, group: bare, role: writer, types: [A]}", false),
        "the address of member a of group bare is not known ahead; give it 'addresses'");
    assert_string_equal(said("", "{name: x, policy: site}", true), "");
    assert_string_equal(said(SIGNED,
                             "{name: x, policy: site, types: [A]},"
                             "{name: y, policy: site, types: [AAAA]}, {name: z, policy: all},"
                             "{name: w, group: mixed, role: writer, types: [A]}",
                             true),
                        "");
    HAS(said(SIGNED, "{name: x, alias: site.example.org.}", true), "region us of policy site");
    begin("{name: x, alias: site.example.org.}");
    HAS(dig("x", AAAA, false), "NOERROR aa | |");
    HAS(dig("x", AAAA, true), "SERVFAIL");
    publish_set(f, 1, 0, GTM_HEALTH_DOWN);
    publish_set(f, 1, 2, GTM_HEALTH_DOWN);
    publish_flip(f);
    proven("x", AAAA, 1);
}

static void sets_are_counted_by_the_types_of_each_name(void **state)
{
    struct gtm_variants_count count;
    begin("{name: a, policy: all, types: [A]}, {name: b, policy: all, types: [A]},"
          "{name: h, policy: all, types: [HTTPS, AAAA]}, {name: c, alias: a},"
          "{name: w, group: g, role: writer, ttl: 9s}");
    assert_int_equal(gtm_compiled_variants_count(w.compiled, 0, &count), 0);
    assert_int_equal(count.sets, 4 + 4 + (6 + 1) + 4 + 2 * 5);
    assert_string_equal(count.most->name, "w");
    assert_int_equal(count.most_sets, 10);
    assert_int_equal(sets_count(w.ahead, sets_slot(f->view, 0, "a.example.com", A)), 4);
    assert_int_equal(sets_count(w.ahead, sets_slot(f->view, 0, "h.example.com", AAAA)), 7);
    struct dns_variants *again = NULL;
    for (uint64_t n = 1; !again; n++) {
        struct gtm_error err = {0};
        gtm_mem_fail_at(n, 0);
        again = gtm_compiled_variants(w.compiled, 0, &err);
        gtm_mem_fail_at(0, 0);
        assert_int_equal(err.code, again ? 0 : GTM_ENOMEM);
    }
    assert_int_equal(dns_variants_print(again), dns_variants_print(w.ahead));
    dns_variants_unref(again);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(one_live_record_stands_for_a_new_set),
        TEST(a_sticky_client_keeps_its_record),
        TEST(sets_are_few_and_have_both_regions),
        TEST(srv_keeps_its_weights_through_a_ramp),
        TEST(additional_addresses_are_signed),
        TEST(members_are_signed_ahead_with_both_ttls),
        TEST(a_writer_that_left_the_intent_is_signed_afterwards),
        TEST(an_alias_without_a_target_is_not_denied),
        TEST(types_that_come_and_go_are_refused),
        TEST(sets_are_counted_by_the_types_of_each_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
