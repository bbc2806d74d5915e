/* SPDX-License-Identifier: Apache-2.0
 *
 * Titles of problems, which follows from which, and which are the worst.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/problems.h"
#include "gtm/model/problem_explain.h"
#include "tests/support/unit.h"

#include <string.h>

#define LOST_MS INT64_C(1800000000000)

/* A name says where its ailing things are: "x-eu-ap" in eu and ap; "?" is unknown. */
static void regions(const void *ctx, enum gtm_affected what, const char *name,
                    void (*in)(void *arg, const char *region), void *arg)
{
    for (const char *at = strchr(name, '-'); at; at = strchr(at + 1, '-'))
        in(arg, at[1] == '?' ? NULL : (char[]){at[1], at[2], 0});
}

static bool is_marked(const void *ctx, const char *name)
{
    return strchr(name, '!') != NULL;
}

static void add(struct gtm_problem_list *list, enum gtm_problem_severity severity, const char *name,
                const char *subject, int64_t since_ms)
{
    gtm_problem_add(list, &(struct gtm_problem){severity, name, subject, "", since_ms}, "detail");
}

static struct gtm_json *explained(struct gtm_problem_list *list, size_t members_away)
{
    struct gtm_json *all = gtm_problems_end(list, NULL);
    gtm_problems_explain(all,
                         &(struct gtm_topology){regions, NULL, members_away, is_marked, is_marked});
    return all;
}

/* Beside the lost regions eu and ap, and `beside`; wanted: the subject of its cause, or "". */
static void assert_cause(const char *beside, const char *name, const char *subject,
                         int64_t since_ms, size_t members_away, const char *wanted)
{
    struct gtm_problem_list list;
    gtm_problems_begin(&list, LOST_MS);
    add(&list, GTM_PROBLEM_CRITICAL, "RegionDown", "region/eu", LOST_MS);
    add(&list, GTM_PROBLEM_CRITICAL, "RegionDown", "region/ap", LOST_MS);
    add(&list, GTM_PROBLEM_CRITICAL, beside, "beside", 0);
    add(&list, GTM_PROBLEM_WARNING, name, subject, since_ms);
    struct gtm_json *all = explained(&list, members_away);
    assert_string_equal(gtm_json_str(gtm_json_pointer(all, "/3/because_of"), "subject", ""),
                        wanted);
    for (const struct gtm_json *one = gtm_json_first(all); gtm_json_next(one);
         one = gtm_json_next(one))
        assert_int_equal(gtm_json_type(gtm_json_get(one, "because_of")), GTM_JSON_NULL);
    gtm_json_free(all);
}

static void lost_regions_explain_only_what_lies_in_them(void **state)
{
    assert_cause("ClockOff", "PoolDegraded", "pool/x-ap", 0, 0, "region/ap");
    assert_cause("ClockOff", "PoolDegraded", "pool/x-eu-ap", 0, 0, "region/eu");
    assert_cause("ClockOff", "PoolDegraded", "pool/x-eu-us", 0, 0, "");
    assert_cause("ClockOff", "PoolDegraded", "pool/x-us-eu", 0, 0, "");
    assert_cause("ClockOff", "PoolDegraded", "pool/x-eu-?", 0, 0, "");
    assert_cause("ClockOff", "PoolDegraded", "pool/x", 0, 0, "");
    assert_cause("ClockOff", "PoolDegraded", "odd-eu", 0, 0, "");
    assert_cause("ClockOff", "AgentSilent", "group/g/m-eu", 0, 0, "region/eu");
    assert_cause("ClockOff", "GroupUnprotected", "group/g-ap", 0, 0, "region/ap");
}

static void a_member_of_etcd_goes_with_a_region_by_time(void **state)
{
    assert_cause("ClockOff", "StoreMemberAway", "etcd", LOST_MS + 9000, 2, "region/eu");
    assert_cause("ClockOff", "StoreMemberAway", "etcd", LOST_MS + 9000, 3, "");
    assert_cause("ClockOff", "StoreMemberAway", "etcd", LOST_MS - 3600000, 1, "");
    assert_cause("ClockOff", "StoreMemberAway", "etcd", 0, 1, "");
}

