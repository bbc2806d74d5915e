/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems, metrics and orders of a node that is no controller, over a real etcd in which the test
 * plays controllers and agents. The module's clock moves only when the test says so.
 */
#include "gtm/base/paths.h"
#include "gtm/failover/groups/groups_int.h"
#include "replication/core/documents/documents.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/parse.h"
#include "tests/unit/gtm/coord/etcd_real.h"

#include <netinet/in.h>
#include <unistd.h>

#define HAS(text, part) assert_non_null(strstr(text, part))

static struct gtm_clock_fake fake;
static char node_name[] = "n1", node_region[] = "us";
static struct gtm_node node_file = {.name = node_name, .region = node_region};
static struct gtm_in_force in_force = {.node = &node_file};
static struct gtm_publisher *publisher;
static struct gtm_groups *groups;
static struct repl_spec spec;
static struct repl_own own;
static struct repl_sync voters;
static struct repl_report reports[3];
static struct gtm_buf shown;

static void give(const char *key, char *text)
{
    must_put(&nodes[0], key, text);
    gtm_free(text);
}

static void write_all(void)
{
    char key[REPL_KEY_BYTES];
    give("group/g/own", repl_own_print(&spec, &own));
    give("group/g/sync", repl_sync_print(&spec, &voters));
    for (int m = 0; m < 3; m++)
        give(repl_key("g", "member", spec.members[m].name, key),
             repl_report_print(&spec, &reports[m]));
}

static void drop(const char *key)
{
    struct gtm_store_change change = {
        .kind = GTM_STORE_DELETE, .key = key, .expect = GTM_STORE_ANY};
    assert_int_equal(commit(&nodes[0], &change, 1).code, 0);
}

/* A line for each: "critical PrimaryLost group/g: detail | hint". */
static const char *problems(void)
{
    struct gtm_problem_list list;
    gtm_problems_begin(&list, 0);
    gtm_groups_problems(groups, in_force.intent, &list);
    struct gtm_json *all = gtm_problems_end(&list, NULL);
    gtm_buf_clear(&shown);
    for (const struct gtm_json *p = gtm_json_first(all); p; p = gtm_json_next(p))
        gtm_buf_addf(&shown, "%s %s %s: %s | %s\n", gtm_json_str(p, "severity", ""),
                     gtm_json_str(p, "name", ""), gtm_json_str(p, "subject", ""),
                     gtm_json_str(p, "detail", ""), gtm_json_str(p, "hint", ""));
    gtm_json_free(all);
    return shown.len ? shown.data : "";
}

static const char *metrics(void)
{
    struct gtm_metrics m = {0};
    gtm_groups_metrics(groups, &m);
    gtm_buf_fini(&shown);
    shown = m.out;
    return shown.data;
}

static int open_module(void **state)
{
    struct gtm_error err = {0};
    if (setup_one(state) || !server)
        return 0;
    open_all(1);
    gtm_clock_fake_init(&fake);
    fake.mono_ns = gtm_mono_ns(gtm_clock_system());
    in_force.intent = cluster_parse(
        "regions: [{name: us}]\n"
        "rules: [{name: freeze, kind: gate, switch: frozen, allow: off},\n"
        "        {name: hours, kind: gate, switch: open, allow: on, when: planned}]\n"
        "groups: [{name: g, driver: postgresql, mode: synchronous, targets: {rto: 30s},\n"
        "  members: [{name: a, region: us, addresses: 192.0.2.1},\n"
        "            {name: b, region: us, addresses: 192.0.2.2},\n"
        "            {name: c, region: us, addresses: 192.0.2.3}]}]\n");
    const struct gtm__spec_source source = {.intent = in_force.intent,
                                            .group = in_force.intent->groups};
    assert_int_equal(gtm_groups__make_spec(&source, &spec, &err), 0);
    give("group/g/spec", repl_spec_print(&spec));
    publisher = gtm_publisher_new(NULL, NULL);
    groups = gtm_groups_new(&(struct gtm_groups_opts){.loop = loop,
                                                      .clock = &fake.clock,
                                                      .common = &fake.clock,
                                                      .store = nodes[0].store,
                                                      .now = &in_force,
                                                      .publisher = publisher});
    return groups ? 0 : -1;
}

