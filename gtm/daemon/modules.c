/* SPDX-License-Identifier: Apache-2.0
 *
 * The modules of gtmd (gtm/coord/module.h). The end of this file makes each module, with the parts
 * that it needs. Above that are the callbacks by which a module learns something from a part that
 * it may not include. See daemon.h.
 */
#include "gtm/api/login/login.h"
#include "gtm/api/status/status.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/cluster/discovery/discovery.h"
#include "gtm/cluster/joins/joins.h"
#include "gtm/cluster/people/people.h"
#include "gtm/cluster/recover/recover.h"
#include "gtm/daemon/daemon.h"
#include "gtm/failover/failure_domains/failure_domains.h"
#include "gtm/failover/synthetic/synthetic.h"
#include "gtm/model/problem_kinds.h"
#include "gtm/monitoring/alerts/alerts.h"
#include "gtm/monitoring/traces/traces.h"
#include "gtm/monitoring/trends/trends.h"
#include "gtm/operations/emergency/emergency.h"
#include "gtm/zones/keyless/keyless.h"
#include "gtm/zones/keyring/keyring.h"
#include "gtm/zones/migration/migration.h"
#include "gtm/zones/parents/parents.h"
#include "gtm/zones/records/records.h"
#include "gtm/zones/updates/updates.h"
#include "policies/failover/drill.h"

#include <stdio.h>
#include <string.h>

/* --- the host --- */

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

/* --- keyring, parents and records --- */

static bool signer_serves(void *ctx, const char *zone, struct gtm_signer_serves *ret)
{
    const struct gtmd *d = ctx;
    return gtm_signer_serves(d->signer, zone, ret);
}

static bool node_drained(void *ctx, const char *node)
{
    return gtmd_node_drained(ctx, node);
}

static void keys_changed(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_error err = {0};
    if (d->publisher)
        gtm_publisher_raises(d->publisher, gtm_keyring_serial_add, d->keyring);
    if (d->phase == GTMD_SERVING && gtm_publisher_show(d->publisher, &err) != GTM_OK)
        gtm_log(GTM_LOG_WARN, "keyring", "a raised serial is served with the next view",
                gtm_kv_str("error", err.text));
    gtm_signer_keys_changed(d->signer);
}

static bool keys_of(void *ctx, const struct gtm_zone_conf *zone, const struct dns_keyset **ret)
{
    const struct gtmd *d = ctx;
    struct gtm_signer_serves serves;

    if (!gtm_signer_serves(d->signer, zone->name, &serves))
        return false;
    *ret = dns_keyset_ref(serves.keys);
    return true;
}

static void records_changed(void *ctx)
{
    const struct gtmd *d = ctx;
    gtm_reload_overlays(d->reload);
}

static const char *overlay_error(void *ctx, size_t zone)
{
    const struct gtmd *d = ctx;
    return gtm_reload_overlay_error(d->reload, zone);
}

static const struct gtm_compiled *canary_compiled(void *ctx)
{
    const struct gtmd *d = ctx;
    return gtm_rollouts_compiled(GTM_MODULE(&d->host, rollouts));
}

/* --- discovery --- */

/* Beginning again while the targets are on their way could keep them from ever arriving. */
static bool probe_addresses(void *ctx)
{
    struct gtmd *d = ctx;
    if (d->probing)
        return false;
    gtmd_probe(d);
    return true;
}

/* --- scouts --- */

struct lots {
    uint64_t own;
    size_t lower;
    bool any_sound;
};

/* Nodes are ranked by a hash, since a ranking by name would favour one region. */
static uint64_t lot_of(const char *name)
{
    uint64_t lot = 0;
    for (; *name; name++)
        lot = gtm_scatter64(lot + (unsigned char)*name);
    return lot;
}

static void on_node(void *arg, const struct gtm_node_entry *node)
{
    struct lots *lots = arg;
    bool sound = node->health && !node->faulty;
    lots->lower += sound && lot_of(node->name) < lots->own;
    lots->any_sound |= sound;
}

/* Scouts go out from nodes that run health checks, because those can reach the endpoints. In a
 * large cluster only some take part, so that a drill is not a load test. A node that cannot send
 * them would leave every drill without a result, so one with a fault leaves it to the others. */
static bool takes_part(void *ctx)
{
    const struct gtmd *d = ctx;
    struct lots lots = {.own = lot_of(d->now.node->name)};
    if (d->phase != GTMD_SERVING || !d->health)
        return false;
    gtm_nodes_each(d->store, on_node, &lots);
    return lots.lower < GTM_SYNTHETIC_NODES_MAX && !(lots.any_sound && gtm_outlook_fault(ctx));
}

