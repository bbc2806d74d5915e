/* SPDX-License-Identifier: Apache-2.0
 *
 * Certificates of operations that the real machine has run, whole and tampered with; and how a
 * drill's switchover gives way. The primary is "a".
 */
#include "tests/support/certificates.h"
#include "tests/unit/replication/core/three_members.h"

#include <stdio.h>

static struct repl_probe_vote votes[200];
static struct gtm_operation op;
static struct repl_world world;
static struct repl_change change;
static struct repl_plan plan;
static struct gtm_json *evidence, *result;

static int setup(void **state)
{
    make_group();
    spec.automatic = true;
    spec.vantages = 3;
    snprintf(spec.members[A].dsn, sizeof(spec.members[A].dsn), "secret");
    view.votes = votes;
    world =
        (struct repl_world){.view = &view, .node = "n1", .op_heard_ms = NOW_MS, .named_epoch = 9};
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].db.upstream = REPL_NOBODY;
        reports[m].db.position = (struct repl_position){1, 0x900u - (unsigned)m};
    }
    return 0;
}

static int teardown(void **state)
{
    gtm_json_free(evidence);
    gtm_json_free(result);
    evidence = result = NULL;
    return 0;
}

static void commit(bool recorded)
{
    if (recorded && repl_evidence_due(&view, &change)) {
        struct gtm_json *kept = evidence;
        evidence = evidence_with(kept, &view, &change);
        gtm_json_free(kept);
    }
    own = change.own;
    voters = change.has_sync ? change.sync : voters;
    gtm_operation_copy(&op, &change.op);
    world.op = &op;
}

static void step(bool recorded)
{
    if (!repl_decide(&world, &change))
        fail_msg("%s", change.text);
    commit(recorded);
}

static void obey(int member)
{
    reports[member].epoch = own.epoch;
    reports[member].state = own.state;
    reports[member].sealed = own.state == REPL_SEALING;
}

static void promote(bool recorded)
{
    step(recorded);
    assert_int_equal(own.member, B);
    obey(B);
    reports[B].db.role = REPL_PRIMARY;
    reports[B].db.position.timeline = own.timeline;
    reports[B].db.stamped_epoch = own.epoch;
    step(true);
    reports[B].armed = true;
    reports[B].sync_version = voters.version;
    step(true);
    assert_int_equal(op.state, GTM_OPERATION_DONE);
}

static void lose_primary(void)
{
    votes[0] = (struct repl_probe_vote){"eu", 2, true, "refused", .heard_ms = NOW_MS};
    votes[1] = (struct repl_probe_vote){"ap", 2, true, "refused", .heard_ms = NOW_MS};
    view.votes_count = 2;
    view.heard_ms[A] = NOW_MS - 5000;
}

static void fail_over(bool recorded)
{
    lose_primary();
    step(true);
    obey(B);
    obey(C);
    promote(recorded);
}

static void begin_switchover(bool practice)
{
    const struct repl_request request = {.machine = &repl_switchover, .to = "b", .drill = practice};
    assert_true(repl_begin(&world, &request, &plan, &change));
    commit(true);
}

static void claim_switchover(void)
{
    memcpy(reports[A].prepared, op.id, sizeof(op.id));
    step(true);
}

static void hand_over(void)
{
    claim_switchover();
    obey(A);
    obey(B);
    reports[A].db.role = REPL_STOPPED;
    reports[A].db.clean = true;
    reports[B].db.position = reports[A].db.position;
    promote(true);
}

/* Takes it. */
static const char *verdict_of(struct gtm_json *certificate)
{
    struct gtm_error err = {0};
    gtm_json_free(result);
    int rc = repl_record_verify(certificate, &result, &err);
    gtm_json_free(certificate);
    return rc ? "unread" : gtm_json_str(result, "verdict", "");
}

static void says(const char *name, enum repl_claim_result word, const char *why)
{
    if (!strstr(gtm_json_str(claim_of(result, name, word), "why", ""), why))
        fail_msg("no %s with '%s' in %s", name, why, gtm_json_print(result, true));
}

