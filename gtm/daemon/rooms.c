/* SPDX-License-Identifier: Apache-2.0
 *
 * The rooms of capacity, drills and alerts, which a standalone node has as well as a cluster's:
 * each step of their life in one place, lower rooms first, and the other way round at the end.
 */
#include "gtm/cluster/recover/recover.h"
#include "gtm/daemon/daemon.h"
#include "gtm/failover/fates/fates.h"
#include "gtm/failover/scouts/scouts.h"
#include "gtm/monitoring/alerts/alerts.h"
#include "gtm/monitoring/traces/traces.h"
#include "gtm/operations/emergency/emergency.h"
#include "gtm/zones/keyless/keyless.h"
#include "gtm/zones/keyring/keyring.h"
#include "gtm/zones/migration/migration.h"
#include "gtm/zones/parents/parents.h"
#include "gtm/zones/records/records.h"
#include "gtm/zones/updates/updates.h"

bool gtmd__serves(void *d)
{
    const struct gtmd *daemon = d;
    return daemon->phase == GTMD_SERVING;
}

bool gtmd__knows_the_time(void *d)
{
    const struct gtmd *daemon = d;
    return gtm_peers_know_the_time(daemon->peers);
}

bool gtmd__older_than_capacity(void *d, char ret_node[64])
{
    const struct gtmd *daemon = d;
    return daemon->cluster && gtm_nodes_older(daemon->store, GTM_FEATURE_CAPACITY, ret_node);
}

static int start_traces(struct gtmd *d)
{
    d->traces = gtm_traces_new(
        &(struct gtm_traces_opts){d->loop, &d->common, &d->now, d->store,
                                  d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone});
    return d->traces ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}

int gtmd__start_rooms(struct gtmd *d)
{
    d->capacity = gtm_capacity_new(&(struct gtm_capacity_opts){.loop = d->loop,
                                                               .clock = d->clock,
                                                               .now = &d->now,
                                                               .store = d->store,
                                                               .state = d->state,
                                                               .users = d->users,
                                                               .signals = &d->signals,
                                                               .in_cluster = d->cluster != NULL,
                                                               .begun = gtmd_begun,
                                                               .ctx = d});
    d->fates = gtm_fates_new(d->loop, d->clock);
    d->migration =
        gtm_migration_new(&(struct gtm_migration_opts){d->loop, d->clock, &d->now, d->signer});
    int rc =
        d->capacity && d->fates && d->migration ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
    rc = rc ? rc : gtmd__start_emergency(d);
    rc = rc ? rc : gtmd__start_scouts(d);
    rc = rc ? rc : gtmd__start_parents(d);
    rc = rc ? rc : gtmd__start_keyring(d);
    rc = rc ? rc : gtmd__start_records(d);
    rc = rc ? rc : gtmd__start_kvs(d);
    rc = rc ? rc : gtmd__start_fleets(d);
    rc = rc ? rc : gtmd__start_plans(d);
    rc = rc ? rc : gtmd__start_rollouts(d);
    rc = rc ? rc : gtmd__start_recover(d);
    rc = rc ? rc : gtmd__start_forecasts(d);
    rc = rc ? rc : gtmd__start_costs(d);
    rc = rc ? rc : gtmd__start_receipts(d);
    rc = rc ? rc : gtmd__start_updates(d);
    rc = rc ? rc : gtmd__start_drills(d);
    rc = rc ? rc : start_traces(d);
    rc = rc ? rc : gtmd__start_alerts(d);
    return rc;
}

void gtmd__rooms_second(struct gtmd *d)
{
    gtm_capacity_second(d->capacity);
    gtm_fates_second(d->fates,
                     &(struct gtm_fates_parts){&d->now, d->cluster, d->groups, d->capacity});
    gtm_scouts_second(d->scouts);
    gtm_parents_second(d->parents);
    gtm_notifier_zones(d->notifier); /* serials of signed zones rise by themselves */
    gtm_keyring_second(d->keyring);
    gtm_records_second(d->records);
    gtm_kvs_look(d->kvs);
    gtm_signals_second(d->signals);
    gtm_forecasts_second(d->forecasts);
    gtm_fleets_look(d->fleets);
    gtm_plans_second(d->plans);
    gtm_rollouts_second(d->rollouts);
    gtm_recover_second(d->recover);
    gtm_costs_second(d->costs);
    gtm_receipts_second(d->receipts);
    gtm_updates_second(d->updates);
    gtm_drills_second(d->drills);
    gtm_traces_second(d->traces);
    gtm_alerts_second(d->alerts);
}

void gtmd__rooms_installed(struct gtmd *d)
{
    gtm_kvs_look(d->kvs);
    gtm_parents_installed(d->parents);
    gtm_fleets_installed(d->fleets);
    gtm_costs_installed(d->costs);
    gtm_traces_installed(d->traces);
    if (d->alerts)
        gtm_alerts_installed(d->alerts);
}

void gtmd__stop_rooms(struct gtmd *d)
{
    gtm_alerts_free(d->alerts);
    d->alerts = NULL;
    gtm_traces_free(d->traces);
    d->traces = NULL;
    gtmd__stop_forecasts(d);
    gtm_updates_stop(d->updates);
    gtm_receipts_free(d->receipts);
    d->receipts = NULL;
    gtm_costs_free(d->costs);
    d->costs = NULL;
    gtm_rollouts_stop(d->rollouts);
    gtm_recover_free(d->recover);
    d->recover = NULL;
    gtm_fleets_free(d->fleets);
    d->fleets = NULL;
    gtm_migration_free(d->migration);
    d->migration = NULL;
    gtm_records_stop(d->records);
    gtm_keyring_stop(d->keyring);
    gtm_parents_free(d->parents);
    d->parents = NULL;
    gtm_scouts_free(d->scouts);
    d->scouts = NULL;
    gtm_kvs_free(d->kvs);
    d->kvs = NULL;
    gtm_keyless_free(d->keyless);
    d->keyless = NULL;
    gtm_emergency_free(d->emergency);
    d->emergency = NULL;
    gtm_fates_free(d->fates);
    d->fates = NULL;
    gtm_capacity_free(d->capacity);
    d->capacity = NULL;
}
