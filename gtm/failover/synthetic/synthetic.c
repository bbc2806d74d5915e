/* SPDX-License-Identifier: Apache-2.0
 *
 * Follows the drill's operation, writes what this node's probes have measured, and reads the
 * messages of the other nodes. See synthetic.h. A node's silence is timed here, from when its last
 * message was first seen, so that no two clocks are compared.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"
#include "gtm/failover/synthetic/synthetic_int.h"
#include "gtm/model/drill.h"
#include "gtm/operations/operations.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEY_BYTES         (GTM_OPERATION_ID_BYTES + GTM_NAME_MAX + 32)
#define MESSAGE_BYTES_MAX (64u << 10)
#define SWEEP_EVERY_S     5

struct peer {
    char key[KEY_BYTES];
    int64_t revision;
    uint64_t received_ms;
    struct gtm_json *message; /* NULL: it cannot be read */
};

struct gtm_synthetic {
    struct gtm_synthetic_opts opts;
    struct gtm_store_watch *watch;
    struct gtm_timer *follow_timer;
    char id[GTM_OPERATION_ID_BYTES]; /* of the drill that is followed; "" = none */
    char prefix[KEY_BYTES], key[KEY_BYTES];
    struct synthetic__session *session; /* NULL: this node has not probed in it */
    struct synthetic__providers providers;
    struct gtm_docs docs;
    uint64_t sent_count, seconds;
    bool final_sent, warned;
    bool stays_out; /* of this drill: probes that start late would leave it without a result */
    size_t peers_count;
    struct peer peers[SYNTHETIC_MESSAGES_MAX - 1];
};

/* ---- publishing ---- */

static void warn_once(struct gtm_synthetic *synth, const char *what, int code)
{
    if (!synth->warned)
        gtm_log(GTM_LOG_WARN, "scouts", what, gtm_kv_operation(synth->id),
                gtm_kv_str("error", gtm_err_text(code)));
    synth->warned = true;
}

/* Unless there is news, a message waits for the one before, so that none pile up. */
/* lint: late — a key of this process's own, for this drill only. */
static void publish_message(struct gtm_synthetic *synth, bool news)
{
    if (!synth->opts.host->in_cluster || !synth->session || synth->final_sent ||
        (!news && gtm_docs_busy(&synth->docs, synth->key)))
        return;
    struct gtm_json *message = synthetic__message(synth->session);
    gtm_json_add_i64(message, "count", (int64_t)++synth->sent_count);
    const struct gtm_doc_write write = {
        .key = synth->key, .json = message, .expect = GTM_STORE_ANY};
    synth->final_sent =
        !gtm_docs_write(&synth->docs, &write, NULL, NULL) && !synth->session->active;
    gtm_json_free(message);
}

static bool is_of_this_drill(void *prefix, const struct gtm_store_entry *entry)
{
    size_t len = strlen(prefix);
    return len > 0 && strncmp(entry->key, prefix, len) == 0;
}

/* Removes the messages of drills that are over, also those of nodes that are gone. */
static void sweep_messages(struct gtm_synthetic *synth)
{
    struct gtm_store_status status;
    gtm_store_status(synth->opts.host->store, &status);
    if (synth->opts.host->in_cluster && status.ok)
        gtm_docs_sweep(&synth->docs, &(struct gtm_docs_sweep){.prefix = GTM_SYNTHETIC_PREFIX,
                                                              .stays = is_of_this_drill,
                                                              .ctx = synth->prefix});
}

/* ---- following ---- */

/* id: "" for none. */
static void switch_drill(struct gtm_synthetic *synth, const char *id)
{
    if (strcmp(synth->id, id) == 0)
        return;
    synthetic__session_free(synth->session);
    synth->session = NULL;
    while (synth->peers_count > 0)
        gtm_json_free(synth->peers[--synth->peers_count].message);
    synth->final_sent = synth->warned = synth->stays_out = false;
    synth->prefix[0] = '\0';
    snprintf(synth->id, sizeof(synth->id), "%s", id);
    if (!id[0])
        return;
    snprintf(synth->prefix, sizeof(synth->prefix), GTM_SYNTHETIC_PREFIX "%s/", synth->id);
    snprintf(synth->key, sizeof(synth->key), GTM_SYNTHETIC_PREFIX "%s/%.63s/%08" PRIx32, synth->id,
             synth->opts.host->now->node->name, (uint32_t)gtm_scatter64(gtm_boot_ns()));
}

