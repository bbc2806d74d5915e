/* SPDX-License-Identifier: Apache-2.0
 *
 * The headline of the web UI and of gtmctl status. Each case changes the overview of a calm day.
 */
#include "gtm/base/mem.h"
#include "gtm/model/headline.h"
#include "tests/support/unit.h"

// clang-format off
// clang-format on
#include <stdio.h>
#include <string.h>

#define CALM                                                                                     \
    "{'status':{'node':'gtm-1','state':'serving','zones':1,'endpoints':{'total':3}},'names':{}," \
    "'regions':[{'name':'a','health':'up','users':0.5},{'name':'b','health':'up','users':0.5}]}"
#define CRITICAL(name, more)                                                                     \
    "'status':{'problems':{'critical':1}},'problems':[{'name':'" name "','severity':'critical'," \
    "'title':'It is wrong'" more "}]"
#define WARNING   "'status':{'problems':{'warning':1}}"
#define ALONE     "'status':{'cluster':{'mode':'isolated'}}"
#define CARTS     "'status':{'groups':{'down':1}},'groups':[{'name':'carts','health':'down'}]"
#define EMERGENCY "'regions':[{'name':'eu','admin':{'state':'drain','emergency':true}}]"
#define ROLLOUT(state) \
    "'rollout':{'rev':8,'state':'" state "','steps':[{'step':'region','nodes':['eu-1','eu-2']}]}"
#define SWITCHOVER(state, seconds)                                               \
    "'operations':[{'kind':'switchover','subject':'group/carts','state':'" state \
    "','seconds':" seconds "}]"
#define SERVED "Users are served; "

/* Each of these alone spoils the calm, and no two cancel each other. */
static const char *const spoilers[][2] = {
    {"'regions':[{'name':'eu','health':'down'}],'flows':[{'share':0.26},{'share':0.05}]",
     "down: " SERVED "eu is out"},
    {"'names':{'unserved':1207,'hurt':['www','b','c']}", "down: www and 1,206 more are not served"},
    {CARTS ",'names':{'unserved_writers':1}", "down: carts cannot be written"},
    {"'status':{'endpoints':{'down':1}}", "degraded: " SERVED "1 of 3 endpoints is down"},
    {"'status':{'endpoints':{'unknown':2}}", "unknown: " SERVED "2 endpoints are not checked"},
    {"'status':{'problems':{'warning':2}}", "degraded: " SERVED "2 warnings"},
    {CRITICAL("NoLeader", ""), "down: " SERVED "it is wrong"},
    {"'regions':[{'name':'eu','admin':{'state':'drill 100 %'}}]",
     "moved: " SERVED "eu is emptied in a drill"},
    {"'regions':[{'name':'ap','admin':{'state':'pretended loss'}}]",
     "moved: " SERVED "ap is taken for lost in a drill"},
    {"'regions':[{'name':'us','admin':{'state':'drain'}}]", "moved: " SERVED "us is drained"},
    {EMERGENCY, "moved: " SERVED "eu is drained by an emergency override"},
    {ALONE, "degraded: Users are served, as far as one node sees; gtm-1 is cut off from etcd"},
    {"'groups':[{'name':'orders','health':'unknown'}]",
     "unknown: The state of database orders is unknown"},
    {"'status':{'groups':{'degraded':1}}", "degraded: " SERVED "1 database is degraded"},
    {"'hosts':[{'name':'a-2','region':'a','state':'down'}]",
     "degraded: " SERVED "host a-2 is down"},
    {"'hosts':[{'name':'b-2','state':'up','drained':true}]",
     "moved: " SERVED "host b-2 is drained"},
    {ROLLOUT("asking"), "run: " SERVED "revision 8 is on its way"},
    {"'status':{'zones':0}", "unknown: Nothing is served yet"},
};
#define SPOILERS (sizeof(spoilers) / sizeof(spoilers[0]))

/* Lists grow, objects merge, and other values are replaced. Recursion: as deep as the cases. */
static void merge(struct gtm_json *into, const struct gtm_json *change)
{
    for (const struct gtm_json *m = gtm_json_first(change); m != NULL; m = gtm_json_next(m)) {
        const char *key = gtm_json_key(m);
        struct gtm_json *old = key != NULL ? gtm_json_get(into, key) : NULL;
        if (key == NULL)
            gtm_json_append(into, gtm_json_copy(m));
        else if (old != NULL && gtm_json_count(m) > 0)
            merge(old, m);
        else
            gtm_json_add(gtm_json_without(into, key), key, gtm_json_copy(m));
    }
}

/* "STATE: TEXT" after the changes, which end with NULL. */
static const char *said(const char *const *changes, const char *key)
{
    static char text[1024];
    struct gtm_json *now = test_json_quoted(CALM);

    for (; *changes != NULL; changes++) {
        snprintf(text, sizeof(text), "{%s}", *changes);
        struct gtm_json *change = test_json_quoted(text);
        merge(now, change);
        gtm_json_free(change);
    }
    struct gtm_json *headline = gtm_headline(now);
    snprintf(text, sizeof(text), "%s: %s", gtm_json_str(headline, "state", "?"),
             gtm_json_str(headline, key, "?"));
    gtm_json_free(headline);
    gtm_json_free(now);
    return text;
}

#define SAYS(expected, ...) \
    assert_string_equal(said((const char *const[]){__VA_ARGS__, NULL}, "text"), expected)

