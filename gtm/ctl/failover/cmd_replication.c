/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication show and lag: each group's primary, and how far behind its standbys are.
 * In the tables of members, "?" is unknown, and "-" does not apply.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct ctl_column member_columns[] = {
    {"MEMBER", "name", CTL_COL_TEXT, false, false},
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"ROLE", "role", CTL_COL_WORD, false, false},
    {"SYNC", "/shown/voter", CTL_COL_TEXT, false, false},
    {"TIMELINE", "/shown/timeline", CTL_COL_TEXT, false, true},
    {"POSITION", "/shown/position", CTL_COL_TEXT, false, true},
    {"LAG", "/shown/lag_seconds", CTL_COL_TEXT, false, true},
    {"STREAM", "stream", CTL_COL_WORD, false, false},
    {"AGENT", "agent", CTL_COL_WORD, false, false},
    {"WATCHDOG", "guarded", CTL_COL_TEXT, false, false},
    {"STANDBY ON RESTART", "braked", CTL_COL_TEXT, false, false},
    {"FOLLOWS", "upstream", CTL_COL_TEXT, true, false},
    {"ASYNC", "async", CTL_COL_TEXT, true, false},
    {"NODE", "node", CTL_COL_TEXT, true, false},
    {0}};
static const struct ctl_column lag_columns[] = {
    {"GROUP", "group", CTL_COL_TEXT, false, false},
    {"MEMBER", "name", CTL_COL_TEXT, false, false},
    {"ROLE", "role", CTL_COL_WORD, false, false},
    {"SYNC", "/shown/voter", CTL_COL_TEXT, false, false},
    {"STREAM", "stream", CTL_COL_WORD, false, false},
    {"FLUSH", "/shown/flush_lag_seconds", CTL_COL_TEXT, false, true},
    {"BYTES", "/shown/flush_lag_bytes", CTL_COL_TEXT, false, true},
    {"REPLAY", "/shown/lag_seconds", CTL_COL_TEXT, false, true},
    {"BYTES", "/shown/lag_bytes", CTL_COL_TEXT, false, true},
    {"POSITION", "/shown/position", CTL_COL_TEXT, true, true},
    {0}};
static const struct ctl_column lineage_columns[] = {
    {"EPOCH", "epoch", CTL_COL_TEXT, false, true},
    {"WRITER", "member", CTL_COL_TEXT, false, false},
    {"TIMELINE", "timeline", CTL_COL_TEXT, false, true},
    {"FROM", "floor", CTL_COL_TEXT, false, true},
    {"AGE", "since", CTL_COL_AGE, false, true},
    {"OPERATION", "operation", CTL_COL_TEXT, false, false},
    {0}};

/* ---- members ---- */

static bool has_driver(const struct gtm_json *group, const char *driver)
{
    return ctl_has(group, "driver", driver);
}

/* Another program runs the database: gtm sets no standby-on-restart, and counts no unreplicated
 * transactions. */
static bool is_managed(const struct gtm_json *group)
{
    return has_driver(group, "exec") || has_driver(group, "patroni");
}

static bool is_mysql(const struct gtm_json *group)
{
    return has_driver(group, "mysql") || has_driver(group, "mariadb");
}

static void add_lag(struct gtm_json *shown, const struct gtm_json *member, const char *key,
                    const char *(*format)(double value, char out[CTL_AGE_BYTES]))
{
    double value = gtm_json_num(member, key, -1);
    char figure[CTL_AGE_BYTES], text[CTL_AGE_BYTES + 4];

    snprintf(text, sizeof(text), "%s%s",
             value < 0 || gtm_json_bool(member, "connected", false) ? "" : "≥",
             format(value, figure));
    gtm_json_add_str(shown, key, text);
}

