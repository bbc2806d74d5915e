/* SPDX-License-Identifier: Apache-2.0
 *
 * See enroll_pgdata_int.h.
 */
#include "gtm/ctl/setup/enroll_pgdata_int.h"

#include "gtm/model/tables/node.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define USUAL_DATA     "{/var/lib/pgsql,/var/lib/pgsql/*,/usr/local/pgsql}/data"
#define USUAL_PROGRAMS "{/usr/pgsql-*,/usr/local/pgsql,/usr/lib/postgresql/*}/bin"
#define PGDG_DATA      "/var/lib/pgsql/"
#define NAME_PROGRAMS \
    "Put their folder first on the PATH: sudo env PATH=FOLDER:$PATH, followed by this command."
#define FOLDERS_MAX 32

enum { PID_LINE = 0, PORT_LINE = 3, SOCKET_LINE = 4 }; /* of postmaster.pid */

struct folders {
    const char *paths[FOLDERS_MAX];
    size_t count;
    const char *list; /* for messages */
};

static const char *resolved(struct setup_plan *plan, const char *path)
{
    char real[PATH_MAX];
    const char *best = realpath(path, real) != NULL ? real : path;
    size_t len = strlen(best);

    while (len > 1 && best[len - 1] == '/')
        len--;
    return setup_text(plan, "%.*s", (int)len, best);
}

static void add_folder(struct setup_plan *plan, struct folders *found, const char *path)
{
    path = resolved(plan, path);
    for (size_t i = 0; i < found->count; i++)
        if (strcmp(found->paths[i], path) == 0)
            return;
    found->list = found->count > 0 ? setup_text(plan, "%s, %s", found->list, path) : path;
    if (found->count < FOLDERS_MAX)
        found->paths[found->count++] = path;
}

/* A line from the start of a file, or "". */
static const char *read_line(struct setup_plan *plan, const char *folder, const char *name,
                             unsigned line)
{
    char text[2 * PATH_MAX] = "";
    const char *at = text;
    int fd = open(setup_text(plan, "%s/%s", folder, name),
                  O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0)
        return "";
    (void)!read(fd, text, sizeof(text) - 1);
    close(fd);
    for (; line > 0 && *at != 0; at++)
        line -= *at == '\n';
    return setup_text(plan, "%.*s", (int)strcspn(at, "\n"), at);
}

static bool has_file(struct setup_plan *plan, const char *folder, const char *name)
{
    return access(setup_text(plan, "%s/%s", folder, name), F_OK) == 0;
}

static bool belongs_to_postgres(const char *path)
{
    const struct passwd *user = getpwnam("postgres");
    struct stat st;

    return user != NULL && stat(path, &st) == 0 && st.st_uid == user->pw_uid;
}

/* 0 if none runs. The file outlives a crash, but a server always works in its data folder. */
long setup__postmaster_of(struct setup_plan *plan, const char *data)
{
    long pid = strtol(read_line(plan, data, "postmaster.pid", PID_LINE), NULL, 10);
    struct stat its, ours;

    return stat(setup_text(plan, "/proc/%ld/cwd", pid), &its) == 0 && stat(data, &ours) == 0 &&
                   its.st_dev == ours.st_dev && its.st_ino == ours.st_ino
               ? pid
               : 0;
}

static struct folders find_data(struct setup_plan *plan, bool also_empty)
{
    struct folders found = {0};
    glob_t paths = {0};

    glob("{" USUAL_DATA ",/proc/[0-9]*/cwd}", GLOB_BRACE, NULL, &paths);
    for (size_t i = 0; i < paths.gl_pathc; i++) {
        const char *path = paths.gl_pathv[i];
        if (strncmp(path, "/proc/", 6) == 0
                ? belongs_to_postgres(setup_text(plan, "%.*s", (int)strlen(path) - 4, path)) &&
                      setup__postmaster_of(plan, resolved(plan, path)) != 0
                : also_empty || has_file(plan, path, "PG_VERSION"))
            add_folder(plan, &found, path);
    }
    globfree(&paths);
    return found;
}

