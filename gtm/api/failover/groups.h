/* SPDX-License-Identifier: Apache-2.0
 *
 * Helpers that the routes of database clusters ("groups") and of operations share. The terms are
 * explained in replication/core/group.h. Capitalised names, such as GroupPlan, are schemas of
 * deploy/openapi.yaml.
 *
 * Call everything on the control thread. Arguments are borrowed. A returned JSON value is new and
 * belongs to the caller; a returned string is static unless stated otherwise. A function that takes
 * `req` needs a request that is still unanswered, and says when it answers it.
 */
#ifndef GTM_API_FAILOVER_GROUPS_H
#define GTM_API_FAILOVER_GROUPS_H

#include "gtm/api/api.h"
#include "gtm/api/objects.h"
#include "replication/core/checks/preflight.h"
#include "replication/core/undo/undo.h"

/* Adds the name of the member with that index, or null if the index is negative. */
void gtm_api_add_member(struct gtm_json *object, const char *key, const struct repl_spec *spec,
                        int member);
/* Adds "loss", which describes the writes that a failover lost, or null if none is recorded. */
void gtm_api_add_loss(struct gtm_json *item, const struct repl_loss *loss);
/* Adds a member's "tail" and "lost_rows" from its last report, which may be NULL. */
void gtm_api_add_kept(struct gtm_json *one, const struct repl_spec *spec,
                      const struct repl_report *last);

/* Returns whether etcd or the active configuration has the group. */
bool gtm_api_group_known(const struct gtm_api_parts *d, const char *group);
/* Returns the same, and answers the request with 404 if the group is unknown. */
bool gtm_api_has_group(struct gtm_api_req *req, const char *group);
/* For a key-value cluster, these overwrite fields of a Group and of the group's entry in the
 * overview with what its etcd reports: its leader is the writer. They leave other groups alone. */
void gtm_api_kv_group(const struct gtm_api_parts *d, const char *name, struct gtm_json *item);
void gtm_api_kv_overview(const struct gtm_api_parts *d, const char *name, struct gtm_json *item);
/* Calls gtm_groups_read_now, and is also safe on a standalone node. With GTM_ENOTFOUND, err says
 * why the group is not in etcd yet. */
int gtm_api_group_now(const struct gtm_api_parts *d, const char *group, bool planned,
                      const char *overridden, struct gtm_group_now *ret,
                      struct gtm_error *err) GTM_MUST_CHECK;
/* Returns the GroupPlan of the failover that an operator is asked to approve. */
struct gtm_json *gtm_api_approval_plan(const struct gtm_api_parts *d,
                                       const struct repl_world *world);
/* Runs the group's preflight checks, and adds them as "proofs" (of the whole group) and "findings"
 * (of single members). Returns the worst verdict. */
enum repl_verdict gtm_api_add_preflight(struct gtm_json *item, const struct repl_view *view);
/* Adds "automatic", and as "approval_reason" why such a failover would still need an approval. */
void gtm_api_add_automatic(struct gtm_json *item, const struct repl_view *view);
/* Adds "writer_name", the primary's DNS name, and "hosts", where members and poolers run. */
void gtm_api_add_hosts(struct gtm_json *item, const struct gtm_intent *intent,
                       const struct repl_view *view);
/* Appends to `proofs` what the loss of each failure domain would do to the group, if the
 * configuration declares any. Returns the worst verdict, which is never one that blocks. */
enum repl_verdict gtm_api_add_domain_checks(const struct gtm_api_parts *d, const char *group,
                                            struct gtm_json *proofs);
/* A trial lets the agents inspect running databases before gtm adopts them. For POST
 * /groups/{group}/trial, apply.c calls gtm_api_may_try, compiles the uploaded files in a dry run,
 * and then calls gtm_api_trial_make and gtm_api_trial_begin. */
struct gtm_api_trial {
    char *spec; /* JSON, for gtm_free; if it is NULL, err says why */
    struct gtm_error err;
};
/* Fills in the zeroed *ret with the spec that `intent` gives the path's group. Does not answer. */
void gtm_api_trial_make(struct gtm_api_req *req, const struct gtm_intent *intent,
                        struct gtm_api_trial *ret);
