/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl undo hold, release, list, look, script and run. Each waits until the delayed member's
 * agent confirms, since a request alone protects nothing. (`undo look` replays that member up to
 * just before a transaction, so that the old rows can be read.)
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/undo_damage.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define POLL_MS         100
#define REPORT_AFTER_MS 3000u
#define LIST_ENTRIES    2000   /* of damage; each page of about 40 is a request to the agent */
#define GIVE_UP_MS      30000u /* while the agent reports an error, or does not report */

/* before may be NULL. */
static int post_action(struct ctl *ctl, const char *action, const char *before, size_t skip,
                       bool dry_run, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();

    gtm_json_add_str(body, "action", action);
    if (before != NULL)
        gtm_json_add_str(body, "before", before);
    if (before != NULL && ctl->step > 1)
        gtm_json_add_i64(body, "step", (int64_t)ctl->step);
    if (skip > 0)
        gtm_json_add_i64(body, "skip", (int64_t)skip);
    if (ctl->reason != NULL)
        gtm_json_add_str(body, "reason", ctl->reason);
    return ctl_post_change(ctl, ctl_path("/api/v1/groups/%s/undo", ctl->argv[0]), body, dry_run,
                           ret_root);
}

/* Returns CTL_OK if the agent has done what `asked` shows, CTL_CONFLICT if a later request has
 * replaced that, and otherwise CTL_RUNNING. */
static int check_progress(const struct gtm_json *asked, const struct gtm_json *item, bool searches)
{
    const struct gtm_json *delay = gtm_json_get(item, "delay");
    const struct gtm_json *request = searches ? gtm_json_get(item, "search") : item;
    const char *mine = ctl_text(searches ? gtm_json_get(asked, "search") : asked, "asked");
    int order = strcmp(ctl_text(request, "asked"), mine);

    if (order != 0)
        return order > 0 ? CTL_CONFLICT : CTL_RUNNING;
    if (searches)
        return gtm_json_bool(request, "done", false) ? CTL_OK : CTL_RUNNING;
    return gtm_json_bool(delay, "settled", false) && !ctl_has(delay, "state", "replaying") &&
                   !ctl_has(delay, "state", "unavailable")
               ? CTL_OK
               : CTL_RUNNING;
}

/* Replaces *root, the answer to a request, by the state in which that is done. */
static int await_agent(struct ctl *ctl, const char *action, struct gtm_json **root)
{
    struct gtm_json *asked = *root;
    uint64_t began_ms = ctl_now_ms(), healthy_ms = began_ms;
    bool searches = strcmp(action, "search") == 0, reported = false;
    int rc = CTL_RUNNING;

    for (*root = NULL; rc == CTL_RUNNING;) {
        gtm_json_free(*root);
        *root = NULL;
        ctl_sleep_ms(POLL_MS);
        rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s/undo", ctl->argv[0]), root);
        if (rc != CTL_OK)
            break;
        const struct gtm_json *item = gtm_json_get(*root, "item");
        const char *why = gtm_json_str(gtm_json_get(item, "delay"), "why", NULL);
        const char *member = gtm_json_str(item, "member", NULL);
        if (member == NULL && strcmp(action, "release") != 0) {
            rc = ctl_fail(CTL_FAILED,
                          "%s no longer has a delayed member, so the request was not carried out: "
                          "gtmctl replication show %s",
                          ctl->argv[0], ctl->argv[0]);
            break;
        }
        uint64_t now_ms = ctl_now_ms();
        healthy_ms = why == NULL ? now_ms : healthy_ms;
        rc = member == NULL ? CTL_OK : check_progress(gtm_json_get(asked, "item"), item, searches);
        if (rc == CTL_CONFLICT)
            ctl_error("another request has replaced this one: gtmctl audit list");
        if (rc == CTL_RUNNING && (ctl->timeout_given ? now_ms - began_ms >= ctl->timeout_ms
                                                     : now_ms - healthy_ms >= GIVE_UP_MS)) {
            ctl_error("%s has not done this yet, and the request stands%s%s", member,
                      why != NULL ? ": " : "", why != NULL ? why : "");
            break;
        }
        if (rc == CTL_RUNNING && !reported && now_ms - began_ms >= REPORT_AFTER_MS) {
            ctl_hint("Waiting for %s, which %s.", member,
                     searches ? "reads its WAL" : "changes its replay");
            reported = true;
        }
    }
    gtm_json_free(asked);
    return rc;
}

static int request_and_wait(struct ctl *ctl, const char *action, const char *before,
                            struct gtm_json **ret_root)
{
    int rc = post_action(ctl, action, before, 0, false, ret_root);

    return rc == CTL_OK ? await_agent(ctl, action, ret_root) : rc;
}

