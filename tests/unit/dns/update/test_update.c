/* SPDX-License-Identifier: Apache-2.0
 *
 * What an UPDATE means, who may make it, and its reply.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/dns_extra.h"

#include "dns/update/rules.h"
#include "dns/wire/rr.h"

#include <stdio.h>
#include <string.h>

enum { PREREQUISITE = 1, UPDATE = 2 };
enum { IN = DNS_CLASS_IN, NONE = DNS_CLASS_NONE, ANY = DNS_CLASS_ANY };

static struct dns_update update;
static struct dns_update_result why;

static void begin(void)
{
    msg_begin(&m, DNS_OPCODE_UPDATE, "Example.com", DNS_TYPE_SOA);
}

static unsigned read_it(void)
{
    dns_update_fini(&update);
    return dns_update_read(m.p, m.n, &update, &why) ? DNS_RCODE_NOERROR : why.rcode;
}

static int finish(void **state)
{
    dns_update_fini(&update);
    return 0;
}

static void forms(void **state)
{
    enum { WRONG = -1 };
    static const struct {
        unsigned section, rr_class, type, len, ttl;
        int op;
    } cases[] = {
        {PREREQUISITE, ANY, DNS_TYPE_MX, 0, 0, DNS_UPDATE_IF_SET},
        {PREREQUISITE, ANY, DNS_TYPE_ANY, 0, 0, DNS_UPDATE_IF_SET},
        {PREREQUISITE, IN, DNS_TYPE_A, 4, 0, DNS_UPDATE_IF_RECORD},
        {PREREQUISITE, NONE, DNS_TYPE_CNAME, 0, 0, DNS_UPDATE_IF_NO_SET},
        {PREREQUISITE, NONE, DNS_TYPE_ANY, 0, 0, DNS_UPDATE_IF_NO_SET},
        {UPDATE, IN, DNS_TYPE_A, 4, 60, DNS_UPDATE_ADD},
        {UPDATE, ANY, DNS_TYPE_SRV, 0, 0, DNS_UPDATE_DELETE_SET},
        {UPDATE, ANY, DNS_TYPE_ANY, 0, 0, DNS_UPDATE_DELETE_SET},
        {UPDATE, NONE, DNS_TYPE_A, 4, 0, DNS_UPDATE_DELETE},
        {UPDATE, NONE, DNS_TYPE_A, 0, 0, DNS_UPDATE_DELETE}, /* not the whole set */
        {PREREQUISITE, IN, DNS_TYPE_A, 4, 1, WRONG},
        {PREREQUISITE, ANY, DNS_TYPE_A, 4, 0, WRONG},
        {PREREQUISITE, NONE, DNS_TYPE_A, 4, 0, WRONG},
        {PREREQUISITE, IN, DNS_TYPE_ANY, 0, 0, WRONG},
        {UPDATE, DNS_CLASS_CH, DNS_TYPE_A, 4, 0, WRONG},
        {UPDATE, IN, DNS_TYPE_ANY, 4, 0, WRONG},
        {UPDATE, IN, DNS_TYPE_CNAME, 0, 0, WRONG},
        {UPDATE, ANY, DNS_TYPE_AXFR, 0, 0, WRONG},
        {UPDATE, ANY, DNS_TYPE_A, 4, 0, WRONG},
        {UPDATE, ANY, DNS_TYPE_A, 0, 1, WRONG},
        {UPDATE, NONE, DNS_TYPE_ANY, 0, 0, WRONG},
        {UPDATE, NONE, DNS_TYPE_A, 4, 1, WRONG},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        begin();
        msg_record(&m, cases[i].section, "a.example.com", cases[i].type, cases[i].rr_class,
                   "\xc0\0\2\1", cases[i].len);
        dns_put32(m.p + m.n - cases[i].len - 6, cases[i].ttl);
        assert_int_equal(read_it(), cases[i].op == WRONG ? DNS_RCODE_FORMERR : DNS_RCODE_NOERROR);
        if (cases[i].op == WRONG)
            continue;
        assert_int_equal(update.count, 1);
        assert_int_equal(update.items[0].op, cases[i].op);
        assert_int_equal(update.items[0].ttl_s, cases[i].ttl);
        assert_int_equal(update.items[0].rdata != NULL,
                         cases[i].len > 0 || cases[i].op == DNS_UPDATE_DELETE);
    }
}