/* Stores the spec for the agents, unless this is a dry run. Always answers, perhaps later. */
void gtm_api_trial_begin(struct gtm_api_req *req, const struct gtm_api_trial *trial, bool dry_run);
/* Returns false, after answering 409, on a standalone node or if the path's group exists. */
bool gtm_api_may_try(struct gtm_api_req *req);
/* Calls visit for each group in etcd, and then for each that only the configuration has. */
void gtm_api_groups_each(const struct gtm_api_parts *d, void (*visit)(void *arg, const char *group),
                         void *arg);
/* Returns "up", "degraded", "down" or "unknown", and appends the reason to `why` unless it is "up".
 * Reads the group into *ret, which has no members and no epoch if the group is not in etcd or
 * cannot be read. */
const char *gtm_api_group_health(const struct gtm_api_parts *d, const char *name,
                                 struct repl_group *ret, struct gtm_buf *why);
/* Adds "groups" to a Status: how many groups there are, in total and in each condition. */
void gtm_api_groups_status(const struct gtm_api_parts *d, struct gtm_json *item);

/* Reads the operation that the path names by id. A group's name means its unfinished operation, or
 * else its newest. Returns false after answering with an error. */
bool gtm_api_find_operation(struct gtm_api_req *req, struct gtm_operation *ret);
/* These resume or abort the path's operation, of any kind, and always answer. They use this node's
 * copy of the store as it is; a caller that needs a current one catches up first (catch_up.h). */
void gtm_api_resume_operation(struct gtm_api_req *req);
void gtm_api_abort_operation(struct gtm_api_req *req);
/* Reads the group's newest DONE operation of that kind into `out`. Returns out, or NULL if there is
 * none or it cannot be read. */
const struct gtm_operation *gtm_api_last_done(const struct gtm_api_parts *d, const char *group,
                                              const struct gtm_machine *machine,
                                              struct gtm_operation *out);
/* Returns the operation as a list shows it. A PARKED one also has what it waits for, its plan and
 * the operator's options ("ways_out"). */
struct gtm_json *gtm_api_operation_brief(const struct gtm_api_parts *d,
                                         const struct gtm_operation *op);
/* Returns an array of unfinished operations in that form, PARKED ones first, up to a limit. Returns
 * NULL if memory runs out. */
struct gtm_json *gtm_api_operations_running(const struct gtm_api_parts *d);
/* Returns the name of the operation's group, which points into op->subject, or NULL if the subject
 * is not a group. */
const char *gtm_api_operation_group(const struct gtm_operation *op);

/* Adds "delay", the state of a delayed standby. It is null unless `member` is the one that
 * repl_delayed_member returns. */
void gtm_api_add_delay(struct gtm_json *object, const struct repl_view *view, int member);
/* Returns the group's Undo. `means` describes the effect of a command, and may be NULL. */
struct gtm_json *gtm_api_undo_json(const struct repl_view *view, const char *means);
/* Parses "before" of a request's body: a transaction ID, or with takes_time also a time. Returns
 * NULL, or the message for a 400. */
const char *gtm_api_read_before(const struct gtm_json *body, bool takes_time,
                                struct repl_search *ret);
/* Parses "action", "before", "step" and "skip" of a body. Returns NULL, or the message for a
 * 400. */
const char *gtm_api_read_undo(const struct gtm_json *body, enum repl_undo_command *ret_command,
                              struct repl_search *ret_before);

/* Adds the position as text in the driver's notation, or null if it is unknown. */
void gtm_api_add_position(struct gtm_json *object, const char *key, const struct repl_spec *spec,
                          struct repl_position position);
/* Returns an array of the last 20 epochs with their primaries, or NULL if they cannot be listed. */
struct gtm_json *gtm_api_lineage_json(const struct gtm_api_parts *d, const struct repl_view *view);

/* Returns the plan as a GroupPlan. `id` is the operation that it begins, or NULL for a dry run. */
struct gtm_json *gtm_api_plan_json(const struct repl_view *view, const struct gtm_machine *machine,
                                   const struct repl_plan *plan, const char *id);
/* Appends a possible command, such as "abort", and its effect to an operation's "ways_out". */
void gtm_api_add_way_out(struct gtm_json *list, const char *verb, const char *text);
/* For the failover or failback of a region, adds "groups" and "waits_for" to the item. If the
 * operation is PARKED, also appends the operator's options to ways_out. */
void gtm_api_region_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                            struct gtm_json *item, struct gtm_json *ways_out);
/* Handles a request to resume or abort such an operation, and always answers it. */
void gtm_api_region_resume_or_abort(struct gtm_api_req *req, const struct gtm_operation *op,
                                    bool aborts);

#endif
