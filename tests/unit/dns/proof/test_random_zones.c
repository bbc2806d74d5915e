/* SPDX-License-Identifier: Apache-2.0
 *
 * Random zones over few labels, so that names crowd each other, signed four ways: here and by ldns,
 * with NSEC and NSEC3. A chain of ldns is only kept when it is the one that gtm would make. Each
 * answer must validate, and be that of the unsigned zone but for what DNSSEC adds. GTM_TEST_SEEDS
 * says how many zones; a failure names its seed.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/signed_fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES     24
#define QUESTIONS 60
#define TEXT      128
#define COUNT(a)  ((uint32_t)(sizeof(a) / sizeof((a)[0])))

enum what {
    ADDRESS,
    TEXTS,
    MAIL,
    SERVICE,
    LINK,
    DYNAMIC,
    DYNAMIC_LINK,
    CUT,
    SECURE_CUT,
    DNAME,
    WHATS
};

struct made {
    char names[NAMES][TEXT];
    enum what whats[NAMES];
    unsigned count;
    struct gtm_buf text, placeholders, dynamics;
};

static struct gtm_rand chance;

static void random_name(char out[TEXT], const char *below, unsigned most)
{
    static const char *const labels[] = {
        "a", "b", "*", "www", "a-", "\\000", "\\001", "a\\000", "longlabel", "longlabem", "\\255"};
    size_t n = 0;

    for (unsigned left = 1 + gtm_rand_below(&chance, most); left > 0; left--)
        n += (size_t)snprintf(out + n, TEXT - n, "%s.",
                              labels[gtm_rand_below(&chance, left % 2 ? COUNT(labels) : 4)]);
    snprintf(out + n, TEXT - n, "%.80s", below);
}

static bool is_below(const char *name, const char *above)
{
    size_t n = strlen(name), m = strlen(above);

    return n > m && name[n - m - 1] == '.' && strcmp(name + n - m, above) == 0;
}

/* What the loader refuses is not made. */
static bool may_stand(const struct made *z, const char *name, enum what what)
{
    if (what >= CUT && name[0] == '*')
        return false;
    for (unsigned i = 0; i < z->count; i++)
        if (strcmp(z->names[i], name) == 0 || (what >= CUT && is_below(z->names[i], name)) ||
            (is_below(name, z->names[i]) && z->whats[i] >= CUT &&
             (z->whats[i] == DNAME || what != ADDRESS)))
            return false;
    return true;
}

static void add_records(struct made *z, const char *name, enum what what)
{
    char target[TEXT];

    random_name(target, "Example.COM.", 2);
    if (what == ADDRESS)
        gtm_buf_addf(&z->text, "%s A 192.0.2.9\n%s A 192.0.2.1\n%s AAAA ::1\n", name, name, name);
    else if (what == TEXTS)
        gtm_buf_addf(&z->text, "%s 90 TXT B\n%s 90 TXT B a\n%s TYPE4711 \\# 0\n", name, name, name);
    else if (what == MAIL)
        gtm_buf_addf(&z->text, "%s MX 1 Z.%s\n%s MX 1 b.%s\n%s NAPTR 1 1 U E2U \"\" X.Org.\n", name,
                     target, name, target, name);
    else if (what == SERVICE)
        gtm_buf_addf(&z->text, "%s HTTPS 1 %s\n%s SRV 1 1 1 %s\n", name, target, name, target);
    else if (what == LINK || what == DNAME)
        gtm_buf_addf(&z->text, "%s %s %s\n", name, what == LINK ? "CNAME" : "DNAME", target);
    else if (what == CUT || what == SECURE_CUT)
        gtm_buf_addf(&z->text, "%s NS a.%s\n", name, name);
    if (what == SECURE_CUT)
        gtm_buf_addf(&z->text, "%s DS 1 13 2 %064d\n", name, 1);
    if (what == DYNAMIC) {
        gtm_buf_addf(&z->dynamics, "%s A AAAA HTTPS,", name);
        gtm_buf_addf(&z->placeholders, "%s A 0.0.0.0\n%s HTTPS 1 .\n", name, name);
    } else if (what == DYNAMIC_LINK) {
        gtm_buf_addf(&z->dynamics, "%s CNAME,", name);
        gtm_buf_addf(&z->placeholders, "%s CNAME .\n", name);
    }
}

