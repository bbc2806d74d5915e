/* SPDX-License-Identifier: Apache-2.0
 *
 * See receipts.h.
 */
#include "gtm/capacity/costs/receipts.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"

#include <string.h>

#define WRITE_MS 5000  /* between two writes of what is open */
#define SURE_MS  60000 /* after so long with one intent, what serves has been checked */

struct gtm_receipts {
    const struct gtm_host *host;
    struct gtm_receipts_opts opts;
    struct policy_survey *before; /* a reference */
    uint64_t intent_ms, wrote_ms;
    int64_t revision; /* of `written` */
    bool later;       /* a later version has written: it is left alone */
    struct gtm_docs docs;
    struct policy_receipts own, written, next;
};

static void follow_store(struct gtm_receipts *room)
{
    struct gtm_store_entry entry;
    if (gtm_store_get(room->host->store, GTM_RECEIPTS_KEY, &entry)) {
        room->revision = GTM_STORE_ABSENT;
        room->written.count = 0;
        room->later = false;
        return;
    }
    if (entry.revision == room->revision)
        return;
    int rc = policy_receipts_parse(entry.value, entry.value_len, &room->written);
    room->revision = entry.revision;
    room->later = rc == GTM_ESTATE;
    if (rc)
        gtm_log(GTM_LOG_WARN, "capacity",
                room->later ? "receipts are of a later version: this node adds none"
                            : "receipts are damaged: those that cannot be read are left out",
                gtm_kv_str("key", GTM_RECEIPTS_KEY), gtm_kv_str("error", gtm_err_text(rc)));
}

static void write_own(struct gtm_receipts *room)
{
    const struct gtm_lead *lead = &room->host->lead;
    uint64_t now_ms = gtm_mono_ms(room->host->common);
    if (room->own.count == 0 || gtm_docs_busy(&room->docs, NULL) || room->later ||
        !lead->valid(lead->ctx, 0) || !room->host->begun(room->host->ctx))
        return;
    room->next = room->written;
    if (!policy_receipts_join(&room->next, &room->own) && now_ms - room->wrote_ms < WRITE_MS)
        return;
    char *text = policy_receipts_print(&room->next);
    gtm_docs_write(
        &room->docs,
        &(struct gtm_doc_write){
            .key = GTM_RECEIPTS_KEY, .text = text, .expect = room->revision, .lead = lead},
        NULL, NULL);
    gtm_free(text);
    room->wrote_ms = now_ms;
}

/* Planned is what an order has taken out, if checks had not done so before. */
static enum policy_receipt_kind kind_of(void *ctx, size_t pool, size_t region)
{
    const struct gtm_receipts *room = ctx;
    const struct gtm_facts *facts = gtm_state_facts(room->opts.state);
    const struct gtm_pool *p = &facts->intent->pools[pool];
    if (gtm_facts_practises(facts, region))
        return POLICY_RECEIPT_DRILL;
    for (size_t e = 0; e < p->endpoints_count; e++)
        if (p->endpoints[e].region == region && gtm_facts_order_over(facts, pool, e) &&
            gtm_facts_endpoint_health(facts, pool, e) != GTM_HEALTH_DOWN)
            return POLICY_RECEIPT_EVACUATION;
    return POLICY_RECEIPT_LOSS;
}

static void on_second(void *self)
{
    struct gtm_receipts *room = self;
    const struct gtm_facts *facts = gtm_state_facts(room->opts.state);
    struct policy_survey *worked = policy_survey_ref(gtm_capacity_survey(room->opts.capacity));
    uint64_t now_ms = gtm_mono_ms(room->host->common);
    if (!worked || !room->before || worked->intent != room->before->intent)
        room->intent_ms = now_ms;
    struct policy_receipt_look look = {.now_ms = gtm_wall_ms(room->host->common),
                                       .now = gtm_capacity_now(room->opts.capacity),
                                       .worked = worked,
                                       .before = room->before,
                                       .sure = now_ms - room->intent_ms >= SURE_MS,
                                       .kind_of = kind_of,
                                       .ctx = room};
    for (size_t t = 0; facts && t < GTM_SHED_TIERS_MAX; t++)
        look.away[t] = (uint16_t)gtm_states_away(facts->states, t);
    if (facts) {
        follow_store(room);
        policy_receipts_look(&room->own, &room->written, &look);
        write_own(room);
    }
    policy_survey_unref(room->before);
    room->before = worked;
}

struct policy_receipts *gtm_receipts_read(struct gtm_receipts *room)
{
    struct policy_receipts *all = gtm_calloc(1, sizeof(*all));
    if (!all || !room)
        return all;
    follow_store(room);
    *all = room->written;
    policy_receipts_join(all, &room->own);
    return all;
}

static void destroy(void *self)
{
    struct gtm_receipts *room = self;
    gtm_docs_close(&room->docs);
    policy_survey_unref(room->before);
    gtm_free(room);
}

struct gtm_receipts *gtm_receipts_new(const struct gtm_host *host,
                                      const struct gtm_receipts_opts *opts)
{
    struct gtm_receipts *room = gtm_calloc(1, sizeof(*room));
    if (room)
        *room = (struct gtm_receipts){
            .host = host, .opts = *opts, .docs = {.store = host->store, .module = "capacity"}};
    return room;
}

const struct gtm_module gtm_receipts_module = {
    .second = on_second,
    .stop = destroy,
};
