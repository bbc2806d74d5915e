/* SPDX-License-Identifier: Apache-2.0
 *
 * See cut.h.
 */
#include "replication/store/cut.h"

#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/reach/reach.h"
#include "replication/core/clients/proxy.h"

#define TICK_MS    50u
#define OPEN_MAX   128u  /* members with connections under way, for the sake of descriptors */
#define LEAST_MS   2500u /* in a shorter time, a distant standby could not have answered */
#define WITNESS_MS 1000u /* when a stall ends, near members answer before the distant ones */

/* What is known of one group's members. */
struct contact {
    int64_t spec_revision;
    bool cut_off, exists;
    int count;
    struct gtm_reach members[];
};

struct repl_cuts {
    struct repl_table *table;
    const struct repl_table_opts *opts;
    struct gtm_timer *timer;
    struct gtm_map *groups; /* name → struct contact */
    uint64_t first_heard_ms, heard_ms;
    unsigned open; /* members to which this round has left a connection open */
};

static void free_contact(void *arg)
{
    struct contact *contact = arg;
    for (int m = 0; contact && m < contact->count; m++)
        gtm_reach_close(&contact->members[m]);
    gtm_free(contact);
}

/* In another spec the members may have other numbers. Returns NULL when out of memory. */
static struct contact *contact_of(struct repl_cuts *cuts, const struct repl_group *group)
{
    const struct repl_spec *spec = group->view.spec;
    struct contact *contact = gtm_map_get(cuts->groups, spec->name);
    if (contact && contact->spec_revision == group->spec_revision)
        return contact;
    free_contact(gtm_map_remove(cuts->groups, spec->name));
    contact = gtm_map_put_new(cuts->groups, spec->name,
                              sizeof(*contact) + spec->members_count * sizeof(*contact->members));
    if (!contact)
        return NULL;
    contact->spec_revision = group->spec_revision;
    contact->count = spec->members_count;
    return contact;
}

static void probe_members(struct repl_cuts *cuts, const struct repl_view *view,
                          struct contact *contact)
{
    for (int m = 0; m < contact->count; m++) {
        const struct repl_member *member = &view->spec->members[m];
        struct gtm_reach *reach = &contact->members[m];
        const struct gtm_reach_target target = {repl_client_address(member), member->port,
                                                repl_traits(view->spec)->wants_login};
        if (cuts->open < OPEN_MAX) {
            cuts->open += gtm_reach_poll(
                reach, &target, view->now_ms - cuts->heard_ms >= REPL_SILENT_MS, view->now_ms);
        } else {
            gtm_reach_close(reach);
            reach->unable_ms = view->now_ms;
        }
    }
}

static bool is_cut_off(const struct repl_cuts *cuts, const struct repl_view *view,
                       const struct contact *contact)
{
    uint64_t after_ms = repl_after_ms(view->spec), now_ms = view->now_ms;
    uint64_t limit_ms = (after_ms > LEAST_MS ? after_ms : LEAST_MS) - TICK_MS;
    uint32_t lost = 0;
    bool witnessed = contact->cut_off;
    for (int m = 0; m < contact->count; m++) {
        const struct gtm_reach *reach = &contact->members[m];
        if (gtm_reach_is_lost(reach, limit_ms, now_ms))
            lost |= repl_bit(m);
        witnessed |= gtm_reach_steady_ms(reach, now_ms) >= WITNESS_MS;
    }
    return witnessed && now_ms - cuts->heard_ms >= limit_ms && repl_lacks_standbys(view, lost);
}

static void check_group(void *arg, const char *name)
{
    struct repl_cuts *cuts = arg;
    struct repl_group group;
    const struct repl_view *view = &group.view;
    if (repl_table_get(cuts->table, name, &group, NULL) != GTM_OK || view->own->named < 0)
        return;
    uint32_t all = UINT32_MAX >> (REPL_MEMBERS_MAX - view->spec->members_count);
    /* The voters change in a move, and what is known of the members must outlast that. */
    bool can_be_cut =
        view->spec->acks || repl_lacks_standbys(view, all & ~repl_bit(view->own->named));
    struct contact *contact = can_be_cut ? contact_of(cuts, &group) : NULL;
    bool is = false;
    if (contact) {
        probe_members(cuts, view, contact);
        contact->cut_off = is = is_cut_off(cuts, view, contact);
        contact->exists = true;
    } else {
        free_contact(gtm_map_remove(cuts->groups, name));
    }
    if (is == view->cut_off)
        return;
    gtm_log(is ? GTM_LOG_WARN : GTM_LOG_INFO, "groups",
            is ? "cut off from etcd and the standbys: no client is sent to this database cluster"
               : "no longer cut off",
            gtm_kv_str("group", name));
    cuts->opts->changed(cuts->opts->ctx, name);
}

static void forget_removed_groups(struct repl_cuts *cuts)
{
    const char *name;
    void *value;
    for (size_t it = 0; gtm_map_next(cuts->groups, &it, &name, &value);) {
        struct contact *contact = value;
        if (contact->exists)
            contact->exists = false;
        else
            free_contact(gtm_map_remove(cuts->groups, name));
    }
}

static void on_timer(void *arg)
{
    struct repl_cuts *cuts = arg;
    struct gtm_store_etcd_info store;
    uint64_t now_ms = gtm_mono_ms(cuts->opts->clock);
    gtm_store_etcd_info(cuts->opts->store, &store);
    if (store.link == GTM_STORE_FRESH && store.age_ms < now_ms - cuts->heard_ms)
        cuts->heard_ms = now_ms - store.age_ms; /* no agent reports, but etcd answers */
    uint64_t silent_ms = now_ms - cuts->heard_ms;
    cuts->open = 0;
    repl_table_each(cuts->table, check_group, cuts);
    forget_removed_groups(cuts);
    bool hurries = silent_ms >= REPL_SILENT_MS || cuts->open;
    if (gtm_map_count(cuts->groups)) /* else the next change starts it */
        gtm_timer_start(cuts->timer, hurries ? TICK_MS : REPL_SILENT_MS - silent_ms);
}

void repl_cuts_heard(struct repl_cuts *cuts)
{
    if (!cuts)
        return;
    cuts->heard_ms = gtm_mono_ms(cuts->opts->clock);
    if (!cuts->first_heard_ms)
        cuts->first_heard_ms = cuts->heard_ms;
    /* A proxy that has just started must have reached the members before it serves anybody. */
    bool is_new = cuts->heard_ms - cuts->first_heard_ms < REPL_REPORT_MS;
    gtm_timer_soon(cuts->timer, is_new ? 0 : REPL_REPORT_MS);
}

bool repl_cuts_has(const struct repl_cuts *cuts, const char *group)
{
    const struct contact *contact = cuts ? gtm_map_get(cuts->groups, group) : NULL;
    return contact && contact->cut_off;
}

struct repl_cuts *repl_cuts_new(struct repl_table *table, const struct repl_table_opts *opts)
{
    struct repl_cuts *cuts = gtm_calloc(1, sizeof(*cuts));
    if (!cuts)
        return NULL;
    *cuts = (struct repl_cuts){.table = table,
                               .opts = opts,
                               .timer = gtm_timer_new(opts->loop, on_timer, cuts),
                               .groups = gtm_map_new()};
    if (cuts->timer && cuts->groups)
        return cuts;
    repl_cuts_free(cuts);
    return NULL;
}

void repl_cuts_free(struct repl_cuts *cuts)
{
    if (!cuts)
        return;
    gtm_timer_free(cuts->timer);
    gtm_map_free(cuts->groups, free_contact);
    gtm_free(cuts);
}
