/* SPDX-License-Identifier: Apache-2.0
 *
 * Alerts and silences, as 0.3.0 wrote them.
 */
#include "gtm/monitoring/alerts/book.h"
#include "tests/support/stored.h"

#define BOOK(texts)                                                                        \
    "{'v':1,'alerts':[{'id':'0123456789ab','name':'PoolDown','subject':'pool/a',"          \
    "'severity':'critical','since':1000,'after':900,'acked':1100,'acked_by':'ana',"        \
    "'acked_why':'known','changed':1200,'keeper':'n1','title':'down'," texts               \
    "'nodes':'n1 n2','cause':'ba9876543210','members':'aaaaaaaaaaaa ',"                    \
    "'told':{'bbbbbbbbbbbb':{'level':1,'fired':1010,'calmed':950}}}],"                     \
    "'silences':[{'name':'Pool*','subject':'pool/b','until':9000,'who':'bo','why':'work'," \
    "'changed':800}]}"

static struct alert_book book;

static void merge(const char *quoted)
{
    struct gtm_json *json = test_json_quoted(quoted);
    book = (struct alert_book){0};
    assert_true(alert_book_merge(&book, json, 2000, true));
    gtm_json_free(json);
}

static void a_book_is_read_and_written_alike(void **state)
{
    merge(BOOK("'detail':'all','hint':'look',"));
    assert_true(book.alerts[0]->acked_ms == 1100 && book.silences[0].until_ms == 9000);
    assert_stored_json(alert_book_json(&book, false), BOOK("'detail':'all','hint':'look',"));
    assert_stored_json(alert_book_json(&book, true), BOOK(""));
    alert_book_fini(&book);
}

static void what_is_sound_of_a_damaged_book_is_taken(void **state)
{
    merge("{'v':1,'alerts':[7,{'id':'aaaaaaaaaaaa','name':'A',"
          "'severity':'dire','since':1},{'id':'bbbbbbbbbbbbb','name':'B',"
          "'severity':'note','since':1},{'id':'cccccccccccc','name':'C',"
          "'severity':'note','since':1,'subject':'a\\nb','acked':-1,"
          "'ended':253402300799001,'keeper':5,"
          "'told':{'dddddddddddd':{'level':201},'eeeeeeeeeeee':{'level':'x',"
          "'calmed':3}}}],'silences':[{'until':9000},{'name':'D',"
          "'who':'a\\tb','why':1,'until':9000}]}");
    assert_stored_json(alert_book_json(&book, false),
                       "{'v':1,'alerts':[{'id':'cccccccccccc','name':'C','subject':'a b',"
                       "'severity':'note','since':1,'title':'C',"
                       "'told':{'eeeeeeeeeeee':{'calmed':3}}}],'silences':[{'name':'D',"
                       "'until':9000,'who':'a b'}]}");
    alert_book_fini(&book);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_book_is_read_and_written_alike),
        cmocka_unit_test(what_is_sound_of_a_damaged_book_is_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
