/* SPDX-License-Identifier: Apache-2.0
 *
 * What a server has from whoever started it: variables, resource limits and a log file. They are
 * saved when the agent sees a server that no agent has started, and every later start gets them.
 * Variables hold keys to archives: their values stay in one file of the state folder, which only
 * the server's user can read. See owner_int.h.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/fs_env.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/postgresql/conninfo.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define VARIABLES_BYTES_MAX (1u << 20)

static const struct {
    int resource;
    const char *name; /* as systemd has it */
} limits[PG_RESOURCES] = {{RLIMIT_NOFILE, "NOFILE"}, {RLIMIT_MEMLOCK, "MEMLOCK"},
                          {RLIMIT_STACK, "STACK"},   {RLIMIT_CORE, "CORE"},
                          {RLIMIT_NPROC, "NPROC"},   {RLIMIT_AS, "AS"},
                          {RLIMIT_DATA, "DATA"},     {RLIMIT_FSIZE, "FSIZE"}};

/* --- lists of variables: each is "NAME=value" with a NUL --- */

#define EACH_VARIABLE(at, list) \
    for (const char *at = (list)->data; at && at < (list)->data + (list)->len; at += strlen(at) + 1)

static bool has_name(const struct gtm_buf *list, const char *variable)
{
    size_t len = strcspn(variable, "=");
    EACH_VARIABLE(at, list)
        if (strncmp(at, variable, len) == 0 && at[len] == '=')
            return true;
    return false;
}

/* The first of a name stays. */
static void add_new(struct gtm_buf *list, const char *variable)
{
    if (strchr(variable, '=') && !has_name(list, variable))
        gtm_buf_add(list, variable, strlen(variable) + 1);
}

/* These speak of a unit or a parent that the next server does not have. */
static bool is_per_start(const char *variable)
{
    static const char *const prefixes[] = {"NOTIFY_SOCKET=",
                                           "LISTEN_",
                                           "WATCHDOG_",
                                           "JOURNAL_STREAM=",
                                           "INVOCATION_ID=",
                                           "SYSTEMD_EXEC_PID=",
                                           "MEMORY_PRESSURE_",
                                           "CREDENTIALS_DIRECTORY=",
                                           "GTM_",
                                           "PG_GRANDPARENT_PID="};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        if (pg_begins(variable, prefixes[i]))
            return true;
    return false;
}

static bool is_inherited(const char *agents)
{
    return !is_per_start(agents) && !pg_begins(agents, "LD_PRELOAD=") &&
           !gtm_fs_env_is_secret(agents);
}

/* Also of /proc, whose files have no size. False: see errno. */
static bool read_list(const char *path, struct gtm_buf *ret)
{
    char chunk[4096];
    ssize_t len = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return false;
    while (ret->len <= VARIABLES_BYTES_MAX && (len = read(fd, chunk, sizeof(chunk))) > 0)
        gtm_buf_add(ret, chunk, (size_t)len);
    int number = len < 0 ? errno : ret->failed ? ENOMEM : len ? EFBIG : 0;
    close(fd);
    errno = number;
    return !number;
}

/* The owner's file of variables; "" = none. */
static struct pg_path variables_file(struct pg *pg)
{
    if (pg->config && pg->config->environment)
        return pg_path("%s", pg->config->environment);
    struct pg_path folder = pg_debian_folder(pg), file = pg_path("%s/environment", folder.s);
    return *folder.s && pg_exists(file.s) ? file : (struct pg_path){""};
}

static bool add_file_variables(struct pg *pg, struct gtm_buf *list)
{
    struct pg_path path = variables_file(pg);
    struct gtm_buf text = {0}, found = {0};
    bool ok = !*path.s || read_list(path.s, &text) || pg_fail_errno(pg, "read", path.s);
    if (ok && text.data)
        pg_parse_variables(text.data, &found);
    /* The last line of a name counts. */
    for (size_t end = found.failed ? 0 : found.len; end;) {
        const char *nul = memrchr(found.data, '\0', end - 1);
        end = nul ? (size_t)(nul - found.data) + 1 : 0;
        add_new(list, found.data + end);
    }
    list->failed |= found.failed;
    gtm_buf_fini(&text);
    gtm_buf_fini(&found);
    return ok;
}

/* A file that cannot be read must not keep a database down: a finding names it. */
static void add_server_variables(struct pg *pg, struct gtm_buf *list)
{
    struct gtm_buf saved = {0};
    add_file_variables(pg, list);
    bool known = read_list(pg_in_state(pg, "environment").s, &saved);
    if (has_name(&saved, "PGDATA")) /* the folder changes with a major upgrade */
        add_new(list, pg_path("PGDATA=%s", pg->data).s);
    EACH_VARIABLE(at, &saved)
        add_new(list, at);
    gtm_buf_fini(&saved);
    /* The server has the agent's score for the OOM killer, and its sessions must not. */
    for (char **at = environ; *at; at++)
        if (known ? pg_begins(*at, "PG_OOM_ADJUST_") : is_inherited(*at))
            add_new(list, *at);
}

