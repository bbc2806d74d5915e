/* SPDX-License-Identifier: Apache-2.0
 *
 * One node file for many nodes: values and secrets from the environment and from files.
 */
#include "gtm/model/tables/node.h"

#include "gtm/base/fs.h"
#include "gtm/base/fs_env.h"
#include "gtm/base/mem.h"
#include "tests/support/temp_dir.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VARS   "vars: {pod: {env: T_POD}, ip: {env: T_IP}, region: {file: region}}\n"
#define NEEDED "node: {name: n, region: r}\ncluster_file: c.yaml\n"

static char dir[PATH_MAX];

static const char *path_of(const char *name)
{
    static char path[PATH_MAX + 32];
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    return path;
}

static void put(const char *name, const char *text)
{
    assert_int_equal(gtm_fs_write_quick(path_of(name), text, strlen(text), 0600, NULL), GTM_OK);
}

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(test_temp_dir_make("vars", dir), 0);
    put("region", " eu-west\r\n");
    setenv("T_POD", "gtm-0", 1);
    setenv("T_IP", "127.0.0.7", 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    test_temp_dir_remove(dir);
    return 0;
}

static struct gtm_node *good(const char *text)
{
    struct gtm_diags diags = {0};
    struct gtm_node *node = gtm_node_parse(path_of("node.yaml"), text, strlen(text), &diags);
    if (!node)
        fail_msg("%s", diags.items[0].text);
    gtm_diags_fini(&diags);
    return node;
}

/* It has this one error, and no start goes on without it unless `spare`. */
static void wrong(const char *text, bool spare, unsigned line, unsigned col, const char *says)
{
    struct gtm_diags diags = {0}, faults = {0};
    struct gtm_node *node =
        gtm_node_parse_on(path_of("node.yaml"), text, strlen(text), &diags, &faults);
    const struct gtm_diags *found = spare ? &faults : &diags;
    assert_int_equal(node != NULL, spare);
    assert_int_equal(found->count, 1);
    const char *said = found->items[0].text;
    assert_string_equal(strncmp(said, dir, strlen(dir)) == 0 ? said + strlen(dir) : said, says);
    assert_int_equal(found->items[0].line, line);
    assert_int_equal(found->items[0].col, col);
    gtm_node_free(node);
    gtm_diags_fini(&diags);
    gtm_diags_fini(&faults);
}

static void test_a_pod_finds_its_name_address_and_certificate(void **state)
{
    static const char *const ips[][2] = {{"127.0.0.7", "127.0.0.7:8443"},
                                         {"fd00::7", "[fd00::7]:8443"}};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        setenv("T_IP", ips[i][0], 1);
        struct gtm_node *node =
            good(VARS "node: {name: $(region)-$(pod), region: $(region)}\ncluster_file: c.yaml\n"
                      "dns: {listen: {address: $(ip), port: 8443}, nsid: \"$$(pod) $ $$ $(pod)\"}\n"
                      "secret_key: {file: /$(pod)/key}\n"
                      "api: {listen: \"$(ip):8443\", advertise: \"$(ip):8443\", "
                      "tls: {ca: a, cert: /tls/$(pod)/tls.crt, key: k}}\n");
        assert_string_equal(node->name, "eu-west-gtm-0");
        assert_string_equal(node->region, "eu-west");
        assert_string_equal(node->api.advertise, ips[i][1]);
        assert_string_equal(node->api.listen.text, ips[i][1]);
        assert_string_equal(node->dns_listen[0].text, ips[i][1]);
        assert_string_equal(node->api.cert, "/tls/gtm-0/tls.crt");
        assert_string_equal(node->secret_key, "/gtm-0/key");
        assert_string_equal(node->dns.nsid, "$(pod) $ $$ gtm-0");
        gtm_node_free(node);
    }
}

static void test_a_value_is_what_its_key_wants_and_never_more(void **state)
{
    (void)state;
    setenv("T_POD", "3", 1);
    setenv("T_IP", "$(pod), roles: [dns]}", 1);
    put("region", "null");
    struct gtm_node *node = good(VARS "node: {name: $(pod), region: $(region)}\ncluster_file: c\n"
                                      "dns: {threads: \"$(pod)\", nsid: $(ip)}\n"
                                      "stop_delay: $(pod)s\n");
    assert_string_equal(node->name, "3");
    assert_string_equal(node->region, "null");
    assert_string_equal(node->dns.nsid, "$(pod), roles: [dns]}");
    assert_int_equal(node->dns_threads, 3);
    assert_int_equal(node->stop_delay_ms, 3000);
    gtm_node_free(node);
}

static void test_without_the_section_text_stays_text(void **state)
{
    (void)state;
    struct gtm_node *node = good(NEEDED "dns: {nsid: $(T_POD) $$(x)}\n");
    assert_string_equal(node->dns.nsid, "$(T_POD) $$(x)");
    assert_int_equal(node->stop_delay_ms, 0);
    gtm_node_free(node);
}

