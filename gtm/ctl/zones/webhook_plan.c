/* SPDX-License-Identifier: Apache-2.0
 *
 * The documents of external-dns. A set's note keeps the endpoint's labels, and tells it from what
 * the same user has written by hand. See webhook.h.
 */
#include "gtm/ctl/zones/webhook.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/ctl/reply.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NOTE_KEY   "external-dns"
#define OWNED      "ownedRecord" /* the label of an ownership record: whose it is */
#define KEY_BYTES  (DNS_NAME_TEXT_MAX + 16)
#define NAME_BYTES (512u << 10) /* of one name's steps; gtmd takes a body of twice that */

static void free_json(void *json)
{
    gtm_json_free(json);
}

static char *print(struct gtm_json *json, int rc, struct gtm_error *err)
{
    char *text = rc == GTM_OK ? gtm_json_print(json, false) : NULL;

    if (text == NULL && rc == GTM_OK)
        gtm_error_nomem(err);
    gtm_json_free(json);
    return text;
}

static const char *key_of(const char *name, const char *type, char out[KEY_BYTES])
{
    snprintf(out, KEY_BYTES, "%s %.12s", name, type);
    return out;
}

/* --- what gtmd has --- */

int ctl_held_init(struct ctl_held *held)
{
    *held = (struct ctl_held){gtm_map_new(), gtm_map_new()};
    return held->zones != NULL && held->sets != NULL ? GTM_OK : GTM_ENOMEM;
}

void ctl_held_fini(struct ctl_held *held)
{
    gtm_map_free(held->zones, free_json);
    gtm_map_free(held->sets, free_json);
}

/* Takes json. */
static int keep(struct gtm_map *map, const char *key, struct gtm_json *json)
{
    void *old = NULL;
    int rc = json != NULL ? gtm_map_put(map, key, json, &old) : GTM_ENOMEM;

    gtm_json_free(rc == GTM_OK ? old : json);
    return rc;
}

/* The longest that the name ends in, or NULL. */
static const char *zone_of(const struct ctl_held *held, const char *name)
{
    while (name != NULL && gtm_map_get(held->zones, name) == NULL) {
        name = strchr(name, '.');
        name = name != NULL ? name + 1 : NULL;
    }
    return name != NULL ? gtm_json_str(gtm_map_get(held->zones, name), "name", NULL) : NULL;
}

int ctl_held_add_zone(struct ctl_held *held, const struct gtm_json *zone)
{
    return keep(held->zones, ctl_text(zone, "name"), gtm_json_copy(zone));
}

int ctl_held_add_set(struct ctl_held *held, const char *zone, const struct gtm_json *set)
{
    char name[DNS_NAME_TEXT_MAX], key[KEY_BYTES];
    const char *note = ctl_text(set, "note"), *its = NULL;
    struct gtm_json *labels = NULL;
    struct gtm_error err = {0};

    if (ctl_endpoint_name(ctl_text(set, "name"), name, &err) == GTM_OK)
        its = zone_of(held, name);
    if (its == NULL || strcmp(its, zone) != 0)
        return GTM_OK;
    if (gtm_json_parse_member(note, strlen(note), NOTE_KEY, &labels) == GTM_ENOMEM)
        return GTM_ENOMEM;
    struct gtm_json *copy = gtm_json_copy(set);
    bool noted = labels != NULL;
    if (noted)
        gtm_json_add(copy, "labels", labels);
    if (noted && gtm_json_get(copy, "labels") == NULL) {
        gtm_json_free(copy);
        return GTM_ENOMEM;
    }
    return keep(held->sets, key_of(name, ctl_text(set, "type"), key), copy);
}

/* --- what is read --- */

static bool is_within(size_t count, unsigned most, const char *what, struct gtm_error *err)
{
    if (count > most)
        gtm_error_set(err, GTM_ELIMIT,
                      "the request has more than %u %s; split the names among several external-dns "
                      "instances with --domain-filter",
                      most, what);
    return count <= most;
}

