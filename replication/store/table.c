/* SPDX-License-Identifier: Apache-2.0
 *
 * See table.h. Every reading compares what is parsed with the store's copy, so it is of one
 * revision also when another watch of the same store asks before ours is notified.
 */
#include "replication/store/table.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/coord/store_etcd.h"
#include "replication/core/checks/age.h"
#include "replication/core/documents/documents.h"
#include "replication/core/drills/ledger.h"
#include "replication/store/cut.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define VOTES_MAX 256

enum kind { SPEC, OWN, SYNC, REPORT, VOTE, POOLER };

struct doc {
    int64_t revision;     /* that was parsed; 0 = none */
    uint64_t serial;      /* of that parsing */
    uint64_t spec_serial; /* the serial of the spec or trial whose indexes it has */
    uint64_t heard_ms;
    struct repl_transit transit; /* a report's */
    void *parsed;
    char *unparsed;                     /* key and why; NULL = it parses */
    struct repl_probe_vote *votes;      /* a spec's: the array that its view points to */
    struct repl_pooler_report *poolers; /* the same */
    size_t votes_cap, poolers_cap;
};

struct repl_table {
    struct repl_table_opts opts;
    struct gtm_store_watch *watch;
    struct gtm_timer *timer;
    struct gtm_map *docs;    /* by key */
    struct gtm_map *changed; /* names of groups for which opts.changed is due */
    struct repl_cuts *cuts;  /* NULL without opts.detects_cuts */
    bool notify_all;
    uint64_t serial;
    struct repl_moving moving;
    int64_t moving_stamp;
    bool counted; /* those two hold */
};

/* One repl_table_get. */
struct reading {
    struct repl_table *table;
    struct repl_group *group;
    const char *name;
    struct doc *spec;
    bool no_memory;
};

const char *repl_key(const char *group, const char *what, const char *name,
                     char out[REPL_KEY_BYTES])
{
    size_t at = strlen(REPL_PREFIX);
    memcpy(out, REPL_PREFIX, at + 1);
    GTM_STR_PATH(out + at, REPL_KEY_BYTES - at, group, what, name);
    return out;
}

const char *repl_tally_key(const char *group, const char *member, char out[REPL_KEY_BYTES])
{
    snprintf(out, REPL_KEY_BYTES, REPL_PREFIX "%.63s/member/%.63s/" REPL_LEDGER, group, member);
    return out;
}

struct gtm_store_entry repl_store_entry(const struct gtm_store *store, const char *key)
{
    struct gtm_store_entry entry;
    return gtm_store_get(store, key, &entry) == GTM_OK ? entry : (struct gtm_store_entry){0};
}

struct gtm_json *repl_lineage_read(const struct gtm_store *store, const char *group, int64_t epoch)
{
    char key[REPL_KEY_BYTES];
    snprintf(key, sizeof(key), REPL_PREFIX "%s/lineage/%" PRId64, group, epoch);
    const struct gtm_store_entry entry = repl_store_entry(store, key);
    return entry.value ? gtm_json_parse(entry.value, entry.value_len, NULL) : NULL;
}

/* What follows the group's name in a key under REPL_PREFIX; NULL: it is no group's. */
static const char *split_key(const char *key, char ret_group[REPL_NAME_BYTES])
{
    const char *name = key + strlen(REPL_PREFIX);
    size_t len = strcspn(name, "/");
    if (!len || len >= REPL_NAME_BYTES || !name[len])
        return NULL;
    memcpy(ret_group, name, len);
    ret_group[len] = '\0';
    return name + len + 1;
}

/* --- documents --- */

static void free_doc(void *arg)
{
    struct doc *doc = arg;
    if (!doc)
        return;
    gtm_free(doc->parsed);
    gtm_free(doc->unparsed);
    gtm_free(doc->votes);
    gtm_free(doc->poolers);
    gtm_free(doc);
}

static struct doc *doc_of(struct repl_table *table, const char *key)
{
    return gtm_map_ensure(table->docs, key, sizeof(struct doc));
}

