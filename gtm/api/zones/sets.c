/* SPDX-License-Identifier: Apache-2.0
 *
 * /zones/{zone}/sets: the record sets of gtm/zones/records. See deploy/openapi.yaml.
 */
#include "dns/update/rules.h"
#include "dns/wire/rr.h"
#include "dns/zone/zonefile.h"
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/orders.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/schema/schema_zone.h"
#include "gtm/zones/records/records.h"

#include <stdio.h>
#include <string.h>

#define REASON_MAX  1000
#define TTL_S       300  /* of a step that names none */
#define PAGE_MAX    1000 /* sets; they are printed on the control thread */
#define PAGE_BYTES  (1u << 20)
#define RECORDS_MAX 20000 /* of one request */

#define PATTERN_BYTES (DNS_NAME_TEXT_MAX + 2)

struct zone {
    char name[DNS_NAME_TEXT_MAX];
    uint8_t apex[DNS_NAME_MAX];
};

/* False: that was answered. */
static bool read_zone(struct gtm_api_req *req, struct zone *ret)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_error err = {0};
    size_t len = 0;
    snprintf(ret->name, sizeof(ret->name), "%s", gtm_api_path(req, "zone"));
    gtm_zone_name_settle(ret->name);
    bool known = gtm_intent_zone(d->now->intent, ret->name) >= 0 ||
                 gtm_records_overlay(d->records, ret->name);
    if (!d->now->compiled)
        gtm_api_problem(req, 503, "starting", "the zones are being loaded");
    else if (!known || dns_name_parse(ret->name, strlen(ret->name), NULL, ret->apex, &len, &err))
        gtm_api_problem(req, 404, "notfound", "there is no zone %.255s", ret->name);
    else
        return true;
    return false;
}

/* A name that ends in the zone's but has no final dot is taken as it is meant. */
static int parse_name(const struct zone *zone, const char *text, uint8_t out[DNS_NAME_MAX],
                      struct gtm_error *err)
{
    size_t len = 0;
    if (dns_name_parse(text, strlen(text), NULL, out, &len, err) == GTM_OK &&
        dns_name_under(out, zone->apex))
        return GTM_OK;
    return dns_name_parse(text, strlen(text), zone->apex, out, &len, err);
}

static struct gtm_json *set_json(const struct gtm_record_set *set)
{
    char name[DNS_NAME_TEXT_MAX], type[DNS_TYPE_TEXT_MAX];
    struct gtm_json *one = gtm_json_object();
    struct gtm_buf text = {0};
    gtm_json_add_str(one, "name", dns_name_text(set->dns.name, name));
    gtm_json_add_str(one, "type", dns_type_text(set->dns.type, type));
    gtm_json_add_i64(one, "ttl_seconds", set->dns.ttl_s);
    struct gtm_json *data = gtm_json_add_array(one, "data");
    for (size_t i = 0; i < set->dns.count; i++) {
        gtm_buf_clear(&text);
        gtm_records_rdata_text(set->dns.type, &set->dns.rdatas[i], &text);
        if (text.failed)
            gtm_json_append(data, NULL);
        else
            gtm_json_append_str(data, text.data);
    }
    gtm_buf_fini(&text);
    gtm_json_add_str(one, "owner", set->owner);
    gtm_json_add_str(one, "note", set->note);
    gtm_json_add_time(one, "changed", set->changed_ms);
    return one;
}

/* --- listing --- */

struct filter {
    uint8_t name[DNS_NAME_MAX];
    bool by_name, hidden;
    uint16_t type; /* 0 = any */
    const char *owner;
};

static bool read_filter(struct gtm_api_req *req, const struct zone *zone, struct filter *f)
{
    const char *name = gtm_api_query(req, "name"), *type = gtm_api_query(req, "type");
    struct gtm_error err = {0};
    *f = (struct filter){.by_name = name != NULL, .owner = gtm_api_query(req, "owner")};
    if (name && parse_name(zone, name, f->name, &err) != GTM_OK)
        gtm_api_bad_request(req, "name: %s", err.text);
    else if (type && !gtm_records_type_parse(type, &f->type))
        gtm_api_bad_request(req, "type: %.40s is no type of record", type);
    else if (f->owner && !f->owner[0])
        gtm_api_bad_request(req, "owner is empty: name one, or leave it out");
    else
        return gtm_api_query_bool(req, "hidden", &f->hidden);
    return false;
}

