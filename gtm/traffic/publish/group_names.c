/* SPDX-License-Identifier: Apache-2.0
 *
 * See group_names.h. Answers and their explanations come from the same function.
 */
#include "gtm/traffic/publish/group_names.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/model/location.h"
#include "gtm/traffic/publish/explain_trace.h"
#include "gtm/traffic/publish/publish_int.h"
#include "policies/ever.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define MOVING_TTL_S 1u

/* --- which tables hang on a group --- */

bool gtm__groups_index(struct gtm__serving *s)
{
    const struct gtm_compiled *c = s->compiled;
    s->group_first = gtm_calloc(c->intent->groups_count, sizeof(*s->group_first));
    s->group_next = gtm_calloc(c->tables_count, sizeof(*s->group_next));
    if (!s->group_first || !s->group_next)
        return false;
    for (uint32_t t = 0; t < c->tables_count; t++) {
        if (c->tables[t].of != GTM__TABLE_GROUP)
            continue;
        s->group_next[t] = s->group_first[c->tables[t].index];
        s->group_first[c->tables[t].index] = t + 1;
    }
    return true;
}

static uint32_t first_table(const struct gtm_publisher *pub, const char *group)
{
    if (!pub->state)
        return 0;
    int index = gtm_intent_group(pub->state->compiled->intent, group);
    return index < 0 ? 0 : pub->state->group_first[index];
}

bool gtm_publisher_names_group(const struct gtm_publisher *pub, const char *group)
{
    return first_table(pub, group) != 0;
}

const char *gtm_publisher_writer(const struct gtm_publisher *pub, const char *group)
{
    const struct gtm_group_names *names = gtm_map_get(pub->groups, group);
    return names ? names->writing : "";
}

static void keep(struct gtm_group_names *kept, const struct gtm_group_names *names)
{
    char last[REPL_NAME_BYTES];
    memcpy(last, names->writer[0] ? names->writer : kept->last_writer, sizeof(last));
    *kept = *names;
    memcpy(kept->last_writer, last, sizeof(last));
}

int gtm_publisher_group(struct gtm_publisher *pub, const char *group,
                        const struct gtm_group_names *names)
{
    struct gtm_group_names *kept = gtm_map_get(pub->groups, group);
    if (!names) {
        gtm_free(gtm_map_remove(pub->groups, group));
    } else if (!kept) {
        kept = gtm_map_put_new(pub->groups, group, sizeof(*kept));
        if (!kept)
            return GTM_ENOMEM;
    }
    if (names)
        keep(kept, names);
    for (uint32_t t = first_table(pub, group); t != 0; t = pub->state->group_next[t - 1])
        gtm__table_mark(pub->state, t - 1);
    return GTM_OK;
}

/* --- the answer --- */

uint32_t gtm__moving_ttl_s(uint32_t ttl_s)
{
    return ttl_s < MOVING_TTL_S ? ttl_s : MOVING_TTL_S;
}

/* What came of each member of the intent's group, for who asks why. */
struct fates {
    const char *why[REPL_MEMBERS_MAX]; /* it was passed over */
    bool answers[REPL_MEMBERS_MAX];
};

struct choosing {
    const struct gtm_group *group;
    const struct gtm_group_names *names;
    uint8_t family;
    struct gtm__trace *trace; /* NULL: nobody asks why */
    struct gtm__group_answer *answer;
    struct fates *fates;
    bool may_differ; /* from the intent's addresses: not in a family that a signed zone denies */
    const struct gtm_region *regions, *client; /* client: NULL unless readers are steered to it */
};

static void say(const struct choosing *c, enum policy_stage kind, const char *fmt, ...)
    GTM_PRINTF(3, 4);
static void say(const struct choosing *c, enum policy_stage kind, const char *fmt, ...)
{
    char sentence[REPL_TEXT_BYTES];
    if (!c->trace)
        return;
    GTM_VSNPRINTF(sentence, sizeof(sentence), fmt);
    gtm__trace_say(c->trace, kind, sentence);
}

