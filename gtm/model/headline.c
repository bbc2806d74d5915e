/* SPDX-License-Identifier: Apache-2.0
 *
 * See headline.h. What is wrong is a list of parts, the worst first. The headline has at most two
 * clauses, and the other parts go into a second sentence.
 */
#include "gtm/model/headline.h"

#include "gtm/base/buf.h"
#include "gtm/model/problem_kinds.h"

#include <stdio.h>
#include <string.h>

#define PLANNED_PAUSE_S 60 /* a switchover that takes longer counts as an outage */
#define NAMES_SHOWN     3
#define NUMBER_BYTES    32
#define SHORT_BYTES     80 /* a second part joins the headline only up to this length */

#define EACH_AT(one, pointer) EACH_ITEM(one, gtm_json_pointer(h->now, pointer))

struct headline {
    const struct gtm_json *now;
    const char *node;
    bool alone; /* the node is isolated */
    struct gtm_buf text;
    size_t parts, ends[2]; /* where the first two parts end in the text */
};

/* The first names of a list, and the length of the whole list. */
struct names {
    const char *first[NAMES_SHOWN];
    int64_t count;
};

/* ---- reading ---- */

static const char *text_at(const struct gtm_json *value, const char *pointer)
{
    const char *text = gtm_json_as_str(gtm_json_pointer(value, pointer));

    return text != NULL ? text : "";
}

static bool says(const struct gtm_json *value, const char *pointer, const char *text)
{
    return strcmp(text_at(value, pointer), text) == 0;
}

/* Not below 0, so that differences cannot overflow. */
static int64_t count_at(const struct headline *h, const char *pointer)
{
    int64_t count = gtm_json_as_i64(gtm_json_pointer(h->now, pointer), 0);

    return count > 0 ? count : 0;
}

static bool has_impact(const struct gtm_json *problem, enum gtm_impact impact)
{
    return gtm_problem_kind(text_at(problem, "/name"))->impact == impact;
}

static const struct gtm_json *find_problem(const struct headline *h, enum gtm_impact impact,
                                           bool critical)
{
    EACH_AT(p, "/problems") {
        if (has_impact(p, impact) && (!critical || says(p, "/severity", "critical")))
            return p;
    }
    return NULL;
}

static const struct gtm_json *find_named(const struct headline *h, const char *name)
{
    EACH_AT(p, "/problems") {
        if (says(p, "/name", name))
            return p;
    }
    return NULL;
}

/* The subject is "group/NAME", or something of that group. */
static bool is_of_group(const struct gtm_json *about, const struct gtm_json *group)
{
    const char *subject = text_at(about, "/subject"), *name = text_at(group, "/name");
    size_t at = strlen("group/"), len = strlen(name);

    return strncmp(subject, "group/", at) == 0 && strncmp(subject + at, name, len) == 0 &&
           (subject[at + len] == 0 || subject[at + len] == '/');
}

static void take(struct names *names, const char *name)
{
    if (names->count < NAMES_SHOWN)
        names->first[names->count] = name;
    names->count++;
}

/* planned: those that are down only for a switchover that began a moment ago; else the others. */
static struct names groups_that_are(const struct headline *h, const char *health, bool planned)
{
    struct names names = {0};

    EACH_AT(group, "/groups") {
        bool switching = false;
        EACH_AT(op, "/operations") {
            switching |= says(op, "/kind", "switchover") && says(op, "/state", "RUNNING") &&
                         gtm_json_num(op, "seconds", 0) < PLANNED_PAUSE_S && is_of_group(op, group);
        }
        if (says(group, "/health", health) &&
            (switching && says(group, "/health", "down")) == planned)
            take(&names, text_at(group, "/name"));
    }
    return names;
}

/* ---- writing ---- */

/* "12,345" */
static const char *number(int64_t n, char out[NUMBER_BYTES])
{
    char digits[NUMBER_BYTES];
    int len = snprintf(digits, sizeof(digits), "%lld", (long long)n), at = 0;

    for (int i = 0; i < len; i++) {
        if (i > 0 && (len - i) % 3 == 0)
            out[at++] = ',';
        out[at++] = digits[i];
    }
    out[at] = 0;
    return out;
}

static const char *is(int64_t n)
{
    return n == 1 ? "is" : "are";
}

/* Begins the next part, and returns where to write it. */
static struct gtm_buf *part(struct headline *h)
{
    if (h->parts == 1 || h->parts == 2)
        h->ends[h->parts - 1] = h->text.len;
    gtm_buf_adds(&h->text, h->parts++ > 0 ? "; " : "");
    return &h->text;
}

