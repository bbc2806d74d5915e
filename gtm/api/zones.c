/* SPDX-License-Identifier: Apache-2.0
 *
 * /zones: what is served, with the records as text (rdata by ldns). See deploy/openapi.yaml.
 */
#include "dns/update/rules.h"
#include "dns/wire/name.h"
#include "dns/wire/rr.h"
#include "dns/zone/zone.h"
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/zones/records.h"
#include "gtm/base/assert.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_zone.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/signer/signer.h"
#include "gtm/zones/migration/migration.h"
#include "gtm/zones/records/records.h"

#include <ldns/ldns.h>
#include <string.h>

#define INLINE_NAMES   300
#define LIMIT_FALLBACK 100
#define LIMIT_MAX      10000

/* --- zones --- */

static void add_name(struct gtm_json *list, const struct gtm_intent *intent,
                     const struct gtm_dynamic_name *name)
{
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "name", name->name);
    struct gtm_json *types = gtm_json_add_array(one, "types");
    for (size_t t = 0; t < name->types_count; t++) {
        char word[24];
        gtm_api_type_word(name->types[t], word);
        gtm_json_append_str(types, word);
    }
    gtm_json_add_str(one, "policy", name->has_policy ? intent->policies[name->policy].name : NULL);
    gtm_json_add_str(one, "group", name->has_group ? intent->groups[name->group].name : NULL);
    gtm_json_add_num_if(one, "ttl_seconds", name->has_ttl, name->ttl_s);
}

/* What is known of a zone's copy and signatures when it was asked for; error is the job's. */
struct copy {
    size_t sets;    /* written beside the file */
    bool may_write; /* who asks may, some or all */
    bool secondary;
    struct gtm_secondary_status status;
    char *error;
    bool is_signed;
    struct gtm_signer_serves serves;
    uint32_t serial_add;
};

static void add_copy(struct gtm_json *one, const struct copy *copy, bool nothing)
{
    const struct gtm_secondary_status *s = &copy->status;
    gtm_json_add_str(one, "role", copy->secondary ? "secondary" : "primary");
    gtm_json_add_str(one, "state",
                     nothing            ? "waiting"
                     : !copy->secondary ? "serving"
                     : !s->loaded       ? "waiting"
                     : s->expired       ? "expired"
                                        : "serving");
    if (!copy->secondary)
        return;
    gtm_json_add_bool(one, "transferring", s->transferring);
    gtm_json_add_time(one, "refreshed", s->refreshed_ms);
    gtm_json_add_time(one, "next_refresh", s->next_ms);
    gtm_json_add_time(one, "expires", s->expires_ms);
    gtm_json_add_i64(one, "transfers", (int64_t)s->transfers);
    gtm_json_add_i64(one, "failures", (int64_t)s->failures);
    gtm_json_add_str(one, "last_error", copy->error);
}

static void add_dnssec(struct gtm_json *one, const struct gtm_zone_conf *conf,
                       const struct copy *copy)
{
    if (!copy->is_signed && !conf->dnssec.sign)
        return;
    gtm_json_add_str(one, "dnssec",
                     !copy->is_signed     ? "unsigned"
                     : copy->serves.whole ? "signed"
                                          : "incomplete");
    gtm_json_add_i64(one, "signatures", (int64_t)copy->serves.signatures);
    gtm_json_add_time(one, "signatures_end", copy->serves.first_end_s * 1000);
}

