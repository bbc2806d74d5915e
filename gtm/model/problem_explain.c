/* SPDX-License-Identifier: Apache-2.0
 *
 * See problem_explain.h.
 */
#include "gtm/model/problem_explain.h"

#include "gtm/base/timetext.h"
#include "gtm/model/intent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))
/* Members of etcd are asked every ten seconds, and checks may be slower. */
#define TOGETHER_MS 60000

struct causes {
    const struct gtm_json *problems;
    const struct gtm_topology *where;
    size_t lost_count;
    struct {
        const char *region;
        const struct gtm_json *problem;
    } lost[GTM_REGIONS_MAX];
};

static const struct gtm_problem_kind *kind_of(const struct gtm_json *problem)
{
    return gtm_problem_kind(gtm_json_str(problem, "name", ""));
}

static bool is_among(const struct gtm_json *problem, const char *const *names)
{
    while (*names && !gtm_json_is(problem, "name", *names))
        names++;
    return *names != NULL;
}

/* Returns the rest of the problem's subject after the prefix, or NULL if it has another prefix. */
static const char *subject_after(const struct gtm_json *problem, const char *prefix)
{
    const char *subject = gtm_json_str(problem, "subject", "");
    return strncmp(subject, prefix, strlen(prefix)) == 0 ? subject + strlen(prefix) : NULL;
}

struct blame {
    const struct causes *causes;
    const struct gtm_json *first;
    bool unexplained;
};

static void on_region(void *arg, const char *region)
{
    struct blame *blame = arg;
    for (size_t i = 0; region && !blame->unexplained && i < blame->causes->lost_count; i++)
        if (strcmp(blame->causes->lost[i].region, region) == 0) {
            blame->first = blame->first ? blame->first : blame->causes->lost[i].problem;
            return;
        }
    blame->unexplained = true;
}

static const struct gtm_json *cause_by_place(const struct causes *c, const struct gtm_json *problem)
{
    static const char *const prefixes[GTM_AFFECTED_KINDS] = {
        [GTM_AFFECTS_ENDPOINTS] = "pool/", [GTM_AFFECTS_VANTAGES] = "health",
        [GTM_AFFECTS_NODE] = "node/",      [GTM_AFFECTS_PROBER] = "",
        [GTM_AFFECTS_MEMBER] = "group/",   [GTM_AFFECTS_STANDBYS] = "group/"};
    enum gtm_affected what = kind_of(problem)->affects;
    const char *name = prefixes[what] ? subject_after(problem, prefixes[what]) : NULL;
    struct blame blame = {.causes = c};
    if (c->lost_count && name)
        c->where->regions(c->where->ctx, what, name, on_region, &blame);
    return blame.unexplained ? NULL : blame.first;
}

/* The region of an etcd member is unknown. It is attributed to a lost region if both fell silent
 * together, and no more members than regions are missing. */
static const struct gtm_json *cause_by_time(const struct causes *c, const struct gtm_json *problem)
{
    int64_t away_ms = 0, lost_ms = 0;
    if (!gtm_json_is(problem, "name", "StoreMemberAway") ||
        c->where->etcd_members_away > c->lost_count ||
        gtm_time_parse(gtm_json_str(problem, "since", ""), &away_ms))
        return NULL;
    for (size_t i = 0; i < c->lost_count; i++)
        if (!gtm_time_parse(gtm_json_str(c->lost[i].problem, "since", ""), &lost_ms) &&
            llabs(away_ms - lost_ms) <= TOGETHER_MS)
            return c->lost[i].problem;
    return NULL;
}

static const struct gtm_json *cause_by_name(const struct causes *c, const struct gtm_json *problem)
{
    const char *const *causes = kind_of(problem)->causes;
    if (!causes)
        return NULL;
    for (const struct gtm_json *one = gtm_json_first(c->problems);
         one && gtm_json_is(one, "severity", "critical"); one = gtm_json_next(one))
        if (is_among(one, causes))
            return one;
    return NULL;
}

/* Returns whether each node that has the problem has the other one too. */
static bool is_on_nodes_of(const struct gtm_json *problem, const struct gtm_json *other)
{
    EACH_ITEM(node, gtm_json_get(problem, "nodes")) {
        const struct gtm_json *same = gtm_json_first(gtm_json_get(other, "nodes"));
        while (same && strcmp(gtm_json_as_str(same), gtm_json_as_str(node)) != 0)
            same = gtm_json_next(same);
        if (!same)
            return false;
    }
    return true;
}

/* A node that has reverted refuses the quarantined revision, and so does not serve it. */
static const struct gtm_json *cause_by_crash(const struct causes *c, const struct gtm_json *problem)
{
    if (!gtm_json_is(problem, "name", "ConfigReloadFailed") &&
        !gtm_json_is(problem, "name", "IntentNotServed"))
        return NULL;
    for (const struct gtm_json *one = gtm_json_first(c->problems);
         one && gtm_json_is(one, "severity", "critical"); one = gtm_json_next(one))
        if (gtm_json_is(one, "name", "SteppedBack") && gtm_json_is(one, "subject", "intent") &&
            is_on_nodes_of(problem, one))
            return one;
    return NULL;
}