/* why NULL: it answers. */
static void note(const struct choosing *c, const char *member, const char *why)
{
    int index = c->trace ? gtm_group_member(c->group, member) : -1;
    if (index < 0 || index >= REPL_MEMBERS_MAX)
        return;
    c->fates->why[index] = why;
    c->fates->answers[index] = !why;
}

/* Those that were passed over, those that answer, the rest. rest_why: of these, or NULL. */
static void tell_route(const struct choosing *c, const char *rest_why)
{
    const struct gtm_member *members = c->group->members;
    size_t count = c->group->members_count, answering = 0;
    if (!c->trace)
        return;
    count = count < REPL_MEMBERS_MAX ? count : REPL_MEMBERS_MAX;
    for (size_t m = 0; m < count; m++) {
        answering += c->fates->answers[m];
        if (c->fates->why[m])
            gtm__trace_meet(c->trace, members[m].region, c->fates->why[m], true);
    }
    for (size_t m = 0; m < count; m++) {
        if (!c->fates->answers[m])
            continue;
        gtm__trace_meet(c->trace, members[m].region, NULL, false);
        gtm__trace_send(c->trace, members[m].region, 1.0 / (double)answering);
    }
    for (size_t m = 0; m < count; m++)
        if (!c->trace->stops[members[m].region].met)
            gtm__trace_meet(c->trace, members[m].region, rest_why, rest_why != NULL);
    c->trace->routed = true;
}

static void fail(const struct choosing *c, const char *why)
{
    snprintf(c->answer->why, sizeof(c->answer->why), "group %s %s", c->group->name, why);
    say(c, POLICY_PASSED, "%s: SERVFAIL", c->answer->why);
}

/* Each once: members may share a host (RFC 2181 5). */
static void add_address(const struct choosing *c, int member, const uint8_t *addr)
{
    struct gtm__group_answer *a = c->answer;
    size_t octets = c->family == 4 ? 4 : 16;
    if (member >= 0 && member < REPL_MEMBERS_MAX)
        a->members |= 1u << member;
    for (size_t i = 0; i < a->count; i++)
        if (memcmp(&a->rdata[i * octets], addr, octets) == 0)
            return;
    memcpy(&a->rdata[a->count++ * octets], addr, octets);
}

/* False: the intent has no address of it, in any family. */
static bool add_member(const struct choosing *c, const char *name)
{
    int index = gtm_group_member(c->group, name);
    if (index < 0)
        return false;
    const struct gtm_member *member = &c->group->members[index];
    note(c, name, "empty");
    for (size_t i = 0; i < member->addresses_count; i++) {
        if (member->addresses[i].family != c->family)
            continue;
        add_address(c, index, member->addresses[i].addr);
        note(c, name, NULL);
    }
    return member->addresses_count > 0;
}

/* From the client to that standby. Its own region is nearer than another at the same location.
 * INFINITY: the distance is unknown, or the standby has no address for this client. */
static double distance_km(const struct choosing *c, const char *name)
{
    int index = c->client ? gtm_group_member(c->group, name) : -1;
    bool has_address = false;
    if (index < 0)
        return INFINITY;
    const struct gtm_member *member = &c->group->members[index];
    const struct gtm_region *region = &c->regions[member->region];
    for (size_t i = 0; i < member->addresses_count; i++)
        has_address |= member->addresses[i].family == c->family;
    if (has_address && region == c->client)
        return -1;
    return has_address && region->has_location && c->client->has_location
               ? gtm_distance_km(c->client->lat, c->client->lon, region->lat, region->lon)
               : INFINITY;
}

