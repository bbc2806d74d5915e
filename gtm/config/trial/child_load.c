/* SPDX-License-Identifier: Apache-2.0
 *
 * What the child loads, by the functions that its parent will use. It takes all that any load
 * would, so that it never stops before its parent does; findings are for the parent to make.
 */
#include "dns/zone/zonefile.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial_int.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/traffic/signer/signer.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DATABASE_BYTES_MIN (8u << 20) /* a small file can describe much */
#define MAPS_MAX           200        /* that are allowed for; more share theirs */
#define MAP_SHARE          64         /* a class map counts as this part of the geography */

static const struct gtm_intent_reading lenient = {.taken = GTM_INTENT_TAKEN};

void gtm__load_text(const struct gtm__child *c)
{
    const char *name = gtm_json_str(c->order, "name", ""), *text = c->parts[GTM__PART_TEXT].data;
    size_t len = c->parts[GTM__PART_TEXT].len;
    int64_t kind = gtm_json_i64(c->order, "text", 0);
    struct gtm_file_names names = {0};
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    gtm__say_work(len);
    gtm__say_phase("loading this file", NULL);
    if (kind == GTM_TRIAL_NODE) {
        gtm_node_free(gtm_node_parse(name, text, len, &diags));
    } else if (kind == GTM_TRIAL_INTENT) {
        gtm_intent_unref(gtm_intent_parse_as(name, text, len, &lenient, &diags));
    } else {
        (void)!gtm_file_names_main(&names, text, len, &err);
        gtm_json_free(gtm_intent_summary(text, len));
    }
    gtm_file_names_fini(&names);
    gtm_diags_fini(&diags);
}

/* --- zones by themselves --- */

/* names: each name, then its types. All lead to one slot. all and types have room for as many. */
static void add_dynamics(const struct gtm_json *names, struct dns_zone_dynamic *all,
                         uint16_t *types, struct dns_zone_spec *spec)
{
    static const uint16_t both[] = {GTM_TYPE_A, GTM_TYPE_AAAA};
    struct dns_zone_dynamic *last = NULL;
    size_t types_count = 0;
    EACH_ITEM(v, names) {
        if (gtm_json_as_str(v)) {
            last = &all[spec->dynamics_count++];
            *last = (struct dns_zone_dynamic){gtm_json_as_str(v), both, .types_count = 2};
        } else if (last) {
            if (last->types == both)
                *last = (struct dns_zone_dynamic){last->name, .types = &types[types_count]};
            types[types_count++] = (uint16_t)gtm_json_as_i64(v, 0);
            last->types_count++;
        }
    }
    spec->dynamics = all;
    spec->slot_count = 1;
}

static void load_zone(struct gtm__child *c, const struct gtm_json *order, struct dns_steer *steer)
{
    const struct gtm_dnssec dnssec = {
        .sign = gtm_json_bool(order, "sign", false),
        .mode = gtm_json_bool(order, "keep", false) ? GTM_DNSSEC_KEEP : GTM_DNSSEC_SIGN,
        .denial = gtm_json_bool(order, "nsec3", false) ? GTM_DNSSEC_NSEC3 : GTM_DNSSEC_NSEC};
    struct dns_zone_spec spec = {.origin = gtm_json_str(order, "origin", ""),
                                 .signing = dns_zone_signing_of(&dnssec),
                                 .path = gtm_json_str(order, "path", ""),
                                 .dynamics_win = gtm_json_bool(order, "copy", false)};
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    struct dns_view_zone one = {.slots = &steer};
    const struct gtm_json *names = gtm_json_get(order, "names");
    const struct gtm__bytes *sent = &c->parts[GTM__PART_TEXT];
    struct dns_zone_dynamic *dynamics = gtm_calloc(gtm_json_count(names), sizeof(*dynamics));
    uint16_t *types = gtm_calloc(gtm_json_count(names), sizeof(*types));
    char *text = NULL;
    size_t len = 0;
    if (!dynamics || !types)
        _exit(1);
    gtm__say_work(gtm_json_count(names) * 16 + sent->len);
    add_dynamics(names, dynamics, types, &spec);
    if (gtm_json_bool(c->order, "instead", false)) {
        gtm__say_phase("loading what was sent", NULL);
        one.zone = dns_zone_load_text(&spec, sent->data, sent->len, &diags);
    } else if (gtm_fs_read(spec.path, DNS_ZONEFILE_MAX_BYTES, &text, &len, &err) == GTM_OK) {
        one.zone = dns_zone_load_text(&spec, text, len, &diags);
    }
    gtm_free(text);
    gtm_free(types);
    gtm_free(dynamics);
    if (one.zone && dnssec.sign)
        gtm_signing_check_zone(one.zone, &dnssec, &diags);
    c->view = one.zone ? dns_view_new(&one, 1, NULL, 1, &err) : NULL;
    if (c->view)
        gtm_zone_sample(one.zone, GTM_SAMPLE_STATIC, gtm__ask, c);
    dns_view_unref(c->view);
    dns_zone_unref(one.zone);
    gtm_diags_fini(&diags);
}

