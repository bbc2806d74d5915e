/* SPDX-License-Identifier: Apache-2.0
 *
 * Histories, forecasts and growth, on made weeks.
 */
#include "policies/capacity/forecast.h"

#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "policies/capacity/growth.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define DAY    INT64_C(288)
#define MONDAY (20815 * DAY) /* 2026-12-28 */
#define DAY_MS INT64_C(86400000)

static const struct policy_forecast_conf usual = {.steps = {1, 6}};
static struct policy_history history, other;
static struct policy_forecast *forecast;
static struct gtm_rand chance;

static int setup(void **state)
{
    policy_history_init(&history, POLICY_SLOT_S);
    gtm_rand_seed(&chance, 1);
    forecast = policy_forecast_new(&usual);
    return forecast ? 0 : -1;
}

static int teardown(void **state)
{
    gtm_free(forecast);
    return 0;
}

/* Days, weekends, and a peak each noon that nothing smooth foresees. */
static double truth(int64_t slot)
{
    int64_t of_day = slot % DAY;
    return 1000 * (1.6 - cos((double)of_day * 2 * M_PI / 288)) *
           ((slot - MONDAY) / DAY % 7 < 5 ? 1 : 0.6) * (of_day >= 144 && of_day < 156 ? 2 : 1);
}

static double noisy(double value, double noise)
{
    return value * (1 + noise * (gtm_rand_below(&chance, 1001) / 500.0 - 1));
}

static const struct policy_outlook *live(int64_t slots, double noise, unsigned gaps_of_100)
{
    for (int64_t s = history.end ? history.end : MONDAY; slots-- > 0; s++) {
        policy_history_put(
            &history, s, gtm_rand_below(&chance, 100) < gaps_of_100 ? -1 : noisy(truth(s), noise));
        policy_forecast_update(forecast, &history);
    }
    return policy_forecast_update(forecast, &history);
}

static void it_sees_noon_coming_also_with_gaps(void **state)
{
    const struct policy_outlook *o = live(9 * DAY, 0.03, 10);
    assert_int_equal(o->basis, POLICY_BY_WEEKS);
    double errors = 0, naive = 0, covered = 0, count = 0;
    for (int64_t i = 0; i < 3 * DAY; i++) {
        live(1, 0.03, 10);
        double then = truth(history.end + 5);
        if (o->expected[POLICY_FAR] < 0)
            continue;
        errors += fabs(o->expected[POLICY_FAR] - then);
        naive += fabs(truth(history.end - 1) - then);
        covered += noisy(then, 0.03) <= o->bound[POLICY_FAR];
        count++;
        if (history.end % DAY == 140)
            assert_true(o->expected[POLICY_FAR] > 1.7 * o->expected[POLICY_NEAR]);
    }
    assert_true(count > 850 && errors < naive / 4);
    assert_true(covered / count > 0.92 && covered / count < 0.99);
}

static void factors_stand_in_and_silence_is_unknown(void **state)
{
    const struct policy_outlook *o = policy_forecast_update(forecast, &history);
    assert_int_equal(policy_forecast_urgency(o, 100), POLICY_URGENCY_UNKNOWN);
    policy_history_put(&history, MONDAY + 104, 1000); /* 08:40 */
    policy_forecast_update(forecast, &history);
    assert_int_equal(o->basis, POLICY_BY_FACTORS);
    assert_true(o->expected[POLICY_NEAR] == 1000 && o->expected[POLICY_FAR] == 1500);
    assert_int_equal(policy_forecast_urgency(o, 1400), POLICY_URGENT);
    assert_int_equal(policy_forecast_urgency(o, 2000), POLICY_PREPARE);
    assert_int_equal(policy_forecast_urgency(o, 2500), POLICY_STABLE);
    assert_int_equal(policy_forecast_urgency(o, -1), POLICY_URGENCY_UNKNOWN);
    policy_history_put(&history, MONDAY + 107, NAN);
    policy_forecast_update(forecast, &history);
    assert_true(o->expected[POLICY_NEAR] < 0 && o->bound[POLICY_FAR] < 0);
}