/* A repeated command finds what the first one has chosen, also once that folder is empty. */
static void take_enrolled(struct setup_plan *plan, const char *group, struct setup_pgdata *pg)
{
    struct gtm_diags diags = {0};
    struct gtm_node *node = gtm_node_load(SETUP_AGENT_FILE, &diags);

    for (size_t i = 0; node != NULL && i < node->members_count; i++) {
        const struct gtm_node_member *m = &node->members[i];
        if (strcmp(m->group, group) != 0 || m->data == NULL || m->bin_dir == NULL ||
            (pg->facts.data[0] != 0 && strcmp(resolved(plan, m->data), pg->facts.data) != 0))
            continue;
        pg->facts.data = setup_text(plan, "%s", m->data);
        pg->bin_dir = setup_text(plan, "%s", m->bin_dir);
    }
    gtm_node_free(node);
    gtm_diags_fini(&diags);
}

static bool choose_data(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    struct folders found = find_data(plan, false);

    if (found.count == 0)
        found = find_data(plan, true);
    if (found.count == 0)
        return setup_refuse(
            plan,
            "Install postgresql, mariadb-server or mysql-server, or create a cluster. If it is in "
            "an unusual place, name its data folder with --cluster /PATH.",
            "this host has no PostgreSQL cluster");
    facts->data = found.paths[0];
    return found.count == 1 ||
           setup_refuse(plan, "Name one of them with --cluster /PATH.",
                        "this host has these PostgreSQL clusters: %s", found.list);
}

/* Adds the folder if the user postgres can run a server of that major version there; 0 is any. */
static void try_programs(struct setup_plan *plan, struct folders *found, const char *folder,
                         unsigned long version)
{
    const char *program = resolved(plan, setup_text(plan, "%s/postgres", folder)), *said;
    const char *const argv[] = {SETUP_AS_POSTGRES, program, "--version", NULL};

    if (folder[0] == '/' && access(program, X_OK) == 0 &&
        setup__run(plan, argv, SETUP_LOOK_MS, &said) && (said = strstr(said, ") ")) != NULL &&
        (version == 0 || strtoul(said + 2, NULL, 10) == version))
        add_folder(plan, found,
                   setup_text(plan, "%.*s", (int)(strrchr(program, '/') - program), program));
}

static bool choose_programs(struct setup_plan *plan, const char *data, struct setup_pgdata *pg)
{
    unsigned long version = strtoul(read_line(plan, data, "PG_VERSION", 0), NULL, 10);
    const char *last = read_line(plan, data, "postmaster.opts", 0);
    const char *slash = memrchr(last, '/', strcspn(last, "\""));
    struct folders found = {0};
    glob_t usual = {0};

    if (version == 0 && strncmp(data, PGDG_DATA, strlen(PGDG_DATA)) == 0)
        version = strtoul(data + strlen(PGDG_DATA), NULL, 10);
    if (slash != NULL)
        try_programs(plan, &found, setup_text(plan, "%.*s", (int)(slash - last), last), version);
    for (const char *at = getenv("PATH"); found.count == 0 && at != NULL && *at != 0;
         at += strspn(at, ":")) {
        try_programs(plan, &found, setup_text(plan, "%.*s", (int)strcspn(at, ":"), at), version);
        at += strcspn(at, ":");
    }
    if (found.count == 0)
        glob(USUAL_PROGRAMS, GLOB_BRACE, NULL, &usual);
    for (size_t i = 0; i < usual.gl_pathc; i++)
        try_programs(plan, &found, usual.gl_pathv[i], version);
    globfree(&usual);
    if (found.count == 0)
        return setup_refuse(
            plan, NAME_PROGRAMS,
            "found no programs of PostgreSQL%s for %s that the user postgres can run",
            version != 0 ? setup_text(plan, " %lu", version) : "", pg->facts.data);
    pg->bin_dir = found.paths[0];
    return found.count == 1 ||
           setup_refuse(plan, NAME_PROGRAMS, "cannot tell which of these programs are for %s: %s",
                        pg->facts.data, found.list);
}