/* Without building them. An empty list or object counts twice. */
static size_t count_values(const char *body, size_t len)
{
    size_t count = 1;
    bool quoted = false;

    for (size_t i = 0; i < len; i++) {
        if (body[i] == '\\')
            i++;
        else if (body[i] == '"')
            quoted = !quoted;
        else if (!quoted && (body[i] == ',' || body[i] == '[' || body[i] == '{'))
            count++;
    }
    return count;
}

static void count_list(const struct gtm_json *list, size_t *endpoints, size_t *targets)
{
    EACH_ITEM(one, list) {
        (*endpoints)++;
        *targets += gtm_json_count(gtm_json_get(one, "targets"));
    }
}

/* root is a list of endpoints, or an object of such lists. */
static bool lists_are_within(const struct gtm_json *root, struct gtm_error *err)
{
    size_t endpoints = 0, targets = 0;

    if (gtm_json_type(root) == GTM_JSON_ARRAY)
        count_list(root, &endpoints, &targets);
    else
        EACH_ITEM(m, root)
            count_list(m, &endpoints, &targets);
    return is_within(endpoints, CTL_WEBHOOK_ENDPOINTS_MAX, "endpoints", err) &&
           is_within(targets, CTL_WEBHOOK_ALL_TARGETS_MAX, "targets", err);
}

/* Our JSON has no NUL, and one resource with one must not make the whole body unreadable. It
 * becomes what external-dns sends for bytes that are not UTF-8, and is refused with those. */
struct gtm_json *ctl_webhook_parse(char *body, size_t len, struct gtm_error *err)
{
    static const char nul[] = {'u', '0', '0', '0', '0'}, replaced[] = {'u', 'f', 'f', 'f', 'd'};

    if (!is_within(count_values(body, len), CTL_WEBHOOK_VALUES_MAX, "JSON values", err))
        return NULL;
    for (size_t i = 0; i + sizeof(nul) < len; i++)
        if (body[i] == '\\' && memcmp(&body[++i], nul, sizeof(nul)) == 0)
            memcpy(&body[i], replaced, sizeof(replaced));
    struct gtm_json *root = gtm_json_parse(len > 0 ? body : "", len, err);
    if (lists_are_within(root, err))
        return root;
    gtm_json_free(root);
    return NULL;
}

/* external-dns asks once, at its start: a zone that only waits for its file counts. */
static bool is_open(const struct gtm_json *zone)
{
    return gtm_json_bool(zone, "takes_sets", false) ||
           (ctl_has(zone, "role", "primary") && ctl_has(zone, "state", "waiting"));
}

char *ctl_webhook_filter(const struct ctl_held *held, struct gtm_error *err)
{
    struct gtm_json *root = gtm_json_object(), *include = gtm_json_add_array(root, "include");
    const char *name;
    void *zone;
    bool any = false;

    for (size_t it = 0; gtm_map_next(held->zones, &it, &name, &zone);)
        if (is_open(zone) && gtm_json_bool(zone, "may_write", true)) {
            gtm_json_append_str(include, name);
            any = true;
        }
    return print(root,
                 any ? GTM_OK
                     : gtm_error_set(err, GTM_ENOTFOUND,
                                     "no zone of gtmd accepts records from this caller; to see "
                                     "why: gtmctl record set ZONE test TXT test --dry-run"),
                 err);
}

char *ctl_webhook_records(const struct ctl_held *held, struct gtm_error *err)
{
    struct gtm_json *list = gtm_json_array();
    struct ctl_endpoint endpoint;
    const char *key;
    void *set;
    int rc = GTM_OK;

    for (size_t it = 0; rc != GTM_ENOMEM && gtm_map_next(held->sets, &it, &key, &set);) {
        if (gtm_json_get(set, "labels") == NULL)
            continue;
        rc = ctl_endpoint_of_set(set, &endpoint, err);
        if (rc == GTM_OK) /* else it is of a type that external-dns cannot have written */
            ctl_endpoint_append(list, &endpoint, gtm_json_get(set, "labels"));
        ctl_endpoint_fini(&endpoint);
    }
    return print(list, rc == GTM_ENOMEM ? rc : GTM_OK, err);
}

