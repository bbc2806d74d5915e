/* SPDX-License-Identifier: Apache-2.0
 *
 * The handlers that the table in routes.c names, by the file that has them. deploy/openapi.yaml
 * describes each route. A handler is called on the control thread, and answers its request exactly
 * once.
 */
#ifndef GTM_API_HANDLERS_H
#define GTM_API_HANDLERS_H

#include "gtm/api/api.h"
#include "gtm/api/objects.h"

#include <stdint.h>

/* What is so now. An index of the intent in force is one of the facts, too. */
const struct gtm_facts *gtm_api_facts(const struct gtm_api_parts *d);
/* Returns zeroed memory (gtm_free), or NULL after answering with 500. */
void *gtm_api_alloc(struct gtm_api_req *req, size_t bytes);
/* Returns whether the module is not NULL. If it is, answers with 503. */
bool gtm_api_has_module(struct gtm_api_req *req, const void *module);

/* Returns the index of the region, pool, policy, scaling target or signal with that name in the
 * active configuration, or -1 after answering with 404. */
int gtm_api_find(struct gtm_api_req *req, enum gtm_ref_kind kind, const char *name);
/* The same for an endpoint of the pool. `pool` may be -1 from gtm_api_find, which has answered. */
int gtm_api_find_endpoint(struct gtm_api_req *req, int pool, const char *name);
/* The same for the name in a query parameter; without one, *ret is -1. False: 404 was answered. */
bool gtm_api_query_name(struct gtm_api_req *req, const char *parameter, enum gtm_ref_kind kind,
                        int *ret);
/* Returns the text of err, which may be NULL or empty, or else that of the code. */
const char *gtm_api_error_text(int code, const struct gtm_error *err);

/* node.c */
void gtm_api_get_routes(struct gtm_api_req *req);
void gtm_api_get_status(struct gtm_api_req *req);
void gtm_api_get_problems(struct gtm_api_req *req);
void gtm_api_post_acknowledge(struct gtm_api_req *req);
void gtm_api_get_events(struct gtm_api_req *req);
void gtm_api_get_version(struct gtm_api_req *req);
void gtm_api_get_log(struct gtm_api_req *req);
void gtm_api_get_node(struct gtm_api_req *req);
void gtm_api_get_session(struct gtm_api_req *req);
void gtm_api_post_session(struct gtm_api_req *req);
void gtm_api_delete_session(struct gtm_api_req *req);
void gtm_api_post_link(struct gtm_api_req *req);
/* Answers with the request's Session. key is that of a new session, or NULL. */
void gtm_api_answer_session(struct gtm_api_req *req, const char *key);
void gtm_api_delete_sessions(struct gtm_api_req *req);
/* Status; new. */
struct gtm_json *gtm_api_status_json(const struct gtm_api_parts *d,
                                     const struct gtm_problem_counts *counts);
/* alerts.c */
void gtm_api_get_alerts(struct gtm_api_req *req);
void gtm_api_post_alert_acknowledge(struct gtm_api_req *req);
void gtm_api_post_alert_silence(struct gtm_api_req *req);
void gtm_api_post_alert_test(struct gtm_api_req *req);
/* overview.c */
void gtm_api_get_overview(struct gtm_api_req *req);
/* Resident memory of this process; 0 = unknown. */
int64_t gtm_api_rss_bytes(void);
/* emergency.c */
/* To an explanation (NULL is fine): "emergency", the drains that have not ended, if there are any.
 */
void gtm_api_add_emergency(const struct gtm_api_parts *d, struct gtm_json *item);
void gtm_api_get_emergency(struct gtm_api_req *req);
void gtm_api_post_peer_emergency(struct gtm_api_req *req);

/* recover.c */
void gtm_api_get_peer_copy(struct gtm_api_req *req);
void gtm_api_get_peer_keys(struct gtm_api_req *req);
void gtm_api_get_peer_chunk(struct gtm_api_req *req);
void gtm_api_post_store_recover(struct gtm_api_req *req);

/* keyless.c */
void gtm_api_get_peer_signed(struct gtm_api_req *req);
void gtm_api_get_peer_signatures(struct gtm_api_req *req);