static void no_bound_is_below_the_present_demand(void **state)
{
    policy_history_put(&history, MONDAY + 120, 1400); /* 10:00 */
    const struct policy_outlook *learned = policy_forecast_update(forecast, &history);
    struct policy_outlook o = policy_outlook_with_demand(learned, -1, 9000);
    assert_true(!o.surge && fabs(o.bound[POLICY_NEAR] - 1820) < 1);
    o = policy_outlook_with_demand(learned, 1900, 9000);
    assert_true(o.bound[POLICY_NEAR] == 1900 && o.bound[POLICY_FAR] == 1900);
    assert_int_equal(policy_forecast_urgency(&o, 9000), POLICY_STABLE);
    o = policy_outlook_with_demand(learned, 2800, 9000);
    assert_true(fabs(o.expected[POLICY_NEAR] - 2800) < 1 && fabs(o.bound[POLICY_FAR] - 3220) < 1);
    assert_int_equal(policy_forecast_urgency(&o, 9000), POLICY_PREPARE);
    assert_int_equal(policy_forecast_urgency(&o, 2700), POLICY_URGENT);
}

static void a_fall_that_is_foreseen_is_no_surge(void **state)
{
    const struct policy_outlook *learned = NULL;
    for (int64_t slot = MONDAY; slot <= MONDAY + 3 * DAY + 149; slot++) {
        policy_history_put(&history, slot, slot % DAY > 100 && slot % DAY < 150 ? 3000 : 1000);
        learned = policy_forecast_update(forecast, &history);
    }
    struct policy_outlook o = policy_outlook_with_demand(learned, 3000, 9000);
    assert_true(learned->bound[POLICY_NEAR] < 1500 && o.bound[POLICY_NEAR] == 3000 && !o.surge);
}

static void it_advises_for_a_week_and_drops_out_when_wrong(void **state)
{
    struct gtm_forecast_conf conf = {.advise_ms = 7 * DAY_MS};
    const struct policy_outlook *o = live(DAY + 50, 0.03, 0);
    assert_int_equal(policy_forecast_state_of(o, &conf, 100000, 30 * DAY_MS),
                     POLICY_FORECAST_LEARNING);
    live(8 * DAY, 0.03, 0);
    assert_int_equal(policy_forecast_state_of(o, &conf, 800000, 7 * DAY_MS - 1),
                     POLICY_FORECAST_DRY_RUN);
    assert_int_equal(policy_forecast_state_of(o, &conf, 800000, 7 * DAY_MS),
                     POLICY_FORECAST_RAISES);
    live(12, 0.4, 0);
    assert_int_equal(policy_forecast_state_of(o, &conf, 800000, 7 * DAY_MS),
                     POLICY_FORECAST_DROPPED);
    assert_true(o->error > 2 * o->usual_error);
    assert_false(live(DAY, 0.03, 0)->dropped);
    conf.mode = GTM_FORECAST_ADVISE;
    assert_int_equal(policy_forecast_state_of(o, &conf, 800000, 70 * DAY_MS),
                     POLICY_FORECAST_DRY_RUN);
}

static void any_series_gives_numbers(void **state)
{
    static const double values[] = {0, 0, 1e-9, 1, 1e12, 1e13, -5, INFINITY, NAN};
    for (int64_t s = MONDAY; s < MONDAY + 40 * DAY;) {
        double value = values[gtm_rand_below(&chance, 9)];
        for (unsigned n = gtm_rand_below(&chance, 4) ? 1 : gtm_rand_below(&chance, 400); n; n--) {
            policy_history_put(&history, s++, value);
            const struct policy_outlook *o = policy_forecast_update(forecast, &history);
            for (int h = 0; h < POLICY_HORIZONS; h++)
                assert_true(isfinite(o->bound[h]) && o->bound[h] >= o->expected[h]);
            assert_true(isfinite(o->error) && isfinite(o->usual_error));
        }
    }
}

static void another_node_says_the_same_from_the_text(void **state)
{
    live(20 * DAY + 100, 0.03, 5);
    live(1, 0.03, 0);
    policy_forecast_reset(forecast, &usual);
    double far = policy_forecast_update(forecast, &history)->bound[POLICY_FAR];
    struct gtm_json *doc = gtm_json_object();
    policy_history_write(&history, doc);
    char *text = gtm_json_print(doc, false);
    assert_true(strlen(text) < 25000 && policy_history_read(doc, &other));
    gtm_free(text);
    gtm_json_free(doc);
    for (int64_t s = history.end - POLICY_HISTORY_SLOTS - 1; s <= history.end; s++)
        assert_true(fabs(policy_history_at(&other, s) / policy_history_at(&history, s) - 1) < 1e-4);

    int64_t end = history.end;
    policy_history_init(&history, POLICY_SLOT_S);
    assert_true(policy_history_merge(&history, &other, end));
    assert_true(history.end == end && policy_growth_estimate(&history).days == 20);
    policy_forecast_reset(forecast, &usual);
    assert_true(fabs(policy_forecast_update(forecast, &history)->bound[POLICY_FAR] / far - 1) <
                0.01);
    policy_history_put(&other, end + 50, 1); /* of a clock that was ahead */
    assert_false(policy_history_merge(&history, &other, end));
    assert_false(policy_history_read(NULL, &other));
}

