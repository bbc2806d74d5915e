/* SPDX-License-Identifier: Apache-2.0
 *
 * Members that are slow, in an election, or back after an outage.
 */
#include "gtm/etcdc/etcdc.h"
#include "tests/support/deadline.h"
#include "tests/support/etcd_client.h"
#include "tests/support/fake_gateway.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define OK_BODY "{\"header\":{\"cluster_id\":\"77\",\"revision\":\"9\",\"raft_term\":\"5\"}}"
#define WAIT(condition)                       \
    for (unsigned i = 0; !(condition); i++) { \
        assert_in_time(i < 2000);             \
        etcd_client_run(&c, 10);              \
    }

static const struct fake_script ok = {.body = OK_BODY}, silent = {.mood = FAKE_SILENT};
static const struct fake_script no_leader = {
    .status = 503, .body = "{\"code\":14,\"message\":\"etcdserver: no leader\"}"};
static struct fake_gateway *near, *far;
static struct etcd_client c;

static void open_both(const struct etcdc_opts *opts)
{
    near = fake_gateway_new();
    far = fake_gateway_new();
    fake_gateway_set(near, &ok);
    fake_gateway_set(far, &silent);
    etcd_client_open(&c, (const char *[]){fake_gateway_url(near), fake_gateway_url(far), NULL},
                     opts);
}

static int close_both(void **state)
{
    etcd_client_close(&c);
    fake_gateway_free(near);
    fake_gateway_free(far);
    return 0;
}

static struct etcdc_endpoint_info near_info(void)
{
    struct etcdc_endpoint_info info;
    etcdc_endpoints(c.etcdc, &info, 1);
    return info;
}

static void start_put(unsigned flags)
{
    assert_int_equal(
        etcdc_put(c.etcdc, etcdc_str("k"), etcdc_str("v"), 0, flags, etcd_client_done, &c),
        ETCDC_OK);
}

static void assert_near_answered(void)
{
    WAIT(c.done);
    assert_int_equal(c.answer.code, ETCDC_OK);
    assert_string_equal(c.endpoint, fake_gateway_url(near));
    assert_string_equal(near_info().error, "");
}

static void an_answer_that_waited_through_an_election_is_not_stale(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 15000});
    assert_int_equal(etcd_client_get(&c, "k", 0), ETCDC_OK);
    fake_gateway_set(near, &(struct fake_script){.body = OK_BODY, .delay_ms = 1500});
    fake_gateway_is(far, 77, 6, "3.4.23", false); /* the second try learns of that term */
    c.done = 0;
    start_put(ETCDC_IDEMPOTENT);
    assert_near_answered();
}

static void a_second_try_goes_beside_the_first(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 15000});
    fake_gateway_set(near, &(struct fake_script){.body = OK_BODY, .delay_ms = 1200});
    start_put(ETCDC_IDEMPOTENT);
    assert_near_answered();
    assert_int_equal(fake_gateway_requests(near), 1);
    assert_int_equal(fake_gateway_requests(far), 1);
    assert_true(c.answer.repeated);
}

static void what_the_old_leader_lost_is_sent_again(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 15000});
    fake_gateway_set(near, &silent);
    start_put(ETCDC_IDEMPOTENT);
    WAIT(fake_gateway_greetings(near) > 5); /* polls that find the same leader change nothing */
    assert_int_equal(fake_gateway_requests(near), 1);
    fake_gateway_set(near, &ok);
    fake_gateway_leader(near, 2);
    assert_near_answered();
    assert_true(c.answer.repeated);
}

static void a_plain_write_is_never_sent_again(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 1500});
    fake_gateway_set(near, &silent);
    start_put(0);
    WAIT(fake_gateway_requests(near));
    fake_gateway_leader(near, 2);
    WAIT(c.done);
    assert_int_equal(c.answer.code, ETCDC_E_AMBIGUOUS);
    assert_int_equal(fake_gateway_requests(near) + fake_gateway_requests(far), 1);
}

static void ignore_answer(void *arg, const struct etcdc_answer *answer)
{
}