/* peers.c */
void gtm_api_get_peer(struct gtm_api_req *req);
void gtm_api_get_peers(struct gtm_api_req *req);
/* metrics.c */
void gtm_api_get_metrics(struct gtm_api_req *req);
void gtm_api_get_livez(struct gtm_api_req *req);
void gtm_api_get_readyz(struct gtm_api_req *req);
/* plans.c */
void gtm_api_get_plans(struct gtm_api_req *req);
void gtm_api_get_plan(struct gtm_api_req *req);
void gtm_api_get_plan_evaluations(struct gtm_api_req *req);
void gtm_api_post_plan_run(struct gtm_api_req *req);
void gtm_api_post_plan_approve(struct gtm_api_req *req);
void gtm_api_post_plan_skip(struct gtm_api_req *req);
/* Handles a request to resume or abort the run of a runbook. */
void gtm_api_plan_resume_or_abort(struct gtm_api_req *req, const struct gtm_operation *op,
                                  bool aborts);
/* pools.c */
void gtm_api_get_pools(struct gtm_api_req *req);
void gtm_api_get_pool(struct gtm_api_req *req);
void gtm_api_get_endpoints(struct gtm_api_req *req);
void gtm_api_get_all_endpoints(struct gtm_api_req *req);
void gtm_api_get_endpoint(struct gtm_api_req *req);
void gtm_api_put_pool_admin(struct gtm_api_req *req);
void gtm_api_put_endpoint_admin(struct gtm_api_req *req);
void gtm_api_post_endpoint_resume(struct gtm_api_req *req);
void gtm_api_get_regions(struct gtm_api_req *req);
void gtm_api_get_region(struct gtm_api_req *req);
void gtm_api_put_region_admin(struct gtm_api_req *req);
void gtm_api_put_region_emergency(struct gtm_api_req *req);
/* cluster.c */
void gtm_api_get_nodes(struct gtm_api_req *req);
void gtm_api_put_node_admin(struct gtm_api_req *req);
/* Refuses on a node without etcd: 409 was answered. */
bool gtm_api_has_store(struct gtm_api_req *req);
void gtm_api_get_leader(struct gtm_api_req *req);
void gtm_api_post_leader_resign(struct gtm_api_req *req);
void gtm_api_get_audit(struct gtm_api_req *req);
void gtm_api_get_audit_verify(struct gtm_api_req *req);
void gtm_api_get_audit_export(struct gtm_api_req *req);
void gtm_api_post_snapshot(struct gtm_api_req *req);
/* adopt.c: handles POST /snapshots/adopt. Takes body, which has a reason. */
void gtm_api_adopt(struct gtm_api_req *req, struct gtm_json *body, bool dry_run);
/* What a restore of body's path would replace; takes body. */
void gtm_api_restore_dry(struct gtm_api_req *req, struct gtm_json *body);
/* overrides.c, for /operations. For an unfinished traffic shift, the second adds "waits_for" and
 * the operator's options; the third handles a request to resume it or (undo) abort it. */
struct gtm_operation;
bool gtm_api_is_shift(const struct gtm_operation *op);
void gtm_api_shift_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                           struct gtm_json *item, struct gtm_json *ways_out);
void gtm_api_shift_resume_or_abort(struct gtm_api_req *req, const struct gtm_operation *op,
                                   bool undo);

/* overrides.c */
void gtm_api_get_traffic(struct gtm_api_req *req);
void gtm_api_put_traffic(struct gtm_api_req *req);
void gtm_api_get_overrides(struct gtm_api_req *req);
void gtm_api_post_overrides_clear(struct gtm_api_req *req);
void gtm_api_get_rules(struct gtm_api_req *req);
void gtm_api_put_switch(struct gtm_api_req *req);
struct gtm_json *gtm_api_automation_json(const struct gtm_api_parts *d); /* new */
void gtm_api_get_automation(struct gtm_api_req *req);
void gtm_api_put_automation(struct gtm_api_req *req);
/* users.c, names.c. What is not a handler is new, comes from memory, and walks neither names nor
 * endpoints; NULL: not known yet. Flows: the largest hundred, never NULL for that. */
