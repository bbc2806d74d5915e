/* SPDX-License-Identifier: Apache-2.0
 *
 * The drill's side of a ledger (replication/core/drills/ledger.h): it sends the agents the phase,
 * waits for their tallies, and compares those with forecasts and targets.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/base/str.h"
#include "gtm/cluster/cluster.h"
#include "gtm/failover/drills/writers_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define CLIENT_ROWS_MAX 128u /* the report is one value of the store */
#define RENEW_MS        (REPL_LEDGER_EXPIRY_MS / 4)
#define AGENTS_MS       30000u /* for them to begin, to count, to remove */
#define ARRIVE_MS       60000u /* beyond the group's rto */
#define ERROR_BYTES     160    /* for each vantage of each group, in one value of the store */

/* --- who writes, and through which name --- */

static void find_name(const struct gtm_intent *intent, const char *group, char out[REPL_HOST_BYTES])
{
    int index = gtm_intent_group(intent, group);
    for (size_t z = 0; z < intent->zones_count; z++) {
        const struct gtm_zone_conf *zone = &intent->zones[z];
        for (size_t n = 0; n < zone->names_count; n++) {
            const struct gtm_dynamic_name *name = &zone->names[n];
            if (!name->has_group || (int)name->group != index || name->reader)
                continue;
            bool top = strcmp(name->name, "@") == 0, wild = name->name[0] == '*';
            if (snprintf(out, REPL_HOST_BYTES, "%s%s%s%s", wild ? "drill" : "",
                         top ? "" : name->name + wild, top ? "" : ".",
                         zone->name) < REPL_HOST_BYTES)
                return;
        }
    }
    out[0] = '\0';
}

/* Where a node answers DNS; one that listens everywhere, at the address of its API. */
static void server_of(const struct gtm_json *node, char out[REPL_NAME_BYTES])
{
    const char *dns = gtm_json_as_str(gtm_json_first(gtm_json_get(node, "dns")));
    const char *api = gtm_json_str(node, "api", ""), *port = dns ? strrchr(dns, ':') : NULL;
    out[0] = '\0';
    if (port && strncmp(dns, "0.0.0.0:", 8) != 0 && strncmp(dns, "[::]:", 5) != 0)
        snprintf(out, REPL_NAME_BYTES, "%s", dns);
    else if (port && strrchr(api, ':'))
        snprintf(out, REPL_NAME_BYTES, "%.*s%s", (int)(strrchr(api, ':') - api), api, port);
}

/* One of the vantage's own region, else any. */
static int choose_dns_server(void *arg, const struct gtm_store_entry *entry)
{
    struct writers__group *w = arg;
    struct gtm_json *node = gtm_json_parse(entry->value, entry->value_len, NULL);
    char server[REPL_NAME_BYTES];
    server_of(node, server);
    for (unsigned i = 0; server[0] && i < w->vantages_count; i++)
        if (!w->ledger.vantages[i].server[0] || gtm_json_is(node, "region", w->vantages[i].region))
            memcpy(w->ledger.vantages[i].server, server, sizeof(server));
    gtm_json_free(node);
    return 0;
}

void writers__plan_ledger(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    const struct repl_spec *spec = t->view->spec;
    for (int m = 0; m < spec->members_count && w->vantages_count < REPL_LEDGER_VANTAGES_MAX; m++) {
        unsigned i = 0;
        while (i < w->vantages_count && strcmp(w->vantages[i].region, spec->members[m].region) != 0)
            i++;
        if (i < w->vantages_count || !repl_fresh_report(t->view, m) || spec->members[m].log)
            continue;
        memcpy(w->vantages[i].member, spec->members[m].name, REPL_NAME_BYTES);
        memcpy(w->vantages[i].region, spec->members[m].region, REPL_NAME_BYTES);
        memcpy(w->ledger.vantages[i].member, spec->members[m].name, REPL_NAME_BYTES);
        w->ledger.vantages_count = ++w->vantages_count;
    }
    memcpy(w->ledger.operation, t->run->op.id, sizeof(w->ledger.operation));
    find_name(t->run->host->now->intent, w->group, w->ledger.name);
    if (gtm_store_list(t->run->host->store, GTM_NODE_KEY_PREFIX, choose_dns_server, w))
        w->ledger.name[0] = '\0';
}

/* --- the order --- */

struct leftovers {
    size_t count;
    struct gtm_store_change changes[REPL_MEMBERS_MAX];
};