static int parse_doc(enum kind kind, const struct repl_spec *spec,
                     const struct gtm_store_entry *entry, struct doc *doc, struct gtm_error *err)
{
    static const size_t bytes[] = {
        sizeof(struct repl_spec),       sizeof(struct repl_own),
        sizeof(struct repl_sync),       sizeof(struct repl_report),
        sizeof(struct repl_probe_vote), sizeof(struct repl_pooler_report)};
    if (!doc->parsed)
        doc->parsed = gtm_malloc(bytes[kind]);
    if (!doc->parsed)
        return GTM_ENOMEM;
    switch (kind) {
    case SPEC:
        return repl_spec_parse(entry->value, entry->value_len, doc->parsed, err);
    case OWN:
        return repl_own_parse(spec, entry->value, entry->value_len, doc->parsed, err);
    case SYNC:
        return repl_sync_parse(spec, entry->value, entry->value_len, doc->parsed, err);
    case REPORT:
        return repl_report_parse(spec, entry->value, entry->value_len, doc->parsed, err);
    case POOLER:
        return repl_pooler_report_parse(entry->value, entry->value_len, doc->parsed, err);
    default:
        return repl_probe_vote_parse(entry->value, entry->value_len, doc->parsed, err);
    }
}

/* NULL: out of memory. */
static struct doc *read_entry(struct reading *r, enum kind kind,
                              const struct gtm_store_entry *entry)
{
    struct doc *doc = doc_of(r->table, entry->key);
    if (doc && doc->revision == entry->revision &&
        (!r->spec || doc->spec_serial == r->spec->serial))
        return doc;
    struct gtm_error err = {0};
    int rc = doc ? parse_doc(kind, r->group->view.spec, entry, doc, &err) : GTM_ENOMEM;
    if (rc != GTM_OK)
        gtm_error_wrap(&err, "%s", entry->key);
    char *unparsed = rc == GTM_EPARSE ? gtm_strdup(err.text) : NULL;
    if (rc != GTM_OK && !unparsed) {
        r->no_memory = true;
        return NULL;
    }
    gtm_free(doc->unparsed);
    doc->unparsed = unparsed;
    doc->revision = entry->revision;
    doc->serial = ++r->table->serial;
    doc->spec_serial = r->spec ? r->spec->serial : 0;
    return doc;
}

/* NULL also when it is absent. */
static struct doc *read_key(struct reading *r, enum kind kind, const char *what, const char *name)
{
    char key[REPL_KEY_BYTES];
    struct gtm_store_entry entry;
    if (gtm_store_get(r->table->opts.store, repl_key(r->name, what, name, key), &entry) != GTM_OK)
        return NULL;
    return read_entry(r, kind, &entry);
}

/* --- reading a group --- */

static int read_vote(void *arg, const struct gtm_store_entry *entry)
{
    struct reading *r = arg;
    struct repl_view *view = &r->group->view;
    const struct doc *doc = read_entry(r, VOTE, entry);
    if (!doc)
        return GTM_ENOMEM;
    const struct repl_probe_vote *vote = doc->parsed;
    /* Under another region's key it would be a second vote. */
    if (doc->unparsed || view->votes_count == VOTES_MAX ||
        strcmp(vote->region, strrchr(entry->key, '/') + 1) != 0) {
        r->group->unparsed = doc->unparsed ? doc->unparsed : entry->key;
        return GTM_OK;
    }
    if (GTM_GROW(r->spec->votes, r->spec->votes_cap, view->votes_count + 1) != GTM_OK)
        return GTM_ENOMEM;
    r->spec->votes[view->votes_count] = *vote;
    r->spec->votes[view->votes_count++].heard_ms = doc->heard_ms;
    view->votes = r->spec->votes;
    return GTM_OK;
}

