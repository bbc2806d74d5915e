/* SPDX-License-Identifier: Apache-2.0
 *
 * A major upgrade of the primary. pg_upgrade makes a new database, with a new system identifier and
 * timeline 1, so the agents take it for foreign data and leave it alone. When the maintenance of
 * the primary ends, the group is initialised again on that database. Until then the primary does
 * not count as lost: a failover to a standby of the old version would lose all writes since the
 * upgrade.
 */
#include "replication/core/core_int.h"

bool repl__is_other_database(const struct repl_view *view, uint64_t system_id)
{
    return !repl_traits(view->spec)->in_place && system_id && view->own->system_id &&
           system_id != view->own->system_id;
}

bool repl__is_upgraded(const struct repl_view *view, const struct repl_database *db)
{
    return repl__is_other_database(view, db->system_id) && db->stamped_epoch == view->own->epoch;
}

bool repl__has_open_upgrade(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    const struct repl_report *report = view->reports[own->member];
    if (own->state != REPL_ACTIVE || !report)
        return false;
    return own->resting & repl_bit(own->member)
               ? repl__is_other_database(view, report->db.system_id)
               : repl__is_upgraded(view, &report->db);
}

int repl__accept_upgrade(const struct repl_view *view, struct repl_change *ret,
                         struct gtm_error *err)
{
    const struct repl_own *own = view->own;
    const struct repl_report *report = repl_fresh_report(view, own->member);
    const char *name = repl_member_name(view->spec, own->member);
    uint32_t resting = ret->own.resting;
    if (!report || report->db.role != REPL_PRIMARY)
        return gtm_error_set(
            err, GTM_ESTATE,
            "%s now holds another database. If you have upgraded it, start that "
            "server and its agent first. If not, put the old data back or fail over",
            name);
    if (!repl__is_upgraded(view, &report->db))
        return gtm_error_set(
            err, GTM_ESTATE,
            "%s runs a database that was not upgraded from this database cluster's latest data, as "
            "its table gtm.epoch shows: put the old data back, or fail over",
            name);
    if (own->operation[0])
        return gtm_error_set(
            err, GTM_ESTATE,
            "an operation is running on the database cluster: gtmctl operation abort %s",
            own->operation);
    repl__initialise_on(view, own->member, ret);
    ret->own.resting = resting;
    repl__fmt(ret->text,
              "the upgraded database on %s becomes the cluster's database; nothing can fail over "
              "until you have given each standby an empty data folder for its agent to fill",
              name);
    return GTM_OK;
}
