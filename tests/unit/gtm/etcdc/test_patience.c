/* SPDX-License-Identifier: Apache-2.0
 *
 * When calls get more time than call_ms, and when not.
 */
#include "gtm/etcdc/etcdc.h"
#include "tests/support/etcd_client.h"
#include "tests/support/fake_gateway.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define OK_BODY "{\"header\":{\"cluster_id\":\"77\",\"revision\":\"9\",\"raft_term\":\"5\"}}"

static struct fake_gateway *open_one(struct etcd_client *c, const struct etcdc_opts *opts)
{
    struct fake_gateway *a = fake_gateway_new();
    const char *urls[] = {fake_gateway_url(a), NULL};
    etcd_client_open(c, urls, opts);
    return a;
}

/* A member that always needs longer than a call may: bulk reads come through in the end, and take
 * their time from nobody else. */
static void bulk_reads_learn_to_wait(void **state)
{
    struct etcd_client c;
    const struct fake_script slow = {.body = OK_BODY, .delay_ms = 300};
    struct fake_gateway *a = open_one(&c, &(struct etcdc_opts){.call_ms = 200});
    fake_gateway_set(a, &slow);
    int code = ETCDC_E_TIMEOUT;
    for (unsigned i = 0; i < 6 && code != ETCDC_OK; i++)
        code = etcd_client_get(&c, "k", ETCDC_BULK);
    assert_int_equal(code, ETCDC_OK);
    assert_int_equal(etcd_client_get(&c, "k", 0), ETCDC_E_TIMEOUT);
    etcd_client_close(&c);
    fake_gateway_free(a);
}

static unsigned told_ms(struct etcd_client *c, struct fake_gateway *a)
{
    char last[8192];
    const struct fake_script ok = {.body = OK_BODY};
    fake_gateway_set(a, &ok);
    assert_int_equal(etcd_client_put(c, "k", "v"), ETCDC_OK);
    fake_gateway_last(a, last, sizeof(last));
    return (unsigned)strtoul(strstr(last, "Grpc-Timeout: ") + strlen("Grpc-Timeout: "), NULL, 10);
}

static void overload_makes_patient_and_death_does_not(void **state)
{
    const struct fake_script silent = {.mood = FAKE_SILENT};
    struct etcd_client c;
    struct fake_gateway *a = open_one(&c, &(struct etcdc_opts){.call_ms = 300, .patient = true});
    fake_gateway_set(a, &silent);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(etcd_client_get(&c, "k", 0), ETCDC_E_TIMEOUT);
    assert_in_range(told_ms(&c, a), 1, 300);
    unsigned ms = 0;
    for (unsigned i = 0; i < 3; i++) {
        fake_gateway_set(a, &silent);
        assert_int_equal(etcd_client_get(&c, "k", 0), ETCDC_E_TIMEOUT);
        ms = told_ms(&c, a);
    }
    assert_in_range(ms, 301, 600);
    etcd_client_close(&c);
    fake_gateway_free(a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bulk_reads_learn_to_wait),
        cmocka_unit_test(overload_makes_patient_and_death_does_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