static int close_module(void **state)
{
    gtm_groups_free(groups);
    gtm_publisher_free(publisher);
    gtm_intent_unref(in_force.intent);
    gtm_buf_fini(&shown);
    return teardown(state);
}

/* a is the primary, and all is well. */
static void begin(void)
{
    NEED_ETCD();
    own = (struct repl_own){
        .epoch = 2, .state = REPL_ACTIVE, .next = REPL_NOBODY, .source = REPL_NOBODY};
    voters = (struct repl_sync){.seal = {1, 6}, .database = {1, 6}, .version = 1};
    for (int m = 0; m < 3; m++) {
        reports[m] = (struct repl_report){.level = GTM_LEVEL,
                                          .epoch = 2,
                                          .state = REPL_ACTIVE,
                                          .sound = true,
                                          .db.role = m ? REPL_STANDBY : REPL_PRIMARY};
        reports[0].db.followers[m] = (struct repl_follower){
            .connected = m > 0, .replay_lag_ms = 1500, .replay_lag_bytes = 64};
    }
    reports[0].db.quorum_known = true;
    reports[0].db.quorum = voters.database;
    write_all();
    assert_string_equal(problems(), "");
}

static void a_silent_primary_has_no_lags(void **state)
{
    begin();
    HAS(metrics(), "gtm_group_epoch{group=\"g\"} 2\n");
    HAS(metrics(), "gtm_group_member_active{group=\"g\",member=\"a\",region=\"us\"} 1\n");
    HAS(metrics(), "gtm_group_lag_seconds{group=\"g\",member=\"b\",region=\"us\"} 1.5\n");
    HAS(metrics(), "gtm_group_voters{group=\"g\"} 2\n");
    HAS(metrics(), "gtm_group_target_rto_seconds{group=\"g\"} 30\n");
    fake.mono_ns += UINT64_C(600000000000);
    write_all();
    fake.mono_ns += UINT64_C(4000000000);
    assert_null(strstr(problems(), "AgentSilent"));
    fake.mono_ns += UINT64_C(1001000000);
    HAS(problems(), "warning AgentSilent group/g/a");
    assert_null(strstr(metrics(), "gtm_group_lag_bytes{"));
}

static void voters_that_are_away_or_hang(void **state)
{
    begin();
    reports[0].db.followers[1].connected = false;
    write_all();
    assert_null(strstr(problems(), "WritesWait"));
    reports[0].db.followers[2].flush_lag_ms = 4000;
    write_all();
    assert_null(strstr(problems(), "WritesWait"));
    reports[0].db.followers[2].flush_lag_ms = 9000;
    write_all();
    HAS(problems(), "critical WritesWait group/g: commits on a hang");
    voters.seal = voters.database = reports[0].db.quorum = (struct repl_quorum){0};
    write_all();
    HAS(problems(), "critical GroupUnprotected");
    assert_null(strstr(problems(), "WritesWait"));
}

static void a_move_excuses_missing_standbys_only_briefly(void **state)
{
    begin();
    memcpy(own.operation, "1", sizeof("1"));
    own.since_ms = fake.wall_ms;
    reports[0].db.followers[1].connected = reports[0].db.followers[2].connected = false;
    write_all();
    assert_null(strstr(problems(), "WritesWait"));
    fake.wall_ms += 15000;
    HAS(problems(), "critical WritesWait group/g: commits on a hang");
}

static void an_adoption_pages_only_when_it_is_stuck(void **state)
{
    begin();
    own.epoch = reports[0].epoch = reports[1].epoch = reports[2].epoch = 1;
    own.since_ms = fake.wall_ms;
    voters = (struct repl_sync){.version = 1, .untouched = true};
    reports[0].db.quorum = voters.database;
    reports[0].db.followers[1].connected = reports[0].db.followers[2].connected = false;
    write_all();
    HAS(problems(), "note GroupUnprotected");
    fake.wall_ms += 600000;
    write_all();
    HAS(problems(), "critical GroupUnprotected");
    reports[0].db.followers[1].connected = true;
    write_all();
    HAS(problems(), "note GroupUnprotected");
    reports[1].db.delayed = true;
    write_all();
    HAS(problems(), "critical GroupUnprotected");
    reports[1].db.delayed = false;
    fake.wall_ms += 3600000; /* it never catches up */
    write_all();
    HAS(problems(), "critical GroupUnprotected");
    reports[1].doing = REPL_DO_REBUILD;
    write_all();
    HAS(problems(), "note GroupUnprotected");
    fake.wall_ms += 3600000;
    write_all();
    HAS(problems(), "critical GroupUnprotected");
    reports[1].percent = 1;
    write_all();
    HAS(problems(), "note GroupUnprotected");
    voters = (struct repl_sync){.version = 3}; /* it has had voters, and has lost them */
    write_all();
    HAS(problems(), "critical GroupUnprotected");
}