static void add_standbys(const struct choosing *c, uint32_t max_lag_ms)
{
    double km[REPL_MEMBERS_MAX] = {0}, least_km = INFINITY;
    for (size_t i = 0; i < c->names->standbys_count; i++) {
        km[i] = distance_km(c, c->names->standbys[i].name);
        if (km[i] < least_km && !(max_lag_ms > 0 && c->names->standbys[i].lag_ms > max_lag_ms))
            least_km = km[i];
    }
    for (size_t i = 0; i < c->names->standbys_count; i++) {
        const char *name = c->names->standbys[i].name;
        uint32_t lag_ms = c->names->standbys[i].lag_ms;
        if (c->client && km[i] > least_km && !(max_lag_ms > 0 && lag_ms > max_lag_ms)) {
            say(c, POLICY_INFO, "standby %s is left out, since another is nearer to %s", name,
                c->client->name);
            continue;
        }
        note(c, name, "lagging"); /* unless add_member says otherwise */
        if (max_lag_ms > 0 && lag_ms > max_lag_ms)
            say(c, POLICY_PASSED, "standby %s lags %u ms, more than max_lag (%u ms): left out",
                name, lag_ms, max_lag_ms);
        else if (add_member(c, name))
            say(c, POLICY_REACHED, "standby %s lags %u ms: it takes readers", name, lag_ms);
        else
            say(c, POLICY_PASSED, "standby %s has no address in the configuration: left out", name);
    }
    if (c->answer->count == 0)
        say(c, POLICY_PASSED,
            "no standby with an IPv%u address can take readers: they go to the writer", c->family);
}

static void add_writer(const struct choosing *c)
{
    const struct gtm_group_names *names = c->names;
    uint8_t addr[16];
    if (!names->writer[0]) {
        fail(c, names->why);
        return;
    }
    if (!add_member(c, names->writer)) {
        if (!names->address[0]) {
            fail(c, "has a writer without an address");
            return;
        }
        say(c, POLICY_INFO,
            "the configuration has no address of %s: the database cluster knows it as %s",
            names->writer, names->address);
        if (c->may_differ &&
            inet_pton(c->family == 4 ? AF_INET : AF_INET6, names->address, addr) == 1) {
            c->answer->unforeseen = true;
            add_address(c, gtm_group_member(c->group, names->writer), addr);
            note(c, names->writer, NULL);
        }
    }
    if (c->answer->count == 0)
        say(c, POLICY_PASSED, "%s has no IPv%u address: NODATA", names->writer, c->family);
}

void gtm__group_answer(const struct gtm__serving *s, const struct gtm__table *table,
                       enum dns_kind kind, unsigned place, struct gtm__trace *trace,
                       struct gtm__group_answer *ret)
{
    const struct gtm_group *group = &s->compiled->intent->groups[table->index];
    const struct gtm_group_names *names = gtm_map_get(s->groups, group->name);
    const struct gtm_region *regions = s->compiled->intent->regions;
    struct fates fates = {.why = {NULL}};
    const struct choosing c = {group,
                               names,
                               kind == DNS_KIND_A ? 4 : 6,
                               trace,
                               ret,
                               &fates,
                               !table->signed_ ||
                                   policy_group_has(group, gtm_kind_family((int)kind)),
                               regions,
                               place ? &regions[place - 1] : NULL};
    *ret = (struct gtm__group_answer){.ttl_s = table->ttl_s};
    if (!names) {
        fail(&c, gtm_group_has_agents(group) ? "has not begun: gtmctl problems"
                                             : "holds keys and values, and has no addresses");
        tell_route(&c, "unavailable");
        return;
    }
    if (names->epoch > 0)
        say(&c,
            !names->writer[0] ? POLICY_PASSED
            : table->reader   ? POLICY_INFO
                              : POLICY_REACHED,
            "group %s, epoch %" PRId64 ": the writer is %s", group->name, names->epoch,
            names->writer[0] ? names->writer : "nobody");
    if (names->moving) {
        ret->ttl_s = gtm__moving_ttl_s(ret->ttl_s);
        say(&c, POLICY_INFO, "an operation moves the writer: TTL %u s", ret->ttl_s);
    }
    if (table->reader)
        add_standbys(&c, table->max_lag_ms);
    if (ret->count == 0)
        add_writer(&c);
    tell_route(&c, ret->why[0] ? "unavailable" : NULL);
}