static struct gtm_json *zone_json(const struct gtm_intent *intent,
                                  const struct gtm_compiled *compiled, size_t index,
                                  const struct copy *copy, bool with_names)
{
    const struct gtm_zone_conf *conf = &intent->zones[index];
    struct dns_zone *zone = compiled ? gtm_compiled_zone(compiled, index) : NULL;
    struct dns_zone_info info = {0};
    if (zone)
        dns_zone_info(zone, &info);
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "name", conf->name);
    gtm_json_add_str(one, "file", conf->file);
    gtm_json_add_i64(one, "serial", (uint32_t)(info.serial + copy->serial_add));
    gtm_json_add_i64(one, "names", (int64_t)info.names);
    gtm_json_add_i64(one, "records", (int64_t)info.records);
    gtm_json_add_i64(one, "dynamics", (int64_t)info.dynamics);
    gtm_json_add_i64(one, "bytes", (int64_t)info.bytes);
    gtm_json_add_i64(one, "sets", (int64_t)copy->sets);
    gtm_json_add_bool(one, "takes_sets", compiled && gtm_compiled_takes_overlay(compiled, index));
    gtm_json_add_bool(one, "may_write", copy->may_write);
    add_copy(one, copy, compiled && gtm_compiled_placeholder(compiled, index));
    add_dnssec(one, conf, copy);
    if (with_names) {
        struct gtm_json *names = gtm_json_add_array(one, "dynamic_names");
        for (size_t n = 0; n < conf->names_count; n++)
            add_name(names, intent, &conf->names[n]);
    }
    return one;
}

struct zones_job {
    struct gtm_intent *intent;
    struct gtm_compiled *compiled;
    uint64_t revision;
    int zone; /* -1 = all, or the page */
    struct gtm_api_page page;
    struct copy *copies; /* by zone */
    /* records */
    bool by_name;
    uint8_t name[DNS_NAME_MAX];
    uint64_t after, limit;
    bool sorted;
    char search[GTM_API_SEARCH_MAX + 1];
    uint16_t type;
};

static void zones_fini(void *arg)
{
    struct zones_job *job = arg;
    for (size_t z = 0; job->copies && z < job->intent->zones_count; z++)
        gtm_free(job->copies[z].error);
    gtm_free(job->copies);
    gtm_intent_unref(job->intent);
    gtm_compiled_unref(job->compiled);
    gtm_free(job);
}

static struct zones_job *zones_job(struct gtm_api_req *req, int zone)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct zones_job *job = gtm_api_alloc(req, sizeof(*job));
    if (!job)
        return NULL;
    job->intent = gtm_intent_ref(d->now->intent);
    job->compiled = d->now->compiled ? gtm_compiled_ref(d->now->compiled) : NULL;
    gtm_invariant(!job->compiled || gtm_compiled_intent(job->compiled) == job->intent,
                  "the zones served are those of the intent in force");
    job->revision = gtm_publisher_revision(d->publisher);
    job->zone = zone;
    enum gtm_api_role role = gtm_api_role(req);
    char who[GTM_API_OWNER_MAX] = "";
    if (role == GTM_API_OPERATOR)
        gtm_api_owner(req, who);
    job->copies = gtm_calloc(job->intent->zones_count + 1, sizeof(*job->copies));
    for (size_t z = 0; job->copies && z < job->intent->zones_count; z++) {
        struct copy *copy = &job->copies[z];
        copy->secondary = gtm_secondary_status(d->secondary, z, &copy->status);
        const char *error = copy->status.error ? copy->status.error : copy->status.lag;
        copy->error = copy->secondary && error ? gtm_strdup(error) : NULL;
        copy->is_signed = gtm_publisher_signed_of(d->publisher, z) &&
                          gtm_signer_serves(d->signer, job->intent->zones[z].name, &copy->serves);
        copy->serial_add = gtm_publisher_serial_add(d->publisher, z);
        copy->sets = gtm_records_count(d->records, job->intent->zones[z].name);
        copy->may_write =
            role >= GTM_API_ADMIN ||
            (role == GTM_API_OPERATOR && dns_update_has_operator(&job->intent->zones[z], who));
    }
    if (!job->copies) {
        zones_fini(job);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return NULL;
    }
    return job;
}

static char *zones_build(void *arg)
{
    struct zones_job *job = arg;
    if (job->zone >= 0)
        return gtm_json_take(
            gtm_api_item_root("Zone", job->revision,
                              zone_json(job->intent, job->compiled, (size_t)job->zone,
                                        &job->copies[job->zone], true)));
    struct gtm_api_items items;
    gtm_api_items_begin(&items, "ZoneList", job->revision, &job->page);
    for (size_t z = 0; z < job->intent->zones_count; z++)
        if (gtm_api_items_want(&items))
            gtm_api_items_add(&items,
                              zone_json(job->intent, job->compiled, z, &job->copies[z], false));
    return gtm_api_items_end(&items);
}