static double ready_replicas(void *ctx, size_t pool, size_t region)
{
    const struct gtmd *d = ctx;
    return gtm_capacity_ready_replicas(GTM_MODULE(&d->host, capacity), pool, region);
}

/* --- kv --- */

static uint64_t own_cluster(void *ctx)
{
    const struct gtmd *d = ctx;
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(d->store, &info);
    return info.cluster_id;
}

/* True as soon as an override of an operator, a failover or a drill moves any user away. */
bool gtmd__region_drained(void *ctx, const char *region)
{
    const struct gtmd *d = ctx;
    const struct gtm_facts *facts = gtm_state_facts(d->state);
    char key[GTM_ORDER_KEY_BYTES];
    int index = facts ? gtm_intent_region(facts->intent, region) : -1;
    if (index < 0 || !gtm_order_key_of("region", region, key))
        return false;
    const struct gtm_order *order = gtm_orders_get(&facts->orders, key);
    return facts->shifted[index] > 0 ||
           (order && (order->admin == GTM_ADMIN_DRAIN || order->admin == GTM_ADMIN_DOWN));
}

/* Is the operation with this subject running, and does it leave that region? */
static bool runs_from(const struct gtmd *d, const char *subject, const char *region,
                      struct gtm_operation *ret)
{
    char id[GTM_OPERATION_ID_BYTES];
    int64_t revision;
    return gtm_journal_running(d->store, subject, id) &&
           gtm_journal_get(d->store, id, ret, &revision, NULL) == GTM_OK &&
           ret->state == GTM_OPERATION_RUNNING && strcmp(ret->from, region) == 0;
}

/* This only reads the journal: no operation knows of the kv groups, or waits for them. */
static bool drain_announced(void *ctx, const char *region)
{
    const struct gtmd *d = ctx;
    struct gtm_operation op;
    char subject[sizeof(op.subject)];
    snprintf(subject, sizeof(subject), GTM_REGION_SUBJECT "%.63s", region);
    return (runs_from(d, GTM_DRILL_SUBJECT, region, &op) && policy_drill_will_drain(&op)) ||
           (runs_from(d, subject, region, &op) && gtm_region_machine(&op) == &repl_evacuation) ||
           gtm_plans_will_shift(GTM_MODULE(&d->host, plans), region);
}

/* --- recover --- */

struct visiting {
    gtm_recover_node_fn *visit;
    void *arg;
};

static void visit_peer(void *arg, const struct gtm_peer *peer)
{
    const struct visiting *v = arg;
    v->visit(v->arg, peer->name, peer->region, peer->api);
}

static void each_node(void *ctx, gtm_recover_node_fn *visit, void *arg)
{
    const struct gtmd *d = ctx;
    gtm_emergency_nodes_each(GTM_MODULE(&d->host, emergency), visit, arg);
    gtm_peers_each(d->peers, visit_peer, &(struct visiting){visit, arg});
}

/* --- joins --- */

static void expect_guests(void *ctx, uint64_t for_ms)
{
    const struct gtmd *d = ctx;
    if (d->api)
        gtm_api_expect_guests(d->api, for_ms);
}

/* After a failure, the module asks again. */
static void on_forgotten(void *node, struct gtm_json *item, const struct gtm_error *err)
{
    (void)err;
    gtm_json_free(item);
    gtm_free(node);
}

static void forget_node(void *ctx, const char *node)
{
    struct gtmd *d = ctx;
    char *name = gtm_strdup(node);
    const struct gtm_keyring_order order = {.verb = GTM_KEYRING_FORGET,
                                            .subject = name,
                                            .who = "gtm",
                                            .reason = "its host was removed"};
    if (name)
        gtm_keyring_order(d->keyring, &order, on_forgotten, name);
}

/* --- people --- */

static void recheck_callers(void *ctx)
{
    const struct gtmd *d = ctx;
    if (d->api)
        gtm_api_recheck(d->api);
}

static bool has_joined(void *ctx)
{
    const struct gtmd *d = ctx;
    return gtm_joins_host_file(GTM_MODULE(&d->host, joins)) != NULL;
}

/* --- alerts --- */

static struct gtm_json *all_problems(void *ctx)
{
    struct gtmd *d = ctx;
    d->api_parts.renew(&d->api_parts);
    return gtm_api_problems_json(&d->api_parts, NULL);
}

static bool hears_store(void *ctx)
{
    const struct gtmd *d = ctx;
    return !d->cluster || gtm_store_etcd_is_fresh(d->store);
}