static void compressed_and_cut_off(void **state)
{
    static const char mx[] = "\1a\xc0\x0c\0\x0f\0\1\x80\0\0\0\0\x09\0\x0a\4mail\xc0\x0c";
    begin();
    msg_octets(&m, mx, sizeof(mx) - 1);
    m.p[9] = 1;
    assert_int_equal(read_it(), DNS_RCODE_NOERROR);
    assert_memory_equal(update.zone, "\7example\3com", 13);
    assert_memory_equal(update.items[0].name, "\1a\7Example\3com", 15);
    assert_int_equal(update.items[0].rdlen, 20);
    assert_memory_equal(update.items[0].rdata, "\0\x0a\4mail\7Example\3com", 20);
    assert_int_equal(update.items[0].ttl_s, 0);
    m.p[m.n - 1] = (uint8_t)(m.n - 2); /* points at itself */
    assert_int_equal(read_it(), DNS_RCODE_FORMERR);
    m.p[m.n - 1] = 0x0c;
    while (m.n-- > 0)
        assert_int_equal(read_it(), DNS_RCODE_FORMERR);
}

static void the_zone(void **state)
{
    begin();
    assert_int_equal(read_it(), DNS_RCODE_NOERROR);
    msg_record(&m, UPDATE, "aexample.com", DNS_TYPE_A, ANY, NULL, 0);
    assert_int_equal(read_it(), DNS_RCODE_NOTZONE);
    assert_string_equal(why.text, "aexample.com. is not in the zone example.com.");
    begin();
    msg_class(&m, DNS_CLASS_CH);
    assert_int_equal(read_it(), DNS_RCODE_NOTAUTH);
    msg_begin(&m, DNS_OPCODE_UPDATE, "example.com", DNS_TYPE_A);
    assert_int_equal(read_it(), DNS_RCODE_FORMERR);
}

static struct gtm_intent *intent_with(const char *zone, struct gtm_diags *diags)
{
    char text[512];
    snprintf(text, sizeof(text),
             "regions: [{name: eu}]\nkeys: [{name: k, secret: {file: k}}, {name: l, secret: {file: "
             "l}}]\nzones: [{name: example.com, %s}]",
             zone);
    return gtm_intent_parse("cluster.yaml", text, strlen(text), diags);
}

/* May key k delete the set? */
static bool may(const char *rules, const char *name, unsigned type)
{
    struct gtm_diags diags = {0};
    char text[256];
    snprintf(text, sizeof(text), "file: z, updates: [%s]", rules);
    struct gtm_intent *intent = intent_with(text, &diags);
    assert_non_null(intent);
    begin();
    msg_record(&m, PREREQUISITE, "other.example.com", DNS_TYPE_MX, ANY, NULL, 0);
    snprintf(text, sizeof(text), "%s%sexample.com", name, name[0] ? "." : "");
    msg_record(&m, UPDATE, text, type, ANY, NULL, 0);
    assert_int_equal(read_it(), DNS_RCODE_NOERROR);
    bool yes = dns_update_allowed(&intent->zones[0], 0, &client, &update, &why);
    assert_true(yes || why.rcode == DNS_RCODE_REFUSED);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    return yes;
}

static void names(void **state)
{
    static const struct {
        const char *pattern, *yes[3], *no[5];
    } cases[] = {
        {"@", {""}, {"a", "\\@"}},
        {"*", {"a", "*", "a.b"}, {""}},
        {"Www", {"wWw"}, {"", "a.www", "www.a", "ww", "wwww"}},
        {"a.b", {"a.b"}, {"a", "b", "a\\.b"}},
        {"*.k8s", {"a.k8s", "*.k8s", "a.b.k8s"}, {"k8s", "ak8s", "a\\.k8s", "a.k8s.b", ""}},
        {"_acme.*", {"_acme", "_acme.a", "_acme.a.b"}, {"", "a._acme", "_acme2", "_acme\\000"}},
        {"a.example.*", {"a.example"}, {"a"}}, /* the zone's own labels do not count */
        {"b\xc3\xbcro.*", {"xn--bro-hoa.a"}, {"buro"}},
    };
    char rule[64];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(rule, sizeof(rule), "{key: k, names: '%s'}", cases[i].pattern);
        for (size_t n = 0; n < 3 && cases[i].yes[n]; n++)
            if (!may(rule, cases[i].yes[n], DNS_TYPE_A))
                fail_msg("%s does not allow '%s'", rule, cases[i].yes[n]);
        for (size_t n = 0; n < 5 && cases[i].no[n]; n++)
            if (may(rule, cases[i].no[n], DNS_TYPE_A))
                fail_msg("%s allows '%s'", rule, cases[i].no[n]);
    }
}

static void the_top_of_a_zone_for_challenges(void **state)
{
    struct gtm_diags diags = {0};
    struct gtm_intent *intent =
        intent_with("file: z, updates: [{operator: o, names: ['_acme.*', 'shop.*']}]", &diags);
    static const char *const tops[] = {"\5_acme\3com", "\6_acme2\3com", "\4shop\3com"};
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(
            dns_update_operator_may(intent->zones, "o", (const uint8_t *)tops[i], 0, DNS_TYPE_TXT),
            i == 0);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
}

