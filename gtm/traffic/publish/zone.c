/* SPDX-License-Identifier: Apache-2.0
 *
 * Zones of a compile: reads the file once, recognises what has not changed since the previous
 * compile by its text and its dynamic names, and loads the rest. Worker thread.
 */
#include "dns/proof/chain.h"
#include "dns/zone/zonefile.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/base/text.h"
#include "gtm/model/revision/intent_diff.h"
#include "gtm/traffic/publish/copies.h"
#include "gtm/traffic/publish/good.h"
#include "gtm/traffic/publish/includes.h"
#include "gtm/traffic/publish/kept.h"
#include "gtm/traffic/publish/publish_int.h"
#include "gtm/traffic/publish/variants.h"

#include <string.h>
#include <strings.h>

/* What one load needs and gives back. */
struct load {
    const struct gtm_zone_conf *conf;
    struct gtm__zone *zone;
    char *path; /* of the text */
    struct dns_zone_dynamic *dynamics;
    size_t dynamics_count;
    char *text;
    size_t text_len;
};

void gtm__zone_fini(struct gtm__zone *zone)
{
    dns_zone_unref(zone->zone);
    gtm_free(zone->tables);
    gtm_free(zone->aliases);
    gtm_free(zone->table_of);
    gtm_free(zone->fault);
    gtm_free(zone->alias_fault);
    *zone = (struct gtm__zone){.signing = zone->signing};
}

static void load_fini(struct load *l)
{
    gtm_free(l->dynamics);
    gtm_free(l->text);
    gtm_free(l->path);
}

static void add_dynamic(struct load *l, const struct gtm_compiled *out,
                        const struct gtm_dynamic_name *name, const uint16_t *types, size_t count,
                        uint32_t slot)
{
    l->dynamics[l->dynamics_count++] = (struct dns_zone_dynamic){
        .name = name->name,
        .types = types,
        .types_count = count,
        .slot = slot,
        .file = out->intent->path,
        .line = name->pos.line,
        .col = name->pos.col,
    };
}

void gtm__alias_key(const struct gtm_dynamic_name *name, uint16_t type, struct gtm_buf *key)
{
    uint32_t head[] = {GTM__TABLE_LATER, type, name->has_ttl, name->ttl_s};
    gtm_buf_clear(key);
    gtm_buf_add(key, head, sizeof(head));
    gtm_buf_adds(key, name->alias);
}

/* An alias has a slot for each type, since its target may have one from a policy and the other from
 * its zone file; which table that is turns out once all zones are loaded. */
static int add_alias(struct load *l, const struct gtm_compiled *out,
                     const struct gtm_dynamic_name *name, struct gtm__intern *seen)
{
    static const uint16_t both[] = {GTM_TYPE_A, GTM_TYPE_AAAA};
    const uint16_t *types = name->types_count > 0 ? name->types : both;
    size_t count = name->types_count > 0 ? name->types_count : 2;
    struct gtm_buf key = {0};
    int rc = GTM_OK;
    for (size_t i = 0; rc == GTM_OK && i < count; i++) {
        uint32_t slot = 0;
        if (types[i] != GTM_TYPE_A && types[i] != GTM_TYPE_AAAA)
            continue; /* the model refuses it */
        gtm__alias_key(name, types[i], &key);
        rc = key.failed ? GTM_ENOMEM : gtm__intern_add(seen, key.data, key.len, &slot, NULL);
        if (rc != GTM_OK)
            break;
        l->zone->tables[slot] = GTM__TABLE_LATER;
        l->zone->aliases[slot] = (struct dns_alias){.name = name, .type = types[i]};
        add_dynamic(l, out, name, &types[i], 1, slot);
    }
    gtm_buf_fini(&key);
    return rc;
}

