/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps each group's spec in line with the configuration. Every node compares, so that each can say
 * why a group waits. Any controller writes, while it serves the revision that intent/cur names. A
 * commit holds only if intent/cur, spec, own and sync are as they were read.
 *
 * The spec of a group that leaves the configuration becomes "group/<name>/left", because own and
 * sync stay, and cannot be read without the members that they name. If the group returns, anything
 * may have been done by hand meanwhile. So own and sync are deleted, the spec remembers their
 * epoch, and the group is initialised again.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/turn.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/failover/groups/groups_int.h"
#include "gtm/model/revision/manifest.h"
#include "replication/core/documents/documents.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BEHIND_MS 50 /* between checks whether this node serves the current configuration */

/* --- commits --- */

static void note_failure(struct gtm_groups *groups, int code)
{
    struct gtm__group *g = gtm_map_get(groups->all, groups->committed_for);
    if (code == GTM_OK || code == GTM_ECONFLICT) /* another controller was first */
        return;
    if (g)
        snprintf(g->why, sizeof(g->why),
                 "its configuration cannot be written (%s): gtmctl status shows the state of etcd",
                 gtm_err_text(code));
    else
        gtm_log(GTM_LOG_WARN, "groups", "old keys were not deleted; trying again",
                gtm_kv_str("why", gtm_err_text(code)));
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct gtm_groups *groups = arg;
    note_failure(groups, result->code);
    gtm_timer_soon(groups->specs_timer, 0);
}

bool gtm_groups__may_commit(const struct gtm_groups *groups)
{
    struct gtm_store_etcd_info info;
    gtm_store_etcd_info(groups->opts.store, &info);
    return gtm_groups__is_controller(groups) && !gtm_docs_busy(&groups->docs, NULL) &&
           info.link == GTM_STORE_FRESH && !info.unwritable[0];
}

void gtm_groups__commit(struct gtm_groups *groups, const char *group,
                        const struct gtm_store_change *changes, size_t count)
{
    const struct gtm_doc_write write = {.key = changes->key,
                                        .text = changes->value,
                                        .remove = changes->kind == GTM_STORE_DELETE,
                                        .expect = changes->expect,
                                        .more = changes + 1,
                                        .more_count = count - 1};
    snprintf(groups->committed_for, sizeof(groups->committed_for), "%s", group);
    note_failure(groups, gtm_docs_write(&groups->docs, &write, on_committed, groups));
}

/* --- one group --- */

/* What holds for all groups of one turn. */
struct round {
    struct gtm_groups *groups;
    int64_t rev, cur_revision; /* of the intent; of intent/cur in the store */
};

enum { SPEC, LEFT, OWN, SYNC, KEYS };
struct stored {
    const char *name;
    char keys[KEYS][REPL_KEY_BYTES];
    struct gtm_store_entry entries[KEYS]; /* zero where there is none */
    bool has_old;
    bool reinitialise;    /* own and sync are deleted with the next spec */
    struct repl_spec old; /* its spec, or the one that it left with */
    struct repl_own own;
    struct repl_sync sync;
};

static void read_keys(const struct gtm_store *store, const char *name, struct stored *ret)
{
    static const char *const names[KEYS] = {"spec", "left", "own", "sync"};
    struct gtm_error err = {0};
    ret->name = name;
    ret->reinitialise = false;
    for (int i = 0; i < KEYS; i++)
        ret->entries[i] = repl_store_entry(store, repl_key(name, names[i], NULL, ret->keys[i]));
    const struct gtm_store_entry *old = &ret->entries[ret->entries[SPEC].value ? SPEC : LEFT];
    ret->has_old = old->value && !repl_spec_parse(old->value, old->value_len, &ret->old, &err);
}

static int read_state(struct stored *s, const struct repl_spec *spec, struct gtm_error *err)
{
    const struct gtm_store_entry *own = &s->entries[OWN], *sync = &s->entries[SYNC];
    s->own = repl_own_none;
    s->sync = (struct repl_sync){0};
    int rc = own->value ? repl_own_parse(spec, own->value, own->value_len, &s->own, err) : GTM_OK;
    if (!rc && sync->value)
        rc = repl_sync_parse(spec, sync->value, sync->value_len, &s->sync, err);
    return rc;
}

