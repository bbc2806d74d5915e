/* SPDX-License-Identifier: Apache-2.0
 *
 * The loss table and the simulation, against figures that can be worked out on paper.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/loss_table.h"
#include "tests/support/loss_world.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <math.h>
#include <stdio.h>
#include <string.h>

#define SIZED   ((struct loss_world){.endpoint = LOSS_WORLD_1000})
#define AT_65   "region,rps\nus,650\neu,650\nap,650\n"
#define AT_80   "region,rps\nus,800\neu,800\nap,800\n"
#define US_LOST "/services/0/losses/0"
#define FIRST   "/services/0"
#define EU      1
#define AP      2

static struct gtm_intent *intent;
static struct policy_load *load;
static struct policy_survey *live; /* to be changed, as a node would */
static struct policy_table_input of;
static struct gtm_json *item;

static int end(void **state)
{
    gtm_json_free(item);
    policy_study_free(of.study);
    policy_survey_unref(live);
    policy_load_free(load);
    gtm_intent_unref(intent);
    item = NULL;
    live = NULL;
    load = NULL;
    intent = NULL;
    of = (struct policy_table_input){.pool = -1};
    return 0;
}

static void begin(struct loss_world world, const char *text)
{
    struct gtm_diags diags = {0};
    end(NULL);
    intent = loss_world(world);
    load = text ? policy_load_parse(intent, -1, "f", text, strlen(text), &diags) : NULL;
    assert_int_equal(diags.errors, 0);
    of.study = policy_study_new(intent, load);
    of.survey = policy_study_survey(of.study);
}

static struct policy_site *go_live(void)
{
    of.survey = live = policy_survey_copy(of.survey);
    policy_study_free(of.study);
    of.study = NULL;
    return live->all->sites;
}

static void table(void)
{
    assert_int_equal(live ? policy_survey_evaluate(live) : GTM_OK, GTM_OK);
    gtm_json_free(item);
    item = policy_loss_table_json(&of);
}

static void simulate(const char *regions, const char *from)
{
    struct policy_scenario lose;
    assert_int_equal(policy_scenario_parse(intent, regions, from, &lose, NULL), GTM_OK);
    gtm_json_free(item);
    item = policy_simulate_loss(&of, &lose);
}

static double number(const char *pointer)
{
    return gtm_json_as_num(gtm_json_pointer(item, pointer), NAN);
}

static void near(const char *pointer, double value)
{
    if (!(fabs(number(pointer) - value) <= 0.01 * value + 0.002))
        fail_msg("%s is %g, not %g", pointer, number(pointer), value);
}

static void has(const char *pointer, const char *part)
{
    const char *text = gtm_json_as_str(gtm_json_pointer(item, pointer));
    if (!text || !strstr(text, part))
        fail_msg("%s is '%s', without '%s'", pointer, text ? text : "(none)", part);
}

static void is_null(const char *pointer)
{
    assert_non_null(gtm_json_pointer(item, pointer));
    assert_int_equal(gtm_json_type(gtm_json_pointer(item, pointer)), GTM_JSON_NULL);
}

/* ---- the table ---- */

static void the_split_carries_what_the_neighbour_cannot(void **state)
{
    begin(SIZED, AT_65);
    table();
    has("/text", "Yes");
    near("/losses/fits", 3);
    near(US_LOST "/utilisation_unsplit", 1.3);
    near(US_LOST "/rooms/hot/utilisation", 0.975);
    has(US_LOST "/to/0/region", "eu");
    near(US_LOST "/to/0/share_unsplit", 1);
    near(US_LOST "/to/1/load_unsplit", 650);
    near(US_LOST "/to/1/load", 975);
    is_null(US_LOST "/way_out");
    assert_int_equal(gtm_json_count(gtm_json_get(item, "next")), 0);
}

static void what_is_short_says_by_how_much(void **state)
{
    begin(SIZED, AT_80);
    table();
    has("/fit", "short");
    has("/text", "No: 3 of 3");
    near(US_LOST "/rooms/warm/missing", 400);
    has(US_LOST "/way_out", "requests a second in eu");
    near(US_LOST "/turned_away", 0);
    begin((struct loss_world){.endpoint = LOSS_WORLD_1000, LOSS_WORLD_SHEDS}, AT_80);
    table();
    near(US_LOST "/turned_away", 400);
    near(US_LOST "/to/0/load", 1200);
}

