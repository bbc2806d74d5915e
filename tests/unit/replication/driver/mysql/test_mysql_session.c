/* SPDX-License-Identifier: Apache-2.0
 *
 * A server that dies while it sends a result. A stand-in speaks here, since no real one dies at a
 * chosen byte.
 */
#include "replication/driver/mysql/mysql_int.h"

#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>

#include <unistd.h>

#include <cmocka.h>

#define SEND(fd, number, text) send_packet(fd, number, text, sizeof(text) - 1)

static void send_packet(int fd, uint8_t number, const char *body, size_t len)
{
    const uint8_t head[] = {(uint8_t)len, 0, 0, number};
    (void)!write(fd, head, sizeof(head));
    (void)!write(fd, body, len);
}

static void *serve(void *listener)
{
    char request[1024];
    int fd = accept(*(int *)listener, NULL, NULL);
    SEND(fd, 0,
         "\n10.11.0\0\1\0\0\0"
         "12345678\0\1\x82\x08\2\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
         "123456789012\0");
    (void)!read(fd, request, sizeof(request));
    SEND(fd, 2, "\0\0\0\2\0\0\0");
    (void)!read(fd, request, sizeof(request));
    SEND(fd, 1, "\1");
    SEND(fd, 2, "\3def\0\0\0\1n\0\x0c\x3f\0\1\0\0\0\3\0\0\0\0\0");
    SEND(fd, 3, "\xfe\0\0\2\0");
    SEND(fd, 4, "\1n");
    close(fd);
    return NULL;
}

static void half_a_result_is_a_failure(void **state)
{
    static struct ms ms;
    static const struct repl_call call;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct ms_link link = {.sql = mysql_init(NULL)};
    MYSQL_RES *rows = NULL;
    pthread_t server;
    assert_int_equal(bind(listener, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    assert_int_equal(pthread_create(&server, NULL, serve, &listener), 0);
    assert_non_null(
        mysql_real_connect(link.sql, "127.0.0.1", "", "", NULL, ntohs(address.sin_port), NULL, 0));
    ms.call = &call;
    ms_set_timeout(&ms, MS_ACT_MS);
    assert_false(ms_run(&ms, &link, &rows, "SELECT n FROM t"));
    assert_null(link.sql);
    pthread_join(server, NULL);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(half_a_result_is_a_failure)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
