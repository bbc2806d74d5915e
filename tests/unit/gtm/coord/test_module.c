/* SPDX-License-Identifier: Apache-2.0
 *
 * The list of modules: the order of their hooks, and when a module can be found.
 */
#include "gtm/coord/module.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static char calls[16];

static void note(void *self)
{
    calls[strlen(calls)] = *(const char *)self;
}

static void hooks_run_in_order_and_modules_end_in_reverse(void **state)
{
    static const struct gtm_module early = {.second = note, .stop = note};
    static const struct gtm_module late = {.second = note, .free = note};
    static const struct gtm_module both = {.stop = note, .free = note}, absent = {.second = note};
    struct gtm_modules modules = {0};
    char names[] = "elb";
    (void)state;
    assert_true(gtm_modules_add(&modules, &early, &names[0]));
    assert_false(gtm_modules_add(&modules, &absent, NULL));
    assert_true(gtm_modules_add(&modules, &late, &names[1]));
    assert_true(gtm_modules_add(&modules, &both, &names[2]));
    assert_ptr_equal(gtm_modules_find(&modules, &early), &names[0]);
    assert_null(gtm_modules_find(&modules, &absent));
    gtm_modules_second(&modules);
    assert_string_equal(calls, "el");

    gtm_modules_stop(&modules);
    assert_string_equal(calls, "elbe");
    assert_null(gtm_modules_find(&modules, &early));
    assert_ptr_equal(gtm_modules_find(&modules, &late), &names[1]);

    gtm_modules_free(&modules);
    assert_string_equal(calls, "elbebl");
    assert_null(gtm_modules_find(&modules, &late));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hooks_run_in_order_and_modules_end_in_reverse),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
