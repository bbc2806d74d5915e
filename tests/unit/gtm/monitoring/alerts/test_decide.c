/* SPDX-License-Identifier: Apache-2.0
 *
 * Three nodes in virtual time: what people get, and from whom.
 */
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/monitoring/alerts/message.h"
#include "tests/support/parse.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES    3
#define START_MS INT64_C(1800000000000)
#define PAGER    "{name: pager, webhook: 'http://192.0.2.1/'}"
#define BOSS     "{name: boss, webhook: 'http://192.0.2.2/', after: 5m}"
#define CHAT     "{name: chat, webhook: 'http://192.0.2.3/'}"
#define PLAIN    "[{to: [" PAGER "]}]"

struct node {
    char name[4];
    struct alert_book book;
    struct alert_sights *sights;
    bool dead, mute, cut; /* mute: it reaches no receiver; cut: nor the others */
    int64_t blind_ms;
};

static struct world {
    struct gtm_intent *intent;
    struct node nodes[NODES];
    struct gtm_json *problems;
    const char *only; /* the node that alone sees the problems, or NULL */
    enum alert_outcome answer;
    int second;
    struct gtm_buf log; /* "SECOND NODE RECEIVER SUBJECT LEVEL;" */
} w;

static int end(void **state)
{
    for (int i = 0; i < NODES; i++) {
        alert_book_fini(&w.nodes[i].book);
        alert_sights_free(w.nodes[i].sights);
    }
    gtm_intent_unref(w.intent);
    gtm_json_free(w.problems);
    gtm_buf_fini(&w.log);
    memset(&w, 0, sizeof(w));
    return 0;
}

static void begin(const char *routes)
{
    char text[1024];
    snprintf(text, sizeof(text), "regions: [{name: r}]\nalerts: %s\n", routes);
    w.intent = cluster_parse(text);
    w.problems = gtm_json_array();
    for (int i = 0; i < NODES; i++) {
        snprintf(w.nodes[i].name, sizeof(w.nodes[i].name), "%c", 'a' + i);
        w.nodes[i].sights = alert_sights_new();
    }
}

static struct gtm_json *add(const char *name, const char *subject, const char *severity)
{
    struct gtm_json *one = gtm_json_append_object(w.problems);
    gtm_json_add_str(one, "name", name);
    gtm_json_add_str(one, "subject", subject);
    gtm_json_add_str(one, "severity", severity);
    return one;
}

static void fail_pools(int from, int to)
{
    char subject[24];
    for (int i = from; i < to; i++) {
        snprintf(subject, sizeof(subject), "p%d", i);
        add("PoolDown", subject, "critical");
    }
}

static void mend(void)
{
    gtm_json_free(w.problems);
    w.problems = gtm_json_array();
}

static int64_t now_ms(void)
{
    return START_MS + w.second * INT64_C(1000);
}

static void hear(struct node *n, const struct node *other)
{
    struct gtm_json *json = alert_book_json(&other->book, false);
    alert_book_merge(&n->book, json, now_ms(), false);
    gtm_json_free(json);
}

static void send_to(struct node *n, const struct gtm_receiver *to, const struct alert_here *here)
{
    struct alert_due due;
    alert_due(&n->book, to, to->name, here, &due);
    for (size_t i = 0; i < due.count; i++) {
        int level = due.notices[i].level;
        alert_sent(&n->book, to->id, &due.notices[i], n->mute ? ALERT_NOT_SENT : w.answer,
                   now_ms() + (n - w.nodes));
        if (!n->mute)
            gtm_buf_addf(&w.log, "%d %s %s %s %s%s;", w.second, n->name, to->name,
                         alert_find(&n->book, due.notices[i].id)->subject, alert_level_word(level),
                         level > ALERT_FIRING && level < ALERT_ACKNOWLEDGED ? " again" : "");
    }
}

