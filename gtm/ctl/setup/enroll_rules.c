/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives a new standby the pg_hba.conf of another member. Debian keeps that file outside the data
 * folder, so the copy of the primary does not bring it. Root never opens it by a path that the user
 * postgres can redirect. See host_int.h.
 */
#include "gtm/ctl/setup/enroll_pgdata_int.h"

#include <stdio.h>
#include <string.h>

#define DRAFT           "/etc/gtm/pg_hba.conf.new"
#define RULES_MAX_BYTES 60000u /* setup__run cuts off what is much longer */
#define BLANKS          " \t\r"

static const char *path_of(struct setup_plan *plan, const struct setup_enroll_facts *facts)
{
    const char *path;
    const char *const argv[] = {"pg_conftool", "--short", facts->version, facts->name, "show",
                                "hba_file",    NULL};

    if (setup__pgdata(facts) == NULL && setup__run(plan, argv, SETUP_LOOK_MS, &path) &&
        path[0] == '/')
        return path;
    return setup_text(plan, "%s/pg_hba.conf", facts->data);
}

bool setup__read_rules(struct setup_plan *plan, struct setup_enroll_facts *facts)
{
    facts->rules_path = path_of(plan, facts);
    const char *const argv[] = {SETUP_AS_POSTGRES, "cat", facts->rules_path, NULL};

    bool read = setup__run(plan, argv, SETUP_LOOK_MS, &facts->rules);
    return (read && strlen(facts->rules) <= RULES_MAX_BYTES) ||
           setup_refuse(plan, "Copy the rules by hand.", "cannot read %s: %s", facts->rules_path,
                        read ? "it is longer than 60 kB" : facts->rules);
}

/* Returns the number of the first line that the test accepts without its comment, or 0. */
static unsigned find_line(struct setup_plan *plan, const char *text, bool (*test)(const char *line))
{
    for (unsigned number = 1; *text != 0; number++) {
        text += strspn(text, BLANKS);
        size_t len = strcspn(text, "#\n");
        if (len > 0 && test(setup_text(plan, "%.*s", (int)len, text)))
            return number;
        text += strcspn(text, "\n");
        text += *text != 0;
    }
    return 0;
}

static bool is_for_other_hosts(const char *line)
{
    return strncmp(line, "local", 5) != 0 && strstr(line, "127.0.0.1/32") == NULL &&
           strstr(line, "::1/128") == NULL;
}

/* PostgreSQL does not start with a rule whose file or CA is missing, or with a line that a login
 * script has printed. */
static bool may_not_load(const char *line)
{
    static const char *const marks[] = {" @", "\t@", ",@", "map=", "clientcert="};

    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++)
        if (strstr(line, marks[i]) != NULL)
            return true;
    for (const char *at = line; (at = strstr(at + 1, "cert")) != NULL;)
        if (strchr(BLANKS, at[-1]) != NULL && strchr(BLANKS, at[4]) != NULL)
            return true;
    char type[sizeof(" hostnogssenc ") + 1];
    snprintf(type, sizeof(type), " %.*s ", (int)strcspn(line, BLANKS), line);
    return strstr(" local host hostssl hostnossl hostgssenc hostnogssenc ", type) == NULL;
}

bool setup__plan_rules(struct setup_plan *plan, const struct setup_enroll_facts *facts,
                       const char *given)
{
    const char *user = facts->rules_root_only ? "--user=root" : "--user=postgres";
    const char *path = facts->rules_path, *hint = "Copy the rules by hand.";
    unsigned line = find_line(plan, given, may_not_load);

    if (strncmp(given, facts->rules, strlen(facts->rules)) == 0 &&
        strlen(given) <= strlen(facts->rules) + 1)
        return true;
    if (find_line(plan, facts->rules, is_for_other_hosts) > 0) {
        gtm_buf_addf(&plan->notes, "%s has rules for other hosts already, so it stays as it is.\n",
                     path);
        return false;
    }
    if (find_line(plan, given, is_for_other_hosts) == 0) /* such as after a failed ssh */
        return false;
    if (line > 0) {
        gtm_buf_addf(&plan->notes,
                     "The other member's pg_hba.conf is not copied, because its line %u needs a "
                     "CA or another file, or is not a whole rule.\n",
                     line);
        return false;
    }
    setup_add_file(plan, SETUP_REPLACE, DRAFT, "postgres", 0600, given);
    SETUP_ADD_RUN(plan, hint, "runuser", user, "--", "cp", "-p", path,
                  setup_text(plan, "%s.before-gtm", path));
    SETUP_ADD_RUN(plan, hint, "runuser", user, "--", "cp", DRAFT, path);
    SETUP_ADD_RUN(plan, NULL, "rm", DRAFT);
    return true;
}