void gtm__load_zones(struct gtm__child *c)
{
    static const struct dns_steer_kind none[DNS_KINDS];
    struct gtm_error err = {0};
    struct dns_classmap *map = dns_classmap_trivial();
    struct dns_steer *steer = map ? dns_steer_new(map, none, &err) : NULL;
    c->spare = true;
    for (const struct gtm_json *zone = gtm_json_first(gtm_json_get(c->order, "zones"));
         steer && zone && !c->broken; zone = gtm_json_next(zone))
        load_zone(c, zone, steer);
    dns_steer_unref(steer);
    dns_classmap_unref(map);
}

/* --- everything --- */

/* Returns the next of the order's paths. */
static const struct gtm_json *take_path(char **path, const struct gtm_json *from)
{
    if (!*path || !from)
        return from;
    gtm_free(*path);
    *path = gtm_strdup(gtm_json_as_str(from));
    return gtm_json_next(from);
}

static struct gtm_intent *load_intent(struct gtm__child *c, struct gtm_diags *diags)
{
    const char *path = gtm_json_str(c->order, "intent", "");
    const struct gtm__bytes *text = &c->parts[GTM__PART_INTENT];
    if (!gtm_json_str(c->order, "in_force", NULL))
        return gtm_intent_load_as(path, &lenient, diags);
    gtm__say_work(text->len);
    gtm__say_phase("loading the active configuration", NULL);
    struct gtm_intent *intent = gtm_intent_parse_as(path, text->data, text->len, &lenient, diags);
    const struct gtm_json *next = gtm_json_first(gtm_json_get(c->order, "paths"));
    for (size_t z = 0; intent && z < intent->zones_count; z++)
        next = take_path(&intent->zones[z].file, next);
    for (size_t p = 0; intent && p < intent->policies_count; p++)
        next = take_path(&intent->policies[p].latency_file, next);
    c->untried = !intent;
    return intent;
}

/* New databases; when there are none, or they are wrong, the geography in force; or NULL. */
static const struct dns_geodb *load_geo(const struct gtm__child *c)
{
    static struct dns_geodb now;
    const struct gtm__bytes *parts = c->parts;
    const char *paths[GTM_GEO_DBS_MAX];
    struct gtm_buf names = {0};
    struct gtm_error err = {0};
    size_t count = 0;
    for (const struct gtm_json *p = gtm_json_first(gtm_json_get(c->order, "databases"));
         p && count < GTM_GEO_DBS_MAX; p = gtm_json_next(p)) {
        struct stat st;
        paths[count++] = gtm_json_as_str(p);
        gtm_buf_addf(&names, "%s%s", names.len ? ", " : "", gtm_json_as_str(p));
        if (stat(gtm_json_as_str(p), &st) == 0)
            gtm__say_work(DATABASE_BYTES_MIN + (uint64_t)st.st_size);
    }
    if (count)
        gtm__say_phase("loading the GeoIP databases", names.data);
    gtm_buf_fini(&names);
    const struct dns_geodb *db = count ? dns_geodb_load(paths, count, NULL, &err) : NULL;
    if (db || !parts[GTM__PART_LOCATIONS].len)
        return db;
    now = (struct dns_geodb){.locations = (void *)(uintptr_t)parts[GTM__PART_LOCATIONS].data,
                             .locations_count =
                                 parts[GTM__PART_LOCATIONS].len / sizeof(*now.locations),
                             .v4 = (void *)(uintptr_t)parts[GTM__PART_V4].data,
                             .v4_count = parts[GTM__PART_V4].len / sizeof(*now.v4),
                             .v6 = (void *)(uintptr_t)parts[GTM__PART_V6].data,
                             .v6_count = parts[GTM__PART_V6].len / sizeof(*now.v6)};
    return &now;
}

/* The table is where a pushed one would be, and is its policy's file too: so it is read whether or
 * not there is one on disk. */
