/* SPDX-License-Identifier: Apache-2.0
 *
 * Orders of admin states: looked at before they are given. See order.h.
 */
#include "gtm/ctl/order.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *ctl_split(const char *text, char pool[CTL_NAME_BYTES])
{
    const char *slash = strchr(text, '/');

    if (slash == NULL || slash == text || slash[1] == 0 || strchr(slash + 1, '/') != NULL ||
        slash - text >= CTL_NAME_BYTES) {
        ctl_error("'%s' is not a POOL/ENDPOINT (for example www/www-us)", text);
        return NULL;
    }
    memcpy(pool, text, (size_t)(slash - text));
    pool[slash - text] = 0;
    return slash + 1;
}

/* ---- the request ---- */

/* "a,b" → ["a","b"] */
static void add_names(struct gtm_json *list, const char *text)
{
    char name[CTL_NAME_BYTES];

    while (*text != 0) {
        size_t n = strcspn(text, ",");
        snprintf(name, sizeof(name), "%.*s", (int)n, text);
        gtm_json_append_str(list, name);
        text += n + (text[n] == ',');
    }
}

void ctl_add_until(const struct ctl *ctl, struct gtm_json *body)
{
    if (ctl->for_ms > 0 && ctl->emergency)
        gtm_json_add_num(body, "for_s", (double)ctl->for_ms / 1000);
    else if (ctl->for_ms > 0)
        gtm_json_add_time(body, "until", gtm_wall_ms(gtm_clock_system()) + (int64_t)ctl->for_ms);
}

struct gtm_json *ctl_order_body(const struct ctl *ctl, const char *state)
{
    struct gtm_json *body = gtm_json_object();

    if (state != NULL)
        gtm_json_add_str(body, "state", state);
    gtm_json_add_str(body, "reason", ctl->reason);
    ctl_add_until(ctl, body);
    if (ctl->over_ms > 0)
        gtm_json_add_i64(body, "over_s", (int64_t)((ctl->over_ms + 999) / 1000));
    if (ctl->rules != NULL)
        add_names(gtm_json_add_array(body, "override_rules"), ctl->rules);
    return body;
}

static int send(struct ctl *ctl, const struct ctl_order *o, const char *body, bool dry_run,
                struct gtm_json **ret_root)
{
    return ctl_request(ctl, o->method != NULL ? o->method : "PUT",
                       gtm_asprintf("%s?dryRun=%s", o->path, dry_run ? "true" : "false"), body,
                       ret_root);
}

/* ---- showing ---- */

static const char *state_of(const struct gtm_json *item, const char *pointer)
{
    const char *state = gtm_json_as_str(gtm_json_pointer(item, pointer));
    return state != NULL ? state : "?";
}

static void describe(struct gtm_buf *out, const struct ctl_order *o, const struct gtm_json *item)
{
    int64_t before = gtm_json_i64(item, "serving_before", 0);
    bool pool = gtm_json_str(item, "pool", NULL) != NULL;

    ctl_addf(out, "%s%s: %s → %s", o->prefix != NULL ? o->prefix : "", o->name,
             state_of(item, "/before/state"), state_of(item, "/after/state"));
    if (gtm_json_first(gtm_json_get(item, "rules")) != NULL)
        ctl_addf(out, ", %s %" PRId64 " → %" PRId64,
                 pool ? "the pool's serving endpoints" : "serving endpoints", before,
                 gtm_json_i64(item, "serving_after", 0));
    const char *until = gtm_json_as_str(gtm_json_pointer(item, "/after/until"));
    if (until != NULL)
        ctl_addf(out, ", until %s", until);
    int64_t over_s = gtm_json_i64(gtm_json_get(item, "after"), "over_s", 0);
    if (over_s > 0)
        ctl_addf(out, ", in steps over %" PRId64 " s", over_s);
}

/* A traffic shift goes on by itself after the step that the preview shows. */
static void add_steps(struct gtm_buf *out, const struct gtm_json *shift)
{
    const struct gtm_json *first = gtm_json_first(gtm_json_get(shift, "steps"));

    if (gtm_json_str(shift, "next", NULL) == NULL)
        return;
    for (const struct gtm_json *step = first; step != NULL; step = gtm_json_next(step))
        ctl_addf(out, "%s%" PRId64 " %%",
                 step == first ? "  The shift continues automatically. Its steps: " : ", ",
                 gtm_json_as_i64(step, 0));
    ctl_addf(out, " of the users, %g s apart.\n", gtm_json_num(shift, "pause_s", 0));
}