/* lint: late — goes with the order as it was seen, or its absence. */
static int collect_tally(void *arg, const struct gtm_store_entry *entry)
{
    struct leftovers *l = arg;
    const char *last = strrchr(entry->key, '/');
    size_t slashes = 0;
    for (const char *at = entry->key; *at; at++)
        slashes += *at == '/';
    /* A member may be called "ledger", too. */
    if (slashes == 4 && strcmp(last + 1, REPL_LEDGER) == 0 && l->count < REPL_MEMBERS_MAX)
        l->changes[l->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = entry->key, .expect = GTM_STORE_ANY};
    return 0;
}

static bool withdraw_ledger(struct writers__turn *t, const char *key)
{
    struct gtm_store *store = t->run->host->store;
    struct gtm_store_entry entry;
    struct leftovers l = {0};
    char prefix[REPL_KEY_BYTES];
    bool stands = !gtm_store_get(store, key, &entry);
    if (gtm_store_list(store, repl_key(t->w.group, "member", "", prefix), collect_tally, &l))
        return false;
    if (!stands && l.count == 0)
        return true;
    gtm_task_write(t->run->task, &(struct gtm_doc_write){.key = key,
                                                         .remove = true,
                                                         .expect = GTM_DOC_SEEN,
                                                         .more = l.changes,
                                                         .more_count = l.count});
    return false;
}

/* lint: late — goes with the operation, over its revision. */
bool writers__sync_ledger(struct writers__turn *t)
{
    static const enum repl_ledger_phase phases[WRITERS_STAGES] = {
        [WRITERS_LEAVES] = REPL_LEDGER_LEAVE,  [WRITERS_ARRIVES] = REPL_LEDGER_LEAVE,
        [WRITERS_AWAY] = REPL_LEDGER_SOAK,     [WRITERS_RETURNS] = REPL_LEDGER_RETURN,
        [WRITERS_LANDS] = REPL_LEDGER_RETURN,  [WRITERS_COUNTS] = REPL_LEDGER_COUNT,
        [WRITERS_REMOVES] = REPL_LEDGER_REMOVE};
    struct writers__group *w = &t->w;
    struct gtm_store *store = t->run->host->store;
    struct gtm_store_entry entry;
    char key[REPL_KEY_BYTES];
    repl_key(w->group, REPL_LEDGER, NULL, key);
    if (w->stage == WRITERS_NOTED)
        return true;
    if (w->stage == WRITERS_CLOSED || w->no_ledger)
        return withdraw_ledger(t, key);
    w->ledger.phase = phases[w->stage];
    char *text = gtm_codec_print(repl_ledger_order_fields, &w->ledger, NULL);
    bool stands = text && !gtm_store_get(store, key, &entry) && strcmp(entry.value, text) == 0;
    if (text && (!stands || t->now_ms - w->ordered_ms > RENEW_MS || t->now_ms < w->ordered_ms)) {
        w->ordered_ms = t->now_ms;
        gtm_task_write(t->run->task, &(struct gtm_doc_write){.key = key,
                                                             .text = text,
                                                             .expect = GTM_STORE_ANY,
                                                             .more = t->run->guards,
                                                             .more_count = 1});
    }
    gtm_free(text);
    return stands;
}

/* --- tallies --- */

/* All zero: it has reported nothing for this run. */
static struct repl_ledger_tally tally_of(const struct writers__turn *t, const char *member)
{
    struct repl_ledger_tally tally = {0};
    struct gtm_store_entry entry;
    char key[REPL_KEY_BYTES];
    if (gtm_store_get(t->run->host->store, repl_tally_key(t->w.group, member, key), &entry) ||
        gtm_codec_parse(repl_ledger_tally_fields, entry.value, entry.value_len, &tally, NULL,
                        NULL) ||
        strcmp(tally.operation, t->run->op.id) != 0)
        return (struct repl_ledger_tally){0};
    return tally;
}

static const char *error_of(const struct repl_ledger_tally *tally)
{
    return !tally->operation[0] ? "its agent is silent"
           : tally->trouble[0]  ? tally->trouble
                                : "its agent has not reported one yet";
}

