/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm/coord/store_etcd.h and the table of groups, as the agent and the executor use them. The keys
 * and comparisons of every transaction are the product's. JSON is slow, so in most seeds a value
 * only says where its struct is kept; with `sim.thorough` it is really printed and parsed.
 */
#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/coord/membership.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/failover/groups/executor.h"
#include "gtm/operations/journal.h"
#include "replication/core/documents/documents.h"
#include "replication/core/documents/evidence.h"
#include "tests/sim/groups/store.h"

#include <stdlib.h>
#include <string.h>

#define GROUP_PREFIX REPL_PREFIX GROUP "/"
#define PLACE        "{\"at\":"

struct evidence {
    size_t count;
    struct gtm_store_entry entries[2 * REPL_EVIDENCE_RECORDS_MAX];
};

/* A store and its table are one object here. A host has one for an executor and one for an agent.
 */
static struct repl_table {
    struct gtm_store store;
    int host;
    struct repl_table_opts opts;
    gtm_store_watch_fn *on_journal;
    void *journal_arg;
    struct transaction *amendable; /* its last report or vote */
} clients[HOSTS][2];

static struct repl_table *client_of(const struct gtm_store *store)
{
    return (struct repl_table *)store;
}

static const struct revision *copy_of(const struct gtm_store *store)
{
    return store_revision(sim.copies[client_of(store)->host].revision);
}

/* --- values --- */

static char *place_of(const void *document, size_t size)
{
    return gtm_asprintf(PLACE "%d}", (int)store_revision_of(store_keep(document, size)));
}

static size_t operation_bytes(const struct gtm_operation *op)
{
    return offsetof(struct gtm_operation, steps) + op->steps_count * sizeof(op->steps[0]);
}

REAL(repl_own_print);
char *__wrap_repl_own_print(const struct repl_spec *spec, const struct repl_own *own)
{
    return sim.thorough ? __real_repl_own_print(spec, own) : place_of(own, sizeof(*own));
}

REAL(repl_sync_print);
char *__wrap_repl_sync_print(const struct repl_spec *spec, const struct repl_sync *sync)
{
    return sim.thorough ? __real_repl_sync_print(spec, sync) : place_of(sync, sizeof(*sync));
}

REAL(repl_report_print);
char *__wrap_repl_report_print(const struct repl_spec *spec, const struct repl_report *report)
{
    return sim.thorough ? __real_repl_report_print(spec, report)
                        : place_of(report, sizeof(*report));
}

REAL(gtm_operation_print);
char *__wrap_gtm_operation_print(const struct gtm_operation *op)
{
    return sim.thorough ? __real_gtm_operation_print(op) : place_of(op, operation_bytes(op));
}

REAL(repl_evidence_due);
bool __wrap_repl_evidence_due(const struct repl_view *view, const struct repl_change *change)
{
    return sim.thorough && __real_repl_evidence_due(view, change);
}

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static const void *parse(enum key key, const char *text)
{
    static union {
        struct repl_own own;
        struct repl_sync sync;
        struct gtm_operation op;
        struct repl_pooler_report pooler;
        struct repl_probe_vote vote;
        struct repl_report report;
    } any;
    struct gtm_error err = {0};
    size_t len = strlen(text);
    if (after(text, PLACE))
        return store_document_at(strtol(text + strlen(PLACE), NULL, 10));
    if (key == K_RUN)
        return store_keep(text, len + 1);
    int rc = key == K_OWN         ? repl_own_parse(&sim.spec, text, len, &any.own, &err)
             : key == K_SYNC      ? repl_sync_parse(&sim.spec, text, len, &any.sync, &err)
             : key == K_OPERATION ? gtm_operation_parse(text, len, &any.op, &err)
             : key == K_POOLER    ? repl_pooler_report_parse(text, len, &any.pooler, &err)
             : key < K_REPORT     ? repl_probe_vote_parse(text, len, &any.vote, &err)
                                  : repl_report_parse(&sim.spec, text, len, &any.report, &err);
    if (rc)
        sim_fail(STORY, "a document does not parse: %s: %s", err.text, text);
    return store_keep(&any, sizeof(any));
}

static const void *decode(enum key key, const char *text)
{
    const void *document = parse(key, text);
    if (key >= K_REPORT)
        agent_sends((int)key - K_REPORT, (struct repl_report *)document);
    return document;
}

/* --- keys --- */

