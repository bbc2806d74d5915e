/* SPDX-License-Identifier: Apache-2.0
 *
 * See trial.h. An order is tried in rounds: a file that a child did not survive is left out of the
 * next. Only a round that passes proves that it was to blame.
 */
#include "gtm/base/fs.h"
#include "gtm/base/fs_witness.h"
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial_int.h"
#include "gtm/model/schema/yaml.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LEFT_OUT_MAX  4 /* by one order */
#define LARGE_RECORDS 10000
#define SHARED_BYTES  (256u << 10) /* of a zone; a larger one is worth a child of its own */
#define AGAIN_MAX     2            /* because a file has changed since */

struct gtm_trial {
    struct gtm_trial_order order;
    const struct gtm_intent *intent; /* in force */
    struct gtm__limits limits;
    char *copies_dir, *intent_text;
    struct gtm_map *questions;
    struct gtm_json *left_out; /* [{"path","sha256","why"}] */
    char databases_key[GTM_SHA256_HEX_BYTES];
    struct gtm_error databases; /* why they are left out; code 0: they are not */
    struct gtm__run run;        /* the last */
    unsigned again;
};

static bool survived(const struct gtm__run *run)
{
    return run->outcome == GTM__PASSED || run->outcome == GTM__UNTRIED;
}

/* Takes the order. */
static void run_order(struct gtm_json *order, struct gtm__bytes parts[GTM__PARTS],
                      struct gtm__limits limits, const char *name, struct gtm__run *ret)
{
    gtm_json_add_i64(order, "parent", getpid());
    char *text = gtm_json_take(order);
    parts[GTM__PART_ORDER] = (struct gtm__bytes){text, text ? strlen(text) : 0};
    *ret = (struct gtm__run){.outcome = GTM__BROKEN, .by_chance = true};
    if (text)
        gtm__run(parts, limits, name, ret);
    else
        gtm_error_at(&ret->why, GTM_EPARSE, name, 0, 0, "it could not be tried: out of memory");
    gtm_free(text);
}

int gtm_trial_text(enum gtm_trial_text kind, const char *name, const char *text, size_t len,
                   struct gtm_error *err)
{
    struct gtm__verdict verdict = {.limits = gtm__limits(NULL)};
    struct gtm__bytes parts[GTM__PARTS] = {[GTM__PART_TEXT] = {text, len}};
    struct gtm__run run;
    if (!gtm__program())
        return GTM_OK;
    bool keyed = gtm_sha256_hex2(&kind, sizeof(kind), text, len, verdict.key);
    if (!keyed || !gtm__recall(verdict.key, verdict.limits, &verdict.why)) {
        struct gtm_json *order = gtm_json_object();
        gtm_json_add_i64(order, "text", kind);
        gtm_json_add_str(order, "name", name);
        run_order(order, parts, verdict.limits, name, &run);
        gtm__heard_fini(&run.heard);
        verdict.by_chance = run.by_chance;
        if (!survived(&run))
            verdict.why = run.why;
        if (keyed && run.outcome != GTM__UNTRIED)
            gtm__remember(&verdict);
    }
    return verdict.why.code ? gtm_error_at(err, GTM_EPARSE, name, 0, 0, "%s", verdict.why.text)
                            : GTM_OK;
}

/* --- the order --- */

static void add_zone(const struct gtm_trial *t, size_t z, struct gtm_json *zone)
{
    const struct gtm_zone_conf *conf = &t->intent->zones[z];
    char *path = gtm_compiled_zone_path(t->order.in_force, z);
    gtm_json_add_str(zone, "origin", conf->name);
    gtm_json_add_str(zone, "path", path);
    gtm_json_add_bool(zone, "copy", !conf->file);
    gtm_json_add_bool(zone, "sign", conf->dnssec.sign);
    gtm_json_add_bool(zone, "keep", conf->dnssec.mode == GTM_DNSSEC_KEEP);
    gtm_json_add_bool(zone, "nsec3", conf->dnssec.denial == GTM_DNSSEC_NSEC3);
    gtm_free(path);
    struct gtm_json *names = gtm_json_add_array(zone, "names");
    for (size_t n = 0; n < conf->names_count; n++) { /* each name, then its types */
        gtm_json_append_str(names, conf->names[n].name);
        for (size_t i = 0; i < conf->names[n].types_count; i++)
            gtm_json_append_i64(names, conf->names[n].types[i]);
    }
}

static const char *name_of(const struct gtm_trial *t)
{
    return t->order.intent_path ? t->order.intent_path : t->intent->path;
}

