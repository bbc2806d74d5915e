/* SPDX-License-Identifier: Apache-2.0
 *
 * What operators see of groups: health, members, problems, metrics. One function finds what is
 * wrong, for health and problems alike. See kv.h.
 */
#include "gtm/base/map.h"
#include "gtm/base/str.h"
#include "gtm/failover/kv/copy.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define GRACE_MS      3000u /* an election or a move is no problem */
#define LAG_LEAST_MS  3000  /* checks are not finer */
#define QUOTA_PERCENT 80

/* --- findings --- */

struct findings {
    const struct kv_group *group;
    struct gtm_problem_list *list; /* or */
    struct gtm_buf *why;
    bool down, degraded;
};

static void add_finding(struct findings *f, const struct kv_member *m, struct gtm_problem problem,
                        const char *fmt, ...) GTM_PRINTF(4, 5);
static void add_finding(struct findings *f, const struct kv_member *m, struct gtm_problem problem,
                        const char *fmt, ...)
{
    char subject[2 * KV_NAME_BYTES + 8], text[2 * KV_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    snprintf(subject, sizeof(subject), "group/%s%s%s", f->group->name, m ? "/" : "",
             m ? m->name : "");
    problem.subject = subject;
    f->down |= problem.severity == GTM_PROBLEM_CRITICAL;
    f->degraded |= problem.severity == GTM_PROBLEM_WARNING;
    if (f->list)
        gtm_problem_add(f->list, &problem, "%s", text);
    else if (problem.severity != GTM_PROBLEM_NOTE)
        gtm_buf_addf(f->why, "%s%s", f->why->len ? "; " : "", text);
}

#define PROBLEM(level, word, next) \
    ((struct gtm_problem){.severity = GTM_PROBLEM_##level, .name = (word), .hint = (next)})

/* Of the class that is furthest behind. */
static int64_t worst_lag_ms(const struct kv_copy *copy)
{
    int64_t most_ms = 0;
    for (unsigned c = 0; c < copy->member->group->classes.count && most_ms >= 0; c++) {
        int64_t ms = kv_copy_lag_ms(copy, c);
        most_ms = ms < 0 || ms > most_ms ? ms : most_ms;
    }
    return most_ms;
}

static void check_copy(struct findings *f, const struct kv_member *m)
{
    const struct kv_copy *copy = m->copy;
    const char *why = copy->error[0] ? copy->error : copy->tail.error;
    int64_t ms = worst_lag_ms(copy);
    if (kv_copy_why_stopped(copy))
        add_finding(
            f, m,
            PROBLEM(WARNING, "KvCopyStopped",
                    "save what you need from the copy, then empty it (etcdctl del '' --from-key), "
                    "and gtm fills it again"),
            "copy %s gets no updates: %s", m->name, kv_copy_why_stopped(copy));
    else if (ms > (int64_t)f->group->lag_max_ms && ms > LAG_LEAST_MS)
        add_finding(f, m,
                    PROBLEM(WARNING, "KvCopyLags",
                            "gtmctl replication show GROUP shows which node feeds the copy"),
                    "copy %s is behind by more than %" PRIu64 " s (targets.rpo)%s%s", m->name,
                    f->group->lag_max_ms / 1000, why[0] ? ": " : "", why);
    else if (ms < 0 && kv_is_usable(m))
        add_finding(f, m,
                    PROBLEM(WARNING, "KvCopyLags",
                            "this clears by itself, unless the detail names a cause"),
                    "copy %s is not filled yet%s%s", m->name, why[0] ? ": " : "", why);
    if (copy->dead_count > 0)
        add_finding(
            f, m,
            PROBLEM(WARNING, "KvDeadLetters",
                    "gtmctl kv dead GROUP shows why; fix the cause, and write or delete each key "
                    "again"),
            "copy %s has refused %" PRId64 " key%s", m->name, copy->dead_count,
            copy->dead_count == 1 ? "" : "s");
}

static void check_space(struct findings *f, const struct kv_member *m, bool *reported)
{
    static const char hint[] = "delete keys, then etcdctl compaction REVISION, etcdctl defrag "
                               "--cluster and etcdctl alarm disarm; run "
                               "etcd with --auto-compaction-retention; or raise "
                               "--quota-backend-bytes and kv.quota_mib";
    int64_t percent = m->db_bytes / (f->group->quota_bytes / 100);
    if (!kv_is_usable(m) || (*reported && !m->is_copy) || (!m->no_space && percent < QUOTA_PERCENT))
        return;
    *reported |= !m->is_copy;
    if (m->no_space && !m->is_copy)
        add_finding(f, NULL, PROBLEM(CRITICAL, "KvQuota", hint),
                    "its etcd is out of space: only reads and deletes work");
    else if (m->no_space)
        add_finding(f, m, PROBLEM(WARNING, "KvQuota", hint), "copy %s is out of space", m->name);
    else
        add_finding(f, m->is_copy ? m : NULL, PROBLEM(WARNING, "KvQuota", hint),
                    "%s has used %" PRId64 " %% of its quota of %" PRId64 " MiB", m->name, percent,
                    f->group->quota_bytes >> 20);
}

static void check_placement(struct findings *f)
{
    const struct kv_group *g = f->group;
    const struct kv_member *leader = kv_leader(g);
    if (leader && g->misplaced_ms && kv_now_ms(g) - g->misplaced_ms >= GRACE_MS)
        add_finding(
            f, NULL,
            PROBLEM(WARNING, "KvLeaderDrained",
                    "bring up a member in another region; if that etcd has authentication, gtm's "
                    "user needs the role root"),
            "its leader %s is still in %s, which users leave: %s", leader->name, leader->region,
            kv_successor(g) ? g->move.error : "no member elsewhere is up");
    for (size_t i = 0; i < g->members_count; i++) {
        size_t there = 0;
        for (size_t k = 0; k < g->members_count; k++)
            there +=
                !g->members[k].is_copy && strcmp(g->members[k].region, g->members[i].region) == 0;
        if ((g->voters - there) * 2 > g->voters || (!g->acks_all && there == g->voters))
            continue;
        add_finding(
            f, NULL,
            PROBLEM(NOTE, "KvPlacement",
                    "put the members in three regions; with two regions, add a voting member at a "
                    "third site"),
            "without %s it has no majority: %zu of its %zu members are there", g->members[i].region,
            there, g->voters);
        return;
    }
}

static bool is_checked(const struct kv_group *g)
{
    bool all = g->runs;
    for (size_t i = 0; i < g->members_count; i++)
        all &= g->members[i].checked;
    return all;
}

static void find_problems(struct findings *f)
{
    const struct kv_group *g = f->group;
    char text[KV_TEXT_BYTES];
    bool reported = false,
         lasts = f->why || kv_now_ms(g) - g->led_ms >= GRACE_MS + 10 * kv_longest_trip_ms(g);
    if (g->conf_error[0] || g->own_etcd_member) {
        add_finding(
            f, NULL,
            PROBLEM(CRITICAL, "KvRefused", "correct the key-value cluster in the configuration"),
            "%s", kv_why_closed(g, text));
        return;
    }
    if (!is_checked(g) || kv_why_closed(g, text))
        return;
    if (!g->leader && lasts)
        add_finding(
            f, NULL,
            PROBLEM(
                CRITICAL, "KvNoMajority",
                "bring its members back: gtmctl replication show GROUP; kv get --local reads what "
                "is left"),
            "%s: no writes, and no linearizable reads",
            kv_any_member(g) ? "no working member has a leader" : "this node can use no member");
    for (size_t i = 0; i < g->members_count; i++) {
        const struct kv_member *m = &g->members[i];
        struct gtm_problem away =
            PROBLEM(WARNING, "KvMemberAway",
                    "check the member's etcd, and the network path from this node");
        away.since_ms = m->answers ? 0 : m->since_ms;
        if (kv_why_down(m) && !kv_may_be_slow(m) && (m->leader || !kv_is_usable(m) || g->leader))
            add_finding(f, m, away, "%s: %s", m->name, kv_why_down(m));
        check_space(f, m, &reported);
        if (m->copy)
            check_copy(f, m);
    }
    check_placement(f);
}

void kv_problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_kvs *kvs = self;
    const char *name;
    void *value;
    for (size_t it = 0; gtm_map_next(kvs->groups, &it, &name, &value);) {
        const struct kv_group *g = value;
        find_problems(&(struct findings){.group = g, .list = list});
        kv_preflight_problems(g->preflight, list); /* they do not change its health */
    }
}

const char *gtm_kvs_health(const struct gtm_kvs *kvs, const char *group, struct gtm_buf *why)
{
    char text[KV_TEXT_BYTES];
    struct findings f = {.group = kvs ? gtm_map_get(kvs->groups, group) : NULL, .why = why};
    if (!f.group)
        return NULL;
    find_problems(&f);
    if (f.down || f.degraded)
        return f.down ? "down" : "degraded";
    const char *closed = kv_why_closed(f.group, text);
    if (!closed && is_checked(f.group))
        return "up";
    gtm_buf_adds(why, closed ? closed : "its members are being asked");
    return "unknown";
}

/* --- members --- */

static void add_copy(struct gtm_json *one, const struct kv_copy *copy)
{
    const struct kv_group *g = copy->member->group;
    char node[KV_BY_BYTES];
    bool fits = copy->cursor_revision && kv_cursor_fits(g, &copy->cursor);
    int64_t oldest = fits ? INT64_MAX : 0;
    struct gtm_json *classes = gtm_json_add_array(one, "classes");
    for (unsigned c = 0; c < g->classes.count; c++) {
        struct gtm_json *class = gtm_json_append_object(classes);
        int64_t revision = fits ? copy->cursor.classes[c].revision : 0;
        oldest = revision < oldest ? revision : oldest;
        gtm_json_add_str(class, "prefix", g->classes.prefixes[c]);
        gtm_json_add_i64_if(class, "revision", revision, revision);
        gtm_json_add_figure(class, "lag_seconds", (double)kv_copy_lag_ms(copy, c) / 1000);
    }
    snprintf(node, sizeof(node), "%.*s", (int)strcspn(copy->cursor.by, "/"), copy->cursor.by);
    gtm_json_add_i64_if(one, "revision", oldest, oldest);
    gtm_json_add_figure(one, "lag_seconds", (double)worst_lag_ms(copy) / 1000);
    gtm_json_add_i64_if(one, "dead_letters", copy->known, copy->dead_count);
    gtm_json_add_str(one, "fed_by", node[0] && !kv_copy_why_stopped(copy) ? node : NULL);
}

struct gtm_json *gtm_kvs_json(const struct gtm_kvs *kvs, const char *group)
{
    const struct kv_group *g = kvs ? gtm_map_get(kvs->groups, group) : NULL;
    if (!g)
        return NULL;
    const struct kv_member *leader = kv_leader(g);
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_bool(item, "runs", g->runs);
    gtm_json_add_str(item, "acks", g->acks_all ? "all" : "majority");
    gtm_json_add_str(item, "leader", leader ? leader->name : NULL);
    gtm_json_add_str(item, "leader_region", leader ? leader->region : NULL);
    gtm_json_add_i64_if(item, "term", g->leader, (int64_t)g->term);
    gtm_json_add_i64_if(item, "revision", leader, leader ? leader->revision : 0);
    gtm_json_add_i64(item, "quota_bytes", g->quota_bytes);
    struct gtm_json *members = gtm_json_add_array(item, "members");
    for (size_t i = 0; i < g->members_count; i++) {
        const struct kv_member *m = &g->members[i];
        struct gtm_json *one = gtm_json_append_object(members);
        gtm_json_add_str(one, "name", m->name);
        gtm_json_add_str(one, "region", m->region);
        gtm_json_add_str(one, "role",
                         m->is_copy    ? "copy"
                         : m == leader ? "leader"
                         : kv_is_up(m) ? "follower"
                                       : "unknown");
        gtm_json_add_str(one, "trouble", g->runs ? kv_why_down(m) : NULL);
        gtm_json_add_figure(one, "round_trip_seconds",
                            m->answers ? (double)m->round_trip_ms / 1000 : -1);
        gtm_json_add_i64_if(one, "bytes", m->answers, m->db_bytes);
        if (m->copy)
            add_copy(one, m->copy);
        else
            gtm_json_add_i64_if(one, "revision", kv_is_usable(m), m->revision);
    }
    return item;
}

/* --- metrics --- */

enum family {
    MAJORITY = 0,
    QUOTA,
    MOVES,
    LATE,
    REQUESTS,
    UP,
    LEADER,
    BYTES,
    LAG,
    DEAD,
    COPIED,
    FAMILIES
};

static void sample_member(struct gtm_metrics *out, const struct kv_member *m, enum family family)
{
    const struct kv_group *g = m->group;
    double value = family == UP                                  ? !kv_why_down(m)
                   : family == LEADER && !m->copy                ? m == kv_leader(g)
                   : family == BYTES && m->answers               ? (double)m->db_bytes
                   : family == DEAD && m->copy && m->copy->known ? (double)m->copy->dead_count
                   : family == COPIED && m->copy                 ? (double)m->copy->copied
                                                                 : -1;
    if (value >= 0)
        gtm_metrics_sample(out, value, "group", g->name, "member", m->name, "region", m->region,
                           NULL);
    for (unsigned c = 0; family == LAG && m->copy && c < g->classes.count; c++)
        if (kv_copy_lag_ms(m->copy, c) >= 0)
            gtm_metrics_sample(out, (double)kv_copy_lag_ms(m->copy, c) / 1000, "group", g->name,
                               "member", m->name, "class", g->classes.prefixes[c], NULL);
}

static void sample_group(struct gtm_metrics *out, const struct kv_group *g, enum family family)
{
    const double values[] = {g->leader != 0, (double)g->quota_bytes, (double)g->move.made,
                             (double)g->late_acks};
    if (family < REQUESTS)
        gtm_metrics_sample(out, values[family], "group", g->name, NULL);
    for (int o = 0; family == REQUESTS && o < GTM_KVS_OUTCOMES; o++)
        gtm_metrics_sample(out, (double)g->outcomes[o], "group", g->name, "outcome",
                           gtm_kvs_outcome_names[o], NULL);
    for (size_t i = 0; family > REQUESTS && i < g->members_count; i++)
        sample_member(out, &g->members[i], family);
}

void kv_metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_kvs *kvs = self;
    static const char *const families[FAMILIES][3] = {
        {"gtm_kv_majority", "gauge", "1 if a member of the key-value cluster has a leader."},
        {"gtm_kv_quota_bytes", "gauge", "Configured quota of the key-value cluster's etcd."},
        {"gtm_kv_leader_moves_total", "counter", "Times the leader left a drained region."},
        {"gtm_kv_late_acks_total", "counter", "Writes answered before every region had them."},
        {"gtm_kv_requests_total", "counter", "Requests for keys and values, by outcome."},
        {"gtm_kv_member_up", "gauge", "1 if the member answers and has a leader."},
        {"gtm_kv_member_leads", "gauge", "1 if the member is the leader."},
        {"gtm_kv_member_bytes", "gauge", "The size of the member's database."},
        {"gtm_kv_copy_lag_seconds", "gauge", "How far a class of a copy is behind."},
        {"gtm_kv_copy_dead_letters", "gauge", "Keys that the copy has refused."},
        {"gtm_kv_copy_changes_total", "counter",
         "Changes that this node has replicated to the copy."}};
    const char *name;
    void *value;
    for (int f = 0; gtm_map_count(kvs->groups) && f < FAMILIES; f++) {
        gtm_metrics_family(m, families[f][0], families[f][1], families[f][2]);
        for (size_t it = 0; gtm_map_next(kvs->groups, &it, &name, &value);)
            if (is_checked(value))
                sample_group(m, value, (enum family)f);
    }
}