void gtm_api_get_sets(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_api_items items;
    struct gtm_api_page page;
    struct filter f;
    struct zone zone;
    if (!gtm_api_page(req, &page) || !read_zone(req, &zone) || !read_filter(req, &zone, &f))
        return;
    page.limit = page.limit && page.limit < PAGE_MAX ? page.limit : PAGE_MAX;
    gtm_api_items_begin(&items, "RecordSetList", gtm_publisher_revision(d->publisher), &page);
    const struct gtm_record_set *set;
    for (size_t i = f.by_name ? gtm_records_seek(d->records, zone.name, f.name, 0) : 0;
         !items.full && (set = gtm_records_at(d->records, zone.name, i)) != NULL; i++) {
        if (f.by_name && !dns_name_equal(set->dns.name, f.name))
            break;
        if ((f.type && set->dns.type != f.type) || (f.owner && strcmp(set->owner, f.owner) != 0) ||
            (f.hidden && !gtm_records_hidden(d->records, zone.name, set)) ||
            !gtm_api_items_want(&items))
            continue;
        struct gtm_json *one = set_json(set);
        const char *hidden = gtm_records_hidden(d->records, zone.name, set);
        if (hidden)
            gtm_json_add_str(one, "hidden", hidden);
        gtm_api_items_add(&items, one);
        if (items.out.len > PAGE_BYTES)
            items.page.limit = items.taken;
    }
    gtm_api_text(req, 200, "application/json", gtm_api_items_end(&items));
}

/* --- changing --- */

struct call {
    struct gtm_api_req *req;
    struct zone zone;
    bool dry_run;
};

/* The steps of a body. Until `settle` their pointers are not set: the buffers move. */
struct steps {
    struct gtm_records_step *each;
    uint8_t (*names)[DNS_NAME_MAX];
    struct gtm_buf rdatas, octets;
    size_t count;
};

static int read_data(const struct gtm_json *data, const struct zone *zone, struct steps *all,
                     struct gtm_records_step *step, struct gtm_error *err)
{
    if (data && (gtm_json_type(data) != GTM_JSON_ARRAY || !gtm_json_first(data)))
        return gtm_error_set(err, GTM_EINVAL, "data is a list of at least one text");
    if (data && step->type == DNS_TYPE_ANY)
        return gtm_error_set(err, GTM_EINVAL, "data needs a type");
    EACH_ITEM(one, data) {
        const char *text = gtm_json_as_str(one);
        size_t before = all->octets.len;
        if (!text || all->rdatas.len / sizeof(struct dns_rdata) == RECORDS_MAX)
            return gtm_error_set(err, GTM_EINVAL, "data is a list of texts, %d in all",
                                 RECORDS_MAX);
        if (gtm_records_rdata_parse(step->type, text, zone->apex, &all->octets, err) != GTM_OK) {
            gtm_error_wrap(err, "'%.100s'", text);
            return err->code;
        }
        gtm_buf_add(&all->rdatas, &(struct dns_rdata){NULL, (uint16_t)(all->octets.len - before)},
                    sizeof(struct dns_rdata));
        step->count++;
    }
    return all->rdatas.failed ? gtm_error_nomem(err) : GTM_OK;
}