static void growth_is_not_moved_by_weekends_or_a_wild_day(void **state)
{
    for (int64_t s = MONDAY; s < MONDAY + 60 * DAY; s++) {
        double days = (double)(s - MONDAY) / 288;
        policy_history_put(
            &history, s, noisy(truth(s), 0.05) * pow(1.25, days / 30) * ((int)days == 50 ? 9 : 1));
        if (s == MONDAY + 13 * DAY || s == MONDAY + 14 * DAY)
            assert_int_equal(policy_growth_estimate(&history).known, s == MONDAY + 14 * DAY);
    }
    struct policy_growth g = policy_growth_estimate(&history);
    assert_true(fabs(policy_growth_per_month(g.rate) - 0.25) < 0.02);
    assert_true(policy_growth_per_month(g.low) < 0.25 && policy_growth_per_month(g.high) > 0.25);

    assert_int_equal(policy_days_to_limit(100, log(2) / 30, 199), 30);
    assert_int_equal(policy_days_to_limit(100, -1, 99), 0);
    assert_int_equal(policy_days_to_limit(100, 0, 101), POLICY_DAYS_NEVER);
    assert_int_equal(policy_days_to_limit(100, 1e-300, 101), POLICY_DAYS_NEVER);
    assert_int_equal(policy_days_to_limit(100, 1, -1), POLICY_DAYS_UNKNOWN);
}

static int survives(unsigned first_region, double first, double rate, int *ret_region)
{
    struct policy_site sites[3];
    struct policy_cohort crowds[3];
    for (uint16_t i = 0; i < 3; i++) {
        sites[i] = (struct policy_site){.region = (uint16_t)(first_region + i),
                                        .serves = true,
                                        .demand = i ? 40 : first,
                                        .capacity = {50, 50, i == 2 ? 120 : 100},
                                        .weight = 1,
                                        .overflow_at = 0.7};
        crowds[i] = (struct policy_cohort){
            .share = 1, .count = 3, .site = {i, (i + 1) % 3, (i + 2) % 3}, .overflows = true};
    }
    struct policy_service service = {
        .sites = sites, .sites_count = 3, .cohorts = crowds, .cohorts_count = 3};
    return policy_days_to_shortage(&service, (double[]){rate, rate, rate}, ret_region);
}

static void days_until_a_loss_does_not_fit(void **state)
{
    int region;
    assert_int_equal(survives(0, 40, 0.01, &region), policy_days_to_limit(120, 0.01, 200));
    assert_int_equal(region, 2);
    for (unsigned first = 1; first + 2 < GTM_REGIONS_MAX; first++) {
        assert_int_equal(survives(first, 40, 0.01, &region), policy_days_to_limit(120, 0.01, 200));
        assert_int_equal(region, first + 2);
    }
    assert_int_equal(survives(0, 40, -0.01, &region), POLICY_DAYS_NEVER);
    assert_int_equal(survives(0, 150, 0, &region), 0);
    assert_int_equal(survives(0, -1, 0.01, &region), POLICY_DAYS_UNKNOWN);
}

/* --- incidents, weekdays, summer time and trends. Times are slots since MONDAY. --- */

#define HOUR INT64_C(12)

static double wave(int64_t t)
{
    return 10000 * (1 + 0.4 * cos((double)(t - 15 * HOUR) * 2 * M_PI / 288));
}

/* On weekdays it climbs from 3000 at 08:00 to 13000 at 09:00. */
static double office(int64_t t)
{
    double hour = (double)(t % DAY) / 12;
    return 3000 + (t / DAY % 7 < 5 ? 10000 * fmax(0, fmin(1, fmin(hour - 8, 18 - hour))) : 0);
}

static void make(double (*shape)(int64_t t), int64_t last)
{
    policy_history_init(&history, POLICY_SLOT_S);
    for (int64_t t = 0; t <= last; t++)
        policy_history_put(&history, MONDAY + t, noisy(shape(t), 0.03));
}

static void scale(int64_t from, int64_t slots, double factor)
{
    for (int64_t s = MONDAY + from; s < MONDAY + from + slots && s < history.end; s++)
        policy_history_put(&history, s, policy_history_at(&history, s) * factor);
}

