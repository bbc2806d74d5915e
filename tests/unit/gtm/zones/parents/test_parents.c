/* SPDX-License-Identifier: Apache-2.0
 *
 * Looks that are asked for, with a resolver that refuses. Findings and problems:
 * tests/e2e/zones/test_parents.py.
 */
#include "gtm/zones/parents/parents.h"
#include "tests/support/unit.h"

#include <arpa/inet.h>
#include <event2/event.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct gtm_loop *loop;
static unsigned looked, wanted;

static void refuse(evutil_socket_t fd, short what, void *arg)
{
    uint8_t message[512];
    struct sockaddr_in from;
    socklen_t from_len = sizeof from;
    ssize_t len = recvfrom(fd, message, sizeof message, 0, (struct sockaddr *)&from, &from_len);

    assert_true(len > 12);
    message[2] |= 0x80;
    message[3] = 5;
    assert_int_equal(sendto(fd, message, (size_t)len, 0, (struct sockaddr *)&from, from_len), len);
}

static void on_looked(void *ctx, const char *zone)
{
    looked++;
}

static void wait_for_looks(unsigned more)
{
    for (wanted += more; looked < wanted;)
        event_base_loop(gtm_loop_base(loop), EVLOOP_ONCE);
    assert_int_equal(looked, wanted);
}

static void test_looks_that_are_asked_for(void **state)
{
    static struct gtm_node node;
    static struct gtm_intent intent;
    const struct gtm_in_force now = {.node = &node, .intent = &intent};
    struct gtm_clock_fake clock;
    char resolver[32], zone[] = "a.com";
    int fd = socket(AF_INET, SOCK_DGRAM, 0);

    struct sockaddr_in at = test_bind(fd);
    snprintf(resolver, sizeof resolver, "127.0.0.1:%u", ntohs(at.sin_port));
    gtm_clock_fake_init(&clock);
    loop = gtm_loop_new();
    struct event *server = event_new(gtm_loop_base(loop), fd, EV_READ | EV_PERSIST, refuse, NULL);
    const struct gtm_host host = {.loop = loop, .clock = &clock.clock, .now = &now};
    struct gtm_parents *p = gtm_parents_new(&host, &(struct gtm_parents_opts){.looked = on_looked});

    event_add(server, NULL);
    gtm_parents_look(p, "unwatched.com", 0);
    assert_false(gtm_parents_seen(p, "unwatched.com").watches);
    node.dns.parent_check = resolver;
    gtm_parents_module.installed(p);
    for (zone[0] = 'a'; zone[0] <= 'g'; zone[0]++)
        gtm_parents_look(p, zone, 0);
    wait_for_looks(5);
    struct gtm_parents_seen seen = gtm_parents_seen(p, "a.com");

    assert_true(seen.watches && !seen.finding && strstr(seen.failure, "it answers REFUSED"));
    assert_null(gtm_parents_seen(p, "f.com").failure);
    clock.mono_ns += UINT64_C(2000000000);
    gtm_parents_look(p, "a.com", 3000); /* young enough */
    gtm_parents_look(p, "b.com", 2000);
    gtm_parents_module.second(p);
    wait_for_looks(3);
    assert_non_null(gtm_parents_seen(p, "g.com").failure);
    assert_null(gtm_parents_seen(p, "unwatched.com").failure);
    gtm_parents_look(p, "unanswered.com", 0);
    gtm_parents_module.second(p);
    gtm_parents_module.stop(p); /* while it is under way */
    event_free(server);
    gtm_loop_free(loop);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_looks_that_are_asked_for)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