/* "a, b and c"; with a total above `most`, "a, b and 7 more". */
static void add_names(struct gtm_buf *out, const struct names *names, int64_t most, int64_t total)
{
    int64_t shown = total > most ? most - 1 : most;
    char more[NUMBER_BYTES];

    shown = names->count < shown ? names->count : shown;
    for (int64_t i = 0; i < shown; i++)
        gtm_buf_addf(out, "%s%s",
                     i == 0                           ? ""
                     : i + 1 < shown || total > shown ? ", "
                                                      : " and ",
                     names->first[i]);
    if (total > shown)
        gtm_buf_addf(out, "%s%s more", shown > 0 ? " and " : "", number(total - shown, more));
}

static struct names names_in(const struct gtm_json *list)
{
    struct names names = {0};

    EACH_ITEM(n, list)
        take(&names, text_at(n, ""));
    return names;
}

/* "a and b are WHAT", unless there are none. */
static void add_they_are(struct headline *h, const struct names *names, const char *what)
{
    if (names->count == 0)
        return;
    add_names(part(h), names, NAMES_SHOWN, names->count);
    gtm_buf_addf(&h->text, " %s %s", is(names->count), what);
}

/* Inside a sentence, the first letter of a title is small, unless it begins a name. */
static void add_title(struct headline *h, const struct gtm_json *problem, bool inside)
{
    const char *title = text_at(problem, "/title");
    bool word = inside && title[0] >= 'A' && title[0] <= 'Z' &&
                title[1 + strspn(title + 1, "abcdefghijklmnopqrstuvwxyz")] == ' ';

    if (word)
        gtm_buf_addf(part(h), "%c%s", title[0] - 'A' + 'a', title + 1);
    else
        gtm_buf_adds(part(h), title);
}

/* ---- the parts ---- */

/* The first problem that stops or delays the writes to a database cluster that is not down. */
static const struct gtm_json *find_failing_writes(const struct headline *h)
{
    EACH_AT(p, "/problems") {
        bool fails = has_impact(p, GTM_IMPACT_SLOW_WRITES) ||
                     (has_impact(p, GTM_IMPACT_NO_WRITES) && says(p, "/severity", "critical"));
        EACH_AT(group, "/groups") {
            fails &= !says(group, "/health", "down") || !is_of_group(p, group);
        }
        if (fails)
            return p;
    }
    return NULL;
}

/* What users feel. */
static void add_harm(struct headline *h)
{
    int64_t down = count_at(h, "/status/groups/down"), all = count_at(h, "/names/unserved");
    int64_t unserved = all - count_at(h, "/names/unserved_writers");
    int64_t unplanned = down - groups_that_are(h, "down", true).count;
    int64_t partly = count_at(h, "/names/partly_unserved");
    char text[NUMBER_BYTES];
    const struct names groups = groups_that_are(h, "down", false);
    const struct names hurt = names_in(gtm_json_pointer(h->now, "/names/hurt"));
    const struct gtm_json *zone = find_problem(h, GTM_IMPACT_ZONE, false);
    const struct gtm_json *failing = find_problem(h, GTM_IMPACT_REQUESTS, true);
    const struct gtm_json *writes = find_failing_writes(h);

    if (unserved == 0 && down == 0) /* else the group that is down explains its writer's name */
        unserved = all;
    if (unserved > 0) {
        add_names(part(h), &hurt, 2, unserved);
        gtm_buf_addf(&h->text, " %s not served", is(unserved));
    }
    if (partly > 0)
        gtm_buf_addf(part(h), "%s name%s %s not served to some users", number(partly, text),
                     partly == 1 ? "" : "s", is(partly));
    if (unplanned > 0) {
        add_names(part(h), &groups, NAMES_SHOWN, unplanned);
        gtm_buf_adds(&h->text, " cannot be written");
    }
    if (writes != NULL)
        add_title(h, writes, h->parts > 0);
    if (unserved == 0 && zone != NULL)
        add_title(h, zone, h->parts > 0);
    if (failing != NULL)
        add_title(h, failing, h->parts > 0);
}

static struct names lost_regions(const struct headline *h)
{
    struct names names = {0};

    EACH_AT(region, "/regions") {
        if (says(region, "/health", "down"))
            take(&names, text_at(region, "/name"));
    }
    return names;
}

/* An emergency drain that this node holds back drains nothing. */
static struct names drained_regions(const struct headline *h, bool emergency)
{
    struct names names = {0};