static void an_intent_alone_says_how_full_is_too_full(void **state)
{
    begin((struct loss_world){.more = ""}, NULL);
    table();
    has("/fit", "unknown");
    has("/text", "fuller than 66 %");
    near(US_LOST "/fits_up_to_unsplit", 0.5);
    is_null(US_LOST "/rooms/hot/missing");
    is_null(US_LOST "/to/0/load");
    is_null(FIRST "/sites/0/capacity/hot");
    has("/next/0", "--load");
    has("/next/1", "capacity: {survive: any_region}");
    begin((struct loss_world){.endpoint = LOSS_WORLD_1000, .more = "capacity: {survive: none}"},
          AT_65);
    table();
    has("/text", "not switched on");
    simulate("us", NULL);
    has("/text", "not switched on");
    /* A standby has no users of its own. */
    begin((struct loss_world){.steer = "failover, order: [eu, us, ap]"}, NULL);
    table();
    near(FIRST "/losses/1/fits_up_to_unsplit", 1);
    has(FIRST "/losses/1/to/0/region", "us");
}

static void a_region_without_a_row_is_not_idle(void **state)
{
    begin(SIZED, "region,rps\nus,100\nap,100\n");
    table();
    near("/losses/unknown", 3);
    is_null(FIRST "/sites/1/load");
    simulate("us", NULL);
    has("/text", "the load in eu is not known");
    is_null(FIRST "/over_seconds");
    is_null(FIRST "/requests/overload");
    simulate("eu", NULL);
    has("/fit", "unknown");
    begin(SIZED, "region,rps\nus,100\neu,100\n"); /* their users would not go to ap */
    table();
    near("/losses/unknown", 3);
}

static void capacity_says_where_it_comes_from(void **state)
{
    begin((struct loss_world){0},
          "region,rps,load,capacity\nus,310,62%,\neu,100,0.5,900\nap,1,0.01,\n");
    table();
    has(FIRST "/sites/0/text", "learned, seen up to 62 %");
    near(FIRST "/sites/0/capacity/hot", 500);
    near(FIRST "/sites/1/capacity/hot", 900);
    has(FIRST "/sites/2/capacity_from", "unknown");
    has(FIRST "/sites/2/next", "capacity: {requests_per_s: N}");
    begin(SIZED, "region,rps,load\nus,450,0.9\neu,450,0.45\nap,450,0.3\n");
    table();
    near(FIRST "/sites/0/capacity/hot", 500);
    near(FIRST "/sites/2/capacity/hot", 1000);
    begin((struct loss_world){0}, "region,load\nus,.65\neu,.65\nap,.65\n");
    table();
    has(FIRST "/unit", "endpoints");
    near(US_LOST "/rooms/hot/utilisation", 0.975);
    simulate("us", NULL);
    is_null(FIRST "/requests/unreached");
}

static void a_loss_must_leave_the_margin_free(void **state)
{
    struct loss_world world = {.endpoint = LOSS_WORLD_1000,
                               .more = "capacity: {survive: any_region, margin: 40%}"};
    begin(world, "region,rps\nus,340\neu,340\nap,340\n");
    table();
    has("/text", "Yes");
    near(US_LOST "/rooms/hot/utilisation", 0.6);
    begin(world, "region,rps\nus,500\neu,500\nap,500\n");
    simulate("us", NULL);
    has("/fit", "short");
    has(FIRST "/text", "at 75 %, which leaves less than capacity.margin");
    table();
    has("/text", "would be at 75 %, and capacity.margin allows 60 %");
    near(US_LOST "/rooms/hot/missing", 300);
    struct policy_site *sites = go_live();
    sites[0].serves = false; /* a real loss may use the margin */
    table();
    assert_int_equal(live->present->fit[POLICY_HOT], POLICY_FITS);
    for (int i = 0; i < 3; i++)
        sites[i].serves = sites[i].scaled = true;
    table();
    has("/text", "Yes");
}

