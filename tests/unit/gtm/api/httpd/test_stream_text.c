/* SPDX-License-Identifier: Apache-2.0
 *
 * What asks for a stream, and how an event is written.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/api/httpd/stream.h"
#include "gtm/base/browser.h"

static void accept_is_read_as_a_list(void **state)
{
    static const char *const yes[] = {"text/event-stream", "Text/Event-Stream ; charset=utf-8",
                                      "application/json;q=0,, text/event-stream;q=0.1",
                                      "text/event-stream;q=1", "text/event-stream;"};
    static const char *const no[] = {NULL,
                                     "",
                                     ",",
                                     ";",
                                     "*/*",
                                     "text/*",
                                     "text/event-streams",
                                     "text/event",
                                     "text/event-stream;q=0",
                                     "text/event-stream; a=b; Q=0.000 , */*",
                                     "a/b;c=text/event-stream"};
    for (size_t i = 0; i < sizeof(yes) / sizeof(yes[0]); i++)
        assert_true(gtm_browser_accepts(yes[i], "text/event-stream"));
    for (size_t i = 0; i < sizeof(no) / sizeof(no[0]); i++)
        assert_false(gtm_browser_accepts(no[i], "text/event-stream"));
}

static void data_is_one_line(void **state)
{
    struct gtm_json *data = gtm_json_object();
    struct gtm_buf out = {0};
    gtm_json_add_str(data, "a\n", "b\r\n\nevent: end");
    gtm_api_stream_event(&out, "event", "7-1", data);
    assert_string_equal(out.data,
                        "event: event\nid: 7-1\ndata: {\"a\\n\":\"b\\r\\n\\nevent: end\"}\n\n");
    assert_false(out.failed);
    gtm_api_stream_event(&out, "overview", NULL, NULL);
    assert_true(out.failed);
    gtm_buf_fini(&out);
    gtm_json_free(data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(accept_is_read_as_a_list),
        cmocka_unit_test(data_is_one_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