static int read_pooler(void *arg, const struct gtm_store_entry *entry)
{
    struct reading *r = arg;
    struct repl_view *view = &r->group->view;
    const struct doc *doc = read_entry(r, POOLER, entry);
    if (!doc)
        return GTM_ENOMEM;
    if (doc->unparsed || view->poolers_count == REPL_POOLERS_MAX) {
        r->group->unparsed = doc->unparsed ? doc->unparsed : "a pooler beyond the first 256";
        return GTM_OK;
    }
    if (GTM_GROW(r->spec->poolers, r->spec->poolers_cap, view->poolers_count + 1) != GTM_OK)
        return GTM_ENOMEM;
    r->spec->poolers[view->poolers_count] = *(const struct repl_pooler_report *)doc->parsed;
    r->spec->poolers[view->poolers_count++].heard_ms = doc->heard_ms;
    view->poolers = r->spec->poolers;
    return GTM_OK;
}

/* An agent that is too old counts as silent, so nothing waits for it or is entrusted to it, and its
 * database goes on. Its report stays known: after a cold upgrade it may be all that tells how far
 * that member has been. When it came is kept apart, because that agent still renews its write
 * lease, and can still show that a primary is alive. */
static void add_report(struct repl_view *view, int member, struct doc *doc)
{
    const struct repl_report *report = doc->parsed;
    view->reports[member] = report;
    if (report->level >= GTM_LEVEL_PREVIOUS) {
        view->heard_ms[member] = doc->heard_ms;
        view->late_ms[member] = repl_transit_note(&doc->transit, report, doc->heard_ms);
    } else {
        view->too_old_ms[member] = doc->heard_ms;
    }
}

static void read_reports(struct reading *r)
{
    struct repl_view *view = &r->group->view;
    char prefix[REPL_KEY_BYTES];
    for (int m = 0; m < view->spec->members_count; m++) {
        struct doc *doc = read_key(r, REPORT, "member", view->spec->members[m].name);
        if (doc && doc->unparsed)
            r->group->unparsed = doc->unparsed;
        else if (doc)
            add_report(view, m, doc);
    }
    if (gtm_store_list(r->table->opts.store, repl_key(r->name, "seen", "", prefix), read_vote, r) !=
            GTM_OK ||
        gtm_store_list(r->table->opts.store, repl_key(r->name, "pooler", "", prefix), read_pooler,
                       r) != GTM_OK)
        r->no_memory = true;
}

static int read_group(struct reading *r, struct gtm_error *err)
{
    struct repl_group *group = r->group;
    if (strlen(r->name) < REPL_NAME_BYTES && !strchr(r->name, '/'))
        r->spec = read_key(r, SPEC, group->trial ? "trial" : "spec", NULL);
    if (!r->spec)
        return gtm_error_set(err, GTM_ENOTFOUND, "etcd has no database cluster %s", r->name);
    group->spec_revision = r->spec->revision;
    if (r->spec->unparsed)
        return gtm_error_set(err, GTM_EPARSE, "%s", r->spec->unparsed);
    const struct repl_spec *spec = r->spec->parsed;
    if (strcmp(spec->name, r->name) != 0)
        return gtm_error_set(err, GTM_EPARSE,
                             REPL_PREFIX "%s/spec belongs to another database cluster", r->name);
    group->view.spec = spec;
    if (group->trial) {
        group->trial_ms = r->spec->heard_ms;
        read_reports(r);
        return GTM_OK;
    }
    const struct doc *own = read_key(r, OWN, "own", NULL), *sync = read_key(r, SYNC, "sync", NULL);
    group->own_revision = own ? own->revision : 0;
    group->sync_revision = sync ? sync->revision : 0;
    if (own && sync) {
        if (own->unparsed || sync->unparsed)
            return gtm_error_set(err, GTM_EPARSE, "%s",
                                 own->unparsed ? own->unparsed : sync->unparsed);
        group->view.own = own->parsed;
        group->view.sync = sync->parsed;
    } else if (own || sync) {
        return gtm_error_set(err, GTM_EPARSE, REPL_PREFIX "%s/%s is missing", r->name,
                             own ? "sync" : "own");
    }
    read_reports(r);
    return GTM_OK;
}

