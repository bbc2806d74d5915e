/* SPDX-License-Identifier: Apache-2.0
 *
 * The one table of commands: parsing, help, completion and the manual's check come from it. Every
 * handler returns an exit code and has said on standard error why when it is not 0. One thread.
 */
#ifndef GTM_CTL_COMMANDS_H
#define GTM_CTL_COMMANDS_H

#include "gtm/base/sha.h"
#include "gtm/ctl/action.h"

struct ctl_option;

struct ctl_command {
    const char *noun, *verb; /* verb NULL: the noun alone */
    const char *args;        /* "POOL/ENDPOINT" or "" */
    int min_args, max_args;
    const struct ctl_option *const *options; /* its groups (options.h), then NULL; or NULL */
    const char *summary;
    const char *help; /* more lines, or NULL */
    /* A command has either a function or an action. */
    int (*run)(struct ctl *ctl);
    struct ctl_action action;
};
/* The rows stand in commands_SUBJECT.c. index is below the count; the order is that of the help. */
size_t ctl_commands_count(void);
const struct ctl_command *ctl_command_at(size_t index);

/* "endpoint down POOL/ENDPOINT"; returns out. */
#define CTL_COMMAND_TEXT_BYTES 96
const char *ctl_command_text(const struct ctl_command *command, char out[CTL_COMMAND_TEXT_BYTES]);

int ctl_status(struct ctl *ctl);
int ctl_apply(struct ctl *ctl);
/* The text of a file, and what a command has made of it. */
struct ctl_edit {
    char *before, *after;
};
/* Applies ctl->file if check says CTL_OK of its dry run, and nobody applies in between. An `edit`,
 * unless NULL, is applied in place of the file's text, and then saved. */
struct ctl_proposal {
    const struct gtm_json *item, *files; /* the IntentChange; as they were sent */
    bool again;                          /* the operator has said yes since the first check */
};
int ctl_apply_if(struct ctl *ctl, const struct ctl_edit *edit,
                 int (*check)(struct ctl *ctl, const struct ctl_proposal *what));
int ctl_diff(struct ctl *ctl);
int ctl_rollback(struct ctl *ctl);
int ctl_delete(struct ctl *ctl);
int ctl_export(struct ctl *ctl);
/* Of the intent's objects. */
#define CTL_KINDS                                                                                \
    "regions monitors pools policies zones names keys groups rules plans drills signals fleets " \
    "calendars alerts health capacity rollout"
/* "pools" for "pool" and "pools"; NULL after having said that there is no such kind. */
const char *ctl_kind(const char *word);
int ctl_problems(struct ctl *ctl);
int ctl_plan_word(struct ctl *ctl); /* run, approve, skip */
int ctl_alert_silence(struct ctl *ctl);
int ctl_ui(struct ctl *ctl);
int ctl_events(struct ctl *ctl);
int ctl_explain(struct ctl *ctl);
int ctl_validate(struct ctl *ctl);
int ctl_import(struct ctl *ctl);
int ctl_health_votes(struct ctl *ctl);
int ctl_health_check(struct ctl *ctl);
int ctl_endpoint_order(struct ctl *ctl); /* up, down, drain, auto */
int ctl_pool_order(struct ctl *ctl);
int ctl_region_order(struct ctl *ctl); /* drain, undrain */
int ctl_node_drain(struct ctl *ctl);
/* Its last part: moves the primaries off the nodes' hosts, and sees etcd's leader leave them. */
int ctl_node_clear_hosts(struct ctl *ctl);
int ctl_node_undrain(struct ctl *ctl);
int ctl_leader_resign(struct ctl *ctl);
int ctl_audit_export(struct ctl *ctl);
/* What audit verify says of a file; *ret_root is new. find (may be NULL) gets the hash of one
 * entry. */