static void an_adoption_is_no_excuse_once_it_has_voters(void **state)
{
    begin();
    own.epoch = reports[0].epoch = reports[1].epoch = reports[2].epoch = 1;
    own.since_ms = fake.wall_ms;
    voters.version = 2;
    fake.mono_ns += UINT64_C(60000000000);
    fake.wall_ms += 60000;
    reports[1].sound = reports[2].sound = false;
    write_all();
    HAS(problems(), "critical GroupUnprotected group/g: no standby could take over");
}

static void a_lost_primary_and_a_parked_operation(void **state)
{
    static const struct gtm_operation op = {.id = "20260101-000000-abcdef",
                                            .kind = "failover",
                                            .subject = "group/g",
                                            .state = GTM_OPERATION_PARKED,
                                            .why = "c is missed",
                                            .steps_count = 1,
                                            .steps = {{.name = "seal"}}};
    begin();
    reports[0].down_ms = 60000;
    reports[0].db.role = REPL_STOPPED;
    write_all();
    HAS(problems(), "critical PrimaryLost group/g");
    HAS(problems(), "mode");
    memcpy(own.operation, op.id, sizeof(op.id));
    write_all();
    HAS(problems(), "critical GroupUnreadable group/g: operation ");
    give("operation/20260101-000000-abcdef", gtm_operation_print(&op));
    HAS(problems(), "OperationParked group/g: the failover is blocked at step seal: c is missed");
    HAS(metrics(), "gtm_group_operation_in_progress{group=\"g\"} 1\n");
}

static void what_agents_say(void **state)
{
    begin();
    snprintf(reports[1].trouble, REPL_TEXT_BYTES, "100%%s full");
    snprintf(reports[1].advice, REPL_TEXT_BYTES, "no checksums");
    reports[2].tail = (struct repl_tail){.kept_ms = 1, .bytes = 512, .folder = "/tails/1"};
    write_all();
    HAS(problems(), "warning MemberTrouble group/g/b: 100%s full");
    HAS(problems(), "note MemberAdvice group/g/b: no checksums");
    HAS(problems(), "note TailKept group/g/c: this member had written 512 bytes");
    assert_null(strstr(problems(), "could not save"));
    reports[2].tail.missing_bytes = 200;
    write_all();
    HAS(problems(), "does not have, and could not save 200 of them; transactions");
    reports[2].lost_rows =
        (struct repl_lost_rows){.kept_ms = 1, .rows = 5, .sets = 1, .folder = "/tails/1"};
    write_all();
    HAS(problems(), "warning LostRowsKept group/g/c: this member keeps 5 rows");
    assert_null(strstr(problems(), "TailKept"));
    reports[2].lost_rows.unexpected = true;
    write_all();
    HAS(problems(), "critical LostRowsKept group/g/c");
    reports[2].lost_rows.unacknowledged = true;
    write_all();
    HAS(problems(), "note LostRowsKept group/g/c");
    HAS(problems(), "No client was told of these commits");
    repl_defect_add(&reports[1].flaws, REPL_DEFECT_PENDING_RESTART, "port");
    write_all();
    HAS(problems(), "warning RestartPending group/g");
    assert_null(strstr(problems(), "MemberAdvice"));
    repl_defect_add(&reports[1].flaws, REPL_DEFECT_PREPARED, "");
    write_all();
    HAS(problems(), "MemberAdvice");
}

static void a_defect_does_not_end_when_its_agent_falls_silent(void **state)
{
    begin();
    repl_defect_add(&reports[0].flaws, REPL_DEFECT_DAMAGED, "");
    repl_defect_add(&reports[1].flaws, REPL_DEFECT_CLIENTS, "");
    repl_defect_add(&reports[2].flaws, REPL_DEFECT_WEAK_STREAM, "");
    write_all();
    for (int silent = 0; silent < 2; silent++) {
        HAS(problems(), "critical DataFilesDamaged group/g/a");
        HAS(problems(), "warning StandbyRefusesClients group/g/b");
        HAS(problems(), "warning ReplicationProtection group/g/c");
        fake.mono_ns += UINT64_C(60000000000);
    }
}

