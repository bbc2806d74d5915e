/* SPDX-License-Identifier: Apache-2.0
 *
 * Follows the drill's operation, writes what this node's probes have measured, and reads the
 * messages of the other nodes. See synthetic.h. A node's silence is timed here, from when its last
 * message was first seen, so that no two clocks are compared.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"
#include "gtm/failover/scouts/scouts_int.h"
#include "gtm/model/drill.h"
#include "gtm/operations/operations.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEY_BYTES      (GTM_OPERATION_ID_BYTES + GTM_NAME_MAX + 32)
#define WORD_BYTES_MAX (64u << 10)
#define SWEEP_EVERY_S  5

struct other {
    char key[KEY_BYTES];
    int64_t revision;
    uint64_t heard_ms;
    struct gtm_json *word; /* NULL: it cannot be read */
};

struct gtm_scouts {
    struct gtm_scouts_opts opts;
    struct gtm_store_watch *watch;
    struct gtm_timer *soon;
    char id[GTM_OPERATION_ID_BYTES]; /* of the drill that is followed; "" = none */
    char prefix[KEY_BYTES], key[KEY_BYTES];
    struct scouts__party *party; /* NULL: this node has not probed in it */
    struct scouts__providers providers;
    struct gtm_docs docs;
    uint64_t told_count, seconds;
    bool home_told, complained;
    size_t others_count;
    struct other others[SCOUTS_WORDS_MAX - 1];
};

/* ---- publishing ---- */

static void complain(struct gtm_scouts *scouts, const char *what, int code)
{
    if (!scouts->complained)
        gtm_log(GTM_LOG_WARN, "scouts", what, gtm_kv_operation(scouts->id),
                gtm_kv_str("error", gtm_err_text(code)));
    scouts->complained = true;
}

/* Unless there is news, a message waits for the one before, so that none pile up. */
/* lint: late — a key of this process's own, for this drill only. */
static void tell(struct gtm_scouts *scouts, bool news)
{
    if (!scouts->opts.host->in_cluster || !scouts->party || scouts->home_told ||
        (!news && gtm_docs_busy(&scouts->docs, scouts->key)))
        return;
    struct gtm_json *word = scouts__word(scouts->party);
    gtm_json_add_i64(word, "count", (int64_t)++scouts->told_count);
    const struct gtm_doc_write write = {.key = scouts->key, .json = word, .expect = GTM_STORE_ANY};
    scouts->home_told = !gtm_docs_write(&scouts->docs, &write, NULL, NULL) && !scouts->party->out;
    gtm_json_free(word);
}

static bool is_of_this_drill(void *prefix, const struct gtm_store_entry *entry)
{
    size_t len = strlen(prefix);
    return len > 0 && strncmp(entry->key, prefix, len) == 0;
}

/* Removes the messages of drills that are over, also those of nodes that are gone. */
static void sweep(struct gtm_scouts *scouts)
{
    struct gtm_store_status status;
    gtm_store_status(scouts->opts.host->store, &status);
    if (scouts->opts.host->in_cluster && status.ok)
        gtm_docs_sweep(&scouts->docs, &(struct gtm_docs_sweep){.prefix = GTM_SCOUTS_PREFIX,
                                                               .stays = is_of_this_drill,
                                                               .ctx = scouts->prefix});
}

/* ---- following ---- */

/* id: "" for none. */
static void turn_to(struct gtm_scouts *scouts, const char *id)
{
    if (strcmp(scouts->id, id) == 0)
        return;
    scouts__party_free(scouts->party);
    scouts->party = NULL;
    while (scouts->others_count > 0)
        gtm_json_free(scouts->others[--scouts->others_count].word);
    scouts->home_told = scouts->complained = false;
    scouts->prefix[0] = '\0';
    snprintf(scouts->id, sizeof(scouts->id), "%s", id);
    if (!id[0])
        return;
    snprintf(scouts->prefix, sizeof(scouts->prefix), GTM_SCOUTS_PREFIX "%s/", scouts->id);
    snprintf(scouts->key, sizeof(scouts->key), GTM_SCOUTS_PREFIX "%s/%.63s/%08" PRIx32, scouts->id,
             scouts->opts.host->now->node->name, (uint32_t)gtm_scatter64(gtm_boot_ns()));
}