static void add_tool_variables(struct pg *pg, struct gtm_buf *list)
{
    struct gtm_buf servers = {0};
    add_new(list, "LC_ALL=C");
    add_server_variables(pg, &servers);
    EACH_VARIABLE(at, &servers)
        if (pg_begins(at, "LD_LIBRARY_PATH=") || pg_begins(at, "KRB5"))
            add_new(list, at);
    gtm_buf_fini(&servers);
    /* libpq's would change where a tool connects, and a copy's sessions are to be killed first. */
    for (char **at = environ; *at; at++)
        if (is_inherited(*at) && !pg_begins(*at, "PG_OOM_ADJUST_") &&
            (!pg_begins(*at, "PG") || pg_begins(*at, "PG_") || pg_begins(*at, "PGBACKREST_")))
            add_new(list, *at);
}

/* An agent puts the port first, which no shell, unit or pg_ctl is likely to do, and names the data
 * folder in its own way. */
static bool is_agents_server(struct pg *pg, const struct gtm_buf *variables)
{
    char *options = pg_read(pg, pg_in_data(pg, "postmaster.opts").s);
    bool is = options && variables->data && pg_begins(variables->data, "PGPORT=") &&
              strstr(options, pg_path("\" \"-c\" \"data_directory=%s\"", pg->data).s);
    gtm_free(options);
    return is;
}

const char **pg_make_environment(struct pg *pg, bool servers, struct gtm_buf *text)
{
    struct gtm_buf list = {0};
    size_t count = 0;
    (servers ? add_server_variables : add_tool_variables)(pg, &list);
    if (servers) {
        /* The port counts only where neither options nor files name one. */
        add_new(&list, pg_path("PGPORT=%u", pg->call->spec->members[pg->call->me].port).s);
        EACH_VARIABLE(at, &list)
            if (pg_begins(at, "PGPORT="))
                add_new(text, at);
    }
    EACH_VARIABLE(at, &list)
        add_new(text, at);
    EACH_VARIABLE(at, text)
        count++;
    const char **all = list.failed || text->failed ? NULL : gtm_calloc(count + 1, sizeof(*all));
    gtm_buf_fini(&list);
    if (!all) {
        gtm_error_nomem(&pg->err);
        return NULL;
    }
    count = 0;
    EACH_VARIABLE(at, text)
        all[count++] = at;
    return all;
}

/* --- saving --- */

/* What the owner's file sets is left out, so that a line which is removed there is gone. */
static bool save_variables(struct pg *pg, const struct gtm_buf *found)
{
    struct gtm_buf filed = {0}, kept = {0};
    add_file_variables(pg, &filed);
    EACH_VARIABLE(at, found)
        if (!is_per_start(at) && !has_name(&filed, at))
            add_new(&kept, at);
    bool ok = pg_check_buffer(pg, &kept) &&
              gtm_fs_write_atomic(pg_in_state(pg, "environment").s, kept.data ? kept.data : "",
                                  kept.len, 0600, &pg->err) == 0;
    gtm_buf_fini(&filed);
    gtm_buf_fini(&kept);
    return ok;
}

static bool save_limits(struct pg *pg)
{
    char text[PG_RESOURCES * 64] = "";
    for (size_t i = 0, len = 0; i < PG_RESOURCES; i++) {
        struct rlimit its;
        if (prlimit(pg->postmaster, limits[i].resource, NULL, &its) == 0)
            len += (size_t)snprintf(text + len, sizeof(text) - len, "%s %" PRIu64 " %" PRIu64 "\n",
                                    limits[i].name, (uint64_t)its.rlim_cur, (uint64_t)its.rlim_max);
    }
    return pg_write(pg, pg_in_state(pg, "limits").s, text);
}

/* A pipe or the journal cannot be opened again. */
static bool save_log_path(struct pg *pg)
{
    struct pg_path path = {""};
    struct stat st;
    if (readlink(pg_path("/proc/%d/fd/2", pg->postmaster).s, path.s, sizeof(path.s) - 1) < 0 ||
        path.s[0] != '/' || stat(path.s, &st) != 0 || !S_ISREG(st.st_mode))
        path.s[0] = '\0';
    return pg_write(pg, pg_in_state(pg, "log-path").s, path.s);
}