static int read_step(const struct gtm_json *json, const struct zone *zone, struct steps *all,
                     struct gtm_error *err)
{
    /* By enum gtm_records_op. */
    static const struct {
        const char *word, *members;
    } ops[] = {{"if_present", "op name type data"},
               {"if_absent", "op name type"},
               {"add", "op name type data ttl_seconds note"},
               {"set", "op name type data ttl_seconds note"},
               {"remove", "op name type data"},
               {"clear", "op"}};
    struct gtm_records_step *step = &all->each[all->count];
    const char *name = gtm_json_str(json, "name", ""), *type = gtm_json_str(json, "type", "");
    int64_t ttl_s =
        gtm_json_get(json, "ttl_seconds") ? gtm_json_i64(json, "ttl_seconds", -1) : TTL_S;
    size_t op = 0, count = sizeof(ops) / sizeof(ops[0]);
    while (op < count && strcmp(ops[op].word, gtm_json_str(json, "op", "")) != 0)
        op++;
    if (op == count)
        return gtm_error_set(err, GTM_EINVAL,
                             "op is set, add, remove, clear, if_present or if_absent");
    EACH_ITEM(m, json)
        if (!gtm_api_list_has(ops[op].members, gtm_json_key(m)))
            return gtm_error_set(err, GTM_EINVAL, "unknown member '%.100s'; %s takes %s",
                                 gtm_json_key(m), ops[op].word, ops[op].members);
    *step = (struct gtm_records_step){.op = (enum gtm_records_op)op,
                                      .type = DNS_TYPE_ANY,
                                      .ttl_s = (uint32_t)ttl_s,
                                      .note = gtm_json_str(json, "note", NULL)};
    if (op == GTM_RECORDS_CLEAR)
        return GTM_OK;
    step->name = all->names[all->count];
    if (!name[0])
        return gtm_error_set(err, GTM_EINVAL, "name is missing; the zone's top is @");
    if (parse_name(zone, name, all->names[all->count], err) != GTM_OK)
        return err->code;
    if (gtm_json_get(json, "type") && !gtm_records_type_parse(type, &step->type))
        return gtm_error_set(err, GTM_EINVAL, "'%.40s' is no type of record", type);
    if (ttl_s < 0 || ttl_s > UINT32_MAX || (gtm_json_get(json, "note") && !step->note))
        return gtm_error_set(err, GTM_EINVAL,
                             "ttl_seconds is a whole number from 0, and note a text");
    return read_data(gtm_json_get(json, "data"), zone, all, step, err);
}

static void settle(struct steps *all)
{
    struct dns_rdata *rdata = (struct dns_rdata *)(void *)all->rdatas.data;
    size_t at = 0;
    for (size_t i = 0; i < all->count; i++) {
        all->each[i].rdatas = rdata;
        for (size_t k = 0; rdata && k < all->each[i].count; k++, rdata++) {
            rdata->data = rdata->len ? (const uint8_t *)all->octets.data + at : NULL;
            at += rdata->len;
        }
    }
}

/* False: that was answered. */
static bool read_steps(struct call *c, const struct gtm_json *list, struct steps *all)
{
    struct gtm_error err = {0};
    size_t count = gtm_json_count(list);
    if (gtm_json_type(list) != GTM_JSON_ARRAY || count > GTM_RECORDS_STEPS_MAX)
        return gtm_api_bad_request(c->req, "changes is a list of 1 to %u steps",
                                   GTM_RECORDS_STEPS_MAX);
    all->each = gtm_calloc(count, sizeof(*all->each));
    all->names = gtm_calloc(count, sizeof(*all->names));
    int rc = all->each && all->names ? GTM_OK : GTM_ENOMEM;
    for (const struct gtm_json *one = gtm_json_first(list); one && !rc; one = gtm_json_next(one)) {
        rc = read_step(one, &c->zone, all, &err);
        all->count += rc == GTM_OK;
    }
    if (rc == GTM_ENOMEM)
        gtm_api_json(c->req, 200, NULL);
    else if (rc != GTM_OK)
        gtm_api_bad_request(c->req, "changes[%zu]: %s", all->count, err.text);
    else
        settle(all);
    return rc == GTM_OK;
}

