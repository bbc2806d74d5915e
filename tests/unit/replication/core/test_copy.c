/* SPDX-License-Identifier: Apache-2.0
 *
 * When a copy may begin and must end, whether it fits, and what of an order is refused.
 */
#include "replication/core/drills/copy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const struct repl_spec spec = {
    .name = "orders", .members_count = 2, .members = {{.name = "a"}, {.name = "b"}}};
static struct repl_own own;
static struct repl_report report;
static const struct repl_view view = {.spec = &spec, .own = &own};
static struct repl_copy_watch watch;
static char why[REPL_TEXT_BYTES];

static int set_up(void **state)
{
    own = (struct repl_own){.epoch = 4, .state = REPL_ACTIVE};
    report = (struct repl_report){.sound = true, .db = {.role = REPL_STANDBY, .streaming = true}};
    watch = (struct repl_copy_watch){.view = &view, .me = 1, .report = &report, .epoch = 4};
    return 0;
}

static void ends(enum repl_copy_end end, const char *words)
{
    assert_int_equal(repl_copy_check_end(&watch, why), end);
    assert_non_null(strstr(why, words));
    set_up(NULL);
    assert_int_equal(repl_copy_check_end(&watch, why), REPL_COPY_OPEN);
}

static void it_ends_when_nobody_renews_its_order(void **state)
{
    watch.unchanged_ms = REPL_COPY_EXPIRY_MS - 1;
    assert_int_equal(repl_copy_check_end(&watch, why), REPL_COPY_OPEN);
    watch.unchanged_ms++;
    ends(REPL_COPY_BROKEN_OFF, "the request for it was not renewed for 110 s");
    watch.withdrawn = true;
    ends(REPL_COPY_GAVE_WAY, "withdrawn");
}

static void it_gives_way_to_all_that_the_group_needs(void **state)
{
    memcpy(own.operation, "op", 3); /* before any state has changed */
    ends(REPL_COPY_GAVE_WAY, "b is needed: operation op");
    own.epoch++; /* a whole failover between two looks */
    ends(REPL_COPY_GAVE_WAY, "has moved");
    own.member = 1;
    ends(REPL_COPY_GAVE_WAY, "b is the primary");
    own.rebuilding = repl_bit(1);
    ends(REPL_COPY_GAVE_WAY, "rebuilt");
    own.resting = repl_bit(1);
    ends(REPL_COPY_GAVE_WAY, "maintenance");
    report.db.role = REPL_STOPPED;
    ends(REPL_COPY_GAVE_WAY, "does not run");
    watch.view = NULL;
    ends(REPL_COPY_GAVE_WAY, "has left the database cluster");
}

static void a_slow_look_keeps_one_from_beginning_and_ends_none(void **state)
{
    assert_false(repl_copy_is_blocked(&view, 1, &report, true, why));
    assert_true(repl_copy_is_blocked(&view, 1, NULL, true, why));
    report.db.streaming = false;
    assert_true(repl_copy_is_blocked(&view, 1, &report, true, why));
    report.db.role = REPL_UNKNOWN;
    assert_int_equal(repl_copy_check_end(&watch, why), REPL_COPY_OPEN);
}

static void it_fits_only_beside_the_reserve(void **state)
{
    struct repl_copy_space room = {
        .data_bytes = 2000000000, .free_bytes = 12000000000, .disk_bytes = 100000000000};
    assert_true(repl_copy_fits(&room, 100, why));
    assert_string_equal(why, "12.0 GB are free; the copy takes 2.0 GB, and 10.0 GB (10 % of the "
                             "disk) must stay free");
    room.free_bytes--;
    assert_false(repl_copy_fits(&room, 100, why));
    assert_false(repl_copy_fits(&room, 1000, why));
    assert_false(repl_copy_fits(&(struct repl_copy_space){0}, 0, why));
}

static int parse(const char *text)
{
    static struct repl_copy_order order;
    return repl_copy_order_parse(text, strlen(text), &order, NULL);
}

static void an_order_names_no_path_and_has_its_bounds(void **state)
{
#define ORDER(id, rest) "{\"v\":1,\"member\":\"b\",\"operation\":\"" id "\"," rest "}"
    assert_int_equal(parse(ORDER("1-a", "\"withdrawn\":true")), GTM_OK);
    assert_int_equal(parse(ORDER("1/../..", "\"withdrawn\":true")), GTM_EPARSE);
    assert_int_equal(parse(ORDER("1", "\"bytes_per_s\":1,\"within_ms\":1,\"check_ms\":1")), GTM_OK);
    assert_int_equal(parse(ORDER("1", "\"within_ms\":1,\"check_ms\":1")), GTM_EPARSE);
#define RESTORE "\"restores\":true,\"within_ms\":1,\"check_ms\":1"
    assert_int_equal(parse(ORDER("1", RESTORE ",\"max_age_ms\":1")), GTM_OK);
    assert_int_equal(parse(ORDER("1", RESTORE ",\"bytes_per_s\":1")), GTM_EPARSE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(it_ends_when_nobody_renews_its_order, set_up),
        cmocka_unit_test_setup(it_gives_way_to_all_that_the_group_needs, set_up),
        cmocka_unit_test_setup(a_slow_look_keeps_one_from_beginning_and_ends_none, set_up),
        cmocka_unit_test(it_fits_only_beside_the_reserve),
        cmocka_unit_test(an_order_names_no_path_and_has_its_bounds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