/* Says what the request means. Unless that was all (--dry-run), it asks for a confirmation. */
static int preview(struct ctl *ctl, const char *action, const char *before)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = post_action(ctl, action, before, 0, true, &root);
    const char *means = ctl_text(gtm_json_get(root, "item"), "means");

    if (rc == CTL_OK && ctl->dry_run) {
        ctl_line(&out, 2, "%s.", means);
        gtm_buf_adds(&out, "(dry run: nothing was changed)\n");
        rc = ctl_show_text(ctl, root, &out);
    } else if (rc == CTL_OK) {
        ctl_hint("%s.", means);
        rc = ctl_confirm(ctl);
    }
    gtm_json_free(root);
    return rc;
}

/* --- hold and release --- */

static void print_hold(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const char *member = gtm_json_str(item, "member", "The member");
    const char *replayed = gtm_json_str(gtm_json_get(item, "delay"), "replayed", NULL);

    if (strcmp(ctl->command->verb, "hold") == 0)
        ctl_line(out, 2, "%s is held%s%s. Next: gtmctl undo list %s", member,
                 replayed != NULL ? ", and has replayed the commits up to " : "",
                 replayed != NULL ? replayed : "", ctl->argv[0]);
    else
        ctl_line(out, 2, "%s replays again.", member);
}

int ctl_undo_hold(struct ctl *ctl)
{
    const char *action = ctl->command->verb;
    struct gtm_json *root = NULL;
    int rc = ctl->dry_run || strcmp(action, "hold") != 0 ? preview(ctl, action, NULL) : CTL_OK;

    if (rc != CTL_OK || ctl->dry_run)
        return rc;
    rc = request_and_wait(ctl, action, NULL, &root);
    if (rc == CTL_OK)
        rc = ctl_print(ctl, root, print_hold);
    gtm_json_free(root);
    return rc;
}

/* --- list --- */

static int show_list(const struct ctl *ctl, const struct gtm_json *item)
{
    static const struct ctl_column columns[] = {
        {"COMMITTED", "committed", CTL_COL_TEXT, false, false},
        {"XID", "xid", CTL_COL_TEXT, false, true},
        {"COMMITS-SINCE", "commits_since", CTL_COL_TEXT, false, true},
        {"WHAT", "what", CTL_COL_LINE, false, false},
        {0}};
    const struct gtm_json *search = gtm_json_get(item, "search"),
                          *delay = gtm_json_get(item, "delay");
    struct gtm_json *rows = gtm_json_copy(gtm_json_get(search, "suspects"));
    const char *member = gtm_json_str(item, "member", "?"), *group = ctl->argv[0];
    struct gtm_buf out = {0};

    for (struct gtm_json *row = gtm_json_first(rows); row != NULL; row = gtm_json_next(row)) {
        struct gtm_buf what = {0};
        ctl_undo_describe(&what, item, row);
        gtm_json_add_str(row, "what", what.data);
        gtm_buf_fini(&what);
    }
    if (gtm_json_count(rows) > 0)
        ctl_table(ctl, &out, rows, columns);
    else
        ctl_hint("No transaction that %s has yet to replay drops or alters a table, or changes "
                 "1,000 rows.",
                 member);
    int rc = ctl_put(&out);
    fflush(stdout);
    if (gtm_json_i64(search, "earlier", 0) > 0)
        ctl_hint("There are %" PRId64 " earlier ones: gtmctl undo list %s --before %" PRId64,
                 gtm_json_i64(search, "earlier", 0), group,
                 gtm_json_i64(gtm_json_first(rows), "xid", 0));
    if (gtm_json_count(gtm_json_get(search, "damage")) >= LIST_ENTRIES)
        ctl_hint("For all that one of them did: gtmctl undo look %s --before XID --dry-run", group);
    if (ctl_has(delay, "state", "delaying"))
        ctl_hint("%s goes on replaying. To stop that: gtmctl undo hold %s", member, group);
    gtm_json_free(rows);
    return rc;
}

static size_t entries_wanted(const struct ctl *ctl, const struct gtm_json *found)
{
    int64_t count = gtm_json_i64(gtm_json_get(found, "target"), "entries", 0);

    if (strcmp(ctl->command->verb, "list") != 0)
        return (size_t)count;
    EACH_ITEM(one, gtm_json_get(found, "suspects"))
        count += gtm_json_i64(one, "entries", 0);
    return count < LIST_ENTRIES ? (size_t)count : LIST_ENTRIES;
}