/* Gives each distinct table of the zone's names a slot, in the order of first use. */
static int assign_slots(struct load *l, const struct gtm_compiled *out, const uint32_t *table_of)
{
    struct gtm__intern seen = {0};
    size_t most = l->conf->names_count;
    uint32_t slot = 0;
    int rc = GTM_OK;
    for (size_t n = 0; n < l->conf->names_count; n++)
        most += l->conf->names[n].alias ? 1 : 0;
    l->dynamics = gtm_calloc(most, sizeof(*l->dynamics));
    l->zone->tables = gtm_calloc(most, sizeof(*l->zone->tables));
    l->zone->aliases = gtm_calloc(most, sizeof(*l->zone->aliases));
    if (!l->dynamics || !l->zone->tables || !l->zone->aliases)
        rc = GTM_ENOMEM;
    for (size_t n = 0; rc == GTM_OK && n < l->conf->names_count; n++) {
        const struct gtm_dynamic_name *name = &l->conf->names[n];
        if (name->alias) {
            rc = add_alias(l, out, name, &seen);
            continue;
        }
        rc = gtm__intern_add(&seen, &table_of[n], sizeof(table_of[n]), &slot, NULL);
        if (rc != GTM_OK)
            break;
        l->zone->tables[slot] = table_of[n];
        add_dynamic(l, out, name, name->types, name->types_count, slot);
    }
    l->zone->slot_count = seen.count;
    gtm__intern_fini(&seen);
    return rc;
}

static void hash_names(struct load *l)
{
    for (unsigned lane = 0; lane < 2; lane++) {
        uint64_t h = gtm__hash_bytes(lane + 1, l->conf->name, strlen(l->conf->name));
        h = gtm__hash_bytes(h, l->path, strlen(l->path));
        h = gtm__hash_word(h, l->zone->signing);
        for (size_t n = 0; n < l->dynamics_count; n++) {
            const struct dns_zone_dynamic *d = &l->dynamics[n];
            h = gtm__hash_bytes(h, d->name, strlen(d->name));
            h = gtm__hash_bytes(h, d->types, d->types_count * sizeof(*d->types));
            h = gtm__hash_word(h, d->slot);
        }
        l->zone->names_hash[lane] = h;
    }
}

/* Nodes compare it, so it must depend neither on the machine nor on the version of gtm. */
static void hash_layout(struct load *l)
{
    uint64_t h = 1;
    for (size_t n = 0; n < l->dynamics_count; n++) {
        const struct dns_zone_dynamic *d = &l->dynamics[n];
        for (const char *c = d->name; *c; c++)
            h = gtm_scatter64(h + (unsigned char)*c);
        for (size_t i = 0; i < d->types_count; i++)
            h = gtm_scatter64(h + 0x100u + d->types[i]);
        h = gtm_scatter64(h + 0x20000u + d->slot);
    }
    l->zone->layout = h;
}

static void hash_text(struct load *l)
{
    for (unsigned lane = 0; lane < 2; lane++)
        l->zone->text_hash[lane] = gtm__hash_bytes(lane + 1, l->text, l->text_len);
    l->zone->copy_print = l->zone->text_hash[0]; /* which is gtm_good_print */
    struct gtm_text text;
    l->zone->includes = gtm_text_open(&text, l->text, l->text_len, NULL) != GTM_OK;
    const char *at = text.data, *end = text.data + text.len;
    while ((at = memchr(at, '$', (size_t)(end - at))) != NULL) {
        if ((size_t)(end - at) >= 8 && strncasecmp(at, "$INCLUDE", 8) == 0)
            l->zone->includes = true;
        at++;
    }
    gtm_text_close(&text);
}

/* The previous compile's zone of that name, if it is what loading would give. */
static struct dns_zone *reuse(const struct load *l, const struct gtm_compiled *previous, size_t i)
{
    const struct gtm__zone *now = l->zone;
    if (!previous || now->includes)
        return NULL;
    int at = (int)i; /* most often nothing moved */
    if (i >= previous->zones_count || strcmp(previous->intent->zones[i].name, l->conf->name) != 0)
        at = gtm_intent_zone(previous->intent, l->conf->name);
    if (at < 0 || (size_t)at >= previous->zones_count)
        return NULL;
    const struct gtm__zone *was = &previous->zones[at];
    if (was->includes || memcmp(was->text_hash, now->text_hash, sizeof(now->text_hash)) != 0 ||
        memcmp(was->names_hash, now->names_hash, sizeof(now->names_hash)) != 0)
        return NULL;
    return dns_zone_ref(was->zone);
}

/* A zone without a text gets one that loads; it answers SERVFAIL. */
static int take_nothing(struct load *l, struct gtm_error *err)
{
    l->zone->placeholder = true;
    l->text = gtm_strdup(DNS_ZONE_NOTHING);
    l->text_len = sizeof(DNS_ZONE_NOTHING) - 1;
    return l->text ? GTM_OK : gtm_error_nomem(err);
}

