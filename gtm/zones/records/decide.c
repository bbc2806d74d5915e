/* SPDX-License-Identifier: Apache-2.0
 *
 * What a change makes of a zone's sets, or why it is refused (RFC 2136 3.2 to 3.4; where that
 * ignores a step in silence, this refuses). Pure. See table_int.h.
 */
#include "gtm/zones/records/table_int.h"

#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define CONDITIONS_MAX 1000u /* records that prerequisites name */
#define TYPES_MAX      32u   /* of one name */

struct work {
    const struct records__ground *ground;
    const struct gtm_records_change *change;
    struct records__decision *d;
};

bool records__refuse(struct records__decision *d, enum gtm_records_end end, const char *fmt, ...)
{
    static const int codes[GTM_RECORDS_ENDS] = {
        [GTM_RECORDS_LATE] = GTM_ETIMEOUT,    [GTM_RECORDS_UNAVAILABLE] = GTM_EUNREACHABLE,
        [GTM_RECORDS_MALFORMED] = GTM_EINVAL, [GTM_RECORDS_NO_ZONE] = GTM_ENOTFOUND,
        [GTM_RECORDS_OUTSIDE] = GTM_EINVAL,   [GTM_RECORDS_TOO_MUCH] = GTM_ELIMIT};
    d->end = end;
    d->err = (struct gtm_error){.code = codes[end] ? codes[end] : GTM_EBLOCKED};
    GTM_VSNPRINTF(d->err.text, sizeof(d->err.text), fmt);
    return false;
}

static bool refuse(struct work *w, enum gtm_records_end end, const uint8_t *name, uint16_t type,
                   const char *why)
{
    char label[RECORDS__LABEL_BYTES];
    return records__refuse(w->d, end, "%.200s: %s", records__label(name, type, label), why);
}

static bool no_memory(struct work *w)
{
    return records__refuse(w->d, GTM_RECORDS_UNAVAILABLE, "out of memory: try again");
}

static bool refuse_clash(struct work *w, const uint8_t *name, uint16_t type,
                         enum dns_overlay_clash clash)
{
    const struct records__clash *c = records__clash_of(clash);
    char why[300];
    snprintf(why, sizeof(why), "%s; %s", c->why, c->mend);
    return refuse(w, c->end, name, type, why);
}

static size_t index_of(uint16_t type, const struct dns_rdata *rdatas, size_t count,
                       const struct dns_rdata *one)
{
    size_t i = 0;
    while (i < count && !dns_rdata_same(type, &rdatas[i], one))
        i++;
    return i;
}

/* Neither has a record twice. */
static bool same_records(const struct dns_overlay_set *set, const struct dns_rdata *rdatas,
                         size_t count)
{
    for (size_t i = 0; count == set->count && i < count; i++)
        if (index_of(set->type, set->rdatas, set->count, &rdatas[i]) == set->count)
            return false;
    return count == set->count;
}

/* --- the sets as they are after the steps so far --- */

