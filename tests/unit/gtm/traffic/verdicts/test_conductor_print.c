/* SPDX-License-Identifier: Apache-2.0
 *
 * Prints of verdicts: whatever differs in two addresses or two weights at once, the prints differ,
 * and the leader writes it.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/verdicts/conductor_int.h"
#include "tests/unit/gtm/traffic/verdicts/conductor_fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES 60

typedef uint64_t part_of(const struct conductor__print *print);

static uint64_t health_part(const struct conductor__print *print)
{
    return print->health;
}

static uint64_t core_part(const struct conductor__print *print)
{
    return print->core;
}

static uint64_t full_part(const struct conductor__print *print)
{
    return print->full;
}

static int by_value(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* All states of two addresses side by side, for each pair of names: no two have one print. */
static void all_differ(const char *form, const struct gtm_verdict_address *states, size_t count,
                       part_of *part)
{
    char names[NAMES][16];
    uint64_t *prints = gtm_calloc(count * count, sizeof(*prints));
    assert_non_null(prints);
    for (unsigned n = 0; n < NAMES; n++)
        snprintf(names[n], sizeof(names[n]), form, n);
    for (unsigned n = 0; n < NAMES; n++) {
        for (unsigned m = 0; m < n; m++) {
            for (size_t i = 0; i < count * count; i++) {
                struct gtm_verdict_address both[2] = {states[i / count], states[i % count]};
                both[0].endpoint = names[m];
                both[1].endpoint = names[n];
                struct conductor__print print =
                    conductor__print_of(&(struct gtm_verdict_doc){.addresses = both, .count = 2});
                prints[i] = part(&print);
            }
            qsort(prints, count * count, sizeof(*prints), by_value);
            for (size_t i = 1; i < count * count; i++)
                if (prints[i - 1] == prints[i])
                    fail_msg("%s and %s: two verdicts have one print", names[m], names[n]);
        }
    }
    gtm_free(prints);
}

static void two_changes_never_cancel_out(void **state)
{
    static const char *const forms[] = {"web-%02u", "%u", "www-region-%u-a"};
    struct gtm_verdict_address health[8], core[12], full[8];
    for (unsigned i = 0; i < 8; i++)
        health[i] = (struct gtm_verdict_address){
            .family = 4, .health = (uint8_t)(i % 4), .held = i >= 4, .share = 1000, .cause = ""};
    for (unsigned i = 0; i < 12; i++)
        core[i] = (struct gtm_verdict_address){.family = 4,
                                               .health = (uint8_t)(i % 4),
                                               .quorum = (uint8_t)(i / 4),
                                               .share = 1000,
                                               .cause = ""};
    for (unsigned i = 0; i < 8; i++)
        full[i] = (struct gtm_verdict_address){
            .family = 4, .health = GTM_HEALTH_UP, .share = 999 + i, .cause = ""};
    for (size_t f = 0; f < sizeof(forms) / sizeof(*forms); f++) {
        all_differ(forms[f], health, 8, health_part);
        all_differ(forms[f], core, 12, core_part);
        all_differ(forms[f], full, 8, full_part);
    }
}

static void two_weights_never_cancel_out(void **state)
{
    uint64_t prints[NAMES * NAMES];
    for (unsigned n = 1; n < NAMES; n++) {
        char name[16];
        snprintf(name, sizeof(name), "web-%02u", n);
        for (unsigned i = 0; i < NAMES * NAMES; i++) {
            struct gtm_verdict_weight both[2] = {{"p", "web-00", 100 + i / NAMES},
                                                 {"p", name, 100 + i % NAMES}};
            prints[i] =
                conductor__print_of(&(struct gtm_verdict_doc){.weights = both, .weights_count = 2})
                    .full;
        }
        qsort(prints, NAMES * NAMES, sizeof(*prints), by_value);
        for (unsigned i = 1; i < NAMES * NAMES; i++)
            assert_true(prints[i - 1] != prints[i]);
    }
}

static void the_order_of_addresses_does_not_matter(void **state)
{
    struct gtm_verdict_address a = {.endpoint = "a", .family = 4, .health = 1, .cause = ""},
                               b = {.endpoint = "b", .family = 6, .health = 2, .cause = ""};
    struct conductor__print one = conductor__print_of(&(struct gtm_verdict_doc){
                                .addresses = (struct gtm_verdict_address[]){a, b}, .count = 2}),
                            other = conductor__print_of(&(struct gtm_verdict_doc){
                                .addresses = (struct gtm_verdict_address[]){b, a}, .count = 2});
    assert_memory_equal(&one, &other, sizeof(one));
}

/* With a plain sum both of these stayed answered. */
static void servers_that_die_together_leave_together(void **state)
{
    static const char text[] = "regions: [{name: r1}, {name: r2}, {name: r3}]\n"
                               "monitors: [{name: m, kind: tcp, port: 80, interval: 1s}]\n"
                               "pools:\n"
                               "  - name: w\n"
                               "    monitors: [m]\n"
                               "    endpoints:\n"
                               "      - {name: a, region: r1, addresses: [192.0.2.1]}\n"
                               "      - {name: p, region: r2, addresses: [192.0.2.2]}\n"
                               "      - {name: z, region: r3, addresses: [192.0.2.3]}\n";
    struct cluster *w = gtm_calloc(1, sizeof(*w));
    assert_non_null(w);
    cluster_open(w, text, "r1 r2 r3");
    cluster_see_all(w, "w/a/m/4", UP);
    cluster_see_all(w, "w/p/m/4", UP);
    cluster_see_all(w, "w/z/m/4", UP);
    cluster_lead(w, 0);
    everywhere(w, "w", "a", GTM_HEALTH_UP);
    everywhere(w, "w", "p", GTM_HEALTH_UP);
    for (size_t n = 0; n < w->count; n++) { /* of both before anything settles */
        cluster_see(w, n, "w/a/m/4", REFUSED);
        cluster_see(w, n, "w/p/m/4", REFUSED);
    }
    cluster_settle(w);
    everywhere(w, "w", "a", GTM_HEALTH_DOWN);
    everywhere(w, "w", "p", GTM_HEALTH_DOWN);
    everywhere(w, "w", "z", GTM_HEALTH_UP);
    cluster_close(w);
    gtm_free(w);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_changes_never_cancel_out),
        cmocka_unit_test(two_weights_never_cancel_out),
        cmocka_unit_test(the_order_of_addresses_does_not_matter),
        cmocka_unit_test(servers_that_die_together_leave_together),
    };
    gtm_log_set_sink(test_drop_line, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
