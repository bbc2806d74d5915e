/* SPDX-License-Identifier: Apache-2.0
 *
 * See kept.h. Each call tells policies/config/probation.h what happened, and kept_file.c what that
 * changed.
 */
#include "gtm/traffic/publish/kept.h"

#include "gtm/base/death.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/revision/manifest.h"
#include "gtm/traffic/publish/good.h"
#include "gtm/traffic/publish/in_force.h"
#include "gtm/traffic/publish/kept_int.h"
#include "gtm/traffic/publish/publish_int.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FOLDER    "kept" /* of data_dir */
#define RUN       "run"
#define AGAIN_MS  10000 /* a ledger that could not be written is tried again */
#define KEY_BYTES (KEPT__NAME_MAX + 16)
#define GOOD      GTM_GOOD_FOLDER "/"

const struct kept__kind kept__kinds[GTM_KEPT_KINDS] = {
    [GTM_KEPT_REVISION] = {"revision", "intent/", "current", "intent", "revision"},
    [GTM_KEPT_INTENT] = {"intent", GOOD, GTM_MANIFEST_MAIN, "intent", "configuration"},
    [GTM_KEPT_ZONE] = {"zone", GOOD, NULL, "zone/", "zone file"},
    [GTM_KEPT_COPY] = {"copy", "zones/", NULL, "zone/", "copy from the primaries"},
    [GTM_KEPT_LATENCY] = {"latency", GOOD, NULL, "policy/", "table of latencies"},
    [GTM_KEPT_GEO] = {"geo", "", GTM_GEO_KEPT, "geo", "geography"}};

uint64_t gtm_kept_print(const char *sha256)
{
    char first[17];
    snprintf(first, sizeof(first), "%.16s", sha256);
    return strtoull(first, NULL, 16);
}

/* --- entries --- */

static const char *key_of(enum gtm_kept_kind kind, const char *name, char out[KEY_BYTES])
{
    snprintf(out, KEY_BYTES, "%s%s", kept__kinds[kind].folder, name);
    return out;
}

struct kept__entry *kept__entry(struct gtm_kept *kept, enum gtm_kept_kind kind, const char *name,
                                bool make)
{
    char key[KEY_BYTES];
    name = kept__kinds[kind].name ? kept__kinds[kind].name : name;
    size_t len = name ? strlen(name) : 0;
    if (len == 0 || len > KEPT__NAME_MAX || name[0] == '.' || strchr(name, '/'))
        return NULL;
    struct kept__entry *entry = gtm_map_get(kept->entries, key_of(kind, name, key));
    if (entry || !make || !(entry = gtm_calloc(1, sizeof(*entry) + len + 1)))
        return entry;
    entry->kind = kind;
    entry->read = true;
    entry->thing.flows = kind != GTM_KEPT_REVISION && kind != GTM_KEPT_INTENT;
    memcpy(entry->name, name, len);
    if (gtm_map_put(kept->entries, key, entry, NULL) == GTM_OK)
        return entry;
    gtm_free(entry);
    return NULL;
}

struct kept__entry *kept__next(const struct gtm_kept *kept, size_t *it)
{
    const char *key = NULL;
    void *entry = NULL;
    return gtm_map_next(kept->entries, it, &key, &entry) ? entry : NULL;
}

static struct policy_sight sight_of(const struct gtm_kept *kept, const struct gtm_kept_version *v)
{
    return (struct policy_sight){.print = v->print,
                                 .rev = v->rev,
                                 .load = kept->load,
                                 .served_ms = kept->served_ms,
                                 .wall_ms = gtm_wall_ms(kept->clock),
                                 .dry = v->dry,
                                 .wanted = !v->own};
}

/* Locks, unless it returns NULL; *ret_was is for `leave`. */
static struct kept__entry *enter(struct gtm_kept *kept, enum gtm_kept_kind kind, const char *name,
                                 struct policy_thing *ret_was)
{
    if (!kept)
        return NULL;
    pthread_mutex_lock(&kept->lock);
    struct kept__entry *entry = kept__entry(kept, kind, name, true);
    if (entry)
        *ret_was = entry->thing;
    else
        pthread_mutex_unlock(&kept->lock);
    return entry;
}

static void unlock(struct gtm_kept *kept)
{
    kept__flush(kept);
    pthread_mutex_unlock(&kept->lock);
}

static void leave(struct gtm_kept *kept, const struct kept__entry *entry,
                  const struct policy_thing *was)
{
    kept__changed(kept, entry, was);
    unlock(kept);
}

static void change_all(struct gtm_kept *kept, void (*change)(struct policy_thing *thing))
{
    struct kept__entry *entry;
    for (size_t it = 0; (entry = kept__next(kept, &it)) != NULL;) {
        struct policy_thing was = entry->thing;
        change(&entry->thing);
        kept__changed(kept, entry, &was);
    }
}

