/* SPDX-License-Identifier: Apache-2.0
 *
 * The templates of routes, and the actions in the table. Requests are tested end to end.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/options.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on

static void assert_route(const struct ctl *ctl, const char *template, const char *expected)
{
    char *path = ctl_route(ctl, template);

    assert_string_equal(path, expected);
    gtm_free(path);
}

static void arguments_are_encoded(void **state)
{
    struct ctl ctl = {
        .command = ctl_command_named("zone", "records"), .argc = 2, .argv = {"a/{1}?", "x&y=%"}};

    (void)state;
    assert_route(&ctl, "/z", "/z");
    assert_route(&ctl, "/z/{0}/{verb}?type={1}", "/z/a%2F%7B1%7D%3F/records?type=x%26y%3D%25");
}

static void a_parameter_without_a_value_has_its_default_or_is_left_out(void **state)
{
    static const char template[] = "/z?name={--name}&type={0=A}&limit={--limit=20}&last={1}";
    struct ctl ctl = {.command = ctl_command_named("zone", "records")};

    (void)state;
    assert_route(&ctl, template, "/z?type=A&limit=20");
    ctl.name = "";
    ctl.limit = 7;
    assert_route(&ctl, template, "/z?name=&type=A&limit=7");
}

static void a_switch_is_true_or_has_no_value(void **state)
{
    struct ctl ctl = {.command = ctl_command_named("zone", "refresh")};

    (void)state;
    assert_route(&ctl, "/z?a={--force}&b={--force=false}", "/z?b=false");
    ctl.force = true;
    assert_route(&ctl, "/z?a={--force}&b={--force=false}", "/z?a=true&b=true");
}

/* A placeholder that its command lacks breaks an invariant, which ends this program. */
static void each_row_has_what_its_action_needs(void **state)
{
    (void)state;
    for (size_t i = 0; i < ctl_commands_count(); i++) {
        const struct ctl_command *command = ctl_command_at(i);
        const struct ctl_action *action = &command->action;
        const char *route = action->route != NULL ? action->route : "";
        bool posts = strncmp(route, "POST /api/v1/", strlen("POST /api/v1/")) == 0;
        bool gets = strncmp(route, "GET /api/v1/", strlen("GET /api/v1/")) == 0;
        bool confirms = action->warning != NULL || action->preview != NULL;
        struct ctl ctl = {
            .command = command, .argc = command->min_args, .argv = {"a", "b", "c", "d"}};

        assert_true(gets || posts || action->route == NULL);
        assert_true(gets || !action->paged);
        assert_true(posts || (action->body == NULL && !confirms));
        assert_true(!posts || ctl_takes(command, ctl_opt_dry_run));
        assert_true(!confirms || ctl_option_of(command, "--yes") != NULL);
        assert_true(action->print == NULL || action->columns == NULL);
        gtm_free(ctl_route(&ctl, route));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(arguments_are_encoded),
        cmocka_unit_test(a_parameter_without_a_value_has_its_default_or_is_left_out),
        cmocka_unit_test(a_switch_is_true_or_has_no_value),
        cmocka_unit_test(each_row_has_what_its_action_needs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