bool writers__opened(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    unsigned writing = 0;
    for (unsigned i = 0; i < w->vantages_count; i++) {
        struct writers__vantage *v = &w->vantages[i];
        struct repl_ledger_tally tally = tally_of(t, v->member);
        w->no_ledger |= tally.none;
        v->absent = !tally.epoch;
        writing += !v->absent;
        snprintf(v->tally.trouble, sizeof(v->tally.trouble), "%.*s", ERROR_BYTES,
                 v->absent ? error_of(&tally) : "");
        if (v->absent)
            writers__status(t, GTM_STEP_WAIT, "no row was written from %s: %s", v->region,
                            v->tally.trouble);
    }
    if (w->no_ledger || (writing && writing == w->vantages_count))
        return true;
    if (writers__waited_ms(t) > AGENTS_MS && !writing)
        drills__stop(t->run, GTM_DRILL_INCONCLUSIVE, "%s",
                     t->text[0] ? t->text : "no agent reports");
    return writers__waited_ms(t) > AGENTS_MS && writing;
}

bool writers__reached(struct writers__turn *t, struct writers__move *move)
{
    struct writers__group *w = &t->w;
    move->reached = true;
    for (unsigned i = 0; !w->no_ledger && i < w->vantages_count; i++) {
        struct repl_ledger_tally tally = tally_of(t, w->vantages[i].member);
        if (w->vantages[i].absent || tally.broken || tally.epoch >= w->epoch)
            continue;
        move->reached = false;
        writers__status(t, GTM_STEP_WAIT, "no row from %s has reached the new writer: %s",
                        w->vantages[i].region, error_of(&tally));
    }
    if (move->reached || writers__waited_ms(t) <= w->rto_ms + ARRIVE_MS)
        return move->reached;
    drills__stop(t->run, GTM_DRILL_FAIL, "after %" PRIu64 " s, %s", writers__waited_ms(t) / 1000,
                 t->text);
    return true;
}

bool writers__counted(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    bool late = writers__waited_ms(t) > AGENTS_MS, all = true;
    for (unsigned i = 0; !w->no_ledger && w->out.operation[0] && i < w->vantages_count; i++) {
        struct writers__vantage *v = &w->vantages[i];
        struct repl_ledger_tally tally = tally_of(t, v->member);
        if (!v->absent && (tally.counted || tally.broken || late)) {
            v->tally = tally;
            v->tally.operation[0] = '\0';
            v->tally.trouble[tally.counted ? 0 : ERROR_BYTES] = '\0';
        } else if (!v->absent) {
            all = false;
            writers__status(t, GTM_STEP_WAIT, "%s counts its rows", v->member);
        }
    }
    return all;
}

bool writers__removed(struct writers__turn *t)
{
    const struct repl_view *view = t->view;
    if (t->w.no_ledger)
        return true;
    struct repl_ledger_tally tally =
        tally_of(t, view ? repl_member_name(view->spec, view->own->member) : "");
    bool never = !tally.operation[0] && !t->w.out.operation[0]; /* its agent has made none */
    t->w.rows_stay = !tally.removed && !never;
    writers__status(t, GTM_STEP_WAIT, "its ledger is being removed");
    return !t->w.rows_stay || !view || writers__waited_ms(t) > AGENTS_MS;
}

/* --- the report --- */

static GTM_PRINTF(3, 4) void add_measure(struct writers__turn *t, struct drills__measure m,
                                         const char *fmt, ...)
{
    char what[REPL_TEXT_BYTES];
    int len = snprintf(what, sizeof(what), "%s: ", t->w.group);
    GTM_VSNPRINTF(what + len, sizeof(what) - (size_t)len, fmt);
    m.what = what;
    drills__measure(t->run, &m);
}

/* The worst vantage. move: NULL while it is away. */
static void report_phase(struct writers__turn *t, enum repl_ledger_phase phase, const char *name,
                         const struct writers__move *move)
{
    const struct writers__group *w = &t->w;
    struct drills__measure m = {.unit = "ms",
                                .target = w->has_rto ? (double)w->rto_ms : -1,
                                .forecast = move ? (double)move->forecast_ms : -1};
    bool known = !move || move->reached; /* else its longest time had not ended in this phase */
    if (move && !move->claimed)
        return;
    for (const struct writers__vantage *v = w->vantages; v < w->vantages + w->vantages_count; v++) {
        known &= v->absent || v->tally.counted;
        /* An agent that heard of the move too late has booked it as before. */
        for (unsigned i = phase == REPL_LEDGER_LEAVE ? REPL_LEDGER_BEFORE : phase; i <= phase;
             i++) {
            m.actual = (double)gtm_max((int64_t)m.actual, (int64_t)v->tally.sums[i].to_ms);
            m.at_least = (double)gtm_max((int64_t)m.at_least, (int64_t)v->tally.sums[i].from_ms);
        }
    }
    m.actual = known ? m.actual : -1;
    if (!w->no_ledger)
        add_measure(t, m, "time without writes, %s", name);
    m.target = w->no_ledger ? m.target : -1;
    m.actual = move && move->took_ms ? (double)move->took_ms : -1;
    m.at_least = -1;
    if (move)
        add_measure(t, m, "claim to end by the journal, %s", name);
}