/* The first write takes the only connection, so the second never gets onto the wire. */
static void a_plain_write_that_was_not_sent_goes_to_the_next_member(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 4000, .connections = 1});
    assert_int_equal(etcd_client_put(&c, "k", "v"), ETCDC_OK);
    fake_gateway_set(near, &(struct fake_script){.mood = FAKE_SILENT, .greetings = true});
    fake_gateway_set(far, &ok);
    assert_int_equal(
        etcdc_put(c.etcdc, etcdc_str("first"), etcdc_str("v"), 0, 0, ignore_answer, NULL),
        ETCDC_OK);
    assert_int_equal(etcd_client_put(&c, "k", "v"), ETCDC_OK);
    assert_string_equal(c.endpoint, fake_gateway_url(far));
}

/* The far member was the leader, and is dead. */
static void no_leader_is_not_held_against_a_member(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 15000});
    fake_gateway_set(near, &no_leader);
    start_put(ETCDC_IDEMPOTENT);
    WAIT(fake_gateway_requests(far));
    assert_true(near_info().chosen);
    fake_gateway_set(near, &ok);
    assert_near_answered();
}

static void a_try_that_the_server_gave_up_is_sent_again(void **state)
{
    const struct fake_script gives_up = {
        .status = 504,
        .body = "{\"code\":4,\"message\":\"context deadline exceeded\"}",
        .delay_ms = 900,
        .times = 1,
        .then = &ok};
    open_both(&(struct etcdc_opts){.call_ms = 15000});
    fake_gateway_set(near, &gives_up);
    start_put(ETCDC_IDEMPOTENT);
    assert_near_answered();
}

static void it_returns_to_the_first_member_by_itself(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 15000});
    fake_gateway_set(near, &no_leader); /* it alone is cut off */
    fake_gateway_set(far, &ok);
    assert_int_equal(etcd_client_put(&c, "k", "v"), ETCDC_OK);
    WAIT(fake_gateway_requests(near) > 1); /* a probe fails */
    assert_false(near_info().chosen);
    fake_gateway_set(near, &ok);
    WAIT(near_info().chosen);
}

static void deadlines_follow_answer_times(void **state)
{
    open_both(&(struct etcdc_opts){.call_ms = 300, .patient_ms = 10000});
    fake_gateway_set(near, &(struct fake_script){.body = OK_BODY, .delay_ms = 350});
    WAIT(etcd_client_put(&c, "k", "v") == ETCDC_OK && etcdc_answer_ms(c.etcdc) >= 350);
    fake_gateway_set(near, &(struct fake_script){.body = OK_BODY, .delay_ms = 800});
    assert_int_equal(etcd_client_put(&c, "k", "v"), ETCDC_OK);
}

static void a_reset_in_the_handshake_is_not_a_denial(void **state)
{
    char url[80];
    open_both(NULL);
    etcd_client_close(&c);
    fake_gateway_set(near, &(struct fake_script){.mood = FAKE_RESETS_BEFORE});
    snprintf(url, sizeof(url), "https%s", fake_gateway_url(near) + strlen("http"));
    etcd_client_open(&c, (const char *[]){url, NULL}, &(struct etcdc_opts){.call_ms = 500});
    assert_int_equal(etcd_client_get(&c, "k", 0), ETCDC_E_CONNECT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_second_try_goes_beside_the_first, close_both),
        cmocka_unit_test_teardown(an_answer_that_waited_through_an_election_is_not_stale,
                                  close_both),
        cmocka_unit_test_teardown(what_the_old_leader_lost_is_sent_again, close_both),
        cmocka_unit_test_teardown(a_plain_write_is_never_sent_again, close_both),
        cmocka_unit_test_teardown(a_plain_write_that_was_not_sent_goes_to_the_next_member,
                                  close_both),
        cmocka_unit_test_teardown(no_leader_is_not_held_against_a_member, close_both),
        cmocka_unit_test_teardown(a_try_that_the_server_gave_up_is_sent_again, close_both),
        cmocka_unit_test_teardown(it_returns_to_the_first_member_by_itself, close_both),
        cmocka_unit_test_teardown(deadlines_follow_answer_times, close_both),
        cmocka_unit_test_teardown(a_reset_in_the_handshake_is_not_a_denial, close_both),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