/* Appends the further pages of the list of damage to the first. */
static int fetch_damage(struct ctl *ctl, const struct gtm_json *found)
{
    struct gtm_json *damage = gtm_json_get(found, "damage");
    int rc = CTL_OK;

    for (size_t had; rc == CTL_OK && (had = gtm_json_count(damage)) < entries_wanted(ctl, found);) {
        struct gtm_json *root = NULL;
        rc = post_action(ctl, "search", ctl->from, had, false, &root);
        if (rc == CTL_OK)
            rc = await_agent(ctl, "search", &root);
        const struct gtm_json *page = gtm_json_pointer(root, "/item/search");
        EACH_ITEM(one, gtm_json_get(page, "damage"))
            gtm_json_append(damage, gtm_json_copy(one));
        if (rc == CTL_OK && (gtm_json_count(damage) == had || !ctl_same(page, found, "read")))
            rc = ctl_fail(CTL_CONFLICT, "another search has replaced this one: repeat the command");
        gtm_json_free(root);
    }
    return rc;
}

/* A search that has not reached the present says so, and one for a transaction must find it. */
static int search_damage(struct ctl *ctl, struct gtm_json **ret_root)
{
    int rc = request_and_wait(ctl, "search", ctl->from, ret_root);
    const struct gtm_json *item = gtm_json_get(*ret_root, "item");
    const struct gtm_json *found = gtm_json_get(item, "search");

    if (rc == CTL_OK)
        rc = fetch_damage(ctl, found);
    if (rc == CTL_OK && gtm_json_str(found, "incomplete", NULL) != NULL)
        ctl_hint("The search read the commits only up to %s: %s",
                 gtm_json_str(found, "until", "the last replayed one"),
                 ctl_text(found, "incomplete"));
    if (rc != CTL_OK || ctl->from == NULL || gtm_json_i64(gtm_json_get(found, "target"), "xid", 0))
        return rc;
    return ctl_fail(
        CTL_BLOCKED,
        "the WAL that %s has yet to replay has no commit for --before %s. It has replayed the "
        "commits up to %s; those are past the delay, and only a backup has the time before them",
        gtm_json_str(item, "member", "?"), ctl->from,
        gtm_json_str(gtm_json_get(item, "delay"), "replayed", "its last restart"));
}

int ctl_undo_list(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    int rc = search_damage(ctl, &root);
    const struct gtm_json *item = gtm_json_get(root, "item");

    if (rc == CTL_OK)
        rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root) : show_list(ctl, item);
    if (rc == CTL_OK && gtm_json_str(gtm_json_get(item, "search"), "incomplete", NULL) != NULL)
        rc = CTL_DEGRADED;
    gtm_json_free(root);
    return rc;
}

/* --- look, script and run --- */

static bool has_before(const struct ctl *ctl)
{
    if (ctl->from == NULL)
        ctl_error("undo %s needs --before XID or --before TIME: gtmctl undo list %s",
                  ctl->command->verb, ctl->argv[0]);
    return ctl->from != NULL;
}

/* All of this is said before the member replays, since replay cannot go back. */
static int announce_look(const struct ctl *ctl, const struct gtm_json *item)
{
    const struct gtm_json *found = gtm_json_get(item, "search"),
                          *target = gtm_json_get(found, "target");
    int64_t earlier = (int64_t)gtm_json_count(gtm_json_get(found, "suspects")) +
                      gtm_json_i64(found, "earlier", 0);
    int64_t overlaps = gtm_json_i64(gtm_json_get(target, "look"), "overlaps", 0);
    struct gtm_buf out = {0}, what = {0};

    if (ctl_machine(ctl))
        return CTL_OK;
    ctl_undo_describe(&what, item, target);
    gtm_buf_addf(&out, "Transaction %s ", ctl->from);
    ctl_clean(&out, what.data != NULL ? what.data : ""); /* ctl_line would cut it */
    gtm_buf_adds(&out, ".\n");
    out.failed |= what.failed;
    gtm_buf_fini(&what);
    if (gtm_json_bool(target, "unnamed", false))
        ctl_line(
            &out, 2,
            "The member first stops before that transaction's locks, and reads the names there.");
    ctl_undo_add_gaps(&out, item);
    if (earlier > 0)
        ctl_line(&out, 2,
                 "The look replays earlier suspects (%" PRId64
                 ") for good: gtmctl undo list %s --before %s",
                 earlier, ctl->argv[0], ctl->from);
    if (overlaps > 0)
        ctl_line(&out, 2,
                 "Transaction %" PRId64 " locked its tables earlier, although it committed later. "
                 "If you need them, look at it first.",
                 overlaps);
    int rc = ctl_put(&out);
    fflush(stdout);
    return rc;
}

static void print_look(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_line(out, 2, "%s now shows the database as it was before transaction %s of %s.",
             gtm_json_str(item, "member", "?"), ctl->from,
             gtm_json_str(gtm_json_pointer(item, "/search/target"), "committed", "?"));
    ctl_undo_add_commands(out, item);
}