void gtm_api_get_flows(struct gtm_api_req *req);
void gtm_api_get_users(struct gtm_api_req *req);
void gtm_api_get_names(struct gtm_api_req *req);
struct gtm_json *gtm_api_flows_json(const struct gtm_api_parts *d);
struct gtm_json *gtm_api_users_json(const struct gtm_api_parts *d, bool choices);
struct gtm_json *gtm_api_name_counts_json(const struct gtm_api_parts *d);
/* forecasts.c */
void gtm_api_get_forecast(struct gtm_api_req *req);
void gtm_api_get_signals(struct gtm_api_req *req);
void gtm_api_post_signal(struct gtm_api_req *req);
/* failure_domains.c */
void gtm_api_get_failure_domains(struct gtm_api_req *req);
/* capacity.c */
void gtm_api_get_capacity(struct gtm_api_req *req);
void gtm_api_get_capacity_simulate(struct gtm_api_req *req);
void gtm_api_get_objectives(struct gtm_api_req *req);
/* transfer_cost.c: adds "transfer", the price of serving a client outside its first region, to an
 * Explain. Adds nothing if no price is known. */
void gtm_api_add_transfer(const struct gtm_api_parts *d, struct gtm_json *explained);
/* kv.c */
void gtm_api_get_kv(struct gtm_api_req *req);
void gtm_api_put_kv(struct gtm_api_req *req);
void gtm_api_delete_kv(struct gtm_api_req *req);
void gtm_api_get_kv_list(struct gtm_api_req *req);
void gtm_api_get_kv_changes(struct gtm_api_req *req);
void gtm_api_get_kv_dead(struct gtm_api_req *req);