/* If memory runs out, a node is left out, and an alert may then be sent twice. */
static void add_registered(void *names, const struct gtm_node_entry *node)
{
    (void)!gtm_map_put(names, node->name, names, NULL);
}

static void add_answering(void *names, const struct gtm_peer *peer)
{
    if (peer->up)
        (void)!gtm_map_put(names, peer->name, names, NULL);
}

/* Collects the nodes whose alerts this node hears of. A node that has lost etcd, and its entry
 * with it, may still answer as a peer, and then keeps its alerts. */
static void alive(void *ctx, struct gtm_map *names)
{
    struct gtmd *d = ctx;
    if (d->cluster && hears_store(d))
        gtm_nodes_each(d->store, add_registered, names);
    gtm_peers_each(d->peers, add_answering, names);
    const char *name;
    void *value;
    for (size_t it = 0; d->cluster && gtm_map_next(names, &it, &name, &value);)
        if (gtm_roster_is_removed(d->store, name))
            gtm_map_remove(names, name);
}

static bool is_removed(void *ctx)
{
    const struct gtmd *d = ctx;
    return d->cluster && gtm_roster_is_removed(d->store, d->now.node->name);
}

static void hear_peer(void *alerts, const struct gtm_peer *peer)
{
    if (peer->up)
        gtm_alerts_hear(alerts, peer->alerts);
}

static void listen_to_peers(void *ctx)
{
    const struct gtmd *d = ctx;
    gtm_peers_each(d->peers, hear_peer, GTM_MODULE(&d->host, alerts));
}

/* --- trends --- */

static void sample_trends(void *ctx, struct gtm_trends *trends)
{
    struct gtmd *d = ctx;
    d->api_parts.renew(&d->api_parts);
    gtm_api_sample_trends(&d->api_parts, trends);
}

/* --- making them --- */

/* Zones are compiled with their keys and records, so these two exist before the store and the host
 * do. They are freed by gtmd__free_parts. */
int gtmd__make_zone_modules(struct gtmd *d)
{
    const struct gtm_keyring_opts keyring = {.loop = d->loop,
                                             .clock = &d->common,
                                             .now = &d->now,
                                             .public_only = !d->now.node->dnssec_keys,
                                             .acts = gtmd__serves,
                                             .drained = node_drained,
                                             .serves = signer_serves,
                                             .changed = keys_changed,
                                             .ctx = d};
    const struct gtm_records_opts records = {.loop = d->loop,
                                             .clock = &d->common,
                                             .now = &d->now,
                                             .signer = d->signer,
                                             .acts = gtmd__serves,
                                             .changed = records_changed,
                                             .fault = overlay_error,
                                             .tried = canary_compiled,
                                             .ctx = d};
    d->keyring = gtm_keyring_new(&keyring);
    d->records = gtm_records_new(&records);
    if (!d->keyring || !d->records)
        return gtmd__say(GTMD_FAILED, "out of memory");
    const struct gtm_signer_keys keys = gtm_keyring_keys(d->keyring);
    gtm_signer_set_keys(d->signer, &keys);
    return GTMD_OK;
}

