/* SPDX-License-Identifier: Apache-2.0
 *
 * The report under fleet/<fleet>/<region>: what the actor has seen, and all that its successor must
 * know. An urgent change is written at once. Other changes, such as counts, are written six times
 * in a row, and then every ten seconds.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/fleets/actor_int.h"

#include <stdio.h>
#include <string.h>

#define URGENT_MS 250
#define COUNTS_MS UINT64_C(10000)
#define IN_A_ROW  6

void fleets__load_report(struct fleets__actor *a)
{
    const struct gtm_json *report = a->site->report.json;
    const struct gtm_json *revert = gtm_json_get(report, "put_back");
    const struct gtm_json *checked = gtm_json_get(report, "checked");
    const struct gtm_json *week = gtm_json_get(report, "week"),
                          *accepted = gtm_json_get(report, "taken");
    a->accepted.minimum = -1;
    a->accepted.warm = fleets__count(accepted, "warm") > 0 ? fleets__count(accepted, "warm") : 0;
    a->accepted.mix_count = fleets__read_pools(gtm_json_get(accepted, "mix"), a->accepted.mix);
    /* An older node writes "started" only within "put_back". */
    int64_t started = gtm_json_i64(a->site->fleet->control.json, "started", 0);
    a->started = gtm_json_i64(report, "started", gtm_json_i64(revert, "started", started));
    snprintf(a->owner, sizeof(a->owner), "%s",
             gtm_json_str(report, "owner_gone",
                          gtm_json_str(gtm_json_get(report, "seen"), "autoscaler", "")));
    a->reverts =
        (unsigned)(revert ? fleets__count(revert, "count") > 1 ? FLEETS_REVERTS_MAX : 1 : 0);
    a->reverted_ms = gtm_json_i64(revert, "at", 0);
    snprintf(a->rival, sizeof(a->rival), "%s", gtm_json_str(revert, "by", ""));
    snprintf(a->memo, sizeof(a->memo), "%s", gtm_json_str(report, "memo", ""));
    snprintf(a->memo_target, sizeof(a->memo_target), "%s", gtm_json_str(report, "memo_of", ""));
    a->own_before = fleets__count(report, "own_before");
    a->late_ms = gtm_json_i64(report, "late", 0);
    a->warm_missed_ms = gtm_json_i64(report, "warm_missed", 0);
    a->released = gtm_json_i64(report, "released", 0);
    a->checked = gtm_json_i64(checked, "revision", 0);
    snprintf(a->check_text, sizeof(a->check_text), "%s", gtm_json_str(checked, "text", ""));
    for (int tier = POLICY_WARM; tier < POLICY_TIERS; tier++) {
        const struct gtm_json *json =
            gtm_json_get(gtm_json_get(report, "starts"), policy_tier_names[tier]);
        struct fleets__starts *s = &a->starts[tier];
        *s = (struct fleets__starts){.success_ms = gtm_json_i64(json, "success", 0)};
        for (const struct gtm_json *t = gtm_json_first(gtm_json_get(json, "ms"));
             t && s->count < FLEETS_STARTS_KEPT; t = gtm_json_next(t))
            s->took_ms[s->count++] = gtm_json_as_i64(t, 0);
    }
    size_t count = gtm_json_count(gtm_json_get(week, "sizes"));
    const struct gtm_json *size = gtm_json_first(gtm_json_get(week, "sizes"));
    int64_t first = gtm_json_i64(week, "hour", 0);
    if (count > FLEETS_WEEK_HOURS + 1 || first <= 0 || first > INT32_MAX)
        count = 0;
    a->week_hour = count ? first + (int64_t)count - 1 : 0;
    for (size_t i = 0; i <= FLEETS_WEEK_HOURS; i++) {
        bool kept = i + count > FLEETS_WEEK_HOURS;
        a->week[i] = kept ? gtm_json_as_i64(size, -1) : -1;
        size = kept ? gtm_json_next(size) : size;
    }
}

static void add_text(struct gtm_json *object, const char *key, const char *text)
{
    if (text[0])
        gtm_json_add_str(object, key, text);
}

static void add_stamp(struct gtm_json *object, const char *key, int64_t ms)
{
    if (ms)
        gtm_json_add_i64(object, key, ms);
}

