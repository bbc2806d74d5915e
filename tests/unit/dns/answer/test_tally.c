/* SPDX-License-Identifier: Apache-2.0
 *
 * Notes of who asks: exact while few do, an even sample of many, and read beside the writer.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "dns/answer/tally.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#define TAG ((uint64_t)7 << 32)

static struct dns_tally tally;
static double by_kind[DNS_KINDS];
static unsigned calls;

static void add(void *ctx, const struct dns_asker *asker)
{
    assert_int_equal(asker->tag, 7);
    assert_int_equal(asker->class_id, 65534);
    by_kind[asker->kind] += asker->questions;
    calls++;
}

static void take(void)
{
    struct dns_answered sum = {0, 0};
    memset(by_kind, 0, sizeof(by_kind));
    calls = 0;
    dns_tally_take(&tally, add, NULL, &sum);
}

/* As browsers do: A, AAAA, A, AAAA. */
static void ask(unsigned times)
{
    for (unsigned i = 0; i < times; i++)
        dns__tally_note(&tally, TAG | (i % 2) << 16 | 65534);
}

static int setup(void **state)
{
    memset(&tally, 0, sizeof(tally));
    return 0;
}

static void few_are_counted_exactly(void **state)
{
    for (int second = 0; second < 10; second++) { /* round the ring */
        ask(501);
        take();
        assert_int_equal(calls, 2);
        assert_float_equal(by_kind[DNS_KIND_A], 251, 0);
        assert_float_equal(by_kind[DNS_KIND_AAAA], 250, 0);
    }
    take();
    assert_int_equal(calls, 0);
}

static void many_are_sampled_evenly(void **state)
{
    for (int second = 0; second < 3; second++) {
        uint64_t written = tally.written;
        ask(1000000);
        take();
        assert_float_equal(by_kind[DNS_KIND_A], 500000, 25000);
        assert_float_equal(by_kind[DNS_KIND_AAAA], 500000, 25000);
        assert_true(second == 0 || tally.written - written <= DNS_TALLY_AIM);
    }
    take(); /* the rush is over */
    ask(1);
    take();
    assert_float_equal(by_kind[DNS_KIND_A], 1, 0);
}

static atomic_bool done;

static void *writer(void *arg)
{
    ask(2000000);
    atomic_store(&done, true);
    return NULL;
}

static void it_is_read_beside_the_writer(void **state)
{
    pthread_t thread;
    double all = 0;
    assert_int_equal(pthread_create(&thread, NULL, writer, NULL), 0);
    for (bool last = false; !last;) {
        last = atomic_load(&done);
        take();
        all += by_kind[DNS_KIND_A] + by_kind[DNS_KIND_AAAA];
    }
    pthread_join(thread, NULL);
    assert_true(all > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(few_are_counted_exactly, setup),
        cmocka_unit_test_setup(many_are_sampled_evenly, setup),
        cmocka_unit_test_setup(it_is_read_beside_the_writer, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