static void the_buffer_is_a_margin_only_where_gtm_scales(void **state)
{
    static const char *const more[] = {"fleets: [{name: f, pool: www}]",
                                       "fleets: [{name: f, pool: api}]"};
    for (int i = 0; i < 2; i++) {
        begin((struct loss_world){.endpoint = LOSS_WORLD_1000, .more = more[i]},
              "region,rps\nus,600\neu,600\nap,600\n");
        simulate("us", NULL);
        has("/fit", i ? "fits" : "short");
    }
}

static void no_yes_against_the_utilisation(void **state)
{
    begin(SIZED, "region,rps,load,capacity\nus,450,.9,1000\neu,450,.9,1000\nap,450,.9,1000\n");
    table();
    has("/text", "given as 1000 requests a second, but by its utilisation it is full at 500");
    has("/fit", "unknown");
    begin(SIZED, "region,rps,load\nus,650,.7\neu,650,.7\nap,650,.7\n");
    table();
    has("/fit", "unknown");
    begin(SIZED, "time,rps,load\n2026-03-02 10:00,1350,.9\n");
    simulate("us", NULL);
    has("/fit", "unknown");
    begin(SIZED, "region,rps,load\nus,550,.6\neu,550,.6\nap,550,.6\n");
    table();
    has("/fit", "fits");
}

static void each_loss_has_its_own_peak(void **state)
{
    /* Sampled some seconds apart; in the second hour ap has shrunk. */
    begin(SIZED,
          "time,region,rps,capacity\n"
          "2026-03-01 01:00:00,us,100,\n2026-03-01 01:00:01,eu,100,\n2026-03-01 01:00:02,ap,990,\n"
          "2026-03-01 02:00:00,us,600,\n2026-03-01 02:00:01,eu,500,\n2026-03-01 02:00:02,ap,0,50\n"
          "2026-03-01 03:00:00,us,10,\n");
    table();
    has(FIRST "/peak_at", "T01:00");
    has(US_LOST "/peak_at", "T02:00");
    near(US_LOST "/rooms/hot/missing", 50);
    has(FIRST "/losses/2/peak_at", "T01:00");
    near(FIRST "/losses/2/utilisation_unsplit", 1.09);
    simulate("us,ap", NULL);
    has(FIRST "/peak_at", "T01:00");
    begin(SIZED, "timestamp,value\n2026-03-01,300\n2026-03-02,2400\n2026-03-03,600\n");
    table();
    has(US_LOST "/peak_at", "03-02");
    near(US_LOST "/demand", 800);
}

static uint32_t draw(uint32_t *seed)
{
    return (*seed = *seed * 1664525u + 1013904223u) >> 16;
}

/* Whatever is passed over to save time, no moment is worse than the one that is named. */
static void the_peak_is_that_of_trying_every_moment(void **state)
{
    static const char *const names[] = {"us", "eu", "ap"};
    for (uint32_t seed = 1, round = 0; round < 40; round++) {
        struct gtm_buf text = {0};
        unsigned rps[30][3], room[30][3];
        gtm_buf_adds(&text, "time,region,rps,capacity\n");
        for (int m = 0; m < 30; m++)
            for (int r = 0; r < 3; r++) {
                rps[m][r] = draw(&seed) % (300 + 20 * round);
                room[m][r] = 800 + draw(&seed) % 400;
                gtm_buf_addf(&text, "%d,%s,%u,%u\n", 1800000000 + m * 60, names[r], rps[m][r],
                             room[m][r]);
            }
        begin(SIZED, text.data);
        struct policy_service *s = policy_service_copy(&of.survey->all->services[0]);
        for (int m = 0; m < 30 * 3; m++) {
            struct policy_loss_row row;
            int moment = m / 3;
            const struct policy_loss_row *named = &of.survey->losses[m % 3];
            for (int r = 0; r < 3; r++) {
                s->sites[r].demand = rps[moment][r];
                s->sites[r].capacity[POLICY_HOT] = room[moment][r];
            }
            policy_fill_loss_row(s, m % 3, &row);
            assert_true(row.missing[POLICY_HOT] <= named->missing[POLICY_HOT]);
            assert_true(named->missing[POLICY_HOT] > 0 ||
                        row.utilisation[POLICY_HOT] <= named->utilisation[POLICY_HOT] + 0.005);
        }
        gtm_free(s);
        gtm_buf_fini(&text);
    }
}

