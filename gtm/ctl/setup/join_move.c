/* SPDX-License-Identifier: Apache-2.0
 *
 * What join does for a host that has joined before at another address: it puts the new address into
 * the files that the user may have edited, and leaves all else in them. See host_int.h.
 */
#include "gtm/ctl/setup/host_int.h"

#include <glob.h>
#include <string.h>

static bool has_moved(const struct setup_join_facts *facts)
{
    const struct setup_host *now = facts->file->host;
    const struct setup_host *before = facts->joined->host;

    return strcmp(before->address, now->address) != 0 ||
           strcmp(setup_own_address(before), setup_own_address(now)) != 0 ||
           strcmp(setup_public_address(before), setup_public_address(now)) != 0;
}

/* Applications connect to a proxy's address, so the user decides when that changes. */
static void name_other_files(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const char *before = setup_own_address(facts->joined->host);
    glob_t found = {0};

    (void)glob(SETUP_ETC "/{,proxy/}*.yaml", GLOB_BRACE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *text = setup__read(plan, found.gl_pathv[i]);
        for (size_t k = 0; k < SETUP_MOVED_FILES; k++)
            if (strcmp(found.gl_pathv[i], facts->moved[k].path) == 0)
                text = NULL;
        if (text != NULL &&
            strcmp(text, setup_swap_address(plan, text, before,
                                            setup_own_address(facts->file->host))) != 0)
            gtm_buf_addf(&plan->notes, "%s still names %s. Correct it, and restart its service.\n",
                         found.gl_pathv[i], before);
    }
    globfree(&found);
}

static const char *dns_entry(struct setup_plan *plan, const char *before, const char *address)
{
    return setup_text(plan, "%s\"%s\"", before, setup_host_port(plan, address, SETUP_DNS_PORT));
}

/* The second entry of dns.listen is the public address, if the host has that. The text has the
 * host's new own address already, which may have replaced that entry too. */
static const char *move_public_address(struct setup_plan *plan,
                                       const struct setup_join_facts *facts, const char *text)
{
    const struct setup_host *now = facts->file->host;
    const char *start = dns_entry(plan, "listen: [", setup_own_address(now)),
               *at = strstr(text, start);
    const char *const stale[] = {dns_entry(plan, ", ", setup_public_address(facts->joined->host)),
                                 dns_entry(plan, ", ", setup_own_address(now))};

    if (at == NULL)
        return text;
    const char *rest = at += strlen(start),
               *entry = dns_entry(plan, ", ", setup_public_address(now));
    for (size_t i = 0; i < 2; i++)
        if (strncmp(rest, stale[i], strlen(stale[i])) == 0)
            rest += strlen(stale[i]);
    return setup_text(plan, "%.*s%s%s", (int)(at - text), text,
                      facts->has_public_address && strstr(rest, entry + 2) == NULL ? entry : "",
                      rest);
}

void setup__read_moved_files(struct setup_plan *plan, struct setup_join_facts *facts)
{
    static const char *const paths[SETUP_MOVED_FILES] = {
        SETUP_NODE_FILE, SETUP_ETC "/etcd/etcd.env", SETUP_AGENT_FILE, SETUP_MYSQL_FILE};

    if (facts->joined == NULL || !has_moved(facts))
        return;
    for (size_t i = 0; i < SETUP_MOVED_FILES; i++) {
        facts->moved[i].path = paths[i];
        facts->moved[i].text = setup__read(plan, paths[i]);
    }
    name_other_files(plan, facts);
}

bool setup__plan_move(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const struct setup_host *now = facts->file->host;
    bool node_changes = false;

    for (size_t i = 0; facts->joined != NULL && i < SETUP_MOVED_FILES; i++) {
        const struct setup_host *before = facts->joined->host;
        struct gtm_buf out = {0};
        if (facts->moved[i].text == NULL)
            continue;
        for (const char *rest = facts->moved[i].text; *rest != 0;) {
            int len = (int)strcspn(rest, "\n");
            const char *line = setup_text(plan, "%.*s", len + (rest[len] != 0), rest);
            gtm_buf_adds(&out, strcasestr(line, "advertise") != NULL
                                   ? setup_swap_address(plan, line, before->address, now->address)
                                   : setup_swap_address(plan, line, setup_own_address(before),
                                                        setup_own_address(now)));
            rest += len + (rest[len] != 0);
        }
        const char *text = move_public_address(plan, facts, setup_take(plan, &out));
        node_changes |= i == 0 && strcmp(text, facts->moved[i].text) != 0;
        setup_add_file(plan, SETUP_REPLACE, facts->moved[i].path, "root", 0644, text);
        plan->risk = "This host has another address now, so its node and its member of etcd will "
                     "be restarted.";
    }
    return node_changes;
}
