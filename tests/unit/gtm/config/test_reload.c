/* SPDX-License-Identifier: Apache-2.0
 *
 * Loading without a daemon: what its owner is called for and in which order, what `accept` refuses,
 * and that nothing begins while the node does not serve. Whole nodes:
 * tests/e2e/config/test_reload.py.
 */
#include "gtm/config/config.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_file.h"
#include "tests/support/deadline.h"
#include "tests/support/temp_dir.h"
#include "tests/support/unit.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define DEADLINE_MS 60000
#define NODE                                            \
    "node: {name: n1, region: here}\ndata_dir: state\n" \
    "cluster_file: cluster.yaml\ngeo: {databases: []}\n"
#define CLUSTER "regions: [{name: here}]\nzones: [{name: example.com, file: example.com.zone}]\n"
#define ZONE                                                                \
    "$TTL 60\n@ SOA ns1.example.com. a.example.com. %u 3600 600 86400 60\n" \
    "@ NS ns1.example.com.\nns1 A 192.0.2.1\n"

struct gtm_reload_beside {
    struct world *world;
};

struct world {
    char dir[TEST_TEMP_DIR_BYTES], *node_path;
    struct gtm_loop *loop;
    struct gtm_store *store;
    struct gtm_faults *faults;
    struct gtm_reload_parts parts;
    struct gtm_in_force now;
    struct gtm_cookie_secrets cookies;
    struct gtm_reload *reload;
    bool serves, refuses;
    int beside; /* those that were read and not dropped yet */
    char steps[512];
    const char *until; /* the loop ends with this step */
};

/* --- an owner that only notes what it is called for --- */

static void step(struct world *w, const char *word)
{
    size_t len = strlen(w->steps);
    snprintf(w->steps + len, sizeof(w->steps) - len, "%s%s", len ? " " : "", word);
    if (w->until && strcmp(w->until, word) == 0)
        gtm_loop_stop(w->loop);
}

static bool serves(void *ctx)
{
    const struct world *w = ctx;
    return w->serves;
}

static void begins(void *ctx)
{
    step(ctx, "begins");
}

/* Helper thread. */
static struct gtm_reload_beside *accept_node(void *ctx, const struct gtm_node *node,
                                             struct gtm_diags *refused)
{
    struct world *w = ctx;
    struct gtm_reload_beside *beside = gtm_calloc(1, sizeof(*beside));
    beside->world = w;
    w->beside++;
    if (w->refuses)
        gtm_diags_add(refused, GTM_SEV_ERROR, node->path, 3, 1, "a certificate is wrong");
    return beside;
}

static void use(void *ctx, struct gtm_reload_beside *beside, bool node_read)
{
    assert_int_equal(beside != NULL, node_read);
    step(ctx, node_read ? "use-node" : "use");
}

static void installed(void *ctx, enum gtm_reload_news news)
{
    step(ctx, news == GTM_RELOAD_NEWS_ALL ? "installed" : "zones");
}

static void ended(void *ctx, const struct gtm_reload_end *end)
{
    struct world *w = ctx;
    assert_true(!end->code || end->findings->errors > 0);
    if (end->first)
        w->serves = !end->code;
    step(w, end->code ? "failed" : end->first ? "first" : "ended");
}

static void told(void *ctx)
{
    step(ctx, "told");
}

static void drop(struct gtm_reload_beside *beside)
{
    if (beside)
        beside->world->beside--;
    gtm_free(beside);
}

static const struct gtm_reload_calls calls = {serves, begins, accept_node, use,  installed,
                                              ended,  told,   drop,        NULL, NULL};

/* --- a node's files, and the parts below --- */

static void write_file(const struct world *w, const char *name, const char *text)
{
    char path[TEST_TEMP_DIR_BYTES + 32];
    snprintf(path, sizeof(path), "%s/%s", w->dir, name);
    test_write_file(path, text);
}

static void write_zone(const struct world *w, unsigned serial)
{
    char text[256];
    snprintf(text, sizeof(text), ZONE, serial);
    write_file(w, "example.com.zone", text);
}

static int on_flip(void *ctx, const struct gtm_states *states, const struct gtm_touched *touched)
{
    return 0;
}