static bool moves_users(const struct gtm_operation *op)
{
    for (unsigned level = 0; level < GTM_DRILL_LEVELS; level++)
        if (strcmp(op->with, gtm_drill_level_words[level]) == 0)
            return gtm_drill_moves((enum gtm_drill_level)level) && op->from[0];
    return false;
}

static void start_session(struct gtm_synthetic *synth, const struct gtm_operation *op,
                          enum synthetic__phase phase)
{
    int64_t revision;
    struct gtm_json *record = gtm_doc_read(synth->opts.host->store, GTM_DRILL_RUN_KEY, &revision);
    if (revision != GTM_STORE_ABSENT && !record) {
        warn_once(synth, "no synthetic probes are sent: the record of the drill cannot be read",
                  GTM_EPARSE);
        return;
    }
    const char *resolver = gtm_json_as_str(gtm_json_pointer(record, "/config/resolver"));
    if (!gtm_json_bool(record, "no_users", false) &&
        !(synth->session = synthetic__session_new(&synth->opts, op->from, resolver, phase)))
        warn_once(synth, "no synthetic probes are sent: this node finds nothing to query",
                  GTM_ENOTFOUND);
    gtm_json_free(record);
}

static bool takes_part(struct gtm_synthetic *synth)
{
    const struct gtm_host *host = synth->opts.host;
    bool takes = !synth->stays_out && synth->opts.takes_part(synth->opts.ctx);
    synth->stays_out = !takes && host->in_cluster && host->serves(host->ctx);
    return takes;
}

static void follow_drill(void *arg)
{
    struct gtm_synthetic *synth = arg;
    struct gtm_operation op;
    char id[GTM_OPERATION_ID_BYTES];
    int64_t revision = 0;
    bool runs = gtm_journal_running(synth->opts.host->store, GTM_DRILL_SUBJECT, id);
    switch_drill(synth, runs ? id : "");
    if (!runs || gtm_journal_get(synth->opts.host->store, id, &op, &revision, NULL) != GTM_OK)
        return;
    enum synthetic__phase phase = synthetic__phase_of(gtm_operation_step(&op));
    if (synth->session && synth->session->active && synth->session->phase != phase)
        synthetic__set_phase(synth->session, phase);
    else if (!synth->session && phase < SYNTHETIC_PHASES && moves_users(&op) && takes_part(synth))
        start_session(synth, &op, phase);
    else
        return;
    publish_message(synth, true);
}

static void on_operation(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    gtm_timer_soon(((struct gtm_synthetic *)arg)->follow_timer, 0);
}

/* ---- receiving ---- */

static int on_message(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_synthetic *synth = arg;
    struct peer *o = synth->peers, *end = o + synth->peers_count;
    while (o < end && strcmp(o->key, entry->key) != 0)
        o++;
    if (strcmp(entry->key, synth->key) == 0 || strlen(entry->key) >= KEY_BYTES ||
        o == synth->peers + (SYNTHETIC_MESSAGES_MAX - 1) ||
        (o < end && o->revision == entry->revision))
        return 0;
    if (o == end) {
        *o = (struct peer){0};
        snprintf(o->key, sizeof(o->key), "%s", entry->key);
        synth->peers_count++;
    }
    struct gtm_json *message = entry->value_len <= MESSAGE_BYTES_MAX
                                   ? gtm_json_parse(entry->value, entry->value_len, NULL)
                                   : NULL;
    bool good = gtm_json_i64(message, "v", 0) == 1; /* else its node falls silent */
    gtm_json_free(good ? o->message : message);
    o->message = good ? message : o->message;
    o->received_ms = good || !o->received_ms ? synthetic__now_ms() : o->received_ms;
    o->revision = entry->revision;
    return 0;
}

/* Returns this node's own message, which the caller frees. */
static struct gtm_json *collect_messages(struct gtm_synthetic *synth,
                                         const struct gtm_operation *op,
                                         struct synthetic__inbox *ret)
{
    *ret = (struct synthetic__inbox){.step = gtm_operation_step(op), .region = op->from};
    follow_drill(synth);
    if (strcmp(synth->id, op->id) != 0)
        return NULL;
    struct gtm_json *own = synth->session ? synthetic__message(synth->session) : NULL;
    if (synth->session)
        ret->items[ret->count++] = (struct synthetic__received){own, 0};
    if (synth->opts.host->in_cluster) /* without memory they grow silent */
        (void)!gtm_store_list(synth->opts.host->store, synth->prefix, on_message, synth);
    for (size_t i = 0; i < synth->peers_count; i++)
        ret->items[ret->count++] = (struct synthetic__received){
            synth->peers[i].message, synthetic__now_ms() - synth->peers[i].received_ms};
    return own;
}

