/* SPDX-License-Identifier: Apache-2.0
 *
 * How the server is launched: which programs, which options, which folder of configuration.
 */
#include "replication/driver/postgresql/postgresql_int.h"

#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"
#include "replication/driver/unit.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* The command of its last start; the arguments point into the text, which is for gtm_free. */
static char *read_options(struct pg *pg, const char *args[PG_ARGS_MAX], size_t *ret_count)
{
    const struct pg_path paths[] = {pg_in_data(pg, "postmaster.opts"),
                                    pg_in_state(pg, "postmaster.opts")};
    /* After a major upgrade the saved one names the old programs and configuration. */
    bool current = pg_file_is(pg_in_state(pg, "version").s, pg_path("%u\n", pg->version).s);
    for (size_t i = 0; i < (current ? 2u : 1u); i++) {
        char *text = pg_read(pg, paths[i].s);
        *ret_count = text ? pg_parse_options(text, args, PG_ARGS_MAX) : 0;
        if (*ret_count)
            return text;
        gtm_free(text);
    }
    return NULL;
}

struct pg_path pg_last_bin_dir(struct pg *pg)
{
    const char *args[PG_ARGS_MAX];
    size_t count;
    char *text = read_options(pg, args, &count);
    const char *slash = text ? strrchr(text, '/') : NULL;
    struct pg_path folder = pg_path("%.*s", slash ? (int)(slash - text) : 0, slash ? text : "");
    gtm_free(text);
    return folder;
}

/* On the command line these would win over what the driver sets. */
static bool is_reserved(const char *assignment)
{
    static const char *const names[] = {"primary_conninfo=",
                                        "primary_slot_name=",
                                        "restore_command=",
                                        "recovery_target_timeline=",
                                        "synchronous_standby_names=",
                                        "hot_standby=",
                                        "data_directory="};
    char plain[32] = "";
    for (size_t i = 0; assignment[i] && i + 1 < sizeof(plain); i++)
        plain[i] = assignment[i] == '-' ? '_' : (char)tolower((unsigned char)assignment[i]);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (pg_begins(plain, names[i]))
            return true;
    return false;
}

/* Appends to argv, which ends with NULL. *folder: where postgresql.conf is looked for. */
static void keep_options(const char **args, size_t count, const char **argv, struct pg_path *folder)
{
    while (*argv)
        argv++;
    for (size_t i = 1; i < count && !pg_same(args[i], PG_RAISED_MARK); i++) {
        const char *arg = args[i];
        bool known = arg[0] == '-' && arg[1] && strchr("Dc-", arg[1]);
        bool apart = known && !arg[2] && i + 1 < count;
        const char *value = apart ? args[++i] : known ? arg + 2 : "";
        if (known && arg[1] == 'D') {
            /* Only a folder of configuration: that of the data may have been moved or copied. */
            if (*value == '/' && pg_exists(pg_path("%s/postgresql.conf", value).s) &&
                !pg_exists(pg_path("%s/PG_VERSION", value).s))
                *folder = pg_path("%s", value);
        } else if (!is_reserved(value)) {
            *argv++ = arg;
            if (apart)
                *argv++ = value;
        }
    }
}

static bool match_cluster(struct pg *pg, const char *path, const char *name, void *ret)
{
    char *text = pg_read(pg, pg_path("%s/postgresql.conf", path).s);
    const char *line = text ? strstr(text, "\ndata_directory") : NULL;
    const char *quote = line ? line + 1 + strcspn(line + 1, "'\n") : "";
    (void)name;
    if (*quote++ == '\'' &&
        pg_is_same_place(pg_path("%.*s", (int)strcspn(quote, "'\n"), quote).s, pg->data))
        *(struct pg_path *)ret = pg_path("%s", path);
    gtm_free(text);
    return true;
}

struct pg_path pg_debian_folder(struct pg *pg)
{
    const char *root = getenv("PG_CLUSTER_CONF_ROOT");
    struct pg_path folder = {""};
    pg_each_file(pg, pg_path("%s/%u", root ? root : "/etc/postgresql", pg->version).s,
                 match_cluster, &folder);
    return folder;
}