static void the_worst_service_is_never_left_out(void **state)
{
    begin((struct loss_world){.endpoint = LOSS_WORLD_1000, .api = true},
          "pool,region,rps\nwww,us,1\nwww,eu,1\nwww,ap,1\napi,us,600\napi,eu,600\n");
    of.limit = 1;
    table();
    has(FIRST "/pool", "api");
    near("/left_out", 1);
    near("/losses/fits", 3);
    simulate("us", NULL);
    has(FIRST "/pool", "api");
    near("/left_out", 1);
    of.pool = 0;
    table();
    has("/fit", "fits");
    near("/losses/short", 0);
}

static void a_ceiling_is_set_against_what_is_needed(void **state)
{
    struct policy_table_fleet fleets[] = {
        {0, EU, "www", "advice", false, 10, 20, 27, 20, .maximum_name = "HPA maximum"},
        {0, AP, "www", "advice", false, -1, -1, -1, -1, .maximum_name = ""}};
    begin(SIZED, AT_80);
    of.fleets = fleets;
    of.fleets_count = 2;
    table();
    has(FIRST "/sites/1/fleet/text", "eu: HPA maximum 20, needed 27");
    is_null(FIRST "/sites/2/fleet/ceiling");
    has(US_LOST "/way_out",
        "raise the HPA maximum in eu from 20 to 27; then let gtm maintain the headroom");
    fleets[0].acts = true;
    fleets[0].maximum = 27;
    table();
    has(US_LOST "/way_out", "gtmctl fleet why www");
}

/* ---- the simulation ---- */

static void users_are_refused_until_they_have_followed(void **state)
{
    begin(SIZED, AT_65);
    simulate("us", NULL);
    near(FIRST "/detection_seconds", 5);
    near(FIRST "/requests/unreached", 650 * (5 + 20 / 2.0));
    near(FIRST "/over_seconds", 0);
    near(FIRST "/stages/0/sites/0/short", 650);
    has(FIRST "/stages/2/stage", "followed");
    near(FIRST "/stages/2/after_seconds", 25);
    near(FIRST "/stages/0/sites/2/own", 650);
    near(FIRST "/stages/2/sites/2/came", 975 - number(FIRST "/stages/2/sites/2/own"));
    assert_true(fabs(number(FIRST "/stages/2/sites/2/room") - 25) < 2);
    simulate("us, eu,us", NULL);
    has("/text", "without us and eu: the others cannot carry it: ap would be at 195 %");
    simulate("us,eu,ap", NULL);
    has("/text", "nothing is left");
    near(FIRST "/requests/unreached", 1950 * 360);
}

static void warm_room_ends_the_overload_and_burst_is_no_promise(void **state)
{
    begin(SIZED, AT_80);
    struct policy_site *sites = go_live();
    for (int i = 0; i < 3; i++)
        sites[i].capacity[POLICY_BURST] = 1250;
    simulate("us", NULL);
    has("/fit", "short");
    near(FIRST "/over_seconds", 5 + 300 - 15); /* full when half of them have come */
    for (int i = 0; i < 3; i++)
        sites[i].capacity[POLICY_WARM] = 1250;
    simulate("us", NULL);
    has("/fit", "fits");
    near(FIRST "/over_seconds", 5 + 120 - 15);
    near(FIRST "/requests/overload", 400 * (10 / 2.0 + 100));
    table();
    near(US_LOST "/rooms/warm/utilisation", 0.96);
}