static void make_zone(struct made *z)
{
    *z = (struct made){0};
    gtm_buf_adds(&z->text, FIXTURE_TOP);
    gtm_buf_adds(&z->dynamics, ",");
    gtm_buf_adds(&z->placeholders, "\n");
    for (unsigned left = gtm_rand_below(&chance, NAMES + 1); left > 0; left--) {
        char *name = z->names[z->count];
        enum what what = (enum what)gtm_rand_below(&chance, WHATS);
        random_name(name, "example.com.", 3);
        if (!may_stand(z, name, what))
            continue;
        add_records(z, name, what);
        z->whats[z->count++] = what;
    }
}

/* The answer as text without what DNSSEC adds, and without additional data. */
static void show_plain(struct dns_bytes answer, char *out, size_t room)
{
    const char *at = ask_show(answer.data, answer.len);
    size_t n = 0;

    for (int section = 0; section < 3;) {
        size_t len = strcspn(at, ";|");
        char record[1024], type[16] = "";
        snprintf(record, sizeof(record), "%.*s", (int)len, at);
        (void)sscanf(record, "%*s %*s %15s", type);
        if (strcmp(type, "RRSIG") != 0 && strncmp(type, "NSEC", 4) != 0 && len > 1 &&
            (strcmp(type, "DS") != 0 || section == 1))
            n += (size_t)snprintf(out + n, room - n, "%d%.*s\n", section,
                                  (int)(len - (at[len - 1] == ' ')), at);
        section += at[len] != ';';
        at += len + 1;
    }
}

static const char *judge(const struct dns_view *view, const struct dns_view *plain, struct ask *ask)
{
    static char want[16384], got[16384];
    struct dns_bytes answer = fixture_ask(view, ask);
    const char *wrong = fixture_validate(view, answer);
    size_t whole = answer.len;

    if (wrong != NULL)
        return wrong;
    show_plain(answer, got, sizeof(got));
    show_plain(fixture_ask(plain, ask), want, sizeof(want));
    bool adds = ask->type == DNS_TYPE_ANY || ask->type == DNS_TYPE_RRSIG ||
                ask->type == DNS_TYPE_NSEC || ask->type == DNS_TYPE_DNSKEY;
    if (!adds && strcmp(want, got) != 0)
        return "the unsigned zone says something else";
    ask->dnssec_ok = false;
    snprintf(want, sizeof(want), "%s", ask_view(plain, ask));
    answer = fixture_ask(view, ask);
    if (!adds && strcmp(want, ask_show(answer.data, answer.len)) != 0)
        return "without DO it is not the unsigned zone's answer";
    ask->dnssec_ok = true;
    ask->tcp = false;
    answer = fixture_ask(view, ask);
    if (answer.len > ask->payload)
        return "it is larger than the client takes";
    if ((answer.data[2] & 2) != 0)
        return whole > ask->payload ? NULL : "it is truncated, though it fits";
    return answer.len == whole ? NULL : fixture_validate(view, answer);
}

