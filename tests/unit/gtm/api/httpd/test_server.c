/* SPDX-License-Identifier: Apache-2.0
 *
 * The server by itself, with a table of its own: what a handler is given, what a body may have, and
 * answers that come when the server has ended.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/api/httpd/httpd.h"
#include "gtm/api/httpd/listener.h"
#include "gtm/base/faults.h"
#include "gtm/base/fs.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "tests/support/temp_dir.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define LARGE (2 * 1024 * 1024)

struct world {
    char dir[TEST_TEMP_DIR_BYTES];
    uint64_t revision;
    struct gtm_node node, *in_force;
    struct gtm_loop *loop;
    struct gtm_faults *faults;
    struct gtm_api *api;
    struct gtm_api_req *held;
    /* the client's, which is a thread of its own */
    const char *head;
    size_t body_bytes;
    char answer[4096];
};

static void hello(struct gtm_api_req *req)
{
    const struct world *w = gtm_api_context(req);
    struct gtm_json *item = gtm_json_object();
    assert_ptr_equal(gtm_api_server(req), w->api);
    gtm_json_add_str(item, "socket", w->node.api_socket);
    gtm_api_item(req, 200, "Hello", item);
}

static void measure(struct gtm_api_req *req)
{
    size_t len = 0;
    (void)gtm_api_body(req, &len);
    gtm_api_text(req, 200, "text/plain", gtm_asprintf("%zu bytes", len));
}

/* Answers later; the test ends the loop. */
static void hold(struct gtm_api_req *req)
{
    struct world *w = gtm_api_context(req);
    assert_true(gtm_api_large(req));
    w->held = req;
    gtm_loop_stop(w->loop);
}

static const struct gtm_api_route routes[] = {
    {GTM_API_GET, "/hello", hello, GTM_API_VIEWER, NULL, "Who is there", 0},
    {GTM_API_GET, "/hold", hold, GTM_API_VIEWER, NULL, "Takes long", 0},
    {GTM_API_POST, "/small", measure, GTM_API_VIEWER, NULL, "A usual body", 0},
    {GTM_API_POST, "/large", measure, GTM_API_VIEWER, NULL, "A large one", LARGE},
};

static uint64_t revision_of(void *ctx)
{
    return ((const struct world *)ctx)->revision;
}

static void send_all(int fd, const char *data, size_t len)
{
    for (ssize_t n; len > 0; data += n, len -= (size_t)n)
        if ((n = send(fd, data, len, MSG_NOSIGNAL)) <= 0)
            return; /* it may have answered already */
}

static void *ask_thread(void *arg)
{
    struct world *w = arg;
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    snprintf(to.sun_path, sizeof(to.sun_path), "%s", w->node.api_socket);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char line[128], *body = gtm_calloc(1, w->body_bytes + 1);
    size_t used = 0;
    if (fd >= 0 && body && !connect(fd, (const struct sockaddr *)&to, sizeof(to))) {
        send_all(fd, w->head, strlen(w->head));
        snprintf(line, sizeof(line), "Host: x\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n",
                 w->body_bytes);
        send_all(fd, line, strlen(line));
        send_all(fd, body, w->body_bytes);
        for (ssize_t n; used + 1 < sizeof(w->answer) &&
                        (n = recv(fd, w->answer + used, sizeof(w->answer) - 1 - used, 0)) > 0;)
            used += (size_t)n;
    }
    w->answer[used] = 0;
    gtm_free(body);
    if (fd >= 0)
        close(fd);
    gtm_loop_stop(w->loop);
    return NULL;
}

static pthread_t begin_ask(struct world *w, const char *head, size_t body_bytes)
{
    pthread_t thread;
    w->head = head;
    w->body_bytes = body_bytes;
    assert_int_equal(pthread_create(&thread, NULL, ask_thread, w), 0);
    assert_int_equal(gtm_loop_run(w->loop), 0);
    return thread;
}

static const char *ask(struct world *w, const char *head, size_t body_bytes)
{
    assert_int_equal(pthread_join(begin_ask(w, head, body_bytes), NULL), 0);
    return w->answer;
}

static int begin(void **state)
{
    struct world *w = gtm_calloc(1, sizeof(*w));
    assert_int_equal(test_temp_dir_make("httpd", w->dir), 0);
    w->node.api_socket = gtm_fs_join(w->dir, "api.sock");
    w->in_force = &w->node;
    w->revision = 7;
    w->loop = gtm_loop_new();
    w->faults = gtm_faults_new(gtm_clock_system());
    w->api = gtm_api_new(&(struct gtm_httpd_opts){.loop = w->loop,
                                                  .clock = gtm_clock_system(),
                                                  .faults = w->faults,
                                                  .node = &w->in_force,
                                                  .routes = routes,
                                                  .routes_count = sizeof(routes) / sizeof(*routes),
                                                  .revision = revision_of,
                                                  .ctx = w});
    assert_non_null(w->api);
    assert_int_equal(gtm_api_closed(w->api), 1);
    gtm_api_open(w->api);
    assert_int_equal(gtm_api_closed(w->api), 0);
    *state = w;
    return 0;
}

