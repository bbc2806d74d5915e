/* SPDX-License-Identifier: Apache-2.0
 *
 * When a drill's report takes another note.
 */
#include "gtm/failover/drills/drills.h"
#include "tests/support/unit.h"

static struct gtm_drill_stored with_notes(const char *text)
{
    return (struct gtm_drill_stored){
        .notes = gtm_json_parse(text, strlen(text), NULL), .notes_revision = 1, .sha256 = "abc"};
}

static void a_person_signs_what_they_have_read_once(void **state)
{
    struct gtm_drill_stored stored = with_notes(
        "{\"v\":1,\"notes\":[{\"kind\":\"signature\",\"by\":\"ann\",\"sha256\":\"abc\"}]}");
    assert_null(gtm_drill_note_refusal(&stored, "abc", "bob"));
    assert_null(gtm_drill_note_refusal(&stored, NULL, NULL));
    assert_non_null(strstr(gtm_drill_note_refusal(&stored, "def", "bob"), "another SHA-256"));
    assert_non_null(strstr(gtm_drill_note_refusal(&stored, NULL, "ann"), "signed it already"));
    stored.sha256[0] = 'x';
    assert_null(gtm_drill_note_refusal(&stored, NULL, "ann"));
    for (int i = 1; i < 100; i++)
        gtm_json_append_object(gtm_json_get(stored.notes, "notes"));
    assert_non_null(strstr(gtm_drill_note_refusal(&stored, NULL, NULL), "the most"));
    gtm_json_free(stored.notes);
}

static void damaged_and_later_notes_are_not_replaced(void **state)
{
    struct gtm_drill_stored damaged = with_notes("{"), later = with_notes("{\"v\":2,\"notes\":[]}");
    assert_non_null(gtm_drill_note_refusal(&damaged, NULL, NULL));
    assert_non_null(gtm_drill_note_refusal(&later, NULL, NULL));
    assert_null(gtm_drill_note_refusal(&(struct gtm_drill_stored){0}, NULL, NULL));
    gtm_json_free(later.notes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_person_signs_what_they_have_read_once),
        cmocka_unit_test(damaged_and_later_notes_are_not_replaced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
