/* SPDX-License-Identifier: Apache-2.0
 *
 * What join does for a host that has joined before at another address: it puts the new address into
 * the files that the user may have edited, and leaves all else in them. See host_int.h.
 */
#include "gtm/ctl/setup/host_int.h"

#include <string.h>

static bool has_moved(const struct setup_join_facts *facts)
{
    const struct setup_host *now = facts->file->host;
    const struct setup_host *before = facts->joined != NULL ? facts->joined->host : now;

    return strcmp(before->address, now->address) != 0 ||
           strcmp(setup_own_address(before), setup_own_address(now)) != 0;
}

void setup__read_moved_files(struct setup_plan *plan, struct setup_join_facts *facts)
{
    static const char *const paths[SETUP_MOVED_FILES] = {
        SETUP_NODE_FILE, SETUP_ETC "/etcd/etcd.env", SETUP_AGENT_FILE, SETUP_MYSQL_FILE};

    for (size_t i = 0; has_moved(facts) && i < SETUP_MOVED_FILES; i++) {
        facts->moved[i].path = paths[i];
        facts->moved[i].text = setup__read(plan, paths[i]);
    }
}

bool setup__plan_move(struct setup_plan *plan, const struct setup_join_facts *facts)
{
    const struct setup_host *now = facts->file->host;
    bool node_changes = false;

    for (size_t i = 0; i < SETUP_MOVED_FILES; i++) {
        const struct setup_host *before = facts->joined != NULL ? facts->joined->host : now;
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
        const char *text = setup_take(plan, &out);
        node_changes |= i == 0 && strcmp(text, facts->moved[i].text) != 0;
        setup_add_file(plan, SETUP_REPLACE, facts->moved[i].path, "root", 0644, text);
        plan->risk = "This host has another address now, so its node and its member of etcd will "
                     "be restarted.";
    }
    return node_changes;
}