/* Of the object at `path`; value is JSON, or NULL to take the member out. */
struct edit {
    const char *path, *key, *value, *claim;
};

static void forge(const struct edit *edits, size_t count)
{
    for (const struct edit *e = edits; e < edits + count; e++) {
        struct gtm_json *forged = gtm_json_copy(evidence), *at = gtm_json_pointer(forged, e->path);
        assert_non_null(at);
        gtm_json_without(at, e->key);
        if (e->value)
            gtm_json_add(at, e->key, gtm_json_parse(e->value, strlen(e->value), NULL));
        const char *verdict = verdict_of(certificate_of(forged));
        if (strcmp(verdict, "REJECTED") != 0 || !claim_of(result, e->claim, REPL_FALSE))
            fail_msg("%s/%s: %s", e->path, e->key, gtm_json_print(result, true));
        assert_non_null(claim_of(result, "evidence", REPL_HOLDS));
        gtm_json_free(forged);
    }
}

static void a_failover_is_proven_by_votes_seals_and_positions(void **state)
{
    fail_over(true);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
    says("votes", REPL_HOLDS, "2 of 3 regions (eu, ap)");
    says("seal", REPL_HOLDS,
         "1 of 2 synchronous standbys, and 2 (b and c) had disconnected in epoch 3");
    says("positions", REPL_HOLDS, "nothing beyond 0/8FF on timeline 1");
    says("epochs", REPL_HOLDS, "from a in epoch 2 to b in epoch 3");
    assert_int_not_equal(gtm_json_count(gtm_json_get(result, "not_proven")), 0);
    char *text = gtm_json_print(evidence, false);
    assert_null(strstr(text, "secret"));
    gtm_free(text);
}

static void slow_commits_justify_an_operators_failover(void **state)
{
    const struct repl_request request = {.machine = &repl_failover, .to = "b"};
    reports[A].latency.commit.median_ms = 500;
    assert_true(repl_begin(&world, &request, &plan, &change));
    commit(true);
    view.heard_ms[A] = NOW_MS - 5000;
    obey(B);
    obey(C);
    promote(true);
    verdict_of(certificate_of(evidence));
    says("votes", REPL_HOLDS, "held up for 250 ms");
}

static void hashes_that_fit_do_not_save_a_failover_without_proof(void **state)
{
    static const struct edit edits[] = {
        {"/records/0/votes/1/said", "down", "false", "votes"},
        {"/records/0/votes/1/said", "region", "\"eu\"", "votes"},
        {"/records/0/votes/1/said", "epoch", "1", "votes"},
        {"/records/0/votes/1", "age_ms", "3001", "votes"},
        {"/records/0/votes/1", "age_ms", "null", "votes"},
        {"/records/0/spec", "vantages", "4", "votes"},
        {"/records/0/members/c/said", "db",
         "{\"role\":\"standby\",\"streaming\":true,\"upstream\":\"a\"}", "votes"},
        {"/records/0/then", "epoch", "2", "epochs"},
        {"/records/0/then", "epoch", "4", "epochs"},
        {"/records/1/members", "c", NULL, "seal"},
        {"/records/1/members/c/said", "sealed", NULL, "seal"},
        {"/records/1/members/c/said", "epoch", "2", "seal"},
        {"/records/1/members/c/said", "set_back", "true", "seal"},
        {"/records/1/sync/seal", "acks", "0", "seal"},
        {"/records/1/members/c/said/db/position", "lsn", "\"0/A00\"", "positions"},
        {"/records/1/own", "floor", "{\"timeline\":1,\"lsn\":\"0/A00\"}", "positions"},
        {"/records/1/then", "member", "\"c\"", "positions"},
        {"/records/1/members/b/said", "sound", NULL, "positions"},
        {"/records/1/members/b/said/db", "system_id", "\"7\"", "timeline"},
        {"/records/1/then", "timeline", "1", "timeline"},
        {"/records/1/then", "state", "\"ACTIVE\"", "epochs"},
        {"/records/1/own", "operation", "\"another\"", "epochs"},
        {"/records/1/spec", "name", "\"items\"", "epochs"},
        {"/records/1/own", "member", "\"z\"", "records"},
        {"/records/2/members/b/said/db", "stamped_epoch", "2", "promoted"},
        {"/records/3/members/b/said", "armed", NULL, "voters"},
        {"/operation", "to", "\"c\"", "epochs"},
        {"/operation", "from", "\"c\"", "epochs"},
        {"/operation", "state", "\"RUNNING\"", "epochs"},
    };
    fail_over(true);
    forge(edits, sizeof(edits) / sizeof(*edits));
}