/* A member's problem follows from its group's only if the member misses the primary. */
static const struct gtm_json *cause_by_subject(const struct causes *c,
                                               const struct gtm_json *problem)
{
    const struct gtm_problem_kind *kind = kind_of(problem);
    const char *member = subject_after(problem, "group/");
    if (!kind->object_causes || (kind->affects == GTM_AFFECTS_MEMBER &&
                                 !(member && c->where->misses_primary(c->where->ctx, member))))
        return NULL;
    for (const struct gtm_json *one = gtm_json_first(c->problems);
         one && gtm_json_is(one, "severity", "critical"); one = gtm_json_next(one)) {
        const char *rest = subject_after(problem, gtm_json_str(one, "subject", ""));
        if (!rest || (rest[0] && rest[0] != '/'))
            continue;
        if (is_among(one, kind->object_causes) && is_on_nodes_of(problem, one))
            return one;
    }
    return NULL;
}

const char *gtm_problem_title(const char *name, const char *subject,
                              char out[GTM_PROBLEM_TITLE_BYTES])
{
    const char *title = gtm_problem_kind(name)->title;
    const char *at = title ? strchr(title, '@') : NULL, *slash = strchr(subject, '/');
    if (at)
        snprintf(out, GTM_PROBLEM_TITLE_BYTES, "%.*s%.160s%s", (int)(at - title), title,
                 slash && slash != subject ? slash + 1 : subject, at + 1);
    else
        snprintf(out, GTM_PROBLEM_TITLE_BYTES, "%s", title ? title : name);
    return out;
}

/* Two kinds stop writes only at times, and then their title says so. */
static const char *title_of(const struct causes *c, const struct gtm_json *problem,
                            char out[GTM_PROBLEM_TITLE_BYTES])
{
    const char *group = subject_after(problem, "group/"), *why = NULL;
    if (group && gtm_json_is(problem, "name", "OperationParked") &&
        c->where->parked_without_writer(c->where->ctx, group))
        why = "the change of its primary is blocked and needs your decision";
    else if (group && gtm_json_is(problem, "name", "KvQuota") &&
             gtm_json_is(problem, "severity", "critical"))
        why = "its etcd is full";
    else
        return gtm_problem_title(gtm_json_str(problem, "name", ""),
                                 gtm_json_str(problem, "subject", ""), out);
    snprintf(out, GTM_PROBLEM_TITLE_BYTES, "Database %.160s takes no writes: %s", group, why);
    return out;
}

void gtm_problems_explain(struct gtm_json *problems, const struct gtm_topology *where)
{
    struct causes c = {.problems = problems, .where = where};
    for (const struct gtm_json *one = gtm_json_first(problems); one && c.lost_count < COUNT(c.lost);
         one = gtm_json_next(one)) {
        if (!gtm_json_is(one, "name", "RegionDown") || !subject_after(one, "region/"))
            continue;
        c.lost[c.lost_count].region = subject_after(one, "region/");
        c.lost[c.lost_count++].problem = one;
    }
    for (struct gtm_json *one = gtm_json_first(problems); one; one = gtm_json_next(one)) {
        char title[GTM_PROBLEM_TITLE_BYTES];
        const struct gtm_json *cause = cause_by_place(&c, one);
        cause = cause ? cause : cause_by_time(&c, one);
        cause = cause ? cause : cause_by_name(&c, one);
        cause = cause ? cause : cause_by_crash(&c, one);
        cause = cause ? cause : cause_by_subject(&c, one);
        gtm_json_add_str(one, "title", title_of(&c, one, title));
        if (!cause) {
            gtm_json_add_null(one, "because_of");
            continue;
        }
        struct gtm_json *because = gtm_json_add_object(one, "because_of");
        gtm_json_add_str(because, "name", gtm_json_str(cause, "name", ""));
        gtm_json_add_str(because, "subject", gtm_json_str(cause, "subject", ""));
    }
}

/* --- hosts as causes --- */

/* member: NULL is any member of the group, and "" is its primary. */
static bool has_member(const struct gtm_json *host, const char *path, const char *member)
{
    size_t len = strcspn(path, "/");
    EACH_ITEM(db, gtm_json_get(host, "databases")) {
        const char *group = gtm_json_str(db, "group", "");
        if (strlen(group) == len && strncmp(group, path, len) == 0 &&
            (!member ||
             (member[0] ? gtm_json_is(db, "member", member) : gtm_json_bool(db, "primary", false))))
            return true;
    }
    return false;
}

static bool is_gone(const struct gtm_json *host)
{
    return gtm_json_is(host, "state", "down") || gtm_json_is(host, "state", "removed");
}