/* --- life --- */

static void step_back(struct gtm_kept *kept, struct kept__entry *entry,
                      const struct policy_thing *was)
{
    for (unsigned i = 0; i < entry->thing.count; i++) {
        const struct policy_version *v = &entry->thing.versions[i];
        const struct policy_version *before = policy_version_of(was, v->print);
        if (!(v->flags & POLICY_VERSION_SUSPECT) || (before->flags & POLICY_VERSION_SUSPECT))
            continue;
        entry->judged = true;
        kept__log_suspect(entry, v);
        if (entry->kind != GTM_KEPT_REVISION && v->flags & POLICY_VERSION_WANTED)
            kept__restore(kept, entry);
    }
    kept__changed(kept, entry, was);
}

/* False: out of memory. */
static bool judge(struct gtm_kept *kept, const struct gtm_death *last)
{
    const struct policy_remains remains = {last->stopped, last->signal, last->same_boot,
                                           last->memory_kills};
    const struct policy_death death = {policy_probation_end(&remains), last->signal, last->at_ms};
    size_t count = gtm_map_count(kept->entries), it = 0;
    struct policy_thing **things = gtm_calloc(count + 1, sizeof(struct policy_thing *));
    struct policy_thing *were = gtm_calloc(count + 1, sizeof(*were));
    bool ok = things && were;
    for (size_t i = 0; ok && i < count; i++) {
        things[i] = &kept__next(kept, &it)->thing;
        were[i] = *things[i];
    }
    size_t suspects = ok ? policy_probation_start(things, count, &death) : 0;
    it = 0;
    for (size_t i = 0; ok && i < count; i++)
        step_back(kept, kept__next(kept, &it), &were[i]);
    if (ok && kept->ours && (suspects || kept->fd < 0))
        kept__rewrite(kept, suspects > 0);
    kept__flush(kept);
    gtm_free(things);
    gtm_free(were);
    return ok;
}

static void claim(struct gtm_kept *kept, bool inherit, struct gtm_death *ret_last)
{
    struct gtm_error err = {0};
    char *run = gtm_fs_join(kept->dir, RUN);
    int rc = run ? gtm_fs_mkdirs(kept->data_dir, 0750, &err) : gtm_error_nomem(&err);
    *ret_last = (struct gtm_death){.stopped = true};
    if (rc == GTM_OK)
        rc = gtm_fs_mkdirs(kept->dir, 0750, &err);
    bool busy = rc == GTM_OK && (rc = gtm_death_open(run, inherit, ret_last, &err)) == GTM_EEXIST;
    if (rc != GTM_OK && !busy)
        kept__fault(kept, &err);
    kept->ours = rc == GTM_OK;
    gtm_free(run);
}

static void watch(struct gtm_kept *kept)
{
    struct gtm_error err = {0};
    if (kept->ours && gtm_death_watch(&err) != GTM_OK)
        kept__fault(kept, &err);
}

struct gtm_kept *gtm_kept_open(const char *data_dir, const struct gtm_clock *clock, bool ran)
{
    struct gtm_death last;
    struct gtm_kept *kept = gtm_calloc(1, sizeof(*kept));
    if (!kept)
        return NULL;
    *kept = (struct gtm_kept){.clock = clock,
                              .data_dir = gtm_strdup(data_dir),
                              .dir = gtm_fs_join(data_dir, FOLDER),
                              .entries = gtm_map_new(),
                              .looked_ms = gtm_mono_ms(clock),
                              .fd = -1};
    pthread_mutex_init(&kept->lock, NULL);
    bool ok = kept->data_dir && kept->dir && kept->entries;
    if (ok) {
        claim(kept, false, &last);
        kept->inherits = !kept__read(kept) && ran;
    }
    if (ok && judge(kept, &last)) {
        watch(kept); /* last: until here the death before is still to be read */
        return kept;
    }
    gtm_kept_free(kept);
    return NULL;
}

static void write_anew(struct gtm_kept *kept)
{
    struct gtm_death last;
    kept->tried_ms = kept->served_ms;
    if (!kept->ours)
        claim(kept, true, &last);
    if (kept->ours)
        kept__rewrite(kept, false);
    watch(kept);
}

void gtm_kept_take(struct gtm_kept *kept)
{
    if (!kept)
        return;
    pthread_mutex_lock(&kept->lock);
    if (!kept->ours)
        write_anew(kept);
    unlock(kept);
}

void gtm_kept_pause(struct gtm_kept *kept, bool paused)
{
    if (!kept)
        return;
    pthread_mutex_lock(&kept->lock);
    kept->paused = paused;
    if (!paused) { /* the other one may have had the files already */
        kept->ours = false;
        write_anew(kept);
    }
    unlock(kept);
}