struct ctl_audit_find {
    int64_t seq;
    char hash[GTM_SHA256_HEX_BYTES]; /* "" = it is not there */
};
int ctl_audit_check_file(const char *path, struct ctl_audit_find *find, struct gtm_json **ret_root);
int ctl_snapshot_restore(struct ctl *ctl);
int ctl_snapshot_adopt(struct ctl *ctl);
int ctl_store_recover(struct ctl *ctl);
int ctl_traffic_order(struct ctl *ctl); /* shift, hold, resume, undo */
int ctl_override_clear(struct ctl *ctl);
int ctl_rule_test(struct ctl *ctl);
int ctl_rule_test_move(struct ctl *ctl, const char *group, const char *word);
bool ctl_rule_is_move(const char *word);                              /* else it says so */
int ctl_rule_test_show(const struct ctl *ctl, struct gtm_json *root); /* takes a RuleTest */
int ctl_rule_test_file(struct ctl *ctl);
int ctl_rule_switch(struct ctl *ctl);
int ctl_automation_order(struct ctl *ctl); /* pause, resume */
int ctl_capacity_forecast(struct ctl *ctl);
int ctl_replication_maintenance(struct ctl *ctl);
int ctl_replication_rebuild(struct ctl *ctl);
int ctl_replication_restart(struct ctl *ctl);
int ctl_undo_hold(struct ctl *ctl); /* and release */
int ctl_undo_list(struct ctl *ctl);
int ctl_undo_go(struct ctl *ctl); /* look and run */
int ctl_undo_script(struct ctl *ctl);
int ctl_replication_clean(struct ctl *ctl);
int ctl_replication_lost_rows(struct ctl *ctl);
int ctl_replication_dismiss_rows(struct ctl *ctl);
int ctl_replication_adopt(struct ctl *ctl);
/* Until every member of the group of argv[0] follows, and the voters are settled. */
int ctl_await_whole(struct ctl *ctl);
/* Appends checks of a preflight. */
void ctl_add_checks(struct gtm_buf *out, const char *heading, const struct gtm_json *all);
int ctl_replication_add_member(struct ctl *ctl);
int ctl_replication_remove_member(struct ctl *ctl);
int ctl_move_run(struct ctl *ctl);        /* failover, switchover, operation approve */
int ctl_group_or_region(struct ctl *ctl); /* failover, failback */
int ctl_operation_show(struct ctl *ctl);
int ctl_operation_watch(struct ctl *ctl);
int ctl_operation_say(struct ctl *ctl); /* resume, abort, resolve */
int ctl_kv_put(struct ctl *ctl);
int ctl_kv_delete(struct ctl *ctl);
int ctl_kv_watch(struct ctl *ctl);
int ctl_kv_dead(struct ctl *ctl);
/* Appends the members of a Group's `kv`. */
void ctl_add_kv(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *kv);
int ctl_operation_export(struct ctl *ctl);
int ctl_zone_records(struct ctl *ctl);
int ctl_zone_ds(struct ctl *ctl);
int ctl_zone_keys(struct ctl *ctl);
int ctl_zone_check(struct ctl *ctl);
int ctl_fleet_catalog(struct ctl *ctl); /* import */
int ctl_config_schema(struct ctl *ctl);
int ctl_config_docs(struct ctl *ctl);
int ctl_config_check(struct ctl *ctl);
int ctl_node_ready(struct ctl *ctl);
int ctl_reload(struct ctl *ctl);
int ctl_metrics(struct ctl *ctl);
int ctl_version(struct ctl *ctl);
int ctl_cert_make(struct ctl *ctl);
int ctl_cert_rotate(struct ctl *ctl);
int ctl_context_use(struct ctl *ctl);
int ctl_completion(struct ctl *ctl);
int ctl_help_command(struct ctl *ctl);

