/* SPDX-License-Identifier: Apache-2.0
 *
 * The routes of drills (drills.c) and of their reports (drills_reports.c), and what /operations
 * needs to know about drills. deploy/openapi.yaml describes each route.
 *
 * Call everything on the control thread. Each function that takes `req` answers it exactly once,
 * perhaps after a read or a commit of the store.
 */
#ifndef GTM_API_FAILOVER_DRILLS_H
#define GTM_API_FAILOVER_DRILLS_H

#include "gtm/api/api.h"

/* These list the drills, show one, list the runs of one, and list the coming scheduled runs. */
void gtm_api_get_drills(struct gtm_api_req *req);
void gtm_api_get_drill(struct gtm_api_req *req);
void gtm_api_get_drill_reports(struct gtm_api_req *req);
void gtm_api_get_calendars(struct gtm_api_req *req);
/* These start the path's drill (or precheck it, in a dry run), and abort the running one. */
void gtm_api_post_drill_run(struct gtm_api_req *req);
void gtm_api_post_drills_abort(struct gtm_api_req *req);
/* These show a run's report, and add a note or a signature to that of a finished run. */
void gtm_api_get_drill_report(struct gtm_api_req *req);
void gtm_api_post_drill_note(struct gtm_api_req *req);
void gtm_api_post_drill_sign(struct gtm_api_req *req);

/* Returns whether the operation is the run of a drill. */
bool gtm_api_is_drill(const struct gtm_operation *op);
/* For an unfinished run, adds "waits_for" to the item. If the run is PARKED, also appends "abort"
 * to the operator's options in ways_out. */
void gtm_api_drill_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                           struct gtm_json *item, struct gtm_json *ways_out);
/* Handles a request to abort that unfinished run. op is copied. */
void gtm_api_drill_abort(struct gtm_api_req *req, const struct gtm_operation *op);

/* Returns the report so far of the running drill, which the caller frees. Returns NULL if none
 * runs, or if `id` is not NULL and names another run. */
struct gtm_json *gtm_api_drill_running(const struct gtm_api_parts *d, const char *id);

#endif