static void expect_far(const struct policy_forecast_conf *conf, double value)
{
    policy_forecast_reset(forecast, conf);
    const struct policy_outlook *o = policy_forecast_update(forecast, &history);
    double expected = o->expected[POLICY_FAR], bound = o->bound[POLICY_FAR];
    if (fabs(expected / value - 1) > 0.08 || bound < 0.98 * value || bound > 1.4 * value)
        fail_msg("on day %.2f: %.0f (%.0f), not %.0f", (double)(history.end - MONDAY) / 288,
                 expected, bound, value);
}

static void one_incident_is_not_repeated(void **state)
{
    static const int64_t known_and_ago[][2] = {{2, 1},  {5, 1},  {9, 1},  {9, 7},
                                               {18, 1}, {18, 7}, {30, 1}, {30, 14}};
    for (size_t i = 0; i < 8; i++) {
        for (int64_t form = 0; form < 8; form++) {
            int64_t noon = known_and_ago[i][0] * DAY + 12 * HOUR,
                    slots = form & 1 ? 5 * HOUR : HOUR;
            int64_t now = noon - 1 + (form & 2 ? slots : 0); /* before it began, or ended */
            make(wave, now);
            scale(noon - known_and_ago[i][1] * DAY, slots, form & 4 ? 10 : 0);
            expect_far(&usual, wave(now + 6));
        }
    }
}

static void weekdays_are_told_apart(void **state)
{
    for (int64_t now = 7 * DAY + 8 * HOUR; now < 29 * DAY; now += DAY) {
        make(office, now);
        expect_far(&usual, office(now + 6));
    }
    make(office, 24 * DAY + 8 * HOUR); /* the morning after a holiday */
    for (int64_t t = 23 * DAY; t < 24 * DAY; t++)
        scale(t, 1, 3000 / office(t));
    expect_far(&usual, 8000);
    make(wave, 16 * DAY - 1); /* a weekly job that has run twice */
    scale(2 * DAY, HOUR, 3);
    scale(9 * DAY, HOUR, 3);
    expect_far(&usual, 3 * wave(5));
}

static int forward_s; /* of the clocks, on the fourth Sunday */

static int offset_s(const void *ctx, int64_t unix_s)
{
    return unix_s >= (MONDAY + 27 * DAY + HOUR) * 300 ? forward_s : 0;
}

static double local_office(int64_t t)
{
    return office(t + offset_s(NULL, (MONDAY + t) * 300) / 300);
}

static void summer_time_is_followed(void **state)
{
    const struct policy_forecast_conf zoned = {.steps = {1, 6}, .zone = {offset_s, NULL}};
    for (forward_s = -3600; forward_s <= 3600; forward_s += 7200) {
        for (int64_t day = 28; day < 51; day += day < 30 ? 1 : 5) {
            int64_t eight = day * DAY + 8 * HOUR;
            make(local_office, eight - forward_s / 300);
            expect_far(&zoned, office(eight + 6));
            if (day == 28) /* without the right zone nothing can foresee the first morning */
                continue;
            expect_far(&usual, office(eight + 6));
            make(office, eight); /* machines that keep to UTC */
            expect_far(&zoned, office(eight + 6));
        }
    }
}

static double late_office(int64_t t)
{
    return office(t >= 21 * DAY && t < 21 * DAY + 12 * HOUR ? t - HOUR : t);
}

static void a_late_morning_is_no_summer_time(void **state)
{
    make(late_office, 22 * DAY + 8 * HOUR);
    expect_far(&usual, 8000);
}

static void a_lasting_change_is_followed(void **state)
{
    for (int64_t day = 23; day < 44; day++) {
        make(wave, day * DAY - 1);
        scale(22 * DAY, 30 * DAY, 2); /* a new level, whose step must not come again */
        expect_far(&usual, 2 * wave(5));
        make(wave, day * DAY - 1);
        for (int64_t d = 21; d < day; d++) /* a new daily job */
            scale(d * DAY, HOUR, 3);
        expect_far(&usual, 3 * wave(5));
    }
}

static double growth_after(double before, double step, double since, int64_t days)
{
    make(office, 91 * DAY - 1);
    for (int64_t d = 0; d < 91; d++) {
        double months = (double)(d - 91 + days) / 30;
        history.peaks[(MONDAY / DAY + d) % POLICY_HISTORY_DAYS] *= (float)noisy(
            months < 0 ? pow(1 + before, months) : step * pow(1 + since, months), 0.01);
    }
    return policy_growth_per_month(policy_growth_estimate(&history).rate);
}