    EACH_AT(region, "/regions") {
        bool held = false;
        EACH_AT(drain, "/emergency") {
            held |=
                says(drain, "/region", text_at(region, "/name")) && says(drain, "/state", "held");
        }
        if (!held && !says(region, "/health", "down") &&
            (says(region, "/admin/state", "drain") || says(region, "/admin/state", "down")) &&
            gtm_json_bool(gtm_json_get(region, "admin"), "emergency", false) == emergency)
            take(&names, text_at(region, "/name"));
    }
    return names;
}

/* The regions whose users are sent around servers that all others reach. */
static void add_cut_off(struct headline *h)
{
    struct names names = {0};

    EACH_AT(p, "/problems") {
        bool first = says(p, "/name", "OutOfReach");
        for (const struct gtm_json *q = gtm_json_pointer(h->now, "/problems/0");
             first && q != NULL && q != p; q = gtm_json_next(q))
            first = !says(q, "/name", "OutOfReach") || !says(q, "/subject", text_at(p, "/subject"));
        if (first)
            take(&names, text_at(p, "/subject"));
    }
    if (names.count == 0)
        return;
    add_names(part(h), &names, NAMES_SHOWN, names.count);
    gtm_buf_addf(&h->text, " %s not reach some servers", names.count == 1 ? "does" : "do");
}

static void add_drills(struct headline *h)
{
    EACH_AT(region, "/regions") {
        const char *state = text_at(region, "/admin/state");
        const char *how = strcmp(state, "pretended loss") == 0     ? "taken for lost"
                          : strcmp(state, "pretended errors") == 0 ? "treated as impaired"
                          : strcmp(state, "drill") == 0 || strcmp(state, "drill 100 %") == 0
                              ? "emptied"
                          : strncmp(state, "drill ", strlen("drill ")) == 0 ? "partly emptied"
                                                                            : NULL;
        if (how != NULL)
            gtm_buf_addf(part(h), "%s is %s in a drill", text_at(region, "/name"), how);
    }
}

static void add_diverted(struct headline *h, const char *cause, const char *what)
{
    struct names names = {0};

    EACH_AT(region, "/regions") {
        if (says(region, "/diversion/cause", cause))
            take(&names, text_at(region, "/name"));
    }
    if (names.count == 0)
        return;
    gtm_buf_adds(part(h), what);
    add_names(&h->text, &names, NAMES_SHOWN, names.count);
}

/* Some users never read as none, and nearly all never as all. */
static void add_moved(struct headline *h)
{
    double share = 0;

    EACH_AT(flow, "/flows") {
        share += gtm_json_num(flow, "share", 0);
    }
    if (share > 1e-6 && share < 0.005)
        gtm_buf_adds(part(h), "<1 % of users moved");
    else if (share >= 0.995 && share < 1 - 1e-6)
        gtm_buf_adds(part(h), ">99 % of users moved");
    else if (share > 0)
        gtm_buf_addf(part(h), "%d %% of users moved", share < 1 ? (int)(share * 100 + 0.5) : 100);
}

/* The loss of a region says more than that of its hosts. False: no host is named. */
static bool add_hosts(struct headline *h, const char *what)
{
    struct names names = {0};

    EACH_AT(host, "/hosts") {
        bool named = strcmp(what, "down") == 0
                         ? says(host, "/state", "down")
                         : says(host, "/state", "up") && gtm_json_bool(host, "drained", false);
        EACH_AT(region, "/regions") {
            named &= !says(region, "/health", "down") ||
                     !says(region, "/name", text_at(host, "/region"));
        }
        if (named)
            take(&names, text_at(host, "/name"));
    }
    if (names.count == 0)
        return false;
    gtm_buf_adds(part(h), names.count == 1 ? "host " : "hosts ");
    add_names(&h->text, &names, 2, names.count);
    gtm_buf_addf(&h->text, " %s %s", is(names.count), what);
    return true;
}

/* What is out, by a failure or by an override, and who has moved for it. False: nothing is. */
static bool add_outages(struct headline *h, const struct names *lost)
{
    const struct names drained = drained_regions(h, false), urgent = drained_regions(h, true);
    int64_t down = count_at(h, "/status/endpoints/down");
    int64_t total = count_at(h, "/status/endpoints/total");
    char some[NUMBER_BYTES], all[NUMBER_BYTES];
    size_t before = h->parts;

    add_they_are(h, lost, "out");
    if (lost->count == 0 && down > 0)
        gtm_buf_addf(part(h), "%s of %s endpoint%s %s down", number(down, some), number(total, all),
                     total == 1 ? "" : "s", is(down));
    add_they_are(h, &drained, "drained");
    add_they_are(h, &urgent, "drained by an emergency override");
    add_cut_off(h);
    add_drills(h);
    add_diverted(h, "autoshift", "autoshift diverts traffic from ");
    add_diverted(h, "degraded", "some traffic avoids degraded endpoints in ");
    add_diverted(h, "ramp", "traffic is returning to ");
    add_moved(h);
    add_hosts(h, "drained");
    return h->parts > before;
}