static void add_rows(const struct writers__group *w, struct gtm_json *rows)
{
    for (const struct writers__vantage *v = w->vantages; v < w->vantages + w->vantages_count; v++) {
        for (unsigned i = 0; i < v->tally.sums_count; i++) {
            const struct repl_ledger_sum *sum = &v->tally.sums[i];
            char text[64];
            if (!sum->to_ms && !sum->acknowledged)
                continue;
            struct gtm_json *row = gtm_json_append_object(rows);
            snprintf(text, sizeof(text), "%" PRIu64 " to %" PRIu64 " ms", sum->from_ms, sum->to_ms);
            gtm_json_add_str(row, "group", w->group);
            gtm_json_add_str(row, "from", v->region);
            gtm_json_add_str(row, "phase", repl_ledger_phase_names[i]);
            gtm_json_add_str(row, "without_writes", text);
            gtm_json_add_i64(row, "acknowledged", (int64_t)sum->acknowledged);
            gtm_json_add_i64(row, "refused", (int64_t)sum->refused);
            gtm_json_add_i64(row, "unanswered", (int64_t)sum->unanswered);
            gtm_json_add_figure(row, "lost", v->tally.counted ? (double)sum->lost : -1);
        }
    }
}

/* targets.rpo is for a primary that is lost: a switchover may lose nothing. */
static void report_loss(struct writers__turn *t)
{
    const struct writers__group *w = &t->w;
    double lost = 0, unanswered = 0, kept = 0;
    int64_t lost_ms = 0;
    bool known = !w->no_ledger;
    for (const struct writers__vantage *v = w->vantages; v < w->vantages + w->vantages_count; v++) {
        known &= v->absent || v->tally.counted;
        for (unsigned i = 0; i < v->tally.sums_count; i++) {
            lost += (double)v->tally.sums[i].lost;
            unanswered += (double)v->tally.sums[i].unanswered;
            kept += (double)v->tally.sums[i].unanswered_kept;
            lost_ms = gtm_max(lost_ms, (int64_t)v->tally.sums[i].lost_ms);
        }
    }
    bool risked = w->out.risked || w->back.risked || !w->out.ended ||
                  (w->back.operation[0] && !w->back.ended && !w->yielded[0]);
    add_measure(t, (struct drills__measure){NULL, "bytes", 0, risked ? -1 : 0, -1, 0},
                "loss of all writes, by the positions of its moves");
    if (w->no_ledger)
        return;
    /* The rows before and after the lost ones were kept: the truth lies between. */
    double most_ms = lost > 0 ? (double)lost_ms + 2 * REPL_LEDGER_EVERY_MS : 0;
    add_measure(
        t, (struct drills__measure){NULL, "rows", 0, known ? lost : -1, lost > 0 ? lost : -1, 0},
        "acknowledged rows lost");
    add_measure(t,
                (struct drills__measure){NULL, "ms", (double)w->rpo_ms, known ? most_ms : -1,
                                         lost > 0 ? (double)lost_ms : -1, 0},
                "time of writes lost");
    add_measure(t, (struct drills__measure){NULL, "rows", -1, known ? unanswered : -1, -1, -1},
                "rows without an answer (%.0f of them are there)", kept);
}

static bool is_first_of_unmeasured_region(const struct writers__turn *t, int member)
{
    const struct repl_member *members = t->view->spec->members;
    if (members[member].log) /* its agent writes no ledger */
        return false;
    for (int m = 0; m < member; m++)
        if (!members[m].log && strcmp(members[m].region, members[member].region) == 0)
            return false;
    for (unsigned i = 0; i < t->w.vantages_count; i++)
        if (strcmp(t->w.vantages[i].region, members[member].region) == 0)
            return false;
    return true;
}