static bool moves_users(const struct gtm_operation *op)
{
    for (unsigned level = 0; level < GTM_DRILL_LEVELS; level++)
        if (strcmp(op->with, gtm_drill_level_words[level]) == 0)
            return gtm_drill_moves((enum gtm_drill_level)level) && op->from[0];
    return false;
}

static void go_out(struct gtm_scouts *scouts, const struct gtm_operation *op,
                   enum scouts__phase phase)
{
    int64_t revision;
    struct gtm_json *record = gtm_doc_read(scouts->opts.host->store, GTM_DRILL_RUN_KEY, &revision);
    if (revision != GTM_STORE_ABSENT && !record) {
        complain(scouts, "scouts stay home: the record of the drill cannot be read", GTM_EPARSE);
        return;
    }
    const char *resolver = gtm_json_as_str(gtm_json_pointer(record, "/config/resolver"));
    if (!gtm_json_bool(record, "no_users", false) &&
        !(scouts->party = scouts__party_new(&scouts->opts, op->from, resolver, phase)))
        complain(scouts, "scouts stay home: this node finds nothing to ask", GTM_ENOTFOUND);
    gtm_json_free(record);
}

static void follow(void *arg)
{
    struct gtm_scouts *scouts = arg;
    struct gtm_operation op;
    char id[GTM_OPERATION_ID_BYTES];
    int64_t revision = 0;
    bool runs = gtm_journal_running(scouts->opts.host->store, GTM_DRILL_SUBJECT, id);
    turn_to(scouts, runs ? id : "");
    if (!runs || gtm_journal_get(scouts->opts.host->store, id, &op, &revision, NULL) != GTM_OK)
        return;
    enum scouts__phase phase = scouts__phase_of(gtm_operation_step(&op));
    if (scouts->party && scouts->party->out && scouts->party->phase != phase)
        scouts__party_phase(scouts->party, phase);
    else if (!scouts->party && phase < SCOUTS_PHASES && moves_users(&op) &&
             scouts->opts.takes_part(scouts->opts.ctx))
        go_out(scouts, &op, phase);
    else
        return;
    tell(scouts, true);
}

static void on_operation(void *arg, const struct gtm_store_entry *entry)
{
    (void)entry;
    gtm_timer_soon(((struct gtm_scouts *)arg)->soon, 0);
}

/* ---- receiving ---- */

static int on_word(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_scouts *scouts = arg;
    struct other *o = scouts->others, *end = o + scouts->others_count;
    while (o < end && strcmp(o->key, entry->key) != 0)
        o++;
    if (strcmp(entry->key, scouts->key) == 0 || strlen(entry->key) >= KEY_BYTES ||
        o == scouts->others + (SCOUTS_WORDS_MAX - 1) || (o < end && o->revision == entry->revision))
        return 0;
    if (o == end) {
        *o = (struct other){0};
        snprintf(o->key, sizeof(o->key), "%s", entry->key);
        scouts->others_count++;
    }
    struct gtm_json *word = entry->value_len <= WORD_BYTES_MAX
                                ? gtm_json_parse(entry->value, entry->value_len, NULL)
                                : NULL;
    bool good = gtm_json_i64(word, "v", 0) == 1; /* else its node falls silent */
    gtm_json_free(good ? o->word : word);
    o->word = good ? word : o->word;
    o->heard_ms = good || !o->heard_ms ? scouts__now_ms() : o->heard_ms;
    o->revision = entry->revision;
    return 0;
}

/* Returns this node's own message, which the caller frees. */
static struct gtm_json *hear(struct gtm_scouts *scouts, const struct gtm_operation *op,
                             struct scouts__hearing *ret)
{
    *ret = (struct scouts__hearing){.step = gtm_operation_step(op), .region = op->from};
    follow(scouts);
    if (strcmp(scouts->id, op->id) != 0)
        return NULL;
    struct gtm_json *own = scouts->party ? scouts__word(scouts->party) : NULL;
    if (scouts->party)
        ret->heard[ret->count++] = (struct scouts__heard){own, 0};
    if (scouts->opts.host->in_cluster) /* without memory they grow silent */
        (void)!gtm_store_list(scouts->opts.host->store, scouts->prefix, on_word, scouts);
    for (size_t i = 0; i < scouts->others_count; i++)
        ret->heard[ret->count++] = (struct scouts__heard){
            scouts->others[i].word, scouts__now_ms() - scouts->others[i].heard_ms};
    return own;
}