/* Go writes an empty list as null. */
static bool is_list(const struct gtm_json *json)
{
    return gtm_json_type(json) == GTM_JSON_ARRAY || gtm_json_type(json) == GTM_JSON_NULL;
}

char *ctl_webhook_adjust(const struct gtm_json *endpoints, struct gtm_error *err)
{
    struct gtm_json *list = gtm_json_array();
    struct ctl_endpoint endpoint;
    int rc = GTM_OK;

    if (!is_list(endpoints))
        return print(list, gtm_error_set(err, GTM_EPARSE, "the body is not a list of endpoints"),
                     err);
    for (const struct gtm_json *one = gtm_json_first(endpoints); one != NULL && rc != GTM_ENOMEM;
         one = gtm_json_next(one)) {
        rc = ctl_endpoint_read(one, &endpoint, err);
        if (rc == GTM_OK)
            ctl_endpoint_append(list, &endpoint, gtm_json_get(one, "labels"));
        else if (gtm_json_type(one) == GTM_JSON_OBJECT)
            gtm_json_append(list, gtm_json_copy(one));
        ctl_endpoint_fini(&endpoint);
    }
    return print(list, rc == GTM_ENOMEM ? rc : GTM_OK, err);
}

/* --- changes --- */

enum list { DELETE, CREATE, UPDATE_NEW, UPDATE_OLD, LISTS }; /* in the order of their steps */

struct planning {
    const struct ctl_held *held;
    struct gtm_map *plan;
    struct gtm_map *written; /* by name and type: the step's text */
};

/* One endpoint of a list. */
struct wish {
    const struct gtm_json *json, *labels;
    const struct gtm_json *set; /* what gtmd has there, or NULL */
    struct ctl_name_change *change;
    char name[DNS_NAME_TEXT_MAX], key[KEY_BYTES];
};

void ctl_name_refuse(struct ctl_name_change *change, const char *fmt, ...)
{
    char why[2 * GTM_ERROR_TEXT_BYTES];

    if (change->state == CTL_NAME_REFUSED)
        return;
    GTM_VSNPRINTF(why, sizeof(why), fmt);
    for (char *c = why; *c != 0; c++) /* it becomes one line of an answer */
        if ((unsigned char)*c < ' ')
            *c = '?';
    change->state = CTL_NAME_REFUSED;
    change->why = gtm_strdup(why);
}

/* What is no name stays as it is written, and is refused when its endpoint is read. */
static void settle_name(const char *text, char out[DNS_NAME_TEXT_MAX])
{
    struct gtm_error err = {0};

    if (ctl_endpoint_name(text, out, &err) != GTM_OK)
        snprintf(out, DNS_NAME_TEXT_MAX, "%.255s", text);
}

static struct ctl_name_change *change_of(struct planning *p, const char *text)
{
    char name[DNS_NAME_TEXT_MAX];

    settle_name(text, name);
    struct ctl_name_change *change = gtm_map_get(p->plan, name);
    if (change != NULL)
        return change;
    change = gtm_map_put_new(p->plan, name, sizeof(*change) + strlen(name) + 1);
    if (change == NULL)
        return NULL;
    memcpy(change->name, name, strlen(name) + 1);
    change->zone = zone_of(p->held, name);
    if (change->zone == NULL)
        ctl_name_refuse(change, "%s: gtm has no zone for this name", name);
    return change;
}

static bool same_label(const struct wish *w, const char *label)
{
    return strcasecmp(ctl_text(w->labels, label),
                      ctl_text(gtm_json_get(w->set, "labels"), label)) == 0;
}

