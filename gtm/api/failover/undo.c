/* SPDX-License-Identifier: Apache-2.0
 *
 * The state of a delayed standby as JSON, and the parsing of commands for it
 * (replication/core/undo/undo.h). group_members.c commits those, and failover.c begins an undo. See
 * deploy/openapi.yaml.
 */
#include "replication/core/undo/undo.h"

#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/base/timetext.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void gtm_api_add_delay(struct gtm_json *object, const struct repl_view *view, int member)
{
    const struct repl_report *report = repl_fresh_report(view, member);
    const struct repl_delay delay = report ? report->db.delay : (struct repl_delay){0};
    const struct repl_undo *undo = &view->own->undo;
    char why[REPL_TEXT_BYTES] = "";
    if (member != repl_delayed_member(view)) {
        gtm_json_add_null(object, "delay");
        return;
    }
    struct gtm_json *one = gtm_json_add_object(object, "delay");
    uint64_t ms = delay.set.ms || member < 0 ? delay.set.ms : view->spec->members[member].delay_ms;
    bool stops = undo->stop.timeline && repl_position_compare(undo->stop, delay.set.stop) == 0;
    gtm_json_add_str(one, "state", repl_delay_state_names[repl_delay_state(view, member, why)]);
    gtm_json_add_text(one, "why", why[0] || !report ? why : report->trouble);
    gtm_json_add_num(one, "seconds", (double)ms / 1000);
    gtm_json_add_num_if(one, "min_seconds", delay.min_ms, (double)delay.min_ms / 1000);
    gtm_json_add_time(one, "replayed", delay.replayed_ms);
    gtm_json_add_num_if(one, "before", stops, undo->xid);
    gtm_json_add_bool(one, "settled",
                      report && delay.set.order_ms == undo->at_ms && delay.applied &&
                          repl_position_compare(undo->stop, delay.set.stop) == 0);
}

static void add_look(struct gtm_json *look, const struct repl_suspect *suspect)
{
    char lsn[24];
    snprintf(lsn, sizeof(lsn), "%X/%X", (unsigned)(suspect->look.lsn >> 32),
             (unsigned)suspect->look.lsn);
    gtm_json_add_str(look, "lsn", suspect->look.timeline ? lsn : NULL);
    gtm_json_add_i64(look, "step", suspect->step);
    gtm_json_add_i64(look, "steps", suspect->steps);
    gtm_json_add_i64(look, "lacks_commits", (int64_t)suspect->lacks);
    gtm_json_add_time(look, "lacks_after", suspect->lacks ? suspect->lacks_after_ms : 0);
    gtm_json_add_num_if(look, "overlaps", suspect->overlaps, suspect->overlaps);
}

static void add_suspect(struct gtm_json *one, const struct repl_suspect *suspect)
{
    gtm_json_add_i64(one, "xid", suspect->xid);
    gtm_json_add_time(one, "committed", suspect->time_ms);
    gtm_json_add_str(one, "harm", repl_harm_names[suspect->harm]);
    gtm_json_add_text(one, "database", suspect->database);
    gtm_json_add_text(one, "tables", suspect->tables);
    gtm_json_add_bool(one, "more_tables", suspect->more);
    gtm_json_add_i64(one, "rows", (int64_t)suspect->rows);
    gtm_json_add_i64(one, "commits_since", (int64_t)suspect->commits_since);
    gtm_json_add_i64(one, "last_xid", suspect->last_xid);
    gtm_json_add_i64(one, "entries", suspect->entries);
    gtm_json_add_bool(one, "unnamed", suspect->unnamed);
    gtm_json_add_bool(one, "partial", suspect->partial);
    add_look(gtm_json_add_object(one, "look"), suspect);
}

static void add_search(struct gtm_json *item, const struct repl_view *view, int member)
{
    const struct repl_search_result *found = repl_search_answer(view, member);
    if (!repl_search_lasts(view)) {
        gtm_json_add_null(item, "search");
        return;
    }
    struct gtm_json *search = gtm_json_add_object(item, "search");
    gtm_json_add_time(search, "asked", view->own->undo.search.at_ms);
    gtm_json_add_bool(search, "done", found != NULL);
    gtm_json_add_text(search, "incomplete", found ? found->why : NULL);
    gtm_json_add_time(search, "until", found ? found->until_ms : 0);
    gtm_json_add_i64(search, "earlier", found ? (int64_t)found->earlier : 0);
    struct gtm_json *list = gtm_json_add_array(search, "suspects");
    for (unsigned i = 0; found && i < found->count; i++)
        add_suspect(gtm_json_append_object(list), &found->suspects[i]);
    if (found && found->target.xid)
        add_suspect(gtm_json_add_object(search, "target"), &found->target);
    else
        gtm_json_add_null(search, "target");
    struct gtm_json *damage =
        found ? gtm_json_parse(found->damage, strlen(found->damage), NULL) : NULL;
    gtm_json_add_time(search, "read", found ? found->read_ms : 0);
    gtm_json_add(search, "damage", damage ? damage : gtm_json_array());
}