static int get_group(struct repl_table *table, const char *group, bool trial,
                     struct repl_group *ret, struct gtm_error *err)
{
    static const struct repl_sync no_sync;
    *ret = (struct repl_group){.view = {.own = &repl_own_none,
                                        .sync = &no_sync,
                                        .linked_ms = gtm_store_etcd_linked_ms(table->opts.store),
                                        .cut_off = repl_cuts_has(table->cuts, group),
                                        .store_epoch = gtm_store_etcd_epoch(table->opts.store),
                                        .now_ms = gtm_mono_ms(table->opts.clock),
                                        .wall_ms = gtm_wall_ms(table->opts.clock),
                                        .boot_ms = gtm_boot_ms()},
                               .trial = trial};
    struct reading r = {.table = table, .group = ret, .name = group};
    int rc = read_group(&r, err);
    return r.no_memory ? gtm_error_nomem(err) : rc;
}

int repl_table_get(struct repl_table *table, const char *group, struct repl_group *ret,
                   struct gtm_error *err)
{
    return get_group(table, group, false, ret, err);
}

int repl_table_get_trial(struct repl_table *table, const char *group, struct repl_group *ret,
                         struct gtm_error *err)
{
    if (get_group(table, group, false, ret, NULL) != GTM_ENOTFOUND)
        return gtm_error_set(err, GTM_ENOTFOUND, "the dry run of database cluster %s is over",
                             group);
    return get_group(table, group, true, ret, err);
}

struct walk {
    void (*visit)(void *arg, const char *group);
    void *arg;
};

static int visit_spec(void *arg, const struct gtm_store_entry *entry)
{
    const struct walk *walk = arg;
    char group[REPL_NAME_BYTES];
    const char *what = split_key(entry->key, group);
    if (what && strcmp(what, "spec") == 0)
        walk->visit(walk->arg, group);
    return GTM_OK;
}

void repl_table_each(struct repl_table *table, void (*visit)(void *arg, const char *group),
                     void *arg)
{
    /* A store over etcd lists without allocating. */
    (void)!gtm_store_list(table->opts.store, REPL_PREFIX, visit_spec, &(struct walk){visit, arg});
}

static void count_moving(void *arg, const char *name)
{
    struct repl_table *table = arg;
    struct repl_group group;
    if (repl_table_get(table, name, &group, NULL) != GTM_OK || !repl_is_moving(group.view.own))
        return;
    table->moving.all++;
    table->moving.drills += group.view.own->practice;
}

struct repl_moving repl_table_moving(struct repl_table *table, int64_t stamp)
{
    if (!table->counted || table->moving_stamp != stamp) {
        table->moving = (struct repl_moving){0};
        repl_table_each(table, count_moving, table);
        table->moving_stamp = stamp;
        table->counted = true;
    }
    return table->moving;
}

/* --- changes --- */

static void on_change(void *arg, const struct gtm_store_entry *entry)
{
    struct repl_table *table = arg;
    char group[REPL_NAME_BYTES];
    const char *what = split_key(entry->key, group);
    if (!what)
        return;
    repl_cuts_heard(table->cuts);
    table->counted &= strcmp(what, "own") != 0 && strcmp(what, "spec") != 0;
    struct doc *doc = entry->value ? doc_of(table, entry->key) : NULL;
    if (doc) {
        doc->revision = 0; /* a restored store may have another text at the same revision */
        doc->heard_ms =
            gtm_store_etcd_linked_ms(table->opts.store) ? gtm_mono_ms(table->opts.clock) : 0;
    } else {
        free_doc(gtm_map_remove(table->docs, entry->key));
    }
    if (!table->opts.changed)
        return;
    if (gtm_map_put(table->changed, group, table, NULL) != GTM_OK)
        table->notify_all = true;
    gtm_timer_soon(table->timer, 0);
}

