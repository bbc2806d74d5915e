/* SPDX-License-Identifier: Apache-2.0
 *
 * The ring of events: order, the limit, what falls out.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/mem.h"
#include "gtm/traffic/state/events.h"

#include <stdio.h>
#include <string.h>

static unsigned logged;

static void sink(void *ctx, const char *line)
{
    logged++;
}

static void add(struct gtm_events *events, unsigned n)
{
    char subject[32];
    snprintf(subject, sizeof(subject), "n/%u", n);
    gtm_events_add(events, &(struct gtm_event){.type = GTM_EVENT_HEALTH_CHANGED,
                                               .level = n % 2 ? GTM_LOG_WARN : GTM_LOG_INFO,
                                               .subject = subject,
                                               .from = n % 3 ? "up" : NULL,
                                               .to = "down",
                                               .cause = "because"});
}

/* [first, last] ids of what list gives; 0, 0 when it is empty. */
static void bounds(const struct gtm_events *events, uint64_t after, uint64_t limit, int64_t *first,
                   int64_t *last, size_t *count)
{
    struct gtm_json *list = gtm_events_list(events, after, limit);
    *count = gtm_json_count(list);
    *first = *last = 0;
    for (struct gtm_json *e = gtm_json_first(list); e; e = gtm_json_next(e)) {
        int64_t id = gtm_json_i64(e, "id", -1);
        char subject[32];
        snprintf(subject, sizeof(subject), "n/%lld", (long long)id);
        assert_string_equal(gtm_json_str(e, "subject", ""), subject);
        assert_true(*last == 0 || id == *last + 1);
        *first = *first ? *first : id;
        *last = id;
    }
    gtm_json_free(list);
}

static void ring(void **state)
{
    struct gtm_clock_fake clock;
    gtm_clock_fake_init(&clock);
    struct gtm_events *events = gtm_events_new(&clock.clock);
    int64_t first, last;
    size_t count;
    bounds(events, 0, 1000, &first, &last, &count);
    assert_int_equal(count, 0);
    gtm_log_set_level(GTM_LOG_DEBUG);
    for (unsigned n = 1; n <= GTM_EVENTS_MAX; n++)
        add(events, n);
    bounds(events, 0, 1000, &first, &last, &count);
    assert_int_equal(count, GTM_EVENTS_MAX);
    assert_int_equal(first, 1);
    for (unsigned n = GTM_EVENTS_MAX + 1; n <= 2500; n++)
        add(events, n);
    bounds(events, 0, 1000, &first, &last, &count);
    assert_int_equal(first, 1501);
    assert_int_equal(last, 2500);
    bounds(events, 2490, 1000, &first, &last, &count);
    assert_int_equal(first, 2491);
    assert_int_equal(count, 10);
    bounds(events, 1600, 7, &first, &last, &count);
    assert_int_equal(first, 1601);
    assert_int_equal(count, 7);
    bounds(events, 2500, 1000, &first, &last, &count);
    assert_int_equal(count, 0);
    bounds(events, UINT64_MAX, 1000, &first, &last, &count);
    assert_int_equal(count, 0);
    assert_int_equal(logged, 2500);
    gtm_events_free(events);
}

static void fields_and_cut_texts(void **state)
{
    struct gtm_clock_fake clock;
    gtm_clock_fake_init(&clock);
    clock.wall_ms = 1795194000000;
    struct gtm_events *events = gtm_events_new(&clock.clock);
    char longer[2000];
    memset(longer, 'x', sizeof(longer));
    longer[sizeof(longer) - 1] = 0;
    gtm_events_add(events, &(struct gtm_event){.type = GTM_EVENT_GEO_FAILED,
                                               .level = GTM_LOG_ERROR,
                                               .subject = longer,
                                               .cause = longer});
    struct gtm_json *list = gtm_events_list(events, 0, 1);
    struct gtm_json *e = gtm_json_first(list);
    assert_string_equal(gtm_json_str(e, "time", ""), "2026-11-20T17:00:00.000Z");
    assert_string_equal(gtm_json_str(e, "type", ""), "GeoFailed");
    assert_string_equal(gtm_json_str(e, "severity", ""), "error");
    assert_int_equal(gtm_json_type(gtm_json_get(e, "from")), GTM_JSON_NULL);
    assert_true(strlen(gtm_json_str(e, "subject", "")) > 100);
    assert_true(strlen(gtm_json_str(e, "cause", "")) < 2000);
    gtm_json_free(list);
    gtm_events_free(events);
}