/* The members of a group, each with its cells under "shown". */
static void add_rows(struct gtm_json *rows, const struct gtm_json *group)
{
    EACH_ITEM(m, gtm_json_get(group, "members")) {
        struct gtm_json *row = gtm_json_copy(m), *shown = gtm_json_add_object(row, "shown");
        gtm_json_add_str(row, "group", gtm_json_str(group, "name", "?"));
        if (!ctl_has(group, "mode", "asynchronous"))
            gtm_json_add_bool(shown, "voter", gtm_json_bool(m, "voter", false));
        gtm_json_add_str(shown, "position", gtm_json_str(m, "position", "?"));
        if (gtm_json_i64(m, "timeline", 0) > 0)
            gtm_json_add_i64(shown, "timeline", gtm_json_i64(m, "timeline", 0));
        else
            gtm_json_add_str(shown, "timeline", "?");
        if (strcmp(gtm_json_str(m, "name", "?"), ctl_text(group, "writer")) != 0) {
            add_lag(shown, m, "lag_seconds", ctl_took);
            add_lag(shown, m, "lag_bytes", ctl_size);
            add_lag(shown, m, "flush_lag_seconds", ctl_took);
            add_lag(shown, m, "flush_lag_bytes", ctl_size);
        }
        gtm_json_append(rows, row);
    }
}

/* What the member keeps of the writes that the group lacks. */
static void add_kept(struct gtm_buf *out, const struct gtm_json *group, const struct gtm_json *m)
{
    bool redis = has_driver(group, "redis");
    const char *name = gtm_json_str(m, "name", "?");
    const struct gtm_json *tail = gtm_json_get(m, "tail");
    int64_t now_ms = gtm_wall_ms(gtm_clock_system());
    char age[CTL_AGE_BYTES], size[CTL_AGE_BYTES];

    if (gtm_json_type(tail) == GTM_JSON_OBJECT && (is_managed(group) || ctl_has(m, "holds", "log")))
        ctl_line(out, 4, "  %s: saved unreplicated writes %s ago, in %s", name,
                 ctl_age(gtm_json_str(tail, "kept", NULL), now_ms, age),
                 gtm_json_str(tail, "folder", "?"));
    else if (gtm_json_type(tail) == GTM_JSON_OBJECT && is_mysql(group))
        ctl_line(out, 4,
                 "  %s: saved its last binary logs %s ago, which may end with unreplicated writes; "
                 "in %s",
                 name, ctl_age(gtm_json_str(tail, "kept", NULL), now_ms, age),
                 gtm_json_str(tail, "folder", "?"));
    else if (gtm_json_type(tail) == GTM_JSON_OBJECT)
        ctl_line(out, 4,
                 "  %s: saved unreplicated writes %s ago: %s, transactions: %" PRId64 "%s%s; in %s",
                 name, ctl_age(gtm_json_str(tail, "kept", NULL), now_ms, age),
                 ctl_size(gtm_json_num(tail, "bytes", -1), size),
                 gtm_json_i64(tail, "transactions", 0),
                 redis ? "" : ", tables: ", gtm_json_str(tail, "tables", redis ? "" : "-"),
                 gtm_json_str(tail, "folder", "?"));
    if (gtm_json_type(gtm_json_get(m, "lost_rows")) == GTM_JSON_OBJECT)
        ctl_line(out, 4, "  %s: keeps lost rows: gtmctl db lost-rows %s", name,
                 gtm_json_str(group, "name", "GROUP"));
    if (gtm_json_i64(tail, "missing_bytes", 0) > 0)
        ctl_line(out, 4, "  %s: could not save %s of those writes", name,
                 ctl_size(gtm_json_num(tail, "missing_bytes", -1), size));
}