static bool is_unnamed(const struct gtm_json *root)
{
    return gtm_json_bool(gtm_json_pointer(root, "/item/search/target"), "unnamed", false);
}

/* Replaces *root by the state at the stop, but keeps its search, which has all pages. */
static int replay_to_stop(struct ctl *ctl, struct gtm_json **root)
{
    struct gtm_json *arrived = NULL;
    int rc = request_and_wait(ctl, "look", ctl->from, &arrived);

    if (rc == CTL_OK)
        gtm_json_add(gtm_json_without(gtm_json_get(arrived, "item"), "search"), "search",
                     gtm_json_copy(gtm_json_pointer(*root, "/item/search")));
    gtm_json_free(*root);
    *root = arrived;
    return rc;
}

static int run_look(struct ctl *ctl, struct gtm_json **root)
{
    int rc = post_action(ctl, "look", ctl->from, 0, true, NULL);

    if (rc == CTL_OK)
        rc = announce_look(ctl, gtm_json_get(*root, "item"));
    if (rc == CTL_OK)
        rc = preview(ctl, "look", ctl->from);
    if (rc != CTL_OK || ctl->dry_run)
        return rc;
    rc = replay_to_stop(ctl, root);
    if (rc == CTL_OK && is_unnamed(*root)) {
        gtm_json_free(*root);
        *root = NULL;
        rc = search_damage(ctl, root);
        if (rc == CTL_OK && !is_unnamed(*root) &&
            (rc = announce_look(ctl, gtm_json_get(*root, "item"))) == CTL_OK)
            rc = replay_to_stop(ctl, root);
    }
    return rc == CTL_OK ? ctl_print(ctl, *root, print_look) : rc;
}

int ctl_undo_script(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = has_before(ctl) ? search_damage(ctl, &root) : CTL_USAGE;

    if (rc == CTL_OK && ctl_undo_add_script(&out, gtm_json_get(root, "item"),
                                            ctl->argc > 1 ? ctl->argv[1] : NULL)) {
        rc = ctl_put(&out);
    } else if (rc == CTL_OK) {
        rc = ctl_fail(
            CTL_NOT_FOUND,
            "gtm knows of no rows to copy there: gtmctl undo look %s --before %s --dry-run",
            ctl->argv[0], ctl->from);
    }
    /* A pipeline has the exit status of its last program. */
    if (rc != CTL_OK && rc != CTL_USAGE)
        puts("\\set ON_ERROR_STOP on\nDO $$BEGIN RAISE 'gtmctl has failed to write this script'; "
             "END$$;");
    gtm_buf_fini(&out);
    gtm_json_free(root);
    return rc;
}

/* Names all prepared transactions first, since the plan has space for only a few. */
static int run_undo(struct ctl *ctl, const struct gtm_json *root)
{
    EACH_ITEM(one, gtm_json_pointer(root, "/item/search/damage"))
        if (ctl_has(one, "action", "revived"))
            ctl_hint("The undo revives the prepared transaction '%s', which was %s later.",
                     gtm_json_str(one, "name", "?"),
                     gtm_json_bool(one, "committed", false) ? "committed" : "rolled back");
        else if (ctl_has(one, "action", "rolled_back"))
            ctl_hint("The undo rolls back the prepared transaction '%s'.",
                     gtm_json_str(one, "name", "?"));
    return ctl_move_run(ctl);
}

/* The hold comes first: replay must not pass the transaction while somebody reads the prompt. */
int ctl_undo_go(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    char xid[24];

    if (!has_before(ctl))
        return CTL_USAGE;
    int rc = post_action(ctl, "search", ctl->from, 0, true, &root);
    bool holds = rc == CTL_OK && !ctl->dry_run &&
                 ctl_has(gtm_json_pointer(root, "/item/delay"), "state", "delaying");
    gtm_json_free(root);
    root = NULL;
    if (holds && (rc = request_and_wait(ctl, "hold", NULL, &root)) == CTL_OK)
        ctl_hint("%s is held until gtmctl undo release %s",
                 gtm_json_str(gtm_json_get(root, "item"), "member", "?"), ctl->argv[0]);
    gtm_json_free(root);
    root = NULL;
    if (rc == CTL_OK)
        rc = search_damage(ctl, &root);
    const struct gtm_json *suspect = gtm_json_pointer(root, "/item/search/target");
    snprintf(xid, sizeof(xid), "%" PRId64, gtm_json_i64(suspect, "xid", 0));
    const char *given = ctl->from;
    ctl->from = xid;
    if (rc == CTL_OK)
        rc = strcmp(ctl->command->verb, "look") == 0 ? run_look(ctl, &root) : run_undo(ctl, root);
    ctl->from = given;
    gtm_json_free(root);
    return rc;
}