/* Each acts on what the others knew a second ago. */
static void run(int seconds)
{
    struct gtm_json *none = gtm_json_array();
    for (int until = w.second + seconds; w.second < until; w.second++) {
        struct gtm_map *alive[NODES];
        for (int i = 0; i < NODES; i++) {
            alive[i] = gtm_map_new();
            for (int k = 0; k < NODES; k++) {
                if (k == i || w.nodes[k].dead || w.nodes[k].cut || w.nodes[i].cut)
                    continue;
                assert_int_equal(gtm_map_put(alive[i], w.nodes[k].name, &w, NULL), 0);
                hear(&w.nodes[i], &w.nodes[k]);
            }
        }
        for (int i = 0; i < NODES; i++) {
            struct node *n = &w.nodes[i];
            const struct alert_here here = {
                w.intent,    n->name, alive[i], now_ms(), (uint64_t)w.second * 1000 + 1,
                n->blind_ms, 0};
            bool sees = !w.only || strcmp(w.only, n->name) == 0;
            if (!n->dead)
                alert_look(&n->book, n->sights, sees ? w.problems : none, &here);
            for (size_t r = 0; !n->dead && r < w.intent->alerts_count; r++)
                for (size_t t = 0; t < w.intent->alerts[r].to_count; t++)
                    send_to(n, &w.intent->alerts[r].to[t], &here);
            gtm_map_free(alive[i], NULL);
        }
    }
    gtm_json_free(none);
}

#define TOLD(expected)                                                \
    do {                                                              \
        assert_string_equal(w.log.len ? w.log.data : "", (expected)); \
        gtm_buf_clear(&w.log);                                        \
    } while (0)

static void one_page_and_one_end(void **state)
{
    begin("[{to: [" PAGER "]}, {match: {severity: critical}, to: [" PAGER "]}]");
    fail_pools(0, 1);
    fail_pools(0, 1); /* as another node says it */
    add("KindNotActive", "x", "note");
    run(100);
    TOLD("10 a pager p0 firing;");
    mend();
    run(100);
    TOLD("129 a pager p0 resolved;");
    fail_pools(0, 1);
    run(4000);
    TOLD("210 a pager p0 firing;");
    mend();
    run(3700);
    assert_int_equal(w.nodes[2].book.count, 0);
}

static void a_blip_is_nothing_and_flapping_is_one(void **state)
{
    begin(PLAIN);
    fail_pools(0, 1);
    run(9);
    mend();
    run(91);
    TOLD("");
    for (int i = 0; i < 50; i++) {
        fail_pools(0, 1);
        run(4);
        mend();
        run(8);
    }
    TOLD("114 a pager p0 firing;");
}

static void routes_match(void **state)
{
    begin("[{match: {name: 'Pool*', except: PoolDegraded, subject: 'p*'}, to: [" PAGER "]},"
          " {match: {severity: info}, wait: 1m, to: [" CHAT "]}]");
    add("PoolDown", "p1", "critical");
    add("PoolDown", "q1", "critical");
    add("PoolDegraded", "p2", "warning");
    add("RegionDown", "p3", "critical");
    add("NodeDrained", "n", "note");
    run(100);
    TOLD("10 a pager p1 firing;60 a chat n firing;");
}

static void escalation_until_somebody_has_it(void **state)
{
    begin("[{to: [" PAGER ", " BOSS "], escalate: [2m, 10m, 20m]}]");
    fail_pools(0, 1);
    run(700);
    TOLD("10 a pager p0 firing;130 a pager p0 firing again;310 a boss p0 firing;"
         "610 a pager p0 firing again;610 a boss p0 firing again;");
    w.nodes[2].book.alerts[0]->acked_ms = now_ms();
    run(2000);
    TOLD("700 a pager p0 acknowledged;700 a boss p0 acknowledged;");
}

static void the_next_node_steps_in(void **state)
{
    begin("[{to: [" PAGER ", " BOSS "]}]");
    w.nodes[0].mute = w.nodes[1].mute = true;
    fail_pools(0, 1);
    run(100);
    TOLD("21 c pager p0 firing;");
    w.nodes[0].dead = true;
    w.nodes[1].mute = false;
    run(300);
    TOLD("310 b boss p0 firing;");
    mend();
    run(100);
    TOLD("429 b pager p0 resolved;429 b boss p0 resolved;");
}

static void what_one_node_sees_is_told_and_stays(void **state)
{
    begin(PLAIN);
    w.only = "c";
    fail_pools(0, 1);
    run(1000);
    TOLD("20 c pager p0 firing;");
}