/* Puts SPEC or LEFT, and deletes the other. */
static void put_spec(const struct round *round, const struct stored *s, int which, const char *text)
{
    struct gtm_store_change changes[KEYS + 1];
    if (!gtm_groups__may_commit(round->groups))
        return;
    for (int i = 0; i < KEYS; i++)
        changes[i] = (struct gtm_store_change){
            .kind = i == SPEC || i == LEFT || s->reinitialise ? GTM_STORE_DELETE : GTM_STORE_CHECK,
            .key = s->keys[i],
            .expect = s->entries[i].revision};
    changes[which].kind = GTM_STORE_PUT;
    changes[which].value = text;
    changes[which].value_len = strlen(text);
    changes[KEYS] = (struct gtm_store_change){
        .kind = GTM_STORE_CHECK, .key = GTM_INTENT_CUR_KEY, .expect = round->cur_revision};
    gtm_groups__commit(round->groups, s->name, changes, KEYS + 1);
}

static int make_spec(const struct round *round, struct stored *s, const struct gtm_group *group,
                     struct repl_spec *ret, struct gtm_error *err)
{
    const struct gtm_groups_opts *opts = &round->groups->opts;
    struct gtm__spec_source source = {.intent = opts->now->intent,
                                      .group = group,
                                      .named = gtm_publisher_names_group(opts->publisher, s->name)};
    if (s->has_old && read_state(s, &s->old, err) == GTM_OK) {
        source.old = &s->old;
        const struct repl_view view = {.spec = &s->old, .own = &s->own, .sync = &s->sync};
        s->reinitialise = !s->entries[SPEC].value && s->own.epoch > 0;
        source.in_use = s->reinitialise ? 0 : repl_members_in_use(&view);
    }
    int rc = gtm_groups__make_spec(&source, ret, err);
    for (int m = 0; m < ret->members_count; m++) {
        int was = s->has_old ? repl_member_find(&s->old, ret->members[m].name) : REPL_NOBODY;
        ret->members[m].joined = was < 0 ? round->rev : s->old.members[was].joined;
    }
    if (s->has_old)
        ret->past_epoch = s->reinitialise ? s->own.epoch : s->old.past_epoch;
    if (rc || source.old)
        return rc;
    rc = read_state(s, ret, err); /* remakes a lost or damaged spec, if that helps */
    if (rc)
        gtm_error_wrap(err, "its records own or sync in etcd cannot be read with these members");
    return rc;
}

/* This and retire_spec return whether the group must be compared again in a second. */
static bool sync_spec(const struct round *round, struct stored *s, const struct gtm_group *group,
                      struct gtm__group *g)
{
    struct gtm_error err = {0};
    struct repl_spec spec;
    bool has_spec = s->entries[SPEC].value != NULL;
    if (!has_spec && group->waits)
        return false;
    int rc = make_spec(round, s, group, &spec, &err);
    if (rc) {
        snprintf(g->why, sizeof(g->why), "%.*s", REPL_TEXT_BYTES - 1, err.text);
        return rc == GTM_ENOMEM;
    }
    /* Both are printed here: neither another revision nor another version's print is a change. */
    spec.intent = s->old.intent = round->rev;
    char *text = repl_spec_print(&spec);
    char *was = has_spec && s->has_old ? repl_spec_print(&s->old) : NULL;
    bool same = text && was && strcmp(text, was) == 0;
    if (text && !same)
        put_spec(round, s, SPEC, text);
    gtm_free(text);
    gtm_free(was);
    return !same;
}

static bool retire_spec(const struct round *round, struct stored *s, struct gtm__group *g)
{
    struct gtm_error err = {0};
    int rc = s->has_old ? read_state(s, &s->old, &err) : GTM_EPARSE;
    if (rc == GTM_OK && s->own.operation[0]) {
        snprintf(g->why, sizeof(g->why),
                 "it was removed from the configuration, but its agents act until operation %s "
                 "ends: end that operation, or stop them",
                 s->own.operation);
        return false; /* its end changes own */
    }
    if (rc != GTM_ENOMEM)
        put_spec(round, s, LEFT, s->entries[SPEC].value);
    return true;
}

