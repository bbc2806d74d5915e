/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary that a failover, an evacuation or a plan has taken out of its home region is a problem,
 * until it is back or an operator accepts the new place. Home is where the group was initialised,
 * or where an operator last put it: by a switchover to another region, or by that acknowledgement,
 * which is
 *
 *     group/<name>/home    {"v":1,"epoch":N}
 */
#include "gtm/base/num.h"
#include "gtm/coord/audit.h"
#include "gtm/failover/groups/problems_int.h"
#include "replication/core/failover/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define AWAY_MS 60000 /* the failover's own alerts come first */

/* A member that has left the group is in no region. */
static bool same_region(const struct repl_spec *spec, int a, int b)
{
    return a >= 0 && b >= 0 && strcmp(spec->members[a].region, spec->members[b].region) == 0;
}

/* Applies the next epoch of the lineage. */
static void apply_epoch(struct gtm__home *home, const struct repl_spec *spec,
                        const struct gtm_json *own, bool accepted)
{
    int member = repl_member_find(spec, gtm_json_str(own, "member", ""));
    bool moved = !same_region(spec, member, home->primary);
    bool drill = gtm_json_bool(own, "practice", false);
    const char *parent = gtm_json_str(own, "parent", ""); /* a drill, a plan, a region's move */
    bool half_way_back = home->primary != home->member && member == home->previous;
    bool placed = moved && !half_way_back && !*parent && gtm_json_bool(own, "chosen", false);
    if (accepted || placed || home->member < 0 || same_region(spec, member, home->member)) {
        home->member = member;
    } else if (home->primary == home->member) {
        home->left_ms = gtm_json_i64(own, "since_ms", 0);
        snprintf(home->drill, sizeof(home->drill), "%s", drill ? parent : "");
    }
    if (member != home->primary)
        home->previous = home->primary;
    home->primary = member;
}

/* NULL: the primary is at home. The lineage is read again only after a change. */
static const struct gtm__home *find_away(const struct gtm_groups *groups,
                                         const struct repl_group *group)
{
    const struct repl_spec *spec = group->view.spec;
    struct gtm__group *g = gtm_map_get(groups->all, spec->name);
    char key[REPL_KEY_BYTES];
    if (!g)
        return NULL;
    struct gtm__home *home = &g->home;
    const struct gtm_store_entry entry =
        repl_store_entry(groups->opts.store, repl_key(spec->name, "home", NULL, key));
    const int64_t revisions[3] = {entry.revision, group->spec_revision, group->own_revision};
    if (memcmp(revisions, home->revisions, sizeof(revisions)) == 0)
        return home->member != home->primary && home->primary >= 0 ? home : NULL;
    struct gtm_json *json = entry.value ? gtm_json_parse(entry.value, entry.value_len, NULL) : NULL;
    int64_t accepted = gtm_json_i64(json, "epoch", 0), last = group->view.own->epoch;
    gtm_json_free(json);
    *home = (struct gtm__home){.member = REPL_NOBODY, .primary = REPL_NOBODY};
    memcpy(home->revisions, revisions, sizeof(revisions));
    for (int64_t epoch = gtm_max(spec->past_epoch, last - GTM__LINEAGE_KEEP) + 1; epoch <= last;
         epoch++) {
        json = repl_lineage_read(groups->opts.store, spec->name, epoch);
        if (!json)
            continue;
        apply_epoch(home, spec, json, epoch == accepted);
        home->epoch = epoch;
        gtm_json_free(json);
    }
    return home->member != home->primary && home->primary >= 0 ? home : NULL;
}

/* A drill brings the primary back by itself. */
static bool is_away_for_drill(const struct gtm_groups *groups, const struct gtm__home *home)
{
    struct gtm_operation drill;
    return home->drill[0] &&
           gtm_journal_get(groups->opts.store, home->drill, &drill, NULL, NULL) == GTM_OK &&
           !gtm_operation_ended(&drill);
}