static void the_store_explains_silence(void **state)
{
    assert_cause("StoreAway", "AgentSilent", "group/g/m-us", 0, 0, "beside");
    assert_cause("StoreFull", "NoVerdict", "health", 0, 0, "beside");
    assert_cause("ClockOff", "NoLeader", "cluster", 0, 0, "");
}

static void questions_and_unserved_users_never_hide(void **state)
{
    static const char *const names[] = {
        "ApprovalWaits", "OperationParked", "ShiftHeld",  "EndpointHeld",  "PoolDown",
        "PrimaryLost",   "WritesWait",      "WritesLost", "NothingServed", "OfALaterVersion"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        assert_cause("StoreAway", names[i], "group/g-eu", LOST_MS, 1, "");
        assert_cause("VantageQuorumLost", names[i], "pool/p-eu", LOST_MS, 1, "");
    }
}

static void an_outage_folds_only_its_own_consequences(void **state)
{
    static const struct {
        const char *cause, *of, *name, *subject;
        bool folded;
    } cases[] = {
        {"ApprovalWaits", "group/g", "MemberTrouble", "group/g/m!", true},
        {"PrimaryLost", "group/g", "AgentSilent", "group/g/m!", true},
        {"PrimaryRecovering", "group/g", "MemberTrouble", "group/g/m!", true},
        {"PrimaryLost", "group/g", "MemberTrouble", "group/g/other", false},
        {"PrimaryLost", "group/g", "MemberTrouble", "group/g2/m!", false},
        {"OperationParked", "group/g!", "WritesLost", "group/g!", false},
        {"WritesWait", "group/g", "GroupUnprotected", "group/g", true},
        {"KvNoMajority", "group/g", "KvMemberAway", "group/g/m", true},
        {"KvQuota", "group/g", "KvMemberAway", "group/g/m", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_problem_list list;
        gtm_problems_begin(&list, LOST_MS);
        add(&list, GTM_PROBLEM_CRITICAL, cases[i].cause, cases[i].of, 0);
        add(&list, GTM_PROBLEM_WARNING, cases[i].name, cases[i].subject, 0);
        struct gtm_json *all = explained(&list, 0);
        assert_non_null(
            strstr(gtm_json_str(gtm_json_first(all), "title", ""), " takes no writes: "));
        assert_string_equal(gtm_json_str(gtm_json_pointer(all, "/1/because_of"), "name", ""),
                            cases[i].folded ? cases[i].cause : "");
        gtm_json_free(all);
    }
}

static void a_host_explains_only_what_runs_on_it(void **state)
{
    static const struct {
        const char *name, *subject;
        size_t members_away;
        const char *host;
    } cases[] = {
        {"NodeMissing", "node/n-eu", 0, "eu"},
        {"NodeMissing", "node/n-us", 0, ""},
        {"NodeUnreachable", "node/n-ap", 0, ""},
        {"OverrideActive", "node/n-ap", 0, "ap"},
        {"NodeDrained", "n-ap", 0, "ap"},
        {"StoreMemberAway", "etcd", 1, "eu"},
        {"StoreMemberAway", "etcd", 2, ""},
        {"AgentSilent", "group/g/a", 0, "eu"},
        {"AgentSilent", "group/g2/a", 0, ""},
        {"MemberTrouble", "group/g/b!", 0, "eu"},
        {"MemberTrouble", "group/g/b", 0, ""},
        {"GroupUnprotected", "group/h-eu", 0, "eu"},
        {"GroupUnprotected", "group/h-eu-us", 0, ""},
        {"PrimaryLost", "group/g", 0, ""},
        {"ApprovalWaits", "group/g", 0, ""},
    };
    struct gtm_json *hosts = test_json_quoted(
        "[{'name':'us','region':'us','state':'up','node':'n-us','etcd':{'healthy':false}},"
        "{'name':'ap','region':'ap','state':'up','node':'n-ap','drained':true},"
        "{'name':'eu','region':'eu','state':'down','node':'n-eu','etcd':{'healthy':false},"
        "'databases':[{'group':'g','member':'a','primary':true},{'group':'h-eu','member':'a'},"
        "{'group':'h-eu-us','member':'a'}]}]");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_problem_list list;
        gtm_problems_begin(&list, LOST_MS);
        add(&list, GTM_PROBLEM_WARNING, cases[i].name, cases[i].subject, 0);
        struct gtm_json *all = gtm_problems_end(&list, NULL);
        gtm_problems_blame_hosts(
            all, hosts,
            &(struct gtm_topology){regions, NULL, cases[i].members_away, is_marked, is_marked});
        assert_string_equal(gtm_json_str(gtm_json_first(all), "host", ""), cases[i].host);
        gtm_json_free(all);
    }
    gtm_json_free(hosts);
}