/* KEYS: the simulated etcd does not keep it. */
static enum key key_of(const char *name)
{
    static const char *const names[KEYS] = {
        [K_SPEC] = "spec",        [K_OWN] = "own",           [K_SYNC] = "sync",
        [K_POOLER] = "pooler",    [K_EVIDENCE] = "evidence", [K_VOTE] = "seen/us",
        [K_VOTE + 1] = "seen/eu", [K_VOTE + 2] = "seen/ap"};
    const char *rest = after(name, GROUP_PREFIX);
    if (!rest)
        return after(name, GTM_OPERATION_PREFIX) ? K_OPERATION
               : after(name, GTM_RUN_PREFIX)     ? K_RUN
                                                 : KEYS;
    if (after(rest, "member/"))
        return (enum key)(K_REPORT + repl_member_find(&sim.spec, rest + strlen("member/")));
    enum key key = 0;
    while (key < KEYS && !(names[key] && after(rest, names[key])))
        key++;
    return key;
}

/* The callers need only the revision. */
static int get(const struct gtm_store *store, const char *name, struct gtm_store_entry *ret)
{
    enum key key = key_of(name);
    int64_t revision = key == KEYS ? 0 : store_revision_of(copy_of(store)->documents[key]);
    *ret = (struct gtm_store_entry){name, "{}", 2, revision};
    return revision ? GTM_OK : GTM_ENOTFOUND;
}

static int list(const struct gtm_store *store, const char *prefix, gtm_store_visit_fn *visit,
                void *arg)
{
    const struct evidence *all = copy_of(store)->evidence;
    int rc = GTM_OK;
    gtm_invariant(key_of(prefix) == K_EVIDENCE, "only the evidence is listed");
    for (size_t n = 0; all && n < all->count && !rc; n++)
        rc = visit(arg, &all->entries[n]);
    return rc;
}

static const void *change_evidence(const struct evidence *old, const struct gtm_store_change *step)
{
    struct evidence new = {0};
    for (size_t n = 0; old && n < old->count; n++)
        if (strcmp(old->entries[n].key, step->key) != 0)
            new.entries[new.count++] = old->entries[n];
    if (step->kind == GTM_STORE_PUT)
        new.entries[new.count++] = (struct gtm_store_entry){
            store_keep(step->key, strlen(step->key) + 1),
            store_keep(step->value, step->value_len + 1), step->value_len, 1};
    return store_keep(&new, sizeof(new));
}

static void add_step(struct transaction *txn, const struct gtm_store_change *step)
{
    enum key key = key_of(step->key);
    if (key == KEYS) {
        txn->lineage |= after(step->key, GROUP_PREFIX "lineage/") != NULL;
        if (after(step->key, GTM_EVIDENCE_PREFIX))
            txn->archive = store_keep(step->value, step->value_len + 1);
        return;
    }
    /* Only the last operation is kept, and the key of a new one is always absent. */
    if (step->expect != GTM_STORE_ANY && (key != K_OPERATION || step->expect != GTM_STORE_ABSENT))
        txn->compares |= repl_bit(key);
    txn->expected[key] = step->expect;
    if (step->kind != GTM_STORE_CHECK)
        txn->writes |= repl_bit(key);
    if (key == K_EVIDENCE)
        txn->documents[key] = change_evidence(txn->documents[key], step);
    else if (step->kind == GTM_STORE_PUT)
        txn->documents[key] = decode(key, step->value);
}

/* --- the store --- */

int __wrap_gtm_store_commit(struct gtm_store *store, const struct gtm_store_change *steps,
                            size_t count, gtm_store_done_fn *done, void *arg)
{
    struct transaction new = {.host = client_of(store)->host, .done = done, .arg = arg};
    struct transaction *txn = store_keep(&new, sizeof(new));
    txn->documents[K_EVIDENCE] = copy_of(store)->evidence;
    for (size_t n = 0; n < count; n++)
        add_step(txn, &steps[n]);
    if (count == 1)
        client_of(store)->amendable = txn;
    store_send(txn);
    return GTM_OK;
}

int __wrap_gtm_audit_commit(struct gtm_store *store, const struct gtm_audit_entry *entry,
                            const struct gtm_store_change *steps, size_t count,
                            gtm_store_done_fn *done, void *arg)
{
    return __wrap_gtm_store_commit(store, steps, count, done, arg);
}

uint64_t __wrap_gtm_store_etcd_linked_ms(const struct gtm_store *store)
{
    return sim.copies[client_of(store)->host].view.linked_ms;
}

