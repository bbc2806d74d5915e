/* SPDX-License-Identifier: Apache-2.0
 *
 * The parts of a bundle that come from this host: files, facts, the journal. See bundle.h.
 */
#include "gtm/ctl/monitoring/bundle.h"

#include "gtm/base/child.h"
#include "gtm/base/fs.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/reply.h"
#include "gtm/model/schema/schema_vars.h"
#include "gtm/model/tables/intent_tables.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#define WHY_BYTES    512
#define SECRET_BYTES 16384
#define FACT_LINES   64
#define JOURNAL_MS   20000

/* --- programs --- */

struct running {
    struct gtm_loop *loop;
    struct gtm_buf *out;
    char *why;
};

static void on_end(void *arg, const struct gtm_child_result *result)
{
    struct running *r = arg;
    gtm_buf_add(r->out, result->out, result->out_len);
    snprintf(r->why, WHY_BYTES, "%s",
             result->cut || r->out->failed ? "its output is too large" : result->text);
    gtm_loop_stop(r->loop);
}

/* New; NULL: there is none. */
static char *find_program(const char *name, const char *dirs)
{
    for (size_t len; *dirs; dirs += len + (dirs[len] != '\0')) {
        len = strcspn(dirs, ":");
        char *path = dirs[0] == '/' ? gtm_asprintf("%.*s/%s", (int)len, dirs, name) : NULL;
        if (path && access(path, X_OK) == 0)
            return path;
        gtm_free(path);
    }
    return NULL;
}

bool ctl_bundle_run(const char *const *argv, unsigned timeout_ms, struct gtm_buf *out,
                    char why[WHY_BYTES])
{
    const char *dirs = getenv("PATH");
    char *path = find_program(argv[0], dirs ? dirs : "/usr/bin:/bin");
    struct running r = {path ? gtm_loop_new() : NULL, out, why};
    const struct gtm_child_ask ask = {.path = path,
                                      .argv = argv,
                                      .out_max = GTM_CHILD_BYTES_MAX,
                                      .timeout_ms = timeout_ms,
                                      .done = on_end,
                                      .arg = &r};
    snprintf(why, WHY_BYTES, path ? "%s cannot be started" : "there is no %s on PATH", argv[0]);
    bool ran =
        r.loop && gtm_child_start(r.loop, &ask, NULL) == GTM_OK && gtm_loop_run(r.loop) == GTM_OK;
    gtm_loop_free(r.loop);
    gtm_free(path);
    return ran && !why[0];
}

/* --- configuration --- */

/* With the variables that can be had here: paths and hidden values may be made of them. New. */
static struct gtm_json *as_gtmd_reads_it(struct ctl_bundle *b, const char *path,
                                         const struct gtm_table *table,
                                         const struct gtm_yaml_node *root)
{
    struct gtm_diags unheard = {0};
    struct gtm_parse p = {.file = path, .diags = &unheard};
    struct gtm_expanded expanded = {0};
    struct gtm_json *json =
        gtm_redact_yaml(b->secrets, table, gtm_schema_expand(&p, table, root, &expanded));
    gtm_expanded_fini(&expanded);
    gtm_parse_fini(&p);
    gtm_diags_fini(&unheard);
    return json;
}

/* The text of a file that is no YAML is not given away, and neither is what was found in it.
 * Returns one that may have variables as gtmd reads it, new; else NULL. */
static struct gtm_json *add_file(struct ctl_bundle *b, const char *name, const char *path,
                                 const struct gtm_table *table)
{
    struct ctl_part *part = ctl_bundle_part(b, name);
    const struct gtm_yaml_node *root = NULL;
    struct gtm_diags diags = {0};
    char *text = NULL;
    size_t len = 0;
    int rc = path ? gtm_fs_read_text(path, GTM_YAML_MAX_BYTES, &text, &len, NULL) : GTM_OK;
    struct gtm_yaml *yaml = text ? gtm_yaml_parse(path, text, len, &diags, &root) : NULL;
    if (yaml)
        part->json = gtm_redact_yaml(b->secrets, table, root);
    else if (!path)
        snprintf(part->why, WHY_BYTES, "its path is not known: give --config");
    else if (rc)
        snprintf(part->why, WHY_BYTES, "%.400s: %s", path, gtm_err_text(rc));
    else
        snprintf(part->why, WHY_BYTES,
                 "%.400s is not valid YAML at line %u, so its secrets cannot be found and removed",
                 path, diags.count ? diags.items[0].line : 0);
    struct gtm_json *read =
        yaml && root && table->vars ? as_gtmd_reads_it(b, path, table, root) : NULL;
    gtm_yaml_free(yaml);
    gtm_diags_fini(&diags);
    gtm_free(text);
    return read;
}