static void growth_follows_a_new_trend_but_no_step(void **state)
{
    for (int64_t days = 21; days < 50; days += 4) {
        assert_float_equal(growth_after(0, 1, 0.5, days), 0.5, 0.08);
        assert_float_equal(growth_after(0.5, 1, 0, days), 0, 0.08);
    }
    for (int64_t days = 3; days < 40; days += 2)
        assert_float_equal(growth_after(0, 1.5, 0, days), 0, 0.05);
}

static void a_flood_is_not_the_peak_of_the_week(void **state)
{
    struct policy_site site = {.full_weight = 1};
    double rate;
    for (int64_t t = 0; t < 20 * DAY; t++)
        policy_history_put(&history, MONDAY + t,
                           wave(t) * (t / HOUR >= 429 && t / HOUR < 435 ? 10 : 1));
    assert_float_equal(policy_growth_estimate(&history).peak, 14000, 500);
    assert_true(
        policy_growth_set_busiest(&(struct policy_service){.sites = &site, .sites_count = 1},
                                  (const struct policy_history *[]){&history}, &rate));
    assert_float_equal(site.demand, 14000, 500);
    scale(11 * DAY - 3 * HOUR, 6 * HOUR, 10); /* it comes every week */
    assert_true(
        policy_growth_set_busiest(&(struct policy_service){.sites = &site, .sites_count = 1},
                                  (const struct policy_history *[]){&history}, &rate));
    assert_true(site.demand > 90000);
}

static void old_and_new_versions_read_each_others_history(void **state)
{
    struct gtm_json *doc = gtm_json_object(), *old = gtm_json_object();
    make(wave, 30 * DAY);
    policy_history_write(&history, doc);
    assert_int_equal(strlen(gtm_json_as_str(gtm_json_pointer(doc, "/slots/values"))), 14 * DAY * 3);
    gtm_json_add(old, "slots", gtm_json_copy(gtm_json_get(doc, "slots")));
    gtm_json_add(old, "days", gtm_json_copy(gtm_json_get(doc, "days")));
    assert_true(policy_history_read(old, &other) && other.end == history.end);
    assert_int_equal(policy_history_count_known(&other, POLICY_HISTORY_SLOTS), 14 * DAY);
    assert_true(policy_history_read(doc, &other));
    assert_int_equal(policy_history_count_known(&other, POLICY_HISTORY_SLOTS), 28 * DAY);
    gtm_json_free(doc);
    gtm_json_free(old);
}

static void the_calculator(void **state)
{
    double given[POLICY_GIVENS];
    memcpy(given, policy_given_defaults, sizeof(given));
    assert_true(policy_calculate_needs(given, 0).nodes < 0);
    given[POLICY_GIVEN_USERS] = 250000;
    struct policy_needs n = policy_calculate_needs(given, 0);
    assert_true(n.nodes == 12 && n.cpus < 0 && n.storage_bytes < 0 && n.requests_per_s < 0);
    given[POLICY_GIVEN_REQUESTS_PER_USER] = 2;
    given[POLICY_GIVEN_CPU_MS] = 0.5;
    given[POLICY_GIVEN_BITS_PER_S] = 1000;
    given[POLICY_GIVEN_STORAGE_BYTES] = 100;
    given[POLICY_GIVEN_RETENTION_DAYS] = 90;
    given[POLICY_GIVEN_GROWTH] = 0.25;
    n = policy_calculate_needs(given, 0);
    assert_true(n.nodes == 21 && n.cpus == 300 && n.bits_per_s == 5e8 && n.storage_bytes == 300);
    n = policy_calculate_needs(given, 2);
    assert_true(n.users == 390625 && n.storage_bytes == 468.75);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(it_sees_noon_coming_also_with_gaps),
        TEST(factors_stand_in_and_silence_is_unknown),
        TEST(no_bound_is_below_the_present_demand),
        TEST(a_fall_that_is_foreseen_is_no_surge),
        TEST(it_advises_for_a_week_and_drops_out_when_wrong),
        TEST(any_series_gives_numbers),
        TEST(another_node_says_the_same_from_the_text),
        TEST(growth_is_not_moved_by_weekends_or_a_wild_day),
        TEST(days_until_a_loss_does_not_fit),
        TEST(one_incident_is_not_repeated),
        TEST(weekdays_are_told_apart),
        TEST(summer_time_is_followed),
        TEST(a_late_morning_is_no_summer_time),
        TEST(a_lasting_change_is_followed),
        TEST(growth_follows_a_new_trend_but_no_step),
        TEST(a_flood_is_not_the_peak_of_the_week),
        TEST(old_and_new_versions_read_each_others_history),
        TEST(the_calculator),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
