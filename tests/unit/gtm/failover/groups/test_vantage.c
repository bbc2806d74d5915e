/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm/failover/groups/vantage: when a node votes that a primary is down, by its distance.
 */
#include "gtm/failover/groups/vantage.h"

#include "gtm/base/clock.h"
#include "tests/support/unit.h"

#include <arpa/inet.h>
#include <event2/event.h>
#include <string.h>
#include <unistd.h>

static void a_near_primary_is_doubted_soon(void **state)
{
    assert_in_range(gtm_vantage_vote_down_ms(3000, 1, 1), REPL_VOTE_DOWN_MS,
                    REPL_VOTE_DOWN_MS + 10);
}

/* Nothing is usual yet, so both round trips of the first probe count as silence. */
static void the_first_probe_of_a_far_primary_has_time(void **state)
{
    assert_true(gtm_vantage_vote_down_ms(3000, 0, 0) > 2 * 600);
    assert_true(gtm_vantage_vote_down_ms(1200, 0, 300) > 2 * 300);
}

/* Further tries go out every 200 ms, and each takes two round trips. */
static void three_further_tries_come_back_before_a_vote(void **state)
{
    for (uint32_t rtt_ms = 30; rtt_ms <= 400; rtt_ms += 10)
        assert_true(gtm_vantage_vote_down_ms(3000, 2 * rtt_ms, rtt_ms) > 3 * 200 + 2 * rtt_ms);
}

static void a_later_vote_delays_no_failover(void **state)
{
    for (uint32_t after_ms = 1200; after_ms <= 6000; after_ms += 100)
        for (uint32_t rtt_ms = 1; rtt_ms <= 500; rtt_ms++) {
            uint32_t doubt_ms = gtm_vantage_vote_down_ms(after_ms, 2 * rtt_ms, rtt_ms);
            assert_true(doubt_ms == REPL_VOTE_DOWN_MS || doubt_ms + 500 + 2 * rtt_ms < after_ms);
        }
}

/* The server says that, and resets the connection, before the node gets to look at its socket. */
static uint32_t silence_after(const char *answer)
{
    static struct repl_spec spec = {
        .driver = REPL_MARIADB, .members_count = 1, .members = {{.address = "127.0.0.1"}}};
    static const struct repl_own own = {.epoch = 1, .state = REPL_ACTIVE};
    static const struct repl_sync sync;
    struct repl_view view = {
        .spec = &spec, .own = &own, .sync = &sync, .now_ms = gtm_mono_ms(gtm_clock_system())};
    struct repl_probe_vote vote;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    spec.members[0].port = ntohs(test_listen(listener, 4).sin_port);
    struct gtm_loop *loop = gtm_loop_new();
    struct gtm_vantage *vantage = gtm_vantage_new(loop, "us");
    gtm_vantage_poll(vantage, &view, true, &vote);
    int fd = accept(listener, NULL, NULL);
    assert_int_equal(write(fd, answer, strlen(answer)), strlen(answer));
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close(fd);
    event_base_loop(gtm_loop_base(loop), EVLOOP_ONCE);
    view.now_ms += 100;
    gtm_vantage_poll(vantage, &view, true, &vote);
    gtm_vantage_free(vantage);
    gtm_loop_free(loop);
    close(listener);
    return view.probe.silent_ms;
}

static void an_answer_counts_although_a_reset_follows(void **state)
{
    assert_int_equal(silence_after("Too many connections"), 0);
    assert_int_equal(silence_after(""), 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_near_primary_is_doubted_soon),
        cmocka_unit_test(the_first_probe_of_a_far_primary_has_time),
        cmocka_unit_test(three_further_tries_come_back_before_a_vote),
        cmocka_unit_test(a_later_vote_delays_no_failover),
        cmocka_unit_test(an_answer_counts_although_a_reset_follows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