void ctl_order_effects(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *before = gtm_json_get(item, "before");
    const char *owner = gtm_json_str(before, "owner", NULL);
    const char *drill = gtm_json_str(item, "ends_drill", NULL);
    int64_t more = gtm_json_i64(item, "effects_more", 0);

    EACH_ITEM(e, gtm_json_get(item, "effects"))
        ctl_line(out, 4, "  %s: %g %% → %g %% of its weight", gtm_json_str(e, "endpoint", "?"),
                 gtm_json_num(e, "before", 0) * 100, gtm_json_num(e, "after", 0) * 100);
    if (more > 0)
        ctl_line(out, 4, "  and %" PRId64 " more endpoints", more);
    add_steps(out, gtm_json_get(item, "after"));
    if (owner != NULL)
        ctl_line(out, 4, "  This replaces the override of %s (%s).", owner,
                 gtm_json_str(before, "reason", "no reason given"));
    if (drill != NULL)
        ctl_line(out, 4, "  This aborts %s, and its users return.", drill);
}

static const struct ctl_column rule_columns[] = {{"RULE", "name", CTL_COL_TEXT, false, false},
                                                 {"STATE", "state", CTL_COL_WORD, false, false},
                                                 {"WHY", "text", CTL_COL_LINE, false, false},
                                                 {0}};

void ctl_rulings_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *rules)
{
    ctl_table(ctl, out, rules, rule_columns);
}

static int show(const struct ctl *ctl, const struct ctl_order *o, const struct gtm_json *root)
{
    const struct gtm_json *item = gtm_json_get(root, "item");
    const char *warning = gtm_json_str(item, "warning", NULL);
    const struct gtm_json *spread = gtm_json_get(item, "emergency");
    bool blocked = gtm_json_first(gtm_json_get(item, "blocked_by")) != NULL;
    struct gtm_buf out = {0};

    if (warning != NULL)
        ctl_error("warning: %s", warning);
    if (!ctl->dry_run)
        ctl_tell_rules(gtm_json_get(item, "rules"));
    describe(&out, o, item);
    gtm_buf_adds(&out, ctl->dry_run ? " (dry run: nothing was changed)\n" : "\n");
    if (ctl->dry_run)
        ctl_order_effects(&out, item);
    if (ctl->dry_run && gtm_json_first(gtm_json_get(item, "rules")) != NULL)
        ctl_rulings_table(ctl, &out, gtm_json_get(item, "rules"));
    if (spread != NULL)
        ctl_emergency_table(ctl, &out, spread);
    int rc = ctl_show_text(ctl, root, &out);
    if (rc == CTL_OK && spread != NULL)
        rc = ctl_emergency_outcome(ctl, spread);
    if (rc == CTL_OK && ctl->dry_run && blocked)
        rc = ctl_fail(CTL_BLOCKED, "the change would be blocked");
    return rc;
}

/* ---- looking first ---- */

/* Says on standard error what would happen; true when that needs a yes. */
static bool tell_danger(const struct ctl_order *o, const struct gtm_json *dry)
{
    const struct gtm_json *item = gtm_json_get(dry, "item");
    const char *region = gtm_json_str(item, "empties_region", NULL);
    const char *policy = gtm_json_str(item, "empties_policy", NULL);
    struct gtm_buf out = {0};

    if (policy == NULL && region == NULL && o->endpoint != NULL)
        return false;
    describe(&out, o, item);
    gtm_buf_addc(&out, '\n');
    ctl_order_effects(&out, item);
    ctl_put_stderr(&out);
    ctl_tell_rules(gtm_json_get(item, "rules"));
    if (policy != NULL)
        ctl_hint("No endpoint of policy %s serves after this change. The setting all_down then "
                 "decides what its names answer.",
                 policy);
    else if (region != NULL && o->endpoint != NULL)
        ctl_hint("This is the last serving endpoint of pool %s in region %s. Users there go to "
                 "other regions.",
                 o->pool, region);
    return true;
}

static int look_first(struct ctl *ctl, const struct ctl_order *o, const char *body)
{
    struct gtm_json *dry = NULL;
    int rc = send(ctl, o, body, true, &dry);
    const struct gtm_json *blocked = gtm_json_pointer(dry, "/item/blocked_by");

    if (rc == CTL_OK && gtm_json_first(blocked) == NULL && tell_danger(o, dry))
        rc = ctl_confirm(ctl);
    gtm_json_free(dry);
    return rc;
}

