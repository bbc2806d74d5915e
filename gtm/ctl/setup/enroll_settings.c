/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives a new standby the settings in another member's postgresql.conf. Debian keeps that file
 * outside the data folder, so after a failover the clients would otherwise meet the package's
 * memory sizes and time zone. See host_int.h.
 */
#include "gtm/ctl/setup/enroll_pgdata_int.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SETTINGS_MAX 500
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789_."

/* Patterns of names, with a blank after each. These describe one host or its role. */
#define OF_THE_HOST                                                                         \
    "cluster_name data_directory hba_file ident_file external_pid_file listen_addresses "   \
    "port unix_socket_* stats_temp_directory dynamic_shared_memory_type hot_standby gtm.* " \
    "primary_* recovery_target* recovery_min_apply_delay promote_* *_standby_names "        \
    "*_standby_slots default_transaction_read_only "
/* These need a file, package or locale that the new host may lack, or may hold a secret. */
#define BY_HAND \
    "ssl* krb_* lc_* huge_page* archive_mode *_command *_librar* *_file *_directory *.* "
/* initdb and Debian write these, so they are not a choice of the new host's owner. */
#define AS_INSTALLED                                                               \
    "max_connections=100 shared_buffers=128MB max_wal_size=1GB min_wal_size=80MB " \
    "*timezone=* datestyle=* default_text_search_config=* log_line_prefix=* "

struct setting {
    const char *name;
    const char *value; /* without quotes; NULL if the line has only a name */
};

static bool matches(struct setup_plan *plan, const char *patterns, const char *text)
{
    for (size_t len; *patterns != 0; patterns += len + 1) {
        len = strcspn(patterns, " ");
        if (fnmatch(setup_text(plan, "%.*s", (int)len, patterns), text, 0) == 0)
            return true;
    }
    return false;
}

/* Reads lines as pg_conftool prints them, and skips others. False at the end of the text. */
static bool next_setting(struct setup_plan *plan, const char **text, struct setting *ret)
{
    while (*(*text += strspn(*text, "\r\n")) != 0) {
        const char *line = *text, *rest = line + strspn(line, NAME_LETTERS);
        *text += strcspn(line, "\r\n");
        if (rest == line || (rest != *text && strncmp(rest, " = ", 3) != 0))
            continue;
        *ret = (struct setting){.name = setup_text(plan, "%.*s", (int)(rest - line), line)};
        if (rest != *text) {
            int len = (int)(*text - rest) - 3, quoted = len >= 2 && rest[3] == '\'';
            ret->value = setup_text(plan, "%.*s", len - 2 * quoted, rest + 3 + quoted);
        }
        return true;
    }
    return false;
}

/* pg_conftool writes a word such as 2024_app without quotes, and PostgreSQL would not start. */
static bool is_bad_number(const char *value)
{
    const char *unit = value + strspn(value, "0123456789.");

    return unit != value &&
           (unit[strspn(unit, " BGMTdhikmnsu")] != 0 || strchr(value, '.') != strrchr(value, '.'));
}

static bool can_be_copied(struct setup_plan *plan, const struct setting *setting)
{
    return setting->value != NULL && strpbrk(setting->value, "'\\") == NULL &&
           !is_bad_number(setting->value) && !matches(plan, BY_HAND, setting->name);
}

static const char *path_of(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    return setup_text(plan, "/etc/postgresql/%s/%s/postgresql.conf", facts->version, facts->name);
}

static bool find_setting(struct setup_plan *plan, const char *text, const char *name,
                         struct setting *ret)
{
    const char *start = setup_text(plan, "\n%s", name);

    while ((text = strstr(text, start)) != NULL && next_setting(plan, &text, ret))
        if (strcmp(ret->name, name) == 0)
            return true;
    return false;
}

