/* SPDX-License-Identifier: Apache-2.0
 *
 * See patroni_formats.h. What gtm must remember of a cluster stands under the key "gtm" of its
 * dynamic configuration, which Patroni passes over: so it is there for an agent on any host.
 */
#include "replication/driver/postgresql/patroni_formats.h"

#include "gtm/base/mem.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define USUAL_PORT 5432
#define STANDBY    "standby_cluster"

static bool same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* What does not fit is no name at all. */
static void take_text(const char *text, char *out, size_t bytes)
{
    snprintf(out, bytes, "%s", strlen(text) < bytes ? text : "");
}

/* People write it as a number or as a text. 0: it is none. */
static uint16_t port_of(const struct gtm_json *value)
{
    const char *text = gtm_json_as_str(value);
    char *end = NULL;
    int64_t port = text ? strtoll(text, &end, 10) : gtm_json_as_i64(value, 0);
    return port > 0 && port <= UINT16_MAX && !(end && *end) ? (uint16_t)port : 0;
}

static bool is_host(const char *text)
{
    for (const char *c = text; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr(".-_:", *c))
            return false;
    return text[0] != '\0';
}

static void take_api(const char *url, char out[PT_URL_BYTES])
{
    size_t scheme = strncmp(url, "http://", 7) == 0 ? 7 : strncmp(url, "https://", 8) == 0 ? 8 : 0;
    size_t len = scheme;
    while (isalnum((unsigned char)url[len]) || (url[len] && strchr(".-_:[]", url[len])))
        len++;
    if (scheme && len > scheme && len < PT_URL_BYTES && (!url[len] || url[len] == '/'))
        snprintf(out, PT_URL_BYTES, "%.*s", (int)len, url);
}

bool pt_parse_cluster(const struct gtm_json *answer, struct pt_cluster *ret)
{
    const struct gtm_json *members = gtm_json_get(answer, "members");
    *ret = (struct pt_cluster){0};
    if (gtm_json_type(members) != GTM_JSON_ARRAY)
        return false;
    EACH_ITEM(m, members) {
        const char *role = gtm_json_str(m, "role", ""), *host = gtm_json_str(m, "host", "");
        ret->runs |= !same(gtm_json_str(m, "state", ""), "stopped");
        if (!same(role, "leader") && !same(role, "standby_leader"))
            continue;
        if (ret->has_leader)
            return false;
        ret->has_leader = true;
        take_text(gtm_json_str(m, "name", ""), ret->name, sizeof(ret->name));
        ret->port = port_of(gtm_json_get(m, "port"));
        take_text(ret->port && is_host(host) ? host : "", ret->host, sizeof(ret->host));
        take_api(gtm_json_str(m, "api_url", ""), ret->api);
    }
    return true;
}

bool pt_is_down(const struct gtm_json *answer)
{
    const char *state = gtm_json_str(answer, "state", "");
    return same(state, "stopped") || same(state, "crashed") || same(state, "start failed");
}

/* As Patroni reads a switch. */
static bool is_on(const struct gtm_json *value)
{
    static const char *const names[] = {"on", "true", "yes", "1"};
    const char *text = gtm_json_as_str(value);
    for (size_t i = 0; text && i < sizeof(names) / sizeof(names[0]); i++)
        if (strcasecmp(text, names[i]) == 0)
            return true;
    return gtm_json_as_bool(value, false) || gtm_json_as_i64(value, 0) == 1;
}

bool pt_parse_config(const struct gtm_json *answer, struct pt_config *ret)
{
    const struct gtm_json *standby = gtm_json_get(answer, STANDBY);
    const struct gtm_json *port = gtm_json_get(standby, "port");
    const char *host = gtm_json_str(standby, "host", "");
    const char *restores = gtm_json_str(standby, "restore_command", "");
    *ret = (struct pt_config){.paused = is_on(gtm_json_get(answer, "pause")),
                              .standby = host[0] || port_of(port) || restores[0],
                              .sealed = same(restores, PT_SEAL) && !port &&
                                        !gtm_json_get(standby, "host"),
                              .port = port ? port_of(port) : USUAL_PORT};
    ret->paused_by_gtm = ret->paused && gtm_json_bool(gtm_json_get(answer, "gtm"), "paused", false);
    take_text(host, ret->host, sizeof(ret->host));
    return gtm_json_type(answer) == GTM_JSON_OBJECT;
}

int pt_upstream(const struct pt_config *config, const struct repl_spec *spec, int me)
{
    if (config->sealed)
        return REPL_NOBODY;
    for (int m = 0; config->host[0] && m < spec->members_count; m++) {
        const struct repl_member *member = &spec->members[m];
        if (m != me && config->port == member->port &&
            (same(config->host, member->host) || same(config->host, member->address)))
            return m;
    }
    return REPL_FOREIGN;
}