/* Appends what does not fit into the member's row. */
static void add_notes(struct gtm_buf *out, const struct gtm_json *m, const struct gtm_json *group)
{
    const char *name = gtm_json_str(m, "name", "?"), *agent = ctl_text(m, "agent");
    const char *doing = gtm_json_str(m, "doing", NULL), *last = gtm_json_str(m, "last_role", NULL);
    int64_t now_ms = gtm_wall_ms(gtm_clock_system()), percent = gtm_json_i64(m, "percent", -1);
    char age[CTL_AGE_BYTES], size[CTL_AGE_BYTES];

    if (strcmp(agent, "never") == 0)
        ctl_line(out, 4, "  %s: no agent has reported; start gtm-agent%s next to its database",
                 name, is_mysql(group) ? "-mysql" : "");
    else if (strcmp(agent, "heard") != 0 && last != NULL)
        ctl_line(out, 4, "  %s: last heard %s ago from %s, as %s at %s", name,
                 ctl_age(gtm_json_str(m, "reported", NULL), now_ms, age),
                 gtm_json_str(m, "node", "its agent"), last,
                 gtm_json_str(m, "last_position", "an unknown position"));
    if (doing != NULL && percent >= 0)
        ctl_line(out, 4, "  %s: doing: %s, %" PRId64 " %%", name, doing, percent);
    else if (doing != NULL)
        ctl_line(out, 4, "  %s: doing: %s", name, doing);
    if (ctl_has(m, "holds", "log"))
        ctl_line(out, 4,
                 "  %s: a log voter, which has no database; it keeps %s of WAL, and may keep %s",
                 name, ctl_size(gtm_json_num(m, "log_bytes", -1), size),
                 ctl_size(gtm_json_num(m, "max_log_bytes", -1), age));
    if (gtm_json_bool(m, "maintenance", false))
        ctl_line(out, 4, "  %s: in maintenance: gtm neither starts nor promotes it", name);
    if (gtm_json_bool(m, "rebuilding", false))
        ctl_line(out, 4, "  %s: is being rebuilt, as an operator has requested", name);
    if (gtm_json_str(m, "guard_trouble", NULL) != NULL)
        ctl_line(out, 4, "  %s: no watchdog: %s", name, ctl_text(m, "guard_trouble"));
    if (gtm_json_bool(m, "leaving", false))
        ctl_line(
            out, 4,
            "  %s: removed from the configuration; it stays while the database cluster needs it",
            name);
    add_kept(out, group, m);
}

/* Appends the agents' messages under that key. One that several share is printed once. */
static void add_agent_messages(struct gtm_buf *out, const struct gtm_json *members, const char *key,
                               const char *label)
{
    EACH_ITEM(m, members) {
        const char *text = ctl_text(m, key);
        struct gtm_buf names = {0};
        bool first = false;
        EACH_ITEM(o, members)
            if (ctl_has(o, key, text)) {
                first |= o == m && names.len == 0;
                gtm_buf_addf(&names, "%s%s", names.len > 0 ? ", " : "",
                             gtm_json_str(o, "name", "?"));
            }
        if (first && text[0] != 0)
            ctl_line(out, 4, "  %s: %s: %s", names.data != NULL ? names.data : "?", label, text);
        gtm_buf_fini(&names);
    }
}

static void add_poolers(struct gtm_buf *out, const struct gtm_json *poolers)
{
    EACH_ITEM(p, poolers) {
        const char *listen = ctl_text(p, "listen");
        char name[160];
        snprintf(name, sizeof(name), "%s %s%s%s", *listen ? "proxy" : "pooler",
                 gtm_json_str(p, "name", "?"), *listen ? " on " : "", listen);
        if (gtm_json_str(p, "trouble", NULL) != NULL)
            ctl_line(out, 4, "  %s: error: %s", name, ctl_text(p, "trouble"));
        else
            ctl_line(out, 4, "  %s: %s %s", name,
                     gtm_json_bool(p, "paused", false) ? "paused, in front of"
                                                       : "sends its clients to",
                     gtm_json_str(p, "member", "no member"));
        if (gtm_json_str(p, "advice", NULL) != NULL)
            ctl_line(out, 4, "  %s: warning: %s", name, ctl_text(p, "advice"));
    }
}

/* ---- groups ---- */