/* The zone of the path, with or without a final dot; -1: 404 was answered. */
static int find_zone(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "zone");
    char settled[DNS_NAME_TEXT_MAX];
    size_t n = strlen(name);
    int zone = -1;
    if (n < sizeof(settled)) {
        memcpy(settled, name, n + 1);
        gtm_zone_name_settle(settled);
        zone = gtm_intent_zone(gtm_api_parts(req)->now->intent, settled);
    }
    if (zone < 0)
        gtm_api_problem(req, 404, "notfound", "there is no zone '%.100s'", name);
    return zone;
}

void gtm_api_get_zones(struct gtm_api_req *req)
{
    struct gtm_api_page page;
    bool big = gtm_api_parts(req)->now->intent->zones_count > INLINE_NAMES;
    if (!gtm_api_page(req, &page) || (big && !gtm_api_large(req)))
        return;
    struct zones_job *job = zones_job(req, -1);
    if (!job)
        return;
    job->page = page;
    gtm_api_build(req, big, zones_build, zones_fini, job);
}

void gtm_api_get_zone(struct gtm_api_req *req)
{
    int zone = find_zone(req);
    if (zone < 0)
        return;
    bool big = gtm_api_parts(req)->now->intent->zones[zone].names_count > INLINE_NAMES;
    struct zones_job *job = !big || gtm_api_large(req) ? zones_job(req, zone) : NULL;
    if (job)
        gtm_api_build(req, big, zones_build, zones_fini, job);
}

/* --- transfers now --- */

static void answer_asked(struct gtm_api_req *req, size_t zone, const char *kind, int64_t asked)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "zone", gtm_api_parts(req)->now->intent->zones[zone].name);
    gtm_json_add_i64(item, "asked", asked);
    gtm_api_item(req, 202, kind, item);
}

void gtm_api_post_zone_refresh(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    bool dry_run = false, force = false;
    int zone = find_zone(req);
    if (zone < 0 || !gtm_api_query_dry_run(req, &dry_run) ||
        !gtm_api_query_bool(req, "force", &force) || !gtm_api_if_match(req))
        return;
    const struct gtm_zone_conf *conf = &d->now->intent->zones[zone];
    if (conf->primaries_count == 0 ||
        (!dry_run && !gtm_secondary_refresh(d->secondary, (size_t)zone, force)))
        gtm_api_problem(req, 409, "conflict",
                        "zone '%s' has no primaries: it comes from its file (gtmctl reload)",
                        conf->name);
    else
        answer_asked(req, (size_t)zone, "ZoneRefresh", (int64_t)conf->primaries_count);
}

void gtm_api_post_zone_notify(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    bool dry_run = false;
    int zone = find_zone(req);
    if (zone < 0 || !gtm_api_query_dry_run(req, &dry_run) || !gtm_api_if_match(req))
        return;
    const struct gtm_zone_conf *conf = &d->now->intent->zones[zone];
    if (conf->secondaries_count == 0)
        gtm_api_problem(req, 409, "conflict", "zone '%s' has no secondaries to notify", conf->name);
    else if (!d->now->compiled || gtm_compiled_placeholder(d->now->compiled, (size_t)zone))
        gtm_api_problem(req, 409, "conflict", "the copy of zone '%s' has not come yet", conf->name);
    else if (!dry_run && !gtm_notifier_tell(d->notifier, (size_t)zone))
        gtm_api_problem(req, 503, "busy", "its secondaries cannot be notified just now");
    else
        answer_asked(req, (size_t)zone, "ZoneNotify", (int64_t)conf->secondaries_count);
}

/* --- moves --- */

static void answer_move(void *ctx, struct gtm_json *move, const struct gtm_error *err)
{
    struct gtm_api_req *req = ctx;
    if (move)
        gtm_api_item(req, 200, "ZoneMove", move);
    else if (err->code == GTM_EINVAL)
        gtm_api_bad_request(req, "%s", err->text);
    else if (err->code == GTM_ELIMIT || err->code == GTM_ENOMEM)
        gtm_api_problem(req, 503, "busy", "%s", err->text);
    else
        gtm_api_problem(req, 409, "conflict", "%s", err->text);
}

