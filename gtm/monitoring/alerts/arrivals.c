/* SPDX-License-Identifier: Apache-2.0
 *
 * Records when each receiver last accepted a message, so that every node knows it, also after a
 * restart. The store has {"v":1,"receivers":{ID:MS}}. A receiver's ID changes with its address, so
 * a new address counts as untested. See alerts_int.h.
 */
#include "gtm/monitoring/alerts/alerts_int.h"

#define ARRIVALS_KEY "last/alerts"
#define EVERY_MS     INT64_C(3600000) /* a busy receiver is recorded no more often */
#define PAUSE_MS     5000
#define KEPT_MAX     ((size_t)2 * ALERTS__LINES_MAX)

static int64_t recorded_ms(const struct alerts__line *line)
{
    return gtm_json_i64(gtm_json_get(line->alerts->arrivals.json, "receivers"), line->to->id, 0);
}

static bool is_news(const struct alerts__line *line)
{
    return line->taken_ms - EVERY_MS > recorded_ms(line) && line->taken_ms;
}

int64_t alerts__arrived_ms(const struct alerts__line *line)
{
    return line->taken_ms > recorded_ms(line) ? line->taken_ms : recorded_ms(line);
}

/* Other receivers are kept behind this node's, since another node may still have them. */
static void save(struct gtm_alerts *alerts)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "v", 1);
    struct gtm_json *receivers = gtm_json_add_object(json, "receivers");
    for (size_t i = 0; i < alerts->lines_count; i++)
        if (alerts__arrived_ms(alerts->lines[i]) > 0)
            gtm_json_add_i64(receivers, alerts->lines[i]->to->id,
                             alerts__arrived_ms(alerts->lines[i]));
    for (const struct gtm_json *old =
             gtm_json_first(gtm_json_get(alerts->arrivals.json, "receivers"));
         old && gtm_json_key(old) && gtm_json_count(receivers) < KEPT_MAX; old = gtm_json_next(old))
        if (!gtm_json_get(receivers, gtm_json_key(old)))
            gtm_json_add_i64(receivers, gtm_json_key(old), gtm_json_as_i64(old, 0));
    const struct gtm_doc_write write = {
        .key = ARRIVALS_KEY, .json = json, .expect = alerts->arrivals.revision};
    gtm_docs_write(&alerts->arrivals_docs, &write, NULL, NULL);
    gtm_json_free(json);
}

void alerts__arrivals_second(struct gtm_alerts *alerts)
{
    bool news = false;
    gtm_doc_follow(&alerts->arrivals, alerts->host->store, ARRIVALS_KEY);
    for (size_t i = 0; i < alerts->lines_count; i++)
        news = news || is_news(alerts->lines[i]);
    if (news && !alerts->blind_ms && !gtm_docs_busy(&alerts->arrivals_docs, ARRIVALS_KEY))
        save(alerts);
}

void alerts__arrivals_begin(struct gtm_alerts *alerts)
{
    alerts->arrivals_docs = (struct gtm_docs){.store = alerts->host->store,
                                              .module = "alerts",
                                              .pause_ms = PAUSE_MS,
                                              .clock = alerts->host->clock};
    gtm_doc_follow(&alerts->arrivals, alerts->host->store, ARRIVALS_KEY);
}

void alerts__arrivals_end(struct gtm_alerts *alerts)
{
    gtm_docs_close(&alerts->arrivals_docs);
    gtm_json_free(alerts->arrivals.json);
}