static void a_calm_day_has_all_regions(void **state)
{
    begin(SIZED, AT_65);
    struct policy_site *ap = go_live() + AP;
    ap->serves = false;
    ap->serving = 0;
    memset(ap->capacity, 0, sizeof(ap->capacity));
    simulate("us", "now");
    has("/fit", "short");
    near(FIRST "/stages/0/sites/1/came", 650);
    simulate("us", "normal");
    has("/fit", "fits");
    near(FIRST "/stages/0/sites/1/came", 0);
}

static void wrong_words_are_named(void **state)
{
    struct policy_scenario lose;
    struct gtm_error err = {0};
    begin(SIZED, NULL);
    assert_int_equal(policy_scenario_parse(intent, "us,app", NULL, &lose, &err), GTM_ENOTFOUND);
    assert_non_null(strstr(err.text, "did you mean 'ap'"));
    assert_int_equal(policy_scenario_parse(intent, " ,", NULL, &lose, &err), GTM_EINVAL);
    assert_int_equal(policy_scenario_parse(intent, NULL, NULL, &lose, &err), GTM_EINVAL);
    assert_int_equal(policy_scenario_parse(intent, "us", "then", &lose, &err), GTM_EINVAL);
}

static void without_memory_there_is_no_half_answer(void **state)
{
    struct policy_scenario lose = {.count = 1};
    for (int kind = 0; kind < 3; kind++) {
        begin(SIZED, kind == 2 ? NULL : AT_80);
        char *whole = NULL;
        for (uint64_t n = 0, used = 1; n <= used; n++) {
            uint64_t before = gtm_mem_count();
            gtm_mem_fail_at(n, 0);
            struct gtm_json *root =
                kind == 1 ? policy_simulate_loss(&of, &lose) : policy_loss_table_json(&of);
            gtm_mem_fail_at(0, 0);
            used = n == 0 ? gtm_mem_count() - before : used;
            char *text = root ? gtm_json_print(root, false) : NULL;
            whole = whole ? whole : gtm_strdup(text);
            assert_string_equal(text ? text : whole, whole);
            gtm_free(text);
            gtm_json_free(root);
        }
        gtm_free(whole);
    }
}

static void a_survey_equals_its_copy_until_something_changes(void **state)
{
    begin(SIZED, AT_65);
    go_live();
    for (int change = 0; change < 6; change++) {
        struct policy_survey *copy = policy_survey_copy(live);
        struct policy_service *service = copy->all->services;
        copy->at_ms += 1000;
        assert_int_equal(policy_survey_evaluate(copy), GTM_OK);
        service->sites[AP].demand += change == 1;
        service->sites[AP].serves = change != 2;
        copy->figures[AP].latency_ms += change == 3;
        service->cohorts[service->cohorts_count - 1].share += change == 4;
        service->cohorts_count -= change == 5;
        assert_int_equal(policy_survey_equal(live, copy), change == 0);
        policy_survey_unref(copy);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_split_carries_what_the_neighbour_cannot),
        cmocka_unit_test(what_is_short_says_by_how_much),
        cmocka_unit_test(an_intent_alone_says_how_full_is_too_full),
        cmocka_unit_test(a_region_without_a_row_is_not_idle),
        cmocka_unit_test(capacity_says_where_it_comes_from),
        cmocka_unit_test(a_loss_must_leave_the_margin_free),
        cmocka_unit_test(the_buffer_is_a_margin_only_where_gtm_scales),
        cmocka_unit_test(no_yes_against_the_utilisation),
        cmocka_unit_test(each_loss_has_its_own_peak),
        cmocka_unit_test(the_peak_is_that_of_trying_every_moment),
        cmocka_unit_test(the_worst_service_is_never_left_out),
        cmocka_unit_test(a_ceiling_is_set_against_what_is_needed),
        cmocka_unit_test(users_are_refused_until_they_have_followed),
        cmocka_unit_test(warm_room_ends_the_overload_and_burst_is_no_promise),
        cmocka_unit_test(a_calm_day_has_all_regions),
        cmocka_unit_test(a_survey_equals_its_copy_until_something_changes),
        cmocka_unit_test(wrong_words_are_named),
        cmocka_unit_test(without_memory_there_is_no_half_answer),
    };
    return cmocka_run_group_tests(tests, NULL, end);
}