static void add_headline(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *group)
{
    bool kv = gtm_json_get(group, "kv") != NULL;

    gtm_buf_adds(out, "Database cluster ");
    ctl_clean(out, gtm_json_str(group, "name", "?"));
    gtm_buf_adds(out, "  ");
    ctl_add_word(ctl, out, gtm_json_str(group, "health", "unknown"));
    gtm_buf_adds(out, "  ");
    ctl_add_word(ctl, out, gtm_json_str(group, "state", "?"));
    if (gtm_json_i64(group, "epoch", 0) > 0) {
        char age[CTL_AGE_BYTES];
        const char *since = gtm_json_str(group, "since", NULL);
        if (since != NULL)
            gtm_buf_addf(out, " for %s", ctl_age(since, gtm_wall_ms(gtm_clock_system()), age));
        gtm_buf_addf(out, kv ? "  term %" PRId64 "  leader " : "  epoch %" PRId64 "  primary ",
                     gtm_json_i64(group, "epoch", 0));
        ctl_clean(out, gtm_json_str(group, "writer", "none"));
    }
    gtm_buf_addc(out, '\n');
    if (gtm_json_str(group, "why", NULL) != NULL)
        ctl_line(out, 4, "  %s", ctl_text(group, "why"));
    ctl_line(out, 4, "  a failover now needs: %s", gtm_json_str(group, "failover_needs", "?"));
}

/* Only for an initialised group. */
static void add_settings(struct gtm_buf *out, const struct gtm_json *group)
{
    const char *unsettled =
        gtm_json_bool(group, "settled", false) ? "" : " (not confirmed by the primary)";
    int64_t acks = gtm_json_i64(group, "acks", -1);
    struct gtm_buf voters = {0};

    if (gtm_json_str(group, "writer", NULL) == NULL)
        ctl_line(out, 4, "  the primary's DNS name answers: %s",
                 gtm_json_str(group, "named", "SERVFAIL"));
    else if (is_managed(group))
        ctl_line(out, 4,
                 "  a write waits for: the members that the data store's own setting names");
    else if (acks > 0)
        ctl_line(out, 4, "  a write waits for: %" PRId64 " of %s%s", acks,
                 ctl_join(&voters, gtm_json_get(group, "voters")), unsettled);
    else if (acks == 0)
        ctl_line(out, 4, "  a write waits for: no standby%s", unsettled);
    else
        ctl_line(out, 4, "  a write waits for: the standbys that the primary's own setting names");
    gtm_buf_fini(&voters);
    if (gtm_json_str(group, "operation", NULL) != NULL)
        ctl_line(out, 4, "  %s: gtmctl operation show %s",
                 gtm_json_bool(group, "awaits_approval", false) ? "to approve or decline"
                                                                : "in progress",
                 ctl_text(group, "operation"));
    else if (gtm_json_str(group, "approval_reason", NULL) != NULL)
        ctl_line(out, 4, "  it fails over only after an approval: %s",
                 ctl_text(group, "approval_reason"));
    else
        ctl_line(out, 4, "  it fails over %s: gtmctl failover why %s",
                 gtm_json_bool(group, "automatic", false)
                     ? "automatically, unless a safety check blocks it"
                 : ctl_has(group, "failover_mode", "approve") ? "after an approval"
                                                              : "only on command",
                 gtm_json_str(group, "name", "?"));
}

static void add_actual(struct gtm_buf *out, const char *what, double actual_s, double target_s)
{
    char actual[CTL_AGE_BYTES], target[CTL_AGE_BYTES];

    if (target_s >= 0)
        ctl_line(out, 4, "  %s: %s (%s %s)", what, ctl_took(actual_s, actual),
                 actual_s > target_s ? "BEYOND the target of" : "target",
                 ctl_took(target_s, target));
    else if (actual_s >= 0)
        ctl_line(out, 4, "  %s: %s (no target)", what, ctl_took(actual_s, actual));
}

static void add_targets(struct gtm_buf *out, const struct gtm_json *group)
{
    const struct gtm_json *targets = gtm_json_get(group, "targets");
    const char *loss = gtm_json_str(gtm_json_get(group, "loss"), "text", NULL);
    double outage_s = gtm_json_num(group, "outage_so_far_seconds", -1);
    double rto_s = gtm_json_num(targets, "rto_seconds", -1);
    bool local = ctl_has(group, "sync_standbys", "same_region");

    ctl_line(out, 4, "  %s, %s, on_store_loss: %s", gtm_json_str(group, "mode", "?"),
             gtm_json_bool(group, "strict", false) ? "strict" : "not strict",
             gtm_json_str(group, "on_store_loss", "?"));
    if (ctl_has(group, "failover_prefer", "same_region"))
        ctl_line(out, 4, "  a failover prefers the primary's region%s",
                 ctl_has(group, "failover_other_regions", "approve")
                     ? ", and leaves it only with an approval"
                     : "");
    add_actual(out,
               local ? "rpo: writes that only the primary's region has"
                     : "rpo: writes that only the primary has",
               gtm_json_num(group, "exposure_seconds", -1),
               gtm_json_num(targets, "rpo_seconds", -1));
    if (outage_s >= 0)
        add_actual(out, "rto: the outage so far", outage_s, rto_s);
    else
        add_actual(out, "rto: the last failover's outage",
                   gtm_json_num(gtm_json_get(group, "last"), "outage_seconds", -1), rto_s);
    if (loss != NULL)
        ctl_line(out, 4, "  last loss: %s", loss);
}

