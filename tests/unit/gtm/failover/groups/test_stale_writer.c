/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm/failover/groups/stale_writer: when a node without etcd withdraws the writer's name.
 */
#include "gtm/failover/groups/stale_writer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PRIMARY = 1, B = 2, C = 4, ALL = 7 };

static struct repl_spec spec = {.members_count = 3};
static struct repl_sync voters;

#define STALE(...) stale((struct gtm_member_reach){__VA_ARGS__})

static bool stale(struct gtm_member_reach reach)
{
    static const struct repl_own own = {.named = 0};
    reach.silent = ALL & ~reach.open & ~reach.refused;
    return gtm_writer_why_stale(&(struct repl_view){.spec = &spec, .own = &own, .sync = &voters},
                                &reach);
}

static void a_stopped_primary_loses_its_name(void **state)
{
    assert_true(STALE(.local = PRIMARY, .refused = PRIMARY));
    assert_true(STALE(.local = PRIMARY, .reached = ALL, .open = B));
    assert_true(STALE(.local = B, .reached = ALL, .refused = PRIMARY, .open = C));
}

static void a_firewall_or_a_cut_off_node_is_no_evidence(void **state)
{
    assert_false(STALE(.local = ALL, .refused = ALL));
    assert_false(STALE(.local = PRIMARY, .refused = PRIMARY | B));
    assert_false(STALE(.local = ALL, .refused = PRIMARY, .blocked = PRIMARY, .open = B));
    assert_false(STALE(.local = PRIMARY, .reached = B, .open = B));
    assert_false(STALE(.local = PRIMARY, .reached = ALL));
    assert_false(STALE(.local = B, .reached = ALL, .open = B | C));
    assert_false(STALE(.local = B, .reached = ALL, .refused = PRIMARY | C, .open = B));
}

static void a_running_primary_needs_its_standbys_only_if_commits_do(void **state)
{
    assert_false(STALE(.local = PRIMARY, .reached = ALL, .open = PRIMARY));
    spec.on_store_loss = REPL_FENCE;
    assert_true(STALE(.local = PRIMARY, .reached = ALL, .open = PRIMARY));
    spec.on_store_loss = REPL_PROMISE;
    voters.database = (struct repl_quorum){.acks = 1, .voters = B | C};
    assert_true(STALE(.local = PRIMARY, .reached = ALL, .open = PRIMARY));
    assert_false(STALE(.local = PRIMARY, .reached = ALL, .open = PRIMARY | C));
    assert_false(STALE(.local = PRIMARY, .reached = PRIMARY | B, .open = PRIMARY));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stopped_primary_loses_its_name),
        cmocka_unit_test(a_firewall_or_a_cut_off_node_is_no_evidence),
        cmocka_unit_test(a_running_primary_needs_its_standbys_only_if_commits_do),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