static void reconcile_group(const struct round *round, const char *name, struct gtm__group *g)
{
    struct gtm_groups *groups = round->groups;
    const struct gtm_intent *intent = groups->opts.now->intent;
    int index = gtm_intent_group(intent, name);
    struct stored s;
    read_keys(groups->opts.store, name, &s);
    bool has_spec = s.entries[SPEC].value != NULL;
    g->due = g->again = false;
    g->why[0] = '\0';
    if (has_spec && s.has_old && s.old.intent > round->rev) {
        snprintf(g->why, sizeof(g->why),
                 "its spec is from revision %" PRId64 " of the configuration, but %" PRId64
                 " is active: delete " GTM_STORE_PREFIX REPL_PREFIX
                 "%s/spec in etcd, and gtm writes it again",
                 s.old.intent, round->rev, name);
    } else if (index >= 0 && gtm_group_has_agents(&intent->groups[index])) {
        g->again = sync_spec(round, &s, &intent->groups[index], g);
    } else if (has_spec) {
        g->again = retire_spec(round, &s, g);
    } else if (!g->stored && gtm_publisher_group(groups->opts.publisher, name, NULL) == GTM_OK) {
        gtm_free(gtm_map_remove(groups->all, name));
        gtm_timer_soon(groups->names_timer, 0);
    }
}

/* --- all --- */

/* Returns false if the configuration that is active here is not the cluster's current one. */
static bool begin_round(struct round *round)
{
    const struct gtm_groups_opts *opts = &round->groups->opts;
    struct gtm_store_entry cur;
    char sha256[GTM_SHA256_HEX_BYTES];
    if (!opts->now->compiled || gtm_store_get(opts->store, GTM_INTENT_CUR_KEY, &cur) ||
        gtm_intent_cur_parse(cur.value, cur.value_len, &round->rev, sha256, NULL))
        return false;
    round->cur_revision = cur.revision;
    return opts->serves(opts->ctx, round->rev, sha256);
}

void gtm_groups__on_specs(void *arg)
{
    struct gtm_groups *groups = arg;
    struct round round = {.groups = groups};
    struct gtm_turn turn = gtm_turn_begin(groups->opts.clock);
    bool current = begin_round(&round);
    const char *name;
    void *value;
    for (size_t it = 0;
         !gtm_docs_busy(&groups->docs, NULL) && gtm_map_next(groups->all, &it, &name, &value);) {
        struct gtm__group *g = value;
        if (!g->due)
            continue;
        if (!current || !gtm_turn_step(&turn)) {
            gtm_timer_soon(groups->specs_timer, current ? 0 : BEHIND_MS);
            return;
        }
        reconcile_group(&round, name, g);
    }
}

char *gtm_groups_trial_spec(const struct gtm_intent *intent, const char *group,
                            struct gtm_error *err)
{
    int index = gtm_intent_group(intent, group);
    struct gtm__spec_source source = {.intent = intent,
                                      .group = index < 0 ? NULL : &intent->groups[index]};
    char *text = NULL;
    struct repl_spec spec;
    if (!source.group || !gtm_group_has_agents(source.group))
        gtm_error_set(err, GTM_ENOTFOUND,
                      "the file has no such database cluster: add it under `groups`");
    else if (gtm_groups__make_spec(&source, &spec, err) == GTM_OK &&
             !(text = repl_spec_print(&spec)))
        gtm_error_nomem(err);
    return text;
}

bool gtm_groups_why_waiting(const struct gtm_groups *groups, const struct gtm_intent *intent,
                            const char *group, char out[REPL_TEXT_BYTES])
{
    const struct gtm__group *g = groups ? gtm_map_get(groups->all, group) : NULL;
    int index = gtm_intent_group(intent, group);
    const char *why =
        "no controller has stored its configuration yet: if that lasts, gtmctl node list "
        "must show one that serves this revision of the configuration";
    if (g && g->stored)
        why = "";
    else if (index < 0)
        why = "the configuration has no such database cluster: gtmctl replication list";
    else if (intent->groups[index].driver == GTM_DRIVER_KV)
        why = "it holds keys and values: its etcd elects a leader by itself, which leaves a region "
              "that is drained. See gtmctl replication show GROUP";
    else if (!groups)
        why = GTM_GROUPS_STANDALONE;
    else if (intent->groups[index].waits)
        why = "it was applied with an older gtmd, and an upgrade starts nothing: gtmctl apply -f "
              "cluster.yaml begins it, also when the file is unchanged";
    else if (g && g->why[0])
        why = g->why;
    snprintf(out, REPL_TEXT_BYTES, "%s", why);
    return why[0] != '\0';
}
