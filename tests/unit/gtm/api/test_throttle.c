/* SPDX-License-Identifier: Apache-2.0
 *
 * When overviews are made and sent, in virtual time, and what counts as news.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/api/ui/throttle.h"

#include <string.h>

struct minute {
    uint64_t spent_us, sent;
};

/* As feed.c does it, with a look at the clock every 10 ms. */
static struct minute live(uint64_t making_us, uint64_t sending_us, enum gtm_api_need need)
{
    struct gtm_api_throttle pace = {0};
    struct minute minute = {0};
    for (uint64_t now_ms = 1000; now_ms < 61000; now_ms += 10) {
        if (!gtm_api_throttle_is_due(&pace, now_ms, need))
            continue;
        bool sent = need != GTM_API_NEED_NONE || gtm_api_throttle_beat_due(&pace, now_ms);
        gtm_api_throttle_note_round(
            &pace, now_ms, &(struct gtm_api_round){making_us, sent ? sending_us : 0, sent});
        minute.spent_us += making_us + (sent ? sending_us : 0);
        minute.sent += sent;
    }
    return minute;
}

static void a_calm_day_has_only_its_beat(void **state)
{
    for (uint64_t making_us = 10; making_us <= 100000; making_us *= 10)
        assert_int_equal(live(making_us, 8000, GTM_API_NEED_NONE).sent, 12);
    assert_in_range(live(1000, 0, GTM_API_NEED_NONE).spent_us, 50000,
                    90000); /* and looks in between */
    assert_int_equal(live(100000, 0, GTM_API_NEED_NONE).spent_us, 12 * 100000);
}

static void a_storm_takes_a_small_share(void **state)
{
    for (uint64_t cost_us = 10; cost_us <= 100000; cost_us *= 10) {
        struct minute minute = live(cost_us, cost_us, GTM_API_NEED_URGENT);
        assert_in_range(minute.spent_us, 1, 60000000 / 24);
        assert_in_range(minute.sent, 12, 60000 / GTM_API_THROTTLE_GAP_MS);
    }
    assert_int_equal(live(1000000, 0, GTM_API_NEED_URGENT).sent,
                     12); /* the sign of life comes all the same */
}

static void new_readers_wait_little_and_take_at_most_a_third(void **state)
{
    struct gtm_api_throttle pace = {0};
    gtm_api_throttle_note_round(&pace, 1000, &(struct gtm_api_round){150000, 0, true});
    assert_false(gtm_api_throttle_is_due(&pace, 1449, GTM_API_NEED_READER));
    assert_true(gtm_api_throttle_is_due(&pace, 1450, GTM_API_NEED_READER));
    assert_false(gtm_api_throttle_is_due(&pace, 4000, GTM_API_NEED_URGENT));
}

static void small_changes_keep_to_the_allowance(void **state)
{
    for (uint64_t sending_us = 1000; sending_us <= 16000; sending_us *= 2)
        assert_in_range(live(500, sending_us, GTM_API_NEED_CHANGE).spent_us, 60 * 4000,
                        60 * 4000 + 60000 + 16500);
    struct gtm_api_throttle pace = {0};
    uint64_t now_ms = 1000;
    for (int i = 0; i < 7; i++, now_ms += 250) { /* what was saved up goes without a wait */
        assert_true(gtm_api_throttle_is_due(&pace, now_ms, GTM_API_NEED_CHANGE));
        gtm_api_throttle_note_round(&pace, now_ms, &(struct gtm_api_round){1000, 9000, true});
    }
    assert_false(gtm_api_throttle_is_due(&pace, now_ms, GTM_API_NEED_CHANGE));
    assert_true(gtm_api_throttle_is_due(&pace, now_ms, GTM_API_NEED_URGENT));
}

static void a_change_after_a_look_does_not_wait(void **state)
{
    struct gtm_api_throttle pace = {0};
    gtm_api_throttle_note_round(&pace, 1000, &(struct gtm_api_round){400, 0, true});
    assert_false(gtm_api_throttle_is_due(&pace, 1100, GTM_API_NEED_URGENT));
    gtm_api_throttle_note_round(&pace, 2000, &(struct gtm_api_round){400, 0, false});
    assert_true(gtm_api_throttle_is_due(&pace, 2010, GTM_API_NEED_URGENT));
    assert_false(gtm_api_throttle_is_due(&pace, 2010, GTM_API_NEED_NONE));
}

static bool is_news(const char *one, const char *other)
{
    struct gtm_json *a = gtm_json_parse(one, strlen(one), NULL);
    struct gtm_json *b = gtm_json_parse(other, strlen(other), NULL);
    assert_true(a && b);
    bool news = gtm_api_digest_overview(0, a) != gtm_api_digest_overview(0, b);
    gtm_json_free(a);
    gtm_json_free(b);
    return news;
}

static void clocks_and_rates_are_no_news(void **state)
{
    assert_false(is_news("{\"now\":\"1\",\"s\":{\"uptime_seconds\":1}}",
                         "{\"now\":\"2\",\"s\":{\"uptime_seconds\":2}}"));
    assert_false(is_news("[{\"detail\":\"for 9 s\",\"users\":0.3}]",
                         "[{\"detail\":\"for 10 s\",\"users\":null}]"));
    assert_true(is_news("[{\"detail\":\"a is down\"}]", "[{\"detail\":\"b is down\"}]"));
    assert_true(is_news("[{\"subject\":\"pool/p1\"}]", "[{\"subject\":\"pool/p2\"}]"));
    assert_true(is_news("{\"down\":1,\"up\":2}", "{\"down\":2,\"up\":1}"));
    assert_true(is_news("{\"a\":true}", "{\"a\":false}"));
    assert_true(is_news("{\"a\":null}", "{\"a\":0}"));
    assert_true(is_news("[]", "[{}]"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_calm_day_has_only_its_beat),
        cmocka_unit_test(a_storm_takes_a_small_share),
        cmocka_unit_test(new_readers_wait_little_and_take_at_most_a_third),
        cmocka_unit_test(small_changes_keep_to_the_allowance),
        cmocka_unit_test(a_change_after_a_look_does_not_wait),
        cmocka_unit_test(clocks_and_rates_are_no_news),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