/* gtmd keeps owners apart; this, those who come with the same certificate. */
static bool is_own(const struct wish *w)
{
    return gtm_json_get(w->set, "labels") != NULL && same_label(w, OWNED);
}

static char *step_text(const char *op, const char *name, const char *type,
                       const struct ctl_endpoint *endpoint, const struct gtm_json *labels)
{
    char full[DNS_NAME_TEXT_MAX + 1];
    struct gtm_json *step = gtm_json_object();

    snprintf(full, sizeof(full), "%s.", name);
    gtm_json_add_str(step, "op", op);
    gtm_json_add_str(step, "name", full);
    gtm_json_add_str(step, "type", type);
    if (endpoint == NULL)
        return print(step, GTM_OK, NULL);
    gtm_json_add_i64(step, "ttl_seconds", endpoint->ttl_s);
    struct gtm_json *data = gtm_json_add_array(step, "data"), *note = gtm_json_object();
    for (size_t i = 0; i < endpoint->count; i++)
        gtm_json_append_str(data, endpoint->records[i].data);
    struct gtm_json *kept = gtm_json_add_object(note, NOTE_KEY);
    EACH_ITEM(one, labels)
        if (gtm_json_key(one) != NULL && gtm_json_as_str(one) != NULL)
            gtm_json_add_str(kept, gtm_json_key(one), gtm_json_as_str(one));
    char *text = print(note, GTM_OK, NULL);
    gtm_json_add_str(step, "note", text);
    char *all = print(step, text != NULL ? GTM_OK : GTM_ENOMEM, NULL);
    gtm_free(text);
    return all;
}

static int add_step(struct ctl_name_change *change, const char *step)
{
    if (step == NULL)
        return GTM_ENOMEM;
    gtm_buf_addc(&change->steps, ',');
    gtm_buf_adds(&change->steps, step);
    change->count++;
    if (change->steps.len > NAME_BYTES)
        ctl_name_refuse(change, "%s: its records have more than %u KiB", change->name,
                        NAME_BYTES >> 10);
    return change->steps.failed ? GTM_ENOMEM : GTM_OK;
}

/* What is not there, or is not external-dns', is as good as deleted. */
static int plan_removal(const struct wish *w)
{
    if (!is_own(w) || ctl_text(w->json, "setIdentifier")[0] != 0)
        return GTM_OK;
    char *step = step_text("remove", w->name, ctl_text(w->set, "type"), NULL, NULL);
    int rc = add_step(w->change, step);
    gtm_free(step);
    return rc;
}

static void check_place(const struct planning *p, const struct wish *w, bool creates)
{
    if (zone_of(p->held, w->name) != w->change->zone)
        ctl_name_refuse(w->change,
                        "%s: its ownership record %s is not in zone %s; give external-dns a "
                        "--txt-prefix that ends in a dot, like '_owner-%%{record_type}.'",
                        w->change->name, w->name, w->change->zone);
    else if (w->set != NULL && !is_own(w))
        ctl_name_refuse(w->change,
                        "%s: the set was written for something else; remove it first: gtmctl "
                        "record unset ZONE NAME",
                        w->key);
    else if (w->set != NULL && creates && !same_label(w, "owner"))
        ctl_name_refuse(w->change,
                        "%s: it belongs to the external-dns with owner id '%.80s'; remove the name "
                        "from one of the two",
                        w->key, ctl_text(gtm_json_get(w->set, "labels"), "owner"));
}