static void a_switchover_is_proven_by_its_clean_stop(void **state)
{
    static const struct edit edits[] = {
        {"/records/2/members/a/said/db", "clean", NULL, "handover"},
        {"/records/2/members/a/said/db", "writer", "true", "handover"},
        {"/records/2/members/a/said", "epoch", "2", "handover"},
        {"/records/2/members/a/said/db/position", "lsn", "\"0/901\"", "positions"},
    };
    begin_switchover(false);
    hand_over();
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
    says("handover", REPL_HOLDS, "a had stopped cleanly at 0/900");
    forge(edits, sizeof(edits) / sizeof(*edits));
}

/* a has stopped, and b has promoted itself and written on. No controller has recorded that yet. */
static void hand_over_directly(void)
{
    for (int m = 0; m < MEMBERS; m++)
        reports[m].db.has_keeper = true;
    begin_switchover(false);
    claim_switchover();
    assert_true(own.state == REPL_HANDING && own.direct.timeline == 2);
    assert_int_equal(own.direct.voters, repl_bit(A) | repl_bit(C));
    obey(A);
    obey(B);
    reports[A].db.role = REPL_STOPPED;
    reports[A].db.clean = true;
    reports[B].db.role = REPL_PRIMARY;
    reports[B].db.position = (struct repl_position){2, 0xB00};
    reports[B].db.history = (struct repl_history){1, {{1, 0x978}}};
}

static void a_direct_handover_is_proven_by_where_the_heir_left_the_timeline(void **state)
{
    static const struct edit edits[] = {
        {"/records/2/members/a/said/db", "clean", NULL, "handover"},
        {"/records/2/members/a/said/db/position", "lsn", "\"0/979\"", "positions"},
        {"/records/2/members/b/said/db/history/ends/0", "lsn", "\"0/8FF\"", "positions"},
        {"/records/2/members/b/said/db", "history", NULL, "positions"},
        {"/records/2/members/b/said/db/position", "timeline", "3", "positions"},
        {"/records/2/members/b/said", "sound", NULL, "positions"},
        {"/records/2/own", "direct", NULL, "positions"},
        {"/records/2/then/floor", "lsn", "\"0/B00\"", "timeline"},
        {"/records/2/then", "timeline", "3", "timeline"},
        {"/records/2/own", "next", "\"c\"", "timeline"},
    };
    hand_over_directly();
    promote(true);
    assert_true(own.timeline == 2 && own.floor.lsn == 0x978 && !own.direct.timeline);
    assert_int_equal(voters.seal.voters, repl_bit(A) | repl_bit(C));
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
    says("positions", REPL_HOLDS, "b was at 0/978 on timeline 1");
    forge(edits, sizeof(edits) / sizeof(*edits));
}

