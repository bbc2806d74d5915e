/* SPDX-License-Identifier: Apache-2.0
 *
 * What is changed in a pooler's file, and what is refused.
 */
#include "replication/driver/pooler_driver.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void check(const char *text, const char *host, int code, const char *said)
{
    struct gtm_buf out = {0};
    struct gtm_error err = {0};
    struct repl_pooled pooled;
    assert_int_equal(repl_pgbouncer_retarget(text, host, 5433, &pooled, &out, &err), code);
    if (code)
        assert_non_null(strstr(err.text, said));
    else
        assert_string_equal(out.data, said);
    gtm_buf_fini(&out);
}

static void only_host_and_port_change(void **state)
{
    check("[databases]\n; host=a\n\n a.b = port = 1 connect_query='SET a=''x'' host=b' host='c d'"
          " hostile=1\nb=",
          "2001:db8::1", GTM_OK,
          "[databases]\n; host=a\n\n a.b = host=2001:db8::1 port=5433"
          " connect_query='SET a=''x'' host=b' hostile=1\nb= host=2001:db8::1 port=5433\n");
}

static void what_is_wrong_is_named_by_its_line(void **state)
{
    check("# nothing\n", "h", GTM_EPARSE, "names no database");
    check("a =\n[pgbouncer]\n", "h", GTM_EPARSE, "line 2: write only lines");
    check("%include x\n", "h", GTM_EPARSE, "line 1: write only lines");
    check("a =\n\na =\n", "h", GTM_EPARSE, "line 3: this database is named twice");
    check("a = user='x\nb = user='y'\n", "h", GTM_EPARSE, "line 1: write key=value");
    check("a = user=\nb =\n", "h", GTM_EPARSE, "line 1: write key=value");
    check("a =\n", "h user=postgres", GTM_EPARSE, "no plain address");
}

static void its_databases_are_bounded(void **state)
{
    struct gtm_buf text = {0};
    for (int i = 0; i <= REPL_POOLED_DATABASES_MAX; i++)
        gtm_buf_addf(&text, "d%d =\n", i);
    check(text.data, "h", GTM_EPARSE, "line 65: a file may have 64");
    gtm_buf_fini(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_host_and_port_change),
                                       cmocka_unit_test(what_is_wrong_is_named_by_its_line),
                                       cmocka_unit_test(its_databases_are_bounded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
