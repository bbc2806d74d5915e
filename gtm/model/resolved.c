/* SPDX-License-Identifier: Apache-2.0
 *
 * See resolved.h.
 */
#include "gtm/model/resolved.h"

#include "gtm/base/mem.h"
#include "gtm/model/states_int.h"

#include <arpa/inet.h>
#include <string.h>

const char *const gtm_resolved_state_words[3] = {"new", "up", "down"};
static const char *const family_keys[GTM_FAMILY_COUNT] = {"4", "6"};

/* --- sets --- */

static int compare(const struct gtm_network *a, const struct gtm_network *b)
{
    return a->family != b->family ? a->family - b->family
                                  : memcmp(a->addr, b->addr, a->family == 4 ? 4 : 16);
}

/* The count of references is left out: another thread may be changing it. */
static void fill(struct gtm_resolved *to, const struct gtm_resolved *from)
{
    memcpy(to->by, from->by, sizeof(to->by));
    memcpy(to->faults, from->faults, sizeof(to->faults));
    to->count = from->count;
    memcpy(to->at, from->at, from->count * sizeof(*from->at));
}

struct gtm_resolved *gtm_resolved_draft(struct gtm_resolved_draft *draft,
                                        const struct gtm_resolved *from)
{
    draft->set = (struct gtm_resolved){.at = draft->room};
    if (from)
        fill(&draft->set, from);
    return &draft->set;
}

void gtm_resolved_add(struct gtm_resolved *draft, const struct gtm_resolved_address *address)
{
    size_t i = draft->count;
    if (i == (size_t)GTM_RESOLVED_ROOM || gtm_resolved_find(draft, &address->ip))
        return;
    for (; i > 0 && compare(&draft->at[i - 1].ip, &address->ip) > 0; i--)
        draft->at[i] = draft->at[i - 1];
    draft->at[i] = *address;
    draft->count++;
}

struct gtm_resolved *gtm_resolved_copy(const struct gtm_resolved *set)
{
    struct gtm_resolved *copy = gtm_malloc(sizeof(*copy) + set->count * sizeof(*set->at));
    if (!copy)
        return NULL;
    copy->refs = 1;
    copy->at = (struct gtm_resolved_address *)(void *)(copy + 1);
    fill(copy, set);
    return copy;
}

struct gtm_resolved *gtm_resolved_ref(const struct gtm_resolved *set)
{
    struct gtm_resolved *counted = (struct gtm_resolved *)(uintptr_t)set;
    if (counted)
        __atomic_fetch_add(&counted->refs, 1, __ATOMIC_RELAXED);
    return counted;
}

void gtm_resolved_unref(struct gtm_resolved *set)
{
    if (set && __atomic_sub_fetch(&set->refs, 1, __ATOMIC_ACQ_REL) == 0)
        gtm_free(set);
}

const struct gtm_resolved_address *gtm_resolved_find(const struct gtm_resolved *set,
                                                     const struct gtm_network *ip)
{
    for (size_t i = 0; set && i < set->count; i++)
        if (compare(&set->at[i].ip, ip) == 0)
            return &set->at[i];
    return NULL;
}

size_t gtm_resolved_count(const struct gtm_resolved *set, enum gtm_family family)
{
    size_t count = 0;
    for (size_t i = 0; set && i < set->count; i++)
        count += gtm_family_of(&set->at[i].ip) == family;
    return count;
}

bool gtm_resolved_same(const struct gtm_resolved *a, const struct gtm_resolved *b)
{
    if (!a || !b)
        return a == b;
    bool same = a->count == b->count && strcmp(a->by, b->by) == 0;
    for (unsigned f = 0; same && f < GTM_FAMILY_COUNT; f++)
        same = strcmp(a->faults[f].text, b->faults[f].text) == 0 &&
               a->faults[f].since_ms == b->faults[f].since_ms &&
               a->faults[f].partial == b->faults[f].partial &&
               a->faults[f].absent == b->faults[f].absent &&
               a->faults[f].denied == b->faults[f].denied &&
               a->faults[f].incomplete == b->faults[f].incomplete;
    for (size_t i = 0; same && i < a->count; i++)
        same = compare(&a->at[i].ip, &b->at[i].ip) == 0 && a->at[i].state == b->at[i].state &&
               a->at[i].since_ms == b->at[i].since_ms;
    return same;
}

const char *gtm_address_text(const struct gtm_network *ip, char out[INET6_ADDRSTRLEN])
{
    out[0] = '\0';
    inet_ntop(ip->family == 4 ? AF_INET : AF_INET6, ip->addr, out, INET6_ADDRSTRLEN);
    return out;
}

/* --- the document --- */