/* All that says what is loaded, but for the parts. */
static struct gtm_json *order_new(const struct gtm_trial *t)
{
    const struct gtm_trial_order *o = &t->order;
    struct gtm_json *order = gtm_json_object();
    gtm_json_add_bool(order, "instead", o->text != NULL);
    if (o->zones_count) {
        struct gtm_json *zones = gtm_json_add_array(order, "zones");
        for (size_t i = 0; i < o->zones_count; i++)
            add_zone(t, o->zones[i], gtm_json_append_object(zones));
        return order;
    }
    gtm_json_add_str(order, "intent", name_of(t));
    gtm_json_add_str(order, "in_force", o->intent_path ? NULL : t->intent->sha256);
    gtm_json_add_str(order, "copies_dir", t->copies_dir);
    gtm_json_add_str(order, "policy", o->policy);
    gtm_json_add_str(order, "databases_key", t->databases_key);
    return order;
}

/* Its file may say something else by now. */
static char *text_in_force(const struct gtm_intent *intent)
{
    char sha256[GTM_SHA256_HEX_BYTES], *text = NULL;
    size_t len = 0;
    if (gtm_fs_read(intent->path, GTM_YAML_MAX_BYTES, &text, &len, NULL) == GTM_OK &&
        strlen(text) == len && gtm_sha256_hex(text, len, sha256) &&
        strcmp(sha256, intent->sha256) == 0)
        return text;
    gtm_free(text);
    return NULL;
}

/* Files are known by their paths, and those of a printed intent would be resolved once more. */
static void add_paths(const struct gtm_intent *intent, struct gtm_json *list)
{
    for (size_t z = 0; z < intent->zones_count; z++)
        if (intent->zones[z].file)
            gtm_json_append_str(list, intent->zones[z].file);
    for (size_t p = 0; p < intent->policies_count; p++)
        if (intent->policies[p].latency_file)
            gtm_json_append_str(list, intent->policies[p].latency_file);
}

static void add_intent(struct gtm_trial *t, struct gtm_json *order, struct gtm__bytes *part)
{
    if (t->order.intent_path || t->order.zones_count)
        return;
    gtm_free(t->intent_text);
    t->intent_text = text_in_force(t->intent);
    if (!t->intent_text) {
        t->intent_text = gtm_json_take(gtm_intent_to_json(t->intent));
        add_paths(t->intent, gtm_json_add_array(order, "paths"));
    }
    *part = (struct gtm__bytes){t->intent_text, t->intent_text ? strlen(t->intent_text) : 0};
}

/* Zones that the child need not load if they are as they are here: it would take most of its time.
 */
static void add_large(const struct gtm_trial *t, struct gtm_json *large)
{
    for (size_t z = 0; t->order.in_force && !t->order.zones_count && z < t->intent->zones_count;
         z++) {
        struct dns_zone_info info;
        dns_zone_info(gtm_compiled_zone(t->order.in_force, z), &info);
        if (info.records < LARGE_RECORDS)
            continue;
        struct gtm_json *zone = gtm_json_add_object(large, t->intent->zones[z].name);
        char *path = t->intent->zones[z].file ? NULL : gtm_compiled_zone_path(t->order.in_force, z);
        gtm_json_add_i64(zone, "print", (int64_t)gtm_compiled_zone_print(t->order.in_force, z));
        gtm_json_add_str(zone, "path", path);
        gtm_free(path);
    }
}

static bool passes_shared(struct gtm_trial *t)
{
    const struct gtm_trial_order *o = &t->order;
    if (!o->text || o->zones_count != 1 || o->len > SHARED_BYTES)
        return false;
    struct gtm_json *order = order_new(t);
    gtm_json_add_bool(order, "shared", true);
    gtm_json_add_i64(order, "parent", getpid());
    char *text = gtm_json_take(order);
    const struct gtm__bytes parts[GTM__PARTS] = {
        [GTM__PART_ORDER] = {text, text ? strlen(text) : 0}, [GTM__PART_TEXT] = {o->text, o->len}};
    bool passed = text && gtm__run_shared(parts, t->limits, &t->run);
    gtm_free(text);
    return passed;
}

