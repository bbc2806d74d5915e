/* SPDX-License-Identifier: Apache-2.0
 *
 * Most commands get one reply, show it, and choose an exit code. An action describes those three
 * steps, and ctl_perform takes them. It stands in the command's row (commands.h):
 *
 *     .action = {.route = "GET /api/v1/pools", .paged = true, .columns = pool_columns}
 *     .action = {.route = "POST /api/v1/zones/{0}/unsign", .body = ctl_zone_unsign_body,
 *                .warning = "the zone will be served ...", .print = ctl_print_key_change}
 *
 * A command with more logic has a function, which calls ctl_perform or the parts of it below.
 * Whatever returns an int here returns an exit code, and has printed the error unless that is
 * CTL_OK. Arguments are borrowed unless stated otherwise. Main thread.
 */
#ifndef GTM_CTL_ACTION_H
#define GTM_CTL_ACTION_H

#include "gtm/ctl/client.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

/* Gets or computes a reply. The caller frees *ret_root, also after a failure. */
typedef int ctl_fetcher(struct ctl *ctl, struct gtm_json **ret_root);
/* Checks the arguments and options, and adds them to the body of a request. */
typedef int ctl_body_builder(struct ctl *ctl, struct gtm_json *body);
/* Appends text for people. `item` is the reply's member "item", or else its "items". */
typedef void ctl_printer(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item);
/* Returns the exit code for the same item, once that has been shown. */
typedef int ctl_evaluator(const struct ctl *ctl, const struct gtm_json *item);

struct ctl_action {
    /* 1. The reply comes from `route`, which is "GET " or "POST " and a template for ctl_route, or
     * else from `fetch`. A POST has a JSON object with --reason and what `body` adds. It also gets
     * the parameter dryRun, unless its template has that. */
    const char *route;
    ctl_body_builder *body;
    bool paged; /* the list may be long, and is fetched page by page */
    ctl_fetcher *fetch;

    /* With one of these, a POST needs a confirmation unless --yes or --dry-run is given. It is then
     * sent as a dry run first, so that a refusal comes before the question. Standard error gets the
     * warning, or what `preview` prints of the dry run. */
    const char *warning;
    ctl_printer *preview;

    /* 2. With -o json or yaml, the whole reply is printed. Otherwise `print` is called, or the
     * items become a table with `columns`, or the item is listed field by field. */
    ctl_printer *print;
    const struct ctl_column *columns;

    /* 3. Without `status`, the exit code is CTL_OK. */
    ctl_evaluator *status;
};

int ctl_perform(struct ctl *ctl, const struct ctl_action *action);

/* Only step 1, with the confirmation. The caller frees *ret_root, also after a failure. */
int ctl_fetch(struct ctl *ctl, const struct ctl_action *action, struct gtm_json **ret_root);
/* Gets all pages of a list as one envelope, which may be longer than a reply can be. Takes path, as
 * ctl_get does. The caller frees *ret_root, which must be NULL at first, also after a failure. */
int ctl_get_pages(struct ctl *ctl, char *path, struct gtm_json **ret_root);
/* Asks whether the node has a route with this path and query parameter. An older node may not. */
int ctl_node_takes(struct ctl *ctl, const char *path, const char *parameter, bool *ret);
/* Only step 2, with a printer. For columns or fields there is ctl_show. */
int ctl_print(const struct ctl *ctl, const struct gtm_json *root, ctl_printer *print);
/* Shows the reply to a dry run: as ctl_print does with --dry-run, and otherwise as text on standard
 * error, ahead of a question. */
int ctl_preview(const struct ctl *ctl, const struct gtm_json *root, ctl_printer *print);

/* Returns a new path (gtm_free), or NULL if memory runs out. In the template, {0} is the command's
 * first argument, {verb} is its verb, and {--pool} is the value of a text, count or switch that it
 * takes. Values are percent-encoded, and a switch is "true". {--limit=20} names a default. Each
 * parameter of the query must be one placeholder, and is left out if that has no value. */
char *ctl_route(const struct ctl *ctl, const char *template);

#endif