bool pg_save_environment(struct pg *pg)
{
    struct pg_path path = pg_path("/proc/%d/environ", pg->postmaster);
    struct gtm_buf found = {0};
    if (!pg->postmaster || pg->postmaster == pg->child || pg->postmaster == pg->owner.saved_for)
        return true;
    bool ok = read_list(path.s, &found) || pg_fail_errno(pg, "read", path.s);
    /* A process that has just ended shows no variables. */
    if (ok && !is_agents_server(pg, &found) && (found.len || pg_signal(pg, pg->postmaster, 0)))
        ok = save_variables(pg, &found) && save_limits(pg) && save_log_path(pg);
    gtm_buf_fini(&found);
    pg->owner.saved_for = ok ? pg->postmaster : 0;
    return ok;
}

/* --- for a start --- */

void pg_read_resources(struct pg *pg, struct pg_resource ret[PG_RESOURCES])
{
    char *text = pg_read(pg, pg_in_state(pg, "limits").s);
    for (size_t i = 0; i < PG_RESOURCES; i++) {
        char *at = text ? strstr(text, pg_path("%s ", limits[i].name).s) : NULL;
        struct rlimit *limit = &ret[i].limit;
        ret[i] = (struct pg_resource){.resource = limits[i].resource};
        if (!at || getrlimit(limits[i].resource, limit) != 0)
            continue;
        rlim_t soft = strtoull(at + strlen(limits[i].name), &at, 10), hard = strtoull(at, &at, 10);
        ret[i].known = *at == '\n' && soft <= hard;
        ret[i].lowered = ret[i].known && soft > limit->rlim_max;
        limit->rlim_cur = soft < limit->rlim_max ? soft : limit->rlim_max;
        limit->rlim_max = hard < limit->rlim_max ? hard : limit->rlim_max;
    }
    gtm_free(text);
}

struct pg_path pg_log_path(struct pg *pg)
{
    struct gtm_buf saved = {0};
    struct pg_path path = pg_in_state(pg, PG_LOG_NAME);
    if (read_list(pg_in_state(pg, "log-path").s, &saved) && saved.len &&
        access(saved.data, R_OK | W_OK) == 0)
        path = pg_path("%s", saved.data);
    gtm_buf_fini(&saved);
    return path;
}

/* --- for people --- */

void pg_check_environment(struct pg *pg, struct repl_defects *defects)
{
    struct pg_resource resources[PG_RESOURCES];
    struct gtm_buf filed = {0};
    if (!pg_save_environment(pg) || !add_file_variables(pg, &filed))
        pg_defect(defects, REPL_DEFECT_ENVIRONMENT, "%s", pg->err.text);
    gtm_buf_fini(&filed);
    pg_read_resources(pg, resources);
    for (size_t i = 0; i < PG_RESOURCES; i++)
        if (resources[i].lowered)
            pg_defect(defects, REPL_DEFECT_RESOURCES, "Limit%s", limits[i].name);
}

/* "0::/system.slice/postgresql.service"; "" = it is in no service. */
static struct pg_path unit_of(pid_t pid)
{
    struct gtm_buf text = {0};
    struct pg_path unit = {""};
    const char *end = read_list(pg_path("/proc/%d/cgroup", pid).s, &text) && text.data
                          ? strstr(text.data, ".service\n")
                          : NULL;
    const char *slash = end ? memrchr(text.data, '/', (size_t)(end - text.data)) : NULL;
    if (slash)
        unit = pg_path("%.*s.service", (int)(end - slash - 1), slash + 1);
    gtm_buf_fini(&text);
    return unit;
}

void pg_preview_start(struct pg *pg, struct repl_outlook *ret)
{
    struct pg_path program, unit = unit_of(pg->postmaster), file = variables_file(pg);
    struct pg_path log = pg_log_path(pg);
    struct gtm_buf found = {0};
    if (!pg_find_program(pg, "postgres", &program))
        return;
    if (*pg_unit_name(pg).s) {
        PG_PREVIEW(changes, "starts %.200s whenever the server is stopped", pg_unit_name(pg).s);
        return;
    }
    PG_PREVIEW(changes,
               "starts %.200s itself whenever the server is stopped, with the command line, "
               "variables and resource limits that it has now%s%.200s",
               program.s, *file.s ? ", and the variables of " : "", file.s);
    PG_PREVIEW(changes, "%s %.400s after such a start",
               pg_same(log.s, pg_in_state(pg, PG_LOG_NAME).s) ? "sends the server's stderr to"
                                                              : "keeps the server's log in",
               log.s);
    if (*unit.s && !pg_same(unit.s, unit_of(getpid()).s))
        PG_PREVIEW(changes,
                   "runs it outside %.100s then: give the agent's unit whatever that one sets for "
                   "memory, CPU and priority",
                   unit.s);
    read_list(pg_path("/proc/%d/environ", pg->postmaster).s, &found);
    if (has_name(&found, "CREDENTIALS_DIRECTORY"))
        PG_PREVIEW(changes, "drops the variable CREDENTIALS_DIRECTORY then, since systemd removes "
                            "that folder: keep those secrets in files of their own");
    gtm_buf_fini(&found);
}