static void run_round(struct gtm_trial *t)
{
    const struct gtm_trial_order *o = &t->order;
    const struct dns_geodb *db = o->geo && !o->zones_count ? o->geo->db : NULL;
    struct gtm__bytes parts[GTM__PARTS] = {[GTM__PART_TEXT] = {o->text, o->len}};
    struct gtm_json *order = order_new(t), *list = gtm_json_add_array(order, "databases");
    const char *question;
    void *asked;
    for (size_t i = 0; !t->databases.code && i < o->databases_count; i++)
        gtm_json_append_str(list, o->databases[i]);
    list = gtm_json_add_array(order, "questions");
    for (size_t it = 0; t->questions && gtm_map_next(t->questions, &it, &question, &asked);)
        gtm_json_append_str(list, question);
    gtm_json_add(order, "left_out", gtm_json_copy(t->left_out));
    add_large(t, gtm_json_add_object(order, "large"));
    add_intent(t, order, &parts[GTM__PART_INTENT]);
    if (db) {
        parts[GTM__PART_LOCATIONS] =
            (struct gtm__bytes){db->locations, db->locations_count * sizeof(*db->locations)};
        parts[GTM__PART_V4] = (struct gtm__bytes){db->v4, db->v4_count * sizeof(*db->v4)};
        parts[GTM__PART_V6] = (struct gtm__bytes){db->v6, db->v6_count * sizeof(*db->v6)};
    }
    gtm__heard_fini(&t->run.heard);
    run_order(order, parts, t->limits, name_of(t), &t->run);
}

/* --- rounds --- */

static bool is_below(const char *path, const char *dir, size_t dir_len)
{
    return strncmp(path, dir, dir_len) == 0 && path[dir_len] == '/';
}

/* A revision is whole or not at all: of the files that came with it the node has no older ones. */
static bool may_spare(const struct gtm_trial *t, const char *path)
{
    const char *main = t->order.intent_path, *slash = main ? strrchr(main, '/') : NULL;
    /* Copies were tried when they came, and a start has nothing else of them. */
    if (!t->order.in_force && is_below(path, t->copies_dir, strlen(t->copies_dir)))
        return false;
    return t->order.spares && !(slash && is_below(path, main, (size_t)(slash - main)));
}

/* What the last round failed on, as *ret. False: nothing that could be left out. */
static bool leave_out(struct gtm_trial *t, struct gtm__verdict *ret)
{
    const struct gtm__heard *heard = &t->run.heard;
    const char *sha256 =
        heard->spare && heard->file && heard->files ? gtm_map_get(heard->files, heard->file) : NULL;
    *ret = (struct gtm__verdict){
        .limits = t->limits, .by_chance = t->run.by_chance, .why = t->run.why};
    if (sha256 && may_spare(t, heard->file)) {
        struct gtm_json *one = gtm_json_append_object(t->left_out);
        gtm_json_add_str(one, "path", heard->file);
        gtm_json_add_str(one, "sha256", sha256);
        gtm_json_add_str(one, "why", t->run.why.text);
        snprintf(ret->key, sizeof(ret->key), "%s", sha256);
        ret->path = gtm_json_str(one, "path", NULL);
        return ret->path != NULL;
    }
    /* The intent's own file is read before them, and zones know nothing of them. */
    bool in_file = heard->file && heard->files && gtm_map_get(heard->files, heard->file);
    if (!t->order.databases_count || t->databases.code || in_file || gtm__stopping())
        return false;
    if (!heard->file)
        snprintf(ret->why.file, sizeof(ret->why.file), "%s", t->order.databases[0]);
    t->databases = ret->why;
    memcpy(ret->key, t->databases_key, sizeof(ret->key));
    return true;
}

static bool make_key(const struct gtm_trial *t, char ret[GTM_SHA256_HEX_BYTES])
{
    struct gtm_json *order = order_new(t);
    gtm_json_add_bool(order, "spares", t->order.spares);
    char *text = gtm_json_take(order);
    bool made = text && gtm_sha256_hex2(text, strlen(text), t->order.text ? t->order.text : "",
                                        t->order.len, ret);
    gtm_free(text);
    return made;
}

static void run_rounds(struct gtm_trial *t)
{
    struct gtm__verdict whole = {.limits = t->limits}, blamed[LEFT_OUT_MAX];
    size_t count = 0;
    bool keyed = make_key(t, whole.key);
    if (keyed && !t->order.anew && gtm__recall(whole.key, t->limits, &t->run.why)) {
        t->run.outcome = GTM__BROKEN;
        return;
    }
    if (passes_shared(t))
        return;
    run_round(t);
    while (!survived(&t->run) && count < LEFT_OUT_MAX && leave_out(t, &blamed[count])) {
        count++;
        run_round(t);
    }
    if (t->run.outcome == GTM__PASSED && t->order.anew)
        gtm__forget_files();
    for (size_t i = 0; survived(&t->run) && i < count; i++)
        gtm__remember(&blamed[i]);
    if (survived(&t->run) || !keyed)
        return;
    whole.files = t->run.heard.files;
    whole.by_chance = t->run.by_chance;
    whole.why = t->run.why;
    gtm__remember(&whole);
}