static void refuse(struct gtm_api_req *req, const struct gtm_records_result *result)
{
    enum gtm_records_end end = result->end;
    int status = 409;
    const char *code = end >= GTM_RECORDS_STEERED ? "blocked" : "conflict";
    if (end == GTM_RECORDS_LATE || end == GTM_RECORDS_UNAVAILABLE) {
        status = end == GTM_RECORDS_LATE ? 504 : 503;
        code = end == GTM_RECORDS_LATE ? "timeout" : "unavailable";
    } else if (end == GTM_RECORDS_MALFORMED || end == GTM_RECORDS_OUTSIDE) {
        status = 400;
        code = "badrequest";
    } else if (end == GTM_RECORDS_NO_ZONE) {
        status = 404;
        code = "notfound";
    }
    struct gtm_json *more = gtm_json_object();
    gtm_json_add_str(more, "refusal", gtm_records_end_word(end));
    if (result->step != SIZE_MAX)
        gtm_json_add_i64(more, "step", (int64_t)result->step);
    gtm_api_problem_with(req, status, code, result->err->text, more);
}

static void add_side(struct gtm_json *diff, const char *key, const struct gtm_record_set *set)
{
    if (set)
        gtm_json_add(diff, key, set_json(set));
    else
        gtm_json_add_null(diff, key);
}

static void on_done(void *arg, const struct gtm_records_result *result)
{
    struct call *c = arg;
    if (result->end != GTM_RECORDS_DONE) {
        refuse(c->req, result);
        gtm_free(c);
        return;
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "zone", c->zone.name);
    gtm_json_add_i64(item, "serial", result->serial);
    gtm_json_add_bool(item, "dry_run", c->dry_run);
    gtm_json_add_i64(item, "changed", (int64_t)result->diffs_count);
    struct gtm_json *list = gtm_json_add_array(item, "changes");
    for (size_t i = 0; i < result->diffs_count && i < PAGE_MAX; i++) {
        struct gtm_json *diff = gtm_json_append_object(list);
        add_side(diff, "before", result->diffs[i].before);
        add_side(diff, "after", result->diffs[i].after);
    }
    gtm_api_item(c->req, 200, "RecordChange", item);
    gtm_free(c);
}

/* Whose the sets are, and why. False: that was answered. */
static bool read_who(struct gtm_api_req *req, const struct gtm_json *body,
                     struct gtm_records_change *change)
{
    if (!gtm_api_has_type(req, body, "owner", GTM_JSON_STRING) ||
        !gtm_api_has_type(req, body, "reason", GTM_JSON_STRING) ||
        !gtm_api_has_type(req, body, "take_over", GTM_JSON_BOOL))
        return false;
    change->owner = gtm_json_str(body, "owner", change->who);
    change->why = gtm_json_str(body, "reason", NULL);
    change->take_over = gtm_json_bool(body, "take_over", false);
    change->role = gtm_api_role_word(gtm_api_role(req));
    if (!change->owner[0] || (change->why && strlen(change->why) > REASON_MAX))
        gtm_api_bad_request(req, "owner is not empty, and reason has at most %d bytes", REASON_MAX);
    else if ((change->take_over || strcmp(change->owner, change->who) != 0) &&
             gtm_api_role(req) < GTM_API_ADMIN)
        gtm_api_problem(req, 403, "denied",
                        "only an admin may name another owner than %s, or take sets over",
                        change->who);
    else
        return true;
    return false;
}

/* What a rule's `names` must have to allow the name. No rule can spell one like _owner.*.apps or
 * 7.0/25: then it is all below the nearest name above that can be spelled. */
static const char *pattern_for(const uint8_t *name, const uint8_t *apex, char out[PATTERN_BYTES])
{
    char text[DNS_NAME_TEXT_MAX];
    size_t top_len = apex[0] ? strlen(dns_name_text(apex, text)) : 0;
    for (const uint8_t *at = name; !dns_name_equal(at, apex); at += at[0] + 1) {
        size_t len = strlen(dns_name_text(at, text)) - top_len - 1;
        snprintf(out, PATTERN_BYTES, "%s%.*s", at == name ? "" : "*.", (int)len, text);
        if (gtm_form_owners.parse(out, NULL, &(struct gtm_error){0}) == GTM_OK)
            return out;
    }
    return dns_name_equal(name, apex) ? "@" : "*";
}