static void a_delayed_member_that_is_of_no_use_is_a_warning(void **state)
{
    struct repl_database *late = &reports[2].db;
    begin();
    late->delay = (struct repl_delay){.able = true, .applied = true, .set.ms = 3600000};
    repl_defect_add(&reports[0].flaws, REPL_DEFECT_WAL_NOT_KEPT, "pg-c (9 MB behind)");
    write_all();
    assert_null(strstr(problems(), "UndoUnavailable"));
    repl_defect_add(&reports[0].flaws, REPL_DEFECT_WAL_NOT_KEPT, "c (9 MB behind)");
    write_all();
    HAS(problems(), "warning UndoUnavailable group/g/c: this delayed member receives no WAL");
    late->wal_gone = true;
    write_all();
    HAS(problems(), "warning UndoUnavailable group/g/c: no transaction can be undone now: the "
                    "primary no longer has the WAL");
    late->role = REPL_STOPPED;
    write_all();
    HAS(problems(), "warning UndoUnavailable group/g/c: no transaction can be undone now: c is "
                    "not a running standby");
}

static void a_store_that_is_behind_or_damaged(void **state)
{
    begin();
    reports[1].epoch = 3;
    write_all();
    HAS(problems(), "critical GroupStoreBehind group/g: nothing fails over");
    HAS(problems(), "because the agent of b");
    must_put(&nodes[0], "group/g/member/b", "{}");
    HAS(problems(), "warning GroupUnreadable group/g: group/g/member/b");
    drop("group/g/own");
    HAS(problems(), "critical GroupUnreadable");
    drop("group/g/sync");
    drop("group/g/member/a");
    drop("group/g/member/c");
    HAS(problems(), "warning GroupNotFounded");
    HAS(problems(), "no agent reports");
}

static void orders_and_gates(void **state)
{
    struct gtm_error err = {0};
    struct gtm_executor_inputs orders;
    struct gtm_group_now now;
    begin();
    gtm_groups__read_inputs(groups, &orders);
    assert_true(orders.votes && !orders.paused && !orders.forbidden[0] && !orders.orders_head);
    assert_int_equal(gtm_groups_read_now(groups, "g", true, NULL, &now, &err), 0);
    HAS(now.world.forbidden, "rule hours");
    give("override/switch/frozen",
         gtm_order_print(&(struct gtm_order){.kind = GTM_ORDER_SWITCH, .on = GTM_SWITCH_ON}));
    give("override/node/n1", gtm_order_print(&(struct gtm_order){.admin = GTM_ADMIN_DRAIN}));
    give("override/automation", gtm_order_print(&(struct gtm_order){.kind = GTM_ORDER_PAUSE,
                                                                    .until_ms = fake.wall_ms + 1}));
    int64_t head = must_put(&nodes[0], GTM_ORDERS_HEAD, "{}");
    gtm_groups__read_inputs(groups, &orders);
    assert_true(!orders.votes && orders.paused && orders.orders_head == head);
    HAS(orders.forbidden, "gtmctl rule switch frozen off");
    fake.wall_ms++;
    assert_int_equal(gtm_groups_read_now(groups, "g", true, "hours,freeze", &now, &err), 0);
    assert_true(!now.world.forbidden[0] && !now.world.paused && now.orders_head == head);
    assert_int_equal(gtm_groups_read_now(groups, "g", true, "hour", &now, &err), GTM_EINVAL);
    assert_int_equal(gtm_groups_read_now(groups, "h", true, NULL, &now, &err), GTM_ENOTFOUND);
}

static struct repl_limits limits_of(bool practice)
{
    static const struct gtm_limits one = {
        .count = 1, .rules = {{.name = "few", .kind = GTM_RULE_GROUPS_MOVING, .max = 1}}};
    const struct gtm_limits_source source = {&one, nodes[0].store, groups->table};
    struct repl_world world = {0};
    struct repl_limits found = {0};
    gtm_limits_set_gate(&source, &world);
    world.limits(world.limits_ctx, &(struct repl_view){.own = &repl_own_none},
                 &(struct repl_request){.machine = &repl_switchover, .drill = practice}, &found);
    return found;
}