static void a_direct_handover_that_breaks_ends_by_a_seal_in_the_next_epoch(void **state)
{
    static const struct edit edits[] = {
        {"/records/2/then", "epoch", "3", "epochs"},
        {"/records/2/then", "timeline", "1", "epochs"},
        {"/records/2/then", "state", "\"ACTIVE\"", "epochs"},
        {"/records/3/members/c/said", "sealed", NULL, "seal"},
        {"/records/3/then", "timeline", "2", "timeline"},
    };
    struct gtm_error err = {0};
    hand_over_directly();
    assert_int_equal(repl_apply_command(&world, REPL_ABORT, "ann", &change, &err), GTM_ESTATE);
    reports[B].db.role = REPL_STANDBY; /* it has crashed, and is back */
    step(true);
    assert_true(own.state == REPL_SEALING && own.epoch == 4 && own.timeline == 2);
    obey(B);
    obey(C);
    promote(true);
    assert_true(own.timeline > 2 && own.floor.lsn == 0xB00);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
    forge(edits, sizeof(edits) / sizeof(*edits));
}

static void claim_direct_failover(void)
{
    for (int m = 0; m < MEMBERS; m++) {
        reports[m].db.has_keeper = true;
        reports[m].commit_ms = reports[A].db.followers[m].round_trip_ms = 70;
    }
    lose_primary();
    step(true);
    assert_true(own.next == B && own.direct.timeline == 2 && own.direct.fork.lsn == 0x8FF);
    obey(B);
    obey(C);
}

static void a_backlog_that_is_replayed_by_now_does_not_prevent_a_direct_failover(void **state)
{
    reports[A].db.position.lsn = 0x800;
    reports[A].db.followers[C].replay_lag_ms = 5000;
    claim_direct_failover();
}

static void a_direct_failover_is_proven_also_when_its_heir_writes_already(void **state)
{
    static const struct edit edits[] = {
        {"/records/1/members/b/said", "sound", NULL, "seal"},
        {"/records/1/members/c/said/db/position", "lsn", "\"0/900\"", "positions"},
        {"/records/1/members/b/said/db", "history", NULL, "seal"},
        {"/records/1/own", "next", "\"c\"", "timeline"},
    };
    struct gtm_error err = {0};
    claim_direct_failover();
    assert_int_equal(repl_apply_command(&world, REPL_ABORT, "ann", &change, &err), GTM_ESTATE);
    reports[B].sealed = false;
    reports[B].db.role = REPL_PRIMARY;
    reports[B].db.position = (struct repl_position){2, 0xB00};
    reports[B].db.history = (struct repl_history){1, {{1, 0x8FF}}};
    promote(true);
    assert_true(own.epoch == 3 && own.timeline == 2 && own.floor.lsn == 0x8FF && !own.loss.epoch);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
    forge(edits, sizeof(edits) / sizeof(*edits));
}

static void a_direct_claim_is_void_only_by_a_seal_beyond_its_fork(void **state)
{
    static const struct edit edits[] = {
        {"/records/1/members/b/said", "sealed", NULL, "epochs"},
        {"/records/1/members/b/said/db/position", "lsn", "\"0/8FF\"", "epochs"},
    };
    claim_direct_failover();
    reports[B].db.position.lsn = 0x900;
    step(true);
    assert_true(own.epoch == 4 && own.timeline == 1 && !own.direct.timeline && own.next < 0);
    obey(B);
    obey(C);
    promote(true);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
    forge(edits, sizeof(edits) / sizeof(*edits));
}

static void no_changed_character_passes(void **state)
{
    fail_over(true);
    struct gtm_json *whole = certificate_of(evidence);
    char *text = gtm_json_print(whole, false);
    size_t len = strlen(text);
    for (size_t i = 0; i < len; i += 7) {
        text[i] ^= 1;
        if (strstr(verdict_of(gtm_json_parse(text, len, NULL)), "PROVEN"))
            fail_msg("%.60s", text + i);
        text[i] ^= 1;
    }
    gtm_free(text);
    text = gtm_json_print(whole, true); /* its layout is nothing */
    assert_string_equal(verdict_of(gtm_json_parse(text, strlen(text), NULL)), "PROVEN");
    gtm_free(text);
    gtm_json_free(whole);
}