/* The worst problem that the rest of the sentence does not say already. */
static void add_alarm(struct headline *h, bool hurt)
{
    const struct gtm_json *writes = find_failing_writes(h);

    EACH_AT(p, "/problems") {
        bool of_etcd = says(p, "/name", "StoreAway") || says(p, "/name", "StoreRefused");
        bool of_names = has_impact(p, GTM_IMPACT_POOL) || has_impact(p, GTM_IMPACT_ZONE);
        bool of_writes = has_impact(p, GTM_IMPACT_NO_WRITES) || has_impact(p, GTM_IMPACT_MEMBERS);
        bool said = says(p, "/name", "RegionDown") || has_impact(p, GTM_IMPACT_REQUESTS) ||
                    p == writes || (h->alone && of_etcd) || (hurt && of_names);
        EACH_AT(group, "/groups") {
            said |= of_writes && says(group, "/health", "down") && is_of_group(p, group);
        }
        if (!said && says(p, "/severity", "critical") &&
            gtm_json_type(gtm_json_get(p, "because_of")) == GTM_JSON_NULL) {
            add_title(h, p, true);
            return;
        }
    }
}

static bool refuses_etcd(const struct headline *h)
{
    EACH_AT(p, "/problems") {
        const struct gtm_json *node = gtm_json_first(gtm_json_get(p, "nodes"));
        bool here = node == NULL;
        for (; node != NULL; node = gtm_json_next(node))
            here |= says(node, "", h->node);
        if (here && says(p, "/name", "StoreRefused"))
            return true;
    }
    return false;
}

/* Returns true if writes are not known to succeed now, although nothing is known to be broken. */
static bool add_doubts(struct headline *h, const struct names *unsure)
{
    const struct names switching = groups_that_are(h, "down", true);
    int64_t total = count_at(h, "/status/groups/unknown");

    if (h->alone)
        gtm_buf_addf(part(h), "%s %s", h->node,
                     refuses_etcd(h) ? "refuses what etcd holds" : "is cut off from etcd");
    if (unsure->count > 0) {
        const char *the = h->parts > 0 ? "the" : "The";
        gtm_buf_addf(part(h), "%s state of database%s ", the, unsure->count == 1 ? "" : "s");
        add_names(&h->text, unsure, NAMES_SHOWN, total > 0 ? total : unsure->count);
        gtm_buf_adds(&h->text, " is unknown");
    }
    if (switching.count > 0) {
        const char *writes = h->parts > 0 ? "writes to " : "Writes to ";
        gtm_buf_adds(part(h), writes);
        add_names(&h->text, &switching, NAMES_SHOWN, switching.count);
        gtm_buf_adds(&h->text, " pause for a planned switchover");
    }
    return unsure->count > 0 || switching.count > 0;
}

/* What is said only when nothing else is. Returns the state that it stands for, or NULL. */
static const char *add_lesser(struct headline *h)
{
    static const struct {
        const char *pointer, *state, *noun, *how;
    } kinds[] = {{"/status/groups/degraded", "degraded", "database", "degraded"},
                 {"/status/endpoints/degraded", "degraded", "endpoint", "degraded"},
                 {"/status/problems/warning", "degraded", "warning", NULL},
                 {"/status/endpoints/unknown", "unknown", "endpoint", "not checked"},
                 {"/status/problems/critical", "down", "critical problem", NULL}};
    const struct gtm_json *reverted = find_named(h, "RevisionTakenBack");
    char text[NUMBER_BYTES];

    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        int64_t n = count_at(h, kinds[i].pointer);
        if (n == 0)
            continue;
        if (h->parts == 0 && n == 1 && reverted != NULL && strcmp(kinds[i].noun, "warning") == 0) {
            add_title(h, reverted, true);
        } else if (h->parts == 0) {
            gtm_buf_addf(part(h), "%s %s%s", number(n, text), kinds[i].noun, n == 1 ? "" : "s");
            if (kinds[i].how != NULL)
                gtm_buf_addf(&h->text, " %s %s", is(n), kinds[i].how);
        }
        return kinds[i].state;
    }
    return NULL;
}