/* What its configuration files say, or NULL. */
static const char *read_setting(struct setup_plan *plan, const struct setup_pgdata *pg,
                                const char *data, const char *name)
{
    const char *const argv[] = {SETUP_AS_POSTGRES,
                                setup_text(plan, "%s/postgres", pg->bin_dir),
                                "-C",
                                name,
                                "-D",
                                data,
                                NULL};
    const char *said;

    return setup__run(plan, argv, SETUP_LOOK_MS, &said) ? said : NULL;
}

/* A server that was started by hand can be within another program's service, such as cron's. */
static const char *find_unit(struct setup_plan *plan, long pid)
{
    const char *const argv[] = {"systemctl", "show", "--property=Id,MainPID", "*.service", NULL};
    const char *said, *wanted = setup_text(plan, "\nMainPID=%ld\n", pid);

    if (!setup__run(plan, argv, SETUP_LOOK_MS, &said))
        return NULL;
    said = setup_text(plan, "\n%s\n\n", said);
    for (const char *end; (end = strstr(said, "\n\n")) != NULL; said = end + 1) {
        const char *unit = setup_text(plan, "%.*s\n", (int)(end - said), said),
                   *id = strstr(unit, "\nId=");
        if (id != NULL && strstr(unit, wanted) != NULL)
            return setup_text(plan, "%.*s", (int)strcspn(id + 4, "\n"), id + 4);
    }
    return NULL;
}

static void find_server(struct setup_plan *plan, const char *data, struct setup_pgdata *pg)
{
    struct setup_enroll_facts *facts = &pg->facts;
    long pid = setup__postmaster_of(plan, facts->data);
    const char *option = strstr(read_line(plan, data, "postmaster.opts", 0), "\"-p\" \"");
    const char *port = pid != 0         ? read_line(plan, data, "postmaster.pid", PORT_LINE)
                       : option != NULL ? option + 6
                                        : read_setting(plan, pg, data, "port");

    facts->port = (unsigned)strtoul(port != NULL ? port : "5432", NULL, 10);
    facts->listen = read_setting(plan, pg, data, "listen_addresses");
    facts->content = has_file(plan, facts->data, "standby.signal") ? SETUP_STANDBY : SETUP_IN_USE;
    facts->running = pid != 0;
    if (!facts->running)
        return;
    pg->unit = find_unit(plan, pid);
    pg->conninfo = setup_text(plan, "host='%s' port=%u dbname=postgres",
                              read_line(plan, data, "postmaster.pid", SOCKET_LINE), facts->port);
}

bool setup__find_pgdata(struct setup_plan *plan, const struct setup_enroll_args *args,
                        struct setup_pgdata *pg)
{
    struct setup_enroll_facts *facts = &pg->facts;

    if (args->cluster != NULL && args->cluster[0] != '/')
        return setup_refuse(plan, "Name its data folder instead: --cluster /PATH.",
                            "this host has no PostgreSQL cluster %s", args->cluster);
    facts->data = args->cluster != NULL ? resolved(plan, args->cluster) : "";
    take_enrolled(plan, args->group, pg);
    if (facts->data[0] == 0 && !choose_data(plan, facts))
        return false;
    bool has_data = has_file(plan, facts->data, "PG_VERSION");
    if (!has_data && !args->standby && pg->bin_dir == NULL)
        return setup_refuse(plan,
                            "Check the path. For a primary, run initdb and start it; for a new "
                            "standby, add --standby.",
                            "%s holds no PostgreSQL cluster", facts->data);
    pg->has_folder = access(facts->data, F_OK) == 0;
    if (pg->has_folder && !belongs_to_postgres(facts->data))
        return setup_refuse(
            plan, "Check the path, or write " SETUP_AGENT_FILE " by hand: see gtm.yaml(5).",
            "%s does not belong to postgres, and gtm-agent.service runs as that user", facts->data);
    const char *known = has_data ? facts->data : setup_text(plan, "%s.before-gtm", facts->data);
    if (pg->bin_dir == NULL && !choose_programs(plan, known, pg))
        return false;
    find_server(plan, known, pg);
    return true;
}