struct pg_path pg_unit_name(struct pg *pg)
{
    struct pg_path folder = pg_debian_folder(pg);
    if (!*folder.s || !repl_unit_has_helper() || (pg->config && pg->config->environment))
        return (struct pg_path){""};
    return pg_path("postgresql@%u-%s.service", pg->version, basename(folder.s));
}

static bool has_postmaster(void *ctx)
{
    struct pg *pg = ctx;
    return pg_find_postmaster(pg) && pg->postmaster;
}

/* The unit decides nothing: it starts a primary only if the agent has just removed standby.signal.
 * But it cannot put the server under a watchdog before its first write. And if its last server has
 * ended before it answered, the agent starts the next one, whose exit says why. If that one ends
 * too, the unit was not at fault, and gets the next try. */
static bool start_unit(struct pg *pg)
{
    struct pg_path unit = pg_unit_name(pg);
    if (!*unit.s || pg->needs_guard || pg->unit_unproven)
        return false;
    pg->unit_unproven = true;
    pg->stopped = 0;
    if (!repl_unit_restart(unit.s, has_postmaster, pg))
        return false;
    pg_save_environment(pg); /* for the path of its log; a check names a failure */
    return true;
}

/* The unit would drop the owner's own options. `options` ends with NULL. */
static bool suits_unit(const char *const *options)
{
    while (*options && (pg_same(*options, "-c") || pg_begins(*options, "config_file=")))
        options++;
    return !*options;
}

void pg_check_unit(struct pg *pg, struct repl_defects *defects)
{
    const char *args[PG_ARGS_MAX], *options[PG_ARGS_MAX + 1] = {NULL};
    char own[REPL_UNIT_BYTES];
    size_t count;
    if (!repl_unit_has_helper() || !pg->postmaster || repl_unit_of(pg->postmaster, own) ||
        pg->call->spec->on_store_loss == REPL_FENCE) /* it may have to start under its watchdog */
        return;
    struct pg_path unit = pg_unit_name(pg), folder = {""};
    char *text = read_options(pg, args, &count);
    keep_options(args, count, options, &folder);
    bool raised = false; /* limits, which the unit would not raise */
    for (size_t i = 0; i < count; i++)
        raised |= pg_same(args[i], PG_RAISED_MARK);
    if (*unit.s && !raised && suits_unit(options))
        pg_defect(defects, REPL_DEFECT_OUTSIDE_UNIT, "%s", unit.s);
    gtm_free(text);
}

bool pg_spawn_server(struct pg *pg)
{
    struct pg_path program, folder = pg_path("%s", pg->data), log = pg_log_path(pg);
    struct pg_path data = pg_path("data_directory=%s", pg->data), raised[PG_LIMITS];
    const char *args[PG_ARGS_MAX],
        *argv[PG_ARGS_MAX + 6 + PG_RAISED_ARGS] = {program.s, "-D", folder.s, "-c", data.s};
    size_t count;
    if (!pg_find_program(pg, "postgres", &program))
        return false;
    int fd = open(log.s, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        return pg_fail_errno(pg, "open", log.s);
    char *text = read_options(pg, args, &count);
    if (!text && *pg_debian_folder(pg).s)
        folder = pg_debian_folder(pg); /* it was never started */
    keep_options(args, count, argv, &folder);
    size_t plain = 0;
    while (argv[plain])
        plain++;
    bool usual = suits_unit(argv + 5);
    /* A primary that has handed over wrote those limits itself. */
    if (pg_exists(pg_in_data(pg, "standby.signal").s) && pg->control.state != PG_SHUT_DOWN)
        pg_raise_limits(pg, argv, raised);
    pg->log_from = lseek(fd, 0, SEEK_END);
    bool by_unit = usual && !argv[plain] && start_unit(pg); /* which takes no raised limits */
    pid_t pid = by_unit ? 0 : pg_spawn(pg, argv, fd, false);
    close(fd);
    gtm_free(text);
    pg->child = pid < 0 ? 0 : pid;
    pg->stopped = 0;
    return pid >= 0;
}