void gtm_api_get_zone_move(struct gtm_api_req *req)
{
    struct gtm_migration *migration = GTM_MODULE(gtm_api_parts(req), migration);
    const char *from = gtm_api_query(req, "from"), *to = gtm_api_query(req, "to");
    struct gtm_error err = {0};
    int zone = find_zone(req);
    if (zone < 0)
        return;
    if (from && to)
        gtm_api_bad_request(req, "a zone moves either from servers, or to them");
    else if (!migration)
        gtm_api_problem(req, 503, "busy", "gtmd starts or stops");
    else if (gtm_migration_look(migration, (size_t)zone, to != NULL, to ? to : from, answer_move,
                                req, &err))
        answer_move(req, NULL, &err);
}

/* --- records --- */

struct walk {
    const struct zones_job *job;
    struct gtm_json *items;
    struct gtm_map *names; /* dynamic ones by lower-case text; made when first needed */
    uint64_t at, taken;    /* entries seen, put into items */
    bool more;
    uint8_t apex[DNS_NAME_MAX];
};

static void index_names(struct walk *w)
{
    const struct gtm_zone_conf *conf = &w->job->intent->zones[w->job->zone];
    w->names = gtm_map_new();
    for (size_t n = 0; w->names && n < conf->names_count; n++) {
        uint8_t wire[DNS_NAME_MAX];
        char text[DNS_NAME_TEXT_MAX];
        size_t len = 0;
        const struct gtm_dynamic_name *name = &conf->names[n];
        if (dns_name_parse(name->name, strlen(name->name), w->apex, wire, &len, NULL))
            continue;
        dns_name_lower(wire, wire);
        if (gtm_map_put(w->names, dns_name_text(wire, text), (void *)name, NULL))
            return; /* out of memory: shown without its policy */
    }
}

static int add_record(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                      const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    struct walk *w = ctx;
    char name[DNS_NAME_TEXT_MAX], word[24];
    struct gtm_json *one = gtm_json_append_object(w->items);
    gtm_json_add_str(one, "name", dns_name_text(owner, name));
    gtm_api_type_word(type, word);
    gtm_json_add_str(one, "type", word);
    if (slot < 0) {
        char *text = gtm_api_rdata_text(type, rdata, rdlen);
        gtm_json_add_i64(one, "ttl_seconds", ttl);
        gtm_json_add_str(one, "data", text);
        gtm_json_add_null(one, "policy");
        gtm_free(text);
        return 0;
    }
    if (!w->names)
        index_names(w);
    const struct gtm_dynamic_name *dynamic = w->names ? gtm_map_get(w->names, name) : NULL;
    const struct gtm_policy *policy =
        dynamic && dynamic->has_policy ? &w->job->intent->policies[dynamic->policy] : NULL;
    unsigned ttl_s = policy ? policy->ttl_s : 0;
    gtm_json_add_i64(one, "ttl_seconds", dynamic && dynamic->has_ttl ? dynamic->ttl_s : ttl_s);
    gtm_json_add_null(one, "data");
    gtm_json_add_str(one, "policy", policy ? policy->name : NULL);
    return 0;
}

static int on_record(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                     const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    struct walk *w = ctx;
    uint64_t at = w->at++;
    if (at < w->job->after || (w->job->by_name && !dns_name_equal(owner, w->job->name)))
        return 0;
    if (w->taken == w->job->limit) {
        w->at = at; /* the next page begins with this one */
        w->more = true;
        return 1;
    }
    w->taken++;
    return add_record(w, owner, type, ttl, rdata, rdlen, slot);
}