static bool has_no_vote(const struct gtm_json *host)
{
    return !gtm_json_is(host, "role", "agent") &&
           (is_gone(host) || gtm_json_bool(host, "drained", false));
}

struct host_blame {
    const struct gtm_json *hosts, *first;
    const char *group; /* whose standbys are missed; NULL: votes are */
    bool unexplained;
};

static void on_host_region(void *arg, const char *region)
{
    struct host_blame *blame = arg;
    EACH_ITEM(host, region ? blame->hosts : NULL)
        if (gtm_json_is(host, "region", region) &&
            (blame->group ? is_gone(host) && has_member(host, blame->group, NULL)
                          : has_no_vote(host))) {
            blame->first = blame->first ? blame->first : host;
            return;
        }
    blame->unexplained = true;
}

/* NULL: more members are missed than hosts that are down have. */
static const struct gtm_json *host_of_etcd(const struct gtm_json *hosts, size_t away)
{
    const struct gtm_json *first = NULL;
    size_t count = 0;
    EACH_ITEM(host, hosts)
        if (is_gone(host) && gtm_json_type(gtm_json_get(host, "etcd")) == GTM_JSON_OBJECT &&
            !gtm_json_bool(gtm_json_get(host, "etcd"), "healthy", false) && count++ == 0)
            first = host;
    return count >= away ? first : NULL;
}

static bool is_on_host(const struct gtm_json *problem, const struct gtm_json *host,
                       const struct gtm_topology *where)
{
    const char *node = subject_after(problem, "node/"), *path = subject_after(problem, "group/");
    const char *member = path ? strchr(path, '/') : NULL;
    bool down = is_gone(host);
    if (gtm_json_is(problem, "name", "NodeDrained"))
        return has_no_vote(host) && gtm_json_is(host, "node", gtm_json_str(problem, "subject", ""));
    if (node && gtm_json_is(problem, "name", "OverrideActive"))
        return has_no_vote(host) && gtm_json_is(host, "node", node);
    if (node && kind_of(problem)->affects == GTM_AFFECTS_NODE)
        return down && gtm_json_is(host, "node", node);
    if (!down || !member || kind_of(problem)->affects != GTM_AFFECTS_MEMBER)
        return false;
    return has_member(host, path, member + 1) ||
           (has_member(host, path, "") && where->misses_primary(where->ctx, path));
}

static const struct gtm_json *host_of(const struct gtm_json *problem, const struct gtm_json *hosts,
                                      const struct gtm_topology *where)
{
    struct host_blame blame = {.hosts = hosts, .group = subject_after(problem, "group/")};
    if (gtm_json_is(problem, "name", "StoreMemberAway"))
        return host_of_etcd(hosts, where->etcd_members_away);
    if (kind_of(problem)->affects == GTM_AFFECTS_VANTAGES)
        where->regions(where->ctx, GTM_AFFECTS_VANTAGES, "", on_host_region, &blame);
    else if (blame.group && kind_of(problem)->affects == GTM_AFFECTS_STANDBYS)
        where->regions(where->ctx, GTM_AFFECTS_STANDBYS, blame.group, on_host_region, &blame);
    else
        EACH_ITEM(host, hosts)
            if (is_on_host(problem, host, where))
                return host;
    return blame.unexplained ? NULL : blame.first;
}

void gtm_problems_blame_hosts(struct gtm_json *problems, const struct gtm_json *hosts,
                              const struct gtm_topology *where)
{
    for (struct gtm_json *one = gtm_json_first(problems); one; one = gtm_json_next(one)) {
        const struct gtm_json *host = host_of(one, hosts, where);
        if (host)
            gtm_json_add_str(one, "host", gtm_json_str(host, "name", ""));
    }
}

/* --- the worst --- */

enum { RANKS = 6 };

static size_t rank_of(const struct gtm_json *problem)
{
    size_t severity = gtm_json_is(problem, "severity", "critical")  ? 0
                      : gtm_json_is(problem, "severity", "warning") ? 1
                                                                    : 2;
    return severity * 2 + (gtm_json_type(gtm_json_get(problem, "because_of")) == GTM_JSON_OBJECT);
}

struct gtm_json *gtm_problems_worst(const struct gtm_json *problems, size_t limit)
{
    struct gtm_json *worst = gtm_json_array();
    size_t places[RANKS] = {0};
    EACH_ITEM(one, problems)
        places[rank_of(one)]++;
    for (size_t rank = 0; rank < RANKS; rank++) {
        places[rank] = places[rank] < limit ? places[rank] : limit;
        limit -= places[rank];
    }
    EACH_ITEM(one, problems) {
        size_t *left = &places[rank_of(one)];
        if (*left == 0)
            continue;
        --*left;
        gtm_json_append(worst, gtm_json_copy(one));
    }
    return worst;
}