static int read_text(struct load *l, struct gtm_copies *copies, struct gtm_error *err)
{
    int rc = gtm_copies_read(l->conf->file ? NULL : copies, l->path, &l->text, &l->text_len, err);
    return rc == GTM_ENOTFOUND && !l->conf->file ? take_nothing(l, err) : rc;
}

static bool load_begin(struct load *l, struct gtm_compiled *out, size_t i, const uint32_t *table_of,
                       struct gtm_diags *diags)
{
    const struct gtm_zone_conf *conf = &out->intent->zones[i];
    *l = (struct load){.conf = conf, .zone = &out->zones[i], .path = gtm__zone_path(out, conf)};
    if (l->path && assign_slots(l, out, table_of) == GTM_OK) {
        hash_names(l);
        hash_layout(l);
        return true;
    }
    gtm_diags_add(diags, GTM_SEV_ERROR, out->intent->path, 0, 0,
                  "no memory for the dynamic names of zone %s", conf->name);
    load_fini(l);
    return false;
}

static struct dns_zone *load_text(const struct load *l, const char *path, struct gtm_diags *diags)
{
    struct dns_zone_spec spec = {.origin = l->conf->name,
                                 .path = path,
                                 .dynamics = l->dynamics,
                                 .dynamics_count = l->dynamics_count,
                                 .slot_count = (uint32_t)l->zone->slot_count,
                                 .dynamics_win = !l->conf->file,
                                 .signing = l->zone->signing};
    return dns_zone_load_text(&spec, l->text, l->text_len, diags);
}

/* --- probation --- */

static void print_included(void *arg, const char *path, const char *text, size_t len)
{
    uint64_t *print = arg;
    (void)path;
    *print = gtm__hash_word(*print, text ? gtm_good_print(text, len) : 0);
}

static struct gtm_kept_version version_of(const struct load *l, char file[GTM__ZONE_FILE_BYTES])
{
    gtm__zone_file(l->conf, file);
    return (struct gtm_kept_version){.kind = l->conf->file ? GTM_KEPT_ZONE : GTM_KEPT_COPY,
                                     .name = file,
                                     .print = l->zone->print};
}

/* The files of a cluster's revision are on probation as a part of it. */
static struct gtm_kept *kept_of(const struct load *l, const struct gtm_compiled *c)
{
    bool alone = l->conf->file ? gtm_good_wants(c->good_dir, l->path) : !l->zone->placeholder;
    return alone ? c->kept : NULL;
}

/* Loads the text, or takes `same` (a reference, or NULL) for it, unless it is a suspect. stored: it
 * is a copy that is on disk already. */
static struct dns_zone *load_noted(const struct load *l, const struct gtm_compiled *c,
                                   struct dns_zone *same, bool stored, struct gtm_diags *diags)
{
    char file[GTM__ZONE_FILE_BYTES];
    struct gtm_kept *kept = kept_of(l, c);
    struct gtm_error err = {0};
    if (kept)
        l->zone->print = gtm_good_print(l->text, l->text_len);
    if (kept && l->conf->file && l->zone->includes)
        gtm_includes_each(l->path, print_included, &l->zone->print);
    struct gtm_kept_version version = version_of(l, file);
    version.own = stored;
    if (gtm_kept_read(kept, &version, &err) != GTM_OK) {
        gtm_diags_add(diags, GTM_SEV_ERROR, l->path, 0, 0, "%s", err.text);
        dns_zone_unref(same);
        return NULL;
    }
    if (stored)
        gtm_kept_saved(kept, &version);
    struct dns_zone *zone = same ? same : load_text(l, l->path, diags);
    gtm_kept_read_ends(kept, &version, zone != NULL);
    return zone;
}

static bool load_end(struct load *l, struct gtm_compiled *out)
{
    struct dns_zone_info info;
    bool loaded = l->zone->zone != NULL;
    if (loaded) {
        dns_zone_info(l->zone->zone, &info);
        out->info.records += info.records;
        out->info.names += info.dynamics;
    }
    load_fini(l);
    return loaded;
}