static int end(void **state)
{
    struct world *w = *state;
    gtm_api_free(w->api);
    gtm_loop_free(w->loop);
    gtm_faults_free(w->faults);
    gtm_free(w->node.api_socket);
    test_temp_dir_remove(w->dir);
    gtm_free(w);
    return 0;
}

static void handlers_have_their_context(void **state)
{
    struct world *w = *state;
    const char *answer = ask(w, "GET /hello HTTP/1.1\r\n", 0);
    assert_non_null(strstr(answer, "200 OK"));
    assert_non_null(strstr(answer, "ETag: \"7\""));
    assert_non_null(strstr(answer, "\"revision\":7"));
    assert_non_null(strstr(answer, w->node.api_socket));
    w->revision = 8;
    assert_non_null(strstr(ask(w, "GET /hello HTTP/1.1\r\n", 0), "ETag: \"8\""));
}

static void a_route_says_how_much_it_takes(void **state)
{
    struct world *w = *state;
    assert_non_null(strstr(ask(w, "POST /small HTTP/1.1\r\n", GTM_API_BODY_MAX), "1048576 bytes"));
    const char *answer = ask(w, "POST /small HTTP/1.1\r\n", GTM_API_BODY_MAX + 1);
    assert_non_null(strstr(answer, "413 "));
    assert_non_null(strstr(answer, "the body may have 1048576 bytes"));
    assert_non_null(strstr(ask(w, "POST /large HTTP/1.1\r\n", LARGE), "2097152 bytes"));
    assert_null(strstr(ask(w, "POST /large HTTP/1.1\r\n", LARGE + 1), "200 OK"));
}

/* Whoever waits hears of it, and the handler may finish what it does. */
static void answers_after_the_end_are_dropped(void **state)
{
    struct world *w = *state;
    pthread_t client = begin_ask(w, "GET /hold HTTP/1.1\r\n", 0);
    assert_non_null(w->held);
    gtm_api_free(w->api);
    w->api = NULL;
    assert_int_equal(pthread_join(client, NULL), 0);
    assert_non_null(strstr(w->answer, "503 Service Unavailable"));
    assert_ptr_equal(gtm_api_context(w->held), w);
    gtm_api_item(w->held, 200, "Hello", gtm_json_object());
}

/* A hand-over that fails: closed, then opened again, while something large is being made. */
static void it_opens_again(void **state)
{
    struct world *w = *state;
    pthread_t client = begin_ask(w, "GET /hold HTTP/1.1\r\n", 0);
    gtm_api_close(w->api);
    assert_int_equal(pthread_join(client, NULL), 0);
    assert_int_equal(gtm_loop_run(w->loop), 0); /* the client's word that it has ended */
    gtm_api_open(w->api);
    assert_non_null(strstr(ask(w, "GET /hello HTTP/1.1\r\n", 0), "200 OK"));
    gtm_api_item(w->held, 200, "Hello", gtm_json_object());
    assert_non_null(strstr(ask(w, "GET /hello HTTP/1.1\r\n", 0), "200 OK"));
}

/* A child that another thread is starting has a copy of every socket, until it runs its program. */
static void a_closed_port_is_free_although_a_child_has_its_socket(void **state)
{
    struct world *w = *state;
    struct gtm_error err = {0};
    struct gtm_listen at = {.addr_len = sizeof(struct sockaddr_in)};
    const struct gtm_listener_opts opts = {.loop = w->loop};
    *(struct sockaddr_in *)&at.addr =
        (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = gtm_listener_socket(&at, "api.listen", &err);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at.addr, &at.addr_len), 0);
    int of_the_child = dup(fd);
    gtm_listener_free(gtm_listener_new(&opts, fd, NULL, &err));
    fd = gtm_listener_socket(&at, "api.listen", &err);
    assert_string_equal(err.text, "");
    close(fd);
    close(of_the_child);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(handlers_have_their_context, begin, end),
        cmocka_unit_test_setup_teardown(a_route_says_how_much_it_takes, begin, end),
        cmocka_unit_test_setup_teardown(answers_after_the_end_are_dropped, begin, end),
        cmocka_unit_test_setup_teardown(it_opens_again, begin, end),
        cmocka_unit_test_setup_teardown(a_closed_port_is_free_although_a_child_has_its_socket,
                                        begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