static void entries_that_are_missing_or_moved_break_the_chain(void **state)
{
    static const char *const orders[] = {"02", "102", "01", "", "0122", "12", "2"};
    fail_over(true);
    struct gtm_json *whole = certificate_of(evidence);
    for (size_t i = 0; i < sizeof(orders) / sizeof(*orders); i++) {
        struct gtm_json *cut = gtm_json_without(gtm_json_copy(whole), "audit");
        struct gtm_json *audit = gtm_json_add_array(cut, "audit");
        for (const char *at = orders[i]; *at; at++) {
            char path[16];
            snprintf(path, sizeof(path), "/audit/%c", *at);
            gtm_json_append(audit, gtm_json_copy(gtm_json_pointer(whole, path)));
        }
        assert_string_equal(verdict_of(cut), "REJECTED");
    }
    gtm_json_free(whole);
}

static void a_step_of_an_older_node_proves_nothing(void **state)
{
    fail_over(false);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PARTLY_PROVEN");
    says("epochs", REPL_UNPROVEN, "older version");
    assert_null(claim_of(result, "positions", REPL_HOLDS));
}

static void force_and_an_accepted_loss_are_said(void **state)
{
    static const struct edit hidden = {"/records/1/then", "loss", NULL, "positions"};
    const struct repl_request request = {
        .machine = &repl_failover, .force = true, .accept_loss = true};
    view.heard_ms[A] = view.heard_ms[C] = NOW_MS - 11000; /* lost, not only slow to report */
    assert_true(repl_begin(&world, &request, &plan, &change));
    commit(true);
    obey(B);
    promote(true);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PARTLY_PROVEN");
    says("votes", REPL_UNPROVEN, "an operator answers");
    says("seal", REPL_UNPROVEN,
         "fencing takes 2 of 2 synchronous standbys, and 1 had disconnected");
    says("fence", REPL_UNPROVEN, "an operator's confirmation");
    forge(&hidden, 1);
}