char *gtm_resolved_print(const struct gtm_resolved *set)
{
    char address[INET6_ADDRSTRLEN];
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    gtm_json_add_str(root, "by", set->by);
    struct gtm_json *list = gtm_json_add_array(root, "addresses");
    for (size_t i = 0; i < set->count; i++) {
        struct gtm_json *one = gtm_json_array();
        gtm_json_append_str(one, gtm_address_text(&set->at[i].ip, address));
        gtm_json_append_str(one, gtm_resolved_state_words[set->at[i].state]);
        gtm_json_append_i64(one, set->at[i].since_ms);
        gtm_json_append(list, one);
    }
    struct gtm_json *faults = gtm_json_add_object(root, "faults");
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        if (!set->faults[f].text[0])
            continue;
        struct gtm_json *one = gtm_json_add_object(faults, family_keys[f]);
        gtm_json_add_str(one, "text", set->faults[f].text);
        gtm_json_add_i64(one, "since", set->faults[f].since_ms);
        gtm_json_add_bool(one, "partial", set->faults[f].partial);
        gtm_json_add_bool(one, "absent", set->faults[f].absent);
        gtm_json_add_bool(one, "denied", set->faults[f].denied);
        gtm_json_add_bool(one, "incomplete", set->faults[f].incomplete);
    }
    return gtm_json_take(root);
}

static bool read_text(char *to, size_t bytes, const char *text)
{
    size_t len = strlen(text);
    if (len < bytes)
        memcpy(to, text, len + 1);
    return len < bytes;
}

static bool read_address(const struct gtm_json *item, struct gtm_resolved_address *ret)
{
    const struct gtm_json *first = gtm_json_first(item), *second = gtm_json_next(first);
    const char *text = gtm_json_as_str(first), *state = gtm_json_as_str(second);
    if (!text || !state)
        return false;
    bool v6 = strchr(text, ':') != NULL;
    *ret = (struct gtm_resolved_address){.ip = {.family = v6 ? 6 : 4, .prefix_len = v6 ? 128 : 32},
                                         .since_ms = gtm_json_as_i64(gtm_json_next(second), 0)};
    for (unsigned s = GTM_RESOLVED_UP; s <= GTM_RESOLVED_DOWN; s++)
        if (strcmp(state, gtm_resolved_state_words[s]) == 0)
            ret->state = (uint8_t)s;
    return ret->since_ms >= 0 && inet_pton(v6 ? AF_INET6 : AF_INET, text, ret->ip.addr) == 1;
}

static bool read_set(const struct gtm_json *root, struct gtm_resolved *set)
{
    const struct gtm_json *list = gtm_json_get(root, "addresses");
    unsigned counts[GTM_FAMILY_COUNT] = {0};
    if (gtm_json_i64(root, "v", 0) != 1 || gtm_json_type(list) != GTM_JSON_ARRAY ||
        !read_text(set->by, sizeof(set->by), gtm_json_str(root, "by", "")))
        return false;
    EACH_ITEM(item, list) {
        struct gtm_resolved_address address;
        if (!read_address(item, &address) ||
            ++counts[gtm_family_of(&address.ip)] > GTM_RESOLVED_MAX)
            return false;
        gtm_resolved_add(set, &address);
    }
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        const struct gtm_json *one = gtm_json_get(gtm_json_get(root, "faults"), family_keys[f]);
        struct gtm_resolved_fault *fault = &set->faults[f];
        if (!read_text(fault->text, sizeof(fault->text), gtm_json_str(one, "text", "")))
            return false;
        fault->since_ms = fault->text[0] ? gtm_json_i64(one, "since", 0) : 0;
        fault->partial = fault->text[0] && gtm_json_bool(one, "partial", false);
        fault->absent = fault->text[0] && gtm_json_bool(one, "absent", false);
        fault->denied = fault->text[0] && gtm_json_bool(one, "denied", false);
        fault->incomplete = fault->text[0] && gtm_json_bool(one, "incomplete", false);
    }
    return true;
}

struct gtm_resolved *gtm_resolved_parse(const char *text, size_t len)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    struct gtm_json *root = gtm_json_parse(text, len, NULL);
    bool fine = root && read_set(root, set);
    gtm_json_free(root);
    return fine ? gtm_resolved_copy(set) : NULL;
}

/* --- in states --- */

void gtm_states_track_addresses(struct gtm_states *states)
{
    states->tracks = true;
}

static size_t cells_of(const struct gtm_states *states)
{
    return states->first[states->intent->pools_count];
}