static size_t edit_at(const struct records__decision *d, const uint8_t *name, uint16_t type)
{
    size_t low = 0, high = d->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (records__compare(d->edits[middle].key, name, type) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct records__edit *edit_of(const struct records__decision *d, const uint8_t *name,
                                     uint16_t type)
{
    size_t at = edit_at(d, name, type);
    return at < d->count && records__compare(d->edits[at].key, name, type) == 0 ? &d->edits[at]
                                                                                : NULL;
}

static struct records__set *current(const struct work *w, const uint8_t *name, uint16_t type)
{
    const struct records__edit *edit = edit_of(w->d, name, type);
    return edit ? edit->after : records__find(w->ground->table, name, type);
}

/* Visits those at `name`, with `below` also those under it, until one gives false. */
static bool each(const struct work *w, const uint8_t *name, bool below,
                 bool (*visit)(void *arg, struct records__set *set), void *arg)
{
    bool (*belongs)(const uint8_t *, const uint8_t *) = below ? dns_name_under : dns_name_equal;
    const struct records__table *table = w->ground->table;
    for (size_t i = records__seek(table, name, 0); i < records__count(table); i++) {
        struct records__set *set = records__at(table, i);
        if (!belongs(set->is.dns.name, name))
            break;
        if (!edit_of(w->d, set->is.dns.name, set->is.dns.type) && !visit(arg, set))
            return false;
    }
    for (size_t i = edit_at(w->d, name, 0);
         i < w->d->count && belongs(w->d->edits[i].key->is.dns.name, name); i++)
        if (w->d->edits[i].after && !visit(arg, w->d->edits[i].after))
            return false;
    return true;
}

/* The set of key's name and type becomes `after` (a reference, which is taken; or NULL). */
static bool put(struct work *w, struct records__set *key, struct records__set *after)
{
    struct records__decision *d = w->d;
    const struct dns_overlay_set *of = &key->is.dns;
    struct records__edit *edit = edit_of(d, of->name, of->type);
    if (!edit) {
        if (GTM_GROW(d->edits, d->cap, d->count + 1) != GTM_OK) {
            records__set_unref(after);
            return no_memory(w);
        }
        size_t at = edit_at(d, of->name, of->type);
        edit = &d->edits[at];
        memmove(edit + 1, edit, (d->count++ - at) * sizeof(*edit));
        *edit = (struct records__edit){
            .key = records__set_ref(key),
            .before = records__set_ref(records__find(w->ground->table, of->name, of->type))};
    }
    records__set_unref(edit->after);
    edit->after = after;
    edit->step = d->step;
    return true;
}

/* --- the form of a step --- */

static bool well_formed(struct work *w, const struct gtm_records_step *s)
{
    char zone[DNS_NAME_TEXT_MAX], why[400];
    struct gtm_error err = {0};
    bool writes = s->op == GTM_RECORDS_ADD || s->op == GTM_RECORDS_SET;
    if (s->op == GTM_RECORDS_CLEAR)
        return w->change->count == 1 ||
               records__refuse(w->d, GTM_RECORDS_MALFORMED, "clear is a change by itself");
    if (!dns_name_under(s->name, w->ground->apex)) {
        snprintf(why, sizeof(why), "it is not in zone %.200s",
                 dns_name_text(w->ground->apex, zone));
        return refuse(w, GTM_RECORDS_OUTSIDE, s->name, s->type, why);
    }
    if (writes && !s->count)
        return refuse(w, GTM_RECORDS_MALFORMED, s->name, s->type, "it has no data");
    if (s->count && (s->type == DNS_TYPE_ANY || s->op == GTM_RECORDS_IF_ABSENT))
        return refuse(w, GTM_RECORDS_MALFORMED, s->name, s->type, "this step takes no data");
    for (size_t i = 0; i < s->count; i++) {
        int rc = dns_rdata_check(s->type, &s->rdatas[i], &err);
        if (rc != GTM_OK)
            return rc == GTM_ENOMEM ? no_memory(w)
                                    : refuse(w, GTM_RECORDS_MALFORMED, s->name, s->type, err.text);
    }
    return true;
}

/* --- prerequisites; there are no edits yet --- */

static bool is_answered(const struct work *w, const struct records__set *set)
{
    const struct dns_zone *zone = w->ground->zone;
    return set && zone &&
           dns_overlay_clash(zone, set->is.dns.name, set->is.dns.type) == DNS_OVERLAY_FITS;
}

static bool not_answered(void *w, struct records__set *set)
{
    return !is_answered(w, set);
}

static bool is_there(struct work *w, const uint8_t *name, uint16_t type)
{
    if (w->ground->zone && dns_overlay_has(w->ground->zone, name, type))
        return true;
    return type == DNS_TYPE_ANY ? !each(w, name, false, not_answered, w)
                                : is_answered(w, current(w, name, type));
}

/* With the data of all steps that speak of the same set (RFC 2136 3.2.3). */
static bool is_exactly(struct work *w, const struct gtm_records_step *of)
{
    struct dns_rdata all[CONDITIONS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < w->change->count; i++) {
        const struct gtm_records_step *s = &w->change->steps[i];
        if (s->op != GTM_RECORDS_IF_PRESENT || !s->count || s->type != of->type ||
            !dns_name_equal(s->name, of->name))
            continue;
        if (s < of)
            return true; /* it has been asked */
        for (size_t r = 0; r < s->count; r++)
            if (index_of(s->type, all, count, &s->rdatas[r]) == count)
                all[count++] = s->rdatas[r];
    }
    const struct records__set *set = current(w, of->name, of->type);
    if (is_answered(w, set))
        return same_records(&set->is.dns, all, count);
    return w->ground->zone && dns_overlay_is(w->ground->zone, of->name, of->type, all, count);
}

static bool holds(struct work *w, const struct gtm_records_step *s)
{
    bool any = s->type == DNS_TYPE_ANY;
    if (s->op == GTM_RECORDS_IF_ABSENT && is_there(w, s->name, s->type))
        return refuse(w, any ? GTM_RECORDS_HAS_NAME : GTM_RECORDS_HAS_SET, s->name, s->type,
                      "it is there, and the change is only for when it is not");
    if (s->op == GTM_RECORDS_IF_PRESENT && !is_there(w, s->name, s->type))
        return refuse(w, any ? GTM_RECORDS_NO_NAME : GTM_RECORDS_NO_SET, s->name, s->type,
                      "it is not there, and the change is only for when it is");
    if (s->op == GTM_RECORDS_IF_PRESENT && s->count && !is_exactly(w, s))
        return refuse(w, GTM_RECORDS_NO_SET, s->name, s->type,
                      "it has other data than the change expects: read it again");
    return true;
}

/* --- steps --- */

static bool is_own(struct work *w, const struct records__set *set)
{
    char why[400];
    if (!set || w->change->take_over || strcmp(set->is.owner, w->change->owner) == 0)
        return true;
    snprintf(why, sizeof(why),
             "it belongs to %.80s, not to %.80s; that owner can remove it, or an admin: gtmctl "
             "record unset ZONE NAME --take-over",
             set->is.owner, w->change->owner);
    return refuse(w, GTM_RECORDS_OF_OTHER, set->is.dns.name, set->is.dns.type, why);
}

static bool become(struct work *w, const struct gtm_record_set *set)
{
    struct gtm_error err = {0};
    int rc = records__set_check(set, &err);
    if (rc != GTM_OK)
        return refuse(w, rc == GTM_ELIMIT ? GTM_RECORDS_TOO_MUCH : GTM_RECORDS_MALFORMED,
                      set->dns.name, set->dns.type, err.text);
    struct records__set *after = records__set_new(set);
    return after ? put(w, after, after) : no_memory(w);
}

static bool write_set(struct work *w, const struct gtm_records_step *s)
{
    struct dns_rdata all[GTM_RECORDS_SET_RECORDS + 1];
    const struct records__set *now = current(w, s->name, s->type);
    enum dns_overlay_clash clash = dns_overlay_clash(w->ground->zone, s->name, s->type);
    if (clash != DNS_OVERLAY_FITS)
        return refuse_clash(w, s->name, s->type, clash);
    if (!is_own(w, now))
        return false;
    size_t count =
        now && s->op == GTM_RECORDS_ADD && s->type != DNS_TYPE_CNAME ? now->is.dns.count : 0;
    if (count)
        memcpy(all, now->is.dns.rdatas, count * sizeof(*all));
    for (size_t i = 0; i < s->count && count <= GTM_RECORDS_SET_RECORDS; i++)
        if (index_of(s->type, all, count, &s->rdatas[i]) == count)
            all[count++] = s->rdatas[i];
    const struct records__set *was = now ? now : records__find(w->ground->table, s->name, s->type);
    return become(
        w, &(struct gtm_record_set){.dns = {s->name, s->type, (uint16_t)count, s->ttl_s, all},
                                    .owner = w->change->owner,
                                    .note = s->note ? s->note
                                            : was   ? was->is.note
                                                    : "",
                                    .changed_ms = w->ground->now_ms});
}

static bool remove_set(struct work *w, const struct gtm_records_step *s)
{
    struct dns_rdata left[GTM_RECORDS_SET_RECORDS];
    struct records__set *now = current(w, s->name, s->type);
    const struct dns_zone *zone = w->ground->zone;
    if (!now && zone && dns_overlay_has(zone, s->name, s->type))
        return refuse_clash(w, s->name, s->type, dns_overlay_clash(zone, s->name, s->type));
    if (!now || !is_own(w, now))
        return !now;
    struct gtm_record_set set = now->is;
    set.dns.rdatas = left;
    set.dns.count = 0;
    set.changed_ms = w->ground->now_ms;
    for (size_t i = 0; s->count && i < now->is.dns.count; i++)
        if (index_of(s->type, s->rdatas, s->count, &now->is.dns.rdatas[i]) == s->count)
            left[set.dns.count++] = now->is.dns.rdatas[i];
    return set.dns.count ? become(w, &set) : put(w, now, NULL);
}

static bool is_first(void *arg, struct records__set *set)
{
    *(struct records__set **)arg = set;
    return false;
}

static bool remove_name(struct work *w, const uint8_t *name)
{
    struct records__set *set = NULL;
    if (w->ground->zone && dns_overlay_has(w->ground->zone, name, DNS_TYPE_ANY))
        return refuse(w, GTM_RECORDS_OF_FILE, name, DNS_TYPE_ANY,
                      "the zone file or a policy has records of this name, which stay; name the "
                      "types to remove");
    while (!each(w, name, false, is_first, &set))
        if (!is_own(w, set) || !put(w, set, NULL))
            return false;
    return true;
}

static bool clear(struct work *w)
{
    for (size_t i = 0; i < records__count(w->ground->table); i++) {
        struct records__set *set = records__at(w->ground->table, i);
        if ((w->change->take_over || strcmp(set->is.owner, w->change->owner) == 0) &&
            !put(w, set, NULL))
            return false;
    }
    return true;
}

static bool take_step(struct work *w, const struct gtm_records_step *s)
{
    if (s->op == GTM_RECORDS_CLEAR)
        return clear(w);
    if (s->op == GTM_RECORDS_REMOVE)
        return s->type == DNS_TYPE_ANY ? remove_name(w, s->name) : remove_set(w, s);
    if (s->op != GTM_RECORDS_ADD && s->op != GTM_RECORDS_SET)
        return true;
    return w->ground->zone ? write_set(w, s)
                           : records__refuse(w->d, GTM_RECORDS_CLOSED, "the zone takes no records");
}

/* --- the new sets beside the others --- */

struct beside {
    struct work *w;
    const struct dns_overlay_set *set;
    size_t count;
};

static bool stands_beside(void *arg, struct records__set *other)
{
    struct beside *b = arg;
    char label[RECORDS__LABEL_BYTES], why[400];
    uint16_t type = b->set->type, its = other->is.dns.type;
    if (&other->is.dns == b->set)
        return true;
    bool cname = type != DNS_TYPE_NS && (type == DNS_TYPE_CNAME || its == DNS_TYPE_CNAME);
    if (!cname && type != DNS_TYPE_NS && its != DNS_TYPE_NS)
        return ++b->count < TYPES_MAX || refuse(b->w, GTM_RECORDS_TOO_MUCH, b->set->name, type,
                                                "a name has at most 32 types");
    snprintf(why, sizeof(why), "%s, and there is %.120s of %.80s; remove that first",
             cname ? "a CNAME stands alone" : "nothing is answered at or below a delegation",
             records__label(other->is.dns.name, its, label), other->is.owner);
    return refuse(b->w, GTM_RECORDS_CLASH, b->set->name, type, why);
}

static bool leads_nowhere(void *arg, struct records__set *set)
{
    uint16_t type = set->is.dns.type;
    (void)arg;
    return type != DNS_TYPE_A && type != DNS_TYPE_AAAA && type != DNS_TYPE_CNAME &&
           type != DNS_TYPE_NS;
}

/* A name that has any set, or that others end in, is there, and no wildcard answers at or below it
 * any more (RFC 4592 2.2.2): a challenge for a certificate would take its host off the net. */
static bool hides_nothing(struct work *w, const struct dns_overlay_set *set)
{
    char name[DNS_NAME_TEXT_MAX], why[400];
    const struct records__table *table = w->ground->table;
    const uint8_t *host = NULL; /* the highest name that comes with the set */
    for (const uint8_t *at = set->name; dns_overlay_covered(w->ground->zone, at); at += at[0] + 1)
        host = at;
    if (!host || host[1] == '_' || !each(w, host, false, leads_nowhere, NULL))
        return true;
    size_t next = records__seek(table, host, 0);
    if (next < records__count(table) && dns_name_under(records__at(table, next)->is.dns.name, host))
        return true; /* it is there already */
    snprintf(why, sizeof(why),
             "with it, the wildcard that gtm steers would no longer answer for %.120s; give that "
             "name a policy or addresses of its own first",
             dns_name_text(host, name));
    return refuse(w, GTM_RECORDS_STEERED, set->name, set->type, why);
}

static bool fits(struct work *w, const struct dns_overlay_set *set)
{
    struct beside beside = {w, set, 0};
    size_t top = dns_name_len(w->ground->apex);
    if (!each(w, set->name, set->type == DNS_TYPE_NS, stands_beside, &beside))
        return false;
    for (const uint8_t *above = set->name; dns_name_len(above) > top;) {
        above += above[0] + 1;
        struct records__set *cut = current(w, above, DNS_TYPE_NS);
        if (is_answered(w, cut))
            return refuse_clash(w, set->name, set->type, DNS_OVERLAY_DELEGATED);
    }
    return hides_nothing(w, set);
}

static bool differs(const struct records__edit *edit)
{
    if (!edit->before || !edit->after)
        return edit->before != edit->after;
    const struct gtm_record_set *a = &edit->before->is, *b = &edit->after->is;
    return a->dns.ttl_s != b->dns.ttl_s || strcmp(a->owner, b->owner) != 0 ||
           strcmp(a->note, b->note) != 0 || !same_records(&a->dns, b->dns.rdatas, b->dns.count);
}

static void edit_fini(struct records__edit *edit)
{
    records__set_unref(edit->before);
    records__set_unref(edit->after);
    records__set_unref(edit->key);
}

static void drop_the_same(struct records__decision *d)
{
    size_t kept = 0;
    for (size_t i = 0; i < d->count; i++)
        if (differs(&d->edits[i]))
            d->edits[kept++] = d->edits[i];
        else
            edit_fini(&d->edits[i]);
    d->count = kept;
}

static bool within_bounds(struct work *w)
{
    const struct records__table *table = w->ground->table;
    struct records__decision *d = w->d;
    size_t had = table ? table->bytes : 0, bytes = had, sets = records__count(table), written = 0;
    for (size_t i = 0; i < d->count; i++) {
        const struct records__edit *e = &d->edits[i];
        struct gtm_buf removal = {0};
        if (!e->after)
            records__entry_print(&(struct gtm_record_set){.dns = {e->key->is.dns.name,
                                                                  e->key->is.dns.type, 0, 0, NULL}},
                                 &removal);
        written += e->after ? e->after->bytes : removal.len + 1;
        gtm_buf_fini(&removal);
        bytes = bytes + (e->after ? e->after->bytes : 0) - (e->before ? e->before->bytes : 0);
        sets = sets + !e->before - !e->after;
    }
    d->empties = sets == 0;
    if (written > GTM_RECORDS_CHANGE_BYTES && sets)
        return records__refuse(d, GTM_RECORDS_TOO_MUCH,
                               "the change has %zu KiB, and one may have %u: make several of it",
                               written >> 10, GTM_RECORDS_CHANGE_BYTES >> 10);
    if (sets > GTM_RECORDS_SETS_MAX ||
        (bytes > had && bytes + w->ground->other_bytes > GTM_RECORDS_BYTES_MAX))
        return records__refuse(d, GTM_RECORDS_TOO_MUCH,
                               "a zone takes %u sets, and all zones %u MiB of them: remove some, "
                               "or move those that stay into the zone file",
                               GTM_RECORDS_SETS_MAX, GTM_RECORDS_BYTES_MAX >> 20);
    return true;
}

struct signatures {
    const uint8_t *last;
    uint64_t count;
};

/* One for each record, and one for each name that the set before does not end in. */
static bool count_signatures(void *arg, struct records__set *set)
{
    struct signatures *s = arg;
    s->count += set->is.dns.count;
    for (const uint8_t *at = set->is.dns.name; !dns_name_under(s->last, at); at += at[0] + 1)
        s->count++;
    s->last = set->is.dns.name;
    return true;
}

/* Stored, what cannot be signed would hold up every later change, and a node that starts would
 * answer none of the sets. */
static bool can_be_signed(struct work *w)
{
    const struct records__ground *ground = w->ground;
    struct dns_zone_info file;
    bool grows = false;
    for (size_t i = 0; i < w->d->count; i++) {
        const struct records__edit *e = &w->d->edits[i];
        grows |= e->after && (!e->before || e->after->is.dns.count > e->before->is.dns.count);
    }
    if (!grows || ground->signatures_most == UINT64_MAX)
        return true;
    dns_zone_info(ground->zone, &file);
    struct signatures needed = {ground->apex, file.records + file.names};
    (void)each(w, ground->apex, true, count_signatures, &needed);
    return needed.count <= ground->signatures_most ||
           records__refuse(w->d, GTM_RECORDS_TOO_MUCH,
                           "the zone's records and names would need up to %" PRIu64
                           " signatures, and its RSA key makes %" PRIu64
                           ": remove some, or sign the zone with an ECDSA key",
                           needed.count, ground->signatures_most);
}

static bool each_step(struct work *w, bool (*fn)(struct work *, const struct gtm_records_step *))
{
    for (w->d->step = 0; w->d->step < w->change->count; w->d->step++)
        if (!fn(w, &w->change->steps[w->d->step]))
            return false;
    w->d->step = SIZE_MAX;
    return true;
}

void records__decide(const struct records__ground *ground, const struct gtm_records_change *change,
                     struct records__decision *ret)
{
    struct work w = {ground, change, ret};
    size_t conditions = 0;
    *ret = (struct records__decision){.step = SIZE_MAX};
    for (size_t i = 0; i < change->count; i++)
        conditions += change->steps[i].op == GTM_RECORDS_IF_PRESENT ? change->steps[i].count : 0;
    if (conditions > CONDITIONS_MAX) {
        records__refuse(ret, GTM_RECORDS_TOO_MUCH,
                        "prerequisites may name %u records: make several changes", CONDITIONS_MAX);
        return;
    }
    if (!each_step(&w, well_formed) || !each_step(&w, holds) || !each_step(&w, take_step))
        return;
    drop_the_same(ret);
    for (size_t i = 0; i < ret->count; i++) {
        ret->step = ret->edits[i].step;
        if (!ret->edits[i].before && !fits(&w, &ret->edits[i].after->is.dns))
            return;
    }
    ret->step = SIZE_MAX;
    (void)(within_bounds(&w) && can_be_signed(&w));
}

void records__decision_fini(struct records__decision *d)
{
    for (size_t i = 0; i < d->count; i++)
        edit_fini(&d->edits[i]);
    gtm_free(d->edits);
    d->edits = NULL;
    d->count = d->cap = 0;
}

int records__entries(const struct records__decision *d, struct records__list *ret)
{
    int rc = GTM_OK;
    for (size_t i = 0; rc == GTM_OK && !d->empties && i < d->count; i++) {
        const struct records__edit *e = &d->edits[i];
        const struct gtm_record_set removal = {
            .dns = {.name = e->key->is.dns.name, .type = e->key->is.dns.type}};
        rc = records__list_add(ret,
                               e->after ? records__set_ref(e->after) : records__set_new(&removal));
    }
    return rc;
}
