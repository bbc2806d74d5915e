/* SPDX-License-Identifier: Apache-2.0
 *
 * cmocka with the headers that it needs, and small helpers for unit tests of any layer. A helper
 * that cannot do its work fails the test.
 */
#ifndef GTM_TESTS_SUPPORT_UNIT_H
#define GTM_TESTS_SUPPORT_UNIT_H

#include "gtm/base/fs.h"
#include "gtm/base/hex.h"
#include "gtm/base/json.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#include <math.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static inline void assert_near(double got, double want, double tolerance)
{
    if (!(fabs(got - want) <= tolerance))
        fail_msg("%g is not within %g of %g", got, tolerance, want);
}

/* A sink for gtm_log_set_sink. */
static inline void test_drop_line(void *ctx, const char *line)
{
}

static inline void test_stop_loop(void *loop)
{
    gtm_loop_stop(loop);
}

/* Runs the loop for so long, or until a callback stops it. It allocates a timer. */
static inline void test_run_ms(struct gtm_loop *loop, unsigned ms)
{
    struct gtm_timer *timer = gtm_timer_new(loop, test_stop_loop, loop);
    gtm_timer_start(timer, ms);
    assert_int_equal(gtm_loop_run(loop), 0);
    gtm_timer_free(timer);
}

/* Everything posted so far is done when this returns. */
static inline void test_run_posted(struct gtm_loop *loop)
{
    assert_int_equal(gtm_loop_post(loop, test_stop_loop, loop), 0);
    assert_int_equal(gtm_loop_run(loop), 0);
}

static inline void test_write_file(const char *path, const char *text)
{
    FILE *f = fopen(path, "we");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

/* The caller frees the text with gtm_free. ret_len may be NULL. */
static inline char *test_read_file(const char *path, size_t *ret_len)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len;
    if (gtm_fs_read(path, 1 << 20, &text, ret_len ? ret_len : &len, &err) != GTM_OK)
        fail_msg("%s: %s", path, err.text);
    return text;
}

static inline size_t test_unhex(const char *hex, uint8_t *out)
{
    size_t len = 0;
    assert_true(gtm_hex_read(hex, out, strlen(hex) / 2, &len));
    return len;
}

static inline struct gtm_json *test_json(const char *text)
{
    struct gtm_error err = {0};
    struct gtm_json *json = gtm_json_parse(text, strlen(text), &err);
    if (!json)
        print_error("%s: %u:%u: %s\n", text, err.line, err.col, err.text);
    assert_non_null(json);
    return json;
}

/* The same for a text with ' in place of ". */
static inline struct gtm_json *test_json_quoted(const char *text)
{
    char *copy = gtm_strdup(text);
    assert_non_null(copy);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    struct gtm_json *json = test_json(copy);
    gtm_free(copy);
    return json;
}

/* Binds the socket to a free port of 127.0.0.1, and returns its address. */
static inline struct sockaddr_in test_bind(int fd)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(at);
    assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    return at;
}

static inline struct sockaddr_in test_listen(int fd, int backlog)
{
    struct sockaddr_in at = test_bind(fd);
    assert_int_equal(listen(fd, backlog), 0);
    return at;
}

#endif