/* groups.c */
void gtm_api_get_groups(struct gtm_api_req *req);
void gtm_api_get_group(struct gtm_api_req *req);
/* fleets.c */
void gtm_api_get_fleets(struct gtm_api_req *req);
void gtm_api_get_fleet(struct gtm_api_req *req);
void gtm_api_get_fleet_schedule(struct gtm_api_req *req);
void gtm_api_post_fleet_start(struct gtm_api_req *req);
void gtm_api_post_fleet_pause(struct gtm_api_req *req);
void gtm_api_post_fleet_stop(struct gtm_api_req *req);
void gtm_api_post_fleet_scale(struct gtm_api_req *req);
/* costs.c */
void gtm_api_get_costs(struct gtm_api_req *req);
void gtm_api_get_fleet_mix(struct gtm_api_req *req);
/* group_lag.c */
void gtm_api_get_group_lag(struct gtm_api_req *req);
/* operations.c */
void gtm_api_get_operations(struct gtm_api_req *req);
void gtm_api_get_operation(struct gtm_api_req *req);
/* failover_record.c */
void gtm_api_get_failover_record(struct gtm_api_req *req);
/* group_members.c, undo.c, failover.c */
void gtm_api_post_group_maintenance(struct gtm_api_req *req);
void gtm_api_post_group_rebuild(struct gtm_api_req *req);
void gtm_api_post_group_dismiss_rows(struct gtm_api_req *req);
void gtm_api_post_group_restart(struct gtm_api_req *req);
void gtm_api_get_group_undo(struct gtm_api_req *req);
void gtm_api_post_group_undo(struct gtm_api_req *req);
void gtm_api_post_undo_run(struct gtm_api_req *req);
/* failover.c, preflight.c, group_adoption.c, regions.c, operations.c */
void gtm_api_get_group_why(struct gtm_api_req *req);
void gtm_api_get_group_preflight(struct gtm_api_req *req);
void gtm_api_get_group_trial(struct gtm_api_req *req);
void gtm_api_post_failover(struct gtm_api_req *req);
void gtm_api_post_switchover(struct gtm_api_req *req);
void gtm_api_post_failback(struct gtm_api_req *req);
void gtm_api_get_region_why(struct gtm_api_req *req);
void gtm_api_post_region_failover(struct gtm_api_req *req);
void gtm_api_post_region_failback(struct gtm_api_req *req);
void gtm_api_post_operation_approve(struct gtm_api_req *req);
void gtm_api_post_operation_resume(struct gtm_api_req *req);
void gtm_api_post_operation_abort(struct gtm_api_req *req);
void gtm_api_post_operation_resolve(struct gtm_api_req *req);
/* health.c */
void gtm_api_get_health(struct gtm_api_req *req);
void gtm_api_post_health_check(struct gtm_api_req *req);
void gtm_api_post_health_push(struct gtm_api_req *req);
/* votes.c */
void gtm_api_get_votes(struct gtm_api_req *req);
/* zones.c */
void gtm_api_get_zones(struct gtm_api_req *req);
void gtm_api_get_zone(struct gtm_api_req *req);
void gtm_api_get_records(struct gtm_api_req *req);
void gtm_api_post_zone_refresh(struct gtm_api_req *req);
void gtm_api_post_zone_notify(struct gtm_api_req *req);
void gtm_api_get_zone_move(struct gtm_api_req *req);
/* keys.c */
void gtm_api_get_dnssec(struct gtm_api_req *req);
void gtm_api_get_zone_keys(struct gtm_api_req *req);
void gtm_api_post_zone_sign(struct gtm_api_req *req);
void gtm_api_post_zone_roll(struct gtm_api_req *req);
void gtm_api_post_zone_unsign(struct gtm_api_req *req);
void gtm_api_post_zone_cancel(struct gtm_api_req *req);
void gtm_api_post_zone_vouch(struct gtm_api_req *req);
void gtm_api_post_zone_backup(struct gtm_api_req *req);
void gtm_api_post_node_forget(struct gtm_api_req *req);
/* sets.c */
void gtm_api_get_sets(struct gtm_api_req *req);
void gtm_api_post_sets(struct gtm_api_req *req);
/* invitations.c. Those below /login are open to clients without a certificate. */
void gtm_api_post_invitation(struct gtm_api_req *req);
void gtm_api_get_login_invitation(struct gtm_api_req *req);
void gtm_api_post_login_invitation(struct gtm_api_req *req);
/* logins.c. They are open to clients without a certificate. */
void gtm_api_get_login(struct gtm_api_req *req);
void gtm_api_post_login_code(struct gtm_api_req *req);
void gtm_api_post_login_session(struct gtm_api_req *req);
void gtm_api_post_login_device(struct gtm_api_req *req);
void gtm_api_post_login_token(struct gtm_api_req *req);
void gtm_api_post_login_revoke(struct gtm_api_req *req);
/* certificates.c, delegations.c */
void gtm_api_get_certificates(struct gtm_api_req *req);
void gtm_api_get_delegations(struct gtm_api_req *req);
/* search.c, trends.c */
void gtm_api_get_search(struct gtm_api_req *req);
void gtm_api_get_trend(struct gtm_api_req *req);
/* policies.c */
void gtm_api_get_policies(struct gtm_api_req *req);
void gtm_api_get_policy(struct gtm_api_req *req);
/* latency.c */
void gtm_api_put_latency(struct gtm_api_req *req);
void gtm_api_delete_latency(struct gtm_api_req *req);
/* geo.c */
void gtm_api_get_geo(struct gtm_api_req *req);
void gtm_api_get_geo_lookup(struct gtm_api_req *req);
void gtm_api_get_explain(struct gtm_api_req *req);
/* config.c */
void gtm_api_get_config(struct gtm_api_req *req);
void gtm_api_get_config_schema(struct gtm_api_req *req);
void gtm_api_post_config_validate(struct gtm_api_req *req);
void gtm_api_post_reload(struct gtm_api_req *req);
/* intent.c */
void gtm_api_get_intent(struct gtm_api_req *req);
void gtm_api_get_intent_history(struct gtm_api_req *req);
void gtm_api_get_intent_revision(struct gtm_api_req *req);
void gtm_api_get_intent_blob(struct gtm_api_req *req);
/* intent_diff.c */
void gtm_api_get_intent_diff(struct gtm_api_req *req);
/* apply.c */
void gtm_api_post_intent(struct gtm_api_req *req);
void gtm_api_post_group_trial(struct gtm_api_req *req);
void gtm_api_post_intent_blobs(struct gtm_api_req *req);
void gtm_api_post_intent_rollback(struct gtm_api_req *req);
void gtm_api_delete_intent_object(struct gtm_api_req *req);
/* False in a node that has cluster_file: that was answered. */
bool gtm_api_in_cluster(struct gtm_api_req *req);

#endif
