/* SPDX-License-Identifier: Apache-2.0
 *
 * Who a primary's clients are, who has come back, and whom a former primary sends away.
 */
#include "replication/core/clients/sessions.h"

#include "gtm/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define AT(s) (INT64_C(1800000000000) + (s)*INT64_C(1000))

static struct repl_session session(const char *address, const char *application, uint64_t serial)
{
    struct repl_sample sample = {0};
    struct repl_session one = *repl_sample_add(&sample, "app", address, application);
    gtm_free(sample.sessions);
    one.serial = serial;
    one.state = REPL_SESSION_IDLE;
    return one;
}

static enum repl_client_use see(struct repl_clients *clients, struct repl_session one, int s)
{
    repl_clients_note(clients, &(struct repl_sample){.count = 1, .sessions = &one}, AT(s));
    return clients->list[0].use;
}

static enum repl_client_use see_nobody(struct repl_clients *clients, int s)
{
    return see(clients, (struct repl_session){.state = REPL_SESSION_PROBE}, s);
}

static void a_client_that_has_left_is_not_expected_unless_it_keeps_coming(void **state)
{
    (void)state;
    struct repl_clients clients = {0};
    for (int s = 0; s < 5; s++)
        assert_int_equal(see(&clients, session("a", "", 1), s), REPL_CLIENT_ACTIVE);
    assert_int_equal(see_nobody(&clients, 5), REPL_CLIENT_OCCASIONAL);
    see(&clients, session("a", "", 2), 6);
    see(&clients, session("a", "", 3), 8);
    assert_int_equal(see_nobody(&clients, 12), REPL_CLIENT_ACTIVE);
    assert_int_equal(see_nobody(&clients, 30), REPL_CLIENT_OCCASIONAL);
    assert_int_equal(see_nobody(&clients, 70), REPL_CLIENT_GONE);
    see_nobody(&clients, 4000);
    assert_int_equal(clients.count, 0);
    struct repl_session lazy = session("a", "\033[2J\xff", 4);
    lazy.idle_ms = 90000;
    assert_int_equal(see(&clients, lazy, 4001), REPL_CLIENT_IDLE);
    assert_string_equal(clients.list[0].id.application, "?[2J?");
}

static void a_full_list_says_so_and_reuses_the_places_of_those_that_left(void **state)
{
    (void)state;
    struct repl_clients clients = {0};
    struct repl_session all[REPL_CLIENTS_MAX + 1] = {0};
    for (int i = 0; i <= REPL_CLIENTS_MAX; i++)
        snprintf(all[i].id.address, REPL_NAME_BYTES, "%d", i);
    repl_clients_note(&clients,
                      &(struct repl_sample){.count = REPL_CLIENTS_MAX + 1, .sessions = all}, AT(0));
    assert_true(clients.partial);
    see_nobody(&clients, 1);
    see(&clients, session("new", "", 1), 2);
    assert_false(clients.partial);
    assert_string_equal(clients.list[0].id.address, "new");
}

static void only_a_newcomer_stands_for_a_client_at_another_address(void **state)
{
    (void)state;
    struct repl_clients before = {0}, after = {.moved_ms = AT(10)}, move = after;
    see(&before, session("a", "shop", 1), 0);
    see(&before, session("b", "shop", 2), 1);
    see(&after, session("a reader", "shop", 1), 5);
    see(&after, session("a", "shop", 2), 12);
    see(&after, session("b", "other", 3), 13);
    repl_clients_match(&move, &before, &after);
    assert_int_equal(move.list[0].arrived_ms, AT(12));
    assert_int_equal(repl_clients_missing(&move, REPL_CLIENT_ACTIVE), 1);
    see(&after, session("c", "shop", 4), 20);
    repl_clients_match(&move, &before, &after);
    repl_clients_match(&move, &before, &(struct repl_clients){0}); /* its agent was restarted */
    assert_int_equal(move.list[1].arrived_ms, AT(20));
}