static void a_detail_names_etcd_once(void **state)
{
    struct gtm_problem_list list;
    gtm_problems_begin(&list, LOST_MS);
    gtm_problem_add(&list, &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "StoreAway", "etcd", "", 0},
                    "no quorum of etcd: %s", "etcd: etcd has no leader");
    struct gtm_json *all = gtm_problems_end(&list, NULL);
    assert_string_equal(gtm_json_str(gtm_json_first(all), "detail", ""),
                        "no quorum of etcd: etcd has no leader");
    gtm_json_free(all);
}

static void the_worst_keep_their_causes(void **state)
{
    struct gtm_problem_list list;
    gtm_problems_begin(&list, LOST_MS);
    for (int i = 0; i < 5; i++)
        add(&list, GTM_PROBLEM_CRITICAL, "GroupUnprotected", "group/g-eu", 0);
    add(&list, GTM_PROBLEM_CRITICAL, "ApprovalWaits", "group/h", 0);
    add(&list, GTM_PROBLEM_CRITICAL, "RegionDown", "region/eu", 0);
    add(&list, GTM_PROBLEM_NOTE, "RateLimiting", "dns", 0);
    struct gtm_json *all = explained(&list, 0), *worst = gtm_problems_worst(all, 3);
    assert_int_equal(gtm_json_count(worst), 3);
    assert_string_equal(gtm_json_as_str(gtm_json_pointer(worst, "/0/name")), "GroupUnprotected");
    assert_string_equal(gtm_json_as_str(gtm_json_pointer(worst, "/1/name")), "ApprovalWaits");
    assert_string_equal(gtm_json_as_str(gtm_json_pointer(worst, "/2/title")), "eu is out");
    gtm_json_free(worst);
    gtm_json_free(all);
}

static void titles_take_the_subject_as_text(void **state)
{
    char out[GTM_PROBLEM_TITLE_BYTES], subject[1000];
    assert_string_equal(gtm_problem_title("AgentSilent", "group/a/b", out),
                        "Database member a/b is not managed: its agent is silent");
    assert_string_equal(gtm_problem_title("VantageUnfit", "%s@", out),
                        "Health checks from %s@ do not count: its own network may be broken");
    assert_string_equal(gtm_problem_title("StoreLarge", "etcd", out), "etcd is nearly full");
    assert_string_equal(gtm_problem_title("OfALaterVersion", "x", out), "OfALaterVersion");
    memset(subject, 'x', sizeof(subject) - 1);
    subject[sizeof(subject) - 1] = '\0';
    assert_non_null(strstr(gtm_problem_title("RegionDown", subject, out), "x is out"));
}

static void every_kind_is_found_by_its_name(void **state)
{
    for (size_t i = 0; i < gtm_problem_kinds_count; i++)
        assert_ptr_equal(gtm_problem_kind(gtm_problem_kinds[i].name), &gtm_problem_kinds[i]);
    assert_true(gtm_problem_is_known("PoolDown"));
    assert_false(gtm_problem_is_known("OfALaterVersion"));
    assert_int_equal(gtm_problem_kind("OfALaterVersion")->check, GTM_CHECK_OTHER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_is_found_by_its_name),
        cmocka_unit_test(an_outage_folds_only_its_own_consequences),
        cmocka_unit_test(lost_regions_explain_only_what_lies_in_them),
        cmocka_unit_test(a_member_of_etcd_goes_with_a_region_by_time),
        cmocka_unit_test(the_store_explains_silence),
        cmocka_unit_test(questions_and_unserved_users_never_hide),
        cmocka_unit_test(a_host_explains_only_what_runs_on_it),
        cmocka_unit_test(a_detail_names_etcd_once),
        cmocka_unit_test(the_worst_keep_their_causes),
        cmocka_unit_test(titles_take_the_subject_as_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