void gtm_scouts_now(struct gtm_scouts *scouts, const struct gtm_operation *op, bool loss,
                    uint64_t target_ms, struct gtm_scouts_now *ret)
{
    struct scouts__hearing hearing;
    struct gtm_json *own = hear(scouts, op, &hearing);
    scouts__judge(&hearing, loss, target_ms, ret);
    gtm_json_free(own);
}

struct gtm_json *gtm_scouts_findings(struct gtm_scouts *scouts, const struct gtm_operation *op)
{
    struct scouts__hearing hearing;
    struct gtm_json *own = hear(scouts, op, &hearing);
    struct gtm_json *findings = scouts__findings(&hearing);
    gtm_json_free(own);
    return findings;
}

unsigned gtm_scouts_targets(struct gtm_scouts *scouts, const char *region,
                            char why[GTM_OPERATION_TEXT_BYTES])
{
    struct scouts__name names[SCOUTS_NAMES_MAX];
    if (!scouts->opts.host->in_cluster && !scouts->opts.takes_part(scouts->opts.ctx)) {
        snprintf(why, GTM_OPERATION_TEXT_BYTES, "%s",
                 scouts->opts.host->now->node->roles & GTM_ROLE_HEALTH
                     ? "this node runs no synthetic probes while it starts or stops: try again"
                     : "synthetic probes need the role health in the node file");
        return 0;
    }
    return scouts__choose(&scouts->opts, region, names, why);
}

bool gtm_scouts_pass_by(struct gtm_scouts *scouts, const char *region)
{
    const struct gtm_intent *intent = scouts->opts.host->now->intent;
    struct scouts__name names[SCOUTS_NAMES_MAX];
    struct gtm_network client;
    struct scouts__answer answer;
    char why[GTM_OPERATION_TEXT_BYTES];
    int index = gtm_intent_region(intent, region);
    unsigned count = scouts__choose(&scouts->opts, region, names, why);
    for (unsigned i = 0; i < count; i++)
        if (names[i].resolver.addr_len > 0
                ? scouts__provider_sends(intent, &names[i], (unsigned)index)
                : scouts__user(&scouts->opts, &names[i], (unsigned)index, &client, &answer) &&
                      scouts__leads_to(gtm_state_facts(scouts->opts.state)->states, &names[i],
                                       &answer, index))
            return false;
    return count > 0;
}

/* ---- life ---- */

static void on_second(void *self)
{
    struct gtm_scouts *scouts = self;
    follow(scouts);
    if (scouts->party)
        scouts__tail_sample(scouts->party);
    tell(scouts, false);
    if (++scouts->seconds % SWEEP_EVERY_S == 0)
        sweep(scouts);
    scouts__providers_second(&scouts->providers, &scouts->opts);
}

static void on_installed(void *self)
{
    struct gtm_scouts *scouts = self;
    scouts->providers.current = false;
}

static void add_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_scouts *scouts = self;
    scouts__providers_problems(&scouts->providers, list);
}

static void destroy(void *self)
{
    struct gtm_scouts *scouts = self;
    turn_to(scouts, "");
    scouts__providers_fini(&scouts->providers);
    gtm_store_unwatch(scouts->opts.host->store, scouts->watch);
    gtm_docs_close(&scouts->docs);
    gtm_timer_free(scouts->soon);
    gtm_free(scouts);
}

struct gtm_scouts *gtm_scouts_new(const struct gtm_scouts_opts *opts)
{
    struct gtm_scouts *scouts = gtm_calloc(1, sizeof(*scouts));
    if (!scouts)
        return NULL;
    scouts->opts = *opts;
    scouts->docs = (struct gtm_docs){.store = scouts->opts.host->store, .module = "scouts"};
    scouts->soon = gtm_timer_new(opts->host->loop, follow, scouts);
    if (scouts->soon)
        scouts->watch =
            gtm_store_watch(opts->host->store, GTM_OPERATION_PREFIX, on_operation, scouts);
    if (scouts->watch)
        return scouts;
    destroy(scouts);
    return NULL;
}

const struct gtm_module gtm_scouts_module = {
    .second = on_second,
    .installed = on_installed,
    .problems_own = add_problems,
    .stop = destroy,
};