static void on_view(void *ctx, struct dns_view *view)
{
    dns_view_unref(view);
}

static void make_parts(struct world *w)
{
    struct gtm_error damage = {0}, err = {0};
    struct gtm_reload_parts *parts = &w->parts;
    assert_int_equal(gtm_store_file_open(w->loop, w->now.node->data_dir, &w->store, &damage, &err),
                     0);
    parts->events = gtm_events_new(gtm_clock_system());
    parts->publisher = gtm_publisher_new(on_view, w);
    parts->copies = gtm_copies_new();
    parts->state = gtm_state_new_alone(&(struct gtm_state_opts){
        .loop = w->loop, .store = w->store, .events = parts->events, .flip = on_flip, .ctx = w});
    assert_true(parts->events && parts->publisher && parts->copies && parts->state);
    assert_int_equal(gtm_state_restore(parts->state), 0);
}

static int set_up(void **state)
{
    static struct world world;
    struct world *w = &world;
    struct gtm_diags diags = {0};
    world = (struct world){.serves = false};
    *state = w;
    gtm_log_set_sink(test_drop_line, NULL);
    if (test_temp_dir_make("reload", w->dir))
        return -1;
    write_file(w, "node.yaml", NODE);
    write_file(w, "cluster.yaml", CLUSTER);
    write_zone(w, 1);
    w->node_path = gtm_fs_join(w->dir, "node.yaml");
    w->loop = gtm_loop_new();
    w->faults = gtm_faults_new(gtm_clock_system());
    w->now.node = gtm_node_load(w->node_path, &diags);
    w->now.intent =
        w->now.node ? gtm_intent_source_load(w->now.node, NULL, NULL, true, &diags) : NULL;
    gtm_diags_print(&diags, stderr);
    gtm_diags_fini(&diags);
    if (!w->now.intent)
        return -1;
    w->reload = gtm_reload_new(&(struct gtm_reload_opts){.loop = w->loop,
                                                         .clock = gtm_clock_system(),
                                                         .faults = w->faults,
                                                         .now = &w->now,
                                                         .cookies = &w->cookies,
                                                         .node_path = w->node_path,
                                                         .calls = &calls,
                                                         .ctx = w});
    make_parts(w);
    return w->reload ? 0 : -1;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    gtm_store_close(w->store);
    gtm_reload_free(w->reload);
    assert_int_equal(w->beside, 0);
    gtm_state_free(w->parts.state);
    gtm_publisher_free(w->parts.publisher);
    gtm_events_free(w->parts.events);
    gtm_faults_free(w->faults);
    gtm_loop_free(w->loop);
    gtm_compiled_unref(w->now.compiled);
    gtm_copies_free(w->parts.copies);
    gtm_settings_unref(w->now.settings);
    gtm_intent_unref(w->now.intent);
    gtm_node_free(w->now.node);
    gtm_free(w->node_path);
    return test_temp_dir_remove(w->dir);
}

static void too_late(void *arg)
{
    fail_deadline("nothing came of it in time");
}

/* Runs until this step has come; the steps since the last time. */
static void assert_steps(struct world *w, const char *until, const char *want)
{
    struct gtm_timer *deadline = gtm_timer_new(w->loop, too_late, w);
    gtm_timer_start(deadline, DEADLINE_MS);
    w->until = until;
    assert_int_equal(gtm_loop_run(w->loop), 0);
    gtm_timer_free(deadline);
    assert_string_equal(w->steps, want);
    w->steps[0] = '\0';
}

static void start(struct world *w)
{
    gtm_reload_first(w->reload, &w->parts);
    assert_steps(w, "told", "use installed first told");
    assert_non_null(w->now.compiled);
}

static void on_done(void *arg, const struct gtm_reload_result *result)
{
    struct world *w = arg;
    step(w, result->code == GTM_OK ? "done" : gtm_err_word(result->code));
}

/* --- what must hold --- */