/* --- the caller's own load --- */

const char *gtm__why_left_out(const struct gtm_json *left_out, const char *path, const char *sha256)
{
    EACH_ITEM(one, left_out)
        if (gtm_json_is(one, "path", path) && gtm_json_is(one, "sha256", sha256))
            return gtm_json_str(one, "why", "");
    return NULL;
}

/* Copies and pushed tables were tried before they were written. */
static bool is_tried(const struct gtm_trial *t, const char *path, const char *sha256)
{
    const char *tried = t->run.heard.files ? gtm_map_get(t->run.heard.files, path) : NULL;
    return !tried || !strcmp(tried, sha256) || is_below(path, t->copies_dir, strlen(t->copies_dir));
}

/* A file that the child has not read is none that it would have loaded: a secret, a kept copy. */
static void on_read(void *ctx, struct gtm_fs_seen *seen)
{
    struct gtm_trial *t = ctx;
    char sha256[GTM_SHA256_HEX_BYTES] = "";
    const char *why = NULL;
    if (seen->code || !t->run.heard.files || !gtm_map_get(t->run.heard.files, seen->path))
        return;
    if (!gtm_sha256_hex(seen->data, seen->len, sha256))
        why = "out of memory";
    if (!why && survived(&t->run) && !is_tried(t, seen->path, sha256) && t->again++ < AGAIN_MAX)
        run_rounds(t);
    if (!why)
        why = survived(&t->run) ? gtm__why_left_out(t->left_out, seen->path, sha256)
                                : t->run.why.text;
    if (!why && !is_tried(t, seen->path, sha256))
        why = "it changed again during validation; gtmd retries when it stops changing";
    if (why)
        seen->code = gtm_error_at(seen->err, GTM_EPARSE, seen->path, 0, 0, "%s", why);
}

static bool prepare(struct gtm_trial *t, const struct gtm_trial_order *order)
{
    struct gtm_geo_print print = gtm_geo_fingerprint(order->databases, order->databases_count);
    t->order = *order;
    t->intent = order->in_force ? gtm_compiled_intent(order->in_force) : order->first;
    t->limits = gtm__limits(order->node);
    t->copies_dir = gtm_fs_join(order->data_dir ? order->data_dir : ".", "zones");
    t->left_out = gtm_json_array();
    t->run.outcome = GTM__UNTRIED;
    if (!t->copies_dir || !t->left_out || !gtm_sha256_hex(&print, sizeof(print), t->databases_key))
        return false;
    if (order->spares && !order->anew)
        gtm__recall_files(t->limits, t->left_out);
    if (order->databases_count)
        (void)gtm__recall(t->databases_key, t->limits, &t->databases);
    if (order->compares && gtm__program())
        t->questions = gtm__questions(order);
    return true;
}

struct gtm_trial *gtm_trial_begin(const struct gtm_trial_order *order, struct gtm_json **ret_report,
                                  struct gtm_error *err)
{
    struct gtm_trial *t = gtm_calloc(1, sizeof(*t));
    if (ret_report)
        *ret_report = NULL;
    if (!t || !prepare(t, order)) {
        gtm_trial_end(t);
        gtm_error_nomem(err);
        return NULL;
    }
    if (!gtm__program())
        return t;
    run_rounds(t);
    if (ret_report)
        *ret_report = gtm__report(&t->run, order->in_force, t->questions);
    if (!survived(&t->run)) {
        *err = t->run.why;
        gtm_trial_end(t);
        return NULL;
    }
    gtm_fs_witness(on_read, t);
    return t;
}

bool gtm_trial_databases(const struct gtm_trial *t, struct gtm_error *err)
{
    if (t->databases.code)
        *err = t->databases;
    return !t->databases.code;
}

void gtm_trial_end(struct gtm_trial *t)
{
    if (!t)
        return;
    gtm_fs_witness(NULL, NULL);
    gtm__heard_fini(&t->run.heard);
    gtm_map_free(t->questions, gtm_free);
    gtm_json_free(t->left_out);
    gtm_free(t->copies_dir);
    gtm_free(t->intent_text);
    gtm_free(t);
}

int gtm_trial_once(const struct gtm_trial_order *order, struct gtm_error *err)
{
    struct gtm_trial *t = gtm_trial_begin(order, NULL, err);
    int rc = t ? GTM_OK : err->code;
    gtm_trial_end(t);
    return rc;
}
