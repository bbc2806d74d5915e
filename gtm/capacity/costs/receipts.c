/* SPDX-License-Identifier: Apache-2.0
 *
 * See receipts.h.
 */
#include "gtm/capacity/costs/receipts.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"

#define WRITE_MS 5000  /* between two writes of what is open */
#define SURE_MS  60000 /* after so long with one configuration, health is known */

struct gtm_receipts {
    const struct gtm_host *host;
    struct gtm_receipts_opts opts;
    struct policy_survey *before; /* a reference */
    uint64_t intent_since_ms, wrote_ms;
    int64_t revision; /* of `written` */
    bool later;       /* a later version has written: it is left alone */
    struct gtm_docs docs;
    struct policy_loss_results own, written, next;
};

static void sync_stored(struct gtm_receipts *receipts)
{
    struct gtm_store_entry entry;
    if (gtm_store_get(receipts->host->store, GTM_RECEIPTS_KEY, &entry)) {
        receipts->revision = GTM_STORE_ABSENT;
        receipts->written.count = 0;
        receipts->later = false;
        return;
    }
    if (entry.revision == receipts->revision)
        return;
    int rc = policy_results_parse(entry.value, entry.value_len, &receipts->written);
    receipts->revision = entry.revision;
    receipts->later = rc == GTM_ESTATE;
    if (rc)
        gtm_log(GTM_LOG_WARN, "capacity",
                receipts->later
                    ? "recovery results are of a later version: this node adds none"
                    : "recovery results are damaged: those that cannot be read are left out",
                gtm_kv_str("key", GTM_RECEIPTS_KEY), gtm_kv_str("error", gtm_err_text(rc)));
}

static void write_own(struct gtm_receipts *receipts)
{
    const struct gtm_lead *lead = &receipts->host->lead;
    uint64_t now_ms = gtm_mono_ms(receipts->host->common);
    if (receipts->own.count == 0 || gtm_docs_busy(&receipts->docs, NULL) || receipts->later ||
        !lead->valid(lead->ctx, 0))
        return;
    receipts->next = receipts->written;
    if (!policy_results_merge(&receipts->next, &receipts->own) &&
        now_ms - receipts->wrote_ms < WRITE_MS)
        return;
    char *text = policy_results_print(&receipts->next);
    gtm_docs_write(
        &receipts->docs,
        &(struct gtm_doc_write){
            .key = GTM_RECEIPTS_KEY, .text = text, .expect = receipts->revision, .lead = lead},
        NULL, NULL);
    gtm_free(text);
    receipts->wrote_ms = now_ms;
}

/* It is an evacuation if an override has taken out an endpoint that is not down. */
static enum policy_result_kind classify_loss(void *ctx, size_t pool, size_t region)
{
    const struct gtm_receipts *receipts = ctx;
    const struct gtm_facts *facts = gtm_state_facts(receipts->opts.state);
    const struct gtm_pool *p = &facts->intent->pools[pool];
    if (gtm_facts_practises(facts, region))
        return POLICY_RESULT_DRILL;
    for (size_t e = 0; e < p->endpoints_count; e++)
        if (p->endpoints[e].region == region && gtm_facts_order_over(facts, pool, e) &&
            gtm_facts_endpoint_health(facts, pool, e) != GTM_HEALTH_DOWN)
            return POLICY_RESULT_EVACUATION;
    return POLICY_RESULT_LOSS;
}

static void on_second(void *self)
{
    struct gtm_receipts *receipts = self;
    const struct gtm_facts *facts = gtm_state_facts(receipts->opts.state);
    struct policy_survey *survey = policy_survey_ref(gtm_capacity_survey(receipts->opts.capacity));
    uint64_t now_ms = gtm_mono_ms(receipts->host->common);
    if (!survey || !receipts->before || survey->intent != receipts->before->intent)
        receipts->intent_since_ms = now_ms;
    struct policy_results_input input = {.now_ms = gtm_wall_ms(receipts->host->common),
                                         .now = gtm_capacity_now(receipts->opts.capacity),
                                         .evaluated = survey,
                                         .before = receipts->before,
                                         .settled = now_ms - receipts->intent_since_ms >= SURE_MS,
                                         .kind_of = classify_loss,
                                         .ctx = receipts};
    for (size_t t = 0; facts && t < GTM_SHED_TIERS_MAX; t++)
        input.away[t] = (uint16_t)gtm_states_away(facts->states, t);
    if (facts) {
        sync_stored(receipts);
        policy_results_step(&receipts->own, &receipts->written, &input);
        write_own(receipts);
    }
    policy_survey_unref(receipts->before);
    receipts->before = survey;
}

struct policy_loss_results *gtm_receipts_read(struct gtm_receipts *receipts)
{
    struct policy_loss_results *all = gtm_calloc(1, sizeof(*all));
    if (!all || !receipts)
        return all;
    sync_stored(receipts);
    *all = receipts->written;
    policy_results_merge(all, &receipts->own);
    return all;
}

static void destroy(void *self)
{
    struct gtm_receipts *receipts = self;
    gtm_docs_close(&receipts->docs);
    policy_survey_unref(receipts->before);
    gtm_free(receipts);
}

struct gtm_receipts *gtm_receipts_new(const struct gtm_host *host,
                                      const struct gtm_receipts_opts *opts)
{
    struct gtm_receipts *receipts = gtm_calloc(1, sizeof(*receipts));
    if (receipts)
        *receipts = (struct gtm_receipts){
            .host = host, .opts = *opts, .docs = {.store = host->store, .module = "capacity"}};
    return receipts;
}

const struct gtm_module gtm_receipts_module = {
    .second = on_second,
    .stop = destroy,
};