static void add_pools(struct gtm_json *seen, const struct fleets__actor *a)
{
    struct gtm_act_pool pools[GTM_ACT_POOLS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < a->seen.pools_count; i++) {
        pools[count] = a->seen.pools[i];
        pools[count].closed |= fleets__is_pool_closed(a, &pools[count]);
        count++;
    }
    for (size_t c = 0; c < a->closed_count && count < GTM_ACT_POOLS_MAX; c++) {
        const struct gtm_act_pool *pool = &a->closed[c].pool;
        bool listed = !fleets__is_pool_closed(a, pool);
        for (size_t i = 0; i < count; i++)
            listed |= pools[i].spot == pool->spot && strcmp(pools[i].type, pool->type) == 0;
        if (!listed) {
            pools[count] = *pool;
            pools[count++].count = 0;
        }
    }
    fleets__add_pools(seen, "pools", pools, count);
}

/* A maximum that could not be read is mentioned, and not counted. */
static void add_remark(struct gtm_json *seen, const struct fleets__actor *a)
{
    char text[FLEETS_TEXT_BYTES];
    const char *unread = "";
    for (size_t i = 0; i < a->seen.ceilings_count; i++)
        if (a->seen.ceilings[i].replicas < 0)
            unread = a->seen.ceilings[i].what;
    snprintf(text, sizeof(text), "%s%s%s", a->seen.remark,
             a->seen.remark[0] && unread[0] ? "; " : "", unread);
    add_text(seen, "remark", text);
}

static void add_seen(struct gtm_json *report, const struct fleets__actor *a)
{
    const struct gtm_json *before = fleets__seen(a->site);
    const char *maximum_name = "";
    if (!a->has_seen) {
        if (before)
            gtm_json_add(report, "seen", gtm_json_copy(before));
        return;
    }
    struct gtm_json *seen = gtm_json_add_object(report, "seen");
    fleets__add_count(seen, "floor", a->seen.floor);
    fleets__add_count(seen, "own_floor", a->seen.own_floor);
    fleets__add_count(seen, "wanted", a->seen.wanted);
    fleets__add_count(seen, "ready", a->seen.ready);
    fleets__add_count(seen, "warm", a->seen.warm);
    fleets__add_count(seen, "leaving", a->seen.leaving);
    fleets__add_count(seen, "ceiling", fleets__lowest_maximum(&a->seen, &maximum_name));
    add_text(seen, "ceiling_is", maximum_name);
    add_text(seen, "autoscaler", a->seen.autoscaler);
    add_text(seen, "hindrance", a->seen.hindrance);
    add_remark(seen, a);
    add_pools(seen, a);
}

static void add_history(struct gtm_json *report, const struct fleets__actor *a)
{
    struct gtm_json *starts = gtm_json_add_object(report, "starts");
    size_t first = 0;
    for (int tier = POLICY_WARM; tier < POLICY_TIERS; tier++) {
        struct gtm_json *json = gtm_json_add_object(starts, policy_tier_names[tier]);
        struct gtm_json *all = gtm_json_add_array(json, "ms");
        for (size_t i = 0; i < a->starts[tier].count; i++)
            gtm_json_append_i64(all, a->starts[tier].took_ms[i]);
        add_stamp(json, "success", a->starts[tier].success_ms);
    }
    while (first <= FLEETS_WEEK_HOURS && a->week[first] < 0)
        first++;
    if (first > FLEETS_WEEK_HOURS)
        return;
    struct gtm_json *week = gtm_json_add_object(report, "week");
    gtm_json_add_i64(week, "hour", a->week_hour - FLEETS_WEEK_HOURS + (int64_t)first);
    struct gtm_json *sizes = gtm_json_add_array(week, "sizes");
    for (size_t i = first; i <= FLEETS_WEEK_HOURS; i++)
        gtm_json_append_i64(sizes, a->week[i]);
}