static void a_newcomer_stands_for_one_client(void **state)
{
    (void)state;
    struct repl_clients before = {0}, after = {.moved_ms = AT(10)}, move = after;
    struct repl_session all[] = {session("a", "shop", 1), session("b", "shop", 2)};
    see(&before, session("has left", "shop", 1), 0);
    repl_clients_note(&before, &(struct repl_sample){.count = 2, .sessions = all}, AT(1));
    see(&after, session("c", "shop", 1), 12);
    for (int i = 0; i < 2; i++) {
        repl_clients_match(&move, &before, &after);
        assert_int_equal(repl_clients_missing(&move, REPL_CLIENT_ACTIVE), 1);
    }
}

static void sessions_from_before_the_promotion_count_only_with_their_first_statement(void **state)
{
    (void)state;
    struct repl_clients before = {0}, after = {.moved_ms = AT(10)}, move = after;
    struct repl_session all[] = {session("a", "shop", 2), session("a", "shop", 1)};
    struct repl_sample standby = {0}, last = {0}, sample = {.count = 2, .sessions = all};
    see(&before, all[0], 0);
    all[1].state = REPL_SESSION_UNUSED;
    for (int i = 0; i < 2; i++)
        *repl_sample_add(&last, "", "", "") = all[i];
    repl_sample_keep(&standby, &last);
    for (int s = 11; s <= 12; s++) {
        repl_sample_inherit(&sample, &standby);
        repl_clients_note(&after, &sample, AT(s));
        repl_clients_match(&move, &before, &after);
        assert_int_equal(move.list[0].use, s == 11 ? REPL_CLIENT_POOLED : REPL_CLIENT_ACTIVE);
        all[1].state = REPL_SESSION_IDLE;
    }
    assert_int_equal(move.list[0].arrived_ms, AT(12));
    gtm_free(standby.sessions);
}

static void maintenance_does_not_put_off_the_ending_of_sessions(void **state)
{
    (void)state;
    struct repl_demotion demotion = {.maintenance = true};
    struct repl_session writer = {.state = REPL_SESSION_WROTE};
    assert_null(repl_demotion_why_end(&demotion, &(struct repl_clients){0}, &writer));
    assert_true(repl_demotion_lasts(&demotion, 0));
    assert_false(repl_demotion_lasts(&demotion, REPL_AFTER_MOVE_MS));
    assert_false(repl_demotion_lasts(&demotion, 0));
}

static void a_former_primary_ends_writers_at_once_and_former_clients_once(void **state)
{
    (void)state;
    struct repl_clients former = {0};
    struct repl_demotion demotion = {0};
    struct repl_session all[] = {session("a", "shop", 1), session("a", "psql", 2),
                                 session("b", "shop", 3), session("a", "shop", 4)};
    struct repl_sample sample = {.count = 3, .sessions = all};
    see(&former, all[0], 0);
    see(&former, all[1], 0);
    repl_demotion_note(&demotion, &sample, 1);
    assert_null(repl_demotion_why_end(&demotion, &former, all));
    repl_demotion_note(&demotion, &sample, 1 + REPL_STALE_NAME_MS);
    sample.count++;
    repl_demotion_note(&demotion, &sample, 2 + REPL_STALE_NAME_MS);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(repl_demotion_why_end(&demotion, &former, &all[i]) != NULL, i == 0);
        all[i].state = REPL_SESSION_WROTE;
        assert_int_equal(repl_demotion_why_end(&demotion, &former, &all[i]) != NULL, i != 1);
        for (all[i].state = 0; all[i].state < REPL_SESSION_IDLE; all[i].state++)
            assert_null(repl_demotion_why_end(&demotion, &former, &all[i]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_that_has_left_is_not_expected_unless_it_keeps_coming),
        cmocka_unit_test(a_full_list_says_so_and_reuses_the_places_of_those_that_left),
        cmocka_unit_test(only_a_newcomer_stands_for_a_client_at_another_address),
        cmocka_unit_test(a_newcomer_stands_for_one_client),
        cmocka_unit_test(sessions_from_before_the_promotion_count_only_with_their_first_statement),
        cmocka_unit_test(maintenance_does_not_put_off_the_ending_of_sessions),
        cmocka_unit_test(a_former_primary_ends_writers_at_once_and_former_clients_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