static void test_what_cannot_be_had_is_one_error_in_its_place(void **state)
{
    static const char text[] = VARS "node: {name: $(pod), region: $(region)}\ncluster_file: c\n";
    char large[1100] = "";
    (void)state;
    wrong(VARS NEEDED "data_dir: /$(pdo)\n", false, 4, 11,
          "there is no variable 'pdo': add it to 'vars'");
    wrong(VARS NEEDED "data_dir: /$(pod\n", false, 4, 11,
          "'$(' wants the name of a variable and ')'; for itself write '$$('");
    wrong("vars: {a-b: {env: T_POD}}\n" NEEDED, false, 1, 8,
          "a variable wants a name of letters, digits and '_', not 'a-b'");
    wrong("vars: {a: {}}\n" NEEDED "data_dir: $(a)\n", false, 1, 11,
          "variable needs one of 'env' or 'file'");
    wrong("vars: [a]\n" NEEDED "data_dir: $(a)\n", false, 1, 7,
          "'vars' wants keys with values (a mapping)");
    unsetenv("T_POD");
    wrong(
        text, false, 1, 19,
        "the environment variable T_POD is not set: set it for this process, or use {file: PATH}");
    setenv("T_POD", " ", 1);
    wrong(text, false, 1, 19,
          "the environment variable T_POD is empty: set it for this process, or use {file: PATH}");
    memset(large, 'a', sizeof(large) - 1);
    const char *const odd[] = {"a\nb", "a\xff", large};
    for (size_t i = 0; i < 3; i++) {
        setenv("T_POD", odd[i], 1);
        wrong(text, false, 1, 8,
              "the value of 'pod' must be one line of text, of at most 1024 bytes");
    }
    setenv("T_POD", "a", 1);
    put("region", "\n");
    wrong(text, false, 1, 59, "/region is empty: write the value into it, or use {env: NAME}");
    assert_int_equal(remove(path_of("region")), 0);
    wrong(text, false, 1, 59,
          "/region: cannot open: No such file or directory; write the value into it, or use {env: "
          "NAME}");
}

static void test_a_secret_from_the_environment_is_read_as_a_file_is(void **state)
{
    static const char text[] = NEEDED "secret_key: {env: T_SECRET}\n";
    char *value = NULL;
    size_t len = 0;
    (void)state;
    setenv("T_SECRET", "hush", 1);
    assert_int_equal(gtm_fs_read(GTM_FS_ENV "T_SECRET", 4, &value, &len, NULL), GTM_EDENIED);
    assert_false(gtm_fs_env_is_secret("T_SECRET=hush"));
    struct gtm_node *node = good(text);
    assert_null(strstr(node->secret_key, "hush"));
    assert_true(gtm_fs_env_is_secret("T_SECRET=hush"));
    assert_false(gtm_fs_env_is_secret("T_SECRE=T") || gtm_fs_env_is_secret("T_SECRETS=hush"));
    assert_int_equal(gtm_fs_read(GTM_FS_ENV "T_POD", 4, &value, &len, NULL), GTM_EDENIED);
    assert_int_equal(gtm_fs_read(node->secret_key, 3, &value, &len, NULL), GTM_ELIMIT);
    assert_int_equal(gtm_fs_read(node->secret_key, 4, &value, &len, NULL), GTM_OK);
    assert_string_equal(value, "hush");
    gtm_free(value);
    gtm_node_free(node);
    wrong(NEEDED "secret_key: {env: T_SECRET, file: a}\n", true, 3, 14,
          "a secret is {env: NAME} or {file: PATH}, and nothing else");
    wrong(NEEDED "secret_key: {env: 0hush}\n", true, 3, 14,
          "'env' wants a name of letters, digits and '_'");
    unsetenv("T_SECRET");
    wrong(text, true, 3, 19,
          "the environment variable T_SECRET is not set: set it for this process, or use {file: "
          "PATH}");
}

static void test_the_files_for_patroni_lie_beside_the_node_file(void **state)
{
    (void)state;
    struct gtm_node *node =
        good("node: {name: n, region: r}\nroles: [agent]\netcd: {endpoints: [\"https://e:2379\"]}\n"
             "agent: {members: [{group: g, member: m, driver: patroni, api: [\"https://p:8008\"], "
             "api_user: u, api_password: {file: f}, api_tls: {ca: f, cert: f, key: f}}]}\n");
    const struct gtm_node_member *m = &node->members[0];
    const char *const paths[] = {m->api_password, m->api_ca, m->api_cert, m->api_key};
    for (size_t i = 0; i < 4; i++)
        assert_string_equal(paths[i], path_of("f"));
    gtm_node_free(node);
}

static void test_the_socket_needs_only_its_own_variables(void **state)
{
    struct gtm_diags diags = {0};
    (void)state;
    put("node.yaml", VARS NEEDED "api: {socket: /run/$(pod).sock, advertise: \"$(ip):1\"}\n");
    unsetenv("T_IP");
    char *socket = gtm_node_socket(path_of("node.yaml"), &diags);
    assert_string_equal(socket, "/run/gtm-0.sock");
    gtm_free(socket);
    unsetenv("T_POD");
    assert_null(gtm_node_socket(path_of("node.yaml"), &diags)); /* and not the default */
    gtm_diags_fini(&diags);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_pod_finds_its_name_address_and_certificate),
        TEST(test_a_value_is_what_its_key_wants_and_never_more),
        TEST(test_without_the_section_text_stays_text),
        TEST(test_what_cannot_be_had_is_one_error_in_its_place),
        TEST(test_a_secret_from_the_environment_is_read_as_a_file_is),
        TEST(test_the_files_for_patroni_lie_beside_the_node_file),
        TEST(test_the_socket_needs_only_its_own_variables),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