static void cut_off_nodes_tell_and_end_nothing_old(void **state)
{
    begin(PLAIN);
    fail_pools(0, 1);
    run(100);
    TOLD("10 a pager p0 firing;");
    for (int i = 0; i < NODES; i++) {
        w.nodes[i].cut = true;
        w.nodes[i].blind_ms = now_ms();
    }
    mend();
    add("StoreAway", "etcd", "critical");
    run(400);
    TOLD("110 a pager etcd firing;110 b pager etcd firing;110 c pager etcd firing;");
    for (int i = 0; i < NODES; i++) {
        w.nodes[i].cut = false;
        w.nodes[i].blind_ms = 0;
    }
    mend();
    run(100);
    TOLD("500 a pager p0 resolved;529 c pager etcd resolved;");
}

static void a_restart_resolves_nothing_and_an_old_book_wakes_nobody(void **state)
{
    begin("[{to: [" PAGER ", " BOSS "]}]");
    w.nodes[1].dead = w.nodes[2].dead = true;
    fail_pools(0, 2);
    run(100);
    gtm_buf_clear(&w.log);
    hear(&w.nodes[1], &w.nodes[0]);
    alert_book_fini(&w.nodes[0].book);
    hear(&w.nodes[0], &w.nodes[1]);
    w.second = 1000;
    mend();
    run(60); /* its checks have no verdict yet */
    TOLD("");
    fail_pools(0, 1);
    run(60);
    TOLD("1060 a boss p0 firing;1090 a pager p1 resolved;");
}

static void a_storm_is_one_page_and_hides_nothing_later(void **state)
{
    begin(PLAIN);
    fail_pools(0, 200);
    run(60);
    fail_pools(200, 300);
    run(540);
    TOLD("10 a pager p0 and others firing;");
    assert_non_null(strstr(w.nodes[1].book.alerts[0]->title, "299 more"));
    fail_pools(300, 301);
    run(100);
    TOLD("610 a pager p300 firing;");
    mend();
    fail_pools(0, 1);
    fail_pools(300, 301);
    run(100);
    fail_pools(7, 8);
    run(100);
    TOLD("810 a pager p7 firing;");
    mend();
    run(100);
    TOLD("929 a pager p0 and others resolved;929 a pager p300 resolved;929 a pager p7 resolved;");
}

static void a_storm_keeps_to_routes(void **state)
{
    begin("[{to: [" CHAT "]}, {match: {subject: p5}, to: [" PAGER "]}]");
    fail_pools(0, 10);
    run(60);
    TOLD("10 a chat p0 and others firing;10 a chat p5 firing;10 a pager p5 firing;");
}

static void add_degraded(bool caused)
{
    struct gtm_json *one = add("PoolDegraded", "p", "warning");
    struct gtm_json *because = caused ? gtm_json_add_object(one, "because_of") : NULL;
    gtm_json_add_str(because, "name", "RegionDown");
    gtm_json_add_str(because, "subject", "r");
}

static void a_cause_speaks_for_what_follows(void **state)
{
    begin("[{to: [" PAGER "]}, {match: {name: PoolDegraded}, to: [" CHAT "]}]");
    add_degraded(false);
    run(3);
    mend();
    add("RegionDown", "r", "critical");
    add_degraded(true);
    run(97);
    TOLD("13 a pager r firing;13 a chat p firing;");
    mend();
    add_degraded(false); /* the region is back, and the pool is not */
    run(100);
    TOLD("110 a pager p firing;129 a pager r resolved;");
}

static void an_earlier_blip_does_not_overtake_the_cause(void **state)
{
    begin(PLAIN);
    add_degraded(false);
    run(1);
    mend();
    run(19);
    add_degraded(false);
    run(3);
    mend();
    add("RegionDown", "r", "critical");
    add_degraded(true);
    run(77);
    TOLD("33 a pager r firing;");
}

static void a_silence_ends(void **state)
{
    begin("[{to: [" PAGER "], escalate: [2m]}]");
    struct alert_silence s = {"Pool*", "p0", "", "", START_MS + 600000, START_MS};
    assert_int_equal(alert_silence(&w.nodes[2].book, &s), 0);
    fail_pools(0, 2);
    run(100);
    TOLD("10 a pager p1 firing;");
    snprintf(s.subject, sizeof(s.subject), "p1");
    assert_int_equal(alert_silence(&w.nodes[1].book, &s), 0);
    run(600);
    TOLD("600 a pager p1 firing again;600 a pager p0 firing;");
}

