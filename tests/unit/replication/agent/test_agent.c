/* SPDX-License-Identifier: Apache-2.0
 *
 * Agents over a real etcd, with a driver that is played: a primary whose looks and checkpoints hang
 * when the test says so. The test is the controller, and reads through a table of its own.
 */
#include "tests/unit/gtm/coord/etcd_real.h"

#include "gtm/base/mem.h"
#include "replication/agent/agent_int.h"
#include "replication/core/documents/documents.h"
#include "replication/store/table.h"

#include <sys/stat.h>
#include <unistd.h>

#define SPEC(members) "{\"v\":1,\"name\":\"g\",\"acks\":1,\"members\":[" members "]}"
#define A             "{\"name\":\"a\",\"region\":\"us\"}"
#define B             "{\"name\":\"b\",\"region\":\"eu\"}"

struct host {
    struct repl_driver driver;
    int64_t stamp;
    atomic_bool hang, hangs, leads, has_password;
    atomic_int looks, checkpoints;
    struct gtm_node *node;
    struct repl_agent *agent;
};
static struct host hosts[NODES];
static struct repl_table *table;
static uint32_t resting;
static bool mistaken; /* a report had `a` follow itself */

static void look(struct repl_driver *driver, const struct repl_call *call,
                 struct repl_database *ret, struct repl_findings *ret_findings)
{
    struct host *host = (struct host *)driver;
    for (; host->hang && !*call->cancel; usleep(2000))
        host->hangs = true;
    host->looks++;
    host->leads = call->leads;
    host->has_password = call->password && strlen(call->password) == 64;
    *ret = (struct repl_database){.role = REPL_PRIMARY,
                                  .system_id = 7,
                                  .position = {1, 100},
                                  .writer = true,
                                  .braked = true,
                                  .set_up = true,
                                  .upstream = REPL_NOBODY,
                                  .stamped_epoch = host->stamp};
    ret->followers[!call->me].connected = true;
}

static int act(struct repl_driver *driver, const struct repl_call *call,
               const struct repl_action *action, struct gtm_error *err)
{
    if (action->kind == REPL_DO_STAMP) {
        ((struct host *)driver)->stamp = action->epoch;
        return 0;
    }
    if (action->kind == REPL_DO_RELEASE)
        return 0;
    ((struct host *)driver)->checkpoints += action->kind == REPL_DO_CHECKPOINT;
    *call->percent = 40;
    while (!*call->cancel)
        usleep(2000);
    return gtm_error_set(err, GTM_ESTATE, "broken off");
}

static void close_driver(struct repl_driver *driver)
{
}

static struct repl_driver *open_driver(const struct repl_driver_opts *opts)
{
    static const struct repl_driver_ops ops = {look, act, close_driver};
    struct repl_driver *driver = &hosts[opts->data[1] - '0'].driver;
    driver->ops = &ops;
    return driver;
}

static const char *path_of(int h, const char *name)
{
    static char path[256];
    snprintf(path, sizeof(path), "%s/%s", nodes[h].dir, name);
    return path;
}

static void fill(int h, const char *name, char with)
{
    char text[64];
    memset(text, with, sizeof(text));
    assert_int_equal(
        gtm_fs_write_quick(path_of(h, name), text, sizeof(text), 0600, &(struct gtm_error){0}), 0);
}

static void end(int h)
{
    assert_true(repl_agent_free(hosts[h].agent));
    gtm_node_free(hosts[h].node);
    memset(&hosts[h], 0, sizeof(hosts[h]));
}

static void start(int h, const char *name, const char *member)
{
    struct gtm_diags diags = {0};
    char *text = gtm_asprintf("node: {name: %s, region: us}\nroles: [agent]\ndata_dir: .\n"
                              "etcd: {endpoints: ['%s']}\nsecret_key: {file: key}\n"
                              "agent: {members: [{group: g, member: %s, data: /%d}]}\n",
                              name, etcd_server_url(server, 0), member, h);
    end(h);
    hosts[h].node = gtm_node_parse(path_of(h, "db.yaml"), text, strlen(text), &diags);
    assert_non_null(hosts[h].node);
    hosts[h].agent = repl_agent_new(&(struct repl_agent_opts){.loop = loop,
                                                              .clock = gtm_clock_system(),
                                                              .node = hosts[h].node,
                                                              .open_driver = open_driver},
                                    &(struct gtm_error){0});
    assert_non_null(hosts[h].agent);
    gtm_diags_fini(&diags);
    gtm_free(text);
}

static bool says(int h, const char *words)
{
    struct gtm_buf status = {0};
    repl_agent_status(hosts[h].agent, &status);
    bool does = strstr(status.data, words);
    gtm_buf_fini(&status);
    return does;
}

static const struct repl_report *report(void)
{
    static const struct repl_report none;
    struct repl_group g;
    assert_int_equal(repl_table_get(table, "g", &g, NULL), 0);
    const struct repl_report *fresh =
        repl_fresh_report(&g.view, repl_member_find(g.view.spec, "a"));
    return fresh ? fresh : &none;
}