static int plan_write(struct planning *p, const struct wish *w, bool creates)
{
    struct ctl_endpoint endpoint;
    struct gtm_error err = {0};
    int rc = ctl_endpoint_read(w->json, &endpoint, &err);

    if (rc != GTM_OK)
        ctl_name_refuse(w->change, "%s: %s", w->key, err.text);
    else
        check_place(p, w, creates);
    bool goes = w->change->state != CTL_NAME_REFUSED;
    char *step = goes ? step_text("set", w->name, endpoint.type, &endpoint, w->labels) : NULL;
    ctl_endpoint_fini(&endpoint);
    if (!goes)
        return rc == GTM_ENOMEM ? rc : GTM_OK;
    const char *before = gtm_map_get(p->written, w->key);
    if (step != NULL && before != NULL && strcmp(before, step) != 0)
        ctl_name_refuse(w->change,
                        "%s: it is asked for twice; if one is an ownership record, give "
                        "external-dns a --txt-prefix",
                        w->key);
    rc = add_step(w->change, step);
    if (rc == GTM_OK && before == NULL) {
        rc = gtm_map_put(p->written, w->key, step, NULL);
        step = rc == GTM_OK ? NULL : step;
    }
    gtm_free(step);
    return rc;
}

static int plan_one(struct planning *p, const struct gtm_json *json, enum list list)
{
    struct wish w = {.json = json, .labels = gtm_json_get(json, "labels")};
    char type[16];

    snprintf(type, sizeof(type), "%s", ctl_text(json, "recordType"));
    for (char *c = type; *c != 0; c++)
        if (*c >= 'a' && *c <= 'z')
            *c = (char)(*c - 'a' + 'A');
    settle_name(ctl_text(json, "dnsName"), w.name);
    w.set = gtm_map_get(p->held->sets, key_of(w.name, type, w.key));
    w.change = change_of(p, gtm_json_str(w.labels, OWNED, w.name));
    if (w.change == NULL)
        return GTM_ENOMEM;
    if (w.change->state == CTL_NAME_REFUSED)
        return GTM_OK;
    if (list == DELETE)
        return zone_of(p->held, w.name) == w.change->zone ? plan_removal(&w) : GTM_OK;
    if (list != UPDATE_OLD)
        return plan_write(p, &w, list == CREATE);
    if (gtm_map_get(p->written, w.key) == NULL)
        ctl_name_refuse(w.change, "%s: it is in updateOld, and not in updateNew", w.key);
    return GTM_OK;
}

/* Older versions of external-dns begin the keys with a capital. */
static int find_lists(const struct gtm_json *changes, const struct gtm_json *lists[LISTS],
                      struct gtm_error *err)
{
    static const char *const keys[LISTS] = {"delete", "create", "updateNew", "updateOld"};

    if (gtm_json_type(changes) != GTM_JSON_OBJECT)
        return gtm_error_set(err, GTM_EPARSE, "the body is not an object with lists of changes");
    EACH_ITEM(m, changes)
        for (size_t i = 0; i < LISTS; i++) {
            if (strcasecmp(gtm_json_key(m), keys[i]) != 0)
                continue;
            if (!is_list(m) || lists[i] != NULL)
                return gtm_error_set(err, GTM_EPARSE, "%s is not one list of endpoints", keys[i]);
            lists[i] = m;
        }
    return GTM_OK;
}

struct gtm_map *ctl_webhook_plan(const struct ctl_held *held, const struct gtm_json *changes,
                                 struct gtm_error *err)
{
    const struct gtm_json *lists[LISTS] = {0};

    if (find_lists(changes, lists, err) != GTM_OK)
        return NULL;
    struct planning p = {held, gtm_map_new(), gtm_map_new()};
    int rc = p.plan != NULL && p.written != NULL ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; i < LISTS; i++)
        for (const struct gtm_json *one = gtm_json_first(lists[i]); one != NULL && rc == GTM_OK;
             one = gtm_json_next(one))
            rc = plan_one(&p, one, (enum list)i);
    gtm_map_free(p.written, gtm_free);
    if (rc == GTM_OK)
        return p.plan;
    ctl_webhook_plan_free(p.plan);
    gtm_error_nomem(err);
    return NULL;
}

static void free_change(void *arg)
{
    struct ctl_name_change *change = arg;

    gtm_buf_fini(&change->steps);
    gtm_free(change->why);
    gtm_free(change);
}

void ctl_webhook_plan_free(struct gtm_map *plan)
{
    gtm_map_free(plan, free_change);
}