static void what_is_refused_or_in_doubt(void **state)
{
    begin(PLAIN);
    w.answer = ALERT_REFUSED;
    fail_pools(0, 1);
    run(100);
    TOLD("10 a pager p0 firing;16 b pager p0 firing;21 c pager p0 firing;");
    mend();
    run(100);
    TOLD("");
    w.answer = ALERT_IN_DOUBT;
    fail_pools(0, 1);
    run(11);
    w.nodes[0].mute = w.nodes[1].mute = w.nodes[2].mute = true;
    mend();
    run(89);
    w.answer = ALERT_TAKEN;
    w.nodes[0].mute = false;
    run(10);
    TOLD("210 a pager p0 firing;300 a pager p0 resolved;"); /* it may have arrived */
}

static void pauses(void **state)
{
    assert_int_equal(alert_pause_ms(1, 0, 0), 1000);
    assert_int_equal(alert_pause_ms(3, 0, 0), 4000);
    assert_int_equal(alert_pause_ms(4000000000u, 0, 0), 60000);
    assert_int_equal(alert_pause_ms(1, 30000, 7500), 37500);
    assert_int_equal(alert_pause_ms(1, 86400000, 0), 900000);
}

/* Whatever befalls the nodes: when it is over, people know what is wrong, and that the rest ended.
 */
static void nothing_is_lost(void **state)
{
    static const uint64_t crossing[] = {171, 373, 416, 453}; /* messages of two nodes cross */
    for (uint64_t round = 0; round < (getenv("GTM_TESTS_LONG") ? 1200u : 20u); round++) {
        uint64_t seed = round < 4 ? crossing[round] : round - 4;
        struct gtm_rand rand;
        gtm_rand_seed(&rand, seed);
        begin(PLAIN);
        bool wrong = false;
        for (int step = 0; step < 25; step++) {
            struct node *n = &w.nodes[gtm_rand_below(&rand, NODES)];
            bool *fates[] = {&n->dead, &n->mute, &n->cut, &wrong, &wrong};
            bool *fate = fates[gtm_rand_below(&rand, 5)];
            *fate = !*fate;
            n->blind_ms = !n->cut ? 0 : n->blind_ms ? n->blind_ms : now_ms();
            mend();
            fail_pools(0, wrong);
            run((int)gtm_rand_below(&rand, 60));
        }
        for (int i = 0; i < NODES; i++) {
            w.nodes[i].dead = w.nodes[i].mute = w.nodes[i].cut = false;
            w.nodes[i].blind_ms = 0;
        }
        run(200);
        const char *tail = wrong ? "firing;" : "resolved;";
        if ((wrong || w.log.len) &&
            (!w.log.len || strcmp(w.log.data + w.log.len - strlen(tail), tail) != 0))
            fail_msg("seed %llu ends not with %s %s", (unsigned long long)seed, tail, w.log.data);
        gtm_buf_clear(&w.log);
        run(200);
        TOLD("");
        end(NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(one_page_and_one_end, end),
        cmocka_unit_test_teardown(a_blip_is_nothing_and_flapping_is_one, end),
        cmocka_unit_test_teardown(routes_match, end),
        cmocka_unit_test_teardown(escalation_until_somebody_has_it, end),
        cmocka_unit_test_teardown(the_next_node_steps_in, end),
        cmocka_unit_test_teardown(what_one_node_sees_is_told_and_stays, end),
        cmocka_unit_test_teardown(cut_off_nodes_tell_and_end_nothing_old, end),
        cmocka_unit_test_teardown(a_restart_resolves_nothing_and_an_old_book_wakes_nobody, end),
        cmocka_unit_test_teardown(a_storm_is_one_page_and_hides_nothing_later, end),
        cmocka_unit_test_teardown(a_storm_keeps_to_routes, end),
        cmocka_unit_test_teardown(a_cause_speaks_for_what_follows, end),
        cmocka_unit_test_teardown(an_earlier_blip_does_not_overtake_the_cause, end),
        cmocka_unit_test_teardown(a_silence_ends, end),
        cmocka_unit_test_teardown(what_is_refused_or_in_doubt, end),
        cmocka_unit_test(pauses),
        cmocka_unit_test_teardown(nothing_is_lost, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