static void on_changed(void *ctx, const char *name)
{
    struct repl_group g;
    if (repl_table_get(table, name, &g, NULL) == 0)
        mistaken |= report()->db.followers[repl_member_find(g.view.spec, "a")].connected;
}

/* With an operation `a` is to make a checkpoint. */
static void order(int64_t epoch, const char *operation)
{
    static struct repl_change change = {.has_own = true, .has_sync = true, .sync.untouched = true};
    struct repl_group g;
    struct repl_writes writes;
    change.own = (struct repl_own){.epoch = epoch,
                                   .state = REPL_ACTIVE,
                                   .next = operation[0] ? 1 : REPL_NOBODY,
                                   .source = REPL_NOBODY,
                                   .resting = resting,
                                   .system_id = 7,
                                   .timeline = 1};
    snprintf(change.own.operation, sizeof(change.own.operation), "%s", operation);
    assert_int_equal(repl_table_get(table, "g", &g, NULL), 0);
    assert_int_equal(repl_writes_init(&g, &change, &writes), 0);
    assert_int_equal(commit(nodes, writes.changes, writes.count).code, 0);
    assert_int_equal(commit(nodes, writes.changes, writes.count).code, GTM_ECONFLICT);
    repl_writes_fini(&writes);
}

static void found(void)
{
    NEED_ETCD();
    open_all(1);
    table = repl_table_new(
        &(struct repl_table_opts){.loop = loop, .store = nodes->store, .changed = on_changed});
    must_put(nodes, "group/g/spec", SPEC(A "," B));
    order(1, "");
    fill(1, "key", 'a');
    start(1, "db-1", "a");
    WAIT(report()->epoch == 1 && hosts[1].leads && hosts[1].has_password);
}

static int end_all(void **state)
{
    end(1);
    end(2);
    repl_table_free(table);
    table = NULL;
    unsetenv(AGENT__HANDOVER_VARIABLE);
    return teardown(state);
}

static void it_reports_while_its_driver_hangs(void **state)
{
    found();
    order(1, "one");
    WAIT(report()->doing == REPL_DO_CHECKPOINT && report()->percent == 40);
    hosts[1].hang = true;
    order(1, "");
    WAIT(hosts[1].hangs);
    must_put(nodes, "group/g/spec", SPEC(B "," A));
    WAIT(strstr(report()->trouble, "does not return"));
    assert_true(report()->db.role == REPL_UNKNOWN && report()->epoch == 1);
    hosts[1].hang = false;
    WAIT(report()->db.role == REPL_PRIMARY);
    assert_false(mistaken || report()->db.followers[1].connected);

    must_put(nodes, "group/g/spec", SPEC(B));
    WAIT(says(1, "group/g/own: member: names a member"));
}

static void it_does_nothing_without_its_memory(void **state)
{
    found();
    fill(1, "g@a.json", 0);
    start(1, "db-1", "a");
    WAIT(strstr(report()->trouble, "state file is damaged"));
    assert_int_equal(hosts[1].looks, 0);
    assert_int_equal(unlink(path_of(1, "g@a.json")), 0);
    WAIT(report()->epoch == 1);

    assert_int_equal(unlink(path_of(1, "g@a.json")), 0);
    assert_int_equal(mkdir(path_of(1, "g@a.json"), 0700), 0);
    order(2, "two");
    WAIT(strstr(report()->trouble, "let it write there"));
    assert_true(report()->epoch == 1 && !hosts[1].leads && !hosts[1].checkpoints);
    assert_int_equal(rmdir(path_of(1, "g@a.json")), 0);
    WAIT(hosts[1].checkpoints); /* which the end breaks off */
}

static void a_member_has_one_agent(void **state)
{
    static const char *const newcomers[][3] = {
        {"db-2", "c", "no such member, only a and b"},
        {"db-2", "b", "in region eu and this node in us"},
        {"db-1", "a", "on node db-1, has this member"},
    };
    found();
    for (size_t i = 0; i < 3; i++) {
        start(2, newcomers[i][0], newcomers[i][1]);
        WAIT(says(2, newcomers[i][2]));
        assert_int_equal(hosts[2].looks, 0);
    }
    end(1);
    must_put(nodes, "group/g/x", "1"); /* its last report has landed */
    start(2, "db-2", "a");
    WAIT(says(2, "give this node its name"));
    fill(2, "key", 'b');
    start(2, "db-1", "a");
    WAIT(strstr(report()->trouble, "the same secret_key"));
    assert_false(hosts[2].has_password);
    fill(2, "key", 'a');
    start(1, "db-1", "a");
    WAIT(hosts[2].has_password && says(1, "has this member"));
    assert_int_equal(hosts[1].looks, 0);
}

static const struct gtm_store_ops *real_ops;
static gtm_store_done_fn *withheld;

static void unheard(void *arg, const struct gtm_store_result *result)
{
}