static int walk_sorted(const struct dns_zone *zone, struct walk *w, uint64_t *ret_total)
{
    const struct zones_job *job = w->job;
    const struct gtm_api_record_query query = {.name = job->by_name ? job->name : NULL,
                                               .search = job->search[0] ? job->search : NULL,
                                               .type = job->type,
                                               .after = job->after,
                                               .limit = job->limit};
    int rc = gtm_api_records_sorted(zone, &query, add_record, w, ret_total);
    w->at = job->after + job->limit;
    w->more = w->at < *ret_total;
    return rc;
}

static char *records_build(void *arg)
{
    struct zones_job *job = arg;
    struct dns_zone *zone = gtm_compiled_zone(job->compiled, (size_t)job->zone);
    struct dns_zone_info info;
    dns_zone_info(zone, &info);
    struct walk w = {.job = job, .items = gtm_json_array()};
    dns_name_lower(info.apex, w.apex);
    uint64_t total = 0;
    int rc = job->sorted ? walk_sorted(zone, &w, &total) : dns_zone_walk(zone, on_record, &w);
    gtm_map_free(w.names, NULL);
    if (rc == GTM_ENOMEM) {
        gtm_json_free(w.items);
        return NULL;
    }
    struct gtm_json *root = gtm_api_list_root("RecordList", job->revision, w.items);
    if (job->sorted)
        gtm_json_add_i64(root, "total", (int64_t)total);
    gtm_json_add_num_if(root, "next", w.more, (double)w.at);
    return gtm_json_take(root);
}

/* The name filter: false: it is none, and 400 was answered. */
static bool read_name(struct gtm_api_req *req, struct zones_job *job)
{
    const char *text = gtm_api_query(req, "name");
    if (!text)
        return true;
    struct dns_zone_info info;
    dns_zone_info(gtm_compiled_zone(job->compiled, (size_t)job->zone), &info);
    struct gtm_error err = {0};
    size_t len = 0;
    job->by_name = true;
    if (!dns_name_parse(text, strlen(text), info.apex, job->name, &len, &err))
        return true;
    return gtm_api_bad_request(req, "name: %s", err.text);
}

/* Reads order, search and type. False: one of them is wrong, and 400 was answered. */
static bool read_filters(struct gtm_api_req *req, struct zones_job *job)
{
    const char *order = gtm_api_query(req, "order"), *search = gtm_api_query(req, "search");
    const char *type = gtm_api_query(req, "type"), *wrong = NULL;
    job->sorted = order || search || type;
    job->type = type ? (uint16_t)ldns_get_rr_type_by_name(type) : 0;
    if (order && strcmp(order, "name") != 0)
        wrong = "order can only be 'name'";
    else if (type && !job->type)
        wrong = "type must be a record type, such as A, MX or TYPE65280";
    else if (search && (!search[0] || strlen(search) > GTM_API_SEARCH_MAX))
        wrong = "search must have 1 to 255 characters";
    else if (search)
        memcpy(job->search, search, strlen(search) + 1);
    return !wrong || gtm_api_bad_request(req, "%s", wrong);
}

void gtm_api_get_records(struct gtm_api_req *req)
{
    uint64_t limit = 0, after = 0;
    if (!gtm_api_query_u64(req, "limit", LIMIT_FALLBACK, 1, LIMIT_MAX, &limit) ||
        !gtm_api_query_u64(req, "after", 0, 0, INT64_MAX, &after))
        return;
    const struct gtm_api_parts *d = gtm_api_parts(req);
    int zone = find_zone(req);
    struct dns_zone_info info = {0};
    if (zone >= 0 && d->now->compiled)
        dns_zone_info(gtm_compiled_zone(d->now->compiled, (size_t)zone), &info);
    bool big = info.records + info.dynamics > INLINE_NAMES;
    if (zone < 0 || (big && !gtm_api_large(req)))
        return;
    struct zones_job *job = zones_job(req, zone);
    if (!job)
        return;
    job->limit = limit;
    job->after = after;
    if (!job->compiled) {
        gtm_api_problem(req, 503, "starting", "the zones are being loaded");
        zones_fini(job);
        return;
    }
    if (!read_name(req, job) || !read_filters(req, job)) {
        zones_fini(job);
        return;
    }
    gtm_api_build(req, big, records_build, zones_fini, job);
}