struct gtm_json *gtm_api_undo_json(const struct repl_view *view, const char *means)
{
    int member = repl_delayed_member(view), primary = view->own->member;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "group", view->spec->name);
    gtm_api_add_member(item, "member", view->spec, member);
    gtm_json_add_str(item, "host", member < 0 ? NULL : view->spec->members[member].host);
    gtm_json_add_num_if(item, "port", member >= 0,
                        member < 0 ? 0 : view->spec->members[member].port);
    gtm_json_add_str(item, "primary_host", primary < 0 ? NULL : view->spec->members[primary].host);
    gtm_json_add_num_if(item, "primary_port", primary >= 0,
                        primary < 0 ? 0 : view->spec->members[primary].port);
    gtm_json_add_time(item, "asked", view->own->undo.at_ms);
    gtm_json_add_str(item, "means", means);
    gtm_api_add_delay(item, view, member);
    add_search(item, view, member);
    return item;
}

void gtm_api_get_group_undo(struct gtm_api_req *req)
{
    const char *group = gtm_api_path(req, "group");
    struct gtm_group_now now;
    struct gtm_error err = {0};
    if (!gtm_api_has_group(req, group))
        return;
    if (gtm_api_group_now(gtm_api_parts(req), group, false, NULL, &now, &err))
        gtm_api_problem(req, 409, "blocked", "group %s: %s", group, err.text);
    else
        gtm_api_item(req, 200, "Undo", gtm_api_undo_json(&now.group.view, NULL));
}

const char *gtm_api_read_before(const struct gtm_json *body, bool takes_time,
                                struct repl_search *ret)
{
    const char *text = gtm_json_str(body, "before", "");
    size_t digits = strspn(text, "0123456789");
    unsigned long long xid = digits && digits <= 10 && !text[digits] ? strtoull(text, NULL, 10) : 0;
    *ret = (struct repl_search){.xid = xid <= UINT32_MAX ? (uint32_t)xid : 0};
    if (ret->xid || (takes_time && gtm_time_parse(text, &ret->time_ms) == GTM_OK && ret->time_ms))
        return NULL;
    return takes_time
               ? "before must be a text with the ID of a transaction that a search has found, "
                 "or with a time such as 2027-01-31T14:02:00Z"
               : "before must be a text with the ID of a transaction that a search has found";
}

static bool read_count(const struct gtm_json *body, const char *key, uint32_t *ret)
{
    int64_t count = gtm_json_i64(body, key, 0);
    *ret = count > 0 && count <= INT32_MAX ? (uint32_t)count : 0;
    return *ret || !gtm_json_get(body, key);
}

const char *gtm_api_read_undo(const struct gtm_json *body, enum repl_undo_command *ret_command,
                              struct repl_search *ret_before)
{
    bool has_before = gtm_json_get(body, "before") != NULL;
    *ret_before = (struct repl_search){0};
    for (*ret_command = 0; *ret_command < REPL_UNDO_COMMANDS; ++*ret_command)
        if (strcmp(repl_undo_command_names[*ret_command], gtm_json_str(body, "action", "")) == 0)
            break;
    if (*ret_command == REPL_UNDO_COMMANDS)
        return "action must be hold, release, search or look";
    bool searches = *ret_command == REPL_UNDO_SEARCH;
    const char *error = has_before ? "only search and look take before" : NULL;
    if (*ret_command == REPL_UNDO_LOOK || (searches && has_before))
        error = gtm_api_read_before(body, searches, ret_before);
    if (!read_count(body, "step", &ret_before->step) ||
        !read_count(body, "skip", &ret_before->skip))
        return "step and skip must be whole numbers from 1 on";
    if ((ret_before->skip && !searches) || (ret_before->step && !has_before))
        return "only search takes skip, and step needs before";
    return error;
}
