/* SPDX-License-Identifier: Apache-2.0 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/signed_fixture.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define DYNAMICS_MAX 64

struct signed_fixture fixture;

static uint32_t one_class(void *ctx, const struct gtm_location *loc, const uint32_t *labels,
                          size_t count)
{
    return 0;
}

int fixture_up(void **state)
{
    static const struct dns_rdata records[DNS_KINDS] = {
        [DNS_KIND_A] = {(const uint8_t *)"\xc0\0\2\x63", 4},
        [DNS_KIND_CNAME] = {(const uint8_t *)"\3www\7example\3com", 17},
        [DNS_KIND_HTTPS] = {(const uint8_t *)"\0\1", 3}};
    static const uint16_t slots[1] = {0};
    struct gtm_error err = {0};
    struct dns_classmap *map = dns_classmap_build(NULL, NULL, 0, one_class, NULL, &err);
    struct dns_picks *picks = dns_picks_new(slots, 1, &err);
    struct dns_choice *choices[DNS_KINDS] = {0};
    struct dns_steer_kind kinds[DNS_KINDS] = {{0}};

    fixture = (struct signed_fixture){.keys = signed_keys("example.com", DNS_ALG_ECDSAP256),
                                      .variants = dns_variants_new(1)};
    for (int k = 0; k < DNS_KINDS; k++) {
        struct dns_option_spec option = {.weight = 1,
                                         .answers = 1,
                                         .rdata = records[k].data,
                                         .rdlens = &records[k].len,
                                         .count = 1};
        struct dns_choice_spec spec = {.type = dns_kind_type((enum dns_kind)k),
                                       .ttl_s = 30,
                                       .options = &option,
                                       .options_count = 1,
                                       .signed_ = true};
        if (records[k].data == NULL)
            continue;
        choices[k] = dns_choice_new(&spec, &err);
        kinds[k] = (struct dns_steer_kind){picks, &choices[k], 1};
        assert_int_equal(dns_variants_add(fixture.variants, 0, spec.type, 30, &records[k], 1), 0);
    }
    fixture.steer = dns_steer_new(map, kinds, &err);
    assert_non_null(fixture.steer);
    for (int k = 0; k < DNS_KINDS; k++)
        dns_choice_unref(choices[k]);
    dns_picks_unref(picks);
    dns_classmap_unref(map);
    gtm_clock_fake_init(&fixture.clock);
    fixture.clock.wall_ms = (int64_t)FIXTURE_NOW_S * 1000;
    dns_answerer_init(&fixture.answerer, 1);
    fixture.answerer.clock = &fixture.clock.clock;
    return 0;
}

int fixture_down(void **state)
{
    dns_keyset_unref(fixture.keys);
    dns_variants_unref(fixture.variants);
    dns_steer_unref(fixture.steer);
    gtm_diags_fini(&fixture.diags);
    return 0;
}

static uint16_t type_of(const char *word)
{
    return strcmp(word, "A") == 0       ? DNS_TYPE_A
           : strcmp(word, "AAAA") == 0  ? DNS_TYPE_AAAA
           : strcmp(word, "CNAME") == 0 ? DNS_TYPE_CNAME
                                        : DNS_TYPE_HTTPS;
}

static void forget_diags(void)
{
    gtm_diags_fini(&fixture.diags);
    fixture.diags = (struct gtm_diags){0};
}

struct dns_zone *fixture_zone(const char *text, const char *dynamics, enum dns_zone_signing signing,
                              bool copy)
{
    struct dns_zone_dynamic names[DYNAMICS_MAX];
    uint16_t types[DYNAMICS_MAX][DNS_KINDS];
    struct dns_zone_spec spec = {.origin = "example.com",
                                 .path = "test.zone",
                                 .dynamics = names,
                                 .slot_count = 1,
                                 .dynamics_win = copy,
                                 .signing = signing};
    char *words = gtm_strdup(dynamics), *rest = NULL, *within = NULL;

    for (char *one = strtok_r(words, ",", &rest); one != NULL; one = strtok_r(NULL, ",", &rest)) {
        size_t n = spec.dynamics_count++;
        assert_true(n < DYNAMICS_MAX);
        names[n] =
            (struct dns_zone_dynamic){.name = strtok_r(one, " ", &within), .types = types[n]};
        for (char *word; (word = strtok_r(NULL, " ", &within)) != NULL;)
            types[n][names[n].types_count++] = type_of(word);
    }
    forget_diags();
    struct dns_zone *zone = dns_zone_load_text(&spec, text, strlen(text), &fixture.diags);
    gtm_free(words);
    return zone;
}

struct dns_chain_spec fixture_spec(struct dns_zone *zone, enum dns_denial denial, bool keep)
{
    if (zone == NULL)
        fail_msg("the zone is refused: %s", fixture_said());
    return (struct dns_chain_spec){.zone = zone,
                                   .variants = fixture.variants,
                                   .keys = fixture.keys,
                                   .denial = denial,
                                   .keep = keep,
                                   .now_s = FIXTURE_NOW_S};
}

struct dns_chain *fixture_chain(const struct dns_chain_spec *spec, struct dns_chain *previous)
{
    forget_diags();
    return dns_chain_new(spec, previous, &fixture.diags);
}

const char *fixture_said(void)
{
    static char out[8192];
    size_t n = 0;

    out[0] = 0;
    for (size_t i = 0; i < fixture.diags.count && n < sizeof(out); i++)
        n +=
            (size_t)snprintf(out + n, sizeof(out) - n, "%s: %s\n",
                             fixture.diags.items[i].severity == GTM_SEV_ERROR ? "error" : "warning",
                             fixture.diags.items[i].text);
    return out;
}

static struct dns_bytes ask_into(struct dns_answerer *a, const struct dns_view *view,
                                 const struct ask *ask, uint8_t out[DNS_MESSAGE_MAX])
{
    struct dns_client client = {
        .family = 4, .addr = {198, 51, 100, 1}, .proto = ask->tcp ? DNS_PROTO_TCP : DNS_PROTO_UDP};
    uint8_t query[512];
    size_t len = ask_packet(ask, query);

    return (struct dns_bytes){out, dns_answer(a, view, &client, query, len, out, DNS_MESSAGE_MAX)};
}

struct dns_bytes fixture_ask(const struct dns_view *view, const struct ask *ask)
{
    static uint8_t out[DNS_MESSAGE_MAX];

    memset(out, 0xaa, 2048);
    return ask_into(&fixture.answerer, view, ask, out);
}

const char *fixture_validate(const struct dns_view *view, struct dns_bytes answer)
{
    static uint8_t out[DNS_MESSAGE_MAX];
    struct dns_answerer uncounted;
    struct ask ask = {.name = "example.com", .type = DNS_TYPE_DNSKEY, .tcp = true};

    dns_answerer_init(&uncounted, 1);
    return dns_validate(ask_into(&uncounted, view, &ask, out), answer,
                        fixture.clock.wall_ms / 1000);
}
