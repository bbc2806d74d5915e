/* SPDX-License-Identifier: Apache-2.0
 *
 * The module, this node's word, and what it alone had. See recover.h.
 */
#include "gtm/cluster/recover/recover_int.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/audit.h"

#include <stdio.h>
#include <string.h>

#define AUDITED_MAX 100 /* losses with an entry of their own; the events have all */

static void destroy(void *self)
{
    struct gtm_recover *recover = self;
    for (size_t i = 0; i < RECOVER__RUNS_MAX; i++)
        if (recover->runs[i])
            recover__abandon(recover->runs[i]);
    gtm_free(recover);
}

/* --- this node's word --- */

bool recover__at_work(const struct gtm_recover *recover)
{
    for (size_t i = 0; i < RECOVER__RUNS_MAX; i++)
        if (recover->runs[i] && !recover->runs[i]->dry_run && recover->runs[i]->done)
            return true;
    return false;
}

void recover__own_copy(const struct gtm_recover *recover, struct gtm_copy *ret)
{
    *ret = (struct gtm_copy){.standing = GTM_COPY_HEARD, .at_work = recover__at_work(recover)};
    snprintf(ret->node, sizeof(ret->node), "%s", recover->host->now->node->name);
    gtm_store_etcd_card(recover->store, &ret->card);
}

struct visiting {
    gtm_recover_node_fn *visit;
    void *arg;
};

static void visit_entry(void *arg, const struct gtm_node_entry *node)
{
    const struct visiting *v = arg;
    v->visit(v->arg, node->name, node->region, node->api);
}

void recover__each_node(const struct gtm_recover *recover, gtm_recover_node_fn *visit, void *arg)
{
    recover->opts.nodes(recover->opts.ctx, visit, arg);
    gtm_nodes_each(recover->store, visit_entry, &(struct visiting){visit, arg});
}

static void add_node(void *arg, const char *name, const char *region, const char *api)
{
    if (gtm_json_get(arg, name) || gtm_json_count(arg) == GTM_RECOVER_NODES_MAX)
        return;
    struct gtm_json *one = gtm_json_add_object(arg, name);
    gtm_json_add_str(one, "region", region);
    gtm_json_add_str(one, "api", api);
}

struct gtm_json *gtm_recover_word(const struct gtm_recover *recover)
{
    struct gtm_copy own;
    recover__own_copy(recover, &own);
    struct gtm_json *word = gtm_copy_word(&own, gtm_wall_ms(recover->host->clock));
    recover__each_node(recover, add_node, gtm_json_add_object(word, "nodes"));
    return word;
}

/* --- what it alone had --- */

static void on_audited(void *arg, const struct gtm_store_result *result)
{
    (void)arg;
    if (result->code)
        gtm_log_error(GTM_LOG_WARN, "recover", "a loss is not in the audit chain", result->err);
}

static void tell_loss(const struct gtm_recover *recover, const struct gtm_loss *loss, bool audited)
{
    const char *node = recover->host->now->node->name;
    char why[GTM_ORDER_OWNER_BYTES + GTM_ORDER_REASON_BYTES + 256];
    int n = snprintf(why, sizeof(why), "lost: etcd was recovered without %s, which had it (%s)",
                     node, loss->was);
    if (loss->owner[0])
        snprintf(why + n, sizeof(why) - (size_t)n, "; by %s%s%s", loss->owner,
                 loss->reason[0] ? ": " : "", loss->reason);
    gtm_events_add(recover->host->events, &(struct gtm_event){.type = GTM_EVENT_ADMIN_CHANGED,
                                                              .level = GTM_LOG_WARN,
                                                              .subject = loss->subject,
                                                              .from = loss->was,
                                                              .to = loss->now,
                                                              .cause = why});
    const struct gtm_audit_entry entry = {.time_ms = gtm_wall_ms(recover->host->clock),
                                          .who = "gtmd",
                                          .role = "gtmd",
                                          .node = node,
                                          .verb = RECOVER__VERB,
                                          .subject = loss->subject,
                                          .why = why,
                                          .before = loss->here,
                                          .after = loss->there};
    if (audited && gtm_audit_commit(recover->store, &entry, NULL, 0, on_audited, NULL))
        gtm_log0(GTM_LOG_WARN, "recover", "a loss is not in the audit chain");
}

static void on_left(void *arg, const struct gtm_error *err, const struct gtm_store_pair *pairs,
                    size_t count)
{
    const struct gtm_recover *recover = arg;
    struct gtm_losses *losses = gtm_losses_new(pairs, count);
    (void)err;
    gtm_log(GTM_LOG_WARN, "recover", "the store was recovered from an older copy than this node's",
            gtm_kv_int("keys", (int64_t)count));
    if (losses)
        gtm_losses_work(losses, NULL, gtm_wall_ms(recover->host->clock));
    for (size_t i = 0; losses && i < losses->count; i++)
        if (strcmp(losses->items[i].kind, "audit") != 0) /* the chain has gone on since */
            tell_loss(recover, &losses->items[i], i < AUDITED_MAX);
    gtm_losses_free(losses);
}

static void on_second(void *self)
{
    struct gtm_recover *recover = self;
    gtm_store_etcd_left_behind(recover->store, gtm_losses_prefixes, on_left, recover);
}

struct gtm_recover *gtm_recover_new(const struct gtm_host *host,
                                    const struct gtm_recover_opts *opts)
{
    struct gtm_recover *recover = gtm_calloc(1, sizeof(*recover));
    if (recover)
        *recover = (struct gtm_recover){
            .host = host, .opts = *opts, .store = gtm_cluster_store(opts->cluster)};
    return recover;
}

const struct gtm_module gtm_recover_module = {
    .second = on_second,
    .stop = destroy,
};