static void its_owner_hears_each_step_in_order(void **state)
{
    struct world *w = *state;
    start(w);
    const struct gtm_node *node = w->now.node;
    const struct gtm_compiled *compiled = w->now.compiled;
    assert_int_equal(gtm_reload_request(w->reload, false, on_done, w), 0);
    assert_steps(w, "told", "begins use-node installed ended done told");
    assert_ptr_not_equal(w->now.node, node);
    assert_ptr_not_equal(w->now.compiled, compiled);
    assert_ptr_equal(gtm_compiled_intent(w->now.compiled), w->now.intent);
    /* a dry one is nobody's business but who asked for it */
    assert_int_equal(gtm_reload_request(w->reload, true, on_done, w), 0);
    assert_steps(w, "told", "done told");
}

static void what_is_refused_changes_nothing(void **state)
{
    struct world *w = *state;
    start(w);
    const struct gtm_in_force now = w->now;
    w->refuses = true;
    assert_int_equal(gtm_reload_request(w->reload, false, on_done, w), 0);
    assert_steps(w, "told", "begins failed parse told");
    assert_memory_equal(&w->now, &now, sizeof(now));
    assert_non_null(strstr(gtm_reload_status(w->reload)->config_error, "a certificate is wrong"));
    w->refuses = false;
    assert_int_equal(gtm_reload_request(w->reload, false, on_done, w), 0);
    assert_steps(w, "told", "begins use-node installed ended done told");
    assert_true(gtm_reload_status(w->reload)->config_ok);
}

static void a_changed_zone_is_loaded_alone(void **state)
{
    struct world *w = *state;
    struct dns_zone_info info;
    start(w);
    write_zone(w, 7);
    gtm_reload_zone(w->reload, 0);
    assert_steps(w, "zones", "zones");
    dns_zone_info(gtm_compiled_zone(w->now.compiled, 0), &info);
    assert_int_equal(info.serial, 7);
}

static void it_waits_while_the_node_does_not_serve(void **state)
{
    struct world *w = *state;
    start(w);
    w->serves = false; /* another process is taking over */
    assert_int_equal(gtm_reload_request(w->reload, false, on_done, w), 0);
    assert_false(gtm_reload_running(w->reload));
    w->serves = true;
    gtm_reload_resume(w->reload);
    assert_steps(w, "told", "begins use-node installed ended done told");
    w->serves = false;
    assert_int_equal(gtm_reload_request(w->reload, false, on_done, w), 0);
    gtm_reload_free(w->reload); /* who still waits is told */
    w->reload = NULL;
    assert_string_equal(w->steps, gtm_err_word(GTM_ESTATE));
}

static void shared_secrets_make_cookies(void **state)
{
    struct world *w = *state;
    uint8_t own[16];
    start(w);
    assert_int_equal(w->now.settings->dns->cookie_keys_count, 1);
    memcpy(own, w->now.settings->dns->cookie_keys[0], sizeof(own));
    w->cookies = (struct gtm_cookie_secrets){.keys = {{1}, {2}}, .count = 2};
    assert_int_equal(gtm_reload_request(w->reload, false, on_done, w), 0);
    assert_steps(w, "told", "begins use-node installed ended done told");
    assert_int_equal(w->now.settings->dns->cookie_keys_count, 2);
    assert_memory_equal(w->now.settings->dns->cookie_keys, w->cookies.keys, 32);
    w->cookies.count = 0; /* its own is that of before: no client loses its cookie */
    assert_int_equal(gtm_reload_request(w->reload, false, on_done, w), 0);
    assert_steps(w, "told", "begins use-node installed ended done told");
    assert_memory_equal(w->now.settings->dns->cookie_keys[0], own, sizeof(own));
}

static void the_start_says_why_it_cannot(void **state)
{
    struct world *w = *state;
    struct gtm_diags why;
    write_file(w, "example.com.zone", "@ A nonsense\n");
    assert_false(gtm_reload_prepare(w->reload, &why)); /* in the place of a process that answers */
    assert_true(why.errors > 0);
    gtm_diags_fini(&why);
    gtm_reload_first(w->reload, &w->parts); /* there is no zone that could be answered */
    assert_steps(w, "told", "failed told");
    assert_null(w->now.compiled);
    write_zone(w, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(its_owner_hears_each_step_in_order, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_refused_changes_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_changed_zone_is_loaded_alone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_waits_while_the_node_does_not_serve, set_up, tear_down),
        cmocka_unit_test_setup_teardown(shared_secrets_make_cookies, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_start_says_why_it_cannot, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