int ctl_order_send(struct ctl *ctl, const struct ctl_order *o, struct gtm_json *body)
{
    struct gtm_json *root = NULL;
    char *text = gtm_json_take(body);
    int rc = text != NULL && o->path != NULL ? CTL_OK : ctl_out_of_memory();

    if (rc == CTL_OK && o->hurts && !ctl->dry_run && !ctl->yes)
        rc = look_first(ctl, o, text);
    if (rc == CTL_OK)
        rc = send(ctl, o, text, ctl->dry_run, &root);
    if (rc == CTL_OK)
        rc = show(ctl, o, root);
    gtm_json_free(root);
    gtm_free(text);
    gtm_free(o->path);
    return rc;
}

int ctl_order(struct ctl *ctl, const char *pool, const char *endpoint)
{
    const char *state = ctl->command->verb;
    char *path = endpoint != NULL ? ctl_path("/api/v1/pools/%s/endpoints/%s/admin", pool, endpoint)
                                  : ctl_path("/api/v1/pools/%s/admin", pool);
    bool hurts = strcmp(state, "down") == 0 || strcmp(state, "drain") == 0;
    const struct ctl_order order = {
        .name = ctl->argv[0], .path = path, .pool = pool, .endpoint = endpoint, .hurts = hurts};

    return ctl_order_send(ctl, &order, ctl_order_body(ctl, state));
}

/* ---- lists ---- */

const struct ctl_column ctl_endpoint_columns[] = {
    {"POOL", "pool", CTL_COL_TEXT, false, false},
    {"ENDPOINT", "name", CTL_COL_TEXT, false, false},
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"ADDRESSES", "addresses", CTL_COL_TEXT, false, false},
    {"HEALTH", "health", CTL_COL_WORD, false, false},
    {"ADMIN", "effective_admin", CTL_COL_WORD, false, false},
    {"SERVES", "serves", CTL_COL_TEXT, false, false},
    {"SHARE", "/addresses/0/share", CTL_COL_TEXT, true, true},
    {"SINCE", "/addresses/0/since", CTL_COL_AGE, false, true},
    {"WEIGHT", "weight", CTL_COL_TEXT, true, true},
    {"USED", "utilisation", CTL_COL_PERCENT, true, true},
    {"CONNECTIONS", "/loads/connections/value", CTL_COL_TEXT, true, true},
    {"REQUESTS", "/loads/requests_per_s/value", CTL_COL_TEXT, true, true},
    {"OWNER", "/admin/owner", CTL_COL_TEXT, true, false},
    {"UNTIL", "/admin/until", CTL_COL_TEXT, true, false},
    {"REASON", "/admin/reason", CTL_COL_NOTE, false, false},
    {"WHY", "/addresses/0/share_reason", CTL_COL_LINE, false, false},
    {0}};

/* For gtmd 0.3.0, which lacks /endpoints. */
static int get_pool_by_pool(struct ctl *ctl, const char *region, struct gtm_json *items)
{
    struct gtm_json *pools = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/pools"), &pools);

    for (const struct gtm_json *p = gtm_json_first(gtm_json_get(pools, "items"));
         rc == CTL_OK && p != NULL; p = gtm_json_next(p)) {
        struct gtm_json *root = NULL;
        rc = ctl_get(ctl, ctl_path("/api/v1/pools/%s/endpoints", gtm_json_str(p, "name", "")),
                     &root);
        EACH_ITEM(e, gtm_json_get(root, "items"))
            if (region == NULL || gtm_json_is(e, "region", region))
                gtm_json_append(items, gtm_json_copy(e));
        gtm_json_free(root);
    }
    gtm_json_free(pools);
    return rc;
}

int ctl_all_endpoints(struct ctl *ctl, const char *region, struct gtm_json *items)
{
    struct gtm_json *root = NULL;
    bool has_route = false;
    int rc = ctl_node_takes(ctl, "/api/v1/endpoints", "region", &has_route);

    if (rc != CTL_OK || !has_route)
        return rc != CTL_OK ? rc : get_pool_by_pool(ctl, region, items);
    rc = ctl_get_pages(ctl, ctl_query(ctl_path("/api/v1/endpoints"), "region", region), &root);
    gtm_json_move_items(items, gtm_json_get(root, "items"));
    gtm_json_free(root);
    return rc;
}
