/* SPDX-License-Identifier: Apache-2.0
 *
 * A client whose endpoints change.
 */
#include "gtm/etcdc/etcdc.h"
#include "tests/support/etcd_client.h"
#include "tests/support/fake_gateway.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define OK_BODY                                                                                \
    "{\"header\":{\"cluster_id\":\"77\",\"member_id\":\"1\",\"revision\":\"9\",\"raft_term\":" \
    "\"5\"}}"

struct world {
    struct fake_gateway *a, *b;
    const char *urls[3];
    struct etcd_client c;
};

/* The client begins with a alone. */
static int set_up(void **state)
{
    static struct world w;
    w = (struct world){.a = fake_gateway_new(), .b = fake_gateway_new()};
    fake_gateway_set(w.a, &(struct fake_script){.body = OK_BODY});
    fake_gateway_set(w.b, &(struct fake_script){.body = OK_BODY});
    w.urls[0] = fake_gateway_url(w.a);
    etcd_client_open(&w.c, w.urls, NULL);
    w.urls[1] = fake_gateway_url(w.b);
    *state = &w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    etcd_client_close(&w->c);
    fake_gateway_free(w->a);
    fake_gateway_free(w->b);
    return 0;
}

static void a_retired_endpoint_gets_no_call_even_if_the_others_fail(void **state)
{
    struct world *w = *state;
    struct etcdc_endpoint_info info[2];
    assert_int_equal(etcdc_set_endpoints(w->c.etcdc, &w->urls[1], 1), ETCDC_OK);
    assert_int_equal(etcd_client_put(&w->c, "k", "v"), ETCDC_OK);
    assert_int_equal(etcdc_endpoints(w->c.etcdc, info, 2), 1);
    assert_string_equal(info[0].url, w->urls[1]);
    assert_int_equal(etcdc_status(w->c.etcdc, 1, NULL, NULL), ETCDC_E_ARG);
    fake_gateway_set(w->b, &(struct fake_script){.mood = FAKE_RESETS});
    assert_int_not_equal(etcd_client_get(&w->c, "k", 0), ETCDC_OK);
    assert_int_equal(fake_gateway_requests(w->a), 0);
}

static void an_endpoint_that_returns_is_preferred_as_before(void **state)
{
    struct world *w = *state;
    const char *both[] = {w->urls[1], w->urls[0]};
    assert_int_equal(etcdc_set_endpoints(w->c.etcdc, both, 1), ETCDC_OK);
    assert_int_equal(etcdc_set_endpoints(w->c.etcdc, both, 2), ETCDC_OK);
    assert_int_equal(etcd_client_put(&w->c, "k", "v"), ETCDC_OK);
    assert_int_equal(fake_gateway_requests(w->a), 1);
}

static void a_wrong_list_changes_nothing(void **state)
{
    struct world *w = *state;
    const char *wrong[] = {w->urls[1], "ftp://127.0.0.1"};
    assert_int_equal(etcdc_set_endpoints(w->c.etcdc, wrong, 2), ETCDC_E_ARG);
    assert_int_equal(etcdc_set_endpoints(w->c.etcdc, wrong, 0), ETCDC_E_ARG);
    assert_int_equal(etcd_client_put(&w->c, "k", "v"), ETCDC_OK);
    assert_int_equal(fake_gateway_requests(w->a), 1);
}

static void more_members_come_and_go_than_there_are_places(void **state)
{
    struct world *w = *state;
    struct etcdc_endpoint_info info[3];
    char url[32];
    for (unsigned i = 0; i < 3 * ETCDC_ENDPOINTS_MAX; i++) {
        snprintf(url, sizeof(url), "http://127.0.0.1:%u", i + 1);
        assert_int_equal(etcdc_set_endpoints(w->c.etcdc, (const char *[]){url, w->urls[0]}, 2),
                         ETCDC_OK);
        assert_int_equal(etcdc_endpoints(w->c.etcdc, info, 3), 2);
        assert_string_equal(info[0].url, w->urls[0]);
        assert_string_equal(info[1].url, url);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_retired_endpoint_gets_no_call_even_if_the_others_fail,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_endpoint_that_returns_is_preferred_as_before, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_wrong_list_changes_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(more_members_come_and_go_than_there_are_places, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