/* Only to find them again where a program has repeated them. What cannot be read is left. */
static void learn_secrets(struct ctl_bundle *b, const char *dir)
{
    EACH_ITEM(one, gtm_secrets_sources(b->secrets)) {
        const char *file = gtm_json_str(one, "file", NULL), *env = gtm_json_str(one, "env", NULL);
        char *path = file ? gtm_fs_join(dir, file) : NULL, *text = NULL;
        size_t len = 0;
        if (path && gtm_fs_read_text(path, SECRET_BYTES, &text, &len, NULL) == GTM_OK) {
            while (len > 0 && strchr(" \t\r\n", text[len - 1]))
                text[--len] = '\0';
        }
        gtm_secrets_add(b->secrets, env ? getenv(env) : text);
        gtm_free(text);
        gtm_free(path);
    }
}

void ctl_bundle_files(struct ctl_bundle *b, const char *node_path)
{
    struct gtm_json *node = add_file(b, "node-file.json", node_path, &gtm_node_table);
    const char *cluster_file = gtm_json_str(node, "cluster_file", NULL);
    char *dir = gtm_fs_dirname(node_path ? node_path : "/");
    char *path = dir && cluster_file ? gtm_fs_join(dir, cluster_file) : NULL;
    char *cluster_dir = path ? gtm_fs_dirname(path) : NULL;
    if (path)
        add_file(b, "cluster-file.json", path, &gtm_intent_table);
    if (dir)
        learn_secrets(b, dir);
    if (dir && cluster_dir && strcmp(dir, cluster_dir) != 0)
        learn_secrets(b, cluster_dir);
    gtm_json_free(node);
    gtm_free(cluster_dir);
    gtm_free(path);
    gtm_free(dir);
}

/* --- facts --- */

/* Those of /proc have no size, so gtm_fs_read is not for them. */
static void add_fact(struct gtm_json *facts, const char *path)
{
    char line[256];
    FILE *file = fopen(path, "re");
    if (!file)
        return;
    struct gtm_json *lines = gtm_json_add_array(facts, path);
    for (int n = 0; n < FACT_LINES && fgets(line, sizeof(line), file); n++) {
        line[strcspn(line, "\n")] = '\0';
        gtm_json_append_str(lines, line);
    }
    fclose(file);
}

void ctl_bundle_system(struct ctl_bundle *b, int64_t gtmd_pid)
{
    static const char *const paths[] = {"/etc/os-release",
                                        "/proc/uptime",
                                        "/proc/loadavg",
                                        "/proc/meminfo",
                                        "/proc/pressure/cpu",
                                        "/proc/pressure/io",
                                        "/proc/pressure/memory",
                                        "/proc/net/snmp",
                                        "/proc/sys/net/core/rmem_max",
                                        "/sys/fs/cgroup/cpu.max",
                                        "/sys/fs/cgroup/memory.max"};
    static const char *const own[] = {"status", "limits", "cgroup"};
    struct gtm_json *facts = ctl_bundle_part(b, "system.json")->json = gtm_json_object();
    struct utsname host = {0};
    char path[64];
    uname(&host);
    gtm_json_add_str(facts, "host", host.nodename);
    gtm_json_add_str(facts, "kernel", host.release);
    gtm_json_add_str(facts, "machine", host.machine);
    gtm_json_add_i64(facts, "cores", sysconf(_SC_NPROCESSORS_ONLN));
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
        add_fact(facts, paths[i]);
    for (size_t i = 0; gtmd_pid > 0 && i < sizeof(own) / sizeof(own[0]); i++) {
        snprintf(path, sizeof(path), "/proc/%" PRId64 "/%s", gtmd_pid, own[i]);
        add_fact(facts, path);
    }
}

/* Of gtmd before its log begins, or of systemd. Not the line of a file that stands under a finding.
 */
static bool is_message(const char *line)
{
    static const char *const heads[] = {"gtmd: ", "gtmd.service: ", "gtm-",   "/",
                                        "Start",  "Stop",           "Reload", "Failed"};
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++)
        if (strncmp(line, heads[i], strlen(heads[i])) == 0)
            return true;
    return false;
}

/* It has what gtmd's memory has not: earlier processes, agents, and why one died. */
void ctl_bundle_journal(struct ctl_bundle *b)
{
    static const char *const argv[] = {"journalctl",
                                       "--no-pager",
                                       "--quiet",
                                       "--output=cat",
                                       "--lines=5000",
                                       "--unit=gtmd",
                                       "--unit=gtm-agent*",
                                       "--unit=gtm-guard*",
                                       "--unit=gtm-proxy-agent@*",
                                       NULL};
    struct ctl_part *part = ctl_bundle_part(b, "journal.jsonl");
    struct gtm_buf out = {0};
    if (ctl_bundle_run(argv, JOURNAL_MS, &out, part->why) && !out.len)
        snprintf(part->why, WHY_BYTES, "the journal has no line from gtm that this user may read");
    if (part->why[0]) {
        gtm_buf_fini(&out);
        return;
    }
    part->lines = true;
    part->json = gtm_json_array();
    char *rest = NULL;
    for (char *line = strtok_r(out.data, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        struct gtm_json *one = line[0] == '{' ? gtm_json_parse(line, strlen(line), NULL) : NULL;
        if (!one && !is_message(line))
            continue;
        if (!one)
            gtm_json_add_str(one = gtm_json_object(), "msg", line);
        gtm_json_append(part->json, one);
    }
    gtm_buf_fini(&out);
}