static void refuse_no_rule(struct call *c, const struct gtm_records_change *change, size_t at)
{
    const struct gtm_records_step *step = &change->steps[at];
    char name[DNS_NAME_TEXT_MAX], pattern[PATTERN_BYTES], type[DNS_TYPE_TEXT_MAX];
    char text[2 * DNS_NAME_TEXT_MAX + 512];
    const char *word = dns_type_text(step->type, type);
    char quote = strchr(change->who, '\'') ? '"' : '\''; /* an email address may have one */
    snprintf(text, sizeof(text),
             "%s %s: no rule lets operator %s write it; an admin can add to the zone's updates: "
             "- {operator: %c%s%c, names: '%s', types: %s}",
             dns_name_text(step->name, name), word, change->who, quote, change->who, quote,
             pattern_for(step->name, c->zone.apex, pattern), word);
    struct gtm_json *more = gtm_json_object();
    gtm_json_add_str(more, "refusal", gtm_records_end_word(GTM_RECORDS_NO_RULE));
    gtm_json_add_i64(more, "step", (int64_t)at);
    gtm_api_problem_with(c->req, 403, "denied", text, more);
}

/* Who writes records can prove the domain to a CA, so below an admin it takes the zone's consent.
 * Removing needs none: it reaches only the caller's own sets. False: that was answered. */
static bool zone_consents(struct call *c, const struct gtm_records_change *change)
{
    const struct gtm_api_parts *d = gtm_api_parts(c->req);
    int z = gtm_intent_zone(d->now->intent, c->zone.name);
    struct gtm_error err = {0};
    for (size_t i = 0; gtm_api_role(c->req) < GTM_API_ADMIN && i < change->count; i++) {
        const struct gtm_records_step *s = &change->steps[i];
        if ((s->op != GTM_RECORDS_ADD && s->op != GTM_RECORDS_SET) ||
            !dns_name_under(s->name, c->zone.apex)) /* refused for everybody */
            continue;
        unsigned labels = dns_name_labels(s->name) - dns_name_labels(c->zone.apex);
        if (z >= 0 && dns_update_operator_may(&d->now->intent->zones[z], change->who, s->name,
                                              labels, s->type))
            continue;
        int rc = gtm_records_takes(d->records, c->zone.name, &err);
        enum gtm_records_end end = rc == GTM_OK          ? GTM_RECORDS_NO_RULE
                                   : rc == GTM_ENOTFOUND ? GTM_RECORDS_NO_ZONE
                                                         : GTM_RECORDS_CLOSED;
        if (!change->dry_run)
            gtm_records_note_refusal(d->records, end);
        if (rc == GTM_OK)
            refuse_no_rule(c, change, i);
        else /* no rule would help */
            refuse(c->req, &(struct gtm_records_result){.end = end, .err = &err, .step = SIZE_MAX});
        return false;
    }
    return true;
}

void gtm_api_post_sets(struct gtm_api_req *req)
{
    char who[GTM_API_OWNER_MAX];
    struct gtm_records_change change = {.who = who};
    struct gtm_json *body = NULL;
    struct steps steps = {0};
    bool allowed = false;
    struct call *c = gtm_api_alloc(req, sizeof(*c));
    if (!c)
        return;
    c->req = req;
    gtm_api_owner(req, who);
    if (gtm_api_query_dry_run(req, &c->dry_run) &&
        (body = gtm_api_body_object(req, "changes owner take_over reason")) != NULL &&
        read_zone(req, &c->zone) && read_who(req, body, &change) &&
        read_steps(c, gtm_json_get(body, "changes"), &steps)) {
        change.zone = c->zone.name;
        change.dry_run = c->dry_run;
        change.steps = steps.each;
        change.count = steps.count;
        allowed = zone_consents(c, &change);
    }
    if (allowed) {
        if (!c->dry_run)
            gtm_api_in_doubt(req);
        gtm_records_change(gtm_api_parts(req)->records, &change, on_done, c);
    } else {
        gtm_free(c);
    }
    gtm_free(steps.each);
    gtm_free(steps.names);
    gtm_buf_fini(&steps.rdatas);
    gtm_buf_fini(&steps.octets);
    gtm_json_free(body);
}