static void a_region_that_comes_back_floods_no_log(void **state)
{
    struct gtm_clock_fake clock;
    gtm_clock_fake_init(&clock);
    clock.mono_ns = 1000000000;
    struct gtm_events *events = gtm_events_new(&clock.clock);
    struct gtm_event event = {.type = GTM_EVENT_RECOVERY, .level = GTM_LOG_INFO, .subject = "e"};
    logged = 0;
    for (int i = 0; i < 10000; i++)
        gtm_events_add(events, &event);
    assert_int_equal(logged, 3001); /* the last says that there are more */
    gtm_events_add(events, &(struct gtm_event){.type = GTM_EVENT_PANIC, .subject = "p"});
    clock.mono_ns += UINT64_C(60000000000);
    gtm_events_add(events, &event);
    assert_int_equal(logged, 3003);
    gtm_events_free(events);
}

static void add_region(struct gtm_events *events, const char *to)
{
    gtm_events_add(events, &(struct gtm_event){.type = GTM_EVENT_REGION_CHANGED,
                                               .level = GTM_LOG_INFO,
                                               .subject = "region/eu",
                                               .from = "up",
                                               .to = to});
}

/* "1 5 6 7" */
static void assert_last(const struct gtm_events *events, uint64_t until, uint64_t limit,
                        const char *wanted)
{
    struct gtm_json *list = gtm_events_last(events, until, limit);
    struct gtm_buf ids = {0};
    for (const struct gtm_json *e = gtm_json_first(list); e; e = gtm_json_next(e))
        gtm_buf_addf(&ids, "%s%lld", ids.len ? " " : "", (long long)gtm_json_i64(e, "id", 0));
    assert_string_equal(ids.data ? ids.data : "", wanted);
    gtm_buf_fini(&ids);
    gtm_json_free(list);
}

static void a_storm_leaves_the_rare_ones_among_the_last(void **state)
{
    struct gtm_events *events = gtm_events_new(gtm_clock_system());
    assert_last(events, 9, 4, "");
    add_region(events, "down");
    add(events, 2);
    add_region(events, "degraded"); /* as frequent as endpoints' */
    assert_last(events, 9, 4, "1 2 3");
    for (unsigned n = 4; n <= 5000; n++)
        add(events, n);
    assert_last(events, 5000, 4, "1 4998 4999 5000");
    assert_last(events, 3000, 4, "1"); /* the ring has gone on */
    add_region(events, "down");
    add(events, 5002);
    assert_last(events, 5002, 4, "1 5000 5001 5002");
    assert_last(events, 5000, 4, "1 4998 4999 5000");
    assert_last(events, 5002, 0, "");
    for (unsigned n = 5003; n <= 5300; n++)
        add_region(events, "down");
    assert_last(events, 5300, 4, "5297 5298 5299 5300");
    for (unsigned n = 5301; n <= 5310; n++)
        add(events, n);
    assert_last(events, 5310, 4, "5299 5300 5309 5310"); /* half of the places */
    assert_int_equal(gtm_events_last_id(events), 5310);
    assert_int_equal(gtm_events_count(events, GTM_EVENT_REGION_CHANGED), 301);
    gtm_events_free(events);
}

static void restored_events_keep_their_ids_across_gaps(void **state)
{
    struct gtm_clock_fake clock;
    gtm_clock_fake_init(&clock);
    struct gtm_events *before = gtm_events_new(&clock.clock), *after = gtm_events_new(&clock.clock);
    gtm_events_add(before,
                   &(struct gtm_event){.type = GTM_EVENT_GROUP_CHANGED, .subject = "group/g"});
    for (unsigned n = 2; n <= 3000; n++)
        add(before, n);
    struct gtm_json *saved = gtm_events_last(before, 3000, 11);
    for (const struct gtm_json *one = gtm_json_first(saved); one; one = gtm_json_next(one))
        assert_true(gtm_events_restore(after, one));
    assert_false(gtm_events_restore(after, gtm_json_first(saved)));
    assert_false(gtm_events_restore(after, NULL));
    struct gtm_json *again = gtm_events_last(after, 3000, 500);
    char *wanted = gtm_json_print(saved, false), *got = gtm_json_print(again, false);
    assert_string_equal(got, wanted);
    assert_true(gtm_events_mention(after, "group/g") && !gtm_events_mention(after, "group/h"));
    assert_int_equal(gtm_events_count(after, GTM_EVENT_HEALTH_CHANGED), 0);
    int64_t first, last;
    size_t count;
    add(after, 3001);
    bounds(after, 0, 1000, &first, &last, &count);
    assert_true(first == 2991 && last == 3001);
    gtm_free(wanted);
    gtm_free(got);
    gtm_json_free(saved);
    gtm_json_free(again);
    gtm_events_free(before);
    gtm_events_free(after);
}

int main(void)
{
    gtm_log_set_sink(sink, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ring),
        cmocka_unit_test(restored_events_keep_their_ids_across_gaps),
        cmocka_unit_test(a_storm_leaves_the_rare_ones_among_the_last),
        cmocka_unit_test(fields_and_cut_texts),
        cmocka_unit_test(a_region_that_comes_back_floods_no_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