static void keys_types_and_networks(void **state)
{
    static const char two[] = "{key: k, names: a, types: TXT}, {key: k, names: b, types: A}";
    assert_true(may("{key: k}", "", DNS_TYPE_ANY));
    assert_false(may("", "a", DNS_TYPE_A));
    assert_false(may("{key: l}", "a", DNS_TYPE_A));
    assert_string_equal(why.text, "no rule in the zone's updates has this key");
    assert_false(may("{operator: '*'}, {operator: k}", "a", DNS_TYPE_A));
    assert_true(may("{key: k, networks: 198.51.100.0/29}", "a", DNS_TYPE_A));
    assert_false(may("{key: k, networks: [198.51.100.8/29, '::/0']}", "a", DNS_TYPE_A));
    assert_string_equal(why.text,
                        "no rule in the zone's updates has this key and the client's network");
    assert_true(may(two, "a", DNS_TYPE_TXT) && may(two, "b", DNS_TYPE_A));
    assert_false(may(two, "a", DNS_TYPE_A));
    assert_string_equal(why.text,
                        "no rule in the zone's updates lets this key change A of a.example.com.");
    assert_false(may(two, "a", DNS_TYPE_ANY));
}

static void what_a_configuration_is_told(void **state)
{
    static const struct {
        const char *zone, *says;
    } cases[] = {
        {"file: z, updates: [{names: a}]", "needs one of 'key' or 'operator'"},
        {"file: z, updates: [{key: k, operator: ci}]", "has both 'key' and 'operator'"},
        {"file: z, updates: [{operator: ci, networks: 10.0.0.0/8}]", "is only used with a key"},
        {"file: z, updates: [{operator: 'ci-*'}]", "not 'ci-*'"},
        {"file: z, updates: [{operator: operator/ci}]", "not 'operator/ci'"},
        {"file: z, updates: [{key: m}]", "'m'"},
        {"file: z, updates: [{key: k, names: []}]", "names"},
        {"file: z, updates: [{key: k, names: '*.a.*'}]", "'_acme-challenge.*'"},
        {"file: z, updates: [{key: k, names: 'a.*.b'}]", "'_acme-challenge.*'"},
        {"file: z, updates: [{key: k, names: a.example.com.}]", "without a final dot"},
        {"file: z, updates: [{key: k, names: a.example.com}]", "means a.example.com.example.com"},
        {"primaries: [{address: 192.0.2.1}], updates: [{key: k}]", "send updates to its primaries"},
        {"file: z, dnssec: {mode: keep}, updates: [{key: k}]", "would have no signatures"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_diags diags = {0};
        gtm_intent_unref(intent_with(cases[i].zone, &diags));
        if (diags.count != 1 || !strstr(diags.items[0].text, cases[i].says))
            fail_msg("%s: %s", cases[i].zone, diags.count ? diags.items[0].text : "nothing");
        gtm_diags_fini(&diags);
    }
}

static void the_reply(void **state)
{
    const struct dns_tsig_key *keys[] = {&key};
    struct dns_update_request request = {.msg = m.p, .client = client, .edns = true};
    struct dns_tsig mine;
    size_t without, len;

    why = (struct dns_update_result){.rcode = DNS_RCODE_REFUSED};
    for (size_t i = 0; i < 510; i++)
        why.text[i] = "\xc3\xbc"[i % 2];
    for (request.payload = 512; request.payload < 700; request.payload++) {
        begin();
        request.len = dns_tsig_sign_request(&mine, &key, m.p, m.n, sizeof(m.p), WALL_S);
        assert_int_equal(
            dns_tsig_check_request(&request.tsig, keys, 1, m.p, request.len, WALL_S, &without),
            DNS_TSIG_GOOD);
        out_len = dns_update_reply(&request, &why, WALL_S, out);
        assert_in_range(out_len, 511, request.payload);
        assert_int_equal(dns_tsig_check_answer(&mine, out, out_len, true, WALL_S, &without),
                         DNS_TSIG_GOOD);
        assert_memory_equal(out, "\x12\x34\xa8\x05\0\1\0\0\0\0\0\2\7Example", 20);
        assert_int_equal(ede(), 18);
        assert_non_null(option(15, &len));
        assert_int_equal(len % 2, 0); /* whole characters */
    }
    assert_int_equal(len, 2 + 510);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forms),
        cmocka_unit_test(compressed_and_cut_off),
        cmocka_unit_test(the_zone),
        cmocka_unit_test(names),
        cmocka_unit_test(the_top_of_a_zone_for_challenges),
        cmocka_unit_test(keys_types_and_networks),
        cmocka_unit_test(what_a_configuration_is_told),
        cmocka_unit_test(the_reply),
    };
    return cmocka_run_group_tests(tests, extra_set_up, finish);
}
