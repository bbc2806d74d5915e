/* SPDX-License-Identifier: Apache-2.0
 *
 * JSON values that last until the exit. That changes the process, so it has a program of its own.
 */
#include "gtm/base/json.h"
#include "gtm/base/json_lasting.h"
#include "gtm/base/mem.h"
#include "tests/support/unit.h"

static void values_need_no_allocation_and_mix_with_earlier_ones(void **state)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_str(root, "earlier", "x");
    gtm_json_keep_until_exit();
    uint64_t before = gtm_mem_count();
    gtm_json_add(root, "later", gtm_json_parse("[1,\"y\"]", 7, NULL));
    gtm_json_add_bool(gtm_json_without(root, "earlier"), "last", true);
    assert_int_equal(gtm_mem_count(), before);
    char *text = gtm_json_take(root);
    assert_string_equal(text, "{\"later\":[1,\"y\"],\"last\":true}");
    gtm_free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_need_no_allocation_and_mix_with_earlier_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