static void what_counts_as_a_group_that_moves(void **state)
{
    begin();
    assert_true(limits_of(false).counted && !limits_of(false).result);
    must_put(&nodes[0], GTM_MOVES_HEAD, "{\"group\":\"g\"}"); /* heard before its group */
    assert_true(limits_of(false).waits);
    snprintf(own.operation, sizeof(own.operation), "other");
    own.practice = true;
    write_all();
    assert_true(!limits_of(false).result && limits_of(true).waits);
    own.practice = false;
    write_all();
    HAS(limits_of(false).text, "rule few: database clusters that move 1 → 2");
    own.promotions = 1; /* ACTIVE again: it is only verified */
    write_all();
    assert_false(limits_of(false).result);
    own.state = REPL_PROMOTING;
    own.parked = true;
    write_all();
    assert_false(limits_of(false).result);
}

static void of_two_moves_that_saw_the_same_free_place_one_fails(void **state)
{
    static const struct repl_change counted = {.counted = true};
    struct repl_group group;
    struct outcome both[2] = {0};
    begin();
    assert_int_equal(repl_table_get(groups->table, "g", &group, NULL), 0);
    const struct gtm_group_write write = {.group = &group, .change = &counted};
    for (int i = 0; i < 2; i++)
        assert_int_equal(gtm_group_commit(nodes[0].store, &write, done, &both[i]), 0);
    WAIT(both[0].calls && both[1].calls);
    assert_int_equal(both[0].code + both[1].code, GTM_ECONFLICT);
}

static void what_would_stop_a_failover(void **state)
{
    begin();
    struct repl_risks *risks = &reports[1].risks;
    repl_risk_add(risks, REPL_RISK_SECRET_KEY, "", "secret_key /k: Permission denied", 0);
    repl_risk_add(risks, REPL_RISK_CERTIFICATE, "/agent.pem", "", 1000);
    repl_risk_add(risks, REPL_RISK_DB_CERTIFICATE, "/server.pem", "", 1000);
    repl_risk_add(risks, REPL_RISK_MEMBER_PATH, "c", "Connection timed out", 0);
    write_all();
    HAS(problems(), "Permission denied | correct the owner or mode");
    HAS(problems(), "critical CertificateExpiresSoon group/g/b: the certificate of the agent of b");
    HAS(problems(), "warning CertificateExpiresSoon group/g/b: the certificate of database server");
    HAS(problems(), "warning MemberUnreachable group/g/b: b could not replicate from c");
    reports[2].db.role = REPL_STOPPED;
    write_all();
    assert_null(strstr(problems(), "MemberUnreachable"));
}

/* The next epoch. more: further fields of its lineage. Returns what is said of PrimaryAway. */
static const char *move_to(int member, const char *more)
{
    char key[REPL_KEY_BYTES];
    own.member = own.named = member;
    snprintf(key, sizeof(key), "group/g/lineage/%d", (int)++own.epoch);
    give(key,
         gtm_asprintf("{\"v\":1,\"member\":\"%s\",\"since_ms\":%lld%s}", spec.members[member].name,
                      (long long)gtm_wall_ms(&fake.clock) - 60000, more));
    write_all();
    return strstr(problems(), "PrimaryAway");
}

static void a_primary_away_from_home(void **state)
{
    static const char switchover[] = ",\"chosen\":true";
    const struct gtm_audit_entry by = {.who = "alice", .role = "operator"};
    struct gtm_error err = {0};
    begin();
    snprintf(spec.members[1].region, REPL_NAME_BYTES, "eu");
    snprintf(spec.members[2].region, REPL_NAME_BYTES, "eu");
    give("group/g/spec", repl_spec_print(&spec));
    assert_null(move_to(0, ""));
    HAS(move_to(1, ""), "gtmctl failback run g;");
    reports[1].db.followers[0] = (struct repl_follower){.connected = true, .replay_lag_ms = 6000};
    HAS(move_to(1, ""), "back once that member has caught up: gtmctl");
    reports[1].db.followers[0].replay_lag_ms = 0;
    HAS(move_to(1, ""), "back: gtmctl failback run g;");
    HAS(move_to(1, switchover), "gtmctl failback run g;"); /* one that was aborted */
    HAS(move_to(2, switchover), "gtmctl switchover run g --to a;");
    assert_null(move_to(0, ""));
    assert_null(move_to(1, switchover));
    assert_null(move_to(2, ""));
    HAS(move_to(0, ",\"chosen\":true,\"parent\":\"plan\""), "away from its home region eu");
    assert_int_equal(gtm_groups_accept_home(groups, "", &by, NULL, NULL, &err), GTM_ENOTFOUND);
    assert_int_equal(gtm_groups_accept_home(groups, "g", &by, NULL, NULL, &err), GTM_OK);
    WAIT(!strstr(problems(), "PrimaryAway"));
    HAS(move_to(1, ""), "away from its home region us");
    snprintf(spec.members[2].region, REPL_NAME_BYTES, "ap");
    give("group/g/spec", repl_spec_print(&spec));
    assert_non_null(move_to(2, ""));
    HAS(move_to(1, switchover), "away from its home region us"); /* a failback of the second move */
}