static void ask_around(const struct made *z, const struct dns_view *view,
                       const struct dns_view *plain, unsigned seed, unsigned way)
{
    static const uint16_t types[] = {DNS_TYPE_A,
                                     DNS_TYPE_A,
                                     DNS_TYPE_AAAA,
                                     DNS_TYPE_TXT,
                                     DNS_TYPE_MX,
                                     DNS_TYPE_NS,
                                     DNS_TYPE_DS,
                                     DNS_TYPE_CNAME,
                                     DNS_TYPE_HTTPS,
                                     DNS_TYPE_SRV,
                                     DNS_TYPE_SOA,
                                     DNS_TYPE_DNSKEY,
                                     DNS_TYPE_DNAME,
                                     DNS_TYPE_ANY,
                                     DNS_TYPE_RRSIG,
                                     DNS_TYPE_NSEC,
                                     DNS_TYPE_NSEC3,
                                     35,
                                     4711};

    for (unsigned i = 0; i < QUESTIONS; i++) {
        char name[TEXT];
        const char *near = z->count > 0 && i % 8 != 0 ? z->names[gtm_rand_below(&chance, z->count)]
                                                      : "eXample.com.";
        if (i % 8 != 0 && z->count > 0 && gtm_rand_below(&chance, 3) == 0)
            near = strchr(near, '.') + 1;
        random_name(name, near, 2);
        struct ask ask = {.name = gtm_rand_below(&chance, 2) ? name : near,
                          .type = types[gtm_rand_below(&chance, COUNT(types))],
                          .dnssec_ok = true,
                          .tcp = true,
                          .payload = (uint16_t)(512 + gtm_rand_below(&chance, 200))};
        const char *wrong = judge(view, plain, &ask);
        if (wrong == NULL)
            continue;
        struct dns_bytes answer = fixture_ask(view, &ask);
        fprintf(stderr, "%s%s\n%s\n", z->text.data, z->dynamics.data,
                ask_show(answer.data, answer.len));
        fail_msg("seed %u, way %u, %s type %u: %s", seed, way, ask.name, ask.type, wrong);
    }
}

static struct dns_view *sign_way(const struct made *z, unsigned way,
                                 const struct dns_keyset *theirs)
{
    bool nsec3 = (way & 1) != 0, keep = (way & 2) != 0;
    struct signed_by how = {.key = theirs->keys[0].key,
                            .also = fixture.keys->keys[0].key,
                            .from_s = FIXTURE_NOW_S - 60,
                            .until_s = FIXTURE_NOW_S + 60,
                            .nsec3 = nsec3,
                            .salt = z->count % 2 ? "salt" : NULL};
    struct gtm_buf whole = {0};

    gtm_buf_addf(&whole, "%s%s", z->text.data, z->placeholders.data);
    char *text = keep ? signed_by_ldns("example.com", whole.data, &how) : strdup(z->text.data);
    struct dns_zone *zone = fixture_zone(
        text, z->dynamics.data, keep ? DNS_ZONE_SIGNATURES_KEPT : DNS_ZONE_SIGNED_HERE, false);
    struct dns_chain_spec spec =
        fixture_spec(zone, nsec3 ? DNS_DENIAL_NSEC3 : DNS_DENIAL_NSEC, keep);
    struct dns_view *view = signed_zone_view(&spec, &fixture.steer);
    dns_zone_unref(zone);
    gtm_buf_fini(&whole);
    free(text);
    return view;
}

static void every_answer_validates(void **state)
{
    const char *asked = getenv("GTM_TEST_SEEDS");
    unsigned seeds = asked != NULL ? (unsigned)strtoul(asked, NULL, 10) : 15;
    const struct dns_keyset *theirs = signed_keys("example.com", DNS_ALG_ECDSAP256);
    struct gtm_error err = {0};
    struct made z;

    for (unsigned seed = 1; seed <= seeds; seed++) {
        gtm_rand_seed(&chance, seed);
        make_zone(&z);
        struct dns_view_zone one = {
            .zone = fixture_zone(z.text.data, z.dynamics.data, DNS_ZONE_UNSIGNED, false),
            .slots = &fixture.steer};
        if (one.zone == NULL)
            fail_msg("seed %u: %s", seed, fixture_said());
        struct dns_view *plain = dns_view_new(&one, 1, NULL, 1, &err);
        for (unsigned way = 0; way < 4; way++) {
            struct dns_view *view = sign_way(&z, way, theirs);
            ask_around(&z, view, plain, seed, way);
            dns_view_unref(view);
        }
        dns_view_unref(plain);
        dns_zone_unref(one.zone);
        gtm_buf_fini(&z.text);
        gtm_buf_fini(&z.placeholders);
        gtm_buf_fini(&z.dynamics);
    }
    assert_int_equal(fixture.answerer.counters.n[DNS_CNT_UNSIGNED], 0);
    dns_keyset_unref(theirs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_answer_validates)};

    return cmocka_run_group_tests(tests, fixture_up, fixture_down);
}