/* --- patches --- */

static bool has_seal(const struct gtm_json *standby)
{
    return same(gtm_json_str(standby, "restore_command", ""), PT_SEAL);
}

static void add_owners_keys(struct gtm_json *to, const struct gtm_json *standby)
{
    if (gtm_json_type(standby) != GTM_JSON_OBJECT)
        return;
    EACH_ITEM(v, standby)
        if (gtm_json_type(v) != GTM_JSON_NULL && !same(gtm_json_key(v), "host") &&
            !same(gtm_json_key(v), "port"))
            gtm_json_add(to, gtm_json_key(v), gtm_json_copy(v));
}

/* As one text, which a patch replaces and does not merge. */
static void save_owners_keys(struct gtm_json *patch, const struct gtm_json *standby)
{
    struct gtm_json *keys = gtm_json_object();
    add_owners_keys(keys, standby);
    char *text = gtm_json_take(keys);
    gtm_json_add_str(gtm_json_add_object(patch, "gtm"), "aside", text);
    gtm_free(text);
}

struct gtm_json *pt_patch_adding(const struct gtm_json *config, const struct repl_member *to)
{
    const struct gtm_json *present = gtm_json_get(config, STANDBY);
    const char *text = gtm_json_str(gtm_json_get(config, "gtm"), "aside", "{}");
    bool is_owners = gtm_json_type(present) == GTM_JSON_OBJECT && !has_seal(present);
    struct gtm_json *patch = gtm_json_object(), *standby = gtm_json_add_object(patch, STANDBY);
    if (!to) {
        gtm_json_add_str(standby, "restore_command", PT_SEAL);
        if (is_owners)
            save_owners_keys(patch, present);
        return patch;
    }
    struct gtm_json *aside = gtm_json_parse(text, strlen(text), NULL);
    add_owners_keys(standby, is_owners ? present : aside);
    gtm_json_free(aside);
    gtm_json_add_str(standby, "host", to->host);
    gtm_json_add_i64(standby, "port", to->port);
    return patch;
}

struct gtm_json *pt_patch_removing(const struct gtm_json *config, const struct gtm_json *added)
{
    const struct gtm_json *present = gtm_json_get(config, STANDBY);
    struct gtm_json *patch = NULL, *standby = NULL;
    if (gtm_json_type(present) != GTM_JSON_OBJECT)
        return NULL;
    EACH_ITEM(v, present) {
        if (gtm_json_get(gtm_json_get(added, STANDBY), gtm_json_key(v)))
            continue;
        if (!patch) {
            patch = gtm_json_object();
            standby = gtm_json_add_object(patch, STANDBY);
        }
        gtm_json_add_null(standby, gtm_json_key(v));
    }
    return patch;
}

/* --- kinship --- */

/* Its timelines one after the other: the last is its own. */
static struct repl_position timeline_end(const struct pt_lineage *lineage, unsigned i)
{
    return i < lineage->history.count ? lineage->history.ends[i] : lineage->position;
}

/* Patroni compares the numbers, and the position with the other's end of that timeline. */
static bool patroni_notices(const struct pt_lineage *mine, const struct pt_lineage *theirs)
{
    for (unsigned i = 0; i < theirs->history.count; i++)
        if (theirs->history.ends[i].timeline == mine->position.timeline)
            return mine->position.lsn > theirs->history.ends[i].lsn;
    return mine->position.timeline != theirs->position.timeline;
}

enum pt_relation pt_compare_lineage(const struct pt_lineage *mine, const struct pt_lineage *theirs,
                                    uint64_t fork_lsn)
{
    unsigned a = 0, b = 0, last_a = mine->history.count, last_b = theirs->history.count;
    /* Of a long history only the end is known. */
    while (a < last_a && timeline_end(mine, a).timeline < timeline_end(theirs, 0).timeline)
        a++;
    while (b < last_b && timeline_end(theirs, b).timeline < timeline_end(mine, a).timeline)
        b++;
    if (timeline_end(mine, a).timeline != timeline_end(theirs, b).timeline)
        return PT_TWIN;
    while (a < last_a && b < last_b && timeline_end(mine, a).lsn == timeline_end(theirs, b).lsn &&
           timeline_end(mine, a + 1).timeline == timeline_end(theirs, b + 1).timeline)
        a++, b++;
    uint64_t my_end = timeline_end(mine, a).lsn;
    uint64_t their_end = b < last_b ? timeline_end(theirs, b).lsn : UINT64_MAX;
    bool past_fork = fork_lsn && (my_end < their_end ? my_end : their_end) > fork_lsn;
    if (a == last_a && my_end <= their_end)
        return past_fork ? PT_UNCERTAIN : PT_WITHIN;
    return !past_fork && patroni_notices(mine, theirs) ? PT_DIVERGED : PT_TWIN;
}
