/* SPDX-License-Identifier: Apache-2.0 */
#include "gtm/base/paths.h"

#include "gtm/base/loop.h"
#include "tests/support/unit.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/event.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void run_until_readable(struct gtm_loop *loop, int fd)
{
    for (int turns = 0; poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 5) == 0; turns++) {
        assert_true(turns < 6000);
        event_base_loop(gtm_loop_base(loop), EVLOOP_NONBLOCK);
    }
}

/* MySQL would count a connection that ends sooner towards max_connect_errors. */
static void a_try_of_mysql_logs_in_and_leaves_the_end_to_the_server(void **state)
{
    char url[64], login[256];
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;
    struct sockaddr_in at = test_listen(listener, 1);
    snprintf(url, sizeof(url), "mysql://127.0.0.1:%u", ntohs(at.sin_port));
    struct gtm_loop *loop = gtm_loop_new();
    struct gtm_paths *paths = gtm_paths_new(loop, gtm_clock_system(), NULL);
    gtm_paths_want(paths, url, GTM_PATHS_EVERY_MS);
    gtm_paths_round(paths);
    run_until_readable(loop, listener);
    int fd = accept(listener, NULL, NULL);
    run_until_readable(loop, fd);
    assert_int_equal(recv(fd, login, sizeof(login), 0), 4 + 65 + 4);
    assert_string_equal(login + 4 + 32, "gtm_probe");
    assert_true(recv(fd, login, sizeof(login), MSG_DONTWAIT) < 0 && errno == EAGAIN);
    gtm_paths_free(paths);
    assert_int_equal(recv(fd, login, sizeof(login), 0), 0);
    gtm_loop_free(loop);
    close(fd);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_try_of_mysql_logs_in_and_leaves_the_end_to_the_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