/* Appends a table with only the columns, and with the headings, that suit the group's driver. */
static void add_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *group,
                      const struct gtm_json *rows, const struct ctl_column *columns)
{
    struct ctl_column own[CTL_COLUMNS_MAX + 1] = {{0}};
    bool redis = has_driver(group, "redis"), managed = is_managed(group);
    size_t kept = 0;

    for (size_t i = 0; columns[i].heading != NULL; i++) {
        const char *title = columns[i].heading;
        if (((redis || managed) &&
             (strcmp(title, "SYNC") == 0 || strcmp(title, "WATCHDOG") == 0)) ||
            (managed && strcmp(title, "STANDBY ON RESTART") == 0))
            continue;
        own[kept] = columns[i];
        own[kept++].heading = !redis && !managed && !is_mysql(group)    ? title
                              : strcmp(title, "TIMELINE") == 0          ? "GENERATION"
                              : redis && strcmp(title, "POSITION") == 0 ? "OFFSET"
                                                                        : title;
    }
    ctl_table(ctl, out, rows, own);
}

void ctl_print_group(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *group)
{
    struct gtm_json *rows = gtm_json_array();

    add_headline(ctl, out, group);
    if (gtm_json_get(group, "kv") != NULL) {
        ctl_add_kv(ctl, out, gtm_json_get(group, "kv"));
    } else if (gtm_json_i64(group, "epoch", 0) > 0) {
        add_settings(out, group);
        add_targets(out, group);
    }
    add_rows(rows, group);
    if (gtm_json_count(rows) > 0) {
        gtm_buf_addc(out, '\n');
        add_table(ctl, out, group, rows, member_columns);
    }
    EACH_ITEM(m, rows)
        add_notes(out, m, group);
    add_agent_messages(out, rows, "trouble", "error");
    add_agent_messages(out, rows, "advice", "warning");
    add_poolers(out, gtm_json_get(group, "poolers"));
    if (gtm_json_count(gtm_json_get(group, "lineage")) > 0) {
        gtm_buf_addc(out, '\n');
        add_table(ctl, out, group, gtm_json_get(group, "lineage"), lineage_columns);
    }
    gtm_json_free(rows);
}

void ctl_print_lags(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    bool all = gtm_json_type(item) == GTM_JSON_ARRAY;
    struct gtm_json *rows = gtm_json_array();
    bool kv = false;

    for (const struct gtm_json *g = all ? gtm_json_first(item) : item; g != NULL;
         g = all ? gtm_json_next(g) : NULL) {
        add_rows(rows, g);
        if (!ctl->no_headers)
            add_headline(ctl, out, g);
        if (!ctl->no_headers && gtm_json_get(g, "kv") != NULL)
            ctl_add_kv(ctl, out, gtm_json_get(g, "kv"));
        kv |= gtm_json_get(g, "kv") != NULL;
    }
    bool only_kv = gtm_json_count(rows) == 0 && kv;
    if (out->len > 0 && !only_kv)
        gtm_buf_addc(out, '\n');
    if (!only_kv)
        ctl_table(ctl, out, rows, lag_columns);
    gtm_json_free(rows);
}

int ctl_fetch_groups(struct ctl *ctl, struct gtm_json **ret_root)
{
    return ctl_get(ctl, ctl_route(ctl, ctl->argc > 0 ? "/api/v1/groups/{0}" : "/api/v1/groups"),
                   ret_root);
}