static void report_left_out(struct writers__turn *t)
{
    const struct writers__group *w = &t->w;
    for (int m = 0; !w->no_ledger && t->view && m < t->view->spec->members_count; m++)
        if (is_first_of_unmeasured_region(t, m))
            drills__left_out(
                t->run, "%s: writes from %s: %s", w->group, t->view->spec->members[m].region,
                w->vantages_count == REPL_LEDGER_VANTAGES_MAX ? "a ledger cannot hold more regions"
                                                              : "no agent reported from there");
    if (w->no_ledger)
        drills__left_out(t->run,
                         "%s: clients' writes: its driver has no ledger, so only the journal and "
                         "positions measure",
                         w->group);
    for (unsigned i = 0; !w->no_ledger && i < w->vantages_count; i++) {
        const struct writers__vantage *v = &w->vantages[i];
        if (v->absent || !v->tally.counted)
            drills__left_out(t->run, "%s: writes from %s: %s", w->group, v->region,
                             v->tally.trouble[0] ? v->tally.trouble : "its rows were not counted");
        else if (!v->tally.by_name)
            drills__left_out(
                t->run,
                "%s: the writer's name from %s, since %s: rows went to the primary that etcd named",
                w->group, v->region,
                w->ledger.name[0] ? "no node's DNS gave it there" : "it has none");
    }
}

static void report_clients(struct writers__turn *t, const char *phase,
                           const struct writers__move *move)
{
    struct gtm_json *tables = gtm_json_pointer(t->run->record, "/parts/writers/tables");
    struct gtm_json *clients = writers__clients(t, move);
    char title[REPL_TEXT_BYTES];
    size_t shown = 0, count = gtm_json_count(gtm_json_get(clients, "items"));
    for (const struct gtm_json *one = gtm_json_pointer(tables, "/1"); one; one = gtm_json_next(one))
        shown += gtm_json_count(gtm_json_get(one, "rows"));
    unsigned missing = writers__count_clients(clients, "active", false) +
                       writers__count_clients(clients, "pooled", false);
    if (move->done && !clients)
        drills__left_out(t->run,
                         "%s: whether its clients followed when %s, since no agent lists them",
                         t->w.group, phase);
    if (missing)
        drills__left_out(t->run,
                         "%s: %u of its active clients, which were not seen to follow when %s",
                         t->w.group, missing, phase);
    if (shown + count > CLIENT_ROWS_MAX) {
        drills__left_out(t->run,
                         "%s: its clients are too many for this report: gtmctl operation show %s",
                         t->w.group, move->operation);
    } else if (count) {
        struct gtm_json *table = gtm_json_append_object(tables);
        snprintf(title, sizeof(title), "Clients of %s, %s", t->w.group, phase);
        gtm_json_add_str(table, "title", title);
        gtm_json_add(table, "rows", gtm_json_copy(gtm_json_get(clients, "items")));
    }
    gtm_json_free(clients);
}

static enum gtm_check_result report_one(struct writers__turn *t)
{
    struct writers__group *w = &t->w;
    char key[REPL_KEY_BYTES];
    if (w->stage > WRITERS_NOTED && w->stage < WRITERS_CLOSED) /* an operator has given it up */
        withdraw_ledger(t, repl_key(w->group, REPL_LEDGER, NULL, key));
    if (w->yielded[0] && w->out.done && !w->back.done)
        drills__left_out(t->run, "%s: the way home, since %.150s; gtmctl switchover run %s --to %s",
                         w->group, w->yielded, w->group, w->home);
    if (!w->out.claimed) {
        drills__left_out(t->run, "%s: its writer was not moved", w->group);
        return GTM_STEP_DONE;
    }
    report_phase(t, REPL_LEDGER_LEAVE, "leaving", &w->out);
    if (w->out.reached)
        report_phase(t, REPL_LEDGER_SOAK, "while away", NULL);
    report_phase(t, REPL_LEDGER_RETURN, "coming home", &w->back);
    report_loss(t);
    add_rows(w, gtm_json_pointer(t->run->record, "/parts/writers/tables/0/rows"));
    report_clients(t, "leaving", &w->out);
    report_clients(t, "coming home", &w->back);
    report_left_out(t);
    return GTM_STEP_DONE;
}

void writers__report(struct drills__run *run, struct gtm_json *data)
{
    struct gtm_json *table =
        gtm_json_append_object(gtm_json_add_array(gtm_json_without(data, "tables"), "tables"));
    gtm_json_add_str(table, "title", "Rows of the ledger");
    const struct gtm_json *rows = gtm_json_add_array(table, "rows");
    writers__each(run, data, report_one, NULL);
    if (!gtm_json_count(rows) && !gtm_json_next(table))
        gtm_json_without(data, "tables");
    EACH_ITEM(one, gtm_json_get(data, "elsewhere"))
        drills__left_out(run, "%s: its writer was not in %s", gtm_json_as_str(one),
                         run->conf.region);
    drills__left_out(run, "databases: a lost primary, with its detection and fencing; "
                          "whether applications' requests succeed");
}