static void a_standby_behind_the_log_voters_wal_protects_nothing(void **state)
{
    begin();
    spec.members[2].log = true;
    give("group/g/spec", repl_spec_print(&spec));
    voters.seal = voters.database = reports[0].db.quorum = (struct repl_quorum){1, 4};
    reports[1].db.position = (struct repl_position){1, 999};
    reports[2].db.log.from_lsn = 1000;
    fake.wall_ms += 60000; /* standbys have had time to find the primary */
    write_all();
    HAS(problems(), "does not go back far enough for b");
    reports[1].db.position.lsn++;
    write_all();
    assert_null(strstr(problems(), "GroupUnprotected"));
    spec.members[2].log = false;
    give("group/g/spec", repl_spec_print(&spec));
}

static void maintenance_of_one_standby_does_not_excuse_the_other(void **state)
{
    begin();
    fake.mono_ns += UINT64_C(600000000000);
    fake.wall_ms += 600000;
    reports[1].sound = reports[2].sound = false;
    own.resting = 2;
    write_all();
    HAS(problems(), "critical GroupUnprotected group/g: no standby could take over");
    own.resting = 6;
    write_all();
    HAS(problems(), "note GroupUnprotected group/g: no standby could take over");
}

static void a_node_without_a_vote_tries_a_tls_member_at_once(void **state)
{
    char url[REPL_URL_BYTES];
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    begin();
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_false(bind(fd, (void *)&at, sizeof(at)) || listen(fd, 4) ||
                 getsockname(fd, (void *)&at, &(socklen_t){sizeof(at)}));
    for (int m = 0; m < 3; m++) {
        snprintf(spec.members[m].address, sizeof(spec.members[m].address), "127.0.0.1");
        spec.members[m].port = ntohs(at.sin_port);
        reports[m].flaws.tls = true;
    }
    give("group/g/spec", repl_spec_print(&spec));
    write_all();
    gtm_groups__try_paths(groups);
    snprintf(url, sizeof(url), "tcp://127.0.0.1:%u", spec.members[0].port);
    WAIT(gtm_paths_get(groups->paths, url)->works);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_primary_has_no_lags),
        cmocka_unit_test(voters_that_are_away_or_hang),
        cmocka_unit_test(a_move_excuses_missing_standbys_only_briefly),
        cmocka_unit_test(a_standby_behind_the_log_voters_wal_protects_nothing),
        cmocka_unit_test(maintenance_of_one_standby_does_not_excuse_the_other),
        cmocka_unit_test(an_adoption_pages_only_when_it_is_stuck),
        cmocka_unit_test(an_adoption_is_no_excuse_once_it_has_voters),
        cmocka_unit_test(a_lost_primary_and_a_parked_operation),
        cmocka_unit_test(what_agents_say),
        cmocka_unit_test(a_defect_does_not_end_when_its_agent_falls_silent),
        cmocka_unit_test(a_delayed_member_that_is_of_no_use_is_a_warning),
        cmocka_unit_test(what_would_stop_a_failover),
        cmocka_unit_test(a_store_that_is_behind_or_damaged),
        cmocka_unit_test(orders_and_gates),
        cmocka_unit_test(what_counts_as_a_group_that_moves),
        cmocka_unit_test(of_two_moves_that_saw_the_same_free_place_one_fails),
        cmocka_unit_test(a_primary_away_from_home),
        cmocka_unit_test(a_node_without_a_vote_tries_a_tls_member_at_once),
    };
    return cmocka_run_group_tests(tests, open_module, close_module);
}