static void add_rollout(struct headline *h)
{
    gtm_buf_addf(part(h), "revision %lld is ", (long long)count_at(h, "/rollout/rev"));
    EACH_AT(step, "/rollout/steps") {
        const struct names nodes = names_in(gtm_json_get(step, "nodes"));
        if (says(step, "/step", text_at(h->now, "/rollout/state"))) {
            gtm_buf_adds(&h->text, "tried on ");
            add_names(&h->text, &nodes, NAMES_SHOWN, nodes.count);
            return;
        }
    }
    gtm_buf_adds(&h->text, "on its way");
}

/* ---- the whole ---- */

static bool add_not_ready(struct headline *h)
{
    bool serves = says(h->now, "/status/state", "serving") && count_at(h, "/status/zones") > 0;

    if (serves && gtm_json_type(gtm_json_get(h->now, "names")) == GTM_JSON_OBJECT)
        return false;
    if (says(h->now, "/status/state", "stopping"))
        gtm_buf_addf(part(h), "%s is stopping", h->node);
    else if (serves)
        gtm_buf_addf(part(h), "%s does not know yet which users are served", h->node);
    else
        gtm_buf_adds(part(h), "Nothing is served yet");
    return true;
}

/* Returns the state; *ret_served says that all users are known to be served. */
static const char *add_parts(struct headline *h, bool *ret_served)
{
    const struct names lost = lost_regions(h), unsure = groups_that_are(h, "unknown", false);
    bool rolls = gtm_json_type(gtm_json_get(h->now, "rollout")) == GTM_JSON_OBJECT;

    add_harm(h);
    bool hurt = h->parts > 0, doubts = add_doubts(h, &unsure);
    *ret_served = !hurt && !doubts;
    bool host_down = lost.count == 0 && add_hosts(h, "down");
    if (lost.count == 0)
        add_alarm(h, hurt);
    bool out = add_outages(h, &lost);
    if (lost.count > 0) {
        add_hosts(h, "down");
        add_alarm(h, hurt);
    }
    const char *lesser = add_lesser(h);
    if (rolls && !h->alone) /* without etcd, it is old news */
        add_rollout(h);
    if (hurt || lost.count > 0 || count_at(h, "/status/problems/critical") > 0)
        return "down";
    if (count_at(h, "/status/endpoints/down") > 0 || h->alone || host_down)
        return "degraded";
    return lesser != NULL     ? lesser
           : unsure.count > 0 ? "unknown"
           : out || doubts    ? "moved"
           : rolls            ? "run"
                              : "ok";
}

static const char *calm_text(const struct headline *h)
{
    EACH_AT(region, "/regions") {
        if (gtm_json_count(gtm_json_get(h->now, "regions")) > 1 &&
            gtm_json_num(region, "users", -1) >= 0)
            return "All is well; every region serves its own users";
    }
    return "All is well; users are served";
}

struct gtm_json *gtm_headline(const struct gtm_json *overview)
{
    struct headline h = {.now = overview,
                         .node = text_at(overview, "/status/node"),
                         .alone = says(overview, "/status/cluster/mode", "isolated")};
    struct gtm_buf text = {0}, first = {0};
    struct gtm_json *item = NULL;
    bool served = false;
    const char *state = add_not_ready(&h) ? "unknown" : add_parts(&h, &served);
    const char *parts = h.text.data != NULL ? h.text.data : "";

    for (size_t i = h.parts > 0 ? h.parts - 1 : 0; i < 2; i++)
        h.ends[i] = h.text.len;
    size_t len = served || h.ends[1] > SHORT_BYTES ? h.ends[0] : h.ends[1];
    if (h.parts == 0) {
        gtm_buf_adds(&text, calm_text(&h));
        gtm_buf_adds(&first, "All is well");
    } else {
        gtm_buf_adds(&text, !served   ? ""
                            : h.alone ? "Users are served, as far as one node sees; "
                                      : "Users are served; ");
        gtm_buf_add(&text, parts, len);
        gtm_buf_add(&first, parts, h.ends[0]);
    }
    if (!h.text.failed && !text.failed && !first.failed) {
        item = gtm_json_object();
        gtm_json_add_str(item, "state", state);
        gtm_json_add_str(item, "text", text.data);
        gtm_json_add_str(item, "short", first.data);
        gtm_json_add_str(item, "more", len < h.text.len ? parts + len + strlen("; ") : NULL);
    }
    gtm_buf_fini(&first);
    gtm_buf_fini(&text);
    gtm_buf_fini(&h.text);
    return item;
}
