/* SPDX-License-Identifier: Apache-2.0
 *
 * What whole nodes (tests/e2e/config/test_trial.py) cannot be made to meet: files that change
 * between a trial and the load, children that end in odd ways, and no memory. This program is its
 * own child.
 */
#include "gtm/config/trial/trial.h"

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "tests/support/compile.h"
#include "tests/support/temp_dir.h"
#include "tests/support/unit.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FATE "GTM_TEST_CHILD" /* what the next children do instead of their work */
#define CLUSTER                                                                        \
    "regions: [{name: here}]\n"                                                        \
    "pools: [{name: p, endpoints: [{name: a, region: here, addresses: 192.0.2.1}]}]\n" \
    "policies: [{name: all, pool: p, steer: multivalue}]\n"                            \
    "zones: [{name: example.com, file: example.com.zone, names: [{name: www, policy: all}]}]\n"
#define ZONE "$TTL 60\n@ SOA ns a.b 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n"

static struct {
    char dir[TEST_TEMP_DIR_BYTES], *main, *zone;
    struct gtm_trial_order order;
} w;

static int be_child(void)
{
    const char *fate = getenv(FATE);
    if (!fate)
        return gtm_trial_main();
    if (strcmp(fate, "unborn") == 0)
        return 127;
    puts("{\"is\":\"begun\"}\nno JSON");
    if (strcmp(fate, "broken") == 0)
        puts("{\"is\":\"end\",\"broken\":\"gave no reply\"}");
    fflush(stdout);
    if (strcmp(fate, "killed") == 0)
        raise(SIGKILL);
    fputs("last words\nand more\n", stderr);
    return 0;
}

static void put(const char *path, const char *text)
{
    assert_int_equal(gtm_fs_write_quick(path, text, strlen(text), 0600, NULL), 0);
}

static int set_up(void **state)
{
    struct gtm_diags diags = {0};
    assert_int_equal(test_temp_dir_make("trial", w.dir), 0);
    w.main = gtm_fs_join(w.dir, "cluster.yaml");
    w.zone = gtm_fs_join(w.dir, "example.com.zone");
    put(w.main, CLUSTER);
    put(w.zone, ZONE);
    struct gtm_intent *intent = gtm_intent_load(w.main, &diags);
    assert_non_null(intent);
    w.order = (struct gtm_trial_order){.in_force = gtm_compile(intent, NULL, NULL, &diags),
                                       .data_dir = w.dir,
                                       .intent_path = w.main,
                                       .compares = true};
    assert_non_null(w.order.in_force);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    signal(SIGPIPE, SIG_IGN);
    gtm_trial_setup(GTM_TRIAL_SELF);
    return unsetenv(FATE);
}

static int tear_down(void **state)
{
    gtm_trial_setup(NULL);
    gtm_compiled_unref(w.order.in_force);
    gtm_free(w.main);
    gtm_free(w.zone);
    return test_temp_dir_remove(w.dir);
}

static void assert_count(const char *outcome, unsigned count)
{
    struct gtm_metrics m = {.family = ""};
    char line[64];
    snprintf(line, sizeof(line), "{outcome=\"%s\"} %u\n", outcome, count);
    gtm_trial_metrics(&m);
    assert_non_null(strstr(m.out.data, line));
    gtm_buf_fini(&m.out);
}

static int read_zone(struct gtm_error *err)
{
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_fs_read(w.zone, 4096, &text, &len, err);
    gtm_free(text);
    return rc;
}

static void what_changed_since_is_tried_before_it_is_read(void **state)
{
    struct gtm_error err = {0};
    struct gtm_trial *trial = gtm_trial_begin(&w.order, NULL, &err);
    assert_non_null(trial);
    assert_int_equal(read_zone(&err), 0);
    assert_count("passed", 1);
    put(w.zone, ZONE "a A 192.0.2.1\n");
    assert_int_equal(read_zone(&err), 0);
    assert_count("passed", 2);
    put(w.zone, ZONE "a A 192.0.2.2\n");
    setenv(FATE, "mute", 1);
    assert_int_equal(read_zone(&err), GTM_EPARSE);
    assert_non_null(strstr(err.text, "crashed"));
    gtm_trial_end(trial);
    assert_int_equal(read_zone(&err), 0);
}