static void a_setting_that_voids_the_seal_is_said(void **state)
{
    static const struct {
        int member;
        enum repl_defect kind;
        const char *verdict;
    } cases[] = {{A, REPL_DEFECT_COMMIT, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_COMMIT_OVERRIDE, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_SAME_NAME, "PARTLY_PROVEN"},
                 {C, REPL_DEFECT_FSYNC, "PARTLY_PROVEN"},
                 {C, REPL_DEFECT_FLUSH, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_ACKERS, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_QUORUM_LAPSED, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_KILLED_SEEN, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_SHUTDOWN, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_ENGINES, "PARTLY_PROVEN"},
                 {A, REPL_DEFECT_FSYNC, "PROVEN"},
                 {C, REPL_DEFECT_COMMIT, "PROVEN"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        teardown(state);
        setup(state);
        repl_defect_add(&reports[cases[i].member].flaws, cases[i].kind, "secret");
        lose_primary();
        assert_true(
            repl_begin(&world, &(struct repl_request){.machine = &repl_failover}, &plan, &change));
        commit(true);
        reports[A].flaws = (struct repl_defects){0}; /* its agent was restarted */
        obey(B);
        obey(C);
        promote(true);
        assert_string_equal(verdict_of(certificate_of(evidence)), cases[i].verdict);
        char *text = gtm_json_print(gtm_json_get(evidence, "records"), false);
        assert_null(strstr(text, "secret"));
        gtm_free(text);
    }
}

static void the_largest_group_has_all_its_records_and_votes(void **state)
{
    spec.members_count = REPL_MEMBERS_MAX;
    spec.vantages = 2 * sizeof(votes) / sizeof(*votes) - 1;
    for (int m = MEMBERS; m < REPL_MEMBERS_MAX; m++) {
        spec.members[m] = (struct repl_member){.async = true};
        snprintf(spec.members[m].name, REPL_NAME_BYTES, "%063d", m);
        snprintf(spec.members[m].region, REPL_NAME_BYTES, "%063d", m);
        view.reports[m] = &reports[C];
        view.heard_ms[m] = NOW_MS;
    }
    lose_primary();
    for (size_t i = 2; i < sizeof(votes) / sizeof(*votes); i++) {
        votes[view.votes_count++] = votes[0];
        snprintf(votes[i].region, sizeof(votes[i].region), "%063zu", i);
    }
    step(true);
    obey(B);
    obey(C);
    promote(true);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
    char *text = gtm_json_print(evidence, false);
    assert_in_range(strlen(text), 0, REPL_EVIDENCE_BYTES_MAX / 2);
    gtm_free(text);
    assert_int_equal(gtm_json_count(gtm_json_pointer(evidence, "/records/2/members")), 1);
}

static void sorted_keys_are_named_as_the_cause(void **state)
{
    struct gtm_error err = {0};
    fail_over(true);
    struct gtm_json *whole = certificate_of(evidence);
    gtm_json_add_i64(gtm_json_without(gtm_json_get(whole, "evidence"), "v"), "v", 1);
    assert_int_equal(repl_record_verify(whole, &result, &err), GTM_EPARSE);
    assert_non_null(strstr(err.text, "sorted"));
    gtm_json_free(whole);
}

static void a_drill_gives_way_until_it_has_closed_something(void **state)
{
    const struct repl_request word = {.machine = &repl_failover, .force = true, .id = "real"};
    const struct repl_request again = {.machine = &repl_switchover, .drill = true};
    begin_switchover(true);
    assert_false(repl_begin(&world, &again, &plan, &change));
    assert_true(repl_begin(&world, &word, &plan, &change));
    assert_true(change.begins && change.ends_drill && !change.own.practice);
    assert_int_equal(change.own.next, REPL_NOBODY);
    own.practice = false;
    assert_false(repl_begin(&world, &word, &plan, &change));
    own.practice = true;
    claim_switchover();
    assert_false(repl_begin(&world, &word, &plan, &change));
}

static void a_drill_waits_for_no_operator_and_starts_no_cool_down(void **state)
{
    spec.cooldown_ms = 3600000;
    begin_switchover(true);
    claim_switchover();
    lose_primary();
    view.heard_ms[C] = NOW_MS - 5000;
    step(true);
    world.op_heard_ms = NOW_MS - 20000;
    step(true);
    assert_int_equal(op.state, GTM_OPERATION_PARKED);
    view.heard_ms[C] = world.op_heard_ms = NOW_MS;
    obey(B);
    obey(C);
    promote(true);
    assert_false(own.practice);
    assert_int_equal(own.cool_since_ms, 0);
    assert_string_equal(verdict_of(certificate_of(evidence)), "PROVEN");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(slow_commits_justify_an_operators_failover),
        TEST(a_failover_is_proven_by_votes_seals_and_positions),
        TEST(hashes_that_fit_do_not_save_a_failover_without_proof),
        TEST(a_switchover_is_proven_by_its_clean_stop),
        TEST(a_direct_handover_is_proven_by_where_the_heir_left_the_timeline),
        TEST(a_direct_handover_that_breaks_ends_by_a_seal_in_the_next_epoch),
        TEST(a_backlog_that_is_replayed_by_now_does_not_prevent_a_direct_failover),
        TEST(a_direct_failover_is_proven_also_when_its_heir_writes_already),
        TEST(a_direct_claim_is_void_only_by_a_seal_beyond_its_fork),
        TEST(no_changed_character_passes),
        TEST(entries_that_are_missing_or_moved_break_the_chain),
        TEST(a_step_of_an_older_node_proves_nothing),
        TEST(force_and_an_accepted_loss_are_said),
        TEST(a_setting_that_voids_the_seal_is_said),
        TEST(the_largest_group_has_all_its_records_and_votes),
        TEST(sorted_keys_are_named_as_the_cause),
        TEST(a_drill_gives_way_until_it_has_closed_something),
        TEST(a_drill_waits_for_no_operator_and_starts_no_cool_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