/* Makes a module from the members of its options, and adds it. False means that memory ran out. */
#define ADD(name, ...)                                 \
    gtm_modules_add(&d->modules, &gtm_##name##_module, \
                    gtm_##name##_new(&d->host, &(struct gtm_##name##_opts){__VA_ARGS__}))
#define GET(name) GTM_MODULE(&d->host, name)

/* The order of the calls below is the order of the hooks. A module comes after those that it is
 * given, and so it stops before them. */
static bool add_first(struct gtmd *d)
{
    const struct gtm_region_parts regions = {&d->common, &d->now,       d->store,
                                             d->state,   d->operations, d->groups};
    return ADD(events_file, .data_dir = d->now.node->data_dir, .may_write = gtmd__may_write,
               .ctx = d) &&
           ADD(discovery, .state = d->state, .publisher = d->publisher, .signer = d->signer,
               .health = d->health, .probe = probe_addresses, .ctx = d) &&
           gtm_modules_add(&d->modules, &gtm_regions_module, gtm_regions_new(&d->host, &regions)) &&
           ADD(capacity, .state = d->state, .users = d->users) &&
           gtm_modules_add(
               &d->modules, &gtm_failure_domains_module,
               gtm_failure_domains_new(
                   &d->host, &(struct gtm_failure_domains_opts){&d->now, d->cluster, d->groups,
                                                                GET(capacity)})) &&
           (!d->cluster || ADD(emergency, .state = d->state)) &&
           (d->now.node->dnssec_keys || ADD(keyless, .signer = d->signer, .peers = &d->peers)) &&
           gtm_modules_add(&d->modules, &gtm_synthetic_module,
                           gtm_synthetic_new(&(struct gtm_synthetic_opts){
                               &d->host, d->state, d->publisher, ready_replicas, takes_part, d}));
}

static bool add_zones(struct gtmd *d)
{
    return ADD(serials, .publisher = d->publisher, .signer = d->signer, .notifier = d->notifier,
               .cluster = d->cluster) &&
           ADD(parents, .publisher = d->publisher, .keys_of = keys_of, .ctx = d) &&
           gtm_modules_add(&d->modules, &gtm_keyring_module, d->keyring) &&
           !gtm_keyring_start(d->keyring,
                              &(struct gtm_keyring_parts){d->store, d->events, GET(parents),
                                                          d->host.lead, d->host.in_cluster}) &&
           gtm_modules_add(&d->modules, &gtm_records_module, d->records) &&
           !gtm_records_start(d->records, d->store) && ADD(migration, .signer = d->signer);
}

/* Fleets come before the forecasts that they ask. Their second only starts a timer, so they still
 * decide after the second of the forecasts. */
static bool add_others(struct gtmd *d)
{
    return ADD(kvs, .own_cluster = own_cluster, .drained = gtmd__region_drained,
               .announced = drain_announced, .ctx = d) &&
           ADD(fleets, .state = d->state, .capacity = GET(capacity)) &&
           gtm_modules_add(&d->modules, &gtm_signals_module, gtm_signals_new(&d->host)) &&
           ADD(forecasts, .capacity = GET(capacity), .signals = GET(signals),
               .fleets = GET(fleets)) &&
           ADD(plans, .state = d->state, .operations = d->operations, .groups = d->groups,
               .sync = &d->intent_sync) &&
           (!d->cluster || ADD(rollouts, .cluster = d->cluster, .reload = d->reload,
                               .sync = d->intent_sync, .state = d->state, .publisher = d->publisher,
                               .signer = d->signer, .dns = d->dns, .started_ms = d->started_ms)) &&
           (!d->cluster || ADD(recover, .cluster = d->cluster, .nodes = each_node, .ctx = d)) &&
           (!d->cluster ||
            ADD(joins, .expect_guests = expect_guests, .forget_node = forget_node,
                .revoked = recheck_callers, .cluster = d->cluster,
                .groups = d->groups ? gtm_groups_table(d->groups) : NULL, .ctx = d)) &&
           ADD(people, .changed = recheck_callers, .keeps_list = has_joined, .ctx = d) &&
           ADD(costs, .fleets = GET(fleets), .sync = &d->intent_sync) &&
           ADD(receipts, .state = d->state, .capacity = GET(capacity)) &&
           (!d->dns || ADD(updates, .dns = d->dns, .records = d->records)) &&
           ADD(drills, .state = d->state, .operations = d->operations, .groups = d->groups,
               .capacity = GET(capacity), .signals = GET(signals), .plans = GET(plans),
               .synthetic = GET(synthetic)) &&
           gtm_modules_add(&d->modules, &gtm_traces_module, gtm_traces_new(&d->host)) &&
           (!d->status || gtm_modules_add(&d->modules, &gtm_status_module, d->status)) &&
           ADD(trends, .sample = sample_trends, .ctx = d) &&
           gtm_modules_add(&d->modules, &gtm_login_module, gtm_login_new(&d->host)) &&
           ADD(alerts, .problems = all_problems, .is_problem = gtm_problem_is_known,
               .hears_store = hears_store, .is_removed = is_removed, .alive = alive,
               .listen = listen_to_peers, .ctx = d);
}

int gtmd__start_modules(struct gtmd *d)
{
    d->host = (struct gtm_host){.loop = d->loop,
                                .clock = d->clock,
                                .common = &d->common,
                                .now = &d->now,
                                .store = d->store,
                                .events = d->events,
                                .modules = &d->modules,
                                .lead = d->cluster ? gtm_cluster_lead(d->cluster) : gtm_lead_alone,
                                .in_cluster = d->cluster != NULL,
                                .serves = gtmd__serves,
                                .knows_the_time = gtmd__knows_the_time,
                                .ctx = d};
    return add_first(d) && add_zones(d) && add_others(d) ? GTMD_OK
                                                         : gtmd__say(GTMD_FAILED, "out of memory");
}