static struct gtm_json *make_report(const struct fleets__actor *a)
{
    const struct gtm_node *node = a->site->fleet->fleets->host->now->node;
    const struct fleets__failures *failing =
        a->order_errors.count ? &a->order_errors : &a->poll_errors;
    struct gtm_json *report = gtm_json_object(), *part;
    gtm_json_add_i64(report, "v", 1);
    gtm_json_add_str(report, "node", node->name);
    gtm_json_add_bool(report, "home", strcmp(node->region, a->site->name) == 0);
    gtm_json_add_bool(report, "way", a->provider != NULL);
    if (failing->count) {
        part = gtm_json_add_object(report, "error");
        gtm_json_add_str(part, "text", failing->text);
        gtm_json_add_i64(part, "since", failing->since_ms);
    }
    add_stamp(report, "blind", a->poll_errors.count ? a->poll_errors.since_ms : 0);
    if (a->reverts) {
        part = gtm_json_add_object(report, "put_back");
        gtm_json_add_i64(part, "count", a->reverts);
        gtm_json_add_str(part, "by", a->rival);
        gtm_json_add_i64(part, "at", a->reverted_ms);
        gtm_json_add_i64(part, "started", a->started);
    }
    if (a->checked) {
        part = gtm_json_add_object(report, "checked");
        gtm_json_add_i64(part, "revision", a->checked);
        add_text(part, "text", a->check_text);
    }
    if (a->has_seen ? fleets__owner_is_gone(a)
                    : gtm_json_get(a->site->report.json, "owner_gone") != NULL)
        add_text(report, "owner_gone", a->owner);
    gtm_json_add_i64(report, "started", a->started);
    if (a->own_before >= 0)
        gtm_json_add_i64(report, "own_before", a->own_before);
    add_text(report, "memo", a->memo);
    add_text(report, "memo_of", a->memo[0] ? a->memo_target : "");
    add_stamp(report, "late", a->late_ms);
    add_stamp(report, "warm_missed", a->warm_missed_ms);
    add_stamp(report, "released", a->released);
    part = gtm_json_add_object(report, "taken");
    gtm_json_add_i64(part, "floor", a->accepted.minimum);
    gtm_json_add_i64(part, "warm", a->accepted.warm);
    fleets__add_pools(part, "mix", a->accepted.mix, a->accepted.mix_count);
    add_seen(report, a);
    add_history(report, a);
    return report;
}

static bool is_urgent_change(const struct gtm_json *old, const struct gtm_json *report)
{
    static const char *const places[] = {
        "/node",           "/way",         "/error/since", "/put_back",   "/checked",
        "/late",           "/warm_missed", "/released",    "/seen/floor", "/seen/ceiling",
        "/seen/hindrance", "/owner_gone",  "/taken/floor", "/memo",       "/own_before"};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++)
        if (!gtm_json_equal(gtm_json_pointer(old, places[i]), gtm_json_pointer(report, places[i])))
            return true;
    /* Somebody may be waiting for the minimum replicas to serve. */
    const struct gtm_json *was = gtm_json_get(old, "seen"), *now = gtm_json_get(report, "seen");
    return fleets__count(was, "ready") < fleets__count(now, "floor") &&
           fleets__count(now, "ready") >= fleets__count(now, "floor");
}

void fleets__write_report(struct fleets__actor *a)
{
    struct fleets__site *site = a->site;
    struct gtm_fleets *fleets = site->fleet->fleets;
    uint64_t now_ms = fleets__mono_ms(fleets);
    char key[FLEETS_KEY_BYTES];
    if (now_ms < a->compare_ms)
        return;
    snprintf(key, sizeof(key), FLEETS_REPORT "%s/%s", site->fleet->conf->name, site->name);
    if (gtm_docs_busy(&fleets->docs, key))
        return;
    if (!fleets->reports_left) {
        gtm_fleets_look(fleets);
        return;
    }
    fleets->reports_left--;
    struct gtm_json *report = make_report(a);
    if (gtm_json_equal(report, site->report.json)) {
        a->compare_ms = now_ms + COUNTS_MS;
    } else {
        bool urgent = is_urgent_change(site->report.json, report);
        bool due = urgent ? now_ms >= a->wrote_ms + URGENT_MS
                          : a->tokens_ms <= now_ms + (IN_A_ROW - 1) * COUNTS_MS;
        char *text = due ? gtm_json_print(report, false) : NULL;
        if (fleets__write(fleets, key, &site->report, text, false)) {
            a->wrote_ms = now_ms;
            if (!urgent)
                a->tokens_ms = (a->tokens_ms > now_ms ? a->tokens_ms : now_ms) + COUNTS_MS;
        } else if (urgent && !due) {
            fleets__schedule_turn(fleets, URGENT_MS);
        } else {
            a->compare_ms = now_ms + URGENT_MS;
        }
        gtm_free(text);
    }
    gtm_json_free(report);
}