void gtm_groups__check_home(struct check *c, const struct repl_group *group)
{
    const struct repl_view *view = &group->view;
    const struct gtm__home *home = find_away(c->groups, group);
    if (!home || is_away_for_drill(c->groups, home))
        return;
    const struct repl_report *primary = view->reports[home->primary];
    bool streams = primary && primary->db.followers[home->member].connected;
    bool ready = streams && primary->db.followers[home->member].replay_lag_ms < REPL_AWAY_MS;
    if (!streams && gtm_wall_ms(c->groups->opts.common) - home->left_ms < AWAY_MS)
        return;
    const char *name = view->spec->name;
    const struct repl_member *from = &view->spec->members[home->member];
    const struct repl_member *to = &view->spec->members[home->primary];
    bool one_move = home->previous == home->member; /* a failback undoes only the last */
    select_subject(c, NULL);
    const char *fix =
        hint(c,
             "to move the primary back%s: gtmctl %s run %s%s%s; to keep it there: gtmctl problems "
             "--acknowledge " GTM_PRIMARY_AWAY ":%s",
             ready ? "" : " once that member has caught up", one_move ? "failback" : "switchover",
             name, one_move ? "" : " --to ", one_move ? "" : from->name, name);
    c->since_ms = home->left_ms;
    add_problem(c, GTM_PROBLEM_WARNING, GTM_PRIMARY_AWAY, fix,
                "database %s writes on %s in %s, away from its home region %s; %s there %s", name,
                to->name, to->region, from->region, from->name,
                ready     ? "is a standby now"
                : streams ? "is still catching up"
                          : "does not replicate yet");
}

/* --- the acknowledgement --- */

struct search {
    const struct gtm_groups *groups;
    const char *wanted;
    unsigned count;
    char name[REPL_NAME_BYTES];
    const struct gtm__home *home;
};

static void search_away(void *arg, const char *name)
{
    struct search *s = arg;
    struct repl_group group;
    if ((s->wanted && strcmp(s->wanted, name) != 0) ||
        repl_table_get(s->groups->table, name, &group, NULL) != GTM_OK)
        return;
    const struct gtm__home *home = find_away(s->groups, &group);
    if (!home || is_away_for_drill(s->groups, home))
        return;
    s->count++;
    s->home = home;
    snprintf(s->name, sizeof(s->name), "%s", name);
}

int gtm_groups_accept_home(struct gtm_groups *groups, const char *group,
                           const struct gtm_audit_entry *by, gtm_store_done_fn *done, void *arg,
                           struct gtm_error *err)
{
    struct search s = {.groups = groups, .wanted = group};
    char key[REPL_KEY_BYTES], subject[REPL_KEY_BYTES], text[64];
    if (groups)
        repl_table_each(groups->table, search_away, &s);
    if (!s.count)
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "no%s database has its primary away from home; see gtmctl problems",
                             group ? " such" : "");
    if (s.count > 1)
        return gtm_error_set(err, GTM_EINVAL,
                             "%u databases are away from home; name one, as in " GTM_PRIMARY_AWAY
                             ":%s",
                             s.count, s.name);
    if (!by)
        return GTM_OK;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", s.name);
    snprintf(text, sizeof(text), "{\"v\":1,\"epoch\":%" PRId64 "}", s.home->epoch);
    struct gtm_audit_entry entry = *by;
    entry.time_ms = gtm_wall_ms(groups->opts.common);
    entry.node = groups->opts.now->node->name;
    entry.verb = "acknowledge";
    entry.subject = subject;
    entry.after = text;
    const struct gtm_store_change put = {.key = repl_key(s.name, "home", NULL, key),
                                         .value = text,
                                         .value_len = strlen(text),
                                         .expect = s.home->revisions[0]};
    int rc = gtm_audit_commit(groups->opts.store, &entry, &put, 1, done, arg);
    return rc ? gtm_error_set(err, rc, "it cannot be saved: %s", gtm_err_text(rc)) : GTM_OK;
}
