/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of routes.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/api/api.h"
#include "gtm/base/map.h"

#include <stdio.h>
#include <string.h>

static struct gtm_api_target target;
static struct gtm_api_match match;
static struct gtm_error err;

/* Every row is found by its own path and by no earlier row. */
static void the_table_is_reachable(void **state)
{
    struct gtm_map *seen = gtm_map_new();
    for (size_t i = 0; i < gtm_api_routes_count; i++) {
        const struct gtm_api_route *row = &gtm_api_routes[i];
        char path[256];
        size_t n = 0;
        for (const char *p = row->path; *p; p++) {
            if (*p == '{') {
                n += (size_t)snprintf(path + n, sizeof(path) - n, "some-name");
                p = strchr(p, '}');
            } else {
                path[n++] = *p;
            }
        }
        path[n] = 0;
        assert_int_equal(gtm_api_match(gtm_api_routes, gtm_api_routes_count, row->method, path,
                                       &target, &match, &err),
                         0);
        assert_ptr_equal(match.route, row);
        assert_non_null(row->handler);
        assert_true(row->summary && row->summary[0]);
        assert_true(row->role < GTM_API_ROLE_COUNT && row->method < GTM_API_METHOD_COUNT);
        assert_true(row->method == GTM_API_GET || row->role != GTM_API_VIEWER ||
                    strstr(row->path, "validate") || strcmp(row->path, GTM_API_SESSION_PATH) == 0 ||
                    strcmp(row->path, GTM_API_SESSION_PATH "/links") == 0 ||
                    strstr(row->path, "/v1/login/") ||
                    strstr(row->path, "{person}/certificates") || /* one's own renewal */
                    strstr(row->path, "/peer/emergency")); /* its handler lets only nodes in */
        char key[300];
        snprintf(key, sizeof(key), "%s %s", gtm_api_method_word(row->method), row->path);
        void *old = NULL;
        assert_int_equal(gtm_map_put(seen, key, (void *)row, &old), 0);
        assert_null(old);
    }
    gtm_map_free(seen, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_is_reachable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