/* What files a zone includes is in it as records: one text is enough to have it again. */
static void keep_good(const struct load *l, struct gtm_compiled *out)
{
    char file[GTM__ZONE_FILE_BYTES], *text = l->text;
    size_t len = l->text_len;
    struct gtm_error err = {0};
    if (!l->conf->file || !gtm_good_wants(out->good_dir, l->path))
        return;
    const struct gtm_kept_version version = version_of(l, file);
    int rc = l->zone->includes ? dns_zone_text(l->zone->zone, &text, &len, &err) : GTM_OK;
    if (rc == GTM_OK && l->zone->includes)
        l->zone->copy_print = gtm_good_print(text, len);
    if (rc == GTM_OK)
        rc = gtm_good_save(out->good_dir, file, text, len, &err);
    if (rc != GTM_OK)
        gtm__good_failed(out, l->path, &err);
    else
        gtm_kept_saved(out->kept, &version);
    if (text != l->text)
        gtm_free(text);
}

/* Was the zone signed when it was good last? Without a copy nobody knows it: it is new. */
static bool good_was_signed(const struct load *l, const char *dir)
{
    char file[GTM__ZONE_FILE_BYTES];
    struct load good = *l;
    struct gtm_diags quiet = {0};
    struct gtm_error err = {0};
    struct dns_zone_info info = {0};
    gtm__zone_file(l->conf, file);
    good.text = NULL;
    if (!dir || gtm_good_load(dir, file, &good.text, &good.text_len, &err) != GTM_OK)
        return false;
    struct dns_zone *zone = load_text(&good, file, &quiet);
    if (zone)
        dns_zone_info(zone, &info);
    dns_zone_unref(zone);
    gtm_diags_fini(&quiet);
    gtm_free(good.text);
    return info.is_signed;
}

/* A zone that answers SERVFAIL for want of a text may have been anything. */
static bool was_signed(const struct load *l, const struct gtm_compiled *out,
                       const struct gtm_compiled *previous)
{
    if (!previous)
        return good_was_signed(l, out->known_dir);
    int at = gtm_intent_zone(previous->intent, l->conf->name);
    return at >= 0 && (gtm_compiled_placeholder(previous, (size_t)at) ||
                       gtm_compiled_signed(previous, (size_t)at));
}

/* False: it is signed and may not be put in force; in diags. */
static bool may_be_signed(const struct load *l, const struct gtm_compiled *out,
                          const struct gtm_compiled *previous, struct gtm_diags *diags)
{
    struct dns_zone_info info;
    dns_zone_info(l->zone->zone, &info);
    if (!info.is_signed || !l->conf->file || out->if_signed == GTM_SIGNED_TAKEN)
        return true;
    bool fine = out->if_signed == GTM_SIGNED_WARNED || was_signed(l, out, previous);
    gtm_diags_add(diags, fine ? GTM_SEV_WARNING : GTM_SEV_ERROR, l->path, info.signed_at, 0,
                  "zone %s: " DNS_ZONE_SIGNED_WHY "; %s", l->conf->name,
                  fine ? "it stays active"
                       : "keep its signatures by dnssec: {sign: true, mode: keep}; or name the "
                         "unsigned zone file, and if the parent has a DS, sign it with that key: "
                         "gtmctl zone sign ZONE --import FILE");
    return fine;
}

/* The previous compile's zone of that name and those dynamic names, whatever its text. */
static bool take_previous(struct load *l, const struct gtm_compiled *previous)
{
    int at = previous ? gtm_intent_zone(previous->intent, l->conf->name) : -1;
    if (at < 0 || (size_t)at >= previous->zones_count)
        return false;
    const struct gtm__zone *was = &previous->zones[at];
    if (was->placeholder ||
        memcmp(was->names_hash, l->zone->names_hash, sizeof(was->names_hash)) != 0)
        return false;
    memcpy(l->zone->text_hash, was->text_hash, sizeof(was->text_hash));
    l->zone->copy_print = was->copy_print;
    l->zone->includes = was->includes;
    l->zone->zone = dns_zone_ref(was->zone);
    return true;
}