static void take_table(struct gtm__child *c, struct gtm_intent *intent)
{
    const char *name = gtm_json_str(c->order, "policy", NULL);
    int policy = name ? gtm_intent_policy(intent, name) : -1;
    if (policy >= 0)
        c->text_path = intent->policies[policy].latency_file =
            gtm_latency_pushed_path(gtm_json_str(c->order, "copies_dir", ""), name);
}

/* Not with aliases, which look into zones. */
static void find_large(struct gtm__child *c, const struct gtm_intent *intent)
{
    const struct gtm_json *prints = gtm_json_get(c->order, "large");
    for (size_t z = 0; z < intent->zones_count; z++)
        for (size_t n = 0; n < intent->zones[z].names_count; n++)
            if (intent->zones[z].names[n].alias)
                return;
    c->large = gtm_map_new();
    for (size_t z = 0; c->large && z < intent->zones_count; z++) {
        struct gtm_zone_conf *conf = &intent->zones[z];
        const struct gtm_json *zone = gtm_json_get(prints, conf->name);
        const char *path = conf->file ? conf->file : gtm_json_str(zone, "path", NULL);
        /* A file that several zones have would be hollow for all: it is so for none. */
        if (path)
            (void)!gtm_map_put(c->large, path, gtm_map_get(c->large, path) ? (void *)c : conf,
                               NULL);
    }
}

void gtm__load_hollow(struct gtm__child *c, struct gtm_fs_seen *seen)
{
    void *found = c->large ? gtm_map_get(c->large, seen->path) : NULL;
    const struct gtm_zone_conf *conf = found != c ? found : NULL;
    const struct gtm_json *zone =
        conf ? gtm_json_get(gtm_json_get(c->order, "large"), conf->name) : NULL;
    size_t seal = 0;
    if (!zone || seen->len < sizeof(DNS_ZONE_NOTHING) ||
        (!conf->file && !gtm_good_whole(';', seen->data, seen->len, &seal)) ||
        gtm_zone_print(conf, seen->data + seal, seen->len - seal) !=
            (uint64_t)gtm_json_i64(zone, "print", 0))
        return;
    if (!c->hollow)
        c->hollow = gtm_map_new();
    if (!c->hollow || gtm_map_put(c->hollow, conf->name, c, NULL) != GTM_OK)
        return;
    memcpy(seen->data, DNS_ZONE_NOTHING, sizeof(DNS_ZONE_NOTHING));
    seen->len = sizeof(DNS_ZONE_NOTHING) - 1;
}

static void on_loaded(void)
{
    gtm__say_phase("compiling the policies", NULL);
}

void gtm__load_whole(struct gtm__child *c)
{
    uint64_t began_ns = gtm_thread_cpu_ns();
    struct gtm_diags diags = {0}, faults = {0};
    struct gtm_error err = {0};
    struct gtm_intent *intent = load_intent(c, &diags);
    if (!intent)
        return;
    const struct dns_geodb *db = load_geo(c);
    if (db)
        gtm__say_work((db->v4_count * sizeof(*db->v4) + db->v6_count * sizeof(*db->v6)) *
                      (MAP_SHARE / 4 +
                       (intent->policies_count < MAPS_MAX ? intent->policies_count : MAPS_MAX)) /
                      MAP_SHARE);
    take_table(c, intent);
    find_large(c, intent);
    c->spare = true;
    gtm__say_phase("compiling", NULL);
    struct gtm_compiled *compiled = gtm_compile_with(
        intent,
        &(struct gtm_compile_opts){.geodb = db,
                                   .copies_dir = gtm_json_str(c->order, "copies_dir", NULL),
                                   .copies = gtm_copies_new(),
                                   .faults = &faults,
                                   .on_loaded = on_loaded},
        &diags);
    gtm__say_phase("making the answers", NULL);
    if (compiled)
        gtm_signing_check(compiled, &diags);
    c->compiled = compiled;
    c->view = compiled ? gtm_compiled_calm_view(compiled, &err) : NULL;
    if (!c->view)
        return;
    struct gtm_json *line = gtm_json_object();
    gtm_json_add_num(line, "seconds", (double)(gtm_thread_cpu_ns() - began_ns) / 1e9);
    gtm__say("loaded", line);
    gtm_compiled_sample(compiled, gtm__ask, c);
    EACH_ITEM(q, gtm_json_get(c->order, "questions"))
        gtm__ask(c, gtm_json_as_str(q), 0);
}