void gtm_kept_free(struct gtm_kept *kept)
{
    if (!kept)
        return;
    gtm_fs_close(kept->fd);
    gtm_map_free(kept->entries, gtm_free);
    gtm_buf_fini(&kept->unwritten);
    pthread_mutex_destroy(&kept->lock);
    gtm_free(kept->data_dir);
    gtm_free(kept->dir);
    gtm_free(kept);
}

/* --- loads --- */

static void adopt(struct gtm_kept *kept, struct kept__entry *entry,
                  const struct gtm_kept_version *version)
{
    struct policy_sight sight = sight_of(kept, version);
    if (!version->print || entry->judged)
        return;
    sight.wall_ms = kept__written_ms(kept, entry);
    if (policy_probation_adopt(&entry->thing, &sight) &&
        (entry->kind == GTM_KEPT_REVISION || kept__copy(kept, entry, version->print)))
        policy_probation_mark(&entry->thing, version->print, POLICY_VERSION_COPY);
}

void gtm_kept_adopt(struct gtm_kept *kept, const struct gtm_kept_version *version)
{
    struct policy_thing was;
    struct kept__entry *entry = enter(kept, version->kind, version->name, &was);
    if (!entry)
        return;
    if (!entry->met)
        adopt(kept, entry, version);
    entry->met = true;
    leave(kept, entry, &was);
}

int gtm_kept_read(struct gtm_kept *kept, const struct gtm_kept_version *version,
                  struct gtm_error *err)
{
    char words[KEPT__WORDS_BYTES];
    struct policy_thing was;
    struct kept__entry *entry = enter(kept, version->kind, version->name, &was);
    int rc = GTM_OK;
    if (!entry)
        return rc;
    if (!entry->met && !kept__kinds[entry->kind].name)
        adopt(kept, entry, &(struct gtm_kept_version){.print = kept__stranger(kept, entry)});
    entry->met = entry->read = true;
    kept->load += !entry->thing.flows; /* an intent begins a load, also a dry one */
    kept->coming = true;
    kept->due_ms = 0;
    struct policy_sight sight = sight_of(kept, version);
    if (!policy_probation_read(&entry->thing, &sight))
        rc = gtm_error_set(
            err, GTM_EBLOCKED, "%s; it is not loaded again here before a gtmctl reload",
            kept__death_words(policy_version_of(&entry->thing, version->print), words));
    leave(kept, entry, &was);
    return rc;
}

void gtm_kept_read_ends(struct gtm_kept *kept, const struct gtm_kept_version *version, bool fine)
{
    struct policy_thing was;
    struct kept__entry *entry = enter(kept, version->kind, version->name, &was);
    if (!entry)
        return;
    policy_probation_read_ends(&entry->thing, version->print, fine);
    kept->coming = true;
    leave(kept, entry, &was);
}

void gtm_kept_saved(struct gtm_kept *kept, const struct gtm_kept_version *version)
{
    struct policy_thing was;
    struct kept__entry *entry = enter(kept, version->kind, version->name, &was);
    if (!entry)
        return;
    if (policy_version_of(&entry->thing, version->print) && kept__copy(kept, entry, version->print))
        policy_probation_mark(&entry->thing, version->print, POLICY_VERSION_COPY);
    leave(kept, entry, &was);
}

/* --- what is in force --- */

/* The one that was read as this revision last; 0: none. */
static uint64_t print_of_rev(const struct policy_thing *thing, int64_t rev)
{
    uint64_t print = 0;
    for (unsigned i = 0; rev && i < thing->count; i++) {
        const struct policy_version *v = &thing->versions[i];
        if (v->coming_rev == rev && !(v->flags & POLICY_VERSION_SUSPECT) &&
            (!print || v->flags & POLICY_VERSION_COMING))
            print = v->print;
    }
    return print;
}

static void serves(struct gtm_kept *kept, struct gtm_kept_version version)
{
    struct kept__entry *entry = kept__entry(kept, version.kind, version.name, false);
    if (!entry)
        return;
    entry->pass = kept->pass;
    if (entry->thing.flows && !entry->read && entry->served == version.print)
        return; /* as most of 10,000 zones, when one has changed */
    entry->read = false;
    entry->served = version.print;
    struct policy_thing was = entry->thing;
    if (version.kind == GTM_KEPT_REVISION) {
        version.print = print_of_rev(&was, version.rev);
        policy_probation_mark(&entry->thing, version.print, POLICY_VERSION_COPY);
    }
    if (kept->inherits && was.count == 1)
        policy_probation_mark(&entry->thing, version.print, POLICY_VERSION_EARNED);
    struct policy_sight sight = sight_of(kept, &version);
    policy_probation_serves(&entry->thing, &sight);
    policy_probation_settle(&entry->thing);
    kept__changed(kept, entry, &was);
}