/* Either value may be the one that is written. */
bool __wrap_gtm_store_etcd_amend(struct gtm_store *store, const char *key, const char *value)
{
    struct transaction *txn = client_of(store)->amendable;
    client_of(store)->amendable = NULL;
    if (!txn || !txn->request.armed)
        return false;
    if (one_in(2))
        txn->documents[key_of(key)] = decode(key_of(key), value);
    return true;
}

static struct gtm_store_watch *watch(struct gtm_store *store, const char *prefix,
                                     gtm_store_watch_fn *call, void *arg)
{
    gtm_invariant(key_of(prefix) == K_OPERATION, "only the journal is watched without a table");
    client_of(store)->on_journal = call;
    client_of(store)->journal_arg = arg;
    return (struct gtm_store_watch *)store;
}

static void close_store(struct gtm_store *store)
{
    memset(client_of(store), 0, sizeof(struct repl_table));
}

static const struct gtm_store_ops ops = {
    .get = get, .list = list, .watch = watch, .close = close_store};

struct etcdc *__wrap_gtm_store_etcd_client(const struct gtm_node_etcd *etcd, struct gtm_loop *loop,
                                           const struct gtm_clock *clock, bool files_later,
                                           struct gtm_error *err)
{
    return (struct etcdc *)clients; /* it is only passed on */
}

struct gtm_membership *__wrap_gtm_membership_new(const struct gtm_membership_opts *opts)
{
    return (struct gtm_membership *)clients; /* the simulated etcd keeps its members */
}

bool __wrap_gtm_membership_follows(struct gtm_membership *membership)
{
    return false;
}

void __wrap_gtm_membership_free(struct gtm_membership *membership)
{
}

void __wrap_etcdc_free(struct etcdc *client)
{
}

int __wrap_gtm_store_etcd_open(const struct gtm_store_etcd_opts *opts, int lock_fd,
                               struct gtm_store **ret, struct gtm_error *ret_damage,
                               struct gtm_error *err)
{
    struct repl_table *client = &clients[sim.host][after(opts->node, "agent/") != NULL];
    *client = (struct repl_table){.store.ops = &ops, .host = sim.host};
    *ret = &client->store;
    return GTM_OK;
}

void store_client_notify(int host, bool group_changed, bool journal_changed)
{
    for (int n = 0; n < LENGTH(clients[host]); n++) {
        const struct repl_table *client = &clients[host][n];
        if (group_changed && client->opts.changed)
            client->opts.changed(client->opts.ctx, GROUP);
        if (journal_changed && client->on_journal)
            client->on_journal(client->journal_arg, NULL);
    }
}

/* --- the table and the journal --- */

struct repl_table *__wrap_repl_table_new(const struct repl_table_opts *opts)
{
    client_of(opts->store)->opts = *opts;
    return client_of(opts->store);
}

void __wrap_repl_table_free(struct repl_table *table)
{
}

int __wrap_repl_table_get(struct repl_table *table, const char *group, struct repl_group *ret,
                          struct gtm_error *err)
{
    const struct repl_view *view = store_view(table->host);
    ret->view = sim.copies[table->host].view;
    ret->spec_revision = store_revision_of(ret->view.spec);
    ret->own_revision = store_revision_of(ret->view.own);
    ret->sync_revision = store_revision_of(ret->view.sync);
    ret->trial = false;
    return view ? GTM_OK : GTM_ENOTFOUND;
}

int __wrap_repl_table_get_trial(struct repl_table *table, const char *group, struct repl_group *ret,
                                struct gtm_error *err)
{
    return GTM_ENOTFOUND;
}

int __wrap_gtm_journal_get(const struct gtm_store *store, const char *id, struct gtm_operation *ret,
                           int64_t *ret_revision, struct gtm_error *err)
{
    const struct gtm_operation *op = sim.copies[client_of(store)->host].op;
    if (!op || strcmp(op->id, id) != 0)
        return GTM_ENOTFOUND;
    gtm_operation_copy(ret, op);
    if (ret_revision)
        *ret_revision = store_revision_of(op);
    return GTM_OK;
}

void store_commit(int host, const struct repl_change *change)
{
    struct repl_table client = {.store.ops = &ops, .host = host};
    struct repl_group group;
    const struct gtm_group_write write = {
        .group = &group, .change = change, .op_revision = store_revision_of(sim.copies[host].op)};
    if (__wrap_repl_table_get(&client, GROUP, &group, NULL) ||
        gtm_group_commit(&client.store, &write, NULL, NULL))
        sim_fail(STORY, "an operator's change cannot be sent");
}