static int commit_password_unanswered(struct gtm_store *store,
                                      const struct gtm_store_change *changes, size_t count,
                                      gtm_store_done_fn *answer, void *arg)
{
    if (strcmp(changes->key, "group/g/secret") != 0)
        return real_ops->commit(store, changes, count, answer, arg);
    withheld = answer;
    return real_ops->commit(store, changes, count, unheard, arg);
}

static void a_late_failure_to_store_the_password_is_no_trouble(void **state)
{
    static struct gtm_store_ops ops;
    const struct gtm_store_change drop = {
        .kind = GTM_STORE_DELETE, .key = "group/g/secret", .expect = GTM_STORE_ANY};
    found();
    struct agent__member *m = hosts[1].agent->members;
    real_ops = m->agent->store->ops;
    ops = *real_ops;
    ops.commit = commit_password_unanswered;
    m->agent->store->ops = &ops;
    assert_int_equal(commit(nodes, &drop, 1).code, 0);
    WAIT(withheld && m->password.text[0]);
    withheld(m, &(struct gtm_store_result){.code = GTM_ETIMEOUT, .err = &(struct gtm_error){0}});
    m->agent->store->ops = real_ops;
    order(2, "");
    WAIT(report()->epoch == 2);
    assert_string_equal(report()->trouble, "");
}

/* As deploy/database-stop asks. */
static bool is_granted(const char *file, const char *word, const struct agent__request *request)
{
    char answer[8] = "";
    uint64_t before_ms = request->since_ms;
    assert_int_equal(
        gtm_fs_write_quick(path_of(1, file), word, strlen(word), 0600, &(struct gtm_error){0}), 0);
    WAIT(request->since_ms != before_ms && request->answered);
    FILE *in = fopen(path_of(1, file), "re");
    assert_non_null(fgets(answer, sizeof(answer), in));
    fclose(in);
    return strcmp(answer, "go\n") == 0;
}

static struct agent__member *found_under_systemd(void)
{
    found();
    setenv(AGENT__HANDOVER_VARIABLE, path_of(1, "agent.service"), 1);
    assert_true(agent__systemd_start(hosts[1].agent));
    return hosts[1].agent->members;
}

static void a_released_primary_needs_no_agent_when_etcd_is_gone_too(void **state)
{
    const struct gtm_store_change drop = {
        .kind = GTM_STORE_DELETE, .key = "group/g/spec", .expect = GTM_STORE_ANY};
    struct agent__member *m = found_under_systemd();
    assert_int_equal(commit(nodes, &drop, 1).code, 0);
    WAIT(m->released && !m->busy);
    etcd_server_kill(server, 0);
    WAIT(!m->gone_ms);
    assert_true(is_granted("agent.service", "remove\n", &m->agent->request));
}

static void an_agent_without_etcd_knows_by_its_memory_whether_it_is_needed(void **state)
{
    found_under_systemd();
    etcd_server_kill(server, 0);
    start(1, "db-1", "b");
    assert_true(is_granted("agent.service", "remove\n", &hosts[1].agent->request));
    start(1, "db-1", "a");
    assert_false(is_granted("agent.service", "remove\n", &hosts[1].agent->request));
}

static void maintenance_takes_the_place_of_a_stop_by_systemd(void **state)
{
    struct agent__member *m = found_under_systemd();
    snprintf(m->unit.name, sizeof(m->unit.name), "db.service");
    assert_true(is_granted("db.service", "stop\n", &m->unit.request));
    WAIT(report()->stopping);
    resting = 1;
    order(1, "");
    resting = 0;
    WAIT(!report()->stopping);
}

/* An operator is told to delete the keys of a damaged group. */
static void no_memory_is_not_taken_for_damage(void **state)
{
    struct repl_group g;
    found();
    struct repl_table *unread =
        repl_table_new(&(struct repl_table_opts){.loop = loop, .store = nodes->store});
    assert_non_null(unread);
    end(1); /* its threads would take the failures too */
    gtm_mem_fail_at(1, true);
    int rc = repl_table_get(unread, "g", &g, NULL);
    gtm_mem_fail_at(0, false);
    assert_int_equal(rc, GTM_ENOMEM);
    assert_int_equal(repl_table_get(unread, "g", &g, NULL), GTM_OK);
    repl_table_free(unread);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_reports_while_its_driver_hangs, setup_one, end_all),
        cmocka_unit_test_setup_teardown(it_does_nothing_without_its_memory, setup_one, end_all),
        cmocka_unit_test_setup_teardown(a_member_has_one_agent, setup_one, end_all),
        cmocka_unit_test_setup_teardown(no_memory_is_not_taken_for_damage, setup_one, end_all),
        cmocka_unit_test_setup_teardown(a_late_failure_to_store_the_password_is_no_trouble,
                                        setup_one, end_all),
        cmocka_unit_test_setup_teardown(a_released_primary_needs_no_agent_when_etcd_is_gone_too,
                                        setup_one, end_all),
        cmocka_unit_test_setup_teardown(
            an_agent_without_etcd_knows_by_its_memory_whether_it_is_needed, setup_one, end_all),
        cmocka_unit_test_setup_teardown(maintenance_takes_the_place_of_a_stop_by_systemd, setup_one,
                                        end_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
