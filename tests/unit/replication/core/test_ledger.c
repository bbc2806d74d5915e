/* SPDX-License-Identifier: Apache-2.0
 *
 * The count of a drill's ledger.
 */
#include "replication/core/drills/ledger.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define ROWS_MAX 16

/* A letter for each row, a second apart: (k)ept, (l)ost, (r)efused, (u)nanswered and (t)here. A bar
 * begins the next phase. */
static struct repl_ledger_tally count(const char *letters)
{
    struct repl_ledger_tally tally = {0};
    struct repl_row rows[ROWS_MAX] = {0};
    bool present[ROWS_MAX] = {0};
    uint32_t n = 0;
    for (uint8_t phase = 0; *letters; phase += *letters++ == '|') {
        if (*letters == '|')
            continue;
        present[n] = strchr("kt", *letters);
        rows[n] = (struct repl_row){.asked_ms = n * 1000,
                                    .phase = phase,
                                    .outcome = strchr("kl", *letters) ? REPL_ROW_ACKNOWLEDGED
                                               : *letters == 'r'      ? REPL_ROW_REFUSED
                                                                      : REPL_ROW_UNANSWERED};
        n++;
    }
    repl_ledger_count(rows, present, n, &tally);
    return tally;
}

static void only_what_was_acknowledged_can_be_lost(void **state)
{
    struct repl_ledger_tally tally = count("kutrlklk");
    assert_true(tally.counted);
    assert_int_equal(tally.sums[0].lost, 2);
    assert_int_equal(tally.sums[0].lost_ms, 2000);
    assert_int_equal(tally.sums[0].unanswered_kept, 1);
}

static void a_loss_is_not_cut_where_a_phase_ends(void **state)
{
    assert_int_equal(count("k|k|klll|rllk").sums[REPL_LEDGER_RETURN].lost_ms, 5000);
    assert_int_equal(count("k|llk|k|llk").sums[REPL_LEDGER_RETURN].lost_ms, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_was_acknowledged_can_be_lost),
        cmocka_unit_test(a_loss_is_not_cut_where_a_phase_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