static bool take_good(struct load *l, const struct gtm_compiled *out)
{
    char file[GTM__ZONE_FILE_BYTES];
    struct gtm_diags quiet = {0};
    struct gtm_error err = {0};
    gtm__zone_file(l->conf, file);
    if (!out->good_dir ||
        gtm_good_load(out->good_dir, file, &l->text, &l->text_len, &err) != GTM_OK)
        return false;
    hash_text(l);
    l->zone->zone = load_text(l, file, &quiet);
    gtm_diags_fini(&quiet);
    if (l->zone->zone)
        return true;
    gtm_free(l->text);
    l->text = NULL;
    return false;
}

/* --- what has lost most of its records --- */

/* The zone as it was before, a reference: for comparing only, whatever dynamic names it had. */
static struct dns_zone *last_of(const struct load *l, const struct gtm_compiled *out,
                                const struct gtm_compiled *previous)
{
    int at = previous ? gtm_intent_zone(previous->intent, l->conf->name) : -1;
    const char *dir = out->good_dir ? out->good_dir : out->known_dir;
    char file[GTM__ZONE_FILE_BYTES];
    struct gtm_diags quiet = {0};
    struct gtm_error err = {0};
    struct load good = *l;
    if (at >= 0 && !gtm_compiled_placeholder(previous, (size_t)at))
        return dns_zone_ref(previous->zones[at].zone);
    gtm__zone_file(l->conf, file);
    good.text = NULL;
    if (previous || !gtm_good_wants(dir, l->path) ||
        gtm_good_load(dir, file, &good.text, &good.text_len, &err) != GTM_OK)
        return NULL;
    bool same = good.text_len == l->text_len && !memcmp(good.text, l->text, l->text_len);
    struct dns_zone *zone = same ? NULL : load_text(&good, file, &quiet);
    gtm_diags_fini(&quiet);
    gtm_free(good.text);
    return zone;
}

/* The last good one instead of the new one; false: there is none that fits the names of now. */
static bool hold(struct load *l, const struct gtm_compiled *out,
                 const struct gtm_compiled *previous)
{
    struct gtm__zone now = *l->zone;
    char *text = l->text;
    size_t len = l->text_len;
    l->text = NULL;
    l->zone->zone = NULL;
    bool held = take_previous(l, previous) || take_good(l, out);
    if (!held) {
        *l->zone = now;
        l->text = text;
        l->text_len = len;
        return false;
    }
    dns_zone_unref(now.zone);
    gtm_free(text);
    l->zone->includes |= now.includes; /* to be watched */
    l->zone->held = true;
    l->zone->print = 0;
    l->zone->fault = gtm_asprintf("%s: " GTM_SHRUNK_TEXT, l->path, l->zone->loss.lost,
                                  l->zone->loss.had, "records");
    return true;
}

/* Is what was loaded to be kept as good? When it lost too much, and nobody said that it is meant,
 * the last good one stays, here or until the caller has looked. */
static bool may_shrink(struct load *l, const struct gtm_compiled *out,
                       const struct gtm_compiled *previous)
{
    if (out->if_shrunk == GTM_SHRUNK_TAKEN ||
        (l->conf->file && !gtm_good_wants(out->good_dir ? out->good_dir : out->known_dir, l->path)))
        return true;
    struct dns_zone *last = last_of(l, out, previous);
    if (last && last != l->zone->zone)
        dns_zone_compare(last, l->zone->zone, &l->zone->loss);
    dns_zone_unref(last);
    if (!l->conf->file || !gtm_intent_mass_records(l->zone->loss.lost, l->zone->loss.had))
        return true; /* a primary's word counts; how much is gone is told */
    return out->if_shrunk == GTM_SHRUNK_HELD && !hold(l, out, previous);
}

bool gtm__zone_compile(struct gtm_compiled *out, const struct gtm_compiled *previous, size_t i,
                       const uint32_t *table_of, struct gtm_diags *diags)
{
    struct gtm_error err = {0};
    struct load l;
    if (!load_begin(&l, out, i, table_of, diags))
        return false;
    if (read_text(&l, out->copies, &err) != GTM_OK) {
        gtm_diags_add(diags, GTM_SEV_ERROR, out->intent->path, l.conf->pos.line, l.conf->pos.col,
                      "zone %s: %s: %s", l.conf->name, l.path, err.text);
        load_fini(&l);
        return false;
    }
    hash_text(&l);
    struct dns_zone *same = reuse(&l, previous, i);
    out->info.zones_reused += same != NULL;
    l.zone->zone = load_noted(&l, out, same, !l.conf->file, diags);
    if (l.zone->zone && !may_be_signed(&l, out, previous, diags)) {
        dns_zone_unref(l.zone->zone);
        l.zone->zone = NULL;
    }
    if (l.zone->zone && may_shrink(&l, out, previous))
        keep_good(&l, out);
    return load_end(&l, out);
}