void gtm_synthetic_status(struct gtm_synthetic *synth, const struct gtm_operation *op, bool loss,
                          uint64_t target_ms, struct gtm_synthetic_status *ret)
{
    struct synthetic__inbox inbox;
    struct gtm_json *own = collect_messages(synth, op, &inbox);
    synthetic__evaluate(&inbox, loss, target_ms, ret);
    gtm_json_free(own);
}

struct gtm_json *gtm_synthetic_findings(struct gtm_synthetic *synth, const struct gtm_operation *op)
{
    struct synthetic__inbox inbox;
    struct gtm_json *own = collect_messages(synth, op, &inbox);
    struct gtm_json *findings = synthetic__findings(&inbox);
    gtm_json_free(own);
    return findings;
}

unsigned gtm_synthetic_count_names(struct gtm_synthetic *synth, const char *region,
                                   char why[GTM_OPERATION_TEXT_BYTES])
{
    struct synthetic__name names[SYNTHETIC_NAMES_MAX];
    if (!synth->opts.host->in_cluster && !synth->opts.takes_part(synth->opts.ctx)) {
        snprintf(why, GTM_OPERATION_TEXT_BYTES, "%s",
                 synth->opts.host->now->node->roles & GTM_ROLE_HEALTH
                     ? "this node runs no synthetic probes while it starts or stops: try again"
                     : "synthetic probes need the role health in the node file");
        return 0;
    }
    return synthetic__choose_names(&synth->opts, region, names, why);
}

bool gtm_synthetic_is_standby(struct gtm_synthetic *synth, const char *region)
{
    const struct gtm_intent *intent = synth->opts.host->now->intent;
    struct synthetic__name names[SYNTHETIC_NAMES_MAX];
    struct gtm_network client;
    struct synthetic__answer answer;
    char why[GTM_OPERATION_TEXT_BYTES];
    int index = gtm_intent_region(intent, region);
    unsigned count = synthetic__choose_names(&synth->opts, region, names, why);
    for (unsigned i = 0; i < count; i++)
        if (names[i].resolver.addr_len > 0
                ? synthetic__provider_sends(intent, &names[i], (unsigned)index)
                : synthetic__find_client(&synth->opts, &names[i], (unsigned)index, &client,
                                         &answer) &&
                      synthetic__leads_to(gtm_state_facts(synth->opts.state)->states, &names[i],
                                          &answer, index))
            return false;
    return count > 0;
}

/* ---- life ---- */

static void on_second(void *self)
{
    struct gtm_synthetic *synth = self;
    follow_drill(synth);
    if (synth->session)
        synthetic__tail_sample(synth->session);
    publish_message(synth, false);
    if (++synth->seconds % SWEEP_EVERY_S == 0)
        sweep_messages(synth);
    synthetic__providers_second(&synth->providers, &synth->opts);
}

static void on_installed(void *self)
{
    struct gtm_synthetic *synth = self;
    synth->providers.current = false;
}

static void add_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_synthetic *synth = self;
    synthetic__providers_problems(&synth->providers, list);
}

static void destroy(void *self)
{
    struct gtm_synthetic *synth = self;
    switch_drill(synth, "");
    synthetic__providers_fini(&synth->providers);
    gtm_store_unwatch(synth->opts.host->store, synth->watch);
    gtm_docs_close(&synth->docs);
    gtm_timer_free(synth->follow_timer);
    gtm_free(synth);
}

struct gtm_synthetic *gtm_synthetic_new(const struct gtm_synthetic_opts *opts)
{
    struct gtm_synthetic *synth = gtm_calloc(1, sizeof(*synth));
    if (!synth)
        return NULL;
    synth->opts = *opts;
    synth->docs = (struct gtm_docs){.store = synth->opts.host->store, .module = "scouts"};
    synth->follow_timer = gtm_timer_new(opts->host->loop, follow_drill, synth);
    if (synth->follow_timer)
        synth->watch =
            gtm_store_watch(opts->host->store, GTM_OPERATION_PREFIX, on_operation, synth);
    if (synth->watch)
        return synth;
    destroy(synth);
    return NULL;
}

const struct gtm_module gtm_synthetic_module = {
    .second = on_second,
    .installed = on_installed,
    .problems_own = add_problems,
    .stop = destroy,
};