/* pg_conftool drops the backslashes of the values that it shows. Returns the names of those. */
static const char *find_escaped(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    const char *folder = setup_text(plan, "/etc/postgresql/%s/%s", facts->version, facts->name);
    const char *const argv[] = {SETUP_AS_POSTGRES,
                                "grep",
                                "-RhoPs",
                                "--include=*.conf",
                                "^\\s*\\K[\\w.]+(?=[\\s=]*'[^']*\\\\)",
                                folder,
                                NULL};
    const char *names = "";

    (void)setup__run(plan, argv, SETUP_LOOK_MS, &names); /* it fails if there are none */
    return setup_text(plan, "\n%s", names);
}

const char *setup__read_settings(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    struct gtm_buf out = {0};
    struct setting one, same;
    const char *text = "";

    if (setup__pgdata(facts) != NULL) /* the file is in the data folder, and is copied with it */
        return "";
    const char *path = path_of(plan, facts);
    const char *const argv[] = {SETUP_AS_POSTGRES, "pg_conftool", path, "show", "all", NULL};
    if (!setup__run(plan, argv, SETUP_LOOK_MS, &text)) {
        setup_refuse(plan, "Copy the settings by hand.", "cannot read %s: %s", path, text);
        return NULL;
    }
    const char *escaped = find_escaped(plan, facts);
    while (next_setting(plan, &text, &one)) {
        if (matches(plan, OF_THE_HOST, one.name))
            continue;
        if (one.value != NULL && !find_setting(plan, escaped, one.name, &same) &&
            (can_be_copied(plan, &one) ||
             matches(plan, "ssl ssl_*_file lc_* *_librar* ", one.name)))
            gtm_buf_addf(&out, "\n%s = '%s'", one.name, one.value);
        else
            gtm_buf_addf(&out, "\n%s", one.name);
    }
    return setup_take(plan, &out);
}

/* A smaller host could not start with the primary's shared_buffers. A bare number counts pages. */
static bool fits_memory(const struct setting *setting)
{
    static const char units[] = "BkMGT";
    char *unit;
    double bytes = strtod(setting->value, &unit);

    unit += strspn(unit, " ");
    bytes *= *unit != 0 ? (double)(UINT64_C(1) << 10 * (strchrnul(units, *unit) - units)) : 8192;
    return strcmp(setting->name, "shared_buffers") != 0 ||
           bytes <= (double)sysconf(_SC_PHYS_PAGES) * (double)sysconf(_SC_PAGESIZE) / 2;
}

void setup__plan_settings(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                          const char *given)
{
    const char *path = path_of(plan, facts), *hint = "Copy the settings by hand.";
    struct gtm_buf left = {0};
    struct setting wanted, own;

    for (unsigned count = 1; next_setting(plan, &given, &wanted); count++) {
        if (count > SETTINGS_MAX) {
            setup_refuse(plan, hint, "there are more than %d settings", SETTINGS_MAX);
            break;
        }
        bool is_set = find_setting(plan, facts->settings, wanted.name, &own);
        const char *value = is_set && own.value != NULL ? own.value : "";
        if (matches(plan, OF_THE_HOST, wanted.name) ||
            (is_set && own.value != NULL && wanted.value != NULL &&
             strcmp(value, wanted.value) == 0))
            continue;
        if (can_be_copied(plan, &wanted) && fits_memory(&wanted) &&
            (!is_set || matches(plan, AS_INSTALLED, setup_text(plan, "%s=%s", own.name, value))))
            SETUP_ADD_RUN(plan, hint, "runuser",
                          facts->config_root_only ? "--user=root" : "--user=postgres", "--",
                          "pg_conftool", "--", path, "set", wanted.name, wanted.value);
        else
            gtm_buf_addf(&left, "%s%s", left.len > 0 ? ", " : "", wanted.name);
    }
    if (left.len > 0)
        gtm_buf_addf(
            &plan->notes,
            "These settings of the other member may differ, and are not copied. Check them in "
            "%s before this member takes over: %s\n",
            path, setup_take(plan, &left));
    gtm_buf_fini(&left);
}