/* The parts of the rows' actions, in the order of their files. */
extern const struct ctl_column ctl_health_columns[];
ctl_printer ctl_print_audit;
ctl_fetcher ctl_fetch_audit_check;
ctl_evaluator ctl_audit_status;
ctl_fetcher ctl_fetch_nodes;
ctl_printer ctl_print_config;
ctl_fetcher ctl_fetch_endpoints;
ctl_printer ctl_print_endpoints;
ctl_fetcher ctl_fetch_endpoint;
ctl_fetcher ctl_resume_endpoint;
ctl_fetcher ctl_fetch_checks;
ctl_body_builder ctl_heartbeat_body;
ctl_printer ctl_print_heartbeat;
ctl_printer ctl_print_history;
ctl_fetcher ctl_fetch_objects;
ctl_printer ctl_print_objects;
ctl_fetcher ctl_fetch_description;
ctl_printer ctl_print_description;
ctl_printer ctl_print_latency_table;
ctl_fetcher ctl_push_latency_table;
ctl_printer ctl_print_regions;
ctl_fetcher ctl_fetch_region;
ctl_printer ctl_print_region;
ctl_printer ctl_print_overrides;
ctl_fetcher ctl_fetch_override;
ctl_printer ctl_print_transfer;
ctl_fetcher ctl_fetch_capacity;
ctl_evaluator ctl_capacity_status;
ctl_printer ctl_print_fleets;
ctl_printer ctl_print_fleet;
ctl_printer ctl_print_fleet_why;
ctl_printer ctl_preview_fleet_change;
ctl_printer ctl_print_fleet_change;
ctl_body_builder ctl_fleet_scale_body;
ctl_printer ctl_print_costs;
ctl_fetcher ctl_fetch_costs;
ctl_evaluator ctl_costs_status;
ctl_printer ctl_print_signals;
ctl_fetcher ctl_fetch_signals;
ctl_printer ctl_print_signal;
ctl_fetcher ctl_push_signal;
ctl_fetcher ctl_fetch_contexts;
ctl_fetcher ctl_fetch_context;
ctl_printer ctl_print_session;
ctl_printer ctl_print_hosts;
ctl_printer ctl_print_rollout;
ctl_body_builder ctl_snapshot_body;
ctl_printer ctl_print_reinstated;
ctl_printer ctl_print_drills;
ctl_printer ctl_print_calendar;
ctl_printer ctl_print_failover_why;
ctl_printer ctl_print_claims;
ctl_fetcher ctl_verify_record;
ctl_evaluator ctl_claims_status;
ctl_printer ctl_print_domains;
ctl_fetcher ctl_fetch_domains;
ctl_evaluator ctl_domains_status;
ctl_fetcher ctl_fetch_value;
ctl_printer ctl_print_value;
ctl_fetcher ctl_fetch_keys;
ctl_printer ctl_print_runbook;
ctl_fetcher ctl_fetch_evaluations;
ctl_printer ctl_print_evaluations;
ctl_evaluator ctl_evaluations_status;
ctl_printer ctl_print_preflight;
ctl_evaluator ctl_preflight_status;
ctl_printer ctl_print_group;
ctl_printer ctl_print_lags;
ctl_fetcher ctl_fetch_groups;
ctl_printer ctl_print_alerts;
ctl_evaluator ctl_alert_status;
ctl_printer ctl_print_acknowledged;
ctl_body_builder ctl_alert_test_body;
ctl_printer ctl_print_alert_test;
ctl_evaluator ctl_alert_test_status;
ctl_printer ctl_print_machines;
ctl_fetcher ctl_fetch_machines;
ctl_printer ctl_print_key_change;
ctl_body_builder ctl_new_keys_body;
ctl_body_builder ctl_zone_unsign_body;
ctl_body_builder ctl_zone_vouch_body;
ctl_printer ctl_preview_vouch;
ctl_printer ctl_print_record_change;
ctl_body_builder ctl_record_set_body;
ctl_body_builder ctl_record_unset_body;
ctl_printer ctl_print_zone_move;
ctl_fetcher ctl_fetch_zone_move;
ctl_evaluator ctl_zone_move_status;

#endif