static void on_notify_timer(void *arg)
{
    struct repl_table *table = arg;
    const char *group;
    if (table->notify_all)
        repl_table_each(table, table->opts.changed, table->opts.ctx);
    table->notify_all = false;
    for (size_t it = 0; gtm_map_next(table->changed, &it, &group, NULL);) {
        table->opts.changed(table->opts.ctx, group);
        gtm_map_remove(table->changed, group);
    }
}

struct repl_table *repl_table_new(const struct repl_table_opts *opts)
{
    struct repl_table *table = gtm_calloc(1, sizeof(*table));
    if (!table)
        return NULL;
    *table =
        (struct repl_table){.opts = *opts,
                            .watch = gtm_store_watch(opts->store, REPL_PREFIX, on_change, table),
                            .timer = gtm_timer_new(opts->loop, on_notify_timer, table),
                            .docs = gtm_map_new(),
                            .changed = gtm_map_new(),
                            .notify_all = true};
    if (!opts->clock)
        table->opts.clock = gtm_clock_system();
    if (opts->detects_cuts)
        table->cuts = repl_cuts_new(table, &table->opts);
    if (!table->watch || !table->timer || !table->docs || !table->changed ||
        (opts->detects_cuts && !table->cuts)) {
        repl_table_free(table);
        return NULL;
    }
    if (opts->changed)
        gtm_timer_start(table->timer, 0);
    return table;
}

void repl_table_free(struct repl_table *table)
{
    if (!table)
        return;
    gtm_store_unwatch(table->opts.store, table->watch);
    repl_cuts_free(table->cuts);
    gtm_timer_free(table->timer);
    gtm_map_free(table->docs, free_doc);
    gtm_map_free(table->changed, NULL);
    gtm_free(table);
}

/* --- writing --- */

/* text NULL: it is only compared. */
static void add_step(struct repl_writes *writes, const char *group, const char *what,
                     const char *text, int64_t expect)
{
    size_t n = writes->count++;
    writes->changes[n] =
        (struct gtm_store_change){.kind = text ? GTM_STORE_PUT : GTM_STORE_CHECK,
                                  .key = repl_key(group, what, NULL, writes->keys[n]),
                                  .value = text,
                                  .value_len = text ? strlen(text) : 0,
                                  .expect = expect};
}

/* Agents cannot read the journal, and need the parent of own's operation to log its trace. */
static char *print_own(const struct repl_spec *spec, const struct repl_change *change)
{
    char *text = repl_own_print(spec, &change->own);
    if (!text || !change->has_op || strcmp(change->op.id, change->own.operation) != 0)
        return text;
    struct gtm_json *own = gtm_json_parse(text, strlen(text), NULL);
    gtm_free(text);
    gtm_json_add_str(own, "parent", change->op.parent);
    return own ? gtm_json_take(own) : NULL;
}

/* lint: late — goes with the group's spec, own and sync, over their revisions. */
int repl_writes_init(const struct repl_group *group, const struct repl_change *change,
                     struct repl_writes *ret)
{
    const struct repl_spec *spec = group->view.spec;
    *ret = (struct repl_writes){.own = change->has_own ? print_own(spec, change) : NULL,
                                .sync =
                                    change->has_sync ? repl_sync_print(spec, &change->sync) : NULL};
    if ((change->has_own && !ret->own) || (change->has_sync && !ret->sync)) {
        repl_writes_fini(ret);
        return GTM_ENOMEM;
    }
    add_step(ret, spec->name, "spec", NULL, group->spec_revision);
    add_step(ret, spec->name, "own", ret->own, group->own_revision);
    add_step(ret, spec->name, "sync", ret->sync, group->sync_revision);
    if (change->has_own && change->has_lineage) {
        char what[32];
        snprintf(what, sizeof(what), "lineage/%" PRId64, change->own.epoch);
        add_step(ret, spec->name, what, ret->own, GTM_STORE_ANY);
    }
    return GTM_OK;
}

void repl_writes_fini(struct repl_writes *writes)
{
    gtm_free(writes->own);
    gtm_free(writes->sync);
    writes->own = writes->sync = NULL;
    writes->count = 0;
}