/* Should it come back, its file counts as good; but a suspect stays one. */
static void forget_unnamed(struct gtm_kept *kept)
{
    char key[KEY_BYTES];
    struct kept__entry *entry;
    for (size_t it = 0; (entry = kept__next(kept, &it)) != NULL;) {
        if (entry->pass == kept->pass)
            continue;
        struct policy_thing was = entry->thing;
        policy_probation_leaves(&entry->thing);
        entry->read = true;
        kept__changed(kept, entry, &was);
        if (!entry->thing.count)
            gtm_free(gtm_map_remove(kept->entries, key_of(entry->kind, entry->name, key)));
    }
}

void gtm_kept_serves(struct gtm_kept *kept, const struct gtm_in_force *now, int64_t rev)
{
    const struct gtm_intent *intent = now->intent;
    const struct gtm__latency *latency = now->compiled->latency;
    char name[GTM__ZONE_FILE_BYTES];
    if (!kept)
        return;
    pthread_mutex_lock(&kept->lock);
    kept->pass++;
    serves(kept, (struct gtm_kept_version){.kind = now->node->has_etcd ? GTM_KEPT_REVISION
                                                                       : GTM_KEPT_INTENT,
                                           .print = gtm_kept_print(intent->sha256),
                                           .rev = rev});
    if (now->node->geo_databases_count)
        serves(kept, (struct gtm_kept_version){.kind = GTM_KEPT_GEO,
                                               .print = now->geo ? now->geo->print.hash : 0});
    for (size_t z = 0; z < intent->zones_count; z++) {
        gtm__zone_file(&intent->zones[z], name);
        serves(kept, (struct gtm_kept_version){.kind = intent->zones[z].file ? GTM_KEPT_ZONE
                                                                             : GTM_KEPT_COPY,
                                               .name = name,
                                               .print = now->compiled->zones[z].print});
    }
    for (size_t p = 0; latency && p < latency->policies; p++) {
        if (intent->policies[p].steer != GTM_STEER_LATENCY)
            continue;
        snprintf(name, sizeof(name), "%s" GTM__LATENCY_SUFFIX, intent->policies[p].name);
        serves(kept, (struct gtm_kept_version){
                         .kind = GTM_KEPT_LATENCY, .name = name, .print = latency->prints[p]});
    }
    forget_unnamed(kept);
    kept->inherits = false;
    kept->load++;
    kept->due_ms = 0;
    unlock(kept);
}

static void earn(struct gtm_kept *kept)
{
    struct kept__entry *entry;
    kept->due_ms = UINT64_MAX;
    for (size_t it = 0; (entry = kept__next(kept, &it)) != NULL;) {
        struct policy_thing was = entry->thing;
        uint64_t due_ms = policy_probation_earn(&entry->thing, kept->served_ms);
        kept->due_ms = due_ms < kept->due_ms ? due_ms : kept->due_ms;
        kept__changed(kept, entry, &was);
    }
}

bool gtm_kept_second(struct gtm_kept *kept, bool idle)
{
    if (!kept)
        return false;
    pthread_mutex_lock(&kept->lock);
    uint64_t now_ms = gtm_mono_ms(kept->clock);
    kept->served_ms = policy_probation_clock(kept->served_ms, now_ms - kept->looked_ms);
    kept->looked_ms = now_ms;
    if (idle && kept->coming) {
        change_all(kept, policy_probation_settle);
        kept->coming = false;
        kept->load++;
    }
    if (kept->served_ms >= kept->due_ms)
        earn(kept);
    if (kept->fault.code && kept->served_ms - kept->tried_ms >= AGAIN_MS)
        write_anew(kept);
    bool probation = kept->due_ms != UINT64_MAX || kept->coming;
    unlock(kept);
    return probation;
}

bool gtm_kept_pardon(struct gtm_kept *kept)
{
    const struct kept__entry *entry;
    bool any = false;
    if (!kept)
        return false;
    pthread_mutex_lock(&kept->lock);
    for (size_t it = 0; !any && (entry = kept__next(kept, &it)) != NULL;)
        any = policy_version_with(&entry->thing, POLICY_VERSION_SUSPECT) != NULL;
    if (any)
        change_all(kept, policy_probation_pardon);
    unlock(kept);
    return any;
}

void gtm_kept_unwanted(struct gtm_kept *kept)
{
    struct policy_thing was;
    struct kept__entry *entry = enter(kept, GTM_KEPT_REVISION, NULL, &was);
    if (!entry)
        return;
    policy_probation_unwanted(&entry->thing);
    leave(kept, entry, &was);
}