static void a_file_that_never_rests_is_not_read(void **state)
{
    struct gtm_error err = {0};
    struct gtm_trial *trial = gtm_trial_begin(&w.order, NULL, &err);
    static const char *const texts[] = {ZONE "; 1\n", ZONE "; 2\n", ZONE "; 3\n"};
    for (size_t i = 0; i < 3; i++) {
        put(w.zone, texts[i]);
        assert_int_equal(read_zone(&err), i < 2 ? 0 : GTM_EPARSE);
    }
    assert_non_null(strstr(err.text, "changed again"));
    gtm_trial_end(trial);
}

static void only_a_child_that_says_so_has_passed(void **state)
{
    static const char *const cases[][2] = {
        {"mute", "crashed (status 0: last words) while starting"},
        {"killed", "killed (SIGKILL)"},
        {"broken", "gave no reply"}};
    struct gtm_error err = {0};
    w.order.anew = true;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        setenv(FATE, cases[i][0], 1);
        assert_int_equal(gtm_trial_once(&w.order, &err), GTM_EPARSE);
        assert_non_null(strstr(err.text, cases[i][1]));
        assert_string_equal(err.file, w.main);
    }
    setenv(FATE, "unborn", 1);
    assert_int_equal(gtm_trial_once(&w.order, &err), 0);
    assert_count("untried", 1);
}

static void a_text_is_tried_once_under_the_same_limits(void **state)
{
    struct gtm_error err = {0};
    setenv(FATE, "mute", 1);
    assert_int_equal(gtm_trial_text(GTM_TRIAL_YAML, "a", "a: 1", 4, &err), GTM_EPARSE);
    unsetenv(FATE);
    assert_int_equal(gtm_trial_text(GTM_TRIAL_YAML, "b", "a: 1", 4, &err), GTM_EPARSE);
    assert_string_equal(err.file, "b");
    gtm_trial_follow(&(struct gtm_node){.trial_time_ms = 600000});
    for (int i = 0; i < 2; i++)
        assert_int_equal(gtm_trial_text(GTM_TRIAL_YAML, "a", "a: 1", 4, &err), 0);
    assert_count("passed", 1);
    gtm_trial_stop();
    assert_int_equal(gtm_trial_text(GTM_TRIAL_YAML, "a", "a: 2", 4, &err), GTM_EPARSE);
}

/* Of a whole trial some allocations from everywhere: each costs a process. */
static void without_memory_it_is_refused_or_passes(void **state)
{
    uint64_t count = gtm_mem_count();
    w.order.anew = true;
    for (uint64_t n = 0, all = 0; n <= all; n += n < 10 ? 1 : 1 + all / 40) {
        struct gtm_error err = {0};
        struct gtm_json *report = NULL;
        gtm_mem_fail_at(n, 0);
        struct gtm_trial *trial = gtm_trial_begin(&w.order, &report, &err);
        gtm_mem_fail_at(0, 0);
        assert_true(trial || (err.code && err.text[0]));
        if (n == 0) {
            all = gtm_mem_count() - count;
            assert_true(gtm_json_i64(report, "questions", 0) >= 5);
        }
        gtm_trial_end(trial);
        gtm_json_free(report);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], GTM_TRIAL_OPTION) == 0)
        return be_child();
    const struct CMUnitTest tests[] = {
        TEST(what_changed_since_is_tried_before_it_is_read),
        TEST(a_file_that_never_rests_is_not_read),
        TEST(only_a_child_that_says_so_has_passed),
        TEST(a_text_is_tried_once_under_the_same_limits),
        TEST(without_memory_it_is_refused_or_passes),
    };
    gtm_log_set_sink(test_drop_line, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