/* The signer would refuse it too, but then no other primary is tried. Keys and dates are left to
 * it. */
static bool could_be_kept(const struct gtm_compiled *compiled, size_t index, struct dns_zone *zone,
                          struct gtm_diags *diags)
{
    struct gtm_error err = {0};
    struct dns_variants *ahead =
        gtm_compiled_variants(compiled, index, &err); /* NULL: less is checked */
    bool fine = dns_chain_check(
        &(struct dns_chain_spec){.zone = zone, .variants = ahead, .keep = true}, diags);
    dns_variants_unref(ahead);
    return fine;
}

bool gtm_compiled_would_take(const struct gtm_compiled *compiled, size_t zone, const char *text,
                             size_t len, struct gtm_diags *diags)
{
    struct gtm__zone scratch = {.signing = compiled->zones[zone].signing};
    const struct gtm_zone_conf *conf = &compiled->intent->zones[zone];
    struct load l = {.conf = conf, .zone = &scratch, .path = gtm__zone_path(compiled, conf)};
    if (l.path && assign_slots(&l, compiled, compiled->zones[zone].table_of) == GTM_OK) {
        l.text = (char *)(uintptr_t)text; /* only read */
        l.text_len = len;
        scratch.zone = load_noted(&l, compiled, NULL, false, diags);
        l.text = NULL;
    } else {
        gtm_diags_add(diags, GTM_SEV_ERROR, l.path, 0, 0, "out of memory");
    }
    bool fine = scratch.zone && (scratch.signing != DNS_ZONE_SIGNATURES_KEPT ||
                                 could_be_kept(compiled, zone, scratch.zone, diags));
    gtm__zone_fini(&scratch);
    load_fini(&l);
    return fine;
}

/* --- what was good last --- */

void gtm__good_failed(struct gtm_compiled *out, const char *path, const struct gtm_error *err)
{
    if (!out->good_fault)
        out->good_fault = gtm_asprintf("%s: %s", path, err->text);
}

bool gtm__zone_fall_back(struct gtm_compiled *out, const struct gtm_compiled *previous, size_t i,
                         const uint32_t *table_of, char *fault, struct gtm_diags *diags)
{
    struct gtm_error err = {0};
    struct load l;
    bool includes = out->zones[i].includes; /* to be watched: what is wrong may be there */
    gtm__zone_fini(&out->zones[i]);
    out->zones[i].fault = fault;
    if (!fault)
        gtm_diags_add(diags, GTM_SEV_ERROR, out->intent->path, 0, 0, "no memory for zones");
    if (!fault || !load_begin(&l, out, i, table_of, diags))
        return false;
    if (!take_previous(&l, previous) && !take_good(&l, out) && take_nothing(&l, &err) == GTM_OK) {
        hash_text(&l);
        l.zone->zone = load_text(&l, l.path, diags);
    }
    l.zone->includes |= includes;
    return load_end(&l, out);
}

bool gtm__zone_take_accepted(struct gtm_compiled *out, size_t i, const uint32_t *table_of,
                             const char *fault)
{
    struct gtm__zone *zone = &out->zones[i];
    enum dns_zone_signing signing = zone->signing;
    struct gtm_diags quiet = {0};
    struct load l;
    bool loaded = load_begin(&l, out, i, table_of, &quiet);
    if (loaded) {
        zone->fault = gtm_strdup(fault);
        l.text = zone->fault ? gtm__accepted_text(out, i, &l.text_len) : NULL;
        if (l.text) {
            hash_text(&l);
            zone->zone = load_text(&l, l.path, &quiet);
        }
        zone->includes = l.conf->file != NULL; /* to be watched: what is wrong may be there */
        loaded = load_end(&l, out);
    }
    gtm_diags_fini(&quiet);
    if (!loaded) {
        gtm__zone_fini(zone);
        *zone = (struct gtm__zone){.signing = signing};
    }
    return loaded;
}