int gtm_states_set_resolved(struct gtm_states *states, size_t pool, size_t endpoint,
                            const struct gtm_resolved *set, struct gtm_touched *touched)
{
    if (!gtm__cell_at(states, pool, endpoint))
        return GTM_EINVAL;
    if (!states->resolved)
        states->resolved = gtm_calloc(cells_of(states), sizeof(struct gtm_resolved *));
    if (!states->resolved)
        return GTM_ENOMEM;
    struct gtm_resolved **at = &states->resolved[states->first[pool] + endpoint], *old = *at;
    *at = gtm_resolved_ref(set);
    gtm_resolved_unref(old);
    states->counts[pool].exact = false;
    if (touched)
        gtm_touched_add(touched, pool);
    return GTM_OK;
}

const struct gtm_resolved *gtm_states_resolved(const struct gtm_states *states, size_t pool,
                                               size_t endpoint)
{
    return states->resolved && gtm__cell_at(states, pool, endpoint)
               ? states->resolved[states->first[pool] + endpoint]
               : NULL;
}

bool gtm_states_any_resolved(const struct gtm_states *states)
{
    return states->resolved != NULL;
}

bool gtm_states_unresolved(const struct gtm_states *states, size_t pool, size_t endpoint,
                           enum gtm_family family)
{
    if (!states->tracks || family >= GTM_FAMILY_COUNT || !gtm__cell_at(states, pool, endpoint) ||
        !states->intent->pools[pool].endpoints[endpoint].resolved)
        return false;
    const struct gtm_resolved *set = gtm_states_resolved(states, pool, endpoint);
    for (size_t i = 0; set && i < set->count; i++)
        if (set->at[i].answered && gtm_family_of(&set->at[i].ip) == family)
            return false;
    return true;
}

bool gtm_states_deleted(const struct gtm_states *states, size_t pool, size_t endpoint)
{
    const struct gtm_resolved *set = gtm_states_resolved(states, pool, endpoint);
    for (enum gtm_family f = GTM_FAMILY_V4; set && set->count == 0 && f < GTM_FAMILY_COUNT; f++)
        if (set->faults[f].denied &&
            gtm_states_get(states, pool, endpoint, f).health != GTM_HEALTH_UNKNOWN)
            return true;
    return false;
}

bool gtm_states_lacks(const struct gtm_states *states, size_t pool, size_t endpoint,
                      enum gtm_family family)
{
    const struct gtm_resolved *set = gtm_states_resolved(states, pool, endpoint);
    bool four = family == GTM_FAMILY_V4;
    return set && gtm_states_unresolved(states, pool, endpoint, family) &&
           !gtm_states_unresolved(states, pool, endpoint, four ? GTM_FAMILY_V6 : GTM_FAMILY_V4) &&
           (!four || set->faults[family].absent);
}

bool gtm__resolved_clone(struct gtm_states *to, const struct gtm_states *from)
{
    to->tracks = from->tracks;
    if (from->resolved)
        to->resolved = gtm_calloc(cells_of(from), sizeof(struct gtm_resolved *));
    for (size_t i = 0; from->resolved && to->resolved && i < cells_of(from); i++)
        to->resolved[i] = gtm_resolved_ref(from->resolved[i]);
    return !from->resolved || to->resolved;
}

void gtm__resolved_free(struct gtm_states *states)
{
    for (size_t i = 0; states->resolved && i < cells_of(states); i++)
        gtm_resolved_unref(states->resolved[i]);
    gtm_free(states->resolved);
}

static struct gtm_resolved *fixed_addresses(const struct gtm_endpoint *endpoint)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    struct gtm_resolved_address address = {
        .ip = {4, 32, {0}}, .state = GTM_RESOLVED_UP, .ready = true, .answered = true};
    memcpy(address.ip.addr, &endpoint->v4, sizeof(endpoint->v4));
    if (endpoint->has_v4)
        gtm_resolved_add(set, &address);
    address.ip = (struct gtm_network){6, 128, {0}};
    memcpy(address.ip.addr, &endpoint->v6, sizeof(endpoint->v6));
    if (endpoint->has_v6)
        gtm_resolved_add(set, &address);
    return gtm_resolved_copy(set);
}

void gtm__resolved_carry(struct gtm_states *to, const struct gtm_states *from, const size_t at[4])
{
    const struct gtm_endpoint *was = &from->intent->pools[at[2]].endpoints[at[3]];
    struct gtm_resolved *set = was->resolved
                                   ? gtm_resolved_ref(gtm_states_resolved(from, at[2], at[3]))
                                   : fixed_addresses(was);
    if (set) /* without memory the endpoint has no address until its next lookup */
        (void)!gtm_states_set_resolved(to, at[0], at[1], set, NULL);
    gtm_resolved_unref(set);
}