#define ADDS(expected, ...) \
    assert_string_equal(said((const char *const[]){__VA_ARGS__, NULL}, "more"), expected)

static void each_cause_has_its_sentence(void **state)
{
    SAYS("ok: All is well; every region serves its own users", "");
    SAYS("ok: All is well; users are served", "'regions':null", "'regions':[{'users':null},{}]");
    for (size_t i = 0; i < SPOILERS; i++)
        SAYS(spoilers[i][1], spoilers[i][0]);
    assert_string_equal(said((const char *const[]){spoilers[0][0], NULL}, "short"),
                        "down: eu is out");
    ADDS("down: 31 % of users moved", spoilers[0][0]);
    SAYS("down: " SERVED "eu is out", spoilers[0][0],
         "'hosts':[{'name':'h','region':'eu','state':'down'}]");
    SAYS("ok: All is well; every region serves its own users",
         "'hosts':[{'name':'h','state':'removed','drained':true}]");
}

static void nothing_is_called_served_that_may_not_be(void **state)
{
    SAYS("unknown: gtm-1 does not know yet which users are served", "'names':null");
    SAYS("down: 2 names are not served to some users",
         "'names':{'degraded':3,'partly_unserved':2}");
    SAYS("down: db is not served", "'names':{'unserved':1,'unserved_writers':1,'hurt':['db']}");
    SAYS("down: It is wrong", CRITICAL("DomainWouldBreak", ""));
    SAYS("down: It is wrong", CRITICAL("SignaturesMissing", ""));
    SAYS("down: It is wrong", CRITICAL("AnswersUnsigned", ""));
    SAYS("down: It is wrong", CRITICAL("PrimaryCannotCommit", ",'subject':'group/carts'"));
    SAYS("down: It is wrong", CRITICAL("KvQuota", ""));
    SAYS("down: gtm-1 is cut off from etcd; the state of database orders is unknown", ALONE,
         spoilers[0][0], "'groups':[{'name':'orders','health':'unknown'}]");
    SAYS("degraded: " SERVED "1 warning", WARNING,
         "'problems':[{'name':'DomainWouldBreak','severity':'warning'}]");
    struct gtm_json *headline = gtm_headline(NULL);
    assert_string_equal(gtm_json_str(headline, "state", ""), "unknown");
    gtm_json_free(headline);
}

static void a_planned_switchover_is_an_outage_only_when_it_is_blocked_or_slow(void **state)
{
    SAYS("moved: Writes to carts pause for a planned switchover", CARTS,
         SWITCHOVER("RUNNING", "3"));
    SAYS("down: carts cannot be written", CARTS, SWITCHOVER("PARKED", "3"));
    SAYS("down: carts cannot be written", CARTS, SWITCHOVER("RUNNING", "90"));
}

static void one_cause_is_said_once(void **state)
{
    SAYS("down: carts cannot be written", CARTS,
         CRITICAL("AgentSilent", ",'subject':'group/carts/a'"));
    SAYS("down: carts cannot be written; it is wrong", CARTS,
         CRITICAL("AgentSilent", ",'subject':'group/carts2'"));
    SAYS("down: Users are served, as far as one node sees; gtm-1 is cut off from etcd", ALONE,
         ROLLOUT("region"), CRITICAL("StoreAway", ""));
    SAYS("down: Users are served, as far as one node sees; gtm-1 refuses what etcd holds", ALONE,
         CRITICAL("StoreRefused", ""));
}

static void revisions_and_held_drains(void **state)
{
    SAYS("degraded: " SERVED "1 warning", WARNING, ROLLOUT("region"));
    ADDS("degraded: revision 8 is tried on eu-1 and eu-2", WARNING, ROLLOUT("region"));
    SAYS("degraded: " SERVED "a revision was taken back", WARNING,
         "'problems':[{'name':'RevisionTakenBack','title':'A revision was taken back'}]");
    SAYS("degraded: " SERVED "1 warning", WARNING, EMERGENCY,
         "'emergency':[{'region':'eu','state':'held'}]");
}

static void no_combination_is_well(void **state)
{
    for (uint32_t set = 1; set < 1u << SPOILERS; set += 149) {
        const char *changes[SPOILERS + 1] = {NULL};
        size_t count = 0;
        for (size_t i = 0; i < SPOILERS; i++)
            if (set >> i & 1)
                changes[count++] = spoilers[i][0];
        bool in_more = strstr(said(changes, "more"), "it is wrong") != NULL;
        const char *text = said(changes, "text"), *second = strchr(text, ';');
        assert_true(second == strrchr(text, ';') && strlen(text) < 100);
        bool unserved = (set & (6 | 1u << 12)) != 0, critical = (set >> 6 & 1) != 0,
             ready = set >> (SPOILERS - 1) == 0;
        assert_true(strncmp(text, "ok", 2) != 0 && strstr(text, "All is well") == NULL);
        assert_true(!unserved || strstr(text, "Users are served") == NULL);
        assert_true(
            !critical || !ready ||
            (strncmp(text, "down", 4) == 0 && (in_more || strstr(text, "it is wrong") != NULL)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_cause_has_its_sentence),
        cmocka_unit_test(nothing_is_called_served_that_may_not_be),
        cmocka_unit_test(a_planned_switchover_is_an_outage_only_when_it_is_blocked_or_slow),
        cmocka_unit_test(one_cause_is_said_once),
        cmocka_unit_test(revisions_and_held_drains),
        cmocka_unit_test(no_combination_is_well),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
